//! The calls that send, block, handle and wait for signals.

use super::signals::{Effect, MAX_SIGNAL};
use super::{Pid, SignalInfo, SignalSet, Tid, as_result};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, Handler, OnSignal, Outcome, Stop};
use crate::kernel::time::read_timespec;
use crate::tracer::{self, Action};
use libc::*;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::rt_sigaction, sigaction),
    (Sysno::rt_sigprocmask, sigprocmask),
    (Sysno::rt_sigreturn, sigreturn),
    (Sysno::rt_sigpending, sigpending),
    (Sysno::rt_sigsuspend, sigsuspend),
    (Sysno::rt_sigtimedwait, sigtimedwait),
    (Sysno::rt_sigqueueinfo, sigqueueinfo),
    (Sysno::rt_tgsigqueueinfo, tgsigqueueinfo),
    (Sysno::pause, |_, _| Err(Stop::Wait(Vec::new(), OnSignal::Fails))),
    (Sysno::kill, kill),
    (Sysno::tkill, |kernel, call| kill_thread(kernel, call, None, 0)),
    (Sysno::tgkill, |kernel, call| kill_thread(kernel, call, Some(Pid(call.int(0))), 1)),
];

const SET_BYTES: usize = 8;

fn read_set(call: &Call, address: usize, size: usize) -> Outcome<SignalSet> {
    if size != SET_BYTES {
        return Err(EINVAL.into());
    }
    Ok(SignalSet::blockable(call.memory.read(address)?))
}

/// Returns `None` for 0, which only asks whether the receiver exists.
fn signal_in(call: &Call, index: usize) -> Outcome<Option<c_int>> {
    match call.int(index) {
        0 => Ok(None),
        signal @ 1..=MAX_SIGNAL => Ok(Some(signal)),
        _ => Err(EINVAL.into()),
    }
}

impl Kernel {
    /// Blocks the signals at this address during the call, as `ppoll` does. A null address changes nothing.
    pub(in crate::kernel) fn use_mask(
        &mut self,
        call: &mut Call,
        address: usize,
        size: usize,
    ) -> Outcome<()> {
        if address != 0 && !call.has_waited {
            self.thread_mut(call.thread).temporary_mask = Some(read_set(call, address, size)?);
            self.wake_receivers(call.process);
        }
        Ok(())
    }
}

fn sigaction(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let signal = signal_in(call, 0)?.ok_or(EINVAL)?;
    let is_change = call.word(1) != 0;
    if call.word(3) != SET_BYTES || (is_change && matches!(signal, SIGKILL | SIGSTOP)) {
        return Err(EINVAL.into());
    }
    let before = kernel.process(call.process).actions.of(signal);
    if is_change {
        let mut action: Action = call.memory.read(call.word(1))?;
        action.mask = SignalSet::blockable(action.mask).0;
        let actions = &mut kernel.process_mut(call.process).actions;
        actions.set(signal, action);
        match actions.effect(signal) {
            Effect::Handler(_) => {
                kernel.thread_mut(call.thread).tracee.install_handler(signal, &action)?
            }
            Effect::Nothing => kernel.discard_signal(call.process, signal),
            Effect::Stop | Effect::End => {}
        }
    }
    call.memory.write_optional(call.word(2), &before)?;
    Ok(0)
}

fn sigprocmask(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if call.word(3) != SET_BYTES {
        return Err(EINVAL.into());
    }
    let before = kernel.thread(call.thread).mask;
    if call.word(1) != 0 {
        let given = read_set(call, call.word(1), SET_BYTES)?;
        kernel.thread_mut(call.thread).mask = match call.int(0) {
            SIG_BLOCK => SignalSet(before.0 | given.0),
            SIG_UNBLOCK => SignalSet(before.0 & !given.0),
            SIG_SETMASK => given,
            _ => return Err(EINVAL.into()),
        };
        kernel.wake_receivers(call.process);
    }
    call.memory.write_optional(call.word(2), &before.0)?;
    Ok(0)
}

fn sigreturn(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let thread = kernel.thread_mut(call.thread);
    thread.mask = SignalSet::blockable(thread.tracee.leave_handler()?);
    kernel.wake_receivers(call.process);
    Err(Stop::Gone)
}

fn sigpending(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let blocked = kernel.pending_signals(call.thread).0 & kernel.thread(call.thread).mask.0;
    call.memory.write(call.word(0), &blocked)?;
    Ok(0)
}

fn sigsuspend(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if call.word(0) == 0 {
        return Err(EFAULT.into());
    }
    kernel.use_mask(call, call.word(0), call.word(1))?;
    Err(Stop::Wait(Vec::new(), OnSignal::Fails))
}

fn sigtimedwait(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let wanted = read_set(call, call.word(0), call.word(3))?;
    let timeout = read_timespec(call.memory, call.word(2))?;
    if let Some(info) = kernel.take_signal(call.thread, wanted) {
        call.memory.write_optional(call.word(1), &info.encode())?;
        return Ok(as_result(info.signal));
    }
    if kernel.has_timed_out(call, timeout) {
        return Err(EAGAIN.into());
    }
    Err(Stop::Wait(vec![Channel::Signals(call.process)], OnSignal::Fails))
}

fn kill(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let signal = signal_in(call, 1)?;
    let own_group = kernel.process(call.process).group;
    let mut receivers = Vec::new();
    for (id, group) in kernel.groups() {
        let is_meant = match call.int(0) {
            -1 => id != call.process,
            0 => group == own_group,
            wanted @ ..0 => group.0 == wanted.wrapping_neg(),
            wanted => {
                id == kernel.threads.get(&Tid(wanted)).map_or(Pid(wanted), |thread| thread.process)
            }
        };
        if is_meant {
            receivers.push(id);
        }
    }
    if receivers.is_empty() {
        return Err(if call.int(0) == super::INIT.0 { EPERM } else { ESRCH }.into());
    }
    if let Some(signal) = signal {
        for receiver in receivers {
            kernel.send_to_process(receiver, SignalInfo::from_process(signal, call.process));
        }
    }
    Ok(0)
}

/// `first` is the index of the argument with the thread.
fn kill_thread(
    kernel: &mut Kernel,
    call: &mut Call,
    process: Option<Pid>,
    first: usize,
) -> Outcome {
    let id = Tid(call.int(first));
    let signal = signal_in(call, first + 1)?;
    if id.0 <= 0 {
        return Err(EINVAL.into());
    }
    let owner = kernel.threads.get(&id).ok_or(ESRCH)?.process;
    if process.is_some_and(|process| process != owner) {
        return Err(ESRCH.into());
    }
    if let Some(signal) = signal {
        kernel.send_to_thread(
            id,
            SignalInfo { signal, code: SI_TKILL, sender: call.process, value: 0 },
        );
    }
    Ok(0)
}

fn sigqueueinfo(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let receiver = Pid(call.int(0));
    if !kernel.processes.contains_key(&receiver) {
        return Err(ESRCH.into());
    }
    if let Some(info) = given_info(call, 1)? {
        kernel.send_to_process(receiver, info);
    }
    Ok(0)
}

fn tgsigqueueinfo(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let receiver = Tid(call.int(1));
    if kernel.threads.get(&receiver).is_none_or(|thread| thread.process.0 != call.int(0)) {
        return Err(ESRCH.into());
    }
    if let Some(info) = given_info(call, 2)? {
        kernel.send_to_thread(receiver, info);
    }
    Ok(0)
}

/// `first` is the index of the argument with the signal. The next one points to a `siginfo_t`.
fn given_info(call: &Call, first: usize) -> Outcome<Option<SignalInfo>> {
    let given: tracer::SignalInfo = call.memory.read(call.word(first + 1))?;
    let Some(signal) = signal_in(call, first)? else { return Ok(None) };
    Ok(Some(SignalInfo { signal, code: given.code, sender: Pid(given.sender), value: given.value }))
}
