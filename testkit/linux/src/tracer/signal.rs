//! Runs the handlers of signals. Masks and pending signals are simulated, so no real signal is ever blocked.

use super::raw::{self, Until};
use super::thread::{Lost, Tracee, TraceeStop};
use super::vdso::SCRATCH_ADDRESS;
use bytemuck::{Pod, Zeroable};
use libc::{SA_NODEFER, SA_RESETHAND, SIGSEGV, SIGTRAP, c_int};
use std::mem::offset_of;
use syscalls::Sysno;

const MASK_OFFSET: usize = offset_of!(libc::ucontext_t, uc_sigmask);

/// A `siginfo_t`, with the fields of a signal from a process.
#[derive(Clone, Copy, Default, Pod, Zeroable)]
#[repr(C)]
pub(crate) struct SignalInfo {
    pub(crate) signal: c_int,
    error: c_int,
    pub(crate) code: c_int,
    padding: c_int,
    pub(crate) sender: c_int,
    pub(crate) user: u32,
    /// The status of a child, or the value that the sender has chosen.
    pub(crate) value: u64,
    rest: [u64; 12],
}

/// The argument of `rt_sigaction`.
#[derive(Clone, Copy, Default, Pod, Zeroable)]
#[repr(C)]
pub(crate) struct Action {
    pub(crate) handler: usize,
    flags: u64,
    restorer: usize,
    pub(crate) mask: u64,
}

impl Action {
    pub(crate) fn has(&self, flag: c_int) -> bool {
        self.flags & u64::from(flag.cast_unsigned()) != 0
    }
}

impl Tracee {
    /// Tells the real kernel about a handler, because it builds the handler's frame.
    pub(crate) fn install_handler(&mut self, signal: c_int, action: &Action) -> Result<(), Lost> {
        // Linux would forget the handler of a blocked signal at the next trap of the tracer.
        let mut real = Action { mask: 0, ..*action };
        real.flags |= u64::from(SA_NODEFER.cast_unsigned());
        real.flags &= !u64::from(SA_RESETHAND.cast_unsigned());
        self.put_scratch(bytemuck::bytes_of(&real))?;
        let signal = signal.unsigned_abs() as usize;
        self.require(Sysno::rt_sigaction, &[signal, SCRATCH_ADDRESS, 0, 8]).map(drop)
    }

    /// Moves the thread to the start of a handler, whose return restores `mask`. Returns false if the stack has no room for it.
    pub(crate) fn enter_handler(&mut self, info: &SignalInfo, mask: u64) -> Result<bool, Lost> {
        // Only a thread that has stopped for a signal can get another one in its place. Each call of the tracer ends in that way.
        if !self.is_at_signal {
            self.require(Sysno::getpid, &[])?;
        }
        raw::set_signal_info(self.thread, info)?;
        let mut stop = self.proceed(Until::NextInstruction, info.signal)?;
        while !matches!(stop, TraceeStop::Signal(SIGTRAP | SIGSEGV)) {
            stop = self.proceed(Until::NextInstruction, 0)?;
        }
        // This stop only looks like one for a signal.
        self.is_at_signal = false;
        let context = super::word(self.registers.rdx);
        Ok(stop == TraceeStop::Signal(SIGTRAP)
            && self.memory().write(context + MASK_OFFSET, &mask).is_ok())
    }

    /// Carries out `rt_sigreturn`, and returns the mask in the handler's frame.
    pub(crate) fn leave_handler(&mut self) -> Result<u64, Lost> {
        let address = super::word(self.registers.rsp).wrapping_add(MASK_OFFSET);
        // If the frame is broken, the real call raises `SIGSEGV`.
        let mask = self.memory().read(address).unwrap_or(0);
        _ = self.memory().write(address, &0_u64);
        let result = self.carry_out()?;
        self.finish_call(result);
        Ok(mask)
    }
}
