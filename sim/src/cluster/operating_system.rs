//! What the computer does for a machine that stands for a whole program with its sockets.

use super::{Cluster, PendingAction, Scheduler, TraceMark};
use crate::scenario::SocketFault;
use interregnum_core::{Effect, Life, LocalTime, Machine, NodeId, ProcessId, Span};
use std::fmt::Debug;

/// The part of a node that outlives a crash of its process, but not a power failure.
pub trait OperatingSystem<Message>: Debug + Send + Sync {
    /// Returns the message that all other processes get when this life ends. With [`Self::kernels`], only the own kernel
    /// gets it.
    fn exit_notice(&self, life: Life) -> Message;

    /// Returns the answer to a message that finds no process and no kernel.
    fn refusal(&self, message: &Message) -> Option<Message>;

    /// Returns true for a packet of TCP or UDP. Explanations show what programs read and write instead.
    fn is_packet(&self, _message: &Message) -> bool {
        false
    }

    /// Returns true for a packet with bytes that a program has just written.
    #[doc(hidden)]
    fn has_new_data(&self, _message: &Message) -> bool {
        false
    }

    /// Returns the size of a packet on its link, or `None` for any other message.
    #[doc(hidden)]
    fn wire_size(&self, _message: &Message) -> Option<super::WireSize> {
        None
    }

    /// Returns the kernels of the present run, if they keep a state of their own.
    fn kernels(&self) -> Option<&dyn Kernels<Message>> {
        None
    }

    /// Returns the faults of sockets that the machines carry out. Tests can list these, and ask for random ones.
    fn socket_faults(&self) -> &'static [SocketFault] {
        &[]
    }

    /// Precedes each call of [`Self::isolate`]. `rehearse` makes the run of seed 0 without a result. If runs share values that
    /// are set only once, that run can set them, so that they do not depend on `seed`.
    fn set_shared_values(&self, _seed: u64, _rehearse: &(dyn Fn() + Sync)) {}

    /// Calls `run` once, in a place where no earlier run has left anything. `rehearse` makes the same run without a result.
    fn isolate(&self, seed: u64, rehearse: &(dyn Fn() + Sync), run: &mut (dyn FnMut() + Send));
}

/// The kernel of a node goes on while its process is down, for example to repeat the last bytes of a connection.
pub trait Kernels<Message> {
    /// Returns a message that the machine has sent to `to`, but that never left because its process had crashed before.
    fn take_back(&self, node: NodeId, to: NodeId, message: Message);

    /// Hands over a message that finds no process, and collects the messages to send. The kernel gets its own exit notice
    /// after the machine has been dropped, and again at each time that this function returns, unless the process has
    /// restarted by then.
    fn step(
        &self,
        node: NodeId,
        now: LocalTime,
        from: NodeId,
        message: &Message,
        outbox: &mut Vec<(NodeId, Message)>,
    ) -> Option<LocalTime>;

    /// Forgets the state of a kernel. This is called before the first start after a power failure.
    fn lose_power(&self, node: NodeId);
}

/// The delivery of an exit notice to a kernel.
pub(crate) struct KernelStep {
    process_index: usize,
    /// The life that has ended.
    life: u32,
    cause: TraceMark,
}

impl<M: Machine> Cluster<M> {
    fn kernels(&self) -> Option<&dyn Kernels<M::Message>> {
        self.operating_system.as_ref()?.kernels()
    }

    /// Drops an effect that comes after the crash of its process.
    pub(super) fn discard(&self, process_index: usize, effect: Effect<M>) {
        if let Some(kernels) = self.kernels()
            && let Effect::Send { to, message } = effect
        {
            kernels.take_back(self.processes[process_index].id.node, to.node, message);
        }
    }

    pub(super) fn announce_exit(&mut self, ended: usize, scheduler: &mut impl Scheduler<M>) {
        let Some(system) = &self.operating_system else { return };
        if system.kernels().is_some() {
            // The machine may still be in the middle of its last step.
            return self.schedule_kernel(ended, Span::ZERO, scheduler);
        }
        let notice = system.exit_notice(Life(self.processes[ended].life));
        for peer in (0..self.processes.len()).filter(|peer| *peer != ended) {
            self.send_slowly(ended, self.processes[peer].id, notice.clone(), scheduler);
        }
    }

    /// Handles a message for a process that is down.
    pub(super) fn refuse(
        &mut self,
        stopped: usize,
        from: ProcessId,
        message: &M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Some(system) = &self.operating_system else { return };
        let process = &self.processes[stopped];
        if self.unpowered.contains(process.id.node) {
            return;
        }
        if system.kernels().is_some() && process.life > 0 {
            self.step_kernel(stopped, from.node, message, scheduler.latest_mark(), scheduler);
        } else if let Some(refusal) = system.refusal(message) {
            self.send_slowly(stopped, from, refusal, scheduler);
        }
    }

    #[cold]
    pub(super) fn wake_kernel(&mut self, step: KernelStep, scheduler: &mut impl Scheduler<M>) {
        let Some(system) = &self.operating_system else { return };
        let process = &self.processes[step.process_index];
        let node = process.id.node;
        if process.life == step.life && !self.unpowered.contains(node) {
            let notice = system.exit_notice(Life(step.life));
            self.step_kernel(step.process_index, node, &notice, step.cause, scheduler);
        }
    }

    /// Notes that a process of the node starts.
    pub(super) fn power_up(&mut self, node: NodeId) {
        if let Some(kernels) = self.kernels()
            && self.unpowered.contains(node)
        {
            kernels.lose_power(node);
        }
        self.unpowered.remove(node);
    }

    #[cold]
    fn step_kernel(
        &mut self,
        process_index: usize,
        from: NodeId,
        message: &M::Message,
        cause: TraceMark,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Some(kernels) = self.kernels() else { return };
        let node = self.processes[process_index].id.node;
        let now = self.clock(node).monotonic(scheduler.now());
        let mut outbox = Vec::new();
        let next = kernels.step(node, now, from, message, &mut outbox);
        for (to, message) in outbox {
            scheduler.set_cause(cause);
            self.send_slowly(process_index, ProcessId::main(to), message, scheduler);
        }
        if let Some(next) = next {
            let after = self.clock(node).true_span(next.since(now).max(Span::micros(1)));
            self.schedule_kernel(process_index, after, scheduler);
        }
    }

    fn schedule_kernel(
        &mut self,
        process_index: usize,
        after: Span,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let life = self.processes[process_index].life;
        let step = KernelStep { process_index, life, cause: scheduler.latest_mark() };
        self.schedule(PendingAction::Kernel(step), after, scheduler);
    }
}
