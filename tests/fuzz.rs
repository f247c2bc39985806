//! Tests of campaigns: they continue after a crash, store findings at once, and never change other files.
#![cfg(unix)]

use crate::fixtures::{
    ENDLESS, FAILS_EARLY, Folder, SHORT, failing, in_one_row, json_of, read_files,
};
use crate::process::{self, Ended, Running, Signal, wait_for};
use interregnum_core::Fingerprint;
use interregnum_sim::campaign::fuzz::{FuzzCampaign, ScenarioProgress, Shard};
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::registry::load_scenario;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

/// Returns a folder with two scenarios that do not expect their planted bugs. Both fail after few events, because a
/// campaign spends most of its time on reductions. The one of Paxos fails in more than one way.
fn failing_scenarios() -> Folder {
    let paxos = include_str!("../scenarios/audit/paxos/leads-one-promise-short.json");
    let folder = Folder::with("found/paxos.json", failing(paxos));
    folder.write("found/lease.json", failing(FAILS_EARLY));
    folder
}

/// Returns the files of a campaign, except its journal and the lists with hashes of earlier contents. Whatever depends
/// on real time is removed.
fn campaign_files(folder: &Path) -> BTreeMap<String, String> {
    let mut files = read_files(folder);
    for (name, text) in &mut files {
        if name == "fuzz.json" {
            let mut document = json_of(text);
            assert!(document.as_object_mut().unwrap().remove("seconds").is_some());
            let course = document["course"].as_object_mut().unwrap();
            course.remove("runs");
            let firsts = course.values_mut().flat_map(|it| it.as_object_mut().unwrap());
            for (_, second) in firsts {
                *second = Value::Null;
            }
            *text = document.to_string();
        }
        // The figure of the course, and the sentence about it in a page or in a summary.
        let timed = [
            ("Has it run long enough?", "</figure>"),
            ("The last discovery", if name.ends_with(".md") { "\n" } else { "</p>" }),
        ];
        for (from, to) in timed {
            if let Some((start, rest)) = text.split_once(from) {
                *text = start.to_owned() + rest.split_once(to).unwrap().1;
            }
        }
    }
    assert!(files.remove("journal").is_some());
    files.retain(|name, _| !name.ends_with(".interregnum-files"));
    files
}

/// Runs a campaign repeatedly, and ends each process with a signal. `whole_time` is the time that the campaign takes
/// with one thread. Returns the number of interrupted processes.
fn run_with_signals(folder: &Folder, args: &str, kills: u64, whole_time: Duration) -> u64 {
    // On average, all processes together get a quarter of that time, so that the campaign outlasts them.
    let longest_life = whole_time / u32::try_from(2 * kills).unwrap();
    let mut random = kills;
    let mut killed = 0;
    while killed < kills {
        let mut child = Running::start(folder.command(args).stdout(Stdio::null()));
        random =
            random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        std::thread::sleep(longest_life * u32::try_from(random >> 55).unwrap() / 512);
        if child.try_wait().unwrap().is_some() {
            break;
        }
        let signal =
            [Signal::KILL, Signal::INT, Signal::TERM][usize::try_from(killed % 3).unwrap()];
        process::send(&child, signal);
        wait_for(child);
        killed += 1;
    }
    killed
}

/// Findings, pages and counts must be the same as without signals.
#[test]
#[ignore = "takes half a minute (.ci/nightly kills)"]
fn a_campaign_survives_being_killed() {
    let folder = failing_scenarios();
    let kills: u64 = std::env::var("INTERREGNUM_KILLS").map_or(4, |kills| kills.parse().unwrap());
    let args = format!("fuzz found --seeds {} --reduction 5% --quiet --format json", kills * 10);
    let began = Instant::now();
    let (exit, text, error) = folder.run(&format!("{args} --out killed --jobs 1"));
    let mut whole_time = began.elapsed();
    assert_eq!(exit, Some(1), "{error}");
    // A finding names the path of its reduced scenario, so both campaigns must write to the same folder.
    fs::rename(folder.join("killed"), folder.join("whole")).unwrap();
    let document = json_of(&text);
    assert_eq!(document["seeds"], kills * 20);
    assert!(document["findings"].as_array().unwrap().len() >= 2, "{text}");

    let resumed = format!("{args} --out killed --resume --jobs 2");
    // If the computer is less busy now, the campaign ends after few signals. Then it is repeated with shorter lives.
    while run_with_signals(&folder, &resumed, kills, whole_time) <= kills / 2 {
        whole_time /= 2;
        assert!(whole_time.as_millis() > 0, "the campaign ends before any signal");
        fs::remove_dir_all(folder.join("killed")).unwrap();
    }
    folder.expect_exit(&resumed, 1);
    let [whole, killed] = ["whole", "killed"].map(|out| campaign_files(&folder.join(out)));
    let names = |files: &BTreeMap<String, String>| files.keys().cloned().collect::<Vec<_>>();
    assert_eq!(names(&whole), names(&killed));
    for (name, text) in &whole {
        let pair = text.split(',').zip(killed[name].split(',')).find(|(left, right)| left != right);
        assert!(*text == killed[name], "{name} differs, first in {pair:?}");
    }
    for finding in document["findings"].as_array().unwrap() {
        let finding_folder = format!("findings/{}", finding["id"].as_str().unwrap());
        for file in ["scenario.json", "finding.json", "index.html", "smallest.json"] {
            assert!(
                whole.contains_key(&format!("{finding_folder}/{file}")),
                "{finding_folder}/{file}"
            );
        }
        // The reduced scenario fails, too, and so does the printed command line.
        let replay = finding["replay"].as_str().unwrap().trim_start_matches("interregnum ");
        for args in
            [format!("run killed/{finding_folder}/smallest.json"), format!("{replay} --quiet")]
        {
            let (text, _) = folder.expect_exit(&args, 1);
            assert!(text.contains(finding["invariant"].as_str().unwrap()), "{text}");
        }
    }
}

#[test]
fn a_folder_belongs_to_one_campaign() {
    let folder = Folder::with("endless.json", ENDLESS);
    folder.write("mine/index.html", "my page");
    let args = |out: &str| format!("fuzz endless.json --for 1h --out {out}");
    let refused = |out: &str| {
        let (exit, text, error) = folder.run(&args(out));
        assert_eq!((exit, text.as_str()), (Some(2), ""), "{error}");
        error
    };
    assert!(
        folder.run(&args(".")).2.contains("all scenarios are inside the folder for the results")
    );
    assert!(refused("mine").contains("this folder contains other files"));
    assert_eq!(fs::read_dir(folder.join("mine")).unwrap().count(), 1);

    // Reports and campaigns do not replace each other.
    let run = |out: &str| folder.run(&format!("run short.json --quiet --out {out}"));
    folder.write("short.json", SHORT);
    let (exit, _, error) = run("mine");
    assert_eq!(exit, Some(2));
    assert!(error.contains("the file index.html does not come from a report"), "{error}");
    assert_eq!(run("report").0, Some(0));
    assert!(refused("report").contains("this folder contains other files"));

    let mut first = folder.spawn(&args("ours"));
    while !folder.join("ours/journal").exists() {
        std::thread::sleep(Duration::from_millis(5));
    }
    assert!(refused("ours").contains("another command is writing to this folder"));
    assert!(run("ours").2.contains("this folder belongs to `fuzz`"));
    first.kill().unwrap();
    first.wait().unwrap();
    // The killed process no longer locks the folder.
    let short = "fuzz endless.json --for 1ms --out ours";
    let (exit, text, error) = wait_for(folder.spawn(short));
    assert_eq!(exit, Some(4), "{text}{error}");
}

/// A scenario that passes quickly.
const PASSING: &str = r#"{ "version": 1, "title": "t", "system": "paxos-lease", "cluster": { "nodes": 5 },
    "duration": "5s", "chaos": { "for": "5s" } }"#;

/// Runs the command with a limit on the size of files, in blocks of 512 bytes. This simulates a full disk.
fn run_with_file_limit(folder: &Folder, blocks: u32, args: &str) -> Ended {
    let script = format!("ulimit -f {blocks}; exec \"$0\" {args}");
    let shell_args = ["-c", &script, env!("CARGO_BIN_EXE_interregnum")];
    process::run(process::piped("sh").args(shell_args).current_dir(folder.path()))
}

/// The journal is small at first, but soon one line exceeds the limit.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_campaign_that_cannot_write_its_journal_is_inconclusive() {
    let folder = Folder::with("passing.json", PASSING);
    let args = "fuzz passing.json --quiet --out out --seeds";
    assert_eq!(folder.run(&format!("{args} 1")).0, Some(0));
    let why = "File too large";
    for format in ["json", "human", "junit", "github"] {
        let args = format!("{args} 1000000 --format {format}");
        let (exit, text, error) = run_with_file_limit(&folder, 15, &args);
        assert_eq!(exit, Some(3), "{text}{error}");
        assert!(text.contains("the campaign stopped after ") && text.contains(why), "{text}");
        assert!(error.contains(" of 1,000,000 runs: ") && error.contains(why), "{error}");
        if format == "json" {
            let document = json_of(&text);
            assert_eq!(document["verdict"], "inconclusive");
            assert_eq!(document["interrupted"], true);
            assert!(document["doubts"][0].as_str().unwrap().contains(why), "{text}");
        }
        let report = folder.join("out/fuzz.json");
        assert!(
            !report.exists(),
            "the report of an earlier campaign must not look like the result of this one"
        );
    }
    folder.expect_exit(&format!("{args} 3 --resume"), 0);
}

/// Returns a line of a journal with this text.
fn journal_line(text: &str) -> String {
    format!("{} {text}\n", Fingerprint::of(text))
}

/// The campaign continues from the last intact line.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_damaged_journal_is_reported() {
    let folder = Folder::with("passing.json", PASSING);
    let resume = || folder.run("fuzz passing.json --quiet --out out --seeds 9 --resume");
    assert_eq!(resume(), (Some(0), String::new(), String::new()), "there is no journal yet");
    let path = folder.join("out/journal");
    let whole = fs::read_to_string(&path).unwrap();
    let (before, last) = whole.trim_end().rsplit_once('\n').unwrap();
    // A journal by an older version, without some fields.
    let mut state: Value = serde_json::from_str(last.split_once(' ').unwrap().1).unwrap();
    for name in [
        "further_file",
        "further_findings",
        "merged",
        "stopped",
        "planned",
        "chaos_scenarios",
        "round",
    ] {
        assert!(state.as_object_mut().unwrap().remove(name).is_some(), "{name}");
    }
    let starts_anew = "a new campaign starts; earlier findings are kept";
    for (journal, expected) in [
        (whole.clone(), vec![]),
        (journal_line(&state.to_string()), vec![]),
        (whole[..whole.len() - 9].to_owned(), vec![]),
        (format!("{before}\nx {last}\n"), vec!["1 of ", "damaged; the campaign continues from"]),
        (format!("x{whole}"), vec!["1 of ", "its last intact line, after 9 runs"]),
        (String::new(), vec!["it is empty", starts_anew]),
        (last[..99].to_owned(), vec!["it has 1 line, and none is intact", starts_anew]),
        (journal_line("{}"), vec!["another version wrote it", starts_anew]),
    ] {
        fs::write(&path, &journal).unwrap();
        let (exit, text, error) = resume();
        assert_eq!((exit, text.as_str()), (Some(0), ""), "{error}");
        assert_eq!(error.is_empty(), expected.is_empty(), "{error}");
        assert!(expected.is_empty() || error.starts_with("out/journal: the journal is damaged: "));
        assert!(expected.iter().all(|expected| error.contains(expected)), "{error}: {expected:?}");
        let document = folder.read("out/fuzz.json");
        assert!(document.contains("\"seeds\":9,"), "{document}");
    }
    fs::write(&path, "").unwrap();
    let (_, error) = folder.expect_exit("report out", 2);
    assert!(error.contains("out/journal: the journal is damaged: it is empty"), "{error}");
}

/// A merged report passes only if it has all shards of the campaign, and if each shard is complete.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_merged_report_names_missing_and_unfinished_parts() {
    let folder = Folder::with("passing.json", PASSING);
    let fuzz = |seeds: &str, shard: &str, out: &str| {
        folder
            .run(&format!("fuzz passing.json --quiet --seeds {seeds} --shard {shard} --out {out}"))
            .0
    };
    for part in ["0", "1", "2"] {
        assert_eq!(fuzz("6", &format!("{part}/3"), part), Some(0));
        let few = format!("few{part}");
        assert_eq!(fuzz("2", &format!("{part}/3"), &few), Some(if part == "2" { 4 } else { 0 }));
    }
    let journal = folder.read("1/journal");
    for (name, text) in [
        ("copy", &*journal),
        ("killed", journal.split_inclusive('\n').next().unwrap()),
        ("empty", ""),
    ] {
        folder.write(&format!("{name}/journal"), text);
        folder.write(&format!("{name}/.interregnum-lock"), "");
    }
    folder.write("begun/.interregnum-lock", "");
    let merges = [
        ("0 1 2", None),
        ("0", Some("missing shards: 1/3, 2/3")),
        ("2", Some("missing shards: 0/3, 1/3")),
        ("1 copy 1", Some("missing shards: 0/3, 2/3")),
        ("0 2", Some("missing shards: 1/3")),
        ("0 killed 2", Some("shard 1/3 was interrupted after 0 of 2 runs")),
        ("0 killed 1 2", None),
        ("0 empty 2", Some("missing shards: 1/3")),
        ("0 begun 2", Some("missing shards: 1/3")),
        ("few0 few1 few2", None),
        // Merged reports can be merged again.
        ("out0 0", None),
        ("out4 1", None),
        ("out4 2", Some("missing shards: 1/3")),
    ];
    for (number, (parts, expected)) in merges.into_iter().enumerate() {
        let (exit, text, error) = folder.run(&format!("report {parts} --out out{number}"));
        assert_eq!(exit, Some(if expected.is_some() { 3 } else { 0 }), "{parts}: {text}{error}");
        assert!(expected.is_none_or(|expected| text.contains(expected)), "{parts}: {text}");
        let document = folder.read_json(&format!("out{number}/fuzz.json"));
        assert_eq!(document["doubts"].as_array().unwrap().len(), usize::from(expected.is_some()));
    }
    assert_eq!(folder.run("report 0 nowhere --out none").0, Some(2));
}

/// Returns the results of a campaign without the fields that depend on how it was run.
fn comparable_results(folder: &Folder, out: &str) -> Value {
    let mut document = folder.read_json(&format!("{out}/fuzz.json"));
    for name in ["seconds", "shards", "proofs"] {
        assert!(document.as_object_mut().unwrap().remove(name).is_some(), "{name}");
    }
    document
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn merged_parts_equal_the_whole_campaign() {
    let folder = failing_scenarios();
    let args = "fuzz found --seeds 7 --reduction 0% --quiet --out";
    assert_eq!(folder.run(&format!("{args} whole")).0, Some(1));
    for part in ["0", "1", "2"] {
        assert_eq!(folder.run(&format!("{args} {part} --shard {part}/3")).0, Some(1));
    }
    for file in ["journal", ".interregnum-lock"] {
        folder.write(&format!("copy/{file}"), folder.read(&format!("1/{file}")));
    }
    let (text, error) = folder.expect_exit("report 2 copy 0 1 --out merged", 1);
    assert!(error.contains("copy: left out, because another folder has the same shard"), "{error}");
    assert!(!text.contains("missing"), "{text}");
    let [whole, merged] = ["whole", "merged"].map(|out| comparable_results(&folder, out));
    assert_eq!(whole["seeds"], 14);
    for name in ["seeds", "verified", "campaign", "never_exercised", "further", "verdict"] {
        assert_eq!(whole[name], merged[name], "{name}");
    }
    let field_values = |document: &Value, name: &str| {
        let findings = document["findings"].as_array().unwrap();
        findings.iter().map(|finding| finding[name].clone()).collect::<Vec<_>>()
    };
    for name in ["id", "seed", "fingerprint", "what", "runs", "seeds", "replay"] {
        assert_eq!(field_values(&whole, name), field_values(&merged, name), "{name}");
    }
    for (one, other) in
        whole["scenarios"].as_array().unwrap().iter().zip(merged["scenarios"].as_array().unwrap())
    {
        for name in ["runs", "failed", "events", "properties", "faults", "counts"] {
            assert_eq!(one[name], other[name], "{name}");
        }
    }

    let (text, _) = folder.expect_exit("report 0 2 --out part", 1);
    assert!(text.contains("missing shards: 1/3"), "{text}");
}

/// Runs a campaign until the journal in `out` counts this many runs, and kills it. Returns the journal's state.
fn kill_after_runs(folder: &Folder, args: &str, out: &str, runs: u64) -> Value {
    let read_state = || {
        let journal = fs::read_to_string(folder.join(out).join("journal")).ok()?;
        let line = journal.rsplit_once('\n')?.0.lines().last()?;
        serde_json::from_str::<Value>(line.split_once(' ')?.1).ok()
    };
    let mut child = folder.spawn(&format!("{args} --out {out}"));
    let began = Instant::now();
    let is_reached = || read_state().is_some_and(|state| state["seeds"].as_u64() >= Some(runs));
    while !is_reached() && began.elapsed() < process::TIME_LIMIT {
        std::thread::sleep(Duration::from_millis(5));
    }
    child.kill().unwrap();
    let (_, _, error) = wait_for(child);
    assert!(is_reached(), "{error}");
    read_state().unwrap()
}

/// Returns the sums of the first runs of an uninterrupted campaign with a budget of time and one thread.
fn first_runs_by_events(texts: &[String], shard: Shard, runs: u64) -> Vec<ScenarioProgress> {
    let load = |text: &String| load_scenario(text.as_bytes(), &interregnum::builtin()).unwrap();
    let scenarios: Vec<_> = texts.iter().map(load).collect();
    let fuzz = FuzzCampaign { scenarios: &scenarios, first: 0, seeds: u64::MAX, shard };
    let mut sums = vec![ScenarioProgress::default(); texts.len()];
    let mut round = Vec::new();
    for _ in 0..runs {
        if round.is_empty() {
            round = fuzz.round_by_events(&sums);
        }
        let index = round.remove(0);
        let loaded = &scenarios[index];
        let sum = &mut sums[index];
        let outcome = loaded.prepared.run(sum.runs * u64::from(shard.of) + u64::from(shard.index));
        let verdict = judge(&loaded.scenario, &outcome).verdict;
        sum.runs += 1;
        sum.inconclusive += u64::from(verdict == Verdict::Inconclusive);
        sum.events += outcome.events;
    }
    sums
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn killed_parts_with_a_budget_of_time_make_the_planned_runs() {
    let folder = Folder::new();
    let chaos = |time| format!(r#""duration": "{time}", "chaos": {{ "for": "{time}" }}"#);
    let texts = [chaos("2s"), chaos("1s"), r#""duration": "1s""#.to_owned()].map(|rest| {
        format!(r#"{{ "version": 1, "title": "t", "system": "paxos-lease", {rest} }}"#)
    });
    for (index, text) in texts.iter().enumerate() {
        folder.write(&format!("{index}.json"), text);
    }
    let files = "fuzz 0.json 1.json 2.json --quiet --resume";
    let mut events = [0; 3];
    for (index, out, kills) in [(0, "a", 5), (1, "b", 1)] {
        let shard = Shard { index, of: 2 };
        let mut state = Value::Null;
        for (kill, jobs) in (1..=kills).zip(["2", "1"].iter().cycle()) {
            let args = format!("{files} --for 1h --jobs {jobs} --shard {shard}");
            // A kill comes at any time after these runs. With fewer, one long run could move the share below out of its range.
            state = kill_after_runs(&folder, &args, out, kill * 50);
        }
        let expected = first_runs_by_events(&texts, shard, state["seeds"].as_u64().unwrap());
        for (number, expected) in expected.iter().enumerate() {
            let made = ["runs", "events"].map(|name| state["scenarios"][number][name].clone());
            assert_eq!(made, [expected.runs, expected.events], "{number}.json in shard {shard}");
            events[number] += expected.events;
        }
    }
    assert_eq!(folder.run("report a b --out all").0, Some(3));
    let chaos_events = events[0] + events[1];
    let merged = comparable_results(&folder, "all");
    assert_eq!(merged["chaos_events"], serde_json::json!({ "paxos-lease": chaos_events }));
    assert!((85..=95).contains(&(100 * chaos_events / (chaos_events + events[2]))), "{events:?}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_green_campaign_hides_no_finding_of_another_folder() {
    let folder = Folder::with("passing.json", PASSING);
    folder.write("bug.json", include_str!("../docs/examples/random-failure.json"));
    let fuzz = |args: &str| folder.run(&format!("fuzz --quiet --reduction 0% --seeds 4 {args}"));
    assert_eq!(fuzz("bug.json --out failed").0, Some(1));
    assert_eq!(fuzz("passing.json --out passed").0, Some(0));

    assert_eq!(folder.run("report passed failed --out both").0, Some(3));
    assert!(folder.read("both/summary.md").contains("its campaign has failed, and is left out"));
    let (exit, _, error) = folder.run("report passed --out failed");
    assert!(exit == Some(2) && error.contains("has stored its findings"), "{error}");
    for _ in 0..2 {
        assert_eq!(folder.run("report failed --out copy").0, Some(1));
    }

    for finding in fs::read_dir(folder.path().join("failed/findings")).unwrap() {
        fs::remove_file(finding.unwrap().path().join("scenario.json")).unwrap();
    }
    let (exit, text, _) = fuzz("passing.json --out failed");
    assert!(
        exit == Some(3) && in_one_row(&text).contains("its scenario.json is missing"),
        "{text}"
    );
}

/// A machine that never started has left the shard of the night before in its folder.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_report_leaves_parts_of_other_campaigns_out() {
    let folder = Folder::with("passing.json", PASSING);
    let fuzz = |night: &str, shard: &str, out: &str| {
        let args = format!("--quiet --seeds 4 --seed {night} --shard {shard} --out {out}");
        assert_eq!(folder.run(&format!("fuzz passing.json {args}")).0, Some(0));
    };
    fuzz("1", "1/3", "parts-1");
    fuzz("3", "0/2", "parts-3");
    for part in ["0", "2"] {
        fuzz("2", &format!("{part}/3"), &format!("parts-{part}"));
    }
    let report = |parts: &str| folder.run(&format!("report {parts} --out report"));
    let left_out = |part: &str| format!("{part}: left out, because it has another campaign");
    let (exit, text, error) = report("parts-0 parts-1 parts-2");
    assert_eq!(exit, Some(3), "{text}{error}");
    assert!(
        text.contains("missing shards: 1/3") && error.contains(&left_out("parts-1")),
        "{error}"
    );
    assert_eq!(
        folder.run("report report").0,
        Some(3),
        "a report on this report has the same result"
    );

    // A complete earlier campaign must not pass in place of a later one, even if its files were copied last.
    fuzz("2", "1/3", "parts-1");
    fuzz("3", "1/2", "parts-3");
    folder.write("parts-0/journal", folder.read("parts-0/journal"));
    let (exit, text, error) = report("parts-0 parts-1 parts-2 parts-3");
    assert_eq!(exit, Some(3), "{text}{error}");
    assert!(
        text.contains("missing shards: 0/2") && error.contains(&left_out("parts-0")),
        "{error}"
    );

    // A later trial in one piece must not displace the shards.
    fuzz("4", "0/1", "trial");
    let (exit, text, error) = report("parts-3 trial");
    assert_eq!(exit, Some(3), "{text}{error}");
    assert!(error.contains(&left_out("trial")), "{error}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn earlier_findings_are_tried_first() {
    let folder = failing_scenarios();
    let night_with =
        |file, seed| folder.run(&format!("fuzz {file} --seeds 3 --out nights --seed {seed}"));
    let night = |seed| night_with("found/lease.json", seed);
    let (exit, text, error) = night("20261217");
    assert_eq!(exit, Some(1), "{error}");
    assert!(!text.contains("(known)"), "{text}");
    let first = || {
        let mut files = campaign_files(&folder.join("nights"));
        files.retain(|name, _| name.starts_with("findings/") && name.ends_with("/scenario.json"));
        files
    };
    let evidence = first();
    assert!(!error.contains("--resume"), "{error}");
    let (exit, text, error) = night("20261218");
    assert_eq!(exit, Some(1), "{error}");
    assert!(text.contains("(known)") && !text.contains("Fixed"), "{text}");
    assert_eq!(first(), evidence, "the original scenario of a finding does not change");
    assert!(error.contains("nights: starting a new campaign instead of the one with"), "{error}");
    assert!(error.contains("use --resume"), "{error}");

    // Fix the bug. Its source file stays as it is, as after a change of the code.
    folder.write("fixed.json", folder.read("found/lease.json"));
    let night = |seed| night_with("fixed.json", seed);
    let findings = fs::read_dir(folder.join("nights/findings")).unwrap();
    let findings = Vec::from_iter(findings.map(|entry| entry.unwrap().path()));
    let mut files = Vec::new();
    for finding in &findings {
        files.extend(["smallest.json", "scenario.json"].map(|name| finding.join(name)));
    }
    files.push(folder.join("fixed.json"));
    for file in &files {
        let mut scenario: Value = serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
        assert!(scenario.as_object_mut().unwrap().remove("mutant").is_some());
        fs::write(file, scenario.to_string()).unwrap();
    }
    let (exit, text, error) = night("20261219");
    assert_eq!(exit, Some(0), "{text}{error}");
    assert_eq!(text.matches("Fixed: nights/findings/").count(), findings.len(), "{text}");

    fs::remove_file(&files[0]).unwrap();
    let (exit, text, _) = night("20261219 --resume");
    assert!(
        exit == Some(3) && in_one_row(&text).contains("its smallest.json is missing"),
        "{text}"
    );
}

/// Each finding has a link, even in the second campaign, where it is already known.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_page_of_a_campaign_links_to_its_findings() {
    let folder = failing_scenarios();
    for (night, seed) in ["20261217", "20261218"].into_iter().enumerate() {
        let (_, text, error) =
            folder.run(&format!("fuzz found/lease.json --seeds 3 --out out --seed {seed}"));
        let page = folder.read("out/index.html");
        let summary = folder.read("out/summary.md");
        let document = folder.read_json("out/fuzz.json");
        let findings = document["findings"].as_array().unwrap();
        assert!(!findings.is_empty(), "{error}");
        for finding in findings {
            let link = format!("findings/{}/index.html", finding["id"].as_str().unwrap());
            // One link in the table, and one for each scenario with this finding.
            assert!(page.matches(&link).count() > night + 1, "{link}");
            let smallest = link.replace("index.html", "smallest.json");
            let mut line_starts = text.lines().filter_map(|line| line.trim().split_once(": "));
            let (path, _) = line_starts.find(|(start, _)| start.ends_with(&smallest)).unwrap();
            assert!(folder.join(path).is_file(), "{path}");
        }
        assert!(
            page.contains("found a planted bug in 1 of 1 system") && page.contains("fuzz.json")
        );
        assert!(!summary.contains("cut short"), "{summary}");
    }
}

/// No planted bug can be found in this scenario, so the campaign proves nothing.
#[test]
fn a_campaign_that_would_find_nothing_is_inconclusive() {
    let folder = Folder::new();
    let idle = r#"{ "version": 1, "title": "t", "system": "paxos-lease", "duration": "1s",
        "max_events": 10 }"#;
    folder.write("idle.json", idle);
    let (text, _) = folder.expect_exit("fuzz idle.json --seeds 2 --out out", 3);
    assert!(text.contains("planted bugs of paxos-lease was found in these scenarios"), "{text}");
}

#[test]
fn a_campaign_in_which_no_run_ends_says_what_to_do() {
    let folder = Folder::with("endless.json", ENDLESS);
    let (text, _) = folder.expect_exit("fuzz endless.json --for 10ms --out out", 4);
    assert!(text.contains("1 scenario did not run. Give the campaign more time"), "{text}");
    assert!(text.contains("0 passed; 0 checked"), "{text}");
}

#[test]
fn an_automatic_seed_stays_until_its_campaign_is_complete() {
    let folder = Folder::with("passing.json", PASSING);
    let fuzz = |seed: &str| {
        let (_, _, notes) =
            folder.run(&format!("fuzz passing.json --seeds 2 --out out --resume --seed {seed}"));
        (folder.read_json("out/fuzz.json")["first"].clone(), notes.contains("resuming"))
    };
    let killed = kill_after_runs(&folder, "fuzz passing.json --for 1h --seed 1", "out", 1);
    assert_eq!(fuzz("auto"), (killed["first"].clone(), true));
    assert_ne!(fuzz("auto").0, killed["first"], "the campaign is complete now");
}

#[test]
fn a_repeated_task_of_slurm_keeps_its_part_and_its_seeds() {
    let folder = Folder::with("passing.json", PASSING);
    // The arrays are `--array=1-4`, and then twice `--array=3`. The last one belongs to a later campaign.
    for (count, min, seeds, first) in
        [("4", "1", "16..24", "0x12"), ("1", "3", "16..24", "0x12"), ("1", "3", "32..40", "0x22")]
    {
        let mut command = folder
            .command(&format!("fuzz passing.json --seeds {seeds} --shard auto/4 --out 3 --resume"));
        command.env("SLURM_ARRAY_TASK_ID", "3");
        command.env("SLURM_ARRAY_TASK_COUNT", count).env("SLURM_ARRAY_TASK_MIN", min);
        let (_, _, notes) = process::run(&mut command);
        let expected = serde_json::json!([{ "first": first, "step": 4, "count": 2 }]);
        assert_eq!(
            folder.read_json("3/fuzz.json")["scenarios"][0]["seeds_of_parts"],
            expected,
            "{notes}"
        );
    }
}

/// If no machine has started, all folders have the night before.
#[test]
fn a_report_leaves_old_shards_out() {
    let folder = Folder::with("short.json", SHORT);
    let make_old = |part: &str| {
        let path = format!("{part}/journal");
        let journal = folder.read(&path);
        let mut state = json_of(journal.lines().last().unwrap().split_once(' ').unwrap().1);
        state["ran_at"]["secs_since_epoch"] = 1_000_000.into();
        folder.write(&path, journal_line(&state.to_string()));
    };
    for part in ["0", "1"] {
        folder.run(&format!("fuzz short.json --seeds 2 --shard {part}/2 --out {part}"));
    }
    make_old("0");
    assert_eq!(folder.run("report 0 1 --out all").0, Some(0));
    let (exit, text, _) = folder.run("report 0 1 --max-age 12h --out all");
    assert!(exit == Some(3) && text.contains("missing shards: 0/2"), "{text}");
    make_old("1");
    assert_eq!(folder.run("report 0 1 --max-age 12h --out all").0, Some(2));
    assert!(!folder.join("all/index.html").exists());
}

#[test]
fn the_shards_of_a_campaign_sweep_all_single_faults_together() {
    let scenario = r#"{ "version": 1, "system": "register", "workload": { "pause": "200ms" },
        "chaos": { "for": "2s", "kinds": ["pause", "slow"], "exact": true } }"#;
    let folder = Folder::with("pauses.json", scenario);
    // Two faults have three targets each, so a cycle has 19 seeds.
    for shard in 0..2 {
        let line = format!(
            "fuzz pauses.json --seeds 700..719 --shard {shard}/2 --campaign c --out shard-{shard}"
        );
        let output = folder.run(&line).1;
        assert!(output.contains(" of 6 single lasting faults"), "{output}");
    }
    let output = folder.run("report shard-0 shard-1 --campaign c --out all").1;
    assert!(output.contains("Sweep: these runs have had all 6 single lasting faults"), "{output}");
    let rows = &folder.read_json("all/fuzz.json")["scenarios"][0]["sweep"]["rows"];
    assert_eq!(rows[0], serde_json::json!({ "fault": "pause", "cells": [[1, 1], [1, 1], [1, 1]] }));
    assert!(
        folder.read("all/index.html").contains("Single lasting faults of register: 6 of 6 swept")
    );
}
