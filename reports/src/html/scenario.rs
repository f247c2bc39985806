//! Shows the results of one scenario.

use super::index::scenario_badge;
use super::{PageBudget, ShownRun, campaign, finding_badge, run};
use crate::formatting::{format_count, format_number, format_time};
use crate::{KeptRun, ScenarioSummary};
use interregnum_sim::check::{Finding, PropertyKind};
use interregnum_sim::run::verdict::Verdict;
use maud::{Markup, html};

/// The highest number of runs of one scenario that are shown in detail, because further ones rarely add anything.
const MAX_RUNS_OF_SCENARIO: usize = 6;

/// Shows the results of the scenario with this index: its verdict, its properties and faults, and some of its runs.
pub(super) fn section(
    index: usize,
    summary: &ScenarioSummary,
    version: &str,
    budget: &mut PageBudget,
    is_only: bool,
) -> Markup {
    let scenario = &summary.case;
    let runs = runs_section(index, summary, version, budget);
    let has_violation = summary.runs_to_explain().any(|run| run.outcome.violation.is_some());
    html! {
        section.scenario id={ "s" (index) } {
            // The title of the page is that of its only scenario.
            @if !is_only || summary.verdict().is_none() { h2 { (scenario_badge(summary)) " · " (scenario.title) } }
            @if !scenario.why.is_empty() { p.why { (scenario.why) } }
            @if has_violation { (runs) }
            dl {
                dt { "File" } dd { code { (scenario.path) } }
                dt { "System" } dd { (scenario.system) ", " (summary.describe_nodes()) }
                @if let Some(mutant) = &scenario.mutant { dt { "Planted bug" } dd { code { (mutant) } } }
                dt { "Expected" } dd { (scenario.expectation) }
                dt { "Ran" }
                dd {
                    (summary.describe_seeds()) ", " (format_count(summary.events, "event")) ", "
                    (format_time(summary.virtual_ns)) " of " (summary.kind_of_time())
                }
                @if summary.runs > 1 { dt { "Result" } dd { (result_text(summary)) } }
                @if !summary.findings.is_empty() {
                    dt { "Findings" }
                    dd { @for id in &summary.findings { (campaign::finding_link(id)) " " } }
                }
            }
            // If there is only one run, it comes before the tables.
            @if summary.runs == 1 && !has_violation { (runs) }
            (properties_section(summary))
            (faults_table(summary.faults.iter().map(|(kind, sum)| {
                (kind.as_str(), sum.offered, sum.fired, sum.bit)
            })))
            (counts_table(summary))
            @if summary.runs != 1 && !has_violation { (runs) }
            (runs_table(summary, budget))
        }
    }
}

fn result_text(summary: &ScenarioSummary) -> String {
    let observed: Vec<_> = summary
        .observed
        .iter()
        .map(|(observed, count)| format!("{observed} in {}", format_number(*count)))
        .collect();
    let [failed, inconclusive, silent] = summary.not_passed_counts();
    let silent = match silent {
        0 => String::new(),
        silent => format!(", {} without the expected failure", format_number(silent)),
    };
    format!(
        "{} passed, {} failed, {} inconclusive{silent} ({})",
        format_number(summary.passed),
        format_number(failed),
        format_number(inconclusive),
        observed.join(", ")
    )
}

fn properties_section(summary: &ScenarioSummary) -> Markup {
    let has_liveness = summary.properties_of_kind(PropertyKind::Liveness).next().is_some();
    html! {
        h3 { "Invariants: these must hold at all times" }
        div.scroll { table {
            thead { tr {
                th { "Id" } th { "Invariant" } th { "Verdict" } th.n { "Checked" }
                th.n { "Exercised" } th.n { "Violated" } th.n { "Last exercised" }
            } }
            tbody { @for sum in summary.properties_of_kind(PropertyKind::Invariant) { tr {
                td { (sum.total.id) }
                td { (sum.total.name) span.formula { (sum.total.formula) } }
                td { (finding_badge(sum.total.verdict)) }
                td.n { (format_number(sum.total.checked)) } td.n { (format_number(sum.total.exercised)) }
                td.n { (format_number(sum.total.violated)) }
                td.n { (sum.total.last_exercised_ns.map_or("–".to_owned(), format_time)) }
            } } }
        } }
        @if has_liveness {
            h3 { "Liveness: this must happen in time after the faults" }
            div.scroll { table {
                thead { tr {
                    th { "Id" } th { "Property" } th { "Verdict" } th.n { "Exercised" }
                    th.n { "Missed" } th.n { "Longest time" } th.n { "Limit" }
                } }
                tbody { @for sum in summary.properties_of_kind(PropertyKind::Liveness) { tr {
                    td { (sum.total.id) }
                    td { (sum.total.name) span.formula { (sum.total.formula) } }
                    td { (finding_badge(sum.total.verdict)) }
                    td.n { (format_number(sum.total.exercised)) } td.n { (format_number(sum.total.violated)) }
                    td.n { (sum.total.took_ns.map_or("–".to_owned(), format_time)) }
                    td.n { (sum.total.bound_ns.map_or("–".to_owned(), format_time)) }
                } } }
            } }
        }
        (not_exercised(summary))
        @for line in summary.caveat_lines() {
            p { b { "Not fully judged: " } (line) "." }
        }
    }
}

fn not_exercised(summary: &ScenarioSummary) -> Markup {
    let ids: Vec<_> = summary
        .properties
        .iter()
        .filter(|sum| sum.total.verdict == Finding::NotExercised)
        .map(|sum| sum.total.id.as_str())
        .collect();
    html! {
        @if !ids.is_empty() {
            p { "Not exercised, so nothing is known about these properties: " b { (ids.join(", ")) } "." }
        }
    }
}

/// Shows the number of faults of each kind: planned, begun, and with an effect.
pub(super) fn faults_table<'f>(
    faults: impl ExactSizeIterator<Item = (&'f str, u64, u64, u64)>,
) -> Markup {
    html! {
        h3 { "Injected faults" }
        @if faults.len() == 0 {
            p.soft { "None was planned. If an exhaustive search found this run, its steps include the faults." }
        } @else {
            div.scroll { table {
                thead { tr {
                    th { "Kind" } th.n { "Planned" } th.n { "Began" } th.n { "Had effect" }
                    th { span.unseen { "Remark" } }
                } }
                tbody { @for (kind, offered, fired, bit) in faults { tr {
                    td { code { (kind) } }
                    td.n { (format_number(offered)) } td.n { (format_number(fired)) } td.n { (format_number(bit)) }
                    td { @if offered > 0 && bit == 0 { span.badge.unknown { "? had no effect" } } }
                } } }
            } }
        }
    }
}

fn counts_table(summary: &ScenarioSummary) -> Markup {
    html! {
        @if !summary.counts.is_empty() {
            details {
                summary { "Counts" }
                table { @for (name, count) in &summary.counts {
                    tr { td { code { (name) } } td.n { (format_number(*count)) } }
                } }
            }
        }
    }
}

/// Shows the most informative runs, and one that passed.
///
/// [`ScenarioSummary::runs_to_explain`] returns runs that did not pass, and after them a run with the failure that the
/// scenario expects. So the first `shown_count` articles belong below the first heading, and the rest below the second.
/// The page has room for only a few runs. If further ones were recorded, they get pages of their own, and a link.
fn runs_section(
    index: usize,
    summary: &ScenarioSummary,
    version: &str,
    budget: &mut PageBudget,
) -> Markup {
    let explained: Vec<_> =
        summary.runs_to_explain().take(budget.runs.min(MAX_RUNS_OF_SCENARIO)).collect();
    let did_not_pass = |run: &&KeptRun| run.judgement.verdict != Verdict::Passed;
    budget.runs -= explained.len();
    let not_passed_count = summary.failed.saturating_add(summary.undecided());
    let example = summary.example.as_ref().filter(|example| {
        budget.runs > 0 && !explained.iter().any(|run| run.outcome.seed == example.outcome.seed)
    });
    budget.runs -= usize::from(example.is_some());
    let shown_count = explained.iter().copied().filter(did_not_pass).count();
    let scenario = &summary.case;
    let mut to_article = |run: &KeptRun| {
        let name = super::run_file_name(index, run);
        let run = ShownRun { run, explanation: summary.explanation(run) };
        let steps = budget.place_steps(&name, (scenario, run), version);
        run::article(run, Some(scenario), &steps)
    };
    let articles: Vec<_> = explained.iter().map(|run| to_article(run)).collect();
    let example = example.map(&mut to_article);
    // Recorded runs without room on this page get their own pages.
    let further = summary.runs_to_explain().skip(explained.len());
    let mut run_pages = Vec::new();
    for run in further.filter(|run| run.recording.is_some()) {
        let name = super::run_file_name(index, run);
        let shown = ShownRun { run, explanation: summary.explanation(run) };
        run_pages.push((run, budget.add_run_page(&name, (scenario, shown), version)));
    }
    html! {
        @if shown_count > 0 {
            h3.unseen[summary.runs == 1] {
                @if not_passed_count > shown_count as u64 {
                    (shown_count) " of the " (format_number(not_passed_count)) " runs that did not pass"
                }
                @else if not_passed_count == 1 { "The run that did not pass" }
                @else { "The runs that did not pass" }
            }
            @for article in &articles[..shown_count] { (article) }
        }
        @if shown_count < articles.len() {
            h3.unseen[summary.runs == 1] { "The expected failure" }
            @for article in &articles[shown_count..] { (article) }
        }
        @for (run, address) in &run_pages {
            p { a href=(address) {
                "Seed " (format!("{:#x}", run.outcome.seed)) ", with its steps: " (run.failure_name())
            } }
        }
        @if let Some(article) = example {
            h3 { @if summary.runs == 1 { "The run" } @else { "A run that passed" } }
            (article)
        }
    }
}

fn runs_table(summary: &ScenarioSummary, budget: &mut PageBudget) -> Markup {
    if summary.runs < 2 {
        return html! {};
    }
    let shown = summary.lines.len().min(budget.table_rows);
    budget.table_rows -= shown;
    html! {
        details {
            summary {
                "All runs"
                @if (shown as u64) < summary.runs { ": the first " (format_number(shown as u64)) }
            }
            div.scroll { table {
                thead { tr {
                    th.n { "Seed" } th { "Verdict" } th { "Result" } th.n { "Virtual time" }
                    th.n { "Events" }
                } }
                tbody { @for line in &summary.lines[..shown] { tr {
                    td.n { (format!("{:#x}", line.seed)) } td { (line.verdict) }
                    td { (line.observed) } td.n { (format_time(line.virtual_ns)) }
                    td.n { (format_number(line.events)) }
                } } }
            } }
        }
    }
}
