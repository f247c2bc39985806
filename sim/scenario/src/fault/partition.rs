//! Partitions: links between nodes that are cut.

use super::{FaultDetails, FaultFields};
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

    const fn has_middle(self) -> bool {
        matches!(self, Self::Bridge | Self::QuorumLoss | Self::Constrained)
    }
}

impl Partition {
    const FORMS_HELP: &str =
        "give exactly one of `groups`, `isolate`, `from` with `to`, and `shape`";

    fn check_form(&self, fields: &mut FaultFields<'_, '_>) {
        let Self { groups, isolate, from, to, shape, .. } = self;
        let is_one_way = from.is_some() || to.is_some();
        let forms = [groups.is_some(), isolate.is_some(), is_one_way, shape.is_some()];
        match forms.iter().filter(|form| **form).count() {
            0 => fields.report("", "an empty partition", Some(Self::FORMS_HELP)),
            1 => {}
            _ => fields.report("", "more than one form of partition", Some(Self::FORMS_HELP)),
        }
        if is_one_way && from.is_some() != to.is_some() {
            let missing_field = if from.is_some() { "to" } else { "from" };
            let message = format!("a one-way partition without `{missing_field}`");
            fields.report("", message, Some(Self::FORMS_HELP));
        }
        if groups.as_ref().is_some_and(Vec::is_empty) {
            let help = Some("list at least one group; the nodes not listed form one more");
            fields.report("groups", "a partition without groups", help);
        }
    }

    fn check_shape(&self, fields: &mut FaultFields<'_, '_>) {
        let Some(shape) = self.shape else {
            for (name, given) in [("around", &self.around), ("without", &self.without)] {
                if given.is_some() {
                    let help = Some("give a `shape`, or leave it out");
                    fields.report(name, format!("`{name}` without a `shape`"), help);
                }
            }
            return;
        };
        if self.around.is_some() && !shape.has_middle() {
            let help = Some("leave it out, or choose `bridge`, `quorum-loss` or `constrained`");
            fields.report("around", "this shape has no middle", help);
        }
        if self.without.is_some() && shape != PartitionShape::Constrained {
            let help = Some("leave it out, or choose that shape");
            fields.report("without", "only the shape `constrained` cuts a node off", help);
        }
        fields.require_nodes("shape", shape.min_nodes());
    }
}

impl FaultDetails for Partition {
    /// Returns `None`, because the other fields say which links are cut.
    fn target(&self) -> Option<&Target> {
        None
    }

    fn check(&self, fields: &mut FaultFields<'_, '_>) {
        self.check_form(fields);
        self.check_shape(fields);
        let Self { isolate, from, to, around, without, .. } = self;
        for (field, target) in [("isolate", isolate), ("from", from), ("to", to)] {
            fields.check_ends(field, target);
        }
        fields.check_targets([("around", around), ("without", without)]);
        for (index, target) in self.groups.iter().flatten().enumerate() {
            fields.check_ends(&format!("groups[{index}]"), target);
        }
    }
}
