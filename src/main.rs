//! The `interregnum` command with the built-in systems.

use std::process::ExitCode;

/// The allocator of the C library makes short runs a tenth slower.
#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    interregnum::run_command(interregnum::builtin())
}
