//! Random faults show each known defect of the crate. With the adapter's workaround, the same seeds hold.

use interregnum_foreign_raft::TikvRaft;
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::prelude::register;
use interregnum_sim::run::panics::record_panic_places;
use interregnum_sim::scenario::Scenario;

/// The number of seeds with and without the workaround. The rarest defect shows in 3 of 100 seeds.
const SEEDS: u64 = 200;

fn run_seeds(scenario: &Scenario) -> Vec<Outcome> {
    let prepared = register(TikvRaft).prepare(scenario).unwrap_or_else(|wrong| panic!("{wrong:?}"));
    (0..SEEDS).map(|seed| prepared.run(seed)).collect()
}

/// Requires that each failure of the scenario is the expected one, with one of `details` in its description, and that there is at
/// least one. Without the defect, no seed may fail.
fn check_defect(text: &str, details: &[&str]) {
    record_panic_places(false);
    let mut scenario: Scenario = serde_json::from_str(text).unwrap();
    let violations: Vec<_> =
        run_seeds(&scenario).into_iter().filter_map(|outcome| outcome.violation).collect();
    assert!(!violations.is_empty(), "{SEEDS} seeds do not show it");
    for violation in violations {
        assert_eq!(Some(&violation.invariant), scenario.expect.invariant.as_ref());
        let is_known = details.iter().any(|detail| violation.what.contains(detail));
        assert!(is_known, "another failure: {violation:?}");
    }
    scenario.settings.remove("defect").expect("a defect");
    for outcome in run_seeds(&scenario) {
        let Outcome { seed, observed, violation, .. } = outcome;
        assert_eq!(observed, Observed::Held, "seed {seed}: {violation:?}");
    }
}

#[test]
fn a_removed_leader_panics() {
    check_defect(
        include_str!("../scenarios/defects/removed-leader.json"),
        &["raft.rs:1055", "raft.rs:943"],
    );
}

#[test]
fn the_last_voter_panics() {
    check_defect(include_str!("../scenarios/defects/last-voter.json"), &["raft.rs:1214"]);
}

#[test]
fn an_election_during_a_snapshot_panics() {
    check_defect(include_str!("../scenarios/defects/unsynced-snapshot.json"), &["raft.rs:1543"]);
}

#[test]
fn a_replaced_leader_answers_reads() {
    check_defect(include_str!("../scenarios/defects/lease-reads.json"), &["a read shows"]);
}
