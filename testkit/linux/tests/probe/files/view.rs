//! What a node sees besides its own files. These probes are only for the tracer.

use super::file_with;
use libc::*;
use std::fs;
use std::os::unix::fs::MetadataExt;

pub(super) const PROBES: &[crate::Probe] = &[("files-closed", closed), ("files-process", process)];

/// Asserts that forbidden changes fail. It tries them on the folder `mounted`, which the test provides.
fn closed() {
    let fails = |result: i64, code: c_int| assert_eq!(result, -i64::from(code));
    file_with(c"own", b"");
    fails(call!(SYS_open, c"mounted/file", O_WRONLY), EROFS);
    fails(call!(SYS_open, c"mounted/file", O_RDONLY | O_TRUNC), EROFS);
    fails(call!(SYS_open, c"mounted/new", O_CREAT, 0o644), EROFS);
    fails(call!(SYS_truncate, c"mounted/file", 0), EROFS);
    fails(call!(SYS_chmod, c"mounted/file", 0), EROFS);
    fails(call!(SYS_utimes, c"mounted/file", 0), EROFS);
    fails(call!(SYS_mkdir, c"mounted/new", 0o755), EROFS);
    fails(call!(SYS_unlink, c"mounted/file"), EROFS);
    fails(call!(SYS_rename, c"own", c"mounted/file"), EROFS);
    fails(call!(SYS_rename, c"mounted", c"moved"), EROFS);
    fails(call!(SYS_link, c"mounted/file", c"hard"), EXDEV);
    fails(call!(SYS_open, c"mounted/socket", O_RDONLY), ENOENT);
    fails(call!(SYS_open, c"mounted/absolute", O_RDONLY), ENOENT);
    fails(call!(SYS_open, c"mounted/relative", O_RDONLY), ENOENT);
    fails(call!(SYS_open, c"mounted/../outside", O_RDONLY), ENOENT);
    for path in [c"/usr", c"/etc", c"/dev", c"/proc"] {
        fails(call!(SYS_access, path, W_OK), EROFS);
    }
    call!(SYS_chmod, c"own", 0o400);
    fails(call!(SYS_open, c"own", O_WRONLY), EACCES);
    fails(call!(SYS_chown, c"own", 0, 0), EPERM);
    for entry in fs::read_dir("mounted").unwrap().map(Result::unwrap) {
        let status = entry.metadata().unwrap();
        println!("{:?} {} {:o} {}", entry.file_name(), status.ino(), status.mode(), status.mtime());
    }
}

fn process() {
    let program = std::env::current_exe().unwrap();
    let maps = fs::read_to_string("/proc/self/maps").unwrap();
    assert!(maps.contains(program.to_str().unwrap()) && maps.contains("[stack]"), "{maps}");
    let stat = fs::read_to_string("/proc/self/stat").unwrap();
    assert!(stat.starts_with(&format!("{} (probe) ", std::process::id())), "{stat}");
    assert_eq!(stat.split(' ').count(), 52);
    assert!(fs::read("/proc/self/cmdline").unwrap().ends_with(b"\0files-process\0"));
    assert_eq!(fs::read_dir("/proc/self/task").unwrap().count(), 1);
    assert_eq!(fs::read_dir("/dev/fd").unwrap().count(), 4);
    assert_eq!(fs::read_link("/proc/self/cwd").unwrap(), std::env::current_dir().unwrap());
    let uuid = || fs::read("/proc/sys/kernel/random/uuid").unwrap();
    assert_ne!(uuid(), uuid());
    let ended = super::spawn(|| {});
    std::thread::sleep(std::time::Duration::from_millis(10));
    for part in ["cwd", "fd/0"] {
        assert!(fs::metadata(format!("/proc/{ended}/{part}")).is_err());
    }
    print!("{maps}");
}
