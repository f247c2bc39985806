//! The scenarios of `--workload`, in which a module or real programs serve a workload under random faults.
//!
//! Each is a built-in scenario with a name such as `programs/set+clock-step` or `wasi/lin-kv-3-durable`. A
//! model follows its workload, as in `programs/txn-list-append@serializable`. Results and the command lines of
//! replays have only that name, so it must hold all options. Only this module writes and reads such names.

use crate::further_faults::{self, FurtherFaults};
use interregnum_core::Span;
use interregnum_sim::check::transactions::IsolationModel;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::scenario::{ChaosKind, CommandKind, Duration, Scenario, format_json};
pub(crate) use interregnum_sim::system::profile::PROGRAMS_SYSTEM;
use serde::Serialize;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

pub(crate) const WORKLOADS: [&str; 7] =
    ["echo", "unique-ids", "broadcast", "lin-kv", "set", "lock", TRANSACTIONS];
pub(crate) const TRANSACTIONS: &str = "txn-list-append";
/// This stands in the place of a workload for a programs file without a client.
pub(crate) const NO_WORKLOAD: &str = "checks";
/// The name of the system of `--module`.
pub(crate) const MODULE_SYSTEM: &str = "wasi";
/// The number of nodes that run a module without `--nodes`.
pub(crate) const DEFAULT_NODES: u8 = 3;
const DURABLE_ENDING: &str = "-durable";
const CALM_ENDING: &str = "-without-faults";

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct WorkloadScenario<'w> {
    /// One of [`WORKLOADS`], or [`NO_WORKLOAD`].
    pub(crate) workload: &'w str,
    pub(crate) model: Option<IsolationModel>,
    pub(crate) nodes: Nodes,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Nodes {
    Module {
        count: u8,
        is_durable: bool,
    },
    /// The file of `--programs` counts the nodes.
    Programs(FurtherFaults),
    ProgramsWithoutFaults,
}

/// The fields of the scenario's file, in their order. Users go on to edit that file, and a whole `Scenario` would fill it
/// with defaults.
#[derive(Serialize)]
struct Fields {
    version: u32,
    title: String,
    why: String,
    system: &'static str,
    cluster: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    settings: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    workload: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    chaos: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    duration: Option<Duration>,
}

impl<'w> WorkloadScenario<'w> {
    /// Returns the scenario that `scenario new` writes, if the system is one with workloads.
    pub(crate) fn first_for(system: &dyn AnySystem, workload: Option<&'w str>) -> Option<Self> {
        let nodes = match system.id() {
            MODULE_SYSTEM => Nodes::Module { count: DEFAULT_NODES, is_durable: false },
            PROGRAMS_SYSTEM => Nodes::Programs(FurtherFaults::default()),
            _ => return None,
        };
        let default = if lacks_client(system) { NO_WORKLOAD } else { "lin-kv" };
        Some(Self { workload: workload.unwrap_or(default), model: None, nodes })
    }

    /// Undoes [`Self::name`].
    pub(crate) fn named(name: &'w Path) -> Option<Self> {
        let options = name.file_name()?.to_str()?;
        let (subject, nodes) = match name.parent()?.to_str()? {
            MODULE_SYSTEM => {
                let before_ending = options.strip_suffix(DURABLE_ENDING);
                let is_durable = before_ending.is_some();
                let (subject, count) = before_ending.unwrap_or(options).rsplit_once('-')?;
                (subject, Nodes::Module { count: count.parse().ok()?, is_durable })
            }
            PROGRAMS_SYSTEM if let Some(subject) = options.strip_suffix(CALM_ENDING) => {
                (subject, Nodes::ProgramsWithoutFaults)
            }
            PROGRAMS_SYSTEM => {
                let mut parts = options.split('+');
                (parts.next()?, Nodes::Programs(FurtherFaults::of_names(parts)?))
            }
            _ => return None,
        };
        let scenario = match subject.split_once('@') {
            Some((TRANSACTIONS, model)) => {
                Self { workload: TRANSACTIONS, model: Some(IsolationModel::named(model)?), nodes }
            }
            _ => Self { workload: subject, model: None, nodes },
        };
        let has_none = scenario.workload == NO_WORKLOAD && scenario.system() == PROGRAMS_SYSTEM;
        (has_none || WORKLOADS.contains(&scenario.workload)).then_some(scenario)
    }

    pub(crate) fn name(self) -> PathBuf {
        let mut name = format!("{}/{}", self.system(), self.workload);
        if let Some(model) = self.model {
            name += &format!("@{}", model.name());
        }
        if let Nodes::Module { count, is_durable } = self.nodes {
            name += &format!("-{count}");
            if is_durable {
                name += DURABLE_ENDING;
            }
        }
        if let Nodes::Programs(further_faults) = self.nodes {
            name.extend(further_faults.names().into_iter().flat_map(|kind| ["+", kind]));
        }
        if self.nodes == Nodes::ProgramsWithoutFaults {
            name += CALM_ENDING;
        }
        name.into()
    }

    pub(crate) const fn system(self) -> &'static str {
        match self.nodes {
            Nodes::Module { .. } => MODULE_SYSTEM,
            Nodes::Programs(_) | Nodes::ProgramsWithoutFaults => PROGRAMS_SYSTEM,
        }
    }

    /// Returns the text of the scenario's file. Replays compare its hash, so its fields must not change.
    pub(crate) fn text(self, system: &dyn AnySystem) -> String {
        let Self { workload, model, nodes } = self;
        let mut load = json!({ "name": workload });
        if let Some(model) = model {
            load["model"] = model.name().into();
        }
        let mut chaos = json!({ "for": Duration(nodes.time_of_faults()) });
        if let Nodes::Programs(further_faults) = nodes
            && let Some(kinds) = further_faults.with_default_kinds()
        {
            chaos["kinds"] = json!(kinds);
        }
        let is_calm = nodes == Nodes::ProgramsWithoutFaults;
        if is_calm {
            chaos["kinds"] = json!([ChaosKind::Command]);
            chaos["exact"] = true.into();
        }
        let has_chaos = !is_calm || has_random_commands(system);
        let fields = Fields {
            version: 1,
            title: nodes.title(workload),
            why: format!("The seed chooses {}.", nodes.describe_faults()),
            system: self.system(),
            cluster: json!({ "nodes": nodes.count(system) }),
            settings: nodes.settings(),
            workload: (workload != NO_WORKLOAD).then_some(load),
            chaos: has_chaos.then_some(chaos),
            duration: (!has_chaos).then(|| Duration(nodes.time_of_faults())),
        };
        let json = serde_json::to_string(&fields).unwrap_or_default();
        format_json(json.as_bytes()).unwrap_or(json)
    }
}

impl Nodes {
    fn title(self, workload: &str) -> String {
        match self {
            Self::Module { .. } => format!("A module serves {workload} under random faults"),
            Self::Programs(_) if workload == NO_WORKLOAD => {
                "Real programs and their checks under random faults".to_owned()
            }
            Self::Programs(_) => format!("Real programs serve {workload} under random faults"),
            Self::ProgramsWithoutFaults => "Real programs run without faults".to_owned(),
        }
    }

    fn describe_faults(self) -> &'static str {
        match self {
            Self::Module { is_durable: false, .. } => "partitions and delays",
            Self::Module { .. } => "partitions, delays, crashes, power failures and slow disks",
            Self::Programs(further) if further != FurtherFaults::default() => {
                "faults of the kinds in `chaos.kinds`"
            }
            Self::Programs(_) => {
                "crashes, power failures, pauses, slow disks and faults of the network"
            }
            Self::ProgramsWithoutFaults => "the times of requests and of commands",
        }
    }

    fn count(self, system: &dyn AnySystem) -> u32 {
        match self {
            Self::Module { count, .. } => count.into(),
            Self::Programs(_) | Self::ProgramsWithoutFaults => {
                system.description().node_kinds.iter().map(|kind| kind.nodes.len()).sum()
            }
        }
    }

    fn settings(self) -> Option<Value> {
        match self {
            Self::Module { is_durable, .. } => Some(json!({ "durable": is_durable })),
            Self::Programs(_) | Self::ProgramsWithoutFaults => None,
        }
    }

    const fn time_of_faults(self) -> Span {
        match self {
            Self::Module { .. } => Span::secs(10),
            Self::Programs(_) => Span::secs(20),
            Self::ProgramsWithoutFaults => Span::secs(5),
        }
    }
}

/// Returns true if the seed starts some of the commands. Each command has a property with its name.
fn has_random_commands(system: &dyn AnySystem) -> bool {
    let properties = system.properties();
    let mut names = properties.iter().filter_map(|it| it.id.strip_prefix("command: "));
    names.any(|name| {
        CommandKind::of(name).is_driver() || CommandKind::of(name) == CommandKind::Anytime
    })
}

/// Returns true for real programs whose file has no client.
pub(crate) fn lacks_client(system: &dyn AnySystem) -> bool {
    let kinds = system.description().node_kinds;
    system.id() == PROGRAMS_SYSTEM && !kinds.is_empty() && kinds.iter().all(|kind| !kind.is_client)
}

/// Names the further faults that a scenario with random faults for real programs does not try, if there are any.
pub(crate) fn describe_untried(scenario: &Scenario) -> Option<String> {
    let chaos = scenario.chaos.as_ref()?;
    let untried = further_faults::missing_in(chaos.kinds.as_deref().unwrap_or_default());
    if scenario.system != PROGRAMS_SYSTEM || chaos.exact || untried.is_empty() {
        return None;
    }
    Some(format!(
        "these kinds of faults are not tried: {}. Add them with `--further-faults all`, or in `chaos.kinds` of a scenario file",
        untried.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_holds_all_options() {
        let programs = |names: &[&str]| {
            Nodes::Programs(FurtherFaults::of_names(names.iter().copied()).unwrap())
        };
        for (name, nodes) in [
            ("programs/lin-kv", programs(&[])),
            ("programs/lin-kv+clock-step+rot", programs(&["rot", "clock-step"])),
            ("programs/lin-kv+all+rot", programs(&["full-disk", "rot", "all"])),
            ("programs/lin-kv-without-faults", Nodes::ProgramsWithoutFaults),
            ("wasi/lin-kv-5", Nodes::Module { count: 5, is_durable: false }),
            ("wasi/lin-kv-3-durable", Nodes::Module { count: 3, is_durable: true }),
        ] {
            let scenario = WorkloadScenario { workload: "lin-kv", model: None, nodes };
            assert_eq!(scenario.name(), Path::new(name));
            assert_eq!(WorkloadScenario::named(Path::new(name)), Some(scenario));
            let model = Some(IsolationModel::ReadCommitted);
            let with_model = WorkloadScenario { workload: TRANSACTIONS, model, nodes };
            assert_eq!(WorkloadScenario::named(&with_model.name()), Some(with_model));
        }
    }

    #[test]
    fn only_all_further_faults_leave_no_kind_untried() {
        let untried = |name| {
            let kinds = FurtherFaults::of_names([name]).unwrap().with_default_kinds();
            let chaos = json!({ "for": "1s", "kinds": kinds });
            let scenario =
                json!({ "version": 1, "title": "", "system": "programs", "chaos": chaos });
            describe_untried(&serde_json::from_value(scenario).unwrap())
        };
        assert!(untried("clock-rate").unwrap().contains("not tried: clock-step, disk-error"));
        assert_eq!(untried("all"), None);
    }

    #[test]
    fn other_names_are_no_scenarios() {
        for name in [
            "set",
            "programs/set-3",
            "programs/set+rust",
            "programs/set@serializable",
            "wasi/set",
            "wasi/set-256",
            "my/programs/set",
        ] {
            assert_eq!(WorkloadScenario::named(Path::new(name)), None, "{name}");
        }
    }
}
