//! Lets Linux start a binary with the loader of a root folder, without `chroot` and so without privileges.
//!
//! Linux gets a copy of the binary in which the segment `PT_INTERP` names an open descriptor. The loader reads its own name from
//! another place, which stays as it is. So the process is the same as in a container.

use nix::sys::memfd::{MFdFlags, memfd_create};
use object::elf::{FileHeader64, PT_INTERP, ProgramHeader64};
use object::read::elf::{FileHeader, ProgramHeader};
use object::{LittleEndian, ReadCache};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::mem::offset_of;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

/// `raw::spawn` opens the loader there.
const LOADER_PATH: &[u8] = b"/proc/self/fd/2\0";
const MEMFD_START: &str = "/memfd:";
const COPY_NAME: &str = "program";

type Segment = ProgramHeader64<LittleEndian>;

/// The copies of real binaries, by their paths. Without this, each start would copy its binary.
static COPIES: Mutex<BTreeMap<PathBuf, KnownCopy>> = Mutex::new(BTreeMap::new());

struct KnownCopy {
    file: Arc<File>,
    inode: u64,
    /// The inode of the original, and the time of its last change.
    version: (u64, i64, i64),
}

/// Returns the path of the loader that a binary names.
pub(crate) fn loader_of(binary: &File) -> Option<Vec<u8>> {
    find_segment(binary).map(|(_, path)| path)
}

/// Returns the offset of the header of `PT_INTERP`, and its path.
fn find_segment(binary: &File) -> Option<(u64, Vec<u8>)> {
    let data = ReadCache::new(binary);
    let header = FileHeader64::<LittleEndian>::parse(&data).ok()?;
    let segments = header.program_headers(LittleEndian, &data).ok()?;
    let index = segments.iter().position(|it| it.p_type(LittleEndian) == PT_INTERP)?;
    let path = segments[index].interpreter(LittleEndian, &data).ok()??;
    Some((header.e_phoff(LittleEndian) + (index * size_of::<Segment>()) as u64, path.to_vec()))
}

/// Returns the copy to execute, open only for reading.
pub(super) fn copy_for_other_loader(binary: &File) -> io::Result<Arc<File>> {
    let path = fs::read_link(path_of(binary))?;
    if let Some(name) = path.to_string_lossy().strip_prefix(MEMFD_START) {
        // The node has written this program itself, and knows it by that name.
        return new_copy(binary, name.trim_end_matches(" (deleted)")).map(Arc::new);
    }
    let metadata = binary.metadata()?;
    let version = (metadata.ino(), metadata.ctime(), metadata.ctime_nsec());
    let mut copies = COPIES.lock().unwrap_or_else(PoisonError::into_inner);
    if copies.get(&path).is_none_or(|known| known.version != version) {
        let file = new_copy(binary, COPY_NAME)?;
        let inode = file.metadata()?.ino();
        copies.insert(path.clone(), KnownCopy { file: Arc::new(file), inode, version });
    }
    Ok(Arc::clone(&copies[&path].file))
}

/// Returns the path of the original, if a mapping with this name and inode is of a copy.
pub(super) fn original_of(name: &str, inode: u64) -> Option<String> {
    name.strip_prefix(MEMFD_START)?.strip_prefix(COPY_NAME)?;
    let copies = COPIES.lock().unwrap_or_else(PoisonError::into_inner);
    let (path, _) = copies.iter().find(|(_, known)| known.inode == inode)?;
    Some(path.to_string_lossy().into_owned())
}

fn new_copy(binary: &File, name: &str) -> io::Result<File> {
    let (header, _) = find_segment(binary).ok_or(io::ErrorKind::InvalidData)?;
    let mut copy = File::from(memfd_create(name, MFdFlags::MFD_CLOEXEC)?);
    let length = io::copy(&mut File::open(path_of(binary))?, &mut copy)?;
    copy.write_all_at(LOADER_PATH, length)?;
    copy.write_all_at(&length.to_le_bytes(), header + offset_of!(Segment, p_offset) as u64)?;
    let size = LOADER_PATH.len() as u64;
    copy.write_all_at(&size.to_le_bytes(), header + offset_of!(Segment, p_filesz) as u64)?;
    File::open(path_of(&copy))
}

fn path_of(file: &File) -> String {
    format!("/proc/self/fd/{}", file.as_raw_fd())
}
