//! The calls that open, connect and close sockets.

use crate::options::Options;
use crate::packet::Id;
use crate::socket::{Datagrams, Listener, Protocol, Role, Socket, unspecified};
use crate::tcp::{Connection, Phase};
use crate::{Error, Network, SIMULATED};
use interregnum_core::{Activity, Link};
use libc::*;
use std::net::SocketAddr;

const MAX_SOCKETS: usize = 1 << 16;
/// The default of `somaxconn`.
pub const MAX_BACKLOG: usize = 4096;

impl Network {
    /// Does the work of `socket`, and returns a descriptor that has the bit [`SIMULATED`].
    ///
    /// # Errors
    ///
    /// Fails with `EMFILE` if 65,536 sockets are open.
    pub fn open(
        &mut self,
        protocol: Protocol,
        is_v6: bool,
        is_blocking: bool,
    ) -> Result<c_int, Error> {
        let role = match protocol {
            Protocol::Tcp => Role::UnusedTcp,
            Protocol::Udp => Role::Udp(Datagrams::default()),
        };
        let descriptor = self.free_descriptor()?;
        let socket = Socket::new(role, Options::new(protocol, is_v6), is_blocking);
        self.sockets.insert(descriptor, socket);
        Ok(descriptor)
    }

    /// Returns the protocol of a socket, or `None` if it is not open in this life of this node.
    #[must_use]
    pub fn protocol(&self, descriptor: c_int) -> Option<Protocol> {
        Some(self.sockets.get(&descriptor)?.options.protocol)
    }

    /// Returns true if the socket is open and lacks `O_NONBLOCK`. The network only stores this flag.
    #[must_use]
    pub fn is_blocking(&self, descriptor: c_int) -> bool {
        self.sockets.get(&descriptor).is_some_and(|socket| socket.is_blocking)
    }

    /// Clears or sets `O_NONBLOCK`.
    ///
    /// # Errors
    ///
    /// Fails if the socket is not open.
    pub fn set_blocking(&mut self, descriptor: c_int, is_blocking: bool) -> Result<(), Error> {
        self.socket_mut(descriptor)?.is_blocking = is_blocking;
        Ok(())
    }

    /// Does the work of `listen`.
    ///
    /// # Errors
    ///
    /// Fails as on Linux.
    pub fn listen(&mut self, descriptor: c_int, backlog: c_int) -> Result<(), Error> {
        let backlog = usize::try_from(backlog).unwrap_or(MAX_BACKLOG).min(MAX_BACKLOG);
        match &mut self.socket_mut(descriptor)?.role {
            Role::UnusedTcp => {}
            Role::Listener(listener) => {
                listener.backlog = backlog;
                return Ok(());
            }
            Role::Stream(_) => return Err(EINVAL.into()),
            Role::Udp(_) => return Err(EOPNOTSUPP.into()),
        }
        self.ensure_port(descriptor)?;
        // With `SO_REUSEADDR`, several sockets can be bound to a port, but only one can listen.
        let socket = self.socket(descriptor)?;
        if self.is_taken(descriptor, socket.local.port(), &socket.claim()) {
            return Err(EADDRINUSE.into());
        }
        let listener = Listener { backlog, ..Listener::default() };
        self.socket_mut(descriptor)?.role = Role::Listener(listener);
        Ok(())
    }

    /// Does the work of `accept4`. Returns the new descriptor and the address of the other end.
    ///
    /// # Errors
    ///
    /// Fails as on Linux.
    pub fn accept(
        &mut self,
        listener: c_int,
        is_blocking: bool,
    ) -> Result<(c_int, SocketAddr), Error> {
        self.require_descriptor(listener)?;
        let descriptor = self.free_descriptor()?;
        let (id, options) = match &mut self.socket_mut(listener)?.role {
            Role::Listener(listener) => listener.queue.pop_front().ok_or(EAGAIN)?,
            Role::UnusedTcp | Role::Stream(_) => return Err(EINVAL.into()),
            Role::Udp(_) => return Err(EOPNOTSUPP.into()),
        };
        let tracked = self.connections.get_mut(&id).ok_or(ECONNABORTED)?;
        tracked.descriptor = descriptor;
        self.wire.tell(|| Activity::Accepts(tracked.connection.link()));
        let route = tracked.connection.route;
        let mut socket = Socket::new(Role::Stream(id), options, is_blocking);
        socket.local = route.from;
        let peer = socket.in_family(route.to);
        self.sockets.insert(descriptor, socket);
        Ok((descriptor, peer))
    }

    /// Does the work of `connect`.
    ///
    /// # Errors
    ///
    /// Fails as on Linux. With TCP, the first call fails with `EINPROGRESS`, and a later one reports the result. An address that
    /// no node has is unsupported.
    pub fn connect(&mut self, descriptor: c_int, to: SocketAddr) -> Result<(), Error> {
        match self.socket(descriptor)?.role {
            Role::UnusedTcp => self.begin_connecting(descriptor, to),
            Role::Stream(id) => self.finish_connecting(descriptor, id),
            Role::Listener(_) => Err(EISCONN.into()),
            Role::Udp(_) => self.connect_datagrams(descriptor, to),
        }
    }

    fn begin_connecting(&mut self, descriptor: c_int, to: SocketAddr) -> Result<(), Error> {
        let (node, mut route) = self.route(self.socket(descriptor)?, None, to)?;
        if !self.has_port(descriptor) {
            let port = self.free_port(Protocol::Tcp, Some(route.to)).ok_or(EADDRNOTAVAIL)?;
            route.from.set_port(port);
        } else if self.is_route_taken(route) {
            return Err(EADDRNOTAVAIL.into());
        }
        let id = self.add_connection(descriptor, node, route);
        self.with_connection(id, Connection::connect);
        let socket = self.socket_mut(descriptor)?;
        socket.role = Role::Stream(id);
        socket.local = route.from;
        socket.is_connecting = true;
        if !socket.has_fixed_port {
            self.release_port(descriptor, route.from.port());
        }
        Err(EINPROGRESS.into())
    }

    fn finish_connecting(&mut self, descriptor: c_int, id: Id) -> Result<(), Error> {
        if !self.socket(descriptor)?.is_connecting {
            return Err(EISCONN.into());
        }
        let connection = &self.connections[&id].connection;
        match connection.phase {
            Phase::Opening | Phase::Accepting => Err(EALREADY.into()),
            Phase::Open => {
                self.socket_mut(descriptor)?.is_connecting = false;
                Ok(())
            }
            Phase::TimeWait | Phase::Over => {
                let error = connection.error.unwrap_or(ECONNABORTED);
                self.disconnect(descriptor);
                Err(error.into())
            }
        }
    }

    /// Does the work of `connect` with the family `AF_UNSPEC`: the socket forgets its peer.
    ///
    /// # Errors
    ///
    /// Fails if the socket is not open.
    pub fn dissolve(&mut self, descriptor: c_int) -> Result<(), Error> {
        let socket = self.socket_mut(descriptor)?;
        let Role::Udp(udp) = &mut socket.role else {
            self.disconnect(descriptor);
            return Ok(());
        };
        udp.peer = None;
        self.release_chosen_address(descriptor);
        let socket = self.socket_mut(descriptor)?;
        if !socket.has_fixed_port {
            socket.local.set_port(0);
        }
        Ok(())
    }

    /// Resets the connections of a listener or a stream. The socket can then be used again.
    fn disconnect(&mut self, descriptor: c_int) {
        let Some(socket) = self.sockets.get_mut(&descriptor) else { return };
        let role = std::mem::replace(&mut socket.role, Role::UnusedTcp);
        socket.is_connecting = false;
        self.release_chosen_address(descriptor);
        self.close_connections(role, true);
        self.changed.push_back(descriptor);
    }

    /// Gives up the parts of a socket's address that the program has not fixed.
    fn release_chosen_address(&mut self, descriptor: c_int) {
        let Some(socket) = self.sockets.get_mut(&descriptor) else { return };
        if !socket.has_fixed_ip {
            socket.local.set_ip(unspecified(socket.options.is_v6));
        }
        if !socket.has_fixed_port {
            let port = socket.local.port();
            self.release_port(descriptor, port);
        }
    }

    /// Does the work of `getsockname`.
    ///
    /// # Errors
    ///
    /// Fails if the socket is not open.
    pub fn local_address(&self, descriptor: c_int) -> Result<SocketAddr, Error> {
        let socket = self.socket(descriptor)?;
        Ok(socket.in_family(socket.local))
    }

    /// Does the work of `getpeername`.
    ///
    /// # Errors
    ///
    /// Fails as on Linux.
    pub fn peer_address(&self, descriptor: c_int) -> Result<SocketAddr, Error> {
        let socket = self.socket(descriptor)?;
        let peer = match &socket.role {
            Role::Udp(udp) => udp.peer.ok_or(ENOTCONN)?,
            Role::Stream(id) if self.connections[id].connection.phase == Phase::Open => {
                self.connections[id].connection.route.to
            }
            _ => return Err(ENOTCONN.into()),
        };
        Ok(socket.in_family(peer))
    }

    /// Returns the connection of a socket, if it has one.
    #[must_use]
    pub fn link(&self, descriptor: c_int) -> Option<Link> {
        let Role::Stream(id) = self.sockets.get(&descriptor)?.role else { return None };
        Some(self.connections.get(&id)?.connection.link())
    }

    /// Does the work of `shutdown`.
    ///
    /// # Errors
    ///
    /// Fails as on Linux.
    pub fn shut_down(&mut self, descriptor: c_int, how: c_int) -> Result<(), Error> {
        let socket = self.socket_mut(descriptor)?;
        if !matches!(how, SHUT_RD | SHUT_WR | SHUT_RDWR) {
            return Err(EINVAL.into());
        }
        let ends_reading = how != SHUT_WR;
        let ends_writing = how != SHUT_RD;
        match &mut socket.role {
            Role::UnusedTcp => return Err(ENOTCONN.into()),
            Role::Listener(_) if ends_reading => self.disconnect(descriptor),
            Role::Listener(_) => {}
            &mut Role::Stream(id) => {
                socket.is_connecting = false;
                let result = self.with_connection(id, |connection, wire| {
                    connection.shut_down(ends_reading, ends_writing, wire)
                });
                result.ok_or(ENOTCONN)??;
            }
            Role::Udp(udp) => {
                // Linux does this even if it reports an error.
                udp.is_read_shut |= ends_reading;
                udp.is_write_shut |= ends_writing;
                let peer = udp.peer;
                self.changed.push_back(descriptor);
                peer.ok_or(ENOTCONN)?;
            }
        }
        Ok(())
    }

    /// Does the work of `close`. Does nothing if the socket is not open.
    pub fn close(&mut self, descriptor: c_int) {
        let Some(socket) = self.sockets.remove(&descriptor) else { return };
        self.release_port(descriptor, socket.local.port());
        self.close_connections(socket.role, socket.options.closes_abruptly());
    }

    fn close_connections(&mut self, role: Role, is_abrupt: bool) {
        match role {
            Role::Stream(id) => {
                self.with_connection(id, |connection, wire| connection.close(is_abrupt, wire));
            }
            Role::Listener(listener) => {
                for (id, _) in listener.queue {
                    self.with_connection(id, |connection, wire| connection.close(true, wire));
                }
            }
            Role::UnusedTcp | Role::Udp(_) => {}
        }
    }

    /// Returns the options of a socket, if it exists.
    #[must_use]
    pub fn options(&self, descriptor: c_int) -> Option<&Options> {
        Some(&self.sockets.get(&descriptor)?.options)
    }

    pub(crate) fn socket(&self, descriptor: c_int) -> Result<&Socket, Error> {
        self.sockets.get(&descriptor).ok_or(Error::Code(EBADF))
    }

    pub(crate) fn socket_mut(&mut self, descriptor: c_int) -> Result<&mut Socket, Error> {
        self.sockets.get_mut(&descriptor).ok_or(Error::Code(EBADF))
    }

    /// Takes descriptors from the middle of their range, so that other runs do not mistake them for their own.
    pub const fn use_unusual_descriptors(&mut self) {
        self.descriptor_offset = 1 << 17;
    }

    /// Returns a descriptor that differs from those of other nodes and of recent lives.
    fn free_descriptor(&mut self) -> Result<c_int, Error> {
        if self.sockets.len() >= MAX_SOCKETS {
            return Err(EMFILE.into());
        }
        loop {
            let Id(life, count) = self.new_id();
            let count = count.wrapping_add(self.descriptor_offset);
            let node = u32::from(self.hosts.own.0);
            let number = node << 23 | (life.0 % 32) << 18 | (count % (1 << 18));
            let descriptor = SIMULATED | number.cast_signed();
            if !self.sockets.contains_key(&descriptor) {
                return Ok(descriptor);
            }
        }
    }
}
