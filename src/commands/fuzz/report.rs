//! Prints the results of a campaign, and writes the report.

use super::findings;
use super::journal::Schedule;
use crate::Program;
use crate::args::ResultFormat;
use crate::exit::Exit;
use crate::io::Io;
use crate::output::{github_summary, report_folder};
use interregnum_reports::fuzz::{CampaignResults, Course};
use interregnum_reports::terminal::Verbosity;
use interregnum_reports::{documents, github, junit, terminal};
use std::path::Path;

/// The place and the format of the results.
pub(super) struct ReportOptions<'s> {
    pub(super) out: &'s Path,
    pub(super) format: ResultFormat,
    pub(super) verbosity: Verbosity,
}

/// Prints and stores the results of a campaign.
pub(super) fn report_results(
    program: &Program,
    state: &CampaignResults,
    schedule: &Schedule,
    options: &ReportOptions<'_>,
    io: &mut Io,
) -> Exit {
    let results = with_stored_runs(state, options.out);
    let (chaos_scenarios, campaign) =
        (schedule.chaos_scenarios.as_deref(), (&results, &schedule.course));
    let json =
        results.document_with_course(chaos_scenarios, Some(&schedule.course)).unwrap_or_default();
    let documents = documents::of_campaign(campaign, &program.version);
    match report_folder::write_report(options.out, ("fuzz.json", &json), documents, &[], io) {
        Ok(_) if options.verbosity == Verbosity::Quiet => {}
        Ok(page) => io.print_report_path(&page),
        Err(error) if results.stopped.is_empty() => io.fail(Exit::Usage, &error),
        // If the disk is full, the report may fail, too. That is not bad usage.
        Err(error) => io.fail(Exit::Inconclusive, &error),
    }
    print_results(program, campaign, &json, options, io);
    if results.interrupted {
        let reason = results.stopped.first().map_or("interrupted", String::as_str);
        let advice = "the results so far are kept, and --resume continues from there";
        io.fail(Exit::INTERRUPTED, &format!("{reason}; {advice}"));
    }
    let Some(error) = &results.error else { return Exit::of_verdict(results.verdict()) };
    io.print_error_lines(&error.lines().collect::<Vec<_>>());
    Exit::Internal
}

/// Returns the results with the stored runs of the findings.
fn with_stored_runs(state: &CampaignResults, out: &Path) -> CampaignResults {
    let mut results = state.clone();
    for finding in &state.findings {
        let scenario = finding.seeds.first().map(|run| run.scenario);
        let summary = scenario.and_then(|scenario| results.scenarios.get_mut(scenario));
        if let (Some(finding_file), Some(summary)) =
            (findings::read_finding(out, &finding.id), summary)
        {
            summary.kept.push(finding_file.run);
            summary.add_explanations(findings::read_explanation(out, &finding.id));
        }
    }
    results
}

/// Prints the results in the chosen format.
fn print_results(
    program: &Program,
    campaign @ (results, _): (&CampaignResults, &Course),
    json: &str,
    options: &ReportOptions<'_>,
    io: &mut Io,
) {
    let (doubts, version) = (results.doubts(), &program.version);
    let command_results = results.command_results(&doubts);
    let text = match options.format {
        ResultFormat::Human => {
            terminal::campaign(io.style(), campaign, options.out, options.verbosity)
        }
        ResultFormat::Json => json.to_owned(),
        ResultFormat::Junit => junit::of_run(&command_results, version).unwrap_or_default(),
        ResultFormat::Github => {
            let summary =
                |remaining_bytes| github::campaign_summary(campaign, version, remaining_bytes);
            return github_summary::publish(io, summary, &github::annotations(&command_results));
        }
    };
    io.print(&text);
}
