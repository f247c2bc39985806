//! `fcntl` and `ioctl`.

use super::descriptors::Descriptor;
use super::{Object, ObjectId, interfaces};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Handler, Outcome, Stop};
use crate::kernel::dispatch::is_absent;
use libc::*;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::fcntl, fcntl),
    (Sysno::ioctl, ioctl),
    // Programs that watch files do without, or read them again from time to time.
    (Sysno::inotify_init, is_absent),
    (Sysno::inotify_init1, is_absent),
    (Sysno::inotify_add_watch, is_absent),
    (Sysno::inotify_rm_watch, is_absent),
];

/// The flags that `F_SETFL` changes.
const CHANGEABLE_FLAGS: c_int = O_APPEND | O_NONBLOCK | O_DIRECT | O_NOATIME;
/// The kernel's `O_LARGEFILE`, which each `open` sets. The C library defines it as 0.
const LARGE_FILE: c_int = 0o100_000;
const SIOCATMARK: c_ulong = 0x8905;

fn fcntl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.object_id(call.process, call.int(0))?;
    let command = call.int(1);
    let value = call.int(2);
    match command {
        F_DUPFD | F_DUPFD_CLOEXEC => {
            if !kernel.is_allowed_descriptor(call.process, value) {
                return Err(EINVAL.into());
            }
            let number = kernel.free_descriptor(call.process, value)?;
            let new = Descriptor { object: id, closes_on_exec: command == F_DUPFD_CLOEXEC };
            Ok(kernel.set_descriptor(call.process, number, new))
        }
        F_GETFD => Ok(kernel.descriptor_mut(call.process, call.int(0))?.closes_on_exec.into()),
        F_SETFD => set_closes_on_exec(kernel, call, value & FD_CLOEXEC != 0),
        F_GETFL => {
            let description = kernel.description(id);
            let mut flags = description.flags;
            if matches!(description.object, Object::File(_)) && flags & O_PATH == 0 {
                flags |= LARGE_FILE;
            }
            Ok(flags.cast_unsigned() as usize)
        }
        _ if kernel.description(id).flags & O_PATH != 0 => Err(EBADF.into()),
        F_SETFL => set_flags(kernel, id, value),
        F_GETPIPE_SZ => kernel.size_of_pipe(id),
        F_SETPIPE_SZ => kernel.resize_pipe(id, value),
        _ if matches!(kernel.object(id), Object::File(_)) => kernel.control_file(call, id),
        // An owner matters only with `O_ASYNC`.
        F_SETOWN => Ok(0),
        _ => Err(EINVAL.into()),
    }
}

fn set_closes_on_exec(kernel: &mut Kernel, call: &Call, closes_on_exec: bool) -> Outcome {
    kernel.descriptor_mut(call.process, call.int(0))?.closes_on_exec = closes_on_exec;
    Ok(0)
}

fn set_flags(kernel: &mut Kernel, id: ObjectId, flags: c_int) -> Outcome {
    let description = kernel.description_mut(id);
    if !matches!(description.object, Object::File(_)) {
        if flags & O_ASYNC != 0 {
            return Err(Stop::Unsupported("sets `O_ASYNC`, which is not simulated".to_owned()));
        }
        if flags & O_DIRECT != 0 {
            return Err(EINVAL.into());
        }
    }
    description.flags = (description.flags & !CHANGEABLE_FLAGS) | (flags & CHANGEABLE_FLAGS);
    Ok(0)
}

fn ioctl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let id = kernel.object_id(call.process, call.int(0))?;
    let request = c_ulong::from(call.unsigned(1));
    let flags = kernel.description(id).flags;
    if flags & O_PATH != 0 {
        return Err(EBADF.into());
    }
    let count = match request {
        FIOCLEX | FIONCLEX => return set_closes_on_exec(kernel, call, request == FIOCLEX),
        FIONBIO if call.memory.read::<c_int>(call.word(2))? == 0 => {
            return set_flags(kernel, id, flags & !O_NONBLOCK);
        }
        FIONBIO => return set_flags(kernel, id, flags | O_NONBLOCK),
        FIONREAD => unread_bytes(kernel, id)?,
        // `SIOCOUTQ` has the same number.
        TIOCOUTQ => unsent_bytes(kernel, id)?,
        // There is no urgent data, and so no mark.
        SIOCATMARK if kernel.object(id).is_socket() => 0,
        _ if kernel.object(id).is_socket() => {
            return interfaces::answer(&kernel.net.hosts, request, call.memory, call.word(2));
        }
        _ => return Err(ENOTTY.into()),
    };
    call.memory.write(call.word(2), &c_int::try_from(count).unwrap_or(c_int::MAX))?;
    Ok(0)
}

fn unread_bytes(kernel: &mut Kernel, id: ObjectId) -> Outcome {
    match kernel.object(id) {
        Object::Console => Ok(0),
        Object::Pipe(pipe) => Ok(kernel.objects.pipes[pipe].unread_bytes()),
        Object::Internet(socket) => Ok(kernel.net.readable_bytes(*socket)?),
        Object::Unix(socket) => socket.unread_bytes(),
        _ => Err(ENOTTY.into()),
    }
}

fn unsent_bytes(kernel: &Kernel, id: ObjectId) -> Outcome {
    match kernel.object(id) {
        Object::Internet(socket) => Ok(kernel.net.unacknowledged_bytes(*socket)?),
        Object::Unix(socket) => Ok(kernel.bytes_at_unix_peer(socket)),
        _ => Err(ENOTTY.into()),
    }
}
