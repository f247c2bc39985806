//! An operation, and what is known about its outcome.

use super::Sequential;
use super::violation::ObservedOperation;
use interregnum_core::StableHash;

/// The known outcome of an operation. Outcomes are often known before they are judged, and then make the search
/// shorter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(super) enum Completion {
    /// The outcome is unknown.
    Unknown,
    /// The operation returns the observed result.
    Returned,
    /// The operation has no effect. This includes reads whose result will never be known.
    Failed,
    /// The operation never returns.
    NeverReturns,
    /// The operation never returns. It takes effect before the event that closes it, or not at all.
    Closed,
}

/// The states in which an operation can be placed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NeededState<T> {
    /// Any state: the operation does not depend on it.
    Irrelevant,
    /// Only this state.
    One(T),
    /// Possibly several states, but not necessarily all.
    Several,
}

/// An operation that is pending or waits to be judged.
#[derive(Clone, Debug)]
pub(super) struct Operation<S: Sequential> {
    pub(super) observed: ObservedOperation<S>,
    pub(super) completion: Completion,
    pub(super) only_reads: bool,
    pub(super) only_writes: bool,
}

impl<S: Sequential> Operation<S> {
    /// Returns true if the operation may take effect and return `output`.
    pub(super) fn allows(&self, output: &S::Output) -> bool {
        self.completion != Completion::Failed
            && self.observed.returned.as_ref().is_none_or(|(_, observed)| observed == output)
    }

    /// Returns true if the result will never be known, so that the operation need not take effect.
    pub(super) const fn has_no_result(&self) -> bool {
        matches!(self.completion, Completion::NeverReturns | Completion::Closed)
    }

    /// Returns the states in which the operation can be placed. The operation has returned, or its result will never be
    /// known.
    pub(super) fn needed_state(&self, spec: &S) -> NeededState<S::State> {
        if self.only_writes || self.completion == Completion::Failed {
            return NeededState::Irrelevant;
        }
        let output = self.observed.returned.as_ref().map(|(_, output)| output);
        spec.only_from(&self.observed.op, output).map_or(NeededState::Several, NeededState::One)
    }

    /// Returns true if the known result implies that the operation does not change the state.
    pub(super) fn keeps_state(&self, spec: &S) -> bool {
        if self.only_reads {
            return true;
        }
        let NeededState::One(state) = self.needed_state(spec) else { return false };
        spec.apply(&state, &self.observed.op).0 == state
    }

    /// Returns true if the operation may change the state and its result is unknown.
    pub(super) fn may_have_changed_state(&self) -> bool {
        !self.only_reads
            && matches!(
                self.completion,
                Completion::Unknown | Completion::NeverReturns | Completion::Closed
            )
    }
}
