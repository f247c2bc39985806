//! Opening, connecting and closing sockets, and their options.

use super::addresses::{put_address, put_bytes, read_address};
use super::epoll::{FIRST_EPOLL, is_epoll};
use super::{in_node, items, on_own, refuse_real_descriptor};
use crate::world::{FOREIGN, World};
use interregnum_net::{Error, Protocol, SIMULATED};
use libc::*;

const BLOCKS: &str = "waits on a blocking socket. Use `tokio::net` instead of `std::net`";
const CLONES: &str = "clones a socket. Split it, or share it in an `Arc`";
const OTHER_KIND: &str = "opens a kind of socket that is not simulated. Use TCP or UDP";
const EVENTFD: &str = "makes an `eventfd`, which is not simulated. Use `tokio::sync::Notify`";

fn unsupported<T>(what: &str) -> Result<T, Error> {
    Err(Error::Unsupported(what.to_owned()))
}

/// Makes a call on a simulated socket, which must belong to the present life. Returns `None` for a real descriptor.
pub(super) fn on_simulated<T: From<i8>>(
    fd: c_int,
    call: impl FnOnce(&mut World) -> Result<T, Error>,
) -> Option<T> {
    on_own(fd, |world| {
        if world.net.protocol(fd).is_none() {
            return unsupported(FOREIGN);
        }
        call(world)
    })
}

/// Like `on_simulated`, for calls that a node must not make on a real descriptor.
pub(super) fn on_socket<T: From<i8>>(
    fd: c_int,
    call: impl FnOnce(&mut World) -> Result<T, Error>,
) -> Option<T> {
    if fd >= SIMULATED { on_simulated(fd, call) } else { refuse_real_descriptor() }
}

/// Refuses a call with these flags if Linux would have waited instead of giving this result.
pub(super) fn without_waiting<T>(
    world: &World,
    fd: c_int,
    flags: c_int,
    result: Result<T, Error>,
) -> Result<T, Error> {
    let is_early = matches!(result, Err(Error::Code(EAGAIN | EINPROGRESS | EALREADY)));
    if is_early && world.net.is_blocking(fd) && flags & (MSG_DONTWAIT | MSG_ERRQUEUE) == 0 {
        return unsupported(BLOCKS);
    }
    result
}

fn refuse_clone(old: c_int, new: c_int) -> Option<c_int> {
    on_own(old.max(new), |_| unsupported(CLONES))
}

fn control_descriptor(fd: c_int, command: c_int, value: isize) -> Option<c_int> {
    // The runtime duplicates its `epoll`.
    if is_epoll(fd) {
        return Some(if command == F_DUPFD_CLOEXEC { fd } else { 0 });
    }
    // `std` asks if a descriptor is open before it closes it, even outside of its node.
    if fd >= SIMULATED && command == F_GETFD {
        return Some(FD_CLOEXEC);
    }
    on_simulated(fd, |world| match command {
        F_DUPFD | F_DUPFD_CLOEXEC => unsupported(CLONES),
        // A node starts no process, so the flag has no effect.
        F_SETFD => Ok(0),
        F_GETFL if world.net.is_blocking(fd) => Ok(O_RDWR),
        F_GETFL => Ok(O_RDWR | O_NONBLOCK),
        F_SETFL => {
            world.net.set_blocking(fd, value & O_NONBLOCK as isize == 0)?;
            Ok(0)
        }
        _ => unsupported(&format!(
            "calls `fcntl` with the command {command} on a socket, which is not simulated"
        )),
    })
}

/// # Safety
/// As for `put_address`.
unsafe fn take_connection(
    fd: c_int,
    into: *mut u8,
    length: *mut socklen_t,
    flags: c_int,
) -> Option<c_int> {
    on_socket(fd, |world| {
        let result = world.net.accept(fd, flags & SOCK_NONBLOCK == 0);
        let (accepted, peer) = without_waiting(world, fd, 0, result)?;
        // SAFETY: As promised.
        unsafe { put_address(peer, into, length) };
        Ok(accepted)
    })
}

replace!(
    // The runtime wakes itself with one. That needs no state, because a step ends only when no task is ready. So it shares the
    // descriptor of the runtime's `epoll`.
    fn eventfd(value: c_uint, flags: c_int) -> Option<c_int> {
        in_node(|world| if world.has_runtime { unsupported(EVENTFD) } else { Ok(world.epoll) })
    }

    fn socket(family: c_int, kind: c_int, protocol: c_int) -> Option<c_int> {
        in_node(|world| {
            let protocol = match (family, kind & !(SOCK_NONBLOCK | SOCK_CLOEXEC), protocol) {
                (AF_INET | AF_INET6, SOCK_STREAM, 0 | IPPROTO_TCP) => Protocol::Tcp,
                (AF_INET | AF_INET6, SOCK_DGRAM, 0 | IPPROTO_UDP) => Protocol::Udp,
                // Programs that ask for it fall back on TCP, as they do on a kernel without it.
                (AF_INET | AF_INET6, SOCK_STREAM, IPPROTO_MPTCP) => {
                    return Err(EPROTONOSUPPORT.into());
                }
                _ => return unsupported(OTHER_KIND),
            };
            world.net.open(protocol, family == AF_INET6, kind & SOCK_NONBLOCK == 0)
        })
    }

    fn close(fd: c_int) -> Option<c_int> {
        if fd < FIRST_EPOLL {
            return None;
        }
        // `std` aborts if `close` fails, so a descriptor can also be dropped outside of its node.
        on_own(fd, |world| {
            world.net.close(fd);
            Ok(0)
        });
        Some(0)
    }

    fn dup(fd: c_int) -> Option<c_int> {
        refuse_clone(fd, fd)
    }

    fn dup2(old: c_int, new: c_int) -> Option<c_int> {
        refuse_clone(old, new)
    }

    fn dup3(old: c_int, new: c_int, flags: c_int) -> Option<c_int> {
        refuse_clone(old, new)
    }

    fn fcntl(fd: c_int, command: c_int, value: isize) -> Option<c_int> {
        control_descriptor(fd, command, value)
    }

    fn fcntl64(fd: c_int, command: c_int, value: isize) -> Option<c_int> {
        control_descriptor(fd, command, value)
    }

    fn ioctl(fd: c_int, request: c_ulong, value: *mut c_int) -> Option<c_int> {
        on_simulated(fd, |world| {
            match request {
                FIONBIO => {
                    // SAFETY: The contract of this request gives a number.
                    let is_blocking = unsafe { value.read() } == 0;
                    world.net.set_blocking(fd, is_blocking)?;
                }
                FIONREAD => {
                    let count = world.net.readable_bytes(fd)?.try_into().unwrap_or(c_int::MAX);
                    // SAFETY: The contract of this request gives room for a number.
                    unsafe { value.write(count) };
                }
                FIOCLEX | FIONCLEX => {}
                _ => {
                    return unsupported(&format!(
                        "calls `ioctl` with the request {request:#x} on a socket, which is not simulated"
                    ));
                }
            }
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
        on_simulated(fd, |world| {
            // SAFETY: The contract gives `length` bytes.
            let value = unsafe { items(from, length as usize) };
            world.net.set_option(fd, (level, name), value)?;
            Ok(0)
        })
    }

    fn getsockopt(
        fd: c_int,
        level: c_int,
        name: c_int,
        into: *mut u8,
        length: *mut socklen_t,
    ) -> Option<c_int> {
        on_simulated(fd, |world| {
            let value = world.net.option(fd, (level, name))?;
            // SAFETY: The contract gives a length that can be read and written, and null or room for that many bytes.
            unsafe {
                let count = put_bytes(&value, into, length.read() as usize);
                length.write(count.try_into().unwrap_or(0));
            }
            Ok(0)
        })
    }

    fn getsockname(fd: c_int, into: *mut u8, length: *mut socklen_t) -> Option<c_int> {
        on_simulated(fd, |world| {
            let address = world.net.local_address(fd)?;
            // SAFETY: The contract gives room for `*length` bytes.
            unsafe { put_address(address, into, length) };
            Ok(0)
        })
    }

    fn getpeername(fd: c_int, into: *mut u8, length: *mut socklen_t) -> Option<c_int> {
        on_simulated(fd, |world| {
            let address = world.net.peer_address(fd)?;
            // SAFETY: The contract gives room for `*length` bytes.
            unsafe { put_address(address, into, length) };
            Ok(0)
        })
    }

    fn bind(fd: c_int, to: *const u8, length: socklen_t) -> Option<c_int> {
        on_socket(fd, |world| {
            // SAFETY: The contract gives `length` bytes.
            let address = unsafe { read_address(to, length) }?;
            world.net.bind(fd, address)?;
            Ok(0)
        })
    }

    fn connect(fd: c_int, to: *const u8, length: socklen_t) -> Option<c_int> {
        on_socket(fd, |world| {
            // SAFETY: The contract gives `length` bytes.
            let address = unsafe { read_address(to, length) }?;
            let result = world.net.connect(fd, address);
            without_waiting(world, fd, 0, result)?;
            Ok(0)
        })
    }

    fn listen(fd: c_int, backlog: c_int) -> Option<c_int> {
        on_socket(fd, |world| {
            world.net.listen(fd, backlog)?;
            Ok(0)
        })
    }

    fn shutdown(fd: c_int, how: c_int) -> Option<c_int> {
        on_socket(fd, |world| {
            world.net.shut_down(fd, how)?;
            Ok(0)
        })
    }

    fn accept(fd: c_int, into: *mut u8, length: *mut socklen_t) -> Option<c_int> {
        // SAFETY: The contract gives null, or room for `*length` bytes.
        unsafe { take_connection(fd, into, length, 0) }
    }

    fn accept4(fd: c_int, into: *mut u8, length: *mut socklen_t, flags: c_int) -> Option<c_int> {
        // SAFETY: The contract gives null, or room for `*length` bytes.
        unsafe { take_connection(fd, into, length, flags) }
    }
);
