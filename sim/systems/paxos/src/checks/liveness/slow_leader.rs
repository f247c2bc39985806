//! A part of V1: a fast majority replaces a slow leader.
//!
//! The check measures the true round trips of the election's questions while `delay` is the only kind of fault. A node is *slow*
//! for a peer if most of its answers to it take longer than the longest heartbeat round. A leader must be replaced if it is slow
//! for so many followers that the rest is no majority, and if all other nodes have normal delays and form a majority.
//!
//! A leader that was fast at its election, and was hit by a fault soon after, is not judged. Its followers cannot tell that from an
//! overload, which would hit each successor, too.

use crate::PaxosSettings;
use crate::properties::V1;
use interregnum_core::consensus::App;
use interregnum_core::paxos::{Ballot, Body, Message};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use std::collections::BTreeMap;

/// The mean rounds within which a slow leader must be replaced. A majority needs up to 48 of them to prove that it is fast.
const ROUNDS_UNTIL_REPLACED: u64 = 64;

/// The rounds after an election in which a slowness may be an overload.
const ROUNDS_OF_NEW_LEADER: u64 = 72;

/// The rounds for which a node must have been slow, so that all others know that.
const ROUNDS_UNTIL_KNOWN: u64 = 8;

/// The fewest rounds in which nodes can learn that another one is fast.
const ROUNDS_UNTIL_FAST: u64 = 12;

/// The highest surplus of late answers that is remembered.
const MAX_LATE_SURPLUS: u32 = 32;

/// A question is forgotten after this many further ones of the same node.
const KEPT_QUESTIONS: u64 = 256;

#[derive(Clone)]
pub(crate) struct SlowLeaderCheck {
    limits: Limits,
    /// For each present fault, true if it is a `delay`.
    faults: BTreeMap<u32, bool>,
    /// True once a node may be unable to lead, and in the calm phase.
    is_over: bool,
    is_measuring: bool,
    changed_at: TrueTime,
    /// The time of each question, by its sender and its number.
    asked_at: BTreeMap<(NodeId, u64), TrueTime>,
    nodes: NodeMap<NodeDelays>,
    /// The answers of the first node to the second one, if most of them are late.
    slow_links: BTreeMap<(NodeId, NodeId), SlowLink>,
    reign: Option<Reign>,
}

#[derive(Clone)]
struct Limits {
    shortest_round: Span,
    longest_round: Span,
    normal_round_trip: Span,
    replacement: Span,
}

#[derive(Clone, Copy)]
struct SlowLink {
    /// The number of late answers, less that of the other answers. It is positive.
    late_surplus: u32,
    /// The time of the first question that counts for it.
    since: TrueTime,
}

#[derive(Clone, Copy, Default)]
struct NodeDelays {
    /// The last time at which a round trip between this node and another follower took longer than normal.
    delayed_at: TrueTime,
    answered_at: TrueTime,
    /// The time of its last heartbeat as the leader.
    led_at: Option<TrueTime>,
}

#[derive(Clone)]
struct Reign {
    ballot: Ballot,
    began_at: TrueTime,
    was_fast: bool,
    may_seem_overloaded: bool,
}

impl SlowLeaderCheck {
    pub(crate) fn new(settings: &PaxosSettings, scenario: &Scenario) -> Self {
        let round = settings.heartbeat_range(scenario);
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        let grant = settings.lease.map_or(Span::ZERO, |lease| lease.grant.0);
        let mean_round = (round.min + round.max).mul_div_ceil(1, 2);
        let limits = Limits {
            shortest_round: round
                .min
                .mul_div_floor(1_000_000, 1_000_000 + u64::from(clock_error.0)),
            longest_round: clock_error.longest_real_time(round.max),
            normal_round_trip: scenario.network.delay.longest().times(2),
            replacement: clock_error
                .longest_real_time(mean_round.times(ROUNDS_UNTIL_REPLACED) + grant),
        };
        Self {
            limits,
            faults: BTreeMap::new(),
            is_over: false,
            is_measuring: false,
            changed_at: TrueTime::ZERO,
            asked_at: BTreeMap::new(),
            nodes: NodeMap::new(scenario.cluster.nodes, |_| NodeDelays::default()),
            slow_links: BTreeMap::new(),
            reign: None,
        }
    }

    fn on_change(&mut self, now: TrueTime) {
        let has_only_delays = self.faults.values().all(|is_delay| *is_delay);
        self.is_measuring = !self.is_over && !self.faults.is_empty() && has_only_delays;
        self.changed_at = now;
        if !self.is_measuring {
            self.asked_at.clear();
            self.slow_links.clear();
        }
        if let Some(reign) = &mut self.reign
            && now.since(reign.began_at) <= self.limits.longest_round.times(ROUNDS_OF_NEW_LEADER)
        {
            reign.may_seem_overloaded |= reign.was_fast;
        }
    }

    fn on_answer(&mut self, from: NodeId, to: NodeId, asked_at: TrueTime, now: TrueTime) {
        let round_trip = now.since(asked_at);
        let leader = self.reign.as_ref().map(|reign| reign.ballot.node);
        self.nodes[from].answered_at = now;
        // The round trips of a slow leader say nothing about its followers.
        if leader == Some(to) {
            return;
        }
        let new_link = SlowLink { late_surplus: 0, since: asked_at };
        let link = self.slow_links.entry((from, to)).or_insert(new_link);
        if round_trip > self.limits.longest_round {
            link.late_surplus = (link.late_surplus + 1).min(MAX_LATE_SURPLUS);
        } else if link.late_surplus > 1 {
            link.late_surplus -= 1;
        } else {
            self.slow_links.remove(&(from, to));
        }
        if round_trip > self.limits.normal_round_trip && leader != Some(from) {
            self.nodes[from].delayed_at = now;
            self.nodes[to].delayed_at = now;
        }
    }

    /// Returns the time since which the node has been slow for so many peers that the rest is no majority.
    fn slow_since(&self, node: NodeId, member_count: u32) -> Option<TrueTime> {
        let links = self.slow_links.range((node, NodeId(0))..=(node, NodeId(u8::MAX)));
        let mut times = Vec::from_iter(links.map(|(_, link)| link.since));
        times.sort_unstable();
        let spare_count = member_count - (member_count / 2 + 1);
        times.get(spare_count as usize).copied()
    }

    fn begin_reign(&mut self, ballot: Ballot, now: TrueTime, member_count: u32) {
        let known_time = self.limits.longest_round.times(ROUNDS_UNTIL_KNOWN);
        let leader = self.nodes[ballot.node];
        let was_slow = self
            .slow_since(ballot.node, member_count)
            .is_some_and(|since| now.since(since) > known_time);
        // After the start, and after an earlier leadership, a node must first prove that it is fast.
        let proving_time = now.since(leader.led_at.unwrap_or(TrueTime::ZERO));
        let was_fast =
            !was_slow && proving_time > self.limits.shortest_round.times(ROUNDS_UNTIL_FAST);
        let may_seem_overloaded = was_fast && !self.faults.is_empty();
        self.reign = Some(Reign { ballot, began_at: now, was_fast, may_seem_overloaded });
    }

    /// Returns a failure if the leader, which sends a heartbeat now, should have been replaced.
    fn judge_leader(&self, now: TrueTime, member_count: u32) -> Option<Failure> {
        let reign = self.reign.as_ref().filter(|reign| !reign.may_seem_overloaded)?;
        let leader = reign.ballot.node;
        let mut since =
            self.slow_since(leader, member_count)?.max(self.changed_at).max(reign.began_at);
        let mut others = NodeSet::EMPTY;
        for (node, delays) in self.nodes.iter() {
            if node != leader && delays.answered_at > self.changed_at {
                others.insert(node);
                since = since.max(delays.delayed_at);
            }
        }
        let Limits { longest_round, replacement, .. } = self.limits;
        if others.len() <= member_count / 2 || now.since(since) <= replacement {
            return None;
        }
        let description = format!(
            "{leader} still leads, although most of its answers since {since} took longer than {longest_round}, and {others} are fast; \
             a slow leader must be replaced within {replacement}"
        );
        let mut failure = Failure::new(&V1, description);
        failure.nodes.insert(leader);
        Some(failure)
    }
}

/// A search has no delays, so this check tells none of its states apart.
impl StableHash for SlowLeaderCheck {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<A: App, M: Machine<Message = Message<A>>> CheckRule<M> for SlowLeaderCheck {
    const PROPERTIES: &[Property] = &[V1];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Sent,
        EventKind::Delivered,
        EventKind::Dropped,
        EventKind::FaultBegan,
        EventKind::FaultEnded,
        EventKind::Booted,
        EventKind::Resumed,
        EventKind::Halted,
        EventKind::Damaged,
        EventKind::Replaced,
        EventKind::Calm,
    ]);

    #[inline]
    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let now = view.now();
        match *event {
            Event::Sent { message, from, .. } => match message.body {
                Body::Prepare { ballot, .. }
                    if self.reign.as_ref().is_none_or(|it| it.ballot < ballot) =>
                {
                    self.begin_reign(ballot, now, view.nodes().len());
                }
                Body::Heartbeat { ballot, .. } => {
                    let is_newest = self.reign.as_ref().is_some_and(|it| it.ballot == ballot);
                    if is_newest {
                        self.nodes[ballot.node].led_at = Some(now);
                    }
                    if self.is_measuring
                        && is_newest
                        && let Some(failure) = self.judge_leader(now, view.nodes().len())
                    {
                        judge.exercised(&V1);
                        judge.fail(failure);
                    }
                }
                Body::Ask { round } if self.is_measuring => {
                    self.asked_at.insert((from.node, round), now);
                    self.asked_at.remove(&(from.node, round.wrapping_sub(KEPT_QUESTIONS)));
                }
                _ => {}
            },
            Event::Delivered { from, to, message, .. } => {
                if self.is_measuring
                    && let Body::Tell { round, .. } = message.body
                    && let Some(asked_at) = self.asked_at.get(&(to.node, round))
                {
                    self.on_answer(from.node, to.node, *asked_at, now);
                }
            }
            // A lost message keeps a node from proving that it is fast.
            Event::Dropped { .. } => self.changed_at = now,
            Event::FaultBegan { index, kind, .. } => {
                self.faults.insert(index, kind == ChaosKind::Delay.field());
                self.on_change(now);
            }
            Event::FaultEnded { index, .. } => {
                self.faults.remove(&index);
                self.on_change(now);
            }
            Event::Booted { .. } => self.on_change(now),
            // The node may learn only now of an election during its pause.
            Event::Resumed { .. } => {
                if let Some(reign) = &mut self.reign {
                    reign.began_at = now;
                    reign.was_fast = true;
                }
                self.on_change(now);
            }
            _ => {
                self.is_over = true;
                self.on_change(now);
            }
        }
    }
}
