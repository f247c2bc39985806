//! `status`, `watch`, `move`, `drain`, the log and the metrics.

use crate::support::{Cluster, LONG_TERM, ROLE, get, text, wait_for};
use nix::sys::signal::Signal::SIGSTOP;
use serde_json::{Value, json};
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};

fn has_reason(status: &Value, reason: &str) -> bool {
    status["roles"][0]["reason"].as_str().is_some_and(|text| text.contains(reason))
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn the_status_says_why_no_program_leads() {
    let mut cluster = Cluster::start("3s");
    cluster.require_cgroups();
    cluster.await_status(0, "an unwanted role", |status| {
        has_reason(status, "no program wants the role")
    });
    let first = cluster.lead_everywhere();
    let role = &cluster
        .await_status(2, "a leader", |status| status["roles"][0]["waiting"] == json!(["b", "c"]))["roles"]
        [0];
    let pid = cluster.leads[0].as_ref().unwrap().pid();
    assert_eq!(
        [&role["leader"], &role["epoch"], &role["pid"]],
        [&json!("a"), &json!(first.epoch), &json!(pid)]
    );
    cluster.leads[0].as_ref().unwrap().signal(SIGSTOP);
    cluster.await_status(2, "a silent program", |status| {
        has_reason(status, "`regent lead` on node a is silent")
    });
    assert_eq!(cluster.await_start_after(first.epoch).node, 1);
    cluster.kill_computer(1);
    let status = cluster.await_status(2, "a silent node", |status| {
        has_reason(status, "node b is silent; its term ends in")
    });
    assert!(
        status["roles"][0]["term_ends_in_ms"].as_u64().unwrap() <= 3_000
            && status["roles"][0]["leader"].is_null()
    );
    cluster.await_text(
        "c.log",
        "job: node c leads in epoch 3: the term of node b ended without a renewal",
    );
    cluster.kill_computer(0);
    cluster.await_status(2, "no majority", |status| has_reason(status, "node c has no majority"));
    let output = cluster.run(2, &["status"]);
    assert!(
        output.status.code() == Some(1) && text(&output.stdout).contains("2 nodes must run"),
        "{output:?}"
    );
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_watcher_sees_each_move_with_its_reason() {
    let mut cluster = Cluster::start("3s");
    cluster.require_cgroups();
    let _watcher = cluster.spawn(2, &["watch", ROLE, "--format", "json"], "changes");
    cluster.await_text("changes", "no program wants the role");
    cluster.fail(1, &["move", ROLE, "b"], 1, "no program leads `job`");
    cluster.lead(0);
    cluster.await_start_after(0);
    cluster.fail(1, &["move", "jbo", "b"], 1, "did you mean `job`?");
    cluster.fail(1, &["move", ROLE, "b"], 1, "no program waits for `job` on node b");
    cluster.fail(1, &["move", ROLE, "bb"], 2, "did you mean `b`?");
    for node in 1..3 {
        cluster.lead(node);
        cluster.await_waiting(node);
    }
    assert_eq!(cluster.succeed(1, &["move", ROLE, "c"]), "job: node c leads in epoch 2\n");
    cluster.await_start_after(1);
    cluster.await_waiting(2);
    assert_eq!(cluster.succeed(0, &["move", ROLE, "a"]), "job: node a leads in epoch 3\n");
    cluster.await_start_after(2);
    cluster.await_text("changes", r#""epoch":3"#);
    let changes: Vec<Value> =
        cluster.read("changes").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let seen: Vec<_> = changes
        .iter()
        .map(|change| json!([change["leader"], change["epoch"], change["reason"]]))
        .collect();
    let expected = json!([
        [null, null, "no program wants the role"],
        ["a", 1, "the role was free"],
        ["c", 2, "an operator moved the role away from node a"],
        ["a", 3, "an operator moved the role away from node c"],
    ]);
    assert_eq!(json!(seen), expected);
    cluster.assert_one_at_a_time();
    cluster.services[0] = None;
    cluster.services[1] = None;
    cluster.await_text("changes", "node c has no majority");
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_drained_node_stays_drained_after_a_restart() {
    let mut cluster = Cluster::start("2s");
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    let report = cluster.succeed(2, &["drain", "a"]);
    assert!(
        report.contains("job: node b leads") && report.contains("Node a is drained"),
        "{report}"
    );
    let second = cluster.await_start_after(first.epoch);
    cluster.serve(0, &[]);
    cluster.await_status(1, "a drained node", |status| status["nodes"][0]["drained"] == true);
    cluster.fail(0, &["lead", "other", "--try", "--", "true"], 75, "node a is drained");
    cluster.succeed(1, &["drain", "c"]);
    assert!(cluster.succeed(1, &["drain", "b"]).contains("job: no leader"));
    cluster.succeed(1, &["drain", "a", "--undo"]);
    assert_eq!(cluster.await_start_after(second.epoch).node, 0);
    cluster.assert_one_at_a_time();
}

#[test]
fn metrics_show_the_leader_and_escape_names() {
    let mut cluster = Cluster::found(&["--term", LONG_TERM]);
    let address = SocketAddr::new(cluster.addresses[0].ip(), 17_401);
    cluster.serve(0, &["--metrics", &address.to_string()]);
    let metrics = || get(address, "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n");
    assert!(
        metrics().starts_with("HTTP/1.1 200") && metrics().contains("\nregent_has_majority 0\n")
    );
    cluster.serve(1, &[]);
    let _leader = cluster.spawn(0, &["lead", r#"a"b\"#, "--", "sleep", "300"], "lead.log");
    let expected = [
        "\nregent_has_majority 1\n",
        "\nregent_role_leads_here{role=\"a\\\"b\\\\\"} 1\n",
        "\nregent_node_up{node=\"b\"} 1\nregent_node_up{node=\"c\"} 0\n",
    ];
    wait_for("the metrics", || {
        Some(metrics()).filter(|text| expected.iter().all(|line| text.contains(line)))
    });
    assert!(get(address, "GET / HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 404"));
    assert!(get(address, "\0\r\n\r\n").starts_with("HTTP/1.1 400"));
}

#[test]
fn silent_clients_do_not_keep_a_scrape_waiting() {
    let mut cluster = Cluster::found(&[]);
    let address = SocketAddr::new(cluster.addresses[0].ip(), 17_401);
    cluster.serve(0, &["--metrics", &address.to_string()]);
    let connect = |_| wait_for("the port of the metrics", || TcpStream::connect(address).ok());
    let mut silent: Vec<_> = (0..40).map(connect).collect();
    assert!(get(address, "GET /metrics HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 200"));
    // The scrape has overtaken this client, which may still ask.
    let last = silent.last_mut().unwrap();
    let mut answer = String::new();
    last.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").unwrap();
    last.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 200"));
}

#[test]
fn a_missing_cgroup_is_shown_and_can_be_refused() {
    let mut cluster = Cluster::found(&["--term", LONG_TERM]);
    let address = SocketAddr::new(cluster.addresses[0].ip(), 17_401);
    cluster.serve(0, &["--no-cgroups", "--metrics", &address.to_string()]);
    cluster.serve(1, &[]);
    let _lead = cluster.spawn(0, &["lead", ROLE, "--", "sleep", "300"], "lead.log");
    cluster.await_status(1, "no cgroup", |status| status["roles"][0]["has_cgroup"] == false);
    assert!(cluster.succeed(1, &["status"]).contains("Programs with no cgroup: 1 on node a."));
    let metrics = get(address, "GET /metrics HTTP/1.1\r\n\r\n");
    assert!(metrics.contains("\nregent_programs_without_cgroup 1\n"), "{metrics}");
    let refused = "other: not started without a cgroup: the service runs with `--no-cgroups`";
    cluster.fail(0, &["lead", "other", "--require-cgroup", "--", "true"], 69, refused);
}
