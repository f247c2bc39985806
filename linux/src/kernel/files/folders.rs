//! The calls that list folders, and those about the working folder.

use super::paths::{MAX_PATH_BYTES, UserPath};
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Handler, Outcome};
use interregnum_files::{Name, index};
use libc::*;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::getdents64, getdents64),
    (Sysno::getcwd, getcwd),
    (Sysno::chdir, chdir),
    (Sysno::fchdir, fchdir),
    (Sysno::chroot, |_, _| Err(EPERM.into())),
];

/// The size of a `struct linux_dirent64` without its name.
const HEADER_BYTES: usize = 19;

fn getdents64(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.usable_object(call)?;
    let folder = kernel.node_of(id).filter(|node| kernel.is_folder(*node)).ok_or(ENOTDIR)?;
    if kernel.status(folder).links == 0 {
        return Err(ENOENT.into());
    }
    let file = kernel.open_file_mut(id);
    if file.position == 0 || file.listing.is_empty() {
        kernel.open_file_mut(id).listing = listing(kernel, folder);
    }
    let file = kernel.open_file_mut(id);
    let room = call.int(2).cast_unsigned() as usize;
    let mut bytes = Vec::new();
    let mut position = file.position;
    while let Some((name, inode, kind)) = file.listing.get(index(position)) {
        let size = (HEADER_BYTES + name.len() + 1).next_multiple_of(8);
        let end = bytes.len() + size;
        if end > room && bytes.is_empty() {
            return Err(EINVAL.into());
        } else if end > room {
            break;
        }
        position += 1;
        bytes.extend(inode.to_le_bytes());
        bytes.extend(position.to_le_bytes());
        bytes.extend(&size.to_le_bytes()[..2]);
        // `DT_REG` and its kin are the bits of `S_IFMT`.
        bytes.push((kind >> 12).to_le_bytes()[0]);
        bytes.extend(&**name);
        bytes.resize(end, 0);
    }
    call.memory.write_bytes(call.word(1), &bytes)?;
    file.position = position;
    Ok(bytes.len())
}

fn listing(kernel: &mut Kernel, folder: Node) -> Vec<(Name, u64, u32)> {
    let parent = kernel.parent_of(folder).unwrap_or(folder);
    let mut entries = vec![(Name::from(*b"."), folder), (Name::from(*b".."), parent)];
    entries.extend(kernel.children(folder));
    let mut listing = Vec::new();
    for (name, node) in entries {
        let status = kernel.status(node);
        listing.push((name, status.inode, status.mode & S_IFMT));
    }
    listing
}

fn getcwd(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let folder = kernel.working_folder(call.process)?;
    if kernel.status(folder).links == 0 {
        return Err(ENOENT.into());
    }
    let mut path = kernel.path_of(folder);
    path.push(0);
    if path.len() > MAX_PATH_BYTES {
        return Err(ENAMETOOLONG.into());
    }
    if path.len() > call.word(1) {
        return Err(ERANGE.into());
    }
    call.memory.write_bytes(call.word(0), &path)?;
    Ok(path.len())
}

fn chdir(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let folder = kernel.find(&UserPath::of(call, 0)?, 0)?;
    enter(kernel, call, folder)
}

fn fchdir(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let folder = kernel.node_of_descriptor(call.process, call.int(0))?;
    enter(kernel, call, folder)
}

fn enter(kernel: &mut Kernel, call: &Call, folder: Node) -> Outcome {
    if !kernel.is_folder(folder) {
        return Err(ENOTDIR.into());
    }
    kernel.require_access(folder, X_OK)?;
    kernel.process_mut(call.process).files.working_folder = Some(folder);
    Ok(0)
}
