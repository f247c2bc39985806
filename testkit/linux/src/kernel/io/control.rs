//! `fcntl` and `ioctl`.

use super::copies::position_of;
use super::descriptors::Descriptor;
use super::{Object, ObjectId, interfaces};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome, Stop};
use crate::kernel::tasks::Pid;
use libc::*;
use nix::errno::Errno;

/// The flags that `F_SETFL` changes.
const CHANGEABLE_FLAGS: c_int = O_APPEND | O_ASYNC | O_NONBLOCK | O_DIRECT | O_NOATIME;
/// The kernel's `O_LARGEFILE`, which each `open` sets. The C library defines it as 0.
const LARGE_FILE: c_int = 0o100_000;
const SIOCATMARK: c_ulong = 0x8905;

pub(in crate::kernel) fn fcntl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let cmd = call.int(1);
    // The command decides whether the third argument is a number or an address.
    let arg = call.int(2);
    let argp = call.word(2);
    let id = kernel.object_id(call.process, fd)?;
    match cmd {
        F_DUPFD | F_DUPFD_CLOEXEC => {
            if !kernel.is_allowed_descriptor(call.process, arg) {
                return Err(Errno::EINVAL.into());
            }
            let number = kernel.free_descriptor(call.process, arg)?;
            let new = Descriptor { object: id, closes_on_exec: cmd == F_DUPFD_CLOEXEC };
            Ok(kernel.set_descriptor(call.process, number, new))
        }
        F_GETFD => Ok(kernel.descriptor_mut(call.process, fd)?.closes_on_exec.into()),
        F_SETFD => set_closes_on_exec(kernel, call, fd, arg & FD_CLOEXEC != 0),
        F_GETFL => {
            let description = kernel.description(id);
            let mut flags = description.flags;
            if matches!(description.object, Object::File(_)) && flags & O_PATH == 0 {
                flags |= LARGE_FILE;
            }
            Ok(flags.cast_unsigned() as usize)
        }
        _ if kernel.description(id).flags & O_PATH != 0 => Err(Errno::EBADF.into()),
        F_SETFL => set_flags(kernel, id, arg),
        F_GETPIPE_SZ => kernel.size_of_pipe(id),
        F_SETPIPE_SZ => kernel.resize_pipe(id, arg),
        _ if matches!(kernel.object(id), Object::File(_)) => {
            kernel.control_file(call, id, cmd, argp)
        }
        F_SETOWN => set_owner(kernel, id, arg),
        // As with `flock`, a lock on anything but a file is always granted.
        F_SETLK | F_SETLKW | F_OFD_SETLK | F_OFD_SETLKW => Ok(0),
        _ => Err(Errno::EINVAL.into()),
    }
}

fn set_closes_on_exec(
    kernel: &mut Kernel,
    call: &Call,
    fd: c_int,
    closes_on_exec: bool,
) -> Outcome {
    kernel.descriptor_mut(call.process, fd)?.closes_on_exec = closes_on_exec;
    Ok(0)
}

/// An owner matters only with `O_ASYNC`, which only Unix sockets can have.
fn set_owner(kernel: &mut Kernel, id: ObjectId, owner: c_int) -> Outcome {
    if let Object::Unix(socket) = kernel.object_mut(id) {
        if owner < 0 {
            let what = "asks for `SIGIO` for a group of processes, which is not simulated";
            return Err(Stop::Unsupported(what.to_owned()));
        }
        socket.signal_receiver = if owner == 0 { None } else { Some(Pid(owner)) };
    }
    Ok(0)
}

/// Sets or clears one flag, as the `int` at `argp` says.
fn switch_flag(
    kernel: &mut Kernel,
    call: &Call,
    id: ObjectId,
    flag: c_int,
    argp: usize,
) -> Outcome {
    let flags = kernel.description(id).flags;
    let is_on = call.memory.read::<c_int>(argp)? != 0;
    set_flags(kernel, id, if is_on { flags | flag } else { flags & !flag })
}

fn set_flags(kernel: &mut Kernel, id: ObjectId, mut flags: c_int) -> Outcome {
    let description = kernel.description_mut(id);
    match description.object {
        Object::File(_) => flags &= !O_ASYNC,
        _ if flags & O_DIRECT != 0 => return Err(Errno::EINVAL.into()),
        Object::Unix(_) => {}
        _ if flags & O_ASYNC != 0 => {
            let what = "sets `O_ASYNC`, which is simulated only for Unix sockets";
            return Err(Stop::Unsupported(what.to_owned()));
        }
        _ => {}
    }
    description.flags = (description.flags & !CHANGEABLE_FLAGS) | (flags & CHANGEABLE_FLAGS);
    Ok(0)
}

pub(in crate::kernel) fn ioctl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let request = c_ulong::from(call.unsigned(1));
    let argp = call.word(2);
    let id = kernel.object_id(call.process, fd)?;
    if kernel.description(id).flags & O_PATH != 0 {
        return Err(Errno::EBADF.into());
    }
    let count = match request {
        FIOCLEX | FIONCLEX => return set_closes_on_exec(kernel, call, fd, request == FIOCLEX),
        FIONBIO => return switch_flag(kernel, call, id, O_NONBLOCK, argp),
        FIOASYNC if matches!(kernel.object(id), Object::Unix(_)) => {
            return switch_flag(kernel, call, id, O_ASYNC, argp);
        }
        FIONREAD if kernel.regular_file(id).is_ok() => {
            let length = kernel.regular_file(id)?.length;
            // As on Linux, this is negative after the end, and only its lower half counts.
            let rest = length.wrapping_sub(*position_of(kernel, id)?).to_le_bytes();
            call.memory.write_bytes(argp, &rest[..size_of::<c_int>()])?;
            return Ok(0);
        }
        FIONREAD => unread_bytes(kernel, id)?,
        // `SIOCOUTQ` has the same number.
        TIOCOUTQ => unsent_bytes(kernel, id)?,
        // There is no urgent data, and so no mark.
        SIOCATMARK if kernel.object(id).is_socket() => 0,
        _ if kernel.object(id).is_socket() => {
            return interfaces::answer(&kernel.net.hosts, request, call.memory, argp);
        }
        _ => return Err(Errno::ENOTTY.into()),
    };
    call.memory.write(argp, &c_int::try_from(count).unwrap_or(c_int::MAX))?;
    Ok(0)
}

fn unread_bytes(kernel: &mut Kernel, id: ObjectId) -> Outcome {
    match kernel.object(id) {
        Object::Console(_) => Ok(0),
        Object::Pipe(pipe) => Ok(kernel.objects.pipes[pipe].unread_bytes()),
        Object::Internet(socket) => Ok(kernel.net.readable_bytes(*socket)?),
        Object::Unix(socket) => socket.unread_bytes(),
        Object::Inotify(inotify) => Ok(inotify.unread_bytes()),
        _ => Err(Errno::ENOTTY.into()),
    }
}

fn unsent_bytes(kernel: &Kernel, id: ObjectId) -> Outcome {
    match kernel.object(id) {
        Object::Internet(socket) => Ok(kernel.net.unacknowledged_bytes(*socket)?),
        Object::Unix(socket) => Ok(kernel.bytes_at_unix_peer(socket)),
        _ => Err(Errno::ENOTTY.into()),
    }
}
