//! Defines how reports describe a scenario and a run.

use crate::formatting;
use interregnum_core::Fingerprint;
use interregnum_sim::check::PropertyKind;
use interregnum_sim::measure::readings::RunMeasures;
use interregnum_sim::outcome::verdict::{Judgement, Verdict};
use interregnum_sim::outcome::{
    Caveat, FaultCount, ListedFault, Observed, Outcome, PropertyOutcome, Violation, as_text,
};
use interregnum_sim::scenario::{self, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};
use std::collections::BTreeMap;

/// The description of a scenario in reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScenarioInfo {
    /// The scenario file, as the user named it.
    #[serde(rename = "scenario")]
    pub path: String,
    /// The title of the scenario.
    pub title: String,
    /// The reason why the scenario exists.
    pub why: String,
    /// The system under test.
    pub system: String,
    /// The id of the planted bug, if there is one.
    pub mutant: Option<String>,
    /// The expected result in words.
    #[serde(rename = "expected")]
    pub expectation: String,
    /// The number of nodes.
    pub nodes: u8,
    /// The notation that the system uses in traces, each with its meaning.
    #[serde(default)]
    pub notation: Vec<(String, String)>,
    /// The hash of the scenario. Together with seed and version, it identifies a run.
    #[serde(rename = "scenario_hash", with = "as_text")]
    #[schemars(with = "String")]
    pub hash: Fingerprint,
}

impl ScenarioInfo {
    /// Describes the scenario in the file at `path`.
    #[must_use]
    pub fn new(path: &str, scenario: &Scenario, hash: Fingerprint) -> Self {
        let expect = &scenario.expect;
        let property = expect.invariant.as_deref().unwrap_or("some property");
        let expectation = match expect.observed {
            scenario::ExpectedResult::Held => "everything holds".to_owned(),
            scenario::ExpectedResult::Violated => format!("{property} is violated"),
            scenario::ExpectedResult::Stalled => format!("{property} is not met in time"),
            scenario::ExpectedResult::InconsistentEvidence => {
                format!("claims about {property} contradict the evidence")
            }
        };
        Self {
            path: path.to_owned(),
            title: scenario.title.clone(),
            why: scenario.why.clone(),
            system: scenario.system.clone(),
            mutant: scenario.mutant.clone(),
            expectation,
            nodes: scenario.cluster.nodes,
            notation: Vec::new(),
            hash,
        }
    }

    /// Adds the notation that the system uses in traces.
    #[must_use]
    pub fn with_notation(mut self, notation: &[(&str, &str)]) -> Self {
        let owned = |(name, what): &(&str, &str)| ((*name).to_owned(), (*what).to_owned());
        self.notation = notation.iter().map(owned).collect();
        self
    }
}

/// One run with its outcome, its verdict and the command line that repeats it.
#[derive(Clone, Copy, Debug)]
pub struct RunRecord<'a> {
    /// The run's scenario.
    pub case: &'a ScenarioInfo,
    /// The run's outcome.
    pub outcome: &'a Outcome,
    /// The verdict on the run.
    pub judgement: &'a Judgement,
    /// The command line that repeats it.
    pub replay: &'a str,
}

/// The run in the JSON document.
#[derive(Serialize, JsonSchema)]
pub(crate) struct JsonRun<'a> {
    scenario: &'a str,
    title: &'a str,
    system: &'a str,
    mutant: Option<&'a str>,
    scenario_hash: String,
    seed: String,
    verdict: Verdict,
    reasons: &'a [String],
    observed: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    observed_because: Option<&'a str>,
    fingerprint: String,
    virtual_ns: u64,
    events: u64,
    replay: &'a str,
    invariants: Vec<&'a PropertyOutcome>,
    liveness: Vec<&'a PropertyOutcome>,
    faults: &'a [FaultCount],
    scripted: &'a [ListedFault],
    idle_faults: &'a [usize],
    counts: &'a BTreeMap<String, u64>,
    /// Missing if the run has failed, because it then ends at its failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    measures: Option<RunMeasures>,
    #[schemars(with = "BTreeMap<String, String>")]
    drawn: NamedValues<'a>,
    violation: Option<&'a Violation>,
    caveats: &'a [Caveat],
}

/// Name and value pairs that are written as one JSON object, in their order.
struct NamedValues<'a>(&'a [(String, String)]);

impl Serialize for NamedValues<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

impl Serialize for RunRecord<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { case, outcome, judgement, replay } = *self;
        let of_kind = |kind| outcome.properties.iter().filter(|p| p.kind == kind).collect();
        let because = match &outcome.observed {
            Observed::Inconclusive(why) | Observed::Panicked(why) => Some(why.as_str()),
            _ => None,
        };
        JsonRun {
            scenario: &case.path,
            title: &case.title,
            system: &case.system,
            mutant: case.mutant.as_deref(),
            scenario_hash: case.hash.to_string(),
            seed: format!("{:#x}", outcome.seed),
            verdict: judgement.verdict,
            reasons: &judgement.reasons,
            observed: formatting::observed_text(&outcome.observed),
            observed_because: because,
            fingerprint: outcome.fingerprint.to_string(),
            virtual_ns: outcome.virtual_ns,
            events: outcome.events,
            replay,
            invariants: of_kind(PropertyKind::Invariant),
            liveness: of_kind(PropertyKind::Liveness),
            faults: &outcome.faults,
            scripted: &outcome.scripted,
            idle_faults: &outcome.idle_faults,
            counts: &outcome.counts,
            measures: outcome.measures.clone().filter(|_| !outcome.is_failed()),
            drawn: NamedValues(&outcome.drawn),
            violation: outcome.violation.as_ref(),
            caveats: &outcome.caveats,
        }
        .serialize(serializer)
    }
}
