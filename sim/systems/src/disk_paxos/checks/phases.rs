//! K12: a block from phase 2 is what its readers take it for: the result of a complete phase 1, in a ballot that no
//! other life uses.
//!
//! A violation shows that an instance may decide twice, even if no processor has reported a decision. The check reports
//! it only when the run ends, because the second decision explains more.

use super::blocks::block_at;
use super::recent_instances::{Participant, RecentInstances};
use crate::disk_paxos::properties::K12;
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::{Ballot, Block, Record, SlotReuse};
use interregnum_sim::prelude::*;

#[derive(Debug)]
struct BallotBlocks<V> {
    ballot: Ballot,
    /// The highest ballot whose phase 2 was on a majority of the disks when this one began. Phase 1 must find it.
    must_find: Ballot,
    /// The proposal in phase 2, and the life of the processor that wrote it.
    proposal: Option<(Option<V>, u32)>,
    /// The disks on which each copy was durable at some time, for phase 1 and for phase 2.
    disks_by_phase: [[NodeSet; 2]; 2],
}

impl<V> BallotBlocks<V> {
    /// Returns true if both copies of the block of a phase, 1 or 2, have been on a majority of the disks.
    fn is_on_majority(&self, phase: usize, disks: u8) -> bool {
        let [first, second] = self.disks_by_phase[phase - 1];
        first.intersection(second).len() * 2 > u32::from(disks)
    }
}

/// Records a block that a processor writes in its life number `life`. Returns what is wrong with it, if anything.
fn find_mistake<V: OpaqueValue>(
    ballots: &mut Vec<BallotBlocks<V>>,
    block: &Block<V>,
    life: u32,
    disks: u8,
) -> Option<String> {
    let ballot = block.mbal;
    let is_used_before = |known: &&BallotBlocks<V>| {
        known.ballot.node == ballot.node
            && known.ballot >= ballot
            && known.proposal.is_some_and(|(_, written_in)| written_in != life)
    };
    if let Some(used) = ballots.iter().find(is_used_before) {
        return Some(format!(
            "uses {ballot}, although an earlier life began phase 2 of {}",
            used.ballot
        ));
    }
    let index = ballots.iter().rposition(|known| known.ballot == ballot).unwrap_or_else(|| {
        let committed = ballots.iter().filter(|known| known.is_on_majority(2, disks));
        let must_find = committed.map(|known| known.ballot).max().unwrap_or(Ballot::NONE);
        ballots.push(BallotBlocks {
            ballot,
            must_find,
            proposal: None,
            disks_by_phase: Default::default(),
        });
        ballots.len() - 1
    });
    let current = &mut ballots[index];
    if block.bal != ballot || current.proposal.is_some() {
        return None;
    }
    current.proposal = Some((block.inp, life));
    if !current.is_on_majority(1, disks) {
        return Some(format!(
            "begins phase 2 of {ballot} before phase 1 is on a majority of the disks"
        ));
    }
    let must_find = current.must_find;
    let is_source = |known: &BallotBlocks<V>| {
        (must_find..ballot).contains(&known.ballot)
            && known.proposal.is_some_and(|(value, _)| value == block.inp)
    };
    (!must_find.is_none() && !ballots.iter().any(is_source)).then(|| {
        format!(
            "ignores in {ballot} the proposal of {must_find}, which a majority of the disks had"
        )
    })
}

/// Judges the phases of each ballot by the blocks on the disks.
#[derive(Debug)]
pub(crate) struct PhaseCheck<V> {
    processors: u8,
    disks: u8,
    reuse: SlotReuse,
    instances: RecentInstances<Vec<BallotBlocks<V>>>,
}

impl<V> PhaseCheck<V> {
    pub(crate) const fn new(processors: u8, disks: u8, reuse: SlotReuse) -> Self {
        Self { processors, disks, reuse, instances: RecentInstances::new() }
    }
}

impl<V: OpaqueValue, M: Machine<Record = Record<V>>> CheckRule<M> for PhaseCheck<V> {
    const PROPERTIES: &[Property] = &[K12];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Written, EventKind::Durable]);

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let (Event::Written { process, at, record: Record::Block(block) }
        | Event::Durable { by: process, at, record: Record::Block(block), .. }) = *event
        else {
            return;
        };
        let Some((disk, (first, _), copy)) = block_at(at, self.processors) else { return };
        let node = process.node;
        let number = self.reuse.instance_of(first, block.mbal);
        let Some(ballots) = self.instances.visit(Participant::Processor(node), number) else {
            return;
        };
        if let Event::Durable { .. } = event {
            if let Some(known) = ballots.iter_mut().rfind(|known| known.ballot == block.mbal) {
                known.disks_by_phase[usize::from(block.bal == block.mbal)][copy].insert(disk);
            }
            return;
        }
        judge.exercised(&K12);
        if let Some(mistake) = find_mistake(ballots, block, view.start_count(process), self.disks) {
            let failure = Failure::new(&K12, format!("in {number}, {node} {mistake}"));
            let fact = format!("writes {block:?} to {disk}");
            judge.hold_back(failure.because(view.now(), node, fact));
        }
    }
}
