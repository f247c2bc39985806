//! Controls real processes with `ptrace` and seccomp. It decides nothing: the module `kernel` does.
//!
//! Linux takes requests only from the thread that has started a process, so nothing here may move to another thread.

mod breakpoints;
mod core_file;
mod filter;
mod functions;
mod instructions;
mod launch;
mod loader;
mod memory;
mod pinning;
mod points;
mod process;
mod processor;
mod random_device;
mod raw;
mod signal;
mod spin;
mod stacks;
mod thread;
mod usage;
mod vdso;

pub(crate) use breakpoints::{Breakpoints, Site};
pub(crate) use filter::{Condition, Filter};
pub(crate) use launch::{Image, STACK_BYTES, launch};
pub(crate) use loader::loader_of;
pub(crate) use memory::Memory;
pub(crate) use pinning::Pinning;
pub(crate) use points::points_in;
pub(crate) use process::{Mapping, Start, TICKS_PER_SECOND, TracedProcess};
pub(crate) use processor::Processor;
pub(crate) use signal::{Action, SignalInfo};
pub(crate) use stacks::Binaries;
pub(crate) use thread::{Event, Lost, Tracee};
pub(crate) use usage::{Usage, real_time};
pub(crate) use vdso::Vdso;

use nix::errno::Errno;

const REMEDY: &str = "Programs need `ptrace`, `seccomp`, `personality` and /proc. In Docker or Podman, allow them with \
    `--security-opt seccomp=unconfined`. `kernel.yama.ptrace_scope` must be 0 or 1, and no debugger or `strace -f` may follow \
    the children of the test";

/// Returns the content of a register as an address or a size.
#[expect(clippy::cast_possible_truncation, reason = "both types have 64 bits here")]
const fn word(register: u64) -> usize {
    register as usize
}

/// Returns flags as an argument of a call.
const fn flags(flags: libc::c_int) -> usize {
    flags.cast_unsigned() as usize
}

/// Returns the error with this number. A number without a name becomes `EIO`, because `UnknownErrno` is 0, which means success.
pub(crate) const fn errno(code: libc::c_int) -> Errno {
    match Errno::from_raw(code) {
        Errno::UnknownErrno => Errno::EIO,
        known => known,
    }
}
