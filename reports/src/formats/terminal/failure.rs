//! Prints one run that did not pass, or that shows an expected failure.

use super::TerminalStyle;
use super::story::{self, BUG_MARK};
use crate::explanation::{Explanation, Step};
use crate::failure::kept_run::Replayer;
use crate::formatting::{
    format_count, format_instant, format_time, observed_text, property_id, property_title,
};
use crate::story::node_names::node_in;
use crate::story::values::tokens;
use crate::tables::{Length, reasons};
use crate::{KeptRun, ScenarioSummary};
use interregnum_core::NodeId;
use interregnum_sim::outcome::Observed;
use interregnum_sim::outcome::verdict::Verdict;
use std::fmt::Write;

/// A longer name of a node does not widen the column of the others.
const MAX_NAME_WIDTH: usize = 24;

/// Prints the failure with its evidence, the verdict, and the command line that repeats the run.
#[must_use]
pub fn failure(style: TerminalStyle, run: &KeptRun) -> String {
    explained_failure(style, run, &Explanation::of_recording(run))
}

/// Prints the explanation of a failure, the verdict, and the command line that repeats the run.
#[must_use]
pub fn explained_failure(style: TerminalStyle, run: &KeptRun, explanation: &Explanation) -> String {
    self::explanation(style, run, explanation) + &verdict_and_commands(style, run, explanation)
}

/// Prints a kept run of `summary`, with its explanation if it has one.
pub(crate) fn failure_in(style: TerminalStyle, summary: &ScenarioSummary, run: &KeptRun) -> String {
    explained_failure(style, run, &explanation_in(summary, run))
}

pub(super) fn explanation_in(summary: &ScenarioSummary, run: &KeptRun) -> Explanation {
    summary.explanation(run).cloned().unwrap_or_else(|| Explanation {
        node_names: summary.node_names.clone(),
        ..Explanation::of_recording(run)
    })
}

/// Prints a failure in brief, as soon as it is found.
#[must_use]
pub fn short_failure(style: TerminalStyle, run_name: &str, reason: &str, replay: &str) -> String {
    let verdict = style.verdict(Some(Verdict::Failed));
    format!(
        "{verdict}  {}: {}\n{}\n",
        style.printable(run_name),
        style.printable(reason),
        style.cyan(replay)
    )
}

/// Prints what is wrong, and the few moments that lead to it. Returns nothing if no property has failed.
#[must_use]
pub fn explanation(style: TerminalStyle, run: &KeptRun, explanation: &Explanation) -> String {
    let Explanation { story: Some(story), is_told_by_story: true, .. } = explanation else {
        return detailed_explanation(style, run, explanation);
    };
    let mut text = headline(style, run, explanation, Length::Brief);
    // A replayed history has no story with its faults.
    if story.nodes.is_empty() {
        for fault in &explanation.faults {
            text += &style.wrapped("  ", 4, &style.printable(&format!("Fault {fault}")));
        }
    }
    text.push('\n');
    for moment in &story.moments {
        text += &story::moment(style, story, moment);
    }
    text.push('\n');
    if story.left_out > 0 {
        let faults = format_count(story.left_out, "other fault");
        text += &format!("  {}\n", style.dim(format!("This story leaves out {faults}.")));
    }
    text += &story::notes(style, story);
    if let Some(defect) = explanation.defect.as_ref().filter(|defect| !defect.is_empty()) {
        text += &style.wrapped("  ", 4, &style.printable(&format!("The planted bug: {defect}.")));
    }
    text
}

/// Returns a line about the option that prints [`detailed_explanation`], if that says more.
#[must_use]
pub fn hint_at_details(style: TerminalStyle, explanation: &Explanation) -> String {
    if !explanation.is_told_by_story {
        return String::new();
    }
    let hint = "--verbose tells more. So does `replay --steps` with --at TIME, --field NAME or --cause EVENT.";
    style.wrapped("  ", 4, &style.dim(hint))
}

/// Prints the failed property, the sentence of the failure, and remarks on the explained run.
fn headline(
    style: TerminalStyle,
    run: &KeptRun,
    explanation: &Explanation,
    length: Length,
) -> String {
    let Some(violation) = &explanation.explained(run).outcome.violation else {
        return String::new();
    };
    let name = style.bold(style.printable(&property_title(violation)));
    let sentence = format!("{name}: {}", style.printable(&explanation.sentence));
    let mut text = style.wrapped("", 2, &sentence);
    let mut remarks = Vec::new();
    if length == Length::Full && violation.has_definition() {
        remarks.push(format!("Definition: {}", violation.formula));
    }
    remarks.extend(explanation.describe_reduction(run));
    // Only the values of state machines and the steps name nodes by their numbers.
    let has_numbers = explanation.story.iter().any(|story| {
        let mut texts = story.moments.iter().map(|moment| &moment.what).chain(&story.notes);
        texts.any(|text| tokens(text).any(|token| node_in(token).is_some()))
    });
    if length == Length::Full || has_numbers {
        remarks.extend(explanation.node_names.legend());
    }
    for remark in remarks {
        text += &style.wrapped("  ", 4, &style.dim(style.printable(&remark)));
    }
    if let Some(broken) = &violation.broken {
        let line = format!("{} {}", style.bold("Assumption not met:"), style.printable(broken));
        text += &style.wrapped("  ", 4, &line);
    }
    text
}

/// Like [`explanation`], with the definition of the property, all faults, and more steps with their whole values.
#[must_use]
pub fn detailed_explanation(
    style: TerminalStyle,
    run: &KeptRun,
    explanation: &Explanation,
) -> String {
    let mut text = headline(style, run, explanation, Length::Full);
    if text.is_empty() {
        return text;
    }
    let printable = |lines: &[String]| {
        lines.iter().map(|line| style.wrapped("    ", 6, &style.printable(line))).collect()
    };
    let name_of = |step: &Step| style.printable(&explanation.name_of(&step.process));
    let width = explanation
        .steps
        .iter()
        .map(|step| name_of(step).chars().count())
        .max()
        .unwrap_or(0)
        .min(MAX_NAME_WIDTH);
    let steps = explanation
        .steps
        .iter()
        .map(|step| step_line(style, step, &format!("{:<width$}", name_of(step))));
    let has_evidence = explanation.steps.iter().any(|step| step.evidence.is_some());
    let mut mark = if has_evidence { "✘ evidence, " } else { "" }.to_owned();
    if explanation.steps.iter().any(|step| step.follows_gap) {
        mark += "⋮ after steps that are left out, ";
    }
    let heading = format!("Steps ({mark}[change of state]):");
    let sections: [(_, Vec<_>); 5] = [
        ("Faults:", printable(&explanation.faults)),
        (&*heading, steps.collect()),
        ("Who waits for what:", printable(&explanation.waits)),
        ("Why the files can lose that:", printable(&explanation.file_rules)),
        (
            if explanation.steps.is_empty() { "Evidence:" } else { "Further evidence:" },
            printable(&explanation.leads),
        ),
    ];
    for (heading, lines) in sections.into_iter().filter(|(_, lines)| !lines.is_empty()) {
        text += &style.wrapped("  ", 4, &style.bold(heading));
        text.extend(lines);
    }
    text
}

fn step_line(style: TerminalStyle, step: &Step, process: &str) -> String {
    let wrong = |text| style.verdict_color(Verdict::Failed, text);
    let mark = if step.evidence.is_some() { wrong("✘".to_owned()) } else { " ".to_owned() };
    let time = style.dim(format!("{:>8}", format_instant(step.at_ns)));
    let indent = 14 + process.chars().count();
    let process = style.bold(process);
    let gap = style.dim(if step.follows_gap { "⋮" } else { " " }.to_owned());
    let mut line = style.printable(&step.what);
    if !step.change.is_empty() {
        let _ = write!(line, "  {}", style.dim(format!("[{}]", style.printable(&step.change))));
    }
    if step.has_bug {
        line.push_str(&wrong(format!("  {BUG_MARK}")));
    }
    if let Some(note) = step.evidence.as_ref().filter(|note| !note.is_empty()) {
        let _ = write!(line, "  {}", wrong(format!("✘ {}", style.printable(note))));
    }
    style.wrapped(&format!("  {mark}{gap}{time} {process} "), indent, &line)
}

/// Prints the verdict with its reasons. The last line is the command that repeats the run.
pub(super) fn verdict_and_commands(
    style: TerminalStyle,
    run: &KeptRun,
    explanation: &Explanation,
) -> String {
    let outcome = &run.outcome;
    let mut reasons =
        reasons::beside_violation(run).map(|reason| explanation.node_names.translate(reason));
    let name = outcome.violation.as_ref().map(property_id);
    let headline = match (name, &outcome.observed) {
        (Some(_), Observed::Panicked(_)) => "a process panicked".to_owned(),
        (Some(name), Observed::Stalled) => format!("{name} was not met in time"),
        (Some(name), observed) => format!("{name} {}", observed_text(observed)),
        (None, observed) => reasons.next().unwrap_or_else(|| observed_text(observed).to_owned()),
    };
    let verdict = match run.judgement.verdict {
        Verdict::Passed => style.verdict_color(Verdict::Passed, "✔ found as expected"),
        verdict => style.verdict(Some(verdict)),
    };
    let is_reduced = explanation.reduced.is_some();
    // The steps of a reduced run have other times and nodes.
    let place = match &outcome.violation {
        Some(violation) if !is_reduced => {
            let nodes: Vec<_> = violation
                .nodes
                .iter()
                .map(|node| explanation.node_names.of_node(NodeId(*node)))
                .collect();
            let on =
                if nodes.is_empty() { String::new() } else { format!(" on {}", nodes.join(", ")) };
            format!(", at {}, event {}{on}", format_time(violation.at_ns), violation.event)
        }
        _ => String::new(),
    };
    let seed = style.dim(format!("seed {:#x}{place}", outcome.seed));
    let mut text =
        style.wrapped("", 2, &format!("{verdict}: {}  {seed}", style.printable(&headline)));
    text.extend(reasons.map(|reason| style.wrapped("  ", 4, &style.printable(&reason))));
    if let Some(reduced) = &run.reduction {
        let command = style.printable(&run.reduced_command(reduced));
        let heading = if is_reduced {
            "To repeat the reduced run".to_owned()
        } else {
            reduced.describe_size()
        };
        let _ = writeln!(text, "  {heading}:\n{}", style.cyan(command));
    }
    if is_reduced || run.reduction.is_some() {
        let has_steps = matches!(Replayer::of(&run.replay), Some(Replayer::Program(_)));
        let hint = if has_steps { " (with --steps: only the explanation)" } else { "" };
        let _ = writeln!(text, "  To repeat the original run{hint}:");
    }
    text + &style.cyan(&run.replay) + "\n"
}
