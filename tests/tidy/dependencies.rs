//! Checks the dependencies between crates: `src -> reports -> sim -> core`, `src -> host -> core` and
//! `service -> host -> core`. Crates of systems depend on `sim` and `core`, like those of other projects, and perhaps on another system. Only `interregnum-systems`
//! depends on all systems, and only the command depends on it. Within `sim`, each folder imports only from earlier
//! ones.

use crate::assert_none;
use crate::tokens::{is_punct, line, parse, visit_levels};
use crate::tree::{self, files, rust_files_under, systems};
use proc_macro2::{TokenStream, TokenTree};
use toml::{Table, Value};

/// The layers, and the layers that each may depend on. Dependencies for tests and builds count, too.
const LAYERS: [(&str, &[&str]); 10] = [
    (
        "interregnum",
        &[
            "interregnum-testkit",
            "interregnum-reports",
            "interregnum-systems",
            "interregnum-sim",
            "interregnum-host",
            "interregnum-core",
        ],
    ),
    (SYSTEMS_TABLE, &["interregnum-sim", "interregnum-core"]),
    ("interregnum-testkit", &["interregnum-reports", "interregnum-sim", "interregnum-core"]),
    ("interregnum-reports", &["interregnum-sim", "interregnum-core"]),
    ("interregnum-sim", &["interregnum-scenario", "interregnum-core"]),
    ("interregnum-scenario", &["interregnum-core"]),
    ("interregnum-regent", &["interregnum-host", "interregnum-core"]),
    ("interregnum-host", &["interregnum-core"]),
    ("interregnum-core", &["interregnum-derive"]),
    ("interregnum-derive", &[]),
];

/// The crate with the table of built-in systems. It may depend on all of them.
const SYSTEMS_TABLE: &str = "interregnum-systems";

/// The folders of the simulator. Each may import only from earlier ones. The first is a separate crate.
const SIM_FOLDERS: [&str; 8] =
    ["scenario", "cluster", "check", "system", "run", "explore", "registry", "campaign"];

/// The folder with the former names of public items. Every folder exports its own from there.
const COMPAT: &str = "compat";

/// The dependencies of the core. The encoding is optional.
const CORE_DEPENDENCIES: [&str; 5] =
    ["crc32fast", "interregnum-derive", "litemap", "postcard", "serde"];

/// A package of the workspace.
struct Package {
    name: String,
    dependencies: Vec<Dependency>,
}

/// A dependency, with the name of its package.
struct Dependency {
    name: String,
    is_for_tests: bool,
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
    let built_from = core.dependencies.iter().filter(|dependency| !dependency.is_for_tests);
    let built_from: Vec<_> = built_from.map(|dependency| &*dependency.name).collect();
    assert_eq!(built_from, CORE_DEPENDENCIES, "The core must have no other dependencies");
}

/// Returns true if a package of the workspace may depend on another one.
fn may_depend(package: &str, dependency: &Dependency) -> bool {
    let layer = |name: &str| LAYERS.iter().find(|(layer, _)| *layer == name);
    let is_system = |name: &str| {
        name.strip_prefix("interregnum-").is_some_and(|name| systems().contains(&name))
    };
    if is_system(&dependency.name) {
        // A system may use another system, and test crates may use any.
        return package == SYSTEMS_TABLE || layer(package).is_none();
    }
    if is_system(package) {
        return ["interregnum-sim", "interregnum-core"].contains(&&*dependency.name);
    }
    match (layer(package), layer(&dependency.name)) {
        // No layer may depend on the command, but test crates may.
        (None, Some(("interregnum", _))) => dependency.is_for_tests,
        (_, Some(("interregnum", _))) => false,
        (Some((_, below)), Some((name, _))) => below.contains(name),
        // Test crates, such as one with oracles, are only for tests.
        (Some(_), None) => dependency.is_for_tests,
        (None, _) => true,
    }
}

/// Returns all packages of the workspace.
fn workspace() -> Vec<Package> {
    let root = manifest("Cargo.toml");
    let shared = &root["workspace"]["dependencies"];
    let excluded = root["workspace"]["exclude"].as_array().unwrap();
    let is_excluded = |path: &str| {
        excluded.iter().any(|folder| folder.as_str().is_some_and(|f| path.starts_with(f)))
    };
    files()
        .iter()
        .map(|file| &*file.path)
        .filter(|path| *path == "Cargo.toml" || path.ends_with("/Cargo.toml"))
        .filter(|path| !is_excluded(path))
        .map(|path| {
            let manifest = manifest(path);
            let name = manifest["package"]["name"].as_str().unwrap().to_owned();
            Package { name, dependencies: dependencies(&manifest, shared) }
        })
        .collect()
}

/// Returns all dependencies in a manifest, of every kind and for every target.
fn dependencies(manifest: &Table, shared: &Value) -> Vec<Dependency> {
    let targets = manifest.get("target").and_then(Value::as_table);
    let targets = targets.into_iter().flat_map(|targets| targets.values());
    let sections: Vec<_> =
        targets.filter_map(Value::as_table).chain(std::iter::once(manifest)).collect();
    let mut dependencies = Vec::new();
    for kind in ["dependencies", "dev-dependencies", "build-dependencies"] {
        let tables = sections.iter().filter_map(|section| section.get(kind)?.as_table());
        for (alias, value) in tables.flatten() {
            let value = if value.get("workspace").is_some() { &shared[alias] } else { value };
            let name = value.get("package").and_then(Value::as_str).unwrap_or(alias);
            let is_for_tests = kind == "dev-dependencies";
            dependencies.push(Dependency { name: name.to_owned(), is_for_tests });
        }
    }
    dependencies
}

pub(crate) fn manifest(path: &str) -> Table {
    let file = tree::file(path).unwrap_or_else(|| panic!("{path} is missing"));
    file.text.parse().unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[test]
fn folders_of_the_simulator_import_only_from_earlier_ones() {
    let mut problems = Vec::new();
    for (rank, folder) in SIM_FOLDERS.iter().enumerate() {
        for file in
            rust_files_under("sim/src").filter(|file| file.is_under(&format!("sim/src/{folder}")))
        {
            for (line, module) in imported_modules(&parse(file)) {
                // Groups of imports and the prelude are refused, because they could hide the folder.
                let is_no_folder = !SIM_FOLDERS.contains(&&*module);
                let is_later = SIM_FOLDERS[rank + 1..].contains(&&*module);
                if module != COMPAT && (is_no_folder || is_later) {
                    problems.push(format!("{}:{line}: {folder} imports {module}", file.path));
                }
            }
        }
    }
    assert_none(
        &format!("Each folder may import only from earlier ones, {SIM_FOLDERS:?}:"),
        &problems,
    );
    let mut folders = tree::folders_of("sim/src");
    folders.retain(|folder| !SIM_FOLDERS.contains(folder) && *folder != COMPAT);
    assert!(folders.is_empty(), "add these folders to `FOLDERS`: {folders:?}");
}

/// Returns the top-level modules in paths such as `crate::run::...`.
fn imported_modules(tokens: &TokenStream) -> Vec<(usize, String)> {
    let mut modules = Vec::new();
    visit_levels(tokens, &mut |level| {
        for (index, window) in level.windows(4).enumerate() {
            // `$crate` in a macro is for other crates.
            if index > 0 && is_punct(&level[index - 1], '$') {
                continue;
            }
            if let [TokenTree::Ident(root), colon, second, module] = window
                && root == "crate"
                && is_punct(colon, ':')
                && is_punct(second, ':')
            {
                modules.push((line(&window[0]), module.to_string()));
            }
        }
    });
    modules
}

#[test]
fn paths_are_found_anywhere_in_the_code() {
    let source =
        "use crate::run::Run; fn f() -> crate::explore::Key { let x = crate::check::f(); }";
    let modules: Vec<_> =
        imported_modules(&source.parse().unwrap()).into_iter().map(|(_, m)| m).collect();
    assert_eq!(modules.len(), 3, "{modules:?}");
    for folder in ["run", "explore", "check"] {
        assert!(modules.contains(&folder.to_owned()), "{modules:?}");
    }
}

#[test]
fn dependencies_are_found_under_any_name() {
    let manifest: Table = "\
        [dependencies]\nsame = { package = \"interregnum-sim\", path = \"x\" }\nserde = \"1\"\n\
        [target.'cfg(unix)'.build-dependencies]\nother.workspace = true\n\
        [dev-dependencies]\ninterregnum-oracles = \"1\""
        .parse()
        .unwrap();
    let shared: Table = "other = { package = \"interregnum\" }".parse().unwrap();
    let dependencies = dependencies(&manifest, &Value::Table(shared));
    let allowed: Vec<_> =
        dependencies.iter().map(|d| (&*d.name, may_depend("interregnum-core", d))).collect();
    assert_eq!(
        allowed,
        [
            ("interregnum-sim", false),
            ("serde", false),
            ("interregnum-oracles", true),
            ("interregnum", false),
        ]
    );
}
