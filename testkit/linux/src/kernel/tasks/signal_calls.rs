//! The calls that send, block, handle and wait for signals.

use super::signals::{Effect, MAX_SIGNAL};
use super::{Pid, SignalInfo, SignalSet, Tid, as_result};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::time::read_timespec;
use crate::tracer::{self, Action};
use libc::*;
use nix::errno::Errno;

const SET_BYTES: usize = 8;

fn read_set(call: &Call, address: usize, size: usize) -> Outcome<SignalSet> {
    if size != SET_BYTES {
        return Err(Errno::EINVAL.into());
    }
    Ok(SignalSet::blockable(call.memory.read(address)?))
}

/// Returns `None` for 0, which only asks whether the receiver exists.
fn checked_signal(sig: c_int) -> Outcome<Option<c_int>> {
    match sig {
        0 => Ok(None),
        signal @ 1..=MAX_SIGNAL => Ok(Some(signal)),
        _ => Err(Errno::EINVAL.into()),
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

pub(in crate::kernel) fn rt_sigaction(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let signum = call.int(0);
    let act = call.word(1);
    let oldact = call.word(2);
    let sigsetsize = call.word(3);
    let signal = checked_signal(signum)?.ok_or(Errno::EINVAL)?;
    let is_change = act != 0;
    if sigsetsize != SET_BYTES || (is_change && matches!(signal, SIGKILL | SIGSTOP)) {
        return Err(Errno::EINVAL.into());
    }
    let before = kernel.process(call.process).actions.of(signal);
    if is_change {
        let mut action: Action = call.memory.read(act)?;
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
    call.memory.write_optional(oldact, &before)?;
    Ok(0)
}

pub(in crate::kernel) fn rt_sigprocmask(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let how = call.int(0);
    let set = call.word(1);
    let oldset = call.word(2);
    let sigsetsize = call.word(3);
    if sigsetsize != SET_BYTES {
        return Err(Errno::EINVAL.into());
    }
    let before = kernel.thread(call.thread).mask;
    if set != 0 {
        let given = read_set(call, set, SET_BYTES)?;
        kernel.thread_mut(call.thread).mask = match how {
            SIG_BLOCK => SignalSet(before.0 | given.0),
            SIG_UNBLOCK => SignalSet(before.0 & !given.0),
            SIG_SETMASK => given,
            _ => return Err(Errno::EINVAL.into()),
        };
        kernel.wake_receivers(call.process);
    }
    call.memory.write_optional(oldset, &before.0)?;
    Ok(0)
}

pub(in crate::kernel) fn rt_sigreturn(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let thread = kernel.thread_mut(call.thread);
    thread.mask = SignalSet::blockable(thread.tracee.leave_handler()?);
    kernel.wake_receivers(call.process);
    Err(Stop::Gone)
}

pub(in crate::kernel) fn rt_sigpending(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let set = call.word(0);
    let blocked = kernel.pending_signals(call.thread).0 & kernel.thread(call.thread).mask.0;
    call.memory.write(set, &blocked)?;
    Ok(0)
}

pub(in crate::kernel) fn rt_sigsuspend(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let mask = call.word(0);
    let sigsetsize = call.word(1);
    if mask == 0 {
        return Err(Errno::EFAULT.into());
    }
    kernel.use_mask(call, mask, sigsetsize)?;
    Err(Stop::Wait(Vec::new(), OnSignal::Fails))
}

pub(in crate::kernel) fn rt_sigtimedwait(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let set = call.word(0);
    let uinfo = call.word(1);
    let timeout = call.word(2);
    let sigsetsize = call.word(3);
    let wanted = read_set(call, set, sigsetsize)?;
    let timeout = read_timespec(call.memory, timeout)?;
    if let Some(info) = kernel.take_signal(call.thread, wanted) {
        call.memory.write_optional(uinfo, &info.encode())?;
        return Ok(as_result(info.signal));
    }
    if kernel.has_timed_out(call, timeout) {
        return Err(Errno::EAGAIN.into());
    }
    Err(Stop::Wait(vec![Channel::Signals(call.process)], OnSignal::FailsAlsoAfterStop))
}

pub(in crate::kernel) fn pause(_: &mut Kernel, _: &mut Call) -> Outcome {
    Err(Stop::Wait(Vec::new(), OnSignal::Fails))
}

pub(in crate::kernel) fn kill(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pid = call.int(0);
    let sig = call.int(1);
    let signal = checked_signal(sig)?;
    let own_group = kernel.process(call.process).group;
    let mut receivers = Vec::new();
    for (id, group) in kernel.groups() {
        let is_meant = match pid {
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
        return Err(if pid == super::INIT.0 { Errno::EPERM } else { Errno::ESRCH }.into());
    }
    if let Some(signal) = signal {
        for receiver in receivers {
            kernel.send_to_process(receiver, SignalInfo::from_process(signal, call.process));
        }
    }
    Ok(0)
}

pub(in crate::kernel) fn tkill(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let tid = call.int(0);
    let sig = call.int(1);
    kill_thread(kernel, call, None, Tid(tid), sig)
}

pub(in crate::kernel) fn tgkill(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let tgid = call.int(0);
    let tid = call.int(1);
    let sig = call.int(2);
    kill_thread(kernel, call, Some(Pid(tgid)), Tid(tid), sig)
}

fn kill_thread(
    kernel: &mut Kernel,
    call: &mut Call,
    process: Option<Pid>,
    id: Tid,
    sig: c_int,
) -> Outcome {
    let signal = checked_signal(sig)?;
    if id.0 <= 0 {
        return Err(Errno::EINVAL.into());
    }
    let owner = kernel.threads.get(&id).ok_or(Errno::ESRCH)?.process;
    if process.is_some_and(|process| process != owner) {
        return Err(Errno::ESRCH.into());
    }
    if let Some(signal) = signal {
        kernel.send_to_thread(
            id,
            SignalInfo { signal, code: SI_TKILL, sender: call.process, value: 0 },
        );
    }
    Ok(0)
}

pub(in crate::kernel) fn rt_sigqueueinfo(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let tgid = call.int(0);
    let sig = call.int(1);
    let uinfo = call.word(2);
    let receiver = Pid(tgid);
    if !kernel.processes.contains_key(&receiver) {
        return Err(Errno::ESRCH.into());
    }
    if let Some(info) = given_info(call, sig, uinfo)? {
        kernel.send_to_process(receiver, info);
    }
    Ok(0)
}

pub(in crate::kernel) fn rt_tgsigqueueinfo(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let tgid = call.int(0);
    let tid = call.int(1);
    let sig = call.int(2);
    let uinfo = call.word(3);
    let receiver = Tid(tid);
    if kernel.threads.get(&receiver).is_none_or(|thread| thread.process.0 != tgid) {
        return Err(Errno::ESRCH.into());
    }
    if let Some(info) = given_info(call, sig, uinfo)? {
        kernel.send_to_thread(receiver, info);
    }
    Ok(0)
}

/// Reads the `siginfo_t` at `address`. Returns `None` for the signal 0.
fn given_info(call: &Call, sig: c_int, address: usize) -> Outcome<Option<SignalInfo>> {
    let given: tracer::SignalInfo = call.memory.read(address)?;
    let Some(signal) = checked_signal(sig)? else { return Ok(None) };
    Ok(Some(SignalInfo { signal, code: given.code, sender: Pid(given.sender), value: given.value }))
}
