//! Writes results for GitHub Actions: a step summary in Markdown, and annotations.
//!
//! GitHub treats some printed lines as commands, and accepts many forms of Markdown. So all text from scenarios and
//! machines is escaped, and never begins a line.
//!
//! GitHub refuses a summary that is too large. So the least important parts are left out if necessary, and the last
//! line says so.

use crate::audit::{AuditResults, AuditedBug};
use crate::formatting::{format_count, format_number};
use crate::json::{CommandResults, CommandVerdict};
use crate::terminal::{TerminalStyle, failure, failure_in};
use crate::{ScenarioSummary, reasons};
use interregnum_sim::run::verdict::Verdict;
use std::cmp::Reverse;

mod escape;

use escape::{code_block, escape_inline, escape_message, escape_property};

/// The highest size of a summary in bytes. GitHub refuses more than 1 MiB.
pub const MAX_SUMMARY_BYTES: usize = 999_999;
/// The highest number of annotations. GitHub shows no more for one step.
const MAX_ANNOTATIONS: usize = 10;
/// The highest number of failures shown for one scenario.
const MAX_FAILURES: usize = 3;
/// The number of bytes reserved for the note about parts that were left out. A table may use a quarter of the rest.
const RESERVED_BYTES: usize = 200;
const TABLE_SHARE: usize = 4;

/// Returns the summary of a command's results, in at most `max_bytes` bytes.
#[must_use]
pub fn summary(results: &CommandResults<'_>, version: &str, max_bytes: usize) -> String {
    let worst_first = worst_first(results.summaries);
    let mut page = SummaryPage::new(max_bytes);
    let runs = results.summaries.iter().map(|s| s.runs).fold(0, u64::saturating_add);
    let scenarios = format_count(results.summaries.len() as u64, "scenario");
    let totals = format!("{} of {scenarios}", format_count(runs, "run"));
    page.add_head("run", command_badge(results.command_verdict()), &totals, version);
    page.add_problems(results.interrupted, results.error, results.doubts);
    let has_caught_bugs = results.summaries.iter().any(|summary| summary.caught() > 0);
    let (caught, line) = if has_caught_bugs { (" Caught |", " ---: |") } else { ("", "") };
    let header = format!(
        "| Verdict | Scenario | System | Runs | Passed |{caught} Failed | Inconclusive |\n\
        | --- | --- | --- | ---: | ---: |{line} ---: | ---: |\n"
    );
    let rows = worst_first.iter().map(|summary| scenario_row(summary, has_caught_bugs));
    page.add_table(&header, rows, "scenarios");
    for summary in &worst_first {
        page.add_section_with(|| scenario_section(summary));
    }
    page.finish()
}

/// Returns the summary of an audit, in at most `max_bytes` bytes.
#[must_use]
pub fn audit_summary(audit: &AuditResults, max_bytes: usize) -> String {
    let mut rows: Vec<_> = audit.rows.iter().collect();
    rows.sort_by_key(|row| Reverse(row.verdict()));
    let mut page = SummaryPage::new(max_bytes);
    let bugs = format_count(rows.len() as u64, "planted bug");
    page.add_head("audit", command_badge(audit.command_verdict()), &bugs, &audit.of);
    page.add_problems(audit.interrupted, audit.error.as_deref(), &[]);
    let header = "| Verdict | Planted bug | Spec name | Caught by | Seeds | Had effect | Without the bug |\n\
        | --- | --- | --- | --- | ---: | ---: | --- |\n";
    page.add_table(header, rows.iter().map(|row| bug_row(row)), "planted bugs");
    for row in rows.iter().filter(|row| row.verdict() != Verdict::Passed) {
        page.add_section_with(|| bug_section(row));
    }
    for exempt in &audit.exempt {
        let (id, bug, why) =
            (escape_inline(&exempt.id), escape_inline(&exempt.spec), escape_inline(&exempt.why));
        page.add_section(&format!("{id} ({bug}) does not apply: {why}\n\n"));
    }
    page.finish()
}

/// Returns annotations for scenarios that did not pass, the worst first, and the number of further ones.
#[must_use]
pub fn annotations(results: &CommandResults<'_>) -> String {
    let internal_error =
        results.error.iter().map(|error| annotation(None, "internal error", error));
    let not_passed = worst_first(results.summaries);
    let not_passed = not_passed.iter().filter(|summary| summary.verdict() != Some(Verdict::Passed));
    let scenarios = not_passed.map(|summary| {
        let verdict = summary.verdict().map_or("nothing ran".to_owned(), |v| v.to_string());
        let title = format!("{verdict}: {}", summary.case.title);
        let replay = summary.runs_to_explain().next().map(|run| run.replay.as_str());
        annotation(
            Some(&summary.case.path),
            &title,
            &with_command(&reasons::of_scenario(summary), replay),
        )
    });
    join_annotations(internal_error.chain(scenarios))
}

/// Returns annotations for planted bugs that were not caught as required.
#[must_use]
pub fn audit_annotations(audit: &AuditResults) -> String {
    let internal_error = audit.error.iter().map(|error| annotation(None, "internal error", error));
    let mut rows: Vec<_> = audit.rows.iter().collect();
    rows.retain(|row| row.verdict() != Verdict::Passed);
    rows.sort_by_key(|row| Reverse(row.verdict()));
    let rows = rows.into_iter().map(|row| {
        let title = format!("{}: {}", row.result_text(), row.bug.id);
        annotation(None, &title, &with_command(&bug_reasons(row).join("; "), replay_command(row)))
    });
    join_annotations(internal_error.chain(rows))
}

fn worst_first(summaries: &[ScenarioSummary]) -> Vec<&ScenarioSummary> {
    let mut sorted: Vec<_> = summaries.iter().collect();
    // A scenario without runs comes after failed ones, but before those that passed.
    sorted.sort_by_key(|s| Reverse(s.verdict().unwrap_or(Verdict::Inconclusive)));
    sorted
}

/// Adds the command line that repeats the run.
fn with_command(reason: &str, replay: Option<&str>) -> String {
    replay.map_or_else(|| reason.to_owned(), |replay| format!("{reason}\n{replay}"))
}

fn annotation(file: Option<&str>, title: &str, message: &str) -> String {
    let file = file.map_or(String::new(), |file| format!("file={},", escape_property(file)));
    format!("::error {file}title={}::{}\n", escape_property(title), escape_message(message))
}

fn join_annotations(annotations: impl Iterator<Item = String>) -> String {
    let annotations: Vec<_> = annotations.collect();
    let shown = annotations.len().min(MAX_ANNOTATIONS);
    let mut text = annotations[..shown].concat();
    if annotations.len() > shown {
        let hidden = annotations.len() - shown;
        text.push_str(&format!("{hidden} more did not pass; the summary lists them\n"));
    }
    text
}

const fn badge(verdict: Option<Verdict>) -> &'static str {
    match verdict {
        Some(Verdict::Passed) => "✅ passed",
        Some(Verdict::Failed) => "❌ failed",
        Some(Verdict::Inconclusive) => "⚠️ inconclusive",
        None => "⚠️ nothing ran",
    }
}

/// Returns the badge for a scenario. A planted bug that was found as expected is `caught`.
fn scenario_badge(summary: &ScenarioSummary) -> &'static str {
    if summary.is_bug_caught() { "✅ caught" } else { badge(summary.verdict()) }
}

/// Returns the badge for a whole command, which may have ended with an error.
const fn command_badge(verdict: CommandVerdict) -> &'static str {
    match verdict {
        CommandVerdict::Passed => badge(Some(Verdict::Passed)),
        CommandVerdict::Failed => badge(Some(Verdict::Failed)),
        CommandVerdict::Inconclusive => badge(Some(Verdict::Inconclusive)),
        CommandVerdict::NothingRan => badge(None),
        CommandVerdict::Error => "❌ error",
    }
}

fn scenario_row(summary: &ScenarioSummary, has_caught_bugs: bool) -> String {
    let scenario = &summary.case;
    let (title, path) = (escape_inline(&scenario.title), escape_inline(&scenario.path));
    let system = escape_inline(scenario.mutant.as_ref().unwrap_or(&scenario.system));
    let verdict = scenario_badge(summary);
    let mut counts = vec![summary.runs, summary.passed - summary.caught()];
    counts.extend(has_caught_bugs.then(|| summary.caught()));
    let [failed, inconclusive, silent] = summary.not_passed_counts();
    counts.extend([failed, inconclusive.saturating_add(silent)]);
    let counts = counts.into_iter().map(format_number).collect::<Vec<_>>().join(" | ");
    format!("| {verdict} | {title}<br>{path} | {system} | {counts} |\n")
}

/// Describes one scenario: its properties, its faults and its failures. It is folded away if it passed.
fn scenario_section(summary: &ScenarioSummary) -> String {
    let scenario = &summary.case;
    let verdict = summary.verdict();
    let heading = format!("{} · {}", scenario_badge(summary), escape_inline(&scenario.title));
    let mut text = if verdict == Some(Verdict::Passed) {
        format!("<details><summary>{heading}</summary>\n\n")
    } else {
        format!("### {heading}\n\n")
    };
    let seeds = escape_inline(&summary.describe_seeds());
    let expected = escape_inline(&scenario.expectation);
    text.push_str(&format!(
        "File {}, {seeds}; expected: {expected}.\n\n",
        escape_inline(&scenario.path)
    ));
    if !summary.properties.is_empty() {
        text.push_str("| Property | Verdict | Checked | Exercised | Violated |\n");
        text.push_str("| --- | --- | ---: | ---: | ---: |\n");
        for sum in &summary.properties {
            let total = &sum.total;
            let name = escape_inline(&format!("{} {}", total.id, total.name));
            let finding = crate::formatting::finding_text(total.verdict);
            let counts =
                [total.checked, total.exercised, total.violated].map(format_number).join(" | ");
            text.push_str(&format!("| {name} | {finding} | {counts} |\n"));
        }
        text.push('\n');
    }
    if !summary.faults.is_empty() {
        text.push_str("| Fault | Planned | Began | Had effect |\n| --- | ---: | ---: | ---: |\n");
        for (kind, sum) in &summary.faults {
            let counts = [sum.offered, sum.fired, sum.bit].map(format_number).join(" | ");
            text.push_str(&format!("| {} | {counts} |\n", escape_inline(kind)));
        }
        text.push('\n');
    }
    for caveat in summary.caveat_lines() {
        text.push_str(&format!("Note: {}\n\n", escape_inline(&caveat)));
    }
    if verdict == Some(Verdict::Passed) {
        text.push_str("</details>\n\n");
        return text;
    }
    text.push_str(&format!("Why: {}\n\n", escape_inline(&reasons::of_scenario(summary))));
    for run in summary.runs_to_explain().take(MAX_FAILURES) {
        text.push_str(&code_block(&failure_in(TerminalStyle::PLAIN, summary, run)));
    }
    text
}

fn bug_row(row: &AuditedBug) -> String {
    let caught_by = row.caught_by().map_or("–".to_owned(), escape_inline);
    let caught_by = if row.caught_by() == Some(&row.bug.expected) {
        caught_by
    } else {
        format!("{caught_by} (must: {})", escape_inline(&row.bug.expected))
    };
    let seeds = row.catch.map_or("–".to_owned(), |_| format_number(row.seeds));
    let deviated = row.deviations.map_or("–".to_owned(), format_number);
    let twin = row.twin.as_ref().map_or("–".to_owned(), |twin| {
        let held = || format!("{} held", format_number(twin.seeds));
        reasons::of_twin(twin).map_or_else(held, |why| escape_inline(&why))
    });
    let sign = match row.verdict() {
        Verdict::Passed => "✅",
        Verdict::Failed => "❌",
        Verdict::Inconclusive => "⚠️",
    };
    let verdict = row.result_text();
    let (id, spec) = (escape_inline(&row.bug.id), escape_inline(&row.bug.spec));
    format!("| {sign} {verdict} | {id} | {spec} | {caught_by} | {seeds} | {deviated} | {twin} |\n")
}

fn bug_section(row: &AuditedBug) -> String {
    let mut text = format!("### {}\n\n", escape_inline(&row.bug.id));
    text.push_str(&format!("Defect: {}\n\n", escape_inline(&row.bug.defect)));
    text.push_str(&format!("Why: {}\n\n", escape_inline(&bug_reasons(row).join("; "))));
    let failed_run = row.failed.as_ref().filter(|_| reasons::of_bug(row).is_some());
    let failed_runs: Vec<_> = failed_run.into_iter().chain(row.failed_twin_run()).collect();
    for run in &failed_runs {
        text.push_str(&code_block(&failure(TerminalStyle::PLAIN, run)));
    }
    if let Some(line) = row.replay.as_ref().filter(|_| failed_runs.is_empty()) {
        text.push_str(&code_block(line));
    }
    text
}

fn bug_reasons(row: &AuditedBug) -> Vec<String> {
    let twin = row.twin.as_ref().and_then(reasons::of_twin);
    reasons::of_bug(row).into_iter().chain(twin).collect()
}

fn replay_command(row: &AuditedBug) -> Option<&str> {
    if reasons::of_bug(row).is_none() { row.twin_replay() } else { row.replay.as_deref() }
}

/// A summary with a limited size. Each section is added completely or not at all.
struct SummaryPage {
    text: String,
    max_bytes: usize,
    left_out: u64,
}

impl SummaryPage {
    fn new(max_bytes: usize) -> Self {
        Self {
            text: String::new(),
            max_bytes: max_bytes.saturating_sub(RESERVED_BYTES),
            left_out: 0,
        }
    }

    fn add_head(&mut self, command: &str, badge: &str, totals: &str, version: &str) {
        let version = escape_inline(version);
        self.add_section(&format!(
            "## Interregnum {command}: {badge}\n\nCommand {version}: {totals}.\n\n"
        ));
    }

    fn add_problems(&mut self, interrupted: bool, error: Option<&str>, doubts: &[String]) {
        if interrupted {
            self.add_section("⚠️ Interrupted: not all requested runs were made.\n\n");
        }
        if let Some(error) = error {
            self.add_section(&format!("❌ {}\n\n", escape_inline(error)));
        }
        for doubt in doubts {
            self.add_section(&format!("⚠️ {}\n\n", escape_inline(doubt)));
        }
    }

    /// Adds a table. It may use only a part of the room, so that some is left for the sections.
    fn add_table(
        &mut self,
        header: &str,
        rows: impl ExactSizeIterator<Item = String>,
        row_name: &str,
    ) {
        let total = rows.len();
        if total == 0 {
            return;
        }
        let mut table = header.to_owned();
        let mut shown = 0;
        for row in rows {
            if table.len() + row.len() > self.max_bytes / TABLE_SHARE {
                break;
            }
            table.push_str(&row);
            shown += 1;
        }
        table.push('\n');
        if shown < total {
            table.push_str(&format!("{} more {row_name} are not listed here.\n\n", total - shown));
        }
        self.add_section(&table);
    }

    fn add_section(&mut self, text: &str) {
        // Later parts are less important. After one that did not fit, no further ones are added.
        if self.left_out == 0 && self.text.len() + text.len() <= self.max_bytes {
            self.text.push_str(text);
        } else {
            self.left_out += 1;
        }
    }

    /// Adds a section whose text is computed only if no earlier section was left out.
    fn add_section_with(&mut self, text: impl FnOnce() -> String) {
        let text = if self.left_out == 0 { text() } else { String::new() };
        self.add_section(&text);
    }

    /// Returns the document. If sections were left out, its last line says how many.
    fn finish(mut self) -> String {
        if self.left_out > 0 {
            let sections = format_count(self.left_out, "more section");
            self.text.push_str(&format!(
                "{sections} did not fit, because GitHub accepts no summary above 1 MiB.\n"
            ));
        }
        self.text
    }
}

pub use crate::former_names::github::*;

#[cfg(test)]
mod tests;
