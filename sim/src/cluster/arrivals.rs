//! Carries out pending actions: calls, replies, notices and disk results arrive, and syncs end. Also fires timers.

use super::disks::sync_outcome;
use super::storage::SyncPoint;
use super::{
    BACKLOG_LIMIT, Cluster, DelaySelector, Delivery, Driver, PendingAction, Process, QueuedInput,
};
use crate::cluster::seen::{Client, DiskResult, DropCause, Event};
use crate::scenario::SeamSide;
use interregnum_core::{CallId, DiskOutcome, Input, Machine, ProcessId};

/// A reply that has reached its client, for the workload to process.
pub(crate) struct ArrivedReply<M: Machine> {
    pub(crate) client: Client,
    pub(crate) id: CallId,
    pub(crate) reply: M::Reply,
}

impl<M: Machine> ArrivedReply<M> {
    /// Returns the event that checks see.
    pub(crate) const fn to_event(&self) -> Event<'_, M> {
        Event::Answered { client: self.client, id: self.id, reply: &self.reply }
    }
}

impl<M: Machine> Cluster<M> {
    /// Returns true if the action is an answer to a client.
    pub(crate) fn is_answer(&self, key: u32) -> bool {
        matches!(self.pending_actions.get(key), Some(PendingAction::Reply { .. }))
    }

    /// Carries out the pending action with this key. An answer to a client is returned without showing the event,
    /// because the workload first decides whether it completes a request.
    ///
    /// Actions are large, so each kind is inspected in its place, and only its content is moved.
    #[inline(always)]
    pub(crate) fn carry_out(
        &mut self,
        key: u32,
        driver: &mut impl Driver<M>,
    ) -> Option<ArrivedReply<M>> {
        // The action is missing if a damaged recording completes the same disk operation twice.
        match self.pending_actions.get(key)? {
            PendingAction::Delivery { .. } => self.carry_out_delivery(key, driver),
            PendingAction::EndSync { .. } => self.carry_out_sync(key, driver),
            PendingAction::SharedDisk(_) => self.handle_disk_request(key, driver),
            PendingAction::Reply { .. } => match self.pending_actions.take(key) {
                PendingAction::Reply { client, id, reply, cause } => {
                    driver.set_cause(cause);
                    return Some(ArrivedReply { client, id, reply });
                }
                other => wrong_kind(other),
            },
            _ => self.carry_out_rare(key, driver),
        }
        None
    }

    #[inline(never)]
    fn carry_out_delivery(&mut self, key: u32, driver: &mut impl Driver<M>) {
        let Some(PendingAction::Delivery { receiver_index, delivery }) =
            self.pending_actions.get(key)
        else {
            changed_kind()
        };
        let process_index = *receiver_index as usize;
        let process = &self.processes[process_index];
        // A message is an action only after it has waited for a busy node. Its link may be cut by now.
        let is_message = matches!(delivery.input, Input::Message { .. });
        if is_message || !self.can_receive(process) || !delivery.is_for(process.life) {
            let PendingAction::Delivery { delivery, .. } = self.pending_actions.take(key) else {
                changed_kind()
            };
            return self.deliver_or_queue(process_index, delivery, driver);
        }
        driver.set_cause(delivery.cause);
        driver.see_frequent(self, &delivery.event_at(process.id));
        let input = match self.pending_actions.take(key) {
            PendingAction::Delivery { delivery, .. } => delivery.input,
            other => wrong_kind(other),
        };
        self.step(process_index, input, driver);
    }

    /// Returns true if the process receives any input at once: it runs, and no fault may delay or interrupt it.
    #[inline(always)]
    pub(super) fn can_receive(&self, process: &Process<M>) -> bool {
        process.is_up
            && !process.is_paused()
            && self.seam_watches.is_empty()
            && self.loaded_nodes.is_empty()
    }

    #[inline(never)]
    fn carry_out_sync(&mut self, key: u32, driver: &mut impl Driver<M>) {
        let (process_index, life, volume, sync_point, ticket) = match self.pending_actions.take(key)
        {
            PendingAction::EndSync { process_index, life, volume, sync_point, ticket } => {
                (process_index, life, volume, sync_point, ticket)
            }
            other => wrong_kind(other),
        };
        let process = &self.processes[process_index];
        if !self.can_receive(process) || process.life != life {
            let sync = (volume, sync_point, ticket);
            return self.carry_out_sync_checked((process_index, life), sync, driver);
        }
        let id = process.id;
        let (error, cause) =
            self.end_sync((process_index, life), id.node, volume, sync_point, driver);
        driver.set_cause(cause);
        let end = error.map_or(DiskResult::Synced, DiskResult::Failed);
        driver.see_frequent(self, &Event::DiskDone { process: id, ticket: &ticket, end });
        self.step(process_index, Input::Disk { ticket, outcome: sync_outcome(error) }, driver);
    }

    /// Ends a sync that a fault may interrupt, or whose result its process may not be able to receive at once.
    #[cold]
    fn carry_out_sync_checked(
        &mut self,
        (process_index, life): (usize, u32),
        (volume, sync_point, ticket): (u8, SyncPoint, M::Ticket),
        driver: &mut impl Driver<M>,
    ) {
        if self.interrupt_at_sync(process_index, life, SeamSide::Before, driver) {
            return;
        }
        let disk = self.processes[process_index].id.node;
        let (error, cause) = self.end_sync((process_index, life), disk, volume, sync_point, driver);
        self.interrupt_at_sync(process_index, life, SeamSide::After, driver);
        let input = Input::Disk { ticket, outcome: sync_outcome(error) };
        self.deliver_or_queue(process_index, Delivery::for_life(life, input, cause), driver);
    }

    #[cold]
    fn carry_out_rare(&mut self, key: u32, driver: &mut impl Driver<M>) {
        match self.pending_actions.take(key) {
            PendingAction::Spawn(process_index) => self.start_if_needed(process_index, driver),
            PendingAction::EndDelay(key) => {
                self.release_delayed(DelaySelector::SlowAction(key), driver)
            }
            PendingAction::Boot(process_index) => self.boot(process_index, driver),
            _ => changed_kind(),
        }
    }

    /// Hands an input to its process, or keeps it until the end of a pause. If the process is down, the input is lost.
    pub(super) fn deliver_or_queue(
        &mut self,
        process_index: usize,
        mut delivery: Delivery<M>,
        driver: &mut impl Driver<M>,
    ) {
        if let Input::Message { from, .. } = &delivery.input {
            let (from, to) = (from.node, self.processes[process_index].id.node);
            if self.record_loss_if_cut(from, to) {
                return self.drop_delivery(process_index, &delivery, DropCause::Cut, driver);
            }
        }
        if !self.processes[process_index].is_up {
            return self.drop_delivery(process_index, &delivery, DropCause::Down, driver);
        }
        if !self.loaded_nodes.is_empty() {
            let Some(due) = self.wait_for_turn(process_index, delivery, driver) else { return };
            delivery = due;
        }
        let process = &mut self.processes[process_index];
        if let Some(&fault) = process.faults_keeping_paused.front() {
            // Disk results and timers are kept however long the pause lasts, because they arrive only once.
            let is_from_network =
                matches!(delivery.input, Input::Message { .. } | Input::Call { .. });
            if is_from_network && process.backlog.len() >= BACKLOG_LIMIT {
                return self.drop_delivery(process_index, &delivery, DropCause::Backlog, driver);
            }
            process.backlog.push_back(QueuedInput::Delivery(delivery));
            return self.record_fault_effect(fault);
        }
        self.deliver(process_index, delivery, driver);
    }

    /// Drops an input that cannot reach its process. Only lost messages are shown to the driver.
    pub(super) fn drop_delivery(
        &mut self,
        process_index: usize,
        delivery: &Delivery<M>,
        why: DropCause,
        driver: &mut impl Driver<M>,
    ) {
        if let Input::Message { from, message } = &delivery.input {
            let (id, to) = (delivery.id, self.processes[process_index].id);
            driver.see(self, &Event::Dropped { id, from: *from, to, message, why });
        }
    }

    /// Passes the input to the process. Does nothing if the input was meant for an earlier life.
    pub(super) fn deliver(
        &mut self,
        process_index: usize,
        delivery: Delivery<M>,
        driver: &mut impl Driver<M>,
    ) {
        let process = &self.processes[process_index];
        if !delivery.is_for(process.life) {
            return;
        }
        let event = delivery.event_at(process.id);
        let seam = if self.seam_watches.is_empty() { None } else { driver.seam_at(&event) };
        if self.interrupt_before(process_index, seam, driver) {
            return self.queue_or_drop(process_index, delivery, driver);
        }
        driver.set_cause(delivery.cause);
        driver.see(self, &event);
        self.plan_interruption_after(process_index, seam);
        self.step(process_index, delivery.input, driver);
    }

    /// Fires a timer if it is still armed. If the process is paused, the timer fires after the pause.
    pub(crate) fn fire(
        &mut self,
        process_index: usize,
        timer_index: usize,
        driver: &mut impl Driver<M>,
    ) {
        let process = &mut self.processes[process_index];
        if !process.is_up {
            return;
        }
        if let Some(&fault) = process.faults_keeping_paused.front() {
            process.backlog.push_back(QueuedInput::Timer(timer_index));
            return self.record_fault_effect(fault);
        }
        let known_timer = process.timers.get_mut(timer_index).filter(|known| known.is_armed);
        let Some(known_timer) = known_timer else { return };
        known_timer.is_armed = false;
        let (id, timer) = (process.id, known_timer.timer.clone());
        driver.see_frequent(self, &Event::Fired { process: id, timer: &timer });
        self.step(process_index, Input::Timer(timer), driver);
    }
}

impl<M: Machine> Delivery<M> {
    /// Returns true if this life of the process may receive the input.
    fn is_for(&self, life: u32) -> bool {
        self.life.is_none_or(|required| required == life)
    }

    /// Returns the event that the input causes when it reaches `to`.
    #[inline(always)]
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

/// Panics, because an action is not of the kind that [`Cluster::carry_out`] has just seen.
#[cold]
pub(super) fn changed_kind() -> ! {
    unreachable!("an action has changed its kind")
}

/// Calls [`changed_kind`] without dropping the action. To drop it, the caller would have to copy every action to its
/// stack as a whole.
#[inline(always)]
fn wrong_kind<M: Machine>(action: PendingAction<M>) -> ! {
    std::mem::forget(action);
    changed_kind()
}

fn result_of<R>(outcome: &DiskOutcome<R>) -> DiskResult {
    match outcome {
        DiskOutcome::Synced => DiskResult::Synced,
        DiskOutcome::Read(_) => DiskResult::Read,
        DiskOutcome::Failed(error) => DiskResult::Failed(*error),
    }
}
