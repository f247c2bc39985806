//! Passes the system calls that a node makes without the C library, as `rustix` does, to our function `syscall`.
//!
//! Since version 5.11, Linux can turn such calls into `SIGSYS` ("syscall user dispatch"). A seccomp filter could do that too,
//! but the real programs that the thread of a run starts would inherit it.

use super::system_calls::syscall;
use libc::*;
use std::cell::Cell;
use std::ops::Range;
use std::sync::LazyLock;
use std::{env, fs, mem, ptr};

/// `PR_SET_SYSCALL_USER_DISPATCH`, `PR_SYS_DISPATCH_ON`, and the `si_code` of its signals.
const SET_DISPATCH: c_int = 59;
const DISPATCH_ON: c_ulong = 1;
const DISPATCHED: c_int = 2;

thread_local! {
    /// The kernel reads this byte at each system call from outside of the C library.
    static IS_DIVERTED: Cell<bool> = const { Cell::new(false) };
}

/// Prepares the present thread for [`divert`]. Call it outside of a node. It has no effect on older kernels.
pub(crate) fn watch_thread() {
    static LIBRARY: LazyLock<Option<Range<usize>>> = LazyLock::new(|| {
        // Valgrind makes all system calls from its own code.
        if env::var("LD_PRELOAD").is_ok_and(|list| list.contains("vgpreload")) {
            return None;
        }
        install_handler();
        code_of_library()
    });
    if let Some(library) = &*LIBRARY {
        // Libraries start threads with all signals blocked, and a blocked `SIGSYS` would end the process.
        // SAFETY: Zeros are an empty set, which outlives both calls.
        unsafe {
            let mut signals: sigset_t = mem::zeroed();
            sigaddset(&raw mut signals, SIGSYS);
            pthread_sigmask(SIG_UNBLOCK, &raw const signals, ptr::null_mut());
        }
        let switch = IS_DIVERTED.with(Cell::as_ptr);
        // SAFETY: The switch lives as long as the thread, and the handler is installed.
        unsafe { prctl(SET_DISPATCH, DISPATCH_ON, library.start, library.len(), switch) };
    }
}

#[inline]
pub(crate) fn divert(is_diverted: bool) {
    IS_DIVERTED.set(is_diverted);
}

fn code_of_library() -> Option<Range<usize>> {
    // No other library replaces this function.
    let known = real_function!(gnu_get_libc_version).address().addr();
    for line in fs::read_to_string("/proc/self/maps").ok()?.lines() {
        let (start, end) = line.split(' ').next()?.split_once('-')?;
        let range = usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?;
        if range.contains(&known) {
            return Some(range);
        }
    }
    None
}

fn install_handler() {
    let handler: extern "C" fn(c_int, &siginfo_t, *mut ucontext_t) = on_direct_call;
    // SAFETY: All fields are numbers, or pointers that may be null.
    let mut action: sigaction = unsafe { mem::zeroed() };
    action.sa_sigaction = handler as sighandler_t;
    // The handler allocates memory, and an allocator may make direct calls, too.
    action.sa_flags = SA_SIGINFO | SA_NODEFER;
    // SAFETY: The handler has the signature that `SA_SIGINFO` demands. It runs only in place of a system call, so it may do
    // all that `syscall` does.
    unsafe { sigaction(SIGSYS, &raw const action, ptr::null_mut()) };
}

extern "C" fn on_direct_call(_: c_int, information: &siginfo_t, context: *mut ucontext_t) {
    if information.si_code != DISPATCHED {
        std::process::abort();
    }
    // SAFETY: The kernel passes the registers of the call, whose caller keeps its contract. Each thread has its own `errno`.
    unsafe {
        let registers = &mut (*context).uc_mcontext.gregs;
        let [a, b, c, d, e, f] = [REG_RDI, REG_RSI, REG_RDX, REG_R10, REG_R8, REG_R9]
            .map(|name| usize::from_ne_bytes(registers[name as usize].to_ne_bytes()));
        let earlier_error = __errno_location().read();
        let result = syscall(registers[REG_RAX as usize], a, b, c, d, e, f);
        let error = __errno_location().replace(earlier_error);
        registers[REG_RAX as usize] = if result == -1 { -c_long::from(error) } else { result };
    }
}
