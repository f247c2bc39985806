//! The changes of names that a sync covers at the level Linux.
//!
//! A sync of a folder or of a file covers only the changes that concern it, and those on which they build. If that leaves
//! other changes unsynced, the covered ones are copied to another volume, much as btrfs copies them to its log.

use crate::files::records::{
    Body, Edit, FileId, Kind, NAMES_VOLUME, Name, RANGE_VOLUME, Record, SyncId, names_slot,
};
use crate::files::{Level, Store};
use std::collections::{BTreeMap, BTreeSet};

/// Each sync looks at all listed changes. If there are more, it covers the whole journal, as a sync on ext4 does.
const MAX_LISTED_CHANGES: usize = 1_000;

/// The changes of names that may not be durable yet.
#[derive(Default)]
pub(crate) struct UnsyncedNames {
    /// The latest ones, by their serial numbers.
    listed: BTreeMap<u64, Change>,
    /// The serial number of the latest one that is not listed.
    unlisted_through: Option<u64>,
    /// The journal is known to be durable before this serial number.
    pub(crate) durable_before: u64,
}

struct Change {
    record: Record,
    /// The files and folders whose names or attributes it changes.
    files: Vec<FileId>,
    /// The names that it changes, each after its folder.
    names: Vec<(FileId, Name)>,
    /// True if it renames or removes a folder. It may then build on any change below that folder.
    takes_folder_away: bool,
}

impl UnsyncedNames {
    /// Lets each sync of names cover the whole journal, until that is durable through this serial number.
    pub(crate) fn forget_through(&mut self, serial: u64) {
        self.listed.clear();
        self.unlisted_through = Some(serial);
    }

    pub(crate) fn on_sync_of_journal(&mut self, last_serial: u64) {
        self.durable_before = self.durable_before.max(last_serial + 1);
        self.listed = self.listed.split_off(&self.durable_before);
    }

    pub(crate) fn on_sync_of_copies(&mut self, serials: &[u64]) {
        for serial in serials {
            self.listed.remove(serial);
        }
    }

    /// Lets each sync that covers this change also cover the earlier changes of a file.
    pub(crate) fn let_depend_on(&mut self, serial: u64, file: FileId) {
        if let Some(change) = self.listed.get_mut(&serial) {
            change.files.push(file);
        }
    }

    fn contains(&self, serial: u64) -> bool {
        let may_be_unlisted = self.unlisted_through >= Some(serial);
        serial >= self.durable_before && (may_be_unlisted || self.listed.contains_key(&serial))
    }

    /// Returns the changes that a sync of this file or folder covers, or `None` if it covers the whole journal.
    fn covered_by(&self, synced: FileId) -> Option<Vec<Record>> {
        if self.unlisted_through >= Some(self.durable_before) {
            return None;
        }
        let mut files = BTreeSet::from([synced]);
        let mut names = BTreeSet::new();
        let mut covered = Vec::new();
        for change in self.listed.values().rev() {
            let has_name = change.names.iter().any(|it| it.0 == synced || names.contains(it));
            let has_file = change.files.iter().any(|file| files.contains(file));
            if !has_name && !has_file {
                continue;
            }
            if change.takes_folder_away {
                return None;
            }
            files.extend(&change.files);
            files.extend(change.names.iter().map(|(folder, _)| folder));
            names.extend(&change.names);
            covered.push(change.record.clone());
        }
        if covered.len() < self.listed.len() { Some(covered) } else { None }
    }
}

impl Store {
    /// `unlinked` are the files that have lost a name by these edits.
    pub(crate) fn note_unsynced_names(
        &mut self,
        record: Record,
        edits: &[Edit],
        unlinked: &[FileId],
    ) {
        if self.level != Level::Linux || self.journal.unsynced.listed.len() == MAX_LISTED_CHANGES {
            return self.journal.unsynced.forget_through(record.serial);
        }
        let mut files = unlinked.to_vec();
        let mut names = Vec::new();
        for edit in edits {
            match edit {
                Edit::Attributes(file, ..) => files.push(*file),
                Edit::Name { folder, name, file } => {
                    files.extend(file);
                    names.push((*folder, name.clone()));
                }
            }
        }
        let takes_folder_away =
            unlinked.iter().any(|file| self.inode(*file).attributes.kind == Kind::Folder);
        let change = Change { record, files, names, takes_folder_away };
        self.journal.unsynced.listed.insert(change.record.serial, change);
    }

    /// Returns true if a sync of this file can cover the change of names with this serial number, and that is not durable yet.
    pub(crate) fn is_unsynced_edit(&self, file: FileId, serial: u64) -> bool {
        self.level == Level::Linux
            && self.inode(file).is_in_journal
            && self.journal.unsynced.contains(serial)
    }

    /// Begins the sync of the names that concern a file or a folder, at a level at which names have an order.
    pub(crate) fn sync_names_of(&mut self, file: FileId) -> SyncId {
        let path = self.subject(file);
        let is_for_name = self.inode(file).attributes.kind == Kind::Regular;
        let Some(records) = self.journal.unsynced.covered_by(file) else {
            return self.disk.sync_volume(NAMES_VOLUME, path, is_for_name);
        };
        if !records.is_empty() {
            let copies = self.new_record(path.clone(), Body::NameCopies(records.into()));
            self.disk.write(RANGE_VOLUME, names_slot(copies.serial), copies);
            self.journal.volumes.insert(RANGE_VOLUME);
        }
        self.disk.sync_volume(RANGE_VOLUME, path, is_for_name)
    }
}
