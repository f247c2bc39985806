//! The initial state of a cluster, and later changes of its configuration.

use super::Cluster;
use crate::cluster::clock::TrueTime;
use interregnum_core::{DiskPlace, Machine, NodeId, ProcessId};
use std::sync::Arc;

/// The processes and disks that are deployed before the run starts.
#[derive(Debug)]
pub struct Deployment<M: Machine> {
    /// The processes. Those of one node are its parts 0, 1, ... in this order.
    pub processes: Vec<Deployed<M>>,
    /// The number of shared disks. Their nodes come after the last node that runs processes.
    pub shared_disks: u8,
}

impl<M: Machine> Deployment<M> {
    /// Deploys one process on each of `nodes` nodes, with an empty disk. Each runs from the start.
    pub fn one_each(nodes: u8, mut config: impl FnMut(NodeId) -> M::Config) -> Self {
        let deployed = |node| Deployed {
            id: ProcessId::main(node),
            config: config(node),
            records: Vec::new(),
            running: true,
        };
        Self { processes: NodeId::first(nodes).map(deployed).collect(), shared_disks: 0 }
    }
}

/// One process to deploy.
#[derive(Debug)]
pub struct Deployed<M: Machine> {
    /// The node and part of the process.
    pub id: ProcessId,
    /// The configuration.
    pub config: M::Config,
    /// The records that are durable before the first start, on local volumes or on shared disks.
    pub records: Vec<(DiskPlace, M::Record)>,
    /// True if the process runs from the start. Otherwise another process must spawn it.
    pub running: bool,
}

/// A new configuration for a process. It takes effect at the first start at or after a given time.
pub(crate) struct PlannedConfig<M: Machine> {
    pub(crate) process: ProcessId,
    pub(crate) from: TrueTime,
    /// The index of the entry in the scenario's `node_settings`.
    pub(crate) settings_index: usize,
    pub(crate) config: M::Config,
}

impl<M: Machine> Cluster<M> {
    /// Sets the configurations for later starts. Those of one process must be in the order in which they take effect.
    pub(crate) fn set_planned_configs(&mut self, planned: Vec<PlannedConfig<M>>) {
        self.planned_configs = planned;
    }

    /// Updates the configuration of a process that is about to start.
    pub(super) fn apply_planned_configs(&mut self, process_index: usize, now: TrueTime) {
        let process = self.processes[process_index].id;
        let is_due = |planned: &PlannedConfig<M>| planned.process == process && planned.from <= now;
        while let Some(next) = self.planned_configs.iter().position(is_due) {
            let process = &mut self.processes[process_index];
            process.config = Arc::new(self.planned_configs.remove(next).config);
            process.spare_config = None;
        }
    }

    /// Returns the configurations that have not taken effect.
    pub(crate) fn unused_configs(&self) -> &[PlannedConfig<M>] {
        &self.planned_configs
    }
}
