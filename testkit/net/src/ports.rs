//! The addresses of sockets: which socket holds a port, which one gets a packet, and from where a socket sends.

use crate::packet::{Id, Route};
use crate::socket::{Claim, Protocol, Role, Socket};
use crate::tcp::{Connection, Phase};
use crate::{Error, Network};
use interregnum_core::{Life, NodeId};
use libc::{EADDRINUSE, EADDRNOTAVAIL, EAFNOSUPPORT, EINVAL, ENETUNREACH, c_int};
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;

/// The default of `ip_local_port_range`.
const FREE_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// Returns the port after which a life looks for free ones. Connections of different nodes and lives are easier to tell apart if
/// their ports differ.
pub(crate) fn first_port(node: NodeId, life: Life) -> u16 {
    40_000 + u16::from(node.0 % 20) * 1000 + u16::try_from(life.0 % 10).unwrap_or(0) * 100
}

impl Network {
    /// Does the work of `bind`.
    ///
    /// # Errors
    ///
    /// Fails as on Linux.
    pub fn bind(&mut self, descriptor: c_int, address: SocketAddr) -> Result<(), Error> {
        let socket = self.socket(descriptor)?;
        if address.is_ipv6() != socket.options.is_v6 {
            return Err(if address.is_ipv6() { EAFNOSUPPORT } else { EINVAL }.into());
        }
        let ip = address.ip().to_canonical();
        let claim = Claim::new(ip, &socket.options);
        if !self.hosts.is_own_address(ip) {
            return Err(EADDRNOTAVAIL.into());
        }
        let lacks_family = socket.options.is_v6 && ip.is_ipv4() && !claim.is_dual;
        if lacks_family || self.has_port(descriptor) {
            return Err(EINVAL.into());
        }
        let protocol = socket.options.protocol;
        let port = match address.port() {
            0 => self.free_port(protocol, None).ok_or(EADDRINUSE)?,
            port if self.is_taken(descriptor, port, &claim) => return Err(EADDRINUSE.into()),
            port => port,
        };
        let socket = self.socket_mut(descriptor)?;
        socket.local = SocketAddr::new(ip, port);
        socket.has_fixed_ip = !ip.is_unspecified();
        socket.has_fixed_port = address.port() != 0;
        self.bound.entry(port).or_default().push(descriptor);
        Ok(())
    }

    /// Returns true if the socket or its connection holds a port.
    pub(crate) fn has_port(&self, descriptor: c_int) -> bool {
        let Some(socket) = self.sockets.get(&descriptor) else { return false };
        matches!(socket.role, Role::Stream(_))
            || self.bound.get(&socket.local.port()).is_some_and(|all| all.contains(&descriptor))
    }

    /// Binds a socket to a free port, unless it has one.
    pub(crate) fn ensure_port(&mut self, descriptor: c_int) -> Result<(), Error> {
        if self.has_port(descriptor) {
            return Ok(());
        }
        let protocol = self.socket(descriptor)?.options.protocol;
        let port = self.free_port(protocol, None).ok_or(EADDRINUSE)?;
        self.socket_mut(descriptor)?.local.set_port(port);
        self.bound.entry(port).or_default().push(descriptor);
        Ok(())
    }

    pub(crate) fn release_port(&mut self, descriptor: c_int, port: u16) {
        let Some(holders) = self.bound.get_mut(&port) else { return };
        holders.retain(|holder| *holder != descriptor);
        if holders.is_empty() {
            self.bound.remove(&port);
        }
    }

    /// Returns the sockets that are bound to a port, the oldest first.
    fn sockets_at(&self, protocol: Protocol, port: u16) -> impl Iterator<Item = (c_int, &Socket)> {
        let descriptors = self.bound.get(&port).into_iter().flatten();
        let sockets = descriptors.map(|descriptor| (*descriptor, &self.sockets[descriptor]));
        sockets.filter(move |(_, socket)| socket.options.protocol == protocol)
    }

    fn connections_at(&self, port: u16) -> impl Iterator<Item = &Connection> {
        let all = (port, Id(Life(0), 0))..=(port, Id(Life(u32::MAX), u32::MAX));
        self.connected.range(all).map(|(_, id)| &self.connections[id].connection)
    }

    /// Returns true if another socket or a connection keeps this socket from the port.
    pub(crate) fn is_taken(&self, descriptor: c_int, port: u16, claim: &Claim) -> bool {
        let protocol = self.sockets[&descriptor].options.protocol;
        for (other, socket) in self.sockets_at(protocol, port) {
            let is_listening = matches!(socket.role, Role::Listener(_));
            if other != descriptor && claim.conflicts_with(&socket.claim(), is_listening) {
                return true;
            }
        }
        protocol == Protocol::Tcp
            && self.connections_at(port).any(|it| claim.conflicts_with(&it.claim, false))
    }

    /// Returns true if a connection that has not ended has these addresses.
    pub(crate) fn is_route_taken(&self, route: Route) -> bool {
        let mut connections = self.connections_at(route.from.port());
        connections.any(|it| it.route == route && it.phase != Phase::TimeWait)
    }

    /// Returns the next port that is free. A connection to `peer` can share its port with those to other peers. On loopback it
    /// can also take the place of one in TIME_WAIT, as with the default of `tcp_tw_reuse`.
    pub(crate) fn free_port(
        &mut self,
        protocol: Protocol,
        peer: Option<SocketAddr>,
    ) -> Option<u16> {
        let is_in_the_way = |connection: &Connection| {
            let Some(peer) = peer else { return protocol == Protocol::Tcp };
            let is_reusable = connection.phase == Phase::TimeWait && peer.ip().is_loopback();
            connection.route.to == peer && !is_reusable
        };
        let later = self.latest_port + 1..=*FREE_PORTS.end();
        let port = later.chain(*FREE_PORTS.start()..=self.latest_port).find(|port| {
            self.sockets_at(protocol, *port).next().is_none()
                && !self.connections_at(*port).any(is_in_the_way)
        })?;
        self.latest_port = port;
        Some(port)
    }

    /// Returns the node that has the address `to`, and the route there. `from` replaces the address of the socket.
    pub(crate) fn route(
        &self,
        socket: &Socket,
        from: Option<IpAddr>,
        to: SocketAddr,
    ) -> Result<(NodeId, Route), Error> {
        let options = &socket.options;
        if to.is_ipv6() && !options.is_v6 {
            return Err(EAFNOSUPPORT.into());
        }
        if to.is_ipv4() && options.is_v6 && options.protocol == Protocol::Tcp {
            return Err(EINVAL.into());
        }
        let mut to = SocketAddr::new(to.ip().to_canonical(), to.port());
        let node = self.hosts.node_at(to.ip())?;
        let mut from = from.unwrap_or(socket.local.ip());
        let claim = Claim { ip: from, ..socket.claim() };
        if from.is_unspecified() {
            from = self.hosts.source(to.ip());
        }
        if !claim.covers(from) || from.is_ipv4() != to.is_ipv4() {
            return Err(ENETUNREACH.into());
        }
        if from.is_loopback() && node != self.hosts.own {
            return Err(EINVAL.into());
        }
        if to.ip().is_unspecified() {
            to.set_ip(from);
        }
        Ok((node, Route { from: SocketAddr::new(from, socket.local.port()), to }))
    }

    /// Returns the listener or the socket of UDP that gets a packet. As on Linux, the socket that fits most closely wins, and then
    /// the newest. Among those with `SO_REUSEPORT`, the sender's port decides.
    pub(crate) fn receiver(&self, protocol: Protocol, route: Route) -> Option<c_int> {
        let mut fitting = Vec::new();
        for (descriptor, socket) in self.sockets_at(protocol, route.to.port()) {
            let peer = match &socket.role {
                Role::Listener(_) => None,
                Role::Udp(udp) => udp.peer,
                Role::UnusedTcp | Role::Stream(_) => continue,
            };
            let claim = socket.claim();
            if claim.covers(route.to.ip()) && peer.is_none_or(|peer| peer == route.from) {
                let fit = (!claim.ip.is_unspecified(), peer.is_some(), !socket.options.is_v6);
                fitting.push((fit, descriptor, claim.reuses_port));
            }
        }
        let (best_fit, newest, reuses_port) = *fitting.iter().max_by_key(|(fit, ..)| *fit)?;
        if !reuses_port {
            return Some(newest);
        }
        fitting.retain(|(fit, _, reuses_port)| *fit == best_fit && *reuses_port);
        let (_, descriptor, _) = fitting[usize::from(route.from.port()) % fitting.len()];
        Some(descriptor)
    }
}
