//! A2 and A5: what a ballot may propose, and what a node may treat as chosen.
//!
//! A2 is judged when an accept is sent or becomes durable, and when an entry becomes chosen. A2 counts as exercised
//! only if the ballots differ, because repetitions within the ballot that chose an entry are normal.
//!
//! A5 is judged when a node claims that something is chosen. The claim "every slot up to k" is compared with the
//! longest chosen prefix. It counts as exercised only if it goes beyond the node's earlier claims. Claims about slots
//! that the ledger has dropped count as checked, but not as exercised.

use crate::checks::history::ledger::Ledger;
use crate::checks::history::slot_evidence::{Comparison, Proposal};
use crate::properties::{A2, A5};
use interregnum_core::consensus::{App, LogEntry, LogSlot};
use interregnum_sim::prelude::*;

/// Judges accepts (A2).
#[derive(Clone, Debug, StableHash)]
pub(crate) struct AcceptJudge {
    pub(crate) counts: PropertyCounts,
}

impl AcceptJudge {
    pub(crate) const fn new() -> Self {
        Self { counts: PropertyCounts::new(&A2) }
    }

    /// Judges an accept by how it compares with the ledger.
    #[inline]
    pub(crate) fn judge<A: App>(
        &mut self,
        now: TrueTime,
        slot: LogSlot,
        comparison: Comparison<A>,
    ) -> Option<Failure> {
        if matches!(comparison, Comparison::NothingToCompare) {
            self.counts.checked();
            return None;
        }
        self.judge_any(now, slot, comparison)
    }

    #[cold]
    fn judge_any<A: App>(
        &mut self,
        now: TrueTime,
        slot: LogSlot,
        comparison: Comparison<A>,
    ) -> Option<Failure> {
        match comparison {
            // A4 covers two entries in one ballot.
            Comparison::NothingToCompare
            | Comparison::TwoInOneBallot(_)
            | Comparison::SlotNotKept => {
                self.counts.checked();
            }
            Comparison::Agrees(times) => {
                for _ in 0..times {
                    self.counts.exercised(now);
                }
            }
            Comparison::Contradicts(proposals) => {
                self.counts.exercised(now);
                self.counts.violated += 1;
                return Some(contradiction_failure(slot, &proposals));
            }
        }
        None
    }
}

#[cold]
fn contradiction_failure<A: App>(slot: LogSlot, [chosen, other]: &[Proposal<A>; 2]) -> Failure {
    let summary = format!(
        "two entries for {slot}: the one chosen in {} and one in {}",
        chosen.ballot, other.ballot
    );
    let proposed = format!("{slot} {:?} proposed in {}", chosen.entry, chosen.ballot);
    let conflicting = format!("{slot} {:?} proposed in {}", other.entry, other.ballot);
    let mut facts = vec![
        (chosen.first_seen_at, chosen.first_node, proposed),
        (other.first_seen_at, other.first_node, conflicting),
    ];
    if let Some((at, node)) = chosen.chosen_at {
        let accepted = chosen.accepted_by;
        let fact = format!("{slot} is chosen in {}: {accepted} accepted it durably", chosen.ballot);
        facts.push((at, node, fact));
    }
    facts.sort_by_key(|fact| fact.0);
    facts.into_iter().fold(Failure::new(&A2, summary), |failure, (at, node, fact)| {
        failure.because(at, node, fact)
    })
}

/// Judges claims that an entry is chosen (A5).
#[derive(Clone, Debug, StableHash)]
pub(crate) struct ClaimJudge {
    pub(crate) counts: PropertyCounts,
    /// The highest "every slot up to" claim of each node that was true.
    confirmed_upto: Vec<LogSlot>,
}

impl ClaimJudge {
    pub(crate) fn new(members: u8) -> Self {
        Self {
            counts: PropertyCounts::new(&A5),
            confirmed_upto: vec![LogSlot::ZERO; usize::from(members)],
        }
    }

    /// Judges the claim of `node` that every slot up to `upto` is chosen. `chosen` is the last slot of the chosen
    /// prefix.
    #[inline]
    pub(crate) fn judge_upto(
        &mut self,
        now: TrueTime,
        node: NodeId,
        upto: LogSlot,
        chosen: LogSlot,
        source: &str,
    ) -> Option<Failure> {
        let Some(confirmed_upto) = self.confirmed_upto.get_mut(node.index()) else {
            self.counts.checked();
            return None;
        };
        if upto <= *confirmed_upto {
            self.counts.checked();
            return None;
        }
        self.counts.exercised(now);
        if upto <= chosen {
            *confirmed_upto = upto;
            return None;
        }
        Some(self.fail_upto(now, node, upto, chosen, source))
    }

    #[cold]
    fn fail_upto(
        &mut self,
        now: TrueTime,
        node: NodeId,
        upto: LogSlot,
        chosen: LogSlot,
        source: &str,
    ) -> Failure {
        let summary =
            format!("{node} treats slots up to {upto} as chosen, but {} is not", chosen.next());
        let fact = format!("{source}: every slot up to {upto} is chosen");
        self.counts.violation(summary).because(now, node, fact)
    }

    /// Judges the claim of `node` that `entry` is chosen for `slot`.
    pub(crate) fn judge_entry<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        slot: LogSlot,
        entry: &LogEntry<A>,
        ledger: &Ledger<A>,
        source: &str,
    ) -> Option<Failure> {
        if slot < ledger.first_slot() {
            self.counts.checked();
            return None;
        }
        self.counts.exercised(now);
        let chosen = ledger.evidence(slot).and_then(|evidence| evidence.chosen());
        let failure = match chosen {
            Some(chosen) if chosen.entry == *entry => return None,
            Some(chosen) => {
                let summary =
                    format!("{node} treats another entry as chosen in {slot} than the chosen one");
                let chosen_fact = format!(
                    "{slot} {:?} was chosen in {}, accepted durably by {}",
                    chosen.entry, chosen.ballot, chosen.accepted_by
                );
                self.counts.violation(summary).because(
                    chosen.first_seen_at,
                    chosen.first_node,
                    chosen_fact,
                )
            }
            None => {
                let summary = format!("{node} treats an entry as chosen in {slot}, but none is");
                with_proposals(self.counts.violation(summary), slot, ledger)
            }
        };
        let fact = format!("{source}: {slot} {entry:?} is chosen");
        Some(failure.because(now, node, fact))
    }
}

/// Adds all proposals for a slot to a failure, with the nodes that accepted them, oldest first.
pub(crate) fn with_proposals<A: App>(
    failure: Failure,
    slot: LogSlot,
    ledger: &Ledger<A>,
) -> Failure {
    let proposals = ledger.evidence(slot).into_iter().flat_map(|evidence| evidence.proposals());
    let mut failure = proposals.fold(failure, |failure, proposal| {
        let Proposal { entry, ballot, accepted_by, .. } = proposal;
        let summary =
            format!("{slot} {entry:?} proposed in {ballot}, accepted durably by {accepted_by}");
        failure.because(proposal.first_seen_at, proposal.first_node, summary)
    });
    failure.evidence.sort_by_key(|fact| fact.at_ns);
    failure
}
