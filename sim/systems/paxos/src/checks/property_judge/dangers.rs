//! Judges the clauses that show a danger long before its damage: a message whose receiver may conclude something
//! false, or a disk that no longer holds what its node has told.
//!
//! The first violation is held back until the run ends, because the failure that follows from it explains more.

use super::PropertyJudge;
use crate::properties::{A1, A4, A5, A6};
use interregnum_core::consensus::{App, LogSlot};
use interregnum_core::paxos::record::{self, EntryArea};
use interregnum_core::paxos::{Ballot, Promise, ReportedEntry};
use interregnum_sim::prelude::*;
use std::ops::Range;

impl<A: App> PropertyJudge<A> {
    /// Returns the first violation of these clauses.
    pub fn held_back(&self) -> Option<&Failure> {
        self.first_danger.as_deref()
    }

    #[cold]
    fn hold_back(&mut self, failure: Failure) {
        let counts = match failure.property.id {
            "A1" => &mut self.acceptors.counts,
            "A4" => &mut self.ballots.counts,
            "A5" => &mut self.claims.counts,
            _ => &mut self.retention.truncation_counts,
        };
        counts.violated += 1;
        self.first_danger.get_or_insert_with(|| Box::new(failure));
    }

    /// Judges A1 when `node` relies on its promise of `ballot`: no intact copy on its disk may be lower.
    #[cold]
    pub(super) fn judge_promise_copies(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        action: &str,
    ) {
        let Some((lower, since)) = self.acceptors.copy_below(node, ballot, &self.ledger.losses)
        else {
            return;
        };
        let summary = format!("{node} used {ballot}, but one copy of its promise is {lower}");
        let failure =
            Failure::new(&A1, summary).because(since, node, format!("has {lower} in one copy"));
        self.hold_back(failure.because(now, node, action));
    }

    /// Judges A1 when `node` sends a message that reveals a promise of `ballot`.
    #[inline]
    pub(super) fn judge_revealed(&mut self, now: TrueTime, node: NodeId, ballot: Ballot) {
        if ballot > self.acceptors.revealed_ballot(node) {
            self.judge_promise_copies(now, node, ballot, "sent a message that implies the promise");
        }
    }

    /// Judges A1 for a slot with several proposals: the disk of `node` still holds the acceptance that the node
    /// acknowledged, or a higher one. `ballot` is that of the acceptance that the node has just stored or sent.
    #[cold]
    pub(super) fn judge_acknowledged_is_kept(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        slot: LogSlot,
    ) {
        let Some((acknowledged, sent_at)) = self.acceptors.acknowledged_ballot(node, slot) else {
            return;
        };
        let is_kept = self
            .ledger
            .evidence(slot)
            .is_none_or(|evidence| evidence.is_held_from(node, acknowledged));
        if ballot > acknowledged || is_kept || self.ledger.excused_nodes(slot).contains(node) {
            return;
        }
        let summary =
            format!("{node} has overwritten {slot}, which it acknowledges in {acknowledged}");
        let failure = Failure::new(&A1, summary).because(
            sent_at,
            node,
            format!("acknowledges {slot} in {acknowledged}"),
        );
        self.hold_back(failure.because(
            now,
            node,
            "its disk holds only acceptances of lower ballots",
        ));
    }

    /// Judges A1 for the reports of a promise. Each reported entry was proposed in the reported ballot. The node also
    /// reports what it accepted as a leader: it has counted these votes, although no message shows them.
    pub(super) fn judge_reports(&mut self, now: TrueTime, node: NodeId, promise: &Promise<A>) {
        let invented = promise.reports.iter().find_map(|report| {
            let ReportedEntry::Accepted { ballot, entry } = &report.held else { return None };
            let mut proposals = self.ledger.evidence(report.slot)?.proposals();
            let is_known = proposals.any(|known| known.is_of(*ballot, entry));
            (!is_known).then(|| {
                format!("reports an entry for {} that {ballot} never proposed", report.slot)
            })
        });
        let omitted = |slot: LogSlot| {
            let own = self.ledger.evidence(slot)?.highest_own_acceptance(node)?;
            let index = promise.reports.binary_search_by_key(&slot, |report| report.slot);
            let is_reported = index.is_ok_and(|index| match promise.reports[index].held {
                ReportedEntry::Accepted { ballot, .. } => ballot >= own,
                ReportedEntry::Chosen { .. } | ReportedEntry::Faulty => true,
            });
            (!is_reported)
                .then(|| format!("omits {slot}, which it accepted as the leader of {own}"))
        };
        let first = promise.first.max(promise.log_start).max(self.ledger.first_slot());
        let mut slots = (first.0..self.ledger.end_slot().0).map(LogSlot);
        if let Some(mistake) = invented.or_else(|| slots.find_map(omitted)) {
            let summary = format!("{node}'s promise for {} {mistake}", promise.ballot);
            self.hold_back(Failure::new(&A1, summary).because(now, node, "sent a promise"));
        }
    }

    /// Judges an accept or a heartbeat. Its receiver concludes that a majority has promised `ballot` (A4), and that
    /// the entries which it accepted in `ballot` up to the slot `chosen_upto` are the chosen ones (A5).
    #[inline]
    pub(super) fn judge_announcement(
        &mut self,
        now: TrueTime,
        leader: NodeId,
        ballot: Ballot,
        chosen_upto: LogSlot,
    ) {
        let Some(judged) = self.judged_announcements.get_mut(leader.index()) else { return };
        let (judged_ballot, mut judged_upto) = std::mem::replace(judged, (ballot, chosen_upto));
        if judged_ballot != ballot {
            self.judge_phase_1(now, leader, ballot);
            judged_upto = self.ledger.first_slot().previous();
        }
        for slot in (judged_upto.0..chosen_upto.0).map(|before| LogSlot(before).next()) {
            // A leader that claims slots beyond the ledger violates A5 at once.
            if slot >= self.ledger.end_slot() {
                return;
            }
            if self.ledger.is_contended(slot) {
                self.judge_announced_slot(now, leader, ballot, slot);
            }
        }
    }

    #[cold]
    fn judge_phase_1(&mut self, now: TrueTime, leader: NodeId, ballot: Ballot) {
        // A node sends no message for a promise to itself.
        let mut promised = self.acceptors.nodes_that_promised(ballot);
        promised.insert(leader);
        if !promised.is_majority_of(self.ledger.members()) {
            let summary = format!("{leader} leads in {ballot}, which only {promised} promised");
            self.hold_back(Failure::new(&A4, summary).because(
                now,
                leader,
                "sent an accept or a heartbeat",
            ));
        }
    }

    #[cold]
    pub(super) fn judge_announced_slot(
        &mut self,
        now: TrueTime,
        leader: NodeId,
        ballot: Ballot,
        slot: LogSlot,
    ) {
        let Some(evidence) = self.ledger.evidence(slot) else { return };
        let own = evidence.proposals().find(|proposal| proposal.ballot == ballot);
        let Some((own, chosen)) = own.zip(evidence.chosen()) else { return };
        if own.entry != chosen.entry {
            let summary = format!(
                "{leader} announces {slot} as chosen in {ballot}, which proposed another entry"
            );
            let failure = Failure::new(&A5, summary)
                .because(
                    own.first_seen_at,
                    own.first_node,
                    format!("{slot} {:?} proposed in {ballot}", own.entry),
                )
                .because(
                    chosen.first_seen_at,
                    chosen.first_node,
                    format!("{slot} {:?} proposed in {}, and chosen", chosen.entry, chosen.ballot),
                );
            self.hold_back(failure.because(
                now,
                leader,
                format!("sent in {ballot}: {slot} is chosen"),
            ));
        }
    }

    /// Judges A6 when places on the disk of `node` are erased: they hold only slots of its durable snapshot.
    pub(crate) fn judge_erased_places(
        &mut self,
        now: TrueTime,
        node: NodeId,
        erased: &Range<DiskSlot>,
    ) {
        let upto = self.retention.pointed_upto(node);
        let [first, end] = [LogSlot::ZERO, upto.next()]
            .map(|slot| record::entry_place(slot, EntryArea::Zero).slot);
        if !erased.is_empty() && (erased.start < first || erased.end > end) {
            let summary = format!("{node} erases more than its snapshot up to {upto} covers");
            let fact =
                format!("erased: the places from {} to {}", erased.start.0, erased.end.0 - 1);
            self.hold_back(Failure::new(&A6, summary).because(now, node, fact));
        }
    }
}
