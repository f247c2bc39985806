//! Answers and counts the calls of `rarely` in a run.

use super::grow_to;
use crate::scenario::RarePaths;
use interregnum_core::machine::{RarePathDice, RareSites};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

/// A run counts the times that it has taken a rare path under this prefix and its name. A count of 0 stands for a site that was
/// reached while rare paths were on.
pub(crate) const RARE_PATH_PREFIX: &str = "rare-path:";

/// Returns the names of the rare paths in the counts of runs, each with the times that it was taken.
pub fn rare_paths_in(counts: &BTreeMap<String, u64>) -> impl Iterator<Item = (&str, u64)> {
    counts.iter().filter_map(|(name, count)| Some((name.strip_prefix(RARE_PATH_PREFIX)?, *count)))
}

/// The rare paths of a run. By default all are off.
#[derive(Clone, Debug, Default)]
pub(crate) struct RarePathLedger {
    sites: RareSites,
    seed: u64,
    /// The calls so far, by the index of the process. So the answers to one process do not depend on the others.
    call_counts: Vec<u32>,
    /// True while service is judged. No rare path is taken then.
    pub(crate) is_paused: bool,
    /// True if a rare path was taken since the run last cleared this.
    pub(crate) has_taken: bool,
    /// Each site that was reached, and the times that it was taken.
    pub(crate) taken_counts: Vec<(&'static str, u64)>,
}

impl RarePathLedger {
    pub(crate) fn new(paths: &RarePaths, seed: u64) -> Self {
        let sites = match paths {
            RarePaths::Drawn(true) => RareSites::Drawn,
            RarePaths::Listed(names) => RareSites::Listed(interned(names)),
            _ => RareSites::None,
        };
        Self { sites, seed, ..Self::default() }
    }

    pub(crate) fn is_off(&self) -> bool {
        self.sites == RareSites::None
    }

    pub(crate) const fn turn_off(&mut self) {
        self.sites = RareSites::None;
    }

    /// Returns the dice for the next calls of a process.
    #[inline]
    pub(super) fn dice(&self, process_index: usize) -> RarePathDice {
        let call_count = self.call_counts.get(process_index).copied().unwrap_or(0);
        let mut dice = RarePathDice::default();
        dice.sites = if self.is_paused { RareSites::None } else { self.sites };
        dice.seed = self.seed;
        dice.call = (process_index as u64) << 32 | u64::from(call_count);
        dice
    }

    pub(super) fn count(&mut self, process_index: usize, name: &'static str, is_taken: bool) {
        if self.is_off() {
            return;
        }
        let call_count = grow_to(&mut self.call_counts, process_index);
        *call_count = call_count.wrapping_add(1);
        self.has_taken |= is_taken;
        match self.taken_counts.iter_mut().find(|(known, _)| *known == name) {
            Some((_, count)) => *count += u64::from(is_taken),
            None => self.taken_counts.push((name, is_taken.into())),
        }
    }
}

/// Returns a copy that lasts, because the dice travel by value. Each different list is kept once.
fn interned(names: &[String]) -> &'static [&'static str] {
    static LISTS: Mutex<BTreeSet<&'static [&'static str]>> = Mutex::new(BTreeSet::new());
    let mut lists = LISTS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = lists.iter().find(|known| **known == names) {
        return known;
    }
    let list = Vec::from_iter(names.iter().map(|name| &*name.clone().leak())).leak();
    lists.insert(list);
    list
}
