//! The two links between a node and the program around it: [`NodeControl`] gives it inputs, and [`NodeHooks`] follow its
//! steps.

use crate::faults::{FaultInjector, NodeFaults};
use crate::listener::NodeEvent;
use interregnum_core::encoded::EncodedMachine;
use interregnum_core::{CallId, Life, NodePart, ProcessId};
use std::sync::mpsc::SyncSender;
use std::time::Duration;

/// Informs a process about its node while it runs: about injected faults, and about the ends of other processes.
#[derive(Clone, Debug)]
pub struct NodeControl {
    pub(crate) faults: FaultInjector,
    pub(crate) events: SyncSender<NodeEvent>,
}

impl NodeControl {
    /// Replaces all injected faults. Messages that are already delayed stay delayed.
    pub fn replace_faults(&self, faults: NodeFaults) {
        let has_clock_fault = faults.clocks != self.faults.clock_faults();
        self.faults.replace(faults);
        if has_clock_fault {
            // Sending fails only after the process has stopped.
            let _ = self.events.send(NodeEvent::ClockFault);
        }
    }

    /// Returns true if an injected fault made a disk operation fail. The process stops because of that.
    #[must_use]
    pub fn has_failed_disk(&self) -> bool {
        self.faults.has_failed_disk()
    }

    /// Reports that another process of the node has ended. The caller must be certain, because protocols rely on it: a
    /// lost connection is not enough.
    pub fn report_exit(&self, part: NodePart, life: Life) {
        let _ = self.events.send(NodeEvent::Exited { part, life });
    }

    /// Delivers a notice of another process of the node that has no address, such as a [`LocalProcess`](crate::LocalProcess).
    /// `number` counts the notices that the sender has sent before in this life.
    pub fn deliver_notice(&self, from: NodePart, life: Life, number: u64, notice: Vec<u8>) {
        let _ = self.events.send(NodeEvent::Notice { from, life, number, notice });
    }

    /// Makes a call whose answer is not needed.
    pub fn call(&self, id: CallId, call: Vec<u8>) {
        let _ = self.events.send(NodeEvent::Call { id, call, answer_queue: None });
    }
}

/// Extends a node. The node's main loop calls these methods, so they must not wait for long, and must not use
/// [`NodeControl`].
pub trait NodeHooks {
    /// Passes on a notice for a process of this node that has no address. `number` counts the notices that the machine has
    /// sent before in this life.
    fn send_notice(&mut self, _to: NodePart, _number: u64, _notice: &[u8]) {}

    /// Answers a call from a [`Client`](crate::Client) in place of the machine. With `None`, the machine gets the call.
    fn answer_call(&mut self, _call: &[u8]) -> Option<Vec<u8>> {
        None
    }

    /// Lets the sync of an encoded record wait until this time has passed since the previous sync, so that a node that has
    /// nothing urgent to store syncs less often.
    fn sync_interval(&mut self, _record: &[u8]) -> Duration {
        Duration::ZERO
    }

    /// Returns the addresses that the machine has learned in a batch of inputs. Its messages of that batch already use them.
    fn new_addresses(&mut self, _machine: &EncodedMachine) -> Vec<(ProcessId, String)> {
        Vec::new()
    }

    /// Sees the machine after each batch of inputs.
    fn observe(&mut self, _machine: &EncodedMachine) {}
}

impl NodeHooks for () {}
