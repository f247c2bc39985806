//! Tests of `interregnum new`. The example `my-protocol` compiles the template itself.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

/// Runs the command in a folder.
fn run_new(folder: &Path, args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_interregnum"));
    command.arg("new").args(args).current_dir(folder).output().unwrap()
}

fn stderr_of(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

/// Returns all files below a folder, with their relative paths.
fn read_files(folder: &Path) -> Vec<(String, String)> {
    let mut files = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(inner) = folders.pop() {
        for entry in fs::read_dir(inner).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else {
                let name = path.strip_prefix(folder).unwrap().display().to_string();
                files.push((name, fs::read_to_string(path).unwrap()));
            }
        }
    }
    files.sort();
    files
}

/// Returns the files that the command should write for a template, with their paths in the crate.
fn template_files(template: &str) -> Vec<(String, String)> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("template");
    let (other, mut common): (Vec<_>, Vec<_>) =
        read_files(&folder).into_iter().partition(|(path, _)| path.starts_with("register/"));
    let (short, rest): (Vec<_>, Vec<_>) =
        common.into_iter().partition(|(path, _)| path.starts_with("short/"));
    common = rest;
    if template == "short" {
        common.retain(|(path, _)| {
            path == "scenarios/restarts.json" || !path.contains('/') || path.starts_with(".git")
        });
        common.extend(short.into_iter().map(|(path, text)| (path.replace("short/", ""), text)));
        common.push((
            "src/protocol.rs".to_owned(),
            include_str!("../examples/register.rs").to_owned(),
        ));
    }
    if template == "register" {
        let is_common =
            |path: &str| path == "src/main.rs" || !path.contains('/') || path.starts_with(".git");
        common.retain(|(path, _)| is_common(path));
        let other = other.into_iter().filter(|(path, _)| path != "register/src/test.rs");
        common.extend(other.map(|(path, text)| (path.replace("register/", ""), text)));
    }
    common.into_iter().map(|(path, text)| (path.replace(".template", ""), text)).collect()
}

#[test]
fn the_crate_is_the_template_with_another_name() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for template in ["short", "leader", "register"] {
        let folder = tempfile::tempdir().unwrap();
        let output = run_new(folder.path(), &["ring-leader", "--template", template]);
        assert!(output.status.success(), "{}", stderr_of(&output));
        let expected =
            "wrote ring-leader; to try it:\n  cd ring-leader\n  cargo run -- run scenarios\n";
        assert!(stderr_of(&output).starts_with(expected), "{}", stderr_of(&output));
        let written = read_files(&folder.path().join("ring-leader"));
        for (path, text) in template_files(template) {
            let path = path.replace("my-protocol", "ring-leader");
            let text = text.replace("my-protocol", "ring-leader");
            let text = text.replace("path = \"..", &format!("path = \"{}", root.display()));
            assert!(written.contains(&(path.clone(), text)), "{path} is missing or differs");
        }
        // These are files of the project: `Cargo.lock`, `rust-toolchain.toml` and `rustfmt.toml`.
        assert_eq!(written.len(), template_files(template).len() + 3);
        let old = written.iter().filter(|(_, text)| text.contains("my-protocol"));
        assert_eq!(old.map(|(path, _)| path).collect::<Vec<_>>(), [""; 0]);
        // No temporary folder is left.
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}

/// Machines of the new crate follow the same rules as those of the project.
#[test]
fn the_rules_for_machines_are_those_of_the_simulator() {
    let read = |path| fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap();
    assert!(read("template/clippy.toml") == read("sim/clippy.toml"), "copy the file from `sim/`");
}

/// Cargo leaves folders with a `Cargo.toml` out of packages. The packed command could not be compiled then.
#[test]
fn packages_of_the_command_contain_the_templates() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let arguments = ["package", "--list", "--allow-dirty", "--offline", "--package", "interregnum"];
    let output = Command::new(env!("CARGO")).args(arguments).current_dir(root).output().unwrap();
    assert!(output.status.success(), "{}", stderr_of(&output));
    let packed = String::from_utf8(output.stdout).unwrap();
    for (path, _) in read_files(&root.join("template")) {
        let path = format!("template/{path}");
        assert!(packed.lines().any(|packed| packed == path), "{path} is missing");
    }
}

#[test]
fn the_workflow_tests_the_crate_and_keeps_the_report() {
    let folder = tempfile::tempdir().unwrap();
    assert!(run_new(folder.path(), &["night-watch"]).status.success());
    let workflow = folder.path().join("night-watch/.github/workflows/test.yml");
    let workflow = fs::read_to_string(workflow).unwrap();
    for part in ["- run: cargo test\n", " --seeds 0..1000 --out report\n", "path: report\n"] {
        assert!(workflow.contains(part), "{part}");
    }
}

#[test]
fn missing_parent_folders_are_created() {
    let folder = tempfile::tempdir().unwrap();
    let output = run_new(folder.path(), &["my/own/good"]);
    assert!(output.status.success(), "{}", stderr_of(&output));
    assert!(folder.path().join("my/own/good/src/main.rs").is_file());
}

#[test]
fn existing_files_are_not_changed_and_errors_leave_no_files() {
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    fs::create_dir(here.join("there")).unwrap();
    fs::write(here.join("file"), "mine").unwrap();
    for (args, expected) in [
        (
            &["there"][..],
            "error: there: this exists already and was not changed; choose another folder\n",
        ),
        (
            &["file"],
            "error: file: this exists already and was not changed; choose another folder\n",
        ),
        (
            &["file/good"],
            "error: file/good: a part of this path is a file, not a folder; choose a folder that can be written\n",
        ),
        (&["register"], "error: register: the name `register` is taken; choose another one\n"),
        (&["My_Protocol"], "error: My_Protocol: `My_Protocol` cannot be the name of a protocol: "),
        (
            &["good", "--source", "there"],
            "error: good: there does not contain the source of Interregnum, ",
        ),
    ] {
        let output = run_new(here, args);
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert!(stderr_of(&output).starts_with(expected), "{}", stderr_of(&output));
    }
    assert_eq!(read_files(here), [("file".to_owned(), "mine".to_owned())]);
}

/// Creates a git repository with empty crates that have the names of Interregnum's. Returns its URL.
fn create_repository(folder: &Path) -> String {
    let crates = [
        (".", "interregnum"),
        ("core", "interregnum-core"),
        ("host", "interregnum-host"),
        ("sim", "interregnum-sim"),
        ("testkit", "interregnum-testkit"),
    ];
    for (path, name) in crates {
        let path = folder.join(path);
        fs::create_dir_all(path.join("src")).unwrap();
        fs::write(path.join("src/lib.rs"), "").unwrap();
        let workspace = if name == "interregnum" {
            "[workspace]\nmembers = [\"*\"]\nexclude = [\"src\"]\n"
        } else {
            ""
        };
        let manifest = format!(
            "{workspace}[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n"
        );
        fs::write(path.join("Cargo.toml"), manifest).unwrap();
    }
    let commit =
        ["-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-qm", "test"];
    for args in [&["init", "-q"][..], &["add", "."], &commit] {
        let output = Command::new("git").args(args).current_dir(folder).output().unwrap();
        assert!(output.status.success(), "{args:?}: {}", stderr_of(&output));
    }
    format!("file://{}", folder.display())
}

#[test]
fn the_source_can_be_a_git_repository() {
    let folder = tempfile::tempdir().unwrap();
    let repository = tempfile::tempdir().unwrap();
    let url = create_repository(repository.path());
    let output = run_new(folder.path(), &["good", "--source", &url]);
    assert!(output.status.success(), "{}", stderr_of(&output));
    let advice = "add --source and the URL";
    assert!(!stderr_of(&output).contains(advice), "{}", stderr_of(&output));
    // Cargo finds all crates there. Dependencies from the registry are not needed for this.
    let manifest = folder.path().join("good/Cargo.toml");
    let text = fs::read_to_string(&manifest).unwrap();
    let own: String = text
        .lines()
        .filter(|line| !line.starts_with("serde"))
        .map(|line| format!("{line}\n"))
        .collect();
    fs::write(&manifest, own.replace(", default-features = false", "")).unwrap();
    fs::remove_file(folder.path().join("good/Cargo.lock")).unwrap();
    let mut cargo = Command::new(env!("CARGO"));
    cargo.arg("generate-lockfile").env("CARGO_HOME", folder.path().join("home"));
    let output = cargo.current_dir(folder.path().join("good")).output().unwrap();
    assert!(output.status.success(), "{}", stderr_of(&output));
    let lock = fs::read_to_string(folder.path().join("good/Cargo.lock")).unwrap();
    assert_eq!(lock.matches(&format!("source = \"git+{url}#")).count(), 5, "{lock}");
    // A crate that depends on a folder cannot be built elsewhere, so the command names the option.
    let output = run_new(folder.path(), &["local"]);
    assert!(stderr_of(&output).contains(advice), "{}", stderr_of(&output));
}
