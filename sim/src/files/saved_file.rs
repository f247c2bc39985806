//! Carries a file from one store into the first files of another, as `cp --archive` would.

use crate::files::records::{Attributes, Edit, FileId};
use crate::files::{Content, FirstFiles, Inode, Name};
use std::collections::BTreeMap;
use std::sync::Arc;

/// All of a file but its names and the number of its inode.
#[doc(hidden)]
#[non_exhaustive]
pub struct SavedFile {
    /// Its kind, mode and times.
    pub attributes: Attributes,
    content: Content,
    extended: Arc<BTreeMap<Name, Arc<[u8]>>>,
}

impl SavedFile {
    /// The result shares its bytes with the file.
    #[doc(hidden)]
    pub fn of(inode: &Inode) -> Self {
        Self {
            attributes: inode.attributes.clone(),
            content: inode.content.clone(),
            extended: inode.details.extended.clone(),
        }
    }

    /// Makes a file of the same kind equal to this one. A folder should have its names by then, because they change its time.
    #[doc(hidden)]
    pub fn restore(&self, files: &mut FirstFiles, file: FileId) {
        let inode = files.0.inode_mut(file);
        inode.attributes = self.attributes.clone();
        inode.content = self.content.clone();
        inode.details.extended = self.extended.clone();
    }
}

impl FirstFiles {
    /// Gives a file a further name, unless that name is taken.
    #[doc(hidden)]
    pub fn link(&mut self, folder: FileId, name: &[u8], file: FileId) -> Option<FileId> {
        if self.find(folder, name).is_some() {
            return None;
        }
        self.0.apply(&Edit::Name { folder, name: name.into(), file: Some(file) }, 0);
        self.0.journal.first_names.push((folder, name.into()));
        Some(file)
    }
}
