//! Holds the result of a run as plain data, and judges it. The data has the same form for every system, and all reports are
//! made from it.
//!
//! | module | content |
//! | --- | --- |
//! | [`verdict`] | judges one outcome against the expectation of the scenario |
//! | `tally` | judges a range of seeds |
//! | `violation` | the property that failed, and why |
//! | `identity` | the words that all failures of one kind share |
//! | `caveat` | the reasons why a run has tested less than usual |
//! | `migration` | reads the outcomes and traces that earlier releases have stored |

mod caveat;
pub(crate) mod identity;
pub mod migration;
mod tally;
mod undeployable;
pub mod verdict;
mod violation;

pub use crate::check::cause::{Cause, EndingKind, QuotedLine};
pub use crate::cluster::process_names::{node_number, part_number, with_node_names};
pub use crate::plan::focus::{Focus, SingleFault};
pub use crate::record::time_line::{RowSubject, TimeLineRow};
pub use crate::record::traced::TraceLine;
pub use caveat::{Caveat, Untested};
pub(crate) use undeployable::undeployable_outcome;
pub use violation::Violation;

use crate::check::Property;
use crate::check::assertions::SOMETIMES;
use crate::check::transactions::CycleEdge;
use crate::check::{Curve, Finding, Highlight, HighlightKind, PropertyKind, ReportTable, RoleLane};
use crate::measure::latency::{Latency, Outage};
use crate::measure::readings::RunMeasures;
use crate::scenario::CalmPhase;
use crate::system::RandomSettings;
use interregnum_core::{Fingerprint, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;

/// The result and the counts of one property.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PropertyOutcome {
    /// The property's id.
    pub id: String,
    /// The property's name.
    pub name: String,
    /// The property's formula in words.
    pub formula: String,
    /// The kind of property: invariant or liveness.
    pub kind: PropertyKind,
    /// The result.
    pub verdict: Finding,
    /// The reason why the checker ran out of its budget, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undecided: Option<String>,
    /// The number of evaluations.
    pub checked: u64,
    /// The number of evaluations that could have been false, that is, were not trivially true.
    pub exercised: u64,
    /// The number of evaluations that were false.
    pub violated: u64,
    /// The virtual time of the last evaluation that could have been false.
    pub last_exercised_ns: Option<u64>,
    /// For liveness: the time that the system took, measured from the start of the calm phase.
    pub took_ns: Option<u64>,
    /// For liveness: the longest time that the system may take, computed from its settings.
    pub bound_ns: Option<u64>,
}

impl PropertyOutcome {
    /// Returns true if the property was never false, but its check cannot tell whether it could have been.
    #[must_use]
    pub fn is_only_checked(&self) -> bool {
        self.verdict == Finding::Held && self.formula == Property::ONLY_CHECKED
    }

    /// Returns true for an assertion that must be true in some run, and has not been true.
    #[must_use]
    pub fn is_unmet_sometimes(&self) -> bool {
        self.id.starts_with(SOMETIMES) && self.exercised == 0
    }
}

/// The number of faults of one kind: planned, begun, and with an effect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FaultCount {
    /// The kind, spelled as in scenario files.
    pub kind: String,
    /// The number of planned faults.
    pub offered: u64,
    /// The number of faults that found a target.
    pub fired: u64,
    /// The number of faults that had an effect, for example stopped a running process, lost a message or lost an
    /// unsynced write.
    pub bit: u64,
}

/// The result of a fault that the scenario file lists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "ScriptedFault")]
pub struct ListedFault {
    /// The fault's number in the file.
    pub fault: usize,
    /// The fault's kind, spelled as in scenario files.
    pub kind: String,
    /// The virtual time at which the fault began. None if it never did.
    pub at_ns: Option<u64>,
    /// The nodes, processes or links that the fault hit.
    pub whom: String,
    /// The number of records that the fault hit, by the kinds that the system names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub records: BTreeMap<String, u64>,
}

/// The kinds of results that a run can have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Observed {
    /// No property failed.
    Held,
    /// An invariant was violated, or the evidence contradicts itself.
    Violated,
    /// A liveness property was not met in time.
    Stalled,
    /// The run ended before it could be judged, for this reason.
    Inconclusive(String),
    /// A machine panicked. The text names the process and quotes the panic.
    Panicked(String),
}

/// The complete outcome of one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
#[schemars(!remote)]
pub struct Outcome {
    /// The revision of these fields within format 1. It is 0 for the outcomes of 0.1.6 and earlier, which are converted when
    /// they are read.
    #[serde(default)]
    pub revision: u32,
    /// The seed of the run.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub seed: u64,
    /// The kind of result.
    pub observed: Observed,
    /// The fingerprint of all events in their order.
    #[serde(with = "as_text")]
    #[schemars(with = "String")]
    pub fingerprint: Fingerprint,
    /// The virtual time at the end of the run.
    pub virtual_ns: u64,
    /// The number of delivered events: messages, timers, disk completions, calls, answers and notices.
    pub events: u64,
    /// The result of every property that was checked.
    pub properties: Vec<PropertyOutcome>,
    /// The number of faults of each planned kind.
    pub faults: Vec<FaultCount>,
    /// The result of each fault that the file lists, in the order of the file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scripted: Vec<ListedFault>,
    /// The settings of single nodes that were never read, one sentence for each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread_settings: Vec<String>,
    /// The numbers of the faults in the file that had no effect.
    pub idle_faults: Vec<usize>,
    /// The counts by name: messages, crashes, leader changes, probes (`probe:NAME`) and others.
    pub counts: BTreeMap<String, u64>,
    /// The nodes that the calm phase healed, as a scenario file would list them. None if the run ended earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calm: Option<CalmPhase>,
    /// The options that were chosen at random, with their names.
    pub drawn: Vec<(String, String)>,
    /// The purpose for which the seed has replaced the usual random faults, if it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub focus: Option<Focus>,
    /// The first property that failed.
    pub violation: Option<Violation>,
    /// The time line: the first and the last notable events of the run.
    pub highlights: Vec<Highlight>,
    /// The number of highlights that were left out between the first and the last ones.
    pub highlights_left_out: u64,
    /// The index in `highlights` before which entries were left out.
    pub highlights_gap: usize,
    /// The times at which nodes held leases, locks or similar things, if the system has such things.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lanes: Vec<RoleLane>,
    /// The tables that the system's checks produced.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<ReportTable>,
    /// The values of the system's checks that changed during the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub curves: Vec<Curve>,
    /// The rows of the time line that the highlights cannot give.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub time_line: Vec<TimeLineRow>,
    /// The measures of the run. The history of a search, and stored runs of 0.1.5 and earlier, have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measures: Option<RunMeasures>,
    /// The times that clients waited for answers.
    #[serde(default)]
    pub latency: Latency,
    /// The reasons why the findings cover less than usual.
    pub caveats: Vec<Caveat>,
}

impl Serialize for Outcome {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Outcome {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::deserialize(deserializer).map(migration::read_outcome)
    }
}

impl Outcome {
    /// The revision of the outcomes that this version makes.
    pub const REVISION: u32 = 1;
    /// Precedes a pattern in the name of the count of the runs whose failure it has matched.
    pub const KNOWN_FAILURE: &str = "known failure: ";
    pub(crate) const SCRIPT_GAVE_UP: &str = "script_gave_up";
    /// A run with real programs or a script has one of these two counts.
    pub(crate) const MS_UNTIL_READY: &str = "ms_until_ready";
    pub(crate) const NEVER_READY: &str = "never_ready";

    /// Returns the time from which the times in the scenario count. It is zero without real programs or a script.
    #[must_use]
    pub fn start_of_faults(&self) -> Span {
        Span::millis(self.counts.get(Self::MS_UNTIL_READY).copied().unwrap_or(0))
    }

    /// Returns true if the run is inconclusive because its script has waited in vain, or has returned an error.
    #[must_use]
    pub fn has_script_given_up(&self) -> bool {
        self.counts.contains_key(Self::SCRIPT_GAVE_UP)
    }

    /// Returns true if the run has ended before all its real programs were ready, or within its script.
    #[must_use]
    pub fn was_never_ready(&self) -> bool {
        self.counts.contains_key(Self::NEVER_READY)
    }

    /// Returns the time at which the calm phase began, or the end of the run if there was none.
    pub(crate) fn calm_began_ns(&self) -> u64 {
        let calm = self.highlights.iter().find(|highlight| highlight.kind == HighlightKind::Calm);
        calm.map_or(self.virtual_ns, |highlight| highlight.at_ns)
    }

    /// Returns true if a pattern of known failures has matched a failure of the run.
    pub(crate) fn has_known_failure(&self) -> bool {
        self.counts.iter().any(|(name, count)| name.starts_with(Self::KNOWN_FAILURE) && *count > 0)
    }

    /// If the run has stalled, returns the outage that lasts until its failure.
    #[must_use]
    pub fn last_outage(&self) -> Option<Outage> {
        let violation = self.violation.as_ref().filter(|_| self.observed == Observed::Stalled)?;
        let mut outages = self.latency.outages.iter().copied();
        outages.find(|outage| (outage.at_ns..=outage.until_ns()).contains(&violation.at_ns))
    }

    /// Returns the cycle of transactions that has failed the run. It is empty for other runs.
    #[must_use]
    pub fn cycle_of_transactions(&self) -> &[CycleEdge] {
        match &self.violation {
            Some(Violation { cause: Cause::Cycle { edges }, .. }) => edges,
            _ => &[],
        }
    }

    /// Returns true if the run ended before the time of this fault of the file.
    #[must_use]
    pub fn ended_before(&self, fault: usize) -> bool {
        self.caveats.iter().any(|caveat| {
            matches!(caveat.untested, Some(Untested::Fault { index, is_after_end: true, .. }) if index == fault)
        })
    }

    /// Returns the lanes of the system's own roles, without those of its lower layers.
    #[must_use]
    pub fn own_lanes(&self) -> Vec<&RoleLane> {
        self.lanes.iter().filter(|lane| !lane.is_of_lower_layer).collect()
    }

    /// Returns the number of nodes if it was chosen at random.
    #[must_use]
    pub fn nodes_drawn(&self) -> Option<u8> {
        let mut drawn = self.drawn.iter();
        drawn.find(|(name, _)| name == RandomSettings::NODES)?.1.parse().ok()
    }

    /// Returns true if a property failed or a machine panicked, whether or not the scenario expects this.
    #[must_use]
    pub const fn is_failed(&self) -> bool {
        matches!(self.observed, Observed::Violated | Observed::Stalled | Observed::Panicked(_))
    }

    /// Returns true if the run failed because a machine's claims contradict the evidence.
    #[must_use]
    pub(crate) fn is_inconsistent(&self) -> bool {
        let Some(violation) = &self.violation else { return false };
        self.properties.iter().any(|property| {
            property.id == violation.invariant && property.verdict == Finding::InconsistentEvidence
        })
    }
}

/// Serializes fingerprints as text.
pub mod as_text {
    use interregnum_core::Fingerprint;
    use serde::{Deserialize, Deserializer, Serializer, de};

    /// Writes a fingerprint as hexadecimal digits.
    ///
    /// # Errors
    /// The serializer failed.
    pub fn serialize<S: Serializer>(fingerprint: &Fingerprint, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(fingerprint)
    }

    /// Reads hexadecimal digits.
    ///
    /// # Errors
    /// The text is no fingerprint.
    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Fingerprint, D::Error> {
        String::deserialize(from)?.parse().map_err(de::Error::custom)
    }
}

/// Serializes seeds as text, because many JSON readers round 64-bit numbers.
pub mod as_hex {
    use serde::{Deserialize, Deserializer, Serializer, de};

    /// Writes a seed as `0x2a`.
    ///
    /// # Errors
    /// The serializer failed.
    pub fn serialize<S: Serializer>(seed: &u64, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&format_args!("{seed:#x}"))
    }

    /// Reads `0x2a`.
    ///
    /// # Errors
    /// The text is no seed.
    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
        let text = String::deserialize(from)?;
        let digits = text.strip_prefix("0x").filter(|digits| !digits.starts_with('+'));
        let seed = digits.and_then(|digits| u64::from_str_radix(digits, 16).ok());
        seed.ok_or_else(|| de::Error::custom("expected a seed such as \"0x2a\""))
    }
}
