//! The calls that list folders, and those about the working folder.

use super::paths::{MAX_PATH_BYTES, UserPath};
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use interregnum_files::{Name, index};
use libc::*;
use nix::errno::Errno;

/// The size of a `struct linux_dirent64` without its name.
const HEADER_BYTES: usize = 19;

pub(in crate::kernel) fn getdents64(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let dirp = call.word(1);
    let count = call.unsigned(2);
    let id = kernel.usable_object(call, fd)?;
    let folder = kernel.node_of(id).filter(|node| kernel.is_folder(*node)).ok_or(Errno::ENOTDIR)?;
    if kernel.status(folder).links == 0 {
        return Err(Errno::ENOENT.into());
    }
    let file = kernel.open_file_mut(id);
    if file.position == 0 || file.listing.is_empty() {
        kernel.open_file_mut(id).listing = listing(kernel, folder);
    }
    let file = kernel.open_file_mut(id);
    let room = count as usize;
    let mut bytes = Vec::new();
    let mut position = file.position;
    while let Some((name, inode, kind)) = file.listing.get(index(position)) {
        let size = (HEADER_BYTES + name.len() + 1).next_multiple_of(8);
        let end = bytes.len() + size;
        if end > room && bytes.is_empty() {
            return Err(Errno::EINVAL.into());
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
    call.memory.write_bytes(dirp, &bytes)?;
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

pub(in crate::kernel) fn getcwd(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let buf = call.word(0);
    let size = call.word(1);
    let folder = kernel.working_folder(call.process)?;
    if kernel.status(folder).links == 0 {
        return Err(Errno::ENOENT.into());
    }
    let mut path = kernel.path_of(folder);
    path.push(0);
    if path.len() > MAX_PATH_BYTES {
        return Err(Errno::ENAMETOOLONG.into());
    }
    if path.len() > size {
        return Err(Errno::ERANGE.into());
    }
    call.memory.write_bytes(buf, &path)?;
    Ok(path.len())
}

pub(in crate::kernel) fn chdir(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let path = call.word(0);
    let folder = kernel.find(&UserPath::of(call, path)?, 0)?;
    enter(kernel, call, folder)
}

pub(in crate::kernel) fn fchdir(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let folder = kernel.node_of_descriptor(call.process, fd)?;
    enter(kernel, call, folder)
}

fn enter(kernel: &mut Kernel, call: &Call, folder: Node) -> Outcome {
    if !kernel.is_folder(folder) {
        return Err(Errno::ENOTDIR.into());
    }
    kernel.require_access(folder, X_OK)?;
    kernel.process_mut(call.process).files.working_folder = Some(folder);
    Ok(0)
}
