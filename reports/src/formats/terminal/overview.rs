//! Prints several scenarios together, or a campaign: a line for each system, and last the verdict.

use super::TerminalStyle;
use super::table::section;
use crate::ScenarioSummary;
use crate::formatting::format_count;
use crate::fuzz::{CampaignResults, Course, FoundBug, Smallest};
use crate::json::CommandResults;
use crate::tables::baseline::Baseline;
use crate::tables::overview::Overview;
use crate::tables::{Section, Text, Tone};
use interregnum_sim::outcome::verdict::Verdict;
use std::fmt::Write;
use std::path::Path;

/// How much a command prints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verbosity {
    /// Only what did not pass.
    Quiet,
    /// A line for each system.
    Normal,
    /// Also each property, kind of fault, unreached probe and scenario.
    Verbose,
}

/// Prints a summary of several scenarios. The first text has a line for each system, and one for all planted bugs. The second
/// is the total.
#[must_use]
pub fn overview_parts(
    style: TerminalStyle,
    summaries: &[ScenarioSummary],
    verdict: Option<Verdict>,
    verbosity: Verbosity,
) -> [String; 2] {
    let results = CommandResults::of(summaries);
    let mut overview =
        Overview { verdict: Text::verdict(verdict), ..Overview::of(&results, &|_| None) };
    // Each scenario was printed when it ended.
    overview.details.pop();
    [tables(style, &overview, verbosity), verdict_line(style, &overview)]
}

/// Prints the changes since a baseline.
#[must_use]
pub fn changes_since(
    style: TerminalStyle,
    baseline: &Baseline,
    summaries: &[ScenarioSummary],
) -> String {
    section(style, &baseline.changes(summaries))
}

/// Prints a summary of a campaign, and each finding with the command line that repeats it. `out` is the campaign's
/// folder. The last line is the verdict.
#[must_use]
pub fn campaign(
    style: TerminalStyle,
    campaign: &CampaignResults,
    course: &Course,
    out: &Path,
    verbosity: Verbosity,
) -> String {
    if verbosity == Verbosity::Quiet && campaign.verdict() == Some(Verdict::Passed) {
        return String::new();
    }
    let doubts = campaign.doubts();
    let overview = Overview::of_campaign(&campaign.command_results(&doubts), campaign, course, out);
    let mut text = tables(style, &overview, verbosity);
    text.extend(campaign.findings.iter().map(|finding| finding_text(style, finding, out) + "\n"));
    let unrun = describe_unrun_scenarios(campaign);
    let notes = overview.failures.notes.iter().chain(&overview.doubts).chain(&unrun);
    text + &section(style, &Section::default().with_notes(notes.cloned()))
        + &verdict_line(style, &overview)
}

fn describe_unrun_scenarios(campaign: &CampaignResults) -> Option<Text> {
    let count = campaign.scenarios.iter().filter(|summary| summary.runs == 0).count();
    let is_undecided = matches!(campaign.verdict(), None | Some(Verdict::Inconclusive));
    if count == 0 || campaign.interrupted || !is_undecided {
        return None;
    }
    let scenarios = format_count(count as u64, "scenario");
    let words = format!("{scenarios} did not run. Give the campaign more time, or more seeds.");
    Some(Text::toned(Tone::Doubtful, words))
}

fn tables(style: TerminalStyle, overview: &Overview, verbosity: Verbosity) -> String {
    let details = [&overview.properties]
        .into_iter()
        .chain(&overview.details)
        .filter(|detail| verbosity == Verbosity::Verbose && !detail.is_empty());
    let details =
        details.map(|detail| format!("  {}\n{}", style.bold(detail.title), section(style, detail)));
    details
        .chain((verbosity != Verbosity::Quiet).then(|| section(style, &overview.systems)))
        .collect()
}

fn verdict_line(style: TerminalStyle, overview: &Overview) -> String {
    format!(
        "{}  {}{}  {}\n",
        style.bold(style.signed(&overview.verdict)),
        overview.totals,
        overview.outage,
        style.dim(&overview.effort)
    )
}

fn finding_text(style: TerminalStyle, finding: &FoundBug, out: &Path) -> String {
    let FoundBug { id, runs, what, replay, scenario, smallest, known, .. } = finding;
    let known = if *known { " (known)" } else { "" };
    let head = style.bold(id);
    let what = style.printable(what);
    let runs = format_count(*runs, "run");
    let scenario = style.printable(scenario);
    let mut text = format!("{head}{known}  {what}\n  {runs}, first in {scenario}\n");
    match smallest {
        None => {}
        Some(Smallest::Nothing(why)) => {
            let _ = writeln!(text, "  not reduced: {why}");
        }
        Some(Smallest::Scenario { nodes, faults, planned, tried, gave_up }) => {
            let note = if *gave_up { "; a smaller one may exist" } else { "" };
            let smallest =
                out.join("findings").join(id).join("smallest.json").display().to_string();
            let _ = writeln!(
                text,
                "  {}: {nodes} nodes and {faults} of {planned} faults, the smallest of {}{note}",
                style.printable(&smallest),
                format_count(*tried as u64, "reduced run")
            );
        }
    }
    let _ = writeln!(text, "{}", style.cyan(replay));
    text
}
