//! The extended attributes of files. An ordinary user has only those whose names begin with `user.`.

use super::attributes::{file_at, file_of};
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use interregnum_core::FileOperation;
use interregnum_sim::files::FileId;
use libc::*;
use nix::errno::Errno;
use syscalls::Sysno;

/// It includes the final zero.
const MAX_NAME_BYTES: usize = 256;
const MAX_VALUE_BYTES: usize = 1 << 16;
/// As on ext4, the names and values of a file must fit into one block.
const MAX_TOTAL_BYTES: usize = 4096;

/// Each call has three variants, whose first argument is a path, a path whose last link is not followed, or a descriptor.
fn file_of_call(kernel: &mut Kernel, call: &Call) -> Outcome<Node> {
    use Sysno::*;
    let path = call.word(0);
    let fd = call.int(0);
    match call.number {
        fgetxattr | fsetxattr | flistxattr | fremovexattr => file_of(kernel, call, fd),
        lgetxattr | lsetxattr | llistxattr | lremovexattr => {
            file_at(kernel, call, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW)
        }
        _ => file_at(kernel, call, AT_FDCWD, path, 0),
    }
}

fn read_name(call: &Call, address: usize) -> Outcome<Vec<u8>> {
    let name = match call.memory.read_text(address, MAX_NAME_BYTES) {
        Err(Errno::ENAMETOOLONG) => return Err(Errno::ERANGE.into()),
        name => name?,
    };
    match name.split(|byte| *byte == b'.').next() {
        _ if name.is_empty() => Err(Errno::ERANGE.into()),
        _ if name == b"user." => Err(Errno::EINVAL.into()),
        Some(b"user" | b"trusted" | b"security") if name.contains(&b'.') => Ok(name),
        // There are no access control lists, as with the option `noacl`.
        _ => Err(Errno::EOPNOTSUPP.into()),
    }
}

/// Stores a result of any length. Without room, the caller only asks for that length.
fn write_result(call: &Call, address: usize, room: usize, bytes: &[u8]) -> Outcome {
    if room > 0 {
        if room < bytes.len() {
            return Err(Errno::ERANGE.into());
        }
        call.memory.write_bytes(address, bytes)?;
    }
    Ok(bytes.len())
}

pub(in crate::kernel) fn getxattr(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let name = call.word(1);
    let value = call.word(2);
    let size = call.word(3);
    let node = file_of_call(kernel, call)?;
    let name = read_name(call, name)?;
    let Node::Own(file) = node else { return Err(Errno::ENODATA.into()) };
    let found = kernel.files.store.inode(file).extended_attributes().get(&*name);
    write_result(call, value, size, found.ok_or(Errno::ENODATA)?)
}

pub(in crate::kernel) fn listxattr(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let list = call.word(1);
    let size = call.word(2);
    let mut names = Vec::new();
    if let Node::Own(file) = file_of_call(kernel, call)? {
        for name in kernel.files.store.inode(file).extended_attributes().keys() {
            names.extend(&**name);
            names.push(0);
        }
    }
    write_result(call, list, size, &names)
}

pub(in crate::kernel) fn setxattr(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let name = call.word(1);
    let value = call.word(2);
    let size = call.word(3);
    let flags = call.int(4);
    if flags & !(XATTR_CREATE | XATTR_REPLACE) != 0 {
        return Err(Errno::EINVAL.into());
    }
    if size > MAX_VALUE_BYTES {
        return Err(Errno::E2BIG.into());
    }
    let name = read_name(call, name)?;
    let value = call.memory.read_bytes(value, size)?;
    let file = changeable_file(kernel, call, &name)?;
    let present = kernel.files.store.inode(file).extended_attributes();
    if present.contains_key(&*name) && flags & XATTR_CREATE != 0 {
        return Err(Errno::EEXIST.into());
    }
    if !present.contains_key(&*name) && flags & XATTR_REPLACE != 0 {
        return Err(Errno::ENODATA.into());
    }
    let others = present.iter().filter(|(other, _)| ***other != *name);
    let other_bytes: usize = others.map(|(name, value)| name.len() + value.len()).sum();
    if other_bytes + name.len() + size > MAX_TOTAL_BYTES {
        return Err(Errno::ENOSPC.into());
    }
    change(kernel, file, &name, Some(&value))
}

pub(in crate::kernel) fn removexattr(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let name = call.word(1);
    let name = read_name(call, name)?;
    let file = changeable_file(kernel, call, &name)?;
    if !kernel.files.store.inode(file).extended_attributes().contains_key(&*name) {
        return Err(Errno::ENODATA.into());
    }
    change(kernel, file, &name, None)
}

fn changeable_file(kernel: &mut Kernel, call: &Call, name: &[u8]) -> Outcome<FileId> {
    let node = file_of_call(kernel, call)?;
    if !name.starts_with(b"user.") || !matches!(kernel.type_of(node), S_IFREG | S_IFDIR) {
        return Err(Errno::EPERM.into());
    }
    kernel.require_access(node, W_OK)?;
    match kernel.make_changeable(node)? {
        Node::Own(file) => Ok(file),
        _ => Err(Errno::EOPNOTSUPP.into()),
    }
}

fn change(kernel: &mut Kernel, file: FileId, name: &[u8], value: Option<&[u8]>) -> Outcome {
    kernel.require_disk_for_file(FileOperation::Change, file)?;
    kernel.change_files(|files| files.store.set_extended_attribute(file, name, value));
    kernel.tell_watchers(file, IN_ATTRIB);
    Ok(0)
}
