//! Messages, from sending to arrival.

use super::{Cluster, Delivery, Endpoint, Payload, Scheduler, SendOutcome, to_u32};
use crate::cluster::event::{DropCause, Event, MessageId};
use interregnum_core::{Input, Machine, ProcessId, Span};

pub(crate) struct MessageInFlight<M: Machine> {
    pub(crate) envelope: Envelope,
    pub(crate) message: M::Message,
}

/// A message on its way.
#[derive(Debug)]
#[non_exhaustive]
pub struct Sent<'m, T> {
    /// The sender.
    pub from: ProcessId,
    /// The receiver.
    pub to: ProcessId,
    /// The content.
    pub message: &'m T,
}

impl<'m, T> Sent<'m, T> {
    /// Returns the same sender and receiver with another form of the content.
    #[doc(hidden)]
    pub fn map<U>(self, convert: impl FnOnce(&'m T) -> &'m U) -> Sent<'m, U> {
        Sent { from: self.from, to: self.to, message: convert(self.message) }
    }
}

/// The number of a message, its sender and the index of its receiver.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Envelope {
    pub(crate) id: MessageId,
    pub(crate) from: ProcessId,
    pub(crate) receiver_index: u32,
}

impl<M: Machine> Clone for MessageInFlight<M> {
    fn clone(&self) -> Self {
        Self { message: self.message.clone(), ..*self }
    }
}

impl<M: Machine> Cluster<M> {
    /// Sends a message, and returns its envelope and its delay unless it is lost. The caller puts it in flight, so that
    /// it is moved only once.
    #[inline(always)]
    pub(super) fn send(
        &mut self,
        process_index: usize,
        to: ProcessId,
        message: &M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) -> Option<(Envelope, Span)> {
        self.sent_message_count += 1;
        let id = self.latest_message();
        let from = self.processes[process_index].id;
        scheduler.see_frequent(self, &Event::Sent { id, from, to, message });
        if !self.old_replies.is_empty()
            && self.match_old_replies(process_index, to, message, scheduler)
        {
            return None;
        }
        let mut wait = Span::ZERO;
        if self.uplinks.is_some() {
            wait = self.wait_for_link(process_index, to, message, scheduler)?;
        }
        let (envelope, delay) = self.route(process_index, id, to, message, scheduler)?;
        Some((envelope, wait + delay))
    }

    /// Decides the fate of a message that leaves its node, and returns its envelope and its delay unless it is lost.
    #[inline(always)]
    pub(super) fn route(
        &mut self,
        process_index: usize,
        id: MessageId,
        to: ProcessId,
        message: &M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) -> Option<(Envelope, Span)> {
        let from = self.processes[process_index].id;
        let why = match self.process_index(to).map(to_u32) {
            None => DropCause::Down,
            Some(_) if self.record_loss_if_cut(from.node, to.node) => DropCause::Cut,
            Some(receiver_index) => {
                let from_end = Endpoint { number: to_u32(process_index), node: Some(from.node) };
                let to_end = Endpoint { number: receiver_index, node: Some(to.node) };
                match scheduler.decide_delivery(self, from_end, to_end, Payload::Message(message)) {
                    SendOutcome::Lost(why) => why,
                    SendOutcome::Arrives { after, duplicate_after } => {
                        let envelope = Envelope { id, from, receiver_index };
                        if let Some(after) = duplicate_after {
                            self.put_in_flight(envelope, after, message.clone(), scheduler);
                        }
                        return Some((envelope, after));
                    }
                }
            }
        };
        self.lose_on_link(process_index, id, to, message, why, scheduler);
        None
    }

    #[cold]
    pub(super) fn lose_on_link(
        &mut self,
        process_index: usize,
        id: MessageId,
        to: ProcessId,
        message: &M::Message,
        why: DropCause,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let from = self.processes[process_index].id;
        scheduler.see(self, &Event::Dropped { id, from, to, message, why });
        if let Some(receiver_index) = self.process_index(to) {
            self.break_connection([process_index, receiver_index], id, scheduler);
        }
    }

    #[inline(never)]
    pub(super) fn send_slowly(
        &mut self,
        process_index: usize,
        to: ProcessId,
        message: M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if let Some((envelope, after)) = self.send(process_index, to, &message, scheduler) {
            self.put_in_flight(envelope, after, message, scheduler);
        }
    }

    pub(super) const fn latest_message(&self) -> MessageId {
        MessageId(self.sent_message_count)
    }

    /// Puts a duplicate in flight, or a message of a step that a fault may interrupt.
    #[cold]
    pub(super) fn put_in_flight(
        &mut self,
        envelope: Envelope,
        after: Span,
        message: M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) {
        scheduler
            .schedule_message(self.messages.insert(MessageInFlight { envelope, message }), after);
    }

    pub(crate) fn message_in_flight(&self, key: u32) -> Option<Sent<'_, M::Message>> {
        let MessageInFlight { envelope, message } = self.messages.get(key)?;
        let to = self.processes[envelope.receiver_index as usize].id;
        Some(Sent { from: envelope.from, to, message })
    }

    /// Loses the message with this key, as a fault would.
    pub(crate) fn lose_message(&mut self, key: u32, scheduler: &mut impl Scheduler<M>) {
        let MessageInFlight { envelope, message } = self.take_message(key);
        let Envelope { id, from, receiver_index } = envelope;
        let delivery = Delivery { id, ..Delivery::new(Input::Message { from, message }) };
        self.drop_delivery(receiver_index as usize, &delivery, DropCause::Fault, scheduler);
    }

    pub(crate) fn take_message(&mut self, key: u32) -> MessageInFlight<M> {
        self.messages.take(key)
    }

    /// Delivers the message with this key. The fast path saves 5 % of the instructions of steady `paxos`.
    #[inline(always)]
    pub(crate) fn receive(&mut self, key: u32, scheduler: &mut impl Scheduler<M>) {
        let Some(MessageInFlight { envelope, message }) = self.messages.get(key) else { return };
        let Envelope { id, from, receiver_index } = *envelope;
        let receiver = &self.processes[receiver_index as usize];
        if !self.can_receive(receiver) || self.network.is_cut(from.node, receiver.id.node) {
            std::hint::cold_path();
            let message = self.take_message(key);
            return self.deliver_message(message, scheduler);
        }
        scheduler.see_frequent(self, &Event::Delivered { id, from, to: receiver.id, message });
        let MessageInFlight { message, .. } = self.messages.take(key);
        self.step(receiver_index as usize, Input::Message { from, message }, scheduler);
    }

    /// Delivers a message that was taken out of the network.
    pub(crate) fn deliver_message(
        &mut self,
        message: MessageInFlight<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Envelope { id, from, receiver_index } = message.envelope;
        let delivery =
            Delivery { id, ..Delivery::new(Input::Message { from, message: message.message }) };
        self.deliver_or_queue(receiver_index as usize, delivery, scheduler);
    }
}
