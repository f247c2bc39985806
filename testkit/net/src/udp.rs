//! UDP, without multicast. The fragments of a large datagram travel as one packet.

use crate::control::{self, Sending};
use crate::packet::{Bytes, Content, Datagram, IP_HEADER_BYTES, MTU_BYTES, Packet, Route};
use crate::socket::{Datagrams, Protocol, Role};
use crate::{Error, Inbound, Network, Outbound};
use interregnum_core::{Activity, Link};
use libc::*;
use std::net::SocketAddr;

const HEADER_BYTES: usize = 8;
const MAX_V4_BYTES: usize = 65_507;
const MAX_V6_BYTES: usize = 65_527;
/// The most datagrams into which `UDP_SEGMENT` splits one call.
const MAX_SEGMENTS: usize = 128;
/// The part of `SO_RCVBUF` that a datagram takes beside its bytes. So the default buffer holds 256 small ones, as on Linux.
const OVERHEAD_BYTES: usize = 832;

impl Network {
    fn datagrams(&mut self, descriptor: c_int) -> Result<&mut Datagrams, Error> {
        match &mut self.socket_mut(descriptor)?.role {
            Role::Udp(udp) => Ok(udp),
            _ => Err(EOPNOTSUPP.into()),
        }
    }

    pub(crate) fn connect_datagrams(
        &mut self,
        descriptor: c_int,
        to: SocketAddr,
    ) -> Result<(), Error> {
        self.ensure_port(descriptor)?;
        let (_, route) = self.route(self.socket(descriptor)?, None, to)?;
        self.socket_mut(descriptor)?.local = route.from;
        self.datagrams(descriptor)?.peer = Some(route.to);
        Ok(())
    }

    pub(crate) fn send_datagrams(
        &mut self,
        descriptor: c_int,
        message: &Outbound<'_>,
    ) -> Result<usize, Error> {
        let udp = self.datagrams(descriptor)?;
        let has_more = message.flags & MSG_MORE != 0;
        if udp.corked.is_none() && !has_more {
            return self.send_whole_datagrams(descriptor, message);
        }
        let (to, mut bytes) = udp.corked.take().unwrap_or((message.to, Vec::new()));
        if bytes.len().saturating_add(message.length()) > MAX_V6_BYTES {
            return Err(EMSGSIZE.into());
        }
        bytes.extend(message.parts.concat());
        if has_more {
            udp.corked = Some((to, bytes));
        } else {
            self.send_whole_datagrams(descriptor, &Outbound { parts: &[&bytes], to, ..*message })?;
        }
        Ok(message.length())
    }

    fn send_whole_datagrams(
        &mut self,
        descriptor: c_int,
        message: &Outbound<'_>,
    ) -> Result<usize, Error> {
        self.ensure_port(descriptor)?;
        let length = message.length();
        if length > usize::from(u16::MAX) && !self.socket(descriptor)?.options.is_v6 {
            return Err(EMSGSIZE.into());
        }
        let to = match message.to {
            Some(to) if to.port() == 0 => return Err(EINVAL.into()),
            Some(to) => to,
            None => self.datagrams(descriptor)?.peer.ok_or(EDESTADDRREQ)?,
        };
        let socket = self.socket(descriptor)?;
        let is_v4 = to.ip().to_canonical().is_ipv4();
        let sending = Sending::new(&socket.options, is_v4, message.control)?;
        if sending.from.is_some_and(|from| !self.hosts.is_own_address(from)) {
            return Err(if is_v4 { ENETUNREACH } else { EINVAL }.into());
        }
        let (node, route) = self.route(socket, sending.from, to)?;
        if length > if is_v4 { MAX_V4_BYTES } else { MAX_V6_BYTES } {
            return Err(EMSGSIZE.into());
        }
        let is_segmented = (1..length).contains(&sending.segment_bytes);
        let largest = if is_segmented { sending.segment_bytes } else { length };
        if largest > MTU_BYTES - IP_HEADER_BYTES - HEADER_BYTES
            && !self.hosts.is_own_address(route.to.ip())
            && (is_segmented || socket.options.forbids_fragments())
        {
            return Err(EMSGSIZE.into());
        }
        let udp = self.datagrams(descriptor)?;
        if let Some(error) = udp.error.take() {
            return Err(error.into());
        }
        if udp.is_write_shut {
            return Err(EPIPE.into());
        }
        let bytes = message.parts.concat();
        let mut segments = vec![&*bytes];
        if is_segmented {
            segments = bytes.chunks(sending.segment_bytes).collect();
        }
        if segments.len() > MAX_SEGMENTS {
            return Err(EINVAL.into());
        }
        if !is_local_look_up(route) {
            self.wire.tell(|| {
                let link = Link::udp(route.from.port(), node, route.to.port());
                Activity::Writes { link, position: 0, bytes: bytes.clone(), offered: length }
            });
        }
        for segment in segments {
            let datagram = Datagram { bytes: Bytes(segment.into()), class: sending.class };
            self.wire.outbox.push((node, Packet { route, content: Content::Udp(datagram) }));
        }
        Ok(length)
    }

    /// Returns false if no socket takes the datagram.
    pub(crate) fn receive_datagram(&mut self, route: Route, datagram: &Datagram) -> bool {
        let Some(descriptor) = self.receiver(Protocol::Udp, route) else { return false };
        let buffer_bytes = self.sockets[&descriptor].options.size((SOL_SOCKET, SO_RCVBUF));
        let Ok(udp) = self.datagrams(descriptor) else { return false };
        if udp.used_bytes >= buffer_bytes {
            let port = route.to.port();
            self.wire
                .notes
                .push(format!("the buffer of UDP port {port} is full: a datagram is lost"));
            return true;
        }
        udp.used_bytes += OVERHEAD_BYTES + datagram.bytes.0.len();
        udp.queue.push_back((route, datagram.clone()));
        self.changed.push_back(descriptor);
        true
    }

    /// Returns false if no connected socket has sent on the reverse route. Only such a socket learns of a refusal.
    pub(crate) fn receive_unreachable(&mut self, route: Route) -> bool {
        let Some(descriptor) = self.receiver(Protocol::Udp, route) else { return false };
        let Ok(udp @ Datagrams { peer: Some(_), .. }) = self.datagrams(descriptor) else {
            return false;
        };
        udp.error = Some(ECONNREFUSED);
        self.changed.push_back(descriptor);
        true
    }

    pub(crate) fn read_datagram(
        &mut self,
        descriptor: c_int,
        room: usize,
        flags: c_int,
    ) -> Result<Inbound, Error> {
        let udp = self.datagrams(descriptor)?;
        if let Some(error) = udp.error.take() {
            return Err(error.into());
        }
        let (route, datagram) = udp.queue.front().cloned().ok_or(EAGAIN)?;
        let length = datagram.bytes.0.len();
        let fitting = room.min(length);
        if flags & MSG_PEEK == 0 {
            udp.queue.pop_front();
            udp.used_bytes -= OVERHEAD_BYTES + length;
        }
        if flags & MSG_PEEK == 0 && !is_local_look_up(route) {
            self.wire.tell(|| {
                let peer = self.hosts.node_at(route.from.ip()).unwrap_or(self.hosts.own);
                let link = Link::udp(route.to.port(), peer, route.from.port());
                Activity::Reads { link, position: 0, bytes: datagram.bytes.0[..fitting].to_vec() }
            });
        }
        let socket = self.socket(descriptor)?;
        Ok(Inbound {
            bytes: datagram.bytes.0[..fitting].to_vec(),
            count: if flags & MSG_TRUNC == 0 { fitting } else { length },
            is_cut: fitting < length,
            from: Some(socket.in_family(route.from)),
            control: control::describe(&socket.options, route.to.ip(), datagram.class),
        })
    }
}

/// Returns true for a query to the node's own name server, or for its answer. These would fill the steps of a failure.
fn is_local_look_up(route: Route) -> bool {
    const DNS_PORT: u16 = 53;
    [route.from, route.to].iter().any(|end| end.ip().is_loopback() && end.port() == DNS_PORT)
}
