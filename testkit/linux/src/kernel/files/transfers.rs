//! Reads and writes the content of files, and changes their length.

use super::fixed::{Device, FIXED_FILES, Source};
use super::paths::UserPath;
use super::syncs::{SyncKind, SyncWait};
use super::tree::Node;
use super::{real_failure, within_home};
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::io::ObjectId;
use crate::kernel::tasks::Tid;
use crate::kernel::{Kernel, Output};
use interregnum_core::{Activity, DiskError, FileActivity, FileOperation, Span};
use interregnum_sim::files::{FileId, MAX_FILE_BYTES, SECTOR_BYTES, index};
use libc::*;
use nix::errno::Errno;
use std::os::unix::fs::FileExt;
use syscalls::Sysno;

/// Linux also returns fewer random bytes than a large read asks for, if a signal arrives.
const MAX_RANDOM_BYTES: usize = 1 << 20;
/// The time between two parts of a large write.
const PART_TIME: Span = Span::micros(100);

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
                    self.note_loading();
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
        self.tell_watchers(file, IN_ACCESS);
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
        call.deadline = None;
        let wait = self.begin_write(call, id, bytes, buffers, offset, flags)?;
        // Others could not tell that the write is unfinished while its first part waits, so the next part waits instead.
        let has_next_part = buffers.iter().map(|[_, length]| length).sum::<usize>() > bytes.len();
        if call.moved_bytes == 0 && has_next_part && self.sync_after_write(id, flags).is_none() {
            return self.result_of_wait(wait);
        }
        self.wait_for_disk(call, wait)
    }

    /// Waits while another thread is within a write to this file. As on ext4, changes of one file do not overlap in time.
    pub(in crate::kernel) fn await_writer(&self, file: FileId) -> Outcome<()> {
        match self.files.writers.get(&file) {
            Some(writer) if self.is_within_write(*writer) => {
                Err(Stop::Wait(vec![Channel::Holder(*writer)], OnSignal::Continues))
            }
            _ => Ok(()),
        }
    }

    /// Lets other threads run between two parts of a write. They can read the file, and can kill the writer.
    pub(in crate::kernel) fn pause_write(&mut self, call: &mut Call, id: ObjectId) -> Stop {
        if let Some(file) = self.own_regular_file(id) {
            let mut writers = std::mem::take(&mut self.files.writers);
            writers.retain(|_, writer| self.is_within_write(*writer));
            writers.insert(file, call.thread);
            self.files.writers = writers;
        }
        call.deadline = Some(self.now().after(PART_TIME));
        Stop::Wait(Vec::new(), OnSignal::Continues)
    }

    /// Returns true if a thread waits between two parts of a write. The thread whose call is being handled does not wait.
    pub(in crate::kernel) fn is_within_write(&self, id: Tid) -> bool {
        let call = self.threads.get(&id).and_then(|thread| thread.call.as_ref());
        call.is_some_and(|call| call.moved_bytes > 0) && self.holds_file(id)
    }

    /// Returns the sync that must follow a write with these flags of `pwritev2`.
    pub(in crate::kernel) fn sync_after_write(
        &self,
        id: ObjectId,
        flags: c_int,
    ) -> Option<SyncKind> {
        let open_flags = self.description(id).flags;
        if open_flags & O_SYNC == O_SYNC || flags & RWF_SYNC != 0 {
            Some(SyncKind::Whole)
        } else if open_flags & O_DSYNC != 0 || flags & RWF_DSYNC != 0 {
            Some(SyncKind::DataOnly)
        } else {
            None
        }
    }

    /// Like [`Self::write_file`], but returns the wait for the disk to the caller.
    pub(in crate::kernel) fn begin_write(
        &mut self,
        call: &Call,
        id: ObjectId,
        bytes: &[u8],
        buffers: &[[usize; 2]],
        offset: Option<u64>,
        flags: c_int,
    ) -> Outcome<SyncWait> {
        let Some(file) = self.own_regular_file(id) else {
            return self.write_special_file(call, id, bytes).map(SyncWait::over);
        };
        if bytes.is_empty() {
            return Ok(SyncWait::over(0));
        }
        self.await_writer(file)?;
        let open_flags = self.description(id).flags;
        let mut start = offset.unwrap_or(self.open_file_mut(id).position);
        // As on Linux, this holds even for a write with an offset.
        if (open_flags & O_APPEND != 0 && flags & RWF_NOAPPEND == 0) || flags & RWF_APPEND != 0 {
            start = self.files.store.inode(file).content.length();
        }
        let max_length = self.process(call.process).max_file_bytes().min(MAX_FILE_BYTES);
        // A write that reaches the limit in a later part is short, and raises no signal.
        if start >= max_length && call.moved_bytes > 0 && call.number != Sysno::io_submit {
            return Ok(SyncWait::over(0));
        }
        self.require_allowed_length(call, start.saturating_add(1))?;
        let fitting = index(max_length - start).min(bytes.len());
        self.require_alignment(id, start, buffers)?;
        let count = self.write_own_file(file, start, &bytes[..fitting])?;
        self.tell_watchers(file, IN_MODIFY);
        let end = start + count as u64;
        if offset.is_none() {
            self.open_file_mut(id).position = end;
        }
        Ok(match self.sync_after_write(id, flags) {
            Some(kind) => self.begin_syncs(Some(id), vec![(file, start..end)], kind, count),
            None if open_flags & O_DIRECT != 0 => self.wait_for_transfer(id, count),
            None => self.wait_for_write_back(count),
        })
    }

    fn write_special_file(&mut self, call: &Call, id: ObjectId, bytes: &[u8]) -> Outcome {
        let node = self.node_of(id).ok_or(Errno::EBADF)?;
        if let Node::Process(process, part) = node {
            return self.write_part(process, part, bytes);
        }
        match device_of(node).ok_or(Errno::EBADF)? {
            Device::Full => return Err(Errno::ENOSPC.into()),
            Device::Assertions => {
                let thread = call.thread.0;
                self.outputs.push(Output::Asserted { thread, bytes: bytes.to_vec() });
            }
            _ => {}
        }
        Ok(bytes.len())
    }

    /// Fails if a file of this length would be above `RLIMIT_FSIZE`, or above the limit of the file system.
    fn require_allowed_length(&mut self, call: &Call, length: u64) -> Outcome<()> {
        if length > self.process(call.process).max_file_bytes() {
            self.raise(call, SIGXFSZ);
        } else if length <= MAX_FILE_BYTES {
            return Ok(());
        }
        Err(Errno::EFBIG.into())
    }

    fn resize_file(&mut self, call: &Call, file: FileId, length: u64) -> Outcome {
        self.await_writer(file)?;
        if length > self.files.store.inode(file).content.length() {
            self.require_allowed_length(call, length)?;
        }
        self.require_disk_for_file(FileOperation::Change, file)?;
        self.change_files(|files| files.resize(file, length))?;
        self.tell_watchers(file, IN_MODIFY);
        self.wait_for_disk(call, self.wait_for_write_back(0))
    }

    /// Answers `SEEK_DATA` or `SEEK_HOLE` for an offset before the end. Only own files have holes.
    fn seek_data_or_hole(&mut self, node: Node, offset: u64, whence: c_int) -> Outcome<u64> {
        let Node::Own(file) = node else {
            return Ok(if whence == SEEK_DATA { offset } else { self.status(node).size });
        };
        self.change_files(|files| files.absorb(file, offset..MAX_FILE_BYTES))?;
        let content = &self.files.store.inode(file).content;
        if whence == SEEK_HOLE {
            return Ok(content.next_hole(offset));
        }
        Ok(content.next_data(offset).ok_or(Errno::ENXIO)?)
    }
}

/// Returns an argument of the type `off_t` that must not be negative.
fn non_negative(value: i64) -> Outcome<u64> {
    Ok(u64::try_from(value).map_err(|_| Errno::EINVAL)?)
}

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
    let target = match whence {
        SEEK_DATA | SEEK_HOLE if offset.cast_unsigned() >= size => return Err(Errno::ENXIO.into()),
        SEEK_DATA | SEEK_HOLE => {
            Some(kernel.seek_data_or_hole(node, offset.cast_unsigned(), whence)?)
        }
        SEEK_CUR => kernel.open_file_mut(id).position.checked_add_signed(offset),
        SEEK_END => size.checked_add_signed(offset),
        _ => u64::try_from(offset).ok(),
    };
    let file = kernel.open_file_mut(id);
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
    let Node::Own(file) = kernel.make_changeable(node)? else {
        return Err(Errno::EACCES.into());
    };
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
    kernel.await_writer(file)?;
    if end > kernel.files.store.inode(file).content.length() {
        kernel.require_allowed_length(call, end)?;
    }
    let needs_space = action != FALLOC_FL_PUNCH_HOLE
        && kernel.files.store.inode(file).content.needs_space(start..end);
    kernel.require_disk_for_file(
        if needs_space { FileOperation::Grow } else { FileOperation::Change },
        file,
    )?;
    kernel.tell_watchers(file, IN_MODIFY);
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
