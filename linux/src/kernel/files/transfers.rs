//! Reads and writes the content of files, and changes their length.

use super::fixed::{Device, FIXED_FILES, Source};
use super::paths::UserPath;
use super::tree::Node;
use super::{real_failure, within_home};
use crate::kernel::call::{Call, Outcome};
use crate::kernel::io::ObjectId;
use crate::kernel::{Kernel, Output};
use interregnum_core::{Activity, DiskError, FileActivity, FileOperation};
use interregnum_files::{FileId, MAX_FILE_BYTES, SECTOR_BYTES, index};
use libc::*;
use nix::errno::Errno;
use std::os::unix::fs::FileExt;

/// Linux also returns fewer random bytes than a large read asks for, if a signal arrives.
const MAX_RANDOM_BYTES: usize = 1 << 20;

pub(super) fn device_of(node: Node) -> Option<Device> {
    match node {
        Node::Fixed(index) => match FIXED_FILES[index].source {
            Source::Device(device) => Some(device),
            _ => None,
        },
        _ => None,
    }
}

impl Kernel {
    /// Fails if a transfer with `O_DIRECT` is not aligned to sectors; see open(2). Each buffer is an address and a length.
    fn require_alignment(&self, id: ObjectId, start: u64, buffers: &[[usize; 2]]) -> Outcome<()> {
        if self.description(id).flags & O_DIRECT == 0 {
            return Ok(());
        }
        for &[address, length] in buffers {
            let numbers = [start, address as u64, length as u64];
            if length > 0 && numbers.iter().any(|number| !number.is_multiple_of(SECTOR_BYTES)) {
                return Err(Errno::EINVAL.into());
            }
        }
        Ok(())
    }

    /// Like [`Self::require_alignment`]. Linux reports the end of a file before it checks the alignment.
    pub(in crate::kernel) fn require_aligned_read(
        &mut self,
        id: ObjectId,
        offset: Option<u64>,
        buffers: &[[usize; 2]],
    ) -> Outcome<()> {
        let start = offset.unwrap_or(self.open_file_mut(id).position);
        match self.require_alignment(id, start, buffers) {
            Err(error) if self.regular_file(id).is_ok_and(|file| start < file.length) => Err(error),
            _ => Ok(()),
        }
    }

    /// Reads at most `room` bytes at the offset, or at the position of the object.
    pub(in crate::kernel) fn read_file(
        &mut self,
        _: &mut Call,
        id: ObjectId,
        room: usize,
        offset: Option<u64>,
    ) -> Outcome<Vec<u8>> {
        let file = self.open_file_mut(id);
        let node = file.node;
        let start = offset.unwrap_or(file.position);
        match device_of(node) {
            Some(Device::Null | Device::Assertions) => return Ok(Vec::new()),
            Some(Device::Zero | Device::Full) => return Ok(vec![0; room]),
            Some(Device::Random | Device::UnblockingRandom) => {
                return Ok(self.random_bytes(room.min(MAX_RANDOM_BYTES)));
            }
            None => {}
        }
        let bytes = match node {
            _ if self.is_folder(node) => return Err(Errno::EISDIR.into()),
            Node::Own(file) => self.read_own_file(file, start, room)?,
            Node::Real(real) => {
                let entry = self.files.tree.real.entry(real);
                let mut bytes = vec![0; room.min(index(entry.size.saturating_sub(start)))];
                if !bytes.is_empty() {
                    let read = entry.open()?.read_exact_at(&mut bytes, start);
                    read.map_err(|error| real_failure("read a file that has changed", error))?;
                }
                bytes
            }
            Node::Fixed(_) | Node::Process(..) => self.read_text(id, start, room)?,
        };
        if offset.is_none() {
            self.open_file_mut(id).position = start + bytes.len() as u64;
        }
        Ok(bytes)
    }

    fn read_own_file(&mut self, file: FileId, start: u64, room: usize) -> Outcome<Vec<u8>> {
        let bytes = self.files.read(file, start, room)?;
        if bytes.is_empty() {
            return Ok(bytes);
        }
        self.require_disk_for_file(FileOperation::Read, file)?;
        let range = start..start + bytes.len() as u64;
        self.meet_damage(file, range.clone());
        let store = &self.files.store;
        if store.has_damage() && store.inode(file).content.is_unreadable(range) {
            return Err(Errno::EIO.into());
        }
        if self.net.tells_activities() {
            let path = within_home(&store.subject(file)).to_owned();
            let operation = FileActivity::Read { offset: start, bytes: bytes.clone() };
            self.outputs.push(Output::Activity(Activity::File { path, operation }));
        }
        Ok(bytes)
    }

    /// Writes as many of the bytes as the disk takes.
    fn write_own_file(&mut self, file: FileId, start: u64, bytes: &[u8]) -> Outcome {
        let content = &self.files.store.inode(file).content;
        let needs_space = content.needs_space(start..start + bytes.len() as u64);
        let operation = if needs_space { FileOperation::Grow } else { FileOperation::Change };
        let error = self.fault_of_file(operation, file)?;
        if error == Some(DiskError::Io) {
            return Err(Errno::EIO.into());
        }
        self.files.store.is_full = error.is_some();
        let outcome = self.change_files(|files| files.write(file, start, bytes));
        self.files.store.is_full = false;
        outcome
    }

    fn read_text(&mut self, id: ObjectId, start: u64, room: usize) -> Outcome<Vec<u8>> {
        let file = self.open_file_mut(id);
        if start == 0 || file.text.is_empty() {
            self.open_file_mut(id).text = match file.node {
                Node::Fixed(index) => self.read_fixed_file(index).into(),
                Node::Process(process, part) => {
                    self.read_part(process, part).ok_or(Errno::ESRCH)?
                }
                Node::Own(_) | Node::Real(_) => Vec::new(),
            };
        }
        let rest = self.open_file_mut(id).text.get(index(start)..).unwrap_or_default();
        Ok(rest[..room.min(rest.len())].to_vec())
    }

    /// Writes at the offset, or at the position of the object. `flags` are those of `pwritev2`. It may wait for a sync.
    /// `buffers` has the addresses and lengths from which the bytes have come.
    pub(in crate::kernel) fn write_file(
        &mut self,
        call: &mut Call,
        id: ObjectId,
        bytes: &[u8],
        buffers: &[[usize; 2]],
        offset: Option<u64>,
        flags: c_int,
    ) -> Outcome {
        if let Some(outcome) = self.resume_sync(call) {
            return outcome;
        }
        let Some(file) = self.own_regular_file(id) else {
            return match self.node_of(id).and_then(device_of) {
                Some(Device::Full) => Err(Errno::ENOSPC.into()),
                Some(Device::Assertions) => {
                    let thread = call.thread.0;
                    self.outputs.push(Output::Asserted { thread, bytes: bytes.to_vec() });
                    Ok(bytes.len())
                }
                Some(_) => Ok(bytes.len()),
                None => Err(Errno::EBADF.into()),
            };
        };
        if bytes.is_empty() {
            return Ok(0);
        }
        let open_flags = self.description(id).flags;
        let mut start = offset.unwrap_or(self.open_file_mut(id).position);
        // As on Linux, this holds even for a write with an offset.
        if (open_flags & O_APPEND != 0 && flags & RWF_NOAPPEND == 0) || flags & RWF_APPEND != 0 {
            start = self.files.store.inode(file).content.length();
        }
        let fitting = index(MAX_FILE_BYTES.saturating_sub(start)).min(bytes.len());
        if fitting == 0 {
            return Err(Errno::EFBIG.into());
        }
        self.require_alignment(id, start, buffers)?;
        let count = self.write_own_file(file, start, &bytes[..fitting])?;
        if offset.is_none() {
            self.open_file_mut(id).position = start + count as u64;
        }
        // `O_SYNC` includes `O_DSYNC`.
        if open_flags & O_DSYNC != 0 || flags & (RWF_DSYNC | RWF_SYNC) != 0 {
            return self.sync_files(
                call,
                Some(id),
                vec![(file, start..start + count as u64)],
                count,
            );
        }
        self.finish_change(call, count)
    }

    fn resize_file(&mut self, call: &Call, file: FileId, length: u64) -> Outcome {
        if length > MAX_FILE_BYTES {
            return Err(Errno::EFBIG.into());
        }
        self.require_disk_for_file(FileOperation::Change, file)?;
        self.change_files(|files| files.resize(file, length))?;
        self.finish_change(call, 0)
    }
}

/// Returns an argument of the type `off_t` that must not be negative.
fn non_negative(value: i64) -> Outcome<u64> {
    Ok(u64::try_from(value).map_err(|_| Errno::EINVAL)?)
}

/// Like a file system without support for holes, this reports the whole file as data.
pub(in crate::kernel) fn lseek(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let offset = call.long(1);
    let whence = call.int(2);
    let id = kernel.usable_object(call, fd)?;
    if !(SEEK_SET..=SEEK_HOLE).contains(&whence) {
        return Err(Errno::EINVAL.into());
    }
    let node = kernel.node_of(id).ok_or(Errno::ESPIPE)?;
    if device_of(node).is_some() {
        return Ok(0);
    }
    let size = kernel.status(node).size;
    let file = kernel.open_file_mut(id);
    let target = match whence {
        SEEK_DATA | SEEK_HOLE if offset.cast_unsigned() >= size => return Err(Errno::ENXIO.into()),
        SEEK_HOLE => Some(size),
        SEEK_CUR => file.position.checked_add_signed(offset),
        SEEK_END => size.checked_add_signed(offset),
        _ => u64::try_from(offset).ok(),
    };
    file.position =
        target.filter(|position| i64::try_from(*position).is_ok()).ok_or(Errno::EINVAL)?;
    Ok(index(file.position))
}

pub(in crate::kernel) fn truncate(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let path = call.word(0);
    let length = call.long(1);
    if let Some(outcome) = kernel.resume_sync(call) {
        return outcome;
    }
    let length = non_negative(length)?;
    let node = kernel.find(&UserPath::of(call, path)?, 0)?;
    match kernel.type_of(node) {
        S_IFREG => kernel.require_access(node, W_OK)?,
        S_IFDIR => return Err(Errno::EISDIR.into()),
        _ => return Err(Errno::EINVAL.into()),
    }
    let Node::Own(file) = node else { return Err(Errno::EACCES.into()) };
    kernel.resize_file(call, file, length)
}

pub(in crate::kernel) fn ftruncate(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let length = call.long(1);
    if let Some(outcome) = kernel.resume_sync(call) {
        return outcome;
    }
    let length = non_negative(length)?;
    let id = kernel.usable_object(call, fd)?;
    match kernel.own_regular_file(id) {
        Some(file) if kernel.description(id).is_writable() => {
            kernel.resize_file(call, file, length)
        }
        // The SDK of Antithesis for Go writes nothing if this fails.
        _ if kernel.node_of(id).and_then(device_of) == Some(Device::Assertions) => Ok(0),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(in crate::kernel) fn fallocate(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let mode = call.int(1);
    let offset = call.long(2);
    let len = call.long(3);
    let id = kernel.usable_object(call, fd)?;
    let start = non_negative(offset)?;
    let end = start + non_negative(len)?;
    if start == end {
        return Err(Errno::EINVAL.into());
    }
    let keeps_length = mode & FALLOC_FL_KEEP_SIZE != 0;
    let action = mode & !FALLOC_FL_KEEP_SIZE;
    match action {
        0 | FALLOC_FL_ZERO_RANGE => {}
        FALLOC_FL_PUNCH_HOLE if keeps_length => {}
        _ => return Err(Errno::EOPNOTSUPP.into()),
    }
    if !kernel.description(id).is_writable() {
        return Err(Errno::EBADF.into());
    }
    let error = if kernel.type_and_inode(id).0 == S_IFIFO { Errno::ESPIPE } else { Errno::ENODEV };
    let file = kernel.own_regular_file(id).ok_or(error)?;
    if end > MAX_FILE_BYTES {
        return Err(Errno::EFBIG.into());
    }
    let needs_space = action != FALLOC_FL_PUNCH_HOLE
        && kernel.files.store.inode(file).content.needs_space(start..end);
    kernel.require_disk_for_file(
        if needs_space { FileOperation::Grow } else { FileOperation::Change },
        file,
    )?;
    kernel.change_files(|files| {
        if action != FALLOC_FL_PUNCH_HOLE {
            files.store.reserve(file, start..end)?;
        }
        if action != 0 {
            files.zero(file, start..end)?;
        }
        if !keeps_length && end > files.store.inode(file).content.length() {
            files.resize(file, end)?;
        }
        Ok(0)
    })
}

pub(in crate::kernel) fn fadvise64(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let len = call.long(2);
    let advice = call.int(3);
    let id = kernel.usable_object(call, fd)?;
    if kernel.type_and_inode(id).0 == S_IFIFO {
        return Err(Errno::ESPIPE.into());
    }
    non_negative(len)?;
    if (POSIX_FADV_NORMAL..=POSIX_FADV_NOREUSE).contains(&advice) {
        Ok(0)
    } else {
        Err(Errno::EINVAL.into())
    }
}

pub(in crate::kernel) fn readahead(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let id = kernel.usable_object(call, fd)?;
    if !kernel.description(id).is_readable() {
        return Err(Errno::EBADF.into());
    }
    match kernel.node_of(id) {
        Some(node) if kernel.type_of(node) == S_IFREG => Ok(0),
        _ => Err(Errno::EINVAL.into()),
    }
}
