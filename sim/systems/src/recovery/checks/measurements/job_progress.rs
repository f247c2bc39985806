//! Reports the steps and the rollbacks of the job for the measures. A step is complete when the first proxy has its total.

use crate::recovery::checks::evidence::{RostersByEpoch, sent_notice};
use crate::recovery::process::Process;
use crate::recovery::settings::RecoverySettings;
use interregnum_core::recovery::{Epoch, Notice, PROXY};
use interregnum_sim::check::progress::{JobChange, JobStep, Progress};
use interregnum_sim::prelude::*;

#[derive(Clone, Debug, Default)]
pub(crate) struct JobProgress {
    checkpoint_every: u64,
    checkpoint_takes: Span,
    pub(super) rosters: RostersByEpoch,
    /// The last epoch that has completed a step, and the most ranks that one of its nodes has.
    epoch: Epoch,
    ranks_of_node: u64,
    /// The number of completed steps that the job has now, and of those that a stable checkpoint contains.
    completed_steps: u64,
    stable_steps: u64,
}

impl JobProgress {
    pub(crate) fn new(settings: &RecoverySettings) -> Self {
        Self {
            checkpoint_every: settings.checkpoint_every.max(1),
            checkpoint_takes: settings.checkpoint_takes.0,
            ranks_of_node: 1,
            ..Self::default()
        }
    }

    /// Returns the number of steps that the job has completed, if `epoch` is the last one that has completed any.
    pub(super) fn completed_steps_in(&self, epoch: Epoch) -> Option<u64> {
        (epoch == self.epoch).then_some(self.completed_steps)
    }

    /// Describes the next step of the present epoch.
    const fn next_step(&self) -> JobStep {
        let saves =
            self.completed_steps > 0 && self.completed_steps.is_multiple_of(self.checkpoint_every);
        let checkpoint = if saves { self.checkpoint_takes } else { Span::ZERO };
        JobStep { ranks_of_node: self.ranks_of_node, checkpoint }
    }

    fn roll_back(&self, step: u64, now: TrueTime, report: &mut Report) {
        if self.completed_steps > 0 {
            let lost_steps = self.completed_steps.saturating_sub(step);
            report.progress(now, Progress::Job(JobChange::Rollback(lost_steps)));
        }
    }

    fn on_total(&mut self, epoch: Epoch, step: u64, now: TrueTime, report: &mut Report) {
        if epoch < self.epoch || epoch == self.epoch && step < self.completed_steps {
            return;
        }
        let mut completed = self.next_step();
        if epoch > self.epoch {
            self.roll_back(step, now, report);
            if let Some(roster) = self.rosters.get(epoch) {
                let node_count = roster.working_nodes().len().max(1);
                self.ranks_of_node = (roster.ranks.len() as u64).div_ceil(node_count.into());
            }
            self.epoch = epoch;
            self.stable_steps = step;
            completed = JobStep { ranks_of_node: self.ranks_of_node, checkpoint: Span::ZERO };
        }
        report.progress(now, Progress::Job(JobChange::Step(completed)));
        self.completed_steps = step + 1;
    }

    pub(super) fn observe(
        &mut self,
        event: &Event<'_, Process>,
        now: TrueTime,
        report: &mut Report,
    ) {
        self.rosters.on_event(event);
        match sent_notice(event) {
            Some((from, Notice::Total { epoch, step, .. })) if from.part == PROXY => {
                self.on_total(*epoch, *step, now, report);
            }
            Some((_, Notice::Report(of_proxy))) => {
                let stable = of_proxy.stable.filter(|state| state.epoch == self.epoch);
                self.stable_steps = self.stable_steps.max(stable.map_or(0, |state| state.step));
            }
            _ => {}
        }
    }

    /// Reports the step that lasts when the measures end. A job whose epoch is over has lost all since its stable checkpoint.
    pub(super) fn end(&self, goes_on: Option<Epoch>, now: TrueTime, report: &mut Report) {
        if goes_on != Some(self.epoch) {
            self.roll_back(self.stable_steps, now, report);
        }
        report.progress(now, Progress::Job(JobChange::PartOfStep(self.next_step())));
    }
}
