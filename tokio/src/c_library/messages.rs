//! Reading from sockets, and writing to them.

use super::addresses::{address_in, put_address};
use super::{items, on_own, on_socket};
use crate::net::Error;
use crate::world::{self, World};
use libc::*;
use std::ptr;

/// # Safety
/// The parts can be read.
unsafe fn transmit(fd: c_int, parts: &[iovec], to: &[u8]) -> Option<isize> {
    // SAFETY: As promised.
    let bytes = |part: &iovec| unsafe { items::<u8>(part.iov_base.cast(), part.iov_len) };
    let call = |world: &mut World| {
        let to = (!to.is_empty()).then(|| address_in(to)).transpose()?;
        let count = match parts {
            [only] => world.send(fd, bytes(only), to),
            _ => world.send(fd, &Vec::from_iter(parts.iter().map(bytes)).concat(), to),
        };
        match count {
            // Tokio panics if it cannot wake a runtime.
            Err(Error::Unsupported(what)) => world.refuse(what),
            count => return count.map(usize::cast_signed),
        }
        Ok(parts.iter().map(|part| part.iov_len.cast_signed()).sum())
    };
    if !matches!(fd, STDOUT_FILENO | STDERR_FILENO) {
        return on_socket(fd, call);
    }
    // A process that was killed prints nothing, so neither do its destructors.
    if world::try_with(|world| world.is_over)? {
        return Some(parts.iter().map(|part| part.iov_len.cast_signed()).sum());
    }
    None
}

/// # Safety
/// The parts can be written, and the address is as for `put`.
unsafe fn receive(
    fd: c_int,
    parts: &[iovec],
    flags: c_int,
    from: *mut u8,
    length: *mut socklen_t,
) -> Option<isize> {
    on_own(fd, |world| {
        let room = parts.iter().map(|part| part.iov_len).sum();
        let (bytes, sender) = world.net.read(fd, room, flags & MSG_PEEK != 0)?;
        let mut rest = &*bytes;
        // SAFETY: As promised.
        unsafe {
            for part in parts {
                let count = part.iov_len.min(rest.len());
                ptr::copy(rest.as_ptr(), part.iov_base.cast(), count);
                rest = &rest[count..];
            }
            sender.map(|sender| put_address(sender, from, length));
        }
        Ok(bytes.len().cast_signed())
    })
}

replace!(
    fn write(fd: c_int, iov_base: *mut c_void, iov_len: usize) -> Option<isize> {
        // SAFETY: The contract gives these bytes.
        unsafe { transmit(fd, &[iovec { iov_base, iov_len }], &[]) }
    }

    fn send(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int) -> Option<isize> {
        // SAFETY: The contract gives these bytes.
        unsafe { transmit(fd, &[iovec { iov_base, iov_len }], &[]) }
    }

    fn sendto(
        fd: c_int,
        iov_base: *mut c_void,
        iov_len: usize,
        flags: c_int,
        to: *const u8,
        length: socklen_t,
    ) -> Option<isize> {
        // SAFETY: The contract gives these bytes, and those of the address.
        unsafe { transmit(fd, &[iovec { iov_base, iov_len }], items(to, length as usize)) }
    }

    fn writev(fd: c_int, parts: *const iovec, count: c_int) -> Option<isize> {
        // SAFETY: The contract gives these parts.
        unsafe { transmit(fd, items(parts, count.try_into().ok()?), &[]) }
    }

    fn sendmsg(fd: c_int, header: *const msghdr, flags: c_int) -> Option<isize> {
        // SAFETY: The contract gives the header, its parts and its address.
        unsafe {
            let msghdr { msg_iov, msg_iovlen, msg_name, msg_namelen, .. } = *header;
            transmit(fd, items(msg_iov, msg_iovlen), items(msg_name.cast(), msg_namelen as usize))
        }
    }

    fn read(fd: c_int, iov_base: *mut c_void, iov_len: usize) -> Option<isize> {
        // SAFETY: The contract gives this room.
        unsafe { receive(fd, &[iovec { iov_base, iov_len }], 0, ptr::null_mut(), ptr::null_mut()) }
    }

    fn recv(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int) -> Option<isize> {
        // SAFETY: The contract gives this room.
        unsafe {
            receive(fd, &[iovec { iov_base, iov_len }], flags, ptr::null_mut(), ptr::null_mut())
        }
    }

    fn recvfrom(
        fd: c_int,
        iov_base: *mut c_void,
        iov_len: usize,
        flags: c_int,
        from: *mut u8,
        length: *mut socklen_t,
    ) -> Option<isize> {
        // SAFETY: The contract gives this room, and that for the address.
        unsafe { receive(fd, &[iovec { iov_base, iov_len }], flags, from, length) }
    }

    fn readv(fd: c_int, parts: *const iovec, count: c_int) -> Option<isize> {
        // SAFETY: The contract gives these parts.
        unsafe {
            receive(fd, items(parts, count.try_into().ok()?), 0, ptr::null_mut(), ptr::null_mut())
        }
    }

    fn recvmsg(fd: c_int, header: *mut msghdr, flags: c_int) -> Option<isize> {
        on_own(fd, |_| {
            Err("calls `recvmsg`, which is not simulated. Use the methods of `tokio::net`"
                .to_owned()
                .into())
        })
    }

    fn recvmmsg(
        fd: c_int,
        headers: *mut mmsghdr,
        count: c_uint,
        flags: c_int,
        timeout: *mut timespec,
    ) -> Option<c_int> {
        on_own(fd, |_| {
            Err("calls `recvmmsg`, which is not simulated. Use the methods of `tokio::net`"
                .to_owned()
                .into())
        })
    }
);
