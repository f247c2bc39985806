//! Checks FL2: a job that has shrunk uses all nodes again after the faults.

use super::evidence::sent_message;
use super::properties::FL2;
use interregnum_core::recovery::{Epoch, Message, Record, Recovery, Roster, Rules};
use interregnum_core::{Layers, Span};
use interregnum_sim::check::{Check, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};

/// The highest number of shrunk epochs in a run that is still judged. Each may double the pause before the job grows, and
/// after more of them the pause outlasts the calm phase.
const MAX_SHRUNK_EPOCHS: u32 = 4;

/// The check of FL2.
#[derive(Clone, Debug)]
pub(super) struct GrowthCheck {
    counts: PropertyCounts,
    /// The longest first pause before the job grows.
    pause: Span,
    /// The longest time to find a director and to form an epoch.
    forming_time: Span,
    latest_epoch: Epoch,
    /// True if a node has several ranks in the latest epoch.
    is_shrunk: bool,
    shrunk_count: u32,
    /// True in a calm phase that has healed all nodes.
    are_all_healed: bool,
    /// The time of the first step of the latest epoch in such a calm phase, if the epoch is shrunk.
    shrunk_since: Option<TrueTime>,
}

impl GrowthCheck {
    pub(super) fn new(pause: Span, forming_time: Span) -> Self {
        Self {
            counts: PropertyCounts::new(&FL2),
            pause,
            forming_time,
            latest_epoch: Epoch::default(),
            is_shrunk: false,
            shrunk_count: 0,
            are_all_healed: false,
            shrunk_since: None,
        }
    }

    fn is_judged(&self) -> bool {
        self.are_all_healed && self.is_shrunk && self.shrunk_count <= MAX_SHRUNK_EPOCHS
    }

    fn on_roster(&mut self, roster: &Roster, now: TrueTime) {
        self.latest_epoch = roster.epoch;
        self.is_shrunk = (roster.working_nodes().len() as usize) < roster.ranks.len();
        self.shrunk_count += u32::from(self.is_shrunk);
        if let Some(since) = self.shrunk_since.take().filter(|_| !self.is_shrunk) {
            self.counts.exercised(now);
            self.counts.took = Some(now.since(since));
        }
    }

    /// Judges a step of the latest epoch.
    fn on_step(&mut self, now: TrueTime) -> Option<Failure> {
        let waited = now.since(*self.shrunk_since.get_or_insert(now));
        let bound = self.pause.times(1 << (self.shrunk_count - 1)) + self.forming_time;
        self.counts.bound = Some(bound);
        (waited > bound).then(|| {
            self.counts.violated += 1;
            let epoch = self.latest_epoch;
            let summary = format!(
                "all nodes are healed, but for {waited} a node has had several ranks in {epoch}; the bound is {bound}"
            );
            Failure::new(&FL2, summary)
        })
    }
}

impl<R: Rules> Check<Recovery<R>> for GrowthCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Sent, EventKind::Durable, EventKind::Calm])
    }

    fn observe(
        &mut self,
        event: &Event<'_, Recovery<R>>,
        view: View<'_, Recovery<R>>,
        report: &mut Report,
    ) {
        match event {
            Event::Calm { core } => self.are_all_healed = *core == view.nodes(),
            Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. }
                if roster.epoch > self.latest_epoch =>
            {
                self.on_roster(roster, view.now());
            }
            event if self.is_judged() => {
                if let Some((_, Message::Contribute { epoch, .. })) = sent_message(event)
                    && *epoch == self.latest_epoch
                    && let Some(failure) = self.on_step(view.now())
                {
                    report.fail(failure);
                }
            }
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        !self.is_judged()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
