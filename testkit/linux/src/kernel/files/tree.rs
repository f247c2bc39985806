//! The one tree in which a program sees all kinds of files.
//!
//! Own folders form its trunk. Real and fixed files are attached to them, and an own file hides whatever lies beneath its name.

use super::FileCopy;
use super::file_systems::FileSystem;
use super::fixed::FIXED_FILES;
use super::processes::Part;
use super::real::{RealFiles, RealId};
use crate::kernel::Kernel;
use crate::kernel::tasks::Pid;
use interregnum_sim::files::{FileId, Kind, Name};
use litemap::LiteMap;
use std::collections::BTreeSet;

/// A file of any type.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Node {
    Own(FileId),
    Real(RealId),
    /// An index into [`FIXED_FILES`].
    Fixed(usize),
    /// Something in `/proc/PID`.
    Process(Pid, Part),
}

impl Node {
    pub(super) const ROOT: Self = Self::Own(FileId::ROOT);
}

/// What lies beneath the own folders.
pub(super) struct Tree {
    pub(super) real: RealFiles,
    /// The mounts and fixed files in each folder.
    pub(super) attached: LiteMap<FileId, LiteMap<Name, Node>>,
    /// The real folder whose content an own folder shows.
    pub(super) covered: LiteMap<FileId, RealId>,
    /// The names of the root folder whose place an own file has taken, each after its folder.
    pub(super) hidden: BTreeSet<(FileId, Name)>,
    pub(super) copies: Vec<FileCopy>,
    pub(super) has_root: bool,
    /// The folders whose names a program has read.
    pub(super) listed: BTreeSet<Node>,
    pub(super) read_only: BTreeSet<FileId>,
    /// The folders that a power failure empties.
    pub(super) volatile: Vec<FileId>,
    pub(super) mount_points: LiteMap<FileId, &'static FileSystem>,
    /// The first working folder.
    pub(super) home: FileId,
    /// The folder `/proc`.
    pub(super) processes: FileId,
}

impl Tree {
    pub(super) fn new() -> Self {
        Self {
            real: RealFiles::default(),
            attached: LiteMap::new(),
            covered: LiteMap::new(),
            hidden: BTreeSet::new(),
            copies: Vec::new(),
            has_root: false,
            listed: BTreeSet::new(),
            read_only: BTreeSet::new(),
            volatile: Vec::new(),
            mount_points: LiteMap::new(),
            home: FileId::ROOT,
            processes: FileId::ROOT,
        }
    }

    pub(super) fn find_beneath(&mut self, folder: FileId, name: &[u8]) -> Option<Node> {
        if let Some(node) = self.attached.get(&folder).and_then(|nodes| nodes.get(name)) {
            return Some(*node);
        }
        let real = *self.covered.get(&folder)?;
        if self.hidden.contains(&(folder, name.into())) {
            return None;
        }
        self.real.find(real, Node::Own(folder), name).map(Node::Real)
    }

    /// Returns true if a folder cannot be removed or renamed, like a mount point.
    pub(super) fn is_pinned(&self, folder: FileId) -> bool {
        folder == self.home
            || self.mount_points.contains_key(&folder)
            || self.attached.contains_key(&folder)
            || (self.covered.contains_key(&folder) && !self.covers_part_of_root(folder))
    }
}

impl Kernel {
    /// Looks up a name other than `.` and `..`.
    pub(super) fn find_child(&mut self, folder: Node, name: &[u8]) -> Option<Node> {
        let tree = &mut self.files.tree;
        match folder {
            Node::Own(id) => {
                if let Some(file) = self.files.store.inode(id).entries.get(name) {
                    return Some(Node::Own(*file));
                }
                match tree.find_beneath(id, name) {
                    None if id == tree.processes => self.find_process_folder(name),
                    found => found.map(|node| self.files.enter(node)),
                }
            }
            Node::Real(id) => tree.real.find(id, folder, name).map(Node::Real),
            Node::Fixed(_) => None,
            Node::Process(process, part) => self.find_part(process, part, name),
        }
    }

    /// Returns the names in a folder that the store does not have.
    pub(super) fn names_beneath(&self, folder: Node) -> BTreeSet<Name> {
        let tree = &self.files.tree;
        let mut names = BTreeSet::new();
        match folder {
            Node::Own(id) => {
                if let Some(attached) = tree.attached.get(&id) {
                    names.extend(attached.keys().cloned());
                }
                if let Some(real) = tree.covered.get(&id) {
                    let is_shown = |name: &Name| !tree.hidden.contains(&(id, name.clone()));
                    names.extend(tree.real.names(*real).into_iter().filter(is_shown));
                }
                if id == tree.processes {
                    names
                        .extend(self.processes.keys().map(|id| id.0.to_string().as_bytes().into()));
                }
            }
            Node::Real(id) => names.extend(tree.real.names(id)),
            Node::Fixed(_) => {}
            Node::Process(process, part) => {
                names.extend(
                    self.names_of_parts(process, part).iter().map(|name| name.as_bytes().into()),
                );
            }
        }
        names
    }

    /// Returns the target of `..`, unless it has been removed.
    pub(super) fn parent_of(&self, folder: Node) -> Option<Node> {
        let parent = match folder {
            Node::Own(id) => Node::Own(self.files.store.inode(id).parent),
            Node::Real(id) => self.files.tree.real.entry(id).parent,
            Node::Fixed(_) => return None,
            Node::Process(_, Part::Folder) => Node::Own(self.files.tree.processes),
            Node::Process(process, part) => Node::Process(process, part.parent()),
        };
        self.exists(parent).then_some(parent)
    }

    /// Returns false for an own file that is neither named nor open.
    pub(super) fn exists(&self, node: Node) -> bool {
        match node {
            Node::Own(id) => self.files.store.exists(id),
            _ => true,
        }
    }

    /// Returns the absolute path of a node, without symbolic links.
    pub(super) fn path_of(&self, node: Node) -> Vec<u8> {
        match node {
            Node::Own(id) => self.files.store.path(id),
            Node::Real(id) => {
                let entry = self.files.tree.real.entry(id);
                let folder = self.path_of(entry.parent);
                [folder.strip_suffix(b"/").unwrap_or(&folder), b"/", &entry.name].concat()
            }
            Node::Fixed(index) => FIXED_FILES[index].path.into(),
            Node::Process(process, part) => format!("/proc/{}{}", process.0, part.path()).into(),
        }
    }

    /// Returns the target of a symbolic link, as the process `reader` sees it.
    pub(super) fn link_target(&self, reader: Pid, node: Node) -> Option<Name> {
        match node {
            Node::Own(id) => match &self.files.store.inode(id).attributes.kind {
                Kind::Link(target) => Some(target.clone()),
                _ => None,
            },
            Node::Real(id) => self.files.tree.real.entry(id).link_target.clone(),
            Node::Fixed(index) => FIXED_FILES[index].link_target_for(reader, self.running_thread()),
            Node::Process(process, part) => self.target_of_part(process, part).map(Name::from),
        }
    }
}
