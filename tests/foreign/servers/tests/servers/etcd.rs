//! Three nodes of etcd, and clients that write and read one key with `etcd-client`.

use crate::{DEADLINE, first_violation, seeds};
use etcd_client::{Client, Error, GetOptions};
use interregnum_linux::prelude::*;
use interregnum_tokio::prelude::*;
use tokio::time::{sleep, timeout};

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(crate) enum Call {
    Read,
    Write(u64),
}

/// The value after the call. After an error it is `None`, and a write may still take effect.
type Reply = Option<u64>;

fn etcd() -> Program {
    Program::new("etcd")
        .args(["--name", "{host}"])
        .args(["--listen-peer-urls", "http://{address}:2380"])
        .args(["--initial-advertise-peer-urls", "http://{address}:2380"])
        .args(["--listen-client-urls", "http://{address}:2379"])
        .args(["--advertise-client-urls", "http://{address}:2379"])
        .args(["--initial-cluster", "{each db ,:{host}=http://{address}:2380}"])
        .ready_when_prints("ready to serve client requests")
        .role("leader", "became leader", "became (follower|candidate)")
}

async fn attempt(etcd: &mut Client, call: Call, options: &GetOptions) -> Result<u64, Error> {
    match call {
        Call::Write(value) => {
            etcd.put("key", value.to_string(), None).await?;
            Ok(value)
        }
        Call::Read => {
            let response = etcd.get("key", Some(options.clone())).await?;
            let Some(pair) = response.kvs().first() else { return Ok(0) };
            Ok(pair.value_str()?.parse().expect("only numbers are written"))
        }
    }
}

/// Begins at a server of its own, and goes to the next one after each error.
async fn client(node: Node<(), Call, Reply>, options: GetOptions) -> Result<(), Error> {
    let mut server = node.id().0;
    loop {
        let mut etcd = Client::connect([format!("db-{server}:2379")], None).await?;
        loop {
            let (call, caller) = node.next_call().await;
            match timeout(DEADLINE, attempt(&mut etcd, call, &options)).await {
                Ok(Ok(value)) => caller.reply(Some(value)),
                error => {
                    tracing::warn!("{call:?} failed at db-{server}: {error:?}");
                    // Each uncertain write makes the check of linearizability harder, and a server that is down refuses at once.
                    sleep(DEADLINE).await;
                    caller.reply(None);
                    break;
                }
            }
        }
        server = (server + 1) % 3;
    }
}

pub(crate) fn simulation(options: GetOptions) -> Simulation<Mixed<Tokio<(), Call, Reply>>> {
    Tokio::of_kind("client", 2, move |node| client(node, options.clone()))
        .program_kind("db", 3, etcd())
        .local_clients(|turn| match turn.random % 2 {
            0 => Call::Read,
            _ => Call::Write(turn.id),
        })
        .reads(|call| *call == Call::Read)
        .uncertain_replies(Option::is_none)
        .linearizable(0, |value, call| {
            if let Call::Write(new) = call {
                *value = *new;
            }
            Some(*value)
        })
        .serves_within(Span::secs(60))
}

#[test]
fn is_linearizable_and_serves_after_the_faults() {
    simulation(GetOptions::new()).assert_holds(seeds(200));
}

#[test]
fn survives_crashes_and_power_failures() {
    simulation(GetOptions::new())
        .random_faults([ChaosKind::Crash, ChaosKind::PowerLoss])
        .assert_holds(seeds(500));
}

/// A node answers such a read without asking the leader.
#[test]
fn serializable_reads_are_stale() {
    let what = first_violation(simulation(GetOptions::new().with_serializable()), 0..200).what;
    assert!(what.contains("no order of the operations"), "{what}");
}
