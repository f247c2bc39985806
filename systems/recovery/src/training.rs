//! Shows the training of the model: a curve of its error, and the weights at the end. This check judges nothing; FS11
//! compares each step with training that never fails.

use super::evidence::sent_notice;
use interregnum_core::recovery::{Epoch, Gradient, Notice, PROXY, Recovery, Rules, Weights};
use interregnum_sim::check::{Check, Curve, PropertyCounts, Report, ReportTable, View};
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};

/// The number of flowers on which the model is trained.
const FLOWER_COUNT: u64 = 150;
/// The highest number of rollbacks that are marked on the curve.
const MAX_MARKS: usize = 200;

/// The curve of the error, and the newest weights.
#[derive(Clone, Debug)]
pub(super) struct TrainingCurve {
    curve: Curve,
    /// The latest epoch in which a step was completed.
    epoch: Epoch,
    /// The number of steps that are complete in this epoch.
    step: u64,
    weights: Weights,
    loss: u64,
}

impl TrainingCurve {
    pub(super) fn new() -> Self {
        Self {
            curve: Curve::new("Mean squared error of the trained model", "mm²", 3),
            epoch: Epoch::default(),
            step: 0,
            weights: Weights::default(),
            loss: 0,
        }
    }

    fn on_step(&mut self, now: u64, epoch: Epoch, step: u64, gradient: Gradient) {
        if epoch < self.epoch || (epoch == self.epoch && step < self.step) {
            return;
        }
        if epoch > self.epoch
            && self.epoch != Epoch::default()
            && self.curve.marks.len() < MAX_MARKS
        {
            let lost = self.step.saturating_sub(step);
            self.curve.marks.push((now, format!("{epoch}: {lost} steps back")));
        }
        (self.epoch, self.step) = (epoch, step + 1);
        // The loss has 20 binary places, and the curve three decimal places.
        self.loss = (gradient.loss * 1_000 / FLOWER_COUNT) >> 20;
        self.curve.push(now, self.loss);
    }
}

impl<R: Rules> Check<Recovery<R>> for TrainingCurve {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Notified])
    }

    fn observe(
        &mut self,
        event: &Event<'_, Recovery<R>>,
        view: View<'_, Recovery<R>>,
        _: &mut Report,
    ) {
        match sent_notice(event) {
            Some((from, Notice::Total { epoch, step, total })) if from.part == PROXY => {
                self.on_step(view.now().0, *epoch, *step, total.gradient);
            }
            Some((_, Notice::Restore { work, .. })) => self.weights = work.weights,
            Some((_, Notice::Step { digest: Some(result), .. })) => self.weights = result.weights,
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn curves(&self) -> Vec<Curve> {
        vec![self.curve.clone()]
    }

    fn tables(&self) -> Vec<ReportTable> {
        let columns = ["Steps", "Mean squared error", "Weights at the last result"];
        let error = format!("{}.{:03} mm²", self.loss / 1_000, self.loss % 1_000);
        let row = vec![self.step.to_string(), error, format!("{:?}", self.weights)];
        vec![ReportTable {
            title: "Trained model".to_owned(),
            columns: columns.map(str::to_owned).into(),
            rows: vec![row],
            left_out: 0,
        }]
    }
}
