//! Threads that rest.

use super::*;
use interregnum_sim::scenario::{ChaosKind, Scenario};
use std::collections::BTreeSet;

const SEEDS: std::ops::Range<u64> = 0..20;

fn tickets(variant: &str) -> Simulation<Process> {
    let is_new = |seen: &mut BTreeSet<String>, line: &Line| seen.insert(line.text().to_owned());
    let test = Process::nodes(1, probe("tickets-of-threads").arg(variant));
    test.line_invariant("tickets differ", BTreeSet::new(), is_new)
}

fn with_rests(variant: &str) -> Simulation<Process> {
    let rests = |second: u64| during(Fault::thread_rests(0.into()), second * 1000, 1000);
    tickets(variant).faults([0, 1, 2].map(rests))
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_rest_opens_a_gap_between_two_locks_and_is_a_step_of_the_failure() {
    let message = panic_of(|| with_rests("lock").assert_holds(SEEDS));
    assert_contains(&message, &["tickets differ", "the thread `seller` rest for", "take_with_gap"]);
}

#[test]
fn a_rest_opens_a_gap_before_an_atomic_instruction() {
    assert_contains(&panic_of(|| with_rests("atomic").assert_holds(SEEDS)), &["tickets differ"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_sound_program_survives_rests() {
    with_rests("sound").assert_holds(SEEDS);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_program_that_copies_its_code_survives_rests() {
    with_rests("copy").assert_holds(0..8);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn rests_come_with_pauses_and_only_they_open_the_gap() {
    let pauses = || tickets("lock").random_faults([ChaosKind::Pause]);
    assert_contains(&panic_of(|| pauses().assert_holds(SEEDS)), &["thread rests on"]);
    let only_pauses = |scenario: &mut Scenario| {
        let chaos = scenario.chaos.as_mut().unwrap();
        chaos.kinds = Some(vec![ChaosKind::Pause]);
        chaos.exact = true;
    };
    pauses().edit_scenario(only_pauses).assert_holds(0..3);
}
