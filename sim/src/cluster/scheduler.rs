//! The interface through which the cluster asks for every decision.

use super::Cluster;
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::event::{DropCause, Event};
use interregnum_core::{
    Assertion, DiskError, FileOperation, Machine, NodeId, ProcessId, Span, ThreadRests, Window,
};
use std::num::NonZeroU32;

/// A step in which a process has crashed, after it had sent or written something. The machine's code has still run to the
/// end of the step, but its later effects were dropped.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CrashedStep {
    /// The process.
    pub process: ProcessId,
    /// True if a write was among the dropped effects. The state may then contain data that the disk never got.
    pub has_dropped_write: bool,
}

/// Makes all decisions: when messages arrive, when timers fire, and which random numbers are used. A random run uses a
/// timeline as its scheduler. An exhaustive search uses another one.
///
/// The cluster is compiled once for each scheduler, because an event needs about five decisions, and most are a few
/// instructions.
pub(crate) trait Scheduler<M: Machine> {
    fn now(&self) -> TrueTime;
    /// Receives every event of the cluster, in order.
    fn see(&mut self, cluster: &Cluster<M>, event: &Event<'_, M>);
    /// Like [`Scheduler::see`], for the places at which most events of a run occur. A scheduler may inline this method, so
    /// that only the code for one kind of event remains.
    fn see_frequent(&mut self, cluster: &Cluster<M>, event: &Event<'_, M>) {
        self.see(cluster, event);
    }
    /// Called when a process has ended a step or a start, and still runs.
    fn after_step(&mut self, cluster: &Cluster<M>, process: ProcessId) {
        let _ = (cluster, process);
    }
    /// Called when a process has crashed in a step of which a part has taken effect. The cluster still has its state.
    fn after_crashed_step(&mut self, _: &Cluster<M>, _: CrashedStep) {}
    fn judge_assertion(&mut self, reached: ReachedAssertion);
    /// Returns the mark of the latest event. A write, notice or answer carries it on its way.
    fn latest_mark(&self) -> TraceMark;
    /// Names the cause of the next event.
    fn set_cause(&mut self, cause: TraceMark);
    /// Called when a machine reads a clock of its node. `wall` is true for the wall clock and false for the monotonic
    /// clock.
    fn on_clock_reading(&mut self, process: ProcessId, wall: bool) {
        let _ = (process, wall);
    }
    fn is_traced(&self) -> bool {
        false
    }
    fn note(&mut self, _: std::fmt::Arguments<'_>, _is_whole_step: bool) {}
    /// Sets the fields of a preview that say what the reader of the trace wants of programs.
    fn preview_reader(&self, _: &mut interregnum_core::Preview) {}
    fn tell(&mut self, _: ProcessId, _: interregnum_core::Activity) {}
    /// Returns the fault of this class that hits the link between these nodes now.
    fn fault_of_class(&mut self, _class: &str, _ends: [NodeId; 2]) -> Option<u32> {
        None
    }
    /// Returns true if the next call of `fault_of_class` with these arguments would return a fault.
    fn foresees_fault(&self, _class: &str, _ends: [NodeId; 2]) -> bool {
        false
    }
    /// Returns the fault that lets the threads of this node rest now.
    fn thread_rests(&self, _: NodeId) -> Option<ThreadRests> {
        None
    }
    /// Answers a machine's `pick`.
    fn pick(&mut self, process_index: usize, bound: NonZeroU32) -> u32;
    /// Decides whether `payload` arrives, and when.
    fn decide_delivery(
        &mut self,
        cluster: &mut Cluster<M>,
        from: Endpoint,
        to: Endpoint,
        payload: Payload<'_, M>,
    ) -> SendOutcome;
    /// Decides the same for a notice between two processes of one node. A notice arrives at once unless a fault
    /// interferes.
    fn decide_notice_delivery(
        &mut self,
        cluster: &mut Cluster<M>,
        from: Endpoint,
        to: Endpoint,
    ) -> SendOutcome {
        let _ = (cluster, from, to);
        SendOutcome::Arrives { after: Span::ZERO, duplicate_after: None }
    }
    fn sync_duration(&mut self, node: NodeId) -> Span;
    /// Returns true if any fault may currently affect disks. Otherwise the cluster skips the next two methods, because
    /// most operations happen without a disk fault.
    fn has_disk_faults(&self) -> bool;
    /// Decides how faults affect one disk operation. A process of node `requester` uses the disk of node `disk`.
    fn disk_fault_effect(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
        access: DiskAccess<'_>,
    ) -> DiskFaultEffect;
    /// Returns the delay that faults add to an operation of a process of node `requester` on the disk of node `disk`.
    fn disk_delay(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
        path: Option<&str>,
    ) -> DiskDelay;
    /// Schedules the arrival of the message with this key. [`Cluster::receive`] then delivers it.
    fn schedule_message(&mut self, key: u32, after: Span);
    /// Schedules the pending action with this key. [`Cluster::carry_out`] then carries it out.
    fn schedule_action(&mut self, key: u32, after: Span);
    /// Returns the window of a timer, which is later if the timer stands for a computation of a slow node.
    fn slow_down(&self, _: NodeId, _: &M::Timer, window: Window) -> Window {
        window
    }
    /// Schedules a timer within a window of true time, counted from now.
    fn schedule_timer(&mut self, process_index: usize, timer_index: usize, window: Window);
    /// Reschedules the process's timers after a change from clock `old` to clock `new`. Returns true if any timer is
    /// armed.
    fn reschedule_timers(&mut self, process_index: usize, old: &Clock, new: &Clock) -> bool;
    /// Returns the seam that a process is at when this event happens, if any.
    fn seam_at(&self, event: &Event<'_, M>) -> Option<&'static str>;
    /// Cancels a timer. It must not fire before it is armed again.
    fn cancel_timer(&mut self, process_index: usize, timer_index: usize);
    /// Schedules the node's watchdog. It has no effect if the watchdog's generation has changed when it goes off.
    fn schedule_watchdog(&mut self, node: NodeId, generation: u16, after: Span);
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ReachedAssertion {
    pub(crate) process: ProcessId,
    pub(crate) kind: Assertion,
    pub(crate) name: &'static str,
    pub(crate) is_true: bool,
}

/// Identifies an event in a trace: the number of lines up to and including its own. Empty if no trace is made. Order
/// alone cannot pair an event with its cause, because writes fail and notices are lost without an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TraceMark(pub(crate) Option<NonZeroU32>);

/// A sender or receiver: a process, a shared disk or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Endpoint {
    /// The endpoint's number. Numbers are dense over processes, shared disks and clients.
    pub(crate) number: u32,
    /// The endpoint's node. `None` for clients.
    pub(crate) node: Option<NodeId>,
}

/// The kind of thing that travels between two endpoints.
pub(crate) enum Payload<'a, M: Machine> {
    /// A message. Only messages can be duplicated.
    Message(&'a M::Message),
    /// A client's call, and the answer to it.
    Call,
    Reply,
    /// A request to a shared disk, or its answer.
    Disk,
    /// A notice between two processes of a node.
    Notice,
}

impl<M: Machine> Clone for Payload<'_, M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M: Machine> Copy for Payload<'_, M> {}

/// The decision about a message: it is lost, or arrives once or twice, each time with a delay.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SendOutcome {
    Lost(DropCause),
    Arrives { after: Span, duplicate_after: Option<Span> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskOperation {
    Read,
    Write,
    Erase,
    Sync,
    /// A system call of a real program. Only here can its reads and writes fail.
    Call(FileOperation),
    /// A sector of a real program's file reaches the disk. It may be lost or misdirected.
    WriteBack,
}

/// A disk operation, with the facts by which faults select it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DiskAccess<'p> {
    pub(crate) operation: DiskOperation,
    /// Empty if the operation concerns no record.
    pub(crate) record_kind: &'static str,
    /// The file of a real program. It is empty for a sync of all files.
    pub(crate) path: Option<&'p str>,
}

impl DiskAccess<'_> {
    pub(crate) const fn of(operation: DiskOperation) -> Self {
        Self { operation, record_kind: "", path: None }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskFaultEffect {
    /// The operation works as usual.
    NoEffect,
    /// The operation fails. If it is a sync, each bit of `survivors` says whether one of the covered changes survives.
    Fails { error: DiskError, survivors: u64 },
    /// A read returns the state from before the fault.
    Stale { fault: u32 },
    /// A write is acknowledged but never carried out.
    Lost { fault: u32 },
    /// A write is acknowledged but goes to another slot, which `random_bits` select.
    Misdirected { fault: u32, random_bits: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskDelay {
    For(Span),
    /// The operation hangs until this fault ends.
    WhileLasts(u32),
}
