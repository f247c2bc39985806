//! The facts about files that not all real file systems share. These probes are only for the tracer, and expect those of ext4.

use super::{file_with, opened, spawn, status_of};
use libc::*;
use std::ffi::CString;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::time::Duration;

pub(super) const PROBES: &[crate::Probe] = &[
    ("files-extended-attributes", extended_attributes),
    ("files-holes", holes),
    ("files-inodes", inodes),
    ("files-killed-writer", killed_writer),
    ("files-mounts", mounts),
    ("files-order", order),
];

#[track_caller]
fn fails(result: i64, code: c_int) {
    assert_eq!(result, -i64::from(code));
}

fn extended_attributes() {
    let file = file_with(c"file", b"");
    let mut bytes = [0_u8; 16];
    fails(call!(SYS_getxattr, c"file", c"user.a", &mut bytes, 16), ENODATA);
    fails(call!(SYS_setxattr, c"file", c"user.a", b"one", 3, XATTR_REPLACE), ENODATA);
    assert_eq!(call!(SYS_fsetxattr, file, c"user.a", b"one", 3, XATTR_CREATE), 0);
    fails(call!(SYS_setxattr, c"file", c"user.a", b"two", 3, XATTR_CREATE), EEXIST);
    fails(call!(SYS_setxattr, c"file", c"trusted.a", b"two", 3, 0), EPERM);
    fails(call!(SYS_setxattr, c"file", c"other", b"two", 3, 0), EOPNOTSUPP);
    fails(call!(SYS_setxattr, c"file", c"user.b", &[0_u8; 5000], 5000, 0), ENOSPC);
    assert_eq!(call!(SYS_getxattr, c"file", c"user.a", 0, 0), 3);
    fails(call!(SYS_getxattr, c"file", c"user.a", &mut bytes, 2), ERANGE);
    assert_eq!(call!(SYS_lgetxattr, c"file", c"user.a", &mut bytes, 16), 3);
    assert_eq!(bytes[..3], *b"one");
    assert_eq!(call!(SYS_flistxattr, file, &mut bytes, 16), 7);
    assert_eq!(bytes[..7], *b"user.a\0");
    assert_eq!(call!(SYS_removexattr, c"file", c"user.a"), 0);
    fails(call!(SYS_removexattr, c"file", c"user.a"), ENODATA);
    println!("done");
}

fn holes() {
    let file = file_with(c"file", b"x");
    call!(SYS_pwrite64, file, b"y", 1, 10_000);
    call!(SYS_ftruncate, file, 20_000);
    assert_eq!(call!(SYS_lseek, file, 0, SEEK_HOLE), 4096);
    assert_eq!(call!(SYS_lseek, file, 4096, SEEK_DATA), 8192);
    assert_eq!(call!(SYS_lseek, file, 9000, SEEK_HOLE), 12_288);
    fails(call!(SYS_lseek, file, 12_288, SEEK_DATA), ENXIO);
    println!("done");
}

fn inodes() {
    let file = file_with(c"old", b"");
    let old = status_of(file);
    std::thread::sleep(Duration::from_secs(2));
    call!(SYS_utimes, c"old", &[1_i64, 0, 1, 0]);
    let changed = status_of(file);
    assert!(changed.st_ctime > old.st_ctime && changed.st_mtime == 1);
    call!(SYS_unlink, c"old");
    assert_ne!(status_of(file_with(c"early", b"")).st_ino, old.st_ino);
    call!(SYS_close, file);
    assert_eq!(status_of(file_with(c"new", b"")).st_ino, old.st_ino);
    println!("done");
}

fn killed_writer() {
    const BYTES: usize = 2 << 20;
    let file = opened(c"file", O_CREAT | O_WRONLY | O_APPEND);
    let write = |value: u8| _ = call!(SYS_write, file, &*vec![value; BYTES], BYTES);
    for child in [spawn(|| write(1)), spawn(|| write(2))] {
        call!(SYS_wait4, child, 0, 0, 0);
    }
    assert_eq!(fs::read("file").unwrap().chunk_by(u8::eq).count(), 2, "the writes are not mixed");
    let begin_write = || {
        call!(SYS_ftruncate, file, 0);
        let child = spawn(|| write(3));
        while status_of(file).st_size == 0 {
            std::thread::yield_now();
        }
        child
    };
    call!(SYS_kill, begin_write(), SIGKILL);
    assert!(status_of(file).st_size < BYTES as i64);
    let child = begin_write();
    call!(SYS_kill, child, SIGSTOP);
    call!(SYS_ftruncate, file, 0);
    call!(SYS_kill, child, SIGCONT);
    call!(SYS_wait4, child, 0, 0, 0);
    assert_eq!(status_of(file).st_size, 0, "a truncation waits for the whole write");
    call!(SYS_setrlimit, RLIMIT_FSIZE, &[BYTES / 2; 2]);
    assert_eq!(call!(SYS_write, file, &*vec![4_u8; BYTES], BYTES), BYTES as i64 / 2);
    println!("done");
}

/// Requires that each mount has the device and the type that `stat` and `statfs` report for it.
fn mounts() {
    for line in fs::read_to_string("/proc/self/mountinfo").unwrap().lines() {
        let fields = Vec::from_iter(line.split(' '));
        let device = fs::metadata(fields[4]).unwrap().dev();
        assert_eq!(format!("{}:{}", major(device), minor(device)), fields[2]);
        let mut status: statfs = unsafe { std::mem::zeroed() };
        call!(SYS_statfs, &*CString::new(fields[4]).unwrap(), &mut status);
        assert_eq!(status.f_type == EXT4_SUPER_MAGIC, fields[7] == "ext4", "{line}");
    }
    let own = status_of(file_with(c"file", b"")).st_dev;
    assert_eq!(own, fs::metadata("/dev/vda").unwrap().rdev());
    assert!(fs::exists(format!("/sys/dev/block/{}:{}/queue", major(own), minor(own))).unwrap());
    assert_ne!(own, status_of(file_with(c"/dev/shm/file", b"")).st_dev);
    fails(call!(SYS_rename, c"/dev/shm/file", c"moved"), EXDEV);
    fails(call!(SYS_link, c"file", c"/run/file"), EXDEV);
    println!("done");
}

/// Prints the order of some names, which a removal during the listing must not change.
fn order() {
    for name in ["a", "b", "c", "d", "e", "f", "g", "h"] {
        fs::write(name, "").unwrap();
    }
    let names =
        || fs::read_dir(".").unwrap().map(|it| it.unwrap().file_name().into_string().unwrap());
    let all = String::from_iter(names());
    let mut removed = String::new();
    while let Some(name) = names().next() {
        fs::remove_file(&name).unwrap();
        removed += &name;
    }
    assert_eq!(removed, all);
    println!("{all}");
}
