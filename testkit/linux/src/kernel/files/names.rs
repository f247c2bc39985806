//! The calls that create, remove and move names.

use super::paths::{LastLink, MAX_PATH_BYTES, Place, UserPath};
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::tasks::Pid;
use interregnum_core::FileOperation;
use interregnum_sim::files::{FileId, Kind};
use libc::*;
use nix::errno::Errno;
use syscalls::Sysno;

impl Kernel {
    /// Creates a file at a place that is free.
    pub(super) fn create(
        &mut self,
        process: Pid,
        place: &Place,
        kind: Kind,
        mode: c_int,
    ) -> Outcome<FileId> {
        if place.must_be_folder && kind != Kind::Folder {
            return Err(Errno::ENOENT.into());
        }
        let folder = self.changeable_folder(place)?;
        let mode = match kind {
            Kind::Link(_) => 0o777,
            _ => mode.cast_unsigned() & 0o7777 & !self.process(process).files.umask,
        };
        self.require_disk_for_name(FileOperation::Grow, folder, &place.name)?;
        let file =
            self.change_files(|files| files.store.create(folder, &place.name, kind, mode))?;
        self.tell_watchers_of_folder(folder, &place.name, IN_CREATE | self.folder_flag(file), 0);
        Ok(file)
    }

    fn changeable_folder(&self, place: &Place) -> Outcome<FileId> {
        self.require_access(place.folder, W_OK)?;
        match place.folder {
            Node::Own(folder) if self.files.store.inode(folder).links > 0 => Ok(folder),
            _ => Err(Errno::ENOENT.into()),
        }
    }

    /// Returns the file that a name stands for, if the name can be taken away.
    fn removable_file(&mut self, node: Node) -> Outcome<FileId> {
        match self.make_own(node)? {
            Node::Own(file) if self.files.tree.is_pinned(file) => Err(Errno::EBUSY.into()),
            Node::Own(file) => Ok(file),
            _ => Err(Errno::EROFS.into()),
        }
    }

    /// Checks that a name can be removed, or replaced by a folder or by another kind of file.
    fn replaceable_file(&mut self, node: Node, is_for_folder: bool) -> Outcome<FileId> {
        match (self.is_folder(node), is_for_folder) {
            (true, false) => return Err(Errno::EISDIR.into()),
            (false, true) => return Err(Errno::ENOTDIR.into()),
            _ => {}
        }
        let file = self.removable_file(node)?;
        if self.files.store.inode(file).entries.is_empty()
            && self.names_beneath(Node::Own(file)).is_empty()
        {
            Ok(file)
        } else {
            Err(Errno::ENOTEMPTY.into())
        }
    }

    /// Returns true if `inner` is the folder `outer`, or lies below it.
    fn is_within(&self, mut inner: FileId, outer: FileId) -> bool {
        while inner != outer && inner != FileId::ROOT {
            inner = self.files.store.inode(inner).parent;
        }
        inner == outer
    }

    fn free_place(&mut self, path: &UserPath) -> Outcome<Place> {
        let place = self.locate(path, LastLink::Keep)?;
        if place.node.is_none() { Ok(place) } else { Err(Errno::EEXIST.into()) }
    }
}

pub(in crate::kernel) fn mkdir(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let mode = call.int(1);
    make(kernel, &UserPath::of(call, pathname)?, Kind::Folder, mode)
}

pub(in crate::kernel) fn mkdirat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let mode = call.int(2);
    make(kernel, &UserPath::at(call, dirfd, pathname)?, Kind::Folder, mode)
}

fn make(kernel: &mut Kernel, path: &UserPath, kind: Kind, mode: c_int) -> Outcome {
    let place = kernel.free_place(path)?;
    kernel.create(path.process, &place, kind, mode)?;
    Ok(0)
}

pub(in crate::kernel) fn mknod(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let mode = call.int(1);
    make_node(kernel, &UserPath::of(call, pathname)?, mode)
}

pub(in crate::kernel) fn mknodat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let mode = call.int(2);
    make_node(kernel, &UserPath::at(call, dirfd, pathname)?, mode)
}

fn make_node(kernel: &mut Kernel, path: &UserPath, mode: c_int) -> Outcome {
    match mode.cast_unsigned() & S_IFMT {
        0 | S_IFREG => make(kernel, path, Kind::Regular, mode),
        S_IFSOCK => make(kernel, path, Kind::Socket, mode),
        S_IFIFO => make(kernel, path, Kind::Pipe, mode),
        S_IFCHR | S_IFBLK | S_IFDIR => Err(Errno::EPERM.into()),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(in crate::kernel) fn symlink(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let target = call.word(0);
    let linkpath = call.word(1);
    make_symlink(kernel, call, target, &UserPath::of(call, linkpath)?)
}

pub(in crate::kernel) fn symlinkat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let target = call.word(0);
    let newdirfd = call.int(1);
    let linkpath = call.word(2);
    make_symlink(kernel, call, target, &UserPath::at(call, newdirfd, linkpath)?)
}

fn make_symlink(
    kernel: &mut Kernel,
    call: &Call,
    target_address: usize,
    path: &UserPath,
) -> Outcome {
    let target = call.memory.read_text(target_address, MAX_PATH_BYTES)?;
    if target.is_empty() {
        return Err(Errno::ENOENT.into());
    }
    make(kernel, path, Kind::Link(target.into()), 0)
}

pub(in crate::kernel) fn link(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let oldpath = call.word(0);
    let newpath = call.word(1);
    add_name(kernel, &UserPath::of(call, oldpath)?, &UserPath::of(call, newpath)?, 0)
}

pub(in crate::kernel) fn linkat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let olddirfd = call.int(0);
    let oldpath = call.word(1);
    let newdirfd = call.int(2);
    let newpath = call.word(3);
    let flags = call.int(4);
    let old = UserPath::at(call, olddirfd, oldpath)?;
    let new = UserPath::at(call, newdirfd, newpath)?;
    add_name(kernel, &old, &new, flags)
}

fn add_name(kernel: &mut Kernel, old: &UserPath, new: &UserPath, flags: c_int) -> Outcome {
    if flags & !(AT_SYMLINK_FOLLOW | AT_EMPTY_PATH) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let following = if flags & AT_SYMLINK_FOLLOW == 0 { AT_SYMLINK_NOFOLLOW } else { 0 };
    let node = kernel.find(old, flags | following)?;
    let place = kernel.free_place(new)?;
    if place.must_be_folder {
        return Err(Errno::ENOENT.into());
    }
    let folder = kernel.changeable_folder(&place)?;
    let node = kernel.make_own(node)?;
    let Node::Own(file) = node else { return Err(Errno::EXDEV.into()) };
    if kernel.file_system_of_own(file) != kernel.file_system_of_own(folder) {
        return Err(Errno::EXDEV.into());
    }
    if kernel.is_folder(node) {
        return Err(Errno::EPERM.into());
    }
    if kernel.files.store.inode(file).links == 0 {
        return Err(Errno::ENOENT.into());
    }
    kernel.require_disk_for_name(FileOperation::Grow, folder, &place.name)?;
    kernel.change_files(|files| files.store.link(file, folder, &place.name))?;
    kernel.tell_own_watchers(file, IN_ATTRIB);
    kernel.tell_watchers_of_folder(folder, &place.name, IN_CREATE, 0);
    Ok(0)
}

pub(in crate::kernel) fn unlink(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    remove(kernel, &UserPath::of(call, pathname)?, 0)
}

pub(in crate::kernel) fn rmdir(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    remove(kernel, &UserPath::of(call, pathname)?, AT_REMOVEDIR)
}

pub(in crate::kernel) fn unlinkat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let flags = call.int(2);
    remove(kernel, &UserPath::at(call, dirfd, pathname)?, flags)
}

fn remove(kernel: &mut Kernel, path: &UserPath, flags: c_int) -> Outcome {
    if flags & !AT_REMOVEDIR != 0 {
        return Err(Errno::EINVAL.into());
    }
    let is_for_folder = flags == AT_REMOVEDIR;
    let place = kernel.locate(path, LastLink::Keep)?;
    match &*place.name {
        b"" if is_for_folder => return Err(Errno::EBUSY.into()),
        b"." if is_for_folder => return Err(Errno::EINVAL.into()),
        b".." if is_for_folder => return Err(Errno::ENOTEMPTY.into()),
        _ if !place.has_plain_name() => return Err(Errno::EISDIR.into()),
        _ => {}
    }
    let node = place.node.ok_or(Errno::ENOENT)?;
    if place.must_be_folder && !kernel.is_folder(node) {
        return Err(Errno::ENOTDIR.into());
    }
    let folder = kernel.changeable_folder(&place)?;
    let file = kernel.replaceable_file(node, is_for_folder)?;
    kernel.require_disk_for_name(FileOperation::Change, folder, &place.name)?;
    let folder_flag = kernel.folder_flag(file);
    if !is_for_folder {
        kernel.tell_own_watchers(file, IN_ATTRIB);
    }
    kernel.change_files(|files| files.store.remove(folder, &place.name));
    kernel.forget_if_gone(file);
    kernel.tell_watchers_of_folder(folder, &place.name, IN_DELETE | folder_flag, 0);
    Ok(0)
}

pub(in crate::kernel) fn rename(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let oldpath = call.word(0);
    let newpath = call.word(1);
    move_name(kernel, &UserPath::of(call, oldpath)?, &UserPath::of(call, newpath)?, 0)
}

/// Also answers `renameat`, which has no flags.
pub(in crate::kernel) fn renameat2(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let olddirfd = call.int(0);
    let oldpath = call.word(1);
    let newdirfd = call.int(2);
    let newpath = call.word(3);
    let flags = if call.number == Sysno::renameat { 0 } else { call.int(4) };
    let old = UserPath::at(call, olddirfd, oldpath)?;
    let new = UserPath::at(call, newdirfd, newpath)?;
    move_name(kernel, &old, &new, flags)
}

fn move_name(kernel: &mut Kernel, old: &UserPath, new: &UserPath, flags: c_int) -> Outcome {
    let keeps_target = flags.cast_unsigned() == RENAME_NOREPLACE;
    // Not all file systems of Linux can exchange two names.
    if flags != 0 && !keeps_target {
        return Err(Errno::EINVAL.into());
    }
    let from = kernel.locate(old, LastLink::Keep)?;
    let to = kernel.locate(new, LastLink::Keep)?;
    if kernel.file_system_of(from.folder) != kernel.file_system_of(to.folder) {
        return Err(Errno::EXDEV.into());
    }
    if !from.has_plain_name() {
        return Err(Errno::EBUSY.into());
    }
    if !to.has_plain_name() {
        return Err(if keeps_target { Errno::EEXIST } else { Errno::EBUSY }.into());
    }
    let node = from.node.ok_or(Errno::ENOENT)?;
    if kernel.status(to.folder).links == 0 {
        return Err(Errno::ENOENT.into());
    }
    if keeps_target && to.node.is_some() {
        return Err(Errno::EEXIST.into());
    }
    let is_folder = kernel.is_folder(node);
    if !is_folder && (from.must_be_folder || to.must_be_folder) {
        return Err(Errno::ENOTDIR.into());
    }
    let old_folder = kernel.changeable_folder(&from)?;
    let new_folder = kernel.changeable_folder(&to)?;
    let file = kernel.removable_file(node)?;
    // So does the overlay file system of a container. `mv` then copies the folder.
    if kernel.files.tree.covers_part_of_root(file) {
        return Err(Errno::EXDEV.into());
    }
    if kernel.is_within(new_folder, file) {
        return Err(Errno::EINVAL.into());
    }
    let replaced = match to.node {
        Some(target) if target == node => return Ok(0),
        Some(Node::Own(target)) if kernel.is_within(old_folder, target) => {
            return Err(Errno::ENOTEMPTY.into());
        }
        Some(target) => Some(kernel.replaceable_file(target, is_folder)?),
        None => None,
    };
    kernel.require_disk_for_name(FileOperation::Change, new_folder, &to.name)?;
    kernel
        .change_files(|files| files.store.rename((old_folder, &from.name), (new_folder, &to.name)));
    let cookie = kernel.files.watchers.new_cookie();
    let folder_flag = kernel.folder_flag(file);
    kernel.tell_watchers_of_folder(old_folder, &from.name, IN_MOVED_FROM | folder_flag, cookie);
    kernel.tell_watchers_of_folder(new_folder, &to.name, IN_MOVED_TO | folder_flag, cookie);
    if let Some(replaced) = replaced {
        kernel.tell_own_watchers(replaced, IN_ATTRIB | folder_flag);
    }
    kernel.tell_own_watchers(file, IN_MOVE_SELF);
    if let Some(replaced) = replaced {
        kernel.forget_if_gone(replaced);
    }
    Ok(0)
}
