//! Phase 1 at the proposer: collects promises once per ballot, for all slots.
//!
//! The proposer sends prepare messages only after both copies of its own promise are durable, so a restarted
//! node never uses the ballot again. The first slot is fixed when the ballot begins. The election decides when
//! a node begins one.

use super::message::{Ballot, Body, Promise};
use super::phase1_results::Phase1Results;
use super::rules::{ReplyCount, Rules};
use super::{Config, Fact, Paxos, Role, StepDownReason};
use crate::consensus::App;
use crate::{Context, NodeId, NodeSet, StableHash};
use alloc::boxed::Box;

/// The state of a ballot in phase 1.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Candidate<A: App> {
    pub(super) ballot: Ballot,
    /// True once this node's own promise was durable, so that it could ask the other nodes.
    has_sent_prepares: bool,
    /// The nodes that promised a higher ballot.
    refusing_nodes: NodeSet,
    pub(super) phase1: Phase1Results<A>,
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Begins phase 1 for the ballot with which this node was elected. Does nothing if this node promised a
    /// higher ballot or a lease forbids the promise.
    pub(super) fn become_candidate(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let ballot = self.election.candidacy;
        if !self.election.may_lead || ballot <= self.acceptor.promised {
            return;
        }
        let now = self.end_silence_if_over(config, cx);
        if !self.lease_allows_promise(config, ballot.node, now) {
            cx.probe("paxos/grant-withholds-own-ballot");
            return;
        }
        self.raise_promise(config, ballot, cx);
        let phase1 = Phase1Results::new(self.last_applied.next(), config.me());
        let candidate =
            Candidate { ballot, has_sent_prepares: false, refusing_nodes: NodeSet::EMPTY, phase1 };
        self.role = Role::Candidate(Box::new(candidate));
        self.flush_promise(cx);
        self.prepare_if_durable(config, cx);
    }

    /// Sends the prepare messages once this node's own promise is durable.
    pub(super) fn prepare_if_durable(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let Role::Candidate(candidate) = &mut self.role else {
            return;
        };
        let ballot = candidate.ballot;
        let first_slot = candidate.phase1.first_slot;
        let durable_copy_count = self.acceptor.durable_copy_count(ballot);
        if candidate.has_sent_prepares || !config.rules.may_use_ballot(durable_copy_count) {
            return;
        }
        candidate.has_sent_prepares = true;
        Self::broadcast(config, &Body::Prepare { ballot, first: first_slot }, cx);
        let promise = self.build_promise(config, ballot, first_slot);
        self.on_promise(config, config.me(), &promise, cx);
    }

    /// Resends prepare messages while more promises are useful: before a majority promised, and while lost entries
    /// leave slots open. Also asks again for a snapshot that is missing here.
    pub(super) fn resend_prepares(&self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let (ballot, refusing_nodes, phase1) = match &self.role {
            Role::Candidate(candidate) if candidate.has_sent_prepares => {
                (candidate.ballot, candidate.refusing_nodes, &candidate.phase1)
            }
            Role::Leader(leader) => match &leader.phase1 {
                Some(phase1) => (leader.ballot, leader.refusing_nodes, &**phase1),
                None => return,
            },
            _ => return,
        };
        let body = Body::Prepare { ballot, first: phase1.first_slot };
        // A node that reported lost entries is asked again, because it may have fetched them since.
        let nodes_with_loss = phase1.nodes_with_loss_from(self.last_applied.next());
        let complete_promises = phase1.promises.voters.difference(nodes_with_loss);
        let needs_prepare = |node: &NodeId| {
            !complete_promises.contains(*node)
                && config.rules.repeats_prepare(refusing_nodes.contains(*node))
        };
        for node in config.others().filter(needs_prepare) {
            Self::send(config, node, body.clone(), cx);
        }
        if phase1.log_start > self.last_applied.next() {
            self.fetch(config, phase1.snapshot_source, cx);
        }
    }

    /// Adds a promise to the results of phase 1, which may complete it.
    pub(super) fn on_promise(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        promise: &Promise<A>,
        cx: &mut Context<'_, Self>,
    ) {
        let rules = &config.rules;
        match &mut self.role {
            Role::Candidate(candidate) if rules.counts_reply(candidate.ballot, promise.ballot) => {
                candidate.refusing_nodes.remove(from);
                candidate.phase1.add_promise(rules, config.me(), from, promise);
                self.become_leader_if_promised(config, cx);
            }
            // After a majority promised, further promises matter only to slots with lost entries.
            Role::Leader(leader) if rules.counts_reply(leader.ballot, promise.ballot) => {
                leader.responders.insert(from);
                leader.refusing_nodes.remove(from);
                if let Some(phase1) = &mut leader.phase1 {
                    phase1.add_promise(rules, config.me(), from, promise);
                    self.propose_open_slots(config, cx);
                }
            }
            Role::Candidate(_) | Role::Leader(_) => cx.probe("paxos/stale-promise"),
            Role::Follower => {}
        }
    }

    /// Begins phase 2 once a majority promised. If compacted slots are missing here, fetches a snapshot first.
    pub(super) fn become_leader_if_promised(
        &mut self,
        config: &Config<R>,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Candidate(candidate) = &self.role else {
            return;
        };
        let phase1 = &candidate.phase1;
        if !config.rules.may_lead_with(phase1.promises, config.settings().members) {
            return;
        }
        if phase1.log_start > self.last_applied.next() {
            cx.probe("paxos/leader-fetches-snapshot");
            self.fetch(config, phase1.snapshot_source, cx);
            return;
        }
        let old_slot_count = phase1.last_reported.distance_from(self.last_applied);
        if old_slot_count > config.recovery_window() && Self::adapts(config, cx) {
            self.apply_reported_entries(config, cx);
        }
        if let Role::Candidate(candidate) = core::mem::replace(&mut self.role, Role::Follower) {
            self.become_leader(config, candidate.ballot, candidate.phase1, cx);
        }
    }

    /// Applies the first entries that the promises show to be chosen, so that they need no phase 2.
    ///
    /// After a restart of all nodes, that is nearly the whole log since the last snapshot. The entries stay applied if this
    /// ballot fails, and the other nodes fetch them in batches. For a few slots, phase 2 informs those nodes sooner.
    fn apply_reported_entries(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let previously_applied = self.last_applied;
        let mut slot = previously_applied.next();
        while let Role::Candidate(candidate) = &self.role
            && let Some(entry) = candidate.phase1.chosen_entry(slot, config.members()).cloned()
            && self.store_chosen(config, slot, &entry, cx)
        {
            slot = slot.next();
        }
        self.apply_chosen(config, cx);
        if self.last_applied > previously_applied {
            cx.probe("paxos/recovered-chosen-slots");
        }
    }

    /// Handles a refusal. The acceptor refuses this ballot from now on, unless a restart loses its promise.
    pub(super) fn on_nack(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        promised: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        let (own_ballot, refusing_nodes) = match &mut self.role {
            Role::Follower => return,
            Role::Candidate(candidate) => (&mut candidate.ballot, &mut candidate.refusing_nodes),
            Role::Leader(leader) => (&mut leader.ballot, &mut leader.refusing_nodes),
        };
        if !config.rules.counts_reply(*own_ballot, ballot) || promised <= *own_ballot {
            return cx.probe("paxos/stale-nack");
        }
        let next_ballot = config.rules.ballot_after_refusal(*own_ballot, promised);
        if next_ballot == *own_ballot {
            refusing_nodes.insert(from);
            self.step_down_if_refused(config, cx);
        } else {
            // Only a planted bug changes the ballot. The promises received so far do not hold for the new one. A leader
            // must report every ballot in which it proposes. A candidate reports the new ballot too early here: no
            // majority has promised it.
            *own_ballot = next_ballot;
            cx.fact(Fact::Led { ballot: next_ballot });
        }
    }

    /// Returns the nodes that have promised or refused this node's ballot, while its phase 1 lasts.
    pub(super) fn nodes_that_answered_prepare(&self) -> NodeSet {
        match &self.role {
            Role::Follower => NodeSet::EMPTY,
            Role::Candidate(candidate) => {
                candidate.phase1.promises.voters.union(candidate.refusing_nodes)
            }
            Role::Leader(leader) => match &leader.phase1 {
                Some(phase1) => phase1.promises.voters.union(leader.refusing_nodes),
                None => NodeSet::EMPTY,
            },
        }
    }

    /// Updates the number of consecutive rounds in which this proposer waits for missing data, although a majority
    /// promised. Returns the new number. This must be called once in each round.
    ///
    /// Either a snapshot is missing here, or lost entries leave a slot open. The nodes with the missing data may be
    /// down, or may have promised a higher ballot.
    pub(super) fn update_blocked_rounds(&mut self, config: &Config<R>) -> u32 {
        let phase1 = match &mut self.role {
            Role::Follower => None,
            Role::Candidate(candidate) => Some(&mut candidate.phase1),
            Role::Leader(leader) => leader.phase1.as_deref_mut(),
        };
        let Some(phase1) = phase1 else {
            return 0;
        };
        let next_slot = self.last_applied.next();
        let is_quorum = |replies| config.rules.is_quorum(replies, config.settings().members);
        let is_waiting = is_quorum(phase1.promises)
            && (phase1.log_start > next_slot
                || phase1.is_blocked(next_slot, |nodes_with_loss| {
                    let voters = phase1.promises.voters.difference(nodes_with_loss);
                    !is_quorum(ReplyCount { voters, replies: voters.len() })
                }));
        phase1.blocked_rounds =
            if is_waiting { phase1.blocked_rounds.saturating_add(1) } else { 0 };
        phase1.blocked_rounds
    }

    /// Gives up the ballot if it cannot succeed any more: the acceptors that do not refuse it are no majority.
    ///
    /// This is checked for the ballot as a whole, and for each slot that lost entries leave open. There only
    /// acceptors with intact entries count. For example, if node 0 of three lost an entry and node 1 refuses the
    /// ballot, node 2 alone cannot close the slot. A new ballot could, because node 1 may promise it. The election
    /// decides when this node runs again.
    pub(super) fn step_down_if_refused(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let members = config.settings().members;
        let (ballot, refusing_nodes, phase1) = match &self.role {
            Role::Follower => return,
            // The slots of a candidate are checked when it becomes leader, in `propose_open_slots`.
            Role::Candidate(candidate) => (candidate.ballot, candidate.refusing_nodes, None),
            Role::Leader(leader) => (leader.ballot, leader.refusing_nodes, leader.phase1.as_ref()),
        };
        let is_quorum = |voters: NodeSet| {
            config.rules.is_quorum(ReplyCount { voters, replies: voters.len() }, members)
        };
        // If too many nodes lost the entry even without refusals, a new ballot would not help: only waiting
        // does.
        let refusals_block = |nodes_with_loss: NodeSet| {
            let intact_nodes = config.members().difference(nodes_with_loss);
            is_quorum(intact_nodes) && !is_quorum(intact_nodes.difference(refusing_nodes))
        };
        let next_slot = self.last_applied.next();
        let is_hopeless = refusals_block(NodeSet::EMPTY)
            || phase1.is_some_and(|phase1| phase1.is_blocked(next_slot, refusals_block));
        if is_hopeless {
            cx.probe("paxos/ballot-refused");
            self.step_down(config, StepDownReason::Refused, cx);
            self.election.abandon(ballot);
        }
    }
}
