//! The states that only the levels POSIX and WASI allow.

use super::*;

#[test]
fn a_length_may_survive_without_its_data() {
    let work = |computer: &mut Computer| computer.write("first", 600, &[1; 100]);
    let states = ["first: 600x9", "first: 600x9 100x1", "first: 600x9 100x0"];
    assert_leaves(Level::Wasi, work, &states);
    let mut has_garbage = false;
    for count in 0..100 {
        let mut computer = Computer::new(Level::Posix, count);
        // The number of its record decides between zeros and garbage.
        for _ in 0..count % 5 {
            computer.write("first", 0, &[9]);
        }
        work(&mut computer);
        computer.lose_power();
        let found = computer.content("first").unwrap();
        assert_eq!(found[..600], [9; 600]);
        has_garbage |= !states.contains(&&*computer.summary());
        computer.sync("first");
        computer.write("first", found.len() as u64, &[2]);
        computer.lose_power();
        assert_eq!(computer.content("first").unwrap()[..found.len()], found);
    }
    assert!(has_garbage);
}

#[test]
fn a_sync_of_a_file_does_not_cover_its_name() {
    let work = |computer: &mut Computer| {
        computer.write("a", 0, &[1]);
        computer.sync("a");
    };
    for level in [Level::Posix, Level::Wasi] {
        assert_leaves(level, work, &["first: 600x9", "a: 1x1, first: 600x9"]);
    }
}

#[test]
fn only_posix_keeps_a_later_change_of_names_without_an_earlier_one() {
    let work = |computer: &mut Computer| {
        computer.open("a");
        computer.open("b");
    };
    let prefixes = ["first: 600x9", "a:, first: 600x9", "a:, b:, first: 600x9"];
    assert_leaves(Level::Wasi, work, &prefixes);
    assert_leaves(Level::Posix, work, &[&prefixes[..], &["b:, first: 600x9"]].concat());
}

#[test]
fn only_posix_needs_a_sync_of_the_right_folder() {
    let work = |computer: &mut Computer| {
        computer.open("x/a");
        computer.sync("");
    };
    assert_leaves(Level::Wasi, work, &["first: 600x9, x/a:"]);
    assert_leaves(Level::Posix, work, &["first: 600x9", "first: 600x9, x/a:"]);
}

#[test]
fn a_sync_of_either_folder_covers_a_rename_even_after_a_crash() {
    fn rename(computer: &mut Computer) {
        computer.open("x/a");
        computer.open("y/b");
        computer.store.sync_all();
        computer.rename("x/a", "y/a");
        computer.crash();
    }
    let source = |computer: &mut Computer| {
        rename(computer);
        computer.sync("x");
    };
    let target = |computer: &mut Computer| {
        rename(computer);
        computer.sync("y");
    };
    assert_leaves(Level::Posix, source, &["first: 600x9, y/a:, y/b:"]);
    assert_leaves(Level::Posix, target, &["first: 600x9, y/a:, y/b:"]);
}

#[test]
fn a_later_sync_covers_the_names_after_a_failed_one_and_a_crash() {
    let work = |computer: &mut Computer| {
        computer.rename("first", "a");
        computer.fails_next_sync = true;
        computer.sync("");
        computer.crash();
        computer.sync("");
    };
    assert_leaves(Level::Posix, work, &["a: 600x9"]);
}

#[test]
fn a_folder_that_a_lost_rename_has_left_with_two_names_keeps_only_one() {
    for seed in 0..50 {
        let mut computer = Computer::new(Level::Posix, seed);
        computer.open("a/file");
        computer.store.sync_all();
        computer.rename("a", "b");
        computer.rename("b", "c");
        computer.lose_power();
        let name = ["a", "b", "c"].into_iter().find(|name| computer.find(name).is_some()).unwrap();
        computer.rename(name, "z");
        computer.sync("");
        computer.lose_power();
        assert_eq!(computer.summary(), "first: 600x9, z/file:", "seed {seed}");
    }
}
