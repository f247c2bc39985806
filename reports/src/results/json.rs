//! Writes the results of `run` as one JSON document. Each run is written as soon as it ends, so none is kept in memory.
//! The summaries of the scenarios at the end are enough to make all other reports again.
//!
//! The document depends only on scenarios, seeds and version. It contains no times and no number of threads.

use crate::RunRecord;
use crate::results::summary::ScenarioSummary;
use interregnum_sim::outcome::verdict::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;
use std::io::{self, Write};

/// The version of the document format. New fields do not change it. A reader that lacks a field must assume that
/// another version wrote the document.
pub(crate) const FORMAT_VERSION: u32 = 1;

/// A document that is being written.
#[derive(Debug)]
pub struct RunDocument<W: Write> {
    writer: W,
    has_runs: bool,
}

impl<W: Write> RunDocument<W> {
    /// Begins a document. `program_version` is stored as `of`.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn begin(mut writer: W, program_version: &str) -> io::Result<Self> {
        let of = Value::from(program_version);
        write!(
            writer,
            "{{\"version\":{FORMAT_VERSION},\"command\":\"run\",\"of\":{of},\"runs\":["
        )?;
        Ok(Self { writer, has_runs: false })
    }

    /// Continues a document that was begun with this writer. `has_runs` is true if it already contains a run.
    pub const fn resume(writer: W, has_runs: bool) -> Self {
        Self { writer, has_runs }
    }

    /// Returns the writer, which has the document so far.
    #[doc(hidden)]
    pub const fn writer(&mut self) -> &mut W {
        &mut self.writer
    }

    /// Writes a run.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn write_run(&mut self, record: &RunRecord<'_>) -> io::Result<()> {
        self.writer.write_all(if self.has_runs { b",\n" } else { b"\n" })?;
        self.has_runs = true;
        self.writer.write_all(&serde_json::to_vec(record)?)
    }

    /// Ends the document with the summaries of the scenarios and the verdict on all of them.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn end(mut self, results: &CommandResults<'_>) -> io::Result<W> {
        self.writer.write_all(b"\n],\"scenarios\":[")?;
        for (index, summary) in results.summaries.iter().enumerate() {
            self.writer.write_all(if index > 0 { b",\n" } else { b"\n" })?;
            let scenario = ScenarioEntry { verdict: summary.verdict(), summary };
            self.writer.write_all(&serde_json::to_vec(&scenario)?)?;
        }
        let interrupted = results.interrupted;
        let error = Value::from(results.error);
        let verdict = results.command_verdict();
        write!(self.writer, "\n],\"interrupted\":{interrupted},\"error\":{error},")?;
        writeln!(self.writer, "\"verdict\":\"{verdict}\"}}")?;
        self.writer.flush()?;
        Ok(self.writer)
    }
}

/// The results of a command at its end.
#[derive(Clone, Copy, Debug)]
pub struct CommandResults<'a> {
    /// The summaries of the scenarios.
    pub summaries: &'a [ScenarioSummary],
    /// True if the command was stopped before the last seed.
    pub interrupted: bool,
    /// An error of the simulator itself.
    pub error: Option<&'a str>,
    /// The reasons why the results prove less than they seem to, whatever the verdicts on the scenarios are.
    pub doubts: &'a [String],
}

impl<'a> CommandResults<'a> {
    /// Returns the results of a command that ended normally.
    #[must_use]
    pub const fn of(summaries: &'a [ScenarioSummary]) -> Self {
        Self { summaries, interrupted: false, error: None, doubts: &[] }
    }

    /// Returns the verdict on all scenarios, or None if nothing ran. An incomplete command did not pass.
    #[must_use]
    pub fn verdict(&self) -> Option<Verdict> {
        let verdicts = || self.summaries.iter().map(ScenarioSummary::verdict);
        let worst = verdicts().flatten().max()?;
        let is_complete = !self.interrupted
            && self.error.is_none()
            && self.doubts.is_empty()
            && verdicts().all(|verdict| verdict.is_some());
        Some(if is_complete { worst } else { worst.max(Verdict::Inconclusive) })
    }

    /// Returns the verdict in one word, or `error` if the simulator itself failed.
    pub(crate) fn command_verdict(&self) -> CommandVerdict {
        CommandVerdict::of(self.verdict(), self.error.is_some())
    }
}

/// The verdict on a whole command, in one word.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum CommandVerdict {
    Passed,
    Inconclusive,
    Failed,
    NothingRan,
    /// The simulator itself failed.
    Error,
}

impl CommandVerdict {
    pub(crate) const fn of(verdict: Option<Verdict>, is_broken: bool) -> Self {
        match verdict {
            _ if is_broken => Self::Error,
            None => Self::NothingRan,
            Some(Verdict::Passed) => Self::Passed,
            Some(Verdict::Inconclusive) => Self::Inconclusive,
            Some(Verdict::Failed) => Self::Failed,
        }
    }

    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Inconclusive => "inconclusive",
            Self::Failed => "failed",
            Self::NothingRan => "nothing ran",
            Self::Error => "error",
        }
    }
}

impl fmt::Display for CommandVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// A scenario with its summary. This is a struct, because the order of fields in a `serde_json` map depends on the
/// features that other crates enable.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ScenarioEntry<'s> {
    verdict: Option<Verdict>,
    #[serde(flatten)]
    summary: &'s ScenarioSummary,
}

/// A document that was read again. Its runs are skipped, because the summaries contain all data for reports.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct StoredRunResults {
    /// The version of the program that wrote the document.
    pub of: String,
    /// The summaries of the scenarios.
    pub scenarios: Vec<ScenarioSummary>,
    /// True if the command was stopped before the last seed.
    pub interrupted: bool,
    /// An error of the simulator itself.
    pub error: Option<String>,
}

impl StoredRunResults {
    /// Returns the results in the form from which reports are made.
    #[must_use]
    pub fn command_results(&self) -> CommandResults<'_> {
        let summaries = &self.scenarios;
        let error = self.error.as_deref();
        CommandResults { summaries, interrupted: self.interrupted, error, doubts: &[] }
    }
}
