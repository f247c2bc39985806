//! The odds with which a seed chooses its sources of random faults. Stored seeds depend on each of these values.
//!
//! An episode has its weight in the tables of `plan::episodes`, and the odds of its own steps in its script.

use crate::cluster::rng::{RandomSource, SeededRng};
use crate::scenario::Ratio;
use interregnum_core::Span;

const THIRD: Ratio = Ratio::ppm(333_333);

const fn percent(share: u32) -> Ratio {
    Ratio::ppm(share * 10_000)
}

// Dense runs have many independent faults. The others have episodes, and few independent faults.

/// The share of runs that are dense.
pub(crate) const DENSE: Ratio = THIRD;
/// Episodes look for the quorums among computers, so they find less where shared disks form them.
pub(crate) const DENSE_WITH_SHARED_DISKS: Ratio = Ratio::ppm(666_666);
/// Real programs hardly work among many independent faults.
pub(crate) const DENSE_WITH_PROGRAMS: Ratio = Ratio::ppm(166_666);
/// The share of dense runs that also get episodes.
pub(crate) const EPISODES_IN_DENSE_RUN: Ratio = THIRD;
/// The lowest number of kinds in a dense run, if that many are allowed.
pub(crate) const MIN_KINDS_IN_DENSE_RUN: usize = 5;
/// The chance of each further kind. Faults of one kind can hide the bugs that another kind would reveal.
pub(crate) const KIND_IN_DENSE_RUN: Ratio = percent(50);
/// The share of the other runs that get faults of clocks and disks, which episodes lack.
pub(crate) const KINDS_BESIDE_EPISODES: Ratio = percent(50);
/// The chance of each such kind in these runs.
pub(crate) const KIND_BESIDE_EPISODES: Ratio = THIRD;
/// The share of runs with independent partitions in which all have one shape, and last long.
pub(crate) const COMMON_SHAPE: Ratio = THIRD;

// The shares of the runs with a background that get each fault in it, in percent.

pub(crate) const BACKGROUND_DUPLICATES: u32 = 40;
pub(crate) const BACKGROUND_OLD_REPLIES: u32 = 20;
pub(crate) const BACKGROUND_LOSS: u32 = 12;
pub(crate) const BACKGROUND_HOLD: u32 = 33;
pub(crate) const BACKGROUND_SLOW_DISKS: u32 = 25;
pub(crate) const BACKGROUND_SINGLE_CLIENT: u32 = 25;

// Other sources, and the shares of runs that have them.

/// Other faults keep most changes of members from reaching their critical moments.
pub(crate) const ONLY_FAULTS_AROUND_CHANGES: Ratio = percent(50);

/// Returns true if a seed that draws its settings takes extremes together: of those, of the network, and of the clocks.
pub(crate) fn is_extreme_seed(seed: u64) -> bool {
    SeededRng::new(seed, RandomSource::Extremes).chance(percent(10))
}

// Periods in which few faults begin or end. A run tries them in this order.

/// The limits on the runs that get one kind of period.
#[derive(Clone, Copy)]
pub(crate) struct PeriodOdds {
    /// Their highest share of all runs.
    pub(crate) of_runs: Ratio,
    /// The most virtual time that these periods add to a run on average, as a share of its usual time.
    pub(crate) of_time: Ratio,
}

pub(crate) const SLOWNESS: PeriodOdds = PeriodOdds { of_runs: percent(25), of_time: percent(45) };
pub(crate) const QUIET: PeriodOdds = PeriodOdds { of_runs: percent(3), of_time: percent(6) };
/// Slowness makes timeouts grow, so many of its runs are compared with a fresh cluster afterwards.
pub(crate) const QUIET_AFTER_PERIOD: Ratio = percent(25);
/// The share of slow periods that hit every node.
pub(crate) const ALL_NODES_ARE_SLOW: Ratio = Ratio::ppm(666_666);

// Real servers with replicas: the runs of each style among 25. The benchmark `plans` measures them.

pub(crate) const SUCCESSIONS_OF_REPLICAS: u32 = 13;
/// The benchmark has neither files nor threads, and so undervalues the next two styles.
pub(crate) const COMPOSED_OF_REPLICAS: u32 = 5;
pub(crate) const RESTS_OF_REPLICAS: u32 = 2;
pub(crate) const WRITTEN_OF_REPLICAS: u32 = 4;
pub(crate) const DENSE_OF_REPLICAS: u32 = 1;

// Other real programs. Written episodes aim at quorums and at the files of a single server, so other applications hardly need them.

pub(crate) const COMPOSED_WITH_ONE_SERVER: Ratio = percent(60);
pub(crate) const COMPOSED_WITH_SERVICES: Ratio = percent(90);
/// Independent faults keep a single program from working for much of its run.
pub(crate) const ONLY_FAULTS_AT_FILES: Ratio = percent(50);
/// The share of runs without rests of threads, unless there are no other faults.
pub(crate) const NO_RESTS: Ratio = THIRD;
/// The share of the other runs that lose most other faults, because a race needs a cluster that works.
pub(crate) const RESTS_ALMOST_ALONE: Ratio = percent(30);
/// The share of the faults that such a run keeps.
pub(crate) const FAULTS_BESIDE_RESTS: Ratio = percent(10);
/// The share of runs in which no client program crashes.
pub(crate) const SPARED_CLIENTS: Ratio = Ratio::ppm(875_000);
/// Beside a single server, the client may be the subject of the test, such as an embedded database.
pub(crate) const SPARED_CLIENTS_OF_ONE_SERVER: Ratio = percent(25);

/// The odds of random faults, and their times, where they depend on the form of the nodes.
#[derive(Debug)]
#[non_exhaustive]
pub struct PlanOdds {
    /// True if most runs get episodes that are composed from parts.
    pub(crate) composes_episodes: bool,
    /// True if runs also get the episodes of `general`, which need many runs to find something.
    pub(crate) has_general_episodes: bool,
    /// The share of runs in which clients only read, or are silent, for some periods.
    pub(crate) reading_clients: Ratio,
    /// The share of runs with episodes that also have faults in the background.
    pub(crate) background_percent: u32,
    /// The share of faults that aim at a server, in quarters. The others may also hit clients.
    pub(crate) server_quarters: u64,
    /// The shortest mean time between two independent faults of one kind. A run of less than ten such times may have less.
    pub(crate) min_mean_gap: Span,
    /// The shortest mean length of independent faults.
    pub(crate) min_mean_length: Span,
    /// The share of runs that use the time of a failover, if a trial has measured it. Bugs that need no election show sooner
    /// among the shorter episodes of the other runs.
    pub(crate) uses_failover: Ratio,
    /// True if the times of episodes are multiples of a failover even if none was measured. Otherwise they are then multiples
    /// of a round trip.
    pub(crate) paces_by_failover: bool,
    /// True if the cluster gets time for a start or an election after each episode.
    pub(crate) recovers_between_episodes: bool,
    /// A run with at least 10 s of faults gets at least this many that wait for no seam. Scenarios require a number of faults
    /// with `expect.at_least`, and slow episodes give few.
    pub(crate) min_faults: usize,
    /// The share of runs in which the clients get time before the first fault.
    pub(crate) warm_up_ppm: u32,
    /// The share of runs with each requested fault of sockets, if partitions are allowed, too. Otherwise it is 70 %.
    pub(crate) socket_fault_percent: u32,
    /// The choices for the share of packets that reset their connection, if resets last for the whole run.
    pub(crate) reset_percents: [u32; 3],
}

impl PlanOdds {
    /// The odds of state machines, tokio programs and modules.
    pub(crate) const MACHINES: Self = Self {
        composes_episodes: false,
        has_general_episodes: true,
        reading_clients: percent(30),
        background_percent: 100,
        server_quarters: 0,
        min_mean_gap: Span::ZERO,
        min_mean_length: Span::millis(5),
        uses_failover: percent(65),
        paces_by_failover: false,
        recovers_between_episodes: false,
        min_faults: 36,
        warm_up_ppm: 0,
        socket_fault_percent: 70,
        reset_percents: [3, 10, 30],
    };

    /// The odds of real programs that are all clients or commands. Their runs are too slow for sources that need many seeds.
    pub(crate) const CLIENT_PROGRAMS: Self = Self {
        has_general_episodes: false,
        reading_clients: percent(0),
        uses_failover: percent(100),
        ..Self::MACHINES
    };

    /// The odds of real servers.
    pub(crate) const PROGRAMS: Self = Self {
        composes_episodes: true,
        has_general_episodes: false,
        reading_clients: percent(0),
        // TCP turns lost and held packets into long silences.
        background_percent: 50,
        server_quarters: 3,
        min_mean_gap: Span::secs(2),
        min_mean_length: Span::millis(200),
        uses_failover: percent(100),
        paces_by_failover: true,
        recovers_between_episodes: true,
        min_faults: 0,
        // A server is often ready before its first election, and faults need data to destroy.
        warm_up_ppm: 850_000,
        // Resets can hide the bugs that need a long connection, or a cluster that works.
        socket_fault_percent: 20,
        // Servers send many packets, and need seconds to connect again.
        reset_percents: [1, 1, 3],
    };
}
