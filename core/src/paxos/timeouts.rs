//! Adapts the heartbeat rounds to a slow cluster.
//!
//! The timer of a node always has the configured length, a *tick*. A round usually lasts one tick. But if recent answers of a
//! node came late, the round waits for that node, up to twice as long as those answers took. A round ends at the first tick
//! at which a majority and the leader have answered. So rounds are as long as the cluster needs, and they are short again as
//! soon as it is fast. All other timeouts count rounds, and adapt with them.
//!
//! Only a late answer makes a timeout grow. Silence does not, so a crash is noticed as early as ever.
//!
//! **Slow disks.** If a sync has outlasted its timeout, the node doubles that timeout. From then on it answers each question
//! only after a sync, until one of these syncs is fast. To the other nodes, a slow disk therefore looks like a slow link. They
//! wait for the node if they need it, and go on without it otherwise.
//!
//! Safety does not depend on this file.

use super::message::{Ballot, Body, Ticket, Timer};
use super::rules::Rules;
use super::slow_leader::{LeaderSpeed, Punctuality};
use super::{Config, Paxos};
use crate::behaviour::{Adaptation, FIXED_TIMING};
use crate::consensus::App;
use crate::recent_peak::RecentPeak;
use crate::{Context, NodeId, NodeMap, NodeSet};
use alloc::collections::VecDeque;

/// The ticks between two questions within a long round. The first question may have been lost, or the cluster may be fast
/// again. More questions would add to the load of busy nodes.
const TICKS_BETWEEN_ASKS: u64 = 3;

/// The ticks without any answer after which a slow node counts as gone. However slow a node is, its answers are about as far
/// apart as the questions.
const MAX_SILENT_TICKS: u64 = 2 * TICKS_BETWEEN_ASKS + 1;

/// The ticks for which a round waits for a slow leader, in addition to twice the time that a majority has needed. A leader
/// has more work than other nodes. `slow_leader` decides how long such waits may go on.
const EXTRA_TICKS_FOR_LEADER: u64 = 4;

/// A promise of a slow node takes at most this many times as long as its answers. It syncs two copies, and may first have to
/// complete both copies of an earlier promise.
const LAGS_OF_A_PROMISE: u64 = 6;

/// The most questions of each node that wait for a slow disk.
const MAX_DEFERRED_ASKS: usize = 32;

/// The measured speed of the other nodes and of this node's disk.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Timeouts {
    peers: NodeMap<Peer>,
    /// The number of the present tick within its round, from 1.
    pub(super) tick_of_round: u64,
    /// The tick of this round at which a majority had answered.
    majority_tick: Option<u64>,
    /// The ticks for which a sync may take while the disk is slow, or 0 if it is fast.
    pub(super) disk_timeout: u32,
    /// The questions that wait for a sync each, oldest first.
    deferred_asks: VecDeque<DeferredAsk>,
    leader_speed: LeaderSpeed,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Peer {
    /// The tick of the latest question that the node has answered.
    answered_tick: u64,
    /// The ticks that have ended since that answer came.
    silent_ticks: u64,
    /// The ticks by which its recent answers were late.
    lag: RecentPeak<16>,
    punctuality: Punctuality,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct DeferredAsk {
    from: NodeId,
    /// The number that the answer must repeat.
    round: u64,
    /// This node's tick at which the question arrived.
    arrival_tick: u64,
}

impl Timeouts {
    pub(super) fn new(node_count: u8) -> Self {
        let unheard = Peer { silent_ticks: u64::MAX, ..Peer::default() };
        Self {
            peers: NodeMap::new(node_count, |_| unheard),
            tick_of_round: 1,
            majority_tick: None,
            disk_timeout: 0,
            deferred_asks: VecDeque::new(),
            leader_speed: LeaderSpeed::NO_LEADER,
        }
    }

    /// Ignores the answers to all questions up to this tick.
    pub(super) fn ignore_answers_upto(&mut self, tick: u64) {
        for (_, peer) in self.peers.iter_mut() {
            peer.answered_tick = tick;
        }
    }

    pub(super) const fn begin_round(&mut self) {
        self.tick_of_round = 1;
        self.majority_tick = None;
    }

    /// Records an answer to the question of `tick`. Returns false if the node has already answered a later question.
    pub(super) fn on_answer(&mut self, from: NodeId, tick: u64) -> bool {
        let peer = &mut self.peers[from];
        if tick > peer.answered_tick {
            peer.answered_tick = tick;
            peer.silent_ticks = 0;
        }
        tick == peer.answered_tick
    }

    /// Measures the answers that came during `tick`. Only the latest answer of each node counts, so a node that resumes after a
    /// pause and answers all questions at once is not slow.
    fn end_tick(&mut self, tick: u64) {
        for (_, peer) in self.peers.iter_mut() {
            let lag = (peer.silent_ticks == 0).then(|| tick - peer.answered_tick);
            if let Some(lag) = lag {
                peer.lag.add(lag);
            }
            peer.punctuality.end_tick(lag, self.tick_of_round == 1);
            peer.silent_ticks = peer.silent_ticks.saturating_add(1);
        }
    }

    pub(super) fn has_punctual_peer(&self) -> bool {
        self.peers.iter().any(|(_, peer)| peer.punctuality.is_punctual())
    }

    pub(super) fn is_heard(&self, node: NodeId) -> bool {
        self.peers[node].silent_ticks <= MAX_SILENT_TICKS
    }

    /// Returns true if this round has waited for a majority, or if this node's disk is slow.
    pub(super) fn is_own_round_slow(&self) -> bool {
        self.majority_tick.is_some_and(|tick| tick > 1) || self.disk_timeout > 0
    }

    /// Judges the elected leader at the end of a tick. Returns true if a fast majority should replace it.
    fn is_leader_too_slow(&mut self, elected: Ballot, me: NodeId, members: NodeSet) -> bool {
        // The last promise may belong to a member of an earlier era.
        if elected.is_none() || !members.contains(elected.node) {
            return false;
        }
        let previous = self.leader_speed.elected;
        if previous != elected && !previous.is_none() {
            self.peers[previous.node].punctuality.on_replaced();
        }
        let peers = &self.peers;
        let is_majority = |has_speed: fn(Punctuality) -> bool| {
            let nodes =
                members.iter().filter(|node| *node == me || has_speed(peers[*node].punctuality));
            nodes.collect::<NodeSet>().is_majority_of(members)
        };
        let leader = peers[elected.node].punctuality;
        self.leader_speed.end_tick(elected, leader, || is_majority(Punctuality::is_timely))
            && is_majority(Punctuality::is_fast)
    }

    /// Returns the nodes that are slow, and whose answers may still come in this round.
    ///
    /// If no node answers at all, the slowness may have grown. Long rounds are harmless then, because no other node hears this
    /// one's view.
    fn slow_nodes(&self) -> NodeSet {
        let is_heard = |peer: &Peer| peer.silent_ticks <= MAX_SILENT_TICKS;
        let hears_any = self.peers.iter().any(|(_, peer)| is_heard(peer));
        let mut nodes = NodeSet::EMPTY;
        for (node, peer) in self.peers.iter() {
            if self.tick_of_round <= 2 * peer.lag.get() && (is_heard(peer) || !hears_any) {
                nodes.insert(node);
            }
        }
        nodes
    }

    /// Returns true if the round needs another tick. `awaited_leader` is the other node that is elected, if any.
    fn must_wait(
        &mut self,
        answered: NodeSet,
        is_majority: bool,
        awaited_leader: Option<NodeId>,
    ) -> bool {
        let awaited = self.slow_nodes().difference(answered);
        if !is_majority {
            return !awaited.is_empty();
        }
        let majority_tick = *self.majority_tick.get_or_insert(self.tick_of_round);
        awaited_leader.is_some_and(|leader| awaited.contains(leader))
            && self.tick_of_round < 2 * majority_tick + EXTRA_TICKS_FOR_LEADER
    }
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Returns true unless a search, a setting or a planted bug keeps the timing fixed. Each call counts as an act of that bug, so it is
    /// made only if the answer matters.
    pub(super) fn adapts(config: &Config<R>, cx: &mut Context<'_, Self>) -> bool {
        !config.is_searched && config.adaptation != Adaptation::Fixed && !cx.has_bug(FIXED_TIMING)
    }

    /// Returns true unless slow nodes may lead. As with [`Self::adapts`], a call is made only if the answer matters.
    pub(super) fn avoids_slow_leaders(config: &Config<R>, cx: &mut Context<'_, Self>) -> bool {
        config.adaptation <= Adaptation::KeepsStuckLeader
            && Self::adapts(config, cx)
            && !cx.has_bug("keeps-slow-leader")
    }

    /// Returns true unless a search or the recording of an earlier release needs the behaviour of version 0.1.5.
    pub(super) fn has_newest_timing(config: &Config<R>) -> bool {
        !config.is_searched && config.adaptation == Adaptation::Full
    }

    /// Returns true if a proposer that lacks data should keep its ballot, although it is `overdue_rounds` beyond its usual
    /// limit. A slow node may be the only one with that data, and each new ballot would make its promise begin again.
    pub(super) fn awaits_slow_promise(
        &self,
        config: &Config<R>,
        overdue_rounds: u32,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        let timeouts = &self.election.timeouts;
        let overdue_ticks = u64::from(overdue_rounds) * timeouts.tick_of_round;
        let answered = self.nodes_that_answered_prepare();
        let may_still_promise = |(node, peer): (NodeId, &Peer)| {
            !answered.contains(node)
                && peer.silent_ticks <= MAX_SILENT_TICKS
                && overdue_ticks < LAGS_OF_A_PROMISE * peer.lag.get()
        };
        timeouts.peers.iter().any(may_still_promise)
            && config.adaptation <= Adaptation::KeepsStuckLeader
            && Self::adapts(config, cx)
    }

    #[cfg(feature = "leadership")]
    pub(crate) fn heard_nodes(&self) -> NodeSet {
        let timeouts = &self.election.timeouts;
        timeouts
            .peers
            .iter()
            .map(|(node, _)| node)
            .filter(|node| timeouts.is_heard(*node))
            .collect()
    }

    /// Ends a tick, and the round too unless it waits for slow nodes.
    #[inline(never)]
    pub(super) fn on_tick(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        self.acceptor.on_tick();
        self.snapshots.transfers.end_tick();
        self.snapshots.cut_entries.end_tick();
        self.election.timeouts.end_tick(self.election.tick);
        let me = config.me();
        let elected = self.election.elected;
        let mut leader = (!elected.is_none() && elected.node != me).then_some(elected.node);
        if self.election.timeouts.is_leader_too_slow(elected, me, config.members())
            && Self::avoids_slow_leaders(config, cx)
        {
            cx.probe("paxos/slow-leader-ignored");
            self.election.ignore_answer(elected.node);
            leader = None;
        }
        let mut answered = self.election.answered_nodes();
        if self.is_fit_to_lead(config) {
            answered.insert(me);
        }
        let is_majority = answered.is_majority_of(config.members());
        if self.election.timeouts.must_wait(answered, is_majority, leader)
            && Self::adapts(config, cx)
        {
            self.extend_round(config, cx);
        } else {
            self.on_round_end(config, cx);
        }
    }

    fn extend_round(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        cx.probe("paxos/round-extended");
        self.election.tick = self.election.tick.saturating_add(1);
        if self.election.timeouts.tick_of_round.is_multiple_of(TICKS_BETWEEN_ASKS) {
            self.send_heartbeat(config, cx);
            Self::broadcast(config, &Body::Ask { round: self.election.tick }, cx);
        }
        self.election.timeouts.tick_of_round += 1;
        cx.arm(Timer::Round, config.settings().heartbeat);
    }

    /// Handles a sync that has completed after the disk seemed to hang.
    #[cold]
    pub(super) fn on_late_sync(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        if Self::adapts(config, cx) && !cx.has_bug("gives-up-on-slow-disk") {
            cx.probe("paxos/slow-disk");
            self.election.timeouts.disk_timeout =
                self.acceptor.stalled_tick_count.saturating_mul(2);
        }
    }

    /// Requests a sync, after which the question of `from` is answered.
    pub(super) fn defer_ask(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        round: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let asks = &mut self.election.timeouts.deferred_asks;
        if asks.len() < MAX_DEFERRED_ASKS * usize::from(config.settings().members) {
            asks.push_back(DeferredAsk { from, round, arrival_tick: self.election.tick });
            self.acceptor.sync(Ticket::Booted, cx);
        }
    }

    /// Answers the question that has waited for this sync.
    pub(super) fn answer_deferred_ask(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let timeouts = &mut self.election.timeouts;
        let Some(ask) = timeouts.deferred_asks.pop_front() else { return };
        // The margin keeps a disk near its usual timeout from counting as fast and as slow in turn.
        let ticks_if_fast = u64::from(config.settings().stall_rounds.saturating_sub(2));
        if self.election.tick - ask.arrival_tick <= ticks_if_fast {
            timeouts.disk_timeout = 0;
        }
        self.tell(config, ask.from, ask.round, cx);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADER: NodeId = NodeId(1);
    const OTHER: NodeId = NodeId(2);

    /// Returns the timeouts of node 0 after a tick in which both other nodes answered a question that was `lag` ticks old.
    fn after_answers(lag: u64) -> Timeouts {
        let mut timeouts = Timeouts::new(3);
        timeouts.on_answer(LEADER, 100 - lag);
        timeouts.on_answer(OTHER, 100 - lag);
        timeouts.end_tick(100);
        timeouts
    }

    /// Returns the ticks of a round in which only these nodes answer, at once.
    fn length_of_round(mut timeouts: Timeouts, answering: &[NodeId]) -> u64 {
        let answered = answering.iter().copied().collect();
        for tick in 101..1_000 {
            for node in answering {
                timeouts.on_answer(*node, tick);
            }
            timeouts.end_tick(tick);
            if !timeouts.must_wait(answered, !answering.is_empty(), Some(LEADER)) {
                break;
            }
            timeouts.tick_of_round += 1;
        }
        timeouts.tick_of_round
    }

    #[test]
    fn only_late_answers_lengthen_a_round() {
        assert_eq!(length_of_round(after_answers(0), &[]), 1);
        assert_eq!(length_of_round(after_answers(20), &[]), 41);
    }

    #[test]
    fn a_round_is_short_as_soon_as_the_answers_are_fast() {
        assert_eq!(length_of_round(after_answers(20), &[LEADER]), 1);
    }

    #[test]
    fn a_fast_majority_does_not_wait_long_for_its_leader() {
        assert_eq!(length_of_round(after_answers(20), &[OTHER]), 6);
    }
}
