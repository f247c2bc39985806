//! Functions of the C library, which the test binary defines itself. In a node they reach its world. At all other times they
//! call the real library. This folder has all unsafe code of the crate, in a file for each subject.
//!
//! Each caller promises what the function's manual page demands of its arguments. The reasons in these files call that *the
//! contract*. Variadic functions have fixed arguments here, which are passed alike on the supported processors.

#![expect(unsafe_code, reason = "these functions replace those of the C library")]
#![expect(
    invalid_runtime_symbol_definitions,
    reason = "a cancelled thread unwinds through these functions, so they are `C-unwind`; their arguments are passed as in C"
)]
#![deny(clippy::undocumented_unsafe_blocks)]

/// Returns the [`RealFunction`] with this name.
macro_rules! real_function {
    ($name:ident) => {{
        static REAL: $crate::c_library::RealFunction =
            $crate::c_library::RealFunction::new(concat!(stringify!($name), "\0"));
        extern "C" fn look_up() {
            REAL.look_up();
        }
        // A signal handler and the child of a `fork` must not call `dlsym`, so the address is found before `main`.
        // SAFETY: This section holds pointers to functions without a result.
        #[used]
        #[unsafe(link_section = ".init_array")]
        static LOOK_UP: extern "C" fn() = look_up;
        &REAL
    }};
}

/// Defines functions of the C library. If a body returns `None`, the real function is called with the same arguments.
/// Call it with round brackets, because rustfmt skips curly ones.
macro_rules! replace {
    ($(
        $(#[$attribute:meta])*
        fn $name:ident($($argument:ident: $kind:ty),* $(,)?) -> Option<$result:ty> $body:block
    )*) => {$(
        $(#[$attribute])*
        // SAFETY: The signature is that of the C library. `pthread_cancel` and `pthread_exit` unwind through the real
        // functions, so this one must allow that, and holds nothing with a destructor while it calls the real one.
        #[unsafe(no_mangle)]
        pub(super) unsafe extern "C-unwind" fn $name($($argument: $kind),*) -> $result {
            type Function = unsafe extern "C-unwind" fn($($kind),*) -> $result;
            let simulated = || -> Option<$result> { $body };
            let no_panic = $crate::c_library::AbortOnPanic;
            let result = simulated();
            std::mem::forget(no_panic);
            if let Some(result) = result {
                return result;
            }
            let address = real_function!($name).address();
            // SAFETY: The C library has this function with this signature, and the contract holds for it, too.
            unsafe {
                let real = std::mem::transmute::<*mut libc::c_void, Function>(address);
                real($($argument),*)
            }
        }
    )*};
}

mod addresses;
mod clocks;
#[cfg(target_arch = "x86_64")]
pub(crate) mod direct_calls;
pub(crate) mod epoll;
mod files;
mod messages;
mod names;
pub(crate) mod processes;
mod random;
pub(crate) mod signals;
mod sockets;
mod system_calls;
pub(crate) mod threads;
pub(crate) mod unwinding;
mod waits;

/// Other processors cannot divert direct system calls.
#[cfg(not(target_arch = "x86_64"))]
pub(crate) mod direct_calls {
    pub(crate) const fn watch_thread() {}
    pub(crate) const fn divert(_: bool) {}
}

use crate::world::{self, World};
use interregnum_net::{Error, SIMULATED};
use libc::{EBADF, EPERM, RTLD_NEXT, c_int, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};
use std::{ptr, slice};

const FILES: &str = "Files are not simulated: use `Disk`";

/// The callers of C functions expect no unwinding.
struct AbortOnPanic;

impl Drop for AbortOnPanic {
    fn drop(&mut self) {
        std::process::abort();
    }
}

/// A function of the real C library.
struct RealFunction {
    /// It ends with a zero.
    name: &'static str,
    address: AtomicPtr<c_void>,
}

impl RealFunction {
    const fn new(name: &'static str) -> Self {
        assert!(matches!(name.as_bytes(), [.., 0]));
        Self { name, address: AtomicPtr::new(ptr::null_mut()) }
    }

    /// Returns an address that is not null.
    #[inline]
    fn address(&self) -> *mut c_void {
        let known = self.address.load(Ordering::Relaxed);
        let address = if known.is_null() { self.look_up() } else { known };
        if address.is_null() {
            processes::end_with(format_args!("the C library has no function {:?}", self.name), "");
        }
        address
    }

    /// Returns null if the library is too old for this function.
    #[cold]
    fn look_up(&self) -> *mut c_void {
        let name = self.name.as_ptr().cast();
        let mut address = ptr::null_mut();
        // These functions also exist for an older layout of conditions, which `dlsym` prefers before glibc 2.36.
        if self.name.starts_with("pthread_cond_") {
            // SAFETY: Both texts end with a zero.
            address = unsafe { libc::dlvsym(RTLD_NEXT, name, c"GLIBC_2.3.2".as_ptr()) };
        }
        if address.is_null() {
            // SAFETY: The name ends with a zero.
            address = unsafe { libc::dlsym(RTLD_NEXT, name) };
        }
        self.address.store(address, Ordering::Relaxed);
        address
    }
}

/// Sets `errno`, and returns -1.
fn fail<T: From<i8>>(code: c_int) -> T {
    // SAFETY: Each thread has its own `errno`.
    unsafe { *libc::__errno_location() = code };
    T::from(-1)
}

/// Makes a call in the world of the present node. Returns `None` outside of a node.
fn in_node<T: From<i8>>(call: impl FnOnce(&mut World) -> Result<T, Error>) -> Option<T> {
    world::try_with(|world| match call(world) {
        Ok(result) => result,
        Err(Error::Code(code)) => fail(code),
        Err(Error::Unsupported(what)) => {
            world.refuse(what);
            fail(EPERM)
        }
    })
}

/// Ends the run of the present node with this reason. Returns `None` outside of a node.
fn refuse<T: From<i8>>(what: impl FnOnce() -> String) -> Option<T> {
    in_node(|_| Err(what().into()))
}

/// Makes a call on a simulated descriptor. Returns `None` for a real one.
fn on_own<T: From<i8>>(fd: c_int, call: impl FnOnce(&mut World) -> Result<T, Error>) -> Option<T> {
    if fd < SIMULATED {
        return None;
    }
    let in_order = |world: &mut World| {
        // Each activity must stand beside the packets of its own call.
        if world.preview.tells_activities {
            world.collect_packets();
        }
        call(world)
    };
    Some(in_node(in_order).unwrap_or_else(|| fail(EBADF)))
}

fn refuse_real_descriptor<T: From<i8>>() -> Option<T> {
    refuse(|| format!("uses a real file, pipe or socket. Open sockets in the node. {FILES}"))
}

/// # Safety
/// `first` is null, or `length` items can be read.
unsafe fn items<'a, T>(first: *const T, length: usize) -> &'a [T] {
    if length == 0 || first.is_null() {
        &[]
    } else {
        // SAFETY: As promised.
        unsafe { slice::from_raw_parts(first, length) }
    }
}
