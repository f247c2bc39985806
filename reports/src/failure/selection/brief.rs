//! Chooses the few steps of a short explanation.

use super::{HOP, MAX_DISTANCE, Origin, Search};
use crate::failure::steps::Steps;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The most steps that are ranked, besides the evidence and the planted bug.
const MAX_FURTHER_STEPS: usize = 6;
/// The most pieces of evidence that come before all other steps.
const MAX_EVIDENCE: usize = 4;

/// Steps by their importance, the most important first.
pub(in crate::failure) struct Ranking {
    /// The failing step, the step in which the planted bug acts, and further evidence.
    pub(in crate::failure) needed: Vec<usize>,
    pub(in crate::failure) further: Vec<usize>,
}

/// Ranks the steps. `folded` ones only pass causes on. `is_told` is true for a step that the run's story has anyway.
pub(in crate::failure) fn rank_briefly(
    steps: &Steps<'_>,
    origin: &Origin<'_>,
    folded: &BTreeSet<usize>,
    is_told: &dyn Fn(usize) -> bool,
) -> Ranking {
    let mut search = Search::new(steps, origin.keys);
    search.folded = Some(folded);
    let mut sources = search.sources(origin);
    sources.retain(|(distance, index)| *distance == 0 || !folded.contains(index));
    let mut candidates = search.distances(sources);
    let aside = |index: usize| if steps.all[index].is_on(origin.nodes) { 0 } else { HOP / 2 };
    // A bug may act in each step, so only its nearest step is sure to be shown.
    let bugs = (0..steps.all.len()).rev().filter(|index| steps.all[*index].has_bug());
    let bug = bugs.min_by_key(|it| candidates.get(it).unwrap_or(&(2 * MAX_DISTANCE)) + aside(*it));
    let mut needed = Vec::from_iter(origin.steps.iter().rev().take(MAX_EVIDENCE).copied());
    if let Some(bug) = bug {
        needed.retain(|index| *index != bug);
        needed.insert(needed.len().min(1), bug);
        // The circumstances of the bug's step matter as much as those of the failure.
        for (index, distance) in search.distances(vec![(HOP / 5, bug)]) {
            let known = candidates.entry(index).or_insert(distance);
            *known = distance.min(*known);
        }
    }
    let mut chosen = BTreeSet::from_iter(needed.iter().copied());
    candidates.retain(|index, _| {
        let is_repeated = origin.stall.is_some_and(|stall| stall.told.contains(index));
        let is_hidden = folded.contains(index) || steps.all[*index].is_silent();
        !(is_repeated || is_hidden || chosen.contains(index) || is_told(*index))
    });
    let mut further = Vec::new();
    while further.len() < MAX_FURTHER_STEPS {
        let cost = |(index, distance): (&usize, &u32)| {
            (distance + search.dullness(*index, &chosen), Reverse(*index))
        };
        let Some((..=MAX_DISTANCE, Reverse(index))) = candidates.iter().map(cost).min() else {
            break;
        };
        candidates.remove(&index);
        chosen.insert(index);
        further.push(index);
    }
    Ranking { needed, further }
}
