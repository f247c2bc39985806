//! The tree that a node has before it changes anything.

use super::file_systems::MOUNTED;
use super::fixed::{FIXED_FILES, Source};
use super::paths::MAX_LINKS;
use super::tree::{Node, Tree};
use super::{FileCopy, Files, PreparedFiles};
use interregnum_sim::files::{FileId, FirstFiles, Kind, Level};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The working folder of the first process, and the home of the user.
pub(crate) const HOME: &str = "/home/node";

/// Returns a path as a program in its first working folder would write it.
pub(crate) fn within_home(path: &str) -> &str {
    match path.strip_prefix(HOME) {
        Some("") => ".",
        Some(rest) => rest.strip_prefix('/').unwrap_or(path),
        None => path,
    }
}

/// The real folders that each node can read, as far as they exist.
pub(super) const SYSTEM_FOLDERS: [&str; 9] =
    ["bin", "etc", "lib", "lib32", "lib64", "libx32", "opt", "sbin", "usr"];
const EMPTY_FOLDERS: [&str; 7] =
    ["/data", "/srv", "/tmp", "/var/cache", "/var/lib", "/var/log", "/var/tmp"];
/// A root folder can bring its own users.
const FILES_OF_USERS: [&str; 2] = ["/etc/group", "/etc/passwd"];
/// Linux keeps these in memory, so a power failure empties them.
const VOLATILE_FOLDERS: [&str; 2] = ["/dev/shm", "/run"];

/// What a node has besides the content of its disk. It may differ between lives.
#[derive(Clone, Default)]
pub(crate) struct Layout {
    /// Each has an absolute path. They count as durable before the first life, and the program can change and remove them.
    /// A file that begins with `#!` is executable.
    pub(crate) first_files: Vec<(String, Vec<u8>)>,
    /// Real files and folders that the node can read besides those of the system, each after the path at which it sees them.
    pub(crate) mounts: Vec<(String, PathBuf)>,
    /// The real folder that the node sees in place of those of the system. It has no symbolic links in its path.
    pub(crate) root: Option<PathBuf>,
    /// The files of that folder that earlier lives have made their own.
    pub(crate) copies: Vec<FileCopy>,
    /// `None` stands for [`HOME`].
    pub(crate) working_folder: Option<String>,
    /// They are the same in all lives.
    pub(crate) prepared: Arc<PreparedFiles>,
    /// It is the same in all lives.
    pub(crate) level: Level,
    /// It decides the order of the names in folders, and is the same in all lives.
    pub(crate) listing_seed: u64,
}

struct Builder {
    files: FirstFiles,
    tree: Tree,
}

impl Layout {
    /// Fails if a first file or a mount is in the way of another. An error continues the name of the node.
    pub(crate) fn check(&self) -> Result<(), String> {
        self.build().map(drop)
    }

    /// An error continues the name of the node.
    pub(super) fn build(&self) -> Result<(FirstFiles, Tree), String> {
        let files = FirstFiles::with_separate_syncs(self.level, self.listing_seed);
        let mut builder = Builder { files, tree: Tree::new() };
        builder.add_system(self.root.as_deref())?;
        // A mount may lie inside one with a shorter path.
        let mut mounts: Vec<_> = self.mounts.iter().collect();
        mounts.sort_by_key(|(path, _)| path.len());
        for (path, real) in mounts {
            let (folder, name) = builder.place(path)?;
            let found = builder.tree.real.mount(Node::Own(folder), name, path, real);
            let entry =
                found.map_err(|error| format!("cannot read `{}`: {error}", real.display()))?;
            builder.attach(folder, name, Node::Real(entry));
        }
        builder.tree.home = builder.folder(self.working_folder.as_deref().unwrap_or(HOME))?;
        if self.root.is_some() && self.prepared.is_empty() {
            builder.add_changeable_settings()?;
        }
        for (path, _) in &self.first_files {
            let (folder, _) = builder.place(path)?;
            // Programs often replace their configuration through a temporary file beside it.
            builder.tree.read_only.remove(&folder);
        }
        self.prepared.add_to(&mut builder.files, &mut builder.tree)?;
        // After a preparation, only an upgrade brings other first files.
        let is_new = |file: &&(String, Vec<u8>)| !self.prepared.first_files.contains(file);
        for (path, bytes) in self.first_files.iter().filter(is_new) {
            let (folder, name) = builder.place(path)?;
            let mode = if bytes.starts_with(b"#!") { 0o755 } else { 0o644 };
            let file = builder.files.add(folder, name, Kind::Regular, mode);
            let file = file.ok_or_else(|| {
                format!("cannot have the file `{path}`, because that is a folder")
            })?;
            builder.files.fill(file, bytes);
        }
        if self.root.is_some() {
            builder.tree.add_copies(&self.copies, &mut builder.files);
        }
        Ok((builder.files, builder.tree))
    }
}

impl Builder {
    fn add_system(&mut self, root: Option<&Path>) -> Result<(), String> {
        if let Some(root) = root {
            let entry = self.tree.real.add_root(root);
            let entry =
                entry.ok_or_else(|| format!("has lost its root folder `{}`", root.display()))?;
            self.tree.covered.insert(FileId::ROOT, entry);
            self.tree.has_root = true;
        } else {
            for name in SYSTEM_FOLDERS {
                let path = Path::new("/").join(name);
                if let Some(entry) = self.tree.real.add_system_folder(name.as_bytes(), path) {
                    self.attach(FileId::ROOT, name.as_bytes(), Node::Real(entry));
                }
            }
        }
        for path in ["/dev", "/proc", "/sys"] {
            self.tree.hidden.insert((FileId::ROOT, path.as_bytes()[1..].into()));
            let folder = self.folder(path)?;
            self.tree.read_only.insert(folder);
        }
        for (index, fixed) in FIXED_FILES.iter().enumerate() {
            let (folder, name) = self.place(fixed.path)?;
            let is_of_image = match self.tree.find_beneath(folder, name) {
                Some(Node::Real(entry)) if fixed.path == "/var/run" => {
                    self.tree.real.entry(entry).is_folder()
                }
                found => found.is_some() && FILES_OF_USERS.contains(&fixed.path),
            };
            if !(self.tree.has_root && (is_of_image || fixed.is_constant_setting())) {
                self.attach(folder, name, Node::Fixed(index));
            }
        }
        for path in EMPTY_FOLDERS {
            self.folder(path)?;
        }
        for path in VOLATILE_FOLDERS {
            let folder = self.folder(path)?;
            self.tree.volatile.push(folder);
        }
        for system in MOUNTED {
            let folder = self.folder(system.mount_point)?;
            self.tree.mount_points.insert(folder, system);
        }
        self.folder(HOME)?;
        self.tree.processes = self.folder("/proc")?;
        Ok(())
    }

    /// The start scripts of images change such files as `/etc/localtime`.
    fn add_changeable_settings(&mut self) -> Result<(), String> {
        for fixed in FIXED_FILES.iter().filter(|fixed| fixed.is_constant_setting()) {
            let (folder, name) = self.place(fixed.path)?;
            let (kind, mode, text) = match fixed.source {
                Source::Link(target) => (Kind::Link(target.as_bytes().into()), 0o777, ""),
                Source::Text(text) => (Kind::Regular, 0o644, text),
                _ => continue,
            };
            if let Some(file) = self.files.add(folder, name, kind, mode) {
                self.files.fill(file, text.as_bytes());
            }
        }
        Ok(())
    }

    fn attach(&mut self, folder: FileId, name: &[u8], node: Node) {
        self.tree.attached.entry(folder).or_default().insert(name.into(), node);
        if let Node::Real(entry) = node
            && self.tree.real.entry(entry).is_folder()
            && let Some(own) = self.files.find(folder, name)
        {
            self.tree.covered.insert(own, entry);
        }
    }

    /// Creates the folders that lead to a path, and returns the last of them with the name in it.
    fn place<'p>(&mut self, path: &'p str) -> Result<(FileId, &'p [u8]), String> {
        let (folder, name) = path.trim_end_matches('/').rsplit_once('/').unwrap_or_default();
        if !path.starts_with('/') || name.is_empty() || path.split('/').any(|name| name == "..") {
            return Err(format!(
                "cannot have a file at `{path}`; use an absolute path without `..`"
            ));
        }
        Ok((self.folder(folder)?, name.as_bytes()))
    }

    /// Creates own folders. Where the node has a real folder, the own one shows its content.
    fn folder(&mut self, path: &str) -> Result<FileId, String> {
        self.folder_from(FileId::ROOT, path, 0)
    }

    fn folder_from(
        &mut self,
        start: FileId,
        path: &str,
        link_count: u32,
    ) -> Result<FileId, String> {
        let mut folder = if path.starts_with('/') { FileId::ROOT } else { start };
        for name in path.split('/').filter(|name| !matches!(*name, "" | ".")).map(str::as_bytes) {
            let parent = folder;
            if let Some(Node::Fixed(index)) = self.tree.find_beneath(parent, name)
                && let Some(target) = FIXED_FILES[index].link_target()
            {
                folder = self.folder(target)?;
                continue;
            }
            if name == b".." {
                folder = self.files.store().inode(parent).parent;
                continue;
            }
            if let Some(node @ Node::Real(entry)) = self.tree.find_beneath(parent, name)
                && self.tree.is_of_root(node)
                && let Some(target) = self.tree.real.entry(entry).link_target.clone()
            {
                if link_count == MAX_LINKS {
                    return Err(format!(
                        "cannot have the folder `{path}`, because its links form a loop"
                    ));
                }
                folder =
                    self.folder_from(parent, &String::from_utf8_lossy(&target), link_count + 1)?;
                continue;
            }
            let is_new = self.files.find(parent, name).is_none();
            let has_file = match self.tree.find_beneath(parent, name) {
                Some(node @ Node::Real(entry)) => {
                    self.tree.is_of_root(node) && !self.tree.real.entry(entry).is_folder()
                }
                other => other.is_some(),
            };
            let added = self.files.add(parent, name, Kind::Folder, 0o755);
            folder = added.filter(|_| !has_file).ok_or_else(|| {
                format!("cannot have the folder `{path}`, because a file is in the way")
            })?;
            if is_new
                && let Some(Node::Real(entry)) = self.tree.find_beneath(parent, name)
                && let Some(real) = self.tree.real.as_folder(entry)
            {
                self.tree.covered.insert(folder, real);
                if self.tree.covers_part_of_root(folder) {
                    self.files.set_mode(folder, self.tree.real.entry(real).mode & 0o777);
                } else {
                    self.tree.read_only.insert(folder);
                }
            }
        }
        Ok(folder)
    }
}

impl Files {
    /// Removes all that programs have created in the folders that Linux keeps in memory.
    pub(super) fn empty_volatile_folders(&mut self) {
        let mut unvisited = self.tree.volatile.clone();
        let mut doomed = Vec::new();
        unvisited.retain(|folder| self.store.exists(*folder));
        while let Some(folder) = unvisited.pop() {
            for (name, file) in &self.store.inode(folder).entries {
                unvisited.push(*file);
                if !file.is_first_file() {
                    doomed.push((folder, name.clone()));
                }
            }
        }
        for (folder, name) in doomed.into_iter().rev() {
            if self.store.inode(self.store.inode(folder).entries[&name]).entries.is_empty() {
                self.store.remove(folder, &name);
            }
        }
    }
}
