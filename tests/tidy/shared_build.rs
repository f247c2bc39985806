//! Checks that `cargo test --workspace` uses all the libraries that `cargo run` has compiled. Cargo compiles
//! a crate again if the features of that crate, or of any crate below it, differ between the two commands.

use crate::assert_none;
use crate::tree;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// The package of the command.
const COMMAND: &str = "interregnum";

#[test]
fn the_command_and_the_tests_share_all_libraries() {
    let of_command = crates_of_the_command(&["--edges", "normal,build"]);
    let of_tests = crates_of_the_command(&["--edges", "normal,build,dev", "--workspace"]);
    assert!(of_command.contains_key("interregnum-sim"), "{of_command:?}");
    let mut problems = BTreeSet::new();
    for (dependency, crates_of_run) in &of_command {
        let crates_of_tests = &of_tests[dependency];
        for line in crates_of_run.difference(crates_of_tests) {
            problems.insert(format!("only `cargo run`: {line}"));
        }
        // The second tree also lists the crates that only tests depend on.
        let packages: BTreeSet<_> = crates_of_run.iter().map(|line| package_of(line)).collect();
        for line in crates_of_tests.difference(crates_of_run) {
            if packages.contains(package_of(line)) {
                problems.insert(format!("only `cargo test --workspace`: {line}"));
            }
        }
    }
    assert_none(
        "These features make the tests compile libraries again. Give both commands the same ones, or move the \
         tests that need others to `tests/foreign`:",
        &Vec::from_iter(problems),
    );
}

/// Returns the name and the version in a line of the tree.
fn package_of(line: &str) -> &str {
    line.rsplit_once(" [").unwrap().0
}

/// Returns the command and all crates below it, each with the features that these options of `cargo tree` enable.
/// They are grouped by the direct dependency of the command that leads to them.
fn crates_of_the_command(options: &[&str]) -> BTreeMap<String, BTreeSet<String>> {
    let mut command = Command::new(env!("CARGO"));
    command.args(["tree", "--locked", "--offline", "--no-dedupe", "--prefix", "depth"]);
    command.args(["--format", " {p} [{f}]"]).args(options).current_dir(tree::root());
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();

    let mut crates = BTreeMap::<_, BTreeSet<_>>::new();
    let mut dependency = COMMAND;
    let mut is_in_command = false;
    for line in text.lines() {
        // Cargo marks a crate that its own tests lead back to.
        let line = line.trim_end_matches(" (*)");
        let Some((depth, name_and_features)) = line.split_once(' ') else { continue };
        let name = name_and_features.split(' ').next().unwrap();
        // Each member of the workspace has its own tree, which begins at depth 0.
        if depth == "0" {
            is_in_command = name == COMMAND;
        }
        if depth == "0" || depth == "1" {
            dependency = name;
        }
        if is_in_command {
            crates.entry(dependency.to_owned()).or_default().insert(name_and_features.to_owned());
        }
    }
    crates
}
