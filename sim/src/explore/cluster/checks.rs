//! The checks in a search. A check remembers what it has observed, so its memory is a part of the state.
//!
//! States share their checks. If a step has an event for a check, the check is copied first, and the copy observes the
//! event. The next state gets the copy only if its memory has changed.

use super::exercise_counts::ExerciseCounts;
use super::summands::{check_fingerprint, replace_summand};
use crate::check::{CopyableCheck, Failure, Property, Report, View};
use crate::cluster::Cluster;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event, EventKind, positions_by_kind};
use interregnum_core::{Fingerprint, FingerprintHasher, Machine};
use std::sync::Arc;

/// A check and the fingerprint of its memory.
pub(super) struct CheckState<M: Machine> {
    pub(super) check: Box<dyn CopyableCheck<M>>,
    pub(super) fingerprint: Fingerprint,
}

impl<M: Machine> CheckState<M> {
    pub(super) fn new(check: Box<dyn CopyableCheck<M>>, view: View<'_, M>) -> Self {
        let fingerprint = memory_fingerprint(&*check, view);
        Self { check, fingerprint }
    }

    /// Returns the check after time has passed; `None` if that does not change its memory.
    pub(super) fn after_beat(&self, view: View<'_, M>) -> Option<Self> {
        let fingerprint = memory_fingerprint(&*self.check, view);
        (fingerprint != self.fingerprint).then(|| Self { check: self.check.branch(), fingerprint })
    }
}

fn memory_fingerprint<M: Machine>(check: &dyn CopyableCheck<M>, view: View<'_, M>) -> Fingerprint {
    let mut hasher = FingerprintHasher::new();
    CopyableCheck::fold(check, view, &mut hasher);
    hasher.fingerprint()
}

/// The checks of the current state, and their copies that change during a step.
pub(super) struct Checks<M: Machine> {
    pub(super) current: Vec<Arc<CheckState<M>>>,
    /// A changed copy of each check that has received an event in this step.
    copies: Vec<Option<Box<dyn CopyableCheck<M>>>>,
    /// For each kind of event, the indices of the checks that observe it.
    observers: [Vec<usize>; EventKind::ALL.len()],
    pub(super) report: Report,
    /// True if a client received an answer, so that the history can be judged again.
    has_new_answer: bool,
    pub(super) exercised: ExerciseCounts,
}

impl<M: Machine> Checks<M> {
    pub(super) fn new(
        checks: Vec<Box<dyn CopyableCheck<M>>>,
        properties: &[&'static Property],
        view: View<'_, M>,
    ) -> Self {
        let exercised = ExerciseCounts::new(&checks, properties);
        let interests: Vec<_> = checks.iter().map(|check| check.interest()).collect();
        let copies = checks.iter().map(|_| None).collect();
        let current =
            checks.into_iter().map(|check| Arc::new(CheckState::new(check, view))).collect();
        Self {
            current,
            copies,
            observers: positions_by_kind(&interests),
            report: Report::default(),
            has_new_answer: false,
            exercised,
        }
    }

    /// Sets the checks to those of a state.
    pub(super) fn load(&mut self, current: &[Arc<CheckState<M>>]) {
        self.current.clear();
        self.current.extend(current.iter().cloned());
        for copy in &mut self.copies {
            *copy = None;
        }
        self.report = Report::default();
        self.has_new_answer = false;
    }

    /// Shows an event to the checks that observe its kind.
    pub(super) fn observe(&mut self, cluster: &Cluster<M>, now: TrueTime, event: &Event<'_, M>) {
        self.has_new_answer |= event.kind() == EventKind::Answered;
        for &check_index in &self.observers[event.kind() as usize] {
            let copy = self.copies[check_index]
                .get_or_insert_with(|| self.current[check_index].check.branch());
            copy.observe(event, View::new(cluster, now), &mut self.report);
        }
    }

    /// Returns the failure of this step, if any, and counts the exercised properties.
    ///
    /// Some checks judge a history only at its end. So after each answer to a client, a copy of the check is finished
    /// as if the history ended here.
    ///
    /// # Errors
    /// Returns the id of a property that could not be decided.
    pub(super) fn judge_step(
        &mut self,
        cluster: &Cluster<M>,
        now: TrueTime,
    ) -> Result<Option<Failure>, String> {
        for (check_index, copy) in self.copies.iter().enumerate() {
            if let Some(copy) = copy {
                self.exercised.add_difference(
                    check_index,
                    &*self.current[check_index].check,
                    &**copy,
                );
            }
        }
        if let Some(failure) = self.report.failure.take() {
            return Ok(Some(failure));
        }
        if !self.has_new_answer {
            return Ok(None);
        }
        for (check_index, copy) in self.copies.iter().enumerate() {
            let Some(copy) = copy else { continue };
            let mut finished = copy.branch();
            finished.finish(View::new(cluster, now), &mut self.report);
            self.exercised.add_difference(check_index, &**copy, &*finished);
            if let Some(failure) = self.report.failure.take().filter(|f| !f.is_liveness_failure()) {
                return Ok(Some(failure));
            }
            let mut undecided = None;
            finished.each_tally(&mut |counts| {
                undecided = undecided.or(counts.undecided.is_some().then_some(counts.property.id));
            });
            if let Some(property) = undecided {
                return Err(property.to_owned());
            }
        }
        Ok(None)
    }

    /// Adds the checks that have changed in this step to `changed`, and updates the fingerprint of the state.
    pub(super) fn collect_changed(
        &mut self,
        view: View<'_, M>,
        changed: &mut Vec<(usize, Arc<CheckState<M>>)>,
        fingerprint: &mut u128,
    ) {
        for (check_index, copy) in self.copies.iter_mut().enumerate() {
            let Some(copy) = copy.take() else { continue };
            let before = &self.current[check_index];
            let after = CheckState::new(copy, view);
            if after.fingerprint != before.fingerprint {
                replace_summand(
                    fingerprint,
                    check_fingerprint(check_index, before.fingerprint),
                    check_fingerprint(check_index, after.fingerprint),
                );
                changed.push((check_index, Arc::new(after)));
            }
        }
    }
}
