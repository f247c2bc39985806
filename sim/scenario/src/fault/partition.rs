//! Partitions: links between nodes that are cut.

use crate::Target;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The links to cut. Give exactly one of `groups`, `isolate`, `from` with `to`, and `shape`. A client reaches all
/// nodes, unless the partition names it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Partition {
    /// Groups of nodes that cannot reach each other. The nodes not listed form one more group. A node in several groups
    /// belongs to the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<Target>>,
    /// Nodes that are cut off from all others. They still reach each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub isolate: Option<Target>,
    /// The senders of a one-way partition: messages from these nodes to those in `to` are lost. The other direction
    /// works.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Target>,
    /// The receivers of a one-way partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Target>,
    /// A shape of the links that still work. The nodes have random places in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shape: Option<PartitionShape>,
    /// With `shape`: the node in the middle, if the shape has one. By default a random node that does not lead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub around: Option<Target>,
    /// With the shape `constrained`: the node that is cut off from all others. By default the leader, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without: Option<Target>,
}

/// The links that still work in a partition that is not made of separate groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionShape {
    /// Two halves, and one node in the middle that reaches both.
    Bridge,
    /// Each node reaches only its neighbours on a ring. Each sees a majority, and no two see the same one.
    Ring,
    /// Each node reaches only the node in the middle. No other node reaches a majority.
    QuorumLoss,
    /// Like `quorum-loss`, but one node is cut off from all others. Only the node in the middle can be elected.
    Constrained,
    /// The nodes form a line, and each reaches only the nodes next to it.
    Chained,
}

impl PartitionShape {
    /// All shapes.
    pub const ALL: &[Self] =
        &[Self::Bridge, Self::Ring, Self::QuorumLoss, Self::Constrained, Self::Chained];

    /// Returns the name that scenario files use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Bridge => "bridge",
            Self::Ring => "ring",
            Self::QuorumLoss => "quorum-loss",
            Self::Constrained => "constrained",
            Self::Chained => "chained",
        }
    }

    /// Returns the smallest number of nodes for which the shape cuts the links that its name promises.
    #[must_use]
    pub const fn min_nodes(self) -> u8 {
        match self {
            Self::Bridge | Self::Chained => 3,
            Self::Ring | Self::QuorumLoss | Self::Constrained => 4,
        }
    }

    pub(crate) const fn has_middle(self) -> bool {
        matches!(self, Self::Bridge | Self::QuorumLoss | Self::Constrained)
    }
}
