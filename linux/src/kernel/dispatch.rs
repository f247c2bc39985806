//! Finds the handler of a call. A call without one ends the run.

use super::call::{Call, Handler, Outcome, Stop};
use super::{Kernel, clocks, computer, files, io, shared_memory, tasks};
use std::sync::LazyLock;
use syscalls::Sysno;

static HANDLERS: LazyLock<Vec<Option<Handler>>> = LazyLock::new(|| {
    let mut handlers = vec![None; Sysno::table_size()];
    for lists in [
        &[clocks::CALLS, computer::CALLS, shared_memory::CALLS],
        files::CALLS,
        io::CALLS,
        tasks::CALLS,
    ] {
        for (number, handler) in lists.concat() {
            let earlier = handlers[index(number)].replace(handler);
            assert!(earlier.is_none(), "`{number}` has two handlers");
        }
    }
    handlers
});

const fn index(number: Sysno) -> usize {
    number.id().unsigned_abs() as usize
}

pub(super) fn attempt(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    match HANDLERS[index(call.number)] {
        Some(handler) => handler(kernel, call),
        None => Err(Stop::Unsupported(format!(
            "makes the system call `{}`, which is not simulated",
            call.number
        ))),
    }
}

/// Handles a call that changes nothing that a program could notice here.
pub(super) const fn succeeds(_: &mut Kernel, _: &mut Call) -> Outcome {
    Ok(0)
}

/// Handles a call that programs try, and can do without.
pub(super) const fn is_absent(_: &mut Kernel, _: &mut Call) -> Outcome {
    Err(Stop::Code(libc::ENOSYS))
}

/// Handles a call that only root may make.
pub(super) const fn needs_root(_: &mut Kernel, _: &mut Call) -> Outcome {
    Err(Stop::Code(libc::EPERM))
}
