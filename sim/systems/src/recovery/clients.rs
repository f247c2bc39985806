//! The workload. Each client waits for the next result of the job.

use crate::recovery::settings::RecoverySettings;
use interregnum_core::leadership::RoleName;
use interregnum_core::paxos;
use interregnum_core::recovery::{Call, Epochs, JobResult, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The name of the role of the director.
pub(crate) const DIRECTOR_ROLE: &str = "fault management";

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
    /// The names of further roles for which the services stand, with `elects_director`. The director leaves them to others.
    roles: Vec<String>,
    /// The last task with a result that any client knows.
    #[serde(skip)]
    newest_task: u64,
}

impl Default for ResultLoad {
    fn default() -> Self {
        Self {
            clients: 2,
            staying: 0,
            pause: Duration(Span::millis(20)),
            roles: Vec::new(),
            newest_task: 0,
        }
    }
}

impl ResultLoad {
    /// Returns the further roles.
    pub(super) fn further_roles(
        &self,
        settings: &RecoverySettings,
    ) -> Result<Vec<RoleName>, Vec<Mistake>> {
        if !self.roles.is_empty() && !settings.elects_director {
            let mistake = Mistake::new("workload.roles", "no service elects the leaders of roles");
            return Err(vec![mistake.with_help("set `settings.elects_director` to true")]);
        }
        let mut roles = Vec::new();
        for (index, name) in self.roles.iter().enumerate() {
            let role =
                RoleName::new(name).filter(|role| !roles.contains(role) && name != DIRECTOR_ROLE);
            let Some(role) = role else {
                let message = format!("expected a new name of 1 to {} bytes", RoleName::MAX_BYTES);
                return Err(vec![Mistake::new(format!("workload.roles[{index}]"), message)]);
            };
            roles.push(role);
        }
        Ok(roles)
    }

    /// Clients ask again after a sixteenth of their timeout. So one that pauses for long does not ask all the time.
    pub(super) fn client_settings(&self, scenario: &Scenario) -> ClientSettings {
        // One message to the node, and one back.
        let round_trip = scenario.network.delay.longest().times(2);
        ClientSettings {
            clients: self.clients,
            staying: self.staying,
            nodes: scenario.cluster.nodes,
            pause: self.pause.0,
            answer: round_trip,
            timeout: round_trip
                .times(2)
                .max(Span::millis(200))
                .max(self.pause.0.mul_div_floor(1, 8)),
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
