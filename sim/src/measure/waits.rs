//! Measures how long clients wait: each client for its result, and all clients together for any result.
//!
//! A client that gets no answer repeats its call, and an answer to any of these calls ends the wait. So the **latency** of a
//! request runs from its arrival or its first call to the first answer that serves a call of that wait. Several calls that a client makes at
//! once count as one request.
//!
//! An **outage** begins with the first call after the latest result of any client, and ends with the next result. So it can
//! begin up to one pause of the clients later than its cause.

use super::histogram::Histogram;
use super::latency::{Latency, LatencyBucket, Outage, SHORTEST_OUTAGE};
use super::outages::Outages;
use super::readings::{Reading, RunMeasures};
use super::table::{LONGEST_WAIT, MEDIAN_LATENCY, P99_LATENCY};
use super::window::Window;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, EventKind, EventKinds};
use interregnum_core::{CallId, Span};
use litemap::LiteMap;

/// The kinds of events that begin and end waits.
pub(crate) const CALL_KINDS: EventKinds = EventKinds::of(&[EventKind::Asked, EventKind::Answered]);

/// The meaning of a reply for the wait of its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Serves,
    /// The reply is a result that has done no work, because it only repeats an earlier one.
    Repeats,
    /// The client tries again, so it still waits.
    Postpones,
    /// The client accepts a reply that is no result. Its request is over, and has no latency.
    Refuses,
}

impl Answer {
    /// Returns true if the client has got what it asked for.
    pub(crate) const fn is_result(self) -> bool {
        matches!(self, Self::Serves | Self::Repeats)
    }
}

#[derive(Clone, Copy, Debug)]
struct Request {
    first_call: CallId,
    since: TrueTime,
    /// The time for which the request has waited for its client before that call.
    queued: Span,
    /// True if a reply came after the latest call, so that the next call repeats none that is unanswered.
    has_reply: bool,
}

#[derive(Debug, Default)]
struct ClientWait {
    request: Option<Request>,
    /// The first call since the client was last served. A refusal does not end this wait.
    unserved_since: Option<TrueTime>,
    last_call: Option<CallId>,
    last_call_at: TrueTime,
    /// The arrival of the request with which the client is about to begin.
    arrived_at: Option<TrueTime>,
    was_served: bool,
}

#[derive(Debug, Default)]
pub(super) struct Waits {
    pub(super) outages: Outages,
    /// The clients that have made a call.
    clients: LiteMap<Client, ClientWait>,
    /// The first call since any client was last served.
    unserved_since: Option<TrueTime>,
    served_at: TrueTime,
    /// The time of the call that was served then.
    served_call_at: TrueTime,
    /// The times that could hide an outage: long ones without any open call in which a fault began or ended, and those in which
    /// clients timed out because of a part outside the cluster.
    unobserved: Vec<Outage>,
    /// True if the latest service was a request that such a part did not get.
    is_outside_down: bool,
    /// The time at which the latest released role got its next leader, which is `NEVER` until then. `None` once a fault has
    /// begun or ended since the release.
    pub(super) handover_ends_at: Option<TrueTime>,
    /// The part of the present wait before that release, without earlier handovers.
    wait_before_release: Span,
    latencies: Histogram,
    /// The requests that got their result in the window.
    pub(super) result_count: u64,
    longest_wait: Span,
    /// The longest wait of a client that has ended before the first fault.
    usual_wait: Span,
    /// True if a client had waited unusually long when the window ended.
    is_wait_open: bool,
    /// True if clients waited then, and none had been served since the latest fault began.
    may_be_in_outage: bool,
    has_calls_in_window: bool,
    /// The waits and outages of the whole run.
    whole_run: Latency,
    /// The replies that served no call, counted as `answered`.
    refusals: Latency,
}

impl Waits {
    pub(super) fn new(highest_threshold: Span) -> Self {
        Self { outages: Outages::new(highest_threshold), ..Self::default() }
    }

    #[inline]
    pub(super) const fn is_any_open(&self) -> bool {
        self.unserved_since.is_some()
    }

    #[inline]
    fn end_idle_time(&mut self, now: TrueTime, window: &Window) {
        let length = window.overlap(self.served_at, now);
        if length >= self.outages.lowest_threshold && window.has_change_since(self.served_at) {
            self.unobserved.push(Outage { at_ns: self.served_at.0, lasted_ns: length.as_nanos() });
        }
    }

    pub(super) fn on_arrival(&mut self, client: Client, at: TrueTime) {
        let wait = self.clients.entry(client).or_default();
        wait.arrived_at = Some(at);
    }

    pub(super) fn latency_so_far(&self, now: TrueTime) -> Latency {
        let mut outages = self.outages.long_waits();
        let open =
            |since: TrueTime| Outage { at_ns: since.0, lasted_ns: now.since(since).as_nanos() };
        outages.extend(self.unserved_since.map(open));
        Latency { outages, ..self.whole_run.clone() }
    }

    pub(super) fn on_call(&mut self, now: TrueTime, client: Client, id: CallId, window: &Window) {
        if self.unserved_since.is_none() {
            self.unserved_since = Some(now);
            self.end_idle_time(now, window);
        }
        self.has_calls_in_window |= !window.has_ended();
        let wait = self.clients.entry(client).or_default();
        wait.last_call = Some(id);
        wait.last_call_at = now;
        wait.unserved_since.get_or_insert(now);
        match &mut wait.request {
            Some(request) if request.has_reply => request.has_reply = false,
            Some(_) => {
                self.whole_run.add(now, LatencyBucket { repeated: 1, ..LatencyBucket::default() })
            }
            None => {
                let queued = wait.arrived_at.take().map_or(Span::ZERO, |at| now.since(at));
                wait.request =
                    Some(Request { first_call: id, since: now, queued, has_reply: false });
            }
        }
    }

    /// Handles a call that may stay unanswered, such as that for a role which another process holds.
    /// The client's earlier wait counts until the last call that awaited service.
    pub(super) fn end_wait(&mut self, client: Client, window: &Window) {
        let Some(wait) = self.clients.get_mut(&client) else { return };
        wait.request = None;
        wait.arrived_at = None;
        if let Some(since) = wait.unserved_since.take()
            && window.has_fault_since(TrueTime::ZERO)
        {
            self.longest_wait = self.longest_wait.max(window.overlap(since, wait.last_call_at));
        }
    }

    /// Ends the wait of all clients, because the cluster has served the call of the time `called_at`.
    #[inline]
    pub(super) fn on_service(&mut self, now: TrueTime, called_at: TrueTime, window: &Window) {
        self.served_at = now;
        self.served_call_at = called_at;
        self.is_outside_down = false;
        self.end_outage(now, window);
    }

    /// Handles a request that only waits for a part outside the cluster. Its client times out and tries other nodes, so the time
    /// until the next such request says nothing about the cluster, unless a fault begins or ends in it.
    pub(super) fn on_handed_to_outside(&mut self, now: TrueTime, window: &Window) {
        if self.is_outside_down
            && !window.has_change_since(self.served_at)
            && let Some(since) = self.unserved_since.take()
            && window.overlap(since, now) >= SHORTEST_OUTAGE
        {
            self.unobserved
                .push(Outage { at_ns: since.0, lasted_ns: window.overlap(since, now).as_nanos() });
        }
        self.on_service(now, now, window);
        self.is_outside_down = true;
    }

    #[inline]
    pub(super) fn last_call_of(&self, client: Client) -> Option<TrueTime> {
        Some(self.clients.get(&client)?.last_call_at)
    }

    pub(super) fn on_answer(
        &mut self,
        now: TrueTime,
        client: Client,
        id: CallId,
        answer: Answer,
        window: &Window,
    ) {
        let Some(wait) = self.clients.get_mut(&client) else { return };
        wait.was_served |= answer.is_result();
        if answer == Answer::Serves
            && let Some(since) = wait.unserved_since.take()
        {
            let is_start =
                since < window.span().start && window.end_of_own_start(since, now) == now;
            if !is_start {
                self.longest_wait = self.longest_wait.max(window.overlap(since, now));
            }
            if !window.has_fault_since(TrueTime::ZERO) {
                self.usual_wait = self.longest_wait;
            }
        }
        // Calls are numbered in order. A call with a lower number belongs to a request that is over.
        let Some(request) = wait.request.take_if(|request| request.first_call <= id) else {
            return;
        };
        let one_answer = LatencyBucket { answered: 1, ..LatencyBucket::default() };
        match answer {
            Answer::Serves => {
                self.outages.add_request(request.since, now.since(request.since));
                let took = request.queued + now.since(request.since);
                let nanos = took.as_nanos();
                self.result_count += u64::from(window.contains(now) && !window.has_ended());
                self.whole_run
                    .add(now, LatencyBucket { worst_ns: nanos, total_ns: nanos, ..one_answer });
                if window.contains(request.since) && !window.has_ended() {
                    self.latencies.add(took);
                }
            }
            Answer::Repeats if wait.last_call == Some(id) => {}
            // The answer to the latest call may still serve the request.
            Answer::Repeats => wait.request = Some(request),
            Answer::Postpones => {
                wait.request = Some(Request { has_reply: true, ..request });
                self.refusals.add(now, one_answer);
            }
            Answer::Refuses => self.refusals.add(now, one_answer),
        }
    }

    pub(super) fn on_release(&mut self, now: TrueTime) {
        if let Some(since) = self.unserved_since {
            let held_since = self.handover_ends_at.map_or(since, |end| end.clamp(since, now));
            self.wait_before_release = self.wait_before_release + now.since(held_since);
        }
        self.handover_ends_at = Some(TrueTime::NEVER);
    }

    pub(super) fn on_leader(&mut self, now: TrueTime) {
        self.handover_ends_at = self.handover_ends_at.map(|end| end.min(now));
    }

    /// Ends the wait of all clients. A handover is no part of it, unless the wait was certainly an outage before the release.
    fn end_outage(&mut self, now: TrueTime, window: &Window) {
        let wait_before_release = std::mem::take(&mut self.wait_before_release);
        let Some(mut since) = self.unserved_since.take() else { return };
        if now.since(since) < SHORTEST_OUTAGE {
            return;
        }
        if let Some(end) = self.handover_ends_at
            && since <= end
            && wait_before_release < self.outages.highest_threshold
            && end.min(now).since(since) <= window.longest_start
        {
            self.add_wait(since, since.after(wait_before_release), window);
            since = end.min(now);
        }
        self.add_wait(since, now, window);
    }

    /// Adds a wait that may be an outage. Its part before the window is the start-up.
    fn add_wait(&mut self, since: TrueTime, until: TrueTime, window: &Window) {
        let start_ends_at = window.span().start.clamp(since, until);
        let wait = |from: TrueTime, until| Outage { at_ns: from.0, lasted_ns: until - from.0 };
        if start_ends_at.since(since) >= self.outages.highest_threshold {
            self.whole_run.start_up.get_or_insert(wait(since, start_ends_at.0));
        }
        if until.since(start_ends_at) >= SHORTEST_OUTAGE {
            self.outages.add_wait(wait(start_ends_at, until.0));
        }
    }

    pub(super) fn end_window(&mut self, now: TrueTime, window: &Window) {
        for since in self.clients.values().filter_map(|wait| wait.unserved_since) {
            let length = window.overlap(since, now);
            self.longest_wait = self.longest_wait.max(length);
            self.is_wait_open |=
                length >= self.outages.highest_threshold.max(self.usual_wait.times(2));
        }
        self.may_be_in_outage =
            self.unserved_since.is_some() && window.has_fault_since(self.served_call_at);
        if self.unserved_since.is_none() {
            self.end_idle_time(now, window);
        }
    }

    pub(super) fn starved_count(&self) -> u64 {
        let has_called =
            |wait: &ClientWait| wait.last_call_at > TrueTime::ZERO || wait.unserved_since.is_some();
        self.clients.values().filter(|wait| !wait.was_served && has_called(wait)).count() as u64
    }

    /// Adds the measures of the clients. Returns the waits of the whole run, and the points of the curve of refused calls.
    pub(super) fn finish(
        mut self,
        now: TrueTime,
        window: &Window,
        measures: &mut RunMeasures,
    ) -> (Latency, Option<Vec<(u64, u64)>>) {
        // Only its next leader would show that the wait for a released role is a handover.
        if self.handover_ends_at == Some(TrueTime::NEVER)
            && let Some(since) = self.unserved_since
        {
            self.may_be_in_outage |= window.overlap(since, now) >= self.outages.lowest_threshold;
        }
        self.end_outage(now, window);
        self.outages.finish();
        self.whole_run.outages = self.outages.found;
        measures.shortest_outage_ns = self.outages.missed_threshold.as_nanos();
        for request in self.clients.values().filter_map(|wait| wait.request) {
            self.whole_run
                .add(request.since, LatencyBucket { waiting: 1, ..LatencyBucket::default() });
        }
        if self.has_calls_in_window {
            let outages = measures.outages_among(&self.whole_run.outages);
            let is_in_outage = outages.last().is_some_and(|it| it.until_ns() == measures.until_ns);
            let is_open = is_in_outage || self.may_be_in_outage;
            measures.read_outages(&outages, &self.unobserved, is_open);
            for (measure, percent) in [(&MEDIAN_LATENCY, 50), (&P99_LATENCY, 99)] {
                if let Some(time) = self.latencies.percentile(percent) {
                    measures.set(Reading::new(measure, time.as_nanos()).open_if(is_in_outage));
                }
            }
            let longest = Reading::new(&LONGEST_WAIT, self.longest_wait.as_nanos());
            measures.set(longest.open_if(self.is_wait_open || self.may_be_in_outage));
        }
        (self.whole_run, self.refusals.curve_of_answers())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::table::LONGEST_OUTAGE;

    const MS: u64 = 1_000_000;

    fn bucket(answered: u64, worst_ns: u64, repeated: u64, waiting: u64) -> LatencyBucket {
        LatencyBucket { answered, worst_ns, total_ns: worst_ns, repeated, waiting }
    }

    /// Takes a time, a client and a call number for each call, and also the answer for each reply.
    fn whole_run(events: &[(u64, u32, u64, Option<Answer>)]) -> (Latency, Option<Vec<(u64, u64)>>) {
        let mut waits = Waits::new(Span::MAX);
        let window = Window::new(TrueTime::ZERO, Span::ZERO);
        for &(at_ns, client, id, answer) in events {
            match answer {
                None => waits.on_call(TrueTime(at_ns), Client(client), CallId(id), &window),
                Some(it) => {
                    waits.on_answer(TrueTime(at_ns), Client(client), CallId(id), it, &window)
                }
            }
        }
        waits.finish(TrueTime(10 * MS), &window, &mut RunMeasures::default())
    }

    #[test]
    fn waits_are_counted_where_they_end_and_those_without_an_end_where_they_began() {
        let serves = Some(Answer::Serves);
        let events =
            [(0, 0, 1, None), (MS, 7, 2, None), (3 * MS, 0, 1, serves), (3 * MS, 0, 1, serves)];
        let nothing = LatencyBucket::default();
        let expected = [nothing, bucket(0, 0, 0, 1), nothing, bucket(1, 3 * MS, 0, 0)];
        assert_eq!(whole_run(&events).0.buckets, expected);
    }

    /// Later answers, and answers to calls of an earlier request, end nothing.
    #[test]
    fn an_answer_to_any_call_since_the_first_ends_a_wait() {
        let serves = Some(Answer::Serves);
        let events = [
            (0, 3, 1, None),
            (MS, 3, 2, None),
            (2 * MS, 3, 3, None),
            (4 * MS, 3, 2, serves),
            (4 * MS, 3, 3, serves),
            (5 * MS, 3, 4, None),
            (6 * MS, 3, 1, serves),
            (7 * MS, 3, 5, None),
        ];
        let nothing = LatencyBucket::default();
        let repeated = bucket(0, 0, 1, 0);
        let served = bucket(1, 4 * MS, 0, 0);
        let expected =
            [nothing, repeated, repeated, nothing, served, bucket(0, 0, 0, 1), nothing, repeated];
        assert_eq!(whole_run(&events).0.buckets, expected);
    }

    #[test]
    fn a_repeated_result_for_an_earlier_call_leaves_the_request_open() {
        let [repeats, serves] = [Answer::Repeats, Answer::Serves].map(Some);
        let events = [(0, 0, 1, None), (0, 0, 2, None), (50, 0, 1, repeats), (50, 0, 2, serves)];
        assert_eq!(whole_run(&events).0.buckets, [bucket(1, 50, 1, 0)]);
    }

    #[test]
    fn handovers_hide_no_outage_before_or_between_them() {
        // A client waits from 1 s to 9 s. Each handover has the times of a release and of the next leader, in milliseconds.
        let outages = |handovers: &[(u64, u64)]| {
            let mut waits = Waits::new(Span::millis(100));
            let mut window = Window::new(TrueTime::ZERO, Span::secs(60));
            window.begin(TrueTime::ZERO);
            waits.on_call(TrueTime(1_000 * MS), Client(0), CallId(1), &window);
            for (released, led) in handovers {
                waits.on_release(TrueTime(released * MS));
                waits.on_leader(TrueTime(led * MS));
            }
            let (latency, _) =
                waits.finish(TrueTime(9_000 * MS), &window, &mut RunMeasures::default());
            Vec::from_iter(latency.outages.iter().map(|it| it.lasted_ns / MS))
        };
        assert_eq!(outages(&[]), [8_000]);
        assert_eq!(outages(&[(8_500, 8_990)]), [8_000]);
        assert_eq!(outages(&[(1_050, 2_000), (8_500, 8_990)]), [8_000]);
        assert_eq!(outages(&[(1_050, 2_000)]), [7_000]);
        assert!(outages(&[(1_050, 5_000), (5_020, 8_990)]).is_empty());
    }

    #[test]
    fn a_wait_before_a_handover_is_compared_with_the_nearby_requests() {
        let outages = |latency: Span| {
            let mut waits = Waits::new(Span::secs(1));
            let mut window = Window::new(TrueTime::ZERO, Span::secs(60));
            window.begin(TrueTime::ZERO);
            waits.outages.add_request(TrueTime::ZERO, latency);
            waits.on_call(TrueTime(1_000 * MS), Client(0), CallId(1), &window);
            waits.on_release(TrueTime(1_900 * MS));
            waits.on_leader(TrueTime(2_990 * MS));
            let (whole_run, _) =
                waits.finish(TrueTime(3_000 * MS), &window, &mut RunMeasures::default());
            Vec::from_iter(whole_run.outages.iter().map(|it| it.lasted_ns / MS))
        };
        assert_eq!(outages(Span::millis(5)), [900]);
        assert!(outages(Span::millis(95)).is_empty());
    }

    #[test]
    fn a_wait_for_a_role_that_nobody_takes_again_may_be_an_outage() {
        let is_open = |next_leader: Option<TrueTime>| {
            let mut waits = Waits::new(Span::secs(10));
            let mut window = Window::new(TrueTime::ZERO, Span::secs(60));
            window.begin(TrueTime::ZERO);
            waits.on_release(TrueTime(1_000 * MS));
            waits.on_call(TrueTime(1_000 * MS), Client(0), CallId(1), &window);
            if let Some(at) = next_leader {
                waits.on_leader(at);
            }
            let mut measures = RunMeasures::default();
            waits.finish(TrueTime(9_000 * MS), &window, &mut measures);
            measures.values.iter().find(|it| it.name == LONGEST_OUTAGE.name).unwrap().is_open
        };
        assert!(is_open(None));
        assert!(!is_open(Some(TrueTime(8_990 * MS))));
    }

    #[test]
    fn refusals_are_no_answers() {
        let mut events = Vec::new();
        for (id, answer) in (0..).zip([Answer::Refuses, Answer::Postpones, Answer::Serves]) {
            events.extend([(id * 100, 0, id, None), (id * 100 + 10, 0, id, Some(answer))]);
        }
        let (latency, refusals) = whole_run(&events);
        assert_eq!(latency.buckets, [bucket(1, 110, 0, 0)]);
        assert_eq!(refusals.unwrap(), [(0, 2), (MS, 0)]);
    }
}
