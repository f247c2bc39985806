//! Computes the measures of a run: the numbers that users read, compare and limit.
//!
//! The simulator supplies calls, answers, faults, crashes and pauses. Checks report the other facts as [`Progress`]. One
//! `Accumulator` folds them all over one window, and keeps only sums and histograms. Lanes and highlights are drawn, and
//! are not the source of a measure.
//!
//! | module | content |
//! | --- | --- |
//! | `table` | the name, unit and meaning of each measure |
//! | `window` | the part of a run that is measured |
//! | `waits`, `roles`, `job` | the sums for the clients, for the leaders of roles, and for a job |
//! | `outages` | the comparison of a long wait with the nearby requests |
//! | `histogram` | the percentiles of latency |
//! | `readings` | the values of one run, which all outputs read |
//! | `limits` | the comparison of a value with its limit |
//! | `latency` | the waits over the whole run, for its pictures |
//! | `lanes` | the facts of a system that only draws its leaders |

mod histogram;
mod job;
mod lanes;
pub mod latency;
pub mod limits;
mod outages;
pub mod readings;
mod roles;
pub mod table;
mod waits;
mod window;

pub(crate) use job::StepLengths;
pub(crate) use waits::{Answer, CALL_KINDS};

use crate::check::progress::{Progress, RoleChange};
use crate::check::{RoleLane, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event};
use interregnum_core::{CallId, Machine, Span};
use job::Job;
use latency::Latency;
use readings::{Reading, RunMeasures};
use roles::{Clocks, ProcessState, Roles};
use std::collections::BTreeMap;
use std::ops::Range;
use waits::Waits;
use window::Window;

/// What the accumulator must know of a system and its scenario.
#[derive(Debug)]
pub(crate) struct Subject {
    /// A wait of this length is an outage, however slow the nearby requests are.
    pub(crate) shortest_outage: Span,
    /// The longest start that is left out of the window.
    pub(crate) longest_start: Span,
    pub(crate) has_clients: bool,
    /// True if the faults and the clients wait for [`Accumulator::on_ready`].
    pub(crate) waits_until_ready: bool,
    /// The roles that should have a leader from the start.
    pub(crate) wanted_roles: Vec<String>,
}

impl Subject {
    /// A run without times, such as the history of a search.
    pub(crate) const UNTIMED: Self = Self {
        shortest_outage: Span::MAX,
        longest_start: Span::ZERO,
        has_clients: true,
        waits_until_ready: false,
        wanted_roles: Vec::new(),
    };
}

/// Folds the facts of one run into its measures.
#[derive(Debug)]
pub(crate) struct Accumulator {
    window: Window,
    waits: Waits,
    roles: Roles,
    job: Job,
    has_clients: bool,
    /// `None` unless the run has a capacity or a rate.
    pub(crate) load: Option<LoadTotals>,
}

/// What the run itself has measured under load.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LoadTotals {
    pub(crate) longest_queue: Span,
    /// `None` without a rate.
    pub(crate) served_ppm: Option<u64>,
}

/// All that the accumulator has found at the end of a run.
pub(crate) struct Measured {
    pub(crate) measures: RunMeasures,
    /// The values for the `counts` of the run.
    pub(crate) counts: Vec<(&'static str, u64)>,
    /// The number of clients that made a call, and that no answer of the whole run served.
    pub(crate) starved_count: u64,
    pub(crate) latency: Latency,
    /// The points of the curve of refused calls.
    pub(crate) refusals: Option<Vec<(u64, u64)>>,
}

impl Accumulator {
    pub(crate) fn new(subject: Subject) -> Self {
        let ready_at = if subject.waits_until_ready { TrueTime::NEVER } else { TrueTime::ZERO };
        Self {
            window: Window::new(ready_at, subject.longest_start),
            waits: Waits::new(subject.shortest_outage),
            roles: Roles::new(subject.wanted_roles, subject.shortest_outage),
            job: Job::default(),
            has_clients: subject.has_clients,
            load: None,
        }
    }

    /// Records that the programs are ready, so that the faults and the clients begin.
    pub(crate) fn on_ready(&mut self, now: TrueTime) {
        self.window.on_ready(now);
        if !self.has_clients && self.roles.has_had_leader() {
            self.window.begin(now);
        }
    }

    /// Takes the steps of the job in a quiet run. Its clients wait for whole tasks, however fast other requests are.
    pub(crate) const fn compare_steps_with(&mut self, normal: StepLengths) {
        self.job.normal = normal;
        self.waits.outages.lowest_threshold = self.waits.outages.highest_threshold;
    }

    pub(crate) const fn steps(&self) -> StepLengths {
        self.job.own
    }

    /// Returns `None` if the system runs no job.
    pub(crate) fn kept_steps(&self) -> Option<u64> {
        self.job.exists.then_some(self.job.kept_step_count)
    }

    /// Returns the time at which the start was over.
    pub(crate) fn began_at(&self) -> TrueTime {
        self.window.span().start
    }

    /// Confirms the winners of roles that need not prove themselves by a result. The clients of a job always wait.
    #[inline]
    fn confirm_idle_winners(&mut self, now: TrueTime) {
        if !self.waits.is_any_open() || self.job.exists {
            self.roles.on_idle(now, &self.window);
        }
    }

    /// Records that the next request of a client has waited for it since this time.
    pub(crate) fn on_arrival(&mut self, client: Client, at: TrueTime) {
        self.waits.on_arrival(client, at);
    }

    /// Returns the results and the long waits up to now.
    pub(crate) fn latency_so_far(&self, now: TrueTime) -> Latency {
        self.waits.latency_so_far(now)
    }

    /// Handles a call. `is_awaited` is false if a sound system may leave it unanswered.
    #[inline]
    pub(crate) fn on_call(&mut self, now: TrueTime, client: Client, id: CallId, is_awaited: bool) {
        if is_awaited {
            self.confirm_idle_winners(now);
            self.waits.on_call(now, client, id, &self.window);
        } else {
            self.waits.end_wait(client, &self.window);
        }
    }

    #[inline]
    pub(crate) fn on_answer(&mut self, now: TrueTime, client: Client, id: CallId, answer: Answer) {
        if answer == Answer::Serves {
            let called_at = self.waits.last_call_of(client).unwrap_or(now);
            self.roles.on_service(now, called_at, &self.window);
            if !self.window.has_begun() && !self.roles.are_starting() {
                self.window.begin(now);
            }
            self.waits.on_service(now, called_at, &self.window);
        }
        self.waits.on_answer(now, client, id, answer, &self.window);
    }

    /// Handles a fault, or a process that stops, pauses or resumes.
    pub(crate) fn on_change<M: Machine>(&mut self, event: &Event<'_, M>, view: View<'_, M>) {
        let now = view.now();
        let clocks: Clocks<'_> = &|deadline, node| view.passed_at(deadline, node);
        self.window.end_long_start(now);
        self.confirm_idle_winners(now);
        if let Event::FaultBegan { .. } | Event::FaultEnded { .. } = event
            && !self.window.has_ended()
        {
            self.waits.handover_ends_at = None;
        }
        match *event {
            Event::FaultBegan { .. } | Event::FaultEnded { .. } if self.window.has_ended() => {}
            Event::FaultBegan { .. } => self.window.on_fault(now),
            Event::FaultEnded { .. } => self.window.on_end_of_fault(now),
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.roles.on_stop(now, process, clocks, &self.window);
            }
            Event::Paused { process } => {
                self.roles.set_state(now, process, ProcessState::Paused, clocks, &self.window);
            }
            Event::Resumed { process } => {
                self.roles.set_state(now, process, ProcessState::Running, clocks, &self.window);
            }
            _ => {}
        }
    }

    pub(crate) fn on_progress<M: Machine>(
        &mut self,
        at: TrueTime,
        fact: Progress,
        view: View<'_, M>,
    ) {
        self.fold(at, fact, &|deadline, node| view.passed_at(deadline, node));
    }

    fn fold(&mut self, at: TrueTime, fact: Progress, clocks: Clocks<'_>) {
        self.window.end_long_start(at);
        match fact {
            Progress::Role(name, change) => {
                self.confirm_idle_winners(at);
                self.roles.on_change(at, &name, change, clocks, &self.window);
                if let RoleChange::IsReleased(_) = change {
                    self.waits.on_release(at);
                } else if let RoleChange::Leads(..) = change {
                    self.waits.on_leader(at);
                    if !self.has_clients {
                        self.window.begin(at);
                    }
                }
            }
            Progress::HandedToOutside => {
                self.waits.on_handed_to_outside(at, &self.window);
                self.roles.on_service(at, at, &self.window);
            }
            Progress::Job(_) if self.window.has_ended() => {}
            Progress::Job(change) => self.job.on_change(at, change, &mut self.window),
        }
    }

    /// Keeps each time without a leader from now on, for [`Self::take_vacancies`].
    pub(crate) fn keep_vacancies(&mut self) {
        self.roles.keep_logs();
    }

    pub(crate) fn take_vacancies(&mut self) -> BTreeMap<String, Vec<Range<TrueTime>>> {
        self.roles.take_logs()
    }

    pub(crate) const fn has_ended(&self) -> bool {
        self.window.has_ended()
    }

    /// Ends the window. Later facts matter only for pictures, stories and two counts.
    pub(crate) fn end<M: Machine>(&mut self, view: View<'_, M>) {
        let now = view.now();
        self.window.end_start(now);
        self.roles.end_window(now, &|deadline, node| view.passed_at(deadline, node), &self.window);
        self.window.end(now);
        self.waits.end_window(now, &self.window);
    }

    /// Returns the results of a run that has ended at the time `now`. The `lanes` count only if no check has reported a fact.
    pub(crate) fn finish(mut self, now: TrueTime, lanes: &[&RoleLane]) -> Measured {
        let span = self.window.span();
        if self.roles.is_empty() && !self.job.exists {
            self.roles = lanes::roles_of(lanes, &self.window, self.waits.outages.highest_threshold);
        }
        self.confirm_idle_winners(now);
        self.roles.finish(now, &self.window);
        let mut measures = RunMeasures::new(span);
        let mut counts = Vec::new();
        self.job.read(&mut measures, &mut counts);
        self.roles.read(&mut measures, &mut counts);
        if let Some(LoadTotals { longest_queue, served_ppm }) = self.load {
            let length = measures.length().as_nanos();
            let billions = u128::from(self.waits.result_count) * 1_000_000_000;
            if let Some(rate) = (billions + u128::from(length / 2)).checked_div(length.into()) {
                measures.set(Reading::new(&table::THROUGHPUT, rate.try_into().unwrap_or(u64::MAX)));
            }
            if let Some(ppm) = served_ppm {
                measures.set(Reading::new(&table::SERVED_SHARE, ppm));
            }
            measures.set(Reading::new(&table::LONGEST_QUEUE, longest_queue.as_nanos()));
        }
        let starved_count = self.waits.starved_count();
        let (latency, refusals) = self.waits.finish(now, &self.window, &mut measures);
        Measured { measures, counts, starved_count, latency, refusals }
    }
}
