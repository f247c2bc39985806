//! The files of a node by their paths, with the errors of WASI and the limits of a module.
//!
//! The module `files` of the simulator decides what a power failure leaves. A path begins at the root, as in `/data/log`. That of the
//! root is empty.

use super::memory::index;
use super::{Errno, Record};
use interregnum_core::{DiskImage, Life, SlotContent};
use interregnum_sim::files::{Cache, Content, FileId, FirstFiles, Full, Kind, Level, Store};

/// The limit for the sum of all lengths, so holes count.
pub(super) const MAX_DATA_BYTES: u64 = 64 << 20;
/// A deleted file counts while it is open.
const MAX_FILES: usize = 255;
const MAX_NAMES: usize = 512;
/// WASI has no permissions.
const MODE: u32 = 0o777;

pub(crate) struct Files {
    pub(super) store: Store,
    /// The bytes by which the present call has made files grow. They cost fuel.
    pub(super) added_bytes: usize,
}

impl From<Full> for Errno {
    fn from(_: Full) -> Self {
        Self::NoSpace
    }
}

impl Default for Files {
    fn default() -> Self {
        Self::recover(Level::Linux, &DiskImage::default(), Life(0), 0)
            .expect("an empty disk is sound")
    }
}

impl Files {
    /// Reads the files of a node, or returns the reason why it cannot start. Damaged sectors become noise, which `seed` chooses.
    pub(crate) fn recover(
        level: Level,
        image: &DiskImage<Record>,
        life: Life,
        seed: u64,
    ) -> Result<Self, &'static str> {
        let mut first_files = FirstFiles::new(level);
        for name in ["data", "tmp"] {
            first_files.add(FileId::ROOT, name.as_bytes(), Kind::Folder, MODE);
        }
        match first_files.recover(&unwrap_disk(image), &Cache::of_unknown_crash(), life, seed) {
            Ok(store) => Ok(Self { store, added_bytes: 0 }),
            Err(_) => Err("it has started too often for its files"),
        }
    }

    pub(super) fn find(&self, path: &str) -> Result<FileId, Errno> {
        let mut file = FileId::ROOT;
        for name in path.split('/').skip(1) {
            file = *self.store.inode(file).entries.get(name.as_bytes()).ok_or(Errno::NotFound)?;
        }
        Ok(file)
    }

    pub(super) fn find_folder(&self, path: &str) -> Result<FileId, Errno> {
        let file = self.find(path)?;
        if self.is_folder(file) { Ok(file) } else { Err(Errno::NotFolder) }
    }

    /// Returns the folder of a path, and its last name.
    fn place<'p>(&self, path: &'p str) -> Result<(FileId, &'p [u8]), Errno> {
        let (folder, name) = path.rsplit_once('/').ok_or(Errno::Busy)?;
        Ok((self.find_folder(folder)?, name.as_bytes()))
    }

    pub(super) fn is_folder(&self, file: FileId) -> bool {
        self.store.inode(file).attributes.kind == Kind::Folder
    }

    pub(super) fn content(&self, file: FileId) -> &Content {
        &self.store.inode(file).content
    }

    pub(super) fn create(&mut self, path: &str, kind: Kind) -> Result<FileId, Errno> {
        if self.find(path).is_ok() {
            return Err(Errno::Exists);
        }
        let name_count: usize = self.store.inodes().map(|inode| inode.entries.len()).sum();
        let file_count =
            self.store.inodes().filter(|inode| inode.attributes.kind == Kind::Regular).count();
        if name_count >= MAX_NAMES || kind == Kind::Regular && file_count >= MAX_FILES {
            return Err(Errno::NoSpace);
        }
        let (folder, name) = self.place(path)?;
        Ok(self.store.create(folder, name, kind, MODE)?)
    }

    pub(super) fn remove(&mut self, path: &str, is_folder: bool) -> Result<(), Errno> {
        self.require_removable(self.find(path)?, is_folder)?;
        let (folder, name) = self.place(path)?;
        self.store.remove(folder, name);
        Ok(())
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) -> Result<(), Errno> {
        let file = self.find(from)?;
        if from == to {
            return Ok(());
        }
        if to.starts_with(&format!("{from}/")) {
            return Err(Errno::Invalid);
        }
        if let Ok(replaced) = self.find(to) {
            self.require_removable(replaced, self.is_folder(file))?;
        }
        self.store.rename(self.place(from)?, self.place(to)?);
        Ok(())
    }

    /// `is_folder` is the kind that the caller expects.
    fn require_removable(&self, file: FileId, is_folder: bool) -> Result<(), Errno> {
        match (self.is_folder(file), is_folder) {
            (true, false) => Err(Errno::IsFolder),
            (false, true) => Err(Errno::NotFolder),
            _ if file == FileId::ROOT => Err(Errno::Busy),
            _ if !self.store.inode(file).entries.is_empty() => Err(Errno::NotEmpty),
            _ => Ok(()),
        }
    }

    /// Writes all bytes or none. The store's own capacity is far above the limit of a module.
    pub(super) fn write(&mut self, file: FileId, at: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.allow_length(file, at.saturating_add(bytes.len() as u64))?;
        self.store.write(file, at, bytes)?;
        Ok(())
    }

    pub(super) fn resize(&mut self, file: FileId, length: u64) -> Result<(), Errno> {
        self.allow_length(file, length)?;
        Ok(self.store.resize(file, length)?)
    }

    /// Checks that the file has room to grow to this length, and counts the growth.
    fn allow_length(&mut self, file: FileId, length: u64) -> Result<(), Errno> {
        let used: u64 = self.store.inodes().map(|inode| inode.content.length()).sum();
        let added = length.saturating_sub(self.content(file).length());
        if added > MAX_DATA_BYTES.saturating_sub(used) {
            return Err(Errno::NoSpace);
        }
        self.added_bytes += index(added);
        Ok(())
    }
}

/// Returns the disk with the records of the store.
fn unwrap_disk(image: &DiskImage<Record>) -> DiskImage<interregnum_sim::files::Record> {
    let mut unwrapped = DiskImage::default();
    for (place, content) in image.iter() {
        let content = match content {
            SlotContent::Intact { home, record } if *home == place => {
                SlotContent::Intact { home: place, record: record.0.clone() }
            }
            _ => SlotContent::Damaged,
        };
        unwrapped.set(place, content);
    }
    unwrapped
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_core::DiskPlace;
    use interregnum_sim::files::DiskChange;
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
            while files.store.has_changes() {
                for change in files.store.take_changes() {
                    match change {
                        DiskChange::Write(at, records) => {
                            for (by, record) in (0..).zip(records) {
                                self.unsynced.push((at.offset(by), Some(Record(record))));
                            }
                        }
                        DiskChange::Erase(volume, slots) => {
                            for (slot, _) in self.durable.range(volume, slots.start.0..slots.end.0)
                            {
                                self.unsynced.push((DiskPlace { volume, slot }, None));
                            }
                        }
                        DiskChange::Sync(volume, ticket) => {
                            self.keep(|place| place.volume == volume);
                            files.store.end_sync(ticket.number, None);
                        }
                    }
                }
            }
        }

        fn keep(&mut self, mut is_kept: impl FnMut(DiskPlace) -> bool) {
            for (home, record) in self.unsynced.extract_if(.., |(place, _)| is_kept(*place)) {
                let intact = |record| SlotContent::Intact { home, record };
                self.durable.set(home, record.map_or(SlotContent::Empty, intact));
            }
        }
    }

    fn content(files: &Files, path: &str) -> Option<Vec<u8>> {
        Some(files.content(files.find(path).ok()?).read(0, usize::MAX))
    }

    fn own_byte(file: FileId) -> u8 {
        u8::try_from(file.0 % 251).unwrap() + 1
    }

    #[test]
    fn the_limits_of_files_names_and_data_are_exact() {
        let mut files = Files::default();
        for count in 2..MAX_NAMES {
            let path = format!("/{count}");
            let is_file = files.create(&path, Kind::Regular).is_ok();
            assert_eq!(is_file, count < 2 + MAX_FILES);
            assert_eq!(files.create(&path, Kind::Folder).is_ok(), !is_file);
        }
        assert_eq!(files.create("/last", Kind::Folder), Err(Errno::NoSpace));
        files.resize(files.find("/2").unwrap(), MAX_DATA_BYTES - 1).unwrap();
        let other = files.find("/3").unwrap();
        assert_eq!(files.write(other, 0, b"ab"), Err(Errno::NoSpace));
        assert_eq!(files.write(other, 0, b"a"), Ok(()));
    }

    proptest! {
        #![proptest_config(Config { cases: 1_000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        /// Each file is filled with its own byte, so the bytes of another one, or of an earlier life, are recognised.
        #[test]
        fn a_power_failure_keeps_synced_files_and_mixes_none(
            steps in prop::collection::vec((0..9_u8, 0..2_usize, 0..1_500_u64, 1..900_usize, any::<u64>()), 1..60),
        ) {
            let paths = ["/data/a", "/data/b"];
            let mut disk = Disk::default();
            let mut life = Life(0);
            let mut files = Files::default();
            let mut promised: [Option<Vec<u8>>; 2] = Default::default();
            for (action, which, at, length, mut luck) in steps {
                let path = paths[which];
                let before = promised[which].take();
                match (action, files.find(path)) {
                    (0, _) => {
                        disk.keep(|_| { luck = luck.rotate_left(1); luck & 1 == 0 });
                        disk.unsynced.clear();
                        life.0 += 1;
                        files = Files::recover(Level::Linux, &disk.durable, life, 0).unwrap();
                        promised[which] = before;
                        for (path, promised) in paths.iter().zip(&promised) {
                            let found = content(&files, path);
                            prop_assert!(promised.is_none() || found == *promised);
                            let Ok(file) = files.find(path) else { continue };
                            prop_assert!(found.unwrap().iter().all(|byte| [0, own_byte(file)].contains(byte)));
                        }
                    }
                    (_, Err(_)) => drop(files.create(path, Kind::Regular).unwrap()),
                    (1..=3, Ok(file)) => files.write(file, at, &vec![own_byte(file); length]).unwrap(),
                    (4, Ok(file)) => files.resize(file, at).unwrap(),
                    (5, Ok(_)) => files.remove(path, false).unwrap(),
                    (6, Ok(_)) => {
                        files.rename(path, paths[1 - which]).unwrap();
                        promised[1 - which] = None;
                    }
                    (_, Ok(file)) => {
                        files.store.sync(file);
                        files.store.sync(FileId::ROOT);
                        promised[which] = content(&files, path);
                    }
                }
                disk.follow(&mut files);
            }
        }
    }
}
