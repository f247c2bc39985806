//! A simulated cluster as a model for exhaustive search. It uses the same machines, disks and checks as a simulated
//! run.
//!
//! **Choices** in a state: any message in the network arrives, a disk completes any operation, any armed timer fires,
//! or a client makes its next call. As long as the [`SearchBounds`] allow it, these faults are choices, too:
//! - a message arrives and stays in the network, or is lost;
//! - a disk fails a sync, and any subset of the writes that it covers is durable;
//! - a process crashes, between steps or after any number of effects of a step;
//! - a process pauses after any number of effects of a step, and continues later;
//! - a node loses power, and any subset of its unsynced writes is lost;
//! - the network splits into two groups.
//!
//! **Events without a choice.** Calls of clients and their answers arrive at once. Two calls are then concurrent only
//! if they really overlap, so checks can demand the most. A process that crashed restarts at once, because a process
//! that is down has the same effect as one that receives nothing for a while. The same applies to slow links and to
//! processes that are paused between two steps. A message that is never delivered is a lost one.
//!
//! **Time** passes only if the bounds allow it. It passes in beats, for all nodes together. In each beat, each clock
//! runs as fast or as slowly as allowed. This covers all clocks that change their rate only between beats and use only
//! the two extreme rates.
//!
//! A timer can fire as soon as its node's clock has counted the shortest time for which it was armed, or at any later
//! moment. States that differ only in time are equal if machines and checks store [deadlines], which only tell how much
//! time is left. If a clock reading is stored or sent, such states stay different. The search then misses nothing, but
//! without a limit on beats it may not end. Without beats, a machine that reads a clock is refused. The wall clock is
//! never available, because it could jump at any moment.
//!
//! [deadlines]: interregnum_core::Deadline
//!
//! **Fingerprints.** The fingerprint of a state is the sum of the fingerprints of its parts: nodes, messages, clients
//! and checks. A step changes one node, so only a few parts are computed again. The checks are included because two
//! schedules with different memories in the checks are different.
//!
//! **Symmetry** between nodes is not used to reduce the search. The numbers of nodes matter: they order ballots, break
//! ties between equal nodes, and decide which nodes are active or can crash. Only nodes whose timers never fire, and
//! which either all crash or never do, could be exchanged. Exchanging two of them would mean changing their numbers in
//! machines, messages, records, sets and the memory of checks. The search cannot look into these types. If one place
//! were forgotten, it would silently skip states. The gain would be at most a factor of two with three nodes of which
//! one is active, and none with two nodes.

mod bounds;
mod change;
mod checks;
mod choices;
mod exercise_counts;
mod recent_nodes;
mod relevance;
mod replay;
mod scenario_search;
mod search_scheduler;
mod shared_events;
mod state;
mod step;
mod summands;
mod workspace;

pub use scenario_search::{SearchFunctions, SearchOptions, SearchReport, ViolatedProperty};
pub use state::ClusterState;
pub use step::SearchFailure;
pub use workspace::ClusterWorkspace;

use super::{Budgets, Model, StateKey, StepResult};
use crate::check::{Check, Property, View};
use crate::cluster::NodeState;
use crate::scenario::search::{Reductions, SearchBounds, SearchStep};
use crate::scenario::{Members, Mistake};
use crate::system::{ExplorableSystem, Setup};
use bounds::{BOUNDS, Budget};
use interregnum_core::{Fingerprint, Machine, NodeSet, PossibleEvents, Span};
use step::catch_panic;

/// The largest number of nodes with inaccurate clocks. Each combination of their rates is a choice.
const MAX_CLOCKS: usize = 8;

/// The cluster of a scenario as a model for exhaustive search.
pub struct ClusterModel<'s, S: ExplorableSystem> {
    system: &'s S,
    setup: Setup<'s, S>,
    bounds: SearchBounds,
    reductions: Reductions,
    /// The time that a slow clock and a fast clock count in a beat.
    clock_advances: [Span; 2],
    /// The calls of each client, in their order.
    script: Vec<Vec<<S::Process as Machine>::Call>>,
    /// The number of nodes that are computers. They have the lowest numbers. The other nodes stand for shared disks and
    /// never crash.
    computer_count: usize,
    configs: Vec<<S::Process as Machine>::Config>,
    /// The invariants that are checked.
    properties: Vec<&'static Property>,
    /// The members after the scenario's change, if it has one that a search can make.
    wanted_members: Option<NodeSet>,
}

impl<'s, S: ExplorableSystem> ClusterModel<'s, S> {
    /// Creates the model of a scenario within `bounds`.
    ///
    /// # Errors
    /// Returns the reasons if the scenario cannot be searched.
    pub fn new(
        system: &'s S,
        setup: Setup<'s, S>,
        bounds: SearchBounds,
        reductions: Reductions,
    ) -> Result<Self, Vec<Mistake>> {
        let unsearchable = |why: String| vec![Mistake::new("explore", why)];
        if !setup.scenario.node_settings.is_empty() {
            let why = "some nodes have settings of their own, which a search does not support";
            return Err(unsearchable(why.to_owned()));
        }
        let deployment = system.deploy(&setup)?;
        if deployment.shared_disks > 0 {
            return Err(unsearchable(
                "the system has shared disks, which a search does not support".to_owned(),
            ));
        }
        if deployment.processes.iter().any(|process| process.id.part.0 > 0) {
            let why = "nodes run several processes, which a search does not support";
            return Err(unsearchable(why.to_owned()));
        }
        let node_count = deployment.processes.len();
        let mistakes = bounds::check_bounds(&bounds, node_count);
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        let checks = system.checks(&setup);
        let properties = exercise_counts::invariants(&checks);
        for check in checks {
            let property_ids: Vec<_> =
                check.tallies().iter().map(|counts| counts.property.id).collect();
            if check.watches_steps() || check.branching().is_none() {
                return Err(unsearchable(format!(
                    "the check of {} cannot be copied, or watches steps",
                    property_ids.join(", ")
                )));
            }
        }
        let clock_advances =
            clock_advances(bounds, node_count, system.tolerance(&setup).clock_rate_ppm)?;
        let mut script = system.script(&setup);
        script.truncate(usize::from(bounds.clients));
        for calls in &mut script {
            calls.truncate(usize::from(bounds.calls));
        }
        let computer_count = system.computers(&setup).map_or(node_count, usize::from);
        let configs = deployment.processes.into_iter().map(|process| process.config).collect();
        Ok(Self {
            wanted_members: change::wanted_members(setup.scenario).unwrap_or_default(),
            system,
            setup,
            bounds,
            reductions,
            clock_advances,
            script,
            computer_count,
            configs,
            properties,
        })
    }

    /// Returns the fingerprint of the decisions that the machines have made, without the rest of the state.
    #[must_use]
    pub fn decisions_fingerprint(&self, state: &ClusterState<S::Process>) -> Fingerprint {
        let decided = |machine: Option<_>| machine.map(|machine| self.system.decided(machine));
        Fingerprint::of(&Self::machines(state).map(decided).collect::<Vec<_>>())
    }

    /// Returns the machine of each node; `None` for a node that is down.
    pub fn machines(state: &ClusterState<S::Process>) -> impl Iterator<Item = Option<&S::Process>> {
        state.nodes.iter().map(|node| node.machine.as_deref())
    }

    /// Returns the bounds, with the numbers of clients and calls that the system really has.
    fn searched_bounds(&self) -> SearchBounds {
        let to_bound = |count: usize| u8::try_from(count).unwrap_or(u8::MAX);
        let calls = self.script.iter().map(Vec::len).max().unwrap_or(0);
        SearchBounds { clients: to_bound(self.script.len()), calls: to_bound(calls), ..self.bounds }
    }

    /// Returns true if the scenario's change of members is complete.
    fn has_wanted_members(&self, view: View<'_, S::Process>) -> bool {
        let members = || Some(self.system.membership()?.members(view)?.1);
        self.wanted_members.is_some() && members() == self.wanted_members
    }

    /// Returns true if timers of this node can fire and clients can call it.
    fn is_active(&self, node_index: usize) -> bool {
        let active_count = self.bounds.active.map_or(self.computer_count, usize::from);
        node_index < active_count.min(self.computer_count)
    }

    /// Returns true if the bounds for this node allow another timer to fire.
    fn may_fire(&self, node_index: usize, node_state: &NodeState<S::Process>) -> bool {
        self.is_active(node_index)
            && self.bounds.timers_each.is_none_or(|max| node_state.fired_timer_count < max)
    }

    /// Returns true if this node can crash and its disk can fail.
    fn can_fail(&self, node_index: usize) -> bool {
        // The `unsteady` nodes are the last ones, so all before them are steady.
        let unsteady_count = self.bounds.unsteady.map_or(self.computer_count, usize::from);
        let first_unsteady = self.computer_count.saturating_sub(unsteady_count);
        (first_unsteady..self.computer_count).contains(&node_index)
    }

    /// Returns the events that can still happen to a node.
    fn possible_events(
        &self,
        node_index: usize,
        node_state: &NodeState<S::Process>,
        budgets: Budgets,
    ) -> PossibleEvents {
        let has_budget = |budget: Budget| budgets.remaining(budget as usize) > 0;
        let faults = [Budget::Crashes, Budget::PowerLosses, Budget::DiskErrors];
        let restarts = self.can_fail(node_index) && faults.into_iter().any(has_budget);
        PossibleEvents {
            fires: self.may_fire(node_index, node_state) && has_budget(Budget::Timers),
            restarts,
        }
    }

    /// Returns the key of a state. Without the reduction `budgets`, the budgets are a part of the fingerprint, so that
    /// states with different budgets are different.
    fn state_key(&self, fingerprint: u128, budgets: Budgets) -> StateKey {
        if self.reductions.budgets {
            return StateKey { print: fingerprint, budgets };
        }
        let amounts: [u8; Budgets::COUNT] = std::array::from_fn(|budget| budgets.remaining(budget));
        StateKey::of(fingerprint.wrapping_add(Fingerprint::of(&amounts).0))
    }
}

/// Returns the time that a slow clock and a fast clock count in a beat. `max_ppm` is the largest error of the rate that
/// the system tolerates, in parts per million.
fn clock_advances(
    bounds: SearchBounds,
    node_count: usize,
    max_ppm: u32,
) -> Result<[Span; 2], Vec<Mistake>> {
    let Some(time) = bounds.time else { return Ok([Span::ZERO; 2]) };
    let rate_mistake = |message| vec![Mistake::new("explore.bounds.time.rate_ppm", message)];
    if time.rate_ppm > 0 && node_count > MAX_CLOCKS {
        return Err(rate_mistake(format!("at most {MAX_CLOCKS} nodes can have inaccurate clocks")));
    }
    let advance = |is_fast| time.clock_advance(is_fast).map_err(|mistake| vec![mistake]);
    let advances = [advance(false)?, advance(true)?];
    if time.rate_ppm > max_ppm {
        return Err(rate_mistake(format!(
            "found `{}`, expected at most {max_ppm}, which is what the system claims to survive",
            time.rate_ppm
        )));
    }
    Ok(advances)
}

impl<S: ExplorableSystem> Model for ClusterModel<'_, S> {
    type State = ClusterState<S::Process>;
    type Choice = SearchStep;
    type Workspace = ClusterWorkspace<'static, S::Process>;
    type Failure = SearchFailure;

    fn workspace(&self) -> Self::Workspace {
        ClusterWorkspace::new(self, None)
    }

    fn initial(&self, workspace: &mut Self::Workspace) -> Self::State {
        workspace.initial_state(self)
    }

    fn key(&self, state: &Self::State) -> StateKey {
        self.state_key(state.fingerprint, state.budgets)
    }

    fn choices(&self, state: &Self::State, choices: &mut Vec<SearchStep>, exclusions: &mut [u64]) {
        choices::add_choices(self, state, choices, exclusions);
    }

    fn step(
        &self,
        workspace: &mut Self::Workspace,
        state: &Self::State,
        choice: &SearchStep,
        exclusions: &mut [u64],
    ) -> StepResult<SearchFailure> {
        // A panic leaves the workspace in an unknown state, but it also ends the search.
        catch_panic(|| workspace.step(self, state, *choice, exclusions))
            .unwrap_or_else(StepResult::Wrong)
    }

    fn build(&self, workspace: &mut Self::Workspace, state: &Self::State) -> Self::State {
        workspace.build_state(state)
    }

    fn bounds(&self) -> &'static [&'static str] {
        BOUNDS
    }

    fn properties(&self) -> Vec<&'static str> {
        let changes = self.wanted_members.map(|_| Members::COUNT);
        self.properties.iter().map(|property| property.id).chain(changes).collect()
    }

    fn exercised(&self, workspace: &mut Self::Workspace, times: &mut [u64]) {
        workspace.checks.exercised.add_to(times);
        if let Some(changes) = times.get_mut(self.properties.len()) {
            *changes += std::mem::take(&mut workspace.completed_changes);
        }
    }

    fn held_back(&self, state: &Self::State) -> Option<SearchFailure> {
        let failure = state.checks.iter().find_map(|check| Check::held_back(&*check.check))?;
        Some(SearchFailure::Violated(Box::new(failure.clone().into_inner())))
    }

    fn weight(&self, state: &Self::State) -> usize {
        state.weight()
    }
}
