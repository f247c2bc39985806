//! The decisions on which safety depends, as predicates with correct default implementations.
//!
//! The machine calls a rule wherever its safety argument depends on the answer. Tests override single rules to prove
//! that the checkers detect the resulting failure. With most rules a wrong answer lets an instance decide two values.
//! With the last ones clients receive stale replies or none. Decisions that affect only speed are not here.

#![expect(unused_variables, reason = "planted bugs need arguments that the correct rules ignore")]

use super::message::{Ballot, Decision, InstanceNumber};
use super::record::Block;
use crate::{NodeId, OpaqueValue, StableHash};
use core::fmt::Debug;
use core::hash::Hash;

/// The correct rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct CorrectRules;

impl Rules for CorrectRules {}

/// The phase of an instance at a processor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Phase {
    /// Phase 0: the processor reads the blocks that it wrote before it started.
    Recover,
    /// Phase 1: the processor announces its ballot and looks for a value that may already be decided.
    Prepare,
    /// Phase 2: the processor writes the value to decide.
    Commit,
    /// The processor met a higher ballot and waits before it starts the next one.
    Wait,
}

/// The rules of a processor.
pub trait Rules: Clone + Debug + Eq + Hash + Send + Sync + 'static {
    /// Returns true if an instance begins with phase 0. Otherwise the first write after a restart would replace a block
    /// from phase 2.
    fn recovers(&self) -> bool {
        true
    }

    /// Returns true if phase 0 keeps `block` and not `other_block`. Both are blocks of this processor, and the one with
    /// the higher phase-2 ballot is kept.
    fn keeps_own_block<V>(&self, block: &Block<V>, other_block: &Block<V>) -> bool {
        block.bal >= other_block.bal
    }

    /// Returns the ballot that a processor must exceed after it found this block of its own in phase 0.
    fn highest_used_ballot<V>(&self, own_block: &Block<V>) -> Ballot {
        own_block.mbal
    }

    /// Returns the processor's next ballot, above `highest_seen`. It contains the processor's number, so that two
    /// processors never use the same ballot.
    fn next_ballot(&self, highest_seen: Ballot, me: NodeId) -> Ballot {
        Ballot { counter: highest_seen.counter.saturating_add(1), node: me }
    }

    /// Returns the block that a processor writes in phase 1 of `ballot`, given its previous `block`. It keeps the value
    /// and ballot of an earlier phase 2, because that value may be decided.
    fn prepared_block<V: OpaqueValue>(&self, block: Block<V>, ballot: Ballot) -> Block<V> {
        Block { mbal: ballot, ..block }
    }

    /// Returns true if a processor reads the other blocks on a disk only after its own block is durable there. Then at
    /// least one of two competing processors sees the other's block.
    fn writes_first(&self) -> bool {
        true
    }

    /// Returns true if a block counts as written only when both copies are durable. One of them may be lost.
    fn needs_both_copies(&self) -> bool {
        true
    }

    /// Returns true if the first copy of a block is durable before the second one is written. A power failure may destroy
    /// all copies that are being written.
    fn syncs_after_write(&self) -> bool {
        true
    }

    /// Returns true if a restarted processor first writes the copy of its block that is damaged or older. If it first
    /// wrote the other copy, a torn write could destroy the only good one.
    fn writes_worse_copy_first(&self) -> bool {
        true
    }

    /// Returns true if a processor with the ballot `own_ballot` gives way to one that has started `other_ballot`.
    fn must_give_way(&self, phase: Phase, own_ballot: Ballot, other_ballot: Ballot) -> bool {
        other_ballot > own_ballot
    }

    /// Returns true if an exchange counts although both copies of some block were unreadable. The content of that block
    /// is unknown.
    fn may_miss_blocks(&self) -> bool {
        false
    }

    /// Returns true if an exchange with a disk counts, given whether the disk has a format record.
    fn counts_disk(&self, is_formatted: bool) -> bool {
        is_formatted
    }

    /// Returns true if the disks with a completed exchange are a majority.
    fn is_quorum(&self, phase: Phase, exchange_count: u32, disk_count: u8) -> bool {
        exchange_count * 2 > u32::from(disk_count)
    }

    /// Returns true if phase 1 of the instance `number` may adopt a value that was proposed in the instance
    /// `proposed_in`. Blocks may still contain the values of earlier instances that used the same slots.
    fn may_adopt(&self, number: InstanceNumber, proposed_in: InstanceNumber) -> bool {
        proposed_in == number
    }

    /// Returns true if phase 1 also considers the processor's own block. Its value may be decided.
    fn adopts_own_value(&self) -> bool {
        true
    }

    /// Returns true if phase 1 adopts the value of `block` and not that of `other_block`. The block with the higher
    /// phase-2 ballot is preferred.
    fn prefers<V>(&self, block: &Block<V>, other_block: &Block<V>) -> bool {
        block.bal >= other_block.bal
    }

    /// Returns the decision to report after phase 2. It is the committed value, even if the client asked for another
    /// one.
    fn decision_to_report<V: OpaqueValue>(&self, committed: V, own_proposal: V) -> V {
        committed
    }

    /// Returns the known decision to report for a proposal. It is the one of the instance `asked`, and not that of the
    /// `latest` instance.
    fn known_decision<V: OpaqueValue>(
        &self,
        asked: Decision<V>,
        latest: Option<Decision<V>>,
    ) -> Decision<V> {
        asked
    }

    /// Returns true if a processor records the decision of the instance `number`. The record must not replace that of a
    /// later instance. `latest` is the latest instance that the processor knows to be decided.
    fn records_decision(&self, number: InstanceNumber, latest: Option<InstanceNumber>) -> bool {
        latest.is_none_or(|latest| latest < number)
    }

    /// Returns true if a processor records its decisions on all disks, and not only on the first one.
    fn records_on_all_disks(&self) -> bool {
        true
    }

    /// Returns true if a processor may report a known decision as the latest one without reading the disks.
    fn may_tell_from_memory(&self) -> bool {
        false
    }

    /// Returns true if a processor reports the decisions that it read from the disks.
    fn tells_what_it_read(&self) -> bool {
        true
    }

    /// Returns true if a disk has longer to answer after each retry. Otherwise no exchange with a slow disk completes.
    fn extends_timeouts(&self) -> bool {
        true
    }

    /// Returns true if an undecided instance is abandoned because a later one has decided. Instances with waiting
    /// clients continue.
    fn is_given_up(&self, has_callers: bool) -> bool {
        !has_callers
    }
}
