//! Commands, checks of lines, and the order of starts, with servers in the language of the shell.

use super::*;
use std::os::unix::fs::PermissionsExt;

pub(super) fn server(name: &str, script: &str) -> Value {
    let script = format!("{script}\necho ready; exec sleep 10000");
    json!({ "name": name, "command": ["sh", "-c", script], "ready_when_prints": "^ready" })
}

/// Returns a folder with the server `db`, which must not print `panic`.
pub(super) fn one_server(script: &str, fields: Value) -> Folder {
    let db = with(server("db", script), json!({ "never_prints": ["^panic"] }));
    Folder::with_commands(json!([with(db, fields)]), &[])
}

impl Folder {
    /// Writes `p.json` without a client, and the commands into the folder `c`.
    pub(super) fn with_commands(servers: Value, commands: &[(&str, &str)]) -> Self {
        let folder = Self::new();
        let mut file = json!({ "version": 1, "servers": servers });
        fs::create_dir(folder.join("c")).unwrap();
        for (name, script) in commands {
            folder.write_command(name, script);
            file["commands"] = json!({ "folder": "{here}/c", "ends_within": "5s" });
        }
        folder.write("p.json", file);
        folder
    }

    pub(super) fn write_command(&self, name: &str, script: &str) {
        self.write(&format!("c/{name}"), format!("#!/bin/sh\nset -e\n{script}\n"));
        let path = self.join("c").join(name);
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs a scenario with these further fields, and returns the output.
    #[track_caller]
    pub(super) fn run_with(&self, nodes: u8, fields: Value, code: i32) -> String {
        let scenario = json!({ "version": 1, "title": "t", "system": "programs", "cluster": { "nodes": nodes } });
        self.write("s.json", with(scenario, fields));
        let printed = self.run_to("run s.json --programs p.json --reduction 0%", code);
        printed.stdout + &printed.stderr
    }
}

fn only_commands() -> Value {
    json!({ "chaos": { "for": "3s", "kinds": ["command"], "exact": true } })
}

pub(super) fn calm() -> Value {
    json!({ "duration": "1s" })
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn each_prefix_has_its_time_and_faults_spare_the_memory_of_commands() {
    let folder = Folder::with_commands(
        json!([server("db", "")]),
        &[
            ("first_mark", "mkdir running; echo first >order"),
            (
                "parallel_driver_a",
                "test ! -e alone; touch running/$$; sleep 1; rm running/$$; echo p >>order",
            ),
            (
                "serial_driver_b",
                "mkdir alone; rmdir running; sleep 1; mkdir running; rmdir alone; echo s >>order",
            ),
            ("anytime_c", "grep -q first order"),
            ("eventually_d", "rmdir running; echo eventually >>order"),
            ("finally_e", "test $(sort -u order | tr -d '\\n') = eventuallyfirstps"),
            ("helper_never", "false"),
            ("only_listed", "false"),
        ],
    );
    folder.run_with(2, json!({ "chaos": { "for": "20s", "kinds": ["power-loss"] } }), 0);
    let printed =
        folder.run_to("run s.json --programs p.json --seeds 0..3 --verify --format json", 0);
    let results: Value = serde_json::from_str(&printed.stdout).unwrap();
    for run in results["runs"].as_array().unwrap() {
        let count = |name: &str| {
            let mut properties = run["invariants"].as_array().unwrap().iter();
            properties.find(|it| it["id"] == format!("command: {name}")).unwrap()["exercised"]
                .as_u64()
                .unwrap()
        };
        assert_eq!(
            ["first_mark", "eventually_d", "finally_e", "only_listed"].map(count),
            [1, 1, 1, 0]
        );
        assert!(
            ["parallel_driver_a", "serial_driver_b", "anytime_c"]
                .map(count)
                .iter()
                .all(|count| *count > 0)
        );
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_failed_command_shows_its_last_lines_and_the_reduction_drops_the_others() {
    let folder = Folder::with_commands(
        json!([server("db", "")]),
        &[
            ("parallel_driver_idle", "true"),
            ("parallel_driver_spoil", "touch spoiled"),
            ("finally_check", "test ! -e spoiled || { echo it is spoiled; exit 3; }"),
        ],
    );
    let printed = folder.run_to("run --programs p.json --out report", 1).stdout;
    for part in ["command: finally_check", "exits with status 3", "it is spoiled"] {
        assert_has(&printed, part);
    }
    let reduced = folder.only_entry("report/regressions");
    folder.run_to(&format!("run {reduced} --programs p.json --reduction 0%"), 1);
    let path = folder.path().join(reduced);
    let path = path.read_dir().map_or(path.clone(), |mut it| it.next().unwrap().unwrap().path());
    let reduced: Value = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
    let names = Vec::from_iter(
        reduced["faults"].as_array().unwrap().iter().map(|it| &it["command"]["name"]),
    );
    assert_eq!(names, ["parallel_driver_spoil"]);
}

#[test]
fn a_command_that_never_ends_meets_its_limit() {
    let last =
        Folder::with_commands(json!([server("db", "")]), &[("eventually_hang", "sleep 999")]);
    assert_has(&last.run_with(2, calm(), 1), "does not end within 5s");
    let commands = [("singleton_driver_hang", "sleep 999"), ("finally_check", "true")];
    let driver = Folder::with_commands(json!([server("db", "")]), &commands);
    assert_has(&driver.run_with(2, only_commands(), 3), "no `finally_` command ran");
    assert_has(&driver.run_with(2, calm(), 3), "no driver has run");
}

#[test]
fn a_scenario_starts_a_command_of_a_server_by_its_name() {
    let db = with(server("db", "touch data"), json!({ "commands": { "folder": "{here}/c" } }));
    let folder = Folder::with_commands(json!([db]), &[]);
    folder.write_command("erase", "rm data");
    folder.write_command("finally_has_data", "test -e data");
    folder.run_with(1, calm(), 0);
    let start = |name| json!({ "faults": [{ "at": "1s", "command": { "name": name } }] });
    assert_has(&folder.run_with(1, start("erase"), 1), "the command `erase` on db-0");
    assert_has(&folder.run_with(1, start("/bin/erase"), 2), "no folder of commands has");
    assert_has(&folder.run_with(1, start("finally_has_data"), 2), "runs by itself");
}

#[test]
fn commands_wait_for_their_entry_point_and_can_stop_the_faults() {
    let db = with(server("db", ""), json!({ "host_names": ["etcd{index}"] }));
    let folder = Folder::with_commands(
        json!([db]),
        &[
            ("first_look", "test -e started; getent hosts etcd0"),
            ("rest", "$ANTITHESIS_STOP_FAULTS 2"),
        ],
    );
    let entry = r#"sleep 5; touch started; echo '{"antithesis_setup": {"status": "complete"}}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; sleep 999"#;
    folder.edit("p.json", |file| file["commands"]["command"] = json!(["sh", "-c", entry]));
    let crash = |at| json!({ "at": at, "for": "9s", "dice": 1, "crash": { "target": "db" } });
    let faults = json!([crash("1s"), { "at": "2s", "command": { "name": "rest" } }, crash("3s"), crash("5s")]);
    folder.run_with(2, json!({ "faults": faults }), 0);
    let trace = folder.run_to("replay s.json --programs p.json --seed 1 --format json", 0).stdout;
    let mut starts = Vec::new();
    for line in trace.lines().filter(|line| line.contains("prints `ready`")) {
        starts.push(
            serde_json::from_str::<Value>(line).unwrap()["at_ns"].as_u64().unwrap() / 1_000_000_000,
        );
    }
    assert_eq!(starts, [0, 7, 19]);
}

#[test]
fn a_preparation_is_durable_and_kinds_start_in_their_order() {
    let prepare =
        json!({ "prepare": ["sh", "-c", "mkdir -m 700 d; head -c 9 /dev/urandom | od >d/secret"] });
    let first = with(
        server("first", "test $(stat -c %a d) = 700 || exit; cat d/secret || exit; sleep 2"),
        prepare,
    );
    let second = with(
        server("second", "test $(date +%s) -ge 1700000002 || exit"),
        json!({ "waits_for": ["first"] }),
    );
    let late = with(
        server("late", "echo too late"),
        json!({ "starts_after": "2s", "never_prints": ["too late"] }),
    );
    let folder = Folder::with_commands(json!([first, second, late]), &[]);
    let power_loss =
        json!([{ "at": "0s", "for": "1s", "dice": 1, "power_loss": { "target": "first" } }]);
    let printed = folder.run_with(3, json!({ "faults": power_loss }), 1);
    assert_has(&printed, "late-0 prints a line with `too late`");
    assert_has(&printed, "at 4.");
    folder.edit("p.json", |file| {
        file["servers"][0]["prepare"] = json!(["sh", "-c", "echo no space; exit 4"])
    });
    let printed = folder.run_with(3, calm(), 70);
    assert_has(&printed, "preparation that exits with status 4");
    assert_has(&printed, "no space");
    folder.edit("p.json", |file| file["servers"][1]["waits_for"] = json!(["late"]));
    assert_has(&folder.run_with(3, calm(), 2), "neither an earlier kind nor a command");
}

#[test]
fn a_command_replaces_a_member() {
    let old = with(
        server("old", "(while sleep 1; do date +%s; done) &"),
        json!({ "leaves_with": "replace", "never_prints": ["1700000004"] }),
    );
    let new = with(
        server("new", "date +%s"),
        json!({ "waits_for": ["replace"], "never_prints": ["170000000[01]"] }),
    );
    let folder = Folder::with_commands(json!([old, new]), &[("replace", "sleep 1")]);
    let replace =
        json!({ "duration": "6s", "faults": [{ "at": "1s", "command": { "name": "replace" } }] });
    folder.run_with(3, replace.clone(), 0);
    assert_has(&folder.run_with(3, json!({ "duration": "6s" }), 1), "old-0 prints a line");
    folder.edit("p.json", |file| file["servers"][1]["never_prints"] = json!(["ready"]));
    assert_has(&folder.run_with(3, replace, 1), "new-0 prints a line");
}

pub(super) fn with_leaders(script: &str, role: Value) -> Folder {
    let role = with(json!({ "begins": "^leads", "ends": "^follows", "unique": true }), role);
    Folder::with_commands(
        json!([with(server("db", script), json!({ "count": 2, "roles": { "leader": role } }))]),
        &[],
    )
}

#[test]
fn a_unique_role_has_one_holder_in_each_term() {
    let with_term = json!({ "begins": r"^leads in (\d+)" });
    with_leaders("echo leads in {index}", with_term.clone()).run_with(2, calm(), 0);
    let twice = with_leaders(
        "sleep {index}; echo leads in {index}; echo leads in 7; echo follows",
        with_term.clone(),
    );
    assert_has(&twice.run_with(2, calm(), 1), "db-0 and db-1 both have the role `leader` with `7`");
    assert_has(&with_leaders("", with_term).run_with(2, calm(), 3), "no line matched `begins`");
}

#[test]
fn a_unique_role_without_terms_has_one_running_holder() {
    let turns = |length| {
        format!("(sleep $((1 + 2 * {{index}})); echo leads; sleep {length}; echo follows) &")
    };
    let pause = json!({ "faults": [{ "at": "1500ms", "for": "2s", "pause": { "target": { "node": 0 } } }] });
    with_leaders(&turns(1), json!({})).run_with(2, pause, 0);
    assert_has(&with_leaders(&turns(3), json!({})).run_with(2, calm(), 1), "`leader` at once");
}

#[test]
fn a_role_can_be_required_after_the_faults() {
    let required = json!({ "unique": false, "required_within": "2s" });
    with_leaders("echo leads", required.clone()).run_with(2, calm(), 0);
    assert_has(
        &with_leaders("echo leads; echo follows", required).run_with(2, calm(), 1),
        "required: leader",
    );
}

#[test]
fn a_file_without_checks_is_inconclusive() {
    let folder = Folder::with_commands(json!([server("db", "")]), &[]);
    assert_has(
        &folder.run_to("run --programs p.json --further-faults clock-step", 3).stdout,
        "nothing checks the servers",
    );
    assert_has(&folder.run_to("run --programs p.json --workload set", 2).stderr, "needs a client");
}

#[test]
fn a_file_can_name_an_upgrade_and_planted_bugs() {
    let fields = json!({
        "never_prints": ["broken"],
        "upgrade": { "env": { "NEWS": "upgraded" } },
        "planted_bugs": { "breaks": { "env": { "NEWS": "broken" } } },
    });
    let folder = Folder::with_commands(json!([with(server("db", "echo $NEWS"), fields)]), &[]);
    assert_has(&folder.run_to("audit --programs p.json --seeds 2", 0).stdout, "breaks");
    folder.edit("p.json", |file| file["servers"][0]["never_prints"] = json!(["upgraded"]));
    folder.run_with(1, calm(), 0);
    folder.run_with(
        1,
        json!({ "faults": [{ "at": "1s", "for": "1s", "crash": { "target": "db" } }] }),
        1,
    );
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_last_command_can_judge_the_history_of_the_workload() {
    let folder = Folder::with_client(SOUND);
    fs::create_dir(folder.join("c")).unwrap();
    folder.write_command("finally_judge", r#"! grep '"type":"ok","f":"add"' $INTERREGNUM_HISTORY"#);
    folder.edit("p.json", |file| file["commands"] = json!({ "folder": "c" }));
    folder.edit("power.json", |scenario| scenario["cluster"]["nodes"] = 3.into());
    let printed = folder.run_to("run power.json --programs p.json --out report --reduction 0%", 1);
    assert_has(&printed.stdout, "command: finally_judge");
    let saved = folder.path().join(folder.only_entry("report/nodes")).join("history.json");
    let history: Value = serde_json::from_slice(&fs::read(saved).unwrap()).unwrap();
    assert_eq!([&history[0]["type"], &history[1]["type"]], ["invoke", "ok"]);
}

fn listed(commands: &[(&str, &str)]) -> Value {
    let faults = commands.iter().map(|(at, name)| json!({ "at": at, "command": { "name": name } }));
    json!({ "duration": "3s", "faults": Vec::from_iter(faults) })
}

#[test]
fn a_listed_command_that_hangs_or_waits_is_no_pass() {
    let folder = Folder::with_commands(
        json!([server("db", "")]),
        &[("hang", "sleep 999"), ("parallel_driver_a", "sleep 4"), ("serial_driver_b", "exit 1")],
    );
    assert_has(&folder.run_with(2, listed(&[("1s", "hang")]), 1), "does not end within 5s");
    let drivers = listed(&[("1s", "parallel_driver_a"), ("2s", "serial_driver_b")]);
    assert_has(&folder.run_with(2, drivers, 1), "command: serial_driver_b");
}

#[test]
fn a_preparation_changes_first_files_and_an_upgrade_replaces_them() {
    let script = "test $(stat -c %a key) = 400 -a -e new -a ! -e old || exit; cat conf";
    let fields = json!({
        "files": { "key": "", "old": "", "conf": "first\n" },
        "prepare": ["sh", "-c", "chmod 400 key; mv old new; echo prepared >>conf"],
        "upgrade": { "files": { "conf": "upgraded\n" } },
        "never_prints": ["upgraded"],
    });
    let folder = Folder::with_commands(json!([with(server("db", script), fields)]), &[]);
    assert_has(&folder.run_with(1, calm(), 0), "no node of `db` has run its upgrade");
    let crash = json!({ "at": "100ms", "for": "100ms", "crash": { "target": "db-0" } });
    assert_has(&folder.run_with(1, json!({ "faults": [crash] }), 1), "it is `upgraded`");
}

#[test]
fn a_server_that_never_starts_is_no_pass_and_runs_no_commands() {
    let late = json!({ "starts_after": "1h", "commands": { "folder": "{here}/c" } });
    let servers = json!([server("db", ""), with(server("late", ""), late)]);
    let folder = Folder::with_commands(servers, &[("finally_check", "hostname | grep -v late")]);
    assert_has(&folder.run_with(3, calm(), 3), "late-0 never started");
}

#[test]
fn a_server_that_waits_for_an_unused_command_is_no_pass() {
    let late = with(server("late", ""), json!({ "waits_for": ["join"] }));
    let commands = [("join", "true"), ("finally_check", "true")];
    let folder = Folder::with_commands(json!([server("db", ""), late]), &commands);
    assert_has(&folder.run_with(3, calm(), 3), "late-0 never started, because it waits for `join`");
    let join = json!({ "at": "100ms", "command": { "name": "join" } });
    folder.run_with(3, json!({ "faults": [join] }), 0);
}

#[test]
fn a_role_that_one_kind_calls_unique_is_unique_among_all_kinds() {
    let kind = |name, is_unique: bool| {
        let role = json!({ "begins": r"leads (\d)", "ends": "follows", "unique": is_unique });
        with(server(name, "echo leads 1"), json!({ "roles": { "leader": role } }))
    };
    let folder = Folder::with_commands(json!([kind("east", true), kind("west", false)]), &[]);
    assert_has(&folder.run_with(2, calm(), 1), "both have the role");
}

#[test]
fn an_unhealed_holder_of_a_required_role_counts_unless_it_is_cut_off() {
    let role = json!({ "begins": "leads 2", "ends": "follows", "required_within": "2s" });
    let fields = json!({ "count": 3, "needs": 2, "roles": { "leader": role } });
    let folder =
        Folder::with_commands(json!([with(server("db", "echo leads {index}"), fields)]), &[]);
    let connected = json!({ "duration": "1s", "calm": { "healed": [0, 1] } });
    folder.run_with(3, connected.clone(), 0);
    let cut = json!({ "faults": [{ "at": "100ms", "partition": { "isolate": "db-2" } }] });
    assert_has(&folder.run_with(3, with(connected, cut), 1), "required: leader");
}

#[test]
fn a_replay_knows_the_names_of_nodes_and_has_the_core_of_the_failing_step() {
    let fields = json!({ "count": 2, "never_prints": ["panic 1"] });
    let servers = json!([with(server("db", "(sleep 0.5; echo panic {index}) &"), fields)]);
    let folder = Folder::with_commands(servers, &[]);
    let printed = folder.run_with(2, calm(), 1);
    let (_, rest) = printed.split_once("seed 0x1, at ").unwrap();
    let (time, _) = rest.split_once(',').unwrap();
    let options = format!("--seed 1 --node db-1 --grep ready --core db-1@{time} --out o");
    let printed = folder.run_to(&format!("replay s.json --programs p.json {options}"), 1);
    assert_has(printed.stdout.lines().nth(1).unwrap(), "db-1");
    // The shell that has printed the line ends in the failing step.
    assert_eq!(printed.stderr.matches("gdb -ix").count(), 1, "{}", printed.stderr);
}

#[test]
fn no_line_escapes_its_check() {
    let role =
        |begins| json!({ "leader": { "begins": begins, "ends": "follower", "unique": true } });
    for (script, fields, code, part) in [
        ("(sleep 0.1; printf panic) &", json!({ "never_prints": ["panic"] }), 1, "it is `panic`"),
        (
            r"printf '\033[31mERROR\033[0m: x\n'",
            json!({ "never_prints": ["ERROR: "] }),
            1,
            "a line with",
        ),
        (
            r"[ {index} = 0 ] && echo leader || (sleep 1; printf 'leader\nfollower\n')",
            json!({ "roles": role("leader") }),
            1,
            "at once",
        ),
        ("echo won 1", json!({ "roles": role(r"leads (\d)|won (\d)") }), 1, "with `1`"),
        ("echo follower to leader", json!({ "roles": role("leader") }), 3, "matches both"),
    ] {
        let servers = with(with(server("db", script), fields), json!({ "count": 2 }));
        let folder = Folder::with_commands(json!([servers]), &[]);
        assert_has(&folder.run_with(2, calm(), code), part);
    }
}

#[test]
fn a_planted_bug_that_cannot_start_is_not_caught() {
    let fields =
        json!({ "never_prints": ["x"], "planted_bugs": { "typo": { "command": ["false"] } } });
    let folder = Folder::with_commands(json!([with(server("db", ""), fields)]), &[]);
    folder.run_to("audit --programs p.json --seeds 1", 1);
}

#[test]
fn a_replay_writes_the_core_of_a_quiet_process_and_stays_the_same() {
    let servers = json!([with(server("db", ""), json!({ "never_prints": ["x"] }))]);
    let folder = Folder::with_commands(servers, &[]);
    let crash = json!({ "at": "5s", "for": "1s", "crash": { "target": "db-0" } });
    folder.run_with(1, json!({ "faults": [crash] }), 0);
    let replay = "replay s.json --programs p.json --seed 1";
    let with_core = folder.run_to(&format!("{replay} --core db-0@3s --out o"), 0);
    assert_eq!(with_core.stdout, folder.run_to(replay, 0).stdout);
    let core = with_core.stderr.split_whitespace().find(|word| word.ends_with("3000ms.core"));
    let bytes = fs::read(folder.path().join(core.unwrap())).unwrap();
    assert!(bytes.starts_with(b"\x7fELF") && bytes.windows(12).any(|it| it == b"sleep\x0010000\0"));
    for time in ["5.5s", "100s"] {
        let printed = folder.run_to(&format!("{replay} --core db-0@{time} --out o"), 2);
        assert_has(&printed.stderr, "has no process at");
    }
}
