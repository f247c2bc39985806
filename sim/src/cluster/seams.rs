//! Faults that take effect at seams. A seam (failpoint) is a point in the protocol: an input, an effect or the start of
//! a process. The fault takes effect just before or just after it. For example, a leader can crash just after it has
//! written a vote, and before it sends the answer.
//!
//! The system is asked for seams only while a fault is waiting for one.

use super::clock::TrueTime;
use super::process::{EffectHandling, Interruption, PlannedInterruption};
use super::{Cluster, CrashedStep, Miss, Scheduler, remove_first};
use crate::cluster::event::{CrashCause, Event, MessageId};
use crate::scenario::{PathPattern, START_SEAM, SYNC_SEAM, SeamSide, SeamTrigger, WRITE_SEAM};
use interregnum_core::{Effect, Machine, NodeId, NodeSet};

const ANY_WRITE: &str = "any write";
const ANY_SEND: &str = "any send";
const ANY_REPLY: &str = "any reply";
/// The name under which faults wait for a packet with data of a program.
pub(crate) const DATA_SENT: &str = "data sent";

/// Returns the name under which faults wait for the seam of an effect that every system has. It differs from the name in
/// files, because a system may have a seam of its own with that name.
pub(crate) fn common_seam(name: &str) -> Option<&'static str> {
    match name {
        WRITE_SEAM => Some(ANY_WRITE),
        SeamTrigger::SEND => Some(ANY_SEND),
        SeamTrigger::REPLY => Some(ANY_REPLY),
        _ => None,
    }
}

/// A fault that waits for a seam.
#[doc(alias = "failpoint")]
pub(crate) struct SeamWatch {
    pub(crate) fault: u32,
    pub(crate) seam: String,
    pub(crate) side: SeamSide,
    /// The number of times that the seam must still be reached until the fault begins.
    pub(crate) remaining_count: u32,
    /// The indices of the processes that count. Seams of other processes are ignored.
    pub(crate) process_indices: Vec<usize>,
    /// At a change or a sync of a real program, only these files count.
    pub(crate) files: Option<PathPattern>,
    /// At [`DATA_SENT`], only the packets for these nodes count.
    pub(crate) receivers: Option<NodeSet>,
    /// The effect on the process that reaches the seam. `None` if the fault affects other processes instead.
    pub(crate) interruption: Option<Interruption>,
    /// The number of effects after which a step that follows the seam is interrupted. `None` to interrupt at the seam
    /// itself.
    pub(crate) after_effects: Option<usize>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ReachedSeam {
    pub(crate) fault: u32,
    pub(crate) process_index: usize,
    /// True if the process has already been interrupted.
    pub(crate) is_interrupted: bool,
}

/// The fate of the effects of a step that a fault may interrupt.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StepProgress {
    /// True if another node, a client or the disk can tell that the step has happened, and the process has not halted.
    is_noticeable: bool,
    has_dropped_write: bool,
}

impl StepProgress {
    fn note_performed<M: Machine>(&mut self, effect: &Effect<M>) {
        match effect {
            Effect::Send { .. }
            | Effect::Reply { .. }
            | Effect::Notify { .. }
            | Effect::Write { .. }
            | Effect::Erase { .. } => self.is_noticeable = true,
            Effect::Halt(_) => self.is_noticeable = false,
            _ => {}
        }
    }

    fn note_discarded<M: Machine>(&mut self, effect: &Effect<M>) {
        match effect {
            Effect::Write { .. } | Effect::Erase { .. } => self.has_dropped_write = true,
            Effect::Halt(_) => self.is_noticeable = false,
            _ => {}
        }
    }
}

impl<M: Machine> Cluster<M> {
    pub(crate) fn watch_seam(&mut self, watch: SeamWatch) {
        self.seam_watches.push_back(watch);
    }

    pub(crate) fn stop_watching(&mut self, fault: u32) {
        remove_first(&mut self.seam_watches, |watch| watch.fault == fault);
    }

    pub(crate) fn stop_all_watching(&mut self) {
        self.seam_watches.clear();
    }

    /// Removes and returns the next fault that has reached its seam.
    pub(crate) fn next_reached_seam(&mut self) -> Option<ReachedSeam> {
        self.reached_seams.pop_front()
    }

    /// Handles that a process is just before or just after these seams. Counts this for each fault that waits for one, and
    /// returns the interruption that is now due, if there is one.
    ///
    /// A process can be interrupted only once at one place. If several faults wait for it, the first one interrupts the
    /// process, and the others do not count this time. They wait until the seam is reached again. Faults that affect
    /// other processes do not conflict, so all of them are reported.
    pub(super) fn reach_seam(
        &mut self,
        process_index: usize,
        side: SeamSide,
        seams: &[Option<&str>],
        path: Option<&str>,
        now: TrueTime,
    ) -> Option<PlannedInterruption> {
        let mut interruption = None;
        let mut watch_index = 0;
        let is_needed = self.is_needed(self.processes[process_index].id.node, now);
        let last_receiver = self.processes[process_index].last_receiver;
        while let Some(watch) = self.seam_watches.get_mut(watch_index) {
            watch_index += 1;
            let is_reached = watch.side == side
                && seams.iter().flatten().any(|seam| SeamTrigger::is_met(&watch.seam, seam))
                && watch.process_indices.contains(&process_index)
                && watch.files.as_ref().zip(path).is_none_or(|(files, path)| files.covers(path))
                && watch.receivers.zip(last_receiver).is_none_or(|(all, node)| all.contains(node))
                && !(is_needed && watch.interruption.is_some_and(|it| it != Interruption::Pause));
            if !is_reached || (interruption.is_some() && watch.interruption.is_some()) {
                continue;
            }
            watch.remaining_count = watch.remaining_count.saturating_sub(1);
            if watch.remaining_count > 0 {
                continue;
            }
            let SeamWatch { fault, interruption: kind, after_effects, .. } = *watch;
            interruption = interruption.or(kind.map(|kind| PlannedInterruption {
                after_effects: after_effects.unwrap_or(0),
                kind,
                fault,
                at_once: after_effects.is_none(),
            }));
            self.reached_seams.push_back(ReachedSeam {
                fault,
                process_index,
                is_interrupted: kind.is_some(),
            });
            watch_index -= 1;
            self.seam_watches.remove(watch_index);
        }
        interruption
    }

    /// Processes the next effect of a step that a fault may interrupt or has interrupted.
    ///
    /// A fault can interrupt the step just before this effect, either because of the number of effects so far or
    /// because the effect is a seam. It can also interrupt just after it. An interrupted step still emits its remaining
    /// effects, because the machine's code runs to its end. They are kept for later if the process is paused, and
    /// discarded if it has stopped.
    #[cold]
    pub(super) fn emit_interruptible(
        &mut self,
        process_index: usize,
        effect: Effect<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let mut seams = [None; 4];
        let of_fact =
            if let Effect::Fact(fact) = &effect { (self.seam_of_fact)(fact) } else { None };
        let path = self.changed_path(&effect);
        if let EffectHandling::Interruptible(effect_count) =
            self.processes[process_index].effect_handling
        {
            let common = match effect {
                Effect::Write { .. } => Some(ANY_WRITE),
                Effect::Send { .. } => Some(ANY_SEND),
                Effect::Reply { .. } => Some(ANY_REPLY),
                _ => None,
            };
            let own = self.seam_of(process_index, &effect, scheduler);
            let mut of_data = None;
            if let Effect::Send { to, message } = &effect
                && self.note_receiver(process_index, to.node, message)
            {
                of_data = Some(DATA_SENT);
            }
            seams = [own, common, of_fact.as_deref(), of_data];
            let planned = &mut self.processes[process_index].planned_interruptions;
            let interruption = remove_first(planned, |next| next.after_effects <= effect_count);
            let at_seam = || {
                self.reach_seam(
                    process_index,
                    SeamSide::Before,
                    &seams,
                    path.as_deref(),
                    scheduler.now(),
                )
            };
            if let Some(interruption) = interruption.or_else(at_seam) {
                self.interrupt(process_index, interruption, scheduler);
            }
        }
        match self.processes[process_index].effect_handling {
            EffectHandling::Perform => self.perform(process_index, effect, scheduler),
            EffectHandling::Interruptible(effect_count) => {
                self.processes[process_index].effect_handling =
                    EffectHandling::Interruptible(effect_count + 1);
                self.step_progress.note_performed(&effect);
                self.perform(process_index, effect, scheduler);
                if self.processes[process_index].is_up
                    && let Some(interruption) = self.reach_seam(
                        process_index,
                        SeamSide::After,
                        &seams,
                        path.as_deref(),
                        scheduler.now(),
                    )
                {
                    self.interrupt(process_index, interruption, scheduler);
                }
            }
            EffectHandling::Defer => {
                self.processes[process_index].remaining_effects.push_back(effect)
            }
            EffectHandling::Discard => {
                self.step_progress.note_discarded(&effect);
                self.discard(process_index, effect);
            }
        }
    }

    /// Returns true if a message has data of a program for another node, and remembers that node.
    #[inline]
    pub(super) fn note_receiver(
        &mut self,
        process_index: usize,
        to: NodeId,
        message: &M::Message,
    ) -> bool {
        let has_data = match &self.operating_system {
            Some(system) => system.has_new_data(message),
            // For state machines, the receiver is recorded only while a fault waits for a seam.
            None => !self.seam_watches.is_empty(),
        };
        let process = &mut self.processes[process_index];
        if !has_data || to == process.id.node {
            return false;
        }
        process.last_receiver = Some(to);
        true
    }

    /// Shows checks the last state of a process that has crashed in the middle of its step, if a part of that step has
    /// taken effect.
    #[cold]
    pub(super) fn show_crashed_step(
        &mut self,
        process_index: usize,
        machine: Box<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let StepProgress { is_noticeable, has_dropped_write } = self.step_progress;
        if is_noticeable {
            let process = self.processes[process_index].id;
            self.processes[process_index].machine = Some(machine);
            scheduler.after_crashed_step(self, CrashedStep { process, has_dropped_write });
            self.processes[process_index].machine = None;
        }
    }

    /// Ends a step. Applies an interruption that does not depend on the number of effects.
    #[cold]
    pub(super) fn end_step(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        self.step_progress = StepProgress::default();
        let process = &mut self.processes[process_index];
        if matches!(process.effect_handling, EffectHandling::Interruptible(_))
            && let Some(interruption) =
                remove_first(&mut process.planned_interruptions, |next| next.at_once)
        {
            self.interrupt(process_index, interruption, scheduler);
        }
        if self.processes[process_index].is_up {
            for held in self.held_assertions.drain(..) {
                scheduler.judge_assertion(held);
            }
        } else {
            self.held_assertions.clear();
        }
        for index in 0..self.processes[process_index].planned_interruptions.len() {
            let fault = self.processes[process_index].planned_interruptions[index].fault;
            self.record_miss(fault, Miss::FewEffects);
        }
    }

    pub(super) fn interrupt(
        &mut self,
        process_index: usize,
        PlannedInterruption { fault, kind, .. }: PlannedInterruption,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if self.spares(self.processes[process_index].id.node, fault, kind, scheduler.now()) {
            return;
        }
        self.record_fault_effect(fault);
        match kind {
            Interruption::Crash => {
                self.keep_down(process_index, fault, CrashCause::Crash, scheduler);
            }
            Interruption::Power => {
                self.keep_down(process_index, fault, CrashCause::Power, scheduler);
                self.power_failures.push((fault, self.processes[process_index].id.node));
            }
            Interruption::Pause => {
                self.processes[process_index].effect_handling = EffectHandling::Defer;
                self.pause(process_index, fault, scheduler);
            }
        }
    }

    /// Returns the name of the seam that an effect is at. The system finds it from the event that the effect will
    /// cause.
    fn seam_of(
        &self,
        process_index: usize,
        effect: &Effect<M>,
        scheduler: &impl Scheduler<M>,
    ) -> Option<&'static str> {
        if let Some(seam) = self.seam_of_program(effect) {
            return Some(seam);
        }
        let process = self.processes[process_index].id;
        let event = match effect {
            Effect::Send { to, message } => {
                let id = MessageId(self.sent_message_count + 1);
                Event::Sent { id, from: process, to: *to, message }
            }
            Effect::Write { at, records } => {
                Event::Written { process, at: *at, record: records.as_slice().first()? }
            }
            Effect::Reply { call, reply } => Event::Replied { process, id: *call, reply },
            Effect::Notify { to, notice } => Event::Notified { from: process, to: *to, notice },
            Effect::Fact(fact) => Event::Fact { process, fact },
            Effect::Probe(name) => Event::Probe { process, name },
            Effect::Halt(reason) => Event::Halted { process, reason },
            _ => return None,
        };
        scheduler.seam_at(&event)
    }

    /// Applies a fault that waits for a sync of the process's own disk, just before or after the sync completes.
    /// Returns true if the power failed.
    #[inline]
    pub(super) fn interrupt_at_sync(
        &mut self,
        process_index: usize,
        life: u32,
        ticket: &M::Ticket,
        side: SeamSide,
        scheduler: &mut impl Scheduler<M>,
    ) -> bool {
        let process = &self.processes[process_index];
        if self.seam_watches.is_empty()
            || !process.is_up
            || process.life != life
            || process.is_paused()
        {
            return false;
        }
        let path = self.synced_path(ticket);
        let Some(interruption) = self.reach_seam(
            process_index,
            side,
            &[Some(SYNC_SEAM)],
            path.as_deref(),
            scheduler.now(),
        ) else {
            return false;
        };
        self.interrupt(process_index, interruption, scheduler);
        interruption.kind == Interruption::Power
    }

    /// Applies a fault that waits for a seam which a running process has reached in its latest step.
    pub(crate) fn interrupt_between_steps(
        &mut self,
        process_index: usize,
        side: SeamSide,
        seam: &str,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if self.processes[process_index].is_up
            && let Some(interruption) =
                self.reach_seam(process_index, side, &[Some(seam)], None, scheduler.now())
        {
            self.interrupt(process_index, interruption, scheduler);
        }
    }

    /// Applies a fault that waits for the start of the process, just before or after its first step. After the step,
    /// its effects are still under way: writes are not durable yet, and syncs are not complete.
    pub(super) fn interrupt_at_start(
        &mut self,
        process_index: usize,
        side: SeamSide,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &self.processes[process_index];
        if self.seam_watches.is_empty() || !process.is_up || process.is_paused() {
            return;
        }
        match self.reach_seam(process_index, side, &[Some(START_SEAM)], None, scheduler.now()) {
            Some(interruption) if interruption.at_once && side == SeamSide::After => {
                self.interrupt(process_index, interruption, scheduler)
            }
            interruption => {
                self.processes[process_index].planned_interruptions.extend(interruption)
            }
        }
    }
}
