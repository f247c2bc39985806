//! Paxos on the simulator's own machines and disks, within bounds.

use crate::{peer, pool};
use interregnum_paxos::{MUTANTS, PaxosSystem};
use interregnum_sim::check::PlantedBug;
use interregnum_sim::explore::cluster::ClusterModel;
use interregnum_sim::explore::{Model, Search, SearchEnd, StateKey};
use interregnum_sim::scenario::Scenario;
use interregnum_sim::scenario::search::{Reductions, SearchBounds};
use interregnum_sim::system::Setup;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Returns a model whose settings are leaked, because stateright requires `'static`.
pub(crate) fn model(
    mutant: Option<&'static PlantedBug>,
    nodes: u8,
    bounds: SearchBounds,
    reductions: Reductions,
) -> ClusterModel<'static, PaxosSystem> {
    let text = format!(
        r#"{{"version": 1, "title": "t", "why": "w", "system": "paxos", "cluster": {{"nodes": {nodes}}}}}"#
    );
    let scenario: &Scenario = Box::leak(serde_json::from_str(&text).expect("a scenario"));
    let settings = Box::leak(Box::default());
    let load = Box::leak(Box::default());
    let setup = Setup { scenario, settings, load, mutant };
    let model = ClusterModel::new(&PaxosSystem, setup, bounds, reductions);
    model.expect("it can be searched")
}

/// Searches a correct model breadth-first with one and two threads, and depth-first. Returns the states of each search.
fn visited_states<M: Model>(model: &M) -> [BTreeSet<StateKey>; 3] {
    [Some(1), Some(2), None].map(|threads| {
        let mut keys = BTreeSet::new();
        let visit = |state: &M::State| assert!(keys.insert(model.key(state)), "visited twice");
        let result = match threads {
            Some(threads) => Search::of(model).breadth_first_with(&pool(threads), visit),
            None => Search::of(model).depth_first_with(visit),
        };
        assert!(result.is_complete(), "{:?}", result.end);
        assert_eq!(result.states, keys.len() as u64);
        assert_eq!(result.distinct, fingerprints(&keys).len() as u64);
        keys
    })
}

fn fingerprints(keys: &BTreeSet<StateKey>) -> BTreeSet<u128> {
    keys.iter().map(|key| key.print).collect()
}

/// All reductions except the one that stateright lacks: to skip a state that was reached with larger budgets before.
const EQUAL: Reductions = Reductions { budgets: false, ..Reductions::ALL };

fn small() -> [(u8, SearchBounds); 6] {
    let none = SearchBounds { active: Some(1), unsteady: Some(1), ..SearchBounds::default() };
    [
        (1, SearchBounds { timers: 2, clients: 1, calls: 1, power_losses: 1, ..none }),
        (2, SearchBounds { timers: 1, ..none }),
        (2, SearchBounds { timers: 1, clients: 1, calls: 1, ..none }),
        (2, SearchBounds { timers: 1, power_losses: 1, ..none }),
        (2, SearchBounds { timers: 2, timers_each: Some(1), active: Some(2), ..none }),
        (3, SearchBounds::default()),
    ]
}

/// Returns clusters that are too large to search without reductions.
fn larger() -> [(u8, SearchBounds); 6] {
    let none = SearchBounds { active: Some(1), unsteady: Some(1), ..SearchBounds::default() };
    [
        (1, SearchBounds { timers: 2, clients: 1, calls: 2, power_losses: 2, crashes: 2, ..none }),
        (2, SearchBounds { timers: 2, clients: 1, calls: 1, power_losses: 1, crashes: 1, ..none }),
        (3, SearchBounds { timers: 1, clients: 1, calls: 1, ..none }),
        (3, SearchBounds { timers: 1, power_losses: 1, ..none }),
        (2, SearchBounds { timers: 2, duplicates: 1, disk_errors: 1, ..none }),
        (3, SearchBounds { timers: 1, drops: 1, duplicates: 1, ..none }),
    ]
}

#[test]
fn both_visit_the_same_states() {
    let count_states = |nodes, bounds, reductions| {
        let model = Arc::new(model(None, nodes, bounds, reductions));
        let theirs = peer::search(&model).expect("no failure");
        for ours in visited_states(&*model) {
            assert!(ours == theirs, "{nodes} nodes, {bounds:?}, {reductions:?}");
        }
        theirs.len()
    };
    for (nodes, bounds) in small() {
        assert!(
            count_states(nodes, bounds, EQUAL) <= count_states(nodes, bounds, Reductions::NONE)
        );
    }
    for (nodes, bounds) in larger() {
        count_states(nodes, bounds, EQUAL);
    }
}

/// Our search skips a state that it has reached with larger budgets before. Stateright does not.
#[test]
fn a_state_with_smaller_budgets_leads_to_no_new_fingerprint() {
    let mut skipped = [0; 3];
    for (nodes, bounds) in small().into_iter().chain(larger()) {
        let model = Arc::new(model(None, nodes, bounds, Reductions::ALL));
        let theirs = peer::search(&model).expect("no failure");
        for (ours, skipped) in visited_states(&*model).iter().zip(&mut skipped) {
            assert!(ours.is_subset(&theirs), "{nodes} nodes, {bounds:?}");
            assert!(fingerprints(ours) == fingerprints(&theirs), "{nodes} nodes, {bounds:?}");
            *skipped += theirs.len() - ours.len();
        }
    }
    assert!(skipped.iter().all(|states| *states > 100), "too few states were skipped: {skipped:?}");
}

#[test]
fn both_find_a_planted_bug() {
    let mutant = MUTANTS.iter().find(|bug| bug.id == "paxos/minority-quorum");
    let bounds = SearchBounds {
        timers: 2,
        timers_each: Some(1),
        active: Some(2),
        clients: 1,
        calls: 1,
        ..SearchBounds::default()
    };
    assert!(mutant.is_some());
    for reductions in [EQUAL, Reductions::ALL] {
        let model = Arc::new(model(mutant, 2, bounds, reductions));
        let shortest = peer::search(&model).expect_err("a failure");
        let search = Search::of(&*model);
        for threads in [1, 2] {
            let result = search.breadth_first(&pool(threads));
            assert!(matches!(result.end, SearchEnd::Wrong(_)), "{:?}", result.end);
            assert_eq!(result.trace.len(), shortest);
        }
        let result = search.depth_first();
        assert!(matches!(result.end, SearchEnd::Wrong(_)), "{:?}", result.end);
        assert!(result.trace.len() >= shortest);
    }
}
