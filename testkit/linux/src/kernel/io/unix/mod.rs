//! Unix sockets. This file has their state, `connections` their names and peers, and `parcels` their data.

mod connections;
mod parcels;

use super::readiness::ALL_EVENTS;
use super::sockets::encode_family;
use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::Outcome;
use crate::kernel::tasks::{Owner, Pid};
use interregnum_net::{Error, OptionName, Options, Protocol};
use libc::*;
use nix::errno::Errno;
use parcels::Parcel;
use std::collections::{BTreeSet, VecDeque};

/// The key by which `connect` finds a socket.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum UnixName {
    Inode(u64),
    /// Each kind of socket has abstract names of its own.
    Abstract(c_int, Vec<u8>),
}

pub(in crate::kernel) struct UnixSocket {
    /// `SOCK_STREAM`, `SOCK_DGRAM` or `SOCK_SEQPACKET`.
    pub(super) kind: c_int,
    pub(super) options: Options,
    /// The bytes of `sun_path` that `getsockname` reports.
    path: Vec<u8>,
    name: Option<UnixName>,
    /// The process that has opened the socket, or has called `listen`.
    owner: Pid,
    /// The process that `F_SETOWN` has named.
    pub(super) signal_receiver: Option<Pid>,
    peer: Option<Peer>,
    listener: Option<Listener>,
    parcels: VecDeque<Parcel>,
    unread_bytes: usize,
    /// The sockets that have found no room in `parcels` or in the queue of the listener.
    blocked_senders: BTreeSet<ObjectId>,
    is_read_shut: bool,
    is_write_shut: bool,
    /// The next call reports this once.
    error: Option<Errno>,
}

/// The facts about the other end, which outlast it.
struct Peer {
    id: ObjectId,
    path: Vec<u8>,
    process: Pid,
}

#[derive(Default)]
struct Listener {
    /// References to the sockets that `accept` has not taken yet.
    queue: VecDeque<ObjectId>,
    backlog: usize,
}

impl UnixSocket {
    fn new(kind: c_int, owner: Pid) -> Self {
        Self {
            kind,
            // At the level of sockets, the defaults are those of UDP.
            options: Options::new(Protocol::Udp, false),
            path: Vec::new(),
            name: None,
            owner,
            signal_receiver: None,
            peer: None,
            listener: None,
            parcels: VecDeque::new(),
            unread_bytes: 0,
            blocked_senders: BTreeSet::new(),
            is_read_shut: false,
            is_write_shut: false,
            error: None,
        }
    }

    pub(super) const fn is_listening(&self) -> bool {
        self.listener.is_some()
    }

    pub(super) fn local_address(&self) -> Vec<u8> {
        encode_path(&self.path)
    }

    pub(super) fn peer_address(&self) -> Outcome<Vec<u8>> {
        Ok(encode_path(&self.peer.as_ref().ok_or(Errno::ENOTCONN)?.path))
    }

    /// Returns the process that `SO_PEERCRED` describes.
    pub(super) fn peer_process(&self) -> Option<Pid> {
        let own = self.listener.as_ref().map(|_| self.owner);
        self.peer.as_ref().map(|peer| peer.process).or(own)
    }

    pub(super) fn option(&mut self, name: OptionName) -> Result<Vec<u8>, Error> {
        let number = match name.1 {
            SO_DOMAIN => AF_UNIX,
            SO_TYPE => self.kind,
            SO_PROTOCOL => 0,
            SO_ERROR => self.error.take().map_or(0, |error| error as c_int),
            SO_ACCEPTCONN => self.listener.is_some().into(),
            _ => return self.options.value(name),
        };
        Ok(number.to_ne_bytes().to_vec())
    }

    const fn has_connections(&self) -> bool {
        self.kind != SOCK_DGRAM
    }

    fn as_peer(&self, id: ObjectId) -> Peer {
        Peer { id, path: self.path.clone(), process: self.owner }
    }
}

/// Returns a `sockaddr_un` without its unused end.
fn encode_path(path: &[u8]) -> Vec<u8> {
    [&encode_family(AF_UNIX), path].concat()
}

impl Kernel {
    /// Returns a `ucred`.
    pub(super) fn encode_credentials(&self, process: Option<Pid>) -> Vec<u8> {
        let Some(process) = process else {
            return bytemuck::bytes_of(&[0, u32::MAX, u32::MAX]).to_vec();
        };
        let Owner { user, group } = self.owner_of(process);
        bytemuck::bytes_of(&[process.0.cast_unsigned(), user, group]).to_vec()
    }

    pub(super) fn create_unix_socket(
        &mut self,
        process: Pid,
        kind: c_int,
        protocol: c_int,
        flags: c_int,
    ) -> Outcome<ObjectId> {
        if !matches!(protocol, 0 | PF_UNIX) {
            return Err(Errno::EPROTONOSUPPORT.into());
        }
        let kind = match kind {
            SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET => kind,
            SOCK_RAW => SOCK_DGRAM,
            _ => return Err(Errno::ESOCKTNOSUPPORT.into()),
        };
        Ok(self.create_object(Object::Unix(UnixSocket::new(kind, process)), O_RDWR | flags))
    }

    fn unix(&self, id: ObjectId) -> &UnixSocket {
        match self.object(id) {
            Object::Unix(socket) => socket,
            _ => unreachable!("the caller has checked the kind of the object"),
        }
    }

    fn unix_mut(&mut self, id: ObjectId) -> &mut UnixSocket {
        match self.object_mut(id) {
            Object::Unix(socket) => socket,
            _ => unreachable!("the caller has checked the kind of the object"),
        }
    }

    fn open_peer(&self, socket: &UnixSocket) -> Option<ObjectId> {
        let id = socket.peer.as_ref()?.id;
        if self.objects.is_open(id) { Some(id) } else { None }
    }

    pub(super) fn readiness_of_unix_socket(&mut self, id: ObjectId) -> c_int {
        let socket = self.unix(id);
        let mut events = 0;
        if !socket.parcels.is_empty() {
            events |= EPOLLIN;
        }
        if socket.is_read_shut {
            events |= EPOLLIN | EPOLLRDHUP;
        }
        if socket.is_read_shut && socket.is_write_shut {
            events |= EPOLLHUP;
        }
        if socket.error.is_some() {
            events |= EPOLLERR;
        }
        if let Some(listener) = &socket.listener {
            return if listener.queue.is_empty() { events } else { events | EPOLLIN };
        }
        if socket.has_connections() && socket.peer.is_none() {
            events |= EPOLLHUP;
        }
        if self.open_peer(socket).is_none_or(|peer| self.require_room_at(id, peer).is_ok()) {
            events |= EPOLLOUT;
        }
        events
    }

    fn wake_senders(&mut self, senders: BTreeSet<ObjectId>) {
        for sender in senders {
            if self.objects.is_open(sender) {
                self.notify(sender, EPOLLOUT);
            }
        }
    }

    fn wake_senders_to(&mut self, id: ObjectId) {
        let senders = std::mem::take(&mut self.unix_mut(id).blocked_senders);
        self.wake_senders(senders);
    }

    /// Returns the references in its parcels and in its queue of connections.
    pub(super) fn close_unix_socket(&mut self, id: ObjectId, socket: UnixSocket) -> Vec<ObjectId> {
        if let Some(name) = &socket.name
            && self.objects.unix_names.get(name) == Some(&id)
        {
            self.objects.unix_names.remove(name);
        }
        if socket.has_connections()
            && let Some(peer) = self.open_peer(&socket)
        {
            self.hang_up(peer, !socket.parcels.is_empty());
        }
        let mut references = Vec::new();
        for unaccepted in socket.listener.unwrap_or_default().queue {
            if let Some(client) = self.open_peer(self.unix(unaccepted)) {
                self.hang_up(client, true);
            }
            references.push(unaccepted);
        }
        for parcel in socket.parcels {
            references.extend(parcel.rights);
        }
        self.wake_senders(socket.blocked_senders);
        references
    }

    /// Tells a socket that its peer is gone.
    fn hang_up(&mut self, id: ObjectId, is_reset: bool) {
        let socket = self.unix_mut(id);
        socket.is_read_shut = true;
        socket.is_write_shut = true;
        if is_reset {
            socket.error = Some(Errno::ECONNRESET);
        }
        self.notify(id, ALL_EVENTS);
    }
}
