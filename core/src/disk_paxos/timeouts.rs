//! Adapts the timeouts of a processor to slow disks.
//!
//! Within one instance or query, the timeout doubles with each retry, up to a limit. If a disk answers a request after its
//! timeout, the disks are slow and not gone. Later instances and queries then begin with twice that timeout, without a limit.
//! It is halved again after every four ballots that end without a late answer.

use super::{Config, DiskPaxos, Rules, Settings};
use crate::recent_peak::RecentPeak;
use crate::{OpaqueValue, Span, Window};

/// The ballots that an instance may lose before its backoff grows.
const BALLOTS_BEFORE_DUEL: u8 = 3;

/// The timeout that slow disks have recently needed, in nanoseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Timeouts(RecentPeak<2>);

impl Timeouts {
    /// Returns the time that a disk has to answer after this number of retries.
    pub(super) fn for_answer(&self, settings: &Settings, retry_count: u8) -> Span {
        settings.answer_timeout(retry_count).max(Span::nanos(self.0.get()))
    }

    /// Returns the wait after a higher ballot. A ballot takes about as long as a timeout, and each processor needs room for one.
    pub(super) fn backoff(&self, settings: &Settings) -> Window {
        let room = Span::nanos(self.0.get()).times(settings.processors.into());
        Window { max: settings.backoff.max.max(room), ..settings.backoff }
    }

    /// Like [`Self::backoff`], for an instance that has retried and lost ballots. Its retries have made its timeout so long that
    /// no answer is late, even from slow disks. So each further lost ballot doubles the wait, until it has room for that timeout.
    pub(super) fn backoff_in_duel(
        &self,
        settings: &Settings,
        retry_count: u8,
        lost_ballot_count: u8,
    ) -> Window {
        let backoff = self.backoff(settings);
        if retry_count == 0 {
            return backoff;
        }
        let doublings = lost_ballot_count.saturating_sub(BALLOTS_BEFORE_DUEL).min(16);
        let room = settings.answer_timeout(retry_count).times(settings.processors.into());
        Window { max: backoff.max.times(1 << doublings).min(room).max(backoff.max), ..backoff }
    }

    pub(super) fn on_late_answer(&mut self, timeout: Span) {
        self.0.add(timeout.times(2).as_nanos());
    }

    pub(super) fn on_ballot_end(&mut self) {
        self.0.add(self.0.get() / 2);
    }
}

impl<V: OpaqueValue, R: Rules> DiskPaxos<V, R> {
    /// Returns the longest time that this processor loses, once the disks are fast again, until its timeouts have shrunk.
    #[must_use]
    pub fn extra_wait(&self, config: &Config<R>) -> Span {
        let settings = config.settings();
        // Up to four waits have the present length, four have half of it, and so on.
        (self.timeouts.backoff(settings).max - settings.backoff.max).times(8)
    }
}
