//! `programs.json`: the programs of a node, so that a restarted service finds them and their cgroups.

use crate::cgroup::Cgroup;
use crate::cluster::{Cluster, write_whole};
use crate::exit::Failure;
use crate::procfs::ProcessStart;
use crate::protocol::DrainOrder;
use crate::roster::Roster;
use interregnum_core::{Life, Span};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

const NAME: &str = "programs.json";

/// The content of the file. Like the messages, it may only gain fields with defaults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ProgramFile {
    #[serde(skip)]
    path: PathBuf,
    /// The last generation that has outwaited its predecessor on this node.
    pub(crate) generation: u32,
    /// The longest term of any node that this one has seen. `init --again` must wait for it, even if the settings have
    /// changed since.
    #[serde(default)]
    pub(crate) longest_term: Span,
    /// The newest nodes that this one knows, if they have changed. It is saved before the log follows a change.
    pub(crate) roster: Option<Roster>,
    /// The start of the computer in which the programs ran.
    pub(crate) boot_id: String,
    /// The namespaces in which the ids and cgroups of the programs are valid.
    pub(crate) namespaces: Option<String>,
    pub(crate) is_drained: bool,
    /// The latest known order for each node, by its name.
    #[serde(default)]
    pub(crate) drain_orders: BTreeMap<String, DrainOrder>,
    /// The last life of each number. A life that was used twice would inherit the epoch of its first user.
    pub(crate) lives: BTreeMap<u8, Life>,
    /// The programs by their numbers, which are the election's parts of a node.
    pub(crate) programs: BTreeMap<u8, StoredProgram>,
}

/// A `regent lead`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredProgram {
    pub(crate) role: String,
    /// `None` if the service cannot see the process.
    pub(crate) process: Option<ProcessStart>,
    pub(crate) user: u32,
    /// The cgroup, or the reason why there is none.
    pub(crate) cgroup: Result<Cgroup, String>,
    /// The longest term for which it may have received a deadline.
    pub(crate) term: Span,
}

impl ProgramFile {
    /// Creates the file. That of an earlier generation stays, because its programs may still run.
    pub(crate) fn create_if_missing(node_folder: &Path) -> Result<(), Failure> {
        let path = node_folder.join(NAME);
        if path.exists() { Ok(()) } else { Self { path, ..Self::default() }.save() }
    }

    /// Returns the file if the folder has one.
    pub(crate) fn find(node_folder: &Path) -> Result<Option<Self>, Failure> {
        node_folder.join(NAME).exists().then(|| Self::read(node_folder)).transpose()
    }

    /// Returns the newest nodes that any node of this computer knows.
    pub(crate) fn newest_roster(cluster: &Cluster) -> Result<Roster, Failure> {
        let mut newest = Roster::of_founders(cluster);
        for node in cluster.local_nodes()? {
            let file = Self::find(&cluster.node_folder(&node.name))?;
            // The settings may be older than the node.
            let is_later =
                file.as_ref().is_some_and(|file| file.generation > cluster.settings.generation);
            let roster = file.and_then(|file| file.roster);
            newest.adopt(
                roster.filter(|roster| is_later || roster.cluster == cluster.number()).as_ref(),
            );
        }
        Ok(newest)
    }

    pub(crate) fn read(node_folder: &Path) -> Result<Self, Failure> {
        let path = node_folder.join(NAME);
        let text = fs::read(&path).map_err(Failure::of_file(&path))?;
        let file: Self = serde_json::from_slice(&text).map_err(Failure::of_file(&path))?;
        Ok(Self { path, ..file })
    }

    pub(crate) fn save(&self) -> Result<(), Failure> {
        let text = serde_json::to_string(self).map_err(Failure::of_file(&self.path))?;
        write_whole(&self.path, &text, 0o600)
    }
}
