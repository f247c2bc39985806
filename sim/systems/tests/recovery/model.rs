//! Searches the rules of epochs by themselves, with a single table in place of the log. The search covers every order,
//! within bounds, in which nodes restart, join, form epochs, hear of them and get ready. Any node may form an epoch at
//! any time, even without a fault.
//!
//! An epoch that ran goes on while the proxies of all its ranks exist. A node that does not hear of a later epoch stays
//! in it. Disks lose nothing here, so no recovery may go back to a state before the stable one.

use interregnum_core::consensus::App;
use interregnum_core::recovery::{
    Command, Epoch, Epochs, Inventory, JobState, NodeLife, Rank, RequiredOverlap, StableStates,
    holders, select_state,
};
use interregnum_core::starts::StartNumber;
use interregnum_core::{Fingerprint, NodeId, NodeSet, StableHash};
use interregnum_sim::explore::{Model, Search, SearchEnd, SearchResult, StateKey, StepResult};
use std::collections::BTreeSet;

/// The job, and the bounds of the search.
#[derive(Clone, Copy, Debug)]
struct Job {
    nodes: u8,
    /// The number of nodes that have a rank.
    rank_count: u8,
    epoch_limit: u64,
    restart_limit: u8,
    save_limit: u64,
    required_overlap: RequiredOverlap,
    /// True if a recovery waits for parts of the stable state that are out of reach.
    waits_for_stable: bool,
    /// True if nodes report only states that are part of the job's history, according to the log.
    discards_abandoned_states: bool,
    /// The number of elected directors, of which each may form epochs at any time. If it is 0, any node may.
    directors: u64,
    /// True if directors name their terms in their commands.
    names_terms: bool,
    /// True if fewer nodes than ranks may work, so that some have several ranks.
    shrinks: bool,
}

#[derive(Clone, Debug, StableHash)]
struct ModelState {
    /// The table of epochs in the log.
    table: Epochs,
    nodes: Vec<NodeState>,
    /// The ranks of the current epoch that the root knows to be ready.
    ready: BTreeSet<Rank>,
    /// The epochs that ran and can still go on.
    running: Vec<RunningEpoch>,
    /// The saved states in the history of the last epoch that ran.
    history: Vec<JobState>,
    remaining_restarts: u8,
    /// The latest term in which a director has formed an epoch.
    last_term: u64,
}

#[derive(Clone, Debug, StableHash)]
struct NodeState {
    /// The number of the node's present life.
    start: u32,
    /// The epoch for which the node's proxy was launched.
    epoch: Epoch,
    disk: Inventory,
    /// The inventory that the proxy reported when it was launched.
    reported: Inventory,
}

#[derive(Clone, Debug, StableHash)]
struct RunningEpoch {
    epoch: Epoch,
    ranks: Vec<NodeId>,
    /// The last state that all ranks have saved.
    saved: JobState,
}

#[derive(Clone, Copy, Debug)]
enum Choice {
    /// A node restarts and ends the processes that its previous life launched.
    Restart(u8),
    Join(u8),
    Form(NodeSet),
    /// The director of a term forms an epoch.
    Direct(u64, NodeSet),
    /// A node hears of the current epoch.
    Hear(u8),
    Ready(Rank),
    /// A rank of a running epoch saves the next state, on its own node and on the one with the second copy. The number
    /// is the epoch's index in `running`.
    Save(usize, Rank),
    /// The log records that all ranks of a running epoch have saved a state.
    Stable(usize),
    /// A node deletes the checkpoints that are no longer needed.
    Clean(u8),
}

impl Job {
    fn ranks(&self) -> impl Iterator<Item = Rank> {
        Rank::all(usize::from(self.rank_count))
    }

    /// Returns every set of nodes that could work together.
    fn possible_rosters(&self) -> impl Iterator<Item = NodeSet> {
        let nodes = self.nodes;
        let rank_count = u32::from(self.rank_count);
        let fewest = if self.shrinks { 2 } else { rank_count };
        let to_set = move |bits: u32| {
            NodeId::first(nodes).filter(|node| bits >> node.0 & 1 == 1).collect::<NodeSet>()
        };
        (0..1_u32 << nodes)
            .map(to_set)
            .filter(move |set| (fewest..=rank_count).contains(&set.len()))
    }

    /// Returns the members by rank, if these nodes work. They get the ranks in turn.
    fn members(&self, table: &Epochs, nodes: NodeSet) -> Vec<NodeLife> {
        let members: Vec<_> = nodes.iter().filter_map(|node| table.latest_life(node)).collect();
        members.into_iter().cycle().take(self.rank_count.into()).collect()
    }
}

impl ModelState {
    fn present_life(&self, node: u8) -> NodeLife {
        NodeLife { node: NodeId(node), start: StartNumber(self.nodes[usize::from(node)].start) }
    }

    /// Returns true if every member of the current epoch has been launched in it and has reported its inventory.
    fn are_members_launched(&self) -> bool {
        let current = self.table.current();
        self.table.roster.members().all(|member| self.nodes[member.node.index()].epoch == current)
    }

    /// Returns the state that the members of the current epoch select by their inventories, or None if they must wait.
    fn selected_state(&self, job: &Job) -> Option<JobState> {
        let members = self.table.roster.members();
        let reported = members
            .map(|member| (member.node, self.nodes[member.node.index()].reported.clone()))
            .collect();
        let stable = if job.waits_for_stable {
            self.table.roster.stable.clone()
        } else {
            StableStates::default()
        };
        select_state(usize::from(job.rank_count), &reported, NodeSet::EMPTY, &stable).ok()
    }

    /// Returns the state that an epoch saves next.
    fn next_saved_state(&self, index: usize) -> JobState {
        let RunningEpoch { epoch, saved, .. } = &self.running[index];
        JobState { step: saved.step + 1, epoch: *epoch, history: Fingerprint(u128::from(epoch.0)) }
    }

    fn store_part(&mut self, ranks: &[NodeId], rank: Rank, state: JobState) {
        for holder in holders(ranks, rank).iter() {
            self.nodes[holder.index()].disk.insert((rank, state));
        }
    }

    /// A rank selects a state and gets its part. The epoch runs once all ranks are ready. Returns an error if the job
    /// may not go on from this state.
    fn get_ready(&mut self, job: &Job, rank: Rank) -> Result<(), &'static str> {
        let Some(state) = self.selected_state(job) else { return Ok(()) };
        if state.step < self.table.stable.state.step {
            return Err("the job goes back to a state before the stable one");
        }
        if state != JobState::START && !self.history.contains(&state) {
            return Err("the job returns to abandoned work");
        }
        let ranks: Vec<_> = self.table.roster.ranks.iter().map(|member| member.node).collect();
        if state != JobState::START {
            self.store_part(&ranks, rank, state);
        }
        let epoch = self.table.current();
        let was_running = self.table.runs;
        self.ready.insert(rank);
        if self.ready.len() == ranks.len() {
            self.table.apply(&Command::Ready { epoch, state });
        }
        if self.table.runs && !was_running {
            self.history.retain(|earlier| earlier.step <= state.step);
            self.running.push(RunningEpoch { epoch, ranks, saved: state });
        }
        Ok(())
    }

    /// A node hears of the current epoch. If it is a member, it launches a proxy, which reports the node's inventory.
    fn hear_epoch(&mut self, job: &Job, node: u8) {
        let own_life = self.present_life(node);
        let is_member = self.table.roster.members().any(|member| member == own_life);
        let epoch = if is_member { self.table.current() } else { Epoch::default() };
        let node = &mut self.nodes[usize::from(node)];
        // The reported inventory does not change during an epoch.
        if node.epoch != epoch {
            node.epoch = epoch;
            let stable = &self.table.roster.stable;
            let is_reported =
                |state| is_member && (!job.discards_abandoned_states || stable.is_passed(state));
            let reported = node.disk.iter().filter(|(_, state)| is_reported(*state));
            node.reported = reported.copied().collect();
        }
    }

    /// Carries out a choice. Returns an error if it leads to a state that violates a property.
    fn apply(&mut self, job: &Job, choice: Choice) -> Result<(), &'static str> {
        let epoch_before = self.table.current();
        match choice {
            Choice::Restart(node) => {
                self.remaining_restarts -= 1;
                let node = &mut self.nodes[usize::from(node)];
                node.start += 1;
                node.epoch = Epoch::default();
                node.reported.clear();
            }
            Choice::Join(node) => self.table.apply(&Command::Join(self.present_life(node))),
            Choice::Form(nodes) => {
                let ranks = job.members(&self.table, nodes);
                let after = self.table.current();
                let link = job.required_overlap;
                self.table.apply(&Command::Form { after, ranks, spares: Vec::new(), link });
            }
            Choice::Direct(term, nodes) => {
                let ranks = job.members(&self.table, nodes);
                let after = self.table.current();
                let link = job.required_overlap;
                let command = Box::new(Command::Form { after, ranks, spares: Vec::new(), link });
                let command =
                    if job.names_terms { Command::Direct { term, command } } else { *command };
                self.table.apply(&command);
                if self.table.current() > after {
                    if term < self.last_term {
                        return Err("a former director forms an epoch");
                    }
                    self.last_term = term;
                }
            }
            Choice::Hear(node) => self.hear_epoch(job, node),
            Choice::Ready(rank) => self.get_ready(job, rank)?,
            Choice::Save(index, rank) => {
                let state = self.next_saved_state(index);
                let ranks = self.running[index].ranks.clone();
                if !self.history.contains(&state) {
                    self.history.push(state);
                }
                self.store_part(&ranks, rank, state);
                let is_saved = |rank: Rank| {
                    self.nodes[ranks[rank.index()].index()].disk.contains(&(rank, state))
                };
                if Rank::all(ranks.len()).all(is_saved) {
                    self.running[index].saved = state;
                }
            }
            Choice::Stable(index) => {
                let RunningEpoch { epoch, saved, .. } = self.running[index];
                self.table.apply(&Command::Stable { epoch, state: saved, is_last: false });
            }
            Choice::Clean(node) => {
                let needed = self.table.needed_from();
                self.nodes[usize::from(node)].disk.retain(|(_, state)| state.step >= needed);
            }
        }
        if self.table.current() > epoch_before {
            self.ready.clear();
        }
        let nodes = &self.nodes;
        self.running.retain(|running| {
            running.ranks.iter().all(|node| nodes[node.index()].epoch == running.epoch)
        });
        if self.running.len() > 1 { Err("two epochs go on") } else { Ok(()) }
    }
}

impl Model for Job {
    type State = ModelState;
    type Choice = Choice;
    type Workspace = Option<ModelState>;
    type Failure = &'static str;

    fn workspace(&self) -> Option<ModelState> {
        None
    }

    /// All nodes have joined, and the first ones work.
    fn initial(&self, _: &mut Option<ModelState>) -> ModelState {
        let disk = Inventory::new();
        let reported = Inventory::new();
        let node = NodeState { start: 1, epoch: Epoch::default(), disk, reported };
        let nodes = vec![node; usize::from(self.nodes)];
        let table = Epochs::default();
        let running = Vec::new();
        let history = Vec::new();
        let mut state = ModelState {
            table,
            nodes,
            running,
            ready: BTreeSet::new(),
            history,
            remaining_restarts: self.restart_limit,
            last_term: 0,
        };
        let joins = (0..self.nodes).map(Choice::Join);
        let begins = [Choice::Form(NodeSet::first(self.rank_count))];
        let hears = (0..self.rank_count).map(Choice::Hear);
        let ready = self.ranks().map(Choice::Ready);
        for choice in joins.chain(begins).chain(hears).chain(ready) {
            state.apply(self, choice).expect("no rule is violated yet");
        }
        state
    }

    fn key(&self, state: &ModelState) -> StateKey {
        StateKey::of(Fingerprint::of(state).0)
    }

    fn choices(&self, state: &ModelState, choices: &mut Vec<Choice>, _: &mut [u64]) {
        let table = &state.table;
        let all = 0..self.nodes;
        let can_form_epoch = table.current() < Epoch(self.epoch_limit);
        for node in all {
            let has_joined = table.latest_life(NodeId(node)) == Some(state.present_life(node));
            if state.remaining_restarts > 0 {
                choices.push(Choice::Restart(node));
            }
            if !has_joined {
                choices.push(Choice::Join(node));
            }
            choices.push(Choice::Hear(node));
            if self.save_limit > 0 && table.runs {
                choices.push(Choice::Clean(node));
            }
        }
        if can_form_epoch {
            if self.directors == 0 {
                choices.extend(self.possible_rosters().map(Choice::Form));
            }
            for term in 1..=self.directors {
                choices.extend(self.possible_rosters().map(|nodes| Choice::Direct(term, nodes)));
            }
        }
        if state.are_members_launched() && !table.runs {
            choices.extend(self.ranks().map(Choice::Ready));
        }
        for (index, running) in state.running.iter().enumerate() {
            choices.push(Choice::Stable(index));
            if running.saved.step < self.save_limit {
                choices.extend(self.ranks().map(|rank| Choice::Save(index, rank)));
            }
        }
    }

    fn step(
        &self,
        next: &mut Option<ModelState>,
        state: &ModelState,
        choice: &Choice,
        _: &mut [u64],
    ) -> StepResult<&'static str> {
        let mut after = state.clone();
        if let Err(wrong) = after.apply(self, *choice) {
            return StepResult::Wrong(wrong);
        }
        let key = self.key(&after);
        *next = Some(after);
        if key == self.key(state) { StepResult::Same } else { StepResult::To(key) }
    }

    fn build(&self, next: &mut Option<ModelState>, state: &ModelState) -> ModelState {
        next.take().unwrap_or_else(|| state.clone())
    }
}

/// Returns the violation that a search has found, or None if it has searched all states.
fn violation(result: &SearchResult<Choice, &'static str>) -> Option<&'static str> {
    match result.end {
        SearchEnd::Wrong(violation) => Some(violation),
        SearchEnd::Exhausted => None,
        _ => panic!("the search is incomplete: {result:?}"),
    }
}

const BASE_JOB: Job = Job {
    nodes: 4,
    rank_count: 2,
    epoch_limit: 3,
    restart_limit: 1,
    save_limit: 0,
    required_overlap: RequiredOverlap::LastThatRan,
    waits_for_stable: true,
    discards_abandoned_states: true,
    directors: 0,
    names_terms: true,
    shrinks: false,
};

#[test]
fn only_the_later_of_two_epochs_goes_on() {
    let correct = Search::of(&BASE_JOB).depth_first();
    assert_eq!(violation(&correct), None, "{:?}", correct.trace);
    assert!(correct.distinct > 5_000, "{}", correct.distinct);
    for required_overlap in [RequiredOverlap::OneBefore, RequiredOverlap::Nothing] {
        let faulty = Search::of(&Job { required_overlap, ..BASE_JOB }).depth_first();
        assert_eq!(violation(&faulty), Some("two epochs go on"), "{required_overlap:?}");
    }
}

#[test]
fn former_directors_form_no_epochs() {
    let job = Job { nodes: 3, epoch_limit: 4, restart_limit: 0, directors: 2, ..BASE_JOB };
    let correct = Search::of(&job).depth_first();
    assert_eq!(violation(&correct), None, "{:?}", correct.trace);
    assert!(correct.distinct > 500, "{}", correct.distinct);
    let faulty = Search::of(&Job { names_terms: false, ..job }).depth_first();
    assert_eq!(violation(&faulty), Some("a former director forms an epoch"));
}

/// An epoch saves a state, but the next epoch lacks a part of it and goes on from an earlier state.
#[test]
#[ignore = "takes a minute (.ci/nightly slow-system-tests)"]
fn abandoned_work_stays_abandoned() {
    let job = Job {
        nodes: 5,
        rank_count: 3,
        epoch_limit: 3,
        restart_limit: 0,
        save_limit: 1,
        ..BASE_JOB
    };
    let correct = Search::of(&job).depth_first();
    assert_eq!(violation(&correct), None, "{:?}", correct.trace);
    assert!(correct.distinct > 100_000, "{}", correct.distinct);
    let faulty = Search::of(&Job { discards_abandoned_states: false, ..job }).depth_first();
    assert_eq!(violation(&faulty), Some("the job returns to abandoned work"));
}

/// With five nodes, two neighbours of the three ranks may be out of reach, and with them both copies of one rank's
/// part.
#[test]
fn a_stable_state_is_not_abandoned() {
    let five = Job { nodes: 5, epoch_limit: 2, ..FOUR_NODES };
    assert_sound(&five);
    let faulty = Search::of(&Job { waits_for_stable: false, ..five }).depth_first();
    assert_eq!(violation(&faulty), Some("the job goes back to a state before the stable one"));
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn a_stable_state_outlasts_a_third_epoch_and_a_shrinking_job() {
    assert_sound(&FOUR_NODES);
    assert_sound(&Job { shrinks: true, epoch_limit: 2, ..FOUR_NODES });
}

const FOUR_NODES: Job =
    Job { nodes: 4, rank_count: 3, epoch_limit: 3, restart_limit: 0, save_limit: 1, ..BASE_JOB };

fn assert_sound(job: &Job) {
    let correct = Search::of(job).depth_first();
    assert_eq!(violation(&correct), None, "{:?}", correct.trace);
    assert!(correct.distinct > 1_000, "{}", correct.distinct);
}
