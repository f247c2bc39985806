//! Random faults find the mistakes of a small storage engine, and nothing in the sound one.

use super::*;
use std::time::Duration;

/// Without time, the sound engine gets 20 seeds, and the search for each mistake up to 2,000.
const TIME: Duration = Duration::ZERO;
const ERRORS: [ChaosKind; 2] = [ChaosKind::DiskError, ChaosKind::FullDisk];

fn engine() -> Program {
    probe("files-engine").ready_when_prints("@found")
}

fn with_mistakes(names: &[&'static str]) -> Program {
    let mut program = engine();
    for name in names {
        program = program.planted_bug(name, engine().arg(*name));
    }
    program
}

fn simulation(program: Program) -> Simulation<Process> {
    Process::nodes(1, program).durable_operations().lasting(Span::secs(3))
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn default_faults_find_the_mistakes_of_an_engine() {
    let mistakes = ["no-sync", "wrong-file", "rename-before-sync", "unsynced-recovery"];
    simulation(with_mistakes(&mistakes)).assert_holds_for(TIME);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn errors_find_a_second_sync_of_an_engine() {
    simulation(with_mistakes(&["second-sync"])).further_faults(ERRORS).assert_holds_for(TIME);
}

/// The two tests above print the seeds that catch these mistakes.
#[test]
fn known_seeds_find_a_missing_sync_and_a_second_sync() {
    simulation(with_mistakes(&["no-sync"])).assert_holds(4..5);
    simulation(with_mistakes(&["second-sync"])).further_faults(ERRORS).assert_holds(16..17);
}

#[test]
fn the_level_posix_finds_that_an_engine_does_not_sync_its_folder() {
    simulation(with_mistakes(&["no-folder-sync"]).posix_files()).assert_holds(0..4);
}

#[test]
fn the_level_linux_accepts_that_an_engine_does_not_sync_its_folder() {
    simulation(engine().arg("no-folder-sync")).assert_holds(0..4);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn a_sound_engine_survives_default_faults() {
    for level in LEVELS {
        simulation(level(engine())).assert_holds(0..100);
    }
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn a_sound_engine_survives_errors() {
    for level in LEVELS {
        simulation(level(engine())).further_faults(ERRORS).assert_holds(0..100);
    }
}
