//! A cluster in which nothing happens by itself, for tests that show hand-written events to a check.

use super::View;
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::{Cluster, Deployment};
use interregnum_core::{LocalTime, Machine, NodeId, Span};

/// A cluster in which nothing happens by itself. A test decides which events a check sees, and when.
pub struct StillCluster<M: Machine> {
    cluster: Cluster<M>,
    /// True time. Only the test advances it.
    pub now: TrueTime,
}

impl<M: Machine> StillCluster<M> {
    /// Creates a cluster with one process on each of `nodes` nodes. The clock of node 0 is fast by `ppm` parts per
    /// million. The clocks start from very different readings.
    pub fn new(nodes: u8, ppm: i32, config: impl Fn(NodeId) -> M::Config) -> Self {
        let clock = |node: NodeId| {
            let ppm = if node == NodeId(0) { ppm } else { 0 };
            (ppm, Clock::new(ppm, LocalTime(u64::from(node.0) << 40)))
        };
        let deployment = Deployment::one_each(nodes, config);
        Self { cluster: Cluster::new(deployment, nodes, 0, 0, &clock), now: TrueTime::ZERO }
    }

    /// Returns the view that a check receives.
    #[must_use]
    pub const fn view(&self) -> View<'_, M> {
        View::new(&self.cluster, self.now)
    }

    /// Returns the current reading of `node`'s clock.
    #[must_use]
    pub fn local_time(&self, node: NodeId) -> LocalTime {
        self.cluster.clock(node).monotonic(self.now)
    }

    /// Advances true time by `span`.
    pub fn wait(&mut self, span: Span) {
        self.now = self.now.after(span);
    }
}
