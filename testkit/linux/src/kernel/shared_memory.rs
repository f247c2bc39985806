//! The shared memory of System V, which PostgreSQL needs. A crash removes it, as the restart of a container does.

use super::call::{Call, Outcome, Stop};
use super::{Kernel, MEMORY_BYTES, USER};
use libc::*;
use litemap::LiteMap;
use nix::errno::Errno;
use nix::sys::memfd::{MFdFlags, memfd_create};
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::mem::offset_of;
use std::os::unix::fs::MetadataExt;
use syscalls::Sysno;

/// Each takes a real descriptor of the test's process.
const MAX_SEGMENTS: usize = 32;
const FILE_NAME: &str = "SYSV";

#[derive(Default)]
pub(super) struct Segments {
    by_id: LiteMap<c_int, Segment>,
    latest_id: c_int,
}

struct Segment {
    key: c_int,
    bytes: usize,
    file: File,
    /// The real device and inode, by which its mappings are found.
    identity: (u64, u64),
    /// True after `IPC_RMID`. Processes can still attach it until its last mapping is gone.
    is_removed: bool,
}

impl Segment {
    fn new(key: c_int, bytes: usize) -> io::Result<Self> {
        let file = File::from(memfd_create(FILE_NAME, MFdFlags::MFD_CLOEXEC)?);
        file.set_len(bytes as u64)?;
        let metadata = file.metadata()?;
        Ok(Self { key, bytes, file, identity: (metadata.dev(), metadata.ino()), is_removed: false })
    }
}

pub(super) fn shmget(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let key = call.int(0);
    let size = call.word(1);
    let shmflg = call.int(2);
    kernel.drop_removed_segments();
    let segments = &mut kernel.segments;
    if key != IPC_PRIVATE {
        match segments.by_id.iter().find(|(_, segment)| segment.key == key) {
            Some(_) if shmflg & IPC_CREAT != 0 && shmflg & IPC_EXCL != 0 => {
                return Err(Errno::EEXIST.into());
            }
            Some((_, segment)) if size > segment.bytes => return Err(Errno::EINVAL.into()),
            Some((id, _)) => return Ok(id.unsigned_abs() as usize),
            None if shmflg & IPC_CREAT == 0 => return Err(Errno::ENOENT.into()),
            None => {}
        }
    }
    if size == 0 || size as u64 > MEMORY_BYTES {
        return Err(Errno::EINVAL.into());
    }
    // The mappings of a removed segment stay when it is forgotten.
    if segments.by_id.len() >= MAX_SEGMENTS {
        segments.by_id.retain(|_, segment| !segment.is_removed);
    }
    if segments.by_id.len() >= MAX_SEGMENTS {
        return Err(Errno::ENOSPC.into());
    }
    let refusal = |error| {
        Stop::Unsupported(format!("needs shared memory, which this computer refuses: {error}"))
    };
    segments.latest_id += 1;
    segments.by_id.insert(segments.latest_id, Segment::new(key, size).map_err(refusal)?);
    Ok(segments.latest_id.unsigned_abs() as usize)
}

pub(super) fn shmat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let shmid = call.int(0);
    let shmaddr = call.word(1);
    let shmflg = call.int(2);
    kernel.drop_removed_segments();
    kernel.forget_shared_mappings(call.process);
    let segment = kernel.segments.by_id.get(&shmid).ok_or(Errno::EINVAL)?;
    let is_writable = shmflg & SHM_RDONLY == 0;
    let access = if is_writable { PROT_READ | PROT_WRITE } else { PROT_READ };
    let sharing = if shmaddr == 0 { MAP_SHARED } else { MAP_SHARED | MAP_FIXED_NOREPLACE };
    let [access, sharing] = [access, sharing].map(|flags| flags.unsigned_abs() as usize);
    let tracee = &mut kernel.threads.get_mut(&call.thread).expect("the thread exists").tracee;
    let mapped = tracee.map_file(
        [shmaddr, segment.bytes, access, sharing, 0, 0],
        &segment.file,
        is_writable,
    )?;
    Ok(mapped.map_err(|_| Errno::EINVAL)?)
}

pub(super) fn shmdt(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let shmaddr = call.word(0);
    let name = format!("/memfd:{FILE_NAME} ");
    let mut mappings = kernel.mappings(call.process).into_iter();
    let mapping = mappings
        .find(|it| it.addresses.start == shmaddr && it.name.starts_with(&name))
        .ok_or(Errno::EINVAL)?;
    Ok(kernel
        .thread_mut(call.thread)
        .tracee
        .inject(Sysno::munmap, &[shmaddr, mapping.addresses.len()])??)
}

pub(super) fn shmctl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let shmid = call.int(0);
    let cmd = call.int(1);
    let buf = call.word(2);
    kernel.drop_removed_segments();
    let segment = kernel.segments.by_id.get(&shmid).ok_or(Errno::EINVAL)?;
    match cmd {
        IPC_STAT => {
            let attachments = kernel.count_attachments(segment);
            let mut status = [0; size_of::<shmid_ds>()];
            let mut put = |offset: usize, bytes: &[u8]| {
                status[offset..offset + bytes.len()].copy_from_slice(bytes)
            };
            // These are the key, the owner, the creator and the mode.
            put(
                0,
                bytemuck::bytes_of(&[segment.key.cast_unsigned(), USER, USER, USER, USER, 0o600]),
            );
            put(offset_of!(shmid_ds, shm_segsz), &segment.bytes.to_ne_bytes());
            put(offset_of!(shmid_ds, shm_nattch), &attachments.to_ne_bytes());
            call.memory.write_bytes(buf, &status)?;
        }
        IPC_RMID => {
            let segment = kernel.segments.by_id.get_mut(&shmid).ok_or(Errno::EINVAL)?;
            segment.key = IPC_PRIVATE;
            segment.is_removed = true;
        }
        IPC_SET | SHM_LOCK | SHM_UNLOCK => {}
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}

impl Kernel {
    fn count_attachments(&self, segment: &Segment) -> usize {
        let mappings = self.processes.keys().flat_map(|process| self.mappings(*process));
        mappings.filter(|mapping| mapping.file == segment.identity).count()
    }

    fn drop_removed_segments(&mut self) {
        if self.segments.by_id.values().any(|segment| segment.is_removed) {
            let mappings = self.processes.keys().flat_map(|process| self.mappings(*process));
            let mapped = BTreeSet::from_iter(mappings.map(|mapping| mapping.file));
            self.segments.by_id.retain(|_, it| !it.is_removed || mapped.contains(&it.identity));
        }
    }
}
