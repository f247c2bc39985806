//! Creates the first page of a report on a command's results.

use super::{
    MAX_SCENARIOS, PageBudget, ReportFile, ScenarioSummary, coverage, footer, html_page, scenario,
    sweep, table, timeline,
};
use crate::fuzz::{CampaignResults, Course};
use crate::json::{CommandResults, CommandVerdict};
use crate::tables::baseline::Baseline;
use crate::tables::count_runs;
use crate::tables::overview::{Overview, describe_held};
use maud::{Html, html};
use std::path::Path;

/// Returns all pages. `index.html` comes last. Of several scenarios, those that passed have only a row in a table,
/// unless they are so few that the command has kept their stories.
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
    let has_stories = results.summaries.iter().any(|summary| summary.story.is_some());
    explained.retain(|(_, summary)| {
        only.is_some() || has_stories || summary.is_explained(campaign.is_some())
    });
    explained.sort_by_key(|(_, summary)| std::cmp::Reverse(summary.verdict()));
    let further = explained.drain(explained.len().min(MAX_SCENARIOS)..).count();
    let link = |index| explained.iter().any(|it| it.0 == index).then(|| format!("#s{index}"));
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
        }
        main {
            @if let Some(baseline) = baseline { section.scenario.changes { (table::section(&baseline.changes(results.summaries))) } }
            @if is_suite { (answers(results.summaries, &overview, campaign)) }
            @for (index, summary) in &explained { (scenario::section(*index, summary, &mut budget, only.is_some())) }
            @if further > 0 { p.soft { (further) " more scenarios did not pass. They have only a row in the tables." } }
        }
        (footer(results_file))
    };
    let text = html_page(&format!("{} · {}", overview.verdict.text, overview.totals), &body);
    budget.files.into_iter().chain([ReportFile::new("index.html", text)]).collect()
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
        assert!(!text.contains("id=\"s0\""), "a caught bug has only a row");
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
