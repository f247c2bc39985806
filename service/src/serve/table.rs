//! A summary of the replicated table of roles, for the threads beside the election's main loop.

use crate::election::{Service, beat};
use crate::protocol::NodeState;
use interregnum_core::consensus::{Consensus as _, LogSlot};
use interregnum_core::leadership::{
    CorrectRules, Epoch, Holder, LeaderChange, News, Role, RoleName, Session,
};
use interregnum_core::{LocalTime, NodeId, ProcessId, Span};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub(super) struct RoleSummary {
    pub(super) epoch: Epoch,
    pub(super) holder: Option<Holder>,
    pub(super) waiting: Vec<ProcessId>,
    is_moving: bool,
    /// The number of the last change of its leader.
    last_change: Option<u64>,
}

/// The reason why a role has lost its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    Expired,
    Moved,
    Released,
}

/// A change of a role's leader.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transition {
    pub(super) role: RoleName,
    pub(super) epoch: Epoch,
    pub(super) leader: Option<NodeId>,
    /// The previous leader, if there was one, and the reason for its end.
    pub(super) previous: Option<(NodeId, Cause)>,
}

#[derive(Debug, Default)]
pub(super) struct Table {
    term: Span,
    /// The longest term of any session so far.
    pub(super) longest_term: Span,
    applied: LogSlot,
    /// The last time at which the log grew, after this node had caught up with it.
    progress_at: Option<LocalTime>,
    /// The time at which the log began to grow again after its last standstill.
    resumed_at: LocalTime,
    /// The latest session of each node, and the time at which it last changed.
    sessions: BTreeMap<NodeId, (Session, LocalTime)>,
    pub(super) roles: BTreeMap<RoleName, RoleSummary>,
}

/// Returns the time after which a renewal is overdue: six beats. The log needs about three to replace its leader.
pub(super) fn patience(term: Span) -> Span {
    term.mul_div_floor(3, 10)
}

impl Table {
    pub(super) fn new(term: Span) -> Self {
        Self { term, longest_term: term, ..Self::default() }
    }

    /// Copies the table of node `me`. Returns the changes of leaders, or `None` if the log has not grown.
    ///
    /// A restarted node applies old entries again. They are not news, so no changes are returned until the table shows the
    /// node's present start.
    pub(super) fn update(
        &mut self,
        service: &Service,
        me: NodeId,
        now: LocalTime,
    ) -> Option<Vec<Transition>> {
        let applied = service.log().applied();
        let table = service.log().app();
        if std::mem::replace(&mut self.applied, applied) == applied {
            return None;
        }
        let mut ended_sessions = Vec::new();
        for (node, session) in table.sessions() {
            self.longest_term = self.longest_term.max(session.lasts);
            let old = self.sessions.get(&node).map(|(old, _)| *old);
            if old.is_some_and(|old| old.is_open && (!session.is_open || old.id != session.id)) {
                ended_sessions.push(node);
            }
            let changed_at = match self.sessions.get(&node) {
                Some((old, at)) if (old.id, old.seq) == (session.id, session.seq) => *at,
                _ => now,
            };
            self.sessions.insert(node, (*session, changed_at));
        }
        let mut transitions = Vec::new();
        let mut old_roles = std::mem::take(&mut self.roles);
        for (name, role) in table.roles() {
            let old = old_roles.remove(&name).unwrap_or_default();
            let changes = changes_since(role, old.last_change);
            let last_change = changes.last().map(|change| change.number).or(old.last_change);
            let changes = changes
                .iter()
                .map(|change| (change.epoch, change.leader.map(|leader| leader.node)));
            transitions.extend(old.transitions(name, changes, &ended_sessions));
            let waiting = table.sessions().flat_map(|(node, _)| role.waiting_on(node));
            let waiting = waiting.map(|(client, _)| client).collect();
            let epoch = role.epoch;
            let holder = role.holder;
            let is_moving = role.moves_to.is_some();
            self.roles.insert(name, RoleSummary { epoch, holder, waiting, is_moving, last_change });
        }
        // A node that was cut off may learn of a role's end and its deletion at once.
        for (name, old) in old_roles.into_iter().filter(|(_, old)| old.holder.is_some()) {
            transitions.extend(old.transitions(
                name,
                [(old.epoch, None)].into_iter(),
                &ended_sessions,
            ));
        }
        let was_current = self.has_caught_up();
        if !self.has_majority(now) {
            self.resumed_at = now;
        }
        if was_current || service.is_in_table(me) {
            self.progress_at = Some(now);
        }
        Some(if was_current { transitions } else { Vec::new() })
    }

    pub(super) const fn has_caught_up(&self) -> bool {
        self.progress_at.is_some()
    }

    /// Returns true if the log has grown recently. With a majority it always does, because of renewals.
    pub(super) fn has_majority(&self, now: LocalTime) -> bool {
        self.progress_at.is_some_and(|at| now.since(at) <= patience(self.term))
    }

    pub(super) fn known_nodes(&self) -> Vec<NodeId> {
        self.sessions.keys().copied().collect()
    }

    pub(super) fn node_state(&self, node: NodeId, now: LocalTime) -> NodeState {
        // Only the time counts in which the renewals of other nodes got through.
        let silence = |at: LocalTime| self.progress_at.unwrap_or(at).since(at.max(self.resumed_at));
        match self.sessions.get(&node).filter(|(session, _)| session.is_open) {
            _ if !self.has_majority(now) => NodeState::Unknown,
            None => NodeState::Down,
            Some((session, at)) if silence(*at) > patience(session.lasts) => NodeState::Silent,
            Some(_) => NodeState::Up,
        }
    }

    /// Returns the session of a node if it is open. Until this node has caught up, it knows only old ones.
    pub(super) fn open_session(&self, node: NodeId) -> Option<&Session> {
        let session = self.sessions.get(&node).map(|(session, _)| session);
        session.filter(|session| session.is_open && self.has_caught_up())
    }

    /// Returns the term of a node whose session is established, and whose last renewal is at most two beats old.
    pub(super) fn term_if_renewed_in_time(&self, node: NodeId, now: LocalTime) -> Option<Span> {
        let (session, at) = self.sessions.get(&node)?;
        let is_in_time = session.seq > 0 && now.since(*at) <= beat(session.lasts).times(2);
        is_in_time.then_some(session.lasts)
    }

    /// Returns the time until a node's session expires without another renewal.
    pub(super) fn rest_of_term(&self, node: NodeId, now: LocalTime) -> Span {
        self.sessions
            .get(&node)
            .map_or(Span::ZERO, |(session, at)| at.after(session.lasts).since(now))
    }

    /// Returns the program that has a role in the table.
    pub(super) fn holder(&self, role: RoleName) -> Option<Holder> {
        self.roles.get(&role)?.holder
    }
}

impl RoleSummary {
    /// Adds the previous leader and the reason to each change after this state.
    fn transitions(
        &self,
        role: RoleName,
        changes: impl Iterator<Item = (Epoch, Option<NodeId>)>,
        ended_sessions: &[NodeId],
    ) -> Vec<Transition> {
        let mut previous = self.holder.map(|holder| holder.client.node);
        let mut is_moving = self.is_moving;
        let to_transition = |(epoch, leader)| {
            let was_moving = std::mem::take(&mut is_moving);
            let with_cause = |node| match node {
                _ if ended_sessions.contains(&node) => (node, Cause::Expired),
                _ if was_moving => (node, Cause::Moved),
                _ => (node, Cause::Released),
            };
            let previous = std::mem::replace(&mut previous, leader).map(with_cause);
            Transition { role, epoch, leader, previous }
        };
        changes.map(to_transition).collect()
    }
}

/// Returns the changes of a role's leader after the known one. If they are no longer stored, it returns the latest.
fn changes_since(role: &Role, mut known: Option<u64>) -> Vec<LeaderChange> {
    let mut changes = Vec::new();
    while let Some(news) = role.news(&CorrectRules, known) {
        known = match news {
            News::Change(change) => {
                changes.push(change);
                Some(change.number)
            }
            News::TooOld => None,
        };
    }
    changes
}
