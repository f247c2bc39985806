//! Measures how long clients wait for answers over the course of a run. The times are summed up in a limited number of
//! buckets, which double in length whenever the run outgrows them.
//!
//! A client that gets no answer repeats its call, and an answer to any of these calls ends the wait. So a wait begins
//! with the first call and ends with the first answer that serves a call of that wait. Refusals and redirects are no
//! answers. Several calls that a client makes at once count as one wait. A wait without an end is counted separately, in
//! the bucket in which it began. Refusals and redirects are counted in a curve.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use crate::scenario::{Network, Scenario};
use interregnum_core::{CallId, Machine, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The highest number of buckets.
const MAX_BUCKETS: usize = 256;
/// The initial length of a bucket.
const INITIAL_BUCKET_NS: u64 = 1_000_000;
/// The highest number of clients that are measured. [`RetryingClients`](crate::system::RetryingClients) are at most
/// 1,000.
const MAX_CLIENTS: usize = 1_024;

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
    /// answer are listed, and at most the first 4,096.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outages: Vec<Outage>,
    /// The wait for the first answer, if it was long enough to be listed as an outage. A start counts as an outage only
    /// if it takes longer than a recovery may take. If a fault stops a process or cuts a link during the start, an
    /// outage begins there.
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
    fn add(&mut self, at: TrueTime, counts: LatencyBucket) {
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
}

/// Returns the length of the shortest outage that is reported: 100 ms, or ten mean message delays if these take longer.
#[must_use]
pub fn shortest_outage(network: &Network) -> Span {
    Span::millis(100).max(network.delay.mean.0.times(10))
}

/// Returns the length of the shortest outage that is reported, which is at least ten mean disk syncs.
#[must_use]
pub fn shortest_outage_in(scenario: &Scenario) -> Span {
    shortest_outage(&scenario.network).max(scenario.disks.sync.mean.0.times(10))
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

/// The kinds of events that [`LatencyWatch`] needs.
pub(crate) const CALL_KINDS: EventKinds = EventKinds::of(&[EventKind::Asked, EventKind::Answered]);

/// The meaning of a reply for the wait of its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Serves,
    /// The client tries again, so it still waits.
    Postpones,
    /// The client accepts a reply that is no result. Its wait is over, and is not measured.
    Refuses,
}

impl Answer {
    /// `ends_request` is the opinion of the workload, and `is_result` that of the system.
    pub(crate) const fn new(ends_request: bool, is_result: bool) -> Self {
        match (ends_request, is_result) {
            (true, true) => Self::Serves,
            (true, false) => Self::Refuses,
            (false, _) => Self::Postpones,
        }
    }
}

/// The wait of one client.
#[derive(Clone, Copy, Debug)]
struct Wait {
    first_call: CallId,
    since: TrueTime,
    /// True if a reply came after the latest call, so that the next call repeats none that is unanswered.
    has_reply: bool,
}

/// Measures the waits of clients.
#[derive(Debug, Default)]
pub(crate) struct LatencyWatch {
    latency: Latency,
    /// The replies that served no call, counted as `answered`.
    refusals: Latency,
    waiting: Vec<Option<Wait>>,
}

impl LatencyWatch {
    pub(crate) fn see<M: Machine>(&mut self, now: TrueTime, event: &Event<'_, M>, answer: Answer) {
        match event {
            Event::Asked { client, id, .. } => self.on_call(now, *client, *id),
            Event::Answered { client, id, .. } => self.on_answer(now, *client, *id, answer),
            _ => {}
        }
    }

    /// Begins a wait of this client, or counts the call as a repeated one if the client already waits.
    fn on_call(&mut self, now: TrueTime, client: Client, id: CallId) {
        let index = client.0 as usize;
        if index >= MAX_CLIENTS {
            return;
        }
        if index >= self.waiting.len() {
            self.waiting.resize(index + 1, None);
        }
        match &mut self.waiting[index] {
            Some(wait) if wait.has_reply => wait.has_reply = false,
            Some(_) => {
                self.latency.add(now, LatencyBucket { repeated: 1, ..LatencyBucket::default() })
            }
            None => {
                self.waiting[index] = Some(Wait { first_call: id, since: now, has_reply: false })
            }
        }
    }

    /// Ends the client's wait if the answer belongs to one of its calls.
    fn on_answer(&mut self, now: TrueTime, client: Client, id: CallId, answer: Answer) {
        let Some(waiting) = self.waiting.get_mut(client.0 as usize) else { return };
        // Calls are numbered in order. A call with a lower number belongs to a wait that is over.
        let Some(wait) = waiting.take_if(|wait| wait.first_call <= id) else { return };
        let one_answer = LatencyBucket { answered: 1, ..LatencyBucket::default() };
        if answer != Answer::Serves {
            *waiting = (answer == Answer::Postpones).then_some(Wait { has_reply: true, ..wait });
            return self.refusals.add(now, one_answer);
        }
        let took = now.0.saturating_sub(wait.since.0);
        self.latency.add(now, LatencyBucket { worst_ns: took, total_ns: took, ..one_answer });
    }

    /// Returns the start of each bucket with its number of refusals and redirects, or `None` if there were none.
    pub(crate) fn take_refusals(&mut self) -> Option<Vec<(u64, u64)>> {
        let Latency { bucket_ns, buckets, .. } = std::mem::take(&mut self.refusals);
        let counts = buckets.iter().map(|bucket| bucket.answered).chain([0]);
        let mut points: Vec<_> =
            (0_u64..).map(|index| index.saturating_mul(bucket_ns)).zip(counts).collect();
        points.dedup_by(|next, point| next.1 == 0 && point.1 == 0);
        (!buckets.is_empty()).then_some(points)
    }

    /// Returns the measured times. Clients that still wait are counted as waiting.
    pub(crate) fn take(&mut self) -> Latency {
        let waiting = std::mem::take(&mut self.waiting);
        for Wait { since, .. } in waiting.into_iter().flatten() {
            self.latency.add(since, LatencyBucket { waiting: 1, ..LatencyBucket::default() });
        }
        std::mem::take(&mut self.latency)
    }
}

pub use crate::compat::run::latency::*;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const MS: u64 = 1_000_000;

    fn bucket(answered: u64, worst_ns: u64, repeated: u64, waiting: u64) -> LatencyBucket {
        LatencyBucket { answered, worst_ns, total_ns: worst_ns, repeated, waiting }
    }

    #[test]
    fn waits_are_counted_where_they_end_and_those_without_an_end_where_they_began() {
        let mut watch = LatencyWatch::default();
        let one = Client(0);
        let two = Client(7);
        watch.on_call(TrueTime(0), one, CallId(1));
        watch.on_call(TrueTime(MS), two, CallId(2));
        watch.on_answer(TrueTime(3 * MS), one, CallId(1), Answer::Serves);
        watch.on_answer(TrueTime(3 * MS), one, CallId(1), Answer::Serves);
        watch.on_call(TrueTime(4 * MS), Client(u32::MAX), CallId(4));
        let expected = [
            LatencyBucket::default(),
            bucket(0, 0, 0, 1),
            LatencyBucket::default(),
            bucket(1, 3 * MS, 0, 0),
        ];
        assert_eq!(
            watch.take(),
            Latency { bucket_ns: MS, buckets: expected.to_vec(), ..Latency::default() }
        );
        assert_eq!(watch.take(), Latency::default());
    }

    /// A client that repeats its call waits until any of its calls is answered. Later answers and answers to calls of
    /// an earlier wait end nothing.
    #[test]
    fn an_answer_to_any_call_since_the_first_ends_a_wait() {
        let mut watch = LatencyWatch::default();
        let client = Client(3);
        for (at, id) in [(0, 1), (1, 2), (2, 3)] {
            watch.on_call(TrueTime(at * MS), client, CallId(id));
        }
        watch.on_answer(TrueTime(4 * MS), client, CallId(2), Answer::Serves);
        watch.on_answer(TrueTime(4 * MS), client, CallId(3), Answer::Serves);
        watch.on_call(TrueTime(5 * MS), client, CallId(4));
        watch.on_answer(TrueTime(6 * MS), client, CallId(1), Answer::Serves);
        watch.on_call(TrueTime(7 * MS), client, CallId(5));
        let nothing = LatencyBucket::default();
        let expected = [
            nothing,
            bucket(0, 0, 1, 0),
            bucket(0, 0, 1, 0),
            nothing,
            bucket(1, 4 * MS, 0, 0),
            bucket(0, 0, 0, 1),
            nothing,
            bucket(0, 0, 1, 0),
        ];
        assert_eq!(
            watch.take(),
            Latency { bucket_ns: MS, buckets: expected.to_vec(), ..Latency::default() }
        );
    }

    #[test]
    fn refusals_are_no_answers() {
        let mut watch = LatencyWatch::default();
        let client = Client(0);
        for (id, answer) in (0..).zip([Answer::Refuses, Answer::Postpones, Answer::Serves]) {
            watch.on_call(TrueTime(id * 100), client, CallId(id));
            watch.on_answer(TrueTime(id * 100 + 10), client, CallId(id), answer);
        }
        assert_eq!(watch.take().buckets, [bucket(1, 110, 0, 0)]);
        assert_eq!(watch.take_refusals().unwrap(), [(0, 2), (MS, 0)]);
        assert_eq!(watch.take_refusals(), None);
    }

    proptest! {
        /// Checks that the number of buckets is limited and that no wait is lost, however long the run.
        #[test]
        fn buckets_are_limited_and_lose_no_wait(steps in prop::collection::vec(0_u64..1 << 40, 1..400)) {
            let mut watch = LatencyWatch::default();
            let mut now = 0_u64;
            let mut total = 0_u64;
            let mut worst = 0;
            for (nth, step) in (0..).zip(&steps) {
                let since = now;
                watch.on_call(TrueTime(now), Client(0), CallId(nth));
                now += step;
                watch.on_answer(TrueTime(now), Client(0), CallId(nth), Answer::Serves);
                total += now - since;
                worst = worst.max(now - since);
            }
            let latency = watch.take();
            let sum = |of: fn(&LatencyBucket) -> u64| latency.buckets.iter().map(of).sum::<u64>();
            prop_assert!(latency.buckets.len() <= MAX_BUCKETS);
            prop_assert_eq!(sum(|bucket| bucket.answered), steps.len() as u64);
            prop_assert_eq!((sum(|bucket| bucket.total_ns), sum(|bucket| bucket.waiting)), (total, 0));
            prop_assert_eq!(latency.buckets.iter().map(|bucket| bucket.worst_ns).max(), Some(worst));
            prop_assert_eq!(now / latency.bucket_ns, latency.buckets.len() as u64 - 1);
        }
    }
}
