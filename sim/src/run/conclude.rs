//! Makes the outcome of a run from its final state.

use super::Run;
use super::calm_phase::CalmObstacle;
use super::faults::FaultState;
use super::faults::ineffective_faults::IN_BREAK;
use super::known_failures::{KnownFailures, describe_known};
use super::observers::Observations;
use super::queue_watch::{QueueWatch, traffic_table};
use super::sick_nodes::{TIME_WHILE_SICK, WORK_WHILE_SICK};
use super::view::RunView;
use crate::check::common::{LIMIT, SCRIPT, SICK_NODES};
use crate::check::planted_bugs::DEVIATIONS;
use crate::check::{Check, Failure, PropertyCounts, finding};
use crate::check::{Finding, Highlight, Property, PropertyKind, Remark};
use crate::cluster::clock::TrueTime;
use crate::cluster::rare_paths::{RARE_PATH_PREFIX, rare_paths_in};
use crate::measure::latency::Latency;
use crate::measure::readings::Reading;
use crate::measure::table::{Definition, LONGEST_OUTAGE, LONGEST_WAIT};
use crate::measure::{Accumulator, Measured};
use crate::outcome::verdict::{CLIENT_WAIT, CLIENTS, CLIENTS_NEVER_SERVED, may_exceed_claims};
use crate::outcome::verdict::{broken_limit, expects_broken_limit};
use crate::outcome::{Caveat, Focus, Observed, Outcome, PropertyOutcome, Violation};
use crate::outcome::{RowSubject, TimeLineRow, Untested};
use crate::plan::{SWEPT_FAULT, unusable_kinds};
use crate::scenario::{ExpectedResult, Members, RarePaths, join_mistakes, suggest_name};
use crate::system::{EndOfClaims, RunTotals, System};
use interregnum_core::{Machine, Span};
use std::collections::BTreeMap;
use std::sync::PoisonError;

impl<S: System> Run<'_, S> {
    /// Ends the trace and the observation of the run, and returns its results.
    pub(super) fn outcome(mut self, observed: Observed) -> Outcome {
        let mut observed = self.with_held_back(observed);
        let KnownFailures { patterns: known_failures, violation: known } =
            self.look_past_known_failure(&mut observed);
        if let Some(Violation { invariant: property, .. }) = &known {
            observed = Observed::Inconclusive(format!(
                "a known failure has ended the run, in the property `{property}`"
            ));
        }
        let now = self.timeline.time();
        self.measure_load();
        self.timeline.observers.end_measures(&self.cluster, now);
        self.timeline.take_snapshots(&self.cluster, now.after(Span::nanos(1)));
        let mut measures = self.timeline.observers.take_measures();
        let mut seen = self.timeline.observers.take_observations(now);
        seen.tables.extend(traffic_table(self.cluster.traffic()));
        if let Some(mut tracer) = self.timeline.observers.tracer.take() {
            tracer.report_bug(self.timeline.observers.deviation_count(&self.cluster));
            tracer.end(&self.cluster, now, self.view().begun_faults());
        }
        if let Some(mut chronicle) = self.timeline.observers.chronicle.take()
            && let Some(slot) = self.monitor.chronicle_slot()
        {
            chronicle.seed = self.seed;
            chronicle.faults = self.view().begun_faults();
            chronicle.vacancies = measures.take_vacancies();
            chronicle.leaders = seen.highlights.leader_lane();
            *slot.lock().unwrap_or_else(PoisonError::into_inner) = Some(chronicle);
        }
        let mut notes = self.programs.exemption_notes();
        notes.extend(known.as_ref().map(|known| describe_known(&self.sentence_of(known))));
        seen.remarks.extend(notes.into_iter().map(Remark::Note));
        if let Some(ended_at) = self.plan.starts_at.filter(|_| self.setup.scenario.script.is_some())
        {
            let mut counts = PropertyCounts::new(&SCRIPT);
            counts.exercised(ended_at);
            seen.tallies.push(counts);
        }
        if let Some((work, is_judged)) = self.work.result {
            add_count(&mut seen.counts, WORK_WHILE_SICK, work.amount);
            add_count(&mut seen.counts, TIME_WHILE_SICK, work.time.as_nanos() / 1_000_000);
            if is_judged {
                let mut counts = PropertyCounts::new(&SICK_NODES);
                counts.exercised(self.calm_since.unwrap_or(now));
                seen.tallies.push(counts);
            }
        }
        let mut outcome = self.view().outcome(observed, seen, measures);
        outcome.time_line.extend(self.queue_watch.take().and_then(QueueWatch::into_row));
        let guarantee = &self.timeline.observers.liveness.guarantee;
        if guarantee.full_recovery.is_some_and(|recovery| !recovery.serves_each_client) {
            note_stuck_client(&mut outcome, guarantee.calm_bound);
        }
        if self.has_script_given_up {
            add_count(&mut outcome.counts, Outcome::SCRIPT_GAVE_UP, 1);
        }
        for (pattern, is_matched) in known_failures {
            let name = format!("{}{pattern}", Outcome::KNOWN_FAILURE);
            add_count(&mut outcome.counts, &name, is_matched.into());
        }
        if let Some(known) = known
            && let Some(property) =
                outcome.properties.iter_mut().find(|it| it.id == known.invariant)
        {
            property.verdict = Finding::NotJudged;
            property.violated = 0;
        }
        self.fail_expected_limit(&mut outcome);
        outcome
    }

    /// Makes a broken limit the failure of the run, if its scenario expects that.
    fn fail_expected_limit(&self, outcome: &mut Outcome) {
        let scenario = self.setup.scenario;
        if outcome.observed == Observed::Held
            && expects_broken_limit(scenario)
            && let Some(reason) = broken_limit(scenario, outcome)
        {
            let failure = Failure::new(&LIMIT, reason);
            let violation = Violation::new(failure, self.timeline.time(), outcome.events);
            let shows_planted = self.setup.mutant.is_some_and(|bug| bug.is_caught_by(LIMIT.id));
            outcome.observed = Observed::Stalled;
            outcome.violation = Some(Violation { shows_planted, ..violation });
        }
    }

    /// Returns the result of a run. A limit that ends it early does not hide a failure that was held back.
    fn with_held_back(&mut self, observed: Observed) -> Observed {
        let Observed::Inconclusive(_) = observed else { return observed };
        self.timeline.observers.release_held_back();
        if self.timeline.observers.failure.is_some() { self.observed() } else { observed }
    }
}

impl RunView<'_> {
    /// Collects the results of the run from the cluster, the plan and the observers.
    fn outcome(
        &self,
        observed: Observed,
        mut seen: Observations,
        measures: Accumulator,
    ) -> Outcome {
        doubt_timers_of_mixed_nodes(&mut seen);
        for warning in unusable_kinds(self.system) {
            seen.remarks.push(Remark::Note(warning.message));
        }
        let properties = property_outcomes(&seen);
        // A known failure has made the run inconclusive.
        let failure =
            seen.failure.take().filter(|_| !matches!(observed, Observed::Inconclusive(_)));
        let violation =
            failure.map(|(failure, at)| self.violation(failure, at, seen.failure_event));
        let now = self.now;
        let counts = self.all_counts(&observed, &mut seen);
        let (idle_faults, mut caveats) = self.idle_faults();
        caveats.splice(0..0, self.caveats(&properties, &seen));
        caveats.extend(self.untested_parts(&observed, &counts));
        caveats.extend(caveats_of_checks(&seen, &observed));
        let leader_lane = seen.highlights.leader_lane();
        let time_line = seen.highlights.take_summary(now);

        let (mut highlights, highlights_left_out, mut highlights_gap) = seen.highlights.take();
        if let Some(violation) = &violation {
            mark_violation(violation, &mut highlights, &mut highlights_gap);
        }
        let mut outcome = Outcome {
            revision: Outcome::REVISION,
            seed: self.seed,
            observed,
            fingerprint: seen.fingerprint,
            virtual_ns: now.0,
            events: seen.delivered_count,
            properties,
            faults: self.fault_counts(),
            scripted: self.listed_faults(),
            unread_settings: self.cluster.unread_settings(),
            idle_faults,
            counts,
            calm: self.calm_phase.cloned(),
            focus: self.focus(),
            drawn: self.plan.random_choices.clone(),
            violation,
            highlights,
            highlights_left_out,
            highlights_gap,
            lanes: seen.lanes,
            tables: seen.tables,
            curves: seen.curves,
            time_line,
            measures: None,
            latency: Latency::default(),
            caveats,
        };
        let mut lanes = outcome.own_lanes();
        if lanes.is_empty() {
            lanes.extend(&leader_lane);
        }
        let mut measured = measures.finish(now, &lanes);
        measured.measures.is_cut_short =
            seen.claims_ended.is_some_and(|(at, _)| self.calm_since.is_none_or(|calm| at < calm));
        measured.latency.unserved_ns = seen.unserved.lasted_ns;
        measured.latency.unserved_at_ns = seen.unserved.at_ns;
        self.add_measured(&mut outcome, measured, &seen.counts_of_checks);
        if let Some(operator) = self.operator.filter(|operator| !operator.is_idle) {
            outcome.lanes.push(operator.lane.clone());
        }
        for lane in &mut outcome.lanes {
            lane.drop_early_terms();
        }
        outcome
    }

    /// Adds the measures to the outcome, with the counts that stand for them.
    fn add_measured(
        &self,
        outcome: &mut Outcome,
        Measured { mut measures, counts, starved_count, latency, refusals }: Measured,
        counts_of_checks: &[(&'static str, u64)],
    ) {
        outcome.latency = latency;
        outcome
            .time_line
            .extend(refusals.map(|points| TimeLineRow { subject: RowSubject::Refused, points }));
        for (name, count) in counts {
            add_count(&mut outcome.counts, name, count);
        }
        // A run that ends early gives its clients no chance.
        if starved_count > 0 && matches!(outcome.observed, Observed::Held | Observed::Stalled) {
            add_count(&mut outcome.counts, CLIENTS_NEVER_SERVED, starved_count);
        }
        if self.scenario.expect.limits().iter().any(|limit| limit.name == CLIENT_WAIT) {
            let longest_ns = measures.get(LONGEST_WAIT.name).map_or(0, |reading| reading.value);
            add_count(&mut outcome.counts, CLIENT_WAIT, longest_ns / 1_000_000);
        }
        // A limit on the name of a measure means the system's own count of that name, so that count must show even at zero.
        for (name, _) in counts_of_checks {
            if Definition::named(name).is_some() {
                add_count(&mut outcome.counts, name, 0);
            }
        }
        if !outcome.is_failed() {
            let lasted = Span::nanos(outcome.virtual_ns);
            for measure in
                self.system.measures(RunTotals { runs: 1, lasted, counts: &outcome.counts })
            {
                measures.set(Reading::of_system(measure));
            }
        }
        outcome.measures = Some(measures);
    }

    fn focus(&self) -> Option<Focus> {
        let mut focus = self.plan.focus.clone()?;
        if let Focus::Single { had_effect, .. } = &mut focus {
            let mut faults = self.plan.faults.iter().zip(self.fault_effects);
            *had_effect = faults.any(|(it, effects)| it.id == SWEPT_FAULT && effects.count > 0);
        }
        Some(focus)
    }

    /// Describes a failure with the faults of its time.
    fn violation(&self, failure: Failure, at: TrueTime, event: u64) -> Violation {
        let fault_states = fault_states_at(self.fault_states, at);
        let then = RunView { fault_states: &fault_states, ..*self };
        let faults = then.faults_near(at);
        let broken =
            then.broken_clock(failure.property).or_else(|| self.unworkable_settings(&failure));
        let id = failure.property.id;
        let shows_planted = self.system.planted_bug().is_some_and(|bug| bug.is_caught_by(id));
        Violation { faults, broken, shows_planted, ..Violation::new(failure, at, event) }
    }

    /// Describes the settings that cannot work under the scenario's conditions, if the run made no progress.
    fn unworkable_settings(&self, failure: &Failure) -> Option<String> {
        let settings = self.system.unworkable_settings();
        (failure.is_liveness_failure() && !settings.is_empty()).then(|| join_mistakes(&settings))
    }

    /// Returns the counts of the observers, the clients and the planted bug of the host, by name.
    fn all_counts(&self, observed: &Observed, seen: &mut Observations) -> BTreeMap<String, u64> {
        let mut counts = std::mem::take(&mut seen.counts);
        if self.system.profile().waits_until_ready || self.scenario.script.is_some() {
            match self.plan.starts_at {
                Some(time) => add_count(&mut counts, Outcome::MS_UNTIL_READY, time.0 / 1_000_000),
                None => add_count(&mut counts, Outcome::NEVER_READY, 1),
            }
        }
        let call_count = self.calls_made.iter().map(|count| u64::from(*count)).sum();
        add_count(&mut counts, "calls", call_count);
        if let Some(operator) = self.operator.filter(|it| it.completed_count > 0) {
            add_count(&mut counts, Members::COUNT, operator.completed_count);
        }
        if !self.system.description().needs_clients {
            add_count(&mut counts, CLIENTS, 0);
        }
        for (name, count) in self.cluster.rare_path_counts() {
            add_count(&mut counts, &format!("{RARE_PATH_PREFIX}{name}"), *count);
        }
        if let Some(deviations) = self.cluster.deviation_count() {
            add_count(&mut counts, DEVIATIONS, deviations);
        }
        // Counts of zero are left out, but the verdict must tell a bug that never acted from one that no check counts.
        let is_uncaught = self.system.planted_bug().is_some() && *observed == Observed::Held;
        if is_uncaught && seen.counts_of_checks.iter().any(|(name, _)| *name == DEVIATIONS) {
            add_count(&mut counts, DEVIATIONS, 0);
        }
        counts
    }

    /// Returns a caveat each if no random fault, the planted bug or a listed change had no effect, in a run that could pass.
    fn untested_parts(&self, observed: &Observed, counts: &BTreeMap<String, u64>) -> Vec<Caveat> {
        let scenario = self.scenario;
        let has_break = self.fault_states.iter().any(|state| state.fell_into_break);
        let random_faults = if has_break {
            Caveat::tested_too_little(IN_BREAK)
        } else {
            let what = "no random fault had an effect; make `chaos.for` longer, or allow more `chaos.kinds`";
            Caveat::untested(Untested::RandomFaults, what)
        };
        let can_pass =
            *observed == Observed::Held && scenario.expect.observed == ExpectedResult::Held;
        if !can_pass {
            return Vec::new();
        }
        let mut caveats = Vec::new();
        if scenario.chaos.is_some() && !self.has_random_effect() {
            caveats.push(random_faults);
        }
        if counts.get(DEVIATIONS) == Some(&0) {
            let what = "the planted bug never acted, so the run does not test it";
            caveats.push(Caveat::untested(Untested::PlantedBug, what));
        }
        caveats.extend(self.idle_changes());
        if let RarePaths::Listed(names) = scenario.rare_paths() {
            let reached = Vec::from_iter(rare_paths_in(counts).map(|(name, _)| name));
            for name in names.iter().filter(|name| !reached.contains(&name.as_str())) {
                let hint =
                    suggest_name(name, "rare paths that it reached", reached.iter().copied());
                let hint = hint.map_or(String::new(), |hint| format!("; {hint}"));
                let what = format!("the run never reached the rare path `{name}`{hint}");
                caveats.push(Caveat::untested(Untested::RarePath, what));
            }
        }
        if counts.get(DEVIATIONS) > Some(&0) {
            let what = "the planted bug has acted, but no check has caught it".to_owned();
            caveats.push(Caveat::note(what));
        }
        caveats
    }

    /// Returns the reasons why the findings of this run cover less than usual.
    fn caveats(&self, results: &[PropertyOutcome], seen: &Observations) -> Vec<Caveat> {
        let claims_ended = seen.claims_ended.map(|(at, EndOfClaims { why, kinds })| Caveat {
            kinds: kinds.to_vec(),
            at_ns: at.0,
            what: format!("{why}: from then on the system claims nothing, and nothing is judged"),
            ends_claims: true,
            untested: None,
        });
        let without_quorum_since = self.calm_obstacle.and(self.calm_since);
        let reason = match (self.calm_obstacle, &self.scenario.calm.healed) {
            (Some(CalmObstacle::UnusableHub), _) => {
                "the system cannot serve with only the links of `calm.hub`"
            }
            (_, Some(_)) => "`calm.healed` names too few nodes that can serve",
            (_, None) => "too few nodes were left that can serve",
        };
        let no_service = without_quorum_since.map(|at| Caveat {
            at_ns: at.0,
            what: format!("{reason}: so the calm phase required no service"),
            ends_claims: false,
            untested: None,
            kinds: self.listed_damage(),
        });
        let waived_failures = seen.waived_failures.iter().map(|(property, at)| Caveat {
            at_ns: at.0,
            what: format!(
                "{property} failed, but the system does not claim that it holds under these faults"
            ),
            ends_claims: false,
            untested: None,
            kinds: self.plan.untolerated_kinds.clone(),
        });
        let caveats = claims_ended.into_iter().chain(no_service).chain(waived_failures);
        caveats.map(|caveat| self.with_advice(caveat, results)).collect()
    }

    /// Adds the advice to use `beyond` to a caveat that faults caused, if an exercised invariant is still judged then.
    fn with_advice(&self, mut caveat: Caveat, results: &[PropertyOutcome]) -> Caveat {
        if caveat.kinds.is_empty() || may_exceed_claims(self.scenario, &caveat.kinds) {
            return caveat;
        }
        let is_still_judged = |property: &Property| {
            property.kind == PropertyKind::Invariant
                && results.iter().any(|result| result.id == property.id && result.exercised > 0)
                && caveat.kinds.iter().any(|kind| self.system.holds_beyond(property, &[*kind]))
        };
        caveat.what += if self.system.properties().iter().any(is_still_judged) {
            "; if this is intended, list the kinds of these faults in `beyond`"
        } else {
            "; the system claims none of the exercised invariants under such faults"
        };
        caveat
    }
}

/// Turns the bounds that checks have seen missed into doubts, if nodes differ in settings.
fn doubt_timers_of_mixed_nodes(seen: &mut Observations) {
    for id in &seen.doubted {
        let has_failed = seen.failure.as_ref().is_some_and(|(it, _)| it.property.id == *id);
        if seen.waived_failures.remove(id).is_some() && !has_failed {
            seen.excused.push(id);
            seen.remarks.push(Remark::Untested(format!(
                "{id} was not met in time, which may be due to `node_settings`; to see why, set `expect.observed` to `stalled`"
            )));
        }
    }
}

/// Names a client that was stuck at the end of the faults, in a system that does not promise a result to each.
fn note_stuck_client(outcome: &mut Outcome, bound: Span) {
    let Some(measures) = &outcome.measures else { return };
    let outage_ns = measures.get(LONGEST_OUTAGE.name).map_or(0, |outage| outage.value);
    let is_stuck =
        |wait: &Reading| wait.is_open && wait.value > outage_ns.saturating_add(bound.as_nanos());
    if outcome.observed == Observed::Held && measures.get(LONGEST_WAIT.name).is_some_and(is_stuck) {
        let what = "one client waited for longer than a recovery may take while others were served, which this system allows; \
                    to forbid it, limit `longest_wait`";
        outcome.caveats.push(Caveat::untested(Untested::Wait { has_proof: true }, what));
    }
}

fn caveats_of_checks(seen: &Observations, observed: &Observed) -> Vec<Caveat> {
    let mut caveats = Vec::new();
    for remark in &seen.remarks {
        let caveat = match remark {
            Remark::Note(text) => Caveat::note(text.clone()),
            // A failure may end a wait whose beginning had an excuse.
            Remark::Excused(..) if matches!(observed, Observed::Stalled | Observed::Violated) => {
                continue;
            }
            Remark::Excused(wait) if seen.excused.contains(&wait.property) => continue,
            Remark::Excused(wait) => Caveat {
                at_ns: wait.since.0,
                ..Caveat::untested(Untested::Wait { has_proof: wait.has_proof }, &wait.text)
            },
            Remark::Untested(reason) if *observed == Observed::Held => {
                Caveat::tested_too_little(reason)
            }
            Remark::Suspicion(reason) if *observed == Observed::Held => Caveat::untested(
                Untested::Suspicion,
                format!("the system may be at fault: {reason}"),
            ),
            Remark::LoadNotCarried(reason) if *observed == Observed::Held => {
                Caveat::untested(Untested::Load, reason)
            }
            Remark::Untested(_) | Remark::Suspicion(_) | Remark::LoadNotCarried(_) => continue,
        };
        // A summary counts each caveat as one run.
        if !caveats.contains(&caveat) {
            caveats.push(caveat);
        }
    }
    caveats
}

/// Returns the results of all properties. Each is judged by its checks, and by the stopwatches of its promises.
fn property_outcomes(seen: &Observations) -> Vec<PropertyOutcome> {
    let failure = seen.failure.as_ref().map(|(failure, _)| failure);
    let mut tallies = merge_by_property(seen.tallies.clone());
    for of_promises in &seen.liveness_counts {
        let same_property =
            tallies.iter_mut().find(|counts| counts.property.id == of_promises.property.id);
        if let Some(counts) = same_property {
            counts.add(of_promises);
        }
    }
    let excused = &seen.excused;
    // After the end of all claims, a liveness property that was not yet met is not judged.
    let is_unmet = |counts: &PropertyCounts| {
        let claims_ended = seen.claims_ended.is_some();
        claims_ended && counts.property.kind == PropertyKind::Liveness && counts.took.is_none()
    };
    let judge = |counts: &PropertyCounts| match property_outcome(counts, failure) {
        outcome if excused.contains(&counts.property.id) || is_unmet(counts) => {
            PropertyOutcome { verdict: Finding::NotJudged, ..outcome }
        }
        outcome => outcome,
    };
    tallies.iter().map(judge).collect()
}

/// Returns the faults as they were at the time `at`. A run goes on after a failure that a check holds back.
fn fault_states_at(states: &[FaultState], at: TrueTime) -> Vec<FaultState> {
    let state_at = |state: &FaultState| {
        if state.began_at.is_none_or(|began_at| began_at > at) {
            return FaultState::default();
        }
        FaultState {
            is_active: state.is_active || state.ended_at.is_some_and(|ended_at| ended_at > at),
            began_at: state.began_at,
            ended_at: state.ended_at.filter(|ended_at| *ended_at <= at),
            affected: state.affected.clone(),
            ..FaultState::default()
        }
    };
    states.iter().map(state_at).collect()
}

/// Adds a violation to the time line, in the order of time. `gap` is the index of the first entry after those that were
/// left out.
pub(crate) fn mark_violation(
    violation: &Violation,
    highlights: &mut Vec<Highlight>,
    gap: &mut usize,
) {
    let index = highlights.partition_point(|highlight| highlight.at_ns <= violation.at_ns);
    *gap += usize::from(index < *gap);
    highlights.insert(index, violation.highlight());
}

fn add_count(counts: &mut BTreeMap<String, u64>, name: &str, added: u64) {
    *counts.entry(name.to_owned()).or_default() += added;
}

/// Returns the counts of all checks, by property.
pub(crate) fn tallies<M: Machine>(checks: &[Box<dyn Check<M>>]) -> Vec<PropertyCounts> {
    let mut tallies = Vec::new();
    for check in checks {
        tallies.extend(check.tallies());
    }
    merge_by_property(tallies)
}

fn merge_by_property(mut tallies: Vec<PropertyCounts>) -> Vec<PropertyCounts> {
    tallies.sort_by_key(|counts| (counts.property.kind, counts.property.id));
    // Two checks may judge the same property by different evidence.
    tallies.dedup_by(|next, counts| {
        let is_same = next.property.id == counts.property.id;
        if is_same {
            counts.add(next);
        }
        is_same
    });
    tallies
}

/// Returns the result of one property as plain data.
pub(crate) fn property_outcome(
    counts: &PropertyCounts,
    failure: Option<&Failure>,
) -> PropertyOutcome {
    let verdict = finding(counts, failure);
    let has_failed = matches!(verdict, Finding::Violated | Finding::InconsistentEvidence);
    PropertyOutcome {
        id: counts.property.id.to_owned(),
        name: counts.property.name.to_owned(),
        formula: counts.property.formula.to_owned(),
        kind: counts.property.kind,
        verdict,
        undecided: counts.undecided.map(|overload| overload.to_string()),
        checked: counts.checked,
        exercised: counts.exercised,
        violated: counts.violated.max(u64::from(has_failed)),
        last_exercised_ns: counts.last_exercised.map(|at| at.0),
        took_ns: counts.took.map(Span::as_nanos),
        bound_ns: counts.bound.map(Span::as_nanos),
    }
}
