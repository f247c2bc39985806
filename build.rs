//! Passes the git revision of the source to the command, and a table of the scenarios that it contains. The revision is
//! unknown if the source does not lie in its own git repository.

use std::path::Path;
use std::process::Command;
use std::{env, fs, io};

/// The folder of the scenarios.
const SCENARIOS: &str = "scenarios";

/// The files of this package that can change a run.
const OWN_SOURCES: &[&str] = &["Cargo.lock", "Cargo.toml", "build.rs", "src", SCENARIOS];

/// The folders of the crates below the command. `tests/tidy/dependencies.rs` checks that none is missing.
const CRATES: &[&str] = &[
    "assertions",
    "core",
    "core/derive",
    "host",
    "reports",
    "sim",
    "sim/scenario",
    "sim/systems",
    "sim/systems/paxos",
    "testkit",
    "testkit/linux",
    "testkit/net",
    "testkit/wasi",
    "testkit/workloads",
];

fn main() -> io::Result<()> {
    let mut sources = Vec::from_iter(OWN_SOURCES.iter().map(|path| (*path).to_owned()));
    for folder in CRATES {
        sources.push(format!("{folder}/Cargo.toml"));
        sources.push(format!("{folder}/src"));
    }
    // A package has no other crates, and cargo would repeat this script in each build if a path were missing.
    sources.retain(|path| Path::new(path).exists());
    for path in &sources {
        println!("cargo::rerun-if-changed={path}");
    }
    let revision = revision(&sources).unwrap_or_else(|| "unknown".to_owned());
    println!("cargo::rustc-env=INTERREGNUM_REVISION={revision}");
    write_scenario_table()
}

/// Writes the names and texts of all scenarios as a Rust expression. Without built-in systems, there are none.
fn write_scenario_table() -> io::Result<()> {
    let mut paths = Vec::new();
    if env::var_os("CARGO_FEATURE_SYSTEMS").is_some() {
        add_scenarios(SCENARIOS, &mut paths)?;
    }
    // By folder, as for files on disk: as text, `paxos-lease/` would come before `paxos/`.
    paths.sort_by(|one, other| Path::new(one).cmp(Path::new(other)));
    let mut table = "&[\n".to_owned();
    for path in paths {
        let name = &path[SCENARIOS.len() + 1..];
        table.push_str(&format!(
            "({name:?}, include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {path:?}))),\n"
        ));
    }
    let folder = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    fs::write(Path::new(&folder).join("scenarios.rs"), table + "]")
}

/// Adds the paths of the scenarios in a folder and its subfolders, with forward slashes.
fn add_scenarios(folder: &str, paths: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = format!("{folder}/{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            add_scenarios(&path, paths)?;
        } else if path.ends_with(".json") && !path.ends_with(".schema.json") {
            paths.push(path);
        }
    }
    Ok(())
}

/// Returns the commit, with `-dirty` if one of `sources` differs from it. `git add` changes neither, so it causes no build.
fn revision(sources: &[String]) -> Option<String> {
    // Read at run time, because checkouts with a shared target folder also share this program.
    let here = env::var_os("CARGO_MANIFEST_DIR")?;
    let here = Path::new(&here).canonicalize().ok()?;
    // The repository of another project around this folder does not count.
    let top = Path::new(&git(&["rev-parse", "--show-toplevel"])?).canonicalize().ok()?;
    if top != here {
        return None;
    }
    // These files change when a commit is created or checked out.
    for file in ["HEAD", "refs/heads", "packed-refs", "reftable"] {
        if let Some(path) = git(&["rev-parse", "--git-path", file])
            && Path::new(&path).exists()
        {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    let commit = git(&["describe", "--always", "--abbrev=12", "--exclude=*"])?;
    let mut status =
        vec!["--no-optional-locks", "status", "--porcelain", "--untracked-files=no", "--"];
    status.extend(sources.iter().map(String::as_str));
    let changes = git(&status);
    Some(if changes.is_some() { commit + "-dirty" } else { commit })
}

fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git").args(args).output().ok().filter(|o| o.status.success())?;
    let text = String::from_utf8(output.stdout).ok()?.trim().to_owned();
    (!text.is_empty()).then_some(text)
}
