//! All unsafe code of the crate: the calls for which `nix` has no safe form, or none that knows real-time signals.
//!
//! These calls bypass the C library, whose functions a test with tokio nodes replaces.

#![expect(unsafe_code, reason = "tracing needs raw system calls, shared memory and machine code")]
#![deny(clippy::undocumented_unsafe_blocks)]

use super::signal::SignalInfo;
use super::vdso;
use interregnum_core::Span;
use libc::{c_int, c_uint};
use nix::sched::CloneFlags;
use nix::sys::mman::{MapFlags, ProtFlags, mmap, munmap};
use nix::unistd::Pid;
use std::ffi::{CStr, c_void};
use std::fs::File;
use std::num::NonZeroUsize;
use std::os::fd::{AsRawFd, BorrowedFd};
use std::ptr::{self, NonNull};
use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;
use syscalls::{Errno, Sysno, syscall};

/// Without the second option, Linux would search the children of all other runs, too.
const OWN_CHILDREN: c_int = libc::__WALL | libc::__WNOTHREAD;

/// Waits for a stop or an end of a thread, or with a negative number of any thread in that process group.
pub(super) fn wait(target: Pid) -> Result<(Pid, c_int), Errno> {
    let mut status: c_int = 0;
    loop {
        // SAFETY: The call writes only `status`.
        let result =
            unsafe { syscall!(Sysno::wait4, target.as_raw(), &raw mut status, OWN_CHILDREN, 0) };
        match result {
            Err(Errno::EINTR) => {}
            Err(error) => return Err(error),
            Ok(thread) => return Ok((Pid::from_raw(thread.try_into().unwrap_or(0)), status)),
        }
    }
}

/// Kills a child, unless its end has been reported: another process may have its number by then.
pub(super) fn kill_child(child: Pid) {
    let mut ignored = SignalInfo::default();
    let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT | libc::__WALL;
    // SAFETY: The first call writes one `siginfo_t`, which is the layout of `SignalInfo`. The second one uses no memory.
    unsafe {
        if syscall!(Sysno::waitid, libc::P_PID, child.as_raw(), &raw mut ignored, options, 0)
            .is_ok()
        {
            _ = syscall!(Sysno::kill, child.as_raw(), libc::SIGKILL);
        }
    }
}

/// Replaces the soft limit of a resource by a function of it. The process 0 is the caller. It allocates nothing.
pub(super) fn change_limit(
    process: Pid,
    resource: c_uint,
    change: impl FnOnce(u64) -> u64,
) -> Result<(), Errno> {
    let mut limits = [0_u64; 2];
    // SAFETY: The first call writes one `rlimit`, which has the layout of two words, and the second one reads it.
    unsafe {
        syscall!(Sysno::prlimit64, process.as_raw(), resource, 0, &raw mut limits)?;
        limits[0] = change(limits[0]);
        syscall!(Sysno::prlimit64, process.as_raw(), resource, &raw const limits, 0).map(drop)
    }
}

/// Returns zero if the clock does not exist, such as that of a process that was killed from outside.
pub(super) fn read_clock(clock: c_int) -> Span {
    let mut time = [0_u64; 2];
    // SAFETY: The call writes one `timespec`, which has the layout of two words.
    _ = unsafe { syscall!(Sysno::clock_gettime, clock, &raw mut time) };
    Span::secs(time[0]) + Span::nanos(time[1])
}

#[derive(Clone, Copy)]
#[repr(u32)]
pub(super) enum Until {
    NextStop = libc::PTRACE_CONT,
    EndOfCall = libc::PTRACE_SYSCALL,
    NextInstruction = libc::PTRACE_SINGLESTEP,
}

/// Lets a stopped thread go on. If it has stopped for a signal, it gets `signal` instead, or none for 0.
pub(super) fn resume(thread: Pid, until: Until, signal: c_int) -> Result<(), Errno> {
    // SAFETY: These requests use no memory of this process.
    unsafe { syscall!(Sysno::ptrace, until as c_uint, thread.as_raw(), 0, signal) }.map(drop)
}

pub(super) fn signal_info(thread: Pid) -> Result<SignalInfo, Errno> {
    let mut info = SignalInfo::default();
    // SAFETY: The call writes one `siginfo_t`.
    unsafe { syscall!(Sysno::ptrace, libc::PTRACE_GETSIGINFO, thread.as_raw(), 0, &raw mut info) }?;
    Ok(info)
}

pub(super) fn set_signal_info(thread: Pid, info: &SignalInfo) -> Result<(), Errno> {
    let info = ptr::from_ref(info);
    // SAFETY: The call reads one `siginfo_t`.
    unsafe { syscall!(Sysno::ptrace, libc::PTRACE_SETSIGINFO, thread.as_raw(), 0, info) }.map(drop)
}

const ARCH_GET_CPUID: usize = 0x1011;
pub(super) const ARCH_SET_CPUID: usize = 0x1012;

/// The action for `SIGSEGV` that [`on_own_fault`] has replaced.
static EARLIER_ACTION: OnceLock<Option<libc::sigaction>> = OnceLock::new();

/// Lets `cpuid` trap in this thread, as it does in traced programs. Linux otherwise writes a register of the processor at each
/// switch between them, which takes up to half of a run in a virtual machine. If other code of this thread, or of a thread that it
/// starts, uses the instruction, a handler ends the trapping there. Does nothing if that handler would not run.
pub(super) fn trap_own_cpuid() {
    let handler = on_own_fault as *const () as usize;
    EARLIER_ACTION.get_or_init(|| {
        // SAFETY: All fields may be zero.
        let mut action: libc::sigaction = unsafe { std::mem::zeroed() };
        action.sa_sigaction = handler;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        exchange_action_for_faults(Some(&action))
    });
    let has_handler = exchange_action_for_faults(None).is_some_and(|it| it.sa_sigaction == handler);
    let mut blocked = u64::MAX;
    // SAFETY: The call writes 8 bytes.
    _ = unsafe { syscall!(Sysno::rt_sigprocmask, libc::SIG_BLOCK, 0, &raw mut blocked, 8) };
    if has_handler && blocked & 1 << (libc::SIGSEGV - 1) == 0 {
        // SAFETY: The call uses no memory.
        _ = unsafe { syscall!(Sysno::arch_prctl, ARCH_SET_CPUID, 0) };
    }
}

/// Returns true if this processor and this kernel can let `cpuid` trap.
pub(super) fn can_trap_cpuid() -> bool {
    // SAFETY: The calls use no memory, and the second one sets the mode that the thread has.
    unsafe {
        syscall!(Sysno::arch_prctl, ARCH_GET_CPUID, 0)
            .is_ok_and(|mode| syscall!(Sysno::arch_prctl, ARCH_SET_CPUID, mode).is_ok())
    }
}

/// Returns true if `cpuid` has trapped in this thread until now.
pub(super) fn allow_own_cpuid() -> bool {
    // SAFETY: The calls use no memory.
    unsafe {
        syscall!(Sysno::arch_prctl, ARCH_GET_CPUID, 0) == Ok(0)
            && syscall!(Sysno::arch_prctl, ARCH_SET_CPUID, 1).is_ok()
    }
}

/// Returns the action for `SIGSEGV`, and sets a new one if that is given. Only the C library knows how a handler returns.
fn exchange_action_for_faults(new: Option<&libc::sigaction>) -> Option<libc::sigaction> {
    // SAFETY: All fields may be zero. The call reads one action unless it gets null, and writes one.
    unsafe {
        let mut old = std::mem::zeroed();
        let new = new.map_or(ptr::null(), ptr::from_ref);
        (libc::sigaction(libc::SIGSEGV, new, &raw mut old) == 0).then_some(old)
    }
}

/// The instruction is repeated when this returns. If `cpuid` was not the cause, the earlier action gets the fault.
extern "C" fn on_own_fault(signal: c_int, info: *mut libc::siginfo_t, context: *mut c_void) {
    type Handler = extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void);
    if allow_own_cpuid() {
        return;
    }
    match EARLIER_ACTION.get() {
        Some(Some(earlier)) if earlier.sa_flags & libc::SA_SIGINFO != 0 => {
            // SAFETY: With that flag, the field has a function of this type.
            let handler = unsafe { std::mem::transmute::<usize, Handler>(earlier.sa_sigaction) };
            handler(signal, info, context);
        }
        Some(Some(earlier)) => _ = exchange_action_for_faults(Some(earlier)),
        _ => std::process::abort(),
    }
}

/// The steps of a new process before it runs its program. Each may be forbidden.
#[derive(Clone, Copy)]
pub(super) enum Preparation {
    SetLimits,
    Call(Sysno),
    Execute,
}

/// Starts a program in a traced child, which stops before its first instruction and dies with this thread. Its only descriptor
/// is 0, for `shared`. While Linux loads the program, 2 is open for `loader`. Its process group is its own, so that a terminal sends it no signals.
pub(super) fn spawn(
    program: BorrowedFd<'_>,
    loader: Option<BorrowedFd<'_>>,
    shared: BorrowedFd<'_>,
    [arguments, environment]: [&[&CStr]; 2],
    limits: &[(c_uint, u64)],
) -> Result<Pid, (Preparation, Errno)> {
    let pointers = |texts: &[&CStr]| {
        let mut pointers = Vec::from_iter(texts.iter().map(|text| text.as_ptr()));
        pointers.push(ptr::null());
        pointers
    };
    let arguments = pointers(arguments);
    let environment = pointers(environment);
    let parent = std::process::id();
    let prepare_and_execute = || -> Result<usize, (Preparation, Errno)> {
        let during = |step| move |error| (step, error);
        // SAFETY: The calls change only the child, which has its own descriptors. They read only the lists, which end with null,
        // and values on its stack.
        unsafe {
            _ = syscall!(Sysno::prctl, libc::PR_SET_PDEATHSIG, libc::SIGKILL);
            if syscall!(Sysno::getppid) != Ok(parent as usize) {
                return Err((Preparation::Execute, Errno::ESRCH));
            }
            _ = syscall!(Sysno::setpgid, 0, 0);
            for (resource, limit) in limits {
                change_limit(Pid::from_raw(0), *resource, |_| *limit)
                    .map_err(during(Preparation::SetLimits))?;
            }
            _ = syscall!(Sysno::dup2, shared.as_raw_fd(), 0);
            _ = syscall!(Sysno::dup3, program.as_raw_fd(), 1, libc::O_CLOEXEC);
            _ = match loader {
                Some(loader) => syscall!(Sysno::dup3, loader.as_raw_fd(), 2, libc::O_CLOEXEC),
                None => syscall!(Sysno::close, 2),
            };
            _ = syscall!(Sysno::close_range, 3, c_uint::MAX, 0);
            _ = syscall!(Sysno::prctl, libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
            syscall!(Sysno::personality, libc::ADDR_NO_RANDOMIZE)
                .map_err(during(Preparation::Call(Sysno::personality)))?;
            syscall!(Sysno::prctl, libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV)
                .map_err(during(Preparation::Call(Sysno::prctl)))?;
            syscall!(Sysno::ptrace, libc::PTRACE_TRACEME, 0, 0, 0)
                .map_err(during(Preparation::Call(Sysno::ptrace)))?;
            // Linux stops the new program with this signal.
            let trap: u64 = 1 << (libc::SIGTRAP - 1);
            _ = syscall!(Sysno::rt_sigprocmask, libc::SIG_UNBLOCK, &raw const trap, 0, 8);
            // A path would lie on the new stack, and its length would move all addresses there.
            let empty = c"".as_ptr();
            syscall!(
                Sysno::execveat,
                1,
                empty,
                arguments.as_ptr(),
                environment.as_ptr(),
                libc::AT_EMPTY_PATH
            )
            .map_err(during(Preparation::Execute))
        }
    };
    let mut failure = None;
    let child = Box::new(|| {
        failure = prepare_and_execute().err();
        1
    });
    let mut stack = vec![0; 64 << 10];
    let all = u64::MAX;
    let mut before = 0_u64;
    // SAFETY: The child shares this memory, but this thread waits until it has ended or begun its program. It allocates
    // nothing, its stack is far larger than it needs, and no handler can run in it. The masks have 8 bytes.
    let started = unsafe {
        _ = syscall!(Sysno::rt_sigprocmask, libc::SIG_SETMASK, &raw const all, &raw mut before, 8);
        let flags = CloneFlags::CLONE_VM | CloneFlags::CLONE_VFORK;
        let started = nix::sched::clone(child, &mut stack, flags, Some(libc::SIGCHLD));
        _ = syscall!(Sysno::rt_sigprocmask, libc::SIG_SETMASK, &raw const before, 0, 8);
        started
    };
    let child = started.map_err(|error| (Preparation::Execute, Errno::new(error as c_int)))?;
    if let Some(failure) = failure {
        _ = wait(child);
        return Err(failure);
    }
    Ok(child)
}

/// Words of a file that traced processes map, too.
pub(super) struct SharedWords(NonNull<c_void>);

impl SharedWords {
    const COUNT: usize = 3;
    const BYTES: NonZeroUsize = NonZeroUsize::new(Self::COUNT * 8).unwrap();

    /// The file must keep these bytes, or an access ends the process with `SIGBUS`.
    pub(super) fn map(file: &File, offset: i64) -> nix::Result<Self> {
        let protection = ProtFlags::PROT_READ | ProtFlags::PROT_WRITE;
        // SAFETY: Without an address, the mapping replaces nothing.
        unsafe { mmap(None, Self::BYTES, protection, MapFlags::MAP_SHARED, file, offset) }.map(Self)
    }

    pub(super) const fn words(&self) -> &[AtomicU64; Self::COUNT] {
        // SAFETY: The mapping is aligned, and lasts as long as `self`. Atomic words may have any value, and others may change them.
        unsafe { self.0.cast().as_ref() }
    }
}

impl Drop for SharedWords {
    fn drop(&mut self) {
        // SAFETY: No reference outlives `self`.
        _ = unsafe { munmap(self.0, Self::BYTES.get()) };
    }
}

// This code is only data here. It runs in traced programs.
std::arch::global_asm!(
    include_str!("vdso.s"),
    CLOCK = const vdso::CLOCK_ADDRESS,
    READING_NANOS = const vdso::READING_NANOS,
    SLOT_BYTES = const vdso::SLOT_BYTES,
    CODE_BYTES = const vdso::CODE_BYTES,
    name = sym VDSO_CODE,
    options(att_syntax),
);

// SAFETY: `vdso.s` defines this symbol with this size, in a section that never changes.
unsafe extern "C" {
    #[link_name = concat!("interregnum_vdso_", env!("CARGO_PKG_VERSION"))]
    pub(super) safe static VDSO_CODE: [u8; vdso::CODE_BYTES];
}
