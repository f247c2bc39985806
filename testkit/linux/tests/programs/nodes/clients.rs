//! Clients on tokio, and a real server.

use super::*;
use interregnum_sim::scenario::to_formatted_json;
use interregnum_tokio::prelude::{Node, Tokio, tokio};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// A call without a value reads. A reply without one is uncertain.
type Client = Tokio<(), Option<u64>, Option<u64>>;
type Test = Simulation<Mixed<Client>>;

async fn client(node: Node<(), Option<u64>, Option<u64>>) {
    loop {
        let (call, responder) = node.next_call().await;
        let result = tokio::time::timeout(Duration::from_secs(1), request(call)).await;
        responder.reply(result.ok().and_then(Result::ok));
    }
}

async fn request(call: Option<u64>) -> io::Result<u64> {
    let mut stream = TcpStream::connect("db-0:7000").await?;
    let line = call.map_or("\n".to_owned(), |value| format!("{value}\n"));
    stream.write_all(line.as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    answer.trim().parse().map_err(io::Error::other)
}

pub(super) fn server() -> Program {
    probe("node_serves_register").ready_when_prints("serves")
}

pub(super) fn register_test(server: Program) -> Test {
    Client::of_kind("client", 2, client)
        .program_kind("db", 1, server)
        .local_clients(|turn| (turn.random.is_multiple_of(3)).then_some(turn.id))
        .client_times(Span::millis(300), Span::secs(2))
        .uncertain_replies(Option::is_none)
        .reads(Option::is_none)
        .linearizable(0, |value, call| {
            *value = call.unwrap_or(*value);
            Some(*value)
        })
        .serves_within(Span::secs(10))
        .lasting(Span::secs(10))
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_server_without_syncs_is_caught_and_its_sound_twin_passes() {
    let server = server().planted_bug("never-syncs", server().arg("never-syncs"));
    register_test(server)
        .random_faults([ChaosKind::Crash, ChaosKind::PowerLoss])
        .assert_holds(0..17);
}

#[test]
fn a_server_that_listens_only_on_loopback_is_named() {
    let test = register_test(server().arg("loopback")).random_faults([]).lasting(Span::millis(100));
    failure(test, &["it listens only at 127.0.0.1:7000, which other nodes cannot reach"]);
}

#[test]
fn a_planted_bug_that_changes_nothing_is_not_caught() {
    let test = register_test(server().planted_bug("harmless", server().arg("other")));
    failure(test.lasting(Span::secs(1)), &["no property caught the planted bug `tokio/harmless`"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_lost_write_is_explained_with_the_lines_of_the_server() {
    let test = register_test(server().arg("never-syncs"))
        .faults([
            during(Fault::sigterm(2.into()), 0, 10),
            during(Fault::power_loss(2.into()), 700, 10),
        ])
        .lasting(Span::secs(1));
    let message = panic_of(|| test.assert_holds(0..8));
    let parts = [
        "linearizable",
        "all programs are ready; the times in a scenario count from here",
        "SIGTERM on db-0, for 10ms",
        "loses power",
        "prints `serves the value",
        "files of the nodes",
    ];
    assert_contains(&message, &parts);
}

#[test]
fn a_refusal_in_a_test_with_clients_leaves_logs_too() {
    let message = failure(
        register_test(probe("node_ends").arg("refusal")),
        &["n2 (db-0)", "sets `O_ASYNC`", "To repeat it"],
    );
    let log = std::fs::read_to_string(folder_in(&message).join("db-0/log.txt"));
    assert_contains(&log.unwrap(), &["last words"]);
}

#[test]
fn a_sigterm_passes_clients_by() {
    let test = register_test(server()).faults([during(Fault::sigterm(0.into()), 100, 100)]);
    let outcome = prepared(test.lasting(Span::secs(1))).run(0);
    assert_eq!(outcome.counts["booted"], 3);
    assert_contains(&format!("{outcome:?}"), &["no process of its target was running"]);
}

#[test]
fn random_crashes_aim_at_the_server_more_than_at_its_clients() {
    let test = prepared(register_test(server()));
    let faults = Vec::from_iter((0..100).flat_map(|seed| test.explicit(seed).unwrap().faults));
    let crashes_of = |node: u8| {
        let crashes = faults.iter().filter(|fault| fault.is(ChaosKind::Crash));
        crashes.filter(|crash| crash.kind.target() == Some(&node.into())).count()
    };
    assert!(crashes_of(0) > 0 && crashes_of(2) > 2 * (crashes_of(0) + crashes_of(1)));
}

#[test]
fn programs_change_the_defaults_whatever_the_order_of_calls() {
    let calls: [fn(Test) -> Test; 4] = [
        |test| test.program_kind("db", 1, server()),
        |test| test.further_faults([ChaosKind::TornWrite]),
        |test| test.random_sigterms().needs("db", 1),
        |test| test.edit_scenario(move |scenario| scenario.max_events = 1_000_000),
    ];
    let clients = || Client::of_kind("client", 2, client);
    let plans = |order: [usize; 4]| {
        let test = prepared(order.into_iter().fold(clients(), |test, index| calls[index](test)));
        Vec::from_iter((0..10).map(|seed| to_formatted_json(&test.explicit(seed).unwrap())))
    };
    assert_eq!(plans([0, 1, 2, 3]), plans([3, 2, 1, 0]));
    assert_contains(&plans([1, 3, 0, 2]).concat(), &["\"20s\"", "tcp_reset", "signal_term"]);
    let alone = prepared(clients());
    for seed in 0..10 {
        let plan = alone.explicit(seed).unwrap();
        // A run of the sweep has its own length.
        if plan.faults.iter().all(|fault| fault.lasts.is_some()) {
            assert_eq!(plan.duration.unwrap().0, Span::secs(5));
        }
        assert!(
            plan.faults
                .iter()
                .all(|fault| fault.socket_fault().is_none() && !fault.is(ChaosKind::SignalTerm))
        );
    }
    failure(clients().random_sigterms(), &["`random_sigterms` needs nodes that run real programs"]);
}
