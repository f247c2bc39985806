//! The calls that open, name and connect sockets of all families.

use super::netlink::Netlink;
use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Handler, Outcome, Stop};
use crate::tracer::Memory;
use crate::{decode_address, encode_address};
use libc::*;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::socket, socket),
    (Sysno::socketpair, socketpair),
    (Sysno::bind, bind),
    (Sysno::listen, listen),
    (Sysno::accept, |kernel, call| accept(kernel, call, 0)),
    (Sysno::accept4, |kernel, call| accept(kernel, call, call.int(3))),
    (Sysno::connect, connect),
    (Sysno::shutdown, shutdown),
    (Sysno::getsockname, getsockname),
    (Sysno::getpeername, getpeername),
];

/// They have the values of `O_NONBLOCK` and `O_CLOEXEC`.
const OPENING_FLAGS: c_int = SOCK_NONBLOCK | SOCK_CLOEXEC;
const KIND_BITS: c_int = 0xf;

/// Reads a `sockaddr` of any family.
pub(super) fn read_address(memory: Memory, address: usize, length: c_int) -> Outcome<Vec<u8>> {
    match usize::try_from(length) {
        Ok(length) if length <= size_of::<sockaddr_storage>() => {
            Ok(memory.read_bytes(address, length)?)
        }
        _ => Err(EINVAL.into()),
    }
}

/// Stores as much of a `sockaddr` as the `socklen_t` at `length_at` allows, and then its whole length there.
pub(super) fn write_address(memory: Memory, bytes: &[u8], at: usize, length_at: usize) -> Outcome {
    let room = usize::try_from(memory.read::<c_int>(length_at)?).map_err(|_| EINVAL)?;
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

impl Kernel {
    /// Like [`Self::object_of_call`], for a call that needs a socket.
    pub(super) fn socket_of_call(&self, call: &Call) -> Outcome<ObjectId> {
        let id = self.object_of_call(call)?;
        if self.object(id).is_socket() { Ok(id) } else { Err(ENOTSOCK.into()) }
    }
}

/// Returns a reference to a new socket, for the first three arguments of `socket` or `socketpair`.
fn create_socket(kernel: &mut Kernel, call: &Call) -> Outcome<ObjectId> {
    let family = call.int(0);
    let kind = call.int(1) & KIND_BITS;
    let flags = call.int(1) & !KIND_BITS;
    let protocol = call.int(2);
    if flags & !OPENING_FLAGS != 0 {
        return Err(EINVAL.into());
    }
    match family {
        AF_INET | AF_INET6 => kernel.create_internet_socket(family, kind, protocol, flags),
        AF_UNIX => kernel.create_unix_socket(call.process, kind, protocol, flags),
        AF_NETLINK => {
            let socket = Netlink::new(kind, protocol)?;
            Ok(kernel.create_object(Object::Netlink(socket), O_RDWR | flags))
        }
        _ => Err(EAFNOSUPPORT.into()),
    }
}

fn socket(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = create_socket(kernel, call)?;
    kernel.install_reference(call.process, id, call.int(1))
}

fn socketpair(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if matches!(call.int(0), AF_INET | AF_INET6 | AF_NETLINK) {
        return Err(EOPNOTSUPP.into());
    }
    let pair = [create_socket(kernel, call)?, create_socket(kernel, call)?];
    kernel.pair_unix_sockets(pair);
    kernel.install_pair(call, pair, call.int(1), call.word(3))
}

fn bind(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.socket_of_call(call)?;
    let address = read_address(call.memory, call.word(1), call.int(2))?;
    match kernel.object_mut(id) {
        &mut Object::Internet(socket) => kernel.net.bind(socket, decode_address(&address)?)?,
        Object::Netlink(socket) => socket.bind(call.process, &address)?,
        _ => kernel.bind_unix_socket(call.process, id, &address)?,
    }
    Ok(0)
}

fn listen(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.socket_of_call(call)?;
    match *kernel.object(id) {
        Object::Internet(socket) => kernel.net.listen(socket, call.int(1))?,
        Object::Netlink(_) => return Err(EOPNOTSUPP.into()),
        _ => kernel.listen_on_unix_socket(call.process, id, call.int(1))?,
    }
    Ok(0)
}

fn accept(kernel: &mut Kernel, call: &mut Call, flags: c_int) -> Outcome {
    let id = kernel.socket_of_call(call)?;
    if flags & !OPENING_FLAGS != 0 {
        return Err(EINVAL.into());
    }
    // Without a free descriptor, the connection stays in the queue.
    kernel.free_descriptor(call.process, 0)?;
    let result = match *kernel.object(id) {
        Object::Internet(socket) => kernel.accept_from_network(socket),
        Object::Netlink(_) => Err(EOPNOTSUPP.into()),
        _ => kernel.accept_unix_socket(id, kernel.may_wait(id, 0)),
    };
    let (accepted, peer) = match result {
        Err(Stop::Code(EAGAIN)) => return kernel.wait_for_object(call, id, 0, SO_RCVTIMEO),
        result => result?,
    };
    if call.word(1) != 0
        && let Err(error) = write_address(call.memory, &peer, call.word(1), call.word(2))
    {
        kernel.release_object(accepted);
        return Err(error);
    }
    kernel.description_mut(accepted).flags |= flags & O_NONBLOCK;
    kernel.install_reference(call.process, accepted, flags)
}

fn connect(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.socket_of_call(call)?;
    let address = read_address(call.memory, call.word(1), call.int(2))?;
    let result = match kernel.object_mut(id) {
        &mut Object::Internet(socket) => kernel.connect_to_network(socket, &address),
        Object::Netlink(socket) => socket.bind(call.process, &address),
        _ => kernel.connect_unix_socket(call.process, id, &address),
    };
    match result {
        Ok(()) => Ok(0),
        // Another thread has taken the result.
        Err(Stop::Code(EISCONN)) if call.has_waited => Ok(0),
        Err(Stop::Code(code @ (EINPROGRESS | EALREADY | EAGAIN))) => {
            match kernel.wait_for_object(call, id, 0, SO_SNDTIMEO) {
                Err(Stop::Code(_)) if code == EALREADY && call.has_waited => {
                    Err(EINPROGRESS.into())
                }
                Err(Stop::Code(_)) => Err(code.into()),
                wait => wait,
            }
        }
        Err(error) => Err(error),
    }
}

fn shutdown(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.socket_of_call(call)?;
    match *kernel.object(id) {
        Object::Internet(socket) => kernel.net.shut_down(socket, call.int(1))?,
        Object::Netlink(_) => return Err(EOPNOTSUPP.into()),
        _ => kernel.shut_down_unix_socket(id, call.int(1))?,
    }
    Ok(0)
}

fn getsockname(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let address = match kernel.object(kernel.socket_of_call(call)?) {
        Object::Internet(socket) => encode_address(kernel.net.local_address(*socket)?),
        Object::Unix(socket) => socket.local_address(),
        Object::Netlink(socket) => socket.local_address(),
        _ => return Err(ENOTSOCK.into()),
    };
    write_address(call.memory, &address, call.word(1), call.word(2))
}

fn getpeername(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let address = match kernel.object(kernel.socket_of_call(call)?) {
        Object::Internet(socket) => encode_address(kernel.net.peer_address(*socket)?),
        Object::Unix(socket) => socket.peer_address()?,
        _ => Netlink::address_of_kernel(),
    };
    write_address(call.memory, &address, call.word(1), call.word(2))
}
