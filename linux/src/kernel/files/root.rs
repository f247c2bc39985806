//! Lets a node change the files of its root folder, while the real folder stays as it is.
//!
//! A folder becomes an own one when a program first finds it, and a file before its first change. Such a *copy* counts as a
//! first file, so no power failure can take it. Each later life begins with the copies of the earlier ones.

use super::real::{Origin, RealId};
use super::tree::{Node, Tree};
use super::{Files, UsedFile};
use crate::kernel::call::Outcome;
use interregnum_files::{FileId, FirstFiles, Kind, Name};
use nix::errno::Errno;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub(crate) struct FileCopy {
    folder: FileId,
    name: Name,
    kind: Kind,
    mode: u32,
    bytes: Arc<[u8]>,
}

impl FileCopy {
    /// After an upgrade, other first files may have taken its place.
    pub(super) fn add_to(&self, files: &mut FirstFiles) {
        if files.store().exists(self.folder)
            && files.find(self.folder, &self.name).is_none()
            && let Some(file) = files.add(self.folder, &self.name, self.kind.clone(), self.mode)
        {
            files.fill(file, &self.bytes);
        }
    }
}

impl Tree {
    /// Lets each first folder show its real one. No real name comes back when a first file is removed.
    pub(super) fn lay_over_root(&mut self, files: &FirstFiles) {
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

    pub(crate) fn used_files(&self) -> Vec<UsedFile> {
        self.tree.real.used_files()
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

    /// Turns a file of the root folder into an own one. Earlier descriptors of it keep reading its old content.
    pub(super) fn make_changeable(&mut self, node: Node) -> Outcome<Node> {
        let Node::Real(real) = node else { return Ok(node) };
        let entry = self.tree.real.entry(real);
        if entry.origin != Origin::Root {
            return Ok(node);
        }
        let file = match (entry.copy, &entry.link_target) {
            (Some(file), _) if self.store.exists(file) => file,
            (Some(_), _) => return Err(Errno::ENOENT.into()),
            (None, Some(target)) => self.add_copy(real, Kind::Link(target.clone()), Arc::default()),
            (None, None) if entry.size > self.store.free_bytes() => {
                return Err(Errno::ENOSPC.into());
            }
            (None, None) => self.add_copy(real, Kind::Regular, entry.read()?.into()),
        };
        Ok(Node::Own(file))
    }

    fn add_copy(&mut self, real: RealId, kind: Kind, bytes: Arc<[u8]>) -> FileId {
        let entry = self.tree.real.entry_mut(real);
        let Node::Own(folder) = entry.parent else {
            unreachable!("each folder that a program has found is an own one")
        };
        let name = entry.name.clone();
        let mode = entry.mode & 0o777;
        let file = self.store.add_first_file(folder, &name, (kind.clone(), mode), &bytes);
        entry.copy = Some(file);
        self.tree.hidden.insert((folder, name.clone()));
        self.tree.copies.push(FileCopy { folder, name, kind, mode, bytes });
        file
    }
}
