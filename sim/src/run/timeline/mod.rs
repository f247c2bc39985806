//! Simulates time for one run: orders the events and makes every random choice from the run's seed.
//!
//! The timeline is the [`Scheduler`] of the cluster. It decides when messages arrive, timers fire and disk operations end,
//! and applies the current faults of links and disks to these decisions.
//!
//! The frequent decisions are always inlined. Together with the cluster's slab, the batches of random words and the fast
//! paths of queue and storage, this saves 12 % of the instructions of steady `paxos` in the benchmark.

mod alarms;
mod disk_faults;
mod link_faults;
mod ordered_links;
mod queue;
mod rerun;

use crate::check::View;
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::event::{Client, DropCause, Event};
use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng, is_within};
use crate::cluster::{
    Cluster, CrashedStep, DiskAccess, DiskDelay, DiskFaultEffect, Endpoint, Miss, Payload,
    ReachedAssertion, RealPrograms, Scheduler, SendOutcome, TraceMark, grow_to,
};
use crate::run::observers::Observers;
use crate::scenario::{ChaosKind, Disks, Network, Ratio, Scenario};
use alarms::{Alarm, AlarmAction};
use interregnum_core::{Machine, NodeId, NodeSet, ProcessId, Span, ThreadRests, Window};
use std::collections::VecDeque;
use std::num::{NonZeroU32, NonZeroU64};

pub(crate) use disk_faults::{DiskEffect, DiskFault};
pub(crate) use link_faults::{LinkEffect, LinkFault, ResolvedFilter};
pub(crate) use ordered_links::OrderedLinks;
pub(crate) use queue::ScheduledEvent;
use queue::{PackedPair, Queue};
use rerun::RerunState;

/// A current fault that lets the threads of some nodes rest.
#[derive(Debug)]
pub(crate) struct Rests {
    pub(crate) fault_index: u32,
    pub(crate) nodes: NodeSet,
    /// It chooses the places and the lengths of the rests.
    pub(crate) seed: u64,
    pub(crate) until: TrueTime,
}

/// Virtual time, the event queue and the random generators.
pub(crate) struct Timeline<'r, M: Machine> {
    seed: u64,
    now: TrueTime,
    /// The beginning of the calm phase, once the faults are scheduled.
    pub(crate) calm_at: TrueTime,
    queue: Queue,
    pub(crate) observers: Observers<'r, M>,
    /// The programs that learn of each event and each step. `None` keeps those calls out of other runs.
    pub(crate) programs: Option<&'r dyn RealPrograms<M>>,
    message_delay: DelayDistribution,
    /// The delay of each link between nodes, by its two ends. Empty if all links have `message_delay`.
    link_delays: Vec<Vec<DelayDistribution>>,
    loss: Ratio,
    duplication: Ratio,
    sync_duration: DelayDistribution,
    pub(crate) link_faults: VecDeque<LinkFault>,
    pub(crate) disk_faults: VecDeque<DiskFault>,
    pub(crate) rests: Vec<Rests>,
    /// The random generator of each link, by the numbers of its sender and its receiver. A row grows when a link is
    /// first used. So the rows of clients are short, because they call only processes, which have the lowest numbers.
    link_rngs: Vec<Vec<Option<SeededRng>>>,
    /// For each process, the generator of the random numbers that it asks for with `Context::pick`.
    pick_rngs: Vec<Option<SeededRng>>,
    /// For each process, the generator that chooses when its timers fire.
    timer_rngs: Vec<Option<SeededRng>>,
    disk_rngs: Vec<Option<SeededRng>>,
    /// For each process, an alarm for each of its timers.
    timer_alarms: Vec<Vec<Alarm>>,
    /// Returns true if a timer stands for a computation.
    pub(crate) is_work: fn(&M::Timer) -> bool,
    /// Returns the seam that a process is at when this event happens.
    pub(crate) seam_of: fn(&Event<'_, M>) -> Option<&'static str>,
    pub(crate) ordered_links: Option<OrderedLinks>,
    pub(crate) has_local_calls: bool,
    client_alarms: Vec<Alarm>,
    /// Present only while a recording determines the time of each event.
    rerun: Option<Box<RerunState>>,
}

impl<'r, M: Machine> Timeline<'r, M> {
    pub(crate) fn new(
        seed: u64,
        cluster: &Cluster<M>,
        client_count: u32,
        network: &Network,
        disks: &Disks,
        observers: Observers<'r, M>,
    ) -> Self {
        let process_count = cluster.processes().count();
        Self {
            seed,
            now: TrueTime::ZERO,
            calm_at: TrueTime::ZERO,
            queue: Queue::new(),
            observers,
            programs: None,
            message_delay: DelayDistribution::new(&network.delay),
            link_delays: Vec::new(),
            loss: network.loss,
            duplication: network.duplicate,
            sync_duration: DelayDistribution::new(&disks.sync),
            link_faults: VecDeque::new(),
            disk_faults: VecDeque::new(),
            rests: Vec::new(),
            link_rngs: vec![Vec::new(); cluster.endpoint_count()],
            pick_rngs: vec![None; process_count],
            timer_rngs: vec![None; process_count],
            disk_rngs: vec![None; cluster.node_count()],
            timer_alarms: vec![Vec::new(); process_count],
            is_work: |_| false,
            seam_of: |_| None,
            client_alarms: vec![Alarm::default(); client_count as usize],
            ordered_links: None,
            has_local_calls: false,
            rerun: None,
        }
    }

    /// Gives the links between these nodes the delays of the scenario's table, if it has one.
    pub(crate) fn follow_delay_table(&mut self, scenario: &Scenario, node_count: u8) {
        let Some(table) = scenario.network.delay_table() else { return };
        self.message_delay = DelayDistribution::new(&table.usual);
        for from in 0..node_count {
            let delay_to = |to| DelayDistribution::new(&table.delay(&scenario.cluster, from, to));
            self.link_delays.push((0..node_count).map(delay_to).collect());
        }
    }

    #[inline(always)]
    fn link_delay(&self, from: Endpoint, to: Endpoint) -> &DelayDistribution {
        if !self.link_delays.is_empty()
            && let (Some(from), Some(to)) = (from.node, to.node)
            && from != to
        {
            return &self.link_delays[from.index()][to.index()];
        }
        &self.message_delay
    }

    pub(crate) const fn time(&self) -> TrueTime {
        self.now
    }

    /// Returns a view of the cluster at this moment.
    pub(crate) const fn view<'c>(&self, cluster: &'c Cluster<M>) -> View<'c, M> {
        View::new(cluster, self.now)
    }

    /// A failure ends the run, so the programs learn nothing after it.
    #[inline(always)]
    pub(crate) fn listening_programs(&self) -> Option<&'r dyn RealPrograms<M>> {
        let programs = self.programs?;
        std::hint::cold_path();
        self.observers.failure.is_none().then_some(programs)
    }

    #[inline(always)]
    fn tell_programs(&self, event: &Event<'_, M>) {
        if let Some(programs) = self.listening_programs() {
            // Only this copy needs a place in memory.
            programs.follow_event(&{ *event }, Span::nanos(self.now.0));
        }
    }

    /// Schedules an event. If a recording determines the times, the event waits until the recording says that it
    /// happens.
    #[inline(always)]
    pub(crate) fn schedule(&mut self, at: TrueTime, event: ScheduledEvent) {
        match &mut self.rerun {
            None => self.queue.push(at, event),
            Some(rerun) => rerun.scheduled.push(event),
        }
    }

    /// Moves time to the next event and returns it.
    pub(crate) fn next_event(&mut self) -> Option<ScheduledEvent> {
        let event = self.queue.pop()?;
        self.now = self.queue.now();
        Some(event)
    }

    /// Gives the recorder its snapshots for the times before `end`, and returns the time of its next one.
    #[cold]
    pub(crate) fn take_snapshots(&mut self, cluster: &Cluster<M>, end: TrueTime) -> TrueTime {
        let Some(tracer) = &mut self.observers.tracer else { return TrueTime::NEVER };
        let due_at = |process: usize, timer| {
            self.timer_alarms[process].get(timer).and_then(|alarm: &Alarm| alarm.due_at)
        };
        tracer.take_snapshots(end, cluster, &due_at)
    }

    /// Returns true if the timer is due, and clears its alarm in that case. Called when its queue entry comes up.
    pub(crate) fn take_timer_if_due(&mut self, process_index: u16, timer_index: u16) -> bool {
        let alarm = &mut self.timer_alarms[usize::from(process_index)][usize::from(timer_index)];
        let action = alarm.on_queue_entry(self.now);
        self.apply_alarm_action(action, timer_event(process_index.into(), timer_index.into()))
    }

    /// Returns true if the client's alarm is due, and clears it in that case. Called when its queue entry comes up.
    pub(crate) fn take_client_alarm_if_due(&mut self, client: u32) -> bool {
        let action = self.client_alarms[client as usize].on_queue_entry(self.now);
        self.apply_alarm_action(action, ScheduledEvent::Wake { client })
    }

    /// Carries out the action for an alarm whose queue entry has come up. If the alarm is due later, schedules `event`
    /// for that time. Returns true if the alarm goes off now.
    #[inline]
    fn apply_alarm_action(&mut self, action: AlarmAction, event: ScheduledEvent) -> bool {
        if let AlarmAction::Reschedule(due) = action {
            self.schedule(due, event);
        }
        action == AlarmAction::GoOff
    }

    pub(crate) fn set_client_alarm(&mut self, client: Client, after: Span) {
        let due = self.now.after(after);
        if let Some(alarm) = self.client_alarms.get_mut(client.0 as usize)
            && alarm.set(due)
        {
            self.schedule(due, ScheduledEvent::Wake { client: client.0 });
        }
    }

    /// Ends all faults that affect single messages, including slow nodes, and all rests, for the calm phase. Messages are no
    /// longer lost or duplicated at random either.
    pub(crate) fn end_network_faults(&mut self) {
        self.link_faults.clear();
        self.rests.clear();
        self.loss = Ratio::default();
        self.duplication = Ratio::default();
    }

    /// Replaces all random generators by those of `seed`.
    pub(crate) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        self.link_rngs.fill(Vec::new());
        self.pick_rngs.fill(None);
        self.timer_rngs.fill(None);
        self.disk_rngs.fill(None);
    }

    /// Returns the random generator of the link between two endpoints. Each link has its own, so that messages on one
    /// link do not change the delays on another.
    #[inline(always)]
    fn link_rng(&mut self, from: u32, to: u32) -> &mut SeededRng {
        let rng = grow_to(&mut self.link_rngs[from as usize], to as usize);
        rng.get_or_insert_with(|| new_rng(self.seed, RandomSource::Link(from, to)))
    }

    /// Returns the time that a disk operation or a computation of this node takes under all current faults.
    fn work_time(&self, node: NodeId, normal_time: Span) -> Span {
        let times =
            self.link_faults.iter().map(|fault| fault.work_time(node, normal_time, self.now));
        times.max().unwrap_or(normal_time)
    }

    /// Of several faults, the earliest one acts.
    pub(crate) fn rests_of(&self, node: NodeId) -> Option<&Rests> {
        self.rests.iter().find(|rests| rests.nodes.contains(node))
    }

    /// Returns the delays or the loss of a message under all current faults. `outcome` is the result without faults.
    #[cold]
    fn apply_link_faults(
        &mut self,
        cluster: &mut Cluster<M>,
        from: Endpoint,
        to: Endpoint,
        payload: Payload<'_, M>,
        mut outcome: SendOutcome,
    ) -> SendOutcome {
        let copy_delay = matches!(payload, Payload::Message(_)).then_some(&self.message_delay);
        let without_faults = outcome;
        let mut slow_end_delay = Span::ZERO;
        for fault in &mut self.link_faults {
            if !fault.filter.matches(cluster, from, to, payload) {
                continue;
            }
            let miss = match without_faults {
                SendOutcome::Arrives { after, .. } => {
                    fault.apply(&mut outcome, after, &mut slow_end_delay, self.now, copy_delay)
                }
                SendOutcome::Lost(_) => Some(Miss::Preceded),
            };
            match miss {
                Some(miss) => cluster.record_miss(fault.fault_index, miss),
                None => cluster.record_fault_effect(fault.fault_index),
            }
        }
        // On a link without an order, a late message holds up no other message.
        let may_block_link =
            self.ordered_links.is_some() || !matches!(payload, Payload::Message(_));
        if let SendOutcome::Arrives { after: usual, .. } = without_faults
            && let SendOutcome::Arrives { after, .. } = outcome
            && after > usual
        {
            self.observers.liveness.add_true_delay(self.now, after - usual);
            if may_block_link {
                self.observers.liveness.on_delay(self.now, after - usual);
            }
        }
        outcome
    }
}

impl<M: Machine> Scheduler<M> for Timeline<'_, M> {
    fn now(&self) -> TrueTime {
        self.now
    }

    #[inline(never)]
    fn see(&mut self, cluster: &Cluster<M>, event: &Event<'_, M>) {
        self.tell_programs(event);
        self.observers.see(cluster, self.now, event);
    }

    // Without optimisation, the code for the other kinds of events would remain at every caller.
    #[cfg(not(debug_assertions))]
    #[inline(always)]
    fn see_frequent(&mut self, cluster: &Cluster<M>, event: &Event<'_, M>) {
        self.tell_programs(event);
        self.observers.see(cluster, self.now, event);
    }

    #[inline(always)]
    fn after_step(&mut self, cluster: &Cluster<M>, process: ProcessId) {
        if let Some(programs) = self.listening_programs() {
            let machine = self.view(cluster).machine(process);
            programs.follow_step(process.node, machine, Span::nanos(self.now.0));
        }
        if self.observers.watches_steps {
            let due_at = |process: usize, timer| {
                self.timer_alarms[process].get(timer).and_then(|alarm: &Alarm| alarm.due_at)
            };
            self.observers.after_step(cluster, self.now, process, &due_at);
        }
    }

    fn after_crashed_step(&mut self, cluster: &Cluster<M>, step: CrashedStep) {
        self.observers.after_crashed_step(cluster, self.now, step);
    }

    fn judge_assertion(&mut self, reached: ReachedAssertion) {
        self.observers.judge_assertion(self.now, reached);
    }

    fn latest_mark(&self) -> TraceMark {
        self.observers.latest_mark
    }

    fn set_cause(&mut self, cause: TraceMark) {
        self.observers.next_cause = cause;
    }

    fn on_clock_reading(&mut self, _: ProcessId, wall: bool) {
        self.observers.wall_clock_read += u64::from(wall);
    }

    fn is_traced(&self) -> bool {
        self.observers.tracer.is_some()
    }

    fn note(&mut self, words: std::fmt::Arguments<'_>, is_whole_step: bool) {
        if let Some(tracer) = &mut self.observers.tracer {
            tracer.note(words, is_whole_step);
        }
    }

    fn preview_reader(&self, preview: &mut interregnum_core::Preview) {
        if let Some(tracer) = &self.observers.tracer {
            preview.tells_activities = tracer.recorder.wants_activities();
            preview.follows_tasks = tracer.recorder.wants_waiting_tasks();
        }
    }

    fn tell(&mut self, process: ProcessId, activity: interregnum_core::Activity) {
        let now = self.time();
        if let Some(tracer) = &mut self.observers.tracer {
            tracer.tell(now, process, activity);
        }
    }

    fn fault_of_class(&mut self, class: &str, ends: [NodeId; 2]) -> Option<u32> {
        if class == ChaosKind::ThreadRests.class() {
            return self.rests_of(ends[0]).map(|rests| rests.fault_index);
        }
        self.link_faults
            .iter_mut()
            .find_map(|fault| fault.hits(class, ends).then_some(fault.fault_index))
    }

    fn foresees_fault(&self, class: &str, ends: [NodeId; 2]) -> bool {
        self.link_faults.iter().any(|fault| fault.would_hit(class, ends))
    }

    fn thread_rests(&self, node: NodeId) -> Option<ThreadRests> {
        let fault = self.rests_of(node)?;
        let mut rests = ThreadRests::default();
        rests.seed = fault.seed;
        rests.time_left = fault.until.since(self.now);
        Some(rests)
    }

    fn pick(&mut self, process_index: usize, bound: NonZeroU32) -> u32 {
        if let Some(rerun) = &mut self.rerun {
            return rerun.pick(process_index, bound);
        }
        let create = || new_rng(self.seed, RandomSource::Pick(process_index as u64));
        let rng = self.pick_rngs[process_index].get_or_insert_with(create);
        u32::try_from(rng.below(NonZeroU64::from(bound))).unwrap_or(0)
    }

    #[inline(always)]
    fn decide_delivery(
        &mut self,
        cluster: &mut Cluster<M>,
        from: Endpoint,
        to: Endpoint,
        payload: Payload<'_, M>,
    ) -> SendOutcome {
        let is_local = matches!(payload, Payload::Call | Payload::Reply) && self.has_local_calls;
        // Checks then know that the call has no effect.
        if is_local && to.node.is_some() && !cluster.process_at(to.number as usize).is_up {
            return SendOutcome::Lost(DropCause::Down);
        }
        if self.rerun.is_some() || is_local {
            return SendOutcome::Arrives { after: Span::ZERO, duplicate_after: None };
        }
        // Each message uses two random numbers, so that the start or end of a fault does not change later ones. The
        // first one decides about loss (high half) and duplication (low half). The second one gives the delay. The
        // delay of the duplicate comes from both.
        let [chance_bits, delay_bits] = self.link_rng(from.number, to.number).two_words();
        let after = self.link_delay(from, to).sample(delay_bits);
        let is_lost = is_within(chance_bits >> 32, self.loss);
        let is_duplicated = is_within(chance_bits & 0xffff_ffff, self.duplication);
        if !is_lost && !is_duplicated && self.link_faults.is_empty() && self.ordered_links.is_none()
        {
            return SendOutcome::Arrives { after, duplicate_after: None };
        }
        std::hint::cold_path();
        let outcome = if is_lost {
            self.observers.liveness.on_random_loss(self.now);
            SendOutcome::Lost(DropCause::Loss)
        } else {
            let duplicate_after = is_duplicated.then(|| {
                after + self.message_delay.sample(delay_bits.rotate_left(32) ^ chance_bits)
            });
            SendOutcome::Arrives { after, duplicate_after }
        };
        let is_of_disk = matches!(payload, Payload::Disk);
        let mut outcome = self.apply_link_faults(cluster, from, to, payload, outcome);
        if is_of_disk && let SendOutcome::Arrives { after: delayed, .. } = &mut outcome {
            // A shared disk gets its requests in order, so a late one would block a healed link.
            *delayed = (self.calm_at.since(self.now) + after).min(*delayed);
        }
        let Some(links) = &mut self.ordered_links else { return outcome };
        links.keep_order(from, to, self.now, self.calm_at, outcome)
    }

    fn decide_notice_delivery(
        &mut self,
        cluster: &mut Cluster<M>,
        from: Endpoint,
        to: Endpoint,
    ) -> SendOutcome {
        let outcome = SendOutcome::Arrives { after: Span::ZERO, duplicate_after: None };
        if self.link_faults.is_empty() {
            return outcome;
        }
        let mut outcome = self.apply_link_faults(cluster, from, to, Payload::Notice, outcome);
        if let SendOutcome::Arrives { after, .. } = &mut outcome {
            // The end of a process is reported after its notices, so a late one would block a healed supervisor.
            *after = self.calm_at.since(self.now).min(*after);
        }
        outcome
    }

    #[inline(always)]
    fn sync_duration(&mut self, node: NodeId) -> Span {
        let create = || new_rng(self.seed, RandomSource::Disk(node));
        let rng = self.disk_rngs[node.index()].get_or_insert_with(create);
        let normal_time = self.sync_duration.sample(rng.word());
        if self.link_faults.is_empty() { normal_time } else { self.work_time(node, normal_time) }
    }

    #[inline]
    fn slow_down(&self, node: NodeId, timer: &M::Timer, window: Window) -> Window {
        if self.link_faults.is_empty() || !(self.is_work)(timer) {
            return window;
        }
        Window { min: self.work_time(node, window.min), max: self.work_time(node, window.max) }
    }

    #[inline]
    fn has_disk_faults(&self) -> bool {
        !self.disk_faults.is_empty()
    }

    fn disk_fault_effect(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
        access: DiskAccess<'_>,
    ) -> DiskFaultEffect {
        self.apply_disk_faults(cluster, disk, requester, access)
    }

    fn disk_delay(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
        path: Option<&str>,
    ) -> DiskDelay {
        self.delay_by_disk_faults(cluster, disk, requester, path)
    }

    #[inline(always)]
    fn schedule_message(&mut self, key: u32, after: Span) {
        self.schedule(self.now.after(after), ScheduledEvent::Message(key));
    }

    #[inline(always)]
    fn schedule_action(&mut self, key: u32, after: Span) {
        self.schedule(self.now.after(after), ScheduledEvent::Action(key));
    }

    fn schedule_timer(&mut self, process_index: usize, timer_index: usize, window: Window) {
        let create = || new_rng(self.seed, RandomSource::Timers(process_index as u64));
        let rng = self.timer_rngs[process_index].get_or_insert_with(create);
        let due = self.now.after(rng.between(window.min, window.max));
        if grow_to(&mut self.timer_alarms[process_index], timer_index).set(due) {
            self.schedule(due, timer_event(process_index, timer_index));
        }
    }

    fn reschedule_timers(&mut self, process_index: usize, old: &Clock, new: &Clock) -> bool {
        // Timers run on the clock of their node, and the queue on true time. So the true time of each timer changes.
        let mut is_any_armed = false;
        for timer_index in 0..self.timer_alarms[process_index].len() {
            let alarm = &mut self.timer_alarms[process_index][timer_index];
            let Some(due) = alarm.convert_due_time(self.now, old, new) else { continue };
            is_any_armed = true;
            if due != TrueTime::NEVER && alarm.set(due) {
                self.schedule(due, timer_event(process_index, timer_index));
            }
        }
        is_any_armed
    }

    fn seam_at(&self, event: &Event<'_, M>) -> Option<&'static str> {
        (self.seam_of)(event)
    }

    fn cancel_timer(&mut self, process_index: usize, timer_index: usize) {
        if let Some(alarm) = self.timer_alarms[process_index].get_mut(timer_index) {
            alarm.clear();
        }
    }

    fn schedule_watchdog(&mut self, node: NodeId, generation: u16, after: Span) {
        let watchdog = PackedPair::new(node.0.into(), generation);
        self.schedule(self.now.after(after), ScheduledEvent::Watchdog(watchdog));
    }
}

/// Keeps the code that creates a generator out of the callers.
#[cold]
fn new_rng(seed: u64, source: RandomSource) -> SeededRng {
    SeededRng::new(seed, source)
}

#[inline]
fn timer_event(process_index: usize, timer_index: usize) -> ScheduledEvent {
    let to_u16 = |index| u16::try_from(index).unwrap_or(u16::MAX);
    ScheduledEvent::Timer(PackedPair::new(to_u16(process_index), to_u16(timer_index)))
}
