//! Tests of `interregnum report`: it writes the same documents again, and handles any JSON input without harm.

use crate::fixtures::{Folder, expect_exit, interregnum, read_files, toy_scenario};
use interregnum::Exit;
use proptest::prelude::*;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// The list of files that the command wrote into a folder.
const FILE_LIST: &str = ".interregnum-files";

/// Writes a report, writes it again from its JSON file, and compares the two. Returns its files.
fn check_rewritten(args: &[&str], results: &str) -> BTreeMap<String, String> {
    let folder = Folder::new();
    let first = folder.arg("first");
    let rewritten = folder.arg("again");
    let copied = folder.arg("elsewhere");
    let (first_exit, ..) = interregnum(&[args, &["--out", &first]].concat());
    fs::create_dir(&copied).unwrap();
    fs::copy(Path::new(&first).join(results), Path::new(&copied).join(results)).unwrap();
    let (exit, written, stderr) = interregnum(&["report", &copied, "--out", &rewritten]);
    assert!(exit == Exit::Passed && stderr.starts_with("the stored verdict: "), "{stderr}");
    let mut expected = read_files(Path::new(&first));
    let is_made =
        |name: &str| !name.starts_with("regressions") && ![results, FILE_LIST].contains(&name);
    expected.retain(|name, _| is_made(name));
    let mut made = read_files(Path::new(&rewritten));
    assert!(made.remove(FILE_LIST).is_some_and(|list| list.lines().count() == made.len()));
    assert_eq!(made, expected);
    let listed = made.keys().map(|name| name.split('/').next()).collect::<BTreeSet<_>>().len();
    assert_eq!(written.lines().count(), listed, "one line for each folder: {written}");
    assert!(written.ends_with("index.html\n"), "{written}");

    // Without --out, the documents appear beside the results.
    let (exit, _, _) = interregnum(&["report", &format!("{copied}/{results}"), "--exit-code"]);
    assert_eq!(exit, first_exit);
    assert_eq!(read_files(Path::new(&copied)).len(), made.len() + 2);
    made
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn all_documents_can_be_written_again_from_the_stored_results() {
    let [failing_scenario, planted, panics] = ["found", "planted", "panics"].map(toy_scenario);
    let paxos = "paxos/ignores-reported-value";
    let page = &check_rewritten(&["run", paxos], "results.json")["index.html"];
    for shown in ["id=\"step1", "without the planted bug", "id=\"e", "To repeat this run"] {
        assert!(page.contains(shown), "{shown}");
    }
    let folder = Folder::new();
    for copy in 0..4 {
        fs::copy(&failing_scenario, folder.join(&format!("{copy}.json"))).unwrap();
    }
    let run = ["run", &planted, &panics, paxos, folder.path().to_str().unwrap(), "--seeds", "0..4"];
    let made = check_rewritten(&run, "results.json");
    assert!(!made["index.html"].contains("id=\"s2\""), "a caught bug is only a row");
    let runs = made.keys().filter(|name| name.starts_with("runs/")).count();
    assert!(runs >= 1, "runs that do not fit on the main page have their own: {:?}", made.keys());

    let audit = ["audit", "paxos", "--mutant", paxos, "--mutant", "paxos/leads-one-promise-short"];
    let made = check_rewritten(&audit, "audit.json");
    for page in
        ["runs/paxos-ignores-reported-value.html", "runs/paxos-leads-one-promise-short.html"]
    {
        assert!(made["index.html"].contains(page) && made[page].contains("id=\"step1"), "{page}");
    }
    let broken = check_rewritten(&["audit", "toy"], "audit.json");
    assert!(broken["index.html"].contains("Audit of"));
}

/// A new report removes the files of the old one, but no other files.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_folder_contains_one_report() {
    let folder = Folder::new();
    let out = folder.arg("out");
    let in_out = |name: &str| folder.join("out").join(name);
    let names = || read_files(&in_out("")).into_keys().collect::<Vec<_>>();
    let audit = ["audit", "paxos", "--mutant", "paxos/leads-one-promise-short", "--out", &out];
    let (_, note) = expect_exit(&audit, Exit::Passed);
    assert!(note.ends_with(&format!("report: {out}/index.html\n")), "{note}");
    let file_count =
        |folder: &str| names().into_iter().filter(|name| name.starts_with(folder)).count();
    assert!(
        file_count("runs/") > 0 && file_count("traces/") > 0 && file_count("regressions/") > 0,
        "{:?}",
        names()
    );

    // A stored scenario is not removed when it passes.
    let stored = names().into_iter().find(|name| name.starts_with("regressions/")).unwrap();
    let stored_path = in_out(&stored).display().to_string();
    assert_eq!(interregnum(&["run", &stored_path, "--out", &out, "--quiet"]).0, Exit::Passed);
    assert!(in_out(&stored).exists() && file_count("traces/") > 0, "{:?}", names());
    assert_eq!(interregnum(&audit).0, Exit::Passed);

    let changed = names().into_iter().find(|name| name.starts_with("regressions/")).unwrap();
    let others = [&changed, "runs/mine.html", "notes.txt"].map(str::to_owned);
    for name in &others {
        fs::write(in_out(name), "mine").unwrap();
    }
    folder.write("victim", "");
    let hash = "0".repeat(32);
    let list = fs::read_to_string(in_out(FILE_LIST)).unwrap();
    fs::write(in_out(FILE_LIST), list + &format!("{hash} ../victim\n- runs/../../victim\n"))
        .unwrap();
    let passing = toy_scenario("deposed");
    let passing = ["run", &passing, "--out", &out, "--quiet"];
    assert_eq!(interregnum(&passing), (Exit::Passed, String::new(), String::new()));
    let mut expected = vec![FILE_LIST, "index.html", "junit.xml", "results.json", "summary.md"];
    expected.extend(others.iter().map(String::as_str));
    expected.sort_unstable();
    assert_eq!(names(), expected);
    assert!(folder.join("victim").exists() && !in_out("traces").exists());
    assert!(others.iter().all(|name| fs::read_to_string(in_out(name)).unwrap() == "mine"));

    // Results of `run` and `audit` replace each other. If a user copies both into the folder, one must be named.
    fs::copy(in_out("results.json"), folder.arg("results.json")).unwrap();
    assert_eq!(interregnum(&audit).0, Exit::Passed);
    assert!(in_out("audit.json").exists() && !in_out("results.json").exists());
    let made = read_files(&in_out(""));
    assert_eq!(interregnum(&["report", &out]).0, Exit::Passed);
    assert_eq!(read_files(&in_out("")), made, "the results stay in the list");
    fs::copy(folder.arg("results.json"), in_out("results.json")).unwrap();
    let (exit, text, error) = interregnum(&["report", &out]);
    assert_eq!((exit, text.as_str()), (Exit::Usage, ""));
    let both = format!("both {out}/results.json and {out}/audit.json exist; name one of them");
    assert!(error.contains(&both), "{error}");
}

/// Otherwise, the page would not match the results beside it.
#[test]
fn a_report_is_not_written_beside_other_results() {
    let folder = Folder::new();
    let scenario = toy_scenario("deposed");
    for (seed, out) in [("1", "one"), ("2", "two")] {
        let run = ["run", &scenario, "--out", &folder.arg(out), "--quiet", "--seed", seed];
        assert_eq!(interregnum(&run).0, Exit::Passed);
    }
    let one = folder.arg("one");
    let before = read_files(&folder.join("two"));
    let (exit, text, error) = interregnum(&["report", &one, "--out", &folder.arg("two")]);
    assert_eq!((exit, text.as_str()), (Exit::Usage, ""));
    let these = folder.arg("one/results.json");
    let others = folder.arg("two/results.json");
    let why = format!("error: {others}: these are other results than {these}, and");
    assert!(error.starts_with(&why) && error.contains("use --out with another folder"), "{error}");
    assert_eq!(read_files(&folder.join("two")), before);
    let audit = [
        "audit",
        "paxos",
        "--mutant",
        "paxos/leads-one-promise-short",
        "--out",
        &folder.arg("audit"),
    ];
    assert_eq!(interregnum(&audit).0, Exit::Passed);
    let (exit, _, error) = interregnum(&["report", &one, "--out", &folder.arg("audit")]);
    assert!(
        exit == Exit::Usage && error.contains("audit.json: these are other results"),
        "{error}"
    );

    // A copy of the same results is allowed, and so is a file that contains no results.
    fs::copy(folder.arg("one/results.json"), &others).unwrap();
    assert_eq!(interregnum(&["report", &one, "--out", &folder.arg("two")]).0, Exit::Passed);
    assert_eq!(
        read_files(&folder.join("two"))["index.html"],
        read_files(Path::new(&one))["index.html"]
    );
    fs::write(&others, "{}").unwrap();
    assert_eq!(interregnum(&["report", &one, "--out", &folder.arg("two")]).0, Exit::Passed);
}

/// If the page cannot be written, the old one must still be removed.
#[cfg(unix)]
#[test]
fn a_page_never_stays_beside_results_of_another_run() {
    let folder = Folder::new();
    let out = folder.path().display().to_string();
    let scenario = toy_scenario("deposed");
    let run = |seed| interregnum(&["run", &scenario, "--out", &out, "--quiet", "--seed", seed]).0;
    assert_eq!(run("1"), Exit::Passed);
    let results = folder.read("results.json");
    fs::remove_file(folder.join("junit.xml")).unwrap();
    fs::create_dir(folder.join("junit.xml")).unwrap();
    assert_eq!(run("2"), Exit::Usage, "a folder has the name of a document");
    assert_ne!(folder.read("results.json"), results);
    assert!(!folder.join("index.html").exists());
}

/// The results are still printed.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_report_file_that_cannot_be_written_changes_the_exit_code() {
    let folder = Folder::new();
    let out = folder.join("out");
    let [one, other] = ["deposed", "found"].map(toy_scenario);
    let lease = ["audit", "paxos-lease", "--mutant", "paxos-lease/minority-quorum"];
    for (args, taken, expected_text) in [
        (lease.to_vec(), "regressions", "1 caught"),
        ([&lease[..], &["--explore"]].concat(), "histories", "L2 found"),
        (vec!["compare", &one, &other, "--seeds", "0..2"], "failed", "deposed"),
    ] {
        let args = [&args[..], &["--out", out.to_str().unwrap()]].concat();
        assert!([Exit::Passed, Exit::Failed].contains(&interregnum(&args).0), "{args:?}");
        fs::remove_dir_all(&out).unwrap();
        // A file blocks the path of the document or its folder.
        fs::create_dir_all(out.join(taken).parent().unwrap()).unwrap();
        fs::write(out.join(taken), "").unwrap();
        if taken == "regressions" {
            fs::write(out.join(FILE_LIST), "").unwrap();
        }
        let (text, error) = expect_exit(&args, Exit::Usage);
        assert!(text.contains(expected_text) && error.contains("error: "), "{text}{error}");
        fs::remove_dir_all(&out).unwrap();
    }
}

#[test]
fn files_without_results_are_refused_with_advice() {
    let folder = Folder::with("cut.json", r#"{"version":1,"command":"run","of":"1","runs":["#);
    fs::create_dir(folder.arg("empty")).unwrap();
    for (name, expected) in [
        (
            "nowhere",
            "no such file or folder; expected the results.json or audit.json written by --out",
        ),
        (
            "empty",
            "there is no results.json or audit.json; `run --out` and `audit --out` write them",
        ),
        ("cut.json", "EOF while parsing a list at line 1 column 46; expected a file written by"),
    ] {
        let (exit, text, error) = interregnum(&["report", &folder.arg(name)]);
        assert_eq!((exit, text.as_str()), (Exit::Usage, ""), "{error}");
        assert!(error.starts_with(&format!("error: {}: ", folder.arg(name))), "{error}");
        assert!(error.contains(expected), "{error}");
    }
    let (exit, _, error) = interregnum(&["report", "/dev/zero"]);
    assert!(exit == Exit::Usage && error.contains("a pipe or a device"), "{error}");
}

/// Returns small results that contain every kind of field.
fn sample_results() -> Value {
    let scenario = toy_scenario("found");
    let folder = Folder::new();
    let out = folder.path().display().to_string();
    let [mut results, caught] = [&scenario, "paxos/ignores-reported-value"].map(|scenario| {
        interregnum(&["run", scenario, "--out", &out]);
        folder.read_json("results.json")
    });
    results["scenarios"].as_array_mut().unwrap().push(caught["scenarios"][0].clone());
    for scenario in results["scenarios"].as_array_mut().unwrap() {
        let kept = ["kept", "example"].map(|name| scenario[name].take());
        let one = kept
            .iter()
            .flat_map(|kept| kept.as_array().map_or(vec![kept], |all| all.iter().collect()));
        let mut one = one.into_iter().find(|kept| !kept["recording"].is_null()).unwrap().clone();
        let lines = one["recording"]["lines"].as_array_mut().unwrap();
        lines.drain(..lines.len().saturating_sub(20));
        scenario["kept"] = Value::from(vec![one]);
        scenario["lines"] = Value::Array(Vec::new());
    }
    results["runs"] = Value::Array(Vec::new());
    results
}

/// Returns all values in a document that are not lists or objects.
fn leaf_values(value: &mut Value) -> Vec<&mut Value> {
    let mut leaves = Vec::new();
    match value {
        Value::Array(items) => {
            for item in items.iter_mut() {
                leaves.extend(leaf_values(item));
            }
        }
        Value::Object(fields) => {
            for item in fields.values_mut() {
                leaves.extend(leaf_values(item));
            }
        }
        leaf => leaves.push(leaf),
    }
    leaves
}

/// Returns another value of the same type, chosen by `random`, which may be harmful.
fn changed_value(value: &Value, random: u8) -> Value {
    let pick = usize::from(random);
    match value {
        Value::Number(_) => Value::from([0, 1, u64::MAX, 1 << 63, 255][pick % 5]),
        // Most of these strings must be one of a few words. Otherwise the rest of the file is not even read.
        Value::String(text) if is_word(text) && !random.is_multiple_of(64) => value.clone(),
        Value::String(_) => {
            let words =
                ["", "</script><script>", "n999/p7", "0xffffffffffffffff", "crashed", "\u{202e}"];
            Value::from(words[pick % words.len()])
        }
        Value::Bool(is) => Value::from(!is),
        other => other.clone(),
    }
}

/// Sets all counts to the maximum, so that any sum of two overflows.
fn maximize_counts(results: &mut Value) {
    for scenario in results["scenarios"].as_array_mut().unwrap() {
        let counted = scenario.as_object_mut().unwrap().iter_mut();
        for (_, count) in counted.filter(|(name, count)| *name != "nodes" && count.is_u64()) {
            *count = Value::from(u64::MAX);
        }
        for sums in ["observed", "counts", "faults", "properties", "caveats"] {
            for count in leaf_values(&mut scenario[sums]).into_iter().filter(|count| count.is_u64())
            {
                *count = Value::from(u64::MAX);
            }
        }
    }
}

fn is_word(text: &str) -> bool {
    let is_hex = text.len() == 32 && text.chars().all(|c| c.is_ascii_hexdigit());
    is_hex || text.starts_with("0x") || text.chars().all(|c| c.is_ascii_lowercase() || c == '-')
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    /// The command must write a report or print an error, and must not panic.
    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn changed_results_are_read_without_harm(
        changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..60),
        has_maximal_counts in any::<bool>(),
    ) {
        static SAMPLE: std::sync::LazyLock<Value> = std::sync::LazyLock::new(sample_results);
        let mut results = SAMPLE.clone();
        if has_maximal_counts {
            maximize_counts(&mut results);
        }
        let mut leaf_values = leaf_values(&mut results);
        for (index, random) in changes {
            let place = index.get_mut(&mut leaf_values);
            **place = changed_value(place, random);
        }
        let folder = Folder::new();
        let path = folder.join("results.json");
        fs::write(&path, results.to_string()).unwrap();
        let (exit, _, error) = interregnum(&["report", &path.display().to_string()]);
        prop_assert!(exit == Exit::Passed || exit == Exit::Usage, "{exit:?}: {error}");
        if exit == Exit::Passed {
            let page = folder.read("index.html");
            prop_assert_eq!(page.matches("<script").count(), 1);
        }
    }
}

#[test]
fn a_report_is_made_from_the_latest_results_beside_changed_ones() {
    let folder = Folder::new();
    let out = folder.path().display().to_string();
    let scenario = toy_scenario("deposed");
    interregnum(&["run", &scenario, "--out", &out, "--quiet", "--seed", "1"]);
    let results = folder.join("results.json");
    fs::write(&results, fs::read_to_string(&results).unwrap() + "\n").unwrap();
    interregnum(&["run", &scenario, "--out", &out, "--quiet", "--seed", "0x77"]);
    assert_eq!(interregnum(&["report", &out]).0, Exit::Passed);
    assert!(folder.read("summary.md").contains("seed 0x77"));
}

/// On Windows, another file has the lock.
#[cfg(unix)]
#[test]
fn each_command_respects_the_lock_and_removes_the_files_of_a_killed_one() {
    let folder = Folder::new();
    let out = folder.arg("out");
    let [one, other] = ["deposed", "found"].map(toy_scenario);
    let run = vec!["run", &one, "--out", &out];
    let compare = vec!["compare", &one, &other, "--seeds", "0..2", "--out", &out];
    interregnum(&run);
    // If a report replaced this file, the lock would no longer protect the folder.
    let lock = fs::File::open(folder.join("out").join(FILE_LIST)).unwrap();
    for args in [run, vec!["report", &out], compare] {
        let left = "out/.interregnum-12345678";
        folder.write(left, "half a file");
        lock.lock().unwrap();
        let (exit, _, error) = interregnum(&args);
        assert!(exit == Exit::Usage && error.contains("another command is writing"), "{error}");
        assert!(folder.join(left).exists(), "{args:?}");
        lock.unlock().unwrap();
        interregnum(&args);
        assert!(!folder.join(left).exists(), "{args:?}");
    }
}
