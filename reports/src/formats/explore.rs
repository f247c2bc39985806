//! Reports the results of exhaustive searches as a table and as JSON.

use crate::formatting::{format_count, format_number};
use crate::tables::{Text, Tone, listed};
use crate::terminal::{TerminalStyle, table};
use interregnum_sim::explore::ExerciseCount;
use interregnum_sim::explore::cluster::{SearchReport, ViolatedProperty};
use interregnum_sim::outcome::verdict::Verdict;
use serde_json::{Value, json};
use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

/// The result of searching one scenario. Reports call such a scenario a model.
#[derive(Clone, Debug)]
pub struct SearchedScenario {
    /// The scenario file, as the user named it.
    pub path: String,
    /// The title of the scenario.
    pub title: String,
    /// The system under test.
    pub system: String,
    /// The id of the planted bug, if there is one.
    pub mutant: Option<String>,
    /// The result of the search.
    pub found: SearchReport,
    /// The verdict on the result.
    pub verdict: Verdict,
    /// The reason for the verdict, unless the scenario passed.
    pub reason: Option<String>,
    /// The duration of the search.
    pub took: Duration,
    /// The command line that shows the result again.
    pub again: String,
}

/// Returns the worst verdict, or None if there are no results.
#[must_use]
pub fn worst_verdict(results: &[SearchedScenario]) -> Option<Verdict> {
    results.iter().map(|searched| searched.verdict).max()
}

/// Returns the results as JSON. Only times and sizes differ between machines.
#[must_use]
pub fn results_json(results: &[SearchedScenario]) -> Value {
    let verdict = worst_verdict(results).map_or("nothing".to_owned(), |worst| worst.to_string());
    let scenarios: Vec<_> = results.iter().map(search_json).collect();
    json!({ "version": 1, "command": "explore", "verdict": verdict, "models": scenarios })
}

fn search_json(searched: &SearchedScenario) -> Value {
    let SearchedScenario { path, title, system, mutant, verdict, reason, .. } = searched;
    let SearchedScenario { found: report, took, again: command, .. } = searched;
    let cuts: serde_json::Map<_, _> =
        report.cuts.iter().map(|cut| (cut.bound.to_owned(), cut.times.into())).collect();
    let exercised: serde_json::Map<_, _> = report
        .exercised
        .iter()
        .map(|count| (count.property.to_owned(), count.times.into()))
        .collect();
    let violation =
        report.violated.as_ref().map(|ViolatedProperty { invariant, what, evidence }| {
            json!({
                "invariant": invariant,
                "what": what,
                "evidence": evidence.iter().map(|event| &event.what).collect::<Vec<_>>(),
                "choices": report.trace,
            })
        });
    json!({
        "scenario": path,
        "title": title,
        "system": system,
        "mutant": mutant,
        "verdict": verdict.to_string(),
        "reason": reason,
        "complete": report.complete,
        "states": report.states,
        "distinct": report.distinct,
        "transitions": report.transitions,
        "depth": report.depth,
        "cut_by_depth": report.cut_by_depth,
        "seconds": took.as_secs_f64(),
        "bytes_per_state": report.peak_bytes / report.states.max(1),
        "covered": report.bounds,
        "cuts": cuts,
        "exercised": exercised,
        "violation": violation,
        "again": command,
    })
}

/// Formats a table of all scenarios, or only of those that did not pass. Then come the bounds, the failures and a
/// summary.
#[must_use]
pub fn results_text(style: TerminalStyle, results: &[SearchedScenario], quiet: bool) -> String {
    let is_shown = |searched: &&SearchedScenario| !quiet || searched.verdict != Verdict::Passed;
    let rows: Vec<_> = results.iter().filter(is_shown).collect();
    let mut text = String::new();
    if !rows.is_empty() {
        let columns = ["Model", "Verdict", "Complete", ">States", ">Choices", ">Depth", ">Time"];
        let cells: Vec<_> = rows.iter().map(|searched| row_cells(style, searched)).collect();
        let _ = writeln!(text, "{}", table(style, &columns, &cells));
    }
    for searched in &rows {
        write_details(style, searched, &mut text);
    }
    if !(quiet && rows.is_empty()) {
        let scenarios = format_count(results.len() as u64, "model");
        let states: u64 = results.iter().map(|searched| searched.found.states).sum();
        let _ = writeln!(
            text,
            "{}  {scenarios}, {}",
            style.verdict(worst_verdict(results)),
            format_count(states, "state")
        );
    }
    text
}

fn row_cells(style: TerminalStyle, searched: &SearchedScenario) -> Vec<String> {
    let SearchedScenario { found: report, verdict, took, .. } = searched;
    let name = Path::new(&searched.path).file_stem().unwrap_or_default();
    let complete = match (&report.violated, report.complete) {
        (Some(violated), _) => format!("{} found", violated.invariant),
        (None, true) => "yes".to_owned(),
        (None, false) => "no".to_owned(),
    };
    vec![
        style.printable(&name.to_string_lossy()),
        style.signed(&Text::verdict(Some(*verdict))),
        complete,
        format_number(report.states),
        format_number(report.transitions),
        format_number(report.depth.into()),
        format!("{}.{:01}s", took.as_secs(), took.subsec_millis() / 100),
    ]
}

/// Lists the invariants with the number of times that each could have failed, and those that never could.
fn describe_exercised(counts: &[ExerciseCount]) -> String {
    let exercised = counts.iter().filter(|count| count.times > 0);
    let exercised =
        exercised.map(|count| format!("{} {}", count.property, format_number(count.times)));
    let never_exercised =
        counts.iter().filter(|count| count.times == 0).map(|count| count.property.to_owned());
    let exercised = listed(Tone::Good, "exercised", exercised);
    let lists = [exercised, listed(Tone::Untested, "not exercised", never_exercised)];
    lists.into_iter().flatten().map(|list| list.text).collect::<Vec<_>>().join("; ")
}

/// Describes the bounds, the states that they excluded, and the failure.
fn write_details(style: TerminalStyle, searched: &SearchedScenario, text: &mut String) {
    let SearchedScenario { found: report, reason, again: command, .. } = searched;
    let _ = writeln!(text, "  {}", style.bold(style.printable(&searched.path)));
    let bounds = serde_json::to_string(&report.bounds).unwrap_or_default();
    let _ = writeln!(text, "    searched within these bounds: {bounds}");
    let cuts = report.cuts.iter().map(|cut| format!("{} {}", cut.bound, format_number(cut.times)));
    if let Some(cuts) = listed(Tone::Untested, "excluded by the bounds", cuts) {
        let _ = writeln!(text, "    {}", cuts.text);
    }
    if !report.exercised.is_empty() {
        let _ = writeln!(text, "    {}", describe_exercised(&report.exercised));
    }
    if let Some(reason) = reason {
        let _ = writeln!(text, "    {}", style.printable(reason));
    }
    if let Some(ViolatedProperty { invariant, what, evidence }) = &report.violated {
        let choices = format_count(report.trace.len() as u64, "choice");
        let _ = writeln!(text, "    {invariant} fails after {choices}: {}", style.printable(what));
        for event in evidence {
            let node = event.node.map(|node| format!("n{node}")).unwrap_or_default();
            let _ = writeln!(text, "      {node}  {}", style.printable(&event.what));
        }
    }
    if searched.verdict != Verdict::Passed || report.violated.is_some() {
        let _ = writeln!(text, "    {}", style.cyan(command));
    }
    text.push('\n');
}
