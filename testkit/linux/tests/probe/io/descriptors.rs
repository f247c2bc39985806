//! The table of descriptors, and transfers that involve files.

use super::*;

pub(super) const PROBES: &[crate::Probe] = &[
    ("descriptors", descriptors),
    ("descriptor-flags", flags),
    ("descriptor-limit", limit),
    ("descriptors-of-children", children),
    ("transfers", transfers),
    ("copies", copies),
    ("refused-copies", refused_copies),
    ("rest-of-file", rest_of_file),
    ("standard-descriptors", standard_descriptors),
];

fn descriptors() {
    let [reader, writer] = pipe(0);
    show!(SYS_dup, writer);
    show!(SYS_dup2, writer, 9);
    show!(SYS_dup, writer);
    show!(SYS_fcntl, writer, F_DUPFD, 9);
    show!(SYS_fcntl, writer, F_DUPFD_CLOEXEC, 8);
    show!(SYS_close, 5);
    show!(SYS_close, 5);
    show!(SYS_dup, writer);
    show!(SYS_dup2, writer, writer);
    show!(SYS_dup2, CLOSED, CLOSED);
    show!(SYS_dup2, CLOSED, writer);
    show!(SYS_dup2, writer, -1);
    show!(SYS_dup3, writer, writer, 0);
    show!(SYS_dup3, writer, 20, O_NONBLOCK);
    show!(SYS_dup3, writer, 20, O_CLOEXEC);
    show!(SYS_fcntl, 20, F_GETFD);
    show!(SYS_fcntl, writer, F_DUPFD, -1);
    show!(SYS_close_range, 9, 8, 0);
    show!(SYS_close_range, 8, 9, 1);
    show!(SYS_close_range, 9, 10, CLOSE_RANGE_CLOEXEC);
    show!(SYS_fcntl, 10, F_GETFD);
    show!(SYS_close_range, writer, 19, 0);
    show_events("one writer is left", reader);
    show!(SYS_dup2, reader, 20);
    show_events("the last writer is replaced", reader);
}

fn flags() {
    let [reader, writer] = pipe(O_CLOEXEC);
    let twin = call!(SYS_dup, reader);
    show!(SYS_fcntl, twin, F_GETFD);
    show!(SYS_fcntl, twin, F_SETFL, O_NONBLOCK | O_RDWR | O_TRUNC);
    show!(SYS_fcntl, reader, F_GETFL);
    show!(SYS_fcntl, writer, F_GETFL);
    show!(SYS_ioctl, reader, FIONBIO, &0);
    show!(SYS_fcntl, twin, F_GETFL);
    show!(SYS_ioctl, reader, FIONBIO, UNMAPPED);
    show!(SYS_ioctl, reader, FIONCLEX);
    show!(SYS_fcntl, reader, F_GETFD);
    show!(SYS_fcntl, reader, F_SETFD, FD_CLOEXEC);
    show!(SYS_fcntl, reader, F_GETFD);
    show!(SYS_fcntl, reader, 12_345);
    show!(SYS_fcntl, CLOSED, F_GETFL);
    let file = call!(SYS_open, c"file", O_CREAT | O_WRONLY | O_APPEND | O_CLOEXEC, 0o600);
    let path = call!(SYS_open, c"file", O_PATH);
    let socket = call!(SYS_socket, AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    for descriptor in [file, path, socket, reader.into()] {
        show!(SYS_fcntl, descriptor, F_GETFL);
        show!(SYS_ioctl, descriptor, TCGETS, &mut [0_u8; 64]);
        show!(SYS_fcntl, descriptor, F_SETFL, 0);
        show!(SYS_fcntl, descriptor, F_GETFL);
    }
}

fn limit() {
    show!(SYS_setrlimit, RLIMIT_NOFILE, &[6_u64; 2]);
    let [reader, _] = pipe(0);
    show!(SYS_pipe, &mut [0; 2]);
    show!(SYS_socketpair, AF_UNIX, SOCK_STREAM, 0, &mut [0; 2]);
    show!(SYS_dup, reader);
    show!(SYS_dup, reader);
    show!(SYS_dup2, reader, 6);
    show!(SYS_fcntl, reader, F_DUPFD, 6);
    show!(SYS_fcntl, reader, F_DUPFD, 5);
    show!(SYS_socket, AF_INET, SOCK_DGRAM, 0);
    show!(SYS_epoll_create1, 0);
    show!(SYS_eventfd2, 0, 0);
    show!(SYS_poll, &mut [-1_i64; 7], 7, 0);
}

fn children() {
    let [reader, _] = pipe(0);
    pipe(O_CLOEXEC);
    let script = "echo inherited >&4; echo closed 2>/dev/null >&6";
    let status =
        std::process::Command::new("/bin/sh").args(["-c", script]).output().unwrap().status;
    println!("the second command succeeds: {}", status.success());
    call!(SYS_close, 4);
    show_read(reader, 20);
    show_read(reader, 20);
}

fn transfers() {
    let file = call!(SYS_open, c"file", O_CREAT | O_RDWR, 0o600);
    let [reader, writer] = pipe(0);
    let parts = [part(b"abc"), part(b""), part(b"defgh")];
    show!(SYS_writev, file, &parts, 3);
    show!(SYS_pwrite64, file, b"XY", 2, 1);
    show!(SYS_pwritev, file, &parts, 1, 10);
    show!(SYS_pwritev2, file, &parts, 1, -1, 0, RWF_DSYNC);
    show!(SYS_pwritev2, file, &parts, 1, 0, 0, RWF_APPEND);
    show!(SYS_pwritev2, file, &parts, 1, 0, 0, 1 << 30);
    show!(SYS_pwritev2, writer, &parts, 3, -1, 0, 0);
    let mut front = [b'.'; 5];
    let mut back = [b'.'; 15];
    let rooms = [room(&mut front), room(&mut back)];
    show!(SYS_preadv, file, &rooms, 2, 0);
    println!("{} {}", front.escape_ascii(), back.escape_ascii());
    show!(SYS_readv, reader, &rooms, 2);
    println!("{} {}", front.escape_ascii(), back.escape_ascii());
    show!(SYS_preadv2, reader, &rooms, 2, -1, 0, RWF_NOWAIT);
    show_read(file, 20);
    show!(SYS_pread64, file, &mut front, 5, -1);
    show!(SYS_pread64, reader, &mut front, 5, 0);
    show!(SYS_pwrite64, writer, &front, 5, 0);
    show!(SYS_pread64, file, UNMAPPED, 5, 0);
    show!(SYS_read, writer, &mut front, 5);
    show!(SYS_read, CLOSED, &mut front, 5);
    show!(SYS_write, reader, &front, 5);
    show!(SYS_write, writer, UNMAPPED, 5);
    show!(SYS_write, writer, &front, -1);
    show!(SYS_writev, writer, &parts, 1025);
    show!(SYS_writev, writer, &parts, 0);
    show!(SYS_writev, writer, UNMAPPED, 1);
    show!(SYS_writev, writer, &[[UNMAPPED, usize::MAX]], 1);
}

fn copies() {
    std::fs::write("source", "0123456789").unwrap();
    let source = call!(SYS_open, c"source", O_RDONLY);
    let target = call!(SYS_open, c"target", O_CREAT | O_RDWR, 0o600);
    let [sender, receiver] = socket_pair(SOCK_STREAM);
    let mut offset = 7_i64;
    show!(SYS_sendfile, sender, source, &mut offset, 100);
    show!(SYS_sendfile, sender, source, 0, 2);
    show_read(receiver, 20);
    show!(SYS_sendfile, target, source, 0, 2);
    show!(SYS_copy_file_range, source, 0, target, 0, 3, 0);
    show!(SYS_copy_file_range, source, 0, target, &mut offset, 100, 0);
    show!(SYS_copy_file_range, source, 0, target, 0, 100, 0);
    println!("{offset} {}", std::fs::read("target").unwrap().escape_ascii());
    show!(SYS_lseek, target, 0, SEEK_CUR);
    show!(SYS_copy_file_range, target, 0, source, 0, 1, 0);
    show!(SYS_copy_file_range, source, 0, sender, 0, 1, 0);
    show!(SYS_copy_file_range, source, 0, target, 0, 1, 1);
    show!(SYS_sendfile, source, target, 0, 1);
    show!(SYS_sendfile, sender, source, &mut -1_i64, 1);

    let bytes = pattern(600_000);
    std::fs::write("large", &bytes).unwrap();
    let large = call!(SYS_open, c"large", O_RDONLY);
    let mut received = vec![0_u8; bytes.len()];
    let send = || {
        show!(SYS_sendfile, sender, large, 0, 1 << 30);
    };
    while_waiting(send, || {
        call!(SYS_recvfrom, receiver, &mut *received, bytes.len(), MSG_WAITALL, 0, 0);
    });
    println!("arrived whole: {}", received == bytes);
}

fn refused_copies() {
    std::fs::write("file", "0123456789").unwrap();
    let file = call!(SYS_open, c"file", O_RDWR);
    let twin = call!(SYS_open, c"file", O_RDWR);
    for (from, to, length) in [(0, 3, 4), (3, 0, 4), (0, 4, 4), (4, 0, 4), (8, 10, 99), (12, 12, 1)]
    {
        show!(SYS_copy_file_range, file, &mut i64::from(from), twin, &mut i64::from(to), length, 0);
    }
    println!("{}", std::fs::read("file").unwrap().escape_ascii());
    let zeros = call!(SYS_open, c"/dev/zero", O_RDWR);
    show!(SYS_copy_file_range, zeros, 0, file, 0, 1, 0);
    show!(SYS_copy_file_range, file, 0, zeros, 0, 1, 0);
    show!(SYS_copy_file_range, call!(SYS_open, c".", O_RDONLY), 0, file, 0, 1, 0);
}

fn rest_of_file() {
    std::fs::write("file", "0123456789").unwrap();
    let file = call!(SYS_open, c"file", O_RDONLY);
    for position in [0, 4, 10, 13] {
        call!(SYS_lseek, file, position, SEEK_SET);
        show_count(file, FIONREAD);
    }
    show_count(call!(SYS_open, c".", O_RDONLY), FIONREAD);
    show_count(call!(SYS_open, c"/dev/null", O_RDONLY), FIONREAD);
}

fn standard_descriptors() {
    show_read(0, 10);
    call!(SYS_writev, 2, &[part(b"to the "), part(b"error stream\n")], 2);
    show!(SYS_ioctl, 1, TCGETS, &mut [0_u8; 64]);
    show_events("output", 1);
}
