//! What the systems that are layered on a log share with it: a setting, counts, and its needs under slowness.

use crate::settings::PaxosSettings;
pub use crate::settings::vary_log;
use interregnum_core::Span;
use interregnum_core::behaviour::Adaptation;
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::extra_setting::{ExtraSetting, SettingValues};
use interregnum_sim::system::{SlowService, Slowness};

/// The setting `timeouts` of the systems whose recordings earlier releases have made.
pub const TIMEOUTS: ExtraSetting = ExtraSetting {
    name: "timeouts",
    about: "The way in which the log adapts to slowness. With `adaptive`, its rounds grow, and a slow or stuck leader is replaced. \
            The other values serve to judge recordings. With `keeps-stuck-leader`, a leader stays while a majority answers its \
            heartbeats in time. With `keeps-slow-leader`, the rounds also wait for a slow leader. With `fixed`, nothing adapts.",
    values: SettingValues::Words(&[
        Adaptation::Full.name(),
        Adaptation::KeepsStuckLeader.name(),
        Adaptation::KeepsSlowLeader.name(),
        Adaptation::Fixed.name(),
    ]),
};

pub(crate) fn adaptation_in(scenario: &Scenario) -> Adaptation {
    let word = TIMEOUTS.word_in(scenario);
    Adaptation::ALL.into_iter().find(|it| it.name() == word).unwrap_or(Adaptation::Full)
}

/// The round trips until a slow log has a leader: two to notice the slowness, and eight rounds of up to three each. The
/// others are for phase 1 and for a snapshot.
const ELECTION_ROUND_TRIPS: u64 = 30;

/// Extends the promise of a system by the time that its log needs under this slowness.
///
/// The log needs an election, and a round trip for each window of old slots. In each round, a node gets a question and two
/// answers from each other node, whatever the clients do.
#[must_use]
pub fn with_slow_log(
    mut promise: SlowService,
    log: &PaxosSettings,
    scenario: &Scenario,
    slowness: &Slowness,
) -> SlowService {
    let round_trips = ELECTION_ROUND_TRIPS.saturating_add(log.recovery_windows());
    promise.within = promise.within + slowness.round_trip().times(round_trips);
    let other_nodes = u64::from(scenario.cluster.nodes.saturating_sub(1));
    promise.needs_capacity(slowness, 3 * other_nodes, log.heartbeat_range(scenario).min)
}

/// Returns the time that a session must last for a node with a slow log, beyond the time between two renewals.
///
/// A renewal travels to the leader, to the acceptors and back, and may wait for one sync before its own. The session counts
/// from the sending, and must last until the next renewal is through.
#[must_use]
pub fn time_for_two_renewals(scenario: &Scenario, slowness: &Slowness) -> Span {
    let slow = slowness.applied_to(scenario);
    (slow.network.delay.mean.0.times(4) + slow.disks.sync.mean.0.times(2)).times(2)
}

/// The meanings of the counts of the log, which the systems on top of it have too.
pub const COUNT_MEANINGS: &[(&str, &str)] = &[
    (
        "leader_changes",
        "The ballots in which a node began to lead the log, including the first one.",
    ),
    ("requests_chosen", "The chosen entries of the log that hold a command or a read."),
    ("commands_chosen", "The chosen entries of the log that hold a command."),
    ("commands_answered", "The replies that report an applied command."),
    ("reads_by_lease", "The reads that the leader answered alone, because it held a lease."),
    ("reads_by_log", "The reads that were answered through an entry of the log."),
    ("snapshots_taken", "The snapshots that nodes made of their own state."),
    ("snapshots_installed", "The snapshots that nodes received from another node and stored."),
];
