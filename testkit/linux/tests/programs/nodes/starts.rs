//! The messages about programs that do not start, and builds with sanitizers.

use super::*;
use std::process::Command;

#[test]
fn a_slow_start_needs_a_higher_limit() {
    let slow = shell("echo starts; sleep 70; echo ready; sleep 1000").ready_when_prints("^ready");
    failure(without_faults(slow.clone()), &["not ready after 60s", "raise `ready_within`"]);
    without_faults(slow.ready_within(Span::secs(80))).assert_holds(0..1);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_failed_restart_does_not_blame_what_the_first_start_has_lacked_too() {
    for start in ["mkdir once || exit; echo ready", "echo ready; sleep 0.01; mkdir once || exit"] {
        let script = format!("cat /sys/class/net/eth0/speed; {start}; sleep 1000");
        let test = Process::nodes(1, shell(&script).ready_when_prints("^ready"));
        let test = test.faults([during(Fault::crash(0.into()), 100, 100)]);
        let message = failure(test, &["exits with status 1"]);
        assert!(!message.contains("lacked `/sys"), "{message}");
    }
}

#[test]
fn a_failed_start_names_what_the_simulator_has_lacked() {
    let lacks = "refused `unshare`, and lacked `/sys/class/net/eth0/speed`";
    let script = "unshare --user true; cat /sys/class/net/eth0/speed /missing";
    failure(without_faults(shell(script)), &["exits with status 1; before that", lacks]);
    let waiting = shell(&format!("{script}; sleep 1000")).ready_when_prints("ready");
    failure(without_faults(waiting), &["is not ready", lacks]);
}

#[test]
fn a_long_dump_is_shown_from_its_cause() {
    let dump = shell("echo works; echo 'panic: no quorum'; seq 100; exit 2");
    failure(without_faults(dump), &["n0 | panic: no quorum\n", "n0 | … 89 more\n", "n0 | 100\n"]);
}

/// With an argument, it writes beyond an allocation, and two threads write to one variable.
const SANITIZED: &str = "
    #include <pthread.h>
    #include <stdlib.h>
    static int shared;
    static void *change(void *unused) { shared++; return unused; }
    int main(int count, char **arguments) {
        pthread_t thread;
        volatile char *bytes = malloc(1);
        pthread_create(&thread, 0, change, 0);
        if (count > 1) { bytes[1] = 0; change(0); }
        return pthread_join(thread, 0);
    }
";

#[test]
#[ignore = "needs the sanitizers of the C compiler (.ci/nightly slow-tests)"]
fn a_report_of_a_sanitizer_fails_the_run_even_if_the_program_may_exit() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("main.c"), SANITIZED).unwrap();
    for (kind, finding) in [
        ("address", "AddressSanitizer: heap-buffer-overflow"),
        ("thread", "ThreadSanitizer: data race"),
    ] {
        let mut compiler = Command::new("cc");
        compiler.args(["-pthread", &format!("-fsanitize={kind}"), "main.c", "-o", kind]);
        assert!(compiler.current_dir(&folder).status().unwrap().success());
        let program = Program::new(folder.path().join(kind));
        alone(program.clone()).assert_holds(0..2);
        failure(
            without_faults(program.arg("wrong").restarted()),
            &[&format!("gets a report from {finding}")],
        );
    }
}
