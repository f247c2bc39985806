//! Changes of names and attributes, and their journal.

use crate::files::name_syncs::UnsyncedNames;
use crate::files::records::{
    Area, Attributes, Body, Details, Edit, FILE_VOLUMES, FileId, Group, Kind, NAMES_VOLUME, Name,
    NameChange, Record, names_slot,
};
use crate::files::{Full, Inode, Store};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The journal is rewritten when it has this many records more than twice the number of names.
const SPARE_RECORDS: usize = 1_000;

#[derive(Default)]
pub(crate) struct Journal {
    /// The serial number of its last record.
    pub(crate) last: Option<u64>,
    /// The serial number of its last checkpoint.
    pub(crate) checkpoint: Option<u64>,
    /// The number of records from that checkpoint on.
    pub(crate) record_count: usize,
    /// The volumes that have its records.
    pub(crate) volumes: BTreeSet<u8>,
    /// The records that this life has found and accepted, also those before the checkpoint.
    pub(crate) replayed: Vec<Record>,
    /// The names of the first files, each after its folder.
    pub(crate) first_names: Vec<(FileId, Name)>,
    /// The first files, also those that have been removed.
    pub(crate) first_files: BTreeSet<FileId>,
    pub(crate) unsynced: UnsyncedNames,
}

impl Store {
    /// Creates a file under a name that is free.
    ///
    /// # Errors
    /// Fails if the disk has no room for another file or name.
    pub fn create(
        &mut self,
        folder: FileId,
        name: &[u8],
        kind: Kind,
        mode: u32,
    ) -> Result<FileId, Full> {
        let file = self.new_file_id()?;
        let attributes = Attributes { kind, mode, modified: self.now, accessed: self.now };
        let reused =
            self.free_numbers.extract_if((folder, 0)..=(folder, u64::MAX), |_, _| true).next();
        let number = reused.map_or(file.0, |((_, number), _)| number);
        let details = Details { number, changed: self.now, extended: Arc::default() };
        let mut edits = self.introduce(folder);
        edits.push(Edit::Attributes(file, attributes, details));
        edits.push(Edit::Name { folder, name: name.into(), file: Some(file) });
        self.commit(folder, self.subject_in(folder, name), NameChange::Create, &edits);
        if let Some((_, removed)) = reused {
            self.journal.unsynced.let_depend_on(self.inode(file).edited_at, removed);
        }
        Ok(file)
    }

    /// Creates a file that the disk never sees. The caller opens it at once. `label` stands for its name.
    ///
    /// # Errors
    /// Fails if the disk has no room for another file or name.
    pub fn create_unnamed(&mut self, label: &[u8], mode: u32) -> Result<FileId, Full> {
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
        // While there are few files, each gets a volume of its own. The search uses up numbers, more of them the fewer volumes
        // are free. So it ends early if syncs can tell the files on a volume apart.
        let mut used_volumes = BTreeSet::new();
        let max_count = if self.disk.separates_files { FILE_VOLUMES / 2 } else { FILE_VOLUMES };
        if self.inodes.len() < max_count.into() {
            used_volumes.extend(self.inodes.keys().map(|file| file.volume()));
        }
        loop {
            let file = FileId(self.new_area()?.0);
            if !used_volumes.contains(&file.volume()) {
                return Ok(file);
            }
        }
    }

    /// Gives a file that has a name a further one, which is free.
    ///
    /// # Errors
    /// Fails if the disk has no room for another file or name.
    pub fn link(&mut self, file: FileId, folder: FileId, name: &[u8]) -> Result<(), Full> {
        if self.free_files() == 0 {
            return Err(Full);
        }
        let mut edits = [self.introduce(file), self.introduce(folder)].concat();
        edits.push(Edit::Name { folder, name: name.into(), file: Some(file) });
        let change = NameChange::Link { target: self.subject(file) };
        self.commit(folder, self.subject_in(folder, name), change, &edits);
        Ok(())
    }

    /// Removes the name of a file or of an empty folder.
    pub fn remove(&mut self, folder: FileId, name: &[u8]) {
        let edits = [Edit::Name { folder, name: name.into(), file: None }];
        self.commit(folder, self.subject_in(folder, name), NameChange::Remove, &edits);
    }

    /// Moves a name, which replaces another file or an empty folder at its new place.
    pub fn rename(&mut self, from: (FileId, &[u8]), to: (FileId, &[u8])) {
        let file = self.inode(from.0).entries[from.1];
        let mut edits = [self.introduce(file), self.introduce(to.0)].concat();
        edits.push(Edit::Name { folder: to.0, name: to.1.into(), file: Some(file) });
        edits.push(Edit::Name { folder: from.0, name: from.1.into(), file: None });
        let change = NameChange::Rename { from: self.subject_in(from.0, from.1) };
        self.commit(to.0, self.subject_in(to.0, to.1), change, &edits);
    }

    /// Changes the mode and the times.
    pub fn set_attributes(&mut self, file: FileId, attributes: Attributes) {
        self.change_inode(file, attributes, self.inode(file).details.clone());
    }

    /// Sets an extended attribute, or removes it if the value is `None`.
    pub fn set_extended_attribute(&mut self, file: FileId, name: &[u8], value: Option<&[u8]>) {
        let inode = self.inode(file);
        let mut details = inode.details.clone();
        let extended = Arc::make_mut(&mut details.extended);
        match value {
            Some(value) => extended.insert(name.into(), value.into()),
            None => extended.remove(name),
        };
        self.change_inode(file, inode.attributes.clone(), details);
    }

    fn change_inode(&mut self, file: FileId, attributes: Attributes, mut details: Details) {
        details.changed = self.now;
        let inode = self.inode_mut(file);
        if inode.links == 0 {
            inode.attributes = attributes;
            inode.details = details;
            return;
        }
        let mut edits = self.introduce(file);
        edits.push(Edit::Attributes(file, attributes, details));
        self.commit(file, self.subject(file), NameChange::Attributes, &edits);
    }

    /// Returns the edit that gives a file its present attributes.
    fn edit_of_attributes(&self, file: FileId) -> Edit {
        let inode = self.inode(file);
        Edit::Attributes(file, inode.attributes.clone(), inode.details.clone())
    }

    /// Like [`Self::subject`], for a name that need not exist.
    pub fn subject_in(&self, folder: FileId, name: &[u8]) -> Arc<str> {
        let folder = self.subject(folder);
        format!("{}/{}", folder.trim_end_matches('/'), String::from_utf8_lossy(name)).into()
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
            edits.push(self.edit_of_attributes(next));
            next = inode.parent;
        }
        edits.reverse();
        if edits.is_empty() && !self.level.orders_names() {
            // The record that has created the file may be lost.
            edits.push(self.edit_of_attributes(file));
        }
        edits
    }

    /// Where names have no order, a sync of `owner` makes the change durable.
    fn commit(&mut self, owner: FileId, path: Arc<str>, change: NameChange, edits: &[Edit]) {
        let volume = if self.level.orders_names() { NAMES_VOLUME } else { owner.volume() };
        let record = self.append_to_journal(volume, path, change, edits);
        let mut unlinked = Vec::new();
        for edit in edits {
            unlinked.extend(self.apply(edit, record.serial));
        }
        self.note_unsynced_names(record, edits, &unlinked);
        self.note_volume(volume, edits);
        for file in unlinked {
            if self.inode(file).links == 0 {
                self.erase_after_removal(file);
                self.drop_if_unused(file);
            }
        }
        if self.journal.record_count > SPARE_RECORDS + 2 * self.name_count {
            self.write_checkpoint();
            if !self.level.orders_names() {
                // No sync of a folder would end the old records.
                self.disk.sync_volume(NAMES_VOLUME, "".into(), false);
            }
        }
    }

    fn append_to_journal(
        &mut self,
        volume: u8,
        path: Arc<str>,
        change: NameChange,
        edits: &[Edit],
    ) -> Record {
        let body = Body::Names { previous: self.journal.last, change, edits: edits.into() };
        let record = self.new_record(path, body);
        let serial = record.serial;
        self.disk.write(volume, names_slot(serial), record.clone());
        self.journal.last = Some(serial);
        self.journal.record_count += 1;
        self.journal.volumes.insert(volume);
        record
    }

    /// Lets the sync of each folder that a record changes cover the volume of that record.
    pub(crate) fn note_volume(&mut self, volume: u8, edits: &[Edit]) {
        for edit in edits {
            if let Edit::Name { folder, .. } = edit
                && ![NAMES_VOLUME, folder.volume()].contains(&volume)
                && let Some(inode) = self.inodes.get_mut(folder)
            {
                inode.other_volumes.insert(volume);
            }
        }
    }

    /// Changes the memory, and returns the file that has lost a name by it.
    pub(crate) fn apply(&mut self, edit: &Edit, serial: u64) -> Option<FileId> {
        match edit {
            Edit::Attributes(file, attributes, details) => {
                let inode = self.inodes.entry(*file).or_insert_with(|| Inode {
                    edit_before_allocation: serial,
                    ..Inode::new(*file, attributes.clone())
                });
                inode.attributes = attributes.clone();
                inode.details = details.clone();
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
        let now = self.now;
        let position = self.position_of(name);
        // The folder may be a first file of an earlier life.
        let parent = self.inodes.get_mut(&folder)?;
        if parent.entries.get(name) == file.as_ref() {
            return None;
        }
        parent.attributes.modified = now;
        parent.details.changed = now;
        let old = parent.entries.remove(name);
        parent.listing.remove(&position);
        if let Some(file) = file {
            parent.entries.insert(name.clone(), file);
            parent.listing.insert(position, name.clone());
            self.name_count += 1;
            let inode = self.inode_mut(file);
            inode.add_name(folder, name.clone());
            inode.details.changed = now;
            inode.edited_at = serial;
        }
        let inode = self.inode_mut(old?);
        inode.remove_name(folder, name);
        inode.details.changed = now;
        inode.edited_at = serial;
        self.name_count -= 1;
        old
    }

    fn erase_after_removal(&mut self, file: FileId) {
        let inode = &self.inodes[&file];
        if inode.attributes.kind != Kind::Regular {
            return;
        }
        let mut areas = BTreeSet::from([Area(file.0)]);
        areas.extend(inode.layers.iter().map(|layer| layer.area));
        for area in areas {
            self.disk.erase_after_sync(Group::JOURNAL, file.volume(), area.slots());
        }
    }

    /// Replaces the journal by one record with all differences from the first files.
    pub(crate) fn write_checkpoint(&mut self) {
        let mut attributes = Vec::new();
        let mut names = Vec::new();
        for (folder, name) in &self.journal.first_names {
            if self.inodes.get(folder).is_none_or(|inode| !inode.entries.contains_key(name)) {
                names.push(Edit::Name { folder: *folder, name: name.clone(), file: None });
            }
        }
        for (id, inode) in &self.inodes {
            if inode.is_in_journal && inode.links > 0 {
                attributes.push(self.edit_of_attributes(*id));
            }
            for (name, file) in &inode.entries {
                if self.inode(*file).is_in_journal {
                    names.push(Edit::Name { folder: *id, name: name.clone(), file: Some(*file) });
                }
            }
        }
        // Names need their inodes, and change the times of their folders.
        let edits = [attributes.as_slice(), &names, &attributes].concat();
        self.journal.record_count = 0;
        let record =
            self.append_to_journal(NAMES_VOLUME, "/".into(), NameChange::Checkpoint, &edits);
        self.journal.unsynced.forget_through(record.serial);
        self.erase_before_checkpoint(record.serial);
    }

    /// Ends the records that a checkpoint replaces, once it is durable.
    pub(crate) fn erase_before_checkpoint(&mut self, serial: u64) {
        self.journal.checkpoint = Some(serial);
        for volume in &self.journal.volumes {
            self.disk.erase_after_sync(Group::JOURNAL, *volume, names_slot(0)..names_slot(serial));
        }
    }
}

impl Inode {
    pub(crate) fn add_name(&mut self, folder: FileId, name: Name) {
        if self.links == 0 {
            self.parent = folder;
            self.name = name;
        } else {
            self.further_names.push((folder, name));
        }
        self.links += 1;
    }

    fn remove_name(&mut self, folder: FileId, name: &Name) {
        self.links -= 1;
        if self.parent != folder || self.name != *name {
            self.further_names.retain(|other| other.0 != folder || other.1 != *name);
        } else if let Some((newest_folder, newest_name)) = self.further_names.pop() {
            // After a rename, that is the new name.
            self.parent = newest_folder;
            self.name = newest_name;
        }
    }
}
