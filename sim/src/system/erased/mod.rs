//! One system for all tests that the testkit builds, so that the simulator is compiled once for them.
//!
//! The simulator is generic, and compiling it for a machine takes ten seconds. [`ErasedSystem`] runs [`AnyMachine`], so a test
//! compiles only the adapters of this module, which give the types back to its checks and clients. A run has the same events
//! either way. It costs an allocation for each message, so the built-in systems keep their own types.

mod check;
mod encoding;
mod operating_system;
mod workload;

pub use check::erase_check;
pub use encoding::erase_encoding;
pub use operating_system::erase_operating_system;
pub use workload::erase_workload;

use super::{
    Classifier, Description, FullRecovery, Hosting, Membership, NoOptions, ProgramPlan,
    RandomSettings, Setup, SlowService, Slowness, SufficientSets, System, Tolerance, Workload,
};
use crate::check::{Check, Failure, PlantedBug, Property, View};
use crate::cluster::event::Event;
use crate::cluster::{Deployment, Readiness};
use crate::scenario::{Mistake, SeamTrigger};
use interregnum_core::mixed::AnyMachine;
use interregnum_core::{NodeSet, ProcessId, Span};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::fmt::Debug;

/// The traits of the types of `settings` and `workload` in a scenario.
pub trait Options: DeserializeOwned + JsonSchema + Default + Debug + Send + Sync + 'static {}
impl<T: DeserializeOwned + JsonSchema + Default + Debug + Send + Sync + 'static> Options for T {}

/// A system whose machine has any type. Its scenarios have the settings `S` and the workload `L`.
pub struct ErasedSystem<S = NoOptions, L = NoOptions>(pub Box<dyn DynSystem<S, L>>);

/// The setup of an [`ErasedSystem`].
pub type ErasedSetup<'a, S, L> = Setup<'a, ErasedSystem<S, L>>;

/// Declares these methods in [`DynSystem`], and lets [`ErasedSystem`] call them.
macro_rules! forward {
    ($(fn $name:ident(&self $(, $argument:ident: $Type:ty)*) -> $Result:ty;)*) => {
        /// The methods of [`System`] that an [`ErasedSystem`] can have. The others keep their defaults.
        pub trait DynSystem<S: Options, L: Options>: Send + Sync {
            $(
                #[doc = concat!("See [`System::", stringify!($name), "`].")]
                fn $name(&self $(, $argument: $Type)*) -> $Result;
            )*
        }

        impl<S: Options, L: Options> System for ErasedSystem<S, L> {
            type Process = AnyMachine;
            type Settings = S;
            type Load = L;

            // The description has the true texts.
            const ID: &'static str = "";
            const ABOUT: &'static str = "";
            const CLASSIFIER: Classifier<AnyMachine> = Classifier { seam: seam_at, ..Classifier::DEFAULT };

            $(fn $name(&self $(, $argument: $Type)*) -> $Result {
                self.0.$name($($argument),*)
            })*
        }
    };
}

forward! {
    fn description(&self) -> Description<'_>;
    fn hosting(&self) -> Hosting<'_, AnyMachine>;
    fn properties(&self) -> Vec<Property>;
    fn deploy(&self, setup: &ErasedSetup<'_, S, L>) -> Result<Deployment<AnyMachine>, Vec<Mistake>>;
    fn workload(&self, setup: &ErasedSetup<'_, S, L>) -> Result<Box<dyn Workload<AnyMachine>>, Vec<Mistake>>;
    fn checks(&self, setup: &ErasedSetup<'_, S, L>) -> Vec<Box<dyn Check<AnyMachine>>>;
    fn tolerance(&self, setup: &ErasedSetup<'_, S, L>) -> Tolerance;
    fn core(&self, setup: &ErasedSetup<'_, S, L>, view: View<'_, AnyMachine>) -> SufficientSets;
    fn calm_bound(&self, setup: &ErasedSetup<'_, S, L>) -> Span;
    fn service(&self) -> Option<&'static Property>;
    fn slow_service(&self, setup: &ErasedSetup<'_, S, L>, slowness: &Slowness) -> Option<SlowService>;
    fn recovers_fully(&self, setup: &ErasedSetup<'_, S, L>) -> Option<FullRecovery>;
    fn is_known_failure(&self, failure: &Failure) -> bool;
    fn programs(&self, setup: &ErasedSetup<'_, S, L>) -> ProgramPlan;
    fn readiness(&self, setup: &ErasedSetup<'_, S, L>) -> Option<Readiness<AnyMachine>>;
    fn serving(&self, setup: &ErasedSetup<'_, S, L>, unsteady: NodeSet, view: View<'_, AnyMachine>) -> SufficientSets;
    fn membership(&self) -> Option<&dyn Membership<AnyMachine>>;
    fn target_words(&self) -> &'static [&'static str];
    fn resolve(&self, role: &str, argument: Option<&Value>, view: View<'_, AnyMachine>) -> Vec<ProcessId>;
    fn mutants(&self) -> &'static [PlantedBug];
    fn vary(&self, random_settings: &mut RandomSettings) -> ();
    fn only_simulated(&self, setup: &ErasedSetup<'_, S, L>) -> Option<String>;
}

/// Returns the seam that every machine has at this event.
#[must_use]
pub const fn seam_at(event: &Event<'_, AnyMachine>) -> Option<&'static str> {
    match event {
        Event::Sent { .. } => Some(SeamTrigger::SEND),
        Event::Replied { .. } => Some(SeamTrigger::REPLY),
        _ => None,
    }
}
