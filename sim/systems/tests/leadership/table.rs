//! Searches the table of roles by itself, without processes. Each proposed change is applied at once, or late and more
//! than once. The search shows that no order of changes gives the role two leaders.
//!
//! There are two nodes with a client each, and both clients want the same role. The model has no clocks. One rule
//! replaces them: if a session expires that has not been renewed since a node checked it, the deadline of its clients
//! has passed. One of the services can restart while its client goes on leading, and so miss renewals.

use interregnum_core::consensus::App;
use interregnum_core::leadership::{
    Change, Command, Epoch, Priority, RoleId, Roles, SessionId, WishNumber,
};
use interregnum_core::starts::StartNumber;
use interregnum_core::{Fingerprint, Life, NodeId, NodePart, ProcessId, Span, StableHash};
use interregnum_sim::explore::{
    Model, Search, SearchEnd, SearchLimits, SearchResult, StateKey, StepResult,
};
use interregnum_systems::leadership::{MUTANTS, Planted};

const ROLE: RoleId = RoleId(0);
#[derive(Clone, Debug, StableHash)]
struct State {
    table: Roles<Planted>,
    /// One proposed change that is under way. It may be applied at any time, and more than once.
    in_flight: Option<Change>,
    nodes: [ModelNode; 2],
}

/// A service and its client.
#[derive(Clone, Copy, Debug, Default, PartialEq, StableHash)]
struct ModelNode {
    /// The number of the service's present life.
    start: u32,
    /// The number of the last renewal of the session.
    last_renewal: u64,
    request_count: u32,
    /// The epoch in which the client leads.
    leading_epoch: Option<Epoch>,
    /// The last epoch that the client has left.
    last_left: Epoch,
}

#[derive(Clone, Copy, Debug)]
enum Choice {
    /// The service or the client of a node takes an action. The change that it proposes is applied at once, or is under
    /// way afterwards.
    Act { node: u8, action: Action, is_applied_at_once: bool },
    /// The change that is under way is applied.
    ApplyInFlight,
}

#[derive(Clone, Copy, Debug)]
enum Action {
    /// The service opens a session.
    Open,
    /// The service renews its session.
    Renew,
    /// The service restarts.
    Restart,
    /// Another node sees that the session has not been renewed for too long.
    Expire,
    /// The client asks to lead.
    Want,
    /// The client hears that it leads.
    Hear,
    /// The client gives the role up.
    Leave,
}

/// The table of roles with its rules, as a model for the search.
struct TableModel {
    rules: Planted,
    /// The highest epoch searched. Without a limit, repeating one change would elect a client each time.
    max_epoch: Epoch,
}

impl State {
    /// Returns the state after a choice, or None if the choice is impossible here.
    fn next_state(&self, choice: Choice, rules: &Planted) -> Option<Self> {
        let mut next = self.clone();
        match choice {
            Choice::ApplyInFlight => next.apply(self.in_flight?, rules),
            Choice::Act { node, action, is_applied_at_once } => match next.act(node, action)? {
                Some(change) if is_applied_at_once => next.apply(change, rules),
                change => next.in_flight = change.or(self.in_flight),
            },
        }
        Some(next)
    }

    /// Carries out an action. Returns the change that it proposes, if any. The outer option is None if the action is
    /// impossible here.
    fn act(&mut self, node: u8, action: Action) -> Option<Option<Change>> {
        let state = &mut self.nodes[usize::from(node)];
        let node = NodeId(node);
        let client = ProcessId { node, part: NodePart(2) };
        let session = SessionId { start: StartNumber(state.start), lapses: 0 };
        let open_session = self.table.session(node).filter(|session| session.is_open);
        Some(Some(match action {
            Action::Open => Change::Open { node, session, lasts: Span::secs(4) },
            Action::Renew => {
                state.last_renewal = 1;
                Change::Renew { node, session, seq: 1 }
            }
            Action::Restart => {
                (state.start == 1).then(|| {
                    state.start = 2;
                    state.last_renewal = 0;
                })?;
                return Some(None);
            }
            Action::Expire => {
                let open_session = open_session?;
                Change::Expire { node, session: open_session.id, seq: open_session.seq }
            }
            Action::Want => {
                // The first client asks at most twice, the second one once.
                let max_requests = 2 - u32::from(node.0);
                (state.leading_epoch.is_none() && state.request_count < max_requests)
                    .then(|| state.request_count += 1)?;
                let number = WishNumber { life: Life(1), nth: state.request_count };
                Change::Want { client, role: ROLE, number, priority: Priority(0) }
            }
            Action::Hear => {
                let role = self.table.role(ROLE).filter(|role| role.epoch > state.last_left)?;
                let is_elected = open_session?.id == session && role.holder?.client == client;
                is_elected.then(|| state.leading_epoch = Some(role.epoch))?;
                return Some(None);
            }
            Action::Leave => {
                state.last_left = state.leading_epoch.take()?;
                Change::Leave { role: ROLE, epoch: state.last_left }
            }
        }))
    }

    /// Applies a change to the table. If it ends a session, the client of that node leads no longer, because its
    /// deadline has passed.
    fn apply(&mut self, change: Change, rules: &Planted) {
        if let Change::Expire { node, session, seq } = change
            && let Some(open) = self.table.session(node).filter(|open| open.is_open)
            && (open.id, open.seq) == (session, seq)
        {
            // The session has not been renewed since the check, so the deadline of its clients has passed.
            let state = &mut self.nodes[usize::from(node.0)];
            state.last_left = state.leading_epoch.take().unwrap_or(state.last_left);
        }
        self.table.apply(&Command { rules: rules.clone(), change });
    }
}

impl Model for TableModel {
    type State = State;
    type Choice = Choice;
    type Workspace = Option<State>;
    type Failure = &'static str;

    fn workspace(&self) -> Option<State> {
        None
    }

    fn initial(&self, _: &mut Option<State>) -> State {
        let nodes = [ModelNode { start: 1, ..ModelNode::default() }; 2];
        State { table: Roles::default(), in_flight: None, nodes }
    }

    fn key(&self, state: &State) -> StateKey {
        StateKey::of(Fingerprint::of(state).0)
    }

    fn choices(&self, _: &State, choices: &mut Vec<Choice>, _: &mut [u64]) {
        use Action::{Expire, Hear, Leave, Open, Renew, Restart, Want};
        choices.push(Choice::ApplyInFlight);
        for is_applied_at_once in [true, false] {
            let act = |node| move |action| Choice::Act { node, action, is_applied_at_once };
            choices.extend([Open, Renew, Restart, Expire, Want, Hear, Leave].map(act(0)));
            choices.extend([Open, Want, Hear, Leave].map(act(1)));
        }
    }

    fn step(
        &self,
        next: &mut Option<State>,
        state: &State,
        choice: &Choice,
        _: &mut [u64],
    ) -> StepResult<&'static str> {
        let Some(after) = state.next_state(*choice, &self.rules) else { return StepResult::Same };
        if after.nodes.iter().all(|node| node.leading_epoch.is_some()) {
            return StepResult::Wrong("two clients lead the role");
        }
        if after.table.role(ROLE).is_some_and(|role| role.epoch > self.max_epoch) {
            return StepResult::Beyond(0);
        }
        let key = self.key(&after);
        *next = Some(after);
        StepResult::To(key)
    }

    fn bounds(&self) -> &'static [&'static str] {
        &["epochs"]
    }

    fn build(&self, next: &mut Option<State>, state: &State) -> State {
        next.take().unwrap_or_else(|| state.clone())
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn no_order_of_two_epochs_gives_a_role_two_leaders() {
    search_sound_table(Epoch(2));
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-system-tests)"]
fn no_order_of_more_changes_gives_a_role_two_leaders() {
    search_sound_table(Epoch(3));
}

fn search_sound_table(max_epoch: Epoch) {
    let limits = SearchLimits { memory_bytes: 64 << 20, ..SearchLimits::default() };
    let model = TableModel { rules: Planted::of(None), max_epoch };
    let result = Search { limits, ..Search::of(&model) }.depth_first();
    let SearchResult { end, states, trace, .. } = &result;
    assert!(result.is_complete(), "{end:?} after {states} states: {trace:#?}");
    assert!(*states > 10_000, "{states}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn searches_find_missing_comparisons() {
    for (bug, epochs) in
        [("expires-without-compare", 2), ("new-session-frees-roles", 2), ("leave-without-epoch", 3)]
    {
        let planted_bug = MUTANTS.iter().find(|planted_bug| planted_bug.id.ends_with(bug));
        assert!(planted_bug.is_some(), "{bug}");
        let model = TableModel { rules: Planted::of(planted_bug), max_epoch: Epoch(epochs) };
        let result = Search::of(&model).depth_first();
        assert!(matches!(result.end, SearchEnd::Wrong(_)), "{bug}: {:?}", result.end);
    }
}
