//! Finds unfinished work.

use crate::assert_none;
use crate::source::has_word;
use crate::tree::files;

/// Marks of unfinished work. They are split here, so that the check does not find this file.
const UNFINISHED: [&str; 3] = [concat!("TO", "DO"), concat!("FIX", "ME"), concat!("to", "do!")];

/// Generated files with names from elsewhere.
const GENERATED: [&str; 1] = ["Cargo.lock"];

#[test]
fn no_work_is_unfinished() {
    let problems = search(|line| UNFINISHED.into_iter().find(|mark| has_word(line, mark)));
    assert_none("Finish it, or remove it and mention that in the documentation:", &problems);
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
    let [later, mend, stop] = UNFINISHED;
    for line in [format!("// {later}: x"), format!("{mend}(me)")] {
        assert!(is_found(&line), "{line}");
    }
    assert!(is_found(&format!("    {stop}()")));
    for line in [format!("{later}S"), format!("MY_{mend}"), stop.replace('!', " = \"deny\"")] {
        assert!(!is_found(&line), "{line}");
    }
}
