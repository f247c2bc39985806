//! The system `wasi`: its settings, and the faults that a module is to survive.

use crate::checks::{Conduct, LIMITS, RUNS, STEPS};
use crate::module::Module;
use crate::node::{Config, Node};
use crate::os::Launch;
use interregnum_sim::cluster::ProgramOutputs;
use interregnum_sim::files::Level;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Duration;
use interregnum_sim::system::profile::Profile;
use interregnum_workloads::{ALL_PROPERTIES, Callers, Clients, Kind, Load, SERVED, checks, grid};
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;

const DIRECTORY_SYNC: &str = "directory-sync";
/// The first two are those of a module that is not `durable`.
const FAULTS: [ChaosKind; 5] = [
    ChaosKind::Partition,
    ChaosKind::Delay,
    ChaosKind::Crash,
    ChaosKind::PowerLoss,
    ChaosKind::SlowDisk,
];

/// Returns the system with the module that all nodes run. Without one, it describes its fields, but runs no scenario.
#[must_use]
pub fn register(module: Option<Module>) -> Box<dyn AnySystem> {
    interregnum_sim::registry::register(WasiSystem(module.map(Arc::new)))
}

struct WasiSystem(Option<Arc<Module>>);

/// The settings of a module.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Settings {
    /// True if the module keeps its state in files. Random faults then include crashes, power failures and slow disks.
    durable: bool,
    /// True if a power failure can leave any state of the files that POSIX allows. Otherwise it leaves only states that ext4,
    /// XFS or btrfs can leave.
    posix_files: bool,
    /// The module's arguments, after its name.
    args: Vec<String>,
    /// The module's whole environment.
    env: BTreeMap<String, String>,
    /// The time after the faults within which clients must be answered, and broadcasts must have reached all nodes.
    recovery: Duration,
    /// The most instructions that the module may execute without waiting, roughly. Spent fuel comes back within 100 ms of
    /// simulated time.
    #[schemars(range(max = 100_000_000_000_u64))]
    fuel: u64,
}

impl Default for Settings {
    fn default() -> Self {
        let recovery = Duration(Span::secs(20));
        Self {
            durable: false,
            posix_files: true,
            args: Vec::new(),
            env: BTreeMap::new(),
            recovery,
            fuel: 2_000_000_000,
        }
    }
}

impl System for WasiSystem {
    type Process = Node;
    type Settings = Settings;
    type Load = Load;

    const ID: &'static str = "wasi";
    const ABOUT: &'static str =
        "a WebAssembly module that speaks Maelstrom's protocol, named by `--module`";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        record_kind: |record| record.0.kind(),
        seam: |event| match event {
            Event::DiskDone { ticket, .. } if ticket.is_for_folder => Some(DIRECTORY_SYNC),
            _ => None,
        },
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            record_kinds: &interregnum_sim::files::Record::KINDS,
            seams: &[DIRECTORY_SYNC],
            // A run that exceeds a limit is too slow to be repeated often.
            slow_properties: &[LIMITS.id],
            counters: &[STEPS],
            count_meanings: &[&[(STEPS, "The steps that the modules have made.")]],
            ..Description::default()
        }
    }

    fn hosting(&self) -> Hosting<'_, Self::Process> {
        Hosting {
            program_outputs: Some(ProgramOutputs {
                record: |record| Some(&record.0),
                ticket: |_| None,
                is_line: |_| false,
            }),
            profile: &Profile::MODULES,
            ..Hosting::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        [&[RUNS, LIMITS], ALL_PROPERTIES].concat()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Node>, Vec<Mistake>> {
        let Settings { args, env, fuel, .. } = setup.settings;
        let node_count = setup.scenario.cluster.nodes;
        let module = self.0.clone().ok_or_else(|| {
            vec![
                Mistake::new("system", "this system needs a module")
                    .with_help("name it with `--module node.wasm`"),
            ]
        })?;
        let arguments = ["node".to_owned()].into_iter().chain(args.iter().cloned()).collect();
        let environment = env.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let launch = Arc::new(Launch { arguments, environment, fuel: *fuel });
        let topology = (setup.load.name == Kind::Broadcast).then(|| grid(node_count));
        let level = if setup.settings.posix_files { Level::Posix } else { Level::Linux };
        let config = Arc::new(Config { module, launch, level, node_count, topology });
        Ok(Deployment::one_each(node_count, |_| Arc::clone(&config)))
    }

    fn workload(&self, setup: &Setup<'_, Self>) -> Result<Box<dyn Workload<Node>>, Vec<Mistake>> {
        setup.load.check(setup.scenario)?;
        let callers = Callers::AnyOf(setup.scenario.cluster.nodes);
        Ok(Box::new(Clients::new(setup.load.clone(), callers)))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Node>>> {
        let callers = Callers::AnyOf(setup.scenario.cluster.nodes);
        let mut all = vec![Conduct::default().into_check()];
        all.extend(checks(setup.load, callers, setup.settings.recovery.0));
        all
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        Tolerance::of(if setup.settings.durable { &FAULTS } else { &FAULTS[..2] })
    }

    /// A broadcast may need every link of its topology, and any node may be the only one with an element of a set.
    fn core(&self, setup: &Setup<'_, Self>, _: View<'_, Node>) -> SufficientSets {
        let majority = SufficientSets::majority(setup.scenario.cluster.nodes);
        let at_least = if matches!(setup.load.name, Kind::Broadcast | Kind::Set) {
            majority.among.len()
        } else {
            majority.at_least
        };
        SufficientSets { at_least, ..majority }
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        setup.load.calm_bound(setup.settings.recovery.0)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&SERVED)
    }
}
