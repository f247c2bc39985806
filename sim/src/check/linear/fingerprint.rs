//! Fingerprints of checkers. They differ if two checkers may judge the same continuation differently.

use super::key_history::KeyHistory;
use super::operation::Operation;
use super::{Checker, Sequential};
use interregnum_core::{FingerprintHasher, StableHash};

/// Data with a fingerprint that can be sent to other threads, as exhaustive search requires.
pub(crate) trait SearchableData: StableHash + Send + Sync {}
impl<T: StableHash + Send + Sync> SearchableData for T {}

/// An object with a checker that can be copied and compared by its fingerprint.
pub(crate) trait CopyableObject:
    Sequential<
        Key: SearchableData,
        State: SearchableData,
        Op: SearchableData,
        Output: SearchableData,
    > + Clone
    + Send
    + Sync
{
}
impl<S> CopyableObject for S where
    S: Sequential<
            Key: SearchableData,
            State: SearchableData,
            Op: SearchableData,
            Output: SearchableData,
        > + Clone
        + Send
        + Sync
{
}

impl<S: CopyableObject> StableHash for Checker<S> {
    fn fold(&self, into: &mut FingerprintHasher) {
        let Self { next_id, operation_keys, histories, verdict, .. } = self;
        next_id.fold(into);
        operation_keys.fold(into);
        histories.fold(into);
        verdict.fold(into);
    }
}

impl<S: CopyableObject> StableHash for KeyHistory<S> {
    fn fold(&self, into: &mut FingerprintHasher) {
        // `ended` is only shown with a violation. `newest_id` is never older than a pending operation, and it
        // makes no difference how much newer it is.
        let Self {
            key,
            operations,
            waiting_events,
            pending_count,
            newest_id: _,
            configs,
            deferred,
            ended: _,
        } = self;
        key.fold(into);
        operations.fold(into);
        waiting_events.fold(into);
        pending_count.fold(into);
        configs.fold(into);
        deferred.fold(into);
    }
}

impl<S: CopyableObject> StableHash for Operation<S> {
    fn fold(&self, into: &mut FingerprintHasher) {
        let Self { observed, completion, only_reads, only_writes: _ } = self;
        observed.by.fold(into);
        observed.op.fold(into);
        observed.returned.fold(into);
        completion.fold(into);
        only_reads.fold(into);
    }
}
