//! The facts of a repeated run, without the types of its machine. Failures are explained from them.

use super::lost_change::LostChange;
use crate::cluster::LinkEnds;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, CrashCause, DiskResult, DropCause, EventKind};
use crate::cluster::process_names::node_number;
use crate::scenario::{Fault, MemberChange};
use crate::system::Wording;
use interregnum_core::{Activity, CallId, LocalTime, NodeId, NodeSet, ProcessId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::{Deref, Range};

pub use crate::files::{Level, Loss, Rule};

/// Precedes the path in the ticket of a sync that concerns only a name.
pub const SYNC_OF_NAME: &str = "the name of ";

/// One line of a trace. Traces are made by repeating a run with a recorder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TraceLine {
    /// The line's number in the trace, from 0.
    pub line: u64,
    /// The number of events that had been delivered.
    pub event: u64,
    /// The virtual time.
    pub at_ns: u64,
    /// The kind of event: `sent`, `delivered`, `durable`, `crashed` and others.
    pub kind: String,
    /// The process that the event concerns, as `n1` or `n1/p2`.
    pub process: Option<String>,
    /// The other process or the client, for messages, notices and calls.
    pub peer: Option<String>,
    /// The details of the event.
    pub what: String,
    /// The earlier line that caused this one, if that is not simply the process's previous line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<u64>,
    /// The state of the process before the event. Present only if the recorder wants states and this one is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
}

impl TraceLine {
    /// Returns the time of the event.
    #[must_use]
    pub const fn at(&self) -> TrueTime {
        TrueTime(self.at_ns)
    }

    /// Returns the number of the node: 3 for the process `n3/p1`.
    #[must_use]
    pub fn node(&self) -> Option<u8> {
        node_number(self.process.as_ref()?)
    }

    /// Returns the process or client at which the line happened, and the one at its other end. Calls and answers happen at
    /// the client.
    #[must_use]
    pub fn ends(&self) -> [Option<&str>; 2] {
        let process = self.process.as_deref();
        let peer = self.peer.as_deref();
        match EventKind::named(&self.kind) {
            Some(EventKind::Asked) => [peer, process],
            Some(EventKind::Answered) => [peer, None],
            _ => [process, peer],
        }
    }
}

/// A line of a trace, with the facts from which its text was made.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TracedEvent {
    /// The line as it is printed and stored.
    pub text: TraceLine,
    /// The kind of the event.
    pub kind: EventKind,
    /// What the simulator knows about it.
    pub detail: Option<Detail>,
    /// For an arrival, the time of its sending. A stored line has none.
    pub sent_at: Option<TrueTime>,
    /// True for an answer that serves its client. A stored line does not tell.
    pub is_service: bool,
    /// True if the planted bug has acted between this event and the next.
    pub has_bug: bool,
    /// What the machine has noted between this event and the next.
    pub notes: Vec<String>,
    /// The machine's own words for the whole step.
    pub retold: Option<String>,
    /// The way in which the system's storyteller shows the value.
    pub wording: Wording,
    /// The reading of the node's monotonic clock. A stored line has none.
    pub clock: Option<LocalTime>,
    /// What the program has seen and done between this event and its next one.
    pub activities: Vec<TracedActivity>,
    /// True for a packet, a sector or a timer of a program. Its activities tell what that means.
    pub(crate) is_hidden: bool,
    pub(crate) value: Range<usize>,
}

/// An activity of a program.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TracedActivity {
    /// What it has seen or done.
    pub activity: Activity,
    /// The number of its task or thread, if the run follows those.
    pub task: Option<u64>,
    /// True if that is a thread of a real program.
    pub is_of_thread: bool,
}

impl TracedEvent {
    /// Returns the machine's own message, timer, call, reply, record or ticket. For other events, returns their description.
    #[must_use]
    pub fn value(&self) -> &str {
        self.text.what.get(self.value.clone()).unwrap_or_default()
    }

    /// Returns true for a message, timer or fact that prints as nothing, and for the packets, sectors and timers of a program.
    /// Readers need not see it.
    #[must_use]
    pub fn is_silent(&self) -> bool {
        use EventKind::{Delivered, Fact, Fired, Sent};
        self.is_hidden
            || (matches!(self.kind, Sent | Delivered | Fired | Fact) && self.value.is_empty())
    }

    /// If this fact is a line of a module's standard error, and no claim, returns that line.
    #[must_use]
    pub fn logged(&self) -> Option<&str> {
        self.value().strip_prefix("stderr: ")
    }

    /// Returns true if a real program has synced only the name of a file.
    #[must_use]
    pub fn is_sync_of_name(&self) -> bool {
        self.kind == EventKind::DiskDone && self.value().starts_with(SYNC_OF_NAME)
    }

    /// If this fact tells what a real program has done, and is no claim, returns words such as "exits with status 1".
    #[must_use]
    pub fn program_action(&self) -> Option<&str> {
        if self.kind == EventKind::Fact { self.value().strip_prefix("program ") } else { None }
    }

    /// Returns the call that the event makes or answers.
    #[must_use]
    pub const fn call(&self) -> Option<CallId> {
        if let Some(Detail::Call(id)) = self.detail { Some(id) } else { None }
    }
}

impl Deref for TracedEvent {
    type Target = TraceLine;

    fn deref(&self) -> &TraceLine {
        &self.text
    }
}

/// A fact about an event.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Detail {
    /// It makes or answers this call.
    Call(CallId),
    /// It writes or damages a place on a disk.
    Place {
        /// Such as `vol0#3`.
        name: String,
        /// False for a node's own disk.
        is_shared: bool,
    },
    /// This life of a process has begun or ended. The first one is 1.
    Life(u32),
    /// The message was dropped for this reason.
    Drop(DropCause),
    /// The operation of the disk has ended in this way.
    Disk(DiskResult),
    /// The process was stopped in this way.
    Stop(CrashCause),
    /// The operator has switched a removed node off. For the node, that is a power failure.
    SwitchedOff,
    /// The clock has restarted, as in each power failure.
    ClockRestart,
}

/// A fault or a change of members that has begun.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TracedFault {
    /// The virtual time of its beginning.
    pub at_ns: u64,
    /// The virtual time of its end, unless it has lasted until the calm phase or the end of the run.
    pub ended_at_ns: Option<u64>,
    /// The fault as a scenario lists it. For a change, only its time counts.
    pub fault: Fault,
    /// The change of members, if it is one.
    pub change: Option<MemberChange>,
    /// The nodes that it hit.
    pub nodes: NodeSet,
    /// The nodes, clients or links that it hit, or the new members.
    pub whom: String,
    /// False if the run would have been the same without it.
    pub has_effect: bool,
    /// Its number in the plan. A reduced scenario has that number as the fault's `dice`.
    #[doc(hidden)]
    pub number: u32,
    /// The processes that it hit, of the nodes whose other processes it spared.
    #[doc(hidden)]
    pub single_processes: Vec<ProcessId>,
    /// The clients that it hit.
    #[doc(hidden)]
    pub clients: Vec<Client>,
    /// The links that it cut.
    #[doc(hidden)]
    pub cuts: Vec<Cut>,
}

/// The cut links between two sides. If the sides are equal, all links among their nodes are cut.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Cut {
    /// The senders.
    pub from: LinkEnds,
    /// The receivers.
    pub to: LinkEnds,
    /// True if the other direction is cut too.
    pub is_two_way: bool,
}

impl Cut {
    /// Returns words such as `between n2 and n0, n1`.
    #[must_use]
    pub fn describe(&self, name_of: &dyn Fn(&LinkEnds) -> String) -> String {
        let (from, to) = (name_of(&self.from), name_of(&self.to));
        if self.from == self.to {
            format!("among {from}")
        } else if self.is_two_way {
            format!("between {from} and {to}")
        } else {
            format!("from {from} to {to}")
        }
    }
}

/// A power failure of a node that runs a real program.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PowerFailure {
    /// The virtual time.
    pub at_ns: u64,
    /// The node.
    pub node: NodeId,
    /// What its files have lost.
    pub losses: Vec<Loss>,
    /// The place of its fault in the plan.
    pub(crate) fault_index: u32,
    /// The lost records. Some of them may make no difference, because a later one has survived.
    pub(crate) lost_changes: Vec<LostChange>,
}
