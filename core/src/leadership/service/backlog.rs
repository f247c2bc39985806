//! The changes for which the log's leader has no room yet.
//!
//! Services repeat their changes in each beat, and always in the same order. If a full log dropped them, the same ones
//! would be dropped each time. So they wait for their turn.

use crate::leadership::message::{Change, RoleKey};
use crate::{ProcessId, StableHash};
use alloc::collections::VecDeque;
use core::mem::{Discriminant, discriminant};

/// The waiting changes. Renewals and other changes take turns, so that neither can keep the other out of the log.
#[derive(Clone, Debug, StableHash)]
pub(super) struct Backlog<N: RoleKey> {
    /// The changes in the order of their arrival, at most one of each kind for each node, client and role. A wish and
    /// its withdrawal are of one kind, so that the log elects no client whose withdrawal has already arrived.
    changes: VecDeque<Change<N>>,
    is_turn_of_renewals: bool,
}

impl<N: RoleKey> Backlog<N> {
    pub(super) const fn new() -> Self {
        Self { changes: VecDeque::new(), is_turn_of_renewals: false }
    }

    /// Adds a change. If one with the same subject waits, the later of the two takes its place.
    pub(super) fn push(&mut self, change: Change<N>) {
        self.replace_or_push(change, |waiting| subject(waiting) == subject(&change));
    }

    /// Like [`Self::push`], with the planted bug that a wish and its withdrawal do not replace each other.
    pub(super) fn push_beside_other_kinds(&mut self, change: Change<N>) {
        self.replace_or_push(change, |waiting| {
            subject(waiting) == subject(&change) && discriminant(waiting) == discriminant(&change)
        });
    }

    fn replace_or_push(&mut self, change: Change<N>, is_rival: impl Fn(&Change<N>) -> bool) {
        match self.changes.iter_mut().find(|waiting| is_rival(waiting)) {
            Some(waiting) if is_later(&change, waiting) => *waiting = change,
            Some(_) => {}
            None => self.changes.push_back(change),
        }
    }

    /// Returns the change whose turn it is.
    pub(super) fn next(&self) -> Option<Change<N>> {
        let has_turn = |change: &&Change<N>| is_renewal(change) == self.is_turn_of_renewals;
        self.changes.iter().find(has_turn).or(self.changes.front()).copied()
    }

    /// Removes a change that has had its turn.
    pub(super) fn remove(&mut self, change: Change<N>) {
        self.changes.retain(|waiting| *waiting != change);
        self.is_turn_of_renewals = !is_renewal(&change) && !self.changes.is_empty();
    }
}

/// Returns true if the change that has just arrived is later than the waiting one with the same subject. Changes carry
/// numbers that say so, except for two moves in the same epoch, and for a wish that is withdrawn because its client is gone.
fn is_later<N: RoleKey>(arrived: &Change<N>, waiting: &Change<N>) -> bool {
    match (arrived, waiting) {
        (Change::Move { epoch, .. }, Change::Move { epoch: waiting, .. }) => epoch >= waiting,
        (
            Change::Want { number, .. } | Change::Withdraw { number, .. },
            Change::Want { number: waiting, .. } | Change::Withdraw { number: waiting, .. },
        ) => number >= waiting,
        _ => arrived > waiting,
    }
}

const fn is_renewal<N>(change: &Change<N>) -> bool {
    matches!(change, Change::Open { .. } | Change::Renew { .. })
}

/// Returns the kind of a change, and the process and the role that it concerns.
fn subject<N: RoleKey>(
    change: &Change<N>,
) -> (Discriminant<Change<N>>, Option<ProcessId>, Option<N>) {
    let (process, role) = match *change {
        Change::Open { node, .. } | Change::Renew { node, .. } | Change::Expire { node, .. } => {
            (Some(ProcessId::main(node)), None)
        }
        Change::Want { client, role, number, .. } => {
            return subject(&Change::Withdraw { client, role, number });
        }
        Change::Withdraw { client, role, .. } => (Some(client), Some(role)),
        Change::Leave { role, .. } | Change::Move { role, .. } | Change::Delete { role, .. } => {
            (None, Some(role))
        }
    };
    (discriminant(change), process, role)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::leadership::{Epoch, Priority, RoleId, WishNumber};
    use crate::{Life, NodeId};

    #[test]
    fn only_the_latest_wish_of_a_client_waits() {
        let client = ProcessId::main(NodeId(0));
        let role = RoleId(0);
        let number = |nth| WishNumber { life: Life(1), nth };
        let want = |nth| Change::Want { client, role, number: number(nth), priority: Priority(0) };
        let withdrawal = Change::Withdraw { client, role, number: number(2) };
        let mut backlog = Backlog::new();
        for change in [want(1), withdrawal, want(1)] {
            backlog.push(change);
        }
        assert_eq!(backlog.changes, [withdrawal]);
        backlog.push(want(3));
        assert_eq!(backlog.changes, [want(3)]);
    }

    #[test]
    fn the_newest_move_of_the_latest_epoch_waits() {
        let to_node = |epoch, node| Change::Move {
            role: RoleId(0),
            epoch: Epoch(epoch),
            to: NodeId(node),
            goes_home: false,
        };
        let mut backlog = Backlog::new();
        for change in [to_node(5, 2), to_node(5, 1), to_node(4, 3)] {
            backlog.push(change);
        }
        assert_eq!(backlog.changes, [to_node(5, 1)]);
    }
}
