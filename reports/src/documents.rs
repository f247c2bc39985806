//! Creates the files of a report from stored results alone. So a report is the same whether it is written after a run
//! or later from the stored JSON.

use crate::audit::AuditResults;
use crate::export::chrome::chrome_trace;
use crate::export::shiviz::shiviz_log;
use crate::fuzz::{CampaignResults, Course};
use crate::json::CommandResults;
use crate::{KeptRun, github, html, junit, size_limits};
use std::io;

/// A file of a report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportFile {
    /// The path of the file in the report's folder, with `/` as separator.
    pub path: String,
    /// The content of the file.
    pub text: String,
}

impl ReportFile {
    pub(crate) fn new(path: impl Into<String>, text: String) -> Self {
        Self { path: path.into(), text }
    }
}

/// Returns the files for the results of `run`. `index.html` comes last.
///
/// # Errors
/// Never fails, because all content can be written.
pub fn of_run(results: &CommandResults<'_>, version: &str) -> io::Result<Vec<ReportFile>> {
    of_scenarios(results, None, version)
}

/// Returns the files for a campaign. `index.html` comes last.
///
/// # Errors
/// Never fails, because all content can be written.
pub fn of_fuzz(campaign: &CampaignResults, version: &str) -> io::Result<Vec<ReportFile>> {
    of_campaign((campaign, &Course::default()), version)
}

/// Like [`of_fuzz`], with the course of the campaign.
///
/// # Errors
/// Fails only if the XML of JUnit cannot be made.
pub fn of_campaign(
    (campaign, course): (&CampaignResults, &Course),
    version: &str,
) -> io::Result<Vec<ReportFile>> {
    of_scenarios(&campaign.command_results(&campaign.doubts()), Some((campaign, course)), version)
}

fn of_scenarios(
    results: &CommandResults<'_>,
    campaign: Option<(&CampaignResults, &Course)>,
    version: &str,
) -> io::Result<Vec<ReportFile>> {
    let summaries = size_limits::limit_summaries(results.summaries);
    let results = CommandResults { summaries: &summaries, ..*results };
    let mut files = vec![
        ReportFile::new("junit.xml", junit::of_run(&results, version)?),
        ReportFile::new(
            "summary.md",
            github::summary_of(&results, campaign, version, github::MAX_SUMMARY_BYTES),
        ),
    ];
    files.extend(html::of_run(&results, campaign, version));
    Ok(files)
}

/// Returns the files for an audit. `index.html` comes last.
///
/// # Errors
/// Never fails, because all content can be written.
pub fn of_audit(audit: &AuditResults) -> io::Result<Vec<ReportFile>> {
    let audit = &size_limits::limit_audit(audit);
    let mut files = vec![
        ReportFile::new("junit.xml", junit::of_audit(audit)?),
        ReportFile::new("summary.md", github::audit_summary(audit, github::MAX_SUMMARY_BYTES)),
    ];
    for row in &audit.rows {
        for (run, suffix) in [(row.failed.as_ref(), ""), (row.failed_twin_run(), "-sound")] {
            let name = html::bug_file_name(&row.bug.id, suffix);
            files.extend(run.into_iter().flat_map(|run| trace_files(&name, run)));
        }
    }
    files.extend(html::of_audit(audit));
    Ok(files)
}

/// Returns the traces of a recorded run in the formats of other tools.
pub(crate) fn trace_files(name: &str, run: &KeptRun) -> Vec<ReportFile> {
    let Some(recording) = &run.recording else { return Vec::new() };
    vec![
        ReportFile::new(
            format!("traces/{name}.trace.json"),
            chrome_trace(&recording.lines, &run.outcome),
        ),
        ReportFile::new(format!("traces/{name}.shiviz.log"), shiviz_log(&recording.lines)),
    ]
}

pub use crate::compat::documents::*;
