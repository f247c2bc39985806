//! Keeps the facts from which reports tell the story of a run. A run keeps them only if its monitor wants them.

use super::traced::TracedFault;
use crate::check::{RoleLane, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{CrashCause, Event};
use crate::cluster::{QueueFiller, QueueKind, TraceMark};
use crate::system::{Moments, Storyteller};
use interregnum_core::{Machine, NodeId, NodeSet, ProcessId, Span};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// The number of last entries that are kept.
const MAX_ENTRIES: usize = 50_000;
/// The number of first facts that are kept. A machine may report one in each step.
const MAX_CLAIMS: usize = 200;
/// The number of last details, and of last lines, that are kept. They must not push the faults of a long run out.
const MAX_DETAILS: usize = 2_000;

/// What has happened in a run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Chronicle {
    /// The seed of the run.
    pub seed: u64,
    /// The entries in the order of their times, which are in nanoseconds.
    pub entries: VecDeque<(u64, Entry)>,
    /// True if early entries were dropped.
    pub lacks_beginning: bool,
    /// The last moments that only explanations show.
    pub details: VecDeque<(u64, Clause)>,
    /// The last lines of real programs that the test has chosen for the story.
    pub lines: VecDeque<(u64, NodeId, String)>,
    /// The faults that have begun.
    pub faults: Vec<TracedFault>,
    /// The leaders that checks have highlighted.
    pub leaders: Option<RoleLane>,
    /// For each role whose facts a check reports, the times in which it was wanted and no running process held it.
    pub vacancies: BTreeMap<String, Vec<Range<TrueTime>>>,
    /// The names of a node's processes.
    pub parts: &'static [&'static str],
    /// All nodes, including shared disks.
    pub nodes: NodeSet,
    /// The sites and racks of the scenario, each with its nodes.
    pub groups: BTreeMap<String, Vec<u8>>,
    claim_count: usize,
    descriptions: BTreeMap<NodeId, String>,
    cut_links: Vec<NodeSet>,
}

/// The words of a system for one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Clause {
    /// The words.
    pub words: String,
    /// The latest line at that moment, if the run has a trace. It orders the moments of one instant.
    pub line: Option<u64>,
}

impl Clause {
    pub(crate) fn new(words: String, TraceMark(line_count): TraceMark) -> Self {
        Self { words, line: line_count.map(|count| u64::from(count.get() - 1)) }
    }
}

/// One thing that has happened.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Entry {
    /// The process has started.
    Started(ProcessId),
    /// The process was stopped.
    Stopped(ProcessId, CrashCause),
    /// The operator has stopped the process, because its node is no member any more.
    SwitchedOff(ProcessId),
    /// The process has ended itself, for this reason.
    Halted(ProcessId, &'static str),
    /// The process was paused.
    Paused(ProcessId),
    /// The process has resumed.
    Resumed(ProcessId),
    /// From now on, each node cannot reach the nodes at its index.
    CutLinks(Vec<NodeSet>),
    /// The process has reported this fact. Only systems without a storyteller have such entries.
    Claim(ProcessId, String),
    /// The system has told this moment.
    Told(Clause),
    /// A queue has become long. Its oldest message has waited for the time `wait`.
    #[expect(missing_docs, reason = "the fields say what the variant's line says")]
    QueueGrows { node: NodeId, kind: QueueKind, filler: QueueFiller, wait: Span },
    /// A long queue is short again.
    #[expect(missing_docs, reason = "the fields say what the variant's line says")]
    QueueDrained { node: NodeId, kind: QueueKind, longest_wait: Span },
    /// From now on, the storyteller describes the node in these words.
    Described(NodeId, String),
}

impl Chronicle {
    pub(crate) fn new(
        parts: &'static [&'static str],
        nodes: NodeSet,
        groups: BTreeMap<String, Vec<u8>>,
    ) -> Self {
        let cut_links = vec![NodeSet::EMPTY; nodes.iter().count()];
        Self { parts, nodes, groups, cut_links, ..Self::default() }
    }

    pub(crate) fn add(&mut self, now: TrueTime, entry: Entry) {
        if self.entries.len() == MAX_ENTRIES {
            self.entries.pop_front();
            self.lacks_beginning = true;
        }
        self.entries.push_back((now.0, entry));
    }

    /// Adds the event if it starts, stops, pauses or resumes a process. Returns true if it does.
    pub(crate) fn follow_processes<M: Machine>(
        &mut self,
        now: TrueTime,
        event: &Event<'_, M>,
        is_switching_off: bool,
    ) -> bool {
        let entry = match *event {
            Event::Booted { process, .. } => Entry::Started(process),
            Event::Crashed { process, .. } if is_switching_off => Entry::SwitchedOff(process),
            Event::Crashed { process, why } => Entry::Stopped(process, why),
            Event::Halted { process, reason } => Entry::Halted(process, reason),
            Event::Paused { process } => Entry::Paused(process),
            Event::Resumed { process } => Entry::Resumed(process),
            _ => return false,
        };
        self.add(now, entry);
        true
    }

    pub(crate) fn add_claim(&mut self, now: TrueTime, by: ProcessId, fact: &dyn std::fmt::Debug) {
        if self.claim_count < MAX_CLAIMS {
            self.claim_count += 1;
            self.add(now, Entry::Claim(by, format!("{fact:?}")));
        }
    }

    pub(crate) fn add_line(&mut self, now: TrueTime, node: NodeId, text: String) {
        if self.lines.len() == MAX_DETAILS {
            self.lines.pop_front();
        }
        self.lines.push_back((now.0, node, text));
    }

    /// Adds the moments of a storyteller. Returns true if one of them is important.
    pub(crate) fn add_moments(&mut self, now: TrueTime, mark: TraceMark, moments: Moments) -> bool {
        for words in moments.details {
            if self.details.len() == MAX_DETAILS {
                self.details.pop_front();
            }
            self.details.push_back((now.0, Clause::new(words, mark)));
        }
        let has_important = !moments.important.is_empty();
        for words in moments.important {
            self.add(now, Entry::Told(Clause::new(words, mark)));
        }
        has_important
    }

    /// Adds the descriptions of nodes that have changed.
    pub(crate) fn describe_nodes<M: Machine>(&mut self, now: TrueTime, by: &dyn Storyteller<M>) {
        for node in self.nodes.iter() {
            let words = by.describe_node(node).unwrap_or_default();
            if self.descriptions.get(&node).map_or("", String::as_str) != words {
                self.descriptions.insert(node, words.clone());
                self.add(now, Entry::Described(node, words));
            }
        }
    }

    /// Adds the cut links if they have changed.
    pub(crate) fn follow_links<M: Machine>(&mut self, view: View<'_, M>) {
        let mut cut_links = Vec::new();
        for from in self.nodes.iter() {
            let is_cut = |to: &NodeId| *to != from && !view.is_connected(from, *to);
            cut_links.push(self.nodes.iter().filter(is_cut).collect());
        }
        if cut_links != self.cut_links {
            self.cut_links.clone_from(&cut_links);
            self.add(view.now(), Entry::CutLinks(cut_links));
        }
    }
}
