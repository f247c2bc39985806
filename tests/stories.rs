//! Tests of the stories of runs, and of the distributions of many seeds.

use crate::fixtures::{Folder, expect_exit, in_one_row, interregnum, json_of};
use interregnum::Exit;
use serde_json::json;

const FAILOVER: &str = "scenarios/leadership/failover.json";
const ROLLBACK: &str = "scenarios/recovery/worker-falls.json";
const SHOWCASE: &str = "leadership/new-session-frees-roles";
const BUG_MARK: &str = "← the planted bug acts";

fn output(args: &[&str]) -> String {
    expect_exit(args, Exit::Passed).0
}

/// Returns the rows of a terminal with 100 columns that a text fills.
fn row_count(text: &str) -> usize {
    text.lines().map(|line| line.chars().count().div_ceil(100).max(1)).sum()
}

fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        let (_, after) = rest.split_once(part).unwrap_or_else(|| panic!("no `{part}` in\n{text}"));
        rest = after;
    }
}

#[test]
fn a_pass_tells_its_story_on_one_screen() {
    let text = output(&["run", FAILOVER]);
    let moments = ["n0 loses power", "the session of n0 expires", "leads role 0 in e2, after 3.0"];
    assert_in_order(&text, &moments);
    assert_in_order(&text, &["━ n0 ━", "━ n1 ━", "n0 restarts", "✔ passed", "(12 not exercised)"]);
    assert!(row_count(&text) <= 26, "{text}");
    assert_eq!(output(&["replay", FAILOVER, "--steps"]), text);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_failure_folds_lower_layers_and_marks_the_planted_bug() {
    let text = output(&["replay", SHOWCASE, "--steps"]);
    let mark = format!("a new session of n0 replaces its open one  {BUG_MARK}");
    assert_in_order(&text, &["n0/service crashes", &mark, "may lead for another 2.978s"]);
    assert_eq!(text.matches(BUG_MARK).count(), 1, "{text}");
    assert!(row_count(&text) <= 24 && !text.contains("Accept") && !text.contains('@'), "{text}");
    assert!(output(&["replay", SHOWCASE, "--steps", "--verbose"]).contains("Accept"));
}

#[test]
fn a_sound_twin_has_a_story_and_keeps_its_exit_code() {
    let args = ["replay", "paxos/grants-below-promise", "--sound", "--steps"];
    let (text, _) = expect_exit(&args, Exit::Inconclusive);
    assert!(text.contains(" leads") && !text.contains(BUG_MARK), "{text}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_shortened_story_keeps_the_longest_time_without_a_leader() {
    let text = output(&["run", "scenarios/leadership/log-leader-crashes.json"]);
    let (_, longest) = text.split_once("Longest time without a leader: ").unwrap();
    let moment = format!("after {} without a leader", longest.split_once(" for role").unwrap().0);
    assert_in_order(&text, &[&moment, "--verbose"]);
}

#[test]
fn a_story_tells_when_two_nodes_have_a_role() {
    let text = output(&["run", "scenarios/paxos/deposed.json"]);
    let words = "n0 leads, after 456ms without a leader, while n1, which is paused, keeps the role";
    assert!(text.contains(words), "{text}");
}

#[test]
fn a_bug_of_the_operator_marks_no_step_of_a_node() {
    let text = output(&["replay", "paxos/off-when-chosen", "--steps"]);
    assert!(text.contains("are switched off") && !text.contains(BUG_MARK), "{text}");
}

#[test]
fn the_worst_seed_has_the_worst_value_and_its_story_is_in_the_report() {
    let folder = Folder::new();
    let text = output(&["run", FAILOVER, "--seeds", "3", "--out", &folder.arg("out")]);
    let line = text.lines().find(|line| line.contains("Longest time without a leader")).unwrap();
    let (_, worst) = line.split_once("worst ").unwrap();
    let (length, seed) = worst.trim_end_matches(')').split_once(" (seed ").unwrap();
    let moment = format!("after {length} without a leader");
    assert!(output(&["run", FAILOVER, "--seed", seed]).contains(&moment), "{line}");
    assert!(folder.read("out/index.html").contains(&moment), "{line}");
}

#[test]
fn an_outage_that_ends_in_the_calm_phase_is_measured_until_that_phase_and_marked() {
    let crash = json!({ "at": "1s", "crash": { "target": "all" } });
    let scenario = json!({ "version": 1, "title": "t", "system": "paxos", "duration": "2s", "faults": [crash] });
    let folder = Folder::with("s.json", scenario);
    let text = output(&["run", &folder.arg("s.json"), "--seeds", "2"]);
    let line = text.lines().find(|line| line.contains("Longest outage")).unwrap();
    assert!(line.contains("worst 99") || line.contains("worst 1s"), "{text}");
    assert!(in_one_row(&text).contains("clients still waited in 2 of 2 runs"), "{text}");
}

#[test]
fn a_comparison_varies_a_field_outside_of_the_settings() {
    let scenario = json!({
        "version": 1, "title": "t", "why": "w", "system": "paxos", "duration": "2s",
        "workload": { "clients": 1, "pause": "50ms" },
        "faults": [{ "at": "1s", "for": "300ms", "crash": { "target": { "node": 0 } } }, { "at": "1s", "for": "300ms", "crash": { "target": { "other_than": { "fault": 0 }, "random": 2 } } }],
    });
    let folder = Folder::with("a.json", &scenario);
    let over = "faults[1].for=300ms,800ms";
    let args =
        ["compare", &folder.arg("a.json"), "--over", over, "--seeds", "1", "--format", "json"];
    let rows = &json_of(&output(&args))["rows"];
    let worst = |row: usize| rows[row]["leaderless_ns"]["worst"].as_u64().unwrap();
    assert!(worst(0) < 800_000_000 && worst(1) >= 800_000_000, "{rows}");
}

#[test]
fn a_session_that_may_be_too_short_runs_with_a_warning() {
    let mut scenario = json_of(include_str!("../scenarios/leadership/three-regions.json"));
    scenario["settings"] = json!({ "session": "2500ms" });
    let folder = Folder::with("a.json", &scenario);
    let (_, text, error) = interregnum(&["scenario", "check", &folder.arg("a.json")]);
    assert!(in_one_row(&(text + &error)).contains("can lose a session of 2.5s"), "{error}");
    assert!(output(&["run", &folder.arg("a.json")]).contains("without a leader"));
}

#[test]
#[ignore = "runs all scenarios (.ci/nightly slow-tests)"]
fn each_pass_fits_one_screen_and_most_failures_do() {
    assert_in_order(
        &output(&["run", ROLLBACK]),
        &["n1 crashes", "rank 1 moves to n3", "lost steps: 6"],
    );
    let mut failure_rows = Vec::new();
    let listed = json_of(&output(&["scenario", "list", "scenarios", "--format", "json"]));
    for (index, listed) in listed["scenarios"].as_array().unwrap().iter().enumerate() {
        let path = listed["scenario"].as_str().unwrap();
        if listed["mutant"].is_string() {
            // All explanations together take a quarter of an hour.
            if index % 10 == 0 && !path.contains("/explore/") {
                failure_rows.push(row_count(&output(&["replay", path, "--steps"])));
            }
        } else if listed["chaos"] == false && listed["expect"]["observed"] == "held" {
            let text = output(&["run", path]);
            assert!(row_count(&text) <= 26, "{text}");
        }
    }
    failure_rows.sort_unstable();
    assert!(failure_rows[failure_rows.len() / 2] <= 24, "{failure_rows:?}");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "needs idle cores (.ci/run)"]
fn the_progress_of_a_campaign_moves_in_a_terminal() {
    let folder = Folder::new();
    // `script` runs a command in a pseudo-terminal.
    let line = r#"stty cols 100 rows 30; "$COMMAND" fuzz scenarios/leadership/failover.json --for 5s --jobs 1"#;
    let shown = std::process::Command::new("script")
        .args(["--quiet", "--return", "--command", line, "/dev/null"])
        .envs([
            ("COMMAND", env!("CARGO_BIN_EXE_interregnum")),
            ("SHELL", "/bin/sh"),
            ("TERM", "xterm"),
        ])
        .current_dir(folder.path())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&shown.stdout);
    assert!(shown.status.success(), "{text}");
    let status = regex_lite::Regex::new(r"(\d+)s left, (\d+) runs?, .*?0 findings").unwrap();
    let numbers =
        |found: regex_lite::Captures<'_>| [1, 2].map(|it| found[it].parse::<u64>().unwrap());
    let seen = Vec::from_iter(status.captures_iter(&text).map(numbers));
    let [first_left, first_runs] = seen[0];
    let [last_left, last_runs] = seen[seen.len() - 1];
    assert!(first_left > last_left && first_runs < last_runs, "{seen:?}");
}

#[test]
fn the_story_of_a_failure_names_the_write_that_a_power_failure_took() {
    let story = output(&["replay", "paxos-lease/host-acks-before-sync", "--steps"]);
    assert!(in_one_row(&story).contains("loses power: loses the unsynced write Start("), "{story}");
}

fn story_of(scenario: &serde_json::Value) -> String {
    output(&["run", &Folder::with("s.json", scenario).arg("s.json")])
}

fn row<'t>(text: &'t str, name: &str) -> &'t str {
    let start = format!("  {name} ");
    text.lines().find_map(|line| line.strip_prefix(&start)).unwrap().trim()
}

#[test]
fn repeated_pauses_are_folded_and_leave_room_for_the_cause_of_a_failover() {
    let text = story_of(&json!({
        "version": 1, "system": "leadership", "cluster": { "nodes": 3 }, "duration": "40s",
        "workload": { "roles": 1, "leaves": "0%" },
        "faults": [
            { "at": "5s", "for": "1s", "every": "5s", "pause": { "target": "holder" } },
            { "at": "27s", "power_loss": { "target": "holder" } },
        ],
    }));
    let pauses = "is paused, for 1s (6 more like it from 10s to 35s)";
    let totals =
        "Before the calm phase: 8 faults with an effect, 1 new leader, 8 outages of 11.7s.";
    assert_in_order(&text, &[pauses, "27.00s  n0 loses power", "leads role 0 in e2", totals]);
    assert_eq!(text.matches("is paused").count(), 1, "{text}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn each_listed_fault_is_told_and_a_long_run_ends_with_totals() {
    let text = output(&["run", "scenarios/leadership/rolling-restart.json"]);
    assert_in_order(
        &text,
        &["n0 loses", "n1 loses", "n2 loses", "n3 loses", "n4 loses", "Before the calm phase"],
    );
}

#[test]
fn a_node_that_halts_while_it_starts_is_down() {
    let text = story_of(&json!({
        "version": 1, "system": "paxos-lease", "cluster": { "nodes": 3 }, "duration": "8s",
        "faults": [
            { "at": "2s", "for": "4s", "dead_disk": { "target": { "node": 2 } } },
            { "at": "2s", "for": "100ms", "crash": { "target": { "node": 2 } } },
        ],
    }));
    assert_in_order(&text, &["n2 crashes, for 100ms", "n2 halts, for 3.9s"]);
    assert_eq!(row(&text, "n2").matches('░').count(), 35, "{text}");
}

#[test]
fn the_time_line_shows_the_sides_of_a_partition_and_no_more_outage_than_there_was() {
    let file = "scenarios/leadership/three-sites.json";
    let text = output(&["run", file]);
    let signs = ["n2", "n3", "n4"].map(|node| row(&text, node).chars().nth(15).unwrap());
    assert_eq!(signs, ['┄', '×', '┄'], "{text}");
    assert_in_order(
        &output(&["run", file, "--verbose"]),
        &["between n3 and all other nodes, for 10s", "`partition` from 5s ends"],
    );

    let results = json_of(&output(&["run", file, "--format", "json"]));
    let outcome = &results["scenarios"][0]["example"]["outcome"];
    let outages = outcome["latency"]["outages"].as_array().unwrap().iter();
    let outage_ns: u64 = outages.map(|outage| outage["lasted_ns"].as_u64().unwrap()).sum();
    let service = row(&text, "service");
    let column_ns = outcome["virtual_ns"].as_u64().unwrap() / service.chars().count() as u64;
    let columns_ns = |sign: char| service.matches(sign).count() as u64 * column_ns;
    assert!((columns_ns('·')..columns_ns('·') + columns_ns(':')).contains(&outage_ns), "{text}");
}

#[test]
fn the_labels_of_an_axis_have_one_unit() {
    let text = story_of(&json!({
        "version": 1, "system": "register", "duration": "200m", "workload": { "clients": 1, "pause": "60s" },
    }));
    assert_in_order(&text, &[" 1h ", " 2h ", " 3h"]);
}

#[test]
fn the_first_command_of_the_readme_fits_40_rows_and_names_no_ids() {
    let text = output(&["run", FAILOVER, ROLLBACK]);
    // The path of the report takes one more row.
    assert!(row_count(&text) < 40 && !text.contains("V7"), "{text}");
    let text = output(&["run", "scenarios/recovery/checkpoints.json"]);
    assert_in_order(&text, &["Not exercised: `", "`lagging nodes catch up"]);
    assert!(!text.contains("V7"), "{text}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_story_leaves_out_routine_and_does_not_put_a_rank_on_its_former_node() {
    let text = output(&["replay", "scenarios/election/leader-pauses-register.json", "--steps"]);
    assert!(!text.contains("the resource refuses"), "{text}");
    let text = output(&["replay", "scenarios/election/artemis-4344.json", "--steps"]);
    assert!(text.contains("the resource refuses"), "{text}");
    let text = output(&["run", "scenarios/recovery/shrinks-and-grows.json", "--verbose"]);
    assert_in_order(&text, &["rank 3 moves to n3", "rank 3 was slow while it ran on n2"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn evidence_marks_the_process_that_it_names() {
    let text = output(&["replay", "leadership/takes-over-longer-session", "--steps"]);
    assert!(text.contains("✘  0.145s  n0/client-2 gets Elected(role 0"), "{text}");
}

#[test]
fn a_reduced_run_marks_its_faults_and_says_which_scenario_the_other_seeds_have() {
    let (_, text, _) = interregnum(&["run", "docs/examples/random-failure.json"]);
    assert_in_order(&in_one_row(&text), &["With that scenario, ", "n0 crashes, for 25ms ← needed"]);
}

#[test]
fn a_failure_of_a_lease_shows_both_holders_and_their_clocks() {
    let slow_clock =
        json!({ "at": "0s", "clock_rate": { "target": { "node": 1 }, "ppm": -500_000 } });
    let cut = json!({ "at": "1s", "partition": { "isolate": { "node": 1 } } });
    let scenario = json!({
        "version": 1, "system": "paxos-lease", "cluster": { "nodes": 3 }, "duration": "10s",
        "workload": { "releases": "0%" }, "faults": [slow_clock, cut],
    });
    let (_, text, _) = interregnum(&["run", &Folder::with("s.json", scenario).arg("s.json")]);
    assert_in_order(&text, &["clock rate on n1", "n1 gets the lease", "clock of n1 runs 50% slow"]);
    let text = output(&["replay", "paxos-lease/held-from-accept", "--steps"]);
    assert!(text.contains("n0 gets Accepted") && text.contains("n1 gets Accepted"), "{text}");
}

/// Returns the told moments of a run, each with the words of its cause.
fn causes_in(system: &str, nodes: u8, faults: &serde_json::Value) -> Vec<(String, String)> {
    let scenario = json!({
        "version": 1, "system": system, "cluster": { "nodes": nodes }, "duration": "8s", "faults": faults,
    });
    let folder = Folder::with("s.json", scenario);
    let results = json_of(&interregnum(&["run", &folder.arg("s.json"), "--format", "json"]).1);
    let moments = results["scenarios"][0]["story"]["moments"].as_array().unwrap();
    let words = |moment: &serde_json::Value| moment["what"].as_str().unwrap().to_owned();
    let mut causes = Vec::new();
    for moment in moments {
        let cause =
            moment["cause"].as_u64().map(|it| words(&moments[usize::try_from(it).unwrap()]));
        causes.push((words(moment), cause.unwrap_or_default()));
    }
    causes
}

#[test]
fn a_harmless_fault_is_not_taken_for_the_cause() {
    let faults = json!([
        { "at": "2s", "for": "3s", "crash": { "target": { "nodes": [0, 1] } } },
        { "at": "2100ms", "for": "50ms", "pause": { "target": { "node": 2 } } },
    ]);
    let causes = causes_in("paxos", 3, &faults);
    let (_, cause) = causes.iter().find(|(what, _)| what.contains("without a leader")).unwrap();
    assert!(cause.contains("crash"), "{causes:?}");

    let faults = json!([
        { "at": "2s", "for": "5s", "clock_rate": { "target": "all", "ppm": 10 } },
        { "at": "3s", "for": "3s", "loss": { "target": "leader", "ratio": "100%" } },
        { "at": "3100ms", "for": "10ms", "pause": { "target": "all" } },
    ]);
    let causes = causes_in("paxos", 5, &faults);
    let (_, cause) = causes.iter().rfind(|(what, _)| what.contains("without a leader")).unwrap();
    assert!(cause.starts_with("loss on"), "{causes:?}");

    let faults = json!([{ "at": "1s", "duplication": { "target": "all", "ratio": "1%" } }]);
    let causes = causes_in("leadership", 3, &faults);
    assert!(causes.iter().any(|(what, cause)| what.ends_with("left)") && !cause.is_empty()));
}

#[test]
fn folded_faults_do_not_count_as_left_out() {
    let scenario = json!({
        "version": 1, "system": "paxos-lease", "cluster": { "nodes": 3 }, "duration": "20s",
        "workload": { "releases": "0%" },
        "faults": [
            { "at": "0s", "clock_rate": { "target": { "node": 1 }, "ppm": -500_000 } },
            { "at": "100ms", "every": "100ms", "for": "20ms", "delay": { "target": "all", "extra": "1ms" } },
            { "at": "100ms", "every": "200ms", "for": "10ms", "crash": { "target": { "node": 2 } } },
            { "at": "3s", "partition": { "isolate": { "node": 1 } } },
        ],
    });
    let folder = Folder::with("s.json", scenario);
    let (_, text, _) = interregnum(&["run", &folder.arg("s.json"), "--reduction", "0%"]);
    assert_in_order(&in_one_row(&text), &["42 more like it", "leaves out 22 other faults"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_step_of_a_bug_is_on_the_failing_node_and_a_crash_follows_the_step_that_it_waits_for() {
    let text = output(&["replay", "leadership/store-forgets", "--seed", "1", "--steps"]);
    assert_in_order(&text, &["n1/store restarts", BUG_MARK, "n1/store gets Act"]);
    let text = output(&["replay", "disk-paxos/forgets-its-ballot", "--seed", "1", "--steps"]);
    assert_in_order(&text, &["0.086s  n0 ends the read", "0.086s  n0 crashes"]);
}

#[test]
fn a_late_moment_keeps_its_seconds() {
    let scenario = json!({
        "version": 1, "system": "register", "workload": { "clients": 1, "pause": "10s" }, "duration": "21m",
        "faults": [{ "at": "1228s", "for": "20s", "crash": { "target": "all" } }],
    });
    let (_, text, _) = interregnum(&["run", &Folder::with("s.json", scenario).arg("s.json")]);
    assert!(text.contains("20m 28s  all nodes crash"), "{text}");
}
