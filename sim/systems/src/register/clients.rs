//! The clients. Each one reads, writes and swaps blocks, and asks another node if one does not serve it.

use crate::register::settings::RegisterSettings;
use interregnum_core::register::{BlockId, Call, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Ratio, Scenario};
use litemap::LiteMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::num::NonZeroU64;

/// The behavior of the clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct BlockLoad {
    /// The number of clients. Each one has one call at a time.
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of clients that stay with one node until it names another, even if it does not answer. No property
    /// demands an answer for these clients.
    #[schemars(range(max = 999))]
    pub staying: u32,
    /// The number of blocks that the clients use.
    #[schemars(range(min = 1, max = u32::MAX))]
    pub blocks: u32,
    /// The average pause of a client after an answer.
    pub pause: Duration,
    /// The share of calls that write.
    pub writes: Ratio,
    /// The share of calls that write only if the block still holds the value that the client last saw.
    pub swaps: Ratio,
}

impl Default for BlockLoad {
    fn default() -> Self {
        Self {
            clients: 4,
            staying: 0,
            blocks: 4,
            pause: Duration(Span::millis(20)),
            writes: Ratio::ppm(300_000),
            swaps: Ratio::ppm(100_000),
        }
    }
}

impl BlockLoad {
    pub(super) fn client_settings(
        &self,
        settings: &RegisterSettings,
        scenario: &Scenario,
    ) -> ClientSettings {
        // A client that asks another node while the first coordinator still retries would disturb its own request.
        let answer_time = settings.call_bound(scenario) + scenario.network.delay.longest().times(2);
        ClientSettings {
            clients: self.clients,
            staying: self.staying,
            nodes: scenario.cluster.nodes,
            pause: self.pause.0,
            answer: answer_time,
            timeout: answer_time.max(Span::millis(50)).max(self.timeout_in_crowd(scenario)),
        }
    }

    /// Returns the timeout with which many clients still let each other write.
    ///
    /// A write is aborted if another one begins between its two phases. Clients repeat an aborted write, so they gather
    /// at one block, and with a fixed pause between attempts enough of them abort each other forever. Their average
    /// pause is 3/32 of the timeout. With this one, about 2 other attempts begin between the phases of a write.
    fn timeout_in_crowd(&self, scenario: &Scenario) -> Span {
        if self.writes == Ratio::default() && self.swaps == Ratio::default() {
            return Span::ZERO;
        }
        let between_phases =
            scenario.network.delay.mean.0.times(2) + scenario.disks.sync.mean.0.times(3);
        // With more blocks than clients, few of them meet.
        let clients = u64::from(self.clients);
        let crowd = clients.min(clients * clients / u64::from(self.blocks.max(1)));
        // The time that an attempt itself takes leaves room for three clients.
        between_phases.times(crowd.saturating_sub(3)).mul_div_ceil(32, 2 * 3)
    }

    pub(super) fn mistakes(&self) -> Vec<Mistake> {
        if self.blocks > 0 {
            return Vec::new();
        }
        vec![Mistake::new("workload.blocks", "found `0`, expected at least 1")]
    }

    /// Returns a limit for the number of calls that a coordinator begins while it works on one. It is eight times the
    /// average number of calls of all clients in that time, because clocks may be slow and pauses are random.
    pub(super) fn most_overlapping_calls(
        &self,
        settings: &RegisterSettings,
        scenario: &Scenario,
    ) -> u64 {
        let period = self.pause.0 + scenario.network.delay.mean.0.times(2) + Span::micros(1);
        let calls_each = settings.call_bound(scenario).as_nanos() / period.as_nanos() + 1;
        calls_each.saturating_mul(8 * u64::from(self.clients)).min(1 << 15)
    }

    /// Returns the time within which some client is served after the faults. `V5` explains the formula.
    pub(super) fn service_bound(&self, settings: &RegisterSettings, scenario: &Scenario) -> Span {
        let bricks = settings.brick_count(scenario).max(1);
        let majority = bricks / 2 + 1;
        let clients = self.client_settings(settings, scenario);
        // After an attempt that fails because of an interrupted write, a client waits for at most an eighth of the
        // timeout.
        let attempt = clients.timeout.mul_div_ceil(9, 8);
        clients.longest_wait(scenario.cluster.nodes.saturating_sub(1))
            + attempt.times(u64::from(bricks - majority) + 1)
    }
}

/// The requests of all clients. Each value is written by one request only.
#[derive(Debug)]
pub(super) struct BlockRequests {
    load: BlockLoad,
    /// The latest call of each client, and the value that it last saw in each block.
    latest_calls: LiteMap<Client, Call<u64>>,
    last_seen: BTreeMap<(Client, BlockId), Option<u64>>,
}

impl BlockRequests {
    pub(super) const fn new(load: BlockLoad) -> Self {
        Self { load, latest_calls: LiteMap::new(), last_seen: BTreeMap::new() }
    }
}

impl Requests for BlockRequests {
    type Call = Call<u64>;
    type Reply = Reply<u64>;

    fn next(&mut self, client: Client, number: u64, rng: &mut SeededRng) -> Call<u64> {
        let blocks = NonZeroU64::new(u64::from(self.load.blocks)).unwrap_or(NonZeroU64::MIN);
        let block = BlockId(u32::try_from(rng.below(blocks)).unwrap_or(0));
        let value = u64::from(client.0) << 32 | number;
        let call = if rng.chance(self.load.writes) {
            Call::Write { block, value }
        } else if rng.chance(self.load.swaps) {
            let expected = self.last_seen.get(&(client, block)).copied().flatten();
            Call::Swap { block, expected, value }
        } else {
            Call::Read { block }
        };
        self.latest_calls.insert(client, call);
        call
    }

    fn meaning(&mut self, client: Client, reply: &Reply<u64>) -> ReplyMeaning {
        let Some(call) = self.latest_calls.get(&client) else { return ReplyMeaning::Done };
        let last_seen = match (*reply, *call) {
            (Reply::Aborted, _) => return ReplyMeaning::Collided,
            (Reply::Unavailable, _) => return ReplyMeaning::Again { hint: None },
            (Reply::Value { value }, _) => value,
            (Reply::Refused { found }, _) => found,
            (
                Reply::Written { .. } | Reply::Swapped { .. },
                Call::Write { value, .. } | Call::Swap { value, .. },
            ) => Some(value),
            (Reply::Written { .. } | Reply::Swapped { .. }, Call::Read { .. }) => None,
        };
        self.last_seen.insert((client, call.block()), last_seen);
        ReplyMeaning::Done
    }
}
