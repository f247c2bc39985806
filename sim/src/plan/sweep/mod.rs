//! Lets the seeds of a scenario go through all single lasting faults, each at each kind of target.
//!
//! Among many short faults, each heals what the previous one has shown. And chance would need thousands of runs to bring one
//! class of messages to one role.
//!
//! The remainder of the seed by a prime chooses a single fault, a random pair, or the rest of the plan. So that many seeds have
//! all single faults, wherever they begin, and also if a shard takes only every n-th seed.

mod sickness;

use super::chaos::RandomFaults;
use super::cluster_info::ClusterInfo;
use super::episodes::changes::random_change;
use super::episodes::script::{Script, holder_of};
use super::focus::{Focus, SingleFault};
use super::time_until_calm;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::scenario::{Fault, MemberChange, Members, Ratio, Target};
use crate::system::configured::ConfiguredSystem;
use interregnum_core::Span;
use sickness::Sickness;

/// The lowest number of seeds for each single fault.
const SEEDS_PER_SINGLE: u64 = 3;
const SINGLES_PER_PAIR: u64 = 4;

/// The id of the single fault, or of the first one of a pair. No run has that many faults.
pub(crate) const SWEPT_FAULT: u32 = 1_000_001;

/// A kind of target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Holder(&'static str),
    /// A node without the first role. For a fault of disks, it is a shared disk if there are any.
    Other,
    Lagging,
    Joining,
    All,
}

type Cell = (Sickness, Place);

/// All single lasting faults of a scenario.
pub(super) struct Sweep {
    cells: Vec<Cell>,
}

impl Sweep {
    /// The list must not depend on the settings that a seed draws.
    pub(super) fn of(system: &dyn ConfiguredSystem, cluster: &ClusterInfo<'_>) -> Self {
        let mut cells = Vec::new();
        if !cluster.has_lasting_faults {
            return Self { cells };
        }
        // A built-in system also has words for the nodes without a role, and for single processes.
        let roles = system.recovers_fully().map_or(&cluster.roles[..], |it| it.roles);
        let mut places = Vec::from_iter(roles.iter().copied().map(Place::Holder));
        places.extend([Place::Other, Place::Lagging]);
        if cluster.random_changes > 0 {
            places.push(Place::Joining);
        }
        places.push(Place::All);
        for sickness in Sickness::all(cluster) {
            let fitting = places.iter().filter(|place| place.can_have(sickness, cluster));
            cells.extend(fitting.map(|place| (sickness, *place)));
        }
        Self { cells }
    }

    pub(super) fn single_faults(&self) -> Vec<SingleFault> {
        self.cells.iter().copied().map(describe).collect()
    }

    /// Returns the lasting faults of a seed: one, two or none.
    fn cells_of(&self, seed: u64, rng: &mut SeededRng) -> Vec<Cell> {
        let count = self.cells.len() as u64;
        let index = index_of(seed, cycle_length(count));
        if index < count {
            Vec::from_iter(usize::try_from(index).ok().map(|index| self.cells[index]))
        } else if index < count + count / SINGLES_PER_PAIR {
            [(); 2].iter().filter_map(|()| rng.choose(&self.cells).copied()).collect()
        } else {
            Vec::new()
        }
    }

    pub(super) fn has_seed(&self, seed: u64) -> bool {
        !self.cells_of(seed, &mut SeededRng::new(seed, RandomSource::Sickness)).is_empty()
    }

    /// Returns `None` if the seed belongs to the rest of the plan.
    ///
    /// First, one node is away for a while. So the messages with which nodes catch up are in use, and some fault has an effect.
    pub(super) fn run_of(
        &self,
        system: &dyn ConfiguredSystem,
        cluster: &ClusterInfo<'_>,
        seed: u64,
    ) -> Option<RandomFaults> {
        let mut rng = SeededRng::new(seed, RandomSource::Sickness);
        let cells = self.cells_of(seed, &mut rng);
        let first = *cells.first()?;
        let limit = system.calm_bound();
        let longest = limit.max(cluster.round_trip);
        let mut script = Script { cluster, rng, longest, now: Span::ZERO, faults: Vec::new() };
        let step = cluster.chaos_length.mul_div_ceil(1, 8);
        let lagging = script.node();
        let absences = [Fault::crash, Fault::isolate, Fault::pause].map(|new| new(lagging.into()));
        let away = script.rng.between(step.mul_div_ceil(1, 2), step);
        script.wait(step);
        if let Some(absence) = absences.into_iter().find(|fault| cluster.allows_fault(fault)) {
            script.add(absence, away);
        }
        script.wait(away + Span::micros(1));
        let mut changes = Vec::new();
        for (&cell, id) in cells.iter().zip(SWEPT_FAULT..) {
            let (sickness, place) = cell;
            if place != Place::Lagging {
                script.wait_within(step);
            }
            if cluster.random_changes > 0 && changes.is_empty() {
                changes.push(change_beside(place, step, &mut script));
            }
            let victim = place.target(sickness, lagging, &mut script);
            let fault = sickness.fault(victim, &mut script).at(script.now);
            script.faults.push(Box::new(Fault { dice: Some(id), ..fault }));
        }
        // The promise on sick nodes holds from one limit on, and is judged in a second one. Some bugs show only then, although
        // the cluster first copes. Those runs may take as much time as all other swept runs.
        let whole_time = limit.times(2);
        let share = step.times(4).mul_div_floor(1_000_000, whole_time.as_nanos().max(1));
        let is_long = script.rng.chance(Ratio::ppm(share.as_nanos().min(500_000) as u32));
        let time = if is_long { whole_time.max(step.times(2)) } else { step.times(2) };
        let may_wait = cells.iter().all(|(_, place)| *place != Place::All);
        let mut calm_at = script.now + time;
        let scenario = system.scenario();
        let is_timed = scenario.fault_count() > 0 || !scenario.node_settings.is_empty();
        if is_timed || scenario.duration.is_some() {
            calm_at = calm_at.max(time_until_calm(scenario));
        }
        let descriptions = Vec::from_iter(cells.iter().map(|cell| describe(*cell).to_string()));
        let single = Focus::Single { fault: describe(first), had_effect: false };
        Some(RandomFaults {
            faults: script.faults,
            options: vec![("lasting faults".to_owned(), descriptions.join(", and "))],
            untolerated_kinds: Vec::new(),
            calm_at: Some(calm_at),
            calm_waits_up_to: (may_wait && whole_time > time).then_some(whole_time - time),
            focus: Some(if cells.len() == 1 { single } else { Focus::Pair }),
            changes,
        })
    }
}

/// Returns a change of members. It adds the nodes that fall sick, or comes soon after another node has.
fn change_beside(place: Place, longest_delay: Span, script: &mut Script<'_>) -> MemberChange {
    let mut change = random_change(script);
    if place == Place::Joining {
        change.add = change.add.max(1);
    } else {
        change.at.0 = change.at.0 + script.rng.between(Span::ZERO, longest_delay);
    }
    change
}

impl Place {
    fn can_have(self, sickness: Sickness, cluster: &ClusterInfo<'_>) -> bool {
        use Sickness::*;
        match (self, sickness) {
            // A target can name a process only by a role or by the number of its node.
            (Self::Other | Self::Joining | Self::All, PartStops(..)) => false,
            (Self::All, Stops(_)) => cluster.tolerance.nodes_at_once.is_none(),
            // `SendsNothing` cuts all links already.
            (Self::All, Isolated | ReceivesNothing | CutOutgoingLink | CutIncomingLink) => false,
            _ => true,
        }
    }

    fn target(self, sickness: Sickness, lagging: u8, script: &mut Script<'_>) -> Target {
        let part = if let Sickness::PartStops(_, part) = sickness { Some(part) } else { None };
        let cluster = script.cluster;
        match (self, part) {
            (Self::Holder(role), Some(part)) => holder_of(&format!("{role}/{part}")),
            (Self::Holder(role), None) => holder_of(role),
            (Self::Other, _) if sickness.is_of_disk() && cluster.has_shared_disks => {
                let disks = Vec::from_iter(cluster.member_count..cluster.node_count);
                script.rng.choose(&disks).copied().unwrap_or(0).into()
            }
            (Self::Other, _) => match cluster.roles.first() {
                Some(role) => Target::OtherThan { target: Box::new(holder_of(role)), random: None },
                None => script.node_other_than(lagging).into(),
            },
            (Self::Lagging, _) => Target::Node { node: lagging, part: part.map(str::to_owned) },
            (Self::Joining, _) => Target::Named(Members::ADDED.to_owned()),
            (Self::All, _) => Target::All,
        }
    }
}

fn describe((sickness, place): Cell) -> SingleFault {
    let target = match place {
        Place::Holder(role) => format!("the `{role}`"),
        Place::Other => "another node".to_owned(),
        Place::Lagging => "a node that lags".to_owned(),
        Place::Joining => "nodes that join".to_owned(),
        Place::All => "all nodes".to_owned(),
    };
    SingleFault { fault: sickness.to_string(), target }
}

/// Returns the number of seeds after which the single faults repeat. It is a prime.
fn cycle_length(single_count: u64) -> u64 {
    let is_prime = |number: &u64| (2..=number.isqrt()).all(|it| !number.is_multiple_of(it));
    ((SEEDS_PER_SINGLE * single_count).max(2)..).find(is_prime).unwrap_or(u64::MAX)
}

/// Gives each remainder of the seed another index below `prime`. The step is a golden section of it, so that any few consecutive
/// seeds have their share of each part of the plan. The seed 0 gets the last index.
const fn index_of(seed: u64, prime: u64) -> u64 {
    let step = prime * 618 / 1_000;
    (seed % prime * step + prime - 1) % prime
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn one_cycle_has_each_index_from_any_first_seed_and_in_any_shard() {
        for single_count in [1, 7, 200] {
            let prime = cycle_length(single_count);
            assert!(prime >= 3 * single_count);
            for (first, shards) in [(0, 1), (u64::MAX - 99_999, 1), (12_345, 2), (5, 20)] {
                let seeds = (0..prime).map(|number| first + number * shards);
                let indices = BTreeSet::from_iter(seeds.map(|seed| index_of(seed, prime)));
                assert_eq!(indices, (0..prime).collect());
            }
        }
    }

    #[test]
    fn any_twelve_seeds_have_about_four_single_faults() {
        let prime = cycle_length(200);
        for first in 0..prime {
            let singles = (first..first + 12).filter(|seed| index_of(*seed, prime) < 200);
            assert!((3..=5).contains(&singles.count()));
        }
    }
}
