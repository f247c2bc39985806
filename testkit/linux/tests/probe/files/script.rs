//! Performs the steps that its further arguments list, such as `open log; pwrite 2 ab; fsync; show log`, and then waits.
//!
//! Offsets and lengths count sectors, and each letter stands for a sector that is full of it. Steps use the file of the latest
//! `open`. A step that fails or is short prints a line.

use super::mappings::map;
use super::{opened, status_of, vectors};
use libc::*;
use std::ffi::CString;
use std::time::Duration;

pub(super) const PROBES: &[crate::Probe] = &[("files-script", run)];

const SECTOR_BYTES: usize = 512;

#[derive(Default)]
struct Script {
    file: i64,
    /// The address and the length of the latest mapping.
    mapping: (usize, usize),
}

fn run() {
    let text = Vec::from_iter(std::env::args().skip(2)).join(" ");
    let mut script = Script::default();
    for step in text.split(';').map(str::trim).filter(|step| !step.is_empty()) {
        let result = script.perform(&Vec::from_iter(step.split_whitespace()));
        if result < 0 {
            crate::print_result(step, result);
        }
    }
    call!(SYS_pause);
}

impl Script {
    /// Returns the result of the system call, or 0.
    fn perform(&mut self, step: &[&str]) -> i64 {
        let file = self.file;
        match *step {
            ["open", path, ref flags @ ..] => {
                let flags = flags.iter().fold(O_RDWR | O_CREAT, |all, name| all | flag(name));
                self.file = call!(SYS_open, &*text(path), flags, 0o644);
                self.file
            }
            [call @ ("write" | "writev"), letters] => write(file, call, 0, letters),
            [call @ ("pwrite" | "pwritev" | "pwrite-dsync"), at, letters] => {
                write(file, call, bytes_in(at), letters)
            }
            ["copy", path] => {
                call!(SYS_copy_file_range, opened(&text(path), O_RDONLY), 0, file, 0, 1 << 20, 0)
            }
            ["send", path] => call!(SYS_sendfile, file, opened(&text(path), O_RDONLY), 0, 1 << 20),
            ["store", at, letters] => self.store(bytes_in(at), letters),
            ["truncate", length] => call!(SYS_ftruncate, file, bytes_in(length)),
            ["fallocate", at, length, ref modes @ ..] => {
                let mode = modes.iter().fold(0, |all, name| all | flag(name));
                call!(SYS_fallocate, file, mode, bytes_in(at), bytes_in(length))
            }
            ["fsync"] => call!(SYS_fsync, file),
            ["fdatasync"] => call!(SYS_fdatasync, file),
            ["fsync", path] => call!(SYS_fsync, opened(&text(path), O_RDONLY)),
            ["sync"] => call!(SYS_sync),
            ["sync_file_range"] => call!(SYS_sync_file_range, file, 0, 0, 7),
            ["msync", mode] => call!(SYS_msync, self.mapping.0, self.mapping.1, flag(mode)),
            ["mkdir", path] => call!(SYS_mkdir, &*text(path), 0o755),
            ["link", old, new] => call!(SYS_link, &*text(old), &*text(new)),
            ["rename", old, new] => call!(SYS_rename, &*text(old), &*text(new)),
            ["unlink", path] => call!(SYS_unlink, &*text(path)),
            ["show", path] => show(path, 0),
            ["show", path, at] => show(path, bytes_in(at)),
            ["say", ref words @ ..] => {
                println!("{}", words.join(" "));
                0
            }
            ["sleep", millis] => {
                std::thread::sleep(Duration::from_millis(millis.parse().unwrap()));
                0
            }
            ["exit", status] => std::process::exit(status.parse().unwrap()),
            _ => panic!("{step:?} is no step"),
        }
    }

    /// Maps the whole file, and writes to the mapping.
    fn store(&mut self, offset: usize, letters: &str) -> i64 {
        let length = usize::try_from(status_of(self.file).st_size).unwrap();
        let start = map(self.file, length, PROT_READ | PROT_WRITE, MAP_SHARED);
        let mapped = unsafe { std::slice::from_raw_parts_mut(start, length) };
        let bytes = sectors(letters);
        mapped[offset..][..bytes.len()].copy_from_slice(&bytes);
        self.mapping = (start.addr(), length);
        0
    }
}

fn write(file: i64, call: &str, offset: usize, letters: &str) -> i64 {
    let bytes = sectors(letters);
    // `O_DIRECT` needs an aligned buffer.
    let mut room = vec![0; bytes.len() + 4096];
    let padding = room.as_ptr().align_offset(4096);
    let buffer = &mut room[padding..][..bytes.len()];
    buffer.copy_from_slice(&bytes);
    let result = match call {
        "write" => call!(SYS_write, file, &*buffer, bytes.len()),
        "writev" => call!(SYS_writev, file, &vectors(buffer), 2),
        "pwrite" => call!(SYS_pwrite64, file, &*buffer, bytes.len(), offset),
        "pwritev" => call!(SYS_pwritev, file, &vectors(buffer), 2, offset),
        _ => call!(SYS_pwritev2, file, &vectors(buffer), 2, offset, 0, RWF_DSYNC),
    };
    if (0..bytes.len() as i64).contains(&result) {
        println!("{call} {letters}: only {result} bytes");
    }
    result
}

/// Prints up to 64 sectors. `0` stands for zeros, `!` for one that cannot be read, and `?` for any other content.
fn show(path: &str, offset: usize) -> i64 {
    let file = call!(SYS_open, &*text(path), O_RDONLY);
    if file == -i64::from(ENOENT) {
        println!("{path} is missing");
        return 0;
    }
    let length = usize::try_from(status_of(file).st_size).unwrap();
    let mut letters = String::new();
    for at in (offset..length).step_by(SECTOR_BYTES).take(64) {
        let mut sector = [0_u8; SECTOR_BYTES];
        let result = call!(SYS_pread64, file, &mut sector, SECTOR_BYTES, at);
        letters.push(match sector[0] {
            _ if result == -i64::from(EIO) => '!',
            first if result != SECTOR_BYTES as i64 || sector != [first; SECTOR_BYTES] => '?',
            0 => '0',
            first => first.into(),
        });
    }
    println!("{path}={letters}");
    call!(SYS_close, file)
}

fn flag(name: &str) -> c_int {
    match name {
        "O_APPEND" => O_APPEND,
        "O_DIRECT" => O_DIRECT,
        "O_DSYNC" => O_DSYNC,
        "O_SYNC" => O_SYNC,
        "O_TRUNC" => O_TRUNC,
        "KEEP_SIZE" => FALLOC_FL_KEEP_SIZE,
        "PUNCH_HOLE" => FALLOC_FL_PUNCH_HOLE,
        "ZERO_RANGE" => FALLOC_FL_ZERO_RANGE,
        "MS_ASYNC" => MS_ASYNC,
        "MS_SYNC" => MS_SYNC,
        _ => panic!("`{name}` is no flag"),
    }
}

fn text(word: &str) -> CString {
    CString::new(word).unwrap()
}

fn bytes_in(sector_count: &str) -> usize {
    sector_count.parse::<usize>().unwrap() * SECTOR_BYTES
}

fn sectors(letters: &str) -> Vec<u8> {
    letters.bytes().flat_map(|letter| [letter; SECTOR_BYTES]).collect()
}
