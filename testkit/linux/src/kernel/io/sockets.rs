//! The calls that open, name and connect sockets of all families.

use super::netlink::Netlink;
use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome, Stop};
use crate::tracer::Memory;
use interregnum_net::{decode_address, encode_address};
use libc::*;
use nix::errno::Errno;
use std::net::IpAddr;
use syscalls::Sysno;

/// They have the values of `O_NONBLOCK` and `O_CLOEXEC`.
const OPENING_FLAGS: c_int = SOCK_NONBLOCK | SOCK_CLOEXEC;
const KIND_BITS: c_int = 0xf;

/// Reads a `sockaddr` of any family.
pub(super) fn read_address(memory: Memory, address: usize, length: c_int) -> Outcome<Vec<u8>> {
    match usize::try_from(length) {
        Ok(length) if length <= size_of::<sockaddr_storage>() => {
            Ok(memory.read_bytes(address, length)?)
        }
        _ => Err(Errno::EINVAL.into()),
    }
}

/// Stores as much of a `sockaddr` as the `socklen_t` at `length_at` allows, and then its whole length there.
pub(super) fn write_address(memory: Memory, bytes: &[u8], at: usize, length_at: usize) -> Outcome {
    let room = usize::try_from(memory.read::<c_int>(length_at)?).map_err(|_| Errno::EINVAL)?;
    memory.write_bytes(at, &bytes[..room.min(bytes.len())])?;
    memory.write(length_at, &u32::try_from(bytes.len()).unwrap_or(0))?;
    Ok(0)
}

pub(super) fn family_of(address: &[u8]) -> Option<c_int> {
    address.first_chunk().map(|bytes| u16::from_ne_bytes(*bytes).into())
}

/// Returns the first field of a `sockaddr`.
pub(super) fn encode_family(family: c_int) -> Vec<u8> {
    u16::try_from(family).unwrap_or(0).to_ne_bytes().to_vec()
}

pub(super) fn octets(ip: IpAddr) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    }
}

impl Kernel {
    /// Like [`Self::object_of_call`], for a call that needs a socket.
    pub(super) fn socket_of_call(&self, call: &Call, sockfd: c_int) -> Outcome<ObjectId> {
        let id = self.object_of_call(call, sockfd)?;
        if self.object(id).is_socket() { Ok(id) } else { Err(Errno::ENOTSOCK.into()) }
    }
}

/// Returns a reference to a new socket.
fn create_socket(
    kernel: &mut Kernel,
    call: &Call,
    family: c_int,
    type_and_flags: c_int,
    protocol: c_int,
) -> Outcome<ObjectId> {
    let kind = type_and_flags & KIND_BITS;
    let flags = type_and_flags & !KIND_BITS;
    if flags & !OPENING_FLAGS != 0 {
        return Err(Errno::EINVAL.into());
    }
    match family {
        AF_INET | AF_INET6 => kernel.create_internet_socket(family, kind, protocol, flags),
        AF_UNIX => kernel.create_unix_socket(call.process, kind, protocol, flags),
        AF_NETLINK => {
            let socket = Netlink::new(kind, protocol)?;
            Ok(kernel.create_object(Object::Netlink(socket), O_RDWR | flags))
        }
        _ => Err(Errno::EAFNOSUPPORT.into()),
    }
}

pub(in crate::kernel) fn socket(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let domain = call.int(0);
    let type_and_flags = call.int(1);
    let protocol = call.int(2);
    let id = create_socket(kernel, call, domain, type_and_flags, protocol)?;
    kernel.install_reference(call.process, id, type_and_flags)
}

pub(in crate::kernel) fn socketpair(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let domain = call.int(0);
    let type_and_flags = call.int(1);
    let protocol = call.int(2);
    let sv = call.word(3);
    if matches!(domain, AF_INET | AF_INET6 | AF_NETLINK) {
        return Err(Errno::EOPNOTSUPP.into());
    }
    let pair = [
        create_socket(kernel, call, domain, type_and_flags, protocol)?,
        create_socket(kernel, call, domain, type_and_flags, protocol)?,
    ];
    kernel.pair_unix_sockets(pair);
    kernel.install_pair(call, pair, type_and_flags, sv)
}

pub(in crate::kernel) fn bind(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let addr = call.word(1);
    let addrlen = call.int(2);
    let id = kernel.socket_of_call(call, sockfd)?;
    let address = read_address(call.memory, addr, addrlen)?;
    match kernel.object_mut(id) {
        &mut Object::Internet(socket) => {
            let address = decode_address(&address)?;
            kernel.make_room_for(socket, address);
            kernel.net.bind(socket, address)?;
        }
        Object::Netlink(socket) => socket.bind(call.process, &address)?,
        _ => kernel.bind_unix_socket(call.process, id, &address)?,
    }
    Ok(0)
}

pub(in crate::kernel) fn listen(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let backlog = call.int(1);
    let id = kernel.socket_of_call(call, sockfd)?;
    match *kernel.object(id) {
        Object::Internet(socket) => kernel.net.listen(socket, backlog)?,
        Object::Netlink(_) => return Err(Errno::EOPNOTSUPP.into()),
        _ => kernel.listen_on_unix_socket(call.process, id, backlog)?,
    }
    Ok(0)
}

/// Also answers `accept`, which has no flags.
pub(in crate::kernel) fn accept4(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let addr = call.word(1);
    let addrlen = call.word(2);
    let flags = if call.number == Sysno::accept { 0 } else { call.int(3) };
    let id = kernel.socket_of_call(call, sockfd)?;
    if flags & !OPENING_FLAGS != 0 {
        return Err(Errno::EINVAL.into());
    }
    // Without a free descriptor, the connection stays in the queue.
    kernel.free_descriptor(call.process, 0)?;
    let result = match *kernel.object(id) {
        Object::Internet(socket) => kernel.accept_from_network(socket),
        Object::Netlink(_) => Err(Errno::EOPNOTSUPP.into()),
        _ => kernel.accept_unix_socket(id, kernel.may_wait(id, 0)),
    };
    let (accepted, peer) = match result {
        Err(Stop::Code(Errno::EAGAIN)) => return kernel.wait_for_object(call, id, 0, SO_RCVTIMEO),
        result => result?,
    };
    if addr != 0
        && let Err(error) = write_address(call.memory, &peer, addr, addrlen)
    {
        kernel.release_object(accepted);
        return Err(error);
    }
    kernel.description_mut(accepted).flags |= flags & O_NONBLOCK;
    kernel.install_reference(call.process, accepted, flags)
}

pub(in crate::kernel) fn connect(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let addr = call.word(1);
    let addrlen = call.int(2);
    let id = kernel.socket_of_call(call, sockfd)?;
    let address = read_address(call.memory, addr, addrlen)?;
    let result = match kernel.object_mut(id) {
        &mut Object::Internet(socket) => kernel.connect_to_network(socket, &address),
        Object::Netlink(socket) => socket.bind(call.process, &address),
        _ => kernel.connect_unix_socket(call.process, id, &address),
    };
    match result {
        Ok(()) => Ok(0),
        // Another thread has taken the result.
        Err(Stop::Code(Errno::EISCONN)) if call.has_waited => Ok(0),
        Err(Stop::Code(code @ (Errno::EINPROGRESS | Errno::EALREADY | Errno::EAGAIN))) => {
            match kernel.wait_for_object(call, id, 0, SO_SNDTIMEO) {
                Err(Stop::Code(_)) if code == Errno::EALREADY && call.has_waited => {
                    Err(Errno::EINPROGRESS.into())
                }
                Err(Stop::Code(_)) => Err(code.into()),
                wait => wait,
            }
        }
        Err(error) => Err(error),
    }
}

pub(in crate::kernel) fn shutdown(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let how = call.int(1);
    let id = kernel.socket_of_call(call, sockfd)?;
    match *kernel.object(id) {
        Object::Internet(socket) => kernel.net.shut_down(socket, how)?,
        Object::Netlink(_) => return Err(Errno::EOPNOTSUPP.into()),
        _ => kernel.shut_down_unix_socket(id, how)?,
    }
    Ok(0)
}

pub(in crate::kernel) fn getsockname(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let addr = call.word(1);
    let addrlen = call.word(2);
    let address = match kernel.object(kernel.socket_of_call(call, sockfd)?) {
        Object::Internet(socket) => encode_address(kernel.net.local_address(*socket)?),
        Object::Unix(socket) => socket.local_address(),
        Object::Netlink(socket) => socket.local_address(),
        _ => return Err(Errno::ENOTSOCK.into()),
    };
    write_address(call.memory, &address, addr, addrlen)
}

pub(in crate::kernel) fn getpeername(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let addr = call.word(1);
    let addrlen = call.word(2);
    let address = match kernel.object(kernel.socket_of_call(call, sockfd)?) {
        Object::Internet(socket) => encode_address(kernel.net.peer_address(*socket)?),
        Object::Unix(socket) => socket.peer_address()?,
        _ => Netlink::address_of_kernel(),
    };
    write_address(call.memory, &address, addr, addrlen)
}
