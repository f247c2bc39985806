//! Checks the imports between the modules of a crate.

use crate::assert_none;
use crate::source::{names_after, without_comments};
use crate::tree::{folders_of, rust_files_under};

/// The folders of the simulator. Each may import only from earlier ones. The first is a separate crate.
const SIM_FOLDERS: [&str; 8] =
    ["scenario", "cluster", "check", "system", "run", "explore", "registry", "campaign"];

/// The module with the former names of public items. Other modules export their own from there.
const COMPAT: &str = "compat";

#[test]
fn folders_of_the_simulator_import_only_from_earlier_ones() {
    let mut problems = Vec::new();
    for (rank, folder) in SIM_FOLDERS.iter().enumerate() {
        for file in rust_files_under(&format!("sim/src/{folder}")) {
            for (line, module) in names_after("crate::", &without_comments(&file.text)) {
                // The prelude is refused, too, because it could hide the folder.
                if module != COMPAT && !SIM_FOLDERS[..=rank].contains(&module) {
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
    folders.retain(|folder| !SIM_FOLDERS.contains(folder) && *folder != COMPAT);
    assert!(folders.is_empty(), "add these folders to `SIM_FOLDERS`: {folders:?}");
}
