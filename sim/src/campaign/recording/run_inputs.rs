//! The record of all that a run of real programs has taken from its computer.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fs, io};

/// The real files and the processor on which a run depends.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RunInputs {
    /// The name of the computer's processor.
    pub real_processor: String,
    /// The release of the computer's Linux.
    pub real_kernel: String,
    /// The name of the processor that each host has seen.
    pub processors_of_nodes: BTreeMap<String, String>,
    /// For each host, the hash of each real file by the path at which it was seen. `None` if the file is missing.
    pub files: BTreeMap<String, BTreeMap<String, Option<String>>>,
}

impl RunInputs {
    /// The name of the record in the folder with the logs of the nodes.
    pub const FILE: &str = "inputs.json";

    /// Replaces the record in a folder.
    ///
    /// # Errors
    /// Fails if it cannot be written.
    pub fn save_in(&self, folder: &Path) -> io::Result<()> {
        let draft = folder.join(Self::FILE).with_extension("draft");
        fs::write(&draft, serde_json::to_vec_pretty(self)?)?;
        fs::rename(draft, folder.join(Self::FILE))
    }

    /// Returns `None` if the file is no record.
    #[must_use]
    pub fn read(path: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(path).ok()?).ok()
    }

    /// Returns the paths that both runs have used, and at which they have found different files. Two runs are equal until they
    /// meet such a file, so the files that only one of them has used are no cause.
    #[must_use]
    pub fn files_changed_since(&self, earlier: &Self) -> BTreeSet<&str> {
        let mut changed = BTreeSet::new();
        for (host, hashes) in &self.files {
            for (path, hash) in hashes {
                let old = earlier.files.get(host).and_then(|old| old.get(path));
                if old.is_some_and(|old| old != hash) {
                    changed.insert(path.as_str());
                }
            }
        }
        changed
    }
}
