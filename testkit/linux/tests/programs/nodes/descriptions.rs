//! What a program begins with, and mistakes in its description.

use super::*;

#[test]
fn a_program_gets_its_arguments_its_files_and_a_fixed_environment() {
    let real = tempfile::tempdir().unwrap();
    std::fs::write(real.path().join("shared"), "a real file").unwrap();
    let program = probe("node_describes_itself")
        .args(["{host} at {address}", "conf/db.json", "/tmp/raw", "/data/shared"])
        .env("PEERS", "{each node ,:{number}={host}}")
        .raw_arg("{host} {member}")
        .raw_env("RAW", "{index}")
        .env("TZ", "CET")
        .file("./conf/db.json", r#"{"id": {index}, "home": "${HOME}"}"#)
        .raw_file("/tmp/raw", "{host}")
        .mount(real.path(), "/data")
        .processors(3);
    let expected = [
        "/program/probe in /home/node",
        "3 processors",
        "ANTITHESIS_OUTPUT_DIR=/var/antithesis",
        "ANTITHESIS_SDK_LOCAL_OUTPUT=/dev/assertions",
        "HOME=/home/node",
        "HOSTNAME=node-0",
        "LANG=C.UTF-8",
        "PATH=/program:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        "PEERS=1=node-0",
        "RAW={index}",
        "TZ=CET",
        "USER=node",
        "node-0 at 10.0.0.1",
        r#"{"id": 0, "home": "${HOME}"}"#,
        "{host}",
        "a real file",
        "{host} {member}",
    ];
    assert_eq!(output_of(program, 0), expected);
}

#[test]
fn a_first_file_or_a_program_in_the_path_can_be_the_program() {
    let script =
        Program::new("start.sh").file("start.sh", "#!/bin/sh\necho $0 {host} ${1}").arg("a");
    assert_eq!(output_of(script, 0), ["/home/node/start.sh node-0 a"]);
    assert_eq!(output_of(Program::new("echo").arg("{number}"), 0), ["1"]);
}

#[test]
fn a_program_in_a_folder_named_bin_finds_only_its_installation_beside_that() {
    let prefix = tempfile::tempdir().unwrap();
    let path = prefix.path().join("bin/server");
    std::fs::create_dir(prefix.path().join("bin")).unwrap();
    std::fs::hard_link(env!("CARGO_BIN_EXE_probe"), &path)
        .or_else(|_| std::fs::copy(env!("CARGO_BIN_EXE_probe"), &path).map(drop))
        .unwrap();
    std::fs::create_dir(prefix.path().join("lib")).unwrap();
    let library = prefix.path().join("lib/library");
    let other = prefix.path().join("notes");
    std::fs::write(&other, "no part of it").unwrap();
    std::fs::write(&library, "its library").unwrap();
    let program = Program::new(&path).args(["node_describes_itself", library.to_str().unwrap()]);
    let lines = output_of(program.arg(other.to_str().unwrap()), 0);
    assert_eq!(lines[0], format!("{} in /home/node", path.display()));
    assert_eq!(lines[lines.len() - 2..], ["its library", other.to_str().unwrap()]);
    let link = prefix.path().join("bin/link");
    std::fs::rename(&path, prefix.path().join("built")).unwrap();
    std::os::unix::fs::symlink("../built", &link).unwrap();
    let lines = output_of(Program::new(&link).arg("node_describes_itself"), 0);
    assert_eq!(lines[0], format!("{} in /home/node", link.display()));
}

#[test]
fn the_nodes_of_a_kind_can_differ_and_name_those_of_other_kinds() {
    let echo = |text: &str| Program::new("echo").arg(text).may_finish();
    let server =
        move |index| echo(if index == 0 { "primary" } else { "replica of {address of db-0}" });
    Process::of_kind("watcher", 1, echo("{each db  :{host}/{address}}"))
        .program_kind("db", 2, server)
        .random_faults([])
        .eventually("all have printed", Span::secs(1), |cluster| {
            let lines = cluster.of::<Process>().flat_map(|(_, process)| process.lines());
            lines.map(Line::text).eq([
                "db-0/10.0.1.1 db-1/10.0.2.1",
                "primary",
                "replica of 10.0.1.1",
            ])
        })
        .assert_holds(0..1);
}

#[test]
fn mistakes_in_a_description_are_named_before_any_run() {
    let missing = |name: &'static str| panic_of(|| Process::nodes(1, Program::new(name)));
    assert_contains(&missing("no-such-server"), &["`no-such-server` is neither in PATH"]);
    assert_contains(&missing("/no/server"), &["`/no/server` cannot be used: No such file"]);
    assert_contains(&missing("./Cargo.toml"), &["`./Cargo.toml` is no executable file"]);
    let mount = panic_of(|| Process::nodes(1, ticking().mount("/no/folder", "/data")));
    assert_contains(&mount, &["`/no/folder` cannot be mounted"]);
    let placeholder = panic_of(|| ticking().file("db.yml", "bind: {adress}"));
    assert_contains(&placeholder, &["in the file `db.yml`", "did you mean `{address}`?"]);
    assert_contains(&panic_of(|| ticking().arg("{member}")), &["`raw_arg` keeps all braces"]);
    assert_contains(&panic_of(|| ticking().env("A", "{member}")), &["`raw_env` keeps all braces"]);
    let pattern = panic_of(|| ticking().ready_when_prints("ready ("));
    assert_contains(&pattern, &["`ready (` is no regular expression"]);
    let test = Process::of_kind("db", 2, ticking().arg("{each dbs ,:{host}}"));
    failure(test, &["`{each dbs …}` names no kind of nodes; did you mean `db`?"]);
}

#[test]
fn a_file_that_is_no_program_is_refused() {
    let program = Program::new("start.sh").file("start.sh", "echo without its first line");
    failure(alone(program), &["n0 (node-0)", "start.sh", "Permission denied"]);
}

#[test]
fn a_planted_bug_whose_program_does_not_start_is_not_caught() {
    let server = |script| shell(script).ready_when_prints("serves");
    let mistyped = server("echo unknown flag; exit 2");
    let program = server("echo serves; sleep 1000").planted_bug("mistyped", mistyped);
    let parts = ["mistyped`, a program never becomes ready", "status 2", "n0 | unknown flag"];
    failure(without_faults(program), &parts);

    let without_ready_line = |faulty| {
        let program = shell("sleep 1000").planted_bug("exits", shell(faulty));
        without_faults(program).lasting(Span::secs(9))
    };
    failure(without_ready_line("exit 2"), &["exits`, a program ends at its start", "status 2"]);
    without_ready_line("sleep 5; exit 2").assert_holds(0..1);
}
