//! The search for a smaller failing run.
//!
//! Almost every change of a scenario changes all that follows in its run. So a candidate gets several seeds, and a run
//! ends as soon as it cannot be small enough. The search may move to a slightly larger run. It then stays mostly among
//! scenarios that fail with many seeds, from which the next step is easy.

use super::losses::{self, reduce_losses};
use super::programs::with_host_names;
use super::runs_ahead::RunsAhead;
use super::steps::{self, Steps};
use super::{Effort, FailingRun, Reduction, Size, faults_and_events};
use crate::campaign::recording::repeat_run;
use crate::campaign::run_once;
use crate::check::common::SYSTEM_CALLS;
use crate::cluster::clock::TrueTime;
use crate::outcome::{Observed, Outcome, TraceLine};
use crate::record::trace::Recorder;
use crate::record::traced::{PowerFailure, TracedFault};
use crate::registry::{AnySystem, is_valid};
use crate::run::monitor::Monitor;
use crate::scenario::{ChaosKind, Fault, Scenario, Seed};
use crate::system::profile::{Opening, ReductionRules};
use interregnum_core::Fingerprint;

/// The budget in events for new random faults, for the random steps, and for the rest.
const SEARCH_EVENTS: u64 = 1_500_000;
const STEP_EVENTS: u64 = 30_000_000;
const FINAL_EVENTS: u64 = 4_000_000;
/// The most random steps that are drawn to find the next candidates. Many steps do not apply.
const MAX_STEPS_AHEAD: usize = 256;
/// Most bugs need no more faults than these.
const MANY_FAULTS: u64 = 4;
/// The search counts as still gaining for this number of runs after a gain.
const GAINING_RUNS: u32 = 500;
/// The time that it takes to prepare a scenario or to start a run, in events.
const START_EVENTS: u64 = 150;
/// A limit on runs is counted in system calls, so that short runs of real programs get more attempts. This many calls take about
/// three seconds, and count as one run. So does any run of another system.
pub(super) const CALLS_PER_RUN: u64 = 100_000;
/// The cost of a run of real programs beside its calls.
const START_CALLS: u64 = 10_000;

pub(super) fn work_of(outcome: Option<&Outcome>) -> u64 {
    let calls = outcome.and_then(|outcome| outcome.counts.get(SYSTEM_CALLS));
    calls.map_or(CALLS_PER_RUN, |calls| START_CALLS + calls)
}

/// Returns the highest cost that is about as good as that of `run`.
fn similar_cost(run: &FailingRun) -> u64 {
    run.cost().saturating_add(run.cost() / 4)
}

/// Returns the number of steps in a row that may fail to gain. The larger the run, the more there is to gain.
fn patience(best: &FailingRun, rules: &ReductionRules) -> u64 {
    let factor = if best.size().faults > MANY_FAULTS { 8 } else { 1 };
    factor * (best.cost() / 4).min(rules.patience)
}

/// Returns what identifies a failure, like its signature: the property, the wording, and if claims contradict the
/// evidence. Two bugs may violate the same property in different ways. A run that breaks an assumption of the property
/// shows another failure, too.
fn failure_identity(outcome: &Outcome) -> Option<(&str, &str, [bool; 2])> {
    let violation = outcome.violation.as_ref()?;
    let circumstances = [outcome.is_inconsistent(), violation.broken.is_some()];
    Some((&violation.invariant, &violation.identity, circumstances))
}

/// Returns true if a run has more faults or more events than the original.
pub(super) fn is_larger(outcome: &Outcome, original: &Outcome) -> bool {
    let (faults, events) = faults_and_events(outcome);
    let (max_faults, max_events) = faults_and_events(original);
    faults > max_faults || events > max_events
}

/// Returns the events after which a run of `candidate` cannot be worth having.
fn max_events_of(candidate: &Scenario, from: &FailingRun, max_cost: u64) -> u64 {
    let affordable = max_cost / (candidate.fault_count() as u64 + 1);
    affordable.min(2 * (from.size().events + Size::BASE_EVENTS)).saturating_sub(Size::BASE_EVENTS)
}

/// Returns the scenario with a limit of a little more than `max_events`.
fn limited(scenario: &Scenario, max_events: u64, limit_percent: u64) -> Scenario {
    let limit =
        max_events.saturating_mul(limit_percent) / 100 + 2 * scenario.faults.len() as u64 + 10;
    Scenario { max_events: limit.min(scenario.max_events), ..scenario.clone() }
}

/// Takes the faults and the power failures of a run, and no lines.
#[derive(Default)]
pub(super) struct SeenFaults {
    pub(super) faults: Vec<TracedFault>,
    pub(super) power_failures: Vec<PowerFailure>,
}

impl Recorder for SeenFaults {
    fn wants(&mut self, _: u64, _: TrueTime, _: Fingerprint) -> bool {
        false
    }

    fn take(&mut self, _: TraceLine) {}

    fn take_faults(&mut self, faults: Vec<TracedFault>) {
        self.faults = faults;
    }

    fn take_power_failure(&mut self, failure: PowerFailure) {
        self.power_failures.push(failure);
    }
}

/// Runs candidates, and counts the effort.
pub(super) struct Search<'s> {
    pub(super) system: &'s dyn AnySystem,
    rules: &'static ReductionRules,
    failed: &'s Outcome,
    monitor: &'s dyn Monitor,
    pub(super) steps: Steps<'s>,
    pub(super) effort: Effort,
    runs_ahead: RunsAhead<'s>,
    original_size: Size,
    /// The smallest run that has neither more faults nor more events than the original.
    smallest: Option<FailingRun>,
    /// True once the search may no longer pass through runs that have more faults or events.
    stays_small: bool,
    /// The most runs, if the system limits them.
    max_runs: Option<u32>,
    events_left: u64,
    spent_events: u64,
    /// The cost of the runs so far, in system calls.
    work: u64,
    /// The work that the later phases may add to that of `max_runs`.
    later_work: u64,
    /// The value of `work` at which the present phase ends, if the system limits the runs.
    work_limit: Option<u64>,
    /// The present value of [`ReductionRules::limit_percent`].
    limit_percent: u64,
    pub(super) run_count: u32,
    /// True if the search spent its budget while it still gained, or before it tried to remove each fault.
    pub(super) is_cut_short: bool,
}

impl<'s> Search<'s> {
    pub(super) fn new(
        reduction: &Reduction<'s>,
        original: &'s Scenario,
        failed: &'s Outcome,
    ) -> Self {
        let &Reduction { system, monitor, effort, pool } = reduction;
        let max_runs = Some(system.max_repeated_runs(failed)).filter(|runs| *runs < u32::MAX);
        let rules = &system.profile().reduction;
        Self {
            system,
            rules,
            failed,
            monitor,
            steps: Steps::new(system, original, failed.seed),
            effort,
            // Only slow runs are worth a thread, and only their seeds are known ahead.
            runs_ahead: RunsAhead::new(if max_runs.is_some() { pool } else { None }),
            original_size: Size::default(),
            smallest: None,
            stays_small: false,
            max_runs: max_runs.map(|runs| effort.of_runs(runs)),
            events_left: 0,
            spent_events: 0,
            work: 0,
            later_work: u64::from(reduction.other_seed_count(failed)) * work_of(Some(failed)),
            work_limit: None,
            limit_percent: rules.limit_percent,
            run_count: 0,
            is_cut_short: false,
        }
    }

    /// Returns the events that a phase may spend, given its budget for machines at the default effort.
    fn budget(&self, events: u64) -> u64 {
        // A limit on runs already allows for slow events.
        self.effort.of(events) / if self.max_runs.is_none() { self.rules.event_cost } else { 1 }
    }

    fn spend(&mut self, events: u64) {
        self.events_left = self.events_left.saturating_sub(events);
        self.spent_events = self.spent_events.saturating_add(events);
        let (spent, all) = match self.max_runs {
            Some(runs) => (self.work, u64::from(runs) * CALLS_PER_RUN),
            None => (self.spent_events, self.budget(SEARCH_EVENTS + STEP_EVENTS + FINAL_EVENTS)),
        };
        self.monitor.spent_on_reduction((spent.saturating_mul(100) / all.max(1)).min(100));
        if self.max_runs.is_some() {
            let work = self.smallest.as_ref().map_or(self.failed, |run| &run.outcome);
            let left = (all + self.later_work).saturating_sub(spent);
            // The result is confirmed and explained in any case.
            self.monitor.see_runs_left(left / work_of(Some(work)) + 2);
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.events_left == 0
            || self.work_limit.is_some_and(|limit| self.work >= limit)
            || self.monitor.is_cancelled()
    }

    /// Returns the smallest run that the search finds, or `None` if the `listed` faults do not cause the failure.
    pub(super) fn reduce(&mut self, listed: Scenario) -> Option<FailingRun> {
        let loses_power =
            |fault: &Fault| fault.is(ChaosKind::PowerLoss) || fault.is(ChaosKind::TornWrite);
        if self.rules.reduces_losses && listed.faults.iter().any(loses_power) {
            self.later_work += losses::max_work(self.effort, self.failed);
        }
        // A check may hold its failure back, and without the later faults another one may then come first.
        let first = self.confirm(listed.clone(), self.failed).or_else(|| {
            let outcome = self.find_failure(&listed, u64::MAX, &[self.failed.seed], |_| true)?;
            Some(FailingRun { scenario: listed, outcome })
        })?;
        self.original_size = first.size();
        self.smallest.get_or_insert_with(|| first.clone());
        let max_runs = self.max_runs;
        let max_work = max_runs.map(|runs| u64::from(runs) * CALLS_PER_RUN);
        self.work_limit = max_work.map(|work| work * 5 / 6);
        let start = self.open(first.clone());
        let (mut best, mut similar) = self.take_steps(start);
        self.stays_small = true;
        if is_larger(&best.outcome, self.failed) {
            best = self.smallest.clone().unwrap_or(best);
        }
        similar.retain(|run| !is_larger(&run.outcome, self.failed));
        // With few runs, the steps always end early.
        self.is_cut_short &= max_runs.is_none() || best.size().faults > MANY_FAULTS;
        self.events_left = self.budget(FINAL_EVENTS);
        self.work_limit = max_work;
        // Neither more failing seeds nor fewer details are worth more events than the original has.
        let events = best.size().events.max(self.original_size.events);
        let max_cost = similar_cost(&best).min(Size { events, ..best.size() }.cost());
        similar.retain(|run| run.cost() <= max_cost && run.size().faults <= best.size().faults);
        let best = self.most_often_failing(best, similar);
        let best = self.simplify(best, max_cost);
        self.work_limit = self.work_for_sizes().map(|work| self.work + work);
        let mut best = self.reduce_sizes(best);
        self.work_limit = max_work;
        if self.rules.reduces_losses && best.scenario.faults.iter().any(loses_power) {
            best = reduce_losses(self, best);
        }
        if self.rules.confirms_candidates {
            return Some(best);
        }
        // The candidates were not confirmed on the way.
        let named = with_host_names(&best.scenario, self.system.description().node_kinds);
        for scenario in named.into_iter().chain([best.scenario.clone()]) {
            if let Some(outcome) = self.fail_again(&scenario, &best) {
                return Some(FailingRun { scenario, outcome });
            }
        }
        Some(if self.monitor.is_cancelled() { best } else { first })
    }

    /// Returns the work that the search for smaller requests may add, or `None` if only its number of seeds limits it.
    fn work_for_sizes(&self) -> Option<u64> {
        let mut runs = self.max_runs?;
        // Without faults, no other phase has any runs. But most anomalies of transactions need no fault.
        if self.rules.needs_faults && runs == 0 && !self.failed.was_never_ready() {
            runs = self.effort.of_runs(self.rules.max_runs);
        }
        Some(u64::from(runs) * CALLS_PER_RUN / 4)
    }

    /// Makes the first phase.
    fn open(&mut self, mut start: FailingRun) -> FailingRun {
        match self.rules.opening {
            Opening::KeepBeginning => {
                self.events_left = self.budget(STEP_EVENTS);
                return self.drop_faults_of_programs(start);
            }
            Opening::CutEnds => start = self.cut_ends(start),
            Opening::OtherFaults => {}
        }
        if self.max_runs.is_some() {
            self.drop_faults(start, &|it| it)
        } else {
            self.search_again(start)
        }
    }

    /// Runs a scenario with the seed of `like`, whatever the budget. Returns its outcome if it fails like the original.
    pub(super) fn fail_again(&mut self, scenario: &Scenario, like: &FailingRun) -> Option<Outcome> {
        let original = self.original_size;
        let is_small =
            |outcome: &Outcome| Size::of(scenario, outcome).is_within(u64::MAX, original);
        self.find_failure(scenario, u64::MAX, &[like.outcome.seed], is_small)
    }

    /// Runs a scenario with these seeds until it fails in at most twice the events of `like`.
    pub(super) fn fail_with_any(
        &mut self,
        scenario: Scenario,
        seeds: &[u64],
        like: &FailingRun,
    ) -> Option<FailingRun> {
        let original = self.original_size;
        let is_small =
            |outcome: &Outcome| Size::of(&scenario, outcome).is_within(u64::MAX, original);
        let max_events = 2 * like.outcome.events;
        for &seed in seeds {
            if self.work_limit.is_some_and(|limit| self.work >= limit) {
                break;
            }
            if let Some(outcome) = self.find_failure(&scenario, max_events, &[seed], is_small) {
                return self.confirm(scenario, &outcome);
            }
        }
        None
    }

    /// Makes a run again, to learn what its faults have done.
    pub(super) fn repeat(&mut self, run: &FailingRun) -> SeenFaults {
        let mut seen = SeenFaults::default();
        self.run_count += 1;
        self.work += work_of(Some(&run.outcome));
        if let Ok(prepared) = self.system.prepare(&run.scenario) {
            _ = repeat_run(&*prepared, run.outcome.seed, &mut seen, self.monitor);
        }
        seen
    }

    /// Makes the runs that [`Self::try_seeds`] will need if none of the upcoming candidates fails. Without `max_cost`, makes those
    /// of [`Self::fail_again`].
    pub(super) fn run_ahead(
        &mut self,
        upcoming: impl Iterator<Item = Scenario>,
        from: &FailingRun,
        max_cost: Option<u64>,
    ) {
        let limit_percent = self.limit_percent;
        let upcoming = upcoming.map(|candidate| {
            let max_events =
                max_cost.map_or(u64::MAX, |cost| max_events_of(&candidate, from, cost));
            limited(&candidate, max_events, limit_percent)
        });
        self.runs_ahead.run(self.system, upcoming, from.outcome.seed, self.monitor);
    }

    /// Returns the first of the candidates that fails and is not much larger than `best`, after its index.
    pub(super) fn try_in_order(
        &mut self,
        candidates: &[Scenario],
        best: &FailingRun,
        seed_count: u64,
    ) -> Option<(usize, FailingRun)> {
        for (index, candidate) in candidates.iter().enumerate() {
            if self.is_over() {
                break;
            }
            self.run_ahead(candidates[index..].iter().cloned(), best, Some(similar_cost(best)));
            if let Some(found) =
                self.try_seeds(candidate.clone(), best, similar_cost(best), seed_count)
            {
                return Some((index, found));
            }
        }
        None
    }

    /// Tries to cut off most of the run. These candidates are short, so they cost little even if they pass.
    fn cut_ends(&mut self, mut best: FailingRun) -> FailingRun {
        self.events_left = self.budget(FINAL_EVENTS);
        if best.outcome.observed == Observed::Stalled
            && let Some((_, found)) = self.try_in_order(&steps::with_first_faults(&best), &best, 1)
        {
            best = found;
        }
        self.try_in_order(&steps::with_last_faults(&best), &best, 3)
            .map_or(best, |(_, found)| found)
    }

    /// Removes halves of the faults, then quarters and so on. With few runs, that gains more than new faults or seeds do.
    /// `vary` gets each candidate before its run.
    pub(super) fn drop_faults(
        &mut self,
        mut best: FailingRun,
        vary: &dyn Fn(Scenario) -> Scenario,
    ) -> FailingRun {
        self.events_left = self.budget(STEP_EVENTS);
        let mut count = best.scenario.faults.len();
        while count > 1 {
            count = count.min(best.scenario.faults.len()).div_ceil(2).max(1);
            let mut firsts = Vec::from_iter((0..best.scenario.faults.len()).step_by(count).rev());
            loop {
                firsts.retain(|first| *first < best.scenario.faults.len());
                let without_part = |first: &usize| {
                    let mut fewer = best.scenario.clone();
                    fewer.faults.drain(*first..fewer.faults.len().min(first + count));
                    vary(fewer)
                };
                let candidates = Vec::from_iter(firsts.iter().map(without_part));
                let Some((index, found)) = self.try_in_order(&candidates, &best, 1) else { break };
                firsts.drain(..=index);
                best = found;
            }
        }
        best
    }

    /// Looks for a smaller run with new random faults, for as long as 200 runs like the smallest one take.
    fn search_again(&mut self, mut best: FailingRun) -> FailingRun {
        let budget = self.budget(SEARCH_EVENTS);
        self.events_left = budget;
        while !self.is_over() && budget - self.events_left < 200 * best.size().events {
            best = self.try_new_chaos(&best).unwrap_or(best);
        }
        best
    }

    /// Returns a run with new random faults that is smaller than `best`, if one of a few seeds gives one.
    fn try_new_chaos(&mut self, best: &FailingRun) -> Option<FailingRun> {
        // Drawing the faults takes time, too.
        self.spend(8 * START_EVENTS);
        let scenario = self.steps.new_chaos(&best.scenario)?;
        let seeds = self.steps.seeds(4);
        // Many short runs find more than a few long ones, unless the bug needs a long one.
        let events = best.size().events;
        let max_events = (events >> (seeds[0] % 5)).max(events.min(2000));
        let outcome = self.find_failure(&scenario, max_events, &seeds, |_| true)?;
        let listed = steps::with_listed_faults(self.system, &scenario, outcome.seed)?;
        let is_smaller = Size::of(&listed, &outcome).is_within(best.cost(), self.original_size);
        is_smaller.then(|| self.confirm(listed, &outcome))?
    }

    /// Takes random steps until they no longer gain. Returns the smallest run, and the last ones of similar size.
    fn take_steps(&mut self, start: FailingRun) -> (FailingRun, Vec<FailingRun>) {
        self.events_left = self.budget(STEP_EVENTS);
        let mut best = start.clone();
        let mut current = start;
        let mut similar = Vec::new();
        let mut cost_at_gain = best.cost();
        let mut runs_at_gain = self.run_count;
        let mut idle_steps = 0;
        while idle_steps < self.effort.of(patience(&best, self.rules)) {
            if self.is_over() {
                self.is_cut_short = self.run_count - runs_at_gain < GAINING_RUNS
                    || best.size().faults > MANY_FAULTS;
                break;
            }
            let Some(candidate) = self.steps.random_step(&current) else { continue };
            idle_steps += 1;
            // A long run with many faults rarely fails after any change, so other faults may be the faster way.
            let is_stuck =
                best.size().faults > MANY_FAULTS && idle_steps > 5 && self.work_limit.is_none();
            if self.max_runs.is_some() {
                let mut later_steps = self.steps.clone();
                let later = (0..MAX_STEPS_AHEAD).filter_map(|_| later_steps.random_step(&current));
                let upcoming = [candidate.clone()].into_iter().chain(later);
                self.run_ahead(upcoming, &current, Some(similar_cost(&best)));
            }
            let found = self.try_seeds(candidate, &current, similar_cost(&best), 3);
            let Some(found) = found.or_else(|| is_stuck.then(|| self.try_new_chaos(&best))?) else {
                continue;
            };
            if found.cost() < best.cost() {
                best = found.clone();
            }
            if best.cost() < cost_at_gain - cost_at_gain / 16 {
                cost_at_gain = best.cost();
                runs_at_gain = self.run_count;
                idle_steps = 0;
            }
            if found.outcome.seed != current.outcome.seed {
                similar.insert(0, found.clone());
                similar.truncate(5);
            }
            current = found;
        }
        (best, similar)
    }

    /// Returns the run whose scenario fails with most of 12 seeds; of several, the first.
    fn most_often_failing(&mut self, best: FailingRun, similar: Vec<FailingRun>) -> FailingRun {
        let seeds = self.steps.seeds(12);
        let max_events = 4 * best.size().events + 400;
        // Long runs need the remaining budget to become simpler.
        if similar.is_empty() || max_events > self.budget(FINAL_EVENTS) / 200 {
            return best;
        }
        let mut chosen = best.clone();
        let mut highest = 0;
        for run in [best].into_iter().chain(similar) {
            let mut count = 0;
            self.find_failure(&run.scenario, max_events, &seeds, |_| {
                count += 1;
                false
            });
            if count > highest {
                chosen = run;
                highest = count;
            }
            if highest == seeds.len() {
                break;
            }
        }
        chosen
    }

    /// Removes each fault and each detail that the failure does not need. One removal can allow another.
    fn simplify(&mut self, mut best: FailingRun, max_cost: u64) -> FailingRun {
        for _ in 0..3 {
            let mut has_changed = false;
            if let Some(smaller) = steps::without_unused_spares(&best.scenario)
                && let Some(found) = self.try_seeds(smaller, &best, max_cost, 8)
            {
                best = found;
            }
            // In this order, a removal does not move the parts that further edits name.
            let mut edits = self.steps.simplifications(&best);
            while !self.is_over()
                && let Some(edit) = edits.pop()
            {
                let Some(simpler) = steps::edited(&best.scenario, &edit) else { continue };
                let later =
                    edits.iter().rev().filter_map(|edit| steps::edited(&best.scenario, edit));
                self.run_ahead([simpler.clone()].into_iter().chain(later), &best, Some(max_cost));
                if let Some(found) = self.try_seeds(simpler, &best, max_cost, 8) {
                    best = found;
                    has_changed = true;
                }
            }
            // Faults are tried last.
            self.is_cut_short |= self.is_over() && best.size().faults > 0;
            if !has_changed {
                break;
            }
        }
        best
    }

    /// Runs `candidate` with the seed of `from` and then with up to `count` new ones, until it fails with at most
    /// `max_cost`. Long runs get fewer seeds.
    fn try_seeds(
        &mut self,
        candidate: Scenario,
        from: &FailingRun,
        max_cost: u64,
        count: u64,
    ) -> Option<FailingRun> {
        let mut seeds = vec![from.outcome.seed];
        let events = from.size().events + Size::BASE_EVENTS;
        if !steps::needs_its_seed(&candidate) && self.work_limit.is_none() {
            seeds.extend(self.steps.seeds((3000 * count / events).clamp(1, count)));
        }
        let max_events = max_events_of(&candidate, from, max_cost);
        let original = self.original_size;
        let is_small =
            |outcome: &Outcome| Size::of(&candidate, outcome).is_within(max_cost, original);
        let outcome = self.find_failure(&candidate, max_events, &seeds, is_small)?;
        if self.rules.confirms_candidates {
            return self.confirm(candidate, &outcome);
        }
        let mut scenario = candidate;
        self.steps.end_at_failure(&mut scenario, &outcome);
        Some(self.keep(FailingRun { scenario, outcome }))
    }

    /// Removes all from `scenario` that comes after the failure in `outcome`, and runs it again without a limit.
    fn confirm(&mut self, mut scenario: Scenario, outcome: &Outcome) -> Option<FailingRun> {
        let cost = Size::of(&scenario, outcome).cost();
        scenario.seed = Some(Seed(outcome.seed));
        self.steps.end_at_failure(&mut scenario, outcome);
        let is_as_small = |again: &Outcome| Size::of(&scenario, again).cost() <= cost;
        let outcome = self.find_failure(&scenario, u64::MAX, &[outcome.seed], is_as_small)?;
        Some(self.keep(FailingRun { scenario, outcome }))
    }

    /// Remembers a run if it is the smallest so far.
    fn keep(&mut self, run: FailingRun) -> FailingRun {
        if !is_larger(&run.outcome, self.failed)
            && self.smallest.as_ref().is_none_or(|it| run.cost() < it.cost())
        {
            let (faults, events) = faults_and_events(&run.outcome);
            self.monitor.reduced_to(faults, events);
            self.smallest = Some(run.clone());
        }
        run
    }

    /// Runs these seeds, each for a little more than `max_events`. Returns the first outcome that fails like the original
    /// and `is_wanted`. The first seed runs whatever the budget.
    fn find_failure(
        &mut self,
        scenario: &Scenario,
        max_events: u64,
        seeds: &[u64],
        mut is_wanted: impl FnMut(&Outcome) -> bool,
    ) -> Option<Outcome> {
        let fault_count = scenario.faults.len() as u64;
        let limited = limited(scenario, max_events, self.limit_percent);
        self.spend(START_EVENTS);
        let prepared = self.system.prepare(&limited).ok()?;
        if !is_valid(&limited, self.system) {
            return None;
        }
        for &seed in seeds.iter().take_while(|_| !self.monitor.is_cancelled()) {
            self.run_count += 1;
            let known = self.runs_ahead.take(&limited, seed);
            let outcome =
                known.unwrap_or_else(|| run_once(&*prepared, seed, self.monitor).ok().flatten());
            self.work += work_of(outcome.as_ref());
            // A check or the workload may panic at any time before the limit.
            let events = outcome.as_ref().map_or(limited.max_events, |outcome| outcome.events);
            self.spend(events + START_EVENTS + 10 * fault_count);
            let outcome = outcome?;
            if matches!(outcome.observed, Observed::Inconclusive(_)) && self.rules.adapts_limit {
                let needed = limited.max_events.saturating_mul(120) / events.max(1);
                self.limit_percent = (7 * self.limit_percent + needed.min(1000)) / 8;
            }
            let is_too_large = self.stays_small && is_larger(&outcome, self.failed);
            if failure_identity(&outcome) == failure_identity(self.failed)
                && !is_too_large
                && is_wanted(&outcome)
            {
                return Some(outcome);
            }
            if self.events_left == 0 {
                break;
            }
        }
        None
    }
}
