//! The seccomp filter. It stops a thread at each system call except those that the simulated kernel passes on to Linux.

use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition,
    SeccompFilter, SeccompRule, TargetArch,
};
use std::collections::BTreeMap;
use syscalls::Sysno;

/// A comparison of the lower 32 bits of an argument with a value.
pub(crate) struct Condition {
    /// The position of the argument, from 0.
    pub(crate) argument: u8,
    pub(crate) relation: SeccompCmpOp,
    pub(crate) value: u64,
}

impl Condition {
    /// Compares as the filter does.
    pub(crate) fn holds_for(&self, arguments: &[usize; 6]) -> bool {
        let found = arguments[usize::from(self.argument)] as u64 & u64::from(u32::MAX);
        match self.relation {
            SeccompCmpOp::Eq => found == self.value,
            SeccompCmpOp::Ne => found != self.value,
            SeccompCmpOp::Ge => found >= self.value,
            SeccompCmpOp::Gt => found > self.value,
            SeccompCmpOp::Le => found <= self.value,
            SeccompCmpOp::Lt => found < self.value,
            SeccompCmpOp::MaskedEq(mask) => found & mask == self.value & mask,
        }
    }
}

pub(crate) struct Filter(Vec<u8>);

impl Filter {
    /// Returns a filter that lets each of these calls pass if all its conditions hold.
    pub(crate) fn passing(calls: &[(Sysno, &[Condition])]) -> Self {
        let mut bytes = Vec::new();
        for instruction in compile(calls).expect("the filter is valid") {
            bytes.extend(instruction.code.to_ne_bytes());
            bytes.extend([instruction.jt, instruction.jf]);
            bytes.extend(instruction.k.to_ne_bytes());
        }
        Self(bytes)
    }

    /// Returns the filter as an array of `sock_filter`.
    pub(super) fn instructions(&self) -> &[u8] {
        &self.0
    }
}

fn compile(calls: &[(Sysno, &[Condition])]) -> Result<BpfProgram, BackendError> {
    let mut passed = BTreeMap::new();
    for &(number, conditions) in calls {
        let mut all = Vec::new();
        for Condition { argument, relation, value } in conditions {
            let width = SeccompCmpArgLen::Dword;
            all.push(SeccompCondition::new(*argument, width, relation.clone(), *value)?);
        }
        // A call without rules always passes.
        let rules = if all.is_empty() { Vec::new() } else { vec![SeccompRule::new(all)?] };
        passed.insert(i64::from(number.id()), rules);
    }
    SeccompFilter::new(passed, SeccompAction::Trace(0), SeccompAction::Allow, TargetArch::x86_64)?
        .try_into()
}
