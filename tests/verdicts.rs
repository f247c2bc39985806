//! Checks the verdicts on files of earlier versions, on changes of members that never happen, and on limits.

use crate::fixtures::{Folder, json_of};
use serde_json::{Value, json};

/// Returns a folder with the scenario `a.json`. Its system is `paxos` unless `fields` name another.
fn folder_with(mut fields: Value) -> Folder {
    fields["version"] = json!(1);
    fields["title"] = json!("t");
    fields.as_object_mut().unwrap().entry("system").or_insert(json!("paxos"));
    Folder::with("a.json", fields)
}

#[track_caller]
fn assert_ends(folder: &Folder, args: &str, code: i32, text: &str) {
    let (exit, printed, error) = folder.run(args);
    let output = printed + &error;
    assert!(exit == Some(code) && output.contains(text), "{args}: {exit:?}\n{output}");
}

#[test]
fn a_further_seed_shows_the_expected_failure() {
    let mut fields = json!({
        "system": "paxos-lease",
        "mutant": "paxos-lease/no-silence-after-restart",
        "chaos": { "for": "2s" },
        "expect": { "observed": "violated", "invariant": "L3" },
    });
    let results =
        json_of(&folder_with(fields.clone()).run("run a.json --seeds 0..50 --format json").1);
    let mut runs = results["runs"].as_array().unwrap().iter();
    let [own, next] = ["inconclusive", "passed"].map(|verdict| {
        runs.find(|run| run["verdict"] == verdict).unwrap()["seed"].as_str().unwrap()
    });
    fields["seed"] = json!(own);
    let folder = folder_with(fields);
    for jobs in [1, 3] {
        assert_ends(
            &folder,
            &format!("run a.json -j {jobs}"),
            0,
            &format!("seed {next} shows it now"),
        );
    }
    assert_ends(&folder, &format!("run a.json --seed {own}"), 1, "expects a failure");
}

#[test]
#[ignore = "makes 10,000 runs (.ci/nightly slow-tests)"]
fn the_search_for_a_seed_ends() {
    let folder = folder_with(json!({
        "system": "paxos-lease",
        "cluster": { "nodes": 1 },
        "duration": "10ms",
        "expect": { "observed": "violated" },
    }));
    assert_ends(&folder, "run a.json", 1, "after 10,000 further seeds");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_outdated_history_is_searched_again() {
    let mut fields = json_of(include_str!("../scenarios/audit/explore/election/no-fencing.json"));
    fields["choices"] = json!([{ "what": { "deliver": 60_000 } }]);
    assert_ends(&folder_with(fields), "run a.json", 0, "a new search");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_file_may_expect_the_consequence_of_a_planted_bug() {
    for (text, consequence, seed) in [
        (include_str!("../scenarios/audit/election/no-wait-after-start.json"), "L1", "0"),
        (include_str!("../scenarios/audit/recovery/keeps-its-newest.json"), "FS12", "9"),
    ] {
        let mut fields = json_of(text);
        fields["expect"]["invariant"] = json!(consequence);
        // With a seed that shows no such failure, `run` would search for one, which takes seconds.
        fields["seed"] = json!(seed);
        assert_ends(&folder_with(fields), "run a.json", 0, &format!("{consequence} violated"));
    }
}

#[test]
fn changes_that_are_never_complete_are_inconclusive() {
    for (members, reason, exit_of_one_run) in [
        (
            json!({ "spares": 1, "changes": [{ "at": "2s", "add": 1 }] }),
            "changes[0] had no effect",
            3,
        ),
        (json!({ "spares": 1, "random": 2 }), "random had no effect", 0),
    ] {
        let folder = folder_with(json!({
            "cluster": { "nodes": 4 },
            "workload": { "members": members },
            "faults": [{ "at": "0s", "crash": { "target": { "nodes": [1, 2] } } }],
            "duration": "4s",
        }));
        assert_ends(&folder, "run a.json", exit_of_one_run, "");
        assert_ends(&folder, "run a.json --seeds 0..4", 3, reason);
        assert_ends(&folder, "fuzz a.json --seeds 4", 3, reason);
        assert_ends(&folder, "compare a.json --over workload.clients=2,4 --seeds 0..4", 3, reason);
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_search_must_complete_the_changes_of_its_file() {
    let replace = |remove| json!({ "at": "1s", "add": 1, "remove": remove });
    let searched = replace(json!({ "node": 0 }));
    let mut switching_off = searched.clone();
    switching_off["switch_off"] = json!(true);
    for (changes, random, clients, code, text) in [
        (json!([searched]), 0, 1, 0, "member_changes"),
        (json!([searched]), 0, 0, 3, "inconclusive"),
        (json!([searched]), 1, 1, 3, "no random changes"),
        (json!([searched, { "at": "2s", "remove": { "node": 1 } }]), 0, 1, 3, "only the first"),
        (json!([switching_off]), 0, 1, 3, "switches no node off"),
        (json!([replace(json!("leader"))]), 0, 1, 3, "by their numbers"),
    ] {
        let folder = folder_with(json!({
            "cluster": { "nodes": 2 },
            "workload": { "members": { "spares": 1, "changes": changes, "random": random } },
            "explore": { "bounds": { "timers": 2, "clients": clients, "calls": clients } },
        }));
        assert_ends(&folder, "explore a.json", code, text);
    }
}

#[test]
fn a_failed_limit_has_a_trace() {
    for expect in
        [json!({ "unserved": "50ms" }), json!({ "at_most": { "max_ms_without_leader": 50 } })]
    {
        let folder = folder_with(json!({
            "faults": [{ "at": "1s", "for": "2s", "crash": { "target": "leader" } }],
            "duration": "4s",
            "expect": expect,
        }));
        assert_ends(&folder, "run a.json --out report", 1, "expected at most");
        assert!(folder.join("report/traces").is_dir());
        assert!(folder.read("report/index.html").contains("without the crash"));
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn pauses_of_clients_give_the_nodes_no_more_time() {
    let without_candidates = json!({
        "system": "election",
        "mutant": "election/idle-after-restart",
        "faults": [{ "at": "1s", "for": "1s", "crash": { "target": "all" } }],
        "duration": "3s",
    });
    // With a limited capacity, the accusations of this job are not judged, so it only stalls.
    let mut without_notices =
        json_of(include_str!("../scenarios/audit/recovery/host-drops-notices.json"));
    without_notices["cluster"]["per_message"] = json!("1us");
    for (mut fields, property) in [
        (without_candidates, "V11"),
        (
            json_of(include_str!("../scenarios/audit/paxos-lease/host-fires-timers-early.json")),
            "V10",
        ),
        (without_notices, "FL1"),
    ] {
        let [short, long] = ["1s", "1000s"].map(|pause| {
            fields["workload"] = json!({ "pause": pause });
            let results =
                json_of(&folder_with(fields.clone()).run("run a.json --seed 1 --format json").1);
            let violation = &results["runs"][0]["violation"];
            assert_eq!(violation["invariant"], property);
            violation["what"].as_str().unwrap().rsplit(';').next().unwrap().to_owned()
        });
        assert_eq!(short, long, "both name the same bound");
    }
}
