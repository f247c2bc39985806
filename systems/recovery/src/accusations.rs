//! Checks FS16: a node accuses others only after a fault.
//!
//! Every accusation costs all nodes a recovery, and the accused node may lose its rank. So each accusation must have a
//! cause. A recent fault of the network or of a disk is a cause for any accusation. A recent fault of a process is a
//! cause only if it happened on an accused node or on a node that keeps the log. All nodes depend on the log. A node
//! that has stopped working in the epoch may also be accused, whatever the reason. The first node to stop needs one of
//! the other causes. Messages that `network.loss` has hit may be a cause, too (`lost_messages`).
//!
//! An accusation is judged when it is first made, which may be in a report of a proxy to its own service. The service
//! may pause and pass the accusation on much later.

use super::evidence::{KEPT_EPOCHS, forget_earliest, sent_message, sent_notice};
use super::lost_messages::LostMessages;
use super::properties::FS16;
use interregnum_core::recovery::{
    Accusation, Command, Epoch, MANAGER, Message, Notice, Recovery, Rules,
};
use interregnum_core::{NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::check::{Check, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{CrashCause, Event, EventKind, EventKinds};
use litemap::LiteMap;
use std::collections::BTreeSet;

/// The kinds of faults that hit single processes, as scenario files name them.
const PROCESS_FAULTS: [&str; 3] = ["crash", "power_loss", "pause"];

/// The check of FS16.
#[derive(Clone, Debug)]
pub(super) struct AccusationCheck {
    counts: PropertyCounts,
    /// The number of nodes that keep the log: nodes 0 to `keeper_count - 1`.
    keeper_count: u8,
    /// The time after the end of a fault during which it still counts as a cause.
    cause_window: Span,
    lost_messages: LostMessages,
    /// The time at which a process of each node last crashed, restarted or resumed.
    last_process_fault: Vec<Option<TrueTime>>,
    /// The faults in effect that hit processes, with their nodes. They also prevent starts of processes that were down
    /// when the fault began.
    process_faults: LiteMap<u32, NodeSet>,
    /// Processes that have crashed and not restarted.
    down_processes: BTreeSet<ProcessId>,
    /// All other faults in effect, and the time at which the last one ended.
    other_faults: BTreeSet<u32>,
    last_other_fault_end: Option<TrueTime>,
    /// The last epoch that each node's service has declared over.
    ended_epochs: Vec<Epoch>,
    /// The nodes that have accused others in each epoch.
    accusers: LiteMap<Epoch, NodeSet>,
    is_calm_phase: bool,
}

impl AccusationCheck {
    pub(super) fn new(
        nodes: u8,
        keeper_count: u8,
        cause_window: Span,
        lost_messages: LostMessages,
    ) -> Self {
        Self {
            counts: PropertyCounts::new(&FS16),
            keeper_count,
            cause_window,
            lost_messages,
            last_process_fault: vec![None; usize::from(nodes)],
            process_faults: LiteMap::new(),
            down_processes: BTreeSet::new(),
            other_faults: BTreeSet::new(),
            last_other_fault_end: None,
            ended_epochs: vec![Epoch::default(); usize::from(nodes)],
            accusers: LiteMap::new(),
            is_calm_phase: false,
        }
    }

    fn is_recent(&self, now: TrueTime, at: Option<TrueTime>) -> bool {
        at.is_some_and(|at| now.since(at) <= self.cause_window)
    }

    fn record_process_fault(&mut self, now: TrueTime, node: NodeId) {
        if let Some(last) = self.last_process_fault.get_mut(node.index()) {
            *last = Some(now);
        }
    }

    /// Judges the first accusation of node `by` in an epoch. Returns a failure if nothing explains it.
    fn judge(
        &mut self,
        now: TrueTime,
        (epoch, by): (Epoch, NodeId),
        blame: &Accusation,
    ) -> Option<Failure> {
        let accused = blame.on.difference([by].into_iter().collect());
        if accused.is_empty()
            || self.is_calm_phase
            || !self.accusers.entry(epoch).or_default().insert(by)
        {
            return None;
        }
        forget_earliest(&mut self.accusers, KEPT_EPOCHS);
        let with_down_process: NodeSet =
            self.down_processes.iter().map(|process| process.node).collect();
        let faulty_nodes =
            self.process_faults.values().fold(with_down_process, |all, nodes| all.union(*nodes));
        let mut relevant_nodes = accused.union(NodeSet::first(self.keeper_count));
        // A fault of the accusing node itself is no cause.
        relevant_nodes.remove(by);
        let has_recent_fault = |node: &NodeId| {
            let at = self.last_process_fault.get(node.index()).copied().flatten();
            faulty_nodes.contains(*node) || self.is_recent(now, at)
        };
        let has_stopped = |node: NodeId| self.ended_epochs.get(node.index()) >= Some(&epoch);
        // Only accusations of silence have the progress 0.
        let has_lost_messages = |node: NodeId| match blame.progress {
            0 => self.lost_messages.explain_silence(node, by, now),
            _ => self.lost_messages.explain_wait(node, epoch, now),
        };
        let has_cause = accused.iter().any(has_stopped)
            || accused.iter().any(has_lost_messages)
            || !self.other_faults.is_empty()
            || self.is_recent(now, self.last_other_fault_end)
            || relevant_nodes.iter().any(|node| has_recent_fault(&node));
        self.counts.exercised(now);
        if has_cause {
            return None;
        }
        self.counts.violated += 1;
        let summary = format!(
            "{by} accuses {accused} in {epoch}, although neither a recent fault nor lost messages explain it"
        );
        Some(Failure::new(&FS16, summary).because(now, by, format!("accuses {accused}")))
    }
}

/// Returns the accusation in an event, if there is one: its epoch, the accusing node and the accused ones.
fn accusation_in<'a, R: Rules>(
    event: &Event<'a, Recovery<R>>,
) -> Option<(Epoch, NodeId, &'a Accusation)> {
    if let Some((from, Notice::Report(progress))) = sent_notice(event) {
        return Some((progress.epoch, from.node, progress.blame.as_ref()?));
    }
    match sent_message(event)? {
        (from, Message::Order { command: Command::Accuse { epoch, by, blame }, .. })
            if from.node == *by =>
        {
            Some((*epoch, *by, blame))
        }
        _ => None,
    }
}

impl<R: Rules> Check<Recovery<R>> for AccusationCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Sent,
            EventKind::Dropped,
            EventKind::Notified,
            EventKind::Crashed,
            EventKind::Halted,
            EventKind::Booted,
            EventKind::FaultBegan,
            EventKind::FaultEnded,
            EventKind::Calm,
        ])
    }

    fn observe(
        &mut self,
        event: &Event<'_, Recovery<R>>,
        view: View<'_, Recovery<R>>,
        report: &mut Report,
    ) {
        let now = view.now();
        self.lost_messages.on_event(event, now);
        match event {
            Event::FaultBegan { index, kind, nodes } if PROCESS_FAULTS.contains(kind) => {
                self.process_faults.insert(*index, *nodes);
            }
            Event::FaultBegan { index, .. } => {
                self.other_faults.insert(*index);
            }
            Event::FaultEnded { index, .. } => match self.process_faults.remove(index) {
                Some(nodes) => nodes.iter().for_each(|node| self.record_process_fault(now, node)),
                None if self.other_faults.remove(index) => self.last_other_fault_end = Some(now),
                None => {}
            },
            // In the calm phase some links stay cut for good, so accusations are no longer judged.
            Event::Calm { .. } => self.is_calm_phase = true,
            // Services routinely end and launch their proxies. That is no fault.
            Event::Crashed { why: CrashCause::Killed, .. } => {}
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.down_processes.insert(*process);
                self.record_process_fault(now, process.node);
            }
            Event::Booted { process, incarnation } => {
                self.down_processes.remove(process);
                if *incarnation > 1 && process.part == MANAGER {
                    self.record_process_fault(now, process.node);
                }
            }
            _ => {}
        }
        if let Some((from, Notice::Idle(epoch))) = sent_notice(event)
            && let Some(ended_epoch) = self.ended_epochs.get_mut(from.node.index())
        {
            *ended_epoch = (*ended_epoch).max(*epoch);
        }
        if let Some((epoch, by, blame)) = accusation_in(event)
            && let Some(failure) = self.judge(now, (epoch, by), blame)
        {
            report.fail(failure);
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
