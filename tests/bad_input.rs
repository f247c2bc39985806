//! Tests with bad input: unusual files, endless runs and misleading names. The command must end soon, explain the
//! problem, and leave existing files unchanged.
#![cfg(unix)]

use crate::process;
use process::{ENDLESS_SCENARIO, interregnum, result_of, wait_for};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

/// Runs a command that must end soon. Returns the exit code, standard output and standard error.
fn run(folder: &Path, args: &[&str]) -> (Option<i32>, String, String) {
    result_of(wait_for(interregnum(folder, args).spawn().unwrap()))
}

#[test]
fn pipes_and_devices_are_refused_without_waiting() {
    let folder = tempfile::tempdir().unwrap();
    let path_of = |name: &str| folder.path().join(name);
    assert!(Command::new("mkfifo").arg(path_of("pipe.json")).status().unwrap().success());
    std::os::unix::fs::symlink("/dev/zero", path_of("zero.json")).unwrap();
    fs::create_dir(path_of("folder.json")).unwrap();
    File::create(path_of("large.json")).unwrap().set_len(1 << 40).unwrap();
    for (args, expected_error) in [
        (["scenario", "check", "pipe.json"].as_slice(), "pipe.json: this is not a file"),
        (&["replay", "zero.json", "--seed", "1"], "zero.json: this is not a file"),
        (&["run", "."], "./pipe.json: this is not a file"),
        (&["replay", "folder.json", "--seed", "1"], "folder.json: this is a folder"),
        (&["run", "large.json"], "the file is larger than"),
    ] {
        let (exit, text, error) = run(folder.path(), args);
        assert_eq!((exit, text.as_str()), (Some(2), ""), "{args:?}");
        assert!(error.contains(expected_error), "{args:?}: {error}");
    }
}

#[test]
fn a_replay_without_a_reader_ends() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("endless.json"), ENDLESS_SCENARIO).unwrap();
    let args = ["replay", "endless.json", "--seed", "1"];
    let mut child = interregnum(folder.path(), &args).spawn().unwrap();
    drop(child.stdout.take());
    assert_eq!(result_of(wait_for(child)), (Some(0), String::new(), String::new()));
}

#[test]
fn lists_are_not_wrapped_unless_on_a_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let title = "A long title. ".repeat(20);
    for name in ["one", "two"] {
        let text = ENDLESS_SCENARIO.replace("\"t\"", &format!("{title:?}"));
        fs::write(folder.path().join(format!("{name}.json")), text).unwrap();
    }
    let (exit, text, _) = run(folder.path(), &["scenario", "list", "."]);
    let lines: Vec<_> = text.lines().collect();
    assert_eq!((exit, lines.len()), (Some(0), 6), "folder, header, rule and two scenarios: {text}");
    assert!(lines[5].contains(title.trim()), "{text}");
}

#[test]
fn file_names_cannot_send_control_characters_to_the_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let name = "evil\u{1b}[31m\u{7}.json";
    let (exit, _, error) = run(folder.path(), &["run", name]);
    assert_eq!(
        (exit, error.as_str()),
        (
            Some(2),
            "error: evil·[31m·.json: no such file or folder; expected a scenario file, a folder with scenarios, \
             or the id of a planted bug\n"
        )
    );
    fs::write(folder.path().join(name), ENDLESS_SCENARIO).unwrap();
    let (exit, text, _) = run(folder.path(), &["scenario", "check", name]);
    assert_eq!((exit, text.as_str()), (Some(0), "evil·[31m·.json: ok\n"));
}

#[test]
fn a_file_in_a_folder_is_skipped_only_if_it_is_json_of_another_program() {
    let check = |name: &str, text: &str| {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("good.json"), ENDLESS_SCENARIO).unwrap();
        fs::write(folder.path().join(name), text).unwrap();
        let (exit, _, error) = run(folder.path(), &["scenario", "check", "."]);
        (exit, error)
    };
    for (text, position) in [
        ("this is no JSON", "1:"),
        ("{\n  version: 1, system: 'paxos' }", "2:3"),
        ("{ “version”: 1, “system”: “paxos” }", "1:3"),
        ("{ \"title\": \"cut", "1:"),
        ("{\n  \"name\": 1,\n}", ""),
        ("[1, 2", "1:"),
        ("# a note", "1:1"),
        ("// a note\n{ \"title\": \"t\" }", "1:1"),
    ] {
        let (exit, error) = check("mine.json", text);
        assert!(exit == Some(2) && error.contains(&format!("mine.json:{position}")), "{error}");
    }
    for (name, text) in [
        ("package.json", "\u{feff}{ \"version\": \"1.0.0\" }"),
        ("tsconfig.json", r#"{ "compilerOptions": { "module": "system", }, }"#),
        ("other.json", "{ /* a note */ \"list\": [1, 2,] } // the end"),
        ("LIST.JSON", "[1, 2]"),
    ] {
        let (exit, error) = check(name, text);
        assert!(exit == Some(0) && error.ends_with(&format!("skipped: ./{name}\n")), "{error}");
    }
}

#[test]
fn a_replay_takes_its_seed_from_the_option_or_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let short = ENDLESS_SCENARIO.replace("30000h", "1s");
    let seeded = short.replacen('{', r#"{ "seed": "0x2a","#, 1);
    fs::write(folder.path().join("seeded.json"), seeded).unwrap();
    fs::write(folder.path().join("short.json"), short).unwrap();
    let replay = |args: &[&str]| run(folder.path(), &[&["replay", "--quiet"], args].concat());
    assert!(replay(&["seeded.json"]).1.contains("seed 0x2a"));
    assert!(replay(&["seeded.json", "--seed", "7"]).1.contains("seed 0x7"));
    let error = "error: short.json: the file has no `seed`; name the run with --seed N\n";
    assert_eq!(replay(&["short.json"]), (Some(2), String::new(), error.to_owned()));
}

/// A scenario named `results.json` is still run.
#[test]
fn reports_beside_scenarios_are_not_run() {
    let folder = tempfile::tempdir().unwrap();
    let short = ENDLESS_SCENARIO.replace("30000h", "1s");
    fs::write(folder.path().join("short.json"), &short).unwrap();
    for _ in 0..2 {
        assert_eq!(run(folder.path(), &["run", ".", "--out", "out", "--quiet"]).0, Some(0));
    }
    fs::create_dir(folder.path().join("mine")).unwrap();
    fs::write(folder.path().join("mine/results.json"), &short).unwrap();
    let (exit, text, error) = run(folder.path(), &["scenario", "check", "."]);
    let lines: Vec<_> = text.lines().collect();
    assert_eq!(
        (exit, lines),
        (Some(0), vec!["./mine/results.json: ok", "./short.json: ok"]),
        "{error}"
    );
}

#[test]
fn a_file_name_that_looks_like_an_option_is_quoted() {
    let folder = tempfile::tempdir().unwrap();
    let (exit, _, note) = run(folder.path(), &["scenario", "new", "--", "-my file.json"]);
    let line = note.lines().next().unwrap().rsplit_once("now try: ").unwrap().1;
    assert_eq!((exit, line), (Some(0), "interregnum run './-my file.json'"));
    let words = shlex::split(line).unwrap();
    assert_eq!(run(folder.path(), &[&words[1], &words[2]]).0, Some(0));
}

#[cfg(target_os = "linux")]
#[test]
fn write_errors_are_explained() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("short.json"), ENDLESS_SCENARIO.replace("30000h", "1s")).unwrap();
    let mut full = interregnum(folder.path(), &["run", "short.json"]);
    full.stdout(File::options().write(true).open("/dev/full").unwrap());
    let (exit, _, error) = result_of(wait_for(full.spawn().unwrap()));
    assert_eq!(exit, Some(2));
    assert_eq!(
        error,
        "error: cannot write the results: No space left on device; write to another place, or use --out\n"
    );
    let (exit, _, error) = run(folder.path(), &["run", "short.json", "--out", "short.json/out"]);
    assert_eq!(
        (exit, error.as_str()),
        (
            Some(2),
            "error: short.json/out: a part of this path is a file, not a folder; --out needs a writable folder, \
             and creates it if it does not exist\n"
        )
    );
}

/// A link to a parent folder would otherwise make the search endless.
#[test]
fn a_folder_with_a_link_to_itself_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("around")).unwrap();
    std::os::unix::fs::symlink(".", folder.path().join("around/again")).unwrap();
    let (exit, text, error) = run(folder.path(), &["scenario", "list", "around"]);
    assert_eq!((exit, text.as_str()), (Some(2), ""));
    assert!(error.starts_with("error: around/again/again/again/"), "{error}");
    assert!(
        error.ends_with(
            "/again: the folder is too deep, or a link leads back into it; name the files themselves, or make \
             the whole folder readable\n"
        ),
        "{error}"
    );
}

#[test]
fn a_file_with_too_many_faults_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let fault = r#"{ "at": "1s" }"#;
    let text = format!(
        "{{ \"version\": 1, \"title\": \"t\", \"system\": \"paxos\",\n  \"faults\": [{}] }}",
        vec![fault; 10_001].join(",")
    );
    fs::write(folder.path().join("many.json"), text).unwrap();
    let (exit, _, error) = run(folder.path(), &["run", "many.json"]);
    assert_eq!(exit, Some(2));
    assert!(
        error.starts_with("  × 10001 faults, expected at most 10000\n   ╭─[many.json:2:13]"),
        "{error}"
    );
    assert!(
        error.contains("help: make it several files, or let `chaos` choose the faults"),
        "{error}"
    );
}

/// The JSON document contains errors that have no position in the file.
#[test]
fn the_json_document_lists_unreadable_files() {
    let folder = tempfile::tempdir().unwrap();
    assert!(
        Command::new("mkfifo").arg(folder.path().join("pipe.json")).status().unwrap().success()
    );
    let args = ["scenario", "check", "pipe.json", "--format", "json"];
    let (exit, text, error) = run(folder.path(), &args);
    assert_eq!((exit, error.as_str()), (Some(2), ""));
    let document: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        document["files"][0]["problems"][0]["message"],
        "this is not a file, but a pipe or a device; expected a scenario file that can be read"
    );
}

/// The error appears at the end of the run, after the results.
#[test]
fn a_folder_in_place_of_a_result_file_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("short.json"), ENDLESS_SCENARIO.replace("30000h", "1s")).unwrap();
    // The first run creates the folder, because the command refuses folders with other files.
    let replace_by_folder = |result: &str| {
        let result = folder.path().join(result);
        fs::remove_file(&result).unwrap();
        fs::create_dir(&result).unwrap();
    };
    assert_eq!(run(folder.path(), &["run", "short.json", "--out", "out"]).0, Some(0));
    replace_by_folder("out/results.json");
    let (exit, text, error) = run(folder.path(), &["run", "short.json", "--out", "out"]);
    assert_eq!(exit, Some(2));
    assert!(text.starts_with("✔ passed"), "the results are still printed: {text}");
    assert_eq!(
        error,
        "error: out/results.json: this is a folder, not a file; --out needs a writable folder, and creates it if it \
         does not exist\n"
    );
    let args = ["audit", "--mutant", "paxos/duels", "--seeds", "1", "--out", "audit", "--quiet"];
    run(folder.path(), &args);
    replace_by_folder("audit/audit.json");
    let (_, _, error) = run(folder.path(), &args);
    assert!(
        error.contains("error: audit/audit.json: this is a folder, not a file; --out needs"),
        "{error}"
    );
}

/// Returns the command as an unprivileged user. If the tests run as root, it runs as `nobody`.
fn as_nobody(folder: &Path, args: &[&str]) -> Command {
    const NOBODY: u32 = 65_534;
    let path_of = |name: &str| folder.join(name);
    if !path_of("command").exists() {
        let here = env!("CARGO_BIN_EXE_interregnum");
        let linked = fs::hard_link(here, path_of("command"));
        linked.or_else(|_| fs::copy(here, path_of("command")).map(drop)).unwrap();
        fs::write(path_of("secret.json"), ENDLESS_SCENARIO).unwrap();
        set_mode(&path_of("secret.json"), 0);
        set_mode(folder, 0o755);
    }
    // The shell sets the limit, and then becomes the command.
    let mut command = Command::new("sh");
    command.current_dir(folder).args(["-c", "eval \"$LIMIT\"; exec ./command \"$@\"", "sh"]);
    command.args(args).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    if fs::read(path_of("secret.json")).is_ok() {
        command.gid(NOBODY).uid(NOBODY);
    }
    command
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

#[test]
fn too_many_jobs_are_reported() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("short.json"), ENDLESS_SCENARIO.replace("30000h", "1s")).unwrap();
    for args in [["run", "short.json"], ["audit", "paxos"]] {
        let args = [args.as_slice(), &["--jobs", "1024"]].concat();
        let mut command = as_nobody(folder.path(), &args);
        // Shells use different letters for this limit.
        command.env("LIMIT", "ulimit -u 8 2>/dev/null || ulimit -p 8");
        let (exit, text, error) = result_of(wait_for(command.spawn().unwrap()));
        assert_eq!((exit, text.as_str()), (Some(2), ""), "{error}");
        assert_eq!(
            error,
            "error: cannot start threads: Resource temporarily unavailable; use fewer --jobs, or free memory\n"
        );
    }
}

#[test]
fn missing_permissions_are_reported_with_advice() {
    let folder = tempfile::tempdir().unwrap();
    let path_of = |name: &str| folder.path().join(name);
    fs::write(path_of("short.json"), ENDLESS_SCENARIO.replace("30000h", "1s")).unwrap();
    for (name, mode) in [("shut", 0), ("bare", 0o555)] {
        fs::create_dir(path_of(name)).unwrap();
        set_mode(&path_of(name), mode);
    }
    let hint = "--out needs a writable folder, and creates it if it does not exist";
    for (args, expected_error) in [
        (
            ["run", "secret.json"].as_slice(),
            "secret.json: permission denied; expected a scenario file that can be read".to_owned(),
        ),
        (
            &["scenario", "list", "shut"],
            "shut: permission denied; name the files themselves, or make the whole folder readable"
                .to_owned(),
        ),
        (
            &["replay", "shut/short.json", "--seed", "1"],
            "shut/short.json: permission denied; expected a scenario file that can be read"
                .to_owned(),
        ),
        (&["run", "short.json", "--out", "bare"], format!("bare: permission denied; {hint}")),
        (&["audit", "--out", "bare/out"], format!("bare/out: permission denied; {hint}")),
        (&["man", "--out", "bare"], format!("bare/interregnum.1: permission denied; {hint}")),
        (
            &["scenario", "new", "bare/mine.json"],
            "bare/mine.json: permission denied; name a file in a folder that can be written"
                .to_owned(),
        ),
    ] {
        let child = as_nobody(folder.path(), args).spawn().unwrap();
        let (exit, text, error) = result_of(wait_for(child));
        assert_eq!((exit, text.as_str()), (Some(2), ""), "{args:?}: {error}");
        assert_eq!(error, format!("error: {expected_error}\n"), "{args:?}");
    }
    // The temporary folder could not be removed otherwise.
    set_mode(&path_of("shut"), 0o755);
}

#[test]
fn a_run_prints_the_warnings_about_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = r#"{ "version": 1, "title": "t", "system": "paxos", "duration": "2s", "chaos": { "for": "30s" } }"#;
    fs::write(folder.path().join("short.json"), scenario).unwrap();
    let (exit, _, warnings) = run(folder.path(), &["run", "short.json"]);
    assert_eq!(exit, Some(0));
    assert!(warnings.contains("`chaos.for` lasts until 30s, but `duration`"), "{warnings}");
    assert_eq!(run(folder.path(), &["run", "short.json", "--quiet"]).2, "");
}
