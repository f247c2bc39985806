//! Tests that exempt bugs really cannot occur, and that an audit notices planted bugs that are not caught.

use interregnum_paxos::internals::EXEMPT;
use interregnum_paxos::{MUTANTS, register};
use interregnum_sim::campaign::Seeds;
use interregnum_sim::campaign::audit::{
    BugTrial, CatchResult, PreparedBug, load_without_bug, try_planted_bug,
};
use interregnum_sim::registry::Registry;
use interregnum_sim::run::monitor::NoMonitor;
use std::fs;
use std::path::Path;

fn registry() -> Registry {
    Registry::new().with(register())
}

fn prepare_bug(registry: &Registry, id: &str) -> PreparedBug {
    let planted_bug = MUTANTS.iter().find(|bug| bug.id == id).expect("a planted bug");
    PreparedBug::new(registry, planted_bug).unwrap_or_else(|unfit| panic!("{id}: {unfit:?}"))
}

fn try_bug(bug: &PreparedBug) -> BugTrial {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("threads");
    let seeds = Seeds { first: 0, count: 3 };
    try_planted_bug(bug, seeds, &pool, &NoMonitor).expect("the simulation is in order")
}

/// Leases on wall clocks are not possible: no source file of the machine reads a wall clock.
#[test]
fn no_wall_clock_is_read() {
    let core = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../core/src");
    let reads_wall_clock =
        |path: &Path| fs::read_to_string(path).expect("a source").contains("wall(");
    assert!(
        reads_wall_clock(&core.join("machine.rs")),
        "the function that reads a wall clock has this name"
    );
    let sources = ["paxos", "paxos/eras"].map(|folder| fs::read_dir(core.join(folder)).unwrap());
    let sources = sources.into_iter().flatten().map(|source| source.expect("a file").path());
    let sources: Vec<_> = sources.filter(|source| !source.ends_with("eras")).collect();
    assert!(sources.len() > 10);
    for source in sources {
        assert!(!reads_wall_clock(&source), "{}", source.display());
    }
    assert!(EXEMPT.iter().any(|exempt| exempt.id == "paxos/lease-on-wall-clock"));
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_bug_that_is_not_planted_survives_or_never_deviated() {
    let registry = registry();
    let forges = "paxos/host-forges-facts";
    let mut bug = prepare_bug(&registry, forges);
    bug.planted = load_without_bug(&registry, &bug.planted).expect("a sound twin");
    let trial = try_bug(&bug);
    assert_eq!(
        (trial.catch, trial.deviations),
        (CatchResult::Survived, None),
        "nothing was counted"
    );

    // Before the first snapshot, the machine reports no fact that the host could forge.
    let mut idle = prepare_bug(&registry, forges);
    let mut scenario = idle.planted.scenario.clone();
    scenario.settings.insert("snapshot_every".to_owned(), 1_000_000.into());
    let subject = registry.find("paxos").expect("it was registered");
    idle.planted.prepared = subject.prepare(&scenario).unwrap_or_else(|wrong| panic!("{wrong:?}"));
    let trial = try_bug(&idle);
    assert_eq!((trial.catch, trial.deviations), (CatchResult::NeverDeviated, Some(0)));
    assert!(trial.is_failed() && trial.failed.is_none());
}

#[test]
fn a_catch_by_another_property_fails() {
    let registry = registry();
    let other = prepare_bug(&registry, "paxos/host-forges-facts").planted_bug;
    let bug = PreparedBug {
        planted_bug: other,
        ..prepare_bug(&registry, "paxos/host-fires-timers-early")
    };
    let trial = try_bug(&bug);
    assert_eq!((trial.catch, trial.seeds), (CatchResult::CaughtByOther, 1));
    assert!(trial.is_failed() && trial.twin.has_held());
}
