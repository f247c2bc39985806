//! Shows the events of one machine in the types of another, which is a layer of it or is hidden inside it.

use super::event::Event;
use interregnum_core::mixed::{AnyMachine, Erased, ErasedTimer};
use interregnum_core::{DiskPlace, DiskSlot, Machine};

/// Finds the values of the machine `L` in those of `U`. Each function returns `None` for a value that does not concern `L`.
pub(crate) trait Translation<U: Machine, L: Machine> {
    fn message(message: &U::Message) -> Option<&L::Message>;
    fn timer(timer: &U::Timer) -> Option<&L::Timer>;
    fn record(record: &U::Record) -> Option<&L::Record>;
    fn ticket(ticket: &U::Ticket) -> Option<&L::Ticket>;
    fn call(call: &U::Call) -> Option<&L::Call>;
    fn reply(reply: &U::Reply) -> Option<&L::Reply>;
    fn notice(notice: &U::Notice) -> Option<&L::Notice>;
    fn fact(fact: &U::Fact) -> Option<&L::Fact>;
    fn place(at: DiskPlace) -> Option<DiskPlace>;
}

impl<'a, U: Machine> Event<'a, U> {
    /// Returns the same event with the values of `L`, or `None` if one of them does not concern `L`.
    #[inline]
    pub(crate) fn translated<L: Machine, T: Translation<U, L>>(&self) -> Option<Event<'a, L>> {
        Some(match *self {
            Event::Sent { id, from, to, message } => {
                Event::Sent { id, from, to, message: T::message(message)? }
            }
            Event::Delivered { id, from, to, message } => {
                Event::Delivered { id, from, to, message: T::message(message)? }
            }
            Event::Dropped { id, from, to, message, why } => {
                Event::Dropped { id, from, to, message: T::message(message)?, why }
            }
            Event::Fired { process, timer } => Event::Fired { process, timer: T::timer(timer)? },
            Event::Notified { from, to, notice } => {
                Event::Notified { from, to, notice: T::notice(notice)? }
            }
            Event::Noticed { from, to, notice } => {
                Event::Noticed { from, to, notice: T::notice(notice)? }
            }
            Event::ToldExit { process, exited, life } => Event::ToldExit { process, exited, life },
            Event::Asked { client, id, to, call } => {
                Event::Asked { client, id, to, call: T::call(call)? }
            }
            Event::Called { process, id, call } => {
                Event::Called { process, id, call: T::call(call)? }
            }
            Event::Replied { process, id, reply } => {
                Event::Replied { process, id, reply: T::reply(reply)? }
            }
            Event::Answered { client, id, reply } => {
                Event::Answered { client, id, reply: T::reply(reply)? }
            }
            Event::Probe { process, name } => Event::Probe { process, name },
            Event::Fact { process, fact } => Event::Fact { process, fact: T::fact(fact)? },
            Event::Booted { process, incarnation } => Event::Booted { process, incarnation },
            Event::Crashed { process, why } => Event::Crashed { process, why },
            Event::Halted { process, reason } => Event::Halted { process, reason },
            Event::Paused { process } => Event::Paused { process },
            Event::Resumed { process } => Event::Resumed { process },
            Event::ClockChanged { node, change } => Event::ClockChanged { node, change },
            Event::FaultBegan { index, kind, nodes } => Event::FaultBegan { index, kind, nodes },
            Event::FaultEnded { index, kind } => Event::FaultEnded { index, kind },
            Event::Calm { healed } => Event::Calm { healed },
            Event::Written { process, at, record } => {
                Event::Written { process, at: T::place(at)?, record: T::record(record)? }
            }
            Event::Durable { node, at, by, record } => {
                Event::Durable { node, at: T::place(at)?, by, record: T::record(record)? }
            }
            Event::Erased { node, volume, slots, by } => Event::Erased {
                node,
                volume: T::place(DiskPlace { volume, slot: DiskSlot(0) })?.volume,
                slots,
                by,
            },
            Event::Forgotten { node, at, by } => Event::Forgotten { node, at: T::place(at)?, by },
            Event::Damaged { node, at, harm, record } => {
                Event::Damaged { node, at: T::place(at)?, harm, record }
            }
            Event::Replaced { node } => Event::Replaced { node },
            Event::Misread { process, at, stale } => {
                Event::Misread { process, at: T::place(at)?, stale }
            }
            Event::DiskDone { process, ticket, end } => {
                Event::DiskDone { process, ticket: T::ticket(ticket)?, end }
            }
        })
    }
}

impl<'a> Event<'a, AnyMachine> {
    /// Returns the event of the machine inside, or `None` if that is not `M`.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn typed<M: Machine>(&self) -> Option<Event<'a, M>> {
        self.translated::<M, Downcast>()
    }
}

struct Downcast;

impl<M: Machine> Translation<AnyMachine, M> for Downcast {
    fn message(message: &Erased) -> Option<&M::Message> {
        message.get()
    }

    fn timer(timer: &ErasedTimer) -> Option<&M::Timer> {
        timer.get()
    }

    fn record(record: &Erased) -> Option<&M::Record> {
        record.get()
    }

    fn ticket(ticket: &Erased) -> Option<&M::Ticket> {
        ticket.get()
    }

    fn call(call: &Erased) -> Option<&M::Call> {
        call.get()
    }

    fn reply(reply: &Erased) -> Option<&M::Reply> {
        reply.get()
    }

    fn notice(notice: &Erased) -> Option<&M::Notice> {
        notice.get()
    }

    fn fact(fact: &Erased) -> Option<&M::Fact> {
        fact.get()
    }

    fn place(at: DiskPlace) -> Option<DiskPlace> {
        Some(at)
    }
}
