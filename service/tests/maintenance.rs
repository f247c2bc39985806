//! Restarts, changes of the key, backups, and the cost of an idle node.

use crate::support::{Cluster, NODES, REGENT, ROLE, is_running, text};
use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, thread};

/// Follows the steps of the manual.
#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_program_runs_on_while_the_key_is_changed() {
    let mut cluster = Cluster::start("3s");
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    let old = cluster.read("a/key");
    let new = "5a".repeat(32);
    for keys in [format!("{old}{new}\n"), format!("{new}\r\n\r\n{old}"), format!("{new}\n\n")] {
        for name in &NODES {
            fs::write(cluster.path(name).join("key"), &keys).unwrap();
        }
        for node in 0..3 {
            cluster.succeed(node, &["status", "--wait-restartable", "--timeout", "1m"]);
            cluster.serve(node, &[]);
        }
    }
    let status = cluster.succeed(2, &["status", "--wait-restartable"]);
    assert_eq!(status.matches("safe").count(), 3, "{status}");
    assert!(cluster.starts() == [first] && is_running(first.main));
}

#[test]
fn the_status_says_why_a_node_cannot_be_restarted() {
    let mut cluster = Cluster::start("2s");
    let has_obstacle = |cluster: &Cluster, text: &str| {
        cluster.await_status(0, text, |status| status["nodes"][0]["restart_obstacle"] == text)
    };
    cluster.succeed(0, &["status", "--wait-restartable"]);
    cluster.serve(0, &[]);
    has_obstacle(&cluster, "node a has been up for less than 1.5 terms");
    cluster.services[1] = None;
    let status = has_obstacle(&cluster, "node b is down, so no majority would remain");
    assert_eq!([0, 1].map(|node| status["nodes"][node]["can_restart"].clone()), [false, true]);
    cluster.succeed(0, &["status"]);
    let wait = ["status", "--wait-restartable", "--timeout", "100ms"];
    cluster.fail(0, &wait, 1, "node a cannot be restarted yet: node b is down");

    cluster.succeed(1, &["serve", "--check"]);
    let _other_program = TcpListener::bind(cluster.addresses[1]).unwrap();
    cluster.fail(1, &["serve", "--check"], 1, "Address already in use");
    let other_port = TcpListener::bind((cluster.addresses[0].ip(), 0)).unwrap();
    let taken = other_port.local_addr().unwrap().to_string();
    cluster.edit_settings(0, &cluster.addresses[0].to_string(), &taken);
    cluster.fail(0, &["serve", "--check"], 1, "Address already in use");
    cluster.fail(0, &wait, 1, "Address already in use");
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn a_node_that_is_drained_while_it_is_down_starts_no_program() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    // The others never hear of these orders, which must not outrank later ones.
    cluster.serve(0, &[]);
    cluster.await_status(0, "the service", |_| true);
    for _ in 0..3 {
        drop(cluster.succeed(0, &["drain", "a", "--undo"]));
    }
    cluster.services[0] = None;
    for node in 1..3 {
        cluster.serve(node, &[]);
    }
    for node in 1..3 {
        drop(cluster.await_status(node, "the service", |_| true));
    }
    let _lead = cluster.spawn(0, &["lead", ROLE, "--", "sleep", "300"], "lead.log");
    assert!(cluster.succeed(1, &["drain", "a"]).contains("Node a is drained"));
    cluster.await_status(2, "a drained node", |status| status["nodes"][0]["drained"] == true);
    // The other node remembers the order, even after a restart.
    cluster.services[1] = None;
    cluster.fail(2, &["drain", "b"], 1, "neither node b nor a majority of the nodes answers");
    cluster.serve(2, &[]);
    cluster.serve(0, &[]);
    cluster.await_text("lead.log", "waiting, because node a is drained");
    cluster.serve(1, &[]);
    cluster.await_all_up(0);
    cluster.services[0] = None;
    assert!(!cluster.read("lead.log").contains("leads"));
    cluster.succeed(1, &["drain", "a", "--undo"]);
    cluster.serve(0, &[]);
    cluster.await_text("lead.log", "leads");
}

#[test]
fn an_order_of_a_majority_outranks_that_of_a_single_node_whatever_the_clocks_say() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    for node in 1..3 {
        cluster.serve(node, &[]);
    }
    cluster.await_status(1, "a majority", |status| status["nodes"][2]["state"] == "up");
    cluster.succeed(1, &["drain", "a"]);
    cluster.services = Default::default();
    cluster.serve(0, &[]);
    cluster.await_status(0, "the service", |_| true);
    let undone = cluster.run(0, &["drain", "a", "--undo"]);
    assert!(text(&undone.stderr).contains("no majority has stored the order"), "{undone:?}");
    cluster.serve(1, &[]);
    cluster.await_text("a.log", "node a is drained");
}

#[test]
fn a_waiting_drain_does_not_outrank_a_later_undo() {
    let mut cluster = Cluster::start("8s");
    cluster.services[2] = None;
    let mut drain = cluster.spawn(0, &["drain", "c"], "drain.log");
    cluster.await_text("drain.log", "waiting, because node c does not answer");
    drain.signal(nix::sys::signal::SIGSTOP);
    cluster.succeed(1, &["drain", "c", "--undo"]);
    drain.signal(nix::sys::signal::SIGCONT);
    assert_eq!(drain.exit_code(), Some(1));
    cluster.await_text("drain.log", "has replaced this order");
    assert_eq!(cluster.await_status(0, "any status", |_| true)["nodes"][2]["drained"], false);
}

#[test]
fn a_node_is_refused_after_a_backup_was_restored_in_place() {
    let mut cluster = Cluster::start("2s");
    let copy = |cluster: &Cluster, from: &str, to: &str| {
        let mut command = Command::new("cp");
        command.arg("-aT").args([cluster.path(from), cluster.path(to)]);
        assert!(command.status().unwrap().success());
    };
    // The node does not restart after the backup, so its count of starts shows nothing.
    cluster.services[0].as_ref().unwrap().signal(nix::sys::signal::SIGSTOP);
    copy(&cluster, "a/a", "backup");
    cluster.services[0].as_ref().unwrap().signal(nix::sys::signal::SIGCONT);
    cluster.services[2] = None;
    let last = (0..5).map(|_| cluster.next_epoch_of(1, ROLE)).max().unwrap();
    cluster.services = Default::default();
    copy(&cluster, "backup", "a/a");
    // Node c has not seen the later state, so it accepts node a, which then catches up and restarts.
    for node in [0, 2] {
        cluster.serve(node, &[]);
    }
    for _ in 0..10 {
        drop(cluster.succeed(0, &["lead", "other", "--", "true"]));
    }
    cluster.services[2] = None;
    for node in 0..2 {
        cluster.serve(node, &[]);
    }
    let refusal = "must not run again. Replace the node";
    cluster.await_text("a.log", refusal);
    assert_eq!(cluster.services[0].as_mut().unwrap().exit_code(), Some(1));
    cluster.services[1] = None;
    cluster.fail(0, &["serve"], 1, refusal);
    cluster.succeed(1, &["init", "--again"]);
    fs::copy(cluster.path("b/cluster.toml"), cluster.path("a/cluster.toml")).unwrap();
    cluster.succeed(0, &["init"]);
    for node in 0..2 {
        cluster.serve(node, &[]);
    }
    assert!(cluster.next_epoch_of(1, ROLE) > last);
}

#[test]
#[ignore = "needs strace (.ci/run)"]
fn the_counts_that_reveal_older_files_are_synced() {
    let cluster = Cluster::found(&[]);
    let strace = ["strace", "-Dfqqy", "-efdatasync", "-o../syncs", REGENT, "serve"];
    let _service = cluster.spawn_program(0, &strace, "a.log");
    cluster.await_text("syncs", "programs.count");
    cluster.await_text("syncs", "journal.count");
}

#[test]
#[ignore = "needs strace (.ci/run)"]
fn an_idle_node_syncs_at_most_three_times_a_second_and_writes_little() {
    let mut cluster = Cluster::found_on_disk(REGENT, &[]);
    let strace =
        ["strace", "-Dfqq", "-esignal=none", "-efsync,fdatasync", "-o../syncs", REGENT, "serve"];
    let service = cluster.spawn_program(0, &strace, "a.log");
    for node in 1..3 {
        cluster.serve(node, &[]);
    }
    cluster.await_all_up(0);
    let costs = || {
        let text = fs::read_to_string(format!("/proc/{}/io", service.pid())).unwrap();
        let value =
            |name| text.lines().find_map(|line| line.strip_prefix(name)?.parse::<u64>().ok());
        let bytes = value("wchar: ").max(value("write_bytes: ")).unwrap();
        (cluster.read("syncs").matches("sync(").count() as u64, bytes)
    };
    thread::sleep(Duration::from_secs(2));
    let started_at = Instant::now();
    let before = costs();
    thread::sleep(Duration::from_secs(10));
    let after = costs();
    let millis = u64::try_from(started_at.elapsed().as_millis()).unwrap();
    let syncs = (after.0 - before.0) * 60_000 / millis;
    let bytes = (after.1 - before.1) * 60_000 / millis;
    println!("{syncs} syncs and {} KiB a minute", bytes >> 10);
    assert!((1..=180).contains(&syncs) && bytes <= 2 << 20);
}
