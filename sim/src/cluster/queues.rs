//! The state of the queues of a cluster: those for the time of a node (`input_queues`), and those for its links (`uplinks`).

use super::{Cluster, Scheduler};
use crate::cluster::clock::TrueTime;
use interregnum_core::{Input, Machine, NodeId, Span};
use litemap::LiteMap;

/// The thing for which messages wait at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QueueKind {
    /// They have arrived, and the node has had no time for them.
    Inputs,
    /// The node has sent them, and its links have had no bandwidth for them.
    Links,
}

/// The messages that take the greatest part of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueueFiller {
    /// The calls of clients.
    Calls,
    /// The messages of this class. It is empty for the packets of programs.
    Class(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct QueueState {
    pub(crate) node: NodeId,
    pub(crate) kind: QueueKind,
    /// The time for which the oldest message has waited so far.
    pub(crate) age: Span,
    /// The longest wait since the state was last taken, including `age`.
    pub(crate) longest_wait: Span,
    /// The time since the start of the run in which the queue was not empty.
    pub(crate) busy: Span,
}

/// The times of one queue. A wait includes the message's own turn.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct WaitTimes {
    longest_wait: Span,
    busy: Span,
}

impl WaitTimes {
    #[inline]
    pub(super) fn add_wait(&mut self, wait: Span) {
        self.longest_wait = self.longest_wait.max(wait);
    }

    #[inline]
    pub(super) fn add_busy(&mut self, time: Span) {
        self.busy = self.busy + time;
    }

    pub(super) fn take_state(
        &mut self,
        node: NodeId,
        kind: QueueKind,
        oldest: Option<TrueTime>,
        now: TrueTime,
    ) -> QueueState {
        let age = oldest.map_or(Span::ZERO, |since| now.since(since));
        let longest_wait = std::mem::take(&mut self.longest_wait).max(age);
        QueueState { node, kind, age, longest_wait, busy: self.busy }
    }
}

impl<M: Machine> Cluster<M> {
    pub(crate) fn take_queue_states(&mut self, now: TrueTime) -> Vec<QueueState> {
        let mut states = Vec::new();
        self.input_queues.take_states(now, &mut states);
        if let Some(uplinks) = &mut self.uplinks {
            uplinks.take_states(now, &mut states);
        }
        states
    }

    /// Returns the most frequent inputs of a queue, or the class with the most bytes for the links. Returns `None` if it is empty.
    pub(crate) fn filler_of(&self, node: NodeId, kind: QueueKind) -> Option<QueueFiller> {
        let mut amounts = LiteMap::<Option<&'static str>, u64>::new_vec();
        match kind {
            QueueKind::Inputs => {
                for input in self.input_queues.inputs_of(node) {
                    let class = match input {
                        Input::Message { message, .. } => Some(self.class_in_queue(message)),
                        _ => None,
                    };
                    *amounts.entry(class).or_default() += 1;
                }
            }
            QueueKind::Links => {
                for message in self.uplinks.as_ref()?.waiting_at(node) {
                    let amount = amounts.entry(Some(message.class)).or_default();
                    *amount = amount.saturating_add(message.size.bytes);
                }
            }
        }
        let (class, _) = amounts.iter().max_by_key(|(_, amount)| **amount)?;
        Some(class.map_or(QueueFiller::Calls, QueueFiller::Class))
    }

    fn class_in_queue(&self, message: &M::Message) -> &'static str {
        let is_packet = self.operating_system.as_ref().is_some_and(|it| it.is_packet(message));
        if is_packet { "" } else { (self.class_of)(message) }
    }

    /// Ends the effect of a fault on the capacity of nodes and links.
    pub(crate) fn end_capacity_fault(&mut self, fault: u32, scheduler: &mut impl Scheduler<M>) {
        self.end_input_costs(|cause| cause == Some(fault), scheduler);
        self.end_link_limits(&|cause| cause == Some(fault), scheduler);
    }

    /// Lifts all limits of capacity for the calm phase, whose bounds allow for no queues.
    pub(crate) fn end_capacity(&mut self, scheduler: &mut impl Scheduler<M>) {
        self.end_input_costs(|_| true, scheduler);
        self.end_link_limits(&|_| true, scheduler);
    }
}
