//! The names that a sync covers at the level Linux, and the facts that follow from names.

use super::*;

const OLD: &str = "a/f: 1x1, b/x:, first: 600x9";
const NEW: &str = "a/g: 1x1, b/x:, first: 600x9";

fn rename(computer: &mut Computer) -> FileId {
    computer.write("a/f", 0, &[1]);
    computer.open("b/x");
    computer.store.sync_all();
    computer.settle();
    computer.rename("a/f", "a/g");
    computer.open("a/g")
}

#[test]
fn a_sync_of_its_folder_or_its_file_covers_a_rename() {
    let of_folder = |computer: &mut Computer| {
        computer.open("b/unsynced");
        rename(computer);
        computer.store.remove(computer.find("b").unwrap(), b"unsynced");
        computer.sync("a");
    };
    let with_unsynced = "a/g: 1x1, b/unsynced:, b/x:, first: 600x9";
    assert_leaves(Level::Linux, of_folder, &[NEW, with_unsynced]);
    let of_file = |computer: &mut Computer| {
        rename(computer);
        computer.sync("a/g");
    };
    assert_leaves(Level::Linux, of_file, &[NEW]);
}

#[test]
fn a_sync_of_another_folder_or_of_another_new_file_does_not_cover_a_rename() {
    let of_folder = |computer: &mut Computer| {
        rename(computer);
        computer.sync("b");
    };
    assert_leaves(Level::Linux, of_folder, &[OLD, NEW]);
    let of_file = |computer: &mut Computer| {
        rename(computer);
        computer.sync("new/file");
    };
    let expected = [OLD, NEW].map(|state| format!("{state}, new/file:"));
    assert_leaves(Level::Linux, of_file, &expected.each_ref().map(String::as_str));
}

#[test]
fn a_sync_of_the_data_covers_a_rename_only_if_the_file_has_grown() {
    fn write_at(computer: &mut Computer, offset: u64) {
        let file = rename(computer);
        computer.write("a/g", offset, &[1]);
        computer.store.sync_data(file, 0..MAX_FILE_BYTES);
    }
    assert_leaves(Level::Linux, |computer| write_at(computer, 0), &[OLD, NEW]);
    assert_leaves(Level::Linux, |computer| write_at(computer, 1), &[&NEW.replace("1x1", "2x1")]);
}

#[test]
fn a_second_sync_of_the_data_also_waits_for_the_name_of_a_new_file() {
    let mut computer = Computer::new(Level::Linux, 0);
    computer.write("new", 0, &[1]);
    let file = computer.open("new");
    let syncs = computer.store.sync_data(file, 0..MAX_FILE_BYTES);
    computer.store.end_sync(syncs[0], None);
    assert_eq!(computer.store.sync_data(file, 0..MAX_FILE_BYTES).len(), 2);
}

#[test]
fn the_removal_of_a_folder_is_never_durable_without_the_renames_out_of_it() {
    let work = |computer: &mut Computer| {
        rename(computer);
        computer.rename("a/g", "b/g");
        computer.store.remove(FileId::ROOT, b"a");
        computer.sync("");
    };
    assert_leaves(Level::Linux, work, &["b/g: 1x1, b/x:, first: 600x9"]);
}

#[test]
fn a_file_keeps_its_oldest_name_for_faults() {
    let mut computer = Computer::new(Level::Linux, 0);
    let file = computer.open("wal");
    computer.store.link(file, FileId::ROOT, b"backup").unwrap();
    computer.crash();
    assert_eq!(&*computer.store.subject(file), "/wal");
    computer.rename("wal", "old");
    assert_eq!(&*computer.store.subject(file), "/old");
    computer.store.remove(FileId::ROOT, b"old");
    assert_eq!(&*computer.store.subject(file), "/backup");
}

#[test]
fn a_synced_file_keeps_the_number_that_it_has_got_from_a_removed_one() {
    let mut computer = Computer::new(Level::Linux, 0);
    let old = rename(&mut computer);
    let number = computer.store.inode(old).number();
    computer.store.remove(computer.find("a").unwrap(), b"g");
    computer.open("b/other");
    computer.sync("a/new");
    let new = computer.open("a/new");
    assert_eq!(computer.store.inode(new).number(), number);
    computer.lose_all_unsynced();
    assert!(!computer.store.exists(old));
    assert_eq!(computer.store.inode(new).number(), number);
}

#[test]
fn extended_attributes_are_durable_after_a_sync() {
    for level in [Level::Linux, Level::Posix] {
        let mut computer = Computer::new(level, 0);
        let file = computer.open("first");
        computer.store.set_extended_attribute(file, b"user.a", Some(b"1"));
        computer.sync("first");
        computer.store.set_extended_attribute(file, b"user.a", None);
        computer.lose_all_unsynced();
        assert_eq!(*computer.store.inode(file).extended_attributes()[&b"user.a"[..]], *b"1");
    }
}

#[test]
fn among_hundreds_of_new_files_a_sync_covers_only_its_own_name() {
    let mut computer = Computer::new(Level::Linux, 0);
    for number in 0..500 {
        computer.open(&number.to_string());
    }
    computer.sync("250");
    computer.lose_all_unsynced();
    assert_eq!(computer.summary(), "250:, first: 600x9");
}
