//! Advisory locks: those of `flock`, and the record locks of processes and of open files.

use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::io::ObjectId;
use crate::kernel::tasks::Pid;
use bytemuck::{Pod, Zeroable};
use libc::*;
use nix::errno::Errno;
use std::collections::BTreeMap;
use std::ops::Range;

const MAX_LOCKS_PER_FILE: usize = 10_000;
/// The end of a range that covers all bytes that the file may ever have.
const NO_END: u64 = 1 << 63;

/// The locks of each file, in the order of their starts.
#[derive(Default)]
pub(super) struct Locks(BTreeMap<Node, Vec<Lock>>);

#[derive(Clone)]
struct Lock {
    owner: Owner,
    range: Range<u64>,
    is_exclusive: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Owner {
    Process(Pid),
    Object(ObjectId),
    /// A lock of `flock`, which does not conflict with the other two kinds.
    WholeFile(ObjectId),
}

/// A `struct flock`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Request {
    kind: u16,
    whence: u16,
    padding: u32,
    start: i64,
    length: i64,
    process: c_int,
    last_padding: u32,
}

const READ_LOCK: u16 = 0;
const WRITE_LOCK: u16 = 1;
const NO_LOCK: u16 = 2;

impl Lock {
    fn conflicts_with(&self, other: &Self) -> bool {
        self.owner != other.owner
            && matches!(self.owner, Owner::WholeFile(_))
                == matches!(other.owner, Owner::WholeFile(_))
            && (self.is_exclusive || other.is_exclusive)
            && self.range.start < other.range.end
            && other.range.start < self.range.end
    }
}

impl Locks {
    pub(super) fn move_to(&mut self, old: Node, new: Node) {
        if let Some(locks) = self.0.remove(&old) {
            self.0.insert(new, locks);
        }
    }

    fn of(&self, node: Node) -> &[Lock] {
        self.0.get(&node).map_or(&[], Vec::as_slice)
    }

    fn first_conflict(&self, node: Node, wanted: &Lock) -> Option<&Lock> {
        self.of(node).iter().find(|lock| lock.conflicts_with(wanted))
    }

    /// Returns true if the owner had a lock within the range.
    fn release(&mut self, node: Node, owner: Owner, range: &Range<u64>) -> bool {
        let mut has_released = false;
        let mut kept = Vec::new();
        for lock in self.0.remove(&node).unwrap_or_default() {
            if lock.owner != owner || lock.range.end <= range.start || range.end <= lock.range.start
            {
                kept.push(lock);
                continue;
            }
            has_released = true;
            for rest in [lock.range.start..range.start, range.end..lock.range.end] {
                if !rest.is_empty() {
                    kept.push(Lock { range: rest, ..lock });
                }
            }
        }
        if !kept.is_empty() {
            kept.sort_by_key(|lock| lock.range.start);
            self.0.insert(node, kept);
        }
        has_released
    }

    /// Adds a lock where its owner has none, and joins it with its neighbours.
    fn add(&mut self, node: Node, mut new: Lock) {
        let locks = self.0.entry(node).or_default();
        locks.retain(|lock| {
            let touches = lock.range.end == new.range.start || lock.range.start == new.range.end;
            let joins = touches && lock.owner == new.owner && lock.is_exclusive == new.is_exclusive;
            if joins {
                new.range =
                    lock.range.start.min(new.range.start)..lock.range.end.max(new.range.end);
            }
            !joins
        });
        locks.insert(locks.partition_point(|lock| lock.range.start <= new.range.start), new);
    }
}

impl Kernel {
    /// Carries out a command of `fcntl` other than those for duplicates and flags, such as `F_SETLK`.
    pub(in crate::kernel) fn control_file(
        &mut self,
        call: &mut Call,
        id: ObjectId,
        command: c_int,
        address: usize,
    ) -> Outcome {
        let owner = match command {
            F_GETLK | F_SETLK | F_SETLKW => Owner::Process(call.process),
            F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW => Owner::Object(id),
            // There are no leases, seals or hints.
            _ => return Err(Errno::EINVAL.into()),
        };
        let request: Request = call.memory.read(address)?;
        let range = self.range_of(id, &request)?;
        if request.kind > NO_LOCK || (owner == Owner::Object(id) && request.process != 0) {
            return Err(Errno::EINVAL.into());
        }
        let node = self.open_file_mut(id).node;
        let wanted = Lock { owner, range, is_exclusive: request.kind == WRITE_LOCK };
        if matches!(command, F_GETLK | F_OFD_GETLK) {
            return self.describe_conflict(call, address, node, &wanted, request);
        }
        let description = self.description(id);
        match request.kind {
            READ_LOCK if !description.is_readable() => Err(Errno::EBADF.into()),
            WRITE_LOCK if !description.is_writable() => Err(Errno::EBADF.into()),
            NO_LOCK => {
                self.unlock(node, owner, &wanted.range);
                Ok(0)
            }
            _ => self.lock(node, wanted, matches!(command, F_SETLKW | F_OFD_SETLKW)),
        }
    }

    fn range_of(&mut self, id: ObjectId, request: &Request) -> Outcome<Range<u64>> {
        let file = self.open_file_mut(id);
        let node = file.node;
        let base = match c_int::from(request.whence) {
            SEEK_SET => 0,
            SEEK_CUR => file.position,
            SEEK_END => self.status(node).size,
            _ => return Err(Errno::EINVAL.into()),
        };
        let edge = base.checked_add_signed(request.start).ok_or(Errno::EINVAL)?;
        if edge >= NO_END {
            return Err(Errno::EOVERFLOW.into());
        }
        let other_edge = match request.length {
            0 => NO_END,
            length => edge.checked_add_signed(length).ok_or(Errno::EINVAL)?,
        };
        if other_edge > NO_END {
            return Err(Errno::EOVERFLOW.into());
        }
        Ok(edge.min(other_edge)..edge.max(other_edge))
    }

    fn describe_conflict(
        &self,
        call: &Call,
        address: usize,
        node: Node,
        wanted: &Lock,
        mut answer: Request,
    ) -> Outcome {
        if answer.kind == NO_LOCK {
            return Err(Errno::EINVAL.into());
        }
        answer.kind = NO_LOCK;
        if let Some(Lock { owner, range, is_exclusive }) =
            self.files.locks.first_conflict(node, wanted)
        {
            answer.kind = if *is_exclusive { WRITE_LOCK } else { READ_LOCK };
            answer.whence = 0;
            answer.start = range.start.cast_signed();
            answer.length =
                if range.end == NO_END { 0 } else { (range.end - range.start).cast_signed() };
            answer.process = if let Owner::Process(process) = owner { process.0 } else { -1 };
        }
        call.memory.write(address, &answer)?;
        Ok(0)
    }

    fn lock(&mut self, node: Node, wanted: Lock, may_wait: bool) -> Outcome {
        if self.files.locks.first_conflict(node, &wanted).is_some() {
            if may_wait {
                return Err(Stop::Wait(vec![Channel::FileLocks], OnSignal::MayRestart));
            }
            return Err(Errno::EAGAIN.into());
        }
        if self.files.locks.of(node).len() >= MAX_LOCKS_PER_FILE {
            return Err(Errno::ENOLCK.into());
        }
        self.unlock(node, wanted.owner, &wanted.range);
        self.files.locks.add(node, wanted);
        Ok(0)
    }

    fn unlock(&mut self, node: Node, owner: Owner, range: &Range<u64>) {
        if self.files.locks.release(node, owner, range) {
            self.wake(Channel::FileLocks);
        }
    }

    /// Releases the record locks that a process has on a file of which it closes any descriptor.
    pub(in crate::kernel) fn on_close_of_descriptor(&mut self, process: Pid, id: ObjectId) {
        if let Some(node) = self.node_of(id)
            && self.description(id).flags & O_PATH == 0
        {
            self.unlock(node, Owner::Process(process), &(0..NO_END));
        }
    }

    pub(super) fn release_locks_of_object(&mut self, id: ObjectId, node: Node) {
        self.unlock(node, Owner::Object(id), &(0..NO_END));
        self.unlock(node, Owner::WholeFile(id), &(0..NO_END));
    }
}

pub(in crate::kernel) fn flock(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let operation = call.int(1);
    let kind = operation & !LOCK_NB;
    if !matches!(kind, LOCK_SH | LOCK_EX | LOCK_UN) {
        return Err(Errno::EINVAL.into());
    }
    let id = kernel.usable_object(call, fd)?;
    // Loggers lock their standard output. Their writes to it are atomic anyway.
    let Some(node) = kernel.node_of(id) else { return Ok(0) };
    let wanted =
        Lock { owner: Owner::WholeFile(id), range: 0..NO_END, is_exclusive: kind == LOCK_EX };
    // As on Linux, a change of the kind gives up the old lock, even if the new one is refused.
    kernel.unlock(node, wanted.owner, &wanted.range);
    if kind == LOCK_UN {
        return Ok(0);
    }
    kernel.lock(node, wanted, operation & LOCK_NB == 0)
}
