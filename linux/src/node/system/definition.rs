//! The settings, faults and properties of the system `programs`.

use super::kinds::InstalledKind;
use crate::node::installation::Config;
use crate::node::machine::Process;
use crate::node::simulation::Support;
use interregnum_sim::check::RoleTimeline;
use interregnum_sim::check::common::PROGRAMS_RUN;
use interregnum_sim::cluster::{OperatingSystem, RealPrograms};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Duration, Fault, SeamTrigger, SocketFault};
use interregnum_sim::system::NodeKind;
use interregnum_testkit::{DEFAULT_FAULT_KINDS, MAX_REDUCTION_RUNS, ProgramSupport};
use interregnum_workloads::{Callers, Clients, Load, PROPERTIES, SERVED, checks};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use std::sync::{Arc, LazyLock};

/// The most by which random faults let a clock run fast or slow, unless the scenario's own clocks are worse.
const CLOCK_RATE_PPM: u32 = 1_000;
const DRAWN_CLASSES: &[&str] = &[SocketFault::TcpReset.class()];

pub(super) struct ProgramsSystem {
    /// The servers, and last the clients.
    kinds: Vec<InstalledKind>,
    roles: Vec<&'static str>,
    target_words: &'static [&'static str],
    listed_classes: &'static [&'static str],
    operating_system: Arc<dyn OperatingSystem<crate::Message>>,
}

/// The settings of a cluster of real programs. The programs themselves are named only by `--programs`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Settings {
    /// The time after the faults within which clients must be answered again.
    recovery: Duration,
}

impl Default for Settings {
    /// After a partition of 20 s, TCP can be silent for 13 s. An election and the restart of a client may follow.
    fn default() -> Self {
        Self { recovery: Duration(Span::secs(30)) }
    }
}

impl ProgramsSystem {
    pub(super) fn new(kinds: Vec<InstalledKind>) -> Self {
        let mut roles = Vec::new();
        for version in kinds.iter().flat_map(|installed| installed.installation.versions()) {
            roles.extend(version.program.roles.iter().map(|role| role.name));
        }
        roles.sort_unstable();
        roles.dedup();
        let names = kinds.iter().map(|installed| installed.kind.name);
        let classes = SocketFault::ALL.iter().map(|fault| fault.class()).chain([Fault::SIGTERM]);
        Self {
            target_words: Vec::leak(names.chain(roles.iter().copied()).collect()),
            listed_classes: Vec::leak(classes.collect()),
            operating_system: <Support as ProgramSupport<Process>>::operating_system(),
            kinds,
            roles,
        }
    }

    fn nodes(&self) -> NodeSet {
        self.kinds.iter().flat_map(|installed| installed.kind.nodes.iter()).collect()
    }

    fn client_nodes(&self) -> NodeSet {
        self.kinds.last().map_or(NodeSet::EMPTY, |clients| clients.kind.nodes)
    }

    fn callers(&self) -> Callers {
        Callers::Local(self.client_nodes())
    }
}

impl System for ProgramsSystem {
    type Process = Process;
    type Settings = Settings;
    type Load = Load;

    const ID: &'static str = "programs";
    const ABOUT: &'static str = "unchanged Linux programs, named by `--programs`";
    const SEAMS: &'static [&'static str] = &[SeamTrigger::SEND, SeamTrigger::REPLY];

    fn properties(&self) -> Vec<Property> {
        [PROGRAMS_RUN].into_iter().chain(PROPERTIES).collect()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process>, Vec<Mistake>> {
        let count = setup.scenario.cluster.nodes;
        let kinds = Vec::from_iter(self.kinds.iter().map(|it| (it.kind.name, it.kind.nodes)));
        if NodeSet::first(count) != self.nodes() {
            let sizes = Vec::from_iter(
                kinds.iter().map(|(name, nodes)| format!("{} `{name}`", nodes.len())),
            );
            let mistake = Mistake::new(
                "cluster.nodes",
                format!("found `{count}`, expected {}", self.nodes().len()),
            );
            return Err(vec![
                mistake.with_help(format!("the file of `--programs` has {}", sizes.join(" and "))),
            ]);
        }
        Ok(Deployment::one_each(count, |node| {
            let own = self.kinds.iter().find(|installed| installed.kind.nodes.contains(node));
            Config::new(&own.expect("each node has a kind").installation, node, kinds.clone())
        }))
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        setup.load.check(setup.scenario)?;
        let needed = setup.load.name.min_clients();
        if self.client_nodes().len() < needed {
            let mistake = Mistake::new(
                "workload.name",
                format!("this workload needs at least {needed} clients"),
            );
            return Err(vec![
                mistake.with_help("raise `client.count` in the file of `--programs`"),
            ]);
        }
        Ok(Box::new(Clients::new(setup.load.clone(), self.callers())))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process>>> {
        let mut all = vec![<Support as ProgramSupport<Process>>::check()];
        all.extend(checks(setup.load, self.callers(), setup.settings.recovery.0));
        for &role in &self.roles {
            all.push(Box::new(RoleTimeline::with_closure(role, move |it: &Process| {
                it.has_role(role)
            })));
        }
        all
    }

    /// A scenario that names its kinds of random faults says that the servers must survive them.
    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let has_default_faults = setup.scenario.chaos.as_ref().is_some_and(|it| it.kinds.is_none());
        let mut tolerance =
            Tolerance::of(if has_default_faults { DEFAULT_FAULT_KINDS } else { ChaosKind::ALL });
        tolerance.clock_rate_ppm = CLOCK_RATE_PPM.max(setup.scenario.clocks.rate_ppm);
        let servers = self.kinds.iter().filter(|installed| !installed.kind.is_client);
        let fewest = servers.map(|installed| installed.kind.nodes.len()).min().unwrap_or(0);
        tolerance.damaged_copies = fewest.saturating_sub(1) / 2;
        tolerance
    }

    fn core(&self, _: &Setup<'_, Self>, _: View<'_, Process>) -> SufficientSets {
        SufficientSets { among: self.nodes(), at_least: self.nodes().len(), hub: false }
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        setup.load.calm_bound(setup.settings.recovery.0)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&SERVED)
    }

    fn has_local_calls(&self) -> bool {
        true
    }

    fn operating_system(&self) -> Option<Arc<dyn OperatingSystem<crate::Message>>> {
        Some(Arc::clone(&self.operating_system))
    }

    fn real_programs(&self) -> Option<&dyn RealPrograms<Process>> {
        static SUPPORT: LazyLock<Support> = LazyLock::new(Support::default);
        Some(&*SUPPORT)
    }

    fn program_nodes(&self, _: &Setup<'_, Self>) -> NodeSet {
        self.nodes()
    }

    fn node_kinds(&self) -> Vec<NodeKind> {
        self.kinds.iter().map(|installed| installed.kind.clone()).collect()
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.target_words
    }

    fn resolve(&self, word: &str, _: Option<&Value>, view: View<'_, Process>) -> Vec<ProcessId> {
        if let Some(installed) = self.kinds.iter().find(|installed| installed.kind.name == word) {
            return installed.kind.nodes.iter().map(ProcessId::main).collect();
        }
        let has_role = |id: &ProcessId| view.machine(*id).is_some_and(|it| it.has_role(word));
        view.processes().filter(has_role).collect()
    }

    fn listed_classes(&self) -> &'static [&'static str] {
        self.listed_classes
    }

    fn service_faults(&self) -> &'static [&'static str] {
        DRAWN_CLASSES
    }

    fn seam(event: &Event<'_, Process>) -> Option<&'static str> {
        match event {
            Event::Sent { .. } => Some(SeamTrigger::SEND),
            Event::Replied { .. } => Some(SeamTrigger::REPLY),
            _ => None,
        }
    }

    fn max_repeated_runs(&self, _: &str) -> u32 {
        MAX_REDUCTION_RUNS
    }
}
