//! The calls that a program makes on its sockets.

use super::hosts::source;
use super::packet::{Bytes, Content, Id, Ports};
use super::socket::{OptionName, Role, Socket};
use super::tcp::{Connection, Phase, Wire};
use super::{Error, Network, SIMULATED};
use libc::{EAGAIN, EINVAL, ENOTCONN, EPOLLERR, EPOLLIN, EPOLLOUT, SOL_SOCKET, c_int};
use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

const FIRST_FREE_PORT: u16 = 40_000;
const FREE_PORTS: u16 = 21_000;
const MAX_SOCKETS: usize = 1 << 16;
const MAX_DATAGRAM_BYTES: usize = 65_507;

fn unspecified(is_v6: bool) -> SocketAddr {
    SocketAddr::new(
        if is_v6 { Ipv6Addr::UNSPECIFIED.into() } else { IpAddr::V4(Ipv4Addr::UNSPECIFIED) },
        0,
    )
}

impl Network {
    pub(crate) fn open(&mut self, socket: Socket) -> Result<c_int, Error> {
        while self.sockets.len() < MAX_SOCKETS {
            let Id(life, count) = self.new_id();
            let number =
                u32::from(self.hosts.own.0) << 23 | (life.0 % 32) << 18 | (count % (1 << 18));
            let descriptor = SIMULATED | number.cast_signed();
            if let std::collections::btree_map::Entry::Vacant(place) =
                self.sockets.entry(descriptor)
            {
                place.insert(socket);
                return Ok(descriptor);
            }
        }
        Err(libc::EMFILE.into())
    }

    pub(crate) fn socket(&mut self, descriptor: c_int) -> Result<&mut Socket, Error> {
        let text = "uses a socket of another node or life. Nodes must share nothing, not even in a `static`";
        self.sockets.get_mut(&descriptor).ok_or_else(|| text.to_owned().into())
    }

    fn stream<T>(
        &mut self,
        descriptor: c_int,
        call: impl FnOnce(&mut Connection, &mut Wire) -> Result<T, c_int>,
    ) -> Result<T, Error> {
        let Role::Stream(id) = self.socket(descriptor)?.role else { return Err(ENOTCONN.into()) };
        self.with_connection(id, call)
            .unwrap_or(Err(ENOTCONN))
            .map_err(|code| self.error(descriptor, code))
    }

    fn error(&self, descriptor: c_int, code: c_int) -> Error {
        match code {
            EAGAIN | libc::EINPROGRESS if self.sockets[&descriptor].is_blocking => {
                "waits on a blocking socket. Use `tokio::net` instead of `std::net`"
                    .to_owned()
                    .into()
            }
            _ => code.into(),
        }
    }

    pub(crate) fn bind(&mut self, descriptor: c_int, mut address: SocketAddr) -> Result<(), Error> {
        if self.socket(descriptor)?.local.is_some() {
            return Err(EINVAL.into());
        }
        if self.hosts.node_at(address.ip()) != Ok(self.hosts.own) {
            return Err(libc::EADDRNOTAVAIL.into());
        }
        if address.port() == 0 {
            let mut counts = (1..=FREE_PORTS).map(|step| (self.port_count + step) % FREE_PORTS);
            self.port_count = counts
                .find(|it| self.bound_to(FIRST_FREE_PORT + it).count() == 0)
                .ok_or(libc::EADDRINUSE)?;
            address.set_port(FIRST_FREE_PORT + self.port_count);
        }
        self.socket(descriptor)?.local = Some(address);
        let own = &self.sockets[&descriptor];
        let is_shared = |socket: &Socket| socket.option((SOL_SOCKET, libc::SO_REUSEPORT))[0] != 0;
        let is_taken = self.bound_to(address.port()).any(|(_, other)| {
            let overlaps =
                other.covers(address.ip()) || other.local.is_some_and(|it| own.covers(it.ip()));
            overlaps && other.is_udp() == own.is_udp() && !(is_shared(own) && is_shared(other))
        });
        if is_taken {
            self.socket(descriptor)?.local = None;
            return Err(libc::EADDRINUSE.into());
        }
        self.bound.insert((address.port(), descriptor));
        Ok(())
    }

    /// Returns the port of a socket, and chooses one if it has none.
    fn port(&mut self, descriptor: c_int) -> Result<u16, Error> {
        if let Socket { local: None, is_v6, .. } = *self.socket(descriptor)? {
            self.bind(descriptor, unspecified(is_v6))?;
        }
        Ok(self.local_address(descriptor)?.port())
    }

    pub(crate) fn listen(&mut self, descriptor: c_int, backlog: c_int) -> Result<(), Error> {
        self.port(descriptor)?;
        let backlog = usize::try_from(backlog).unwrap_or(usize::MAX);
        match &mut self.socket(descriptor)?.role {
            role @ Role::UnusedTcp => *role = Role::Listener { queue: VecDeque::new(), backlog },
            Role::Listener { .. } => {}
            _ => return Err(EINVAL.into()),
        }
        Ok(())
    }

    pub(crate) fn accept(
        &mut self,
        listener: c_int,
        is_blocking: bool,
    ) -> Result<(c_int, SocketAddr), Error> {
        let Socket { role: Role::Listener { queue, .. }, options, is_v6, .. } =
            self.socket(listener)?
        else {
            return Err(EINVAL.into());
        };
        let Some(id) = queue.pop_front() else { return Err(self.error(listener, EAGAIN)) };
        let mut socket = Socket {
            options: options.clone(),
            ..Socket::new(Role::Stream(id), *is_v6, is_blocking)
        };
        let Connection { local, remote, .. } = self.connections[&id].connection;
        socket.local = Some(local);
        let (remote, descriptor) = (socket.in_family(remote), self.open(socket)?);
        self.connections.entry(id).and_modify(|tracked| tracked.descriptor = descriptor);
        Ok((descriptor, remote))
    }

    pub(crate) fn connect(&mut self, descriptor: c_int, mut to: SocketAddr) -> Result<(), Error> {
        let node = self.hosts.node_at(to.ip())?;
        let local = SocketAddr::new(source(self.hosts.own, to.ip()), self.port(descriptor)?);
        if to.ip().is_unspecified() {
            to.set_ip(local.ip());
        }
        self.socket(descriptor)?.local = Some(local);
        match &mut self.socket(descriptor)?.role {
            Role::Udp(udp) => udp.peer = Some(to),
            Role::UnusedTcp => {
                self.socket(descriptor)?.role =
                    Role::Stream(self.add_connection(descriptor, node, None, [local, to]));
                return Err(self.error(descriptor, libc::EINPROGRESS));
            }
            _ => return Err(libc::EISCONN.into()),
        }
        Ok(())
    }

    pub(crate) fn local_address(&mut self, descriptor: c_int) -> Result<SocketAddr, Error> {
        let socket = self.socket(descriptor)?;
        Ok(socket.in_family(socket.local.unwrap_or(unspecified(socket.is_v6))))
    }

    pub(crate) fn peer_address(&mut self, descriptor: c_int) -> Result<SocketAddr, Error> {
        let peer = match &self.socket(descriptor)?.role {
            Role::Udp(udp) => udp.peer,
            _ => {
                self.stream(descriptor, |it, _| Ok((it.phase == Phase::Open).then_some(it.remote)))?
            }
        };
        Ok(self.socket(descriptor)?.in_family(peer.ok_or(ENOTCONN)?))
    }

    /// Sends a datagram, or as many bytes of a stream as `shorten` leaves and the window takes.
    pub(crate) fn send(
        &mut self,
        descriptor: c_int,
        bytes: &[u8],
        to: Option<SocketAddr>,
        shorten: impl FnOnce() -> usize,
    ) -> Result<usize, Error> {
        match &mut self.socket(descriptor)?.role {
            Role::Runtime => {}
            Role::Udp(_) if bytes.len() > MAX_DATAGRAM_BYTES => return Err(libc::EMSGSIZE.into()),
            Role::Udp(udp) => {
                udp.error.take().map_or(Ok(()), Err)?;
                let to = to.or(udp.peer).ok_or(libc::EDESTADDRREQ)?;
                let ports = Ports { from: self.port(descriptor)?, to: to.port() };
                let content = Content::Udp { ports, to: to.ip(), bytes: Bytes(bytes.into()) };
                self.wire.outbox.push((self.hosts.node_at(to.ip())?, content));
            }
            _ => {
                return self.stream(descriptor, |connection, wire| {
                    let count = connection.write(&bytes[..shorten()], wire)?;
                    // Tokio takes a short write for a full buffer, and waits for an edge.
                    connection.has_news |= count < bytes.len();
                    Ok(count)
                });
            }
        }
        Ok(bytes.len())
    }

    /// Returns at most `room` bytes, and the sender of a datagram.
    pub(crate) fn read(
        &mut self,
        descriptor: c_int,
        room: usize,
        peeks: bool,
    ) -> Result<(Vec<u8>, Option<SocketAddr>), Error> {
        let socket = self.socket(descriptor)?;
        let Role::Udp(udp) = &mut socket.role else {
            return self.stream(descriptor, |connection, wire| {
                Ok((connection.read(room, peeks, wire)?, None))
            });
        };
        udp.error.take().map_or(Ok(()), Err)?;
        match if peeks { udp.queue.front().cloned() } else { udp.queue.pop_front() } {
            Some((from, Bytes(bytes))) => {
                Ok((bytes[..room.min(bytes.len())].to_vec(), Some(socket.in_family(from))))
            }
            None => Err(self.error(descriptor, EAGAIN)),
        }
    }

    pub(crate) fn shut_down(&mut self, descriptor: c_int, how: c_int) -> Result<(), Error> {
        self.stream(descriptor, |connection, wire| {
            if how != libc::SHUT_RD {
                connection.end_writing(wire);
            }
            if connection.phase == Phase::Open { Ok(()) } else { Err(ENOTCONN) }
        })
    }

    pub(crate) fn close(&mut self, descriptor: c_int) {
        let Some(socket) = self.sockets.remove(&descriptor) else { return };
        socket.local.map(|local| self.bound.remove(&(local.port(), descriptor)));
        let (ids, is_abrupt) = match socket.role {
            Role::Stream(id) => {
                ([id].into(), socket.option((SOL_SOCKET, libc::SO_LINGER)) == [1, 0])
            }
            Role::Listener { queue, .. } => (queue, true),
            _ => return,
        };
        for id in ids {
            self.with_connection(id, |connection, wire| connection.close(is_abrupt, wire));
        }
    }

    pub(crate) fn set_option(
        &mut self,
        descriptor: c_int,
        name: OptionName,
        value: [c_int; 2],
    ) -> Result<(), Error> {
        let socket = self.socket(descriptor)?;
        socket.options.insert(name, value);
        if let (&Role::Stream(id), timeouts) = (&socket.role, socket.timeouts()) {
            self.with_connection(id, |connection, _| connection.timeouts = timeouts);
        }
        Ok(())
    }

    pub(crate) fn option(
        &mut self,
        descriptor: c_int,
        name: OptionName,
    ) -> Result<[c_int; 2], Error> {
        let (socket, is_error) = (self.socket(descriptor)?, name == (SOL_SOCKET, libc::SO_ERROR));
        let error = match &mut socket.role {
            Role::Udp(udp) if is_error => udp.error.take(),
            Role::Stream(_) if is_error => self.stream(descriptor, |it, _| Ok(it.error.take()))?,
            _ => return Ok(socket.option(name)),
        };
        Ok([error.unwrap_or(0), 0])
    }

    pub(crate) fn watch(&mut self, descriptor: c_int, token: Option<u64>) -> Result<(), Error> {
        self.socket(descriptor)?.token = token;
        self.changed.extend(token.map(|_| descriptor));
        Ok(())
    }

    /// Returns the flags and the token of the next socket that has changed.
    pub(crate) fn next_event(&mut self) -> Option<(c_int, u64)> {
        std::iter::from_fn(|| self.changed.pop_front()).find_map(|descriptor| {
            let socket = self.sockets.get(&descriptor)?;
            let flags = match &socket.role {
                Role::Stream(id) => self.connections[id].connection.readiness(),
                Role::Listener { queue, .. } if !queue.is_empty() => EPOLLIN,
                Role::Udp(udp) => {
                    EPOLLOUT
                        | udp.queue.front().map_or(0, |_| EPOLLIN)
                        | udp.error.map_or(0, |_| EPOLLERR)
                }
                _ => 0,
            };
            socket.token.filter(|_| flags != 0).map(|token| (flags, token))
        })
    }
}
