//! The findings of campaigns: more of them than pages, and the ways to close one.

use crate::fixtures::{ChangedToy, Folder, failing, in_one_row, json_of};
use crate::support;
use crate::toy_system::Toy;
use interregnum::{Exit, Program};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::trace::Recorder;
use interregnum_sim::registry::{AnySystem, PreparedScenario, Registry};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;

/// Runs with a different failure message for each seed, so that each failure is a new finding.
struct DistinctFailures(Box<dyn PreparedScenario>);

impl PreparedScenario for DistinctFailures {
    fn run(&self, seed: u64) -> Outcome {
        self.trace(seed, &mut |_| {})
    }

    fn trace(&self, seed: u64, sink: &mut dyn Recorder) -> Outcome {
        let mut outcome = self.0.trace(seed, sink);
        let digits = seed.to_string();
        let word: String = digits.bytes().map(|digit| char::from(digit - b'0' + b'a')).collect();
        if let Some(violation) = &mut outcome.violation {
            violation.what = format!("failure {word}");
            violation.identity = violation.what.clone();
        }
        outcome
    }
}

/// Two machines find more than 100 bugs each. Each of them, and the merged report, has 100 pages and lists the rest.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn every_finding_is_listed_with_its_scenario_and_seed() {
    let folder = Folder::with("found.json", failing(include_str!("transcripts/run.in/found.json")));
    let toy = ChangedToy { bugs: Toy.mutants(), wrap: |_, runs| Box::new(DistinctFailures(runs)) };
    let program = Program::new(Registry::new().with(Box::new(toy)));
    let one = folder.arg("one");
    let other = folder.arg("other");
    let whole = folder.arg("whole");
    for (shard, out) in [("0/2", &one), ("1/2", &other)] {
        let args =
            ["fuzz", &folder.arg("found.json"), "--seeds", "400", "--shard", shard, "--out", out];
        assert_eq!(support::run(&program, &args).0, Exit::Failed);
    }
    let args = ["report", &one, &other, "--out", &whole];
    let (exit, text, error) = support::run(&program, &args);
    assert_eq!(exit, Exit::Failed, "{error}");
    for out in [&one, &other, &whole] {
        let read = |name: &str| fs::read_to_string(format!("{out}/{name}")).unwrap();
        let document: Value = serde_json::from_str(&read("fuzz.json")).unwrap();
        let findings = document["findings"].as_array().unwrap();
        let failed = document["scenarios"][0]["failed"].as_u64().unwrap();
        assert_eq!(document["further_findings"], failed - 100);
        let file = document["further_file"].as_str().unwrap();
        assert!(read("index.html").contains(&format!("href=\"{file}\"")), "{file}");
        let list = read(file);
        let listed: Vec<Value> =
            list.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert!(listed.iter().all(|further| further["scenario"] == folder.arg("found.json")));
        let seeds = listed.iter().chain(findings).map(|finding| finding["seed"].as_str().unwrap());
        let seeds: BTreeSet<_> = seeds.collect();
        assert_eq!((seeds.len() as u64, findings.len()), (failed, 100), "one for each failed run");
    }
    let note = format!("showed further findings; {whole}/findings/further-");
    assert!(text.contains(&note) && text.contains("each with its scenario and seed"), "{text}");
}

/// Writes a scenario that allows a failover this many milliseconds. It takes about 4,000.
fn with_limit(folder: &Folder, limit: u32) {
    let mut scenario = json_of(include_str!("../examples/scenarios/scenarios/failover.json"));
    scenario["duration"] = "12s".into();
    scenario["expect"]["at_most"]["max_ms_without_leader"] = limit.into();
    folder.write("limit.json", &scenario);
}

fn only_finding(folder: &Folder) -> String {
    let document = folder.read_json("out/fuzz.json");
    let [finding] = &document["findings"].as_array().unwrap()[..] else { panic!("{document}") };
    finding["id"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_finding_is_retried_with_the_corrected_limit_of_its_source_file() {
    let folder = Folder::new();
    let night =
        |options: &str| folder.run(&format!("fuzz {options} --seeds 1 --reduction 5% --out out"));
    with_limit(&folder, 100);
    assert_eq!(night("limit.json --seed 1").0, Some(1));
    let id = only_finding(&folder);
    // This retry replaces `finding.json`, which then no longer names the source.
    assert_eq!(night("limit.json --seed 2").0, Some(1));

    with_limit(&folder, 200);
    let (exit, text, _) = night("limit.json --seed 3");
    assert!(exit == Some(1) && text.contains("(known)") && !text.contains("Fixed"), "{text}");
    assert!(in_one_row(&text).contains("expected at most 200"), "{text}");

    with_limit(&folder, 20_000);
    for options in ["./limit.json --seed 4", "./limit.json --seed 4 --resume"] {
        let (exit, text, error) = night(options);
        assert_eq!(exit, Some(0), "{text}{error}");
        assert!(in_one_row(&text).contains(&format!("Fixed: out/findings/{id} ")), "{text}");
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_finding_that_is_set_aside_fails_no_run_and_passes_none() {
    let folder = Folder::new();
    with_limit(&folder, 100);
    let night = |options: &str| {
        folder.run(&format!("fuzz limit.json --seeds 1 --reduction 0% --out out {options}"))
    };
    let (exit, text, _) = night("");
    let option = format!("--set-aside {}", only_finding(&folder));
    assert!(exit == Some(1) && in_one_row(&text).contains(&option), "{text}");
    let (exit, text, error) = night(&option);
    assert_eq!(exit, Some(3), "{text}{error}");
    assert!(in_one_row(&text).contains("which is set aside"), "{text}");
    assert_eq!(folder.read_json("out/fuzz.json")["seeds"], 1, "the finding is not retried");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_finding_stays_open_while_another_file_shows_it() {
    let folder = Folder::new();
    with_limit(&folder, 100);
    folder.write("other.json", folder.read_json("limit.json"));
    let night = |seed: u32| {
        folder.run(&format!(
            "fuzz limit.json other.json --seeds 1 --seed {seed} --reduction 0% --out out"
        ))
    };
    assert_eq!(night(1).0, Some(1));
    let id = only_finding(&folder);
    with_limit(&folder, 20_000);
    // Without a new run of `other.json`, only its stored run can keep the finding open.
    let (exit, text, _) = folder.run("fuzz limit.json --seeds 1 --reduction 0% --out out");
    assert!(exit == Some(1) && !text.contains("Fixed"), "{text}");
    assert_eq!(only_finding(&folder), id);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_resumed_campaign_keeps_the_first_failing_run_of_a_file() {
    let folder = Folder::new();
    with_limit(&folder, 100);
    let campaign = "fuzz limit.json --seed 1 --resume --reduction 0% --out out";
    folder.run(&format!("{campaign} --seeds 1"));
    let path = format!("out/findings/{}/scenario.json", only_finding(&folder));
    let first = folder.read_json(&path);
    folder.run(&format!("{campaign} --seeds 2"));
    assert_eq!(folder.read_json("out/fuzz.json")["findings"][0]["runs"], 2);
    assert_eq!(folder.read_json(&path), first);
}

#[test]
#[ignore = "needs strace (.ci/run)"]
fn a_finding_is_synced_with_its_list_of_files_and_its_folders() {
    let folder = Folder::new();
    with_limit(&folder, 100);
    let mut strace = std::process::Command::new("strace");
    strace.args(["-fqqy", "-efsync,fdatasync", "-osyncs", env!("CARGO_BIN_EXE_interregnum")]);
    strace.args("fuzz limit.json --seeds 1 --seed 1 --reduction 0% --out out".split(' '));
    strace.current_dir(folder.path()).output().unwrap();
    let finding = format!("out/findings/{}", only_finding(&folder));
    let list = format!("{finding}/.interregnum-files");
    let syncs = folder.read("syncs");
    for path in [&list, &finding, "out/findings", "out"] {
        assert!(syncs.contains(&format!("/{path}>")), "{path} is not synced: {syncs}");
    }
}

#[test]
fn a_changed_limit_starts_a_new_campaign() {
    let folder = Folder::new();
    for (limit, expected) in [(20_000, 0), (100, 1)] {
        with_limit(&folder, limit);
        let (_, text, error) =
            folder.run("fuzz limit.json --seeds 1 --seed 1 --resume --reduction 0% --out out");
        let findings = folder.read_json("out/fuzz.json")["findings"].as_array().unwrap().len();
        assert_eq!(findings, expected, "{text}{error}");
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_limit_that_is_set_aside_hides_no_other_limit() {
    let folder = Folder::new();
    with_limit(&folder, 100);
    let mut scenario = folder.read_json("limit.json");
    scenario["expect"]["unserved"] = "100ms".into();
    folder.write("limit.json", &scenario);
    let night = |options: &str| {
        folder.run(&format!("fuzz limit.json --seeds 1 --reduction 0% --out out {options}"))
    };
    night("");
    let first = only_finding(&folder);
    let (exit, text, error) = night(&format!("--set-aside {first} --set-aside A2-0"));
    assert!(exit == Some(1) && only_finding(&folder) != first, "{text}");
    let error = in_one_row(&error);
    assert!(error.contains("is not retried") && error.contains("A2-0, but out has no"), "{error}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_empty_id_sets_nothing_aside_and_the_order_of_ids_does_not_matter() {
    let folder = Folder::new();
    with_limit(&folder, 100);
    let campaign = "fuzz limit.json --seeds 1 --reduction 0% --out out";
    folder.run(campaign);
    assert_eq!(folder.run(&format!("{campaign} --set-aside=")).0, Some(1));
    assert_eq!(folder.read_json("out/fuzz.json")["seeds"], 21, "the finding is retried");
    let id = only_finding(&folder);
    folder.run(&format!("{campaign} --set-aside {id} --set-aside A2-0"));
    let (_, _, notes) =
        folder.run(&format!("{campaign} --set-aside A2-0 --set-aside out/findings/{id}/ --resume"));
    assert!(notes.contains("resuming the campaign"), "{notes}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_finding_whose_retries_are_cut_short_is_not_fixed() {
    let folder = Folder::new();
    with_limit(&folder, 100);
    folder.run("fuzz limit.json --seeds 1 --reduction 0% --out out");
    let stored = format!("out/findings/{}/scenario.json", only_finding(&folder));
    let mut scenario = folder.read_json(&stored);
    scenario["max_events"] = 10.into();
    folder.write(&stored, &scenario);
    with_limit(&folder, 20_000);
    folder.write("other.json", folder.read_json("limit.json"));
    let (exit, text, _) = folder.run("fuzz other.json --seeds 1 --reduction 0% --out out");
    let text = in_one_row(&text);
    assert!(exit == Some(3) && text.contains("is still open") && !text.contains("Fixed"), "{text}");
}

/// The servers are shell scripts that exit with a message after a restart.
#[cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
mod of_programs {
    use super::*;
    use interregnum_sim::campaign::signature::Signature;
    use serde_json::json;

    const CAMPAIGN: &str = "fuzz s.json --programs p.json --seeds 1 --reduction 0% --out out";

    fn folder() -> Folder {
        let script = ". {here}/main.sh; echo ready; exec sleep 1000";
        let db =
            json!({ "name": "db", "command": ["sh", "-c", script], "ready_when_prints": "^ready" });
        let folder = Folder::with("p.json", json!({ "version": 1, "servers": [db] }));
        let crash = json!({ "at": "100ms", "for": "100ms", "crash": { "target": "db-0" } });
        let scenario =
            json!({ "version": 1, "system": "programs", "duration": "1s", "faults": [crash] });
        folder.write("s.json", scenario);
        folder.write("main.sh", ". /here/module.sh");
        folder
    }

    fn with_error(folder: &Folder, error: &str) {
        let script = format!("if [ -e started ]; then echo {error}; exit 1; fi; touch started");
        folder.write("module.sh", script);
    }

    fn assert_no_failure(folder: &Folder, id: &str) {
        let (exit, text, _) = folder.run(&format!("{CAMPAIGN} --set-aside {id} --format junit"));
        assert!(exit == Some(3) && !text.contains("<failure"), "{text}");
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn a_crash_that_is_set_aside_hides_no_other_crash() {
        let folder = folder();
        with_error(&folder, "LockError: 17");
        folder.run(CAMPAIGN);
        let id = only_finding(&folder);
        with_error(&folder, "LockError: 18");
        assert_no_failure(&folder, &id);
        with_error(&folder, "DataError: 17");
        assert_eq!(folder.run(&format!("{CAMPAIGN} --set-aside {id}")).0, Some(1));
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn the_id_of_an_earlier_version_stands_for_its_stored_crash() {
        const OLD_ID: &str = "programs-run-10518322";
        let folder = folder();
        with_error(&folder, "LockError");
        assert_no_failure(&folder, OLD_ID);
        folder.run(CAMPAIGN);
        let new_folder = format!("out/findings/{}", only_finding(&folder));
        let file = format!("{new_folder}/finding.json");
        let mut finding = folder.read_json(&file);
        let signature: Signature = serde_json::from_value(finding.clone()).unwrap();
        finding["signature"] = signature.without_details().what.into();
        finding["id"] = OLD_ID.into();
        folder.write(&file, finding);
        fs::rename(folder.join(&new_folder), folder.join("out/findings").join(OLD_ID)).unwrap();

        assert_eq!(folder.run(CAMPAIGN).0, Some(1));
        assert_eq!(only_finding(&folder), OLD_ID);
        assert_no_failure(&folder, OLD_ID);
        with_error(&folder, "DataError");
        assert_eq!(folder.run(&format!("{CAMPAIGN} --set-aside {OLD_ID}")).0, Some(1));
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn a_campaign_begins_again_after_an_imported_file_has_changed_but_not_after_a_log() {
        let folder = folder();
        folder.write("module.sh", "true");
        let resume = || folder.run(&format!("{CAMPAIGN} --resume"));
        resume();
        folder.write("slurm-1.out", "a log");
        assert!(resume().2.contains("resuming the campaign"));
        with_error(&folder, "DataError");
        assert_eq!(resume().0, Some(1));
    }
}
