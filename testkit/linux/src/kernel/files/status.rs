//! The calls that describe a file or the file system.

use super::HISTORY_PATH;
use super::file_systems::{DISK, FileSystem};
use super::fixed::{Device, FIXED_FILES, Source};
use super::paths::{MAX_NAME_BYTES, UserPath};
use super::processes::Part;
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::tasks::Owner;
use interregnum_core::WallTime;
use interregnum_sim::files::{
    CAPACITY_BYTES, FIRST_TIME, FileId, Kind, MAX_FILES, SECTOR_BYTES, number_of,
};
use libc::*;
use nix::errno::Errno;
use syscalls::Sysno;

const BLOCK_BYTES: u64 = 4096;
const NANOS_PER_SECOND: i64 = 1_000_000_000;
/// The major number of `/dev/null` and its kin.
const MEMORY_DEVICES: u32 = 1;
const TERMINALS: u32 = 136;
const STAT_FLAGS: c_int =
    AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH | AT_NO_AUTOMOUNT | AT_STATX_SYNC_TYPE;

pub(super) struct Status {
    /// The major and the minor number of its file system.
    device: [u32; 2],
    pub(super) inode: u64,
    pub(super) mode: u32,
    pub(super) links: u32,
    pub(super) owner: Owner,
    pub(super) size: u64,
    used_bytes: u64,
    modified: WallTime,
    accessed: WallTime,
    changed: WallTime,
    /// The major and the minor number of a device.
    special: [u32; 2],
}

impl Kernel {
    /// Returns the type and the permissions.
    pub(super) fn mode_of(&self, node: Node) -> u32 {
        match node {
            Node::Own(id) => {
                let attributes = &self.files.store.inode(id).attributes;
                match attributes.kind {
                    Kind::Regular => S_IFREG | attributes.mode,
                    Kind::Folder => S_IFDIR | attributes.mode,
                    Kind::Link(_) => S_IFLNK | attributes.mode,
                    Kind::Socket => S_IFSOCK | attributes.mode,
                    Kind::Pipe => S_IFIFO | attributes.mode,
                }
            }
            Node::Real(id) => self.files.tree.real.entry(id).mode,
            Node::Fixed(index) => match FIXED_FILES[index].source {
                Source::Device(_) => S_IFCHR | 0o666,
                Source::Disk => S_IFBLK | 0o660,
                Source::Link(_) | Source::OwnProcess | Source::OwnThread => S_IFLNK | 0o777,
                Source::Text(_) | Source::Made(_) | Source::RandomUuid => S_IFREG | 0o444,
            },
            Node::Process(process, Part::Object(number)) => {
                self.object_id(process, number).map_or(0, |id| self.type_and_inode(id).0) | 0o600
            }
            Node::Process(_, part) => part.mode(),
        }
    }

    pub(super) fn type_of(&self, node: Node) -> u32 {
        self.mode_of(node) & S_IFMT
    }

    pub(super) fn is_folder(&self, node: Node) -> bool {
        self.type_of(node) == S_IFDIR
    }

    /// Requires the rights `R_OK`, `W_OK` and `X_OK` that `wanted` has.
    pub(super) fn require_access(&self, node: Node, wanted: c_int) -> Outcome<()> {
        let mode = self.mode_of(node);
        let granted = match node {
            Node::Own(id) if wanted & W_OK != 0 && self.files.tree.read_only.contains(&id) => {
                return Err(Errno::EROFS.into());
            }
            Node::Own(_) | Node::Process(..) => self.rights_of_owner(mode),
            Node::Real(_) if self.files.tree.is_of_root(node) => self.rights_of_owner(mode),
            Node::Real(_) if wanted & W_OK != 0 => return Err(Errno::EROFS.into()),
            Node::Real(_) | Node::Fixed(_) => mode,
        };
        if wanted.cast_unsigned() & !granted == 0 { Ok(()) } else { Err(Errno::EACCES.into()) }
    }

    fn rights_of_owner(&self, mode: u32) -> u32 {
        if !self.present_owner().is_root() {
            return mode >> 6;
        }
        if mode & S_IFMT == S_IFDIR || mode & 0o111 != 0 { 0o7 } else { 0o6 }
    }

    pub(super) fn status(&self, node: Node) -> Status {
        let mut status = Status {
            device: self.file_system_of(node).device,
            inode: 0,
            mode: self.mode_of(node),
            links: 1,
            owner: Owner::ROOT,
            size: 0,
            used_bytes: 0,
            modified: FIRST_TIME,
            accessed: FIRST_TIME,
            changed: FIRST_TIME,
            special: [0, 0],
        };
        match node {
            Node::Own(id) => self.describe_own(id, &mut status),
            Node::Real(id) => {
                let entry = self.files.tree.real.entry(id);
                if self.files.tree.is_of_root(node) {
                    status.owner = self.present_owner();
                }
                status.inode = entry.inode;
                status.size = entry.size;
                status.modified = entry.modified;
                status.changed = entry.modified;
                if !entry.is_folder() {
                    status.used_bytes = entry.size;
                }
            }
            Node::Fixed(index) => self.describe_fixed(index, &mut status),
            Node::Process(process, part) => {
                status.owner = self.present_owner();
                status.inode = number_of(0, &self.path_of(node));
                if let Part::Object(number) = part
                    && let Ok(id) = self.object_id(process, number)
                {
                    status.inode = self.type_and_inode(id).1;
                }
            }
        }
        if status.mode & S_IFMT == S_IFDIR {
            status.size = BLOCK_BYTES;
        }
        status
    }

    /// A folder has one link, as on btrfs.
    fn describe_own(&self, id: FileId, status: &mut Status) {
        let inode = self.files.store.inode(id);
        status.inode = inode.number();
        status.links = inode.links;
        status.owner = self.present_owner();
        status.size = match &inode.attributes.kind {
            Kind::Link(target) => target.len() as u64,
            _ => inode.content.length(),
        };
        status.used_bytes = inode.content.used_bytes();
        status.modified = inode.attributes.modified;
        status.accessed = inode.attributes.accessed;
        status.changed = inode.changed();
    }

    fn describe_fixed(&self, index: usize, status: &mut Status) {
        let file = &FIXED_FILES[index];
        status.inode = number_of(0, file.path.as_bytes());
        if let Source::Device(device) = file.source {
            // For a terminal, glibc passes on each line at once. The SDK of Antithesis for C++ never flushes.
            let major = if device == Device::Assertions { TERMINALS } else { MEMORY_DEVICES };
            status.special = [major, device as u32];
        } else if let Source::Disk = file.source {
            status.special = DISK.device;
        } else if let Some(target) = file.link_target() {
            status.size = target.len() as u64;
        } else if file.path == HISTORY_PATH {
            status.size = self.history.len() as u64;
        } else if file.path.starts_with("/etc/") {
            let text = file.text(self);
            status.size = text.len() as u64;
            // Go reads `/etc/hosts` again only if its size or its time has changed.
            status.modified.0 += text.bytes().map(i64::from).sum::<i64>() * NANOS_PER_SECOND;
            status.changed = status.modified;
        }
    }
}

impl Status {
    fn sectors(&self) -> u64 {
        self.used_bytes.next_multiple_of(BLOCK_BYTES) / SECTOR_BYTES
    }

    /// Returns the words of a `struct stat`.
    fn as_stat(&self) -> Vec<u64> {
        let mut words =
            vec![makedev(self.device[0], self.device[1]), self.inode, self.links.into()];
        words.extend([pair(self.mode, self.owner.user), pair(self.owner.group, 0)]);
        words.extend([
            makedev(self.special[0], self.special[1]),
            self.size,
            BLOCK_BYTES,
            self.sectors(),
        ]);
        words.extend([self.accessed, self.modified, self.changed].into_iter().flat_map(time_words));
        words.resize(size_of::<stat>() / 8, 0);
        words
    }

    /// Returns the words of a `struct statx`.
    fn as_statx(&self) -> Vec<u64> {
        let mut words = vec![u64::from(STATX_BASIC_STATS) | BLOCK_BYTES << 32, 0];
        words.extend([pair(self.links, self.owner.user), pair(self.owner.group, self.mode)]);
        words.extend([self.inode, self.size, self.sectors(), 0]);
        let birth = WallTime(0);
        words.extend(
            [self.accessed, birth, self.changed, self.modified].into_iter().flat_map(time_words),
        );
        words
            .extend([pair(self.special[0], self.special[1]), pair(self.device[0], self.device[1])]);
        words.resize(size_of::<statx>() / 8, 0);
        words
    }
}

fn pair(first: u32, second: u32) -> u64 {
    u64::from(first) | u64::from(second) << 32
}

fn time_words(time: WallTime) -> [u64; 2] {
    [time.0.div_euclid(NANOS_PER_SECOND), time.0.rem_euclid(NANOS_PER_SECOND)]
        .map(i64::cast_unsigned)
}

fn write_words(call: &Call, address: usize, words: &[u64]) -> Outcome {
    call.memory.write_bytes(address, bytemuck::cast_slice(words))?;
    Ok(0)
}

/// Reads a path. With `AT_EMPTY_PATH` among the flags, the path may be null.
fn optional_path(call: &Call, dirfd: c_int, pathname: usize, flags: c_int) -> Outcome<UserPath> {
    if pathname == 0 && flags & AT_EMPTY_PATH != 0 {
        return Ok(UserPath::new(call.process, dirfd, Vec::new()));
    }
    UserPath::at(call, dirfd, pathname)
}

/// Also answers `lstat`.
pub(in crate::kernel) fn stat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let statbuf = call.word(1);
    let flags = if call.number == Sysno::lstat { AT_SYMLINK_NOFOLLOW } else { 0 };
    stat_at(kernel, call, &UserPath::of(call, pathname)?, statbuf, flags)
}

pub(in crate::kernel) fn newfstatat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let statbuf = call.word(2);
    let flags = call.int(3);
    stat_at(kernel, call, &optional_path(call, dirfd, pathname, flags)?, statbuf, flags)
}

fn stat_at(
    kernel: &mut Kernel,
    call: &Call,
    path: &UserPath,
    statbuf: usize,
    flags: c_int,
) -> Outcome {
    if flags & !STAT_FLAGS != 0 {
        return Err(Errno::EINVAL.into());
    }
    let node = kernel.find(path, flags)?;
    write_words(call, statbuf, &kernel.status(node).as_stat())
}

pub(in crate::kernel) fn fstat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let statbuf = call.word(1);
    let node = kernel.node_of_descriptor(call.process, fd)?;
    write_words(call, statbuf, &kernel.status(node).as_stat())
}

pub(in crate::kernel) fn statx(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let flags = call.int(2);
    let mask = call.int(3);
    let statxbuf = call.word(4);
    let path = optional_path(call, dirfd, pathname, flags)?;
    if flags & !STAT_FLAGS != 0 || mask & STATX__RESERVED != 0 {
        return Err(Errno::EINVAL.into());
    }
    let node = kernel.find(&path, flags)?;
    write_words(call, statxbuf, &kernel.status(node).as_statx())
}

pub(in crate::kernel) fn access(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let mode = call.int(1);
    check_access(kernel, &UserPath::of(call, pathname)?, mode, 0)
}

/// Also answers `faccessat`, which has no flags.
pub(in crate::kernel) fn faccessat2(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let mode = call.int(2);
    let flags = if call.number == Sysno::faccessat { 0 } else { call.int(3) };
    check_access(kernel, &UserPath::at(call, dirfd, pathname)?, mode, flags)
}

fn check_access(kernel: &mut Kernel, path: &UserPath, wanted: c_int, flags: c_int) -> Outcome {
    if wanted & !(R_OK | W_OK | X_OK) != 0
        || flags & !(AT_EACCESS | AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0
    {
        return Err(Errno::EINVAL.into());
    }
    let node = kernel.find(path, flags)?;
    kernel.require_access(node, wanted)?;
    Ok(0)
}

pub(in crate::kernel) fn readlink(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let buf = call.word(1);
    let bufsiz = call.int(2);
    read_link(kernel, call, &UserPath::of(call, pathname)?, buf, bufsiz)
}

pub(in crate::kernel) fn readlinkat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let buf = call.word(2);
    let bufsiz = call.int(3);
    read_link(kernel, call, &UserPath::at(call, dirfd, pathname)?, buf, bufsiz)
}

fn read_link(
    kernel: &mut Kernel,
    call: &Call,
    path: &UserPath,
    buf: usize,
    bufsiz: c_int,
) -> Outcome {
    let room = usize::try_from(bufsiz).unwrap_or(0);
    if room == 0 {
        return Err(Errno::EINVAL.into());
    }
    let node = kernel.find(path, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH)?;
    let error = if path.text.is_empty() { Errno::ENOENT } else { Errno::EINVAL };
    let target = kernel.link_target(call.process, node).ok_or(error)?;
    let count = target.len().min(room);
    call.memory.write_bytes(buf, &target[..count])?;
    Ok(count)
}

pub(in crate::kernel) fn statfs(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let path = call.word(0);
    let buf = call.word(1);
    let node = kernel.find(&UserPath::of(call, path)?, 0)?;
    describe_file_system(kernel, call, kernel.file_system_of(node), buf)
}

pub(in crate::kernel) fn fstatfs(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let buf = call.word(1);
    let node = kernel.node_of_descriptor(call.process, fd)?;
    describe_file_system(kernel, call, kernel.file_system_of(node), buf)
}

fn describe_file_system(kernel: &Kernel, call: &Call, system: &FileSystem, buf: usize) -> Outcome {
    /// Without it, the C library looks for the flags in `/proc/mounts`.
    const FLAGS_ARE_VALID: u64 = 0x20;
    let store = &kernel.files.store;
    // The files in memory take their space from the same store.
    let has_files = matches!(system.magic, EXT4_SUPER_MAGIC | TMPFS_MAGIC);
    let mut words = vec![system.magic.cast_unsigned(), BLOCK_BYTES];
    if has_files {
        let free_blocks = store.free_bytes() / BLOCK_BYTES;
        words.extend([CAPACITY_BYTES / BLOCK_BYTES, free_blocks, free_blocks]);
        words.extend([MAX_FILES as u64, store.free_files() as u64]);
    } else {
        words.extend([0; 5]);
    }
    words.push(makedev(system.device[0], system.device[1]));
    words.extend([MAX_NAME_BYTES as u64, BLOCK_BYTES, FLAGS_ARE_VALID | ST_NOATIME]);
    words.resize(size_of::<statfs>() / 8, 0);
    write_words(call, buf, &words)
}
