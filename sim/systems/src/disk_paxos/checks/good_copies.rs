//! A good copy of each block remains on its disk. K10: a processor repairs the damaged copy of its block before it
//! overwrites the good one. K11: it never writes both copies at once, because a power failure may destroy both.
//!
//! For K10, only copies from before the processor's start are judged. The processor reads both when it starts, and cannot know of
//! later damage. It may write a copy again until it knows that it is durable.

use super::blocks::block_at;
use crate::disk_paxos::properties::{K10, K11};
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::{DiskOperation, InstanceNumber, Record, SlotReuse, Ticket};
use interregnum_sim::cluster::event::DiskResult;
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum BlockCopy {
    #[default]
    Absent,
    IntactSince(TrueTime),
    DamagedSince(TrueTime),
}

/// A block on a disk: the first instance that uses its slots, the owner and the disk.
type StoredBlock = ((InstanceNumber, NodeId), NodeId);

/// The write of a copy that is not known to be durable or lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct UnsyncedWrite {
    /// The instance, or `None` if the processor has restarted since.
    number: Option<InstanceNumber>,
    at: TrueTime,
}

/// Judges which copy of its block a processor overwrites.
#[derive(Debug)]
pub(crate) struct GoodCopyCheck {
    processors: u8,
    reuse: SlotReuse,
    copies: BTreeMap<StoredBlock, [BlockCopy; 2]>,
    /// The last write of each copy.
    unsynced: BTreeMap<StoredBlock, [Option<UnsyncedWrite>; 2]>,
    /// The disks that may lose writes, by the number of the fault. Their syncs may succeed although a write is lost.
    failing_disks: LiteMap<u32, NodeSet>,
    started_at: LiteMap<NodeId, TrueTime>,
}

/// The kinds of faults that let writes fail.
const WRITE_FAULTS: [&str; 4] = ["disk_error", "full_disk", "bad_sector", "dead_disk"];

impl GoodCopyCheck {
    pub(crate) const fn new(processors: u8, reuse: SlotReuse) -> Self {
        Self {
            processors,
            reuse,
            copies: BTreeMap::new(),
            unsynced: BTreeMap::new(),
            failing_disks: LiteMap::new_vec(),
            started_at: LiteMap::new_vec(),
        }
    }

    fn judge_write(
        &mut self,
        disk: NodeId,
        block: (InstanceNumber, NodeId),
        copy: usize,
        number: InstanceNumber,
        judge: &mut Judge,
    ) {
        let Some(copies) = self.copies.get_mut(&(block, disk)) else { return };
        let (_, owner) = block;
        let started_at = self.started_at.get(&owner).copied().unwrap_or_default();
        let earlier_damage = copies.iter().find_map(|copy| match copy {
            BlockCopy::DamagedSince(damaged_at) if *damaged_at < started_at => Some(*damaged_at),
            _ => None,
        });
        let is_good =
            |copy: &BlockCopy| matches!(copy, BlockCopy::IntactSince(since) if *since < started_at);
        let Some(damaged_at) = earlier_damage else { return judge.checked(&K10) };
        if !copies.iter().any(is_good) {
            return judge.checked(&K10);
        }
        judge.exercised(&K10);
        let is_good = is_good(&copies[copy]);
        // The processor has written the damaged copy. If the disk loses this write, the processor may not learn of it
        // before it writes the other copy.
        copies[copy] = BlockCopy::Absent;
        if is_good {
            let summary = format!("{owner} overwrites the only good copy of its block in {number}");
            let failure = Failure::new(&K10, summary);
            let failure = failure
                .because(damaged_at, disk, format!("copy {} is damaged", 1 - copy))
                .because(started_at, owner, "starts, and can read both copies")
                .because(judge.now(), owner, format!("writes copy {copy} to {disk} first"));
            judge.fail(failure);
        }
    }

    /// Judges K11: the other copy must not be in the course of being written.
    fn judge_order(
        &mut self,
        disk: NodeId,
        block: (InstanceNumber, NodeId),
        copy: usize,
        number: InstanceNumber,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        if self.failing_disks.values().any(|disks| disks.contains(disk)) {
            return judge.checked(&K11);
        }
        let unsynced = self.unsynced.entry((block, disk)).or_default();
        judge.exercised(&K11);
        unsynced[copy] = Some(UnsyncedWrite { number: Some(number), at: now });
        if let Some(UnsyncedWrite { at: written_at, .. }) = unsynced[1 - copy] {
            let (_, owner) = block;
            let summary = format!("{owner} writes both copies of its block in {number} at once");
            let failure = Failure::new(&K11, summary);
            let failure = failure
                .because(written_at, disk, format!("copy {} is written", 1 - copy))
                .because(now, disk, format!("copy {copy} is written, and neither is durable"));
            judge.fail(failure);
        }
    }

    /// Forgets the writes of a block that have become durable or are lost. `is_settled` gets the number of the copy.
    fn settle(&mut self, key: StoredBlock, is_settled: impl Fn(usize, &UnsyncedWrite) -> bool) {
        let Some(unsynced) = self.unsynced.get_mut(&key) else { return };
        for (copy, write) in unsynced.iter_mut().enumerate() {
            write.take_if(|write| is_settled(copy, write));
        }
        if *unsynced == [None; 2] {
            self.unsynced.remove(&key);
        }
    }

    fn set_copy(&mut self, key: StoredBlock, copy: usize, now: BlockCopy) {
        let copies = self.copies.entry(key).or_default();
        copies[copy] = now;
        if copies.iter().all(|copy| matches!(copy, BlockCopy::DamagedSince(_))) {
            // The disk has lost the block, so no good copy is left to protect.
            *copies = [BlockCopy::Absent; 2];
        }
    }
}

impl<V: OpaqueValue, M: Machine<Record = Record<V>, Ticket = Ticket>> CheckRule<M>
    for GoodCopyCheck
{
    const PROPERTIES: &[Property] = &[K10, K11];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[
            Written, Durable, DiskDone, Damaged, Replaced, Booted, FaultBegan, FaultEnded,
        ])
    };

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Written { at, record: Record::Block(block), .. } => {
                if let Some((disk, id @ (first, _), copy)) = block_at(at, self.processors) {
                    let number = self.reuse.instance_of(first, block.mbal);
                    self.judge_write(disk, id, copy, number, judge);
                    self.judge_order(disk, id, copy, number, judge);
                }
            }
            Event::Durable { at, record: Record::Block(_), .. } => {
                if let Some((disk, block, copy)) = block_at(at, self.processors) {
                    self.set_copy((block, disk), copy, BlockCopy::IntactSince(view.now()));
                    self.settle((block, disk), |written, _| written == copy);
                }
            }
            // No event shows a write that is lost on its way. A sync covers those of earlier instances and lives, but
            // may have been sent before a write of its own instance.
            Event::DiskDone {
                process,
                ticket: &Ticket::Exchange { number, disk, what: DiskOperation::Sync, .. },
                end: DiskResult::Synced,
            } => {
                let block = (self.reuse.first_in_slots(number), process.node);
                self.settle((block, disk), |_, write| write.number < Some(number));
            }
            Event::Damaged { node, at, .. } => {
                let at = DiskPlace { volume: Volume::Shared(node), ..at };
                if let Some((disk, block, copy)) = block_at(at, self.processors) {
                    self.set_copy((block, disk), copy, BlockCopy::DamagedSince(view.now()));
                }
            }
            Event::FaultBegan { index, kind, nodes } if WRITE_FAULTS.contains(&kind) => {
                self.failing_disks.insert(index, nodes);
                self.unsynced.retain(|(_, disk), _| !nodes.contains(*disk));
            }
            Event::FaultEnded { index, .. } => drop(self.failing_disks.remove(&index)),
            Event::Replaced { node } => self.copies.retain(|(_, disk), _| *disk != node),
            Event::Booted { process, .. } => {
                let own =
                    self.unsynced.iter_mut().filter(|(((_, owner), _), _)| *owner == process.node);
                for write in own.flat_map(|(_, writes)| writes).flatten() {
                    write.number = None;
                }
                self.started_at.insert(process.node, view.now());
            }
            _ => {}
        }
    }
}
