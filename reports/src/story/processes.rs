//! Follows the stops, starts and pauses of processes, and the condition of each node.

use super::fault_kinds::{SEARCHED_FAULTS, ends_processes};
use super::node_names::NodeNames;
use super::scene::{Condition, NodeStates};
use interregnum_core::{NodeId, NodeSet, ProcessId};
use interregnum_sim::cluster::event::CrashCause;
use interregnum_sim::record::chronicle::{Chronicle, Entry};
use interregnum_sim::record::traced::TracedFault;
use interregnum_sim::scenario::ChaosKind;
use std::collections::{BTreeMap, BTreeSet};

/// What happens to a process, unless the system itself does it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChangeKind {
    Restart,
    Resumption,
    Pause,
    Crash,
    PowerLoss,
    Reset,
    Halt(&'static str),
    SwitchOff,
}

impl ChangeKind {
    /// Returns the verb in the singular and in the plural.
    pub(super) const fn verbs(self) -> (&'static str, &'static str) {
        match self {
            Self::Restart => ("restarts", "restart"),
            Self::Resumption => ("resumes", "resume"),
            Self::Pause => ("is paused", "are paused"),
            Self::Crash => ("crashes", "crash"),
            Self::PowerLoss => ("loses power", "lose power"),
            Self::Reset => ("is reset by its watchdog", "are reset by their watchdogs"),
            Self::Halt(_) => ("halts", "halt"),
            Self::SwitchOff => ("is switched off", "are switched off"),
        }
    }

    pub(super) const fn reason(self) -> Option<&'static str> {
        if let Self::Halt(reason) = self { Some(reason) } else { None }
    }

    pub(super) const fn is_repair(self) -> bool {
        matches!(self, Self::Restart | Self::Resumption)
    }

    pub(super) const fn is_stop(self) -> bool {
        !self.is_repair() && !matches!(self, Self::Pause)
    }
}

/// The same change of some processes at one instant.
pub(super) struct ProcessChange<'c> {
    pub(super) at_ns: u64,
    pub(super) kind: ChangeKind,
    pub(super) nodes: NodeSet,
    /// The processes of those nodes on which others have not changed.
    pub(super) single_processes: Vec<ProcessId>,
    pub(super) fault: Option<&'c TracedFault>,
    /// The processes that are still stopped or paused, and the times at which that has ended for the others.
    pub(super) remaining: Vec<ProcessId>,
    pub(super) ends: BTreeSet<u64>,
}

/// The processes of one node. One that the system itself has stopped is in none of the sets.
#[derive(Default)]
struct Processes {
    running: BTreeSet<ProcessId>,
    paused: BTreeSet<ProcessId>,
    stopped: BTreeSet<ProcessId>,
    /// The indices of the changes that may still last on this node.
    open_changes: Vec<usize>,
}

impl Processes {
    fn apply(&mut self, process: ProcessId, entry: &Entry) -> Option<ChangeKind> {
        match entry {
            Entry::Started(_) => {
                let was_stopped = self.stopped.contains(&process);
                if self.running.is_empty() {
                    // From now on, it is up to the system to start the other processes.
                    self.stopped.clear();
                }
                self.stopped.remove(&process);
                self.running.insert(process);
                was_stopped.then_some(ChangeKind::Restart)
            }
            Entry::Paused(_) => {
                self.paused.insert(process);
                Some(ChangeKind::Pause)
            }
            Entry::Resumed(_) => {
                self.paused.remove(&process);
                Some(ChangeKind::Resumption)
            }
            _ => {
                self.running.remove(&process);
                self.paused.remove(&process);
                let kind = match entry {
                    Entry::Stopped(_, CrashCause::Killed) => return None,
                    Entry::Stopped(_, CrashCause::Power) => ChangeKind::PowerLoss,
                    Entry::Stopped(_, CrashCause::Watchdog) => ChangeKind::Reset,
                    Entry::Halted(_, reason) => ChangeKind::Halt(reason),
                    Entry::SwitchedOff(_) => ChangeKind::SwitchOff,
                    _ => ChangeKind::Crash,
                };
                self.stopped.insert(process);
                Some(kind)
            }
        }
    }

    /// Ends the stops and pauses that no longer last on this node.
    fn end_changes(&mut self, node: NodeId, at_ns: u64, changes: &mut [ProcessChange<'_>]) {
        self.open_changes.retain(|index| {
            let change = &mut changes[*index];
            let lasting = if change.kind.is_stop() { &self.stopped } else { &self.paused };
            let count = change.remaining.len();
            change.remaining.retain(|process| process.node != node || lasting.contains(process));
            if change.remaining.len() < count {
                change.ends.insert(at_ns);
            }
            change.remaining.iter().any(|process| process.node == node)
        });
    }

    fn condition(&self) -> Condition {
        if self.running.is_empty() && !self.stopped.is_empty() {
            Condition::Down
        } else if !self.paused.is_empty() && self.running.is_subset(&self.paused) {
            Condition::Paused
        } else if self.stopped.is_empty() && self.paused.is_empty() {
            Condition::Runs
        } else {
            Condition::PartlyStopped
        }
    }
}

/// Returns the changes of processes until `end_ns`, and the history of each node.
pub(super) fn follow<'c>(
    chronicle: &'c Chronicle,
    names: &NodeNames,
    end_ns: u64,
) -> (Vec<ProcessChange<'c>>, Vec<NodeStates>) {
    let mut histories = BTreeMap::new();
    for node in chronicle.nodes.iter() {
        histories.insert(node, NodeStates::new(node, names.of_node(node)));
    }
    let mut nodes = BTreeMap::<NodeId, Processes>::new();
    let mut changes = Vec::<ProcessChange<'_>>::new();
    for &(at_ns, ref entry) in chronicle.entries.iter().take_while(|(at_ns, _)| *at_ns <= end_ns) {
        if let Entry::Described(node, words) = entry
            && let Some(history) = histories.get_mut(node)
        {
            history.descriptions.push((at_ns, words.clone()));
        }
        let Some(process) = process_of(entry) else { continue };
        let node = process.node;
        let processes = nodes.entry(node).or_default();
        let kind = processes.apply(process, entry);
        processes.end_changes(node, at_ns, &mut changes);
        if let Some(history) = histories.get_mut(&node) {
            history.set_condition(at_ns, processes.condition());
        }
        let Some(kind) = kind else { continue };
        let first_of_now = changes.partition_point(|change| change.at_ns < at_ns);
        let fault = fault_of(&chronicle.faults, at_ns, node, kind);
        let number = |fault: Option<&TracedFault>| fault.map(|traced| traced.number);
        let is_same = |it: &ProcessChange<'_>| it.kind == kind && number(it.fault) == number(fault);
        let known = (first_of_now..changes.len()).rfind(|index| is_same(&changes[*index]));
        let index = known.unwrap_or(changes.len());
        if known.is_none() {
            changes.push(ProcessChange {
                at_ns,
                kind,
                nodes: NodeSet::EMPTY,
                single_processes: Vec::new(),
                fault,
                remaining: Vec::new(),
                ends: BTreeSet::new(),
            });
        }
        let change = &mut changes[index];
        change.nodes.insert(node);
        change.single_processes.push(process);
        if processes.running.iter().all(|other| change.single_processes.contains(other)) {
            change.single_processes.retain(|other| other.node != node);
        }
        if !kind.is_repair() {
            change.remaining.push(process);
            processes.open_changes.push(index);
        }
    }
    (changes, histories.into_values().collect())
}

fn fault_of(
    faults: &[TracedFault],
    at_ns: u64,
    node: NodeId,
    kind: ChangeKind,
) -> Option<&TracedFault> {
    let count = faults.partition_point(|traced| traced.at_ns <= at_ns);
    faults[..count].iter().rev().take(SEARCHED_FAULTS).find(|traced| {
        let fits = match kind {
            ChangeKind::Crash | ChangeKind::PowerLoss => ends_processes(traced),
            ChangeKind::Pause => traced.fault.is(ChaosKind::Pause),
            _ => false,
        };
        let is_active = traced.ended_at_ns.is_none_or(|ended_ns| ended_ns >= at_ns);
        fits && is_active && traced.has_effect && traced.nodes.contains(node)
    })
}

const fn process_of(entry: &Entry) -> Option<ProcessId> {
    match entry {
        Entry::Started(process)
        | Entry::Stopped(process, _)
        | Entry::SwitchedOff(process)
        | Entry::Halted(process, _)
        | Entry::Paused(process)
        | Entry::Resumed(process) => Some(*process),
        _ => None,
    }
}
