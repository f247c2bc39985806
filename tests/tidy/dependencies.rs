//! Checks the dependencies between crates: `src -> reports -> sim -> core`, `src -> host -> core` and
//! `service -> host -> core`. The built-in systems depend on `sim` and `core`, like those of other projects, and only the command
//! depends on them.

use crate::assert_none;
use crate::tree;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

/// The layers, and the layers that each may depend on. Dependencies for tests and builds count, too.
const LAYERS: [(&str, &[&str]); 17] = [
    (
        "interregnum",
        &[
            "interregnum-testkit",
            "interregnum-reports",
            "interregnum-systems",
            "interregnum-wasi",
            "interregnum-linux",
            "interregnum-sim",
            "interregnum-host",
            "interregnum-core",
        ],
    ),
    ("interregnum-systems", &["interregnum-paxos", "interregnum-sim", "interregnum-core"]),
    ("interregnum-paxos", &["interregnum-sim", "interregnum-core"]),
    ("interregnum-wasi", &["interregnum-workloads", "interregnum-sim", "interregnum-core"]),
    ("interregnum-workloads", &["interregnum-sim", "interregnum-core"]),
    (
        "interregnum-tokio",
        &[
            "interregnum-net",
            "interregnum-testkit",
            "interregnum-sim",
            "interregnum-core",
            "interregnum-assertions",
        ],
    ),
    (
        "interregnum-linux",
        &[
            "interregnum-net",
            "interregnum-workloads",
            "interregnum-testkit",
            "interregnum-sim",
            "interregnum-core",
        ],
    ),
    ("interregnum-net", &["interregnum-sim", "interregnum-core"]),
    (
        "interregnum-testkit",
        &["interregnum-reports", "interregnum-sim", "interregnum-core", "interregnum-assertions"],
    ),
    ("interregnum-reports", &["interregnum-sim", "interregnum-core"]),
    ("interregnum-sim", &["interregnum-scenario", "interregnum-core", "interregnum-assertions"]),
    ("interregnum-scenario", &["interregnum-core"]),
    // Only its tests use the simulator.
    (
        "interregnum-regent",
        &["interregnum-linux", "interregnum-sim", "interregnum-host", "interregnum-core"],
    ),
    ("interregnum-host", &["interregnum-core"]),
    ("interregnum-core", &["interregnum-derive"]),
    ("interregnum-derive", &[]),
    ("interregnum-assertions", &[]),
];

/// The dependencies of the core. The encoding is optional.
const CORE_DEPENDENCIES: [&str; 5] =
    ["crc32fast", "interregnum-derive", "litemap", "postcard", "serde"];

/// A package of the workspace.
#[derive(Deserialize)]
struct Package {
    name: String,
    dependencies: Vec<Dependency>,
}

/// A dependency, with the name of its package.
#[derive(Deserialize)]
struct Dependency {
    name: String,
    kind: Option<String>,
    /// The folder of a crate of the workspace.
    path: Option<PathBuf>,
}

impl Dependency {
    fn is_for_tests(&self) -> bool {
        self.kind.as_deref() == Some("dev")
    }
}

#[test]
fn dependencies_follow_the_layers() {
    let packages = workspace();
    let members: Vec<_> = packages.iter().map(|package| &*package.name).collect();
    for (layer, _) in LAYERS {
        assert!(members.contains(&layer), "{layer} is not in the workspace: {members:?}");
    }
    let mut problems = Vec::new();
    for package in &packages {
        for dependency in &package.dependencies {
            let is_member = members.contains(&&*dependency.name);
            if is_member && !may_depend(&package.name, dependency) {
                problems.push(format!("{} depends on {}", package.name, dependency.name));
            }
        }
    }
    assert_none("Dependencies must point one way, `src -> reports -> sim -> core`:", &problems);
}

#[test]
fn the_core_has_few_dependencies() {
    let packages = workspace();
    let core = packages.iter().find(|package| package.name == "interregnum-core").unwrap();
    let built_from = core.dependencies.iter().filter(|dependency| !dependency.is_for_tests());
    let built_from: Vec<_> = built_from.map(|dependency| &*dependency.name).collect();
    assert_eq!(built_from, CORE_DEPENDENCIES, "The core must have no other dependencies");
}

/// Otherwise an edit of that crate would keep a clean version, which `replay --of` trusts.
#[test]
fn the_build_script_watches_each_crate_of_the_command() {
    let packages = workspace();
    let root = tree::root().canonicalize().unwrap();
    let mut folders = BTreeSet::new();
    let mut pending = vec!["interregnum"];
    while let Some(name) = pending.pop() {
        let package = packages.iter().find(|package| package.name == name).unwrap();
        for dependency in &package.dependencies {
            let Some(path) = &dependency.path else { continue };
            let path = path.canonicalize().unwrap();
            let folder = path.strip_prefix(&root).unwrap().display().to_string();
            if !dependency.is_for_tests() && folders.insert(folder) {
                pending.push(&dependency.name);
            }
        }
    }
    assert!(folders.contains("testkit/wasi") && folders.contains("core/derive"), "{folders:?}");
    let script = &tree::file("build.rs").unwrap().text;
    folders.retain(|folder| !script.contains(&format!("\"{folder}\",")));
    assert!(folders.is_empty(), "add these folders to `CRATES` in build.rs: {folders:?}");
}

/// Returns true if a package of the workspace may depend on another one.
fn may_depend(package: &str, dependency: &Dependency) -> bool {
    let layer = |name: &str| LAYERS.iter().find(|(layer, _)| *layer == name);
    match (layer(package), layer(&dependency.name)) {
        // No layer may depend on the command, but test crates may.
        (None, Some(("interregnum", _))) => dependency.is_for_tests(),
        (_, Some(("interregnum", _))) => false,
        (Some((_, below)), Some((name, _))) => below.contains(name),
        // Test crates, such as one with oracles, are only for tests.
        (Some(_), None) => dependency.is_for_tests(),
        (None, _) => true,
    }
}

/// Returns all packages of the workspace, with their dependencies of every kind and for every target. This reads only
/// their manifests, so it needs no crate that the tests have not downloaded.
fn workspace() -> Vec<Package> {
    let arguments = ["metadata", "--format-version=1", "--no-deps", "--offline"];
    let output = Command::new(env!("CARGO")).args(arguments).current_dir(tree::root()).output();
    let output = output.expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    Vec::deserialize(&metadata["packages"]).unwrap()
}

#[test]
fn the_core_may_depend_on_no_higher_layer_but_on_crates_for_tests() {
    let is_allowed = |name: &str, kind: Option<&str>| {
        let dependency =
            Dependency { name: name.to_owned(), kind: kind.map(str::to_owned), path: None };
        may_depend("interregnum-core", &dependency)
    };
    assert!(!is_allowed("interregnum-sim", None) && !is_allowed("interregnum", Some("build")));
    assert!(
        !is_allowed("interregnum-sim-tests", None)
            && is_allowed("interregnum-sim-tests", Some("dev"))
    );
}
