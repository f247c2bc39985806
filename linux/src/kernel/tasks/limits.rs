//! The limits of a process. Only that of its descriptors has an effect.

use super::{Pid, Process};
use crate::kernel::call::{Call, Handler, Outcome};
use crate::kernel::{DEFAULT_DESCRIPTORS, Kernel, MAX_DESCRIPTORS};
use crate::tracer::STACK_BYTES;
use libc::{EINVAL, EPERM, RLIM_INFINITY, RLIMIT_CORE, RLIMIT_NOFILE, RLIMIT_STACK};
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::getrlimit, |kernel, call| {
        exchange(kernel, call, call.process, [call.word(0), 0, call.word(1)])
    }),
    (Sysno::setrlimit, |kernel, call| {
        exchange(kernel, call, call.process, [call.word(0), call.word(1), 0])
    }),
    (Sysno::prlimit64, prlimit),
];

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
}

fn prlimit(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let process = kernel.named_process(call)?;
    exchange(kernel, call, process, [call.word(1), call.word(2), call.word(3)])
}

/// `new` and `old` are addresses, and each may be null.
fn exchange(
    kernel: &mut Kernel,
    call: &Call,
    process: Pid,
    [resource, new, old]: [usize; 3],
) -> Outcome {
    let limits = &mut kernel.process_mut(process).limits.0;
    let limit = limits.get_mut(resource & u32::MAX as usize).ok_or(EINVAL)?;
    let before = *limit;
    if new != 0 {
        let [soft, hard]: [u64; 2] = call.memory.read(new)?;
        if soft > hard {
            return Err(EINVAL.into());
        }
        if hard > before[1] {
            return Err(EPERM.into());
        }
        *limit = [soft, hard];
    }
    call.memory.write_optional(old, &before)?;
    Ok(0)
}
