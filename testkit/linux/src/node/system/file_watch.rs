//! Tells a campaign on which files of this computer its runs have depended.

use super::kinds::InstalledKind;
use crate::kernel::files::RealPath;
use crate::node::description::installation::Version;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Collects the real paths that the programs of a file use, in all threads.
pub struct FileWatch {
    /// Each program, after a name that is the same on all computers.
    programs: Vec<(String, Arc<Version>)>,
}

impl std::fmt::Debug for FileWatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("FileWatch")
    }
}

impl FileWatch {
    pub(super) fn begin(kinds: &[InstalledKind]) -> Self {
        let mut programs = Vec::new();
        for InstalledKind { kind, installation } in kinds {
            for (number, version) in installation.versions().iter().enumerate() {
                if let Ok(mut paths) = version.used_paths.lock() {
                    *paths = Some(BTreeSet::new());
                }
                programs.push((format!("{}-{number}", kind.name), Arc::clone(version)));
            }
        }
        Self { programs }
    }

    /// Returns the mounts and the root folders. Their real paths have no symbolic links.
    #[must_use]
    pub fn mounts(&self) -> BTreeSet<RealPath> {
        let mut mounts = BTreeSet::new();
        for (_, version) in &self.programs {
            if let Some(root) = &version.program.container.root {
                mounts.insert(RealPath { seen: "/".to_owned(), real: root.clone() });
            }
            for (seen, real) in &version.program.mounts {
                mounts.insert(RealPath { seen: seen.clone(), real: real.clone() });
            }
        }
        mounts
    }

    /// Returns the paths of the lives that have ended since the last call, each after the name of its program.
    #[must_use]
    pub fn take_used_paths(&self) -> Vec<(&str, RealPath)> {
        let mut used = Vec::new();
        for (name, version) in &self.programs {
            if let Ok(mut paths) = version.used_paths.lock() {
                for path in paths.replace(BTreeSet::new()).unwrap_or_default() {
                    used.push((name.as_str(), path));
                }
            }
        }
        used
    }
}
