//! The lease check of every system that grants leases: at most one node holds the lease, a majority granted it, and a
//! restarted node stays silent.
//!
//! A system translates its messages, answers and facts into lease events (`LeaseEventDecoder`) and states its
//! [`LeaseParameters`]. The rest is the same for all systems. Deadlines are kept on the clock of the node that they
//! bind. Two holders are compared at the same instant of true time.
//!
//! **Exclusion.** A node that grants the lease to the owner of a ballot excludes all other nodes. It does so until its
//! own clock has counted the length of a grant. If it grants another ballot in the meantime, that grant is judged
//! separately. A node sends no message when it grants the lease to itself. It is assumed to do so when it asks other
//! nodes for a grant, unless it has promised a higher ballot or must be silent. If the owner announces that it released
//! the ballot, the exclusion ends on all nodes. A node that is down excludes every node. After a restart it does so for
//! as long as it must be silent.
//!
//! **L1.** No two nodes claim to hold the lease at the same instant of true time. The evidence is inconsistent if a
//! node claims a lease that it does not request, or acts without any claim.
//!
//! **L2.** When a node claims the lease, and when it acts on it, a majority excludes all others in its favour. To act
//! is to answer a call as the holder in the same step that received the call. In the meantime, no grantor supports
//! another node. A claim that is longer than allowed is reported only when the run ends, so that any damage that it
//! causes is reported first.
//!
//! **L3.** A restarted node that had taken part gives no promise until its clock has counted a certain time. After this
//! time, everything that it may have granted has expired at its holder.
//!
//! Answers that were delayed by a pause are not judged, because an earlier step gave them.
//!
//! Nodes can have different parameters, and new parameters after a restart. The grants and claims of a node are judged
//! by its own parameters. The time for which it must be silent follows from the parameters of the last life (from a
//! start to the next crash) in which it took part.

mod event;
mod parameters;
mod properties;
mod watched_node;

pub(crate) use event::LeaseEventDecoder;
pub use event::{Ballot, LeaseAttempt, LeaseEvent};
pub use parameters::{ExclusionMethod, LeaseParameters};
pub use properties::{L1, L2, L3};

use crate::check::{Check, CopyableCheck, Failure, PropertyCounts, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event as ClusterEvent, EventKind, EventKinds};
use interregnum_core::{
    CallId, Deadline, FingerprintHasher, LocalTime, Machine, NodeId, NodeSet, ProcessId, Span,
    StableHash,
};
use std::fmt::{self, Debug};
use watched_node::{ClaimedLease, Grant, WatchedNode};

/// Checks the properties L1, L2 and L3.
pub struct LeaseCheck<M: Machine, B> {
    decode: LeaseEventDecoder<M, B>,
    parameters: LeaseParameters,
    /// Returns the parameters in a process's configuration. `None` if all nodes have the same parameters.
    parameters_of: Option<ParametersOf<M>>,
    /// The counts of L1.
    holder_counts: PropertyCounts,
    /// The counts of L2.
    majority_counts: PropertyCounts,
    /// The counts of L3.
    silence_counts: PropertyCounts,
    nodes: Vec<WatchedNode<B>>,
    /// The number of nodes that can grant the lease.
    member_count: u32,
    /// A claim to hold the lease for longer than its parameters allow.
    excessive_claim: Option<Failure>,
}

/// Returns the lease parameters in a configuration, or `None` if the node takes no part in leases.
type ParametersOf<M> = fn(&<M as Machine>::Config) -> Option<LeaseParameters>;

impl<M: Machine, B: Debug> Debug for LeaseCheck<M, B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LeaseCheck").field("nodes", &self.nodes).finish_non_exhaustive()
    }
}

impl<M: Machine, B: Clone> Clone for LeaseCheck<M, B> {
    fn clone(&self) -> Self {
        Self {
            holder_counts: self.holder_counts.clone(),
            majority_counts: self.majority_counts.clone(),
            silence_counts: self.silence_counts.clone(),
            nodes: self.nodes.clone(),
            excessive_claim: self.excessive_claim.clone(),
            ..*self
        }
    }
}

impl<M: Machine, B: Ballot> LeaseCheck<M, B> {
    /// Creates a check for `members` nodes with the same parameters.
    #[must_use]
    pub fn new(members: u8, parameters: LeaseParameters, decode: LeaseEventDecoder<M, B>) -> Self {
        Self {
            decode,
            parameters,
            parameters_of: None,
            holder_counts: PropertyCounts::new(&L1),
            majority_counts: PropertyCounts::new(&L2),
            silence_counts: PropertyCounts::new(&L3),
            nodes: vec![WatchedNode::new(parameters); usize::from(members)],
            member_count: members.into(),
            excessive_claim: None,
        }
    }

    /// Judges each node by the parameters in the configuration of its main process.
    #[must_use]
    pub fn with_parameters_of(self, parameters_of: ParametersOf<M>) -> Self {
        Self { parameters_of: Some(parameters_of), ..self }
    }

    /// Counts majorities of this number of nodes. The check must see no events of the others.
    #[must_use]
    pub fn with_member_count(self, member_count: u32) -> Self {
        Self { member_count, ..self }
    }

    fn parameters_at(&self, node: NodeId) -> LeaseParameters {
        self.nodes.get(node.index()).map_or(self.parameters, |node| node.parameters)
    }

    /// Processes the start of a node. Its new configuration can have other parameters, or none.
    fn on_start(&mut self, view: View<'_, M>, process: ProcessId) {
        let parameters = match (self.parameters_of, view.config(process)) {
            (Some(parameters_of), Some(config)) => {
                parameters_of(config).unwrap_or_else(|| self.parameters.without_leases())
            }
            _ => self.parameters,
        };
        if let Some(watched) = self.nodes.get_mut(process.node.index()) {
            watched.on_start(view.now(), view.local_time(process.node), parameters);
        }
    }

    fn watched_nodes(&self) -> impl Iterator<Item = (NodeId, &WatchedNode<B>)> {
        (0..=u8::MAX).map(NodeId).zip(&self.nodes)
    }

    /// Returns the nodes with an active grant for which `is_wanted` returns true.
    fn grantors(&self, view: View<'_, M>, is_wanted: impl Fn(&Grant<B>) -> bool) -> NodeSet {
        let mut grantors = NodeSet::EMPTY;
        for (node, watched) in self.watched_nodes() {
            let local_now = view.local_time(node);
            if watched.grants.iter().any(|grant| is_wanted(grant) && grant.is_active(local_now)) {
                grantors.insert(node);
            }
        }
        grantors
    }

    /// Returns true if `nodes` is a majority. In a cluster of one node this is always true, because no grants are sent.
    fn is_majority(&self, nodes: NodeSet) -> bool {
        self.member_count < 2 || nodes.len() * 2 > self.member_count
    }

    /// Returns a node other than `node` that currently claims to hold the lease, with its claim.
    fn other_holder(&self, view: View<'_, M>, node: NodeId) -> Option<(NodeId, ClaimedLease<B>)> {
        self.watched_nodes().filter(|(other, _)| *other != node).find_map(|(other, watched)| {
            let is_active =
                |claim: &ClaimedLease<B>| !claim.until.is_passed(view.local_time(other));
            watched.claim.filter(is_active).map(|claim| (other, claim))
        })
    }

    /// Counts a check of L1 when a node holds the lease or acts on it. The check counts as exercised if another node
    /// requests the lease. If grantors withhold promises, it always counts as exercised, because then no other node can
    /// request the lease before it has expired.
    fn record_holder_check(&mut self, view: View<'_, M>, holder: NodeId) {
        let is_other_candidate = |(node, watched): (NodeId, &WatchedNode<B>)| {
            node != holder && watched.is_candidate(view.local_time(node))
        };
        let is_contested = self.parameters.grantors == ExclusionMethod::Withhold
            || self.watched_nodes().any(is_other_candidate);
        self.holder_counts.exercised_if(is_contested, view.now());
    }

    fn on_event(&mut self, view: View<'_, M>, event: LeaseEvent<B>) -> Option<Failure> {
        match event {
            LeaseEvent::Asked { attempt, grants } => self.on_request(view, attempt, grants),
            LeaseEvent::Questioned { node } => {
                let silent_until = self.nodes.get(node.index())?.silent_until;
                if !silent_until.is_passed(view.local_time(node)) {
                    self.silence_counts.exercised(view.now());
                }
            }
            LeaseEvent::Heard { by, attempt } => {
                let local_now = view.local_time(by);
                let until = Deadline::after(local_now, self.parameters_at(by).grant);
                self.nodes.get_mut(by.index())?.on_incoming_request(local_now, attempt, until);
            }
            LeaseEvent::Promised { by, attempt, open } => {
                return self.on_promise(view, by, attempt, open);
            }
            LeaseEvent::Refused { by } => return self.check_silence(view, by),
            LeaseEvent::Granted { by, attempt } => return self.on_grant(view, by, attempt),
            LeaseEvent::Released { owner, ballot } => {
                self.nodes.get_mut(owner.index())?.on_own_release(ballot);
                // The owner has given up the ballot for good, and no other node can use it. So all grants for it end.
                for node in &mut self.nodes {
                    node.on_release(ballot);
                }
            }
            LeaseEvent::Held { node, ballot, until } => {
                return self.on_claim(view, node, ballot, until);
            }
            LeaseEvent::Lost { node } => self.nodes.get_mut(node.index())?.claim = None,
            LeaseEvent::Acted { node } => return self.on_act(view, node),
        }
        None
    }

    /// Processes a request of the owner. `asks_for_grants` is false if it asks for promises first.
    fn on_request(&mut self, view: View<'_, M>, attempt: LeaseAttempt<B>, asks_for_grants: bool) {
        let LeaseAttempt { ballot, owner, .. } = attempt;
        let local_now = view.local_time(owner);
        let parameters = self.parameters_at(owner);
        let may_hold_until = Deadline::after(local_now, parameters.hold);
        let Some(node) = self.nodes.get_mut(owner.index()) else { return };
        if node.on_request(local_now, attempt, may_hold_until, asks_for_grants) {
            let is_certain = node.is_certainly_not_silent(local_now);
            let until = Deadline::after(local_now, parameters.grant);
            let since = view.now();
            let grant = Grant { ballot, owner, until, is_certain, is_down: false, since };
            node.on_grant(local_now, grant);
        }
    }

    /// Processes a promise. `reports_free` is true if the grantor reports the lease as free for the owner.
    fn on_promise(
        &mut self,
        view: View<'_, M>,
        grantor: NodeId,
        attempt: LeaseAttempt<B>,
        reports_free: bool,
    ) -> Option<Failure> {
        self.nodes.get_mut(grantor.index())?.on_promise(view.local_time(grantor), attempt.ballot);
        self.check_silence(view, grantor).or_else(|| match self.parameters.grantors {
            ExclusionMethod::Withhold => self.check_no_other_grant(view, grantor, attempt),
            // A node can also report a lease from an old request. Its answer then does not call the lease free, so it
            // need not be judged. If the candidate treats the lease as free anyway, its next request shows that.
            ExclusionMethod::Tell if reports_free => {
                self.check_no_other_holder(view, grantor, attempt)
            }
            ExclusionMethod::Tell => None,
        })
    }

    /// Processes a grant. Grantors that withhold promises count its time from the arrival of the request, because they
    /// may answer late. All others count it from their answer.
    fn on_grant(
        &mut self,
        view: View<'_, M>,
        grantor: NodeId,
        attempt: LeaseAttempt<B>,
    ) -> Option<Failure> {
        let LeaseAttempt { ballot, owner, .. } = attempt;
        let local_now = view.local_time(grantor);
        let parameters = self.parameters_at(grantor);
        let node = self.nodes.get_mut(grantor.index())?;
        node.on_promise(local_now, ballot);
        let (until, failure) = match self.parameters.grantors {
            ExclusionMethod::Withhold => (node.grant_end(attempt)?, None),
            ExclusionMethod::Tell => {
                let failure = self.check_silence(view, grantor);
                let failure =
                    failure.or_else(|| self.check_no_other_holder(view, grantor, attempt));
                (Deadline::after(local_now, parameters.grant), failure)
            }
        };
        // A grant for a ballot that its owner has given up or replaced protects no node.
        if self.nodes.get(owner.index())?.hold_limit(ballot, view.local_time(owner)).is_some() {
            let grant =
                Grant { ballot, owner, until, is_certain: true, is_down: false, since: view.now() };
            self.nodes.get_mut(grantor.index())?.on_grant(local_now, grant);
        }
        failure
    }

    /// Checks L3 when `grantor` answers another node.
    fn check_silence(&mut self, view: View<'_, M>, grantor: NodeId) -> Option<Failure> {
        let local_now = view.local_time(grantor);
        let node = self.nodes.get_mut(grantor.index())?;
        node.on_participation(local_now);
        self.silence_counts.checked();
        let remaining = node.silent_until.remaining(local_now);
        if remaining == Span::ZERO {
            return None;
        }
        let description =
            format!("{grantor} answers, although it must be silent for {remaining} longer");
        let failure = self.silence_counts.violation(description);
        let failure = failure.because(node.started_at, grantor, "restarted");
        Some(failure.because(view.now(), grantor, "answers"))
    }

    /// Checks L2 when `grantor` gives a promise, possibly to itself: its grant to another node must not be active.
    fn check_no_other_grant(
        &mut self,
        view: View<'_, M>,
        grantor: NodeId,
        LeaseAttempt { ballot, owner, .. }: LeaseAttempt<B>,
    ) -> Option<Failure> {
        let now = view.now();
        let local_now = view.local_time(grantor);
        let grant = *self.nodes.get(grantor.index())?.grants.last()?;
        if grant.owner == owner {
            return None;
        }
        self.majority_counts.exercised(now);
        if !grant.is_active(local_now) {
            return None;
        }
        let granted_ballot = grant.ballot;
        let remaining = grant.until.remaining(local_now);
        let description =
            format!("{grantor} promises {ballot}, although {granted_ballot} is granted a lease");
        let detail = format!("its grant to {granted_ballot} runs for another {remaining}");
        Some(self.majority_counts.violation(description).because(now, grantor, detail))
    }

    /// Checks L2 when `grantor` reports the lease as free to a candidate that can still get it. No grantor that the
    /// current holder relies on may do so.
    fn check_no_other_holder(
        &mut self,
        view: View<'_, M>,
        grantor: NodeId,
        LeaseAttempt { ballot, owner, .. }: LeaseAttempt<B>,
    ) -> Option<Failure> {
        // A ballot that was given up or has expired cannot win the lease.
        let request = self.nodes.get(owner.index())?.request?;
        if request.attempt.ballot != ballot || request.until.is_passed(view.local_time(owner)) {
            return None;
        }
        let (holder, claim) = self.other_holder(view, owner)?;
        if !claim.certain_grantors.contains(grantor) {
            return None;
        }
        let description = format!(
            "{grantor}, which granted {holder} the lease, favours {owner} while {holder} still holds it"
        );
        let began = format!("began to hold the lease, in {}", claim.ballot);
        let failure =
            self.majority_counts.violation(description).because(claim.since, holder, began);
        Some(failure.because(view.now(), grantor, format!("reports the lease as free to {ballot}")))
    }

    /// Processes a node's claim to hold the lease. At this moment, a majority must support the node (L2), and no other
    /// node may claim the lease (L1).
    ///
    /// For some grants it is uncertain that they were given. Such a grant counts as support of the claim. But it is not
    /// held against the grantor later, so the claim stores which grants are certain.
    fn on_claim(
        &mut self,
        view: View<'_, M>,
        holder: NodeId,
        ballot: B,
        until: Deadline,
    ) -> Option<Failure> {
        let now = view.now();
        let local_now = view.local_time(holder);
        let grantors = self.grantors(view, |grant| grant.ballot == ballot);
        let certain_grantors =
            self.grantors(view, |grant| grant.ballot == ballot && grant.is_certain);
        // A node in a cluster of one sends no request, so the limit of its claim is unknown.
        if self.member_count > 1 {
            match self.nodes.get(holder.index())?.hold_limit(ballot, local_now) {
                Some(limit) => self.check_duration(view, holder, ballot, until, limit),
                None => return Some(self.record_unrequested_claim(now, holder, ballot)),
            }
        }
        self.nodes.get_mut(holder.index())?.claim =
            Some(ClaimedLease { ballot, until, certain_grantors, since: now });
        if until.is_passed(local_now) {
            self.holder_counts.checked();
            return None;
        }
        self.record_holder_check(view, holder);
        self.majority_counts.exercised(now);
        if !self.is_majority(grantors) {
            return Some(self.record_missing_majority(
                view,
                holder,
                grantors,
                "begins to hold the lease",
            ));
        }
        let (other, claim) = self.other_holder(view, holder)?;
        let description = format!("{other} and {holder} both hold the lease");
        let began = format!("began to hold it, in {}", claim.ballot);
        let failure = self.holder_counts.violation(description).because(claim.since, other, began);
        Some(failure.because(now, holder, format!("begins to hold it, in {ballot}")))
    }

    /// Counts a violation and returns the failure: the node claims a lease that it does not request.
    fn record_unrequested_claim(&mut self, now: TrueTime, holder: NodeId, ballot: B) -> Failure {
        let why = self.nodes[holder.index()].describe_unrequested(ballot);
        let claim = format!("claims to hold the lease, in {ballot}");
        let failure =
            self.holder_counts.violation(format!("{holder} claims to hold a lease that {why}"));
        failure.because(now, holder, claim).inconsistent()
    }

    /// Checks that a claim ends at `limit` at the latest, the time until which the node may hold the lease.
    fn check_duration(
        &mut self,
        view: View<'_, M>,
        holder: NodeId,
        ballot: B,
        until: Deadline,
        limit: Deadline,
    ) {
        let local_now = view.local_time(holder);
        let claimed = until.remaining(local_now);
        let longest = limit.remaining(local_now);
        if claimed <= longest || self.excessive_claim.is_some() {
            return;
        }
        let excess = claimed - longest;
        let description =
            format!("{holder} claims the lease for {excess} longer than it may hold it");
        let detail = format!(
            "claims {ballot} for another {claimed}, but only {longest} is left since its request"
        );
        self.excessive_claim =
            Some(self.majority_counts.violation(description).because(view.now(), holder, detail));
    }

    /// Processes an action that only the holder may take.
    fn on_act(&mut self, view: View<'_, M>, actor: NodeId) -> Option<Failure> {
        let now = view.now();
        // A node without leases cannot act on one. It only repeats an earlier answer.
        if self.parameters_at(actor).hold == Span::ZERO {
            return None;
        }
        self.record_holder_check(view, actor);
        self.majority_counts.exercised(now);
        // A failed renewal may have replaced some of the grants, so grants for any ballot count.
        let grantors = self.grantors(view, |grant| grant.owner == actor);
        if !self.is_majority(grantors) {
            return Some(self.record_missing_majority(view, actor, grantors, "acts on the lease"));
        }
        // Either the node made no claim, or the claim was not reported. In both cases its claims are unreliable.
        let Some(claim) = self.nodes.get(actor.index())?.claim else {
            let description = format!("{actor} acts on a lease that it does not claim to hold");
            let failure = self.holder_counts.violation(description);
            return Some(failure.because(now, actor, "acts").inconsistent());
        };
        if !claim.until.is_passed(view.local_time(actor)) {
            return None;
        }
        let description =
            format!("{actor} acts on a lease that it does not claim to hold any more");
        let began = format!("began to hold it, in {}", claim.ballot);
        let failure =
            self.majority_counts.violation(description).because(claim.since, actor, began);
        Some(failure.because(now, actor, "acts"))
    }

    /// Counts a violation and returns the failure: less than a majority supports the node.
    fn record_missing_majority(
        &mut self,
        view: View<'_, M>,
        node: NodeId,
        grantors: NodeSet,
        action: &str,
    ) -> Failure {
        let total = self.member_count;
        let description = format!(
            "{node} {action}, and only {} of {total} nodes exclude others in its favour",
            grantors.len()
        );
        let evidence_of = |(grantor, watched): (NodeId, &WatchedNode<B>)| {
            let grants = watched.describe_grants_to(node, view.local_time(grantor));
            grants.map(|(since, grant)| (since, grantor, grant)).collect::<Vec<_>>()
        };
        let mut evidence: Vec<_> = self.watched_nodes().flat_map(evidence_of).collect();
        evidence.sort_by_key(|(since, ..)| *since);
        let because = |failure: Failure, (since, node, grant)| failure.because(since, node, grant);
        let failure =
            evidence.into_iter().fold(self.majority_counts.violation(description), because);
        failure.because(view.now(), node, action)
    }

    /// Records that a new step begins, with the call that it received, or that the current step was interrupted.
    fn begin_step(&mut self, process: ProcessId, call: Option<(CallId, TrueTime)>) {
        if let Some(node) = self.nodes.get_mut(process.node.index()) {
            node.current_call = call;
        }
    }

    /// Returns true if the current step has received this call, and forgets the call. A node acts on its lease only if
    /// it answers a call in the step that received it. An answer after a pause may have been decided earlier.
    fn take_current_call(&mut self, view: View<'_, M>, process: ProcessId, id: CallId) -> bool {
        let node = self.nodes.get_mut(process.node.index());
        let is_current = |call: &mut (CallId, TrueTime)| *call == (id, view.now());
        node.is_some_and(|node| node.current_call.take_if(is_current).is_some())
    }
}

impl<M: Machine, B: Ballot> Check<M> for LeaseCheck<M, B> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Sent,
            EventKind::Delivered,
            EventKind::Called,
            EventKind::Replied,
            EventKind::Fact,
            EventKind::Booted,
            EventKind::Crashed,
            EventKind::Halted,
            EventKind::Paused,
        ])
    }

    fn observe(&mut self, event: &ClusterEvent<'_, M>, view: View<'_, M>, report: &mut Report) {
        match *event {
            ClusterEvent::Called { process, id, .. } => {
                self.begin_step(process, Some((id, view.now())))
            }
            ClusterEvent::Delivered { to: process, .. } | ClusterEvent::Paused { process } => {
                self.begin_step(process, None);
            }
            ClusterEvent::Replied { process, id, .. }
                if !self.take_current_call(view, process, id) =>
            {
                return;
            }
            ClusterEvent::Booted { process, .. } => self.on_start(view, process),
            ClusterEvent::Crashed { process, .. } | ClusterEvent::Halted { process, .. } => {
                if let Some(watched) = self.nodes.get_mut(process.node.index()) {
                    watched.on_end(view.local_time(process.node));
                }
            }
            _ => {}
        }
        report.fail_on((self.decode)(event).and_then(|event| self.on_event(view, event)));
    }

    fn finish(&mut self, _: View<'_, M>, report: &mut Report) {
        report.fail_on(self.excessive_claim.take());
    }

    fn held_back(&self) -> Option<&Failure> {
        self.excessive_claim.as_ref()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.holder_counts.clone(), self.majority_counts.clone(), self.silence_counts.clone()]
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        see(&self.holder_counts);
        see(&self.majority_counts);
        see(&self.silence_counts);
    }
}

impl<M: Machine, B: Ballot> CopyableCheck<M> for LeaseCheck<M, B> {
    fn branch(&self) -> Box<dyn CopyableCheck<M>> {
        Box::new(self.clone())
    }

    fn fold(&self, view: View<'_, M>, into: &mut FingerprintHasher) {
        for (node, watched) in self.watched_nodes() {
            into.set_reference_time(view.local_time(node));
            StableHash::fold(watched, into);
        }
        into.set_reference_time(LocalTime(0));
        self.excessive_claim.is_some().fold(into);
    }
}
