//! The name of an event, by which a check refers to it in its evidence.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind};
use interregnum_core::{Machine, ProcessId};

/// Identifies an event of a run by its time, its kind, and its client or process. If several events have the same name,
/// it means the last of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventName {
    pub(crate) at: TrueTime,
    kind: EventKind,
    pub(crate) process: Option<ProcessId>,
    client: Option<Client>,
}

impl EventName {
    /// Returns the name of an event that happens at the time `at`.
    #[must_use]
    pub fn of<M: Machine>(event: &Event<'_, M>, at: TrueTime) -> Self {
        let client = match *event {
            Event::Asked { client, .. } | Event::Answered { client, .. } => Some(client),
            Event::Called { id, .. } | Event::Replied { id, .. } => Some(Client::of(id)),
            _ => None,
        };
        Self { at, kind: event.kind(), process: event.process(), client }
    }

    /// Returns the name of an event of a client's call: `Asked`, `Called`, `Replied` or `Answered`.
    #[must_use]
    pub const fn of_client(kind: EventKind, client: Client, at: TrueTime) -> Self {
        Self { at, kind, process: None, client: Some(client) }
    }

    /// Returns true if this name means `event`, which is a result of [`EventName::of`].
    pub(crate) fn means(self, event: Self) -> bool {
        event == Self { process: self.process.or(event.process), ..self }
    }
}
