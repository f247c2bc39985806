//! Power failures and lasting damage to media: corrupted records, torn writes and replaced disks. The damage remains
//! until the slots are written again.

use super::disk_content::{DurableContent, PowerLossOutcome, SlotDefect};
use super::{Cluster, Miss, Scheduler};
use crate::cluster::clock::ClockChange;
use crate::cluster::event::{Event, Harm};
use crate::cluster::rng::SeededRng;
use crate::scenario::{PathPattern, Ratio};
use interregnum_core::{DiskPlace, DiskSlot, LocalTime, Machine, NodeId, SlotContent, Volume};
use litemap::LiteMap;
use std::ops::RangeInclusive;

/// Selects records of a node's volumes. All conditions must hold.
#[derive(Clone, Debug)]
pub(crate) struct RecordSelector {
    /// The kind of the records. `None` selects every kind.
    pub(crate) kind: Option<String>,
    /// The files of a real program. `None` selects all.
    pub(crate) files: Option<PathPattern>,
    /// The slots, on any volume.
    pub(crate) slots: RangeInclusive<u64>,
    /// The number of records to select, from the highest slots in use. `None` selects all.
    pub(crate) highest: Option<usize>,
    /// The share of the remaining records that is selected at random.
    pub(crate) ratio: Ratio,
}

/// The fault that damages records on a medium, and the kind of damage.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DamageCause {
    pub(crate) fault: u32,
    pub(crate) defect: SlotDefect,
}

/// A function that returns true if the record of a node at this place and of this kind may be damaged.
pub(crate) type MayDamage<'a> = &'a dyn Fn(NodeId, DiskPlace, &'static str) -> bool;

impl<M: Machine> Cluster<M> {
    pub(crate) fn set_record_kind(&mut self, record_kind: fn(&M::Record) -> &'static str) {
        self.record_kind = record_kind;
    }

    /// Returns the kind of the record in a slot. Returns an empty string if the slot is empty or unreadable.
    pub(super) fn record_kind_at(&self, node: NodeId, volume: u8, slot: DiskSlot) -> &'static str {
        let storage = self.nodes[node.index()].volumes.get(usize::from(volume));
        match storage.and_then(|storage| storage.content(slot)) {
            Some(DurableContent::Record(stored)) => (self.record_kind)(&stored.record),
            _ => "",
        }
    }

    /// Counts a record of this kind that a fault has damaged, lost or hidden from a reader.
    pub(crate) fn add_affected_record(&mut self, fault: u32, record_kind: &'static str) {
        if !record_kind.is_empty() {
            *self.affected_records.entry((fault, record_kind)).or_default() += 1;
        }
    }

    /// Returns the number of records of each kind that each fault has damaged, lost or hidden from a reader.
    pub(crate) const fn affected_records(&self) -> &LiteMap<(u32, &'static str), u64> {
        &self.affected_records
    }

    /// Damages the selected records, as far as `may_damage` allows it. Returns the number of damaged records.
    pub(crate) fn damage_records(
        &mut self,
        node: NodeId,
        selector: &RecordSelector,
        cause: DamageCause,
        may_damage: MayDamage<'_>,
        rng: &mut SeededRng,
        scheduler: &mut impl Scheduler<M>,
    ) -> usize {
        let mut damaged_count = 0;
        for volume in 0..self.volume_count(node) {
            let volume_name = self.volume_name(node, volume);
            for slot in self.select_slots(node, volume, selector) {
                let at = DiskPlace { volume: volume_name, slot };
                let record_kind = self.record_kind_at(node, volume, slot);
                // Use one random word for each record, even if it may not be damaged.
                if !rng.chance(selector.ratio) {
                    self.record_miss(cause.fault, Miss::Ratio);
                } else if !may_damage(node, at, record_kind) {
                    self.record_miss(cause.fault, Miss::Protected);
                } else {
                    self.record_miss(cause.fault, Miss::Unnoticed);
                    self.volume(node, volume)
                        .set_content(slot, DurableContent::Defective(cause.defect, cause.fault));
                    let harm = match cause.defect {
                        SlotDefect::Damaged => Harm::Rotten,
                        SlotDefect::Unreadable => Harm::Unreadable,
                    };
                    self.add_affected_record(cause.fault, record_kind);
                    scheduler.see(self, &Event::Damaged { node, at, harm, record: record_kind });
                    damaged_count += 1;
                }
            }
        }
        damaged_count
    }

    /// Returns the slots of a volume that the selector's conditions select, before its random choice.
    fn select_slots(
        &mut self,
        node: NodeId,
        volume: u8,
        selector: &RecordSelector,
    ) -> Vec<DiskSlot> {
        let record_kind = self.record_kind;
        let is_selected = |content: &DurableContent<M::Record>| match (&selector.kind, content) {
            (None, _) => true,
            (Some(kind), DurableContent::Record(stored)) => kind == record_kind(&stored.record),
            (Some(_), DurableContent::Defective(..)) => false,
        };
        let contents = self.volume(node, volume).contents();
        let selected = contents
            .filter(|(slot, content)| selector.slots.contains(&slot.0) && is_selected(content));
        let mut slots: Vec<_> = selected.map(|(slot, _)| slot).collect();
        slots.retain(|slot| self.may_be_damaged(node, volume, *slot, selector.files.as_ref()));
        let excess = selector.highest.map_or(0, |highest| slots.len().saturating_sub(highest));
        slots.drain(..excess);
        slots
    }

    /// Replaces the node's disk by a blank one. The node's processes must be stopped first. Returns true if the disk
    /// was not empty.
    pub(crate) fn replace_disk(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) -> bool {
        let mut was_in_use = false;
        for volume in 0..self.volume_count(node) {
            let storage = self.volume(node, volume);
            was_in_use |= !storage.is_blank();
            storage.replace_medium();
        }
        self.end_disk_operations(node);
        self.nodes[node.index()].has_replaced_disk |= was_in_use;
        if was_in_use {
            scheduler.see(self, &Event::Replaced { node });
        }
        was_in_use
    }

    /// Ends the operations in progress at a disk that loses power: they never complete. If the disk is shared, the next
    /// sync of every process that has used it fails.
    fn end_disk_operations(&mut self, node: NodeId) {
        self.nodes[node.index()].power_failure_count += 1;
        self.disk_paths.on_power_failure(node);
    }

    /// Applies a loss of power to a node, whose processes must be stopped first. Returns true if an unsynced change was
    /// lost.
    ///
    /// The monotonic clock restarts and shows `clock_reading`, and the watchdog is off. `next_outcome` decides for each
    /// unsynced write in turn if it is kept, lost or torn. A later write can survive an earlier one, because a disk
    /// writes its cache in any order.
    pub(crate) fn lose_power(
        &mut self,
        node: NodeId,
        fault: u32,
        clock_reading: LocalTime,
        next_outcome: &mut dyn FnMut() -> PowerLossOutcome,
        may_tear: MayDamage<'_>,
        scheduler: &mut impl Scheduler<M>,
    ) -> bool {
        let mut has_lost_change = false;
        self.end_disk_operations(node);
        self.forget_spawned_processes(node);
        self.disable_watchdog(node);
        let showed = self.clock(node).monotonic(scheduler.now());
        self.change_clock(node, ClockChange::Restarted { showed, shows: clock_reading }, scheduler);
        for volume in 0..self.volume_count(node) {
            let full_sync_point = self.volume(node, volume).full_sync_point();
            while self.is_covered(node, volume, full_sync_point) {
                let outcome = next_outcome();
                if outcome == PowerLossOutcome::Kept {
                    self.make_next_durable(node, volume, scheduler);
                    continue;
                }
                let Some(change) = self.volume(node, volume).remove_next() else { break };
                self.show_lost_change(node, &change, scheduler);
                has_lost_change = true;
                let Some(stored) = change.stored() else { continue };
                let at = stored.home;
                let record = (self.record_kind)(&stored.record);
                self.add_affected_record(fault, record);
                // The slot of a torn write holds neither the old record nor the new one.
                if outcome == PowerLossOutcome::Torn && may_tear(node, at, record) {
                    let torn = DurableContent::Defective(SlotDefect::Damaged, fault);
                    self.volume(node, volume).set_content(at.slot, torn);
                    scheduler.see(self, &Event::Damaged { node, at, harm: Harm::Torn, record });
                }
            }
        }
        has_lost_change
    }

    /// Starts or stops remembering the old content of the node's disk, for stale reads.
    pub(crate) fn keep_old_content(&mut self, node: NodeId, enabled: bool) {
        for volume in 0..self.volume_count(node) {
            self.volume(node, volume).keep_old_content(enabled);
        }
    }

    /// Returns the places of a node's volumes that are unreadable or hold a record that belongs elsewhere.
    pub(crate) fn defective_places(&self, node: NodeId) -> impl Iterator<Item = DiskPlace> + '_ {
        let volumes = self.nodes.get(node.index()).map_or(&[][..], |node| &node.volumes);
        (0..=u8::MAX).zip(volumes).flat_map(move |(volume, storage)| {
            let volume = self.volume_name(node, volume);
            storage.defective_slots().map(move |slot| DiskPlace { volume, slot })
        })
    }

    /// Returns the content that a process of `node` would read at this place if it started now. Writes that are not
    /// durable yet are included.
    pub(crate) fn content_at(&self, node: NodeId, place: DiskPlace) -> SlotContent<M::Record> {
        let Volume::Local(volume) = place.volume else { return SlotContent::Empty };
        let volumes = self.nodes.get(node.index()).map_or(&[][..], |node| &node.volumes);
        volumes
            .get(usize::from(volume))
            .map_or(SlotContent::Empty, |storage| storage.read(place.slot).0)
    }

    pub(crate) fn had_disk_replaced(&self, node: NodeId) -> bool {
        self.nodes.get(node.index()).is_some_and(|node| node.has_replaced_disk)
    }
}
