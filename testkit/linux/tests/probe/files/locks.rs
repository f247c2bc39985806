//! Advisory locks.

use super::{file_with, join, opened, spawn};
use libc::*;
use std::time::Duration;

pub(super) const PROBES: &[crate::Probe] =
    &[("files-flock", whole_files), ("files-record-locks", records), ("files-lock-waits", waits)];

fn request(kind: c_int, l_start: i64, l_len: i64) -> flock {
    flock { l_type: kind.try_into().unwrap(), l_whence: 0, l_start, l_len, l_pid: 0 }
}

fn print_conflict(file: i64, command: c_int, mut wanted: flock) {
    show!(SYS_fcntl, file, command, &mut wanted);
    println!(
        "{} at {} for {} of {}",
        wanted.l_type,
        wanted.l_start,
        wanted.l_len,
        wanted.l_pid.signum()
    );
}

fn whole_files() {
    let first = file_with(c"file", b"");
    let second = opened(c"file", O_RDWR);
    show!(SYS_flock, first, LOCK_SH);
    show!(SYS_flock, second, LOCK_SH | LOCK_NB);
    show!(SYS_flock, second, LOCK_EX | LOCK_NB);
    show!(SYS_flock, first, LOCK_EX | LOCK_NB);
    show!(SYS_fcntl, second, F_SETLK, &request(F_WRLCK, 0, 0));
    let copy = call!(SYS_dup, first);
    call!(SYS_close, first);
    show!(SYS_flock, second, LOCK_SH | LOCK_NB);
    call!(SYS_close, copy);
    show!(SYS_flock, second, LOCK_EX | LOCK_NB);
    show!(SYS_flock, second, LOCK_UN);
    show!(SYS_flock, second, 0);
    show!(SYS_flock, 99, LOCK_SH);
    show!(SYS_flock, opened(c".", O_RDONLY), LOCK_EX);
}

fn records() {
    let file = file_with(c"file", b"0123456789");
    let other = opened(c"file", O_RDWR);
    show!(SYS_fcntl, file, F_SETLK, &request(F_WRLCK, 10, 10));
    show!(SYS_fcntl, file, F_SETLK, &request(F_WRLCK, 30, -10));
    print_conflict(other, F_GETLK, request(F_WRLCK, 0, 0));
    print_conflict(other, F_OFD_GETLK, request(F_RDLCK, 0, 0));
    show!(SYS_fcntl, file, F_SETLK, &request(F_RDLCK, 14, 2));
    print_conflict(other, F_OFD_GETLK, request(F_RDLCK, 14, 0));
    show!(SYS_fcntl, other, F_OFD_SETLK, &request(F_RDLCK, 14, 2));
    show!(SYS_fcntl, other, F_OFD_SETLK, &request(F_RDLCK, 14, 3));
    show!(SYS_fcntl, file, F_SETLK, &request(F_UNLCK, 0, 25));
    join(spawn(|| {
        print_conflict(file, F_GETLK, request(F_RDLCK, 0, 0));
        show!(SYS_fcntl, file, F_SETLK, &request(F_WRLCK, 29, 0));
        show!(SYS_fcntl, file, F_SETLK, &request(F_WRLCK, 30, 0));
    }));
    let reading = opened(c"file", O_RDONLY);
    show!(SYS_fcntl, reading, F_SETLK, &request(F_WRLCK, 0, 0));
    call!(SYS_close, reading);
    print_conflict(other, F_OFD_GETLK, request(F_WRLCK, 0, 0));
    print_conflict(file, F_GETLK, request(F_WRLCK, 0, 0));
    show!(SYS_fcntl, file, F_SETLK, &request(9, 0, 0));
    show!(SYS_fcntl, file, F_SETLK, &request(F_RDLCK, -1, 0));
    show!(SYS_fcntl, file, F_SETLK, &request(F_RDLCK, 1, -2));
    show!(SYS_fcntl, file, F_SETLK, &request(F_RDLCK, i64::MAX, 2));
    show!(SYS_fcntl, file, F_OFD_SETLK, &flock { l_pid: 1, ..request(F_RDLCK, 0, 0) });
    show!(SYS_fcntl, file, F_SETLK, 1);
}

fn waits() {
    let file = file_with(c"file", b"");
    show!(SYS_flock, file, LOCK_EX);
    show!(SYS_fcntl, file, F_SETLK, &request(F_WRLCK, 0, 0));
    let child = spawn(|| {
        let own = opened(c"file", O_RDWR);
        show!(SYS_flock, own, LOCK_EX);
        show!(SYS_fcntl, own, F_SETLKW, &request(F_WRLCK, 0, 0));
        println!("{} bytes", call!(SYS_lseek, own, 0, SEEK_END));
    });
    std::thread::sleep(Duration::from_millis(20));
    println!("the parent unlocks");
    call!(SYS_flock, file, LOCK_UN);
    std::thread::sleep(Duration::from_millis(20));
    call!(SYS_write, file, b"done", 4);
    call!(SYS_close, file);
    join(child);
}
