//! K3, K4 and K5: checks of the blocks that processors write to the disks.

use crate::disk_paxos::properties::{K3, K4, K5};
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::record::{SlotPurpose, purpose};
use interregnum_core::disk_paxos::{Ballot, Block, InstanceNumber, Record, SlotReuse};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeMap;

/// The blocks that one processor wrote to the slots of one instance, and of those that reuse them. A block has two ballots: the highest one that the processor
/// began (`mbal`), and the highest one in which it began phase 2 (`bal`).
#[derive(Clone, Debug, Default, StableHash)]
struct BlockWrites {
    /// Both ballots of the block that the processor last wrote to each disk in this life.
    last_ballots: LiteMap<NodeId, (Ballot, Ballot)>,
    /// The ballot of phase 2 that each disk holds durably, for each copy.
    durable: LiteMap<NodeId, [Option<Ballot>; 2]>,
    /// The highest ballot of phase 2 that was durable on a majority of the disks, in both copies.
    majority_ballot: Option<Ballot>,
}

#[derive(Clone, Debug)]
pub(crate) struct BlockCheck<V> {
    processors: u8,
    disks: u8,
    reuse: SlotReuse,
    /// The proposal of each ballot, with its first writer and the time.
    proposed: BTreeMap<(InstanceNumber, Ballot), (Option<V>, NodeId, TrueTime)>,
    writes: LiteMap<(InstanceNumber, NodeId), BlockWrites>,
}

/// Writers and times are kept for the evidence only.
impl<V: StableHash> StableHash for BlockCheck<V> {
    fn fold(&self, into: &mut FingerprintHasher) {
        let Self { processors: _, disks: _, reuse: _, proposed, writes } = self;
        proposed.len().fold(into);
        for (ballot, (proposal, ..)) in proposed {
            (ballot, proposal).fold(into);
        }
        writes.fold(into);
    }
}

/// Returns the disk, the block and the number of the copy that a place is for. The block has the number of the first
/// instance that uses the place.
pub(crate) fn block_at(
    at: DiskPlace,
    processors: u8,
) -> Option<(NodeId, (InstanceNumber, NodeId), usize)> {
    match (at.volume, purpose(at.slot, processors)) {
        (Volume::Shared(disk), SlotPurpose::Block { number, of: owner, copy }) => {
            Some((disk, (number, owner), usize::from(copy % 2)))
        }
        _ => None,
    }
}

impl<V: OpaqueValue> BlockCheck<V> {
    pub(crate) const fn new(processors: u8, disks: u8, reuse: SlotReuse) -> Self {
        Self { processors, disks, reuse, proposed: BTreeMap::new(), writes: LiteMap::new() }
    }

    /// Judges a block that a processor writes (K4, K5). It must be the processor's own, and neither of its ballots may
    /// be lower than before. After a restart, the processor must still know the ballot of phase 2 that a majority of
    /// the disks has.
    fn judge_write(&mut self, node: NodeId, at: DiskPlace, block: &Block<V>, judge: &mut Judge) {
        let now = judge.now();
        judge.exercised(&K5);
        let is_own = |ballot: Ballot| ballot.is_none() || ballot.node == node;
        let own_place = block_at(at, self.processors)
            .filter(|(_, (_, owner), _)| *owner == node && is_own(block.mbal) && is_own(block.bal));
        let Some((disk, block_id, _)) = own_place else {
            let failure = Failure::new(&K5, format!("{node} writes a block or ballot of another"));
            return judge.fail(failure.because(now, node, format!("writes {block:?} to {at:?}")));
        };
        let writes = self.writes.entry(block_id).or_default();
        let instance_of = |ballot| self.reuse.instance_of(block_id.0, ballot);
        let ballots = (block.mbal, block.bal);
        let number = instance_of(block.mbal);
        let last_ballots = writes.last_ballots.insert(disk, ballots);
        judge.exercised_if(&K4, last_ballots.is_some() || writes.majority_ballot.is_some());
        // The next instance in these slots begins with phase 0, which may miss a block on a minority of the disks.
        let has_fallen = last_ballots.is_some_and(|(mbal, bal)| {
            block.mbal < mbal || (block.bal < bal && instance_of(mbal) == number)
        });
        let forgotten_ballot =
            writes.majority_ballot.filter(|majority_ballot| block.bal < *majority_ballot);
        if has_fallen || forgotten_ballot.is_some() {
            let summary = match forgotten_ballot {
                Some(majority_ballot) => {
                    format!(
                        "{node} forgot in {number} that it had begun phase 2 of {majority_ballot}"
                    )
                }
                None => format!("{node} returns to a lower ballot in {number}"),
            };
            let failure = Failure::new(&K4, summary);
            judge.fail(failure.because(now, node, format!("writes {block:?} to {disk}")));
        }
    }

    /// Judges a block that became durable (K3): a ballot has one proposal. Also records the ballot that a majority of
    /// the disks now has, with which K4 compares later writes.
    fn judge_durable(&mut self, node: NodeId, at: DiskPlace, block: &Block<V>, judge: &mut Judge) {
        let now = judge.now();
        let Some((disk, block_id, copy)) = block_at(at, self.processors) else { return };
        let writes = self.writes.entry(block_id).or_default();
        writes.durable.entry(disk).or_default()[copy] = Some(block.bal);
        let in_both_copies =
            |[first, second]: &[Option<Ballot>; 2]| first.zip(*second).map(|(a, b)| a.min(b));
        let mut durable_ballots: Vec<_> =
            writes.durable.values().filter_map(in_both_copies).collect();
        durable_ballots.sort_unstable_by(|a, b| b.cmp(a));
        // In descending order, the ballot at this index is durable on a majority of the disks.
        let majority = usize::from(self.disks) / 2;
        writes.majority_ballot = writes
            .majority_ballot
            .max(durable_ballots.get(majority).copied().filter(|b| !b.is_none()));
        if block.bal.is_none() {
            return judge.checked(&K3);
        }
        judge.exercised(&K3);
        // The writer carries the ballot of an earlier instance in its blocks only until it begins another phase 2.
        let number = self.reuse.instance_of(block_id.0, block.bal);
        let lower_ballots =
            (block_id.0, Ballot::NONE)..(block_id.0, self.reuse.ballot_before(number));
        let replaced =
            self.proposed.extract_if(lower_ballots, |(first, ballot), (_, writer, _)| {
                *writer == node && self.reuse.instance_of(*first, *ballot) < number
            });
        // The iterator removes only the entries that it yields.
        for _removed in replaced {}
        let first_write =
            self.proposed.entry((block_id.0, block.bal)).or_insert((block.inp, node, now));
        let (proposal, first_writer, first_written_at) = *first_write;
        if proposal != block.inp || block.bal > block.mbal {
            let summary = format!("{} of {number} has two proposals", block.bal);
            let failure = Failure::new(&K3, summary)
                .because(first_written_at, first_writer, format!("proposes {proposal:?}"))
                .because(now, node, format!("writes {block:?}"));
            judge.fail(failure);
        }
    }
}

impl<V: OpaqueValue, M: Machine<Record = Record<V>>> CheckRule<M> for BlockCheck<V> {
    const PROPERTIES: &[Property] = &[K3, K4, K5];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Written,
        EventKind::Durable,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Written { process, at, record: Record::Block(block) } => {
                self.judge_write(process.node, at, block, judge);
            }
            Event::Durable { at, by, record: Record::Block(block), .. } => {
                self.judge_durable(by.node, at, block, judge);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                let blocks =
                    self.writes.iter_mut().filter(|((_, owner), _)| *owner == process.node);
                for (_, writes) in blocks {
                    writes.last_ballots.clear();
                }
            }
            _ => {}
        }
    }
}
