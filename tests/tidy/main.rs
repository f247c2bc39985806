//! Project rules that the compiler does not check: dependencies between crates, sizes of files and functions, names of
//! protocols, and the form of scenario files.
//!
//! Each module has the tests for one group of rules, and then tests of these checks themselves. Error messages contain
//! the file, the line and the advice.

mod dependencies;
mod early_returns;
mod leftovers;
mod lints;
mod probes;
mod protocol_names;
mod ratchet;
mod scenarios;
mod sizes;
mod tokens;
mod tree;

/// Fails if there are problems, with the rule that they violate.
fn assert_none(rule: &str, problems: &[String]) {
    assert!(problems.is_empty(), "{rule}\n\n  {}\n", problems.join("\n  "));
}
