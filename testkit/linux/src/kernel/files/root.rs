//! Lets a node change the files of its root folder, while the real folder stays as it is.
//!
//! A folder becomes an own one when a program first finds it, and a file before its first change. Such a *copy* counts as a
//! first file, so no power failure can take it. Each later life begins with the copies of the earlier ones.

use super::Files;
use super::real::{Origin, RealId};
use super::tree::{Node, Tree};
use crate::kernel::call::Outcome;
use crate::kernel::{Departure, Kernel};
use interregnum_sim::files::{FIRST_TIME, FileId, FirstFiles, Kind, Name};
use nix::errno::Errno;
use std::collections::BTreeSet;
use std::sync::Arc;

#[derive(Clone)]
pub(crate) struct FileCopy {
    file: FileId,
    folder: FileId,
    name: Name,
    kind: Kind,
    mode: u32,
    inode: u64,
    bytes: Arc<[u8]>,
}

impl Tree {
    /// Adds the copies of earlier lives. After an upgrade, other first files may have their places, and another root folder may lack
    /// a folder. That stays only for the sake of a changed file.
    pub(super) fn add_copies(&mut self, copies: &[FileCopy], files: &mut FirstFiles) {
        let mut needed = BTreeSet::new();
        for copy in copies.iter().rev() {
            if copy.kind != Kind::Folder || needed.contains(&copy.file) {
                needed.extend([copy.file, copy.folder]);
            }
        }
        self.lay_over_root(files);
        for copy in copies {
            let FileCopy { folder, name, .. } = copy;
            if !files.store().exists(*folder) || files.find(*folder, name).is_some() {
                continue;
            }
            let real_folder = match self.find_beneath(*folder, name) {
                Some(Node::Real(real)) if self.real.entry(real).is_folder() => Some(real),
                _ => None,
            };
            if real_folder.is_none() && !needed.contains(&copy.file) {
                continue;
            }
            let Some(file) = files.add(*folder, name, copy.kind.clone(), copy.mode) else {
                continue;
            };
            files.fill(file, &copy.bytes);
            files.set_number(file, copy.inode);
            self.hidden.insert((*folder, name.clone()));
            if let Some(real) = real_folder.filter(|_| copy.kind == Kind::Folder) {
                self.covered.insert(file, real);
            }
            self.copies.push(copy.clone());
        }
    }

    /// Lets each first folder show its real one. No real name comes back when a first file is removed.
    fn lay_over_root(&mut self, files: &FirstFiles) {
        let store = files.store();
        let mut unvisited = vec![FileId::ROOT];
        while let Some(folder) = unvisited.pop() {
            for (name, file) in &store.inode(folder).entries {
                if let Some(Node::Real(real)) = self.find_beneath(folder, name)
                    && self.real.entry(real).origin == Origin::Root
                {
                    self.hidden.insert((folder, name.clone()));
                    if self.real.entry(real).is_folder() {
                        self.covered.insert(*file, real);
                    }
                }
                unvisited.push(*file);
            }
        }
    }

    pub(super) fn is_of_root(&self, node: Node) -> bool {
        matches!(node, Node::Real(real) if self.real.entry(real).origin == Origin::Root)
    }

    pub(super) fn covers_part_of_root(&self, folder: FileId) -> bool {
        self.covered.get(&folder).is_some_and(|real| self.is_of_root(Node::Real(*real)))
    }
}

impl Files {
    /// Returns the copies of all lives so far.
    pub(crate) fn copies(&self) -> Vec<FileCopy> {
        self.tree.copies.clone()
    }

    /// Returns true for a folder of the root folder in which nothing has changed.
    pub(super) fn is_only_visited(&self, file: FileId) -> bool {
        let inode = self.store.inode(file);
        self.tree.covers_part_of_root(file)
            && inode.changed() == FIRST_TIME
            && inode.entries.values().all(|inner| self.is_only_visited(*inner))
    }

    /// Turns a folder of the root folder into an own one.
    pub(super) fn enter(&mut self, node: Node) -> Node {
        match node {
            Node::Real(real)
                if self.tree.is_of_root(node) && self.tree.real.entry(real).is_folder() =>
            {
                let folder = self.add_copy(real, Kind::Folder, Arc::default());
                self.tree.covered.insert(folder, real);
                Node::Own(folder)
            }
            _ => node,
        }
    }

    fn add_copy(&mut self, real: RealId, kind: Kind, bytes: Arc<[u8]>) -> FileId {
        let entry = self.tree.real.entry(real);
        let Node::Own(folder) = entry.parent else {
            unreachable!("each folder that a program has found is an own one")
        };
        let name = entry.name.clone();
        let mode = entry.mode & 0o777;
        let inode = entry.inode;
        let file = self.store.add_first_file(folder, &name, kind.clone(), mode, inode, &bytes);
        self.tree.hidden.insert((folder, name.clone()));
        self.tree.copies.push(FileCopy { file, folder, name, kind, mode, inode, bytes });
        file
    }
}

impl Kernel {
    /// Prepares a change of the content or the attributes of a file.
    pub(super) fn make_changeable(&mut self, node: Node) -> Outcome<Node> {
        if let Node::Real(real) = node
            && self.files.tree.is_of_root(node)
            && self.files.tree.real.entry(real).has_hard_links
        {
            let path = String::from_utf8_lossy(&self.path_of(node)).into_owned();
            self.departures.push(Departure::BrokenHardLink(path));
        }
        self.make_own(node)
    }

    /// Turns a file of the root folder into an own one. Only the mappings that it has so far keep its old content.
    pub(super) fn make_own(&mut self, node: Node) -> Outcome<Node> {
        let Node::Real(real) = node else { return Ok(node) };
        let files = &mut self.files;
        let entry = files.tree.real.entry(real);
        let file = match &entry.link_target {
            _ if entry.origin != Origin::Root => return Ok(node),
            _ if let Some(file) = entry.copy => return Ok(Node::Own(file)),
            Some(target) => files.add_copy(real, Kind::Link(target.clone()), Arc::default()),
            None if entry.size > files.store.free_bytes() => return Err(Errno::ENOSPC.into()),
            None => files.add_copy(real, Kind::Regular, entry.read()?.into()),
        };
        let copy = Node::Own(file);
        // One call may have found the file by two paths.
        files.tree.real.entry_mut(real).copy = Some(file);
        files.locks.move_to(node, copy);
        self.move_watches(node, copy);
        for id in Vec::from_iter(self.objects.all().map(|(id, _)| id)) {
            if self.node_of(id) == Some(node) {
                self.open_file_mut(id).node = copy;
                self.files.store.open(file);
            }
        }
        Ok(copy)
    }
}
