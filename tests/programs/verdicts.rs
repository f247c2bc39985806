//! Wrong servers that could pass in silence, and correct ones that could be blamed.

use super::commands::{calm, one_server, server, with_leaders};
use super::*;

/// Returns a line of a script that makes a false assertion.
fn violate(message: &str) -> String {
    let assertion = json!({
        "hit": true, "must_hit": true, "assert_type": "always", "display_type": "Always",
        "message": message, "id": message, "condition": false,
    });
    format!(
        "echo '{}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl",
        json!({ "antithesis_assert": assertion })
    )
}

fn crash_at(time: &str) -> Value {
    json!({ "faults": [{ "at": time, "for": "100ms", "crash": { "target": "db-0" } }] })
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_finding_has_a_plain_name_and_one_with_an_old_name_is_retried() {
    let script =
        format!("if [ -e started ]; then {}; fi; touch started", violate("GET /keys/../.."));
    let folder = one_server(&script, json!({}));
    folder.run_with(1, crash_at("100ms"), 1);
    let fuzz = "fuzz s.json --programs p.json --seeds 1 --reduction 0% --out f";
    folder.run_to(fuzz, 1);
    let finding = folder.only_entry("f/findings");
    let hash = finding.strip_prefix("f/findings/always-GET-keys-").unwrap();

    let path = folder.path();
    fs::create_dir(path.join("f/findings/always: GET ")).unwrap();
    let old_id = format!("always: GET /keys-{hash}");
    let file = format!("{finding}/finding.json");
    let text = fs::read_to_string(path.join(&file)).unwrap();
    folder.write(&file, text.replace(&format!("always-GET-keys-{hash}"), &old_id));
    fs::rename(path.join(&finding), path.join("f/findings").join(old_id)).unwrap();
    folder.run_with(1, calm(), 0);
    folder.run_to(fuzz, 1);
    assert!(path.join(finding).join("scenario.json").exists());
}

#[test]
fn no_assertion_or_report_is_lost() {
    let race = "echo 'WARNING: DATA RACE'; echo 'Write by main'; echo ==================";
    let library = json!({ "mounts": { "/usr/lib/libvoidstar.so": "/bin/sh" } });
    let preparation = json!({ "prepare": ["sh", "-c", violate("it is empty")] });
    for (script, fields, code, part) in [
        (race, json!({}), 1, "the race detector of Go"),
        (&format!("({race}) | sed 's/^/[db] /'"), json!({}), 1, "the race detector of Go"),
        ("printf loading; echo panic >&2; echo", json!({}), 1, "it is `panic`"),
        ("(sleep 0.1; printf loading; printf panic >&2) &", json!({}), 1, "it is `panic`"),
        ("", library, 2, "libvoidstar.so"),
        ("", preparation, 70, "preparation that violates `it is empty`"),
    ] {
        assert_has(&one_server(script, fields).run_with(1, calm(), code), part);
    }
}

#[test]
fn the_printed_log_has_all_lines_of_a_preparation() {
    let folder =
        one_server("", json!({ "prepare": ["sh", "-c", "echo the cause; seq 50; exit 4"] }));
    assert!(!folder.run_with(1, calm(), 70).contains("the cause"));
    let variables = [("INTERREGNUM_LOG", "1")];
    let printed = folder.run_with_variables("run s.json --programs p.json", &variables, 70);
    assert_has(&printed.stderr, "n0 preparation the cause");
}

#[test]
fn a_program_outside_the_folder_of_the_file_is_refused_with_advice() {
    let folder = one_server("", json!({}));
    fs::create_dir(folder.join("inner")).unwrap();
    fs::copy("/bin/sh", folder.join("outer")).unwrap();
    let server = json!({ "name": "db", "command": ["{here}/../outer"] });
    folder.write("inner/p.json", json!({ "version": 1, "servers": [server] }));
    let printed = folder.run_to("run --programs inner/p.json", 2);
    assert_has(&printed.stderr, "a node sees only the files inside `{here}`");
    let mounted = with(server, json!({ "mounts": { "/outer": "../outer" } }));
    folder.write("inner/p.json", json!({ "version": 1, "servers": [mounted] }));
    folder.run_to("scenario new s.json --programs inner/p.json", 0);

    // In a node, each further `..` stays at the root.
    fs::create_dir(folder.join("inner/deeper")).unwrap();
    let mounts = json!({ "/outer": "../../outer" });
    let server = json!({ "name": "db", "command": ["{here}/../../outer"], "mounts": mounts });
    folder.write("inner/deeper/p.json", json!({ "version": 1, "servers": [server] }));
    folder.run_to("scenario new deeper.json --programs inner/deeper/p.json", 0);
}

#[test]
fn all_patterns_see_lines_without_colours() {
    let script = r"printf '\033[1mleads\033[0m\n\033[1mfollows\033[0m\n'";
    let required = json!({ "unique": false, "required_within": "2s" });
    assert_has(&with_leaders(script, required).run_with(2, calm(), 1), "required: leader");
    let coloured = one_server(
        r"printf '\033[32mINFO\033[0m up\n'",
        json!({ "ready_when_prints": "^INFO up" }),
    );
    coloured.run_with(1, calm(), 0);
}

#[test]
fn a_leader_that_was_paused_must_step_down() {
    let pause = json!({ "duration": "3s", "faults": [{ "at": "1s", "for": "2s", "pause": { "target": "db-0" } }] });
    let rivals = "(sleep $((2 * {index})); echo leads; while sleep 1; do :; done) &";
    assert_has(&with_leaders(rivals, json!({})).run_with(2, pause.clone(), 1), "`leader` at once");
    let yielding = format!("{rivals}\n(sleep 4; [ {{index}} = 1 ] || echo follows) &");
    with_leaders(&yielding, json!({})).run_with(2, pause, 0);
}

#[test]
fn a_term_without_digits_may_be_a_mistake() {
    let script = "(sleep 0.{index}; echo leads; echo follows) &";
    assert_has(
        &with_leaders(script, json!({ "begins": "^(leads|rules)" })).run_with(2, calm(), 1),
        "`(?:`",
    );
    with_leaders(script, json!({ "begins": "^(?:leads|rules)" })).run_with(2, calm(), 0);
}

#[test]
fn a_fatal_signal_of_a_restarted_server_is_noted() {
    let script = "[ -e crashed ] || { touch crashed; kill -SEGV $$; }";
    let printed = one_server(script, json!({ "restarted": true })).run_with(1, calm(), 0);
    assert_has(&printed, "no failure only because it may be restarted");
}

#[test]
fn a_command_that_hangs_or_never_runs_is_no_pass() {
    let db = json!([server("db", "")]);
    let hanging = Folder::with_commands(
        db.clone(),
        &[("anytime_ask", "[ ! -e done ] || sleep 999; touch done")],
    );
    let start = |at| json!({ "at": at, "command": { "name": "anytime_ask" } });
    let twice = json!({ "duration": "1s", "faults": [start("100ms"), start("500ms")] });
    assert_has(&hanging.run_with(2, twice, 1), "does not end within 5s");

    let folder = Folder::with_commands(db, &[("finally.sh", "false"), ("finally_check", "true")]);
    assert_has(&folder.run_with(2, calm(), 3), "a prefix such as `finally_`");
    for (text, part) in [("#!/bin/sh\r\ntrue\r\n", "CRLF"), ("true\n", "`#!/bin/sh`")] {
        folder.write("c/finally_check", text);
        assert_has(&folder.run_with(2, calm(), 2), part);
    }
    fs::remove_file(folder.join("c/finally_check")).unwrap();
    std::os::unix::fs::symlink("/only/in/the/image", folder.join("c/finally_check")).unwrap();
    assert_has(&folder.run_with(2, calm(), 2), "is a link to `/only/in/the/image`");
}

#[test]
fn commands_find_ordinary_files_and_their_longest_break_counts() {
    let script =
        "cd $ANTITHESIS_OUTPUT_DIR; touch sdk.jsonl; sync sdk.jsonl; test -s $INTERREGNUM_HISTORY
        $ANTITHESIS_STOP_FAULTS 8; $ANTITHESIS_STOP_FAULTS 1";
    let folder = Folder::with_commands(
        json!([server("db", "")]),
        &[("first_a", script), ("finally_b", "true")],
    );
    assert_has(&folder.run_with(2, crash_at("3s"), 3), "had asked for a time without faults");
}

#[test]
fn a_preparation_keeps_links_holes_and_times() {
    let prepare = "echo 1 >a; ln a b; touch -d @1000 a; truncate -s 2G hole";
    let script = r#"[ a -ef b -a "$(stat -c %h:%Y a) $(stat -c %s:%b hole)" = "2:1000 2147483648:0" ] || echo panic"#;
    one_server(script, json!({ "prepare": ["sh", "-c", prepare] })).run_with(
        1,
        crash_at("100ms"),
        0,
    );
}

#[test]
fn a_new_scenario_has_the_workload_of_the_programs_file() {
    let folder = Folder::with_client(SOUND);
    folder.edit("p.json", |file| file["workload"] = json!("set"));
    folder.run_to("scenario new s.json --programs p.json", 0);
    assert_has(&folder.read("s.json"), r#""name": "set""#);
}

#[test]
fn the_story_shows_the_role_of_a_quiet_server_at_once() {
    let printed = with_leaders("(sleep 0.5; [ {index} = 0 ] || echo leads) &", json!({})).run_with(
        2,
        calm(),
        0,
    );
    assert_has(&printed, "0.50s db-1 leads");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_final_reads_do_not_wait_for_the_node_of_the_commands() {
    let folder = Folder::with_client(SOUND);
    fs::create_dir(folder.join("c")).unwrap();
    folder.write_command("first_nothing", "true");
    folder.edit("p.json", |file| file["commands"] = json!({ "folder": "c" }));
    folder.edit("power.json", |scenario| {
        scenario["cluster"]["nodes"] = 3.into();
        scenario["settings"]["recovery"] = "12s".into();
    });
    let printed = folder.run_to("run power.json --programs p.json --format json", 0);
    let results: Value = serde_json::from_str(&printed.stdout).unwrap();
    assert!(results["runs"][0]["virtual_ns"].as_u64().unwrap() < 10_000_000_000);
}

#[test]
fn a_scenario_without_a_workload_has_that_of_the_programs_file() {
    let folder = Folder::with_client(HASTY);
    folder.edit("p.json", |file| file["workload"] = json!("set"));
    folder.edit("power.json", |scenario| scenario["workload"] = json!({}));
    let printed = folder.run_to("run power.json --programs p.json --reduction 0%", 1);
    assert_has(&printed.stdout, "acknowledged elements are lost");
}

#[test]
fn a_failed_command_keeps_the_lines_that_a_child_prints_for_it() {
    let script = "(sleep 0.005; echo key 7 is lost) & exit 1";
    let folder = Folder::with_commands(json!([server("db", "")]), &[("finally_check", script)]);
    assert_has(&folder.run_with(2, calm(), 1), "key 7 is lost");
}

#[test]
fn the_lost_file_that_a_server_misses_comes_first_with_its_rule() {
    let script = "if [ -e /data/started ]; then [ -e /data/s.ibd ] || echo panic: s.ibd is missing
        else touch /data/started; sync; touch $(seq -f /tmp/%g 9) /data/s.ibd; fi";
    let target = json!({ "files": { "on": "db", "loses": [{ "path": "/**" }] } });
    let power =
        json!({ "faults": [{ "at": "100ms", "for": "10ms", "power_loss": { "target": target } }] });
    let printed = one_server(script, json!({})).run_with(1, power, 1);
    assert_has(&printed, "on db-0, the creation of `/data/s.ibd` is undone");
    assert_has(&printed, "`/data/s.ibd` was not synced. A new file");
    assert_has(&printed, "db-0 | panic: s.ibd is missing  ✘ this line is forbidden");
}

#[test]
fn a_campaign_begins_again_when_a_named_folder_changes() {
    let folder = one_server("cat {here}/app/*", json!({}));
    fs::create_dir(folder.join("app")).unwrap();
    folder.edit("p.json", |file| file["servers"][0]["env"] = json!({ "APP": "{here}/app" }));
    folder.write("app/text", "fine\n");
    folder.run_with(1, calm(), 0);
    let fuzz = "fuzz s.json --programs p.json --seeds 1 --reduction 0% --out f --resume";
    folder.run_to(fuzz, 0);
    folder.write("app/text", "panic\n");
    assert_has(&folder.run_to(fuzz, 1).stderr, "app/text has changed");
}

#[test]
fn shards_that_have_read_different_files_are_not_merged() {
    let folder = one_server("cd {here}; cat text; [ ! -e added ] || cat added", json!({}));
    folder.write("text", "old\n");
    folder.run_with(1, calm(), 0);
    let fuzz = |shard| {
        folder.run_to(
            &format!("fuzz s.json --programs p.json --seeds 2 --shard {shard}/2 --out f{shard}"),
            0,
        );
    };
    fuzz(0);
    fuzz(1);
    folder.run_to("report f0 f1 --out all", 0);
    folder.write("text", "new\n");
    fuzz(0);
    assert_has(&folder.run_to("report f0 f1 --out all", 3).stderr, "it ran another");
    fuzz(1);
    folder.run_to("report f0 f1 --out all", 0);
    folder.write("added", "more\n");
    fuzz(0);
    assert_has(&folder.run_to("report f0 f1 --out all", 3).stderr, "it ran another");
}

#[test]
fn a_crash_does_not_hide_a_failed_command_whose_child_lives_on() {
    let db = with(server("db", ""), json!({ "commands": { "folder": "{here}/c" } }));
    let folder = Folder::with_commands(json!([db]), &[]);
    fs::create_dir_all(folder.join("c")).unwrap();
    folder.write_command("check", "sleep 9 & exit 1");
    let mut scenario = crash_at("110ms");
    let command = json!({ "at": "100ms", "command": { "name": "check" } });
    scenario["faults"].as_array_mut().unwrap().push(command);
    assert_has(&folder.run_with(1, scenario, 1), "`command: check` violated");
}

#[test]
fn the_upgrade_of_one_kind_does_not_stand_for_that_of_another() {
    let fields = json!({ "upgrade": { "env": { "NEW": "1" } }, "never_prints": ["panic"] });
    let servers = ["db", "proxy"].map(|name| with(server(name, "echo hello"), fields.clone()));
    let printed = Folder::with_commands(json!(servers), &[]).run_with(2, crash_at("100ms"), 0);
    assert_has(&printed, "no node of `proxy` has run its upgrade");
    assert!(!printed.contains("no node of `db`"), "{printed}");
}
