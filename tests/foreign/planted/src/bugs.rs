//! The planted bugs. The environment variable `PLANTED` switches one of them on.

use std::env;
use std::sync::LazyLock;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Bug {
    /// The syncer counts the records after the sync, and so includes those that were written during the sync.
    LateSyncCount,
    /// A request that times out locks the waiters and then the store, while the applier uses the opposite order.
    TimeoutLockOrder,
    /// The requests of a connection share one mailbox, so a late outcome can answer the next request.
    ReusedMailbox,
    /// A new leader serves reads before it has committed an entry of its own term.
    EarlyRead,
    /// A voter compares only the lengths of the logs, and ignores their last terms.
    LongestLogWins,
    /// Recovery keeps a torn record, which hides all later records from the next recovery.
    KeptTornTail,
    /// A failed write to the log is only reported, and the node continues.
    IgnoredWriteError,
    /// The leader serves reads under a lease that it measures with the wall clock.
    WallClockLease,
}

static PLANTED: LazyLock<Option<Bug>> = LazyLock::new(|| {
    Some(match env::var("PLANTED").ok()?.as_str() {
        "late-sync-count" => Bug::LateSyncCount,
        "timeout-lock-order" => Bug::TimeoutLockOrder,
        "reused-mailbox" => Bug::ReusedMailbox,
        "early-read" => Bug::EarlyRead,
        "longest-log-wins" => Bug::LongestLogWins,
        "kept-torn-tail" => Bug::KeptTornTail,
        "ignored-write-error" => Bug::IgnoredWriteError,
        "wall-clock-lease" => Bug::WallClockLease,
        name => panic!("PLANTED names the unknown bug `{name}`"),
    })
});

impl Bug {
    pub(crate) fn is_planted(self) -> bool {
        *PLANTED == Some(self)
    }
}
