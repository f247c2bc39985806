//! Identifiers of nodes, processes and client calls, and sets and maps of nodes.

use crate::{FingerprintHasher, StableHash};
use alloc::vec::Vec;
use core::fmt;
use core::ops::{Index, IndexMut};

/// The number of a node: a computer with a clock, local volumes and a network address. Shared disks are nodes, too.
///
/// Nodes are numbered from 0 without gaps. A cluster has at most [`NodeSet::CAPACITY`] of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct NodeId(pub u8);

impl NodeId {
    /// Returns the number as an array index.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// Returns the first `count` nodes in ascending order.
    pub fn first(count: u8) -> impl DoubleEndedIterator<Item = Self> + ExactSizeIterator + Clone {
        (0..count).map(Self)
    }
}

print_with_prefix!(NodeId, "n", Debug, Display);

/// The number of a process within its node. Each system defines which part does what.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[doc(alias = "process")]
pub struct NodePart(pub u8);

impl NodePart {
    /// The main process of a node, and the only one on nodes with a single process.
    pub const MAIN: Self = Self(0);
}

print_with_prefix!(NodePart, "p", Debug, Display);

/// The identifier of a process. It stays the same after crashes and restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ProcessId {
    /// The node on which the process runs.
    pub node: NodeId,
    /// The number of the process within the node.
    pub part: NodePart,
}

impl ProcessId {
    /// Returns the main process of `node`.
    #[must_use]
    pub const fn main(node: NodeId) -> Self {
        Self { node, part: NodePart::MAIN }
    }
}

impl StableHash for ProcessId {
    /// Adds a single word, because nearly every state contains process identifiers.
    #[inline]
    fn fold(&self, into: &mut FingerprintHasher) {
        into.add_word(u64::from(self.node.0) << 8 | u64::from(self.part.0));
    }
}

impl fmt::Display for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.part {
            NodePart::MAIN => self.node.fmt(f),
            part => write!(f, "{}/{part}", self.node),
        }
    }
}

debug_as_display!(ProcessId);

/// The number of a process's life, which lasts from its start to its end. The first one is 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[doc(alias = "incarnation")]
pub struct Life(pub u32);

/// The identifier of a client's call, unique within a run. The upper 32 bits are the client's number, the lower 32 bits
/// count its calls. A retry has a new identifier.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct CallId(pub u64);

impl fmt::Display for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "call-{}.{}", self.0 >> 32, self.0 & u64::from(u32::MAX))
    }
}

debug_as_display!(CallId);

/// A set of nodes, stored as one 128-bit mask. Its methods panic if they are given a node above 127.
///
/// ```
/// use interregnum_core::{NodeId, NodeSet};
///
/// let cluster = NodeSet::first(5);
/// let mut votes = NodeSet::EMPTY;
/// for node in [0, 2, 2, 4] {
///     votes.insert(NodeId(node));
/// }
/// assert_eq!(votes.len(), 3, "a second vote of a node does not count");
/// assert!(votes.len() > cluster.len() / 2, "a majority");
/// ```
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct NodeSet(u128);

impl NodeSet {
    /// The maximum number of nodes in a cluster.
    pub const CAPACITY: u8 = 128;

    /// The empty set.
    pub const EMPTY: Self = Self(0);

    /// Returns the set of nodes 0 to `count` - 1.
    ///
    /// # Panics
    /// If `count` exceeds [`Self::CAPACITY`].
    #[must_use]
    pub const fn first(count: u8) -> Self {
        assert!(count <= Self::CAPACITY, "more nodes than a set can hold");
        if count == Self::CAPACITY { Self(u128::MAX) } else { Self((1 << count) - 1) }
    }

    #[inline]
    const fn bit(node: NodeId) -> u128 {
        1_u128.strict_shl(node.0 as u32)
    }

    /// Adds `node`. Returns true if it was not in the set.
    #[inline]
    pub const fn insert(&mut self, node: NodeId) -> bool {
        let before = self.0;
        self.0 |= Self::bit(node);
        self.0 != before
    }

    /// Removes `node`. Returns true if it was in the set.
    #[inline]
    pub const fn remove(&mut self, node: NodeId) -> bool {
        let before = self.0;
        self.0 &= !Self::bit(node);
        self.0 != before
    }

    /// Returns true if `node` is in the set.
    #[must_use]
    #[inline]
    pub const fn contains(self, node: NodeId) -> bool {
        self.0 & Self::bit(node) != 0
    }

    /// Returns the number of nodes in the set.
    #[must_use]
    pub const fn len(self) -> u32 {
        self.0.count_ones()
    }

    /// Returns true if the set is empty.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the nodes that are in both sets.
    #[must_use]
    pub const fn intersection(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// Returns the nodes that are in at least one of the sets.
    #[must_use]
    pub const fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// Returns the nodes of this set that are not in `other`.
    #[must_use]
    pub const fn difference(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    /// Returns true if `other` contains every node of this set.
    #[must_use]
    pub const fn is_subset(self, other: Self) -> bool {
        self.0 & !other.0 == 0
    }

    /// Returns true if the set has more than half of the nodes in `all`.
    #[must_use]
    pub const fn is_majority_of(self, all: Self) -> bool {
        self.intersection(all).len() * 2 > all.len()
    }

    /// Returns the nodes in ascending order.
    pub fn iter(self) -> impl Iterator<Item = NodeId> {
        let mut rest = self.0;
        core::iter::from_fn(move || {
            let next = u8::try_from(rest.trailing_zeros()).ok().filter(|n| *n < Self::CAPACITY)?;
            rest &= rest - 1;
            Some(NodeId(next))
        })
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut set = Self::EMPTY;
        for node in nodes {
            set.insert(node);
        }
        set
    }
}

impl fmt::Display for NodeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (i, node) in self.iter().enumerate() {
            write!(f, "{}{node}", if i == 0 { "" } else { ", " })?;
        }
        f.write_str("}")
    }
}

debug_as_display!(NodeSet);

/// A map with one value for each node of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct NodeMap<T>(Vec<T>);

impl<T> NodeMap<T> {
    /// Creates a map for `count` nodes, with the values that `value` returns.
    pub fn new(count: u8, value: impl FnMut(NodeId) -> T) -> Self {
        Self(NodeId::first(count).map(value).collect())
    }

    /// Returns the nodes with their values, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &T)> {
        (0..=u8::MAX).map(NodeId).zip(&self.0)
    }

    /// Returns the nodes with mutable references to their values, in ascending order.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut T)> {
        (0..=u8::MAX).map(NodeId).zip(&mut self.0)
    }

    /// Returns the value of `node`, or `None` if the cluster has no such node.
    #[must_use]
    pub fn get(&self, node: NodeId) -> Option<&T> {
        self.0.get(node.index())
    }
}

impl<T> Index<NodeId> for NodeMap<T> {
    type Output = T;

    fn index(&self, node: NodeId) -> &T {
        &self.0[node.index()]
    }
}

impl<T> IndexMut<NodeId> for NodeMap<T> {
    fn index_mut(&mut self, node: NodeId) -> &mut T {
        &mut self.0[node.index()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn a_set_contains_the_inserted_nodes() {
        let mut set = NodeSet::first(3);
        assert!(set.insert(NodeId(127)) && !set.insert(NodeId(127)));
        assert!(set.remove(NodeId(1)) && !set.remove(NodeId(1)));
        assert_eq!(set.to_string(), "{n0, n2, n127}");
        assert_eq!(set.len(), 3);
        assert_eq!(NodeSet::first(128).len(), 128);
        assert_eq!(NodeSet::first(128).iter().count(), 128);
        assert_eq!(NodeSet::EMPTY.iter().count(), 0);
    }

    #[test]
    fn set_algebra() {
        let low = NodeSet::first(3);
        let high: NodeSet = [NodeId(2), NodeId(3)].into_iter().collect();
        assert_eq!(low.intersection(high).to_string(), "{n2}");
        assert_eq!(low.difference(high).to_string(), "{n0, n1}");
        assert_eq!(low.union(high), NodeSet::first(4));
        assert!(low.is_subset(NodeSet::first(4)) && !high.is_subset(low));
    }
}
