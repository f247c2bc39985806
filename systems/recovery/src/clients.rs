//! The workload. Each client waits for the next result of the job.

use interregnum_core::paxos;
use interregnum_core::recovery::{Call, Epochs, JobResult, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The clients of the job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ResultLoad {
    /// The number of clients. Each has one call at a time.
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of clients that keep asking the same node until it names another one, even if it does not answer.
    /// These clients are not promised an answer.
    #[schemars(range(max = 999))]
    pub staying: u32,
    /// The average pause of a client after an answer.
    pub pause: Duration,
    /// The last task with a result that any client knows.
    #[serde(skip)]
    newest_task: u64,
}

impl Default for ResultLoad {
    fn default() -> Self {
        Self { clients: 2, staying: 0, pause: Duration(Span::millis(20)), newest_task: 0 }
    }
}

impl ResultLoad {
    pub(super) fn client_settings(&self, scenario: &Scenario) -> ClientSettings {
        // One message to the node, and one back.
        let round_trip = scenario.network.delay.longest().times(2);
        ClientSettings {
            clients: self.clients,
            staying: self.staying,
            nodes: scenario.cluster.nodes,
            pause: self.pause.0,
            answer: round_trip,
            timeout: round_trip.times(2).max(Span::millis(200)),
        }
    }

    /// Returns the longest time from when a result exists until a client gets it. The first node that the client asks
    /// may be down or cut off, and the second may not know the result yet.
    pub(super) fn result_delay(&self, scenario: &Scenario) -> Span {
        self.client_settings(scenario).longest_wait(2)
    }
}

impl Requests for ResultLoad {
    type Call = Layers<paxos::Call<Epochs>, Call>;
    type Reply = Layers<paxos::Reply<Epochs>, Reply>;

    fn next(&mut self, _: Client, _: u64, _: &mut SeededRng) -> Self::Call {
        Layers::Upper(Call::Digest { after: self.newest_task })
    }

    fn meaning(&mut self, _: Client, reply: &Self::Reply) -> ReplyMeaning {
        match reply {
            Layers::Upper(Reply::Digest(JobResult { task, .. })) => {
                self.newest_task = self.newest_task.max(*task);
                ReplyMeaning::Done
            }
            Layers::Upper(Reply::NotYet) | Layers::Lower(_) => ReplyMeaning::Again { hint: None },
        }
    }
}
