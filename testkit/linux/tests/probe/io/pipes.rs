//! Pipes, and the rules of waiting that all objects share.

use super::*;
use std::sync::atomic::{AtomicBool, Ordering};

pub(super) const PROBES: &[crate::Probe] = &[
    ("pipes", pipes),
    ("full-pipe", full_pipe),
    ("close-during-wait", close_during_wait),
    ("interrupted-waits", interrupted_waits),
];

fn pipes() {
    block(SIGPIPE);
    show!(SYS_pipe2, &mut [0; 2], O_APPEND);
    show!(SYS_pipe, UNMAPPED);
    let [reader, writer] = pipe(O_NONBLOCK);
    show_events("empty", reader);
    show_read(reader, 4);
    show_read(reader, 0);
    show!(SYS_write, writer, b"hello", 5);
    show_count(reader, FIONREAD);
    show_read(reader, 2);
    call!(SYS_close, writer);
    show_events("without a writer", reader);
    show_read(reader, 9);
    show_read(reader, 9);
    // Scripts of bash sleep by reading from such an end.
    let path = std::ffi::CString::new(format!("/proc/self/fd/{reader}")).unwrap();
    let both = call!(SYS_open, path.as_c_str(), O_RDWR | O_NONBLOCK);
    show_events("reopened for both directions", both);
    show_read(both, 9);
    show!(SYS_write, both, b"again", 5);
    show_read(reader, 9);
    let [reader, writer] = pipe(0);
    call!(SYS_close, reader);
    show_events("without a reader", writer);
    show!(SYS_write, writer, b"", 0);
    show_broken_pipe_signal();
    show!(SYS_write, writer, b"x", 1);
    show_broken_pipe_signal();
    let [reader, writer] = pipe(0);
    show_large_transfer(writer.into(), reader.into());
}

fn full_pipe() {
    block(SIGPIPE);
    let mut bytes = pattern(100_000);
    let [reader, writer] = pipe(O_NONBLOCK);
    show!(SYS_fcntl, writer, F_GETPIPE_SZ);
    show!(SYS_write, writer, &*bytes, 65_000);
    show_events("nearly full", writer);
    show!(SYS_write, writer, &*bytes, PIPE_BUF);
    show!(SYS_write, writer, &*bytes, 536);
    show!(SYS_write, writer, &*bytes, 1);
    show!(SYS_fcntl, writer, F_SETPIPE_SZ, 4096);
    show!(SYS_read, reader, &mut *bytes, 8192);
    show_events("with room", writer);
    show!(SYS_write, writer, &*bytes, 100_000);
    show!(SYS_fcntl, reader, F_SETPIPE_SZ, 70_000);
    show!(SYS_write, writer, &*bytes, 100_000);
    show!(SYS_fcntl, socket_pair(SOCK_STREAM)[0], F_GETPIPE_SZ);

    let [reader, writer] = pipe(0);
    let write = || {
        show!(SYS_write, writer, &*bytes, 100_000);
    };
    while_waiting(write, || {
        expect_event(reader, POLLIN);
        call!(SYS_close, reader);
    });
    show_broken_pipe_signal();
}

/// The pipe is the witness that the call has begun: it is full only while the writer waits.
fn close_during_wait() {
    let mut bytes = pattern(100_000);
    let [reader, writer] = pipe(0);
    let write = || {
        show!(SYS_write, writer, &*pattern(100_000), 100_000);
    };
    let mut total = 0;
    while_waiting(write, || {
        expect_event(reader, POLLIN);
        call!(SYS_dup2, reader, writer);
        while let count @ 1.. = call!(SYS_read, reader, &mut *bytes, 100_000) {
            total += count;
        }
    });
    println!("read {total} bytes before the end");
}

/// Sends this thread a signal with a handler again and again, until `call` has returned.
fn interrupt(flags: c_int, call: impl FnOnce(), after_some: impl Fn() + Sync) {
    extern "C" fn ignore(_: c_int) {}
    let mut action: sigaction = unsafe { std::mem::zeroed() };
    action.sa_sigaction = ignore as *const () as usize;
    action.sa_flags = flags;
    assert_eq!(unsafe { sigaction(SIGUSR1, &action, std::ptr::null_mut()) }, 0);
    let thread = call!(SYS_gettid);
    let has_returned = AtomicBool::new(false);
    let waiting = || {
        call();
        has_returned.store(true, Ordering::SeqCst);
    };
    while_waiting(waiting, || {
        let mut count = 0;
        while !has_returned.load(Ordering::SeqCst) {
            call!(SYS_tgkill, call!(SYS_getpid), thread, SIGUSR1);
            std::thread::sleep(Duration::from_millis(2));
            count += 1;
            if count == 3 {
                after_some();
            }
        }
    });
}

fn interrupted_waits() {
    let show = |name: &str, result: i64| println!("{name}: {result}");
    let [reader, writer] = pipe(0);
    let read = |from: c_int| call!(SYS_read, from, &mut [0_u8; 4], 4);
    interrupt(0, || show("read", read(reader)), || {});
    let write = || assert_eq!(call!(SYS_write, writer, b"ab", 2), 2);
    interrupt(SA_RESTART, || show("restarted read", read(reader)), write);
    let epoll = call!(SYS_epoll_create1, 0);
    let wait = || call!(SYS_epoll_wait, epoll, &mut [0_u8; 12], 1, -1);
    interrupt(SA_RESTART, || show("epoll", wait()), || {});
    interrupt(SA_RESTART, || show("poll", call!(SYS_poll, 0, 0, -1)), || {});
    let [socket, _] = socket_pair(SOCK_STREAM);
    call!(SYS_setsockopt, socket, SOL_SOCKET, SO_RCVTIMEO, &[100_i64, 0], 16);
    interrupt(SA_RESTART, || show("read with a timeout", read(socket)), || {});
    let bytes = pattern(100_000);
    interrupt(SA_RESTART, || show("write", call!(SYS_write, writer, &*bytes, 100_000)), || {});
    // No interrupted call may keep its object open.
    call!(SYS_close, writer);
    show_events("without a writer", reader);
}
