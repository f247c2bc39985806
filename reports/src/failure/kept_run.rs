//! Defines the complete data that is kept of selected runs.

use crate::formatting::{self, format_count, format_number, quoted_bytes, shell_quoted};
use interregnum_sim::campaign::odds::FailureOdds;
use interregnum_sim::campaign::recording::FailureRecording;
use interregnum_sim::campaign::reduction::ReducedRun;
use interregnum_sim::check::HighlightedFault;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::verdict::Judgement;
use interregnum_sim::outcome::{Observed, Outcome};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::path::Path;

/// A run that is kept with all of its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeptRun {
    /// The outcome of the run.
    pub outcome: Outcome,
    /// The verdict on the run.
    pub judgement: Judgement,
    /// The command line that repeats the run.
    pub replay: String,
    /// The recorded steps of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recording: Option<FailureRecording>,
    /// The smaller set of faults that causes the same failure, if one was searched for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reduction: Option<ReducedScenario>,
    /// The probability of the failure at several times, if it was estimated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub odds: Vec<FailureOdds>,
}

/// The scenario to which a failing run was reduced: with fewer faults, but the same failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
#[schemars(!remote)]
pub struct ReducedScenario {
    /// The scenario file with the remaining faults.
    pub file: String,
    /// The remaining faults, as that file describes them.
    pub faults: Vec<String>,
    /// The number and target of each of these faults in the run of that file. Empty for a fault that did not begin.
    #[serde(default)]
    pub targets: Vec<String>,
    /// The failure that the remaining faults cause. The same property fails, but possibly earlier and with other
    /// details.
    #[serde(default)]
    pub shows: String,
    /// The number of faults that the original run had.
    pub planned: u64,
    /// True if the reduction stopped at its budget or an interrupt, so that a smaller scenario may exist.
    #[serde(default)]
    pub stopped_early: bool,
}

impl Serialize for ReducedScenario {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for ReducedScenario {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut reduced = Self::deserialize(deserializer)?;
        reduced.stopped_early |= crate::migration::take_early_stop(&mut reduced.shows);
        Ok(reduced)
    }
}

impl ReducedScenario {
    /// Returns the summary for reports of a run that was reduced to the scenario at `path`.
    #[must_use]
    pub fn of(path: &Path, reduced: &ReducedRun) -> Self {
        let faults = reduced.scenario.faults.iter().enumerate();
        let (faults, targets) = faults
            .map(|(index, fault)| {
                let number = fault.dice.map_or(index, |dice| dice as usize);
                (fault.to_string(), number)
            })
            .chain(reduced.scenario.members().changes.iter().map(|change| {
                (serde_json::json!(change).to_string(), change.dice.unwrap_or(0) as usize)
            }))
            .map(|(fault, number)| (fault, target_of_fault(&reduced.outcome, number)))
            .unzip();
        let shows = reduced.outcome.violation.as_ref().map_or_else(String::new, |violation| {
            format!(
                "{}, at {}: {}",
                violation.invariant,
                TrueTime(violation.at_ns),
                violation.sentence()
            )
        });
        let file = path.display().to_string();
        Self {
            file,
            faults,
            targets,
            shows,
            planned: reduced.planned as u64,
            stopped_early: reduced.gave_up,
        }
    }

    /// Describes the size of this scenario beside that of the original run.
    pub(crate) fn describe_size(&self) -> String {
        let needed = format_count(self.faults.len() as u64, "fault");
        let planned = format_number(self.planned);
        let note = if self.stopped_early { " (the reduction stopped early)" } else { "" };
        format!("A reduced scenario with this failure has {needed}; this run had {planned}{note}")
    }
}

/// Returns the number and target of a fault, as the pictures of the run show them. Empty if it did not begin.
fn target_of_fault(outcome: &Outcome, number: usize) -> String {
    let has_number =
        |fault: &HighlightedFault| fault.number.is_some_and(|it| it as usize == number);
    let began =
        outcome.highlights.iter().find(|event| event.fault.as_ref().is_some_and(has_number));
    began.map_or_else(String::new, |began| began.what.clone())
}

/// What the command line that repeats a run calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Replayer<'t> {
    /// A Rust test, with this command after its seed.
    Test(&'t str),
    /// The subcommand `replay` of this program.
    Program(&'t str),
}

impl<'t> Replayer<'t> {
    /// Returns `None` for other lines.
    pub(crate) fn of(line: &'t str) -> Option<Self> {
        match line.strip_prefix("INTERREGNUM_SEED=") {
            Some(rest) => Some(Self::Test(rest.split_once(' ')?.1)),
            None => Some(Self::Program(line.split_once(" replay ")?.0)),
        }
    }
}

impl KeptRun {
    /// Keeps a run that was neither recorded nor reduced.
    #[must_use]
    pub const fn new(outcome: Outcome, judgement: Judgement, replay: String) -> Self {
        Self { outcome, judgement, replay, recording: None, reduction: None, odds: Vec::new() }
    }

    /// Returns the command that runs the smallest scenario. It begins with the same program as the run's own command.
    pub(crate) fn reduced_command(&self, reduced: &ReducedScenario) -> String {
        // The stored path has this mark in place of bytes that are not UTF-8. Only a pattern can still match them.
        let parts = reduced.file.split(char::REPLACEMENT_CHARACTER).enumerate();
        let quote = |(index, part): (usize, &str)| match index {
            0 => shell_quoted(Path::new(part)),
            _ => quoted_bytes(part.as_bytes()),
        };
        let file = parts.map(quote).collect::<Vec<_>>().join("*");
        match Replayer::of(&self.replay) {
            Some(Replayer::Test(test)) => {
                // The line of a run from a file names that file last, and a shell would take it.
                let old_file = test.find("INTERREGNUM_SCENARIO=").zip(test.rfind("cargo test"));
                let test = match old_file {
                    Some((start, end)) if start < end => [&test[..start], &test[end..]].concat(),
                    _ => test.to_owned(),
                };
                format!("INTERREGNUM_SCENARIO={file} {test}")
            }
            Some(Replayer::Program(program)) => format!("{program} run {file}"),
            _ => format!("interregnum run {file}"),
        }
    }

    /// Returns the property that failed first. If none did, returns the kind of result: `panic`, `stalled` or
    /// `inconclusive`.
    #[must_use]
    pub(crate) fn failure_name(&self) -> &str {
        let result_kind = match &self.outcome.observed {
            Observed::Panicked(_) => "panic",
            other => formatting::observed_text(other),
        };
        self.outcome.violation.as_ref().map_or(result_kind, |violation| &violation.invariant)
    }
}

#[cfg(test)]
mod tests {
    use crate::test_data;
    use interregnum_sim::outcome::Observed;

    /// A run that ended early must not be reported as a panic, or the other way round.
    #[test]
    fn runs_without_a_violation_are_named_by_their_result() {
        let results = [
            Observed::Violated,
            Observed::Panicked("no such node".to_owned()),
            Observed::Inconclusive("too many events".to_owned()),
            Observed::Stalled,
            Observed::Inconclusive("too many events".to_owned()),
        ];
        let outcomes: Vec<_> = (0..)
            .zip(&results)
            .map(|(seed, result)| test_data::outcome(seed, result.clone(), 1))
            .collect();
        let mut names = Vec::new();
        for outcome in &outcomes {
            let summary = test_data::summary("t", 1, std::slice::from_ref(outcome));
            names.extend(summary.kept.first().map(|run| run.failure_name().to_owned()));
        }
        assert_eq!(names, ["Z5", "panic", "inconclusive", "stalled", "inconclusive"]);
        let mut summary = test_data::summary("t", 5, &outcomes[1..]);
        let mut recorded: Vec<_> =
            summary.runs_to_record().into_iter().map(|run| run.failure_name().to_owned()).collect();
        recorded.sort_unstable();
        assert_eq!(recorded, ["inconclusive", "panic", "stalled"]);
    }
}
