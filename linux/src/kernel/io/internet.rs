//! Sockets of TCP and UDP. The [`Network`](crate::Network) has their state.

use super::sockets::family_of;
use super::transfers::{Delivery, Envelope};
use super::{Object, ObjectId};
use crate::kernel::call::Outcome;
use crate::kernel::{Kernel, Output};
use crate::{Outbound, Protocol, decode_address, encode_address};
use libc::*;
use nix::errno::Errno;
use std::net::SocketAddr;

impl Kernel {
    pub(super) fn create_internet_socket(
        &mut self,
        family: c_int,
        kind: c_int,
        protocol: c_int,
        flags: c_int,
    ) -> Outcome<ObjectId> {
        let protocol = match (kind, protocol) {
            (SOCK_STREAM, 0 | IPPROTO_TCP) => Protocol::Tcp,
            (SOCK_DGRAM, 0 | IPPROTO_UDP) => Protocol::Udp,
            (SOCK_STREAM | SOCK_DGRAM, _) => return Err(Errno::EPROTONOSUPPORT.into()),
            (SOCK_RAW, _) => return Err(Errno::EPERM.into()),
            _ => return Err(Errno::ESOCKTNOSUPPORT.into()),
        };
        let socket = self.net.open(protocol, family == AF_INET6, false)?;
        self.adopt_socket(socket, flags)
    }

    fn adopt_socket(&mut self, socket: c_int, flags: c_int) -> Outcome<ObjectId> {
        let id = self.create_object(Object::Internet(socket), O_RDWR | flags);
        self.net.watch(socket, Some(id.0), true)?;
        Ok(id)
    }

    /// Returns a reference to the new socket, and the address of its peer.
    pub(super) fn accept_from_network(&mut self, listener: c_int) -> Outcome<(ObjectId, Vec<u8>)> {
        let (socket, peer) = self.net.accept(listener, false)?;
        self.has_accepted = true;
        Ok((self.adopt_socket(socket, 0)?, encode_address(peer)))
    }

    pub(super) fn connect_to_network(&mut self, socket: c_int, address: &[u8]) -> Outcome<()> {
        if family_of(address) == Some(AF_UNSPEC) {
            return Ok(self.net.dissolve(socket)?);
        }
        let to = self.destination(address)?;
        Ok(self.net.connect(socket, to)?)
    }

    pub(super) fn send_to_network(
        &mut self,
        socket: c_int,
        bytes: &[u8],
        envelope: &Envelope,
    ) -> Outcome {
        if envelope.flags & MSG_FASTOPEN != 0 {
            return Err(Errno::EOPNOTSUPP.into());
        }
        let parts = [bytes];
        let mut message = Outbound::new(&parts);
        message.control = &envelope.control;
        message.flags = envelope.flags;
        if !envelope.to.is_empty() && self.net.protocol(socket) == Some(Protocol::Udp) {
            message.to = Some(self.destination(&envelope.to)?);
        }
        Ok(self.net.send(socket, &message)?)
    }

    pub(super) fn receive_from_network(
        &mut self,
        socket: c_int,
        room: usize,
        flags: c_int,
    ) -> Outcome<Delivery> {
        let message = self.net.receive(socket, room, flags)?;
        Ok(Delivery {
            bytes: message.bytes,
            count: message.count,
            is_cut: message.is_cut,
            from: message.from.map(encode_address).unwrap_or_default(),
            control: message.control,
            rights: Vec::new(),
        })
    }

    /// Decodes the address of a receiver. Real servers try to reach the outside, such as for telemetry, and do without it.
    fn destination(&mut self, address: &[u8]) -> Outcome<SocketAddr> {
        let to = decode_address(address)?;
        let ip = to.ip().to_canonical();
        if self.net.hosts.node_at(ip).is_err() {
            let note = format!("it cannot reach {ip}, because no node has that address");
            self.outputs.push(Output::Note(note));
            return Err(Errno::ENETUNREACH.into());
        }
        Ok(to)
    }
}
