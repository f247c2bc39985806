//! Checks V4: a role moves back to its home node only when the service there is stable.
//!
//! The evidence is what services send, write and are told.

use crate::leadership::checks::evidence::proposals::proposed_change;
use crate::leadership::checks::forgetting::{may_be_forgotten, role_entry};
use crate::leadership::process::Process;
use crate::leadership::properties::V4;
use interregnum_core::leadership::{Change, Epoch, Notice, RoleId, SERVICE, STORE, SessionId};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub(crate) struct HomeMoveCheck {
    /// The latest session of each node, and the time at which it was first renewed.
    sessions: LiteMap<NodeId, (SessionId, TrueTime)>,
    /// The moves proposed for each role, by the epoch in which they were proposed.
    proposed_moves: LiteMap<(RoleId, Epoch), ProposedMoves>,
    /// The node that led each epoch.
    epoch_nodes: LiteMap<(RoleId, Epoch), NodeId>,
    /// The clients that have ended according to their service, and the life that ended. They may have restarted since.
    ended: LiteMap<ProcessId, Life>,
}

/// The nodes to which a role was to be moved.
#[derive(Clone, Debug, Default)]
struct ProposedMoves {
    /// The role's home, once a service has proposed to move the role there. Later records of the same move are ignored.
    to_home: BTreeSet<NodeId>,
    /// The nodes that users asked for.
    by_users: BTreeSet<NodeId>,
    /// True if the leader was asked to give the role up. This shows that the log has agreed on one of the moves.
    was_agreed: bool,
}

impl HomeMoveCheck {
    fn moves_in(&mut self, role: RoleId, epoch: Epoch) -> &mut ProposedMoves {
        role_entry(&mut self.proposed_moves, role, epoch, |epoch| epoch.0, ProposedMoves::default())
    }

    /// Returns true if no move of this epoch or the previous one is forgotten. The verdict on a move depends on both.
    fn knows_all_moves(&self, role: RoleId, epoch: Epoch) -> bool {
        let previous = Epoch(epoch.0.saturating_sub(1));
        !may_be_forgotten(&self.proposed_moves, role, previous, |epoch| epoch.0)
    }

    /// Handles a change that a process proposes, forwards or writes to its log.
    fn on_change(
        &mut self,
        process: ProcessId,
        change: &Change,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        match *change {
            // A service renews a session only after it has seen that the session is open.
            Change::Renew { node, session, .. } => {
                let latest = self.sessions.entry(node).or_insert((session, view.now()));
                if session > latest.0 {
                    *latest = (session, view.now());
                }
            }
            Change::Move { role, epoch, to, goes_home: false } => {
                self.moves_in(role, epoch).by_users.insert(to);
            }
            // The service of the home node proposes this move, but another node may write it to its log first.
            Change::Move { role, epoch, to, goes_home: true } => {
                let is_new = self.moves_in(role, epoch).to_home.insert(to);
                // In a forgotten epoch, a late copy of a proposal looks like a new one.
                if is_new && process.node == to && self.knows_all_moves(role, epoch) {
                    self.on_move_home(process, role, epoch, view, judge);
                }
            }
            _ => {}
        }
    }

    /// Judges the proposal of a service to move a role to its own node, the role's home. The proposal is wrong if the
    /// service's session is too young, if no client is left to lead the role there, or if a user had the role moved
    /// away.
    fn on_move_home(
        &mut self,
        process: ProcessId,
        role: RoleId,
        epoch: Epoch,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        judge.exercised(&V4);
        let opened_at = self.sessions.get(&process.node).map_or(now, |(_, opened_at)| *opened_at);
        let session_age = now.since(opened_at);
        let required_age = required_session_age(process, view);
        let is_local_client =
            |client: &ProcessId| client.node == process.node && client.part > STORE;
        let why = if session_age < required_age {
            format!("its session is {session_age} old, and a service must wait for {required_age}")
        } else if view
            .processes()
            .filter(is_local_client)
            .all(|client| self.ended.contains_key(&client))
        {
            "it knows that all client processes of its node have ended".to_owned()
        } else if self.was_moved_by_user(role, epoch) {
            "a user had the role moved to its present node".to_owned()
        } else {
            return;
        };
        let summary = format!(
            "{process} wrongly moves {role} to its home, away from its leader in {epoch}: {why}"
        );
        let failure =
            Failure::new(&V4, summary).because(opened_at, process.node, "the session begins");
        judge.fail(failure.because(now, process.node, "the service proposes the move"));
    }

    /// Returns true if it is certain that a user's request moved the role to the node that leads it now: in the
    /// previous epoch, no other move was proposed.
    fn was_moved_by_user(&self, role: RoleId, epoch: Epoch) -> bool {
        let previous = Epoch(epoch.0.saturating_sub(1));
        let moves = self.proposed_moves.get(&(role, previous));
        let node = self.epoch_nodes.get(&(role, epoch));
        moves.zip(node).is_some_and(|(moves, node)| {
            moves.was_agreed && moves.to_home.is_empty() && moves.by_users.iter().eq([node])
        })
    }
}

/// Returns the age that a service's session must have before the service moves roles home. The result is in true time,
/// for the fastest clock allowed.
fn required_session_age(service: ProcessId, view: View<'_, Process>) -> Span {
    let config = view.config(service);
    let age_and_rate = config.and_then(|config| Some((config.homes?, config.terms.rate)));
    age_and_rate.map_or(Span::MAX, |(homes, Ppm(rate))| {
        homes.mul_div_floor(1_000_000, 1_000_000 + u64::from(rate))
    })
}

impl CheckRule<Process> for HomeMoveCheck {
    const PROPERTIES: &[Property] = &[V4];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Sent,
        EventKind::Written,
        EventKind::Notified,
        EventKind::Noticed,
        EventKind::ToldExit,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        if let Some((process, change)) = event.process().zip(proposed_change(event)) {
            self.on_change(process, &change, view, judge);
        }
        match *event {
            Event::Notified { from, notice: Layers::Upper(notice), .. } => match notice {
                Notice::Elected { role, epoch, .. } => {
                    role_entry(&mut self.epoch_nodes, *role, *epoch, |epoch| epoch.0, from.node);
                }
                Notice::Yield { role, epoch, .. } => {
                    self.moves_in(*role, *epoch).was_agreed = true;
                }
                _ => {}
            },
            Event::Noticed { from, to, notice: Layers::Upper(Notice::Status(status)) } => {
                let client = ProcessId { part: from, ..to };
                if self.ended.get(&client).is_some_and(|ended| *ended < status.life) {
                    self.ended.remove(&client);
                }
            }
            Event::ToldExit { process, exited, life } if process.part == SERVICE => {
                self.ended.insert(ProcessId { part: exited, ..process }, life);
            }
            // A restarted service does not know which clients have ended.
            Event::Crashed { process, .. } | Event::Halted { process, .. }
                if process.part == SERVICE =>
            {
                self.ended.retain(|client, _| client.node != process.node);
            }
            _ => {}
        }
    }
}
