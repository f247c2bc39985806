//! Exhaustive searches in which time passes, because PaxosLease depends on clocks.

use crate::support::{decode, scenario_of};
use interregnum_core::paxos_lease::{PaxosLease, Terms};
use interregnum_core::{Ppm, Span};
use interregnum_sim::explore::cluster::{
    ClusterModel, ClusterState, ClusterWorkspace, SearchFailure,
};
use interregnum_sim::explore::{Model, Search, SearchEnd, SearchResult, StepResult};
use interregnum_sim::scenario::search::{
    PassingTime, Reductions, SearchBounds, SearchEvent, SearchStep,
};
use interregnum_sim::scenario::{Duration, Scenario};
use interregnum_sim::system::Setup;
use interregnum_systems::paxos_lease::{
    ActLoad, MUTANTS, Pause, PaxosLeaseSettings, PaxosLeaseSystem, Planted,
};
use proptest::prelude::*;
use serde_json::json;

fn scenario(nodes: u8) -> Scenario {
    decode(&scenario_of("paxos-lease", &json!({ "cluster": { "nodes": nodes } })))
}

/// Calls `use_model` with the model of a cluster with `nodes` nodes, a lease with these terms, and a planted bug, if
/// one is named.
fn with_model<T>(
    nodes: u8,
    bug: Option<&str>,
    terms: Terms,
    bounds: SearchBounds,
    use_model: impl FnOnce(&ClusterModel<'_, PaxosLeaseSystem>) -> T,
) -> T {
    let immediately = Pause { min: Duration(Span::ZERO), max: Duration(Span::nanos(1)) };
    let settings = PaxosLeaseSettings {
        grant: Duration(terms.grant),
        clock_rate_bound_ppm: terms.rate.0,
        attempt: Some(immediately),
        renewal: Some(immediately),
    };
    let scenario = scenario(nodes);
    let load = ActLoad { clients: 2, ..ActLoad::default() };
    let id = bug.map(|bug| format!("paxos-lease/{bug}"));
    let mutant = MUTANTS.iter().find(|bug| Some(bug.id) == id.as_deref());
    assert_eq!(mutant.is_some(), bug.is_some());
    let setup = Setup { scenario: &scenario, settings: &settings, load: &load, mutant };
    let model =
        ClusterModel::new(&PaxosLeaseSystem, setup, bounds, Reductions::ALL).expect("it can");
    use_model(&model)
}

fn search(
    nodes: u8,
    bug: Option<&str>,
    terms: Terms,
    bounds: SearchBounds,
) -> SearchResult<SearchStep, SearchFailure> {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("threads");
    with_model(nodes, bug, terms, bounds, |model| Search::of(model).breadth_first(&pool))
}

/// Returns terms with a grant of this many ticks, for clocks without errors.
const fn ticks(grant: u64) -> Terms {
    Terms { grant: Span::nanos(grant), rate: Ppm(0) }
}

/// Returns the bounds on time for a search in which clocks advance by `beat` nanoseconds at a time, at most `beats`
/// times.
const fn time(beat: u64, rate_ppm: u32, beats: Option<u8>) -> Option<PassingTime> {
    Some(PassingTime { beat: Duration(Span::nanos(beat)), rate_ppm, beats })
}

/// Asserts that a search finds no violation in the correct machine, and finds a violation of `property` with the bug.
fn assert_search_finds(nodes: u8, bug: &str, property: &str, terms: Terms, bounds: SearchBounds) {
    let result = search(nodes, None, terms, bounds);
    assert!(result.is_complete(), "{:?}", result.end);
    let result = search(nodes, Some(bug), terms, bounds);
    assert!(
        matches!(&result.end, SearchEnd::Wrong(SearchFailure::Violated(violated)) if violated.property.id == property),
        "{bug}: {:?} after {} states",
        result.end,
        result.states
    );
}

/// Bounds in which two nodes ask for the lease once each.
const TWO_REQUESTS: SearchBounds = SearchBounds {
    timers: 2,
    timers_each: Some(1),
    active: Some(2),
    unsteady: Some(1),
    ..SearchBounds::NONE
};

#[test]
fn a_search_without_time_refuses_a_machine_that_reads_a_clock() {
    let result = search(3, None, ticks(2), TWO_REQUESTS);
    let SearchEnd::Wrong(SearchFailure::Unfit(why)) = &result.end else {
        panic!("{:?}", result.end)
    };
    assert!(why.contains("reads a clock") && why.contains("bounds.time"), "{why}");
    let time = time(1, 0, Some(1));
    let result = search(3, Some("wall-clock"), ticks(2), SearchBounds { time, ..TWO_REQUESTS });
    let SearchEnd::Wrong(SearchFailure::Unfit(why)) = &result.end else {
        panic!("{:?}", result.end)
    };
    assert!(why.contains("wall clock"), "{why}");
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn one_node_holds_the_lease_in_every_order_of_events() {
    let bounds = SearchBounds { time: time(1, 0, None), ..TWO_REQUESTS };
    assert_search_finds(3, "accept-ignores-promise", "L2", ticks(2), bounds);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn half_of_four_nodes_are_no_majority() {
    let bounds = SearchBounds { time: time(1, 0, Some(0)), unsteady: None, ..TWO_REQUESTS };
    assert_search_finds(4, "minority-quorum", "L2", ticks(2), bounds);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn a_holder_with_a_slow_clock_needs_a_margin() {
    let terms = Terms { grant: Span::nanos(5), rate: Ppm(250_000) };
    let bounds = SearchBounds { time: time(4, 250_000, None), ..TWO_REQUESTS };
    assert_search_finds(3, "held-without-margin", "L2", terms, bounds);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-system-tests)"]
fn a_restarted_acceptor_is_silent_for_exactly_the_required_time() {
    let bounds = SearchBounds { time: time(1, 0, Some(3)), crashes: 1, ..TWO_REQUESTS };
    assert_search_finds(3, "silence-a-tick-short", "L3", ticks(2), bounds);
}

#[test]
fn a_search_needs_clocks_that_count_whole_nanoseconds() {
    for (time, why) in [
        (time(3, 250_000, None), "does not count whole nanoseconds"),
        (time(0, 0, None), "expected between 1ns and 1000s"),
        (time(4, 500_001, None), "expected at most 500000"),
    ] {
        let scenario = scenario(3);
        let load = ActLoad::default();
        let settings = PaxosLeaseSettings::default();
        let setup = Setup { scenario: &scenario, settings: &settings, load: &load, mutant: None };
        let model = ClusterModel::new(
            &PaxosLeaseSystem,
            setup,
            SearchBounds { time, ..TWO_REQUESTS },
            Reductions::ALL,
        );
        let refused = model.err().unwrap_or_default();
        let refused: Vec<_> = refused.iter().map(ToString::to_string).collect();
        assert!(refused.join("; ").contains(why), "{refused:?}");
    }
}

/// Lets time pass in a state, without choosing it as a step of the search. `fast_clocks` has a bit for each node, which
/// is set if the node's clock is fast.
fn let_time_pass(
    model: &ClusterModel<'_, PaxosLeaseSystem>,
    workspace: &mut ClusterWorkspace<'static, PaxosLease<Planted>>,
    state: &ClusterState<PaxosLease<Planted>>,
    fast_clocks: u8,
) -> ClusterState<PaxosLease<Planted>> {
    // The workspace holds the result even if the step leads to no new state.
    let pass = SearchStep {
        what: SearchEvent::Pass(fast_clocks),
        dice: 0,
        crash_after: None,
        pause_after: None,
    };
    let mut exclusions = vec![0; model.bounds().len()];
    let _ = model.step(workspace, state, &pass, &mut exclusions);
    model.build(workspace, state)
}

/// Takes the same steps through a model twice. If passing time does not change the fingerprint of the second state,
/// more time passes there than in the first. The two states then differ in all clock readings and deadlines. They must
/// still offer the same choices, and each choice must lead to the same result.
fn walk_twice(model: &ClusterModel<'_, PaxosLeaseSystem>, steps: &[u16]) -> u64 {
    let mut workspace = model.workspace();
    let mut exclusions = vec![0; model.bounds().len()];
    let mut first = model.initial(&mut workspace);
    let mut second = model.initial(&mut model.workspace());
    let mut choices = Vec::new();
    let mut later_choices = Vec::new();
    let mut differences = 0;
    for step in steps {
        let fast_clocks = u8::try_from(step % 8).unwrap_or(0);
        let later = let_time_pass(model, &mut workspace, &second, fast_clocks);
        if model.key(&later) == model.key(&second) {
            second = later;
            differences += 1;
        }
        choices.clear();
        later_choices.clear();
        model.choices(&first, &mut choices, &mut exclusions);
        model.choices(&second, &mut later_choices, &mut exclusions);
        assert_eq!(choices, later_choices);
        let Some(choice) = choices.get(usize::from(*step) % choices.len().max(1)) else { break };
        let first_result = model.step(&mut workspace, &first, choice, &mut exclusions);
        if matches!(first_result, StepResult::To(_)) {
            first = model.build(&mut workspace, &first);
        }
        let second_result = model.step(&mut workspace, &second, choice, &mut exclusions);
        match (first_result, second_result) {
            (StepResult::To(first_key), StepResult::To(second_key)) => {
                assert_eq!(first_key, second_key, "after {choice:?}");
                second = model.build(&mut workspace, &second);
            }
            (StepResult::Same, StepResult::Same) => {}
            (StepResult::Wrong(_), StepResult::Wrong(_)) => break,
            (first_result, second_result) => {
                panic!("{choice:?} leads to {first_result:?} and to {second_result:?}")
            }
        }
    }
    differences
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    /// A step leads to the same state, whether clocks and deadlines are reset to zero or keep running.
    #[test]
    fn resetting_clocks_does_not_change_steps(
        grant in 4_u64..12,
        has_bug in any::<bool>(),
        steps in prop::collection::vec(any::<u16>(), 1..120),
    ) {
        let terms = Terms { grant: Span::nanos(grant), rate: Ppm(250_000) };
        let bounds = SearchBounds {
            time: time(4, 250_000, None),
            timers: 31,
            timers_each: None,
            crashes: 3,
            pauses: 3,
            effects: 3,
            unsteady: None,
            clients: 1,
            calls: 1,
            duplicates: 3,
            ..TWO_REQUESTS
        };
        let bug = has_bug.then_some("held-without-margin");
        with_model(3, bug, terms, bounds, |model| walk_twice(model, &steps));
    }
}

#[test]
fn the_two_walks_differ_in_time() {
    let bounds =
        SearchBounds { time: time(1, 0, None), timers: 31, timers_each: None, ..TWO_REQUESTS };
    let steps: Vec<_> = (0..200_u16).map(|nth| nth.wrapping_mul(40_503)).collect();
    let differences = with_model(3, None, ticks(2), bounds, |model| walk_twice(model, &steps));
    assert!(differences > 3, "{differences}");
}
