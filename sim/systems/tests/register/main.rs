//! Tests of the register in the simulator.

mod runs;
// The library itself has no tests, so this file is compiled here with its own.
#[path = "../../src/register/checks/timestamps.rs"]
mod timestamps;

use interregnum_systems::register::properties;
