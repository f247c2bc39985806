//! A rolling upgrade. `REGENT_PREVIOUS` names the command of the release with fixed members, `REGENT_WITH_MEMBERS` that of
//! the first one that could change them, and `REGENT_WITH_COUNTS` that of the first one whose files have counts.

use crate::replacements::replace_under_kills;
use crate::support::{Cluster, REGENT, ROLE, is_running, number_in};
use std::env;

#[test]
#[ignore = "needs REGENT_PREVIOUS (.ci/before-release regent-upgrade)"]
fn a_program_runs_on_while_all_services_are_upgraded() {
    let previous = env::var("REGENT_PREVIOUS").expect("REGENT_PREVIOUS is not set");
    let lead_behind = |cluster: &Cluster, binary: &str, message: &str| {
        let lead = [
            "unshare",
            "--time",
            "--fork",
            "--boottime",
            "-30",
            binary,
            "lead",
            "other",
            "--",
            "true",
        ];
        assert_eq!(cluster.spawn_program(0, &lead, "behind.log").exit_code(), Some(69));
        cluster.await_text("behind.log", message);
    };
    let mut old = Cluster::found_on_disk(&previous, &["--term", "2s"]);
    old.serve_all(&[]);
    lead_behind(&old, REGENT, "upgrade the service");
    drop(old);
    let mut cluster = replace_all_services(&previous, false);
    lead_behind(&cluster, &previous, "`regent lead` must be upgraded");
    // That release would not read the journal.
    cluster.services[0] = None;
    cluster.binary = previous;
    cluster.fail(0, &["serve"], 1, "this folder is a copy");
}

#[test]
#[ignore = "needs REGENT_PREVIOUS (.ci/before-release regent-upgrade)"]
fn nodes_are_replaced_once_all_services_are_upgraded() {
    let previous = env::var("REGENT_PREVIOUS").expect("REGENT_PREVIOUS is not set");
    let mut cluster = Cluster::found_on_disk(&previous, &["--term", "1s"]);
    cluster.require_cgroups();
    cluster.serve_all(&[]);
    cluster.lead_everywhere();
    cluster.binary = REGENT.into();
    cluster.join(3);
    for (node, name) in ["a", "b", "c"].into_iter().enumerate() {
        // A node that cannot decode the change would stop the log.
        let refusal = format!("node {name} runs a release that cannot change the members");
        cluster.fail(3, &["members", &cluster.list(&[0, 1, 2, 3])], 1, &refusal);
        cluster.serve(node, &[]);
        cluster.await_all_up(node);
    }
    replace_under_kills(&mut cluster, number_in("REGENT_REPLACEMENTS", 4));
}

#[test]
#[ignore = "needs REGENT_PREVIOUS (.ci/before-release regent-upgrade)"]
fn an_old_lead_works_on_a_new_disk_once_all_services_are_upgraded() {
    let mut cluster = Cluster::start("2s");
    cluster.join(2);
    cluster.set_members(&[0, 1, 2]);
    cluster.binary = env::var("REGENT_PREVIOUS").expect("REGENT_PREVIOUS is not set");
    assert_eq!(cluster.succeed(2, &["lead", ROLE, "--", "echo", "leading"]), "leading\n");
}

#[test]
#[ignore = "needs REGENT_WITH_MEMBERS (.ci/before-release regent-upgrade)"]
fn after_a_change_of_members_a_program_runs_on_while_all_services_are_upgraded() {
    let previous = env::var("REGENT_WITH_MEMBERS").expect("REGENT_WITH_MEMBERS is not set");
    let mut cluster = replace_all_services(&previous, true);
    // That release would write files without their counts. It refuses the folder, and does it no harm.
    cluster.services = Default::default();
    cluster.binary = previous.clone();
    cluster.fail(0, &["serve"], 1, "this folder is a copy");
    cluster.binary = REGENT.into();
    cluster.succeed(0, &["serve", "--check"]);
    // It may run a new generation, which can be upgraded again.
    cluster.succeed(0, &["init", "--again", "--nodes", &cluster.list(&[0])]);
    for binary in [&previous, REGENT] {
        cluster.binary = binary.into();
        cluster.serve(0, &[]);
        cluster.next_epoch(0);
    }
}

#[test]
#[ignore = "needs REGENT_WITH_COUNTS (.ci/before-release regent-upgrade)"]
fn files_with_counts_stay_valid_while_all_services_are_upgraded() {
    let previous = env::var("REGENT_WITH_COUNTS").expect("REGENT_WITH_COUNTS is not set");
    replace_all_services(&previous, true);
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_program_runs_on_while_all_services_are_restarted() {
    replace_all_services(REGENT, false);
}

/// Starts a cluster with the command `previous`, and replaces its services one by one with those of this version.
fn replace_all_services(previous: &str, replaces_c: bool) -> Cluster {
    let mut cluster = Cluster::found_on_disk(previous, &["--term", "4s"]);
    cluster.require_cgroups();
    cluster.serve_all(&[]);
    if replaces_c {
        cluster.join(2);
        cluster.set_members(&[0, 1, 2]);
    }
    let first = cluster.lead_everywhere();
    cluster.binary = REGENT.into();
    for node in 0..3 {
        cluster.succeed(node, &["serve", "--check"]);
        cluster.succeed(node, &["status", "--wait-restartable", "--timeout", "1m"]);
        cluster.serve(node, &[]);
    }
    cluster.succeed(2, &["status", "--wait-restartable", "--timeout", "1m"]);
    assert_eq!(cluster.starts(), [first]);
    assert!(is_running(first.main));
    // An old `regent lead` hands the role to a new one, and gets it back.
    cluster.leads[1] = None;
    cluster.await_waiting(1);
    cluster.lead(1);
    for (target, node) in [("b", 1), ("a", 0)] {
        cluster.await_waiting(2);
        let epoch = cluster.starts().pop().unwrap().epoch;
        cluster.succeed(2, &["move", ROLE, target]);
        assert_eq!(cluster.await_start_after(epoch).node, node);
    }
    cluster.assert_one_at_a_time();
    cluster
}
