//! Makes a proposer give up if its heartbeats pass, but it is of no use.
//!
//! A port may drop large packets, and one queue of a network card may be stuck. The election then sees a healthy leader, but no
//! entry is chosen. Only the proposer itself knows that, so it counts the rounds without progress. It also gives up if its fastest
//! majority is slow, and a follower that has a faster one objects to it. After either, it lets other nodes run first for a while.
//!
//! Entries may also be slow on all links. If the answer to a ballot that was given up comes before any other leader has got an
//! entry chosen, nobody is better, and the patience grows (`giving_way`).
//!
//! Safety does not depend on this file.

use super::former_patience::FormerPatience;
use super::message::Ballot;
use super::rules::Rules;
use super::{Config, Paxos, Role};
use crate::behaviour::IGNORES_SUCCESSORS;
use crate::consensus::{App, LogSlot};
use crate::giving_way::GivingWay;
use crate::{Context, NodeId, NodeSet};

/// The rounds for which a node lets others run first, after it has given up.
const ROUNDS_OF_DOUBT: u32 = 128;

/// The ticks of the slow rounds in a row in which a follower must object. A lost answer makes it object for one round, so a round
/// counts with at most half of these.
const TICKS_OF_OBJECTION: u64 = 8;

/// The syncs that a promise may wait for, in addition to the two of an entry: two copies on the candidate, and two on the acceptor.
const SYNCS_OF_PHASE_1: u32 = 4;

/// What a node knows about its own use as a proposer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Usefulness {
    /// The ballot, true if it leads, and the last applied slot, at the end of the previous round.
    position: Option<(Ballot, bool, LogSlot)>,
    /// The rounds for which that position has not changed, although there was work.
    stuck_rounds: u32,
    /// The followers that are unhappy with this node's ballot.
    objectors: NodeSet,
    /// Those that were so in all the latest slow rounds, and the ticks of these rounds.
    steady_objectors: NodeSet,
    objected_ticks: u64,
    /// The rounds that have ended.
    round: u64,
    /// The last applied slot at the end of the previous round.
    applied: LogSlot,
    /// The last proposal then, if this node led and awaited votes.
    pending: Option<LogSlot>,
    giving_way: GivingWay,
    /// The first and the last ballot that were given up for lack of progress, since an entry was last chosen.
    given_up: Option<(Ballot, Ballot)>,
    /// A proposal of this leader that is not applied yet, and the round in which it was made.
    timed_proposal: Option<(LogSlot, u64)>,
    former_patience: FormerPatience,
    /// The further rounds in which this node lets others run first.
    doubtful_rounds: u32,
}

impl Usefulness {
    pub(super) const fn is_doubtful(&self) -> bool {
        self.doubtful_rounds > 0
    }

    pub(super) fn on_view(&mut self, from: NodeId, objects: bool) {
        if objects {
            self.objectors.insert(from);
        } else {
            self.objectors.remove(from);
        }
    }

    /// Handles an answer to a prepare or an accept message.
    #[inline]
    pub(super) fn on_answer(&mut self, ballot: Ballot) {
        self.on_vote(ballot);
        self.former_patience.on_answer(ballot);
    }

    /// Handles a vote for a ballot of this node. It may be the node's own, which waits for its disk.
    #[inline]
    pub(super) fn on_vote(&mut self, ballot: Ballot) {
        if self.given_up.is_some_and(|(first, last)| first <= ballot && ballot <= last) {
            self.giving_way.on_nobody_better(self.round);
        }
    }

    fn on_giving_up(&mut self, ballot: Ballot) {
        self.giving_way.on_giving_way(self.round - u64::from(self.stuck_rounds));
        self.given_up = Some((self.given_up.map_or(ballot, |(first, _)| first), ballot));
        self.former_patience.on_giving_up(ballot, self.stuck_rounds);
    }

    /// Ends a round. `position` is `None` unless this node proposes, and waits for other nodes.
    fn end_round(&mut self, position: Option<(Ballot, bool, LogSlot)>) {
        self.round += 1;
        self.doubtful_rounds = self.doubtful_rounds.saturating_sub(1);
        self.former_patience.end_round();
        if position.is_some() && position == self.position {
            self.stuck_rounds = self.stuck_rounds.saturating_add(1);
            return;
        }
        self.former_patience.on_progress(self.stuck_rounds);
        self.position = position;
        self.stuck_rounds = 0;
    }

    /// Learns from the entries that were chosen in this round. `pending` is the last proposal, if this node leads and awaits votes.
    fn follow_entries(&mut self, applied: LogSlot, pending: Option<LogSlot>) {
        let has_progress = applied > core::mem::replace(&mut self.applied, applied);
        let earlier_pending = core::mem::replace(&mut self.pending, pending);
        let mut rounds = (has_progress && earlier_pending.is_none()).then_some(0);
        if let Some((_, since)) = self.timed_proposal.take_if(|(slot, _)| *slot <= applied) {
            rounds = Some(self.round - since);
        }
        if let Some(rounds) = rounds {
            self.giving_way.on_work_done(rounds);
            self.given_up = None;
        }
        match pending {
            None => self.timed_proposal = None,
            Some(slot) if pending > earlier_pending => {
                self.timed_proposal.get_or_insert((slot, self.round));
            }
            Some(_) => {}
        }
    }
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Gives up the lead, because the application on this node cannot do its part.
    #[cfg(feature = "recovery")]
    pub(crate) fn resign(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        if let Some(ballot) = self.leading_ballot() {
            self.step_down(config, super::StepDownReason::Unheard, cx);
            self.election.abandon(ballot);
            self.election.usefulness.doubtful_rounds = ROUNDS_OF_DOUBT;
        }
    }

    /// Ends a round. Returns true if this node should give up its ballot.
    pub(super) fn is_useless(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) -> bool {
        let settings = config.settings();
        let mut patience =
            settings.abdication_rounds.saturating_add(settings.stall_rounds.saturating_mul(2));
        let position = match &self.role {
            Role::Follower => None,
            // `step_down_if_necessary` judges a wait for missing data.
            Role::Leader(leader) => {
                leader.awaits_votes().then_some((leader.ballot, true, self.last_applied))
            }
            Role::Candidate(candidate) => {
                // An acceptor promises nothing while its grant to the previous leader lasts.
                let lease =
                    config.lease_span().as_nanos() / settings.heartbeat.min.as_nanos().max(1);
                // No prepare message leaves before this node's own syncs end, so no late answer would show that they are slow.
                let sync = settings.stall_rounds.max(self.election.timeouts.disk_timeout);
                let syncs = sync.saturating_mul(SYNCS_OF_PHASE_1);
                patience = patience
                    .saturating_add(syncs)
                    .saturating_add(lease.try_into().unwrap_or(u32::MAX));
                let lacks_promises =
                    !candidate.phase1.promises.voters.is_majority_of(config.members());
                lacks_promises.then_some((candidate.ballot, false, LogSlot::ZERO))
            }
        };
        let pending = match &self.role {
            Role::Leader(leader) if leader.awaits_votes() => {
                Some(LogSlot(leader.next_slot().0 - 1))
            }
            _ => None,
        };
        let timeouts = &self.election.timeouts;
        let state = &mut self.election.usefulness;
        state.end_round(position);
        state.follow_entries(self.last_applied, pending);
        // Without a fast link, no follower keeps this node in its place. Others can then replace it by themselves.
        let is_slow_leader = matches!(self.role, Role::Leader(_))
            && timeouts.is_own_round_slow()
            && timeouts.has_punctual_peer();
        if state.objected_ticks == 0 {
            state.steady_objectors = state.objectors;
        }
        state.steady_objectors = state.steady_objectors.intersection(state.objectors);
        let is_objected_to =
            is_slow_leader && state.steady_objectors.iter().any(|node| timeouts.is_heard(node));
        let ticks = timeouts.tick_of_round.min(TICKS_OF_OBJECTION / 2);
        state.objected_ticks = if is_objected_to { state.objected_ticks + ticks } else { 0 };
        let is_beyond = |grown: u32| {
            config.rules.abdicates(state.stuck_rounds, patience.max(grown).saturating_add(1))
        };
        let mut is_stuck = is_beyond(state.giving_way.patience().try_into().unwrap_or(u32::MAX));
        if is_stuck != is_beyond(state.former_patience.rounds()) && cx.has_bug(IGNORES_SUCCESSORS) {
            is_stuck = !is_stuck;
        }
        // If the node has just given up once, its successors have done no better.
        let is_slow = state.objected_ticks >= TICKS_OF_OBJECTION && !state.is_doubtful();
        if !(is_stuck || is_slow) || !Self::has_newest_timing(config) || !Self::adapts(config, cx) {
            return false;
        }
        if is_stuck && !cx.has_bug("keeps-stuck-leader") {
            cx.probe("paxos/gave-up-stuck");
            if let Some((ballot, ..)) = position {
                state.on_giving_up(ballot);
            }
        } else if is_slow
            && Self::avoids_slow_leaders(config, cx)
            && !cx.has_bug("one-follower-keeps-leader")
        {
            cx.probe("paxos/gave-up-slow");
        } else {
            return false;
        }
        state.doubtful_rounds = ROUNDS_OF_DOUBT;
        true
    }
}
