//! The events of Paxos.
//!
//! The checks judge [`PaxosEvent`]s instead of one machine's messages and records. A [`LogMachine`] extracts the values
//! of Paxos from its own, so the same checks judge Paxos with and without eras. Decoding copies only small integers,
//! because Paxos events borrow from the events of the run.
//!
//! Every kind of Paxos event is read by some check. Of the facts that a machine reports about itself, only three are
//! Paxos events: the beginning and the end of a leadership, and fingerprints of the state.

use super::disk_part::DiskPart;
use interregnum_core::consensus::{App, LogEntry, LogSlot};
use interregnum_core::paxos::record::{self, EntryArea, SlotPurpose};
use interregnum_core::paxos::{
    Ballot, Batch, Body, Call, Fact, Message, Paxos, Promise, Record, Reply, Rules, Snapshot,
    StepDownReason, Ticket,
};
use interregnum_sim::cluster::event::Harm;
use interregnum_sim::prelude::*;
use std::ops::Range;

/// A machine that runs a log: Paxos alone, or Paxos in eras.
pub trait LogMachine:
    Machine<
        Call = Call<<Self as LogMachine>::App>,
        Reply = Reply<<Self as LogMachine>::App>,
        Fact = Fact,
    > + Clone
{
    /// The application that the log replicates.
    type App: App;

    /// Returns the log's message, if this is one.
    fn log_message(message: &Self::Message) -> Option<&Message<Self::App>>;

    /// Returns the log's record, if this is one.
    fn log_record(record: &Self::Record) -> Option<&Record<Self::App>>;

    /// Returns the log's ticket, if this is one.
    fn log_ticket(ticket: &Self::Ticket) -> Option<&Ticket>;
}

impl<A: App, R: Rules> LogMachine for Paxos<A, R> {
    type App = A;

    fn log_message(message: &Message<A>) -> Option<&Message<A>> {
        Some(message)
    }

    fn log_record(record: &Record<A>) -> Option<&Record<A>> {
        Some(record)
    }

    fn log_ticket(ticket: &Ticket) -> Option<&Ticket> {
        Some(ticket)
    }
}

/// An event of the protocol.
///
/// A disk has two areas for the entry of each log slot, which a node uses in turn. The field `lane` is the area that an
/// event is about.
#[derive(Debug)]
#[expect(missing_docs, reason = "the line above each variant explains its fields")]
pub enum PaxosEvent<'a, A: App> {
    /// A leader sent an accept (phase 2a), with the claim that every slot up to `chosen_upto` is chosen.
    Accept {
        from: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        entry: &'a LogEntry<A>,
        chosen_upto: LogSlot,
    },
    /// An acceptor sent an acceptance (phase 2b).
    Acknowledged { from: NodeId, ballot: Ballot, slot: LogSlot },
    /// A node answered a heartbeat.
    Granted { from: NodeId, ballot: Ballot },
    /// A leader sent a heartbeat, with the claim that every slot up to `chosen_upto` is chosen.
    Beaten { from: NodeId, ballot: Ballot, chosen_upto: LogSlot },
    /// A proposer sent a prepare (phase 1a).
    Prepared { from: NodeId, ballot: Ballot },
    /// An acceptor sent a promise (phase 1b).
    Promised { from: NodeId, promise: &'a Promise<A> },
    /// A node claimed in a message that every slot up to `upto` is chosen.
    ClaimedUpto { from: NodeId, upto: LogSlot },
    /// A node sent consecutive entries as chosen.
    ClaimedEntries { from: NodeId, batch: &'a Batch<A> },
    /// A node sent a snapshot as the state after chosen entries.
    ClaimedState { from: NodeId, snapshot: &'a Snapshot<A> },
    /// The node has replaced its state by the snapshot of another one.
    Installed { node: NodeId },
    /// An acceptance became durable.
    DurableAccepted {
        node: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        entry: &'a LogEntry<A>,
        lane: EntryArea,
    },
    /// An entry became durable as chosen.
    DurableChosen { node: NodeId, slot: LogSlot, entry: &'a LogEntry<A>, lane: EntryArea },
    /// An acceptance is on the disk but does not count yet, because its node does not know that it is durable.
    Stored { node: NodeId, ballot: Ballot, slot: LogSlot, entry: &'a LogEntry<A>, lane: EntryArea },
    /// A stored acceptance counts from now on, because its node learned that it is durable.
    Counted { node: NodeId, ballot: Ballot, slot: LogSlot, entry: &'a LogEntry<A> },
    /// A copy of the promise became durable.
    DurablePromised { node: NodeId, copy: usize, ballot: Ballot },
    /// A snapshot became durable at one of the two places.
    DurableSnapshot { node: NodeId, place: usize, snapshot: &'a Snapshot<A> },
    /// The pointer to a snapshot became durable. The node may now erase its log below `log_start`.
    Truncated { node: NodeId, place: usize, applied: LogSlot, log_start: LogSlot },
    /// A node erased the records of all slots from `first` up to but not including `end`.
    Erased { node: NodeId, first: LogSlot, end: LogSlot },
    /// A fault destroyed a part of a node's disk. `torn` is true if it interrupted a write of the node to that part.
    Damaged { node: NodeId, part: DiskPart, torn: bool },
    /// A node's disk was replaced by a blank one.
    Replaced { node: NodeId },
    /// A node started and cannot read either copy of its promise, or the record that says which node the disk belongs
    /// to.
    Forgot { node: NodeId },
    /// A node started.
    Booted { node: NodeId, incarnation: u32 },
    /// A client made a call.
    Asked { client: Client, id: CallId, call: &'a Call<A> },
    /// A node answered a call.
    Replied { node: NodeId, id: CallId, reply: &'a Reply<A> },
    /// An answer reached its client.
    Answered { client: Client, id: CallId, reply: &'a Reply<A> },
    /// A node reported that it began to propose in a ballot.
    Led { node: NodeId, ballot: Ballot },
    /// A node reported that it gave up a ballot.
    SteppedDown { node: NodeId, ballot: Ballot, hands_over: bool },
    /// A node reported the fingerprint of its state after a slot.
    StateTold { node: NodeId, applied: LogSlot, state: Fingerprint },
    /// The faults are over, and the nodes of `healed` are healed.
    Calm { healed: NodeSet },
}

/// The kinds of events of a run that can be Paxos events.
pub(crate) const KINDS: EventKinds = EventKinds::of(&[
    EventKind::Sent,
    EventKind::Durable,
    EventKind::Erased,
    EventKind::Booted,
    EventKind::Fact,
    EventKind::Probe,
    EventKind::Asked,
    EventKind::Replied,
    EventKind::Answered,
    EventKind::Calm,
]);

/// The kinds of events that matter in addition if disks may fail.
pub(super) const DISK_KINDS: EventKinds = EventKinds::of(&[
    EventKind::Damaged,
    EventKind::Misread,
    EventKind::Replaced,
    EventKind::DiskDone,
    EventKind::Written,
]);

/// Returns the Paxos event that `event` contains, or `None` if no check needs it.
// For speed, `PaxosCheck::judge` decodes accepts, acknowledgements and durable acceptances itself. Keep both the same.
#[inline]
pub(crate) fn decode<'a, M: LogMachine>(event: &Event<'a, M>) -> Option<PaxosEvent<'a, M::App>> {
    match *event {
        Event::Sent { from, message, .. } => {
            message_event(from.node, &M::log_message(message)?.body)
        }
        Event::Durable { node, at, record, .. } => record_event(node, at, M::log_record(record)?),
        Event::Erased { node, volume, slots, .. } => erased_event(node, volume, slots),
        Event::Damaged { node, at, harm, .. } => {
            Some(PaxosEvent::Damaged { node, part: DiskPart::at(at)?, torn: harm == Harm::Torn })
        }
        Event::Replaced { node } => Some(PaxosEvent::Replaced { node }),
        Event::Booted { process, incarnation } => {
            Some(PaxosEvent::Booted { node: process.node, incarnation })
        }
        Event::Asked { client, id, call, .. } => Some(PaxosEvent::Asked { client, id, call }),
        Event::Replied { process, id, reply } => {
            Some(PaxosEvent::Replied { node: process.node, id, reply })
        }
        Event::Answered { client, id, reply } => Some(PaxosEvent::Answered { client, id, reply }),
        Event::Fact { process, fact } => fact_event(process.node, fact),
        Event::Probe { process, name: "paxos/snapshot-installed" } => {
            Some(PaxosEvent::Installed { node: process.node })
        }
        Event::Calm { healed } => Some(PaxosEvent::Calm { healed }),
        _ => None,
    }
}

#[inline]
fn message_event<A: App>(from: NodeId, body: &Body<A>) -> Option<PaxosEvent<'_, A>> {
    Some(match body {
        Body::Accept { ballot, slot, entry, chosen_upto } => PaxosEvent::Accept {
            from,
            ballot: *ballot,
            slot: *slot,
            entry,
            chosen_upto: *chosen_upto,
        },
        Body::Accepted { ballot, slot } => {
            PaxosEvent::Acknowledged { from, ballot: *ballot, slot: *slot }
        }
        Body::Grant { ballot, .. } => PaxosEvent::Granted { from, ballot: *ballot },
        Body::Heartbeat { ballot, chosen_upto, .. } => {
            PaxosEvent::Beaten { from, ballot: *ballot, chosen_upto: *chosen_upto }
        }
        Body::Tell { chosen_upto, .. } => PaxosEvent::ClaimedUpto { from, upto: *chosen_upto },
        Body::AlreadyChosen { log_start, .. } => {
            PaxosEvent::ClaimedUpto { from, upto: log_start.previous() }
        }
        Body::Promise(promise) => PaxosEvent::Promised { from, promise },
        Body::Chosen(batch) => PaxosEvent::ClaimedEntries { from, batch },
        Body::Snapshot(snapshot) => PaxosEvent::ClaimedState { from, snapshot },
        Body::Prepare { ballot, .. } => PaxosEvent::Prepared { from, ballot: *ballot },
        Body::Nack { .. }
        | Body::Release { .. }
        | Body::TakeOver { .. }
        | Body::Ask { .. }
        | Body::Fetch { .. } => {
            return None;
        }
    })
}

#[inline]
fn record_event<A: App>(
    node: NodeId,
    at: DiskPlace,
    record: &Record<A>,
) -> Option<PaxosEvent<'_, A>> {
    Some(match record {
        Record::Accepted { slot, ballot, entry } => {
            let lane = area_of(at.slot, *slot)?;
            PaxosEvent::DurableAccepted { node, ballot: *ballot, slot: *slot, entry, lane }
        }
        Record::Chosen { slot, entry } => {
            let lane = area_of(at.slot, *slot)?;
            PaxosEvent::DurableChosen { node, slot: *slot, entry, lane }
        }
        Record::Promised { ballot, .. } => {
            let copy = record::PROMISED.iter().position(|place| *place == at)?;
            PaxosEvent::DurablePromised { node, copy, ballot: *ballot }
        }
        Record::Snapshot(snapshot) => {
            let place = record::SNAPSHOTS.iter().position(|place| *place == at)?;
            PaxosEvent::DurableSnapshot { node, place, snapshot }
        }
        Record::Pointer { place, applied, log_start } => {
            let place = usize::from(*place);
            let applied = *applied;
            PaxosEvent::Truncated { node, place, applied, log_start: *log_start }
        }
        Record::Format { .. } => return None,
    })
}

/// Returns the area of `slot` that a place belongs to, or `None` if the place is for another slot.
#[inline]
pub(super) fn area_of(place: DiskSlot, slot: LogSlot) -> Option<EntryArea> {
    match record::purpose(place.0) {
        SlotPurpose::Entry(log_slot, area) | SlotPurpose::Mirrored(log_slot, area)
            if log_slot == slot =>
        {
            Some(area)
        }
        _ => None,
    }
}

/// Returns the event for erased places. Each log slot has several places on the disk. The event covers the slots of
/// which all places were erased.
fn erased_event<'a, A: App>(
    node: NodeId,
    volume: Volume,
    slots: &Range<DiskSlot>,
) -> Option<PaxosEvent<'a, A>> {
    if volume != record::VOLUME {
        return None;
    }
    let first = match record::purpose(slots.start.0) {
        SlotPurpose::Entry(slot, EntryArea::Zero) => slot,
        SlotPurpose::Entry(slot, _) | SlotPurpose::Mirrored(slot, _) => slot.next(),
        _ => LogSlot::ZERO,
    };
    let end = match record::purpose(slots.end.0) {
        SlotPurpose::Entry(slot, _) | SlotPurpose::Mirrored(slot, _) => slot,
        _ => return None,
    };
    Some(PaxosEvent::Erased { node, first, end })
}

#[inline]
const fn fact_event<'a, A: App>(node: NodeId, fact: &Fact) -> Option<PaxosEvent<'a, A>> {
    Some(match *fact {
        Fact::Led { ballot } => PaxosEvent::Led { node, ballot },
        Fact::SteppedDown { ballot, why } => PaxosEvent::SteppedDown {
            node,
            ballot,
            hands_over: matches!(why, StepDownReason::HandsOver),
        },
        Fact::State { applied, state } => PaxosEvent::StateTold { node, applied, state },
        Fact::LeaseHeld { .. } | Fact::LeaseLost { .. } | Fact::Quarantined { .. } => return None,
    })
}
