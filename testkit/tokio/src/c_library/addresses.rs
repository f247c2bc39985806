//! Addresses of sockets, as C stores them.

use super::items;
use interregnum_net::{Error, decode_address, encode_address};
use libc::socklen_t;
use std::net::SocketAddr;
use std::ptr;

/// Copies as many bytes as fit, and returns their number.
///
/// # Safety
/// `into` is null, or has room for `room` bytes.
pub(super) unsafe fn put_bytes(bytes: &[u8], into: *mut u8, room: usize) -> usize {
    if into.is_null() {
        return 0;
    }
    let count = bytes.len().min(room);
    // SAFETY: Both sides have at least `count` bytes.
    unsafe { ptr::copy(bytes.as_ptr(), into, count) };
    count
}

/// Copies as much of an address as fits, and sets `*length` to the size of the whole address.
///
/// # Safety
/// `into` is null, or `length` can be read and written, and `into` has room for `*length` bytes.
pub(super) unsafe fn put_address(address: SocketAddr, into: *mut u8, length: *mut socklen_t) {
    if into.is_null() {
        return;
    }
    let bytes = encode_address(address);
    // SAFETY: As promised.
    unsafe {
        put_bytes(&bytes, into, length.read() as usize);
        length.write(bytes.len().try_into().unwrap_or(0));
    }
}

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
///
/// # Safety
/// `from` is null, or `length` bytes can be read there.
pub(super) unsafe fn read_address(from: *const u8, length: socklen_t) -> Result<SocketAddr, Error> {
    // SAFETY: As promised.
    decode_address(unsafe { items(from, length as usize) })
}
