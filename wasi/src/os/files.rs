//! The file system of a node. Reads use a copy in memory, and each change is also written to the simulated disk.

use super::Errno;
use super::memory::index;
use super::records::{
    DiskChange, Entry, NAMES, NAMES_VOLUME, Record, SECTOR_BYTES, Synced, sector_place,
};
use interregnum_core::{DiskImage, DiskPlace, SlotContent, Volume};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

pub(super) const MAX_DATA_BYTES: usize = 64 << 20;
const MAX_ENTRIES: usize = 512;
pub(super) const MAX_PATH_BYTES: usize = 1_024;

#[derive(Default)]
struct File {
    number: u64,
    /// The last name.
    path: Arc<str>,
    content: Vec<u8>,
    open_count: u32,
    state: FileState,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum FileState {
    Named,
    /// A power failure could bring its name back.
    #[default]
    Deleted,
    DurablyDeleted,
}

pub(crate) struct Files {
    /// The folders and files by their paths, without the root.
    entries: BTreeMap<Arc<str>, Entry>,
    /// The files by their volumes.
    files: BTreeMap<u8, File>,
    last_number: u64,
    /// The number of syncs that are under way. Until they end, the module does not run.
    pub(crate) sync_count: usize,
    pub(super) changes: Vec<DiskChange>,
    /// The bytes by which the present call has made files grow. They cost fuel.
    pub(super) added_bytes: usize,
}

impl Files {
    /// Reads the files of a node's `life`. Damaged sectors become noise, which `seed` chooses.
    pub(crate) fn recover(image: &DiskImage<Record>, life: u32, seed: u64) -> Self {
        let entries = match image.record(NAMES) {
            Some(Record::Names { entries, .. }) => BTreeMap::clone(entries),
            _ => ["/data", "/tmp"].map(|path| (path.into(), Entry::Folder)).into(),
        };
        let used_volumes = image.iter().filter_map(|(place, _)| match place.volume {
            Volume::Local(volume) if volume != NAMES_VOLUME => Some((volume, File::default())),
            _ => None,
        });
        let (files, last_number) = (used_volumes.collect(), u64::from(life) << 32);
        let mut all = Self {
            entries: entries.clone(),
            files,
            last_number,
            sync_count: 0,
            changes: Vec::new(),
            added_bytes: 0,
        };
        let mut rng = SeededRng::new(seed, RandomSource::Workload);
        for (path, entry) in entries {
            let Entry::File { number, volume } = entry else { continue };
            let (content, length) = read_file(image, (number, volume), &mut rng);
            all.files.insert(
                volume,
                File { number, path, content, open_count: 0, state: FileState::Named },
            );
            // Bytes beyond the length would come back if the file grew, and the write of their sector were lost.
            let has_excess = all.content(volume).len() > length;
            if has_excess {
                all.truncate(volume, length);
                all.begin_sync(volume);
            }
        }
        all
    }

    pub(super) fn entry(&self, path: &str) -> Option<Entry> {
        if path.is_empty() { Some(Entry::Folder) } else { self.entries.get(path).copied() }
    }

    pub(super) fn entry_on(&self, volume: u8) -> Entry {
        Entry::File { number: self.files[&volume].number, volume }
    }

    pub(super) fn require_folder(&self, path: &str) -> Result<(), Errno> {
        (self.entry(path).ok_or(Errno::NotFound)? == Entry::Folder)
            .then_some(())
            .ok_or(Errno::NotFolder)
    }

    /// Returns the names in a folder.
    pub(super) fn children<'f>(
        &'f self,
        folder: &'f str,
    ) -> impl Iterator<Item = (&'f str, Entry)> {
        let below = self
            .entries
            .iter()
            .filter_map(move |(path, entry)| Some((below(path, folder)?, *entry)));
        below.filter(|(name, _)| !name.contains('/'))
    }

    pub(super) fn content(&self, volume: u8) -> &[u8] {
        &self.files[&volume].content
    }

    fn file_mut(&mut self, volume: u8) -> &mut File {
        self.files.get_mut(&volume).expect("a named or open file keeps its volume")
    }

    pub(super) fn free_volume(&self) -> Option<u8> {
        (NAMES_VOLUME + 1..=u8::MAX).find(|volume| !self.files.contains_key(volume))
    }

    pub(super) fn create(&mut self, path: String) -> Result<u8, Errno> {
        let (volume, number, path) =
            (self.free_volume().ok_or(Errno::NoSpace)?, self.last_number + 1, Arc::from(path));
        self.add_entry(Arc::clone(&path), Entry::File { number, volume })?;
        self.files
            .insert(volume, File { number, path, state: FileState::Named, ..File::default() });
        self.last_number = number;
        Ok(volume)
    }

    pub(super) fn create_folder(&mut self, path: String) -> Result<(), Errno> {
        self.add_entry(path.into(), Entry::Folder)
    }

    fn add_entry(&mut self, path: Arc<str>, entry: Entry) -> Result<(), Errno> {
        match self.entry(&path) {
            Some(_) => return Err(Errno::Exists),
            None if self.entries.len() >= MAX_ENTRIES => return Err(Errno::NoSpace),
            None => self.entries.insert(Arc::clone(&path), entry),
        };
        self.write_names(format!("create {path}"));
        Ok(())
    }

    pub(super) fn remove(&mut self, path: &str, is_folder: bool) -> Result<(), Errno> {
        self.unlink(path, is_folder)?;
        self.write_names(format!("remove {path}"));
        Ok(())
    }

    fn unlink(&mut self, path: &str, is_folder: bool) -> Result<(), Errno> {
        match (self.entry(path).ok_or(Errno::NotFound)?, is_folder) {
            (Entry::Folder, false) => return Err(Errno::IsFolder),
            (Entry::File { .. }, true) => return Err(Errno::NotFolder),
            (Entry::Folder, true) if path.is_empty() => return Err(Errno::Busy),
            (Entry::Folder, true) if self.children(path).next().is_some() => {
                return Err(Errno::NotEmpty);
            }
            (Entry::Folder, true) => {}
            (Entry::File { volume, .. }, false) => self.file_mut(volume).state = FileState::Deleted,
        }
        self.entries.remove(path);
        self.release_deleted();
        Ok(())
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) -> Result<(), Errno> {
        let entry = self.entry(from).ok_or(Errno::NotFound)?;
        let moved: Vec<_> = self
            .entries
            .keys()
            .filter(|path| ***path == *from || below(path, from).is_some())
            .cloned()
            .collect();
        if from == to {
            return Ok(());
        } else if below(to, from).is_some() {
            return Err(Errno::Invalid);
        } else if moved.iter().any(|path| path.len() - from.len() + to.len() > MAX_PATH_BYTES) {
            return Err(Errno::NameTooLong);
        } else if self.entry(to).is_some() {
            self.unlink(to, entry == Entry::Folder)?;
        }
        for old in moved {
            let (new, Some(entry)) =
                (Arc::from(old.replacen(from, to, 1)), self.entries.remove(&old))
            else {
                continue;
            };
            if let Entry::File { volume, .. } = entry {
                self.file_mut(volume).path = Arc::clone(&new);
            }
            self.entries.insert(new, entry);
        }
        self.write_names(format!("rename {from} to {to}"));
        Ok(())
    }

    fn write_names(&mut self, change: String) {
        self.changes.push(DiskChange::Write(
            NAMES,
            vec![Record::Names { entries: Arc::new(self.entries.clone()), change }],
        ));
    }

    pub(super) fn open(&mut self, volume: u8) {
        self.file_mut(volume).open_count += 1;
    }

    pub(super) fn close(&mut self, volume: u8) {
        self.file_mut(volume).open_count -= 1;
        self.release_deleted();
    }

    /// Frees the memory of deleted files that are closed, and their volumes once the deletion is durable.
    fn release_deleted(&mut self) {
        self.files.retain(|volume, file| {
            let is_unused = file.state != FileState::Named && file.open_count == 0;
            let is_free = is_unused && file.state == FileState::DurablyDeleted;
            if is_unused {
                file.content = Vec::new();
            }
            self.changes.extend(is_free.then(|| DiskChange::Erase(DiskPlace::local(*volume, 0))));
            !is_free
        });
    }

    pub(super) fn write(&mut self, volume: u8, at: usize, bytes: &[u8]) -> Result<(), Errno> {
        let (old_length, end) = (self.content(volume).len(), at.saturating_add(bytes.len()));
        self.grow(volume, end)?;
        self.file_mut(volume).content[at..end].copy_from_slice(bytes);
        self.write_sectors(volume, at..end);
        if end > old_length {
            self.write_length(volume);
        }
        Ok(())
    }

    pub(super) fn resize(&mut self, volume: u8, length: usize) -> Result<(), Errno> {
        if length < self.content(volume).len() {
            self.truncate(volume, length);
        } else if length > self.content(volume).len() {
            self.grow(volume, length)?;
            self.write_length(volume);
        }
        Ok(())
    }

    fn grow(&mut self, volume: u8, length: usize) -> Result<(), Errno> {
        let used: usize = self.files.values().map(|file| file.content.len()).sum();
        let old_length = self.content(volume).len();
        if length.saturating_sub(old_length) > MAX_DATA_BYTES.saturating_sub(used) {
            return Err(Errno::NoSpace);
        }
        self.added_bytes += length.saturating_sub(old_length);
        self.file_mut(volume).content.resize(length.max(old_length), 0);
        Ok(())
    }

    fn truncate(&mut self, volume: u8, length: usize) {
        self.file_mut(volume).content.truncate(length);
        self.file_mut(volume).content.shrink_to_fit();
        self.write_length(volume);
        self.write_sectors(volume, length - length % SECTOR_BYTES..length);
        self.changes.push(DiskChange::Erase(sector_place(volume, length.div_ceil(SECTOR_BYTES))));
    }

    fn write_length(&mut self, volume: u8) {
        let File { number, path, content, .. } = &self.files[&volume];
        let record =
            Record::Length { file: *number, path: Arc::clone(path), length: content.len() };
        self.changes.push(DiskChange::Write(DiskPlace::local(volume, 0), vec![record]));
    }

    /// Writes the sectors that contain these bytes.
    fn write_sectors(&mut self, volume: u8, changed: Range<usize>) {
        let (File { number, path, content, .. }, first) =
            (&self.files[&volume], changed.start / SECTOR_BYTES);
        let sector = |offset: usize| {
            let bytes: Arc<[u8]> = content[offset..content.len().min(offset + SECTOR_BYTES)].into();
            let change =
                changed.start.saturating_sub(offset)..bytes.len().min(changed.end - offset);
            Record::Sector { file: *number, path: Arc::clone(path), bytes, offset, change }
        };
        let records: Vec<_> =
            (first * SECTOR_BYTES..changed.end).step_by(SECTOR_BYTES).map(sector).collect();
        self.changes.extend(
            (!records.is_empty()).then(|| DiskChange::Write(sector_place(volume, first), records)),
        );
    }

    pub(super) fn begin_sync(&mut self, volume: u8) {
        let synced = self
            .files
            .get(&volume)
            .map_or(Synced::Directory, |file| Synced::File(Arc::clone(&file.path)));
        self.changes.push(DiskChange::Sync(volume, synced));
        self.sync_count += 1;
    }

    pub(super) fn end_sync(&mut self, synced: &Synced, is_durable: bool) {
        self.sync_count = self.sync_count.saturating_sub(1);
        match (synced, is_durable) {
            // As on Linux, a later sync does not cover the data of a failed one.
            (Synced::File(_), _) => {}
            (Synced::Directory, false) => self.write_names("after a failed sync".to_owned()),
            (Synced::Directory, true) => {
                let deleted =
                    self.files.values_mut().filter(|file| file.state == FileState::Deleted);
                deleted.for_each(|file| file.state = FileState::DurablyDeleted);
                self.release_deleted();
            }
        }
    }
}

/// Returns the rest of a path that leads through a folder.
fn below<'p>(path: &'p str, folder: &str) -> Option<&'p str> {
    path.strip_prefix(folder)?.strip_prefix('/')
}

/// Returns all bytes of a file that are on the disk, and its length. There are at least that many.
fn read_file(
    image: &DiskImage<Record>,
    (number, volume): (u64, u8),
    rng: &mut SeededRng,
) -> (Vec<u8>, usize) {
    let (mut content, mut length) = (Vec::new(), Some(0));
    for (slot, found) in
        image.range(Volume::Local(volume), 0..(MAX_DATA_BYTES / SECTOR_BYTES) as u64 + 1)
    {
        let noise: Vec<u8>;
        let bytes = match (found, slot.0) {
            (SlotContent::Intact { record: Record::Length { file, length: found, .. }, .. }, 0)
                if *file == number =>
            {
                length = Some(*found);
                continue;
            }
            (SlotContent::Damaged | SlotContent::Unreadable, 0) => {
                length = None;
                continue;
            }
            (SlotContent::Intact { record: Record::Sector { file, bytes, .. }, .. }, 1..)
                if *file == number =>
            {
                &**bytes
            }
            (SlotContent::Damaged | SlotContent::Unreadable, _) => {
                noise = (0..SECTOR_BYTES / 8).flat_map(|_| rng.word().to_le_bytes()).collect();
                &noise
            }
            _ => continue,
        };
        content.resize(index(slot.0 - 1) * SECTOR_BYTES, 0);
        content.extend_from_slice(bytes);
    }
    let length = length.unwrap_or(content.len());
    content.resize(length.max(content.len()), 0);
    (content, length)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    /// A disk with the unsynced changes of each slot in order. `None` is an erasure.
    #[derive(Default)]
    struct Disk {
        durable: DiskImage<Record>,
        unsynced: Vec<(DiskPlace, Option<Record>)>,
    }

    impl Disk {
        fn follow(&mut self, files: &mut Files) {
            for change in std::mem::take(&mut files.changes) {
                match change {
                    DiskChange::Write(at, records) => self
                        .unsynced
                        .extend((0..).map(|by| at.offset(by)).zip(records.into_iter().map(Some))),
                    DiskChange::Erase(at) => {
                        self.unsynced.extend((0..20).map(|by| (at.offset(by), None)))
                    }
                    DiskChange::Sync(volume, synced) => {
                        self.keep(|place| place.volume == Volume::Local(volume));
                        files.end_sync(&synced, true);
                    }
                }
            }
        }

        fn keep(&mut self, mut is_kept: impl FnMut(DiskPlace) -> bool) {
            for (home, record) in self.unsynced.extract_if(.., |(place, _)| is_kept(*place)) {
                self.durable.set(
                    home,
                    record
                        .map_or(SlotContent::Empty, |record| SlotContent::Intact { home, record }),
                );
            }
        }
    }

    fn content(files: &Files, path: &str) -> Option<Vec<u8>> {
        let Entry::File { volume, .. } = files.entry(path)? else { return None };
        Some(files.content(volume).to_vec())
    }

    proptest! {
        #![proptest_config(Config { cases: 1_000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        /// Each file is filled with its own byte, so the bytes of another one, or of an earlier life, are recognised.
        #[test]
        fn a_power_failure_keeps_synced_files_and_mixes_none(
            steps in prop::collection::vec((0..9_u8, 0..2_usize, 0..1_500_usize, 1..900_usize, any::<u64>()), 1..60),
        ) {
            let (mut disk, mut life, paths) = (Disk::default(), 1, ["/data/a", "/data/b"]);
            let mut files = Files::recover(&disk.durable, life, 0);
            let mut promised: [Option<Vec<u8>>; 2] = Default::default();
            for (action, which, at, length, mut luck) in steps {
                let path = paths[which];
                let file = files.entry(path).map(|entry| match entry {
                    Entry::File { number, volume } => (u8::try_from(number % 251).unwrap() + 1, volume),
                    Entry::Folder => unreachable!(),
                });
                let before = promised[which].take();
                match (action, file) {
                    (0, _) => {
                        disk.keep(|_| { luck = luck.rotate_left(1); luck & 1 == 0 });
                        disk.unsynced.clear();
                        life += 1;
                        (files, promised[which]) = (Files::recover(&disk.durable, life, 0), before);
                        for (path, promised) in paths.iter().zip(&promised) {
                            prop_assert!(promised.is_none() || content(&files, path) == *promised);
                            let Some(Entry::File { number, volume }) = files.entry(path) else { continue };
                            prop_assert!(files.content(volume).iter().all(|byte| *byte == 0 || u64::from(*byte) == number % 251 + 1));
                        }
                    }
                    (_, None) => drop(files.create(path.to_owned()).unwrap()),
                    (1..=3, Some((byte, volume))) => files.write(volume, at, &vec![byte; length]).unwrap(),
                    (4, Some((_, volume))) => files.resize(volume, at).unwrap(),
                    (5, Some(_)) => files.remove(path, false).unwrap(),
                    (6, Some(_)) => {
                        files.rename(path, paths[1 - which]).unwrap();
                        promised[1 - which] = None;
                    }
                    (_, Some((_, volume))) => {
                        [volume, NAMES_VOLUME].into_iter().for_each(|volume| files.begin_sync(volume));
                        promised[which] = content(&files, path);
                    }
                }
                disk.follow(&mut files);
            }
        }
    }
}
