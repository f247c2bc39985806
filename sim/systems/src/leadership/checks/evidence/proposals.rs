//! The changes that services propose, as evidence for checks.

use crate::leadership::planted_bugs::Planted;
use crate::leadership::process::Process;
use interregnum_core::consensus::{Consensus, LogEntry, Operation};
use interregnum_core::leadership::{Change, LeadershipProcess, Message, Roles, SessionId};
use interregnum_core::paxos::Record;
use interregnum_core::paxos::eras::{self, Command, Stoppable};
use interregnum_sim::prelude::*;

/// Returns the change that is sent to a service or written to the log in this event. The service that leads the log sends
/// no proposals of its own.
pub(crate) fn proposed_change(event: &Event<'_, Process>) -> Option<Change> {
    match event {
        Event::Sent { message: Layers::Upper(Message::Propose { command, .. }), .. } => {
            Some(command.change)
        }
        Event::Written {
            record: Layers::Lower(eras::Record::Log(Record::Accepted { entry, .. })),
            ..
        } => change_in(entry),
        _ => None,
    }
}

pub(crate) const fn change_in(entry: &LogEntry<Stoppable<Roles<Planted>>>) -> Option<Change> {
    match entry {
        // After a restart, `regent` reports expired sessions as a client of the log.
        LogEntry::Order(Command::App(command))
        | LogEntry::Request { operation: Operation::Command(Command::App(command)), .. } => {
            Some(command.change)
        }
        _ => None,
    }
}

/// Returns true if no deadline on `node` can come from a later renewal than this one. Returns false if that is unknown:
/// the node's service is down, is in the middle of a step, or has restarted and not caught up.
pub(crate) fn is_latest_renewal(
    node: NodeId,
    id: SessionId,
    renewal: u64,
    view: View<'_, Process>,
) -> bool {
    let service = match view.machine(ProcessId::main(node)) {
        Some(LeadershipProcess::Service(service)) => service,
        Some(LeadershipProcess::Library(library)) => library.service(),
        _ => return false,
    };
    let session = service.log().app().session(node);
    service.is_in_table(node)
        && session.is_some_and(|session| session.id == id && session.seq <= renewal)
}
