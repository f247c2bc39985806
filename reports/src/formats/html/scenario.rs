//! Shows the results of one scenario.

use super::{PageBudget, ShownRun, answer, distributions, run, sweep, table};
use crate::formatting::{format_count, format_number};
use crate::results::summary::Conditions;
use crate::tables::{self, Layer, Length, Section, Text};
use crate::{KeptRun, ScenarioSummary};
use interregnum_sim::outcome::verdict::Verdict;
use maud::{Html, html};

/// The highest number of runs of one scenario that are shown in detail, because further ones rarely add anything.
const MAX_RUNS_OF_SCENARIO: usize = 6;

/// A longer value of a setting, such as a list, is folded.
const MAX_OPEN_VALUE_BYTES: usize = 30;

/// Shows the results of the scenario with this index: its answer, what has happened, its invariants, and then its conditions.
pub(super) fn section(
    index: usize,
    summary: &ScenarioSummary,
    budget: &mut PageBudget<'_>,
    is_only: bool,
) -> Html {
    let scenario = &summary.case;
    let has_violation = summary.runs_to_explain().any(|run| run.outcome.violation.is_some());
    let runs = shown_runs(summary);
    let first = runs.first().copied();
    let measures = html! { @if summary.seeds.count > 1 { (distributions::section(summary)) } };
    let conditions = html! {
        div.conditions {
            div {
                @if !scenario.why.is_empty() { p.why { (scenario.why) } }
                (what_ran(summary))
            }
            @if let Some(conditions) = &summary.conditions { (settings_and_assumptions(summary, conditions)) }
        }
    };
    // The first story takes the invariants, if the page opens with a story.
    let mut after_story = Some(invariants(summary));
    let is_broken = first.is_some_and(|run| summary.measure_broken_by(run).is_some());
    let opens_with_story = has_violation || is_broken || summary.runs == 1;
    let before_runs = if opens_with_story { None } else { after_story.take() };
    let articles = runs_section(index, summary, &runs, budget, &mut after_story);
    // A reduced run says itself where it comes from.
    let is_original =
        |run: &&KeptRun| summary.explanation(run).is_none_or(|it| it.reduced.is_none());
    let told = first.filter(|_| opens_with_story && summary.runs > 1).filter(is_original);
    let seed = told.map(|run| run.outcome.seed);
    html! {
        section.scenario.only[is_only] id={ "s" (index) } {
            // The title of the page is that of its only scenario.
            @if !is_only || summary.verdict().is_none() { h2 { (table::text(&Text::scenario_verdict(summary))) " · " (scenario.title) } }
            (answer::answer(summary, first))
            p.note.soft.small {
                (scenario.system) " · " (summary.describe_nodes()) " · " (summary.describe_seeds())
                @if let Some(mutant) = &scenario.mutant { " · planted bug " (mutant) }
                @if let Some(seed) = seed { " · the story is that of seed " (format!("{seed:#x}")) }
            }
            @if let Some(invariants) = before_runs {
                (measures)
                @if let Some(worst) = &summary.worst {
                    p { a href={ "#worst" (index) } { "The story of the worst run, seed " (format!("{:#x}", worst.outcome.seed)) } }
                }
                (invariants) (conditions) (articles)
            } @else {
                @if is_broken && summary.runs > 1 { (distributions::broken_limits(summary)) }
                (articles)
                @if let Some(invariants) = after_story { (invariants) }
                (measures) (conditions)
            }
            (table::folded_section(&tables::faults_of(summary)))
            (sweep::section(&scenario.system, &summary.sweep))
            (counts_table(summary))
            (runs_table(summary, budget))
        }
    }
}

fn what_ran(summary: &ScenarioSummary) -> Html {
    let scenario = &summary.case;
    html! {
        dl {
            dt { "File" } dd { code { (scenario.path) } }
            dt { "Ran" } dd { (scenario.system) ", " (summary.describe_nodes()) ", " (summary.describe_seeds()) }
            @if let Some(mutant) = &scenario.mutant { dt { "Planted bug" } dd { code { (mutant) } } }
            @if summary.expects_failure() { dt { "Expected" } dd { (scenario.expectation) } }
            @if summary.runs > 1 { dt { "Result" } dd { (tables::describe_runs(summary)) } }
            @if !summary.findings.is_empty() {
                dt { "Findings" }
                dd { @for id in &summary.findings { a href={ "findings/" (id) "/index.html" } { (id) } " " } }
            }
        }
    }
}

fn settings_and_assumptions(summary: &ScenarioSummary, conditions: &Conditions) -> Html {
    let pair_text = |(path, value): &(String, String)| {
        format!("{} {value}", path.trim_start_matches("settings."))
    };
    let (short, long): (Vec<_>, Vec<_>) = conditions
        .settings
        .iter()
        .cloned()
        .partition(|(_, value)| value.len() <= MAX_OPEN_VALUE_BYTES);
    let mut open = Vec::from_iter(short.iter().map(pair_text));
    open.extend(long.iter().map(|(path, _)| format!("{path} …")));
    let mut folded = Vec::from_iter(long.iter().map(pair_text));
    folded.extend(conditions.defaults.iter().map(|pair| pair_text(pair) + " by default"));
    let open = if open.is_empty() { "the defaults".to_owned() } else { open.join(", ") };
    let settings = Text::from(open).with_detail(folded.join(", "));
    let kinds = format_count(conditions.tolerated.len() as u64, "kind");
    let assumptions = Text::from(format!(
        "only the {kinds} of faults that it survives; {}",
        conditions.assumptions.join("; ")
    ));
    html! {
        dl {
            dt { "Settings" } dd { (table::folded(&settings)) }
            @if !conditions.assumptions.is_empty() {
                dt { "Assumptions" }
                dd {
                    (table::folded(&assumptions.with_detail(conditions.tolerated.join(", "))))
                    div.note { (table::text(&tables::within_assumptions(summary, conditions))) }
                }
            }
        }
    }
}

/// Shows the properties of the system. Those of its lower layers are folded, unless one of them has failed.
fn invariants(summary: &ScenarioSummary) -> Html {
    let lower = Vec::from_iter(
        summary.properties.iter().filter(|sum| summary.lower_properties.contains(&sum.total.id)),
    );
    html! {
        div.invariants {
            @for section in &tables::proven_properties(summary, Layer::Own) { (table::section(section)) }
            @if !lower.is_empty() {
                details open[lower.iter().any(|sum| sum.violated_runs > 0)] {
                    summary { "The properties of the lower layers: " (lower.len()) }
                    @for section in &tables::proven_properties(summary, Layer::Lower) { (table::section(section)) }
                }
            }
            @for note in &tables::untested(summary, Length::Full) { p.note { (table::text(note)) } }
        }
        @if summary.seeds.count == 1 { (distributions::all_measures(summary)) }
    }
}

fn counts_table(summary: &ScenarioSummary) -> Html {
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

/// Returns the runs that did not pass, or that show the expected failure. The worst one comes first if it has broken a limit.
fn shown_runs(summary: &ScenarioSummary) -> Vec<&KeptRun> {
    let mut runs = Vec::from_iter(summary.runs_to_explain());
    if let Some(worst) = summary.failed_worst_run() {
        runs.retain(|run| run.outcome.seed != worst.outcome.seed);
        runs.insert(0, worst);
    }
    runs
}

/// Shows the most informative runs, and one that passed.
///
/// `runs` has the runs that did not pass, and after them a run with the failure that the
/// scenario expects. So the first `shown_count` articles belong below the first heading, and the rest below the second.
/// The page has room for only a few runs. If further ones were recorded, they get pages of their own, and a link.
/// The first run takes `after_story`.
fn runs_section(
    index: usize,
    summary: &ScenarioSummary,
    runs: &[&KeptRun],
    budget: &mut PageBudget<'_>,
    after_story: &mut Option<Html>,
) -> Html {
    let explained: Vec<_> =
        runs.iter().copied().take(budget.runs.min(MAX_RUNS_OF_SCENARIO)).collect();
    let did_not_pass = |run: &&KeptRun| run.judgement.verdict != Verdict::Passed;
    budget.runs -= explained.len();
    let not_passed_count = summary.failed.saturating_add(summary.undecided());
    let example = summary.worst.as_deref().or(summary.example.as_ref()).filter(|example| {
        let is_shown = explained.iter().any(|run| run.outcome.seed == example.outcome.seed);
        !is_shown && (summary.worst.is_some() || budget.runs > 0)
    });
    budget.runs = budget.runs.saturating_sub(usize::from(example.is_some()));
    let shown_count = explained.iter().copied().filter(did_not_pass).count();
    let scenario = &summary.case;
    let opens_page = after_story.is_some();
    let mut to_article = |run: &KeptRun| {
        let name = super::run_file_name(index, run);
        let run = ShownRun::in_summary(run, summary);
        let steps = budget.place_steps(&name, scenario, run);
        run::article(run, Some(scenario), &steps, after_story.take())
    };
    let articles: Vec<_> = explained.iter().map(|run| to_article(run)).collect();
    let example = example.map(&mut to_article);
    // Recorded runs without room on this page get their own pages.
    let further = runs.iter().copied().skip(explained.len());
    let mut run_pages = Vec::new();
    for run in further.filter(|run| run.recording.is_some()) {
        let name = super::run_file_name(index, run);
        let shown = ShownRun::in_summary(run, summary);
        run_pages.push((run, budget.add_run_page(&name, scenario, shown)));
    }
    html! {
        @if shown_count > 0 {
            h3.unseen[opens_page] {
                @if not_passed_count > shown_count as u64 {
                    (shown_count) " of the " (format_number(not_passed_count)) " runs that did not pass"
                }
                @else if not_passed_count == 1 { "The run that did not pass" }
                @else { "The runs that did not pass" }
            }
            @for article in &articles[..shown_count] { (article) }
        }
        @if shown_count < articles.len() {
            h3.unseen[opens_page] { "The expected failure" }
            @for article in &articles[shown_count..] { (article) }
        }
        @for (run, address) in &run_pages {
            p { a href=(address) {
                "Seed " (format!("{:#x}", run.outcome.seed)) ", with its steps: " (run.failure_name())
            } }
        }
        @if let Some(article) = example {
            @if summary.worst.is_some() && summary.runs > 1 {
                h3 id={ "worst" (index) } {
                    "The worst run" @if runs.iter().any(|run| run.outcome.violation.is_some()) { " without a violation" }
                }
            }
            @else if summary.runs > 1 { h3 { "A run that passed" } }
            (article)
        }
    }
}

fn runs_table(summary: &ScenarioSummary, budget: &mut PageBudget<'_>) -> Html {
    if summary.runs < 2 {
        return html! {};
    }
    let shown = summary.lines.len().min(budget.table_rows);
    budget.table_rows -= shown;
    let rows = summary.lines[..shown].iter().map(|line| {
        let seed = Text { value: Some(line.seed), ..format!("{:#x}", line.seed).into() };
        let time = Text::time(Some(line.virtual_ns));
        let events = Text::number(line.events);
        vec![seed, Text::verdict(Some(line.verdict)), Text::from(&line.observed), time, events]
    });
    html! {
        details {
            summary {
                "All runs"
                @if (shown as u64) < summary.runs { ": the first " (format_number(shown as u64)) }
            }
            (table::section(&Section::new("", &[">Seed", "Verdict", "Result", ">Virtual time", ">Events"], rows)))
        }
    }
}
