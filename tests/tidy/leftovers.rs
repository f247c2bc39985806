//! Finds unfinished work, and words about the development environment that mean nothing to readers.

use crate::assert_none;
use crate::source::has_word;
use crate::tree::files;

/// Marks of unfinished work. They are split here, so that the check does not find this file.
const UNFINISHED: [&str; 4] =
    [concat!("TO", "DO"), concat!("FIX", "ME"), concat!("to", "do!"), concat!("#[ign", "ore")];

/// The reason of tests that only run at night.
const NIGHTLY: &str = concat!("#[ign", "ore = \"takes a minute, so it runs every night\"]");

/// The beginning of the reason of tests that need something that a computer may lack.
const NEEDS: &str = concat!("#[ign", "ore = \"needs ");

/// Paths and words from the development environment, in lower case.
const ENVIRONMENT_WORDS: [&str; 6] = [
    concat!("../", "shared"),
    concat!("/", "work/"),
    concat!("closing", " note"),
    concat!("developer", " session"),
    concat!("sub", "agent"),
    concat!("issue", " #"),
];

/// Generated files with names from elsewhere.
const GENERATED: [&str; 1] = ["Cargo.lock"];

/// Files that may contain paths outside the repository. In the CI script, a variable can point there.
const MAY_POINT_OUTSIDE: [&str; 1] = [".ci/run"];

#[test]
fn no_work_is_unfinished() {
    let problems = search(|_, line| {
        let is_mark = |mark: &&str| has_word(line, mark) && !has_known_reason(line);
        UNFINISHED.into_iter().find(is_mark)
    });
    assert_none(
        "Finish it, or remove it and mention that in the documentation. If a test needs something, name that in `.ci/`:",
        &problems,
    );
}

#[test]
fn nothing_refers_to_the_development_environment() {
    let problems = search(|path, line| {
        let line = line.to_lowercase();
        let found_word = ENVIRONMENT_WORDS.into_iter().find(|word| line.contains(word))?;
        (!MAY_POINT_OUTSIDE.contains(&path) || !found_word.contains('/')).then_some(found_word)
    });
    assert_none("Write for readers of the project, not about its development:", &problems);
}

/// Returns true if the line ignores a test for a reason that the pipelines know, so that they can run it.
fn has_known_reason(line: &str) -> bool {
    let need = line.split_once(NEEDS).and_then(|(_, rest)| rest.split('"').next());
    let is_known =
        |need| files().iter().any(|file| file.is_under(".ci") && has_word(&file.text, need));
    line.contains(NIGHTLY) || need.is_some_and(is_known)
}

/// Returns a message for each line in which `check` finds a problem.
fn search(check: impl Fn(&str, &str) -> Option<&'static str>) -> Vec<String> {
    let mut problems = Vec::new();
    for file in files().iter().filter(|file| !GENERATED.contains(&&*file.path)) {
        for (index, line) in file.text.lines().enumerate() {
            if let Some(problem) = check(&file.path, line) {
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
