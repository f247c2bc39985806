//! Tests that each kind of fault has an effect, and that the effect ends with the fault.

use super::{base_scenario, prepare};
use crate::support::trace;
use interregnum_sim::outcome::{Observed, Outcome, TraceLine};
use serde_json::{Value, json};

/// Runs the toy system with these faults. All properties must hold, and every fault must have an effect.
#[track_caller]
fn run_with(faults: Value) -> (Outcome, Vec<TraceLine>) {
    let mut scenario = base_scenario();
    scenario["faults"] = faults;
    let (outcome, lines) = trace(&*prepare(false, scenario), 1);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert_eq!(outcome.idle_faults, [0_usize; 0]);
    (outcome, lines)
}

const SECOND: u64 = 1_000_000_000;

/// Returns the lines of these kinds between two times, in milliseconds.
fn between<'l>(lines: &'l [TraceLine], kinds: &[&str], ms: [u64; 2]) -> Vec<&'l TraceLine> {
    let within = |line: &&TraceLine| (ms[0]..ms[1]).contains(&(line.at_ns / (SECOND / 1000)));
    lines.iter().filter(|line| kinds.contains(&&*line.kind)).filter(within).collect()
}

#[test]
fn only_one_class_of_messages_is_lost() {
    let (_, lines) = run_with(json!([
        { "at": "1s", "for": "1s", "loss": { "ratio": "100%", "only": { "class": "even" } } },
    ]));
    let lost = between(&lines, &["dropped"], [0, 9_000]);
    let is_even = |line: &&TraceLine| line.what.ends_with(['0', '2', '4', '6', '8']);
    assert!(lost.len() > 5 && lost.iter().all(is_even), "{lost:?}");
    let after = between(&lines, &["delivered"], [2_100, 4_000]);
    assert!(after.iter().any(is_even) && !after.iter().all(is_even));
}

#[test]
fn only_links_of_clients_are_cut() {
    let (_, lines) = run_with(json!([
        { "at": "1s", "for": "1s", "loss": { "ratio": "100%", "only": { "links": "clients" } } },
    ]));
    assert_eq!(between(&lines, &["called", "answered"], [1_100, 2_000]).len(), 0);
    assert!(between(&lines, &["answered"], [2_000, 3_000]).len() > 20);
    assert_eq!(between(&lines, &["dropped"], [0, 9_000]).len(), 0, "messages are not affected");
}

#[test]
fn the_links_of_one_client_are_cut() {
    // Client 1 calls only node 1.
    let client = json!({ "client": 1 });
    let node = json!({ "node": 1 });
    let other = json!({ "node": 0 });
    for (kind, details, calls_arrive) in [
        ("loss", json!({ "ratio": "100%", "target": client }), false),
        ("loss", json!({ "ratio": "100%", "target": "all", "only": { "peer": client } }), false),
        ("partition", json!({ "isolate": client }), false),
        ("partition", json!({ "groups": [[client, other], { "node": 2 }] }), false),
        ("partition", json!({ "from": client, "to": node }), false),
        ("partition", json!({ "from": node, "to": client }), true),
    ] {
        let (_, lines) = run_with(json!([{ "at": "1s", "for": "1s", kind: details }]));
        let is_answered = |client, ms| {
            between(&lines, &["answered"], ms)
                .iter()
                .any(|line| line.peer.as_deref() == Some(client))
        };
        assert!(
            !is_answered("client-1", [1_100, 2_000]) && is_answered("client-1", [2_000, 4_000])
        );
        assert!(
            is_answered("client-2", [1_100, 2_000]) || details["groups"].is_array(),
            "{details}"
        );
        let calls = between(&lines, &["called"], [1_100, 2_000]);
        let is_called = calls.iter().any(|line| line.process.as_deref() == Some("n1"));
        assert_eq!(is_called, calls_arrive, "{details}");
    }
}

#[test]
fn a_clog_delivers_nothing_and_then_everything() {
    let (_, lines) = run_with(json!([
        { "at": "1s", "for": "1s", "clog": { "only": { "links": "nodes" } } },
    ]));
    assert_eq!(between(&lines, &["delivered"], [1_100, 2_000]).len(), 0);
    let at_once = lines.iter().filter(|line| line.kind == "delivered" && line.at_ns == 2 * SECOND);
    assert!(at_once.count() > 5);
    assert!(between(&lines, &["delivered"], [2_100, 3_000]).len() > 5);
}

#[test]
fn held_messages_are_overtaken_by_others() {
    let (_, lines) = run_with(json!([
        { "at": "1s", "for": "1s", "hold": {
            "ratio": "20%", "extra": { "min": "500ms", "mean": "500ms" } } },
    ]));
    let sent = between(&lines, &["sent"], [0, 2_700]);
    let number = |line: &&TraceLine| line.what.rsplit(' ').next().unwrap().to_owned();
    let sent_at = |what: &str| sent.iter().find(|line| number(line) == what).unwrap().at_ns;
    let delivered = between(&lines, &["delivered"], [1_000, 2_700]);
    let numbers: Vec<_> = delivered.iter().map(number).collect();
    let was_held = |(line, what): &(&&TraceLine, &String)| line.at_ns - sent_at(what) >= SECOND / 2;
    let late: Vec<_> = delivered.iter().zip(&numbers).filter(was_held).collect();
    assert!(
        late.len() > 2 && late.len() < numbers.len() / 3,
        "{} of {}",
        late.len(),
        numbers.len()
    );
    let overtaken = late.iter().filter(|(line, what)| {
        let sooner = |other: &&&TraceLine| other.at_ns < line.at_ns;
        let later = |other: &&&TraceLine| sent_at(&number(other)) > sent_at(what);
        delivered.iter().filter(sooner).any(|other| later(&other))
    });
    assert!(overtaken.count() > 2);
}

#[test]
fn only_the_slow_node_answers_slowly() {
    let (_, lines) = run_with(json!([
        { "at": "1s", "for": "2s", "slow": { "target": { "node": 1 }, "times": 50 } },
    ]));
    let answers = |client: &str, ms| {
        let answers = between(&lines, &["answered"], ms);
        answers.iter().filter(|line| line.peer.as_deref() == Some(client)).count()
    };
    let slow = answers("client-1", [1_000, 3_000]);
    let quick = answers("client-0", [1_000, 3_000]);
    assert!(slow * 3 < quick, "{slow} {quick}");
    assert!(answers("client-1", [3_000, 5_000]) * 2 > quick, "it recovers");
}

#[test]
fn messages_between_two_nodes_are_delayed() {
    let (_, lines) = run_with(json!([
        { "at": "1s", "for": "1s", "delay": {
            "extra": { "min": "2s", "mean": "2s" },
            "target": { "node": 0 }, "only": { "peer": { "node": 1 } } } },
    ]));
    let delivered_to = |node: &str, ms| {
        let delivered = between(&lines, &["delivered"], ms);
        delivered
            .iter()
            .filter(|line| line.process.as_deref().is_some_and(|p| p.starts_with(node)))
            .count()
    };
    assert_eq!(delivered_to("n1", [1_100, 2_000]), 0);
    assert!(delivered_to("n2", [1_100, 2_000]) > 3 && delivered_to("n1", [3_000, 4_000]) > 3);
}

#[test]
fn clocks_are_changed_and_corrected() {
    let (outcome, lines) = run_with(json!([
        { "at": "1s", "for": "1s", "clock_rate": { "target": { "node": 0 }, "ppm": 400_000 } },
        { "at": "1s", "for": "1s", "clock_step": { "target": { "node": 1 }, "forward": "1h" } },
        { "at": "3s", "for": "100ms", "power_loss": { "target": { "node": 2 } } },
    ]));
    assert_eq!(outcome.counts.get("probe:toy/wall-went-back"), Some(&1), "when it was set right");
    let changes = between(&lines, &["clock-changed"], [0, 9_000]);
    let changes: Vec<_> = changes.iter().map(|line| &*line.what).collect();
    assert_eq!(changes.len(), 5, "{changes:?}");
    let expected =
        ["Rate(400000)", "Step(3600000000000)", "Rate(0)", "Step(-3600000000000)", "Restarted"];
    for (change, expected) in changes.iter().zip(expected) {
        assert!(change.contains(expected), "{changes:?}");
    }
}

#[test]
fn a_fault_begins_at_its_seam() {
    for (side, kind) in
        [("after", "crash"), ("before", "crash"), ("after", "power_loss"), ("after", "pause")]
    {
        let when = json!({ "seam": "stored", "side": side, "nth": 3 });
        let mut fault = json!({ "at": "1s", "for": "500ms", "when": when });
        fault[kind] = json!({ "target": "all" });
        let (_, lines) = run_with(json!([fault]));
        let interrupted = |line: &&TraceLine| matches!(&*line.kind, "crashed" | "paused");
        let worker = lines.iter().filter(|line| line.at_ns >= SECOND).find(interrupted).unwrap();
        let notices = lines.iter().filter(|line| {
            line.kind == "notified" && line.at_ns == worker.at_ns && line.process == worker.process
        });
        let stored_count = notices.filter(|line| line.what.starts_with("Stored")).count();
        assert_eq!(stored_count, usize::from(side == "after"), "{side} {kind}");
    }
}

#[test]
fn a_sync_is_interrupted_before_or_after_it_is_durable() {
    let durable_count = |side: &str, kind: &str| {
        let mut fault = json!({
            "at": "1s", "for": "500ms", "when": { "seam": "sync", "side": side, "within": "1s" } });
        fault[kind] = json!({ "target": { "node": 1, "part": "worker" } });
        let (_, lines) = run_with(json!([fault]));
        let interrupted =
            lines.iter().find(|line| line.kind == "crashed" && line.at_ns >= SECOND).unwrap();
        let durable =
            lines.iter().filter(|line| line.kind == "durable" && line.at_ns == interrupted.at_ns);
        durable.filter(|line| line.process == interrupted.process).count()
    };
    assert_eq!((durable_count("after", "crash"), durable_count("after", "power_loss")), (1, 1));
    assert_eq!(
        durable_count("before", "crash"),
        1,
        "the disk completes the sync without the process"
    );
}

#[test]
fn a_crash_after_a_write_leaves_a_record_that_is_not_durable() {
    for (side, written) in [("before", 0), ("after", 1)] {
        let (_, lines) = run_with(json!([{
            "at": "1s", "for": "500ms", "when": { "seam": "write", "side": side },
            "crash": { "target": { "node": 1, "part": "worker" } },
        }]));
        let crashed_at = between(&lines, &["crashed"], [1_000, 2_000])[0].at_ns;
        let count = |kind: &str| {
            let later = lines
                .iter()
                .filter(|line| (crashed_at..crashed_at + SECOND / 2).contains(&line.at_ns));
            later
                .filter(|line| line.kind == kind && line.process.as_deref() == Some("n1/p1"))
                .count()
        };
        assert_eq!((count("written"), count("durable")), (written, 0), "{side}");
    }
}

#[test]
fn a_process_can_crash_again_while_it_starts() {
    for (side, effects) in [("before", 0), ("after", 1)] {
        let worker = json!({ "target": { "node": 1, "part": "worker" } });
        let (_, lines) = run_with(json!([
            { "at": "1s", "for": "100ms", "crash": worker },
            { "at": "1s", "for": "100ms", "when": { "seam": "start", "side": side }, "crash": worker },
        ]));
        let count_at = |kind, ms| {
            let lines = between(&lines, &[kind], [ms, ms + 1]);
            lines.iter().filter(|line| line.process.as_deref() == Some("n1/p1")).count()
        };
        assert_eq!(
            [count_at("crashed", 1_000), count_at("booted", 1_100), count_at("crashed", 1_100)],
            [1; 3]
        );
        assert_eq!((count_at("probe", 1_100), count_at("booted", 1_200)), (effects, 1), "{side}");
    }
}

#[test]
fn network_faults_can_wait_for_seams() {
    let (_, lines) = run_with(json!([
        { "at": "1s", "for": "1s", "when": { "seam": "stored" }, "partition": { "isolate": { "node": 0 } } },
    ]));
    let began = lines.iter().find(|line| line.kind == "fault-began").unwrap();
    assert!(began.at_ns > SECOND && began.at_ns < 2 * SECOND);
    assert_eq!(lines.iter().filter(|line| line.kind == "fault-ended").count(), 1);
}

#[test]
fn overlapping_faults_of_one_process_do_not_end_each_other() {
    let (outcome, lines) = run_with(json!([
        { "at": "1s", "for": "900ms", "pause": { "target": { "node": 0, "part": "agent" }, "after_effects": 2 } },
        { "at": "1s", "for": "200ms", "pause": { "target": { "node": 0, "part": "agent" }, "after_effects": 0 } },
        { "at": "3s", "for": "1s", "power_loss": { "target": { "node": 3 } } },
        { "at": "3500ms", "for": "1s", "power_loss": { "target": { "node": 3 } } },
    ]));
    assert_eq!(outcome.counts.get("paused"), Some(&2), "each pause has an effect");
    let durable_on_disk = |ms| {
        let durable = between(&lines, &["durable"], ms);
        durable.iter().filter(|line| line.what.starts_with("on n3 ")).count()
    };
    assert_eq!(
        durable_on_disk([3_001, 4_500]),
        0,
        "the disk works again after the second power failure"
    );
    assert!(durable_on_disk([2_000, 3_000]) > 5 && durable_on_disk([4_600, 5_600]) > 5);
}

#[test]
fn the_partition_of_a_client_is_shown_as_a_partition() {
    let (outcome, _) =
        run_with(json!([{ "at": "1s", "for": "1s", "partition": { "isolate": { "client": 0 } } }]));
    assert!(outcome.highlights.iter().any(|shown| shown.what == "fault 0: partition ended"));
}

#[test]
fn a_fault_can_wait_for_a_first_start() {
    for side in ["before", "after"] {
        let (_, lines) = run_with(json!([{
            "at": "0s", "for": "1s", "when": { "seam": "first-start", "side": side },
            "power_loss": { "target": { "node": 1 } },
        }]));
        assert!(!between(&lines, &["crashed"], [0, 1]).is_empty(), "{side}");
        assert!(!between(&lines, &["booted"], [1_000, 1_100]).is_empty(), "{side}");
    }
}

#[test]
fn a_random_target_before_a_fixed_one_gets_a_warning() {
    let warning_count = |target: Value| {
        let mut scenario = base_scenario();
        scenario["faults"] = json!([{ "at": "1s", "crash": { "target": target } }]);
        prepare(false, scenario).warnings().len()
    };
    assert_eq!(warning_count(json!([{ "random": 1 }, { "node": 0 }])), 1);
    assert_eq!(warning_count(json!([{ "node": 0 }, { "random": 1 }])), 0);
}
