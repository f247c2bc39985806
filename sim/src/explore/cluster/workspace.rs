//! Computes successors of states, with a cluster that can be set to any state.
//!
//! A step has four parts: set the cluster to the state, apply the choice, take the changed node out of the cluster, and
//! compute the fingerprint of the next state from the changes. The next state itself is built only if it is new.

use super::bounds::{self, CLAIMS_BOUND, COMBINATIONS_BOUND, EFFECTS_BOUND, SYSTEM_BOUND};
use super::checks::{CheckState, Checks};
use super::choices::affected_node;
use super::recent_nodes::RecentNodes;
use super::search_scheduler::{SearchScheduler, StepEffects};
use super::state::{ClientProgress, ClusterState, NetworkMessage};
use super::summands::{clients_fingerprint, node_fingerprint, replace_summand};
use super::{ClusterModel, SearchFailure, relevance};
use crate::check::View;
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::event::Event;
use crate::cluster::{Cluster, DiskRequest, NodeState, StepResults};
use crate::explore::{Budgets, StepResult};
use crate::run::observers::Observers;
use crate::scenario::search::{SearchEvent, SearchStep};
use crate::system::{EndOfClaims, ExplorableSystem};
use interregnum_core::{Explorable, Fingerprint, LocalTime, Machine, NodeId};
use std::sync::Arc;

/// The data of one thread: a cluster and the result of its last step.
pub struct ClusterWorkspace<'r, M: Machine> {
    pub(super) cluster: Cluster<M>,
    /// For each node, the state that the cluster currently has.
    loaded_nodes: Vec<Option<Arc<NodeState<M>>>>,
    recent_nodes: RecentNodes<M>,
    pub(super) checks: Checks<M>,
    /// The number of steps that completed the change of members.
    pub(super) completed_changes: u64,
    pub(super) effects: StepEffects,
    /// The time that traces show. It does not influence the search.
    pub(super) now: TrueTime,
    /// The observers of a run. They are only used when a schedule is replayed.
    pub(super) observers: Option<Observers<'r, M>>,
    /// True if the bounds let time pass.
    has_time: bool,
    ends_claims: fn(&Event<'_, M>) -> Option<EndOfClaims>,
    pub(super) is_refusal: fn(&M::Reply) -> bool,
    pub(super) next: NextState<M>,
}

/// The state after the last step, as a list of changes.
pub(super) struct NextState<M: Machine> {
    /// The index of the node at which the last choice happened. A step changes no other node.
    changed_node: usize,
    /// The state of this node after the step.
    node_state: Option<Arc<NodeState<M>>>,
    /// All nodes after a beat of time; empty for other steps.
    pub(super) nodes_after_beat: Vec<Arc<NodeState<M>>>,
    pub(super) messages: Vec<Arc<NetworkMessage<M>>>,
    pub(super) changed_checks: Vec<(usize, Arc<CheckState<M>>)>,
    pub(super) clients: Vec<ClientProgress>,
    pub(super) partition: u8,
    pub(super) budgets: Budgets,
    pub(super) fingerprint: u128,
}

impl<'r, M: Explorable> ClusterWorkspace<'r, M> {
    pub(super) fn new<S: ExplorableSystem<Process = M>>(
        model: &ClusterModel<'_, S>,
        observers: Option<Observers<'r, M>>,
    ) -> Self {
        let setup = &model.setup;
        let deployment = model.system.deploy(setup).expect("the model has been checked");
        let node_count = u8::try_from(deployment.processes.len()).unwrap_or(u8::MAX);
        let client_count = u32::try_from(model.script.len()).unwrap_or(u32::MAX);
        let clock = |_: NodeId| (0, Clock::standing(LocalTime(0)));
        let mut cluster = Cluster::new(deployment, node_count, client_count, 1, &clock);
        if let Some(bug) = setup.mutant {
            cluster.plant_bug(bug.id);
        }
        let checks = model.system.checks(setup);
        let checks = checks.into_iter().filter_map(|check| check.branching()).collect();
        let checks = Checks::new(checks, &model.properties, View::new(&cluster, TrueTime::ZERO));
        Self {
            cluster,
            loaded_nodes: (0..node_count).map(|_| None).collect(),
            recent_nodes: RecentNodes::new(node_count),
            checks,
            completed_changes: 0,
            effects: StepEffects::default(),
            now: TrueTime::ZERO,
            observers,
            has_time: model.bounds.time.is_some(),
            ends_claims: S::CLASSIFIER.ends_claims,
            is_refusal: S::is_refusal,
            next: NextState {
                changed_node: 0,
                node_state: None,
                nodes_after_beat: Vec::new(),
                messages: Vec::new(),
                changed_checks: Vec::new(),
                clients: Vec::new(),
                partition: 0,
                budgets: Budgets::EMPTY,
                fingerprint: 0,
            },
        }
    }

    /// Starts every process and returns the first state.
    pub(super) fn initial_state<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
    ) -> ClusterState<M> {
        self.effects.combination_count = 1;
        let (cluster, mut scheduler) = self.scheduler();
        cluster.start_cluster(&mut scheduler);
        let now = self.now;
        let nodes: Vec<_> = (0..self.loaded_nodes.len())
            .map(|index| {
                let is_own = |action: &&u32| self.cluster.is_disk_action_of(**action, index);
                let requests: Vec<_> =
                    self.effects.pending_actions.iter().filter(is_own).copied().collect();
                let results = StepResults {
                    now,
                    disk_actions: &requests,
                    armed_timers: &self.effects.armed_timers,
                };
                Arc::new(self.cluster.take_node(index, None, std::iter::empty(), 0, &results))
            })
            .collect();
        let sent_messages = std::mem::take(&mut self.effects.sent_messages);
        let messages = sent_messages.into_iter().map(|number| self.cluster.take_message(number));
        let mut messages: Vec<_> = messages.map(NetworkMessage::new).collect();
        messages.sort_by_key(|message| message.fingerprint);
        let mut changed_checks = Vec::new();
        self.checks.collect_changed(View::new(&self.cluster, now), &mut changed_checks, &mut 0);
        let mut checks = self.checks.current.clone();
        for (index, check) in changed_checks {
            checks[index] = check;
        }
        let clients = vec![ClientProgress::default(); model.script.len()];
        let budgets = bounds::initial_budgets(&model.bounds);
        let mut state = ClusterState {
            nodes,
            messages,
            checks,
            clients,
            partition: 0,
            budgets,
            fingerprint: 0,
        };
        if model.reductions.moot_messages {
            let ClusterState { nodes, messages, budgets, .. } = &mut state;
            relevance::remove_moot_messages(model, |index| &nodes[index], *budgets, messages);
        }
        state.fingerprint = state.compute_fingerprint();
        state
    }

    /// Returns the cluster and the scheduler that controls it in a search.
    pub(super) fn scheduler(&mut self) -> (&mut Cluster<M>, SearchScheduler<'_, 'r, M>) {
        let &mut Self { now, has_time, ends_claims, .. } = self;
        let Self { cluster, checks, effects, observers, .. } = self;
        let observers = observers.as_mut();
        (cluster, SearchScheduler { checks, ends_claims, effects, now, observers, has_time })
    }

    /// Applies a choice to `state`. Keeps the changes in `next`, from which [`Self::build_state`] can make a state.
    pub(super) fn step<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
        state: &ClusterState<M>,
        choice: SearchStep,
        exclusions: &mut [u64],
    ) -> StepResult<SearchFailure> {
        match choice.what {
            SearchEvent::Pass(fast_clocks) => return self.pass_time(model, state, fast_clocks),
            SearchEvent::Part(partition) => return self.set_partition(model, state, partition),
            SearchEvent::Heal => return self.set_partition(model, state, 0),
            _ => {}
        }
        let node_index = affected_node(choice.what, state);
        let Some(node_index) = node_index.filter(|index| *index < state.nodes.len()) else {
            return StepResult::Same;
        };
        self.load_state(state);
        let had_changed = model.has_wanted_members(View::new(&self.cluster, self.now));
        self.effects = StepEffects {
            combination_count: 1,
            remaining_combination: choice.dice.into(),
            ..StepEffects::default()
        };
        self.next.changed_node = node_index;
        // The step changes this node in the cluster, so the next step must load it again.
        self.loaded_nodes[node_index] = None;
        let Some(disk_requests) = self.apply_choice(model, state, choice) else {
            return self.discard(StepResult::Same);
        };
        let has_changed = model.has_wanted_members(View::new(&self.cluster, self.now));
        let result = self.finish_step(model, state, choice, disk_requests, exclusions);
        self.completed_changes +=
            u64::from(has_changed && !had_changed && matches!(result, StepResult::To(_)));
        result
    }

    /// Sets the cluster and the checks to `state`. Nodes that already have the right state are left alone.
    pub(super) fn load_state(&mut self, state: &ClusterState<M>) {
        for (index, (loaded_node, node)) in
            self.loaded_nodes.iter_mut().zip(&state.nodes).enumerate()
        {
            if !loaded_node.as_ref().is_some_and(|loaded| Arc::ptr_eq(loaded, node)) {
                self.cluster.restore_node(index, node);
                *loaded_node = Some(Arc::clone(node));
            }
            self.cluster.set_clock(index, &Clock::standing(node.clock));
        }
        self.checks.load(&state.checks);
        self.next.clients.clone_from(&state.clients);
        self.next.budgets = state.budgets;
        self.next.partition = state.partition;
        self.next.changed_checks.clear();
        self.next.node_state = None;
        self.next.nodes_after_beat.clear();
    }

    /// Removes what a step without a result has left in the cluster.
    fn discard(&mut self, result: StepResult<SearchFailure>) -> StepResult<SearchFailure> {
        let pending_actions = std::mem::take(&mut self.effects.pending_actions);
        self.cluster.drop_pending_actions(&pending_actions);
        for number in std::mem::take(&mut self.effects.sent_messages) {
            self.cluster.take_message(number);
        }
        result
    }

    /// Compares the cluster after the step with `state` and returns the result. `disk_requests` are the requests of the
    /// node that were in progress before the step and still are.
    ///
    /// This runs for every choice of every state, and most choices lead to known states. So it only collects the
    /// changes and computes the key of the next state. The fingerprint is a sum, in which the summand of each changed
    /// part is replaced.
    fn finish_step<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
        state: &ClusterState<M>,
        choice: SearchStep,
        disk_requests: Vec<DiskRequest<M>>,
        exclusions: &mut [u64],
    ) -> StepResult<SearchFailure> {
        let node_index = self.next.changed_node;
        if let Some(result) = self.early_result(model, choice, exclusions) {
            return self.discard(result);
        }
        let previous = &*state.nodes[node_index];
        let node_state = self.take_changed_node(previous, choice, disk_requests);
        if node_state.machine.as_ref().is_some_and(|machine| !model.system.within(machine)) {
            return self.discard(StepResult::Beyond(SYSTEM_BOUND));
        }
        let next = &mut self.next;
        next.fingerprint = state.fingerprint;
        replace_summand(
            &mut next.fingerprint,
            node_fingerprint(node_index, previous.fingerprint),
            node_fingerprint(node_index, node_state.fingerprint),
        );
        next.node_state = Some(Arc::new(node_state));
        self.update_messages(model, state, choice);
        self.checks.collect_changed(
            View::new(&self.cluster, self.now),
            &mut self.next.changed_checks,
            &mut self.next.fingerprint,
        );
        let reductions = model.reductions;
        if (reductions.idle_deliveries && self.is_idle_delivery(state))
            || (reductions.refused_calls && self.is_refused_call(model, state, choice))
        {
            return StepResult::Same;
        }
        let next = &mut self.next;
        replace_summand(
            &mut next.fingerprint,
            clients_fingerprint(&state.clients),
            clients_fingerprint(&next.clients),
        );
        if next.fingerprint == state.fingerprint && next.budgets == state.budgets {
            return StepResult::Same;
        }
        StepResult::To(model.state_key(next.fingerprint, next.budgets))
    }

    /// Takes the state of the changed node out of the cluster. `previous` is its state before the step.
    fn take_changed_node(
        &mut self,
        previous: &NodeState<M>,
        choice: SearchStep,
        disk_requests: Vec<DiskRequest<M>>,
    ) -> NodeState<M> {
        let pending_actions = std::mem::take(&mut self.effects.pending_actions);
        let has_fired = matches!(choice.what, SearchEvent::Fire(_));
        let fired_count = previous.fired_timer_count.saturating_add(u8::from(has_fired));
        let armed_timers = &self.effects.armed_timers;
        let results = StepResults { now: self.now, disk_actions: &pending_actions, armed_timers };
        let node_index = self.next.changed_node;
        let disk_requests = disk_requests.into_iter();
        self.cluster.take_node(node_index, Some(previous), disk_requests, fired_count, &results)
    }

    /// Returns the result if the step is not possible, leaves the bounds or fails. Returns `None` if it led to a state.
    /// Also counts the variants of the step that the bounds exclude.
    fn early_result<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
        choice: SearchStep,
        exclusions: &mut [u64],
    ) -> Option<StepResult<SearchFailure>> {
        if let Some(process) = self.effects.clock_reader {
            let reason = match model.bounds.time {
                Some(_) => {
                    format!("{process} reads its wall clock, which is not available in a search")
                }
                None => format!(
                    "{process} reads a clock, but no time passes in this search: \
                     set `bounds.time` to let it pass"
                ),
            };
            return Some(StepResult::Wrong(SearchFailure::Unfit(reason)));
        }
        if self.effects.remaining_combination > 0 {
            // The step had fewer combinations of random values.
            return Some(StepResult::Same);
        }
        // Count this once, with the first combination.
        if choice.dice == 0
            && self.effects.combination_count > u32::from(model.bounds.picks.0.max(1))
        {
            exclusions[COMBINATIONS_BOUND] += 1;
        }
        // The step had enough effects for the latest interruption that the bound allows. It may have had more.
        let after = choice.crash_after.or(choice.pause_after);
        if after.is_some_and(|after| after + 1 == model.bounds.effects) {
            exclusions[EFFECTS_BOUND] += 1;
        }
        if self.effects.claims_ended {
            return Some(StepResult::Beyond(CLAIMS_BOUND));
        }
        let failure = match self.checks.judge_step(&self.cluster, self.now) {
            Ok(failure) => SearchFailure::Violated(Box::new(failure?.into_inner())),
            Err(property) => SearchFailure::Unknown(property),
        };
        Some(StepResult::Wrong(failure))
    }

    fn is_node_unchanged(&self, state: &ClusterState<M>) -> bool {
        let previous = &state.nodes[self.next.changed_node];
        let node_state = self.next.node_state.as_ref();
        node_state.is_some_and(|node_state| node_state.fingerprint == previous.fingerprint)
    }

    /// Returns true if the step changed nothing except that some messages are gone.
    fn is_idle_delivery(&self, state: &ClusterState<M>) -> bool {
        let next = &self.next;
        let is_known = |message: &Arc<NetworkMessage<M>>| {
            state.messages.iter().any(|old| Arc::ptr_eq(old, message))
        };
        self.is_node_unchanged(state)
            && next.changed_checks.is_empty()
            && next.clients == state.clients
            && next.budgets == state.budgets
            && next.messages.iter().all(is_known)
    }

    /// Returns true if a node refused a call without any other effect. Leaving out such a call makes no difference,
    /// unless the client's next call is a different one, which it only makes after this one.
    fn is_refused_call<S: ExplorableSystem<Process = M>>(
        &self,
        model: &ClusterModel<'_, S>,
        state: &ClusterState<M>,
        choice: SearchStep,
    ) -> bool {
        let SearchEvent::Ask(call) = choice.what else { return false };
        let client = usize::from(call.client);
        let remaining_calls =
            &model.script[client][usize::from(state.clients[client].calls_made)..];
        if let [this_call, next_call, ..] = remaining_calls
            && Fingerprint::of(this_call) != Fingerprint::of(next_call)
        {
            return false;
        }
        self.effects.has_refused_call
            && self.is_node_unchanged(state)
            && self.next.messages.len() == state.messages.len()
    }

    /// Updates the messages in the network: removes the delivered or lost one and adds the sent ones.
    fn update_messages<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
        state: &ClusterState<M>,
        choice: SearchStep,
    ) {
        let removed_index = match choice.what {
            SearchEvent::Deliver(index) | SearchEvent::Drop(index) => Some(usize::from(index)),
            _ => None,
        };
        let next = &mut self.next;
        next.messages.clear();
        let remaining =
            state.messages.iter().enumerate().filter(|(index, _)| Some(*index) != removed_index);
        next.messages.extend(remaining.map(|(_, message)| Arc::clone(message)));
        for number in std::mem::take(&mut self.effects.sent_messages) {
            next.messages.push(NetworkMessage::new(self.cluster.take_message(number)));
        }
        if model.reductions.moot_messages {
            let changed_node = next.changed_node;
            let node_state = next.node_state.as_ref();
            let state_of = |index: usize| match node_state {
                Some(node_state) if index == changed_node => node_state,
                _ => &state.nodes[index],
            };
            relevance::remove_moot_messages(model, state_of, next.budgets, &mut next.messages);
        }
        next.messages.sort_by_key(|message| message.fingerprint);
        let sum = |messages: &[Arc<NetworkMessage<M>>]| {
            messages.iter().fold(0_u128, |sum, message| sum.wrapping_add(message.fingerprint.0))
        };
        replace_summand(&mut next.fingerprint, sum(&state.messages), sum(&next.messages));
    }

    /// Builds the state after the last step from the state before it and the changes of the step. Takes these changes,
    /// so it can be called only once for each step.
    pub(super) fn build_state(&mut self, state: &ClusterState<M>) -> ClusterState<M> {
        let next = &mut self.next;
        let mut nodes = match next.nodes_after_beat.is_empty() {
            true => state.nodes.clone(),
            false => std::mem::take(&mut next.nodes_after_beat),
        };
        if let Some(node_state) = next.node_state.take() {
            nodes[next.changed_node] = match self.has_time {
                true => node_state,
                false => self.recent_nodes.share(next.changed_node, node_state),
            };
        }
        let mut checks = state.checks.clone();
        for (index, check) in next.changed_checks.drain(..) {
            checks[index] = check;
        }
        ClusterState {
            nodes,
            messages: next.messages.clone(),
            checks,
            clients: next.clients.clone(),
            partition: next.partition,
            budgets: next.budgets,
            fingerprint: next.fingerprint,
        }
    }

    /// Reduces a budget by `amount`. Returns `None` if not enough is left.
    pub(super) fn spend(&mut self, budget: bounds::Budget, amount: usize) -> Option<()> {
        for _ in 0..amount {
            self.next.budgets = self.next.budgets.spend(budget as usize)?;
        }
        Some(())
    }
}
