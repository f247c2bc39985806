//! Reading and writing, for all objects.

use super::buffers::Buffers;
use super::readiness::partial_result;
use super::{Object, ObjectId};
use crate::kernel::call::{Call, Outcome, Stop};
use crate::kernel::files::SyncWait;
use crate::kernel::{Kernel, Output};
use libc::*;
use nix::errno::Errno;
use syscalls::Sysno;

/// The most bytes that one call moves to or from a file. A larger request gets a short count.
pub(super) const MAX_FILE_BYTES: usize = 256 << 20;
/// A larger write to a file is made in parts of this size, so that a signal can kill its process in between.
const FILE_PART_BYTES: usize = 256 << 10;
/// Linux takes at least this much from a write to an empty TCP socket, even when its memory is short.
const MIN_SHORT_WRITE_BYTES: usize = 4096;
/// The most bytes that are copied from a program before a stream says how many it takes.
pub(super) const CHUNK_BYTES: usize = 128 << 10;
/// No socket takes a datagram of this size, so more is never copied.
const TOO_LONG_DATAGRAM_BYTES: usize = 512 << 10;
pub(super) const VECTOR_FLAGS: c_int = RWF_HIPRI | RWF_DSYNC | RWF_SYNC | RWF_NOWAIT | RWF_APPEND;

/// The arguments of `sendmsg` besides the bytes. Those of `write` are the default.
#[derive(Default)]
pub(super) struct Envelope {
    /// The address of the receiver, or nothing.
    pub(super) to: Vec<u8>,
    pub(super) control: Vec<u8>,
    pub(super) flags: c_int,
}

/// The results of `recvmsg`, of which `read` uses a part.
#[derive(Default)]
pub(super) struct Delivery {
    pub(super) bytes: Vec<u8>,
    /// The result of the call. With `MSG_TRUNC`, it can be larger than the number of `bytes`.
    pub(super) count: usize,
    /// True if a datagram was larger than the room.
    pub(super) is_cut: bool,
    /// The address of the sender, or nothing.
    pub(super) from: Vec<u8>,
    /// Control messages, each with its padding.
    pub(super) control: Vec<Vec<u8>>,
    /// The references of `SCM_RIGHTS`, which the receiver must release.
    pub(super) rights: Vec<ObjectId>,
}

impl Delivery {
    pub(super) fn of(bytes: Vec<u8>) -> Self {
        Self { count: bytes.len(), bytes, ..Self::default() }
    }

    pub(super) fn of_datagram(bytes: &[u8], room: usize, flags: c_int) -> Self {
        let fitting = bytes.len().min(room);
        Self {
            bytes: bytes[..fitting].to_vec(),
            count: if flags & MSG_TRUNC == 0 { fitting } else { bytes.len() },
            is_cut: fitting < bytes.len(),
            ..Self::default()
        }
    }
}

/// The arguments of `read`, `write` and their relatives.
struct Transfer {
    id: ObjectId,
    buffers: Buffers,
    offset: Option<u64>,
    /// The flags of `preadv2` and `pwritev2`.
    flags: c_int,
}

impl Transfer {
    /// All variants of `read` and `write` have their arguments in the same places. Some lack the offset or the flags.
    fn new(kernel: &Kernel, call: &Call, writes: bool) -> Outcome<Self> {
        let fd = call.int(0);
        // In a vectored call, these two are `iov` and `iovcnt`.
        let buf = call.word(1);
        let count = call.word(2);
        let offset = call.long(3);
        let flags = call.int(5);
        let has_flags = matches!(call.number, Sysno::preadv2 | Sysno::pwritev2);
        let offset = match call.number {
            Sysno::read | Sysno::readv | Sysno::write | Sysno::writev => None,
            _ if has_flags && offset == -1 => None,
            _ => Some(u64::try_from(offset).map_err(|_| Errno::EINVAL)?),
        };
        let id = kernel.object_of_call(call, fd)?;
        let description = kernel.description(id);
        if offset.is_some() && !matches!(description.object, Object::File(_)) {
            return Err(Errno::ESPIPE.into());
        }
        let is_allowed = if writes { description.is_writable() } else { description.is_readable() };
        if !is_allowed {
            return Err(Errno::EBADF.into());
        }
        let buffers = match call.number {
            Sysno::read | Sysno::pread64 | Sysno::write | Sysno::pwrite64 => {
                Buffers::single(call.memory, buf, count)?
            }
            _ => Buffers::listed(call.memory, buf, count)?,
        };
        let flags = if has_flags { flags } else { 0 };
        if flags & !VECTOR_FLAGS != 0 {
            return Err(Errno::EOPNOTSUPP.into());
        }
        Ok(Self { id, buffers, offset, flags })
    }

    const fn socket_flags(&self) -> c_int {
        if self.flags & RWF_NOWAIT == 0 { 0 } else { MSG_DONTWAIT }
    }
}

pub(in crate::kernel) fn read(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let transfer = Transfer::new(kernel, call, false)?;
    let Transfer { id, ref buffers, offset, .. } = transfer;
    // Linux passes an empty `read` on to the object, but no empty vectored call.
    if buffers.length == 0 && !matches!(call.number, Sysno::read | Sysno::pread64) {
        return Ok(0);
    }
    let object = kernel.object(id);
    if let Object::File(_) = object {
        if let Some(outcome) = kernel.resume_sync(call) {
            return outcome;
        }
        let wait = kernel.read_into_buffers(id, buffers, offset)?;
        return kernel.wait_for_disk(call, wait);
    }
    if buffers.length == 0 && (object.is_socket() || matches!(object, Object::Pipe(_))) {
        return Ok(0);
    }
    let delivery = kernel.receive(call, id, buffers, transfer.socket_flags())?;
    kernel.discard_rights(delivery.rights);
    Ok(delivery.count)
}

pub(in crate::kernel) fn write(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let transfer = Transfer::new(kernel, call, true)?;
    let id = transfer.id;
    if let Object::File(_) = kernel.object(id) {
        let result = write_next_part(kernel, call, &transfer);
        if let Err(Stop::Wait(..)) = result {
            kernel.hold_object(call, id);
        }
        return result;
    }
    let envelope = Envelope { flags: transfer.socket_flags(), ..Envelope::default() };
    kernel.send(call, id, &transfer.buffers, &envelope)
}

fn write_next_part(kernel: &mut Kernel, call: &mut Call, transfer: &Transfer) -> Outcome {
    let Transfer { id, ref buffers, offset, flags } = *transfer;
    let is_synced = kernel.sync_after_write(id, flags).is_some();
    let limit = if is_synced { MAX_FILE_BYTES } else { FILE_PART_BYTES };
    let offset = offset.map(|start| start + call.moved_bytes as u64);
    let bytes = match buffers.gather(call.moved_bytes, limit) {
        Ok(bytes) => bytes,
        Err(error) => return partial_result(call, error),
    };
    match kernel.write_file(call, id, &bytes, &buffers.parts, offset, flags) {
        Ok(count) => {
            call.moved_bytes += count;
            if count == FILE_PART_BYTES && call.moved_bytes < buffers.length.min(MAX_FILE_BYTES) {
                return Err(kernel.pause_write(call, id));
            }
            Ok(call.moved_bytes)
        }
        Err(error) => partial_result(call, error),
    }
}

impl Kernel {
    /// Reads from a file at the offset, or at the position of the object.
    pub(super) fn read_into_buffers(
        &mut self,
        id: ObjectId,
        buffers: &Buffers,
        offset: Option<u64>,
    ) -> Outcome<SyncWait> {
        self.require_aligned_read(id, offset, &buffers.parts)?;
        let bytes = self.read_file(id, buffers.length.min(MAX_FILE_BYTES), offset)?;
        buffers.scatter(0, &bytes)?;
        Ok(self.wait_for_transfer(id, bytes.len()))
    }

    /// Writes to an object that is no file. If the object blocks, this waits until it has taken all bytes.
    pub(super) fn send(
        &mut self,
        call: &mut Call,
        id: ObjectId,
        buffers: &Buffers,
        envelope: &Envelope,
    ) -> Outcome {
        loop {
            if self.keeps_error_for_next_call(call, id) {
                return Ok(call.moved_bytes);
            }
            match self.send_part(call, id, buffers, call.moved_bytes, envelope) {
                Ok(count) => call.moved_bytes += count,
                Err(Stop::Code(Errno::EAGAIN)) => {
                    return self.wait_for_object(call, id, envelope.flags, SO_SNDTIMEO);
                }
                Err(error) => return partial_result(call, error),
            }
            // The limit on printed bytes is checked between calls.
            let has_printed_much =
                matches!(self.object(id), Object::Console(_)) && call.moved_bytes >= MAX_FILE_BYTES;
            if call.moved_bytes >= buffers.length || !self.is_stream(id) || has_printed_much {
                return Ok(call.moved_bytes);
            }
            if self.ends_write_early(call, id, envelope.flags) {
                // The program takes the socket for full, and may wait for an edge.
                self.notify(id, EPOLLOUT);
                return Ok(call.moved_bytes);
            }
        }
    }

    /// Decides by the seed if a write that must not wait returns after a part of its bytes, as if the socket were full.
    fn ends_write_early(&mut self, call: &Call, id: ObjectId, flags: c_int) -> bool {
        let Object::Internet(socket) = *self.object(id) else { return false };
        call.moved_bytes >= MIN_SHORT_WRITE_BYTES
            && !self.may_wait(id, flags)
            && self.chooses_to_split(socket)
    }

    /// Offers the object a datagram, or the next bytes from the position `start` on.
    pub(super) fn send_part(
        &mut self,
        call: &Call,
        id: ObjectId,
        buffers: &Buffers,
        start: usize,
        envelope: &Envelope,
    ) -> Outcome {
        let limit = if self.is_stream(id) { CHUNK_BYTES } else { TOO_LONG_DATAGRAM_BYTES };
        let bytes = buffers.gather(start, limit)?;
        if start == 0 {
            return self.offer(call, id, &bytes, envelope);
        }
        // Control messages go with the first byte, and a socket raises no signal in a call that succeeds.
        let rest = Envelope { flags: envelope.flags | MSG_NOSIGNAL, ..Envelope::default() };
        self.offer(call, id, &bytes, &rest)
    }

    /// Returns the number of bytes that an object takes now, or fails with `EAGAIN` if it has no room.
    pub(super) fn offer(
        &mut self,
        call: &Call,
        id: ObjectId,
        bytes: &[u8],
        envelope: &Envelope,
    ) -> Outcome {
        let result = match *self.object(id) {
            Object::Console(stream) => {
                self.outputs.push(Output::Printed(stream, bytes.to_vec()));
                Ok(bytes.len())
            }
            Object::Pipe(pipe) => self.write_pipe(pipe, bytes),
            Object::Internet(socket) => self.send_to_network(socket, bytes, envelope),
            Object::Unix(_) => self.send_to_unix_socket(call.process, id, bytes, envelope),
            Object::Netlink(_) => self.send_to_netlink(call.process, id, bytes),
            Object::Counter(_) => self.write_counter(id, bytes),
            _ => Err(Errno::EINVAL.into()),
        };
        let is_quiet = self.object(id).is_socket() && envelope.flags & MSG_NOSIGNAL != 0;
        if matches!(result, Err(Stop::Code(Errno::EPIPE))) && self.is_stream(id) && !is_quiet {
            self.raise(call, SIGPIPE);
        }
        result
    }

    /// Fills buffers from an object that is no file, and waits if necessary. The `bytes` of the result are already stored.
    pub(super) fn receive(
        &mut self,
        call: &mut Call,
        id: ObjectId,
        buffers: &Buffers,
        flags: c_int,
    ) -> Outcome<Delivery> {
        let wants_all = flags & MSG_WAITALL != 0 && self.is_stream(id);
        // If the wait is over, the call takes what there is.
        if self.is_below_low_water(call, id, buffers.length)
            && let Err(wait @ Stop::Wait(..)) = self.wait_for_object(call, id, flags, SO_RCVTIMEO)
        {
            return Err(wait);
        }
        let count = loop {
            if self.keeps_error_for_next_call(call, id) {
                break call.moved_bytes;
            }
            let mut delivery = match self.receive_part(call, id, buffers, call.moved_bytes, flags) {
                Ok(delivery) => delivery,
                Err(Stop::Code(Errno::EAGAIN)) => {
                    break self.wait_for_object(call, id, flags, SO_RCVTIMEO)?;
                }
                Err(error) => break partial_result(call, error)?,
            };
            let has_ended = delivery.count == 0 || !delivery.rights.is_empty();
            delivery.count += call.moved_bytes;
            if !wants_all || has_ended || delivery.count == buffers.length {
                return Ok(delivery);
            }
            if flags & MSG_PEEK == 0 {
                call.moved_bytes = delivery.count;
                continue;
            }
            // A peek takes nothing, so the next attempt begins at the first byte again. Unix sockets do not wait for more.
            let may_grow = matches!(self.object(id), Object::Internet(_))
                && self.readiness(call.thread, id) & EPOLLRDHUP == 0;
            if may_grow
                && let Err(wait @ Stop::Wait(..)) =
                    self.wait_for_object(call, id, flags, SO_RCVTIMEO)
            {
                return Err(wait);
            }
            return Ok(delivery);
        };
        Ok(Delivery { count, ..Delivery::default() })
    }

    /// Returns true if a read with this room must wait for the bytes that `SO_RCVLOWAT` asks for.
    fn is_below_low_water(&mut self, call: &Call, id: ObjectId, room: usize) -> bool {
        let Object::Internet(socket) = *self.object(id) else { return false };
        let wanted = self.net.low_water_bytes(socket).min(room.saturating_sub(call.moved_bytes));
        wanted > 1
            && self.net.readable_bytes(socket).is_ok_and(|count| count < wanted)
            && self.readiness(call.thread, id) & (EPOLLRDHUP | EPOLLERR) == 0
    }

    /// Takes a datagram or the next bytes, and stores them from the position `start` on. Fails with `EAGAIN` if there are none.
    pub(super) fn receive_part(
        &mut self,
        call: &Call,
        id: ObjectId,
        buffers: &Buffers,
        start: usize,
        flags: c_int,
    ) -> Outcome<Delivery> {
        // Another thread may have shortened the list of buffers during a wait.
        let room = buffers.length.saturating_sub(start);
        let result = match *self.object(id) {
            Object::Pipe(pipe) => self.read_pipe(pipe, room).map(Delivery::of),
            Object::Internet(socket) => self.receive_from_network(socket, room, flags),
            Object::Unix(_) => self.receive_from_unix_socket(id, room, flags),
            Object::Netlink(_) => self.receive_from_netlink(id, room, flags),
            Object::Counter(_) => self.read_counter(id, room).map(Delivery::of),
            Object::Timer(_) => self.read_expiries(id, room).map(Delivery::of),
            Object::Inotify(_) => self.read_events(id, room).map(Delivery::of),
            Object::Signals(set) => self.read_signals(call.thread, set, room).map(Delivery::of),
            Object::File(_) | Object::Console(_) | Object::Epoll(_) => Err(Errno::EINVAL.into()),
        };
        let delivery = match result {
            // After a `shutdown`, a socket for datagrams reports its end only to a call that would wait.
            Err(Stop::Code(Errno::EAGAIN))
                if self.may_wait(id, flags)
                    && self.readiness(call.thread, id) & EPOLLRDHUP != 0 =>
            {
                Delivery::default()
            }
            result => result?,
        };
        if let Err(error) = buffers.scatter(start, &delivery.bytes) {
            self.discard_rights(delivery.rights);
            return Err(error);
        }
        Ok(delivery)
    }

    /// Returns true if the object has no boundaries between messages.
    pub(super) fn is_stream(&self, id: ObjectId) -> bool {
        match self.object(id) {
            Object::Console(_) | Object::Pipe(_) => true,
            Object::Internet(socket) => {
                self.net.protocol(*socket) == Some(interregnum_net::Protocol::Tcp)
            }
            Object::Unix(socket) => socket.kind == SOCK_STREAM,
            _ => false,
        }
    }

    /// Returns true if a socket has an error that this call cannot report, because it has already moved bytes.
    pub(super) fn keeps_error_for_next_call(&mut self, call: &Call, id: ObjectId) -> bool {
        call.moved_bytes > 0
            && self.object(id).is_socket()
            && self.readiness(call.thread, id) & EPOLLERR != 0
    }

    pub(super) fn discard_rights(&mut self, rights: Vec<ObjectId>) {
        for id in rights {
            self.release_object(id);
        }
    }
}
