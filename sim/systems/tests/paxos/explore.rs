//! Exhaustive searches of small clusters.

use crate::support::{decode, scenario_of};
use interregnum_core::Fingerprint;
use interregnum_paxos::{KvLoad, PaxosSettings, PaxosSystem};
use interregnum_sim::explore::cluster::{
    ClusterModel, SearchFailure, SearchFunctions, SearchOptions, SearchReport,
};
use interregnum_sim::explore::{ExerciseCount, NoWatcher, Search, SearchResult};
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::scenario::search::{ExploreSettings, Reductions, SearchBounds, SearchStep};
use interregnum_sim::scenario::{Mistake, Scenario};
use interregnum_sim::system::Setup;
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::LazyLock;

type ClusterSearchResult = SearchResult<SearchStep, SearchFailure>;

fn scenario(nodes: u8) -> Scenario {
    decode(&scenario_of("paxos", &json!({ "cluster": { "nodes": nodes } })))
}

static SETTINGS: LazyLock<PaxosSettings> = LazyLock::new(PaxosSettings::default);
static LOAD: LazyLock<KvLoad> = LazyLock::new(KvLoad::default);

fn setup(scenario: &Scenario) -> Setup<'_, PaxosSystem> {
    Setup { scenario, settings: &SETTINGS, load: &LOAD, mutant: None }
}

/// Searches Paxos on `nodes` nodes. Returns the result and the fingerprints of all decisions.
fn search_decisions(
    nodes: u8,
    bounds: SearchBounds,
    reductions: Reductions,
) -> (ClusterSearchResult, BTreeSet<Fingerprint>) {
    let scenario = scenario(nodes);
    let model =
        ClusterModel::new(&PaxosSystem, setup(&scenario), bounds, reductions).expect("it can");
    let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("threads");
    let mut decided = BTreeSet::new();
    let result = Search::of(&model).breadth_first_with(&pool, |state| {
        decided.insert(model.decisions_fingerprint(state));
    });
    (result, decided)
}

/// Each of three nodes starts, syncs the records that it read, and exchanges an `Ask` and a `Tell` with each other
/// node. The three syncs and the six exchanges are independent of each other, which gives 2^3 * 3^6 states.
#[test]
fn the_number_of_states_without_timers_is_as_computed_by_hand() {
    let (all, _) = search_decisions(3, SearchBounds::default(), Reductions::NONE);
    assert!(all.is_complete());
    assert_eq!((all.states, all.distinct), (8 * 729, 8 * 729));
}

/// Bounds that are small enough for a search without reductions in a debug build.
const SMALL: [(u8, SearchBounds); 4] = {
    let none = SearchBounds { active: Some(1), ..SearchBounds::NONE };
    [
        (2, SearchBounds { timers: 1, clients: 1, calls: 1, ..none }),
        (2, SearchBounds { timers: 1, power_losses: 1, unsteady: Some(1), ..none }),
        (2, SearchBounds { timers: 1, crashes: 1, effects: 2, unsteady: Some(1), ..none }),
        (
            1,
            SearchBounds {
                timers: 3,
                clients: 2,
                calls: 1,
                power_losses: 1,
                disk_errors: 1,
                ..none
            },
        ),
    ]
};

/// A paused node finishes its step late, and the messages of a partitioned node arrive late. Messages may be late
/// anyway, so neither fault can lead to new decisions.
#[test]
fn pauses_and_partitions_add_states_but_no_decisions() {
    let (nodes, bounds) = SMALL[0];
    let (without_faults, decided) = search_decisions(nodes, bounds, Reductions::ALL);
    for with_faults in [
        SearchBounds { pauses: 1, effects: 3, ..bounds },
        SearchBounds { partitions: 1, ..bounds },
        SearchBounds { pauses: 1, effects: 1, partitions: 1, ..bounds },
    ] {
        let (result, decided_with_faults) = search_decisions(nodes, with_faults, Reductions::ALL);
        assert!(
            result.is_complete() && decided_with_faults == decided,
            "{with_faults:?}: {:?}",
            result.end
        );
        assert!(result.states > without_faults.states);
    }
}

/// Returns the mistakes in the bounds of a search of two nodes.
fn mistakes_in(bounds: SearchBounds) -> Vec<Mistake> {
    let scenario = scenario(2);
    ClusterModel::new(&PaxosSystem, setup(&scenario), bounds, Reductions::ALL)
        .err()
        .unwrap_or_default()
}

#[test]
fn bounds_that_are_too_large_are_refused() {
    let refused = mistakes_in(SearchBounds { timers: 32, ..SearchBounds::default() });
    let refused: Vec<_> = refused.iter().map(ToString::to_string).collect();
    assert_eq!(refused, ["explore.bounds.timers: found `32`, expected at most 31"]);
}

#[test]
fn bounds_without_effect_are_refused() {
    let bounds = SearchBounds { timers: 1, ..SearchBounds::default() };
    for (bounds, at) in [
        (SearchBounds { pauses: 1, ..bounds }, "pauses"),
        (SearchBounds { effects: 1, ..bounds }, "effects"),
        (SearchBounds { torn_writes: 1, ..bounds }, "torn_writes"),
        (SearchBounds { calls: 1, ..bounds }, "calls"),
        (SearchBounds { clients: 1, ..bounds }, "clients"),
        (SearchBounds { timers: 0, timers_each: Some(1), ..bounds }, "timers_each"),
        (SearchBounds { active: Some(3), ..bounds }, "active"),
        (SearchBounds { unsteady: Some(3), ..bounds }, "unsteady"),
    ] {
        let paths: Vec<_> = mistakes_in(bounds).into_iter().map(|mistake| mistake.path).collect();
        assert_eq!(paths, [format!("explore.bounds.{at}")]);
    }
}

#[test]
fn results_do_not_depend_on_threads_or_search_order() {
    let (nodes, bounds) = SMALL[0];
    let scenario = scenario(nodes);
    let model =
        ClusterModel::new(&PaxosSystem, setup(&scenario), bounds, Reductions::ALL).expect("it can");
    let depth_first = Search::of(&model).depth_first();
    for threads in [1, 3] {
        let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build().expect("threads");
        let result = Search::of(&model).breadth_first(&pool);
        assert_eq!(
            (result.states, result.transitions),
            (depth_first.states, depth_first.transitions)
        );
        assert_eq!(result.exercised, depth_first.exercised);
    }
}

/// Searches correct Paxos as the command does.
fn search_as_command(scenario: &Scenario, bounds: SearchBounds, threads: usize) -> SearchReport {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build().expect("threads");
    let explore = ExploreSettings { bounds, ..ExploreSettings::default() };
    let options = SearchOptions {
        explore: &explore,
        deep: false,
        decisions: false,
        memory_bytes: u64::MAX,
        pool: &pool,
        watch: &NoWatcher,
    };
    SearchFunctions::new()
        .explore(&PaxosSystem, setup(scenario), options)
        .expect("it can be searched")
}

fn times_exercised(result: &SearchReport, property: &str) -> u64 {
    let is_asked_for = |exercised: &&ExerciseCount| exercised.property == property;
    result.exercised.iter().find(is_asked_for).map_or(0, |exercised| exercised.times)
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn exercised_properties_do_not_depend_on_threads() {
    for (nodes, bounds) in SMALL {
        let scenario = scenario(nodes);
        let with_one_thread = search_as_command(&scenario, bounds, 1);
        let with_three_threads = search_as_command(&scenario, bounds, 3);
        assert!(
            with_one_thread.exercised.iter().any(|exercised| exercised.times > 0),
            "{bounds:?}"
        );
        assert_eq!(with_one_thread, with_three_threads, "{bounds:?}");
    }
}

/// After each answer, the search judges the clients' history as if the run ended there.
#[test]
fn answers_to_clients_exercise_a9() {
    let (nodes, bounds) = SMALL[0];
    let calls = search_as_command(&scenario(nodes), bounds, 1);
    let none =
        search_as_command(&scenario(nodes), SearchBounds { clients: 0, calls: 0, ..bounds }, 1);
    assert!(times_exercised(&calls, "A9") > 0, "{:?}", calls.exercised);
    assert_eq!(times_exercised(&none, "A9"), 0);
    let zeros = none.exercised.iter().map(|exercised| exercised.property);
    assert!(zeros.eq(calls.exercised.iter().map(|exercised| exercised.property)));
}

#[test]
fn a_search_that_exercises_nothing_is_inconclusive() {
    let none = SearchBounds { timers: 0, clients: 0, calls: 0, ..SMALL[0].1 };
    let scenario = scenario(1);
    let result = search_as_command(&scenario, none, 1);
    assert!(result.complete && !result.exercised.is_empty());
    assert!(result.exercised.iter().all(|exercised| exercised.times == 0), "{result:?}");
    let (verdict, reason) = result.judge(&scenario, Some(result.states));
    assert_eq!(verdict, Verdict::Inconclusive);
    assert!(reason.is_some_and(|why| why.starts_with("no invariant was exercised")));
    let (verdict, _) = result.judge(&scenario, Some(result.states + 1));
    assert_eq!(verdict, Verdict::Failed, "a wrong number of states is worse");
}

#[test]
fn a_search_must_exercise_what_its_scenario_asks_for() {
    let (nodes, bounds) = SMALL[0];
    let mut scenario = scenario(nodes);
    let result = search_as_command(&scenario, bounds, 1);
    let mut judge = |name: &str, least| {
        scenario.explore.get_or_insert_default().at_least = [(name.to_owned(), least)].into();
        result.judge(&scenario, None).0
    };
    let all = times_exercised(&result, "A9");
    assert_eq!(judge("A9", all), Verdict::Passed);
    assert_eq!(judge("A9", all + 1), Verdict::Failed);
    assert_eq!(judge("leader-changes", 1), Verdict::Inconclusive, "no search counts them");
}
