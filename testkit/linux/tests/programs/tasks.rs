//! Processes, threads, signals and clocks, and the limits of programs that misbehave.

use crate::running::Running;
use crate::support::{failure_of, printed_by, same_as_on_linux};
use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

#[test]
fn clocks_and_sleeps_are_as_on_linux() {
    same_as_on_linux("clocks");
}

#[test]
fn facts_and_limits_are_as_on_linux() {
    same_as_on_linux("computer");
}

#[test]
fn futexes_are_as_on_linux() {
    for probe in ["futexes", "locks", "shared-futex"] {
        same_as_on_linux(probe);
    }
}

#[test]
fn processes_are_as_on_linux() {
    for probe in ["children", "programs", "groups", "first-thread-ends", "shared-memory"] {
        same_as_on_linux(probe);
    }
}

#[test]
fn orphans_are_adopted_as_on_linux() {
    same_as_on_linux("orphans");
}

#[test]
fn signals_are_as_on_linux() {
    for probe in ["handlers", "masks", "interruptions", "timers", "faults"] {
        same_as_on_linux(probe);
    }
}

#[test]
fn a_thread_that_spins_gives_way() {
    same_as_on_linux("spins");
}

#[test]
fn a_loop_that_counts_in_memory_is_no_spin() {
    assert_eq!(printed_by("counts-in-memory", 0), ["60000000"]);
}

#[test]
fn the_search_for_a_spin_changes_no_register() {
    assert_eq!(printed_by("jumps-through-register", 0), ["ffffffffffffffff"]);
}

#[test]
fn the_seed_decides_all_chances() {
    let first = printed_by("chances", 1);
    assert_eq!(first, printed_by("chances", 1));
    let second = printed_by("chances", 2);
    for start in ["hash", "canary"] {
        let line = first.iter().find(|line| line.starts_with(start)).unwrap();
        assert!(!second.contains(line), "{line}");
    }
}

#[test]
fn the_seed_chooses_the_order_of_threads() {
    let orders = BTreeSet::from_iter((0..6).map(|seed| printed_by("race", seed)));
    assert!(orders.len() > 3, "{orders:?}");
    assert!(orders.contains(&printed_by("race", 0)));
}

#[test]
fn a_program_that_polls_needs_ever_fewer_calls() {
    let count: u32 = printed_by("polls", 0)[0].parse().unwrap();
    assert!((10_000..30_000).contains(&count), "{count} calls in 200 ms");
}

#[test]
fn a_program_sees_no_real_process() {
    let lines = printed_by("signals-all", 0);
    assert_eq!(lines[0], "0");
    assert!(lines[1].contains("No such process"), "{lines:?}");
}

#[test]
fn a_program_that_misbehaves_gets_a_clear_message() {
    for (probe, words) in [
        (
            "unknown-call",
            "runs `/program/probe`, which makes the system call `acct`, which is not simulated",
        ),
        ("loops", "repeats the same instructions without end"),
        ("forks", "starts more than 256 processes"),
        ("starts-threads", "starts more than 1024 threads"),
    ] {
        let message = failure_of(probe);
        assert!(message.contains(words), "{message}");
    }
}

#[test]
fn a_call_of_32_bits_never_reaches_the_real_kernel() {
    let message = failure_of("32-bits");
    // Some kernels have no such calls, and raise a signal instead.
    assert!(
        message.contains("a system call of 32 bits") || message.contains("SIGSEGV"),
        "{message}"
    );
}

const INNER_PROBE: &str = "INTERREGNUM_TEST_PROBE";

/// Returns a command that runs a test again, with a probe for it.
fn again(test: &str, probe: &str, step_seconds: &str) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", test, "--include-ignored", "--nocapture"]).env(INNER_PROBE, probe);
    command.env("INTERREGNUM_STEP_SECONDS", step_seconds).stdout(Stdio::piped());
    command
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_program_that_computes_without_end_meets_a_limit() {
    if let Ok(probe) = env::var(INNER_PROBE) {
        println!("{}", failure_of(&probe));
    } else {
        let mut inner =
            again("tasks::a_program_that_computes_without_end_meets_a_limit", "computes", "1");
        let printed = String::from_utf8(inner.output().unwrap().stdout).unwrap();
        assert!(printed.contains("has computed for 1 s of processor time"), "{printed}");
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_thread_that_polls_and_counts_gives_way_at_the_same_count_in_each_run() {
    if let Ok(probe) = env::var(INNER_PROBE) {
        let [first, second] = [0, 0].map(|seed| printed_by(&probe, seed));
        assert!(first == second && first[0].starts_with("counted "), "{first:?} {second:?}");
    } else {
        let name = "tasks::a_thread_that_polls_and_counts_gives_way_at_the_same_count_in_each_run";
        let output = again(name, "polls-and-counts", "1").output().unwrap();
        assert!(String::from_utf8(output.stdout).unwrap().contains("1 passed"));
    }
}

#[test]
fn a_container_that_forbids_tracing_is_told_what_to_allow() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_probe"));
    command.arg("container").arg(env::current_exe().unwrap());
    let output =
        command.args(["--exact", "tasks::a_program_sees_no_real_process"]).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(printed.contains("the real call `personality` fails"), "{printed}");
    assert!(printed.contains("--security-opt seccomp=unconfined"), "{printed}");
}

/// Returns the state and the parent of a process.
fn state_and_parent(id: &str) -> Option<(String, String)> {
    let status = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
    let mut fields = status.rsplit_once(") ")?.1.split(' ');
    Some((fields.next()?.to_owned(), fields.next()?.to_owned()))
}

fn wait_until(what: &str, mut is_done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_done() {
        assert!(start.elapsed() < Duration::from_secs(30), "{what} takes too long");
        thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn no_process_stays_when_the_test_is_killed() {
    if let Ok(probe) = env::var(INNER_PROBE) {
        failure_of(&probe);
    } else {
        let mut inner = Running::start(&mut again(
            "tasks::no_process_stays_when_the_test_is_killed",
            "stays",
            "30",
        ));
        let mut children = Vec::new();
        wait_until("the start of the program and its child", || {
            let names = fs::read_dir("/proc").unwrap().map(|entry| entry.unwrap().file_name());
            children = Vec::from_iter(names.filter_map(|name| name.into_string().ok()));
            children.retain(|id| {
                state_and_parent(id).is_some_and(|(_, parent)| parent == inner.id().to_string())
            });
            children.len() == 2
        });
        inner.kill().unwrap();
        inner.wait().unwrap();
        // Not every container has a process that collects orphans.
        wait_until("their end", || {
            children.iter().all(|id| state_and_parent(id).is_none_or(|(state, _)| state == "Z"))
        });
    }
}

#[test]
fn semaphores_and_rare_futexes_are_as_on_linux() {
    same_as_on_linux("semaphores");
    same_as_on_linux("rare-futexes");
}

#[test]
fn a_stop_ends_the_same_waits_as_on_linux() {
    same_as_on_linux("stopped-waits");
}
