//! Tests the selection of the state to which a job goes back, with arbitrary inventories.

use interregnum_core::recovery::{Epoch, Inventory, JobState, Rank, StableStates, select_state};
use interregnum_core::{Fingerprint, NodeId, NodeSet};
use litemap::LiteMap;
use proptest::prelude::*;

const RANK_COUNT: usize = 3;

fn state(step: u64, history: u128) -> JobState {
    JobState { step, epoch: Epoch(1), history: Fingerprint(history) }
}

/// Returns a stable state that nodes 0 to 2 saved. Nodes 1 to 3 saved the state ten steps before it.
fn stable(state: JobState) -> StableStates {
    let before = JobState { step: state.step.saturating_sub(10), ..state };
    let nodes = (0..3).map(NodeId).collect();
    let nodes_before = (1..4).map(NodeId).collect();
    StableStates { state, nodes, before, nodes_before, ..StableStates::default() }
}

/// Generates inventories in which any node may have any part of a few states.
fn any_inventories() -> impl Strategy<Value = LiteMap<NodeId, Inventory>> {
    let state = (0..5_u64, 0..2_u128).prop_map(|(step, history)| state(step * 10, history));
    let inventory = prop::collection::btree_set(((0..3_u8).prop_map(Rank), state), 0..12);
    prop::collection::btree_map((0..5_u8).prop_map(NodeId), inventory, 0..5)
        .prop_map(|all| all.into_iter().collect())
}

/// Returns true if no inventory contains one of the state's parts, although both nodes that saved it have reported.
fn is_gone(
    all: &LiteMap<NodeId, Inventory>,
    state: JobState,
    holders: impl Fn(Rank) -> NodeSet,
) -> bool {
    let is_nowhere = |rank: &Rank| !all.values().any(|held| held.contains(&(*rank, state)));
    let have_holders_reported =
        |rank: Rank| holders(rank).iter().all(|node| all.contains_key(&node));
    Rank::all(RANK_COUNT).filter(is_nowhere).any(have_holders_reported)
}

proptest! {
    /// The selected state is complete, and no later state is. A later stable state is abandoned only if both copies of
    /// a part are gone. The job waits for the stable state only if no part has lost both copies. More inventories never
    /// lead further back.
    #[test]
    fn the_latest_complete_state_is_selected(all in any_inventories(), step in 0..5_u64, more in any_inventories()) {
        let stable = stable(state(step * 10, 0));
        let is_complete = |state: JobState| {
            let parts: Vec<_> = all.values().flatten().filter(|(_, of)| *of == state).collect();
            (0..3).all(|rank| parts.iter().any(|(of, _)| of.0 == rank))
        };
        let is_later_complete = |than: u64| (0..5).flat_map(|step| [state(step * 10, 0), state(step * 10, 1)])
            .any(|state| state.step > than && is_complete(state));
        match select_state(RANK_COUNT, &all, NodeSet::EMPTY, &stable) {
            Ok(selected) => {
                prop_assert!(selected == JobState::START || is_complete(selected));
                prop_assert!(!is_later_complete(selected.step));
                for (saved, holders) in stable.saved_states().filter(|(saved, _)| saved.step > selected.step) {
                    prop_assert!(is_gone(&all, saved, holders));
                }
                let mut all = all.clone();
                for (node, inventory) in more {
                    all.entry(node).or_insert(inventory);
                }
                let selected_later = select_state(RANK_COUNT, &all, NodeSet::EMPTY, &stable);
                prop_assert!(selected_later.is_err() || selected_later.is_ok_and(|later| later >= selected));
            }
            Err(silent) => {
                prop_assert!(silent.iter().all(|node| node.0 < 4 && !all.contains_key(&node)));
                prop_assert!(!silent.is_empty());
                let mut saves = stable.saved_states();
                let waited = saves.find(|(saved, holders)| !is_gone(&all, *saved, holders));
                prop_assert!(waited.is_some_and(|(saved, _)| !is_complete(saved) && !is_later_complete(saved.step)));
            }
        }
    }
}
