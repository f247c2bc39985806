//! A [`Simulation`] as a system of the simulator.

use crate::failures::describes;
use crate::frontend::Frontend;
use crate::simulation::{NodeKinds, Simulation};
use interregnum_core::WallTime;
use interregnum_sim::check::RoleTimeline;
use interregnum_sim::cluster::{NodeCommand, OperatingSystem, Readiness, RealPrograms};
use interregnum_sim::internal::{ExtraSetting, Profile, PropertyTime};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{ExpectedResult, Scenario, SeamTrigger, to_formatted_json};
use interregnum_sim::system::{
    NewsMessage, NodeKind, RandomSettings, SeamFinder, SlowService, Slowness,
};
use serde_json::Value;
use std::sync::Arc;

impl<M: Machine, F: Frontend<M>> System for Simulation<M, F> {
    type Process = M;
    type Settings = F::Settings;
    type Load = F::Load;

    const ID: &'static str = F::ID;
    const ABOUT: &'static str = F::ABOUT;
    const SEAMS: &'static [&'static str] = F::SEAMS;

    fn seam(event: &Event<'_, M>) -> Option<&'static str> {
        match event {
            Event::Sent { .. } => Some(SeamTrigger::SEND),
            Event::Replied { .. } => Some(SeamTrigger::REPLY),
            _ => None,
        }
    }

    fn listed_classes(&self) -> &'static [&'static str] {
        self.resolved().listed_classes
    }

    fn has_old_replies(&self) -> bool {
        self.conventions.has_old_replies && !self.has_ordered_links
    }

    fn extra_settings(&self) -> &[ExtraSetting] {
        &self.settings.declared
    }

    fn vary(&self, random_settings: &mut RandomSettings) {
        for setting in &self.settings.declared {
            setting.draw(random_settings);
        }
    }

    fn assumptions(&self) -> Option<&Scenario> {
        self.resolved().scenario.as_ref().ok()
    }

    fn service_faults(&self) -> &'static [&'static str] {
        self.resolved().drawn_classes
    }

    fn seam_finder(&self) -> SeamFinder<M> {
        self.seam_finder.unwrap_or(Self::seam)
    }

    fn has_local_calls(&self) -> bool {
        F::has_local_calls(self)
    }

    fn operating_system(&self) -> Option<Arc<dyn OperatingSystem<M::Message>>> {
        self.operating_system.clone()
    }

    fn real_programs(&self) -> Option<&dyn RealPrograms<M>> {
        Some(&*self.programs.as_ref()?.support)
    }

    fn program_nodes(&self, setup: &Setup<'_, Self>) -> NodeSet {
        self.nodes_with_programs(setup.scenario.cluster.nodes)
    }

    fn needs_warm_up(&self, setup: &Setup<'_, Self>) -> bool {
        F::needs_warm_up(self, setup)
    }

    fn may_spare_clients(&self, setup: &Setup<'_, Self>) -> bool {
        F::may_spare_clients(setup)
    }

    fn commands(&self, setup: &Setup<'_, Self>) -> Vec<NodeCommand> {
        self.commands_of(setup.scenario.cluster.nodes)
    }

    fn max_repeated_runs(&self, _: &str) -> u32 {
        Profile::of(self).reduction.max_runs
    }

    fn wall_clock_start(&self) -> Option<WallTime> {
        self.wall_clock_start
    }

    fn connection_news(&self) -> Option<NewsMessage<M>> {
        self.connection_news
    }

    fn node_kinds(&self) -> Vec<NodeKind> {
        self.resolved().node_kinds.clone()
    }

    fn default_workload(&self) -> serde_json::Map<String, Value> {
        self.programs.as_ref().map(|programs| programs.default_workload.clone()).unwrap_or_default()
    }

    fn readiness(&self, setup: &Setup<'_, Self>) -> Option<Readiness<M>> {
        self.readiness_in(setup.scenario)
    }

    fn system_id(&self) -> &'static str {
        self.name
    }

    fn needs_clients(&self) -> bool {
        F::has_clients(self)
    }

    fn service(&self) -> Option<&'static Property> {
        F::SERVICE.or(self.full_recovery.map(|(property, _)| property))
    }

    fn recovers_fully(&self, _: &Setup<'_, Self>) -> Option<FullRecovery> {
        let (_, within) = self.full_recovery?;
        let roles = &self.resolved().target_words[self.node_kinds.0.len()..];
        Some(FullRecovery::within(within, roles).stated_by_test())
    }

    fn is_known_failure(&self, failure: &Failure) -> bool {
        let ids = Vec::from_iter(self.properties.iter().map(|property| property.id));
        self.known_failures
            .iter()
            .flatten()
            .any(|text| describes(text, failure.property.id, &failure.what, &ids))
    }

    fn slow_service(&self, _: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        let (property, within) = self.slow_service?;
        Some(SlowService::within(property, within(slowness)))
    }

    fn has_ordered_links(&self) -> bool {
        self.has_ordered_links
    }

    fn properties(&self) -> Vec<Property> {
        self.properties.iter().copied().chain(F::PROPERTIES).copied().collect()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<M>, Vec<Mistake>> {
        if let Err(contradictions) = &self.resolved().scenario {
            return Err(vec![Mistake::new("system", contradictions.clone())]);
        }
        let count = setup.scenario.cluster.nodes;
        let founders = setup.scenario.founders();
        if !self.node_kinds.0.is_empty() && (self.membership.is_some() || self.allows_any_size) {
            let message = "a test with kinds of nodes can have neither `members` nor `any_size`";
            return Err(vec![Mistake::new("cluster.nodes", message)]);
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
            let mut config = (self.config)(node, founders, &self.node_kinds);
            self.settings.apply(setup.scenario, &mut config);
            config
        }))
    }

    fn workload(&self, setup: &Setup<'_, Self>) -> Result<Box<dyn Workload<M>>, Vec<Mistake>> {
        F::workload(self, setup)
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<M>>> {
        let mut checks: Vec<_> =
            self.checks.iter().map(|new_check| new_check(self, setup.scenario)).collect();
        if self.full_recovery.is_some() {
            for new_check in &self.checks_of_full_recovery {
                checks.push(new_check(self, setup.scenario));
            }
        }
        checks.extend(F::checks(self, setup));
        if self.conventions.sorts_roles {
            for (name, has_role) in &self.roles {
                let has_role = Arc::clone(has_role);
                checks.push(Box::new(RoleTimeline::with_closure(name, move |it: &M| has_role(it))));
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

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let mut tolerance = Tolerance::of(self.resolved().fault_kinds);
        let has_default_faults = setup.scenario.chaos.as_ref().is_some_and(|it| it.kinds.is_none());
        if self.conventions.tolerates_listed_kinds && !has_default_faults {
            tolerance.kinds = ChaosKind::ALL;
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
            rate_ppm = self.assumptions().map_or(0, |assumed| assumed.clocks.rate_ppm);
        }
        if let Some(usual_ppm) = self.conventions.clock_rate_ppm {
            tolerance.clock_rate_ppm = usual_ppm.max(rate_ppm);
        } else if rate_ppm > 0 {
            tolerance.clock_rate_ppm = rate_ppm;
        }
        tolerance
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, M>) -> SufficientSets {
        self.core_of(setup.scenario.founders(), view)
    }

    fn serving(&self, setup: &Setup<'_, Self>, view: View<'_, M>) -> SufficientSets {
        let mut sets = self.core(setup, view);
        if self.full_recovery.is_some()
            && !Profile::of(self).waits_until_ready
            && let Some(readiness) = self.readiness_in(setup.scenario)
        {
            // A node may need a majority of others to become ready. A real program only needs time for its start.
            for node in readiness.among.iter() {
                let _time = PropertyTime::begin(node, view);
                if !view.machine(ProcessId::main(node)).is_some_and(readiness.is_ready) {
                    sets.among.remove(node);
                }
            }
        }
        sets
    }

    fn membership(&self) -> Option<&dyn Membership<M>> {
        self.membership.is_some().then_some(self)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        self.calm_bound.max(self.min_calm_time()).max(F::calm_bound(setup))
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.resolved().target_words
    }

    fn resolve(&self, role: &str, _: Option<&Value>, view: View<'_, M>) -> Vec<ProcessId> {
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

    fn only_simulated(&self, setup: &Setup<'_, Self>) -> Option<String> {
        setup.mutant.map(|_| "real processes have no planted bugs".to_owned())
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        self.bugs.get_or_init(|| {
            Vec::leak(self.bug_names.iter().map(|name| self.planted_bug(name)).collect())
        })
    }
}

impl<M: Machine, F: Frontend<M>> Membership<M> for Simulation<M, F> {
    fn change_call(&self, request: ChangeRequest) -> Option<M::Call> {
        (self.membership.as_ref()?.change_call)(request)
    }

    fn members(&self, view: View<'_, M>) -> Option<(u64, NodeSet)> {
        let running = view.processes().filter_map(|process| view.machine(process));
        running.map(self.membership.as_ref()?.committed).max_by_key(|(version, _)| *version)
    }

    fn core_of(&self, members: NodeSet, _: View<'_, M>) -> SufficientSets {
        let at_least = if self.needs_all_nodes { members.len() } else { members.len() / 2 + 1 };
        SufficientSets { among: members, at_least, hub: false }
    }
}

impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    /// Returns the time for which healed nodes run at least, so that invariants see their recovery, and the late writes of a store.
    fn min_calm_time(&self) -> Span {
        if Profile::of(self).waits_until_ready {
            return self.conventions.min_calm_time_of_programs;
        }
        Span::millis(if self.service_classes().is_empty() { 500 } else { 2100 })
    }

    pub(crate) fn first_kind(&self, scenario: &Scenario) -> NodeSet {
        self.node_kinds.0.first().map_or(NodeSet::first(scenario.cluster.nodes), |kind| kind.nodes)
    }

    pub(crate) fn readiness_in(&self, scenario: &Scenario) -> Option<Readiness<M>> {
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
        scenario.workload.extend(self.default_workload());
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

impl<M: Machine> Check<M> for Declared {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm, EventKind::Fired, EventKind::Asked])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, _: &mut Report) {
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
