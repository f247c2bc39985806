//! The log below the service: Paxos with fixed members, or with changing ones.

use super::{Command, RoleId, RoleKey, Roles, Rules};
use crate::consensus::Consensus;
use crate::paxos::{self, CorrectRules, Eras, Paxos, eras};
use crate::{Machine, Never, NodeSet, StableHash};
use core::fmt::Display;

/// The log with fixed members.
pub type Log<R, N = RoleId> = Paxos<Roles<R, N>, CorrectRules>;

/// The log whose members can change. The configuration names the founders.
pub type ChangingLog<R, N = RoleId> = Eras<Roles<R, N>, CorrectRules>;

/// The needs of the service: [`Log`] and [`ChangingLog`] meet them.
pub trait RoleLog<R: Rules, N: RoleKey>:
    Consensus<Roles<R, N>>
    + Machine<
        Config = paxos::Config<CorrectRules>,
        Timer = paxos::Timer,
        Notice = Never,
        Fact = paxos::Fact,
    > + Clone
    + StableHash
    + Display
{
    /// The number of local volumes that the log uses.
    const VOLUME_COUNT: u8;

    /// Returns the newest members that this node knows.
    fn members(&self, config: &Self::Config) -> NodeSet;

    /// Returns the other nodes that have recently answered this one.
    fn heard_nodes(&self) -> NodeSet;

    /// Returns true if this node leads the log.
    fn leads(&self) -> bool;

    /// Returns true if this node leads, and has proposed the command but not yet applied it.
    fn is_in_progress(&self, command: &Command<R, N>) -> bool;
}

impl<R: Rules, N: RoleKey> RoleLog<R, N> for Log<R, N> {
    const VOLUME_COUNT: u8 = 1;

    fn members(&self, config: &Self::Config) -> NodeSet {
        config.members()
    }

    fn heard_nodes(&self) -> NodeSet {
        Paxos::heard_nodes(self)
    }

    fn leads(&self) -> bool {
        self.leading_ballot().is_some()
    }

    fn is_in_progress(&self, command: &Command<R, N>) -> bool {
        Paxos::is_in_progress(self, command)
    }
}

impl<R: Rules, N: RoleKey> RoleLog<R, N> for ChangingLog<R, N> {
    const VOLUME_COUNT: u8 = 3;

    fn members(&self, _: &Self::Config) -> NodeSet {
        self.era().members
    }

    fn heard_nodes(&self) -> NodeSet {
        self.log().map_or(NodeSet::EMPTY, Paxos::heard_nodes)
    }

    fn leads(&self) -> bool {
        self.log().and_then(Paxos::leading_ballot).is_some()
    }

    fn is_in_progress(&self, command: &Command<R, N>) -> bool {
        self.log().is_some_and(|log| log.is_in_progress(&eras::Command::App(command.clone())))
    }
}

/// A stop is a further variant of [`Change`](super::Change). The rules before it must take no bytes.
#[cfg(feature = "serde")]
mod encoding {
    use super::{Command, eras};
    use crate::paxos::eras::encoding::Extended;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    impl<R: Serialize, N: Serialize> Serialize for eras::Command<Command<R, N>> {
        fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
            match self {
                Self::App(command) => command.serialize(to),
                Self::Stop(stop) => Extended::<(), _>::New(stop).serialize(to),
            }
        }
    }

    impl<'de, R: Deserialize<'de>, N: Deserialize<'de>> Deserialize<'de>
        for eras::Command<Command<R, N>>
    {
        fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
            Ok(match Deserialize::deserialize(from)? {
                (rules, Extended::Old(change)) => Self::App(Command { rules, change }),
                (_, Extended::New(stop)) => Self::Stop(stop),
            })
        }
    }
}
