//! Checks FL1: the job goes on after the faults.

use super::evidence::sent_message;
use super::properties::FL1;
use interregnum_core::recovery::{JobResult, Message, Recovery, Reply, Rules};
use interregnum_core::{Layers, Span};
use interregnum_sim::check::{Check, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};

/// The check of FL1. The calm phase follows the faults. There, the check waits for a client to get a result that was
/// not computed before.
#[derive(Clone, Debug)]
pub(super) struct ProgressCheck {
    counts: PropertyCounts,
    steps_per_task: u64,
    calm_since: Option<TrueTime>,
    /// True if no result is due any more: one has come, it is overdue, or too few nodes are healed for the job to go on.
    is_settled: bool,
    /// The last step that any node had contributed to before the calm phase.
    last_step_before_calm: u64,
}

impl ProgressCheck {
    pub(super) fn new(steps_per_task: u64, bound: Span) -> Self {
        let counts = PropertyCounts { bound: Some(bound), ..PropertyCounts::new(&FL1) };
        Self {
            counts,
            steps_per_task,
            calm_since: None,
            is_settled: false,
            last_step_before_calm: 0,
        }
    }

    /// Returns the time since the calm phase began, if clients still wait for a new result.
    fn waited(&self, now: TrueTime) -> Option<Span> {
        self.calm_since.filter(|_| !self.is_settled).map(|since| now.since(since))
    }

    /// Counts a violation, and returns its failure.
    fn fail(&mut self, now: TrueTime, waited: Span) -> Failure {
        self.counts.exercised(now);
        self.counts.violated += 1;
        self.is_settled = true;
        let bound = self.counts.bound.unwrap_or(Span::ZERO);
        let last_step = self.last_step_before_calm;
        let summary = format!(
            "for {waited} after the faults no client got a result from after step {last_step}; the bound is {bound}"
        );
        Failure::new(&FL1, summary)
    }
}

impl<R: Rules> Check<Recovery<R>> for ProgressCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Sent, EventKind::Answered, EventKind::Calm])
    }

    fn observe(
        &mut self,
        event: &Event<'_, Recovery<R>>,
        view: View<'_, Recovery<R>>,
        report: &mut Report,
    ) {
        let now = view.now();
        if let Some(waited) = self.waited(now).filter(|waited| Some(*waited) > self.counts.bound) {
            return report.fail(self.fail(now, waited));
        }
        match event {
            Event::Calm { core } => {
                (self.calm_since, self.is_settled) = (Some(now), core.is_empty())
            }
            Event::Answered {
                reply: Layers::Upper(Reply::Digest(JobResult { task, .. })), ..
            } => {
                let is_new = task * self.steps_per_task > self.last_step_before_calm;
                if let Some(took) = self.waited(now).filter(|_| is_new) {
                    self.counts.exercised(now);
                    (self.counts.took, self.is_settled) = (Some(took), true);
                }
            }
            _ if self.calm_since.is_some() => {}
            event => {
                if let Some((_, Message::Contribute { step, .. })) = sent_message(event) {
                    self.last_step_before_calm = self.last_step_before_calm.max(*step);
                }
            }
        }
    }

    fn finish(&mut self, view: View<'_, Recovery<R>>, report: &mut Report) {
        // A run that ends before the calm phase is not judged.
        if let Some(waited) = self.waited(view.now()) {
            report.fail(self.fail(view.now(), waited));
        }
    }

    fn settled(&self) -> bool {
        self.is_settled
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
