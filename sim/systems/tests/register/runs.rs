//! Tests of mistakes in settings, of the cost of operations, and of the reports of failures.

use crate::support::{assert_refused, decode, from_file, held, run, scenario_of, with};
use interregnum_sim::check::HighlightKind;
use interregnum_sim::outcome::Observed;
use serde_json::{Value, json};

fn scenario(workload: Value) -> Value {
    let fields = json!({ "cluster": { "nodes": 3 }, "workload": workload, "duration": "2s" });
    scenario_of("register", &fields)
}

#[test]
fn mistakes_name_the_field() {
    let values = [
        ("settings.tries", json!(4)),
        ("workload.blocks", json!(0)),
        ("workload.clients", json!(1_001)),
    ];
    assert_refused(&scenario(json!({})), &values);
}

/// Compares the messages and disk writes of one operation with the published numbers, for 3 bricks and a single
/// client.
///
/// With n bricks, a read costs 2n messages and no disk write. A write costs 4n messages and n disk writes of the
/// value. In those numbers, the coordinator sends messages to its own brick, too, and a disk keeps one copy. Here, the
/// coordinator calls its own brick directly, each brick writes two copies, and the ordered timestamp is written to the
/// same disk.
#[test]
fn operations_cost_what_is_published() {
    let cost = |writes: &str, answered: &str| {
        let alone = json!({ "clients": 1, "writes": writes, "swaps": "0%" });
        let outcome = held(&scenario(alone), 1);
        let count = |name| outcome.counts.get(name).copied().unwrap_or(0);
        let operations = count(answered);
        assert!(operations > 20, "{operations}");
        // Each of three nodes writes its number of starts once. One operation may be unfinished at the end.
        let each = |name, before: u64| (2 * (count(name) - before) + operations) / (2 * operations);
        (each("sent", 0), each("written", 3))
    };
    assert_eq!(cost("0%", "read"), (2 * 2, 0));
    assert_eq!(cost("100%", "values_written"), (4 * 2, 2 * 2 * 3));
}

/// A fresh cluster serves much faster in its calm phase, because the network then stops losing messages.
#[test]
fn a_lossy_network_is_no_damage_of_the_cluster() {
    let fields = json!({
        "cluster": { "nodes": 1 },
        "network": { "delay": { "min": "100us", "mean": "100us", "max": "100us" }, "loss": "10%" },
        "disks": { "sync": { "min": "250us", "mean": "1ms", "max": "10ms" } },
        "clocks": { "rate_ppm": 0 },
        "duration": "10s",
        "faults": [{ "at": "5s", "for": "2.5s", "clog": { "target": { "node": 0 } } }],
    });
    for seed in 0..10 {
        held(&scenario_of("register", &fields), seed);
    }
}

/// The text of a failure and the time line give each fault the same number.
#[test]
fn a_failure_and_the_time_line_number_faults_alike() {
    let text = include_str!("../../../../scenarios/audit/register/writes-without-order.json");
    let outcome = run(&from_file(text), 1);
    let violation = outcome.violation.expect("the planted bug shows");
    assert!(!violation.faults.is_empty());
    for fault in &violation.faults {
        let (number, _) = fault.split_once(": ").expect("a number");
        let is_same = |what: &str| what.starts_with(&format!("{number}: crash"));
        assert!(outcome.highlights.iter().any(|highlight| is_same(&highlight.what)), "{fault}");
    }
}

/// RI7 and RI8 are reported when the run ends, because a worse failure may follow.
#[test]
fn a_failure_that_was_held_back_has_its_own_moment() {
    for (text, property, faults) in [
        (
            include_str!("../../../../scenarios/audit/register/reads-before-sync.json"),
            "RI7",
            &[][..],
        ),
        (
            include_str!("../../../../scenarios/audit/register/no-write-back.json"),
            "RI8",
            &["fault 0: crash (n1) at 1.004526s, ended shortly before"],
        ),
    ] {
        let scenario = from_file(text);
        let outcome = run(&scenario, decode(&scenario).seed.map_or(1, |seed| seed.0));
        let violation = outcome.violation.expect("the planted bug shows");
        assert_eq!(violation.invariant, property);
        assert_eq!(Some(violation.at_ns), violation.evidence.last().map(|last| last.at_ns));
        assert!(violation.event < outcome.events / 2, "{}", violation.event);
        assert_eq!(violation.faults, faults);
        assert!(outcome.highlights.is_sorted_by_key(|highlight| highlight.at_ns));
        let mark = outcome.highlights.iter().find(|mark| mark.kind == HighlightKind::Violated);
        assert_eq!(mark.map(|mark| mark.at_ns), Some(violation.at_ns));
    }
}

#[test]
fn later_events_neither_change_nor_hide_a_failure_that_was_held_back() {
    let text = include_str!("../../../../scenarios/audit/register/reads-before-sync.json");
    let run_with = |field, value| run(&with(&from_file(text), field, value), 1);
    let expected = run_with("title", json!("Unchanged")).violation.expect("RI7 fails");
    for (field, value) in [
        ("max_events", json!(2_048)),
        ("faults", json!([{ "at": "2s", "crash": { "target": { "node": 0 } } }])),
        // The register claims nothing after a stale read or a lost write.
        ("faults", json!([{ "at": "2s", "lost_write": { "target": "all", "ratio": "100%" } }])),
    ] {
        let outcome = run_with(field, value.clone());
        assert_eq!(outcome.observed, Observed::Violated, "{value}");
        assert_eq!(outcome.violation.as_ref(), Some(&expected), "{value}");
    }
}

#[test]
fn clients_are_served_in_any_number() {
    for clients in [0, 32] {
        let mut crowd =
            decode(&scenario(json!({ "clients": clients, "blocks": 1, "writes": "50%" })));
        crowd.network.delay.min = crowd.network.delay.mean;
        crowd.network.delay.max = Some(crowd.network.delay.mean);
        crowd.disks.sync.min = crowd.disks.sync.mean;
        crowd.disks.sync.max = Some(crowd.disks.sync.mean);
        held(&json!(crowd), 1);
    }
}
