//! The toy system, for tests of the command. The seed alone decides when its leaders change. It can produce every kind
//! of outcome quickly.

use interregnum_core::Span;
use interregnum_sim::check::{BugExemption, PlantedBug};
use interregnum_sim::check::{Property, PropertyKind};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::trace::Recorder;
use interregnum_sim::registry::{AnySystem, PreparedScenario};
use interregnum_sim::scenario::Mistake;
use interregnum_sim::scenario::{Duration, Scenario, decode_settings};
use interregnum_sim::system::Description;
use schemars::{JsonSchema, Schema, schema_for};
use serde::Deserialize;

#[path = "run.rs"]
mod run;

use run::ToyRun;

/// The system `toy`.
pub(crate) struct Toy;

/// The settings.
#[derive(Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Settings {
    /// The time for which a leader keeps its role without a renewal.
    lease: Duration,
    /// Makes the run end in another way.
    trouble: Option<Trouble>,
}

/// A problem that is not caused by faults.
#[derive(Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Trouble {
    /// A machine panics.
    MachinePanics,
    /// The simulator panics.
    SimulatorPanics,
    /// Each run of a seed has another outcome.
    Unrepeatable,
    /// The checker reaches no verdict.
    Undecided,
    /// No property is exercised.
    Idle,
}

impl Default for Settings {
    fn default() -> Self {
        Self { lease: Duration(Span::secs(2)), trouble: None }
    }
}

/// The workload.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Workload {
    /// The number of clients.
    clients: u8,
}

const MUTANTS: &[PlantedBug] = &[
    PlantedBug {
        id: "toy/two-leaders",
        bug: "TP1",
        defect: "a leader that resumes does not check its lease",
        expected: "T1",
        also: &[],
        scenario: Some(include_str!("../transcripts/run.in/planted.json")),
        search: None,
    },
    // Has no scenario, so that an audit must report that.
    PlantedBug {
        id: "toy/sleeper",
        bug: "TP2",
        defect: "no node becomes a candidate",
        expected: "TL1",
        also: &[],
        scenario: None,
        search: None,
    },
];

const T1: Property = Property {
    id: "T1",
    name: "one leader",
    formula: "at no instant do two nodes lead",
    kind: PropertyKind::Invariant,
};
const T2: Property = Property {
    id: "T2",
    name: "leases are renewed in time",
    formula: "no leader acts after its lease has run out",
    kind: PropertyKind::Invariant,
};
const TL1: Property = Property {
    id: "TL1",
    name: "a leader in the end",
    formula: "within the bound after the calm begins, some node leads",
    kind: PropertyKind::Liveness,
};

impl AnySystem for Toy {
    fn description(&self) -> Description<'_> {
        Description { counters: &["leader_changes"], ..Description::default() }
    }

    fn id(&self) -> &'static str {
        "toy"
    }

    fn about(&self) -> &'static str {
        "A toy system whose leaders change with the seed"
    }

    fn settings_schema(&self) -> Schema {
        schema_for!(Settings)
    }

    fn workload_schema(&self) -> Schema {
        schema_for!(Workload)
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["leader", "follower"]
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }

    fn exempt(&self) -> &'static [BugExemption] {
        &[BugExemption {
            id: "toy/host-drops-facts",
            bug: "H5",
            why: "the system reports no facts",
        }]
    }

    fn properties(&self) -> Vec<Property> {
        vec![T1, T2, TL1]
    }

    fn prepare(&self, scenario: &Scenario) -> Result<Box<dyn PreparedScenario>, Vec<Mistake>> {
        let settings: Settings = decode_settings("settings", &scenario.settings)?;
        decode_settings::<Workload>("workload", &scenario.workload)?;
        let bound = settings.lease.0.times(4);
        if let Some(within) = scenario.calm.within.filter(|within| within.0 < bound) {
            let message = format!("found {within}, expected at least the computed bound {bound}");
            return Err(vec![Mistake::new("calm.within", message)]);
        }
        Ok(Box::new(PreparedToy { scenario: scenario.clone(), settings, bound }))
    }
}

struct PreparedToy {
    scenario: Scenario,
    settings: Settings,
    bound: Span,
}

impl PreparedScenario for PreparedToy {
    fn run(&self, seed: u64) -> Outcome {
        self.trace(seed, &mut |_| {})
    }

    fn trace(&self, seed: u64, sink: &mut dyn Recorder) -> Outcome {
        if self.settings.trouble == Some(Trouble::SimulatorPanics) {
            panic!("no such node");
        }
        let mut run = ToyRun::new(self, seed, sink);
        run.apply_faults();
        run.begin_calm_phase();
        run.outcome()
    }
}
