//! The open objects of a node. Each lives until its last reference is gone.

use super::epoll::{Epoll, WatchKey};
use super::eventfd::Counter;
use super::netlink::Netlink;
use super::pipes::Pipe;
use super::timerfd::Timer;
use super::unix::{UnixName, UnixSocket};
use crate::kernel::call::{Call, Channel, Outcome};
use crate::kernel::files::{Inotify, OpenFile};
use crate::kernel::tasks::{Pid, SignalSet, Tid};
use crate::kernel::{Kernel, Stream};
use libc::*;
use litemap::LiteMap;
use nix::errno::Errno;
use std::collections::{BTreeMap, BTreeSet};

/// The most objects of a node, like `fs.file-max`.
const MAX_OBJECTS: usize = 1 << 18;
/// The flags of `open` that `F_GETFL` does not report.
const OPENING_FLAGS: c_int = O_CLOEXEC | O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC;
/// Linux has one inode for all objects of `epoll`, `eventfd` and their relatives.
const SHARED_INODE: u64 = 1;

/// The name of an open file description. It is never used again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::kernel) struct ObjectId(pub(super) u64);

impl ObjectId {
    pub(in crate::kernel) const LOWEST: Self = Self(0);
}

#[derive(Default)]
pub(in crate::kernel) struct Objects {
    open: BTreeMap<ObjectId, Description>,
    created_count: u64,
    /// The object that the present call of each thread has waited for.
    held: LiteMap<Tid, ObjectId>,
    /// A pipe without a file has the name of its reading end.
    pub(super) pipes: BTreeMap<ObjectId, Pipe>,
    /// The pipe behind the standard input of a client.
    pub(super) input: Option<ObjectId>,
    pub(super) unix_names: BTreeMap<UnixName, ObjectId>,
    pub(super) signal_readers: BTreeSet<ObjectId>,
    /// The processes that get `SIGIO` after the present call. A signal can end a process and close objects that the call uses.
    pub(super) due_signals: BTreeSet<Pid>,
}

pub(in crate::kernel) enum Object {
    /// A file, a folder or a device such as `/dev/null`.
    File(OpenFile),
    /// The standard output or error of the first process, or of a job.
    Console(Stream),
    /// One end of the pipe with this name.
    Pipe(ObjectId),
    /// A socket of TCP or UDP, with its number in the network.
    Internet(c_int),
    Unix(UnixSocket),
    Netlink(Netlink),
    Epoll(Epoll),
    Counter(Counter),
    Timer(Timer),
    Inotify(Inotify),
    /// A `signalfd` for these signals.
    Signals(SignalSet),
}

impl Object {
    pub(super) const fn is_socket(&self) -> bool {
        matches!(self, Self::Internet(_) | Self::Unix(_) | Self::Netlink(_))
    }
}

/// The state that duplicates of a descriptor share.
pub(in crate::kernel) struct Description {
    pub(in crate::kernel) object: Object,
    /// The flags of `F_GETFL`.
    pub(in crate::kernel) flags: c_int,
    /// The number of descriptors, waiting calls and messages of Unix sockets that keep the object open.
    reference_count: usize,
    /// Each `epoll` that watches the object, with the key of its watch.
    pub(super) watchers: BTreeSet<(ObjectId, WatchKey)>,
}

impl Description {
    pub(in crate::kernel) const fn is_readable(&self) -> bool {
        matches!(self.flags & (O_ACCMODE | O_PATH), O_RDONLY | O_RDWR)
    }

    pub(in crate::kernel) const fn is_writable(&self) -> bool {
        matches!(self.flags & (O_ACCMODE | O_PATH), O_WRONLY | O_RDWR)
    }
}

impl Objects {
    /// Returns the name that the next object gets.
    pub(super) const fn next_id(&self) -> ObjectId {
        ObjectId(self.created_count + 1)
    }

    pub(in crate::kernel) fn all(&self) -> impl Iterator<Item = (ObjectId, &Description)> {
        self.open.iter().map(|(id, description)| (*id, description))
    }

    pub(super) fn is_open(&self, id: ObjectId) -> bool {
        self.open.contains_key(&id)
    }

    pub(super) fn require_room(&self) -> Outcome<()> {
        if self.open.len() > MAX_OBJECTS { Err(Errno::ENFILE.into()) } else { Ok(()) }
    }
}

impl Kernel {
    pub(in crate::kernel) fn description(&self, id: ObjectId) -> &Description {
        &self.objects.open[&id]
    }

    pub(in crate::kernel) fn description_mut(&mut self, id: ObjectId) -> &mut Description {
        self.objects.open.get_mut(&id).expect("the object is open")
    }

    pub(super) fn object(&self, id: ObjectId) -> &Object {
        &self.description(id).object
    }

    pub(super) fn object_mut(&mut self, id: ObjectId) -> &mut Object {
        &mut self.description_mut(id).object
    }

    /// Returns the type of an object that is no file, such as `S_IFSOCK`, and the inode that `fstat` reports.
    pub(in crate::kernel) fn type_and_inode(&self, id: ObjectId) -> (u32, u64) {
        match self.object(id) {
            Object::Pipe(pipe) => (S_IFIFO, SHARED_INODE + pipe.0),
            Object::Console(_) => (S_IFIFO, SHARED_INODE + id.0),
            object if object.is_socket() => (S_IFSOCK, SHARED_INODE + id.0),
            _ => (0, SHARED_INODE),
        }
    }

    /// Opens an object with one reference, which the caller must pass on or release.
    pub(super) fn create_object(&mut self, object: Object, flags: c_int) -> ObjectId {
        let id = self.objects.next_id();
        self.objects.created_count += 1;
        let description = Description {
            object,
            flags: flags & !OPENING_FLAGS,
            reference_count: 1,
            watchers: BTreeSet::new(),
        };
        self.objects.open.insert(id, description);
        id
    }

    pub(super) fn retain_object(&mut self, id: ObjectId) {
        self.description_mut(id).reference_count += 1;
    }

    pub(super) fn release_object(&mut self, id: ObjectId) {
        // Unix sockets can hold each other in a chain that is too long for recursion.
        let mut released = vec![id];
        while let Some(id) = released.pop() {
            let description = self.description_mut(id);
            description.reference_count -= 1;
            if description.reference_count == 0 {
                released.extend(self.close_object(id));
            }
        }
    }

    /// Returns the references that the object has had to others.
    fn close_object(&mut self, id: ObjectId) -> Vec<ObjectId> {
        for (epoll, key) in std::mem::take(&mut self.description_mut(id).watchers) {
            self.remove_watch(epoll, key);
        }
        let Some(description) = self.objects.open.remove(&id) else { return Vec::new() };
        match description.object {
            Object::File(file) => self.close_file(id, file, description.flags),
            Object::Inotify(inotify) => self.close_inotify(id, inotify),
            Object::Pipe(pipe) => self.close_end_of_pipe(pipe, id),
            Object::Internet(socket) => self.net.close(socket),
            Object::Unix(socket) => return self.close_unix_socket(id, socket),
            Object::Epoll(epoll) => self.close_epoll(id, &epoll),
            Object::Timer(_) => self.close_timer(id),
            Object::Signals(_) => {
                self.objects.signal_readers.remove(&id);
            }
            Object::Console(_) | Object::Netlink(_) | Object::Counter(_) => {}
        }
        Vec::new()
    }

    /// Returns the object of a call's descriptor. As on Linux, a call that waits keeps its object, even if another thread
    /// closes the descriptor or gives its number to another object.
    pub(in crate::kernel) fn object_of_call(&self, call: &Call, fd: c_int) -> Outcome<ObjectId> {
        match self.held_object(call) {
            Some(id) => Ok(id),
            None => self.object_id(call.process, fd),
        }
    }

    /// Returns the object for which an earlier attempt at this call has waited.
    pub(in crate::kernel) fn held_object(&self, call: &Call) -> Option<ObjectId> {
        if call.has_waited { self.objects.held.get(&call.thread).copied() } else { None }
    }

    /// Returns true if the call of this thread waits with a file.
    pub(in crate::kernel) fn holds_file(&self, thread: Tid) -> bool {
        self.objects.held.get(&thread).is_some_and(|id| matches!(self.object(*id), Object::File(_)))
    }

    /// Keeps the object of a call open until [`Self::release_object_of`].
    pub(in crate::kernel) fn hold_object(&mut self, call: &Call, id: ObjectId) {
        self.retain_object(id);
        if let Some(earlier) = self.objects.held.insert(call.thread, id) {
            self.release_object(earlier);
        }
    }

    /// Releases the object that a call has waited for. The scheduler calls this when such a call or its thread ends.
    pub(in crate::kernel) fn release_object_of(&mut self, thread: Tid) {
        if let Some(id) = self.objects.held.remove(&thread) {
            self.release_object(id);
            self.wake(Channel::Holder(thread));
        }
    }
}
