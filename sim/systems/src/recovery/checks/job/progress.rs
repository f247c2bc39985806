//! Checks FL1: the job goes on after the faults.

use crate::recovery::checks::evidence::{CompletedStep, completed_step};
use crate::recovery::process::Process;
use crate::recovery::properties::FL1;
use interregnum_core::recovery::{JobResult, Reply};
use interregnum_sim::check::promise::{Demand, Promise};
use interregnum_sim::prelude::*;

/// The check of FL1. The calm phase follows the faults. There, the check waits for a client to get a result that was
/// not computed before.
#[derive(Clone, Debug)]
pub(crate) struct ProgressCheck {
    task_bound: Span,
    bound: Span,
    steps_per_task: u64,
    /// The promise that the job completes a new task, however seldom clients ask, and the promise of its result. Each is `None`
    /// once it is met.
    task: Option<Promise>,
    result: Option<Promise>,
    /// True after the faults, if enough nodes are healed for the job to go on.
    is_due: bool,
    /// The most steps that any node had completed before the calm phase.
    last_step_before_calm: u64,
}

impl ProgressCheck {
    pub(crate) const fn new(steps_per_task: u64, task_bound: Span, bound: Span) -> Self {
        Self {
            task_bound,
            bound,
            steps_per_task,
            task: None,
            result: None,
            is_due: false,
            last_step_before_calm: 0,
        }
    }

    fn demand(&self, judge: &mut Judge) {
        for promise in self.task.iter().chain(&self.result) {
            judge.demand(promise, Demand::Stands);
        }
    }

    fn promise(&self, limit: Span) -> Promise {
        let last_step = self.last_step_before_calm;
        Promise::new(&FL1, limit, move |lapse| {
            format!(
                "for {} after the faults no client got a result from after step {last_step}; the bound is {}",
                lapse.waited, lapse.limit
            )
        })
    }
}

impl CheckRule<Process> for ProgressCheck {
    const PROPERTIES: &[Property] = &[FL1];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Notified, EventKind::Answered, EventKind::Calm]);

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(FL1, self.bound)]
    }

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        let task_before_calm = self.last_step_before_calm / self.steps_per_task;
        let mut has_new_task = false;
        match (event, completed_step(event)) {
            (Event::Calm { healed }, _) if !healed.is_empty() => {
                self.is_due = true;
                self.task = Some(self.promise(self.task_bound));
                self.result = Some(self.promise(self.bound));
            }
            (
                Event::Answered {
                    reply: Layers::Upper(Reply::Digest(JobResult { task, .. })), ..
                },
                _,
            ) if task * self.steps_per_task > self.last_step_before_calm => {
                has_new_task = true;
                if let Some(promise) = self.result.take() {
                    judge.demand(&promise, Demand::Met);
                }
            }
            (_, Some(CompletedStep { step, .. })) if self.is_due => {
                has_new_task = (step + 1) / self.steps_per_task > task_before_calm;
            }
            (_, Some(CompletedStep { step, .. })) => {
                self.last_step_before_calm = self.last_step_before_calm.max(step + 1);
            }
            _ => {}
        }
        if let Some(promise) = self.task.take_if(|_| has_new_task) {
            judge.demand(&promise, Demand::Met);
        }
        self.demand(judge);
    }

    fn finish(&mut self, _: View<'_, Process>, judge: &mut Judge) {
        self.demand(judge);
    }
}
