//! Pipes. They count bytes where Linux counts pages, so they can hold more of small writes.

use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Handler, Outcome};
use libc::*;
use std::collections::VecDeque;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::pipe, |kernel, call| open_pipe(kernel, call, 0)),
    (Sysno::pipe2, |kernel, call| open_pipe(kernel, call, call.int(1))),
];

const DEFAULT_BYTES: usize = 64 << 10;
/// The default of `pipe-max-size`.
const MAX_BYTES: usize = 1 << 20;

pub(super) struct Pipe {
    bytes: VecDeque<u8>,
    capacity: usize,
    /// `None` once that end is closed.
    reader: Option<ObjectId>,
    writer: Option<ObjectId>,
}

impl Pipe {
    pub(super) fn readiness(&self, end: ObjectId) -> c_int {
        let mut events = 0;
        if self.reader == Some(end) && !self.bytes.is_empty() {
            events |= EPOLLIN;
        }
        if self.writer == Some(end) && self.room() >= PIPE_BUF {
            events |= EPOLLOUT;
        }
        if self.reader.is_none() {
            events |= EPOLLERR;
        }
        if self.writer.is_none() {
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

fn open_pipe(kernel: &mut Kernel, call: &Call, flags: c_int) -> Outcome {
    if flags & !(O_CLOEXEC | O_NONBLOCK) != 0 {
        return Err(EINVAL.into());
    }
    let ends = kernel.create_pipe(flags);
    kernel.install_pair(call, ends, flags, call.word(0))
}

impl Kernel {
    /// Returns references to the reading and the writing end.
    pub(super) fn create_pipe(&mut self, flags: c_int) -> [ObjectId; 2] {
        let name = self.objects.next_id();
        let reader = self.create_object(Object::Pipe(name), flags | O_RDONLY);
        let writer = self.create_object(Object::Pipe(name), flags | O_WRONLY);
        let pipe = Pipe {
            bytes: VecDeque::new(),
            capacity: DEFAULT_BYTES,
            reader: Some(reader),
            writer: Some(writer),
        };
        self.objects.pipes.insert(name, pipe);
        [reader, writer]
    }

    fn pipe_mut(&mut self, name: ObjectId) -> &mut Pipe {
        self.objects.pipes.get_mut(&name).expect("a pipe exists while one of its ends is open")
    }

    pub(super) fn write_pipe(&mut self, name: ObjectId, bytes: &[u8]) -> Outcome {
        if bytes.is_empty() {
            return Ok(0);
        }
        let pipe = self.pipe_mut(name);
        let reader = pipe.reader.ok_or(EPIPE)?;
        let count = bytes.len().min(pipe.room());
        let is_atomic = bytes.len() <= PIPE_BUF;
        if count == 0 || (is_atomic && count < bytes.len()) {
            return Err(EAGAIN.into());
        }
        pipe.bytes.extend(&bytes[..count]);
        self.notify(reader, EPOLLIN);
        Ok(count)
    }

    pub(super) fn read_pipe(&mut self, name: ObjectId, room: usize) -> Outcome<Vec<u8>> {
        let pipe = self.pipe_mut(name);
        if pipe.bytes.is_empty() && pipe.writer.is_some() {
            return Err(EAGAIN.into());
        }
        let was_full = pipe.room() < PIPE_BUF;
        let bytes = pipe.bytes.drain(..room.min(pipe.bytes.len())).collect();
        if was_full && let Some(writer) = pipe.writer {
            self.notify(writer, EPOLLOUT);
        }
        Ok(bytes)
    }

    pub(super) fn close_end_of_pipe(&mut self, name: ObjectId, end: ObjectId) {
        let pipe = self.pipe_mut(name);
        if pipe.reader == Some(end) {
            pipe.reader = None;
        } else {
            pipe.writer = None;
        }
        match pipe.reader.or(pipe.writer) {
            Some(other) => self.notify(other, EPOLLERR | EPOLLHUP),
            None => {
                self.objects.pipes.remove(&name);
            }
        }
    }

    pub(super) fn size_of_pipe(&self, end: ObjectId) -> Outcome {
        match self.object(end) {
            Object::Pipe(name) => Ok(self.objects.pipes[name].capacity),
            _ => Err(EBADF.into()),
        }
    }

    pub(super) fn resize_pipe(&mut self, end: ObjectId, wanted: c_int) -> Outcome {
        let Object::Pipe(name) = *self.object(end) else { return Err(EBADF.into()) };
        let wanted = usize::try_from(wanted).map_err(|_| EINVAL)?;
        let capacity = wanted.max(PIPE_BUF).next_power_of_two();
        let pipe = self.pipe_mut(name);
        if capacity > MAX_BYTES {
            return Err(EPERM.into());
        }
        if capacity < pipe.bytes.len() {
            return Err(EBUSY.into());
        }
        pipe.capacity = capacity;
        if let Some(writer) = pipe.writer {
            self.notify(writer, EPOLLOUT);
        }
        Ok(capacity)
    }
}
