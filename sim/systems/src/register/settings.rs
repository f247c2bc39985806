//! The settings of a scenario, and the configurations and time bounds that follow from them.

use interregnum_core::register::{Config, ConfigError, Rules, Settings};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Scenario, decode_settings};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Settings of the storage register.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RegisterSettings {
    /// The number of bricks, which are on the first nodes. By default, every node is a brick.
    pub bricks: Option<u8>,
    /// The time after which a coordinator asks the bricks again that have not answered. By default, this is the
    /// longest time that an answer takes.
    pub again: Option<Duration>,
    /// The number of times that a coordinator asks before it gives up. It grows while answers come after that.
    pub tries: u8,
}

impl Default for RegisterSettings {
    fn default() -> Self {
        Self { bricks: None, again: None, tries: 5 }
    }
}

impl RegisterSettings {
    /// Checks that a node with different settings knows the same bricks as all others.
    pub(super) fn check_shared(&self, scenario: &Scenario) -> Result<(), Vec<Mistake>> {
        if scenario.node_settings.is_empty() {
            return Ok(());
        }
        let common: Self = decode_settings("settings", &scenario.settings)?;
        if common.brick_count(scenario) == self.brick_count(scenario) {
            return Ok(());
        }
        let message = "all nodes must know the same bricks";
        Err(vec![Mistake::new("settings.bricks", message).with_help("change it in `settings`")])
    }

    /// Returns the number of bricks.
    #[must_use]
    pub(crate) fn brick_count(&self, scenario: &Scenario) -> u8 {
        self.bricks.unwrap_or(scenario.cluster.nodes)
    }

    /// Returns the longest time that a brick takes to answer: a round trip, and syncs of two copies after two that may
    /// be under way.
    fn longest_answer(scenario: &Scenario) -> Span {
        scenario.network.delay.longest().times(2) + scenario.disks.sync.longest().times(4)
    }

    /// Returns the same time as measured by the fastest clock that the scenario allows.
    fn longest_answer_on_fast_clock(scenario: &Scenario) -> Span {
        let rate_ppm = u64::from(scenario.clocks.rate_ppm.min(500_000));
        Self::longest_answer(scenario).mul_div_ceil(1_000_000 + rate_ppm, 1_000_000)
    }

    /// Returns the range of the time after which a coordinator asks the silent bricks again. The range keeps
    /// coordinators from repeating their requests at the same moments.
    fn retry_range(&self, scenario: &Scenario) -> Window {
        let retry_after = match self.again {
            Some(again) => again.0,
            None => Self::longest_answer_on_fast_clock(scenario),
        };
        let retry_after = retry_after.max(Span::micros(1));
        Window { min: retry_after, max: retry_after.mul_div_ceil(5, 4) }
    }

    /// Returns the longest time that a coordinator works on a call. If it reaches a majority, it reads up to three
    /// times, orders, and writes. Otherwise, it retries until it gives up.
    #[must_use]
    pub(crate) fn call_bound(&self, scenario: &Scenario) -> Span {
        let longest_retry = self.retry_range(scenario).max;
        let served = longest_retry.times(3) + Self::longest_answer(scenario).times(2);
        served.max(longest_retry.times(u64::from(self.tries)))
    }

    /// Returns the longest time that a coordinator leaves a call unanswered if its clock's rate has at most this error.
    /// After that time, it gives up.
    pub(super) fn give_up_bound(&self, scenario: &Scenario, rate_ppm: u32) -> Span {
        let clock_error = Ppm(rate_ppm.min(500_000));
        clock_error.longest_real_time(self.retry_range(scenario).max.times(u64::from(self.tries)))
    }

    /// Returns the configuration of one node.
    ///
    /// # Errors
    /// Returns the first mistake in the settings, with its JSON path.
    pub fn config<R: Rules>(
        &self,
        rules: R,
        me: NodeId,
        scenario: &Scenario,
    ) -> Result<Config<R>, Vec<Mistake>> {
        let longest_answer = Self::longest_answer_on_fast_clock(scenario);
        if let Some(again) = self.again.filter(|again| again.0 < longest_answer) {
            let message =
                format!("found {}, but a brick takes up to {longest_answer} to answer", again.0);
            let help = "make it at least as long, or leave it out".to_owned();
            return Err(vec![Mistake::new("settings.again", message).with_help(help)]);
        }
        let settings = Settings {
            members: scenario.cluster.nodes,
            bricks: self.brick_count(scenario),
            again: self.retry_range(scenario),
            tries: self.tries,
        };
        Config::new(me, settings, rules).map_err(|error| {
            let path = match error {
                ConfigError::Bricks if self.bricks.is_some() => "settings.bricks",
                ConfigError::Members | ConfigError::Bricks => "cluster.nodes",
                ConfigError::Again => "settings.again",
                ConfigError::Tries => "settings.tries",
            };
            vec![Mistake::new(path, error.to_string())]
        })
    }
}

/// Chooses random settings for a seed.
pub(super) fn vary(variation: &mut RandomSettings) {
    variation.nodes(RandomSettings::NODE_COUNTS);
    variation.clock_rate(&[1_000, 100_000]);
    variation.setting("bricks", &[None, None, None, Some(1), Some(3), Some(4)]);
    variation.setting("tries", &[5, 7]);
    variation.setting("again", &[None, None, Some("200ms"), Some("500ms")]);
    if variation.tests_load() {
        variation.workload("clients", &[12]);
        variation.workload("rate", &[10, 30]);
        variation.workload("blocks", &[20]);
    }
    variation.workload("clients", &[2, 4, 8]);
    variation.workload("staying", &[0, 0, 1]);
    variation.workload("blocks", &[2, 5, 20]);
    variation.workload("pause", &["5ms", "50ms"]);
    // Clients that only write never learn from a read which timestamps others have ordered.
    variation.workload("writes", &["10%", "50%", "50%", "100%"]);
    variation.workload("swaps", &["0%", "10%", "50%"]);
}
