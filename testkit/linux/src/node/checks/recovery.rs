//! The rule that each healed server runs and is ready after the faults, even if the others can serve without it.
//!
//! A server with an [`Excuse`] gives the result only a note. If nothing shows whether a silent server works, the run is
//! inconclusive.

use super::supervisor::failure_of;
use crate::node::life::facts::Mishap;
use crate::node::life::run::read_node;
use crate::node::life::run::recovery::{Excuse, STEADY_TIME, UnreadyServer};
use crate::node::logs::host_of;
use interregnum_core::{NodeId, Span};
use interregnum_sim::check::Report;
use interregnum_sim::cluster::clock::TrueTime;

/// Judges a server that is not ready at the end of the run.
pub(super) fn judge(server: &UnreadyServer, report: &mut Report) {
    let node = server.node;
    let host = host_of(node);
    if let Some(excuse) = server.excuse {
        let reason = excuse.reason();
        return report.note(format!(
            "{host} is not ready after the faults; that is no failure, because {reason}"
        ));
    }
    // A job that prepares the cluster may print its line only once, and then has nothing to do.
    if server.keeps_running && !server.leaves_callers_waiting {
        return report.suspect(format!(
            "{host} {} after its restart, so it may hang; if only its first start does that, use `ready_after` instead",
            describe_missing_sign(node)
        ));
    }
    let mut failure = failure_of(node, mishap_of(server));
    if let Some(at) = server.exit_times.first() {
        failure = failure.because(
            TrueTime::ZERO.after(*at),
            node,
            "it ends although the faults are over",
        );
    }
    report.fail(failure);
}

impl Excuse {
    const fn reason(self) -> &'static str {
        match self {
            Self::DamagedData => "a fault has damaged its synced data",
            Self::OrderlyExits => "it starts, and then exits with status 0",
            Self::AcceptsConnections => {
                "it accepts connections, and may give its sign of readiness only at its first start"
            }
            Self::AbsentPeer => "it may need a node that stays broken",
        }
    }
}

fn mishap_of(server: &UnreadyServer) -> Mishap {
    let waited = Span::secs(server.waited.as_nanos() / 1_000_000_000);
    match server.latest_exit {
        Some(exit) if !server.keeps_running => Mishap {
            ending: Some(exit.ending.kind()),
            what: format!(
                "never stays ready for {STEADY_TIME} after the faults: it ends {} in {waited}, and the last time it {}",
                match server.exit_times.len() {
                    1 => "once".to_owned(),
                    count => format!("{count} times"),
                },
                exit.ending
            ),
        },
        _ => Mishap::new(format!(
            "is not ready within {waited} after the faults: it {} after its restart, so it may hang",
            describe_missing_sign(server.node)
        )),
    }
}

fn describe_missing_sign(node: NodeId) -> String {
    let sign = read_node(node, |record| record.version.program.ready.clone());
    sign.map_or_else(|| "is not ready".to_owned(), |sign| sign.describe_lack())
}
