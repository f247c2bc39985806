//! The classes of messages and records to which a fault can be limited, and the points of a recovery at which a fault
//! can begin.

use crate::recovery::process::Process;
use interregnum_core::recovery::{Command, Epochs, Message, Notice, Record, Report};
use interregnum_core::{Layers, paxos};
use interregnum_paxos::stack;
use interregnum_sim::cluster::event::Event;
use interregnum_sim::system::concat_names;

pub(crate) const MESSAGE_CLASSES: &[&str] = &[
    "log",
    "beat",
    "order",
    "table",
    "inventory",
    "fetch",
    "part",
    "keep",
    "kept",
    "contribute",
    "broadcast",
    "role",
];

pub(crate) const fn message_class<L>(message: &Layers<L, Message>) -> &'static str {
    let Layers::Upper(message) = message else { return "log" };
    match message {
        Message::Beat(_) | Message::Echo(_) => "beat",
        Message::Order { .. } => "order",
        Message::Table { .. } => "table",
        Message::Inventory { .. } | Message::Selected { .. } => "inventory",
        Message::Fetch { .. } => "fetch",
        Message::Part { .. } => "part",
        Message::Keep { .. } => "keep",
        Message::Kept { .. } => "kept",
        Message::Contribute { .. } | Message::Total { .. } => "contribute",
        Message::Broadcast { .. } => "broadcast",
        Message::Role(_) => "role",
    }
}

/// The record kinds of the log and of the service.
pub(crate) const RECORD_KINDS: [&str; stack::RECORD_KINDS.len() + 4] =
    concat_names(stack::RECORD_KINDS, &["starts", "roster", "checkpoint", "role"]);

pub(crate) const fn record_kind(record: &Layers<paxos::Record<Epochs>, Record>) -> &'static str {
    match record {
        Layers::Lower(record) => stack::record_kind(record),
        Layers::Upper(Record::Start(_)) => "starts",
        Layers::Upper(Record::Roster(_)) => "roster",
        Layers::Upper(Record::Checkpoint { .. }) => "checkpoint",
        Layers::Upper(Record::Role(_)) => "role",
    }
}

/// The points at which a fault can begin.
pub(crate) const SEAMS: &[&str] = &[
    "accused",
    "roster-written",
    "launched",
    "inventory-sent",
    "fetch",
    "checkpoint-written",
    "copied",
    "restored",
    "ready",
    "runs",
];

/// Returns the point that this event marks, if any.
pub(crate) const fn seam(event: &Event<'_, Process>) -> Option<&'static str> {
    match event {
        Event::Sent { message: Layers::Upper(message), .. } => match message {
            Message::Order { command: Command::Accuse { .. }, .. } => Some("accused"),
            Message::Inventory { .. } | Message::Selected { .. } => Some("inventory-sent"),
            Message::Fetch { .. } => Some("fetch"),
            Message::Kept { .. } => Some("copied"),
            _ => None,
        },
        Event::Written { record: Layers::Upper(Record::Roster(_)), .. } => Some("roster-written"),
        Event::Written { record: Layers::Upper(Record::Checkpoint { .. }), .. } => {
            Some("checkpoint-written")
        }
        Event::Notified { notice: Layers::Upper(notice), .. } => match notice {
            Notice::Launch { .. } => Some("launched"),
            Notice::Restore { .. } => Some("restored"),
            Notice::Report(Report { ready: Some(_), digest: None, .. }) => Some("ready"),
            _ => None,
        },
        Event::Noticed { notice: Layers::Upper(Notice::Run { .. }), .. } => Some("runs"),
        _ => None,
    }
}
