//! Records of the crate `log`, and `INTERREGNUM_LOG`. A logger is global, so each case runs in a process of its own.

use super::*;
use std::sync::Once;

/// Runs a test of this module in a new process with these variables.
fn output_of_case(case: &str, variables: &[(&str, &str)]) -> String {
    output_of(
        "logs::a_program_that_logs_fails_or_passes",
        &[&[("LOGS_CASE", case)], variables].concat(),
    )
}

struct OwnLogger;

impl log::Log for OwnLogger {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        println!("own logger: {}", record.args());
    }

    fn flush(&self) {}
}

fn install_own_logger() {
    log::set_logger(&OwnLogger).unwrap();
    log::set_max_level(log::LevelFilter::Info);
}

async fn logging(node: Node<Seen>) {
    tokio::task::spawn_blocking(|| log::warn!("is in a thread")).await.unwrap();
    // The arguments and `log_enabled!` change what the node sends, so a run repeats only if they are the same in all runs.
    log::debug!("draws {}", rand::random::<u64>());
    let sent = (rand::random::<u64>(), log::log_enabled!(log::Level::Info));
    Mailbox::<_>::new("drawn").send(NodeId(0), sent);
    log::info!(term = 7; "is elected");
    see(node, ());
}

fn failing(main: impl AsyncMain<Seen, (), ()>) -> Test {
    Tokio::nodes(1, main).invariant("silent", (), |(), cluster| cluster.all(|it| it.is_empty()))
}

/// Without `LOGS_CASE`, this is the case without another logger.
#[test]
fn a_program_that_logs_fails_or_passes() {
    match std::env::var("LOGS_CASE").unwrap_or_default().as_str() {
        "the test installs a logger after a passing simulation" => {
            seeing(1, logging, &["()"]).assert_holds(0..2);
            install_own_logger();
            seeing(1, logging, &["()"]).assert_holds(0..2);
        }
        "the test installs a logger after a failure" => {
            failure(failing(logging), &["silent violated"]);
            install_own_logger();
        }
        "the program installs a logger" => {
            let main = async |node| {
                static LOGGER: Once = Once::new();
                LOGGER.call_once(install_own_logger);
                logging(node).await;
            };
            let message = failure(failing(main), &["silent violated"]);
            assert!(!message.contains("logs `"), "{message}");
        }
        "formatting has a side effect" => {
            let main = async |node| {
                let draws = std::fmt::from_fn(|f| write!(f, "{}", rand::random::<u64>()));
                tracing::info!("draws {draws}");
                Mailbox::<u64>::new("drawn").send(NodeId(0), rand::random());
                see(node, ());
            };
            seeing(1, main, &["()"]).assert_holds(0..1);
            failure(failing(main), &["silent violated", "The steps are missing"]);
        }
        _ => {
            let parts = ["silent violated", "logs `is elected term=7`", "warns `is in a thread`"];
            let message = failure(failing(logging), &parts);
            let wants_debug = std::env::var("INTERREGNUM_LOG").is_ok_and(|it| it == "debug");
            assert_eq!(message.contains("logs `draws"), wants_debug, "{message}");
        }
    }
}

#[test]
fn only_the_requested_run_is_printed_and_only_once() {
    let output = output_of_case("", &[("INTERREGNUM_LOG", "debug"), ("INTERREGNUM_SEED", "5")]);
    assert!(output.contains("1 passed"), "{output}");
    for part in ["logs of seed 0x5", " n0 DEBUG draws", " n0 INFO is elected term=7\n"] {
        assert_eq!(output.matches(part).count(), 1, "`{part}` in: {output}");
    }
}

#[test]
fn a_passing_test_leaves_the_place_of_the_logger_free() {
    let output = output_of_case("the test installs a logger after a passing simulation", &[]);
    assert!(output.contains("1 passed") && output.contains("own logger: is elected"), "{output}");
}

#[test]
fn the_logger_of_a_program_comes_before_ours() {
    let output = output_of_case("the program installs a logger", &[("INTERREGNUM_LOG", "info")]);
    for part in ["1 passed", "own logger: is elected", "has its own logger"] {
        assert!(output.contains(part), "no `{part}` in: {output}");
    }
    assert!(!output.contains("n0 INFO") && !output.contains("own logger: draws"), "{output}");
}

#[test]
fn a_side_effect_of_formatting_changes_no_verdict_and_is_named() {
    let output = output_of_case("formatting has a side effect", &[("INTERREGNUM_LOG", "info")]);
    assert!(output.contains("1 passed") && output.contains("n0 INFO draws"), "{output}");
}

#[test]
fn a_logger_that_comes_too_late_learns_the_cause() {
    let output = output_of_case("the test installs a logger after a failure", &[]);
    assert!(output.contains("a simulation has installed its logger"), "{output}");
}
