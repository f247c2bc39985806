//! The calls that list folders, and those about the working folder.

use super::paths::{MAX_PATH_BYTES, UserPath};
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::io::ObjectId;
use interregnum_sim::files::Name;
use libc::*;
use nix::errno::Errno;
use std::collections::BTreeMap;
use syscalls::Sysno;

/// The size of an entry without its name, its final zero and its padding.
const HEADER_BYTES: usize = 19;

/// Also answers the older `getdents`, whose entries have their type in the last byte instead of before the name.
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
    let mut position = file.position;
    if position == 0 || file.listing.is_empty() {
        kernel.open_file_mut(id).listing = listing_beneath(kernel, folder);
        kernel.files.tree.real.require_no_denial()?;
        kernel.files.tree.listed.insert(folder);
    }
    let mut bytes = Vec::new();
    while let Some((found, name)) = next_name(kernel, id, folder, position) {
        let size = (HEADER_BYTES + name.len() + 1).next_multiple_of(8);
        let end = bytes.len() + size;
        if end > count as usize && bytes.is_empty() {
            return Err(Errno::EINVAL.into());
        } else if end > count as usize {
            break;
        }
        position = found + 1;
        let Some(node) = entry_named(kernel, folder, &name) else { continue };
        let status = kernel.status(node);
        // `DT_REG` and its kin are the bits of `S_IFMT`.
        let kind = (status.mode >> 12).to_le_bytes()[0];
        bytes.extend(status.inode.to_le_bytes());
        bytes.extend(position.to_le_bytes());
        bytes.extend(&size.to_le_bytes()[..2]);
        if call.number == Sysno::getdents64 {
            bytes.push(kind);
        }
        bytes.extend(&*name);
        bytes.resize(end, 0);
        if call.number == Sysno::getdents {
            bytes[end - 1] = kind;
        }
    }
    call.memory.write_bytes(dirp, &bytes)?;
    kernel.open_file_mut(id).position = position;
    if let Node::Own(folder) = folder {
        kernel.tell_watchers(folder, IN_ACCESS);
    }
    Ok(bytes.len())
}

/// Returns the names that the store does not have, by their positions. Those in `/proc` and in real folders are sorted.
fn listing_beneath(kernel: &Kernel, folder: Node) -> BTreeMap<u64, Name> {
    let mut listing = BTreeMap::from([(0, Name::from(*b".")), (1, Name::from(*b".."))]);
    let is_hashed = matches!(folder, Node::Own(id) if id != kernel.files.tree.processes);
    for name in kernel.names_beneath(folder) {
        let position =
            if is_hashed { kernel.files.store.position_of(&name) } else { listing.len() as u64 };
        listing.insert(position, name);
    }
    listing
}

/// Returns the first name from this position on, after its own position.
fn next_name(
    kernel: &mut Kernel,
    id: ObjectId,
    folder: Node,
    position: u64,
) -> Option<(u64, Name)> {
    let beneath = kernel.open_file_mut(id).listing.range(position..).next();
    let beneath = beneath.map(|(found, name)| (*found, name.clone()));
    let Node::Own(folder) = folder else { return beneath };
    let own = kernel.files.store.inode(folder).next_entry(position);
    let own = own.map(|(found, name)| (found, name.clone()));
    beneath.into_iter().chain(own).min()
}

fn entry_named(kernel: &mut Kernel, folder: Node, name: &[u8]) -> Option<Node> {
    match name {
        b"." => Some(folder),
        b".." => Some(kernel.parent_of(folder).unwrap_or(folder)),
        _ => kernel.find_child(folder, name),
    }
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
