//! Judges the demands that checks report: which limit applies, and what follows if a wait outlasts it.

use super::Liveness;
use super::excuse::Excuse;
use super::stopwatch::{Ruling, Stopwatch, Terms};
use crate::check::promise::{Core, Demand, Excuses, Lapse, Promise};
use crate::check::{ExcusedWait, Failure, Property, PropertyCounts, Remark, Report, View};
use crate::cluster::clock::TrueTime;
use interregnum_core::{Machine, Span};

/// The factor by which a mild slowness lengthens a limit.
const FACTOR_FOR_MILD_SLOWNESS: u64 = 3;

impl<M: Machine> Liveness<'_, M> {
    /// Returns the terms for a promise with this limit. `slow_limit` is its own limit under the present slowness, if it has one.
    pub(super) fn terms(
        &mut self,
        stated: Span,
        excuses: Excuses,
        slow_limit: Option<Span>,
        view: View<'_, M>,
    ) -> Terms {
        let is_strict = self.guarantee.full_recovery.is_some() && excuses == Excuses::Usual;
        let excuse = self.standing_excuse(is_strict, excuses, view);
        let mut terms =
            Terms { stated, limit: stated, excuse, is_strict, is_last: self.is_finishing };
        if self.health.calm.is_some() {
            terms.limit = stated + view.calm_allowance();
        } else {
            self.lengthen(&mut terms, slow_limit, view);
        }
        terms
    }

    /// Returns the reason why no wait can break a promise at present.
    fn standing_excuse(
        &mut self,
        is_strict: bool,
        excuses: Excuses,
        view: View<'_, M>,
    ) -> Option<Excuse> {
        if self.is_scripted {
            return Some(Excuse::Script);
        }
        if !self.can_serve(view) && !self.health.has_had_quorum {
            return Some(Excuse::TooFewNodes);
        }
        let faults = &self.health.faults;
        if self.health.calm.is_some() {
            None
        } else if !is_strict && !faults.are_constant() {
            Some(Excuse::RandomFault)
        } else if excuses == Excuses::Usual {
            None
        } else if self.served_count == 0 {
            Some(Excuse::Start)
        } else if !faults.has_faults() {
            Some(Excuse::NoFault)
        } else if faults.has_clock_fault() {
            Some(Excuse::ClockFault)
        } else {
            view.has_recovering_node().then_some(Excuse::RecoveringNode)
        }
    }

    /// Lengthens a limit for slowness, for sick nodes, for lost messages and for timeouts that have rightly grown.
    fn lengthen(&mut self, terms: &mut Terms, slow_limit: Option<Span>, view: View<'_, M>) {
        let mut limit = terms.stated;
        if let Some(slowness) = self.slow_faults.present(&self.guarantee.under_slowness) {
            if let Some(slow_limit) = slow_limit {
                limit = slow_limit;
            } else if terms.is_strict && slowness.is_mild_for(limit) {
                limit = limit.times(FACTOR_FOR_MILD_SLOWNESS);
            } else {
                terms.excuse.get_or_insert(Excuse::Slowness);
            }
        }
        if self.time_of_sick_nodes() > Span::ZERO && self.health.faults.has_sick_nodes() {
            limit = limit + self.time_of_sick_nodes();
        }
        if terms.excuse.is_none() && self.allowance.is_none() {
            self.allowance = Some(self.present_allowance(view));
        }
        terms.limit = limit.times(self.health.faults.attempts) + self.allowance.unwrap_or_default();
    }

    pub(super) fn time_of_sick_nodes(&self) -> Span {
        self.guarantee.full_recovery.map_or(Span::ZERO, |recovery| recovery.time_of_sick_nodes)
    }

    /// Handles what a check has seen of the progress of its promise.
    pub(crate) fn on_demand(
        &mut self,
        promise: Promise,
        demand: Demand,
        view: View<'_, M>,
        report: &mut Report,
    ) {
        if let Some((broken, failure)) = &self.broken {
            // A check that demands once more at the end gives the failure its own rank among the checks.
            return report
                .fail_on((self.is_finishing && broken.is_same(&promise)).then(|| failure.clone()));
        }
        let now = view.now();
        let index = self.promises.iter().position(|(known, _)| known.is_same(&promise));
        let index = index.unwrap_or_else(|| {
            self.promises.push((promise.clone(), Stopwatch::new(self.health.changed_at)));
            self.promises.len() - 1
        });
        let mut terms = self.terms(promise.limit, promise.excuses, None, view);
        let stopwatch = &mut self.promises[index].1;
        let stood = stopwatch.stands();
        let is_due = matches!(demand, Demand::Stands | Demand::Asked);
        if is_due && stopwatch.on_demand(now, demand == Demand::Stands) > promise.limit && !stood {
            terms.excuse.get_or_insert(Excuse::RareCalls);
        }
        // Progress that ends a wait is late only if the check has said that it was due all the time.
        if is_due || stood && demand == Demand::Met {
            self.judge_promise(index, terms, view, report);
        }
        if is_due {
            return;
        }
        let stopwatch = &mut self.promises[index].1;
        let took = stopwatch.waited(now).filter(|_| stood && self.health.calm.is_some());
        let may_be_test = self.health.calm.is_none() && stopwatch.may_be_tested(terms.stated, now);
        let is_test = demand == Demand::Met
            && (took.is_some() || may_be_test && stopwatch.take_test(terms, &self.health, view));
        stopwatch.stop();
        if is_test {
            let counts = self.counts_of(promise.property);
            // All promises that the calm phase has begun are one test of their property.
            if took.is_none() || counts.took.is_none() {
                counts.exercised(now);
            }
            counts.took = counts.took.max(took);
        }
    }

    fn judge_promise(
        &mut self,
        index: usize,
        terms: Terms,
        view: View<'_, M>,
        report: &mut Report,
    ) {
        let (promise, stopwatch) = &mut self.promises[index];
        let ruling = stopwatch.judge(terms, &self.health, view);
        if !matches!(ruling, Ruling::InTime) {
            let promise = promise.clone();
            self.apply_ruling(&promise, ruling, view, report);
        }
    }

    #[cold]
    pub(super) fn apply_ruling(
        &mut self,
        promise: &Promise,
        ruling: Ruling,
        view: View<'_, M>,
        report: &mut Report,
    ) {
        let now = view.now();
        let id = promise.property.id;
        match ruling {
            Ruling::InTime | Ruling::Excused(..) => {
                self.note_excuse(promise.property, &promise.wait, ruling)
            }
            Ruling::Broken { since, limit, core } => {
                let counts = self.counts_of(promise.property);
                counts.exercised(now);
                counts.violated += 1;
                let served_at = self.served_at;
                let lapse = Lapse { since, waited: now.since(since), limit, core, served_at };
                let mut failure = (promise.describe)(&lapse);
                // Correct nodes may refuse to work with a node that has other settings.
                failure.is_certain = report.doubted.contains(&id)
                    && (self.guarantee.equal_settings)(view)
                        .iter()
                        .any(|nodes| self.health.has_core_among(*nodes, view));
                if core == Core::Healed && !self.is_finishing && !report.waives(&failure) {
                    self.broken = Some((promise.clone(), failure));
                    self.is_judging = false;
                } else {
                    report.fail(failure);
                }
            }
        }
    }

    /// `wait` is the state of things while progress is due.
    pub(super) fn note_excuse(&mut self, property: &'static Property, wait: &str, ruling: Ruling) {
        let Ruling::Excused(since, excuse) = ruling else { return };
        let id = property.id;
        let has_proof = excuse.is_proof();
        let link = if has_proof { "is excused" } else { "may be" };
        let text = format!("{wait} for longer than `{id}` allows, which {link} because {excuse}");
        // The author of a script knows that it holds the cluster up.
        if excuse != Excuse::Script && self.excused.iter().all(|known| known.text != text) {
            self.excused.push(ExcusedWait { property: id, since, text, has_proof });
        }
    }

    pub(super) fn counts_of(&mut self, property: &'static Property) -> &mut PropertyCounts {
        let index = self.counts.iter().position(|counts| counts.property.id == property.id);
        let index = index.unwrap_or_else(|| {
            self.counts.push(PropertyCounts::new(property));
            self.counts.len() - 1
        });
        &mut self.counts[index]
    }

    /// Returns true if the run must go on, because a wait is not yet decided, or because a relapse could still show. It is
    /// called only when the checks need no more time, or when the calm phase is over.
    pub(crate) fn needs_time(&mut self, view: View<'_, M>) -> bool {
        let now = view.now();
        // Later waits do not count. With many clients, one of them might always be waiting.
        let last_start = *self.waits_until.get_or_insert(now);
        let is_open = |stopwatch: &Stopwatch, stated: Span| {
            let limit = stated + view.calm_allowance();
            let is_early = |waited| waited < limit && waited >= now.since(last_start);
            stopwatch.is_pressing(limit) && stopwatch.waited(now).is_some_and(is_early)
        };
        let can_serve = self.health.calm.is_some_and(|(_, healed)| !healed.is_empty());
        if !self.is_judging || !can_serve {
            return false;
        }
        // This is asked after each event, so the cheapest reasons come first.
        now < last_start
            || self.guarantee.property.is_some()
                && is_open(&self.service, self.guarantee.calm_bound)
            || self.promises.iter().any(|(it, watch)| is_open(watch, it.limit))
    }

    /// Returns true if a run whose checks are settled may end. The first time that all is well, the watch for a relapse begins.
    pub(crate) fn may_end(&mut self, view: View<'_, M>) -> bool {
        if !self.needs_time(view)
            && let Some(watch) = self.guarantee.relapse_watch.take()
        {
            self.waits_until = Some(view.now().after(watch));
        }
        !self.needs_time(view)
    }

    pub(crate) fn held_back(&self) -> Option<&Failure> {
        self.broken.as_ref().map(|(_, failure)| failure)
    }

    pub(crate) const fn begin_finish(&mut self) {
        self.is_finishing = true;
    }

    /// Judges the waits that last until the end of the run, after the checks have finished.
    pub(crate) fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        if self.health.calm.is_none() || !self.is_judging {
            return report.fail_on(self.held_back().cloned());
        }
        for index in 0..self.promises.len() {
            let (promise, stopwatch) = &self.promises[index];
            if stopwatch.is_pressing(promise.limit) {
                let terms = self.terms(promise.limit, promise.excuses, None, view);
                self.judge_promise(index, terms, view, report);
            }
        }
        if self.service.is_pressing(self.guarantee.calm_bound) {
            self.judge_service(view, report);
        }
    }

    /// Stops all stopwatches, because the system claims nothing any more.
    pub(crate) fn stop_judging(&mut self, now: TrueTime) {
        self.end_unserved(now);
        self.is_judging = false;
    }

    /// Takes the excused waits, and the reasons why the run is no pass although nothing has failed.
    pub(crate) fn take_remarks(&mut self) -> Vec<Remark> {
        self.excused.drain(..).map(Remark::Excused).chain(self.updates.doubt.take()).collect()
    }
}
