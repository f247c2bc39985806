//! The scheduler of a cluster in a search.
//!
//! In a run, the scheduler schedules each message, disk operation and timer. In a search, nothing happens at a time of its
//! own. So this scheduler only lists in [`StepEffects`] what a step has started. The search adds it to the state, where it
//! waits until a choice selects it.

use super::checks::Checks;
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::event::Event;
use crate::cluster::{
    Cluster, DiskAccess, DiskDelay, DiskFaultEffect, DiskOperation, Endpoint, Payload,
    ReachedAssertion, Scheduler, SendOutcome, TraceMark,
};
use crate::run::observers::Observers;
use crate::system::EndOfClaims;
use interregnum_core::{DiskError, Machine, NodeId, ProcessId, Span, Window};
use std::num::NonZeroU32;

/// Controls a cluster during one step of a search.
pub(super) struct SearchScheduler<'s, 'r, M: Machine> {
    pub(super) checks: &'s mut Checks<M>,
    pub(super) ends_claims: fn(&Event<'_, M>) -> Option<EndOfClaims>,
    pub(super) effects: &'s mut StepEffects,
    /// The time that traces show.
    pub(super) now: TrueTime,
    /// The observers of a run. They are only used when a schedule is replayed.
    pub(super) observers: Option<&'s mut Observers<'r, M>>,
    /// True if the bounds let time pass.
    pub(super) has_time: bool,
}

/// The effects of a step that the search must handle.
#[derive(Debug, Default)]
pub(super) struct StepEffects {
    /// The numbers of the messages sent in this step.
    pub(super) sent_messages: Vec<u32>,
    /// The numbers of all other actions that have begun but not ended, such as answers and disk operations.
    pub(super) pending_actions: Vec<u32>,
    /// The timers that were armed: the index of the process, the timer's number, and the shortest time until it fires.
    pub(super) armed_timers: Vec<(usize, usize, Span)>,
    /// The number of the combination of random values, without the digits that were already used. Each random value
    /// takes one digit. For example, combination 5 gives a random number below 3 the value 2, and the next one below 4
    /// the value 1. If digits are left at the end of the step, there is no such combination.
    pub(super) remaining_combination: u32,
    /// The number of combinations of random values in this step.
    pub(super) combination_count: u32,
    /// Set while a sync must fail. The bits show which of the covered writes are durable anyway.
    pub(super) failing_sync: Option<u64>,
    /// The first process that read a clock which is not available in this search.
    pub(super) clock_reader: Option<ProcessId>,
    /// True if an event has ended the claims of the system, so that no property need hold after it.
    pub(super) claims_ended: bool,
    pub(super) has_refused_call: bool,
}

impl<M: Machine> Scheduler<M> for SearchScheduler<'_, '_, M> {
    fn now(&self) -> TrueTime {
        self.now
    }

    fn see(&mut self, cluster: &Cluster<M>, event: &Event<'_, M>) {
        if let Some(observers) = &mut self.observers {
            observers.see(cluster, self.now, event);
        }
        self.effects.claims_ended |= (self.ends_claims)(event).is_some();
        // In a replay, `now` advances only for display. Checks see each event at time zero, as in the search.
        if !self.effects.claims_ended {
            self.checks.observe(cluster, TrueTime::ZERO, event);
        }
    }

    fn judge_assertion(&mut self, reached: ReachedAssertion) {
        if !self.effects.claims_ended {
            self.checks.report.judge(|| reached.failure(TrueTime::ZERO));
        }
    }

    fn latest_mark(&self) -> TraceMark {
        self.observers.as_ref().map(|observers| observers.latest_mark).unwrap_or_default()
    }

    fn set_cause(&mut self, cause: TraceMark) {
        if let Some(observers) = &mut self.observers {
            observers.next_cause = cause;
        }
    }

    fn on_clock_reading(&mut self, process: ProcessId, wall: bool) {
        if wall || !self.has_time {
            self.effects.clock_reader.get_or_insert(process);
        }
    }

    fn pick(&mut self, _: usize, bound: NonZeroU32) -> u32 {
        let effects = &mut *self.effects;
        effects.combination_count = effects.combination_count.saturating_mul(bound.get());
        let value = effects.remaining_combination % bound;
        effects.remaining_combination /= bound;
        value
    }

    fn decide_delivery(
        &mut self,
        _: &mut Cluster<M>,
        _: Endpoint,
        _: Endpoint,
        _: Payload<'_, M>,
    ) -> SendOutcome {
        SendOutcome::Arrives { after: Span::ZERO, duplicate_after: None }
    }

    fn sync_duration(&mut self, _: NodeId) -> Span {
        Span::ZERO
    }

    fn has_disk_faults(&self) -> bool {
        self.effects.failing_sync.is_some()
    }

    fn disk_fault_effect(
        &mut self,
        _: &mut Cluster<M>,
        _: NodeId,
        _: NodeId,
        DiskAccess { operation, .. }: DiskAccess<'_>,
    ) -> DiskFaultEffect {
        if operation != DiskOperation::Sync {
            return DiskFaultEffect::NoEffect;
        }
        match self.effects.failing_sync.take() {
            Some(survivors) => DiskFaultEffect::Fails { error: DiskError::Io, survivors },
            None => DiskFaultEffect::NoEffect,
        }
    }

    fn disk_delay(
        &mut self,
        _: &mut Cluster<M>,
        _: NodeId,
        _: NodeId,
        _: Option<&str>,
    ) -> DiskDelay {
        DiskDelay::For(Span::ZERO)
    }

    fn schedule_message(&mut self, message: u32, _: Span) {
        self.effects.sent_messages.push(message);
    }

    fn schedule_action(&mut self, action: u32, _: Span) {
        self.effects.pending_actions.push(action);
    }

    fn schedule_timer(&mut self, process: usize, timer: usize, window: Window) {
        if self.has_time {
            self.effects.armed_timers.push((process, timer, window.min));
        }
    }

    fn reschedule_timers(&mut self, _: usize, _: &Clock, _: &Clock) -> bool {
        false
    }

    fn seam_at(&self, _: &Event<'_, M>) -> Option<&'static str> {
        None
    }

    fn cancel_timer(&mut self, _: usize, _: usize) {}

    fn schedule_watchdog(&mut self, _: NodeId, _: u16, _: Span) {}
}
