//! Reads, writes, lengths and syncs.

use super::{file_with, opened, print_content, status_of, vectors};
use libc::*;

pub(super) const PROBES: &[crate::Probe] = &[
    ("files-positions", positions),
    ("files-lengths", lengths),
    ("files-syncs", syncs),
    ("files-devices", devices),
    ("files-sparse", sparse),
    ("files-full", full),
    ("files-direct", direct),
];

fn positions() {
    let file = file_with(c"file", b"0123456789");
    let mut buffer = [0_u8; 4];
    show!(SYS_read, file, &mut buffer, 4);
    show!(SYS_write, file, b"ab", 2);
    show!(SYS_lseek, file, -1, SEEK_CUR);
    show!(SYS_lseek, file, -11, SEEK_END);
    show!(SYS_lseek, file, 0, 9);
    show!(SYS_lseek, file, 2, SEEK_DATA);
    show!(SYS_lseek, file, 2, SEEK_HOLE);
    show!(SYS_lseek, file, 10, SEEK_DATA);
    show!(SYS_lseek, file, 3, SEEK_END);
    show!(SYS_read, file, &mut buffer, 4);
    show!(SYS_write, file, b"", 0);
    show!(SYS_write, file, b"z", 1);
    show!(SYS_pread64, file, &mut buffer, 4, i64::MAX - 4);
    show!(SYS_lseek, 1, 0, SEEK_CUR);
    let appending = opened(c"file", O_WRONLY | O_APPEND);
    show!(SYS_write, appending, b"+", 1);
    show!(SYS_pwrite64, appending, b"-", 1, 0);
    show!(SYS_lseek, appending, 0, SEEK_CUR);
    show!(SYS_read, appending, &mut buffer, 4);
    print_content("file");
    let memory = show!(SYS_memfd_create, c"name", MFD_CLOEXEC);
    show!(SYS_write, memory, b"in memory", 9);
    print_content(&format!("/proc/self/fd/{memory}"));
    println!("{:?}", std::fs::read_link(format!("/proc/self/fd/{memory}")));
    show!(SYS_memfd_create, c"name", 1 << 10);
}

fn lengths() {
    let file = file_with(c"file", b"0123456789");
    let reading = opened(c"file", O_RDONLY);
    show!(SYS_ftruncate, file, 4);
    show!(SYS_truncate, c"file", 6);
    print_content("file");
    show!(SYS_ftruncate, file, -1);
    show!(SYS_ftruncate, reading, 0);
    show!(SYS_ftruncate, 1, 0);
    show!(SYS_truncate, c".", 0);
    show!(SYS_fallocate, file, 0, 2, 6);
    show!(SYS_fallocate, file, FALLOC_FL_KEEP_SIZE, 0, 100);
    show!(SYS_fallocate, file, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE, 1, 2);
    print_content("file");
    show!(SYS_fallocate, file, FALLOC_FL_PUNCH_HOLE, 1, 2);
    show!(SYS_fallocate, file, 0, 0, 0);
    show!(SYS_fallocate, file, 0, i64::MAX, i64::MAX);
    show!(SYS_fallocate, reading, 0, 0, 1);
    show!(SYS_fallocate, 1, 0, 0, 1);
    show!(SYS_fadvise64, file, 0, 0, POSIX_FADV_DONTNEED);
    show!(SYS_fadvise64, file, 0, 0, 9);
    show!(SYS_readahead, reading, 0, 10);
    show!(SYS_readahead, 1, 0, 10);
}

fn syncs() {
    let file = file_with(c"file", b"text");
    show!(SYS_fsync, file);
    show!(SYS_fdatasync, opened(c"file", O_RDONLY));
    show!(SYS_fsync, opened(c".", O_RDONLY));
    show!(SYS_fsync, opened(c"/dev/null", O_WRONLY));
    show!(SYS_fsync, 1);
    show!(SYS_fsync, 99);
    show!(SYS_syncfs, 99);
    show!(SYS_sync_file_range, file, 0, 0, SYNC_FILE_RANGE_WRITE);
    show!(SYS_sync_file_range, file, -1, 0, 0);
    show!(SYS_sync_file_range, 1, 0, 0, 0);
    let synced = opened(c"file", O_WRONLY | O_APPEND | O_SYNC);
    show!(SYS_write, synced, b" once", 5);
    print_content("file");
}

fn devices() {
    for path in [c"/dev/null", c"/dev/zero", c"/dev/full"] {
        let device = opened(path, O_RDWR | O_CREAT | O_TRUNC);
        let mut buffer = [1_u8; 4];
        show!(SYS_read, device, &mut buffer, 3);
        show!(SYS_write, device, &buffer, 4);
        show!(SYS_lseek, device, 5, SEEK_SET);
        let status = status_of(device);
        println!("{buffer:?} {:o} {:x}", status.st_mode, status.st_rdev);
    }
    let mut random = [0_u8; 32];
    show!(SYS_read, opened(c"/dev/urandom", O_RDONLY), &mut random, 32);
    println!("{}", random == [0; 32]);
    show!(SYS_write, opened(c"/dev/stdout", O_WRONLY | O_CREAT | O_TRUNC), b"out\n", 4);
}

fn sparse() {
    let file = file_with(c"file", b"0123456789");
    show!(SYS_pwrite64, file, b"end", 3, 50_i64 << 30);
    show!(SYS_fallocate, file, FALLOC_FL_ZERO_RANGE, 2, 3);
    show!(SYS_syncfs, file);
    let mut start = [1_u8; 12];
    call!(SYS_read, file, &mut start, 12);
    println!("{} in {} sectors", start.escape_ascii(), status_of(file).st_blocks);
    println!("{}", call!(SYS_ftruncate, file, 101_i64 << 30) == -i64::from(EFBIG));
}

fn full() {
    let reserved = file_with(c"reserved", b"");
    let other = file_with(c"other", b"");
    println!("{}", call!(SYS_fallocate, reserved, 0, 0, (1 << 30) + 1));
    println!("{}", call!(SYS_fallocate, reserved, 0, 0, (1 << 30) - 1024));
    println!("{}", call!(SYS_write, other, &[1_u8; 2000], 2000));
    println!("{}", call!(SYS_write, other, &[1_u8; 2000], 2000));
    println!("{}", call!(SYS_write, reserved, &[1_u8; 2000], 2000));
    call!(SYS_unlink, c"reserved");
    call!(SYS_close, reserved);
    println!("{}", call!(SYS_write, other, &[1_u8; 2000], 2000));
}

/// Prints the results of the calls that `O_DIRECT` allows, and then of those that it refuses.
fn direct() {
    let plain = file_with(c"file", &[1; 1124]);
    let file = opened(c"file", O_RDWR | O_DIRECT);
    let mut room = vec![0_u8; 2048];
    let padding = room.as_ptr().align_offset(512);
    let buffer = &mut room[padding..][..1024];
    let allowed = [
        call!(SYS_pwrite64, file, &*buffer, 512, 512),
        call!(SYS_pwritev, file, &vectors(buffer), 2, 0),
        call!(SYS_pread64, file, &mut *buffer, 512, 1024),
        call!(SYS_pread64, file, &mut *buffer, 512, 1124),
        call!(SYS_pread64, file, &mut *buffer, 0, 1),
    ];
    println!("{allowed:?}");
    let refused = [
        call!(SYS_pwrite64, file, &*buffer, 100, 0),
        call!(SYS_pwrite64, file, &*buffer, 512, 1),
        call!(SYS_pwrite64, file, &buffer[1..], 512, 0),
        call!(SYS_pwritev, file, &vectors(&mut buffer[..512]), 2, 0),
        call!(SYS_write, opened(c"file", O_WRONLY | O_DIRECT | O_APPEND), &*buffer, 512),
        call!(SYS_pread64, file, &mut *buffer, 100, 1024),
        call!(SYS_sendfile, file, plain, 0, 100),
        call!(SYS_sendfile, plain, file, 0, 100),
    ];
    println!("{refused:?}");
}
