//! Creates the files of a report from stored results alone. So a report is the same whether it is written after a run
//! or later from the stored JSON.

use super::{github, html, size_limits};
use crate::audit::AuditResults;
use crate::explanation::Explanation;
use crate::formats::report_file::trace_files;
use crate::fuzz::{CampaignResults, Course, FindingFile};
use crate::html::{ShownRun, finding_page};
use crate::json::{CommandResults, FORMAT_VERSION};
use crate::tables::baseline::Baseline;
use serde::Serialize;
use std::io;

pub use crate::formats::report_file::ReportFile;

/// Returns the files for the results of `run`. `index.html` comes last.
///
/// With a baseline, the page and the summary begin with the changes since then.
///
/// # Errors
/// Returns an error of the XML serializer.
pub fn of_run(
    results: &CommandResults<'_>,
    baseline: Option<&Baseline>,
    version: &str,
) -> io::Result<Vec<ReportFile>> {
    of_scenarios(results, None, baseline, version)
}

/// Returns the files for a campaign. `index.html` comes last.
///
/// # Errors
/// Returns an error of the XML serializer.
pub fn of_campaign(
    campaign: &CampaignResults,
    course: &Course,
    version: &str,
) -> io::Result<Vec<ReportFile>> {
    let doubts = campaign.doubts();
    of_scenarios(&campaign.command_results(&doubts), Some((campaign, course)), None, version)
}

fn of_scenarios(
    results: &CommandResults<'_>,
    campaign: Option<(&CampaignResults, &Course)>,
    baseline: Option<&Baseline>,
    version: &str,
) -> io::Result<Vec<ReportFile>> {
    let summaries = size_limits::limit_summaries(results.summaries);
    let results = CommandResults { summaries: &summaries, ..*results };
    let mut files = vec![
        #[cfg(feature = "command")]
        ReportFile::new("junit.xml", super::junit::of_run(&results, version)?),
        ReportFile::new(
            "summary.md",
            github::summary(&results, campaign, baseline, version, github::MAX_SUMMARY_BYTES),
        ),
    ];
    files.extend(html::of_run(&results, campaign, baseline, version));
    Ok(files)
}

/// Returns the files for an audit. `index.html` comes last.
///
/// # Errors
/// Returns an error of the XML serializer.
pub fn of_audit(audit: &AuditResults) -> io::Result<Vec<ReportFile>> {
    let audit = &size_limits::limit_audit(audit);
    let mut files = vec![
        #[cfg(feature = "command")]
        ReportFile::new("junit.xml", super::junit::of_audit(audit)?),
        ReportFile::new("summary.md", github::audit_summary(audit, github::MAX_SUMMARY_BYTES)),
    ];
    files.extend(html::of_audit(audit));
    Ok(files)
}

impl FindingFile {
    /// Returns the files that explain the finding. Their folder is two levels below the report. `finding.json` gets the field `explanation`.
    ///
    /// # Errors
    /// Returns an error of the JSON serializer.
    pub fn documents(
        &self,
        explanation: Option<&Explanation>,
        version: &str,
    ) -> serde_json::Result<Vec<ReportFile>> {
        let document = FindingDocument {
            version: FORMAT_VERSION,
            command: "fuzz",
            finding: self,
            explanation,
        };
        let shown = ShownRun::new(&self.run, explanation);
        let mut files =
            vec![ReportFile::new("finding.json", serde_json::to_string(&document)? + "\n")];
        files.extend(trace_files("run", shown.explained()));
        files.push(ReportFile::new("index.html", finding_page(&self.case, shown, version)));
        Ok(files)
    }
}

/// The JSON document for a finding.
#[derive(Serialize)]
struct FindingDocument<'f> {
    version: u32,
    command: &'f str,
    #[serde(flatten)]
    finding: &'f FindingFile,
    #[serde(skip_serializing_if = "Option::is_none")]
    explanation: Option<&'f Explanation>,
}
