//! Constant slowness, and the service that a system promises under it.

use crate::scenario::{Delay, Duration, Fault, FaultKind, LinkKind, Scenario};
use interregnum_core::Span;
use std::fmt;

/// The times of messages and disks while faults of the kinds `slow`, `slow_disk` and `delay` last.
///
/// They are upper limits: each fault counts as if it hit all nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Slowness {
    /// The delay of a message.
    pub message: Delay,
    /// The time of a sync or a read.
    pub sync: Delay,
    /// The time that a node needs for each message and call. Other messages wait meanwhile.
    pub per_message: Span,
    /// The factor by which work takes longer on the slowest node.
    pub times: u16,
}

impl Slowness {
    /// Returns true if the fault only makes things slower, by the same amount for as long as it lasts.
    ///
    /// A delay of only one class of messages, or between the processes of one node, is no such fault. Systems may rely on the
    /// order of these.
    pub(crate) fn is_caused_by(fault: &Fault) -> bool {
        let is_selective = fault
            .kind
            .message_filter()
            .is_some_and(|only| only.class.is_some() || only.links == Some(LinkKind::Parts));
        matches!(fault.kind, FaultKind::Slow(_) | FaultKind::SlowDisk(_) | FaultKind::Delay(_))
            && !is_selective
    }

    /// Returns the slowness under these faults.
    pub(crate) fn of(scenario: &Scenario, faults: &[&Fault]) -> Self {
        let mut times = 1;
        let mut per_message = Span::ZERO;
        for fault in faults {
            if let FaultKind::Slow(slow) = &fault.kind {
                times = times.max(slow.times);
                per_message = per_message.max(slow.per_message.unwrap_or_default().0);
            }
        }
        let mut message = multiplied(scenario.network.delay, times);
        let mut sync = multiplied(scenario.disks.sync, times);
        for fault in faults {
            match &fault.kind {
                FaultKind::Delay(slow) => message = sum(message, slow.extra),
                FaultKind::SlowDisk(slow) => sync = sum(sync, slow.extra),
                _ => {}
            }
        }
        Self { message, sync, per_message, times }
    }

    /// Returns the longest time of a message, a sync and the answer, without the wait for a busy node.
    #[must_use]
    pub fn round_trip(&self) -> Span {
        (self.message.longest() + self.per_message).times(2) + self.sync.longest()
    }

    /// Returns the scenario with these times as the normal ones. Each message waits for one of every node.
    #[must_use]
    pub fn applied_to(&self, scenario: &Scenario) -> Scenario {
        let wait = Duration(self.per_message.times(scenario.cluster.nodes.into()));
        let mut slow = scenario.clone();
        slow.network.delay = sum(self.message, Delay { min: wait, mean: wait, max: Some(wait) });
        slow.disks.sync = self.sync;
        slow
    }
}

fn multiplied(delay: Delay, factor: u16) -> Delay {
    let times = |span: Span| Duration(span.times(factor.into()));
    Delay { min: times(delay.min.0), mean: times(delay.mean.0), max: Some(times(delay.longest())) }
}

fn sum(one: Delay, other: Delay) -> Delay {
    Delay {
        min: Duration(one.min.0 + other.min.0),
        mean: Duration(one.mean.0 + other.mean.0),
        max: Some(Duration(one.longest() + other.longest())),
    }
}

/// The service that a system promises under some [`Slowness`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct SlowService {
    /// The property that fails if no client is served in time.
    pub property: &'static crate::check::Property,
    /// The longest time until a client is served, after each change.
    pub within: Span,
    /// The reason why the system may not be able to serve at all. A long outage then makes the run inconclusive.
    pub obstacle: Option<ServiceObstacle>,
}

impl SlowService {
    /// Promises service within this time.
    #[must_use]
    pub const fn within(property: &'static crate::check::Property, within: Span) -> Self {
        Self { property, within, obstacle: None }
    }

    /// Withdraws the promise if a lease is too short. `setting` is the JSON path of its length, `usable` the time for which a
    /// holder can use it, and `needed` the time that it takes to get or renew it.
    #[must_use]
    pub fn needs_lease(mut self, setting: &'static str, usable: Span, needed: Span) -> Self {
        if needed > usable {
            self.obstacle.get_or_insert(ServiceObstacle::ShortLease { setting, usable, needed });
        }
        self
    }

    /// Withdraws the promise if the busiest node cannot handle the `messages` that it gets in each `period`. A node that is busy
    /// for 70 % of the time counts as overloaded, because it also needs time for elections and for its backlog.
    #[must_use]
    pub fn needs_capacity(mut self, slowness: &Slowness, messages: u64, period: Span) -> Self {
        let per_message = slowness.per_message;
        if per_message.times(messages) >= period.mul_div_ceil(7, 10) {
            let per_second = messages.saturating_mul(1_000_000_000) / period.as_nanos().max(1);
            self.obstacle.get_or_insert(ServiceObstacle::Overload { per_message, per_second });
        }
        self
    }
}

/// A reason why no timeout can help a slow system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ServiceObstacle {
    /// A lease is over before it can be used or renewed. Its length is a matter of safety, so it never adapts.
    ShortLease {
        /// The JSON path of the lease's length.
        setting: &'static str,
        /// The time for which a holder can use the lease.
        usable: Span,
        /// The time that it takes to get or renew the lease.
        needed: Span,
    },
    /// A node gets more messages than it can handle.
    Overload {
        /// The time that the node needs for each message.
        per_message: Span,
        /// The messages that it gets in a second.
        per_second: u64,
    },
}

impl fmt::Display for ServiceObstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::ShortLease { setting, usable, needed } => {
                let [usable, needed] =
                    [usable, needed].map(|it| Span::millis(it.as_nanos() / 1_000_000));
                write!(
                    f,
                    "the lease is too short. It can be used for {usable}, but it takes up to {needed} to get it under the \
                     present delays; raise `{setting}`"
                )
            }
            Self::Overload { per_message, per_second } => write!(
                f,
                "the nodes cannot carry the load. A node gets about {per_second} messages per second, and needs {per_message} \
                 for each"
            ),
        }
    }
}
