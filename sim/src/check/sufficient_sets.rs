//! The sets of nodes or shared disks that suffice to serve clients.

use interregnum_core::NodeSet;

/// The sets of nodes or shared disks that suffice to serve: any subset of `among` with at least `at_least` members. The
/// calm phase, which follows the faults, heals one of these sets.
#[derive(Clone, Copy, Debug)]
pub struct SufficientSets {
    /// The possible members. Nodes that may not vote are never included.
    pub among: NodeSet,
    /// The smallest number of members. Zero means that no set can serve.
    pub at_least: u32,
    /// True if the set can serve as soon as one of its nodes can reach the others. False if all of them must reach each
    /// other.
    pub hub: bool,
}

impl SufficientSets {
    /// Any majority of the `configured` nodes, taken from `among`. Nodes that were lost for good still count towards
    /// the size of the majority.
    #[must_use]
    pub const fn majority_of(among: NodeSet, configured: u8) -> Self {
        Self { among, at_least: configured as u32 / 2 + 1, hub: false }
    }

    /// Any majority of the first `nodes` nodes.
    #[must_use]
    pub fn majority(nodes: u8) -> Self {
        Self::majority_of(NodeSet::first(nodes), nodes)
    }
}
