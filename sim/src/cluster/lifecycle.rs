//! The lifecycle of processes: start, crash, pause and resume. Also watchdogs and failures of shared disks.
//!
//! A *life* (incarnation) is one execution of a process, from its start to its end. A process runs if it should run
//! (`should_run`) and no fault keeps it down. Several faults can keep one process down or paused at the same time. So
//! each process has a list of these faults, and runs again when the list is empty.

use super::disk_content::{ChangeKind, StoredRecord};
use super::library_assertions::LibraryAssertions;
use super::process::{EffectHandling, PlannedInterruption};
use super::step_host::StepHost;
use super::{
    Cluster, Delivery, Miss, PendingAction, Process, QueuedInput, Scheduler, remove_first,
};
use crate::cluster::event::{CrashCause, Event};
use crate::scenario::{SeamSide, SocketFault};
use interregnum_core::{AddressChanges, Context, Input, Life, Machine, NodeId, ProcessId, Span};
use std::sync::Arc;

impl<M: Machine> Cluster<M> {
    /// Makes the deployed records durable and starts every process that runs from the start.
    pub(crate) fn start_cluster(&mut self, scheduler: &mut impl Scheduler<M>) {
        self.store_deployed_records(scheduler);
        for process_index in 0..self.processes.len() {
            if self.processes[process_index].runs_from_start {
                self.start(process_index, scheduler);
            }
        }
    }

    /// Makes the deployed records durable.
    pub(crate) fn store_deployed_records(&mut self, scheduler: &mut impl Scheduler<M>) {
        for node in self.all_nodes().iter() {
            for volume in 0..self.volume_count(node) {
                let node_index = node.index();
                let volume_index = usize::from(volume);
                let full_sync_point = self.volume(node, volume).full_sync_point();
                while let Some(change) =
                    self.nodes[node_index].volumes[volume_index].next_covered(full_sync_point)
                {
                    if let ChangeKind::Write(StoredRecord { home, record }) = &change.kind {
                        scheduler
                            .see(self, &Event::Written { process: change.by, at: *home, record });
                    }
                    self.volume(node, volume).unsynced[0].cause = scheduler.latest_mark();
                    self.make_next_durable(node, volume, scheduler);
                }
            }
        }
    }

    pub(super) fn volume_count(&self, node: NodeId) -> u8 {
        u8::try_from(self.nodes[node.index()].volumes.len()).unwrap_or(u8::MAX)
    }

    /// Starts a process that is down, unless a fault keeps it down.
    pub(crate) fn start(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        let process = &mut self.processes[process_index];
        if process.is_up {
            return;
        }
        if let Some(&fault) = process.faults_keeping_down.first() {
            // Without this fault, the process would start now.
            return self.record_fault_effect(fault);
        }
        let node = process.id.node;
        if scheduler.has_disk_faults() {
            // A slow disk delays the start.
            let key = self.pending_actions.insert(PendingAction::Boot(process_index));
            return self.schedule_from_disk(node, node, key, Span::ZERO, scheduler);
        }
        self.boot(process_index, scheduler);
    }

    /// Starts a process whose disk is ready, unless it is already running or a fault keeps it down.
    ///
    /// The machine sees the disk as it is now, including earlier writes without a sync, which survive in the operating
    /// system's cache. Its first step can already be interrupted by a fault. The machine is then stored only if the
    /// process is still up.
    pub(super) fn boot(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        let process = &mut self.processes[process_index];
        if process.is_up || !process.should_run || !process.faults_keeping_down.is_empty() {
            return;
        }
        process.life += 1;
        let id = process.id;
        let life = process.life;
        self.power_up(id.node);
        if self.operating_system.is_some() {
            self.choose_address(id.node, scheduler);
        }
        self.apply_planned_configs(process_index, scheduler.now());
        scheduler.see(self, &Event::Booted { process: id, incarnation: life });
        for volume in 0..self.volume_count(id.node) {
            self.volume(id.node, volume).clear_errors(id);
        }
        let image = self.disk_image(process_index, scheduler);
        let process = &mut self.processes[process_index];
        process.is_up = true;
        process.last_receiver = None;
        let config = Arc::clone(&process.config);
        self.interrupt_at_start(process_index, SeamSide::Before, scheduler);
        self.begin_step(process_index);
        let assertions =
            LibraryAssertions::begin(self.planted_bug, self.rare_paths.dice(process_index));
        let mut host = StepHost { cluster: self, process: id, process_index, scheduler };
        let machine = M::boot(&config, &image, &mut Context::new(id, &mut host));
        assertions.pass_to(&mut host);
        let process = &mut self.processes[process_index];
        if process.is_up {
            process.machine = Some(Box::new(machine));
            self.note_start(process_index);
            scheduler.after_step(self, id);
        } else {
            self.show_crashed_step(process_index, Box::new(machine), scheduler);
        }
        self.end_step(process_index, scheduler);
        self.interrupt_at_start(process_index, SeamSide::After, scheduler);
    }

    /// Gives a node that starts another address, if a fault says so and the node has one left.
    fn choose_address(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) {
        if self.network.address_changes.of(node) == AddressChanges::MAX {
            return;
        }
        if let Some(fault) = scheduler.fault_of_class(SocketFault::NewAddress.class(), [node, node])
        {
            self.network.address_changes.add(node);
            self.record_fault_effect(fault);
        }
    }

    /// Starts the process if it should run, unless it is running or a fault keeps it down.
    pub(super) fn start_if_needed(
        &mut self,
        process_index: usize,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if self.processes[process_index].should_run {
            self.start(process_index, scheduler);
        }
    }

    /// Resets the node's processes after a restart of the node. Processes that must be spawned do not run until they
    /// are spawned again.
    pub(super) fn forget_spawned_processes(&mut self, node: NodeId) {
        for process_index in self.processes_of(node) {
            self.processes[process_index].should_run =
                self.processes[process_index].runs_from_start;
        }
    }

    /// Stops a process. Its messages and disk requests that are under way are not affected.
    pub(crate) fn crash(
        &mut self,
        process_index: usize,
        why: CrashCause,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if why == CrashCause::Power {
            self.unpowered.insert(self.processes[process_index].id.node);
            self.drop_unsent(process_index, scheduler);
        }
        if !self.processes[process_index].is_up {
            return;
        }
        self.stop_process(process_index, scheduler);
        scheduler.see(self, &Event::Crashed { process: self.processes[process_index].id, why });
        if why != CrashCause::Power {
            self.notify_others(process_index, scheduler);
        }
    }

    pub(super) fn halt(
        &mut self,
        process_index: usize,
        reason: &'static str,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &self.processes[process_index];
        let (id, life) = (process.id, process.life);
        let was_asked = process.is_asked_to_stop && self.operating_system.is_none();
        self.stop_process(process_index, scheduler);
        scheduler.see(self, &Event::Halted { process: id, reason });
        self.notify_others(process_index, scheduler);
        if was_asked {
            // The fault may already be over.
            self.schedule(PendingAction::EndGrace(process_index, life), Span::ZERO, scheduler);
        }
    }

    /// Asks a state machine to stop. Once it has ended, it stays down until the fault is released.
    pub(crate) fn ask_machine_to_stop(
        &mut self,
        process_index: usize,
        fault: u32,
        grace: Span,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &mut self.processes[process_index];
        if !process.is_up {
            return;
        }
        process.faults_keeping_down.insert(fault);
        process.is_asked_to_stop = true;
        let life = process.life;
        self.record_fault_effect(fault);
        self.schedule(PendingAction::EndGrace(process_index, life), grace, scheduler);
        self.tell_to_stop(process_index, scheduler);
    }

    #[cold]
    fn tell_to_stop(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        let process = &mut self.processes[process_index];
        if process.is_paused() {
            return process.backlog.push_back(QueuedInput::StopRequest);
        }
        self.run_machine(process_index, scheduler, M::on_stop_request);
    }

    /// Kills a machine that has not stopped by itself, and starts its next life if the fault is over.
    #[cold]
    pub(super) fn end_grace(
        &mut self,
        process_index: usize,
        life: u32,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if self.processes[process_index].life == life {
            self.crash(process_index, CrashCause::Crash, scheduler);
            self.start_if_needed(process_index, scheduler);
        }
    }

    fn stop_process(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        // The end of a process also ends its pause. But while the node's computer is suspended, no process starts.
        let suspending: Vec<_> =
            self.suspending_faults(self.processes[process_index].id.node).collect();
        for fault in std::mem::take(&mut self.processes[process_index].faults_keeping_paused) {
            self.record_miss(fault, Miss::Stopped);
        }
        for effect in std::mem::take(&mut self.processes[process_index].remaining_effects) {
            self.discard(process_index, effect);
        }
        let process = &mut self.processes[process_index];
        process.remaining_activities.clear();
        process.is_up = false;
        process.is_asked_to_stop = false;
        process.machine = None;
        process.effect_handling = EffectHandling::Discard;
        process.backlog.clear();
        process.faults_keeping_down.extend(suspending);
        let timer_count = process.timers.len();
        process.timers.clear();
        for timer in 0..timer_count {
            scheduler.cancel_timer(process_index, timer);
        }
        self.drop_waiting_inputs(process_index);
        self.drop_unsent(process_index, scheduler);
        self.break_connections_of(process_index, scheduler);
    }

    fn notify_others(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        let node = self.processes[process_index].id.node;
        for sibling in self.processes_of(node).filter(|sibling| *sibling != process_index) {
            self.notify_exit(process_index, sibling, scheduler);
        }
        self.announce_exit(process_index, scheduler);
    }

    /// Notifies a process that another one of its node has ended. The notification arrives after all notices of the
    /// ended process.
    fn notify_exit(
        &mut self,
        ended_index: usize,
        receiver_index: usize,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Process { id, life, last_notice_arrival, .. } = self.processes[ended_index];
        let delivery = Delivery::new(Input::Exited { part: id.part, life: Life(life) });
        let delay = last_notice_arrival.since(scheduler.now());
        self.schedule_delivery(receiver_index, delivery, delay, scheduler);
    }

    /// Starts a process because another process of its node asked for it.
    pub(super) fn spawn(
        &mut self,
        parent_index: usize,
        id: ProcessId,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if let Some(process_index) = self.process_index(id) {
            // A process that hands its work over may need others for that, although they were asked to stop with it.
            if self.processes[parent_index].is_asked_to_stop && !self.processes[process_index].is_up
            {
                for fault in self.processes[parent_index].faults_keeping_down.clone() {
                    self.processes[process_index].faults_keeping_down.remove(&fault);
                }
            }
            self.processes[process_index].should_run = true;
            self.schedule(PendingAction::Spawn(process_index), Span::ZERO, scheduler);
        }
    }

    /// Kills another process of the same node. The killer is notified whether or not that process was running.
    pub(super) fn kill(
        &mut self,
        killer_index: usize,
        victim: ProcessId,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Some(victim_index) = self.process_index(victim) else { return };
        self.processes[victim_index].should_run = false;
        if self.processes[victim_index].is_up {
            self.crash(victim_index, CrashCause::Killed, scheduler);
        } else {
            self.notify_exit(victim_index, killer_index, scheduler);
        }
    }

    /// Keeps the process down on behalf of `fault`, until `release`. Returns true if the process was running.
    pub(crate) fn keep_down(
        &mut self,
        process_index: usize,
        fault: u32,
        why: CrashCause,
        scheduler: &mut impl Scheduler<M>,
    ) -> bool {
        let was_up = self.processes[process_index].is_up;
        self.crash(process_index, why, scheduler);
        self.processes[process_index].faults_keeping_down.insert(fault);
        was_up
    }

    /// Stops `fault` from keeping the process down. The process starts if no other fault keeps it down.
    pub(crate) fn release(
        &mut self,
        process_index: usize,
        fault: u32,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if self.processes[process_index].faults_keeping_down.remove(&fault) {
            self.start_if_needed(process_index, scheduler);
        }
    }

    /// Plans an interruption of a coming step, in this life or a later one.
    pub(crate) fn plan_interruption(
        &mut self,
        process_index: usize,
        interruption: PlannedInterruption,
    ) {
        self.processes[process_index].planned_interruptions.push_back(interruption);
    }

    /// Cancels the interruptions of `fault` that have not happened yet.
    pub(crate) fn cancel_interruptions(&mut self, process_index: usize, fault: u32) {
        let planned = &mut self.processes[process_index].planned_interruptions;
        remove_first(planned, |interruption| interruption.fault == fault);
    }

    /// Cancels all interruptions that have not happened yet.
    pub(crate) fn cancel_all_interruptions(&mut self, process_index: usize) {
        self.processes[process_index].planned_interruptions.clear();
    }

    /// Pauses a process between two effects, on behalf of `fault`.
    pub(crate) fn pause(
        &mut self,
        process_index: usize,
        fault: u32,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &mut self.processes[process_index];
        process.faults_keeping_paused.push_back(fault);
        if process.faults_keeping_paused.len() == 1 {
            scheduler.see(self, &Event::Paused { process: self.processes[process_index].id });
        }
    }

    /// Ends the pause of `fault`. If no other fault keeps the process paused, it resumes.
    ///
    /// The process first completes the interrupted step, and then receives the inputs that have arrived since, in
    /// order. Any of these effects and inputs can pause or stop it again. The rest then waits for the next resume.
    pub(crate) fn resume(
        &mut self,
        process_index: usize,
        fault: u32,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &mut self.processes[process_index];
        let was_paused = process.is_paused();
        remove_first(&mut process.faults_keeping_paused, |other| *other == fault);
        if !was_paused || process.is_paused() {
            return;
        }
        scheduler.see(self, &Event::Resumed { process: self.processes[process_index].id });
        self.resume_step(process_index, scheduler);
        while !self.processes[process_index].is_paused() {
            match self.processes[process_index].backlog.pop_front() {
                Some(QueuedInput::Delivery(delivery)) => {
                    if let Some(due) = self.wait_for_turn(process_index, delivery, scheduler) {
                        self.deliver(process_index, due, scheduler);
                    }
                }
                Some(QueuedInput::Timer(timer)) => self.fire(process_index, timer, scheduler),
                Some(QueuedInput::StopRequest) => self.tell_to_stop(process_index, scheduler),
                None => break,
            }
        }
        self.wake_program(process_index, scheduler);
    }

    /// Returns true if a fault has reached its seam or a node has lost power, and the run has not handled that yet.
    pub(crate) fn has_pending_faults(&self) -> bool {
        self.reached_seams.len() | self.power_failures.len() != 0
    }

    /// Removes and returns a node that lost power in the middle of a step, with the fault that caused it.
    pub(crate) fn next_power_failure(&mut self) -> Option<(u32, NodeId)> {
        self.power_failures.pop()
    }

    /// Starts the process after a repair of its disk, if it is down and should run.
    ///
    /// A running process is restarted if it could not read the disk when it started, if the disk refused one of its
    /// writes, if it waits for a sync that will fail, or if an error waits for the end of its pause. Such a process
    /// would halt as soon as it received the error. The repair is over by then, so nothing would start it again. If
    /// another process spawned it, that one decides when it starts again.
    pub(crate) fn restart_after_repair(
        &mut self,
        process_index: usize,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Process { id, has_misread_disk, runs_from_start, .. } = self.processes[process_index];
        let volumes = &self.nodes[id.node.index()].volumes;
        let has_error = volumes.iter().any(|volume| volume.has_pending_error(id));
        let would_halt = has_misread_disk
            || has_error
            || self.awaits_failing_sync(process_index)
            || self.processes[process_index].backlog.iter().any(QueuedInput::is_disk_error);
        if runs_from_start && would_halt {
            self.crash(process_index, CrashCause::Crash, scheduler);
        }
        self.start_if_needed(process_index, scheduler);
    }

    fn awaits_failing_sync(&self, process_index: usize) -> bool {
        let Process { id, life, .. } = self.processes[process_index];
        let volumes = &self.nodes[id.node.index()].volumes;
        self.pending_actions.iter().any(|action| {
            let PendingAction::EndSync(sync) = action else { return false };
            let storage = volumes.get(usize::from(sync.volume));
            (sync.process_index, sync.life) == (process_index, life)
                && storage.is_some_and(|storage| storage.will_fail(sync.sync_point))
        })
    }

    /// Ends the effects of all faults on the process, and starts it if it is down.
    pub(crate) fn heal(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        self.processes[process_index].planned_interruptions.clear();
        self.processes[process_index].faults_keeping_down.clear();
        while let Some(&fault) = self.processes[process_index].faults_keeping_paused.front() {
            self.resume(process_index, fault, scheduler);
        }
        // A correct server may take longer to stop than the calm phase allows for service.
        if self.processes[process_index].is_asked_to_stop {
            self.crash(process_index, CrashCause::Crash, scheduler);
        }
        self.restart_after_repair(process_index, scheduler);
    }

    /// Takes a shared disk off the network on behalf of `fault`.
    pub(crate) fn keep_disk_down(&mut self, node: NodeId, fault: u32) {
        if node.0 >= self.computer_count {
            self.nodes[node.index()].faults_keeping_disk_down.insert(fault);
        }
    }

    /// Stops `fault` from keeping the disk off the network.
    pub(crate) fn release_disk(&mut self, node: NodeId, fault: u32) {
        self.nodes[node.index()].faults_keeping_disk_down.remove(&fault);
    }

    /// Returns true if no fault keeps the shared disk off the network.
    pub(crate) fn is_disk_up(&self, node: NodeId) -> bool {
        self.nodes.get(node.index()).is_some_and(|node| node.faults_keeping_disk_down.is_empty())
    }

    /// Ends the effects of all faults that keep the disk off the network.
    pub(crate) fn heal_disk(&mut self, node: NodeId) {
        self.nodes[node.index()].faults_keeping_disk_down.clear();
    }

    /// Sets the node's watchdog to go off after this time, unless it is set again before. `None` disables it.
    pub(super) fn set_watchdog(
        &mut self,
        node: NodeId,
        after: Option<Span>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        self.disable_watchdog(node);
        let state = &mut self.nodes[node.index()];
        if let Some(after) = after {
            let generation = state.watchdog_generation;
            let after = state.clocks.clock.true_span(after);
            state.watchdog_due = Some(scheduler.now().after(after));
            scheduler.schedule_watchdog(node, generation, after);
        }
    }

    /// Handles the expiry of the node's watchdog, unless it was set again since. All processes stop, even paused ones,
    /// and start again if no fault keeps them down.
    pub(crate) fn expire_watchdog(
        &mut self,
        node: NodeId,
        generation: u16,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if self.nodes[node.index()].watchdog_generation != generation {
            return;
        }
        self.disable_watchdog(node);
        self.forget_spawned_processes(node);
        for process_index in self.processes_of(node) {
            self.crash(process_index, CrashCause::Watchdog, scheduler);
        }
        for process_index in self.processes_of(node) {
            self.start_if_needed(process_index, scheduler);
        }
    }
}
