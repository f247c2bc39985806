//! Checks the imports between the modules of a crate.

use crate::assert_none;
use crate::source::{has_word, names_after, without_comments};
use crate::tree::{self, folders_of, rust_files_under};
use std::collections::{BTreeMap, BTreeSet};

/// The folders of the simulator. Each may import only from earlier ones. The first is a separate crate.
const SIM_FOLDERS: [&str; 14] = [
    "scenario", "files", "cluster", "check", "system", "measure", "liveness", "plan", "record",
    "outcome", "run", "explore", "registry", "campaign",
];

#[test]
fn folders_of_the_simulator_import_only_from_earlier_ones() {
    let mut problems = Vec::new();
    for (rank, folder) in SIM_FOLDERS.iter().enumerate() {
        for file in rust_files_under(&format!("sim/src/{folder}")) {
            for (line, module) in names_after("crate::", &without_comments(&file.text)) {
                // The prelude is refused, too, because it could hide the folder.
                if !SIM_FOLDERS[..=rank].contains(&module) {
                    problems.push(format!("{}:{line}: {folder} imports {module}", file.path));
                }
            }
        }
    }
    assert_none(
        &format!("Each folder may import only from earlier ones, {SIM_FOLDERS:?}:"),
        &problems,
    );
    let mut folders = folders_of("sim/src");
    folders.retain(|folder| !SIM_FOLDERS.contains(folder));
    assert!(folders.is_empty(), "add these folders to `SIM_FOLDERS`: {folders:?}");
}

#[test]
fn top_level_modules_have_no_circle_of_imports() {
    let mut problems = Vec::new();
    for folder in ["src", "reports/src", "host/src", "service/src"] {
        let mut imports = imports_of_modules(folder);
        // A module that imports none of the remaining ones is in no circle.
        for _ in 0..imports.len() {
            let importers: BTreeSet<_> = imports.keys().map(|(from, _)| from.clone()).collect();
            imports.retain(|(_, to), _| importers.contains(to));
        }
        // So every path along the remaining imports leads into a circle.
        let mut next = imports.iter().next();
        while let Some(((_, to), place)) = next {
            let problem = format!("{place}: imports {to}");
            if problems.contains(&problem) {
                break;
            }
            problems.push(problem);
            next = imports.iter().find(|((from, _), _)| from == to);
        }
    }
    assert_none("These imports end in a circle. Move shared items to a lower module:", &problems);
}

/// Returns the pairs of top-level modules of which the first imports the second, with a place where it does. Tests are
/// left out.
fn imports_of_modules(folder: &str) -> BTreeMap<(String, String), String> {
    let root = tree::file(&format!("{folder}/lib.rs")).map_or("", |root| &root.text);
    let mut imports = BTreeMap::new();
    for file in rust_files_under(folder) {
        let path = file.path[folder.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
        let path: Vec<_> = path.split('/').collect();
        if path.iter().any(|name| ["tests", "test_data"].contains(name)) {
            continue;
        }
        let code = file.text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let code = without_comments(code);
        for prefix in ["crate::", &"super::".repeat(path.len())] {
            for (line, name) in names_after(prefix, &code) {
                let pair = (path[0].to_owned(), source_of(name, root).unwrap_or(name).to_owned());
                if pair.0 != pair.1 {
                    imports.insert(pair, format!("{}:{line}", file.path));
                }
            }
        }
    }
    imports
}

/// Returns the module from which the root of a crate takes `name`, if it does.
fn source_of<'r>(name: &str, root: &'r str) -> Option<&'r str> {
    let imports = root.split("use ").filter_map(|rest| rest.split(';').next()?.split_once("::"));
    let mut imports = imports.filter(|(module, _)| root.contains(&format!("mod {module};")));
    let is_module = root.contains(&format!("mod {name};"));
    imports.find(|(_, items)| !is_module && has_word(items, name)).map(|(module, _)| module)
}
