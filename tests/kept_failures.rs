//! Tests that no command loses a failure, or leaves a pass in place of one.
#![cfg(unix)]

use crate::fixtures::{
    ENDLESS, FAILS_EARLY, Folder, RARE_BUG, RARE_BUG_SEEDS, SHORT, failing, in_one_row, json_of,
    read_files,
};
use crate::process;
use std::fs;
use std::time::Duration;

/// Starts a run that does not end, and kills it once it has claimed the folder `o`.
fn kill_endless_run(folder: &Folder) {
    folder.write("endless.json", ENDLESS);
    let _running = folder.spawn("run endless.json --out o");
    for _ in 0..6_000 {
        if folder.join("o/results.json").exists() {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

#[test]
fn a_killed_run_leaves_no_pass() {
    let folder = Folder::with("s.json", SHORT);
    assert_eq!(folder.run("run s.json --out o").0, Some(0));
    kill_endless_run(&folder);
    assert!(!folder.join("o/junit.xml").exists() && !folder.join("o/index.html").exists());
    let (exit, _, error) = folder.run("report o --exit-code");
    assert!(exit == Some(2) && error.contains("has not ended"), "{error}");
}

#[test]
fn later_runs_keep_the_reduced_scenario_and_the_failed_results() {
    let folder = Folder::with("bug.json", failing(FAILS_EARLY));
    assert_eq!(folder.run("run bug.json --reduction 1% --out o").0, Some(1));
    let reduced = read_files(&folder.join("o/regressions"));
    let results = folder.read("o/results.json");
    assert_eq!(reduced.len(), 1);
    kill_endless_run(&folder);
    folder.write("s.json", SHORT);
    for _ in 0..2 {
        assert_eq!(folder.run("run s.json --out o").0, Some(0));
    }
    assert_eq!(read_files(&folder.join("o/regressions")), reduced);
    assert_eq!(folder.read("o/results.failed.json"), results);
    assert_eq!(folder.run("report o/results.failed.json --exit-code --out again").0, Some(1));
}

#[test]
fn a_report_without_its_hidden_files_can_be_the_baseline_and_the_output() {
    let folder = Folder::with("s.json", SHORT);
    folder.run("run s.json --out o");
    fs::remove_file(folder.join("o/.interregnum-files")).unwrap();
    let (exit, text, error) = folder.run("run s.json --baseline o --out o");
    assert!(exit == Some(0) && text.contains("No change in 1 scenario"), "{text}{error}");
}

#[test]
fn the_files_of_a_user_beside_results_are_kept() {
    let folder = Folder::with("s.json", SHORT);
    folder.write("results.json", folder.run("run s.json --format json").1);
    let own = ["index.html", "summary.md", "runs/first.csv", "traces/first.pcap"];
    for name in own {
        folder.write(name, name);
    }
    for line in ["report results.json", "run s.json --out ."] {
        assert_eq!(folder.run(line).0, Some(0));
        let files = read_files(folder.path());
        assert!(own.iter().all(|name| files.values().any(|text| text == name)), "{line}");
    }
}

#[test]
fn results_without_a_run_do_not_replace_failed_ones() {
    let folder = Folder::with("bug.json", failing(FAILS_EARLY));
    folder.run("run bug.json --reduction 0% --out o");
    let failed = folder.read("o/results.json");
    folder.write("endless.json", ENDLESS);
    let running = folder.spawn("run endless.json --out o");
    while folder.join("o/results.json").exists() {
        std::thread::sleep(Duration::from_millis(10));
    }
    std::thread::sleep(Duration::from_millis(300));
    process::send(&running, rustix::process::Signal::INT);
    process::wait_for(running);
    folder.write("s.json", SHORT);
    folder.run("run s.json --out o");
    assert_eq!(folder.read("o/results.failed.json"), failed);
}

#[test]
fn a_command_that_cannot_read_its_input_leaves_no_pass() {
    let folder = Folder::with("s.json", SHORT);
    for (passing, refused) in [
        ("run s.json --out r", "report gone --out again"),
        ("fuzz s.json --seeds 1 --out f", "report gone --out merged"),
    ] {
        let [source, out] = [passing, refused].map(|line| line.rsplit(' ').next().unwrap());
        folder.run(passing);
        assert_eq!(folder.run(&format!("report {source} --out {out}")).0, Some(0));
        assert_eq!(folder.run(refused).0, Some(2));
        assert!(!folder.join(out).join("summary.md").exists(), "{refused}");
    }
    assert_eq!(folder.run("fuzz gone.json --seeds 1 --out f").0, Some(2));
    assert_eq!(folder.run("report f").0, Some(3));
    assert_eq!(folder.run("fuzz s.json --seeds 1 --out f --resume").0, Some(0));
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_merged_report_keeps_a_finding_open_whose_shard_is_gone() {
    let folder = Folder::with("s.json", RARE_BUG);
    folder.run(&format!("fuzz s.json --seeds {RARE_BUG_SEEDS} --reduction 0% --out first"));
    assert_eq!(folder.run("report first --out all").0, Some(1));
    assert_eq!(folder.run("fuzz s.json --seeds 2 --out second").0, Some(0));
    let (exit, text, _) = folder.run("report second --out all");
    assert!(exit == Some(3) && in_one_row(&text).contains("no shard has this finding"), "{text}");
}

#[test]
#[ignore = "needs strace (.ci/run)"]
fn a_file_system_without_locks_takes_reports() {
    let folder = Folder::with("s.json", SHORT);
    for (error, line) in
        [("ENOSYS", "run s.json --out r"), ("ENOLCK", "fuzz s.json --seeds 1 --out f")]
    {
        let mut command = process::piped("strace");
        command.args(["-f", "-e", "trace=flock", "-e", &format!("inject=flock:error={error}")]);
        command.arg(env!("CARGO_BIN_EXE_interregnum")).args(line.split(' '));
        let (exit, _, calls) = process::run(command.current_dir(folder.path()));
        assert!(exit == Some(0) && calls.contains("(INJECTED)"), "{calls}");
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_finding_that_cannot_be_retried_is_named_in_each_report() {
    let folder = Folder::with("s.json", RARE_BUG);
    let (_, text, _) = folder
        .run(&format!("fuzz s.json --seeds {RARE_BUG_SEEDS} --reduction 0% --out o --format json"));
    let id = json_of(&text)["findings"][0]["id"].as_str().unwrap().to_owned();
    folder.write(&format!("o/findings/{id}/scenario.json"), "{");
    let (text, _) = folder.expect_exit("fuzz s.json --seeds 2 --out o", 3);
    let documents = ["index.html", "junit.xml", "summary.md", "fuzz.json"];
    for text in documents.map(|name| folder.read(&format!("o/{name}"))).iter().chain([&text]) {
        assert!(text.contains(&id) && in_one_row(text).contains("cannot be run"), "{text}");
    }
    assert_eq!(folder.run(&format!("fuzz s.json --seeds 2 --out o --set-aside {id}")).0, Some(0));
}

#[test]
fn a_report_counts_only_the_shards_of_its_campaign() {
    let folder = Folder::with("s.json", SHORT);
    let fuzz = |shard, night| {
        let line =
            format!("fuzz s.json --seeds 2 --shard {shard}/2 --campaign {night} --out {shard}");
        assert_eq!(folder.run(&line).0, Some(0));
    };
    let report = |night| folder.run(&format!("report 0 1 --campaign {night} --out all")).0;
    fuzz(0, "monday");
    fuzz(1, "monday");
    assert_eq!((report("monday"), report("tuesday")), (Some(0), Some(2)));
    assert!(!folder.join("all/index.html").exists());
    fuzz(0, "tuesday");
    assert_eq!(report("tuesday"), Some(3));
    fuzz(1, "tuesday");
    assert_eq!(report("tuesday"), Some(0));
}

#[test]
fn a_report_names_only_the_first_missing_shards() {
    let folder = Folder::with("s.json", SHORT);
    folder.run("fuzz s.json --seeds 10 --shard 3/20000000 --out o");
    let (exit, text, _) = folder.run("report o --out all");
    assert!(exit == Some(3) && text.len() < 10_000 && text.contains("0/20000000"), "{text}");
}

#[test]
fn a_comparison_fails_in_the_row_that_breaks_its_limit() {
    let mut scenario = json_of(SHORT);
    scenario["expect"] = json_of(r#"{ "at_most": { "served": 100 } }"#);
    let folder = Folder::with("s.json", scenario);
    let compare = |pauses| {
        folder
            .run(&format!("compare s.json --seeds 2 --over workload.pause={pauses} --format json"))
    };
    assert_eq!(compare("100ms,200ms").0, Some(0));
    let (exit, text, _) = compare("1ms,200ms");
    let rows = &json_of(&text)["rows"];
    assert_eq!(exit, Some(1));
    assert!(rows[0]["broken_limits"] == 2 && rows[1]["broken_limits"] == 0, "{rows}");
    assert!(rows[0]["served"].as_u64().unwrap() > 200, "those runs are still measured");
}
