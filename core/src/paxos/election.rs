//! Leader election: in each heartbeat round, every node asks every other node for its view of the leadership.
//!
//! A *heartbeat round* is the time between two such questions. It has nothing to do with the round of a ballot.
//! There is no separate election timeout.
//!
//! The algorithm follows Omni-Paxos. Each node knows one ballot as *elected*. It is *happy* if the ballot's
//! owner answered and is happy itself, or if it owns the ballot and reaches a majority. A node takes over only
//! if it reaches a majority, is unhappy, and no node that answered is happy. Leadership therefore stays stable
//! when links between pairs of nodes fail. A leader that lost its majority is replaced, even if some nodes still
//! hear it.
//!
//! A node whose disk hangs neither votes for itself nor runs for leader. It also does not answer other nodes,
//! which would otherwise count on promises that it cannot give.
//!
//! A proposer may wait too long for a snapshot, or for nodes that still hold entries lost elsewhere. It then
//! gives up and does not run again for some rounds, because another node may reach the missing nodes or not
//! need them.
//!
//! The answers of a round are as old as the round. So a node that has meanwhile promised another node's ballot does not run:
//! otherwise each node would depose the one whose round ended just before its own.
//!
//! A node whose round was slow waits for one more round before it runs, so that a faster node wins if there is one.
//!
//! Safety does not depend on this file. Time is counted in rounds. The host chooses their lengths at random
//! within the configured range, and a slow cluster extends them (`timeouts`).

use super::message::{Ballot, Body, Timer};
use super::rules::{ReplyCount, Rules};
use super::stuck_leader::Usefulness;
use super::timeouts::Timeouts;
use super::{Config, Paxos, Role, StepDownReason};
use crate::behaviour::RUNS_AFTER_PROMISE;
use crate::consensus::{App, LogSlot};
use crate::{Context, NodeId, NodeMap, NodeSet, StableHash};

/// The rounds for which a node that has been of no use waits before it runs. The others notice within two that it has given up,
/// and a slow one waits for a third.
const ROUNDS_OF_YIELDING: u32 = 4;

/// The distance between the first ticks of two lives of a node.
const TICKS_OF_LIFE: u64 = 1_000_000;

/// This node's view of the election.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Election {
    /// The number of the current tick. Each question names its tick.
    pub(super) tick: u64,
    /// The measured speed of the cluster. It has no effect in a search, which never extends a round.
    #[stable_hash(skip)]
    pub(super) timeouts: Timeouts,
    #[stable_hash(skip)]
    pub(super) usefulness: Usefulness,
    /// False if the node may have forgotten which ballots it used.
    pub(super) may_lead: bool,
    /// The ballot in which this node leads or intends to lead, if any.
    pub(super) candidacy: Ballot,
    /// The highest ballot known to be elected.
    pub(super) elected: Ballot,
    /// True if this node is content with the elected leader, see above.
    pub(super) is_happy: bool,
    /// The number of coming rounds in which this node does not run for leader.
    abstain_rounds: u32,
    /// The rounds of the present election in which this node has let others run first.
    #[stable_hash(skip)]
    yielded_rounds: u32,
    /// The answers of the other nodes in this round.
    views: NodeMap<Option<ElectionView>>,
    /// The last slot that was applied when this round began.
    applied_at_round_start: LogSlot,
}

/// Another node's view, as received in this round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct ElectionView {
    pub(super) candidacy: Ballot,
    pub(super) elected: Ballot,
    pub(super) is_happy: bool,
    pub(super) chosen_upto: LogSlot,
}

impl Election {
    /// Returns the state after boot. The owner of the last promised ballot probably leads, but has not answered yet.
    pub(super) fn new(members: NodeSet, promised: Ballot) -> Self {
        let node_count = members.iter().last().map_or(0, |last| last.0 + 1);
        Self {
            tick: 0,
            timeouts: Timeouts::new(node_count),
            usefulness: Usefulness::default(),
            may_lead: true,
            candidacy: Ballot::NONE,
            elected: promised,
            is_happy: false,
            abstain_rounds: 0,
            yielded_rounds: 0,
            views: NodeMap::new(node_count, |_| None),
            applied_at_round_start: LogSlot::ZERO,
        }
    }

    /// Stores another node's answer. Returns false if it is ignored, because it belongs to an earlier round.
    pub(super) fn on_tell(&mut self, from: NodeId, round: u64, view: ElectionView) -> bool {
        // An answer with a later tick was meant for an earlier life.
        let is_latest = round <= self.tick && self.timeouts.on_answer(from, round);
        if is_latest {
            let objects =
                !view.is_happy && view.elected == self.candidacy && !self.candidacy.is_none();
            self.usefulness.on_view(from, objects);
        }
        let is_current = is_latest && self.is_current_round(round);
        if is_current {
            self.views[from] = Some(view);
        }
        is_current
    }

    /// Returns true if answers to the question of this tick still count.
    pub(super) const fn is_current_round(&self, tick: u64) -> bool {
        tick <= self.tick && self.tick - tick < self.timeouts.tick_of_round
    }

    pub(super) fn answered_nodes(&self) -> NodeSet {
        self.received_views().map(|(node, _)| node).collect()
    }

    pub(super) fn ignore_answer(&mut self, node: NodeId) {
        self.views[node] = None;
    }

    pub(super) const fn run_above(&mut self, highest: Ballot, me: NodeId) {
        self.candidacy = Ballot { round: highest.round.saturating_add(1), node: me };
        self.elected = self.candidacy;
        self.is_happy = true;
    }

    /// Abandons a ballot. To lead again, this node must be elected with a new one.
    pub(super) fn abandon(&mut self, ballot: Ballot) {
        if self.candidacy == ballot {
            self.candidacy = Ballot::NONE;
            self.is_happy = false;
        }
    }

    /// Returns the nodes that answered in this round, with their views.
    fn received_views(&self) -> impl Iterator<Item = (NodeId, &ElectionView)> {
        self.views.iter().filter_map(|(node, view)| Some((node, view.as_ref()?)))
    }

    /// Returns a node that has answered in this round that it leads. If there is none, returns the one that others follow:
    /// this node may be able to reach it, although it does not hear it.
    fn reported_leader(&self, me: NodeId) -> Option<NodeId> {
        let leads = |view: &ElectionView| {
            view.is_happy && view.candidacy == view.elected && !view.candidacy.is_none()
        };
        let leader = self.received_views().find(|(_, view)| leads(view)).map(|(node, _)| node);
        leader.or_else(|| {
            let followers = self.received_views().filter(|(_, view)| view.is_happy);
            let followed = followers.map(|(_, view)| view.elected).max()?;
            Some(followed.node).filter(|node| !followed.is_none() && *node != me)
        })
    }

    /// Returns true if this node should be happy with the elected ballot, given the answers of this round.
    fn accepts_leader<R: Rules>(&self, rules: &R, is_quorum: impl Fn(NodeSet) -> bool) -> bool {
        if self.elected.is_none() {
            return false;
        }
        if self.elected != self.candidacy {
            // Another node owns the elected ballot. It must have answered, and be happy itself.
            let is_leader = |view: &ElectionView| view.is_happy && view.candidacy == self.elected;
            return self.received_views().any(|(_, view)| is_leader(view));
        }
        let knows_none_higher = |view: &ElectionView| view.elected <= self.candidacy;
        let followers =
            self.received_views().filter(|(_, view)| knows_none_higher(view)).map(|(node, _)| node);
        // If an answering node follows a higher ballot, this node need not run for leader again.
        let follows_higher = |view: &ElectionView| view.is_happy && view.elected > self.candidacy;
        rules.may_stay_elected(is_quorum(followers.collect()))
            || self.received_views().any(|(_, view)| follows_higher(view))
    }

    /// Evaluates the answers of a round. If `is_fit_to_lead` is false, the node neither counts itself towards a
    /// majority nor takes over. `is_slow` returns true if it should let faster nodes run first.
    ///
    /// It first learns the highest candidacy, which is the elected ballot. Then it decides if it is happy with it,
    /// and if not, it may run for leader with a higher ballot than any it has heard of. Suppose that node 0 leads
    /// three nodes and loses its link to node 1. Node 1 does not hear the leader and is unhappy. But node 2 answers
    /// that it is happy, so node 1 does not take over. If node 0 loses both links, nodes 1 and 2 are both unhappy,
    /// and one of them takes over.
    fn evaluate_round<R: Rules>(
        &mut self,
        config: &Config<R>,
        promised: Ballot,
        is_fit_to_lead: bool,
        heeds_promise: bool,
        is_slow: impl FnOnce() -> bool,
    ) {
        let me = config.me();
        let is_quorum = |others: NodeSet| {
            let mut voters = others;
            if is_fit_to_lead {
                voters.insert(me);
            }
            let replies = ReplyCount { voters, replies: voters.len() };
            config.rules.is_quorum(replies, config.settings().members)
        };
        for (_, view) in self.views.iter() {
            self.elected = self.elected.max(view.map_or(Ballot::NONE, |view| view.candidacy));
        }
        self.is_happy = self.accepts_leader(&config.rules, is_quorum);
        let is_any_happy = self.received_views().any(|(_, view)| view.is_happy);
        let is_connected = is_quorum(self.answered_nodes());
        let awaits_other = heeds_promise && promised > self.elected;
        let may_run = is_fit_to_lead && self.abstain_rounds == 0 && !awaits_other;
        self.abstain_rounds = self.abstain_rounds.saturating_sub(1);
        if self.is_happy || is_any_happy {
            self.yielded_rounds = 0;
        }
        let may_take_over =
            may_run && config.rules.may_take_over(self.is_happy, is_any_happy, is_connected);
        let must_yield = || match self.usefulness.is_doubtful() {
            true => self.yielded_rounds < ROUNDS_OF_YIELDING,
            false => self.yielded_rounds == 0 && is_slow(),
        };
        if may_take_over && must_yield() {
            self.yielded_rounds += 1;
        } else if may_take_over {
            let highest_reported = self.received_views().map(|(_, view)| view.elected).max();
            let highest = self.elected.max(promised).max(highest_reported.unwrap_or(Ballot::NONE));
            self.run_above(highest, me);
        }
        // This node promised a ballot that is not elected as far as it knows: the prepare message arrived before the
        // owner's next answer. It gives the owner a round to lead, instead of competing with it.
        if promised > self.elected {
            self.elected = promised;
            self.is_happy = true;
        }
    }
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// A node that is not fit still follows the election, because clients ask it for the leader.
    pub(super) fn is_fit_to_lead(&self, config: &Config<R>) -> bool {
        self.election.may_lead && self.disk_works(config)
    }

    /// Gives this life its own numbers of ticks, so that it ignores the answers to an earlier life.
    pub(super) fn choose_first_tick(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        if Self::has_newest_timing(config) {
            self.election.tick = u64::from(cx.life().0.saturating_sub(1)) * TICKS_OF_LIFE;
            self.election.timeouts.ignore_answers_upto(self.election.tick);
        }
    }

    /// Ends a heartbeat round and begins the next one.
    pub(super) fn on_round_end(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let is_fit_to_lead = self.is_fit_to_lead(config);
        let is_round_slow = self.election.timeouts.is_own_round_slow();
        let promised = self.acceptor.promised;
        // A search ends rounds at any time, so it tries the duels anyway.
        let heeds_promise = promised > self.election.elected
            && !config.is_searched
            && !cx.has_bug(RUNS_AFTER_PROMISE);
        let is_slow = || is_round_slow && Self::avoids_slow_leaders(config, cx);
        self.election.evaluate_round(config, promised, is_fit_to_lead, heeds_promise, is_slow);
        if self.election.may_lead {
            self.step_down_if_necessary(config, cx);
            let election = &self.election;
            let is_elected = election.elected == election.candidacy && !election.elected.is_none();
            if is_elected && matches!(self.role, Role::Follower) {
                self.become_candidate(config, cx);
            } else {
                self.resend_prepares(config, cx);
            }
            self.resend_accepts(config, cx);
            self.send_heartbeat(config, cx);
        }
        self.catch_up(config, cx);
        self.begin_round(config, cx);
    }

    /// Asks every other node for its view, and arms the timer for the end of the round.
    pub(super) fn begin_round(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        self.election.tick = self.election.tick.saturating_add(1);
        self.election.timeouts.begin_round();
        for (_, view) in self.election.views.iter_mut() {
            *view = None;
        }
        Self::broadcast(config, &Body::Ask { round: self.election.tick }, cx);
        cx.arm(Timer::Round, config.settings().heartbeat);
    }

    /// Answers with this node's view. A node that cannot promise, because it lost its data or its disk hangs,
    /// stays silent: an answer would let others count it towards a majority.
    pub(super) fn on_ask(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        round: u64,
        cx: &mut Context<'_, Self>,
    ) {
        if !self.acceptor.is_voter || !self.disk_works(config) {
            return;
        }
        if self.election.timeouts.disk_timeout > 0 {
            self.defer_ask(config, from, round, cx);
        } else {
            self.tell(config, from, round, cx);
        }
    }

    pub(super) fn tell(
        &self,
        config: &Config<R>,
        to: NodeId,
        round: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let Election { candidacy, elected, is_happy: happy, .. } = self.election;
        let chosen_upto = self.last_applied;
        let body = Body::Tell { round, candidacy, elected, happy, chosen_upto };
        Self::send(config, to, body, cx);
    }

    /// Gives up this node's ballot if the election has moved on to a higher one, if no majority answered for several
    /// rounds, if the ballot waited too long for missing data, or if this node is of no use (`stuck_leader`).
    fn step_down_if_necessary(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let is_useless = self.is_useless(config, cx);
        let Some(own_ballot) = self.own_ballot() else {
            return;
        };
        let disk_works = self.disk_works(config);
        let mut reason = is_useless.then_some(StepDownReason::Unheard);
        // If the disk hangs, this node's own promise may never become durable.
        if !disk_works && matches!(self.role, Role::Candidate(_)) {
            cx.probe("paxos/gave-up-for-its-disk");
            reason = Some(StepDownReason::Unheard);
        }
        let limit = config.settings().abdication_rounds;
        if let Role::Leader(leader) = &mut self.role {
            // This begins a new count of answers for the next round.
            let mut voters = core::mem::take(&mut leader.responders);
            leader.earlier_responders = voters;
            if disk_works {
                voters.insert(config.me());
            }
            let replies = ReplyCount { voters, replies: voters.len() };
            leader.unanswered_rounds = if config.rules.is_quorum(replies, config.settings().members)
            {
                0
            } else {
                leader.unanswered_rounds.saturating_add(1)
            };
            if config.rules.abdicates(leader.unanswered_rounds, limit) {
                cx.probe("paxos/abdicated-unheard");
                reason = Some(StepDownReason::Unheard);
            }
        }
        let blocked_rounds = self.update_blocked_rounds(config);
        if config.rules.abdicates(blocked_rounds, limit)
            && !self.awaits_slow_promise(config, blocked_rounds.saturating_sub(limit), cx)
        {
            // Another node may reach the missing data, so let it run first. It gets twice the time after which it would
            // itself give up.
            cx.probe("paxos/gave-up-waiting");
            self.election.abstain_rounds = 2 * limit;
            reason = Some(StepDownReason::Refused);
        }
        if !self.election.is_happy || self.election.elected > own_ballot {
            reason = Some(StepDownReason::Unelected);
        }
        if let Some(reason) = reason {
            self.step_down(config, reason, cx);
            self.election.abandon(own_ballot);
        }
    }

    /// Fetches chosen entries from the most advanced node, unless the usual messages are still delivering them.
    fn catch_up(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let is_stuck = self.last_applied == self.election.applied_at_round_start;
        self.election.applied_at_round_start = self.last_applied;
        for (node, view) in self.election.received_views() {
            if view.chosen_upto.next() >= self.log.start() {
                self.snapshots.cut_entries.remove_receiver(node);
            }
        }
        let most_advanced = self.election.received_views().max_by_key(|(_, view)| view.chosen_upto);
        if let Some((node, view)) = most_advanced
            && view.chosen_upto > self.last_applied
            && (is_stuck
                || view.chosen_upto.distance_from(self.last_applied) > config.settings().batch)
        {
            self.fetch(config, node, cx);
        }
    }

    /// Returns true if this node is happy with an elected ballot above `ballot`.
    pub(super) fn follows_higher_than(&self, ballot: Ballot) -> bool {
        self.election.is_happy && self.election.elected > ballot
    }

    /// Returns the leader, as far as this node knows.
    pub(super) fn known_leader(&self, config: &Config<R>) -> Option<NodeId> {
        match &self.role {
            Role::Follower => {
                let Election { elected, is_happy, .. } = self.election;
                // If this node owns the elected ballot but does not lead, it abandoned the ballot or has not
                // begun phase 1.
                let is_other_node = !elected.is_none() && elected.node != config.me();
                let elected_leader = (is_happy && is_other_node).then_some(elected.node);
                // Others may follow a lower ballot, whose owner then leads without this node.
                elected_leader.or_else(|| self.election.reported_leader(config.me()))
            }
            Role::Candidate(_) | Role::Leader(_) => Some(config.me()),
        }
    }
}
