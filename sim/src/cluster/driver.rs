//! The interface through which the cluster asks for every decision, and the host that machines see during a step.

use super::Cluster;
use super::disk_content::{ChangeKind, StoredRecord};
use super::slab::fill;
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::seen::{DropCause, Event};
use interregnum_core::{
    Assertion, DiskError, DiskPlace, DiskSlot, Effect, Host, Life, LocalTime, Machine, NodeId,
    NodePart, ProcessId, RecordRange, Span, Volume, WallTime, Window,
};
use std::num::NonZeroU32;

/// Makes all decisions: when messages arrive, when timers fire, and which random numbers are used. A random run uses a
/// timeline as its driver. An exhaustive search uses another one.
///
/// The cluster is compiled once for each driver, because an event needs about five decisions, and most are a few
/// instructions.
pub(crate) trait Driver<M: Machine> {
    /// Returns true time.
    fn now(&self) -> TrueTime;
    /// Receives every event of the cluster, in order.
    fn see(&mut self, cluster: &Cluster<M>, event: &Event<'_, M>);
    /// Like [`Driver::see`], for the places at which most events of a run occur. A driver may inline this method, so
    /// that only the code for one kind of event remains.
    fn see_frequent(&mut self, cluster: &Cluster<M>, event: &Event<'_, M>) {
        self.see(cluster, event);
    }
    /// Called when a process has ended a step or a start, and still runs.
    fn after_step(&mut self, cluster: &Cluster<M>, process: ProcessId) {
        let _ = (cluster, process);
    }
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
        ends: (Endpoint, Endpoint),
    ) -> SendOutcome {
        let _ = (cluster, ends);
        SendOutcome::Arrives { after: Span::ZERO, duplicate_after: None }
    }
    /// Returns the duration of a sync on the disk of `node`.
    fn sync_duration(&mut self, node: NodeId) -> Span;
    /// Returns true if any fault may currently affect disks. Otherwise the cluster skips the next two methods, because
    /// most operations happen without a disk fault.
    fn has_disk_faults(&self) -> bool;
    /// Decides how faults affect one disk operation. A process of node `requester` uses the disk of node `disk`.
    /// `record_kind` is empty if the operation concerns no record.
    fn disk_fault_effect(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
        operation: DiskOperation,
        record_kind: &'static str,
    ) -> DiskFaultEffect;
    /// Returns the delay that faults add to an operation of a process of node `requester` on the disk of node `disk`.
    fn disk_delay(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
    ) -> DiskDelay;
    /// Schedules the arrival of the message with this key. [`Cluster::receive`] then delivers it.
    fn schedule_message(&mut self, key: u32, after: Span);
    /// Schedules the pending action with this key. [`Cluster::carry_out`] then carries it out.
    fn schedule_action(&mut self, key: u32, after: Span);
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

/// An assertion that a process has reached.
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
#[derive(Debug)]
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

/// The kind of a disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskOperation {
    Read,
    Write,
    Erase,
    Sync,
}

/// The effect of faults on a disk operation.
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

/// The delay of a disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskDelay {
    For(Span),
    /// The operation hangs until this fault ends.
    WhileLasts(u32),
}

impl<M: Machine> Cluster<M> {
    /// Returns the process that is executing its machine's code right now, so that a panic is attributed to it. Returns
    /// `None` while the cluster carries out an effect.
    pub(crate) fn stepping_process(&self) -> Option<ProcessId> {
        let mut processes = self.processes.iter().filter(|_| !self.is_performing);
        Some(processes.find(|process| process.is_up && process.machine.is_none())?.id)
    }
}

/// The host of a machine during a step. It reads the node's clocks, asks the driver for random numbers, and carries out
/// effects.
pub(super) struct StepHost<'a, M: Machine, D> {
    pub(super) cluster: &'a mut Cluster<M>,
    /// The process that executes the step, and its index.
    pub(super) process: ProcessId,
    pub(super) process_index: usize,
    /// True if no fault may interrupt the step, and no effect has stopped the process. Only `emit` can change this.
    pub(super) is_uninterruptible: bool,
    pub(super) driver: &'a mut D,
}

impl<M: Machine, D: Driver<M>> Host<M> for StepHost<'_, M, D> {
    fn now(&mut self) -> LocalTime {
        self.driver.on_clock_reading(self.process, false);
        self.cluster.record_monotonic_reading(self.process_index);
        self.cluster.clock_of(self.process_index).monotonic(self.driver.now())
    }

    fn wall(&mut self) -> WallTime {
        self.driver.on_clock_reading(self.process, true);
        self.cluster.record_wall_clock_reading(self.process_index);
        self.cluster.clock_of(self.process_index).wall(self.driver.now())
    }

    fn pick(&mut self, bound: NonZeroU32) -> u32 {
        self.driver.pick(self.process_index, bound)
    }

    fn life(&mut self) -> Life {
        Life(self.cluster.processes[self.process_index].life)
    }

    fn assert(&mut self, kind: Assertion, name: &'static str, is_true: bool) {
        let reached = ReachedAssertion { process: self.process, kind, name, is_true };
        if self.cluster.processes[self.process_index].may_have_stopped() {
            self.cluster.held_assertions.push(reached);
        } else {
            self.driver.judge_assertion(reached);
        }
    }

    fn has_bug(&mut self, name: &'static str) -> bool {
        let planted = self.cluster.planted_bug.as_mut().filter(|(planted, _)| *planted == name);
        planted.map(|(_, count)| *count += 1).is_some()
    }

    #[inline(never)]
    fn emit(&mut self, effect: Effect<M>) {
        if self.begin_effect() {
            self.cluster.perform(self.process_index, effect, self.driver);
        } else {
            self.cluster.emit_interruptible(self.process_index, effect, self.driver);
        }
        self.is_uninterruptible = self.cluster.is_uninterruptible(self.process_index);
        self.end_effect();
    }

    fn emit_send(&mut self, to: ProcessId, message: M::Message) {
        if !self.begin_effect() {
            return self.emit(Effect::Send { to, message });
        }
        let from = (self.process_index, self.process);
        if let Some(envelope) = self.cluster.send(from, to, &message, self.driver) {
            // This is `put_in_flight`, but passing the message to it would copy the message once more.
            let (key, place) = self.cluster.messages.vacant_place();
            fill(place, envelope.with(message));
            self.driver.schedule_message(key, envelope.after);
        }
        self.end_effect();
    }

    fn emit_arm(&mut self, timer: M::Timer, window: Window) {
        if !self.begin_effect() {
            return self.emit(Effect::Arm { timer, window });
        }
        self.cluster.arm_timer(self.process_index, timer, window, self.driver);
        self.end_effect();
    }

    fn emit_write(&mut self, volume: Volume, slot: DiskSlot, record: M::Record) {
        if !self.begin_effect() {
            let at = DiskPlace { volume, slot };
            return self.emit(Effect::Write { at, records: RecordRange::One(record) });
        }
        let process = self.process;
        let event = Event::Written { process, at: DiskPlace { volume, slot }, record: &record };
        self.driver.see_frequent(self.cluster, &event);
        // Nearly all writes go to a local volume without faults. They are moved only once.
        if let (Volume::Local(volume), false) = (volume, self.driver.has_disk_faults()) {
            let home = DiskPlace::local(volume, slot.0);
            let storage = self.cluster.volume(process.node, volume);
            let change = storage.add_empty_change(process, self.driver.latest_mark());
            // As in `fill`, an assignment would be slower. The empty change owns nothing.
            std::mem::forget(std::mem::replace(
                change,
                ChangeKind::Write(StoredRecord { home, record }),
            ));
        } else {
            self.cluster.write(self.process_index, DiskPlace { volume, slot }, record, self.driver);
        }
        self.end_effect();
    }

    fn emit_sync(&mut self, volume: Volume, ticket: M::Ticket) {
        if !self.begin_effect() {
            return self.emit(Effect::Sync { volume, ticket });
        }
        self.cluster.begin_sync(self.process_index, volume, ticket, self.driver);
        self.end_effect();
    }

    fn emit_notify(&mut self, to: NodePart, notice: M::Notice) {
        if !self.begin_effect() {
            return self.emit(Effect::Notify { to, notice });
        }
        self.cluster.send_notice(self.process_index, to, notice, self.driver);
        self.end_effect();
    }
}

impl<M: Machine, D> StepHost<'_, M, D> {
    /// Begins an effect, so that a panic is not attributed to the machine. Returns true if no fault may interrupt the
    /// step.
    #[inline(always)]
    fn begin_effect(&mut self) -> bool {
        debug_assert_eq!(
            self.is_uninterruptible,
            self.cluster.is_uninterruptible(self.process_index)
        );
        self.cluster.is_performing = true;
        self.is_uninterruptible
    }

    #[inline(always)]
    const fn end_effect(&mut self) {
        self.cluster.is_performing = false;
    }
}
