//! What a trial has shown about the nodes, before any seed chooses their faults.

use crate::scenario::{SYNC_SEAM, WRITE_SEAM};
use crate::system::NodeKind;
use interregnum_core::{NodeSet, Span};

/// The mean time between two requests that reach a server.
const REQUEST_GAP: Span = Span::millis(30);

/// The results of the trial. State machines have no `moments`, and other nodes than these and real programs get no trial.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The time that the servers have needed to replace a silent leader. A fault must outlast it to cause an election, and a
    /// much longer fault wastes the run.
    pub(crate) failover_time: Option<Span>,
    /// The role of that leader, if the nodes are real servers.
    pub(crate) failover_role: Option<&'static str>,
    pub(crate) moments: Vec<Moment>,
    /// True if state machines get the random faults of real servers.
    pub(crate) imitates_servers: bool,
}

/// One kind of event on one kind of nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    pub(crate) event: ProgramEvent,
    /// All nodes of that kind.
    pub(crate) nodes: NodeSet,
    /// False if some of them have not had the event, for example because they never led.
    pub(crate) is_on_each_node: bool,
    pub(crate) mean_gap: Span,
    /// True if it has occurred only just after a restart.
    pub(crate) needs_restart: bool,
}

/// Events for which a fault can wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ProgramEvent {
    /// A line with this text is printed.
    Line(String),
    /// A file is synced or changed. If there is a pattern, its path fits that.
    File {
        seam: &'static str,
        pattern: Option<String>,
    },
    /// Data is sent to the kind of nodes with this name, or to `all`.
    Data {
        receivers: &'static str,
    },
    Role {
        name: &'static str,
        begins: bool,
    },
    Command {
        name: &'static str,
        begins: bool,
    },
}

impl Moment {
    /// Returns an event that is assumed to occur, although no trial has seen it.
    pub(super) const fn assumed(event: ProgramEvent, nodes: NodeSet, mean_gap: Span) -> Self {
        Self { event, nodes, is_on_each_node: false, mean_gap, needs_restart: false }
    }
}

impl Survey {
    pub(crate) const EMPTY: &Self = &Self {
        failover_time: None,
        failover_role: None,
        moments: Vec::new(),
        imitates_servers: false,
    };

    pub(crate) fn failover(&self) -> Option<(&'static str, Span)> {
        self.failover_role.zip(self.failover_time)
    }

    /// Returns true if the trial has seen these nodes send data, but never to each other.
    pub(crate) fn sends_only_to_others(&self, kind: &NodeKind) -> bool {
        let mut receivers = Vec::new();
        for moment in self.moments.iter().filter(|moment| moment.nodes == kind.nodes) {
            if let ProgramEvent::Data { receivers: name } = moment.event {
                receivers.push(name);
            }
        }
        !receivers.is_empty() && !receivers.contains(&kind.name)
    }
}

/// Returns the kinds of events that a trial sees in most replicated servers.
pub(crate) fn usual_moments(nodes: NodeSet, role: &'static str, length: Span) -> Vec<Moment> {
    let of_requests =
        |event| Moment { is_on_each_node: true, ..Moment::assumed(event, nodes, REQUEST_GAP) };
    let election_gap = length.mul_div_floor(1, 4);
    vec![
        of_requests(ProgramEvent::File { seam: SYNC_SEAM, pattern: None }),
        of_requests(ProgramEvent::File { seam: WRITE_SEAM, pattern: None }),
        of_requests(ProgramEvent::Data { receivers: "all" }),
        Moment::assumed(ProgramEvent::Role { name: role, begins: true }, nodes, election_gap),
        Moment::assumed(ProgramEvent::Role { name: role, begins: false }, nodes, election_gap),
    ]
}
