//! Creates the first page of a report on a command's results.

use super::{
    MAX_SCENARIOS, PageBudget, ReportFile, ScenarioSummary, campaign, caught_badge, command_badge,
    footer, html_page, scenario, verdict_badge,
};
use crate::formatting::{format_count, format_number, format_time};
use crate::fuzz::CampaignResults;
use crate::json::{CommandResults, CommandVerdict};
use maud::{Markup, html};
use std::collections::BTreeSet;

/// Returns all pages. `index.html` comes last. If there are too many scenarios to explain, some of those that passed
/// have only a line in the first table.
pub(super) fn pages(
    results: &CommandResults<'_>,
    campaign: Option<&CampaignResults>,
    version: &str,
) -> Vec<ReportFile> {
    let results_file = if campaign.is_some() { "fuzz.json" } else { "results.json" };
    let mut explained: Vec<(usize, &ScenarioSummary)> =
        results.summaries.iter().enumerate().collect();
    // Scenarios that did not pass come first.
    explained.sort_by_key(|(_, summary)| std::cmp::Reverse(summary.verdict()));
    explained.truncate(MAX_SCENARIOS);
    let mut budget = PageBudget::new(results_file);
    let sections: Vec<_> = explained
        .iter()
        .map(|(index, summary)| {
            scenario::section(*index, summary, version, &mut budget, explained.len() == 1)
        })
        .collect();
    let body = html! {
        (header(results, version, campaign, &explained))
        main { @for section in &sections { (section) } }
        (footer(results_file))
    };
    let mut pages = budget.files;
    pages.push(ReportFile {
        path: "index.html".to_owned(),
        text: html_page(&title(results), &body),
    });
    pages
}

fn title(results: &CommandResults<'_>) -> String {
    let verdict =
        if has_only_caught_bugs(results) { "caught" } else { results.command_verdict().label() };
    format!("{}: {verdict}", subject(results))
}

fn subject(results: &CommandResults<'_>) -> String {
    match results.summaries {
        [summary] => summary.case.title.clone(),
        summaries => format_count(summaries.len() as u64, "scenario"),
    }
}

/// Returns true if each scenario has a planted bug that was found. The verdict is then `caught`, not `passed`.
fn has_only_caught_bugs(results: &CommandResults<'_>) -> bool {
    results.command_verdict() == CommandVerdict::Passed
        && results.summaries.iter().all(ScenarioSummary::is_bug_caught)
}

/// Shows the verdict on all scenarios.
fn badge(results: &CommandResults<'_>) -> Markup {
    if has_only_caught_bugs(results) {
        return caught_badge();
    }
    command_badge(results.command_verdict())
}

fn header(
    results: &CommandResults<'_>,
    version: &str,
    campaign: Option<&CampaignResults>,
    explained: &[(usize, &ScenarioSummary)],
) -> Markup {
    let total = |count: fn(&ScenarioSummary) -> u64| {
        results.summaries.iter().map(count).fold(0, u64::saturating_add)
    };
    let counts = [
        (total(|s| s.passed - s.caught()), "passed"),
        (total(ScenarioSummary::caught), "caught a planted bug"),
        (total(|s| s.not_passed_counts()[0]), "failed"),
        (total(|s| s.not_passed_counts()[1]), "inconclusive"),
        (total(|s| s.not_passed_counts()[2]), "without the expected failure"),
    ];
    let counts = counts.into_iter().filter(|(count, label)| *count > 0 || *label == "failed");
    let counts: Vec<_> =
        counts.map(|(count, label)| format!("{} {label}", format_number(count))).collect();
    html! {
        header {
            p.soft { "Interregnum " (version) }
            h1 { (badge(results)) " · " (subject(results)) }
            p {
                (format_count(total(|s| s.runs), "run")) " of "
                (format_count(results.summaries.len() as u64, "scenario")) ": "
                (counts.join(", ")) "; "
                (format_count(total(|s| s.events), "event")) " in " (format_time(total(|s| s.virtual_ns)))
                " of " (results.summaries.first().map_or("virtual time", ScenarioSummary::kind_of_time)) "."
            }
            @if results.interrupted { p.badge.inconclusive { "? Interrupted: not every seed was run." } }
            @if let Some(error) = results.error { p.badge.failed { "✘ " (error) } }
            @for doubt in results.doubts { p.badge.inconclusive { "? " (doubt) } }
            @if let Some(campaign) = campaign { (campaign::findings_section(campaign)) }
            @if results.summaries.len() > 1 { (scenarios_table(results.summaries, explained)) }
        }
    }
}

/// Shows the verdict on a scenario. A planted bug that was found as expected is `caught`.
pub(super) fn scenario_badge(summary: &ScenarioSummary) -> Markup {
    if summary.is_bug_caught() { caught_badge() } else { verdict_badge(summary.verdict()) }
}

fn scenarios_table(
    summaries: &[ScenarioSummary],
    explained: &[(usize, &ScenarioSummary)],
) -> Markup {
    let explained: BTreeSet<usize> = explained.iter().map(|(index, _)| *index).collect();
    // Runs without the expected failure are in none of the other columns.
    let has_silent_runs = summaries.iter().any(|summary| summary.not_passed_counts()[2] > 0);
    let has_caught_bugs = summaries.iter().any(|summary| summary.caught() > 0);
    html! {
        @if explained.len() < summaries.len() {
            p.soft {
                (format_number(explained.len() as u64))
                " of the scenarios are explained below. Scenarios without a link "
                "appear only in this table."
            }
        }
        div.scroll { table {
            thead { tr {
                th { "Verdict" } th { "Scenario" } th { "System" } th.n { "Runs" }
                th.n { "Passed" }
                @if has_caught_bugs { th.n { "Caught" } }
                th.n { "Failed" } th.n { "Inconclusive" }
                @if has_silent_runs { th.n { "Without expected failure" } }
            } }
            tbody { @for (index, summary) in summaries.iter().enumerate() { tr {
                td { (scenario_badge(summary)) }
                td {
                    @if explained.contains(&index) { a href={ "#s" (index) } { (summary.case.title) } }
                    @else { (summary.case.title) }
                }
                td { (summary.case.mutant.as_ref().unwrap_or(&summary.case.system)) }
                td.n { (format_number(summary.runs)) }
                td.n { (format_number(summary.passed - summary.caught())) }
                @if has_caught_bugs { td.n { (format_number(summary.caught())) } }
                @let [failed, inconclusive, silent] = summary.not_passed_counts();
                td.n { (format_number(failed)) } td.n { (format_number(inconclusive)) }
                @if has_silent_runs { td.n { (format_number(silent)) } }
            } } }
        } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::summary::tests::planted_bug;
    use crate::test_data;
    use interregnum_sim::run::outcome::Observed;

    /// The table tells planted bugs that were caught from scenarios in which everything held.
    #[test]
    fn a_planted_bug_that_was_found_is_caught() {
        let sound = test_data::summary("sound", 1, &[test_data::outcome(0, Observed::Held, 0)]);
        let page = |summaries: &[ScenarioSummary]| {
            let results =
                CommandResults { summaries, interrupted: false, error: None, doubts: &[] };
            pages(&results, None, "1.0.0").pop().unwrap().text
        };
        let text = page(&[planted_bug(&[Observed::Violated]), sound.clone()]);
        let row = text.split("<tbody><tr>").nth(1).unwrap().split("</tr>").next().unwrap();
        assert!(row.contains("✔ caught"), "{row}");
        let counts = row.split("<td class=\"n\">").skip(1);
        let counts: Vec<_> = counts.map(|cell| cell.split('<').next().unwrap()).collect();
        assert_eq!(counts, ["1", "0", "1", "0", "0"], "runs, passed, caught, failed, inconclusive");
        assert!(text.contains("2 runs of 2 scenarios: 1 passed, 1 caught a planted bug, 0 failed"));
        assert!(!page(&[sound.clone(), sound.clone()]).contains("Caught"));
        assert!(page(&[planted_bug(&[Observed::Violated])]).contains(": caught</title>"));
        let heading = |summary| page(&[summary]).split("<h1>").nth(1).unwrap().to_owned();
        assert!(heading(planted_bug(&[Observed::Violated])).contains("✔ caught</span> · "));
        let missed = heading(planted_bug(&[Observed::Held]));
        assert!(missed.contains(": 1 failed; ") && !missed.contains("? inconclusive"), "{missed}");
        assert!(heading(sound).contains("✔ passed</span> · "));
    }
}
