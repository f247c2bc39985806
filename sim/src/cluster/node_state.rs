//! The state of one node as a value. A search takes it out of the cluster and puts it back later, so that it can
//! continue from one state in several ways.
//!
//! Two states are equivalent if the same can happen after them. Such states must have equal fingerprints, or the search
//! would examine both. For example, one node has synced twice and another once, and both disks have the same content.
//! So counters are reset to 0 if only their changes matter, and operations under way are sorted.
//!
//! Deliberately absent: nodes with several processes, shared disks and lasting faults. A search does not need lasting
//! faults, because it can choose each of their effects directly.

use super::disk_content::{ChangeKind, DiskChange, DurableContent, SlotDefect};
use super::host_bug::NO_LIFE;
use super::storage::{Storage, SyncPoint};
use super::{Cluster, Delivery, KnownTimer, LocalSync, PendingAction, Scheduler, TraceMark};
use crate::cluster::clock::TrueTime;
use interregnum_core::{
    CallId, Deadline, DiskOutcome, Effect, Explorable, Fingerprint, FingerprintHasher, Input,
    LocalTime, Machine, Span, StableHash,
};
use std::collections::VecDeque;

/// The number of the fault that causes all crashes, pauses and power failures of a search. One number is enough,
/// because at most one fault at a time keeps a process down or paused.
pub(crate) const SEARCH_FAULT: u32 = 0;

/// The state of a node that runs one process.
#[derive(Clone)]
pub(crate) struct NodeState<M: Machine> {
    pub(crate) machine: Option<Box<M>>,
    life: u32,
    /// The reading of the node's clock.
    pub(crate) clock: LocalTime,
    /// The remaining effects of the step in which the process was paused. Empty if it is not paused.
    pub(crate) remaining_effects: VecDeque<Effect<M>>,
    pub(crate) fired_timer_count: u8,
    pub(crate) timers: Vec<ArmedTimer<M::Timer>>,
    volumes: Vec<Storage<M::Record>>,
    /// The requests to the disk that are not complete.
    pub(crate) disk_requests: Vec<DiskRequest<M>>,
    pub(crate) fingerprint: Fingerprint,
}

#[derive(Clone, StableHash)]
pub(crate) struct ArmedTimer<T> {
    timer: T,
    /// The earliest time at which it may fire.
    pub(crate) due: Deadline,
}

/// Results of a step that the cluster does not store.
pub(crate) struct StepResults<'a> {
    /// The time of the step.
    pub(crate) now: TrueTime,
    /// The pending actions that are requests to the node's disk.
    pub(crate) disk_actions: &'a [u32],
    /// The timers that were armed: the indices of process and timer, and the shortest duration.
    pub(crate) armed_timers: &'a [(usize, usize, Span)],
}

/// A request to a disk that is not complete.
#[derive(Clone)]
pub(crate) enum DiskRequest<M: Machine> {
    Sync {
        volume: u8,
        /// The number of covered changes that are not durable yet.
        covered_count: u64,
        /// True if the sync will fail because another one did.
        will_fail: bool,
        ticket: M::Ticket,
        /// True if the process is still in the life that sent the request, and so receives the result.
        has_receiver: bool,
    },
    Read {
        ticket: M::Ticket,
        outcome: DiskOutcome<M::Record>,
        has_receiver: bool,
    },
}

impl<M: Machine> StableHash for DiskRequest<M> {
    fn fold(&self, into: &mut FingerprintHasher) {
        match self {
            Self::Sync { volume, covered_count, will_fail, ticket, has_receiver } => {
                (*volume, *covered_count, *will_fail, *has_receiver).fold(into);
                ticket.fold(into);
            }
            Self::Read { ticket, outcome, has_receiver } => {
                into.add_word(u64::MAX);
                has_receiver.fold(into);
                ticket.fold(into);
                outcome.fold(into);
            }
        }
    }
}

impl<M: Explorable> NodeState<M> {
    /// Returns true if the process is running and can receive an input.
    pub(crate) fn is_awake(&self) -> bool {
        self.machine.is_some() && self.remaining_effects.is_empty()
    }

    /// Returns the number of changes on all volumes that are not durable yet.
    pub(crate) fn unsynced_count(&self) -> usize {
        self.volumes.iter().map(|volume| volume.unsynced.len()).sum()
    }

    /// Returns the approximate size in bytes.
    pub(crate) fn weight(&self) -> usize {
        let durable: usize = self.volumes.iter().map(|volume| volume.contents().count()).sum();
        size_of::<Self>()
            + size_of::<M>()
            + (durable + self.unsynced_count()) * size_of::<DiskChange<M::Record>>()
    }

    /// Returns the same state after the node's clock has advanced by `by` and nothing else has happened.
    pub(crate) fn later(&self, by: Span) -> Self {
        let mut later = Self { clock: self.clock.after(by), ..self.clone() };
        later.update_fingerprint();
        later
    }

    fn update_fingerprint(&mut self) {
        // Sort by timer, not by due time, so that states that differ only in due times have the same order.
        self.timers.sort_by_cached_key(|entry| Fingerprint::of(&entry.timer));
        self.disk_requests.sort_by_cached_key(Fingerprint::of);
        let mut hasher = FingerprintHasher::new();
        hasher.set_reference_time(self.clock);
        self.machine.fold(&mut hasher);
        (self.life, self.fired_timer_count).fold(&mut hasher);
        self.timers.fold(&mut hasher);
        self.volumes.fold(&mut hasher);
        self.disk_requests.fold(&mut hasher);
        for effect in &self.remaining_effects {
            effect.fold(&mut hasher);
        }
        self.fingerprint = hasher.fingerprint();
    }
}

impl<M: Explorable> Cluster<M> {
    /// Replaces the state of the node that runs this process.
    pub(crate) fn restore_node(&mut self, process_index: usize, state: &NodeState<M>) {
        let process = &mut self.processes[process_index];
        process.is_up = state.machine.is_some();
        process.machine.clone_from(&state.machine);
        process.life = state.life;
        process.planned_interruptions.clear();
        process.remaining_effects.clone_from(&state.remaining_effects);
        process.faults_keeping_paused.clear();
        let is_paused = !state.remaining_effects.is_empty();
        if is_paused {
            process.faults_keeping_paused.push_back(SEARCH_FAULT);
        }
        process.timers.clear();
        let to_known = |armed: &ArmedTimer<M::Timer>| KnownTimer {
            timer: armed.timer.clone(),
            is_armed: true,
        };
        process.timers.extend(state.timers.iter().map(to_known));
        let node_index = process.id.node.index();
        self.nodes[node_index].volumes.clone_from(&state.volumes);
    }

    /// Takes the state of the node that runs this process out of the cluster after a step.
    ///
    /// `previous` is the state before the step, and `earlier_requests` are its disk requests that are still under way.
    /// Counters restart from 0, and requests refer to the changes that are left on the disk. So two histories that lead
    /// to the same situation give equal states.
    pub(crate) fn take_node(
        &mut self,
        process_index: usize,
        previous: Option<&NodeState<M>>,
        earlier_requests: impl Iterator<Item = DiskRequest<M>>,
        fired_timer_count: u8,
        step: &StepResults<'_>,
    ) -> NodeState<M> {
        let clock = self.clock_of(process_index).monotonic(step.now);
        let process = &mut self.processes[process_index];
        let life = process.life;
        let armed = (0..).zip(process.timers.drain(..)).filter(|(_, known)| known.is_armed);
        let timers = armed.map(|(timer_index, known)| ArmedTimer {
            timer: known.timer,
            due: step.timer_due((process_index, timer_index), clock, previous),
        });
        let timers = timers.collect();
        let machine = process.machine.take();
        let remaining_effects = std::mem::take(&mut process.remaining_effects);
        let node_index = process.id.node.index();
        let mut volumes = std::mem::take(&mut self.nodes[node_index].volumes);
        let is_up = machine.is_some();
        let mut disk_requests: Vec<_> =
            earlier_requests.map(|request| request.after_step(&volumes)).collect();
        for key in step.disk_actions {
            let action = self.pending_actions.take(*key);
            disk_requests.extend(DiskRequest::from_action(action, life, is_up, &volumes));
        }
        for volume in &mut volumes {
            volume.removed_count = 0;
            volume.failed_sync_count = 0;
        }
        // A sync that covers no changes and whose result no process receives has no effect.
        disk_requests.retain(DiskRequest::has_effect);
        let mut state = NodeState {
            machine,
            life,
            clock,
            remaining_effects,
            fired_timer_count,
            timers,
            volumes,
            disk_requests,
            fingerprint: Fingerprint(0),
        };
        state.update_fingerprint();
        state
    }

    /// Removes pending actions that are no longer needed.
    pub(crate) fn drop_pending_actions(&mut self, keys: &[u32]) {
        for key in keys {
            self.pending_actions.take(*key);
        }
    }

    pub(crate) fn deliver_call(
        &mut self,
        process_index: usize,
        id: CallId,
        call: M::Call,
        scheduler: &mut impl Scheduler<M>,
    ) {
        self.deliver_or_queue(process_index, Delivery::new(Input::Call { id, call }), scheduler);
    }

    pub(crate) fn complete(
        &mut self,
        process_index: usize,
        request: DiskRequest<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let receiving_life =
            |has_receiver| if has_receiver { self.processes[process_index].life } else { NO_LIFE };
        match request {
            DiskRequest::Sync { volume, covered_count, will_fail, ticket, has_receiver } => {
                let node = self.processes[process_index].id.node;
                let life = receiving_life(has_receiver);
                let failed_sync_count =
                    self.volume(node, volume).failed_sync_count.wrapping_sub(u32::from(will_fail));
                let sync_point = SyncPoint { change_count: covered_count, failed_sync_count };
                let sync = LocalSync { process_index, life, volume, sync_point, ticket };
                self.complete_sync(sync, scheduler);
            }
            DiskRequest::Read { ticket, outcome, has_receiver } => {
                let life = receiving_life(has_receiver);
                let input = Input::Disk { ticket, outcome };
                let delivery = Delivery::for_life(life, input, TraceMark::default());
                self.deliver_or_queue(process_index, delivery, scheduler);
            }
        }
    }

    /// Returns true if the action concerns the disk of this process's node.
    pub(crate) fn is_disk_action_of(&self, key: u32, process_index: usize) -> bool {
        match self.pending_actions.get(key) {
            Some(PendingAction::EndSync(sync)) => sync.process_index == process_index,
            Some(PendingAction::Delivery { receiver_index, .. }) => {
                *receiver_index == process_index
            }
            _ => false,
        }
    }
}

impl StepResults<'_> {
    /// Returns the time at which a timer is due. It was armed in this step or, failing that, before it.
    fn timer_due<M: Machine>(
        &self,
        process_and_timer: (usize, usize),
        clock: LocalTime,
        previous: Option<&NodeState<M>>,
    ) -> Deadline {
        let mut latest_first = self.armed_timers.iter().rev();
        match latest_first.find(|(process, timer, _)| (*process, *timer) == process_and_timer) {
            Some((_, _, shortest_duration)) => Deadline::after(clock, *shortest_duration),
            // `restore_node` kept the order of the timers.
            None => {
                let (_, timer_index) = process_and_timer;
                let earlier = previous.and_then(|previous| previous.timers.get(timer_index));
                earlier.map_or(Deadline::PASSED, |timer| timer.due)
            }
        }
    }
}

impl<M: Machine> DiskRequest<M> {
    /// Converts an action into a disk request. Returns `None` if it is something else.
    fn from_action(
        action: PendingAction<M>,
        life: u32,
        is_up: bool,
        volumes: &[Storage<M::Record>],
    ) -> Option<Self> {
        match action {
            PendingAction::EndSync(sync) => {
                let LocalSync { volume, sync_point, ticket, .. } = sync;
                let storage = volumes.get(usize::from(volume))?;
                let covered_count = sync_point.change_count.saturating_sub(storage.removed_count);
                let will_fail = storage.will_fail(sync_point);
                let has_receiver = is_up && sync.life == life;
                Some(Self::Sync { volume, covered_count, will_fail, ticket, has_receiver })
            }
            PendingAction::Delivery { delivery, .. } => {
                let has_receiver = is_up && delivery.life == Some(life);
                match delivery.input {
                    Input::Disk { ticket, outcome } => {
                        Some(Self::Read { ticket, outcome, has_receiver })
                    }
                    _ => None,
                }
            }
            _ => None,
        }
    }

    /// Returns the request as it is after a step, in which changes may have become durable and syncs may have failed.
    fn after_step(mut self, volumes: &[Storage<M::Record>]) -> Self {
        if let Self::Sync { volume, covered_count, will_fail, .. } = &mut self
            && let Some(storage) = volumes.get(usize::from(*volume))
        {
            *covered_count = covered_count.saturating_sub(storage.removed_count);
            *will_fail |= storage.failed_sync_count != 0;
        }
        self
    }

    /// Returns the request as it is after its process has stopped.
    pub(crate) fn without_receiver(mut self) -> Self {
        let (Self::Sync { has_receiver, .. } | Self::Read { has_receiver, .. }) = &mut self;
        *has_receiver = false;
        self
    }

    const fn has_effect(&self) -> bool {
        match self {
            Self::Sync { covered_count, has_receiver, .. } => *has_receiver || *covered_count > 0,
            Self::Read { has_receiver, .. } => *has_receiver,
        }
    }
}

impl<R: StableHash> StableHash for Storage<R> {
    fn fold(&self, into: &mut FingerprintHasher) {
        // Sync points are relative to the removed changes, and failure counts of different states are never compared.
        for (slot, content) in self.durable.iter() {
            into.add_word(slot.0);
            content.fold(into);
        }
        into.add_word(u64::MAX);
        self.unsynced.fold(into);
        self.pending_errors.as_slice().fold(into);
    }
}

impl<R: StableHash> StableHash for DurableContent<R> {
    fn fold(&self, into: &mut FingerprintHasher) {
        match self {
            Self::Record(stored) => stored.fold(into),
            Self::Defective(defect, _) => {
                into.add_word(1 + u64::from(*defect == SlotDefect::Damaged))
            }
        }
    }
}

impl<R: StableHash> StableHash for DiskChange<R> {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.by.fold(into);
        match &self.kind {
            ChangeKind::Write(stored) => stored.fold(into),
            ChangeKind::Erase(slots) => slots.fold(into),
            ChangeKind::Misdirected { stored, target, .. } => {
                stored.fold(into);
                target.fold(into);
            }
            ChangeKind::Failed(error) => error.fold(into),
            ChangeKind::Ignored => into.add_word(0),
        }
    }
}
