//! The calls about the numbers, groups and name of a process.

use super::{Pid, as_result};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use libc::*;
use nix::errno::Errno;

impl Kernel {
    /// Returns the process with this number, where 0 is the caller.
    pub(super) fn named_process(&self, call: &Call, pid: c_int) -> Outcome<Pid> {
        match Pid(pid) {
            Pid(0) => Ok(call.process),
            id if self.processes.contains_key(&id) => Ok(id),
            _ => Err(Errno::ESRCH.into()),
        }
    }
}

pub(in crate::kernel) fn getpid(_: &mut Kernel, call: &mut Call) -> Outcome {
    Ok(as_result(call.process.0))
}

pub(in crate::kernel) fn gettid(_: &mut Kernel, call: &mut Call) -> Outcome {
    Ok(as_result(call.thread.0))
}

pub(in crate::kernel) fn getppid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    Ok(as_result(kernel.process(call.process).parent.0))
}

pub(in crate::kernel) fn getpgrp(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    Ok(as_result(kernel.process(call.process).group.0))
}

pub(in crate::kernel) fn getsid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pid = call.int(0);
    Ok(as_result(kernel.process(kernel.named_process(call, pid)?).session.0))
}

pub(in crate::kernel) fn getpgid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pid = call.int(0);
    let id = if pid == 0 { call.process } else { Pid(pid) };
    Ok(as_result(kernel.groups().get(&id).ok_or(Errno::ESRCH)?.0))
}

pub(in crate::kernel) fn setpgid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pid = call.int(0);
    let pgid = call.int(1);
    let id = kernel.named_process(call, pid)?;
    let group = match pgid {
        0 => id,
        group @ 1.. => Pid(group),
        _ => return Err(Errno::EINVAL.into()),
    };
    let process = kernel.process(id);
    if id != call.process && process.parent != call.process {
        return Err(Errno::ESRCH.into());
    }
    let exists = kernel
        .processes
        .values()
        .any(|other| other.group == group && other.session == process.session);
    if process.session == id || (group != id && !exists) {
        return Err(Errno::EPERM.into());
    }
    kernel.process_mut(id).group = group;
    Ok(0)
}

pub(in crate::kernel) fn setsid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if kernel.processes.values().any(|process| process.group == call.process) {
        return Err(Errno::EPERM.into());
    }
    let process = kernel.process_mut(call.process);
    process.group = call.process;
    process.session = call.process;
    Ok(as_result(call.process.0))
}

pub(in crate::kernel) fn prctl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let option = call.int(0);
    let arg2 = call.word(1);
    // `PR_SET_PDEATHSIG` takes the same argument as an `int`.
    let signal = call.int(1);
    match option {
        PR_SET_NAME => {
            let mut name = [0; 16];
            for (index, place) in name[..15].iter_mut().enumerate() {
                *place = call.memory.read(arg2.wrapping_add(index))?;
                if *place == 0 {
                    break;
                }
            }
            kernel.thread_mut(call.thread).name = name;
        }
        PR_GET_NAME => call.memory.write(arg2, &kernel.thread(call.thread).name)?,
        PR_SET_PDEATHSIG if (0..=64).contains(&signal) => {
            kernel.process_mut(call.process).orphan_signal = signal;
        }
        PR_GET_PDEATHSIG => call.memory.write(arg2, &kernel.process(call.process).orphan_signal)?,
        PR_GET_DUMPABLE | PR_GET_NO_NEW_PRIVS => return Ok(1),
        PR_SET_DUMPABLE | PR_SET_NO_NEW_PRIVS | PR_SET_TIMERSLACK | PR_SET_THP_DISABLE
        | PR_SET_PTRACER => {}
        PR_SET_KEEPCAPS | PR_GET_KEEPCAPS | PR_CAPBSET_READ | PR_CAPBSET_DROP | PR_CAP_AMBIENT
        | PR_GET_SECUREBITS => {
            return kernel.process_mut(call.process).credentials.answer_prctl(option, arg2);
        }
        PR_SET_CHILD_SUBREAPER => {
            kernel.process_mut(call.process).adopts_orphans = arg2 != 0;
        }
        PR_GET_CHILD_SUBREAPER => {
            let adopts_orphans = kernel.process(call.process).adopts_orphans;
            call.memory.write(arg2, &c_int::from(adopts_orphans))?;
        }
        // An older Linux gives this answer, too.
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}
