//! Measures how the CPU time and the memory of a run grow with the data in the files of a program.
//!
//! `cargo bench -p interregnum-linux-tests` prints a table. There is no pass or fail. Each run has a process of its own, and the
//! cost of a run without data is subtracted, because it would hide growth.

#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod ways;

fn main() {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    ways::main();
}
