//! Runs a part of CPython's own tests on the real kernel and in a node. They were written without regard to the simulator.

use crate::support::{alone, lines_of};
use interregnum_linux::prelude::*;
use std::collections::BTreeSet;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

const PYTHON: &str = "/usr/bin/python3";
/// These modules use no other computer.
const MODULES: [&str; 11] = [
    "test_epoll",
    "test_fcntl",
    "test_mmap",
    "test_os",
    "test_poll",
    "test_posix",
    "test_resource",
    "test_select",
    "test_shutil",
    "test_tempfile",
    "test_time",
];
/// Parts of the names of the tests that need something which a node lacks.
const KNOWN_DIFFERENCES: &[&str] = &[
    // It watches a folder with `F_NOTIFY`, which `inotify` has replaced.
    "test_fcntl_64_bit",
    "test_openpty",
    "test_splice",
    "test_pidfd_open",
    // Threads cannot be bound to processors, and have one policy of scheduling.
    "_sched",
    // It expects that the disk is not empty.
    "test_disk_usage",
];
/// Root would skip some tests, and could set the real clock in one.
const NOBODY: u32 = 65_534;

fn arguments(module: &str) -> [&str; 5] {
    ["-Bu", "-m", "test", "--verbose", module]
}

/// Returns the full names of the tests that have passed. A result may come some lines after the name of its test.
fn passed_tests<'t>(lines: impl Iterator<Item = &'t str>) -> BTreeSet<String> {
    let mut passed = BTreeSet::new();
    let mut running = None;
    for line in lines {
        if let Some((_, rest)) = line.split_once(" (test.") {
            running = rest.split(')').next();
        }
        if line == "ok" || line.ends_with(" ... ok") {
            passed.extend(running.take().map(str::to_owned));
        }
    }
    passed
}

fn passed_on_linux(module: &str) -> BTreeSet<String> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::set_permissions(&folder, Permissions::from_mode(0o777)).unwrap();
    let mut command = Command::new(PYTHON);
    command.args(arguments(module)).current_dir(&folder).env_clear().env("PATH", "/usr/bin:/bin");
    if nix::unistd::geteuid().is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
    let output = command.stdin(Stdio::null()).output().unwrap();
    passed_tests(String::from_utf8_lossy(&output.stdout).lines())
}

fn passed_in_node(module: &str) -> BTreeSet<String> {
    // The shell turns a failed test into an ordinary end.
    let program =
        Program::new("/bin/sh").args(["-c", "\"$@\"; true", "sh", PYTHON]).args(arguments(module));
    passed_tests(lines_of(alone(program), 0).iter().map(Line::text))
}

#[test]
#[ignore = "needs Debian's libpython3.11-testsuite (.ci/nightly slow-tests)"]
fn the_tests_of_cpython_that_pass_on_linux_pass_in_a_node() {
    let mut missed = Vec::new();
    let mut count = 0;
    for module in MODULES {
        let on_linux = passed_on_linux(module);
        assert!(!on_linux.is_empty(), "no test of `{module}` passes on Linux");
        missed.extend(on_linux.difference(&passed_in_node(module)).cloned());
        count += on_linux.len();
    }
    println!("{} of {count} tests pass in a node, too", count - missed.len());
    missed.retain(|name| !KNOWN_DIFFERENCES.iter().any(|part| name.contains(part)));
    assert!(missed.is_empty(), "these pass only on Linux: {missed:#?}");
}
