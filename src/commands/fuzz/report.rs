//! Prints the results of a campaign, and writes the report.

use super::findings;
use super::journal::{self, Schedule};
use crate::args::ResultFormat;
use crate::exit::Exit;
use crate::io::Io;
use crate::output::lock::lock_folder;
use crate::output::report_folder::CAMPAIGN_RESULTS;
use crate::output::{github_summary, report_folder};
use interregnum_reports::fuzz::CampaignResults;
use interregnum_reports::terminal::Verbosity;
use interregnum_reports::{documents, github, junit, terminal};
use std::path::Path;

pub(super) fn report_results(
    state: &CampaignResults,
    schedule: &Schedule,
    out: &Path,
    format: ResultFormat,
    verbosity: Verbosity,
    io: &mut Io,
) -> Exit {
    let mut results = with_stored_runs(state, out);
    results.list_seeds_of_parts();
    let chaos_scenarios = schedule.chaos_scenarios.as_deref();
    let course = &schedule.course;
    let json = results.document(chaos_scenarios, course).unwrap_or_default();
    let documents = documents::of_campaign(&results, course, &state.of);
    match report_folder::write_report(out, CAMPAIGN_RESULTS, &json, documents, io) {
        Ok(_) if verbosity == Verbosity::Quiet => {}
        Ok(page) => io.print_report_path(&page),
        Err(error) if results.stopped.is_empty() => io.fail(Exit::Usage, &error),
        // If the disk is full, the report may fail, too. That is not bad usage.
        Err(error) => io.fail(Exit::Inconclusive, &error),
    }
    let doubts = results.doubts();
    let version = &state.of;
    let scenarios = results.command_results(&doubts);
    match format {
        ResultFormat::Human => {
            io.print(&terminal::campaign(io.style(), &results, course, out, verbosity))
        }
        ResultFormat::Json => io.print(&json),
        ResultFormat::Junit => io.print(&junit::of_run(&scenarios, version).unwrap_or_default()),
        ResultFormat::Github => {
            let campaign = Some((&results, course));
            let summary =
                |max_bytes| github::summary(&scenarios, campaign, None, version, max_bytes);
            let heading = github::heading("fuzz", scenarios.verdict(), scenarios.error.is_some());
            github_summary::publish(io, &heading, summary, &github::annotations(&scenarios));
        }
    }
    if results.interrupted {
        let reason = results.stopped.first().map_or("interrupted", String::as_str);
        let advice = "the results so far are kept, and --resume continues from there";
        io.fail(Exit::INTERRUPTED, &format!("{reason}; {advice}"));
    }
    let Some(error) = &results.error else { return Exit::of_verdict(results.verdict()) };
    io.print_error_lines(&error.lines().collect::<Vec<_>>());
    Exit::Internal
}

fn with_stored_runs(state: &CampaignResults, out: &Path) -> CampaignResults {
    let mut results = state.clone();
    for finding in &state.findings {
        let scenario = finding.seeds.first().map(|run| run.scenario);
        let summary = scenario.and_then(|scenario| results.scenarios.get_mut(scenario));
        let folder = findings::folder_of(out, &finding.id);
        if let (Some(finding_file), Some(summary)) = (findings::read_finding(&folder), summary) {
            summary.kept.push(finding_file.run);
            summary.add_explanations(findings::read_explanation(&folder));
        }
    }
    results
}

/// Withdraws the report of a campaign's folder, and keeps its journal from passing until a command has ended there.
pub(crate) fn withdraw_campaign(out: &Path, io: &mut Io) -> Result<(), String> {
    report_folder::withdraw_report(out, io)?;
    let _lock = lock_folder(out)?;
    journal::withdraw(out)
}

/// Returns true if `report`, and not `fuzz`, has written the journal in this folder.
pub(crate) fn is_merged_report(folder: &Path) -> bool {
    let state = journal::read(folder).ok().and_then(|content| content.state);
    state.is_some_and(|(results, schedule)| schedule.is_of_report(&results))
}
