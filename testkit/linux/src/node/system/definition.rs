//! The system `programs`. It is a [`Simulation`], as a Rust test of programs is, so this file has only the differences.

use super::kinds::InstalledKind;
use super::preferred_servers::PreferredServers;
use crate::node::checks::coverage::SomeCheck;
use crate::node::description::installation::Config;
use crate::node::life::machine::Process;
use crate::node::simulation::{REQUIRED_ROLE_PREFIX, add_programs};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, SeamTrigger};
use interregnum_sim::system::erased::DynSystem;
use interregnum_testkit::{Conventions, Frontend, SetupOf, Simulation};
use interregnum_workloads::{
    ALL_PROPERTIES, Callers, Clients, Kind, Load, SERVED, checks_never_naming,
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::slice;

type ProgramsSystem = Simulation<Process, Cli>;

pub(super) fn system_of(kinds: &[InstalledKind], workload: Map<String, Value>) -> ProgramsSystem {
    let node_kinds = kinds.iter().map(|installed| installed.kind.clone()).collect();
    let installed = kinds.to_vec();
    let has_client = kinds.iter().any(|installed| installed.kind.is_client);
    let mut system =
        Simulation::of_frontend(conventions(has_client), node_kinds, move |node, all| {
            let own = installed.iter().find(|it| it.kind.nodes.contains(node));
            Config::new(
                &own.expect("each node has a kind").installation,
                node,
                all.iter().collect(),
            )
        });
    for InstalledKind { kind, installation } in kinds {
        system = add_programs(system, Some(kind.name), slice::from_ref(installation));
    }
    system.with_default_workload(workload)
}

const fn conventions(has_client: bool) -> Conventions {
    let mut conventions = Conventions::OF_TESTS;
    conventions.has_old_replies = false;
    conventions.sorts_roles = true;
    conventions.tolerates_listed_kinds = true;
    conventions.clock_rate_ppm = Some(1_000);
    if has_client {
        // The checks of the workload keep the run going until the servers have recovered.
        conventions.min_calm_time_of_programs = Span::ZERO;
    }
    conventions
}

/// The settings of a cluster of real programs. The programs themselves are named only by `--programs`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Settings {
    /// The time after the faults within which clients must be answered again. If the programs file has `recovers_fully`, that
    /// time is the default.
    recovery: Duration,
}

impl Default for Settings {
    /// After a partition of 20 s, TCP can be silent for 13 s. An election and the restart of a client may follow.
    fn default() -> Self {
        Self { recovery: Duration(Span::secs(30)) }
    }
}

/// The frontend of `interregnum --programs`. The scenario names a workload, and client programs perform its requests.
pub(super) struct Cli;

impl Frontend<Process> for Cli {
    type Settings = Settings;
    type Load = Load;

    const ID: &'static str = interregnum_sim::system::profile::PROGRAMS_SYSTEM;
    const ABOUT: &'static str = "unchanged Linux programs, named by `--programs`";
    const SOURCE: &'static str = "the file of `--programs`";

    const SEAMS: &'static [&'static str] = &[SeamTrigger::SEND, SeamTrigger::REPLY];
    const PROPERTIES: &'static [Property] = ALL_PROPERTIES;
    const SERVICE: Option<&'static Property> = Some(&SERVED);

    fn has_clients(system: &ProgramsSystem) -> bool {
        // The system without programs stands for any file.
        system.kinds_of_nodes().is_empty() || !client_nodes(system).is_empty()
    }

    fn has_local_calls(_: &ProgramsSystem) -> bool {
        true
    }

    fn workload(
        system: &ProgramsSystem,
        setup: &SetupOf<'_, Process, Cli>,
    ) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        if !Self::has_clients(system) {
            if !setup.scenario.workload.is_empty() {
                let mistake = Mistake::new("workload", "a workload needs a client");
                return Err(vec![
                    mistake.with_help("leave it out, or add `client` to the file of `--programs`"),
                ]);
            }
            return Ok(Box::new(Clients::new(setup.load.clone(), Callers::Local(NodeSet::EMPTY))));
        }
        setup.load.check(setup.scenario)?;
        let clients = client_nodes(system);
        let needed = setup.load.name.min_clients();
        if clients.len() < needed {
            let mistake = Mistake::new(
                "workload.name",
                format!("this workload needs at least {needed} clients"),
            );
            return Err(vec![
                mistake.with_help("raise `client.count` in the file of `--programs`"),
            ]);
        }
        let mut workload =
            Clients::new(setup.load.clone(), Callers::Local(clients)).naming_servers();
        workload = workload.never_naming(nodes_without_data(system, setup));
        if !setup.scenario.workload.contains_key("keys") {
            workload = workload.with_fresh_keys();
        }
        Ok(Box::new(workload))
    }

    fn checks(
        system: &ProgramsSystem,
        setup: &SetupOf<'_, Process, Cli>,
    ) -> Vec<Box<dyn Check<Process>>> {
        if !Self::has_clients(system) {
            let is_required = |it: &Property| it.id.starts_with(REQUIRED_ROLE_PREFIX);
            let requires_role = system.properties().iter().any(is_required);
            return Vec::from_iter((!requires_role).then(|| SomeCheck.into_check()));
        }
        let callers = Callers::Local(client_nodes(system));
        let unnamed = nodes_without_data(system, setup);
        let stated = DynSystem::recovers_fully(system, setup)
            .map(|it| it.within)
            .filter(|_| !setup.scenario.settings.contains_key("recovery"));
        let recovery = stated.unwrap_or(setup.settings.recovery.0);
        let mut checks = checks_never_naming(setup.load, callers, unnamed, recovery);
        let kinds = system.kinds_of_nodes().iter().map(|kind| kind.nodes).collect();
        checks.push(PreferredServers::new(kinds).into_check());
        checks
    }

    /// A run in which no update succeeds during the faults is inconclusive, and so then is its whole range of seeds.
    fn needs_warm_up(system: &ProgramsSystem, setup: &SetupOf<'_, Process, Cli>) -> bool {
        let mut configs = system
            .kinds_of_nodes()
            .iter()
            .flat_map(|kind| kind.nodes.iter())
            .map(|node| system.config_of(node, setup.scenario));
        Self::has_clients(system)
            && !configs.any(|it| it.installation.versions()[0].program.has_faults_at_start)
    }

    /// A lock must outlive the client that holds it.
    fn may_spare_clients(setup: &SetupOf<'_, Process, Cli>) -> bool {
        setup.scenario.workload.contains_key("name") && setup.load.name != Kind::Lock
    }

    fn calm_bound(setup: &SetupOf<'_, Process, Cli>) -> Span {
        setup.load.calm_bound(setup.settings.recovery.0)
    }
}

fn client_nodes(system: &ProgramsSystem) -> NodeSet {
    let kinds = system.kinds_of_nodes();
    kinds.iter().find(|kind| kind.is_client).map_or(NodeSet::EMPTY, |kind| kind.nodes)
}

/// Returns the node of the commands, and the servers that may leave their cluster.
fn nodes_without_data(system: &ProgramsSystem, setup: &SetupOf<'_, Process, Cli>) -> NodeSet {
    let mut nodes = NodeSet::EMPTY;
    for node in system.kinds_of_nodes().iter().flat_map(|kind| kind.nodes.iter()) {
        let config = system.config_of(node, setup.scenario);
        let program = &config.installation.versions()[0].program;
        if program.serves_commands || program.removing_command.is_some() {
            nodes.insert(node);
        }
    }
    nodes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Programs;
    use interregnum_sim::scenario::{MessageFilter, Scenario};
    use interregnum_testkit::DEFAULT_FAULT_KINDS;
    use serde_json::json;
    use std::path::Path;

    fn system() -> ProgramsSystem {
        let lines = json!({ "begins": "up", "ends": "down" });
        let servers = json!([
            { "name": "db", "count": 3, "command": ["true"], "roles": { "primary": lines } },
            { "name": "log", "count": 5, "command": ["true"], "roles": { "leader": lines }, "needs": 4 },
        ]);
        let client = json!({ "count": 1, "command": ["true"] });
        let file = json!({ "version": 1, "servers": servers, "client": client }).to_string();
        system_of(&Programs::read(file.as_bytes(), Path::new("/"), &[]).unwrap().kinds, Map::new())
    }

    #[test]
    fn seeds_choose_among_the_usual_targets_and_faults() {
        let system = system();
        assert_eq!(system.target_words(), ["db", "log", "client", "leader", "primary"]);
        assert_eq!(
            Vec::from_iter(system.kinds_of_nodes().iter().map(|kind| kind.needed)),
            [3, 4, 1]
        );
        assert!(!system.description().message_classes.contains(&MessageFilter::OLD_REPLIES));
    }

    #[test]
    fn servers_must_survive_the_faults_that_a_scenario_names() {
        let system = system();
        for (chaos, kinds) in [
            (json!({ "for": "1s" }), DEFAULT_FAULT_KINDS),
            (json!({ "for": "1s", "kinds": ["rot"] }), ChaosKind::GENERAL),
            (json!(null), ChaosKind::GENERAL),
        ] {
            let mut scenario = Scenario::new("programs");
            scenario.cluster.nodes = 9;
            scenario.chaos = serde_json::from_value(chaos).unwrap();
            let tolerance = system.tolerance(&Setup {
                scenario: &scenario,
                settings: &Settings::default(),
                load: &Load::default(),
                mutant: None,
            });
            for kind in ChaosKind::GENERAL {
                assert_eq!(tolerance.kinds.contains(kind), kinds.contains(kind), "{kind:?}");
            }
            assert_eq!(tolerance.clock_rate_ppm, 1_000);
            assert_eq!(
                tolerance.damaged_copies, 1,
                "a minority of `db`; the client does not count"
            );
        }
    }
}
