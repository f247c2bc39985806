//! The map by which A9 is judged from what clients see alone: some order of their operations on it must explain all
//! answers.
//!
//! `answers` also judges A9, by the order of the log. That is stricter and cheaper, but it needs the ledger and the
//! slots that answers name. This check needs neither, so it also covers errors in the ledger, the reference replay and
//! the slots. Clients must not be able to tell the service from a single copy.

use interregnum_core::consensus::{App, Operation, RequestId};
use interregnum_core::kv::{Kv, KvCommand, KvOutput, KvQuery};
use interregnum_core::paxos::eras::{Command, Stoppable};
use interregnum_core::paxos::{Call, ReadMode, Reply};
use interregnum_sim::prelude::*;

/// A sequential map that handles one operation at a time. It does not use the code of the replicated map, which it
/// judges.
#[derive(Clone, Debug, StableHash)]
pub struct SequentialMap;

impl Sequential for SequentialMap {
    type Key = u32;
    type Op = Operation<Kv>;
    type Output = KvOutput;
    type State = Option<u64>;

    fn key(&self, op: &Operation<Kv>) -> u32 {
        match op {
            Operation::Command(
                KvCommand::Put { key, .. } | KvCommand::CompareAndSwap { key, .. },
            )
            | Operation::Query(KvQuery::Get { key }) => *key,
        }
    }

    fn initial(&self, _: &u32) -> Option<u64> {
        None
    }

    fn apply(&self, state: &Option<u64>, op: &Operation<Kv>) -> (Option<u64>, KvOutput) {
        match *op {
            Operation::Query(KvQuery::Get { .. }) => (*state, KvOutput::Value(*state)),
            // A put returns the previous value, like a read.
            Operation::Command(KvCommand::Put { value, .. }) => {
                (Some(value), KvOutput::Value(*state))
            }
            Operation::Command(KvCommand::CompareAndSwap { expected, value, .. }) => {
                if expected == *state {
                    (Some(value), KvOutput::Swapped(true))
                } else {
                    (*state, KvOutput::Swapped(false))
                }
            }
        }
    }

    fn only_reads(&self, op: &Operation<Kv>) -> bool {
        matches!(op, Operation::Query(_))
    }

    fn only_from(&self, op: &Operation<Kv>, output: Option<&KvOutput>) -> Option<Option<u64>> {
        match (op, output) {
            (_, Some(KvOutput::Value(value))) => Some(*value),
            (
                Operation::Command(KvCommand::CompareAndSwap { expected, .. }),
                None | Some(KvOutput::Swapped(true)),
            ) => Some(*expected),
            _ => None,
        }
    }
}

/// The map, or an application around it.
pub(crate) trait MapApp: App<Query = KvQuery> {
    /// Returns the application's command for one of the map.
    fn command(command: KvCommand) -> Self::Command;
    /// Returns the call as one of the map, if it is one.
    fn map_call(call: &Call<Self>) -> Option<Call<Kv>>;
    /// Returns the reply as one of the map.
    fn map_reply(reply: &Reply<Self>) -> Reply<Kv>;
}

impl MapApp for Kv {
    fn command(command: KvCommand) -> KvCommand {
        command
    }

    fn map_call(call: &Call<Self>) -> Option<Call<Kv>> {
        Some(call.clone())
    }

    fn map_reply(reply: &Reply<Self>) -> Reply<Kv> {
        reply.clone()
    }
}

impl MapApp for Stoppable<Kv> {
    fn command(command: KvCommand) -> Self::Command {
        Command::App(command)
    }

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

impl<A: MapApp, M: Machine<Call = Call<A>, Reply = Reply<A>>> OperationDecoder<M>
    for SequentialMap
{
    /// The service remembers each client's latest request, so all calls for one request count as one operation. Only a
    /// read of the leader's state may be answered anew for each call.
    fn asked(call: &Call<A>) -> Option<RequestedOperation<Operation<Kv>>> {
        let (RequestId(request), op, repeats) = match &A::map_call(call)? {
            Call::Submit { request, command, .. } => (*request, Operation::Command(*command), true),
            Call::Read { request, query, mode, .. } => {
                (*request, Operation::Query(*query), *mode == ReadMode::Log)
            }
        };
        Some(RequestedOperation { op, request: Some(request), repeats })
    }

    fn answered(reply: &Reply<A>) -> Option<CallOutcome<KvOutput>> {
        Some(match &A::map_reply(reply) {
            Reply::Applied { output, .. } | Reply::Read { output, .. } => {
                CallOutcome::Gave(*output)
            }
            Reply::NotLeader { .. } | Reply::Overloaded => CallOutcome::Nothing,
            // `Unknown` says nothing about the outcome. `Forgotten` only says that the client made a later request.
            Reply::Unknown { .. } | Reply::Forgotten => CallOutcome::Unknown,
        })
    }
}
