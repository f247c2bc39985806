//! `interregnum scenario format`: gives scenario files one layout.

use crate::Program;
use crate::exit::Exit;
use crate::files::{path_error, write_temporary_file};
use crate::input;
use crate::io::Io;
use interregnum_sim::scenario;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Formats these files, or only names those that would change if `check` is true.
pub(super) fn format_scenarios(
    program: &Program,
    files: &[PathBuf],
    check: bool,
    io: &mut Io,
) -> Exit {
    let mut exit = Exit::Passed;
    for path in files {
        // Other JSON files in the same folder stay as they are: only a valid scenario is formatted.
        if input::load_scenario(program, path, io).is_none() {
            exit = exit.or_worse(Exit::Usage);
            continue;
        }
        let name = io.style().printable(&path.display().to_string());
        match format_file(path, check) {
            Ok(false) => {}
            Ok(true) if check => {
                io.print(&format!("{name}: not formatted\n"));
                exit = exit.or_worse(Exit::Failed);
            }
            Ok(true) => io.print(&format!("{name}: formatted\n")),
            Err(reason) => io.fail(Exit::Usage, &reason),
        }
    }
    exit
}

/// Returns true if the layout of the file differs, and writes the file anew unless this is a check.
fn format_file(path: &Path, check: bool) -> Result<bool, String> {
    // The file behind a symbolic link changes, not the link.
    let path = fs::canonicalize(path).map_err(|error| file_error(path, &error))?;
    let with_path = |error| file_error(&path, &error);
    let old = fs::read(&path).map_err(with_path)?;
    let new = scenario::format_json(&old)
        .map_err(|problem| format!("{}: {}", path.display(), problem.message))?;
    let differs = new.as_bytes() != old;
    if differs && !check {
        let folder = path.parent().unwrap_or(Path::new("/"));
        let file = write_temporary_file(folder, &new).map_err(with_path)?;
        let permissions = fs::metadata(&path).map_err(with_path)?.permissions();
        file.as_file().set_permissions(permissions).map_err(with_path)?;
        file.persist(&path).map_err(|error| with_path(error.error))?;
    }
    Ok(differs)
}

/// Returns the error message for a file that could not be read or replaced.
fn file_error(path: &Path, error: &io::Error) -> String {
    format!("{}; formatting needs a readable file in a writable folder", path_error(path, error))
}
