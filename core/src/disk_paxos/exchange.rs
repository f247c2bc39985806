//! An exchange with one disk: the processor writes its own block, reads the blocks of the others, and checks that the
//! disk was not replaced. Each phase of an instance needs one exchange with each disk of a majority.
//!
//! **Steps.** The processor writes and syncs the first copy of its block, then the second one. It reads the blocks of
//! the others and checks the format record. Each step is one batch of requests. In its first exchange after a start,
//! the processor begins by reading its own block, which tells it the copy to write first. Phase 0 consists of this read
//! and the format check.
//!
//! **Two copies.** A torn write destroys the previous content of its slot. So each block has two copies. The copy that
//! does not hold the last durable block is written and synced first, then the other one. Readers use both copies.
//!
//! **Order.** Requests sent together reach the disk in that order. The processor reads the other blocks when one copy
//! of its own block is durable and the other copy has reached the disk. A processor that reads later finds at least one
//! of them, even if the other is lost.
//!
//! **Reading back.** A failed write makes a later sync fail. If several syncs are in progress, any one of them may
//! report the failure. A successful sync is therefore not sufficient, and the processor reads each copy again after it.
//!
//! **Format check.** The format record is read last. If it is still there, the disk was not replaced, so all earlier
//! reads are valid.

use super::message::{DiskOperation, InstanceNumber, Ticket};
use super::record::{Block, Record, SlotPurpose, place};
use super::rules::{Phase, Rules};
use super::{Config, DiskPaxos};
use crate::{
    Context, DiskOutcome, DiskPlace, NodeId, NodeSet, OpaqueValue, SlotContent, StableHash, Volume,
};
use alloc::vec::Vec;

/// The progress of an instance with one disk.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Exchange<V> {
    pub(super) disk: NodeId,
    pub(super) step: ExchangeStep,
    /// The number of the current batch of requests, or 0 if there is none. Answers to other batches are ignored.
    batch: u32,
    /// The number of requests in this batch without an answer.
    unanswered_count: u32,
    /// True if a request failed or an answer was bad, see [`Self::on_answer`]. The exchange then waits until the timer
    /// of the instance restarts it.
    has_failed: bool,
    /// The copy of this processor's block to write next, or `None` before both copies were read.
    next_copy: Option<u8>,
    /// The copies of this processor's block in the step [`ExchangeStep::ReadOwn`], or `None` where a copy could not be
    /// read. Later writes do not change this.
    own_copies: [Option<Block<V>>; 2],
    pub(super) other_blocks: Vec<Block<V>>,
    /// The other processors of whose block one copy was unreadable.
    bad_copy_owners: NodeSet,
    /// The first batch that a timeout has ended, since the disk last answered. It has no effect in a search.
    #[stable_hash(skip)]
    timed_out_batch: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) enum ExchangeStep {
    /// No request is in progress.
    Idle,
    /// The processor reads its own block, which may be from an earlier life.
    ReadOwn,
    /// The processor writes the first copy of its block.
    WriteFirst,
    /// The processor reads the first copy back, writes the second one, and reads the blocks of the others.
    WriteSecond,
    /// The processor reads the second copy back, and checks that the disk was not replaced.
    CheckFormat,
    /// The exchange is complete and counts towards a majority.
    Done,
}

impl<V: OpaqueValue> Exchange<V> {
    pub(super) const fn new(disk: NodeId) -> Self {
        Self {
            disk,
            step: ExchangeStep::Idle,
            batch: 0,
            unanswered_count: 0,
            has_failed: false,
            next_copy: None,
            own_copies: [None; 2],
            other_blocks: Vec::new(),
            bad_copy_owners: NodeSet::EMPTY,
            timed_out_batch: None,
        }
    }

    pub(super) fn on_timeout(&mut self) {
        if self.unanswered_count > 0 && self.batch > 0 {
            self.timed_out_batch.get_or_insert(self.batch);
        }
    }

    /// Returns true if this is the first answer after a timeout, and belongs to a batch that a timeout has ended.
    pub(super) fn is_late_answer(&mut self, batch: u32) -> bool {
        let first = self.timed_out_batch.take_if(|first| *first <= batch);
        first.is_some() && batch < self.batch
    }

    pub(super) fn is_done(&self) -> bool {
        self.step == ExchangeStep::Done
    }

    /// Stops the exchange, so that later answers are ignored.
    pub(super) fn stop(&mut self) {
        self.step = ExchangeStep::Idle;
        self.batch = 0;
    }

    /// Returns the readable copies of this processor's block.
    pub(super) fn own_blocks(&self) -> impl Iterator<Item = Block<V>> {
        self.own_copies.into_iter().flatten()
    }

    pub(super) const fn waits_for(&self, batch: u32) -> bool {
        self.batch == batch
    }

    /// Handles an answer. Returns true if the batch is complete and every answer was good. `own_block` is the block
    /// that the processor wrote last.
    ///
    /// The exchange fails if its own block does not read back as written, if the format record is missing, or if both
    /// copies of another processor's block are bad. That block could contain a higher ballot or a decided value. One
    /// bad copy is harmless, because every block is written twice.
    pub(super) fn on_answer<R: Rules>(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        batch: u32,
        operation: DiskOperation,
        outcome: &DiskOutcome<Record<V>>,
        own_block: Block<V>,
    ) -> bool {
        if !self.waits_for(batch) {
            return false;
        }
        let processor_count = config.settings().processors;
        let number = config.slot_reuse().first_in_slots(number);
        let expected_place =
            operation.purpose(number).map(|purpose| place(self.disk, purpose, processor_count));
        match (operation, outcome) {
            (_, DiskOutcome::Failed(_)) => self.has_failed = true,
            (DiskOperation::Copy { of: owner, copy }, DiskOutcome::Read(content)) => {
                let block = block_in(content, expected_place);
                if owner == config.me() && self.step == ExchangeStep::ReadOwn {
                    self.own_copies[usize::from(copy % 2)] = block;
                } else if owner == config.me() {
                    self.has_failed |= block != Some(own_block);
                } else if let Some(block) = block {
                    self.other_blocks.push(block);
                } else if !self.bad_copy_owners.insert(owner) {
                    self.has_failed |= !config.rules.may_miss_blocks();
                }
            }
            (DiskOperation::Format, DiskOutcome::Read(content)) => {
                let format = |home| SlotContent::Intact { home, record: Record::Format };
                let is_formatted = expected_place.map(format) == Some(**content);
                self.has_failed |= !config.rules.counts_disk(is_formatted);
            }
            _ => {}
        }
        self.unanswered_count -= 1;
        self.unanswered_count == 0 && !self.has_failed
    }

    /// Chooses the next step after a complete batch, and the copy to write in it. [`Self::send_batch`] begins the step.
    ///
    /// After a start the processor reads its own copies first, to learn which one to write first: the copy with the
    /// lower ballots, or the unreadable one. The other copy may be the only good one, and a torn write would destroy
    /// it.
    pub(super) fn choose_next_step<R: Rules>(&mut self, rules: &R, phase: Phase) -> ExchangeStep {
        match self.step {
            ExchangeStep::ReadOwn => {
                let ballots = |copy: Option<Block<V>>| copy.map(|block| (block.bal, block.mbal));
                let [first_ballots, second_ballots] = self.own_copies.map(ballots);
                // An unreadable copy is `None`, which is below all ballots.
                let is_first_better = first_ballots > second_ballots;
                let is_second_next = is_first_better == rules.writes_worse_copy_first();
                self.next_copy = Some(u8::from(is_second_next));
                if phase != Phase::Recover {
                    return ExchangeStep::WriteFirst;
                }
                let are_both_lost = self.own_blocks().next().is_none() && !rules.may_miss_blocks();
                if are_both_lost { ExchangeStep::Idle } else { ExchangeStep::CheckFormat }
            }
            ExchangeStep::WriteFirst => {
                self.switch_copy();
                if rules.needs_both_copies() {
                    ExchangeStep::WriteSecond
                } else {
                    ExchangeStep::CheckFormat
                }
            }
            ExchangeStep::WriteSecond => {
                self.switch_copy();
                ExchangeStep::CheckFormat
            }
            ExchangeStep::CheckFormat | ExchangeStep::Done => ExchangeStep::Done,
            ExchangeStep::Idle => ExchangeStep::Idle,
        }
    }

    /// Switches to the other copy after the current one has become durable.
    fn switch_copy(&mut self) {
        self.next_copy = self.next_copy.map(|copy| 1 - copy);
    }
}

impl DiskOperation {
    /// Returns the purpose of the slot to read, or `None` if the operation is not a read.
    const fn purpose(self, number: InstanceNumber) -> Option<SlotPurpose> {
        match self {
            Self::Sync => None,
            Self::Copy { of, copy } => Some(SlotPurpose::Block { number, of, copy }),
            Self::Format => Some(SlotPurpose::Format),
        }
    }
}

/// Returns the block in a slot, or `None` if it is unreadable or not a block for this place.
fn block_in<V: OpaqueValue>(
    content: &SlotContent<Record<V>>,
    expected_place: Option<DiskPlace>,
) -> Option<Block<V>> {
    match content {
        SlotContent::Empty => Some(Block::NONE),
        SlotContent::Intact { home, record: Record::Block(block) }
            if Some(*home) == expected_place =>
        {
            Some(*block)
        }
        _ => None,
    }
}

/// Sends a batch of requests to one disk and counts them.
struct RequestBatch<'a, 'c, 'h, V: OpaqueValue, R: Rules> {
    config: &'a Config<R>,
    number: InstanceNumber,
    disk: NodeId,
    batch: u32,
    /// The number of requests that the disk will answer. It does not answer writes.
    request_count: u32,
    cx: &'c mut Context<'h, DiskPaxos<V, R>>,
}

impl<V: OpaqueValue, R: Rules> RequestBatch<'_, '_, '_, V, R> {
    /// Adds a request that the disk will answer. Returns its ticket.
    fn add_request(&mut self, operation: DiskOperation) -> Ticket {
        self.request_count += 1;
        let Self { number, disk, batch, .. } = *self;
        Ticket::Exchange { number, disk, turn: batch, what: operation }
    }

    fn place(&self, purpose: SlotPurpose) -> DiskPlace {
        place(self.disk, purpose, self.config.settings().processors)
    }

    fn read(&mut self, operation: DiskOperation) {
        let number = self.config.slot_reuse().first_in_slots(self.number);
        let Some(purpose) = operation.purpose(number) else { return };
        let at = self.place(purpose);
        let ticket = self.add_request(operation);
        self.cx.read(at, ticket);
    }

    fn read_block(&mut self, owner: NodeId) {
        for copy in 0..2 {
            self.read(DiskOperation::Copy { of: owner, copy });
        }
    }

    /// Reads the copy that was written last. `next_copy` is the copy to write next.
    fn read_back(&mut self, next_copy: u8) {
        self.read(DiskOperation::Copy { of: self.config.me(), copy: 1 - next_copy });
    }

    /// Writes the first copy of this processor's block, and makes it durable.
    fn write_first(&mut self, copy: u8, block: Block<V>) {
        if self.config.rules.syncs_after_write() {
            self.write(copy, block);
            self.sync();
        } else {
            self.sync();
            self.write(copy, block);
        }
    }

    fn read_other_blocks(&mut self) {
        let me = self.config.me();
        let others = self.config.processors().filter(|processor| *processor != me);
        for other in others {
            self.read_block(other);
        }
    }

    fn write(&mut self, copy: u8, block: Block<V>) {
        let number = self.config.slot_reuse().first_in_slots(self.number);
        let me = self.config.me();
        let at = self.place(SlotPurpose::Block { number, of: me, copy });
        self.cx.write(at, Record::Block(block));
    }

    fn sync(&mut self) {
        let ticket = self.add_request(DiskOperation::Sync);
        self.cx.sync(Volume::Shared(self.disk), ticket);
    }
}

impl<V: OpaqueValue> Exchange<V> {
    /// Restarts the exchange to write `block`. If the processor must first read its old block, only this read is
    /// started.
    pub(super) fn start<R: Rules>(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        batch: u32,
        phase: Phase,
        block: Block<V>,
        cx: &mut Context<'_, DiskPaxos<V, R>>,
    ) {
        self.other_blocks.clear();
        self.bad_copy_owners = NodeSet::EMPTY;
        let reads_first = phase == Phase::Recover || self.next_copy.is_none();
        let step = if reads_first { ExchangeStep::ReadOwn } else { ExchangeStep::WriteFirst };
        self.send_batch(config, number, batch, step, block, cx);
    }

    /// Sends the requests of a step as one batch.
    ///
    /// The disk carries them out in this order, on which safety depends. For example, the second copy is written before
    /// the other blocks are read. If two processors do this on one disk, the later reader finds the other's new block.
    pub(super) fn send_batch<R: Rules>(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        batch: u32,
        step: ExchangeStep,
        block: Block<V>,
        cx: &mut Context<'_, DiskPaxos<V, R>>,
    ) {
        let mut requests =
            RequestBatch { config, number, disk: self.disk, batch, request_count: 0, cx };
        let rules = &config.rules;
        let copy = self.next_copy.unwrap_or(0);
        match step {
            ExchangeStep::ReadOwn => {
                // Only durable blocks may be used, so the disk is synced before the read.
                requests.sync();
                requests.read_block(config.me());
            }
            ExchangeStep::WriteFirst => {
                if !rules.writes_first() {
                    requests.read_other_blocks();
                }
                requests.write_first(copy, block);
                if rules.writes_first() && !rules.needs_both_copies() {
                    requests.read_other_blocks();
                }
            }
            ExchangeStep::WriteSecond => {
                requests.read_back(copy);
                requests.write(copy, block);
                requests.sync();
                if rules.writes_first() {
                    requests.read_other_blocks();
                }
            }
            ExchangeStep::CheckFormat => {
                // Phase 0 writes nothing that could be read back.
                if self.step != ExchangeStep::ReadOwn {
                    requests.read_back(copy);
                }
                requests.read(DiskOperation::Format);
            }
            ExchangeStep::Idle | ExchangeStep::Done => {}
        }
        let unanswered_count = requests.request_count;
        self.step = step;
        self.batch = batch;
        self.unanswered_count = unanswered_count;
        self.has_failed = false;
    }
}
