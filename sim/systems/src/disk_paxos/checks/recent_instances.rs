//! The instances that checks remember.

use interregnum_core::disk_paxos::InstanceNumber;
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// The largest number of instances that the disks can be set to keep.
pub(crate) const MAX_KEPT_INSTANCES: u32 = 1_000;

/// A processor or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Participant {
    Processor(NodeId),
    Client(Client),
}

/// The evidence of the instances that the disks may still hold, and of those near the last instance of each
/// participant. So a processor that has slept for any time is still compared with the decisions that it missed.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct RecentInstances<T> {
    evidence: LiteMap<InstanceNumber, T>,
    /// A search drops no evidence, so this and the following fields do not affect it.
    #[stable_hash(skip)]
    positions: LiteMap<Participant, InstanceNumber>,
    /// Instances below this number are not added, because their earlier evidence may have been dropped.
    #[stable_hash(skip)]
    complete_from: InstanceNumber,
}

impl<T: Default> RecentInstances<T> {
    pub(crate) const fn new() -> Self {
        Self {
            evidence: LiteMap::new(),
            positions: LiteMap::new(),
            complete_from: InstanceNumber(0),
        }
    }

    /// Records that a participant is at this instance. Returns its evidence, or `None` if that was dropped.
    pub(crate) fn visit(&mut self, by: Participant, number: InstanceNumber) -> Option<&mut T> {
        self.positions.insert(by, number);
        // Evidence is dropped once in every `MAX_KEPT_INSTANCES` instances, because this takes a pass over all of it.
        if number.0.saturating_sub(self.complete_from.0) >= 2 * MAX_KEPT_INSTANCES {
            self.complete_from = InstanceNumber(number.0 - MAX_KEPT_INSTANCES);
            let Self { evidence, positions, complete_from } = self;
            evidence.retain(|number, _| {
                let is_near = |at: &InstanceNumber| at.0.abs_diff(number.0) <= MAX_KEPT_INSTANCES;
                number >= complete_from || positions.values().any(is_near)
            });
        }
        if number >= self.complete_from {
            Some(self.evidence.entry(number).or_default())
        } else {
            self.evidence.get_mut(&number)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evidence_is_bounded_and_waits_for_a_sleeping_processor() {
        let [asleep, awake] = [0, 1].map(|node| Participant::Processor(NodeId(node)));
        let mut recent = RecentInstances::<u32>::new();
        recent.visit(asleep, InstanceNumber(7));
        for number in 1..30_000 {
            *recent.visit(awake, InstanceNumber(number)).expect("a new instance") = number;
            assert!(recent.evidence.len() <= 4 * MAX_KEPT_INSTANCES as usize);
        }
        assert_eq!(recent.visit(asleep, InstanceNumber(8)), Some(&mut 8));
        assert_eq!(recent.visit(awake, InstanceNumber(29_000)), Some(&mut 29_000));
        assert_eq!(recent.visit(awake, InstanceNumber(15_000)), None);
    }
}
