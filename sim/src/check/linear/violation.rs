//! A violation of linearizability: the operation that cannot be placed, with the operations around it.

use super::Sequential;
use std::fmt;

/// An operation as seen by its process.
#[derive(Debug)]
pub struct ObservedOperation<S: Sequential> {
    /// The process.
    pub by: u32,
    /// The operation.
    pub op: S::Op,
    /// The time of the call.
    pub invoked_at_ns: u64,
    /// The time and the result of the answer. `None` if no answer is known.
    pub returned: Option<(u64, S::Output)>,
}

impl<S: Sequential> ObservedOperation<S> {
    /// Returns true if this operation changes the state to one in which `later` gives its result. In `state` itself,
    /// `later` gives another result.
    pub(super) fn explains(&self, later: &Self, state: &S::State, spec: &S) -> bool {
        let Some((_, result)) = &later.returned else { return false };
        // Without its own result, which may be wrong: a swap that reported its failure can have taken effect.
        let before = spec.only_from(&self.op, None).unwrap_or_else(|| state.clone());
        let (after, _) = spec.apply(&before, &self.op);
        let gives_result = |state| spec.apply(state, &later.op).1 == *result;
        after != before && gives_result(&after) && !gives_result(state)
    }
}

impl<S: Sequential> Clone for ObservedOperation<S> {
    fn clone(&self) -> Self {
        Self { op: self.op.clone(), returned: self.returned.clone(), ..*self }
    }
}

impl<S: Sequential> fmt::Display for ObservedOperation<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "client {}'s {:?} ", self.by, self.op)?;
        match &self.returned {
            Some((_, output)) => write!(f, "gave {output:?}"),
            None => f.write_str("is pending"),
        }
    }
}

/// A history that no order of its operations explains.
#[derive(Debug)]
pub struct HistoryViolation<S: Sequential> {
    /// The key.
    pub key: S::Key,
    /// The operation that cannot be placed.
    pub operation: ObservedOperation<S>,
    /// The possible states of the key before the operation, up to a small number.
    pub states: Vec<S::State>,
    /// The latest operations that had ended before, oldest first, up to a small number. Before them comes the operation
    /// whose value the result shows, if it is one of the last few thousand that may have changed the key.
    pub before: Vec<ObservedOperation<S>>,
    /// The operations that were pending at the same time, newest first, up to a small number.
    pub concurrent: Vec<ObservedOperation<S>>,
}

impl<S: Sequential> fmt::Display for HistoryViolation<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no order of the operations on {:?} allows that {}", self.key, self.operation)
    }
}
