//! Opens and closes files.

use super::file_systems::MEMFD_PREFIX;
use super::paths::{LastLink, Place, UserPath};
use super::processes::Part;
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::io::{Object, ObjectId};
use crate::kernel::tasks::Pid;
use interregnum_core::FileOperation;
use interregnum_sim::files::{FileId, Kind, Name};
use libc::*;
use nix::errno::Errno;
use std::collections::BTreeMap;

/// The flags that count beside `O_PATH`.
const PATH_FLAGS: c_int = O_PATH | O_CLOEXEC | O_DIRECTORY | O_NOFOLLOW;
/// It includes the final zero.
const MAX_MEMFD_NAME_BYTES: usize = 250;

pub(in crate::kernel) struct OpenFile {
    pub(super) node: Node,
    /// It counts bytes, except in a folder.
    pub(in crate::kernel) position: u64,
    /// The content of a file that the kernel makes up, as of the last read from its start.
    pub(super) text: Vec<u8>,
    /// The names in a folder that the store does not have, by their positions, as of the last read from its start.
    pub(super) listing: BTreeMap<u64, Name>,
    /// The failed syncs of its file that came before it was opened, or that it has reported.
    pub(super) known_failed_syncs: u64,
}

/// A file that a process may execute.
pub(in crate::kernel) struct Executable {
    /// The path as the node sees it, without symbolic links.
    pub(in crate::kernel) path: String,
    /// A real file with its content, open only for reading.
    pub(in crate::kernel) file: std::fs::File,
    /// True for a file of the root folder with the set-uid bit. Its owner is taken to be root.
    pub(in crate::kernel) becomes_root: bool,
}

pub(in crate::kernel) fn open(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let flags = call.int(1);
    let mode = call.int(2);
    open_path(kernel, call, &UserPath::of(call, pathname)?, flags, mode)
}

pub(in crate::kernel) fn openat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let flags = call.int(2);
    let mode = call.int(3);
    open_path(kernel, call, &UserPath::at(call, dirfd, pathname)?, flags, mode)
}

pub(in crate::kernel) fn openat2(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    const MAX_BYTES: usize = 4096;
    const CONFINEMENTS: u64 = RESOLVE_BENEATH | RESOLVE_IN_ROOT;
    const ALL_LIMITS: u64 = CONFINEMENTS
        | RESOLVE_NO_XDEV
        | RESOLVE_NO_MAGICLINKS
        | RESOLVE_NO_SYMLINKS
        | RESOLVE_CACHED;
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let how = call.word(2);
    let size = call.word(3);
    if size < size_of::<open_how>() {
        return Err(Errno::EINVAL.into());
    }
    if size > MAX_BYTES {
        return Err(Errno::E2BIG.into());
    }
    // A later version of the struct is accepted if its further fields are zero.
    if call.memory.read_bytes(how, size)?[size_of::<open_how>()..].iter().any(|byte| *byte != 0) {
        return Err(Errno::E2BIG.into());
    }
    let [flags, mode, limits]: [u64; 3] = call.memory.read(how)?;
    let flags = c_int::try_from(flags).map_err(|_| Errno::EINVAL)?;
    let mode = c_int::try_from(mode).map_err(|_| Errno::EINVAL)?;
    let creates = flags & O_CREAT != 0 || flags & O_TMPFILE == O_TMPFILE;
    let allowed_mode = if creates { 0o7777 } else { 0 };
    let has_needless_flags = flags & O_PATH != 0 && flags & !PATH_FLAGS != 0;
    let has_wrong_limits = limits & !ALL_LIMITS != 0 || limits & CONFINEMENTS == CONFINEMENTS;
    if mode & !allowed_mode != 0 || has_needless_flags || has_wrong_limits {
        return Err(Errno::EINVAL.into());
    }
    if limits & RESOLVE_CACHED != 0 && (creates || flags & O_TRUNC != 0) {
        return Err(Errno::EAGAIN.into());
    }
    let path = UserPath { limits, ..UserPath::at(call, dirfd, pathname)? };
    open_path(kernel, call, &path, flags, mode)
}

pub(in crate::kernel) fn creat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let mode = call.int(1);
    open_path(kernel, call, &UserPath::of(call, pathname)?, O_CREAT | O_WRONLY | O_TRUNC, mode)
}

fn open_path(
    kernel: &mut Kernel,
    call: &Call,
    path: &UserPath,
    mut flags: c_int,
    mode: c_int,
) -> Outcome {
    // Only the `open` of a named pipe waits.
    if let Some(end) = kernel.held_object(call) {
        return kernel.await_other_end(call, end, flags);
    }
    if flags & O_PATH != 0 {
        flags &= PATH_FLAGS;
    }
    if flags & O_TMPFILE == O_TMPFILE {
        return Err(Errno::EOPNOTSUPP.into());
    }
    if flags & (O_CREAT | O_DIRECTORY) == O_CREAT | O_DIRECTORY {
        return Err(Errno::EINVAL.into());
    }
    kernel.free_descriptor(path.process, 0)?;
    let is_exclusive = flags & (O_CREAT | O_EXCL) == O_CREAT | O_EXCL;
    let last_link = if (flags & O_NOFOLLOW != 0 || is_exclusive) && !path.text.ends_with(b"/") {
        LastLink::Keep
    } else if flags & O_CREAT != 0 {
        LastLink::FollowWithoutSlash
    } else {
        LastLink::Follow
    };
    let place = kernel.locate(path, last_link)?;
    if flags & O_CREAT != 0 && place.must_be_folder && place.has_plain_name() {
        return Err(Errno::EISDIR.into());
    }
    let node = match place.node {
        Some(_) if is_exclusive => return Err(Errno::EEXIST.into()),
        Some(Node::Process(owner, Part::Object(number))) if flags & O_DIRECTORY == 0 => {
            return reopen(kernel, path.process, kernel.object_id(owner, number)?, flags);
        }
        Some(node) => prepare(kernel, &place, node, flags)?,
        None if flags & O_CREAT != 0 => {
            Node::Own(kernel.create(path.process, &place, Kind::Regular, mode)?)
        }
        None => return Err(Errno::ENOENT.into()),
    };
    match node {
        Node::Own(file) if kernel.type_of(node) == S_IFIFO && flags & O_PATH == 0 => {
            kernel.open_named_pipe(call, file.0, flags)
        }
        _ => kernel.install_file(path.process, node, flags),
    }
}

/// Opens a pipe through `/proc`.
fn reopen(kernel: &mut Kernel, process: Pid, id: ObjectId, flags: c_int) -> Outcome {
    if kernel.type_and_inode(id).0 != S_IFIFO {
        return Err(Errno::ENXIO.into());
    }
    kernel.reopen_pipe(process, id, flags)
}

/// Checks that an existing file can be opened, and truncates it if the flags say so. Returns the file to open.
fn prepare(kernel: &mut Kernel, place: &Place, node: Node, flags: c_int) -> Outcome<Node> {
    let kind = kernel.type_of(node);
    if kind != S_IFDIR && (place.must_be_folder || flags & O_DIRECTORY != 0) {
        return Err(Errno::ENOTDIR.into());
    }
    if flags & O_PATH != 0 {
        return Ok(node);
    }
    let mut wanted = match flags & O_ACCMODE {
        O_RDONLY => R_OK,
        O_WRONLY => W_OK,
        _ => R_OK | W_OK,
    };
    if flags & O_TRUNC != 0 {
        wanted |= W_OK;
    }
    match kind {
        S_IFLNK => return Err(Errno::ELOOP.into()),
        S_IFSOCK => return Err(Errno::ENXIO.into()),
        S_IFDIR if wanted & W_OK != 0 || flags & O_CREAT != 0 => return Err(Errno::EISDIR.into()),
        _ => kernel.require_access(node, wanted)?,
    }
    let node = if wanted & W_OK == 0 { node } else { kernel.make_changeable(node)? };
    if let Node::Own(file) = node
        && flags & O_TRUNC != 0
        && kind == S_IFREG
    {
        kernel.await_writer(file)?;
        kernel.require_disk_for_file(FileOperation::Change, file)?;
        kernel.change_files(|files| files.resize(file, 0))?;
        kernel.tell_watchers(file, IN_MODIFY);
    }
    Ok(node)
}

pub(in crate::kernel) fn memfd_create(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let name = call.word(0);
    let flags = call.unsigned(1);
    if flags & !(MFD_CLOEXEC | MFD_ALLOW_SEALING) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let name = match call.memory.read_text(name, MAX_MEMFD_NAME_BYTES) {
        Err(Errno::ENAMETOOLONG) => return Err(Errno::EINVAL.into()),
        name => [MEMFD_PREFIX, &name?].concat(),
    };
    let file = kernel.change_files(|files| files.store.create_unnamed(&name, 0o777))?;
    let closing = if flags & MFD_CLOEXEC == 0 { 0 } else { O_CLOEXEC };
    kernel.install_file(call.process, Node::Own(file), O_RDWR | closing)
}

impl Kernel {
    fn install_file(&mut self, process: Pid, node: Node, flags: c_int) -> Outcome {
        let mut known_failed_syncs = 0;
        if let Node::Own(file) = node {
            self.files.store.open(file);
            known_failed_syncs = self.files.store.inode(file).failed_sync_count;
            if flags & O_PATH == 0 {
                self.tell_watchers(file, IN_OPEN);
            }
        }
        let file = OpenFile {
            node,
            position: 0,
            text: Vec::new(),
            listing: BTreeMap::new(),
            known_failed_syncs,
        };
        self.install(process, Object::File(file), flags)
    }

    /// Closes a file whose last descriptor is gone.
    pub(in crate::kernel) fn close_file(&mut self, id: ObjectId, file: OpenFile, flags: c_int) {
        self.release_locks_of_object(id, file.node);
        if let Node::Own(file) = file.node {
            match flags & (O_ACCMODE | O_PATH) {
                O_WRONLY | O_RDWR => self.tell_watchers(file, IN_CLOSE_WRITE),
                O_RDONLY => self.tell_watchers(file, IN_CLOSE_NOWRITE),
                _ => {}
            }
            self.files.store.close(file);
            self.forget_if_gone(file);
        }
    }

    /// Returns the object of a descriptor, for a call that `O_PATH` does not allow.
    pub(super) fn usable_object(&self, call: &Call, fd: c_int) -> Outcome<ObjectId> {
        let id = self.object_id(call.process, fd)?;
        if self.description(id).flags & O_PATH == 0 { Ok(id) } else { Err(Errno::EBADF.into()) }
    }

    /// Returns `None` if the object is no file.
    pub(super) fn node_of(&self, id: ObjectId) -> Option<Node> {
        match &self.description(id).object {
            Object::File(file) => Some(file.node),
            _ => None,
        }
    }

    pub(super) fn open_file_mut(&mut self, id: ObjectId) -> &mut OpenFile {
        match &mut self.description_mut(id).object {
            Object::File(file) => file,
            _ => unreachable!("the caller has checked that the object is a file"),
        }
    }

    /// Returns the file of an object if it is an own and regular one.
    pub(super) fn own_regular_file(&self, id: ObjectId) -> Option<FileId> {
        match self.node_of(id)? {
            node @ Node::Own(file) if self.type_of(node) == S_IFREG => Some(file),
            _ => None,
        }
    }

    /// Finds a file for `execveat`. `folder` may be `AT_FDCWD`, and an empty path stands for that descriptor itself.
    pub(in crate::kernel) fn open_executable(
        &mut self,
        process: Pid,
        folder: c_int,
        path: &[u8],
    ) -> Outcome<Executable> {
        let flags = if folder == AT_FDCWD { 0 } else { AT_EMPTY_PATH };
        let node = self.find(&UserPath::new(process, folder, path.to_vec()), flags)?;
        self.require_access(node, X_OK)?;
        let file = match node {
            _ if self.type_of(node) != S_IFREG => return Err(Errno::EACCES.into()),
            Node::Own(file) if self.is_open_for_writing(file) => return Err(Errno::ETXTBSY.into()),
            Node::Own(file) => self.change_files(|files| files.real_copy(file))?,
            Node::Real(id) => self.files.tree.real.entry(id).open()?,
            Node::Fixed(_) | Node::Process(..) => return Err(Errno::EACCES.into()),
        };
        let path = String::from_utf8_lossy(&self.path_of(node)).into_owned();
        let becomes_root = matches!(node, Node::Real(_)) && self.mode_of(node) & S_ISUID != 0;
        Ok(Executable { path, file, becomes_root })
    }

    pub(in crate::kernel) const fn has_root(&self) -> bool {
        self.files.tree.has_root
    }

    /// Returns the content of a file such as `/etc/passwd`.
    pub(in crate::kernel) fn read_whole_file(
        &mut self,
        process: Pid,
        path: &str,
    ) -> Outcome<Vec<u8>> {
        let node = self.find(&UserPath::new(process, AT_FDCWD, path.into()), 0)?;
        match node {
            _ if self.type_of(node) != S_IFREG => Err(Errno::EINVAL.into()),
            Node::Own(file) => self.files.read(file, 0, usize::MAX),
            Node::Real(id) => self.files.tree.real.entry(id).read(),
            Node::Fixed(index) => Ok(self.read_fixed_file(index).into_bytes()),
            Node::Process(..) => Err(Errno::EINVAL.into()),
        }
    }

    /// The descriptor that `memfd_create` returns does not count.
    fn is_open_for_writing(&self, file: FileId) -> bool {
        let mut writers = self.objects.all().filter(|(_, description)| description.is_writable());
        self.files.store.inode(file).links > 0
            && writers.any(|(id, _)| self.node_of(id) == Some(Node::Own(file)))
    }

    /// Creates the file of a Unix socket for `bind`, and returns its inode.
    pub(in crate::kernel) fn create_socket_file(
        &mut self,
        process: Pid,
        path: &[u8],
    ) -> Outcome<u64> {
        let path = UserPath::new(process, AT_FDCWD, path.to_vec());
        let place = self.locate(&path, LastLink::Keep)?;
        if place.node.is_some() {
            return Err(Errno::EADDRINUSE.into());
        }
        Ok(self.create(process, &place, Kind::Socket, 0o777)?.0)
    }

    /// Returns the inode of a Unix socket's file for `connect`.
    pub(in crate::kernel) fn find_socket_file(
        &mut self,
        process: Pid,
        path: &[u8],
    ) -> Outcome<u64> {
        let node = self.find(&UserPath::new(process, AT_FDCWD, path.to_vec()), 0)?;
        match node {
            Node::Own(file) if self.type_of(node) == S_IFSOCK => {
                self.require_access(node, W_OK)?;
                Ok(file.0)
            }
            _ => Err(Errno::ECONNREFUSED.into()),
        }
    }
}
