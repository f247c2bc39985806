//! Judges that a load which was carried before a disturbance is carried again after it.
//!
//! A short disturbance can start retries that fill a queue, and so cause further retries: a metastable failure. The capacity and
//! the load are *conditions* of a run, and so is a fault that lasts until the end. All other faults are *disturbances*. The
//! reference is the same run without its disturbances. A cluster that starts cold in the middle of the load would be none,
//! because that start can itself set off the storm.

use super::queue_watch::limits_capacity;
use super::reference::{Comparison, Damage, RunReference, undisturbed};
use super::{Run, shortest_outage};
use crate::check::Remark;
use crate::cluster::clock::TrueTime;
use crate::cluster::{QueueFiller, QueueKind, QueueState};
use crate::measure::latency::Latency;
use crate::outcome::Observed;
use crate::scenario::{Duration, Fault, Rate, Scenario};
use crate::system::System;
use interregnum_core::{NodeId, Span};
use std::fmt;
use std::ops::Range;

/// The shortest time in which the service is compared.
pub(crate) const MIN_PERIOD: Span = Span::secs(10);

/// A request may wait for so many inputs of a busy node by chance, but for at most this long.
const INPUTS_OF_OUTAGE: u64 = 50;
const MAX_CHANCE_WAIT: Span = Span::secs(1);

/// A queue that was always busy counts as one with this spare capacity, in per cent.
const MIN_SPARE_PERCENT: u64 = 5;

const ADVICE: &str = "lower the load, or add capacity or clients";

/// What a run must remember of its disturbances.
#[derive(Debug, Default)]
pub(super) struct LoadHistory {
    /// The time at which the latest condition began, and the states of the queues then.
    baseline: (TrueTime, Vec<QueueState>),
    /// The share of the time in which the busiest queue was empty before the first disturbance. `None` until that one begins.
    spare_percent: Option<u64>,
    /// The time at which the backlog of the latest disturbance could have been drained.
    drained_at: TrueTime,
}

#[derive(Clone, Copy, Debug)]
struct Load {
    rate: Option<Rate>,
    /// The length from which a wait of all clients counts as a time without service.
    shortest_outage: Span,
}

/// The work of a cluster in some period.
#[derive(Clone, Copy, Debug)]
struct Service {
    time: Span,
    /// `None` without a rate. The clients then set their own pace, which depends on the place of the leader.
    results: Option<u64>,
}

impl Service {
    /// Returns the service that a load asks for.
    fn demanded(period: &Range<TrueTime>, Load { rate, .. }: Load) -> Self {
        let time = period.end.since(period.start);
        Self { time, results: rate.map(|rate| time.as_nanos() / rate.mean_gap.as_nanos()) }
    }

    fn of(latency: &Latency, period: &Range<TrueTime>, load: Load) -> Self {
        let Load { rate, shortest_outage } = load;
        let overlap = |from, until| period.end.min(TrueTime(until)).since(period.start.max(from));
        let mut time = period.end.since(period.start);
        for outage in latency.outages.iter().filter(|it| it.lasted_ns >= shortest_outage.as_nanos())
        {
            time = time - overlap(TrueTime(outage.at_ns), outage.until_ns());
        }
        let mut weighted_count = 0;
        for (index, bucket) in (0..).zip(&latency.buckets) {
            let from_ns = index * latency.bucket_ns;
            let inside = overlap(TrueTime(from_ns), from_ns.saturating_add(latency.bucket_ns));
            weighted_count += u128::from(bucket.answered) * u128::from(inside.as_nanos());
        }
        let count = weighted_count / u128::from(latency.bucket_ns.max(1));
        Self { time, results: rate.map(|_| count.try_into().unwrap_or(u64::MAX)) }
    }

    /// Returns true if this is less than nine tenths of the other service. Results may also differ by three standard deviations.
    fn falls_short_of(self, other: Self) -> bool {
        let has_few_results = self.results.zip(other.results).is_some_and(|(own, other)| {
            own.saturating_mul(10) < other.saturating_mul(9) && own + 3 * other.isqrt() < other
        });
        has_few_results || self.time < other.time.mul_div_floor(9, 10)
    }
}

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.results {
            Some(count) => write!(f, "{count} requests"),
            None => write!(f, "for {}", Span::millis(self.time.as_nanos() / 1_000_000)),
        }
    }
}

/// The service of a run under load, and all that is needed to compare it.
struct LoadComparison {
    /// The scenario with only the conditions of the run.
    reference: Scenario,
    seed: u64,
    period: Range<TrueTime>,
    load: Load,
    latency: Latency,
    /// A clause about the longest queue at the end, or nothing.
    queue: String,
}

impl LoadComparison {
    /// Returns true if the service is worse than `standard` in both halves of the period. One outage by chance is not.
    fn is_worse(&self, latency: &Latency, standard: impl Fn(&Range<TrueTime>) -> Service) -> bool {
        let Range { start, end } = self.period;
        let middle = start.after(end.since(start).mul_div_floor(1, 2));
        [start..middle, middle..end]
            .iter()
            .all(|half| Service::of(latency, half, self.load).falls_short_of(standard(half)))
    }

    fn lacks_service(&self, latency: &Latency) -> bool {
        self.is_worse(latency, |half| Service::demanded(half, self.load))
    }

    fn describe(&self, latency: &Latency) -> String {
        let [from, until] = [self.period.start, self.period.end]
            .map(|at| Span::millis(at.since(TrueTime::ZERO).as_nanos() / 1_000_000));
        let service = Service::of(latency, &self.period, self.load);
        let demanded = Service::demanded(&self.period, self.load).results;
        let demand = demanded.map(|count| format!(" of about {count}")).unwrap_or_default();
        format!("serves {service}{demand} from {from} to {until}")
    }
}

impl Comparison for LoadComparison {
    fn find_damage(&self, run: &RunReference<'_>) -> Damage {
        let reference = run(&self.reference, self.seed, None);
        let Some(reference) = reference.filter(|it| it.observed == Observed::Held) else {
            return Damage::Unknown(
                "the load is not carried, and the same run without its faults does not hold"
                    .to_owned(),
            );
        };
        let Self { period, load, latency, queue, .. } = self;
        let reference = &reference.latency;
        if self.lacks_service(reference) {
            return Damage::Unknown(format!(
                "the cluster cannot carry this load even without the faults that end, and then {}; {ADVICE}",
                self.describe(reference)
            ));
        }
        if !self.is_worse(latency, |half| Service::of(reference, half, *load)) {
            return Damage::None;
        }
        Damage::Found(format!(
            "the load is not carried again: long after its faults, the cluster {}, and without them {}{queue}",
            self.describe(latency),
            Service::of(reference, period, *load),
        ))
    }
}

impl<S: System> Run<'_, S> {
    fn is_condition(&self, fault: &Fault) -> bool {
        let starts_at = self.plan.starts_at.unwrap_or(TrueTime::NEVER);
        let ends_at = |lasts: Duration| starts_at.after(fault.at.0 + lasts.0);
        fault.lasts.is_none_or(|lasts| ends_at(lasts) >= self.plan.calm_at)
    }

    /// Returns true if the run has a capacity or a rate as a condition.
    pub(super) fn is_under_load(&self) -> bool {
        let mut faults = self.setup.scenario.faults.iter();
        self.queue_watch.is_some()
            && (self.setup.scenario.has_capacity()
                || self.rate.is_some()
                || faults.any(|fault| limits_capacity(fault) && self.is_condition(fault)))
    }

    fn load(&self) -> Load {
        let per_message = self.setup.scenario.cluster.per_message.unwrap_or_default();
        let shortest_outage = shortest_outage(self.system, self.setup)
            .max(per_message.0.times(INPUTS_OF_OUTAGE).min(MAX_CHANCE_WAIT));
        Load { rate: self.rate, shortest_outage }
    }

    /// Returns true if the clients have got what they asked for since this time.
    pub(super) fn has_carried_load_since(&self, since: TrueTime) -> bool {
        let period = since..self.timeline.time();
        let latency = self.timeline.observers.measures.latency_so_far(period.end);
        !Service::of(&latency, &period, self.load())
            .falls_short_of(Service::demanded(&period, self.load()))
    }

    /// Measures the spare capacity before the first disturbance.
    pub(super) fn note_onset(&mut self, fault_index: u32) {
        if self.queue_watch.is_none() || self.load_history.spare_percent.is_some() {
            return;
        }
        let now = self.timeline.time();
        let states = self.look_at_queues();
        if self.is_condition(&self.plan.faults[fault_index as usize].fault) {
            self.load_history.baseline = (now, states);
            return;
        }
        let (since, earlier) = &self.load_history.baseline;
        let mut busiest = Span::ZERO;
        for state in states {
            let before = earlier.iter().find(|it| (it.node, it.kind) == (state.node, state.kind));
            busiest = busiest.max(state.busy - before.map_or(Span::ZERO, |it| it.busy));
        }
        let time = now.since(*since);
        let spare = (time - busiest).mul_div_floor(100, time.as_nanos().max(1)).as_nanos();
        self.load_history.spare_percent = Some(spare.max(MIN_SPARE_PERCENT));
    }

    /// Measures the backlog at the end of a fault.
    pub(super) fn note_backlog(&mut self) {
        let Some(spare_percent) = self.load_history.spare_percent else { return };
        let backlog = self.look_at_queues().iter().map(|it| it.age).max().unwrap_or_default();
        self.load_history.drained_at =
            self.timeline.time().after(backlog.mul_div_ceil(100, spare_percent));
    }

    /// Judges the service at the end of the faults, unless a random fault lasts until then.
    #[cold]
    pub(super) fn judge_carried_load(&mut self) {
        let now = self.timeline.time();
        let mut conditions = Vec::new();
        for (planned, state) in self.plan.faults.iter().zip(&self.fault_states) {
            if !state.is_active {
                continue;
            }
            if self.setup.scenario.chaos.is_some() && !limits_capacity(&planned.fault) {
                return;
            }
            conditions.push(Fault { dice: Some(planned.id), ..Fault::clone(&planned.fault) });
        }
        let observers = &self.timeline.observers;
        if !observers.is_judging() || observers.liveness.is_altered() {
            return;
        }
        let guarantee = &observers.liveness.guarantee;
        let property = guarantee.property.filter(|_| guarantee.full_recovery.is_some());
        let due_at = self.load_history.drained_at.after(guarantee.bound);
        let is_disturbed = self.load_history.spare_percent.is_some();
        let is_due = is_disturbed && now.since(due_at) >= MIN_PERIOD;
        let duration = now.since(self.plan.starts_at.unwrap_or(now));
        let last_part = MIN_PERIOD.min(duration.mul_div_floor(1, 2));
        let mut reference = undisturbed(self.setup.scenario, duration);
        reference.faults = conditions;
        reference.network = self.plan.network.clone();
        let comparison = LoadComparison {
            reference,
            seed: self.seed,
            period: if is_due { due_at } else { TrueTime(now.0 - last_part.as_nanos()) }..now,
            load: self.load(),
            latency: observers.measures.latency_so_far(now),
            queue: self.describe_longest_queue(),
        };
        // A reference is needed only if the run has left some of its load unserved.
        if !comparison.lacks_service(&comparison.latency) {
            return;
        }
        let scenario = self.setup.scenario;
        let is_reduced = scenario.faults.iter().any(|fault| fault.dice.is_some());
        let advice = match property {
            Some(property) if is_due => {
                self.compare(property, Box::new(comparison));
                return;
            }
            // Random faults may overload a cluster, also after the reduction has listed them.
            _ if is_reduced && !scenario.has_capacity() && self.rate.is_none() => return,
            _ if !is_disturbed => ADVICE.to_owned(),
            None => "with `recovers_fully`, the run is compared with one without faults".to_owned(),
            Some(_) => {
                let seconds = due_at.after(MIN_PERIOD).0.div_ceil(1_000_000_000);
                format!("to judge whether it recovers, let the run last for {seconds}s")
            }
        };
        let service = comparison.describe(&comparison.latency);
        let what = format!(
            "the cluster does not carry its load, and {service}{}; {advice}",
            comparison.queue
        );
        self.timeline.observers.report.remarks.push(Remark::LoadNotCarried(what));
    }

    fn describe_longest_queue(&mut self) -> String {
        let states = self.look_at_queues();
        let longest = states.iter().filter(|it| it.age >= Span::millis(1)).max_by_key(|it| it.age);
        let Some(&QueueState { node, kind, age, .. }) = longest else { return String::new() };
        let Some(filler) = self.cluster.filler_of(node, kind) else { return String::new() };
        let wait = Span::millis(age.as_nanos() / 1_000_000);
        format!("; {}", describe_queue(node, kind, filler, &wait))
    }
}

/// Returns a clause that says what waits at a node, and for how long.
pub fn describe_queue(
    node: NodeId,
    kind: QueueKind,
    filler: QueueFiller,
    wait: &dyn fmt::Display,
) -> String {
    let content = match filler {
        QueueFiller::Calls => "calls".to_owned(),
        QueueFiller::Class("") => "packets".to_owned(),
        QueueFiller::Class(class) => format!("messages of the class `{class}`"),
    };
    match kind {
        QueueKind::Inputs => format!("{content} fill the queue of {node}, and wait for {wait}"),
        QueueKind::Links => format!("{content} fill the links of {node}, and wait for {wait}"),
    }
}
