//! Tests of `interregnum new`. The example `my-protocol` compiles the template itself.

use crate::fixtures::{Folder, read_files};
use crate::process;
use std::fs;
use std::path::Path;
use std::process::Command;

const ACTION: &str = ".github/actions/interregnum/action.yml";

/// Returns the files that the command should write for a template, with their paths in the crate.
fn template_files(template: &str) -> Vec<(String, String)> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/template");
    let (other, mut common): (Vec<_>, Vec<_>) =
        read_files(&folder).into_iter().partition(|(path, _)| path.starts_with("register/"));
    let (short, rest): (Vec<_>, Vec<_>) =
        common.into_iter().partition(|(path, _)| path.starts_with("short/"));
    common = rest;
    let is_shared = |path: &str| {
        ["src/server.rs", "scenarios/restarts.json"].contains(&path)
            || !path.contains('/')
            || path.starts_with(".git")
    };
    if template == "short" {
        common.retain(|(path, _)| is_shared(path));
        common.extend(short.into_iter().map(|(path, text)| (path.replace("short/", ""), text)));
        common.push((
            "src/protocol.rs".to_owned(),
            include_str!("../examples/register.rs").to_owned(),
        ));
    }
    if template == "register" {
        common.retain(|(path, _)| {
            ["src/main.rs", "src/value.rs"].contains(&path.as_str()) || is_shared(path)
        });
        let other = other.into_iter().filter(|(path, _)| path != "register/src/test.rs");
        common.extend(other.map(|(path, text)| (path.replace("register/", ""), text)));
    }
    common.into_iter().map(|(path, text)| (path.replace(".template", ""), text)).collect()
}

#[test]
fn the_crate_is_the_template_with_another_name() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for template in ["short", "leader", "register"] {
        let folder = Folder::new();
        // Without git, the workflows do not depend on the origin of this checkout.
        let mut command = folder.command(&format!("new ring-leader --template {template}"));
        let (exit, _, error) = process::run(command.env("PATH", folder.path()));
        assert_eq!(exit, Some(0), "{error}");
        let expected =
            "wrote ring-leader; to try it:\n  cd ring-leader\n  cargo run -- run scenarios\n";
        assert!(error.starts_with(expected), "{error}");
        let written = read_files(&folder.join("ring-leader"));
        for (path, text) in template_files(template) {
            let path = path.replace("my-protocol", "ring-leader");
            let text = text.replace("my-protocol", "ring-leader");
            let text = text.replace("path = \"..", &format!("path = \"{}", root.display()));
            assert!(written.get(&path) == Some(&text), "{path} is missing or differs");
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
    assert!(
        read("sim/clippy.toml").starts_with(&read("examples/template/clippy.toml")),
        "copy the file from `sim/`"
    );
}

/// Cargo leaves folders with a `Cargo.toml` out of packages. The packed command could not be compiled then.
#[test]
fn packages_of_the_command_contain_the_templates() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let arguments = ["package", "--list", "--allow-dirty", "--offline", "--package", "interregnum"];
    let (exit, packed, error) =
        process::run(Command::new(env!("CARGO")).args(arguments).current_dir(root));
    assert_eq!(exit, Some(0), "{error}");
    for folder in ["examples/template", "examples/programs", "examples/scenarios"] {
        for (path, _) in read_files(&root.join(folder)) {
            let path = format!("{folder}/{path}");
            assert!(packed.lines().any(|packed| packed == path), "{path} is missing");
        }
    }
}

#[test]
fn an_example_is_copied_into_a_new_or_an_empty_folder() {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/programs");
    for (template, path, programs) in [
        ("etcd", ".", "./programs.json"),
        ("redis", "my/Own Test", "'my/Own Test/programs.json'"),
        ("nats", "register", "register/programs.json"),
    ] {
        let folder = Folder::new();
        let (_, error) = folder.expect_exit(&format!("new '{path}' --template {template}"), 0);
        assert!(error.contains(&format!("apt-get install {template}-server ")), "{error}");
        assert!(error.contains(&format!("run --programs {programs} --workload ")), "{error}");
        let mut written = read_files(&folder.join(path));
        let workflow = written.remove(".github/workflows/fuzz.yml").unwrap();
        assert!(workflow.contains(&format!("recommends {template}-server ")), "{workflow}");
        assert!(!workflow.contains("WORKLOAD"), "{workflow}");
        assert!(workflow.contains("uses: ./.github/actions/interregnum"), "{workflow}");
        assert!(written.remove(ACTION).is_some());
        assert_eq!(written, read_files(&examples.join(template)));
    }
}

#[test]
fn the_training_job_is_copied_with_the_commands_of_its_readme() {
    let folder = Folder::new();
    let (_, error) = folder.expect_exit("new job --template torchrun", 0);
    let mut written = read_files(&folder.join("job"));
    assert!(written.remove(ACTION).is_some());
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/programs/torchrun");
    assert_eq!(written, read_files(&example));
    let commands = Vec::from_iter(error.lines().filter_map(|line| line.strip_prefix("  ")));
    assert_eq!(commands[0], "cd job");
    assert!(written["README.md"].contains(&commands[1..3].join("\n")), "{error}");
}

#[test]
fn the_template_of_scenarios_passes_and_installs_this_revision() {
    let folder = Folder::new();
    fs::create_dir(folder.join(".git")).unwrap();
    folder.expect_exit("new . --template scenarios --source git@example.org:i.git", 0);
    let mut written = read_files(folder.path());
    let mut template =
        read_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/scenarios"));
    let action = written.remove(ACTION).unwrap();
    assert!(template.remove(ACTION).is_some());
    assert_eq!(written, template);
    assert!(action.contains("URL: \"ssh://git@example.org/i.git\"\n"), "{action}");
    let revision = action.split_once("REVISION: \"").unwrap().1.split_once('"').unwrap().0;
    let (_, version, _) = folder.run("--version");
    assert!(version.contains(revision.trim_start_matches('v')), "{revision}: {version}");
    folder.expect_exit("run scenarios --seeds 0..2", 0);
}

#[test]
fn an_example_replaces_nothing() {
    let folder = Folder::new();
    fs::write(folder.join("client.py"), "mine").unwrap();
    for (args, expected) in [
        (".", "error: .: this is not an empty folder and was not changed; "),
        ("client.py", "error: client.py: this is not an empty folder and was not changed; "),
        ("good --source .", "error: good: . does not contain the source of Interregnum"),
    ] {
        let (_, error) = folder.expect_exit(&format!("new {args} --template etcd"), 2);
        assert!(error.starts_with(expected), "{error}");
    }
    assert_eq!(read_files(folder.path()), [("client.py".to_owned(), "mine".to_owned())].into());
}

#[test]
fn the_workflow_tests_the_crate_and_keeps_the_report() {
    let folder = Folder::new();
    assert_eq!(folder.run("new night-watch").0, Some(0));
    let workflow = folder.read("night-watch/.github/workflows/test.yml");
    for part in ["- run: cargo test\n", " --seeds 0..1000 --out report\n", "path: report\n"] {
        assert!(workflow.contains(part), "{part}");
    }
}

#[test]
fn missing_parent_folders_are_created() {
    let folder = Folder::new();
    folder.expect_exit("new my/own/good", 0);
    assert!(folder.join("my/own/good/src/main.rs").is_file());
}

#[test]
fn existing_files_are_not_changed_and_errors_leave_no_files() {
    let folder = Folder::new();
    let here = folder.path();
    fs::create_dir(here.join("there")).unwrap();
    fs::write(here.join("file"), "mine").unwrap();
    for (args, expected) in [
        ("there", "error: there: this exists already and was not changed; choose another folder\n"),
        ("file", "error: file: this exists already and was not changed; choose another folder\n"),
        (
            "file/good",
            "error: file/good: a part of this path is a file, not a folder; choose a folder that can be written\n",
        ),
        ("register", "error: register: the name `register` is taken; choose another one\n"),
        ("My_Protocol", "error: My_Protocol: `My_Protocol` cannot be the name of a protocol: "),
        ("good --source there", "error: good: there does not contain the source of Interregnum, "),
    ] {
        let (_, error) = folder.expect_exit(&format!("new {args}"), 2);
        assert!(error.starts_with(expected), "{error}");
    }
    assert_eq!(read_files(here), [("file".to_owned(), "mine".to_owned())].into());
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
        let (exit, _, error) = process::run(Command::new("git").args(args).current_dir(folder));
        assert_eq!(exit, Some(0), "{args:?}: {error}");
    }
    format!("file://{}", folder.display())
}

#[test]
fn the_source_can_be_a_git_repository() {
    let folder = Folder::new();
    let repository = Folder::new();
    let url = create_repository(repository.path());
    let (_, error) = folder.expect_exit(&format!("new good --source '{url}'"), 0);
    let advice = "add --source and the URL";
    assert!(!error.contains(advice), "{error}");
    // Cargo finds all crates there. Dependencies from the registry are not needed for this.
    let manifest = folder.join("good/Cargo.toml");
    let text = fs::read_to_string(&manifest).unwrap();
    let own: String = text
        .lines()
        .filter(|line| !line.starts_with("serde"))
        .map(|line| format!("{line}\n"))
        .collect();
    fs::write(&manifest, own.replace(", default-features = false", "")).unwrap();
    fs::remove_file(folder.join("good/Cargo.lock")).unwrap();
    let mut cargo = Command::new(env!("CARGO"));
    cargo.arg("generate-lockfile").env("CARGO_HOME", folder.join("home"));
    let (exit, _, error) = process::run(cargo.current_dir(folder.join("good")));
    assert_eq!(exit, Some(0), "{error}");
    let lock = folder.read("good/Cargo.lock");
    assert_eq!(lock.matches(&format!("source = \"git+{url}#")).count(), 5, "{lock}");
    // A crate that depends on a folder cannot be built elsewhere, so the command names the option.
    let (_, _, error) = folder.run("new local");
    assert!(error.contains(advice), "{error}");
}

#[cfg(target_os = "linux")]
#[test]
fn the_workflows_use_the_origin_of_a_clone() {
    let folder = Folder::new();
    create_repository(&folder.join("server"));
    let shell = |script: &str| {
        let (exit, _, error) =
            process::run(Command::new("sh").args(["-ec", script]).current_dir(folder.path()));
        assert_eq!(exit, Some(0), "{script}: {error}");
    };
    shell("git clone -q server clone");
    shell("git -C clone remote set-url origin https://me:secret@example.org/i.git");
    assert_eq!(folder.run("new good --source clone").0, Some(0));
    let workflow = folder.read("good/.github/workflows/test.yml");
    let step = workflow.lines().find_map(|line| line.trim().strip_prefix("run: ")).unwrap();
    assert!(folder.read("good/.github/workflows/nightly.yml").contains(step));
    shell(&format!("cd good; {step}"));
    let manifest = folder.read("good/Cargo.toml");
    let source = r#"{ git = "https://example.org/i.git", rev = ""#;
    assert_eq!(manifest.matches(source).count(), 5, "{manifest}");
    assert_eq!(folder.run("new files --template scenarios --source clone").0, Some(0));
    let commit = &manifest.split_once(source).unwrap().1[..40];
    let action = folder.read(&format!("files/{ACTION}"));
    assert!(
        action.contains("\"https://example.org/i.git\"") && action.contains(commit),
        "{action}"
    );
}

#[test]
fn no_file_gets_the_password_of_a_url() {
    let folder = Folder::new();
    for (name, template) in [("code", "short"), ("files", "scenarios")] {
        let url = "https://me:s3cret@example.org/my%20project/i.git";
        let (_, error) =
            folder.expect_exit(&format!("new {name} --template {template} --source {url}"), 0);
        assert!(error.contains("without its user and password"), "{error}");
        let written = String::from_iter(read_files(&folder.join(name)).into_values());
        assert!(written.contains("https://example.org/my%20project/i.git"), "{name}");
        assert!(!written.contains("s3cret") && !error.contains("s3cret"), "{name}");
    }
    let (_, _, error) = folder.run("new ssh --template scenarios --source git@example.org:i.git");
    assert!(error.contains("CI needs a key"), "{error}");
}
