//! One real thread. It is stopped except during a method of [`Tracee`].

use super::instructions::Trapped;
use super::raw::{self, Until};
use super::signal::SignalInfo;
use super::spin::Suspicion;
use super::vdso::{CALL_ADDRESS, SCRATCH_ADDRESS};
use super::{Memory, Processor, errno, word};
use libc::{SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSTOP, SIGTRAP, c_int, user_regs_struct};
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::unistd::Pid;
use std::fs::File;
use std::os::fd::AsRawFd;
use syscalls::Sysno;

/// In `orig_rax`, this makes Linux skip the call at which a thread has stopped, and never restart it.
const NO_CALL: u64 = u64::MAX;
const CALL_INSTRUCTION_BYTES: u64 = 2;

/// The tracer has lost a process. The text continues the name of its program.
#[derive(Debug)]
pub(crate) struct Lost(pub(crate) String);

impl From<syscalls::Errno> for Lost {
    fn from(error: syscalls::Errno) -> Self {
        Self(format!(
            "can no longer be traced: {error}. Something outside has killed it, perhaps for lack of memory"
        ))
    }
}

impl Lost {
    /// Explains a failure of `ptrace`. It is no `From`, so that `?` cannot take a program's own error for a lost process.
    pub(super) fn after(error: Errno) -> Self {
        syscalls::Errno::new(error as c_int).into()
    }
}

/// The reason why a program's thread needs the kernel.
pub(crate) enum Event {
    Call {
        number: usize,
        arguments: [usize; 6],
    },
    /// An instruction has failed, for example with `SIGSEGV`.
    Fault(SignalInfo),
    /// It waits for [`Tracee::finish_time_stamp`].
    ReadsTimeStamp(Trapped),
    /// It repeats the same instructions until its memory changes.
    Spins,
    /// It has used up its processor time.
    Computes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TraceeStop {
    Call,
    Signal(c_int),
    /// The end of a call, or a new thread or process.
    Other,
}

pub(crate) struct Tracee {
    pub(super) thread: Pid,
    /// The real process group. Its number is that of the process that has begun the present program.
    pub(super) group: Pid,
    /// True for the first thread of a process.
    pub(super) is_first: bool,
    pub(super) processor: Processor,
    pub(super) registers: user_regs_struct,
    /// True if the thread does not have `registers` yet.
    pub(super) has_changed: bool,
    pub(super) is_at_signal: bool,
    /// True if its last event was [`Event::Spins`].
    pub(super) has_spun: bool,
    pub(super) stops_at_each_call: bool,
}

impl Tracee {
    /// Waits for the first stop of a new thread.
    pub(super) fn adopt(thread: Pid, group: Pid, processor: Processor) -> Result<Self, Lost> {
        raw::wait(thread)?;
        let registers = ptrace::getregs(thread).map_err(Lost::after)?;
        Ok(Self {
            thread,
            group,
            is_first: true,
            processor,
            registers,
            has_changed: false,
            is_at_signal: true,
            has_spun: false,
            stops_at_each_call: false,
        })
    }

    pub(crate) const fn memory(&self) -> Memory {
        Memory(self.thread)
    }

    /// Runs the thread until its next event. Its last call must be finished or restarted, or the real kernel would carry it out.
    /// `ticks` counts down the processor time that it may use.
    pub(crate) fn run(&mut self, ticks: &mut u64) -> Result<Event, Lost> {
        assert_eq!(self.registers.orig_rax, NO_CALL, "the call has been answered");
        let mut suspicion = Suspicion::new(std::mem::take(&mut self.has_spun));
        loop {
            let stop = if suspicion.is_due() {
                match self.look_for_spin()? {
                    Ok(true) => {
                        self.has_spun = true;
                        return Ok(Event::Spins);
                    }
                    Ok(false) => continue,
                    Err(stop) => stop,
                }
            } else {
                self.proceed(Until::NextStop, 0)?
            };
            match stop {
                TraceeStop::Signal(SIGSTOP) if *ticks == 0 => return Ok(Event::Computes),
                TraceeStop::Signal(SIGSTOP) => {
                    *ticks -= 1;
                    suspicion.add_tick();
                }
                _ => {
                    if let Some(event) = self.event_of(stop)? {
                        return Ok(event);
                    }
                }
            }
        }
    }

    /// Returns `None` if the thread can just go on.
    pub(super) fn event_of(&mut self, stop: TraceeStop) -> Result<Option<Event>, Lost> {
        match stop {
            TraceeStop::Call => Ok(Some(self.call())),
            TraceeStop::Signal(SIGSEGV | SIGBUS | SIGFPE | SIGILL | SIGTRAP) => {
                self.examine_fault()
            }
            // Signals from outside must not change a run.
            TraceeStop::Signal(_) | TraceeStop::Other => Ok(None),
        }
    }

    fn call(&self) -> Event {
        let user_regs_struct { orig_rax, rdi, rsi, rdx, r10, r8, r9, .. } = self.registers;
        Event::Call { number: word(orig_rax), arguments: [rdi, rsi, rdx, r10, r8, r9].map(word) }
    }

    /// Lets the thread's call return this result or error.
    pub(crate) fn finish_call(&mut self, result: Result<usize, Errno>) {
        self.registers.rax = match result {
            Ok(value) => value as u64,
            Err(code) => (-(code as i64)).cast_unsigned(),
        };
        self.registers.orig_rax = NO_CALL;
        self.has_changed = true;
    }

    /// Lets the real kernel carry out the thread's call, and returns the result. The call must still be finished.
    pub(crate) fn carry_out(&mut self) -> Result<Result<usize, Errno>, Lost> {
        self.proceed(Until::EndOfCall, 0)?;
        Ok(self.result())
    }

    fn result(&self) -> Result<usize, Errno> {
        match c_int::try_from(self.registers.rax.wrapping_neg()) {
            Ok(code @ 1..4096) => Err(errno(code)),
            _ => Ok(word(self.registers.rax)),
        }
    }

    /// Lets the thread make its call again.
    pub(crate) const fn restart_call(&mut self) {
        self.registers.rax = self.registers.orig_rax;
        self.registers.rip -= CALL_INSTRUCTION_BYTES;
        self.registers.orig_rax = NO_CALL;
        self.has_changed = true;
    }

    pub(super) fn resume(&mut self, until: Until, signal: c_int) -> Result<(), Lost> {
        if std::mem::take(&mut self.has_changed) {
            ptrace::setregs(self.thread, self.registers).map_err(Lost::after)?;
        }
        Ok(raw::resume(self.thread, until, signal)?)
    }

    /// Resumes the thread, and waits for its next stop.
    pub(super) fn proceed(&mut self, until: Until, signal: c_int) -> Result<TraceeStop, Lost> {
        self.resume(until, signal)?;
        // If a process is killed, Linux reports its first thread only after all others. So a wait for that one could last forever.
        let awaited = if self.is_first { Pid::from_raw(-self.group.as_raw()) } else { self.thread };
        let status = loop {
            let (thread, status) = raw::wait(awaited)?;
            if libc::WIFSIGNALED(status) && libc::WTERMSIG(status) == libc::SIGSYS {
                return Err(Lost(
                    "makes a system call of 32 bits, which is not simulated".to_owned(),
                ));
            }
            if !libc::WIFSTOPPED(status) {
                return Err(Lost::after(Errno::ESRCH));
            }
            if thread == self.thread {
                break status;
            }
        };
        self.read_stop(status)
    }

    fn read_stop(&mut self, status: c_int) -> Result<TraceeStop, Lost> {
        self.registers = ptrace::getregs(self.thread).map_err(Lost::after)?;
        let signal = libc::WSTOPSIG(status);
        let stop = match status >> 16 {
            libc::PTRACE_EVENT_SECCOMP => TraceeStop::Call,
            0 if signal != SIGTRAP | 0x80 => TraceeStop::Signal(signal),
            _ => TraceeStop::Other,
        };
        self.is_at_signal = matches!(stop, TraceeStop::Signal(_));
        Ok(stop)
    }

    /// Points the thread at the instructions at `address`, which make this call.
    pub(super) fn load_call(&mut self, address: usize, number: Sysno, arguments: &[usize]) {
        let registers = &mut self.registers;
        registers.rip = address as u64;
        registers.orig_rax = NO_CALL;
        registers.rax = number.id().unsigned_abs().into();
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = registers;
        for (index, register) in [rdi, rsi, rdx, r10, r8, r9].into_iter().enumerate() {
            *register = arguments.get(index).copied().unwrap_or(0) as u64;
        }
        self.has_changed = true;
    }

    /// Makes a real call in the thread, and puts its registers back. If it was at a call, that one must be finished or
    /// restarted afterwards.
    pub(crate) fn inject(
        &mut self,
        number: Sysno,
        arguments: &[usize],
    ) -> Result<Result<usize, Errno>, Lost> {
        self.inject_at(CALL_ADDRESS, number, arguments)
    }

    pub(super) fn inject_at(
        &mut self,
        address: usize,
        number: Sysno,
        arguments: &[usize],
    ) -> Result<Result<usize, Errno>, Lost> {
        let saved = self.registers;
        self.load_call(address, number, arguments);
        loop {
            let stop = if number == Sysno::clone {
                // A wait for the group could take the first stop of the new thread.
                self.resume(Until::NextStop, 0)?;
                self.read_stop(raw::wait(self.thread)?.1)?
            } else {
                self.proceed(Until::NextStop, 0)?
            };
            match stop {
                TraceeStop::Signal(SIGTRAP) => break,
                TraceeStop::Signal(SIGSEGV | SIGBUS | SIGILL) => {
                    return Err(Lost("has removed or changed its vDSO".to_owned()));
                }
                _ => {}
            }
        }
        let result = self.result();
        self.registers = saved;
        self.has_changed = true;
        Ok(result)
    }

    /// Like [`Self::inject`], for a call without which the program cannot run.
    pub(super) fn require(&mut self, number: Sysno, arguments: &[usize]) -> Result<usize, Lost> {
        self.inject(number, arguments)?.map_err(|code| forbidden(number, code))
    }

    pub(super) fn put_scratch(&self, bytes: &[u8]) -> Result<(), Lost> {
        let written = self.memory().write_bytes(SCRATCH_ADDRESS, bytes);
        written.map_err(|code| forbidden(Sysno::process_vm_writev, code))
    }

    /// Carries out an `mmap` with these arguments, but with a file of the tracer.
    pub(crate) fn map_file(
        &mut self,
        mut arguments: [usize; 6],
        file: &File,
        is_writable: bool,
    ) -> Result<Result<usize, Errno>, Lost> {
        self.put_scratch(
            format!("/proc/{}/fd/{}\0", std::process::id(), file.as_raw_fd()).as_bytes(),
        )?;
        let access = if is_writable { libc::O_RDWR } else { libc::O_RDONLY };
        let descriptor = self.require(Sysno::open, &[SCRATCH_ADDRESS, super::flags(access)])?;
        arguments[4] = descriptor;
        let result = self.inject(Sysno::mmap, &arguments)?;
        self.require(Sysno::close, &[descriptor])?;
        let [_, length, protection, sharing, _, offset] = arguments;
        if let Ok(address) = result
            && protection & super::flags(libc::PROT_EXEC) != 0
            && sharing & super::flags(libc::MAP_SHARED) == 0
        {
            let part = offset as u64..offset.saturating_add(length) as u64;
            self.hide_hardware_randomness(file, part, address as u64);
        }
        Ok(result)
    }
}

pub(super) fn forbidden(call: Sysno, code: Errno) -> Lost {
    let error = std::io::Error::from(code);
    Lost(format!(
        "cannot be traced, because the real call `{call}` fails: {error}. {}",
        super::REMEDY
    ))
}
