//! The message of a failure, its reduction, and its saved files.

use super::*;
use std::fs;
use std::path::PathBuf;

/// The reduction cannot move a fault before the end of the first script, because the program is ready only then.
fn ready_after(first: &str, later: &str) -> Program {
    scripts(&format!("{first}; say ready"), later).ready_when_prints("ready")
}

/// Returns a test in which the power fails, and the program must not print `wrong`.
fn forbidding(program: Program, wrong: &'static str) -> Simulation<Process> {
    let is_right = move |(): &mut (), line: &Line| line.text() != wrong;
    Process::nodes(1, program).faults([total_loss()]).line_invariant(
        "files are right",
        (),
        is_right,
    )
}

#[test]
fn a_failure_lists_its_losses_by_path_with_their_level_and_rules() {
    let first = "open index; write x; open new; write a; sync
        ; rename new MANIFEST; fsync; open index; write y; open MANIFEST; pwrite 1 b";
    let program = ready_after(first, "show MANIFEST").posix_files();
    let parts = [
        "the rename of `new` to `MANIFEST` is undone",
        "`index` loses the writes to the sector at byte 0",
        "loses its last 512 bytes",
        "the level POSIX",
        "POSIX: A change of names is durable only after a sync of its own folder",
        "Linux: Appended bytes are durable only after a sync",
    ];
    failure(forbidding(program, "MANIFEST is missing"), &parts);
}

#[test]
fn the_reduction_keeps_only_the_needed_loss_and_the_files_after_it_are_saved() {
    let first = "mkdir wal; open wal/7.log; write a; open index; write x; sync
        ; pwrite 0 y; open wal/7.log O_APPEND; write b; open spare; write z";
    let program = ready_after(first, "show wal/7.log; open wal/7.log; write c");
    // Without random faults, the message would show the original run.
    let test = forbidding(program, "wal/7.log=a").random_faults([ChaosKind::Loss]);
    let parts = ["loses power: `wal/7.log` loses its last 512 bytes\n", "at the level Linux"];
    let folder = folder_in(&failure(test, &parts)).join("node-0");
    let mut entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let is_saved = |path: &PathBuf| path.to_string_lossy().contains("files-after-power-failure");
    let home = entries.find(is_saved).unwrap().join("home/node");
    for (path, letter) in [("wal/7.log", b'a'), ("index", b'y'), ("spare", b'z')] {
        assert_eq!(fs::read(home.join(path)).unwrap(), [letter; 512], "{path}");
    }
}
