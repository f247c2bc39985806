//! The workload. Each client has work that only the leader may do.

use interregnum_core::election::{Call, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;

/// The clients of the election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ActLoad {
    /// The number of clients. Each has one call at a time.
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of clients that keep asking the same node until it names another one, even if it does not answer.
    /// These clients are not promised an answer.
    #[schemars(range(max = 999))]
    pub staying: u32,
    /// The average pause of a client after an answer.
    pub pause: Duration,
}

impl Default for ActLoad {
    fn default() -> Self {
        Self { clients: 3, staying: 0, pause: Duration(Span::millis(20)) }
    }
}

impl ActLoad {
    pub(super) fn client_settings(&self, scenario: &Scenario) -> ClientSettings {
        // Four messages: to the leader, to the resource, and back. Four syncs: the resource writes a new period twice,
        // perhaps after another period that is still being written.
        let answer_time =
            scenario.network.delay.longest().times(4) + scenario.disks.sync.longest().times(4);
        ClientSettings {
            clients: self.clients,
            staying: self.staying,
            nodes: scenario.cluster.nodes,
            pause: self.pause.0,
            answer: answer_time,
            timeout: answer_time.max(Span::millis(100)),
        }
    }

    /// Returns the longest time from when a node leads until it acts for a client.
    pub(super) fn longest_search(&self, scenario: &Scenario) -> Span {
        self.client_settings(scenario).longest_wait(scenario.cluster.nodes.saturating_sub(1))
    }
}

/// The requests to act, for an election over the substrate `D`.
#[derive(Debug)]
pub(super) struct ActRequests<D>(pub(super) PhantomData<fn() -> D>);

impl<D: Machine> Requests for ActRequests<D> {
    type Call = Layers<D::Call, Call>;
    type Reply = Layers<D::Reply, Reply>;

    fn next(&mut self, _: Client, _: u64, _: &mut SeededRng) -> Self::Call {
        Layers::Upper(Call::Act)
    }

    fn meaning(&mut self, _: Client, reply: &Self::Reply) -> ReplyMeaning {
        match reply {
            Layers::Upper(Reply::Acted { .. }) => ReplyMeaning::Done,
            Layers::Upper(Reply::NotLeader { owner }) => ReplyMeaning::Again { hint: *owner },
            Layers::Upper(Reply::Fenced { .. }) | Layers::Lower(_) => {
                ReplyMeaning::Again { hint: None }
            }
        }
    }
}
