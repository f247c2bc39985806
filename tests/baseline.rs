//! Reports that begin with the changes since earlier results.

use crate::fixtures::{Folder, in_one_row, json_of};
use serde_json::{Value, json};
use std::fs;

fn failover() -> Value {
    let mut scenario = json_of(include_str!("../scenarios/leadership/failover.json"));
    scenario["settings"]["session"] = json!("3s");
    scenario["expect"] = json!({});
    scenario
}

/// Runs the files of a folder, and returns the exit code and the output in one row.
fn run(folder: &Folder, options: &str) -> (Option<i32>, String) {
    let (exit, text, error) = folder.run(&format!("run {options}"));
    (exit, in_one_row(&(text + &error)))
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_doubled_session_is_a_change_and_other_seeds_are_none() {
    let folder = Folder::with("s.json", failover());
    run(&folder, "s.json --seeds 0..10 --out old");
    let (exit, text) = run(&folder, "./s.json --seeds 20..30 --baseline old");
    assert!(exit == Some(0) && text.contains("No change in 1 scenario"), "{text}");

    let mut doubled = failover();
    doubled["settings"]["session"] = json!("6s");
    folder.write("s.json", doubled);
    let (exit, text) = run(&folder, "s.json --seeds 10..20 --baseline old --out new");
    assert!(exit == Some(0) && text.contains("a worse measure"), "{text}");
    folder.run("report new --baseline old --out again");
    for name in ["new/index.html", "new/summary.md", "again/index.html"] {
        let document = fs::read_to_string(folder.join(name)).unwrap();
        let change = document.find("a worse measure").expect(name);
        assert!(Some(change) < document.find("Exercised"), "{name}");
    }
}

#[test]
fn a_baseline_names_lost_tests_and_new_violations_and_may_be_its_own_folder() {
    let mut scenario =
        json_of(include_str!("../scenarios/audit/register/answers-after-one-copy.json"));
    scenario["expect"] = json!({});
    let bug = scenario["mutant"].take();
    let folder = Folder::with("s.json", &scenario);
    let (exit, text) = run(&folder, "s.json --baseline out --out out");
    assert!(exit == Some(0) && text.contains("the baseline cannot be read"), "{text}");

    let mut idle = scenario.clone();
    idle["workload"] = json!({ "writes": "0%", "swaps": "0%" });
    folder.write("s.json", idle);
    let (_, text) = run(&folder, "s.json --baseline out");
    assert!(text.contains("no longer exercised"), "{text}");

    scenario["mutant"] = bug;
    folder.write("s.json", scenario);
    let (exit, text) = run(&folder, "s.json --reduction 0% --baseline out --out out");
    assert!(exit == Some(1) && text.contains("newly violated"), "{text}");
    assert!(text.contains("failed; before: passed"), "{text}");
}

#[test]
#[ignore = "takes minutes (.ci/nightly long-tests)"]
fn other_seeds_seldom_show_a_change() {
    let folder = Folder::with("failover.json", failover());
    let mut swarm = json_of(include_str!("../scenarios/register/swarm.json"));
    swarm["chaos"]["for"] = json!("2s");
    folder.write("swarm.json", swarm);
    let mut quiet_count = 0;
    for trial in 0..=20 {
        let seeds = format!("{}..{}", 100 * trial, 100 * trial + 100);
        let (_, text) = run(
            &folder,
            &format!("failover.json swarm.json --seeds {seeds} --baseline out --out out"),
        );
        quiet_count += usize::from(text.contains("No change in 2 scenarios"));
    }
    println!("{quiet_count} of 20 trials show no change");
    assert!(quiet_count >= 19);
}

#[test]
fn a_baseline_of_another_system_is_not_compared_and_each_format_says_so() {
    let scenario = |system| json!({ "version": 1, "system": system, "duration": "1s" });
    let folder = Folder::with("s.json", scenario("paxos"));
    run(&folder, "s.json --out old");
    folder.write("s.json", scenario("register"));
    for format in ["human", "json", "junit"] {
        let (_, text) = run(&folder, &format!("s.json --baseline old --format {format}"));
        assert!(text.contains("has none of these scenarios"), "{text}");
    }
}
