//! Checks that the compiler and clippy apply the same rules to every crate, and that the core does not use the standard
//! library.

use crate::assert_none;
use crate::source::{has_word, without_comments};
use crate::tree::{self, File, files, rust_files, rust_files_under};
use toml::{Table, Value};

#[test]
fn the_core_uses_no_std_and_no_unsafe_code() {
    let root = tree::file("core/src/lib.rs").expect("the core has a root");
    for wanted in ["#![no_std]", "#![forbid(unsafe_code)]"] {
        assert!(root.text.lines().any(|line| line == wanted), "core/src/lib.rs lacks {wanted}");
    }
    let problems = search(rust_files_under("core/src"), |line| has_word(line, "std"));
    assert_none("The core may use only `core` and `alloc`:", &problems);
}

#[test]
fn every_crate_has_the_lints_of_the_workspace() {
    let shared = &table("Cargo.toml")["workspace"]["lints"];
    assert_eq!(shared["rust"]["unsafe_code"].as_str(), Some("forbid"));
    let inherited = Value::Table(toml::toml! { workspace = true });
    let mut with_unsafe = shared.clone();
    with_unsafe["rust"]["unsafe_code"] = "deny".into();
    let crates_with_unsafe = [
        "testkit/linux/Cargo.toml",
        "testkit/linux/tests/Cargo.toml",
        "testkit/tokio/Cargo.toml",
        "testkit/tokio/tests/Cargo.toml",
    ];
    let may_be_unsafe = [
        "testkit/linux/src/tracer/raw.rs",
        "testkit/linux/tests/probe/lib.rs",
        "testkit/tokio/src/c_library/mod.rs",
        "testkit/tokio/tests/programs/escapes.rs",
    ];
    let candidates = rust_files_under("testkit/linux").chain(rust_files_under("testkit/tokio"));
    let others = candidates.filter(|file| !may_be_unsafe.contains(&&*file.path));
    let mut problems = search(others, |line| has_word(line, "unsafe_code"));
    for File { path, .. } in files().iter().filter(|file| file.path.ends_with("Cargo.toml")) {
        let manifest = table(path);
        let wanted = if crates_with_unsafe.contains(&&**path) { &with_unsafe } else { &inherited };
        if manifest.contains_key("package") && manifest.get("lints") != Some(wanted) {
            problems.push(format!("{path}: `[lints]` must be {wanted:?}"));
        }
        if manifest.get("workspace").is_some_and(|it| it.get("lints") != Some(shared)) {
            problems.push(format!("{path}: `[workspace.lints]` differs from that of the root"));
        }
    }
    assert_none("Every crate must have the same lints:", &problems);
}

/// `clippy::allow_attributes` finds only outer attributes, and only those whose condition holds.
#[test]
fn no_inner_or_conditional_attribute_allows_a_lint() {
    let problems = search(rust_files(), |line| {
        // In a long attribute, rustfmt gives `allow` a line of its own.
        ["#![", "#[cfg_attr", "allow("].iter().any(|start| line.starts_with(start))
            && has_word(line, "allow")
    });
    assert_none(
        "Use #[expect(lint, reason = \"...\")], which warns when it is no longer needed:",
        &problems,
    );
}

/// Returns the places of the lines of code that are wrong.
fn search<'f>(files: impl Iterator<Item = &'f File>, is_wrong: fn(&str) -> bool) -> Vec<String> {
    let mut places = Vec::new();
    for file in files {
        let code = without_comments(&file.text);
        let wrong = code.lines().zip(1..).filter(|(line, _)| is_wrong(line.trim_start()));
        places.extend(wrong.map(|(_, number)| format!("{}:{number}", file.path)));
    }
    places
}

fn table(path: &str) -> Table {
    let file = tree::file(path).unwrap_or_else(|| panic!("{path} is missing"));
    file.text.parse().unwrap_or_else(|error| panic!("{path}: {error}"))
}
