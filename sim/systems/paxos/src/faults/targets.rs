//! The names by which scenarios aim faults at Paxos: classes of messages, kinds of records, and seams.

use crate::evidence::LogMachine;
use interregnum_core::consensus::App;
use interregnum_core::paxos::{Body, Fact, Record, Reply, Ticket};
use interregnum_sim::cluster::event::{DiskResult, Event};

/// All classes of messages.
pub const MESSAGE_CLASSES: &[&str] = &[
    "prepare",
    "promise",
    "accept",
    "accepted",
    "already-chosen",
    "nack",
    "heartbeat",
    "grant",
    "release",
    "ask",
    "tell",
    "fetch",
    "chosen",
    "snapshot",
];

/// Returns the class of a message, one of [`MESSAGE_CLASSES`].
pub const fn message_class<A: App>(body: &Body<A>) -> &'static str {
    match body {
        Body::Prepare { .. } => "prepare",
        Body::Promise(_) => "promise",
        Body::Accept { .. } => "accept",
        Body::Accepted { .. } => "accepted",
        Body::AlreadyChosen { .. } => "already-chosen",
        Body::Nack { .. } => "nack",
        Body::Heartbeat { .. } => "heartbeat",
        Body::Grant { .. } => "grant",
        Body::Release { .. } | Body::TakeOver { .. } => "release",
        Body::Ask { .. } => "ask",
        Body::Tell { .. } => "tell",
        Body::Fetch { .. } => "fetch",
        Body::Chosen(_) => "chosen",
        Body::Snapshot(_) => "snapshot",
    }
}

/// All kinds of records.
pub const RECORD_KINDS: &[&str] = &["format", "promise", "pointer", "snapshot", "log"];

/// Returns the kind of a record, one of [`RECORD_KINDS`].
#[must_use]
pub const fn record_kind<A: App>(record: &Record<A>) -> &'static str {
    match record {
        Record::Format { .. } => "format",
        Record::Promised { .. } => "promise",
        Record::Pointer { .. } => "pointer",
        Record::Snapshot(_) => "snapshot",
        Record::Accepted { .. } | Record::Chosen { .. } => "log",
    }
}

/// The seams: points in the protocol at which a fault can be set to strike.
pub(crate) const SEAMS: &[&str] = &[
    "promise-durable",
    "promise-sent",
    "accept-sent",
    "accepted-durable",
    "accepted-sent",
    "grant-sent",
    "lease-held",
    "leader-change",
    "snapshot-durable",
    "log-cut",
    "answered",
    "read-answered",
];

/// Returns the seam that a process has just reached, if any.
pub(crate) fn seam<M: LogMachine>(event: &Event<'_, M>) -> Option<&'static str> {
    Some(match event {
        Event::DiskDone { ticket, end: DiskResult::Synced, .. } => match M::log_ticket(ticket)? {
            Ticket::Promised { .. } => "promise-durable",
            Ticket::Accepted { .. } => "accepted-durable",
            Ticket::Snapshot { .. } => "snapshot-durable",
            Ticket::Pointer { .. } => "log-cut",
            _ => return None,
        },
        Event::Sent { message, .. } => match M::log_message(message)?.body {
            Body::Promise(_) => "promise-sent",
            Body::Accept { .. } => "accept-sent",
            Body::Accepted { .. } => "accepted-sent",
            Body::Grant { .. } => "grant-sent",
            _ => return None,
        },
        Event::Fact { fact, .. } => match fact {
            Fact::Led { .. } => "leader-change",
            Fact::LeaseHeld { .. } => "lease-held",
            _ => return None,
        },
        Event::Replied { reply, .. } => match reply {
            Reply::Applied { .. } => "answered",
            Reply::Read { .. } => "read-answered",
            _ => return None,
        },
        _ => return None,
    })
}
