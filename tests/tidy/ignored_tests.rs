//! Each ignored test names the script and the step that run it. That step fails if it leaves such a test out.

use crate::assert_none;
use crate::tree::{file, rust_files};

#[test]
fn a_pipeline_runs_each_ignored_test() {
    let mut problems = Vec::new();
    for file in rust_files() {
        let lines = Vec::from_iter(file.text.lines().map(str::trim_start));
        for (index, line) in lines.iter().enumerate() {
            let ignores = line.starts_with("#[ignore")
                || (line.starts_with("#[cfg_attr(") && line.contains(", ignore"));
            // The scripts take the name of the test from the next line.
            if ignores && !(is_run(line) && lines[index + 1].starts_with("fn ")) {
                problems.push(format!("{}:{}: {line}", file.path, index + 1));
            }
        }
    }
    assert_none(
        "Directly above `fn`, end the reason with the command that runs the test. CONTRIBUTING.md lists those commands:",
        &problems,
    );
}

fn is_run(attribute: &str) -> bool {
    let reason = attribute.strip_prefix("#[ignore = \"").and_then(|it| it.strip_suffix(")\"]"));
    let Some((cause, command)) = reason.and_then(|it| it.rsplit_once(" (")) else { return false };
    match command.split_once(' ') {
        Some((script, step)) => has_step(script, step),
        None => command == ".ci/run" && cause.strip_prefix("needs ").is_some_and(is_known_need),
    }
}

fn has_step(script: &str, step: &str) -> bool {
    let Some(script) = file(script) else { return false };
    let table = script.text.split_once("readonly table='").and_then(|it| it.1.split('\'').next());
    table.is_some_and(|table| table.lines().any(|row| row.split(' ').next() == Some(step)))
}

/// `.ci/run` has its needs in quoted lists such as `'groff|jq'`.
fn is_known_need(need: &str) -> bool {
    let lines = file(".ci/run").unwrap().text.lines();
    let lists = lines.filter(|line| line.contains("needs='") || line.contains("needs+='"));
    lists.flat_map(|line| line.split(['\'', '|'])).any(|known| known == need)
}

#[test]
fn a_test_that_nothing_runs_is_found() {
    let is_run = |reason: &str| is_run(&format!("#[ignore = \"{reason}\"]"));
    assert!(is_run("needs jq (.ci/run)"));
    assert!(is_run("needs root and cgroup v2 (.ci/run)"));
    assert!(is_run("is slow (.ci/nightly slow-tests)"));
    assert!(is_run("needs an old release (.ci/before-release regent-upgrade)"));
    for reason in [
        "is slow",
        "is slow (.ci/run)",
        "needs a mainframe (.ci/run)",
        "is slow (.ci/nightly)",
        "is slow (.ci/nightly slow)",
        "is slow (.ci/nightly regent-upgrade)",
        "is slow (.ci/weekly slow-tests)",
    ] {
        assert!(!is_run(reason), "{reason}");
    }
}
