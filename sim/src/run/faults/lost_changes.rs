//! Chooses the unsynced changes of files that a power failure loses.
//!
//! Most bugs need one thing to be lost while hundreds of sectors survive, or the other way round. Independent choices for each
//! sector almost never give that. So the data, the length and the name of each file get a choice of their own.

use crate::cluster::rng::{RandomSource, SeededRng};
use crate::files::{Record, lose_whole_blocks};
use crate::record::lost_change::LostChange;
use crate::scenario::{Fault, LostChanges, PathPattern, Ratio};
use interregnum_core::NodeId;
use std::collections::BTreeMap;

/// Returns one entry for each record, which is `None` if the record survives. Erasures always do, since no program sees them.
pub(super) fn choose_lost_changes(
    fault: &Fault,
    node: NodeId,
    records: &[Option<Record>],
    keep: Ratio,
    seed: u64,
    is_durable: &dyn Fn(&Record) -> bool,
) -> Vec<Option<LostChange>> {
    let mut groups = BTreeMap::<_, Vec<usize>>::new();
    for (index, record) in records.iter().enumerate() {
        if let Some(record) = record {
            groups.entry((record.path(), record.kind())).or_default().push(index);
        }
    }
    let listed = fault.file_target().and_then(|target| target.loses);
    let mut rng = SeededRng::new(seed, RandomSource::Disk(node));
    let treats_all_alike = rng.chance(Ratio::ppm(400_000));
    let mut is_lost = vec![false; records.len()];
    for ((path, kind), indices) in &groups {
        let count = indices.len() as u64;
        let numbers = match &listed {
            Some(listed) => listed_numbers(listed, node, path, kind, count),
            None if treats_all_alike => random_subset(count, keep, &mut rng),
            None => random_numbers(count, &mut rng),
        };
        for number in numbers {
            is_lost[indices[usize::try_from(number).expect("it is below a length")]] = true;
        }
    }
    lose_whole_blocks(records, &mut is_lost);
    keep_durable_files(records, &mut is_lost, is_durable);
    let mut lost = vec![None; records.len()];
    for ((path, kind), indices) in groups {
        for (number, index) in (0..).zip(indices) {
            if is_lost[index] {
                lost[index] = Some(LostChange { node, path: path.to_owned(), kind, number });
            }
        }
    }
    lost
}

/// A change of names survives only with the earlier ones, so those are kept, too.
fn keep_durable_files(
    records: &[Option<Record>],
    is_lost: &mut [bool],
    is_durable: &dyn Fn(&Record) -> bool,
) {
    let mut keeps_names = false;
    for (record, is_lost) in records.iter().zip(is_lost).rev() {
        let Some(record) = record else { continue };
        let is_kept = is_durable(record);
        let is_of_names = record.is_of_names();
        keeps_names |= is_kept && is_of_names;
        if is_kept || (keeps_names && is_of_names) {
            *is_lost = false;
        }
    }
}

fn listed_numbers(
    listed: &[LostChanges],
    node: NodeId,
    path: &str,
    kind: &str,
    count: u64,
) -> Vec<u64> {
    let mut numbers = Vec::new();
    for entry in listed {
        if entry.node.is_none_or(|own| own == node.0)
            && entry.records.as_ref().is_none_or(|own| own == kind)
            && PathPattern::new(&entry.path).is_ok_and(|pattern| pattern.matches(path))
        {
            let [first, last] = entry.changes.unwrap_or([0, u64::MAX]);
            numbers.extend(first..=last.min(count - 1));
        }
    }
    numbers
}

fn random_subset(count: u64, keep: Ratio, rng: &mut SeededRng) -> Vec<u64> {
    (0..count).filter(|_| !rng.chance(keep)).collect()
}

/// Loses nothing, everything, a half, one change, the first ones or the last ones.
fn random_numbers(count: u64, rng: &mut SeededRng) -> Vec<u64> {
    let chosen = rng.word() % count;
    match rng.word() % 12 {
        0..4 => Vec::new(),
        4..7 => (0..count).collect(),
        7 => random_subset(count, Ratio::ppm(500_000), rng),
        8 | 9 => vec![chosen],
        10 => (0..=chosen).collect(),
        _ => (chosen..count).collect(),
    }
}
