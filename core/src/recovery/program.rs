//! The program of a node. It computes the steps of the job.
//!
//! The program does not communicate with other nodes. It gives its contribution to each step to the proxy, which
//! answers with the total of all contributions. If the job goes on with fewer nodes, a program computes several ranks.
//! After a fault, the service makes the program idle, and the proxy of the next epoch restores an earlier state.
//!
//! If epochs fail without progress, the program tells its service in each beat how long an overdue step has taken. So the other
//! nodes wait for a slow program, but not for one that hangs.

use super::echo::Echo;
use super::epochs::JobResult;
use super::id::{Epoch, Rank};
use super::job::RankData;
use super::message::{Message, Notice, Timer};
use super::rules::Rules;
use super::{Config, Cx, MANAGER, PROXY, Recovery, Settings, is_stalled, notify, send};
use crate::{Input, Layers, LocalTime, Span, Window};
use core::fmt;
use litemap::LiteMap;

#[derive(Debug, Default)]
pub(super) struct Program {
    /// The latest epoch in which the program was restored.
    epoch: Epoch,
    /// The latest epoch that has ended. Earlier epochs have ended too.
    ended_epoch: Epoch,
    /// The current step of each rank of this node. Empty while the program is idle.
    current_steps: LiteMap<Rank, CurrentStep>,
    /// The way in which the current step begins.
    beginning: Beginning,
    /// True if the step is computed.
    is_done: bool,
    /// True if the program reports overdue steps in this epoch.
    reports_delays: bool,
    /// The time for which the step will have lasted at the next report. Pauses of the program do not count.
    step_time: Span,
    /// True if the latest step that was watched has been overdue.
    was_overdue: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Beginning {
    #[default]
    Restored,
    AfterStep,
    /// The program only saves its state, because the epoch ends.
    AfterLastStep,
}

#[derive(Clone, Copy, Debug)]
struct CurrentStep {
    /// The rank's data before the step.
    work: RankData,
    /// The rank's private data one step earlier.
    previous_private: u64,
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.current_steps.first() {
            Some((_, CurrentStep { work, .. })) => write!(f, "{}: step {}", self.epoch, work.step),
            None => f.write_str("idle"),
        }
    }
}

impl Program {
    pub(super) fn step<R: Rules>(
        &mut self,
        config: &Config<R>,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) {
        match input {
            Input::Notice { notice: Layers::Upper(notice), .. } => {
                self.on_notice(config, &notice, cx)
            }
            Input::Timer(Layers::Upper(Timer::Work)) => {
                self.is_done = true;
                self.contribute(config, cx);
            }
            Input::Timer(Layers::Upper(Timer::Again)) if !self.is_done => {
                self.report_delay(config, cx)
            }
            // The proxy has not answered, so contribute again.
            Input::Timer(Layers::Upper(Timer::Again)) => self.contribute(config, cx),
            _ => {}
        }
    }

    fn on_notice<R: Rules>(&mut self, config: &Config<R>, notice: &Notice, cx: &mut Cx<'_, R>) {
        match *notice {
            Notice::Restore { epoch, work } if epoch >= self.epoch && epoch > self.ended_epoch => {
                if epoch > self.epoch {
                    self.epoch = epoch;
                    self.current_steps.clear();
                    self.beginning = Beginning::Restored;
                    self.reports_delays = self.was_overdue || is_stalled(epoch, work.epoch);
                }
                // The proxy repeats the notice until it has contributions of all ranks.
                if !self.current_steps.contains_key(&work.rank) {
                    let current_step = CurrentStep { work, previous_private: work.private };
                    self.current_steps.insert(work.rank, current_step);
                    self.begin_step(config, cx);
                }
            }
            Notice::Total { epoch, step, total } if epoch == self.epoch && self.has_done(step) => {
                for (_, CurrentStep { work, previous_private }) in self.current_steps.iter_mut() {
                    *previous_private = work.private;
                    *work = work.after_step(total);
                }
                self.beginning =
                    if total.is_last { Beginning::AfterLastStep } else { Beginning::AfterStep };
                self.begin_step(config, cx);
            }
            Notice::Restore { .. } => cx.probe("recovery/stale-restore"),
            Notice::Total { epoch, .. } if epoch != self.epoch => cx.probe("recovery/stale-total"),
            Notice::Idle(ended) => {
                if ended < self.epoch {
                    cx.probe("recovery/stale-idle");
                }
                self.ended_epoch = self.ended_epoch.max(ended);
                if self.epoch <= ended && !config.rules.works_on_when_idle() {
                    self.current_steps.clear();
                    cx.cancel(Layers::Upper(Timer::Work));
                    cx.cancel(Layers::Upper(Timer::Again));
                }
            }
            _ => {}
        }
    }

    /// Returns true if the program has computed this step and waits for its total.
    fn has_done(&self, step: u64) -> bool {
        self.is_done && self.current_steps.values().any(|current| current.work.step == step)
    }

    /// Begins to compute a step, for one rank after the other. The timer ends the computation.
    fn begin_step<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        self.is_done = false;
        cx.cancel(Layers::Upper(Timer::Again));
        let Settings { work: Window { min, max }, saving, restoring, .. } = *config.settings();
        let step = self.current_steps.first().map_or(0, |(_, current)| current.work.step);
        let extra_time = match self.beginning {
            Beginning::Restored if step > 0 => restoring,
            _ if self.is_checkpoint_due(config, step) => saving,
            _ => Span::ZERO,
        };
        let is_computed = self.beginning != Beginning::AfterLastStep;
        let rank_count = if is_computed { self.current_steps.len() as u64 } else { 0 };
        let time = |span: Span| span.times(rank_count) + extra_time;
        cx.arm(Layers::Upper(Timer::Work), Window { min: time(min), max: time(max) });
        if self.reports_delays {
            self.was_overdue = false;
            self.step_time = time(max) + config.settings().beat;
            cx.arm(Layers::Upper(Timer::Again), Window::exactly(self.step_time));
        }
    }

    fn report_delay<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let reply = Echo::Reply { sent_at: LocalTime::default(), own_delay: self.step_time };
        send(config.me(), MANAGER, Message::Echo(reply), cx);
        let beat = config.settings().beat;
        self.was_overdue = true;
        self.step_time = self.step_time + beat;
        cx.arm(Layers::Upper(Timer::Again), Window::exactly(beat));
    }

    /// Sends the contributions to the proxy, and repeats them until the proxy answers.
    fn contribute<R: Rules>(&self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        if !self.is_done || self.current_steps.is_empty() {
            return;
        }
        let settings = config.settings();
        for CurrentStep { work, previous_private } in self.current_steps.values() {
            let checkpoint = self
                .is_checkpoint_due(config, work.step)
                .then(|| config.rules.checkpoint(*work, *previous_private));
            let ends_task = work.step > 0 && work.step.is_multiple_of(settings.task);
            let RankData { shared: value, weights, .. } = *work;
            let digest =
                ends_task.then(|| JobResult { task: work.step / settings.task, value, weights });
            let epoch = self.epoch;
            let step = work.step;
            let own = work.contribution();
            notify(PROXY, Notice::Step { epoch, step, own, checkpoint, digest }, cx);
        }
        cx.arm(Layers::Upper(Timer::Again), Window::exactly(settings.beat));
    }

    /// Returns true if a checkpoint is due before the current step, which has this number.
    fn is_checkpoint_due<R>(&self, config: &Config<R>, step: u64) -> bool {
        match self.beginning {
            Beginning::Restored => false,
            Beginning::AfterStep => step.is_multiple_of(config.settings().interval),
            Beginning::AfterLastStep => true,
        }
    }
}
