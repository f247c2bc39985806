//! A file of a report, and the files with the traces of a run.

use crate::KeptRun;
use crate::export::chrome::chrome_trace;
use crate::export::shiviz::shiviz_log;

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
