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
    /// The fingerprint of the failed run.
    pub fingerprint: Option<String>,
    /// The inputs of each node, by its host name. An upgrade and a preparation count as further nodes.
    pub nodes: BTreeMap<String, NodeInputs>,
}

/// The part of [`RunInputs`] that concerns one node. Its paths are those that the node sees.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct NodeInputs {
    /// The name of the processor that it has seen.
    pub processor: String,
    /// The hash of each real file, or `None` if the file is missing.
    pub files: BTreeMap<String, Option<String>>,
    /// The names in each folder that it has listed.
    pub listings: BTreeMap<String, BTreeSet<String>>,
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
    pub fn files_changed_since(&self, earlier: &Self) -> BTreeSet<String> {
        let mut changed = BTreeSet::new();
        for (host, new) in &self.nodes {
            let Some(old) = earlier.nodes.get(host) else { continue };
            for (path, hash) in &new.files {
                if old.files.get(path).is_some_and(|old_hash| old_hash != hash) {
                    changed.insert(path.clone());
                }
            }
            for (folder, names) in &new.listings {
                let old_names = old.listings.get(folder).unwrap_or(names);
                for name in names.symmetric_difference(old_names) {
                    changed.insert(format!("{}/{name}", folder.trim_end_matches('/')));
                }
            }
        }
        changed
    }
}
