//! Judges all invariants and liveness properties of Paxos, independent of the machine that contains it.
//!
//! One type judges all of them because they share a ledger and a reference replay. The ledger knows which entries are
//! chosen, and the replay knows the state that follows from them. Each event is judged first, and then recorded if it
//! changes the ledger. Acceptances are the exception: they are recorded first, because an acceptance can make an entry
//! chosen. A run may ignore violations of some properties, so judging continues after a failure.

mod counts;
mod dangers;
mod disk;

use crate::bounds::LivenessBounds;
use crate::checks::history::ledger::{CountedAcceptance, Ledger};
use crate::checks::history::reference::ReferenceReplay;
use crate::checks::liveness::catch_up::CatchUpJudge;
use crate::checks::liveness::progress::RecoveryJudge;
use crate::checks::safety::acceptors::AcceptorJudge;
use crate::checks::safety::answers::AnswerJudge;
use crate::checks::safety::ballots::BallotJudge;
use crate::checks::safety::claims::{AcceptJudge, ClaimJudge, with_proposals};
use crate::checks::safety::retention::RetentionJudge;
use crate::checks::safety::states::StateJudge;
use crate::evidence::PaxosEvent;
use interregnum_core::consensus::{App, LogEntry, LogSlot, Operation, Replica};
use interregnum_core::paxos::record::EntryArea;
use interregnum_core::paxos::{Ballot, Batch, Promise, Reply, ReportedEntry, Snapshot};
use interregnum_sim::check::progress::{Progress, RoleChange};
use interregnum_sim::prelude::*;

/// The names of the check's counters.
pub(crate) const COUNTERS: &[&str] = &[
    "leader_changes",
    "requests_chosen",
    "commands_chosen",
    "commands_answered",
    "reads_by_lease",
    "reads_by_log",
    "snapshots_taken",
    "snapshots_installed",
];

/// Judges the Paxos events of a run.
#[derive(Clone, Debug, StableHash)]
pub struct PropertyJudge<A: App> {
    ledger: Ledger<A>,
    reference: ReferenceReplay<A>,
    pub(crate) acceptors: AcceptorJudge,
    ballots: BallotJudge,
    retention: RetentionJudge,
    accepts: AcceptJudge,
    claims: ClaimJudge,
    states: StateJudge,
    answers: AnswerJudge<A>,
    recovery: RecoveryJudge,
    catch_up: CatchUpJudge,
    /// The nodes whose next durable snapshot is that of another node. Only the counts need them.
    #[stable_hash(skip)]
    installing: NodeSet,
    /// The ballot and the last chosen slot in each node's latest accept or heartbeat, which need no second judgement.
    #[stable_hash(skip)]
    judged_announcements: Vec<(Ballot, LogSlot)>,
    /// The first violation of a clause in `dangers`.
    #[stable_hash(skip)]
    first_danger: Option<Box<Failure>>,
    #[stable_hash(skip)]
    leader_changes: u64,
    #[stable_hash(skip)]
    requests_chosen: u64,
    #[stable_hash(skip)]
    commands_chosen: u64,
    #[stable_hash(skip)]
    snapshots_taken: u64,
    #[stable_hash(skip)]
    snapshots_installed: u64,
}

/// An entry that a leader asks acceptors to accept.
pub(crate) struct Proposal<'e, A: App> {
    pub(crate) ballot: Ballot,
    pub(crate) slot: LogSlot,
    pub(crate) entry: &'e LogEntry<A>,
}

/// An entry that an acceptor has made durable.
pub(crate) struct Acceptance<'e, A: App> {
    pub(crate) node: NodeId,
    pub(crate) ballot: Ballot,
    pub(crate) slot: LogSlot,
    pub(crate) entry: &'e LogEntry<A>,
    pub(crate) area: EntryArea,
}

impl<A: App> PropertyJudge<A> {
    /// Judges a cluster of `members` nodes.
    pub fn new(members: u8, bounds: LivenessBounds) -> Self {
        Self {
            ledger: Ledger::new(members),
            reference: ReferenceReplay::new(LogSlot::ZERO, Replica::default()),
            acceptors: AcceptorJudge::new(members),
            ballots: BallotJudge::new(members),
            retention: RetentionJudge::new(members, NodeSet::first(members)),
            accepts: AcceptJudge::new(),
            claims: ClaimJudge::new(members),
            states: StateJudge::new(members),
            answers: AnswerJudge::default(),
            recovery: RecoveryJudge::new(members, bounds),
            catch_up: CatchUpJudge::new(members, bounds.catch_up),
            installing: NodeSet::EMPTY,
            judged_announcements: vec![(Ballot::NONE, LogSlot::ZERO); usize::from(members)],
            first_danger: None,
            leader_changes: 0,
            requests_chosen: 0,
            commands_chosen: 0,
            snapshots_taken: 0,
            snapshots_installed: 0,
        }
    }

    /// Makes this new judge that of an era: only `members` take part, and their logs begin after `base`.
    pub(crate) fn begin_era(&mut self, node_count: u8, members: NodeSet, base: Snapshot<A>) {
        self.ledger = Ledger::of_era(node_count, members, base.applied.next());
        self.retention = RetentionJudge::new(node_count, members);
        self.acceptors.drop_below(base.applied.next());
        self.reference = ReferenceReplay::new(base.applied, base.replica);
        self.recovery.member_count = members.len();
        self.catch_up.has_peers = members.len() > 1;
    }

    /// Takes over the clients and the calm phase from the judge of the previous era. `delay` extends the bounds of liveness.
    pub(crate) fn succeed(&mut self, previous: &mut Self, delay: Span) {
        self.answers = previous.answers.without_counts();
        self.recovery.succeed(&mut previous.recovery, delay);
        self.catch_up.succeed(&mut previous.catch_up, delay);
    }

    /// Returns the last slot of the chosen prefix, and the state after it.
    pub(crate) const fn chosen_state(&self) -> (LogSlot, &Replica<A>) {
        (self.reference.chosen_upto(), self.reference.latest_replica())
    }

    /// Returns the state after `slot`, if all slots up to it are chosen and still kept.
    pub(crate) fn state_after(&mut self, slot: LogSlot) -> Option<&Replica<A>> {
        self.reference.state_after(&self.ledger, slot)
    }

    /// Sets whether a refusal by a busy leader counts as an answer for V1.
    pub const fn set_may_overload(&mut self, may_overload: bool) {
        self.recovery.may_overload = may_overload;
    }

    /// Judges one event.
    #[inline]
    pub fn observe(&mut self, now: TrueTime, event: &PaxosEvent<'_, A>, report: &mut Report) {
        match *event {
            PaxosEvent::Accept { from, ballot, slot, entry, chosen_upto } => {
                self.on_accept(now, from, Proposal { ballot, slot, entry }, chosen_upto, report);
            }
            PaxosEvent::DurableAccepted { node, ballot, slot, entry, lane: area } => {
                self.on_accepted(now, Acceptance { node, ballot, slot, entry, area }, report);
            }
            PaxosEvent::Acknowledged { from, ballot, slot } => {
                self.on_acknowledged(now, from, ballot, slot, report);
            }
            PaxosEvent::Asked { client, id, call } => {
                self.recovery.on_called(call);
                self.answers.on_called(now, client, id, call);
            }
            PaxosEvent::Replied { node, id, reply } => {
                self.on_replied(now, node, id, reply, report)
            }
            PaxosEvent::Answered { client, id, reply } => {
                self.on_answered(now, client, id, reply, report)
            }
            PaxosEvent::Granted { from, ballot } => {
                self.judge_revealed(now, from, ballot);

                let losses = &self.ledger.losses;
                report.judge(|| {
                    self.acceptors.on_revealed(now, from, ballot, "sent a grant", losses)
                });
                report.judge(|| self.recovery.on_followed(now, from, ballot));
            }
            PaxosEvent::Beaten { from, ballot, chosen_upto } => {
                self.judge_announcement(now, from, ballot, chosen_upto);
                report.judge(|| self.ballots.on_used(now, from, ballot));
                self.on_claimed_upto(now, from, chosen_upto, "sent", report);
            }
            PaxosEvent::ClaimedUpto { from, upto } => {
                self.on_claimed_upto(now, from, upto, "sent", report)
            }
            _ => self.observe_rare(now, event, report),
        }
    }

    /// Judges the events that do not occur with every command or heartbeat.
    #[inline(never)]
    fn observe_rare(&mut self, now: TrueTime, event: &PaxosEvent<'_, A>, report: &mut Report) {
        match *event {
            PaxosEvent::Prepared { from, ballot } => {
                self.judge_promise_copies(now, from, ballot, "sent a prepare");
                self.recovery.on_prepared(now, from, ballot, report);
                report.judge(|| self.acceptors.on_requested(now, from, "sent a prepare"));
                report.judge(|| self.ballots.on_used(now, from, ballot));
            }
            PaxosEvent::Promised { from, promise } => self.on_promised(now, from, promise, report),
            PaxosEvent::ClaimedEntries { from, batch } => {
                self.on_claimed_entries(now, from, batch, report)
            }
            PaxosEvent::ClaimedState { from, snapshot } => {
                self.on_claimed_state(now, from, snapshot, report);
            }
            PaxosEvent::Installed { node } => _ = self.installing.insert(node),
            PaxosEvent::Booted { node, incarnation: life } => {
                self.installing.remove(node);
                self.ballots.on_booted(node, life);
                self.acceptors.on_booted(node, None);
                self.catch_up.on_booted(node);
            }
            PaxosEvent::StateTold { node, applied, state } => {
                let ledger = &self.ledger;
                report.judge(|| {
                    self.states.on_reported(now, node, applied, state, ledger, &mut self.reference)
                });
            }
            PaxosEvent::Led { node, ballot } => {
                self.leader_changes += 1;
                report.highlight(Some(node), HighlightKind::Rose, format!("leads in {ballot}"));
                let change = RoleChange::Leads(ProcessId::main(node), None);
                report.progress(now, Progress::of_leader(change));
            }
            PaxosEvent::SteppedDown { node, ballot, hands_over } => {
                report.highlight(Some(node), HighlightKind::Fell, format!("gave up {ballot}"));
                let end = if hands_over { RoleChange::Resigns } else { RoleChange::Loses };
                report.progress(now, Progress::of_leader(end(ProcessId::main(node))));
            }
            PaxosEvent::Calm { healed } => {
                // A system on top of the log may have further nodes.
                let is_member = |node: &NodeId| u32::from(node.0) < self.recovery.member_count;
                self.on_calm(now, healed.iter().filter(is_member).collect());
            }
            _ => self.observe_disk(now, event, report),
        }
    }

    /// Judges what is still open at the end of the run.
    pub fn finish(&mut self, now: TrueTime, report: &mut Report) {
        report.judge(|| self.states.finish(now));
        report.judge(|| self.recovery.finish(now));
        report.judge(|| self.catch_up.finish(now));
    }

    /// Returns true if all liveness properties have been met.
    pub fn is_settled(&self) -> bool {
        self.recovery.is_settled() && self.catch_up.is_settled()
    }

    /// Returns the number of slots kept.
    pub fn slots_kept(&self) -> usize {
        self.ledger.slots_kept()
    }

    pub(crate) fn on_calm(&mut self, now: TrueTime, healed: NodeSet) {
        self.recovery.on_calm(now, healed);
        self.catch_up.on_calm(now, healed, self.reference.chosen_upto());
    }

    /// Judges an accept. The frequent events have functions of their own, because the compiler inlines little into the
    /// arms of a long `match`.
    #[inline(never)]
    pub(crate) fn on_accept(
        &mut self,
        now: TrueTime,
        from: NodeId,
        Proposal { ballot, slot, entry }: Proposal<'_, A>,
        chosen_upto: LogSlot,
        report: &mut Report,
    ) {
        report.judge(|| self.on_proposed(now, from, ballot, slot, entry));
        self.judge_announcement(now, from, ballot, chosen_upto);
        if slot <= chosen_upto {
            self.judge_announced_slot(now, from, ballot, slot);
        }
        self.on_claimed_upto(now, from, chosen_upto, "sent", report);
    }

    #[inline(never)]
    pub(crate) fn on_acknowledged(
        &mut self,
        now: TrueTime,
        from: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        report: &mut Report,
    ) {
        self.judge_revealed(now, from, ballot);
        let is_durable = self.ledger.has_accepted(from, ballot, slot);
        let losses = &self.ledger.losses;
        report
            .judge(|| self.acceptors.on_acknowledged(now, from, ballot, slot, is_durable, losses));
        if self.ledger.is_contended(slot) {
            self.judge_acknowledged_is_kept(now, from, ballot, slot);
        }
        report.judge(|| self.recovery.on_followed(now, from, ballot));
    }

    /// Judges an accept that a leader sent: the leader must know its own promise (A1), own the ballot (A4), and not
    /// contradict a chosen entry (A2).
    #[inline]
    fn on_proposed(
        &mut self,
        now: TrueTime,
        from: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        entry: &LogEntry<A>,
    ) -> Option<Failure> {
        if let Some(failure) = self
            .acceptors
            .on_requested(now, from, "sent an accept")
            .or_else(|| self.ballots.on_used(now, from, ballot))
        {
            return Some(failure);
        }
        let (comparison, is_repeated) = self.ledger.on_proposed(now, from, ballot, slot, entry);
        let failure = self.ballots.on_proposed(now, slot, &comparison, is_repeated);
        failure.or_else(|| self.accepts.judge(now, slot, comparison))
    }

    #[inline(never)]
    pub(crate) fn on_accepted(
        &mut self,
        now: TrueTime,
        acceptance: Acceptance<'_, A>,
        report: &mut Report,
    ) {
        let Acceptance { node, ballot, slot, entry, area } = acceptance;
        self.before_stored(node, ballot, slot);
        let counted = self.ledger.on_accepted(now, node, ballot, slot, area, entry);
        if self.ledger.is_contended(slot) {
            self.judge_acknowledged_is_kept(now, node, ballot, slot);
        }
        self.on_counted(now, node, slot, counted, report);
    }

    /// Passes on a durable acceptance that the ledger has not recorded yet.
    #[inline]
    fn before_stored(&mut self, node: NodeId, ballot: Ballot, slot: LogSlot) {
        self.catch_up.on_stored(node, slot);
        if self.acceptors.has_promised_above(node, ballot)
            && !self.ledger.has_accepted(node, ballot, slot)
        {
            self.acceptors.on_stored_late(node, ballot, slot);
        }
    }

    /// Judges the effect of an acceptance that counts from now on.
    #[inline]
    fn on_counted(
        &mut self,
        now: TrueTime,
        node: NodeId,
        slot: LogSlot,
        counted: CountedAcceptance<A>,
        report: &mut Report,
    ) {
        let CountedAcceptance { comparison, is_newly_chosen } = counted;
        report.judge(|| self.ballots.on_proposed(now, slot, &comparison, false));
        // This is `report.judge` without a closure, which the compiler would not inline here.
        if !report.has_failed()
            && let Some(failure) = self.accepts.judge(now, slot, comparison)
        {
            report.fail(failure);
        }
        // An acceptance can replace a chosen entry on a disk only if there are several proposals for the slot.
        if is_newly_chosen || self.ledger.is_contended(slot) {
            let cause = "accepts another entry";
            let ledger = &self.ledger;
            report.judge(|| self.retention.judge_slot(now, node, slot, cause, ledger));
        }
        if is_newly_chosen {
            self.on_chosen(now, report);
        }
    }

    /// Replays the entries that are chosen by now.
    #[inline(never)]
    fn on_chosen(&mut self, now: TrueTime, report: &mut Report) {
        let requests_before = self.requests_chosen;
        self.reference.advance(&mut self.ledger, |entry| {
            if let LogEntry::Request { operation, .. } = entry {
                self.requests_chosen += 1;
                self.commands_chosen += u64::from(matches!(operation, Operation::Command(_)));
            }
        });
        if self.requests_chosen > requests_before {
            report.judge(|| self.recovery.on_chosen(now));
        }
    }

    /// Judges a node's claim that every slot up to `upto` is chosen. `source` says how the node made the claim.
    #[inline]
    fn on_claimed_upto(
        &mut self,
        now: TrueTime,
        node: NodeId,
        upto: LogSlot,
        source: &str,
        report: &mut Report,
    ) {
        let chosen = self.reference.chosen_upto();
        // As in `on_counted`, a closure would cost a call.
        if !report.has_failed()
            && let Some(failure) = self.claims.judge_upto(now, node, upto, chosen, source)
        {
            report.fail(with_proposals(failure, chosen.next(), &self.ledger));
        }
        report.judge(|| self.catch_up.on_applied(now, node, upto));
    }

    fn on_claimed_entries(
        &mut self,
        now: TrueTime,
        from: NodeId,
        batch: &Batch<A>,
        report: &mut Report,
    ) {
        for (slot, entry) in (batch.first.0..).map(LogSlot).zip(&batch.entries) {
            report.judge(|| self.claims.judge_entry(now, from, slot, entry, &self.ledger, "sent"));
        }
        self.on_claimed_upto(now, from, batch.chosen_upto, "sent", report);
    }

    /// Judges a snapshot that `from` sent: its slots must be chosen (A5), and its state must equal the replay (A7).
    fn on_claimed_state(
        &mut self,
        now: TrueTime,
        from: NodeId,
        snapshot: &Snapshot<A>,
        report: &mut Report,
    ) {
        self.on_claimed_upto(now, from, snapshot.applied, "sent a snapshot", report);
        let ledger = &self.ledger;
        let reference = &mut self.reference;
        report.judge(|| {
            self.states.compare_with_reference(now, from, snapshot, ledger, reference, "sent")
        });
    }

    /// Judges a promise: what it reports (A1), and what it claims to be chosen (A5).
    fn on_promised(
        &mut self,
        now: TrueTime,
        from: NodeId,
        promise: &Promise<A>,
        report: &mut Report,
    ) {
        self.judge_revealed(now, from, promise.ballot);
        self.judge_reports(now, from, promise);
        report.judge(|| self.acceptors.on_promised(now, from, promise, &self.ledger.losses));
        for slot_report in &promise.reports {
            if let ReportedEntry::Chosen { entry } = &slot_report.held {
                let slot = slot_report.slot;
                report.judge(|| {
                    self.claims.judge_entry(now, from, slot, entry, &self.ledger, "promised")
                });
            }
        }
        let upto = promise.chosen_upto.max(promise.log_start.previous());
        self.on_claimed_upto(now, from, upto, "promised", report);
    }

    /// Judges the answer that a node gives: the slot that it names must be chosen (A5), and its content must be right
    /// (A8).
    fn on_replied(
        &mut self,
        now: TrueTime,
        node: NodeId,
        id: CallId,
        reply: &Reply<A>,
        report: &mut Report,
    ) {
        let slot = match reply {
            Reply::Applied { slot, .. } => *slot,
            Reply::Read { as_of, .. } => *as_of,
            _ => LogSlot::ZERO,
        };
        self.on_claimed_upto(now, node, slot, "answered a client", report);
        let ledger = &self.ledger;
        let reference = &mut self.reference;
        report.judge(|| self.answers.on_replied(now, node, id, reply, ledger, reference));
    }

    fn on_answered(
        &mut self,
        now: TrueTime,
        client: Client,
        id: CallId,
        reply: &Reply<A>,
        report: &mut Report,
    ) {
        let ledger = &self.ledger;
        let reference = &self.reference;
        report.judge(|| self.answers.on_answered(now, client, id, reply, ledger, reference));
        let called_at = || Some(self.answers.find(id)?.called_at);
        report.judge(|| self.recovery.on_answered(now, client.0, reply, called_at));
    }
}
