//! Schedules and carries out pending actions: calls, replies, notices and disk results arrive, and syncs end.
//! Also fires timers.

use super::disks::ProcessLife;
use super::{
    BACKLOG_LIMIT, Cluster, DelaySelector, Delivery, LocalSync, PendingAction, Process,
    QueuedInput, Scheduler,
};
use crate::cluster::event::{Client, DiskResult, DropCause, Event};
use crate::scenario::SeamSide;
use interregnum_core::{CallId, DiskOutcome, Input, Machine, ProcessId, Span};

/// A reply that has reached its client, for the workload to process.
pub(crate) struct ArrivedReply<M: Machine> {
    pub(crate) client: Client,
    pub(crate) id: CallId,
    pub(crate) reply: M::Reply,
}

impl<M: Machine> ArrivedReply<M> {
    pub(crate) const fn to_event(&self) -> Event<'_, M> {
        Event::Answered { client: self.client, id: self.id, reply: &self.reply }
    }
}

impl<M: Machine> Cluster<M> {
    #[inline(always)]
    pub(super) fn schedule(
        &mut self,
        action: PendingAction<M>,
        after: Span,
        scheduler: &mut impl Scheduler<M>,
    ) {
        scheduler.schedule_action(self.pending_actions.insert(action), after);
    }

    pub(super) fn schedule_delivery(
        &mut self,
        receiver_index: usize,
        delivery: Delivery<M>,
        after: Span,
        scheduler: &mut impl Scheduler<M>,
    ) {
        self.schedule(PendingAction::Delivery { receiver_index, delivery }, after, scheduler);
    }

    /// Returns true if the action is an answer to a client.
    pub(crate) fn is_answer(&self, key: u32) -> bool {
        matches!(self.pending_actions.get(key), Some(PendingAction::Reply { .. }))
    }

    /// Carries out the pending action with this key. An answer to a client is returned without showing the event,
    /// because the workload first decides whether it completes a request.
    #[inline(always)]
    pub(crate) fn carry_out(
        &mut self,
        key: u32,
        scheduler: &mut impl Scheduler<M>,
    ) -> Option<ArrivedReply<M>> {
        // The action is missing if a damaged recording completes the same disk operation twice.
        self.pending_actions.get(key)?;
        match self.pending_actions.take(key) {
            PendingAction::Delivery { receiver_index, delivery } => {
                self.deliver_or_queue(receiver_index, delivery, scheduler)
            }
            PendingAction::Reply { client, id, reply, cause } => {
                scheduler.set_cause(cause);
                return Some(ArrivedReply { client, id, reply });
            }
            PendingAction::EndSync(sync) => self.complete_sync(sync, scheduler),
            PendingAction::SharedDisk(request) => self.handle_disk_request(request, scheduler),
            PendingAction::Spawn(process_index) => self.start_if_needed(process_index, scheduler),
            PendingAction::Boot(process_index) => self.boot(process_index, scheduler),
            PendingAction::NoticeBreak(ends) => self.notice_break(ends, scheduler),
            PendingAction::Reconnect(ends) => self.reconnect(ends, scheduler),
            PendingAction::Kernel(step) => self.wake_kernel(step, scheduler),
            PendingAction::EndGrace(index, life) => self.end_grace(index, life, scheduler),
            PendingAction::EndInput(node) => self.end_input(node, scheduler),
            PendingAction::LookAtLinks(node) => self.look_at_links(node, scheduler),
            PendingAction::EndDelay(key) => {
                self.release_delayed(DelaySelector::SlowAction(key), scheduler)
            }
        }
        None
    }

    /// Ends a sync on a node's own disk, and hands its result to the process.
    #[inline(never)]
    pub(super) fn complete_sync(&mut self, sync: LocalSync<M>, scheduler: &mut impl Scheduler<M>) {
        let LocalSync { process_index, life, volume, sync_point, ticket } = sync;
        if self.interrupt_at_sync(process_index, life, &ticket, SeamSide::Before, scheduler) {
            return;
        }
        let disk = self.processes[process_index].id.node;
        let (outcome, cause) = self.end_sync(
            ProcessLife { process_index, life },
            disk,
            volume,
            sync_point,
            &ticket,
            scheduler,
        );
        self.interrupt_at_sync(process_index, life, &ticket, SeamSide::After, scheduler);
        let process = &self.processes[process_index];
        // This fast path saves 2.5 % of the instructions of steady `paxos`.
        if self.can_receive(process) && process.life == life {
            scheduler.set_cause(cause);
            let event =
                Event::DiskDone { process: process.id, ticket: &ticket, end: result_of(&outcome) };
            scheduler.see_frequent(self, &event);
            return self.step(process_index, Input::Disk { ticket, outcome }, scheduler);
        }
        let input = Input::Disk { ticket, outcome };
        self.deliver_or_queue(process_index, Delivery::for_life(life, input, cause), scheduler);
    }

    /// Returns true if the process receives any input at once: it runs, and no fault may delay or interrupt it.
    pub(super) fn can_receive(&self, process: &Process<M>) -> bool {
        process.is_up
            && !process.is_paused()
            && self.seam_watches.is_empty()
            && !self.input_queues.is_in_use
            && self.connections.is_none()
    }

    /// Hands an input to its process, or keeps it until the end of a pause. If the process is down, the input is lost.
    pub(super) fn deliver_or_queue(
        &mut self,
        process_index: usize,
        mut delivery: Delivery<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if let Input::Message { from, .. } = &delivery.input {
            let ends = self.process_index(*from).map(|sender_index| [sender_index, process_index]);
            if self.record_loss_if_cut(from.node, self.processes[process_index].id.node)
                || ends.is_some_and(|ends| self.is_on_broken_connection(ends, delivery.id))
            {
                return self.drop_delivery(process_index, &delivery, DropCause::Cut, scheduler);
            }
        }
        if !self.processes[process_index].is_up {
            return self.drop_delivery(process_index, &delivery, DropCause::Down, scheduler);
        }
        if self.input_queues.is_in_use {
            let Some(due) = self.wait_for_turn(process_index, delivery, scheduler) else { return };
            delivery = due;
        }
        let is_packet = matches!(delivery.input, Input::Message { .. }) && delivery.life.is_none();
        let is_for_kernel = is_packet && self.runs_only_kernel(process_index);
        let process = &mut self.processes[process_index];
        if let Some(&fault) = process.faults_keeping_paused.front() {
            if is_for_kernel {
                self.record_fault_effect(fault);
                return self.deliver(process_index, delivery, scheduler);
            }
            // Disk results and timers are kept however long the pause lasts, because they arrive only once.
            if delivery.is_from_network() && process.backlog.len() >= BACKLOG_LIMIT {
                return self.drop_delivery(process_index, &delivery, DropCause::Backlog, scheduler);
            }
            process.backlog.push_back(QueuedInput::Delivery(delivery));
            return self.record_fault_effect(fault);
        }
        self.deliver(process_index, delivery, scheduler);
    }

    /// Drops an input that cannot reach its process. Only lost messages are shown to the scheduler.
    pub(super) fn drop_delivery(
        &mut self,
        process_index: usize,
        delivery: &Delivery<M>,
        why: DropCause,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if let Input::Message { from, message } = &delivery.input {
            let id = delivery.id;
            let to = self.processes[process_index].id;
            scheduler.see(self, &Event::Dropped { id, from: *from, to, message, why });
            if why == DropCause::Down {
                self.refuse(process_index, *from, message, scheduler);
            }
            if let Some(sender_index) = self.process_index(*from) {
                self.break_connection([sender_index, process_index], id, scheduler);
            }
        }
    }

    /// Passes the input to the process. Does nothing if the input was meant for an earlier life.
    pub(super) fn deliver(
        &mut self,
        process_index: usize,
        delivery: Delivery<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &self.processes[process_index];
        if delivery.life.is_some_and(|life| life != process.life) {
            return;
        }
        if let (Some(connections), Input::Disk { .. }) = (&mut self.connections, &delivery.input) {
            connections.starting.remove(&process_index);
        }
        let event = delivery.event_at(process.id);
        let seam = if self.seam_watches.is_empty() { None } else { scheduler.seam_at(&event) };
        if seam.is_some()
            && let Some(interruption) =
                self.reach_seam(process_index, SeamSide::Before, &[seam], None, scheduler.now())
        {
            self.interrupt(process_index, interruption, scheduler);
            // A paused process receives this input first when it resumes.
            let process = &mut self.processes[process_index];
            return match process.is_up {
                true => process.backlog.push_front(QueuedInput::Delivery(delivery)),
                false => self.drop_delivery(process_index, &delivery, DropCause::Down, scheduler),
            };
        }
        scheduler.set_cause(delivery.cause);
        scheduler.see(self, &event);
        if seam.is_some()
            && let Some(interruption) =
                self.reach_seam(process_index, SeamSide::After, &[seam], None, scheduler.now())
        {
            self.plan_interruption(process_index, interruption);
        }
        self.step(process_index, delivery.input, scheduler);
    }

    /// Fires a timer if it is still armed. If the process is paused, the timer fires after the pause.
    pub(crate) fn fire(
        &mut self,
        process_index: usize,
        timer_index: usize,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &self.processes[process_index];
        if !process.is_up {
            return;
        }
        if let Some(&fault) = process.faults_keeping_paused.front() {
            self.record_fault_effect(fault);
            if !self.runs_only_kernel(process_index) {
                let backlog = &mut self.processes[process_index].backlog;
                return backlog.push_back(QueuedInput::Timer(timer_index));
            }
        }
        let process = &mut self.processes[process_index];
        let known_timer = process.timers.get_mut(timer_index).filter(|known| known.is_armed);
        let Some(known_timer) = known_timer else { return };
        known_timer.is_armed = false;
        let id = process.id;
        let timer = known_timer.timer.clone();
        scheduler.see_frequent(self, &Event::Fired { process: id, timer: &timer });
        self.step(process_index, Input::Timer(timer), scheduler);
    }
}

impl<M: Machine> Delivery<M> {
    pub(super) const fn is_from_network(&self) -> bool {
        matches!(self.input, Input::Message { .. } | Input::Call { .. })
    }

    /// Returns the event that the input causes when it reaches `to`.
    fn event_at(&self, to: ProcessId) -> Event<'_, M> {
        match &self.input {
            Input::Message { from, message } => {
                Event::Delivered { id: self.id, from: *from, to, message }
            }
            Input::Call { id, call } => Event::Called { process: to, id: *id, call },
            Input::Notice { from, notice } => Event::Noticed { from: *from, to, notice },
            Input::Exited { part, life } => {
                Event::ToldExit { process: to, exited: *part, life: *life }
            }
            Input::Timer(timer) => Event::Fired { process: to, timer },
            Input::Disk { ticket, outcome } => {
                Event::DiskDone { process: to, ticket, end: result_of(outcome) }
            }
        }
    }
}

fn result_of<R>(outcome: &DiskOutcome<R>) -> DiskResult {
    match outcome {
        DiskOutcome::Synced => DiskResult::Synced,
        DiskOutcome::Read(_) => DiskResult::Read,
        DiskOutcome::Failed(error) => DiskResult::Failed(*error),
    }
}
