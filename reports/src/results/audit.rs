//! Contains the results of `audit` as data. They are stored, and all reports are made from them.

use crate::json::{CommandVerdict, FORMAT_VERSION};
use crate::{KeptRun, ScenarioInfo};
use interregnum_sim::campaign::audit::{BugTrial, CatchResult};
use interregnum_sim::check::{BugExemption, Finding, PlantedBug};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::{Judgement, Verdict};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::to_string as to_json;
use std::collections::BTreeMap;

mod json_row;

use json_row::Row;

/// A planted bug and the result of trying to catch it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "Row", from = "Row")]
pub struct AuditedBug {
    /// The bug.
    pub bug: BugDescription,
    /// The scenario that plants the bug, if there is one.
    pub case: Option<ScenarioInfo>,
    /// The result. None if no scenario plants the bug.
    pub catch: Option<CatchResult>,
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The number of times that the bug had an effect. None if the system does not count this.
    pub deviations: Option<u64>,
    /// The run that failed.
    pub failed: Option<KeptRun>,
    /// The command line that repeats the failing run, or the first run if none failed.
    pub replay: Option<String>,
    /// The scenario file to which the failing run was reduced.
    pub reduced: Option<String>,
    /// The result of the sound twin: the same scenario without the bug.
    pub twin: Option<SoundTwin>,
}

/// The description of a planted bug.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BugDescription {
    /// The bug's id, such as `paxos/two-leaders`.
    pub id: String,
    /// The name of the bug in the specification's list of known bugs.
    pub spec: String,
    /// The defect in the planted code.
    pub defect: String,
    /// The property that must catch the bug.
    pub expected: String,
    /// Other properties that may catch the bug first.
    pub also: Vec<String>,
}

/// The result of a planted bug's sound twin: the same scenario and seeds, without the bug.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SoundTwin {
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The number of runs that could not be judged.
    pub undecided: u64,
    /// True if the twin was interrupted before all seeds were run.
    pub interrupted: bool,
    /// The first run that failed. Either the system or a property has a bug.
    pub failed: Option<KeptRun>,
}

/// A bug that a system cannot have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExemptBug {
    /// The id of the bug.
    pub id: String,
    /// The name of the bug in the specification's list of known bugs.
    pub spec: String,
    /// The reason why the system cannot have the bug.
    pub why: String,
}

/// The results of an audit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct AuditResults {
    /// The version of the program that wrote the results.
    pub of: String,
    /// The planted bugs, ordered by system.
    #[serde(rename = "mutants")]
    pub rows: Vec<AuditedBug>,
    /// The bugs that a system cannot have.
    pub exempt: Vec<ExemptBug>,
    /// True if the audit was interrupted, so that rows may be missing.
    pub interrupted: bool,
    /// An error of the simulator itself.
    pub error: Option<String>,
}

impl From<&PlantedBug> for BugDescription {
    fn from(planted: &PlantedBug) -> Self {
        Self {
            id: planted.id.to_owned(),
            spec: planted.bug.to_owned(),
            defect: planted.defect.to_owned(),
            expected: planted.expected.to_owned(),
            also: planted.also.iter().map(|(id, _)| (*id).to_owned()).collect(),
        }
    }
}

impl From<&BugExemption> for ExemptBug {
    fn from(exempt: &BugExemption) -> Self {
        let spec = exempt.bug.to_owned();
        let why = exempt.why.to_owned();
        Self { id: exempt.id.to_owned(), spec, why }
    }
}

impl SoundTwin {
    /// Returns true if all seeds were run and held.
    #[must_use]
    pub(crate) const fn is_sound(&self) -> bool {
        self.failed.is_none() && self.undecided == 0 && !self.interrupted
    }

    /// Returns the verdict on the twin.
    #[must_use]
    pub const fn verdict(&self) -> Verdict {
        if self.failed.is_some() {
            Verdict::Failed
        } else if self.is_sound() {
            Verdict::Passed
        } else {
            Verdict::Inconclusive
        }
    }
}

/// Keeps a failing run without reasons, because the row of the planted bug explains the failure.
fn to_kept_run(outcome: Outcome, replay: String) -> KeptRun {
    let judgement = Judgement::of(Verdict::Failed);
    KeptRun::new(outcome, judgement, replay)
}

impl AuditedBug {
    /// Returns the row of a planted bug that was not tried.
    #[must_use]
    pub fn untried(planted: &PlantedBug) -> Self {
        Self { bug: planted.into(), ..Self::default() }
    }

    /// Returns the row of a planted bug that was tried. `bug_command` and `twin_command` return the command line
    /// that repeats a run, with the bug and without it.
    #[must_use]
    pub fn tried(
        planted: &PlantedBug,
        case: ScenarioInfo,
        trial: BugTrial,
        bug_command: impl Fn(Option<&Outcome>) -> String,
        twin_command: impl Fn(&Outcome) -> String,
    ) -> Self {
        let replay = bug_command(trial.failed.as_ref());
        let twin = SoundTwin {
            seeds: trial.twin.seeds,
            undecided: trial.twin.undecided,
            interrupted: trial.twin.interrupted,
            failed: trial.twin.failed.map(|outcome| {
                let replay = twin_command(&outcome);
                to_kept_run(outcome, replay)
            }),
        };
        Self {
            case: Some(case),
            catch: Some(trial.catch),
            seeds: trial.seeds,
            deviations: trial.deviations,
            failed: trial.failed.map(|outcome| to_kept_run(outcome, replay.clone())),
            replay: Some(replay),
            twin: Some(twin),
            ..Self::untried(planted)
        }
    }

    /// Returns the result as one word, as it appears in the JSON document.
    #[must_use]
    pub(crate) const fn result_id(&self) -> &'static str {
        match self.catch {
            None => "no_scenario",
            Some(CatchResult::Caught) => "caught",
            Some(CatchResult::Inconclusive) => "inconclusive",
            Some(CatchResult::CaughtByOther) => "caught_by_other",
            Some(CatchResult::Survived) => "survived",
            Some(CatchResult::NeverDeviated) => "never_deviated",
        }
    }

    /// Returns the result for people. If the bug was caught but its sound twin did not hold, the text says so.
    #[must_use]
    pub fn result_text(&self) -> String {
        if self.catch == Some(CatchResult::NeverDeviated) && self.failed.is_some() {
            return "not the cause of the failure".to_owned();
        }
        let twin = self.twin.as_ref().map(SoundTwin::verdict);
        let is_caught = self.catch == Some(CatchResult::Caught);
        let note = match twin {
            Some(Verdict::Failed) if is_caught => ", but its sound twin failed",
            Some(Verdict::Inconclusive) if is_caught => ", but its sound twin is undecided",
            _ => "",
        };
        format!("{}{note}", result_label(self.result_id()))
    }

    /// Returns the verdict. The row passes if the expected property caught the bug and the sound twin held.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        let bug_verdict = match self.catch {
            Some(CatchResult::Caught) => Verdict::Passed,
            Some(CatchResult::Inconclusive) => Verdict::Inconclusive,
            None
            | Some(
                CatchResult::CaughtByOther | CatchResult::Survived | CatchResult::NeverDeviated,
            ) => Verdict::Failed,
        };
        self.twin.as_ref().map_or(bug_verdict, |twin| bug_verdict.max(twin.verdict()))
    }

    /// Returns the property that failed first, or `panic`.
    #[must_use]
    pub(crate) fn caught_by(&self) -> Option<&str> {
        self.failed.as_ref().map(KeptRun::failure_name)
    }

    /// Returns the command line that repeats the failing run of the sound twin.
    #[must_use]
    pub fn twin_replay(&self) -> Option<&str> {
        self.failed_twin_run().map(|run| run.replay.as_str())
    }

    #[must_use]
    pub(crate) fn failed_twin_run(&self) -> Option<&KeptRun> {
        self.twin.as_ref()?.failed.as_ref()
    }

    fn finding(&self) -> Option<Finding> {
        let outcome = &self.failed.as_ref()?.outcome;
        let failed_property = &outcome.violation.as_ref()?.invariant;
        let mut properties = outcome.properties.iter();
        properties.find(|property| property.id == *failed_property).map(|property| property.verdict)
    }
}

impl AuditResults {
    /// Returns the verdict on all rows, or None without rows. An audit that was interrupted or had an error did not
    /// pass.
    #[must_use]
    pub fn verdict(&self) -> Option<Verdict> {
        let worst = self.rows.iter().map(AuditedBug::verdict).max()?;
        let is_complete = !self.interrupted && self.error.is_none();
        Some(if is_complete { worst } else { worst.max(Verdict::Inconclusive) })
    }

    /// Returns the verdict in one word, or `error` if the simulator itself failed.
    pub(crate) fn command_verdict(&self) -> CommandVerdict {
        CommandVerdict::of(self.verdict(), self.error.is_some())
    }

    /// Returns the number of rows for each result. All results are listed, even those without rows.
    #[must_use]
    pub(crate) fn result_counts(&self) -> BTreeMap<&'static str, u64> {
        let result_ids = [
            "caught",
            "caught_by_other",
            "inconclusive",
            "never_deviated",
            "no_scenario",
            "survived",
            "twin_failed",
        ];
        let mut counts: BTreeMap<_, _> = result_ids.into_iter().map(|id| (id, 0)).collect();
        for row in &self.rows {
            *counts.entry(row.result_id()).or_default() += 1;
            *counts.entry("twin_failed").or_default() += u64::from(row.failed_twin_run().is_some());
        }
        counts
    }

    /// Returns the results as a JSON document.
    ///
    /// # Errors
    /// Returns an error of the JSON serializer.
    pub fn document(&self) -> serde_json::Result<String> {
        let program_version = to_json(&self.of)?;
        // Each planted bug is one line, because it would be too long if it were indented.
        let rows: Result<Vec<_>, _> = self.rows.iter().map(to_json).collect();
        let rows = rows?.join(",\n");
        let exempt = to_json(&self.exempt)?;
        let summary = to_json(&self.result_counts())?;
        let error = to_json(&self.error)?;
        let verdict = self.command_verdict();
        let interrupted = self.interrupted;
        Ok(format!(
            "{{\"version\":{FORMAT_VERSION},\"command\":\"audit\",\"of\":{program_version},\"mutants\":[\n{rows}\n],\n\
             \"exempt\":{exempt},\n\"summary\":{summary},\n\
             \"interrupted\":{interrupted},\"error\":{error},\"verdict\":\"{verdict}\"}}\n"
        ))
    }
}

/// Returns the text for a result in the JSON document.
pub(crate) fn result_label(result_id: &str) -> &str {
    match result_id {
        "caught_by_other" => "caught by another property",
        "never_deviated" => "had no effect",
        "no_scenario" => "without a scenario",
        "survived" => "not caught",
        "twin_failed" => "with a failed sound twin",
        _ => result_id,
    }
}

/// The structure of the document, used only for its schema.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "the document is written row by row")]
pub(crate) struct AuditDocument {
    version: u32,
    command: String,
    of: String,
    mutants: Vec<Row>,
    exempt: Vec<ExemptBug>,
    summary: BTreeMap<String, u64>,
    interrupted: bool,
    error: Option<String>,
    verdict: CommandVerdict,
}
