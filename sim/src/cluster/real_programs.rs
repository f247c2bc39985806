//! Nodes whose machines stand for real processes. They need time to start, have files, and can be asked to stop.

use super::{Cluster, Delivery, Driver, TraceMark};
use interregnum_core::{DiskImage, DiskPlace, Input, Machine, NodeId, Span, Volume};
use std::fmt::Debug;
use std::path::Path;

/// The real programs of a system. Each method concerns the run in the present thread.
pub trait RealPrograms<M: Machine>: Debug + Send + Sync {
    /// Lets the run that begins write the logs and files of its nodes into this folder. That must not change the run.
    fn collect_evidence(&self, folder: &Path);

    /// Returns true if each program has been ready. Clients begin then, and the times of all faults count from then.
    /// A program that does not become ready must fail the run.
    fn are_ready(&self) -> bool;

    /// Returns the message that asks a program to stop.
    fn sigterm(&self) -> M::Message;

    /// Learns that a run which collects evidence is over. `disks` belong to the nodes that are down. The machines of the
    /// other nodes are dropped afterwards.
    fn end_run(&self, disks: &[(NodeId, DiskImage<M::Record>)]);
}

impl<M: Machine> Cluster<M> {
    /// Delivers a request to stop. Once the process has ended, it stays down until the fault is released.
    pub(crate) fn ask_to_stop(
        &mut self,
        process_index: usize,
        fault: u32,
        message: M::Message,
        driver: &mut impl Driver<M>,
    ) {
        let process = &mut self.processes[process_index];
        if !process.is_up {
            return;
        }
        process.faults_keeping_down.insert(fault);
        process.is_asked_to_stop = true;
        let input = Input::Message { from: process.id, message };
        let delivery = Delivery::for_life(process.life, input, TraceMark(None));
        self.schedule_delivery(process_index, delivery, Span::ZERO, driver);
        self.record_fault_effect(fault);
    }

    /// Returns the disks that the nodes which are down would find at their next start. The run must be over.
    pub(crate) fn disks_of_stopped_nodes(&mut self) -> Vec<(NodeId, DiskImage<M::Record>)> {
        let mut disks = Vec::new();
        for process_index in 0..self.processes.len() {
            if self.processes[process_index].is_up {
                continue;
            }
            let node = self.processes[process_index].id.node;
            // After a power failure, this drops what only the kernel had.
            self.power_up(node);
            let mut image = DiskImage::default();
            for (volume, storage) in (0..=u8::MAX).zip(&self.nodes[node.index()].volumes) {
                storage.for_each_readable(|slot, content| {
                    image.set(DiskPlace { volume: Volume::Local(volume), slot }, content.read().0);
                });
            }
            disks.push((node, image));
        }
        disks
    }
}
