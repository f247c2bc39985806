//! The machine that this system simulates.

use crate::election::planted_bugs::Planted;
use interregnum_core::election::ElectionProcess;

/// A candidate or the resource, over the machine `D` of a substrate.
pub(super) type Process<D> = ElectionProcess<D, Planted>;
