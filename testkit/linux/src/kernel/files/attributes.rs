//! The calls that change the permissions, owner and times of a file.

use super::fixed::Device;
use super::paths::UserPath;
use super::processes::Part;
use super::transfers::device_of;
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use interregnum_core::WallTime;
use interregnum_sim::files::Attributes;
use libc::*;
use nix::errno::Errno;
use syscalls::Sysno;

/// Returns the file at a path. `flags` are those of `fchownat`.
pub(super) fn file_at(
    kernel: &mut Kernel,
    call: &Call,
    dirfd: c_int,
    pathname: usize,
    flags: c_int,
) -> Outcome<Node> {
    if flags & !(AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0 {
        return Err(Errno::EINVAL.into());
    }
    kernel.find(&UserPath::at(call, dirfd, pathname)?, flags)
}

pub(super) fn file_of(kernel: &Kernel, call: &Call, fd: c_int) -> Outcome<Node> {
    kernel.usable_object(call, fd)?;
    kernel.node_of_descriptor(call.process, fd)
}

fn change(
    kernel: &mut Kernel,
    node: Node,
    event: u32,
    edit: impl FnOnce(&mut Attributes),
) -> Outcome {
    match kernel.make_changeable(node)? {
        Node::Own(file) => {
            let mut attributes = kernel.files.store.inode(file).attributes.clone();
            edit(&mut attributes);
            kernel.change_files(|files| files.store.set_attributes(file, attributes));
            kernel.tell_watchers(file, event);
            Ok(0)
        }
        // No other user could notice the mode of a pipe or a socket.
        Node::Process(_, Part::Object(_)) => Ok(0),
        Node::Real(_) => Err(Errno::EROFS.into()),
        Node::Fixed(_) | Node::Process(..) => Err(Errno::EPERM.into()),
    }
}

pub(in crate::kernel) fn umask(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let mask = call.unsigned(0);
    let current = &mut kernel.process_mut(call.process).files.umask;
    Ok(std::mem::replace(current, mask & 0o777) as usize)
}

pub(in crate::kernel) fn chmod(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let mode = call.unsigned(1);
    let node = file_at(kernel, call, AT_FDCWD, pathname, 0)?;
    set_mode(kernel, node, mode)
}

pub(in crate::kernel) fn fchmod(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let mode = call.unsigned(1);
    let node = file_of(kernel, call, fd)?;
    set_mode(kernel, node, mode)
}

/// Also answers `fchmodat`, which has no flags.
pub(in crate::kernel) fn fchmodat2(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let mode = call.unsigned(2);
    let flags = if call.number == Sysno::fchmodat { 0 } else { call.int(3) };
    let node = file_at(kernel, call, dirfd, pathname, flags)?;
    set_mode(kernel, node, mode)
}

fn set_mode(kernel: &mut Kernel, node: Node, mode: u32) -> Outcome {
    if kernel.type_of(node) == S_IFLNK {
        return Err(Errno::EOPNOTSUPP.into());
    }
    // The SDK of Antithesis for C++ writes nothing if this fails.
    if device_of(node) == Some(Device::Assertions) {
        return Ok(0);
    }
    change(kernel, node, IN_ATTRIB, |attributes| attributes.mode = mode & 0o7777)
}

/// Also answers `lchown`.
pub(in crate::kernel) fn chown(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let owner = call.int(1);
    let group = call.int(2);
    let flags = if call.number == Sysno::lchown { AT_SYMLINK_NOFOLLOW } else { 0 };
    let node = file_at(kernel, call, AT_FDCWD, pathname, flags)?;
    keep_owner(kernel, node, owner, group)
}

pub(in crate::kernel) fn fchown(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let owner = call.int(1);
    let group = call.int(2);
    let node = file_of(kernel, call, fd)?;
    keep_owner(kernel, node, owner, group)
}

pub(in crate::kernel) fn fchownat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let owner = call.int(2);
    let group = call.int(3);
    let flags = call.int(4);
    let node = file_at(kernel, call, dirfd, pathname, flags)?;
    keep_owner(kernel, node, owner, group)
}

/// Files have no owners of their own, so this only checks the rights.
fn keep_owner(kernel: &Kernel, node: Node, owner: c_int, group: c_int) -> Outcome {
    if matches!(node, Node::Real(_)) && !kernel.files.tree.is_of_root(node) {
        return Err(Errno::EROFS.into());
    }
    let caller = kernel.present_owner();
    let is_own = kernel.status(node).owner == caller;
    for (id, own_id) in [(owner, caller.user), (group, caller.group)] {
        let is_allowed = caller.is_root() || (is_own && id.cast_unsigned() == own_id);
        if id != -1 && !is_allowed {
            return Err(Errno::EPERM.into());
        }
    }
    Ok(0)
}

/// The time of the last access and that of the last change, each in seconds and nanoseconds.
type Times = [[i64; 2]; 2];

/// A null address stands for these times.
const BOTH_NOW: Times = [[0, UTIME_NOW]; 2];

pub(in crate::kernel) fn utime(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let filename = call.word(0);
    let times = call.word(1);
    let node = file_at(kernel, call, AT_FDCWD, filename, 0)?;
    if times == 0 {
        return set_times(kernel, node, BOTH_NOW);
    }
    let [accessed, modified]: [i64; 2] = call.memory.read(times)?;
    set_times(kernel, node, [[accessed, 0], [modified, 0]])
}

pub(in crate::kernel) fn utimes(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let filename = call.word(0);
    let times = call.word(1);
    let node = file_at(kernel, call, AT_FDCWD, filename, 0)?;
    set_times(kernel, node, read_timevals(call, times)?)
}

pub(in crate::kernel) fn futimesat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let times = call.word(2);
    let node = file_at(kernel, call, dirfd, pathname, 0)?;
    set_times(kernel, node, read_timevals(call, times)?)
}

fn read_timevals(call: &Call, address: usize) -> Outcome<Times> {
    if address == 0 {
        return Ok(BOTH_NOW);
    }
    let times: Times = call.memory.read(address)?;
    Ok(times.map(|[seconds, micros]| [seconds, micros.saturating_mul(1_000)]))
}

pub(in crate::kernel) fn utimensat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let times = call.word(2);
    let flags = call.int(3);
    let node = if pathname == 0 {
        file_of(kernel, call, dirfd)?
    } else {
        file_at(kernel, call, dirfd, pathname, flags)?
    };
    let given = if times == 0 { BOTH_NOW } else { call.memory.read(times)? };
    set_times(kernel, node, given)
}

fn set_times(kernel: &mut Kernel, node: Node, [accessed, modified]: Times) -> Outcome {
    let accessed = time(kernel, accessed)?;
    let modified = time(kernel, modified)?;
    // Start scripts for Antithesis take this device for a file.
    if device_of(node) == Some(Device::Assertions) {
        return Ok(0);
    }
    let event = match (accessed, modified) {
        (None, Some(_)) => IN_MODIFY,
        (Some(_), None) => IN_ACCESS,
        _ => IN_ATTRIB,
    };
    change(kernel, node, event, |attributes| {
        attributes.accessed = accessed.unwrap_or(attributes.accessed);
        attributes.modified = modified.unwrap_or(attributes.modified);
    })
}

/// Returns `None` for a time that stays as it is.
fn time(kernel: &Kernel, [seconds, nanos]: [i64; 2]) -> Outcome<Option<WallTime>> {
    match nanos {
        UTIME_OMIT => Ok(None),
        UTIME_NOW => Ok(Some(kernel.wall())),
        0..1_000_000_000 => {
            Ok(Some(WallTime(seconds.saturating_mul(1_000_000_000).saturating_add(nanos))))
        }
        _ => Err(Errno::EINVAL.into()),
    }
}
