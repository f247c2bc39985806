//! Shows the training of the model: a curve of its error, and the weights after some tasks. This check judges nothing;
//! FS11 compares each step with training that never fails.

use crate::recovery::checks::evidence::sent_notice;
use crate::recovery::process::Process;
use interregnum_core::recovery::{Epoch, Gradient, JobResult, Notice, PROXY, Rank, Shard};
use interregnum_sim::check::{Check, Curve, PropertyCounts, Report, ReportTable, View};
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use litemap::LiteMap;

/// The number of flowers on which the model is trained.
const FLOWER_COUNT: u64 = 150;
/// The highest number of rollbacks that are marked on the curve.
const MAX_MARKS: usize = 200;

/// The curve of the error, and the results of some tasks.
#[derive(Clone, Debug, Default)]
pub(crate) struct TrainingCurve {
    curve: Curve,
    /// The latest epoch in which a step was completed.
    epoch: Epoch,
    /// The number of steps that are complete in this epoch.
    step: u64,
    /// The number of rollbacks after the last one that is marked.
    unmarked_count: u64,
    /// The results of tasks 1, 2, 4, 8 and so on, by which two runs can be compared, and of the highest task.
    results: LiteMap<u64, JobResult>,
}

impl TrainingCurve {
    pub(crate) fn new() -> Self {
        let curve = Curve::new("Mean squared error of the trained model", "mm²", 3);
        Self { curve, ..Self::default() }
    }

    fn on_step(&mut self, now: u64, epoch: Epoch, step: u64, gradient: Gradient) {
        if epoch < self.epoch || (epoch == self.epoch && step < self.step) {
            return;
        }
        if epoch > self.epoch && self.epoch != Epoch::default() {
            if self.curve.marks.len() < MAX_MARKS {
                let lost = self.step.saturating_sub(step);
                self.curve.marks.push((now, format!("{epoch}: {lost} steps back")));
            } else {
                self.unmarked_count += 1;
            }
        }
        self.epoch = epoch;
        self.step = step + 1;
        self.curve.push(now, mean_error(gradient));
    }

    /// Records a result. If a task is computed again after a rollback, its later result counts.
    fn on_result(&mut self, result: JobResult) {
        self.results.insert(result.task, result);
        let highest = self.results.last().map(|(task, _)| *task);
        self.results.retain(|task, _| task.is_power_of_two() || Some(*task) == highest);
    }
}

/// Returns the mean squared error in units of 0.001 mm², given the gradient for all flowers.
const fn mean_error(gradient: Gradient) -> u64 {
    // The loss has 20 binary places.
    (gradient.loss * 1_000 / FLOWER_COUNT) >> 20
}

fn table_row(JobResult { task, value, weights }: &JobResult) -> Vec<String> {
    let error = mean_error(Shard::of(Rank(0), 1).gradient(*weights));
    vec![
        task.to_string(),
        format!("{}.{:03} mm²", error / 1_000, error % 1_000),
        format!("{weights:?}"),
        format!("{:?}", weights.0),
        format!("{value:016x}"),
    ]
}

impl Check<Process> for TrainingCurve {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Notified])
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, _: &mut Report) {
        match sent_notice(event) {
            Some((from, Notice::Total { epoch, step, total })) if from.part == PROXY => {
                self.on_step(view.now().0, *epoch, *step, total.gradient);
            }
            Some((_, Notice::Step { digest: Some(result), .. })) => self.on_result(*result),
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn curves(&self) -> Vec<Curve> {
        let mut curve = self.curve.clone();
        if self.unmarked_count > 0
            && let Some((_, label)) = curve.marks.last_mut()
        {
            *label = format!("{label}; {} later rollbacks are not marked", self.unmarked_count);
        }
        vec![curve]
    }

    fn tables(&self) -> Vec<ReportTable> {
        let columns = [
            "Task",
            "Mean squared error",
            "Weights",
            "Exact weights, in 2^-20",
            "Checksum of all steps",
        ];
        vec![ReportTable {
            title: "Trained model".to_owned(),
            columns: columns.map(str::to_owned).into(),
            rows: self.results.values().map(table_row).collect(),
            left_out: 0,
        }]
    }
}
