//! Messages, from sending to arrival.
//!
//! Most events of a run are messages, so they are moved as rarely as possible. A message is inspected in its sender's
//! memory, then stored in a separate slab, and finally moved to its receiver.

use super::slab::fill;
use super::{Cluster, Delivery, Driver, Endpoint, Payload, SendOutcome, to_u32};
use crate::cluster::seen::{DropCause, Event, MessageId};
use interregnum_core::{Input, Machine, ProcessId, Span};

/// A message in flight.
#[derive(Debug)]
pub(crate) struct MessageInFlight<M: Machine> {
    /// The index of the receiving process.
    receiver_index: u32,
    id: MessageId,
    from: ProcessId,
    message: M::Message,
}

impl<M: Machine> MessageInFlight<M> {
    /// Returns the content.
    pub(super) const fn message(&self) -> &M::Message {
        &self.message
    }

    /// Returns a copy of the message, which arrives on its own.
    pub(super) fn duplicate(&self) -> Self {
        Self { message: self.message.clone(), ..*self }
    }

    /// Returns the message's number, its sender, the index of its receiver, and the content.
    pub(super) fn into_parts(self) -> (MessageId, ProcessId, u32, M::Message) {
        (self.id, self.from, self.receiver_index, self.message)
    }
}

/// The delivery data of a message, without its content.
#[derive(Clone, Copy, Debug)]
pub(super) struct Envelope {
    /// The index of the receiving process.
    receiver_index: u32,
    id: MessageId,
    from: ProcessId,
    pub(super) after: Span,
}

impl Envelope {
    #[inline(always)]
    pub(super) const fn with<M: Machine>(self, message: M::Message) -> MessageInFlight<M> {
        MessageInFlight {
            receiver_index: self.receiver_index,
            id: self.id,
            from: self.from,
            message,
        }
    }
}

impl<M: Machine> Cluster<M> {
    /// Reports to the driver that a message is sent. Returns its delivery data, or `None` if the message is lost. The
    /// caller still owns the message and passes it to `put_in_flight`, so that it is moved only once.
    #[inline(always)]
    pub(super) fn send(
        &mut self,
        (process_index, from): (usize, ProcessId),
        to: ProcessId,
        message: &M::Message,
        driver: &mut impl Driver<M>,
    ) -> Option<Envelope> {
        self.sent_message_count += 1;
        let id = MessageId(self.sent_message_count);
        driver.see_frequent(self, &Event::Sent { id, from, to, message });
        let dropped = |why| Event::Dropped { id, from, to, message, why };
        let Some(receiver_index) = self.process_index(to) else {
            driver.see(self, &dropped(DropCause::Down));
            return None;
        };
        if self.record_loss_if_cut(from.node, to.node) {
            driver.see(self, &dropped(DropCause::Cut));
            return None;
        }
        let from_end = Endpoint { number: to_u32(process_index), node: Some(from.node) };
        let to_end = Endpoint { number: to_u32(receiver_index), node: Some(to.node) };
        match driver.decide_delivery(self, from_end, to_end, Payload::Message(message)) {
            SendOutcome::Lost(why) => {
                driver.see(self, &dropped(why));
                None
            }
            SendOutcome::Arrives { after, duplicate_after } => {
                let envelope = |after| Envelope { receiver_index: to_end.number, id, from, after };
                if let Some(duplicate_after) = duplicate_after {
                    self.put_duplicate_in_flight(envelope(duplicate_after), message, driver);
                }
                Some(envelope(after))
            }
        }
    }

    /// Puts a message in flight.
    #[inline(always)]
    pub(super) fn put_in_flight(
        &mut self,
        envelope: Envelope,
        message: M::Message,
        driver: &mut impl Driver<M>,
    ) {
        let (key, place) = self.messages.vacant_place();
        fill(place, envelope.with(message));
        driver.schedule_message(key, envelope.after);
    }

    #[cold]
    fn put_duplicate_in_flight(
        &mut self,
        envelope: Envelope,
        message: &M::Message,
        driver: &mut impl Driver<M>,
    ) {
        self.put_in_flight(envelope, message.clone(), driver);
    }

    /// Delivers a message. In the usual case, its process can receive it at once. The message is then moved only once,
    /// to the machine.
    #[inline(always)]
    pub(crate) fn receive(&mut self, key: u32, driver: &mut impl Driver<M>) {
        let Some(&MessageInFlight { receiver_index, id, from, ref message }) =
            self.messages.get(key)
        else {
            return;
        };
        let process_index = receiver_index as usize;
        let process = &self.processes[process_index];
        if !self.can_receive(process) || self.network.is_cut(from.node, process.id.node) {
            return self.receive_checked(key, driver);
        }
        driver.see_frequent(self, &Event::Delivered { id, from, to: process.id, message });
        let MessageInFlight { message, .. } = self.messages.take(key);
        self.step(process_index, Input::Message { from, message }, driver);
    }

    /// Delivers a message that its process may not be able to receive at once.
    #[cold]
    fn receive_checked(&mut self, key: u32, driver: &mut impl Driver<M>) {
        let MessageInFlight { receiver_index, id, from, message } = self.messages.take(key);
        self.deliver_or_queue(
            receiver_index as usize,
            Delivery::message(id, from, message),
            driver,
        );
    }
}
