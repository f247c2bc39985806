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

pub(super) fn attempt(kernel: &mut Kernel, call: &mut Call) -> Outcome {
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
        // The filter never stops a call that is passed on.
        Treatment::PassedOn | Treatment::Unsupported => Err(Stop::Unsupported(format!(
            "makes the system call `{}`, which is not simulated",
            call.number
        ))),
    }
}
