//! The lines that programs print, and their ends.

use super::*;
use interregnum_sim::campaign::run_once;
use interregnum_sim::outcome::{Cause, EndingKind};
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::scenario::FaultKind;

fn ending(way: &str) -> Program {
    probe("node_ends").arg(way)
}

#[test]
fn an_exit_or_a_fatal_signal_fails_the_runs_the_last_lines() {
    let parts = [
        "n0 (node-0) exits with status 0",
        "n0 | line 10\n",
        "n0 | last words\n",
        "prints `line 20`; prints `last words`; exits with status 0",
    ];
    let message = failure(without_faults(ending("0")), &parts);
    assert!(!message.contains("| line 9\n"), "{message}");
    failure(without_faults(ending("3").may_finish()), &["exits with status 3"]);
    failure(without_faults(ending("abort")), &["is killed by SIGABRT", "n0 | last words\n"]);
}

#[test]
fn a_program_that_always_ends_at_once_is_restarted_each_second() {
    let lines = lines_of(without_faults(ending("0").restarted()), 0);
    let ends = lines.iter().filter(|line| line.text() == "last words");
    let ends = Vec::from_iter(ends.map(|line| (line.life.0, line.at.as_nanos() / 1_000_000_000)));
    assert_eq!(ends[..3], [(1, 0), (2, 1), (3, 2)]);
    assert!(ends.len() < 30, "{ends:?}");
}

#[test]
fn the_crash_of_a_child_is_counted_and_fails_the_run_unless_it_may_be_intended() {
    let parent = |signal: &str| {
        Program::new("sh").arg("-c").arg(format!("sh -c 'kill -{signal} $$'; exec sleep 1000"))
    };
    for (program, fails) in
        [(parent("SEGV"), true), (parent("SEGV").restarted(), false), (parent("ABRT"), false)]
    {
        let outcome = prepared(without_faults(program)).run(0);
        assert_eq!(outcome.counts["child_crashes"], 1);
        assert_eq!(outcome.violation.is_some(), fails);
        assert_contains(&format!("{:?} {:?}", outcome.violation, outcome.caveats), &["sh` to SIG"]);
    }
}

#[test]
fn a_program_that_is_never_ready_fails_the_run() {
    let parts =
        ["is not ready after 60s, because no line has `serving`", "`python3 -u`", "| tick 57"];
    failure(without_faults(ticking().ready_when_prints("serving")), &parts);
    let looping = ending("1").restarted().ready_when_prints("serving");
    let outcome = prepared(without_faults(looping)).run(0);
    let violation = outcome.violation.unwrap();
    assert_contains(&violation.what, &["is not ready after 60s", "| last words"]);
    // Only with an ending does the id of a finding include the program's error.
    let cause = violation.cause;
    assert!(matches!(cause, Cause::Program { ending: Some(EndingKind::Exit), .. }), "{cause:?}");
}

#[test]
fn odd_text_reaches_properties_whole_and_never_controls_the_terminal() {
    let lines = output_of(probe("node_prints_odd_text").arg("0"), 0);
    let long = "x".repeat(300_000);
    assert_eq!(lines, ["\x1b[2Jclear\x07", "�� {host} Some(1.23456789s)", "", "é", &long]);
    let parts = [r"| clear\u{7}", "| �� {host} Some(1.23456789s)\n", "xxx…\n"];
    let message = failure(without_faults(probe("node_prints_odd_text").arg("1")), &parts);
    assert!(message.len() < 5000 && !message.contains(['\x1b', '\x07', '\r']), "{message}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn printing_without_end_meets_a_limit() {
    for text in ["\n", "no end of a line"] {
        let test = prepared(without_faults(probe("node_prints_without_end").arg(text)));
        let refusal = run_once(&*test, 0, &NoMonitor).unwrap_err().what;
        assert_contains(&refusal, &["n0 (node-0) prints more than 32 MiB or 250000 lines"]);
    }
}

#[test]
fn a_property_sees_no_line_that_would_have_come_after_a_crash() {
    let mut sizes = Vec::new();
    for after_effects in 0..6 {
        let mut crash = during(Fault::crash(0.into()), 700, 500);
        let FaultKind::Crash(fields) = &mut crash.kind else { unreachable!() };
        fields.after_effects = Some(after_effects);
        let lines =
            lines_of(Process::nodes(1, probe("node_prints_after_writes")).faults([crash]), 0);
        let restart = lines.iter().position(|line| line.life == Life(2)).unwrap();
        let size = |line: &Line| line.text().split_once(' ').unwrap().1.parse::<u8>().unwrap();
        let told = size(&lines[restart - 1]);
        let found = size(&lines[restart]);
        assert!(found == told || found == told + 1, "it has told {told}, and finds {found}");
        sizes.push(found);
    }
    assert!(sizes.contains(&3) && sizes.contains(&4) && sizes.contains(&5), "{sizes:?}");
}

#[test]
fn the_steps_of_a_failure_have_printed_lines_and_no_empty_wakings() {
    let test = without_faults(ticking())
        .line_invariant("it stays below 3", (), |(), line| line.text() != "tick 3");
    let message = failure(test, &["it stays below 3", "prints `tick 2`", "prints `tick 3`"]);
    assert!(!message.contains("claims") && !message.contains("no visible effect"), "{message}");
}

#[test]
fn the_fingerprint_covers_printed_lines_and_calls_without_any_output() {
    let fingerprint = |program: Program| prepared(alone(program)).run(0).fingerprint;
    let echo = |text| Program::new("echo").arg(text);
    assert_eq!(fingerprint(echo("a")), fingerprint(echo("a")));
    assert_ne!(fingerprint(echo("a")), fingerprint(echo("b")));
    assert_ne!(fingerprint(shell("cd /usr")), fingerprint(shell("umask 1")));
}
