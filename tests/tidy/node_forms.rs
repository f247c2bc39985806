//! Checks that code reads a field of `Profile`, and does not ask whether its nodes are real programs or tokio programs.

use crate::assert_none;
use crate::source::{has_word, without_comments};
use crate::tree::{rust_files, rust_files_under};

/// Some lines must ask: those that choose the profile, and those that treat the nodes of a mixed cluster differently.
const MAX_QUESTIONS: usize = 25;

const QUESTIONS: [&str; 10] = [
    "real_programs()",
    "has_programs()",
    "has_operating_system()",
    "operating_system()",
    "operating_system.is_",
    "program_nodes.contains(",
    "program_nodes.is_empty(",
    "programs.contains(",
    "programs.is_empty(",
    "self.programs.is_",
];

#[test]
fn few_lines_ask_about_the_form_of_a_node() {
    let folders = ["src", "sim/src", "reports/src", "testkit/src", "workloads/src", "wasi/src"];
    let mut places = Vec::new();
    for file in rust_files().filter(|file| folders.iter().any(|folder| file.is_under(folder))) {
        for (index, line) in without_comments(&file.text).lines().enumerate() {
            if !line.contains("fn ") && QUESTIONS.iter().any(|question| line.contains(question)) {
                places.push(format!("{}:{}: {}", file.path, index + 1, line.trim()));
            }
        }
    }
    assert!(places.iter().any(|place| place.starts_with("sim/src/system/profile.rs")));
    if places.len() > MAX_QUESTIONS {
        assert_none("Add a field to `Profile` in place of one of these questions:", &places);
    }
}

/// The state of a run is private to `life`, but the network and the page cache of a crashed node lie behind a released type.
#[test]
fn no_check_of_programs_reaches_the_computers() {
    let checks = Vec::from_iter(rust_files_under("linux/src/node/checks"));
    assert!(!checks.is_empty());
    let guilty = checks.iter().filter(|file| has_word(&file.text, "Computers"));
    assert_none("A check may only read:", &Vec::from_iter(guilty.map(|file| file.path.clone())));
}
