//! Compares power failures at the level Linux with the rules of the manual, after random writes, truncations, syncs and kills.

use super::*;
use std::collections::BTreeSet;
use std::ops::Range;

const SECTOR: usize = 512;
const BLOCK: usize = 4_096;

/// The content of the file after one call.
#[derive(Clone, Default)]
struct State {
    bytes: Vec<u8>,
    written: Range<usize>,
}

/// The states from the latest sync on.
#[derive(Default)]
struct Model {
    states: Vec<State>,
    /// The index of the state with the first write to each block, or 0 after a sync or after the block was cut off.
    first_writes: BTreeMap<usize, usize>,
}

/// Returns a range of the bytes, with zeros after their end.
fn part_of(bytes: &[u8], range: Range<usize>) -> Vec<u8> {
    range.map(|at| bytes.get(at).copied().unwrap_or(0)).collect()
}

impl Model {
    fn latest(&self) -> Vec<u8> {
        self.states.last().map_or(Vec::new(), |state| state.bytes.clone())
    }

    fn write(&mut self, written: Range<usize>, value: u8) {
        let mut bytes = self.latest();
        bytes.resize(bytes.len().max(written.end), 0);
        bytes[written.clone()].fill(value);
        for block in written.start / BLOCK..written.end.div_ceil(BLOCK) {
            self.first_writes.entry(block).or_insert(self.states.len());
        }
        self.states.push(State { bytes, written });
    }

    fn resize(&mut self, length: usize) {
        let mut bytes = self.latest();
        bytes.resize(length, 0);
        for (_, index) in self.first_writes.range_mut(length.div_ceil(BLOCK)..) {
            *index = 0;
        }
        self.states.push(State { bytes, written: 0..0 });
    }

    fn sync(&mut self) {
        self.states = vec![State { bytes: self.latest(), written: 0..0 }];
        self.first_writes.values_mut().for_each(|index| *index = 0);
    }

    /// The file may end where a call has left its end, or at a block within an append.
    fn can_give_length(&self, index: usize, length: usize) -> bool {
        let State { bytes, written } = &self.states[index];
        if written.is_empty() {
            return length == bytes.len();
        }
        let is_in_append = length > self.states[index - 1].bytes.len() && length > written.start;
        is_in_append
            && (length == written.end || length < written.end && length.is_multiple_of(BLOCK))
    }

    /// Returns the lowest length that a truncation between two states has set.
    fn cut_between(&self, one: usize, other: usize) -> usize {
        let pairs = self.states[one.min(other)..=one.max(other)].windows(2);
        let cuts = pairs.filter(|pair| pair[1].bytes.len() < pair[0].bytes.len());
        cuts.map(|pair| pair[1].bytes.len()).min().unwrap_or(usize::MAX)
    }

    /// Returns the indices of the states from which a sector can stem, if the length is that of the state `kept`.
    fn sources_of(&self, found: &[u8], start: usize, kept: usize) -> Vec<usize> {
        let range = start..found.len().min(start + SECTOR);
        let mut sources = Vec::new();
        for (index, state) in self.states.iter().enumerate() {
            let cut = self.cut_between(index, kept);
            // A write behind a truncation survives only with it, and a truncation that survives takes the old bytes.
            let is_behind_lost_cut = index > kept && start + SECTOR > cut;
            let bytes = &state.bytes[..state.bytes.len().min(cut)];
            if !is_behind_lost_cut && part_of(bytes, range.clone()) == found[range.clone()] {
                sources.push(index);
            }
        }
        sources
    }

    /// The first write to a block survives completely or not at all. The length of an append survives only with its last block.
    fn has_whole_first_writes(&self, found: &[u8], kept: usize) -> bool {
        self.first_writes.iter().filter(|(_, first)| **first > 0).all(|(block, first)| {
            let range = block * BLOCK..found.len().min((block + 1) * BLOCK);
            let is_missing = part_of(found, range.clone()).iter().all(|byte| *byte == 0);
            let has_write = |start| self.sources_of(found, start, kept).last() >= Some(first);
            let is_end_of_append =
                !self.states[kept].written.is_empty() && range.contains(&(found.len() - 1));
            (is_missing && !is_end_of_append) || range.step_by(SECTOR).all(has_write)
        })
    }

    fn allows(&self, found: &[u8]) -> bool {
        (0..self.states.len()).any(|kept| {
            let mut starts = (0..found.len()).step_by(SECTOR);
            self.can_give_length(kept, found.len())
                && starts.all(|start| !self.sources_of(found, start, kept).is_empty())
                && self.has_whole_first_writes(found, kept)
        })
    }
}

#[test]
fn a_power_failure_leaves_only_what_the_manual_allows() {
    check_power_failures(0..300);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn many_more_power_failures_leave_only_what_the_manual_allows() {
    check_power_failures(300..30_000);
}

#[test]
fn a_lost_truncation_within_a_hole_does_not_tear_the_first_write_to_its_block() {
    let mut lost_count = 0;
    for seed in 0..300 {
        let mut computer = Computer::new(Level::Linux, seed);
        computer.write("a", 5_000, &[1]);
        computer.sync("a");
        computer.resize("a", 1_100);
        computer.write("a", 1_000, &[2; 50]);
        computer.lose_power();
        let found = computer.content("a").unwrap();
        assert_eq!(found[1_000], found[1_049], "seed {seed}: {}", computer.summary());
        lost_count += u32::from(found.len() > 1_100);
    }
    assert!(lost_count > 0);
}

#[test]
fn a_truncation_does_not_keep_a_part_of_the_lost_first_write_to_its_block() {
    let mut kept_count = 0;
    for seed in 0..300 {
        let mut computer = Computer::new(Level::Linux, seed);
        computer.write("a", 5_000, &[1]);
        computer.sync("a");
        computer.write("a", 1_000, &[2; 50]);
        computer.resize("a", 1_100);
        computer.lose_power();
        let found = computer.content("a").unwrap();
        assert_eq!(found[1_000], found[1_049], "seed {seed}: {}", computer.summary());
        kept_count += u32::from(found.len() == 1_100);
    }
    assert!(kept_count > 0);
}

#[test]
fn a_truncation_can_survive_without_the_write_before_it() {
    let mut found = BTreeSet::new();
    for seed in 0..100 {
        let mut computer = Computer::new(Level::Linux, seed);
        // The earlier truncations are within the same sector, and durable.
        for value in 1..=3 {
            computer.write("a", 0, &[value; 300]);
            computer.resize("a", 200);
            computer.sync("a");
        }
        computer.write("a", 0, &[4; 100]);
        computer.resize("a", 100);
        computer.lose_power();
        let bytes = computer.content("a").unwrap();
        found.insert((bytes[0], bytes.len()));
    }
    assert_eq!(found, BTreeSet::from([(3, 100), (3, 200), (4, 100), (4, 200)]));
}

fn check_power_failures(seeds: Range<u64>) {
    let mut mixed_count = 0;
    for seed in seeds.clone() {
        let mut computer = Computer::new(Level::Linux, seed);
        let mut model = Model::default();
        computer.sync("a");
        model.sync();
        for value in 10..18 {
            let end = model.latest().len() as u64;
            let offset = if computer.below(3) == 0 { end } else { computer.below(9_000) };
            match computer.below(8) {
                0..5 => {
                    let length = 1 + index(computer.below(5_000));
                    computer.write("a", offset, &vec![value; length]);
                    model.write(index(offset)..index(offset) + length, value);
                }
                5 => {
                    computer.resize("a", offset);
                    model.resize(index(offset));
                }
                6 => {
                    computer.sync("a");
                    model.sync();
                }
                _ => computer.crash(),
            }
            assert!(computer.content("a") == Some(model.latest()), "seed {seed}");
        }
        computer.lose_power();
        let found = computer.content("a").unwrap();
        assert!(model.allows(&found), "seed {seed}: {}", computer.summary());
        mixed_count += u64::from(model.states.iter().all(|state| state.bytes != found));
    }
    assert!(mixed_count > (seeds.end - seeds.start) / 10, "only {mixed_count} files mix states");
}
