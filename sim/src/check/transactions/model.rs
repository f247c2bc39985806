//! The promises that a store can make about its transactions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A level of isolation. Vendors use these names differently, so choose by the anomalies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum IsolationModel {
    /// The appends of two transactions have the same order on all keys.
    ReadUncommitted,
    /// Reads also show only the final results of transactions that commit, and the earlier appends of their own transaction.
    ReadCommitted,
    /// Each transaction reads one snapshot, and of two concurrent ones that append to a key, at most one commits.
    SnapshotIsolation,
    /// Snapshot isolation in which a client sees its own earlier transactions.
    StrongSessionSnapshotIsolation,
    /// Snapshot isolation in which a transaction sees all that have committed before it began.
    StrongSnapshotIsolation,
    /// One order of the transactions explains all reads.
    Serializable,
    /// That order also keeps the order of each client's transactions.
    StrongSessionSerializable,
    /// That order also keeps real time. `strong-serializable` is another name for this.
    #[default]
    #[serde(alias = "strong-serializable")]
    StrictSerializable,
}

/// The part of a model that concerns the data. Each level forbids all that the earlier ones forbid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    ReadUncommitted,
    ReadCommitted,
    Snapshot,
    Serializable,
}

/// The pairs of transactions that must take effect in the order in which they were made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Order {
    None,
    Session,
    RealTime,
}

impl Level {
    pub(super) const ALL: [Self; 4] =
        [Self::ReadUncommitted, Self::ReadCommitted, Self::Snapshot, Self::Serializable];
}

impl Order {
    pub(super) const ALL: [Self; 3] = [Self::None, Self::Session, Self::RealTime];
}

impl IsolationModel {
    /// All models. None implies a later one.
    pub const ALL: &[Self] = &[
        Self::ReadUncommitted,
        Self::ReadCommitted,
        Self::SnapshotIsolation,
        Self::StrongSessionSnapshotIsolation,
        Self::StrongSnapshotIsolation,
        Self::Serializable,
        Self::StrongSessionSerializable,
        Self::StrictSerializable,
    ];

    /// Returns the name in scenarios and on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ReadUncommitted => "read-uncommitted",
            Self::ReadCommitted => "read-committed",
            Self::SnapshotIsolation => "snapshot-isolation",
            Self::StrongSessionSnapshotIsolation => "strong-session-snapshot-isolation",
            Self::StrongSnapshotIsolation => "strong-snapshot-isolation",
            Self::Serializable => "serializable",
            Self::StrongSessionSerializable => "strong-session-serializable",
            Self::StrictSerializable => "strict-serializable",
        }
    }

    /// Returns the model with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        serde_json::from_value(name.into()).ok()
    }

    pub(super) const fn level(self) -> Level {
        match self {
            Self::ReadUncommitted => Level::ReadUncommitted,
            Self::ReadCommitted => Level::ReadCommitted,
            Self::SnapshotIsolation
            | Self::StrongSessionSnapshotIsolation
            | Self::StrongSnapshotIsolation => Level::Snapshot,
            Self::Serializable | Self::StrongSessionSerializable | Self::StrictSerializable => {
                Level::Serializable
            }
        }
    }

    pub(super) const fn order(self) -> Order {
        match self {
            Self::ReadUncommitted
            | Self::ReadCommitted
            | Self::SnapshotIsolation
            | Self::Serializable => Order::None,
            Self::StrongSessionSnapshotIsolation | Self::StrongSessionSerializable => {
                Order::Session
            }
            Self::StrongSnapshotIsolation | Self::StrictSerializable => Order::RealTime,
        }
    }

    pub(super) fn implies(self, other: Self) -> bool {
        self.level() >= other.level() && self.order() >= other.order()
    }
}
