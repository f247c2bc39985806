//! The former names of methods.

use crate::audit::{AuditResults, AuditedBug};
use crate::export::chrome::ChromeTrace;
use crate::export::shiviz::ShivizLog;
use crate::fuzz::CampaignResults;
use crate::json::{CommandResults, RunDocument, StoredRunResults};
use crate::terminal::TerminalStyle;
use crate::{KeptRun, PropertySum, RunRecord, ScenarioInfo, ScenarioSummary, ShrunkScenario};
use interregnum_sim::campaign::fuzz::Shard;
use interregnum_sim::campaign::recording::FailureRecording;
use interregnum_sim::campaign::signature::Signature;
use interregnum_sim::check::PropertyKind;
use interregnum_sim::run::outcome::TraceLine;
use std::collections::BTreeMap;
use std::io::{self, Write};

impl TerminalStyle {
    /// The former name of [`Self::printable`].
    #[doc(hidden)]
    #[deprecated = "renamed to `printable`"]
    #[must_use]
    pub fn text(self, text: &str) -> String {
        self.printable(text)
    }
}

impl KeptRun {
    /// The former name of [`Self::failure_name`].
    #[doc(hidden)]
    #[deprecated = "renamed to `failure_name`"]
    #[must_use]
    pub fn by(&self) -> &str {
        self.failure_name()
    }
}

impl ScenarioInfo {
    /// The former name of [`Self::with_notation`].
    #[doc(hidden)]
    #[deprecated = "renamed to `with_notation`"]
    #[must_use]
    pub fn noted(self, notation: &[(&str, &str)]) -> Self {
        self.with_notation(notation)
    }
}

impl ScenarioSummary {
    /// The former name of [`Self::describe_seeds`].
    #[doc(hidden)]
    #[deprecated = "renamed to `describe_seeds`"]
    #[must_use]
    pub fn seeds_run(&self) -> String {
        self.describe_seeds()
    }

    /// The former name of [`Self::add_run`].
    #[doc(hidden)]
    #[deprecated = "renamed to `add_run`"]
    pub fn add(&mut self, record: &RunRecord<'_>) {
        self.add_run(record);
    }

    /// The former name of [`Self::add_campaign_run`].
    #[doc(hidden)]
    #[deprecated = "renamed to `add_campaign_run`"]
    pub fn count(&mut self, record: &RunRecord<'_>) {
        self.add_campaign_run(record);
    }

    /// The former name of [`Self::runs_to_explain`].
    #[doc(hidden)]
    #[deprecated = "renamed to `runs_to_explain`"]
    pub fn telling(&self) -> impl Iterator<Item = &KeptRun> {
        self.runs_to_explain()
    }

    /// The former name of [`Self::runs_to_record`].
    #[doc(hidden)]
    #[deprecated = "renamed to `runs_to_record`"]
    pub fn to_record(&mut self) -> Vec<&mut KeptRun> {
        self.runs_to_record()
    }

    /// The former name of [`Self::properties_of_kind`].
    #[doc(hidden)]
    #[deprecated = "renamed to `properties_of_kind`"]
    pub fn of_kind(&self, kind: PropertyKind) -> impl Iterator<Item = &PropertySum> {
        self.properties_of_kind(kind)
    }
}

impl AuditedBug {
    /// The former name of [`Self::add_recording`].
    #[doc(hidden)]
    #[deprecated = "renamed to `add_recording`"]
    pub fn record(&mut self, recording: Option<FailureRecording>, shrunk: Option<ShrunkScenario>) {
        self.add_recording(recording, shrunk);
    }

    /// The former name of [`Self::result_id`].
    #[doc(hidden)]
    #[deprecated = "renamed to `result_id`"]
    #[must_use]
    pub const fn word(&self) -> &'static str {
        self.result_id()
    }

    /// The former name of [`Self::result_text`].
    #[doc(hidden)]
    #[deprecated = "renamed to `result_text`"]
    #[must_use]
    pub fn told(&self) -> String {
        self.result_text()
    }

    /// The former name of [`Self::caught_by`].
    #[doc(hidden)]
    #[deprecated = "renamed to `caught_by`"]
    #[must_use]
    pub fn by(&self) -> Option<&str> {
        self.caught_by()
    }

    /// The former name of [`Self::failed_twin_run`].
    #[doc(hidden)]
    #[deprecated = "renamed to `failed_twin_run`"]
    #[must_use]
    pub fn twin_failed(&self) -> Option<&KeptRun> {
        self.failed_twin_run()
    }
}

impl AuditResults {
    /// The former name of [`Self::result_counts`].
    #[doc(hidden)]
    #[deprecated = "renamed to `result_counts`"]
    #[must_use]
    pub fn summary(&self) -> BTreeMap<&'static str, u64> {
        self.result_counts()
    }
}

impl StoredRunResults {
    /// The former name of [`Self::command_results`].
    #[doc(hidden)]
    #[deprecated = "renamed to `command_results`"]
    #[must_use]
    pub fn end(&self) -> CommandResults<'_> {
        self.command_results()
    }
}

impl CampaignResults {
    /// The former name of [`Self::add_run`].
    #[doc(hidden)]
    #[deprecated = "renamed to `add_run`"]
    pub fn count(&mut self, scenario: usize, verified: bool, record: &RunRecord<'_>) {
        self.add_run(scenario, verified, record);
    }

    /// The former name of [`Self::add_failing_run`].
    #[doc(hidden)]
    #[deprecated = "renamed to `add_failing_run`"]
    pub fn found(
        &mut self,
        scenario: usize,
        signature: Signature,
        record: &RunRecord<'_>,
    ) -> Option<usize> {
        self.add_failing_run(scenario, signature, record)
    }

    /// The former name of [`Self::remove_known_scenario`].
    #[doc(hidden)]
    #[deprecated = "renamed to `remove_known_scenario`"]
    pub fn forget(&mut self, number: usize) {
        self.remove_known_scenario(number);
    }

    /// The former name of [`Self::known_findings`].
    #[doc(hidden)]
    #[deprecated = "renamed to `known_findings`"]
    pub fn known(&self) -> impl Iterator<Item = &ScenarioSummary> {
        self.known_findings()
    }

    /// The former name of [`Self::fixed_findings`].
    #[doc(hidden)]
    #[deprecated = "renamed to `fixed_findings`"]
    pub fn mended(&self) -> impl Iterator<Item = &ScenarioSummary> {
        self.fixed_findings()
    }

    /// The former name of [`Self::missing_parts`].
    #[doc(hidden)]
    #[deprecated = "renamed to `missing_parts`"]
    #[must_use]
    pub fn missing(&self) -> Vec<Shard> {
        self.missing_parts()
    }

    /// The former name of [`Self::record_early_end`].
    #[doc(hidden)]
    #[deprecated = "renamed to `record_early_end`"]
    pub fn stop(&mut self, why: &str) {
        self.record_early_end(why);
    }

    /// The former name of [`Self::describe_planted_bugs`].
    #[doc(hidden)]
    #[deprecated = "renamed to `describe_planted_bugs`"]
    pub fn planted(&self) -> impl Iterator<Item = String> {
        self.describe_planted_bugs()
    }

    /// The former name of [`Self::command_results`].
    #[doc(hidden)]
    #[deprecated = "renamed to `command_results`"]
    #[must_use]
    pub fn end<'a>(&'a self, doubts: &'a [String]) -> CommandResults<'a> {
        self.command_results(doubts)
    }
}

impl<W: Write> RunDocument<W> {
    /// The former name of [`Self::write_run`].
    ///
    /// # Errors
    /// Returns an error if writing fails.
    #[doc(hidden)]
    #[deprecated = "renamed to `write_run`"]
    pub fn run(&mut self, record: &RunRecord<'_>) -> io::Result<()> {
        self.write_run(record)
    }
}

impl ChromeTrace {
    /// The former name of [`Self::write_line`].
    ///
    /// # Errors
    /// Returns an error if writing fails.
    #[doc(hidden)]
    #[deprecated = "renamed to `write_line`"]
    pub fn line(&mut self, writer: &mut dyn Write, line: &TraceLine) -> io::Result<()> {
        self.write_line(writer, line)
    }
}

impl ShivizLog {
    /// The former name of [`Self::write_line`].
    ///
    /// # Errors
    /// Returns an error if writing fails.
    #[doc(hidden)]
    #[deprecated = "renamed to `write_line`"]
    pub fn line(&mut self, writer: &mut dyn Write, line: &TraceLine) -> io::Result<()> {
        self.write_line(writer, line)
    }
}
