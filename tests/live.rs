//! Tests with real processes: their recordings are checked like simulated runs, and changed recordings are detected.
#![cfg(target_os = "linux")]

use crate::fixtures::{Folder, in_one_row, json_of};
use crate::process;
use std::fs;
use std::time::Duration;

/// Runs a scenario with real processes. Returns the exit code and the results.
fn run_live(folder: &Folder, scenario: &str) -> (Option<i32>, serde_json::Value) {
    folder.write("scenario.json", scenario);
    let (exit, text, error) = folder.run("live scenario.json --out cluster --format json");
    assert!(error.is_empty() || exit != Some(2), "{error}");
    (exit, serde_json::from_str(&text).unwrap_or_else(|_| panic!("{text}\n{error}")))
}

/// Returns the number of these events in the run.
fn event_count(results: &serde_json::Value, name: &str) -> u64 {
    results["runs"][0]["counts"][name].as_u64().unwrap_or(0)
}

/// Returns the number of crashes in the tests. The nightly run sets a higher one.
fn crash_count() -> u64 {
    std::env::var("INTERREGNUM_KILLS").map_or(5, |kills| kills.parse().unwrap())
}

/// Returns a scenario in which up to three nodes crash at once, at irregular times. Each crash takes less than half a
/// second. The run goes on for about `quiet_ms` after the crashes.
fn crash_scenario(system: &str, more: &str, kills: u64, quiet_ms: u64) -> String {
    let fault = |number: u64| {
        let at = 800 + number * 450 + number * 7_919 % 301;
        let lasts = 20 + number * 104_729 % 400;
        let nodes = match number % 5 {
            2 => 2,
            4 => 3,
            _ => 1,
        };
        format!(
            r#"{{ "at": "{at}ms", "for": "{lasts}ms", "crash": {{ "target": {{ "random": {nodes} }} }} }}"#
        )
    };
    let faults: Vec<_> = (0..kills).map(fault).collect();
    let faults = faults.join(", ");
    let duration = quiet_ms + kills * 450;
    format!(
        r#"{{ "version": 1, "title": "t", "system": "{system}", "cluster": {{ "nodes": 3 }},
            "duration": "{duration}ms", {more} "faults": [{faults}] }}"#
    )
}

/// Runs a [`crash_scenario`], and returns its folder, exit code and results. A busy computer may do too little in that time.
/// So a run that neither passes nor violates a property is repeated with a longer quiet end.
fn run_with_crashes(
    system: &str,
    more: &str,
    kills: u64,
) -> (Folder, Option<i32>, serde_json::Value) {
    // After the last restart, the nodes of the lease are silent for a grant, and then each waits for a random time.
    let mut quiet_ms = if system == "paxos-lease" { 7_000 } else { 3_000 };
    loop {
        let folder = Folder::new();
        let (exit, results) = run_live(&folder, &crash_scenario(system, more, kills, quiet_ms));
        if exit == Some(0) || results["runs"][0]["observed"] != "held" || quiet_ms > 20_000 {
            return (folder, exit, results);
        }
        quiet_ms *= 3;
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn killed_nodes_restart_and_no_acknowledged_write_is_lost() {
    let (folder, exit, results) = run_with_crashes("paxos", "", crash_count());
    assert_eq!(exit, Some(0), "{results:#}");
    assert!(event_count(&results, "crashed") >= crash_count(), "{results:#}");
    assert!(event_count(&results, "served") > 0);
    let page = folder.read("cluster/report/index.html");
    assert!(page.contains("no acknowledged write is lost"));
    assert!(page.contains("can lose unsynced writes"));
    assert!(page.contains("of real time") && !page.contains("virtual"));

    // The same recording gives the same fingerprint. A changed recording is refused.
    let judge = || folder.run("judge cluster --format json");
    assert_eq!(json_of(&judge().1)["runs"][0]["fingerprint"], results["runs"][0]["fingerprint"]);
    let path = folder.join("cluster/n1/recording/00000001");
    let recorded = fs::read(&path).unwrap();
    let mut changed = recorded.clone();
    changed[recorded.len() / 2] ^= 1;
    fs::write(&path, &changed).unwrap();
    let (exit, _, error) = judge();
    assert_eq!(exit, Some(2));
    assert!(error.contains("00000001: damaged at byte "), "{error}");
    // A recording may end early. But here, other nodes have received messages that the cut node did not record sending.
    fs::write(&path, &recorded[..recorded.len() / 2]).unwrap();
    let (exit, text, _) = judge();
    assert_eq!(exit, Some(1), "{text}");
    assert!(text.contains("repeatable"), "{text}");
    // This version does not know the behaviour of a later one.
    let mut settings = json_of(&folder.read("cluster/cluster.json"));
    settings["protocol_revision"] = 999.into();
    folder.write("cluster/cluster.json", settings);
    let (exit, _, error) = judge();
    assert!(exit == Some(2) && error.contains("a later version has made"), "{error}");
}

/// Returns a scenario of three nodes with these faults. Each has a time, a length and its other fields.
fn fault_scenario(system: &str, faults: &[(&str, &str, &str)]) -> String {
    let fault =
        |(at, lasts, rest): &(_, _, _)| format!(r#"{{ "at": "{at}", "for": "{lasts}", {rest} }}"#);
    let faults = faults.iter().map(fault).collect::<Vec<_>>().join(", ");
    format!(
        r#"{{ "version": 1, "title": "t", "system": "{system}", "cluster": {{ "nodes": 3 }},
            "duration": "7s", "expect": {{ "at_least": {{ "served": 1 }} }}, "faults": [{faults}] }}"#
    )
}

/// Checks that all invariants held. On a busy computer, the counts may be too low, or there may be no leader to hit. Then the
/// run is inconclusive.
fn assert_held(exit: Option<i32>, results: &serde_json::Value) {
    let run = &results["runs"][0];
    assert_eq!(run["observed"], "held", "{results:#}");
    let reasons = run["reasons"].as_array().unwrap();
    let is_due_to_load = |reason: &serde_json::Value| {
        let reason = reason.as_str().unwrap();
        reason == "no client was answered"
            || reason.starts_with("too few ")
            || reason.ends_with("it found no node to hit")
    };
    assert!(reasons.iter().all(is_due_to_load), "{results:#}");
    assert_eq!(exit, Some(if reasons.is_empty() { 0 } else { 3 }), "{results:#}");
}

/// Runs a scenario until the fault with this number hits a process within a second of its time `at`, five times at most. On
/// a busy computer, no process may have the targeted role by then.
fn run_until_hit(scenario: &str, number: usize, at: Duration) -> serde_json::Value {
    let run = |_| {
        let (exit, results) = run_live(&Folder::new(), scenario);
        assert_held(exit, &results);
        results
    };
    let is_hit = |results: &serde_json::Value| {
        let hit_at = results["runs"][0]["scripted"][number]["at_ns"].as_u64().unwrap();
        !listed_faults(results)[number].1.is_empty()
            && Duration::from_nanos(hit_at) < at + Duration::from_secs(1)
    };
    (0..5).map(run).find(is_hit).expect("a fault that hits a role")
}

/// Returns the kind and the target of each fault that the report lists. Each must have begun.
fn listed_faults(results: &serde_json::Value) -> Vec<(&str, &str)> {
    let faults = results["runs"][0]["scripted"].as_array().unwrap();
    assert!(faults.iter().all(|fault| fault["at_ns"].is_u64()), "{faults:?}");
    let fields = faults.iter().map(|fault| (fault["kind"].as_str(), fault["whom"].as_str()));
    fields.map(|(kind, whom)| (kind.unwrap(), whom.unwrap())).collect()
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn paxos_survives_partitions_and_pauses() {
    let folder = Folder::new();
    let scenario = fault_scenario(
        "paxos",
        &[
            ("1s", "1500ms", r#""partition": { "isolate": { "node": 0 } }"#),
            ("1500ms", "1500ms", r#""pause": { "target": { "fault": 0 } }"#),
            ("3500ms", "500ms", r#""pause": { "target": { "nodes": [1, 2] } }"#),
            ("4s", "500ms", r#""power_loss": { "target": { "node": 1 } }"#),
            ("4s", "1s", r#""partition": { "shape": "chained" }"#),
        ],
    );
    let (exit, results) = run_live(&folder, &scenario);
    assert_held(exit, &results);
    assert!(event_count(&results, "crashed") >= 1, "{results:#}");
    let faults = listed_faults(&results);
    let expected = [
        ("partition", "between n0 and n1, n2"),
        ("pause", "n0"),
        ("pause", "n1, n2"),
        ("power_loss", "n1"),
    ];
    assert_eq!(faults[..4], expected);
    assert_eq!(faults[4].0, "partition");
    let caveats = results["runs"][0]["caveats"].to_string();
    for part in ["liveness is not judged", "the effect of each fault is not judged"] {
        assert!(caveats.contains(part), "{caveats}");
    }
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn register_survives_lost_messages_and_bad_disks() {
    let folder = Folder::new();
    let delay = r#""extra": { "min": "1ms", "mean": "20ms" }"#;
    let scenario = fault_scenario(
        "register",
        &[
            ("500ms", "5s", r#""duplication": { "ratio": "20%" }"#),
            ("500ms", "5s", &format!(r#""hold": {{ "ratio": "10%", {delay} }}"#)),
            ("1s", "1s", r#""partition": { "from": { "node": 0 }, "to": { "node": 1 } }"#),
            ("1500ms", "1s", r#""pause": { "target": { "node": 2 } }"#),
            ("2s", "1s", r#""loss": { "ratio": "30%", "only": { "links": "nodes" } }"#),
            ("3s", "500ms", r#""disk_error": { "target": { "node": 0 }, "ratio": "100%" }"#),
            ("4s", "500ms", r#""hung_disk": { "target": { "node": 1 } }"#),
            ("4500ms", "500ms", &format!(r#""slow_disk": {{ "target": "all", {delay} }}"#)),
        ],
    );
    let (exit, results) = run_live(&folder, &scenario);
    assert_held(exit, &results);
    // Only the failing disk ends a process, which then starts again.
    assert!(event_count(&results, "crashed") >= 1, "{results:#}");
    let kinds: Vec<_> = listed_faults(&results).into_iter().map(|(kind, _)| kind).collect();
    let expected = [
        "duplication",
        "hold",
        "partition",
        "pause",
        "loss",
        "disk_error",
        "hung_disk",
        "slow_disk",
    ];
    assert_eq!(kinds, expected);
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn single_processes_and_roles_can_be_hit() {
    let scenario = fault_scenario(
        "leadership",
        &[
            ("2s", "500ms", r#""crash": { "target": { "holder": { "role": 0 } } }"#),
            ("4s", "500ms", r#""crash": { "target": { "node": 1, "part": "service" } }"#),
            ("5s", "500ms", r#""power_loss": { "target": { "node": 2 } }"#),
        ],
    );
    let results = run_until_hit(&scenario, 0, Duration::from_secs(2));
    let targets: Vec<_> = listed_faults(&results).into_iter().map(|(_, whom)| whom).collect();
    assert!(targets[0].contains("/client-"), "{targets:?}");
    assert_eq!(targets[1..], ["n1/service", "n2"]);
    // The leader of the role, another process, and the four of a node.
    assert_eq!(event_count(&results, "crashed"), 1 + 1 + 4, "{results:#}");
    assert!(event_count(&results, "told-exit") >= 3, "{results:#}");
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn wrong_clocks_and_paused_leaders_do_not_give_two_leaders() {
    let scenario = fault_scenario(
        "election",
        &[
            ("500ms", "5s", r#""clock_rate": { "target": { "node": 0 }, "ppm": 200 }"#),
            ("500ms", "5s", r#""clock_rate": { "target": { "nodes": [1, 2] }, "ppm": -200 }"#),
            ("1s", "4s", r#""clock_step": { "target": { "node": 1 }, "forward": "1h" }"#),
            ("3s", "2s", r#""pause": { "target": "leader" }"#),
            ("5s", "1s", r#""slow": { "target": { "node": 0 }, "times": 10 }"#),
        ],
    );
    let results = run_until_hit(&scenario, 3, Duration::from_secs(3));
    // Six changes of rates and two steps. The computer may set its clock, too.
    assert!(event_count(&results, "clock-changed") >= 8, "{results:#}");
    // Node 0 has a second process, the resource.
    let paused_count = if listed_faults(&results)[3].1 == "n0" { 2 } else { 1 };
    assert_eq!(event_count(&results, "paused"), paused_count, "{results:#}");
}

/// Planted bugs, and the property that catches each on real computers. Normal runs try only the first of each system.
const PLANTED: [(&str, &str); 11] = [
    ("paxos/promise-not-durable", "A1"),
    ("paxos-lease/minority-quorum", "L2"),
    ("register/answers-before-sync", "RI5"),
    ("paxos/accepted-not-durable", "A1"),
    ("paxos/acknowledges-early", "A5"),
    ("paxos/minority-quorum", "A5"),
    ("paxos-lease/held-from-accept", "L2"),
    ("paxos-lease/no-silence-after-restart", "L3"),
    ("register/answers-after-one-copy", "RI5"),
    ("register/late-answers-count", "RI5"),
    ("register/minority-quorum", "RI5"),
];

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn planted_bugs_of_paxos_are_caught_by_their_properties() {
    assert_planted_bugs_are_caught("paxos");
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn planted_bugs_of_the_lease_are_caught_by_their_properties() {
    assert_planted_bugs_are_caught("paxos-lease");
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn planted_bugs_of_the_register_are_caught_by_their_properties() {
    assert_planted_bugs_are_caught("register");
}

fn assert_planted_bugs_are_caught(system: &str) {
    let mut bugs = PLANTED.to_vec();
    bugs.retain(|(bug, _)| bug.split('/').next() == Some(system));
    assert!(!bugs.is_empty(), "{system}");
    if crash_count() <= 5 {
        bugs.truncate(1);
    }
    for (bug, property) in bugs {
        let settings =
            if system == "paxos-lease" { r#""settings": { "grant": "1s" },"# } else { "" };
        let expect = format!(
            r#"{settings} "mutant": "{bug}", "expect": {{ "observed": "violated", "invariant": "{property}" }},"#
        );
        let run = || run_with_crashes(system, &expect, 8);
        // Real timing decides if another property catches the bug first.
        let is_overtaken = |results: &serde_json::Value| {
            results["runs"][0]["reasons"].to_string().contains("before the expected property")
        };
        let mut runs = std::iter::repeat_with(run).take(5);
        let (_, exit, results) = runs.find(|(_, _, results)| !is_overtaken(results)).expect(bug);
        assert_eq!(exit, Some(0), "{bug}: {:#}", results["runs"][0]["reasons"]);
        assert_eq!(results["runs"][0]["violation"]["invariant"], property, "{bug}");
    }
}

#[test]
fn scenarios_for_the_simulator_only_are_refused() {
    let folder = Folder::new();
    for (system, second_fault, expected) in [
        (
            "paxos",
            r#""torn_write": { "target": "all" }"#,
            "faults[1]: `torn_write` is only simulated",
        ),
        ("paxos", r#""reads_only": {}"#, "faults[1]: `reads_only` is only simulated"),
        (
            "paxos",
            r#""crash": { "target": "all", "after_effects": 1 }"#,
            "faults[1]: `after_effects` is only simulated",
        ),
        (
            "paxos",
            r#""loss": { "ratio": "1%", "only": { "links": "clients" } }"#,
            "faults[1]: `only.links` is only simulated",
        ),
        (
            "recovery",
            r#""crash": { "target": "all" }"#,
            "the system `recovery` runs only in the simulator",
        ),
    ] {
        let faults = [("1s", "1s", r#""pause": { "target": "all" }"#), ("2s", "1s", second_fault)];
        let scenario = fault_scenario(system, &faults);
        folder.write("scenario.json", scenario);
        let (_, error) = folder.expect_exit("live scenario.json --out cluster", 2);
        assert!(error.contains(expected), "{error}");
        assert!(!folder.join("cluster").exists());
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn each_kind_of_nodes_runs_its_own_machine() {
    let folder = Folder::new();
    let run = |arguments: &str| {
        let program = process::toy_path().with_file_name("kinds");
        let mut command = process::piped(program);
        process::run(command.current_dir(folder.path()).args(arguments.split(' ')))
    };
    for system in ["commit", "partly"] {
        let scenario = format!(
            r#"{{ "version": 1, "system": "{system}", "duration": "4s", "faults": [
                {{ "at": "1s", "for": "300ms", "crash": {{ "target": "coordinator" }} }},
                {{ "at": "2s", "for": "300ms", "crash": {{ "target": {{ "node": 2 }} }} }}
            ] }}"#
        );
        folder.write(&format!("{system}.json"), scenario);
    }
    let (exit, text, error) = run("live commit.json --out cluster --format json");
    assert_eq!(exit, Some(0), "{text}{error}");
    let results = json_of(&text);
    assert!(event_count(&results, "crashed") >= 2 && event_count(&results, "served") > 0, "{text}");
    let (_, again, _) = run("judge cluster --format json");
    assert_eq!(json_of(&again)["runs"][0]["fingerprint"], results["runs"][0]["fingerprint"]);
    let (exit, _, error) = run("live partly.json --out other");
    assert!(
        exit == Some(2) && in_one_row(&error).contains("the kind of n1 is not hosted"),
        "{error}"
    );
}
