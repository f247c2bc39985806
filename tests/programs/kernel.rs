//! What the kernel of a node does by itself: it answers for a paused program, resolves names, and wakes sleepers.

use super::commands::{calm, server};
use super::*;

fn perl(name: &str, script: &str) -> Value {
    let script = format!("use IO::Socket::INET; $| = 1; {script}");
    json!({ "name": name, "command": ["perl", "-e", script], "ready_when_prints": "^ready", "never_prints": ["^panic"] })
}

#[test]
fn the_kernel_of_a_paused_program_accepts_connections_unless_its_clock_stops() {
    let listener =
        "$s = IO::Socket::INET->new(LocalPort => 7, Listen => 99); print qq(ready\\n); sleep 99";
    let caller = "print qq(ready\\n); sleep 1;
                  IO::Socket::INET->new(PeerAddr => 'db-0:7', Timeout => 1) or print qq(panic\\n); sleep 99";
    let folder = Folder::with_commands(json!([perl("db", listener), perl("app", caller)]), &[]);
    let pause = |clock_stops: bool| json!({ "faults": [{ "at": "100ms", "for": "3s", "pause": { "target": "db", "clock_stops": clock_stops } }] });
    folder.run_with(2, pause(false), 0);
    assert_has(&folder.run_with(2, pause(true), 1), "app-0 prints a line");
}

#[test]
fn the_threads_of_a_paused_program_run_when_the_pause_ends() {
    let sleeper = "print qq(ready\\n); $start = time; sleep 1; $slept = time - $start; print qq(panic after $slept\\n); sleep 99";
    let folder = Folder::with_commands(json!([perl("db", sleeper)]), &[]);
    let pause = json!({ "faults": [{ "at": "10ms", "for": "4s", "pause": { "target": "db" } }] });
    assert_has(&folder.run_with(1, pause, 1), "panic after 4");
}

#[test]
fn peers_come_from_the_name_server_in_both_directions() {
    let script = "echo found $(grep -c db-1 /etc/hosts) $(getent hosts 10.0.1.1) $(getent ahostsv4 db | grep -c STREAM)";
    let expected = "found 0 10.0.1.1 db-1 2";
    let servers = json!([
        with(server("db", ""), json!({ "count": 2 })),
        with(server("app", script), json!({ "never_prints": ["^found"] })),
    ]);
    assert_has(&Folder::with_commands(servers, &[]).run_with(3, calm(), 1), expected);
}

#[test]
fn a_step_of_the_wall_clock_ends_a_sleep_until_a_time_of_that_clock() {
    // The call is `clock_nanosleep` with `CLOCK_REALTIME` and `TIMER_ABSTIME`.
    let sleeper = "print qq(ready\\n); $goal = pack 'q2', time + 100, 0; syscall 230, 0, 1, $goal, 0; print qq(panic: woke\\n); sleep 99";
    let folder = Folder::with_commands(json!([perl("db", sleeper)]), &[]);
    let step = json!({ "faults": [{ "at": "1s", "for": "1s", "clock_step": { "target": "db", "forward": "200s" } }] });
    assert_has(&folder.run_with(1, step, 1), "panic: woke");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_thread_rests_at_a_call_that_is_passed_on_to_linux() {
    let server = json!({ "name": "db", "command": ["{here}/gap"], "ready_when_prints": "^ready", "never_prints": ["^panic"] });
    let folder = Folder::with_commands(json!([server]), &[]);
    folder.compile(include_str!("gap_at_munmap.c"), &["-o", "gap"]);
    let rests =
        json!({ "at": "0s", "for": "1s", "every": "1001ms", "thread_rests": { "target": "db-0" } });
    let scenario =
        json!({ "version": 1, "system": "programs", "faults": [rests], "duration": "10s" });
    folder.write("s.json", scenario);
    let printed = folder.run_to("run s.json --programs p.json --seeds 0..4 --reduction 0%", 1);
    assert_has(&printed.stdout, "panic: the gap is open");
}
