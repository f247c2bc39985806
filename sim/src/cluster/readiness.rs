//! Nodes that run but are still recovering. A protocol without a disk loses its data if too many do so at once.

use super::clock::TrueTime;
use super::property_time::{ClockReading, PropertyTime};
use super::{Cluster, Interruption, Miss};
use interregnum_core::{Machine, NodeId, NodeSet, ProcessId};

/// Tells which nodes have recovered.
#[non_exhaustive]
pub struct Readiness<M> {
    /// The nodes that need a recovery. Others always count as ready.
    pub among: NodeSet,
    /// Returns true if the main process of such a node has recovered.
    pub is_ready: Box<dyn Fn(&M) -> bool + Send + Sync>,
    /// No fault stops one of these nodes unless this many others are ready.
    pub at_least: u32,
    /// The kinds of nodes within which `at_least` counts. If there are none, it counts within `among`.
    pub kinds: Vec<NodeSet>,
}

impl<M> Readiness<M> {
    /// Takes the first three fields in their order.
    pub fn new(
        among: NodeSet,
        is_ready: impl Fn(&M) -> bool + Send + Sync + 'static,
        at_least: u32,
    ) -> Self {
        Self { among, is_ready: Box::new(is_ready), at_least, kinds: Vec::new() }
    }
}

impl<M: Machine> Cluster<M> {
    /// Returns the nodes that are recovering, or are down and will have to.
    pub(crate) fn unready_nodes(&self, now: TrueTime) -> NodeSet {
        let Some(Readiness { among, is_ready, .. }) = &self.readiness else {
            return NodeSet::EMPTY;
        };
        let mut unready = NodeSet::EMPTY;
        for node in among.iter() {
            let _time = PropertyTime::begin_with(|| ClockReading::new(node, self.clock(node), now));
            let machine = self.process(ProcessId::main(node)).and_then(|it| it.machine.as_deref());
            if !machine.is_some_and(is_ready) {
                unready.insert(node);
            }
        }
        unready
    }

    /// Returns true if a node runs, but is not ready.
    pub(crate) fn has_recovering_node(&self, now: TrueTime) -> bool {
        let runs =
            |node| self.process(ProcessId::main(node)).is_some_and(|it| it.machine.is_some());
        self.unready_nodes(now).iter().any(runs)
    }

    pub(super) fn is_needed(&self, node: NodeId, now: TrueTime) -> bool {
        self.readiness.as_ref().is_some_and(|Readiness { among, at_least, kinds, .. }| {
            let peers = kinds.iter().find(|kind| kind.contains(node)).unwrap_or(among);
            let mut others = peers.difference(self.unready_nodes(now));
            others.remove(node);
            among.contains(node) && others.len() < *at_least
        })
    }

    /// Returns true, and records the miss, if a fault may not stop this node now.
    pub(crate) fn spares(
        &mut self,
        node: NodeId,
        fault: u32,
        kind: Interruption,
        now: TrueTime,
    ) -> bool {
        let is_spared = kind != Interruption::Pause && self.is_needed(node, now);
        if is_spared {
            self.record_miss(fault, Miss::Needed);
        }
        is_spared
    }
}
