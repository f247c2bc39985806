//! The counts of the judge: for each property, and for the whole run.

use super::{COUNTERS, PropertyJudge};
use interregnum_core::consensus::App;
use interregnum_sim::check::PropertyCounts;

impl<A: App> PropertyJudge<A> {
    /// Returns the counts of each property.
    pub fn tallies(&self) -> [&PropertyCounts; 11] {
        [
            &self.acceptors.counts,
            &self.accepts.counts,
            &self.retention.retention_counts,
            &self.ballots.counts,
            &self.claims.counts,
            &self.retention.truncation_counts,
            &self.states.counts,
            &self.answers.reply_counts,
            &self.answers.order_counts,
            &self.recovery.counts,
            &self.catch_up.counts,
        ]
    }

    /// Returns the values of `COUNTERS`.
    pub fn counts(&self) -> Vec<(&'static str, u64)> {
        let counts = [
            self.leader_changes,
            self.requests_chosen,
            self.commands_chosen,
            self.answers.commands_answered,
            self.answers.reads_by_lease,
            self.answers.reads_by_log,
            self.snapshots_taken,
            self.snapshots_installed,
        ];
        COUNTERS.iter().copied().zip(counts).collect()
    }
}
