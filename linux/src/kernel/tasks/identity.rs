//! The calls about the numbers, groups, user and name of a process.

use super::{Pid, as_result};
use crate::kernel::call::{Call, Handler, Outcome};
use crate::kernel::dispatch::needs_root;
use crate::kernel::{Kernel, USER};
use libc::*;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::getpid, |_, call| Ok(as_result(call.process.0))),
    (Sysno::gettid, |_, call| Ok(as_result(call.thread.0))),
    (Sysno::getppid, |kernel, call| Ok(as_result(kernel.process(call.process).parent.0))),
    (Sysno::getpgrp, |kernel, call| Ok(as_result(kernel.process(call.process).group.0))),
    (Sysno::getpgid, getpgid),
    (Sysno::getsid, |kernel, call| {
        Ok(as_result(kernel.process(kernel.named_process(call)?).session.0))
    }),
    (Sysno::setpgid, setpgid),
    (Sysno::setsid, setsid),
    (Sysno::getuid, user),
    (Sysno::geteuid, user),
    (Sysno::getgid, user),
    (Sysno::getegid, user),
    (Sysno::setfsuid, user),
    (Sysno::setfsgid, user),
    (Sysno::getresuid, three_users),
    (Sysno::getresgid, three_users),
    (Sysno::getgroups, |_, _| Ok(0)),
    (Sysno::setuid, |_, call| stay_the_user(call, 1)),
    (Sysno::setgid, |_, call| stay_the_user(call, 1)),
    (Sysno::setreuid, |_, call| stay_the_user(call, 2)),
    (Sysno::setregid, |_, call| stay_the_user(call, 2)),
    (Sysno::setresuid, |_, call| stay_the_user(call, 3)),
    (Sysno::setresgid, |_, call| stay_the_user(call, 3)),
    (Sysno::setgroups, needs_root),
    (Sysno::capget, capget),
    (Sysno::capset, capset),
    (Sysno::prctl, prctl),
];

impl Kernel {
    /// Returns the process that the first argument names, where 0 is the caller.
    pub(super) fn named_process(&self, call: &Call) -> Outcome<Pid> {
        match Pid(call.int(0)) {
            Pid(0) => Ok(call.process),
            id if self.processes.contains_key(&id) => Ok(id),
            _ => Err(ESRCH.into()),
        }
    }
}

fn getpgid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = if call.int(0) == 0 { call.process } else { Pid(call.int(0)) };
    Ok(as_result(kernel.groups().get(&id).ok_or(ESRCH)?.0))
}

fn setpgid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.named_process(call)?;
    let group = match call.int(1) {
        0 => id,
        group @ 1.. => Pid(group),
        _ => return Err(EINVAL.into()),
    };
    let process = kernel.process(id);
    if id != call.process && process.parent != call.process {
        return Err(ESRCH.into());
    }
    let exists = kernel
        .processes
        .values()
        .any(|other| other.group == group && other.session == process.session);
    if process.session == id || (group != id && !exists) {
        return Err(EPERM.into());
    }
    kernel.process_mut(id).group = group;
    Ok(0)
}

fn setsid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if kernel.processes.values().any(|process| process.group == call.process) {
        return Err(EPERM.into());
    }
    let process = kernel.process_mut(call.process);
    process.group = call.process;
    process.session = call.process;
    Ok(as_result(call.process.0))
}

const fn user(_: &mut Kernel, _: &mut Call) -> Outcome {
    Ok(USER as usize)
}

fn three_users(_: &mut Kernel, call: &mut Call) -> Outcome {
    for index in 0..3 {
        call.memory.write(call.word(index), &USER)?;
    }
    Ok(0)
}

/// `count` is the number of arguments.
fn stay_the_user(call: &Call, count: usize) -> Outcome {
    const UNCHANGED: u32 = u32::MAX;
    for index in 0..count {
        if !matches!(call.unsigned(index), USER | UNCHANGED) {
            return Err(EPERM.into());
        }
    }
    Ok(0)
}

fn capget(_: &mut Kernel, call: &mut Call) -> Outcome {
    const VERSION: u32 = 0x2008_0522;
    if call.memory.read::<u32>(call.word(0))? != VERSION {
        call.memory.write(call.word(0), &VERSION)?;
        return if call.word(1) == 0 { Ok(0) } else { Err(EINVAL.into()) };
    }
    call.memory.write_optional(call.word(1), &[0_u32; 6])?;
    Ok(0)
}

/// A process has no capabilities, but may say that it drops them.
fn capset(_: &mut Kernel, call: &mut Call) -> Outcome {
    if call.memory.read::<[u32; 6]>(call.word(1))? == [0; 6] { Ok(0) } else { Err(EPERM.into()) }
}

fn prctl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    match call.int(0) {
        PR_SET_NAME => {
            let mut name = [0; 16];
            for (index, place) in name[..15].iter_mut().enumerate() {
                *place = call.memory.read(call.word(1).wrapping_add(index))?;
                if *place == 0 {
                    break;
                }
            }
            kernel.thread_mut(call.thread).name = name;
        }
        PR_GET_NAME => call.memory.write(call.word(1), &kernel.thread(call.thread).name)?,
        PR_SET_PDEATHSIG if (0..=64).contains(&call.int(1)) => {
            kernel.process_mut(call.process).orphan_signal = call.int(1);
        }
        PR_GET_PDEATHSIG => {
            call.memory.write(call.word(1), &kernel.process(call.process).orphan_signal)?
        }
        PR_GET_DUMPABLE | PR_GET_NO_NEW_PRIVS => return Ok(1),
        PR_SET_DUMPABLE | PR_SET_NO_NEW_PRIVS | PR_SET_KEEPCAPS | PR_SET_TIMERSLACK
        | PR_SET_THP_DISABLE | PR_SET_PTRACER => {}
        PR_SET_CHILD_SUBREAPER => {
            kernel.process_mut(call.process).adopts_orphans = call.word(1) != 0;
        }
        PR_GET_CHILD_SUBREAPER => {
            let adopts_orphans = kernel.process(call.process).adopts_orphans;
            call.memory.write(call.word(1), &c_int::from(adopts_orphans))?;
        }
        // An older Linux gives this answer, too.
        _ => return Err(EINVAL.into()),
    }
    Ok(0)
}
