//! The configuration of a processor.

use super::reuse::SlotReuse;
use crate::{NodeId, NodeSet, Span, StableHash, Window};
use core::fmt;

/// The settings of a processor, which [`Config::new`] checks.
///
/// Nodes may differ in `retry` and `backoff`. All must have the same `processors` and `disks`. Majorities of different
/// sets of disks need not overlap, and no message would reveal the difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Settings {
    /// The number of processors. They are the first nodes, from 0.
    pub processors: u8,
    /// The number of disks. They are the nodes after the processors.
    pub disks: u8,
    /// The time after which a disk that has not answered is asked again. The earlier requests no longer count then, so
    /// the time doubles with each retry, up to [`Settings::MAX_TIMEOUT_FACTOR`] times this value.
    pub retry: Span,
    /// The window for the random wait of a processor that met a higher ballot, before it starts the next one.
    pub backoff: Window,
}

impl Settings {
    /// The largest factor by which the time for an answer grows; it is reached with the fourth retry. It grows further
    /// only if a disk answers after that time.
    pub const MAX_TIMEOUT_FACTOR: u64 = 16;

    /// Returns the time that a disk has to answer after this number of retries.
    #[must_use]
    pub(crate) fn answer_timeout(&self, retry_count: u8) -> Span {
        let factor = 1_u64.checked_shl(retry_count.into()).unwrap_or(u64::MAX);
        self.retry.times(factor.min(Self::MAX_TIMEOUT_FACTOR))
    }
}

/// The checked configuration of a processor.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Config<R> {
    /// The rules that the machine follows.
    pub rules: R,
    me: NodeId,
    settings: Settings,
    slot_reuse: SlotReuse,
}

/// The reason why settings were rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum ConfigError {
    /// There is no processor, or this node is not one of them.
    Processors,
    /// There is no disk, or there are too many.
    Disks,
    /// The retry time is zero.
    Retry,
    /// The longest wait before the next ballot is zero or below the shortest.
    Backoff,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Processors => {
                "there must be at least one processor, and this node must be one of them"
            }
            Self::Disks => {
                "there must be at least one disk, and at most 128 disks and processors together"
            }
            Self::Retry => "the time after which a request to a disk is repeated must not be zero",
            Self::Backoff => "the time until the next ballot must not be zero",
        })
    }
}

impl core::error::Error for ConfigError {}

impl<R> Config<R> {
    /// Checks `settings` for processor `me`.
    ///
    /// # Errors
    /// Returns an error if the protocol cannot work with these settings.
    pub fn new(me: NodeId, settings: Settings, rules: R) -> Result<Self, ConfigError> {
        let Settings { processors, disks, retry, backoff } = settings;
        if me.0 >= processors {
            return Err(ConfigError::Processors);
        }
        if disks == 0 || processors.checked_add(disks).is_none_or(|all| all > NodeSet::CAPACITY) {
            return Err(ConfigError::Disks);
        }
        if retry == Span::ZERO {
            return Err(ConfigError::Retry);
        }
        if backoff.max == Span::ZERO || backoff.min > backoff.max {
            return Err(ConfigError::Backoff);
        }
        Ok(Self { rules, me, settings, slot_reuse: SlotReuse::NEVER })
    }

    /// Sets the reuse of slots. By default, the disks keep all instances.
    #[must_use]
    pub fn with_slot_reuse(self, slot_reuse: SlotReuse) -> Self {
        Self { slot_reuse, ..self }
    }

    /// Returns the reuse of slots.
    #[must_use]
    pub(crate) const fn slot_reuse(&self) -> SlotReuse {
        self.slot_reuse
    }

    /// Returns this processor.
    #[must_use]
    pub const fn me(&self) -> NodeId {
        self.me
    }

    /// Returns the settings.
    #[must_use]
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns all processors.
    pub(crate) fn processors(&self) -> impl Iterator<Item = NodeId> + use<R> {
        NodeId::first(self.settings.processors)
    }

    /// Returns all disks.
    pub fn disks(&self) -> impl Iterator<Item = NodeId> + use<R> {
        let Settings { processors, disks, .. } = self.settings;
        (processors..processors + disks).map(NodeId)
    }
}
