//! The real files that a node can read. Each is looked up once in a life.

use super::inputs::{RealPath, UsedFile};
use super::real_failure;
use super::tree::Node;
use crate::kernel::call::{Outcome, Stop};
use interregnum_core::WallTime;
use interregnum_sim::files::{FIRST_TIME, FileId, Name, number_of};
use libc::{O_NOFOLLOW, O_NONBLOCK, S_IFDIR, S_IFLNK, S_IFMT, S_IFREG};
use nix::errno::Errno;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// A program can ask for missing names without end. Those beyond this number in a folder are not remembered.
const MAX_NAMES_FOR_MISSES: usize = 4_096;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RealId(usize);

#[derive(Default)]
pub(super) struct RealFiles {
    entries: Vec<RealEntry>,
    /// The real path of each mount, and the path at which the node sees it.
    mounts: Vec<(PathBuf, String)>,
    /// The number of different names that were looked up and remembered.
    pub(super) name_count: usize,
    denied_path: OnceCell<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// A folder of this computer such as `/usr`.
    System,
    Mount,
    /// The root folder of the node. Only these files can be changed.
    Root,
}

pub(super) struct RealEntry {
    real_path: PathBuf,
    pub(super) origin: Origin,
    /// True if a path has led to the file, and not only a listing of its folder.
    pub(super) is_used: bool,
    /// The own file that has taken its place.
    pub(super) copy: Option<FileId>,
    pub(super) parent: Node,
    pub(super) name: Name,
    /// It follows from the path at which the node sees the file.
    pub(super) inode: u64,
    /// The type, and permissions that do not depend on the real user.
    pub(super) mode: u32,
    pub(super) size: u64,
    pub(super) modified: WallTime,
    pub(super) link_target: Option<Name>,
    /// True if the real file has several names. A copy of its folder need not keep that, so no run may depend on it.
    pub(super) has_hard_links: bool,
    children: BTreeMap<Name, Option<RealId>>,
}

impl RealEntry {
    pub(super) const fn is_folder(&self) -> bool {
        self.mode & S_IFMT == S_IFDIR
    }

    /// Returns all bytes of a regular file.
    pub(super) fn read(&self) -> Outcome<Vec<u8>> {
        let mut bytes = Vec::new();
        let read = self.open()?.read_to_end(&mut bytes);
        read.map_err(|error| real_failure(&format!("read `{}`", self.real_path.display()), error))?;
        Ok(bytes)
    }

    /// Opens a regular file for reading.
    pub(super) fn open(&self) -> Outcome<File> {
        // The flags guard against a link or a FIFO that has taken the file's place.
        let opened =
            File::options().read(true).custom_flags(O_NOFOLLOW | O_NONBLOCK).open(&self.real_path);
        opened.map_err(|error| match error.kind() {
            io::ErrorKind::PermissionDenied if self.origin == Origin::Root => {
                denial_of(&self.real_path)
            }
            io::ErrorKind::PermissionDenied => Errno::EACCES.into(),
            _ => real_failure(&format!("open `{}`", self.real_path.display()), error),
        })
    }
}

impl RealFiles {
    pub(super) fn entry(&self, id: RealId) -> &RealEntry {
        &self.entries[id.0]
    }

    pub(super) fn entry_mut(&mut self, id: RealId) -> &mut RealEntry {
        &mut self.entries[id.0]
    }

    /// `real_path` must have no symbolic links.
    pub(super) fn add_root(&mut self, real_path: &Path) -> Option<RealId> {
        self.mounts.push((real_path.to_owned(), String::new()));
        self.add(Node::ROOT, b"", real_path.to_owned(), 0, Origin::Root)
    }

    pub(super) fn add_system_folder(&mut self, name: &[u8], real_path: PathBuf) -> Option<RealId> {
        self.add(Node::ROOT, name, real_path, number_of(0, name), Origin::System)
    }

    pub(super) fn mount(
        &mut self,
        parent: Node,
        name: &[u8],
        path: &str,
        real: &Path,
    ) -> io::Result<RealId> {
        let real_path = real.canonicalize()?;
        self.mounts.push((real_path.clone(), path.trim_end_matches('/').to_owned()));
        let entry = self.add(parent, name, real_path, number_of(0, path.as_bytes()), Origin::Mount);
        entry.ok_or_else(|| io::Error::other("it is neither a regular file nor a folder"))
    }

    /// Returns the folder that an entry is, or to which it leads if it is a link of the system such as `/lib`.
    pub(super) fn as_folder(&mut self, id: RealId) -> Option<RealId> {
        let entry = self.entry(id);
        if entry.is_folder() {
            return Some(id);
        }
        // With a root folder, no link may lead to the system of this computer.
        if self.mounts.iter().any(|(_, path)| path.is_empty()) {
            return None;
        }
        let real_path = entry.real_path.canonicalize().ok()?;
        if !is_of_system(&real_path) || !real_path.is_dir() {
            return None;
        }
        self.add(entry.parent, &entry.name.clone(), real_path, entry.inode, Origin::System)
    }

    /// Looks up a name other than `.` and `..`. `parent` is the node as which the program sees the folder.
    pub(super) fn find(&mut self, folder: RealId, parent: Node, name: &[u8]) -> Option<RealId> {
        let entry = self.entry(folder);
        if let Some(known) = entry.children.get(name) {
            return *known;
        }
        let real_path = entry.real_path.join(OsStr::from_bytes(name));
        let found = self.add(parent, name, real_path, number_of(entry.inode, name), entry.origin);
        let children = &mut self.entries[folder.0].children;
        if found.is_some() || children.len() < MAX_NAMES_FOR_MISSES {
            children.insert(name.into(), found);
            self.name_count += 1;
        }
        found
    }

    /// Returns the names in a folder, in any order.
    pub(super) fn names(&self, folder: RealId) -> Vec<Name> {
        let entry = self.entry(folder);
        let entries =
            self.note_denial(fs::read_dir(&entry.real_path), &entry.real_path, entry.origin);
        entries.into_iter().flatten().flatten().map(|it| it.file_name().as_bytes().into()).collect()
    }

    fn note_denial<T>(&self, result: io::Result<T>, path: &Path, origin: Origin) -> Option<T> {
        if origin == Origin::Root && result.as_ref().is_err_and(is_denial) {
            self.denied_path.get_or_init(|| path.to_owned());
        }
        result.ok()
    }

    /// Fails if the real user has been kept from a part of the root folder. A run would otherwise depend on that user.
    pub(super) fn require_no_denial(&self) -> Outcome<()> {
        self.denied_path.get().map_or(Ok(()), |path| Err(denial_of(path)))
    }

    /// Returns the files that programs have used, or have looked for in vain.
    pub(super) fn used_files(&self) -> Vec<UsedFile> {
        let mut files = Vec::new();
        for entry in &self.entries {
            let is_used = entry.is_used || entry.is_folder();
            let mut real_paths = Vec::from_iter(is_used.then(|| entry.real_path.clone()));
            for (name, _) in entry.children.iter().filter(|(_, child)| child.is_none()) {
                real_paths.push(entry.real_path.join(OsStr::from_bytes(name)));
            }
            for real_path in real_paths {
                let Some(path) = self.visible_path(&real_path.to_string_lossy()) else { continue };
                files.push(UsedFile {
                    path,
                    real_path,
                    origin: entry.origin,
                    first_hash: OnceLock::new(),
                });
            }
        }
        files
    }

    /// Returns the files that programs have used, and the folders whose names have mattered.
    pub(super) fn used_paths(&self, listed: &BTreeSet<RealId>) -> BTreeSet<RealPath> {
        let mut paths = BTreeSet::new();
        for (index, entry) in self.entries.iter().enumerate() {
            let matters = if entry.is_folder() {
                listed.contains(&RealId(index)) || entry.children.values().any(Option::is_none)
            } else {
                entry.is_used || entry.link_target.is_some()
            };
            if matters && let Some(seen) = self.visible_path(&entry.real_path.to_string_lossy()) {
                paths.insert(RealPath { seen, real: entry.real_path.clone() });
            }
        }
        paths
    }

    /// Returns the path at which the node sees a real file.
    pub(super) fn visible_path(&self, real_path: &str) -> Option<String> {
        let (root, others) = self.mounts.iter().partition::<Vec<_>, _>(|(_, path)| path.is_empty());
        // The root folder may lie in a mount, such as the folder of the programs file.
        for (real, path) in root.into_iter().chain(others.into_iter().rev()) {
            match Path::new(real_path).strip_prefix(real) {
                Ok(rest) if rest.as_os_str().is_empty() => return Some(path.clone()),
                Ok(rest) => return Some(format!("{path}/{}", rest.display())),
                Err(_) => {}
            }
        }
        is_of_system(Path::new(real_path)).then(|| real_path.to_owned())
    }

    /// Devices, sockets and FIFOs count as missing.
    fn add(
        &mut self,
        parent: Node,
        name: &[u8],
        real_path: PathBuf,
        inode: u64,
        origin: Origin,
    ) -> Option<RealId> {
        let metadata = self.note_denial(fs::symlink_metadata(&real_path), &real_path, origin)?;
        let mut entry = RealEntry {
            real_path,
            origin,
            is_used: false,
            copy: None,
            parent,
            name: name.into(),
            inode,
            mode: mode_of(&metadata, origin)?,
            size: metadata.len(),
            modified: FIRST_TIME,
            link_target: None,
            has_hard_links: metadata.is_file() && metadata.nlink() > 1,
            children: BTreeMap::new(),
        };
        if metadata.is_symlink() {
            entry.link_target =
                Some(fs::read_link(&entry.real_path).ok()?.as_os_str().as_bytes().into());
        }
        if has_own_time(&entry.real_path, &metadata, origin) {
            entry.modified = WallTime(metadata.mtime().saturating_mul(1_000_000_000));
        }
        self.entries.push(entry);
        Some(RealId(self.entries.len() - 1))
    }
}

/// Python's compiled modules and Java's class archives name the times of the files that they stem from.
pub(super) fn has_own_time(real_path: &Path, metadata: &Metadata, origin: Origin) -> bool {
    metadata.is_file() && (origin == Origin::System || has_valid_bytecode(real_path, metadata))
}

/// Returns true for a module of Python whose compiled form names its present time.
fn has_valid_bytecode(source: &Path, metadata: &Metadata) -> bool {
    /// The time follows a magic number and flags, as PEP 552 says.
    const TIME: std::ops::Range<usize> = 8..12;
    let Some(name) = source.file_name().and_then(|name| name.as_bytes().strip_suffix(b"py")) else {
        return false;
    };
    if !name.ends_with(b".") {
        return false;
    }
    for entry in fs::read_dir(source.with_file_name("__pycache__")).into_iter().flatten().flatten()
    {
        let mut header = [0; TIME.end];
        if entry.file_name().as_bytes().starts_with(name)
            && entry.file_type().is_ok_and(|kind| kind.is_file())
            && File::open(entry.path()).and_then(|mut file| file.read_exact(&mut header)).is_ok()
            && header[TIME] == metadata.mtime().to_le_bytes()[..TIME.len()]
        {
            return true;
        }
    }
    false
}

fn is_denial(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::PermissionDenied
}

fn denial_of(path: &Path) -> Stop {
    let reason = "you may not read it; make the root folder your own with `chown -R`";
    real_failure(&format!("use `{}`", path.display()), reason)
}

fn is_of_system(real_path: &Path) -> bool {
    super::layout::SYSTEM_FOLDERS
        .iter()
        .any(|name| real_path.starts_with(Path::new("/").join(name)))
}

/// Files of the system that not all users can read stay closed, even if the test runs as root. In a root folder,
/// they stay private, because some servers require that.
pub(super) fn mode_of(metadata: &Metadata, origin: Origin) -> Option<u32> {
    let kind = metadata.mode() & S_IFMT;
    let mut permissions = match kind {
        S_IFLNK => 0o777,
        S_IFDIR => 0o755,
        S_IFREG if metadata.mode() & 0o111 != 0 => 0o755,
        S_IFREG => 0o644,
        _ => return None,
    };
    if origin != Origin::Mount && metadata.mode() & libc::S_IROTH == 0 {
        permissions &= 0o700;
    }
    if origin == Origin::Root && kind == S_IFREG {
        permissions |= metadata.mode() & libc::S_ISUID;
    }
    Some(kind | permissions)
}
