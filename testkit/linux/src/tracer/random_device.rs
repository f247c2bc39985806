//! Hides `rdrand` and `rdseed` from `std::random_device` of C++, on processors that cannot trap `cpuid`.
//!
//! Each `cpuid` of `libstdc++` becomes an instruction that always traps. The library then takes its numbers from the kernel.

use super::functions::{Elf, unwindable_functions};
use super::raw;
use super::thread::Tracee;
use iced_x86::{Decoder, DecoderOptions, Mnemonic};
use object::{Object, ObjectSegment};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::sync::{LazyLock, Mutex, PoisonError};

pub(super) const CPUID: [u8; 2] = [0x0f, 0xa2];
/// This is `clts`, which only a kernel may execute. It differs from `cpuid` in one byte.
pub(super) const REPLACED_CPUID: [u8; 2] = [0x0f, 0x06];

static CAN_TRAP: LazyLock<bool> = LazyLock::new(raw::can_trap_cpuid);
/// The offsets of `cpuid` in each copy of the library that this process has met.
static KNOWN_OFFSETS: Mutex<BTreeMap<FileVersion, Vec<u64>>> = Mutex::new(BTreeMap::new());

/// The device, the inode, and the time of the last change.
type FileVersion = (u64, u64, i64);

impl Tracee {
    /// Takes a part of a file that has just been mapped as private code at `address`.
    pub(super) fn hide_hardware_randomness(&self, file: &File, part: Range<u64>, address: u64) {
        if *CAN_TRAP {
            return;
        }
        // An upgrade may have put another file at the library's path.
        let link = format!("/proc/self/fd/{}", file.as_raw_fd());
        let Ok(path) = fs::read_link(&link) else { return };
        if !path.file_name().unwrap_or_default().as_encoded_bytes().starts_with(b"libstdc++") {
            return;
        }
        let Ok(metadata) = file.metadata() else { return };
        let mut known = KNOWN_OFFSETS.lock().unwrap_or_else(PoisonError::into_inner);
        let offsets = known
            .entry((metadata.dev(), metadata.ino(), metadata.ctime()))
            .or_insert_with(|| offsets_of_cpuid(&fs::read(&link).unwrap_or_default()));
        for offset in offsets.iter().filter(|offset| part.contains(offset)) {
            self.patch(address + (offset - part.start) + 1, REPLACED_CPUID[1]);
        }
    }
}

fn offsets_of_cpuid(library: &[u8]) -> Vec<u64> {
    let mut offsets = Vec::new();
    let Ok(file) = Elf::parse(library) else { return offsets };
    for function in unwindable_functions(&file) {
        let Range { start, end } = function.addresses;
        for segment in file.segments() {
            let Ok(Some(code)) = segment.data_range(start, end.saturating_sub(start)) else {
                continue;
            };
            // The same bytes may be a part of another instruction, but few functions have them at all.
            if !code.windows(CPUID.len()).any(|bytes| bytes == CPUID) {
                continue;
            }
            let offset = segment.file_range().0 + (start - segment.address());
            for instruction in Decoder::with_ip(64, code, offset, DecoderOptions::NONE) {
                if instruction.mnemonic() == Mnemonic::Cpuid && instruction.len() == CPUID.len() {
                    offsets.push(instruction.ip());
                }
            }
        }
    }
    offsets
}
