//! The recipe for jobs from cron and systemd timers.

use crate::support::{Cluster, LONG_TERM, Process, wait_for};
use nix::sys::signal::Signal::{SIGCONT, SIGSTOP, SIGTERM};
use std::fs;
use std::time::Instant;

/// Starts a script with the options of the examples, and with a shorter hold.
fn start_job(cluster: &Cluster, node: usize, hold: &str, script: &str) -> Process {
    let options = |kind| {
        let path = format!("{}/../docs/examples/regent-report.{kind}", env!("CARGO_MANIFEST_DIR"));
        let text = fs::read_to_string(path).unwrap().replace("5m", hold);
        text.split_once("/regent ").unwrap().1.split_once(" -- ").unwrap().0.to_owned()
    };
    let cron = options("cron");
    assert_eq!(cron, options("service"));
    let arguments: Vec<_> = cron.split(' ').chain(["--", "sh", "-c", script]).collect();
    cluster.spawn(node, &arguments, "jobs.log")
}

#[test]
fn a_short_job_runs_once_in_each_tick() {
    let cluster = Cluster::start(LONG_TERM);
    let script = "echo >> ../runs; exit 5";
    let mut first = start_job(&cluster, 0, "1h", script);
    wait_for("the end of the job", || {
        (cluster.read("runs").len() == 1 && first.children().is_empty()).then_some(())
    });
    for late_node in [1, 2] {
        assert_eq!(start_job(&cluster, late_node, "1h", script).exit_code(), Some(75));
    }
    // The hold does not delay a shutdown.
    first.signal(SIGTERM);
    assert_eq!((first.exit_code(), cluster.read("runs").len()), (Some(5), 1));
    // At the end of a hold, the role is free for the next tick.
    for (tick, node) in [(2, 1), (3, 2)] {
        let started_at = Instant::now();
        let code = start_job(&cluster, node, "700ms", script).exit_code();
        assert!(started_at.elapsed().as_millis() >= 700, "the hold has ended early");
        assert_eq!((code, cluster.read("runs").len()), (Some(5), tick));
    }
}

#[test]
fn an_interrupted_job_is_not_run_again_after_another_node_has_finished_it() {
    let cluster = Cluster::start("4s");
    let mut first = start_job(&cluster, 0, "1s", "echo a >> ../runs; exec sleep 300");
    cluster.await_text("runs", "a");
    cluster.services[0].as_ref().unwrap().signal(SIGSTOP);
    wait_for("a late timer", || {
        (start_job(&cluster, 1, "100ms", "echo b >> ../runs").exit_code() == Some(0)).then_some(())
    });
    cluster.services[0].as_ref().unwrap().signal(SIGCONT);
    assert_eq!((first.exit_code(), &*cluster.read("runs")), (Some(76), "a\nb\n"));
}
