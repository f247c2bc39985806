//! The mounted file systems. Programs choose how they sync by what `stat`, `statfs`, `/proc/mounts` and `/sys` tell them, so
//! all of these describe the same computer.

use super::fixed::FIXED_FILES;
use super::processes::Part;
use super::tree::Node;
use crate::kernel::Kernel;
use interregnum_sim::files::FileId;
use libc::{EXT4_SUPER_MAGIC, PROC_SUPER_MAGIC, S_IFSOCK, SYSFS_MAGIC, TMPFS_MAGIC, c_long};
use std::fmt::Write;
use std::path::Path;

/// The start of the name of a file that `memfd_create` has made.
pub(super) const MEMFD_PREFIX: &[u8] = b"memfd:";
const PIPEFS_MAGIC: c_long = 0x5049_5045;
const SOCKFS_MAGIC: c_long = 0x534f_434b;

#[derive(PartialEq, Eq)]
pub(super) struct FileSystem {
    pub(super) mount_point: &'static str,
    source: &'static str,
    kind: &'static str,
    pub(super) magic: c_long,
    /// The major and the minor number.
    pub(super) device: [u32; 2],
}

const fn in_memory(
    mount_point: &'static str,
    kind: &'static str,
    magic: c_long,
    minor: u32,
) -> FileSystem {
    FileSystem { mount_point, source: kind, kind, magic, device: [0, minor] }
}

/// It holds the node's own files, and the real ones that the node can read.
pub(super) const DISK: FileSystem = FileSystem {
    mount_point: "/",
    source: "/dev/vda",
    kind: "ext4",
    magic: EXT4_SUPER_MAGIC,
    device: [254, 0],
};
pub(super) const PROCESSES: FileSystem = in_memory("/proc", "proc", PROC_SUPER_MAGIC, 20);
pub(super) const SYSTEM: FileSystem = in_memory("/sys", "sysfs", SYSFS_MAGIC, 21);
const MEMFDS: FileSystem = in_memory("", "tmpfs", TMPFS_MAGIC, 1);
const SOCKETS: FileSystem = in_memory("", "sockfs", SOCKFS_MAGIC, 9);
/// It stands for the file systems of pipes and all other objects without a path.
const OBJECTS: FileSystem = in_memory("", "pipefs", PIPEFS_MAGIC, 8);

/// Each comes after the one in which it is mounted.
pub(super) const MOUNTED: &[FileSystem] = &[
    DISK,
    PROCESSES,
    SYSTEM,
    in_memory("/dev", "devtmpfs", TMPFS_MAGIC, 5),
    in_memory("/dev/shm", "tmpfs", TMPFS_MAGIC, 22),
    in_memory("/run", "tmpfs", TMPFS_MAGIC, 23),
];

/// Returns the index of the mounted file system that has this path.
fn index_of(path: &Path) -> usize {
    MOUNTED.iter().rposition(|system| path.starts_with(system.mount_point)).unwrap_or(0)
}

impl Kernel {
    pub(super) fn file_system_of(&self, node: Node) -> &'static FileSystem {
        match node {
            Node::Own(file) => self.file_system_of_own(file),
            Node::Real(_) => &DISK,
            Node::Fixed(index) => &MOUNTED[index_of(Path::new(FIXED_FILES[index].path))],
            Node::Process(_, Part::Object(_)) if self.type_of(node) == S_IFSOCK => &SOCKETS,
            Node::Process(_, Part::Object(_)) => &OBJECTS,
            Node::Process(..) => &PROCESSES,
        }
    }

    pub(super) fn file_system_of_own(&self, mut file: FileId) -> &'static FileSystem {
        let store = &self.files.store;
        if store.inode(file).links == 0 && store.inode(file).name().starts_with(MEMFD_PREFIX) {
            return &MEMFDS;
        }
        // The root is a mount point, too.
        while store.exists(file) {
            if let Some(system) = self.files.tree.mount_points.get(&file) {
                return system;
            }
            file = store.inode(file).parent;
        }
        &DISK
    }
}

/// Returns the text of `/proc/mounts`.
pub(super) fn mounts() -> String {
    let mut text = String::new();
    for FileSystem { source, mount_point, kind, .. } in MOUNTED {
        _ = writeln!(text, "{source} {mount_point} {kind} rw,noatime 0 0");
    }
    text
}

/// Returns the text of `/proc/PID/mountinfo`.
pub(super) fn mount_information() -> String {
    /// The number of the first mount. Its parent has a lower one.
    const FIRST_ID: usize = 20;
    let mut text = String::new();
    for (index, system) in MOUNTED.iter().enumerate() {
        let FileSystem { source, mount_point, kind, device: [major, minor], .. } = system;
        let parent = Path::new(mount_point).parent().map_or(1, |path| FIRST_ID + index_of(path));
        let id = FIRST_ID + index;
        _ = writeln!(
            text,
            "{id} {parent} {major}:{minor} / {mount_point} rw,noatime - {kind} {source} rw"
        );
    }
    text
}
