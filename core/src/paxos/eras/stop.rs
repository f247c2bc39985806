//! The command that ends an era, the application that it stops, and the era that follows.

use crate::consensus::{App, LogSlot};
use crate::{Fingerprint, NodeId, NodeSet, StableHash};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use core::fmt;

/// The number that a disk gets when its node is created. A node that is created again has another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct DiskNumber(pub u64);

/// A node that is or was a member. The protocol only passes its name and address on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub struct Member {
    /// The only disk with which the node may vote.
    pub disk: DiskNumber,
    /// The name by which operators know it.
    pub name: String,
    /// The address at which it listens.
    pub address: String,
}

impl Member {
    /// Returns a node with a name and an address.
    #[must_use]
    pub const fn new(disk: DiskNumber, name: String, address: String) -> Self {
        Self { disk, name, address }
    }

    /// Returns a founder or a simulated node. It has no name, and the number of its disk is its id.
    #[must_use]
    pub fn plain(node: NodeId) -> Self {
        Self::new(DiskNumber(node.0.into()), String::new(), String::new())
    }
}

/// The time in which one set of members keeps the log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub struct Era {
    /// The number, from 0.
    pub number: u64,
    /// The members.
    pub members: NodeSet,
    /// The slot of the stop that ended the previous era. The log continues after it.
    pub stop_slot: LogSlot,
    /// Every node that was ever a member. A node can send only to those that it knows.
    pub admitted: BTreeMap<NodeId, Member>,
}

/// The command that ends an era.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub struct Stop {
    /// The number of the era to end.
    pub era: u64,
    /// The members of the next era.
    pub members: BTreeMap<NodeId, Member>,
}

impl Stop {
    /// Returns the command that replaces the members of `era`.
    #[must_use]
    pub const fn new(era: u64, members: BTreeMap<NodeId, Member>) -> Self {
        Self { era, members }
    }
}

impl Era {
    /// Returns era 0.
    #[must_use]
    pub fn first(founders: NodeSet) -> Self {
        let admitted = founders.iter().map(|node| (node, Member::plain(node))).collect();
        Self { number: 0, members: founders, stop_slot: LogSlot::ZERO, admitted }
    }

    /// Returns true if a stop has members, and each is a present one with the same disk, or has an id that was never used.
    /// A new node with an old id could give up what its predecessor still holds.
    #[must_use]
    pub fn admits(&self, stop: &Stop) -> bool {
        let is_admitted = |(node, member): (&NodeId, &Member)| {
            self.admitted
                .get(node)
                .is_none_or(|known| known.disk == member.disk && self.members.contains(*node))
        };
        let fits = stop.members.keys().last().is_some_and(|last| last.0 < NodeSet::CAPACITY);
        fits && stop.members.iter().all(is_admitted)
    }

    /// Returns the era that begins when `stop` is applied in `stop_slot`.
    #[must_use]
    pub fn after(&self, stop: &Stop, stop_slot: LogSlot) -> Self {
        let admitted = self.admitted.iter().chain(&stop.members);
        Self {
            number: self.number + 1,
            members: stop.members.keys().copied().collect(),
            stop_slot,
            admitted: admitted.map(|(node, member)| (*node, member.clone())).collect(),
        }
    }
}

/// An application that a [`Stop`] can end. A wrapper alone would not be enough, because the slots and the sessions of
/// clients would go on: the log must heed [`App::is_stopped`].
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub struct Stoppable<A> {
    /// The application.
    pub app: A,
    /// The stop, once it is applied. No snapshot has one, so the encoding is that of the application.
    #[cfg_attr(feature = "serde", serde(skip))]
    pub stop: Option<Arc<Stop>>,
}

/// A command of a [`Stoppable`] application.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Command<C> {
    /// A command of the application.
    App(C),
    /// The end of the era.
    Stop(Arc<Stop>),
}

impl<A: App> App for Stoppable<A> {
    type Command = Command<A::Command>;
    type Query = A::Query;
    /// A stop has no output.
    type Output = Option<A::Output>;

    fn apply(&mut self, command: &Self::Command) -> Self::Output {
        match command {
            Command::App(command) => return self.stop.is_none().then(|| self.app.apply(command)),
            Command::Stop(stop) => self.stop = Some(Arc::clone(stop)),
        }
        None
    }

    fn query(&self, query: &A::Query) -> Self::Output {
        Some(self.app.query(query))
    }

    fn fingerprint(&self) -> Fingerprint {
        self.app.fingerprint()
    }

    fn is_stopped(&self) -> bool {
        self.stop.is_some()
    }
}

impl<C: fmt::Debug> fmt::Debug for Command<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::App(command) => command.fmt(f),
            Self::Stop(stop) => stop.fmt(f),
        }
    }
}

/// Traces leave out the disks.
impl fmt::Debug for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let members: NodeSet = self.members.keys().copied().collect();
        write!(f, "Stop {{ era: {}, next_members: {members} }}", self.era)
    }
}

/// Traces leave out the admitted nodes.
impl fmt::Debug for Era {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "era {} of {} after {}", self.number, self.members, self.stop_slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_never_used_again() {
        let nodes = |all: &[(u8, u64)]| {
            let member = |disk| Member { disk: DiskNumber(disk), ..Member::plain(NodeId(0)) };
            all.iter().map(|&(id, disk)| (NodeId(id), member(disk))).collect()
        };
        let first = Era::first(NodeSet::first(2));
        let second = first.after(&Stop::new(0, nodes(&[(1, 1), (2, 12)])), LogSlot(7));
        let admits = |members: &[(u8, u64)]| second.admits(&Stop::new(1, nodes(members)));
        assert!(admits(&[(2, 12)]) && admits(&[(1, 1), (3, 13)]));
        assert!(!admits(&[(0, 0)]) && !admits(&[(0, 99)]), "a removed node stays removed");
        assert!(!admits(&[(1, 99)]), "a new disk needs a new id");
        assert!(!admits(&[]) && !admits(&[(200, 1)]));
    }
}
