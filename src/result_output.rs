//! The results of `run`: on standard output, in a folder, or both.

use crate::args::ResultFormat;
use crate::files::{plain_io_error, temporary_file};
use crate::github_summary;
use crate::io::Io;
use crate::report_files::{create_folder, write_error};
use crate::report_folder::{self, FileEntry};
use interregnum_reports::json::{CommandResults, RunDocument};
use interregnum_reports::{RunRecord, documents, github, junit};
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// A report folder that is being written. Each file gets its name when it is complete.
pub(crate) struct ReportFolder {
    folder: PathBuf,
    results: RunDocument<BufWriter<NamedTempFile>>,
}

impl ReportFolder {
    /// Starts the report in `folder`, and creates the folder if necessary.
    pub(crate) fn begin(folder: &Path, version: &str) -> Result<Self, String> {
        create_folder(folder)?;
        let with_path = |error: io::Error| write_error(folder, &error);
        let file = BufWriter::new(temporary_file(folder).map_err(with_path)?);
        let results = RunDocument::begin(file, version).map_err(with_path)?;
        Ok(Self { folder: folder.to_owned(), results })
    }

    /// Adds a run.
    pub(crate) fn add_run(&mut self, record: &RunRecord<'_>) -> Result<(), String> {
        self.results.write_run(record).map_err(|error| write_error(&self.folder, &error))
    }

    /// Completes the files. Returns the path of the page.
    fn end(
        self,
        command_results: &CommandResults<'_>,
        version: &str,
        stored: &[FileEntry],
        io: &mut Io,
    ) -> Result<PathBuf, String> {
        const FILE_NAME: &str = "results.json";
        let path = self.folder.join(FILE_NAME);
        let with_path = |error: io::Error| write_error(&path, &error);
        let results = self.results.end(command_results).map_err(with_path)?.into_inner();
        let results = results.map_err(|error| with_path(error.into_error()))?;
        let documents = documents::of_run(command_results, version).map_err(with_path)?;
        let results = Some((results, FILE_NAME));
        let written = report_folder::replace_report(&self.folder, results, &documents, stored, io)?;
        Ok(report_folder::main_page(&self.folder, &written))
    }
}

/// All places that receive results.
pub(crate) struct ResultOutput<'io> {
    pub(crate) io: &'io mut Io,
    format: ResultFormat,
    has_runs: bool,
    folder: Option<ReportFolder>,
    version: String,
    /// The reason why the folder could not be written, if that happened.
    pub(crate) output_error: Option<String>,
}

impl<'io> ResultOutput<'io> {
    /// Sends results to `folder`, if there is one, and to standard output in this format.
    pub(crate) fn begin(
        io: &'io mut Io,
        format: ResultFormat,
        folder: Option<ReportFolder>,
        version: &str,
    ) -> io::Result<Self> {
        if format == ResultFormat::Json {
            RunDocument::begin(&mut *io, version)?;
        }
        Ok(Self {
            io,
            format,
            has_runs: false,
            folder,
            version: version.to_owned(),
            output_error: None,
        })
    }

    /// Adds a run.
    pub(crate) fn add_run(&mut self, record: &RunRecord<'_>) {
        if self.format == ResultFormat::Json {
            // `Io` remembers failures of its stream.
            let _ = RunDocument::resume(&mut *self.io, self.has_runs).write_run(record);
            self.has_runs = true;
        }
        if let Some(folder) = &mut self.folder
            && let Err(error) = folder.add_run(record)
        {
            self.folder = None;
            self.output_error.get_or_insert(error);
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

    /// Completes all documents. `stored` lists the files that were already written to the folder. Returns the path of
    /// the folder's page.
    pub(crate) fn end(
        &mut self,
        command_results: &CommandResults<'_>,
        stored: &[FileEntry],
    ) -> Option<PathBuf> {
        match self.format {
            ResultFormat::Human => {}
            ResultFormat::Json => {
                let _ = RunDocument::resume(&mut *self.io, self.has_runs).end(command_results);
            }
            ResultFormat::Junit => match junit::of_run(command_results, &self.version) {
                Ok(text) => self.io.print(&text),
                Err(error) => {
                    self.output_error.get_or_insert(format!(
                        "cannot make JUnit XML: {}",
                        plain_io_error(&error)
                    ));
                }
            },
            ResultFormat::Github => {
                let summary = |remaining_bytes| {
                    github::summary(command_results, &self.version, remaining_bytes)
                };
                if let Err(error) =
                    github_summary::publish(self.io, summary, &github::annotations(command_results))
                {
                    self.output_error.get_or_insert(error);
                }
            }
        }
        match self.folder.take()?.end(command_results, &self.version, stored, self.io) {
            Ok(page) => Some(page),
            Err(error) => {
                self.output_error.get_or_insert(error);
                None
            }
        }
    }
}
