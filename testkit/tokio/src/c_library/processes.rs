//! The process, which all nodes share with the tests. A node can neither end it unnoticed nor start another one.

use super::{refuse, system_calls};
use crate::world::{self, Failure};
use crate::{run, threads};
use libc::*;
use std::fmt::{self, Write as _};

type Texts = *const *const c_char;

/// Prints an error and the line that repeats the present run, and ends the process as a failed test does. Like
/// [`print_to_stderr`], it takes no lock and allocates nothing.
pub(crate) fn end_with(error: fmt::Arguments<'_>, replay: &str) -> ! {
    struct Stderr;
    impl fmt::Write for Stderr {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            print_to_stderr(text);
            Ok(())
        }
    }
    // With these two, the calls below would come back here.
    std::mem::forget(world::replace(None));
    std::mem::forget(run::replace(None));
    _ = write!(Stderr, "error: {error}\n{replay}");
    // SAFETY: It demands nothing. `std::process::exit` must not be entered twice.
    unsafe { libc::_exit(101) }
}

/// Takes no lock and allocates nothing, so a handler of signals can call it.
pub(super) fn print_to_stderr(text: &str) {
    let fd = STDERR_FILENO.unsigned_abs() as usize;
    let address = text.as_ptr().expose_provenance();
    // SAFETY: The text has this number of bytes.
    unsafe { system_calls::syscall(SYS_write, fd, address, text.len(), 0, 0, 0) };
}

/// With the status 0, `cargo test` would pass. Returns only outside of a run.
///
/// The calling thread cannot just stay here: `std::process::exit` has noted it, and makes every later caller wait for it.
pub(super) fn refuse_exit(function: &str) -> Option<()> {
    const ADVICE: &str = "which ends all tests. Return from the program instead.";
    let run = run::current()?;
    match world::try_with(|world| world.net.hosts.own) {
        Some(node) => end_with(format_args!("{node} calls `{function}`, {ADVICE}"), &run.replay),
        None => end_with(format_args!("the test calls `{function}`, {ADVICE}"), &run.replay),
    }
}

pub(super) fn refuse_child() -> Option<c_int> {
    refuse(|| {
        "starts a process, which cannot be simulated. Make it a node, or leave it out".to_owned()
    })
}

pub(super) fn refuse_exec() -> Option<c_int> {
    refuse(|| {
        "calls `exec`, which would replace all tests by another program. Leave it out".to_owned()
    })
}

replace!(
    fn exit(status: c_int) -> Option<()> {
        refuse_exit("std::process::exit")
    }

    fn _exit(status: c_int) -> Option<()> {
        refuse_exit("_exit")
    }

    fn _Exit(status: c_int) -> Option<()> {
        refuse_exit("_Exit")
    }

    fn quick_exit(status: c_int) -> Option<()> {
        refuse_exit("quick_exit")
    }

    /// Rust also calls this if a destructor panics during another panic.
    fn abort() -> Option<()> {
        world::try_with(|world| {
            let mut what = "aborts the process".to_owned();
            if let Some(panic) = world.panics.last() {
                what += &format!(" after a panic: {}", panic.description());
            }
            world.fail(Failure::Unsupported(what));
        })?;
        threads::never_return()
    }

    /// No real process has such a number.
    fn getpid() -> Option<pid_t> {
        world::try_with(|world| (5_000_000 + world.net.life.0).cast_signed())
    }

    /// Libraries choose their numbers of shards and workers by this, so each node has one processor.
    fn sched_getaffinity(process: pid_t, length: usize, into: *mut u8) -> Option<c_int> {
        world::try_with(|_| ())?;
        for index in 0..length {
            // SAFETY: The contract gives room for `length` bytes.
            unsafe { into.add(index).write(u8::from(index == 0)) };
        }
        Some(0)
    }

    fn fork() -> Option<pid_t> {
        refuse_child()
    }

    fn popen(command: *const c_char, mode: *const c_char) -> Option<*mut FILE> {
        refuse_child().map(|_| std::ptr::null_mut())
    }

    fn system(command: *const c_char) -> Option<c_int> {
        refuse_child()
    }

    fn posix_spawn(
        id: *mut pid_t,
        path: *const c_char,
        actions: *const c_void,
        options: *const c_void,
        arguments: Texts,
        variables: Texts,
    ) -> Option<c_int> {
        refuse_child().map(|_| EPERM)
    }

    fn posix_spawnp(
        id: *mut pid_t,
        path: *const c_char,
        actions: *const c_void,
        options: *const c_void,
        arguments: Texts,
        variables: Texts,
    ) -> Option<c_int> {
        refuse_child().map(|_| EPERM)
    }

    fn execv(path: *const c_char, arguments: Texts) -> Option<c_int> {
        refuse_exec()
    }

    fn execvp(path: *const c_char, arguments: Texts) -> Option<c_int> {
        refuse_exec()
    }

    fn execve(path: *const c_char, arguments: Texts, variables: Texts) -> Option<c_int> {
        refuse_exec()
    }

    fn execvpe(path: *const c_char, arguments: Texts, variables: Texts) -> Option<c_int> {
        refuse_exec()
    }

    fn fexecve(fd: c_int, arguments: Texts, variables: Texts) -> Option<c_int> {
        refuse_exec()
    }

    fn chdir(path: *const c_char) -> Option<c_int> {
        refuse(|| {
            "changes the working folder, which all nodes and tests share. Leave it out".to_owned()
        })
    }
);

/// Defines functions with any number of arguments. Only a jump can pass all of them on to the real function.
macro_rules! replace_exec_of_list {
    ($($name:ident),*) => {$(
        #[cfg(target_arch = "x86_64")]
        const _: () = {
            extern "C" fn refused() -> c_int {
                -1
            }
            extern "C" fn target() -> *const c_void {
                match refuse_exec() {
                    Some(_) => refused as *const c_void,
                    None => real_function!($name).address().cast_const(),
                }
            }
            // SAFETY: The jump finds the stack and the registers of the arguments unchanged. The seven words also align the
            // stack for the call.
            #[unsafe(naked)]
            #[unsafe(no_mangle)]
            unsafe extern "C" fn $name() {
                std::arch::naked_asm!(
                    "push rax; push rdi; push rsi; push rdx; push rcx; push r8; push r9",
                    "call {target}",
                    "mov r11, rax",
                    "pop r9; pop r8; pop rcx; pop rdx; pop rsi; pop rdi; pop rax",
                    "jmp r11",
                    target = sym target,
                )
            }
        };
    )*};
}

replace_exec_of_list!(execl, execle, execlp);
