//! The commands, preparations and checks of lines in a Rust test. The tests of the command cover their details.

use super::*;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

fn server(script: &str) -> Program {
    let script = format!("echo ready; sleep 1; {script}; exec sleep 1000");
    shell(&script).ready_when_prints("ready")
}

#[test]
fn a_term_may_have_only_one_leader() {
    let test = |term: &str| {
        let program = server(&format!("echo leads in {term}"));
        let program = program.role("leader", r"leads in (\d+)", "follows").unique_role("leader");
        Process::nodes(2, program).random_faults([])
    };
    test("{index}").assert_holds(0..1);
    failure(test("7"), &["both have the role `leader`"]);
}

#[test]
fn a_prepared_file_reaches_the_server_and_a_forbidden_line_fails() {
    let test = |word: &str| {
        let preparation = ["sh", "-c", &format!("echo {word} >state")];
        let program = server("cat state").prepared_by(preparation).never_prints("corrupt");
        without_faults(program)
    };
    test("sound").assert_holds(0..1);
    failure(test("corrupt"), &["prints `corrupt`"]);
}

#[test]
fn the_status_of_a_final_command_decides() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("finally_check");
    fs::write(&path, "#!/bin/sh\nexit $STATUS\n").unwrap();
    fs::set_permissions(&path, Permissions::from_mode(0o755)).unwrap();
    let test = |status: &str| {
        let commands = Program::of_commands(folder.path()).env("STATUS", status);
        Process::of_kind("db", 1, server("true")).command_node(commands).random_faults([])
    };
    test("0").assert_holds(0..1);
    failure(test("3"), &["finally_check", "status 3"]);
}

#[test]
fn a_command_must_end_within_its_limit() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("finally_check");
    fs::write(&path, "#!/bin/sh\nsleep 10\n").unwrap();
    fs::set_permissions(&path, Permissions::from_mode(0o755)).unwrap();
    let test = |seconds: u64| {
        let commands = Program::of_commands(folder.path()).commands_end_within(Span::secs(seconds));
        Process::of_kind("db", 1, server("true")).command_node(commands).random_faults([])
    };
    test(11).assert_holds(0..1);
    failure(test(9), &["finally_check", "does not end within 9s"]);
}

#[test]
fn a_required_role_must_have_a_holder_soon_after_the_faults() {
    let test = |seconds: u64| {
        let program = server("sleep 10; echo leads").role("leader", "leads", "follows");
        let program = program.required_role("leader", Span::secs(seconds));
        let crash = during(Fault::crash(Target::All), 12_000, 100);
        Process::nodes(1, program).faults([crash]).lasting(Span::secs(13))
    };
    test(15).assert_holds(0..1);
    failure(test(5), &["`required: leader`", "not true within 5s after the faults"]);
}
