//! The machine that this system simulates.

use crate::recovery::planted_bugs::Planted;
use interregnum_core::recovery::Recovery;

pub(super) type Process = Recovery<Planted>;
