//! The settings of the clients, and the time that they need to find a leader.

use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Ratio, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The behavior of the clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct KvLoad {
    /// The number of clients. Each one has one request at a time.
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of clients that stay with one node until it names another, even if it does not answer. No property
    /// demands an answer for these clients.
    #[schemars(range(max = 999))]
    pub staying: u32,
    /// The number of keys that the clients share.
    #[schemars(range(min = 1, max = u32::MAX))]
    pub keys: u32,
    /// The average pause of a client after an answer.
    pub pause: Duration,
    /// The share of reads among all requests.
    pub reads: Ratio,
    /// Allows reads from the leader's own state, if leases are on.
    pub lease_reads: bool,
    /// The time that a client waits for an answer. By default, this is long enough for a slow answer.
    pub timeout: Option<Duration>,
}

impl Default for KvLoad {
    fn default() -> Self {
        Self {
            clients: 4,
            staying: 0,
            keys: 8,
            pause: Duration(Span::millis(10)),
            reads: Ratio::ppm(500_000),
            lease_reads: true,
            timeout: None,
        }
    }
}

impl KvLoad {
    pub(super) fn mistakes(&self, scenario: &Scenario) -> Vec<Mistake> {
        let mut mistakes = self.client_settings(scenario).mistakes();
        if self.keys == 0 {
            mistakes.push(Mistake::new("workload.keys", "found `0`, expected at least 1"));
        }
        mistakes
    }

    pub(super) fn client_settings(&self, scenario: &Scenario) -> ClientSettings {
        let answer_time = answer_time(scenario);
        let timeout = answer_time.times(2).max(Span::millis(500));
        ClientSettings {
            clients: self.clients,
            staying: self.staying,
            nodes: scenario.cluster.nodes,
            pause: self.pause.0,
            answer: answer_time,
            timeout: self.timeout.map_or(timeout, |timeout| timeout.0),
        }
    }

    /// Returns the longest time, once there is a leader, until each client has an answer to a call that it made after
    /// the faults. Spares, removed nodes and fewer than half of the members are not healed and may know no leader.
    pub(super) fn patience(&self, scenario: &Scenario) -> Span {
        let others = scenario.cluster.nodes.saturating_sub(1);
        let is_fixed = scenario.has_fixed_members();
        self.client_settings(scenario).longest_wait(if is_fixed { others / 2 } else { others })
    }
}

/// Returns the time that a stable leader takes to answer: a round trip to the client, a round trip to the acceptors,
/// and three syncs there: one for each copy of the promise, and one for the entry.
fn answer_time(scenario: &Scenario) -> Span {
    scenario.network.delay.longest().times(4) + scenario.disks.sync.longest().times(3)
}
