//! The replicated table of roles and sessions.
//!
//! The table does not depend on time. Services report that a session has expired, and the table compares the report
//! with its current state.
//!
//! Messages of the log contain the table, so traces print the names of its types and fields.

use super::message::{
    Change, Command, Epoch, LastKnownChange, LeaderChange, News, Priority, RoleId, RoleKey,
    SessionId, WishNumber,
};
use super::rules::Rules;
use crate::consensus::App;
use crate::{NodeId, ProcessId, Span, StableHash};
use alloc::collections::{BTreeMap, VecDeque};
use core::fmt;
use core::marker::PhantomData;

/// The leader of each role, the clients that wait for it, and the sessions of the nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound(
        serialize = "N: serde::Serialize",
        deserialize = "N: serde::de::DeserializeOwned"
    ))
)]
pub struct Roles<R: Rules, N: RoleKey = RoleId> {
    sessions: BTreeMap<NodeId, Session>,
    roles: BTreeMap<N, Role>,
    deleted: Deleted,
    rules: PhantomData<fn() -> R>,
}

/// The highest numbers of all deleted roles. New roles continue above them, so that no epoch and no change of a role has
/// the number of an earlier one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
struct Deleted {
    epoch: Epoch,
    change: u64,
}

impl<R: Rules, N: RoleKey> fmt::Debug for Roles<R, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { sessions, roles, deleted, rules: _ } = self;
        let mut table = f.debug_struct("Roles");
        table.field("sessions", sessions).field("roles", roles).field("deleted", deleted).finish()
    }
}

/// The latest session of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Session {
    /// The identifier of the session.
    pub id: SessionId,
    /// The duration of the session without a renewal. Every node uses this value instead of its own setting.
    pub lasts: Span,
    /// The number of the last renewal, or 0 before the first one.
    pub seq: u64,
    /// True until the session expires.
    pub is_open: bool,
    /// The next session and its duration. It opens when this one expires.
    pub next: Option<(SessionId, Span)>,
}

impl Session {
    const fn new(id: SessionId, duration: Span) -> Self {
        Self { id, lasts: duration, seq: 0, is_open: true, next: None }
    }
}

/// A role with its leader and the clients that wait to lead it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Role {
    /// The latest epoch. Before the first election, it is the highest epoch of any deleted role, or 0.
    pub epoch: Epoch,
    /// The leader in this epoch, or `None` if the role is free.
    pub holder: Option<Holder>,
    /// The last elected client.
    last_leader: Option<ProcessId>,
    /// The clients that wait to lead the role.
    waiting: BTreeMap<ProcessId, Waiting>,
    /// The position of the next client that joins the queue. A client that waits again gets a new position.
    next_position: u64,
    /// The number of each client's last wish since the role was created. Earlier wishes have no effect.
    wish_numbers: BTreeMap<ProcessId, WishNumber>,
    /// The node that is to lead the role after the current leader has given it up.
    pub moves_to: Option<NodeId>,
    /// True if a user asked for this move.
    is_user_move: bool,
    /// True if a user had the role moved to its current node.
    pub was_moved: bool,
    /// The last changes of the role's leader. One step may cause several, and a watcher must not miss any.
    changes: VecDeque<LeaderChange>,
    /// The number of the last change.
    last_change: u64,
}

/// The number of renewals after which a restarted service may take over a session.
///
/// After its start, a service needs a little longer than a session to find and free the roles of clients that have ended.
/// Sessions have about twenty renewals. If a service restarted again and again before that and always took its session
/// over, those roles would never have another leader.
pub const MIN_RENEWALS: u64 = 30;

/// The largest number of stored changes for each role. A watcher that is further behind is told so ([`News::TooOld`]).
const MAX_CHANGES: usize = 64;

/// The client that leads a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Holder {
    /// The client process.
    pub client: ProcessId,
    /// The number of the wish with which the client was elected.
    pub number: WishNumber,
}

/// A client's place in the queue for a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
struct Waiting {
    priority: Priority,
    /// The client's position in the order of arrival.
    position: u64,
    /// The number of the client's wish.
    number: WishNumber,
}

impl<R: Rules, N: RoleKey> Default for Roles<R, N> {
    fn default() -> Self {
        let sessions = BTreeMap::new();
        let roles = BTreeMap::new();
        Self { sessions, roles, deleted: Deleted::default(), rules: PhantomData }
    }
}

impl<R: Rules, N: RoleKey> Roles<R, N> {
    /// Returns the latest session of each node that ever had one.
    pub fn sessions(&self) -> impl Iterator<Item = (NodeId, &Session)> {
        self.sessions.iter().map(|(node, session)| (*node, session))
    }

    /// Returns the latest session of a node.
    #[must_use]
    pub fn session(&self, node: NodeId) -> Option<&Session> {
        self.sessions.get(&node)
    }

    /// Returns all roles that a client has wanted, except for deleted ones.
    pub fn roles(&self) -> impl Iterator<Item = (N, &Role)> {
        self.roles.iter().map(|(id, role)| (*id, role))
    }

    /// Returns the state of a role, or `None` if no client has wanted it or if it was deleted.
    #[must_use]
    pub fn role(&self, id: N) -> Option<&Role> {
        self.roles.get(&id)
    }

    /// Returns the next change of a role's leader for a watcher that knows the change `after`, or `None` if there is no
    /// later change. The last deletion of any role counts as a change of all roles that do not exist: they are free.
    pub fn news(&self, rules: &R, id: N, after: LastKnownChange) -> Option<News> {
        match self.roles.get(&id) {
            Some(role) => role.news(rules, after),
            None if after.unwrap_or(0) >= self.deleted.change => None,
            None if after.is_some_and(|known| known + 1 < self.deleted.change) => {
                Some(News::TooOld)
            }
            None => {
                let Deleted { epoch, change: number } = self.deleted;
                Some(News::Change(LeaderChange { number, epoch, leader: None }))
            }
        }
    }

    /// Opens a session for a node.
    ///
    /// If an older session of the node is still open, its clients may rely on it for as long as it lasts. If the node's
    /// service has restarted, the new session replaces the old one and the clients keep their roles. All nodes then
    /// wait for the new session, so it must last at least as long. The old one must have had [`MIN_RENEWALS`]. Any other
    /// new session opens after the old one has expired.
    fn open_session(&mut self, rules: &R, node: NodeId, id: SessionId, duration: Span) {
        let new_session = Session::new(id, duration);
        let Some(session) = self.sessions.get_mut(&node) else {
            self.sessions.insert(node, new_session);
            return;
        };
        if id <= session.id {
            return;
        }
        let has_restarted = id.start > session.id.start && session.seq >= MIN_RENEWALS;
        let is_as_long = duration >= session.lasts;
        if session.is_open && rules.replaces_open() {
            *session = new_session;
            self.free_roles(rules, node);
        } else if !session.is_open || (has_restarted && rules.takes_session_over(is_as_long)) {
            *session = new_session;
        } else {
            session.next = session.next.max(Some((id, duration)));
        }
    }

    fn renew_session(&mut self, node: NodeId, id: SessionId, renewal: u64) {
        if let Some(session) = self.sessions.get_mut(&node)
            && session.is_open
            && session.id == id
        {
            session.seq = session.seq.max(renewal);
        }
    }

    /// Ends a session that another node reports as expired, unless it was renewed after the renewal `last_seen`.
    fn expire_session(&mut self, rules: &R, node: NodeId, id: SessionId, last_seen: u64) {
        let Some(session) = self.sessions.get_mut(&node) else { return };
        if !session.is_open || session.id != id || !rules.may_expire(session.seq, last_seen) {
            return;
        }
        session.is_open = false;
        if let Some((next_id, next_duration)) = session.next.take() {
            *session = Session::new(next_id, next_duration);
        }
        self.free_roles(rules, node);
    }

    /// Frees the roles that clients of a node lead, and removes the node's waiting clients. If the node already has a
    /// new session, its service proposes their wishes again.
    fn free_roles(&mut self, rules: &R, node: NodeId) {
        let mut freed_count = 0;
        for role in self.roles.values_mut() {
            if rules.ends_wishes() {
                role.waiting.retain(|client, _| client.node != node);
            }
            if role.holder.is_some_and(|holder| holder.client.node == node)
                && rules.frees_next_role(freed_count)
            {
                freed_count += 1;
                role.holder = None;
            }
            role.update_leader(rules);
        }
    }

    /// Stores a client's wish. `wants` is the priority with which it wants to lead, or `None` if it no longer does. A
    /// leader that no longer wants the role keeps it until [`Change::Leave`].
    ///
    /// A repeated or changed wish keeps the client's position in the queue. Wishes of nodes without an open session are
    /// ignored, because nothing would free the role if the client failed.
    fn update_wish(
        &mut self,
        rules: &R,
        client: ProcessId,
        role_id: N,
        number: WishNumber,
        wants: Option<Priority>,
    ) {
        let has_session = self.sessions.get(&client.node).is_some_and(|session| session.is_open);
        if !has_session {
            return;
        }
        if wants.is_none() && !self.roles.contains_key(&role_id) {
            return;
        }
        let Deleted { epoch, change: last_change } = self.deleted;
        let new_role =
            || Role { epoch: rules.epoch_of_deleted(epoch), last_change, ..Role::default() };
        let role = self.roles.entry(role_id).or_insert_with(new_role);
        let last_number = role.wish_numbers.entry(client).or_default();
        if number < *last_number {
            return;
        }
        *last_number = number;
        let is_leader = role.holder.is_some_and(|holder| holder.client == client);
        match wants {
            Some(priority) if !is_leader => {
                let old_position = role.waiting.get(&client).map(|waiting| waiting.position);
                let position = old_position.unwrap_or(role.next_position);
                role.next_position += u64::from(old_position.is_none());
                role.waiting.insert(client, Waiting { priority, position, number });
                role.update_leader(rules);
            }
            Some(_) => {}
            None => drop(role.waiting.remove(&client)),
        }
    }

    /// Plans to move a role to another node, if a client there waits for it.
    fn plan_move(&mut self, rules: &R, role_id: N, epoch: Epoch, to: NodeId, goes_home: bool) {
        let Some(role) = self.roles.get_mut(&role_id) else { return };
        let is_elsewhere = role.holder.is_some_and(|holder| holder.client.node != to);
        if !rules.is_current_epoch(epoch, role.epoch) || !is_elsewhere || !role.is_wanted_on(to) {
            return;
        }
        role.moves_to = Some(to);
        role.is_user_move = !goes_home;
        if !rules.waits_for_leader() {
            role.holder = None;
            role.update_leader(rules);
        }
    }

    /// Frees a role whose leader has stopped.
    fn free_role(&mut self, rules: &R, role_id: N, epoch: Epoch) {
        if let Some(role) = self.roles.get_mut(&role_id)
            && rules.is_current_epoch(epoch, role.epoch)
        {
            role.holder = None;
            role.update_leader(rules);
        }
    }

    fn delete_role(&mut self, id: N, epoch: Epoch) {
        if let Some(role) = self.roles.get(&id).filter(|role| role.is_unused(epoch)) {
            self.deleted.epoch = self.deleted.epoch.max(role.epoch);
            self.deleted.change = self.deleted.change.max(role.last_change) + 1;
            self.roles.remove(&id);
        }
    }
}

impl Role {
    /// Returns true if no client leads or wants the role, and if `epoch` is its last epoch.
    pub(super) fn is_unused(&self, epoch: Epoch) -> bool {
        self.epoch == epoch && self.holder.is_none() && self.waiting.is_empty()
    }

    /// Returns the number of a client's last wish that reached the table.
    #[must_use]
    pub(crate) fn last_wish_number(&self, client: ProcessId) -> WishNumber {
        self.wish_numbers.get(&client).copied().unwrap_or_default()
    }

    /// Returns true if `client` waits to lead.
    #[must_use]
    pub fn is_wanted_by(&self, client: ProcessId) -> bool {
        self.waiting.contains_key(&client)
    }

    /// Returns the waiting clients of a node, with the numbers of their wishes.
    pub fn waiting_on(&self, node: NodeId) -> impl Iterator<Item = (ProcessId, WishNumber)> {
        let waiting = self.waiting.iter().filter(move |(client, _)| client.node == node);
        waiting.map(|(client, waiting)| (*client, waiting.number))
    }

    /// Returns true if a client of `node` waits to lead.
    #[must_use]
    pub(crate) fn is_wanted_on(&self, node: NodeId) -> bool {
        self.waiting.keys().any(|client| client.node == node)
    }

    /// Returns the next change for a watcher that knows the change `after`, or `None` if there is no later change.
    pub fn news<R: Rules>(&self, rules: &R, after: LastKnownChange) -> Option<News> {
        let oldest = self.changes.front()?;
        let latest = self.changes.back()?;
        let Some(known) = after else { return Some(News::Change(*latest)) };
        if known >= latest.number {
            return None;
        }
        let next = rules.next_news(known, latest.number);
        let index = next.checked_sub(oldest.number).and_then(|index| usize::try_from(index).ok());
        let change = index.and_then(|index| self.changes.get(index));
        Some(change.map_or(News::TooOld, |change| News::Change(*change)))
    }

    /// Elects a leader if the role is free and a client waits for it. Then stores for watchers that the role has a new
    /// leader or has become free. So this must be called after every change of `holder`.
    fn update_leader<R: Rules>(&mut self, rules: &R) {
        if self.holder.is_none() {
            self.elect_waiting_client(rules);
        }
        let leader = self.holder.map(|holder| holder.client);
        let is_known = match self.changes.back() {
            Some(latest) => (latest.epoch, latest.leader) == (self.epoch, leader),
            None => leader.is_none(),
        };
        if is_known {
            return;
        }
        if self.changes.len() == MAX_CHANGES {
            self.changes.pop_front();
        }
        if rules.stores_change(leader.is_none()) {
            self.last_change += 1;
            let number = self.last_change;
            let epoch = self.epoch;
            self.changes.push_back(LeaderChange { number, epoch, leader });
        }
    }

    /// Elects a waiting client. Clients on the node to which the role moves come first, then those with the highest
    /// priority, then those that have waited longest.
    fn elect_waiting_client<R: Rules>(&mut self, rules: &R) {
        let target_node = self.moves_to;
        let election_order = |(client, waiting): &(&ProcessId, &Waiting)| {
            let is_elsewhere = target_node.is_some_and(|target| client.node != target);
            let priority = rules.election_priority(waiting.priority);
            (is_elsewhere, core::cmp::Reverse(priority), waiting.position)
        };
        let first = self.waiting.iter().min_by_key(election_order);
        let Some((&client, &Waiting { number, .. })) = first else { return };
        self.waiting.remove(&client);
        self.epoch = rules.next_epoch(self.epoch, self.last_leader == Some(client));
        self.was_moved = self.is_user_move && target_node == Some(client.node);
        self.moves_to = None;
        self.holder = Some(Holder { client, number });
        self.last_leader = Some(client);
    }
}

impl<R: Rules, N: RoleKey> App for Roles<R, N> {
    type Command = Command<R, N>;
    type Query = ();
    type Output = ();

    fn apply(&mut self, command: &Command<R, N>) {
        let rules = &command.rules;
        match command.change {
            Change::Open { node, session, lasts: duration } => {
                self.open_session(rules, node, session, duration);
            }
            Change::Renew { node, session, seq: renewal } => {
                self.renew_session(node, session, renewal);
            }
            Change::Expire { node, session, seq: last_seen } => {
                self.expire_session(rules, node, session, last_seen);
            }
            Change::Want { client, role, number, priority } => {
                self.update_wish(rules, client, role, number, Some(priority));
            }
            Change::Withdraw { client, role, number } => {
                self.update_wish(rules, client, role, number, None);
            }
            Change::Leave { role, epoch } => self.free_role(rules, role, epoch),
            Change::Move { role, epoch, to, goes_home } => {
                self.plan_move(rules, role, epoch, to, goes_home);
            }
            Change::Delete { role, epoch } => self.delete_role(role, epoch),
        }
    }

    fn query(&self, (): &()) {}
}
