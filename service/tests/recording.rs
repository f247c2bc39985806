//! Recorded clusters, judged by the properties of `leadership`.

use crate::support::{Cluster, REGENT, ROLE, text, wait_for};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_real_failover_is_judged_and_shown_on_a_page() {
    let mut cluster = Cluster::found(&["--term", "2s", "--record"]);
    cluster.require_cgroups();
    cluster.serve_all(&[]);
    let first = cluster.lead_everywhere();
    let others = ["backup", "report"]
        .map(|role| cluster.spawn(2, &["lead", role, "--", "sleep", "300"], "others.log"));
    cluster.kill_computer(0);
    let second = cluster.await_start_after(first.epoch);
    cluster.serve(0, &[]);
    cluster.lead(0);
    cluster.await_waiting(2);
    cluster.succeed(1, &["move", ROLE, "a"]);
    cluster.await_start_after(second.epoch);
    for node in 0..3 {
        cluster.kill_computer(node);
    }
    drop(others);
    let run = judge(&cluster, &["b", "c"]);
    assert!(exercised(&run, "SI1") > 0 && run["counts"]["elections"].as_u64() >= Some(5), "{run}");
    assert!(cluster.read("report/index.html").contains("role 1 is job"));

    // Under another term, the machines do not send what was recorded.
    cluster.edit_settings(0, "term = \"2s\"", "term = \"3s\"");
    cluster.fail(0, &["export", "../forged"], 1, "behave differently");
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_real_replacement_is_judged() {
    let mut cluster = Cluster::found(&["--term", "2s", "--record"]);
    cluster.require_cgroups();
    cluster.serve_all(&[]);
    let first = cluster.lead_everywhere();
    cluster.kill_computer(0);
    cluster.join(3);
    cluster.lead(3);
    cluster.set_members(&[1, 2, 3]);
    let second = cluster.await_start_after(first.epoch);
    // Both the removed node and the new one start from their disks.
    for node in [0, 3] {
        cluster.serve(node, &[]);
    }
    cluster.await_text("a.log", "node a was removed");
    cluster.succeed(3, &["status", "--wait-restartable", "--timeout", "1m"]);
    cluster.succeed(1, &["move", ROLE, "d"]);
    cluster.await_start_after(second.epoch);
    for node in 0..4 {
        cluster.kill_computer(node);
    }
    let run = judge(&cluster, &["b", "c", "d"]);
    assert!(["SI1", "A10", "A11"].iter().all(|id| exercised(&run, id) > 0), "{run}");
    assert!(
        run["counts"]["member_changes"] == 1 && run["counts"]["elections"].as_u64() >= Some(3),
        "{run}"
    );
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn a_dead_node_loses_its_role_although_no_service_runs_for_a_whole_term() {
    judge_expiry_over_restarts(REGENT);
}

/// That release has fixed timeouts, and expires such a session by a call.
#[test]
#[ignore = "needs REGENT_WITH_SILENCES (.ci/before-release regent-upgrade)"]
fn an_earlier_recording_is_judged_once_all_services_are_upgraded() {
    judge_expiry_over_restarts(
        &env::var("REGENT_WITH_SILENCES").expect("REGENT_WITH_SILENCES is not set"),
    );
}

/// Records a cluster that runs this command, and judges it with the present one.
fn judge_expiry_over_restarts(binary: &str) {
    let mut cluster = Cluster::found_by(binary, &["--term", "1s", "--record"]);
    cluster.serve_all(&[]);
    let lead = cluster.spawn(0, &["lead", ROLE, "--", "sleep", "300"], "lead.log");
    cluster.await_text("lead.log", "leads");
    cluster.kill_computer(0);
    drop(lead);
    wait_for("the end of the term of node a", || {
        for node in 1..3 {
            cluster.serve(node, &[]);
        }
        thread::sleep(Duration::from_millis(800));
        cluster.services = Default::default();
        let logs = cluster.read("b.log") + &cluster.read("c.log");
        logs.contains("the term of node a ended without a renewal").then_some(())
    });
    cluster.binary = REGENT.into();
    let run = judge(&cluster, &["b", "c"]);
    assert!(exercised(&run, "SI8") > 0, "{run}");
}

/// Moves the folders of these nodes to the computer of node `a`, and judges the recordings. Returns the run, which has passed.
fn judge(cluster: &Cluster, others: &[&str]) -> Value {
    let judge = Path::new(REGENT).with_file_name("interregnum");
    assert!(judge.exists(), "the command `interregnum` is missing; test with --workspace");
    for node in others {
        fs::rename(cluster.path(node).join(node), cluster.path("a").join(node)).unwrap();
    }
    cluster.succeed(0, &["export", "../judged"]);
    let mut command = Command::new(judge);
    command
        .args(["judge", "judged", "--out", "report", "--format", "json"])
        .current_dir(cluster.path(""));
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}\n{}", text(&output.stdout), text(&output.stderr));
    serde_json::from_slice::<Value>(&output.stdout).unwrap()["runs"][0].take()
}

fn exercised(run: &Value, id: &str) -> u64 {
    let property =
        run["invariants"].as_array().unwrap().iter().find(|property| property["id"] == id);
    property.unwrap()["exercised"].as_u64().unwrap()
}
