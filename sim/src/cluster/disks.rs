//! Disk operations, with the effects of faults on them.
//!
//! A failed write is reported by the next sync of its process. When a sync fails, any subset of the changes that it
//! covers is durable, and the rest is lost. All other syncs in progress on the volume fail with it. Later reads return
//! the content of the medium. A host never reports a timeout: an operation that hangs simply does not complete.

use super::disk_content::{ChangeKind, DiskChange, StoredRecord};
use super::storage::SyncPoint;
use super::{
    Cluster, Delivery, DiskAccess, DiskDelay, DiskFaultEffect, DiskOperation, Miss, PendingAction,
    Scheduler, TraceMark,
};
use crate::cluster::event::{Event, Harm};
use interregnum_core::{
    DiskError, DiskImage, DiskOutcome, DiskPlace, DiskSlot, Input, Machine, NodeId, NodeSet,
    ProcessId, SlotContent, Span, Volume,
};
use std::collections::BTreeSet;

/// An action that a fault delays at a disk.
pub(super) struct DelayedAction {
    /// The fault whose end releases the action. `None` for an operation that is only slow and ends by itself.
    fault: Option<u32>,
    disk: NodeId,
    /// The key of the pending action.
    key: u32,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum DelaySelector {
    /// Those that hang until this fault ends.
    HangingDuring(u32),
    /// Those that are delayed at these disks by any fault.
    AtDisks(NodeSet),
    /// All that are only slow.
    Slow,
    /// The action with this key, which is only slow.
    SlowAction(u32),
}

#[derive(Clone, Copy)]
pub(super) struct ProcessLife {
    pub(super) process_index: usize,
    pub(super) life: u32,
}

impl<M: Machine> Cluster<M> {
    /// Reads one of the node's own volumes for a process.
    pub(super) fn read_local(
        &mut self,
        process_index: usize,
        volume: u8,
        slot: DiskSlot,
        ticket: M::Ticket,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let id = self.processes[process_index].id;
        let life = self.processes[process_index].life;
        let outcome = self.read_slot(id.node, volume, slot, id, scheduler);
        let delivery =
            Delivery::for_life(life, Input::Disk { ticket, outcome }, TraceMark::default());
        let after = scheduler.sync_duration(id.node);
        let action = PendingAction::Delivery { receiver_index: process_index, delivery };
        let key = self.pending_actions.insert(action);
        self.schedule_from_disk(id.node, id.node, key, after, scheduler);
    }

    /// Returns the result of a read by process `requester`.
    pub(super) fn read_slot(
        &mut self,
        disk: NodeId,
        volume: u8,
        slot: DiskSlot,
        requester: ProcessId,
        scheduler: &mut impl Scheduler<M>,
    ) -> DiskOutcome<M::Record> {
        if scheduler.has_disk_faults() {
            let record_kind = self.record_kind_at(disk, volume, slot);
            let read = DiskAccess { record_kind, ..DiskAccess::of(DiskOperation::Read) };
            match scheduler.disk_fault_effect(self, disk, requester.node, read) {
                DiskFaultEffect::Fails { error, .. } => return DiskOutcome::Failed(error),
                DiskFaultEffect::Stale { fault } => {
                    if let Some(content) = self.volume(disk, volume).read_stale(slot) {
                        self.record_fault_effect(fault);
                        self.add_affected_record(fault, record_kind);
                        let at = DiskPlace { volume: self.volume_name(disk, volume), slot };
                        scheduler
                            .see(self, &Event::Misread { process: requester, at, stale: true });
                        return DiskOutcome::Read(Box::new(content));
                    }
                }
                _ => {}
            }
        }
        let (content, damaging_fault) = self.volume(disk, volume).read(slot);
        if let Some(fault) = damaging_fault {
            self.record_fault_effect(fault);
        }
        DiskOutcome::Read(Box::new(content))
    }

    /// Adds a change to a volume, after applying the effects of faults.
    #[inline(always)]
    pub(super) fn accept_change(
        &mut self,
        disk: NodeId,
        volume: u8,
        mut change: DiskChange<M::Record>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if scheduler.has_disk_faults() {
            change = self.apply_write_faults(disk, volume, change, scheduler);
        }
        self.volume(disk, volume).add_change(change);
    }

    #[cold]
    fn apply_write_faults(
        &mut self,
        disk: NodeId,
        volume: u8,
        change: DiskChange<M::Record>,
        scheduler: &mut impl Scheduler<M>,
    ) -> DiskChange<M::Record> {
        let DiskChange { by, cause, kind } = change;
        let mut access = DiskAccess::of(DiskOperation::Erase);
        let mut is_in_journal = false;
        let has_page_cache = self.program_nodes.contains(disk);
        if let ChangeKind::Write(stored) = &kind {
            access = DiskAccess::of(DiskOperation::Write);
            access.record_kind = (self.record_kind)(&stored.record);
            if let Some(record) = (self.program_outputs.record)(&stored.record) {
                is_in_journal = !record.is_data();
                if record.is_data() && has_page_cache {
                    access.operation = DiskOperation::WriteBack;
                    access.path = Some(record.path());
                }
            }
        }
        // A file system protects names and lengths by its journal.
        if has_page_cache && access.path.is_none() {
            return DiskChange { by, cause, kind };
        }
        let effect = scheduler.disk_fault_effect(self, disk, by.node, access);
        let kind = match (effect, kind) {
            (DiskFaultEffect::Fails { error, .. }, _) => ChangeKind::Failed(error),
            // A module's change of a name or a length can fail its next sync, but is never lost in silence.
            (_, kind) if is_in_journal => kind,
            (DiskFaultEffect::Lost { fault }, ChangeKind::Write(stored)) => {
                ChangeKind::Misdirected { stored, target: None, fault }
            }
            (DiskFaultEffect::Misdirected { fault, random_bits }, ChangeKind::Write(stored)) => {
                match self.other_slot(disk, volume, stored.home.slot, random_bits) {
                    target @ Some(_) => ChangeKind::Misdirected { stored, target, fault },
                    None => {
                        self.record_miss(fault, Miss::NoChange);
                        ChangeKind::Write(stored)
                    }
                }
            }
            (_, kind) => kind,
        };
        DiskChange { by, cause, kind }
    }

    /// Returns a random slot in use, other than `except`.
    fn other_slot(
        &mut self,
        disk: NodeId,
        volume: u8,
        except: DiskSlot,
        random_bits: u64,
    ) -> Option<DiskSlot> {
        let mut used_slots: Vec<_> =
            self.volume(disk, volume).contents().map(|(slot, _)| slot).collect();
        used_slots.retain(|slot| *slot != except && self.may_be_damaged(disk, volume, *slot, None));
        let index = random_bits.checked_rem(u64::try_from(used_slots.len()).ok()?)?;
        used_slots.get(usize::try_from(index).ok()?).copied()
    }

    /// Completes a sync that a process requested in one of its lives. The covered changes become durable unless the
    /// sync fails. Returns its result, and the last event that the sync caused.
    #[inline(always)]
    pub(super) fn end_sync(
        &mut self,
        ProcessLife { process_index, life }: ProcessLife,
        disk: NodeId,
        volume: u8,
        sync_point: SyncPoint,
        ticket: &M::Ticket,
        scheduler: &mut impl Scheduler<M>,
    ) -> (DiskOutcome<M::Record>, TraceMark) {
        let requester = self.processes[process_index].id;
        let earlier_mark = scheduler.latest_mark();
        // If the process has restarted in the meantime, it does not receive the result of this sync. So the sync may
        // take only the errors of its own life's writes. The process may have read changes that are lost now, and must
        // learn that from a later sync.
        let notified = (life == self.processes[process_index].life).then_some(requester);
        let storage = self.volume(disk, volume);
        let covered_count = storage.covered_count(sync_point);
        let mut error = match notified {
            Some(_) => storage.take_error(requester, sync_point),
            None => storage.take_write_error(requester, sync_point),
        };
        // The sync of a real program that has ended does not fail, because no later life would learn of the loss.
        if scheduler.has_disk_faults()
            && (!self.program_nodes.contains(disk)
                || (notified.is_some() && self.processes[process_index].is_up))
            && let DiskFaultEffect::Fails { error: new_error, survivors } =
                self.effect_on_sync(disk, requester.node, ticket, scheduler)
        {
            self.fail_sync(notified, disk, volume, sync_point, survivors, scheduler);
            error = Some(new_error);
        } else {
            for _ in 0..covered_count {
                self.make_next_durable(disk, volume, scheduler);
            }
        }
        let cause = Some(scheduler.latest_mark()).filter(|mark| *mark != earlier_mark);
        (error.map_or(DiskOutcome::Synced, DiskOutcome::Failed), cause.unwrap_or_default())
    }

    #[cold]
    fn effect_on_sync(
        &mut self,
        disk: NodeId,
        requester: NodeId,
        ticket: &M::Ticket,
        scheduler: &mut impl Scheduler<M>,
    ) -> DiskFaultEffect {
        let path = self.synced_path(ticket);
        let access = DiskAccess { path: path.as_deref(), ..DiskAccess::of(DiskOperation::Sync) };
        scheduler.disk_fault_effect(self, disk, requester, access)
    }

    /// Drops the changes that a failed sync covers, except for the survivors.
    ///
    /// A sync covers the writes of all processes, but only one process receives its result. So the next sync of each
    /// other process that lost a write must fail too, or that process would believe that its record is durable.
    /// `notified` is the process that receives the result of this sync, if it is still in the same life. Bit `n` of
    /// `survivors` says whether the change number `n`, oldest first, becomes durable anyway.
    #[cold]
    fn fail_sync(
        &mut self,
        notified: Option<ProcessId>,
        disk: NodeId,
        volume: u8,
        sync_point: SyncPoint,
        mut survivors: u64,
        scheduler: &mut impl Scheduler<M>,
    ) {
        while self.is_covered(disk, volume, sync_point) {
            let survives = survivors & 1 == 1;
            survivors = survivors.rotate_right(1);
            // If the change has already failed, this keeps its error for the next sync of its process.
            if survives || self.volume(disk, volume).is_next_failed() {
                self.make_next_durable(disk, volume, scheduler);
                continue;
            }
            let Some(change) = self.volume(disk, volume).remove_next() else { break };
            if notified != Some(change.by) {
                self.volume(disk, volume).add_pending_error(change.by, DiskError::Io);
            }
            self.show_lost_change(disk, &change, scheduler);
        }
        self.volume(disk, volume).record_failed_sync();
    }

    /// Reports to the scheduler that an unsynced change is lost.
    pub(super) fn show_lost_change(
        &self,
        node: NodeId,
        change: &DiskChange<M::Record>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if let Some(stored) = change.stored() {
            let at = stored.home;
            let by = change.by;
            scheduler.set_cause(change.cause);
            scheduler.see(self, &Event::Forgotten { node, at, by });
        }
    }

    pub(super) fn is_covered(&self, disk: NodeId, volume: u8, sync_point: SyncPoint) -> bool {
        let volume = self.nodes[disk.index()].volumes.get(usize::from(volume));
        volume.is_some_and(|volume| volume.next_covered(sync_point).is_some())
    }

    /// Makes the oldest change durable, including the effects of faults, and reports this to the scheduler.
    #[inline(always)]
    pub(super) fn make_next_durable(
        &mut self,
        node: NodeId,
        volume: u8,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let storage = &self.nodes[node.index()].volumes[usize::from(volume)];
        let Some(change @ &DiskChange { by, cause, .. }) = storage.unsynced.front() else { return };
        if let Some(StoredRecord { home, record }) = change.stored() {
            scheduler.set_cause(cause);
            scheduler.see_frequent(self, &Event::Durable { node, at: *home, by, record });
        }
        match &change.kind {
            ChangeKind::Erase(slots) => {
                let volume = Volume::Local(volume);
                scheduler.see(self, &Event::Erased { node, volume, slots, by });
            }
            &ChangeKind::Misdirected { ref stored, target, fault } => {
                let stored = stored.clone();
                let at = stored.home;
                let kind = (self.record_kind)(&stored.record);
                scheduler.see(self, &Event::Damaged { node, at, harm: Harm::Lost, record: kind });
                if let Some(slot) = target {
                    let at = DiskPlace { volume: at.volume, slot };
                    let record = self.record_kind_at(node, volume, slot);
                    scheduler
                        .see(self, &Event::Damaged { node, at, harm: Harm::Overwritten, record });
                }
                self.record_fault_effect(fault);
                self.add_affected_record(fault, kind);
            }
            ChangeKind::Write(_) | ChangeKind::Failed(_) | ChangeKind::Ignored => {}
        }
        self.volume(node, volume).make_durable();
    }

    /// Returns the content of the node's volumes as a starting process reads it.
    pub(super) fn disk_image(
        &mut self,
        process_index: usize,
        scheduler: &mut impl Scheduler<M>,
    ) -> DiskImage<M::Record> {
        let node = self.processes[process_index].id.node;
        let mut image = DiskImage::default();
        let mut faults_with_effect = Vec::new();
        for (volume, storage) in (0..=u8::MAX).zip(&self.nodes[node.index()].volumes) {
            storage.for_each_readable(|slot, content| {
                let (read, damaging_fault) = content.read();
                image.set(DiskPlace { volume: Volume::Local(volume), slot }, read);
                faults_with_effect.extend(damaging_fault);
            });
        }
        for fault in faults_with_effect {
            self.record_fault_effect(fault);
        }
        self.processes[process_index].has_misread_disk = false;
        // A real program meets errors in its own calls of `read`. For a module, they would look like lasting damage.
        if scheduler.has_disk_faults()
            && !self.program_nodes.contains(node)
            && !self.holds_files(&image)
        {
            self.apply_read_faults(process_index, &mut image, scheduler);
        }
        image
    }

    /// Applies temporary read faults to the content that a starting process reads.
    ///
    /// Slots that are empty now are included if they changed since a stale-read fault began, because a stale read can
    /// return the record that was erased.
    fn apply_read_faults(
        &mut self,
        process_index: usize,
        image: &mut DiskImage<M::Record>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = self.processes[process_index].id;
        for volume in 0..self.volume_count(process.node) {
            let used = image.range(Volume::Local(volume), 0..u64::MAX).map(|(slot, _)| slot);
            let changed = self.volume(process.node, volume).changed_slots();
            let mut slots = BTreeSet::new();
            slots.extend(used);
            slots.extend(changed);
            for slot in slots {
                let at = DiskPlace { volume: Volume::Local(volume), slot };
                let record_kind = self.record_kind_at(process.node, volume, slot);
                let read = DiskAccess { record_kind, ..DiskAccess::of(DiskOperation::Read) };
                let effect = scheduler.disk_fault_effect(self, process.node, process.node, read);
                let (content, stale) = match effect {
                    // An empty slot is not read.
                    DiskFaultEffect::Fails { .. }
                        if matches!(image.content(at), SlotContent::Empty) =>
                    {
                        continue;
                    }
                    DiskFaultEffect::Fails { .. } => (SlotContent::Unreadable, false),
                    DiskFaultEffect::Stale { fault } => {
                        let old = self.volume(process.node, volume).read_stale(slot);
                        let Some(old) = old else { continue };
                        self.record_fault_effect(fault);
                        self.add_affected_record(fault, record_kind);
                        (old, true)
                    }
                    _ => continue,
                };
                image.set(at, content);
                self.processes[process_index].has_misread_disk = true;
                scheduler.see(self, &Event::Misread { process, at, stale });
            }
        }
    }

    /// Schedules the action with this key, which completes at `disk`, for a process of node `requester`. Faults can
    /// delay it.
    ///
    /// A delayed action stays in `delayed_actions` until its fault ends, its delay is over, or the disk is repaired.
    #[inline(always)]
    pub(super) fn schedule_from_disk(
        &mut self,
        disk: NodeId,
        requester: NodeId,
        key: u32,
        after: Span,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if !scheduler.has_disk_faults() {
            return scheduler.schedule_action(key, after);
        }
        let path = self.path_of_action(key);
        let fault = match scheduler.disk_delay(self, disk, requester, path.as_deref()) {
            DiskDelay::For(Span::ZERO) => return scheduler.schedule_action(key, after),
            DiskDelay::WhileLasts(fault) => Some(fault),
            // The disk may be repaired before this delay is over.
            DiskDelay::For(extra) => {
                self.schedule(PendingAction::EndDelay(key), after + extra, scheduler);
                None
            }
        };
        self.delayed_actions.push(DelayedAction { fault, disk, key });
    }

    pub(crate) fn release_delayed(
        &mut self,
        selector: DelaySelector,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let released = self.delayed_actions.extract_if(.., |delayed| match selector {
            DelaySelector::HangingDuring(fault) => delayed.fault == Some(fault),
            DelaySelector::AtDisks(disks) => disks.contains(delayed.disk),
            DelaySelector::Slow => delayed.fault.is_none(),
            DelaySelector::SlowAction(key) => delayed.fault.is_none() && delayed.key == key,
        });
        for delayed in released {
            scheduler.schedule_action(delayed.key, Span::ZERO);
        }
    }

    /// Returns the name that processes use for a volume of `disk`.
    pub(super) const fn volume_name(&self, disk: NodeId, volume: u8) -> Volume {
        if disk.0 < self.computer_count { Volume::Local(volume) } else { Volume::Shared(disk) }
    }
}
