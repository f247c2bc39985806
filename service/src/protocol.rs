//! The messages on a node's local socket, and between services. They are JSON.
//!
//! A `regent lead` outlives upgrades of its service, and nodes are upgraded one by one. So names never change, a new field
//! needs a default, and a receiver ignores unknown fields and messages.

use crate::roster::Roster;
use crate::settings::Member;
use interregnum_core::paxos::eras::Stop;
use interregnum_core::{Life, LocalTime, NodeId, NodePart, Span};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

/// The reason why a free role has no leader.
pub(crate) const UNWANTED: &str = "no program wants the role";

/// The error with which every release answers a [`PeerRequest`] of a later one.
pub(crate) const UNKNOWN_REQUEST: &str = "this version does not know the request";

/// A message to the service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// The first message of a `regent lead`. It has a ticket if it was connected before. `sent_at` is the reading of its
    /// clock, by which the service converts deadlines.
    Join {
        role: String,
        ticket: Option<Ticket>,
        sent_at: Option<LocalTime>,
    },
    /// An encoded notice of the election's client.
    Notice {
        number: u64,
        bytes: Vec<u8>,
        sent_at: Option<LocalTime>,
    },
    /// The `regent lead` cannot use the cgroup that it was given.
    NoCgroup,
    /// The program has stopped. The reason is for the log.
    Stopped {
        reason: String,
    },
    /// The `regent lead` ends, and no process of its program is left.
    Done,
    /// Moves the sender into the cgroup of a program, which it is about to execute.
    Enter {
        ticket: Ticket,
    },
    /// With `asks_nodes`, the answer includes what only the other services know, and may take a second. With
    /// `checks_data`, this node reads all its data to tell if it can restart.
    Status {
        asks_nodes: bool,
        #[serde(default)]
        checks_data: bool,
    },
    Watch {
        role: String,
    },
    Move {
        role: String,
        to: String,
    },
    Drain {
        node: String,
        is_drained: bool,
        /// The order of the last [`Response::Pending`], so that a repeated request does not outrank a later command.
        order: Option<DrainOrder>,
    },
}

/// A message of the service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Response {
    Accepted,
    /// The request is carried out, although some nodes have failed.
    Warned {
        warnings: Vec<String>,
    },
    Refused {
        reason: String,
    },
    /// The request is not complete yet, and must be repeated.
    Pending {
        reason: String,
        order: Option<DrainOrder>,
    },
    Welcome(Welcome),
    /// The ticket is not valid any more. The `regent lead` must stop its program and join without it.
    Forgotten,
    /// An encoded notice of the election's service.
    Notice {
        number: u64,
        bytes: Vec<u8>,
    },
    Standing(Standing),
    Status(ClusterStatus),
    Change(Change),
}

/// The identity of a `regent lead` in the election. It is never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ticket {
    /// A number for the cluster and the node. A node that replaces another one counts its programs anew.
    pub(crate) cluster: u64,
    pub(crate) part: NodePart,
    pub(crate) life: Life,
}

/// The answer to [`Request::Join`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Welcome {
    pub(crate) ticket: Ticket,
    pub(crate) node: NodeId,
    pub(crate) node_name: String,
    /// The highest id plus one. Earlier releases panic unless it exceeds `node`.
    pub(crate) node_count: u8,
    pub(crate) generation: u32,
    pub(crate) term: Span,
    pub(crate) service_life: Life,
    /// The folder of the program's cgroup, or the reason why it has none.
    pub(crate) cgroup: Result<PathBuf, String>,
    pub(crate) recording_folder: PathBuf,
    /// In bytes. Zero disables the recording.
    pub(crate) recording_limit: u64,
    pub(crate) standing: Standing,
}

/// The place of a `regent lead` in its node's copy of the table of roles. It gives no right to run the program: only a
/// notice with a deadline does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Standing {
    pub(crate) is_drained: bool,
    pub(crate) is_leader: bool,
    /// True if the table shows that it waits behind another leader.
    pub(crate) is_queued: bool,
    /// The reason why it must wait, if there is one.
    pub(crate) obstacle: Option<String>,
}

/// The output of `regent status --format json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ClusterStatus {
    /// The node that answers.
    pub(crate) node: String,
    pub(crate) has_majority: bool,
    pub(crate) generation: u32,
    pub(crate) term_ms: u64,
    /// The time for which a new generation still waits for the terms of the earlier one.
    #[serde(default)]
    pub(crate) starts_in_ms: u64,
    /// The members.
    pub(crate) nodes: Vec<NodeStatus>,
    /// True if the answering node is a spare, or was removed.
    #[serde(default)]
    pub(crate) is_outside: bool,
    /// The nodes that wait for `regent members`, and have recently told this node so.
    #[serde(default)]
    pub(crate) spares: Vec<Member>,
    /// The future members, while a change is requested or not known to be complete.
    pub(crate) changing_to: Option<Vec<String>>,
    /// The number of changes of the members in this generation.
    #[serde(default)]
    pub(crate) member_changes: u64,
    pub(crate) roles: Vec<RoleStatus>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NodeStatus {
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) state: NodeState,
    /// `None` if the node did not answer, and no order for it is known.
    pub(crate) drained: Option<bool>,
    pub(crate) version: Option<String>,
    /// True if a restart of its service stops no program. `None` if the answering service is too old to tell.
    pub(crate) can_restart: Option<bool>,
    pub(crate) restart_obstacle: Option<String>,
    /// `None` if the node did not answer.
    pub(crate) programs_without_cgroup: Option<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum NodeState {
    /// The node renews its session.
    Up,
    /// Its renewals are overdue, but its term is not over.
    Silent,
    /// It has no session.
    Down,
    /// The answering node has no majority.
    Unknown,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RoleStatus {
    pub(crate) role: String,
    /// The node whose program leads. `None` if there is a `reason`.
    pub(crate) leader: Option<String>,
    /// The node that has the role in the table, even if it is silent.
    pub(crate) holder: Option<String>,
    pub(crate) epoch: Option<u64>,
    /// The process id of the leader's `regent lead`, as its service sees it.
    pub(crate) pid: Option<i32>,
    /// True if the leader's program has a cgroup.
    pub(crate) has_cgroup: Option<bool>,
    /// The node of each waiting program.
    pub(crate) waiting: Vec<String>,
    /// The reason why no program is known to lead.
    pub(crate) reason: Option<String>,
    /// The time until the term of a silent holder ends.
    pub(crate) term_ends_in_ms: Option<u64>,
}

/// A line of `regent watch --format json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) time: String,
    pub(crate) role: String,
    pub(crate) leader: Option<String>,
    /// The epoch of the leader, or the one that has ended.
    pub(crate) epoch: Option<u64>,
    pub(crate) reason: String,
}

impl std::fmt::Display for Change {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { role, leader, epoch, reason, .. } = self;
        match leader.as_ref().zip(*epoch) {
            Some((node, epoch)) => {
                write!(f, "{role}: node {node} leads in epoch {epoch}: {reason}")
            }
            None => write!(f, "{role}: no leader: {reason}"),
        }
    }
}

/// A request to the service of another node. The answer is a [`NodeReport`], or the text of an error.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PeerRequest {
    Report,
    /// An order for the receiver. Without a version, it replaces the known one.
    Drain {
        is_drained: bool,
        version: Option<u64>,
    },
    /// Orders for other nodes, by their names.
    KeepOrders(BTreeMap<String, DrainOrder>),
    /// The sender waits for `regent members`.
    Spare(Spare),
    /// Asks the receiver to try these nodes, once for each number. The answer to a repetition has the result.
    Probe {
        number: u64,
        nodes: Vec<Member>,
    },
    /// Asks a member to keep an id for a spare, unless it keeps that id for another one.
    Reserve {
        id: NodeId,
        spare: Member,
    },
    /// Gives a spare its id, unless it has one.
    Admit {
        id: NodeId,
        roster: Roster,
    },
    /// Asks for a change of the members, once. Only the leader of the log heeds it.
    Change(Stop),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Spare {
    pub(crate) node: Member,
    /// An interrupted `regent members` may have given it one.
    pub(crate) id: Option<NodeId>,
}

/// The part of a [`NodeReport`] that concerns changes of the members.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MemberReport {
    pub(crate) name: String,
    /// The node's id, and the number of its disk. A new spare has neither.
    pub(crate) id: Option<(NodeId, u64)>,
    /// The era in which the node votes.
    pub(crate) entered_era: Option<u64>,
    /// `None` until the node knows of a change.
    pub(crate) roster: Option<Roster>,
    pub(crate) spares: Vec<Spare>,
    /// In the answer to [`PeerRequest::Reserve`], the spare for which the id is kept.
    pub(crate) reserved_for: Option<Member>,
    /// The number of the requested probe once it has finished, and the nodes that did not answer it.
    pub(crate) probe: Option<(u64, Vec<Member>)>,
    /// The reason for the first of these, unless it is only silent.
    pub(crate) probe_error: Option<String>,
}

/// The result of a `regent drain`. The greater of two orders holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct DrainOrder {
    pub(crate) version: u64,
    pub(crate) is_drained: bool,
}

/// Returns the reading of the wall clock in milliseconds.
pub(crate) fn wall_clock_ms() -> u64 {
    u64::try_from(UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()).unwrap_or(0)
}

/// The state of a node that is not in the replicated table.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct NodeReport {
    pub(crate) version: String,
    pub(crate) is_drained: bool,
    /// The nodes that have ever had a session.
    pub(crate) known_nodes: Vec<NodeId>,
    pub(crate) programs: Vec<ProgramReport>,
    pub(crate) has_majority: Option<bool>,
    pub(crate) drain_orders: Option<BTreeMap<String, DrainOrder>>,
    /// `None` from a release that cannot change the members.
    pub(crate) member: Option<MemberReport>,
    /// The reason why the service would not start again.
    pub(crate) start_obstacle: Option<String>,
    /// `None` without a majority, and from earlier releases.
    pub(crate) table: Option<TableReport>,
}

/// A member's knowledge of the other nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct TableReport {
    /// The members that renew their sessions.
    pub(crate) renewing: Vec<NodeId>,
    /// The node that has each role.
    pub(crate) holders: BTreeMap<String, NodeId>,
}

impl NodeReport {
    pub(crate) fn roster(&self) -> Option<&Roster> {
        self.member.as_ref()?.roster.as_ref()
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct ProgramReport {
    pub(crate) part: NodePart,
    pub(crate) pid: Option<i32>,
    pub(crate) has_cgroup: Option<bool>,
    /// The rest of its term, if the `regent lead` does not answer.
    pub(crate) silent_for: Option<Span>,
}
