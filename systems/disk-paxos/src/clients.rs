//! The clients. Each one proposes a value for the instance after the last one that it knows, and sometimes asks for
//! the latest decision.

use interregnum_core::Span;
use interregnum_core::disk_paxos::{Call, InstanceNumber, Proposal, Reply};
use interregnum_sim::cluster::rng::SeededRng;
use interregnum_sim::cluster::seen::Client;
use interregnum_sim::scenario::{Duration, Ratio, Scenario};
use interregnum_sim::system::{ClientSettings, ReplyMeaning, Requests};
use litemap::LiteMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;

/// The behavior of the clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ProposeLoad {
    /// The number of clients. Each one has one call at a time.
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of clients that stay with one node until it names another, even if it does not answer. No property
    /// demands an answer for these clients.
    #[schemars(range(max = 999))]
    pub staying: u32,
    /// The average pause of a client after an answer.
    pub pause: Duration,
    /// The share of calls that ask for the latest decision. A client that never asks goes through all instances one by
    /// one, however far the others are.
    pub looks: Ratio,
    /// The share of proposals for an instance whose decision the client should know. The answer must be the old
    /// decision, also after processors have restarted and disks were damaged.
    pub repeats: Ratio,
}

impl Default for ProposeLoad {
    fn default() -> Self {
        Self {
            clients: 4,
            staying: 0,
            pause: Duration(Span::millis(20)),
            looks: Ratio::ppm(200_000),
            repeats: Ratio::default(),
        }
    }
}

impl ProposeLoad {
    /// Returns the settings of the clients.
    pub(super) fn client_settings(&self, scenario: &Scenario) -> ClientSettings {
        // An undisturbed processor sends each disk two batches of requests in phase 0, and three each in phases 1 and
        // 2. A batch and its answer take two delays, like a client's call and its answer: 2 * (2 + 3 + 3 + 1) = 18.
        // Phase 0 needs one sync, and phases 1 and 2 need two each.
        let answer_time =
            scenario.network.delay.longest().times(18) + scenario.disks.sync.longest().times(5);
        ClientSettings {
            clients: self.clients,
            staying: self.staying,
            nodes: scenario.cluster.nodes,
            pause: self.pause.0,
            answer: answer_time,
            timeout: answer_time.times(2).max(Span::millis(100)),
        }
    }

    /// Returns the longest time until a client has an answer from the one processor that can give one.
    pub(super) fn patience(&self, scenario: &Scenario) -> Span {
        self.client_settings(scenario).longest_wait(scenario.cluster.nodes.saturating_sub(1))
    }
}

/// The requests of all clients.
#[derive(Debug)]
pub(super) struct ProposalRequests {
    /// The share of calls that ask for the latest decision.
    latest_share: Ratio,
    /// The share of proposals for an earlier instance.
    repeated_share: Ratio,
    /// The last instance whose decision each client knows.
    last_known: LiteMap<Client, InstanceNumber>,
}

impl ProposalRequests {
    pub(super) const fn new(load: &ProposeLoad) -> Self {
        Self { latest_share: load.looks, repeated_share: load.repeats, last_known: LiteMap::new() }
    }
}

impl Requests for ProposalRequests {
    type Call = Call<Proposal>;
    type Reply = Reply<Proposal>;

    fn next(&mut self, client: Client, number: u64, rng: &mut SeededRng) -> Call<Proposal> {
        if rng.chance(self.latest_share) {
            return Call::Latest;
        }
        let last_known = self.last_known.get(&client).map_or(0, |last_known| last_known.0);
        let proposal = Proposal(u64::from(client.0) << 32 | number);
        if let Some(known_count) = NonZeroU64::new(last_known.into())
            && self.repeated_share > Ratio::default()
            && rng.chance(self.repeated_share)
        {
            let number = u32::try_from(rng.below(known_count)).unwrap_or(0) + 1;
            return Call::Propose { number: InstanceNumber(number), proposal };
        }
        Call::Propose { number: InstanceNumber(last_known + 1), proposal }
    }

    fn meaning(&mut self, client: Client, reply: &Reply<Proposal>) -> ReplyMeaning {
        if let Reply::Decided(decision) | Reply::Latest(Some(decision)) = reply {
            let last_known = self.last_known.entry(client).or_default();
            *last_known = decision.number.max(*last_known);
        }
        ReplyMeaning::Done
    }
}
