//! `eventfd`, `timerfd` and `signalfd`.

use super::*;
use std::time::Instant;

pub(super) const PROBES: &[crate::Probe] =
    &[("eventfd", counters), ("timerfd", timers), ("timerfd-times", times), ("signalfd", signals)];

fn counters() {
    show!(SYS_eventfd2, 0, O_APPEND);
    let counter = call!(SYS_eventfd2, 2, EFD_NONBLOCK);
    show!(SYS_write, counter, &3_u64, 8);
    show!(SYS_write, counter, &3_u64, 4);
    show!(SYS_write, counter, &u64::MAX, 8);
    show_read(counter, 4);
    show_read(counter, 16);
    show_read(counter, 8);
    show_events("zero", counter);
    show!(SYS_write, counter, &(u64::MAX - 1), 8);
    show!(SYS_write, counter, &1_u64, 8);
    show_events("full", counter);
    let empty = || assert_eq!(call!(SYS_read, counter, &mut 0_u64, 8), 8);
    while_waiting(|| println!("has room: {}", events_of(counter, POLLOUT, -1)), empty);
    let semaphore = call!(SYS_eventfd2, 2, EFD_SEMAPHORE);
    show!(SYS_fcntl, semaphore, F_GETFL);
    show_read(semaphore, 8);
    show_read(semaphore, 8);
    while_waiting(
        || show_read(semaphore, 8),
        || assert_eq!(call!(SYS_write, semaphore, &5_u64, 8), 8),
    );
}

fn timers() {
    show!(SYS_timerfd_create, CLOCK_PROCESS_CPUTIME_ID, 0);
    show!(SYS_timerfd_create, CLOCK_MONOTONIC, 1);
    let timer = call!(SYS_timerfd_create, CLOCK_REALTIME, TFD_NONBLOCK);
    let mut old = [9_i64; 4];
    show_read(timer, 8);
    show!(SYS_timerfd_settime, timer, 0, &[7_i64, 0, 100, 500_000_000], &mut old);
    println!("{old:?}");
    show!(SYS_timerfd_gettime, timer, &mut old);
    println!("{:?}, is near: {}", &old[..2], (90..=100).contains(&old[2]));
    show_events("early", timer);
    show!(SYS_timerfd_settime, timer, TFD_TIMER_ABSTIME, &[0_i64, 0, 1, 0], 0);
    expect_event(timer, POLLIN);
    show_read(timer, 4);
    show_read(timer, 8);
    show_read(timer, 8);
    show!(SYS_timerfd_settime, timer, 0, &[0_i64, 0, 0, 1], 0);
    expect_event(timer, POLLIN);
    show!(SYS_timerfd_settime, timer, 0, &[0_i64; 4], 0);
    show_events("stopped", timer);
    show!(SYS_timerfd_settime, timer, 0, &[0_i64, 0, 0, 1_000_000_000], 0);
    show!(SYS_timerfd_settime, timer, 8, &[0_i64; 4], 0);
    show!(SYS_timerfd_settime, timer, 0, UNMAPPED, 0);
    show!(SYS_timerfd_gettime, pipe(0)[0], &mut old);
    show!(SYS_write, timer, &1_u64, 8);
    show!(SYS_timerfd_settime, timer, 0, &[0_i64, 0, 0, 1_000_000], 0);
    call!(SYS_close, timer);
    std::thread::sleep(Duration::from_millis(2));
}

/// Only simulated time is exact enough for this probe.
fn times() {
    let timer = call!(SYS_timerfd_create, CLOCK_MONOTONIC, 0);
    let start = Instant::now();
    call!(SYS_timerfd_settime, timer, 0, &[2_i64, 0, 5, 0], 0);
    for pause in [0, 7, 0] {
        std::thread::sleep(Duration::from_secs(pause));
        let mut count = 0_u64;
        call!(SYS_read, timer, &mut count, 8);
        println!("{count} after {} s", start.elapsed().as_secs());
    }
}

fn signals() {
    let first = block(SIGUSR1);
    let second = block(SIGUSR2);
    let send = |signal: c_int| assert_eq!(call!(SYS_kill, call!(SYS_getpid), signal), 0);
    show!(SYS_signalfd4, -1, &first, 4, 0);
    show!(SYS_signalfd4, pipe(0)[0], &first, 8, 0);
    let reader = call!(SYS_signalfd4, -1, &first, 8, SFD_NONBLOCK);
    let show_signals = || {
        let mut records = [[0_i32; 32]; 3];
        show!(SYS_read, reader, &mut records, 384);
        for [signal, _, code, sender, ..] in records {
            println!("  {signal}, code {code}, own: {}", call!(SYS_getpid) == sender.into());
        }
    };
    send(SIGUSR2);
    show_events("another signal", reader);
    show_signals();
    send(SIGUSR1);
    show_events("its signal", reader);
    show_read(reader, 127);
    println!(
        "same descriptor: {}",
        call!(SYS_signalfd4, reader, &(first | second), 8, 0) == reader
    );
    show_signals();
    call!(SYS_fcntl, reader, F_SETFL, 0);
    while_waiting(show_signals, || send(SIGUSR2));
}
