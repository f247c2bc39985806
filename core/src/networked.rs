//! Shared disks as ordinary processes, for exhaustive search.
//!
//! **Purpose.** The search handles processes and messages, but no shared disks. [`Networked`] wraps a machine that uses
//! shared disks and sends each disk request as a message to the disk's node. The process on that node stores the
//! records and answers.
//!
//! **Order.** Each process numbers its requests to each disk. A disk ignores a request that is not the next in order,
//! as if it were still in flight. It may carry out requests from a previous life of a process until it has carried out
//! one from the next life.
//!
//! **Limits.** Disks never crash or fail. Every write is durable immediately.

use crate::explore::ask_layer;
use crate::{
    Contains, Context, DiskImage, DiskOutcome, DiskPlace, DiskSlot, Effect, Explorable,
    FingerprintHasher, Host, Input, LayerHost, Layered, Layers, Life, Machine, NodeId, OpaqueValue,
    PendingMessage, PossibleEvents, ProcessId, SlotContent, StableHash, Volume,
};
use alloc::boxed::Box;
use core::ops::Range;
use litemap::LiteMap;

/// The questions that the search asks a machine with shared disks, to visit fewer states. Returning false or `None` is
/// always correct, but the search takes longer.
pub trait SharesDisks: Explorable<Record: OpaqueValue> {
    /// Returns true if the read with this ticket finds the same record when the disk carries it out immediately after
    /// the earlier requests.
    fn is_settled(config: &Self::Config, ticket: &Self::Ticket) -> bool {
        let _ = (config, ticket);
        false
    }

    /// Returns the slot of the other copy of this slot's record, if readers always read both copies and use the newer
    /// one. Once one copy is written, no reader can tell whether the other one is.
    fn twin(slot: DiskSlot) -> Option<DiskSlot> {
        let _ = slot;
        None
    }

    /// Returns true if this slot holds only a hint that saves other processes some work. A reader that finds the hint
    /// behaves as if it had read later. A reader that misses it behaves as if it had read earlier.
    fn is_hint(slot: DiskSlot) -> bool {
        let _ = slot;
        false
    }

    /// Returns true if the machine still uses the completion with this ticket.
    fn heeds(&self, ticket: &Self::Ticket) -> bool {
        let _ = ticket;
        true
    }

    /// Returns true if the search may deliver this completion immediately without missing a behaviour.
    ///
    /// Usually it may. A completion only causes further disk requests, and the search already lets each request wait
    /// for any time. There are two exceptions:
    /// - The disk carries out a read with a settled result ([`Self::is_settled`]) immediately. Only a late completion
    ///   then shows what happens if this disk answers after the others. This matters if the read may find writes of an
    ///   earlier life.
    /// - If the machine does not use the completion ([`Self::heeds`]), its delivery changes nothing, so return false.
    fn hears_at_once(
        &self,
        config: &Self::Config,
        life: Life,
        ticket: &Self::Ticket,
        outcome: &DiskOutcome<Self::Record>,
    ) -> bool {
        let _ = (config, life, ticket, outcome);
        false
    }
}

/// A request to a disk.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum DiskRequest<R, K> {
    /// Stores a record.
    Write {
        /// The slot to write.
        slot: DiskSlot,
        /// The new record.
        record: R,
    },
    /// Empties slots.
    Erase(Range<DiskSlot>),
    /// Returns the content of a slot.
    Read {
        /// The slot to read.
        slot: DiskSlot,
        /// True if the result is the same when the disk carries the read out immediately.
        is_settled: bool,
        /// The ticket to return with the answer.
        ticket: K,
    },
    /// Confirms that all earlier writes are durable.
    Sync(K),
}

/// A message between processes and disks.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum Message<M, R, K> {
    /// A message of the wrapped machine.
    Own(M),
    /// A request to a disk.
    Request {
        /// The life of the requesting process, and the number of this request to this disk in that life, from 1.
        number: (Life, u32),
        /// The request itself.
        request: DiskRequest<R, K>,
    },
    /// An answer from a disk.
    Answer {
        /// The life of the process that sent the request.
        life: Life,
        /// The ticket of the request.
        ticket: K,
        /// The result.
        outcome: DiskOutcome<R>,
    },
}

impl<M, R, K> Contains<M> for Message<M, R, K> {
    fn lower(message: M) -> Self {
        Self::Own(message)
    }

    fn into_lower(self) -> Result<M, Self> {
        match self {
            Self::Own(message) => Ok(message),
            other => Err(other),
        }
    }

    fn as_lower(&self) -> Option<&M> {
        match self {
            Self::Own(message) => Some(message),
            _ => None,
        }
    }
}

/// The fact that a disk has stored a record, reported to checkers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub struct RecordStored<R> {
    /// The process that wrote the record.
    pub by: ProcessId,
    /// The place of the record.
    pub at: DiskPlace,
    /// The record.
    pub record: R,
}

/// A process in a cluster without shared disks: either the wrapped machine or a disk.
#[derive(Clone, Debug)]
pub enum Networked<M: Machine> {
    /// The wrapped machine.
    User(DiskUser<M>),
    /// The process that serves as a disk.
    Disk(DiskProcess<M::Record>),
}

/// A machine that uses disks, with the numbering of its requests.
#[derive(Clone, Debug, StableHash)]
pub struct DiskUser<M> {
    machine: M,
    life: Life,
    /// The number of requests sent to each disk in this life, which is also the number of the last one.
    request_counts: LiteMap<NodeId, u32>,
}

/// A disk as a process.
#[derive(Clone, Debug, StableHash)]
pub struct DiskProcess<R> {
    slots: LiteMap<DiskSlot, R>,
    /// The last request carried out for each process.
    last_requests: LiteMap<ProcessId, (Life, u32)>,
}

impl<M: Machine + StableHash> StableHash for Networked<M> {
    fn fold(&self, into: &mut FingerprintHasher) {
        match self {
            Self::User(user) => user.fold(into),
            Self::Disk(disk) => disk.fold(into),
        }
    }
}

impl<M: SharesDisks> Machine for Networked<M> {
    /// The configuration of the wrapped machine, or `None` for a disk. A disk starts with the records of its boot
    /// image, which must all be on one volume.
    type Config = Option<M::Config>;
    type Message = Message<M::Message, M::Record, M::Ticket>;
    type Timer = M::Timer;
    type Record = M::Record;
    type Ticket = M::Ticket;
    type Call = M::Call;
    type Reply = M::Reply;
    type Notice = M::Notice;
    type Fact = Layers<M::Fact, RecordStored<M::Record>>;

    fn boot(
        config: &Self::Config,
        image: &DiskImage<M::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        let Some(config) = config else {
            let records = image.iter().filter_map(|(place, content)| match content {
                SlotContent::Intact { record, .. } => Some((place.slot, *record)),
                _ => None,
            });
            return Self::Disk(DiskProcess {
                slots: records.collect(),
                last_requests: LiteMap::new(),
            });
        };
        let me = cx.me();
        let life = cx.life();
        let mut request_counts = LiteMap::new();
        let mut host = DiskUserHost::<M> {
            host: cx.host(),
            config,
            life,
            request_counts: &mut request_counts,
        };
        let machine = M::boot(config, image, &mut Context::new(me, &mut host));
        Self::User(DiskUser { machine, life, request_counts })
    }

    fn step(&mut self, config: &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match (self, config) {
            (Self::User(user), Some(config)) => user.step(config, input, cx),
            (Self::Disk(disk), _) => {
                if let Input::Message { from, message: Message::Request { number, request } } =
                    input
                {
                    let (life, number) = number;
                    disk.on_request::<M>(from, life, number, request, cx);
                }
            }
            (Self::User(_), None) => {}
        }
    }

    fn on_stop_request(&mut self, config: &Self::Config, cx: &mut Context<'_, Self>) {
        let (Self::User(DiskUser { machine, life, request_counts }), Some(config)) = (self, config)
        else {
            return cx.halt(crate::machine::STOPS_ON_REQUEST);
        };
        let me = cx.me();
        let mut host = DiskUserHost { host: cx.host(), config, life: *life, request_counts };
        machine.on_stop_request(config, &mut Context::new(me, &mut host));
    }
}

impl<M: SharesDisks> DiskUser<M> {
    fn step(
        &mut self,
        config: &M::Config,
        input: Input<Networked<M>>,
        cx: &mut Context<'_, Networked<M>>,
    ) {
        let input = match input {
            Input::Message { message: Message::Answer { life, ticket, outcome }, .. } => {
                if life != self.life {
                    return;
                }
                Input::Disk { ticket, outcome }
            }
            Input::Exited { part, life } => Input::Exited { part, life },
            input => match Networked::<M>::inward(input) {
                Ok(input) => input,
                Err(_) => return,
            },
        };
        let me = cx.me();
        let mut host = DiskUserHost {
            host: cx.host(),
            config,
            life: self.life,
            request_counts: &mut self.request_counts,
        };
        self.machine.step(config, input, &mut Context::new(me, &mut host));
    }
}

impl<R: OpaqueValue> DiskProcess<R> {
    /// Returns true if this is the next request to carry out for the process: the next one of the same life, or the
    /// first one of a later life. Messages can overtake each other, but the requests of a process to a shared disk stay
    /// in order.
    fn is_next(&self, from: ProcessId, life: Life, number: u32) -> bool {
        match self.last_requests.get(&from) {
            Some((last_life, last_number)) if *last_life == life => number == last_number + 1,
            Some((last_life, _)) if *last_life > life => false,
            _ => number == 1,
        }
    }

    /// Carries out a request and answers it, unless it is out of order.
    fn on_request<M: SharesDisks<Record = R>>(
        &mut self,
        from: ProcessId,
        life: Life,
        number: u32,
        request: DiskRequest<R, M::Ticket>,
        cx: &mut Context<'_, Networked<M>>,
    ) {
        if !self.is_next(from, life, number) {
            return;
        }
        self.last_requests.insert(from, (life, number));
        let place = |slot| DiskPlace { volume: Volume::Shared(cx.me().node), slot };
        let (ticket, outcome) = match request {
            DiskRequest::Write { slot, record } => {
                let at = place(slot);
                self.slots.insert(slot, record);
                return cx.fact(Layers::Upper(RecordStored { by: from, at, record }));
            }
            DiskRequest::Erase(slots) => return self.slots.retain(|slot, _| !slots.contains(slot)),
            DiskRequest::Read { slot, ticket, .. } => {
                let home = place(slot);
                let intact = |record: &R| SlotContent::Intact { home, record: *record };
                let content = self.slots.get(&slot).map_or(SlotContent::Empty, intact);
                (ticket, DiskOutcome::Read(Box::new(content)))
            }
            DiskRequest::Sync(ticket) => (ticket, DiskOutcome::Synced),
        };
        cx.send(from, Message::Answer { life, ticket, outcome });
    }
}

impl<M: SharesDisks> Layered<M> for Networked<M> {
    const VOLUMES: Range<u8> = 0..u8::MAX;

    fn layer(&self) -> Option<&M> {
        match self {
            Self::User(user) => Some(&user.machine),
            Self::Disk(_) => None,
        }
    }

    fn layer_config(config: &Self::Config) -> Option<&M::Config> {
        config.as_ref()
    }
}

/// The host of the wrapped machine, a user of disks. It sends requests to shared disks as messages and passes on all
/// other effects.
struct DiskUserHost<'h, M: SharesDisks> {
    host: &'h mut dyn Host<Networked<M>>,
    config: &'h M::Config,
    life: Life,
    request_counts: &'h mut LiteMap<NodeId, u32>,
}

impl<M: SharesDisks> DiskUserHost<'_, M> {
    fn send_request(&mut self, disk: NodeId, request: DiskRequest<M::Record, M::Ticket>) {
        let number = self.request_counts.entry(disk).or_default();
        *number += 1;
        let message = Message::Request { number: (self.life, *number), request };
        self.host.emit(Effect::Send { to: ProcessId::main(disk), message });
    }
}

impl<M: SharesDisks> Host<M> for DiskUserHost<'_, M> {
    crate::machine::forward_all_but_emit!(host);

    fn emit(&mut self, effect: Effect<M>) {
        match effect {
            Effect::Write { at: DiskPlace { volume: Volume::Shared(disk), slot }, records } => {
                for (slot, record) in (slot.0..).map(DiskSlot).zip(records.into_vec()) {
                    self.send_request(disk, DiskRequest::Write { slot, record });
                }
            }
            Effect::Erase { volume: Volume::Shared(disk), slots } => {
                self.send_request(disk, DiskRequest::Erase(slots));
            }
            Effect::Read { at: DiskPlace { volume: Volume::Shared(disk), slot }, ticket } => {
                let is_settled = M::is_settled(self.config, &ticket);
                self.send_request(disk, DiskRequest::Read { slot, is_settled, ticket });
            }
            Effect::Sync { volume: Volume::Shared(disk), ticket } => {
                self.send_request(disk, DiskRequest::Sync(ticket));
            }
            effect => LayerHost::<M, Networked<M>>::new(&mut *self.host).emit(effect),
        }
    }
}

impl<M: SharesDisks> Explorable for Networked<M> {
    fn is_moot(&self, config: &Self::Config, pending: &PendingMessage<'_, Self>) -> bool {
        match (self, config, pending.message) {
            (Self::User(_), Some(config), Message::Own(_)) => {
                ask_layer(self, pending, |machine: &M, pending| machine.is_moot(config, pending))
            }
            (Self::User(user), _, Message::Answer { life, ticket, .. }) => {
                *life != user.life || !user.machine.heeds(ticket)
            }
            (Self::Disk(disk), _, Message::Request { number, .. }) => {
                disk.last_requests.get(&pending.from).is_some_and(|last| number <= last)
            }
            _ => false,
        }
    }

    fn is_urgent(&self, config: &Self::Config, pending: &PendingMessage<'_, Self>) -> bool {
        match (self, config, pending.message) {
            (Self::User(_), Some(config), Message::Own(_)) => {
                ask_layer(self, pending, |machine: &M, pending| machine.is_urgent(config, pending))
            }
            (Self::User(user), Some(config), Message::Answer { life, ticket, outcome })
                if *life == user.life =>
            {
                user.machine.hears_at_once(config, user.life, ticket, outcome)
            }
            (Self::Disk(disk), _, Message::Request { number: (life, number), request }) => {
                let sender = pending.sender.and_then(Layered::layer);
                disk.is_next(pending.from, *life, *number)
                    && disk.is_immediate::<M>(request, sender)
            }
            _ => false,
        }
    }

    fn completes_at_once(
        &self,
        config: &Self::Config,
        ticket: &M::Ticket,
        own_events: PossibleEvents,
    ) -> bool {
        match (self, config) {
            (Self::User(user), Some(config)) => {
                user.machine.completes_at_once(config, ticket, own_events)
            }
            _ => false,
        }
    }
}

impl<R: OpaqueValue> DiskProcess<R> {
    /// Returns true if no process can tell whether the disk carries out this request now or later. The search then
    /// needs to try only one of the two.
    fn is_immediate<M: SharesDisks<Record = R>>(
        &self,
        request: &DiskRequest<R, M::Ticket>,
        sender: Option<&M>,
    ) -> bool {
        match request {
            DiskRequest::Sync(_) => true,
            DiskRequest::Read { is_settled, ticket, .. } => {
                *is_settled || sender.is_none_or(|sender| !sender.heeds(ticket))
            }
            DiskRequest::Write { slot, record } => {
                let holds_record = |twin| self.slots.get(&twin) == Some(record);
                M::is_hint(*slot) || M::twin(*slot).is_some_and(holds_record)
            }
            DiskRequest::Erase(_) => false,
        }
    }
}
