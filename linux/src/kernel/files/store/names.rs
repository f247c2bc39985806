//! Changes of names and attributes, and their journal.

use super::records::{Attributes, Body, Edit, FileId, Kind, NAMES_VOLUME, Name};
use super::{Full, Inode, Store};
use interregnum_core::DiskSlot;

/// The journal is rewritten when it has this many records more than twice the number of names.
const SPARE_RECORDS: usize = 1_000;

#[derive(Default)]
pub(super) struct Journal {
    /// The serial number of its last record.
    pub(super) last: Option<u64>,
    pub(super) record_count: usize,
    /// The names of the first files, each after its folder.
    pub(super) first_names: Vec<(FileId, Name)>,
}

impl Store {
    /// Creates a file under a name that is free.
    pub(crate) fn create(
        &mut self,
        folder: FileId,
        name: &[u8],
        kind: Kind,
        mode: u32,
    ) -> Result<FileId, Full> {
        let file = self.new_file_id()?;
        let attributes = Attributes { kind, mode, modified: self.now, accessed: self.now };
        let mut edits = self.introduce(folder);
        edits.push(Edit::Attributes(file, attributes));
        edits.push(Edit::Name { folder, name: name.into(), file: Some(file) });
        self.commit(edits, format!("create {}", self.subject_in(folder, name)));
        Ok(file)
    }

    /// Creates a file that the disk never sees. The caller opens it at once. `label` stands for its name.
    pub(crate) fn create_unnamed(&mut self, label: &[u8], mode: u32) -> Result<FileId, Full> {
        let file = self.new_file_id()?;
        let attributes =
            Attributes { kind: Kind::Regular, mode, modified: self.now, accessed: self.now };
        self.inodes.insert(file, Inode { name: label.into(), ..Inode::new(file, attributes) });
        Ok(file)
    }

    fn new_file_id(&mut self) -> Result<FileId, Full> {
        if self.free_files() == 0 {
            return Err(Full);
        }
        Ok(FileId(self.new_area()?.0))
    }

    /// Gives a file that has a name a further one, which is free.
    pub(crate) fn link(&mut self, file: FileId, folder: FileId, name: &[u8]) -> Result<(), Full> {
        if self.free_files() == 0 {
            return Err(Full);
        }
        let mut edits = [self.introduce(file), self.introduce(folder)].concat();
        edits.push(Edit::Name { folder, name: name.into(), file: Some(file) });
        self.commit(
            edits,
            format!("link {} to {}", self.subject_in(folder, name), self.subject(file)),
        );
        Ok(())
    }

    /// Removes the name of a file or of an empty folder.
    pub(crate) fn remove(&mut self, folder: FileId, name: &[u8]) {
        let edits = vec![Edit::Name { folder, name: name.into(), file: None }];
        self.commit(edits, format!("remove {}", self.subject_in(folder, name)));
    }

    /// Moves a name, which replaces another file or an empty folder at its new place.
    pub(crate) fn rename(&mut self, from: (FileId, &[u8]), to: (FileId, &[u8])) {
        let file = self.inode(from.0).entries[from.1];
        let mut edits = [self.introduce(file), self.introduce(to.0)].concat();
        edits.push(Edit::Name { folder: to.0, name: to.1.into(), file: Some(file) });
        edits.push(Edit::Name { folder: from.0, name: from.1.into(), file: None });
        let old = self.subject_in(from.0, from.1);
        let new = self.subject_in(to.0, to.1);
        self.commit(edits, format!("rename {old} to {new}"));
    }

    pub(crate) fn set_attributes(&mut self, file: FileId, attributes: Attributes) {
        if self.inode(file).links == 0 {
            self.inode_mut(file).attributes = attributes;
            return;
        }
        let mut edits = self.introduce(file);
        edits.push(Edit::Attributes(file, attributes));
        self.commit(edits, format!("set the mode or times of {}", self.subject(file)));
    }

    fn subject_in(&self, folder: FileId, name: &[u8]) -> String {
        format!("{}/{}", self.subject(folder).trim_end_matches('/'), String::from_utf8_lossy(name))
    }

    /// Returns the edits that add a first file and its folders to the journal, because a later life may have other first files.
    fn introduce(&self, file: FileId) -> Vec<Edit> {
        let mut edits = Vec::new();
        let mut next = file;
        while next != FileId::ROOT && !self.inode(next).is_in_journal {
            let inode = self.inode(next);
            edits.push(Edit::Name {
                folder: inode.parent,
                name: inode.name.clone(),
                file: Some(next),
            });
            edits.push(Edit::Attributes(next, inode.attributes.clone()));
            next = inode.parent;
        }
        edits.reverse();
        edits
    }

    fn commit(&mut self, edits: Vec<Edit>, subject: String) {
        let serial = self.append_to_journal(&edits, subject);
        let mut unlinked = Vec::new();
        for edit in &edits {
            unlinked.extend(self.apply(edit, serial));
        }
        for file in unlinked {
            if self.inode(file).links == 0 {
                self.erase_after_removal(file);
                self.drop_if_unused(file);
            }
        }
        if self.journal.record_count > SPARE_RECORDS + 2 * self.name_count {
            self.rewrite_journal();
        }
    }

    /// Returns the serial number of the new record.
    fn append_to_journal(&mut self, edits: &[Edit], subject: String) -> u64 {
        let body = Body::Names { previous: self.journal.last, edits: edits.into() };
        let record = self.new_record(subject.into(), body);
        let serial = record.serial;
        self.disk.write(None, DiskSlot(serial), record);
        self.journal.last = Some(serial);
        self.journal.record_count += 1;
        serial
    }

    /// Changes the memory, and returns the file that has lost a name by it.
    pub(super) fn apply(&mut self, edit: &Edit, serial: u64) -> Option<FileId> {
        match edit {
            Edit::Attributes(file, attributes) => {
                let inode = self
                    .inodes
                    .entry(*file)
                    .or_insert_with(|| Inode::new(*file, attributes.clone()));
                inode.attributes = attributes.clone();
                inode.is_in_journal = true;
                inode.edited_at = serial;
                inode.attributes_at = serial;
                None
            }
            Edit::Name { folder, name, file } => self.set_name(*folder, name, *file, serial),
        }
    }

    fn set_name(
        &mut self,
        folder: FileId,
        name: &Name,
        file: Option<FileId>,
        serial: u64,
    ) -> Option<FileId> {
        // The folder may be a first file of an earlier life.
        let parent = self.inodes.get_mut(&folder)?;
        if parent.entries.get(name) == file.as_ref() {
            return None;
        }
        parent.attributes.modified = self.now;
        let old = parent.entries.remove(name);
        if let Some(file) = file {
            parent.entries.insert(name.clone(), file);
            self.name_count += 1;
            let inode = self.inode_mut(file);
            inode.links += 1;
            inode.parent = folder;
            inode.name = name.clone();
            inode.edited_at = serial;
        }
        let inode = self.inode_mut(old?);
        inode.links -= 1;
        inode.edited_at = serial;
        self.name_count -= 1;
        old
    }

    fn erase_after_removal(&mut self, file: FileId) {
        let inode = &self.inodes[&file];
        if inode.attributes.kind != Kind::Regular {
            return;
        }
        for area in inode.layers.iter().map(|layer| layer.area).chain(inode.length_area) {
            self.disk.erase_after_sync(NAMES_VOLUME, file.volume(), area.slots());
        }
    }

    /// Replaces the journal by one record with all differences from the first files.
    pub(super) fn rewrite_journal(&mut self) {
        let mut attributes = Vec::new();
        let mut names = Vec::new();
        for (folder, name) in &self.journal.first_names {
            if self.inodes.get(folder).is_none_or(|inode| !inode.entries.contains_key(name)) {
                names.push(Edit::Name { folder: *folder, name: name.clone(), file: None });
            }
        }
        for (id, inode) in &self.inodes {
            if inode.is_in_journal && inode.links > 0 {
                attributes.push(Edit::Attributes(*id, inode.attributes.clone()));
            }
            for (name, file) in &inode.entries {
                if self.inode(*file).is_in_journal {
                    names.push(Edit::Name { folder: *id, name: name.clone(), file: Some(*file) });
                }
            }
        }
        // Names need their inodes, and change the times of their folders.
        let edits = [attributes.as_slice(), &names, &attributes].concat();
        self.journal.last = None;
        self.journal.record_count = 0;
        let serial = self.append_to_journal(&edits, "all names".to_owned());
        self.disk.erase_after_sync(NAMES_VOLUME, NAMES_VOLUME, DiskSlot(0)..DiskSlot(serial));
    }
}
