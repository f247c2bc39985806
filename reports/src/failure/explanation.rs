//! The explanation of a failure: one sentence, the faults, and the steps that led to it.
//!
//! It is stored beside its run. Results that lack it are explained from their recordings.

use super::evidence::{PlacedEvidence, last_lines};
use super::fault_list;
use super::habits::Habits;
use super::kept_run::KeptRun;
use super::losses;
use super::moments::{FailureStory, MachineFacts, nodes_of};
use super::ranking::{Origin, Scope, rank};
use super::suspects::Circumstances;
use crate::formatting::{format_count, format_number};
use crate::steps::Steps;
use crate::steps::activities::whole_values;
use crate::steps::wording::{Narrator, StepStyle};
use crate::story::debug_tree::outline;
use crate::story::node_names::Names;
pub use crate::story::node_names::NodeNames;
use crate::story::values::{names_in, quoted_words_in, sentence};
use crate::story::words::{Words, calm_began_ns, unhealed_nodes};
use crate::story::{Moment, Story};
use interregnum_core::NodeSet;
use interregnum_sim::campaign::investigation::{Repetition, RunSource};
use interregnum_sim::campaign::recording::{FailureTrace, RunLog};
use interregnum_sim::campaign::reduction::{
    FailingSeeds, ReducedRun, ReductionError, faults_and_events,
};
use interregnum_sim::check::PlantedBug;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::cluster::rare_paths::rare_paths_in;
use interregnum_sim::outcome::{Observed, Outcome, TraceLine, Violation, as_hex};
use interregnum_sim::record::chronicle::Chronicle;
use interregnum_sim::record::traced::PowerFailure;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::NodeKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Ends the description of a reduced scenario that is perhaps far from the smallest one.
const STOPPED_AT_BUDGET: &str =
    " The reduction stopped at its budget or an interrupt, so a smaller run may exist.";
/// The most lines of evidence after the steps.
const MAX_LEADS: usize = 7;
/// The keys of longer evidence are not followed.
const MAX_KEYED_CHARS: usize = 120;
const CHANGED_BY_TRACE: &str = "The steps are missing, because the run changes when its values are formatted. Look for \
    `Debug` or `Display` code that builds a `HashMap`, draws a random number, or has another side effect.";
const NOT_REPEATED: &str = "The steps are missing, because the same seed has given another run. A file that the programs read \
    may have changed meanwhile. If none has, `run --verify` shows where two runs differ.";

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
    /// Evidence that belongs to no step. For a failure of liveness, also the open call and a line for each process.
    pub leads: Vec<String>,
    /// For a hang of programs: their tasks and threads that wait, and what is left open on their connections.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<String>,
    /// The names that the texts give to nodes, such as `bank-0` for `n2`.
    #[serde(default, skip_serializing_if = "NodeNames::is_empty")]
    pub node_names: NodeNames,
    /// The logs of the programs, if the run has some and was recorded for a page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<RunLog>,
    /// If power failures have taken changes of files: the level that this needs, and the rules that allow it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub file_rules: Vec<String>,
    /// The names of the further processes of a node, such as `p1 is store`. Empty if there is only one.
    pub processes: String,
    /// The run that the other fields describe, if it is not the original one.
    pub reduced: Option<Box<ExplainedReduction>>,
    /// The reason if a reduction has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_reduced: Option<String>,
    /// The few moments that lead to the failure. For programs in a Rust test, the story of the whole run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) story: Option<Story>,
    /// True if the story explains the failure without the steps.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_told_by_story: bool,
    /// The defect of the planted bug, if it acts in the story.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) defect: Option<String>,
    /// The processes in which the planted bug has acted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) bug_processes: BTreeSet<String>,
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
    /// True if the planted bug acts in the step.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_bug: bool,
    /// True if programs have done other things since the previous step that is shown.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_gap: bool,
    /// The data and lines of a program that `what` shortens, each up to 64 KiB.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub whole_values: Vec<String>,
}

/// What an explanation needs beside the trace of its run.
#[derive(Default)]
pub(super) struct Background {
    pub(super) kinds: Vec<NodeKind>,
    pub(super) is_reduced: bool,
    /// The patterns of the lines that programs print in runs that pass.
    pub(super) usual_lines: Option<BTreeSet<String>>,
    /// The names of a node's processes.
    pub(super) parts: &'static [&'static str],
    /// True if the failed property is that of a lower layer.
    pub(super) is_of_lower_layer: bool,
    pub(super) chronicle: Option<Chronicle>,
    /// True for the servers of a programs file.
    pub(super) is_of_servers: bool,
}

/// A smaller run with the same failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ExplainedReduction {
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
    /// Explains the result of a reduction. `run` has its outcome and its recording.
    pub(super) fn of_reduced(
        system: &dyn AnySystem,
        reduced: &ReducedRun,
        mut run: KeptRun,
        repetition: Option<Repetition>,
        seeds: FailingSeeds,
    ) -> Self {
        let ReducedRun { scenario, gave_up, .. } = reduced;
        let background = Background { is_reduced: true, ..Background::default() };
        let explanation = Self::of_system(system, scenario, &mut run, repetition, background);
        let nodes = scenario.cluster.nodes;
        let faults = scenario.fault_count() as u64;
        let reduced = ExplainedReduction { run, nodes, faults, seeds, gave_up: *gave_up };
        Self { reduced: Some(Box::new(reduced)), ..explanation }
    }

    /// Explains the run of `scenario` that has failed.
    pub(super) fn of_system(
        system: &dyn AnySystem,
        scenario: &Scenario,
        run: &mut KeptRun,
        repetition: Option<Repetition>,
        mut background: Background,
    ) -> Self {
        let Some(repetition) = repetition else { return Self::of_recording(run) };
        if repetition.source == RunSource::Recording {
            return Self::of_repeated_run(scenario, run, repetition, background);
        }
        let parts = system.description().parts.iter().enumerate().skip(1);
        let processes = Vec::from_iter(parts.map(|(number, name)| format!("p{number} is {name}")));
        let failed = run.outcome.violation.as_ref().map(|violation| &*violation.invariant);
        background.kinds = system.description().node_kinds.to_vec();
        background.parts = system.description().parts;
        background.is_of_lower_layer =
            system.lower_properties().iter().any(|it| Some(it.id) == failed);
        let mut explanation = Self::of_repeated_run(scenario, run, repetition, background);
        explanation.processes = processes.join(", ");
        let bug = system.mutants().iter().find(|bug| scenario.mutant.as_deref() == Some(bug.id));
        // A bug that any property may catch is that of a test, and has no description of its own.
        let bug = bug.filter(|bug| bug.expected != PlantedBug::ANY_PROPERTY);
        if explanation.story.iter().flat_map(|story| &story.moments).any(|it| it.has_bug) {
            explanation.defect = bug.map(|bug| bug.defect.to_owned());
        }
        explanation
    }

    /// The recording of the run, if it has one, gets the lines of the steps.
    fn of_repeated_run(
        scenario: &Scenario,
        run: &mut KeptRun,
        repetition: Repetition,
        mut background: Background,
    ) -> Self {
        let Repetition { source, trace, chronicle, usual_lines, has_changed } = repetition;
        let trace = trace.unwrap_or_default();
        background.chronicle = chronicle;
        background.usual_lines = usual_lines;
        background.is_of_servers = source == RunSource::Servers;
        let (mut explanation, lines) = Self::of_trace(&run.outcome, &trace, &background);
        if let (Some(name), Some(story)) = (&scenario.script, &mut explanation.story) {
            story.notes.insert(0, describe_script(name, &run.outcome));
        }
        if has_changed {
            let reason = if background.is_of_servers { NOT_REPEATED } else { CHANGED_BY_TRACE };
            explanation.leads.push(reason.to_owned());
            explanation.is_told_by_story = false;
        }
        if let Some(recording) = &mut run.recording {
            recording.lines.extend(lines.into_iter().cloned());
            recording.lines.sort_by_key(|line| line.line);
            recording.lines.dedup_by_key(|line| line.line);
        }
        // The stored faults are only those near the failure.
        if (scenario.chaos.is_none() || trace.limits().tells_all_faults) && !trace.events.is_empty()
        {
            let names = Names { nodes: &explanation.node_names, parts: background.parts };
            let all_nodes = NodeSet::first(scenario.cluster.nodes);
            let words = Words { names, outcome: &run.outcome, all_nodes };
            explanation.faults = fault_list::of_run(words, scenario, &trace.faults);
        }
        if run.recording.is_some() && trace.limits().keeps_log {
            explanation.log = Some(trace.log);
        }
        explanation
    }

    /// Explains a run from its stored data alone.
    pub(crate) fn of_recording(run: &KeptRun) -> Self {
        let lines = run.recording.as_ref().map_or(&[][..], |recording| &recording.lines);
        Self::of_trace(&run.outcome, &FailureTrace::of_stored(lines), &Background::default()).0
    }

    /// Also returns the lines of the chosen steps.
    pub(super) fn of_trace<'t>(
        outcome: &Outcome,
        trace: &'t FailureTrace,
        background: &Background,
    ) -> (Self, Vec<&'t TraceLine>) {
        let nodes = &NodeNames::of(&background.kinds);
        let all_names = Names { nodes, parts: background.parts };
        let mut explanation =
            Self { seed: outcome.seed, node_names: nodes.clone(), ..Self::default() };
        let Some(violation) = &outcome.violation else { return (explanation, Vec::new()) };
        let what = violation.sentence();
        let steps = Steps::of(trace, violation.at_ns);
        let latest_evidence =
            violation.evidence.iter().rev().take(2).map(|evidence| &*evidence.what);
        let texts: Vec<_> = std::iter::once(what).chain(latest_evidence).collect();
        let is_stall = outcome.observed == Observed::Stalled;
        let mut names = BTreeSet::from_iter(texts.iter().flat_map(|text| names_in(text)));
        let limits = trace.limits();
        if limits.follows_data && !is_stall {
            names = keys_of(what, violation);
        }
        let narrator = Narrator {
            steps: &steps,
            names,
            nodes: all_names,
            usual_lines: background.usual_lines.as_ref(),
        };
        let (story, offers) = match &background.chronicle {
            Some(chronicle) => Story::with_offers(outcome, chronicle, nodes, None),
            None => (Story { seed: outcome.seed, ..Story::default() }, Vec::new()),
        };
        let hang = offers.iter().rfind(|offer| offer.begins_hang && is_stall);
        let hang_ns = hang.map(|offer| offer.moment.at_ns);
        let first_fault_ns = trace.faults.iter().map(|fault| fault.at_ns).min();
        let onset_ns = outcome.last_outage().map(|outage| outage.at_ns).or(hang_ns);
        let onset_ns = onset_ns.or(first_fault_ns).unwrap_or(0);
        let calm_ns = calm_began_ns(outcome).filter(|calm_ns| *calm_ns <= violation.at_ns);
        let stall = is_stall.then(|| Habits::of(&steps, onset_ns, calm_ns.unwrap_or(0)));
        let waits = stall
            .as_ref()
            .map(|stall| narrator.waits(&trace.waiting_tasks, stall.late_ns, hang_ns))
            .unwrap_or_default();
        let is_brief = limits.is_brief;
        let mut evidence = PlacedEvidence::of(violation, !is_stall && !is_brief, &narrator, trace);
        let habits = stall.as_ref();
        let failed_call = evidence.steps().into_iter().rfind(|index| {
            let call = steps.all[*index].first().call();
            is_stall && call.is_some_and(|id| !steps.replies.contains_key(&id))
        });
        let ignored_message = evidence.steps().into_iter().rfind(|index| {
            let step = &steps.all[*index];
            is_stall && step.kind == EventKind::Delivered && step.lines.len() == 1
        });
        let are_clients_waiting = outcome.last_outage().is_some() || steps.served_at_ns.is_none();
        let open_call = failed_call
            .or_else(|| narrator.oldest_open_call().filter(|_| is_stall && are_clients_waiting));
        let unhealed = if is_stall { unhealed_nodes(outcome) } else { NodeSet::EMPTY };
        let circumstances = Circumstances {
            steps: &steps,
            habits,
            unanswered: failed_call.or(ignored_message),
            named: nodes_of(violation),
            leaders: story.leaders_at(outcome, violation.at_ns),
            hit: trace.faults.iter().filter(|it| it.has_effect).map(|it| it.nodes).collect(),
            unhealed,
        };
        let lacks_steps = is_stall || evidence.had_states;
        let suspects = if is_brief && lacks_steps { circumstances.suspects() } else { Vec::new() };
        let cycle = outcome.cycle_of_transactions();
        if !cycle.is_empty() {
            // Only the evidence says which reply belongs to which transaction of the cycle.
            evidence.show_all_texts();
        }
        let is_involved =
            |step: &usize| violation.nodes.is_empty() || steps.all[*step].is_on(&violation.nodes);
        // A cycle is noticed at some later commit, which has no part in it.
        let failing = steps
            .at(&trace.lines, violation.at_ns, None)
            .filter(|step| !is_stall && cycle.is_empty() && is_involved(step));
        let outage = outcome.latency.unserved();
        let mut origin = Origin {
            limits,
            steps: evidence.steps(),
            texts,
            nodes: &violation.nodes,
            stall: habits,
            suspects: suspects.iter().map(|suspect| suspect.process).collect(),
            key_steps: circumstances.key_steps(&suspects),
            keys: &narrator.names,
            usual_lines: background.usual_lines.as_ref(),
            last_actions: waits.iter().filter_map(|wait| wait.step).collect(),
            unserved_since_ns: (is_stall && outage.lasted_ns > 0).then_some(outage.at_ns),
        };
        let first_step = open_call.filter(|_| origin.steps.is_empty());
        origin.steps.retain(|step| Some(*step) != failing);
        origin.steps.extend(failing.or(first_step));
        let max_steps = if is_stall { limits.max_steps_of_stall } else { limits.max_steps };
        let ranking =
            rank(&steps, &origin, &Scope { max_steps, folded: None, is_told: &|_| false });
        let mut chosen = BTreeSet::from_iter(ranking.steps.into_iter().chain(ranking.bug));
        let bug_steps = steps.all.iter().filter(|step| step.has_bug());
        explanation.bug_processes = bug_steps.map(|it| all_names.of_actor(it.actor())).collect();
        let power_failures = losses::by_importance(trace, violation);
        chosen.extend(losses::latest_steps_with_losses(&steps, &power_failures));
        let note = |step| evidence.note(step).or((Some(step) == failing).then(String::new));
        explanation.steps = tell(&narrator, trace, &power_failures, &chosen, &note, is_stall);
        if limits.tells_all_faults {
            let all_nodes = background.chronicle.as_ref().map(|it| it.nodes).unwrap_or_default();
            let words = Words { names: all_names, outcome, all_nodes };
            fault_list::insert_as_steps(words, &mut explanation.steps, &trace.faults);
        }
        let description = all_names.with_processes(&nodes.describe_failure(violation));
        explanation.sentence = sentence(&description, &narrator.names);
        let faults =
            violation.faults.iter().map(|fault| sentence(&nodes.translate(fault), &narrator.names));
        explanation.faults =
            last_lines(faults.collect(), fault_list::MAX_RANDOM_FAULTS, "earlier fault");
        explanation.file_rules = losses::rules(&power_failures);
        explanation.waits = waits.iter().map(|wait| wait.words.clone()).collect();
        explanation.leads = evidence.rest(&chosen, MAX_LEADS);
        let evidence_count = explanation.leads.len();
        for line in &violation.last_lines {
            explanation.leads.push(line.describe(&|node| nodes.of_node(node)));
        }
        explanation.leads.extend(open_call.map(|call| narrator.describe_open_call(call)));
        explanation.leads.extend(match habits {
            Some(habits) if !is_brief => narrator.describe_programs(habits, unhealed),
            _ => narrator.describe_machines(&suspects, habits, unhealed),
        });
        if matches!(outcome.observed, Observed::Panicked(_))
            && let Some(step) = failing
            && let Some(before) = steps.all[step].before
            && before.state != "()"
        {
            let process = nodes.of_process(&before.process);
            explanation
                .leads
                .push(format!("{process} before it panicked: {}", outline(&before.state)));
        }
        explanation.leads.extend(describe_rare_paths(outcome));
        let notes = explanation.leads[evidence_count..].to_vec();
        explanation.is_told_by_story = is_brief && !explanation.steps.is_empty();
        let tells_servers = background.is_of_servers && background.chronicle.is_some();
        if explanation.is_told_by_story || tells_servers {
            let story = FailureStory {
                narrator: &narrator,
                trace,
                outcome,
                violation,
                kinds: &background.kinds,
                power_failures: &power_failures,
                is_reduced: background.is_reduced,
                story,
                offers,
                hang_ns,
                involved: nodes_of(violation),
                times: Vec::new(),
            };
            if explanation.is_told_by_story {
                let folds = !background.is_of_lower_layer;
                let facts = MachineFacts {
                    origin: &origin,
                    evidence: &evidence,
                    note: &note,
                    folds,
                    notes: &notes,
                };
                let mut story = story.tell_machines(&facts);
                let times = Vec::from_iter(story.moments.iter().map(|moment| moment.at_ns));
                story.set_states(all_names, times.iter().map(|it| (*it, steps.processes_at(*it))));
                explanation.story = Some(story);
            } else {
                let last_words = story.last_words().unwrap_or_default();
                explanation.story = Some(story.tell_servers(&explanation.sentence, &waits));
                explanation.sentence += &last_words;
                explanation.is_told_by_story = true;
            }
        } else if background.chronicle.is_some() {
            let mut story = story.with_whole_run(offers, outcome);
            let at_ns = violation.at_ns;
            let what = explanation.sentence.clone();
            story.moments.push(Moment {
                at_ns,
                what,
                evidence: Some(String::new()),
                ..Moment::default()
            });
            explanation.story = Some(story);
        }
        for edge in cycle.iter().rev() {
            let sentence = format!("{} comes before {}: {}.", edge.from, edge.to, edge.reason);
            if let Some(story) = &mut explanation.story {
                story.notes.insert(0, sentence.clone());
            }
            explanation.leads.insert(0, sentence);
        }
        let is_chosen = |line: &&TraceLine| {
            steps.step_of_line.get(&line.line).is_some_and(|step| chosen.contains(step))
        };
        (explanation, trace.lines.iter().filter(is_chosen).collect())
    }

    /// Marks the faults that a reduction could not remove, or keeps the reason why it has failed.
    pub(super) fn set_reduction(&mut self, result: Option<&Result<ReducedRun, ReductionError>>) {
        self.not_reduced = result.and_then(|it| it.as_ref().err()).map(ReductionError::to_string);
        let Some(Ok(ReducedRun { scenario, gave_up: false, .. })) = result else { return };
        let numbers = (0..).zip(&scenario.faults).map(|(index, fault)| fault.dice.unwrap_or(index));
        let mut needed = BTreeSet::from_iter(numbers);
        needed.extend(scenario.members().changes.iter().filter_map(|change| change.dice));
        for moment in self.story.iter_mut().flat_map(|story| &mut story.moments) {
            moment.is_needed = moment.fault.is_some_and(|number| needed.contains(&number));
        }
    }

    pub(crate) fn name_of(&self, process: &str) -> String {
        self.story.as_ref().unwrap_or(&Story::default()).name_of(&self.node_names, process)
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
        let ExplainedReduction { run, nodes, seeds, gave_up, .. } = &**self.reduced.as_ref()?;
        let [before, after] = [original, run].map(|run| {
            let (faults, events) = faults_and_events(&run.outcome);
            format!("{} and {}", format_count(faults, "fault"), format_count(events, "event"))
        });
        let share = (seeds.tried > 0).then(|| {
            let tried = format_count(seeds.tried.into(), "other seed");
            format!(
                ". With that scenario, {} of {tried} fail in the same way",
                format_number(seeds.failing.into())
            )
        });
        Some(format!(
            "Reduced from {before} to {after} on {}{}.{}",
            format_count(u64::from(*nodes), "node"),
            share.unwrap_or_default(),
            if *gave_up { STOPPED_AT_BUDGET } else { "" },
        ))
    }
}

fn describe_script(name: &str, outcome: &Outcome) -> String {
    if outcome.was_never_ready() {
        return format!("The script `{name}` drove the run until the failure.");
    }
    format!("The script `{name}` drove the run until {}.", outcome.start_of_faults())
}

/// Returns the keys and values in the description of a failure, and in the calls and replies of its latest evidence.
fn keys_of(what: &str, violation: &Violation) -> BTreeSet<String> {
    // The memory of a property, and a line with all the data of an engine, name nearly every key.
    let evidence = violation.evidence.iter().rev().take(2).map(|evidence| &*evidence.what);
    let mut keys = BTreeSet::new();
    for text in [what].into_iter().chain(evidence.filter(|text| text.len() <= MAX_KEYED_CHARS)) {
        keys.extend(names_in(text));
        keys.extend(quoted_words_in(text));
    }
    // A small number comes with the word before it, which the data of a program lacks.
    let numbers =
        Vec::from_iter(keys.iter().filter_map(|key| Some(key.split_once(' ')?.1.to_owned())));
    keys.extend(numbers);
    keys
}

/// Puts the chosen steps into words. A timer is named if it matters: it fires in another step, or the step is evidence.
fn tell(
    narrator: &Narrator<'_, '_>,
    trace: &FailureTrace,
    power_failures: &[PowerFailure],
    chosen: &BTreeSet<usize>,
    note: &dyn Fn(usize) -> Option<String>,
    is_stall: bool,
) -> Vec<Step> {
    let steps = || chosen.iter().map(|index| (*index, &narrator.steps.all[*index]));
    let evidence = trace.evidence_lines.iter().flatten().copied();
    let mut followed = BTreeSet::from_iter(evidence);
    let mut leading = chosen.clone();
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
        let line = step.first();
        let evidence = note(index);
        let fires = |timer: &str| {
            steps().any(|(_, later)| later.cause == Some(index) && later.first().what == timer)
        };
        let tells_timer =
            |timer: &str| is_stall || fires(timer) || evidence.is_some() && timer != "()";
        let what = match losses::power_failure_in(step, power_failures) {
            Some(failure) => losses::describe(failure),
            None => {
                let mut style: StepStyle<'_> = StepStyle::WHOLE;
                style.followed = &followed;
                style.tells_timer = &tells_timer;
                narrator.describe(index, style)
            }
        };
        let first_unshown = chosen.range(..index).next_back().map_or(0, |previous| previous + 1);
        let mut unshown = narrator.steps.all[first_unshown..index].iter();
        Step {
            follows_gap: unshown
                .any(|it| it.is_of_program && !it.is_silent() && !it.is_formality()),
            at_ns: line.at_ns,
            process: step.actor().to_owned(),
            kind: line.text.kind.clone(),
            peer: line.peer.clone(),
            cause: chosen.iter().position(|other| Some(*other) == step.cause),
            what: narrator.nodes.with_processes(&what),
            change: narrator.nodes.with_processes(&narrator.change(step)),
            evidence,
            has_bug: step.has_bug(),
            whole_values: whole_values(step),
        }
    });
    told.collect()
}

/// Names the rare paths that a run has taken. After a reduction, these are the ones that the failure needs.
fn describe_rare_paths(outcome: &Outcome) -> Option<String> {
    let taken = rare_paths_in(&outcome.counts).filter(|(_, count)| *count > 0);
    let names = Vec::from_iter(taken.map(|(name, _)| format!("`{name}`")));
    let noun = if names.len() == 1 { "path" } else { "paths" };
    (!names.is_empty()).then(|| format!("This run takes the rare {noun} {}.", names.join(", ")))
}
