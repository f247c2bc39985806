//! Tests of `interregnum explore`: results, messages, stored histories and refused scenarios.

use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::{Command, Output};

fn interregnum(args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_interregnum"));
    command.current_dir(env!("CARGO_MANIFEST_DIR")).env_remove("INTERREGNUM_SEED");
    command.args(args).output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Searches a scenario. Returns the exit code and the result in JSON.
fn search(folder: &Path, name: &str, scenario: &Value, more: &[&str]) -> (Option<i32>, Value) {
    let path = folder.join(name);
    fs::write(&path, scenario.to_string()).unwrap();
    let path = path.display().to_string();
    let output = interregnum(&[&["explore", &path, "--format", "json", "--quiet"], more].concat());
    let result: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}{}", text(&output.stdout), text(&output.stderr)));
    (output.status.code(), result["models"][0].clone())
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

fn with_planted_bug(mutant: &str) -> Value {
    let mut scenario = two_nodes();
    scenario["mutant"] = json!(mutant);
    scenario["expect"] = json!({ "observed": "violated", "invariant": "A5" });
    scenario["cluster"]["nodes"] = json!(3);
    scenario["explore"]["states"] = Value::Null;
    scenario["explore"]["unreduced"] = Value::Null;
    scenario
}

#[test]
fn a_complete_search_has_the_number_of_states_in_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let (exit, result) = search(folder.path(), "pair.json", &two_nodes(), &[]);
    assert_eq!(
        (exit, &result["verdict"], &result["complete"]),
        (Some(0), &json!("passed"), &json!(true))
    );
    assert_eq!((&result["states"], &result["covered"]["calls"]), (&json!(21), &json!(1)));
    let (exit, all) = search(folder.path(), "pair.json", &two_nodes(), &["--unreduced"]);
    assert_eq!((exit, &all["states"]), (Some(0), &json!(1116)));
    let (exit, deep) = search(folder.path(), "pair.json", &two_nodes(), &["--deep", "--jobs", "1"]);
    assert_eq!((exit, &deep["distinct"]), (Some(0), &result["distinct"]));
}

#[test]
fn a_search_with_other_bounds_than_its_file_fails() {
    let folder = tempfile::tempdir().unwrap();
    let mut fewer = two_nodes();
    fewer["explore"]["bounds"]["timers"] = json!(0);
    let (exit, result) = search(folder.path(), "fewer.json", &fewer, &[]);
    assert_eq!((exit, &result["verdict"]), (Some(1), &json!("failed")));
    let reason = result["reason"].as_str().unwrap();
    assert!(reason.contains("expected 21"), "{reason}");
}

#[test]
fn a_failure_is_printed_before_the_next_search() {
    let folder = tempfile::tempdir().unwrap();
    let mut scenario = with_planted_bug("paxos/minority-quorum");
    scenario["expect"] = json!({});
    for name in ["a.json", "b.json"] {
        fs::write(folder.path().join(name), scenario.to_string()).unwrap();
    }
    let output = interregnum(&["explore", &folder.path().display().to_string()]);
    let (printed, all) = (text(&output.stderr), text(&output.stdout));
    assert_eq!(output.status.code(), Some(1), "{all}{printed}");
    let [failure, command] = printed.lines().collect::<Vec<_>>()[..] else { panic!("{printed}") };
    assert!(failure.contains("a.json: A5"), "{failure}");
    assert!(command.ends_with("a.json") && all.contains(command), "{command}");
}

#[test]
fn a_search_that_exercises_no_property_is_inconclusive() {
    let folder = tempfile::tempdir().unwrap();
    let (_, result) = search(folder.path(), "pair.json", &two_nodes(), &[]);
    let times = |result: &Value, property: &str| result["exercised"][property].as_u64().unwrap();
    assert!(times(&result, "A9") > 0, "{}", result["exercised"]);
    assert_eq!(times(&result, "A6"), 0, "there are no snapshots");
    assert!(result["exercised"].get("V1").is_none(), "a search checks no liveness");
    let mut still = two_nodes();
    still["cluster"]["nodes"] = json!(1);
    still["explore"] = json!({ "bounds": {} });
    let (exit, result) = search(folder.path(), "still.json", &still, &[]);
    assert_eq!((exit, &result["verdict"]), (Some(3), &json!("inconclusive")));
    assert_eq!((times(&result, "A9"), &result["complete"]), (0, &json!(true)));
    let path = folder.path().join("still.json").display().to_string();
    let printed = text(&interregnum(&["explore", &path]).stdout);
    assert!(
        printed.contains("    not exercised: A1, ") && printed.contains("no invariant was"),
        "{printed}"
    );
}

#[test]
fn an_incomplete_search_is_inconclusive() {
    let folder = tempfile::tempdir().unwrap();
    let (exit, result) = search(folder.path(), "pair.json", &two_nodes(), &["--depth", "3"]);
    assert_eq!((exit, &result["verdict"]), (Some(3), &json!("inconclusive")));
    assert_eq!(result["complete"], json!(false));
    assert!(result["cut_by_depth"].as_u64() > Some(0));
}

#[test]
fn a_stored_counterexample_can_be_replayed_and_run() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out").display().to_string();
    let scenario = with_planted_bug("paxos/minority-quorum");
    let (exit, result) = search(folder.path(), "minority.json", &scenario, &["--out", &out]);
    assert_eq!((exit, &result["verdict"]), (Some(0), &json!("passed")));
    let (violation, states) = (&result["violation"], &result["states"]);
    assert_eq!(violation["invariant"], json!("A5"));
    let (_, alone) = search(folder.path(), "minority.json", &scenario, &["--jobs", "1"]);
    assert_eq!((&alone["violation"], &alone["states"]), (violation, states));
    let history = fs::read_dir(folder.path().join("out/histories")).unwrap().next().unwrap();
    let history = history.unwrap().path().display().to_string();
    assert_eq!(result["again"], json!(format!("interregnum replay {history} --seed 0")));
    let replayed = interregnum(&["replay", &history, "--seed", "0", "--quiet"]);
    let printed = text(&replayed.stdout);
    assert_eq!(replayed.status.code(), Some(0), "{printed}{}", text(&replayed.stderr));
    assert!(
        printed.contains("A5") && printed.contains(violation["what"].as_str().unwrap()),
        "{printed}"
    );
    let report = folder.path().join("report").display().to_string();
    let run = interregnum(&["run", &history, "--out", &report, "--quiet"]);
    assert_eq!(run.status.code(), Some(0), "{}", text(&run.stderr));
    let page = fs::read_to_string(Path::new(&report).join("index.html")).unwrap();
    assert!(page.contains(r#"id="step1""#), "the report shows the events as for any run");
}

#[test]
fn a_history_that_no_longer_applies_is_inconclusive() {
    let folder = tempfile::tempdir().unwrap();
    let mut scenario = two_nodes();
    scenario["choices"] = json!([{ "what": { "deliver": 60_000 } }]);
    let path = folder.path().join("history.json");
    fs::write(&path, scenario.to_string()).unwrap();
    let output = interregnum(&["run", &path.display().to_string()]);
    let printed = text(&output.stdout);
    assert_eq!(output.status.code(), Some(3), "{printed}");
    assert!(printed.contains("choice 1 is not possible"), "{printed}");
}

#[test]
fn a_system_that_reads_a_clock_cannot_be_searched() {
    let folder = tempfile::tempdir().unwrap();
    let mut leases = two_nodes();
    leases["settings"] = json!({ "lease": {} });
    let path = folder.path().join("leases.json");
    fs::write(&path, leases.to_string()).unwrap();
    let output = interregnum(&["explore", &path.display().to_string()]);
    assert_eq!(output.status.code(), Some(2));
    let printed = text(&output.stderr);
    assert!(printed.contains("n0 reads a clock"), "{printed}");
}

#[test]
fn mistakes_in_the_explore_block_are_reported_with_their_line() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("wrong.json");
    for (text, wrong) in [
        (r#"{ "bounds": { "crashes": 31, "active": 9 } }"#, "explore.bounds.active"),
        (r#"{ "bounds": {}, "depth": 0 }"#, "explore.depth"),
        (r#"{ "bounds": {}, "at_least": { "A10": 1 } }"#, "unknown invariant `A10`"),
    ] {
        let lines = "{ \"version\": 1, \"title\": \"t\", \"system\": \"paxos\",\n\"explore\": ";
        fs::write(&path, format!("{lines}{text}\n}}")).unwrap();
        let output = interregnum(&["scenario", "check", &path.display().to_string()]);
        let printed = output_text(&output);
        assert_eq!(output.status.code(), Some(2), "{printed}");
        assert!(printed.contains(wrong) && printed.contains("wrong.json:2:"), "{printed}");
    }
    let mut host = two_nodes();
    host["mutant"] = json!("paxos/host-drops-facts");
    fs::write(&path, host.to_string()).unwrap();
    let output = interregnum(&["explore", &path.display().to_string()]);
    assert_eq!(output.status.code(), Some(2));
    assert!(output_text(&output).contains("a search cannot plant such bugs"));
}

fn output_text(output: &Output) -> String {
    text(&output.stdout) + &text(&output.stderr)
}

#[test]
fn a_folder_without_searches_is_reported() {
    let output = interregnum(&["explore", "scenarios/audit"]);
    assert_eq!(output.status.code(), Some(4));
    assert!(text(&output.stderr).contains("nothing to search here"));
}

/// Tries only bugs with few states, because debug builds are slow.
#[test]
fn planted_bugs_are_found_with_histories_as_short_as_the_stored_ones() {
    let bugs = ["promise-not-durable", "minority-quorum", "votes-by-message", "ballot-not-durable"];
    let mut args = vec!["audit".to_owned(), "--explore".to_owned(), "--quiet".to_owned()];
    args.extend(bugs.iter().flat_map(|bug| ["--mutant".to_owned(), format!("paxos/{bug}")]));
    let args: Vec<_> = args.iter().map(String::as_str).collect();
    let output = interregnum(&args);
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!((output.status.code(), printed.as_str()), (Some(0), ""));
}

const REDUCTIONS: [&str; 5] =
    ["moot_messages", "idle_deliveries", "urgent_first", "refused_calls", "budgets"];

#[test]
fn a_reduction_saves_states_and_does_not_change_the_verdict() {
    let folder = tempfile::tempdir().unwrap();
    let mut all = vec!["--without"; 2 * REDUCTIONS.len()];
    for (nth, reduction) in REDUCTIONS.into_iter().enumerate() {
        all[2 * nth + 1] = reduction;
        let more = ["--without", reduction];
        let (exit, result) = search(folder.path(), "pair.json", &two_nodes(), &more);
        assert_eq!((exit, &result["complete"]), (Some(0), &json!(true)), "{reduction}");
        assert!((21..1116).contains(&result["states"].as_u64().unwrap()), "{reduction}");
        let command = result["again"].as_str().unwrap();
        assert!(command.ends_with(&more.join(" ")), "{command}");
    }
    let (exit, result) = search(folder.path(), "pair.json", &two_nodes(), &all);
    assert_eq!((exit, &result["states"]), (Some(0), &json!(1116)));
}

/// Tries all planted bugs of `paxos`. Without two of the reductions, most searches are too slow for a debug build, so
/// only bugs with few states are tried. The nightly pipeline tries all of them, and those of the other systems.
#[test]
fn planted_bugs_are_found_without_any_one_reduction() {
    let few = ["accept-is-no-promise", "acknowledges-early", "minority-quorum"];
    for reduction in REDUCTIONS {
        let bugs = match reduction {
            "moot_messages" | "urgent_first" => &few[..],
            _ => &[],
        };
        let mut args = vec!["audit", "paxos", "--explore", "--quiet", "--without", reduction];
        let bugs: Vec<_> = bugs.iter().map(|bug| format!("paxos/{bug}")).collect();
        args.extend(bugs.iter().flat_map(|bug| ["--mutant", bug]));
        let output = interregnum(&args);
        let printed = text(&output.stdout) + &text(&output.stderr);
        assert_eq!((output.status.code(), printed.as_str()), (Some(0), ""), "{reduction}");
    }
}

/// A lease that is held too long is reported only at the end of a run, because a second holder may still appear. A
/// search must find it too, even without clients.
#[test]
fn a_violation_reported_at_the_end_of_a_run_is_found() {
    let folder = tempfile::tempdir().unwrap();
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
    for more in [&[][..], &["--deep", "--jobs", "1"]] {
        let (exit, result) = search(folder.path(), "late.json", &scenario, more);
        assert_eq!((exit, &result["verdict"]), (Some(0), &json!("passed")), "{result}");
    }
}

/// The only replica is on the candidate itself, which sends itself no messages. So only its disk can be slow
/// enough for the term to expire.
#[test]
fn a_slow_disk_of_the_candidate_is_searched() {
    let folder = tempfile::tempdir().unwrap();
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
    let (exit, result) = search(folder.path(), "own-disk.json", &scenario, &[]);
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
    let folder = tempfile::tempdir().unwrap();
    for (more, suggests_deep) in
        [(&["--memory", "1"][..], true), (&["--memory", "1", "--deep"], false)]
    {
        let (exit, result) = search(folder.path(), "wide.json", &wide_model(), more);
        let reason = result["reason"].as_str().unwrap_or_else(|| panic!("{result}"));
        assert!(reason.contains("limit of 1 MiB"), "{reason}");
        assert_eq!((exit, reason.contains("--deep")), (Some(3), suggests_deep), "{reason}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_search_uses_its_memory_and_exceeds_it_by_a_fifth_at_most() {
    const LIMIT_MIB: u64 = 100;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("wide.json");
    fs::write(&path, wide_model().to_string()).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_interregnum"));
    command.arg("explore").arg(path).args([
        "--quiet",
        "--jobs",
        "2",
        "--memory",
        &LIMIT_MIB.to_string(),
    ]);
    let mut child = command.stdout(std::process::Stdio::null()).spawn().unwrap();
    // Linux keeps the peak, but only while the process lives.
    let mut peak_mib = 0;
    while child.try_wait().unwrap().is_none() {
        let status = fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap_or_default();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
        peak_mib = peak.map_or(peak_mib, |kib| kib.trim().parse::<u64>().unwrap() >> 10);
        if peak_mib > 2 * LIMIT_MIB {
            child.kill().unwrap();
        }
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    assert!((LIMIT_MIB / 2..=LIMIT_MIB * 6 / 5).contains(&peak_mib), "{peak_mib} MiB");
    assert_eq!(child.wait().unwrap().code(), Some(3));
}

#[test]
fn a_search_that_does_not_catch_its_planted_bug_is_inconclusive() {
    let (folder, mut scenario) = (tempfile::tempdir().unwrap(), two_nodes());
    scenario["mutant"] = json!("paxos/failed-sync-forgiven");
    let (exit, result) = search(folder.path(), "idle.json", &scenario, &[]);
    assert_eq!(exit, Some(3), "{result:#}");
}
