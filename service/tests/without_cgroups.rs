//! Tests of the promise for an ordinary user, whose programs get no cgroup.

use crate::support::{
    Cluster, LONG_TERM, REGENT, ROLE, Start, is_running, number_in, signal, wait_for,
};
use nix::sys::signal::Signal::{SIGKILL, SIGSTOP};

/// A program whose processes leave its process group in three ways, and ignore SIGTERM. All hold the lock.
const SCATTERING: &str = r#"
    exec 9>> ../lock
    flock -n 9 || echo "$REGENT_NODE $REGENT_EPOCH" >> ../overlaps
    stay="trap '' TERM; exec sleep 300"
    timeout 300 sh -c "$stay" &
    (setsid sh -c "$stay" &)
    setsid sh -c "$stay" &
    echo "$REGENT_NODE $REGENT_EPOCH $$ $!" >> ../starts
    wait"#;

fn cluster_without_cgroups() -> Cluster {
    let mut cluster = Cluster::found(&["--term", LONG_TERM]);
    cluster.serve_all(&["--no-cgroups"]);
    cluster
}

fn lead(cluster: &mut Cluster, node: usize) {
    let arguments = ["lead", ROLE, "--grace", "50ms", "--", "sh", "-c", SCATTERING];
    cluster.leads[node] = Some(cluster.spawn(node, &arguments, "lead.log"));
}

/// Takes the role from its leader, in one of four ways.
fn strike(cluster: &mut Cluster, leader: Start, way: u64) {
    match way {
        0 => drop(cluster.run(0, &["move", ROLE, ["b", "c", "a"][leader.node]])),
        1 => cluster.leads[leader.node] = None,
        2 => signal(cluster.guard(leader.node), SIGKILL),
        _ => signal(leader.main, SIGKILL),
    }
}

#[test]
fn no_process_of_a_program_outlives_its_role() {
    let mut cluster = cluster_without_cgroups();
    let mut epoch = 0;
    for round in 0..number_in("REGENT_TRIALS", 4) {
        wait_for("three candidates", || {
            for node in 0..3 {
                if cluster.leads[node].as_mut().is_none_or(|lead| lead.has_ended()) {
                    lead(&mut cluster, node);
                }
            }
            let status = cluster.await_status(0, "a status", |_| true);
            (status["roles"][0]["waiting"].as_array()?.len() == 2).then_some(())
        });
        let leader = cluster.await_start_after(epoch);
        epoch = leader.epoch;
        strike(&mut cluster, leader, round % 4);
        cluster.await_start_after(epoch);
        assert!(!is_running(leader.daemon), "round {round}");
        cluster.assert_one_at_a_time();
    }
}

#[test]
fn the_guard_has_no_word_of_the_program_in_its_command_line() {
    let mut cluster = cluster_without_cgroups();
    cluster.lead(0);
    cluster.await_start_after(0);
    let line = std::fs::read(format!("/proc/{}/cmdline", cluster.guard(0))).unwrap();
    assert_eq!(line, b"role-guard\0guard\0");
}

#[test]
fn a_daemon_of_the_script_that_has_executed_lead_is_spared() {
    let mut cluster = cluster_without_cgroups();
    let script = r#"
        (while [ ! -e ../starts ]; do sleep 0.1; done; sleep 300 & echo $! > ../helper) &
        exec "$0" lead job --grace 50ms -- sh -c "$1""#;
    let _lead = cluster.spawn_program(0, &["sh", "-c", script, REGENT, SCATTERING], "lead.log");
    let first = cluster.await_start_after(0);
    let helper = wait_for("the helper", || cluster.read("helper").trim().parse().ok());
    lead(&mut cluster, 1);
    cluster.await_waiting(1);
    strike(&mut cluster, first, 0);
    cluster.await_start_after(first.epoch);
    assert!(is_running(helper) && !is_running(first.daemon));
}

/// This is an exception of the promise. It shows that the tests can see two programs at once.
#[test]
fn a_daemon_lives_on_if_lead_and_guard_die_at_once() {
    let mut cluster = cluster_without_cgroups();
    let first = cluster.lead_everywhere();
    let guard = cluster.guard(0);
    cluster.leads[0].as_ref().unwrap().signal(SIGSTOP);
    signal(guard, SIGKILL);
    cluster.leads[0] = None;
    cluster.await_start_after(first.epoch);
    let has_survived = is_running(first.daemon);
    signal(first.daemon, SIGKILL);
    assert!(has_survived);
    assert_ne!(cluster.read("overlaps"), "");
}
