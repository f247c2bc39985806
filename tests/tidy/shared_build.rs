//! Checks that `cargo test --workspace` uses the simulator and the systems that `cargo run` has compiled. Cargo compiles
//! a crate again if the features of that crate, or of any crate below it, differ between the two commands.

use crate::assert_none;
use crate::tree;
use std::collections::BTreeSet;
use std::process::Command;

/// The crate that depends on all systems, and through them on the simulator and the core.
const SYSTEMS_TABLE: &str = "interregnum-systems";

#[test]
fn the_command_and_the_tests_share_the_simulator_and_the_systems() {
    let of_command = crates_of_the_systems(&["--edges", "normal,build"]);
    let mut of_tests = crates_of_the_systems(&["--edges", "normal,build,dev", "--workspace"]);
    // The second tree also lists the crates that only tests depend on.
    let packages: BTreeSet<_> = of_command.iter().map(|line| package_of(line)).collect();
    of_tests.retain(|line| packages.contains(package_of(line)));
    assert!(of_command.iter().any(|line| line.starts_with("interregnum-sim ")), "{of_command:?}");
    let mut problems = Vec::new();
    for line in of_command.difference(&of_tests) {
        problems.push(format!("only `cargo run`: {line}"));
    }
    for line in of_tests.difference(&of_command) {
        problems.push(format!("only `cargo test --workspace`: {line}"));
    }
    assert_none(
        "These features make the tests compile the systems again. Give both commands the same ones, or move the \
         tests that need others to `tests/foreign`:",
        &problems,
    );
}

/// Returns the name and the version in a line of the tree.
fn package_of(line: &str) -> &str {
    line.rsplit_once(" [").unwrap().0
}

/// Returns the table of systems and all crates below it, each with the features that these options of `cargo tree` enable.
fn crates_of_the_systems(options: &[&str]) -> BTreeSet<String> {
    let mut command = Command::new(env!("CARGO"));
    command.args(["tree", "--locked", "--offline", "--no-dedupe", "--prefix", "depth"]);
    command.args(["--format", " {p} [{f}]"]).args(options).current_dir(tree::root());
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();

    let mut crates = BTreeSet::new();
    let mut is_below_table = false;
    for line in text.lines() {
        let Some((depth, name_and_features)) = line.split_once(' ') else { continue };
        // The command has depth 0, and the table is one of its dependencies.
        if depth == "0" || depth == "1" {
            let name = name_and_features.split(' ').next();
            is_below_table = depth == "1" && name == Some(SYSTEMS_TABLE);
        }
        if is_below_table {
            crates.insert(name_and_features.to_owned());
        }
    }
    crates
}
