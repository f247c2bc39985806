//! The words and rules with which losses are described.

use super::*;

/// Requires that power failures after `work` cause exactly these losses, in any combinations.
#[track_caller]
fn assert_loses(level: Level, work: fn(&mut Computer), expected: &[(Rule, &str)]) {
    let mut found = BTreeSet::new();
    for seed in 0..200 {
        let mut computer = Computer::new(level, seed);
        work(&mut computer);
        let before = computer.summary();
        let losses = computer.lose_power();
        assert_eq!(losses.is_empty(), computer.summary() == before, "seed {seed}");
        found.extend(losses.into_iter().map(|loss| (loss.rule, loss.words)));
    }
    assert_eq!(found, expected.iter().map(|(rule, words)| (*rule, (*words).to_owned())).collect());
}

#[test]
fn lost_data_is_described_by_its_place() {
    let appends = [
        (Rule::Appends, "`first` loses its last 1,000 bytes"),
        (Rule::Appends, "`first` loses its last 504 bytes"),
        (
            Rule::ZerosAfterAppend,
            "`first` has zeros instead of the appended bytes in the sector at byte 3,584",
        ),
    ];
    let append = |computer: &mut Computer| {
        computer.resize("first", 3_600);
        computer.sync("first");
        computer.write("first", 3_600, &[1; 1_000]);
    };
    assert_loses(Level::Linux, append, &appends);
    let overwrites = [
        (Rule::Overwrites, "`first` loses the writes to the sector at byte 0"),
        (Rule::Overwrites, "`first` loses the writes to the sector at byte 512"),
        (Rule::Overwrites, "`first` loses the writes to 2 sectors, the first at byte 0"),
    ];
    assert_loses(Level::Linux, |computer| computer.write("first", 0, &[1; 600]), &overwrites);
    let growth =
        "the change of the length of `first` is undone, so it has 600 bytes instead of 4,096";
    assert_loses(
        Level::Linux,
        |computer| computer.resize("first", 4_096),
        &[(Rule::Lengths, growth)],
    );
}

#[test]
fn a_replaced_file_that_comes_back_shows_its_losses() {
    let replace = |computer: &mut Computer| {
        computer.sync("new");
        computer.write("first", 0, &[1]);
        computer.rename("new", "first");
    };
    let expected = [
        (Rule::Names, "the rename of `new` to `first` is undone"),
        (Rule::Overwrites, "`first` loses the writes to the sector at byte 0"),
    ];
    assert_loses(Level::Linux, replace, &expected);
}

#[test]
fn a_rename_without_its_data_and_a_failed_sync_have_rules_of_their_own() {
    let rename = |computer: &mut Computer| {
        computer.sync("new");
        computer.write("new", 0, &[1]);
        computer.rename("new", "first");
    };
    let expected = [
        (Rule::Names, "the rename of `new` to `first` is undone"),
        (Rule::Appends, "`new` loses its last 1 byte"),
        (Rule::RenameBeforeData, "`first` loses its last 1 byte"),
    ];
    assert_loses(Level::Linux, rename, &expected);
    let failed = |computer: &mut Computer| {
        computer.write("first", 0, &[1]);
        computer.fails_next_sync = true;
        computer.sync("first");
    };
    let words = "`first` loses the writes to the sector at byte 0";
    assert_loses(Level::Linux, failed, &[(Rule::FailedSync, words)]);
}

#[test]
fn a_loss_has_a_rule_of_posix_only_if_linux_would_prevent_it() {
    let names = |computer: &mut Computer| {
        computer.sync("a");
        computer.open("b");
        computer.open("c");
    };
    let expected = [
        (Rule::NameWithoutFolder, "the creation of `a` is undone"),
        (Rule::Names, "the creation of `b` is undone"),
        (Rule::NamesOutOfOrder, "the creation of `b` is undone"),
        (Rule::Names, "the creation of `c` is undone"),
    ];
    assert_loses(Level::Posix, names, &expected);
    let expected = [
        (Rule::Appends, "`first` loses its last 10 bytes"),
        (
            Rule::LengthBeforeData,
            "`first` keeps its length, but not the data in the sector at byte 512",
        ),
    ];
    assert_loses(Level::Posix, |computer| computer.write("first", 600, &[1; 10]), &expected);
}
