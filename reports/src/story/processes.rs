//! Tells the stops, starts and pauses of processes, and follows the condition of each node.

use super::node_names::Names;
use super::scene::{Condition, NodeStates};
use super::{Moment, MomentKind};
use interregnum_core::{NodeId, ProcessId};
use interregnum_sim::cluster::event::CrashCause;
use interregnum_sim::internal::{Chronicle, Entry};
use std::collections::{BTreeMap, BTreeSet};

/// The processes of one node. One that the system itself has stopped is in none of the sets.
#[derive(Default)]
struct Processes {
    running: BTreeSet<ProcessId>,
    paused: BTreeSet<ProcessId>,
    stopped: BTreeSet<ProcessId>,
}

/// What happens to a process. Both forms of the verb are given.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Change {
    kind: MomentKind,
    singular: String,
    plural: String,
}

impl Change {
    fn new(kind: MomentKind, singular: &str, plural: &str) -> Option<Self> {
        Some(Self { kind, singular: singular.to_owned(), plural: plural.to_owned() })
    }
}

impl Processes {
    /// Returns `None` for a change that the system itself makes.
    fn apply(&mut self, process: ProcessId, entry: &Entry) -> Option<Change> {
        use MomentKind::{Fault, Repair};
        match entry {
            Entry::Started(_) => {
                let was_stopped = self.stopped.remove(&process);
                self.running.insert(process);
                was_stopped.then(|| Change::new(Repair, "restarts", "restart"))?
            }
            Entry::Paused(_) => {
                self.paused.insert(process);
                Change::new(Fault, "is paused", "are paused")
            }
            Entry::Resumed(_) => {
                self.paused.remove(&process);
                Change::new(Repair, "resumes", "resume")
            }
            _ => {
                self.running.remove(&process);
                self.paused.remove(&process);
                let change = match entry {
                    Entry::Stopped(_, CrashCause::Killed) => None,
                    Entry::Stopped(_, CrashCause::Power) => {
                        Change::new(Fault, "loses power", "lose power")
                    }
                    Entry::Stopped(_, CrashCause::Watchdog) => Change::new(
                        Fault,
                        "is reset by its watchdog",
                        "are reset by their watchdogs",
                    ),
                    Entry::Halted(_, why) => {
                        Change::new(Fault, &format!("halts: {why}"), &format!("halt: {why}"))
                    }
                    Entry::SwitchedOff(_) => {
                        Change::new(Fault, "is switched off", "are switched off")
                    }
                    _ => Change::new(Fault, "crashes", "crash"),
                }?;
                self.stopped.insert(process);
                Some(change)
            }
        }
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

/// Returns the moments of processes, and the history of each node.
pub(super) fn follow(chronicle: &Chronicle, names: Names<'_>) -> (Vec<Moment>, Vec<NodeStates>) {
    let mut histories = BTreeMap::new();
    for node in chronicle.nodes.iter() {
        histories.insert(node, NodeStates::new(node, names.nodes.of_node(node)));
    }
    let mut nodes = BTreeMap::<NodeId, Processes>::new();
    let mut moments = Vec::<Moment>::new();
    // The subjects of each fault that is still whole, and the index of its moment.
    let mut faults = Vec::<(Vec<String>, usize)>::new();
    let entries = Vec::from_iter(&chronicle.entries);
    for simultaneous in entries.chunk_by(|one, next| one.0 == next.0) {
        let at_ns = simultaneous[0].0;
        let mut changes = Vec::<(Change, Vec<ProcessId>)>::new();
        let mut restarted_nodes = BTreeSet::new();
        for (_, entry) in simultaneous {
            if let Entry::Described(node, words) = entry
                && let Some(history) = histories.get_mut(node)
            {
                history.descriptions.push((at_ns, words.clone()));
            }
            let Some(process) = process_of(entry) else { continue };
            let processes = nodes.entry(process.node).or_default();
            if processes.condition() == Condition::Down && matches!(entry, Entry::Started(_)) {
                restarted_nodes.insert(process.node);
            }
            let Some(change) = processes.apply(process, entry) else { continue };
            match changes.iter_mut().find(|(known, _)| *known == change) {
                Some((_, changed)) => changed.push(process),
                None => changes.push((change, vec![process])),
            }
        }
        // From now on, it is up to the system to start the other processes of such a node.
        for node in &restarted_nodes {
            nodes.entry(*node).or_default().stopped.clear();
        }
        for (change, changed) in changes {
            let mut subjects = Vec::new();
            for process in &changed {
                let mut others = nodes[&process.node].running.iter();
                let is_whole_node = restarted_nodes.contains(&process.node)
                    || others.all(|other| changed.contains(other));
                let subject = if is_whole_node {
                    names.nodes.of_node(process.node)
                } else {
                    names.of_process(*process)
                };
                if !subjects.contains(&subject) {
                    subjects.push(subject);
                }
            }
            for (hit, index) in
                faults.extract_if(.., |(hit, _)| hit.iter().any(|it| subjects.contains(it)))
            {
                if change.kind == MomentKind::Repair && hit.iter().all(|it| subjects.contains(it)) {
                    moments[index].until_ns = Some(at_ns);
                }
            }
            if change.kind == MomentKind::Fault {
                faults.push((subjects.clone(), moments.len()));
            }
            let verb = if subjects.len() == 1 { change.singular } else { change.plural };
            moments.push(Moment::new(
                at_ns,
                change.kind,
                format!("{} {verb}", subjects.join(", ")),
            ));
        }
        for process in simultaneous.iter().filter_map(|(_, entry)| process_of(entry)) {
            if let Some(history) = histories.get_mut(&process.node) {
                history.set_condition(at_ns, nodes[&process.node].condition());
            }
        }
    }
    (moments, histories.into_values().collect())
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
