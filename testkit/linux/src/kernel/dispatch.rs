//! Applies the table of system calls, both to the seccomp filter and to the calls that the filter stops.

use super::Kernel;
use super::call::{Call, Outcome, Stop};
use super::table::{Treatment, treatment};
use crate::tracer::{Condition, Filter};
use std::sync::LazyLock;
use syscalls::Sysno;

pub(super) static FILTER: LazyLock<Filter> = LazyLock::new(|| {
    let mut passed: Vec<(Sysno, &[Condition])> = Vec::new();
    for number in Sysno::iter() {
        match treatment(number) {
            Treatment::PassedOn => passed.push((number, &[])),
            Treatment::PassedOnIf(conditions, _) => passed.push((number, conditions)),
            _ => {}
        }
    }
    Filter::passing(&passed)
});

/// Returns true for a call that [`FILTER`] passes. A thread stops at one only so that it can rest there.
pub(super) fn is_passed_on(call: &Call) -> bool {
    match treatment(call.number) {
        Treatment::PassedOn => true,
        Treatment::PassedOnIf(conditions, _) => {
            conditions.iter().all(|condition| condition.holds_for(&call.arguments))
        }
        _ => false,
    }
}

pub(super) fn attempt(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if is_passed_on(call) {
        return Ok(kernel.thread_mut(call.thread).tracee.carry_out()??);
    }
    apply(&treatment(call.number), kernel, call)
}

fn apply(treatment: &Treatment, kernel: &mut Kernel, call: &mut Call) -> Outcome {
    match *treatment {
        Treatment::Simulated(handler) | Treatment::Partial(handler) => handler(kernel, call),
        Treatment::PassedOnIf(_, otherwise) => apply(otherwise, kernel, call),
        Treatment::Ignored => Ok(0),
        Treatment::Refused(error) => {
            kernel.shortfalls.note_refused_call(call.number);
            Err(error.into())
        }
        // A call that is passed on never gets here.
        Treatment::PassedOn | Treatment::Unsupported => Err(Stop::Unsupported(format!(
            "makes the system call `{}`, which is not simulated",
            call.number
        ))),
    }
}
