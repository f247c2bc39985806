//! The settings of a scenario, and the configurations and time bounds that follow from them.

use crate::disk_paxos::checks::recent_instances::MAX_KEPT_INSTANCES;
use crate::pause::Pause;
use interregnum_core::disk_paxos::{Config, ConfigError, Rules, Settings, SlotReuse};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Scenario, decode_settings};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::num::NonZeroU32;

/// Settings of Disk Paxos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DiskPaxosSettings {
    /// The number of shared disks. They are numbered as nodes after those of the cluster.
    #[schemars(range(min = 1, max = 127))]
    pub disks: u8,
    /// The time without an answer after which a disk is asked again. It doubles with each retry, up to 16 times this
    /// value, and grows further if answers come even later. By default, this is the longest time that an exchange takes.
    /// It may be shorter if disks are usually much faster.
    pub retry: Option<Duration>,
    /// The time that a processor waits after it met a higher ballot, chosen at random from this range. By default, the
    /// range is so wide that two processors rarely disturb each other again.
    pub backoff: Option<Pause>,
    /// The number of instances that the disks keep. Each instance reuses the slots of the one that is this much
    /// earlier. A proposal for that one is then answered with the latest decision.
    #[schemars(range(min = 1, max = MAX_KEPT_INSTANCES))]
    pub kept_instances: u32,
}

impl Default for DiskPaxosSettings {
    fn default() -> Self {
        Self { disks: 3, retry: None, backoff: None, kept_instances: MAX_KEPT_INSTANCES }
    }
}

/// The number of disturbed ballots that the bound on progress allows for. If each ballot is disturbed with a
/// probability of 1/4, the probability of this many disturbances in a row is about 1 in 10^12.
const MAX_DISTURBED_BALLOTS: u64 = 20;

impl DiskPaxosSettings {
    pub(super) fn slot_reuse(&self) -> SlotReuse {
        NonZeroU32::new(self.kept_instances).map_or(SlotReuse::NEVER, SlotReuse::after)
    }

    /// Returns the longest time of an exchange with a disk: four batches of requests in sequence, each with an answer.
    /// All but the last need a sync.
    fn longest_exchange(scenario: &Scenario) -> Span {
        scenario.network.delay.longest().times(8) + scenario.disks.sync.longest().times(3)
    }

    /// Returns the shortest time for `retry`. After four retries, even a processor with a fast clock waits for the
    /// longest exchange.
    fn shortest_retry(scenario: &Scenario) -> Span {
        let rate_ppm = u64::from(scenario.clocks.rate_ppm.min(500_000));
        let divisor = 1_000_000 * Settings::MAX_TIMEOUT_FACTOR;
        Self::longest_exchange(scenario).mul_div_ceil(1_000_000 + rate_ppm, divisor)
    }

    /// Returns the time without an answer after which a disk is asked again.
    fn retry_after(&self, scenario: &Scenario) -> Span {
        self.retry
            .map_or_else(|| Self::longest_exchange(scenario) + Span::millis(1), |retry| retry.0)
    }

    /// Returns the range of the waiting time after a higher ballot.
    fn backoff_range(&self, scenario: &Scenario) -> Window {
        let default = Window { min: Span::ZERO, max: Self::default_backoff(scenario) };
        self.backoff.map_or(default, Pause::window)
    }

    /// Returns the longest waiting time after a higher ballot, if the scenario names none.
    ///
    /// Two processors disturb each other if one begins its ballot while the other is in phase 1 or 2. Call the average
    /// time of both phases w: six batches of requests with their answers, and four syncs. Another processor disturbs a
    /// ballot only if it begins at most w before or after it. So with m processors and a range of 8 (m - 1) w, the
    /// probability of a disturbance is at most 1/4.
    fn default_backoff(scenario: &Scenario) -> Span {
        let delay = scenario.network.delay.mean.0;
        let sync = scenario.disks.sync.mean.0;
        let average_ballot = delay.times(12) + sync.times(4) + Span::nanos(1);
        let other_nodes = u64::from(scenario.cluster.nodes.saturating_sub(1)).max(1);
        average_ballot.times(8 * other_nodes)
    }

    /// Returns a mistake if competing processors wait too briefly to let one of them decide.
    ///
    /// A processor that gives way needs half of a ballot's time to notice the higher ballot and to write its next one.
    /// If it waits for less than the other half, it ends the higher ballot in turn, and this can go on forever.
    #[must_use]
    pub fn too_short_backoff(&self, scenario: &Scenario) -> Option<Mistake> {
        let half_ballot =
            scenario.network.delay.min.0.times(6) + scenario.disks.sync.min.0.times(2);
        let longest = self.backoff?.max.0;
        (scenario.cluster.nodes > 1 && longest < half_ballot).then(|| {
            let message = format!(
                "a processor waits for at most {longest}, but another needs at least {half_ballot} more to decide, so \
                 competing processors may end each other's ballots forever"
            );
            let help = format!("make `max` at least {}, or leave `backoff` out", half_ballot.times(4));
            Mistake::new("settings.backoff", message).with_help(help)
        })
    }

    /// Returns the configuration of one processor.
    ///
    /// # Errors
    /// Returns the first mistake in the settings, with its JSON path.
    pub fn config<R: Rules>(
        &self,
        rules: R,
        me: NodeId,
        scenario: &Scenario,
    ) -> Result<Config<R>, Vec<Mistake>> {
        let shortest_retry = Self::shortest_retry(scenario);
        if let Some(retry) = self.retry.filter(|retry| retry.0 < shortest_retry) {
            let message = format!(
                "found {}, but an exchange with a disk takes up to {}, and a processor waits for at most {} times this \
                 setting",
                retry.0,
                Self::longest_exchange(scenario),
                Settings::MAX_TIMEOUT_FACTOR
            );
            let help = format!("make it at least {shortest_retry}, or leave it out");
            return Err(vec![Mistake::new("settings.retry", message).with_help(help)]);
        }
        if self.kept_instances == 0 {
            let message = "found `0`, but the disks must keep at least one instance";
            return Err(vec![Mistake::new("settings.kept_instances", message)]);
        }
        let settings = Settings {
            processors: scenario.cluster.nodes,
            disks: self.disks,
            retry: self.retry_after(scenario),
            backoff: self.backoff_range(scenario),
        };
        Config::new(me, settings, rules)
            .map(|config| config.with_slot_reuse(self.slot_reuse()))
            .map_err(|error| vec![Mistake::new(setting_path(error), error.to_string())])
    }

    /// Checks that a node with different settings uses the same shared disks and slots as all others.
    pub(super) fn check_shared(&self, scenario: &Scenario) -> Result<(), Vec<Mistake>> {
        if scenario.node_settings.is_empty() {
            return Ok(());
        }
        let common: Self = decode_settings("settings", &scenario.settings)?;
        let kept = common.kept_instances;
        for (index, node) in scenario.node_settings.iter().enumerate() {
            if let Some(own) = node.settings.get("kept_instances").filter(|own| **own != kept) {
                let path = format!("node_settings[{index}].settings.kept_instances");
                let message = format!("found `{own}`, but the other nodes have `{kept}`");
                let help = "all nodes must use the same slots: change it in `settings`";
                return Err(vec![Mistake::new(path, message).with_help(help)]);
            }
        }
        if common.disks == self.disks {
            return Ok(());
        }
        let message =
            format!("found `{}`, but the other nodes have `{}`", self.disks, common.disks);
        let help = "all nodes must use the same shared disks: change it in `settings`";
        Err(vec![Mistake::new("settings.disks", message).with_help(help)])
    }

    /// Returns the time within which a client can get a decision after the faults. `V6` explains the formula.
    #[must_use]
    pub(crate) fn decision_bound(&self, scenario: &Scenario) -> Span {
        // If the first timeouts are too short for an exchange, they take less time together than two exchanges.
        let retry_after = self.retry_after(scenario).max(Self::longest_exchange(scenario));
        // With a shorter wait than the default, more ballots are disturbed, so a decision comes no sooner.
        let backoff = self.backoff_range(scenario).max.max(Self::default_backoff(scenario));
        // Phases 0, 1 and 2 take at most one exchange each. The fourth one is a margin.
        let longest_ballot = backoff + retry_after.times(4);
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        // At first, a processor may still use the long timeouts that slow disks caused before.
        clock_error.longest_real_time(
            longest_ballot.times(MAX_DISTURBED_BALLOTS)
                + retry_after.times(Settings::MAX_TIMEOUT_FACTOR),
        )
    }
}

/// Chooses random settings for a seed.
pub(super) fn vary(variation: &mut RandomSettings) {
    // Few processors are more likely, because their runs find more bugs per CPU-second.
    variation.nodes(&[2, 2, 2, 3, 3, 5]);
    variation.clock_rate(&[1_000, 100_000]);
    variation.setting("disks", &[1, 2, 3, 3, 3, 4, 5]);
    // With the shortest time, exchanges complete only because the time doubles. Disks that are slow all the time have
    // the same effect. It is left out where the network is too slow for it.
    variation.setting("retry", &[None, None, Some("300ms"), Some("6ms")]);
    variation.setting("backoff", &[Value::Null, Value::Null, json!({ "min": "0ms", "max": "1s" })]);
    variation.workload("clients", &[2, 5, 10]);
    variation.workload("staying", &[0, 0, 1]);
    variation.workload("pause", &["5ms", "50ms"]);
    variation.workload("looks", &["5%", "30%"]);
    variation.workload("repeats", &["0%", "10%", "50%"]);
    // Few runs reach 1,000 instances, so only the small values test the reuse of slots.
    variation.setting("kept_instances", &[1, 2, 3, 1_000, 1_000, 1_000]);
}

/// Returns the path of the setting that causes this error.
const fn setting_path(error: ConfigError) -> &'static str {
    match error {
        ConfigError::Processors => "cluster.nodes",
        ConfigError::Disks => "settings.disks",
        ConfigError::Retry => "settings.retry",
        ConfigError::Backoff => "settings.backoff",
    }
}
