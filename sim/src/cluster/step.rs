//! The steps of processes. The effects of a step are carried out in order, as soon as the machine emits them.

use super::disk_content::{ChangeKind, DiskChange, StoredRecord};
use super::lifecycle::Interruption;
use super::slab::fill;
use super::{
    Cluster, Delivery, Driver, KnownTimer, Payload, PendingAction, Process, QueuedInput,
    SendOutcome, StepHost, to_u32,
};
use crate::cluster::seen::{Client, Event};
use interregnum_core::{
    CallId, Context, DiskPlace, Effect, Input, Machine, NodePart, ProcessId, Span, Volume, Window,
};
use std::sync::Arc;

/// The handling of the effects of a process's current step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EffectHandling {
    /// Effects are carried out.
    Perform,
    /// Effects are carried out, but a fault may interrupt the step. The value is the number of effects so far.
    Interruptible(usize),
    /// The process was paused. Effects are kept until it resumes.
    Defer,
    /// The process has stopped. Effects are discarded.
    Discard,
}

impl<M: Machine> Process<M> {
    /// Returns true if the process has stopped in its present step, or will stop if that step has another effect.
    pub(super) fn may_have_stopped(&self) -> bool {
        let EffectHandling::Interruptible(effect_count) = self.effect_handling else {
            return self.effect_handling == EffectHandling::Discard;
        };
        let mut planned = self.planned_interruptions.iter();
        planned.any(|next| next.kind != Interruption::Pause && next.after_effects <= effect_count)
    }

    /// Prepares the handling of effects. Steps that no fault may interrupt take a faster path.
    /// Returns true for such a step.
    #[inline(always)]
    fn begin_step(&mut self, no_seam_is_watched: bool) -> bool {
        if no_seam_is_watched && self.planned_interruptions.is_empty() {
            self.effect_handling = EffectHandling::Perform;
            return true;
        }
        std::hint::cold_path();
        self.effect_handling = EffectHandling::Interruptible(0);
        false
    }
}

impl<M: Machine> Cluster<M> {
    /// Hands `input` to the process and carries out the effects of its step. This is inlined, so that the input is not
    /// copied once more.
    #[inline(always)]
    pub(super) fn step(
        &mut self,
        process_index: usize,
        input: Input<M>,
        driver: &mut impl Driver<M>,
    ) {
        let process = &mut self.processes[process_index];
        let is_uninterruptible = process.begin_step(self.seam_watches.is_empty());
        // During the step, the machine is outside the cluster. It returns there only if no effect has stopped the
        // process.
        let Some(mut machine) = process.machine.take() else { return };
        let config = process.spare_config.take().unwrap_or_else(|| Arc::clone(&process.config));
        let id = process.id;
        let mut host =
            StepHost { cluster: self, process: id, process_index, is_uninterruptible, driver };
        machine.step(&config, input, &mut Context::new(id, &mut host));
        let is_uninterruptible = host.is_uninterruptible;
        let process = &mut self.processes[process_index];
        if process.is_up {
            fill(&mut process.machine, machine);
            fill(&mut process.spare_config, config);
            driver.after_step(self, id);
        }
        if !is_uninterruptible {
            self.end_step(process_index, driver);
        }
    }

    /// Returns true if no fault may interrupt the step.
    pub(super) fn begin_step(&mut self, process_index: usize) -> bool {
        self.processes[process_index].begin_step(self.seam_watches.is_empty())
    }

    /// Continues with the effects of an interrupted step. Faults can interrupt the step once more.
    pub(super) fn resume_step(&mut self, process_index: usize, driver: &mut impl Driver<M>) {
        let rest = std::mem::take(&mut self.processes[process_index].remaining_effects);
        self.begin_step(process_index);
        for effect in rest {
            if self.is_uninterruptible(process_index) {
                self.perform(process_index, effect, driver);
            } else {
                self.emit_interruptible(process_index, effect, driver);
            }
        }
    }

    /// Returns true if no fault may interrupt the current step of the process.
    #[inline(always)]
    pub(super) fn is_uninterruptible(&self, process_index: usize) -> bool {
        self.processes[process_index].effect_handling == EffectHandling::Perform
    }

    /// Carries out an effect.
    #[inline(never)]
    pub(super) fn perform(
        &mut self,
        process_index: usize,
        effect: Effect<M>,
        driver: &mut impl Driver<M>,
    ) {
        let process = self.processes[process_index].id;
        match effect {
            Effect::Send { to, message } => {
                if let Some(envelope) = self.send((process_index, process), to, &message, driver) {
                    self.put_in_flight(envelope, message, driver);
                }
            }
            Effect::Arm { timer, window } => self.arm_timer(process_index, timer, window, driver),
            Effect::Cancel(timer) => self.disarm_timer(process_index, &timer, driver),
            Effect::Read { at, ticket } => match at.volume {
                Volume::Local(volume) => {
                    self.read_local(process_index, volume, at.slot, ticket, driver)
                }
                Volume::Shared(disk) => {
                    self.read_shared(process_index, disk, at.slot, ticket, driver)
                }
            },
            Effect::Write { at, records } => {
                for (nth, record) in (0..).zip(records.into_vec()) {
                    let at = at.offset(nth);
                    driver.see(self, &Event::Written { process, at, record: &record });
                    self.write(process_index, at, record, driver);
                }
            }
            Effect::Erase { volume, slots } => {
                let change = DiskChange::new(process, ChangeKind::Erase(slots));
                self.submit_change(process_index, volume, change, driver);
            }
            Effect::Sync { volume, ticket } => {
                self.begin_sync(process_index, volume, ticket, driver)
            }
            Effect::Reply { call, reply } => self.send_reply(process_index, call, reply, driver),
            Effect::Notify { to, notice } => self.send_notice(process_index, to, notice, driver),
            Effect::Spawn(part) => self.spawn(ProcessId { node: process.node, part }, driver),
            Effect::Kill(part) => {
                self.kill(process_index, ProcessId { node: process.node, part }, driver);
            }
            Effect::Watchdog(after) => self.set_watchdog(process.node, after, driver),
            Effect::Fact(fact) => {
                if let Some(fact) = self.apply_fact_bug(fact) {
                    driver.see(self, &Event::Fact { process, fact: &fact });
                }
            }
            Effect::Probe(name) => driver.see(self, &Event::Probe { process, name }),
            Effect::Halt(reason) => self.halt(process_index, reason, driver),
        }
    }

    #[inline(never)]
    pub(super) fn write(
        &mut self,
        process_index: usize,
        at: DiskPlace,
        record: M::Record,
        driver: &mut impl Driver<M>,
    ) {
        let by = self.processes[process_index].id;
        let kind = ChangeKind::Write(StoredRecord { home: at, record });
        let change = DiskChange { by, cause: driver.latest_mark(), kind };
        self.submit_change(process_index, at.volume, change, driver);
    }

    #[inline(always)]
    pub(super) fn send_notice(
        &mut self,
        process_index: usize,
        to: NodePart,
        notice: M::Notice,
        driver: &mut impl Driver<M>,
    ) {
        let process = self.processes[process_index].id;
        driver.see_frequent(self, &Event::Notified { from: process, to, notice: &notice });
        let receiver_index = self.process_index(ProcessId { node: process.node, part: to });
        let Some(receiver_index) = receiver_index.filter(|_| !self.apply_notice_bug()) else {
            return;
        };
        let ends = (self.endpoint(process_index), self.endpoint(receiver_index));
        if let SendOutcome::Arrives { after, .. } = driver.decide_notice_delivery(self, ends) {
            let last_notice_arrival = &mut self.processes[process_index].last_notice_arrival;
            *last_notice_arrival = driver.now().after(after).max(*last_notice_arrival);
            let (from, receiver_index) = (process.part, to_u32(receiver_index));
            let (key, place) = self.pending_actions.vacant_place();
            let mut delivery = Delivery::new(Input::Notice { from, notice });
            delivery.cause = driver.latest_mark();
            fill(place, PendingAction::Delivery { receiver_index, delivery });
            driver.schedule_action(key, after);
        }
    }

    #[inline(always)]
    pub(super) fn schedule(
        &mut self,
        action: PendingAction<M>,
        after: Span,
        driver: &mut impl Driver<M>,
    ) {
        let key = self.pending_actions.insert(action);
        driver.schedule_action(key, after);
    }

    pub(super) fn arm_timer(
        &mut self,
        process_index: usize,
        timer: M::Timer,
        window: Window,
        driver: &mut impl Driver<M>,
    ) {
        let window = self.apply_timer_bug(window);
        let process = &mut self.processes[process_index];
        let clocks = &self.nodes[process.id.node.index()].clocks;
        let (clock, rate_fault) = (&clocks.clock, clocks.rate_fault());
        let window = Window { min: clock.true_span(window.min), max: clock.true_span(window.max) };
        let timers = &mut process.timers;
        let timer_index = timers.iter().position(|known| known.timer == timer);
        // Reuse the place of a timer that has fired or was cancelled.
        let timer_index = timer_index.or_else(|| timers.iter().position(|known| !known.is_armed));
        let timer_index = timer_index.unwrap_or(timers.len());
        let armed_timer = KnownTimer { timer, is_armed: true };
        if let Some(known) = timers.get_mut(timer_index) {
            *known = armed_timer;
        } else {
            timers.push(armed_timer);
        }
        // Arming the timer again cancels its expiry that waits for the end of a pause.
        let is_old_expiry = |input: &QueuedInput<M>| matches!(input, QueuedInput::Timer(due) if *due == timer_index);
        if !process.backlog.is_empty() {
            process.backlog.retain(|input| !is_old_expiry(input));
        }
        driver.schedule_timer(process_index, timer_index, window);
        if let Some(fault) = rate_fault {
            self.record_fault_effect(fault);
        }
    }

    /// Returns the armed timers of a process, each with its index.
    pub(crate) fn armed_timers(
        &self,
        process_index: usize,
    ) -> impl Iterator<Item = (usize, &M::Timer)> {
        let timers = self.processes[process_index].timers.iter().enumerate();
        timers.filter(|(_, known)| known.is_armed).map(|(index, known)| (index, &known.timer))
    }

    fn disarm_timer(
        &mut self,
        process_index: usize,
        timer: &M::Timer,
        driver: &mut impl Driver<M>,
    ) {
        let timers = &mut self.processes[process_index].timers;
        if let Some(timer_index) = timers.iter().position(|known| known.timer == *timer) {
            timers[timer_index].is_armed = false;
            driver.cancel_timer(process_index, timer_index);
        }
    }

    #[inline(always)]
    fn submit_change(
        &mut self,
        process_index: usize,
        volume: Volume,
        change: DiskChange<M::Record>,
        driver: &mut impl Driver<M>,
    ) {
        match volume {
            Volume::Local(volume) => {
                let node = self.processes[process_index].id.node;
                self.accept_change(node, volume, change, driver);
            }
            Volume::Shared(disk) => self.change_shared(process_index, disk, change, driver),
        }
    }

    #[inline(always)]
    pub(super) fn begin_sync(
        &mut self,
        process_index: usize,
        volume: Volume,
        ticket: M::Ticket,
        driver: &mut impl Driver<M>,
    ) {
        match volume {
            Volume::Local(volume) => {
                let node = self.processes[process_index].id.node;
                let life = self.apply_local_sync_bug(process_index, volume, &ticket, driver);
                let sync_point = self.nodes[node.index()].volume(volume).sync_point();
                let after = driver.sync_duration(node);
                let (key, place) = self.pending_actions.vacant_place();
                fill(
                    place,
                    PendingAction::EndSync { process_index, life, volume, sync_point, ticket },
                );
                self.schedule_from_disk(node, node, key, after, driver);
            }
            Volume::Shared(disk) => self.sync_shared(process_index, disk, ticket, driver),
        }
    }

    fn send_reply(
        &mut self,
        process_index: usize,
        id: CallId,
        reply: M::Reply,
        driver: &mut impl Driver<M>,
    ) {
        let process = self.processes[process_index].id;
        driver.see_frequent(self, &Event::Replied { process, id, reply: &reply });
        let Some(client) = client_of(id).filter(|client| client.0 < self.client_count) else {
            return;
        };
        let (from, to) = (self.endpoint(process_index), self.client_endpoint(client));
        if let SendOutcome::Arrives { after, .. } =
            driver.decide_delivery(self, from, to, Payload::Reply)
        {
            let (key, place) = self.pending_actions.vacant_place();
            fill(place, PendingAction::Reply { client, id, reply, cause: driver.latest_mark() });
            driver.schedule_action(key, after);
        }
    }
}

/// Returns the client that made a call.
pub(crate) fn client_of(id: CallId) -> Option<Client> {
    u32::try_from(id.0 >> 32).ok().map(Client)
}

/// Returns the id of a client's `nth` call.
pub(crate) const fn call_id(client: Client, nth: u32) -> CallId {
    CallId((client.0 as u64) << 32 | nth as u64)
}
