//! TCP and UDP, with calls that wait.

use super::messages::{show_batches, show_message};
use super::*;

pub(super) const PROBES: &[crate::Probe] = &[
    ("tcp", connections),
    ("tcp-failures", failures),
    ("tcp-waits", waits),
    ("tcp-edges", edges),
    ("tcp-states", states),
    ("tcp-late-errors", late_errors),
    ("tcp-low-water", low_water),
    ("socket-options", options),
    ("udp", datagrams),
    ("what-a-node-lacks", lacking),
];

type Address = [u8; 16];

/// Returns a socket on loopback with a port of the kernel's choice, and its address.
fn bound(kind: c_int) -> (i64, Address) {
    let socket = call!(SYS_socket, AF_INET, kind, 0);
    let mut address = [2, 0, 0, 0, 127, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0];
    assert_eq!(call!(SYS_bind, socket, &address, 16), 0);
    assert_eq!(call!(SYS_getsockname, socket, &mut address, &mut 16_u32), 0);
    (socket, address)
}

fn listening() -> (i64, Address) {
    let (listener, address) = bound(SOCK_STREAM);
    assert_eq!(call!(SYS_listen, listener, 5), 0);
    (listener, address)
}

fn connected() -> [i64; 2] {
    let (listener, address) = listening();
    let client = call!(SYS_socket, AF_INET, SOCK_STREAM, 0);
    assert_eq!(call!(SYS_connect, client, &address, 16), 0);
    [client, call!(SYS_accept, listener, 0, 0)]
}

fn connections() {
    let (listener, address) = listening();
    let (client, client_address) = bound(SOCK_STREAM | SOCK_NONBLOCK);
    show!(SYS_connect, client, &address, 16);
    expect_event(client, POLLOUT);
    show!(SYS_connect, client, &address, 16);
    show!(SYS_connect, client, &address, 16);
    let mut peer = [0_u8; 16];
    let mut length = 4_u32;
    let server = show!(SYS_accept4, listener, &mut peer, &mut length, SOCK_NONBLOCK);
    println!("{length} {} {:?}", peer[..4] == client_address[..4], &peer[4..]);
    show!(SYS_getpeername, server, &mut peer, &mut length);
    println!("the peer is the client: {}", peer == client_address);
    show_read(server, 1);
    show!(SYS_sendto, client, b"hello", 5, 0, &client_address, 16);
    expect_event(server, POLLIN);
    show_count(server, FIONREAD);
    show_count(server, TIOCOUTQ);
    show_message(server, 2, 32, MSG_PEEK);
    show_message(server, 9, 32, 0);
    show!(SYS_shutdown, client, SHUT_WR);
    expect_event(server, POLLRDHUP);
    show_events("after the end", server);
    show_read(server, 1);
    let [near, far] = connected();
    show_large_transfer(near, far);
}

fn failures() {
    block(SIGPIPE);
    show!(SYS_socket, 99, SOCK_STREAM, 0);
    show!(SYS_socket, AF_INET, SOCK_STREAM | 0x100, 0);
    show!(SYS_socket, AF_INET, SOCK_STREAM, IPPROTO_UDP);
    let (closed, address) = bound(SOCK_STREAM);
    let client = call!(SYS_socket, AF_INET, SOCK_STREAM, 0);
    show!(SYS_bind, client, &address, 16);
    show!(SYS_bind, client, &address, 4);
    show!(SYS_connect, client, UNMAPPED, 16);
    show!(SYS_connect, client, &address, 200);
    show!(SYS_connect, pipe(0)[0], &address, 16);
    show!(SYS_connect, client, &address, 16);
    show!(SYS_accept, closed, 0, 0);
    show!(SYS_accept4, closed, 0, 0, 1);
    show!(SYS_getsockname, closed, &mut [0_u8; 16], &mut -1);
    show_read(closed, 1);
    call!(SYS_fcntl, client, F_SETFL, O_NONBLOCK);
    show!(SYS_connect, client, &address, 16);
    expect_event(client, POLLOUT);
    show_events("refused", client);
    show_option(client, SOL_SOCKET, SO_ERROR);

    let [near, far] = connected();
    call!(SYS_write, near, b"unread", 6);
    expect_event(far, POLLIN);
    while_waiting(|| show_read(near, 1), || assert_eq!(call!(SYS_close, far), 0));
    show!(SYS_sendto, near, b"x", 1, MSG_NOSIGNAL, 0, 0);
    show_broken_pipe_signal();
    show!(SYS_write, near, b"x", 1);
    show_broken_pipe_signal();
}

fn waits() {
    let (listener, address) = listening();
    let client = call!(SYS_socket, AF_INET, SOCK_STREAM, 0);
    let accept = || {
        show!(SYS_accept, listener, 0, 0);
    };
    while_waiting(accept, || assert_eq!(call!(SYS_connect, client, &address, 16), 0));
    while_waiting(accept, || assert_eq!(call!(SYS_shutdown, listener, SHUT_RD), 0));
    let (listener, _) = listening();
    let briefly = [0_i64, 5000];
    call!(SYS_setsockopt, listener, SOL_SOCKET, SO_RCVTIMEO, &briefly, 16);
    show!(SYS_accept, listener, 0, 0);

    let [near, far] = connected();
    let send = || assert_eq!(call!(SYS_write, near, b"abc", 3), 3);
    show_message(far, 4, 0, MSG_DONTWAIT);
    show_message(far, 4, 0, MSG_ERRQUEUE);
    send();
    while_waiting(|| drop(show_message(far, 5, 0, MSG_WAITALL | MSG_PEEK)), send);
    while_waiting(|| drop(show_message(far, 7, 0, MSG_WAITALL)), send);
    call!(SYS_setsockopt, far, SOL_SOCKET, SO_RCVTIMEO, &briefly, 16);
    show_message(far, 7, 0, MSG_WAITALL);
    show_read(far, 1);
    call!(SYS_setsockopt, far, SOL_SOCKET, SO_RCVTIMEO, &[0_i64; 2], 16);
    send();
    let close = || assert_eq!(call!(SYS_close, near), 0);
    while_waiting(|| drop(show_message(far, 7, 0, MSG_WAITALL)), close);
}

/// Moves more than the buffers hold between two sockets, as an event loop does that relies on edges alone.
fn edges() {
    let [near, far] = connected();
    let epoll = call!(SYS_epoll_create1, 0);
    for socket in [near, far] {
        call!(SYS_fcntl, socket, F_SETFL, O_NONBLOCK);
        let events = (EPOLLIN | EPOLLOUT | EPOLLET).cast_unsigned();
        let event = epoll_event { events, u64: socket.cast_unsigned() };
        call!(SYS_epoll_ctl, epoll, EPOLL_CTL_ADD, socket, &event);
    }
    let bytes = pattern(3 << 20);
    let mut received = vec![0_u8; bytes.len()];
    let mut unsent = &*bytes;
    let mut unfilled = &mut *received;
    while !unfilled.is_empty() {
        let mut event = epoll_event { events: 0, u64: 0 };
        assert_eq!(call!(SYS_epoll_wait, epoll, &mut event, 1, 10_000), 1);
        if event.u64 == near.cast_unsigned() {
            while let Ok(count @ 1..) = call!(SYS_write, near, unsent, unsent.len()).try_into() {
                unsent = &unsent[count..];
            }
        } else {
            while let Ok(count @ 1..) =
                call!(SYS_read, far, &mut *unfilled, unfilled.len()).try_into()
            {
                unfilled = &mut unfilled[count..];
            }
        }
    }
    println!("arrived whole: {}", received == bytes);
}

fn show_state(socket: i64) {
    let mut information = [0_u8; size_of::<tcp_info>()];
    let mut length = 104_u32;
    show!(SYS_getsockopt, socket, IPPROTO_TCP, TCP_INFO, &mut information, &mut length);
    println!("state {}, length {length}", information[0]);
}

fn states() {
    show_state(bound(SOCK_STREAM).0);
    show_state(bound(SOCK_DGRAM).0);
    show_state(listening().0);
    let [near, far] = connected();
    show_state(near);
    call!(SYS_shutdown, near, SHUT_WR);
    expect_event(far, POLLRDHUP);
    show_state(far);
    // The answer also acknowledges the end.
    call!(SYS_write, far, b"x", 1);
    show_read(near, 1);
    show_state(near);
    call!(SYS_close, far);
    expect_event(near, POLLRDHUP);
    show_state(near);
}

/// A call that fails must lose neither an error nor a connection.
fn late_errors() {
    let [near, far] = connected();
    call!(SYS_write, near, b"unread", 6);
    call!(SYS_write, far, b"ab", 2);
    expect_event(far, POLLIN);
    expect_event(near, POLLIN);
    let close = || assert_eq!(call!(SYS_close, far), 0);
    while_waiting(|| drop(show_message(near, 5, 0, MSG_WAITALL)), close);
    show_read(near, 1);

    let (listener, address) = listening();
    let client = call!(SYS_socket, AF_INET, SOCK_STREAM, 0);
    call!(SYS_connect, client, &address, 16);
    expect_event(listener, POLLIN);
    call!(SYS_setrlimit, RLIMIT_NOFILE, &[3_u64; 2]);
    show!(SYS_accept, listener, 0, 0);
    show_events("the connection still waits", listener);
}

fn options() {
    let [socket, _] = connected();
    for (level, name) in [
        (SOL_SOCKET, SO_KEEPALIVE),
        (SOL_SOCKET, SO_REUSEADDR),
        (IPPROTO_TCP, TCP_NODELAY),
        (IPPROTO_TCP, TCP_USER_TIMEOUT),
    ] {
        show_option(socket, level, name);
        show!(SYS_setsockopt, socket, level, name, &15, 4);
        show_option(socket, level, name);
    }
    show_option(socket, SOL_SOCKET, SO_TYPE);
    show_option(socket, SOL_SOCKET, 9999);
    show_option(pipe(0)[0], SOL_SOCKET, SO_TYPE);
    show!(SYS_setsockopt, socket, IPPROTO_TCP, TCP_NODELAY, &1, 2);
    show!(SYS_setsockopt, socket, IPPROTO_TCP, TCP_NODELAY, UNMAPPED, 4);
    show!(SYS_setsockopt, socket, SOL_SOCKET, SO_RCVTIMEO, &[0_i64, 1_000_000], 16);
    show!(SYS_setsockopt, socket, SOL_SOCKET, SO_RCVTIMEO, &[3_i64, 0], 8);
    show!(SYS_setsockopt, socket, SOL_SOCKET, SO_RCVTIMEO, &[3_i64, 0], 16);
    let mut value = [9_i64; 3];
    let mut length = 24_u32;
    show!(SYS_getsockopt, socket, SOL_SOCKET, SO_RCVTIMEO, &mut value, &mut length);
    println!("{value:?} {length}");
}

fn datagrams() {
    let (receiver, address) = bound(SOCK_DGRAM);
    let sender = call!(SYS_socket, AF_INET, SOCK_DGRAM, 0);
    show!(SYS_write, sender, b"x", 1);
    show!(SYS_sendto, sender, &*pattern(70_000), 70_000, 0, &address, 16);
    let send = || assert_eq!(call!(SYS_sendto, sender, b"hello", 5, 0, &address, 16), 5);
    while_waiting(|| drop(show_message(receiver, 2, 0, MSG_PEEK)), send);
    show_message(receiver, 2, 0, MSG_TRUNC);
    show!(SYS_connect, sender, &address, 16);
    show_batches(sender, receiver);
    show!(SYS_connect, sender, &[0_u8; 16], 16);
    let mut own = [9_u8; 16];
    call!(SYS_getsockname, sender, &mut own, &mut 16_u32);
    println!("{own:?}");
    show!(SYS_write, sender, b"x", 1);
    // A socket that is connected elsewhere keeps its port, but refuses the datagram.
    call!(SYS_connect, receiver, &bound(SOCK_DGRAM).1, 16);
    call!(SYS_connect, sender, &address, 16);
    show!(SYS_write, sender, b"x", 1);
    show_read(sender, 1);
}

fn low_water() {
    let [near, far] = connected();
    show!(SYS_setsockopt, far, SOL_SOCKET, SO_RCVLOWAT, &6, 4);
    call!(SYS_write, near, b"abc", 3);
    show!(SYS_recvfrom, far, &mut [0_u8; 2], 2, MSG_PEEK, 0, 0);
    show_events("below the mark", far);
    let writer = std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(20));
        // Linux wakes the reader only if the bytes that it has not yet taken reach the mark.
        call!(SYS_write, near, b"defghi", 6);
    });
    show_read(far, 9);
    writer.join().unwrap();
    call!(SYS_write, near, b"h", 1);
    call!(SYS_close, near);
    show_read(far, 9);
}

/// Only the tracer runs this probe. No node has its address, which is reserved for documentation.
fn lacking() {
    let outside: Address = [2, 0, 0, 80, 192, 0, 2, 1, 0, 0, 0, 0, 0, 0, 0, 0];
    let stream = call!(SYS_socket, AF_INET, SOCK_STREAM, 0);
    let [reader, writer] = pipe(0);
    for result in [
        call!(SYS_connect, stream, &outside, 16),
        call!(SYS_sendto, call!(SYS_socket, AF_INET, SOCK_DGRAM, 0), b"x", 1, 0, &outside, 16),
        call!(SYS_setsockopt, stream, SOL_SOCKET, SO_ZEROCOPY, &1, 4),
        call!(SYS_setsockopt, stream, SOL_SOCKET, SO_PEEK_OFF, &9, 4),
        call!(SYS_socket, AF_PACKET, SOCK_RAW, 0),
        call!(SYS_splice, reader, 0, writer, 0, 1, 0),
        call!(SYS_io_uring_setup, 1, 0),
    ] {
        println!("{}", -result);
    }
}
