//! The types of a scenario file. Fields with a sensible default are optional. Unknown fields are refused.
//!
//! No type uses serde's `flatten` or untagged enums, because both lose the position of a mistake.

use super::{
    Amount, Chaos, ChaosKind, ChaosSettings, Delay, Duration, Fault, Network, RarePaths, Seed,
    migration,
};
use crate::search::{ExploreSettings, SearchStep};
use interregnum_core::{NodeSet, Span};
use schemars::JsonSchema;
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::fmt;

/// A scenario: a system, a cluster, the faults and the expected result.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(!remote)]
pub struct Scenario {
    /// The address of the JSON schema, for editors. It does not change which scenario this is.
    #[serde(rename = "$schema", default, skip_serializing_if = "Option::is_none")]
    pub schema: Option<String>,
    /// The version of the file format. It must be 1.
    #[schemars(range(min = 1, max = 1))]
    pub version: u32,
    /// A short title, shown in reports.
    #[serde(
        default,
        deserialize_with = "null_as_default",
        skip_serializing_if = "String::is_empty"
    )]
    pub title: String,
    /// The purpose of the scenario: what it means if it fails.
    #[serde(default)]
    pub why: String,
    /// The name of the system under test.
    pub system: String,
    /// The id of a planted bug. The run then uses the system with this bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[doc(alias = "planted bug")]
    pub mutant: Option<String>,
    /// The seed to use if the command names none. Files made from a run contain that run's seed. If this seed does not show
    /// an expected failure, `run` tries the following ones, up to 10,000 seeds or 100,000,000 events, unless it has `--seed`
    /// or `--seeds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<Seed>,
    /// The number of nodes, and named groups of them.
    #[serde(default)]
    pub cluster: Cluster,
    /// Settings of the system. Each system defines its own fields.
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    pub settings: serde_json::Map<String, serde_json::Value>,
    /// Settings that differ on some of the nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub node_settings: Vec<NodeSettings>,
    /// The requests of the clients. Each system defines its own fields.
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    pub workload: serde_json::Map<String, serde_json::Value>,
    /// Delay, loss and duplication of messages while no fault affects the network.
    #[serde(default)]
    pub network: Network,
    /// The speed of the disks while no fault affects them.
    #[serde(default, deserialize_with = "null_as_default")]
    pub disks: Disks,
    /// The errors of the clocks.
    #[serde(default)]
    pub clocks: Clocks,
    /// The name of the script that drives the beginning of each run. A `Simulation` defines it. The times of the faults and
    /// `duration` then count from its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub script: Option<String>,
    /// The time from the start of the run to the calm phase. By default, long enough for every listed fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration: Option<Duration>,
    /// Faults that begin at fixed times.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<Fault>,
    /// Random faults. The seed determines them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chaos: Option<Chaos>,
    /// The names for which `rarely` is true at times. With `true`, each seed chooses some; that is the default beside
    /// `chaos`. `false` turns all off. A run that never reaches a listed name is inconclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rare_paths: Option<RarePaths>,
    /// The kinds of listed faults that exceed what the system claims to survive. Properties that need not hold under
    /// these kinds are not judged. Files that list faults chosen with `"limits": "beyond"` contain this field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub beyond: Vec<ChaosKind>,
    /// The limits of an exhaustive search with `interregnum explore`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explore: Option<ExploreSettings>,
    /// A schedule found by a search, one choice at a time. The run follows it and uses neither a seed nor faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub choices: Option<Vec<SearchStep>>,
    /// The calm phase: the time after the faults, in which liveness must hold.
    #[serde(default, deserialize_with = "null_as_default")]
    pub calm: CalmPhase,
    /// The result that the run must have to pass.
    #[serde(default)]
    pub expect: Expectation,
    /// The largest number of events in a run. A run that reaches it is inconclusive. By default, a long run may
    /// have more, as long as each node has at most 10,000 in a simulated second.
    #[serde(default = "default_max_events", skip_serializing_if = "is_default_max_events")]
    #[schemars(range(min = 1))]
    pub max_events: u64,
}

impl Scenario {
    /// Returns the title of a file that gives none.
    #[must_use]
    pub fn default_title(system: &str) -> String {
        format!("A scenario for {system}")
    }

    /// Converts JSON made by a program to a scenario. To read a file, use [`super::ScenarioReader`], which finds every
    /// mistake.
    ///
    /// # Errors
    /// Fails if `value` is not a scenario.
    pub fn from_json(value: serde_json::Value) -> serde_json::Result<Self> {
        let mut scenario = <Self as Deserialize>::deserialize(&value)?;
        migration::read_finding(&mut scenario, |name| value.get(name).is_some());
        Ok(scenario)
    }

    /// Returns true if each seed may choose the number of nodes.
    #[must_use]
    pub fn draws_node_count(&self) -> bool {
        self.may_draw_node_count() && !self.cluster.states_nodes
    }

    /// Returns true if each seed may choose `clocks.rate_ppm`.
    #[must_use]
    pub fn draws_clock_rate(&self) -> bool {
        self.may_draw_clock_rate() && !self.clocks.states_rate
    }

    /// Returns true if nodes or links have a limited capacity without any fault.
    #[must_use]
    pub fn has_capacity(&self) -> bool {
        self.cluster.per_message.is_some() || self.network.has_bandwidth()
    }

    pub(crate) fn may_draw_node_count(&self) -> bool {
        // Listed faults were written for the default cluster.
        self.draws_settings() && self.cluster.is_default() && self.fault_count() == 0
    }

    pub(crate) fn may_draw_clock_rate(&self) -> bool {
        self.draws_settings() && self.clocks.rate_ppm == 0
    }

    fn draws_settings(&self) -> bool {
        self.chaos.as_ref().is_some_and(|chaos| chaos.settings == ChaosSettings::Drawn)
    }
}

/// Writes the defaults, too, except for those that a seed chooses.
impl Serialize for Scenario {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut file = self.clone();
        file.cluster.states_nodes = !self.draws_node_count();
        file.clocks.states_rate = !self.draws_clock_rate();
        migration::mark_kept_defaults(&mut file);
        Self::serialize(&file, serializer)
    }
}

/// To read a stored finding, use [`Scenario::from_json`], which also knows the fields that the file has left out.
impl<'de> Deserialize<'de> for Scenario {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut scenario = Self::deserialize(deserializer)?;
        if scenario.title.is_empty() {
            scenario.title = Self::default_title(&scenario.system);
        }
        scenario.set_rare_paths(scenario.rare_paths());
        Ok(scenario)
    }
}

fn null_as_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

impl Scenario {
    /// Returns true if the scenario does not choose its `max_events`.
    #[must_use]
    pub const fn has_default_budget(&self) -> bool {
        is_default_max_events(&self.max_events)
    }
}

pub(crate) const fn default_max_events() -> u64 {
    20_000_000
}

const fn is_default_max_events(events: &u64) -> bool {
    *events == default_max_events()
}

/// The nodes of the cluster, and named groups of them.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(from = "ClusterInFile", into = "ClusterInFile")]
pub struct Cluster {
    /// The number of nodes that run the system.
    pub nodes: u8,
    /// Named groups of nodes, such as racks or sites. Faults can target a group.
    pub groups: BTreeMap<String, Vec<u8>>,
    /// The time that a node needs for each message and call. `None` means no time.
    pub per_message: Option<Duration>,
    /// True if the file gives `nodes`, so that no seed chooses it.
    pub(crate) states_nodes: bool,
}

/// The nodes of the cluster, and named groups of them.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "struct Cluster")]
#[schemars(rename = "Cluster")]
struct ClusterInFile {
    /// The number of nodes that run the system.
    #[serde(default, deserialize_with = "node_count", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u8", range(min = 1, max = 128), extend("default" = DEFAULT_NODES))]
    nodes: Option<u8>,
    /// Named groups of nodes, such as racks or sites. Faults can target a group.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    groups: BTreeMap<String, Vec<u8>>,
    /// The time that each node needs for each message and call, one after the other. By default, it needs no time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    per_message: Option<Duration>,
}

const DEFAULT_NODES: u8 = 5;

impl From<ClusterInFile> for Cluster {
    fn from(ClusterInFile { nodes, groups, per_message }: ClusterInFile) -> Self {
        let states_nodes = nodes.is_some();
        Self { nodes: nodes.unwrap_or(DEFAULT_NODES), groups, per_message, states_nodes }
    }
}

impl From<Cluster> for ClusterInFile {
    fn from(Cluster { nodes, groups, per_message, states_nodes }: Cluster) -> Self {
        Self {
            nodes: (states_nodes || nodes != DEFAULT_NODES).then_some(nodes),
            groups,
            per_message,
        }
    }
}

/// Reads a number of nodes. Every number above 128 gives the same message, even if it does not fit into a `u8`.
fn node_count<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u8>, D::Error> {
    struct NodeCountVisitor;
    impl Visitor<'_> for NodeCountVisitor {
        type Value = u8;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a whole number from 1 to 128")
        }

        fn visit_u64<E: de::Error>(self, nodes: u64) -> Result<u8, E> {
            u8::try_from(nodes)
                .map_err(|_| E::invalid_value(de::Unexpected::Unsigned(nodes), &"1 to 128 nodes"))
        }
    }
    deserializer.deserialize_u8(NodeCountVisitor).map(Some)
}

impl Cluster {
    /// Returns true if the number of nodes is from 1 to 128.
    #[must_use]
    pub const fn has_valid_size(&self) -> bool {
        1 <= self.nodes && self.nodes <= NodeSet::CAPACITY
    }

    /// Returns true if the file can leave out the field `cluster`.
    #[must_use]
    pub fn is_default(&self) -> bool {
        self.nodes == DEFAULT_NODES && self.groups.is_empty()
    }
}

impl Default for Cluster {
    fn default() -> Self {
        Self {
            nodes: DEFAULT_NODES,
            groups: BTreeMap::new(),
            per_message: None,
            states_nodes: false,
        }
    }
}

/// Settings of some of the nodes, to test a configuration mistake or a rolling change.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeSettings {
    /// The numbers of these nodes.
    pub nodes: Vec<u8>,
    /// The time from which the settings apply; by default the beginning. A node reads its settings when it starts, so it must
    /// restart after this time to use them. If one of the nodes does not, the run is inconclusive.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub from: Duration,
    /// The fields that differ. All other fields have the values of `settings`.
    pub settings: serde_json::Map<String, serde_json::Value>,
}

/// The disks while no fault affects them.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Disks {
    /// The time that a sync takes.
    pub sync: Delay,
}

impl Default for Disks {
    fn default() -> Self {
        let micros = |us| Duration(Span::micros(us));
        Self { sync: Delay { min: micros(200), mean: micros(1000), max: None } }
    }
}

/// The errors of the clocks.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(from = "ClocksInFile", into = "ClocksInFile")]
pub struct Clocks {
    /// The largest error of a clock's rate, in parts per million.
    pub rate_ppm: u32,
    /// The largest error of a wall clock, fast or slow.
    pub wall_offset: Duration,
    /// True if the file gives `rate_ppm`, so that no seed chooses it.
    pub(crate) states_rate: bool,
}

/// The errors of the clocks.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default, expecting = "struct Clocks")]
#[schemars(rename = "Clocks")]
struct ClocksInFile {
    /// The largest error of a clock's rate, in parts per million. Each node has a random rate within this bound.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u32", range(max = 500_000), extend("default" = 0))]
    rate_ppm: Option<u32>,
    /// The largest error of a wall clock, fast or slow. Each node has a random error within this bound.
    #[serde(skip_serializing_if = "crate::is_default")]
    wall_offset: Duration,
}

impl From<ClocksInFile> for Clocks {
    fn from(ClocksInFile { rate_ppm, wall_offset }: ClocksInFile) -> Self {
        Self { rate_ppm: rate_ppm.unwrap_or(0), wall_offset, states_rate: rate_ppm.is_some() }
    }
}

impl From<Clocks> for ClocksInFile {
    fn from(Clocks { rate_ppm, wall_offset, states_rate }: Clocks) -> Self {
        Self { rate_ppm: (states_rate || rate_ppm > 0).then_some(rate_ppm), wall_offset }
    }
}

/// The calm phase: the time after the faults, in which the healed nodes must recover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "Calm")] // The name in `scenario fields`.
#[doc(alias = "stabilization", alias = "GST")]
pub struct CalmPhase {
    /// The longest length of the calm phase; by default the computed bound, and never less. A property that has a bound
    /// of its own keeps it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Duration>,
    /// The nodes that are healed, including shared disks. All others stay as the faults left them. By default, a random
    /// choice of nodes that is large enough to serve clients. If the given nodes and `hub` are not enough, liveness is not
    /// tested, and the run is normally inconclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub healed: Option<Vec<u8>>,
    /// The only healed node whose links to the other healed nodes work. By default, all links between healed nodes
    /// work.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hub: Option<u8>,
    /// The longest time by which the calm phase begins late. It waits while enough nodes are healthy and some progress is
    /// overdue, or while the promise on sick nodes may be broken. By default it does not wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits_up_to: Option<Duration>,
}

impl CalmPhase {
    /// Returns the same times, and leaves the choice of the healed nodes to the seed.
    #[must_use]
    pub fn without_nodes(&self) -> Self {
        Self { healed: None, hub: None, ..*self }
    }
}

/// The result that a run must have to pass.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "Expect")] // The name in `scenario fields`.
pub struct Expectation {
    /// The expected result.
    pub observed: ExpectedResult,
    /// The invariant or liveness property that must fail. Not allowed if `observed` is `held`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invariant: Option<String>,
    /// The lowest value of each measure or count. Below it, a measure fails the run, and a count makes it inconclusive.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub at_least: BTreeMap<String, Amount>,
    /// The highest value of each measure or count. A run that exceeds one of them fails.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub at_most: BTreeMap<String, Amount>,
    /// The longest outage allowed: the time in which no client is answered although enough nodes could serve. It applies
    /// before the calm phase. To limit an outage whatever its cause, limit the measure `longest_outage`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unserved: Option<Duration>,
}

/// The result of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectedResult {
    /// Every invariant held and every liveness property was met.
    #[default]
    Held,
    /// An invariant was violated.
    Violated,
    /// A liveness property was not met within its bound.
    Stalled,
    /// The facts that the machines reported contradict their messages, records or answers, so neither can be relied on.
    InconsistentEvidence,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{scenario_hash, to_formatted_json};
    use serde_json::{Value, json};

    fn with(field: &str, value: Value) -> Scenario {
        let json = json!({ "version": 1, "title": "t", "system": "programs", field: value });
        Scenario::from_json(json).unwrap()
    }

    #[test]
    fn a_given_default_is_not_drawn_and_is_written_back() {
        let open = with("chaos", json!({ "for": "1s", "settings": "drawn" }));
        let mut file = json!(open);
        file["cluster"]["nodes"] = json!(5);
        file["clocks"]["rate_ppm"] = json!(0);
        let given = Scenario::from_json(file).unwrap();
        assert_ne!(scenario_hash(&open), scenario_hash(&given));
        for (scenario, is_drawn) in [(open, true), (given, false)] {
            let written: Scenario = serde_json::from_str(&to_formatted_json(&scenario)).unwrap();
            assert_eq!([written.draws_node_count(), written.draws_clock_rate()], [is_drawn; 2]);
        }
    }

    #[test]
    fn a_new_workload_leaves_the_other_fields_as_they_are() {
        let between = json!([{ "groups": ["a", "b"], "delay": "40ms" }]);
        for (field, value) in [
            ("faults", json!([{ "at": "2s", "every": "1s", "crash": { "target": "all" } }])),
            ("network", json!({ "delay": "1ms", "between": between })),
            ("chaos", json!({ "for": "1s", "kinds": ["signal-term", "crash"], "exact": true })),
            ("rare_paths", json!(["slow path"])),
        ] {
            let scenario = with(field, value);
            let replaced = Scenario { workload: serde_json::Map::new(), ..scenario.clone() };
            let written: Scenario = serde_json::from_str(&to_formatted_json(&replaced)).unwrap();
            assert_eq!(scenario_hash(&written), scenario_hash(&scenario), "{field}");
        }
    }
}
