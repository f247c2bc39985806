//! Watches of files and folders. Only the node's own files ever change, so the others can be watched, but have no events.

use super::file_systems::MEMFD_PREFIX;
use super::paths::UserPath;
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::io::{Object, ObjectId};
use interregnum_sim::files::FileId;
use libc::*;
use nix::errno::Errno;
use std::collections::{BTreeMap, VecDeque};
use syscalls::Sysno;

/// The default of `max_queued_events`.
const MAX_QUEUED_EVENTS: usize = 16_384;
/// The value of `max_user_watches`.
const MAX_WATCHES: usize = 65_536;
/// The size of an event without its name. Names are padded to a multiple of it.
const HEADER_BYTES: usize = size_of::<inotify_event>();
const KNOWN_BITS: u32 = {
    let reports = IN_UNMOUNT | IN_Q_OVERFLOW | IN_IGNORED | IN_ISDIR;
    let options = IN_ONLYDIR | IN_DONT_FOLLOW | IN_EXCL_UNLINK | IN_MASK_CREATE | IN_MASK_ADD;
    IN_ALL_EVENTS | reports | options | IN_ONESHOT
};

/// The object behind a descriptor of `inotify`.
#[derive(Default)]
pub(in crate::kernel) struct Inotify {
    /// The watched files, by the numbers of their watches.
    watched: BTreeMap<c_int, Node>,
    latest_number: c_int,
    /// Each event has the layout in which it is read.
    queue: VecDeque<Vec<u8>>,
}

/// The watches of all instances, by their files.
#[derive(Default)]
pub(super) struct Watchers {
    watches: BTreeMap<(Node, ObjectId), Watch>,
    latest_cookie: u32,
}

#[derive(Clone, Copy)]
struct Watch {
    number: c_int,
    mask: u32,
}

impl Watchers {
    /// Returns the number that connects the two events of a rename.
    pub(super) const fn new_cookie(&mut self) -> u32 {
        self.latest_cookie = self.latest_cookie % u32::MAX + 1;
        self.latest_cookie
    }

    fn of(&self, file: FileId) -> Vec<(ObjectId, Watch)> {
        let node = Node::Own(file);
        let watches = self.watches.range((node, ObjectId::LOWEST)..);
        watches.take_while(|(key, _)| key.0 == node).map(|(key, watch)| (key.1, *watch)).collect()
    }
}

impl Inotify {
    pub(in crate::kernel) fn readiness(&self) -> c_int {
        if self.queue.is_empty() { 0 } else { EPOLLIN }
    }

    pub(in crate::kernel) fn unread_bytes(&self) -> usize {
        self.queue.iter().map(Vec::len).sum()
    }

    fn add(&mut self, event: Vec<u8>) {
        // As on Linux, an event that repeats the latest unread one is left out.
        if self.queue.back() == Some(&event) {
            return;
        }
        let overflow = || encode(-1, IN_Q_OVERFLOW, 0, b"");
        if self.queue.len() < MAX_QUEUED_EVENTS {
            self.queue.push_back(event);
        } else if self.queue.back() != Some(&overflow()) {
            self.queue.push_back(overflow());
        }
    }
}

fn encode(watch: c_int, mask: u32, cookie: u32, name: &[u8]) -> Vec<u8> {
    let name_bytes =
        if name.is_empty() { 0 } else { (name.len() + 1).next_multiple_of(HEADER_BYTES) };
    let header = [watch.cast_unsigned(), mask, cookie, u32::try_from(name_bytes).unwrap_or(0)];
    let mut event = [bytemuck::bytes_of(&header), name].concat();
    event.resize(HEADER_BYTES + name_bytes, 0);
    event
}

/// Also answers `inotify_init`, which has no flags.
pub(in crate::kernel) fn inotify_init1(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let flags = if call.number == Sysno::inotify_init { 0 } else { call.int(0) };
    if flags & !(IN_CLOEXEC | IN_NONBLOCK) != 0 {
        return Err(Errno::EINVAL.into());
    }
    kernel.install(call.process, Object::Inotify(Inotify::default()), O_RDONLY | flags)
}

pub(in crate::kernel) fn inotify_add_watch(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let pathname = call.word(1);
    let mask = call.unsigned(2);
    let id = kernel.object_id(call.process, fd)?;
    kernel.inotify_mut(id)?;
    if mask == 0
        || mask & !KNOWN_BITS != 0
        || (mask & IN_MASK_ADD != 0 && mask & IN_MASK_CREATE != 0)
    {
        return Err(Errno::EINVAL.into());
    }
    let following = if mask & IN_DONT_FOLLOW == 0 { 0 } else { AT_SYMLINK_NOFOLLOW };
    let node = kernel.find(&UserPath::of(call, pathname)?, following)?;
    if mask & IN_ONLYDIR != 0 && !kernel.is_folder(node) {
        return Err(Errno::ENOTDIR.into());
    }
    kernel.require_access(node, R_OK)?;
    let watch = match kernel.files.watchers.watches.get(&(node, id)) {
        Some(_) if mask & IN_MASK_CREATE != 0 => return Err(Errno::EEXIST.into()),
        Some(old) if mask & IN_MASK_ADD != 0 => Watch { mask: old.mask | mask, ..*old },
        Some(old) => Watch { mask, ..*old },
        None if kernel.files.watchers.watches.len() >= MAX_WATCHES => {
            return Err(Errno::ENOSPC.into());
        }
        None => {
            let inotify = kernel.inotify_mut(id)?;
            inotify.latest_number += 1;
            inotify.watched.insert(inotify.latest_number, node);
            Watch { number: inotify.latest_number, mask }
        }
    };
    kernel.files.watchers.watches.insert((node, id), watch);
    Ok(watch.number.unsigned_abs() as usize)
}

pub(in crate::kernel) fn inotify_rm_watch(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let wd = call.int(1);
    let id = kernel.object_id(call.process, fd)?;
    kernel.end_watch(id, wd)?;
    Ok(0)
}

impl Kernel {
    pub(super) fn move_watches(&mut self, old: Node, new: Node) {
        let watches = &mut self.files.watchers.watches;
        for ((_, id), watch) in Vec::from_iter(watches.extract_if(.., |(node, _), _| *node == old))
        {
            self.files.watchers.watches.insert((new, id), watch);
            if let Ok(inotify) = self.inotify_mut(id) {
                inotify.watched.insert(watch.number, new);
            }
        }
    }

    fn inotify_mut(&mut self, id: ObjectId) -> Outcome<&mut Inotify> {
        match &mut self.description_mut(id).object {
            Object::Inotify(inotify) => Ok(inotify),
            _ => Err(Errno::EINVAL.into()),
        }
    }

    pub(in crate::kernel) fn read_events(&mut self, id: ObjectId, room: usize) -> Outcome<Vec<u8>> {
        let queue = &mut self.inotify_mut(id)?.queue;
        if queue.front().ok_or(Errno::EAGAIN)?.len() > room {
            return Err(Errno::EINVAL.into());
        }
        let mut bytes = Vec::new();
        while let Some(event) = queue.pop_front_if(|event| bytes.len() + event.len() <= room) {
            bytes.extend(event);
        }
        Ok(bytes)
    }

    pub(in crate::kernel) fn close_inotify(&mut self, id: ObjectId, inotify: Inotify) {
        for node in inotify.watched.into_values() {
            self.files.watchers.watches.remove(&(node, id));
        }
    }

    /// Returns the flag that events have if they concern a folder.
    pub(super) fn folder_flag(&self, file: FileId) -> u32 {
        if self.is_folder(Node::Own(file)) { IN_ISDIR } else { 0 }
    }

    /// Reports an event such as `IN_MODIFY` to the watches of a file and of its folder.
    pub(super) fn tell_watchers(&mut self, file: FileId, event: u32) {
        if self.files.watchers.watches.is_empty() {
            return;
        }
        let event = event | self.folder_flag(file);
        let inode = self.files.store.inode(file);
        // A file that `memfd_create` has made never had a folder.
        if file != FileId::ROOT && !inode.name().starts_with(MEMFD_PREFIX) {
            let name = inode.name().clone();
            let removal_flag = if inode.links == 0 { IN_EXCL_UNLINK } else { 0 };
            self.tell_watchers_of_folder(inode.parent, &name, event | removal_flag, 0);
        }
        self.tell_own_watchers(file, event);
    }

    pub(super) fn tell_own_watchers(&mut self, file: FileId, event: u32) {
        self.tell_watchers_of_folder(file, b"", event, 0);
    }

    /// Reports an event of the entry `name`, or of the folder itself if the name is empty. `IN_EXCL_UNLINK` in `event` says that
    /// the entry has been removed.
    pub(super) fn tell_watchers_of_folder(
        &mut self,
        folder: FileId,
        name: &[u8],
        event: u32,
        cookie: u32,
    ) {
        for (id, watch) in self.files.watchers.of(folder) {
            let shared = watch.mask & event;
            if shared & IN_ALL_EVENTS != 0 && shared & IN_EXCL_UNLINK == 0 {
                self.queue_event(id, encode(watch.number, event & !IN_EXCL_UNLINK, cookie, name));
                if watch.mask & IN_ONESHOT != 0 {
                    _ = self.end_watch(id, watch.number);
                }
            }
        }
    }

    pub(super) fn end_watches_of(&mut self, file: FileId) {
        self.tell_own_watchers(file, IN_DELETE_SELF);
        for (id, watch) in self.files.watchers.of(file) {
            _ = self.end_watch(id, watch.number);
        }
    }

    fn end_watch(&mut self, id: ObjectId, number: c_int) -> Outcome<()> {
        let node = self.inotify_mut(id)?.watched.remove(&number).ok_or(Errno::EINVAL)?;
        self.files.watchers.watches.remove(&(node, id));
        self.queue_event(id, encode(number, IN_IGNORED, 0, b""));
        Ok(())
    }

    fn queue_event(&mut self, id: ObjectId, event: Vec<u8>) {
        self.inotify_mut(id).expect("a watch belongs to an open instance").add(event);
        self.notify(id, EPOLLIN);
    }
}
