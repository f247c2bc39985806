//! Tests of `--programs`, with a client in the language of the shell that needs no real server.
#![cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod commands;
mod elections;
mod episodes;
mod exemptions;
mod explanations;
mod full_recovery;
mod kernel;
mod replicas;
mod root_folders;
mod service;
mod verdicts;

use crate::fixtures::{Folder, in_one_row, with};
use crate::process;
use serde_json::{Value, json};
use std::fs;

struct Printed {
    stdout: String,
    stderr: String,
}

impl Folder {
    /// Returns a folder with `client.sh`, a file of programs, and a scenario in which the only client loses power.
    fn with_client(command: &[&str]) -> Self {
        let folder = Self::new();
        folder.write("client.sh", include_str!("client.sh"));
        let server = json!({ "name": "db", "command": ["sh", "-c", "echo ready; exec sleep 1000"], "ready_when_prints": "ready" });
        folder.write("p.json", json!({ "version": 1, "servers": [server], "client": { "count": 1, "command": command } }));
        let power_loss =
            json!({ "target": { "files": { "on": "client", "loses": [{ "path": "elements" }] } } });
        let scenario = json!({
            "version": 1, "title": "The client loses power", "system": "programs", "cluster": { "nodes": 2 },
            "settings": { "recovery": "1s" }, "workload": { "name": "set" }, "duration": "1s",
            "faults": [{ "at": "600ms", "for": "10ms", "power_loss": power_loss }],
        });
        folder.write("power.json", scenario);
        folder
    }

    fn edit(&self, name: &str, change: impl FnOnce(&mut Value)) {
        let mut json = self.read_json(name);
        change(&mut json);
        self.write(name, json);
    }

    #[track_caller]
    fn run_to(&self, arguments: &str, code: i32) -> Printed {
        self.run_with_variables(arguments, &[], code)
    }

    #[track_caller]
    fn run_with_variables(
        &self,
        arguments: &str,
        variables: &[(&str, &str)],
        code: i32,
    ) -> Printed {
        let mut command = process::piped("timeout");
        command.envs(variables.iter().copied()).current_dir(self.path());
        command.args(["300", env!("CARGO_BIN_EXE_interregnum")]).args(arguments.split(' '));
        let (found, stdout, stderr) = process::run(&mut command);
        assert_eq!(found, Some(code), "{stdout}{stderr}");
        Printed { stdout, stderr }
    }

    /// Compiles a program in C, with these further options of `cc`.
    fn compile(&self, source: &str, options: &[&str]) {
        self.write("main.c", source);
        let mut compiler = std::process::Command::new("cc");
        compiler.arg("main.c").args(options).current_dir(self.path());
        assert!(compiler.status().unwrap().success());
    }

    /// Returns the path of the only entry of a folder.
    fn only_entry(&self, folder: &str) -> String {
        let names = Vec::from_iter(
            fs::read_dir(self.path().join(folder)).unwrap().map(|it| it.unwrap().file_name()),
        );
        assert_eq!(names.len(), 1, "{names:?}");
        format!("{folder}/{}", names[0].display())
    }
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(in_one_row(text).contains(&in_one_row(part)), "`{part}` is not in:\n{text}");
}

const SOUND: &[&str] = &["sh", "{here}/client.sh", "sync"];
const HASTY: &[&str] = &["sh", "{here}/client.sh"];

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_sound_program_passes_listed_faults() {
    Folder::with_client(SOUND).run_to("run power.json --programs p.json --verify", 0);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn a_sound_program_passes_the_default_faults() {
    let folder = Folder::with_client(SOUND);
    let printed = folder.run_to("run --programs p.json --workload set --format json", 0);
    assert_has(&printed.stdout, "power_loss");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_loss_is_explained_stored_and_repeated_until_the_program_changes() {
    let folder = Folder::with_client(HASTY);
    let failure =
        folder.run_to("run power.json --programs p.json --out report --reduction 3%", 1).stdout;
    assert_has(&failure, "acknowledged elements are lost");
    assert_has(&failure, "on client-0, `elements` loses its last");
    assert_has(&failure, "elements` was not synced. Appended bytes");
    let log = fs::read_to_string(
        folder.path().join(folder.only_entry("report/nodes")).join("client-0/log.txt"),
    );
    assert_has(&log.unwrap(), "--- loses power");
    folder.run_to(&format!("run {} --programs p.json", folder.only_entry("report/regressions")), 1);

    // The report beside the programs does not change the run.
    let replay = failure.lines().last().unwrap().strip_prefix("interregnum ").unwrap();
    assert_has(&folder.run_to(&format!("{replay} --steps"), 1).stdout, "elements are lost");
    folder.write("client.sh", format!("# changed\n{}", include_str!("client.sh")));
    assert_has(&folder.run_to(replay, 2).stderr, "`client.sh` has changed: its hash was");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_run_does_not_depend_on_the_folder_of_its_programs() {
    let [one, other] = [(); 2].map(|()| {
        let printed = Folder::with_client(HASTY).run_to("run power.json --programs p.json", 1);
        printed.stdout.lines().last().unwrap().to_owned()
    });
    assert_has(&one, "--fingerprint");
    assert_eq!(one, other);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_campaign_stores_a_finding_with_the_logs_and_resumes() {
    let folder = Folder::with_client(HASTY);
    folder.edit("power.json", |scenario| {
        scenario["chaos"] = json!({ "for": "1s", "kinds": ["delay"] })
    });
    let fuzz = "fuzz power.json --programs p.json --seeds 1 --seed 1 --out campaign --resume --reduction 3%";
    folder.run_to(fuzz, 1);
    let finding = folder.path().join(folder.only_entry("campaign/findings"));
    assert_has(&fs::read_to_string(finding.join("finding.json")).unwrap(), "client.sh=");
    assert!(finding.join("nodes/db-0/log.txt").is_file());
    assert!(!folder.run_to(fuzz, 1).stderr.contains("starting a new campaign"));
}

#[test]
fn clients_need_no_answer_while_a_minority_is_down() {
    let folder = Folder::with_client(SOUND);
    folder.edit("p.json", |file| file["servers"][0]["count"] = json!(2));
    folder.edit("power.json", |scenario| {
        scenario["cluster"]["nodes"] = json!(3);
        scenario["duration"] = json!("21s");
        scenario["faults"] =
            json!([{ "at": "600ms", "for": "20s", "crash": { "target": "client" } }]);
    });
    folder.run_to("run power.json --programs p.json", 0);
}

#[test]
fn the_scenario_of_a_workload_keeps_the_hash_that_stored_replays_name() {
    let folder = Folder::with_client(SOUND);
    folder.edit("p.json", |file| file["servers"][0]["count"] = json!(6));
    let replay = "replay programs/set --programs p.json --seed 1 --scenario 0000000000000000";
    assert_has(&folder.run_to(replay, 2).stderr, "now it is 3976fd4ceeab81ab");
}

#[test]
fn a_restarted_server_must_start_again_although_the_clients_are_served() {
    let folder = Folder::with_client(SOUND);
    folder.edit("p.json", |file| {
        let script = "[ -e lock ] && sleep 2 && exit 1; : > lock; echo ready; exec sleep 1000";
        file["servers"][0]["command"][2] = json!(script);
        file["servers"][0]["restarted"] = json!(true);
    });
    folder.edit("power.json", |scenario| {
        scenario["workload"]["pause"] = json!("2s");
        scenario["settings"]["recovery"] = json!("60s");
        scenario["faults"] = json!([{ "at": "600ms", "for": "10ms", "crash": { "target": "db" } }]);
    });
    let printed = folder.run_to("run power.json --programs p.json --format json", 1).stdout;
    assert_has(&printed, "(db-0) never stays ready for 3s after the faults");
    assert_has(&printed, "program_exits");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn clients_need_no_answer_while_a_node_shuts_down() {
    let script = "trap 'sleep 5; exit' TERM; . {here}/client.sh";
    let folder = Folder::with_client(&["sh", "-c", script, "sh", "sync"]);
    folder.edit("power.json", |scenario| {
        scenario["duration"] = json!("7s");
        scenario["settings"]["recovery"] = json!("2s");
        scenario["faults"] =
            json!([{ "at": "600ms", "for": "10ms", "signal_term": { "target": "client" } }]);
    });
    folder.run_to("run power.json --programs p.json", 0);
}

#[test]
fn the_programs_file_gives_the_numbers_of_nodes_and_clients() {
    let folder = Folder::with_client(SOUND);
    folder.edit("power.json", |scenario| {
        scenario["cluster"] = json!({});
        scenario["workload"]["clients"] = json!(9);
    });
    assert_has(&folder.run_to("run power.json --programs p.json", 0).stderr, "set `client.count`");
}

#[test]
fn a_first_scenario_has_the_chosen_workload_and_its_fields_need_no_programs() {
    let folder = Folder::with_client(SOUND);
    folder.run_to("scenario new my.json --programs p.json --workload set", 0);
    assert_has(&folder.read("my.json"), r#""name": "set""#);
    assert_has(&folder.run_to("scenario fields programs", 0).stdout, "recovery");
}

#[test]
fn a_scenario_alone_executes_nothing() {
    let printed = Folder::with_client(SOUND).run_to("run power.json", 2);
    assert_has(&printed.stderr, "add `--programs FILE`");
}

#[test]
fn a_programs_file_in_place_of_a_scenario_is_recognised() {
    let printed = Folder::with_client(SOUND).run_to("run p.json", 2);
    assert_has(&printed.stderr, "p.json: this is a programs file, not a scenario");
}

#[test]
fn mistakes_in_the_file_have_their_places_and_the_nearest_names() {
    let folder = Folder::with_client(&["sh", "{here}/clint.sh"]);
    folder.edit("p.json", |file| {
        file["servers"][0] = json!({ "name": "db", "cont": 3, "command": ["no-such-server", "{adress}"], "ready_when_prints": "(" });
    });
    let message = folder.run_to("run --programs p.json --workload set", 2).stderr;
    for part in [
        "p.json:1:",
        "did you mean `count`?",
        "the program `no-such-server`",
        "did you mean `{address}`?",
        "no regular expression",
        "clint.sh",
    ] {
        assert_has(&message, part);
    }
}

#[test]
fn a_programs_file_gets_no_hints_for_scenarios() {
    let folder = Folder::with_client(SOUND);
    folder.write("p.json", "");
    assert_has(&folder.run_to("run --programs p.json --workload set", 2).stderr, "--template etcd");
    folder.write("p.json", "{ // servers\n}");
    assert_has(&folder.run_to("run --programs p.json --workload set", 2).stderr, "no comments\n");
}

#[test]
fn mistakes_in_a_scenario_for_programs_are_named() {
    let folder = Folder::with_client(SOUND);
    assert_has(
        &folder.run_to("run --programs p.json --workload lock", 2).stderr,
        "at least 2 clients",
    );
    folder.edit("power.json", |scenario| scenario["cluster"]["nodes"] = json!(3));
    assert_has(
        &folder.run_to("run power.json --programs p.json", 2).stderr,
        "has 1 `db` and 1 `client`",
    );
    folder.edit("power.json", |scenario| {
        let files = json!({ "on": "clent", "path": "a***", "once": true, "loses": [{ "path": "a", "records": "dat" }] });
        scenario["faults"][0]["power_loss"]["target"]["files"] = files;
    });
    let message = folder.run_to("run power.json --programs p.json", 2).stderr;
    for part in [
        "did you mean `client`?",
        "no pattern of paths",
        "fails no operations",
        "did you mean `data`?",
    ] {
        assert_has(&message, part);
    }
}

#[test]
fn a_client_that_breaks_the_protocol_fails_with_the_reason() {
    for (script, reason) in [
        ("echo hello; exec sleep 1000", "logs belong on standard error"),
        (
            r#"read line; echo '{"src":"","dest":"c0","body":{"type":"add_ok","in_reply_to":9}}'; exec sleep 1000"#,
            "expected `init_ok`",
        ),
        ("echo 'no library' >&2; exit 3", "no library"),
    ] {
        let printed = Folder::with_client(&["sh", "-c", script])
            .run_to("run power.json --programs p.json", 1);
        assert_has(&printed.stdout, reason);
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_client_that_hangs_is_restarted() {
    let script = "[ -e started ] && exec sh {here}/client.sh sync; touch started; exec sleep 1000";
    let folder = Folder::with_client(&["sh", "-c", script]);
    folder.edit("power.json", |scenario| {
        scenario["faults"] = json!([]);
        scenario["duration"] = json!("11s");
        scenario["settings"]["recovery"] = json!("15s");
    });
    let printed = folder.run_to("replay power.json --programs p.json --seed 1 --grep init", 0);
    assert_has(&printed.stdout, "has not answered `init` within 10s");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_client_that_cannot_connect_at_first_is_restarted() {
    let error = r#"read line; echo '{"src":"","dest":"c1000","body":{"type":"error","code":13,"in_reply_to":1}}'"#;
    // The server listens on no port.
    for first_life in [error, "exec bash -c ': < /dev/tcp/db-0/7000'"] {
        let script = format!(
            "[ -e started ] && exec sh {{here}}/client.sh sync; touch started; {first_life}"
        );
        let folder = Folder::with_client(&["sh", "-c", &script]);
        folder.edit("power.json", |scenario| {
            scenario["faults"] = json!([]);
            scenario["duration"] = json!("2s");
        });
        folder.run_to("run power.json --programs p.json", 0);
    }
}

/// To update the file, run `SNAPSHOTS=overwrite cargo test --workspace --test command schema`.
#[test]
fn the_committed_schema_of_programs_is_current() {
    let printed = Folder::with_client(SOUND).run_to("scenario schema --of-programs", 0).stdout;
    snapbox::assert_data_eq!(
        printed,
        snapbox::file!["../../testkit/linux/programs.schema.json"].raw()
    );
}

#[test]
fn the_result_names_a_role_that_no_line_begins() {
    let folder = Folder::with_client(SOUND);
    let roles = json!({ "leader": { "begins": "became leader", "ends": "became follower" } });
    folder.edit("p.json", |file| file["servers"][0]["roles"] = roles);
    let printed = folder.run_to("run power.json --programs p.json", 0);
    assert_has(&printed.stdout, "no line matched `begins` of the role `leader`");
}
