//! `interregnum new`: creates a crate with a small protocol, or copies `examples/scenarios/` or a folder of
//! `examples/programs/`.
//!
//! The files of a crate come from `examples/template/`, which is compiled and tested with this project. Only the name changes, and the
//! location of Interregnum's crates. They are not published, so they come from a folder or a git repository.

mod source;

use crate::Program;
use crate::args::{NewArgs, Template};
use crate::exit::{CliResult, Exit};
use crate::files::{plain_io_error, temporary_folder, write_new_file};
use crate::io::Io;
use interregnum_reports::shell_quoted;
use interregnum_sim::registry::AnySystem;
use source::{PinnedSource, SourceLocation, access_note, find_source};
use std::fs;
use std::io;
use std::path::Path;

/// The name of the crate in the template.
const TEMPLATE_NAME: &str = "my-protocol";

/// The first step of each workflow in the template.
const CHECKOUT_STEP: &str = "      - uses: actions/checkout@v7\n";

/// A path in the crate, and the text of the file.
type TemplateFile = (&'static str, &'static str);

/// The files of every crate. Its `Cargo.lock` gives dependencies the versions that Interregnum is tested with.
///
/// The manifest has another name in `examples/template/`, because cargo leaves folders with a `Cargo.toml` out of packages.
const COMMON_FILES: [TemplateFile; 10] = [
    ("Cargo.toml", include_str!("../../../examples/template/Cargo.toml.template")),
    ("Cargo.lock", include_str!("../../../Cargo.lock")),
    ("rust-toolchain.toml", include_str!("../../../rust-toolchain.toml")),
    ("rustfmt.toml", include_str!("../../../rustfmt.toml")),
    ("clippy.toml", include_str!("../../../examples/template/clippy.toml")),
    (".gitignore", include_str!("../../../examples/template/.gitignore")),
    ("src/server.rs", include_str!("../../../examples/template/src/server.rs")),
    ("scenarios/restarts.json", include_str!("../../../examples/template/scenarios/restarts.json")),
    (
        ".github/workflows/test.yml",
        include_str!("../../../examples/template/.github/workflows/test.yml"),
    ),
    (
        ".github/workflows/nightly.yml",
        include_str!("../../../examples/template/.github/workflows/nightly.yml"),
    ),
];

/// Lists files of a folder of this project.
macro_rules! files_in {
    ($folder:literal: $($path:literal),* $(,)?) => {
        &[$(($path, include_str!(concat!("../../../", $folder, $path)))),*]
    };
}

/// The protocol whose test is a `Simulation`.
const SHORT_FILES: &[TemplateFile] = &[
    ("src/protocol.rs", include_str!("../../../examples/register.rs")),
    ("src/main.rs", include_str!("../../../examples/template/short/src/main.rs")),
    ("src/hosting.rs", include_str!("../../../examples/template/short/src/hosting.rs")),
    ("scenarios/chaos.json", include_str!("../../../examples/template/short/scenarios/chaos.json")),
];

/// The files that the two protocols with a `System` share.
const SYSTEM_FILES: &[TemplateFile] =
    files_in!("examples/template/": "src/main.rs", "src/value.rs");

/// The protocol with a leader. A folder of scenarios has the name of the system.
const LEADER_FILES: &[TemplateFile] = files_in!("examples/template/":
    "src/protocol.rs",
    "src/hosting.rs",
    "src/system.rs",
    "scenarios/chaos.json",
    "scenarios/failover.json",
    "scenarios/audit/my-protocol/answers-early.json",
    "scenarios/audit/my-protocol/host-acks-before-sync.json",
);

/// The protocol without a leader.
const REGISTER_FILES: &[TemplateFile] = files_in!("examples/template/register/":
    "src/protocol.rs",
    "src/hosting.rs",
    "src/system.rs",
    "scenarios/chaos.json",
    "scenarios/audit/my-protocol/answers-early.json",
);

/// A repository of scenario files.
const SCENARIO_FILES: &[TemplateFile] = files_in!("examples/scenarios/":
    "README.md",
    ".gitignore",
    "scenarios/failover.json",
    "scenarios/random-faults.json",
    ".github/workflows/test.yml",
    ".github/workflows/nightly.yml",
);

/// The steps with which the workflows of all examples install the command. A crate builds its own command instead.
const INSTALL_ACTION: TemplateFile = (
    ".github/actions/interregnum/action.yml",
    include_str!("../../../examples/scenarios/.github/actions/interregnum/action.yml"),
);

/// A test of real servers.
struct Example {
    files: &'static [TemplateFile],
    /// Their names in Debian 12.
    packages: &'static str,
    /// `None` if it has no client, or if its programs file names the workload.
    workload: Option<&'static str>,
}

const SERVERS_WORKFLOW: &str = include_str!("../../../examples/programs/fuzz.yml");

const ETCD: Example = Example {
    files: files_in!("examples/programs/etcd/": "README.md", "programs.json", "client.py", "replacement.json", "operator/singleton_driver_replace"),
    packages: "etcd-server python3",
    workload: Some("lin-kv"),
};

const REDIS: Example = Example {
    files: files_in!("examples/programs/redis/": "README.md", "programs.json", "client.py", "failover.json"),
    packages: "redis-server redis-sentinel python3",
    workload: Some("lock"),
};

const NATS: Example = Example {
    files: files_in!("examples/programs/nats/": "README.md", "programs.json", "admin.py", "client.py", "libnats.py", "power.json"),
    packages: "nats-server libnats3.4 python3",
    workload: Some("set"),
};

const PATRONI: Example = Example {
    files: files_in!("examples/programs/patroni/":
        "README.md", "programs.json", "patroni.yml", "prepare.sh", "client.py", "failover.json",
        "commands/singleton_driver_switchover.py"
    ),
    packages: "etcd-server patroni postgresql-15 python3-etcd python3-psycopg2",
    workload: Some("set"),
};

const BACKEND: Example = Example {
    files: files_in!("examples/programs/backend/":
        "README.md", "programs.json", "worker-dies.json", "start-postgres",
        "app/api.py", "app/payments.py", "app/stores.py", "app/worker.py",
        "commands/first_create_table", "commands/parallel_driver_order", "commands/eventually_charged_once"
    ),
    packages: "curl postgresql-15 python3-psycopg2 python3-redis redis-server",
    workload: None,
};

const POSTGRES: Example = Example {
    files: files_in!("examples/programs/postgres/": "README.md", "programs.json", "prepare.sh", "start.sh", "client.py"),
    packages: "postgresql-15 python3-psycopg2",
    workload: None,
};

const MARIADB: Example = Example {
    files: files_in!("examples/programs/mariadb/": "README.md", "programs.json", "prepare.sh", "my.cnf", "client.py"),
    packages: "mariadb-server python3-pymysql",
    workload: None,
};

const ELECTION: Example = Example {
    files: files_in!("examples/programs/election/": "README.md", "programs.json", "absence.json", "candidate.py", "store.py", "start-redis"),
    packages: "python3-redis redis-server",
    workload: None,
};

/// PyTorch does not come from Debian, so this example has a workflow of its own.
const TORCHRUN_FILES: &[TemplateFile] = files_in!("examples/programs/torchrun/":
    "README.md",
    ".gitignore",
    "programs.json",
    "crash.json",
    "random-faults.json",
    "train.py",
    "report.py",
    "checker.py",
    "commands/eventually_finish",
    ".github/workflows/fuzz.yml",
);

/// Advice for crates that depend on a folder of this computer.
const LOCAL_SOURCE_NOTE: &str = "it needs the source of Interregnum on this computer; for a crate that builds anywhere, \
     add --source and the URL of a git repository\n";

/// Advice for crates that depend on a git repository of this computer.
const LOCAL_REPOSITORY_NOTE: &str = "it needs a git repository on this computer; GitHub can test it if --source is a URL \
     that GitHub can reach\n";

pub(crate) fn create_project(program: &Program, args: &NewArgs, io: &mut Io) -> CliResult {
    let exit = match args.template {
        Template::Short => create_protocol(program, args, SHORT_FILES, io),
        Template::Leader => {
            create_protocol(program, args, &[LEADER_FILES, SYSTEM_FILES].concat(), io)
        }
        Template::Register => {
            create_protocol(program, args, &[REGISTER_FILES, SYSTEM_FILES].concat(), io)
        }
        Template::Scenarios => copy_scenarios(args, io),
        Template::Etcd => copy_example(&ETCD, args, io),
        Template::Redis => copy_example(&REDIS, args, io),
        Template::Patroni => copy_example(&PATRONI, args, io),
        Template::Backend => copy_example(&BACKEND, args, io),
        Template::Postgres => copy_example(&POSTGRES, args, io),
        Template::Mariadb => copy_example(&MARIADB, args, io),
        Template::Election => copy_example(&ELECTION, args, io),
        Template::Nats => copy_example(&NATS, args, io),
        Template::Torchrun => copy_torchrun(args, io),
    }?;
    if let Some(note) = args.source.as_deref().and_then(access_note) {
        io.print_note_line(note);
    }
    Ok(exit)
}

fn copy_scenarios(args: &NewArgs, io: &mut Io) -> CliResult {
    let source = write_with_action(SCENARIO_FILES, args)?;
    let name = io.stderr_style().printable(&args.path.display().to_string());
    let scenarios = shell_quoted(&args.path.join("scenarios"));
    io.print_note(&format!(
        "wrote the scenarios to {name}; to try them:\n  interregnum run {scenarios} --seeds 0..50\n\
         the workflows in .github run them on every push and every night, and README.md explains the files\n"
    ));
    print_installed_source(&source, io);
    Ok(Exit::Passed)
}

fn copy_example(example: &Example, args: &NewArgs, io: &mut Io) -> CliResult {
    let Example { packages, workload, .. } = example;
    let workload = workload.map_or(String::new(), |name| format!(" --workload {name}"));
    let workflow =
        SERVERS_WORKFLOW.replace("PACKAGES", packages).replace(" --workload WORKLOAD", &workload);
    let files = [example.files, &[(".github/workflows/fuzz.yml", &workflow)]].concat();
    let source = write_with_action(&files, args)?;
    let name = io.stderr_style().printable(&args.path.display().to_string());
    let programs = shell_quoted(&args.path.join("programs.json"));
    io.print_note(&format!(
        "wrote the example to {name}; to try it on Debian 12:\n  sudo apt-get install {packages}\n  \
         interregnum run --programs {programs}{workload} --seeds 0..10 --out report\n\
         .github/workflows/fuzz.yml runs it every night in CI, and README.md explains the example\n"
    ));
    print_installed_source(&source, io);
    Ok(Exit::Passed)
}

fn copy_torchrun(args: &NewArgs, io: &mut Io) -> CliResult {
    let source = write_with_action(TORCHRUN_FILES, args)?;
    let name = io.stderr_style().printable(&args.path.display().to_string());
    let folder = shell_quoted(&args.path);
    io.print_note(&format!(
        "wrote the example to {name}; to try it:\n  cd {folder}\n  \
         micromamba create --yes --prefix ./env --channel conda-forge python=3.12 numpy 'pytorch=2.13=cpu_generic*'\n  \
         interregnum run crash.json --programs programs.json --reduction 0%\n\
         .github/workflows/fuzz.yml runs it every night in CI, and README.md explains the example\n"
    ));
    print_installed_source(&source, io);
    Ok(Exit::Passed)
}

/// Writes the files of an example, and the action that its workflows use. Returns what that action installs.
fn write_with_action(files: &[(&str, &str)], args: &NewArgs) -> Result<PinnedSource, String> {
    let name = args.path.display();
    let source = match find_source(args.source.as_deref()) {
        Ok(location) => location.pinned(),
        Err(reason) if args.source.is_some() => return Err(format!("{name}: {reason}")),
        // Only the workflows need the source.
        Err(_) => PinnedSource::without_url(),
    };
    let (path, template) = INSTALL_ACTION;
    let action = source.action(template);
    write_example(&args.path, &[files, &[(path, &action)]].concat()).map_err(|error| {
        let reason = match error.kind() {
            io::ErrorKind::AlreadyExists => {
                "this is not an empty folder and was not changed".to_owned()
            }
            _ => plain_io_error(&error),
        };
        format!("{name}: {reason}; choose a new or an empty folder that can be written")
    })?;
    Ok(source)
}

fn print_installed_source(source: &PinnedSource, io: &mut Io) {
    let (action, _) = INSTALL_ACTION;
    if source.is_remote() {
        io.print_note_line(&format!("CI installs revision {} of Interregnum", source.revision));
    } else {
        io.print_note_line(&format!(
            "CI needs a git URL of Interregnum that GitHub can reach; give it with --source, or put it into {action}"
        ));
    }
}

/// Writes all files or none. Unlike a crate, the folder is not put in place by a rename, because a shell may be in it.
fn write_example(folder: &Path, files: &[(&str, &str)]) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    for entry in fs::read_dir(folder)? {
        // The clone of a new repository counts as empty.
        if entry?.file_name() != ".git" {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
    }
    for (count, (path, text)) in files.iter().enumerate() {
        if let Err(error) = write_file_of_example(&folder.join(path), text) {
            for (written, _) in &files[..count] {
                _ = fs::remove_file(folder.join(written));
            }
            return Err(error);
        }
    }
    Ok(())
}

/// A script becomes executable, so that it can be a command.
fn write_file_of_example(path: &Path, text: &str) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    write_new_file(path, text)?;
    #[cfg(unix)]
    if text.starts_with("#!") {
        use std::os::unix::fs::PermissionsExt;
        fs::set_permissions(path, fs::Permissions::from_mode(0o755))?;
    }
    Ok(())
}

fn create_protocol(
    program: &Program,
    args: &NewArgs,
    protocol_files: &[TemplateFile],
    io: &mut Io,
) -> CliResult {
    let name = args.path.display().to_string();
    let source = create_crate(program, args, protocol_files)
        .map_err(|reason| format!("{name}: {reason}"))?;
    let name = io.stderr_style().printable(&name);
    let path = shell_quoted(&args.path);
    io.print_note(&format!(
        "wrote {name}; to try it:\n  cd {path}\n  cargo run -- run scenarios\n"
    ));
    io.print_note(match source {
        SourceLocation::Folder(_) => LOCAL_SOURCE_NOTE,
        SourceLocation::Git(url) if url.starts_with("file:") => LOCAL_REPOSITORY_NOTE,
        SourceLocation::Git(_) => "",
    });
    Ok(Exit::Passed)
}

/// Checks the name and the location of Interregnum, and writes the crate. Returns the location.
fn create_crate(
    program: &Program,
    args: &NewArgs,
    protocol_files: &[TemplateFile],
) -> Result<SourceLocation, String> {
    let name = args.path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    if !is_valid_name(name) {
        return Err(format!(
            "`{name}` cannot be the name of a protocol: use lower-case letters, digits and single dashes, starting \
             with a letter, as in {TEMPLATE_NAME}"
        ));
    }
    let is_taken = program.registry.iter().map(AnySystem::id).any(|id| id == name);
    if is_taken || name.starts_with("interregnum") {
        return Err(format!("the name `{name}` is taken; choose another one"));
    }
    if args.path.symlink_metadata().is_ok() {
        return Err("this exists already and was not changed; choose another folder".to_owned());
    }
    let source = find_source(args.source.as_deref())?;
    write_crate(&args.path, name, &source, protocol_files).map_err(|error| {
        format!("{}; choose a folder that can be written", plain_io_error(&error))
    })?;
    Ok(source)
}

/// Returns true if the name is valid for cargo, scenario files and shells.
fn is_valid_name(name: &str) -> bool {
    let is_word = |word: &str| {
        !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit())
    };
    name.starts_with(|c: char| c.is_ascii_lowercase()) && name.split('-').all(is_word)
}

/// Writes all files or none: the folder gets its name after everything is in it.
fn write_crate(
    folder: &Path,
    name: &str,
    source: &SourceLocation,
    protocol_files: &[TemplateFile],
) -> io::Result<()> {
    let parent = folder.parent().unwrap_or(Path::new(""));
    if !parent.exists() {
        fs::create_dir_all(parent)?;
    }
    let temporary = temporary_folder(parent)?;
    let first_steps = CHECKOUT_STEP.to_owned() + &source.workflow_step().unwrap_or_default();
    for (path, text) in COMMON_FILES.iter().chain(protocol_files).copied() {
        let text = match path {
            "Cargo.toml" => source.manifest(text).replace(TEMPLATE_NAME, name),
            "Cargo.lock" => text.to_owned(),
            _ => text.replace(TEMPLATE_NAME, name).replace(CHECKOUT_STEP, &first_steps),
        };
        let path = temporary.path().join(path.replace(TEMPLATE_NAME, name));
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, text)?;
    }
    fs::rename(temporary.path(), folder)?;
    // The folder was renamed, so the temporary name must not be removed on drop.
    let _ = temporary.keep();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_valid_for_cargo_scenarios_and_shells() {
        for good in ["ring", "my-protocol", "a1-b2"] {
            assert!(is_valid_name(good), "{good}");
        }
        for wrong in ["", "-a", "a-", "a--b", "1a", "Ring", "my_protocol", "a b", "é", ".."] {
            assert!(!is_valid_name(wrong), "{wrong}");
        }
    }
}
