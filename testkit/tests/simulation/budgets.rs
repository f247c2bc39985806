//! Known failures, budgets, and what a test prints.

use super::*;
use std::time::Duration;

fn output_with(name: &str, value: &str) -> (bool, String) {
    output_of("a_clock_is_read", name, value)
}

/// Runs a test in a process of its own, with an environment variable.
fn output_of(test_name: &str, name: &str, value: &str) -> (bool, String) {
    let mut test = std::process::Command::new(std::env::current_exe().unwrap());
    let output = test.args([test_name, "--nocapture"]).env(name, value).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn clock_reader() -> Simulation<Node> {
    let script: Script = |node, _, cx| {
        let now =
            if cx.has_bug("rewinds") { u64::MAX - node.number } else { cx.wall().0.unsigned_abs() };
        cx.always(node.received.insert(NodeId(0), now) <= Some(now), "time goes on");
    };
    simulation(1, script).planted_bugs(["rewinds"])
}

#[test]
fn a_clock_is_read() {
    clock_reader().invariant("plain", (), |(), _| true).assert_holds(0..10);
}

#[test]
fn a_summary_names_what_was_not_tried() {
    let (has_passed, text) = output_with("INTERREGNUM_SCALE", "3");
    let parts = [
        "node: 30 seeds",
        "exercised: `always: time goes on` in ",
        "checked: `plain` in ",
        "effect: Crash ",
        "ClockRate (drift), ClockStep",
        "The wall clock was read",
    ];
    assert!(has_passed && parts.iter().all(|part| text.contains(part)), "{text}");
    failure(
        clock_reader().assumes_clocks(Ppm(0), WallClocks::MayStep),
        0..30,
        &["clock step on n0"],
    );
    failure(clock_reader().further_faults([ChaosKind::ClockStep]), 0..30, &["clock step on n0"]);
}

#[test]
fn the_third_tick_fails() {
    let low = idle(1).invariant("low", (), |(), cluster| cluster.all(|node| node.number < 3));
    println!("{}", failure(low.random_faults([]), 0..1, &[]));
}

#[test]
fn a_failure_says_how_to_ask_and_answers() {
    for (name, value, expected) in [
        ("INTERREGNUM_AT", "", "To look closer, also set INTERREGNUM_AT=TIME"),
        ("INTERREGNUM_AT", "", "break at `window::before_event`"),
        ("INTERREGNUM_AT", "45ms", "n0 runs; its timer is due in 15ms"),
        ("INTERREGNUM_AT", "45ms", "number: 2"),
        ("INTERREGNUM_FIELD", "number", "0.0400s: n0 wakes for its timer [number: 1 → 2]"),
        ("INTERREGNUM_CAUSE", "2", "The steps that led to event 2"),
        ("INTERREGNUM_CAUSE", "soon", "INTERREGNUM_CAUSE=soon: expected the number of an event"),
    ] {
        let (_, text) = output_of("the_third_tick_fails", name, value);
        assert!(text.contains(expected), "no `{expected}` in {text}");
    }
}

#[test]
fn a_mistyped_variable_is_an_error() {
    for (name, expected) in
        [("INTERREGNUM_BUG", "only `rewinds`"), ("INTERREGNUM_SCALE", "a whole number")]
    {
        let (has_passed, text) = output_with(name, "rewnds");
        assert!(!has_passed && text.contains(expected), "{text}");
    }
}

#[test]
fn the_bug_of_another_test_is_only_a_warning() {
    let (has_passed, text) = output_of("budgets::a_clock", "INTERREGNUM_BUG", "harmful");
    assert!(has_passed && text.contains("ignores INTERREGNUM_BUG=harmful"), "{text}");
}

/// The test fails by itself, because its second bug is harmless. Other tests run it with variables.
#[test]
#[should_panic = "no property caught the planted bug `node/harmless`"]
fn a_harmless_bug_is_planted() {
    let script: Script = |node, _, cx| {
        node.number += u64::from(cx.has_bug("harmless"));
        let is_sound = !cx.has_bug("harmful");
        cx.always(is_sound, "sound");
    };
    simulation(1, script).planted_bugs(["harmful", "harmless"]).assert_holds(0..5);
}

#[test]
fn a_variable_chooses_one_bug_or_none() {
    let (_, text) = output_of("a_harmless_bug_is_planted", "INTERREGNUM_BUG", "harmless");
    let miss = text.find("no property caught the planted bug").expect(&text);
    assert!(miss < text.find("node: 5 seeds").unwrap() && !text.contains("harmful"), "{text}");
    let (_, text) = output_of("a_harmless_bug_is_planted", "INTERREGNUM_BUG", "none");
    assert!(text.contains("did not panic") && !text.contains("caught after"), "{text}");
}

#[test]
fn a_regression_is_repeated() {
    let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/with-a-seed-");
    let path = format!("{path}{}.json", std::process::id());
    let text = r#"{ "version": 1, "title": "t", "system": "node", "seed": "0x1",
                    "cluster": { "nodes": 1 }, "duration": "1s" }"#;
    fs::write(&path, text).unwrap();
    let young = idle(1).invariant("young", (), |(), cluster| cluster.all(|it| it.number < 100));
    young.lasting(Span::secs(9)).scenario_file(&path).assert_holds(0..0);
    fs::remove_file(path).unwrap();
}

#[test]
fn a_regression_names_the_calls_that_it_ignores() {
    let (has_passed, text) = output_of("a_regression_is_repeated", "INTERREGNUM_SCALE", "1");
    assert!(has_passed && text.contains("ignores `lasting`, because `scenario_file`"), "{text}");
}

#[test]
fn drift_reaches_its_bound_and_never_exceeds_it() {
    let within = |millionths: u64| {
        let drifting = idle(2)
            .random_faults([ChaosKind::Pause])
            .assumes_clocks(Ppm(10_000), WallClocks::MayStep);
        drifting.invariant("close", None, move |first, cluster| {
            let now = [0, 1].map(|node| cluster.local_time(NodeId(node)).0);
            let first = first.get_or_insert(now);
            now[0] - first[0] <= (now[1] - first[1]) * millionths / 1_000_000 + 100
        })
    };
    within(1_010_000).assert_holds(0..50);
    failure(within(1_009_990), 0..50, &["close violated"]);
}

fn two_bugs() -> Simulation<Node> {
    simulation(1, |node, _, cx| {
        let is_young = node.number < 110 && !cx.has_bug("ages");
        cx.always(is_young, "young");
        assert!(cx.life() < Life(6), "a sixth life");
    })
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_known_failure_hides_no_other_and_must_occur() {
    failure(
        two_bugs().known_failures([]),
        0..30,
        &["`always: young`: ", "`panic`: n0: a sixth life"],
    );
    let message = failure(
        two_bugs().known_failures(["always: young"]),
        0..30,
        &["known failure (", "panicked"],
    );
    assert_eq!(message.matches("new failure").count(), 1, "{message}");
    let known = || two_bugs().known_failures(["young", "sixth life"]);
    known().assert_holds(0..30);
    failure(known().known_failures(["fixed"]), 0..30, &["`fixed` did not occur"]);
    failure(known().planted_bugs(["ages"]), 0..30, &["no property caught"]);
    let doomed = idle(1).invariant("never", (), |(), _| false).known_failures(["never"]);
    failure(doomed, 0..30, &["can hide any other"]);
    known().assert_holds_for(Duration::ZERO);
}
