//! Probes of descriptors, and of all objects behind them except files.

mod counters;
mod descriptors;
mod interfaces;
mod internet;
mod messages;
mod packets;
mod pipes;
mod readiness;
mod unix;

use libc::*;
use std::time::Duration;

pub(crate) const PROBES: &[&[crate::Probe]] = &[
    counters::PROBES,
    descriptors::PROBES,
    interfaces::PROBES,
    internet::PROBES,
    packets::PROBES,
    pipes::PROBES,
    readiness::PROBES,
    unix::PROBES,
];

/// An address at which nothing is mapped.
const UNMAPPED: usize = 8;
const CLOSED: i64 = 900;

fn pipe(flags: c_int) -> [c_int; 2] {
    let mut ends = [0; 2];
    assert_eq!(call!(SYS_pipe2, &mut ends, flags), 0);
    ends
}

fn socket_pair(kind: c_int) -> [c_int; 2] {
    let mut ends = [0; 2];
    assert_eq!(call!(SYS_socketpair, AF_UNIX, kind, 0, &mut ends), 0);
    ends
}

fn part(bytes: &[u8]) -> [usize; 2] {
    [bytes.as_ptr().expose_provenance(), bytes.len()]
}

fn room(bytes: &mut [u8]) -> [usize; 2] {
    [bytes.as_mut_ptr().expose_provenance(), bytes.len()]
}

/// Prints the result of one `read`.
fn show_read(descriptor: impl crate::Argument, length: usize) {
    let mut bytes = vec![0_u8; length];
    let count = crate::print_result("read", call!(SYS_read, descriptor, &mut *bytes, length));
    if let Ok(count @ 1..) = usize::try_from(count) {
        println!("  {}", bytes[..count].escape_ascii());
    }
}

/// Returns the events of a descriptor, as soon as it has one of the wanted ones or the time is up.
fn events_of(descriptor: impl Into<i64>, wanted: c_short, timeout_ms: c_int) -> c_short {
    let fd = descriptor.into().try_into().unwrap();
    let mut request = pollfd { fd, events: wanted, revents: 0 };
    assert!(call!(SYS_poll, &mut request, 1, timeout_ms) >= 0);
    request.revents
}

fn show_events(name: &str, descriptor: impl Into<i64>) {
    println!("{name}: events {:#x}", events_of(descriptor, POLLIN | POLLOUT | POLLRDHUP, 0));
}

/// Waits for an event that is on its way.
fn expect_event(descriptor: impl Into<i64>, wanted: c_short) {
    assert_ne!(events_of(descriptor, wanted, 10_000), 0);
}

fn show_option(socket: impl crate::Argument, level: c_int, name: c_int) {
    let mut value = 0;
    let result = call!(SYS_getsockopt, socket, level, name, &mut value, &mut 4_u32);
    println!("option {level}/{name}: result {result}, value {value}");
}

fn show_count(descriptor: impl crate::Argument, request: c_ulong) {
    let mut count = 0;
    let result = call!(SYS_ioctl, descriptor, request, &mut count);
    println!("ioctl {request:#x}: result {result}, count {count}");
}

/// Runs `action` in another thread while `waiting` waits. The pause only makes it likely that `waiting` begins first.
fn while_waiting(waiting: impl FnOnce(), action: impl FnOnce() + Send) {
    std::thread::scope(|scope| {
        scope.spawn(|| {
            std::thread::sleep(Duration::from_millis(20));
            action();
        });
        waiting();
    });
}

/// Returns bytes in which a lost or repeated stretch shows.
fn pattern(length: usize) -> Vec<u8> {
    let period: Vec<u8> = (0..=250).collect();
    let mut bytes = period.repeat(length.div_ceil(period.len()));
    bytes.truncate(length);
    bytes
}

/// Prints whether one blocking write of many buffers' worth arrives whole, and closes the writer.
fn show_large_transfer(writer: i64, reader: i64) {
    let bytes = pattern(1 << 20);
    let mut received = Vec::new();
    let write = || {
        let (front, back) = bytes.split_at(200_001);
        show!(SYS_writev, writer, &[part(front), part(back)], 2);
        call!(SYS_close, writer);
    };
    while_waiting(write, || {
        let mut buffer = vec![0_u8; 50_000];
        while let Ok(count @ 1..) = usize::try_from(call!(SYS_read, reader, &mut *buffer, 50_000)) {
            received.extend_from_slice(&buffer[..count]);
        }
    });
    println!("arrived whole: {}", received == bytes);
}

/// Blocks a signal, so that it stays pending, and returns the set of it.
fn block(signal: c_int) -> u64 {
    let set = 1_u64 << (signal - 1);
    call!(SYS_rt_sigprocmask, SIG_BLOCK, &set, 0, 8);
    set
}

/// Prints whether `SIGPIPE` is pending, and takes it.
fn show_broken_pipe_signal() {
    let signal = call!(SYS_rt_sigtimedwait, &block(SIGPIPE), 0, &[0_i64; 2], 8);
    println!("SIGPIPE: {}", signal == SIGPIPE.into());
}
