//! Defines each measure. Outputs, limits and `scenario fields` all read this table.

use crate::system::MeasureUnit::{self, Count, Ns, PerSecond, Ppm};

/// What a system must have for a measure to apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topic {
    /// Clients that make calls.
    Clients,
    /// Roles that have leaders.
    Roles,
    /// A job that computes in steps.
    Job,
    /// A limited capacity, or requests that arrive at a rate.
    Load,
}

/// The definition of one measure. Its unit says whether more is better or worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Definition {
    /// The name in `expect` and in JSON.
    pub name: &'static str,
    /// The name for people. Stored results know a measure by it, so it must stay.
    pub title: &'static str,
    /// The unit of its values and limits.
    pub unit: MeasureUnit,
    /// The systems that have it.
    pub topic: Topic,
    /// The meaning, as one sentence.
    pub meaning: &'static str,
    /// True if the terminal prints it only on request.
    pub is_detail: bool,
    /// The name under which the `counts` of a run have this measure, as a whole number.
    pub count: Option<&'static str>,
    /// The number of times that the definition has changed since 0.1.6. Only values of the same revision can be compared.
    pub revision: u32,
}

impl Definition {
    /// Returns the value of the measure for which its count is 1.
    #[must_use]
    pub fn count_unit(&self) -> u64 {
        match (self.unit, self.count) {
            (Ns, Some(count)) if count.ends_with("_us") => 1_000,
            (Ns, _) => 1_000_000,
            _ => 1,
        }
    }

    /// Returns true if the measure is made of the times in which the whole service, a role or the job stands still.
    #[must_use]
    pub fn is_of_standstills(&self) -> bool {
        let of_clients = [&LONGEST_OUTAGE, &OUTAGES, &TIME_WITH_SERVICE];
        let of_roles = [&TIME_WITHOUT_LEADER, &TOTAL_TIME_WITHOUT_LEADER];
        let of_job = [&RECOVERY_TIME, &STANDSTILLS, &TOTAL_STANDSTILL];
        of_clients.contains(&self) || of_roles.contains(&self) || of_job.contains(&self)
    }

    const fn new(
        name: &'static str,
        title: &'static str,
        topic: Topic,
        unit: MeasureUnit,
        meaning: &'static str,
    ) -> Self {
        Self { name, title, unit, topic, meaning, is_detail: false, count: None, revision: 0 }
    }

    const fn detail(self) -> Self {
        Self { is_detail: true, ..self }
    }

    const fn revised(self) -> Self {
        Self { revision: self.revision + 1, ..self }
    }

    const fn counted_as(self, count: &'static str) -> Self {
        Self { count: Some(count), ..self }
    }

    /// Returns the measure with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        MEASURES.iter().find(|measure| measure.name == name)
    }

    /// Returns the measure that the count with this name stands for.
    #[must_use]
    pub(crate) fn of_count(name: &str) -> Option<&'static Self> {
        MEASURES.iter().find(|measure| measure.count == Some(name))
    }
}

/// All measures, in the order of reports.
pub const MEASURES: &[Definition] = &[
    GOODPUT,
    RECOVERY_TIME,
    LOST_STEPS,
    STANDSTILLS,
    TOTAL_STANDSTILL,
    TIME_WITHOUT_LEADER,
    TOTAL_TIME_WITHOUT_LEADER,
    FAILOVERS,
    HEALTHY_FAILOVERS,
    LEADER_CHANGES,
    LONGEST_OUTAGE,
    OUTAGES,
    TIME_WITH_SERVICE,
    MEDIAN_LATENCY,
    P99_LATENCY,
    LONGEST_WAIT,
    THROUGHPUT,
    SERVED_SHARE,
    LONGEST_QUEUE,
];

pub(crate) const GOODPUT: Definition = Definition::new(
    "goodput",
    "Goodput",
    Topic::Job,
    Ppm,
    "The time that the kept steps take in a run without faults, loss and checkpoints, as a share of the measured time.",
).revised();

pub(crate) const RECOVERY_TIME: Definition = Definition::new(
    "recovery_time",
    "Longest time of a recovery",
    Topic::Job,
    Ns,
    "The longest standstill of the job: the time by which one step exceeded a normal one.",
)
.revised()
.counted_as("max_stood_still_us");

pub(crate) const LOST_STEPS: Definition = Definition::new(
    "lost_steps",
    "Lost steps",
    Topic::Job,
    Count,
    "The number of completed steps that the job has discarded by returning to checkpoints.",
)
.counted_as("lost_steps");

pub(crate) const STANDSTILLS: Definition = Definition::new(
    "standstills",
    "Standstills",
    Topic::Job,
    Count,
    "The number of steps that followed a rollback, or took far longer than in a run without faults.",
).revised()
.detail()
.counted_as("standstills");

pub(crate) const TOTAL_STANDSTILL: Definition = Definition::new(
    "total_standstill",
    "Total time of standstills",
    Topic::Job,
    Ns,
    "The sum of all standstills of the job.",
)
.revised()
.detail()
.counted_as("stood_still_us");

pub(crate) const TIME_WITHOUT_LEADER: Definition = Definition::new(
    "time_without_leader",
    "Longest time without a leader",
    Topic::Roles,
    Ns,
    "The longest time in which a role or a lease was wanted, and no running process held it.",
)
.counted_as("max_ms_without_leader");

pub(crate) const TOTAL_TIME_WITHOUT_LEADER: Definition = Definition::new(
    "total_time_without_leader",
    "Total time without a leader",
    Topic::Roles,
    Ns,
    "The sum of all times in which a role or a lease was wanted, and no running process held it.",
)
.detail()
.counted_as("ms_without_leader");

pub(crate) const FAILOVERS: Definition = Definition::new(
    "failovers",
    "Failovers",
    Topic::Roles,
    Count,
    "The number of times that another process came to serve in place of a leader that had not given it up on request.",
).revised();

pub(crate) const HEALTHY_FAILOVERS: Definition = Definition::new(
    "healthy_failovers",
    "Failovers from a living leader",
    Topic::Roles,
    Count,
    "The number of failovers from a leader that had not crashed, but was only paused, slow or cut off.",
).revised()
.counted_as("healthy_leaders_lost");

pub(crate) const LEADER_CHANGES: Definition = Definition::new(
    "leader_changes_after_start",
    "Changes of the leader",
    Topic::Roles,
    Count,
    "The number of times that another process took a role over, in a failover or on request.",
)
.revised()
.detail()
.counted_as("leader_changes_after_start");

/// Reports also show the distribution of all outages beside this measure.
pub const LONGEST_OUTAGE: Definition = Definition::new(
    "longest_outage",
    "Longest outage",
    Topic::Clients,
    Ns,
    "The longest time in which clients waited and none was served, if that reached the threshold of outages.",
).revised();

pub(crate) const OUTAGES: Definition = Definition::new(
    "outages",
    "Outages",
    Topic::Clients,
    Count,
    "The number of times that clients waited and none was served, for at least the threshold of outages.",
).revised()
.detail();

pub(crate) const TIME_WITH_SERVICE: Definition = Definition::new(
    "time_with_service",
    "Time with service",
    Topic::Clients,
    Ppm,
    "The share of the measured time that had no outage.",
)
.revised();

pub(crate) const MEDIAN_LATENCY: Definition = Definition::new(
    "median_latency",
    "Median latency",
    Topic::Clients,
    Ns,
    "The time from a call to its result, with all retries, that half of the served requests did not exceed.",
);

pub(crate) const P99_LATENCY: Definition = Definition::new(
    "p99_latency",
    "99th percentile of latency",
    Topic::Clients,
    Ns,
    "The time from a call to its result, with all retries, that 99 % of the served requests did not exceed.",
);

/// Every run with calls has this measure.
pub const LONGEST_WAIT: Definition = Definition::new(
    "longest_wait",
    "Longest wait of a client",
    Topic::Clients,
    Ns,
    "The longest time for which one client was not served, even if other clients were.",
)
.detail()
.counted_as("max_ms_client_waited");

pub(crate) const THROUGHPUT: Definition = Definition::new(
    "throughput",
    "Throughput",
    Topic::Load,
    PerSecond,
    "The mean number of requests that were served in a second, rounded to a whole number.",
);

pub(crate) const SERVED_SHARE: Definition = Definition::new(
    "served_share",
    "Requests served",
    Topic::Load,
    Ppm,
    "The share of the requests of `workload.rate` that were served within 10 s of their arrival.",
);

pub(crate) const LONGEST_QUEUE: Definition = Definition::new(
    "longest_queue",
    "Longest queue",
    Topic::Load,
    Ns,
    "The longest time that a message or a call has spent at a busy node or link, including its own turn.",
);
