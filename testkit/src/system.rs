//! A [`Simulation`] as a system of the simulator.

use crate::failures::describes;
use crate::frontend::{Frontend, SetupOf};
use crate::simulation::{NodeKinds, Simulation, role_timeline};
use interregnum_core::mixed::{AnyMachine, MixedConfig};
use interregnum_sim::cluster::property_time::PropertyTime;
use interregnum_sim::cluster::{Readiness, RealPrograms};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::{Parts, Registrable};
use interregnum_sim::scenario::{ExpectedResult, Scenario, to_formatted_json};
use interregnum_sim::system::encoding::Encoding;
use interregnum_sim::system::erased::{
    DynSystem, ErasedSystem, erase_check, erase_encoding, erase_workload,
};
use interregnum_sim::system::profile::Profile;
use interregnum_sim::system::{NodeKind, ProgramPlan, RandomSettings, SlowService, Slowness};
use serde_json::Value;
use std::sync::Arc;

impl<M: Machine, F: Frontend<M>> Registrable for Simulation<M, F> {
    type Machine = M;
    type System = ErasedSystem<F::Settings, F::Load>;

    fn into_system(self) -> Self::System {
        ErasedSystem(Box::new(self))
    }

    fn add_encoding(parts: &mut Parts<Self::System>, encoding: Arc<dyn Encoding<M>>) {
        parts.encodings.push(erase_encoding(encoding));
    }

    fn register(parts: Parts<Self::System>) -> Box<dyn AnySystem> {
        F::register(parts)
    }
}

impl<M: Machine, F: Frontend<M>> DynSystem<F::Settings, F::Load> for Simulation<M, F> {
    fn description(&self) -> Description<'_> {
        let resolved = self.resolved();
        Description {
            id: Some(self.name),
            about: Some(F::ABOUT),
            needs_clients: F::has_clients(self),
            node_kinds: &resolved.node_kinds,
            message_classes: resolved.listed_classes,
            seams: F::SEAMS,
            service_faults: resolved.drawn_classes,
            has_old_replies: self.conventions.has_old_replies,
            extra_settings: &self.settings.declared,
            assumptions: resolved.scenario.as_ref().ok(),
            default_workload: self.programs.as_ref().map(|programs| &programs.default_workload),
            ..Description::default()
        }
    }

    fn hosting(&self) -> Hosting<'_, AnyMachine> {
        let real_programs = self.programs.as_ref().map(|programs| &*programs.support as _);
        Hosting {
            has_ordered_links: self.has_ordered_links,
            connection_news: self.connection_news.as_deref(),
            has_local_calls: F::has_local_calls(self),
            wall_clock_start: self.wall_clock_start,
            profile: self.profile(),
            operating_system: self.operating_system.as_ref(),
            real_programs,
            program_outputs: real_programs.map(RealPrograms::outputs),
            seam_finder: self.seam_finder,
            message_bytes: |message| M::message_bytes(message.typed()),
            script: self.script.as_ref(),
        }
    }

    fn vary(&self, random_settings: &mut RandomSettings) {
        for setting in &self.settings.declared {
            setting.draw(random_settings);
        }
    }

    fn programs(&self, setup: &SetupOf<'_, M, F>) -> ProgramPlan {
        ProgramPlan {
            nodes: self.nodes_with_programs(setup.scenario.cluster.nodes),
            commands: self.commands_of(setup.scenario.cluster.nodes),
            may_spare_clients: F::may_spare_clients(setup),
            needs_warm_up: F::needs_warm_up(self, setup),
        }
    }

    fn readiness(&self, setup: &SetupOf<'_, M, F>) -> Option<Readiness<AnyMachine>> {
        self.readiness_in(setup.scenario)
    }

    fn service(&self) -> Option<&'static Property> {
        F::SERVICE.or(self.full_recovery.map(|(property, _)| property))
    }

    fn recovers_fully(&self, _: &SetupOf<'_, M, F>) -> Option<FullRecovery> {
        let (_, within) = self.full_recovery?;
        let roles = &self.resolved().target_words[self.node_kinds.0.len()..];
        let recovery = FullRecovery::within(within, roles).stated_by_test();
        Some(self.roles_of_sick_nodes.map_or(recovery, |it| recovery.working_beside_sick_nodes(it)))
    }

    fn is_known_failure(&self, failure: &Failure) -> bool {
        let ids = Vec::from_iter(self.properties.iter().map(|property| property.id));
        self.known_failures
            .iter()
            .flatten()
            .any(|text| describes(text, failure.property.id, &failure.what, &ids))
    }

    fn slow_service(&self, _: &SetupOf<'_, M, F>, slowness: &Slowness) -> Option<SlowService> {
        let (property, within) = self.slow_service?;
        Some(SlowService::within(property, within(slowness)))
    }

    fn properties(&self) -> Vec<Property> {
        self.properties.iter().copied().chain(F::PROPERTIES).copied().collect()
    }

    fn deploy(&self, setup: &SetupOf<'_, M, F>) -> Result<Deployment<AnyMachine>, Vec<Mistake>> {
        if let Err(contradictions) = &self.resolved().scenario {
            return Err(vec![Mistake::new("system", contradictions.clone())]);
        }
        let count = setup.scenario.cluster.nodes;
        if !self.node_kinds.0.is_empty() && self.allows_any_size {
            let message = "a test with kinds of nodes cannot have `any_size`";
            return Err(vec![Mistake::new("cluster.nodes", message)]);
        }
        if let (Some(kind), Some(nodes)) = (self.changing_kind(), self.requests.possible_members)
            && (setup.scenario.possible_members() != nodes
                || Some(setup.scenario.members().spares) != self.requests.spares)
        {
            let message = format!("the test has fixed the nodes and the spares of `{kind}`");
            let mistake = Mistake::new("workload.members", message);
            return Err(vec![mistake.with_help("leave out `spares` and `among`")]);
        }
        if let Some(Readiness { kinds, at_least, .. }) = self.readiness_in(setup.scenario)
            && at_least > 0
            && (self.membership.is_some() || kinds.iter().any(|nodes| nodes.len() <= at_least))
        {
            let message = "`keeps_ready` needs fixed members, and a count below their number in each recovering kind";
            return Err(vec![Mistake::new("cluster.nodes", message)]);
        }
        let required = self.founder_count.saturating_add(setup.scenario.members().spares);
        if !self.allows_any_size && count != required {
            let mistake =
                Mistake::new("cluster.nodes", format!("found `{count}`, expected {required}"));
            return Err(vec![mistake.with_help(help_with_size(&self.node_kinds, F::SOURCE))]);
        }
        Ok(Deployment::one_each(count, |node| {
            MixedConfig::erasing::<M>(self.config_of(node, setup.scenario))
        }))
    }

    fn workload(
        &self,
        setup: &SetupOf<'_, M, F>,
    ) -> Result<Box<dyn Workload<AnyMachine>>, Vec<Mistake>> {
        F::workload(self, setup).map(erase_workload)
    }

    fn checks(&self, setup: &SetupOf<'_, M, F>) -> Vec<Box<dyn Check<AnyMachine>>> {
        let mut checks: Vec<_> =
            self.checks.iter().map(|new_check| new_check(self, setup.scenario)).collect();
        if self.full_recovery.is_some() {
            for new_check in &self.checks_of_full_recovery {
                checks.push(new_check(self, setup.scenario));
            }
        }
        checks.extend(F::checks(self, setup).into_iter().map(erase_check));
        if self.conventions.sorts_roles {
            for (name, has_role) in &self.roles {
                checks.push(role_timeline(name, has_role));
            }
        }
        checks.push(Box::new(Declared {
            properties: self.properties.clone(),
            calm_time: self.min_calm_time(),
            calm_at: None,
            is_settled: false,
        }));
        checks
    }

    fn tolerance(&self, setup: &SetupOf<'_, M, F>) -> Tolerance {
        let mut tolerance = Tolerance::of(self.resolved().fault_kinds);
        let has_default_faults = setup.scenario.chaos.as_ref().is_some_and(|it| it.kinds.is_none());
        if self.conventions.tolerates_listed_kinds && !has_default_faults {
            tolerance.kinds = ChaosKind::GENERAL;
        }
        // Any node may tear a write, because that destroys only what the node overwrites. Only a minority of each kind may lose other data.
        use ChaosKind::*;
        let kinds = self.node_kinds.0.iter().filter(|kind| !kind.is_service && !kind.is_client);
        let nodes =
            kinds.map(|kind| kind.nodes.len()).fold(setup.scenario.founders().len(), u32::min);
        let is_destructive = |kind: &ChaosKind| {
            [Rot, BadSector, BlankDisk, LostWrite, MisdirectedWrite].contains(kind)
        };
        let is_limited =
            self.conventions.tolerates_listed_kinds || tolerance.kinds.iter().any(is_destructive);
        tolerance.damaged_copies =
            if is_limited { nodes.saturating_sub(1) / 2 } else { setup.scenario.founders().len() };
        let mut rate_ppm = setup.scenario.clocks.rate_ppm;
        if rate_ppm == 0 {
            // A file with exact clocks must not lift the test's limit on faults of clocks.
            rate_ppm = self.description().assumptions.map_or(0, |assumed| assumed.clocks.rate_ppm);
        }
        if let Some(usual_ppm) = self.conventions.clock_rate_ppm {
            tolerance.clock_rate_ppm = usual_ppm.max(rate_ppm);
        } else if rate_ppm > 0 {
            tolerance.clock_rate_ppm = rate_ppm;
        }
        tolerance
    }

    fn core(&self, setup: &SetupOf<'_, M, F>, view: View<'_, AnyMachine>) -> SufficientSets {
        self.core_of(without_spares(setup.scenario), view)
    }

    fn serving(
        &self,
        setup: &SetupOf<'_, M, F>,
        _: NodeSet,
        view: View<'_, AnyMachine>,
    ) -> SufficientSets {
        let mut sets = self.core(setup, view);
        if self.full_recovery.is_some()
            && !self.profile().waits_until_ready
            && let Some(readiness) = self.readiness_in(setup.scenario)
        {
            // A node may need a majority of others to become ready. A real program only needs time for its start.
            for node in readiness.among.iter() {
                let _time = PropertyTime::begin(node, view);
                if !view.machine(ProcessId::main(node)).is_some_and(&readiness.is_ready) {
                    sets.among.remove(node);
                }
            }
        }
        sets
    }

    fn membership(&self) -> Option<&dyn Membership<AnyMachine>> {
        self.membership.is_some().then_some(self)
    }

    fn calm_bound(&self, setup: &SetupOf<'_, M, F>) -> Span {
        self.calm_bound.max(self.min_calm_time()).max(F::calm_bound(setup))
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.resolved().target_words
    }

    fn resolve(&self, role: &str, _: Option<&Value>, view: View<'_, AnyMachine>) -> Vec<ProcessId> {
        let Some((_, has_role)) = self.roles.iter().find(|(name, _)| *name == role) else {
            let kind = self.node_kinds.iter().filter(|(name, _)| *name == role);
            return kind.flat_map(|(_, nodes)| nodes.iter()).map(ProcessId::main).collect();
        };
        let mut holders = Vec::new();
        for process in view.processes() {
            let _time = PropertyTime::begin(process.node, view);
            if view.machine(process).is_some_and(&**has_role) {
                holders.push(process);
            }
        }
        holders
    }

    fn only_simulated(&self, setup: &SetupOf<'_, M, F>) -> Option<String> {
        if setup.scenario.script.is_some() {
            return Some("no script can drive real processes".to_owned());
        }
        setup.mutant.map(|_| "real processes have no planted bugs".to_owned())
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        self.bugs.get_or_init(|| {
            Vec::leak(self.bug_names.iter().map(|name| self.planted_bug(name)).collect())
        })
    }
}

impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    pub(crate) const fn profile(&self) -> &'static Profile {
        match (&self.programs, &self.operating_system) {
            (Some(_), _) => &Profile::PROGRAMS,
            (None, Some(_)) => &Profile::TOKIO,
            (None, None) => &Profile::MACHINES,
        }
    }

    /// Returns the configuration of a node in this scenario.
    #[doc(hidden)]
    pub fn config_of(&self, node: NodeId, scenario: &Scenario) -> M::Config {
        let mut config = (self.config)(node, without_spares(scenario), &self.node_kinds);
        self.settings.apply(scenario, &mut config);
        config
    }

    /// Returns the kinds of nodes, for a frontend that describes the system by them.
    #[doc(hidden)]
    pub fn kinds_of_nodes(&self) -> &[NodeKind] {
        &self.resolved().node_kinds
    }

    /// Returns the time for which healed nodes run at least, so that invariants see their recovery, and the late writes of a store.
    fn min_calm_time(&self) -> Span {
        if self.profile().waits_until_ready {
            return self.conventions.min_calm_time_of_programs;
        }
        Span::millis(if self.service_classes().is_empty() { 500 } else { 2100 })
    }

    pub(crate) fn first_kind(&self, scenario: &Scenario) -> NodeSet {
        self.node_kinds.0.first().map_or(NodeSet::first(scenario.cluster.nodes), |kind| kind.nodes)
    }

    pub(crate) fn readiness_in(&self, scenario: &Scenario) -> Option<Readiness<AnyMachine>> {
        let is_ready = self.is_ready.or(self.kept_ready.is_some().then_some(|_| true))?;
        let mut kinds = Vec::new();
        for (name, nodes) in self.node_kinds.iter() {
            if self.recovering_kinds.contains(&name) {
                kinds.push(nodes);
            }
        }
        if kinds.is_empty() {
            kinds.push(self.first_kind(scenario));
        }
        let among = kinds.iter().flat_map(|nodes| nodes.iter()).collect();
        let size = kinds.iter().map(|nodes| nodes.len()).min().unwrap_or(0);
        let size = u8::try_from(size).unwrap_or(u8::MAX);
        let kept_count = self.kept_ready.as_ref().map_or(0, |count_of| count_of(size));
        let is_ready = move |machine: &AnyMachine| machine.get().is_some_and(is_ready);
        let mut readiness = Readiness::new(among, is_ready, kept_count.into());
        readiness.kinds = kinds;
        Some(readiness)
    }

    /// Describes a bug for `audit`, with the test's own scenario.
    fn planted_bug(&self, name: &'static str) -> PlantedBug {
        let id = format!("{}/{name}", self.name);
        // With a contradiction, `deploy` refuses every scenario and gives the reason.
        let own = self.resolved().scenario.clone().unwrap_or_else(|_| Scenario::new(self.name));
        let mut scenario = Scenario { mutant: Some(id.clone()), ..own };
        scenario.expect.observed = ExpectedResult::Violated;
        scenario.workload.extend(self.description().default_workload.cloned().unwrap_or_default());
        PlantedBug {
            id: id.leak(),
            bug: name,
            defect: if self.programs.is_some() {
                "a variant of a program has this bug"
            } else {
                "the machine has this bug behind `has_bug`"
            },
            expected: PlantedBug::ANY_PROPERTY,
            also: &[],
            scenario: Some(to_formatted_json(&scenario).leak()),
            search: None,
        }
    }
}

fn without_spares(scenario: &Scenario) -> NodeSet {
    NodeSet::first(scenario.cluster.nodes).difference(scenario.spares())
}

/// Returns the help for a scenario with a wrong number of nodes.
fn help_with_size(kinds: &NodeKinds, source: &str) -> String {
    if kinds.0.is_empty() {
        return "`Simulation::any_size` allows other numbers".to_owned();
    }
    let sizes =
        Vec::from_iter(kinds.iter().map(|(name, nodes)| format!("{} `{name}`", nodes.len())));
    format!("{source} has {}", sizes.join(" and "))
}

/// Lists the properties in each outcome, even assertions that the run has not reached. Keeps the run going for
/// `calm_time`.
struct Declared {
    properties: Vec<&'static Property>,
    calm_time: Span,
    calm_at: Option<TrueTime>,
    is_settled: bool,
}

impl Check<AnyMachine> for Declared {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm, EventKind::Fired, EventKind::Asked])
    }

    fn observe(
        &mut self,
        event: &Event<'_, AnyMachine>,
        view: View<'_, AnyMachine>,
        _: &mut Report,
    ) {
        if let Event::Calm { .. } = event {
            self.calm_at = Some(view.now());
        }
        self.is_settled = self.calm_at.is_some_and(|at| view.now().since(at) >= self.calm_time);
    }

    fn settled(&self) -> bool {
        self.is_settled || self.calm_time == Span::ZERO
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        self.properties.iter().copied().map(PropertyCounts::new).collect()
    }
}
