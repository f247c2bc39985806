//! Signals. A node sends none and gets none. If a fatal one hits a run, the test and the seed are printed.

use super::processes::print_to_stderr;
use super::{fail, refuse};
use crate::{run, world};
use libc::*;
use std::sync::OnceLock;
use std::{mem, ptr};

/// The signals with which a thread's own mistake ends the process.
const FATAL: [c_int; 6] = [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGABRT];

/// The actions that the signals of `FATAL` had before.
static PREVIOUS: OnceLock<[sigaction; FATAL.len()]> = OnceLock::new();

/// Installs the handler for fatal signals. Call it once, outside of a node.
pub(crate) fn watch_fatal_signals() {
    // SAFETY: All fields are numbers, or pointers that may be null. Zeros are the default action with an empty mask.
    let default_action: sigaction = unsafe { mem::zeroed() };
    PREVIOUS.get_or_init(|| {
        FATAL.map(|signal| {
            let mut previous = default_action;
            // SAFETY: This only reads the action, into a valid place.
            unsafe { libc::sigaction(signal, ptr::null(), &raw mut previous) };
            previous
        })
    });
    let handler: extern "C" fn(c_int, *mut siginfo_t, *mut c_void) = on_fatal_signal;
    let mut action = default_action;
    action.sa_sigaction = handler as sighandler_t;
    // After an overflow, the thread's own stack has no room for a handler.
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    for signal in FATAL {
        // SAFETY: The handler has the signature that `SA_SIGINFO` demands, and makes only calls that are allowed in one.
        unsafe { libc::sigaction(signal, &raw const action, ptr::null_mut()) };
    }
}

/// Names the run, and passes the signal on to its previous action.
extern "C" fn on_fatal_signal(signal: c_int, information: *mut siginfo_t, _: *mut c_void) {
    // Without a world, all further calls reach the real library. Nothing is dropped, because a handler must not free memory.
    mem::forget(world::replace(None));
    if let Some(run) = run::replace(None) {
        print_to_stderr("error: a fatal signal ends all tests.\n");
        print_to_stderr(&run.replay);
        mem::forget(run);
    }
    let Some(actions) = PREVIOUS.get() else { return };
    let Some(index) = FATAL.iter().position(|fatal| *fatal == signal) else { return };
    // SAFETY: This is the action that the signal had.
    unsafe { libc::sigaction(signal, &raw const actions[index], ptr::null_mut()) };
    // SAFETY: The kernel passes valid information to a handler with `SA_SIGINFO`.
    let was_sent = unsafe { (*information).si_code } <= 0;
    // A faulty instruction is executed again when the handler returns, but a breakpoint is not.
    if was_sent || signal == SIGTRAP {
        // SAFETY: It demands nothing.
        unsafe { pthread_kill(pthread_self(), signal) };
    }
}

pub(super) fn refuse_signal(signal: c_int) -> Option<c_int> {
    // The signal 0 only asks if a process exists.
    if signal == 0 {
        return None;
    }
    refuse(|| format!("sends the signal {signal}, which would reach a real process. Leave it out"))
}

/// Changes the signal mask of a node's thread, but never blocks `SIGSYS`. A direct system call would then end the process.
///
/// # Safety
/// The contract of `pthread_sigmask`.
unsafe fn change_mask(how: c_int, new: *const sigset_t, old: *mut sigset_t) -> Option<c_int> {
    // SAFETY: As promised. The world is out of the thread, so this calls the real function.
    world::try_with(|_| unsafe {
        let Some(mut signals) = new.as_ref().copied() else {
            return pthread_sigmask(how, new, old);
        };
        sigdelset(&raw mut signals, SIGSYS);
        pthread_sigmask(how, &raw const signals, old)
    })
}

replace!(
    fn pthread_sigmask(how: c_int, new: *const sigset_t, old: *mut sigset_t) -> Option<c_int> {
        // SAFETY: The contract.
        unsafe { change_mask(how, new, old) }
    }

    fn sigprocmask(how: c_int, new: *const sigset_t, old: *mut sigset_t) -> Option<c_int> {
        // SAFETY: The contract.
        let error = unsafe { change_mask(how, new, old) }?;
        Some(if error == 0 { 0 } else { fail(error) })
    }

    /// A program may wait for a signal, but Ctrl-C must still end the test. It may handle a bad access to memory.
    fn sigaction(signal: c_int, new: *const c_void, old: *mut c_void) -> Option<c_int> {
        if matches!(signal, SIGSEGV | SIGBUS) {
            return None;
        }
        // SAFETY: The contract, which allows null. The world is out of the thread, so this calls the real function.
        world::try_with(|_| unsafe { sigaction(signal, ptr::null(), old) })
    }

    fn signal(number: c_int, handler: sighandler_t) -> Option<sighandler_t> {
        world::try_with(|_| SIG_DFL)
    }

    fn kill(process: pid_t, number: c_int) -> Option<c_int> {
        refuse_signal(number)
    }

    fn raise(number: c_int) -> Option<c_int> {
        refuse_signal(number)
    }
);
