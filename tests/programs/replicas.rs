//! The final reads of `set` reach each replica of a real server.

use super::{Folder, assert_has};
use serde_json::json;

/// Takes the arguments of `replicated_set.c` for the servers and for the clients.
fn replicated_set(replica: &str, client: &str) -> Folder {
    let folder = Folder::new();
    folder.compile(include_str!("replicated_set.c"), &["-o", "set"]);
    let servers = json!({ "name": "db", "count": 2, "command": ["{here}/set", replica], "ready_when_prints": "ready" });
    let clients = json!({ "count": 2, "command": ["{here}/set", client] });
    folder.write("p.json", json!({ "version": 1, "servers": [servers], "client": clients }));
    let scenario = json!({
        "version": 1, "title": "The replica is down for a while", "system": "programs", "cluster": { "nodes": 4 },
        "settings": { "recovery": "5s" }, "workload": { "name": "set" }, "duration": "2s",
        "faults": [{ "at": "1s", "for": "900ms", "crash": { "target": { "node": 1 } } }],
    });
    folder.write("down.json", scenario);
    folder
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_loss_on_one_replica_fails_but_a_lag_passes() {
    let run = "run down.json --programs p.json --format json";
    for (client, read) in [("client", "that prefers n1 lacks"), ("older-client", "a read of n3")] {
        let failure = replicated_set("skipping", client).run_to(run, 1).stdout;
        assert_has(&failure, "acknowledged elements are lost for some reads");
        assert_has(&failure, read);
        let pass = replicated_set("lagging", client).run_to(run, 0).stdout;
        assert!(!pass.contains("may go unnoticed"), "{pass}");
    }
}

#[test]
fn the_result_says_so_if_the_final_reads_avoid_a_server() {
    let folder = replicated_set("skipping", "older-client");
    folder.edit("p.json", |file| file["client"]["count"] = json!(1));
    folder.edit("down.json", |scenario| scenario["cluster"]["nodes"] = json!(3));
    let pass = folder.run_to("run down.json --programs p.json --format json", 0).stdout;
    assert_has(&pass, "a loss on one server may go unnoticed");
}

#[test]
#[ignore = "takes minutes (.ci/nightly long-tests)"]
fn random_faults_fail_only_the_replica_that_skips_elements() {
    let run = "run --programs p.json --workload set --format json --seeds";
    replicated_set("skipping", "client").run_to(&format!("{run} 0..10"), 1);
    for replica in ["prompt", "lagging"] {
        let folder = replicated_set(replica, "client");
        // On a busy computer, one command for all seeds would reach its time limit.
        for first in (0..200).step_by(50) {
            folder.run_to(&format!("{run} {first}..{}", first + 50), 0);
        }
    }
}
