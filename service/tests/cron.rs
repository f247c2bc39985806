//! The recipe for jobs from cron and systemd timers.

use crate::support::{Cluster, Process, wait_for};
use nix::sys::signal::Signal::{SIGCONT, SIGSTOP, SIGTERM};
use std::time::Duration;
use std::{fs, thread};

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
    let cluster = Cluster::start("2s");
    for tick in 1..=2 {
        let jobs = [0, 1, 2].map(|node| {
            thread::sleep(Duration::from_millis(300));
            start_job(&cluster, node, "3s", "echo >> ../runs; exit 5")
        });
        let mut codes = jobs.map(|mut job| job.exit_code().unwrap());
        codes.sort();
        assert_eq!((codes, cluster.read("runs").len()), ([5, 75, 75], tick));
    }
    // The hold does not delay a shutdown.
    let mut job = start_job(&cluster, 0, "1h", "echo >> ../runs");
    wait_for("the end of the job", || {
        (cluster.read("runs").len() == 3 && job.children().is_empty()).then_some(())
    });
    job.signal(SIGTERM);
    assert_eq!(job.exit_code(), Some(0));
}

#[test]
fn an_interrupted_job_is_not_run_again_after_another_node_has_finished_it() {
    let cluster = Cluster::start("2s");
    let mut first = start_job(&cluster, 0, "1s", "echo a >> ../runs; exec sleep 300");
    cluster.await_text("runs", "a");
    cluster.services[0].as_ref().unwrap().signal(SIGSTOP);
    wait_for("a late timer", || {
        (start_job(&cluster, 1, "1s", "echo b >> ../runs").exit_code() == Some(0)).then_some(())
    });
    cluster.services[0].as_ref().unwrap().signal(SIGCONT);
    assert_eq!((first.exit_code(), &*cluster.read("runs")), (Some(76), "a\nb\n"));
}
