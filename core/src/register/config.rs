//! The configuration of a node.

use crate::{NodeId, NodeSet, ProcessId, Span, StableHash, Window};
use core::fmt;

/// The settings of a node, which [`Config::new`] checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Settings {
    /// The number of nodes, which are numbered from 0. Each node is a coordinator.
    pub members: u8,
    /// The number of bricks. They are on the first nodes.
    #[doc(alias = "replicas")]
    pub bricks: u8,
    /// The window for the time after which a coordinator repeats a request to bricks that have not answered. A reader
    /// that finds an interrupted write reads again after the same time.
    pub again: Window,
    /// The number of tries before a coordinator aborts the operation. A try ends when the retry timer fires.
    /// The coordinator multiplies this number while answers prove to take longer.
    pub tries: u8,
}

/// The checked configuration of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Config<R> {
    /// The rules that the machine follows.
    pub rules: R,
    me: NodeId,
    settings: Settings,
}

/// The reason why settings were rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum ConfigError {
    /// The number of nodes is not between 1 and 128, or this node is not one of them.
    Members,
    /// There is no brick, or there are more bricks than nodes.
    Bricks,
    /// The retry time is zero, or its window ends before it starts.
    Again,
    /// There are too few tries for a reader that has to recover an interrupted write.
    Tries,
}

/// A reader that finds an unfinished write recovers the block at the latest when the retry timer has fired this many
/// times and a majority has answered. Otherwise active writers could delay the reader forever.
pub(super) const RECOVER_AFTER_TRIES: u8 = 3;

/// The smallest number of tries with which a reader can recover an interrupted write: those before the recovery, one
/// for the ordering and one for the write.
const MIN_TRIES: u8 = RECOVER_AFTER_TRIES + 2;

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Members => {
                f.write_str("a cluster has 1 to 128 nodes, and this node must be one of them")
            }
            Self::Bricks => {
                f.write_str("there must be at least one brick, and at most one on each node")
            }
            Self::Again => {
                f.write_str("the time after which a request is repeated must not be zero")
            }
            Self::Tries => {
                write!(f, "a node must try at least {MIN_TRIES} times before it gives up")
            }
        }
    }
}

impl core::error::Error for ConfigError {}

impl<R> Config<R> {
    /// Checks `settings` for node `me`.
    ///
    /// # Errors
    /// Returns an error if the protocol cannot work with these settings.
    pub fn new(me: NodeId, settings: Settings, rules: R) -> Result<Self, ConfigError> {
        let Settings { members, bricks, again, tries } = settings;
        if members == 0 || members > NodeSet::CAPACITY || me.0 >= members {
            return Err(ConfigError::Members);
        }
        if bricks == 0 || bricks > members {
            return Err(ConfigError::Bricks);
        }
        if again.min == Span::ZERO || again.min > again.max {
            return Err(ConfigError::Again);
        }
        if tries < MIN_TRIES {
            return Err(ConfigError::Tries);
        }
        Ok(Self { rules, me, settings })
    }

    /// Returns this node.
    #[must_use]
    pub const fn me(&self) -> NodeId {
        self.me
    }

    /// Returns the settings.
    #[must_use]
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns true if `process` is the main process of another member.
    #[must_use]
    pub(crate) fn is_peer(&self, process: ProcessId) -> bool {
        process == ProcessId::main(process.node)
            && process.node != self.me
            && process.node.0 < self.settings.members
    }

    /// Returns all bricks. The brick of this node comes last.
    pub(crate) fn bricks(&self) -> impl Iterator<Item = NodeId> + use<R> {
        let me = self.me;
        let brick_count = self.settings.bricks;
        let own_brick = (me.0 < brick_count).then_some(me);
        NodeId::first(brick_count).filter(move |node| *node != me).chain(own_brick)
    }
}
