//! The log of a server: a snapshot, and the entries after it.

use super::register::{Registers, Request};
use super::server::{Message, Server};
use interregnum_testkit::prelude::*;

/// The number of applied entries that a snapshot replaces.
const SNAPSHOT_INTERVAL: u64 = 24;

/// The end of a log: the term of its last entry, and its length. The greater one is more up to date.
pub(super) type LogEnd = (u64, u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(crate) struct Entry {
    pub(super) term: u64,
    pub(super) request: Request,
    /// The members from this entry on.
    pub(super) members: NodeSet,
}

#[derive(Clone, Debug, Default, StableHash)]
pub(crate) struct Snapshot {
    pub(super) end: LogEnd,
    members: NodeSet,
    registers: Registers,
}

/// All that a server stores beside its entries.
#[derive(Clone, Debug, Default, StableHash)]
pub(crate) struct Durable {
    pub(super) term: u64,
    pub(super) vote: Option<NodeId>,
    pub(super) snapshot: Snapshot,
}

impl Server {
    pub(super) fn snapshot(&self) -> &Snapshot {
        &self.storage.value().snapshot
    }

    /// Returns the number of stored entries among the first `length` ones.
    fn stored_count(&self, length: u64) -> usize {
        usize::try_from(length - self.snapshot().end.1).unwrap()
    }

    /// Returns the entries after the first `length` ones. The snapshot must not be longer.
    pub(super) fn after(&self, length: u64) -> &[Entry] {
        self.storage.entries().get(self.stored_count(length)..).unwrap_or_default()
    }

    /// Returns the end of the first `length` entries. Its term is 0 if the log is shorter, or the snapshot is longer.
    pub(super) fn end_at(&self, length: u64) -> LogEnd {
        let snapshot_end = self.snapshot().end;
        if length == snapshot_end.1 {
            snapshot_end
        } else if length < snapshot_end.1 {
            (0, length)
        } else {
            (self.after(length - 1).first().map_or(0, |entry| entry.term), length)
        }
    }

    pub(super) fn end(&self) -> LogEnd {
        self.end_at(self.snapshot().end.1 + self.storage.entries().len() as u64)
    }

    /// Returns the members after the first `length` entries.
    pub(super) fn members_at(&self, length: u64) -> NodeSet {
        if length == 0 {
            self.founders
        } else if length <= self.snapshot().end.1 {
            self.snapshot().members
        } else {
            self.after(length - 1)[0].members
        }
    }

    /// Adds the leader's entries to the log if they fit, and returns the answer.
    pub(super) fn follow(
        &mut self,
        round: u64,
        after: LogEnd,
        entries: Vec<Entry>,
        committed: u64,
        cx: &mut Context<'_, Self>,
    ) -> Message {
        let mut length = after.1;
        if length < self.snapshot().end.1 {
            return Message::Appended { round, length: self.snapshot().end.1 };
        }
        if self.end_at(length) != after {
            return Message::Rejected { round, length: self.end().1.min(length.saturating_sub(1)) };
        }
        for entry in entries {
            // A late message must not cut off the entries that have arrived since.
            if self.after(length).first() != Some(&entry) || cx.has_bug("always-truncates") {
                cx.sometimes(length < self.end().1, "an entry is overwritten");
                cx.always(length >= self.committed, "committed entries stay");
                self.storage.truncate(self.stored_count(length), cx);
                self.storage.append(entry, cx);
            }
            length += 1;
        }
        // Further entries may stem from another leader.
        self.commit(committed.min(length), cx);
        Message::Appended { round, length }
    }

    /// Replaces the log by the leader's snapshot, unless the log has the same entries.
    pub(super) fn install(&mut self, snapshot: Snapshot, cx: &mut Context<'_, Self>) {
        let length = snapshot.end.1;
        if length <= self.committed || self.end_at(length) == snapshot.end {
            return self.commit(length, cx);
        }
        let durable = Durable { snapshot, ..self.storage.value().clone() };
        self.storage.drop_prefix(self.storage.entries().len(), durable, cx);
        self.load_snapshot(cx);
    }

    pub(super) fn load_snapshot(&mut self, cx: &mut Context<'_, Self>) {
        self.committed = self.snapshot().end.1;
        self.registers = self.snapshot().registers.clone();
        if self.committed > 0 && cx.has_bug("snapshots-without-sessions") {
            self.registers.sessions.clear();
        }
    }

    pub(super) fn commit(&mut self, length: u64, cx: &mut Context<'_, Self>) {
        while self.committed < length {
            let request = self.after(self.committed)[0].request;
            if self.registers.is_repeated(&request) && cx.has_bug("applies-twice") {
                self.registers.sessions.clear();
            }
            let result = self.registers.apply(&request);
            self.committed += 1;
            if let Some(call) = self.writes.remove(&self.committed) {
                cx.reply(call, result);
            }
        }
        if self.committed >= self.snapshot().end.1 + SNAPSHOT_INTERVAL {
            let snapshot = Snapshot {
                end: self.end_at(self.committed),
                members: self.members_at(self.committed),
                registers: self.registers.clone(),
            };
            let durable = Durable { snapshot, ..self.storage.value().clone() };
            self.storage.drop_prefix(self.stored_count(self.committed), durable, cx);
        }
    }
}
