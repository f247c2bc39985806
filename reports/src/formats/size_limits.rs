//! Limits the size of the data from which reports are made.
//!
//! Results are read from files, which may contain anything of any size. Reports show some data in several places, so
//! the data is cut before any report is made. The results of `run` and `audit` normally stay complete. Only very long
//! texts of machines or scenarios are cut.
//!
//! Cut texts say so at their end. Other omissions are listed among the reasons of their run.

use crate::audit::AuditResults;
use crate::explanation::Explanation;
use crate::formatting::{abridged, format_number, shortened};
use crate::results::summary::Conditions;
use crate::story::scene::MAX_NODES;
use crate::story::{MAX_MOMENTS, Story};
use crate::tables::counted;
use crate::{KeptRun, ScenarioInfo, ScenarioSummary};
use interregnum_sim::campaign::recording::FailureRecording;
use interregnum_sim::outcome::{Outcome, TraceLine};
use std::collections::BTreeSet;

/// The highest number of lines kept of a recording. The last ones are kept.
const MAX_LINES: usize = 700;
/// The highest number of lines kept of each run in a comparison of two runs.
const MAX_COMPARED_LINES: usize = 60;
/// The highest numbers of entries of a log, of whole values of a step, and of characters of such a value.
const MAX_LOG_ENTRIES: usize = 5_000;
const MAX_WHOLE_VALUES: usize = 4;
const MAX_WHOLE_VALUE_CHARS: usize = 400_000;
/// The highest number of facts kept as evidence.
const MAX_FACTS: usize = 300;
/// The highest number of runs kept of a scenario.
const MAX_KEPT_RUNS: usize = 24;
/// The number of first and of last events kept of a time line.
const FIRST_EVENTS: usize = 200;
const LAST_EVENTS: usize = 800;
/// The highest number of buckets with the waiting times of clients.
const MAX_BUCKETS: usize = 256;
/// The highest number of measures of one scenario.
const MAX_DISTRIBUTIONS: usize = 24;
/// The highest number of entries in each list of the conditions of a scenario.
const MAX_CONDITIONS: usize = 100;
/// The highest number of explained notations.
const MAX_NOTATIONS: usize = 60;
/// The highest number of characters in a text.
const MAX_TEXT_CHARS: usize = 20_000;
/// The highest number of characters in a text that appears on many pages or beside many others.
const MAX_SENTENCE_CHARS: usize = 2_000;
/// The highest number of characters in a name, which may appear in every line.
const MAX_NAME_CHARS: usize = 100;

pub(crate) fn limit_summaries(all: &[ScenarioSummary]) -> Vec<ScenarioSummary> {
    all.iter().map(limit_summary).collect()
}

pub(crate) fn limit_audit(audit: &AuditResults) -> AuditResults {
    let mut audit = audit.clone();
    for row in &mut audit.rows {
        if let Some(scenario) = &mut row.case {
            shorten_scenario(scenario);
        }
        let twin = row.twin.as_mut().and_then(|twin| twin.failed.as_mut());
        for run in row.failed.iter_mut().chain(twin) {
            shorten_run(run);
        }
    }
    audit
}

fn limit_summary(summary: &ScenarioSummary) -> ScenarioSummary {
    let mut summary = summary.clone();
    shorten_scenario(&mut summary.case);
    summary.node_names.limit(MAX_NAME_CHARS);
    summary.kept.truncate(MAX_KEPT_RUNS);
    for run in
        summary.kept.iter_mut().chain(&mut summary.example).chain(summary.worst.as_deref_mut())
    {
        shorten_run(run);
    }
    if let Some(story) = &mut summary.story {
        shorten_story(story);
    }
    if let Some(conditions) = &mut summary.conditions {
        shorten_conditions(conditions);
    }
    summary.distributions.0.truncate(MAX_DISTRIBUTIONS);
    for distribution in &mut summary.distributions.0 {
        shorten_name(&mut distribution.title);
        for text in distribution.name.iter_mut().chain(&mut distribution.worst_role) {
            shorten_name(text);
        }
    }
    summary.explanations.truncate(MAX_KEPT_RUNS);
    for explanation in &mut summary.explanations {
        shorten_explanation(explanation);
    }
    // Reports show the failures of a property with each entry of its id, so duplicates would multiply their size.
    let mut ids = BTreeSet::new();
    summary.properties.retain(|sum| ids.insert(sum.total.id.clone()));
    summary
}

fn shorten_scenario(scenario: &mut ScenarioInfo) {
    for text in
        [&mut scenario.path, &mut scenario.title, &mut scenario.system, &mut scenario.expectation]
    {
        cut_text(text, MAX_SENTENCE_CHARS);
    }
    cut_text(&mut scenario.why, MAX_TEXT_CHARS);
    if let Some(planted_bug) = &mut scenario.mutant {
        cut_text(planted_bug, MAX_SENTENCE_CHARS);
    }
    scenario.notation.truncate(MAX_NOTATIONS);
    for (name, what) in &mut scenario.notation {
        shorten_name(name);
        cut_text(what, MAX_SENTENCE_CHARS);
    }
}

fn shorten_conditions(conditions: &mut Conditions) {
    let Conditions { settings, defaults, tolerated, assumptions, beyond, planted_bugs } =
        conditions;
    for pairs in [settings, defaults] {
        pairs.truncate(MAX_CONDITIONS);
        for (path, value) in pairs {
            shorten_name(path);
            cut_text(value, MAX_SENTENCE_CHARS);
        }
    }
    for names in [tolerated, assumptions, beyond].into_iter().chain(planted_bugs.values_mut()) {
        names.truncate(MAX_CONDITIONS);
        names.iter_mut().for_each(shorten_name);
    }
}

fn shorten_story(story: &mut Story) {
    // The story of a program's failure has one more moment.
    story.moments.truncate(MAX_MOMENTS + 1);
    story.notes.truncate(MAX_COMPARED_LINES);
    story.nodes.truncate(MAX_NODES);
    story.parts.iter_mut().for_each(shorten_name);
    for moment in &mut story.moments {
        for text in moment.evidence.iter_mut().chain([&mut moment.what]) {
            cut_text(text, MAX_SENTENCE_CHARS);
        }
    }
    for note in &mut story.notes {
        cut_text(note, MAX_SENTENCE_CHARS);
    }
    for history in &mut story.nodes {
        shorten_name(&mut history.name);
        shorten_name(&mut history.groups);
        for (_, description) in &mut history.descriptions {
            shorten_name(description);
        }
        for (_, state) in &mut history.states {
            cut_text(state, MAX_TEXT_CHARS);
        }
    }
}

fn shorten_explanation(explanation: &mut Explanation) {
    if let Some(story) = &mut explanation.story {
        shorten_story(story);
    }
    if let Some(defect) = &mut explanation.defect {
        cut_text(defect, MAX_SENTENCE_CHARS);
    }
    explanation.node_names.limit(MAX_NAME_CHARS);
    let Explanation {
        sentence,
        faults,
        steps,
        leads,
        waits,
        log,
        processes,
        reduced,
        not_reduced,
        ..
    } = explanation;
    if let Some(log) = log {
        let removed = log.entries.len().saturating_sub(MAX_LOG_ENTRIES);
        log.entries.drain(..removed);
        log.omitted = log.omitted.saturating_add(removed as u64);
        for entry in &mut log.entries {
            shorten_name(&mut entry.process);
            cut_text(&mut entry.text, MAX_SENTENCE_CHARS);
        }
    }
    if let Some(reduced) = reduced {
        shorten_run(&mut reduced.run);
    }
    faults.truncate(MAX_LINES);
    leads.truncate(MAX_COMPARED_LINES);
    waits.truncate(MAX_COMPARED_LINES);
    steps.truncate(MAX_COMPARED_LINES);
    for step in steps.iter_mut() {
        step.whole_values.truncate(MAX_WHOLE_VALUES);
        for value in &mut step.whole_values {
            cut_text(value, MAX_WHOLE_VALUE_CHARS);
        }
        if let Some(peer) = &mut step.peer {
            shorten_name(peer);
        }
    }
    let steps = steps.iter_mut().flat_map(|step| {
        [&mut step.process, &mut step.what, &mut step.change].into_iter().chain(&mut step.evidence)
    });
    let texts = faults
        .iter_mut()
        .chain(leads)
        .chain(waits)
        .chain([sentence, processes])
        .chain(not_reduced)
        .chain(steps);
    for text in texts {
        cut_text(text, MAX_TEXT_CHARS);
    }
}

fn shorten_run(run: &mut KeptRun) {
    let omitted = counted([
        (run.recording.as_mut().map_or(0, limit_recording), "of its recorded lines"),
        (limit_outcome(&mut run.outcome), "of the facts in its evidence"),
    ]);
    if !omitted.is_empty() {
        run.judgement.reasons.push(format!("to keep this report short, it leaves out {omitted}"));
    }
}

/// Returns the number of facts that were left out.
fn limit_outcome(outcome: &mut Outcome) -> u64 {
    let event_count = outcome.highlights.len();
    let omitted = event_count.saturating_sub(FIRST_EVENTS + LAST_EVENTS);
    if omitted > 0 {
        outcome.highlights.drain(FIRST_EVENTS..event_count - LAST_EVENTS);
        outcome.highlights_gap = FIRST_EVENTS;
        outcome.highlights_left_out = outcome.highlights_left_out.saturating_add(omitted as u64);
    }
    outcome.latency.buckets.truncate(MAX_BUCKETS);
    let Some(violation) = &mut outcome.violation else { return 0 };
    let omitted_facts = violation.evidence.len().saturating_sub(MAX_FACTS) as u64;
    violation.evidence.truncate(MAX_FACTS);
    for fact in &mut violation.evidence {
        cut_text(&mut fact.what, MAX_SENTENCE_CHARS);
    }
    for text in [&mut violation.name, &mut violation.formula, &mut violation.what] {
        cut_text(text, MAX_TEXT_CHARS);
    }
    omitted_facts
}

/// Returns the number of lines that were left out.
fn limit_recording(recording: &mut FailureRecording) -> u64 {
    let mut removed = recording.lines.len().saturating_sub(MAX_LINES);
    recording.lines.drain(..removed);
    for line in &mut recording.lines {
        limit_line(line);
    }
    if let Some(neighbour) = &mut recording.neighbour {
        for lines in [&mut neighbour.here, &mut neighbour.there, &mut neighbour.meanwhile] {
            removed += lines.len().saturating_sub(MAX_COMPARED_LINES);
            lines.truncate(MAX_COMPARED_LINES);
            for line in lines {
                limit_line(line);
            }
        }
    }
    removed as u64
}

fn limit_line(line: &mut TraceLine) {
    shorten_name(&mut line.kind);
    for name in line.process.iter_mut().chain(&mut line.peer) {
        shorten_name(name);
    }
    cut_text(&mut line.what, MAX_TEXT_CHARS);
    if let Some(state) = &mut line.state {
        cut_text(state, MAX_TEXT_CHARS);
    }
}

/// Cuts a text that is too long, and says so at its end.
fn cut_text(text: &mut String, max_chars: usize) {
    if let Some(short) = shortened(text, max_chars) {
        let removed = format_number(text[short.len()..].chars().count() as u64);
        *text = format!("{short}… ({removed} more characters are not part of this report)");
    }
}

fn shorten_name(name: &mut String) {
    *name = abridged(name, MAX_NAME_CHARS);
}

#[cfg(test)]
mod tests;
