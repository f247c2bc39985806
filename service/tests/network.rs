//! Connections and addresses, with a network namespace for each node.

use crate::support::{Cluster, REGENT, ROLE, wait_for};
use std::thread::{self, sleep};
use std::time::Duration;
use std::{env, fs};

/// Requires that a program runs for this time, and that no connection is replaced.
fn stays_connected(term: &str, time: Duration) {
    let mut cluster = Cluster::found_on_network(&["--term", term]);
    for node in 0..3 {
        cluster.serve(node, &[]);
    }
    let _lead = cluster.spawn(0, &["lead", ROLE, "--", "sleep", "7200"], "lead.log");
    // The first election takes a fifth of the term.
    for _ in 0..time.as_secs().max(60) {
        if !cluster.read("lead.log").contains("leads") {
            sleep(Duration::from_secs(1));
        }
    }
    let connections = || [0, 1, 2].map(|node| cluster.network().connections(node));
    let are_complete = |all: &[Vec<_>; 3]| all.iter().all(|own| own.len() == 4);
    let before = wait_for("all connections", || Some(connections()).filter(are_complete));
    sleep(time);
    assert_eq!(connections(), before);
    let log = cluster.read("lead.log");
    assert!(log.ends_with("node a leads in epoch 1\n"), "{log}");
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn idle_connections_stay_open() {
    stays_connected("4s", Duration::from_secs(7));
}

/// `REGENT_TERMS` names other terms, such as `10m`. The program runs for three terms, and at least a minute.
#[test]
#[ignore = "takes a minute (.ci/nightly regent-trials)"]
fn a_healthy_cluster_keeps_its_program_and_its_connections() {
    let terms = env::var("REGENT_TERMS").unwrap_or("1s,10s".to_owned());
    thread::scope(|scope| {
        for term in terms.split(',') {
            let time = (humantime::parse_duration(term).unwrap() * 3).max(Duration::from_secs(60));
            scope.spawn(move || stays_connected(term, time));
        }
    });
}

/// Each node has a program, so the cuts hit the leader of the log as well as its followers.
#[test]
#[ignore = "takes a minute (.ci/nightly regent-trials)"]
fn cuts_of_a_third_of_the_term_stop_no_program() {
    let mut cluster = Cluster::found_on_network(&[]);
    cluster.serve_all(&[]);
    let _leads = ["0", "1", "2"].map(|role| {
        let lead = ["lead", role, "--", "sleep", "7200"];
        let lead = cluster.spawn(role.parse().unwrap(), &lead, "leads.log");
        cluster.await_text("leads.log", &format!("{role}: node"));
        lead
    });
    for cut in 0..21_u16 {
        // The pauses differ, so that the cuts begin at all points of a beat.
        sleep(Duration::from_millis(4_000 + 73 * u64::from(cut)));
        let node = usize::from(cut % 3);
        cluster.network().cut_off(node);
        sleep(Duration::from_millis(3_333));
        cluster.network().heal(node);
    }
    sleep(Duration::from_secs(4));
    assert!(!cluster.read("leads.log").contains("stopped"), "{}", cluster.read("leads.log"));
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn connections_of_a_vanished_node_are_closed_and_its_messages_are_counted() {
    let mut cluster = Cluster::found_on_network(&["--term", "2s"]);
    cluster.serve_all(&["--metrics", "127.0.0.1:9400"]);
    let dropped = || {
        let script = r"exec 3<> /dev/tcp/127.0.0.1/9400; printf 'GET /metrics HTTP/1.1\r\n\r\n' >&3; cat <&3";
        let output = cluster.command_of(0, "bash").args(["-c", script]).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let value =
            text.lines().find_map(|line| line.strip_prefix("regent_dropped_messages_total "));
        value.unwrap().parse::<u64>().unwrap()
    };
    let before = dropped();
    cluster.network().cut_off(2);
    let has_c = |connection: &String| connection.contains("0300000A:");
    wait_for("the end of all connections to c", || {
        (!cluster.network().connections(0).iter().any(has_c)).then_some(())
    });
    wait_for("a dropped message", || (dropped() > before).then_some(()));
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn init_creates_only_the_nodes_whose_addresses_the_computer_has() {
    let cluster = Cluster::found_on_network(&[]);
    let script = r#"echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind &&
        "$0" init --dir new --nodes a=10.0.0.1:1,b=10.0.0.2:1,c=10.0.0.3:1"#;
    let mut init = cluster.command_of(1, "sh");
    assert!(
        init.args(["-c", script, REGENT])
            .env_remove("REGENT_NODE")
            .output()
            .unwrap()
            .status
            .success()
    );
    let exists = ["a", "b", "c"].map(|node| cluster.path("b/new").join(node).exists());
    assert_eq!(exists, [false, true, false]);
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_host_name_may_be_unknown_at_first_and_may_move() {
    let mut cluster = Cluster::found_on_network(&["--term", "2s"]);
    let hosts = cluster.path("hosts");
    // Without other sources of names, no lookup leaves the test.
    fs::write(cluster.path("nsswitch.conf"), "hosts: files\n").unwrap();
    let script = r#"mount --bind ../hosts /etc/hosts && mount --bind ../nsswitch.conf /etc/nsswitch.conf && exec "$0" serve"#;
    let serve = |cluster: &mut Cluster, node: usize| {
        cluster.services[node] = None;
        let arguments = ["unshare", "--mount", "sh", "-c", script, REGENT];
        cluster.services[node] = Some(cluster.spawn_program(node, &arguments, "services.log"));
    };
    for node in 0..3 {
        cluster.edit_settings(node, "10.0.0.3", "c.test");
    }
    fs::write(&hosts, "127.0.1.1 c.test\n").unwrap();
    serve(&mut cluster, 2);
    cluster.await_text("services.log", "where the others cannot reach node c; correct /etc/hosts");
    fs::write(&hosts, "").unwrap();
    for node in 0..2 {
        serve(&mut cluster, node);
    }
    cluster.await_text("services.log", "node c cannot be reached until the name in c.test:17400");
    cluster.succeed(0, &["lead", ROLE, "--", "true"]);
    for (old, new) in [("10.0.0.3", "10.0.0.13"), ("10.0.0.13", "10.0.0.23")] {
        cluster.services[2] = None;
        cluster.await_status(0, "the end of c", |status| status["nodes"][2]["state"] == "down");
        cluster.network().ip(2, &format!("address del {old}/24 dev eth0"));
        cluster.network().ip(2, &format!("address add {new}/24 dev eth0"));
        fs::write(&hosts, format!("{new} c.test\n")).unwrap();
        serve(&mut cluster, 2);
        cluster.await_all_up(2);
    }
}
