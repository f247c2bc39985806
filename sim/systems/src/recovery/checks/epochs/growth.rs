//! Checks FL2: a job that has shrunk uses all healed nodes again after the faults.
//!
//! A node that is not healed but runs may disturb each attempt to grow. So a run is judged only if all such nodes are
//! down.

use super::demotions::Demotions;
use crate::recovery::checks::evidence::completed_step;
use crate::recovery::process::Process;
use crate::recovery::properties::FL2;
use interregnum_core::recovery::Record;
use interregnum_sim::prelude::*;

#[derive(Clone, Debug, Default)]
pub(crate) struct GrowthCheck {
    demotions: Demotions,
    /// The longest duration of the calm phase, and the latest end of the run once that phase has begun.
    calm_length: Span,
    ends_at: TrueTime,
    /// The healed nodes, in a calm phase in which all others are down. Otherwise empty.
    healed: NodeSet,
    /// The time of the first step of the latest epoch in such a calm phase, if more nodes could work.
    shrunk_since: Option<TrueTime>,
    /// True from the end of such a wait until the epoch with more nodes has made a step.
    awaits_step: bool,
}

impl GrowthCheck {
    pub(crate) fn new(demotions: Demotions, calm_length: Span) -> Self {
        Self { demotions, calm_length, ..Self::default() }
    }

    /// Returns true if more healed nodes could work than do.
    fn must_grow(&self) -> bool {
        let roster = &self.demotions.latest;
        !self.healed.is_empty()
            && (roster.working_nodes().len() as usize)
                < roster.ranks.len().min(self.healed.len() as usize)
    }

    fn on_roster(&mut self, judge: &mut Judge) {
        let now = judge.now();
        if let Some(since) = self.shrunk_since.take()
            && !self.must_grow()
        {
            self.awaits_step = true;
            // If the bound is longer than the rest of the run, a job that never grows would have passed, too.
            let bound = judge.counts(&FL2).bound;
            judge.exercised_if(&FL2, bound.is_some_and(|bound| since.after(bound) < self.ends_at));
            judge.counts(&FL2).took = Some(now.since(since));
        }
    }

    /// Judges a step of the latest epoch.
    fn on_step(&mut self, judge: &mut Judge) {
        let now = judge.now();
        let waited = now.since(*self.shrunk_since.get_or_insert(now));
        let bound = self.demotions.bound(self.healed);
        judge.counts(&FL2).bound = Some(bound);
        if waited > bound {
            judge.exercised(&FL2);
            let epoch = self.demotions.latest.epoch;
            let healed = self.healed;
            let working_count = self.demotions.latest.working_nodes().len();
            let summary = format!(
                "{healed} are healed, but for {waited} only {working_count} nodes have shared the ranks in {epoch}; \
                 the bound is {bound}"
            );
            judge.fail(Failure::new(&FL2, summary));
        }
    }
}

impl CheckRule<Process> for GrowthCheck {
    const PROPERTIES: &[Property] = &[FL2];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Notified,
        EventKind::Durable,
        EventKind::Booted,
        EventKind::Calm,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        match event {
            Event::Calm { healed } => {
                self.ends_at = view.now().after(self.calm_length);
                let others = view.nodes().difference(*healed);
                if !others.iter().any(|node| view.is_up(ProcessId::main(node))) {
                    self.healed = *healed;
                }
            }
            Event::Booted { process, .. } if !self.healed.contains(process.node) => {
                self.healed = NodeSet::EMPTY;
                self.shrunk_since = None;
            }
            Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. }
                if roster.epoch > self.demotions.latest.epoch =>
            {
                self.demotions.on_roster(roster, view);
                self.on_roster(judge);
            }
            event
                if (self.must_grow() || self.awaits_step)
                    && completed_step(event)
                        .is_some_and(|it| it.epoch == self.demotions.latest.epoch) =>
            {
                self.awaits_step = false;
                if self.must_grow() {
                    self.on_step(judge);
                }
            }
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        !self.must_grow() && !self.awaits_step
    }
}
