//! The steps of processes. The effects of a step are carried out in order, as soon as the machine emits them.

use super::disk_content::{ChangeKind, DiskChange, StoredRecord};
use super::library_assertions::LibraryAssertions;
use super::process::EffectHandling;
use super::seams::StepProgress;
use super::shared_disks::RequestKind;
use super::slab::fill;
use super::step_host::StepHost;
use super::{
    Cluster, Delivery, KnownTimer, LocalSync, Payload, PendingAction, QueuedInput, Scheduler,
    SendOutcome,
};
use crate::cluster::event::{Client, Event};
use interregnum_core::{
    Activity, CallId, Context, DiskPlace, Effect, Input, Machine, NodePart, ProcessId, RecordRange,
    Volume, Window,
};
use std::sync::Arc;

impl<M: Machine> Cluster<M> {
    /// Hands `input` to the process and carries out the effects of its step.
    #[inline(always)]
    pub(super) fn step(
        &mut self,
        process_index: usize,
        input: Input<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        self.run_machine(process_index, scheduler, |machine, config, cx| {
            machine.step(config, input, cx)
        });
    }

    #[inline(always)]
    pub(super) fn run_machine(
        &mut self,
        process_index: usize,
        scheduler: &mut impl Scheduler<M>,
        step: impl FnOnce(&mut M, &M::Config, &mut Context<'_, M>),
    ) {
        self.begin_step(process_index);
        let process = &mut self.processes[process_index];
        // During the step, the machine is outside the cluster. It returns there only if no effect has stopped the
        // process.
        let Some(mut machine) = process.machine.take() else { return };
        let config = process.spare_config.take().unwrap_or_else(|| Arc::clone(&process.config));
        let id = process.id;
        let assertions =
            LibraryAssertions::begin(self.planted_bug, self.rare_paths.dice(process_index));
        let mut host = StepHost { cluster: self, process: id, process_index, scheduler };
        step(&mut machine, &config, &mut Context::new(id, &mut host));
        assertions.pass_to(&mut host);
        let process = &mut self.processes[process_index];
        let is_undisturbed = process.effect_handling == EffectHandling::Perform;
        if process.is_up {
            fill(&mut process.machine, machine);
            fill(&mut process.spare_config, config);
            scheduler.after_step(self, id);
        } else {
            self.show_crashed_step(process_index, machine, scheduler);
        }
        if !is_undisturbed {
            self.end_step(process_index, scheduler);
        }
    }

    /// Prepares the handling of effects. They are counted only if a fault may interrupt the step.
    #[inline]
    pub(super) fn begin_step(&mut self, process_index: usize) {
        let process = &mut self.processes[process_index];
        let is_undisturbed =
            self.seam_watches.is_empty() && process.planned_interruptions.is_empty();
        process.effect_handling =
            if is_undisturbed { EffectHandling::Perform } else { EffectHandling::Interruptible(0) };
    }

    /// Continues with the effects of an interrupted step. Faults can interrupt the step once more.
    pub(super) fn resume_step(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        let rest = std::mem::take(&mut self.processes[process_index].remaining_effects);
        let mut activities =
            std::mem::take(&mut self.processes[process_index].remaining_activities);
        self.begin_step(process_index);
        for (index, effect) in rest.into_iter().enumerate() {
            while let Some((_, activity)) = activities.pop_front_if(|(count, _)| *count <= index) {
                self.tell_activity(process_index, activity, scheduler);
            }
            self.emit_interruptible(process_index, effect, scheduler);
        }
        for (_, activity) in activities {
            self.tell_activity(process_index, activity, scheduler);
        }
        self.step_progress = StepProgress::default();
    }

    /// Passes an activity of a program to the trace. It shares the fate of the effects around it.
    pub(super) fn tell_activity(
        &mut self,
        process_index: usize,
        activity: Activity,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &mut self.processes[process_index];
        match process.effect_handling {
            _ if !process.is_up => {}
            EffectHandling::Perform | EffectHandling::Interruptible(_) => {
                scheduler.tell(process.id, activity)
            }
            EffectHandling::Defer => {
                process.remaining_activities.push_back((process.remaining_effects.len(), activity));
            }
            EffectHandling::Discard => {}
        }
    }

    pub(super) fn perform(
        &mut self,
        process_index: usize,
        effect: Effect<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = self.processes[process_index].id;
        match effect {
            Effect::Send { to, message } => {
                self.note_receiver(process_index, to.node, &message);
                self.send_slowly(process_index, to, message, scheduler);
            }
            Effect::Arm { timer, window } => {
                self.arm_timer(process_index, timer, window, scheduler)
            }
            Effect::Cancel(timer) => self.disarm_timer(process_index, &timer, scheduler),
            Effect::Read { at, ticket } => match at.volume {
                Volume::Local(volume) => {
                    self.read_local(process_index, volume, at.slot, ticket, scheduler)
                }
                Volume::Shared(disk) => {
                    let read = RequestKind::Read(at.slot, ticket);
                    self.send_disk_request(process_index, disk, read, scheduler);
                }
            },
            Effect::Write { at, records: RecordRange::One(record) } => {
                self.write(process_index, at, record, scheduler)
            }
            Effect::Write { at, records: RecordRange::Many(records) } => {
                for (nth, record) in (0..).zip(records) {
                    self.write(process_index, at.offset(nth), record, scheduler);
                }
            }
            Effect::Erase { volume, slots } => {
                let change = DiskChange::new(process, ChangeKind::Erase(slots));
                self.submit_change(process_index, volume, change, scheduler);
            }
            Effect::Sync { volume, ticket } => {
                self.begin_sync(process_index, volume, ticket, scheduler)
            }
            Effect::Reply { call, reply } => self.send_reply(process_index, call, reply, scheduler),
            Effect::Notify { to, notice } => self.send_notice(process_index, to, notice, scheduler),
            Effect::Spawn(part) => {
                self.spawn(process_index, ProcessId { node: process.node, part }, scheduler)
            }
            Effect::Kill(part) => {
                self.kill(process_index, ProcessId { node: process.node, part }, scheduler);
            }
            Effect::Watchdog(after) => self.set_watchdog(process.node, after, scheduler),
            Effect::Fact(fact) => {
                if let Some(fact) = self.apply_fact_bug(fact) {
                    scheduler.see(self, &Event::Fact { process, fact: &fact });
                }
            }
            Effect::Probe(name) => scheduler.see(self, &Event::Probe { process, name }),
            Effect::Halt(reason) => self.halt(process_index, reason, scheduler),
        }
    }

    #[inline(always)]
    pub(super) fn write(
        &mut self,
        process_index: usize,
        at: DiskPlace,
        record: M::Record,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let by = self.processes[process_index].id;
        scheduler.see_frequent(self, &Event::Written { process: by, at, record: &record });
        let kind = ChangeKind::Write(StoredRecord { home: at, record });
        let change = DiskChange { by, cause: scheduler.latest_mark(), kind };
        self.submit_change(process_index, at.volume, change, scheduler);
    }

    fn send_notice(
        &mut self,
        process_index: usize,
        to: NodePart,
        notice: M::Notice,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = self.processes[process_index].id;
        scheduler.see_frequent(self, &Event::Notified { from: process, to, notice: &notice });
        let receiver_index = self.process_index(ProcessId { node: process.node, part: to });
        let Some(receiver_index) = receiver_index else { return };
        if self.apply_notice_bug() {
            return;
        }
        let from = self.endpoint(process_index);
        let to = self.endpoint(receiver_index);
        if let SendOutcome::Arrives { after, .. } = scheduler.decide_notice_delivery(self, from, to)
        {
            let last_notice_arrival = &mut self.processes[process_index].last_notice_arrival;
            *last_notice_arrival = scheduler.now().after(after).max(*last_notice_arrival);
            let mut delivery = Delivery::new(Input::Notice { from: process.part, notice });
            delivery.cause = scheduler.latest_mark();
            self.schedule_delivery(receiver_index, delivery, after, scheduler);
        }
    }

    fn arm_timer(
        &mut self,
        process_index: usize,
        timer: M::Timer,
        window: Window,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let window = self.apply_timer_bug(window);
        let process = &mut self.processes[process_index];
        let clocks = &self.nodes[process.id.node.index()].clocks;
        let clock = &clocks.clock;
        let rate_fault = clocks.rate_fault();
        let window = Window { min: clock.true_span(window.min), max: clock.true_span(window.max) };
        let window = scheduler.slow_down(process.id.node, &timer, window);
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
        process
            .backlog
            .retain(|input| !matches!(input, QueuedInput::Timer(due) if *due == timer_index));
        scheduler.schedule_timer(process_index, timer_index, window);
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
        scheduler: &mut impl Scheduler<M>,
    ) {
        let timers = &mut self.processes[process_index].timers;
        if let Some(timer_index) = timers.iter().position(|known| known.timer == *timer) {
            timers[timer_index].is_armed = false;
            scheduler.cancel_timer(process_index, timer_index);
        }
    }

    #[inline(always)]
    fn submit_change(
        &mut self,
        process_index: usize,
        volume: Volume,
        change: DiskChange<M::Record>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        match volume {
            Volume::Local(volume) => {
                let node = self.processes[process_index].id.node;
                self.accept_change(node, volume, change, scheduler);
            }
            Volume::Shared(disk) => {
                self.send_disk_request(process_index, disk, RequestKind::Change(change), scheduler)
            }
        }
    }

    #[inline(always)]
    pub(super) fn begin_sync(
        &mut self,
        process_index: usize,
        volume: Volume,
        ticket: M::Ticket,
        scheduler: &mut impl Scheduler<M>,
    ) {
        match volume {
            Volume::Local(volume) => {
                let node = self.processes[process_index].id.node;
                let life = match self.acks_early() && !self.volume(node, volume).is_synced() {
                    true => self.acknowledge_early(process_index, &ticket, scheduler),
                    false => self.processes[process_index].life,
                };
                let sync_point = self.sync_point_of(node, volume, &ticket);
                let after = scheduler.sync_duration(node);
                let (key, place) = self.pending_actions.vacant_place();
                let sync = LocalSync { process_index, life, volume, sync_point, ticket };
                fill(place, PendingAction::EndSync(sync));
                self.schedule_from_disk(node, node, key, after, scheduler);
            }
            Volume::Shared(disk) => {
                self.send_disk_request(process_index, disk, RequestKind::Sync(ticket), scheduler)
            }
        }
    }

    fn send_reply(
        &mut self,
        process_index: usize,
        id: CallId,
        reply: M::Reply,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = self.processes[process_index].id;
        scheduler.see_frequent(self, &Event::Replied { process, id, reply: &reply });
        let client = Client::of(id);
        if client.0 >= self.client_count && !(self.has_script && client.is_of_script()) {
            return;
        }
        let from = self.endpoint(process_index);
        let to = self.client_endpoint(client);
        if let SendOutcome::Arrives { after, .. } =
            scheduler.decide_delivery(self, from, to, Payload::Reply)
        {
            let cause = scheduler.latest_mark();
            self.schedule(PendingAction::Reply { client, id, reply, cause }, after, scheduler);
        }
    }
}

pub(crate) const fn call_id(client: Client, nth: u32) -> CallId {
    CallId((client.0 as u64) << 32 | nth as u64)
}
