//! The steps of an epoch: the proxy hands the program's contributions to the library, which adds them to those of the other ranks.
//!
//! The proxy holds the contributions back if a checkpoint is due and the previous one is not yet durable on two nodes.
//! All other ranks then wait too. This limits the work that can be lost.
//!
//! The root holds two totals back. The sum of the first step shows that all ranks are ready, and its total waits until the log says
//! that the epoch runs. Before a planned change, the root marks a total as the last one. All ranks then save the state after it, and
//! the next sum shows that they have done so.

use super::{PendingCheckpoint, Proxy, Stage};
use crate::recovery::id::Rank;
use crate::recovery::job::{Contribution, JobState, RankData, Sum, Total};
use crate::recovery::message::{LibraryNotice, Notice, Release, StepTimes};
use crate::recovery::rules::Rules;
use crate::recovery::{Config, Cx, LIBRARY, MANAGER, PROGRAM, notify};
use crate::{LocalTime, NodeId, Span};
use litemap::LiteMap;

#[derive(Debug, Default)]
pub(super) struct StepProgress {
    pub(super) step: u64,
    /// The total of the step before, if that was completed in this epoch.
    previous_total: Option<Total>,
    /// The contributions of this node's ranks that the program has computed.
    contributions: LiteMap<Rank, Contribution>,
    /// The node whose disk holds these up, and since when.
    held_by: Option<(NodeId, LocalTime)>,
    /// Their sum, once the library has it.
    sent: Option<Sum>,
}

impl StepProgress {
    pub(super) fn starting_at(step: u64) -> Self {
        Self { step, ..Self::default() }
    }

    pub(super) fn is_computed(&self, rank_count: usize) -> bool {
        self.contributions.len() == rank_count
    }

    pub(super) const fn is_sent(&self) -> bool {
        self.sent.is_some()
    }

    /// Returns true if the epoch ends with the checkpoint before this step.
    fn is_after_last(&self) -> bool {
        self.previous_total.is_some_and(|total| total.is_last)
    }
}

impl Proxy {
    /// Handles the program's contribution to a step, and the checkpoint if one was due.
    pub(super) fn on_step<R: Rules>(
        &mut self,
        config: &Config<R>,
        step: u64,
        own: Contribution,
        checkpoint: Option<RankData>,
        cx: &mut Cx<'_, R>,
    ) {
        if let Some(total) = self.steps.previous_total.filter(|_| step + 1 == self.steps.step) {
            // The program has missed this total.
            return notify(PROGRAM, Notice::Total { epoch: self.roster.epoch, step, total }, cx);
        }
        if step != self.steps.step || self.steps.contributions.insert(own.rank, own).is_some() {
            return;
        }
        if let Some(work) = checkpoint {
            let state = config.rules.identify_state(&work);
            // A state is saved with all ranks of this node or not at all.
            if state > self.newest_saved.max(self.newest_dropped) {
                self.pending_checkpoints.insert(
                    (state, own.rank),
                    PendingCheckpoint { work, is_durable_here: false, is_durable_next: false },
                );
                self.store.write(config, own.rank, work, cx);
                self.send_copies(config, cx);
            }
        }
        if self.steps.is_computed(self.ranks.len()) && self.stage == Stage::Restoring {
            self.report.ready = self.restored.first().map(|work| config.rules.identify_state(work));
            self.report.are_all_ready =
                self.place.parent.is_none() && !config.rules.awaits_all_ranks();
            self.enter_stage(Stage::Ready, cx);
        }
        self.contribute(config, cx);
    }

    /// Hands the contributions to the library, unless an older checkpoint is not yet durable on two nodes.
    pub(super) fn contribute<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let step = self.steps.step;
        if self.stage < Stage::Ready
            || self.steps.is_sent()
            || !self.steps.is_computed(self.ranks.len())
        {
            return;
        }
        let interval = config.settings().interval;
        let is_held_back = if self.steps.is_after_last() {
            self.newest_saved.step < step
        } else {
            self.pending_checkpoints.keys().any(|(state, _)| state.step + interval <= step)
        };
        let now = cx.now();
        if is_held_back {
            let since = self.steps.held_by.map_or(now, |(_, since)| since);
            self.steps.held_by = self.node_with_slow_disk(config).map(|node| (node, since));
            return;
        }
        if let Some((node, since)) = self.steps.held_by.filter(|(node, _)| *node != config.me()) {
            self.pace_meter.add_wait_for_copy(node, now.since(since));
        }
        // The barrier needs one state from all nodes. So a quick node does not name that of this very step yet.
        let is_early = self.newest_saved.step == step && !self.steps.is_after_last();
        let saved = if is_early { self.saved_before } else { self.newest_saved };
        let sum = Sum::of(self.steps.contributions.values());
        self.steps.sent = Some(Sum { saved: Some(saved), ..sum });
        self.repeat_contributions(config, cx);
    }

    /// Hands the contributions to the library again, if it should have them.
    pub(super) fn repeat_contributions<R: Rules>(&self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let Some(own) = self.steps.sent else { return };
        let may_step = self.runs || self.report.are_all_ready && !config.rules.awaits_log();
        let release = match (may_step && !self.steps.is_after_last(), self.must_save) {
            (false, _) => Release::Hold,
            (true, false) => Release::Go,
            (true, true) => Release::Last,
        };
        let (epoch, step) = (self.roster.epoch, self.steps.step);
        notify(LIBRARY, Notice::Library(LibraryNotice::Reduce { epoch, step, own, release }), cx);
    }

    /// Handles the sum of all ranks for a step whose total the root holds back. `saved` is the state that all of them have saved.
    pub(super) fn on_gathered<R: Rules>(
        &mut self,
        config: &Config<R>,
        step: u64,
        saved: Option<JobState>,
        cx: &mut Cx<'_, R>,
    ) {
        let before = self.report;
        if step != self.steps.step || saved != Some(self.newest_saved) {
            return;
        }
        if self.steps.is_after_last() {
            self.report.stable = saved;
            self.report.is_last = true;
            self.report_result(config);
        }
        self.report.are_all_ready = true;
        if self.report != before {
            notify(MANAGER, Notice::Report(self.report), cx);
        }
    }

    /// Passes the total of a step on to the program. At the root, `saved` is a state that all ranks have saved.
    pub(super) fn on_total<R: Rules>(
        &mut self,
        config: &Config<R>,
        (step, total): (u64, Total),
        saved: Option<JobState>,
        times: Option<StepTimes>,
        cx: &mut Cx<'_, R>,
    ) {
        if step != self.steps.step || !self.steps.is_sent() {
            return;
        }
        let now = cx.now();
        self.stage = Stage::Running;
        self.steps = StepProgress::starting_at(step + 1);
        self.steps.previous_total = Some(total);
        self.restart_waits(now);
        self.report.stable = self.report.stable.max(saved.filter(|it| *it != JobState::START));
        notify(PROGRAM, Notice::Total { epoch: self.roster.epoch, step, total }, cx);
        let Some(times) = times else { return };
        let settings = config.settings();
        let is_saving = step.is_multiple_of(settings.interval);
        self.pace_meter.add_step(times, if is_saving { settings.saving } else { Span::ZERO }, now);
        // A slow disk holds up only the step of the next checkpoint, so a period must include that step.
        if is_saving || self.pending_checkpoints.is_empty() {
            let length = settings.recovery.mul_div_floor(1, 2);
            let pace = self.pace_meter.end_period(length, self.place.parent, now);
            self.report.pace = pace.or(self.report.pace);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recovery::{CorrectRules, Recovery, Settings, Ticket};
    use crate::{
        Context, DiskImage, DiskSlot, Effect, Host, LocalTime, NodeId, ProcessId, Span, WallTime,
        Window,
    };
    use core::num::NonZeroU32;

    /// A host whose time stands still, and that drops all effects.
    struct IdleHost;

    impl Host<Recovery<CorrectRules>> for IdleHost {
        fn now(&mut self) -> LocalTime {
            LocalTime::default()
        }

        fn wall(&mut self) -> WallTime {
            WallTime::default()
        }

        fn pick(&mut self, _: NonZeroU32) -> u32 {
            0
        }

        fn emit(&mut self, _: Effect<Recovery<CorrectRules>>) {}
    }

    #[test]
    fn a_sync_that_fails_between_two_ranks_holds_no_step_back() {
        let beat = Span::millis(10);
        let settings = Settings {
            nodes: 3,
            ranks: 3,
            keepers: 1,
            interval: 1,
            task: 5,
            work: Window::exactly(beat),
            saving: Span::ZERO,
            restoring: Span::ZERO,
            starting: Span::ZERO,
            watchers: 3,
            fanout: 8,
            beat,
            suspect: beat.times(5),
            silence: beat.times(5),
            patience: beat.times(5),
            recovery: beat.times(20),
        };
        let config = Config::new(CorrectRules, NodeId(1), settings, None).unwrap();
        let mut host = IdleHost;
        let cx = &mut Context::new(ProcessId::main(NodeId(1)), &mut host);
        let mut proxy = Proxy::start(&config, &DiskImage::default(), cx);
        proxy.ranks = Rank::all(2).collect();
        proxy.stage = Stage::Running;
        proxy.steps = StepProgress::starting_at(1);
        let [first, second] =
            [0, 1].map(|rank| RankData { step: 1, ..RankData::initial(Rank(rank)) });

        proxy.on_step(&config, 1, first.contribution(), Some(first), cx);
        let state = JobState { step: 1, ..JobState::START };
        let ticket = Ticket::Checkpoint { rank: Rank(0), state, slot: DiskSlot(0) };
        proxy.on_disk(&config, ticket, false, cx);
        proxy.on_step(&config, 1, second.contribution(), Some(second), cx);

        proxy.steps = StepProgress::starting_at(2);
        for work in [first, second] {
            proxy.on_step(&config, 2, work.contribution(), None, cx);
        }
        assert!(proxy.steps.is_sent(), "{:?}", proxy.pending_checkpoints);
    }
}
