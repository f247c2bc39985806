//! The records that belong to the files of real programs and modules. Faults know their paths, and treat them as a file
//! system would.

use super::disk_content::DurableContent;
use super::storage::SyncPoint;
use super::{Cluster, DiskAccess, DiskFaultEffect, DiskOperation, PendingAction, Scheduler};
use crate::files::{RareChange, Record, Ticket};
use crate::scenario::{PathPattern, SeamTrigger};
use interregnum_core::{
    DiskError, DiskImage, DiskPlace, DiskSlot, Effect, FileOperation, Machine, NodeId, Volume,
};

/// The functions that recognise the outputs of real programs. They return `None` or false for those of other nodes.
pub struct ProgramOutputs<M: Machine> {
    /// Returns the part of a file in a record.
    pub record: fn(&M::Record) -> Option<&Record>,
    /// Returns the sync of a file in a ticket.
    pub ticket: fn(&M::Ticket) -> Option<&Ticket>,
    /// Returns true if a fact is a printed line.
    pub is_line: fn(&M::Fact) -> bool,
}

impl<M: Machine> ProgramOutputs<M> {
    pub(crate) const NONE: Self = Self { record: |_| None, ticket: |_| None, is_line: |_| false };
}

impl<M: Machine> Cluster<M> {
    /// Returns false for the names and lengths of files, which a file system protects by its journal, and for other files.
    pub(super) fn may_be_damaged(
        &self,
        node: NodeId,
        volume: u8,
        slot: DiskSlot,
        files: Option<&PathPattern>,
    ) -> bool {
        match self.file_record_at(node, volume, slot) {
            Some(record) => {
                record.is_data() && files.is_none_or(|files| files.matches(record.path()))
            }
            None => files.is_none(),
        }
    }

    /// Returns the changes that a sync covers. That of a file leaves out the other files on its volume.
    #[inline]
    pub(super) fn sync_point_of(
        &mut self,
        node: NodeId,
        volume: u8,
        ticket: &M::Ticket,
    ) -> SyncPoint {
        let ProgramOutputs { record: record_of, ticket: ticket_of, .. } = self.program_outputs;
        let storage = self.volume(node, volume);
        match ticket_of(ticket) {
            Some(ticket) => storage.partial_sync_point(&|record| {
                record_of(record).is_none_or(|record| ticket.covers(record))
            }),
            None => storage.sync_point(),
        }
    }

    fn file_record_at(&self, node: NodeId, volume: u8, slot: DiskSlot) -> Option<&Record> {
        match self.nodes[node.index()].volumes.get(usize::from(volume))?.content(slot)? {
            DurableContent::Record(stored) => (self.program_outputs.record)(&stored.record),
            DurableContent::Defective(..) => None,
        }
    }

    /// Returns true if the image has a record of a file.
    pub(super) fn holds_files(&self, image: &DiskImage<M::Record>) -> bool {
        let record_of = self.program_outputs.record;
        image.iter().any(|(place, _)| image.record(place).and_then(record_of).is_some())
    }

    /// Returns the path of the file that an effect changes.
    pub(super) fn changed_path(&self, effect: &Effect<M>) -> Option<String> {
        let Effect::Write { records, .. } = effect else { return None };
        Some((self.program_outputs.record)(records.as_slice().first()?)?.path().to_owned())
    }

    pub(super) fn synced_path(&self, ticket: &M::Ticket) -> Option<String> {
        Some((self.program_outputs.ticket)(ticket)?.path().to_owned())
    }

    /// Returns the path of the file that the pending action with this key syncs.
    pub(super) fn path_of_action(&self, key: u32) -> Option<String> {
        let PendingAction::EndSync(sync) = self.pending_actions.get(key)? else { return None };
        self.synced_path(&sync.ticket)
    }

    /// Returns the seam of real programs that an effect is at.
    pub(super) fn seam_of_program(&self, effect: &Effect<M>) -> Option<&'static str> {
        let record = match effect {
            Effect::Fact(fact) if (self.program_outputs.is_line)(fact) => {
                return Some(SeamTrigger::PRINT);
            }
            Effect::Write { records, .. } => records.as_slice().first()?,
            _ => return None,
        };
        Some(match (self.program_outputs.record)(record)?.rare_change()? {
            RareChange::Create => SeamTrigger::CREATE,
            RareChange::Rename => SeamTrigger::RENAME,
            RareChange::Remove => SeamTrigger::REMOVE,
            RareChange::Resize => SeamTrigger::RESIZE,
            RareChange::FirstWrite => SeamTrigger::FIRST_WRITE,
        })
    }

    /// Returns the error that a fault gives a system call of a program.
    pub(super) fn file_error(
        &mut self,
        node: NodeId,
        operation: FileOperation,
        path: &str,
        scheduler: &mut impl Scheduler<M>,
    ) -> Option<DiskError> {
        let access =
            DiskAccess { path: Some(path), ..DiskAccess::of(DiskOperation::Call(operation)) };
        match scheduler.disk_fault_effect(self, node, node, access) {
            DiskFaultEffect::Fails { error, .. } => Some(error),
            _ => None,
        }
    }

    /// Adds the writes that only the kernel of a node has had to its unsynced changes, unless the disk has them already.
    pub(crate) fn add_cached_writes(
        &mut self,
        node: NodeId,
        writes: Vec<(DiskPlace, M::Record)>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if writes.is_empty() {
            return;
        }
        let record_of = self.program_outputs.record;
        let serial_of = |record: &M::Record| record_of(record).map(Record::serial);
        let image = self.readable_image(node);
        let newest = image.iter().filter_map(|(place, _)| serial_of(image.record(place)?)).max();
        let process_index = self.processes_of(node).start;
        for (place, record) in writes {
            if serial_of(&record) > newest {
                self.write(process_index, place, record, scheduler);
            }
        }
    }

    /// Returns the unsynced changes of a node in the order in which a power failure decides about them. Erasures are `None`.
    pub(crate) fn unsynced_file_records(&self, node: NodeId) -> Vec<Option<Record>> {
        let mut records = Vec::new();
        for change in self.nodes[node.index()].volumes.iter().flat_map(|volume| &volume.unsynced) {
            records.push(
                change.stored().and_then(|it| (self.program_outputs.record)(&it.record)).cloned(),
            );
        }
        records
    }

    /// Returns the disk of a node with all unsynced changes. Unlike the start of a process, this changes nothing.
    pub(crate) fn readable_image(&self, node: NodeId) -> DiskImage<M::Record> {
        let mut image = DiskImage::default();
        for (volume, storage) in (0..=u8::MAX).zip(&self.nodes[node.index()].volumes) {
            storage.for_each_readable(|slot, content| {
                image.set(DiskPlace { volume: Volume::Local(volume), slot }, content.read().0);
            });
        }
        image
    }
}
