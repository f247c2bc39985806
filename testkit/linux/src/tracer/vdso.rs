//! Two pages that all processes of a node share with the tracer. The first is a vDSO, so that a program reads its clocks without
//! a stop. The second holds the clocks, and the arguments of the tracer's own calls.

use super::raw::{SharedWords, VDSO_CODE};
use nix::sys::memfd::{MFdFlags, memfd_create};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering::Relaxed;

pub(super) const PAGE_BYTES: usize = 4096;
/// Linux leaves 128 MiB below the top of the stack free, and this lies at their lower end. Sanitizers allow mappings there.
pub(super) const ADDRESS: usize = 0x7fff_f810_0000;
const CODE_OFFSET: usize = 1024;
/// The address of the instructions `syscall` and `int3`.
pub(super) const CALL_ADDRESS: usize = ADDRESS + CODE_OFFSET;
pub(super) const CLOCK_ADDRESS: usize = ADDRESS + PAGE_BYTES;
pub(super) const SCRATCH_ADDRESS: usize = CLOCK_ADDRESS + 64;
/// Each reading advances the clocks by this time, and by up to 255 ns more that follow from the reading itself. So a loop on the
/// clocks ends, and a program that times its own computing sees it take varying microseconds.
pub(super) const READING_NANOS: u64 = 1000;
pub(super) const SLOT_BYTES: usize = 192;
/// These have the slots from 1 on.
const FUNCTIONS: [&str; 3] = ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time"];
pub(super) const CODE_BYTES: usize = SLOT_BYTES * (1 + FUNCTIONS.len());

pub(crate) struct Vdso {
    pub(super) file: File,
    clock: SharedWords,
}

impl Vdso {
    pub(crate) fn new() -> io::Result<Self> {
        let file = File::from(memfd_create("vdso", MFdFlags::MFD_CLOEXEC)?);
        file.set_len(2 * PAGE_BYTES as u64)?;
        file.write_all_at(&headers(), 0)?;
        file.write_all_at(&VDSO_CODE, CODE_OFFSET as u64)?;
        let clock = SharedWords::map(&file, PAGE_BYTES as i64)?;
        Ok(Self { file, clock })
    }

    /// Sets the monotonic clock, the reading at which programs must stop, and the lead of the wall clock, all in nanoseconds.
    pub(crate) fn set_clock(&self, monotonic: u64, limit: u64, wall_lead: i64) {
        let words = self.clock.words();
        words[0].store(monotonic, Relaxed);
        words[1].store(limit, Relaxed);
        words[2].store(wall_lead.cast_unsigned(), Relaxed);
    }

    /// Returns the monotonic clock after the readings of a program. A wild pointer may have written anything here.
    pub(crate) fn monotonic(&self) -> u64 {
        self.clock.words()[0].load(Relaxed)
    }
}

/// Returns the start of a shared library in the format ELF, with the tables by which C libraries and Go find the functions.
fn headers() -> Vec<u8> {
    const DYNAMIC: u64 = 192;
    const HASH: u64 = 384;
    const SYMBOLS: u64 = 448;
    const SYMBOL_VERSIONS: u64 = 560;
    const VERSION: u64 = 576;
    const NAMES: u64 = 640;
    const HEADER_BYTES: u16 = 64;
    const SEGMENT_BYTES: u16 = 56;
    const SYMBOL_BYTES: u64 = 24;
    const VERSION_NAME: u32 = 17;
    const VERSION_HASH: u32 = 0x03ae_75f6;

    let mut names = b"\0linux-vdso.so.1\0LINUX_2.6\0".to_vec();
    let mut symbols = vec![[0; 3]];
    for (index, function) in FUNCTIONS.iter().enumerate() {
        // A global function in section 1. There are no sections, but 0 would mean that it is undefined.
        let kind_and_section = 0x0001_0012 << 32;
        let offset = CODE_OFFSET + SLOT_BYTES * (1 + index);
        symbols.push([kind_and_section | names.len() as u64, offset as u64, SLOT_BYTES as u64]);
        names.extend(function.as_bytes());
        names.push(0);
    }
    // One bucket and four symbols. The bucket's chain leads from symbol 1 over 2 to 3.
    let hash: [u32; 7] = [1, 4, 1, 0, 2, 3, 0];
    // Go crashes without a definition of a version. This one has the index 2, and its one name follows after 20 bytes.
    let version: [u32; 7] = [1, 1 << 16 | 2, VERSION_HASH, 20, 0, VERSION_NAME, 0];
    let symbol_versions: [u16; 4] = [0, 2, 2, 2];
    // The tags are DT_HASH, DT_STRTAB, DT_SYMTAB, DT_STRSZ, DT_SYMENT, DT_SONAME, DT_VERSYM, DT_VERDEF, DT_VERDEFNUM and DT_NULL.
    let dynamic = [
        [4, HASH],
        [5, NAMES],
        [6, SYMBOLS],
        [10, names.len() as u64],
        [11, SYMBOL_BYTES],
        [14, 1],
        [0x6fff_fff0, SYMBOL_VERSIONS],
        [0x6fff_fffc, VERSION],
        [0x6fff_fffd, 1],
        [0, 0],
    ];
    let segment = |kind: u32, flags: u32, offset: u64, length: usize, alignment: u64| {
        let kind_and_flags = u64::from(flags) << 32 | u64::from(kind);
        [kind_and_flags, offset, offset, offset, length as u64, length as u64, alignment]
    };
    let segments = [
        segment(libc::PT_LOAD, libc::PF_R | libc::PF_X, 0, PAGE_BYTES, PAGE_BYTES as u64),
        segment(libc::PT_DYNAMIC, libc::PF_R, DYNAMIC, size_of_val(&dynamic), 8),
    ];

    let mut bytes = vec![0; CODE_OFFSET];
    let mut put = |offset: u64, part: &[u8]| {
        let offset = usize::try_from(offset).expect("the offsets are small");
        bytes[offset..offset + part.len()].copy_from_slice(part);
    };
    put(0, b"\x7fELF\x02\x01\x01");
    put(16, bytemuck::bytes_of(&[libc::ET_DYN, libc::EM_X86_64, 1]));
    put(32, bytemuck::bytes_of(&HEADER_BYTES));
    put(52, bytemuck::bytes_of(&[HEADER_BYTES, SEGMENT_BYTES, 2]));
    put(HEADER_BYTES.into(), bytemuck::bytes_of(&segments));
    put(DYNAMIC, bytemuck::bytes_of(&dynamic));
    put(HASH, bytemuck::bytes_of(&hash));
    put(SYMBOLS, bytemuck::cast_slice(&symbols));
    put(SYMBOL_VERSIONS, bytemuck::bytes_of(&symbol_versions));
    put(VERSION, bytemuck::bytes_of(&version));
    put(NAMES, &names);
    bytes
}
