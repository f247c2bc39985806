//! The explanation of a failure: one sentence, the faults, and the steps that led to it.
//!
//! It is stored beside its run, not in it: programs write `KeptRun` and `Evidence` as literals, so these cannot gain
//! fields. Older results are explained from their recordings.

use super::debug_tree::outline;
use super::evidence::{PlacedEvidence, last_lines};
use super::faults;
use super::kept_run::KeptRun;
use super::losses;
use super::selection::{Origin, select};
use super::standstill::Repetitions;
use super::steps::Steps;
use super::values::{names_in, round_times, sentence};
use super::wording::Narrator;
use crate::failure::limit::SearchLimit;
use crate::formatting::{format_count, format_number};
use interregnum_sim::campaign::recording::{FailureTrace, record_failure_within, trace_failure};
use interregnum_sim::campaign::shrink::{FailingSeeds, ShrunkRun, count_failing_seeds};
use interregnum_sim::registry::{AnySystem, PreparedScenario};
use interregnum_sim::run::monitor::Monitor;
use interregnum_sim::run::outcome::{Observed, Outcome, TraceLine, as_hex};
use interregnum_sim::run::stored_text::{STOPPED_AT_BUDGET, node_number};
use interregnum_sim::run::traced::LAST_LINES;
use interregnum_sim::scenario::Scenario;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The most lines of evidence after the steps.
const MAX_LEADS: usize = 7;

/// The explanation of a failed run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Explanation {
    /// The seed of the run that failed.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub seed: u64,
    /// The failure in one sentence.
    pub sentence: String,
    /// The faults before the failure.
    pub faults: Vec<String>,
    /// The steps that led to the failure, oldest first.
    pub steps: Vec<Step>,
    /// Evidence that belongs to no step. For a failure of liveness, also the oldest open call and each state.
    pub leads: Vec<String>,
    /// If power failures have taken changes of files: the level that this needs, and the rules that allow it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub file_rules: Vec<String>,
    /// The names of the further processes of a node, such as `p1 is store`. Empty if there is only one.
    pub processes: String,
    /// The run that the other fields describe, if it is not the original one.
    pub reduced: Option<Box<ReducedRun>>,
    /// The reason if a reduction has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_reduced: Option<String>,
}

/// One input of a process with its effects, or one disturbance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Step {
    /// The virtual time.
    pub at_ns: u64,
    /// The process or client. Empty if the step concerns all.
    pub process: String,
    /// The kind of the input, as in a trace.
    pub kind: String,
    /// The sender of the input.
    pub peer: Option<String>,
    /// The index of the step that caused the input, if it is shown.
    pub cause: Option<usize>,
    /// The input and the effects.
    pub what: String,
    /// The changes of the process's state.
    pub change: String,
    /// What the check says about the step. `None` if it is no evidence.
    pub evidence: Option<String>,
    /// True if `has_bug` was true in the step.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_bug: bool,
}

/// A smaller run with the same failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ReducedRun {
    /// The run. Its command line is empty if its scenario was not stored.
    pub run: KeptRun,
    /// The number of its nodes.
    pub nodes: u8,
    /// The number of its faults.
    pub faults: u64,
    /// The other seeds with which its scenario fails.
    pub seeds: FailingSeeds,
    /// True if the reduction stopped at its budget.
    pub gave_up: bool,
}

impl Explanation {
    /// Explains `run`, a failed run of `scenario`, or instead `shrunk`. If `run` has a
    /// recording, which a page needs, the explained run gets one with the lines of the steps.
    pub(crate) fn within(
        (system, scenario): (&dyn AnySystem, &Scenario),
        run: &mut KeptRun,
        shrunk: Option<&ShrunkRun>,
        limit: &SearchLimit<'_>,
    ) -> Self {
        let Some(shrunk) = shrunk else {
            let Ok(prepared) = system.prepare(scenario) else { return Self::of_recording(run) };
            let parts = system.parts().iter().enumerate().skip(1);
            let processes: Vec<_> =
                parts.map(|(number, name)| format!("p{number} is {name}")).collect();
            let explanation = Self::of_prepared((&*prepared, scenario), run, limit.outer);
            return Self { processes: processes.join(", "), ..explanation };
        };
        let command =
            run.reduction.as_ref().map(|file| run.shrunk_command(file)).unwrap_or_default();
        let mut small = KeptRun::new(shrunk.outcome.clone(), run.judgement.clone(), command);
        if run.recording.is_some() {
            small.recording = record_failure_within(
                system,
                &shrunk.scenario,
                &shrunk.outcome,
                (limit.outer, limit),
            );
        }
        let explanation = Self::within((system, &shrunk.scenario), &mut small, None, limit);
        let reduced = ReducedRun {
            run: small,
            nodes: shrunk.scenario.cluster.nodes,
            faults: shrunk.scenario.fault_count() as u64,
            seeds: count_failing_seeds(system, shrunk, limit),
            gave_up: shrunk.gave_up,
        };
        Self { seed: run.outcome.seed, reduced: Some(Box::new(reduced)), ..explanation }
    }

    /// Explains a run as it is.
    #[must_use]
    pub fn of_prepared(
        (prepared, scenario): (&dyn PreparedScenario, &Scenario),
        run: &mut KeptRun,
        monitor: &dyn Monitor,
    ) -> Self {
        let trace = trace_failure(prepared, &run.outcome, monitor).unwrap_or_default();
        let (mut explanation, lines) = Self::of_trace(&run.outcome, &trace);
        if let Some(recording) = &mut run.recording {
            recording.lines.extend(lines.into_iter().cloned());
            recording.lines.sort_by_key(|line| line.line);
            recording.lines.dedup_by_key(|line| line.line);
        }
        if scenario.chaos.is_none() && !trace.events.is_empty() {
            let faults = faults::of_file(scenario, &run.outcome, &trace.faults);
            explanation.faults = faults.iter().map(|fault| round_times(fault)).collect();
        }
        explanation
    }

    /// Explains a run from its stored data alone.
    pub(crate) fn of_recording(run: &KeptRun) -> Self {
        let lines = run.recording.as_ref().map_or(&[][..], |recording| &recording.lines);
        Self::of_trace(&run.outcome, &FailureTrace::of_stored(lines)).0
    }

    /// Also returns the lines of the chosen steps.
    pub(super) fn of_trace<'t>(
        outcome: &Outcome,
        trace: &'t FailureTrace,
    ) -> (Self, Vec<&'t TraceLine>) {
        let mut explanation = Self { seed: outcome.seed, ..Self::default() };
        let Some(violation) = &outcome.violation else { return (explanation, Vec::new()) };
        let (what, printed) =
            violation.what.split_once(LAST_LINES).unwrap_or((&violation.what, ""));
        let steps = Steps::of(trace);
        let latest_evidence =
            violation.evidence.iter().rev().take(2).map(|evidence| &*evidence.what);
        let texts: Vec<_> = std::iter::once(what).chain(latest_evidence).collect();
        let names = texts.iter().flat_map(|text| names_in(text)).collect();
        let narrator = Narrator { steps: &steps, names };
        let is_stall = outcome.observed == Observed::Stalled;
        let stall = is_stall.then(|| Repetitions::of(&steps, outcome, violation.at_ns));
        let evidence = PlacedEvidence::of(violation, !is_stall, &steps, trace);
        let is_involved = |step: &usize| {
            let node = node_number(steps.all[*step].actor());
            violation.nodes.is_empty() || node.is_some_and(|node| violation.nodes.contains(&node))
        };
        let failing = steps
            .at(&trace.lines, violation.at_ns, None)
            .filter(|step| !is_stall && is_involved(step));
        let mut origin = Origin {
            steps: evidence.steps(),
            texts,
            nodes: &violation.nodes,
            stall: stall.as_ref(),
        };
        let open_call = narrator.oldest_open_call().filter(|_| is_stall && origin.steps.is_empty());
        origin.steps.retain(|step| Some(*step) != failing);
        origin.steps.extend(failing.or(open_call));
        let mut chosen = select(&steps, &origin);
        chosen.extend(losses::latest_steps_with_losses(&steps, &trace.power_failures));
        let note = |step| evidence.note(step).or((Some(step) == failing).then(String::new));
        explanation.steps = tell(&narrator, trace, &chosen, &note, is_stall);
        explanation.sentence = sentence(what, &narrator.names);
        let faults = violation.faults.iter().map(|fault| sentence(fault, &narrator.names));
        explanation.faults = last_lines(faults.collect(), faults::MAX_FAULTS, "earlier fault");
        explanation.file_rules = losses::rules(&trace.power_failures);
        explanation.leads = evidence.rest(&chosen, MAX_LEADS);
        explanation.leads.extend(printed.lines().skip(1).map(str::to_owned));
        let states = stall.iter().flat_map(|stall| narrator.standstill(outcome, violation, stall));
        explanation.leads.extend(states.map(|state| round_times(&state)));
        let panicked = failing.filter(|_| matches!(outcome.observed, Observed::Panicked(_)));
        let before = panicked.and_then(|step| steps.all[step].before);
        explanation.leads.extend(
            before.map(|it| format!("{} before it panicked: {}", it.process, outline(&it.state))),
        );
        let is_chosen = |line: &&TraceLine| {
            steps.step_of_line.get(&line.line).is_some_and(|step| chosen.contains(step))
        };
        (explanation, trace.lines.iter().filter(is_chosen).collect())
    }

    /// Returns the run that the steps belong to.
    pub(crate) fn explained<'r>(&'r self, original: &'r KeptRun) -> &'r KeptRun {
        self.reduced.as_ref().map_or(original, |reduced| &reduced.run)
    }

    /// Says how much smaller than `original` the explained run is, or why it is not.
    pub(crate) fn describe_reduction(&self, original: &KeptRun) -> Option<String> {
        if let Some(reason) = &self.not_reduced {
            return Some(format!("The run was not reduced: {reason}."));
        }
        let ReducedRun { run, nodes, faults, seeds, gave_up } = &**self.reduced.as_ref()?;
        let [begun, still_begun] = [original, run].map(|run| {
            run.outcome.faults.iter().fold(0, |sum, kind| kind.fired.saturating_add(sum))
        });
        // A reduction that stopped early still lists faults that never begin.
        let faults = if *gave_up { still_begun.min(*faults) } else { *faults };
        let share = (seeds.tried > 0).then(|| {
            let tried = format_count(seeds.tried.into(), "other seed");
            format!("; {} of {tried} fail in the same way", format_number(seeds.failing.into()))
        });
        Some(format!(
            "Reduced from {} and {} to {} and {} on {}{}.{}",
            format_count(begun, "fault"),
            format_count(original.outcome.events, "event"),
            format_count(faults, "fault"),
            format_count(run.outcome.events, "event"),
            format_count(u64::from(*nodes), "node"),
            share.unwrap_or_default(),
            if *gave_up { STOPPED_AT_BUDGET } else { "" },
        ))
    }
}

/// Puts the chosen steps into words. A timer is named if it matters: it fires in another step, or the step is evidence.
fn tell(
    narrator: &Narrator<'_, '_>,
    trace: &FailureTrace,
    chosen: &BTreeSet<usize>,
    note: &dyn Fn(usize) -> Option<String>,
    is_stall: bool,
) -> Vec<Step> {
    let steps = || chosen.iter().map(|index| (*index, &narrator.steps.all[*index]));
    let evidence = trace.evidence_lines.iter().flatten().copied();
    let (mut followed, mut leading) = (BTreeSet::from_iter(evidence), chosen.clone());
    // An answer as evidence stands for its reply.
    let answers = trace.lines.iter().filter(|line| trace.evidence_lines.contains(&Some(line.line)));
    followed.extend(answers.filter_map(|line| line.cause));
    for (index, step) in narrator.steps.all.iter().enumerate().rev() {
        if leading.contains(&index) {
            leading.extend(step.cause);
            followed.extend(step.first().cause);
        }
    }
    let told = steps().map(|(index, step)| {
        let (line, evidence) = (step.first(), note(index));
        let fires = |timer: &str| {
            steps().any(|(_, later)| later.cause == Some(index) && later.first().what == timer)
        };
        let tells_timer =
            |timer: &str| is_stall || fires(timer) || evidence.is_some() && timer != "()";
        let what = match losses::power_failure_in(step, &trace.power_failures) {
            Some(failure) => losses::describe(failure),
            None => round_times(&narrator.describe(step, &followed, &tells_timer)),
        };
        Step {
            at_ns: line.at_ns,
            process: step.actor().to_owned(),
            kind: line.text.kind.clone(),
            peer: line.peer.clone(),
            cause: chosen.iter().position(|other| Some(*other) == step.cause),
            what,
            change: round_times(&narrator.change(step)),
            evidence,
            has_bug: step.has_bug(),
        }
    });
    told.collect()
}
