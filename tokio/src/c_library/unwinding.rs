//! The beginning of each unwinding. A panic hook would also see it, but any code in the process can replace the hook.

use super::RealFunction;
use crate::{panics, world};
use libc::{c_int, c_void};

/// The classes of Rust's exceptions in later and in earlier versions. Those of C++ pass through here, too.
const RUST_CLASSES: [[u8; 8]; 2] = [*b"MOZ\0RUST", *b"TSUR\0ZOM"];

type Raise = unsafe extern "C-unwind" fn(*mut c_void) -> c_int;

// SAFETY: The signature is that of the unwinder in the Itanium ABI.
#[unsafe(no_mangle)]
unsafe extern "C-unwind" fn _Unwind_RaiseException(exception: *mut c_void) -> c_int {
    static REAL: RealFunction = RealFunction::new("_Unwind_RaiseException\0");
    // SAFETY: In that ABI, each exception begins with the eight bytes of its class.
    let class = unsafe { exception.cast::<[u8; 8]>().read() };
    if RUST_CLASSES.contains(&class) {
        world::try_with(panics::note_unwinding);
    }
    // SAFETY: The unwinder has this function with this signature, and gets the caller's exception.
    unsafe {
        let real = std::mem::transmute::<*mut c_void, Raise>(REAL.address());
        real(exception)
    }
}
