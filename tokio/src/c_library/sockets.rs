//! Opening, connecting and closing sockets, and their options.

use super::addresses::{address_in, put_address};
use super::epoll::{FIRST_EPOLL, is_epoll};
use super::{in_node, items, on_own, on_socket, put};
use crate::net::SIMULATED;
use crate::net::socket::{Role, Socket};
use crate::world;
use libc::*;
use std::ptr;

replace!(
    fn eventfd(value: c_uint, flags: c_int) -> Option<c_int> {
        in_node(|world| world.net.open(Socket::default()))
    }

    fn socket(family: c_int, kind: c_int, protocol: c_int) -> Option<c_int> {
        in_node(|world| {
            let role = match (family, kind & !(SOCK_NONBLOCK | SOCK_CLOEXEC)) {
                (AF_INET | AF_INET6, SOCK_STREAM) => Role::UnusedTcp,
                (AF_INET | AF_INET6, SOCK_DGRAM) => Role::Udp(Default::default()),
                _ => {
                    return Err("opens a kind of socket that is not simulated. Use TCP or UDP"
                        .to_owned()
                        .into());
                }
            };
            world.net.open(Socket::new(role, family == AF_INET6, kind & SOCK_NONBLOCK == 0))
        })
    }

    fn close(fd: c_int) -> Option<c_int> {
        if fd < FIRST_EPOLL {
            return None;
        }
        // `std` aborts if `close` fails, so a descriptor can also be dropped outside of its node.
        world::try_with(|world| world.net.close(fd));
        Some(0)
    }

    fn fcntl(fd: c_int, command: c_int, value: isize) -> Option<c_int> {
        // The runtime duplicates its `epoll`, and `std` asks if a descriptor is open before it closes it.
        if is_epoll(fd) || fd >= SIMULATED && command == F_GETFD {
            return Some(if command == F_DUPFD_CLOEXEC { fd } else { 0 });
        }
        on_own(fd, |world| {
            let socket = world.net.socket(fd)?;
            match command {
                F_DUPFD_CLOEXEC | F_DUPFD => {
                    return Err("clones a socket. Split it, or share it in an `Arc`"
                        .to_owned()
                        .into());
                }
                F_GETFL if !socket.is_blocking => return Ok(O_NONBLOCK),
                F_SETFL => socket.is_blocking = value & O_NONBLOCK as isize == 0,
                _ => {}
            }
            Ok(0)
        })
    }

    fn ioctl(fd: c_int, request: c_ulong, value: *const c_int) -> Option<c_int> {
        on_own(fd, |world| {
            // SAFETY: The contract of this request gives a number.
            let is_blocking = (request == FIONBIO).then(|| unsafe { value.read() } == 0);
            world.net.socket(fd)?.is_blocking = is_blocking.ok_or(ENOTTY)?;
            Ok(0)
        })
    }

    fn setsockopt(
        fd: c_int,
        level: c_int,
        name: c_int,
        from: *const u8,
        length: socklen_t,
    ) -> Option<c_int> {
        on_own(fd, |world| {
            let mut value = [0; 2];
            // SAFETY: The contract gives `length` bytes, and no more are copied than fit.
            unsafe {
                ptr::copy(from, (&raw mut value).cast(), size_of_val(&value).min(length as usize))
            };
            world.net.set_option(fd, (level, name), value).map(|()| 0)
        })
    }

    fn getsockopt(
        fd: c_int,
        level: c_int,
        name: c_int,
        into: *mut u8,
        length: *mut socklen_t,
    ) -> Option<c_int> {
        // SAFETY: The contract gives room for `*length` bytes.
        on_own(fd, |world| Ok(unsafe { put(world.net.option(fd, (level, name))?, into, length) }))
    }

    fn getsockname(fd: c_int, into: *mut u8, length: *mut socklen_t) -> Option<c_int> {
        // SAFETY: The contract gives room for `*length` bytes.
        on_own(fd, |world| Ok(unsafe { put_address(world.net.local_address(fd)?, into, length) }))
    }

    fn getpeername(fd: c_int, into: *mut u8, length: *mut socklen_t) -> Option<c_int> {
        // SAFETY: The contract gives room for `*length` bytes.
        on_own(fd, |world| Ok(unsafe { put_address(world.net.peer_address(fd)?, into, length) }))
    }

    fn bind(fd: c_int, to: *const u8, length: socklen_t) -> Option<c_int> {
        // SAFETY: The contract gives `length` bytes.
        on_socket(fd, |world| {
            world.net.bind(fd, address_in(unsafe { items(to, length as usize) })?).map(|()| 0)
        })
    }

    fn connect(fd: c_int, to: *const u8, length: socklen_t) -> Option<c_int> {
        // SAFETY: The contract gives `length` bytes.
        on_socket(fd, |world| {
            world.net.connect(fd, address_in(unsafe { items(to, length as usize) })?).map(|()| 0)
        })
    }

    fn listen(fd: c_int, backlog: c_int) -> Option<c_int> {
        on_socket(fd, |world| world.net.listen(fd, backlog).map(|()| 0))
    }

    fn shutdown(fd: c_int, how: c_int) -> Option<c_int> {
        on_socket(fd, |world| world.net.shut_down(fd, how).map(|()| 0))
    }

    fn accept4(fd: c_int, into: *mut u8, length: *mut socklen_t, flags: c_int) -> Option<c_int> {
        on_socket(fd, |world| {
            let (accepted, peer) = world.net.accept(fd, flags & SOCK_NONBLOCK == 0)?;
            // SAFETY: The contract gives null, or room for `*length` bytes.
            unsafe { put_address(peer, into, length) };
            Ok(accepted)
        })
    }
);
