//! The predicates on which safety depends, one trait per process. The default bodies are correct.
//!
//! The machines call a rule at each step that the safety argument relies on. Planted bugs override single
//! predicates to test the checks.

#![expect(unused_variables, reason = "planted bugs need arguments that the correct rules ignore")]

use super::config::{LossPolicy, Settings};
use super::epochs::{Epochs, RequiredOverlap};
use super::id::{Epoch, Rank};
use super::job::{JobState, RankData};
use super::roster::{Roster, StableStates};
use super::training::Shard;
use crate::starts::StartCounter;
use crate::{NodeId, NodeSet, StableHash};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::fmt::Debug;
use core::hash::Hash;
use litemap::LiteMap;

/// The checkpoints of a node: the rank and the state of each.
pub type Inventory = BTreeSet<(Rank, JobState)>;

/// Selects the state that a job with `rank_count` ranks returns to: the newest complete one. A state is complete if
/// the inventories contain a checkpoint of each rank. Nodes with the same inventories select the same state.
///
/// A newer stable state may only seem incomplete, because a node with a missing checkpoint has not reported its
/// inventory, or could not read its whole disk (`unreadable_nodes`). To return to an earlier state would then lose work
/// for nothing, so the job waits. If both copies of a checkpoint are certainly lost, the job gives the state up.
///
/// Example: states 20 and 30 are stable, so each of their checkpoints was saved on two nodes. If one node is down, the
/// others have all checkpoints of state 30, and the job continues from there. If both nodes with rank 1's checkpoint
/// are down, the job waits for either. If both are back and their disks have lost it, the job returns to state 20.
///
/// # Errors
/// Returns the nodes to wait for, if a newer stable state may still become complete.
pub fn select_state(
    rank_count: usize,
    inventories: &LiteMap<NodeId, Inventory>,
    unreadable_nodes: NodeSet,
    stable: &StableStates,
) -> Result<JobState, NodeSet> {
    let mut found_ranks = BTreeMap::<JobState, BTreeSet<Rank>>::new();
    for (rank, state) in inventories.values().flatten() {
        found_ranks.entry(*state).or_default().insert(*rank);
    }
    let is_found = |rank, state| found_ranks.get(&state).is_some_and(|ranks| ranks.contains(&rank));
    let is_complete = |state: &JobState| Rank::all(rank_count).all(|rank| is_found(rank, *state));
    let newest_complete = found_ranks.keys().copied().rfind(is_complete).unwrap_or(JobState::START);
    let may_have_more =
        |node: &NodeId| !inventories.contains_key(node) || unreadable_nodes.contains(*node);
    let newer_states = stable.saved_states().filter(|(state, _)| state.step > newest_complete.step);
    for (state, holders) in newer_states {
        let missing_ranks = Rank::all(rank_count).filter(|rank| !is_found(*rank, state));
        // For each missing checkpoint, the nodes that may still have it.
        let possible_holders: Vec<_> = missing_ranks
            .map(|rank| holders(rank).iter().filter(may_have_more).collect::<NodeSet>())
            .collect();
        if possible_holders.iter().all(|nodes| !nodes.is_empty()) {
            return Err(possible_holders.into_iter().fold(NodeSet::EMPTY, NodeSet::union));
        }
    }
    Ok(newest_complete)
}

/// The correct rules: every predicate keeps its default body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct CorrectRules;

impl ManagerRules for CorrectRules {}
impl ProxyRules for CorrectRules {}
impl ProgramRules for CorrectRules {}
impl Rules for CorrectRules {}

/// The rules of all processes of a node.
pub trait Rules:
    ManagerRules + ProxyRules + ProgramRules + Clone + Debug + Eq + Hash + Send + Sync + 'static
{
}

/// The rules of a fault management service.
pub trait ManagerRules {
    /// Returns true if a service may form epochs. `leads_role` is true if it leads the role "fault management". Only
    /// asked if the recovery follows that role.
    fn may_direct(&self, leads_role: bool) -> bool {
        leads_role
    }

    /// Returns true if a director gives up its role when its requests to the log have no effect.
    fn steps_aside(&self) -> bool {
        true
    }

    /// Returns the earlier epoch with which a new one must have a node in common.
    fn required_overlap(&self) -> RequiredOverlap {
        RequiredOverlap::LastThatRan
    }

    /// Returns true if the coordinator knows other conflicts than the accusations of the latest epoch.
    fn remembers_conflicts(&self) -> bool {
        true
    }

    /// Returns true if clients may get a result. The result is the state after `last_step`, and the job has a stable
    /// state after `stable_step`.
    fn may_publish(&self, last_step: u64, stable_step: u64) -> bool {
        last_step <= stable_step
    }

    /// Returns the first step whose checkpoints are still needed.
    fn needed_from(&self, stable: &StableStates) -> u64 {
        stable.before.step
    }

    /// Returns true if a service still uses the last report of its proxy after the epoch has ended.
    fn keeps_reports(&self) -> bool {
        false
    }

    /// Returns true if a result is the answer to a client that asks for one later than task `after`.
    fn is_later(&self, task: u64, after: u64) -> bool {
        task > after
    }

    /// Returns true if a service knows the number of its node's start. Otherwise it must not work.
    fn knows_itself(&self, starts: StartCounter) -> bool {
        starts.known
    }

    /// Returns true if a process that was paused begins to wait anew, instead of accusing nodes that it could not hear
    /// during the pause.
    fn forgives_after_pause(&self) -> bool {
        true
    }

    /// Returns the policy for lost nodes that the director follows.
    fn loss_policy(&self, configured: LossPolicy) -> LossPolicy {
        configured
    }

    /// Returns true if a job that has shrunk spreads its ranks again. `is_due` is true if more nodes can work, and that
    /// has been so for long enough.
    fn grows(&self, is_due: bool) -> bool {
        is_due
    }

    /// Returns the load of a node with `rank_count` ranks. A rank without a node goes to the node with the lowest load.
    fn node_load(&self, rank_count: usize) -> usize {
        rank_count
    }

    /// Returns the table by which a service acts, given the one that its log has applied.
    fn table_of_log(&self, applied: &Epochs) -> Epochs {
        applied.clone()
    }

    /// Returns the nodes whose heartbeats a service expects.
    fn watched_nodes(&self, settings: &Settings, me: NodeId) -> NodeSet {
        settings.watched_by(me)
    }

    /// Returns true if the director has the job saved before a planned change.
    fn saves_first(&self) -> bool {
        true
    }

    /// Returns true if the director replaces an epoch that has lost a spare. `runs` is true if the epoch runs.
    fn needs_spares(&self, runs: bool) -> bool {
        !runs
    }

    /// Returns true if a service accuses silent spares. `runs` is true if the epoch runs.
    fn watches_spares(&self, runs: bool) -> bool {
        !runs
    }

    /// Returns the factor for the configured waits after this number of epochs without progress. A failed epoch does not show that
    /// any node is slow, so only measured delays lengthen a wait.
    fn wait_factor(&self, failed_epochs: u64) -> u64 {
        1
    }

    /// Returns true if the coordinator lets a conflict expire, or ranks it below newer ones. `is_outdated` is true if the conflict is
    /// old enough for that.
    fn forgets_conflict(&self, is_outdated: bool) -> bool {
        is_outdated
    }

    /// Returns true if the restart of one node makes a service forget all that it knows about slowness, and not only the lags of
    /// that node.
    fn resets_timeouts(&self) -> bool {
        false
    }

    /// Returns the nodes whose timeouts grow after a gap between the heartbeats of `sender`. `is_outage` is true if no delay
    /// explains the gap. `all` are the nodes of the cluster.
    fn nodes_with_gap(&self, sender: NodeId, is_outage: bool, all: NodeSet) -> NodeSet {
        if is_outage { NodeSet::EMPTY } else { [sender].into_iter().collect() }
    }

    /// Returns true if the director moves ranks to spares. `is_due` is true if that separates the two copies of a checkpoint, and that
    /// has been so for long enough.
    fn separates_copies(&self, is_due: bool) -> bool {
        is_due
    }

    /// Returns true if a service leaves the epoch when the process of its library ends.
    fn watches_library(&self) -> bool {
        true
    }
}

/// The rules of a communication proxy.
pub trait ProxyRules {
    /// Returns the state to which a rank's data belongs.
    fn identify_state(&self, work: &RankData) -> JobState {
        JobState { step: work.step, epoch: work.epoch, history: work.history }
    }

    /// Returns true if a message from epoch `sent_in` counts in epoch `current`.
    fn is_current(&self, current: Epoch, sent_in: Epoch) -> bool {
        current == sent_in
    }

    /// Returns true if the job may return to a state. `stable` has the stable states at the time when the epoch was
    /// formed.
    fn may_return(&self, state: JobState, stable: &StableStates) -> bool {
        stable.is_passed(state)
    }

    /// Returns true if the proxy may select a state although the nodes in `silent_nodes` have not reported their
    /// checkpoints. `has_timed_out` is true if the proxy has waited longer than its patience.
    fn may_select(&self, silent_nodes: NodeSet, has_timed_out: bool) -> bool {
        silent_nodes.is_empty()
    }

    /// Returns true if unreadable checkpoints count as lost after `failed_epochs` epochs that failed because of them.
    /// With a higher limit, the job waits longer for a broken disk. With a lower one, it more often returns to an older
    /// state although the disk would soon be readable.
    fn gives_up(&self, failed_epochs: u32) -> bool {
        failed_epochs >= 10
    }

    /// Returns the state to which the job returns. See [`select_state`].
    ///
    /// # Errors
    /// Returns the nodes that may have missing checkpoints of a newer stable state.
    fn select_state(
        &self,
        rank_count: usize,
        inventories: &LiteMap<NodeId, Inventory>,
        unreadable_nodes: NodeSet,
        stable: &StableStates,
    ) -> Result<JobState, NodeSet> {
        select_state(rank_count, inventories, unreadable_nodes, stable)
    }

    /// Returns true if a checkpoint counts as saved. The arguments are true if it is durable on this
    /// node and on the node with the second copy.
    fn is_saved(&self, is_durable_here: bool, is_durable_next: bool) -> bool {
        is_durable_here && is_durable_next
    }

    /// Returns the number of disk slots in which a proxy looks for the newest roster.
    fn roster_slot_count(&self) -> u64 {
        2
    }

    /// Returns true if a node may confirm a second copy that it has written.
    fn may_confirm_copy(&self, is_durable: bool) -> bool {
        is_durable
    }

    /// Returns true if a proxy may list the checkpoints that it found at its start.
    fn may_list_checkpoints(&self, is_synced: bool) -> bool {
        is_synced
    }

    /// Returns the training data of a rank.
    fn shard(&self, rank: Rank, rank_count: usize) -> Shard {
        Shard::of(rank, rank_count)
    }

    /// Returns true if a failed sync makes all unsynced checkpoints doubtful, not only its own.
    fn doubts_other_writes(&self) -> bool {
        true
    }

    /// Returns true if the selected state must be durable on two nodes before the job continues from it.
    fn copies_again(&self) -> bool {
        true
    }

    /// Returns the first step whose checkpoints the proxy keeps. The stable states need those from `needed_from` on.
    /// The node has checkpoints of the steps in `saved_steps`.
    fn keeps_from(&self, needed_from: u64, saved_steps: &BTreeSet<u64>) -> u64 {
        needed_from
    }

    /// Returns true if a node keeps the last total, because a child may not have received it.
    fn keeps_total(&self) -> bool {
        true
    }

    /// Returns true if a child's sum for the step `summed` counts in `step`.
    fn is_of_step(&self, summed: u64, step: u64) -> bool {
        summed == step
    }

    /// Returns the awaited neighbours that are not to blame, given those that were heard in the last beat.
    fn excused_nodes(&self, heard: NodeSet) -> NodeSet {
        heard
    }

    /// Returns true if the root waits for all ranks before it reports that they are ready.
    fn awaits_all_ranks(&self) -> bool {
        true
    }

    /// Returns true if the first step of an epoch waits until the log says that the epoch runs. The rule of overlap needs the log to
    /// know each epoch that has made a step.
    fn awaits_log(&self) -> bool {
        true
    }

    /// Returns the node that keeps the second copy of a rank's checkpoints.
    fn second_holder(&self, roster: &Roster, rank: Rank) -> Option<NodeId> {
        roster.second_holder(rank)
    }

    /// Returns true if an all-reduce is complete. `is_whole` is true if the sum has each rank exactly once, and `is_repeated` if the
    /// proxy has asked for the result before.
    fn is_reduced(&self, is_whole: bool, is_repeated: bool) -> bool {
        is_whole
    }

    /// Returns the state whose barrier two sets of ranks have entered together.
    fn saved_by_both(&self, one: Option<JobState>, other: Option<JobState>) -> Option<JobState> {
        one.filter(|_| one == other)
    }

    /// Returns true if a proxy may connect a library that has just reported its life. `was_connected` is true if the
    /// proxy has already connected one in this epoch.
    fn may_connect(&self, was_connected: bool) -> bool {
        !was_connected
    }

    /// Returns true if a rank waits for the broadcast of the weights with which the job begins.
    fn awaits_broadcast(&self) -> bool {
        true
    }
}

/// The rules of a program.
pub trait ProgramRules {
    /// Returns true if a program continues to compute after the service told it to idle.
    fn works_on_when_idle(&self) -> bool {
        false
    }

    /// Returns the data to save in a rank's checkpoint. `previous_private` is the rank's private data one step earlier.
    fn checkpoint(&self, work: RankData, previous_private: u64) -> RankData {
        work
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Fingerprint;

    const RANK_COUNT: usize = 3;

    fn job_state(step: u64, history: u128) -> JobState {
        JobState { step, epoch: Epoch(1), history: Fingerprint(history) }
    }

    /// Returns the inventories of some nodes, given as the ranks and states of their checkpoints.
    fn inventories(checkpoints: &[(u8, &[(u8, JobState)])]) -> LiteMap<NodeId, Inventory> {
        let inventory = |checkpoints: &[(u8, JobState)]| {
            checkpoints.iter().map(|(rank, state)| (Rank(*rank), *state)).collect()
        };
        checkpoints.iter().map(|(node, list)| (NodeId(*node), inventory(list))).collect()
    }

    fn stable_at(state: JobState) -> StableStates {
        StableStates { state, nodes: (0..3).map(NodeId).collect(), ..StableStates::default() }
    }

    #[test]
    fn the_step_number_alone_does_not_identify_a_state() {
        let twenty = job_state(20, 1);
        let thirty = job_state(30, 1);
        let other_thirty = job_state(30, 2);
        let all = inventories(&[
            (0, &[(0, twenty), (1, twenty), (0, thirty)]),
            (1, &[(1, twenty), (2, twenty), (1, other_thirty)]),
            (2, &[(2, twenty), (2, other_thirty)]),
        ]);
        assert_eq!(select_state(RANK_COUNT, &all, NodeSet::EMPTY, &stable_at(twenty)), Ok(twenty));
    }

    #[test]
    fn the_job_waits_for_nodes_that_may_have_missing_checkpoints() {
        let ten = job_state(10, 1);
        let twenty = job_state(20, 1);
        let mut all = inventories(&[(0, &[(0, ten), (1, ten), (2, ten), (0, twenty)])]);
        // Rank 2 was saved on nodes 2 and 0, rank 1 on nodes 1 and 2.
        let missing = [NodeId(1), NodeId(2)].into_iter().collect();
        let select = |all: &_, unreadable_nodes| {
            select_state(RANK_COUNT, all, unreadable_nodes, &stable_at(twenty))
        };
        assert_eq!(select(&all, NodeSet::EMPTY), Err(missing));
        all.insert(NodeId(1), Inventory::new());
        let last: NodeSet = [NodeId(2)].into_iter().collect();
        assert_eq!(select(&all, NodeSet::EMPTY), Err(last));
        all.insert(NodeId(2), Inventory::new());
        assert_eq!(select(&all, last), Err(last));
        assert_eq!(select(&all, NodeSet::EMPTY), Ok(ten));
    }

    /// Nodes 0 and 1 saved rank 0's checkpoint and lost it. The checkpoints on node 2 therefore cannot complete the
    /// state.
    #[test]
    fn the_job_does_not_wait_for_a_state_with_a_lost_checkpoint() {
        let ten = job_state(10, 1);
        let twenty = job_state(20, 1);
        let saved = [(0, ten), (1, ten), (2, ten)];
        let nodes: Vec<_> = (0..3).map(NodeId).collect();
        let stable = StableStates { before: ten, nodes_before: nodes, ..stable_at(twenty) };
        let select = |all: &[(u8, &[(u8, JobState)])]| {
            select_state(RANK_COUNT, &inventories(all), NodeSet::EMPTY, &stable)
        };
        assert_eq!(select(&[(0, &[(2, twenty)]), (1, &[])]), Ok(JobState::START));
        assert_eq!(select(&[(0, &saved), (1, &[])]), Ok(ten));
        // The previous state may still be complete, because node 2 may have the missing checkpoints.
        let last_node: NodeSet = [NodeId(2)].into_iter().collect();
        assert_eq!(select(&[(0, &saved[..1]), (1, &[])]), Err(last_node));
    }
}
