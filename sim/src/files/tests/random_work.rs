//! Random changes, syncs, crashes and power failures at all levels.

use super::*;

const NAMES: [&str; 4] = ["a", "first", "x/a", "y/b"];

/// What must hold after a power failure.
struct Promises {
    contents: BTreeMap<&'static str, Option<Vec<u8>>>,
    /// Each write has a new value, so a byte that comes back after it was lost is recognised.
    possible_values: BTreeSet<u8>,
}

#[test]
fn random_work_keeps_synced_files_and_brings_no_lost_bytes_back() {
    check_random_work(0..15);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn much_more_random_work_keeps_the_same_promises() {
    check_random_work(15..150);
}

fn check_random_work(seeds: std::ops::Range<u64>) {
    for level in [Level::Linux, Level::Posix, Level::Wasi] {
        for seed in seeds.clone() {
            let mut computer = Computer::new(level, seed);
            for name in NAMES {
                computer.open(name);
            }
            computer.store.sync_all();
            let mut promises =
                Promises { contents: BTreeMap::new(), possible_values: [0, 9].into() };
            for value in 10..100 {
                let is_kept = take_step(&mut computer, &mut promises, value);
                assert!(is_kept, "{level}, seed {seed}, step {value}");
            }
        }
    }
}

/// Returns false if a promise is broken.
fn take_step(computer: &mut Computer, promises: &mut Promises, value: u8) -> bool {
    let name = NAMES[index(computer.below(4))];
    let other = NAMES[index(computer.below(4))];
    let offset = computer.below(2_000);
    let action = computer.below(13);
    if action < 7 {
        // A lost change of names can leave one file under two of them.
        let file = computer.find(name);
        promises.contents.retain(|name, _| computer.find(name) != file);
    }
    match action {
        0..4 => {
            let length = 1 + index(computer.below(900));
            computer.write(name, offset, &vec![value; length]);
            promises.possible_values.insert(value);
        }
        4 | 5 => computer.resize(name, offset),
        6 if computer.find(name).is_some_and(|file| Some(file) != computer.find(other)) => {
            computer.rename(name, other);
            promises.contents.remove(other);
        }
        6..9 => {
            computer.sync(name);
            if computer.store.level != Level::Linux {
                computer.sync(name.rsplit_once('/').unwrap_or_default().0);
            }
            promises.contents.insert(name, computer.content(name));
        }
        9 => {
            let file = computer.open(name);
            computer.store.sync_range(file, offset..offset + 600);
            computer.settle();
        }
        10 => {
            let before = computer.summary();
            computer.crash();
            return computer.summary() == before;
        }
        _ => return lose_power(computer, promises),
    }
    true
}

fn lose_power(computer: &mut Computer, promises: &mut Promises) -> bool {
    computer.lose_power();
    let contents = NAMES.iter().filter_map(|name| computer.content(name));
    let values: BTreeSet<_> = contents.flatten().chain([0]).collect();
    let may_have_garbage = computer.store.level == Level::Posix;
    let are_possible = may_have_garbage || values.is_subset(&promises.possible_values);
    promises.possible_values = values;
    are_possible
        && promises.contents.iter().all(|(name, content)| computer.content(name) == *content)
}

#[test]
fn a_kill_cuts_a_write_short_only_at_a_page() {
    for seed in 0..200 {
        let mut computer = Computer::new(Level::Linux, seed);
        computer.open("a");
        for value in 10..16 {
            let offset = computer.below(5_000);
            let length = 1 + index(computer.below(5_000));
            match computer.below(5) {
                0 | 1 => computer.write("a", offset, &vec![value; length]),
                2 | 3 => computer.resize("a", offset),
                _ => computer.sync("a"),
            }
        }
        computer.settle();
        computer.store.take_split_page();
        let old = computer.content("a").unwrap();
        let start = index(computer.below(5_000));
        let end = start + 1 + index(computer.below(5_000));
        computer.write("a", start as u64, &vec![99; end - start]);
        // The kernel keeps a whole step that has a split page.
        let count =
            if computer.store.take_split_page() { usize::MAX } else { index(computer.below(4)) };
        computer.crash_after_changes(count);
        let mut allowed = vec![old.clone()];
        for cut in (start + 1..=end).filter(|cut| *cut == end || cut.is_multiple_of(4_096)) {
            let mut content = old.clone();
            content.resize(old.len().max(cut), 0);
            content[start..cut].fill(99);
            allowed.push(content);
        }
        assert!(allowed.contains(&computer.content("a").unwrap()), "seed {seed}");
    }
}
