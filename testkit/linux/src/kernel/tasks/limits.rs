//! The limits of a process. Those of its descriptors, its files and its stack have an effect.

use super::{Pid, Process};
use crate::kernel::call::{Call, Outcome};
use crate::kernel::{DEFAULT_DESCRIPTORS, Kernel, MAX_DESCRIPTORS};
use crate::tracer::STACK_BYTES;
use libc::{RLIM_INFINITY, RLIMIT_CORE, RLIMIT_FSIZE, RLIMIT_NOFILE, RLIMIT_STACK};
use nix::errno::Errno;

/// The soft and the hard limit of each resource.
#[derive(Clone)]
pub(super) struct Limits([[u64; 2]; 16]);

impl Default for Limits {
    fn default() -> Self {
        let mut limits = [[RLIM_INFINITY; 2]; 16];
        limits[RLIMIT_NOFILE as usize] = [DEFAULT_DESCRIPTORS, MAX_DESCRIPTORS];
        limits[RLIMIT_STACK as usize][0] = STACK_BYTES;
        limits[RLIMIT_CORE as usize][0] = 0;
        Self(limits)
    }
}

impl Process {
    /// Returns the soft limit of `RLIMIT_NOFILE`.
    pub(in crate::kernel) fn max_descriptors(&self) -> usize {
        usize::try_from(self.limits.0[RLIMIT_NOFILE as usize][0]).unwrap_or(usize::MAX)
    }

    /// Returns the soft limit of `RLIMIT_FSIZE`.
    pub(in crate::kernel) const fn max_file_bytes(&self) -> u64 {
        self.limits.0[RLIMIT_FSIZE as usize][0]
    }

    pub(super) fn apply_stack_limit(&mut self) {
        let bytes = self.limits.0[RLIMIT_STACK as usize][0];
        if bytes > STACK_BYTES {
            self.real_mut().allow_stack(bytes);
        }
    }
}

pub(in crate::kernel) fn prlimit64(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pid = call.int(0);
    let resource = call.unsigned(1);
    let new_limit = call.word(2);
    let old_limit = call.word(3);
    let process = kernel.named_process(call, pid)?;
    exchange(kernel, call, process, resource, new_limit, old_limit)
}

pub(in crate::kernel) fn getrlimit(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let resource = call.unsigned(0);
    let rlim = call.word(1);
    exchange(kernel, call, call.process, resource, 0, rlim)
}

pub(in crate::kernel) fn setrlimit(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let resource = call.unsigned(0);
    let rlim = call.word(1);
    exchange(kernel, call, call.process, resource, rlim, 0)
}

/// `new` and `old` are addresses, and each may be null.
fn exchange(
    kernel: &mut Kernel,
    call: &Call,
    process: Pid,
    resource: u32,
    new: usize,
    old: usize,
) -> Outcome {
    let limits = &mut kernel.process_mut(process).limits.0;
    let limit = limits.get_mut(resource as usize).ok_or(Errno::EINVAL)?;
    let before = *limit;
    if new != 0 {
        let [soft, hard]: [u64; 2] = call.memory.read(new)?;
        if soft > hard {
            return Err(Errno::EINVAL.into());
        }
        if hard > before[1] {
            return Err(Errno::EPERM.into());
        }
        *limit = [soft, hard];
        kernel.process_mut(process).apply_stack_limit();
    }
    call.memory.write_optional(old, &before)?;
    Ok(0)
}
