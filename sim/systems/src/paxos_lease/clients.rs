//! The clients. Each one has work that only the holder of the lease may do, and sometimes asks the holder to release
//! the lease.

use interregnum_core::paxos_lease::{Call, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Ratio, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The behavior of the clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ActLoad {
    /// The number of clients. Each one has one call at a time.
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of clients that stay with one node until it names another, even if it does not answer. No property
    /// demands an answer for these clients.
    #[schemars(range(max = 999))]
    pub staying: u32,
    /// The average pause of a client after an answer.
    pub pause: Duration,
    /// The share of calls that ask the holder to release the lease.
    pub releases: Ratio,
}

impl Default for ActLoad {
    fn default() -> Self {
        Self {
            clients: 3,
            staying: 0,
            pause: Duration(Span::millis(20)),
            releases: Ratio::ppm(5_000),
        }
    }
}

impl ActLoad {
    pub(super) fn client_settings(&self, scenario: &Scenario) -> ClientSettings {
        // One round trip.
        let answer_time = scenario.network.delay.longest().times(2);
        ClientSettings {
            clients: self.clients,
            staying: self.staying,
            nodes: scenario.cluster.nodes,
            pause: self.pause.0,
            answer: answer_time,
            timeout: answer_time.times(2).max(Span::millis(100)),
        }
    }

    /// Returns true if a lease is usually released before half of the waiting clients have reached its holder. The clients then
    /// race for each lease, and one of them may lose many times.
    pub(super) fn may_starve_a_client(&self) -> bool {
        u64::from(self.clients) * u64::from(self.releases.as_ppm()) > 2_000_000
    }

    /// Returns the longest time, once a node holds the lease, until a client acts there. No other node may know the
    /// holder.
    pub(super) fn patience(&self, scenario: &Scenario) -> Span {
        self.client_settings(scenario).longest_wait(scenario.cluster.nodes.saturating_sub(1))
    }
}

impl Requests for ActLoad {
    type Call = Call;
    type Reply = Reply;

    fn next(&mut self, _: Client, _: u64, rng: &mut SeededRng) -> Call {
        if rng.chance(self.releases) { Call::Release } else { Call::Act }
    }

    fn meaning(&mut self, _: Client, reply: &Reply) -> ReplyMeaning {
        match *reply {
            Reply::Acted { .. } | Reply::Released { .. } => ReplyMeaning::Done,
            Reply::NotHolder { owner } => ReplyMeaning::Again { hint: owner },
        }
    }
}
