//! The host that a machine sees during a step.

use super::process::EffectHandling;
use super::slab::fill;
use super::{
    Cluster, MessageInFlight, NO_NAME_SERVER, ReachedAssertion, Scheduler, library_assertions,
};
use crate::scenario::{ChaosKind, SocketFault};
use interregnum_core::behaviour::FIXED_TIMING;
use interregnum_core::{
    Activity, Assertion, DiskError, DiskPlace, DiskSlot, Effect, FileOperation, Host, Life,
    LocalTime, Machine, NodeId, Preview, ProcessId, RecordRange, Span, Volume, WallTime,
};
use std::num::NonZeroU32;

impl<M: Machine> Cluster<M> {
    /// Returns the process that is executing its machine's code right now, so that a panic is attributed to it. Returns
    /// `None` while the cluster carries out an effect.
    pub(crate) fn stepping_process(&self) -> Option<ProcessId> {
        if self.is_performing {
            return None;
        }
        Some(self.processes.iter().find(|process| process.is_up && process.machine.is_none())?.id)
    }

    /// Counts the rare paths that have led this process to its panic.
    pub(crate) fn count_rare_paths_before_panic(&mut self, process: ProcessId) {
        let Some(process_index) = self.process_index(process) else { return };
        for (name, is_taken) in library_assertions::take_rare_paths_before_panic() {
            self.rare_paths.count(process_index, name, is_taken);
        }
    }

    /// Counts an effect for the faults that cut a node off from all others. Returns false if it is not cut off.
    fn record_failed_look_up(&mut self, node: NodeId) -> bool {
        let computers = self.computers();
        if !self.network.is_cut_off(node, computers) {
            return false;
        }
        for other in computers.iter().filter(|other| *other != node) {
            let outward = self.network.cutting_fault(node, other);
            if let Some(fault) = outward.or(self.network.cutting_fault(other, node)) {
                self.record_fault_effect(fault);
            }
        }
        true
    }
}

/// The host of a machine during a step. It reads the node's clocks, asks the scheduler for random numbers, and carries out
/// effects.
pub(super) struct StepHost<'a, M: Machine, D> {
    pub(super) cluster: &'a mut Cluster<M>,
    /// The process that executes the step, and its index.
    pub(super) process: ProcessId,
    pub(super) process_index: usize,
    pub(super) scheduler: &'a mut D,
}

impl<M: Machine, D: Scheduler<M>> Host<M> for StepHost<'_, M, D> {
    fn now(&mut self) -> LocalTime {
        self.scheduler.on_clock_reading(self.process, false);
        self.cluster.record_monotonic_reading(self.process_index);
        self.cluster.clock_of(self.process_index).monotonic(self.scheduler.now())
    }

    fn wall(&mut self) -> WallTime {
        self.scheduler.on_clock_reading(self.process, true);
        self.cluster.record_wall_clock_reading(self.process_index);
        self.cluster.clock_of(self.process_index).wall(self.scheduler.now())
    }

    fn pick(&mut self, bound: NonZeroU32) -> u32 {
        self.scheduler.pick(self.process_index, bound)
    }

    fn life(&mut self) -> Life {
        Life(self.cluster.processes[self.process_index].life)
    }

    fn assert(&mut self, kind: Assertion, name: &'static str, is_true: bool) {
        let reached = ReachedAssertion { process: self.process, kind, name, is_true };
        if self.cluster.processes[self.process_index].may_have_stopped() {
            self.cluster.held_assertions.push(reached);
        } else {
            self.scheduler.judge_assertion(reached);
        }
    }

    fn has_bug(&mut self, name: &'static str) -> bool {
        // Timeouts that adapt would make up for timers that fire early, and no check could show that bug of the host.
        if name == FIXED_TIMING && self.cluster.fires_timers_early() {
            return true;
        }
        let planted = self.cluster.planted_bug.as_mut().filter(|(planted, _)| *planted == name);
        planted.map(|(_, count)| *count += 1).is_some()
            || self.cluster.recorded_bugs.contains(&name)
    }

    fn rarely(&mut self, name: &'static str) -> bool {
        let is_taken = self.cluster.rare_paths.dice(self.process_index).takes(name);
        self.count_rare_path(name, is_taken);
        is_taken
    }

    fn count_rare_path(&mut self, name: &'static str, is_taken: bool) {
        self.cluster.rare_paths.count(self.process_index, name, is_taken);
        if is_taken {
            self.note(format_args!("takes the rare path `{name}`"), false);
        }
    }

    fn preview(&mut self) -> Preview {
        let mut preview = Preview::default();
        let now = self.scheduler.now();
        preview.wall = self.cluster.clock_of(self.process_index).wall(now);
        preview.planted_bug = self.cluster.planted_bug.map(|(name, _)| name);
        preview.rare_paths = self.cluster.rare_paths.dice(self.process_index);
        preview.nodes = self.cluster.computers();
        preview.elapsed = Span::nanos(now.0);
        preview.is_traced = self.scheduler.is_traced();
        if self.cluster.operating_system.is_some() {
            let node = self.process.node;
            self.scheduler.preview_reader(&mut preview);
            preview.address_changes = self.cluster.network.address_changes;
            preview.is_cut_off = self.cluster.network.is_cut_off(node, preview.nodes);
            preview.has_disk_faults = self.scheduler.has_disk_faults();
            preview.is_paused = self.cluster.processes[self.process_index].is_paused();
            preview.thread_rests = self.scheduler.thread_rests(node);
            preview.lacks_descriptors =
                self.scheduler.foresees_fault(SocketFault::NoDescriptors.class(), [node, node]);
            for process in &self.cluster.processes {
                let ends = [process.id.node; 2];
                if !process.is_up
                    && self.scheduler.foresees_fault(ChaosKind::UnknownName.class(), ends)
                {
                    preview.unknown_names.insert(process.id.node);
                }
            }
        }
        preview
    }

    fn note(&mut self, words: std::fmt::Arguments<'_>, is_whole_step: bool) {
        if self.cluster.processes[self.process_index].is_up {
            self.scheduler.note(words, is_whole_step);
        }
    }

    fn tell(&mut self, activity: Activity) {
        self.cluster.tell_activity(self.process_index, activity, self.scheduler);
    }

    fn has_fault(&mut self, class: &'static str, peer: ProcessId) -> bool {
        if class == NO_NAME_SERVER && self.cluster.operating_system.is_some() {
            return self.cluster.record_failed_look_up(self.process.node);
        }
        let fault = self.scheduler.fault_of_class(class, [self.process.node, peer.node]);
        fault.map(|fault| self.cluster.record_fault_effect(fault)).is_some()
    }

    fn file_error(&mut self, operation: FileOperation, path: &str) -> Option<DiskError> {
        self.cluster.file_error(self.process.node, operation, path, self.scheduler)
    }

    fn emit(&mut self, effect: Effect<M>) {
        if self.begin_effect() {
            self.cluster.perform(self.process_index, effect, self.scheduler);
        } else {
            self.cluster.emit_interruptible(self.process_index, effect, self.scheduler);
        }
        self.end_effect();
    }

    /// Avoids building an [`Effect`], which saves 2 % of the instructions of steady `paxos`.
    fn emit_send(&mut self, to: ProcessId, message: M::Message) {
        if !self.begin_effect() {
            return self.emit(Effect::Send { to, message });
        }
        self.cluster.note_receiver(self.process_index, to.node, &message);
        if let Some((envelope, after)) =
            self.cluster.send(self.process_index, to, &message, self.scheduler)
        {
            let (key, place) = self.cluster.messages.vacant_place();
            fill(place, MessageInFlight { envelope, message });
            self.scheduler.schedule_message(key, after);
        }
        self.end_effect();
    }

    /// Together with `emit_sync`, saves another 2 %.
    fn emit_write(&mut self, volume: Volume, slot: DiskSlot, record: M::Record) {
        let at = DiskPlace { volume, slot };
        if !self.begin_effect() {
            return self.emit(Effect::Write { at, records: RecordRange::One(record) });
        }
        self.cluster.write(self.process_index, at, record, self.scheduler);
        self.end_effect();
    }

    fn emit_sync(&mut self, volume: Volume, ticket: M::Ticket) {
        if !self.begin_effect() {
            return self.emit(Effect::Sync { volume, ticket });
        }
        self.cluster.begin_sync(self.process_index, volume, ticket, self.scheduler);
        self.end_effect();
    }
}

impl<M: Machine, D: Scheduler<M>> StepHost<'_, M, D> {
    /// Begins an effect, so that a panic is not attributed to the machine. Returns true if no fault may interrupt the
    /// step.
    fn begin_effect(&mut self) -> bool {
        library_assertions::suspend(self);
        self.cluster.is_performing = true;
        self.cluster.processes[self.process_index].effect_handling == EffectHandling::Perform
    }

    fn end_effect(&mut self) {
        self.cluster.is_performing = false;
        library_assertions::resume();
    }
}
