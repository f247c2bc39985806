//! `programs.json`: the programs of a node, so that a restarted service finds them and their cgroups.

use crate::cgroup::Cgroup;
use crate::cluster::{Cluster, write_whole};
use crate::exit::Failure;
use crate::procfs::ProcessStart;
use crate::protocol::DrainOrder;
use crate::roster::Roster;
use interregnum_core::{Life, Span};
use interregnum_host::HighWaterMark;
use interregnum_host::names::{self, KnownNames};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

const NAME: &str = "programs.json";

/// The content of the file. Like the messages, it may only gain fields with defaults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ProgramFile {
    #[serde(skip)]
    path: PathBuf,
    /// The number of times that the file was saved. An older file would give out a life again.
    #[serde(default)]
    save_count: u64,
    /// The last addresses of host names, for a start while the name server is down.
    #[serde(default)]
    pub(crate) names: KnownNames,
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

    /// Returns the newest nodes that any node of this computer knows, and remembers the addresses of their names.
    pub(crate) fn newest_roster(cluster: &Cluster) -> Result<Roster, Failure> {
        let mut newest = Roster::of_founders(cluster);
        for node in cluster.local_nodes()? {
            let file = Self::find(&cluster.node_folder(&node.name))?;
            file.iter().for_each(|file| names::remember(&file.names));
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
        let damaged = |reason: &str| {
            Failure::failed(format!(
                "{}: this file is {reason}. Replace the node: stop its service, delete {}, run `regent join NAME=ADDRESS`, start \
                 the service, and run `regent members` with all nodes",
                path.display(),
                node_folder.display()
            ))
        };
        let min_count = mark(&path).read();
        let text = fs::read(&path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => damaged("missing"),
            _ => Failure::of_file(&path)(error),
        })?;
        let file: Self = serde_json::from_slice(&text)
            .map_err(|error| damaged(&format!("damaged ({error})")))?;
        if file.save_count < min_count {
            return Err(damaged("older than the one that the node has last saved"));
        }
        Ok(Self { path, ..file })
    }

    pub(crate) fn save(mut self) -> Result<(), Failure> {
        let mark = mark(&self.path);
        self.save_count = self.save_count.max(mark.read()) + 1;
        let text = serde_json::to_string(&self).map_err(Failure::of_file(&self.path))?;
        write_whole(&self.path, &text, 0o600).map(|()| mark.raise(self.save_count))
    }
}

fn mark(path: &Path) -> HighWaterMark {
    HighWaterMark::at(path.with_extension("count"))
}
