//! A `regent lead` and its service in different namespaces.

use crate::support::{Cluster, REGENT, ROLE, STUBBORN, signal};
use nix::sys::signal::Signal::{SIGCONT, SIGSTOP, SIGTERM};
use std::thread;
use std::time::Duration;

const CONTAINER: [&str; 5] = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"];
const LEAD: [&str; 7] = [REGENT, "lead", ROLE, "--", "sh", "-c", STUBBORN];

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn the_first_process_of_a_container_needs_no_cgroup() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.serve_all(&["--no-cgroups"]);
    let start =
        |node| cluster.spawn_program(node, &[&CONTAINER[..], &LEAD].concat(), "containers.log");
    let first = start(0);
    let epoch = cluster.await_start_after(0).epoch;
    let second = start(1);
    cluster.await_waiting(1);
    cluster.succeed(0, &["move", ROLE, "b"]);
    let epoch = cluster.await_start_after(epoch).epoch;
    cluster.await_waiting(1);
    drop(second);
    let epoch = cluster.await_start_after(epoch).epoch;
    // Now only the guard can kill the program.
    let _third = start(2);
    signal(first.children().trim().parse().unwrap(), SIGSTOP);
    cluster.await_start_after(epoch);
    cluster.assert_one_at_a_time();
    assert!(!cluster.read("containers.log").contains("warning"));
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_stop_in_a_container_ends_with_the_last_process_of_the_program() {
    let mut cluster = Cluster::found(&["--term", "20s"]);
    cluster.serve_all(&["--no-cgroups"]);
    // The child needs a second of the grace period after the first process has ended.
    // A new shell prints the line: a copy of the first one could still have its handler, and swallow the signal.
    let script = "(trap 'sleep 1; echo tidied; exit' TERM; sh -c 'echo started; exec sleep 1000' & wait) & wait";
    let lead = [REGENT, "lead", ROLE, "--grace", "10s", "--", "sh", "-c", script];
    let mut container =
        cluster.spawn_program(0, &[&CONTAINER[..], &lead].concat(), "container.log");
    cluster.await_text("container.log", "started");
    signal(container.children().trim().parse().unwrap(), SIGTERM);
    cluster.await_text("container.log", "tidied");
    thread::sleep(Duration::from_secs(3));
    assert!(container.has_ended(), "{}", cluster.read("container.log"));
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_container_ends_if_its_program_cannot_be_killed() {
    // Without the capability to kill, root cannot signal the processes of other users.
    let container = [&CONTAINER[..], &["setpriv", "--bounding-set", "-kill"]].concat();
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.serve_all(&["--no-cgroups"]);
    let program = ["setpriv", "--reuid", "54321", "sh", "-c", "echo ready; exec sleep 300"];
    let mut lead =
        cluster.spawn_program(0, &[&container, &LEAD[..4], &program].concat(), "lead.log");
    cluster.await_text("lead.log", "ready");
    cluster.services[0] = None;
    assert_eq!(lead.exit_code(), Some(76));
}

/// Without cgroups the service cannot kill, so only the converted deadline keeps the promise.
#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn deadlines_hold_with_any_offset_of_the_clock() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.serve_all(&["--no-cgroups"]);
    let start = |node, offset: &str| {
        let lead = [&CONTAINER[..], &["--time", "--boottime", offset], &LEAD].concat();
        cluster.spawn_program(node, &lead, "containers.log")
    };
    // An offset of 1 s is less than the term. The clock of a computer that has just started cannot be set back by much.
    let mut leads = vec![start(0, "-30")];
    let mut running = cluster.await_start_after(0);
    for (node, offset) in [(1, "60"), (2, "-1"), (0, "0")] {
        let service = cluster.services[running.node].as_ref().unwrap();
        leads.push(start(node, offset));
        cluster.await_waiting(1);
        service.signal(SIGSTOP);
        running = cluster.await_start_after(running.epoch);
        cluster.assert_one_at_a_time();
        leads.remove(0);
        service.signal(SIGCONT);
        cluster.await_all_up(node);
        cluster.await_waiting(0);
    }
}

/// In its container, the service sees neither the process nor the cgroup that it has stored.
#[test]
#[ignore = "needs namespaces and cgroup v2 (.ci/run)"]
fn a_service_that_restarts_in_a_container_takes_no_program_for_ended() {
    let mut cluster = Cluster::start("3s");
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    thread::sleep(Duration::from_secs(5));
    cluster.services[0] = None;
    let serve = ["sh", "-c", "mount -t tmpfs none /sys/fs/cgroup && exec $0 serve", REGENT];
    cluster.services[0] =
        Some(cluster.spawn_program(0, &[&CONTAINER[..], &serve].concat(), "a.log"));
    cluster.await_start_after(first.epoch);
    cluster.assert_one_at_a_time();
}

/// The ids in that `/proc` belong to other processes, so the service must not use their cgroups.
#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_service_does_not_trust_the_proc_of_an_outer_namespace() {
    let cluster = Cluster::found(&[]);
    let script = "$0 serve & exec $0 lead job --require-cgroup -- true";
    let both = [&CONTAINER[..4], &["sh", "-c", script, REGENT]].concat();
    let mut both = cluster.spawn_program(0, &both, "both.log");
    assert_eq!(both.exit_code(), Some(69));
    cluster.await_text("both.log", "without a cgroup: the service cannot see this process");
}

#[test]
#[ignore = "needs namespaces and cgroup v2 (.ci/run)"]
fn a_lead_finds_its_cgroup_under_another_path_or_reports_that_it_has_none() {
    let cluster = Cluster::start("2s");
    cluster.require_cgroups();
    for (kind, has_cgroup) in [("cgroup2", true), ("tmpfs", false)] {
        let script = "umount -R /sys/fs/cgroup && mount -t $1 none /sys/fs/cgroup && exec $0 lead job -- sleep 300";
        let lead = ["unshare", "--cgroup", "--mount", "sh", "-c", script, REGENT, kind];
        let _lead = cluster.spawn_program(0, &lead, kind);
        cluster.await_text(kind, "leads");
        cluster.await_status(1, kind, |status| status["roles"][0]["has_cgroup"] == has_cgroup);
    }
}
