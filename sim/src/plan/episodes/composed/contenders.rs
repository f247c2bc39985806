//! Episodes for nodes that contend for a role or a lock through other servers, as the users of a library for elections do.
//!
//! The bugs of such libraries lie in one rare path, and leave a wrong state in one process. Any later fault of that process
//! cures it, so these runs have very few faults.

use super::Composer;
use super::aim::target_of;
use crate::plan::episodes::script::{AtSeam, holder_of, reached_by, when};
use crate::plan::spread::Spread;
use crate::plan::survey::ProgramEvent;
use crate::scenario::{ChaosKind, Fault, SeamTrigger, Target};
use interregnum_core::{NodeSet, Span};

#[derive(Clone, Copy)]
enum Episode {
    CalmReign,
    CandidateAway(&'static str),
    /// The leader cannot look at its clock while it is away.
    LeaderPaused(&'static str),
    LeaderIsolated(&'static str),
    Resets,
}

#[derive(Clone, Copy)]
struct Contenders {
    kind: &'static str,
    nodes: NodeSet,
    /// `None` for the clients of a lock.
    role: Option<&'static str>,
}

impl Composer<'_> {
    /// Returns the description of the episodes, or `None` if this run gets the usual ones.
    pub(super) fn add_episodes_of_contenders(
        &mut self,
        mut spread: Spread,
    ) -> Option<&'static str> {
        let contenders = self.contenders()?;
        // Half of the runs get the usual episodes.
        let mut weights = vec![(Some(Episode::CalmReign), 1), (None, 8)];
        match contenders.role {
            Some(role) => weights.extend([
                (Some(Episode::LeaderPaused(role)), 2),
                (Some(Episode::CandidateAway(role)), 2),
                (Some(Episode::Resets), 2),
                (Some(Episode::LeaderIsolated(role)), 1),
            ]),
            None => weights.push((Some(Episode::Resets), 7)),
        }
        let length = self.script.cluster.chaos_length;
        let description = match spread.choose(&weights)?? {
            Episode::CalmReign => {
                // Some states arise only after a lease has been renewed several times.
                self.calm_until =
                    self.script.rng.between(length.mul_div_floor(1, 3), length.mul_div_floor(2, 3));
                self.add_series(None);
                "a long calm reign first"
            }
            Episode::CandidateAway(role) => {
                self.keep_candidate_away(contenders.kind, role);
                "a candidate stays away"
            }
            Episode::LeaderPaused(role) => {
                self.keep_leader_away(Fault::pause(holder_of(role)));
                "the leader is paused"
            }
            Episode::LeaderIsolated(role) => {
                self.keep_leader_away(Fault::isolate(holder_of(role)));
                "the leader is cut off"
            }
            Episode::Resets => {
                self.reset_each_once(contenders.nodes);
                "one reset for each contender"
            }
        };
        // The test may not allow these kinds of faults.
        (!self.script.faults.is_empty()).then_some(description)
    }

    /// Returns the clients of a lock, or in a test without clients the last kind with a role.
    fn contenders(&self) -> Option<Contenders> {
        let cluster = self.script.cluster;
        if let Some(kind) = cluster.named_kinds.iter().find(|kind| kind.is_client) {
            let clients = Contenders { kind: kind.name, nodes: kind.nodes, role: None };
            return (kind.nodes.len() > 1 && !cluster.may_spare_clients).then_some(clients);
        }
        // The store of an election may have a role, too. It comes first in the file, because the candidates wait for it.
        for kind in cluster.named_kinds.iter().rev() {
            if kind.nodes.len() < 2 || self.groups.len() < 2 {
                continue;
            }
            for moment in self.moments.iter().filter(|moment| moment.nodes == kind.nodes) {
                if let ProgramEvent::Role { name, .. } = moment.event {
                    let role = Some(name);
                    return Some(Contenders { kind: kind.name, nodes: kind.nodes, role });
                }
            }
        }
        None
    }

    /// A candidate loses its session or its place in the queue, while the leader is left alone. It may learn of that only when
    /// the leader has gone.
    fn keep_candidate_away(&mut self, kind: &str, role: &str) {
        let length = self.script.cluster.chaos_length;
        let other_than = Some(Box::new(role.into()));
        let candidate = Target::Any { word: kind.to_owned(), other_than };
        let fault = if self.script.percent(70) {
            Fault::isolate(candidate)
        } else {
            Fault::pause(candidate)
        };
        self.script.wait_within(length.mul_div_floor(1, 5));
        let away = self.script.rng.between(length.mul_div_floor(1, 4), length.mul_div_floor(3, 5));
        self.script.add(fault, away);
        self.script.wait(away);
        self.script.wait_within(length - self.script.now);
        if self.script.percent(60) {
            self.script.add(Fault::crash(holder_of(role)), self.timeout);
        }
    }

    /// The leader returns after another candidate has won. Nothing then keeps it from going on as if it still led.
    fn keep_leader_away(&mut self, fault: Fault) {
        self.script.wait_within(self.script.cluster.chaos_length.mul_div_floor(1, 3));
        let failover = self.failover_time();
        let away =
            self.script.rng.between(failover.mul_div_floor(3, 2), failover.mul_div_floor(5, 2));
        self.script.add(fault, away);
    }

    /// Each contender loses one request or one reply, and is spared afterwards.
    fn reset_each_once(&mut self, contenders: NodeSet) {
        let cluster = self.script.cluster;
        for node in contenders.iter() {
            let own = NodeSet::from_iter([node]);
            let (senders, receiver) = if self.script.percent(50) {
                (own, "all".to_owned())
            } else {
                (cluster.servers.difference(contenders), self.name_of(own))
            };
            let reset = self.fault_of(ChaosKind::TcpReset, target_of(own));
            let seam = SeamTrigger::send_to(&receiver);
            let nth = self.script.up_to(3);
            let reset = when(reset, AtSeam::after(&seam), nth, cluster.chaos_length);
            let reset = reached_by(reset, target_of(senders));
            self.script.now = Span::ZERO;
            self.script.wait_within(cluster.chaos_length.mul_div_floor(2, 3));
            // It lasts until the packet has arrived, but not until the next attempt.
            self.script.add(reset, cluster.round_trip.times(2));
        }
    }
}
