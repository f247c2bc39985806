//! The operations on a key that have ended. They are shown with a violation and never affect a verdict.

use super::Sequential;
use super::operation::Operation;
use super::violation::ObservedOperation;
use std::collections::VecDeque;

/// The number of latest operations that are shown with a violation.
const MAX_SHOWN: usize = 4;
/// The number of earlier operations that are kept, because a later one may return a value that they wrote.
const MAX_EARLIER_CHANGES: usize = 4_096;

/// The latest operations that have ended, and earlier ones that may have changed the state.
#[derive(Clone, Debug)]
pub(super) struct EndedOperations<S: Sequential> {
    latest: VecDeque<Operation<S>>,
    earlier_changes: VecDeque<ObservedOperation<S>>,
}

impl<S: Sequential> EndedOperations<S> {
    pub(super) const fn new() -> Self {
        Self { latest: VecDeque::new(), earlier_changes: VecDeque::new() }
    }

    /// Adds an operation that has returned or was closed.
    pub(super) fn add(&mut self, operation: Operation<S>) {
        if self.latest.len() >= MAX_SHOWN
            && let Some(oldest) = self.latest.pop_front()
        {
            self.add_earlier_change(oldest);
        }
        self.latest.push_back(operation);
    }

    /// Adds an operation that is shown only if a later one returns its value. Reads are not kept.
    pub(super) fn add_earlier_change(&mut self, operation: Operation<S>) {
        if operation.only_reads {
            return;
        }
        if self.earlier_changes.len() >= MAX_EARLIER_CHANGES {
            self.earlier_changes.pop_front();
        }
        self.earlier_changes.push_back(operation.observed);
    }

    /// Returns the latest operations, oldest first.
    pub(super) fn latest(&self) -> impl Iterator<Item = &ObservedOperation<S>> {
        self.latest.iter().map(|operation| &operation.observed)
    }

    /// Returns the earlier operations that may have changed the state, newest first.
    pub(super) fn earlier_changes(&self) -> impl Iterator<Item = &ObservedOperation<S>> {
        self.earlier_changes.iter().rev()
    }
}
