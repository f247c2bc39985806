//! Turns each listed fault with `every` into ordinary faults.

use super::{FaultList, time_until_calm, to_u32};
use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng};
use crate::scenario::{Delay, Duration, Fault, Repetition};
use crate::scenario::{Spread, for_one_node, nodes_of_each, spread_of};
use crate::system::configured::ConfiguredSystem;
use interregnum_core::{NodeId, Span};
use std::collections::BTreeMap;

/// The occurrences of all repeated faults.
#[derive(Default)]
pub(super) struct Occurrences {
    /// The earliest occurrence of each fault with the target `each` or `in-turn`, by the index of that fault. If the run has none, it is due
    /// at the calm phase, and so never begins.
    pub(super) first: BTreeMap<usize, (Spread, Fault)>,
    /// All others, apart from the listed faults themselves.
    pub(super) later: FaultList,
}

/// Returns the nodes that a fault hits one by one. It is `None` if the target is neither `each` nor `in-turn`, or is no fixed set
/// of nodes.
pub(crate) fn single_nodes(
    system: &dyn ConfiguredSystem,
    fault: &Fault,
) -> Option<(Spread, Vec<NodeId>)> {
    let (spread, target) = spread_of(fault, system.target_words())?;
    let kinds = system.description().node_kinds;
    let of_kind = |name: &str| Some(kinds.iter().find(|kind| kind.name == name)?.nodes);
    Some((spread, nodes_of_each(&target.ok()?, &system.scenario().cluster, &of_kind)?))
}

pub(super) fn occurrences(system: &dyn ConfiguredSystem, seed: u64) -> Occurrences {
    let scenario = system.scenario();
    let mut occurrences = Occurrences::default();
    for (index, fault) in scenario.faults.iter().enumerate() {
        let Some(every) = fault.every else { continue };
        let end = time_until_calm(scenario);
        // Ids of faults are small, so this stream is not that of a fault's effects.
        let rng = SeededRng::new(seed, RandomSource::Repetitions(to_u32(index)));
        let mut series = Series { every, end, rng };
        let Some((spread, mut nodes)) = single_nodes(system, fault) else {
            let second = fault.at.0 + series.interval_after(fault);
            occurrences.later.extend(series.beginning_at(second, fault));
            continue;
        };
        let mut all = Vec::new();
        let mut turn = fault.at.0;
        if spread == Spread::Each {
            nodes.sort_unstable();
        }
        for node in nodes {
            let fault = for_one_node(fault, node);
            if spread == Spread::InTurn {
                let next_turn = turn + series.interval_after(&fault);
                all.push(Box::new(Fault { at: Duration(turn), dice: None, ..fault }));
                turn = next_turn;
            } else {
                let first = fault.at.0 + series.time_until_first();
                all.extend(series.beginning_at(first, &fault));
            }
        }
        all.sort_by_key(|fault| fault.at);
        let mut all = all.into_iter();
        let first = match all.next() {
            Some(first) => *first,
            None => Fault { at: Duration(end), ..for_one_node(fault, NodeId(0)) },
        };
        occurrences.first.insert(index, (spread, Fault { dice: fault.dice, ..first }));
        occurrences.later.extend(all);
    }
    occurrences
}

/// Chooses the times at which one listed fault occurs.
struct Series {
    every: Repetition,
    end: Span,
    rng: SeededRng,
}

impl Series {
    fn uptime(&mut self, mean: Duration) -> Span {
        let uptime = Delay { min: Duration(Span::ZERO), mean, max: None };
        DelayDistribution::new(&uptime).sample(self.rng.word())
    }

    fn time_until_first(&mut self) -> Span {
        match self.every {
            Repetition::Fixed(interval) => self.rng.between(Span::ZERO, interval.0),
            Repetition::Mean(mean) => self.uptime(mean),
        }
    }

    /// Returns the time from one beginning to the next.
    fn interval_after(&mut self, fault: &Fault) -> Span {
        let interval = match self.every {
            Repetition::Fixed(interval) => interval.0,
            Repetition::Mean(mean) => fault.lasts.unwrap_or_default().0 + self.uptime(mean),
        };
        interval.max(Span::nanos(1))
    }

    fn beginning_at(&mut self, mut at: Span, fault: &Fault) -> FaultList {
        let mut faults = Vec::new();
        while at < self.end {
            faults.push(Box::new(Fault { at: Duration(at), dice: None, ..fault.clone() }));
            at = at + self.interval_after(fault);
        }
        faults
    }
}
