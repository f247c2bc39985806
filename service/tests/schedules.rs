//! The schedules that break simpler designs. Each also has a scenario in `scenarios/leadership`, where one simulated
//! client stands for a program with its whole cgroup.
//!
//! - `program-outlives-its-client`: `regent lead` is killed. Its program counts as ended only when the cgroup is empty.
//! - `program-leaves-children`: the children of the first process are killed before the role is released.
//! - `session-lengthened`, `session-shortened`: the replicated state has the term of each node, so the others know how
//!   long to wait for a silent node.
//! - `service-restarts`: the new process takes over the lease of its node.
//! - `disk-is-lost`: a second node fails before the first is replaced. The scenario shows only that no leader is elected
//!   until `regent init --again`.
//! - `roles-come-and-go`: the first epoch of a new role is higher than the epochs of all deleted roles.
//!
//! `swarm-regent` runs the election with the settings of `regent`, under random faults and changes of the members.

use crate::support::{Cluster, LONG_TERM, REGENT, ROLE, Start, is_running, signal, text, wait_for};
use nix::sys::signal::Signal::{SIGCONT, SIGKILL, SIGSTOP};
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};
use std::{fs, thread};

/// Lets `strike` hit node `a` while its program runs, and requires that the next program finds nothing left of it.
fn fails_over(strike: impl FnOnce(&mut Cluster, Start)) -> Cluster {
    fails_over_with_term("2s", strike)
}

fn fails_over_with_term(term: &str, strike: impl FnOnce(&mut Cluster, Start)) -> Cluster {
    let mut cluster = Cluster::start(term);
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    strike(&mut cluster, first);
    cluster.await_start_after(first.epoch);
    assert!(!is_running(first.main) && !is_running(first.daemon));
    cluster.assert_one_at_a_time();
    cluster
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn the_service_kills_the_program_of_a_killed_lead() {
    let strike = |cluster: &mut Cluster, first: Start| {
        // A stopped guard would be woken up when its parent ends.
        cluster.leads[0].as_ref().unwrap().signal(SIGSTOP);
        signal(cluster.guard(0), SIGKILL);
        cluster.leads[0] = None;
        // The deadline is 15 s away, so it cannot be the reason for this failover.
        let killed_at = Instant::now();
        cluster.await_start_after(first.epoch);
        assert!(killed_at.elapsed() < Duration::from_secs(10));
    };
    let cluster = fails_over_with_term("20s", strike);
    cluster.await_text("a.log", "the program on node a stopped: its `regent lead` was killed");
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn the_guard_kills_the_program_if_lead_and_service_are_killed() {
    fails_over(|cluster, _| {
        cluster.services[0] = None;
        cluster.leads[0] = None;
    });
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn the_guard_kills_the_program_if_lead_and_service_are_stopped() {
    let strike = |cluster: &mut Cluster, _| {
        for process in cluster.services[0].iter().chain(&cluster.leads[0]) {
            process.signal(SIGSTOP);
        }
    };
    let cluster = fails_over(strike);
    for process in cluster.services[0].iter().chain(&cluster.leads[0]) {
        process.signal(SIGCONT);
    }
    cluster.await_text("lead-a.log", "stopped, because its term was not renewed in time");
    cluster.await_waiting(2);
    cluster.assert_one_at_a_time();
}

/// Under cron or systemd, no process of the group has a parent in the same session. Linux sends SIGHUP to a group with a stopped
/// process when that becomes true, so it must stay true while the program runs.
#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn the_end_of_a_program_hangs_up_no_other_process_of_its_group() {
    let cluster = Cluster::start(LONG_TERM);
    cluster.require_cgroups();
    let script = "sleep 300 & kill -STOP $!; $0 lead job -- sleep 0.2; sleep 0.2; kill -KILL $!";
    let mut job =
        cluster.spawn_program(0, &["setsid", "--wait", "sh", "-c", script, REGENT], "job.log");
    assert_eq!(job.exit_code(), Some(0));
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn the_service_kills_the_program_if_lead_and_guard_are_stopped() {
    fails_over(|cluster, _| {
        cluster.leads[0].as_ref().unwrap().signal(SIGSTOP);
        signal(cluster.guard(0), SIGSTOP);
    });
}

/// The session is too young to be taken over, so it expires one term after its last renewal, not after the restart.
#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_restarted_service_kills_at_the_old_deadline() {
    fails_over_with_term("4s", |cluster, _| {
        cluster.services[0] = None;
        thread::sleep(Duration::from_millis(1_500));
        cluster.leads[0].as_ref().unwrap().signal(SIGSTOP);
        signal(cluster.guard(0), SIGSTOP);
        cluster.serve(0, &[]);
    });
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_service_whose_log_is_not_read_still_kills() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.require_cgroups();
    let (_unread, mut full) = UnixStream::pair().unwrap();
    full.set_nonblocking(true).unwrap();
    while full.write(&[0; 64]).is_ok() {}
    full.set_nonblocking(false).unwrap();
    let mut command = cluster.command_of(0, REGENT);
    cluster.services[0] =
        Some(command.arg("serve").stderr(OwnedFd::from(full)).spawn().unwrap().into());
    for node in 1..3 {
        cluster.serve(node, &[]);
    }
    let first = cluster.lead_everywhere();
    cluster.leads[0].as_ref().unwrap().signal(SIGSTOP);
    signal(cluster.guard(0), SIGSTOP);
    cluster.await_start_after(first.epoch);
    cluster.assert_one_at_a_time();
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn lead_kills_the_program_if_service_and_guard_are_stopped() {
    fails_over(|cluster, _| {
        cluster.services[0].as_ref().unwrap().signal(SIGSTOP);
        signal(cluster.guard(0), SIGSTOP);
    });
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn children_are_killed_when_the_main_process_ends() {
    let mut cluster = fails_over(|_, first| signal(first.main, SIGKILL));
    assert_eq!(cluster.leads[0].as_mut().unwrap().exit_code(), Some(137));
}

/// With its longer term, node `a` keeps its program for longer than the others would wait by their own setting.
#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn nodes_wait_for_the_term_of_the_silent_node() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.require_cgroups();
    cluster.edit_settings(0, "term = \"2s\"", "term = \"4s\"");
    cluster.serve_all(&[]);
    let first = cluster.lead_everywhere();
    cluster.services[0] = None;
    let second = cluster.await_start_after(first.epoch);
    // The change goes on at the leader's node, and its program ends under the new term.
    cluster.serve(0, &[]);
    cluster.await_all_up(0);
    cluster.edit_settings(second.node, "term = \"2s\"", "term = \"4s\"");
    cluster.serve(second.node, &[]);
    cluster.await_all_up(second.node);
    cluster.services[second.node] = None;
    cluster.await_start_after(second.epoch);
    cluster.assert_one_at_a_time();
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_program_outlives_a_restart_of_its_service() {
    let mut cluster = Cluster::start("4s");
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    // Only a session with thirty renewals is taken over.
    thread::sleep(Duration::from_secs(7));
    cluster.services[0] = None;
    thread::sleep(Duration::from_millis(500));
    cluster.serve(0, &[]);
    thread::sleep(Duration::from_secs(5));
    assert_eq!(cluster.starts(), [first]);
    assert!(is_running(first.main));
    // The new service knows the program's cgroup.
    cluster.leads[0].as_ref().unwrap().signal(SIGSTOP);
    signal(cluster.guard(0), SIGKILL);
    cluster.leads[0] = None;
    cluster.await_start_after(first.epoch);
    cluster.assert_one_at_a_time();
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn after_a_lost_disk_the_cluster_is_founded_again_with_higher_epochs() {
    let mut cluster = Cluster::start("2s");
    cluster.require_cgroups();
    cluster.lead_everywhere();
    cluster.kill_computer(2);
    fs::remove_dir_all(cluster.path("c/c")).unwrap();
    cluster.fail(2, &["serve"], 2, "run `regent join c=");
    cluster.fail(2, &["init"], 1, "node c has run before");
    cluster.services[1] = None;
    cluster.await_status(0, "no majority", |status| status["has_majority"] == false);
    cluster.fail(0, &["init", "--again"], 1, "node a still runs");
    cluster.services[0] = None;
    cluster.succeed(0, &["init", "--again"]);
    cluster.distribute();
    cluster.serve_all(&[]);
    // The processes of `regent lead` have waited all the time.
    assert_eq!(cluster.await_start_after(u32::MAX.into()).epoch, (1 << 32) + 1);
    assert!(cluster.read("a.log").contains("waiting 2s for the terms of the earlier generation"));
    cluster.assert_one_at_a_time();
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_new_generation_waits_for_the_term_that_the_old_one_really_had() {
    let mut cluster = Cluster::start("8s");
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    cluster.services = Default::default();
    cluster.edit_settings(0, "term = \"8s\"", "term = \"1s\"");
    cluster.succeed(0, &["init", "--again"]);
    cluster.distribute();
    // Without its service, the program of node a runs until its old deadline.
    for node in 1..3 {
        cluster.serve(node, &[]);
    }
    assert!(is_running(first.main));
    cluster.await_start_after(first.epoch);
    cluster.assert_one_at_a_time();
}

#[test]
fn unused_roles_are_deleted_and_their_epochs_go_on() {
    let cluster = Cluster::start("2s");
    let epoch = |role| cluster.next_epoch_of(1, role);
    let last = [epoch(ROLE), epoch(ROLE), epoch(ROLE)];
    assert!(last.is_sorted_by(|one, next| one < next), "{last:?}");
    wait_for("the deletion", || {
        text(&cluster.run(1, &["status"]).stdout).contains("No program wants a role").then_some(())
    });
    assert!(epoch(ROLE) > last[2] && epoch("another") > last[2]);
}

#[test]
fn the_255th_program_of_a_node_is_refused() {
    // With a long term, the service keeps silent programs.
    let mut cluster = Cluster::found(&["--term", "1h"]);
    cluster.serve(0, &["--no-cgroups"]);
    let join = |_| {
        let mut socket =
            wait_for("the socket", || UnixStream::connect(cluster.path("a/a.sock")).ok());
        writeln!(socket, r#"{{"join":{{"role":"other"}}}}"#).unwrap();
        let answer = BufReader::new(&socket).lines().next().unwrap().unwrap();
        assert!(answer.contains("welcome"), "{answer}");
        socket
    };
    let mut programs: Vec<_> = (0..254).map(join).collect();
    cluster.fail(
        0,
        &["lead", ROLE, "--timeout", "1m", "--", "true"],
        69,
        "this node has 254 programs",
    );
    writeln!(programs[7], r#""done""#).unwrap();
    let lead = ["lead", ROLE, "--timeout", "200ms", "--", "true"];
    wait_for("a free number", || (cluster.run(0, &lead).status.code() == Some(75)).then_some(()));
}

/// Only the child that becomes the program calls `getppid`. While it is delayed, `regent lead` renews the term.
#[test]
#[ignore = "needs strace (.ci/run)"]
fn lead_stands_again_if_the_start_of_its_program_outlasts_a_term() {
    let cluster = Cluster::start("2s");
    let strace = "strace -D -f --seccomp-bpf -e trace=getppid -e inject=getppid:delay_enter=3s";
    let mut words = Vec::from_iter(strace.split(' '));
    words.extend([REGENT, "lead", ROLE, "--timeout", "10s", "--", "echo", "the program runs"]);
    let exit_code = cluster.spawn_program(0, &words, "late.log").exit_code();
    let log = cluster.read("late.log");
    let (_, later) = log.split_once("stopped, because its start took too long").expect(&log);
    assert!(later.contains("node a leads in epoch") && !log.contains("the program runs"), "{log}");
    assert_eq!(exit_code, Some(75));
}
