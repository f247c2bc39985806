//! Prints the results of a scenario.

use super::failure::verdict_and_commands;
use super::table::section;
use super::{TerminalStyle, failure_in, table};
use crate::ScenarioSummary;
use crate::explanation::{Explanation, NodeNames};
use crate::formatting::{describe_unheld_time, format_count, format_number, format_time};
use crate::tables::overview::describe_held;
use crate::tables::{self, Text};
use interregnum_sim::check::Finding;
use interregnum_sim::run::latency::Latency;
use interregnum_sim::run::outcome::{ListedFault, Outcome};
use interregnum_sim::run::stored_text::kind_named;
use interregnum_sim::run::verdict::Verdict;
use std::fmt::Write;

/// The highest number of failures that are printed in full.
const MAX_FAILURES: usize = 3;
/// The highest number of lanes whose gaps are printed.
const MAX_LANES: usize = 12;
/// The highest number of rows printed of each of the system's own tables.
const MAX_TABLE_ROWS: usize = 12;
/// The highest number of faults in the file whose targets are printed.
const MAX_LISTED_FAULTS: usize = 20;

/// Prints the title, the tables and the failures of one scenario.
#[must_use]
pub fn summary(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    let mut text = heading_lines(style, summary, true);
    if summary.runs > 0 {
        text.extend(tables::of_scenario(summary).iter().map(|table| section(style, table)));
        if let Some(outcome) = only_run(summary) {
            write_listed_faults(style, outcome, &summary.node_names, &mut text);
        }
        write_counts(style, summary, &mut text);
        if let Some(outcome) = only_run(summary) {
            write_unheld_lanes(style, outcome, &mut text);
            write_system_tables(style, outcome, &mut text);
            let shown = |value: &str| style.printable(&summary.node_names.translate(value));
            let drawn = outcome.drawn.iter().map(|(name, value)| (&**name, shown(value)));
            write_wrapped_list(style, "Random choices:", drawn, &mut text);
        } else if summary.runs > 1 {
            write_result_counts(style, summary, &mut text);
        }
    }
    write_failures(style, summary, &mut text);
    if summary.runs_to_explain().next().is_none() {
        let verdict = scenario_verdict(style, summary);
        let runs = format_count(summary.runs, "run");
        let held = describe_held(&summary.properties);
        let _ = writeln!(text, "{verdict}  {held} in {runs}{}", summary.outage_remark());
    }
    text
}

/// Like [`summary`], but without the tables if a violation is the answer.
#[must_use]
pub fn brief_summary(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    if summary.runs_to_explain().next().is_none_or(|run| run.outcome.violation.is_none()) {
        return self::summary(style, summary);
    }
    let mut text = heading_lines(style, summary, false);
    if summary.runs > 1 {
        write_result_counts(style, summary, &mut text);
    }
    write_failures(style, summary, &mut text);
    text
}

/// Prints one line for a scenario that passed, and [`brief_summary`] for any other.
#[must_use]
pub fn short_summary(style: TerminalStyle, summary: &ScenarioSummary, quiet: bool) -> String {
    if summary.verdict() != Some(Verdict::Passed) {
        return brief_summary(style, summary);
    }
    if quiet {
        return String::new();
    }
    let findings = summary.properties.iter().map(|sum| sum.total.verdict);
    let note = match findings.filter(|finding| *finding == Finding::NotExercised).count() {
        0 => String::new(),
        1 => style.dim(" (1 property not exercised)"),
        count => style.dim(format!(" ({count} properties not exercised)")),
    };
    let verdict = scenario_verdict(style, summary);
    let path = style.printable(&summary.case.path);
    let runs = style.dim(format_count(summary.runs, "run"));
    format!("{verdict}  {path}  {runs}{note}{}\n", summary.outage_remark())
}

fn scenario_verdict(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    style.bold(style.signed(&Text::scenario_verdict(summary)))
}

fn heading_lines(style: TerminalStyle, summary: &ScenarioSummary, with_service: bool) -> String {
    let scenario = &summary.case;
    let title = style.bold(style.printable(&scenario.title));
    let mut text = format!("{}  {title}\n", scenario_verdict(style, summary));
    let _ = writeln!(text, "  {}", style.printable(&scenario.path));
    let system = match &scenario.mutant {
        Some(mutant) => format!("planted bug {mutant}"),
        None => scenario.system.clone(),
    };
    let mut details = vec![system, summary.describe_nodes(), summary.describe_seeds()];
    details.push(format_count(summary.events, "event"));
    details.push(format!("{} of {}", format_time(summary.virtual_ns), summary.kind_of_time()));
    let _ = writeln!(text, "  {}", style.dim(details.join(" · ")));
    if with_service && let Some(service) = describe_service(summary) {
        let _ = writeln!(text, "  {service}");
    }
    if summary.expects_failure() {
        let _ = writeln!(text, "  expected: {}", scenario.expectation);
    }
    text.push('\n');
    text
}

/// A system with slow answers does not list such a wait as an outage, but a reader sees it in the timeline.
const NOTABLE_WAIT_NS: u64 = 500_000_000;

/// Describes when clients of the only run were not served, whatever the reason. All properties can hold while no client
/// is served.
fn describe_service(summary: &ScenarioSummary) -> Option<String> {
    let outcome = only_run(summary)?;
    let Latency { outages, start_up, .. } = &outcome.latency;
    let format_millis = |ns: u64| format_time(ns / 1_000_000 * 1_000_000);
    let total = outages.iter().fold(0_u64, |sum, outage| sum.saturating_add(outage.lasted_ns));
    let total = format_millis(total);
    // Of several longest outages, the first is chosen.
    let Some(longest) = outages.iter().rev().max_by_key(|outage| outage.lasted_ns) else {
        let is_served = outcome.counts.get("served").is_some_and(|served| *served > 0);
        let after_start_up =
            start_up.map(|start| format!(" after {}", format_millis(start.until_ns())));
        let after_start_up = after_start_up.unwrap_or_default();
        let wait = outcome.latency.unserved_ns;
        if is_served && wait >= NOTABLE_WAIT_NS {
            let wait = format_millis(wait);
            return Some(format!(
                "clients were served{after_start_up}, but once had to wait for {wait}"
            ));
        }
        return is_served.then(|| format!("clients were served without an outage{after_start_up}"));
    };
    let period =
        format!("from {} to {}", format_millis(longest.at_ns), format_millis(longest.until_ns()));
    Some(match outages.len() {
        1 => format!("no client was served for {total}, {period}"),
        _ => {
            let longest = format_millis(longest.lasted_ns);
            format!(
                "no client was served for {total} in total; the longest outage took {longest}, {period}"
            )
        }
    })
}

/// Prints the targets that the faults in the file hit in the only run.
fn write_listed_faults(
    style: TerminalStyle,
    outcome: &Outcome,
    nodes: &NodeNames,
    text: &mut String,
) {
    let faults = &outcome.scripted;
    let row = |fault: &ListedFault| {
        let at = fault.at_ns.map_or("–".to_owned(), format_time);
        let target = match &*fault.whom {
            "" if outcome.ended_before(fault.fault) => "due after the end of the run",
            "" => "did not begin",
            targets => targets,
        };
        let records: Vec<_> = fault
            .records
            .iter()
            .map(|(kind, count)| format!("{} {kind}", format_number(*count)))
            .collect();
        vec![
            format!("fault {}: {}", fault.fault, fault.kind),
            at,
            nodes.translate(target),
            records.join(", "),
        ]
    };
    let rows: Vec<_> = faults.iter().take(MAX_LISTED_FAULTS).map(row).collect();
    if rows.is_empty() {
        return;
    }
    let has_records = rows.iter().any(|row| !row[3].is_empty());
    let columns = ["Fault in the file", ">At", "Target", "Records"];
    let column_count = if has_records { 4 } else { 3 };
    let rows: Vec<_> = rows.into_iter().map(|row| row[..column_count].to_vec()).collect();
    let _ = writeln!(text, "{}", table(style, &columns[..column_count], &rows));
    if let Some(hidden) = faults.len().checked_sub(MAX_LISTED_FAULTS).filter(|hidden| *hidden > 0) {
        let _ = writeln!(text, "  … and {} more\n", format_number(hidden as u64));
    }
}

fn only_run(summary: &ScenarioSummary) -> Option<&Outcome> {
    let run = summary.kept.first().or(summary.example.as_ref())?;
    (summary.runs == 1).then_some(&run.outcome)
}

fn write_counts(style: TerminalStyle, summary: &ScenarioSummary, text: &mut String) {
    // Kinds of events and probes are left out here. They are in the JSON output.
    let is_event = |name: &str| kind_named(name).is_some();
    let counts =
        summary.counts.iter().filter(|(name, _)| !is_event(name) && !name.starts_with("probe:"));
    let counts = counts.map(|(name, count)| (name.as_str(), format_number(*count)));
    write_wrapped_list(style, "Counted:", counts, text);
}

/// Prints how long no process held each role in the only run.
fn write_unheld_lanes(style: TerminalStyle, outcome: &Outcome, text: &mut String) {
    let lines =
        outcome.lanes.iter().filter_map(|lane| describe_unheld_time(lane, outcome.virtual_ns));
    let mut lines: Vec<_> = lines.map(|line| format!("  {}\n", style.printable(&line))).collect();
    let hidden = lines.len().saturating_sub(MAX_LANES) as u64;
    lines.truncate(MAX_LANES);
    if hidden > 0 {
        lines.push(format!("  … and {hidden} more\n"));
    }
    if !lines.is_empty() {
        let _ = writeln!(text, "{}", lines.concat());
    }
}

/// Prints the last rows of the system's own tables for the only run.
fn write_system_tables(style: TerminalStyle, outcome: &Outcome, text: &mut String) {
    for system_table in &outcome.tables {
        let columns: Vec<_> =
            system_table.columns.iter().map(|column| style.printable(column)).collect();
        let columns: Vec<_> = columns.iter().map(String::as_str).collect();
        let hidden = system_table.rows.len().saturating_sub(MAX_TABLE_ROWS);
        let shown = system_table.rows[hidden..].iter();
        let rows: Vec<Vec<_>> =
            shown.map(|row| row.iter().map(|cell| style.printable(cell)).collect()).collect();
        let _ = writeln!(text, "  {}", style.bold(style.printable(&system_table.title)));
        let _ = writeln!(text, "{}", table(style, &columns, &rows));
        let hidden = system_table.left_out.saturating_add(hidden as u64);
        if hidden > 0 {
            let _ = writeln!(text, "  … {hidden} earlier rows not shown\n");
        }
    }
}

/// Prints names and values after a heading, wrapped to the width of the terminal.
fn write_wrapped_list<'n>(
    style: TerminalStyle,
    heading: &str,
    items: impl Iterator<Item = (&'n str, String)>,
    text: &mut String,
) {
    let mut line_width = 3 + heading.chars().count();
    let mut has_items = false;
    for (name, value) in items {
        let name = style.printable(name);
        let width = name.chars().count() + value.chars().count() + 3;
        if !has_items {
            let _ = write!(text, "  {} ", style.bold(heading));
        } else if line_width + width > usize::from(style.width) {
            text.push_str(",\n    ");
            line_width = 4;
        } else {
            text.push_str(", ");
        }
        let _ = write!(text, "{} {value}", style.dim(name));
        line_width += width;
        has_items = true;
    }
    text.push_str(if has_items { "\n\n" } else { "" });
}

fn write_result_counts(style: TerminalStyle, summary: &ScenarioSummary, text: &mut String) {
    let runs = style.printable(&tables::describe_runs(summary));
    let _ = writeln!(text, "  {} {runs}\n", style.bold("Seeds:"));
}

/// Prints the failures, and explains the first of each property. The last line is a command line.
fn write_failures(style: TerminalStyle, summary: &ScenarioSummary, text: &mut String) {
    let mut explained: Vec<_> = summary.runs_to_explain().collect();
    explained.sort_by_key(|run| summary.explanation(run).is_none());
    let shown_count = explained.len().min(MAX_FAILURES);
    let not_passed = summary.failed + summary.inconclusive + summary.silent;
    if summary.verdict() != Some(Verdict::Passed) && not_passed > shown_count as u64 {
        let _ = writeln!(
            text,
            "  {shown_count} of the {} runs that did not pass:\n",
            format_number(not_passed)
        );
    }
    let only_names =
        Explanation { node_names: summary.node_names.clone(), ..Explanation::default() };
    for (index, run) in explained[..shown_count].iter().enumerate() {
        text.push_str(if index > 0 { "\n" } else { "" });
        let is_repetition = run.outcome.violation.is_some()
            && explained[..index]
                .iter()
                .any(|earlier| earlier.failure_name() == run.failure_name());
        text.push_str(&match is_repetition {
            true => verdict_and_commands(style, run, &only_names),
            false => failure_in(style, summary, run),
        });
    }
}

#[cfg(test)]
mod tests {
    use crate::terminal::{TerminalStyle, overview, short_summary, summary};
    use crate::test_data::{self, planted_bug};
    use interregnum_sim::run::outcome::{ListedFault, Observed};
    use interregnum_sim::run::verdict::Verdict;

    /// The output names the nodes and records that a fault hit, and the assumption that was not met.
    #[test]
    fn a_run_names_the_targets_of_its_faults() {
        let mut outcome = test_data::outcome(1, Observed::Violated, 1);
        outcome.violation.as_mut().unwrap().broken = Some("Z1 requires correct clocks".to_owned());
        outcome.scripted = vec![ListedFault {
            fault: 0,
            kind: "rot".to_owned(),
            at_ns: Some(2_000_000_000),
            whom: "n4".to_owned(),
            records: [("log".to_owned(), 3)].into(),
        }];
        let text = summary(TerminalStyle::PLAIN, &test_data::summary("t", 1, &[outcome]));
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains("fault 0: rot 2s n4 3 log"), "{text}");
        assert!(text.contains("  Assumption not met: Z1 requires correct clocks"), "{text}");
    }

    /// Words such as "passed" and "violated" next to each other would confuse readers.
    #[test]
    fn a_planted_bug_that_was_found_is_caught() {
        let caught = planted_bug(&[Observed::Violated, Observed::Held]);
        let full = summary(TerminalStyle::PLAIN, &caught);
        assert!(full.starts_with("✔ caught  planted\n"), "{full}");
        assert!(full.contains("Seeds: 1 caught, 1 without the expected failure"), "{full}");
        let short = short_summary(TerminalStyle::PLAIN, &caught, false);
        assert_eq!(short, "✔ caught  planted.json  2 runs\n");
        let missed = summary(TerminalStyle::PLAIN, &planted_bug(&[Observed::Held]));
        assert!(missed.starts_with("✘ failed  planted\n"), "{missed}");
        assert!(!missed.contains("inconclusive"), "a run has one verdict: {missed}");
    }

    #[test]
    fn an_overview_has_one_line_for_each_system_and_one_for_planted_bugs() {
        let held = test_data::outcome(0, Observed::Held, 0);
        let passed = |system: &str| {
            let mut summary = test_data::summary("t", 1, std::slice::from_ref(&held));
            summary.case.system = system.to_owned();
            summary
        };
        let planted = |id: &str, observed| {
            let mut summary = planted_bug(&[observed]);
            summary.case.mutant = Some(id.to_owned());
            summary
        };
        let caught = |id| planted(id, Observed::Violated);
        let summaries = [
            passed("b"),
            caught("b/one"),
            passed("a"),
            caught("b/one"),
            caught("b/two"),
            planted("b/three", Observed::Held),
            passed("b"),
        ];
        let text = overview(TerminalStyle::PLAIN, &summaries, Some(Verdict::Failed));
        let lines: Vec<_> = text
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "))
            .collect();
        assert_eq!(lines[2..4], ["a 1 passed 1 1 of 2 1 of 1 –", "b 2 passed 2 1 of 2 1 of 1 –"]);
        assert!(lines[5].starts_with("– Never exercised or not judged in a: Z1 ("), "{text}");
        assert!(lines[7].starts_with("✘ 2 of 3 planted bugs caught in 4 scenarios: "), "{text}");
        let total = "✘ failed 7 scenarios: 3 passed, 3 caught, 1 failed 7 runs, 70 events, ";
        assert!(lines[9].starts_with(total) && lines.len() == 10, "{text}");
    }
}
