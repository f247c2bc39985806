//! The calls that change the permissions, owner and times of a file.

use super::fixed::Device;
use super::paths::UserPath;
use super::processes::Part;
use super::transfers::device_of;
use super::tree::Node;
use crate::kernel::call::{Call, Handler, Outcome};
use crate::kernel::{Kernel, USER};
use interregnum_core::WallTime;
use interregnum_files::Attributes;
use libc::*;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::umask, umask),
    (Sysno::chmod, |kernel, call| on(kernel, call, Subject::Path, chmod)),
    (Sysno::fchmod, |kernel, call| on(kernel, call, Subject::Descriptor, chmod)),
    (Sysno::fchmodat, |kernel, call| on(kernel, call, Subject::PathAt(0), chmod)),
    (Sysno::fchmodat2, |kernel, call| on(kernel, call, Subject::PathAt(call.int(3)), chmod)),
    (Sysno::chown, |kernel, call| on(kernel, call, Subject::Path, chown)),
    (Sysno::lchown, |kernel, call| on(kernel, call, Subject::Link, chown)),
    (Sysno::fchown, |kernel, call| on(kernel, call, Subject::Descriptor, chown)),
    (Sysno::fchownat, |kernel, call| on(kernel, call, Subject::PathAt(call.int(4)), chown)),
    (Sysno::utime, |kernel, call| on(kernel, call, Subject::Path, utime)),
    (Sysno::utimes, |kernel, call| on(kernel, call, Subject::Path, utimes)),
    (Sysno::futimesat, |kernel, call| on(kernel, call, Subject::PathAt(0), utimes)),
    (Sysno::utimensat, utimensat),
    (Sysno::getxattr, |kernel, call| on(kernel, call, Subject::Path, extended)),
    (Sysno::setxattr, |kernel, call| on(kernel, call, Subject::Path, extended)),
    (Sysno::listxattr, |kernel, call| on(kernel, call, Subject::Path, extended)),
    (Sysno::removexattr, |kernel, call| on(kernel, call, Subject::Path, extended)),
    (Sysno::lgetxattr, |kernel, call| on(kernel, call, Subject::Link, extended)),
    (Sysno::lsetxattr, |kernel, call| on(kernel, call, Subject::Link, extended)),
    (Sysno::llistxattr, |kernel, call| on(kernel, call, Subject::Link, extended)),
    (Sysno::lremovexattr, |kernel, call| on(kernel, call, Subject::Link, extended)),
    (Sysno::fgetxattr, |kernel, call| on(kernel, call, Subject::Descriptor, extended)),
    (Sysno::fsetxattr, |kernel, call| on(kernel, call, Subject::Descriptor, extended)),
    (Sysno::flistxattr, |kernel, call| on(kernel, call, Subject::Descriptor, extended)),
    (Sysno::fremovexattr, |kernel, call| on(kernel, call, Subject::Descriptor, extended)),
];

/// The way in which the first arguments of a call name its file.
#[derive(Clone, Copy)]
enum Subject {
    Path,
    /// A path whose last symbolic link is not followed.
    Link,
    Descriptor,
    /// A folder and a path, with these flags.
    PathAt(c_int),
}

/// Acts on a file. The last argument is the index of the call's first argument after those that name the file.
type Action = fn(&mut Kernel, &Call, Node, usize) -> Outcome;

fn on(kernel: &mut Kernel, call: &Call, subject: Subject, action: Action) -> Outcome {
    let node = match subject {
        Subject::Path => kernel.find(&UserPath::of(call, 0)?, 0)?,
        Subject::Link => kernel.find(&UserPath::of(call, 0)?, AT_SYMLINK_NOFOLLOW)?,
        Subject::Descriptor => {
            kernel.usable_object(call)?;
            kernel.node_of_descriptor(call.process, call.int(0))?
        }
        Subject::PathAt(flags) if flags & !(AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0 => {
            return Err(EINVAL.into());
        }
        Subject::PathAt(flags) => kernel.find(&UserPath::at(call, 0)?, flags)?,
    };
    let next = if matches!(subject, Subject::PathAt(_)) { 2 } else { 1 };
    action(kernel, call, node, next)
}

fn change(kernel: &mut Kernel, node: Node, edit: impl FnOnce(&mut Attributes)) -> Outcome {
    match node {
        Node::Own(file) => {
            let mut attributes = kernel.files.store.inode(file).attributes.clone();
            edit(&mut attributes);
            kernel.change_files(|files| files.store.set_attributes(file, attributes));
            Ok(0)
        }
        // No other user could notice the mode of a pipe or a socket.
        Node::Process(_, Part::Object(_)) => Ok(0),
        Node::Real(_) => Err(EROFS.into()),
        Node::Fixed(_) | Node::Process(..) => Err(EPERM.into()),
    }
}

fn umask(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let mask = &mut kernel.process_mut(call.process).files.umask;
    Ok(std::mem::replace(mask, call.int(0).cast_unsigned() & 0o777) as usize)
}

fn chmod(kernel: &mut Kernel, call: &Call, node: Node, next: usize) -> Outcome {
    if kernel.type_of(node) == S_IFLNK {
        return Err(EOPNOTSUPP.into());
    }
    // The SDK of Antithesis for C++ writes nothing if this fails.
    if device_of(node) == Some(Device::Assertions) {
        return Ok(0);
    }
    change(kernel, node, |attributes| attributes.mode = call.int(next).cast_unsigned() & 0o7777)
}

fn chown(kernel: &mut Kernel, call: &Call, node: Node, next: usize) -> Outcome {
    if let Node::Real(_) = node {
        return Err(EROFS.into());
    }
    for id in [call.int(next), call.int(next + 1)] {
        if id != -1 && (id.cast_unsigned() != USER || kernel.status(node).owner != USER) {
            return Err(EPERM.into());
        }
    }
    Ok(0)
}

fn extended(_: &mut Kernel, _: &Call, _: Node, _: usize) -> Outcome {
    Err(EOPNOTSUPP.into())
}

/// The time of the last access and that of the last change, each in seconds and nanoseconds.
type Times = [[i64; 2]; 2];

fn read_times(
    call: &Call,
    index: usize,
    read: fn(&Call, usize) -> Outcome<Times>,
) -> Outcome<Times> {
    match call.word(index) {
        0 => Ok([[0, UTIME_NOW]; 2]),
        address => read(call, address),
    }
}

fn utime(kernel: &mut Kernel, call: &Call, node: Node, next: usize) -> Outcome {
    let times = read_times(call, next, |call, address| {
        Ok(call.memory.read::<[i64; 2]>(address)?.map(|seconds| [seconds, 0]))
    })?;
    set_times(kernel, node, times)
}

fn utimes(kernel: &mut Kernel, call: &Call, node: Node, next: usize) -> Outcome {
    let times = read_times(call, next, |call, address| {
        let times: Times = call.memory.read(address)?;
        Ok(times.map(|[seconds, micros]| [seconds, micros.saturating_mul(1_000)]))
    })?;
    set_times(kernel, node, times)
}

fn utimensat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let subject =
        if call.word(1) == 0 { Subject::Descriptor } else { Subject::PathAt(call.int(3)) };
    on(kernel, call, subject, |kernel, call, node, _| {
        let times = read_times(call, 2, |call, address| Ok(call.memory.read(address)?))?;
        set_times(kernel, node, times)
    })
}

fn set_times(kernel: &mut Kernel, node: Node, [accessed, modified]: Times) -> Outcome {
    let accessed = time(kernel, accessed)?;
    let modified = time(kernel, modified)?;
    change(kernel, node, |attributes| {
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
        _ => Err(EINVAL.into()),
    }
}
