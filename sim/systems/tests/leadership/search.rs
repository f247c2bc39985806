//! Searches the table of roles by itself, with a single table in place of the log. The search covers every order, within
//! bounds, in which services restart and open sessions, clients want and leave a role, sessions expire, and unused roles
//! are deleted.
//!
//! Time is replaced by one rule: a session expires only when the clients of its node no longer rely on it. The services
//! guarantee this.

use interregnum_core::consensus::App;
use interregnum_core::leadership::{
    Change, Command, Epoch, MIN_RENEWALS, Priority, RoleId, Roles, SessionId, WishNumber,
};
use interregnum_core::starts::StartNumber;
use interregnum_core::{Fingerprint, Life, NodeId, NodePart, ProcessId, Span, StableHash};
use interregnum_sim::explore::{Model, Search, SearchEnd, StateKey, StepResult};
use interregnum_systems::leadership::{MUTANTS, Planted};
use litemap::LiteMap;

const ROLE: RoleId = RoleId(0);
const NODES: u8 = 2;

/// The bounds of the search, and the rules of the table.
#[derive(Clone, Debug)]
struct Job {
    rules: Planted,
    restart_limit: u32,
    wish_limit: u32,
}

#[derive(Clone, Debug, StableHash)]
struct ModelState {
    table: Roles<Planted>,
    nodes: Vec<NodeState>,
    /// The client that led in each epoch.
    leaders: LiteMap<Epoch, u8>,
}

/// A node with one client.
#[derive(Clone, Debug, Default, StableHash)]
struct NodeState {
    /// The number of the service's last start.
    start: u32,
    /// The number of changes to the client's wish.
    wish_count: u32,
    /// The epoch in which the client leads.
    leads: Option<Epoch>,
}

#[derive(Clone, Copy, Debug)]
enum Choice {
    /// The service restarts and asks for a session. Its client keeps running.
    Restart(u8),
    /// Renewals of the session are applied.
    Renew(u8),
    Want(u8),
    /// The client hears that it leads.
    Hear(u8),
    Leave(u8),
    /// The client's deadline passes.
    Lapse(u8),
    Expire(u8),
    Delete,
}

impl ModelState {
    fn change(&mut self, job: &Job, change: Change) {
        self.table.apply(&Command { rules: job.rules.clone(), change });
    }

    /// Returns the epoch in which the node's client leads according to the table.
    fn elected(&self, node: u8) -> Option<Epoch> {
        let role = self.table.role(ROLE)?;
        role.holder.filter(|holder| holder.client.node == NodeId(node)).map(|_| role.epoch)
    }

    /// Carries out a choice. Returns an error if it leads to a state that violates a property.
    fn apply(&mut self, job: &Job, choice: Choice) -> Result<(), &'static str> {
        let session_of = |state: &Self, node: u8| state.table.session(NodeId(node)).copied();
        match choice {
            Choice::Restart(number) => {
                self.nodes[usize::from(number)].start += 1;
                let start = StartNumber(self.nodes[usize::from(number)].start);
                let session = SessionId { start, lapses: 0 };
                let lasts = Span::secs(1);
                self.change(job, Change::Open { node: NodeId(number), session, lasts });
            }
            Choice::Renew(number) => {
                if let Some(session) = session_of(self, number) {
                    let node = NodeId(number);
                    let session = session.id;
                    self.change(job, Change::Renew { node, session, seq: MIN_RENEWALS });
                }
            }
            Choice::Want(number) => {
                let node = &mut self.nodes[usize::from(number)];
                node.wish_count += 1;
                let client = client(number);
                let priority = Priority(0);
                let number = WishNumber { life: Life(1), nth: node.wish_count };
                self.change(job, Change::Want { client, role: ROLE, number, priority });
            }
            Choice::Hear(number) => {
                let Some(epoch) = self.elected(number) else { return Ok(()) };
                self.nodes[usize::from(number)].leads = Some(epoch);
                if *self.leaders.entry(epoch).or_insert(number) != number {
                    return Err("two clients lead in one epoch");
                }
            }
            Choice::Leave(number) => {
                if let Some(epoch) = self.nodes[usize::from(number)].leads.take() {
                    self.change(job, Change::Leave { role: ROLE, epoch });
                }
            }
            Choice::Lapse(number) => self.nodes[usize::from(number)].leads = None,
            Choice::Expire(number) => {
                if let Some(session) = session_of(self, number) {
                    let node = NodeId(number);
                    let expiry = Change::Expire { node, session: session.id, seq: session.seq };
                    self.change(job, expiry);
                }
            }
            Choice::Delete => {
                let epoch = self.table.role(ROLE).map_or(Epoch(0), |role| role.epoch);
                self.change(job, Change::Delete { role: ROLE, epoch });
            }
        }
        let leader_count = self.nodes.iter().filter(|node| node.leads.is_some()).count();
        if leader_count > 1 { Err("two clients lead the role") } else { Ok(()) }
    }
}

fn client(node: u8) -> ProcessId {
    ProcessId { node: NodeId(node), part: NodePart(2) }
}

impl Model for Job {
    type State = ModelState;
    type Choice = Choice;
    type Workspace = Option<ModelState>;
    type Failure = &'static str;

    fn workspace(&self) -> Option<ModelState> {
        None
    }

    fn initial(&self, _: &mut Option<ModelState>) -> ModelState {
        let nodes = vec![NodeState::default(); usize::from(NODES)];
        ModelState { table: Roles::default(), nodes, leaders: LiteMap::new() }
    }

    fn key(&self, state: &ModelState) -> StateKey {
        StateKey::of(Fingerprint::of(state).0)
    }

    fn choices(&self, state: &ModelState, choices: &mut Vec<Choice>, _: &mut [u64]) {
        for (number, node) in (0..NODES).zip(&state.nodes) {
            if node.start < self.restart_limit {
                choices.push(Choice::Restart(number));
            }
            if node.wish_count < self.wish_limit {
                choices.push(Choice::Want(number));
            }
            choices.extend([Choice::Renew(number), Choice::Hear(number)]);
            match node.leads {
                Some(_) => choices.extend([Choice::Leave(number), Choice::Lapse(number)]),
                None => choices.push(Choice::Expire(number)),
            }
        }
        choices.push(Choice::Delete);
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

#[test]
fn no_order_of_changes_gives_a_role_two_leaders() {
    let violation = |bug: Option<&str>| {
        let bug = bug.map(|id| MUTANTS.iter().find(|bug| bug.id.ends_with(id)).unwrap());
        let job = Job { rules: Planted::of(bug), restart_limit: 2, wish_limit: 1 };
        let result = Search::of(&job).depth_first();
        match result.end {
            SearchEnd::Wrong(violation) => Some(violation),
            SearchEnd::Exhausted => {
                assert!(result.distinct > 1_000, "{}", result.distinct);
                None
            }
            _ => panic!("the search is incomplete: {result:?}"),
        }
    };
    assert_eq!(violation(None), None);
    assert_eq!(violation(Some("/epochs-begin-again")), Some("two clients lead in one epoch"));
    assert_eq!(violation(Some("/new-session-frees-roles")), Some("two clients lead the role"));
}
