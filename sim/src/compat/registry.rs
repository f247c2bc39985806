//! The former names in [`crate::registry`]. Programs may still use them.

use crate::registry::*;
use crate::scenario::LocatedMistake;
use crate::system::ExplorableSystem;
use interregnum_core::SharesDisks;

#[expect(deprecated, reason = "programs may still use the former names")]
pub use crate::scenario::{MOST_BYTES, MOST_FAULTS};

/// The former name of [`PreparedScenario`].
pub use crate::registry::PreparedScenario as Prepared;

/// The former name of [`LoadedScenario`].
#[doc(hidden)]
#[deprecated = "renamed to `LoadedScenario`"]
pub type Loaded = LoadedScenario;

/// The former name of [`load_scenario`].
///
/// # Errors
/// Returns the mistakes in the file.
#[doc(hidden)]
#[deprecated = "renamed to `load_scenario`"]
pub fn load(file: &[u8], registry: &Registry) -> Result<LoadedScenario, Vec<LocatedMistake>> {
    load_scenario(file, registry)
}

/// The former name of [`scenario_schema`].
#[doc(hidden)]
#[deprecated = "renamed to `scenario_schema`"]
#[must_use]
pub fn schema(registry: &Registry) -> serde_json::Value {
    scenario_schema(registry)
}

/// The former name of [`register_searchable_with_shared_disks`].
#[doc(hidden)]
#[deprecated = "renamed to `register_searchable_with_shared_disks`"]
pub fn register_searchable_on_processes<S>(system: S) -> Box<dyn AnySystem>
where
    S: ExplorableSystem<Process: SharesDisks> + Clone,
{
    register_searchable_with_shared_disks(system)
}
