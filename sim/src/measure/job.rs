//! Sums up the work and the standstills of a job, by comparing its steps with those of a quiet run.

use super::readings::{Reading, RunMeasures};
use super::table::{GOODPUT, LOST_STEPS, RECOVERY_TIME, STANDSTILLS, TOTAL_STANDSTILL};
use super::window::Window;
use crate::check::progress::{JobChange, JobStep};
use crate::cluster::clock::TrueTime;
use interregnum_core::Span;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StepLengths {
    pub(crate) count: u64,
    total: Span,
    longest: Span,
}

impl StepLengths {
    fn mean(self) -> Span {
        self.total.mul_div_floor(1, self.count.max(1))
    }
}

#[derive(Debug, Default)]
pub(super) struct Job {
    /// The steps of this run, and those of the quiet one.
    pub(super) own: StepLengths,
    pub(super) normal: StepLengths,
    /// False until the job reports a fact.
    pub(super) exists: bool,
    last_step_at: TrueTime,
    /// True if the present step follows a rollback.
    is_recovering: bool,
    pub(super) kept_step_count: u64,
    work_of_last_step: Span,
    lost_step_count: u64,
    rollback_count: u64,
    standstill_count: u64,
    total_standstill: Span,
    longest_standstill: Span,
    stands_still: bool,
}

impl Job {
    pub(super) fn on_change(&mut self, at: TrueTime, change: JobChange, window: &mut Window) {
        self.exists = true;
        match change {
            JobChange::Step(step) => {
                window.begin(at);
                self.add_standstill(at, step, window);
                let length = window.overlap(self.last_step_at, at);
                if length > Span::ZERO {
                    self.kept_step_count += 1;
                    self.own.count += 1;
                    self.own.total = self.own.total + length;
                    self.own.longest = self.own.longest.max(length);
                }
                self.last_step_at = at;
            }
            JobChange::PartOfStep(step) => {
                window.end_start(at);
                self.stands_still = self.add_standstill(at, step, window);
                if !self.stands_still {
                    let length = window.overlap(self.last_step_at, at) - step.checkpoint;
                    self.work_of_last_step = length.min(self.normal.mean());
                }
            }
            JobChange::Rollback(lost_steps) => {
                self.is_recovering = true;
                self.rollback_count += 1;
                self.lost_step_count += lost_steps;
                self.kept_step_count = self.kept_step_count.saturating_sub(lost_steps);
            }
        }
    }

    /// Counts the excess of a step that has lasted until `at`. Returns false if that step is no standstill.
    fn add_standstill(&mut self, at: TrueTime, step: JobStep, window: &Window) -> bool {
        let length = window.overlap(self.last_step_at, at) - step.checkpoint;
        let longest = self.normal.longest.mul_div_ceil(3 * step.ranks_of_node, 2);
        let is_standstill = std::mem::take(&mut self.is_recovering) || length > longest;
        if is_standstill {
            let excess = length - self.normal.mean().times(step.ranks_of_node);
            self.standstill_count += 1;
            self.total_standstill = self.total_standstill + excess;
            self.longest_standstill = self.longest_standstill.max(excess);
        }
        is_standstill
    }

    pub(super) fn read(&self, measures: &mut RunMeasures, counts: &mut Vec<(&'static str, u64)>) {
        if self.normal.count == 0 || !self.exists {
            return;
        }
        let kept_work = self.normal.mean().times(self.kept_step_count);
        // A fault may give the job faster nodes than it has in the quiet run.
        let useful =
            (kept_work + self.work_of_last_step).min(measures.length() - self.total_standstill);
        if let Some(share) = measures.share_of(useful) {
            measures.set(Reading::new(&GOODPUT, share).open_if(self.stands_still));
        }
        let longest = self.longest_standstill.as_nanos();
        let total = self.total_standstill.as_nanos();
        measures.set(Reading::new(&RECOVERY_TIME, longest).open_if(self.stands_still));
        measures.set(Reading::new(&LOST_STEPS, self.lost_step_count));
        measures.set(Reading::new(&STANDSTILLS, self.standstill_count));
        measures.set(Reading::new(&TOTAL_STANDSTILL, total).open_if(self.stands_still));
        let sums = [
            ("max_stood_still_us", longest / 1_000),
            ("lost_steps", self.lost_step_count),
            ("standstills", self.standstill_count),
            ("stood_still_us", total / 1_000),
            ("kept_steps", self.kept_step_count),
            ("kept_steps_us", kept_work.as_nanos() / 1_000),
            ("rollbacks", self.rollback_count),
            ("measured_us", measures.length().as_nanos() / 1_000),
        ];
        counts.extend(sums.into_iter().filter(|(_, sum)| *sum > 0));
    }
}
