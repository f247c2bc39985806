//! System calls that a program makes by their numbers. A node may make those that only read the real computer.

use super::clocks::{self, refuse_sleep};
use super::files::{check_access, opens_for_change, refuse_change};
use super::processes::{self, refuse_child, refuse_exec, refuse_exit};
use super::signals::refuse_signal;
use super::{in_node, names, random, refuse, waits};
use interregnum_net::SIMULATED;
use libc::*;
use std::ptr;

/// An argument of 32 bits leaves the upper half of its register undefined.
fn lower_half(argument: usize) -> c_int {
    u32::try_from(argument & 0xffff_ffff).unwrap_or(0).cast_signed()
}

/// Returns `None` if the kernel may get the call.
///
/// # Safety
/// The arguments are the first three of this system call.
#[expect(non_upper_case_globals, reason = "these are the names of the C library")]
unsafe fn check_call(number: c_long, [a, b, c]: [usize; 3]) -> Option<c_int> {
    let check_open = |path, flags| {
        // SAFETY: As promised.
        unsafe { check_access(ptr::with_exposed_provenance(path), opens_for_change(flags)) }
    };
    let refuse_bypass = || {
        refuse(|| {
            format!(
                "makes the system call {number} directly, as `rustix` and `io_uring` do, which would reach the real \
                 computer. Use `tokio::net`, or build `rustix` with `--cfg rustix_use_libc`"
            )
        })
    };
    match number {
        SYS_openat => check_open(b, lower_half(c)),
        SYS_openat2 if c != 0 => {
            // SAFETY: As promised. An `open_how` begins with its flags.
            let flags = unsafe { ptr::with_exposed_provenance::<usize>(c).read() };
            check_open(b, lower_half(flags))
        }
        SYS_mkdirat | SYS_mknodat | SYS_unlinkat | SYS_renameat2 | SYS_linkat | SYS_symlinkat
        | SYS_truncate | SYS_ftruncate | SYS_fallocate | SYS_fchmod | SYS_fchmodat | SYS_fchown
        | SYS_fchownat | SYS_utimensat | SYS_pwrite64 | SYS_pwritev | SYS_pwritev2
        | SYS_copy_file_range | SYS_setxattr | SYS_lsetxattr | SYS_fsetxattr | SYS_removexattr
        | SYS_lremovexattr | SYS_fremovexattr => refuse_change(),
        #[cfg(target_arch = "x86_64")]
        SYS_open => check_open(a, lower_half(b)),
        #[cfg(target_arch = "x86_64")]
        SYS_creat | SYS_mkdir | SYS_mknod | SYS_rmdir | SYS_unlink | SYS_rename | SYS_renameat
        | SYS_link | SYS_symlink | SYS_chmod | SYS_chown | SYS_lchown | SYS_sendfile => {
            refuse_change()
        }
        #[cfg(target_arch = "x86_64")]
        SYS_fork | SYS_vfork => refuse_child(),
        SYS_clone | SYS_clone3 => refuse_child(),
        SYS_execve | SYS_execveat => refuse_exec(),
        SYS_exit_group => refuse_exit("exit_group").map(|()| 0),
        SYS_kill | SYS_pidfd_send_signal => refuse_signal(lower_half(b)),
        SYS_nanosleep | SYS_clock_nanosleep => refuse_sleep(),
        // Programs that ask for it fall back on `epoll`, as they do on a kernel without it.
        SYS_io_uring_setup => in_node(|_| Err(ENOSYS.into())),
        SYS_write | SYS_writev if lower_half(a) > STDERR_FILENO => refuse_bypass(),
        SYS_socket | SYS_bind | SYS_connect | SYS_listen | SYS_accept | SYS_accept4
        | SYS_shutdown | SYS_sendto | SYS_sendmsg | SYS_sendmmsg | SYS_splice | SYS_ppoll
        | SYS_epoll_create1 | SYS_eventfd2 | SYS_timerfd_create | SYS_io_uring_enter
        | SYS_io_submit | SYS_chdir | SYS_fchdir => refuse_bypass(),
        SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg | SYS_recvmmsg | SYS_getsockopt
        | SYS_setsockopt | SYS_getsockname | SYS_getpeername | SYS_ioctl | SYS_fcntl
        | SYS_close
            if lower_half(a) >= SIMULATED =>
        {
            refuse_bypass()
        }
        _ => None,
    }
}

/// Answers the calls that ask for the time or for the node's computer. Returns `None` for all others.
///
/// # Safety
/// The arguments are the first three of this system call.
#[expect(non_upper_case_globals, reason = "these are the names of the C library")]
unsafe fn read_simulated_computer(number: c_long, [a, b, c]: [usize; 3]) -> Option<c_int> {
    use ptr::with_exposed_provenance_mut as pointer;
    crate::world::try_with(|_| ())?;
    // SAFETY: Each function has the contract of its system call.
    unsafe {
        match number {
            SYS_clock_gettime => Some(clocks::clock_gettime(lower_half(a), pointer(b))),
            SYS_gettimeofday => Some(clocks::gettimeofday(pointer(a), pointer(b))),
            SYS_uname => Some(names::uname(pointer(a))),
            SYS_getpid => Some(processes::getpid()),
            SYS_sched_getaffinity => {
                processes::sched_getaffinity(lower_half(a), b, pointer(c));
                // Unlike the function, the system call returns the size of the mask.
                Some(lower_half(b))
            }
            _ => None,
        }
    }
}

replace!(
    fn syscall(
        number: c_long,
        a: usize,
        b: usize,
        c: usize,
        d: usize,
        e: usize,
        f: usize,
    ) -> Option<c_long> {
        if number == SYS_futex {
            let timeout = ptr::with_exposed_provenance(d);
            // SAFETY: The contract of `futex`.
            return unsafe {
                waits::futex(a, lower_half(b), lower_half(c).cast_unsigned(), timeout)
            };
        }
        if number == SYS_getrandom {
            // SAFETY: The contract of `getrandom` gives room for `b` bytes.
            let count = unsafe { random::fill(ptr::with_exposed_provenance_mut(a), b) }?;
            return count.try_into().ok();
        }
        // SAFETY: The contract.
        if let Some(result) = unsafe { read_simulated_computer(number, [a, b, c]) } {
            return Some(result.into());
        }
        // SAFETY: The contract.
        unsafe { check_call(number, [a, b, c]) }.map(c_long::from)
    }
);
