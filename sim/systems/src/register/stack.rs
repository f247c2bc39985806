//! The register as a layer of another system: the functions with which that system checks it.
//!
//! In the signatures, `U` is the machine that contains the register, and `V` is the type of the values in its blocks.

use super::properties::{RI3, RI4, RI6};
use crate::register::checks::bricks::BrickCheck;
use crate::register::checks::timestamps::TimestampCheck;
use interregnum_core::register::{Register, Rules};
use interregnum_core::{Layered, OpaqueValue};
use interregnum_sim::check::{Check, CheckRule, LayerCheck, Property};
use interregnum_sim::scenario::Scenario;

/// The properties that are judged. The others are left out, because their checks need the calls of clients, and no
/// client of this layer is visible.
pub const PROPERTIES: [Property; 3] = [RI3, RI4, RI6];

/// Returns the checks of [`PROPERTIES`].
#[must_use]
pub fn checks<U, V, R>(scenario: &Scenario) -> Vec<Box<dyn Check<U>>>
where
    U: Layered<Register<V, R>>,
    V: OpaqueValue,
    R: Rules,
{
    // The layer above has one call at a time.
    let timestamps = LayerCheck::new(TimestampCheck::<V>::new(0).into_copyable_check());
    let bricks =
        LayerCheck::new(BrickCheck::<V>::new(scenario.cluster.nodes).into_copyable_check());
    vec![Box::new(timestamps), Box::new(bricks.without(&["RI5"]))]
}
