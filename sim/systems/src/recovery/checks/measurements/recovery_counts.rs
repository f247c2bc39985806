//! Collects the counters of a run, and the data for its timelines.

use super::job_progress::JobProgress;
use super::recoveries::{CompletedRecovery, PastRecoveries, StageTimes};
use crate::recovery::checks::evidence::{CompletedStep, completed_step, sent_message};
use crate::recovery::process::Process;
use crate::recovery::settings::RecoverySettings;
use interregnum_core::recovery::{Command, Epoch, Message, Record, Reply};
use interregnum_sim::check::{ReportTable, RoleLane};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;

/// The counters of a run. This check judges nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecoveryCounts {
    progress: JobProgress,
    /// The longest time between two steps that is no standstill.
    patience: Span,
    /// The time after which a fault cannot be the cause of an accusation, if the job has gone on.
    longest_until_accused: Span,
    /// The time of the last event, or the end of the run.
    now: TrueTime,
    /// The last epoch that ran, its working nodes, and the last step that it reached.
    latest_epoch: Epoch,
    working_nodes: NodeSet,
    latest_step: u64,
    /// The stages that the recovery under way has reached, if there is one.
    stage_times: StageTimes,
    recoveries: PastRecoveries,
    epoch_count: u64,
    /// The number of nodes that took over a rank.
    replaced_count: u64,
    /// The numbers of epochs with fewer and with more working nodes than the one before.
    shrunk_count: u64,
    grown_count: u64,
    step_count: u64,
    checkpoint_count: u64,
    /// The number of checkpoints that nodes copied from each other.
    fetched_count: u64,
    result_count: u64,
    /// The time at which any node last began a step that was new.
    last_step_at: TrueTime,
    /// The number of faults that led to an accusation, and the total time from fault to accusation.
    accused_count: u64,
    total_until_accused: Span,
}

/// The names of the counters. Those of [`RecoveryCounts::counts`] come first, in its order. The simulator computes the sums of
/// the job from the facts of [`JobProgress`].
pub(crate) const COUNTERS: &[&str] = &[
    "epochs",
    "replaced",
    "shrunk",
    "grown",
    "steps",
    "checkpoints",
    "fetched",
    "results",
    "accused",
    "until_accused_us",
    "unnoticed",
    super::roles::SEPARATE_LEADERS,
    "lost_steps",
    "standstills",
    "stood_still_us",
    "max_stood_still_us",
    "kept_steps",
    "kept_steps_us",
    "rollbacks",
    "measured_us",
];

impl RecoveryCounts {
    pub(crate) fn new(settings: &RecoverySettings, scenario: &Scenario) -> Self {
        Self {
            progress: JobProgress::new(settings),
            patience: settings.patience(scenario),
            longest_until_accused: settings.longest_until_accused(scenario),
            recoveries: PastRecoveries::new(settings.rank_count(scenario)),
            ..Self::default()
        }
    }

    /// Returns the duration of the standstill that lasts at present, if there is one.
    fn open_standstill(&self) -> Option<Span> {
        let StageTimes { accused_at, formed_at, .. } = self.stage_times;
        let has_stopped =
            self.epoch_count == 0 || accused_at.or(formed_at) >= Some(self.last_step_at);
        Some(self.now.since(self.last_step_at)).filter(|time| has_stopped || *time > self.patience)
    }

    /// Records that the latest epoch reaches a new step.
    fn on_step(&mut self, now: TrueTime, step: u64) {
        if now.since(self.last_step_at) > self.patience {
            self.recoveries.on_resumed(self.last_step_at, now);
        }
        self.latest_step = step;
        self.last_step_at = now;
        self.step_count += 1;
        // The job has outlived the fault, which therefore is not the cause of the next recovery.
        self.stage_times.fault_at.take_if(|at| now.since(*at) > self.longest_until_accused);
    }

    fn on_accusation(&mut self, now: TrueTime) {
        if self.stage_times.accused_at.is_some() {
            return;
        }
        self.stage_times.accused_at = Some(now);
        if let Some(fault_at) = self.stage_times.fault_at {
            self.accused_count += 1;
            self.total_until_accused = self.total_until_accused + now.since(fault_at);
        }
    }

    /// Records that a later epoch starts to work, beginning with this step. This completes a recovery, unless it is the
    /// first epoch of the run.
    fn on_epoch_begin(&mut self, now: TrueTime, epoch: Epoch, step: u64, report: &mut Report) {
        let stage_times = std::mem::take(&mut self.stage_times);
        let completed_steps = self.progress.completed_steps_in(self.latest_epoch);
        self.latest_epoch = epoch;
        let last_step = std::mem::replace(&mut self.latest_step, step);
        self.epoch_count += 1;
        self.last_step_at = now;
        let Some(roster) = self.progress.rosters.get(epoch) else { return };
        let nodes_now = roster.working_nodes();
        let nodes_before = std::mem::replace(&mut self.working_nodes, nodes_now);
        if nodes_before.is_empty() {
            let nodes = format!("{nodes_now} begin");
            let stage_times = StageTimes::default();
            report.highlight(None, HighlightKind::Rose, format!("the job begins on {nodes_now}"));
            let first = CompletedRecovery {
                epoch,
                nodes,
                step,
                lost_steps: 0,
                stage_times,
                running_at: now,
            };
            return self.recoveries.on_epoch_begin(first, roster);
        }
        let new_nodes = nodes_now.difference(nodes_before);
        let left_nodes = nodes_before.difference(nodes_now);
        let lost_steps = completed_steps.unwrap_or(last_step).saturating_sub(step);
        self.replaced_count += u64::from(new_nodes.len());
        self.shrunk_count += u64::from(nodes_now.len() < nodes_before.len());
        self.grown_count += u64::from(nodes_now.len() > nodes_before.len());
        let nodes = match (new_nodes.is_empty(), left_nodes.is_empty()) {
            (true, true) => "the same nodes".to_owned(),
            (true, false) => format!("{nodes_now} without {left_nodes}"),
            (false, true) => format!("{nodes_now} with {new_nodes}"),
            (false, false) => format!("{new_nodes} in place of {left_nodes}"),
        };
        let summary =
            format!("the job goes on from step {step} in {epoch}; lost steps: {lost_steps}");
        let recovery =
            CompletedRecovery { epoch, nodes, step, lost_steps, stage_times, running_at: now };
        report.highlight(None, HighlightKind::Rose, summary);
        self.recoveries.on_epoch_begin(recovery, roster);
    }
}

impl Check<Process> for RecoveryCounts {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Sent,
            EventKind::Durable,
            EventKind::Answered,
            EventKind::Crashed,
            EventKind::Halted,
            EventKind::Paused,
            EventKind::Notified,
        ])
    }

    fn observe(
        &mut self,
        event: &Event<'_, Process>,
        view: View<'_, Process>,
        report: &mut Report,
    ) {
        let now = view.now();
        self.now = now;
        if let Some(CompletedStep { node, epoch, step }) = completed_step(event) {
            if epoch > self.latest_epoch {
                self.on_epoch_begin(now, epoch, step, report);
            } else if epoch == self.latest_epoch && step > self.latest_step {
                self.on_step(now, step);
            }
            if epoch == self.latest_epoch {
                self.recoveries.on_contribution(now, node, step);
            }
        }
        self.progress.observe(event, now, report);
        match sent_message(event) {
            Some((_, Message::Part { .. })) => self.fetched_count += 1,
            Some((_, Message::Order { command: Command::Accuse { epoch, .. }, .. }))
                if *epoch >= self.latest_epoch =>
            {
                self.on_accusation(now);
            }
            _ => {}
        }
        match event {
            Event::Durable { record: Layers::Upper(Record::Checkpoint { .. }), .. } => {
                self.checkpoint_count += 1;
            }
            Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. }
                if roster.epoch > self.latest_epoch =>
            {
                self.stage_times.formed_at.get_or_insert(now);
            }
            Event::Crashed { why: CrashCause::Killed, .. } => {}
            Event::Crashed { process, .. } | Event::Paused { process }
                if self.working_nodes.contains(process.node) =>
            {
                self.stage_times.fault_at = Some(now);
            }
            Event::Answered { reply: Layers::Upper(Reply::Digest(_)), .. } => {
                self.result_count += 1
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, Process>, _: &mut Report) {
        self.now = view.now();
    }

    fn end_measures(&mut self, view: View<'_, Process>, report: &mut Report) {
        self.now = view.now();
        let goes_on = self.open_standstill().is_none().then_some(self.latest_epoch);
        self.progress.end(goes_on, self.now, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn lanes(&self) -> Vec<RoleLane> {
        self.recoveries.lanes(self.open_standstill().map(|_| self.last_step_at))
    }

    fn tables(&self) -> Vec<ReportTable> {
        let unfinished = if self.epoch_count > 0 { self.open_standstill() } else { None };
        self.recoveries.table(unfinished.map(|time| (self.stage_times, time))).into_iter().collect()
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        let micros = |span: Span| span.as_nanos() / 1_000;
        let standstill = self.open_standstill();
        // A fault has stopped the job, and no node has noticed it.
        let StageTimes { fault_at, accused_at, formed_at } = self.stage_times;
        let is_unnoticed = standstill.is_some() && accused_at.or(formed_at).is_none();
        let unnoticed = if is_unnoticed { fault_at } else { None };
        let counts = [
            self.epoch_count,
            self.replaced_count,
            self.shrunk_count,
            self.grown_count,
            self.step_count,
            self.checkpoint_count,
            self.fetched_count,
            self.result_count,
            self.accused_count,
            micros(
                self.total_until_accused + unnoticed.map_or(Span::ZERO, |at| self.now.since(at)),
            ),
            u64::from(unnoticed.is_some()),
        ];
        COUNTERS.iter().copied().zip(counts).collect()
    }
}
