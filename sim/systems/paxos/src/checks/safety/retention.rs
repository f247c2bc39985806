//! A3 and A6: chosen entries stay on disks.
//!
//! **A3.** Once an entry is chosen, every majority has a member whose disk holds it. The entry is accepted there in
//! the ballot that chose it or above, recorded as chosen, or covered by the snapshot that the disk's pointer names.
//! With n nodes, this is true exactly if more than n minus a majority hold the entry. A3 is judged when an entry
//! becomes chosen, and whenever a disk drops a record: by overwriting or erasing it, or by moving the pointer.
//!
//! Damage excuses a node from holding an entry. Only majorities without excused members count. So the nodes that
//! neither hold the entry nor are excused must be fewer than a majority.
//!
//! **A6.** All slots below a durable log start are chosen, and lie inside the snapshot that the same pointer names. A6
//! is judged when a pointer becomes durable, and when a snapshot overwrites the one that the pointer names. It is not
//! judged if a fault damaged that snapshot.
//!
//! Slots below every node's log start are no longer judged.

use crate::checks::history::ledger::Ledger;
use crate::properties::{A3, A6};
use interregnum_core::consensus::{App, LogSlot};
use interregnum_sim::prelude::*;

/// The snapshots and the pointer on a node's disk.
#[derive(Clone, Copy, Debug, StableHash)]
struct DiskSnapshots {
    /// The last slot of the snapshot at each of the two places.
    snapshots: [LogSlot; 2],
    /// The place that the pointer names, the last slot of the snapshot there, and the start of the log.
    pointed_place: usize,
    applied: LogSlot,
    log_start: LogSlot,
}

impl DiskSnapshots {
    /// Returns the last slot of the snapshot that the pointer names, or zero if there is no such snapshot.
    fn covered_upto(&self) -> LogSlot {
        let snapshot = self.snapshots.get(self.pointed_place).copied();
        snapshot.filter(|snapshot| *snapshot == self.applied).unwrap_or(LogSlot::ZERO)
    }
}

/// Judges whether disks keep chosen entries.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct RetentionJudge {
    pub(crate) retention_counts: PropertyCounts,
    pub(crate) truncation_counts: PropertyCounts,
    disks: Vec<DiskSnapshots>,
    /// The number of nodes that must hold a chosen entry.
    min_holders: u32,
    /// Every slot up to this one is covered by the snapshots of at least `min_holders` nodes.
    retained_upto: LogSlot,
}

impl RetentionJudge {
    pub(crate) fn new(node_count: u8, members: NodeSet) -> Self {
        let disk = DiskSnapshots {
            snapshots: [LogSlot::ZERO; 2],
            pointed_place: 0,
            applied: LogSlot::ZERO,
            log_start: LogSlot::FIRST,
        };
        let members = members.len();
        Self {
            retention_counts: PropertyCounts::new(&A3),
            truncation_counts: PropertyCounts::new(&A6),
            disks: vec![disk; node_count.into()],
            min_holders: members - members / 2,
            retained_upto: LogSlot::ZERO,
        }
    }

    /// Returns the last slot of the snapshot that `node`'s pointer names, even if a fault has damaged it.
    pub(crate) fn pointed_upto(&self, node: NodeId) -> LogSlot {
        self.disks.get(node.index()).map_or(LogSlot::ZERO, |disk| disk.applied)
    }

    /// Judges a snapshot that became durable at one of the two places.
    pub(crate) fn on_snapshot<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        place: usize,
        applied: LogSlot,
        ledger: &mut Ledger<A>,
    ) -> Option<Failure> {
        let disk = self.disks.get_mut(node.index())?;
        let covered_before = disk.covered_upto();
        *disk.snapshots.get_mut(place)? = applied;
        ledger.losses.regain_snapshot(node, place);
        if disk.pointed_place != place {
            return None;
        }
        self.on_covered_changed(now, node, covered_before, ledger)
    }

    /// Judges a pointer that became durable.
    pub(crate) fn on_pointer<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        place: usize,
        applied: LogSlot,
        log_start: LogSlot,
        ledger: &mut Ledger<A>,
    ) -> Option<Failure> {
        let disk = self.disks.get_mut(node.index())?;
        let covered_before = disk.covered_upto();
        disk.pointed_place = place;
        disk.applied = applied;
        disk.log_start = log_start;
        ledger.losses.regain_pointed_snapshot(node, disk.covered_upto());
        // A fault may have destroyed the snapshot between its sync and that of the pointer. The node could not know, so
        // it is excused.
        if ledger.losses.lost_snapshot(node, place) == Some(applied) {
            ledger.losses.lose_pointed_snapshot(node, applied);
        }
        self.on_covered_changed(now, node, covered_before, ledger)
    }

    /// Records damage to the snapshot at `place`.
    pub(crate) fn on_damaged<A: App>(
        &mut self,
        node: NodeId,
        place: usize,
        ledger: &mut Ledger<A>,
    ) {
        let Some(disk) = self.disks.get_mut(node.index()) else { return };
        let covered_upto = disk.covered_upto();
        if let Some(applied) = disk.snapshots.get_mut(place) {
            ledger.losses.lose_snapshot(node, place, core::mem::take(applied));
        }
        // The node did not rely on a snapshot that its pointer does not name.
        if disk.pointed_place == place {
            ledger.losses.lose_pointed_snapshot(node, covered_upto);
        }
        self.update_retained_upto();
    }

    /// Updates `retained_upto` after a change of the snapshots on a disk.
    fn update_retained_upto(&mut self) {
        let mut covered: Vec<_> = self.disks.iter().map(DiskSnapshots::covered_upto).collect();
        covered.sort_unstable();
        let index = covered.len().saturating_sub(self.min_holders as usize);
        self.retained_upto = covered.get(index).copied().unwrap_or(LogSlot::ZERO);
    }

    /// Judges a change of the snapshot that `node`'s pointer names.
    fn on_covered_changed<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        covered_before: LogSlot,
        ledger: &Ledger<A>,
    ) -> Option<Failure> {
        let disk = *self.disks.get(node.index())?;
        let covered_upto = disk.covered_upto();
        self.update_retained_upto();
        if ledger.losses.lost_snapshot(node, disk.pointed_place).is_some() {
            self.truncation_counts.checked();
            return None;
        }
        self.truncation_counts.exercised(now);
        if disk.log_start.previous() > covered_upto {
            let summary = format!("{node}'s log starts at {}, above its snapshot", disk.log_start);
            let fact = format!(
                "durable: the log starts at {}, and the snapshot it builds on covers slots up to {covered_upto}",
                disk.log_start
            );
            return Some(self.truncation_counts.violation(summary).because(now, node, fact));
        }
        self.judge_dropped(
            now,
            node,
            covered_upto.next(),
            covered_before.next(),
            "its snapshot covers less",
            ledger,
        )
    }

    /// Judges whether enough nodes still hold the slots from `first` up to but not including `end`, which `node`'s disk
    /// dropped.
    pub(crate) fn judge_dropped<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        first: LogSlot,
        end: LogSlot,
        cause: &str,
        ledger: &Ledger<A>,
    ) -> Option<Failure> {
        let first = first.max(ledger.first_slot());
        let end = end.min(ledger.end_slot());
        // Slots that enough snapshots cover need no separate check.
        let covered_end = self.retained_upto.next().min(end);
        for _ in first.0..covered_end.0 {
            self.retention_counts.exercised(now);
        }
        let mut other_slots = (first.max(covered_end).0..end.0).map(LogSlot);
        other_slots.find_map(|slot| self.judge_slot(now, node, slot, cause, ledger))
    }

    /// Judges whether enough nodes still hold the entry chosen in `slot`, in their logs or in their snapshots. `cause`
    /// says what `node` did to its own record.
    #[inline]
    pub(crate) fn judge_slot<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        slot: LogSlot,
        cause: &str,
        ledger: &Ledger<A>,
    ) -> Option<Failure> {
        let evidence = ledger.evidence(slot)?;
        let chosen = evidence.chosen()?;
        self.retention_counts.exercised(now);
        let holders_in_log = evidence.holders_of_chosen();
        if holders_in_log.len() >= self.min_holders {
            return None;
        }
        let nodes = (0..=u8::MAX).map(NodeId).zip(&self.disks);
        let holders_in_snapshot: NodeSet =
            nodes.filter(|(_, disk)| disk.covered_upto() >= slot).map(|(node, _)| node).collect();
        let holders = holders_in_log.union(holders_in_snapshot);
        if holders.len() >= self.min_holders
            || holders.union(ledger.excused_nodes(slot)).len() >= self.min_holders
        {
            return None;
        }
        let summary = format!("{slot} was chosen, but only {holders} still hold its entry");
        let chosen_fact = format!("{slot} {:?} was chosen in {}", chosen.entry, chosen.ballot);
        let failure = self.retention_counts.violation(summary).because(
            chosen.first_seen_at,
            chosen.first_node,
            chosen_fact,
        );
        Some(failure.because(now, node, format!("no longer holds {slot}: {cause}")))
    }
}
