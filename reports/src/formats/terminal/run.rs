//! Prints the results of a scenario.

use super::distributions::distributions;
use super::failure::{detailed_explanation, explanation_in, hint_at_details, verdict_and_commands};
use super::story;
use super::table::section;
use super::time_line::{ALL_ROWS, FEW_ROWS, time_line};
use super::{TerminalStyle, explanation, table};
use crate::explanation::{Explanation, NodeNames};
use crate::formatting::{format_count, format_number, format_time};
use crate::story::node_names::fold_runs_of_nodes;
use crate::story::words::totals;
use crate::tables::overview::describe_held;
use crate::tables::{self, Length, Text, Tone};
use crate::{KeptRun, ScenarioSummary};
use interregnum_sim::check::Finding;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::outcome::{ListedFault, Outcome};
use std::fmt::Write;

/// The rows that the result of a run may take, so that it fits on one screen with the command and the prompt.
const MAX_ROWS: usize = 26;
/// The rows that a story gets in any case.
const MIN_STORY_ROWS: usize = 6;
/// The time line gets fewer rows if it would leave fewer than these to a long story.
const FAIR_STORY_ROWS: usize = 11;
/// The highest number of failures that are printed in full.
const MAX_FAILURES: usize = 3;
/// The highest number of rows printed of each of the system's own tables.
const MAX_TABLE_ROWS: usize = 12;
/// The highest number of faults in the file whose targets are printed.
const MAX_LISTED_FAULTS: usize = 20;

/// Prints the title, the tables and the failures of one scenario.
#[must_use]
pub fn summary(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    let mut text = heading_lines(style, summary);
    let story = story_of(style, summary, usize::MAX);
    if !story.is_empty() {
        text += &(story + "\n");
    }
    if summary.runs > 0 {
        text += &section(style, &tables::measures(summary));
        text.extend(tables::of_scenario(summary).iter().map(|table| section(style, table)));
        if let Some(KeptRun { outcome, .. }) = summary.only_run() {
            write_listed_faults(style, outcome, &summary.node_names, &mut text);
        }
        write_counts(style, summary, &mut text);
        if let Some(KeptRun { outcome, .. }) = summary.only_run() {
            write_system_tables(style, outcome, &mut text);
            let shown = |value: &str| {
                style.printable(&summary.node_names.translate(&fold_runs_of_nodes(value)))
            };
            let drawn = outcome.drawn.iter().map(|(name, value)| (&**name, shown(value)));
            write_wrapped_list(style, "Random choices:", drawn, &mut text);
        } else if summary.runs > 1 {
            write_result_counts(style, summary, &mut text);
        }
    }
    text + &ending(style, summary, Length::Full)
}

/// Prints the story of the only run or the distributions of many, and then the verdict. A pass fits on one screen.
#[must_use]
pub fn brief_summary(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    brief_within(style, summary, MAX_ROWS, usize::MAX)
}

/// Like [`brief_summary`], for a screen that several scenarios share. A single run gets only one row of measures.
#[must_use]
pub fn summary_among_others(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    let measure_rows = if summary.runs == 1 { 1 } else { usize::MAX };
    brief_within(style, summary, MAX_ROWS, measure_rows)
}

/// Like [`brief_summary`], with all moments of the story.
#[must_use]
pub fn whole_story(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    brief_within(style, summary, usize::MAX, usize::MAX)
}

fn brief_within(
    style: TerminalStyle,
    summary: &ScenarioSummary,
    max_rows: usize,
    measure_rows: usize,
) -> String {
    let title = style.bold(style.printable(&summary.case.title));
    let details = [describe_system(summary), summary.describe_nodes(), summary.describe_seeds()];
    let details = style.dim(style.printable(&format!("· {}", details.join(" · "))));
    let heading = style.wrapped("", 2, &format!("{title} {details}"));
    let has_violation = summary.runs_to_explain().any(|run| run.outcome.violation.is_some());
    let mut end = String::new();
    if !has_violation {
        // The verdict of a single run names its broken limit. The other measures would only distract.
        if summary.runs > 1 || !summary.has_broken_limit() {
            end.extend(distributions(style, summary).split_inclusive('\n').take(measure_rows));
        }
        for note in tables::untested(summary, Length::Brief) {
            if note.tone != Some(Tone::Untested) || !summary.has_broken_limit() {
                end += &style.wrapped("  ", 4, &style.signed(&note));
            }
        }
    } else {
        for note in tables::doubts_about_servers(summary) {
            end += &style.wrapped("  ", 4, &style.signed(&Text::toned(Tone::Doubtful, note)));
        }
    }
    if summary.runs > 1 && summary.passed < summary.runs {
        write_result_counts(style, summary, &mut end);
    }
    end += &ending(style, summary, Length::Brief);
    let room = max_rows.saturating_sub(heading.lines().count() + end.lines().count());
    let story = story_of(style, summary, room);
    // The axis of a time line sets itself apart.
    heading + if story.is_empty() { "\n" } else { &story } + &end
}

/// Prints the time line and the story of the only run, or of the one that has broken a limit most, in `max_rows`.
fn story_of(style: TerminalStyle, summary: &ScenarioSummary, max_rows: usize) -> String {
    let Some(run) = summary.only_run().or(summary.failed_worst_run()) else { return String::new() };
    let Some(story) = summary.story_of(run) else { return String::new() };
    let mut text = String::new();
    if summary.runs > 1 {
        let heading = format!("The worst run has the seed {:#x}:", run.outcome.seed);
        text += &style.wrapped("  ", 4, &style.dim(heading));
    }
    let notes = story::notes(style, story);
    let rows_of = |moment: &_| story::moment(style, story, moment).lines().count();
    let story_rows = story.moments.iter().map(rows_of).sum::<usize>();
    let draw = |(max_nodes, max_lanes)| {
        time_line(style, story, &run.outcome, &summary.node_names, max_nodes, max_lanes)
    };
    let whole = draw(ALL_ROWS);
    let is_cramped = whole.lines().count() + story_rows.min(FAIR_STORY_ROWS) > max_rows;
    text += &if is_cramped { draw(FEW_ROWS) } else { whole };
    // The processes of a broken limit get a second screen.
    let note_rows = if story.breach.is_some() { 0 } else { notes.lines().count() };
    let taken = text.lines().count() + note_rows;
    let room = max_rows.saturating_sub(taken).max(MIN_STORY_ROWS);
    let is_whole = story_rows <= room;
    let moments =
        if is_whole { story.moments.clone() } else { story.shortened(room - 2, &rows_of) };
    for moment in &moments {
        text += &story::moment(style, story, moment);
    }
    if !is_whole || story.left_out > 0 || moments.iter().any(|moment| moment.repeats.is_some()) {
        let hint = if is_whole { "" } else { " --verbose tells more." };
        let line = totals(story, &run.outcome) + hint;
        text += &style.wrapped("  ", 4, &style.dim(line));
    }
    text + &notes
}

/// Prints the failures, or else the verdict.
fn ending(style: TerminalStyle, summary: &ScenarioSummary, length: Length) -> String {
    if summary.runs_to_explain().next().is_some() {
        return failures(style, summary, length);
    }
    let verdict = scenario_verdict(style, summary);
    let runs = format_count(summary.runs, "run");
    let held = describe_held(&summary.properties);
    style.wrapped("", 2, &format!("{verdict}  {held} in {runs}{}", summary.outage_remark()))
}

/// Prints one line for a scenario that passed.
#[must_use]
pub fn short_summary(style: TerminalStyle, summary: &ScenarioSummary) -> String {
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

fn heading_lines(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    let scenario = &summary.case;
    let title = style.bold(style.printable(&scenario.title));
    let mut text = format!("{}  {title}\n", scenario_verdict(style, summary));
    let _ = writeln!(text, "  {}", style.printable(&scenario.path));
    let mut details =
        vec![describe_system(summary), summary.describe_nodes(), summary.describe_seeds()];
    details.push(format_count(summary.events, "event"));
    details.push(format!("{} of {}", format_time(summary.virtual_ns), summary.kind_of_time()));
    let _ = writeln!(text, "  {}", style.dim(details.join(" · ")));
    if summary.expects_failure() {
        let _ = writeln!(text, "  expected: {}", scenario.expectation);
    }
    text.push('\n');
    text
}

fn describe_system(summary: &ScenarioSummary) -> String {
    match &summary.case.mutant {
        Some(planted_bug) => format!("planted bug {planted_bug}"),
        None => summary.case.system.clone(),
    }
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

fn write_counts(style: TerminalStyle, summary: &ScenarioSummary, text: &mut String) {
    // Kinds of events and probes are left out here. They are in the JSON output.
    let is_event = |name: &str| EventKind::named(name).is_some();
    let counts =
        summary.counts.iter().filter(|(name, _)| !is_event(name) && !name.starts_with("probe:"));
    let counts = counts.map(|(name, count)| (name.as_str(), format_number(*count)));
    write_wrapped_list(style, "Counted:", counts, text);
}

/// Prints the last rows of the system's own tables for the only run.
fn write_system_tables(style: TerminalStyle, outcome: &Outcome, text: &mut String) {
    for system_table in outcome.tables.iter() {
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
fn failures(style: TerminalStyle, summary: &ScenarioSummary, length: Length) -> String {
    let mut text = String::new();
    let mut explained: Vec<_> = summary.runs_to_explain().collect();
    explained.sort_by_key(|run| summary.explanation(run).is_none());
    if let Some(worst) = summary.failed_worst_run() {
        explained = vec![worst];
    }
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
        if is_repetition {
            text += &verdict_and_commands(style, run, &only_names);
            continue;
        }
        let known = explanation_in(summary, run);
        if length == Length::Full {
            text += &detailed_explanation(style, run, &known);
        } else {
            text += &explanation(style, run, &known);
            text += &hint_at_details(style, &known);
        }
        text += &verdict_and_commands(style, run, &known);
    }
    text
}

#[cfg(test)]
mod tests {
    use crate::terminal::{TerminalStyle, Verbosity, overview_parts, short_summary, summary};
    use crate::test_data::{self, planted_bug};
    use interregnum_sim::outcome::verdict::Verdict;
    use interregnum_sim::outcome::{ListedFault, Observed};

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
        let short = short_summary(TerminalStyle::PLAIN, &caught);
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
        let style = TerminalStyle::PLAIN.unwrapped();
        let text =
            overview_parts(style, &summaries, Some(Verdict::Failed), Verbosity::Normal).concat();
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
