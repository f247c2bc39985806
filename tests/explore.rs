//! Tests of `interregnum explore`: results, messages, stored histories and refused scenarios.

use crate::fixtures::{Folder, json_of};
use crate::process::Ended;
use serde_json::{Value, json};
use std::fmt::Display;
use std::fs;

/// Searches a scenario. Returns the exit code and the result in JSON.
fn search(scenario: &Value, options: &str) -> (Option<i32>, Value) {
    search_in(&Folder::with("model.json", scenario), options)
}

fn search_in(folder: &Folder, options: &str) -> (Option<i32>, Value) {
    let (exit, text, error) =
        folder.run(&format!("explore model.json --format json --quiet {options}"));
    assert!(!text.is_empty(), "{error}");
    (exit, json_of(&text)["models"][0].clone())
}

/// Runs a subcommand on a scenario. Returns the exit code, standard output and standard error.
fn run_on(subcommand: &str, scenario: impl Display) -> Ended {
    Folder::with("model.json", scenario).run(&format!("{subcommand} model.json"))
}

/// Searches for these planted bugs of `paxos`, or for all. Each must be found.
fn assert_found(bugs: &[&str], options: &str) {
    let bugs: String = bugs.iter().map(|bug| format!(" --mutant paxos/{bug}")).collect();
    let (exit, text, error) =
        Folder::new().run(&format!("audit paxos --explore --quiet {options}{bugs}"));
    assert_eq!((exit, text + &error), (Some(0), String::new()), "{options}");
}

fn two_nodes() -> Value {
    json!({
        "version": 1, "title": "t", "system": "paxos", "cluster": { "nodes": 2 },
        "explore": {
            "bounds": { "timers": 1, "active": 1, "clients": 1, "calls": 1 }, "states": 21,
            "unreduced": 1116
        }
    })
}

fn with_planted_bug(planted_bug: &str) -> Value {
    let mut scenario = two_nodes();
    scenario["mutant"] = json!(planted_bug);
    scenario["expect"] = json!({ "observed": "violated", "invariant": "A5" });
    scenario["cluster"]["nodes"] = json!(3);
    scenario["explore"]["states"] = Value::Null;
    scenario["explore"]["unreduced"] = Value::Null;
    scenario
}

#[test]
fn a_complete_search_has_the_number_of_states_in_its_file() {
    let (exit, result) = search(&two_nodes(), "");
    assert_eq!(
        (exit, &result["verdict"], &result["complete"]),
        (Some(0), &json!("passed"), &json!(true))
    );
    assert_eq!((&result["states"], &result["covered"]["calls"]), (&json!(21), &json!(1)));
    let (exit, all) = search(&two_nodes(), "--unreduced");
    assert_eq!((exit, &all["states"]), (Some(0), &json!(1116)));
    let (exit, deep) = search(&two_nodes(), "--deep --jobs 1");
    assert_eq!((exit, &deep["distinct"]), (Some(0), &result["distinct"]));
}

#[test]
fn a_search_with_other_bounds_than_its_file_fails() {
    let mut fewer = two_nodes();
    fewer["explore"]["bounds"]["timers"] = json!(0);
    let (exit, result) = search(&fewer, "");
    assert_eq!((exit, &result["verdict"]), (Some(1), &json!("failed")));
    let reason = result["reason"].as_str().unwrap();
    assert!(reason.contains("expected 21"), "{reason}");
}

#[test]
fn a_failure_is_printed_before_the_next_search() {
    let mut scenario = with_planted_bug("paxos/minority-quorum");
    scenario["expect"] = json!({});
    let folder = Folder::with("a.json", &scenario);
    folder.write("b.json", scenario);
    let (all, printed) = folder.expect_exit("explore .", 1);
    let [failure, command] = printed.lines().collect::<Vec<_>>()[..] else { panic!("{printed}") };
    assert!(failure.contains("a.json: A5"), "{failure}");
    assert!(command.ends_with("a.json") && all.contains(command), "{command}");
}

#[test]
fn a_search_that_exercises_no_property_is_inconclusive() {
    let (_, result) = search(&two_nodes(), "");
    let times = |result: &Value, property: &str| result["exercised"][property].as_u64().unwrap();
    assert!(times(&result, "A9") > 0, "{}", result["exercised"]);
    assert_eq!(times(&result, "A6"), 0, "there are no snapshots");
    assert!(result["exercised"].get("V1").is_none(), "a search checks no liveness");
    let mut still = two_nodes();
    still["cluster"]["nodes"] = json!(1);
    still["explore"] = json!({ "bounds": {} });
    let (exit, result) = search(&still, "");
    assert_eq!((exit, &result["verdict"]), (Some(3), &json!("inconclusive")));
    assert_eq!((times(&result, "A9"), &result["complete"]), (0, &json!(true)));
    let (_, printed, _) = run_on("explore", still);
    assert!(
        printed.contains("    not exercised: A1, ") && printed.contains("no invariant was"),
        "{printed}"
    );
}

#[test]
fn an_incomplete_search_is_inconclusive() {
    let (exit, result) = search(&two_nodes(), "--depth 3");
    assert_eq!((exit, &result["verdict"]), (Some(3), &json!("inconclusive")));
    assert_eq!(result["complete"], json!(false));
    assert!(result["cut_by_depth"].as_u64() > Some(0));
}

#[test]
fn a_limit_on_states_does_not_depend_on_the_threads() {
    let [one, other] = [1, 3].map(|jobs| {
        let (exit, result) = search(&two_nodes(), &format!("--states 10 --jobs {jobs}"));
        assert_eq!(
            (exit, &result["reason"]),
            (Some(3), &json!("it reached the limit of `--states`"))
        );
        result["states"].clone()
    });
    assert_eq!(one, other);
    assert_eq!(search(&two_nodes(), "--states 21").0, Some(0));
}

#[test]
fn a_stored_counterexample_can_be_replayed_and_run() {
    let scenario = with_planted_bug("paxos/minority-quorum");
    let folder = Folder::with("model.json", &scenario);
    let (exit, result) = search_in(&folder, "--out out");
    assert_eq!((exit, &result["verdict"]), (Some(0), &json!("passed")));
    let violation = &result["violation"];
    let states = &result["states"];
    assert_eq!(violation["invariant"], json!("A5"));
    assert_eq!(result["depth"], violation["choices"].as_array().unwrap().len());
    let (_, alone) = search(&scenario, "--jobs 1");
    assert_eq!((&alone["violation"], &alone["states"]), (violation, states));
    let history = fs::read_dir(folder.join("out/histories")).unwrap().next().unwrap();
    let history = format!("out/histories/{}", history.unwrap().file_name().display());
    assert_eq!(result["again"], json!(format!("interregnum replay {history} --seed 0")));
    let (printed, _) = folder.expect_exit(&format!("replay {history} --seed 0 --quiet"), 0);
    assert!(
        printed.contains("A5") && printed.contains(violation["what"].as_str().unwrap()),
        "{printed}"
    );
    folder.expect_exit(&format!("run {history} --out report --quiet"), 0);
    let page = folder.read("report/index.html");
    assert!(page.contains(r#"id="step1""#), "the report shows the events as for any run");
}

#[test]
fn a_counterexample_with_shared_disks_marks_the_planted_bug() {
    let history = include_str!("../scenarios/audit/explore/disk-paxos/commits-in-phase-1.json");
    let (_, printed, error) = run_on("replay --seed 0", history);
    assert!(printed.contains("← the planted bug acts"), "{printed}{error}");
}

#[test]
fn a_history_that_no_longer_applies_is_inconclusive() {
    let mut scenario = two_nodes();
    scenario["choices"] = json!([{ "what": { "deliver": 60_000 } }]);
    let (exit, printed, _) = run_on("run", scenario);
    assert_eq!(exit, Some(3), "{printed}");
    assert!(printed.contains("choice 1 is not possible"), "{printed}");
}

#[test]
fn a_system_that_reads_a_clock_cannot_be_searched() {
    let mut leases = two_nodes();
    leases["settings"] = json!({ "lease": {} });
    let (exit, _, printed) = run_on("explore", leases);
    assert_eq!(exit, Some(2));
    assert!(printed.contains("n0 reads a clock"), "{printed}");
}

#[test]
fn mistakes_in_the_explore_block_are_reported_with_their_line() {
    for (text, wrong) in [
        (r#"{ "bounds": { "crashes": 31, "active": 9 } }"#, "explore.bounds.active"),
        (r#"{ "bounds": {}, "depth": 0 }"#, "explore.depth"),
        (r#"{ "bounds": {}, "at_least": { "A99": 1 } }"#, "unknown invariant `A99`"),
    ] {
        let lines = "{ \"version\": 1, \"title\": \"t\", \"system\": \"paxos\",\n\"explore\": ";
        let (exit, _, printed) = run_on("scenario check", format!("{lines}{text}\n}}"));
        assert_eq!(exit, Some(2), "{printed}");
        assert!(printed.contains(wrong) && printed.contains("model.json:2:"), "{printed}");
    }
    let mut host = two_nodes();
    host["mutant"] = json!("paxos/host-drops-facts");
    let (exit, _, printed) = run_on("explore", host);
    assert_eq!(exit, Some(2));
    assert!(printed.contains("a search cannot plant such bugs"), "{printed}");
}

#[test]
fn a_folder_without_searches_is_reported() {
    let (exit, _, error) = Folder::new().run("explore scenarios/audit");
    assert_eq!(exit, Some(4));
    assert!(error.contains("nothing to search here"), "{error}");
}

/// Tries only bugs with few states, because debug builds are slow.
#[test]
fn planted_bugs_are_found_with_histories_as_short_as_the_stored_ones() {
    let bugs = ["promise-not-durable", "minority-quorum", "votes-by-message", "ballot-not-durable"];
    assert_found(&bugs, "");
}

const REDUCTIONS: [&str; 5] =
    ["moot_messages", "idle_deliveries", "urgent_first", "refused_calls", "budgets"];

#[test]
fn a_reduction_saves_states_and_does_not_change_the_verdict() {
    let options = REDUCTIONS.map(|reduction| format!("--without {reduction}"));
    for option in &options {
        let (exit, result) = search(&two_nodes(), option);
        assert_eq!((exit, &result["complete"]), (Some(0), &json!(true)), "{option}");
        assert!((21..1116).contains(&result["states"].as_u64().unwrap()), "{option}");
        let command = result["again"].as_str().unwrap();
        assert!(command.ends_with(option), "{command}");
    }
    let (exit, result) = search(&two_nodes(), &options.join(" "));
    assert_eq!((exit, &result["states"]), (Some(0), &json!(1116)));
}

#[test]
fn a_planted_bug_is_found_without_any_one_reduction() {
    for reduction in REDUCTIONS {
        assert_found(&["minority-quorum"], &format!("--without {reduction}"));
    }
}

/// Tries all planted bugs of `paxos`. Without two of the reductions, most searches are too slow for a debug build, so
/// only bugs with few states are tried.
#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn planted_bugs_are_found_without_any_one_reduction() {
    let few = ["accept-is-no-promise", "acknowledges-early", "minority-quorum"];
    for reduction in REDUCTIONS {
        let bugs = match reduction {
            "moot_messages" | "urgent_first" => &few[..],
            _ => &[],
        };
        assert_found(bugs, &format!("--without {reduction}"));
    }
}

/// A lease that is held too long is reported only at the end of a run, because a second holder may still appear. A
/// search must find it too, even without clients.
#[test]
fn a_violation_reported_at_the_end_of_a_run_is_found() {
    let attempt = json!({ "min": "0ns", "max": "1ns" });
    let scenario = json!({
        "version": 1, "title": "t", "system": "paxos-lease", "cluster": { "nodes": 3 },
        "mutant": "paxos-lease/held-without-margin",
        "settings": {
            "grant": "15ns", "clock_rate_bound_ppm": 250_000, "attempt": attempt, "renewal": attempt
        },
        "explore": {
            "bounds": { "timers": 1, "active": 1, "time": { "beat": "12ns", "beats": 1 } }
        },
        "expect": { "observed": "violated", "invariant": "L2" }
    });
    for more in ["", "--deep --jobs 1"] {
        let (exit, result) = search(&scenario, more);
        assert_eq!((exit, &result["verdict"]), (Some(0), &json!("passed")), "{result}");
    }
}

/// The only replica is on the candidate itself, which sends itself no messages. So only its disk can be slow
/// enough for the term to expire.
#[test]
fn a_slow_disk_of_the_candidate_is_searched() {
    let scenario = json!({
        "version": 1, "title": "t", "system": "election", "cluster": { "nodes": 2 },
        "mutant": "election/held-from-answer",
        "settings": { "clock_rate_bound_ppm": 500_000 },
        "explore": {
            "bounds": {
                "clients": 1, "calls": 1, "active": 1, "timers": 1,
                "time": { "beat": "2s", "rate_ppm": 500_000, "beats": 3 }
            }
        },
        "expect": { "observed": "violated", "invariant": "L6" }
    });
    let (exit, result) = search(&scenario, "");
    assert_eq!((exit, &result["verdict"]), (Some(0), &json!("passed")), "{result}");
}

/// Returns a model that is too large for any limit here. Each of its states has many successors.
fn wide_model() -> Value {
    json!({
        "version": 1, "title": "t", "system": "paxos", "cluster": { "nodes": 7 },
        "explore": {
            "bounds": {
                "timers": 4, "active": 7, "clients": 1, "calls": 1, "crashes": 2, "power_losses": 1, "pauses": 1,
                "effects": 6
            }
        }
    })
}

#[test]
fn a_search_at_its_limit_of_memory_suggests_only_options_that_are_not_set() {
    for (more, suggests_deep) in [("--memory 1", true), ("--memory 1 --deep", false)] {
        let (exit, result) = search(&wide_model(), more);
        let reason = result["reason"].as_str().unwrap_or_else(|| panic!("{result}"));
        assert!(reason.contains("limit of 1 MiB"), "{reason}");
        assert_eq!((exit, reason.contains("--deep")), (Some(3), suggests_deep), "{reason}");
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_search_uses_its_memory_and_exceeds_it_by_a_fifth_at_most() {
    const LIMIT_MIB: u64 = 100;
    let folder = Folder::with("wide.json", wide_model());
    let mut child =
        folder.spawn(&format!("explore wide.json --quiet --jobs 2 --memory {LIMIT_MIB}"));
    let peak_mib = crate::process::peak_bytes(&mut child, (2 * LIMIT_MIB) << 20) >> 20;
    assert!((LIMIT_MIB / 2..=LIMIT_MIB * 6 / 5).contains(&peak_mib), "{peak_mib} MiB");
    assert_eq!(child.wait().unwrap().code(), Some(3));
}

#[test]
fn a_search_that_does_not_catch_its_planted_bug_is_inconclusive() {
    let mut scenario = two_nodes();
    scenario["mutant"] = json!("paxos/failed-sync-forgiven");
    let (exit, result) = search(&scenario, "");
    assert_eq!(exit, Some(3), "{result:#}");
}
