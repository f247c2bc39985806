//! The decisions on which safety depends, as predicates with correct default implementations.
//!
//! The machine calls a rule wherever its safety argument depends on the answer. Tests override single rules to prove
//! that the checkers detect the resulting failure. Decisions that affect only speed are not here.

use super::message::{BlockState, Round, Timestamp};
use crate::starts::{StartCounter, StartNumber};
use crate::{OpaqueValue, ReplyCount, StableHash};
use core::fmt::Debug;

/// The correct rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct CorrectRules;

impl Rules for CorrectRules {}

/// The rules of bricks and coordinators.
pub trait Rules: Clone + Debug + Eq + Send + Sync + 'static {
    /// Returns true if a node takes part: its brick answers, and its coordinator serves clients. The number of the
    /// node's start must be durable, and its disk must not have been replaced.
    fn may_vote(&self, starts: StartCounter) -> bool {
        starts.durable && starts.known
    }

    /// Returns true if a brick with `state` may order `timestamp`. The same timestamp may be ordered twice, because
    /// requests are repeated.
    fn may_order<V>(&self, state: &BlockState<V>, timestamp: Timestamp) -> bool {
        timestamp > state.written && timestamp >= state.ordered
    }

    /// Returns true if a brick with `state` may store a value with `timestamp`.
    fn may_write<V>(&self, state: &BlockState<V>, timestamp: Timestamp) -> bool {
        timestamp > state.written && timestamp >= state.ordered
    }

    /// Returns true if the newest ordered timestamp is also written, so that a reader need not recover the block.
    fn is_settled<V>(&self, state: &BlockState<V>) -> bool {
        state.written >= state.ordered
    }

    /// Returns true if a brick answers only after both copies of the reported state are durable.
    fn awaits_copies(&self) -> bool {
        true
    }

    /// Returns true if a brick answers only after the reported state is durable.
    fn awaits_sync(&self) -> bool {
        true
    }

    /// Returns true if this also holds for the answer to a read. Otherwise a client could read a value that a power
    /// failure then removes.
    fn awaits_sync_for_reads(&self) -> bool {
        true
    }

    /// Returns the state that a brick with `state` reports. `is_order` is true if it answers an `Order`.
    fn reported_state<V: OpaqueValue>(
        &self,
        state: BlockState<V>,
        is_order: bool,
    ) -> BlockState<V> {
        let _ = is_order;
        state
    }

    /// Returns true if a restarted brick relies on a state that it found in one copy, without writing the other one.
    fn trusts_single_copy(&self) -> bool {
        false
    }

    /// Returns the copy that a restarted brick writes first. It is the damaged or older one, `worse_copy`, because a
    /// torn write would destroy the only good one.
    fn copy_to_write_first(&self, worse_copy: u8) -> u8 {
        worse_copy
    }

    /// Returns true if one copy is durable before the other one is written. A power failure may tear both otherwise.
    fn writes_copies_in_turn(&self) -> bool {
        true
    }

    /// Returns true if these replies come from a majority of the `brick_count` bricks.
    fn is_quorum(&self, replies: ReplyCount, brick_count: u8) -> bool {
        replies.is_majority(brick_count)
    }

    /// Returns true if enough bricks have ordered a timestamp, so that a value may be written with it.
    fn is_ordered(&self, replies: ReplyCount, brick_count: u8) -> bool {
        self.is_quorum(replies, brick_count)
    }

    /// Returns true if an answer to the round `answered_round` counts for the operation in the round `current_round`.
    fn counts_answer(&self, current_round: Round, answered_round: Round) -> bool {
        current_round == answered_round
    }

    /// Returns true if a coordinator has a timestamp ordered before it writes a value with it.
    fn orders_first(&self) -> bool {
        true
    }

    /// Returns true if a reader that finds an interrupted write stores the value before it answers.
    fn writes_back(&self) -> bool {
        true
    }

    /// Returns true if a reader recovers a block whose writer seems to have crashed. Otherwise it would read again until
    /// its tries are used up.
    fn recovers(&self) -> bool {
        true
    }

    /// Returns the start number to put into a timestamp. `start` is the number of the coordinator's current start.
    fn timestamp_start_number(&self, start: StartNumber) -> StartNumber {
        start
    }

    /// Returns true if a new call does not restart the retry timer of the calls in progress.
    fn keeps_timer(&self) -> bool {
        true
    }

    /// Returns true if a coordinator counts up from the highest timestamp in the answers and in its own brick.
    fn learns_timestamps(&self) -> bool {
        true
    }
}
