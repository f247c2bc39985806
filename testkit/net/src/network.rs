//! The sockets and connections of one node. This file handles time, packets, and the end of a process.

use crate::faults::Faults;
use crate::hosts::Hosts;
use crate::packet::{Cause, Chunk, Content, Id, Load, Packet, Route, Segment};
use crate::ports::first_port;
use crate::socket::{Protocol, Role, Socket};
use crate::tcp::{Connection, Phase};
use interregnum_core::{Activity, Life, LocalTime, NodeId, Span};
use libc::c_int;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddr};

/// Simulated descriptors have this bit, which no real one has. Below it come the node, its life and a count.
pub const SIMULATED: c_int = 1 << 30;
/// A packet to the own node takes this time, so that two tasks that talk forever let time pass.
const LOOPBACK_DELAY: Span = Span::micros(50);
/// The time for which the end that has closed first keeps its port.
const TIME_WAIT: Span = Span::secs(60);

/// Returns the earlier of two times, where `None` is never.
#[inline]
#[must_use]
pub fn earlier(one: Option<LocalTime>, other: Option<LocalTime>) -> Option<LocalTime> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.min(other)),
        _ => one.or(other),
    }
}

/// The sockets and connections of one node, from a start of its computer to the next power failure.
///
/// Each call of a program fails with `EBADF` if its descriptor is not open in this life of this node.
#[derive(Clone)]
pub struct Network {
    /// The names and addresses of all nodes.
    pub hosts: Hosts,
    /// The life of the latest process.
    pub life: Life,
    pub(crate) wire: Wire,
    pub(crate) sockets: BTreeMap<c_int, Socket>,
    /// The sockets that hold each port, the oldest first.
    pub(crate) bound: BTreeMap<u16, Vec<c_int>>,
    /// The ports that connections hold.
    pub(crate) connected: BTreeSet<(u16, Id)>,
    pub(crate) connections: BTreeMap<Id, Tracked>,
    /// The connection that each end on another node has asked for.
    accepted: BTreeMap<(NodeId, Id), Id>,
    timers: BTreeSet<(LocalTime, Id)>,
    /// The ends of TIME_WAIT. They need no timer, because nothing is sent then.
    time_waits: VecDeque<(LocalTime, Id)>,
    loopback: VecDeque<(LocalTime, Packet)>,
    /// The sockets that have had an edge, in the sense of `EPOLLET`.
    pub(crate) changed: VecDeque<c_int>,
    pub(crate) faults: Faults,
    id_count: u32,
    /// It is added to the count in each descriptor.
    pub(crate) descriptor_offset: u32,
    pub(crate) latest_port: u16,
}

/// The time, and the output that the owner of the network has not taken yet.
#[derive(Clone, Default)]
pub(crate) struct Wire {
    pub(crate) now: LocalTime,
    pub(crate) notes: Vec<String>,
    pub(crate) outbox: Vec<(NodeId, Packet)>,
    pub(crate) tells_activities: bool,
    activities: Vec<Activity>,
}

impl Wire {
    pub(crate) fn tell(&mut self, activity: impl FnOnce() -> Activity) {
        if self.tells_activities {
            self.activities.push(activity());
        }
    }
}

#[derive(Clone)]
pub(crate) struct Tracked {
    pub(crate) connection: Connection,
    /// Its socket, or its listener until it is accepted.
    pub(crate) descriptor: c_int,
    /// Its entry in `timers`, which may be earlier than it needs to be.
    timer: Option<LocalTime>,
}

impl Network {
    /// Returns the network of a computer that has just started.
    #[must_use]
    pub fn new(hosts: Hosts, life: Life) -> Self {
        Self {
            latest_port: first_port(hosts.own, life),
            hosts,
            life,
            wire: Wire::default(),
            sockets: BTreeMap::new(),
            bound: BTreeMap::new(),
            connected: BTreeSet::new(),
            connections: BTreeMap::new(),
            accepted: BTreeMap::new(),
            timers: BTreeSet::new(),
            time_waits: VecDeque::new(),
            loopback: VecDeque::new(),
            changed: VecDeque::new(),
            faults: Faults::default(),
            id_count: 0,
            descriptor_offset: 0,
        }
    }

    /// Returns a name that this node has never used.
    pub const fn new_id(&mut self) -> Id {
        self.id_count += 1;
        Id(self.life, self.id_count)
    }

    /// Returns the time that was set last.
    #[must_use]
    pub const fn now(&self) -> LocalTime {
        self.wire.now
    }

    /// Sets the time of the following calls and packets. It must never go back.
    pub fn set_time(&mut self, now: LocalTime) {
        self.wire.now = now;
        while let Some((_, id)) = self.time_waits.pop_front_if(|(end, _)| *end <= now) {
            self.with_connection(id, |connection, _| connection.phase = Phase::Over);
        }
    }

    /// Returns the time at which [`Self::on_timer`] must be called. It may have passed. Call [`Self::take_packets`] first.
    #[must_use]
    pub fn next_timer(&self) -> Option<LocalTime> {
        let connection = self.timers.first().map(|(at, _)| *at);
        let loopback = self.loopback.front().map(|(at, _)| *at);
        earlier(earlier(connection, loopback), self.faults.retry_at)
    }

    /// Delivers the packets to the own node that are due, and handles the timeouts of TCP.
    pub fn on_timer(&mut self) {
        self.wake_retrying_listeners();
        let now = self.wire.now;
        while let Some((_, packet)) = self.loopback.pop_front_if(|(at, _)| *at <= now) {
            self.receive_packet(self.hosts.own, &packet);
            // The receiver gets a turn before the next datagram, so that a burst overflows only the buffer of a slow one.
            if matches!(packet.content, Content::Udp(_)) {
                break;
            }
        }
        while let Some(&(at, id)) = self.timers.first()
            && at <= now
        {
            self.timers.pop_first();
            if let Some(tracked) = self.connections.get_mut(&id) {
                tracked.timer = None;
            }
            self.with_connection(id, Connection::on_timer);
        }
    }

    /// Delivers the next packet to the own node at once if it belongs to TCP, as Linux does within the call that has sent it.
    /// Returns false if there is no such packet. This is for an owner in which calls take time.
    pub fn hasten_own_segment(&mut self) -> bool {
        let next = self.loopback.pop_front_if(|(_, it)| matches!(it.content, Content::Tcp(_)));
        let Some((_, packet)) = next else { return false };
        self.receive_packet(self.hosts.own, &packet);
        true
    }

    /// Returns true if there are packets, notes or activities to take.
    #[must_use]
    pub const fn has_output(&self) -> bool {
        !self.wire.outbox.is_empty()
            || !self.wire.notes.is_empty()
            || !self.wire.activities.is_empty()
    }

    /// Takes the packets for other nodes, each with its receiver. Those for the own node begin their way.
    pub fn take_packets(&mut self) -> impl Iterator<Item = (NodeId, Packet)> {
        self.drop_packets_of_old_addresses();
        let own = self.hosts.own;
        let arrival = self.wire.now.after(LOOPBACK_DELAY);
        for (_, packet) in self.wire.outbox.extract_if(.., |(to, _)| *to == own) {
            self.loopback.push_back((arrival, packet));
        }
        self.wire.outbox.drain(..)
    }

    /// Takes the sentences that explain what no packet shows, for the steps of a failure.
    pub fn take_notes(&mut self) -> impl Iterator<Item = String> {
        self.wire.notes.drain(..)
    }

    /// Takes what the program has done with its sockets, if the latest preview has asked for that. These activities come before
    /// the packets of the same call.
    pub fn take_activities(&mut self) -> impl Iterator<Item = Activity> {
        self.wire.activities.drain(..)
    }

    /// Handles a packet from a node.
    pub fn receive_packet(&mut self, from: NodeId, packet: &Packet) {
        if self.misses_address(packet) {
            return;
        }
        let is_taken = match &packet.content {
            Content::Tcp(segment) => self.receive_segment(from, packet.route, segment),
            Content::Udp(datagram) => self.receive_datagram(packet.route, datagram),
            Content::Unreachable => self.receive_unreachable(packet.route),
        };
        if !is_taken && let Some(refusal) = packet.refusal() {
            self.wire.outbox.push((from, refusal));
        }
    }

    /// Takes back a packet that never left, because the process crashed before it got that far. The write that has made the
    /// packet is undone, and so are all later ones on that connection. Call [`Self::end_process`] afterwards.
    pub(crate) fn take_back(&mut self, to: NodeId, packet: &Packet) {
        match &packet.content {
            Content::Tcp(Segment::Data {
                from,
                load:
                    Load::Buffered(position) | Load::Chunk(Chunk { cause: Cause::Write(position), .. }),
                ..
            }) => {
                self.with_connection(*from, |it, wire| it.undo_writes(*position, wire));
            }
            // Nothing repeats a reset, and the connection is gone.
            Content::Tcp(Segment::Reset { .. }) => self.wire.outbox.push((to, packet.clone())),
            _ => {}
        }
    }

    /// Returns true if a reader of the trace wants to know what the program does.
    #[must_use]
    pub const fn tells_activities(&self) -> bool {
        self.wire.tells_activities
    }

    /// Closes all sockets, as the kernel does when a process ends. Their connections go on until they have ended, too.
    pub fn end_process(&mut self) {
        self.wire.tells_activities = false;
        self.wire.activities.clear();
        while let Some((&descriptor, _)) = self.sockets.first_key_value() {
            self.close(descriptor);
        }
        self.changed.clear();
        self.faults = Faults::default();
    }

    /// Hands the network to the next process of the node, after [`Self::end_process`].
    pub(crate) fn begin_life(&mut self, hosts: Hosts, life: Life) {
        self.latest_port = first_port(hosts.own, life);
        self.hosts = hosts;
        self.life = life;
        self.id_count = 0;
    }

    /// Returns false if no connection or listener takes the segment.
    fn receive_segment(&mut self, node: NodeId, route: Route, segment: &Segment) -> bool {
        let id = match *segment {
            Segment::Accept { to, .. } | Segment::Data { to, .. } | Segment::Reset { to, .. } => to,
            Segment::Open { from, limit } => match self.accepted.get(&(node, from)) {
                Some(id) => *id,
                None => return self.receive_open(node, route, from, limit),
            },
        };
        self.with_connection(id, |connection, wire| connection.receive(segment, wire)) == Some(true)
    }

    fn receive_open(&mut self, node: NodeId, route: Route, peer: Id, limit: u64) -> bool {
        let Some(descriptor) = self.receiver(Protocol::Tcp, route) else {
            let local = SocketAddr::from((Ipv4Addr::LOCALHOST, route.to.port()));
            if self.receiver(Protocol::Tcp, Route { to: local, ..route }).is_some() {
                self.wire
                    .notes
                    .push(format!("it listens only at {local}, which other nodes cannot reach"));
            }
            return false;
        };
        if let Role::Listener(listener) = &self.sockets[&descriptor].role
            && listener.queue.len() > listener.backlog
        {
            // As on Linux, the other end gets no answer, and asks again.
            return true;
        }
        let id = self.add_connection(descriptor, node, route.reversed());
        self.accepted.insert((node, peer), id);
        self.with_connection(id, |connection, wire| connection.accept(peer, limit, wire));
        true
    }

    pub(crate) fn add_connection(&mut self, descriptor: c_int, node: NodeId, route: Route) -> Id {
        let id = self.new_id();
        let options = &self.sockets[&descriptor].options;
        let connection = Connection::new(id, node, route, options, &self.wire);
        self.connections.insert(id, Tracked { connection, descriptor, timer: None });
        self.connected.insert((route.from.port(), id));
        id
    }

    /// Changes a connection, and updates everything that refers to it.
    pub(crate) fn with_connection<T>(
        &mut self,
        id: Id,
        change: impl FnOnce(&mut Connection, &mut Wire) -> T,
    ) -> Option<T> {
        let connection = &mut self.connections.get_mut(&id)?.connection;
        let before = connection.phase;
        let result = change(connection, &mut self.wire);
        if connection.phase != before {
            self.on_new_phase(id, before);
        }
        self.track(id);
        Some(result)
    }

    fn on_new_phase(&mut self, id: Id, before: Phase) {
        let Some(Tracked { connection, descriptor, .. }) = self.connections.get_mut(&id) else {
            return;
        };
        if before == Phase::Accepting {
            match self.sockets.get_mut(descriptor) {
                Some(Socket { role: Role::Listener(listener), options, .. })
                    if connection.phase == Phase::Open =>
                {
                    connection.configure(options, &self.wire);
                    listener.queue.push_back((id, options.clone()));
                }
                _ => connection.close(true, &mut self.wire),
            }
        }
        if connection.phase == Phase::TimeWait {
            self.time_waits.push_back((self.wire.now.after(TIME_WAIT), id));
        }
        if connection.phase == Phase::Over {
            self.connected.remove(&(connection.route.from.port(), id));
        }
        if let Some(error) = connection.error
            && !connection.is_orphan
        {
            self.wire.tell(|| {
                let error = std::io::Error::from_raw_os_error(error).kind().to_string();
                Activity::Loses { link: connection.link(), error }
            });
        }
    }

    /// Passes on the news of a connection and sets its timer, or forgets it if nothing needs it any more.
    fn track(&mut self, id: Id) {
        let Some(Tracked { connection, descriptor, timer }) = self.connections.get_mut(&id) else {
            return;
        };
        if std::mem::take(&mut connection.has_news) && !connection.is_orphan {
            self.changed.push_back(*descriptor);
        }
        let next = match connection.next_timer() {
            None if connection.has_ended() => None,
            wanted => earlier(wanted, *timer),
        };
        if next != *timer {
            if let Some(at) = *timer {
                self.timers.remove(&(at, id));
            }
            if let Some(at) = next {
                self.timers.insert((at, id));
            }
            *timer = next;
        }
        if connection.is_orphan && connection.phase == Phase::Over {
            if let Some(peer) = connection.peer {
                self.accepted.remove(&(connection.node, peer));
            }
            self.connections.remove(&id);
        }
    }
}
