//! The fields that set a failure aside. Each test fails without its field, and the result names what was spared.

use super::commands::{calm, server};
use super::*;

/// Returns a server that fails in its second life, if this test of the shell is true then.
fn fragile(first_life: &str, is_broken: &str) -> Value {
    let script = format!(
        "if [ -e /data/started ]; then if {is_broken}; then echo panic: broken; fi
        else touch /data/started; sync; {first_life}; fi"
    );
    with(server("db", &script), json!({ "never_prints": ["^panic"] }))
}

fn total_power_failure() -> Value {
    let target = json!({ "files": { "on": "db", "loses": [{ "path": "/**" }] } });
    json!({ "faults": [{ "at": "100ms", "for": "10ms", "power_loss": { "target": target } }] })
}

#[test]
fn random_faults_spare_a_kind_but_listed_ones_hit_it() {
    let folder = Folder::with_commands(json!([fragile("true", "true"), server("app", "")]), &[]);
    let crashes = json!({ "chaos": { "for": "20s", "kinds": ["crash"], "exact": true } });
    let hint = "If `db` is not under test, its field `spared_from`";
    assert!(!folder.run_with(2, crashes.clone(), 1).contains(hint), "a check of `db` has failed");
    let exits = server("db", "if [ -e /data/started ]; then exit 3; fi; touch /data/started; sync");
    let helper = Folder::with_commands(json!([exits, server("app", "")]), &[]);
    assert_has(&helper.run_with(2, crashes.clone(), 1), hint);

    folder.edit("p.json", |file| file["servers"][0]["spared_from"] = json!(["crash"]));
    assert_has(
        &folder.run_with(2, crashes, 0),
        "`db` was spared from random faults of the kinds `crash`",
    );
    folder.edit("p.json", |file| file["servers"][0]["spared_from"] = json!("all"));
    folder.run_with(2, total_power_failure(), 1);
    folder.edit("p.json", |file| file["servers"][0]["spared_from"] = json!(["crush"]));
    assert_has(&folder.run_with(2, calm(), 2), "did you mean `crash`");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_faults_spare_the_links_of_a_kind() {
    let listener = "exec /usr/bin/python3 -Sc 'import socket
server = socket.create_server((\"\", 80)); print(\"ready\", flush=True)
while True: server.accept()[0].close()'";
    let caller =
        "(while sleep 0.2; do timeout 0.5 bash -c ': </dev/tcp/mock-0/80' || echo panic; done) &";
    let caller =
        with(server("app", caller), json!({ "never_prints": ["^panic"], "waits_for": ["mock"] }));
    let folder =
        Folder::with_commands(json!([server("mock", listener), caller, server("other", "")]), &[]);
    let cuts =
        json!({ "chaos": { "for": "20s", "kinds": ["partition", "loss", "clog"], "exact": true } });
    folder.run_with(3, cuts.clone(), 1);
    folder.edit("p.json", |file| file["servers"][0]["spared_from"] = json!("all"));
    // No other link has traffic.
    assert_has(&folder.run_with(3, cuts, 3), "no random fault had an effect");
}

#[test]
fn a_power_failure_keeps_durable_files_even_after_a_rename() {
    let writes = "mkdir /data/x; echo 1 >/data/new; mv /data/new /data/VERSION; echo 1 >/data/log";
    let db = fragile(writes, "[ ! -s /data/VERSION -o -s /data/log ]");
    let folder = Folder::with_commands(json!([db]), &[]);
    let printed = folder.run_with(1, total_power_failure(), 1);
    assert_has(&printed, "add the file to `durable_files` of the server `db`");

    folder.edit("p.json", |file| file["servers"][0]["durable_files"] = json!(["VERSION", "typo/"]));
    let printed = folder.run_with(1, total_power_failure(), 0);
    assert_has(&printed, "no power failure could damage the files `VERSION` of `db`");
    assert_has(
        &printed,
        "the pattern `typo/` in `durable_files` of `db` has matched no changed file",
    );
}

#[test]
fn a_durable_file_does_not_protect_the_next_file_with_its_former_name() {
    let writes = "cd /data; echo 1 >new; mv new VERSION; echo 2 >new; mv new state; sync /data";
    let db = with(fragile(writes, "[ ! -s /data/state ]"), json!({ "durable_files": ["VERSION"] }));
    Folder::with_commands(json!([db]), &[]).run_with(1, total_power_failure(), 1);
}

#[test]
fn a_cluster_settles_and_is_synced_before_the_faults() {
    let db = fragile("(sleep 0.05; echo 1 >/data/id) & true", "[ ! -s /data/id ]");
    let folder = Folder::with_commands(json!([db]), &[]);
    folder.run_with(1, total_power_failure(), 1);
    folder.edit("p.json", |file| file["settles_for"] = json!("1s"));
    assert_has(&folder.run_with(1, total_power_failure(), 0), "no fault hit the first 1s");
}

#[test]
fn a_known_failure_is_inconclusive_and_hides_no_other() {
    let folder = Folder::with_commands(json!([fragile("true", "true")]), &[]);
    folder.edit("p.json", |file| file["known_failures"] = json!(["db-0 prints .*broken", "typo"]));
    let printed = folder.run_with(1, total_power_failure(), 3);
    assert_has(&printed, "The known failure `db-0 prints .*broken` has ended 1 run");
    assert_has(&printed, "The pattern `typo` of `known_failures` has matched no failure");
    folder.run_to("run s.json --programs p.json --seeds 3", 3);

    folder.edit("p.json", |file| file["known_failures"] = json!(["typo"]));
    assert_has(&folder.run_with(1, total_power_failure(), 1), "has matched no failure");
    folder.edit("p.json", |file| file["known_failures"] = json!(["."]));
    assert_has(&folder.run_with(1, calm(), 2), "matches every failure");
}

#[test]
fn a_range_passes_if_few_of_its_runs_have_a_known_failure() {
    let script = "[ $(od -An -N1 -tu1 /dev/urandom) -gt 63 ] || echo panic";
    let db = with(server("db", script), json!({ "never_prints": ["^panic"] }));
    let folder = Folder::with_commands(json!([db]), &[]);
    folder.edit("p.json", |file| file["known_failures"] = json!(["panic"]));
    let printed = folder.run_to("run --programs p.json --no-faults --seeds 12 --out r", 0);
    assert_has(&printed.stdout, "this failure is known: db-0 prints a line with");
    let junit = folder.read("r/junit.xml");
    assert!(!junit.contains("<failure"), "{junit}");
    assert_has(&junit, "The known failure `panic` has ended");
    assert_has(&printed.stdout, "The known failure `panic` has ended");
}

#[test]
fn a_power_failure_keeps_a_durable_file_whose_folder_was_renamed_or_that_was_linked() {
    for writes in [
        "mkdir /data/new; echo 1 >/data/new/VERSION; mv /data/new /data/db",
        "mkdir /data/db; echo 1 >/data/new; ln /data/new /data/db/VERSION",
    ] {
        let folder =
            Folder::with_commands(json!([fragile(writes, "[ ! -s /data/db/VERSION ]")]), &[]);
        folder.run_with(1, total_power_failure(), 1);
        folder.edit("p.json", |file| file["servers"][0]["durable_files"] = json!(["db/VERSION"]));
        assert_has(&folder.run_with(1, total_power_failure(), 0), "no power failure could damage");
    }
}

#[test]
fn a_known_crash_of_a_child_does_not_hide_that_of_another_one() {
    let crashing =
        |name, delay| server(name, &format!("(sleep {delay}; sh -c 'kill -SEGV $$'; true) &"));
    let folder = Folder::with_commands(json!([crashing("app", 0.1), crashing("db", 0.2)]), &[]);
    folder.edit("p.json", |file| file["known_failures"] = json!(["app-0 loses"]));
    assert_has(&folder.run_with(2, calm(), 1), "db-0 loses its process");
    folder.edit("p.json", |file| file["known_failures"] = json!(["app-0 loses", "db-0 loses"]));
    folder.run_with(2, calm(), 3);
}

#[test]
fn a_kind_that_is_spared_from_loss_still_gets_sigterm() {
    let script = "trap 'exit 101' TERM; echo ready; sleep 9999 & wait";
    let db = with(server("db", script), json!({ "spared_from": ["loss"] }));
    let folder = Folder::with_commands(json!([db, server("app", "")]), &[]);
    let signals = json!({ "chaos": { "for": "20s", "kinds": ["signal-term"], "exact": true } });
    assert_has(&folder.run_with(2, signals, 1), "db-0 exits with status 101");
}
