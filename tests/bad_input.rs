//! Tests with bad input: unusual files, endless runs and misleading names. The command must end soon, explain the
//! problem, and leave existing files unchanged.
#![cfg(unix)]

use crate::fixtures::{ENDLESS, Folder, SHORT, json_of};
use crate::process::{Ended, Running, piped, wait_for};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// Runs a command that must end soon.
fn run(folder: &Folder, args: &str) -> Ended {
    wait_for(folder.spawn(args))
}

#[test]
fn pipes_and_devices_are_refused_without_waiting() {
    let folder = Folder::new();
    assert!(Command::new("mkfifo").arg(folder.join("pipe.json")).status().unwrap().success());
    std::os::unix::fs::symlink("/dev/zero", folder.join("zero.json")).unwrap();
    fs::create_dir(folder.join("folder.json")).unwrap();
    File::create(folder.join("large.json")).unwrap().set_len(1 << 40).unwrap();
    for (args, expected_error) in [
        ("scenario check pipe.json", "pipe.json: this is not a file"),
        ("replay zero.json --seed 1", "zero.json: this is not a file"),
        ("run .", "./pipe.json: this is not a file"),
        ("replay folder.json --seed 1", "folder.json: this is a folder"),
        ("run large.json", "the file is larger than"),
    ] {
        let (exit, text, error) = run(&folder, args);
        assert_eq!((exit, text.as_str()), (Some(2), ""), "{args:?}");
        assert!(error.contains(expected_error), "{args:?}: {error}");
    }
}

#[test]
fn a_replay_without_a_reader_ends() {
    let folder = Folder::with("endless.json", ENDLESS);
    let mut child = folder.spawn("replay endless.json --seed 1");
    drop(child.stdout.take());
    assert_eq!(wait_for(child), (Some(0), String::new(), String::new()));
}

#[test]
fn lists_are_not_wrapped_unless_on_a_terminal() {
    let folder = Folder::new();
    let title = "A long title. ".repeat(20);
    for name in ["one", "two"] {
        let text = ENDLESS.replace("\"t\"", &format!("{title:?}"));
        folder.write(&format!("{name}.json"), text);
    }
    let (exit, text, _) = run(&folder, "scenario list .");
    let lines: Vec<_> = text.lines().collect();
    assert_eq!((exit, lines.len()), (Some(0), 6), "folder, header, rule and two scenarios: {text}");
    assert!(lines[5].contains(title.trim()), "{text}");
}

#[test]
fn file_names_cannot_send_control_characters_to_the_terminal() {
    let folder = Folder::new();
    let name = "evil\u{1b}[31m\u{7}.json";
    let (exit, _, error) = run(&folder, &format!("run {name}"));
    assert_eq!(
        (exit, error.as_str()),
        (
            Some(2),
            "error: evil·[31m·.json: no such file or folder; expected a scenario file, a folder with scenarios, \
             or the id of a planted bug\n"
        )
    );
    folder.write(name, ENDLESS);
    let (exit, text, _) = run(&folder, &format!("scenario check {name}"));
    assert_eq!((exit, text.as_str()), (Some(0), "evil·[31m·.json: ok\n"));
}

#[test]
fn a_file_in_a_folder_is_skipped_only_if_it_is_json_of_another_program() {
    let check = |name: &str, text: &str| {
        let folder = Folder::new();
        folder.write("good.json", ENDLESS);
        folder.write(name, text);
        let (exit, _, error) = run(&folder, "scenario check .");
        (exit, error)
    };
    for (text, position) in [
        ("this is no JSON", "1:"),
        ("{\n  version: 1, system: 'paxos' }", "2:3"),
        ("{ “version”: 1, “system”: “paxos” }", "1:3"),
        ("{ \"title\": \"cut", "1:"),
        ("{\n  \"system\": 1,\n}", ""),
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
        ("comma.json", "{ \"name\": 1, }"),
        ("LIST.JSON", "[1, 2]"),
    ] {
        let (exit, error) = check(name, text);
        assert!(exit == Some(0) && error.ends_with(&format!("skipped: ./{name}\n")), "{error}");
    }
}

#[test]
fn a_replay_takes_its_seed_from_the_option_or_the_file() {
    let folder = Folder::new();
    let seeded = SHORT.replacen('{', r#"{ "seed": "0x2a","#, 1);
    folder.write("seeded.json", seeded);
    folder.write("short.json", SHORT);
    let replay = |args: &str| run(&folder, &format!("replay --quiet {args}"));
    assert!(replay("seeded.json").1.contains("seed 0x2a"));
    assert!(replay("seeded.json --seed 7").1.contains("seed 0x7"));
    assert!(replay("short.json").1.contains("seed 0x1\n"), "the default seed is that of `run`");
}

/// A scenario named `results.json` is still run.
#[test]
fn reports_beside_scenarios_are_not_run() {
    let folder = Folder::with("short.json", SHORT);
    for _ in 0..2 {
        assert_eq!(run(&folder, "run . --out out --quiet").0, Some(0));
    }
    folder.write("mine/results.json", SHORT);
    let (exit, text, error) = run(&folder, "scenario check .");
    let lines: Vec<_> = text.lines().collect();
    assert_eq!(
        (exit, lines),
        (Some(0), vec!["./mine/results.json: ok", "./short.json: ok"]),
        "{error}"
    );
}

#[test]
fn a_file_name_that_looks_like_an_option_is_quoted() {
    let folder = Folder::new();
    let (exit, _, note) = run(&folder, "scenario new -- '-my file.json'");
    let line = note.lines().next().unwrap().rsplit_once("now try: ").unwrap().1;
    assert_eq!((exit, line), (Some(0), "interregnum run './-my file.json'"));
    assert_eq!(run(&folder, line.trim_start_matches("interregnum ")).0, Some(0));
}

#[cfg(target_os = "linux")]
#[test]
fn write_errors_are_explained() {
    let folder = Folder::with("short.json", SHORT);
    let mut full = folder.command("run short.json");
    full.stdout(File::options().write(true).open("/dev/full").unwrap());
    let (exit, _, error) = wait_for(Running::start(&mut full));
    assert_eq!(exit, Some(2));
    assert_eq!(
        error,
        "error: cannot write the results: No space left on device; write to another place, or use --out\n"
    );
    let (exit, _, error) = run(&folder, "run short.json --out short.json/out");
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
    let folder = Folder::new();
    fs::create_dir(folder.join("around")).unwrap();
    std::os::unix::fs::symlink(".", folder.join("around/again")).unwrap();
    let (exit, text, error) = run(&folder, "scenario list around");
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
    let folder = Folder::new();
    let fault = r#"{ "at": "1s" }"#;
    let text = format!(
        "{{ \"version\": 1, \"title\": \"t\", \"system\": \"paxos\",\n  \"faults\": [{}] }}",
        vec![fault; 10_001].join(",")
    );
    folder.write("many.json", text);
    let (exit, _, error) = run(&folder, "run many.json");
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
    let folder = Folder::new();
    assert!(Command::new("mkfifo").arg(folder.join("pipe.json")).status().unwrap().success());
    let args = "scenario check pipe.json --format json";
    let (exit, text, error) = run(&folder, args);
    assert_eq!((exit, error.as_str()), (Some(2), ""));
    let document = json_of(&text);
    assert_eq!(
        document["files"][0]["problems"][0]["message"],
        "this is not a file, but a pipe or a device; expected a scenario file that can be read"
    );
}

/// The error appears at the end of the run, after the results.
#[test]
fn a_folder_in_place_of_a_result_file_is_reported() {
    let folder = Folder::with("short.json", SHORT);
    // The first run creates the folder, because the command refuses folders with other files.
    let replace_by_folder = |result: &str| {
        let result = folder.join(result);
        fs::remove_file(&result).unwrap();
        fs::create_dir(&result).unwrap();
    };
    assert_eq!(run(&folder, "run short.json --out out").0, Some(0));
    replace_by_folder("out/results.json");
    let (exit, text, error) = run(&folder, "run short.json --out out");
    assert_eq!(exit, Some(2));
    assert!(text.contains("\n✔ passed"), "the results are still printed: {text}");
    assert_eq!(
        error,
        "error: out/results.json: this is a folder, not a file; --out needs a writable folder, and creates it if it \
         does not exist\n"
    );
    let args = "audit --mutant paxos-lease/minority-quorum --seeds 1 --out audit --quiet";
    run(&folder, args);
    replace_by_folder("audit/audit.json");
    let (_, _, error) = run(&folder, args);
    assert!(
        error.contains("error: audit/audit.json: this is a folder, not a file; --out needs"),
        "{error}"
    );
}

/// Returns the command as an unprivileged user. If the tests run as root, it runs as `nobody`.
fn as_nobody(folder: &Folder, args: &str) -> Command {
    const NOBODY: u32 = 65_534;
    if !folder.join("command").exists() {
        let here = env!("CARGO_BIN_EXE_interregnum");
        let linked = fs::hard_link(here, folder.join("command"));
        linked.or_else(|_| fs::copy(here, folder.join("command")).map(drop)).unwrap();
        folder.write("secret.json", ENDLESS);
        set_mode(&folder.join("secret.json"), 0);
        set_mode(folder.path(), 0o755);
    }
    // The shell sets the limit, and then becomes the command.
    let mut command = piped("sh");
    command.current_dir(folder.path()).args(["-c", "eval \"$LIMIT\"; exec ./command \"$@\"", "sh"]);
    command.args(args.split(' '));
    if fs::read(folder.join("secret.json")).is_ok() {
        command.gid(NOBODY).uid(NOBODY);
    }
    command
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

#[test]
fn too_many_jobs_are_reported() {
    let folder = Folder::with("short.json", SHORT);
    for args in ["run short.json", "audit paxos"] {
        let mut command = as_nobody(&folder, &format!("{args} --jobs 1024"));
        // Shells use different letters for this limit.
        command.env("LIMIT", "ulimit -u 8 2>/dev/null || ulimit -p 8");
        let (exit, text, error) = wait_for(Running::start(&mut command));
        assert_eq!((exit, text.as_str()), (Some(2), ""), "{error}");
        assert_eq!(
            error,
            "error: cannot start threads: Resource temporarily unavailable; use fewer --jobs, or free memory\n"
        );
    }
}

#[test]
fn missing_permissions_are_reported_with_advice() {
    let folder = Folder::with("short.json", SHORT);
    for (name, mode) in [("shut", 0), ("bare", 0o555)] {
        fs::create_dir(folder.join(name)).unwrap();
        set_mode(&folder.join(name), mode);
    }
    let unreadable = "expected a scenario file that can be read";
    let unwritable = "--out needs a writable folder, and creates it if it does not exist";
    for (args, path, hint) in [
        ("run secret.json", "secret.json", unreadable),
        (
            "scenario list shut",
            "shut",
            "name the files themselves, or make the whole folder readable",
        ),
        ("replay shut/short.json --seed 1", "shut/short.json", unreadable),
        ("run short.json --out bare", "bare", unwritable),
        ("audit --out bare/out", "bare/out", unwritable),
        ("man --out bare", "bare/interregnum.1", unwritable),
        (
            "scenario new bare/mine.json",
            "bare/mine.json",
            "name a file in a folder that can be written",
        ),
    ] {
        let child = Running::start(&mut as_nobody(&folder, args));
        let (exit, text, error) = wait_for(child);
        assert_eq!((exit, text.as_str()), (Some(2), ""), "{args:?}: {error}");
        assert_eq!(error, format!("error: {path}: permission denied; {hint}\n"), "{args:?}");
    }
    // The temporary folder could not be removed otherwise.
    set_mode(&folder.join("shut"), 0o755);
}

#[test]
fn a_run_prints_the_warnings_about_its_file() {
    let folder = Folder::new();
    let scenario = r#"{ "version": 1, "title": "t", "system": "paxos", "duration": "2s", "chaos": { "for": "30s" } }"#;
    folder.write("short.json", scenario);
    let (exit, _, warnings) = run(&folder, "run short.json");
    assert_eq!(exit, Some(0));
    assert!(warnings.contains("`chaos.for` lasts until 30s, but `duration`"), "{warnings}");
    assert_eq!(run(&folder, "run short.json --quiet").2, "");
}
