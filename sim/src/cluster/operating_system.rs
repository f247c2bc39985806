//! What the computer does for a machine that stands for a whole program with its sockets.

use super::{Cluster, Driver};
use crate::scenario::SocketFault;
use interregnum_core::{Life, Machine, ProcessId};
use std::fmt::Debug;

/// The part of a node that outlives a crash of its process, but not a power failure.
pub trait OperatingSystem<Message>: Debug + Send + Sync {
    /// Returns the message that all other processes get when this life ends.
    fn exit_notice(&self, life: Life) -> Message;

    /// Returns the answer to a message that finds no process.
    fn refusal(&self, message: &Message) -> Option<Message>;

    /// Returns the faults of sockets that the machines carry out. Tests can list these, and ask for random ones.
    fn socket_faults(&self) -> &'static [SocketFault] {
        &[]
    }

    /// Calls `run` once, in a place where no earlier run has left anything. `rehearse` makes the same run without a result.
    fn isolate(&self, seed: u64, rehearse: &(dyn Fn() + Sync), run: &mut (dyn FnMut() + Send));
}

impl<M: Machine> Cluster<M> {
    pub(super) fn announce_exit(&mut self, ended: usize, driver: &mut impl Driver<M>) {
        let Some(system) = &self.operating_system else { return };
        let notice = system.exit_notice(Life(self.processes[ended].life));
        for peer in (0..self.processes.len()).filter(|peer| *peer != ended) {
            self.send_slowly(ended, self.processes[peer].id, notice.clone(), driver);
        }
    }

    pub(super) fn refuse(
        &mut self,
        stopped: usize,
        from: ProcessId,
        message: &M::Message,
        driver: &mut impl Driver<M>,
    ) {
        let system = self
            .operating_system
            .as_ref()
            .filter(|_| !self.unpowered.contains(self.processes[stopped].id.node));
        if let Some(refusal) = system.and_then(|system| system.refusal(message)) {
            self.send_slowly(stopped, from, refusal, driver);
        }
    }
}
