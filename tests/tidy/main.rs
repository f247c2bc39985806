//! Project rules that neither the compiler nor clippy checks: dependencies between crates and modules, unsafe code,
//! tests that do not run, and the form of scenario files.
//!
//! Each module has the tests for one group of rules, and then tests of these checks themselves. Error messages contain
//! the file, the line and the advice.

mod dependencies;
mod early_returns;
mod ignored_tests;
mod imports;
mod lints;
mod probes;
mod scenarios;
mod shared_build;
mod source;
mod system_calls;
mod tree;

/// Fails if there are problems, with the rule that they violate.
fn assert_none(rule: &str, problems: &[String]) {
    assert!(problems.is_empty(), "{rule}\n\n  {}\n", problems.join("\n  "));
}
