//! Paths, folders, links and attributes.

use super::{file_with, opened, print_content, status_of, vectors};
use libc::*;
use std::ffi::CString;
use std::fs;

pub(super) const PROBES: &[crate::Probe] = &[
    ("files-open", open),
    ("files-confined", confined),
    ("files-links", links),
    ("files-rename", rename),
    ("files-folders", folders),
    ("files-listing", listing),
    ("files-attributes", attributes),
    ("files-execute", execute),
];

fn open() {
    let file = file_with(c"file", b"text");
    show!(SYS_mkdir, c"folder", 0o755);
    show!(SYS_open, c"", O_RDONLY);
    show!(SYS_open, 1, O_RDONLY);
    show!(SYS_open, c"missing/file", O_CREAT, 0o644);
    show!(SYS_open, c"file/", O_RDONLY);
    show!(SYS_open, c"file/.", O_RDONLY);
    show!(SYS_open, c"new/", O_CREAT, 0o644);
    show!(SYS_open, c"file", O_CREAT | O_EXCL, 0o644);
    show!(SYS_open, c"file", O_DIRECTORY);
    show!(SYS_open, c"folder", O_WRONLY);
    show!(SYS_open, c"folder", O_CREAT, 0o644);
    show!(SYS_openat, file, c"name", O_RDONLY);
    show!(SYS_openat, 99, c"name", O_RDONLY);
    show!(SYS_openat, 99, c"/dev/null", O_RDONLY);
    show!(SYS_open, &*CString::new("n".repeat(256)).unwrap(), O_CREAT, 0o644);
    show!(SYS_open, &*CString::new("./".repeat(2048)).unwrap(), O_RDONLY);
    let handle = show!(SYS_open, c"folder", O_PATH | O_RDWR);
    show!(SYS_openat, handle, c"..//./file", O_RDONLY);
    show!(SYS_fsync, handle);
    show!(SYS_lseek, handle, 0, SEEK_SET);
    show!(SYS_fchmod, handle, 0o700);
    show!(SYS_access, c"file", R_OK | W_OK);
    show!(SYS_access, c"file", X_OK);
    show!(SYS_access, c"file", 8);
    show!(SYS_faccessat2, handle, c"", X_OK, AT_EMPTY_PATH);
    show!(SYS_creat, c"file", 0o600);
    println!("{:o}, {} bytes", status_of(file).st_mode, status_of(file).st_size);
}

fn confined() {
    show!(SYS_mkdir, c"top", 0o755);
    file_with(c"top/file", b"text");
    file_with(c"outside", b"text");
    show!(SYS_symlink, c"/file", c"top/absolute");
    show!(SYS_symlink, c"file", c"top/relative");
    let top = opened(c"top", O_PATH);
    let open = |path: &std::ffi::CStr, flags: c_int, mode: u64, limits: u64| {
        let how = [flags as u64, mode, limits];
        println!("{path:?} {limits}: {}", call!(SYS_openat2, top, path, &how, 24).min(0));
    };
    for limits in [0, RESOLVE_BENEATH, RESOLVE_IN_ROOT, RESOLVE_NO_SYMLINKS, RESOLVE_NO_MAGICLINKS]
    {
        for path in [
            c"file",
            c"/file",
            c"../outside",
            c"../file",
            c"absolute",
            c"relative",
            c"/proc/self/fd/0",
        ] {
            open(path, O_PATH, 0, limits);
        }
    }
    open(c"new", O_CREAT | O_WRONLY, 0o644, RESOLVE_BENEATH);
    open(c"file", O_RDONLY, 0o644, 0);
    open(c"file", O_PATH | O_RDWR, 0, 0);
    open(c"file", O_RDONLY, 0, RESOLVE_BENEATH | RESOLVE_IN_ROOT);
    open(c"file", O_RDONLY, 0, 1 << 20);
    show!(SYS_openat2, top, c"file", &[0_u64; 3], 16);
    show!(SYS_openat2, top, c"file", &[0_u64, 0, 0, 1], 32);
}

fn links() {
    let file = file_with(c"file", b"text");
    show!(SYS_link, c"file", c"hard");
    show!(SYS_link, c"file", c"hard");
    show!(SYS_link, c".", c"folder");
    println!("{} links", status_of(file).st_nlink);
    show!(SYS_symlink, c"", c"soft");
    show!(SYS_symlink, c"file", c"soft");
    show!(SYS_symlink, c"loop", c"loop");
    show!(SYS_symlink, c"made", c"dangling");
    show!(SYS_open, c"loop", O_RDONLY);
    show!(SYS_symlink, c"loop/", c"slash");
    show!(SYS_open, c"slash", O_CREAT, 0o644);
    show!(SYS_open, c"soft", O_NOFOLLOW);
    show!(SYS_open, c"dangling", O_CREAT | O_EXCL, 0o644);
    show!(SYS_open, c"dangling", O_CREAT, 0o644);
    print_content("made");
    let mut target = [0_u8; 4];
    show!(SYS_readlink, c"soft", &mut target, 3);
    println!("{target:?}");
    show!(SYS_readlink, c"soft", &mut target, 0);
    show!(SYS_readlink, c"file", &mut target, 4);
    show!(SYS_readlinkat, opened(c"soft", O_PATH | O_NOFOLLOW), c"", &mut target, 4);
    show!(SYS_linkat, AT_FDCWD, c"soft", AT_FDCWD, c"followed", AT_SYMLINK_FOLLOW);
    show!(SYS_link, c"soft", c"unfollowed");
    for name in ["followed", "unfollowed"] {
        let metadata = fs::symlink_metadata(name).unwrap();
        println!("{name}: {} {}", metadata.is_symlink(), metadata.len());
    }
    for name in [c"file", c"hard", c"followed"] {
        show!(SYS_unlink, name);
    }
    show!(SYS_pwrite64, file, b"more", 4, 4);
    println!("{} links", status_of(file).st_nlink);
    print_content("soft");
    print_content("/proc/self/fd/3");
    println!("{}", fs::read_link("/proc/self/fd/3").unwrap().ends_with("file"));
}

fn rename() {
    file_with(c"a", b"a");
    let replaced = file_with(c"b", b"b");
    fs::create_dir_all("full/inner").unwrap();
    fs::create_dir("empty").unwrap();
    show!(SYS_renameat2, AT_FDCWD, c"a", AT_FDCWD, c"b", RENAME_NOREPLACE);
    show!(SYS_renameat2, AT_FDCWD, c"a", AT_FDCWD, c"b", 64);
    show!(SYS_rename, c"a", c"b");
    print_content("b");
    println!("{} links", status_of(replaced).st_nlink);
    show!(SYS_rename, c"a", c"b");
    show!(SYS_rename, c"b", c"empty");
    show!(SYS_rename, c"b", c"c/");
    show!(SYS_rename, c"empty", c"b");
    show!(SYS_rename, c"empty", c"full");
    show!(SYS_rename, c"full", c"full/inner/deeper");
    show!(SYS_rename, c"full/inner", c"full");
    show!(SYS_rename, c"full/.", c"other");
    show!(SYS_renameat2, AT_FDCWD, c"missing", AT_FDCWD, c"full/.", RENAME_NOREPLACE);
    let inner = opened(c"full/inner", O_RDONLY);
    show!(SYS_rename, c"full/", c"empty/");
    show!(SYS_renameat, AT_FDCWD, c"b", inner, c"../moved");
    print_content("empty/moved");
}

fn folders() {
    let start = std::env::current_dir().unwrap();
    let file = file_with(c"file", b"");
    fs::create_dir_all("outer/inner").unwrap();
    show!(SYS_mkdir, c"outer/", 0o755);
    show!(SYS_mkdir, c"file/folder", 0o755);
    show!(SYS_rmdir, c"outer");
    show!(SYS_rmdir, c"outer/inner/.");
    show!(SYS_rmdir, c"file");
    show!(SYS_unlink, c"outer");
    show!(SYS_unlink, c"file/");
    show!(SYS_unlinkat, AT_FDCWD, c"file", 1);
    show!(SYS_chdir, c"file");
    show!(SYS_fchdir, file);
    let top = opened(c".", O_RDONLY);
    show!(SYS_chdir, c"outer/inner");
    show!(SYS_renameat, top, c"outer", top, c"renamed");
    println!("{:?}", std::env::current_dir().unwrap().strip_prefix(start));
    show!(SYS_getcwd, &mut [0_u8; 4], 4);
    let inner = opened(c".", O_RDONLY);
    show!(SYS_read, inner, &mut [0_u8; 4], 4);
    show!(SYS_readv, inner, &vectors(&mut []), 2);
    show!(SYS_copy_file_range, inner, 0, opened(c".", O_PATH), 0, 1, 0);
    show!(SYS_unlinkat, top, c"renamed/inner", AT_REMOVEDIR);
    show!(SYS_getcwd, &mut [0_u8; 400], 400);
    show!(SYS_open, c"new", O_CREAT, 0o644);
    show!(SYS_mkdirat, inner, c"new", 0o755);
    show!(SYS_renameat, top, c"file", inner, c"new/");
    show!(SYS_fchdir, top);
    show!(SYS_rmdir, c"renamed");
}

fn listing() {
    for number in 0..160 {
        fs::write(format!("{number:0200}"), "").unwrap();
    }
    fs::create_dir("folder").unwrap();
    show!(SYS_symlink, c"folder", c"link");
    let folder = opened(c"folder", O_RDONLY);
    let mut buffer = [0_u8; 100];
    show!(SYS_getdents64, folder, &mut buffer, 10);
    show!(SYS_getdents64, folder, &mut buffer, 100);
    show!(SYS_getdents64, folder, &mut buffer, 100);
    show!(SYS_getdents64, file_with(c"folder/new", b""), &mut buffer, 100);
    show!(SYS_lseek, folder, 0, SEEK_SET);
    show!(SYS_getdents64, folder, &mut buffer, 100);
    let mut others = Vec::new();
    for entry in fs::read_dir(".").unwrap().map(Result::unwrap) {
        let kind = entry.file_type().unwrap();
        if kind.is_file() {
            fs::remove_file(entry.path()).unwrap();
        } else {
            others.push((entry.file_name(), kind.is_dir()));
        }
    }
    others.sort();
    println!("{others:?} of {}", fs::read_dir(".").unwrap().count());
}

fn attributes() {
    call!(SYS_umask, 0o027);
    show!(SYS_umask, 0o7027);
    let file = show!(SYS_open, c"file", O_CREAT | O_RDWR, 0o777);
    let print = || {
        let status = status_of(file);
        let mut extended: statx = unsafe { std::mem::zeroed() };
        show!(SYS_statx, file, c"", AT_EMPTY_PATH, STATX_BASIC_STATS, &mut extended);
        assert_eq!(extended.stx_ino, status.st_ino);
        assert_eq!(makedev(extended.stx_dev_major, extended.stx_dev_minor), status.st_dev);
        assert_eq!(u32::from(extended.stx_mode), status.st_mode);
        assert_eq!(extended.stx_mtime.tv_sec, status.st_mtime);
        assert_eq!(i64::from(extended.stx_uid), call!(SYS_getuid));
        println!("{:o} {} {}", status.st_mode, status.st_atime, status.st_mtime_nsec);
    };
    show!(SYS_utimensat, AT_FDCWD, c"file", &[10_i64, 1, 20, 2], 0);
    print();
    show!(SYS_chmod, c"file", 0o604);
    show!(SYS_utimensat, file, 0, &[0, UTIME_OMIT, 30, 3], 0);
    print();
    show!(SYS_fchmod, file, 0o640);
    show!(SYS_utimes, c"file", &[40_i64, 4, 50, 5]);
    print();
    show!(SYS_utimensat, file, 0, &[0_i64, 1_000_000_000, 0, 0], 0);
    show!(SYS_chmod, c"missing", 0o600);
    show!(SYS_chown, c"file", call!(SYS_getuid), -1);
    show!(SYS_fchownat, AT_FDCWD, c"file", -1, -1, 1);
    show!(SYS_write, file, b"x", 1);
    println!("{}", status_of(file).st_mtime > 50);
    show!(SYS_newfstatat, AT_FDCWD, c"file", &mut [0_u8; 200], 1);
    show!(SYS_stat, c"file", 1);
    show!(SYS_statfs, c"missing", &mut [0_u8; 200]);
    show!(SYS_fstatfs, file, &mut [0_u8; 200]);
    let mut ends = [0; 2];
    call!(SYS_pipe, &mut ends);
    println!("{:o}", status_of(ends[0].into()).st_mode);
}

fn execute() {
    let run = |path: &str| {
        let status = std::process::Command::new(path).arg("word").status();
        println!("{path}: {:?}", status.map_err(|error| error.kind()));
    };
    fs::write("script", "#!/bin/sh\necho $1 > /dev/stderr\n").unwrap();
    run("./script");
    show!(SYS_chmod, c"script", 0o755);
    run("./script");
    fs::copy("/bin/echo", "echo").unwrap();
    run("./echo");
    run("/usr");
}
