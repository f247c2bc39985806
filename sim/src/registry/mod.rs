//! The interface between systems and the command. Each system is registered here under its id.

#[doc(hidden)]
pub mod counter_names;
mod event_budget;
#[cfg(test)]
pub(crate) mod fake;
mod limits;
pub mod live;
mod load;
mod registered;
mod registration;
mod schema;
mod system_scenario;
#[cfg(test)]
mod tests;
mod validation;
pub(crate) mod warnings;

pub use crate::scenario::{MAX_FAULTS, MAX_FILE_BYTES};
use crate::system::profile::Profile;
pub use counter_names::{common_counter_names, system_counter_names};
pub use load::{LoadedScenario, load_scenario};
#[doc(hidden)]
pub use registration::Parts;
pub use registration::{
    Registrable, Registration, register, register_searchable_with_shared_disks,
};
pub use schema::scenario_schema;
pub(crate) use validation::{is_valid, remove_impossible_faults};

use crate::check::{BugExemption, PlantedBug, Property};
use crate::cluster::ProcessorTime;
use crate::cluster::clock::TrueTime;
use crate::explore::cluster::{SearchOptions, SearchReport};
use crate::outcome::{Outcome, SingleFault};
use crate::record::trace::Recorder;
use crate::run::monitor::{Cancelled, Monitor};
use crate::scenario::{ChaosKind, Mistake, Scenario};
use crate::system::{Description, Measure, RunTotals, Tolerance, Tuning};
use live::LiveScenario;
use schemars::Schema;
use std::collections::BTreeMap;
use std::fmt;

/// A registered system. This trait hides the types of the system's machine and settings.
#[expect(unused_variables, reason = "default methods name their parameters")]
pub trait AnySystem: Send + Sync {
    /// Returns the id that users type, such as `paxos`.
    fn id(&self) -> &'static str;

    /// Returns a description in one line.
    fn about(&self) -> &'static str;

    /// Returns the JSON schema of `settings`.
    fn settings_schema(&self) -> Schema;

    /// Returns the JSON schema of `workload`.
    fn workload_schema(&self) -> Schema;

    /// Returns true if scenarios may change the members, with `workload.members`.
    fn changes_members(&self) -> bool {
        false
    }

    /// Returns the roles that faults can target, such as `leader`.
    fn target_words(&self) -> &'static [&'static str];

    /// Returns the processor time of the runs since the last call, if there were any with real programs.
    fn take_processor_time(&self) -> Option<ProcessorTime> {
        None
    }

    /// Returns the number of rests of threads at each place since the last call. To name a place takes time, so only the runs
    /// after the first call count.
    #[doc(hidden)]
    fn take_rest_places(&self) -> BTreeMap<String, u64> {
        BTreeMap::new()
    }

    /// Returns the values that depend on the form of the nodes.
    fn profile(&self) -> &'static Profile {
        &Profile::MACHINES
    }

    /// Returns the planted bugs of the system.
    fn mutants(&self) -> &'static [PlantedBug];

    /// Returns the bugs that cannot be planted in this system, with the reasons.
    fn exempt(&self) -> &'static [BugExemption] {
        &[]
    }

    /// Returns every property that the system may check, with any settings.
    fn properties(&self) -> Vec<Property>;

    /// Returns those of the properties that belong to the layers on which the system is built.
    fn lower_properties(&self) -> Vec<Property> {
        Vec::new()
    }

    /// Returns [`System::measures`](crate::system::System::measures) of one run.
    fn measures(&self, run: RunTotals<'_>) -> Vec<Measure> {
        Vec::new()
    }

    /// Returns the system's description, with the names that the simulator adds.
    fn description(&self) -> Description<'_>;

    /// Returns the number of shared disks. They are numbered after the cluster's nodes. Returns `None` if the settings
    /// of the scenario are invalid.
    fn shared_disks(&self, scenario: &Scenario) -> Option<u8> {
        Some(0)
    }

    /// Checks the scenario and prepares it for running.
    ///
    /// # Errors
    /// Returns every mistake found in the scenario.
    fn prepare(&self, scenario: &Scenario) -> Result<Box<dyn PreparedScenario>, Vec<Mistake>>;
}

impl dyn AnySystem + '_ {
    /// Returns the most runs with which a failure is reduced. Reports compare it with a tenth as many other runs.
    pub(crate) fn max_repeated_runs(&self, failed: &Outcome) -> u32 {
        let rules = &self.profile().reduction;
        let has_faults = failed.faults.iter().any(|kind| kind.fired > 0);
        let property = failed.violation.as_ref().map_or("", |it| &it.invariant);
        let is_slow = self.description().slow_properties.contains(&property);
        if is_slow || (rules.needs_faults && !has_faults) { 0 } else { rules.max_runs }
    }
}

/// A scenario that has been checked and can be run with any seed.
#[expect(unused_variables, reason = "default methods name their parameters")]
pub trait PreparedScenario: Send + Sync {
    /// Returns warnings about the scenario. They do not prevent a run.
    fn warnings(&self) -> Vec<Mistake> {
        Vec::new()
    }

    /// Returns the names of the counters of its checks.
    fn counts(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Returns the probes that the system lists for these settings.
    fn probes(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Runs the scenario once.
    fn run(&self, seed: u64) -> Outcome;

    /// Runs the scenario once and sends every event to `recorder` as it happens. The outcome is the same as without a
    /// trace.
    fn trace(&self, seed: u64, recorder: &mut dyn Recorder) -> Outcome;

    /// Runs the scenario once and ends early if `monitor` cancels the run. Implementations with long runs must check
    /// this now and then.
    ///
    /// # Errors
    /// Fails if the run was cancelled.
    fn run_until(&self, seed: u64, monitor: &dyn Monitor) -> Result<Outcome, Cancelled> {
        Ok(self.run(seed))
    }

    /// Like [`PreparedScenario::trace`], but ends early if `monitor` cancels the run.
    ///
    /// # Errors
    /// Fails if the run was cancelled.
    fn trace_until(
        &self,
        seed: u64,
        recorder: &mut dyn Recorder,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        Ok(self.trace(seed, recorder))
    }

    /// Repeats the run of `seed` up to the time `from` and continues it with the random values of `other_seed`. Returns
    /// `None` if `monitor` cancels the run, or if the run has no random values.
    fn run_otherwise(
        &self,
        seed: u64,
        from: TrueTime,
        other_seed: u64,
        monitor: &dyn Monitor,
    ) -> Option<Outcome> {
        None
    }

    /// Returns the figures on which the choice of settings depends, computed from the counters of earlier runs.
    fn tuning(&self, totals: RunTotals<'_>) -> Tuning {
        Tuning::default()
    }

    /// Searches every order of events.
    ///
    /// # Errors
    /// Returns the reason if the scenario cannot be searched.
    fn explore(&self, options: SearchOptions<'_>) -> Result<SearchReport, String> {
        Err("this system cannot be searched".to_owned())
    }

    /// Returns the scenario in a form for real computers, if the messages and records of the system have an encoding.
    fn live(&self) -> Option<&dyn LiveScenario> {
        None
    }

    /// Returns the kinds of random faults that the system claims to survive.
    fn survives(&self) -> &'static [ChaosKind] {
        ChaosKind::GENERAL
    }

    /// Returns all that the system claims to survive, if that is known.
    fn tolerance(&self) -> Option<Tolerance> {
        None
    }

    /// Returns the lasting faults that the seeds of this scenario go through. The targets of one fault follow each other.
    fn single_faults(&self) -> Vec<SingleFault> {
        Vec::new()
    }

    /// Gives state machines ordered links and the random faults of real servers, so that a benchmark can measure those. Returns
    /// false if the scenario has no random faults, or if a trial shows no failover.
    #[doc(hidden)]
    fn imitate_real_servers(&mut self) -> bool {
        false
    }

    /// Returns the scenario with everything that `seed` chooses written as explicit fields, so that single faults can
    /// be left out. The run is the same, but without `chaos`. Returns `None` if this is not possible.
    fn explicit(&self, seed: u64) -> Option<Scenario> {
        None
    }
}

/// The systems that the command knows.
#[derive(Default)]
pub struct Registry {
    systems: Vec<Box<dyn AnySystem>>,
}

impl Registry {
    /// Creates an empty registry.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a system.
    ///
    /// # Panics
    /// Panics if another system has the same id, a planted bug with the same id, or a different property with the same
    /// id.
    #[must_use]
    pub fn with(mut self, system: Box<dyn AnySystem>) -> Self {
        for other in &self.systems {
            assert_ne!(other.id(), system.id(), "two systems with one id");
            let others_properties = other.properties();
            for property in system.properties() {
                // Systems with a common layer share its properties.
                for same_id in others_properties.iter().filter(|other| other.id == property.id) {
                    assert_eq!(property, *same_id, "two properties with one id");
                }
            }
            for bug in system.mutants() {
                let is_new = other.mutants().iter().all(|other| other.id != bug.id);
                assert!(is_new, "two planted bugs {}", bug.id);
            }
        }
        self.systems.push(system);
        self
    }

    /// Returns the system with this id.
    #[must_use]
    pub fn find(&self, id: &str) -> Option<&dyn AnySystem> {
        self.iter().find(|system| system.id() == id)
    }

    /// Returns all systems in the order in which they were added.
    pub fn iter(&self) -> impl Iterator<Item = &dyn AnySystem> {
        self.systems.iter().map(|system| &**system)
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter().map(AnySystem::id)).finish()
    }
}
