//! The replicated state: a few registers, and the sessions that keep a repeated write from taking effect twice.

use interregnum_testkit::prelude::*;
use std::collections::BTreeMap;

const KEYS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(crate) enum Request {
    Read {
        key: u64,
    },
    /// The values of one client grow, so they also number its writes.
    Write {
        client: u32,
        key: u64,
        value: u64,
    },
    Change {
        from: NodeSet,
        to: NodeSet,
    },
    /// The first entry of each term.
    Nothing,
}

impl Request {
    pub(super) const fn random(turn: Turn) -> Self {
        let key = turn.random / 2 % KEYS;
        if turn.random.is_multiple_of(2) {
            Self::Write { client: turn.client, key, value: turn.id }
        } else {
            Self::Read { key }
        }
    }

    pub(super) const fn is_read(&self) -> bool {
        matches!(self, Self::Read { .. } | Self::Nothing)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(super) struct Registers {
    values: BTreeMap<u64, u64>,
    /// The latest value that each client has written.
    pub(super) sessions: BTreeMap<u32, u64>,
}

impl Registers {
    pub(super) fn is_repeated(&self, request: &Request) -> bool {
        let Request::Write { client, value, .. } = request else { return false };
        self.sessions.get(client).is_some_and(|latest| latest >= value)
    }

    /// Applies a request, and returns the value that it has read or written.
    pub(super) fn apply(&mut self, request: &Request) -> Option<u64> {
        match *request {
            Request::Read { key } => Some(self.values.get(&key).copied().unwrap_or(0)),
            Request::Write { client, key, value } => {
                if !self.is_repeated(request) {
                    self.values.insert(key, value);
                    self.sessions.insert(client, value);
                }
                Some(value)
            }
            Request::Change { .. } | Request::Nothing => Some(0),
        }
    }
}
