//! Clocks, sleeps, random bytes, and facts about the computer.

use super::{NOWHERE, milliseconds};
use libc::*;
use std::arch::x86_64::_rdtsc;
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant, SystemTime};

pub(super) const PROBES: &[crate::Probe] =
    &[("clocks", clocks), ("computer", computer), ("chances", chances)];

fn read(clock: c_int) -> i64 {
    let mut time = [0_i64; 2];
    call!(SYS_clock_gettime, clock, &mut time);
    time[0] * 1_000_000_000 + time[1]
}

fn clocks() {
    let mut time = [0_i64; 2];
    show!(SYS_clock_gettime, 99, &mut time);
    show!(SYS_clock_gettime, CLOCK_MONOTONIC, NOWHERE);
    show!(SYS_clock_getres, CLOCK_MONOTONIC, &mut time);
    println!("{time:?}");
    show!(SYS_nanosleep, &[0_i64, 1_000_000_000], 0);
    show!(SYS_nanosleep, &[-1_i64, 0], 0);
    show!(SYS_nanosleep, 0, 0);
    show!(SYS_clock_nanosleep, 99, 0, &milliseconds(1), 0);
    for clock in [CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_BOOTTIME] {
        // The C library reads these without a system call.
        let before = read(clock);
        let mut own = timespec { tv_sec: 0, tv_nsec: 0 };
        unsafe { clock_gettime(clock, &raw mut own) };
        let is_between =
            (before..=read(clock)).contains(&(own.tv_sec * 1_000_000_000 + own.tv_nsec));
        let end = read(clock) + 5_000_000;
        show!(
            SYS_clock_nanosleep,
            clock,
            TIMER_ABSTIME,
            &[end / 1_000_000_000, end % 1_000_000_000],
            0
        );
        println!(
            "both ways agree: {is_between}; the sleep was long enough: {}",
            read(clock) >= end
        );
    }
    let before = read(CLOCK_REALTIME) / 1000;
    let mut day = timeval { tv_sec: 0, tv_usec: 0 };
    let seconds = unsafe { libc::time(std::ptr::null_mut()) };
    unsafe { gettimeofday(&raw mut day, std::ptr::null_mut()) };
    let is_between =
        (before..=read(CLOCK_REALTIME) / 1000).contains(&(day.tv_sec * 1_000_000 + day.tv_usec));
    println!(
        "`gettimeofday` agrees: {is_between}; `time` agrees: {}",
        (seconds - day.tv_sec).abs() <= 1
    );
    let start = Instant::now();
    let cycles = unsafe { _rdtsc() };
    while start.elapsed() < Duration::from_millis(20) {}
    println!("a loop on the clock ends, and cycles pass: {}", unsafe { _rdtsc() } > cycles);
}

fn computer() {
    let mut bytes = [0_u8; 4096];
    show!(SYS_getrandom, &mut bytes, 300, 0);
    show!(SYS_getrandom, &mut bytes, 8, 0x100);
    show!(SYS_getrandom, NOWHERE, 8, 0);
    show!(SYS_uname, NOWHERE);
    show!(SYS_uname, &mut bytes);
    println!("{}", bytes[..6].escape_ascii());
    show!(SYS_sched_getaffinity, 0, 3, &mut bytes);
    show!(SYS_getrusage, 7, &mut bytes);
    show!(SYS_mincore, 4096, 4096, &mut bytes);
    show!(SYS_getrlimit, 99, &mut bytes);
    show!(SYS_setrlimit, RLIMIT_NOFILE, &[100_u64, 50]);
    show!(SYS_setrlimit, RLIMIT_NOFILE, &[50_u64, 100]);
    let mut limit = [0_u64; 2];
    show!(SYS_prlimit64, 0, RLIMIT_NOFILE, 0, &mut limit);
    println!("{limit:?}");
    show!(SYS_prctl, PR_SET_NAME, c"a name that is too long");
    show!(SYS_prctl, PR_GET_NAME, &mut bytes);
    println!("{}", bytes[..16].escape_ascii());
    show!(SYS_prctl, 9999);
    crate::print_result("an unknown call", crate::system_call(900, &[]));
}

/// Prints what differs between real runs.
fn chances() {
    let on_stack = 0;
    let on_heap = Box::new(0);
    println!("addresses {:p} {on_heap:p} {:p}", &on_stack, chances as fn());
    println!("ids {} {}", std::process::id(), call!(SYS_getuid));
    println!("time {:?} {}", SystemTime::now(), unsafe { _rdtsc() });
    println!("hash {}", RandomState::new().hash_one(0));
    println!("canary {}", unsafe { (getauxval(AT_RANDOM) as *const u64).read_unaligned() });
}
