//! The service that real programs owe, and clients that die.

use super::*;

/// Returns a folder whose client first runs this line of the shell for each request. It can set `refuses`.
fn with_line(line: &str) -> Folder {
    let folder = Folder::with_client(SOUND);
    let script = include_str!("client.sh").replace(
        "    case $line in",
        &format!(
            "    refuses=; case $line in *'\"init\"'*) ;; *) {line} ;; esac
    case $refuses$line in
    yes*) reply='\"type\":\"error\",\"code\":11' ;;"
        ),
    );
    folder.write("client.sh", script);
    folder
}

fn with_set(fields: Value) -> Value {
    with(json!({ "settings": { "recovery": "2s" }, "workload": { "name": "set" } }), fields)
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_cluster_without_failover_fails_if_its_file_says_that_fewer_servers_are_enough() {
    let folder = with_line("getent hosts db-2 >/dev/null || refuses=yes");
    folder.edit("p.json", |file| file["servers"][0]["count"] = 3.into());
    let faults = json!([
        { "at": "0s", "unknown_name": {} },
        { "at": "500ms", "for": "3s", "crash": { "target": "db-2" } },
    ]);
    let scenario = with_set(json!({ "faults": faults }));
    assert_has(&folder.run_with(4, scenario.clone(), 0), "no failover was required of `db`");
    folder.edit("p.json", |file| file["servers"][0]["needs"] = 2.into());
    assert_has(&folder.run_with(4, scenario, 1), "no client was served for");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_cluster_that_recovers_only_for_a_moment_fails() {
    // Only the final reads name a server.
    let folder = with_line(
        r#"case $calm$line in *'"server"'*|1*) calm=1; count=$((count + 1)) ;; esac; [ "${count:-0}" -lt 6 ] || refuses=yes"#,
    );
    let output = folder.run_with(2, with_set(json!({ "duration": "1s" })), 1);
    assert_has(&output, "although the faults are over");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_client_may_die_only_after_a_fault() {
    let folder = with_line(
        "count=$((count + 1)); [ -e died ] || [ $count -lt 4 ] || { touch died; exit 7; }",
    );
    let output = folder.run_with(2, with_set(json!({ "duration": "3s" })), 1);
    assert_has(&output, "client-0 exits with status 7 before any fault");
    let crash = json!([{ "at": "1ms", "for": "10ms", "crash": { "target": "db" } }]);
    folder.run_with(2, with_set(json!({ "duration": "3s", "faults": crash })), 0);
}

#[test]
fn a_field_of_another_workload_gets_a_warning() {
    let scenario = json!({ "duration": "1s", "workload": { "name": "set", "lease": "1s" } });
    assert_has(&Folder::with_client(SOUND).run_with(2, scenario, 0), "`lease` has no effect");
}
