//! Events that affect all nodes: the beats in which time passes, and the beginning and end of partitions.

use super::bounds::Budget;
use super::state::ClusterState;
use super::summands::{
    check_fingerprint, node_fingerprint, partition_fingerprint, replace_summand,
};
use super::workspace::ClusterWorkspace;
use super::{ClusterModel, SearchFailure};
use crate::check::View;
use crate::cluster::clock::Clock;
use crate::explore::StepResult;
use crate::system::ExplorableSystem;
use interregnum_core::Explorable;
use std::sync::Arc;

impl<M: Explorable> ClusterWorkspace<'_, M> {
    /// Lets one beat pass. The clocks of the nodes with a set bit in `fast_clocks` run fast, the others slow.
    pub(super) fn pass_time<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
        state: &ClusterState<M>,
        fast_clocks: u8,
    ) -> StepResult<SearchFailure> {
        let Some(time) = model.bounds.time else { return StepResult::Same };
        self.load_state(state);
        if time.beats.is_some() && self.spend(Budget::Beats, 1).is_none() {
            return StepResult::Same;
        }
        let next = &mut self.next;
        next.fingerprint = state.fingerprint;
        next.messages.clone_from(&state.messages);
        for (index, node) in state.nodes.iter().enumerate() {
            let is_fast = u32::from(fast_clocks) >> index & 1 == 1;
            let later_node = node.later(model.clock_advances[usize::from(is_fast)]);
            replace_summand(
                &mut next.fingerprint,
                node_fingerprint(index, node.fingerprint),
                node_fingerprint(index, later_node.fingerprint),
            );
            self.cluster.set_clock(index, &Clock::standing(later_node.clock));
            next.nodes_after_beat.push(Arc::new(later_node));
        }
        let view = View::new(&self.cluster, self.now);
        for (check_index, check) in state.checks.iter().enumerate() {
            let Some(later_check) = check.after_beat(view) else { continue };
            replace_summand(
                &mut next.fingerprint,
                check_fingerprint(check_index, check.fingerprint),
                check_fingerprint(check_index, later_check.fingerprint),
            );
            next.changed_checks.push((check_index, Arc::new(later_check)));
        }
        if next.fingerprint == state.fingerprint && next.budgets == state.budgets {
            return StepResult::Same;
        }
        StepResult::To(model.state_key(next.fingerprint, next.budgets))
    }

    /// Begins a partition that cuts these nodes off from the others. Zero ends the current partition.
    pub(super) fn set_partition<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
        state: &ClusterState<M>,
        partition: u8,
    ) -> StepResult<SearchFailure> {
        self.load_state(state);
        // A partition can begin only if there is none, and end only if there is one.
        if (partition == 0) == (state.partition == 0)
            || partition != 0 && self.spend(Budget::Partitions, 1).is_none()
        {
            return StepResult::Same;
        }
        let next = &mut self.next;
        next.partition = partition;
        next.messages.clone_from(&state.messages);
        next.fingerprint = state.fingerprint;
        replace_summand(
            &mut next.fingerprint,
            partition_fingerprint(state.partition),
            partition_fingerprint(partition),
        );
        StepResult::To(model.state_key(next.fingerprint, next.budgets))
    }
}
