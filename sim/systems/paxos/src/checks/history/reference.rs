//! The reference replay: a fresh replica to which the chosen entries are applied in order, each request once. The
//! answers and states of all nodes must equal those of the replay.
//!
//! The head is the state after the longest prefix of chosen slots. Earlier states are needed to judge late snapshots
//! and the reads of lagging leaders. They are rebuilt from checkpoints. A cursor keeps the last rebuilt state, so that
//! a sequence of ascending comparisons replays each entry only once. Checkpoints are dropped together with slots of
//! the ledger, and the ledger keeps every slot that a checkpoint needs.

use super::ledger::Ledger;
use interregnum_core::StableHash;
use interregnum_core::consensus::{App, LogEntry, LogSlot, Replica};
use std::collections::VecDeque;

/// The number of slots between two checkpoints.
const CHECKPOINT_INTERVAL: u64 = 256;
/// The largest number of slots kept in the ledger, even if some node's snapshot has not passed them.
const MAX_SLOTS_KEPT: u64 = 1 << 16;

/// A state, and the last slot applied to it.
#[derive(Clone, Debug, StableHash)]
struct ReplicaState<A: App> {
    slot: LogSlot,
    replica: Replica<A>,
}

/// The reference replay.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct ReferenceReplay<A: App> {
    latest: ReplicaState<A>,
    /// The checkpoints, of which there is always one. The first is the state just below the first slot of the ledger.
    checkpoints: VecDeque<ReplicaState<A>>,
    last_rebuilt: Option<ReplicaState<A>>,
}

impl<A: App> ReferenceReplay<A> {
    /// Begins with the state after `slot`.
    pub(crate) fn new(slot: LogSlot, replica: Replica<A>) -> Self {
        let initial = ReplicaState { slot, replica };
        Self { latest: initial.clone(), checkpoints: VecDeque::from([initial]), last_rebuilt: None }
    }

    /// Returns the last slot of the chosen prefix.
    pub(crate) const fn chosen_upto(&self) -> LogSlot {
        self.latest.slot
    }

    /// Returns the state after the chosen prefix.
    pub(crate) const fn latest_replica(&self) -> &Replica<A> {
        &self.latest.replica
    }

    /// Applies all entries that have become chosen next in the ledger, up to a stop, and passes each to `observe_entry`.
    pub(crate) fn advance(
        &mut self,
        ledger: &mut Ledger<A>,
        mut observe_entry: impl FnMut(&LogEntry<A>),
    ) {
        while !self.latest.replica.app.is_stopped() {
            let slot = self.latest.slot.next();
            let Some(evidence) = ledger.evidence_mut(slot) else { return };
            let Some(chosen) = evidence.chosen() else { return };
            let outcome = self.latest.replica.apply(slot, &chosen.entry);
            observe_entry(&chosen.entry);
            evidence.outcome = Some(outcome);
            self.latest.slot = slot;
            if slot.0.is_multiple_of(CHECKPOINT_INTERVAL) {
                self.checkpoints.push_back(self.latest.clone());
                let oldest = LogSlot(slot.0.saturating_sub(MAX_SLOTS_KEPT));
                self.drop_before(ledger, oldest);
            }
        }
    }

    /// Drops checkpoints and slots that are not needed for states from `oldest` on.
    pub(crate) fn drop_before(&mut self, ledger: &mut Ledger<A>, oldest: LogSlot) {
        while self.checkpoints.get(1).is_some_and(|next| next.slot < oldest) {
            self.checkpoints.pop_front();
        }
        if let Some(first) = self.checkpoints.front() {
            ledger.drop_below(first.slot.next());
        }
    }

    /// Returns the state after `slot`. Returns `None` if the state is no longer kept, or if a slot up to it is not
    /// chosen.
    pub(crate) fn state_after(&mut self, ledger: &Ledger<A>, slot: LogSlot) -> Option<&Replica<A>> {
        if slot == self.latest.slot {
            return Some(&self.latest.replica);
        }
        if slot > self.latest.slot || slot.next() < ledger.first_slot() {
            return None;
        }
        let checkpoint = self.checkpoints.iter().rev().find(|state| state.slot <= slot)?;
        let is_rebuilt_usable = self.last_rebuilt.as_ref().is_some_and(|last_rebuilt| {
            last_rebuilt.slot <= slot && last_rebuilt.slot >= checkpoint.slot
        });
        if !is_rebuilt_usable {
            self.last_rebuilt = Some(checkpoint.clone());
        }
        let last_rebuilt = self.last_rebuilt.as_mut()?;
        while last_rebuilt.slot < slot {
            let next = last_rebuilt.slot.next();
            let chosen = ledger.evidence(next)?.chosen()?;
            last_rebuilt.replica.apply(next, &chosen.entry);
            last_rebuilt.slot = next;
        }
        Some(&last_rebuilt.replica)
    }
}
