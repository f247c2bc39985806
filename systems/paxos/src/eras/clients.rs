//! The requests of clients to a map that can be stopped. They are those of the plain map.

use crate::clients::KvRequests;
use crate::sequential_map::MapApp;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::eras::{Command, Stoppable};
use interregnum_core::paxos::{Call, Reply};
use interregnum_sim::cluster::event::Client;
use interregnum_sim::cluster::rng::SeededRng;
use interregnum_sim::system::{ReplyMeaning, Requests};

#[derive(Debug)]
pub(super) struct StoppableRequests(pub(super) KvRequests);

impl Requests for StoppableRequests {
    type Call = Call<Stoppable<Kv>>;
    type Reply = Reply<Stoppable<Kv>>;

    fn next(&mut self, client: Client, number: u64, rng: &mut SeededRng) -> Self::Call {
        stoppable_call(&self.0.next(client, number, rng))
    }

    fn meaning(&mut self, client: Client, reply: &Self::Reply) -> ReplyMeaning {
        self.0.meaning(client, &MapApp::map_reply(reply))
    }
}

impl MapApp for Stoppable<Kv> {
    fn map_call(call: &Call<Self>) -> Option<Call<Kv>> {
        Some(match *call {
            Call::Submit { client, request, command: Command::App(command) } => {
                Call::Submit { client, request, command }
            }
            Call::Submit { .. } => return None,
            Call::Read { client, request, query, mode } => {
                Call::Read { client, request, query, mode }
            }
        })
    }

    /// Only a command after a stop has no output. A8 and A10 report that, and the client tries again.
    fn map_reply(reply: &Reply<Self>) -> Reply<Kv> {
        match *reply {
            Reply::Applied { slot, output: Some(output) } => Reply::Applied { slot, output },
            Reply::Read { as_of, output: Some(output) } => Reply::Read { as_of, output },
            Reply::Applied { .. } | Reply::Read { .. } => Reply::Unknown { hint: None },
            Reply::NotLeader { hint } => Reply::NotLeader { hint },
            Reply::Unknown { hint } => Reply::Unknown { hint },
            Reply::Overloaded => Reply::Overloaded,
            Reply::Forgotten => Reply::Forgotten,
        }
    }
}

pub(super) const fn stoppable_call(call: &Call<Kv>) -> Call<Stoppable<Kv>> {
    match *call {
        Call::Submit { client, request, command } => {
            Call::Submit { client, request, command: Command::App(command) }
        }
        Call::Read { client, request, query, mode } => Call::Read { client, request, query, mode },
    }
}
