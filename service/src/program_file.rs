//! `programs.json`: the programs of a node, so that a restarted service finds them and their cgroups.

use crate::cgroup::Cgroup;
use crate::cluster::{Cluster, PROGRAMS_FILE, write_whole};
use crate::exit::Failure;
use crate::procfs::ProcessStart;
use crate::protocol::DrainOrder;
use crate::roster::Roster;
use crate::settings::Member;
use interregnum_core::{Life, NodeId, Span};
use interregnum_host::HighWaterMark;
use interregnum_host::names::{self, KnownNames};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The content of the file. Like the messages, it may only gain fields with defaults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ProgramFile {
    #[serde(skip)]
    path: PathBuf,
    /// A number that grows with each save. An older file would give out a life again.
    #[serde(default)]
    save_count: u64,
    /// True if the node has run with an id since its last `regent join`. Without its data, it is then no spare.
    #[serde(default)]
    pub(crate) has_had_id: bool,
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
    /// The ids that this node has promised to spares in this generation.
    #[serde(default)]
    pub(crate) reserved_ids: BTreeMap<NodeId, Member>,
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
        let path = node_folder.join(PROGRAMS_FILE);
        // This counts as no save, because an earlier release may still be the first to run the node.
        let file = Self { save_count: mark(&path).read(), path, ..Self::default() };
        if file.path.exists() { Ok(()) } else { file.write() }
    }

    /// Returns the file if the node has one.
    pub(crate) fn find(cluster: &Cluster, node: &Member) -> Result<Option<Self>, Failure> {
        path_of(cluster, node).exists().then(|| Self::read(cluster, node)).transpose()
    }

    /// Returns the newest nodes that any node of this computer knows, and remembers the addresses of their names.
    pub(crate) fn newest_roster(cluster: &Cluster) -> Result<Roster, Failure> {
        let mut newest = Roster::of_founders(cluster);
        for node in cluster.local_nodes()? {
            let file = Self::find(cluster, &node)?;
            if let Some(file) = &file {
                names::remember(&file.names);
            }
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

    /// Returns the advice for a node whose copy of the log is lost. Of one or two members, none can be replaced.
    pub(crate) fn remedy(cluster: &Cluster, node: &Member) -> String {
        let Ok(file) = Self::read(cluster, node) else { return remedy_without_file(cluster, node) };
        let roster = file.roster.filter(|roster| roster.cluster == cluster.number());
        let roster = roster.unwrap_or_else(|| Roster::of_founders(cluster));
        if roster.members().len() > 2 || roster.find(&node.name).is_err() {
            return format!("Replace the node: {}", cluster.replacement_steps(node));
        }
        let nodes = if roster.era > 0 { format!(" --nodes {roster}") } else { String::new() };
        format!(
            "The members {roster} have no majority without this node, so stop all services, and run `regent init --again{nodes}`"
        )
    }

    pub(crate) fn read(cluster: &Cluster, node: &Member) -> Result<Self, Failure> {
        let path = path_of(cluster, node);
        let damaged = |reason: &str| {
            let remedy = remedy_without_file(cluster, node);
            Failure::of_file(&path)(format!(
                "this file is {reason}, and only a running service can save it again. {remedy}"
            ))
        };
        let min_count = mark(&path).read();
        let text = fs::read(&path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => damaged("missing"),
            _ => Failure::of_file(&path)(error),
        })?;
        let file: Self = serde_json::from_slice(&text)
            .map_err(|error| damaged(&format!("damaged ({error})")))?;
        if file.count() < min_count {
            return Err(damaged("older than the one that the node has last saved"));
        }
        Ok(Self { path, ..file })
    }

    pub(crate) fn save(mut self) -> Result<(), Failure> {
        let mark = mark(&self.path);
        self.save_count = self.count().max(mark.read()) + 1;
        self.write().map(|()| mark.raise_durably(self.save_count))
    }

    /// Ranks the file of a later generation higher, even if an earlier release has written it without a count.
    fn count(&self) -> u64 {
        self.save_count.max(u64::from(self.generation) << 32)
    }

    fn write(&self) -> Result<(), Failure> {
        let text = serde_json::to_string(self).map_err(Failure::of_file(&self.path))?;
        write_whole(&self.path, &text, 0o600)
    }
}

/// Returns the advice for a node that cannot tell how many members there are.
fn remedy_without_file(cluster: &Cluster, node: &Member) -> String {
    let otherwise = match cluster.founder_count() {
        ..=2 => format!(
            "stop all services, delete {}, and run `regent init --again`",
            path_of(cluster, node).display()
        ),
        _ => "see \"After the loss of a majority\" in the manual".to_owned(),
    };
    format!(
        "If the other members are a majority, replace the node: {}. Otherwise, {otherwise}",
        cluster.replacement_steps(node)
    )
}

fn path_of(cluster: &Cluster, node: &Member) -> PathBuf {
    cluster.node_folder(&node.name).join(PROGRAMS_FILE)
}

fn mark(path: &Path) -> HighWaterMark {
    HighWaterMark::at(path.with_extension("count"))
}
