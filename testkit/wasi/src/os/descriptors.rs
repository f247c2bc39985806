//! Standard streams, and open files and folders.

use super::files::MAX_DATA_BYTES;
use super::memory::index;
use super::{Errno, Files, Interrupt, Memory, Os, Outcome};
use interregnum_sim::files::{FileId, Kind};
use std::collections::BTreeMap;

const MAX_DESCRIPTORS: u64 = 1_024;
const MAX_PATH_BYTES: usize = 1_024;
/// The folder that a module finds open.
const ROOT_DESCRIPTOR: u64 = 3;

// The flags of descriptors, the ways to open, and the rights.
const APPEND: u64 = 1;
const NONBLOCKING: u64 = 4;
const SYNC_WRITES: u64 = 2 | 16;
const CREATE: u64 = 1;
const ONLY_FOLDER: u64 = 2;
const EXCLUSIVE: u64 = 4;
const TRUNCATE: u64 = 8;
const ALL_RIGHTS: u64 = (1 << 30) - 1;
const MAY_READ: u64 = 1 << 1;
const MAY_WRITE: u64 = 1 << 6;
const MAY_SEEK: u64 = 1 << 2 | 1 << 5;

// The types of files.
const TERMINAL: u64 = 2;
const FOLDER: u64 = 3;
const FILE: u64 = 4;

#[derive(Clone)]
enum Target {
    Stdin,
    Output {
        is_error: bool,
    },
    /// The path is the one under which it was opened.
    Folder(FileId, String),
    File(FileId),
}

struct Descriptor {
    target: Target,
    flags: u64,
    rights: u64,
    position: u64,
    /// The `dirent`s of a folder when its listing began. Otherwise a deletion would make the listing skip a file.
    listing: Vec<Vec<u8>>,
}

pub(super) struct Descriptors(BTreeMap<u64, Descriptor>);

impl Descriptors {
    /// The streams are terminals that cannot seek. Otherwise C would keep its output in a buffer.
    pub(super) fn new(files: &mut Files) -> Self {
        let stream = |target| Descriptor {
            target,
            flags: 0,
            rights: ALL_RIGHTS & !MAY_SEEK,
            position: 0,
            listing: Vec::new(),
        };
        let streams =
            [Target::Stdin, Target::Output { is_error: false }, Target::Output { is_error: true }];
        files.store.open(FileId::ROOT);
        let root = Descriptor {
            rights: ALL_RIGHTS,
            ..stream(Target::Folder(FileId::ROOT, String::new()))
        };
        Self((0..).zip(streams.map(stream).into_iter().chain([root])).collect())
    }

    fn get(&self, fd: u64) -> Result<&Descriptor, Errno> {
        self.0.get(&fd).ok_or(Errno::BadDescriptor)
    }

    fn get_mut(&mut self, fd: u64) -> Result<&mut Descriptor, Errno> {
        self.0.get_mut(&fd).ok_or(Errno::BadDescriptor)
    }
}

impl Descriptor {
    const fn file(&self) -> Result<FileId, Errno> {
        match self.target {
            Target::File(file) => Ok(file),
            Target::Folder(..) => Err(Errno::IsFolder),
            Target::Stdin | Target::Output { .. } => Err(Errno::NoSeek),
        }
    }

    fn file_for(&self, right: u64) -> Result<FileId, Errno> {
        let file = self.file()?;
        if self.rights & right == 0 { Err(Errno::BadDescriptor) } else { Ok(file) }
    }
}

impl Os {
    pub(super) fn require_root(&self, fd: u64) -> Outcome {
        if fd != ROOT_DESCRIPTOR || self.descriptors.get(fd).is_err() {
            return Err(Errno::BadDescriptor.into());
        }
        Ok(())
    }

    /// Returns the path from the root, such as `/data/log`. That of the root is empty.
    pub(super) fn resolve(&self, fd: u64, relative: &str) -> Outcome<String> {
        let Target::Folder(_, mut path) = self.descriptors.get(fd)?.target.clone() else {
            return Err(Errno::NotFolder.into());
        };
        for part in relative.split('/').filter(|part| !["", "."].contains(part)) {
            self.files.find_folder(&path)?;
            if path.len() + part.len() > MAX_PATH_BYTES || relative.len() > MAX_PATH_BYTES {
                return Err(Errno::NameTooLong.into());
            }
            match part {
                ".." => path.truncate(path.rfind('/').ok_or(Errno::OutsideRoot)?),
                _ => path = format!("{path}/{part}"),
            }
        }
        Ok(path)
    }

    pub(super) fn open(&mut self, path: String, how: u64, rights: u64, flags: u64) -> Outcome<u64> {
        let fd = (0..MAX_DESCRIPTORS)
            .find(|fd| !self.descriptors.0.contains_key(fd))
            .ok_or(Errno::TooManyOpen)?;
        let target = match self.files.find(&path) {
            Ok(_) if how & (CREATE | EXCLUSIVE) == CREATE | EXCLUSIVE => {
                return Err(Errno::Exists.into());
            }
            Ok(file) if self.files.is_folder(file) => {
                if how & ONLY_FOLDER == 0 && rights & MAY_WRITE != 0 {
                    return Err(Errno::IsFolder.into());
                }
                self.files.store.open(file);
                Target::Folder(file, path)
            }
            Ok(_) if how & ONLY_FOLDER != 0 => return Err(Errno::NotFolder.into()),
            Ok(file) => Target::File(file),
            Err(errno) if how & CREATE == 0 => return Err(errno.into()),
            Err(_) => Target::File(self.files.create(&path, Kind::Regular)?),
        };
        if let Target::File(file) = target {
            if how & TRUNCATE != 0 {
                self.files.resize(file, 0)?;
            }
            self.files.store.open(file);
        }
        self.descriptors
            .0
            .insert(fd, Descriptor { target, flags, rights, position: 0, listing: Vec::new() });
        Ok(fd)
    }

    pub(super) fn close(&mut self, fd: u64) -> Outcome {
        let closed = self.descriptors.0.remove(&fd).ok_or(Errno::BadDescriptor)?;
        if let Target::File(file) | Target::Folder(file, _) = closed.target {
            self.files.store.close(file);
        }
        Ok(())
    }

    pub(super) fn set_flags(&mut self, fd: u64, flags: u64) -> Outcome {
        self.descriptors.get_mut(fd)?.flags = flags;
        Ok(())
    }

    /// Returns an `fdstat`.
    pub(super) fn describe(&self, fd: u64) -> Outcome<[u64; 3]> {
        let [_, _, kind, ..] = self.stat(fd, None)?;
        let descriptor = self.descriptors.get(fd)?;
        Ok([kind | (descriptor.flags & 0xffff) << 16, descriptor.rights, ALL_RIGHTS])
    }

    /// Returns the `filestat` of a descriptor, or of a path below it. All times are zero.
    pub(super) fn stat(&self, fd: u64, relative: Option<&str>) -> Outcome<[u64; 8]> {
        let file = match (relative, &self.descriptors.get(fd)?.target) {
            (None, Target::File(file)) => *file,
            (None, Target::Stdin | Target::Output { .. }) => {
                return Ok([0, 0, TERMINAL, 1, 0, 0, 0, 0]);
            }
            _ => self.files.find(&self.resolve(fd, relative.unwrap_or(""))?)?,
        };
        Ok([1, file.0, self.type_of(file), 1, self.files.content(file).length(), 0, 0, 0])
    }

    fn type_of(&self, file: FileId) -> u64 {
        if self.files.is_folder(file) { FOLDER } else { FILE }
    }

    /// Returns the `dirent`s of a folder, without the first `skipped`.
    pub(super) fn list(&mut self, fd: u64, skipped: u64) -> Outcome<Vec<u8>> {
        let path = self.resolve(fd, "")?;
        if skipped == 0 {
            let mut listing = Vec::new();
            // A folder that has been removed is empty.
            if let Ok(folder) = self.files.find(&path) {
                for (next, (name, file)) in (1..).zip(&self.files.store.inode(folder).entries) {
                    let head = [next, file.0, name.len() as u64 | self.type_of(*file) << 32];
                    listing.push([head.map(u64::to_le_bytes).as_flattened(), name].concat());
                }
            }
            self.descriptors.get_mut(fd)?.listing = listing;
        }
        Ok(self.descriptors.get(fd)?.listing.get(index(skipped)..).unwrap_or_default().concat())
    }

    pub(super) fn seek(&mut self, fd: u64, by: i64, whence: u64) -> Outcome<u64> {
        let descriptor = self.descriptors.get_mut(fd)?;
        let length = match descriptor.file() {
            // Go rewinds a folder before it lists it again.
            Err(Errno::IsFolder) => 0,
            file => self.files.content(file?).length(),
        };
        let from = *[0, descriptor.position, length].get(index(whence)).ok_or(Errno::Invalid)?;
        descriptor.position = from.checked_add_signed(by).ok_or(Errno::Invalid)?;
        Ok(descriptor.position)
    }

    pub(super) fn resize(&mut self, fd: u64, new_length: impl Fn(u64) -> u64) -> Outcome {
        let file = self.descriptors.get(fd)?.file_for(MAY_WRITE)?;
        Ok(self.files.resize(file, new_length(self.files.content(file).length()))?)
    }

    pub(super) fn sync_descriptor(&mut self, fd: u64) -> Outcome {
        match self.descriptors.get(fd)?.target {
            Target::File(file) | Target::Folder(file, _) => self.sync(file, 0..MAX_DATA_BYTES),
            Target::Stdin | Target::Output { .. } => Err(Errno::Invalid.into()),
        }
    }

    pub(super) fn read(
        &mut self,
        memory: &mut Memory<'_>,
        fd: u64,
        list: u64,
        count: u64,
        offset: Option<u64>,
        out: u64,
    ) -> Outcome {
        let descriptor = self.descriptors.get_mut(fd)?;
        let length = if matches!(descriptor.target, Target::Stdin) {
            if self.stdin.is_empty() {
                return Err(if descriptor.flags & NONBLOCKING == 0 {
                    Interrupt::Wait
                } else {
                    Errno::Again.into()
                });
            }
            let length = memory.scatter(list, count, self.stdin.len() as u64, |done, size| {
                self.stdin.range(index(done)..).take(size).copied().collect()
            })?;
            self.yield_count = 0;
            self.stdin.drain(..index(length));
            length
        } else {
            let content = self.files.content(descriptor.file_for(MAY_READ)?);
            let at = offset.unwrap_or(descriptor.position);
            let rest = content.length().saturating_sub(at);
            let length =
                memory.scatter(list, count, rest, |done, size| content.read(at + done, size))?;
            if offset.is_none() {
                descriptor.position += length;
            }
            length
        };
        memory.put_size(out, length)
    }

    pub(super) fn write(
        &mut self,
        memory: &mut Memory<'_>,
        fd: u64,
        list: u64,
        count: u64,
        offset: Option<u64>,
        out: u64,
    ) -> Outcome {
        let bytes = memory.gather(list, count, MAX_DATA_BYTES + 1)?;
        memory.put_size(out, bytes.len() as u64)?;
        let descriptor = self.descriptors.get_mut(fd)?;
        if let Target::Output { is_error } = descriptor.target {
            return self.print(is_error, &bytes);
        }
        let file = descriptor.file_for(MAY_WRITE)?;
        let mut written = 0..0;
        // A repeated call has only waited for its sync.
        if self.sync_result.is_none() && !bytes.is_empty() {
            let at = match offset {
                Some(offset) => offset,
                None if descriptor.flags & APPEND != 0 => self.files.content(file).length(),
                None => descriptor.position,
            };
            self.files.write(file, at, &bytes)?;
            written = at..at + bytes.len() as u64;
            descriptor.position = offset.map_or(written.end, |_| descriptor.position);
        }
        if descriptor.flags & SYNC_WRITES == 0 { Ok(()) } else { self.sync(file, written) }
    }
}
