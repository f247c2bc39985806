//! Builds the programs of the folder `drivers`.

use interregnum_linux::prelude::*;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const SOURCES: &str = env!("CARGO_MANIFEST_DIR");

/// Returns a driver of the workspace `faulty` or `sound`.
pub(crate) fn rust_driver(workspace: &str, name: &str) -> Program {
    let target = output_folder().join(workspace);
    run(Command::new(env!("CARGO"))
        .args(["build", "--quiet", "--locked", "--bin", name, "--target-dir"])
        .arg(&target)
        .current_dir(Path::new(SOURCES).join(workspace)));
    Program::new(target.join("debug").join(name)).ready_when_prints("@found")
}

/// Returns the driver of an installed library, with the planted bug `no-sync`.
pub(crate) fn c_driver(library: &str) -> Program {
    let binary = output_folder().join(library);
    run(Command::new("cc")
        .args([
            "-Wall",
            "-Werror",
            "main.c",
            &format!("{library}.c"),
            &format!("-l{library}"),
            "-o",
        ])
        .arg(&binary)
        .current_dir(Path::new(SOURCES).join("drivers/c")));
    let seen = format!("/opt/{library}");
    let driver = rust_driver("sound", "piped").mount(binary, &seen).arg(seen);
    driver.clone().planted_bug("no-sync", driver.arg("--no-sync"))
}

fn output_folder() -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("drivers");
    fs::create_dir_all(&folder).unwrap();
    folder
}

fn run(command: &mut Command) {
    assert!(command.status().unwrap().success(), "{command:?} has failed");
}
