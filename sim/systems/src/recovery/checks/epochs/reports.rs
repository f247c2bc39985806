//! Checks FS23: what the log learns about an epoch comes from that epoch.
//!
//! The program of a rank tells its proxy about each step, the proxy reports its progress to the service, and the
//! service asks the log to record it. Each of them may be restarted or delayed, so an outdated report must not count in
//! a later epoch. For example, if the log believes too early that a rank is ready, it forgets the newest stable state.

use crate::recovery::checks::evidence::{node_failure, sent_message, sent_notice};
use crate::recovery::process::Process;
use crate::recovery::properties::FS23;
use interregnum_core::recovery::{
    Command, Epoch, JobResult, JobState, Message, Notice, Report as Progress,
};
use interregnum_sim::prelude::*;

#[derive(Clone, Debug)]
pub(crate) struct ReportCheck {
    steps_per_task: u64,
    nodes: Vec<NodeReports>,
}

/// The newest reports of a node's program and proxy.
#[derive(Clone, Copy, Debug, Default)]
struct NodeReports {
    /// The last epoch in which the program worked, and the last step of this epoch that it worked on.
    working_epoch: Epoch,
    last_step: u64,
    /// The last epoch of which the proxy reported anything, and the newest of each kind of report.
    reported_epoch: Epoch,
    ready: Option<JobState>,
    stable: Option<JobState>,
    result: Option<JobResult>,
}

impl ReportCheck {
    pub(crate) fn new(nodes: u8, steps_per_task: u64) -> Self {
        let nodes = vec![NodeReports::default(); usize::from(nodes)];
        Self { steps_per_task, nodes }
    }

    /// Handles a report of a proxy. Its result must be from a task before the last step of the node's program.
    fn on_report(&mut self, now: TrueTime, node: NodeId, progress: &Progress) -> Option<Failure> {
        let known = self.nodes.get_mut(node.index())?;
        if progress.epoch > known.reported_epoch {
            let working_epoch = known.working_epoch;
            let last_step = known.last_step;
            let reported_epoch = progress.epoch;
            *known =
                NodeReports { working_epoch, last_step, reported_epoch, ..NodeReports::default() };
        } else if progress.epoch < known.reported_epoch {
            return None;
        }
        let is_new_result = progress.digest != known.result;
        known.ready = progress.ready.filter(|_| progress.are_all_ready).or(known.ready);
        known.stable = progress.stable.or(known.stable);
        known.result = progress.digest.or(known.result);
        if !is_new_result {
            return None;
        }
        let JobResult { task, .. } = progress.digest?;
        let has_worked = known.working_epoch == progress.epoch
            && known.last_step >= task.saturating_mul(self.steps_per_task);
        if has_worked {
            return None;
        }
        let summary = format!(
            "reports task {task} in {}, but its program has not reached it",
            progress.epoch
        );
        Some(node_failure(&FS23, now, node, summary))
    }

    /// Judges a service's request to the log. The proxy's newest report of this kind must be as new.
    fn on_request(
        &mut self,
        node: NodeId,
        command: &Command,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let known = *self.nodes.get(node.index())?;
        let (epoch, is_reported, what) = match command {
            Command::Ready { epoch, state, .. } => {
                (*epoch, known.ready == Some(*state), "the ranks are ready")
            }
            Command::Stable { epoch, state, .. } => (
                *epoch,
                known.stable.is_some_and(|known| known.step >= state.step),
                "a state is stable",
            ),
            Command::Done { epoch, digest } => (
                *epoch,
                known.result.is_some_and(|known| known.task >= digest.task),
                "a task is done",
            ),
            _ => return None,
        };
        // The proxy may already report the next epoch.
        if epoch < known.reported_epoch {
            return None;
        }
        judge.exercised(&FS23);
        if epoch == known.reported_epoch && is_reported {
            return None;
        }
        let summary =
            format!("tells the log that {what} in {epoch}, but its proxy has not reported it");
        Some(node_failure(&FS23, judge.now(), node, summary))
    }
}

impl CheckRule<Process> for ReportCheck {
    const PROPERTIES: &[Property] = &[FS23];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Sent, EventKind::Notified]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        let failure = match sent_notice(event) {
            Some((from, Notice::Step { epoch, step, .. })) => {
                if let Some(known) = self.nodes.get_mut(from.node.index()) {
                    known.working_epoch = *epoch;
                    known.last_step = *step;
                }
                None
            }
            Some((from, Notice::Report(progress))) => self.on_report(now, from.node, progress),
            // A request that is passed on comes from another node.
            _ => match sent_message(event) {
                Some((from, Message::Order { command, passed_on: false })) => {
                    self.on_request(from.node, command, judge)
                }
                _ => None,
            },
        };
        judge.fail_on(failure);
    }
}
