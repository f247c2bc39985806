//! The configuration of a node.

use crate::{NodeId, Ppm, ProcessId, Span, paxos};

use super::message::RoleKey;
use super::{Rules, STORE};

/// The timing of sessions.
///
/// Nodes may differ in their terms, for example while they are restarted one by one with new ones. The table of roles
/// contains the duration of each session, and all nodes use that value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The duration of a session. Any node has it expired after it has seen no renewal for this time.
    pub session: Span,
    /// The largest deviation of any clock's rate from real time. Each node must allow for the worst clock in the
    /// cluster.
    pub rate: Ppm,
    /// The time between two regular checks of a process.
    pub beat: Span,
}

impl Terms {
    /// Returns how long a node may rely on its session after it sent a renewal.
    #[must_use]
    pub fn hold(&self) -> Span {
        self.hold_of(self.session)
    }

    /// Returns how long a node may rely on a session of this duration after it sent a renewal.
    #[must_use]
    pub(crate) fn hold_of(&self, duration: Span) -> Span {
        self.rate.usable_time(duration)
    }

    /// Returns the time without a status notice after which a service considers a client silent. A client sends one in
    /// each beat. In four beats, two of them may be lost and the third one late.
    #[must_use]
    pub fn silence(&self) -> Span {
        self.beat.times(4)
    }
}

/// The arrangement of processes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ProcessLayout {
    /// Every node runs a service, a store and clients as separate processes.
    #[default]
    Processes,
    /// Every member of the log runs one process, which contains a service and its only client. One additional node runs
    /// the only store. Exhaustive searches require one process for each node.
    Library,
    /// Every node runs a program, which contains a service and its only client, and a store.
    LibraryAndStore,
}

/// The configuration of a node.
///
/// Nodes may differ in `terms`, in `homes`, and in the settings in which [`paxos::Settings`] allows differences. All
/// must have the same `form`, and it never changes: the table of roles names clients by their process and life.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config<R> {
    /// The rules that the machine follows.
    pub rules: R,
    /// The configuration of the log.
    pub log: paxos::Config<paxos::CorrectRules>,
    /// The timing of sessions.
    pub terms: Terms,
    /// The arrangement of processes.
    pub form: ProcessLayout,
    /// The time for which the service on a role's home node must have had a session before the role moves back there.
    /// If this is `None`, roles do not move back.
    pub homes: Option<Span>,
}

impl<R: Rules> Config<R> {
    /// Returns the store on which the leaders of a role act.
    #[must_use]
    pub(crate) fn store_of<N: RoleKey>(&self, role: N) -> ProcessId {
        match self.form {
            ProcessLayout::Processes | ProcessLayout::LibraryAndStore => {
                ProcessId { node: self.home_of(role), part: STORE }
            }
            ProcessLayout::Library => self.only_store(),
        }
    }

    /// Returns the home of a role: the node that should lead it if possible.
    #[must_use]
    pub fn home_of<N: RoleKey>(&self, role: N) -> NodeId {
        NodeId(u8::try_from(role.number() % u32::from(self.member_count())).unwrap_or(0))
    }

    /// Returns the store in the form [`ProcessLayout::Library`].
    pub(super) fn only_store(&self) -> ProcessId {
        ProcessId::main(NodeId(self.member_count()))
    }

    fn member_count(&self) -> u8 {
        self.log.settings().members.max(1)
    }
}
