//! Writes results for GitHub Actions: a step summary in Markdown, and annotations.
//!
//! GitHub treats some printed lines as commands, and accepts many forms of Markdown. So all text from scenarios and
//! machines is escaped, and never begins a line.
//!
//! GitHub refuses a summary that is too large. So the least important parts are left out if necessary, and the last
//! line says so.

use crate::ScenarioSummary;
use crate::audit::{AuditResults, AuditedBug};
use crate::formatting::format_count;
use crate::fuzz::{CampaignResults, Course};
use crate::json::{CommandResults, CommandVerdict};
use crate::tables::baseline::Baseline;
use crate::tables::overview::Overview;
use crate::tables::{self, Section, Text, Tone, reasons};
use crate::terminal::{TerminalStyle, failure, failure_in};
use interregnum_sim::outcome::verdict::Verdict;
use std::cmp::Reverse;
use std::path::Path;

mod escape;

use escape::{code_block, escape_abridged, escape_inline, escape_message, escape_property};

/// The highest size of a summary in bytes. GitHub refuses more than 1 MiB.
pub const MAX_SUMMARY_BYTES: usize = 999_999;
/// The highest number of annotations. GitHub shows no more for one step.
const MAX_ANNOTATIONS: usize = 10;
/// The highest number of failures shown for one scenario.
const MAX_FAILURES: usize = 3;
/// The highest number of characters of a sentence, which may be a long list.
const MAX_SENTENCE_CHARS: usize = 10_000;
/// The number of bytes reserved for the note about parts that were left out. A table may use a quarter of the rest.
const RESERVED_BYTES: usize = 200;
const TABLE_SHARE: usize = 4;

/// Returns the heading of a summary. `has_error` is true if the simulator itself failed.
#[must_use]
pub fn heading(command: &str, verdict: Option<Verdict>, has_error: bool) -> String {
    let verdict = Text::command_verdict(CommandVerdict::of(verdict, has_error));
    format!("Interregnum {command}: {}", text(&verdict))
}

/// Returns the summary of a command's results, in at most `max_bytes` bytes and in the order of the page. It begins with the
/// changes since the baseline.
#[must_use]
pub fn summary(
    results: &CommandResults<'_>,
    campaign: Option<(&CampaignResults, &Course)>,
    baseline: Option<&Baseline>,
    version: &str,
    max_bytes: usize,
) -> String {
    let (command, overview) = match campaign {
        Some((campaign, course)) => {
            ("fuzz", Overview::of_campaign(results, campaign, course, Path::new("")))
        }
        None => ("run", Overview::of(results, &|_| None)),
    };
    let totals = format!("{}{}; {}", overview.totals, overview.outage, overview.effort);
    let heading = heading(command, results.verdict(), results.error.is_some());
    let mut page = SummaryPage::new(&heading, &totals, version, max_bytes);
    page.add_section(&sentences(&overview.doubts));
    let is_alone = results.summaries.len() == 1 && campaign.is_none();
    let room = page.max_bytes / TABLE_SHARE;
    if let Some(baseline) = baseline {
        let changes = baseline.changes(results.summaries);
        page.add_section(&format!("### {}\n\n{}", changes.title, table(&changes, room)));
    }
    for section in
        [&overview.failures, &overview.systems].into_iter().filter(|it| !is_alone && !it.is_empty())
    {
        page.add_section(&format!("### {}\n\n{}", section.title, table(section, room)));
    }
    let explained = worst_first(results.summaries).into_iter();
    for summary in explained.filter(|summary| is_alone || summary.is_explained(campaign.is_some()))
    {
        page.add_section_with(|| scenario_section(summary, room));
    }
    let details = [&overview.properties].into_iter().chain(&overview.details);
    let folded = |section: &Section| {
        format!(
            "<details><summary>{}</summary>\n\n{}</details>\n\n",
            section.title,
            table(section, room)
        )
    };
    for section in details.filter(|it| !is_alone && !it.is_empty()) {
        page.add_section_with(|| folded(section));
    }
    let measures = tables::main_measures(results.summaries);
    if !is_alone && !measures.is_empty() {
        page.add_section_with(|| folded(&measures));
    }
    page.finish()
}

/// Returns the summary of an audit, in at most `max_bytes` bytes.
#[must_use]
pub fn audit_summary(audit: &AuditResults, max_bytes: usize) -> String {
    let mut rows: Vec<_> = audit.rows.iter().collect();
    rows.sort_by_key(|row| Reverse(row.verdict()));
    let heading = heading("audit", audit.verdict(), audit.error.is_some());
    let mut page = SummaryPage::new(&heading, &tables::count_bugs(audit), &audit.of, max_bytes);
    let interrupted =
        audit.interrupted.then(|| Text::toned(Tone::Doubtful, "Interrupted: rows may be missing"));
    let error = audit.error.as_ref().map(|error| Text::toned(Tone::Bad, error));
    page.add_section(&sentences(interrupted.iter().chain(&error)));
    page.add_section(&table(
        &tables::planted_bugs(rows.iter().copied(), |_, _| None),
        page.max_bytes / TABLE_SHARE,
    ));
    for row in rows.iter().filter(|row| row.verdict() != Verdict::Passed) {
        page.add_section_with(|| bug_section(row));
    }
    for exempt in &audit.exempt {
        let id = escape_inline(&exempt.id);
        let why = escape_inline(&exempt.why);
        page.add_section(&format!("{id} does not apply: {why}\n\n"));
    }
    page.finish()
}

/// Returns annotations for scenarios that did not pass, the worst first, and the number of further ones.
#[must_use]
pub fn annotations(results: &CommandResults<'_>) -> String {
    let not_passed = worst_first(results.summaries);
    let not_passed = not_passed.iter().filter(|summary| summary.verdict() != Some(Verdict::Passed));
    let scenarios = not_passed.map(|summary| {
        let title = format!("{}: {}", Text::verdict(summary.verdict()).text, summary.case.title);
        let replay = summary.runs_to_explain().next().map(|run| run.replay.as_str());
        annotation(Some(&summary.case.path), &title, &reasons::of_scenario(summary), replay)
    });
    join_annotations(results.error, scenarios)
}

/// Returns annotations for planted bugs that were not caught as required.
#[must_use]
pub fn audit_annotations(audit: &AuditResults) -> String {
    let mut rows: Vec<_> = audit.rows.iter().collect();
    rows.retain(|row| row.verdict() != Verdict::Passed);
    rows.sort_by_key(|row| Reverse(row.verdict()));
    let rows = rows.into_iter().map(|row| {
        let title = format!("{}: {}", row.result_text(), row.bug.id);
        annotation(None, &title, &bug_reasons(row).join("; "), replay_command(row))
    });
    join_annotations(audit.error.as_deref(), rows)
}

fn worst_first(summaries: &[ScenarioSummary]) -> Vec<&ScenarioSummary> {
    let mut sorted: Vec<_> = summaries.iter().collect();
    // A scenario without runs comes after failed ones, but before those that passed.
    sorted.sort_by_key(|s| Reverse(s.verdict().unwrap_or(Verdict::Inconclusive)));
    sorted
}

/// `replay` is the command line that repeats the run.
fn annotation(file: Option<&str>, title: &str, reason: &str, replay: Option<&str>) -> String {
    let message = replay.map_or_else(|| reason.to_owned(), |replay| format!("{reason}\n{replay}"));
    let file = file.map_or(String::new(), |file| format!("file={},", escape_property(file)));
    format!("::error {file}title={}::{}\n", escape_property(title), escape_message(&message))
}

fn join_annotations(error: Option<&str>, others: impl Iterator<Item = String>) -> String {
    let error = error.map(|error| annotation(None, "the simulator could not go on", error, None));
    let annotations: Vec<_> = error.into_iter().chain(others).collect();
    let shown = annotations.len().min(MAX_ANNOTATIONS);
    let mut text = annotations[..shown].concat();
    if annotations.len() > shown {
        let hidden = annotations.len() - shown;
        text.push_str(&format!("{hidden} more did not pass; the summary lists them\n"));
    }
    text
}

const fn sign(text: &Text) -> &'static str {
    match text.tone {
        Some(Tone::Good) => "✅ ",
        Some(Tone::Bad) => "❌ ",
        Some(Tone::Doubtful) => "⚠️ ",
        Some(Tone::Untested) => "➖ ",
        None => "",
    }
}

fn text(text: &Text) -> String {
    format!("{}{}", sign(text), escape_inline(&text.text))
}

/// Each sentence has a sign or begins with our own words, so users' text never begins a line.
fn sentences<'t>(texts: impl IntoIterator<Item = &'t Text>) -> String {
    let escaped = |text: &Text| escape_abridged(&text.text, MAX_SENTENCE_CHARS);
    texts.into_iter().map(|text| format!("{}{}\n\n", sign(text), escaped(text))).collect()
}

/// Returns the table of a section in at most `max_bytes`, and its sentences.
fn table(section: &Section, max_bytes: usize) -> String {
    let line = |cells: Vec<String>| format!("| {} |\n", cells.join(" | "));
    let names = section.columns.iter().map(|name| escape_inline(name.trim_start_matches('>')));
    let rules = section
        .columns
        .iter()
        .map(|name| if name.starts_with('>') { "---:" } else { "---" }.to_owned());
    let mut table = line(names.collect()) + &line(rules.collect());
    for (shown, row) in section.rows.iter().enumerate() {
        let row = line(row.iter().map(text).collect());
        if table.len() + row.len() > max_bytes {
            table += &format!("\n{} more rows are not listed here.\n", section.rows.len() - shown);
            break;
        }
        table += &row;
    }
    (if section.rows.is_empty() { String::new() } else { table + "\n" })
        + &sentences(&section.notes)
}

/// Describes one scenario: its failures, its properties and its faults.
fn scenario_section(summary: &ScenarioSummary, max_table_bytes: usize) -> String {
    let scenario = &summary.case;
    let seeds = summary.describe_seeds();
    let [title, path, seeds, expected] =
        [&scenario.title, &scenario.path, &seeds, &scenario.expectation]
            .map(|text| escape_inline(text));
    let verdict = text(&Text::scenario_verdict(summary));
    let mut text =
        format!("### {verdict} · {title}\n\nFile {path}, {seeds}; expected: {expected}.\n\n");
    if summary.verdict() != Some(Verdict::Passed) {
        text.push_str(&format!("Why: {}\n\n", escape_inline(&reasons::of_scenario(summary))));
        for run in summary.runs_to_explain().take(MAX_FAILURES) {
            text.push_str(&code_block(&failure_in(TerminalStyle::PLAIN, summary, run)));
        }
    }
    let measures = tables::measures(summary);
    if !measures.is_empty() {
        text.push_str(&table(&measures, max_table_bytes));
    }
    text.extend(tables::of_scenario(summary).iter().map(|section| table(section, max_table_bytes)));
    text
}

fn bug_section(row: &AuditedBug) -> String {
    let mut text = format!("### {}\n\n", escape_inline(&row.bug.id));
    text.push_str(&format!("Defect: {}\n\n", escape_inline(&row.bug.defect)));
    text.push_str(&format!("Why: {}\n\n", escape_inline(&bug_reasons(row).join("; "))));
    let failed_run = if reasons::of_bug(row).is_some() { row.failed.as_ref() } else { None };
    let failed_runs: Vec<_> = failed_run.into_iter().chain(row.failed_twin_run()).collect();
    for run in &failed_runs {
        text.push_str(&code_block(&failure(TerminalStyle::PLAIN, run)));
    }
    if failed_runs.is_empty()
        && let Some(line) = &row.replay
    {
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
    fn new(heading: &str, totals: &str, version: &str, max_bytes: usize) -> Self {
        let max_bytes = max_bytes.saturating_sub(RESERVED_BYTES);
        let mut page = Self { text: String::new(), max_bytes, left_out: 0 };
        let version = escape_inline(version);
        page.add_section(&format!("## {heading}\n\nCommand {version}: {totals}.\n\n"));
        page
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

#[cfg(test)]
mod tests;
