//! Finds unfinished work, and ignored tests that no pipeline runs.

use crate::assert_none;
use crate::source::has_word;
use crate::tree::files;

/// Marks of unfinished work. They are split here, so that the check does not find this file.
const UNFINISHED: [&str; 4] =
    [concat!("TO", "DO"), concat!("FIX", "ME"), concat!("to", "do!"), concat!("#[ign", "ore")];

/// The end of the reason of tests that only run at night.
const NIGHTLY: &str = ", so it runs every night\"]";

/// The beginning of the reason of tests that need something that a computer may lack.
const NEEDS: &str = concat!("#[ign", "ore = \"needs ");

/// Generated files with names from elsewhere.
const GENERATED: [&str; 1] = ["Cargo.lock"];

#[test]
fn no_work_is_unfinished() {
    let problems = search(|line| {
        let is_mark = |mark: &&str| has_word(line, mark) && !has_known_reason(line);
        UNFINISHED.into_iter().find(is_mark)
    });
    assert_none(
        "Finish it, or remove it and mention that in the documentation. If a test needs something, name that in `.ci/`:",
        &problems,
    );
}

/// Returns true if the line ignores a test for a reason that the pipelines know, so that they can run it.
fn has_known_reason(line: &str) -> bool {
    let need = line.split_once(NEEDS).and_then(|(_, rest)| rest.split('"').next());
    let is_known =
        |need| files().iter().any(|file| file.is_under(".ci") && has_word(&file.text, need));
    line.contains(NIGHTLY) || need.is_some_and(is_known)
}

/// Returns a message for each line in which `check` finds a problem.
fn search(check: impl Fn(&str) -> Option<&'static str>) -> Vec<String> {
    let mut problems = Vec::new();
    for file in files().iter().filter(|file| !GENERATED.contains(&&*file.path)) {
        for (index, line) in file.text.lines().enumerate() {
            if let Some(problem) = check(line) {
                problems.push(format!("{}:{}: {problem}", file.path, index + 1));
            }
        }
    }
    problems
}

#[test]
fn only_whole_words_are_found() {
    let is_found = |line: &str| UNFINISHED.iter().any(|mark| has_word(line, mark));
    let [later, mend, stop, skip] = UNFINISHED;
    for line in [format!("// {later}: x"), format!("{mend}(me)"), format!("{skip} = \"slow\"]")] {
        assert!(is_found(&line), "{line}");
    }
    assert!(is_found(&format!("    {stop}()")));
    for line in [format!("{later}S"), format!("MY_{mend}"), stop.replace('!', " = \"deny\"")] {
        assert!(!is_found(&line), "{line}");
    }
}
