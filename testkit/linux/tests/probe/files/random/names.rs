//! Random operations on names.

use super::{Handle, Random, describe_status};
use libc::*;
use std::ffi::CStr;

/// None of them leads out of the working folder, not even as the target of a link.
const PATHS: [&CStr; 12] =
    [c"a", c"b", c"c", c"d", c"e", c"a/", c"a/a", c"a/b", c"b/a", c"b/a/", c"a/a/a", c"./b/."];
/// Most pairs of paths suit no call: only one `link` in thirty succeeds.
const MAX_ATTEMPTS: usize = 8;
/// Each flag is set in one of this many calls.
const FLAGS: [(c_int, usize); 8] = [
    (O_CREAT, 2),
    (O_APPEND, 5),
    (O_TRUNC, 6),
    (O_EXCL, 8),
    (O_NOFOLLOW, 8),
    (O_DIRECTORY, 12),
    (O_DSYNC, 16),
    (O_PATH, 24),
];

/// Replaces the handle if the call succeeds.
pub(super) fn open(random: &mut Random, handle: &mut Handle) -> String {
    let path = random.choose(&PATHS);
    let mut flags = random.choose(&[O_RDWR, O_RDWR, O_RDWR, O_RDWR, O_RDONLY, O_WRONLY]);
    for (flag, rarity) in FLAGS {
        if random.below(rarity) == 0 {
            flags |= flag;
        }
    }
    // Versions of Linux differ about this combination.
    if flags & O_DIRECTORY != 0 {
        flags &= !O_CREAT;
    }
    let descriptor = call!(SYS_open, path, flags, 0o644);
    if descriptor >= 0 {
        handle.close();
        *handle = Handle { descriptor, mapping: None };
    }
    format!("open({path:?}, {flags:#o}) = {descriptor}")
}

/// Makes a call, and repeats it with other paths while it fails. Some paths begin at `descriptor`.
pub(super) fn operate(random: &mut Random, descriptor: i64) -> String {
    let operation = random.below(14);
    let mut attempts = Vec::new();
    for _ in 0..MAX_ATTEMPTS {
        let line = attempt(operation, random, descriptor);
        let has_failed = line.contains(" = -");
        attempts.push(line);
        if !has_failed {
            break;
        }
    }
    attempts.join("\n")
}

fn attempt(operation: usize, random: &mut Random, descriptor: i64) -> String {
    let path = random.choose(&PATHS);
    let other = random.choose(&PATHS);
    let folder = if random.below(6) == 0 { descriptor } else { AT_FDCWD.into() };
    match operation {
        0 => attempt!(SYS_mkdirat, folder, path, 0o755),
        1 => attempt!(SYS_unlinkat, folder, path, AT_REMOVEDIR),
        2 | 3 => attempt!(SYS_unlinkat, folder, path, 0),
        4 => rename(path, other),
        5 => attempt!(SYS_renameat2, AT_FDCWD, path, folder, other, RENAME_NOREPLACE),
        6 => attempt!(SYS_link, path, other),
        7 => attempt!(SYS_linkat, AT_FDCWD, path, folder, other, AT_SYMLINK_FOLLOW),
        8 => attempt!(SYS_symlinkat, path, folder, other),
        9 => attempt!(SYS_faccessat, folder, path, F_OK),
        10 => {
            let length = random.below(super::SPAN_BYTES);
            attempt!(SYS_truncate, path, length)
        }
        11 => format!("readlink({path:?}) = {:?}", std::fs::read_link(path.to_str().unwrap())),
        12 => list(random.choose(&[".", "a", "b", "a/a"])),
        _ => {
            let flags = random.choose(&[0, AT_SYMLINK_NOFOLLOW]);
            let mut status: stat = unsafe { std::mem::zeroed() };
            let result = call!(SYS_newfstatat, folder, path, &mut status, flags);
            format!("stat({folder}, {path:?}, {flags}) = {result}: {}", describe_status(&status))
        }
    }
}

fn rename(old: &CStr, new: &CStr) -> String {
    let mut result = call!(SYS_rename, old, new);
    let has_slash = old.to_bytes().ends_with(b"/") || new.to_bytes().ends_with(b"/");
    // For a target with entries, XFS says `EEXIST`. Versions of Linux differ in whether a wrong slash counts before that.
    if result == -i64::from(EEXIST) || (has_slash && result == -i64::from(ENOTDIR)) {
        result = -i64::from(ENOTEMPTY);
    }
    format!("rename({old:?}, {new:?}) = {result}")
}

fn list(path: &str) -> String {
    let entries = match std::fs::read_dir(path) {
        Ok(entries) => entries,
        Err(error) => return format!("{path}: {error}"),
    };
    let mut found = Vec::new();
    for entry in entries {
        let entry = entry.unwrap();
        found.push(format!("{:?} {:?}", entry.file_name(), entry.file_type().unwrap()));
    }
    found.sort();
    format!("{path} has {}", found.join(", "))
}
