//! Real files. A node may read them, but not change them.

use super::{FILES, refuse};
use crate::world;
use libc::*;
use std::ffi::CStr;
use std::ptr;

type Path = *const c_char;

/// Returns `None` if the real function may be called.
///
/// # Safety
/// `path` is null, or ends with a zero.
pub(super) unsafe fn check_access(path: Path, is_change: bool) -> Option<c_int> {
    if path.is_null() {
        return if is_change { refuse_change() } else { None };
    }
    // SAFETY: As promised.
    let path = world::try_with(|_| unsafe { CStr::from_ptr(path) }.to_string_lossy())?;
    if path.starts_with("/dev/") && path.ends_with("random") {
        return refuse(|| format!("reads `{path}`. Use the crate `rand` or `getrandom`"));
    }
    if is_change {
        return refuse(|| format!("changes the real file `{path}`. {FILES}"));
    }
    None
}

pub(super) const fn opens_for_change(flags: c_int) -> bool {
    flags & (O_ACCMODE | O_CREAT | O_TRUNC) != O_RDONLY
}

/// # Safety
/// Both texts end with a zero.
unsafe fn check_stream(path: Path, mode: *const c_char) -> Option<*mut FILE> {
    // SAFETY: As promised.
    let mode = unsafe { CStr::from_ptr(mode) }.to_bytes();
    let is_change = !mode.starts_with(b"r") || mode.contains(&b'+');
    // SAFETY: As promised.
    unsafe { check_access(path, is_change) }.map(|_| ptr::null_mut())
}

pub(super) fn refuse_change<T: From<i8>>() -> Option<T> {
    refuse(|| format!("changes a real file or folder. {FILES}"))
}

fn refuse_copy() -> Option<isize> {
    refuse(|| {
        "calls `sendfile` or `splice`, which are not simulated. Read the bytes, and write them"
            .to_owned()
    })
}

/// Defines functions that change the file in their argument `path`.
macro_rules! refuse_change_of {
    ($(fn $name:ident($($argument:ident: $kind:ty),*) changes $path:ident;)*) => {
        replace!($(
            fn $name($($argument: $kind),*) -> Option<c_int> {
                // SAFETY: The contract gives a path, or null.
                unsafe { check_access($path, true) }
            }
        )*);
    };
}

refuse_change_of! {
    fn mkdir(path: Path, mode: mode_t) changes path;
    fn mkdirat(folder: c_int, path: Path, mode: mode_t) changes path;
    fn rmdir(path: Path) changes path;
    fn rename(path: Path, to: Path) changes path;
    fn renameat(folder: c_int, path: Path, to_folder: c_int, to: Path) changes path;
    fn renameat2(folder: c_int, path: Path, to_folder: c_int, to: Path, flags: c_uint) changes path;
    fn mkstemp(path: Path) changes path;
    fn mkstemp64(path: Path) changes path;
    fn utimes(path: Path, times: *const timeval) changes path;
    fn remove(path: Path) changes path;
    fn unlink(path: Path) changes path;
    fn unlinkat(folder: c_int, path: Path, flags: c_int) changes path;
    fn link(target: Path, path: Path) changes path;
    fn linkat(target_folder: c_int, target: Path, folder: c_int, path: Path, flags: c_int) changes path;
    fn symlink(target: Path, path: Path) changes path;
    fn symlinkat(target: Path, folder: c_int, path: Path) changes path;
    fn creat(path: Path, mode: mode_t) changes path;
    fn creat64(path: Path, mode: mode_t) changes path;
    fn truncate(path: Path, length: off_t) changes path;
    fn truncate64(path: Path, length: off64_t) changes path;
    fn chmod(path: Path, mode: mode_t) changes path;
    fn fchmodat(folder: c_int, path: Path, mode: mode_t, flags: c_int) changes path;
    fn chown(path: Path, user: uid_t, group: gid_t) changes path;
    fn lchown(path: Path, user: uid_t, group: gid_t) changes path;
    fn fchownat(folder: c_int, path: Path, user: uid_t, group: gid_t, flags: c_int) changes path;
    fn mknod(path: Path, mode: mode_t, device: dev_t) changes path;
    fn mknodat(folder: c_int, path: Path, mode: mode_t, device: dev_t) changes path;
    fn mkfifo(path: Path, mode: mode_t) changes path;
    fn mkfifoat(folder: c_int, path: Path, mode: mode_t) changes path;
    fn mkostemp(path: Path, flags: c_int) changes path;
    fn mkostemp64(path: Path, flags: c_int) changes path;
    fn setxattr(path: Path, name: Path, value: *const u8, length: usize, flags: c_int) changes path;
    fn lsetxattr(path: Path, name: Path, value: *const u8, length: usize, flags: c_int) changes path;
    fn removexattr(path: Path, name: Path) changes path;
    fn lremovexattr(path: Path, name: Path) changes path;
    fn utime(path: Path, times: *const utimbuf) changes path;
    fn lutimes(path: Path, times: *const timeval) changes path;
    fn utimensat(folder: c_int, path: Path, times: *const timespec, flags: c_int) changes path;
}

replace!(
    fn open(path: Path, flags: c_int, mode: c_uint) -> Option<c_int> {
        // SAFETY: The contract gives a path.
        unsafe { check_access(path, opens_for_change(flags)) }
    }

    fn open64(path: Path, flags: c_int, mode: c_uint) -> Option<c_int> {
        // SAFETY: The contract gives a path.
        unsafe { check_access(path, opens_for_change(flags)) }
    }

    fn openat(folder: c_int, path: Path, flags: c_int, mode: c_uint) -> Option<c_int> {
        // SAFETY: The contract gives a path.
        unsafe { check_access(path, opens_for_change(flags)) }
    }

    fn openat64(folder: c_int, path: Path, flags: c_int, mode: c_uint) -> Option<c_int> {
        // SAFETY: The contract gives a path.
        unsafe { check_access(path, opens_for_change(flags)) }
    }

    fn fopen(path: Path, mode: *const c_char) -> Option<*mut FILE> {
        // SAFETY: The contract gives both texts.
        unsafe { check_stream(path, mode) }
    }

    fn fopen64(path: Path, mode: *const c_char) -> Option<*mut FILE> {
        // SAFETY: The contract gives both texts.
        unsafe { check_stream(path, mode) }
    }

    fn mkdtemp(path: Path) -> Option<*mut c_char> {
        refuse_change::<c_int>().map(|_| ptr::null_mut())
    }

    fn fsetxattr(
        fd: c_int,
        name: Path,
        value: *const u8,
        length: usize,
        flags: c_int,
    ) -> Option<c_int> {
        refuse_change()
    }

    fn fremovexattr(fd: c_int, name: Path) -> Option<c_int> {
        refuse_change()
    }

    fn fchmod(fd: c_int, mode: mode_t) -> Option<c_int> {
        refuse_change()
    }

    fn fchown(fd: c_int, user: uid_t, group: gid_t) -> Option<c_int> {
        refuse_change()
    }

    fn futimens(fd: c_int, times: *const timespec) -> Option<c_int> {
        refuse_change()
    }

    fn ftruncate(fd: c_int, length: off_t) -> Option<c_int> {
        refuse_change()
    }

    fn ftruncate64(fd: c_int, length: off64_t) -> Option<c_int> {
        refuse_change()
    }

    fn fallocate(fd: c_int, mode: c_int, offset: off_t, length: off_t) -> Option<c_int> {
        refuse_change()
    }

    fn fallocate64(fd: c_int, mode: c_int, offset: off64_t, length: off64_t) -> Option<c_int> {
        refuse_change()
    }

    fn pwrite(fd: c_int, bytes: *const u8, length: usize, offset: off_t) -> Option<isize> {
        refuse_change()
    }

    fn pwrite64(fd: c_int, bytes: *const u8, length: usize, offset: off64_t) -> Option<isize> {
        refuse_change()
    }

    fn pwritev(fd: c_int, parts: *const iovec, count: c_int, offset: off_t) -> Option<isize> {
        refuse_change()
    }

    fn pwritev64(fd: c_int, parts: *const iovec, count: c_int, offset: off64_t) -> Option<isize> {
        refuse_change()
    }

    fn copy_file_range(
        from: c_int,
        from_offset: *mut off64_t,
        to: c_int,
        to_offset: *mut off64_t,
        length: usize,
        flags: c_uint,
    ) -> Option<isize> {
        refuse_change()
    }

    fn sendfile(to: c_int, from: c_int, offset: *mut off_t, length: usize) -> Option<isize> {
        refuse_copy()
    }

    fn sendfile64(to: c_int, from: c_int, offset: *mut off64_t, length: usize) -> Option<isize> {
        refuse_copy()
    }

    fn splice(
        from: c_int,
        from_offset: *mut off64_t,
        to: c_int,
        to_offset: *mut off64_t,
        length: usize,
        flags: c_uint,
    ) -> Option<isize> {
        refuse_copy()
    }
);
