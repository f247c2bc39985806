//! The stream of events. It contains everything that happens in a run, in order. Fingerprints, invariants, counts,
//! traces and reports are all computed from it, and no other part of the program observes a run.

use crate::cluster::clock::{ClockChange, TrueTime};
use interregnum_core::{
    CallId, DiskError, DiskPlace, DiskSlot, FingerprintHasher, Life, Machine, NodeId, NodePart,
    NodeSet, ProcessId, StableHash, Volume,
};
use std::ops::Range;

/// A client, identified by its number. Clients belong to the simulator and do not crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Client(pub u32);

impl Client {
    /// The caller that asks for changes of members. No workload has so many clients.
    pub const OPERATOR: Self = Self(1000);

    /// The numbers of the clients of a script, one for each of its calls. They are few, because the clients in a recording have
    /// random numbers.
    pub(crate) const OF_SCRIPT: Range<u32> = 1001..10_001;

    /// Returns true if the client makes a call of a script.
    #[must_use]
    pub const fn is_of_script(self) -> bool {
        Self::OF_SCRIPT.start <= self.0 && self.0 < Self::OF_SCRIPT.end
    }

    /// Returns the number of the script's call that this client makes, from 0.
    pub(crate) fn number_in_script(self) -> Option<usize> {
        self.0.checked_sub(Self::OF_SCRIPT.start)?.try_into().ok()
    }

    /// Returns the client that has made a call.
    #[must_use]
    pub const fn of(call: CallId) -> Self {
        Self((call.0 >> 32) as u32)
    }
}

/// The reason why a message did not arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum DropCause {
    /// The network lost it, as part of its usual loss rate.
    Loss,
    /// A fault lost it.
    Fault,
    /// The link was cut.
    Cut,
    /// The receiver was down.
    Down,
    /// The receiver was paused or busy, and its backlog was full.
    Backlog,
    /// The queue of its link was full.
    Queue,
    /// The sender stopped while the message waited for its link.
    Unsent,
}

/// The reason why a process stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum CrashCause {
    /// The process crashed.
    Crash,
    /// The node lost power.
    Power,
    /// The node's watchdog reset it.
    Watchdog,
    /// Another process of the node killed it.
    Killed,
}

/// The result of a disk operation, as reported to the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum DiskResult {
    /// A sync completed.
    Synced,
    /// A read completed.
    Read,
    /// The operation failed.
    Failed(DiskError),
}

/// The damage that a fault did to a record that was durable or had been acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Harm {
    /// The checksum is wrong.
    Rotten,
    /// Every read gives a device error.
    Unreadable,
    /// The power failed while the record was being overwritten. Neither the old nor the new record is left.
    Torn,
    /// The latest write was acknowledged but never carried out. The slot still holds the previous record.
    Lost,
    /// A misdirected write replaced the record with one that belongs elsewhere.
    Overwritten,
}

/// The number of a message. It is the same for its sending and for each of its arrivals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct MessageId(pub u64);

/// An event of the run. `kind` returns its kind, and [`EventKinds`] is a set of kinds.
#[derive(Debug)]
#[expect(missing_docs, reason = "the fields say what the variant's line says")]
#[non_exhaustive]
pub enum Event<'a, M: Machine> {
    /// A process sent a message.
    Sent { id: MessageId, from: ProcessId, to: ProcessId, message: &'a M::Message },
    /// A message reached its receiver.
    Delivered { id: MessageId, from: ProcessId, to: ProcessId, message: &'a M::Message },
    /// A message was lost.
    Dropped {
        id: MessageId,
        from: ProcessId,
        to: ProcessId,
        message: &'a M::Message,
        why: DropCause,
    },
    /// A timer fired.
    Fired { process: ProcessId, timer: &'a M::Timer },
    /// A process sent a notice to another process of its node.
    #[doc(alias("ipc", "local message"))]
    Notified { from: ProcessId, to: NodePart, notice: &'a M::Notice },
    /// The notice reached its receiver.
    #[doc(alias("ipc", "local message"))]
    Noticed { from: NodePart, to: ProcessId, notice: &'a M::Notice },
    /// A process was notified that another one of its node had ended.
    ToldExit { process: ProcessId, exited: NodePart, life: Life },
    /// A client made a call.
    Asked { client: Client, id: CallId, to: ProcessId, call: &'a M::Call },
    /// The call reached the process.
    Called { process: ProcessId, id: CallId, call: &'a M::Call },
    /// A process sent a reply.
    Replied { process: ProcessId, id: CallId, reply: &'a M::Reply },
    /// The reply reached the client.
    Answered { client: Client, id: CallId, reply: &'a M::Reply },
    /// A process wrote a record. It is not durable yet.
    Written { process: ProcessId, at: DiskPlace, record: &'a M::Record },
    /// A record became durable on `node`, which is the writer's own node or a shared disk.
    Durable { node: NodeId, at: DiskPlace, by: ProcessId, record: &'a M::Record },
    /// Slots were erased, and this is durable.
    Erased { node: NodeId, volume: Volume, slots: &'a Range<DiskSlot>, by: ProcessId },
    /// An unsynced write was lost.
    Forgotten { node: NodeId, at: DiskPlace, by: ProcessId },
    /// A record of this kind in a slot of `node` was damaged. The event is shown even if no process has noticed the
    /// damage. Writing or erasing the slot repairs it.
    Damaged { node: NodeId, at: DiskPlace, harm: Harm, record: &'static str },
    /// The disk of `node` was replaced by a blank one.
    Replaced { node: NodeId },
    /// A process read something other than the current content, because of a temporary error or a stale read.
    Misread { process: ProcessId, at: DiskPlace, stale: bool },
    /// A process received the result of a disk operation.
    DiskDone { process: ProcessId, ticket: &'a M::Ticket, end: DiskResult },
    /// A process reported a fact, which is a belief of the process.
    Fact { process: ProcessId, fact: &'a M::Fact },
    /// A process took a rare branch.
    Probe { process: ProcessId, name: &'static str },
    /// A process started. Its first `incarnation` is 1.
    #[doc(alias("life", "incarnation"))]
    Booted { process: ProcessId, incarnation: u32 },
    /// A process stopped.
    Crashed { process: ProcessId, why: CrashCause },
    /// A process halted itself.
    Halted { process: ProcessId, reason: &'static str },
    /// A process was paused between two effects.
    Paused { process: ProcessId },
    /// A paused process resumed.
    Resumed { process: ProcessId },
    /// A node's clocks were changed.
    ClockChanged { node: NodeId, change: ClockChange },
    /// A fault began. `index` is its id, which traces show and by which other faults refer to it. The id is `u32::MAX`
    /// for links that the calm phase cuts.
    FaultBegan { index: u32, kind: &'static str, nodes: NodeSet },
    /// A fault ended. `index` is its id.
    FaultEnded { index: u32, kind: &'static str },
    /// The calm phase began. The nodes of `healed` are healed, and the faults of all others are permanent.
    Calm { healed: NodeSet },
}

impl<M: Machine> Clone for Event<'_, M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M: Machine> Copy for Event<'_, M> {}

macro_rules! kinds {
    ($($variant:ident $name:literal),* $(,)?) => {
        /// The kinds of [`Event`] values.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        #[expect(missing_docs, reason = "documented at `Event`")]
        #[non_exhaustive]
        pub enum EventKind { $($variant),* }

        impl EventKind {
    /// Returns the kind with this name. Only a line from a file can have another name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }

            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the name used in traces and counts.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name),* }
            }
        }

        impl<M: Machine> Event<'_, M> {
            /// Returns the kind of this event.
            #[inline(always)]
            #[must_use]
            pub const fn kind(&self) -> EventKind {
                match self { $(Self::$variant { .. } => EventKind::$variant),* }
            }
        }
    };
}
kinds! {
    Sent "sent", Delivered "delivered", Dropped "dropped", Fired "fired", Notified "notified",
    Noticed "noticed", ToldExit "told-exit", Asked "asked", Called "called", Replied "replied",
    Answered "answered", Written "written", Durable "durable", Erased "erased",
    Forgotten "forgotten", DiskDone "disk-done", Fact "fact", Probe "probe", Booted "booted",
    Crashed "crashed", Halted "halted", Paused "paused", Resumed "resumed",
    ClockChanged "clock-changed", FaultBegan "fault-began", FaultEnded "fault-ended", Calm "calm",
    Damaged "damaged", Replaced "replaced", Misread "misread",
}

/// A set of kinds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EventKinds(u32);

impl EventKinds {
    /// Creates a set of these kinds.
    #[must_use]
    pub const fn of(kinds: &[EventKind]) -> Self {
        let mut set = 0;
        let mut next = 0;
        while next < kinds.len() {
            set |= 1 << kinds[next] as u32;
            next += 1;
        }
        Self(set)
    }

    /// Returns the kinds that are in either set.
    #[must_use]
    pub const fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// Returns true if `kind` is in the set.
    #[inline]
    #[must_use]
    pub const fn contains(self, kind: EventKind) -> bool {
        self.0 & (1 << kind as u32) != 0
    }
}

/// Returns for each kind of event the positions of the sets that contain it.
pub(crate) fn positions_by_kind(sets: &[EventKinds]) -> [Vec<usize>; EventKind::ALL.len()] {
    let positions = |kind| (0..sets.len()).filter(|index| sets[*index].contains(kind)).collect();
    std::array::from_fn(|kind| positions(EventKind::ALL[kind]))
}

impl<M: Machine> Event<'_, M> {
    /// Adds the time, the kind and every field to a fingerprint.
    ///
    /// Content is added only once, where it first appears. Later events identify it: a message by its number, a call by
    /// its id, and a durable record by its writer and place.
    #[inline(always)]
    pub fn fold(&self, now: TrueTime, into: &mut FingerprintHasher) {
        into.add_word(now.0);
        let kind = (self.kind() as u64) << 32;
        if let Self::Sent { from, to, .. }
        | Self::Delivered { from, to, .. }
        | Self::Dropped { from, to, .. } = self
        {
            into.add_word(kind | packed_ends(*from, *to));
        } else {
            into.add_word(kind);
        }
        match self {
            Self::Sent { message, .. } => message.fold(into),
            Self::Delivered { id, .. } => id.fold(into),
            Self::Dropped { id, why, .. } => (id, why).fold(into),
            Self::Fired { process, timer } => (process, timer).fold(into),
            Self::Notified { from, to, notice } => (from, to, notice).fold(into),
            Self::Noticed { from, to, notice } => (from, to, notice).fold(into),
            Self::ToldExit { process, exited, life } => (process, exited, life).fold(into),
            Self::Asked { client, id, to, call } => (client, id, to, call).fold(into),
            Self::Called { process, id, call: _ } => (process, id).fold(into),
            Self::Replied { process, id, reply } => (process, id, reply).fold(into),
            Self::Answered { client, id, reply } => (client, id, reply).fold(into),
            Self::Written { process, at, record } => (process, at, record).fold(into),
            Self::Durable { node, at, by, record: _ } => (node, at, by).fold(into),
            Self::Erased { node, volume, slots, by } => {
                (node, volume, (slots.start, slots.end), by).fold(into);
            }
            Self::Forgotten { node, at, by } => (node, at, by).fold(into),
            Self::Damaged { node, at, harm, record: _ } => (node, at, harm).fold(into),
            Self::Replaced { node } => node.fold(into),
            Self::Misread { process, at, stale } => (process, at, stale).fold(into),
            Self::DiskDone { process, ticket, end } => (process, ticket, end).fold(into),
            Self::Fact { process, fact } => (process, fact).fold(into),
            Self::Probe { process, name } => (process, *name).fold(into),
            Self::Booted { process, incarnation } => (process, incarnation).fold(into),
            Self::Crashed { process, why } => (process, why).fold(into),
            Self::Halted { process, reason } => (process, *reason).fold(into),
            Self::Paused { process } | Self::Resumed { process } => process.fold(into),
            Self::ClockChanged { node, change } => (node, change).fold(into),
            Self::FaultBegan { index, kind, nodes } => (index, *kind, nodes).fold(into),
            Self::FaultEnded { index, kind } => (index, *kind).fold(into),
            Self::Calm { healed } => healed.fold(into),
        }
    }

    /// Returns the process that the event concerns, if there is one.
    #[must_use]
    pub const fn process(&self) -> Option<ProcessId> {
        match self {
            Self::Sent { from, .. } | Self::Notified { from, .. } => Some(*from),
            Self::Delivered { to, .. } | Self::Dropped { to, .. } | Self::Noticed { to, .. } => {
                Some(*to)
            }
            Self::Fired { process, .. }
            | Self::ToldExit { process, .. }
            | Self::Called { process, .. }
            | Self::Replied { process, .. }
            | Self::Written { process, .. }
            | Self::DiskDone { process, .. }
            | Self::Misread { process, .. }
            | Self::Fact { process, .. }
            | Self::Probe { process, .. }
            | Self::Booted { process, .. }
            | Self::Crashed { process, .. }
            | Self::Halted { process, .. }
            | Self::Paused { process }
            | Self::Resumed { process } => Some(*process),
            Self::Asked { to, .. } => Some(*to),
            Self::Durable { by, .. } | Self::Erased { by, .. } | Self::Forgotten { by, .. } => {
                Some(*by)
            }
            Self::Answered { .. }
            | Self::ClockChanged { .. }
            | Self::Damaged { .. }
            | Self::Replaced { .. }
            | Self::FaultBegan { .. }
            | Self::FaultEnded { .. }
            | Self::Calm { .. } => None,
        }
    }
}

/// Packs both ends of a message into one word.
const fn packed_ends(from: ProcessId, to: ProcessId) -> u64 {
    (from.node.0 as u64) << 24
        | (from.part.0 as u64) << 16
        | (to.node.0 as u64) << 8
        | to.part.0 as u64
}
