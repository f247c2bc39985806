//! The sequential object that RI1 and RI2 compare the blocks with: it handles one operation at a time.

use interregnum_core::register::{BlockId, Call, Reply};
use interregnum_sim::prelude::*;

#[derive(Clone, Debug, StableHash)]
pub(crate) struct SequentialBlocks;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(crate) enum Output {
    /// The value that the block holds.
    Value(Option<u64>),
    Written,
    /// The block held this value instead of the expected one.
    Refused(Option<u64>),
}

impl Sequential for SequentialBlocks {
    type Key = BlockId;
    type Op = Call<u64>;
    type Output = Output;
    type State = Option<u64>;

    fn key(&self, op: &Call<u64>) -> BlockId {
        op.block()
    }

    fn initial(&self, _: &BlockId) -> Option<u64> {
        None
    }

    fn apply(&self, state: &Option<u64>, op: &Call<u64>) -> (Option<u64>, Output) {
        match *op {
            Call::Read { .. } => (*state, Output::Value(*state)),
            Call::Write { value, .. } => (Some(value), Output::Written),
            Call::Swap { expected, value, .. } if expected == *state => {
                (Some(value), Output::Written)
            }
            Call::Swap { .. } => (*state, Output::Refused(*state)),
        }
    }

    fn only_reads(&self, op: &Call<u64>) -> bool {
        matches!(op, Call::Read { .. })
    }

    fn only_writes(&self, op: &Call<u64>) -> bool {
        matches!(op, Call::Write { .. })
    }

    fn only_from(&self, op: &Call<u64>, output: Option<&Output>) -> Option<Option<u64>> {
        match (*op, output) {
            (Call::Read { .. }, Some(Output::Value(value))) => Some(*value),
            (Call::Swap { .. }, Some(Output::Refused(found))) => Some(*found),
            (Call::Swap { expected, .. }, None | Some(Output::Written)) => Some(expected),
            _ => None,
        }
    }
}

impl<M: Machine<Call = Call<u64>, Reply = Reply<u64>>> OperationDecoder<M> for SequentialBlocks {
    /// Each call is its own operation, even if it repeats an earlier one. Both may take effect, with another operation
    /// between them.
    fn asked(call: &Call<u64>) -> Option<RequestedOperation<Call<u64>>> {
        Some(RequestedOperation { op: *call, request: None, repeats: false })
    }

    fn answered(reply: &Reply<u64>) -> Option<CallOutcome<Output>> {
        Some(match *reply {
            Reply::Value { value } => CallOutcome::Gave(Output::Value(value)),
            Reply::Written { .. } | Reply::Swapped { .. } => CallOutcome::Gave(Output::Written),
            Reply::Refused { found } => CallOutcome::Gave(Output::Refused(found)),
            Reply::Aborted => CallOutcome::Unknown,
            Reply::Unavailable => CallOutcome::Nothing,
        })
    }
}
