//! Checks FL2: a job that has shrunk uses all healed nodes again after the faults.
//!
//! A node that is not healed but runs may disturb each attempt to grow. So a run is judged only if all such nodes are
//! down.

use crate::checks::evidence::sent_message;
use crate::process::Process;
use crate::properties::FL2;
use interregnum_core::recovery::{Epoch, Message, Record, Roster};
use interregnum_sim::prelude::*;

/// The highest number of times that the pause before the job grows may double.
pub(crate) const MAX_DOUBLINGS: u64 = 10;

#[derive(Clone, Debug, Default)]
pub(crate) struct GrowthCheck {
    /// The longest first pause before the job grows.
    pause: Span,
    /// The longest time to find a director and to form an epoch.
    forming_time: Span,
    /// The longest duration of the calm phase, and the latest end of the run once that phase has begun.
    calm_length: Span,
    ends_at: TrueTime,
    latest_epoch: Epoch,
    rank_count: usize,
    /// The number of nodes with a rank in the latest epoch.
    working_count: usize,
    /// The time at which the first node recorded the latest epoch.
    began_at: TrueTime,
    /// True if the latest epoch has more working nodes than the one before, which ran.
    has_grown: bool,
    /// True if it has grown, and the one before has lasted so long that its pause may have been over.
    is_attempt: bool,
    /// The number of attempts that may have failed since an epoch that has grown, or has a node for each rank, made a
    /// state stable.
    failure_count: u64,
    /// The healed nodes, in a calm phase in which all others are down. Otherwise empty.
    healed: NodeSet,
    /// The time of the first step of the latest epoch in such a calm phase, if more nodes could work.
    shrunk_since: Option<TrueTime>,
}

impl GrowthCheck {
    pub(crate) fn new(pause: Span, forming_time: Span, calm_length: Span) -> Self {
        Self { pause, forming_time, calm_length, ..Self::default() }
    }

    /// Returns true if more healed nodes could work than do.
    fn must_grow(&self) -> bool {
        self.working_count < self.rank_count.min(self.healed.len() as usize)
    }

    fn on_roster(&mut self, roster: &Roster, judge: &mut Judge) {
        let now = judge.now();
        let has_saved = roster.stable.state.epoch == self.latest_epoch;
        let is_shrunk = self.working_count < self.rank_count;
        if has_saved && (self.has_grown || !is_shrunk) {
            self.failure_count = 0;
        } else {
            self.failure_count += u64::from(self.is_attempt);
        }
        let may_grow = is_shrunk && roster.stable.ran == self.latest_epoch;
        let is_successor = roster.epoch == self.latest_epoch.next();
        // With the highest error of clocks, 50 %, the shortest pause is a third of the longest.
        let may_be_due = may_grow && now.since(self.began_at).times(3) >= self.pause;
        // An epoch that no node has recorded may have been a failed attempt.
        self.failure_count += u64::from(may_be_due && !is_successor);
        let working_count = roster.working_nodes().len() as usize;
        self.has_grown = may_grow && is_successor && working_count > self.working_count;
        self.is_attempt = self.has_grown && may_be_due;
        self.began_at = now;
        self.latest_epoch = roster.epoch;
        self.rank_count = roster.ranks.len();
        self.working_count = working_count;
        if let Some(since) = self.shrunk_since.take()
            && !self.must_grow()
        {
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
        let bound =
            self.pause.times(1 << self.failure_count.min(MAX_DOUBLINGS)) + self.forming_time;
        judge.counts(&FL2).bound = Some(bound);
        if waited > bound {
            judge.exercised(&FL2);
            let epoch = self.latest_epoch;
            let healed = self.healed;
            let working_count = self.working_count;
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
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Sent, EventKind::Durable, EventKind::Booted, EventKind::Calm]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        match event {
            Event::Calm { core } => {
                self.ends_at = view.now().after(self.calm_length);
                let others = view.nodes().difference(*core);
                if !others.iter().any(|node| view.is_up(ProcessId::main(node))) {
                    self.healed = *core;
                }
            }
            Event::Booted { process, .. } if !self.healed.contains(process.node) => {
                self.healed = NodeSet::EMPTY;
                self.shrunk_since = None;
            }
            Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. }
                if roster.epoch > self.latest_epoch =>
            {
                self.on_roster(roster, judge);
            }
            event if self.must_grow() => {
                if let Some((_, Message::Contribute { epoch, .. })) = sent_message(event)
                    && *epoch == self.latest_epoch
                {
                    self.on_step(judge);
                }
            }
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        !self.must_grow()
    }
}
