//! The names of Unix sockets, and their connections.

use super::{UnixName, UnixSocket};
use crate::kernel::Kernel;
use crate::kernel::call::Outcome;
use crate::kernel::io::readiness::ALL_EVENTS;
use crate::kernel::io::sockets::family_of;
use crate::kernel::io::{Object, ObjectId};
use crate::kernel::tasks::Pid;
use interregnum_net::MAX_BACKLOG;
use libc::*;
use nix::errno::Errno;
use std::mem::offset_of;

/// Returns the name in a `sockaddr_un`. A path ends before its first zero, and an abstract name begins with one.
fn decode_path(address: &[u8]) -> Outcome<&[u8]> {
    if family_of(address) != Some(AF_UNIX) || address.len() > size_of::<sockaddr_un>() {
        return Err(Errno::EINVAL.into());
    }
    let path = &address[offset_of!(sockaddr_un, sun_path)..];
    match path.iter().position(|byte| *byte == 0) {
        None | Some(0) => Ok(path),
        Some(end) => Ok(&path[..end]),
    }
}

impl Kernel {
    pub(in crate::kernel::io) fn pair_unix_sockets(&mut self, [one, other]: [ObjectId; 2]) {
        self.unix_mut(one).peer = Some(self.unix(other).as_peer(other));
        self.unix_mut(other).peer = Some(self.unix(one).as_peer(one));
    }

    pub(in crate::kernel::io) fn bind_unix_socket(
        &mut self,
        process: Pid,
        id: ObjectId,
        address: &[u8],
    ) -> Outcome<()> {
        let mut path = decode_path(address)?.to_vec();
        let socket = self.unix(id);
        if !socket.path.is_empty() {
            return if path.is_empty() { Ok(()) } else { Err(Errno::EINVAL.into()) };
        }
        if path.is_empty() {
            path = format!("\0{:05x}", id.0).into_bytes();
        }
        let name = if path[0] == 0 {
            let name = UnixName::Abstract(socket.kind, path.clone());
            if self.objects.unix_names.contains_key(&name) {
                return Err(Errno::EADDRINUSE.into());
            }
            name
        } else {
            let inode = self.create_socket_file(process, &path)?;
            path.push(0);
            UnixName::Inode(inode)
        };
        self.objects.unix_names.insert(name.clone(), id);
        let socket = self.unix_mut(id);
        socket.name = Some(name);
        socket.path = path;
        Ok(())
    }

    /// Returns the socket of this kind that has the address.
    pub(super) fn find_unix_socket(
        &mut self,
        process: Pid,
        kind: c_int,
        address: &[u8],
    ) -> Outcome<ObjectId> {
        let name = match decode_path(address)? {
            [] => return Err(Errno::EINVAL.into()),
            path @ [0, ..] => UnixName::Abstract(kind, path.to_vec()),
            path => UnixName::Inode(self.find_socket_file(process, path)?),
        };
        let id = *self.objects.unix_names.get(&name).ok_or(Errno::ECONNREFUSED)?;
        if self.unix(id).kind == kind { Ok(id) } else { Err(Errno::EPROTOTYPE.into()) }
    }

    pub(in crate::kernel::io) fn listen_on_unix_socket(
        &mut self,
        process: Pid,
        id: ObjectId,
        backlog: c_int,
    ) -> Outcome<()> {
        let socket = self.unix_mut(id);
        if !socket.has_connections() {
            return Err(Errno::EOPNOTSUPP.into());
        }
        if socket.name.is_none() || socket.peer.is_some() {
            return Err(Errno::EINVAL.into());
        }
        socket.owner = process;
        socket.listener.get_or_insert_default().backlog =
            usize::try_from(backlog).unwrap_or(MAX_BACKLOG).min(MAX_BACKLOG);
        self.wake_senders_to(id);
        Ok(())
    }

    /// Fails with `EAGAIN` if the queue of the listener is full.
    pub(in crate::kernel::io) fn connect_unix_socket(
        &mut self,
        process: Pid,
        id: ObjectId,
        address: &[u8],
    ) -> Outcome<()> {
        let kind = self.unix(id).kind;
        if kind == SOCK_DGRAM {
            return self.choose_receiver(process, id, address);
        }
        let target = self.find_unix_socket(process, kind, address)?;
        let server = self.unix_mut(target);
        let listener = server.listener.as_ref().ok_or(Errno::ECONNREFUSED)?;
        if server.is_read_shut {
            return Err(Errno::ECONNREFUSED.into());
        }
        if listener.queue.len() > listener.backlog {
            server.blocked_senders.insert(id);
            return Err(Errno::EAGAIN.into());
        }
        let mut other_end = UnixSocket::new(kind, server.owner);
        other_end.path.clone_from(&server.path);
        if server.options.is_on((SOL_SOCKET, SO_PASSCRED)) {
            other_end.options.set((SOL_SOCKET, SO_PASSCRED), &1_i32.to_ne_bytes())?;
        }
        let client = self.unix_mut(id);
        if client.peer.is_some() {
            return Err(Errno::EISCONN.into());
        }
        if client.listener.is_some() {
            return Err(Errno::EINVAL.into());
        }
        client.owner = process;
        self.objects.require_room()?;
        let other_end = self.create_object(Object::Unix(other_end), O_RDWR);
        self.pair_unix_sockets([id, other_end]);
        self.unix_mut(target).listener.get_or_insert_default().queue.push_back(other_end);
        self.notify(target, EPOLLIN);
        Ok(())
    }

    fn choose_receiver(&mut self, process: Pid, id: ObjectId, address: &[u8]) -> Outcome<()> {
        let mut peer = None;
        if family_of(address) != Some(AF_UNSPEC) {
            let receiver = self.find_unix_socket(process, SOCK_DGRAM, address)?;
            self.require_welcome(id, receiver)?;
            peer = Some(self.unix(receiver).as_peer(receiver));
        }
        self.unix_mut(id).peer = peer;
        self.notify(id, EPOLLOUT);
        Ok(())
    }

    /// Fails if the receiver is connected to another socket.
    pub(super) fn require_welcome(&self, sender: ObjectId, receiver: ObjectId) -> Outcome<()> {
        match &self.unix(receiver).peer {
            Some(peer) if peer.id != sender => Err(Errno::EPERM.into()),
            _ => Ok(()),
        }
    }

    /// Returns a reference to the new socket, and the address of its peer.
    pub(in crate::kernel::io) fn accept_unix_socket(
        &mut self,
        id: ObjectId,
        may_wait: bool,
    ) -> Outcome<(ObjectId, Vec<u8>)> {
        let socket = self.unix_mut(id);
        if !socket.has_connections() {
            return Err(Errno::EOPNOTSUPP.into());
        }
        let listener = socket.listener.as_mut().ok_or(Errno::EINVAL)?;
        let Some(accepted) = listener.queue.pop_front() else {
            let error = if socket.is_read_shut && may_wait { Errno::EINVAL } else { Errno::EAGAIN };
            return Err(error.into());
        };
        self.wake_senders_to(id);
        Ok((accepted, self.unix(accepted).peer_address()?))
    }

    pub(in crate::kernel::io) fn shut_down_unix_socket(
        &mut self,
        id: ObjectId,
        how: c_int,
    ) -> Outcome<()> {
        if !matches!(how, SHUT_RD | SHUT_WR | SHUT_RDWR) {
            return Err(Errno::EINVAL.into());
        }
        let ends_reading = how != SHUT_WR;
        let ends_writing = how != SHUT_RD;
        self.end_directions(id, ends_reading, ends_writing);
        let socket = self.unix(id);
        if socket.has_connections()
            && let Some(peer) = self.open_peer(socket)
        {
            self.end_directions(peer, ends_writing, ends_reading);
        }
        self.wake_senders_to(id);
        Ok(())
    }

    fn end_directions(&mut self, id: ObjectId, ends_reading: bool, ends_writing: bool) {
        let socket = self.unix_mut(id);
        socket.is_read_shut |= ends_reading;
        socket.is_write_shut |= ends_writing;
        self.notify(id, ALL_EVENTS);
    }
}
