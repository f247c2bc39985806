//! A store on a disk that keeps any subset of its unsynced changes.

use crate::files::*;
use interregnum_core::{DiskImage, DiskPlace, DiskSlot, Life, SlotContent, Volume};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use std::ops::Range;

enum Change {
    Write(DiskPlace, Record),
    Erase(Volume, Range<DiskSlot>),
}

impl Change {
    const fn volume(&self) -> Volume {
        match self {
            Self::Write(place, _) => place.volume,
            Self::Erase(volume, _) => *volume,
        }
    }

    fn record(&self) -> Option<Record> {
        match self {
            Self::Write(_, record) => Some(record.clone()),
            Self::Erase(..) => None,
        }
    }

    fn apply_to(&self, image: &mut DiskImage<Record>) {
        match self {
            Self::Write(home, record) => {
                image.set(*home, SlotContent::Intact { home: *home, record: record.clone() });
            }
            Self::Erase(volume, slots) => {
                let used = image.range(*volume, slots.start.0..slots.end.0).map(|(slot, _)| slot);
                for slot in used.collect::<Vec<_>>() {
                    image.set(DiskPlace { volume: *volume, slot }, SlotContent::Empty);
                }
            }
        }
    }
}

/// A store with its disk. Its only first file is `first`, with 600 bytes of the value 9.
pub(super) struct Computer {
    pub(super) store: Store,
    pub(super) durable: DiskImage<Record>,
    unsynced: Vec<Change>,
    pub(super) life: Life,
    rng: ChaCha8Rng,
    /// True if the next sync fails, and loses all that it covers.
    pub(super) fails_next_sync: bool,
}

fn boot(level: Level, image: &DiskImage<Record>, cache: &Cache, life: Life) -> Store {
    let mut first_files = FirstFiles::with_separate_syncs(level, 0);
    let first = first_files.add(FileId::ROOT, b"first", Kind::Regular, 0o644).unwrap();
    first_files.fill(first, &[9; 600]);
    first_files.recover(image, cache, life, 0).unwrap()
}

impl Computer {
    pub(super) fn new(level: Level, seed: u64) -> Self {
        let durable = DiskImage::default();
        let store = boot(level, &durable, &Cache::default(), Life(1));
        let rng = ChaCha8Rng::seed_from_u64(seed);
        Self { store, durable, unsynced: Vec::new(), life: Life(1), rng, fails_next_sync: false }
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.rng.next_u64() % bound
    }

    /// Passes all changes to the disk, and ends all syncs.
    pub(super) fn settle(&mut self) {
        let changes = self.store.take_changes();
        let is_done = changes.is_empty();
        for change in changes {
            self.take(change);
        }
        if !is_done {
            self.settle();
        }
    }

    fn take(&mut self, change: DiskChange) {
        match change {
            DiskChange::Write(first, records) => {
                for (count, record) in (0..).zip(records) {
                    self.unsynced.push(Change::Write(first.offset(count), record));
                }
            }
            DiskChange::Erase(volume, slots) => self.unsynced.push(Change::Erase(volume, slots)),
            DiskChange::Sync(volume, ticket) => {
                let fails = std::mem::take(&mut self.fails_next_sync);
                let is_covered = |change: &mut Change| {
                    change.volume() == volume && change.record().is_none_or(|it| ticket.covers(&it))
                };
                for change in self.unsynced.extract_if(.., is_covered) {
                    if !fails {
                        change.apply_to(&mut self.durable);
                    }
                }
                self.store.end_sync(ticket.number, fails.then_some(DiskError::Io));
            }
        }
    }

    fn image_with_unsynced(&self) -> DiskImage<Record> {
        let mut image = self.durable.clone();
        for change in &self.unsynced {
            change.apply_to(&mut image);
        }
        image
    }

    fn next_life(&self, cache: &Cache) -> Store {
        boot(self.store.level, &self.image_with_unsynced(), cache, Life(self.life.0 + 1))
    }

    pub(super) fn crash(&mut self) {
        self.settle();
        self.store = self.next_life(&self.store.cache());
        self.life.0 += 1;
    }

    /// Crashes when the disk has got only some of the latest changes.
    pub(super) fn crash_after_changes(&mut self, count: usize) {
        for change in self.store.take_changes().into_iter().take(count) {
            self.take(change);
        }
        self.crash();
    }

    pub(super) fn lose_all_unsynced(&mut self) {
        self.settle();
        self.unsynced.clear();
        self.lose_power();
    }

    pub(super) fn lose_power(&mut self) -> Vec<Loss> {
        self.settle();
        let image = self.image_with_unsynced();
        let cache = self.store.cache();
        let kept_quarters = self.below(5);
        let changes = std::mem::take(&mut self.unsynced);
        let records: Vec<_> = changes.iter().map(Change::record).collect();
        let mut is_lost: Vec<_> = changes.iter().map(|_| self.below(4) >= kept_quarters).collect();
        lose_whole_blocks(&records, &mut is_lost);
        for (change, is_lost) in changes.iter().zip(is_lost) {
            if !is_lost {
                change.apply_to(&mut self.durable);
            }
        }
        self.store = self.next_life(&Cache::default());
        self.life.0 += 1;
        let cache = cache.for_comparison_with(&self.store);
        let before = boot(self.store.level, &image, &cache, self.life);
        losses(&before, &self.store, "")
    }

    /// Returns the folder of a path, which it creates if necessary, and the name in it.
    fn place<'p>(&mut self, path: &'p str) -> (FileId, &'p [u8]) {
        match path.rsplit_once('/') {
            Some((folder, name)) => (self.open_as(folder, Kind::Folder), name.as_bytes()),
            None => (FileId::ROOT, path.as_bytes()),
        }
    }

    pub(super) fn find(&self, path: &str) -> Option<FileId> {
        let mut file = FileId::ROOT;
        for name in path.split_terminator('/') {
            file = *self.store.inode(file).entries.get(name.as_bytes())?;
        }
        Some(file)
    }

    fn open_as(&mut self, path: &str, kind: Kind) -> FileId {
        if let Some(file) = self.find(path) {
            return file;
        }
        let (folder, name) = self.place(path);
        self.store.create(folder, name, kind, 0o644).unwrap()
    }

    /// Creates a regular file, unless the path leads somewhere. An empty path is the root.
    pub(super) fn open(&mut self, path: &str) -> FileId {
        self.open_as(path, Kind::Regular)
    }

    pub(super) fn write(&mut self, name: &str, offset: u64, bytes: &[u8]) {
        let file = self.open(name);
        self.store.write(file, offset, bytes).unwrap();
    }

    pub(super) fn resize(&mut self, name: &str, length: u64) {
        let file = self.open(name);
        self.store.resize(file, length).unwrap();
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) {
        let from = self.place(from);
        let to = self.place(to);
        self.store.rename(from, to);
    }

    pub(super) fn sync(&mut self, name: &str) {
        let file = self.open(name);
        self.store.sync(file);
        self.settle();
    }

    pub(super) fn content(&self, name: &str) -> Option<Vec<u8>> {
        Some(self.store.inode(self.find(name)?).content.read(0, usize::MAX))
    }

    /// Returns all regular files, each as its path and the runs of equal bytes in it, such as `a: 512x1 3x0`.
    pub(super) fn summary(&self) -> String {
        let mut files = Vec::new();
        let mut unvisited = vec![(String::new(), FileId::ROOT)];
        while let Some((path, file)) = unvisited.pop() {
            let inode = self.store.inode(file);
            for (name, inner) in inode.entries.iter().rev() {
                unvisited.push((format!("{path}/{}", name.escape_ascii()), *inner));
            }
            if inode.attributes.kind == Kind::Regular {
                files.push(format!(
                    "{}:{}",
                    &path[1..],
                    runs_of(&inode.content.read(0, usize::MAX))
                ));
            }
        }
        files.join(", ")
    }
}

fn runs_of(bytes: &[u8]) -> String {
    let runs: Vec<_> =
        bytes.chunk_by(u8::eq).map(|run| format!(" {}x{}", run.len(), run[0])).collect();
    if runs.len() > 20 { " garbage".to_owned() } else { runs.concat() }
}
