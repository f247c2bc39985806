//! Unix sockets.

use super::messages::{show_batches, show_message, show_send_with_rights};
use super::*;

pub(super) const PROBES: &[crate::Probe] = &[
    ("unix-streams", streams),
    ("unix-names", names),
    ("unix-datagrams", datagrams),
    ("unix-packets", packets),
    ("unix-rights", rights),
    ("unix-rights-once", rights_arrive_once),
    ("unix-signals", signals),
];

fn address(path: &[u8]) -> Vec<u8> {
    [&u16::try_from(AF_UNIX).unwrap().to_ne_bytes(), path].concat()
}

fn bind(socket: i64, path: &[u8]) {
    show!(SYS_bind, socket, &*address(path), 2 + path.len());
}

fn connect(socket: i64, path: &[u8]) {
    show!(SYS_connect, socket, &*address(path), 2 + path.len());
}

fn open(kind: c_int) -> i64 {
    call!(SYS_socket, AF_UNIX, kind | SOCK_NONBLOCK, 0)
}

fn show_names(socket: i64) {
    let mut own = [0_u8; 12];
    let mut peer = [0_u8; 12];
    let mut lengths = [12_u32; 2];
    show!(SYS_getsockname, socket, &mut own, &mut lengths[0]);
    show!(SYS_getpeername, socket, &mut peer, &mut lengths[1]);
    println!("{lengths:?} {} {}", own.escape_ascii(), peer.escape_ascii());
}

fn streams() {
    block(SIGPIPE);
    show!(SYS_socketpair, AF_INET, SOCK_STREAM, 0, &mut [0; 2]);
    show!(SYS_socket, AF_UNIX, SOCK_STREAM, 7);
    show!(SYS_socket, AF_UNIX, SOCK_RDM, 0);
    let [near, far] = socket_pair(SOCK_STREAM | SOCK_NONBLOCK);
    show_read(far, 1);
    show!(SYS_write, near, b"abc", 3);
    show!(SYS_write, near, b"def", 3);
    show_count(far, FIONREAD);
    show_message(far, 4, 0, MSG_PEEK);
    show_message(far, 4, 0, 0);
    show!(SYS_shutdown, near, SHUT_WR);
    show!(SYS_shutdown, near, 7);
    show_events("after its shutdown", near);
    show_events("after the peer's shutdown", far);
    show_read(far, 9);
    show_read(far, 9);
    show!(SYS_sendto, near, b"x", 1, MSG_NOSIGNAL, 0, 0);
    show_broken_pipe_signal();
    show!(SYS_write, near, b"x", 1);
    show_broken_pipe_signal();
    show!(SYS_write, far, b"unread", 6);
    call!(SYS_close, near);
    show_events("after a close with unread bytes", far);
    show_read(far, 9);
    show_read(far, 9);
    show!(SYS_write, far, b"x", 1);

    let [near, far] = socket_pair(SOCK_STREAM);
    let mut bytes = pattern(1 << 20);
    call!(SYS_setsockopt, near, SOL_SOCKET, SO_SNDTIMEO, &[0_i64, 5000], 16);
    let count = call!(SYS_write, near, &*bytes, bytes.len());
    println!("takes a part before the timeout: {}", (1..1 << 20).contains(&count));
    show!(SYS_write, near, &*bytes, bytes.len());
    show_events("full", near);
    println!("all arrives: {}", call!(SYS_read, far, &mut *bytes, 1 << 20) == count);
    show_events("empty", near);
    let [near, far] = socket_pair(SOCK_STREAM);
    show_large_transfer(near.into(), far.into());
}

fn names() {
    let listener = open(SOCK_STREAM);
    let client = open(SOCK_STREAM);
    show_events("unused", client);
    show_read(client, 1);
    show!(SYS_write, client, b"x", 1);
    show!(SYS_listen, listener, 0);
    connect(client, b"door");
    bind(listener, b"no/door");
    bind(listener, b"door");
    bind(client, b"door");
    connect(client, b"door");
    show!(SYS_accept, listener, 0, 0);
    show!(SYS_listen, listener, 0);
    show!(SYS_accept, listener, 0, 0);
    connect(open(SOCK_SEQPACKET), b"door");
    connect(client, b".");
    connect(client, b"door");
    connect(open(SOCK_STREAM), b"door");
    show_events("listener", listener);
    show!(SYS_write, client, b"early", 5);
    let server = show!(SYS_accept4, listener, 0, 0, SOCK_CLOEXEC);
    show!(SYS_fcntl, server, F_GETFL);
    show_read(server, 9);
    connect(client, b"door");
    for socket in [listener, client, server] {
        show_names(socket);
        for name in [SO_TYPE, SO_DOMAIN, SO_ACCEPTCONN, SO_ERROR] {
            show_option(socket, SOL_SOCKET, name);
        }
    }
    show_option(client, IPPROTO_TCP, TCP_NODELAY);
    let mut peer = [0_u32; 3];
    show!(SYS_getsockopt, server, SOL_SOCKET, SO_PEERCRED, &mut peer, &mut 12_u32);
    let own = [call!(SYS_getpid), call!(SYS_getuid), call!(SYS_getgid)];
    println!("the peer is this process: {}", peer.map(i64::from) == own);
    let unaccepted = open(SOCK_STREAM);
    connect(unaccepted, b"door");
    call!(SYS_close, listener);
    show_read(unaccepted, 1);
    connect(open(SOCK_STREAM), b"door");

    // The kernel chooses an abstract name that no other test has.
    let listener = open(SOCK_STREAM);
    bind(listener, b"");
    let mut name = [0_u8; 8];
    call!(SYS_getsockname, listener, &mut name, &mut 8_u32);
    call!(SYS_listen, listener, 0);
    bind(open(SOCK_STREAM), &name[2..]);
    connect(open(SOCK_STREAM), &name[2..]);
    let waiting = call!(SYS_socket, AF_UNIX, SOCK_STREAM, 0);
    while_waiting(
        || connect(waiting, &name[2..]),
        || assert!(call!(SYS_accept, listener, 0, 0) > 0),
    );
}

fn datagrams() {
    let receiver = open(SOCK_DGRAM);
    let sender = open(SOCK_DGRAM);
    bind(receiver, b"box");
    show!(SYS_listen, receiver, 1);
    show!(SYS_write, sender, b"x", 1);
    show!(SYS_sendto, sender, b"first", 5, 0, &*address(b"box"), 5);
    bind(sender, b"from");
    connect(sender, b"box");
    show!(SYS_write, sender, b"second", 6);
    show!(SYS_write, sender, &*pattern(20 << 20), 20 << 20);
    show_count(receiver, FIONREAD);
    show_message(receiver, 2, 0, MSG_PEEK | MSG_TRUNC);
    show_message(receiver, 2, 0, 0);
    show_message(receiver, 9, 0, 0);
    show_message(receiver, 9, 0, 0);
    show!(SYS_sendto, open(SOCK_DGRAM), b"x", 1, 0, &*address(b"from"), 6);
    let is_bounded = (0..100_000).any(|_| call!(SYS_write, sender, b"x", 1) == (-EAGAIN).into());
    println!("the queue is bounded: {is_bounded}");
    show_events("blocked", sender);
    let close = || assert_eq!(call!(SYS_close, receiver), 0);
    while_waiting(|| println!("has room: {}", events_of(sender, POLLOUT, -1)), close);
    show!(SYS_write, sender, b"x", 1);
    show!(SYS_write, sender, b"x", 1);
    let [near, far] = socket_pair(SOCK_DGRAM);
    show_batches(near.into(), far.into());
    while_waiting(|| show_read(far, 1), || assert_eq!(call!(SYS_shutdown, far, SHUT_RD), 0));
    show!(SYS_recvfrom, far, &mut 0, 1, MSG_DONTWAIT, 0, 0);
    show!(SYS_write, near, b"x", 1);
}

fn packets() {
    let [near, far] = socket_pair(SOCK_SEQPACKET);
    show!(SYS_write, near, b"first", 5);
    show!(SYS_write, near, b"second", 6);
    show_count(far, FIONREAD);
    call!(SYS_close, near);
    show_message(far, 2, 0, 0);
    show_message(far, 9, 0, 0);
    show_message(far, 9, 0, 0);
    show_events("alone", far);
    show!(SYS_write, far, b"x", 1);
    show_read(open(SOCK_SEQPACKET), 1);
}

fn rights() {
    let [near, far] = socket_pair(SOCK_STREAM);
    let [reader, writer] = pipe(0);
    show_send_with_rights(near, b"x", &[900]);
    show!(SYS_write, near, b"a", 1);
    show_send_with_rights(near, b"b", &[writer, reader]);
    show_send_with_rights(near, b"c", &[writer, writer, writer]);
    show_send_with_rights(near, b"d", &[writer]);
    show_send_with_rights(near, b"e", &[writer]);
    show_send_with_rights(near, b"f", &[writer]);
    call!(SYS_close, writer);
    let received = show_message(far, 9, 64, MSG_CMSG_CLOEXEC);
    println!("{received:?}");
    show!(SYS_fcntl, received[0], F_GETFD);
    show!(SYS_write, received[0], b"through", 7);
    show_read(reader, 9);
    println!("{:?}", show_message(far, 9, 20, 0));
    println!("{:?}", show_message(far, 9, 0, 0));
    show_read(far, 9);
    call!(SYS_close_range, writer, -1, 0);
    show_events("a writer is in flight", reader);
    call!(SYS_close, far);
    show_events("no writer is left", reader);

    let [near, far] = socket_pair(SOCK_DGRAM);
    show!(SYS_setsockopt, far, SOL_SOCKET, SO_PASSCRED, &1, 4);
    call!(SYS_write, near, b"x", 1);
    let sender = show_message(far, 1, 64, 0);
    println!("the sender is this process: {}", call!(SYS_getpid) == sender[0].into());
}

/// A peek copies the descriptors of a message, and a long message has them only at its start.
fn rights_arrive_once() {
    let [near, far] = socket_pair(SOCK_STREAM);
    let [reader, writer] = pipe(0);
    show_send_with_rights(near, &pattern(140_000), &[writer]);
    call!(SYS_close, writer);
    println!("{:?}", show_message(far, 1, 64, MSG_PEEK));
    println!("{:?}", show_message(far, 1, 64, 0));
    call!(SYS_close, writer);
    show_events("one writer is left", reader);
    call!(SYS_close, writer + 1);
    show_events("no writer is left", reader);
}

/// Prepares a pair of sockets as nginx does for each worker.
fn signals() {
    let set = block(SIGIO);
    let show_signal = |name: &str| {
        println!("{name}: {}", call!(SYS_rt_sigtimedwait, &set, 0, &[0_i64; 2], 8));
    };
    let [near, far] = socket_pair(SOCK_STREAM);
    show!(SYS_ioctl, near, FIOASYNC, &1);
    show!(SYS_ioctl, near, FIONBIO, &1);
    show!(SYS_fcntl, near, F_GETFL);
    call!(SYS_write, far, b"x", 1);
    show_signal("without an owner");
    show!(SYS_fcntl, near, F_SETOWN, call!(SYS_getpid));
    call!(SYS_write, near, b"x", 1);
    show_read(far, 1);
    show_signal("after output");
    call!(SYS_write, far, b"x", 1);
    show_signal("after input");
    show!(SYS_ioctl, near, FIOASYNC, &0);
    call!(SYS_write, far, b"x", 1);
    show_signal("turned off");
    show!(SYS_fcntl, near, F_SETFL, O_ASYNC);
    call!(SYS_close, far);
    show_signal("after the end");
}
