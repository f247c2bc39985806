//! The lines of the list of system calls.

use super::call::{Call, Outcome, Stop};
use super::{Kernel, Output};
use std::fmt::Write as _;
use syscalls::Sysno;

const MAX_SHOWN_BYTES: usize = 80;

impl Kernel {
    /// Describes a call before an attempt changes its memory. Returns `None` unless the list is wanted.
    pub(super) fn describe(&self, call: &Call) -> Option<String> {
        if !self.launch.lists_calls {
            return None;
        }
        let mut line = format!("{} {}(", call.thread.0, call.number);
        for (index, argument) in call.arguments.iter().enumerate() {
            let separator = if index == 0 { "" } else { ", " };
            _ = match (text_in(call, index), i16::try_from(call.int(index))) {
                (Some(text), _) => write!(line, "{separator}\"{}\"", text.escape_ascii()),
                (None, Ok(small)) if small < 0 || *argument < 1 << 16 => {
                    write!(line, "{separator}{small}")
                }
                (None, _) => write!(line, "{separator}{argument:#x}"),
            };
        }
        Some(line + ")")
    }

    pub(super) fn list(&mut self, description: Option<String>, outcome: &Outcome) {
        let Some(call) = description else { return };
        self.outputs.push(Output::Call(match outcome {
            Ok(value @ ..0x1_0000_0000) => format!("{call} = {value}"),
            Ok(address) => format!("{call} = {address:#x}"),
            Err(Stop::Code(code)) => format!("{call} = {code:?}"),
            Err(Stop::Wait(..)) => format!("{call} waits"),
            Err(Stop::Unsupported(_)) => format!("{call} is not simulated"),
            Err(Stop::Gone | Stop::Asks(_)) => call,
        }));
    }
}

/// Returns the path or the first of the written bytes, if an argument points to them.
fn text_in(call: &Call, index: usize) -> Option<Vec<u8>> {
    use Sysno::*;
    let address = call.word(index);
    match (call.number, index) {
        (write | pwrite64 | sendto, 1) => {
            call.memory.read_bytes(address, call.word(2).min(MAX_SHOWN_BYTES)).ok()
        }
        (
            open | creat | stat | lstat | statfs | access | execve | chdir | mkdir | rmdir | unlink
            | readlink | truncate | chmod,
            0,
        )
        | (rename | link | symlink, 0 | 1)
        | (
            openat | newfstatat | statx | faccessat | faccessat2 | mkdirat | unlinkat | readlinkat
            | fchmodat,
            1,
        )
        | (renameat | renameat2 | linkat, 1 | 3) => {
            call.memory.read_text(address, libc::PATH_MAX as usize).ok()
        }
        _ => None,
    }
}
