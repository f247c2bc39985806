//! Host names that move, lost packets and full disks, with a network namespace for each node.

use crate::damage::harm;
use crate::support::{Cluster, Process, ROLE, text, wait_for};
use std::fs;
use std::time::Duration;

const WAIT: [&str; 4] = ["status", "--wait-restartable", "--timeout", "30s"];

/// Starts a cluster in which node `a` leads.
fn led_by_a() -> (Cluster, Process) {
    let cluster = Cluster::start_with_names("3s");
    let lead = cluster.spawn(0, &["lead", ROLE, "--", "sleep", "300"], "lead.log");
    cluster.await_text("lead.log", "leads");
    (cluster, lead)
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_cluster_recovers_after_its_nodes_have_swapped_addresses() {
    let mut cluster = Cluster::start_with_names("2s");
    // In the last round all computers move, and the services keep running.
    for (moves, lag, restarts) in [
        (&[(1, 3), (2, 2)][..], 0, true),
        (&[(1, 2), (2, 3)], 3, true),
        (&[(0, 2), (1, 3), (2, 1)], 1, false),
    ] {
        if restarts {
            for &(node, _) in moves {
                cluster.services[node] = None;
            }
        }
        for &(node, host) in moves {
            cluster.network().set_address(node, host, Duration::from_secs(lag));
        }
        if restarts {
            for &(node, _) in moves {
                cluster.serve(node, &[]);
            }
        }
        for node in 0..3 {
            cluster.next_epoch(node);
            cluster.await_all_up(node);
        }
    }
    cluster.network().add_address(0, 9, Duration::ZERO);
    let is_reached = || cluster.run(3, &["members", "--dry-run", "a,b,c"]).status.success();
    wait_for("node a at its second address", || is_reached().then_some(()));
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_node_that_the_command_does_not_reach_is_not_taken_for_dead() {
    let (mut cluster, _lead) = led_by_a();
    let first_syn = "ip saddr 10.0.0.4 tcp flags syn limit rate 1/hour burst 1 packets";
    for (lost, refusal) in
        [(first_syn, "first run `regent drain a`"), ("ip saddr 10.0.0.4", "but it renews its term")]
    {
        cluster.network().lose(0, lost);
        cluster.fail(3, &["members", "b,c"], 1, refusal);
        cluster.network().end_losses(0);
    }
    assert!(!cluster.read("lead.log").contains("stopped"));
    cluster.services[1..3].fill_with(|| None);
    cluster.network().lose(0, first_syn);
    cluster.fail(3, &["init", "--again"], 1, "node a still runs");
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_slow_or_dead_name_server_delays_only_new_addresses() {
    let (mut cluster, _lead) = led_by_a();
    cluster.network().name_server().delay = Duration::from_millis(1_500);
    cluster.succeed(3, &["members", "a,b,c"]);
    for is_dead in [false, true] {
        cluster.network().name_server().is_dead = is_dead;
        for command in [&["members"][..], &["drain", "c"], &["drain", "c", "--undo"], &WAIT] {
            cluster.succeed(0, command);
        }
    }
    cluster.serve(0, &[]);
    cluster.fail(3, &["members"], 1, "the name in a.test:17400 cannot be looked up");
    cluster.succeed(0, &WAIT);
    assert!(!cluster.read("lead.log").contains("stopped"));
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_restart_is_safe_only_if_the_service_can_start_again() {
    let (cluster, _lead) = led_by_a();
    let is_refused = |obstacle: &str| {
        // The command reads the settings itself, too.
        let code = if obstacle.contains("unknown field") { 2 } else { 1 };
        cluster.fail(0, &["status", "--wait-restartable", "--timeout", "1ms"], code, obstacle);
        let names_it = |row: &str| row.starts_with("a ") && row.contains(obstacle);
        wait_for(obstacle, || {
            text(&cluster.run(1, &["status"]).stdout).lines().any(names_it).then_some(())
        });
    };
    cluster.succeed(0, &WAIT);
    cluster.fill_disk(0);
    is_refused("no room for a start");
    cluster.fail(0, &["serve", "--check"], 1, "no room for a start");
    cluster.free_disk(0);
    let settings = cluster.read("a/cluster.toml");
    for (file, content, obstacle, check_code) in [
        ("a/key", "5a".to_owned(), "expected one or two keys", 2),
        ("a/key", "5a".repeat(32), "would refuse this key", 0),
        ("a/cluster.toml", settings.replace("term =", "trem ="), "unknown field `trem`", 2),
        ("a/cluster.toml", settings.replace("\"c\"", "\"x\""), "does not fit cluster.toml", 2),
        ("a/cluster.toml", settings.replace("a.test", "10.0.0.2"), "10.0.0.2:17400", 1),
        ("a/cluster.toml", settings.replace("c.test", "d.test"), "answers only at c.test", 0),
    ] {
        let original = cluster.read(file);
        fs::write(cluster.path(file), content).unwrap();
        is_refused(obstacle);
        assert_eq!(
            cluster.run(0, &["serve", "--check"]).status.code(),
            Some(check_code),
            "{obstacle}"
        );
        fs::write(cluster.path(file), original).unwrap();
    }
    cluster.succeed(0, &WAIT);
    assert!(cluster.succeed(0, &["serve", "--check"]).starts_with("Node a can start"));
    // The database is checked first, so its damage hides that of the journal.
    for (file, kind, obstacle) in [
        ("journal", 0, "journal: this file is damaged"),
        ("journal", 2, "journal: No such file"),
        ("disk.redb", 1, "disk.redb: this file is damaged"),
        ("disk.redb", 2, "disk.redb: No such file"),
    ] {
        // The service keeps writing to the file that it has opened, so only a copy stays as it was harmed.
        let path = cluster.path("a/a/generation-0").join(file);
        let copy = cluster.path("a/copy");
        fs::copy(&path, &copy).and_then(|_| fs::rename(&copy, &path)).unwrap();
        harm(&path, kind, &[]);
        is_refused(obstacle);
    }
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn the_error_of_a_full_disk_reaches_the_operator() {
    let (mut cluster, _lead) = led_by_a();
    cluster.fill_disk(0);
    cluster.fail(1, &["drain", "a"], 1, "node a is drained, but could not store the order");
    cluster.await_text("lead.log", "stopped");
    let warned = cluster.run(1, &["drain", "c"]);
    assert!(
        warned.status.success() && text(&warned.stderr).contains("No space left"),
        "{warned:?}"
    );
    assert_eq!(cluster.read("c.log").matches("node a is drained").count(), 1);
    assert_eq!(cluster.read("a.log").matches("No space left").count(), 1);
    cluster.free_disk(0);
    cluster.await_text("a/a/programs.json", r#""is_drained":true"#);

    cluster.join(3);
    cluster.fill_disk(3);
    let list = format!("a,b,c,{}", cluster.list(&[3]));
    cluster.fail(0, &["members", "--dry-run", &list], 1, "no room for a start");
    cluster.fail(0, &["members", &list], 1, "no room for a start");
    cluster.free_disk(3);
    cluster.succeed(3, &["serve", "--check"]);
    fs::create_dir_all(cluster.path("d/d/generation-0/disk.new")).unwrap();
    cluster.fail(0, &["members", &list], 1, "disk.new: Is a directory");
    // This order is repeated until the term of node c is over.
    cluster.services[2] = None;
    cluster.succeed(1, &["drain", "c", "--undo"]);
    assert_eq!(cluster.read("b.log").matches("node c is no longer drained").count(), 1);
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_node_starts_no_program_until_a_majority_has_told_it_the_drain_orders() {
    let mut cluster = Cluster::found_on_network(&["--term", "1s"]);
    cluster.serve_all(&[]);
    cluster.join(3);
    cluster.set_members(&[0, 1, 2, 3]);
    // Each node reaches only node a. That is enough for a session, but two of four nodes are no majority.
    for (node, other) in [(1, "10.0.0.3"), (1, "10.0.0.4"), (2, "10.0.0.4")] {
        cluster.network().lose(node, &format!("ip saddr {other}"));
    }
    cluster.serve(3, &[]);
    let _lead = cluster.spawn(3, &["lead", ROLE, "--", "sleep", "300"], "lead.log");
    cluster.await_text("lead.log", "no majority has told node d if it is drained");
    // The waiting program does not block its role.
    cluster.next_epoch_of(0, ROLE);
    assert!(!cluster.read("lead.log").contains("leads"));
    cluster.network().end_losses(2);
    cluster.await_text("lead.log", "leads");
}
