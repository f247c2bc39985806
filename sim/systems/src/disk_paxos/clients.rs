//! The clients. Each one proposes a value for the instance after the last one that it knows, and sometimes asks for
//! the latest decision.

use interregnum_core::disk_paxos::{Call, InstanceNumber, Proposal, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Ratio, Scenario};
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
    /// decision, also after processors have restarted and disks were damaged. Clients choose among twice as many
    /// instances as the disks keep (`kept_instances`). A proposal for an older one is answered with the latest decision.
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

    /// Returns true if any client ever proposes a value.
    pub(super) fn has_proposals(&self) -> bool {
        self.clients > 0 && self.looks < Ratio::ppm(1_000_000)
    }

    /// Returns the longest time until a client has made a proposal, and has an answer from the one processor that can
    /// give one.
    pub(super) fn patience(&self, scenario: &Scenario) -> Span {
        let clients = self.client_settings(scenario);
        // With a share q of proposals, 21 / q requests contain none with a probability below e^-21, which is 10^-9.
        let proposal_ppm = 1_000_000_u64.saturating_sub(self.looks.as_ppm().into());
        let look_count = match self.looks == Ratio::default() {
            true => 0,
            false => 21_000_000 / (proposal_ppm * u64::from(clients.roaming_count())).max(1) + 1,
        };
        // A question may wait for a query that is in progress, and then for its own.
        let longest_look = self.pause.0.times(2) + scenario.network.delay.longest().times(6);
        clients.longest_wait(scenario.cluster.nodes.saturating_sub(1))
            + longest_look.times(look_count)
    }
}

/// The requests of all clients.
#[derive(Debug, Default)]
pub(super) struct ProposalRequests {
    load: ProposeLoad,
    kept_instances: u32,
    /// The last instance whose decision each client knows.
    last_known: LiteMap<Client, InstanceNumber>,
    /// The instance of each client's last proposal. Any answer ends this instance for the client.
    last_proposed: LiteMap<Client, InstanceNumber>,
}

impl ProposalRequests {
    pub(super) fn new(load: &ProposeLoad, kept_instances: u32) -> Self {
        Self { load: load.clone(), kept_instances, ..Self::default() }
    }
}

impl Requests for ProposalRequests {
    type Call = Call<Proposal>;
    type Reply = Reply<Proposal>;

    fn next(&mut self, client: Client, number: u64, rng: &mut SeededRng) -> Call<Proposal> {
        if rng.chance(self.load.looks) {
            return Call::Latest;
        }
        let last_known = self.last_known.get(&client).map_or(0, |last_known| last_known.0);
        let proposal = Proposal(u64::from(client.0) << 32 | number);
        let skipped_count = last_known.saturating_sub(2 * self.kept_instances);
        if let Some(known_count) = NonZeroU64::new((last_known - skipped_count).into())
            && self.load.repeats > Ratio::default()
            && rng.chance(self.load.repeats)
        {
            let number = skipped_count + u32::try_from(rng.below(known_count)).unwrap_or(0) + 1;
            return Call::Propose { number: InstanceNumber(number), proposal };
        }
        let number = InstanceNumber(last_known + 1);
        self.last_proposed.insert(client, number);
        Call::Propose { number, proposal }
    }

    fn meaning(&mut self, client: Client, reply: &Reply<Proposal>) -> ReplyMeaning {
        let last_known = self.last_known.entry(client).or_default();
        if let Reply::Decided(decision) | Reply::Latest(Some(decision)) = reply {
            *last_known = decision.number.max(*last_known);
        }
        // The instance may be retired although the disks report no later decision, because their records can go back.
        *last_known = self.last_proposed.remove(&client).unwrap_or_default().max(*last_known);
        ReplyMeaning::Done
    }
}
