//! Tests of the stories of runs, and of the distributions of many seeds.

use crate::fixtures::{Folder, in_one_row, interregnum, json_of};
use interregnum::Exit;
use serde_json::json;

const FAILOVER: &str = "scenarios/leadership/failover.json";
const ROLLBACK: &str = "scenarios/recovery/worker-falls.json";
const SHOWCASE: &str = "leadership/new-session-frees-roles";
const BUG_MARK: &str = "← the planted bug acts";

fn output(args: &[&str]) -> String {
    let (exit, text, error) = interregnum(args);
    assert_eq!(exit, Exit::Passed, "{text}{error}");
    text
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
    let moments = ["n0 loses power", "the session of n0 expires", "leads role 0 in e2, after 2.9"];
    assert_in_order(&text, &moments);
    assert_in_order(&text, &["━ n0 ━", "━ n1 ━", "n0 restarts", "Not exercised: SI4", "✔ passed"]);
    assert!(row_count(&text) <= 26, "{text}");
    assert_eq!(output(&["replay", FAILOVER, "--steps"]), text);
}

#[test]
fn a_failure_folds_lower_layers_and_marks_the_planted_bug() {
    let text = output(&["replay", SHOWCASE, "--steps"]);
    let mark = format!("a new session of n0 replaces its open one  {BUG_MARK}");
    assert_in_order(&text, &["n0/service crashes", &mark, "may lead for another 2.98s"]);
    assert_eq!(text.matches(BUG_MARK).count(), 1, "{text}");
    assert!(row_count(&text) <= 24 && !text.contains("Accept") && !text.contains('@'), "{text}");
    assert!(output(&["replay", SHOWCASE, "--steps", "--verbose"]).contains("Accept"));
}

#[test]
fn a_sound_twin_has_a_story_and_keeps_its_exit_code() {
    let (exit, text, _) =
        interregnum(&["replay", "paxos/ignores-reported-value", "--sound", "--steps"]);
    assert_eq!(exit, Exit::Inconclusive, "{text}");
    assert!(text.contains(" leads") && !text.contains(BUG_MARK), "{text}");
}

#[test]
fn a_shortened_story_keeps_the_longest_time_without_a_leader() {
    let text = output(&["run", "scenarios/leadership/no-quorum.json"]);
    assert_in_order(&text, &["after 17.6s without a leader", "This story leaves out"]);
}

#[test]
fn a_story_tells_when_two_nodes_have_a_role() {
    let text = output(&["run", "scenarios/paxos/deposed.json"]);
    assert!(text.contains("n3 leads, while n4 keeps the role too for 1.4"), "{text}");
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
fn a_distribution_has_the_whole_length_of_an_outage_that_ends_in_the_calm_phase() {
    let crash = json!({ "at": "1s", "crash": { "target": "all" } });
    let scenario = json!({ "version": 1, "title": "t", "system": "paxos", "duration": "2s", "faults": [crash] });
    let folder = Folder::with("s.json", scenario);
    let text = output(&["run", &folder.arg("s.json"), "--seeds", "2"]);
    let line = text.lines().find(|line| line.contains("Length of outages")).unwrap();
    let (_, worst) = line.split_once("worst ").unwrap();
    let (length, seed) = worst.trim_end_matches(')').split_once(" (seed ").unwrap();
    let story = output(&["run", &folder.arg("s.json"), "--seed", seed]);
    assert!(story.contains(&format!("after an outage of {length}")), "{line}\n{story}");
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
#[ignore = "runs all scenarios, so it runs every night"]
fn each_pass_fits_one_screen_and_most_failures_do() {
    assert_in_order(
        &output(&["run", ROLLBACK]),
        &["n1 crashes", "rank 1 moves to n3", "lost steps: 8"],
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
#[ignore = "needs idle cores"]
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
    assert!(in_one_row(&story).contains("loses power: loses the unsynced Start("), "{story}");
}
