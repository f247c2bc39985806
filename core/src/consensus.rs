//! The interface between a consensus service and the services above it.
//!
//! A replicated application implements [`App`]: deterministic state that is changed by commands. A consensus service
//! agrees on one sequence of [`LogEntry`]s. Each node applies it to a [`Replica`], which holds the application and one
//! [`Session`] per client. The session ensures that a request takes effect once even if it was agreed on twice. A
//! service above uses the [`Consensus`] trait and does not depend on the algorithm.
//!
//! A snapshot is a clone of the replica, without an encoding of its own. A large application should keep its data in an
//! `Arc`.

use crate::{Context, Fingerprint, LocalTime, Machine, NodeId, StableHash};
use alloc::collections::BTreeMap;
use core::cmp::Ordering;
use core::fmt;
use core::fmt::Debug;
use core::hash::Hash;

/// The traits that the commands, queries and outputs of an application need.
pub trait AppData: Clone + Debug + Ord + Hash + StableHash + Send + Sync + 'static {}
impl<T: Clone + Debug + Ord + Hash + StableHash + Send + Sync + 'static> AppData for T {}

/// A deterministic replicated application. The same commands in the same order give the same state and outputs on every
/// node. The default value is the state before the first command.
pub trait App: AppData + Default {
    /// A request that may change the state.
    type Command: AppData;
    /// A request that only reads the state.
    type Query: AppData;
    /// The result of a command or query.
    type Output: AppData;

    /// Applies a command to the state and returns its output.
    fn apply(&mut self, command: &Self::Command) -> Self::Output;

    /// Answers a query without changing the state.
    fn query(&self, query: &Self::Query) -> Self::Output;

    /// Returns a fingerprint of the state, which is reported with snapshots. A large application should update its
    /// fingerprint incrementally.
    fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(self)
    }

    /// Returns true if no further entry may be applied, because other members continue from this state.
    fn is_stopped(&self) -> bool {
        false
    }
}

/// A position in the agreed sequence, which starts at 1. The value 0 means that no slot was applied.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct LogSlot(pub u64);

impl LogSlot {
    /// The position before the first slot.
    pub const ZERO: Self = Self(0);
    /// The first slot.
    pub const FIRST: Self = Self(1);

    /// Returns the next slot.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// Returns the previous slot, or zero if there is none.
    #[must_use]
    pub const fn previous(self) -> Self {
        Self(self.0.saturating_sub(1))
    }

    /// Returns the slot `by` positions later.
    #[must_use]
    pub const fn plus(self, by: u64) -> Self {
        Self(self.0.saturating_add(by))
    }

    /// Returns the distance from `lower` to this slot, or zero if `lower` is not below it.
    #[must_use]
    pub const fn distance_from(self, lower: Self) -> u64 {
        self.0.saturating_sub(lower.0)
    }
}

print_with_prefix!(LogSlot, "s", Debug, Display);

/// The number of a client of the replicated application. Each client has one request in progress at a time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ClientId(pub u32);

print_with_prefix!(ClientId, "c", Debug);

/// The number of a client's request. It increases with each new request and stays the same in retries.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct RequestId(pub u64);

print_with_prefix!(RequestId, "r", Debug);

/// A client's operation on the application.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub enum Operation<A: App> {
    /// An operation that may change the state.
    Command(A::Command),
    /// A read. It takes a slot in the sequence, like a command.
    Query(A::Query),
}

impl<A: App> Debug for Operation<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Command(command) => command.fmt(f),
            Self::Query(query) => query.fmt(f),
        }
    }
}

/// The content of a slot in the agreed sequence.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub enum LogEntry<A: App> {
    /// No operation. It fills a slot for which no request was chosen.
    Noop,
    /// A request of a client.
    Request {
        /// The client that sent the request.
        client: ClientId,
        /// The number of the request. A duplicate has no effect.
        request: RequestId,
        /// The requested operation.
        operation: Operation<A>,
    },
    /// A command from a service above. It belongs to no session and takes effect every time it is chosen. Such a
    /// command must therefore check the current state before it changes anything.
    Order(A::Command),
}

impl<A: App> Debug for LogEntry<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Noop => f.write_str("Noop"),
            Self::Request { client, request, operation } => {
                write!(f, "{client:?}/{request:?} {operation:?}")
            }
            Self::Order(command) => command.fmt(f),
        }
    }
}

/// The last applied request of a client, kept to answer duplicates.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Session<O> {
    /// The number of the request.
    pub request: RequestId,
    /// The slot in which the request was first applied.
    pub slot: LogSlot,
    /// The output of the request.
    pub output: O,
}

impl<O: Clone> Session<O> {
    /// Returns the result of `request` if this or a later request of the client was already applied.
    fn outcome(&self, request: RequestId) -> Option<Applied<O>> {
        match self.request.cmp(&request) {
            Ordering::Less => None,
            Ordering::Equal => {
                Some(Applied::Outcome { slot: self.slot, output: self.output.clone() })
            }
            Ordering::Greater => Some(Applied::Forgotten),
        }
    }
}

/// The result of applying an entry, or of looking up a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Applied<O> {
    /// The entry was not a client's request, so there is no client to answer.
    Nothing,
    /// The request was applied. A duplicate returns the result of the first application.
    Outcome {
        /// The slot in which the request was first applied.
        slot: LogSlot,
        /// The output of the request.
        output: O,
    },
    /// A later request of the same client was applied, so the output is no longer known.
    Forgotten,
}

/// The state that the agreed entries change: the application and the sessions of its clients.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub struct Replica<A: App> {
    /// The state of the application.
    pub app: A,
    /// The last applied request of each client.
    pub sessions: BTreeMap<ClientId, Session<A::Output>>,
}

impl<A: App> Default for Replica<A> {
    fn default() -> Self {
        Self { app: A::default(), sessions: BTreeMap::new() }
    }
}

impl<A: App> Replica<A> {
    /// Applies the entry that was agreed on for `slot`.
    ///
    /// A client repeats a request that got no reply, so the same request may be agreed on in two slots. The client's
    /// session recognises the second one and returns the output of the first.
    pub fn apply(&mut self, slot: LogSlot, entry: &LogEntry<A>) -> Applied<A::Output> {
        let (client, request, operation) = match entry {
            LogEntry::Request { client, request, operation } => (client, request, operation),
            LogEntry::Noop => return Applied::Nothing,
            LogEntry::Order(command) => {
                self.app.apply(command);
                return Applied::Nothing;
            }
        };
        let session = self.sessions.get_mut(client);
        if let Some(outcome) = session.as_ref().and_then(|session| session.outcome(*request)) {
            return outcome;
        }
        let output = match operation {
            Operation::Command(command) => self.app.apply(command),
            Operation::Query(query) => self.app.query(query),
        };
        // A closure builds the session in its place, without a copy.
        let updated = || Session { request: *request, slot, output: output.clone() };
        match session {
            Some(session) => *session = updated(),
            None => drop(self.sessions.insert(*client, updated())),
        }
        Applied::Outcome { slot, output }
    }

    /// Returns the result of `request` if this or a later request of `client` was already applied.
    #[must_use]
    pub fn outcome(&self, client: ClientId, request: RequestId) -> Option<Applied<A::Output>> {
        self.sessions.get(&client)?.outcome(request)
    }

    /// Returns the fingerprint of the application and the sessions.
    #[must_use]
    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(&(self.app.fingerprint(), &self.sessions))
    }
}

/// The reason why a command was not proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum ProposeError {
    /// This node is not the leader.
    NotLeader {
        /// The leader, as far as this node knows.
        hint: Option<NodeId>,
    },
    /// Too many requests are in progress.
    Overloaded,
}

/// A consensus service, as used by a service above it in the same process.
///
/// The upper service passes inputs to [`Machine::step`]. After each step it checks [`Self::applied`] and [`Self::app`]
/// for newly agreed entries.
pub trait Consensus<A: App>: Machine {
    /// Proposes a command as a [`LogEntry::Order`]. The command may be lost or chosen more than once. Its effect is
    /// visible in [`Self::app`].
    ///
    /// # Errors
    /// Returns an error if the command was not proposed. The caller may then send it to the leader.
    fn propose(
        &mut self,
        config: &Self::Config,
        command: A::Command,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), ProposeError>;

    /// Returns the leader, as far as this node knows.
    fn leader_hint(&self, config: &Self::Config) -> Option<NodeId>;

    /// Returns true if this node is the only one that may act as leader at time `now`. Without leases no node can know
    /// this, so the result is false.
    fn is_leader_at(&self, config: &Self::Config, now: LocalTime) -> bool;

    /// Returns the last applied slot. All earlier slots are applied, too.
    fn applied(&self) -> LogSlot;

    /// Returns the application with all entries up to [`Self::applied`].
    fn app(&self) -> &A;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{Kv, KvCommand, KvOutput};

    fn put(request: u64, value: u64) -> LogEntry<Kv> {
        LogEntry::Request {
            client: ClientId(1),
            request: RequestId(request),
            operation: Operation::Command(KvCommand::Put { key: 7, value }),
        }
    }

    #[test]
    fn a_repeated_request_takes_effect_once() {
        let mut replica = Replica::<Kv>::default();
        let first = replica.apply(LogSlot(1), &put(1, 10));
        let before = replica.clone();
        assert_eq!(replica.apply(LogSlot(2), &put(1, 10)), first);
        assert_eq!(replica, before);
        replica.apply(LogSlot(3), &put(2, 20));
        assert_eq!(replica.apply(LogSlot(4), &put(1, 10)), Applied::Forgotten);
        assert_eq!(replica.app.get(7), KvOutput::Value(Some(20)));
        assert_eq!(replica.apply(LogSlot(5), &LogEntry::Noop), Applied::Nothing);
    }

    #[test]
    fn an_order_takes_effect_each_time_and_belongs_to_no_session() {
        let mut replica = Replica::<Kv>::default();
        for (slot, value) in (1..).zip([1, 2, 1]) {
            let order = LogEntry::Order(KvCommand::Put { key: 7, value });
            assert_eq!(replica.apply(LogSlot(slot), &order), Applied::Nothing);
            assert_eq!(replica.app.get(7), KvOutput::Value(Some(value)));
        }
        assert!(replica.sessions.is_empty());
    }
}
