//! Watches of `inotify`.

use super::{file_with, opened};
use libc::*;

pub(super) const PROBES: &[crate::Probe] = &[("files-watches", watches)];

/// Prints the queued events. A cookie is shown only as equal to the one before it, or not.
fn show_events(title: &str, inotify: i64) {
    println!("{title}:");
    let mut bytes = [0_u8; 4096];
    let count = usize::try_from(call!(SYS_read, inotify, &mut bytes, bytes.len())).unwrap_or(0);
    let mut rest = &bytes[..count];
    let mut previous_cookie = 0;
    while !rest.is_empty() {
        let [watch, mask, cookie, length] =
            [0, 4, 8, 12].map(|at| u32::from_ne_bytes(rest[at..at + 4].try_into().unwrap()));
        let (name, later) = rest[16..].split_at(length as usize);
        let name = String::from_utf8_lossy(name);
        let is_paired = cookie != 0 && cookie == previous_cookie;
        println!("  {watch} {mask:#x} {is_paired} {length} {}", name.trim_end_matches('\0'));
        previous_cookie = cookie;
        rest = later;
    }
}

fn watches() {
    show!(SYS_inotify_init1, 1);
    let inotify = call!(SYS_inotify_init1, IN_NONBLOCK);
    call!(SYS_mkdir, c"folder", 0o755);
    show!(SYS_inotify_add_watch, inotify, c"folder", IN_ALL_EVENTS);
    show!(SYS_inotify_add_watch, inotify, c"missing", IN_ALL_EVENTS);
    show!(SYS_inotify_add_watch, inotify, c"folder", IN_MODIFY | IN_MASK_CREATE);
    show!(SYS_read, inotify, &mut [0_u8; 64], 64);
    let file = file_with(c"folder/a", b"text");
    call!(SYS_write, file, b"again", 5);
    call!(SYS_close, file);
    show!(SYS_read, inotify, &mut [0_u8; 8], 8);
    show_events("a new file", inotify);
    show!(SYS_inotify_add_watch, inotify, c"folder/a", IN_ONLYDIR | IN_MODIFY);
    show!(SYS_inotify_add_watch, inotify, c"folder/a", IN_ALL_EVENTS);
    let file = opened(c"folder/a", O_RDONLY);
    call!(SYS_read, file, &mut [0_u8; 2], 2);
    call!(SYS_close, file);
    call!(SYS_chmod, c"folder/a", 0o600);
    call!(SYS_truncate, c"folder/a", 1);
    show_events("a watched file", inotify);
    call!(SYS_rename, c"folder/a", c"folder/b");
    call!(SYS_unlink, c"folder/b");
    call!(SYS_mkdir, c"folder/inner", 0o755);
    call!(SYS_rmdir, c"folder/inner");
    show_events("names", inotify);
    show!(SYS_inotify_add_watch, inotify, c"folder", IN_CREATE | IN_ONESHOT);
    for name in [c"folder/c", c"folder/d"] {
        call!(SYS_symlink, c"x", name);
    }
    show!(SYS_inotify_rm_watch, inotify, 1);
    show!(SYS_inotify_add_watch, inotify, c".", IN_DELETE);
    show!(SYS_inotify_rm_watch, inotify, 3);
    show_events("ends of watches", inotify);
    show!(SYS_inotify_add_watch, inotify, c"folder", IN_MODIFY | IN_ACCESS);
    let file = file_with(c"folder/e", b"");
    call!(SYS_utimensat, file, 0, &[0, UTIME_OMIT, 5, 0], 0);
    call!(SYS_getdents64, opened(c"folder", O_RDONLY), &mut [0_u8; 512], 512);
    call!(SYS_unlink, c"folder/e");
    call!(SYS_write, file, b"text", 4);
    show_events("a time, a listing and a removed file", inotify);
    show!(SYS_inotify_add_watch, inotify, c"folder", IN_MODIFY | IN_EXCL_UNLINK);
    call!(SYS_write, file, b"text", 4);
    show_events("without removed files", inotify);
}
