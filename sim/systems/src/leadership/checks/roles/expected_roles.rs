//! The roles as they must be after the agreed changes. This is a second implementation of the table of roles, written
//! from the documentation of [`Change`]. It follows no rules of planted bugs.

use interregnum_core::leadership::{
    Change, Epoch, MIN_RENEWALS, Priority, Role, RoleId, SessionId, WishNumber,
};
use interregnum_core::{Life, NodeId, ProcessId, Span};
use litemap::LiteMap;

/// The sessions of all nodes, and the roles.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExpectedRoles {
    sessions: LiteMap<NodeId, ExpectedSession>,
    pub(crate) roles: LiteMap<RoleId, ExpectedRole>,
    /// The highest epoch and number of changes of any deleted role. A deletion is a change, too. New roles continue above them.
    deleted: (Epoch, u64),
}

/// The latest session of a node.
#[derive(Clone, Copy, Debug)]
struct ExpectedSession {
    id: SessionId,
    duration: Span,
    last_renewal: u64,
    is_open: bool,
    /// The session that opens when this one expires, and its duration.
    next: Option<(SessionId, Span)>,
}

/// A role with its leader and the clients that wait for it.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExpectedRole {
    pub(crate) epoch: Epoch,
    pub(crate) leader: Option<ProcessId>,
    /// The number of the request with which the leader was elected.
    pub(crate) leader_number: WishNumber,
    /// The waiting clients, in the order of their arrival.
    pub(crate) queue: Vec<WaitingClient>,
    /// The number of each client's last request.
    last_numbers: LiteMap<ProcessId, WishNumber>,
    pub(crate) planned_move: Option<PlannedMove>,
    /// True if a user had the role moved to its present node.
    pub(crate) was_moved_by_user: bool,
    /// The number of changes of the leader. A role that becomes free has changed, too. The count continues above that of
    /// deleted roles.
    pub(crate) change_count: u64,
}

/// A client that waits for a role.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WaitingClient {
    pub(crate) client: ProcessId,
    pub(crate) priority: Priority,
    /// The number of the client's last request.
    pub(crate) number: WishNumber,
}

/// A move that begins once the leader has given up the role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PlannedMove {
    pub(crate) to: NodeId,
    pub(crate) is_by_user: bool,
}

/// An agreed change that ended something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// The session of this node expired.
    Session(NodeId),
    /// The leader of a role gave it up. It was elected for a request from `life`. A move was planned if `is_move` is true.
    Term { role: RoleId, epoch: Epoch, client: ProcessId, life: Life, is_move: bool },
}

impl ExpectedRoles {
    /// Applies an agreed change. Returns the session or term that it ended.
    pub(crate) fn apply(&mut self, change: &Change) -> Option<Ended> {
        match *change {
            Change::Open { node, session, lasts } => self.open_session(node, session, lasts),
            Change::Renew { node, session, seq } => {
                if let Some(latest) = self.sessions.get_mut(&node)
                    && latest.id == session
                {
                    latest.last_renewal = seq.max(latest.last_renewal);
                }
            }
            Change::Expire { node, session, seq } => {
                return self.expire_session(node, session, seq);
            }
            Change::Want { client, role, number, priority } => {
                self.change_request(role, client, number, Some(priority));
            }
            Change::Withdraw { client, role, number } => {
                self.change_request(role, client, number, None);
            }
            Change::Leave { role: id, epoch } => {
                let role = self.roles.get_mut(&id).filter(|role| role.epoch == epoch)?;
                let client = role.leader?;
                let life = role.leader_number.life;
                let is_move = role.planned_move.is_some();
                role.replace_leader(None);
                return Some(Ended::Term { role: id, epoch, client, life, is_move });
            }
            Change::Move { role, epoch, to, goes_home } => {
                let role = self.roles.get_mut(&role).filter(|role| role.epoch == epoch)?;
                let is_elsewhere = role.leader.is_some_and(|leader| leader.node != to);
                if is_elsewhere && role.is_wanted_on(to) {
                    role.planned_move = Some(PlannedMove { to, is_by_user: !goes_home });
                }
            }
            Change::Delete { role: id, epoch } => {
                let role = self.roles.get(&id).filter(|role| role.epoch == epoch)?;
                if role.is_unused() {
                    self.deleted.0 = self.deleted.0.max(role.epoch);
                    self.deleted.1 = self.deleted.1.max(role.change_count) + 1;
                    self.roles.remove(&id);
                }
            }
        }
        None
    }

    /// Returns true if the node has an open session.
    pub(crate) fn has_session(&self, node: NodeId) -> bool {
        self.sessions.get(&node).is_some_and(|session| session.is_open)
    }

    /// Opens a session. A restarted service continues the open session of its node, unless the new one is shorter.
    fn open_session(&mut self, node: NodeId, id: SessionId, duration: Span) {
        let opened = ExpectedSession { id, duration, last_renewal: 0, is_open: true, next: None };
        let latest = self.sessions.entry(node).or_insert(opened);
        let continues = id.start > latest.id.start
            && duration >= latest.duration
            && latest.last_renewal >= MIN_RENEWALS;
        if id > latest.id && latest.is_open && !continues {
            latest.next = latest.next.max(Some((id, duration)));
        } else if id > latest.id {
            *latest = opened;
        }
    }

    fn expire_session(&mut self, node: NodeId, id: SessionId, last_seen: u64) -> Option<Ended> {
        let is_meant = |session: &&mut ExpectedSession| {
            session.is_open && (session.id, session.last_renewal) == (id, last_seen)
        };
        let session = self.sessions.get_mut(&node).filter(is_meant)?;
        session.is_open = false;
        if let Some((next, duration)) = session.next {
            self.open_session(node, next, duration);
        }
        for (_, role) in self.roles.iter_mut() {
            role.queue.retain(|waiting| waiting.client.node != node);
            let remaining_leader = role.leader.filter(|leader| leader.node != node);
            role.replace_leader(remaining_leader);
        }
        Some(Ended::Session(node))
    }

    /// Changes the request of a client to lead a role. `priority` is `None` if it no longer waits.
    fn change_request(
        &mut self,
        role: RoleId,
        client: ProcessId,
        number: WishNumber,
        priority: Option<Priority>,
    ) {
        if !self.has_session(client.node) {
            return;
        }
        if priority.is_none() && !self.roles.contains_key(&role) {
            return;
        }
        let (epoch, change_count) = self.deleted;
        let new_role = ExpectedRole { epoch, change_count, ..ExpectedRole::default() };
        let role = self.roles.entry(role).or_insert(new_role);
        let last_number = role.last_numbers.entry(client).or_insert(number);
        if number < *last_number {
            return;
        }
        *last_number = number;
        let Some(priority) = priority else {
            return role.queue.retain(|waiting| waiting.client != client);
        };
        if role.leader == Some(client) {
            return;
        }
        match role.queue.iter_mut().find(|waiting| waiting.client == client) {
            Some(waiting) => {
                waiting.priority = priority;
                waiting.number = number;
            }
            None => role.queue.push(WaitingClient { client, priority, number }),
        }
        role.replace_leader(role.leader);
    }
}

impl ExpectedRole {
    /// Returns true if no client leads or wants the role.
    pub(crate) fn is_unused(&self) -> bool {
        self.leader.is_none() && self.queue.is_empty()
    }

    /// Returns true if a client of this node waits for the role.
    pub(crate) fn is_wanted_on(&self, node: NodeId) -> bool {
        self.queue.iter().any(|waiting| waiting.client.node == node)
    }

    /// Changes the leader. If the role becomes free, the first client in the order of election leads it.
    fn replace_leader(&mut self, leader: Option<ProcessId>) {
        let previous = (self.epoch, self.leader);
        self.leader = leader;
        if leader.is_none()
            && let Some(next) = self.next_leader()
        {
            self.queue.retain(|waiting| waiting.client != next.client);
            self.leader = Some(next.client);
            self.leader_number = next.number;
            self.epoch = Epoch(self.epoch.0 + 1);
            let planned_move = self.planned_move.take();
            self.was_moved_by_user = planned_move
                .is_some_and(|planned| planned.is_by_user && planned.to == next.client.node);
        }
        self.change_count += u64::from((self.epoch, self.leader) != previous);
    }

    /// Returns the client to elect: one on the node to which the role moves, with the highest priority, which has
    /// waited longest.
    fn next_leader(&self) -> Option<WaitingClient> {
        let is_at_target =
            |client: ProcessId| self.planned_move.is_some_and(|planned| planned.to == client.node);
        let rank = |waiting: &WaitingClient| (is_at_target(waiting.client), waiting.priority);
        let highest = self.queue.iter().map(rank).max()?;
        self.queue.iter().find(|waiting| rank(waiting) == highest).copied()
    }

    /// Describes the first difference to the role in a node's table. Returns `None` if there is none.
    pub(crate) fn difference_to(&self, role: &Role) -> Option<String> {
        let leader = role.holder.map(|holder| holder.client);
        let name = |leader: Option<ProcessId>| {
            leader.map_or_else(|| "no client process".to_owned(), |leader| leader.to_string())
        };
        if (role.epoch, leader) != (self.epoch, self.leader) {
            return Some(format!(
                "{} leads in {}, but it must be {} in {}",
                name(leader),
                role.epoch,
                name(self.leader),
                self.epoch
            ));
        }
        if let Some(waiting) = self.queue.iter().find(|waiting| !role.is_wanted_by(waiting.client))
        {
            return Some(format!("{} waits, but is not in the queue", waiting.client));
        }
        let target = self.planned_move.map(|planned| planned.to);
        if role.moves_to != target {
            let describe = |target: Option<NodeId>| {
                target.map_or_else(|| "does not move".to_owned(), |node| format!("moves to {node}"))
            };
            let found = describe(role.moves_to);
            let expected = describe(target);
            return Some(format!(
                "the role {found}, but the agreed changes say that it {expected}"
            ));
        }
        (role.was_moved != self.was_moved_by_user).then(|| {
            let not = if role.was_moved { "" } else { "not " };
            format!("a user has {not}had the role moved, according to the table")
        })
    }
}
