//! Random bytes, which the seed decides.

use crate::world;
use libc::{c_int, c_uint};
use std::ptr;

/// Returns `None` outside of a run.
///
/// # Safety
/// `into` has room for `length` bytes.
pub(super) unsafe fn fill(into: *mut u8, length: usize) -> Option<isize> {
    let bytes = world::random_bytes(length)?;
    if length > 0 {
        // SAFETY: As promised.
        unsafe { ptr::copy(bytes.as_ptr(), into, length) };
    }
    Some(length.cast_signed())
}

replace!(
    fn getrandom(into: *mut u8, length: usize, flags: c_uint) -> Option<isize> {
        // SAFETY: The contract gives room for `length` bytes.
        unsafe { fill(into, length) }
    }

    fn getentropy(into: *mut u8, length: usize) -> Option<c_int> {
        // SAFETY: The contract gives room for `length` bytes.
        unsafe { fill(into, length) }.map(|_| 0)
    }
);
