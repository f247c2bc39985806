//! The waits of clients over the whole of a run, for its pictures. The times are summed up in a limited number of buckets,
//! which double in length whenever the run outgrows them.

use crate::cluster::clock::TrueTime;
use crate::scenario::Network;
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// No shorter wait is an outage.
pub const SHORTEST_OUTAGE: Span = Span::millis(100);

/// The highest number of buckets.
const MAX_BUCKETS: usize = 256;
const INITIAL_BUCKET_NS: u64 = 1_000_000;

/// The times that clients waited for answers in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Latency {
    /// The length of each bucket. 0 if no client was answered.
    pub bucket_ns: u64,
    /// The buckets in order, from the beginning of the run.
    pub buckets: Vec<LatencyBucket>,
    /// The longest time before the calm phase in which no client was served although enough nodes could serve.
    #[serde(default)]
    pub unserved_ns: u64,
    /// The virtual time at which that longest time began.
    #[serde(default)]
    pub unserved_at_ns: u64,
    /// The times in which clients waited and none was served, whatever the reason. Only waits much longer than a normal
    /// answer are listed. Stored results keep the first 4,096.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outages: Vec<Outage>,
    /// The wait for the first answer, if it was long enough to be listed as an outage. A start counts as an outage only
    /// if it takes longer than a recovery may take. If a fault begins during the start, an outage begins there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_up: Option<Outage>,
}

impl Latency {
    /// Returns the longest time in which no client was served although enough nodes could serve.
    #[must_use]
    pub const fn unserved(&self) -> Outage {
        Outage { at_ns: self.unserved_at_ns, lasted_ns: self.unserved_ns }
    }

    /// Returns the length of the longest outage if even a run that passes should mention it: at least 5 s, or at least 1 s and
    /// half of a run that took `virtual_ns`.
    #[must_use]
    #[doc(hidden)]
    pub fn long_outage(&self, virtual_ns: u64) -> Option<Span> {
        let longest = Span::nanos(self.outages.iter().map(|outage| outage.lasted_ns).max()?);
        let limit = Span::nanos(virtual_ns / 2).clamp(Span::secs(1), Span::secs(5));
        (longest >= limit).then(|| Span::millis(longest.as_nanos() / 100_000_000 * 100))
    }

    /// Adds counts to the bucket of this time. If the time is beyond the last possible bucket, all buckets become
    /// longer.
    pub(super) fn add(&mut self, at: TrueTime, counts: LatencyBucket) {
        let Self { bucket_ns, buckets, .. } = self;
        *bucket_ns = (*bucket_ns).max(INITIAL_BUCKET_NS);
        // Each iteration doubles the length, so there are at most 64.
        while at.0 / *bucket_ns >= MAX_BUCKETS as u64 {
            *bucket_ns = bucket_ns.saturating_mul(2);
            let pairs = buckets.chunks(2);
            *buckets =
                pairs.filter_map(|pair| pair.iter().copied().reduce(LatencyBucket::sum)).collect();
        }
        let index = usize::try_from(at.0 / *bucket_ns).unwrap_or(MAX_BUCKETS - 1);
        if index >= buckets.len() {
            buckets.resize(index + 1, LatencyBucket::default());
        }
        buckets[index] = buckets[index].sum(counts);
    }

    /// Returns the start of each bucket with its number of answers, or `None` if there were none.
    pub(super) fn curve_of_answers(&self) -> Option<Vec<(u64, u64)>> {
        let counts = self.buckets.iter().map(|bucket| bucket.answered).chain([0]);
        let starts = (0_u64..).map(|index| index.saturating_mul(self.bucket_ns));
        let mut points = Vec::from_iter(starts.zip(counts));
        points.dedup_by(|next, point| next.1 == 0 && point.1 == 0);
        (!self.buckets.is_empty()).then_some(points)
    }
}

/// Returns the length from which each wait is an outage: 100 ms, or ten mean message delays if these take longer.
#[must_use]
pub fn shortest_outage(network: &Network) -> Span {
    SHORTEST_OUTAGE.max(network.delay.mean.0.times(10))
}

/// A time in which clients waited and none was served.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[doc(alias = "unavailability")]
pub struct Outage {
    /// The virtual time at which the outage began.
    pub at_ns: u64,
    /// The length of the outage.
    pub lasted_ns: u64,
}

impl Outage {
    /// Returns the virtual time at which the outage ended.
    #[must_use]
    pub const fn until_ns(&self) -> u64 {
        self.at_ns.saturating_add(self.lasted_ns)
    }
}

/// Writes the length, the beginning and the end, rounded down to microseconds: `3s, from 12s to 15s`.
impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let times = [self.lasted_ns, self.at_ns, self.until_ns()];
        let [lasted, from, to] = times.map(|ns| Span::micros(ns / 1_000));
        write!(f, "{lasted}, from {from} to {to}")
    }
}

/// The waits of clients in one bucket.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Waits")]
pub struct LatencyBucket {
    /// The number of waits that an answer ended in this bucket.
    pub answered: u64,
    /// The longest of these waits.
    pub worst_ns: u64,
    /// The sum of these waits.
    pub total_ns: u64,
    /// The number of repeated calls in this bucket: calls made while an earlier one of the same client had no answer.
    pub repeated: u64,
    /// The number of waits that began in this bucket and were not over at the end of the run.
    pub waiting: u64,
}

impl LatencyBucket {
    #[inline]
    fn sum(self, other: Self) -> Self {
        Self {
            answered: self.answered.saturating_add(other.answered),
            worst_ns: self.worst_ns.max(other.worst_ns),
            total_ns: self.total_ns.saturating_add(other.total_ns),
            repeated: self.repeated.saturating_add(other.repeated),
            waiting: self.waiting.saturating_add(other.waiting),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        /// Checks that the number of buckets is limited and that no wait is lost, however long the run.
        #[test]
        fn buckets_are_limited_and_lose_no_wait(steps in prop::collection::vec(0_u64..1 << 40, 1..400)) {
            let mut latency = Latency::default();
            let mut now = 0_u64;
            let mut total = 0_u64;
            let mut worst = 0;
            for step in &steps {
                now += step;
                let wait = LatencyBucket { answered: 1, worst_ns: *step, total_ns: *step, ..LatencyBucket::default() };
                latency.add(TrueTime(now), wait);
                total += step;
                worst = worst.max(*step);
            }
            let sum = |of: fn(&LatencyBucket) -> u64| latency.buckets.iter().map(of).sum::<u64>();
            prop_assert!(latency.buckets.len() <= MAX_BUCKETS);
            prop_assert_eq!(sum(|bucket| bucket.answered), steps.len() as u64);
            prop_assert_eq!((sum(|bucket| bucket.total_ns), sum(|bucket| bucket.waiting)), (total, 0));
            prop_assert_eq!(latency.buckets.iter().map(|bucket| bucket.worst_ns).max(), Some(worst));
            prop_assert_eq!(now / latency.bucket_ns, latency.buckets.len() as u64 - 1);
        }
    }
}
