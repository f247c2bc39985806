//! The times and the pieces in which bytes arrive, and the lists of sockets.

use libc::*;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::time::Duration;

pub(super) const PROBES: &[crate::Probe] =
    &[("loopback", loopback), ("socket-lists", socket_lists), ("pieces", pieces)];

fn loopback() {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.connect(socket.local_addr().unwrap()).unwrap();
    show!(SYS_sendto, socket.as_raw_fd(), b"a", 1, MSG_MORE, 0, 0);
    show!(SYS_sendto, socket.as_raw_fd(), b"b", 1, 0, 0, 0);
    super::show_read(socket.as_raw_fd(), 9);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let mut near = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (far, _) = listener.accept().unwrap();
    near.write_all(b"x").unwrap();
    show!(SYS_recvfrom, far.as_raw_fd(), &mut [0_u8; 9], 9, MSG_DONTWAIT, 0, 0);
    show!(SYS_setsockopt, far.as_raw_fd(), IPPROTO_TCP, 999, &1, 4);
}

/// Prints the address and the state that the list has for the inode of a listener.
fn socket_lists() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = format!("{:04X}", listener.local_addr().unwrap().port());
    let link = std::fs::read_link(format!("/proc/self/fd/{}", listener.as_raw_fd())).unwrap();
    for line in std::fs::read_to_string("/proc/net/tcp").unwrap().lines() {
        let fields = Vec::from_iter(line.split_whitespace());
        if link.as_os_str() == &*format!("socket:[{}]", fields[9]) {
            println!(
                "{} {} {}",
                fields[1].replace(&format!(":{port}"), ":PORT"),
                fields[2],
                fields[3]
            );
        }
    }
}

/// `node-1` sends messages to `node-0`, one at a time. Both print the sizes of those that a single call has not moved whole.
fn pieces() {
    let is_receiver = std::env::var("HOSTNAME").unwrap() == "node-0";
    let mut stream = if is_receiver {
        TcpListener::bind("0.0.0.0:7000").unwrap().accept().unwrap().0
    } else {
        std::thread::sleep(Duration::from_millis(100));
        TcpStream::connect("node-0:7000").unwrap()
    };
    for size in [1_000, 20_000].repeat(100) {
        let mut message = vec![0; size];
        let count;
        if is_receiver {
            count = stream.read(&mut message).unwrap();
            stream.read_exact(&mut message[count..]).unwrap();
            stream.write_all(b"k").unwrap();
        } else {
            let sent = call!(SYS_sendto, stream.as_raw_fd(), &*message, size, MSG_DONTWAIT, 0, 0);
            count = sent.try_into().unwrap();
            stream.write_all(&message[count..]).unwrap();
            stream.read_exact(&mut [0]).unwrap();
        }
        if count < size {
            println!("{} {size}", if is_receiver { "read" } else { "write" });
        }
    }
    call!(SYS_pause);
}
