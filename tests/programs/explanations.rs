//! What the terminal says about a failure of servers, and the runs that this costs.

use super::commands::{calm, one_server, server};
use super::*;

#[test]
fn the_story_follows_the_key_of_a_failure_and_leaves_other_servers_out() {
    let shop = server(
        "shop",
        "(sleep 0.2; echo 22:13:20 charged order-17; echo charged order-18) & [ -e old ] || touch old",
    );
    let servers =
        json!([shop, server("mail", "(while sleep 0.1; do echo error: no mail; done) &")]);
    let folder =
        Folder::with_commands(servers, &[("finally_check", "echo twice: order-17; false")]);
    let when = json!({ "seam": "print:order-18" });
    let crash = json!({ "at": "0s", "for": "10ms", "crash": { "target": "shop" }, "when": when });
    let printed = folder.run_with(3, json!({ "faults": [crash], "duration": "1s" }), 1);
    assert_has(&printed, "its last line is `twice: order-17`");
    assert_eq!(printed.matches("shop-0 | charged order-17").count(), 2, "{printed}");
    assert_has(&printed, "shop-0 | charged order-18");
    assert!(!printed.contains("no mail"), "{printed}");
}

#[test]
fn a_program_finishes_its_traceback() {
    let script = "echo 'Traceback (most recent call last):'; sleep 0.005; printf '\\033[31mZeroDivisionError\\n'";
    let app = with(server("app", script), json!({ "never_prints": ["Traceback"] }));
    let printed = Folder::with_commands(json!([app]), &[]).run_with(1, calm(), 1);
    assert_has(&printed, "`never prints` violated");
    assert_has(&printed, "app-0 | ZeroDivisionError");
}

#[test]
fn a_silent_server_is_told_with_its_wait() {
    let servers = json!([server("worker", "(sleep 0.1; echo takes a job) &")]);
    let folder = Folder::with_commands(servers, &[("eventually_done", "false")]);
    let printed = folder.run_with(2, calm(), 1);
    assert_has(&printed, "worker-0 prints nothing from here on");
    assert_has(&printed, "worker-0: the thread `sleep` waits since");
}

#[test]
fn a_server_that_cannot_start_again_is_told_with_its_error() {
    let script =
        "if [ -e started ]; then echo 'error: stale lock'; echo bye; exit 1; fi; touch started";
    let servers =
        json!([with(server("db", script), json!({ "restarted": true })), server("app", "")]);
    let folder = Folder::with_commands(servers, &[("eventually_done", "sleep 5; false")]);
    let crash = json!({ "at": "100ms", "for": "10ms", "crash": { "target": "db" } });
    let printed = folder.run_with(3, json!({ "faults": [crash] }), 1);
    assert_has(&printed, "db-0 | error: stale lock");
    assert_has(&printed, "db-0 exits with status 1, as it has done");
}

#[test]
fn a_file_that_was_already_removed_is_not_blamed() {
    let script = "if [ -e started ]; then echo panic; fi; touch started; sync; touch trial; rm trial; touch data";
    let folder = one_server(script, json!({}));
    let files = json!({ "files": { "on": "db", "loses": [{ "path": "trial" }] } });
    let power = json!({ "at": "100ms", "for": "10ms", "power_loss": { "target": files } });
    let printed = folder.run_with(1, json!({ "faults": [power] }), 1);
    assert_has(&printed, "the creation of `data` is undone");
}

#[test]
fn the_run_that_explains_a_failure_saves_its_files() {
    let folder = one_server("echo panic", json!({}));
    folder.run_with(1, calm(), 1);
    for options in
        ["run s.json --reduction 0% --out r", "replay s.json --quiet --out r2 --core db-0@0s"]
    {
        let printed = folder.run_to(&format!("{options} --programs p.json"), 1);
        assert_has(&printed.stderr, "the logs and files of the nodes");
    }
    let nodes = folder.only_entry("r/nodes");
    assert_has(
        &fs::read_to_string(folder.path().join(nodes).join("db-0/log.txt")).unwrap(),
        "panic",
    );
}

#[test]
fn a_report_keeps_the_logs_of_earlier_failures() {
    let folder = one_server("echo panic", json!({}));
    folder.run_with(1, calm(), 1);
    for seed in [1, 2, 2] {
        folder.run_to(
            &format!("run s.json --seed {seed} --programs p.json --reduction 0% --out r"),
            1,
        );
        folder.run_to("report r --programs p.json", 0);
    }
    let entries = fs::read_dir(folder.join("r/nodes")).unwrap();
    let mut kept = Vec::from_iter(entries.map(|entry| entry.unwrap().path()));
    kept.sort();
    assert_eq!(kept.len(), 2, "{kept:?}");
    for (seed, nodes) in (1..).zip(kept) {
        assert_has(&nodes.to_string_lossy(), &format!("/s-{seed:#x}-"));
        assert!(nodes.join("db-0/log.txt").exists());
    }
}

#[test]
fn the_original_run_is_explained_and_reported_before_its_reduction() {
    let script = "[ ! -e started ] || echo panic; touch started; sync";
    let folder = one_server(script, json!({}));
    let printed = folder.run_to("run --programs p.json --reduction 4% --out r", 1);
    let (early, _) = printed.stderr.split_once(": reduced to ").unwrap();
    assert_has(early, "db-0 | panic");
    assert_has(early, "index.html");
    assert!(!printed.stdout.contains("other seed"), "{}", printed.stdout);
}

#[test]
fn a_failure_is_explained_before_the_further_seeds_run() {
    let folder = one_server("echo panic", json!({}));
    let printed = folder.run_to("run --programs p.json --seeds 0..2 --reduction 0% --jobs 1", 1);
    let (early, _) = printed.stderr.split_once("failed  seed 0x1").unwrap();
    assert_has(early, "db-0 | panic");
}

#[test]
fn a_replay_says_first_that_the_program_has_changed() {
    let folder = one_server("cat {here}/text", json!({}));
    folder.write("text", "panic\n");
    let printed = folder.run_with(1, calm(), 1);
    let replay = printed.lines().find_map(|line| Some(line.split_once(" replay ")?.1)).unwrap();
    folder.write("text", "fine\n");
    let printed = folder.run_to(&format!("replay {replay} --programs p.json --quiet"), 2);
    assert_has(&printed.stderr, "the verdict that follows is that of the new run");
    assert_has(&printed.stdout, "passed");
}

#[test]
fn a_server_that_keeps_exiting_is_not_told_to_take_longer() {
    let db = with(server("db", "exit 3"), json!({ "restarted": true, "ready_within": "4s" }));
    let printed = Folder::with_commands(json!([db]), &[]).run_with(1, calm(), 1);
    assert_has(&printed, "and the last time it exits with status 3");
}

#[test]
fn a_link_that_the_node_cannot_follow_is_named() {
    let db = with(server("db", ""), json!({ "command": ["{here}/venv/python"] }));
    let folder = Folder::with_commands(json!([db]), &[]);
    let outside = Folder::with_commands(json!([]), &[("python", "")]);
    let target = outside.path().join("c/python");
    fs::create_dir(folder.join("venv")).unwrap();
    std::os::unix::fs::symlink(&target, folder.join("venv/python")).unwrap();
    let printed = folder.run_with(1, calm(), 70);
    assert_has(&printed, &format!("a link to `{}`", target.display()));
    assert_has(&printed, "`mounts`");
}

#[test]
fn a_mounted_module_of_python_keeps_the_time_that_its_bytecode_names() {
    let script = "cd {here}/app; echo times $(stat -c %Y compiled.py changed.py); exit 1";
    let folder = Folder::with_commands(json!([server("db", script)]), &[]);
    fs::create_dir_all(folder.join("app/__pycache__")).unwrap();
    for (name, seconds) in [("compiled", 0x4141_4141), ("changed", 0x4141_4142)] {
        folder.write(&format!("app/__pycache__/{name}.cpython-311.pyc"), "........AAAA....");
        let source = fs::File::create(folder.path().join(format!("app/{name}.py"))).unwrap();
        source
            .set_modified(std::time::UNIX_EPOCH + std::time::Duration::from_secs(seconds))
            .unwrap();
    }
    assert_has(&folder.run_with(1, calm(), 1), "times 1094795585 946684800");
}

#[test]
fn the_headline_quotes_the_line_that_reports_the_error() {
    for error in ["panic: wal is torn", "ERROR: wal is torn"] {
        let script = format!("echo '{error}'; echo 'Errors so far: 0'; echo bye; exit 1");
        let printed =
            Folder::with_commands(json!([server("db", &script)]), &[]).run_with(1, calm(), 1);
        assert_has(&printed, &format!("it has printed `{error}`"));
    }
}

#[test]
fn a_known_failure_sees_the_lines_of_a_program_unchanged() {
    let db = server("db", "echo peer n0 lost its lease; exit 1");
    let folder = Folder::with_commands(json!([db]), &[]);
    folder.edit("p.json", |file| file["known_failures"] = json!(["db-0 lost its lease"]));
    assert_has(&folder.run_with(1, calm(), 1), "has matched no failure");
    folder.edit("p.json", |file| file["known_failures"] = json!(["n0 lost its lease"]));
    assert_has(&folder.run_with(1, calm(), 3), "this failure is known: db-0 exits");
}

#[test]
fn a_node_that_the_calm_phase_does_not_heal_stays_down() {
    let servers = json!([with(server("db", ""), json!({ "count": 3, "needs": 2 }))]);
    let folder = Folder::with_commands(servers, &[("eventually_done", "false")]);
    let crash = json!({ "at": "100ms", "crash": { "target": "db-2" } });
    let fields = json!({ "duration": "1s", "faults": [crash], "calm": { "healed": [0, 1, 3] } });
    assert_has(&folder.run_with(4, fields, 1), "db-2 crashes, and stays down");
    let verbose = folder.run_to("run s.json --programs p.json --reduction 0% --verbose", 1).stdout;
    assert_has(&verbose, "crash on db-2, which stays down");
}

#[test]
fn a_hang_begins_at_the_last_success_and_blames_no_later_loss() {
    // After its first restart, the client fails each call.
    let script = r#"[ -e started ] && [ ! -e told ] && echo 'error: no session' >&2
        [ -e started ] && exec sh {here}/broken.sh; touch started; exec sh {here}/client.sh sync"#;
    let folder = Folder::with_client(&["sh", "-c", script]);
    let broken = include_str!("client.sh")
        .replace(r#""type":"add_ok""#, r#""type":"error","code":13,"text":"no session""#)
        .replace(
            r#""type":"read_ok","value":['${elements%,}']"#,
            r#""type":"error","code":13,"text":"no session""#,
        );
    folder.write("broken.sh", broken);
    let db = server("db", "(sleep 4; echo late >snapshot) &");
    folder.edit("p.json", |file| file["servers"] = json!([db]));
    let crash = json!({ "at": "300ms", "for": "10ms", "crash": { "target": "client" } });
    let files = json!({ "files": { "on": "db", "loses": [{ "path": "snapshot" }] } });
    let power = json!({ "at": "5s", "for": "10ms", "power_loss": { "target": files } });
    let fields = json!({
        "duration": "6s", "faults": [crash, power], "settings": { "recovery": "1s" }, "workload": { "name": "set" },
    });
    let printed = in_one_row(&folder.run_with(2, fields, 1));
    for part in
        ["no client is served from here on", "client-0 crashes", "client-0 | error: no session"]
    {
        assert_has(&printed, part);
    }
    let reply =
        regex_lite::Regex::new("client-0 gets the call .*?, and replies after .*?no session")
            .unwrap();
    assert!(reply.is_match(&printed), "{printed}");
    assert!(!printed.contains("snapshot") && !printed.contains("waits since"), "{printed}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_campaign_explains_a_failure_before_it_reduces_it() {
    let folder = one_server("echo panic", json!({}));
    let printed = folder.run_to("fuzz --programs p.json --seeds 1 --reduction 0% --out f", 1);
    assert_has(&printed.stderr, "db-0 | panic");
}

#[test]
fn a_lost_element_is_followed_from_its_write_to_the_read_that_lacks_it() {
    let folder = Folder::with_client(&["bash", "{here}/asking.sh"]);
    let ask =
        |line: &str| format!("exec 3<>/dev/tcp/db-0/7000; echo {line} >&3; read -r elements <&3");
    let client = include_str!("client.sh")
        .replace(
            r#"printf '%s,' "${element%%[,\}]*}" >> elements"#,
            &ask(r#""${element%%[,\}]*},""#),
        )
        .replace("read -r elements < elements", &ask(""));
    folder.write("asking.sh", client);
    folder.compile(include_str!("hasty_set.c"), &["-o", "set"]);
    let db = json!({ "name": "db", "count": 2, "command": ["{here}/set"], "ready_when_prints": "ready" });
    folder.edit("p.json", |file| file["servers"] = json!([db]));
    let files = json!({ "files": { "on": "db-0", "loses": [{ "path": "elements" }] } });
    let power = json!({ "at": "200ms", "for": "1us", "power_loss": { "target": files } });
    let fields = json!({
        "duration": "300ms", "faults": [power], "settings": { "recovery": "1s" }, "workload": { "name": "set" },
    });
    let story = folder.run_with(3, fields, 1);
    let pattern = regex_lite::Regex::new(r"db-0 gets (\d+) from client-0").unwrap();
    let element = &pattern.captures(&story).unwrap_or_else(|| panic!("{story}"))[1];
    assert_has(&story, "and writes it to `elements`; no sync follows before the node stops");
    assert_has(&story, &format!("has got an acknowledgement of {element}"));
    assert_has(&story, &format!("lacks {element}"));
    assert_has(&story, &format!("The text {element} never reaches db-1."));
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_hang_of_a_lock_begins_with_its_last_holder() {
    // Only the first client ever gets the lock, and only until its restart.
    let script = "[ ! -e started -a $(uname -n) = client-0 ] || export TAKEN=1; touch started; exec sh {here}/lock.sh";
    let folder = Folder::with_client(&["sh", "-c", script]);
    folder.edit("p.json", |file| file["client"]["count"] = json!(2));
    let cases = r#"*'"release"'*) reply='"type":"release_ok"' ;;
        *'"acquire"'*) reply='"type":"acquire_ok"'; [ -z "$TAKEN" ] || reply='"type":"error","code":11' ;;
        *'"add"'*)"#;
    folder.write("lock.sh", include_str!("client.sh").replace(r#"*'"add"'*)"#, cases));
    let crash = json!({ "at": "500ms", "for": "10ms", "crash": { "target": "client-0" } });
    let fields = json!({
        "duration": "1s", "faults": [crash], "settings": { "recovery": "1s" },
        "workload": { "name": "lock" },
    });
    let printed = folder.run_with(3, fields, 1);
    assert_has(&printed, "client-0 crashes");
    assert_has(&printed, "lock: the term of client-0 ends");
}

#[test]
fn the_stories_of_a_pass_and_of_a_failure_tell_the_chosen_lines() {
    let script = "echo idle; echo x >>starts; echo n0 begins for time $(wc -l <starts)";
    let fields = json!({ "story_lines": ["begins for"], "never_prints": ["^panic"] });
    let crash = json!({ "at": "1s", "for": "100ms", "crash": { "target": "db-0" } });
    let scenario = json!({ "duration": "9s", "faults": [crash] });
    let panic = "[ $(wc -l <starts) = 1 ] || (sleep 5; echo panic) &";
    for (rest, code) in [("", 0), (panic, 1)] {
        let db = with(server("db", &format!("{script}\n{rest}")), fields.clone());
        let printed = Folder::with_commands(json!([db]), &[]).run_with(1, scenario.clone(), code);
        assert_eq!(printed.matches("db-0 | n0 begins for time 2").count(), 1, "{printed}");
        assert!(code == 1 || !printed.contains("idle"), "{printed}");
    }
}

#[test]
fn a_node_that_resumes_just_before_the_failure_of_another_is_told() {
    let old = server("old", "(sleep 2; echo steps down) &");
    let new = server("new", "(sleep 6.2; echo panic) &");
    let new = with(new, json!({ "never_prints": ["^panic"] }));
    let pause = json!({ "at": "1s", "for": "5s", "pause": { "target": "old" } });
    let scenario = json!({ "faults": [pause], "duration": "7s" });
    let printed = Folder::with_commands(json!([old, new]), &[]).run_with(2, scenario, 1);
    assert_has(&printed, "old-0 resumes");
    assert_has(&printed, "old-0 | steps down");
}

#[test]
fn a_story_says_that_a_second_holder_of_a_role_is_paused() {
    let script = "(sleep $(({index} * 3)); echo leads; sleep 2; echo follows) &";
    let role = json!({ "begins": "^leads", "ends": "^follows", "unique": true });
    let db = with(server("db", script), json!({ "count": 2, "roles": { "master": role } }));
    let pause = json!({ "at": "1s", "for": "5s", "pause": { "target": "db-0" } });
    let scenario = json!({ "faults": [pause], "duration": "7s" });
    let printed = Folder::with_commands(json!([db]), &[]).run_with(2, scenario, 0);
    assert_has(
        &printed,
        "db-1 leads as master, after 2s without a leader, while db-0, which is paused, keeps the",
    );
}
