//! Copies the files of a node into a real folder.

use super::Files;
use interregnum_sim::files::{FileId, Kind};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, symlink};
use std::path::Path;

impl Files {
    /// Writes the node's own files into an empty real folder, for the user. Folders that each node has are left out if they
    /// are empty.
    pub(crate) fn save(&self, folder: &Path) -> io::Result<()> {
        fs::create_dir_all(folder)?;
        let mut first_paths = BTreeMap::new();
        let mut unvisited = vec![(FileId::ROOT, folder.to_owned())];
        while let Some((id, path)) = unvisited.pop() {
            for (name, file) in &self.store.inode(id).entries {
                let inner = path.join(OsStr::from_bytes(name));
                let kind = &self.store.inode(*file).attributes.kind;
                if *kind != Kind::Folder || !file.is_first_file() {
                    fs::create_dir_all(&path)?;
                }
                match kind {
                    Kind::Folder if file.is_first_file() => unvisited.push((*file, inner)),
                    Kind::Folder => {
                        fs::create_dir(&inner)?;
                        unvisited.push((*file, inner));
                    }
                    Kind::Regular => match first_paths.get(file) {
                        Some(first) => fs::hard_link(first, inner)?,
                        None => {
                            self.save_file(*file, &inner)?;
                            first_paths.insert(*file, inner);
                        }
                    },
                    Kind::Link(target) => symlink(OsStr::from_bytes(target), inner)?,
                    Kind::Socket | Kind::Pipe => {}
                }
            }
        }
        Ok(())
    }

    fn save_file(&self, file: FileId, path: &Path) -> io::Result<()> {
        let copy = File::create_new(path)?;
        let content = &self.store.inode(file).content;
        copy.set_len(content.length())?;
        match self.mirrors.get(&file) {
            Some(mirror) => mirror.for_each_chunk(0..content.length(), |offset, bytes| {
                copy.write_all_at(bytes, offset)
            }),
            None => content.copy_to(|offset, bytes| copy.write_all_at(bytes, offset)),
        }
    }
}
