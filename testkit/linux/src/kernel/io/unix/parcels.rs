//! The bytes and the descriptors that Unix sockets carry. A write puts them straight into the queue of the receiver.

use super::{UnixSocket, encode_path};
use crate::kernel::Kernel;
use crate::kernel::call::Outcome;
use crate::kernel::io::ObjectId;
use crate::kernel::io::transfers::{Delivery, Envelope};
use crate::kernel::tasks::Pid;
use crate::tracer::errno;
use interregnum_net::{decode_control, encode_control};
use libc::*;
use nix::errno::Errno;

/// The part of the sender's `SO_SNDBUF` that a parcel takes beside its bytes.
const OVERHEAD_BYTES: usize = 768;
/// A datagram must be this much smaller than `SO_SNDBUF`.
const RESERVED_BYTES: usize = 32;
/// `SCM_MAX_FD`.
const MAX_RIGHTS: usize = 253;

/// The data of one write.
pub(super) struct Parcel {
    bytes: Vec<u8>,
    /// The number of `bytes` that the reader of a stream has taken.
    taken_bytes: usize,
    /// References to the objects of `SCM_RIGHTS`.
    pub(super) rights: Vec<ObjectId>,
    sender: Pid,
    sending_socket: ObjectId,
    /// The path that the sending socket has had, in case it is closed before the read.
    path_of_sender: Vec<u8>,
}

impl UnixSocket {
    /// Answers `FIONREAD`.
    pub(in crate::kernel::io) fn unread_bytes(&self) -> Outcome {
        if self.listener.is_some() {
            return Err(Errno::EINVAL.into());
        }
        if self.has_connections() {
            return Ok(self.unread_bytes);
        }
        Ok(self.parcels.front().map_or(0, |parcel| parcel.bytes.len()))
    }

    fn used_bytes(&self) -> usize {
        self.unread_bytes + self.parcels.len() * OVERHEAD_BYTES
    }

    fn send_buffer_bytes(&self) -> usize {
        self.options.size((SOL_SOCKET, SO_SNDBUF))
    }

    /// Returns the next bytes of a stream. They end with the first parcel that has descriptors.
    fn peek_at_stream(&self, room: usize) -> Delivery {
        let mut delivery = Delivery::default();
        for parcel in &self.parcels {
            let is_of_other_sender = parcel.sender != self.parcels[0].sender;
            if is_of_other_sender && self.options.is_on((SOL_SOCKET, SO_PASSCRED)) {
                break;
            }
            let unread = &parcel.bytes[parcel.taken_bytes..];
            delivery.bytes.extend(&unread[..unread.len().min(room - delivery.bytes.len())]);
            delivery.rights.clone_from(&parcel.rights);
            if delivery.bytes.len() == room || !delivery.rights.is_empty() {
                break;
            }
        }
        delivery.count = delivery.bytes.len();
        delivery
    }

    /// Removes the bytes of a stream that [`Self::peek_at_stream`] has returned, and their descriptors.
    fn consume_stream(&mut self, mut count: usize) {
        self.unread_bytes -= count;
        while let Some(parcel) = self.parcels.front_mut() {
            let taken = count.min(parcel.bytes.len() - parcel.taken_bytes);
            parcel.taken_bytes += taken;
            parcel.rights.clear();
            count -= taken;
            if parcel.taken_bytes == parcel.bytes.len() {
                self.parcels.pop_front();
            }
            if count == 0 {
                break;
            }
        }
    }
}

impl Kernel {
    /// Answers `SIOCOUTQ`.
    pub(in crate::kernel::io) fn bytes_at_unix_peer(&self, socket: &UnixSocket) -> usize {
        self.open_peer(socket).map_or(0, |peer| self.unix(peer).used_bytes())
    }

    /// Returns the number of bytes that the receiver has room for. If there is none, the sender gets an edge later.
    pub(super) fn require_room_at(&mut self, sender: ObjectId, receiver: ObjectId) -> Outcome {
        let limit = self.unix(sender).send_buffer_bytes();
        let receiver = self.unix_mut(receiver);
        if receiver.used_bytes() >= limit {
            receiver.blocked_senders.insert(sender);
            return Err(Errno::EAGAIN.into());
        }
        Ok(limit - receiver.used_bytes())
    }

    pub(in crate::kernel::io) fn send_to_unix_socket(
        &mut self,
        process: Pid,
        id: ObjectId,
        mut bytes: &[u8],
        envelope: &Envelope,
    ) -> Outcome {
        let rights = self.decode_rights(process, &envelope.control)?;
        if envelope.flags & MSG_OOB != 0 {
            return Err(Errno::EOPNOTSUPP.into());
        }
        let receiver = self.receiver_of(process, id, &envelope.to)?;
        let socket = self.unix(id);
        let is_stream = socket.kind == SOCK_STREAM;
        let path_of_sender = socket.path.clone();
        if !is_stream && bytes.len() > socket.send_buffer_bytes() - RESERVED_BYTES {
            return Err(Errno::EMSGSIZE.into());
        }
        if socket.is_write_shut || self.unix(receiver).is_read_shut {
            return Err(Errno::EPIPE.into());
        }
        if is_stream && bytes.is_empty() {
            return Ok(0);
        }
        let room = self.require_room_at(id, receiver)?;
        if is_stream {
            // As on Linux, a small write is never split.
            bytes = &bytes[..bytes.len().min(room.max(PIPE_BUF))];
        }
        for right in &rights {
            self.retain_object(*right);
        }
        let parcel = Parcel {
            bytes: bytes.to_vec(),
            taken_bytes: 0,
            rights,
            sender: process,
            sending_socket: id,
            path_of_sender,
        };
        let socket = self.unix_mut(receiver);
        socket.parcels.push_back(parcel);
        socket.unread_bytes += bytes.len();
        self.notify(receiver, EPOLLIN);
        Ok(bytes.len())
    }

    fn receiver_of(&mut self, process: Pid, id: ObjectId, to: &[u8]) -> Outcome<ObjectId> {
        let socket = self.unix_mut(id);
        let kind = socket.kind;
        if kind == SOCK_STREAM && !to.is_empty() {
            let error = if socket.peer.is_some() { Errno::EISCONN } else { Errno::EOPNOTSUPP };
            return Err(error.into());
        }
        if kind == SOCK_SEQPACKET
            && let Some(error) = socket.error.take()
        {
            return Err(error.into());
        }
        let receiver = if kind == SOCK_DGRAM && !to.is_empty() {
            self.find_unix_socket(process, kind, to)?
        } else {
            socket.peer.as_ref().ok_or(Errno::ENOTCONN)?.id
        };
        if self.objects.is_open(receiver) {
            self.require_welcome(id, receiver)?;
            return Ok(receiver);
        }
        if kind == SOCK_DGRAM {
            self.unix_mut(id).peer = None;
            return Err(Errno::ECONNREFUSED.into());
        }
        Err(Errno::EPIPE.into())
    }

    fn decode_rights(&self, process: Pid, control: &[u8]) -> Outcome<Vec<ObjectId>> {
        let mut rights = Vec::new();
        for ((level, kind), data) in decode_control(control).map_err(errno)? {
            match (level, kind) {
                (SOL_SOCKET, SCM_RIGHTS) => {}
                // A process without privileges can only name itself, and the receiver learns that anyway.
                (SOL_SOCKET, SCM_CREDENTIALS) => continue,
                (SOL_SOCKET, _) => return Err(Errno::EINVAL.into()),
                _ => continue,
            }
            let (numbers, _) = data.as_chunks();
            if rights.len() + numbers.len() > MAX_RIGHTS {
                return Err(Errno::EINVAL.into());
            }
            for number in numbers {
                rights.push(self.object_id(process, c_int::from_ne_bytes(*number))?);
            }
        }
        Ok(rights)
    }

    pub(in crate::kernel::io) fn receive_from_unix_socket(
        &mut self,
        id: ObjectId,
        room: usize,
        flags: c_int,
    ) -> Outcome<Delivery> {
        let socket = self.unix_mut(id);
        let is_stream = socket.kind == SOCK_STREAM;
        if flags & MSG_OOB != 0 {
            return Err(Errno::EOPNOTSUPP.into());
        }
        if socket.has_connections() && socket.peer.is_none() {
            return Err(if is_stream { Errno::EINVAL } else { Errno::ENOTCONN }.into());
        }
        if (!is_stream || socket.parcels.is_empty())
            && let Some(error) = socket.error.take()
        {
            return Err(error.into());
        }
        let socket = self.unix(id);
        let Some(first) = socket.parcels.front() else {
            let has_ended = socket.has_connections() && socket.is_read_shut;
            return if has_ended { Ok(Delivery::default()) } else { Err(Errno::EAGAIN.into()) };
        };
        let mut delivery = if is_stream {
            socket.peek_at_stream(room)
        } else {
            let rights = first.rights.clone();
            Delivery { rights, ..Delivery::of_datagram(&first.bytes, room, flags) }
        };
        let mut path = &first.path_of_sender;
        if self.objects.is_open(first.sending_socket) {
            path = &self.unix(first.sending_socket).path;
        }
        if !path.is_empty() {
            delivery.from = encode_path(path);
        }
        if socket.options.is_on((SOL_SOCKET, SO_PASSCRED)) {
            let credentials = self.encode_credentials(Some(first.sender));
            delivery.control.push(encode_control(SOL_SOCKET, SCM_CREDENTIALS, &[&credentials]));
        }
        if flags & MSG_PEEK != 0 {
            for right in &delivery.rights {
                self.retain_object(*right);
            }
            return Ok(delivery);
        }
        let socket = self.unix_mut(id);
        if is_stream {
            socket.consume_stream(delivery.count);
        } else if let Some(parcel) = socket.parcels.pop_front() {
            socket.unread_bytes -= parcel.bytes.len();
        }
        self.wake_senders_to(id);
        Ok(delivery)
    }
}
