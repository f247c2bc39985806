//! Combines the calls that describe a test. Its methods only store their arguments, so that their order does not matter.

use crate::frontend::Frontend;
use crate::requests::Draft;
use crate::simulation::Simulation;
use crate::store;
use interregnum_core::Machine;
use interregnum_core::NodeSet;
use interregnum_sim::scenario::{ChaosKind, Scenario, SocketFault, suggest_name};
use interregnum_sim::system::NodeKind;
use interregnum_sim::system::classes::variant_classes;
use std::collections::BTreeSet;

/// The default kinds of random faults. None of them damages a synced record or a clock.
pub const DEFAULT_FAULT_KINDS: &[ChaosKind] = {
    use ChaosKind::*;
    &[Crash, PowerLoss, Pause, Partition, Loss, Delay, Hold, Clog, Slow, SlowDisk, Duplication]
};

/// The values that depend on several calls. The simulator needs the lists for the life of the process.
pub(crate) struct Resolved {
    /// The scenario of the test without its file, or the contradictions between its calls.
    pub(crate) scenario: Result<Scenario, String>,
    pub(crate) node_kinds: Vec<NodeKind>,
    pub(crate) fault_kinds: &'static [ChaosKind],
    /// The classes that faults can name.
    pub(crate) listed_classes: &'static [&'static str],
    /// The classes of services and sockets that random faults draw.
    pub(crate) drawn_classes: &'static [&'static str],
    /// The names of the kinds, and then those of the roles.
    pub(crate) target_words: &'static [&'static str],
}

impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    pub(crate) fn resolved(&self) -> &Resolved {
        self.resolved.get_or_init(|| Resolved {
            scenario: self.check_calls().and_then(|()| self.draft().finish()),
            node_kinds: self.completed_kinds(),
            fault_kinds: self.fault_kinds().leak(),
            listed_classes: self.all_classes().leak(),
            drawn_classes: self.drawn_classes().leak(),
            target_words: Vec::leak(self.all_target_words().collect()),
        })
    }

    /// Returns the scenario of the test to which a run of `scenario` belongs. A reduced scenario lists its faults and has a
    /// seed, and must be judged like the run from which it was made.
    fn source_of<'s>(&'s self, scenario: &'s Scenario) -> Option<&'s Scenario> {
        let stands_alone = self.scenario_file.is_some() && scenario.seed.is_none();
        if stands_alone { Some(scenario) } else { self.resolved().scenario.as_ref().ok() }
    }

    /// Returns true if the test has random power failures.
    pub(crate) fn can_lose_power(&self, scenario: &Scenario) -> bool {
        let source = self.source_of(scenario);
        let Some(chaos) = source.and_then(|source| source.chaos.as_ref()) else { return false };
        chaos
            .kinds
            .as_deref()
            .unwrap_or(self.resolved().fault_kinds)
            .contains(&ChaosKind::PowerLoss)
    }

    /// Returns true if the user has chosen the nodes to heal, and not a reduction.
    pub(crate) fn lists_healed_nodes(&self, scenario: &Scenario) -> bool {
        let source =
            if scenario.seed.is_none() { Some(scenario) } else { self.source_of(scenario) };
        source.is_some_and(|source| source.calm.healed.is_some())
    }

    fn draft(&self) -> Draft {
        self.requests.completed(self.name, self.founder_count).draft(self.name, self.founder_count)
    }

    pub(crate) fn all_target_words(&self) -> impl Iterator<Item = &'static str> {
        let kinds = self.node_kinds.iter().map(|(name, _)| name);
        kinds.chain(self.roles.iter().map(|(name, _)| *name))
    }

    fn fault_kinds(&self) -> Vec<ChaosKind> {
        let mut kinds = BTreeSet::new();
        if let Some(chosen) = &self.requests.random_faults {
            kinds.extend(chosen);
        } else {
            kinds.extend(DEFAULT_FAULT_KINDS);
            if self.has_ordered_links {
                kinds.remove(&ChaosKind::Duplication);
            }
        }
        kinds.extend(self.requests.further_faults.iter().flatten());
        if let Some(clocks) = self.requests.clocks {
            if clocks.rate_ppm > 0 {
                kinds.insert(ChaosKind::ClockRate);
            }
            if clocks.wall_offset.is_none() {
                kinds.insert(ChaosKind::ClockStep);
            }
        }
        kinds.into_iter().collect()
    }

    fn all_classes(&self) -> Vec<&'static str> {
        let mut classes = variant_classes::<M>(self.profile()).to_vec();
        classes.extend(self.service_classes());
        classes.extend(self.possible_socket_faults().iter().map(|fault| fault.class()));
        classes.extend(self.profile().own_kinds.iter().map(|kind| kind.class()));
        if self.programs.as_ref().is_some_and(|programs| !programs.commands.is_empty()) {
            classes.push(ChaosKind::Command.class());
        }
        classes
    }

    fn drawn_classes(&self) -> Vec<&'static str> {
        let mut classes = self.service_classes().to_vec();
        let mut socket_faults = self.requests.socket_faults.clone();
        if self.requests.random_faults.is_none() {
            let implied = self.profile().implied_kinds;
            socket_faults.extend(implied.iter().copied().filter_map(SocketFault::of));
        }
        classes.extend(socket_faults.iter().map(|fault| fault.class()));
        if self.requests.has_random_sigterms {
            classes.push(ChaosKind::SignalTerm.name());
        }
        classes
    }

    /// Returns the faults of sockets that the nodes of this test carry out.
    pub(crate) fn possible_socket_faults(&self) -> &'static [SocketFault] {
        match &self.operating_system {
            Some(system) => system.socket_faults(),
            None => &[],
        }
    }

    pub(crate) fn service_classes(&self) -> &[&'static str] {
        match &self.named_service_faults {
            Some(classes) => classes,
            None if self.has_store => &store::faults::ALL,
            None => &[],
        }
    }

    fn completed_kinds(&self) -> Vec<NodeKind> {
        let mut kinds = self.node_kinds.0.clone();
        for kind in &mut kinds {
            let is_store = self.has_store && kind.name == store::KIND;
            kind.has_requested_faults = is_store && self.named_service_faults.is_some();
            let mut is_shared = false;
            for (names, count) in &self.shared_needs {
                if names.iter().any(|name| name == kind.name) {
                    kind.needed_among.push((self.nodes_of_kinds(names), (*count).into()));
                    is_shared = true;
                }
            }
            if let Some(count) = self.needed_nodes.get(kind.name) {
                kind.needed = (*count).into();
            } else if is_shared {
                kind.needed = 0;
            } else if self.needs_all_nodes {
                kind.needed = kind.nodes.len();
            }
        }
        kinds
    }

    fn nodes_of_kinds(&self, names: &[String]) -> NodeSet {
        let kinds =
            self.node_kinds.iter().filter(|(kind, _)| names.iter().any(|name| name == kind));
        kinds.flat_map(|(_, nodes)| nodes.iter()).collect()
    }

    /// Checks the calls that do not concern fields of the scenario.
    fn check_calls(&self) -> Result<(), String> {
        if self.clients.is_some() && self.local_clients.is_some() {
            return Err("`clients` and `local_clients` contradict each other, because a test has \
                        only one sort of clients. Remove one of the two calls."
                .to_owned());
        }
        if self.membership.is_none() {
            if self.requests.changes.as_ref().is_some_and(|changes| !changes.is_empty()) {
                return Err("`changes` needs a call of `members`.".to_owned());
            }
            if self.requests.random_changes.is_some_and(|count| count > 0) {
                return Err("`random_changes` needs a call of `members`.".to_owned());
            }
        }
        self.check_changing_kind()?;
        for fault in &self.requests.socket_faults {
            if !self.possible_socket_faults().contains(fault) {
                return Err(format!(
                    "`socket_faults` got `{fault:?}`, but the nodes of this test have no sockets. \
                     Remove the call."
                ));
            }
        }
        let has_signals = self.profile().own_kinds.contains(&ChaosKind::SignalTerm);
        if self.requests.has_random_sigterms && !has_signals {
            return Err(
                "`random_sigterms` needs nodes that run real programs. Remove the call.".to_owned()
            );
        }
        for name in &self.recovering_kinds {
            self.node_kinds.find(name)?;
            if self.is_ready.is_none() && self.kept_ready.is_none() {
                return Err("`recovering_kinds` needs `ready_when` or `keeps_ready`.".to_owned());
            }
        }
        for (name, count) in &self.needed_nodes {
            let size = self.node_kinds.find(name)?.nodes.len();
            if u32::from(*count) > size {
                return Err(format!("`needs` got {count} for `{name}`, expected 0 to {size}"));
            }
            if self.needs_all_nodes && u32::from(*count) < size {
                return Err(format!(
                    "`needs` and `needs_all_nodes` contradict each other, because `needs` asks \
                     for only {count} of the {size} nodes of `{name}`. Remove one of the two calls."
                ));
            }
        }
        self.check_shared_needs()?;
        self.check_service_faults()
    }

    fn check_shared_needs(&self) -> Result<(), String> {
        for (names, count) in &self.shared_needs {
            for name in names {
                self.node_kinds.find(name)?;
            }
            let size = self.nodes_of_kinds(names).len();
            if !(1..=size).contains(&u32::from(*count)) {
                return Err(format!("`needs_among` got {count}, expected 1 to {size}"));
            }
            if self.needs_all_nodes {
                return Err("`needs_among` and `needs_all_nodes` contradict each other. Remove one of the two calls.".to_owned());
            }
        }
        let needs_none = |(name, _)| self.needed_nodes.get(name) == Some(&0);
        let has_needs = !self.shared_needs.is_empty() || !self.node_kinds.iter().all(needs_none);
        if !has_needs && !self.node_kinds.0.is_empty() {
            return Err("`needs` got 0 for each kind, so no node might be healed.".to_owned());
        }
        Ok(())
    }

    /// Fails if the only service is a store, and `service_faults` names a fault that a store does not have.
    pub(crate) fn check_service_faults(&self) -> Result<(), String> {
        let service_count = self.node_kinds.0.iter().filter(|kind| kind.is_service).count();
        if !self.has_store || service_count > 1 {
            return Ok(());
        }
        for class in self.service_classes() {
            if !store::faults::ALL.contains(class) {
                let help = suggest_name(class, "its faults", store::faults::ALL);
                return Err(format!(
                    "a store has no fault `{class}`; {}",
                    help.unwrap_or_default()
                ));
            }
        }
        Ok(())
    }
}
