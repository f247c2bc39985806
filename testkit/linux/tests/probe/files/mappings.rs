//! Files in memory.

use super::{file_with, join, opened, print_content, spawn};
use libc::*;
use std::ffi::CString;

pub(super) const PROBES: &[crate::Probe] = &[
    ("files-mappings", coherence),
    ("files-mapping-errors", errors),
    ("files-many-mappings", many),
    ("files-too-many-mappings", too_many),
];

/// Maps the start of a file, of which the caller touches only the bytes that exist.
pub(super) fn map(file: i64, length: usize, protection: c_int, flags: c_int) -> *mut u8 {
    let address = call!(SYS_mmap, 0, length, protection, flags, file, 0);
    std::ptr::with_exposed_provenance_mut(usize::try_from(address).expect("the file is mapped"))
}

fn print_mapped(name: &str, start: *mut u8, length: usize) {
    let bytes: Vec<_> = (0..length).map(|at| unsafe { start.add(at).read_volatile() }).collect();
    println!("{name} has \"{}\"", bytes.escape_ascii());
}

fn coherence() {
    let file = file_with(c"file", b"0123456789");
    let huge = map(file, 10 << 30, PROT_READ, MAP_SHARED);
    let shared = map(file, 4096, PROT_READ | PROT_WRITE, MAP_SHARED);
    let private = map(file, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE);
    unsafe { private.write_volatile(b'p') };
    unsafe { shared.add(1).write_volatile(b's') };
    show!(SYS_pwrite64, file, b"www", 3, 9);
    join(spawn(|| unsafe { shared.add(2).write_volatile(b'c') }));
    print_content("file");
    print_mapped("the huge mapping", huge, 13);
    print_mapped("the private mapping", private, 13);
    show!(SYS_msync, shared.addr(), 4096, MS_SYNC);
    show!(SYS_ftruncate, file, 2);
    show!(SYS_ftruncate, file, 4);
    print_mapped("the shared mapping", shared, 6);
    show!(SYS_mprotect, huge.addr(), 4096, PROT_READ | PROT_WRITE);
    unsafe { huge.add(3).write_volatile(b'h') };
    show!(SYS_fallocate, file, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE, 0, 1);
    print_content("file");
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
    println!("{} mappings", maps.lines().filter(|line| line.ends_with("/file")).count());
    call!(SYS_close, file);
    show!(SYS_unlink, c"file");
    show!(SYS_msync, shared.addr(), 4096, MS_SYNC);
    print_mapped("the shared mapping", shared, 4);
    print_mapped("a real file", map(opened(c"/bin/sh", O_RDONLY), 4, PROT_READ, MAP_PRIVATE), 4);
    let zeros = map(opened(c"/dev/zero", O_RDWR), 4, PROT_READ | PROT_WRITE, MAP_SHARED);
    join(spawn(|| unsafe { zeros.write_volatile(b'c') }));
    print_mapped("/dev/zero", zeros, 4);
}

fn errors() {
    let file = file_with(c"file", b"text");
    let reading = opened(c"file", O_RDONLY);
    show!(SYS_mmap, 0, 0, PROT_READ, MAP_SHARED, file, 0);
    show!(SYS_mmap, 0, 1, PROT_READ, MAP_SHARED, file, 1);
    show!(SYS_mmap, 0, 1, PROT_READ, 0, file, 0);
    show!(SYS_mmap, 0, 1, PROT_READ, MAP_SHARED, 99, 0);
    show!(SYS_mmap, 0, 1, PROT_WRITE, MAP_SHARED, reading, 0);
    show!(SYS_mmap, 0, 1, PROT_READ, MAP_SHARED, opened(c"file", O_WRONLY), 0);
    show!(SYS_mmap, 0, 1, PROT_READ, MAP_SHARED, opened(c".", O_RDONLY), 0);
    show!(SYS_mmap, 0, 1, PROT_READ, MAP_SHARED, opened(c"/dev/null", O_RDONLY), 0);
    let page = map(reading, 8192, PROT_READ, MAP_SHARED).addr();
    show!(SYS_mprotect, page, 4096, PROT_WRITE);
    show!(SYS_msync, page + 1, 1, MS_SYNC);
    show!(SYS_msync, page, 1, MS_SYNC | MS_ASYNC);
    show!(SYS_munmap, page + 4096, 4096);
    show!(SYS_msync, page, 4096, MS_ASYNC);
    show!(SYS_msync, page, 4097, MS_SYNC);
}

fn map_new_file(number: u8) -> *mut u8 {
    let file = file_with(&CString::new(number.to_string()).unwrap(), b"-");
    let start = map(file, 1, PROT_READ | PROT_WRITE, MAP_SHARED);
    call!(SYS_close, file);
    start
}

fn many() {
    for number in 0..130 {
        let start = map_new_file(number);
        unsafe { start.write_volatile(number) };
        call!(SYS_munmap, start.addr(), 1);
    }
    for number in [0, 100, 129] {
        print_content(&number.to_string());
    }
}

fn too_many() {
    for number in 0..1_030 {
        let name = CString::new(number.to_string()).unwrap();
        let file = file_with(&name, b"x");
        call!(SYS_mmap, 0, 1, PROT_READ, MAP_SHARED, file, 0);
        call!(SYS_close, file);
    }
}
