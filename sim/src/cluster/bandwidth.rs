//! Lets messages wait for the bandwidth of their links. Cuts, losses and delays apply from the moment at which they leave.

use super::messages::{Envelope, MessageInFlight};
use super::uplinks::{Admission, LinkLimit, Outgoing, QueueLoss, Traffic, Uplinks, WireSize};
use super::{Cluster, PendingAction, Scheduler, to_u32};
use crate::cluster::event::DropCause;
use crate::scenario::Scenario;
use interregnum_core::{Machine, NodeId, ProcessId, Span};

impl<M: Machine> Cluster<M> {
    /// Gives the links the bandwidth of the scenario, unless they have it already.
    pub(crate) fn limit_bandwidth(&mut self, scenario: &Scenario, has_ordered_links: bool) {
        self.uplinks.get_or_insert_with(|| Box::new(Uplinks::new(scenario, has_ordered_links)));
    }

    /// [`Self::limit_bandwidth`] must come first.
    pub(crate) fn throttle(&mut self, limit: LinkLimit, scheduler: &mut impl Scheduler<M>) {
        let Some(uplinks) = &mut self.uplinks else { return };
        uplinks.change_limits(scheduler.now(), |limits| limits.push(limit));
        for node in self.computers().iter() {
            self.schedule_look(node, scheduler);
        }
    }

    pub(super) fn end_link_limits(
        &mut self,
        has_ended: &dyn Fn(Option<u32>) -> bool,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Some(uplinks) = &mut self.uplinks else { return };
        uplinks.change_limits(scheduler.now(), |limits| limits.retain(|it| !has_ended(it.fault)));
        for node in self.computers().iter() {
            self.schedule_look(node, scheduler);
        }
    }

    pub(crate) fn traffic(&self) -> &[Traffic] {
        self.uplinks.as_ref().map_or(&[], |uplinks| &uplinks.traffic)
    }

    /// Returns the time after which a message leaves its node. Returns `None` if it waits in a queue, or is lost.
    #[inline(never)]
    pub(super) fn wait_for_link(
        &mut self,
        process_index: usize,
        to: ProcessId,
        message: &M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) -> Option<Span> {
        let from = self.processes[process_index].id.node;
        if from == to.node {
            return Some(Span::ZERO);
        }
        let packet = self.operating_system.as_ref().and_then(|it| it.wire_size(message));
        let class = if packet.is_some() { "" } else { (self.class_of)(message) };
        let size = packet.or_else(|| {
            Some(WireSize { bytes: (self.message_bytes)(message)?, loss: QueueLoss::IfFull })
        });
        match self.uplinks.as_mut()?.admit(scheduler.now(), [from, to.node], class, size) {
            Admission::LeavesAfter(wait) => return Some(wait),
            Admission::MustWait(outgoing) => {
                self.enqueue(process_index, to, outgoing, message, scheduler);
            }
            Admission::Lost => {
                let id = self.latest_message();
                self.lose_on_link(process_index, id, to, message, DropCause::Queue, scheduler);
            }
        }
        None
    }

    #[inline(never)]
    fn enqueue(
        &mut self,
        process_index: usize,
        to: ProcessId,
        outgoing: Outgoing,
        message: &M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let id = self.latest_message();
        let Some(receiver_index) = self.process_index(to).map(to_u32) else {
            return self.lose_on_link(process_index, id, to, message, DropCause::Down, scheduler);
        };
        let from = self.processes[process_index].id;
        let envelope = Envelope { id, from, receiver_index };
        let Some(uplinks) = &mut self.uplinks else { return };
        let key = self.messages.insert(MessageInFlight { envelope, message: message.clone() });
        for fault in uplinks.enqueue(scheduler.now(), from.node, outgoing, key) {
            self.record_fault_effect(fault);
        }
        self.schedule_look(from.node, scheduler);
    }

    fn schedule_look(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) {
        if let Some(at) = self.uplinks.as_mut().and_then(|uplinks| uplinks.next_look(node)) {
            self.schedule(PendingAction::LookAtLinks(node), at.since(scheduler.now()), scheduler);
        }
    }

    /// Puts the messages on their way that the node has sent to their last byte.
    #[inline(never)]
    pub(super) fn look_at_links(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) {
        let Some(uplinks) = &mut self.uplinks else { return };
        for key in uplinks.take_sent(scheduler.now(), node) {
            let MessageInFlight { envelope, message } = self.take_message(key);
            let Some(sender_index) = self.process_index(envelope.from) else { continue };
            let to = self.processes[envelope.receiver_index as usize].id;
            if let Some((_, after)) = self.route(sender_index, envelope.id, to, &message, scheduler)
            {
                self.put_in_flight(envelope, after, message, scheduler);
            }
        }
        self.schedule_look(node, scheduler);
    }

    /// Loses the messages of a process that stops, unless they have left its node. A kernel sends its packets while it has power.
    pub(super) fn drop_unsent(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        let Some(uplinks) = &mut self.uplinks else { return };
        let from = self.processes[process_index].id;
        let kernel = self.operating_system.as_ref().filter(|_| !self.unpowered.contains(from.node));
        let is_lost = |key| {
            self.messages.get(key).is_some_and(|it| {
                it.envelope.from == from
                    && !kernel.is_some_and(|kernel| kernel.is_packet(&it.message))
            })
        };
        for key in uplinks.remove(scheduler.now(), from.node, &is_lost) {
            let MessageInFlight { envelope, message } = self.take_message(key);
            let to = self.processes[envelope.receiver_index as usize].id;
            self.lose_on_link(
                process_index,
                envelope.id,
                to,
                &message,
                DropCause::Unsent,
                scheduler,
            );
        }
        self.schedule_look(from.node, scheduler);
    }
}
