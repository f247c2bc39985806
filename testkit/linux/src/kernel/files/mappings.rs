//! Maps files into memory, and keeps mappings, reads and writes coherent.
//!
//! An own file that is mapped has a mirror: a real `memfd` with its content. Reads use the mirror, and writes go to both. The
//! store learns of changes through a mapping by comparison, before a sync and at a crash.

use super::fixed::Device;
use super::syncs::SyncKind;
use super::transfers::device_of;
use super::tree::Node;
use super::{Files, real_failure};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome, Stop};
use interregnum_sim::files::{FileId, MAX_FILE_BYTES, SECTOR_BYTES, index};
use libc::*;
use nix::errno::Errno;
use nix::fcntl::FallocateFlags;
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::{Whence, lseek};
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;

/// Each mirror takes a real descriptor of the test's process.
const MAX_MIRRORS: usize = 1_024;
/// Each time that this many more mirrors exist, those without a mapping are closed.
const MIRRORS_PER_SWEEP: usize = 8;
const PAGE_BYTES: usize = 4096;
/// A mapping with `MAP_NORESERVE` of at least this size does not count for the limit on the data of a process.
const MIN_RESERVATION_BYTES: usize = 1 << 30;
const CHUNK_BYTES: u64 = 1 << 16;
/// The name of a mirror is this, and the number of its file.
const MIRROR_PREFIX: &str = "node-file-";

pub(super) struct Mirror {
    file: File,
    /// True if a shared mapping has ever allowed writing. Databases map large files only for reading, and need no comparison.
    may_differ: bool,
}

impl Mirror {
    /// Passes the bytes within a range to `take`, each part after its offset. Some of the zeros are left out.
    pub(super) fn for_each_chunk(
        &self,
        range: Range<u64>,
        mut take: impl FnMut(u64, &[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut next = range.start;
        while let Ok(found) = lseek(&self.file, next.cast_signed(), Whence::SeekData)
            && found.cast_unsigned() < range.end
        {
            let start = found.cast_unsigned();
            next = range.end.min(start + CHUNK_BYTES);
            let mut bytes = vec![0; index(next - start)];
            self.file.read_exact_at(&mut bytes, start)?;
            take(start, &bytes)?;
        }
        Ok(())
    }
}

fn failed(error: impl std::fmt::Display) -> Stop {
    real_failure("keep a file in memory", error)
}

fn new_memfd(name: &str, length: u64) -> Outcome<File> {
    let file = File::from(memfd_create(name, MFdFlags::MFD_CLOEXEC).map_err(failed)?);
    file.set_len(length).map_err(failed)?;
    Ok(file)
}

/// Returns the own file that a real name in `/proc/PID/maps` stands for.
fn mirrored_file(real_name: &str) -> Option<FileId> {
    let rest = real_name.strip_prefix("/memfd:")?.strip_prefix(MIRROR_PREFIX)?;
    rest.split(' ').next()?.parse().ok().map(FileId)
}

impl Files {
    pub(super) fn read(&self, file: FileId, offset: u64, room: usize) -> Outcome<Vec<u8>> {
        let mut bytes = self.store.inode(file).content.read(offset, room);
        if let Some(mirror) = self.mirrors.get(&file) {
            mirror.file.read_exact_at(&mut bytes, offset).map_err(failed)?;
        }
        Ok(bytes)
    }

    pub(super) fn write(&mut self, file: FileId, offset: u64, bytes: &[u8]) -> Outcome {
        // A sector reaches the disk as a whole, with all earlier changes.
        self.absorb(file, offset..offset + bytes.len() as u64)?;
        let count = self.store.write(file, offset, bytes)?;
        if let Some(mirror) = self.mirrors.get(&file) {
            mirror.file.write_all_at(&bytes[..count], offset).map_err(failed)?;
        }
        Ok(count)
    }

    pub(super) fn resize(&mut self, file: FileId, length: u64) -> Outcome<()> {
        self.store.resize(file, length)?;
        match self.mirrors.get(&file) {
            Some(mirror) => mirror.file.set_len(length).map_err(failed),
            None => Ok(()),
        }
    }

    pub(super) fn zero(&mut self, file: FileId, range: Range<u64>) -> Outcome<()> {
        self.store.zero(file, range.clone());
        let Some(mirror) = self.mirrors.get(&file) else { return Ok(()) };
        let flags = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
        let length = range.end - range.start;
        nix::fcntl::fallocate(&mirror.file, flags, range.start.cast_signed(), length.cast_signed())
            .map_err(failed)
    }

    pub(super) fn has_writable_mapping(&self, file: FileId) -> bool {
        self.mirrors.get(&file).is_some_and(|mirror| mirror.may_differ)
    }

    /// Writes the sectors to the store that shared mappings have changed within a range.
    pub(super) fn absorb(&mut self, file: FileId, range: Range<u64>) -> Outcome<()> {
        let Some(mirror) = self.mirrors.get(&file) else { return Ok(()) };
        if !mirror.may_differ {
            return Ok(());
        }
        let end =
            self.store.inode(file).content.length().min(range.end.next_multiple_of(SECTOR_BYTES));
        let start = range.start - range.start % SECTOR_BYTES;
        let mut outcome = Ok(());
        let compared = mirror.for_each_chunk(start..end, |offset, mapped| {
            let stored = self.store.inode(file).content.read(offset, mapped.len());
            let mut at = offset;
            for (new, old) in
                mapped.chunks(index(SECTOR_BYTES)).zip(stored.chunks(index(SECTOR_BYTES)))
            {
                // After a failed sync, the program may have stored the same bytes again.
                if new != old || self.store.is_unwritten(file, at) {
                    self.keeps_whole_step = true;
                    if let Err(full) = self.store.write(file, at, new) {
                        outcome = Err(full.into());
                    }
                }
                at += SECTOR_BYTES;
            }
            Ok(())
        });
        compared.map_err(failed)?;
        outcome
    }

    /// Changes that do not fit on the disk are lost. Linux would have sent `SIGBUS` for them.
    pub(super) fn absorb_all_mappings(&mut self) {
        for file in self.mirrors.keys().copied().collect::<Vec<_>>() {
            _ = self.absorb(file, 0..MAX_FILE_BYTES);
        }
    }

    /// Returns a real file with the present content of an own one, open only for reading.
    pub(super) fn real_copy(&mut self, file: FileId) -> Outcome<File> {
        self.absorb(file, 0..MAX_FILE_BYTES)?;
        let copy = self.copy_to_memfd(file)?;
        File::open(format!("/proc/self/fd/{}", copy.as_raw_fd())).map_err(failed)
    }

    fn copy_to_memfd(&self, file: FileId) -> Outcome<File> {
        let content = &self.store.inode(file).content;
        let copy = new_memfd(&format!("{MIRROR_PREFIX}{}", file.0), content.length())?;
        content.copy_to(|offset, bytes| copy.write_all_at(bytes, offset)).map_err(failed)?;
        Ok(copy)
    }

    /// Returns the name that a program sees in `/proc/PID/maps` for a mapped file.
    pub(super) fn visible_name_of_mapping(&self, real_name: &str) -> String {
        match mirrored_file(real_name) {
            Some(file) if self.store.exists(file) => {
                String::from_utf8_lossy(&self.store.path(file)).into_owned()
            }
            _ => self
                .tree
                .real
                .visible_path(real_name)
                .unwrap_or_else(|| "/dev/zero (deleted)".to_owned()),
        }
    }
}

impl Kernel {
    fn close_unused_mirrors(&mut self) -> Outcome<()> {
        let mappings = self.processes.keys().flat_map(|process| self.mappings(*process));
        let mapped: BTreeSet<_> =
            mappings.filter_map(|mapping| mirrored_file(&mapping.name)).collect();
        let mut unused: Vec<_> = self.files.mirrors.keys().copied().collect();
        unused.retain(|file| !mapped.contains(file));
        for file in unused {
            self.change_files(|files| files.absorb(file, 0..MAX_FILE_BYTES))?;
            self.files.mirrors.remove(&file);
        }
        Ok(())
    }

    fn map_own_file(&mut self, call: &Call, file: FileId, prot: c_int, may_write: bool) -> Outcome {
        self.meet_damage(file, 0..MAX_FILE_BYTES);
        let mut mirror = match self.files.mirrors.remove(&file) {
            Some(mirror) => mirror,
            None => self.new_mirror(file)?,
        };
        mirror.may_differ |= may_write && prot & PROT_WRITE != 0;
        let outcome = self.map_real_file(call, &mirror.file, may_write);
        self.files.mirrors.insert(file, mirror);
        self.plan_write_back();
        outcome
    }

    fn new_mirror(&mut self, file: FileId) -> Outcome<Mirror> {
        let count = self.files.mirrors.len();
        if count > 0 && count.is_multiple_of(MIRRORS_PER_SWEEP) {
            self.close_unused_mirrors()?;
        }
        // The usual soft limit is 1,024 for all runs together.
        if count == MIRRORS_PER_SWEEP
            && let Ok((_, hard)) = getrlimit(Resource::RLIMIT_NOFILE)
        {
            _ = setrlimit(Resource::RLIMIT_NOFILE, hard, hard);
        }
        if self.files.mirrors.len() >= MAX_MIRRORS {
            return Err(Stop::Unsupported(format!(
                "maps more than {MAX_MIRRORS} of its own files at once, which is the limit"
            )));
        }
        Ok(Mirror { file: self.files.copy_to_memfd(file)?, may_differ: false })
    }
}

pub(in crate::kernel) fn mmap(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let length = call.word(1);
    let prot = call.int(2);
    let flags = call.int(3);
    let fd = call.int(4);
    let offset = call.word(5);
    // `MAP_SHARED_VALIDATE` includes this bit.
    let is_shared = flags & MAP_SHARED != 0;
    if is_shared {
        kernel.forget_shared_mappings(call.process);
    }
    if flags & MAP_ANONYMOUS != 0 {
        return map_anonymous(kernel, call, length, prot, flags);
    }
    if !offset.is_multiple_of(PAGE_BYTES) {
        return Err(Errno::EINVAL.into());
    }
    let id = kernel.object_id(call.process, fd)?;
    let description = kernel.description(id);
    if description.flags & O_PATH != 0 {
        return Err(Errno::EBADF.into());
    }
    if length == 0 || flags & MAP_HUGETLB != 0 {
        return Err(Errno::EINVAL.into());
    }
    if !description.is_readable()
        || (is_shared && prot & PROT_WRITE != 0 && !description.is_writable())
    {
        return Err(Errno::EACCES.into());
    }
    let may_write = is_shared && description.is_writable();
    match kernel.node_of(id).ok_or(Errno::ENODEV)? {
        node if device_of(node) == Some(Device::Zero) => {
            let end = offset.saturating_add(length) as u64;
            let zeros = new_memfd("zero", end.min(i64::MAX.cast_unsigned()))?;
            kernel.map_real_file(call, &zeros, true)
        }
        node if kernel.type_of(node) != S_IFREG => Err(Errno::ENODEV.into()),
        Node::Own(file) => kernel.map_own_file(call, file, prot, may_write),
        Node::Real(real) => {
            let file = kernel.files.tree.real.entry(real).open()?;
            kernel.map_real_file(call, &file, false)
        }
        Node::Fixed(_) | Node::Process(..) => Err(Errno::ENODEV.into()),
    }
}

fn map_anonymous(
    kernel: &mut Kernel,
    call: &Call,
    length: usize,
    prot: c_int,
    flags: c_int,
) -> Outcome {
    // The node has no huge pages.
    if flags & MAP_HUGETLB != 0 {
        return Err(Errno::ENOMEM.into());
    }
    // Sanitizers and some allocators map terabytes, of which they touch little.
    if flags & MAP_NORESERVE != 0 && prot & PROT_WRITE != 0 && length >= MIN_RESERVATION_BYTES {
        kernel.process_mut(call.process).real_mut().allow_more_data(length as u64);
    }
    Ok(kernel.thread_mut(call.thread).tracee.carry_out()??)
}

pub(in crate::kernel) fn mremap(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let old_address = call.word(0);
    if !kernel.shared_mappings(call.process, old_address..old_address.saturating_add(1)).is_empty()
    {
        kernel.forget_shared_mappings(call.process);
    }
    Ok(kernel.thread_mut(call.thread).tracee.carry_out()??)
}

impl Kernel {
    /// Returns the parts of own files that are mapped as shared within these addresses.
    fn mapped_parts(
        &mut self,
        call: &Call,
        addr: usize,
        length: usize,
    ) -> Vec<(FileId, Range<u64>)> {
        let mut parts = Vec::new();
        if self.files.mirrors.is_empty() || length == 0 {
            return parts;
        }
        let end = addr.saturating_add(length).checked_next_multiple_of(PAGE_BYTES).unwrap_or(addr);
        for mapping in self.shared_mappings(call.process, addr..end) {
            if let Some(file) = mirrored_file(&mapping.name)
                && self.files.store.exists(file)
            {
                let part = addr.max(mapping.addresses.start)..end.min(mapping.addresses.end);
                let offset = mapping.offset + (part.start - mapping.addresses.start) as u64;
                parts.push((file, offset..offset + part.len() as u64));
            }
        }
        parts
    }
}

/// The call gets here only if it allows writing.
pub(in crate::kernel) fn mprotect(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let addr = call.word(0);
    let len = call.word(1);
    // Even a call that fails may change a part of its range.
    if kernel.files.mirrors.values().any(|mirror| !mirror.may_differ) {
        for (file, _) in kernel.mapped_parts(call, addr, len) {
            if let Some(mirror) = kernel.files.mirrors.get_mut(&file) {
                mirror.may_differ = true;
            }
        }
    }
    Ok(kernel.thread_mut(call.thread).tracee.carry_out()??)
}

/// Answers the advice that is not passed on.
pub(in crate::kernel) fn madvise(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let addr = call.word(0);
    let length = call.word(1);
    let advice = call.int(2);
    if advice != MADV_REMOVE {
        return Err(Errno::EINVAL.into());
    }
    kernel.thread_mut(call.thread).tracee.carry_out()??;
    for (file, range) in kernel.mapped_parts(call, addr, length) {
        kernel.change_files(|files| files.zero(file, range))?;
    }
    Ok(0)
}

pub(in crate::kernel) fn msync(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let addr = call.word(0);
    let length = call.word(1);
    let flags = call.int(2);
    if let Some(outcome) = kernel.resume_sync(call) {
        return outcome;
    }
    // The real call checks the arguments. It has no effect, because each mapped file is in memory or cannot be changed.
    kernel.thread_mut(call.thread).tracee.carry_out()??;
    let mut parts = kernel.mapped_parts(call, addr, length);
    for (file, range) in &parts {
        kernel.change_files(|files| files.absorb(*file, range.clone()))?;
    }
    // With `MS_ASYNC`, the changes may or may not survive a power failure.
    if flags & MS_SYNC == 0 {
        parts.clear();
    }
    let wait = kernel.begin_syncs(None, parts, SyncKind::DataOnly, 0);
    kernel.wait_for_disk(call, wait)
}
