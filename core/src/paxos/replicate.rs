//! Phase 2 at the leader: proposes one entry per slot and counts the acceptances.

use super::lease::Heartbeat;
use super::message::{Ballot, Body, Reply};
use super::phase1_results::{Phase1Results, SlotAction};
use super::rules::{ReplyCount, RequestProgress, Rules};
use super::{Config, Fact, Paxos, Role, StepDownReason};
use crate::consensus::{App, LogEntry, LogSlot};
use crate::{CallId, Context, LocalTime, NodeId, NodeSet, StableHash};
use alloc::boxed::Box;
use alloc::collections::VecDeque;

/// The state of a ballot in phase 2.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Leader<A: App> {
    pub(super) ballot: Ballot,
    /// The last slot for which phase 1 found a report. New commands use later slots, and local reads wait until it is
    /// applied.
    pub(super) last_reported: LogSlot,
    /// The first slot that is not applied here. The first proposal is for this slot.
    pub(super) first_unapplied: LogSlot,
    /// The proposals for consecutive slots from `first_unapplied` on.
    pub(super) proposals: VecDeque<Proposal>,
    /// The results of phase 1, while the entry to propose is still unknown for some slots.
    pub(super) phase1: Option<Box<Phase1Results<A>>>,
    /// The nodes that promised a higher ballot.
    pub(super) refusing_nodes: NodeSet,
    /// The nodes that answered in this ballot during this heartbeat round.
    pub(super) responders: NodeSet,
    /// The nodes that answered in the previous round, or that promised in phase 1. A search never hands over.
    #[stable_hash(skip)]
    pub(super) earlier_responders: NodeSet,
    /// The follower that has last accepted an entry before it was chosen. It is neither slow nor behind. A search never hands over.
    #[stable_hash(skip)]
    pub(super) fast_follower: Option<NodeId>,
    /// The number of consecutive rounds in which no majority answered.
    pub(super) unanswered_rounds: u32,
    /// The end of the slots proposed before this round. Their accept messages may be lost.
    pub(super) resend_below: LogSlot,
    /// The number of the latest heartbeat.
    pub(super) sequence: u64,
    /// The latest two heartbeats, which may still collect grants for a lease.
    pub(super) heartbeats: [Option<Heartbeat>; 2],
    /// The end of the lease on this node's clock.
    pub(super) lease_until: Option<LocalTime>,
}

/// The proposal for one slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Proposal {
    /// The nodes that accepted the entry in this ballot.
    votes: ReplyCount,
    /// The client's call to answer, if this leader received one.
    call_id: Option<CallId>,
    state: ProposalState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
enum ProposalState {
    /// The entry to propose is not known yet.
    Open,
    /// The accept messages were sent.
    Sent,
    /// A majority accepted the entry in this ballot.
    Chosen,
}

impl<A: App> Leader<A> {
    /// Returns the slot for the next new command.
    pub(super) fn next_slot(&self) -> LogSlot {
        self.first_unapplied.plus(self.proposals.len() as u64)
    }

    /// Returns true if a vote of `from` for the slot would change nothing: it is already counted, or the entry is
    /// chosen.
    pub(super) fn needs_no_vote(&self, slot: LogSlot, from: NodeId) -> bool {
        let Some(index) = self.proposal_index(slot) else { return true };
        self.proposals.get(index).is_some_and(|proposal| match proposal.state {
            ProposalState::Open => false,
            ProposalState::Sent => proposal.votes.voters.contains(from),
            ProposalState::Chosen => true,
        })
    }

    /// Returns true if the first entry that is not applied was sent, and is not chosen.
    pub(super) fn awaits_votes(&self) -> bool {
        self.proposals.front().is_some_and(|proposal| proposal.state == ProposalState::Sent)
    }

    fn proposal(&mut self, slot: LogSlot) -> Option<&mut Proposal> {
        let index = self.proposal_index(slot)?;
        self.proposals.get_mut(index)
    }

    /// Returns the index of the slot in `proposals`, or `None` if the slot is already applied.
    fn proposal_index(&self, slot: LogSlot) -> Option<usize> {
        usize::try_from(slot.0.checked_sub(self.first_unapplied.0)?).ok()
    }
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Begins phase 2 after a majority promised. Proposes an entry for every slot in which one may have been
    /// chosen.
    pub(super) fn become_leader(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        phase1: Phase1Results<A>,
        cx: &mut Context<'_, Self>,
    ) {
        let first_unapplied = self.last_applied.next();
        let last_reported = phase1.last_reported;
        let open =
            Proposal { votes: ReplyCount::default(), call_id: None, state: ProposalState::Open };
        let proposals = (first_unapplied.0..=last_reported.0).map(|_| open).collect();
        self.role = Role::Leader(Box::new(Leader {
            ballot,
            last_reported,
            first_unapplied,
            proposals,
            earlier_responders: phase1.promises.voters,
            phase1: Some(Box::new(phase1)),
            refusing_nodes: NodeSet::EMPTY,
            responders: NodeSet::EMPTY,
            fast_follower: None,
            unanswered_rounds: 0,
            resend_below: first_unapplied,
            sequence: 0,
            heartbeats: [None; 2],
            lease_until: None,
        }));
        cx.fact(Fact::Led { ballot });
        self.propose_open_slots(config, cx);
        self.send_heartbeat(config, cx);
    }

    /// Proposes the entries found in phase 1, for each slot with enough valid promises.
    ///
    /// A slot stays open while too many of the promising nodes have lost its entry, or while a snapshot is missing
    /// here. It also waits until it is within the window. This function runs again after each new promise and each applied
    /// entry. Phase 1 ends when no slot is open any more. Meanwhile the leader already proposes new commands in later slots.
    pub(super) fn propose_open_slots(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let ballot = leader.ballot;
        let first_unapplied = leader.first_unapplied;
        let last_reported = leader.last_reported;
        let Some(phase1) = leader.phase1.take() else {
            return;
        };
        let is_snapshot_missing = phase1.log_start > self.last_applied.next();
        let mut is_waiting = is_snapshot_missing;
        if is_snapshot_missing {
            self.fetch(config, phase1.snapshot_source, cx);
        } else {
            let mut end = last_reported.next();
            let end_of_window = first_unapplied.plus(config.recovery_window());
            if end > end_of_window && Self::adapts(config, cx) {
                end = end_of_window;
                is_waiting = true;
            }
            for slot in (first_unapplied.0..end.0).map(LogSlot) {
                is_waiting |= !self.propose_open_slot(config, ballot, slot, &phase1, cx);
            }
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.phase1 = is_waiting.then_some(phase1);
            self.step_down_if_refused(config, cx);
        }
    }

    /// Proposes the entry for one open slot. Returns false if the slot stays open.
    fn propose_open_slot(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        slot: LogSlot,
        phase1: &Phase1Results<A>,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        let Role::Leader(leader) = &mut self.role else {
            return true;
        };
        let Some(proposal) =
            leader.proposal(slot).filter(|proposal| proposal.state == ProposalState::Open)
        else {
            return true;
        };
        match phase1.next_action(&config.rules, slot, config.settings().members) {
            SlotAction::Wait => {
                cx.probe("paxos/slot-left-open");
                false
            }
            SlotAction::Propose { entry, votes, is_reported } => {
                if is_reported {
                    cx.probe("paxos/recovered-undecided-slot");
                }
                proposal.state = ProposalState::Sent;
                proposal.votes = ReplyCount { voters: votes, replies: votes.len() };
                self.send_accepts(config, ballot, slot, entry, cx);
                true
            }
        }
    }

    /// Proposes a new entry. The caller has checked that this node leads and has room.
    pub(super) fn propose_entry(
        &mut self,
        config: &Config<R>,
        entry: LogEntry<A>,
        call_id: Option<CallId>,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let ballot = leader.ballot;
        let slot = leader.next_slot();
        let votes = ReplyCount::default();
        leader.proposals.push_back(Proposal { votes, call_id, state: ProposalState::Sent });
        self.acknowledge_early(config, RequestProgress::Proposed, &entry, slot, call_id, cx);
        self.send_accepts(config, ballot, slot, entry, cx);
    }

    /// Sends accept messages for `entry`, and accepts it on this node.
    ///
    /// If another entry is known to be chosen, a higher ballot has overtaken this leader, and it gives up instead.
    /// Otherwise acceptors of its entry would believe that this entry was chosen.
    fn send_accepts(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        slot: LogSlot,
        entry: LogEntry<A>,
        cx: &mut Context<'_, Self>,
    ) {
        let is_overtaken = self
            .log
            .get(slot)
            .is_some_and(|slot_state| slot_state.is_chosen && slot_state.entry != entry);
        if is_overtaken && !config.rules.may_lead_on(false) {
            return self.step_down_as_overtaken(config, cx);
        }
        let chosen_upto = self.last_applied;
        for node in config.others() {
            let body = Body::Accept { ballot, slot, entry: entry.clone(), chosen_upto };
            Self::send(config, node, body, cx);
        }
        self.accept_entry(config, ballot, slot, entry, cx);
    }

    /// Counts the acceptance of one node.
    pub(super) fn on_accepted(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if !config.rules.counts_vote(leader.ballot, ballot) {
            return cx.probe("paxos/stale-accepted");
        }
        leader.responders.insert(from);
        leader.refusing_nodes.remove(from);
        let Some(proposal) =
            leader.proposal(slot).filter(|proposal| proposal.state == ProposalState::Sent)
        else {
            return;
        };
        proposal.votes.add(from);
        let is_chosen = config.rules.is_quorum(proposal.votes, config.settings().members);
        if is_chosen {
            proposal.state = ProposalState::Chosen;
        }
        if from != config.me() {
            leader.fast_follower = Some(from);
        }
        if !is_chosen {
            return;
        }
        if let Some(slot_state) = self.log.get_mut(slot) {
            slot_state.is_chosen = true;
        }
        self.apply_chosen(config, cx);
    }

    /// Handles the leader's own durable acceptance. This only gives planted bugs the chance to answer the client too
    /// early. `on_accepted` counts the vote.
    pub(super) fn on_own_acceptance(
        &mut self,
        config: &Config<R>,
        slot: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(call_id) = leader.proposal(slot).and_then(|proposal| proposal.call_id) else {
            return;
        };
        let progress = RequestProgress::AcceptedHere;
        if config.rules.may_acknowledge(progress)
            && let Some(entry) = self.log.get(slot).map(|slot_state| slot_state.entry.clone())
        {
            self.acknowledge_early(config, progress, &entry, slot, Some(call_id), cx);
        }
    }

    /// Removes the proposals up to `slot`, which was just applied, and answers their clients.
    ///
    /// Only the client of `slot` can receive `reply`, and only if this ballot chose the entry. Otherwise another
    /// leader may have chosen a different entry there, and the client's command may or may not be applied in
    /// another slot. After a snapshot, several slots are finished at once, and all their outcomes are unknown.
    pub(super) fn finish_proposals(
        &mut self,
        config: &Config<R>,
        slot: LogSlot,
        mut reply: Option<Reply<A>>,
        cx: &mut Context<'_, Self>,
    ) {
        let hint = self.known_leader(config);
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        while leader.first_unapplied <= slot {
            let proposed_slot = leader.first_unapplied;
            leader.first_unapplied = proposed_slot.next();
            let proposal = leader.proposals.pop_front();
            let Some(Proposal { call_id: Some(call_id), state, .. }) = proposal else {
                continue;
            };
            let is_chosen_here = proposed_slot == slot && state == ProposalState::Chosen;
            let may_answer = config.rules.may_acknowledge(RequestProgress::AppliedInOwnBallot);
            let answer = match reply.take() {
                Some(answer) if is_chosen_here && may_answer => answer,
                _ => Reply::Unknown { hint },
            };
            cx.reply(call_id, answer);
        }
    }

    /// Fetches a snapshot if an acceptor has already compacted a slot that is missing here.
    pub(super) fn on_already_chosen(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        log_start: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if config.rules.counts_reply(leader.ballot, ballot) {
            leader.responders.insert(from);
            if log_start > self.last_applied.next() {
                cx.probe("paxos/leader-behind-log-start");
                self.fetch(config, from, cx);
            }
        }
    }

    /// Resends accept messages that may be lost, for at most `batch` slots per round.
    pub(super) fn resend_accepts(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let resend_count =
            leader.resend_below.distance_from(leader.first_unapplied).min(config.settings().batch);
        leader.resend_below = leader.next_slot();
        let ballot = leader.ballot;
        let chosen_upto = self.last_applied;
        let resend_end = leader.first_unapplied.plus(resend_count);
        let slots = (leader.first_unapplied.0..resend_end.0).map(LogSlot);
        for (slot, proposal) in slots.zip(&leader.proposals) {
            if proposal.state != ProposalState::Sent {
                continue;
            }
            let Some(slot_state) =
                self.log.get(slot).filter(|slot_state| slot_state.ballot == ballot)
            else {
                continue;
            };
            let voters = proposal.votes.voters;
            for node in config.others().filter(|node| !voters.contains(*node)) {
                let body =
                    Body::Accept { ballot, slot, entry: slot_state.entry.clone(), chosen_upto };
                Self::send(config, node, body, cx);
            }
        }
    }

    /// Gives up the ballot if it was overtaken: all entries up to `slot` are chosen, and this leader has proposed
    /// entries there without seeing them chosen. So a higher ballot may have chosen other entries. `is_own_entry` is
    /// true if the chosen entry is known to be the proposed one.
    pub(super) fn step_down_if_overtaken(
        &mut self,
        config: &Config<R>,
        slot: LogSlot,
        is_own_entry: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leader(leader) = &self.role else {
            return;
        };
        let slots = (leader.first_unapplied.0..=slot.0).zip(&leader.proposals);
        let mut undecided = slots.filter(|(_, proposal)| proposal.state == ProposalState::Sent);
        if undecided.next().is_some() && !config.rules.may_lead_on(is_own_entry) {
            self.step_down_as_overtaken(config, cx);
        }
    }

    /// Gives up the ballot, because a higher one has chosen an entry where this leader proposed.
    fn step_down_as_overtaken(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        cx.probe("paxos/ballot-overtaken");
        if let Some(ballot) = self.leading_ballot() {
            self.step_down(config, StepDownReason::Overtaken, cx);
            self.election.abandon(ballot);
        }
    }

    /// Gives up the ballot forever. The node stops proposing and answering reads before it releases its lease.
    /// Waiting clients are told that the outcome is unknown.
    pub(super) fn step_down(
        &mut self,
        config: &Config<R>,
        reason: StepDownReason,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leader(leader) = core::mem::replace(&mut self.role, Role::Follower) else {
            // A candidate has no waiting clients and no lease.
            return;
        };
        let hint = self.known_leader(config);
        cx.fact(Fact::SteppedDown { ballot: leader.ballot, why: reason });
        for call_id in leader.proposals.iter().filter_map(|proposal| proposal.call_id) {
            cx.reply(call_id, Reply::Unknown { hint });
        }
        self.release_grants(config, leader.ballot, leader.lease_until.is_some(), cx);
    }
}
