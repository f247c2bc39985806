//! Judges records that disks keep or lose, except new acceptances.

use super::PropertyJudge;
use crate::disk_part::DiskPart;
use crate::evidence::PaxosEvent;
use interregnum_core::consensus::{App, LogEntry, LogSlot};
use interregnum_core::paxos::record::{EntryArea, SNAPSHOTS};
use interregnum_core::paxos::{Ballot, Snapshot};
use interregnum_sim::prelude::*;

impl<A: App> PropertyJudge<A> {
    /// Judges an event of a disk.
    pub(super) fn observe_disk(
        &mut self,
        now: TrueTime,
        event: &PaxosEvent<'_, A>,
        report: &mut Report,
    ) {
        match *event {
            PaxosEvent::DurableChosen { node, slot, entry, lane: area } => {
                self.on_learned(now, node, slot, entry, area, report);
            }
            PaxosEvent::DurablePromised { node, copy, ballot } => {
                self.ledger.losses.regain_promise(node, copy);
                let losses = &self.ledger.losses;
                report.judge(|| self.acceptors.on_copy_changed(now, node, copy, ballot, losses));
                let revealed = self.acceptors.revealed_ballot(node);
                if ballot < revealed {
                    self.judge_promise_copies(now, node, revealed, "has overwritten that copy");
                }
            }
            PaxosEvent::Stored { node, ballot, slot, entry, lane: area } => {
                self.before_stored(node, ballot, slot);
                self.ledger.on_stored(now, node, ballot, slot, area, entry);
                if self.ledger.is_contended(slot) {
                    self.judge_acknowledged_is_kept(now, node, ballot, slot);
                }
                let cause = "stores something else";
                let ledger = &self.ledger;
                report.judge(|| self.retention.judge_slot(now, node, slot, cause, ledger));
            }
            PaxosEvent::Counted { node, ballot, slot, entry } => {
                let counted = self.ledger.on_counted(now, node, ballot, slot, entry);
                self.on_counted(now, node, slot, counted, report);
            }
            PaxosEvent::Damaged { node, part, torn } => {
                self.on_damaged(now, node, part, torn, report)
            }
            PaxosEvent::Replaced { node } => self.on_replaced(node),
            PaxosEvent::Forgot { node } => self.acceptors.on_booted(node, Some(now)),
            PaxosEvent::DurableSnapshot { node, place, snapshot } => {
                self.on_durable_snapshot(now, node, place, snapshot, report);
            }
            PaxosEvent::Truncated { node, place, applied, log_start } => {
                self.on_truncated(now, node, place, applied, log_start, report);
            }
            PaxosEvent::Erased { node, first, end } => {
                self.on_erased(now, node, first, end, report)
            }
            _ => {}
        }
    }

    /// Judges a record that says which entry is chosen.
    fn on_learned(
        &mut self,
        now: TrueTime,
        node: NodeId,
        slot: LogSlot,
        entry: &LogEntry<A>,
        area: EntryArea,
        report: &mut Report,
    ) {
        report.judge(|| self.claims.judge_entry(now, node, slot, entry, &self.ledger, "durable"));
        self.catch_up.on_stored(node, slot);
        self.ledger.on_learned(node, slot, area);
        report.judge(|| self.retention.judge_slot(now, node, slot, "stores it anew", &self.ledger));
    }

    fn on_erased(
        &mut self,
        now: TrueTime,
        node: NodeId,
        first: LogSlot,
        end: LogSlot,
        report: &mut Report,
    ) {
        self.catch_up.on_erased(node, first, end);
        self.ledger.on_erased(node, first, end);
        report
            .judge(|| self.retention.judge_dropped(now, node, first, end, "erased", &self.ledger));
    }

    /// Judges a snapshot that became durable: its slots must be chosen (A5), and its state must equal the replay (A7).
    /// If it overwrites the snapshot that the pointer names, it must cover as many slots (A3, A6).
    fn on_durable_snapshot(
        &mut self,
        now: TrueTime,
        node: NodeId,
        place: usize,
        snapshot: &Snapshot<A>,
        report: &mut Report,
    ) {
        if self.installing.remove(node) {
            self.snapshots_installed += 1;
        } else {
            self.snapshots_taken += 1;
        }
        self.on_claimed_upto(now, node, snapshot.applied, "durable snapshot", report);
        let ledger = &self.ledger;
        let reference = &mut self.reference;
        report.judge(|| self.states.on_durable(now, node, snapshot, ledger, reference));
        let applied = snapshot.applied;
        report.judge(|| self.retention.on_snapshot(now, node, place, applied, &mut self.ledger));
    }

    /// Judges a pointer that became durable. It names a snapshot and the first slot of the log, so the node can drop
    /// older records. Evidence on slots that no node keeps any more is dropped, too.
    fn on_truncated(
        &mut self,
        now: TrueTime,
        node: NodeId,
        place: usize,
        applied: LogSlot,
        log_start: LogSlot,
        report: &mut Report,
    ) {
        let upto = applied.max(log_start.previous());
        self.on_claimed_upto(now, node, upto, "durable pointer", report);
        report.judge(|| {
            self.retention.on_pointer(now, node, place, applied, log_start, &mut self.ledger)
        });
        report.judge(|| self.catch_up.on_truncated(now, node, log_start));
        let first_needed = self.ledger.on_truncated(node, log_start.min(applied.next()));
        let first_needed = first_needed.min(self.reference.chosen_upto());
        self.reference.drop_before(&mut self.ledger, first_needed);
        self.acceptors.drop_below(self.ledger.first_slot());
    }

    /// Records that a fault destroyed a part of `node`'s disk. `is_torn` is true if the fault interrupted a write of
    /// the node to that part.
    fn on_damaged(
        &mut self,
        now: TrueTime,
        node: NodeId,
        part: DiskPart,
        is_torn: bool,
        report: &mut Report,
    ) {
        match part {
            DiskPart::Format => self.ledger.losses.lose_format(node),
            DiskPart::Promise(copy) => {
                self.ledger.losses.lose_promise(node, copy, is_torn);

                let losses = &self.ledger.losses;
                report.judge(|| {
                    self.acceptors.on_copy_changed(now, node, copy, Ballot::NONE, losses)
                });
            }
            DiskPart::Snapshot(place) => self.retention.on_damaged(node, place, &mut self.ledger),
            DiskPart::Entry(slot, area) if is_torn => {
                self.ledger.on_torn(node, slot, area);
                let cause = "torn by its own write";
                let ledger = &self.ledger;
                report.judge(|| self.retention.judge_slot(now, node, slot, cause, ledger));
            }
            // A torn write to one of two copies leaves the other intact.
            DiskPart::Entry(slot, area) | DiskPart::Mirrored(slot, area) => {
                self.ledger.on_damaged(node, slot, area);
            }
        }
    }

    /// Records that a fault replaced all of `node`'s disk.
    fn on_replaced(&mut self, node: NodeId) {
        self.ledger.on_replaced(node);
        for place in 0..SNAPSHOTS.len() {
            self.retention.on_damaged(node, place, &mut self.ledger);
        }
    }
}
