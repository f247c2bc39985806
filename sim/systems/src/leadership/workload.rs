//! The settings of the users and watchers, and the times that follow from them.

use interregnum_core::Span;
use interregnum_sim::scenario::{Duration, Mistake, Ratio, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The users and watchers. Each one talks to one client process for the whole run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Users {
    /// The number of users of each client process.
    #[schemars(range(max = 100))]
    pub users: u32,
    /// The number of roles.
    #[schemars(range(min = 1, max = 10_000))]
    pub roles: u32,
    /// The average pause of a user after an answer.
    pub pause: Duration,
    /// The probability that a call gives the role up, if the user's process leads or the last call got no answer.
    pub leaves: Ratio,
    /// The probability that a call of a leader moves its role to another node.
    pub moves: Ratio,
    /// The number of priorities. Each time a user chooses a role, it also chooses a priority at random.
    #[schemars(range(min = 1))]
    pub priorities: u8,
    /// The probability that a user wants a role for one period. Such a user may ask again before the period ends.
    pub periods: Ratio,
    /// The length of a period.
    pub period: Duration,
    /// The number of watchers of each client process. A watcher follows the changes of one role's leader.
    #[schemars(range(max = 100))]
    pub watchers: u32,
}

impl Default for Users {
    fn default() -> Self {
        Self {
            users: 2,
            roles: 3,
            pause: Duration(Span::millis(20)),
            leaves: Ratio::ppm(20_000),
            moves: Ratio::ppm(0),
            priorities: 1,
            periods: Ratio::ppm(0),
            period: Duration(Span::secs(1)),
            watchers: 0,
        }
    }
}

impl Users {
    /// Returns the longest time until a user repeats a request that is still open. A pause lasts at most twice the
    /// average.
    pub(super) fn longest_retry(&self, scenario: &Scenario) -> Span {
        self.answer_timeout(scenario) + self.pause.0.times(2)
    }

    /// Returns the number of roles that the users of one client process choose within `time`, on average. A user chooses
    /// another role only after it has left one.
    pub(super) fn roles_of_client(&self, time: Span, scenario: &Scenario) -> u64 {
        let call_time = self.pause.0 + scenario.network.delay.mean.0.times(2);
        let leaving_time = time.mul_div_ceil(self.leaves.as_ppm().into(), 1_000_000);
        let leave_count = leaving_time.as_nanos().div_ceil(call_time.as_nanos().max(1));
        leave_count.saturating_add(1).saturating_mul(self.users.into())
    }

    /// Returns the time that a user waits for an answer. After this it asks again, because the process may have
    /// restarted. An action takes four messages and a sync, and a fifth message is the margin.
    pub(super) fn answer_timeout(&self, scenario: &Scenario) -> Span {
        let action = scenario.network.delay.longest().times(5) + scenario.disks.sync.longest();
        Span::millis(500).max(self.pause.0.times(4)).max(action)
    }

    pub(super) fn mistakes(&self) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        if self.periods > Ratio::ppm(0) && self.period.0 == Span::ZERO {
            let message = "found `0s`, expected a longer period";
            mistakes.push(Mistake::new("workload.period", message));
        }
        for (field, found) in [("roles", self.roles), ("priorities", self.priorities.into())] {
            if found == 0 {
                let message = "found `0`, expected at least 1";
                mistakes.push(Mistake::new(format!("workload.{field}"), message));
            }
        }
        mistakes
    }
}
