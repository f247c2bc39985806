//! Measures what this node adds to the steps of the job: its own work, and its waits for single links.
//!
//! The means of two periods in a row are compared, and the lower one counts. So a single pause or loss makes no node slow.

use crate::recovery::echo::Pace;
use crate::recovery::message::StepTimes;
use crate::{LocalTime, NodeId, Span};

#[derive(Debug, Default)]
pub(super) struct PaceMeter {
    began_at: Option<LocalTime>,
    step_count: u64,
    sums: Times,
    /// The means of the previous period.
    previous: Option<Times>,
    /// The node that has last held up a step by a second copy of a checkpoint.
    holder: Option<NodeId>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Times {
    /// It includes the time for `holder`.
    own: Span,
    parent: Span,
    holder: Span,
}

impl PaceMeter {
    pub(super) fn add_wait_for_copy(&mut self, holder: NodeId, time: Span) {
        self.holder = Some(holder);
        self.sums.holder = self.sums.holder + time;
    }

    /// Adds a step. `saving` is the usual time of its checkpoint.
    pub(super) fn add_step(&mut self, times: StepTimes, saving: Span, now: LocalTime) {
        self.began_at.get_or_insert(now);
        self.step_count += 1;
        self.sums.own = self.sums.own + (times.own - saving);
        self.sums.parent = self.sums.parent + times.link;
    }

    /// Ends the period if it has lasted for `length`. Returns the pace from the second period on.
    pub(super) fn end_period(
        &mut self,
        length: Span,
        parent: Option<NodeId>,
        now: LocalTime,
    ) -> Option<Pace> {
        self.began_at.filter(|at| now.since(*at) >= length)?;
        self.began_at = Some(now);
        let count = core::mem::take(&mut self.step_count);
        let sums = core::mem::take(&mut self.sums);
        let mean = |sum: Span| sum.mul_div_floor(1, count.max(1));
        let own = mean(sums.own - sums.holder);
        let means = Times { own, parent: mean(sums.parent), holder: mean(sums.holder) };
        let previous = self.previous.replace(means)?;
        let links = [
            parent.map(|node| (node, means.parent.min(previous.parent))),
            self.holder.map(|node| (node, means.holder.min(previous.holder))),
        ];
        let link = links.into_iter().flatten().max_by_key(|(_, time)| *time);
        Some(Pace { own: means.own.min(previous.own), link })
    }
}
