//! Decides which waits of all clients are outages.
//!
//! No constant can decide that, because the normal latency depends on where the leader is. So a wait is compared with the
//! requests just before it and just after it.

use super::latency::{Outage, SHORTEST_OUTAGE};
use crate::cluster::clock::TrueTime;
use interregnum_core::Span;
use std::collections::VecDeque;

/// The number of requests on each side of a wait with which it is compared.
const NEARBY_COUNT: usize = 15;

/// A wait is an outage if it is this many times as long as their median latency.
const FACTOR: u64 = 10;

#[derive(Debug, Default)]
pub(super) struct Outages {
    /// A wait of this length is an outage whatever the latency.
    pub(super) highest_threshold: Span,
    /// No shorter wait is one.
    pub(super) lowest_threshold: Span,
    /// The beginning and the latency of the latest requests.
    recent: VecDeque<(TrueTime, Span)>,
    /// The long waits after which too few requests were made so far, each with the median latency before it.
    undecided: VecDeque<(Outage, Option<Span>)>,
    pub(super) found: Vec<Outage>,
    /// The highest threshold that a long wait has not reached.
    pub(super) missed_threshold: Span,
}

impl Outages {
    pub(super) fn new(highest_threshold: Span) -> Self {
        Self {
            highest_threshold,
            lowest_threshold: SHORTEST_OUTAGE,
            missed_threshold: SHORTEST_OUTAGE,
            ..Self::default()
        }
    }

    #[inline]
    pub(super) fn add_request(&mut self, since: TrueTime, latency: Span) {
        if self.recent.len() == NEARBY_COUNT {
            self.recent.pop_front();
        }
        self.recent.push_back((since, latency));
        while let Some((wait, _)) = self.undecided.front()
            && self.recent.len() == NEARBY_COUNT
            && self.recent[0].0.0 >= wait.until_ns()
        {
            self.decide_oldest();
        }
    }

    pub(super) fn add_wait(&mut self, wait: Outage) {
        self.undecided.push_back((wait, self.median_since(TrueTime::ZERO)));
    }

    /// Returns the outages so far, and the waits that may still prove to be some.
    pub(super) fn long_waits(&self) -> Vec<Outage> {
        self.found.iter().copied().chain(self.undecided.iter().map(|(wait, _)| *wait)).collect()
    }

    pub(super) fn finish(&mut self) {
        while !self.undecided.is_empty() {
            self.decide_oldest();
        }
    }

    #[cold]
    fn decide_oldest(&mut self) {
        let Some((wait, before)) = self.undecided.pop_front() else { return };
        let median = before.max(self.median_since(TrueTime(wait.until_ns())));
        let threshold = median
            .unwrap_or(Span::MAX)
            .times(FACTOR)
            .min(self.highest_threshold)
            .max(self.lowest_threshold);
        if Span::nanos(wait.lasted_ns) >= threshold {
            self.found.push(wait);
        } else {
            self.missed_threshold = self.missed_threshold.max(threshold);
        }
    }

    fn median_since(&self, from: TrueTime) -> Option<Span> {
        let requests = self.recent.iter().filter(|(since, _)| *since >= from);
        let mut latencies = Vec::from_iter(requests.map(|(_, latency)| *latency));
        latencies.sort_unstable();
        latencies.get(latencies.len() / 2).copied()
    }
}
