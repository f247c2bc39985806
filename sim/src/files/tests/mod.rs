//! Tests of crashes and power failures. Those in this file are for the level Linux.

mod computer;
mod descriptions;
mod names;
mod other_levels;
mod power_failures;
mod random_work;

use super::*;
use computer::Computer;
use interregnum_core::SlotContent;
use std::collections::BTreeSet;

/// Requires that a power failure after `work` leaves exactly these states.
#[track_caller]
fn assert_leaves(level: Level, work: fn(&mut Computer), expected: &[&str]) {
    let mut states = BTreeSet::new();
    for seed in 0..300 {
        let mut computer = Computer::new(level, seed);
        work(&mut computer);
        computer.lose_power();
        states.insert(computer.summary());
    }
    assert_eq!(states, expected.iter().map(|state| (*state).to_owned()).collect());
}

#[test]
fn any_subset_of_overwritten_sectors_survives() {
    let expected = ["first: 600x9", "first: 512x1 88x9", "first: 512x9 88x1", "first: 600x1"];
    assert_leaves(Level::Linux, |computer| computer.write("first", 0, &[1; 600]), &expected);
}

#[test]
fn the_first_write_to_a_block_in_a_hole_survives_whole_and_later_ones_only_with_it() {
    let work = |computer: &mut Computer| {
        computer.resize("log", 4_096);
        computer.sync("log");
        computer.write("log", 0, &[1; 1_024]);
        computer.write("log", 1_024, &[2; 1_024]);
    };
    let expected = [
        "4096x0",
        "1024x1 3072x0",
        "1024x1 512x2 2560x0",
        "1024x1 512x0 512x2 2048x0",
        "1024x1 1024x2 2048x0",
    ]
    .map(|runs| format!("first: 600x9, log: {runs}"));
    assert_leaves(Level::Linux, work, &expected.each_ref().map(String::as_str));
}

#[test]
fn an_append_within_a_block_may_leave_zeros() {
    let expected = ["first: 600x9", "first: 600x9 4x0", "first: 600x9 4x1"];
    assert_leaves(Level::Linux, |computer| computer.write("first", 600, &[1; 4]), &expected);
}

#[test]
fn a_longer_overwrite_may_survive_without_its_length() {
    let expected = ["first: 600x9", "first: 599x9 1x1", "first: 600x9 1x0", "first: 599x9 2x1"];
    assert_leaves(Level::Linux, |computer| computer.write("first", 599, &[1; 2]), &expected);
}

#[test]
fn an_appended_block_is_whole_or_missing_and_the_last_one_is_never_missing() {
    let work = |computer: &mut Computer| {
        computer.sync("log");
        computer.write("log", 0, &[1; 4_100]);
    };
    let expected =
        ["", " 4096x1", " 4100x1", " 4096x0 4x1"].map(|runs| format!("first: 600x9, log:{runs}"));
    assert_leaves(Level::Linux, work, &expected.each_ref().map(String::as_str));
}

#[test]
fn a_crash_cuts_a_write_only_at_a_block() {
    let mut states = BTreeSet::new();
    for count in 0..5 {
        let mut computer = Computer::new(Level::Linux, 0);
        computer.write("first", 599, &[1; 4_000]);
        computer.crash_after_changes(count);
        states.insert(computer.summary());
    }
    let expected = ["first: 600x9", "first: 599x9 3497x1", "first: 599x9 4000x1"];
    assert_eq!(states, expected.map(str::to_owned).into());
}

#[test]
fn writes_after_a_truncation_never_mix_with_the_old_content() {
    let work = |computer: &mut Computer| {
        computer.resize("first", 0);
        computer.write("first", 0, &[1; 600]);
    };
    assert_leaves(Level::Linux, work, &["first: 600x9", "first:", "first: 600x1"]);
}

#[test]
fn an_overwrite_may_survive_without_the_growth_before_it() {
    let work = |computer: &mut Computer| {
        computer.resize("first", 700);
        computer.write("first", 0, &[1]);
    };
    assert_leaves(
        Level::Linux,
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
    assert_leaves(Level::Linux, work, &expected.each_ref().map(String::as_str));
}

/// RocksDB sets far more space aside than a file needs, and returns it in this way.
#[test]
fn a_truncation_to_the_same_length_frees_the_space_beyond_it() {
    let mut computer = Computer::new(Level::Linux, 0);
    let file = computer.open("first");
    computer.store.reserve(file, 0..CAPACITY_BYTES).unwrap();
    computer.resize("first", 600);
    assert_eq!(computer.store.free_bytes(), CAPACITY_BYTES - 1_024);
}

#[test]
fn traces_show_only_the_end_of_a_deep_path() {
    let mut store = Computer::new(Level::Linux, 0).store;
    let mut folder = FileId::ROOT;
    for _ in 0..100 {
        folder = store.create(folder, b"a", Kind::Folder, 0o755).unwrap();
    }
    assert_eq!(*store.subject(folder), format!("...{}", "/a".repeat(SHOWN_NAMES)));
}

#[test]
fn very_many_truncations_pile_up_without_recursion() {
    let mut computer = Computer::new(Level::Linux, 0);
    for sector in 1..30_000 {
        computer.resize("first", sector * SECTOR_BYTES + 1);
        computer.resize("first", sector * SECTOR_BYTES);
    }
    computer.crash();
    assert_eq!(computer.store.inode(computer.find("first").unwrap()).layers.len(), 30_000);
}

#[test]
fn among_many_files_a_sync_covers_and_fails_only_its_own() {
    let mut computer = Computer::new(Level::Linux, 0);
    let names = Vec::from_iter((0..600).map(|number| format!("{number}")));
    let files = Vec::from_iter(names.iter().map(|name| computer.open(name)));
    computer.store.sync_all();
    for name in &names {
        computer.write(name, 0, &[1]);
    }
    computer.sync("0");
    computer.fails_next_sync = true;
    computer.sync("1");
    let failed = files.iter().filter(|file| computer.store.take_error(**file).is_some());
    assert_eq!(Vec::from_iter(failed), [&files[1]]);
    computer.lose_all_unsynced();
    assert_eq!(computer.summary().matches("1x1").count(), 1);
}

#[test]
fn a_prefix_of_the_changes_of_names_survives_and_a_renamed_file_may_be_empty() {
    let work = |computer: &mut Computer| {
        computer.write("new", 0, &[1]);
        computer.rename("new", "first");
    };
    let expected =
        ["first: 600x9", "first: 600x9, new:", "first: 600x9, new: 1x1", "first:", "first: 1x1"];
    assert_leaves(Level::Linux, work, &expected);
}

#[test]
fn a_sync_covers_the_name_of_its_file_even_after_a_crash_but_no_other_data() {
    let work = |computer: &mut Computer| {
        computer.write("a", 0, &[1]);
        computer.write("b", 0, &[2]);
        computer.crash();
        computer.sync("b");
    };
    assert_leaves(
        Level::Linux,
        work,
        &["a:, b: 1x2, first: 600x9", "a: 1x1, b: 1x2, first: 600x9"],
    );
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
    assert_leaves(Level::Linux, work, &["first: 600x9 424x0 1x2"]);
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
    assert_leaves(Level::Linux, work, &["a: 600x9, b:"]);
}

#[test]
fn the_data_of_a_failed_sync_can_be_read_until_the_power_fails() {
    let work = |computer: &mut Computer| {
        computer.write("first", 0, &[1]);
        computer.fails_next_sync = true;
        computer.sync("first");
        for _ in 0..2 {
            computer.crash();
            assert_eq!(computer.summary(), "first: 1x1 599x9");
            computer.sync("first");
        }
    };
    assert_leaves(Level::Linux, work, &["first: 600x9"]);
}

#[test]
fn an_error_that_no_program_has_seen_outlasts_a_crash() {
    let mut computer = Computer::new(Level::Linux, 0);
    computer.write("first", 0, &[1]);
    computer.fails_next_sync = true;
    computer.store.sync_all();
    computer.crash();
    let file = computer.open("first");
    assert_eq!(computer.store.take_error(file), Some(DiskError::Io));
}

#[test]
fn a_destroyed_sector_does_not_take_the_synced_appends_after_it() {
    for content in [SlotContent::Damaged, SlotContent::Empty] {
        let mut computer = Computer::new(Level::Linux, 0);
        for offset in [8_192, 8_704, 9_216] {
            computer.write("log", offset, &[1; 512]);
            computer.sync("log");
        }
        let mut places = computer.durable.iter().map(|(place, _)| place);
        let first_sector = places.find(|place| computer.durable.record(*place).unwrap().is_data());
        drop(places);
        computer.durable.set(first_sector.unwrap(), content);
        computer.lose_power();
        assert_eq!(computer.content("log").unwrap()[8_704..], [1; 1_024]);
    }
}

#[test]
fn a_sync_of_a_range_covers_no_overwrite_in_another_block() {
    fn overwrite(computer: &mut Computer, synced: std::ops::Range<u64>) {
        computer.write("first", 0, &[1; 4_097]);
        computer.sync("first");
        computer.write("first", 0, &[2]);
        computer.write("first", synced.start, &[3]);
        let file = computer.open("first");
        computer.store.sync_data(file, synced);
    }
    let within = ["first: 4096x1 1x3", "first: 1x2 4095x1 1x3"];
    assert_leaves(Level::Linux, |computer| overwrite(computer, 4_096..4_097), &within);
    let appended = ["first: 4097x1 1x3", "first: 1x2 4096x1 1x3"];
    assert_leaves(Level::Linux, |computer| overwrite(computer, 4_097..4_098), &appended);
    assert_leaves(
        Level::Linux,
        |computer| overwrite(computer, 4_095..4_096),
        &["first: 1x2 4094x1 1x3 1x1"],
    );
}

#[test]
fn a_reserved_range_counts_once_and_stays_reserved_while_the_file_grows() {
    let mut computer = Computer::new(Level::Linux, 0);
    let file = computer.open("log");
    for _ in 0..2 {
        computer.store.reserve(file, 1_024..2_048).unwrap();
    }
    computer.write("log", 4_096, &[1; 4_096]);
    assert_eq!(computer.store.inode(file).content.used_bytes(), 1_024 + 4_096);
    computer.store.is_full = true;
    assert_eq!(computer.store.write(file, 1_024, &[1; 2_000]).unwrap(), 1_024);
}

#[test]
fn reserved_space_outlasts_a_restart_and_a_full_disk() {
    let mut computer = Computer::new(Level::Linux, 0);
    let file = computer.open("first");
    computer.store.reserve(file, 0..2_048).unwrap();
    computer.crash();
    computer.store.is_full = true;
    assert_eq!(computer.store.write(file, 1_000, &[1; 2_000]).unwrap(), 1_048);
    assert!(computer.store.write(file, 2_048, &[1]).is_err());
}

#[test]
fn reserved_space_outlasts_the_loss_of_an_append() {
    for seed in 0..20 {
        let mut computer = Computer::new(Level::Linux, seed);
        let file = computer.open("first");
        computer.store.reserve(file, 0..16_384).unwrap();
        computer.sync("first");
        computer.write("first", 600, &[1; 5_000]);
        computer.lose_power();
        assert_eq!(computer.store.inode(file).content.used_bytes(), 16_384);
    }
}

#[test]
fn the_disk_does_not_grow_when_a_file_is_replaced_again_and_again() {
    for level in [Level::Linux, Level::Posix] {
        let mut computer = Computer::new(level, 0);
        for round in 0..1_200 {
            computer.write("new", 0, &[1; 2_000]);
            computer.resize("new", 600);
            computer.rename("new", "first");
            computer.sync("first");
            computer.sync("");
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
}

#[test]
fn a_file_outlasts_the_first_folder_in_which_it_was_created() {
    let mut first_files = FirstFiles::new(Level::Linux);
    let folder = first_files.add(FileId::ROOT, b"folder", Kind::Folder, 0o755).unwrap();
    let mut computer = Computer::new(Level::Linux, 0);
    computer.store =
        first_files.recover(&computer.durable, &Cache::default(), computer.life, 0).unwrap();
    let file = computer.store.create(folder, b"file", Kind::Regular, 0o644).unwrap();
    computer.crash();
    assert_eq!(computer.store.path(file), b"/folder/file");
}

#[test]
fn much_unsynced_data_is_written_back() {
    let mut computer = Computer::new(Level::Linux, 0);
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
    let mut store = Computer::new(Level::Linux, 0).store;
    for _ in 2..MAX_FILES {
        store.create_unnamed(b"", 0).unwrap();
    }
    assert!(store.create(FileId::ROOT, b"last", Kind::Folder, 0).is_err());
}
