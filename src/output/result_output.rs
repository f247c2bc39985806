//! The results of `run` and `judge`: on standard output, in a folder, or both.

use super::github_summary;
use super::report_folder::{self, RUN_RESULTS};
use crate::args::ResultFormat;
use crate::files::{temporary_file, write_error};
use crate::io::Io;
use interregnum_reports::json::{CommandResults, RunDocument};
use interregnum_reports::{Baseline, RunRecord, documents, github, junit};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// A report folder that is being written. Each file gets its name when it is complete.
struct PendingReport {
    folder: PathBuf,
    results: RunDocument<BufWriter<NamedTempFile>>,
}

impl PendingReport {
    /// Starts the report in `folder`.
    fn begin(folder: &Path, version: &str) -> Result<Self, String> {
        let with_path = |error: io::Error| write_error(folder, &error);
        let file = BufWriter::new(temporary_file(folder).map_err(with_path)?);
        let results = RunDocument::begin(file, version).map_err(with_path)?;
        Ok(Self { folder: folder.to_owned(), results })
    }

    /// Returns a second report with the same runs so far.
    fn copy(&mut self) -> io::Result<Self> {
        let mut file = BufWriter::new(temporary_file(&self.folder)?);
        let original = self.results.writer();
        original.flush()?;
        io::copy(&mut original.get_ref().reopen()?, &mut file)?;
        Ok(Self { folder: self.folder.clone(), results: RunDocument::resume(file, true) })
    }

    /// Completes the files. Returns the path of the page.
    fn end(
        self,
        results: &CommandResults<'_>,
        baseline: Option<&Baseline>,
        version: &str,
        io: &mut Io,
    ) -> Result<PathBuf, String> {
        let path = self.folder.join(RUN_RESULTS);
        let with_path = |error: io::Error| write_error(&path, &error);
        let file = self.results.end(results).map_err(with_path)?.into_inner();
        let file = file.map_err(|error| with_path(error.into_error()))?;
        let documents = documents::of_run(results, baseline, version).map_err(with_path)?;
        let file = Some((file, RUN_RESULTS));
        report_folder::replace_report(&self.folder, file, &documents, io)?;
        Ok(report_folder::main_page(&self.folder))
    }
}

/// All places that receive results.
pub(crate) struct ResultOutput<'io> {
    pub(crate) io: &'io mut Io,
    format: ResultFormat,
    has_runs: bool,
    folder: Option<PendingReport>,
    version: &'io str,
    pub(crate) baseline: Option<Baseline>,
    /// The reason why the folder could not be written, if that happened.
    pub(crate) output_error: Option<String>,
}

impl<'io> ResultOutput<'io> {
    /// Sends results to the folder `out`, if there is one, and to standard output in this format. The caller has locked
    /// the folder.
    pub(crate) fn begin(
        io: &'io mut Io,
        format: ResultFormat,
        out: Option<&Path>,
        version: &'io str,
    ) -> Result<Self, String> {
        let folder = out.map(|out| PendingReport::begin(out, version)).transpose()?;
        if format == ResultFormat::Json {
            // `Io` remembers failures of its stream.
            let _ = RunDocument::begin(&mut *io, version);
        }
        Ok(Self {
            io,
            format,
            has_runs: false,
            folder,
            version,
            baseline: None,
            output_error: None,
        })
    }

    pub(crate) fn add_run(&mut self, record: &RunRecord<'_>) {
        if self.format == ResultFormat::Json {
            let _ = RunDocument::resume(&mut *self.io, self.has_runs).write_run(record);
            self.has_runs = true;
        }
        if let Some(report) = &mut self.folder
            && let Err(error) = report.results.write_run(record)
        {
            self.output_error = Some(write_error(&report.folder, &error));
            self.folder = None;
        }
    }

    /// Returns true if no output is left: standard output can no longer be written, and there is no folder.
    pub(crate) fn has_no_output(&self) -> bool {
        self.io.is_stdout_unusable() && self.folder.is_none()
    }

    /// Prints text, if the format is for people.
    pub(crate) fn print_text(&mut self, text: &str) {
        if self.format == ResultFormat::Human {
            self.io.print(text);
        }
    }

    /// Writes the report as it is so far, and returns the path of its page. An error is left to the final report.
    pub(crate) fn write_draft(&mut self, results: &CommandResults<'_>) -> Option<PathBuf> {
        self.folder
            .as_mut()?
            .copy()
            .ok()?
            .end(results, self.baseline.as_ref(), self.version, self.io)
            .ok()
    }

    /// Completes all documents. Returns the path of the folder's page.
    pub(crate) fn end(&mut self, results: &CommandResults<'_>) -> Option<PathBuf> {
        match self.format {
            ResultFormat::Human => {}
            ResultFormat::Json => {
                let _ = RunDocument::resume(&mut *self.io, self.has_runs).end(results);
            }
            ResultFormat::Junit => {
                self.io.print(&junit::of_run(results, self.version).unwrap_or_default())
            }
            ResultFormat::Github => {
                let summary = |max_bytes| {
                    github::summary(results, None, self.baseline.as_ref(), self.version, max_bytes)
                };
                let heading = github::heading("run", results.verdict(), results.error.is_some());
                github_summary::publish(self.io, &heading, summary, &github::annotations(results));
            }
        }
        let page = self.folder.take()?.end(results, self.baseline.as_ref(), self.version, self.io);
        page.map_err(|error| self.output_error = Some(error)).ok()
    }
}
