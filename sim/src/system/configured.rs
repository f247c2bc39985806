//! Hides the types of a system and of its settings. Code that needs only this trait is compiled once for all systems.

use super::staging::tolerance;
use crate::check::{PlantedBug, Property};
use crate::scenario::{ChaosKind, Fault, Mistake, Scenario};
use crate::system::classes::all_classes;
use crate::system::profile::Profile;
use crate::system::{
    Description, FullRecovery, ProgramPlan, Setup, SlowService, Slowness, System, Tolerance, id_of,
};
use crate::system::{Measure, RunTotals};
use interregnum_core::{NodeSet, Span, WallTime};

/// A system with the setup of one scenario. Most methods are those of [`System`].
pub(crate) trait ConfiguredSystem {
    fn scenario(&self) -> &Scenario;
    fn planted_bug(&self) -> Option<&'static PlantedBug>;
    /// Returns the faults that every node tolerates, also one with settings of its own.
    fn common_tolerance(&self) -> Tolerance;
    /// Returns `None` if the settings of the workload have a mistake.
    fn client_count(&self) -> Option<u32>;
    /// Returns true if the clients obey the fault `reads_only`.
    fn can_stop_writing(&self) -> bool;
    /// Returns the names of the counts and of the properties that the checks report.
    fn names_of_checks(&self) -> Vec<&'static str>;
    fn has_membership(&self) -> bool;
    fn profile(&self) -> &'static Profile;
    fn holds_beyond(&self, property: &Property, untolerated: &[ChaosKind]) -> bool;
    fn system_id(&self) -> &'static str;
    fn properties(&self) -> Vec<Property>;
    fn target_words(&self) -> &'static [&'static str];
    /// Returns the classes that faults can name.
    fn classes(&self) -> Vec<&'static str>;
    fn measures(&self, run: RunTotals<'_>) -> Vec<Measure>;
    fn has_local_calls(&self) -> bool;
    fn wall_clock_start(&self) -> Option<WallTime>;
    fn tolerance(&self) -> Tolerance;
    fn calm_bound(&self) -> Span;
    fn slow_service(&self, slowness: &Slowness) -> Option<SlowService>;
    fn recovers_fully(&self) -> Option<FullRecovery>;
    fn programs(&self) -> ProgramPlan;
    fn description(&self) -> Description<'_>;
    fn always_healed(&self) -> NodeSet;
    fn unworkable_settings(&self) -> Vec<Mistake>;
    fn probes(&self) -> Option<Vec<&'static str>>;
}

impl dyn ConfiguredSystem + '_ {
    /// Returns the service that the system promises while these slow faults last.
    pub(crate) fn service_under(&self, faults: &[&Fault]) -> Option<SlowService> {
        self.slow_service(&Slowness::of(self.scenario(), faults))
    }
}

pub(crate) struct WithSetup<'r, S: System> {
    pub(crate) system: &'r S,
    pub(crate) setup: &'r Setup<'r, S>,
    pub(crate) profile: &'static Profile,
}

impl<'r, S: System> WithSetup<'r, S> {
    pub(crate) fn new(system: &'r S, setup: &'r Setup<'r, S>) -> Self {
        Self { system, setup, profile: system.hosting().profile }
    }
}

impl<S: System> ConfiguredSystem for WithSetup<'_, S> {
    fn scenario(&self) -> &Scenario {
        self.setup.scenario
    }

    fn planted_bug(&self) -> Option<&'static PlantedBug> {
        self.setup.mutant
    }

    fn common_tolerance(&self) -> Tolerance {
        tolerance(self.system, self.setup)
    }

    fn client_count(&self) -> Option<u32> {
        Some(self.system.workload(self.setup).ok()?.clients())
    }

    fn can_stop_writing(&self) -> bool {
        self.system.workload(self.setup).is_ok_and(|workload| workload.can_stop_writing())
    }

    fn names_of_checks(&self) -> Vec<&'static str> {
        let mut names = Vec::new();
        for check in self.system.checks(self.setup) {
            for (name, _) in check.counts() {
                names.push(name);
            }
            for counts in check.tallies() {
                names.push(counts.property.id);
            }
        }
        names
    }

    fn has_membership(&self) -> bool {
        self.system.membership().is_some()
    }

    fn profile(&self) -> &'static Profile {
        self.profile
    }

    fn holds_beyond(&self, property: &Property, untolerated: &[ChaosKind]) -> bool {
        self.system.holds_beyond(property, untolerated)
    }

    fn system_id(&self) -> &'static str {
        id_of(self.system)
    }

    fn properties(&self) -> Vec<Property> {
        self.system.properties()
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.system.target_words()
    }

    fn classes(&self) -> Vec<&'static str> {
        all_classes(self.system)
    }

    fn measures(&self, run: RunTotals<'_>) -> Vec<Measure> {
        self.system.measures(run)
    }

    fn has_local_calls(&self) -> bool {
        self.system.hosting().has_local_calls
    }

    fn wall_clock_start(&self) -> Option<WallTime> {
        self.system.hosting().wall_clock_start
    }

    fn tolerance(&self) -> Tolerance {
        self.system.tolerance(self.setup)
    }

    fn calm_bound(&self) -> Span {
        self.system.calm_bound(self.setup)
    }

    fn slow_service(&self, slowness: &Slowness) -> Option<SlowService> {
        self.system.slow_service(self.setup, slowness)
    }

    fn recovers_fully(&self) -> Option<FullRecovery> {
        self.system.recovers_fully(self.setup)
    }

    fn programs(&self) -> ProgramPlan {
        self.system.programs(self.setup)
    }

    fn description(&self) -> Description<'_> {
        self.system.description()
    }

    fn always_healed(&self) -> NodeSet {
        self.system.always_healed(self.setup)
    }

    fn unworkable_settings(&self) -> Vec<Mistake> {
        self.system.unworkable_settings(self.setup)
    }

    fn probes(&self) -> Option<Vec<&'static str>> {
        self.system.probes(self.setup)
    }
}
