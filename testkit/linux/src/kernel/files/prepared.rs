//! The files that a step of preparation has left. They count as durable before the first life.

use super::tree::Tree;
use super::{Files, Inputs};
use interregnum_sim::files::{FileId, FirstFiles, Kind, Name, SavedFile};
use std::collections::BTreeMap;

/// That is the size of a disk.
const MAX_MEBIBYTES: u64 = 1_024;

#[derive(Default)]
pub(crate) struct PreparedFiles {
    /// Each folder comes before its content.
    entries: Vec<Entry>,
    /// The files by their ids in the preparation.
    files: BTreeMap<FileId, SavedFile>,
    /// The names of the root folder that are gone or have another file, each after the index of its folder.
    hidden: Vec<(Option<usize>, Name)>,
    pub(crate) inputs: Inputs,
    /// The first files with which the preparation began. The entries have what has become of them.
    pub(super) first_files: Vec<(String, Vec<u8>)>,
}

struct Entry {
    /// The index of its folder, or `None` for the root.
    folder: Option<usize>,
    name: Name,
    file: FileId,
}

impl Files {
    /// Returns all own files and folders. An error continues the name of the node.
    pub(crate) fn take_prepared(
        &mut self,
        first_files: Vec<(String, Vec<u8>)>,
        inputs: Inputs,
    ) -> Result<PreparedFiles, String> {
        self.absorb_all_mappings();
        self.empty_volatile_folders();
        let mut entries = Vec::new();
        let mut hidden = Vec::new();
        let mut files = BTreeMap::new();
        let mut total_bytes = 0;
        let mut unvisited = vec![(None, FileId::ROOT)];
        while let Some((folder, id)) = unvisited.pop() {
            for (_, name) in self.tree.hidden.iter().filter(|(owner, _)| *owner == id) {
                let own = self.store.inode(id).entries.get(name);
                if !own.is_some_and(|file| self.tree.covers_part_of_root(*file)) {
                    hidden.push((folder, name.clone()));
                }
            }
            for (name, file) in &self.store.inode(id).entries {
                if self.is_only_visited(*file) {
                    continue;
                }
                let inode = self.store.inode(*file);
                if inode.attributes.kind == Kind::Folder {
                    unvisited.push((Some(entries.len()), *file));
                }
                if files.insert(*file, SavedFile::of(inode)).is_none() {
                    total_bytes += inode.content.used_bytes();
                }
                if total_bytes > MAX_MEBIBYTES << 20 {
                    return Err(format!(
                        "has more than {MAX_MEBIBYTES} MiB of files after its preparation, which is the limit"
                    ));
                }
                entries.push(Entry { folder, name: name.clone(), file: *file });
            }
        }
        Ok(PreparedFiles { entries, files, hidden, inputs, first_files })
    }
}

impl PreparedFiles {
    pub(super) const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// An error continues the name of the node.
    pub(super) fn add_to(&self, files: &mut FirstFiles, tree: &mut Tree) -> Result<(), String> {
        let mut ids = Vec::new();
        let mut new_ids = BTreeMap::new();
        for Entry { folder, name, file: old_id } in &self.entries {
            let folder = folder.map_or(FileId::ROOT, |index| ids[index]);
            let attributes = &self.files[old_id].attributes;
            let added = match new_ids.get(old_id) {
                Some(file) => files.link(folder, name, *file),
                None => files.add(folder, name, attributes.kind.clone(), attributes.mode),
            };
            let Some(file) = added else {
                let name = String::from_utf8_lossy(name);
                return Err(format!(
                    "has `{name}` as a first file, but its preparation leaves another type of file there"
                ));
            };
            new_ids.insert(*old_id, file);
            ids.push(file);
        }
        for (old_id, file) in new_ids {
            self.files[&old_id].restore(files, file);
        }
        for (folder, name) in &self.hidden {
            let folder = folder.map_or(FileId::ROOT, |index| ids[index]);
            tree.hidden.insert((folder, name.clone()));
            // Each node has some folders, such as `/var/log`, which already show their real ones.
            let mut unvisited = Vec::from_iter(files.find(folder, name));
            while let Some(file) = unvisited.pop() {
                tree.covered.remove(&file);
                unvisited.extend(files.store().inode(file).entries.values());
            }
        }
        Ok(())
    }
}
