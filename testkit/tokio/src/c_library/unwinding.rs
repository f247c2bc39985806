//! The beginning of each unwinding. A panic hook would also see it, but any code in the process can replace the hook.

use super::RealFunction;
use crate::{panics, world};
use libc::{c_int, c_void};

/// The classes of Rust's exceptions in later and in earlier versions. Those of C++ pass through here, too.
const RUST_CLASSES: [[u8; 8]; 2] = [*b"MOZ\0RUST", *b"TSUR\0ZOM"];

/// The encodings `DW_EH_PE_omit` and `DW_EH_PE_uleb128`.
const OMITTED: u8 = 0xff;
const LEB128: u8 = 0x01;

type Raise = unsafe extern "C-unwind" fn(*mut c_void) -> c_int;
type Visit = unsafe extern "C" fn(frame: *mut c_void, count: *mut u32) -> c_int;

// The compiler would remove a `catch_unwind` around calls that cannot unwind.
unsafe extern "C-unwind" {
    fn _Unwind_Backtrace(visit: Visit, count: *mut u32) -> c_int;
    fn _Unwind_GetIP(frame: *mut c_void) -> usize;
    fn _Unwind_GetRegionStart(frame: *mut c_void) -> usize;
    fn _Unwind_GetLanguageSpecificData(frame: *mut c_void) -> *const u8;
}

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

/// Returns the number of frames on the present stack that would catch a panic. Calls of `catch_unwind` that the compiler
/// has inlined into one function count once.
pub(crate) fn count_catchers() -> u32 {
    let mut count = 0;
    // SAFETY: The count outlives the call.
    unsafe { _Unwind_Backtrace(count_if_catcher, &raw mut count) };
    count
}

unsafe extern "C" fn count_if_catcher(frame: *mut c_void, count: *mut u32) -> c_int {
    // SAFETY: The unwinder passes a frame and our count, and returns null or the table of that frame's function.
    unsafe {
        let table = _Unwind_GetLanguageSpecificData(frame);
        // The frame has the address of the instruction after its call.
        let offset = _Unwind_GetIP(frame).wrapping_sub(_Unwind_GetRegionStart(frame) + 1);
        if !table.is_null() && ExceptionTable(table).catches_at(offset) {
            *count += 1;
        }
    }
    0
}

/// A position in a function's part of `.gcc_except_table`. That part has a header, then ranges of calls, and then actions.
struct ExceptionTable(*const u8);

impl ExceptionTable {
    /// Returns true if the function catches the panics of the call at this offset. Returns false for other encodings than
    /// those of x86-64 and ARM.
    ///
    /// # Safety
    /// The position is that of a header.
    unsafe fn catches_at(mut self, offset: usize) -> bool {
        // SAFETY: Each field is read only if the fields before it say that it exists.
        unsafe {
            if self.byte() != OMITTED {
                return false;
            }
            let has_types = self.byte() != OMITTED;
            if has_types {
                self.number();
            }
            if self.byte() != LEB128 {
                return false;
            }
            let ranges_length = self.number();
            let actions = self.0.add(ranges_length);
            while self.0 < actions {
                let start = self.number();
                let length = self.number();
                let _landing_pad = self.number();
                let action = self.number();
                if (start..start + length).contains(&offset) {
                    // An action begins with a signed LEB128: positive to catch, zero for destructors, and negative to abort.
                    return action > 0 && matches!(actions.add(action - 1).read(), 1..0x40);
                }
            }
        }
        false
    }

    /// # Safety
    /// The table has another byte.
    const unsafe fn byte(&mut self) -> u8 {
        // SAFETY: As promised.
        let byte = unsafe { self.0.read() };
        self.0 = self.0.wrapping_add(1);
        byte
    }

    /// # Safety
    /// The next field is an unsigned LEB128.
    unsafe fn number(&mut self) -> usize {
        let mut number = 0;
        for shift in (0..usize::BITS).step_by(7) {
            // SAFETY: As promised.
            let byte = unsafe { self.byte() };
            number |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                break;
            }
        }
        number
    }
}
