//! Writes a stopped process into a core file of the format ELF, which `gdb` reads.

use super::vdso::PAGE_BYTES;
use super::{Mapping, TracedProcess, Tracee};
use libc::{c_int, user_regs_struct};
use nix::sys::ptrace::{getregset, regset};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

const HEADER_BYTES: u16 = 64;
const SEGMENT_BYTES: u16 = 56;
/// A larger mapping is left out. Sanitizers have terabytes of shadow memory.
const MAX_MAPPING_BYTES: usize = 8 << 30;
const CHUNK_BYTES: usize = 1 << 20;
/// The size of `elf_prstatus`, and the places of its signal, its thread and its registers.
const STATUS_BYTES: usize = 336;
const SIGNAL_OFFSET: usize = 12;
const THREAD_OFFSET: usize = 32;
const REGISTERS_OFFSET: usize = 112;
const FLOATING_POINT_BYTES: usize = 512;

impl TracedProcess {
    /// Each thread has the number that the program knows. `gdb` begins in the first one. `signal` is 0 for a living process.
    pub(crate) fn write_core(
        &self,
        threads: &[(c_int, &Tracee)],
        signal: c_int,
        path: &Path,
    ) -> io::Result<()> {
        let Some((_, first)) = threads.first() else { return Ok(()) };
        let mut notes = Vec::new();
        for (number, tracee) in threads {
            add_note(&mut notes, libc::NT_PRSTATUS, &status_of(*number, signal, &tracee.registers));
            add_note(&mut notes, libc::NT_PRFPREG, &floating_point_registers(tracee)?);
        }
        add_note(&mut notes, libc::NT_AUXV, &fs::read(self.entry("auxv"))?);
        let mut mappings = self.mappings();
        // Code is in the binaries, where it has no breakpoints.
        mappings.retain(|it| {
            it.permissions.starts_with('r')
                && !it.is_code()
                && it.addresses.len() <= MAX_MAPPING_BYTES
        });
        mappings.truncate(usize::from(u16::MAX) - 2);
        let file = File::create(path)?;
        let mut headers = header(u16::try_from(1 + mappings.len()).unwrap_or(u16::MAX));
        let notes_offset = headers.len() + (1 + mappings.len()) * usize::from(SEGMENT_BYTES);
        add_segment(&mut headers, libc::PT_NOTE, notes_offset, 0, notes.len());
        let mut offset = (notes_offset + notes.len()).next_multiple_of(PAGE_BYTES);
        for mapping in &mappings {
            add_segment(
                &mut headers,
                libc::PT_LOAD,
                offset,
                mapping.addresses.start,
                mapping.addresses.len(),
            );
            copy_memory(first, mapping, &file, offset)?;
            offset += mapping.addresses.len();
        }
        file.write_all_at(&[headers, notes].concat(), 0)?;
        file.set_len(offset as u64)
    }
}

fn header(segment_count: u16) -> Vec<u8> {
    let mut bytes = b"\x7fELF\x02\x01\x01".to_vec();
    bytes.resize(16, 0);
    bytes.extend(bytemuck::bytes_of(&[libc::ET_CORE, libc::EM_X86_64, 1, 0]));
    // A core has no entry point and no sections. Its segments follow this header.
    bytes.extend(bytemuck::bytes_of(&[0, u64::from(HEADER_BYTES), 0]));
    bytes.extend(bytemuck::bytes_of(&[0, 0, HEADER_BYTES, SEGMENT_BYTES, segment_count, 0, 0, 0]));
    bytes
}

fn add_segment(headers: &mut Vec<u8>, kind: u32, offset: usize, address: usize, length: usize) {
    let alignment = if kind == libc::PT_LOAD { PAGE_BYTES } else { 4 };
    headers.extend(bytemuck::bytes_of(&[kind, libc::PF_R | libc::PF_W]));
    headers.extend(bytemuck::bytes_of(&[offset, address, 0, length, length, alignment]));
}

fn add_note(notes: &mut Vec<u8>, kind: c_int, content: &[u8]) {
    let name = b"CORE\0";
    let lengths = [name.len(), content.len()].map(|length| u32::try_from(length).unwrap_or(0));
    notes.extend(bytemuck::bytes_of(&lengths));
    notes.extend(kind.to_ne_bytes());
    for part in [name, content] {
        notes.extend(part);
        notes.resize(notes.len().next_multiple_of(4), 0);
    }
}

fn status_of(thread: c_int, signal: c_int, it: &user_regs_struct) -> Vec<u8> {
    #[rustfmt::skip]
    let registers = [
        it.r15, it.r14, it.r13, it.r12, it.rbp, it.rbx, it.r11, it.r10, it.r9, it.r8, it.rax, it.rcx, it.rdx, it.rsi, it.rdi,
        it.orig_rax, it.rip, it.cs, it.eflags, it.rsp, it.ss, it.fs_base, it.gs_base, it.ds, it.es, it.fs, it.gs,
    ];
    let mut status = vec![0; STATUS_BYTES];
    let mut put =
        |offset: usize, part: &[u8]| status[offset..offset + part.len()].copy_from_slice(part);
    put(SIGNAL_OFFSET, &signal.to_ne_bytes());
    put(THREAD_OFFSET, &thread.to_ne_bytes());
    put(REGISTERS_OFFSET, bytemuck::bytes_of(&registers));
    status
}

fn floating_point_registers(tracee: &Tracee) -> io::Result<Vec<u8>> {
    let it = getregset::<regset::NT_PRFPREG>(tracee.thread)?;
    let mut bytes = Vec::new();
    bytes.extend(bytemuck::bytes_of(&[it.cwd, it.swd, it.ftw, it.fop]));
    bytes.extend(bytemuck::bytes_of(&[it.rip, it.rdp]));
    bytes.extend(bytemuck::bytes_of(&[it.mxcsr, it.mxcr_mask]));
    bytes.extend(bytemuck::bytes_of(&it.st_space));
    bytes.extend(bytemuck::bytes_of(&it.xmm_space));
    bytes.resize(FLOATING_POINT_BYTES, 0);
    Ok(bytes)
}

/// Leaves holes for zeros, and for pages that cannot be read, such as those beyond the end of a mapped file.
fn copy_memory(tracee: &Tracee, mapping: &Mapping, file: &File, offset: usize) -> io::Result<()> {
    let memory = tracee.memory();
    for start in mapping.addresses.clone().step_by(CHUNK_BYTES) {
        let mut chunk = vec![0; CHUNK_BYTES.min(mapping.addresses.end - start)];
        // After an error, the chunk still has the pages before it.
        _ = memory.read_into(start, &mut chunk);
        if chunk != vec![0; chunk.len()] {
            file.write_all_at(&chunk, (offset + start - mapping.addresses.start) as u64)?;
        }
    }
    Ok(())
}
