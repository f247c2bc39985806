//! Random operations on open files.

use super::{Handle, Random, SPAN_BYTES, describe_status};
use crate::files::{checksum, status_of, vectors};
use libc::*;

/// The place and the bytes of an operation.
struct Part {
    offset: usize,
    bytes: Vec<u8>,
}

impl Part {
    fn new(random: &mut Random) -> Self {
        let offset = near_boundary(random, SPAN_BYTES);
        let first = random.below(251);
        let length = near_boundary(random, 1_500);
        let bytes = (first..first + length).map(|number| u8::try_from(number % 251).unwrap());
        Self { offset, bytes: bytes.collect() }
    }
}

/// Returns a number that is often at or just after the start of a sector.
fn near_boundary(random: &mut Random, bound: usize) -> usize {
    let number = random.below(bound);
    if random.below(3) == 0 { number - number % 512 + random.below(2) } else { number }
}

/// Describes the operation, and the file afterwards. `other` is the source of copies.
pub(super) fn operate(random: &mut Random, handle: &mut Handle, other: Handle) -> String {
    let file = handle.descriptor;
    let part = Part::new(random);
    let place = format!("{file}, {} bytes at {}", part.bytes.len(), part.offset);
    let outcome = match random.below(16) {
        0..4 => write(random, file, part),
        4..6 => read(random, file, part),
        6 => attempt!(SYS_ftruncate, file, part.offset),
        7 | 8 => allocate(random, file, &part),
        // The positions in a folder depend on the file system.
        9 if handle.is_regular() => {
            let distance = part.offset as i64 - 4_000;
            let whence = random.choose(&[SEEK_SET, SEEK_CUR, SEEK_END]);
            attempt!(SYS_lseek, file, distance, whence)
        }
        10 | 11 => copy(random, other, *handle, &part),
        12 => sync(random, *handle, &part),
        _ => use_mapping(random, handle, &part),
    };
    format!("{place}: {outcome}; {}", describe_file(*handle))
}

fn write(random: &mut Random, file: i64, Part { offset, mut bytes }: Part) -> String {
    let length = bytes.len();
    let halves = vectors(&mut bytes);
    let flags = random.choose(&[0, 0, RWF_APPEND, RWF_DSYNC]);
    match random.below(6) {
        0 => format!("write = {}", call!(SYS_write, file, &*bytes, length)),
        1 => format!("writev = {}", call!(SYS_writev, file, &halves, 2)),
        2 => format!("pwritev = {}", call!(SYS_pwritev, file, &halves, 2, offset)),
        3 => {
            let at = random.choose(&[offset as i64, -1]);
            let result = call!(SYS_pwritev2, file, &halves, 2, at, 0, flags);
            format!("pwritev2({at}, {flags}) = {result}")
        }
        _ => format!("pwrite = {}", call!(SYS_pwrite64, file, &*bytes, length, offset)),
    }
}

fn read(random: &mut Random, file: i64, Part { offset, mut bytes }: Part) -> String {
    let length = bytes.len();
    let outcome = match random.below(4) {
        0 => format!("read = {}", call!(SYS_read, file, &mut *bytes, length)),
        1 => format!("readv = {}", call!(SYS_readv, file, &vectors(&mut bytes), 2)),
        2 => format!("preadv = {}", call!(SYS_preadv, file, &vectors(&mut bytes), 2, offset)),
        _ => format!("pread = {}", call!(SYS_pread64, file, &mut *bytes, length, offset)),
    };
    format!("{outcome} with the sum {}", checksum(&bytes))
}

fn allocate(random: &mut Random, file: i64, part: &Part) -> String {
    let punch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    let keeping = random.choose(&[0, FALLOC_FL_KEEP_SIZE]);
    let mode = random.choose(&[keeping, keeping | FALLOC_FL_ZERO_RANGE, punch]);
    let with_mode = |mode: c_int| call!(SYS_fallocate, file, mode, part.offset, part.bytes.len());
    let mut result = with_mode(mode);
    // `tmpfs` cannot zero a range, but these two calls have the same effect.
    if result == -i64::from(EOPNOTSUPP) && mode & FALLOC_FL_ZERO_RANGE != 0 {
        result = with_mode(punch).min(with_mode(keeping));
    }
    format!("fallocate({mode}) = {result}")
}

fn copy(random: &mut Random, source: Handle, target: Handle, part: &Part) -> String {
    let input = source.descriptor;
    let output = target.descriptor;
    let length = part.bytes.len();
    let mut offsets = [near_boundary(random, SPAN_BYTES / 2), part.offset];
    // Without an address, the position of the file counts.
    let [from, to] = offsets.each_mut().map(|offset| {
        let address = std::ptr::from_mut(offset).expose_provenance();
        random.choose(&[address, 0])
    });
    // Within one file, `sendfile` may read its own writes.
    let may_send = source.is_regular() && status_of(input).st_ino != status_of(output).st_ino;
    let outcome = if may_send && random.below(2) == 0 {
        format!("sendfile = {}", call!(SYS_sendfile, output, input, from, length))
    } else {
        let result = call!(SYS_copy_file_range, input, from, output, to, length, 0);
        format!("copy_file_range = {result}")
    };
    format!("{outcome} from {input}, offsets {offsets:?}, {}", describe_file(source))
}

fn sync(random: &mut Random, handle: Handle, part: &Part) -> String {
    let file = handle.descriptor;
    match (random.below(4), handle.mapping) {
        (0, _) => attempt!(SYS_fsync, file),
        (1, _) => attempt!(SYS_fdatasync, file),
        (_, None) => {
            attempt!(
                SYS_sync_file_range,
                file,
                part.offset,
                part.bytes.len(),
                SYNC_FILE_RANGE_WRITE
            )
        }
        (_, Some(address)) => {
            let page = address + part.offset - part.offset % 4096;
            let flags = random.choose(&[MS_SYNC, MS_ASYNC]);
            format!("msync({flags}) = {}", call!(SYS_msync, page, 4096, flags))
        }
    }
}

/// Maps the file, or reads and changes the part of its mapping that lies within the file.
fn use_mapping(random: &mut Random, handle: &mut Handle, part: &Part) -> String {
    let file = handle.descriptor;
    let Some(address) = handle.mapping else {
        let result = call!(SYS_mmap, 0, SPAN_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        handle.mapping = usize::try_from(result).ok();
        return format!("mmap = {}", result.min(0));
    };
    if random.below(10) == 0 {
        handle.mapping = None;
        return format!("munmap = {}", call!(SYS_munmap, address, SPAN_BYTES));
    }
    let length = usize::try_from(status_of(file).st_size).unwrap().min(SPAN_BYTES);
    let start = std::ptr::with_exposed_provenance_mut::<u8>(address);
    let mapped = unsafe { std::slice::from_raw_parts_mut(start, length) };
    let before = checksum(mapped);
    for (old, new) in mapped.iter_mut().skip(part.offset).zip(&part.bytes) {
        *old = *new;
    }
    format!("changes a mapping with the sum {before}")
}

fn describe_file(handle: Handle) -> String {
    if !handle.is_regular() {
        return "no regular file".to_owned();
    }
    let file = handle.descriptor;
    let status = status_of(file);
    let position = call!(SYS_lseek, file, 0, SEEK_CUR);
    let mut bytes = vec![0_u8; usize::try_from(status.st_size).unwrap()];
    let count = call!(SYS_pread64, file, &mut *bytes, bytes.len(), 0);
    let sum = checksum(&bytes);
    format!("{}, position {position}, {count} read with the sum {sum}", describe_status(&status))
}
