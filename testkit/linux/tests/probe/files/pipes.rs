//! Named pipes.

use super::{join, opened, print_content, spawn, status_of};
use libc::*;
use std::time::Duration;

pub(super) const PROBES: &[crate::Probe] = &[("files-named-pipes", named_pipes)];

fn named_pipes() {
    show!(SYS_mknod, c"pipe", S_IFIFO | 0o600, 0);
    println!("{:o}", status_of(opened(c"pipe", O_PATH)).st_mode);
    without_waiting();
    with_waiting();
}

fn print_events(file: i64) {
    let mut wanted = pollfd { fd: file.try_into().unwrap(), events: POLLIN | POLLOUT, revents: 0 };
    call!(SYS_poll, &mut wanted, 1, 0);
    println!("events {:#x}", wanted.revents);
}

fn without_waiting() {
    let mut buffer = [0_u8; 8];
    show!(SYS_open, c"pipe", O_WRONLY | O_NONBLOCK);
    let reader = opened(c"pipe", O_RDONLY | O_NONBLOCK);
    print_events(reader);
    show!(SYS_read, reader, &mut buffer, 8);
    for writer in [opened(c"pipe", O_WRONLY | O_TRUNC), opened(c"pipe", O_RDWR)] {
        show!(SYS_read, reader, &mut buffer, 8);
        show!(SYS_write, writer, b"text", 4);
        print_events(writer);
        call!(SYS_close, writer);
        print_events(reader);
    }
    call!(SYS_close, reader);
    // The last close has dropped the unread bytes.
    let both = opened(c"pipe", O_RDWR | O_NONBLOCK);
    show!(SYS_read, both, &mut buffer, 8);
    call!(SYS_close, both);
}

fn with_waiting() {
    let pause = || std::thread::sleep(Duration::from_millis(20));
    let child = spawn(|| {
        pause();
        std::fs::write("pipe", "after the reader").unwrap();
    });
    print_content("pipe");
    join(child);
    let child = spawn(|| std::fs::write("pipe", "before the reader").unwrap());
    pause();
    print_content("pipe");
    join(child);
    let child = spawn(|| print_content("pipe"));
    pause();
    call!(SYS_kill, child, SIGKILL);
    join(child);
    show!(SYS_open, c"pipe", O_WRONLY | O_NONBLOCK);
}
