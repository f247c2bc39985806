//! Checks FL1: the job goes on after the faults.

use crate::checks::evidence::sent_message;
use crate::process::Process;
use crate::properties::FL1;
use interregnum_core::recovery::{JobResult, Message, Reply};
use interregnum_sim::prelude::*;

/// The check of FL1. The calm phase follows the faults. There, the check waits for a client to get a result that was
/// not computed before.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProgressCheck {
    bound: Span,
    /// The shorter bound within which the job must complete a new task, however seldom clients ask. `None` once it has.
    task_bound: Option<Span>,
    steps_per_task: u64,
    calm_since: Option<TrueTime>,
    /// True if no result is due any more: one has come, it is overdue, or too few nodes are healed for the job to go on.
    is_settled: bool,
    /// The last step that any node had contributed to before the calm phase.
    last_step_before_calm: u64,
}

impl ProgressCheck {
    pub(crate) fn new(steps_per_task: u64, task_bound: Span, bound: Span) -> Self {
        Self { bound, task_bound: Some(task_bound), steps_per_task, ..Self::default() }
    }

    /// Returns the time since the calm phase began, if clients still wait for a new result.
    fn waited(&self, now: TrueTime) -> Option<Span> {
        if self.is_settled {
            return None;
        }
        self.calm_since.map(|since| now.since(since))
    }

    fn fail(&mut self, waited: Span, judge: &mut Judge) {
        judge.exercised(&FL1);
        self.is_settled = true;
        let bound = self.task_bound.unwrap_or(self.bound);
        let last_step = self.last_step_before_calm;
        let summary = format!(
            "for {waited} after the faults no client got a result from after step {last_step}; the bound is {bound}"
        );
        judge.fail(Failure::new(&FL1, summary));
    }
}

impl CheckRule<Process> for ProgressCheck {
    const PROPERTIES: &[Property] = &[FL1];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Sent, EventKind::Answered, EventKind::Calm]);

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(FL1, self.bound)]
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        let bound = self.task_bound.unwrap_or(self.bound);
        if let Some(waited) = self.waited(now).filter(|waited| *waited > bound) {
            return self.fail(waited, judge);
        }
        match event {
            Event::Calm { core } => {
                self.calm_since = Some(now);
                self.is_settled = core.is_empty();
                self.bound = self.bound + view.calm_allowance();
                self.task_bound = self.task_bound.map(|bound| bound + view.calm_allowance());
            }
            Event::Answered {
                reply: Layers::Upper(Reply::Digest(JobResult { task, .. })), ..
            } => {
                let is_new = task * self.steps_per_task > self.last_step_before_calm;
                if is_new && let Some(took) = self.waited(now) {
                    judge.exercised(&FL1);
                    judge.took(&FL1, took);
                    self.is_settled = true;
                }
            }
            event => {
                let Some((_, Message::Contribute { step, .. })) = sent_message(event) else {
                    return;
                };
                if self.calm_since.is_none() {
                    self.last_step_before_calm = self.last_step_before_calm.max(*step);
                } else if step / self.steps_per_task
                    > self.last_step_before_calm / self.steps_per_task
                {
                    self.task_bound = None;
                }
            }
        }
    }

    fn finish(&mut self, view: View<'_, Process>, judge: &mut Judge) {
        // A run that ends before the calm phase is not judged.
        if let Some(waited) = self.waited(view.now()) {
            self.fail(waited, judge);
        }
    }

    fn settled(&self) -> bool {
        self.is_settled
    }
}
