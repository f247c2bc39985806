//! Creates the first page of a report on a command's results.

use super::{
    MAX_SCENARIOS, MAX_TOLD_SCENARIOS, PageBudget, ReportFile, ScenarioSummary, answer, coverage,
    footer, html_page, scenario, sweep, table, timeline,
};
use crate::fuzz::{CampaignResults, Course};
use crate::json::{CommandResults, CommandVerdict};
use crate::tables::baseline::Baseline;
use crate::tables::overview::{Overview, describe_held};
use crate::tables::{Text, Tone, count_runs};
use interregnum_sim::check::planted_bugs::DEVIATIONS;
use interregnum_sim::outcome::verdict::Verdict;
use maud::{Html, html};
use std::path::Path;

/// Returns all pages. `index.html` comes last. Of several scenarios, those that passed get pages of their own, unless
/// they are few.
pub(crate) fn of_run(
    results: &CommandResults<'_>,
    campaign: Option<(&CampaignResults, &Course)>,
    baseline: Option<&Baseline>,
    version: &str,
) -> Vec<ReportFile> {
    let results_file = if campaign.is_some() { "fuzz.json" } else { "results.json" };
    let only = match results.summaries {
        [only] if campaign.is_none() => Some(only),
        _ => None,
    };
    let mut explained: Vec<(usize, &ScenarioSummary)> =
        results.summaries.iter().enumerate().collect();
    let has_stories = results.summaries.len() <= MAX_TOLD_SCENARIOS
        && results.summaries.iter().any(|summary| summary.story.is_some());
    explained.retain(|(_, summary)| {
        only.is_some() || has_stories || summary.is_explained(campaign.is_some())
    });
    explained.sort_by_key(|(_, summary)| std::cmp::Reverse(summary.verdict()));
    let further = explained.drain(explained.len().min(MAX_SCENARIOS)..).count();
    let is_explained = |index| explained.iter().any(|it| it.0 == index);
    let own_path = |index| format!("runs/scenario-{index}.html");
    let link =
        |index| Some(if is_explained(index) { format!("#s{index}") } else { own_path(index) });
    let mut overview = match campaign {
        Some((campaign, course)) => Overview::of_campaign(results, campaign, course, Path::new("")),
        None => Overview::of(results, &link),
    };
    if let Some(summary) = only {
        overview.effort = format!("{}; {}", describe_held(&summary.properties), overview.effort);
        if summary.runs > 1 {
            overview.effort += &format!(": {}", count_runs(results.summaries));
        }
        overview.totals.clone_from(&summary.case.title);
    }
    if results.command_verdict() == CommandVerdict::Passed
        && results.summaries.iter().all(ScenarioSummary::is_bug_caught)
    {
        "caught".clone_into(&mut overview.verdict.text);
    }
    let mut budget = PageBudget::new(results_file, version);
    let is_suite = only.is_none() && !has_stories;
    let body = html! {
        header {
            // The hashes of real programs follow the slash.
            p.soft title=(version) { "Interregnum " (version.split('/').next().unwrap_or(version)) }
            h1 { (table::text(&overview.verdict)) " · " (overview.totals) }
            p.note.soft[only.is_some()].small[only.is_some()] { (overview.effort) (overview.outage) "." }
            @for doubt in &overview.doubts { p.note { (table::text(doubt)) } }
            @for summary in results.summaries.iter().filter(|it| has_missed_bug(it)).take(MAX_TOLD_SCENARIOS) {
                @let words = format!("The planted bug of {} has acted, but no check has caught it.", summary.case.path);
                p.note { (table::text(&Text::toned(Tone::Doubtful, words))) }
            }
            @if only.is_none() && has_stories {
                ul.contents { @for (index, summary) in &explained { li {
                    a href={ "#s" (index) } { (summary.case.title) } " " span.soft { (answer::main_measures(summary).first().map_or("", String::as_str)) }
                } } }
            }
        }
        main {
            @if let Some(baseline) = baseline { section.scenario.changes { (table::section(&baseline.changes(results.summaries))) } }
            @if is_suite { (answers(results.summaries, &overview, campaign)) }
            @for (index, summary) in &explained { (scenario::section(*index, summary, &mut budget, only.is_some())) }
            @if further > 0 { p.soft { (further) " more scenarios did not pass. The tables link to their pages." } }
        }
        (footer(results_file))
    };
    let text = html_page(&format!("{} · {}", overview.verdict.text, overview.totals), &body);
    let mut files = budget.files;
    for (index, summary) in results.summaries.iter().enumerate() {
        if campaign.is_none() && !is_explained(index) {
            files.push(ReportFile::new(own_path(index), scenario_page(index, summary, version)));
        }
    }
    files.push(ReportFile::new("index.html", text));
    files
}

fn has_missed_bug(summary: &ScenarioSummary) -> bool {
    summary.verdict() == Some(Verdict::Passed)
        && !summary.expects_failure()
        && summary.counts.get(DEVIATIONS) > Some(&0)
}

/// Returns the page of one scenario of a suite. It is one folder below the first page, and shows no recordings.
fn scenario_page(index: usize, summary: &ScenarioSummary, version: &str) -> String {
    let mut summary = summary.clone();
    for run in summary.kept.iter_mut().chain(&mut summary.example) {
        run.recording = None;
    }
    for reduced in summary.explanations.iter_mut().filter_map(|it| it.reduced.as_mut()) {
        reduced.run.recording = None;
    }
    let budget = &mut PageBudget::new("../results.json", version);
    let body = html! {
        header {
            p.soft { a href="../index.html" { "All results" } }
            h1 { (table::text(&Text::scenario_verdict(&summary))) " · " (summary.case.title) }
        }
        main { (scenario::section(index, &summary, budget, true)) }
        (footer(budget.results_file))
    };
    html_page(&summary.case.title, &body)
}

/// Shows the failures, the course of a campaign, and what the runs have tested.
fn answers(
    summaries: &[ScenarioSummary],
    overview: &Overview,
    campaign: Option<(&CampaignResults, &Course)>,
) -> Html {
    html! {
        section.scenario {
            (table::section(&overview.failures))
            @if let Some((campaign, course)) = campaign.filter(|(_, course)| !course.runs.is_empty()) {
                (timeline::course_figure("Has it run long enough?", campaign.seconds, &course.series()))
            }
            (coverage::section(summaries))
            (table::section(&overview.systems))
            (sweep::sections_of_systems(summaries))
            @for detail in &overview.details { (table::folded_section(detail)) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data::{self, planted_bug};
    use interregnum_sim::outcome::Observed;

    /// The table tells planted bugs that were caught from scenarios in which everything held.
    #[test]
    fn a_planted_bug_that_was_found_is_caught() {
        let sound = test_data::summary("sound", 1, &[test_data::outcome(0, Observed::Held, 0)]);
        let page = |summaries: &[ScenarioSummary]| {
            of_run(&CommandResults::of(summaries), None, None, "1.0.0").pop().unwrap().text
        };
        let text = page(&[planted_bug(&[Observed::Violated]), sound.clone()]);
        assert!(text.contains("<title>passed · 2 scenarios: 1 passed, 1 caught</title>"), "{text}");
        assert!(text.contains("✔ 1 of 1 planted bugs caught") && text.contains("✔ caught</span>"));
        assert!(!text.contains("id=\"s0\""), "a caught bug has a page of its own");
        assert!(text.contains("href=\"runs/scenario-0.html\""), "{text}");
        assert!(!page(&[sound.clone(), sound.clone()]).contains("caught"));
        assert!(page(&[planted_bug(&[Observed::Violated])]).contains("<title>caught · "));
        let heading = |summary| page(&[summary]).split("<h1>").nth(1).unwrap().to_owned();
        assert!(heading(planted_bug(&[Observed::Violated])).contains("✔ caught</span> · "));
        let missed = heading(planted_bug(&[Observed::Held]));
        assert!(
            missed.contains("✘ failed</span> · ") && !missed.contains("? inconclusive"),
            "{missed}"
        );
        assert!(heading(sound).contains("✔ passed</span> · "));
    }
}
