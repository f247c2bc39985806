//! The state of the run in the present thread. It outlasts crashes and power failures.
//!
//! The machines and the run loop change it through [`with_run`], which no check can call. Checks have [`read_run`].
//!
//! | module | holds |
//! | --- | --- |
//! | `nodes` | the record of each node |
//! | `start_order` | the first program of each node, and the time at which it starts or leaves |
//! | `agenda` | the stages of a run with commands |
//! | `recovery` | the servers that must become ready again after the faults |
//! | `exemptions` | what the user has set aside: the first seconds, files, and known failures |
//! | `path_history` | the paths that a file has had, for those that are durable |
//! | `costs` | the system calls and the processor time |
//! | `news` | what the run loop tells |

mod agenda;
pub(crate) mod costs;
mod exemptions;
mod news;
pub(crate) mod nodes;
mod path_history;
pub(crate) mod recovery;
pub(crate) mod start_order;

use crate::node::life::facts::FailedCommand;
use agenda::Agenda;
use costs::Costs;
use exemptions::ExemptionState;
use interregnum_core::{NodeId, Span};
use interregnum_workloads::History;
use nodes::{NodeRecord, Nodes};
use recovery::Recovery;
use start_order::StartOrder;
use std::cell::RefCell;
use std::collections::BTreeMap;

thread_local! {
    /// Each run has a thread of its own.
    static RUN: RefCell<Run> = RefCell::default();
}

#[derive(Default)]
pub(crate) struct Run {
    pub(crate) nodes: Nodes,
    pub(crate) agenda: Agenda,
    pub(crate) recovery: Recovery,
    pub(crate) costs: Costs,
    pub(crate) history: History,
    /// The failed commands whose nodes have stopped while their last lines were awaited.
    pub(crate) unreported_failures: Vec<(NodeId, &'static str, FailedCommand)>,
    /// The number of rests at each place, if the user wants to see them.
    pub(crate) rest_places: Option<BTreeMap<String, u64>>,
    /// True once a fault or a command has begun, or a program has ended. Until then, a client has no reason to end.
    pub(crate) is_disturbed: bool,
    order: StartOrder,
    exemptions: ExemptionState,
    /// The time of the latest step or fault, or of the end of the run.
    now: Span,
}

impl Run {
    pub(super) fn count_rest(&mut self, place: String) {
        if let Some(places) = &mut self.rest_places {
            *places.entry(place).or_default() += 1;
        }
    }
}

pub(super) fn with_run<T>(work: impl FnOnce(&mut Run) -> T) -> T {
    RUN.with_borrow_mut(work)
}

pub(super) fn with_node<T>(node: NodeId, work: impl FnOnce(&mut NodeRecord) -> T) -> T {
    with_run(|run| work(run.nodes.get_mut(node).expect("each life announces itself first")))
}

pub(crate) fn read_run<T>(read: impl FnOnce(&Run) -> T) -> T {
    RUN.with_borrow(read)
}

pub(crate) fn read_node<T>(node: NodeId, read: impl FnOnce(&NodeRecord) -> T) -> T {
    read_run(|run| read(run.nodes.get(node).expect("each life announces itself first")))
}
