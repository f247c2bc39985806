//! Follows the healed servers that must become ready again after the faults. The run and its last commands wait for them.
//!
//! A server that has restarted is *awaited* until it has stayed ready for [`STEADY_TIME`] in the calm phase. If a correct server
//! could behave in the same way, the server has an [`Excuse`], and the wait is shorter.

use crate::kernel::Ending;
use crate::node::description::program::MAX_START_TIME;
use crate::node::life::machine::Process;
use interregnum_core::{DiskPlace, NodeId, NodeSet, Span};
use interregnum_sim::cluster::event::Harm;
use std::collections::{BTreeMap, BTreeSet};

/// The time for which a server must stay ready. Many servers read their data or join their cluster only after their line.
pub(crate) const STEADY_TIME: Span = Span::secs(3);
/// The time for which a run waits for a server with an excuse. After a partition of 20 s, TCP can be silent for 13 s.
const EXCUSED_TIME: Span = Span::secs(20);

#[derive(Default)]
pub(crate) struct Recovery {
    /// The time of the latest event or step.
    now: Span,
    calm_at: Span,
    /// The nodes whose programs are not clients of a workload.
    servers: NodeSet,
    /// Empty before the calm phase.
    healed_servers: NodeSet,
    unhealed: NodeSet,
    /// The nodes whose synced data a fault has damaged.
    damaged: NodeSet,
    /// Those from which it has taken the data without a trace that their kernel could notice.
    with_lost_data: NodeSet,
    /// The nodes that have accepted a connection in any of their lives.
    listeners: NodeSet,
    durable_places: BTreeSet<(NodeId, DiskPlace)>,
    awaited: BTreeMap<NodeId, Awaited>,
    latest_exits: BTreeMap<NodeId, Exit>,
    /// The first fatal signal that has ended the program of each node.
    pub(crate) fatal_endings: BTreeMap<NodeId, Ending>,
    pub(crate) exit_count: u64,
    /// The number of processes that a fault of an instruction or `abort` has ended.
    pub(crate) crash_count: u64,
}

/// An end of a program that no fault has asked for.
#[derive(Clone, Copy)]
pub(crate) struct Exit {
    pub(crate) ending: Ending,
    /// True if the program was ready, and its status is 0.
    pub(crate) is_orderly: bool,
}

/// A server that is still awaited.
pub(crate) struct UnreadyServer {
    pub(crate) node: NodeId,
    pub(crate) waited: Span,
    pub(crate) excuse: Option<Excuse>,
    /// The times at which the program has ended during this wait.
    pub(crate) exit_times: Vec<Span>,
    pub(crate) latest_exit: Option<Exit>,
    /// True if the last of those times is long ago.
    pub(crate) keeps_running: bool,
    /// True if it has accepted connections in some life, and has got a packet during this wait.
    pub(crate) leaves_callers_waiting: bool,
}

#[derive(Default)]
struct Awaited {
    since: Span,
    ready_since: Option<Span>,
    /// The times at which the program has ended during this wait.
    exit_times: Vec<Span>,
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
pub(crate) enum Excuse {
    DamagedData,
    /// The program may do its work in short lives.
    OrderlyExits,
    /// Some servers print their line only when they first join a cluster.
    AcceptsConnections,
    AbsentPeer,
}

impl Awaited {
    fn is_steady(&self, now: Span) -> bool {
        self.ready_since.is_some_and(|since| now - since >= STEADY_TIME)
    }

    fn keeps_running(&self, now: Span) -> bool {
        let quiet_time = EXCUSED_TIME + self.assumed_start_time;
        self.exit_times.last().is_none_or(|at| now - *at >= quiet_time)
    }
}

impl Recovery {
    pub(crate) fn add_server(&mut self, node: NodeId) {
        self.servers.insert(node);
    }

    pub(crate) fn on_exit(&mut self, node: NodeId, exit: Exit) {
        self.latest_exits.insert(node, exit);
        self.exit_count += 1;
        if let Ending::Killed(libc::SIGSEGV | libc::SIGBUS | libc::SIGFPE | libc::SIGILL) =
            exit.ending
        {
            self.fatal_endings.entry(node).or_insert(exit.ending);
        }
    }

    pub(crate) fn latest_exit(&self, node: NodeId) -> Option<Exit> {
        self.latest_exits.get(&node).copied()
    }

    pub(crate) fn has_lost_data(&self, node: NodeId) -> bool {
        self.with_lost_data.contains(node)
    }

    pub(crate) fn set_time(&mut self, now: Span) {
        self.now = now;
        self.awaited.retain(|_, server| !server.is_steady(now));
    }

    pub(crate) fn on_durable(&mut self, node: NodeId, place: DiskPlace) {
        self.durable_places.insert((node, place));
    }

    pub(crate) fn on_damage(&mut self, node: NodeId, place: DiskPlace, harm: Harm) {
        // A program must cope with a torn sector that it has never synced, such as the new end of a log.
        if harm != Harm::Torn || self.durable_places.contains(&(node, place)) {
            self.damaged.insert(node);
        }
        if harm == Harm::Lost {
            self.on_lost_data(node);
        }
    }

    pub(crate) fn on_lost_data(&mut self, node: NodeId) {
        self.damaged.insert(node);
        self.with_lost_data.insert(node);
    }

    pub(crate) fn on_calm(&mut self, healed: NodeSet, all: NodeSet) {
        self.calm_at = self.now;
        self.healed_servers = healed.intersection(self.servers);
        self.unhealed = all.difference(healed);
    }

    /// Awaits a healed server that is down or has restarted.
    pub(crate) fn await_start(&mut self, node: NodeId) {
        // Without this limit, servers that take turns to exit on purpose would keep the run going.
        if self.healed_servers.contains(node) && self.now - self.calm_at < MAX_START_TIME {
            self.awaited.entry(node).or_insert(Awaited { since: self.now, ..Awaited::default() });
        }
        if let Some(server) = self.awaited.get_mut(&node) {
            server.ready_since = None;
            server.has_accepted = false;
        }
    }

    pub(crate) fn on_halt(&mut self, node: NodeId) {
        self.await_start(node);
        if let Some(server) = self.awaited.get_mut(&node) {
            server.exit_times.push(self.now);
        }
    }

    pub(crate) fn on_packet(&mut self, from: NodeId, to: NodeId) {
        if let Some(server) = self.awaited.get_mut(&from) {
            server.peers.insert(to);
        }
        if let Some(server) = self.awaited.get_mut(&to) {
            server.is_called = true;
        }
    }

    pub(crate) fn see_state(&mut self, node: NodeId, process: &Process) {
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

    fn excuse_of(&self, node: NodeId, now: Span) -> Option<Excuse> {
        let server = &self.awaited[&node];
        let keeps_running = server.keeps_running(now);
        let latest_exit = self.latest_exits.get(&node);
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

    fn is_given_up(&self, node: NodeId, now: Span) -> bool {
        let server = &self.awaited[&node];
        let will_be_ready = server.ready_since.is_some() || server.assumed_start_time > Span::ZERO;
        let is_nearly_steady = will_be_ready && server.keeps_running(now);
        now - server.since >= EXCUSED_TIME
            && !is_nearly_steady
            && self.excuse_of(node, now).is_some()
    }

    /// A server without an excuse also gets all the time that the other properties of the run allow.
    pub(crate) fn is_settled(&self) -> bool {
        self.awaited.keys().all(|node| self.is_given_up(*node, self.now))
    }

    pub(crate) fn needs_overtime(&self, now: Span) -> bool {
        self.awaited.iter().any(|(node, server)| {
            let limit =
                MAX_START_TIME.max(server.max_start_time) + server.assumed_start_time + STEADY_TIME;
            let has_time = now - server.since < limit;
            has_time && !server.is_steady(now) && !self.is_given_up(*node, now)
        })
    }

    pub(crate) fn unready_servers(&self) -> Vec<UnreadyServer> {
        let mut servers = Vec::new();
        for (&node, server) in &self.awaited {
            servers.push(UnreadyServer {
                node,
                waited: self.now - server.since,
                excuse: self.excuse_of(node, self.now),
                exit_times: server.exit_times.clone(),
                latest_exit: self.latest_exits.get(&node).copied(),
                keeps_running: server.keeps_running(self.now),
                leaves_callers_waiting: self.listeners.contains(node) && server.is_called,
            });
        }
        servers
    }
}
