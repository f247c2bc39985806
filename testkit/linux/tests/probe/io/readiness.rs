//! `poll`, `select` and `epoll`.

use super::*;
use std::time::Instant;

pub(super) const PROBES: &[crate::Probe] = &[
    ("poll", polls),
    ("select", selects),
    ("epoll-errors", epoll_errors),
    ("epoll-modes", epoll_modes),
    ("epoll-lifetimes", epoll_lifetimes),
    ("epoll-nested", nested_epolls),
    ("epoll-wake-ups", wake_ups),
    ("masks-of-waits", masks),
];

fn put(writer: c_int) {
    assert_eq!(call!(SYS_write, writer, b"x", 1), 1);
}

fn polls() {
    let [reader, writer] = pipe(0);
    let file = call!(SYS_open, c"file", O_CREAT | O_RDONLY, 0o600).try_into().unwrap();
    let events = POLLIN | POLLOUT | POLLWRNORM | POLLPRI;
    let mut requests = [reader, writer, file, -1, 900].map(|fd| pollfd { fd, events, revents: 7 });
    show!(SYS_poll, &mut requests, 5, -1);
    println!("{:?}", requests.map(|request| request.revents));
    let start = Instant::now();
    show!(SYS_poll, &mut requests, 1, 10);
    println!("has waited: {}", start.elapsed() >= Duration::from_millis(10));
    let mut timeout = [0_i64, 1_000_000];
    show!(SYS_ppoll, &mut requests, 1, &mut timeout, 0, 8);
    println!("{timeout:?}");
    show!(SYS_ppoll, &mut requests, 1, &mut [0_i64, -1], 0, 8);
    show!(SYS_ppoll, &mut requests, 1, &mut timeout, &0_u64, 4);
    show!(SYS_poll, UNMAPPED, 1, 0);
    while_waiting(|| println!("woken: {}", events_of(reader, POLLIN, -1)), || put(writer));
    call!(SYS_close, writer);
    println!("not asked for: {}", events_of(reader, 0, -1));
}

fn selects() {
    let [reader, writer] = pipe(0);
    let both = 1_u64 << reader | 1 << writer;
    let mut sets = [both; 3];
    let [readable, writable, urgent] = &mut sets;
    show!(SYS_select, 10, readable, writable, urgent, 0);
    println!("{sets:?}");
    let mut set = both;
    let mut timeout = [0_i64, 1000];
    show!(SYS_select, 10, &mut set, 0, 0, &mut timeout);
    println!("{set} {timeout:?}");
    show!(SYS_select, writer, 0, &mut { both }, 0, &mut timeout);
    show!(SYS_select, 10, &mut (1_u64 << 9), 0, 0, &mut timeout);
    show!(SYS_select, -1, 0, 0, 0, &mut timeout);
    show!(SYS_select, 10, UNMAPPED, 0, 0, &mut timeout);
    show!(SYS_select, 0, 0, 0, 0, &mut [-1_i64, 0]);
    let wait = || {
        let mut set = both;
        let mut timeout = [100_i64, 0];
        show!(SYS_pselect6, 10, &mut set, 0, 0, &mut timeout, &[0_usize, 8]);
        println!("{set}, time is left: {}", (90..=100).contains(&timeout[0]));
    };
    while_waiting(wait, || put(writer));
}

fn control(epoll: i64, operation: c_int, descriptor: impl Into<i64>, events: c_int) {
    let descriptor = descriptor.into();
    let event = epoll_event { events: events.cast_unsigned(), u64: descriptor.cast_unsigned() };
    let result = call!(SYS_epoll_ctl, epoll, operation, descriptor, &event);
    println!("operation {operation} on {descriptor} with {events:#x}: {result}");
}

fn show_ready(epoll: i64, room: usize, timeout_ms: c_int) {
    let mut events = vec![epoll_event { events: 0, u64: 0 }; room];
    let count = call!(SYS_epoll_pwait, epoll, &mut *events, room, timeout_ms, 0, 8);
    events.truncate(count.try_into().unwrap());
    println!("ready: {:?}", events.iter().map(|it| (it.u64, it.events)).collect::<Vec<_>>());
}

fn epoll_errors() {
    show!(SYS_epoll_create, 0);
    show!(SYS_epoll_create1, 1);
    let epoll = show!(SYS_epoll_create, 1);
    let [reader, writer] = pipe(0);
    control(epoll, EPOLL_CTL_ADD, call!(SYS_open, c"file", O_CREAT | O_RDWR, 0o600), EPOLLIN);
    control(epoll, EPOLL_CTL_ADD, epoll, EPOLLIN);
    control(epoll, EPOLL_CTL_ADD, CLOSED, EPOLLIN);
    control(reader.into(), EPOLL_CTL_ADD, writer, EPOLLIN);
    control(epoll, EPOLL_CTL_MOD, reader, EPOLLIN);
    control(epoll, EPOLL_CTL_DEL, reader, 0);
    control(epoll, 9, reader, 0);
    control(epoll, EPOLL_CTL_ADD, reader, EPOLLIN | EPOLLEXCLUSIVE | EPOLLONESHOT);
    control(epoll, EPOLL_CTL_ADD, reader, EPOLLIN | EPOLLEXCLUSIVE);
    control(epoll, EPOLL_CTL_ADD, reader, EPOLLIN);
    control(epoll, EPOLL_CTL_MOD, reader, EPOLLIN);
    show!(SYS_epoll_ctl, epoll, EPOLL_CTL_ADD, writer, 0);
    let mut event = [0_u8; 12];
    show!(SYS_epoll_wait, epoll, &mut event, 0, 0);
    show!(SYS_epoll_wait, reader, &mut event, 1, 0);
    show!(SYS_epoll_pwait2, epoll, &mut event, 1, &[0_i64, 1000], 0, 8);
    show!(SYS_epoll_pwait2, epoll, &mut event, 1, &[-1_i64, 0], 0, 8);
    put(writer);
    show!(SYS_epoll_wait, epoll, UNMAPPED, 1, 0);
    show_ready(epoll, 1, 0);
    show_read(epoll, 8);
}

fn epoll_modes() {
    let epoll = call!(SYS_epoll_create1, 0);
    let pairs = [0; 3].map(|_| socket_pair(SOCK_STREAM));
    for ([near, far], mode) in pairs.into_iter().zip([0, EPOLLET, EPOLLONESHOT]) {
        control(epoll, EPOLL_CTL_ADD, near, EPOLLIN | EPOLLRDHUP | mode);
        put(far);
    }
    show_ready(epoll, 9, 0);
    show_ready(epoll, 9, 0);
    for [_, far] in pairs {
        put(far);
    }
    show_ready(epoll, 9, 0);
    println!("room for writing is no edge for a reader");
    put(pairs[1][0]);
    show_read(pairs[1][1], 1);
    show_ready(epoll, 9, 0);
    println!("a small array starves no watch");
    control(epoll, EPOLL_CTL_MOD, pairs[2][0], EPOLLIN);
    for _ in 0..3 {
        show_ready(epoll, 1, 0);
    }
    show_read(pairs[0][0], 9);
    show_read(pairs[2][0], 9);
    show_ready(epoll, 9, 1);
    while_waiting(|| show_ready(epoll, 9, -1), || assert_eq!(call!(SYS_close, pairs[1][1]), 0));
}

fn epoll_lifetimes() {
    let epoll = call!(SYS_epoll_create1, 0);
    let [reader, writer] = pipe(0);
    let twin = call!(SYS_dup, writer);
    control(epoll, EPOLL_CTL_ADD, writer, EPOLLOUT);
    control(epoll, EPOLL_CTL_ADD, twin, EPOLLOUT);
    call!(SYS_close, writer);
    show_ready(epoll, 9, 0);
    control(epoll, EPOLL_CTL_DEL, twin, 0);
    show_ready(epoll, 9, 0);
    call!(SYS_close, twin);
    show_ready(epoll, 9, 0);
    control(epoll, EPOLL_CTL_ADD, reader, 0);
    show_ready(epoll, 9, 0);
    let [reader, writer] = pipe(0);
    control(epoll, EPOLL_CTL_ADD, reader, EPOLLIN);
    call!(SYS_close, epoll);
    put(writer);
    show_read(reader, 1);
}

fn nested_epolls() {
    let chain = [0; 6].map(|_| call!(SYS_epoll_create1, 0));
    for pair in chain.windows(2) {
        control(pair[0], EPOLL_CTL_ADD, pair[1], EPOLLIN);
    }
    control(chain[2], EPOLL_CTL_ADD, chain[1], EPOLLIN);
    let [reader, writer] = pipe(0);
    control(chain[2], EPOLL_CTL_ADD, reader, EPOLLIN);
    while_waiting(|| show_ready(chain[0], 9, -1), || put(writer));
    show_events("the outermost", chain[0]);
    show_read(reader, 1);
    show_events("the outermost", chain[0]);
}

/// The ways in which one thread wakes the event loop of another.
fn wake_ups() {
    let epoll = call!(SYS_epoll_create1, 0);
    let [reader, writer] = pipe(0);
    let counter = call!(SYS_eventfd2, 0, 0);
    control(epoll, EPOLL_CTL_ADD, reader, EPOLLIN | EPOLLET);
    control(epoll, EPOLL_CTL_ADD, counter, EPOLLIN | EPOLLET);
    println!("each write is an edge, even if nobody reads");
    for _ in 0..2 {
        put(writer);
        call!(SYS_write, counter, &1_u64, 8);
        show_ready(epoll, 9, 0);
    }
    let event = epoll_event { events: (EPOLLOUT | EPOLLET).cast_unsigned(), u64: 0 };
    let add = || assert_eq!(call!(SYS_epoll_ctl, epoll, EPOLL_CTL_ADD, writer, &event), 0);
    while_waiting(|| show_ready(epoll, 9, -1), add);
    call!(SYS_write, writer, &*pattern(65_534), 65_534);
    show_ready(epoll, 9, 0);
    let grow = || assert!(call!(SYS_fcntl, writer, F_SETPIPE_SZ, 1 << 17) > 0);
    while_waiting(|| println!("has room: {}", events_of(writer, POLLOUT, -1)), grow);
}

/// A pending signal interrupts each call that unblocks it.
fn masks() {
    extern "C" fn ignore(_: c_int) {}
    unsafe { signal(SIGUSR1, ignore as *const () as usize) };
    block(SIGUSR1);
    let send = || call!(SYS_kill, call!(SYS_getpid), SIGUSR1);
    let epoll = call!(SYS_epoll_create1, 0);
    let none = 0_u64;
    send();
    show!(SYS_epoll_pwait, epoll, &mut [0_u8; 12], 1, 1000, &none, 8);
    send();
    show!(SYS_epoll_pwait2, epoll, &mut [0_u8; 12], 1, &[1_i64, 0], &none, 8);
    send();
    show!(SYS_ppoll, 0, 0, &mut [0_i64; 2], &none, 8);
    send();
    show!(SYS_pselect6, 0, 0, 0, 0, &mut [0_i64; 2], &part(&[0; 8]));
}
