//! Probes of files.

mod asynchronous;
mod data;
mod engine;
mod facts;
mod load;
mod locks;
mod mappings;
mod names;
mod pipes;
mod random;
mod script;
mod view;
mod watches;

use libc::*;
use std::ffi::CStr;
use std::hash::{DefaultHasher, Hasher};

pub(crate) const PROBES: &[&[crate::Probe]] = &[
    asynchronous::PROBES,
    data::PROBES,
    facts::PROBES,
    engine::PROBES,
    load::PROBES,
    locks::PROBES,
    mappings::PROBES,
    names::PROBES,
    pipes::PROBES,
    random::PROBES,
    script::PROBES,
    view::PROBES,
    watches::PROBES,
];

/// Opens a file that must exist or be creatable.
fn opened(path: &CStr, flags: c_int) -> i64 {
    let file = call!(SYS_open, path, flags, 0o644);
    assert!(file >= 0, "{path:?} gives {file}");
    file
}

/// Creates a file with this content, and opens it for reading and writing.
fn file_with(path: &CStr, content: &[u8]) -> i64 {
    let file = opened(path, O_CREAT | O_RDWR | O_TRUNC);
    assert_eq!(call!(SYS_pwrite64, file, content, content.len(), 0), content.len() as i64);
    file
}

fn print_content(path: &str) {
    match std::fs::read(path) {
        Ok(bytes) => println!("{path} has \"{}\"", bytes.escape_ascii()),
        Err(error) => println!("{path}: {error}"),
    }
}

fn status_of(file: i64) -> stat {
    let mut status: stat = unsafe { std::mem::zeroed() };
    assert_eq!(call!(SYS_fstat, file, &mut status), 0);
    status
}

/// Returns the two halves of a buffer, for a vectored call.
fn vectors(bytes: &mut [u8]) -> [iovec; 2] {
    let (first, second) = bytes.split_at_mut(bytes.len() / 2);
    [first, second].map(|half| iovec { iov_base: half.as_mut_ptr().cast(), iov_len: half.len() })
}

/// It is the same in all processes of one binary.
fn checksum(bytes: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    hasher.finish()
}

/// Runs `work` in a child, which then exits. The caller waits for it with [`join`].
fn spawn(work: impl FnOnce()) -> i64 {
    let child = call!(SYS_fork);
    if child == 0 {
        work();
        call!(SYS_exit_group, 0);
    }
    child
}

fn join(child: i64) {
    let mut status = 0;
    assert_eq!(call!(SYS_wait4, child, &mut status, 0, 0), child);
    println!("the child ends with {status}");
}
