//! Counts, and keeps the number in a file. The second argument names the way.
//!
//! It prints `found N` at its start, `wrote N` after each change, and `synced N` when it takes that change for durable.

use super::mappings::map;
use super::opened;
use libc::*;
use std::fs;
use std::time::Duration;

pub(super) const PROBES: &[crate::Probe] = &[("files-counter", count)];

/// An append has this many copies of its number, so that it spans sectors.
const COPIES: usize = 300;
const ROUNDS_PER_LIFE: usize = 5;

fn count() {
    let way = std::env::args().nth(2).unwrap();
    let bytes = fs::read("counter").unwrap_or_default();
    let numbers: Vec<_> =
        bytes.as_chunks().0.iter().map(|word| u32::from_le_bytes(*word)).collect();
    let mut number = numbers.first().copied().unwrap_or(0);
    let extra_flags = if way == "append-dsync" { O_DSYNC } else { 0 };
    let file = opened(c"counter", O_CREAT | O_RDWR | O_APPEND | extra_flags);
    if way.starts_with("append") {
        for (position, found) in numbers.iter().enumerate() {
            assert_eq!(*found as usize, 1 + position / COPIES, "a prefix survives");
        }
        number = u32::try_from(numbers.len() / COPIES).unwrap();
        call!(SYS_ftruncate, file, number as usize * COPIES * 4);
    }
    let mut mapped = std::ptr::null_mut();
    if way.starts_with("map") {
        call!(SYS_ftruncate, file, 4);
        mapped = map(file, 4, PROT_READ, MAP_SHARED).cast::<u32>();
    }
    println!("found {number}");
    for _ in 0..ROUNDS_PER_LIFE {
        number += 1;
        if way.starts_with("append") {
            call!(SYS_write, file, &[number; COPIES], COPIES * 4);
        } else if way.starts_with("map") {
            call!(SYS_mprotect, mapped.addr(), 4, PROT_READ | PROT_WRITE);
            unsafe { mapped.write_volatile(number) };
            call!(SYS_mprotect, mapped.addr(), 4, PROT_READ);
        } else {
            replace(number, way == "rename-synced");
        }
        println!("wrote {number}");
        let result = match &*way {
            "append-fsync" | "map-fsync" => call!(SYS_fdatasync, file),
            "append-sync" => call!(SYS_sync),
            "append-range" => call!(SYS_sync_file_range, file, 0, 0, 7),
            "append-other-file" => sync(c"other", O_CREAT),
            "map-msync" => call!(SYS_msync, mapped.addr(), 4, MS_SYNC),
            "rename-synced" | "rename-unsynced" => sync(c".", 0),
            _ => 0,
        };
        assert_eq!(result, 0, "the sync succeeds");
        println!("synced {number}");
        std::thread::sleep(Duration::from_millis(100));
    }
    call!(SYS_pause);
}

fn replace(number: u32, syncs_first: bool) {
    fs::write("new", number.to_le_bytes()).unwrap();
    if syncs_first {
        assert_eq!(sync(c"new", 0), 0, "the sync succeeds");
    }
    fs::rename("new", "counter").unwrap();
}

fn sync(path: &std::ffi::CStr, flags: c_int) -> i64 {
    let file = opened(path, flags);
    let result = call!(SYS_fsync, file);
    call!(SYS_close, file);
    result
}
