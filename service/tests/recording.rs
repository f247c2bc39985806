//! A recorded failover, judged by the properties of `leadership`.

use crate::support::{Cluster, REGENT, ROLE, text};
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::Command;

#[test]
#[ignore = "needs cgroup v2"]
fn a_real_failover_is_judged_and_shown_on_a_page() {
    let judge = Path::new(REGENT).with_file_name("interregnum");
    assert!(judge.exists(), "the command `interregnum` is missing; test with --workspace");
    let mut cluster = Cluster::found(Path::new(REGENT), &["--term", "2s", "--record"]);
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
    (0..3).for_each(|node| cluster.kill_computer(node));
    drop(others);
    for node in ["b", "c"] {
        fs::rename(cluster.path(node).join(node), cluster.path("a").join(node)).unwrap();
    }
    assert!(cluster.succeed(0, &["export", "../judged"]).contains("role 1 is job"));

    let mut command = Command::new(judge);
    command
        .args(["judge", "judged", "--out", "report", "--format", "json"])
        .current_dir(cluster.path(""));
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}\n{}", text(&output.stdout), text(&output.stderr));
    let results: Value = serde_json::from_slice(&output.stdout).unwrap();
    let run = &results["runs"][0];
    let properties = run["invariants"].as_array().unwrap();
    let one_leader = properties.iter().find(|property| property["id"] == "SI1").unwrap();
    assert!(
        one_leader["exercised"].as_u64() > Some(0)
            && run["counts"]["elections"].as_u64() >= Some(5),
        "{run}"
    );
    assert!(cluster.read("report/index.html").contains("role 1 is job"));

    // Under another term, the machines do not send what was recorded.
    cluster.edit_settings(0, "term = \"2s\"", "term = \"3s\"");
    cluster.fail(0, &["export", "../forged"], 1, "behave differently");
}
