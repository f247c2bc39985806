//! Finds the binary of a program, and chooses the path at which its node sees it.

use crate::kernel::files::HOME;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{env, io};

const SYSTEM_FOLDERS: [&str; 4] = ["/usr", "/bin", "/sbin", "/opt"];
/// The place of a program whose real path could differ from one checkout to the next.
const PROGRAM_FOLDER: &str = "/program";
/// The names beside `bin` that belong to an installation, besides those that begin with `lib`. The folder above `bin` may be a
/// user's home, whose other content must not reach a run.
const INSTALLED_NAMES: [&str; 9] =
    ["bin", "conf", "etc", "include", "pyvenv.cfg", "release", "sbin", "share", "ssl"];

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Location {
    /// The path of the program in the node.
    pub(crate) path: String,
    /// A path in the node, and the real binary or the folder of an installation that belongs there.
    mount: Option<(String, PathBuf)>,
}

impl Location {
    pub(crate) fn find(name: &Path) -> Result<Self, String> {
        let shown = name.display();
        let real = if name.components().count() == 1 {
            search(name).ok_or_else(|| {
                format!(
                    "the program `{shown}` is neither in PATH, nor in /usr/sbin, nor among the \
                     files of its node. Install it, or give its path"
                )
            })?
        } else {
            name.to_owned()
        };
        let describe = |error| format!("the program `{shown}` cannot be used: {error}");
        real.metadata().map_err(describe)?;
        if !is_executable(&real) {
            return Err(format!("the program `{shown}` is no executable file"));
        }
        let absolute = std::path::absolute(&real).map_err(describe)?;
        let is_movable = real.is_relative() || is_in_project(&absolute);
        let mut location = Self::choose(&absolute, is_movable)
            .ok_or_else(|| format!("the path of the program `{shown}` is not valid UTF-8"))?;
        if let Some((_, mounted)) = &mut location.mount {
            *mounted = mounted.canonicalize().map_err(describe)?;
        }
        Ok(location)
    }

    /// Returns the real files and folders that the program needs, each after its path in the node.
    pub(crate) fn mounts(&self) -> io::Result<Vec<(String, PathBuf)>> {
        let Some((seen, real)) = &self.mount else { return Ok(Vec::new()) };
        if !real.is_dir() {
            return Ok(vec![(seen.clone(), real.clone())]);
        }
        let mut mounts = Vec::new();
        for entry in real.read_dir()? {
            let name = entry?.file_name();
            let Some(name) = name.to_str() else { continue };
            let part = real.join(name);
            let is_library = name.starts_with("lib") && part.is_dir();
            if is_library || (INSTALLED_NAMES.contains(&name) && part.exists()) {
                mounts.push((format!("{seen}/{name}"), part.canonicalize()?));
            }
        }
        // The program may be a link to a place that the node cannot see.
        let (_, name) = self.path.rsplit_once('/').unwrap_or_default();
        let binary = real.join("bin").join(name).canonicalize()?;
        if !is_of_system(&binary) && !mounts.iter().any(|(_, part)| binary.starts_with(part)) {
            mounts.push((self.path.clone(), binary));
        }
        Ok(mounts)
    }

    /// A movable program gets a path that does not depend on its real one.
    fn choose(real: &Path, is_movable: bool) -> Option<Self> {
        if !is_movable && is_of_system(real) {
            return Some(Self { path: real.to_str()?.to_owned(), mount: None });
        }
        let name = real.file_name()?.to_str()?;
        let folder = real.parent()?;
        if !folder.ends_with("bin") {
            let path = format!("{PROGRAM_FOLDER}/{name}");
            return Some(Self { path: path.clone(), mount: Some((path, real.to_owned())) });
        }
        // Such a program finds its libraries beside `bin`, and may have that path built in.
        let prefix = folder.parent()?;
        let hides_own_files = prefix.components().count() <= 2 || prefix == Path::new(HOME);
        let seen = if is_movable || hides_own_files { PROGRAM_FOLDER } else { prefix.to_str()? };
        let mount = Some((seen.to_owned(), prefix.to_owned()));
        Some(Self { path: format!("{seen}/bin/{name}"), mount })
    }
}

pub(crate) fn search(name: &Path) -> Option<PathBuf> {
    let mut folders = Vec::from_iter(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    folders.extend(["/usr/sbin", "/sbin"].map(PathBuf::from));
    folders.into_iter().map(|folder| folder.join(name)).find(|path| is_executable(path))
}

fn is_of_system(path: &Path) -> bool {
    SYSTEM_FOLDERS.iter().any(|folder| path.starts_with(folder))
}

pub(crate) fn is_executable(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

/// Returns true for a path in the test's package or in cargo's folder of builds. A checkout may be under `/usr` or `/opt`.
fn is_in_project(path: &Path) -> bool {
    let package = env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    let mut folders = interregnum_testkit::build_folder().into_iter().chain(package);
    // A container may have its project at the root.
    folders.any(|folder| folder.parent().is_some() && path.starts_with(folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_installed_programs_keep_their_paths() {
        for (real, is_movable, path, mounted) in [
            ("/usr/bin/etcd", false, "/usr/bin/etcd", None),
            ("/opt/db/server", false, "/opt/db/server", None),
            ("/srv/conda/bin/db", false, "/srv/conda/bin/db", Some(("/srv/conda", "/srv/conda"))),
            ("/tmp/bin/db", false, "/program/bin/db", Some(("/program", "/tmp"))),
            ("/home/node/bin/db", false, "/program/bin/db", Some(("/program", "/home/node"))),
            (
                "/srv/app/jdk/bin/java",
                true,
                "/program/bin/java",
                Some(("/program", "/srv/app/jdk")),
            ),
            ("/srv/app/db", false, "/program/db", Some(("/program/db", "/srv/app/db"))),
            ("/usr/src/app/db", true, "/program/db", Some(("/program/db", "/usr/src/app/db"))),
        ] {
            let mount = mounted.map(|(seen, real)| (seen.to_owned(), PathBuf::from(real)));
            let expected = Location { path: path.to_owned(), mount };
            assert_eq!(Location::choose(Path::new(real), is_movable), Some(expected));
        }
    }
}
