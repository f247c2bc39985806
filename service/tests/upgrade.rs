//! A rolling upgrade. `REGENT_PREVIOUS` names the command of the previous release; without it, this one stands in.

use crate::support::{Cluster, REGENT, ROLE, is_running};
use std::path::PathBuf;
use std::time::Duration;
use std::{env, thread};

#[test]
fn a_program_runs_on_while_all_services_are_upgraded() {
    let previous = env::var_os("REGENT_PREVIOUS").map_or(REGENT.into(), PathBuf::from);
    let mut cluster = Cluster::found(&previous, &["--term", "4s"]);
    if !cluster.has_cgroups() {
        return;
    }
    cluster.serve_all(&[]);
    let first = cluster.lead_everywhere();
    // Only a session with thirty renewals is taken over.
    thread::sleep(Duration::from_secs(7));
    cluster.binary = REGENT.into();
    for node in 0..3 {
        cluster.serve(node, &[]);
        cluster.await_all_up(node);
        thread::sleep(Duration::from_secs(2));
    }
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
}
