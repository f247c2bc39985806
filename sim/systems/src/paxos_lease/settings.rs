//! The settings of a scenario, and the configurations and time bounds that follow from them.
//!
//! Nodes may differ in all settings. Nodes with a different `grant` or `clock_rate_bound_ppm` ignore each other's
//! requests.

use crate::pause::Pause;
use interregnum_core::paxos_lease::{Config, ConfigError, Rules, Settings, Terms};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Settings of the lease negotiation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PaxosLeaseSettings {
    /// The time for which an acceptor records a lease.
    pub grant: Duration,
    /// The largest error of any clock's rate that the lease allows for, in parts per million.
    #[schemars(range(max = 500_000))]
    pub clock_rate_bound_ppm: u32,
    /// The time between two attempts of a node that does not hold the lease, chosen at random from this range. By
    /// default, the range is so wide that two nodes rarely disturb each other. It grows while answers come later.
    pub attempt: Option<Pause>,
    /// The time after which the holder asks for a renewal, chosen at random from this range. By default, it is between
    /// a third and a half of the time for which the lease may be held.
    pub renewal: Option<Pause>,
}

impl Default for PaxosLeaseSettings {
    fn default() -> Self {
        Self {
            grant: Duration(Span::secs(2)),
            clock_rate_bound_ppm: 1_000,
            attempt: None,
            renewal: None,
        }
    }
}

/// The number of failed attempts that the bound on progress allows for. If each attempt fails with a probability of
/// 1/4, the probability of this many failures in a row is about 1 in 10^12.
const MAX_FAILED_ATTEMPTS: u64 = 20;

impl PaxosLeaseSettings {
    /// Returns the terms of the lease.
    #[must_use]
    pub(crate) const fn terms(&self) -> Terms {
        Terms { grant: self.grant.0, rate: Ppm(self.clock_rate_bound_ppm) }
    }

    /// Returns the range of the time between two attempts to get the lease.
    fn attempt_range(&self, scenario: &Scenario) -> Window {
        self.attempt.map_or_else(|| Self::default_attempt_range(scenario), Pause::window)
    }

    /// Returns the default range for the time between two attempts.
    ///
    /// Two attempts disturb each other if one begins while the other is under way. An attempt takes up to four
    /// messages; call that time w. Another node disturbs an attempt only if it begins at most w before or after it. So
    /// with m nodes and a range of 8 (m - 1) w, the probability of a disturbance is at most 1/4.
    fn default_attempt_range(scenario: &Scenario) -> Window {
        let longest_attempt = scenario.network.delay.longest().times(4) + Span::nanos(1);
        let other_nodes = u64::from(scenario.cluster.nodes.saturating_sub(1));
        Window {
            min: longest_attempt,
            max: longest_attempt + longest_attempt.times(8 * other_nodes.max(1)),
        }
    }

    /// Returns the range of the time after which the holder asks for a renewal.
    fn renewal_range(&self) -> Window {
        if let Some(renewal) = self.renewal {
            return renewal.window();
        }
        let hold = self.terms().hold();
        Window { min: hold.mul_div_floor(1, 3), max: hold.mul_div_floor(1, 2) }
    }

    /// Returns the configuration of one node.
    ///
    /// # Errors
    /// Returns the first mistake in the settings, with its JSON path.
    pub(super) fn config<R: Rules>(
        &self,
        rules: R,
        me: NodeId,
        scenario: &Scenario,
    ) -> Result<Config<R>, Vec<Mistake>> {
        self.check_clocks(scenario)?;
        let settings = Settings {
            members: scenario.cluster.nodes,
            terms: self.terms(),
            attempt: self.attempt_range(scenario),
            renewal: self.renewal_range(),
        };
        Config::new(me, settings, rules)
            .map_err(|error| vec![Mistake::new(setting_path(error), error.to_string())])
    }

    fn check_clocks(&self, scenario: &Scenario) -> Result<(), Vec<Mistake>> {
        let assumed_ppm = self.clock_rate_bound_ppm;
        let rate_ppm = scenario.clocks.rate_ppm;
        if assumed_ppm >= rate_ppm {
            return Ok(());
        }
        let message = format!(
            "the lease allows for clock rates within {assumed_ppm} ppm, but they are within {rate_ppm} ppm"
        );
        let help = format!("make it at least `clocks.rate_ppm`, {rate_ppm}");
        Err(vec![Mistake::new("settings.clock_rate_bound_ppm", message).with_help(help)])
    }

    /// Returns the average time of an attempt, which is four messages, on a fast clock. A single node sends none.
    fn average_attempt(scenario: &Scenario) -> Span {
        let message_count = if scenario.cluster.nodes > 1 { 4 } else { 0 };
        let fast_clock = 1_000_000 + u64::from(scenario.clocks.rate_ppm);
        scenario.network.delay.mean.0.times(message_count).mul_div_ceil(fast_clock, 1_000_000)
    }

    /// Returns a mistake if the lease is too short for the scenario's network, or if attempts may disturb each other for ever.
    pub(super) fn unworkable(&self, scenario: &Scenario) -> Vec<Mistake> {
        let terms = self.terms();
        let attempt = Self::average_attempt(scenario);
        let mut mistakes = Vec::new();
        // The lease counts from the beginning of the attempt. Clients need the last third to find the holder.
        let shortest_hold = attempt.mul_div_ceil(3, 2);
        if terms.hold() < shortest_hold {
            let message = format!(
                "a lease may be held for {} after the request, but getting it takes about {attempt}: too little of \
                 it is left to serve clients",
                terms.hold()
            );
            let help = format!("make it at least {}", terms.rate.shortest_grant(shortest_hold));
            mistakes.push(Mistake::new("settings.grant", message).with_help(help));
        }
        let range = self.attempt_range(scenario);
        let all_nodes_use_range = scenario.cluster.nodes > 1 && scenario.node_settings.is_empty();
        let has_faults = scenario.chaos.is_some() || !scenario.faults.is_empty();
        if range.min == range.max && all_nodes_use_range {
            let message = format!(
                "all nodes always pause for {}, so attempts that disturb each other once may do so for ever",
                range.min
            );
            let help = format!(
                "make `max` at least {}",
                range.min + Self::default_attempt_range(scenario).max
            );
            mistakes.push(Mistake::new("settings.attempt", message).with_help(help));
        } else if range.max < attempt && has_faults && scenario.cluster.nodes > 2 {
            // Only late answers make a pause grow. Two nodes need no warning, because neither gets the lease while one is deaf.
            let message = format!(
                "an attempt takes about {attempt}, but a node that hears no answers asks again within {}, so it may \
                 outbid the other nodes for ever",
                range.max
            );
            let help = format!("make `max` at least {attempt}");
            mistakes.push(Mistake::new("settings.attempt", message).with_help(help));
        }
        mistakes
    }

    /// Extends a promise by 20 slow round trips for each node, in which the pauses grow and one attempt is undisturbed.
    pub(super) fn slow_service(
        &self,
        mut promise: SlowService,
        scenario: &Scenario,
        slowness: &Slowness,
    ) -> SlowService {
        let slow = slowness.applied_to(scenario);
        let nodes = u64::from(scenario.cluster.nodes);
        let round_trips = slow.network.delay.longest().times(2 * MAX_FAILED_ATTEMPTS * nodes);
        promise.within = promise.within + round_trips + slowness.sync.longest().times(3);
        // The lease counts from the beginning of the attempt, and clients need time to find the holder.
        let needed = Self::average_attempt(&slow).times(2);
        let promise = promise.needs_lease("settings.grant", self.terms().hold(), needed);
        promise.needs_capacity(
            slowness,
            3 * nodes,
            self.attempt_range(scenario).max.mul_div_ceil(1, 2),
        )
    }

    /// Returns the longest pause between two attempts in a cluster without slowness, and the time within which a longer one must
    /// have shrunk to that.
    pub(super) fn pause_limits(&self, scenario: &Scenario) -> (Span, Span) {
        let places = u64::from(scenario.cluster.nodes) + 1;
        // Even a normal attempt may outlast a short pause. Each node then gets room for three of them, which a fast clock may
        // count double.
        let room = scenario.network.delay.longest().times(4 * 3 * 2 * places);
        let longest = self.attempt_range(scenario).max.max(self.renewal_range().max).max(room);
        // The longest pause has a lease's time for each place, and each pause halves the next one. Slow clocks double the sum.
        let shrinking = self.terms().hold().times(3 * 2 * places);
        (longest + Span::millis(1), shrinking + self.holder_bound(scenario))
    }

    /// Returns the time within which a node can hold the lease after the faults. `V10` explains the formula.
    pub(super) fn holder_bound(&self, scenario: &Scenario) -> Span {
        let terms = self.terms();
        // If the range is narrower than the default, attempts disturb each other more often. The bound then assumes the
        // default.
        let longest_pause =
            self.attempt_range(scenario).max.max(Self::default_attempt_range(scenario).max);
        // An attempt that fails in phase 2 leaves records, which may keep all nodes waiting for a grant. The bound
        // allows for ten such failures, or for a hundred if the attempts of the nodes usually overlap.
        let all_attempts =
            Self::average_attempt(scenario).times(2 * u64::from(scenario.cluster.nodes));
        let failure_count = if self.attempt_range(scenario).max < all_attempts { 100 } else { 10 };
        let blocked = terms.hold().mul_div_floor(failure_count, MAX_FAILED_ATTEMPTS);
        let longest_pause = longest_pause.max(self.renewal_range().max).max(blocked);
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        // The attempt that succeeds takes four messages. A restarted node must first sync the number of its starts. The
        // bound allows for three times as much.
        clock_error.longest_real_time(
            terms.grant + terms.quarantine() + longest_pause.times(MAX_FAILED_ATTEMPTS),
        ) + scenario.network.delay.longest().times(12)
            + scenario.disks.sync.longest().times(3)
    }
}

/// Chooses random settings for a seed.
pub(super) fn vary(variation: &mut RandomSettings) {
    variation.nodes(RandomSettings::NODE_COUNTS);
    let rate = variation.clock_rate(&[1_000, 20_000, 100_000]);
    variation.setting("clock_rate_bound_ppm", &[rate]);
    // Some nodes ask late for a renewal. Some ask all the time, and others hardly ever.
    if let Some(grant) = variation.setting("grant", &[300, 300, 700, 700, 2_000].map(Millis)) {
        let percent = |percent: u32| Value::from(Millis(grant.0 * percent / 100));
        let range = |min, max| json!({ "min": percent(min), "max": percent(max) });
        variation.setting("renewal", &[Value::Null, Value::Null, range(70, 80)]);
        variation.setting("attempt", &[Value::Null, Value::Null, range(30, 120)]);
    }
    variation.workload("clients", &[2, 6, 12]);
    variation.workload("pause", &["10ms", "100ms"]);
    variation.workload("releases", &["0%", "2%", "20%"]);
}

/// A number of milliseconds, written as in a scenario.
#[derive(Clone, Copy)]
struct Millis(u32);

impl From<Millis> for Value {
    fn from(Millis(millis): Millis) -> Self {
        format!("{millis}ms").into()
    }
}

/// Returns the path of the setting that causes this error.
const fn setting_path(error: ConfigError) -> &'static str {
    match error {
        ConfigError::Members => "cluster.nodes",
        ConfigError::Terms => "settings.grant",
        ConfigError::Attempt => "settings.attempt",
        ConfigError::Renewal => "settings.renewal",
    }
}
