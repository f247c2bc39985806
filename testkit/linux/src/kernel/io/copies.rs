//! The calls that copy from one descriptor to another.

use super::readiness::partial_result;
use super::transfers::{CHUNK_BYTES, Envelope, MAX_FILE_BYTES};
use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome, Stop};
use libc::*;
use nix::errno::Errno;

/// A file and a place in it.
struct Cursor {
    id: ObjectId,
    /// The address of the program's offset, or 0 if the position of the file counts.
    address: usize,
    offset: u64,
}

impl Cursor {
    fn new(kernel: &mut Kernel, call: &Call, id: ObjectId, address: usize) -> Outcome<Self> {
        let mut offset = *position_of(kernel, id)?;
        if address != 0 {
            offset = u64::try_from(call.memory.read::<i64>(address)?).map_err(|_| Errno::EINVAL)?;
        }
        Ok(Self { id, address, offset })
    }

    fn advance(&mut self, kernel: &mut Kernel, call: &Call, count: usize) -> Outcome<()> {
        self.offset += count as u64;
        if self.address == 0 {
            *position_of(kernel, self.id)? = self.offset;
        }
        Ok(call.memory.write_optional(self.address, &self.offset)?)
    }
}

pub(super) fn position_of(kernel: &mut Kernel, id: ObjectId) -> Outcome<&mut u64> {
    match kernel.object_mut(id) {
        Object::File(file) => Ok(&mut file.position),
        _ => Err(Errno::EINVAL.into()),
    }
}

fn require_access(kernel: &Kernel, input: ObjectId, output: ObjectId) -> Outcome<()> {
    if kernel.description(input).is_readable() && kernel.description(output).is_writable() {
        return Ok(());
    }
    Err(Errno::EBADF.into())
}

pub(in crate::kernel) fn sendfile(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let out_fd = call.int(0);
    let in_fd = call.int(1);
    let offset = call.word(2);
    let count = call.word(3);
    let output = kernel.object_of_call(call, out_fd)?;
    let input = kernel.object_id(call.process, in_fd)?;
    require_access(kernel, input, output)?;
    let mut source = Cursor::new(kernel, call, input, offset)?;
    if kernel.description(output).flags & O_APPEND != 0 {
        return Err(Errno::EINVAL.into());
    }
    if let Object::File(_) = kernel.object(output) {
        let mut target = Cursor::new(kernel, call, output, 0)?;
        return copy_between_files(kernel, call, &mut source, &mut target, count);
    }
    let length = count.min(MAX_FILE_BYTES);
    while call.moved_bytes < length && !kernel.keeps_error_for_next_call(call, output) {
        let room = CHUNK_BYTES.min(length - call.moved_bytes);
        let bytes = match kernel.read_file(input, room, Some(source.offset)) {
            Ok(bytes) if bytes.is_empty() => break,
            Ok(bytes) => bytes,
            Err(error) => return partial_result(call, error),
        };
        let sent = match kernel.offer(call, output, &bytes, &Envelope::default()) {
            Ok(sent) => sent,
            Err(Stop::Code(Errno::EAGAIN)) => {
                return kernel.wait_for_object(call, output, 0, SO_SNDTIMEO);
            }
            Err(error) => return partial_result(call, error),
        };
        source.advance(kernel, call, sent)?;
        call.moved_bytes += sent;
    }
    Ok(call.moved_bytes)
}

pub(in crate::kernel) fn copy_file_range(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd_in = call.int(0);
    let off_in = call.word(1);
    let fd_out = call.int(2);
    let off_out = call.word(3);
    let len = call.word(4);
    let flags = call.int(5);
    let input = kernel.object_id(call.process, fd_in)?;
    let output = kernel.object_id(call.process, fd_out)?;
    if (kernel.description(input).flags | kernel.description(output).flags) & O_PATH != 0 {
        return Err(Errno::EBADF.into());
    }
    if flags != 0 {
        return Err(Errno::EINVAL.into());
    }
    let input_file = kernel.regular_file(input)?;
    let output_file = kernel.regular_file(output)?;
    let mut source = Cursor::new(kernel, call, input, off_in)?;
    let mut target = Cursor::new(kernel, call, output, off_out)?;
    require_access(kernel, input, output)?;
    if kernel.description(output).flags & O_APPEND != 0 {
        return Err(Errno::EBADF.into());
    }
    let count = input_file.length.saturating_sub(source.offset).min(len as u64);
    let overlaps =
        input_file.is_same_as(output_file) && source.offset.abs_diff(target.offset) < count;
    // An attempt after a sync finds the file longer by the copy.
    if overlaps && !call.has_waited {
        return Err(Errno::EINVAL.into());
    }
    copy_between_files(kernel, call, &mut source, &mut target, len)
}

/// Moves the cursors only when the write is complete, so that an attempt after a sync has the same arguments.
fn copy_between_files(
    kernel: &mut Kernel,
    call: &mut Call,
    source: &mut Cursor,
    target: &mut Cursor,
    length: usize,
) -> Outcome {
    let bytes = kernel.read_file(source.id, length.min(MAX_FILE_BYTES), Some(source.offset))?;
    // The buffer of the kernel is aligned, and the end of the source need not be.
    let buffers = [[0, bytes.len()]];
    if bytes.len() == length {
        kernel.require_aligned_read(source.id, Some(source.offset), &buffers)?;
    }
    let count = kernel.write_file(call, target.id, &bytes, &buffers, Some(target.offset), 0)?;
    source.advance(kernel, call, count)?;
    target.advance(kernel, call, count)?;
    Ok(count)
}
