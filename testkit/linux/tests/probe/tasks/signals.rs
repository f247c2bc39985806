//! Handlers, masks, interrupted calls and timers.

use super::{NOWHERE, in_child, milliseconds, show_change, sleep};
use libc::*;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicI32, AtomicU64, AtomicUsize};

pub(super) const PROBES: &[crate::Probe] = &[
    ("handlers", handlers),
    ("masks", masks),
    ("interruptions", interruptions),
    ("timers", timers),
    ("faults", faults),
];

static COUNT: AtomicUsize = AtomicUsize::new(0);
static CODE: AtomicI32 = AtomicI32::new(0);
static MASK_IN_HANDLER: AtomicU64 = AtomicU64::new(0);

const fn bit(signal: c_int) -> u64 {
    1 << (signal - 1)
}

fn mask() -> u64 {
    let mut mask = 0_u64;
    call!(SYS_rt_sigprocmask, SIG_BLOCK, 0, &mut mask, 8);
    mask
}

extern "C" fn count(_: c_int, info: &siginfo_t, _: usize) {
    COUNT.fetch_add(1, SeqCst);
    CODE.store(info.si_code, SeqCst);
    MASK_IN_HANDLER.store(mask(), SeqCst);
}

fn handle(signal: c_int, handler: extern "C" fn(c_int, &siginfo_t, usize), flags: c_int) {
    unsafe {
        let mut action: sigaction = std::mem::zeroed();
        action.sa_sigaction = handler as usize;
        action.sa_flags = flags | SA_SIGINFO;
        sigaddset(&raw mut action.sa_mask, SIGHUP);
        sigaction(signal, &raw const action, std::ptr::null_mut());
    }
}

fn show_handled() {
    let count = COUNT.swap(0, SeqCst);
    println!(
        "{count} handled, code {CODE:?}, mask {:#x} inside and {:#x} after",
        MASK_IN_HANDLER.load(SeqCst),
        mask()
    );
}

fn handlers() {
    let own = call!(SYS_getpid);
    let action = [0_u64; 4];
    show!(SYS_rt_sigaction, SIGKILL, &action, 0, 8);
    show!(SYS_rt_sigaction, 65, &action, 0, 8);
    show!(SYS_rt_sigaction, SIGUSR1, &action, 0, 4);
    show!(SYS_rt_sigaction, SIGUSR1, NOWHERE, 0, 8);
    show!(SYS_kill, own, 65);
    show!(SYS_tgkill, own, 0, SIGUSR1);
    for (signal, flags) in
        [(SIGUSR1, 0), (SIGUSR2, SA_NODEFER), (SIGTRAP, 0), (40, 0), (SIGCONT, 0)]
    {
        handle(signal, count, flags);
        show!(SYS_kill, own, signal);
        show_handled();
        show!(SYS_tgkill, own, own, signal);
        show_handled();
    }
    show!(SYS_kill, own, SIGWINCH);
    let child = in_child(|| {
        handle(SIGUSR1, count, SA_RESETHAND);
        unsafe { raise(SIGUSR1) };
        show_handled();
        unsafe { raise(SIGUSR1) }
    });
    show_change(child, 0);
}

fn masks() {
    let own = call!(SYS_getpid);
    show!(SYS_rt_sigprocmask, 9, &0_u64, 0, 8);
    show!(SYS_rt_sigprocmask, SIG_SETMASK, &u64::MAX, 0, 8);
    for signal in [SIGUSR1, SIGUSR2, 40] {
        handle(signal, count, 0);
        call!(SYS_kill, own, signal);
        call!(SYS_kill, own, signal);
    }
    let mut pending = 0_u64;
    show!(SYS_rt_sigpending, &mut pending, 8);
    println!("{pending:#x}");
    show!(SYS_rt_sigtimedwait, &bit(SIGUSR2), 0, 0, 8);
    show!(SYS_rt_sigtimedwait, &bit(SIGUSR2), 0, &milliseconds(2), 8);
    show!(SYS_rt_sigsuspend, &!bit(SIGUSR1), 8);
    show_handled();
    call!(SYS_kill, own, SIGUSR1);
    show!(SYS_ppoll, 0, 0, &mut milliseconds(0), &!bit(SIGUSR1), 8);
    show_handled();
    show!(SYS_rt_sigprocmask, SIG_UNBLOCK, &bit(40), 0, 8);
    show_handled();
    let waiter = std::thread::spawn(|| call!(SYS_rt_sigtimedwait, &bit(SIGTERM), 0, 0, 8));
    sleep(2);
    call!(SYS_kill, own, SIGTERM);
    println!("{:?}", waiter.join());
}

fn interruptions() {
    // The timer repeats, because on a busy computer the first signal may come before the call.
    let set_timer = |micros: i64| call!(SYS_setitimer, ITIMER_REAL, &[0, micros, 0, micros], 0);
    let mut pipe = [0_i32; 2];
    let mut byte = 0_u8;
    let mut rest = [0_i64; 2];
    call!(SYS_pipe, &mut pipe);
    handle(SIGALRM, count, 0);
    set_timer(3000);
    show!(SYS_read, pipe[0], &mut byte, 1);
    show!(SYS_futex, &0_u32, FUTEX_WAIT, 0, 0);
    handle(SIGALRM, count, SA_RESTART);
    show!(SYS_pause);
    show!(SYS_poll, 0, 0, -1);
    show!(SYS_nanosleep, &milliseconds(100_500), &mut rest);
    println!("{}", (90..=100).contains(&rest[0]));
    let child = in_child(|| {
        sleep(20);
        call!(SYS_write, pipe[1], &byte, 1);
        0
    });
    show!(SYS_read, pipe[0], &mut byte, 1);
    show_change(child, 0);
    set_timer(500);
    sleep(10);
    set_timer(0);
}

fn timers() {
    show!(SYS_alarm, 100);
    show!(SYS_alarm, 0);
    show!(SYS_setitimer, 9, &[0_i64; 4], 0);
    let mut id = 0;
    let mut times = [0_i64; 4];
    show!(SYS_timer_create, 99, 0, &mut id);
    show!(SYS_timer_create, CLOCK_MONOTONIC, 0, &mut id);
    handle(SIGALRM, count, 0);
    call!(SYS_rt_sigprocmask, SIG_BLOCK, &bit(SIGALRM), 0, 8);
    show!(SYS_timer_settime, id, 0, &[milliseconds(50_000), milliseconds(2)], 0);
    show!(SYS_rt_sigsuspend, &0_u64, 8);
    show_handled();
    show!(SYS_timer_gettime, id, &mut times);
    println!("{} {}", times[0], (40..50).contains(&times[2]));
    show!(SYS_timer_delete, id);
    show!(SYS_timer_gettime, id, &mut times);
}

/// The handler mends the cause of a fault, as those of Java do.
fn faults() {
    extern "C" fn allow(signal: c_int, info: &siginfo_t, context: usize) {
        // This instruction traps under the tracer, with the signal that is blocked here.
        unsafe { std::arch::x86_64::_rdtsc() };
        unsafe { mprotect(info.si_addr(), 1, PROT_READ) };
        count(signal, info, context);
    }
    handle(SIGSEGV, allow, SA_ONSTACK);
    for _ in 0..2 {
        let page =
            unsafe { mmap(std::ptr::null_mut(), 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) };
        println!("{}", unsafe { page.cast::<u8>().read_volatile() });
        show_handled();
    }
}
