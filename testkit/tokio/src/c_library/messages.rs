//! Reading from sockets, and writing to them. Each call is a case of `sendmsg` or `recvmsg`.
//!
//! A header is *readable* if its parts, its name and its control messages can be read, each with the length that the header gives.
//! It is *writable* if the list of its parts can be read, and those three can be written. Each pointer may also be null.

use super::addresses::{put_address, put_bytes, read_address};
use super::epoll::is_epoll;
use super::items;
use super::sockets::{on_simulated, on_socket, without_waiting};
use crate::world::{self, FOREIGN, World};
use interregnum_net::{Error, Outbound, SIMULATED};
use libc::*;
use std::ptr;

/// The most parts of a message, and the most messages of a call.
const MAX_COUNT: usize = UIO_MAXIOV as usize;

/// Returns a header without a name and without control messages.
const fn header_of(parts: *const iovec, count: usize) -> msghdr {
    msghdr {
        msg_name: ptr::null_mut(),
        msg_namelen: 0,
        msg_iov: parts.cast_mut(),
        msg_iovlen: count,
        msg_control: ptr::null_mut(),
        msg_controllen: 0,
        msg_flags: 0,
    }
}

fn total_length(parts: &[iovec]) -> usize {
    parts.iter().fold(0, |sum, part| sum.saturating_add(part.iov_len))
}

/// Returns `None` for a number of parts that the real function rejects.
fn part_count(count: c_int) -> Option<usize> {
    usize::try_from(count).ok().filter(|count| *count <= MAX_COUNT)
}

/// # Safety
/// The header is readable.
unsafe fn send_message(
    world: &mut World,
    fd: c_int,
    header: &msghdr,
    flags: c_int,
) -> Result<usize, Error> {
    if header.msg_iovlen > MAX_COUNT {
        return Err(EMSGSIZE.into());
    }
    let mut parts = Vec::with_capacity(header.msg_iovlen);
    // SAFETY: As promised.
    for part in unsafe { items(header.msg_iov, header.msg_iovlen) } {
        // SAFETY: As promised.
        parts.push(unsafe { items(part.iov_base.cast(), part.iov_len) });
    }
    let mut message = Outbound { flags, ..Outbound::new(&parts) };
    // SAFETY: As promised.
    message.control = unsafe { items(header.msg_control.cast(), header.msg_controllen) };
    if !header.msg_name.is_null() && header.msg_namelen > 0 {
        // SAFETY: As promised.
        message.to = Some(unsafe { read_address(header.msg_name.cast(), header.msg_namelen) }?);
    }
    let result = world.send(fd, message);
    without_waiting(world, fd, flags, result)
}

/// Fills the buffers of a header, and sets its lengths and flags.
///
/// # Safety
/// The header is writable.
unsafe fn receive_message(
    world: &mut World,
    fd: c_int,
    header: &mut msghdr,
    flags: c_int,
) -> Result<usize, Error> {
    if header.msg_iovlen > MAX_COUNT {
        return Err(EMSGSIZE.into());
    }
    // SAFETY: As promised. The list is copied, because it may lie in one of the buffers.
    let parts = unsafe { items(header.msg_iov, header.msg_iovlen) }.to_vec();
    let result = world.net.receive(fd, total_length(&parts), flags);
    let message = without_waiting(world, fd, flags, result)?;
    let mut rest = &*message.bytes;
    for part in parts {
        // SAFETY: As promised.
        let count = unsafe { put_bytes(rest, part.iov_base.cast(), part.iov_len) };
        rest = &rest[count..];
    }
    match message.from {
        // SAFETY: As promised.
        Some(from) => unsafe { put_address(from, header.msg_name.cast(), &mut header.msg_namelen) },
        None => header.msg_namelen = 0,
    }
    header.msg_flags = if message.is_cut { MSG_TRUNC } else { 0 };
    let mut control = Vec::new();
    for next in message.control {
        if header.msg_control.is_null() || control.len() + next.len() > header.msg_controllen {
            header.msg_flags |= MSG_CTRUNC;
            break;
        }
        control.extend(next);
    }
    // SAFETY: As promised.
    let count = unsafe { put_bytes(&control, header.msg_control.cast(), header.msg_controllen) };
    header.msg_controllen = count;
    Ok(message.count)
}

/// # Safety
/// The header is readable.
unsafe fn send_one(fd: c_int, header: &msghdr, flags: c_int) -> Option<isize> {
    // SAFETY: As promised.
    on_socket(fd, |world| Ok(unsafe { send_message(world, fd, header, flags) }?.cast_signed()))
}

/// # Safety
/// The header is writable.
unsafe fn receive_one(fd: c_int, header: &mut msghdr, flags: c_int) -> Option<isize> {
    on_simulated(fd, |world| {
        // SAFETY: As promised.
        let count = unsafe { receive_message(world, fd, header, flags) }?;
        Ok(count.cast_signed())
    })
}

/// Does the work of `write` and `writev`, which also reach the runtime's `eventfd` and the standard streams.
///
/// # Safety
/// The parts can be read.
unsafe fn write_parts(fd: c_int, parts: &[iovec]) -> Option<isize> {
    let everything = Some(total_length(parts).cast_signed());
    if is_epoll(fd) {
        world::try_with(|world| {
            if world.epoll != fd {
                world.refuse(FOREIGN);
            }
        });
        // Tokio panics if it cannot wake a runtime.
        return everything;
    }
    if matches!(fd, STDOUT_FILENO | STDERR_FILENO) {
        // A process that was killed prints nothing, so neither do its destructors.
        let is_over = world::try_with(|world| world.is_over)?;
        return if is_over { everything } else { None };
    }
    // SAFETY: As promised, and the header has nothing but the parts.
    unsafe { send_one(fd, &header_of(parts.as_ptr(), parts.len()), 0) }
}

/// Does the work of `read` and `readv`. Unlike `recv`, they return at once if there is no room.
///
/// # Safety
/// The parts can be written.
unsafe fn read_parts(fd: c_int, parts: &[iovec]) -> Option<isize> {
    if total_length(parts) == 0 {
        return on_simulated(fd, |_| Ok(0));
    }
    // SAFETY: As promised, and the header has nothing but the parts.
    unsafe { receive_one(fd, &mut header_of(parts.as_ptr(), parts.len()), 0) }
}

/// Makes a call for each header until one fails, and stores the results. An error is reported only if it is the first result.
///
/// # Safety
/// `count` headers can be read and written.
unsafe fn for_each_header(
    headers: *mut mmsghdr,
    count: c_uint,
    mut call: impl FnMut(&mut msghdr) -> Result<usize, Error>,
) -> Result<c_int, Error> {
    let mut done = 0;
    for index in 0..MAX_COUNT.min(count as usize) {
        // SAFETY: As promised. Only this header is borrowed.
        let header = unsafe { &mut *headers.add(index) };
        match call(&mut header.msg_hdr) {
            Ok(length) => header.msg_len = length.try_into().unwrap_or(c_uint::MAX),
            Err(Error::Code(_)) if done > 0 => break,
            Err(error) => return Err(error),
        }
        done += 1;
    }
    Ok(done)
}

replace!(
    fn write(fd: c_int, iov_base: *mut c_void, iov_len: usize) -> Option<isize> {
        // SAFETY: The contract gives these bytes.
        unsafe { write_parts(fd, &[iovec { iov_base, iov_len }]) }
    }

    fn writev(fd: c_int, parts: *const iovec, count: c_int) -> Option<isize> {
        let Some(count) = part_count(count) else {
            return on_simulated(fd, |_| Err(EINVAL.into()));
        };
        // SAFETY: The contract gives these parts.
        unsafe { write_parts(fd, items(parts, count)) }
    }

    fn send(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int) -> Option<isize> {
        let part = iovec { iov_base, iov_len };
        // SAFETY: The contract gives these bytes.
        unsafe { send_one(fd, &header_of(&part, 1), flags) }
    }

    fn sendto(
        fd: c_int,
        iov_base: *mut c_void,
        iov_len: usize,
        flags: c_int,
        to: *const c_void,
        length: socklen_t,
    ) -> Option<isize> {
        let part = iovec { iov_base, iov_len };
        let header = msghdr { msg_name: to.cast_mut(), msg_namelen: length, ..header_of(&part, 1) };
        // SAFETY: The contract gives these bytes, and null or those of the address.
        unsafe { send_one(fd, &header, flags) }
    }

    fn sendmsg(fd: c_int, header: *const msghdr, flags: c_int) -> Option<isize> {
        on_socket(fd, |world| {
            // SAFETY: The contract gives a readable header.
            let count = unsafe { send_message(world, fd, &*header, flags) }?;
            Ok(count.cast_signed())
        })
    }

    fn sendmmsg(fd: c_int, headers: *mut mmsghdr, count: c_uint, flags: c_int) -> Option<c_int> {
        on_socket(fd, |world| {
            let mut was_short = false;
            let send = |header: &mut msghdr| {
                // A later message must not follow a part of an earlier one in a stream.
                if was_short {
                    return Err(EAGAIN.into());
                }
                // SAFETY: The contract gives readable headers.
                unsafe {
                    let count = send_message(world, fd, header, flags)?;
                    was_short = count < total_length(items(header.msg_iov, header.msg_iovlen));
                    Ok(count)
                }
            };
            // SAFETY: The contract gives `count` headers, whose results can be written.
            unsafe { for_each_header(headers, count, send) }
        })
    }

    fn read(fd: c_int, iov_base: *mut c_void, iov_len: usize) -> Option<isize> {
        // SAFETY: The contract gives this room.
        unsafe { read_parts(fd, &[iovec { iov_base, iov_len }]) }
    }

    fn readv(fd: c_int, parts: *const iovec, count: c_int) -> Option<isize> {
        let Some(count) = part_count(count) else {
            return on_simulated(fd, |_| Err(EINVAL.into()));
        };
        if fd < SIMULATED {
            return None;
        }
        // SAFETY: The contract gives these parts. The list is copied, because it may lie in one of the buffers.
        unsafe { read_parts(fd, &Vec::from(items(parts, count))) }
    }

    fn recv(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int) -> Option<isize> {
        let part = iovec { iov_base, iov_len };
        // SAFETY: The contract gives this room.
        unsafe { receive_one(fd, &mut header_of(&part, 1), flags) }
    }

    fn recvfrom(
        fd: c_int,
        iov_base: *mut c_void,
        iov_len: usize,
        flags: c_int,
        from: *mut c_void,
        length: *mut socklen_t,
    ) -> Option<isize> {
        on_simulated(fd, |world| {
            let part = iovec { iov_base, iov_len };
            let mut header = msghdr { msg_name: from, ..header_of(&part, 1) };
            // SAFETY: The contract gives this room. With room for an address, it gives a length that can be read and written.
            unsafe {
                if !from.is_null() {
                    header.msg_namelen = length.read();
                }
                let count = receive_message(world, fd, &mut header, flags)?;
                if !from.is_null() {
                    length.write(header.msg_namelen);
                }
                Ok(count.cast_signed())
            }
        })
    }

    fn recvmsg(fd: c_int, header: *mut msghdr, flags: c_int) -> Option<isize> {
        on_simulated(fd, |world| {
            // SAFETY: The contract gives a writable header.
            let count = unsafe { receive_message(world, fd, &mut *header, flags) }?;
            Ok(count.cast_signed())
        })
    }

    // The call never waits, so it takes no time and its timeout stays as it is.
    fn recvmmsg(
        fd: c_int,
        headers: *mut mmsghdr,
        count: c_uint,
        flags: c_int,
        timeout: *mut timespec,
    ) -> Option<c_int> {
        on_simulated(fd, |world| {
            let mut flags = flags;
            let receive = |header: &mut msghdr| {
                // SAFETY: The contract gives writable headers.
                let count = unsafe { receive_message(world, fd, header, flags) }?;
                if flags & MSG_WAITFORONE != 0 {
                    flags |= MSG_DONTWAIT;
                }
                Ok(count)
            };
            // SAFETY: The contract gives `count` headers that can be read and written.
            unsafe { for_each_header(headers, count, receive) }
        })
    }
);
