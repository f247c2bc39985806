//! The system `leadership` for scenarios with `workload.members`.
//!
//! It leaves out the checks that assume a session on every healthy node: those of `role_table`, `store_disks`, `home_moves`
//! and `priorities`.

use crate::{LeadershipSettings, LeadershipSystem, Planted, RoleTable, Users};
use crate::{calls, clients, fault_targets, leader_notices, periods, replies};
use interregnum_core::leadership::{self, ChangingLog, Config, RoleId, SERVICE};
use interregnum_core::paxos::CorrectRules;
use interregnum_paxos::eras;
use interregnum_paxos::properties::{A10, A11, V24};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::{EndOfClaims, concat_names};
use serde_json::Value;

type Log = ChangingLog<Planted>;
type Process = crate::Process<Log>;

const MESSAGE_CLASSES: [&str; crate::MESSAGE_CLASSES.len() + 3] =
    concat_names(&crate::MESSAGE_CLASSES, eras::MESSAGE_CLASSES);
const RECORD_KINDS: [&str; crate::RECORD_KINDS.len() + 1] =
    concat_names(&crate::RECORD_KINDS, eras::RECORD_KINDS);

#[derive(Debug)]
pub(super) struct ChangingLeadership;

const fn fixed<'a>(setup: &Setup<'a, ChangingLeadership>) -> Setup<'a, LeadershipSystem> {
    let Setup { scenario, settings, load, mutant } = *setup;
    Setup { scenario, settings, load, mutant }
}

impl System for ChangingLeadership {
    type Process = Process;
    type Settings = LeadershipSettings;
    type Load = Users;

    const ID: &'static str = LeadershipSystem::ID;
    const ABOUT: &'static str = LeadershipSystem::ABOUT;
    const NOTATION: &'static [(&'static str, &'static str)] = LeadershipSystem::NOTATION;
    const MESSAGE_CLASSES: &'static [&'static str] = &MESSAGE_CLASSES;
    const SEAMS: &'static [&'static str] = LeadershipSystem::SEAMS;
    const RECORD_KINDS: &'static [&'static str] = &RECORD_KINDS;

    fn properties(&self) -> Vec<Property> {
        [LeadershipSystem.properties(), vec![A10, A11, V24]].concat()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process>, Vec<Mistake>> {
        let deploy = |Deployed { id, config, running, .. }: Deployed<crate::Process>| {
            let Config { log, .. } = &config;
            let records =
                leadership::with_first_start::<Planted, RoleId, Log>(eras::initial_records(log));
            Deployed {
                id,
                records: records.filter(|_| id.part == SERVICE).collect(),
                config,
                running,
            }
        };
        let processes = LeadershipSystem.deploy(&fixed(setup))?.processes;
        Ok(Deployment { processes: processes.into_iter().map(deploy).collect(), shared_disks: 0 })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        LeadershipSystem.workload(&fixed(setup))?;
        Ok(Box::new(clients::UsersAndWatchers::new(setup.load, setup.settings, setup.scenario)))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process>>> {
        let Setup { settings, load, scenario, .. } = *setup;
        let leader_bound =
            settings.leader_bound(load, scenario) + eras::change_bound(&settings.log, scenario);
        let mut checks = crate::role_checks(&fixed(setup), leader_bound, self.calm_bound(setup));
        checks.extend([
            replies::ReplyCheck::default().into_check(),
            calls::CallCheck::default().into_check(),
            periods::PeriodCheck::default().into_check(),
            eras::layer_check::<_, RoleTable, CorrectRules>(&settings.log, scenario),
        ]);
        checks.extend(
            (!settings.library).then(|| leader_notices::LeaderNoticeCheck::default().into_check()),
        );
        checks.extend(crate::deviation_counter(&fixed(setup)));
        checks
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        LeadershipSystem.tolerance(&fixed(setup))
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Process>) -> SufficientSets {
        self.core_of(setup.scenario.founders(), view)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        LeadershipSystem.calm_bound(&fixed(setup))
            + eras::change_bound(&setup.settings.log, setup.scenario)
    }

    fn membership(&self) -> Option<&dyn Membership<Process>> {
        Some(self)
    }

    fn unworkable_settings(&self, setup: &Setup<'_, Self>) -> Vec<Mistake> {
        LeadershipSystem.unworkable_settings(&fixed(setup))
    }

    fn vary(&self, variation: &mut RandomSettings) {
        LeadershipSystem.vary(variation);
    }

    fn is_answer(reply: &<Process as Machine>::Reply) -> bool {
        crate::is_answer(reply)
    }

    fn parts(&self) -> &'static [&'static str] {
        LeadershipSystem.parts()
    }

    fn target_words(&self) -> &'static [&'static str] {
        LeadershipSystem.target_words()
    }

    fn process_words(&self) -> &'static [&'static str] {
        LeadershipSystem.process_words()
    }

    fn targets_with_argument(&self) -> &'static [&'static str] {
        LeadershipSystem.targets_with_argument()
    }

    fn resolve(
        &self,
        word: &str,
        argument: Option<&Value>,
        view: View<'_, Process>,
    ) -> Vec<ProcessId> {
        fault_targets::resolve(word, argument, view)
    }

    fn wrong_argument(&self, scenario: &Scenario, word: &str, argument: &Value) -> Option<String> {
        fault_targets::wrong_argument(scenario, word, argument)
    }

    fn message_class(message: &<Process as Machine>::Message) -> &'static str {
        fault_targets::message_class(message, eras::message_class)
    }

    fn record_kind(record: &<Process as Machine>::Record) -> &'static str {
        fault_targets::record_kind(record, eras::record_kind)
    }

    fn seam(event: &Event<'_, Process>) -> Option<&'static str> {
        fault_targets::seam(event)
    }

    fn glance(process: &Process) -> String {
        process.to_string()
    }

    fn ends_claims(event: &Event<'_, Process>) -> Option<EndOfClaims> {
        eras::end_of_claims::<_, RoleTable, CorrectRules>(event)
    }

    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        LeadershipSystem.holds_beyond(property, excess)
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        LeadershipSystem.mutants()
    }

    fn exempt(&self) -> &'static [BugExemption] {
        LeadershipSystem.exempt()
    }

    fn forged(fact: &<Process as Machine>::Fact) -> Option<<Process as Machine>::Fact> {
        LeadershipSystem::forged(fact)
    }

    fn probes(&self, setup: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        LeadershipSystem.probes(&fixed(setup))
    }

    fn counters(&self) -> &'static [&'static str] {
        LeadershipSystem.counters()
    }
}

impl Membership<Process> for ChangingLeadership {
    fn change_call(&self, request: ChangeRequest) -> Option<<Process as Machine>::Call> {
        Some(Layers::Lower(eras::change_call(request)))
    }

    fn members(&self, view: View<'_, Process>) -> Option<(u64, NodeSet)> {
        view.with_layer(eras::complete_era::<RoleTable, CorrectRules>)
    }

    fn core_of(&self, members: NodeSet, view: View<'_, Process>) -> SufficientSets {
        view.with_layer(|view: View<'_, Log>| eras::healable_nodes(members, view))
    }
}
