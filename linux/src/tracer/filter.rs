//! The seccomp filter. It stops a thread at each system call except the harmless ones.

use libc::*;
use seccompiler::SeccompCmpOp::{self, Le, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter,
    SeccompRule, TargetArch,
};
use std::collections::BTreeMap;

/// The last advice of `madvise` that concerns only the process itself.
const MADV_COLLAPSE: u64 = 25;
/// The lower codes of `arch_prctl` get and set the registers `fs` and `gs`.
const ARCH_GET_GS: u64 = 0x1004;

/// Returns the filter as an array of `sock_filter`.
pub(super) fn instructions() -> Vec<u8> {
    let mut bytes = Vec::new();
    for instruction in compile().expect("the filter is valid") {
        bytes.extend(instruction.code.to_ne_bytes());
        bytes.extend([instruction.jt, instruction.jf]);
        bytes.extend(instruction.k.to_ne_bytes());
    }
    bytes
}

fn compile() -> Result<BpfProgram, BackendError> {
    let anonymous = u64::from(MAP_ANONYMOUS.unsigned_abs());
    let huge = u64::from(MAP_HUGETLB.unsigned_abs());
    let free = u64::from(MADV_FREE.unsigned_abs());
    let write = u64::from(PROT_WRITE.unsigned_abs());
    // These change only the memory and the registers of the process, in the same way in each run.
    let harmless = BTreeMap::from([
        (SYS_brk, vec![]),
        (
            SYS_mmap,
            vec![SeccompRule::new(vec![condition(3, MaskedEq(anonymous | huge), anonymous)?])?],
        ),
        (SYS_munmap, vec![]),
        (SYS_mremap, vec![]),
        // The kernel must know which mappings of files can be written to.
        (SYS_mprotect, vec![SeccompRule::new(vec![condition(2, MaskedEq(write), 0)?])?]),
        // After `MADV_FREE`, the real need for memory would decide what a page holds. Allocators can do without it.
        (
            SYS_madvise,
            vec![SeccompRule::new(vec![
                condition(2, Le, MADV_COLLAPSE)?,
                condition(2, Ne, free)?,
            ])?],
        ),
        (SYS_sigaltstack, vec![]),
        (SYS_arch_prctl, vec![SeccompRule::new(vec![condition(0, Le, ARCH_GET_GS)?])?]),
    ]);
    SeccompFilter::new(harmless, SeccompAction::Trace(0), SeccompAction::Allow, TargetArch::x86_64)?
        .try_into()
}

fn condition(
    argument: u8,
    relation: SeccompCmpOp,
    value: u64,
) -> Result<SeccompCondition, BackendError> {
    SeccompCondition::new(argument, SeccompCmpArgLen::Dword, relation, value)
}
