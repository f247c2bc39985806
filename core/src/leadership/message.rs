//! The messages between nodes, the notices between the processes of a node, and the commands for the log.
//!
//! A *service* on each node agrees with the others on the table of roles. *Clients* want to lead roles, and serve the
//! calls of *users*. A *store* is a system on which leaders act; it refuses old epochs.

use crate::consensus::AppData;
use crate::starts::StartNumber;
use crate::{CallId, Deadline, Life, NodeId, ProcessId, Span, StableHash};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt;

/// The number of a role. One client leads a role at a time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct RoleId(pub u32);

print_with_prefix!(RoleId, "role ", Debug, Display);

/// The identifier of a role: a number ([`RoleId`]) or a name ([`RoleName`]).
pub trait RoleKey: AppData + Copy + fmt::Display {
    /// Returns a number for the choice of the role's home node.
    fn number(self) -> u32;
}

impl RoleKey for RoleId {
    fn number(self) -> u32 {
        self.0
    }
}

/// The name of a role, with at most [`RoleName::MAX_BYTES`] bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct RoleName {
    /// The bytes of the name. The rest is zero.
    bytes: [u8; Self::MAX_BYTES],
}

impl RoleName {
    /// The greatest length of a name in bytes.
    pub const MAX_BYTES: usize = 32;

    /// Returns the role with this name. Returns `None` if the name is empty, too long, or contains a null character.
    #[must_use]
    pub const fn new(name: &str) -> Option<Self> {
        let name = name.as_bytes();
        if name.is_empty() || name.len() > Self::MAX_BYTES {
            return None;
        }
        let mut bytes = [0; Self::MAX_BYTES];
        let mut index = 0;
        while index < name.len() {
            if name[index] == 0 {
                return None;
            }
            bytes[index] = name[index];
            index += 1;
        }
        Some(Self { bytes })
    }

    /// Returns the name.
    #[must_use]
    pub fn as_str(&self) -> &str {
        let length = self.bytes.iter().position(|byte| *byte == 0).unwrap_or(Self::MAX_BYTES);
        str::from_utf8(&self.bytes[..length]).unwrap_or_default()
    }
}

impl fmt::Display for RoleName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for RoleName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl RoleKey for RoleName {
    fn number(self) -> u32 {
        // Neighbouring names get different homes.
        self.bytes.iter().fold(0, |sum, byte| sum.wrapping_mul(31).wrapping_add((*byte).into()))
    }
}

/// The number of one leadership of a role. Each election of a role has a higher epoch, which serves as the leader's
/// fencing token.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Epoch(pub u64);

print_with_prefix!(Epoch, "e", Debug, Display);

/// The priority of a client for a role. Of the waiting clients, one with the highest priority is elected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Priority(pub u8);

/// The identifier of a node's session. It is never reused.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct SessionId {
    /// The number of the service's start.
    pub start: StartNumber,
    /// The number of sessions that have lapsed since this start.
    pub lapses: u32,
}

impl fmt::Debug for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "session {}.{}", self.start.0, self.lapses)
    }
}

/// The number of a change to a client's wish for a role. Numbers grow, also after a restart of the client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct WishNumber {
    /// The life of the client.
    pub life: Life,
    /// The number of the change in that life.
    pub nth: u32,
}

/// A command for the log. It contains the rules by which it is applied. The correct rules occupy no space.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Command<R, N = RoleId> {
    /// The rules by which the change is applied.
    pub rules: R,
    /// The change.
    pub change: Change<N>,
}

impl<R, N: fmt::Debug> fmt::Debug for Command<R, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.change.fmt(f)
    }
}

/// A change to the table of roles. Each change checks the current state first, so late and duplicate changes do no
/// harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Change<N = RoleId> {
    /// Opens a session for a node. If an older session is open, a restarted service takes it over. Any other new session
    /// waits for its end.
    Open {
        /// The node whose clients the session covers.
        node: NodeId,
        /// The identifier of the new session.
        session: SessionId,
        /// The duration of the session without a renewal, as configured on the node. Every other node waits for this
        /// time.
        lasts: Span,
    },
    /// Renews a session.
    Renew {
        /// The node that renews its session.
        node: NodeId,
        /// The session to renew. If it has expired, the renewal has no effect.
        session: SessionId,
        /// The number of the renewal.
        seq: u64,
    },
    /// Ends a session that was not renewed in time. This has no effect if the session was renewed since.
    Expire {
        /// The node whose session ends.
        node: NodeId,
        /// The session to end. A newer session of the node stays open.
        session: SessionId,
        /// The number of the last renewal that the reporting node has seen.
        seq: u64,
    },
    /// Registers a client that wants to lead a role.
    Want {
        /// The client that wants to lead.
        client: ProcessId,
        /// The role that it wants to lead.
        role: N,
        /// The number of the wish. If the table knows a later wish of this client, this one has no effect.
        number: WishNumber,
        /// The priority with which the client waits.
        priority: Priority,
    },
    /// Removes a client from the clients that wait for a role.
    Withdraw {
        /// The client that no longer waits.
        client: ProcessId,
        /// The role for which it waited.
        role: N,
        /// The number of the client's last wish that the sender knows. If the table knows a later one, the client keeps
        /// waiting.
        number: WishNumber,
    },
    /// Frees a role after its leader has stopped for good.
    Leave {
        /// The role to free.
        role: N,
        /// The epoch in which the leader stopped. If the role has a later epoch by now, it keeps its leader.
        epoch: Epoch,
    },
    /// Moves a role to another node. Its leader is asked to give it up, and leads until it does.
    Move {
        /// The role to move.
        role: N,
        /// The epoch in which the role is led. In a later epoch, the move has no effect.
        epoch: Epoch,
        /// The node whose client leads next. The move has no effect if no client there waits for the role.
        to: NodeId,
        /// True if the role returns to its home, and false if a user asked for the move.
        goes_home: bool,
    },
    /// Deletes a role that no client leads or wants. If a client wants the role again, its epochs continue above those
    /// of all deleted roles.
    Delete {
        /// The role to delete.
        role: N,
        /// The role's last epoch. If the role has a later one by now, it stays.
        epoch: Epoch,
    },
}

/// A change of a role's leader. The changes of a role are numbered from 1, or continue above those of deleted roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct LeaderChange {
    /// The number of the change.
    pub number: u64,
    /// The role's latest epoch after the change. If the role has become free, this is the epoch that has ended.
    pub epoch: Epoch,
    /// The new leader, or `None` if the role is free.
    pub leader: Option<ProcessId>,
}

/// The answer to a client that watches a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum News {
    /// The change after the one that the watcher knows.
    Change(LeaderChange),
    /// The next change is no longer stored. The watcher must start again with the latest change.
    TooOld,
}

/// The number of the last change that a watcher knows. With `None` it starts with the latest change.
pub type LastKnownChange = Option<u64>;

/// A message between processes of different nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Message<R, N: RoleKey = RoleId> {
    /// Asks the service of another node, preferably that of the log's leader, to propose a command.
    Propose {
        /// The command to propose.
        command: Command<R, N>,
        /// True if a receiver that does not lead should pass the command on to the leader that it knows.
        pass_on: bool,
    },
    /// A leader acts on a store.
    Act {
        /// The role in which the leader acts.
        role: N,
        /// The leader's epoch, used as fencing token.
        epoch: Epoch,
        /// The user's call that asked for the act. The answer repeats it.
        call: CallId,
    },
    /// The answer of a store.
    Acted {
        /// The role in which the leader acted.
        role: N,
        /// The epoch in which it acted.
        epoch: Epoch,
        /// The user's call, to which the client now replies.
        call: CallId,
        /// True if the store accepted the act. It refuses an act after it has seen a higher epoch.
        accepted: bool,
    },
}

/// A notice between processes of one node. Senders repeat notices, so a lost one does no harm.
#[derive(Clone, Debug, PartialEq, Eq, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Notice<N: RoleKey = RoleId> {
    /// The status of a client.
    Status(Status<N>),
    /// Informs a client that it leads a role.
    Elected {
        /// The life of the client for which the notice is meant.
        life: Life,
        /// The role that the client leads.
        role: N,
        /// The epoch of its leadership.
        epoch: Epoch,
        /// The deadline of its leadership, by the node's clock.
        until: Deadline,
    },
    /// Asks a client to give up a role, so that another node can lead it.
    Yield {
        /// The life of the client for which the notice is meant.
        life: Life,
        /// The role to give up.
        role: N,
        /// The epoch to give up. In any other epoch the client keeps leading.
        epoch: Epoch,
    },
    /// Asks the service to move a role that the client leads, on behalf of a user.
    HandOver {
        /// The role to move.
        role: N,
        /// The epoch of the client's leadership.
        epoch: Epoch,
        /// The node whose client is to lead next.
        to: NodeId,
    },
    /// Informs a client about a role that it watches.
    News {
        /// The life of the client for which the notice is meant.
        life: Life,
        /// The watched role.
        role: N,
        /// The last change that the client knew.
        after: LastKnownChange,
        /// The answer for the watcher.
        news: News,
    },
}

/// The status of a client: all its wishes, and the epochs that it has left.
#[derive(Clone, Debug, PartialEq, Eq, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Status<N: RoleKey = RoleId> {
    /// The life of the client.
    pub life: Life,
    /// The number of the status in that life. An older status may arrive later.
    pub version: u64,
    /// The client's wish for each role that it has ever dealt with.
    pub roles: BTreeMap<N, Wish>,
    /// The watched roles, with the last change that the client knows.
    pub watches: Vec<(N, LastKnownChange)>,
}

impl<N: RoleKey> Default for Status<N> {
    fn default() -> Self {
        Self { life: Life::default(), version: 0, roles: BTreeMap::new(), watches: Vec::new() }
    }
}

/// A client's wish for one role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Wish {
    /// The number of the last change to the wish.
    pub number: WishNumber,
    /// The priority if the client wants to lead, and `None` if not.
    pub wants: Option<Priority>,
    /// The last epoch that the client has left. It never acts again in this epoch or an earlier one.
    pub left: Epoch,
}

/// The names of timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Timer {
    /// Starts the regular check of a process.
    Beat,
}

/// The content of a disk slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Record<N = RoleId> {
    /// The number of the service's start. Later slots of its volume hold the silences of other nodes in such records.
    Start(StartNumber),
    /// An epoch that the store has seen.
    Seen {
        /// The role in which a leader acted.
        role: N,
        /// The epoch of this leader, which was higher than all that the store had seen for the role.
        epoch: Epoch,
    },
}

/// The name of a sync. It tells the machine how to continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Ticket<N = RoleId> {
    /// Makes the number of the start durable.
    Start(StartNumber),
    /// Makes the records durable that the store found when it started, or the silences that a service has stored.
    Found,
    /// Makes an epoch durable, after which the store answers an act.
    Seen {
        /// The client process that receives the answer.
        to: ProcessId,
        /// The role in which it acts.
        role: N,
        /// The epoch in which it acts.
        epoch: Epoch,
        /// The user's call that asked for the act.
        call: CallId,
    },
}

/// A request of a user to a client process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Call<N = RoleId> {
    /// Asks the client to lead a role until it is asked to leave. The reply comes when it is elected.
    Want {
        /// The role that the client is to lead.
        role: N,
        /// The client's priority among all clients that wait for the role.
        priority: Priority,
    },
    /// Asks the client to act as leader.
    Act {
        /// The role in which the client acts.
        role: N,
    },
    /// Asks the client to give up a role.
    Leave {
        /// The role to give up.
        role: N,
    },
    /// Asks the client to have a role that it leads moved to another node. It leads until the service asks it to stop.
    /// The service of any node accepts this call, too.
    HandOver {
        /// The role to move.
        role: N,
        /// The node whose client is to lead next.
        to: NodeId,
    },
    /// Asks for the next change of a role's leader.
    Watch {
        /// The role to watch.
        role: N,
        /// The last change that the user knows.
        after: LastKnownChange,
    },
    /// Asks the client to lead a role for one period. The reply comes when it is elected, and the period begins then.
    /// If the client already leads, a new period begins at once. So a user who repeats this call before the period ends
    /// renews it. Otherwise, the client gives up the role at its end, unless another user wants it for longer.
    WantFor {
        /// The role that the client is to lead.
        role: N,
        /// The client's priority among all clients that wait for the role.
        priority: Priority,
        /// The length of the period, by the clock of the client's node.
        period: Span,
    },
}

/// A reply of a client process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Reply {
    /// The client leads the role.
    Elected {
        /// The epoch of its leadership.
        epoch: Epoch,
    },
    /// The store has answered the act.
    Acted {
        /// The epoch in which the client acted.
        epoch: Epoch,
        /// True if the store accepted the act.
        accepted: bool,
    },
    /// The client does not lead the role. The request had no effect.
    NotLeader,
    /// The client gave up the role.
    Left,
    /// The client passed on the request to move the role. The move is not guaranteed.
    PassedOn,
    /// The next change of a watched role.
    News(News),
}

/// A belief of a client, reported to checkers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Fact<N = RoleId> {
    /// The client leads a role.
    Leads {
        /// The role that the client leads.
        role: N,
        /// The epoch of its leadership.
        epoch: Epoch,
    },
    /// The client no longer leads a role.
    Stopped {
        /// The role that the client led.
        role: N,
        /// The epoch of the ended leadership.
        epoch: Epoch,
        /// The event that ended the leadership.
        why: StopReason,
    },
}

/// The reason why a client no longer leads a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum StopReason {
    /// A user asked the client to give up the role.
    Left,
    /// The service asked the client to give up the role, so that another node can lead it.
    Yielded,
    /// The deadline passed before the client received a later one.
    TimeIsOver,
    /// The period for which a user wanted the client to lead has ended.
    PeriodIsOver,
}
