//! Tests of crashes and power failures, on a disk that keeps any subset of its unsynced changes.

use super::*;
use interregnum_core::{DiskImage, DiskPlace, DiskSlot, Life, SlotContent, Volume};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use std::collections::BTreeSet;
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
struct Computer {
    store: Store,
    durable: DiskImage<Record>,
    unsynced: Vec<Change>,
    life: Life,
    rng: SeededRng,
    /// True if the next sync fails, and loses all that it covers.
    fails_next_sync: bool,
}

fn boot(image: &DiskImage<Record>, life: Life) -> Store {
    let mut first_files = FirstFiles::new();
    let first = first_files.add(FileId::ROOT, b"first", Kind::Regular, 0o644).unwrap();
    first_files.fill(first, &[9; 600]);
    first_files.recover(image, &[], life, 0).unwrap()
}

impl Computer {
    fn new(seed: u64) -> Self {
        let durable = DiskImage::default();
        let store = boot(&durable, Life(1));
        let rng = SeededRng::new(seed, RandomSource::Workload);
        Self { store, durable, unsynced: Vec::new(), life: Life(1), rng, fails_next_sync: false }
    }

    /// Passes all changes to the disk, and ends all syncs.
    fn settle(&mut self) {
        let changes = self.store.take_changes();
        let is_done = changes.is_empty();
        for change in changes {
            match change {
                DiskChange::Write(first, records) => {
                    for (count, record) in (0..).zip(records) {
                        self.unsynced.push(Change::Write(first.offset(count), record));
                    }
                }
                DiskChange::Erase(volume, slots) => {
                    self.unsynced.push(Change::Erase(volume, slots))
                }
                DiskChange::Sync(volume, ticket) => {
                    let fails = std::mem::take(&mut self.fails_next_sync);
                    for change in self.unsynced.extract_if(.., |change| change.volume() == volume) {
                        if !fails {
                            change.apply_to(&mut self.durable);
                        }
                    }
                    self.store.end_sync(ticket.number, fails.then_some(DiskError::Io));
                }
            }
        }
        if !is_done {
            self.settle();
        }
    }

    fn crash(&mut self) {
        self.settle();
        let mut image = self.durable.clone();
        for change in &self.unsynced {
            change.apply_to(&mut image);
        }
        self.life.0 += 1;
        self.store = boot(&image, self.life);
    }

    fn lose_power(&mut self) {
        self.settle();
        let kept_quarters = self.rng.word() % 5;
        for change in self.unsynced.drain(..) {
            if self.rng.word() % 4 < kept_quarters {
                change.apply_to(&mut self.durable);
            }
        }
        self.crash();
    }

    fn find(&self, name: &str) -> Option<FileId> {
        self.store.inode(FileId::ROOT).entries.get(name.as_bytes()).copied()
    }

    fn open(&mut self, name: &str) -> FileId {
        let created = |store: &mut Store| {
            store.create(FileId::ROOT, name.as_bytes(), Kind::Regular, 0o644).unwrap()
        };
        self.find(name).unwrap_or_else(|| created(&mut self.store))
    }

    fn write(&mut self, name: &str, offset: u64, bytes: &[u8]) {
        let file = self.open(name);
        self.store.write(file, offset, bytes).unwrap();
    }

    fn resize(&mut self, name: &str, length: u64) {
        let file = self.open(name);
        self.store.resize(file, length).unwrap();
    }

    fn rename(&mut self, from: &str, to: &str) {
        self.store.rename((FileId::ROOT, from.as_bytes()), (FileId::ROOT, to.as_bytes()));
    }

    fn sync(&mut self, name: &str) {
        let file = self.open(name);
        self.store.sync(file);
        self.settle();
    }

    fn content(&self, name: &str) -> Option<Vec<u8>> {
        Some(self.store.inode(self.find(name)?).content.read(0, usize::MAX))
    }

    /// Returns all files, each as its name and the runs of equal bytes in it, such as `a: 512x1 3x0`.
    fn summary(&self) -> String {
        let mut files = Vec::new();
        for (name, file) in &self.store.inode(FileId::ROOT).entries {
            let mut text = format!("{}:", name.escape_ascii());
            for run in self.store.inode(*file).content.read(0, usize::MAX).chunk_by(u8::eq) {
                text += &format!(" {}x{}", run.len(), run[0]);
            }
            files.push(text);
        }
        files.join(", ")
    }
}

/// Requires that a power failure after `work` leaves exactly these states.
#[track_caller]
fn assert_leaves(work: fn(&mut Computer), expected: &[&str]) {
    let mut states = BTreeSet::new();
    for seed in 0..150 {
        let mut computer = Computer::new(seed);
        work(&mut computer);
        computer.lose_power();
        states.insert(computer.summary());
    }
    assert_eq!(states, expected.iter().map(|state| (*state).to_owned()).collect());
}

#[test]
fn any_subset_of_overwritten_sectors_survives() {
    let expected = ["first: 600x9", "first: 512x1 88x9", "first: 512x9 88x1", "first: 600x1"];
    assert_leaves(|computer| computer.write("first", 0, &[1; 600]), &expected);
}

#[test]
fn a_prefix_of_appends_survives() {
    let work = |computer: &mut Computer| {
        computer.write("first", 600, &[1; 500]);
        computer.write("first", 2_048, &[2]);
    };
    let expected = ["600x9", "600x9 424x1", "600x9 500x1", "600x9 500x1 948x0 1x2"]
        .map(|runs| format!("first: {runs}"));
    assert_leaves(work, &expected.each_ref().map(String::as_str));
}

#[test]
fn writes_after_a_truncation_never_mix_with_the_old_content() {
    let work = |computer: &mut Computer| {
        computer.resize("first", 0);
        computer.write("first", 0, &[1; 600]);
    };
    assert_leaves(work, &["first: 600x9", "first:", "first: 512x1", "first: 600x1"]);
}

#[test]
fn an_overwrite_may_survive_without_the_growth_before_it() {
    let work = |computer: &mut Computer| {
        computer.resize("first", 700);
        computer.write("first", 0, &[1]);
    };
    assert_leaves(
        work,
        &["first: 600x9", "first: 1x1 599x9", "first: 600x9 100x0", "first: 1x1 599x9 100x0"],
    );
}

#[test]
fn an_overwrite_of_the_last_sector_brings_no_length_that_the_file_never_had() {
    let work = |computer: &mut Computer| {
        computer.resize("first", 2_000);
        computer.write("first", 599, &[1]);
    };
    let expected = ["600x9", "599x9 1x1", "600x9 1400x0", "599x9 1x1 1400x0"]
        .map(|runs| format!("first: {runs}"));
    assert_leaves(work, &expected.each_ref().map(String::as_str));
}

/// RocksDB sets far more space aside than a file needs, and returns it in this way.
#[test]
fn a_truncation_to_the_same_length_frees_the_space_beyond_it() {
    let mut computer = Computer::new(0);
    let file = computer.open("first");
    computer.store.reserve(file, 0..CAPACITY_BYTES).unwrap();
    computer.resize("first", 600);
    assert_eq!(computer.store.free_bytes(), CAPACITY_BYTES - 1_024);
}

#[test]
fn traces_show_only_the_end_of_a_deep_path() {
    let mut store = Computer::new(0).store;
    let mut folder = FileId::ROOT;
    for _ in 0..100 {
        folder = store.create(folder, b"a", Kind::Folder, 0o755).unwrap();
    }
    assert_eq!(*store.subject(folder), format!("...{}", "/a".repeat(SHOWN_NAMES)));
}

#[test]
fn truncations_that_pile_up_count_for_the_limit_of_changes() {
    let mut computer = Computer::new(0);
    for sector in 1..100 {
        computer.resize("first", sector * SECTOR_BYTES + 1);
        computer.resize("first", sector * SECTOR_BYTES);
    }
    assert!(computer.store.change_count() > 1_000);
}

#[test]
fn a_prefix_of_the_changes_of_names_survives_and_a_renamed_file_may_be_empty() {
    let work = |computer: &mut Computer| {
        computer.write("new", 0, &[1]);
        computer.rename("new", "first");
    };
    let expected =
        ["first: 600x9", "first: 600x9, new:", "first: 600x9, new: 1x1", "first:", "first: 1x1"];
    assert_leaves(work, &expected);
}

#[test]
fn a_sync_covers_the_name_of_its_file_even_after_a_crash_but_no_other_data() {
    let work = |computer: &mut Computer| {
        computer.write("a", 0, &[1]);
        computer.write("b", 0, &[2]);
        computer.crash();
        computer.sync("b");
    };
    assert_leaves(work, &["a:, b: 1x2, first: 600x9", "a: 1x1, b: 1x2, first: 600x9"]);
}

#[test]
fn a_failed_sync_loses_its_data_but_not_what_is_synced_later() {
    let work = |computer: &mut Computer| {
        computer.write("first", 600, &[1; 424]);
        computer.fails_next_sync = true;
        computer.sync("first");
        let file = computer.open("first");
        assert_eq!(computer.store.take_error(file), Some(DiskError::Io));
        computer.write("first", 1_024, &[2]);
        computer.sync("first");
        assert_eq!(computer.store.take_error(file), None);
    };
    assert_leaves(work, &["first: 600x9 424x0 1x2"]);
}

#[test]
fn names_outlast_a_failed_sync_of_their_journal() {
    let work = |computer: &mut Computer| {
        computer.rename("first", "a");
        computer.fails_next_sync = true;
        computer.store.sync(FileId::ROOT);
        computer.settle();
        computer.sync("b");
    };
    assert_leaves(work, &["a: 600x9, b:"]);
}

#[test]
fn the_disk_does_not_grow_when_a_file_is_replaced_again_and_again() {
    let mut computer = Computer::new(0);
    for round in 0..1_200 {
        computer.write("new", 0, &[1; 2_000]);
        computer.resize("new", 600);
        computer.rename("new", "first");
        computer.sync("first");
        if round % 100 == 0 {
            computer.crash();
        }
    }
    // The first sync after a start allows the erasures, and the second one makes them durable.
    computer.lose_power();
    for _ in 0..2 {
        computer.store.sync_all();
        computer.settle();
    }
    assert_eq!(computer.summary(), "first: 600x1");
    assert!(computer.durable.iter().count() < 1_100);
    assert_eq!(computer.store.free_bytes(), CAPACITY_BYTES - 1_024);
}

#[test]
fn a_file_outlasts_the_first_folder_in_which_it_was_created() {
    let mut first_files = FirstFiles::new();
    let folder = first_files.add(FileId::ROOT, b"folder", Kind::Folder, 0o755).unwrap();
    let mut computer = Computer::new(0);
    computer.store = first_files.recover(&computer.durable, &[], computer.life, 0).unwrap();
    let file = computer.store.create(folder, b"file", Kind::Regular, 0o644).unwrap();
    computer.crash();
    assert_eq!(computer.store.path(file), b"/folder/file");
}

#[test]
fn much_unsynced_data_is_written_back() {
    let mut computer = Computer::new(0);
    for _ in 0..syncs::WRITE_BACK_CHANGES {
        assert!(computer.store.pending_write_back().is_empty());
        computer.write("first", 0, &[1]);
    }
    let Some(DiskChange::Sync(_, ticket)) = computer.store.take_changes().pop() else {
        panic!("no sync has begun");
    };
    assert_eq!(computer.store.pending_write_back(), [ticket.number].into());
    computer.store.end_sync(ticket.number, None);
    assert!(computer.store.pending_write_back().is_empty());
}

#[test]
fn the_number_of_files_has_a_limit() {
    let mut store = Computer::new(0).store;
    for _ in 2..MAX_FILES {
        store.create_unnamed(b"", 0).unwrap();
    }
    assert!(store.create(FileId::ROOT, b"last", Kind::Folder, 0).is_err());
}

/// Each write has a new value, so a byte that comes back after it was lost is recognised.
#[test]
fn random_work_keeps_synced_files_and_brings_no_lost_bytes_back() {
    const NAMES: [&str; 3] = ["a", "b", "first"];
    for seed in 0..150 {
        let mut computer = Computer::new(seed);
        let mut promised = BTreeMap::new();
        let mut possible_values = BTreeSet::from([0, 9]);
        for value in 10..100 {
            let [name, other] = [(); 2].map(|()| *computer.rng.choose(&NAMES).unwrap());
            let offset = computer.rng.word() % 2_000;
            let action = computer.rng.word() % 12;
            if action < 7 {
                promised.remove(name);
            }
            match action {
                0..4 => {
                    let length = 1 + computer.rng.index(900).unwrap();
                    computer.write(name, offset, &vec![value; length]);
                    possible_values.insert(value);
                }
                4 | 5 => computer.resize(name, offset),
                6 if name != other && computer.find(name).is_some() => {
                    computer.rename(name, other);
                    promised.remove(other);
                }
                6..9 => {
                    computer.sync(name);
                    promised.insert(name, computer.content(name));
                }
                9 => {
                    let before = computer.summary();
                    computer.crash();
                    assert_eq!(computer.summary(), before, "seed {seed}");
                }
                _ => {
                    computer.lose_power();
                    for (name, content) in &promised {
                        assert_eq!(computer.content(name), *content, "seed {seed}");
                    }
                    let values: BTreeSet<_> = NAMES
                        .iter()
                        .filter_map(|name| computer.content(name))
                        .flatten()
                        .chain([0])
                        .collect();
                    assert!(values.is_subset(&possible_values), "seed {seed}");
                    possible_values = values;
                }
            }
        }
    }
}
