//! Sockets of TCP and UDP. The [`Network`](interregnum_net::Network) has their state.

use super::sockets::family_of;
use super::transfers::{Delivery, Envelope};
use super::{Object, ObjectId};
use crate::kernel::call::Outcome;
use crate::kernel::{Kernel, Output, time};
use interregnum_net::{Outbound, Protocol, decode_address, encode_address, encode_control};
use libc::*;
use nix::errno::Errno;
use std::net::SocketAddr;

/// The most bytes of a TCP segment on Ethernet.
const SEGMENT_BYTES: usize = 1448;
/// The seed chooses one of these for each life. Of the writes that a real network could split, one in so many is split.
pub(in crate::kernel) const WRITES_PER_SPLIT: [u64; 3] = [2, 4, 32];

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
        if self.net.protocol(socket) == Some(Protocol::Tcp) {
            message.max_bytes = self.bytes_of_next_packet(socket, bytes.len());
        } else if !envelope.to.is_empty() {
            message.to = Some(self.destination(&envelope.to)?);
        }
        Ok(self.net.send(socket, &message)?)
    }

    /// The seed may cut a write where a segment could end. The rest then travels in a packet of its own, so the receiver may read
    /// the two parts apart.
    fn bytes_of_next_packet(&mut self, socket: c_int, length: usize) -> usize {
        // Linux fills up the last segment of the writes that are still in its queue.
        let queued = self.net.unacknowledged_bytes(socket).unwrap_or(0) % SEGMENT_BYTES;
        let boundaries = (queued + length).saturating_sub(1) / SEGMENT_BYTES;
        if boundaries == 0 || !self.chooses_to_split(socket) {
            return length;
        }
        let segments = 1 + self.rng.index(boundaries).unwrap_or(0);
        segments * SEGMENT_BYTES - queued
    }

    /// Loopback has segments of 64 KiB, so only connections to other nodes are split.
    pub(super) fn chooses_to_split(&mut self, socket: c_int) -> bool {
        let peer = self.net.peer_address(socket);
        peer.is_ok_and(|peer| !self.net.hosts.is_own_address(peer.ip().to_canonical()))
            && self.rng.word().is_multiple_of(self.writes_per_split)
    }

    pub(super) fn receive_from_network(
        &mut self,
        socket: c_int,
        room: usize,
        flags: c_int,
    ) -> Outcome<Delivery> {
        let mut message = self.net.receive(socket, room, flags)?;
        if message.from.is_some() {
            message.control.splice(..0, self.timestamp_for(socket));
        }
        Ok(Delivery {
            bytes: message.bytes,
            count: message.count,
            is_cut: message.is_cut,
            from: message.from.map(encode_address).unwrap_or_default(),
            control: message.control,
            rights: Vec::new(),
        })
    }

    /// Returns the control message with the time of a datagram, if the socket has asked for it. That is the time of the read.
    fn timestamp_for(&self, socket: c_int) -> Option<Vec<u8>> {
        let options = self.net.options(socket)?;
        let now = self.read_clock(CLOCK_REALTIME).ok()?;
        let (name, time) = if options.is_on((SOL_SOCKET, SO_TIMESTAMPNS)) {
            (SO_TIMESTAMPNS, time::timespec(now))
        } else if options.is_on((SOL_SOCKET, SO_TIMESTAMP)) {
            (SO_TIMESTAMP, time::timeval(now))
        } else {
            return None;
        };
        Some(encode_control(SOL_SOCKET, name, &[bytemuck::bytes_of(&time)]))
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
