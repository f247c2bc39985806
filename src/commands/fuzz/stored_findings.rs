//! Lists the findings in the folder of a campaign, with the scenarios on which each must be retried.

use super::findings::{FINDINGS_FOLDER, SCENARIO_FILE, SMALLEST_FILE};
use super::source::read_further_sources;
use crate::files::plain_io_error;
use crate::output::report_folder::FINDING_FILE;
use interregnum_reports::fuzz::Smallest;
use interregnum_reports::stored;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// Version 0.1.6 wrote the user's changed file under this name. It never showed the finding.
const FORMER_RETRY_FILE: &str = "retry.json";

/// The folder of a finding.
pub(super) struct StoredFinding {
    /// The path below the folder `findings`. It is the finding's id, unless the user has renamed or moved the folder.
    pub(super) name: String,
    pub(super) folder: PathBuf,
    /// The reduced scenario, and then the other ones.
    pub(super) scenarios: Vec<PathBuf>,
    /// The reason why these scenarios may not be all that the finding had.
    pub(super) damage: Option<String>,
}

impl StoredFinding {
    /// Returns the end of a scenario's path. It stays the same if the campaign's folder is moved.
    pub(super) fn key_of(&self, scenario: &Path) -> PathBuf {
        Path::new(FINDINGS_FOLDER).join(&self.name).join(scenario.file_name().unwrap_or_default())
    }
}

/// Returns the findings in the folder of a campaign, sorted by name.
pub(super) fn list(out: &Path) -> Vec<StoredFinding> {
    let mut findings = Vec::new();
    add_findings(&out.join(FINDINGS_FOLDER), Path::new(""), &mut findings);
    findings
}

/// A folder with files is a finding, and so is one that has lost all its files. Other folders are searched: the user may have sorted findings into them, and earlier versions
/// named a finding by the message of its assertion, which may have a slash.
fn add_findings(folder: &Path, name: &Path, findings: &mut Vec<StoredFinding>) {
    let mut finding = StoredFinding {
        name: name.display().to_string(),
        folder: folder.to_owned(),
        scenarios: Vec::new(),
        damage: None,
    };
    let entries = match entries_of(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => return,
        Err(error) => {
            finding.damage = Some(format!("it cannot be read: {}", plain_io_error(&error)));
            findings.push(finding);
            return;
        }
    };
    let is_hidden =
        |path: &Path| path.file_name().is_some_and(|it| it.as_encoded_bytes().starts_with(b"."));
    let has_files = entries.iter().any(|path| !path.is_dir() && !is_hidden(path));
    let is_empty = !entries.iter().any(|path| path.is_dir());
    if (has_files || is_empty) && !finding.name.is_empty() {
        finding.scenarios.extend(entries.into_iter().filter(|path| is_scenario(path)));
        finding.scenarios.sort_by_key(|path| !path.ends_with(SMALLEST_FILE));
        finding.damage = check_files(folder).err();
        findings.push(finding);
        return;
    }
    for subfolder in entries.iter().filter(|path| path.is_dir()) {
        add_findings(subfolder, &name.join(subfolder.file_name().unwrap_or_default()), findings);
    }
}

fn entries_of(folder: &Path) -> io::Result<BTreeSet<PathBuf>> {
    fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
}

fn is_scenario(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.ends_with(".json")
        && !name.starts_with('.')
        && !name.starts_with("finding.")
        && name != FORMER_RETRY_FILE
}

/// Fails if the folder of a finding lacks a scenario that was stored there, or if that cannot be told.
fn check_files(folder: &Path) -> Result<(), String> {
    #[derive(Deserialize)]
    struct Reduction {
        smallest: Option<Smallest>,
    }
    let mut names = vec![SCENARIO_FILE.to_owned()];
    // Only findings with a page have this file.
    if folder.join(FINDING_FILE).exists() {
        let bytes = fs::read(folder.join(FINDING_FILE)).unwrap_or_default();
        let Reduction { smallest } = stored::decode(&mut bytes.as_slice())
            .map_err(|_| format!("its {FINDING_FILE} is damaged"))?;
        if matches!(smallest, Some(Smallest::Scenario { .. })) {
            names.push(SMALLEST_FILE.to_owned());
        }
    }
    for source in read_further_sources(folder)? {
        names.extend(source.copy);
    }
    match names.iter().find(|name| !folder.join(name).is_file()) {
        Some(name) => Err(format!("its {name} is missing")),
        None => Ok(()),
    }
}
