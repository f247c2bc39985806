//! The sockets of one life of a node, as a pure state machine. This file handles packets and time, and `calls` the program.

mod calls;
pub(crate) mod hosts;
pub(crate) mod packet;
pub(crate) mod socket;
mod tcp;

use hosts::{Hosts, source};
use interregnum_core::{Life, LocalTime, NodeId, Span};
use libc::c_int;
use packet::{Content, Id, Ports, Segment};
use socket::{Role, Socket};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use tcp::{Connection, Phase, Wire};

/// Simulated descriptors have this bit, which no real one has. Below it come the node, its life and a count.
pub(crate) const SIMULATED: c_int = 1 << 30;
/// A packet to the own node takes this time, so that two tasks that talk forever let time pass.
const LOOPBACK_DELAY: Span = Span::micros(50);
const MAX_DATAGRAMS: usize = 256;

pub(crate) enum Error {
    /// A value of `errno`.
    Code(c_int),
    /// The simulation cannot do this. The text continues the name of the node, and gives the remedy.
    Unsupported(String),
}

impl From<c_int> for Error {
    fn from(code: c_int) -> Self {
        Self::Code(code)
    }
}

impl From<String> for Error {
    fn from(text: String) -> Self {
        Self::Unsupported(text)
    }
}

#[inline]
pub(crate) fn earlier(one: Option<LocalTime>, other: Option<LocalTime>) -> Option<LocalTime> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.min(other)),
        _ => one.or(other),
    }
}

struct Tracked {
    connection: Connection,
    /// Its socket, or its listener until it is accepted.
    descriptor: c_int,
    /// Its entry in `timers`, which may be earlier than it needs to be.
    timer: Option<LocalTime>,
}

pub(crate) struct Network {
    pub(crate) hosts: Hosts,
    pub(crate) life: Life,
    pub(crate) wire: Wire,
    sockets: BTreeMap<c_int, Socket>,
    /// Ports and their sockets.
    bound: BTreeSet<(u16, c_int)>,
    connections: BTreeMap<Id, Tracked>,
    /// The connection that each end on another node has asked for.
    accepted: BTreeMap<(NodeId, Id), Id>,
    timers: BTreeSet<(LocalTime, Id)>,
    loopback: VecDeque<(LocalTime, Content)>,
    /// The sockets that `epoll_wait` reports next. Like tokio, it knows only edges.
    changed: VecDeque<c_int>,
    id_count: u32,
    port_count: u16,
}

impl Network {
    pub(crate) fn new(hosts: Hosts, life: Life) -> Self {
        Self {
            // Connections of different nodes and lives are easier to tell apart if their ports differ.
            port_count: u16::from(hosts.own.0 % 20) * 1000
                + u16::try_from(life.0 % 10).unwrap_or(0) * 100,
            hosts,
            life,
            wire: Wire::default(),
            sockets: BTreeMap::new(),
            bound: BTreeSet::new(),
            connections: BTreeMap::new(),
            accepted: BTreeMap::new(),
            timers: BTreeSet::new(),
            loopback: VecDeque::new(),
            changed: VecDeque::new(),
            id_count: 0,
        }
    }

    pub(crate) const fn new_id(&mut self) -> Id {
        self.id_count += 1;
        Id(self.life, self.id_count)
    }

    pub(crate) fn has_news(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Takes the packets for other nodes.
    pub(crate) fn send_packets(&mut self, mut send: impl FnMut(NodeId, Content)) {
        for (to, content) in self.wire.outbox.drain(..) {
            match to == self.hosts.own {
                true => self.loopback.push_back((self.wire.now.after(LOOPBACK_DELAY), content)),
                false => send(to, content),
            }
        }
    }

    pub(crate) fn next_timer(&self) -> Option<LocalTime> {
        earlier(self.timers.first().map(|it| it.0), self.loopback.front().map(|it| it.0))
    }

    pub(crate) fn on_timer(&mut self) {
        let now = self.wire.now;
        while let Some((_, content)) = self.loopback.pop_front_if(|(at, _)| *at <= now) {
            self.receive(self.hosts.own, &content);
        }
        while let Some(&(_, id)) = self.timers.first().filter(|(at, _)| *at <= now) {
            self.timers.pop_first();
            self.connections.entry(id).and_modify(|tracked| tracked.timer = None);
            self.with_connection(id, Connection::on_timer);
        }
    }

    /// Changes a connection, and updates everything that refers to it.
    fn with_connection<T>(
        &mut self,
        id: Id,
        change: impl FnOnce(&mut Connection, &mut Wire) -> T,
    ) -> Option<T> {
        let Tracked { connection, descriptor, timer } = self.connections.get_mut(&id)?;
        let (before, result) = (connection.phase, change(connection, &mut self.wire));
        if before == Phase::Accepting && connection.phase != before {
            match self.sockets.get_mut(descriptor).map(|socket| &mut socket.role) {
                Some(Role::Listener { queue, .. }) if connection.phase == Phase::Open => {
                    queue.push_back(id)
                }
                _ => connection.close(true, &mut self.wire),
            }
        }
        if std::mem::take(&mut connection.has_news) && !connection.is_orphan {
            self.changed.push_back(*descriptor);
            if let Some(error) = connection.error.filter(|_| before != Phase::Over) {
                let (ports, error) =
                    (connection.ports(), std::io::Error::from_raw_os_error(error).kind());
                self.wire.notes.push(format!(
                    "its connection {ports:?} with {} fails: {error}",
                    connection.node
                ));
            }
        }
        if let Some(at) = connection.next_timer().filter(|at| timer.is_none_or(|known| *at < known))
        {
            timer.replace(at).map(|known| self.timers.remove(&(known, id)));
            self.timers.insert((at, id));
        }
        if connection.is_orphan && connection.phase == Phase::Over {
            timer.map(|known| self.timers.remove(&(known, id)));
            connection.peer.map(|peer| self.accepted.remove(&(connection.node, peer)));
            self.connections.remove(&id);
        }
        Some(result)
    }

    fn add_connection(
        &mut self,
        descriptor: c_int,
        node: NodeId,
        peer: Option<Id>,
        addresses: [SocketAddr; 2],
    ) -> Id {
        let (id, timeouts) = (self.new_id(), self.sockets[&descriptor].timeouts());
        let connection = Connection::new(id, node, peer, addresses, &mut self.wire);
        self.connections.insert(id, Tracked { connection, descriptor, timer: None });
        self.with_connection(id, |connection, _| connection.timeouts = timeouts);
        id
    }

    fn bound_to(&self, port: u16) -> impl Iterator<Item = (c_int, &Socket)> {
        self.bound.range((port, 0)..=(port, c_int::MAX)).map(|(_, it)| (*it, &self.sockets[it]))
    }

    pub(crate) fn receive(&mut self, node: NodeId, content: &Content) {
        let is_taken = match content {
            Content::Tcp(ports, segment) => self.receive_segment(node, *ports, segment),
            Content::Udp { ports, to, bytes } => {
                let from = SocketAddr::new(source(node, *to), ports.from);
                let socket = self.udp_socket(ports.to, |socket, peer| {
                    socket.covers(*to) && peer.is_none_or(|it| it == from)
                });
                socket
                    .map(|udp| {
                        udp.queue.extend(
                            (udp.queue.len() < MAX_DATAGRAMS).then(|| (from, bytes.clone())),
                        )
                    })
                    .is_some()
            }
            Content::Unreachable(ports) => {
                let socket = self
                    .udp_socket(ports.to, |_, peer| peer.is_some_and(|it| it.port() == ports.from));
                socket.map(|udp| udp.error = Some(libc::ECONNREFUSED)).is_some()
            }
            Content::Exited(life) => {
                let is_lost = |it: &Connection| {
                    it.node == node
                        && it.phase != Phase::Over
                        && it.peer.is_some_and(|peer| peer.0 == *life)
                };
                let lost = self.connections.iter().filter(|(_, it)| is_lost(&it.connection));
                for id in Vec::from_iter(lost.map(|(id, _)| *id)) {
                    self.with_connection(id, |connection, _| connection.fail(libc::ECONNRESET));
                }
                true
            }
            _ => true,
        };
        if !is_taken {
            self.wire.outbox.extend(content.refusal().map(|refusal| (node, refusal)));
        }
    }

    /// Finds the socket for a datagram, and lets `epoll_wait` report it.
    fn udp_socket(
        &mut self,
        port: u16,
        fits: impl Fn(&Socket, Option<SocketAddr>) -> bool,
    ) -> Option<&mut socket::Datagrams> {
        let (descriptor, _) = self
            .bound_to(port)
            .find(|(_, it)| matches!(&it.role, Role::Udp(udp) if fits(it, udp.peer)))?;
        self.changed.push_back(descriptor);
        if let Role::Udp(udp) = &mut self.sockets.get_mut(&descriptor)?.role {
            Some(udp)
        } else {
            None
        }
    }

    fn receive_segment(&mut self, node: NodeId, ports: Ports, segment: &Segment) -> bool {
        let id = match *segment {
            Segment::Accept { to, .. } | Segment::Data { to, .. } | Segment::Reset { to, .. } => to,
            Segment::Open { from, .. } if self.accepted.contains_key(&(node, from)) => {
                self.accepted[&(node, from)]
            }
            Segment::Open { from, ip } => {
                let listener =
                    self.bound_to(ports.to).find_map(|(descriptor, socket)| match &socket.role {
                        Role::Listener { queue, backlog } if socket.covers(ip) => {
                            Some((descriptor, queue.len() <= *backlog))
                        }
                        _ => None,
                    });
                if let Some((descriptor, true)) = listener {
                    let addresses = [(ip, ports.to).into(), (source(node, ip), ports.from).into()];
                    let id = self.add_connection(descriptor, node, Some(from), addresses);
                    self.accepted.insert((node, from), id);
                }
                return listener.is_some();
            }
        };
        self.with_connection(id, |connection, wire| connection.receive(segment, wire)) == Some(true)
    }
}
