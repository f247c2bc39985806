//! Tests of the options of `replay` that ask about one time, field or event.

use crate::fixtures::{Folder, expect_exit, in_one_row, interregnum, json_of};
use interregnum::Exit;
use serde_json::{Value, json};

/// Each message takes 10 ms, and n0 is down from the second 2 to the second 3.
fn scenario() -> Folder {
    let scenario = json!({
        "version": 1, "system": "paxos", "cluster": { "nodes": 3 }, "duration": "4s",
        "network": { "delay": { "min": "10ms", "mean": "10ms" } },
        "workload": { "clients": 1 },
        "faults": [{ "at": "2s", "for": "1s", "crash": { "target": { "node": 0 } } }],
    });
    Folder::with("a.json", &scenario)
}

fn replay(folder: &Folder, options: &[&str]) -> String {
    let file = folder.arg("a.json");
    expect_exit(&[&["replay", &file], options].concat(), Exit::Passed).0
}

fn trace(folder: &Folder, until: &str) -> Vec<Value> {
    let text = replay(folder, &["--format", "json", "--until", until]);
    text.lines().map(json_of).filter(|line| line.get("kind").is_some()).collect()
}

#[test]
fn a_snapshot_has_the_processes_messages_and_faults_of_its_time() {
    let folder = scenario();
    let during = replay(&folder, &["--at", "2500ms"]);
    for part in
        ["n0 is down", "n1 runs; Round is due in", "Faults in force:\n  since 2s: crash on n0"]
    {
        assert!(during.contains(part), "no `{part}` in {during}");
    }
    let after = replay(&folder, &["--at", "3500ms", "--node", "n0"]);
    assert!(after.contains("n0 runs") && after.contains("Faults in force: none"), "{after}");
    assert!(!after.contains("n1 runs"), "{after}");

    // Without loss, each message that was sent and not delivered is on its way.
    let mut total = 0;
    for time in ["1000ms", "1011ms", "1022ms", "1033ms"] {
        let lines = trace(&folder, time);
        let count = |kind: &str| lines.iter().filter(|line| line["kind"] == kind).count();
        let on_their_way = replay(&folder, &["--at", time]).matches(" ago: ").count();
        assert_eq!(on_their_way, count("sent") - count("delivered"), "at {time}");
        total += on_their_way;
    }
    assert!(total > 0);
}

#[test]
fn a_paused_process_keeps_its_timer() {
    let pause = json!({ "at": "1s", "for": "1s", "pause": { "target": { "node": 0 } } });
    let scenario = json!({ "version": 1, "system": "paxos", "duration": "3s", "faults": [pause] });
    let text = replay(&Folder::with("a.json", &scenario), &["--at", "1900ms", "--node", "n0"]);
    assert!(text.contains("n0 is paused; Round is due\n"), "{text}");
}

#[test]
fn a_snapshot_names_a_write_until_it_is_durable() {
    let folder = scenario();
    let lines = trace(&folder, "1s");
    let durable = lines.iter().rfind(|line| line["kind"] == "durable").unwrap();
    let at_ns = durable["at_ns"].as_u64().unwrap();
    let node = durable["process"].as_str().unwrap();
    let has_write = |at_ns: u64| {
        replay(&folder, &["--at", &format!("{at_ns}ns"), "--node", node])
            .contains("unsynced writes")
    };
    assert_eq!([has_write(at_ns - 1), has_write(at_ns)], [true, false]);
}

#[test]
fn the_history_of_a_field_has_only_its_changes() {
    let folder = scenario();
    let text = in_one_row(&replay(&folder, &["--field", "promised", "--node", "n1"]));
    assert!(text.contains("n1 gets Prepare") || text.contains("sends Prepare"), "{text}");
    assert!(text.matches("event ").count() < 10 && !text.contains(": n2 "), "{text}");
    assert_eq!(text.matches("event ").count(), 1 + text.matches("[promised").count(), "{text}");

    let (exit, _, error) = interregnum(&["replay", &folder.arg("a.json"), "--field", "promisd"]);
    assert!(exit == Exit::Usage && error.contains("did you mean `promised`?"), "{error}");
}

#[test]
fn the_cause_of_a_delivery_is_the_step_of_its_sender() {
    let folder = scenario();
    let lines = trace(&folder, "1s");
    let delivery = lines.iter().rfind(|line| line["kind"] == "delivered").unwrap();
    let text = replay(&folder, &["--cause", &delivery["event"].to_string()]);
    let steps = Vec::from_iter(text.lines().filter(|line| line.starts_with("  event ")));
    let [.., sending, last] = steps[..] else { panic!("{text}") };
    let [receiver, sender] = ["process", "peer"].map(|field| delivery[field].as_str().unwrap());
    assert!(last.starts_with(&format!("  event {}, ", delivery["event"])), "{text}");
    assert!(last.contains(&format!(": {receiver} gets ")), "{text}");
    assert!(sending.contains(&format!(": {sender} ")), "{text}");

    let (exit, _, error) = interregnum(&["replay", &folder.arg("a.json"), "--cause", "9999999"]);
    assert!(exit == Exit::Usage && error.contains("there is no event 9999999"), "{error}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn branches_fail_only_with_the_bug_and_more_often_the_later_they_begin() {
    let bug = "register/reader-never-recovers";
    let (_, json, _) = interregnum(&["replay", bug, "--format", "json", "--quiet"]);
    let failed_at_ns = json_of(&json)["run"]["violation"]["at_ns"].as_u64().unwrap();
    let failing = |at_ns: u64, further: &[&str]| -> u32 {
        let at = format!("{at_ns}ns");
        let options = ["replay", bug, "--branch", &at, "--branches", "6"];
        let (_, text, error) = interregnum(&[&options, further].concat());
        let count =
            text.strip_suffix(" of 6 continuations.\n").and_then(|it| it.rsplit(' ').next());
        count.unwrap_or_else(|| panic!("{text}{error}")).parse().unwrap()
    };
    assert_eq!(failing(failed_at_ns - 1, &[]), 6);
    assert!(failing(0, &[]) < 6);
    assert_eq!(failing(failed_at_ns - 1, &["--sound"]), 0);
}
