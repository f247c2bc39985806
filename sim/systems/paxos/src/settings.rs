//! The settings of a scenario, and the configurations and time bounds that follow from them.

use super::bounds::{CatchUpBounds, LivenessBounds};
use super::workload::KvLoad;
use crate::faults::damage::{DiskReliability, may_occur};
use crate::layered::adaptation_in;
use interregnum_core::paxos::{Config, ConfigError, Lease, Rules, Settings as CoreSettings};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Members, Scenario, allow_duration, read_range};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Settings of the consensus service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PaxosSettings {
    /// The length of a heartbeat round, chosen at random for each round. By default, a round lasts a little longer
    /// than a message and its answer can take. While answers come later, rounds last a multiple of this.
    pub heartbeat: Option<Heartbeat>,
    /// A leader steps down after this many rounds without answers from a majority.
    #[schemars(range(min = 2, max = 1_000_000_000))]
    pub abdication_rounds: u32,
    /// Terms of the leader's lease, which allows reads from its own state. Without a lease, every read goes through
    /// the log. Nodes with different terms ignore each other's messages.
    pub lease: Option<LeaseSettings>,
    /// The largest error of any clock's rate that the lease allows for, in parts per million.
    #[schemars(range(max = 500_000))]
    pub clock_rate_bound_ppm: u32,
    /// A node takes a snapshot after it has applied this many slots.
    #[schemars(range(min = 1, max = 1_000_000_000_000_000_u64))]
    pub snapshot_every: u64,
    /// The number of slots below a snapshot that stay in the log, for nodes that lag a little.
    #[schemars(range(max = 1_000_000_000_000_000_u64))]
    pub retained: u64,
    /// The largest number of entries in one catch-up message, and of entries sent again in one round.
    #[schemars(range(min = 1, max = 1_000_000_000_000_000_u64))]
    pub batch: u64,
    /// The largest number of slots that are proposed and not yet chosen.
    #[schemars(range(min = 1, max = 1_000_000_000_000_000_u64))]
    pub window: u64,
    /// Writes every acceptance twice. A node can then tell damage from a write that was torn before any node relied on
    /// it. Without this, a node treats any unreadable entry as lost.
    pub mirror: bool,
}

/// The range from which the length of a heartbeat round is chosen. One duration stands for both ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = allow_duration)]
pub struct Heartbeat {
    /// The shortest round.
    pub min: Duration,
    /// The longest round.
    pub max: Duration,
}

impl<'de> Deserialize<'de> for Heartbeat {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        read_range(deserializer).map(|[min, max]| Self { min, max })
    }
}

/// Terms of the leader's lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct LeaseSettings {
    /// The duration of a grant, on the clock of the node that grants it.
    pub grant: Duration,
    /// The safety margin that the leader subtracts from the grant.
    pub guard: Duration,
}

impl Default for PaxosSettings {
    fn default() -> Self {
        Self {
            heartbeat: None,
            abdication_rounds: 3,
            lease: None,
            clock_rate_bound_ppm: 500,
            snapshot_every: 1_000,
            retained: 500,
            batch: 64,
            window: 256,
            mirror: false,
        }
    }
}

impl Default for LeaseSettings {
    fn default() -> Self {
        Self { grant: Duration(Span::millis(500)), guard: Duration(Span::millis(5)) }
    }
}

impl PaxosSettings {
    /// Returns the range of heartbeat rounds. By default, the shortest lasts half as long again as a message and
    /// its answer can take, and at least 80 ms.
    #[must_use]
    pub fn heartbeat_range(&self, scenario: &Scenario) -> Window {
        if let Some(Heartbeat { min, max }) = self.heartbeat {
            return Window { min: min.0, max: max.0 };
        }
        let min = scenario.network.delay.longest().times(3).max(Span::millis(80));
        Window { min, max: min.mul_div_ceil(3, 2) }
    }

    /// Returns the configuration of one node.
    ///
    /// # Errors
    /// Returns every mistake in the settings, with its JSON path.
    pub fn config<R: Rules>(
        &self,
        rules: R,
        me: NodeId,
        scenario: &Scenario,
    ) -> Result<Config<R>, Vec<Mistake>> {
        let mut mistakes = self.mistakes(scenario);
        let settings = CoreSettings {
            cluster: 1,
            members: scenario.cluster.nodes.saturating_sub(scenario.members().spares),
            heartbeat: self.heartbeat_range(scenario),
            abdication_rounds: self.abdication_rounds,
            lease: self.lease(),
            stall_rounds: self.stall_rounds(scenario),
            snapshot_interval: self.snapshot_every,
            retained: self.retained,
            batch: self.batch,
            in_flight: self.window,
            mirror: self.mirror,
        };
        let is_spare = (settings.members..scenario.cluster.nodes).contains(&me.0);
        let members = scenario.workload.get(Members::FIELD);
        let has_stops =
            members.is_some_and(|it| *it != json!({}) && *it != json!({ "changeable": true }));
        let is_searched = scenario.explore.is_some() || scenario.choices.is_some();
        let config = Config::new(rules, if is_spare { NodeId(0) } else { me }, settings)
            .map(|config| config.with_adaptation(adaptation_in(scenario)));
        match config.map(|config| if is_searched { config.for_search() } else { config }) {
            Ok(config) if mistakes.is_empty() && !has_stops => return Ok(config.without_stops()),
            Ok(config) if mistakes.is_empty() => return Ok(config.for_node(me)),
            Ok(_) => {}
            // `mistakes` covers nearly everything that the protocol refuses, in the scenario's own terms.
            Err(error) if mistakes.is_empty() => {
                mistakes.push(Mistake::new(setting_path(error), error.to_string()));
            }
            Err(_) => {}
        }
        Err(mistakes)
    }

    /// Returns the number of rounds after which a leader treats its disk as hung: as many as the slowest sync of a
    /// working disk may take, plus two as a margin.
    fn stall_rounds(&self, scenario: &Scenario) -> u32 {
        let round = self.heartbeat_range(scenario).min.as_nanos().max(1);
        u32::try_from(scenario.disks.sync.longest().as_nanos() / round)
            .unwrap_or(u32::MAX)
            .saturating_add(2)
    }

    /// Returns the longest time that a sick leader may take for each entry without giving up.
    #[must_use]
    pub fn patience_of_leader(&self, scenario: &Scenario) -> Span {
        let rounds = u64::from(self.abdication_rounds) + 2 * u64::from(self.stall_rounds(scenario));
        self.heartbeat_range(scenario).max.times(rounds + 1)
    }

    /// Returns the number of rounds that leaders outside the healed nodes can waste.
    ///
    /// A leader whose disk hangs is detected after the rounds that a sync may take. A leader that cannot settle a
    /// slot, because it does not reach the nodes that still know its entry, steps down after the abdication rounds.
    /// Each node outside the healed ones may be elected once before its problem shows. Each one after the first costs
    /// another election of five rounds.
    fn wasted_rounds(&self, scenario: &Scenario) -> u64 {
        let unhealed_nodes = u64::from(scenario.cluster.nodes.saturating_sub(1) / 2);
        let may_hang = may_occur(scenario, &[ChaosKind::HungDisk, ChaosKind::SlowDisk]);
        let rounds_per_hang = if may_hang { u64::from(self.stall_rounds(scenario)) + 1 } else { 0 };
        let may_be_damaged = DiskReliability::of(scenario) == DiskReliability::MayFail;
        let rounds_per_damage =
            if may_be_damaged { u64::from(self.abdication_rounds) + 1 } else { 0 };
        match rounds_per_hang.max(rounds_per_damage) {
            0 => 0,
            rounds_each => rounds_each * unhealed_nodes + 5 * unhealed_nodes.saturating_sub(1),
        }
    }

    /// Returns the terms of the lease, if leases are on.
    pub(super) fn lease(&self) -> Option<Lease> {
        let LeaseSettings { grant, guard } = self.lease?;
        Some(Lease { grant: grant.0, guard: guard.0, rate: Ppm(self.clock_rate_bound_ppm) })
    }

    /// Returns every mistake in the settings, by themselves or in combination with this scenario.
    fn mistakes(&self, scenario: &Scenario) -> Vec<Mistake> {
        let mut mistakes = self.heartbeat_mistakes(scenario);
        mistakes.extend(self.clock_mistakes(scenario));
        let minimums = [
            ("settings.abdication_rounds", u64::from(self.abdication_rounds), 2),
            ("settings.snapshot_every", self.snapshot_every, 1),
            ("settings.batch", self.batch, 1),
            ("settings.window", self.window, 1),
        ];
        for (path, value, minimum) in minimums {
            if value < minimum {
                let message = format!("found `{value}`, expected at least {minimum}");
                mistakes.push(Mistake::new(path, message));
            }
        }
        mistakes
    }

    fn heartbeat_mistakes(&self, scenario: &Scenario) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        let Window { min, max } = self.heartbeat_range(scenario);
        let round_trip = scenario.network.delay.longest().times(2);
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        // A fast clock ends a round early. This is the number of seconds that it counts in a million seconds.
        let fast_clock = 1_000_000 + u64::from(clock_error.0);
        if min.mul_div_floor(1_000_000, fast_clock) <= round_trip {
            let message = format!(
                "a round of {min} may end before a message and its answer arrive, which can take {round_trip}"
            );
            let shortest_ns = round_trip.mul_div_ceil(fast_clock, 1_000_000).as_nanos();
            let shortest_allowed = Span::millis(shortest_ns.div_ceil(1_000_000));
            let help =
                format!("make it longer than {shortest_allowed}, or `network.delay.max` shorter");
            mistakes.push(Mistake::new("settings.heartbeat.min", message).with_help(help));
        }
        if min > max {
            let message = format!("the longest round {max} is shorter than the shortest {min}");
            let help = format!("make it at least {min}");
            mistakes.push(Mistake::new("settings.heartbeat.max", message).with_help(help));
        }
        mistakes
    }

    fn clock_mistakes(&self, scenario: &Scenario) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        let assumed_ppm = self.clock_rate_bound_ppm;
        let rate_ppm = scenario.clocks.rate_ppm;
        let mut add_mistake = |path: &str, message: String, help: String| {
            mistakes.push(Mistake::new(path, message).with_help(help));
        };
        if assumed_ppm > 500_000 {
            let message = format!("found `{assumed_ppm}`, expected at most 500000");
            let help = "no clock's rate is off by more than half".to_owned();
            add_mistake("settings.clock_rate_bound_ppm", message, help);
        } else if self.lease.is_some() && assumed_ppm < rate_ppm {
            let message = format!(
                "the lease allows for clock rates within {assumed_ppm} ppm, but they are within {rate_ppm} ppm"
            );
            let help = format!("make it at least `clocks.rate_ppm`, {rate_ppm}");
            add_mistake("settings.clock_rate_bound_ppm", message, help);
        }
        if let Some(lease) = self.lease().filter(|lease| lease.rate.0 <= 500_000)
            && lease.usable() == Span::ZERO
        {
            let grant = lease.grant;
            let guard = lease.guard;
            let message = format!("a guard of {guard} leaves no usable time of a grant of {grant}");
            let help = "make it shorter, or `settings.lease.grant` longer".to_owned();
            add_mistake("settings.lease.guard", message, help);
        }
        mistakes
    }

    /// Returns true if a correct leader may refuse one of these clients each time, until its patience ends.
    ///
    /// For that, the clients must be able to fill the leader's window, or its log while it writes a snapshot. A snapshot
    /// takes up to four syncs, and during each of them every client can add an entry. A refused client must also have
    /// few chances: many clients share each place, or one client holds a place most of the time, or the network leaves
    /// time for few attempts.
    #[must_use]
    pub fn may_overload(&self, load: &KvLoad, scenario: &Scenario) -> bool {
        const MAX_CLIENTS_PER_PLACE: u64 = 8;
        const ENOUGH_ATTEMPTS: u64 = 40;
        let clients = u64::from(load.clients);
        let spare_slots = self
            .snapshot_every
            .saturating_add(self.retained)
            .saturating_add(self.window.saturating_mul(2));
        let places = self.window.min(spare_slots / 5);
        // A refused client waits, and is then sent back to the leader by another node.
        let backoff = load.client_settings(scenario).timeout.mul_div_ceil(3, 32);
        let attempt = backoff + scenario.network.delay.mean.0.times(4);
        clients > places
            && (clients > MAX_CLIENTS_PER_PLACE * places
                || scenario.disks.sync.mean.0 > load.pause.0
                || attempt.times(ENOUGH_ATTEMPTS) > load.patience(scenario))
    }

    pub(super) fn bounds_without_clients(&self, scenario: &Scenario) -> LivenessBounds {
        let no_clients = KvLoad { clients: 0, ..KvLoad::default() };
        LivenessBounds { patience: Span::ZERO, ..self.bounds(&no_clients, scenario) }
    }

    /// Returns the time bounds for recovery after the faults. The documentation of the modules `progress` and
    /// `catch_up` explains the formulas.
    #[must_use]
    pub fn bounds(&self, load: &KvLoad, scenario: &Scenario) -> LivenessBounds {
        let round = self.heartbeat_range(scenario).max;
        let grant = self.lease.map_or(Span::ZERO, |lease| lease.grant.0);
        let delay = scenario.network.delay.longest();
        let sync = scenario.disks.sync.longest();
        let extra_abdication_rounds = u64::from(self.abdication_rounds.saturating_sub(3));
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        // The bound that `progress` calls B1.
        let election = clock_error.longest_real_time(
            round.times(8 + extra_abdication_rounds + self.wasted_rounds(scenario)) + grant,
        ) + delay.times(4)
            + sync.times(7);
        let snapshot_fetch =
            clock_error.longest_real_time(round.times(2)) + delay.times(4) + sync.times(4);
        let leader = election + snapshot_fetch;
        let max_log_length = self.longest_log(scenario);
        // A node writes a snapshot with up to four syncs. During each, the leader's log grows by one window. Another
        // window may already be proposed.
        let slots_to_fetch = max_log_length.saturating_add(self.window.saturating_mul(5));
        // One exchange transfers the snapshot, and one is a margin.
        let exchange_count = slots_to_fetch.div_ceil(self.batch.max(1)).saturating_add(2);
        let within = leader
            + clock_error.longest_real_time(round.times(3))
            + delay.times(2).times(exchange_count)
            + sync.times(7);
        let catch_up = CatchUpBounds { within, log: max_log_length };
        let clients = load.client_settings(scenario).roaming_count();
        let recovery = (delay.times(2) + sync.times(3)).times(self.recovery_windows());
        LivenessBounds {
            leader,
            patience: load.patience(scenario).max(recovery),
            clients,
            catch_up,
        }
    }

    /// Returns the most slots in the log of any node, also one with settings of its own.
    fn longest_log(&self, scenario: &Scenario) -> u64 {
        let mut longest = self.snapshot_every.saturating_add(self.retained);
        for node in &scenario.node_settings {
            // A system that contains the log has its settings in `log`.
            let own = node.settings.get("log").and_then(Value::as_object).unwrap_or(&node.settings);
            let value_of = |name, common| own.get(name).and_then(Value::as_u64).unwrap_or(common);
            let retained = value_of("retained", self.retained);
            longest = longest
                .max(value_of("snapshot_every", self.snapshot_every).saturating_add(retained));
        }
        longest
    }

    /// Returns the highest number of windows in which a new leader proposes old slots again.
    pub(super) fn recovery_windows(&self) -> u64 {
        self.snapshot_every.saturating_add(self.window).div_ceil(self.window.min(self.batch).max(1))
    }
}

/// Chooses random settings for a seed. Half of the seeds run without leases. In the others, the guard is far shorter
/// than the difference that builds up between the fastest and the slowest clock during a grant. A guard this short
/// hides no mistake in the allowance for clock drift.
pub(super) fn vary(variation: &mut RandomSettings) {
    variation.nodes(RandomSettings::NODE_COUNTS);
    let rate = variation.clock_rate(&[1_000, 20_000, 100_000]);
    variation.setting("window", &[1, 4, 256]);
    vary_log(variation, "", rate);
    if variation.tests_load() {
        variation.workload("clients", &[12]);
        variation.workload("rate", &[10, 30, 100]);
    }
    variation.workload("clients", &[2, 4, 6, 8]);
    variation.workload("pause", &["5ms", "40ms", "400ms"]);
    variation.workload("keys", &[1, 4, 16]);
    variation.workload("reads", &["10%", "40%", "80%"]);
    variation.changing_setting("mirror", &[false, true]);
}

/// Returns the path of the setting that causes this error.
const fn setting_path(error: ConfigError) -> &'static str {
    match error {
        ConfigError::Members => "cluster.nodes",
        ConfigError::Heartbeat => "settings.heartbeat.min",
        ConfigError::Abdication => "settings.abdication_rounds",
        ConfigError::Lease => "settings.lease.grant",
        ConfigError::Snapshot => "settings.snapshot_every",
        ConfigError::Window => "settings.window",
    }
}

/// Chooses the settings of a log that are still open, for clocks with this error. `prefix` is empty, or ends with a dot.
pub fn vary_log(variation: &mut RandomSettings, prefix: &str, rate_ppm: u32) {
    let name = |field: &str| format!("{prefix}{field}");
    let lease = |grant| json!({ "grant": grant, "guard": "100us" });
    variation.setting(&name("clock_rate_bound_ppm"), &[rate_ppm]);
    variation.setting(&name("lease"), &[Value::Null, Value::Null, lease("300ms"), lease("1s")]);
    variation.setting(&name("snapshot_every"), &[3, 10, 30, 200]);
    variation.setting(&name("retained"), &[0, 3, 10, 100]);
    variation.setting(&name("mirror"), &[false, true]);
    variation.setting(&name("window"), &[2, 8, 256, 256]);
    variation.setting(&name("batch"), &[1, 4, 64]);
    // Other values than these defaults make runs longer or busier, so most seeds keep the defaults.
    let mut heartbeats = vec![Value::Null; 10];
    heartbeats.extend(
        [("85ms", "90ms"), ("100ms", "300ms")].map(|(min, max)| json!({ "min": min, "max": max })),
    );
    variation.setting(&name("heartbeat"), &heartbeats);
    variation.setting(&name("abdication_rounds"), &[3, 3, 3, 3, 2, 8]);
}
