//! The table of system calls. It says for each call whether it is simulated, passed on to Linux, ignored or refused.
//!
//! The seccomp filter and the dispatch both come from this table. So to support another call, write its handler and add a row.
//! A test in `tests/tidy` generates `docs/system-calls.md` from the rows, and from the notes of partly supported calls.

use super::call::Handler;
use super::{clocks, computer, files, io, semaphores, shared_memory, tasks};
use crate::tracer::Condition;
use libc::{
    MADV_FREE, MADV_REMOVE, MAP_ANONYMOUS, MAP_HUGETLB, MAP_NORESERVE, MAP_SHARED, PROT_WRITE,
};
use nix::errno::Errno::{self, EINVAL, ENOSYS, EOPNOTSUPP, EPERM};
use seccompiler::SeccompCmpOp::{Le, MaskedEq, Ne};
use syscalls::Sysno;

pub(super) enum Treatment {
    /// The handler answers the call from simulated state.
    Simulated(Handler),
    /// The handler simulates a part of the call. The note above the row says what is missing.
    Partial(Handler),
    /// Linux carries out the call. The simulator sees it only in a thread that has met the fault `thread-rests`.
    PassedOn,
    /// The call is passed on if all conditions hold. Otherwise it gets the other treatment.
    PassedOnIf(&'static [Condition], &'static Self),
    /// The call returns 0, and has no effect.
    Ignored,
    /// The call fails with this error. `ENOSYS` is for calls that programs can do without, and `EPERM` for those that need root.
    Refused(Errno),
    /// The run ends with an error that names the call.
    Unsupported,
}

/// Returns the row of a call. A number that [`Sysno`] does not know never gets here, and fails with `ENOSYS`.
#[deny(unreachable_patterns, reason = "a call has two rows, or a misspelt name matches all calls")]
pub(super) fn treatment(number: Sysno) -> Treatment {
    use Sysno::*;
    use Treatment::*;
    match number {
        // ---- Memory ----
        // The calls that are passed on change only the process itself, in the same way in each run.
        brk | munmap => PassedOn,
        mremap => Simulated(files::mappings::mremap),
        // `MAP_HUGETLB` fails with `ENOMEM`, or with `EINVAL` for a file.
        mmap => PassedOnIf(IS_ANONYMOUS, &Partial(files::mappings::mmap)),
        mprotect => PassedOnIf(FORBIDS_WRITING, &Simulated(files::mappings::mprotect)),
        // `MADV_FREE` fails with `EINVAL`.
        madvise => PassedOnIf(IS_REPEATABLE_ADVICE, &Partial(files::mappings::madvise)),
        msync => Simulated(files::mappings::msync),
        shmget => Simulated(shared_memory::shmget),
        // Of the flags, only `SHM_RDONLY` has an effect.
        shmat => Partial(shared_memory::shmat),
        shmdt => Simulated(shared_memory::shmdt),
        membarrier => Simulated(computer::membarrier),
        // `IPC_SET`, `SHM_LOCK` and `SHM_UNLOCK` have no effect.
        shmctl => Partial(shared_memory::shmctl),
        // Each mapped page counts as resident.
        mincore => Partial(computer::mincore),
        // Memory is never swapped.
        mlock | mlock2 | mlockall | munlock | munlockall => Ignored,
        get_mempolicy | set_mempolicy | mbind | move_pages => Refused(ENOSYS),
        pkey_alloc | pkey_mprotect | mseal | map_shadow_stack => Refused(ENOSYS),
        userfaultfd | process_madvise => Refused(ENOSYS),

        // ---- Semaphores and queues of messages ----
        semget => Simulated(semaphores::semget),
        semop | semtimedop => Simulated(semaphores::semtimedop),
        // `GETNCNT` and `GETZCNT` end the run, and `IPC_SET` has no effect.
        semctl => Partial(semaphores::semctl),
        msgget | mq_open | mq_unlink => Refused(ENOSYS),

        // ---- Threads and processes ----
        fork => Simulated(tasks::creation::fork),
        vfork => Simulated(tasks::creation::vfork),
        execve => Simulated(tasks::execution::execve),
        execveat => Simulated(tasks::execution::execveat),
        exit => Simulated(tasks::endings::exit),
        exit_group => Simulated(tasks::endings::exit_group),
        // `CLONE_PIDFD` fails with `EINVAL`. Flags other than those for a thread, `fork` or `vfork` end the run.
        clone => Partial(tasks::creation::clone),
        // The child's use of resources is zero.
        wait4 => Partial(tasks::endings::wait4),
        // The child's use of resources is zero, and `P_PIDFD` fails with `EINVAL`.
        waitid => Partial(tasks::endings::waitid),
        // Only the registers `fs` and `gs` can be read and set. Other requests fail with `EINVAL`.
        arch_prctl => PassedOnIf(IS_FOR_SEGMENT_REGISTER, &Refused(EINVAL)),
        // Only the name of a thread, the signal at the parent's end and the adoption of orphans have an effect.
        prctl => Partial(tasks::identity::prctl),
        getrlimit => Simulated(tasks::limits::getrlimit),
        // Only `RLIMIT_NOFILE`, `RLIMIT_FSIZE` and `RLIMIT_STACK` have an effect.
        setrlimit => Partial(tasks::limits::setrlimit),
        // Only `RLIMIT_NOFILE`, `RLIMIT_FSIZE` and `RLIMIT_STACK` have an effect.
        prlimit64 => Partial(tasks::limits::prlimit64),
        getpid => Simulated(tasks::identity::getpid),
        gettid => Simulated(tasks::identity::gettid),
        getppid => Simulated(tasks::identity::getppid),
        getpgrp => Simulated(tasks::identity::getpgrp),
        getpgid => Simulated(tasks::identity::getpgid),
        setpgid => Simulated(tasks::identity::setpgid),
        getsid => Simulated(tasks::identity::getsid),
        setsid => Simulated(tasks::identity::setsid),
        clone3 | pidfd_open | pidfd_send_signal | kcmp => Refused(ENOSYS),
        seccomp | landlock_create_ruleset | personality => Refused(ENOSYS),
        unshare => Refused(EPERM),

        // ---- Futexes ----
        set_tid_address => Simulated(tasks::futexes::set_tid_address),
        set_robust_list => Simulated(tasks::futexes::set_robust_list),
        // The operations that move waiters to a lock with priority inheritance fail with `ENOSYS`.
        futex => Partial(tasks::futexes::futex),
        get_robust_list | futex_waitv | futex_wait | futex_wake => Refused(ENOSYS),

        // ---- Scheduling ----
        // The seed alone decides which thread runs.
        sched_yield => Simulated(clocks::sched_yield),
        sched_getaffinity => Simulated(computer::sched_getaffinity),
        sched_getparam => Simulated(computer::sched_getparam),
        getpriority => Simulated(computer::getpriority),
        getcpu => Simulated(computer::getcpu),
        // The value is only stored.
        setpriority => Partial(computer::setpriority),
        sched_setaffinity | sched_setparam => Ignored,
        // For the queries in these three rows, 0 is the answer: the default policy and the default priority.
        sched_getscheduler | sched_setscheduler => Ignored,
        sched_get_priority_min | sched_get_priority_max => Ignored,
        ioprio_get | ioprio_set => Ignored,
        sched_getattr | sched_setattr | sched_rr_get_interval | rseq => Refused(ENOSYS),

        // ---- Users ----
        getuid | getgid => Simulated(tasks::users::getuid),
        geteuid | getegid => Simulated(tasks::users::geteuid),
        // They change nothing.
        setfsuid | setfsgid => Partial(tasks::users::geteuid),
        getresuid | getresgid => Simulated(tasks::users::getresuid),
        getgroups => Simulated(tasks::users::getgroups),
        setgroups => Simulated(tasks::users::setgroups),
        setuid | setgid => Simulated(tasks::users::setuid),
        setreuid | setregid => Simulated(tasks::users::setreuid),
        setresuid | setresgid => Simulated(tasks::users::setresuid),
        capget => Simulated(tasks::users::capget),
        // A process has all capabilities or none.
        capset => Partial(tasks::users::capset),

        // ---- Signals ----
        rt_sigaction => Simulated(tasks::signal_calls::rt_sigaction),
        rt_sigprocmask => Simulated(tasks::signal_calls::rt_sigprocmask),
        rt_sigreturn => Simulated(tasks::signal_calls::rt_sigreturn),
        rt_sigpending => Simulated(tasks::signal_calls::rt_sigpending),
        rt_sigsuspend => Simulated(tasks::signal_calls::rt_sigsuspend),
        rt_sigtimedwait => Simulated(tasks::signal_calls::rt_sigtimedwait),
        rt_sigqueueinfo => Simulated(tasks::signal_calls::rt_sigqueueinfo),
        rt_tgsigqueueinfo => Simulated(tasks::signal_calls::rt_tgsigqueueinfo),
        pause => Simulated(tasks::signal_calls::pause),
        kill => Simulated(tasks::signal_calls::kill),
        tkill => Simulated(tasks::signal_calls::tkill),
        tgkill => Simulated(tasks::signal_calls::tgkill),
        signalfd | signalfd4 => Simulated(io::signalfd::signalfd4),
        sigaltstack => PassedOn,

        // ---- Clocks and timers ----
        // The CPU time of each process is the simulated time that the calls of its node have taken.
        clock_gettime => Simulated(clocks::clock_gettime),
        clock_getres => Simulated(clocks::clock_getres),
        gettimeofday => Simulated(clocks::gettimeofday),
        time => Simulated(clocks::time),
        // The system time and the times of children are zero.
        times => Partial(clocks::times),
        // All figures except the caller's user time are zero.
        getrusage => Partial(clocks::getrusage),
        nanosleep => Simulated(clocks::nanosleep),
        clock_nanosleep => Simulated(clocks::clock_nanosleep),
        alarm => Simulated(tasks::timers::alarm),
        getitimer => Simulated(tasks::timers::getitimer),
        // A timer on CPU time never fires, and a period is at least 100 µs.
        setitimer => Partial(tasks::timers::setitimer),
        timer_create => Simulated(tasks::timers::timer_create),
        timer_gettime => Simulated(tasks::timers::timer_gettime),
        timer_delete => Simulated(tasks::timers::timer_delete),
        // A timer on CPU time never fires, and a period is at least 100 µs.
        timer_settime => Partial(tasks::timers::timer_settime),
        // The count is always 0.
        timer_getoverrun => Partial(tasks::timers::timer_getoverrun),
        timerfd_create => Simulated(io::timerfd::timerfd_create),
        timerfd_gettime => Simulated(io::timerfd::timerfd_gettime),
        // With `TFD_TIMER_CANCEL_ON_SET`, a timer notices a step of the clock up to a second late.
        timerfd_settime => Partial(io::timerfd::timerfd_settime),
        clock_settime | settimeofday => Refused(EPERM),
        // The figures are made up.
        adjtimex | clock_adjtime => Partial(clocks::adjtimex),

        // ---- The computer ----
        uname => Simulated(computer::uname),
        getrandom => Simulated(computer::getrandom),
        // The figures for memory and load are made up.
        sysinfo => Partial(computer::sysinfo),
        sethostname | mount | chroot | reboot | bpf => Refused(EPERM),
        perf_event_open | keyctl => Refused(ENOSYS),

        // ---- Descriptors ----
        close => Simulated(io::descriptors::close),
        dup => Simulated(io::descriptors::dup),
        dup2 => Simulated(io::descriptors::dup2),
        dup3 => Simulated(io::descriptors::dup3),
        eventfd | eventfd2 => Simulated(io::eventfd::eventfd2),
        pipe => Simulated(io::pipes::pipe2),
        // `O_DIRECT` fails with `EINVAL`.
        pipe2 => Partial(io::pipes::pipe2),
        // In a process with several threads, `CLOSE_RANGE_UNSHARE` fails with `EINVAL`.
        close_range => Partial(io::descriptors::close_range),
        // There are no leases, seals or hints, and record locks do not detect deadlocks. `O_ASYNC` on anything but a file
        // or a Unix socket ends the run, and so does `F_SETOWN` with a process group on a Unix socket.
        fcntl => Partial(io::control::fcntl),
        // `ioctl` sets flags, counts queued bytes and describes network interfaces. Other requests fail with `ENOTTY`.
        ioctl => Partial(io::control::ioctl),

        // ---- Reading and writing ----
        read | pread64 | readv | preadv | preadv2 => Simulated(io::transfers::read),
        write | pwrite64 | writev | pwritev | pwritev2 => Simulated(io::transfers::write),
        sendfile => Simulated(io::copies::sendfile),
        copy_file_range => Simulated(io::copies::copy_file_range),
        // Linux also returns `EINVAL` for objects that cannot splice. Go and Rust then use `read` and `write`.
        splice | tee | vmsplice => Refused(EINVAL),
        io_uring_setup => Refused(ENOSYS),
        io_setup => Simulated(io::asynchronous::io_setup),
        io_destroy => Simulated(io::asynchronous::io_destroy),
        // Requests can read, write and sync files. Others fail with `EINVAL`.
        io_submit => Partial(io::asynchronous::io_submit),
        io_getevents | io_pgetevents => Simulated(io::asynchronous::io_getevents),
        // Linux cannot cancel requests for files either.
        io_cancel => Refused(EINVAL),

        // ---- Waiting for descriptors ----
        poll => Simulated(io::poll::poll),
        ppoll => Simulated(io::poll::ppoll),
        select => Simulated(io::poll::select),
        pselect6 => Simulated(io::poll::pselect6),
        epoll_create => Simulated(io::epoll::epoll_create),
        epoll_create1 => Simulated(io::epoll::epoll_create1),
        epoll_ctl => Simulated(io::epoll::epoll_ctl),
        epoll_wait | epoll_pwait | epoll_pwait2 => Simulated(io::epoll::epoll_pwait),
        inotify_init | inotify_init1 => Simulated(files::inotify::inotify_init1),
        // A file with several names has its events only in the folder of the oldest one. A mapping does not delay the event of a close.
        inotify_add_watch => Partial(files::inotify::inotify_add_watch),
        inotify_rm_watch => Simulated(files::inotify::inotify_rm_watch),

        // ---- Sockets ----
        socketpair => Simulated(io::sockets::socketpair),
        bind => Simulated(io::sockets::bind),
        listen => Simulated(io::sockets::listen),
        accept | accept4 => Simulated(io::sockets::accept4),
        connect => Simulated(io::sockets::connect),
        shutdown => Simulated(io::sockets::shutdown),
        getsockname => Simulated(io::sockets::getsockname),
        getpeername => Simulated(io::sockets::getpeername),
        // There are only TCP, UDP, Unix sockets, and the part of netlink that lists interfaces and addresses.
        socket => Partial(io::sockets::socket),
        // An option that is not simulated is only stored, or fails with `ENOPROTOOPT`.
        setsockopt => Partial(io::options::setsockopt),
        // An unknown option fails with `ENOPROTOOPT`. `TCP_INFO` has no measurements.
        getsockopt => Partial(io::options::getsockopt),
        // `MSG_OOB` with TCP or UDP ends the run. `MSG_FASTOPEN` fails with `EOPNOTSUPP`.
        sendto => Partial(io::messages::sendto),
        // `sendmsg` has the limits of `sendto`, and an unknown control message with UDP ends the run.
        sendmsg => Partial(io::messages::sendmsg),
        // `sendmmsg` has the limits of `sendmsg`.
        sendmmsg => Partial(io::messages::sendmmsg),
        // `MSG_OOB` with TCP or UDP ends the run. The queue of errors is always empty.
        recvfrom => Partial(io::messages::recvfrom),
        // `recvmsg` has the limits of `recvfrom`.
        recvmsg => Partial(io::messages::recvmsg),
        // `recvmmsg` has the limits of `recvfrom`, and `MSG_WAITALL` on a stream ends the run.
        recvmmsg => Partial(io::messages::recvmmsg),

        // ---- Opening files ----
        creat => Simulated(files::open::creat),
        // `O_TMPFILE` fails with `EOPNOTSUPP`.
        open => Partial(files::open::open),
        // `openat` has the limits of `open`.
        openat => Partial(files::open::openat),
        // `openat2` has the limits of `open`, and ignores unknown bits of its flags.
        openat2 => Partial(files::open::openat2),
        // There are no seals and no huge pages.
        memfd_create => Partial(files::open::memfd_create),
        flock => Simulated(files::locks::flock),
        name_to_handle_at => Refused(EOPNOTSUPP),

        // ---- The content of files ----
        truncate => Simulated(files::transfers::truncate),
        ftruncate => Simulated(files::transfers::ftruncate),
        fsync | fdatasync => Simulated(files::syncs::fsync),
        sync => Simulated(files::syncs::sync),
        syncfs => Simulated(files::syncs::syncfs),
        // `sync_file_range` makes nothing durable.
        sync_file_range => Partial(files::syncs::sync_file_range),
        // A punched hole counts as data.
        lseek => Partial(files::transfers::lseek),
        // `fallocate` reserves space, punches holes and zeroes ranges. Other modes fail with `EOPNOTSUPP`.
        fallocate => Partial(files::transfers::fallocate),
        // `fadvise64` only checks its arguments.
        fadvise64 => Partial(files::transfers::fadvise64),
        // `readahead` only checks its descriptor.
        readahead => Partial(files::transfers::readahead),

        // ---- Names and folders ----
        mkdir => Simulated(files::names::mkdir),
        mkdirat => Simulated(files::names::mkdirat),
        mknod => Simulated(files::names::mknod),
        mknodat => Simulated(files::names::mknodat),
        symlink => Simulated(files::names::symlink),
        symlinkat => Simulated(files::names::symlinkat),
        link => Simulated(files::names::link),
        linkat => Simulated(files::names::linkat),
        unlink => Simulated(files::names::unlink),
        unlinkat => Simulated(files::names::unlinkat),
        rmdir => Simulated(files::names::rmdir),
        rename => Simulated(files::names::rename),
        renameat => Simulated(files::names::renameat2),
        // `RENAME_EXCHANGE` and `RENAME_WHITEOUT` fail with `EINVAL`.
        renameat2 => Partial(files::names::renameat2),
        getdents | getdents64 => Simulated(files::folders::getdents64),
        getcwd => Simulated(files::folders::getcwd),
        chdir => Simulated(files::folders::chdir),
        fchdir => Simulated(files::folders::fchdir),

        // ---- The attributes of files ----
        stat | lstat => Simulated(files::status::stat),
        fstat => Simulated(files::status::fstat),
        newfstatat => Simulated(files::status::newfstatat),
        // `statx` reports only `STATX_BASIC_STATS`.
        statx => Partial(files::status::statx),
        access => Simulated(files::status::access),
        faccessat | faccessat2 => Simulated(files::status::faccessat2),
        readlink => Simulated(files::status::readlink),
        readlinkat => Simulated(files::status::readlinkat),
        statfs => Simulated(files::status::statfs),
        fstatfs => Simulated(files::status::fstatfs),
        umask => Simulated(files::attributes::umask),
        chmod => Simulated(files::attributes::chmod),
        fchmod => Simulated(files::attributes::fchmod),
        fchmodat | fchmodat2 => Simulated(files::attributes::fchmodat2),
        chown | lchown => Simulated(files::attributes::chown),
        fchown => Simulated(files::attributes::fchown),
        fchownat => Simulated(files::attributes::fchownat),
        utime => Simulated(files::attributes::utime),
        utimes => Simulated(files::attributes::utimes),
        futimesat => Simulated(files::attributes::futimesat),
        utimensat => Simulated(files::attributes::utimensat),
        getxattr | lgetxattr | fgetxattr => Simulated(files::extended_attributes::getxattr),
        listxattr | llistxattr | flistxattr => Simulated(files::extended_attributes::listxattr),
        // Access control lists fail with `EOPNOTSUPP`.
        setxattr | lsetxattr | fsetxattr => Partial(files::extended_attributes::setxattr),
        removexattr | lremovexattr | fremovexattr => {
            Simulated(files::extended_attributes::removexattr)
        }
        cachestat | statmount => Refused(ENOSYS),

        _ => Unsupported,
    }
}

/// The `flags` of `mmap` ask for ordinary private pages without a file.
const IS_ANONYMOUS: &[Condition] = &[Condition {
    argument: 3,
    relation: MaskedEq((MAP_ANONYMOUS | MAP_HUGETLB | MAP_NORESERVE | MAP_SHARED) as u64),
    value: MAP_ANONYMOUS as u64,
}];

/// The `prot` of `mprotect` lacks `PROT_WRITE`. The simulator must know which mappings of files can be written to.
const FORBIDS_WRITING: &[Condition] =
    &[Condition { argument: 2, relation: MaskedEq(PROT_WRITE as u64), value: 0 }];

/// The `advice` of `madvise` has the same effect in each run. After `MADV_FREE`, the real need for memory would decide what a
/// page holds. Allocators can do without it. `MADV_REMOVE` changes a mapped file.
const IS_REPEATABLE_ADVICE: &[Condition] = &[
    Condition { argument: 2, relation: Le, value: MADV_COLLAPSE },
    Condition { argument: 2, relation: Ne, value: MADV_FREE as u64 },
    Condition { argument: 2, relation: Ne, value: MADV_REMOVE as u64 },
];
/// The last advice that concerns only the process itself.
const MADV_COLLAPSE: u64 = 25;

/// The `code` of `arch_prctl` gets or sets the register `fs` or `gs`.
const IS_FOR_SEGMENT_REGISTER: &[Condition] =
    &[Condition { argument: 0, relation: Le, value: ARCH_GET_GS }];
const ARCH_GET_GS: u64 = 0x1004;

#[cfg(test)]
mod tests {
    use super::{Sysno, Treatment, treatment};

    #[test]
    fn only_calls_about_own_memory_and_registers_reach_linux() {
        let mut always = Vec::new();
        let mut sometimes = Vec::new();
        for number in Sysno::iter() {
            match treatment(number) {
                Treatment::PassedOn => always.push(number.name()),
                Treatment::PassedOnIf(..) => sometimes.push(number.name()),
                _ => {}
            }
        }
        assert_eq!(always, ["munmap", "brk", "sigaltstack"]);
        assert_eq!(sometimes, ["mmap", "mprotect", "madvise", "arch_prctl"]);
    }
}
