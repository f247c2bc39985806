//! Pipes. They count bytes where Linux counts pages, so they can hold more of small writes.

use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::tasks::Pid;
use libc::*;
use nix::errno::Errno;
use std::collections::{BTreeSet, VecDeque};
use syscalls::Sysno;

const DEFAULT_BYTES: usize = 64 << 10;
/// The default of `pipe-max-size`.
const MAX_BYTES: usize = 1 << 20;
/// The name of a pipe with a file is this plus its inode.
const NAMED_PIPES: u64 = 1 << 62;

#[derive(Default)]
pub(super) struct Pipe {
    bytes: VecDeque<u8>,
    capacity: usize,
    readers: BTreeSet<ObjectId>,
    writers: BTreeSet<ObjectId>,
    /// The ends of a named pipe that have not had a partner yet.
    unmatched: BTreeSet<ObjectId>,
}

impl Pipe {
    pub(super) fn readiness(&self, end: ObjectId) -> c_int {
        let mut events = 0;
        if self.readers.contains(&end) && !self.bytes.is_empty() {
            events |= EPOLLIN;
        }
        if self.writers.contains(&end) && self.room() >= PIPE_BUF {
            events |= EPOLLOUT;
        }
        if self.readers.is_empty() {
            events |= EPOLLERR;
        }
        if self.writers.is_empty() && !self.unmatched.contains(&end) {
            events |= EPOLLHUP;
        }
        events
    }

    pub(super) fn unread_bytes(&self) -> usize {
        self.bytes.len()
    }

    fn room(&self) -> usize {
        self.capacity - self.bytes.len()
    }
}

/// Also answers `pipe`, which has no flags.
pub(in crate::kernel) fn pipe2(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pipefd = call.word(0);
    let flags = if call.number == Sysno::pipe { 0 } else { call.int(1) };
    if flags & !(O_CLOEXEC | O_NONBLOCK) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let ends = kernel.create_pipe(flags);
    kernel.install_pair(call, ends, flags, pipefd)
}

impl Kernel {
    /// Returns references to the reading and the writing end.
    pub(super) fn create_pipe(&mut self, flags: c_int) -> [ObjectId; 2] {
        let name = self.objects.next_id();
        let reader = self.create_object(Object::Pipe(name), flags | O_RDONLY);
        let writer = self.create_object(Object::Pipe(name), flags | O_WRONLY);
        let pipe = Pipe {
            capacity: DEFAULT_BYTES,
            readers: [reader].into(),
            writers: [writer].into(),
            ..Pipe::default()
        };
        self.objects.pipes.insert(name, pipe);
        [reader, writer]
    }

    pub(in crate::kernel) fn open_named_pipe(
        &mut self,
        call: &Call,
        inode: u64,
        flags: c_int,
    ) -> Outcome {
        let access = flags & O_ACCMODE;
        if access == O_ACCMODE {
            return Err(Errno::EINVAL.into());
        }
        self.objects.require_room()?;
        let name = ObjectId(NAMED_PIPES + inode);
        let has_readers =
            self.objects.pipes.get(&name).is_some_and(|pipe| !pipe.readers.is_empty());
        if access == O_WRONLY && flags & O_NONBLOCK != 0 && !has_readers {
            return Err(Errno::ENXIO.into());
        }
        let end = self.add_end_of_pipe(name, flags);
        let outcome = self.await_other_end(call, end, flags);
        self.release_object(end);
        outcome
    }

    /// Opens a pipe through `/proc`. The new end has its own flags, and does not wait for a partner.
    pub(in crate::kernel) fn reopen_pipe(
        &mut self,
        process: Pid,
        id: ObjectId,
        flags: c_int,
    ) -> Outcome {
        let closes_on_exec = flags & O_CLOEXEC != 0;
        // The standard streams look like pipes, but their other ends are in the simulator.
        let Object::Pipe(name) = *self.object(id) else {
            return self.duplicate(process, id, closes_on_exec);
        };
        if flags & O_ACCMODE == O_ACCMODE {
            return Err(Errno::EINVAL.into());
        }
        self.objects.require_room()?;
        let end = self.add_end_of_pipe(name, flags);
        self.pipe_mut(name).unmatched.remove(&end);
        let outcome = self.duplicate(process, end, closes_on_exec);
        self.release_object(end);
        outcome
    }

    /// Returns a reference to a new end, and wakes the ends that have waited for it.
    fn add_end_of_pipe(&mut self, name: ObjectId, flags: c_int) -> ObjectId {
        let access = flags & O_ACCMODE;
        let end = self.create_object(Object::Pipe(name), flags);
        let empty = Pipe { capacity: DEFAULT_BYTES, ..Pipe::default() };
        let pipe = self.objects.pipes.entry(name).or_insert(empty);
        if access != O_WRONLY {
            pipe.readers.insert(end);
        }
        if access != O_RDONLY {
            pipe.writers.insert(end);
        }
        pipe.unmatched.insert(end);
        if !pipe.readers.is_empty() && !pipe.writers.is_empty() {
            for other in std::mem::take(&mut pipe.unmatched) {
                self.wake(Channel::Object(other));
            }
        }
        end
    }

    /// Completes the `open` of a named pipe.
    pub(in crate::kernel) fn await_other_end(
        &mut self,
        call: &Call,
        end: ObjectId,
        flags: c_int,
    ) -> Outcome {
        if let Object::Pipe(name) = self.object(end)
            && self.objects.pipes[name].unmatched.contains(&end)
            && flags & O_NONBLOCK == 0
        {
            self.hold_object(call, end);
            return Err(Stop::Wait(vec![Channel::Object(end)], OnSignal::MayRestart));
        }
        self.duplicate(call.process, end, flags & O_CLOEXEC != 0)
    }

    fn notify_readers(&mut self, name: ObjectId, events: c_int) {
        for reader in self.pipe_mut(name).readers.clone() {
            self.notify(reader, events);
        }
    }

    fn notify_writers(&mut self, name: ObjectId, events: c_int) {
        for writer in self.pipe_mut(name).writers.clone() {
            self.notify(writer, events);
        }
    }

    fn pipe_mut(&mut self, name: ObjectId) -> &mut Pipe {
        self.objects.pipes.get_mut(&name).expect("a pipe exists while one of its ends is open")
    }

    pub(super) fn write_pipe(&mut self, name: ObjectId, bytes: &[u8]) -> Outcome {
        if bytes.is_empty() {
            return Ok(0);
        }
        let pipe = self.pipe_mut(name);
        if pipe.readers.is_empty() {
            return Err(Errno::EPIPE.into());
        }
        let count = bytes.len().min(pipe.room());
        let is_atomic = bytes.len() <= PIPE_BUF;
        if count == 0 || (is_atomic && count < bytes.len()) {
            return Err(Errno::EAGAIN.into());
        }
        pipe.bytes.extend(&bytes[..count]);
        self.notify_readers(name, EPOLLIN);
        Ok(count)
    }

    pub(super) fn read_pipe(&mut self, name: ObjectId, room: usize) -> Outcome<Vec<u8>> {
        let pipe = self.pipe_mut(name);
        if pipe.bytes.is_empty() && !pipe.writers.is_empty() {
            return Err(Errno::EAGAIN.into());
        }
        let was_full = pipe.room() < PIPE_BUF;
        let bytes = pipe.bytes.drain(..room.min(pipe.bytes.len())).collect();
        if was_full {
            self.notify_writers(name, EPOLLOUT);
        }
        Ok(bytes)
    }

    pub(super) fn close_end_of_pipe(&mut self, name: ObjectId, end: ObjectId) {
        let pipe = self.pipe_mut(name);
        pipe.readers.remove(&end);
        pipe.writers.remove(&end);
        pipe.unmatched.remove(&end);
        match (pipe.readers.is_empty(), pipe.writers.is_empty()) {
            (true, true) => _ = self.objects.pipes.remove(&name),
            (true, false) => self.notify_writers(name, EPOLLERR | EPOLLHUP),
            (false, true) => self.notify_readers(name, EPOLLERR | EPOLLHUP),
            (false, false) => {}
        }
    }

    pub(super) fn size_of_pipe(&self, end: ObjectId) -> Outcome {
        match self.object(end) {
            Object::Pipe(name) => Ok(self.objects.pipes[name].capacity),
            _ => Err(Errno::EBADF.into()),
        }
    }

    pub(super) fn resize_pipe(&mut self, end: ObjectId, wanted: c_int) -> Outcome {
        let Object::Pipe(name) = *self.object(end) else { return Err(Errno::EBADF.into()) };
        let wanted = usize::try_from(wanted).map_err(|_| Errno::EINVAL)?;
        let capacity = wanted.max(PIPE_BUF).next_power_of_two();
        let pipe = self.pipe_mut(name);
        if capacity > MAX_BYTES {
            return Err(Errno::EPERM.into());
        }
        if capacity < pipe.bytes.len() {
            return Err(Errno::EBUSY.into());
        }
        pipe.capacity = capacity;
        self.notify_writers(name, EPOLLOUT);
        Ok(capacity)
    }
}
