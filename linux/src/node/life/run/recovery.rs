//! The rule that each healed server runs and is ready after the faults, even if the others can serve without it.
//!
//! A server that has restarted is *awaited* until it has stayed ready for [`STEADY_TIME`] in the calm phase. The run goes on for
//! that. If a correct server could behave in the same way, the server has an [`Excuse`], and the result gets only a note. If
//! nothing shows whether a silent server works, the run is inconclusive.

use super::machine::{MAX_START_TIME, Process};
use super::run::{failure_of, with_history, with_run};
use interregnum_core::{DiskPlace, NodeId, NodeSet, Span};
use interregnum_sim::check::Report;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::Harm;
use std::collections::{BTreeMap, BTreeSet};

/// The time for which a server must stay ready. Many servers read their data or join their cluster only after their line.
pub(super) const STEADY_TIME: Span = Span::secs(3);
/// The time for which a run waits for a server with an excuse. After a partition of 20 s, TCP can be silent for 13 s.
const EXCUSED_TIME: Span = Span::secs(20);

#[derive(Default)]
pub(super) struct Recovery {
    /// The time of the latest event or step.
    now: TrueTime,
    calm_at: TrueTime,
    /// Empty before the calm phase.
    healed_servers: NodeSet,
    unhealed: NodeSet,
    /// The nodes whose synced data a fault has damaged.
    damaged: NodeSet,
    /// The nodes that have accepted a connection in any of their lives.
    listeners: NodeSet,
    durable_places: BTreeSet<(NodeId, DiskPlace)>,
    awaited: BTreeMap<NodeId, Awaited>,
    /// The number of servers that were still awaited at the end of the run.
    pub(super) unready_count: u64,
}

#[derive(Default)]
struct Awaited {
    since: TrueTime,
    ready_since: Option<TrueTime>,
    /// The times at which the program has ended during this wait.
    exit_times: Vec<TrueTime>,
    /// True if the present life has accepted a connection.
    has_accepted: bool,
    /// The nodes to which it has sent packets during this wait.
    peers: NodeSet,
    /// True if it has got a packet during this wait.
    is_called: bool,
    assumed_start_time: Span,
    max_start_time: Span,
}

#[derive(Clone, Copy)]
enum Excuse {
    DamagedData,
    /// The program may do its work in short lives.
    OrderlyExits,
    /// Some servers print their line only when they first join a cluster.
    AcceptsConnections,
    AbsentPeer,
}

impl Excuse {
    const fn reason(self) -> &'static str {
        match self {
            Self::DamagedData => "a fault has damaged its synced data",
            Self::OrderlyExits => "it starts, and then exits with status 0",
            Self::AcceptsConnections => {
                "it accepts connections, and may print the line of `ready_when_prints` only at its first start"
            }
            Self::AbsentPeer => "it may need a node that stays broken",
        }
    }
}

impl Awaited {
    fn is_steady(&self, now: TrueTime) -> bool {
        self.ready_since.is_some_and(|since| now.since(since) >= STEADY_TIME)
    }

    fn keeps_running(&self, now: TrueTime) -> bool {
        let quiet_time = EXCUSED_TIME + self.assumed_start_time;
        self.exit_times.last().is_none_or(|at| now.since(*at) >= quiet_time)
    }

    /// Continues the name of the node.
    fn describe(&self, node: NodeId, now: TrueTime) -> String {
        let waited = Span::secs(now.since(self.since).as_nanos() / 1_000_000_000);
        match with_history(node, |history| history.latest_exit) {
            Some(exit) if !self.keeps_running(now) => format!(
                "never stays ready for {STEADY_TIME} after the faults: it ends {} in {waited}, and the last time it {}",
                match self.exit_times.len() {
                    1 => "once".to_owned(),
                    count => format!("{count} times"),
                },
                exit.ending
            ),
            _ => format!(
                "is not ready within {waited} after the faults: it {} after its restart, so it may hang",
                describe_missing_sign(node)
            ),
        }
    }
}

fn describe_missing_sign(node: NodeId) -> String {
    let sign = with_history(node, |history| history.version.program.ready.clone());
    sign.map_or_else(|| "is not ready".to_owned(), |sign| sign.describe_lack())
}

impl Recovery {
    pub(super) fn set_time(&mut self, now: TrueTime) {
        self.now = now;
        self.awaited.retain(|_, server| !server.is_steady(now));
    }

    pub(super) fn on_durable(&mut self, node: NodeId, place: DiskPlace) {
        self.durable_places.insert((node, place));
    }

    pub(super) fn on_damage(&mut self, node: NodeId, place: DiskPlace, harm: Harm) {
        // A program must cope with a torn sector that it has never synced, such as the new end of a log.
        if harm != Harm::Torn || self.durable_places.contains(&(node, place)) {
            self.damaged.insert(node);
        }
        if harm == Harm::Lost {
            self.on_lost_data(node);
        }
    }

    pub(super) fn on_lost_data(&mut self, node: NodeId) {
        self.damaged.insert(node);
        with_run(|run| run.with_lost_data.insert(node));
    }

    pub(super) fn on_calm(&mut self, healed: NodeSet, all: NodeSet) {
        self.calm_at = self.now;
        self.healed_servers = healed.intersection(with_run(|run| run.servers));
        self.unhealed = all.difference(healed);
    }

    /// Awaits a healed server that is down or has restarted.
    pub(super) fn await_start(&mut self, node: NodeId) {
        // Without this limit, servers that take turns to exit on purpose would keep the run going.
        if self.healed_servers.contains(node) && self.now.since(self.calm_at) < MAX_START_TIME {
            self.awaited.entry(node).or_insert(Awaited { since: self.now, ..Awaited::default() });
        }
        if let Some(server) = self.awaited.get_mut(&node) {
            server.ready_since = None;
            server.has_accepted = false;
        }
    }

    pub(super) fn on_exit(&mut self, node: NodeId) {
        self.await_start(node);
        if let Some(server) = self.awaited.get_mut(&node) {
            server.exit_times.push(self.now);
        }
    }

    pub(super) fn on_packet(&mut self, from: NodeId, to: NodeId) {
        if let Some(server) = self.awaited.get_mut(&from) {
            server.peers.insert(to);
        }
        if let Some(server) = self.awaited.get_mut(&to) {
            server.is_called = true;
        }
    }

    pub(super) fn see_state(&mut self, node: NodeId, process: &Process) {
        if process.has_accepted() {
            self.listeners.insert(node);
        }
        if process.has_finished() || process.waits_to_start() {
            self.awaited.remove(&node);
        } else if let Some(server) = self.awaited.get_mut(&node) {
            server.has_accepted = process.has_accepted();
            server.assumed_start_time = process.assumed_start_time();
            server.max_start_time = process.max_start_time();
            if process.is_ready() {
                server.ready_since.get_or_insert(self.now);
            }
        }
    }

    fn excuse_of(&self, node: NodeId, now: TrueTime) -> Option<Excuse> {
        let server = &self.awaited[&node];
        let keeps_running = server.keeps_running(now);
        let latest_exit = with_history(node, |history| history.latest_exit);
        let refusing = self.damaged.intersection(self.awaited.keys().copied().collect());
        let absent = self.unhealed.union(refusing);
        // A program that keeps running may wait for any node to call it.
        let missed = if keeps_running { absent } else { absent.intersection(server.peers) };
        if refusing.contains(node) {
            Some(Excuse::DamagedData)
        } else if !keeps_running && latest_exit.is_some_and(|exit| exit.is_orderly) {
            Some(Excuse::OrderlyExits)
        } else if keeps_running && server.has_accepted {
            Some(Excuse::AcceptsConnections)
        } else if !missed.is_empty() {
            Some(Excuse::AbsentPeer)
        } else {
            None
        }
    }

    fn is_given_up(&self, node: NodeId, now: TrueTime) -> bool {
        let server = &self.awaited[&node];
        let will_be_ready = server.ready_since.is_some() || server.assumed_start_time > Span::ZERO;
        let is_nearly_steady = will_be_ready && server.keeps_running(now);
        now.since(server.since) >= EXCUSED_TIME
            && !is_nearly_steady
            && self.excuse_of(node, now).is_some()
    }

    /// A server without an excuse also gets all the time that the other properties of the run allow.
    pub(super) fn is_settled(&self) -> bool {
        self.awaited.keys().all(|node| self.is_given_up(*node, self.now))
    }

    pub(super) fn needs_overtime(&self, now: TrueTime) -> bool {
        self.awaited.iter().any(|(node, server)| {
            let limit =
                MAX_START_TIME.max(server.max_start_time) + server.assumed_start_time + STEADY_TIME;
            let has_time = now.since(server.since) < limit;
            has_time && !server.is_steady(now) && !self.is_given_up(*node, now)
        })
    }

    pub(super) fn finish(&mut self, report: &mut Report) {
        for (&node, server) in &self.awaited {
            self.unready_count += 1;
            let host = with_history(node, |history| history.host.clone());
            if let Some(excuse) = self.excuse_of(node, self.now) {
                let reason = excuse.reason();
                report.note(format!(
                    "{host} is not ready after the faults; that is no failure, because {reason}"
                ));
                continue;
            }
            // A job that prepares the cluster may print its line only once, and then has nothing to do.
            let leaves_callers_waiting = self.listeners.contains(node) && server.is_called;
            if server.keeps_running(self.now) && !leaves_callers_waiting {
                report.untested(format!(
                    "{host} {} after its restart, so it may hang; if only its first start does that, use `ready_after` instead",
                    describe_missing_sign(node)
                ));
                continue;
            }
            let mut failure = failure_of(node, &server.describe(node, self.now));
            if let Some(at) = server.exit_times.first() {
                failure = failure.because(*at, node, "it ends although the faults are over");
            }
            report.fail(failure);
        }
    }
}
