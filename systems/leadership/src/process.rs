//! The machine that this system simulates, and the names of its processes.

use crate::planted_bugs::Planted;
use interregnum_core::consensus::LogEntry;
use interregnum_core::leadership::{
    Change, ChangingLog, LeadershipProcess, Log, ProcessLayout, RoleId, RoleLog, Roles, STORE,
};
use interregnum_core::paxos::eras::Command;
use interregnum_core::paxos::{CorrectRules, Record};
use interregnum_core::{Contains, Layered, NodeId, ProcessId};
use interregnum_paxos::{eras, stack};
use interregnum_sim::check::View;

pub(super) type Process<L = Log<Planted>> = LeadershipProcess<Planted, RoleId, L>;

/// A log of the table of roles, with what checks need to know of it.
pub(super) trait TableLog: RoleLog<Planted, RoleId> {
    /// Returns the change that a record accepts.
    fn accepted_change(record: &Self::Record) -> Option<Change>;

    /// Returns the service that leads the log.
    fn leader(view: View<'_, Process<Self>>) -> Option<ProcessId>;
}

impl TableLog for Log<Planted> {
    fn accepted_change(record: &Self::Record) -> Option<Change> {
        let Record::Accepted { entry: LogEntry::Order(command), .. } = record else { return None };
        Some(command.change)
    }

    fn leader(view: View<'_, Process>) -> Option<ProcessId> {
        stack::leader::<_, Roles<Planted>, CorrectRules>(view)
    }
}

impl TableLog for ChangingLog<Planted> {
    fn accepted_change(record: &Self::Record) -> Option<Change> {
        let Record::Accepted { entry, .. } = Contains::<Record<_>>::as_lower(record)? else {
            return None;
        };
        let LogEntry::Order(Command::App(command)) = entry else { return None };
        Some(command.change)
    }

    fn leader(view: View<'_, Process<Self>>) -> Option<ProcessId> {
        view.with_layer(eras::leader::<Roles<Planted>, CorrectRules>)
    }
}

/// The names of a node's processes, by part.
pub(super) const PART_NAMES: &[&str] = &["service", "store", "client-1", "client-2"];

/// Returns the name of a process in reports, such as `n1/client-2`.
pub(super) fn process_name(process: ProcessId) -> String {
    match PART_NAMES.get(usize::from(process.part.0)) {
        Some(name) => format!("{}/{name}", process.node),
        None => format!("{}/client-{}", process.node, process.part.0 - STORE.0),
    }
}

/// Returns true if this client contains its service as a library. Then both are one process, and the client hears of its
/// election in the step in which the service decides to tell it.
pub(super) fn is_library(process: ProcessId, view: View<'_, Process<impl TableLog>>) -> bool {
    view.config(process).is_some_and(|config| config.form != ProcessLayout::Processes)
}

/// Returns true if the log of a node knows that the node is a spare or was removed.
pub(super) fn is_no_member<L: TableLog>(node: NodeId, view: View<'_, Process<L>>) -> bool {
    let service = ProcessId::main(node);
    let log = view.machine(service).and_then(Layered::layer).zip(view.config(service));
    log.is_some_and(|(log, config): (&L, _)| !log.members(&config.log).contains(node))
}
