//! The options of sockets of all families.

use super::{Object, ObjectId};
use crate::kernel::call::{Call, Outcome};
use crate::kernel::{Kernel, Output};
use interregnum_net::{Error, Network, OptionName, Options};
use libc::*;
use nix::errno::Errno;

/// No option that the simulation knows has a longer value.
const MAX_VALUE_BYTES: usize = 256;
/// The size of `tcp_info` in Linux 5.4. The C library knows only its start.
const TCP_INFO_BYTES: usize = 232;

/// A program that has set one of these would wait for messages that never come, or rely on encryption that does not happen.
const REFUSED: [OptionName; 4] = [
    (SOL_SOCKET, SO_ZEROCOPY),
    (SOL_SOCKET, SO_TIMESTAMPING),
    (IPPROTO_TCP, TCP_INQ),
    (IPPROTO_TCP, TCP_ULP),
];

pub(in crate::kernel) fn setsockopt(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let level = call.int(1);
    let optname = call.int(2);
    let optval = call.word(3);
    let optlen = call.int(4);
    let id = kernel.socket_of_call(call, sockfd)?;
    let name = (level, optname);
    let length = usize::try_from(optlen).map_err(|_| Errno::EINVAL)?;
    let value = call.memory.read_bytes(optval, length.min(MAX_VALUE_BYTES))?;
    let result = match kernel.object_mut(id) {
        _ if REFUSED.contains(&name) => return Err(Errno::ENOPROTOOPT.into()),
        &mut Object::Internet(socket) => kernel.net.set_option(socket, name, &value),
        Object::Unix(socket) if name.0 == SOL_SOCKET => socket.options.set(name, &value),
        Object::Netlink(socket) if name.0 == SOL_SOCKET => socket.options.set(name, &value),
        Object::Netlink(_) => return Err(Errno::ENOPROTOOPT.into()),
        _ => return Err(Errno::EOPNOTSUPP.into()),
    };
    kernel.without_unknown_option(result)?;
    Ok(0)
}

pub(in crate::kernel) fn getsockopt(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let level = call.int(1);
    let optname = call.int(2);
    let optval = call.word(3);
    let optlen = call.word(4);
    let id = kernel.socket_of_call(call, sockfd)?;
    let name = (level, optname);
    let room = usize::try_from(call.memory.read::<c_int>(optlen)?).map_err(|_| Errno::EINVAL)?;
    let result = match kernel.object_mut(id) {
        &mut Object::Internet(socket) => option_of_network(&mut kernel.net, socket, name),
        Object::Unix(socket) if name == (SOL_SOCKET, SO_PEERCRED) => {
            let peer = socket.peer_process();
            Ok(kernel.encode_credentials(peer))
        }
        Object::Unix(socket) if name.0 == SOL_SOCKET => socket.option(name),
        Object::Netlink(socket) if name.0 == SOL_SOCKET => socket.option(name),
        Object::Netlink(_) => return Err(Errno::ENOPROTOOPT.into()),
        _ => return Err(Errno::EOPNOTSUPP.into()),
    };
    let mut value = kernel.without_unknown_option(result)?;
    value.truncate(room);
    call.memory.write_bytes(optval, &value)?;
    call.memory.write(optlen, &u32::try_from(value.len()).unwrap_or(0))?;
    Ok(0)
}

/// Adds two options of TCP that some servers cannot do without. `TCP_INFO` has the state of the connection, and zeros for all
/// measurements. `TCP_CONGESTION` has the default of Linux, although there is no control of congestion.
fn option_of_network(net: &mut Network, socket: c_int, name: OptionName) -> Result<Vec<u8>, Error> {
    match (name, net.option(socket, name)) {
        ((IPPROTO_TCP, TCP_INFO), Ok(_) | Err(Error::Unsupported(_))) => {
            let mut information = vec![0; TCP_INFO_BYTES];
            information[0] = net.tcp_state(socket)?;
            Ok(information)
        }
        ((IPPROTO_TCP, TCP_CONGESTION), Err(Error::Unsupported(_))) => Ok(b"cubic\0".to_vec()),
        (_, result) => result,
    }
}

impl Kernel {
    /// Returns `None` if the object is no socket.
    pub(super) fn options_of(&self, id: ObjectId) -> Option<&Options> {
        match self.object(id) {
            Object::Internet(socket) => self.net.options(*socket),
            Object::Unix(socket) => Some(&socket.options),
            Object::Netlink(socket) => Some(&socket.options),
            _ => None,
        }
    }

    /// Answers for an option that is not simulated as a kernel that lacks it, because programs probe for options.
    fn without_unknown_option<T>(&mut self, result: Result<T, Error>) -> Outcome<T> {
        if let Err(Error::Unsupported(what)) = result {
            self.outputs.push(Output::Note(format!("it {what}, and gets `ENOPROTOOPT`")));
            return Err(Errno::ENOPROTOOPT.into());
        }
        Ok(result?)
    }
}
