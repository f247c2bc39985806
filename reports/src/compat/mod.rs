//! The former names of items. Programs may still use them.
//!
//! Each module here has the former names of one public module, which exports them again.

mod methods;

/// Names at the root of the crate.
pub(crate) mod root {
    use crate::{
        KeptRun, RunLine, RunRecord, ScenarioInfo, ScenarioSummary, ShrunkScenario, format_count,
        format_number, format_time, printable,
    };

    /// The former name of [`KeptRun`].
    #[doc(hidden)]
    #[deprecated = "renamed to `KeptRun`"]
    pub type Kept = KeptRun;

    /// The former name of [`ScenarioInfo`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ScenarioInfo`"]
    pub type Case = ScenarioInfo;

    /// The former name of [`RunRecord`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RunRecord`"]
    pub type Record<'a> = RunRecord<'a>;

    /// The former name of [`ScenarioSummary`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ScenarioSummary`"]
    pub type Summary = ScenarioSummary;

    /// The former name of [`ShrunkScenario`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ShrunkScenario`"]
    pub type Reduction = ShrunkScenario;

    /// The former name of [`RunLine`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RunLine`"]
    pub type Line = RunLine;

    /// The former name of [`format_number`].
    #[doc(hidden)]
    #[deprecated = "renamed to `format_number`"]
    #[must_use]
    pub fn number(value: u64) -> String {
        format_number(value)
    }

    /// The former name of [`format_time`].
    #[doc(hidden)]
    #[deprecated = "renamed to `format_time`"]
    #[must_use]
    pub fn span(nanos: u64) -> String {
        format_time(nanos)
    }

    /// The former name of [`printable`].
    #[doc(hidden)]
    #[deprecated = "renamed to `printable`"]
    #[must_use]
    pub fn harmless(c: char) -> char {
        printable(c)
    }

    /// The former name of [`format_count`].
    #[doc(hidden)]
    #[deprecated = "renamed to `format_count`"]
    #[must_use]
    pub fn counted(count: u64, one: &str) -> String {
        format_count(count, one)
    }
}

pub(crate) mod audit {
    use crate::audit::{AuditResults, AuditedBug, BugDescription, ExemptBug, SoundTwin};

    /// The former name of [`AuditedBug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `AuditedBug`"]
    pub type Audited = AuditedBug;

    /// The former name of [`BugDescription`].
    #[doc(hidden)]
    #[deprecated = "renamed to `BugDescription`"]
    pub type Bug = BugDescription;

    /// The former name of [`SoundTwin`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SoundTwin`"]
    pub type Twin = SoundTwin;

    /// The former name of [`ExemptBug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ExemptBug`"]
    pub type Spared = ExemptBug;

    /// The former name of [`AuditResults`].
    #[doc(hidden)]
    #[deprecated = "renamed to `AuditResults`"]
    pub type Audit = AuditResults;
}

pub(crate) mod compare {
    use crate::compare::{ComparisonResults, ComparisonRow, FailureReport};

    /// The former name of [`ComparisonRow`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ComparisonRow`"]
    pub type Row = ComparisonRow;

    /// The former name of [`ComparisonResults`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ComparisonResults`"]
    pub type Compared = ComparisonResults;

    /// The former name of [`FailureReport`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FailureReport`"]
    pub type Failed = FailureReport;

    pub use crate::compare::comparison_files as files;
    pub use crate::compare::comparison_json as json;
    pub use crate::compare::comparison_text as terminal;
}

pub(crate) mod diagnostic {
    use crate::diagnostic::{format_problems, format_warnings};
    use crate::terminal::TerminalStyle;
    use interregnum_sim::scenario::LocatedMistake;

    /// The former name of [`format_problems`].
    #[doc(hidden)]
    #[deprecated = "renamed to `format_problems`"]
    #[must_use]
    pub fn problems(
        style: TerminalStyle,
        path: &str,
        file: &[u8],
        problems: &[LocatedMistake],
    ) -> String {
        format_problems(style, path, file, problems)
    }

    /// The former name of [`format_warnings`].
    #[doc(hidden)]
    #[deprecated = "renamed to `format_warnings`"]
    #[must_use]
    pub fn warnings(
        style: TerminalStyle,
        path: &str,
        file: &[u8],
        warnings: &[LocatedMistake],
    ) -> String {
        format_warnings(style, path, file, warnings)
    }
}

pub(crate) mod documents {
    use crate::documents::ReportFile;

    /// The former name of [`ReportFile`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ReportFile`"]
    pub type File = ReportFile;
}

pub(crate) mod explore {
    use crate::explore::SearchedScenario;

    /// The former name of [`SearchedScenario`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchedScenario`"]
    pub type Searched = SearchedScenario;

    pub use crate::explore::results_json as json;
    pub use crate::explore::results_text as terminal;
    pub use crate::explore::worst_verdict as verdict;
}

pub(crate) mod fuzz {
    use crate::fuzz::{
        CampaignResults, FailingRun, FoundBug, MAX_FINDINGS, MAX_SEEDS, merge_campaign,
    };

    /// The former name of [`MAX_SEEDS`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MAX_SEEDS`"]
    pub const MOST_SEEDS: usize = MAX_SEEDS;

    /// The former name of [`MAX_FINDINGS`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MAX_FINDINGS`"]
    pub const MOST_FINDINGS: usize = MAX_FINDINGS;

    /// The former name of [`CampaignResults`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CampaignResults`"]
    pub type Fuzzed = CampaignResults;

    /// The former name of [`FoundBug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FoundBug`"]
    pub type Found = FoundBug;

    /// The former name of [`FailingRun`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FailingRun`"]
    pub type Shown = FailingRun;

    /// The former name of [`merge_campaign`].
    ///
    /// # Errors
    /// Returns an error if there are no parts, or if they belong to different campaigns.
    #[doc(hidden)]
    #[deprecated = "renamed to `merge_campaign`"]
    pub fn merged(
        parts: Vec<(String, CampaignResults)>,
    ) -> Result<(CampaignResults, Vec<String>), String> {
        merge_campaign(parts)
    }
}

pub(crate) mod github {
    use crate::github::MAX_SUMMARY_BYTES;

    /// The former name of [`MAX_SUMMARY_BYTES`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MAX_SUMMARY_BYTES`"]
    pub const MOST_BYTES: usize = MAX_SUMMARY_BYTES;
}

pub(crate) mod json {
    use crate::json::{CommandResults, StoredRunResults};

    /// The former name of [`CommandResults`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CommandResults`"]
    pub type End<'a> = CommandResults<'a>;

    /// The former name of [`StoredRunResults`].
    #[doc(hidden)]
    #[deprecated = "renamed to `StoredRunResults`"]
    pub type Results = StoredRunResults;
}

pub(crate) mod listing {
    use crate::listing::{
        CheckedFile, FileProblem, ListedScenario, check_document, list_document, scenario_tables,
    };
    use crate::terminal::TerminalStyle;

    /// The former name of [`ListedScenario`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ListedScenario`"]
    pub type Listed = ListedScenario;

    /// The former name of [`CheckedFile`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CheckedFile`"]
    pub type Checked = CheckedFile;

    /// The former name of [`FileProblem`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FileProblem`"]
    pub type Mistaken = FileProblem;

    /// The former name of [`scenario_tables`].
    #[doc(hidden)]
    #[deprecated = "renamed to `scenario_tables`"]
    #[must_use]
    pub fn listing(style: TerminalStyle, listed: &[ListedScenario]) -> String {
        scenario_tables(style, listed)
    }

    /// The former name of [`list_document`].
    ///
    /// # Errors
    /// Never fails, because all content is valid JSON.
    #[doc(hidden)]
    #[deprecated = "renamed to `list_document`"]
    pub fn document(scenarios: &[ListedScenario]) -> serde_json::Result<String> {
        list_document(scenarios)
    }

    /// The former name of [`check_document`].
    ///
    /// # Errors
    /// Never fails, because all content is valid JSON.
    #[doc(hidden)]
    #[deprecated = "renamed to `check_document`"]
    pub fn checked(files: &[CheckedFile]) -> serde_json::Result<String> {
        check_document(files)
    }
}

pub(crate) mod junit {
    use crate::audit::AuditResults;
    use crate::json::CommandResults;
    use crate::junit::{of_audit, of_run};
    use std::io;

    /// The former name of [`of_run`].
    ///
    /// # Errors
    /// Never fails, because all content is valid XML.
    #[doc(hidden)]
    #[deprecated = "renamed to `of_run`"]
    pub fn run(results: &CommandResults<'_>, version: &str) -> io::Result<String> {
        of_run(results, version)
    }

    /// The former name of [`of_audit`].
    ///
    /// # Errors
    /// Never fails, because all content is valid XML.
    #[doc(hidden)]
    #[deprecated = "renamed to `of_audit`"]
    pub fn audit(audit: &AuditResults) -> io::Result<String> {
        of_audit(audit)
    }
}

/// Names in `export::chrome`.
pub(crate) mod chrome {
    use crate::export::chrome::chrome_trace;
    use interregnum_sim::run::outcome::{Outcome, TraceLine};

    /// The former name of [`chrome_trace`].
    #[doc(hidden)]
    #[deprecated = "renamed to `chrome_trace`"]
    #[must_use]
    pub fn chrome(lines: &[TraceLine], outcome: &Outcome) -> String {
        chrome_trace(lines, outcome)
    }
}

/// Names in `export::shiviz`.
pub(crate) mod shiviz {
    use crate::export::shiviz::shiviz_log;
    use interregnum_sim::run::outcome::TraceLine;

    /// The former name of [`shiviz_log`].
    #[doc(hidden)]
    #[deprecated = "renamed to `shiviz_log`"]
    #[must_use]
    pub fn shiviz(lines: &[TraceLine]) -> String {
        shiviz_log(lines)
    }
}

pub(crate) mod stored {
    use crate::stored::StoredResults;

    /// The former name of [`StoredResults`].
    #[doc(hidden)]
    #[deprecated = "renamed to `StoredResults`"]
    pub type Stored = StoredResults;
}

pub(crate) mod terminal {
    use crate::ScenarioSummary;
    use crate::terminal::{TerminalStyle, short_failure, short_summary};

    /// The former name of [`TerminalStyle`].
    #[doc(hidden)]
    #[deprecated = "renamed to `TerminalStyle`"]
    pub type Look = TerminalStyle;

    /// The former name of [`short_summary`].
    #[doc(hidden)]
    #[deprecated = "renamed to `short_summary`"]
    #[must_use]
    pub fn brief(style: TerminalStyle, summary: &ScenarioSummary, quiet: bool) -> String {
        short_summary(style, summary, quiet)
    }

    /// The former name of [`short_failure`].
    #[doc(hidden)]
    #[deprecated = "renamed to `short_failure`"]
    #[must_use]
    pub fn found(style: TerminalStyle, who: &str, what: &str, replay: &str) -> String {
        short_failure(style, who, what, replay)
    }
}
