//! Finds the source of Interregnum, which a new crate depends on, and which workflows install.

use std::path::Path;
use std::process::Command;

/// The location of Interregnum in the template's manifest.
const TEMPLATE_SOURCE: &str = "path = \"..";

/// The location of Interregnum.
pub(super) enum SourceLocation {
    /// The absolute path of a folder.
    Folder(String),
    /// The URL of a git repository.
    Git(String),
}

/// Returns the location given by `--source`, or else the folder from which this command was built.
pub(super) fn find_source(requested: Option<&str>) -> Result<SourceLocation, String> {
    if let Some(url) =
        requested.filter(|requested| requested.contains("://") || requested.starts_with("git@"))
    {
        // Cargo refuses the short form `git@HOST:PATH`.
        let url = match url.split_once(':') {
            Some((host, path)) if !url.contains("://") => {
                format!("ssh://{host}/{}", path.trim_start_matches('/'))
            }
            _ => url.to_owned(),
        };
        return Ok(SourceLocation::Git(url));
    }
    let folder = Path::new(requested.unwrap_or(env!("CARGO_MANIFEST_DIR")));
    let has_source = folder.join("Cargo.toml").is_file() && folder.join("sim/Cargo.toml").is_file();
    let absolute = if has_source { folder.canonicalize().ok() } else { None };
    let absolute = absolute.and_then(|path| path.to_str().map(str::to_owned));
    absolute.map(SourceLocation::Folder).ok_or_else(|| {
        let folder = folder.display();
        format!(
            "{folder} does not contain the source of Interregnum, which the new files need; use --source with its \
             folder or its git repository"
        )
    })
}

impl SourceLocation {
    /// Returns the step that lets a workflow build the crate without a folder of this computer. There is none unless that
    /// folder is a clone of a repository on a server.
    pub(super) fn workflow_step(&self) -> Option<String> {
        let Self::Folder(folder) = self else { return None };
        let PinnedSource { url, revision } = PinnedSource::at_origin_of(folder)?;
        let source = format!(r#"git = "{url}", rev = "{revision}""#);
        let edit = format!(r#"/^interregnum/ s|path = "[^"]*"|{source}|"#);
        Some(format!(
            "      - name: Use the repository of Interregnum\n        run: sed -i '{edit}' Cargo.toml\n"
        ))
    }

    /// Returns the repository and the revision that workflows install.
    pub(super) fn pinned(&self) -> PinnedSource {
        match self {
            Self::Git(url) => {
                let url = public_url(url).unwrap_or_else(|| url.clone());
                PinnedSource { url, revision: own_revision() }
            }
            Self::Folder(folder) => {
                PinnedSource::at_origin_of(folder).unwrap_or_else(|| {
                    match git(folder, &["rev-parse", "HEAD"]) {
                        Some(revision) => {
                            PinnedSource { url: format!("file://{folder}"), revision }
                        }
                        None => PinnedSource::without_url(),
                    }
                })
            }
        }
    }

    /// Returns the template's manifest with this location.
    pub(super) fn manifest(&self, template: &str) -> String {
        // A JSON string is also a valid TOML string.
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        match self {
            Self::Folder(folder) => {
                // The template's path continues with a subfolder, so the quotation mark at the end is left out.
                let folder = quoted(folder);
                let unclosed = folder.strip_suffix('"').unwrap_or(&folder);
                template.replace(TEMPLATE_SOURCE, &format!("path = {unclosed}"))
            }
            Self::Git(url) => {
                let with_url = |line: &str| {
                    let (name, rest) = line.split_once(TEMPLATE_SOURCE)?;
                    let (_, rest) = rest.split_once('"')?;
                    Some(format!("{name}git = {}{rest}\n", quoted(url)))
                };
                let to_line = |line: &str| with_url(line).unwrap_or_else(|| format!("{line}\n"));
                template.lines().map(to_line).collect()
            }
        }
    }
}

/// A git repository of Interregnum, and a commit or a tag in it.
pub(super) struct PinnedSource {
    /// It is empty if no repository is known.
    pub(super) url: String,
    pub(super) revision: String,
}

impl PinnedSource {
    pub(super) fn without_url() -> Self {
        Self { url: String::new(), revision: own_revision() }
    }

    /// Returns the server of which this folder is a clone.
    fn at_origin_of(folder: &str) -> Option<Self> {
        let url = public_url(&git(folder, &["config", "remote.origin.url"])?)?;
        // The server does not have local commits.
        let revision = git(folder, &["merge-base", "HEAD", "origin/HEAD"])?;
        Some(Self { url, revision })
    }

    /// Returns true if the repository is on a server, and not on this computer.
    pub(super) fn is_remote(&self) -> bool {
        !self.url.is_empty() && !self.url.starts_with("file:")
    }

    /// Returns the text of the action that installs this revision.
    pub(super) fn action(&self, template: &str) -> String {
        // A JSON string is also a valid YAML string.
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        let with_revision =
            template.replace("\"REVISION-OF-INTERREGNUM\"", &quoted(&self.revision));
        with_revision.replace("\"URL-OF-INTERREGNUM\"", &quoted(&self.url))
    }
}

/// Returns the commit of this command, or else the tag of its version. With it, a seed gives the same run in CI as here.
fn own_revision() -> String {
    match env!("INTERREGNUM_REVISION") {
        "unknown" => concat!("v", env!("CARGO_PKG_VERSION")).to_owned(),
        commit => commit.trim_end_matches("-dirty").to_owned(),
    }
}

/// Returns the output of a git command, if it succeeds.
fn git(folder: &str, args: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    // With this option, the repository of another project around the folder does not count.
    let output = command.arg("--git-dir=.git").args(args).current_dir(folder).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Returns the HTTPS form of a repository's URL. It leaves out the user and the password, because it goes into a workflow.
fn public_url(url: &str) -> Option<String> {
    let place = match url.strip_prefix("git@") {
        Some(place) => place.replacen(':', "/", 1),
        None => url.strip_prefix("https://")?.rsplit('@').next()?.to_owned(),
    };
    let is_plain = place.chars().all(|c| c.is_ascii_alphanumeric() || "./:_~-".contains(c));
    is_plain.then(|| format!("https://{place}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::new::COMMON_FILES;

    #[test]
    fn the_manifest_contains_the_location_of_the_source() {
        let template = COMMON_FILES[0].1;
        let folder = SourceLocation::Folder("/a \"b\"".to_owned()).manifest(template);
        assert!(folder.contains(r#"interregnum = { path = "/a \"b\"", def"#), "{folder}");
        assert!(folder.contains(r#"interregnum-sim = { path = "/a \"b\"/sim" }"#), "{folder}");
        let git = SourceLocation::Git("https://example.org/i.git".to_owned()).manifest(template);
        assert!(
            git.contains(r#"interregnum-host = { git = "https://example.org/i.git" }"#),
            "{git}"
        );
        assert!(!git.contains("path"), "{git}");
    }
}
