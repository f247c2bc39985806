//! K8: a decision is on a majority of the disks, and no higher ballot proposes anything else.
//!
//! A violation shows that an instance may decide twice, long before a client notices. The check reports it only when
//! the run ends, because the second decision explains more.

use super::blocks::block_at;
use super::recent_instances::{Participant, RecentInstances};
use crate::disk_paxos::properties::K8;
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::{
    Ballot, Block, Decision, InstanceNumber, Record, Reply, SlotReuse,
};
use interregnum_sim::prelude::*;

/// The proposal of a ballot in phase 2.
#[derive(Clone, Copy, Debug)]
struct BallotProposal<V> {
    ballot: Ballot,
    proposal: Option<V>,
    /// The time at which the first copy became durable.
    since: TrueTime,
    /// The disks on which each copy of the block was durable at some time.
    disks_by_copy: [NodeSet; 2],
}

/// A decision that was reported, with the highest ballot in which a majority of the disks had it at that time.
#[derive(Clone, Copy, Debug)]
struct ReportedDecision<V> {
    proposal: V,
    ballot: Ballot,
    node: NodeId,
    at: TrueTime,
}

#[derive(Clone, Debug)]
struct InstanceProposals<V> {
    by_ballot: Vec<BallotProposal<V>>,
    decision: Option<ReportedDecision<V>>,
}

impl<V> Default for InstanceProposals<V> {
    fn default() -> Self {
        // Most instances need one ballot.
        Self { by_ballot: Vec::with_capacity(1), decision: None }
    }
}

/// Judges decisions by the blocks on the disks.
#[derive(Debug)]
pub(crate) struct CommittedValueCheck<V> {
    processors: u8,
    disks: u8,
    reuse: SlotReuse,
    instances: RecentInstances<InstanceProposals<V>>,
}

impl<V: OpaqueValue> CommittedValueCheck<V> {
    pub(crate) const fn new(processors: u8, disks: u8, reuse: SlotReuse) -> Self {
        Self { processors, disks, reuse, instances: RecentInstances::new() }
    }

    /// Records a copy of a block that became durable. Only blocks written in phase 2 count. In them, both ballots are
    /// the same.
    fn on_durable(&mut self, node: NodeId, at: DiskPlace, block: &Block<V>, judge: &mut Judge) {
        let Some((disk, (first, _), copy)) = block_at(at, self.processors) else { return };
        if block.bal.is_none() || block.bal != block.mbal {
            return;
        }
        let number = self.reuse.instance_of(first, block.bal);
        let Some(instance) = self.instances.visit(Participant::Processor(node), number) else {
            return;
        };
        let known = instance.by_ballot.iter_mut().rfind(|known| known.ballot == block.bal);
        if let Some(known) = known {
            known.disks_by_copy[copy].insert(disk);
            return;
        }
        let mut disks_by_copy = [NodeSet::EMPTY; 2];
        disks_by_copy[copy].insert(disk);
        let since = judge.now();
        let proposal =
            BallotProposal { ballot: block.bal, proposal: block.inp, since, disks_by_copy };
        instance.by_ballot.push(proposal);
        let Some(decision) = instance.decision else { return };
        judge.exercised(&K8);
        if contradicts(&proposal, &decision) {
            judge.hold_back(contradiction(number, node, &proposal, &decision));
        }
    }

    /// Judges the first report of an instance's decision. K2 compares the later ones with it.
    fn on_reported(&mut self, node: NodeId, decision: &Decision<V>, judge: &mut Judge) {
        let now = judge.now();
        let Decision { number, proposal } = *decision;
        let majority = u32::from(self.disks) / 2 + 1;
        let Some(instance) = self.instances.visit(Participant::Processor(node), number) else {
            return;
        };
        if instance.decision.is_some() {
            return;
        }
        judge.exercised(&K8);
        let is_committed = |known: &&BallotProposal<V>| {
            let [first, second] = known.disks_by_copy;
            known.proposal == Some(proposal) && first.intersection(second).len() >= majority
        };
        let committed = instance.by_ballot.iter().filter(is_committed).map(|known| known.ballot);
        let Some(ballot) = committed.max() else {
            let summary = format!("{number} decides {proposal:?}, which too few disks have");
            let failure = Failure::new(&K8, summary);
            return judge.hold_back(failure.because(now, node, format!("reports {proposal:?}")));
        };
        let decision = ReportedDecision { proposal, ballot, node, at: now };
        instance.decision = Some(decision);
        let other = instance.by_ballot.iter().find(|other| contradicts(other, &decision)).copied();
        if let Some(other) = other {
            judge.hold_back(contradiction(number, other.ballot.node, &other, &decision));
        }
    }
}

/// Returns true if a ballot above that of the decision proposes something else.
fn contradicts<V: PartialEq>(other: &BallotProposal<V>, decision: &ReportedDecision<V>) -> bool {
    other.ballot > decision.ballot && other.proposal.as_ref() != Some(&decision.proposal)
}

fn contradiction<V: OpaqueValue>(
    number: InstanceNumber,
    node: NodeId,
    other: &BallotProposal<V>,
    decision: &ReportedDecision<V>,
) -> Failure {
    let BallotProposal { ballot, proposal, since, .. } = other;
    let summary = format!("{ballot} proposes something else than {number} decided before");
    Failure::new(&K8, summary)
        .because(decision.at, decision.node, format!("reports {:?}", decision.proposal))
        .because(*since, node, format!("proposes {proposal:?}"))
}

impl<V, M> CheckRule<M> for CommittedValueCheck<V>
where
    V: OpaqueValue,
    M: Machine<Record = Record<V>, Reply = Reply<V>>,
{
    const PROPERTIES: &[Property] = &[K8];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Durable, EventKind::Written, EventKind::Replied]);

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Durable { at, by, record: Record::Block(block), .. } => {
                self.on_durable(by.node, at, block, judge);
            }
            Event::Written { process, record: Record::Decided(decision), .. }
            | Event::Replied {
                process,
                reply: Reply::Decided(decision) | Reply::Latest(Some(decision)),
                ..
            } => self.on_reported(process.node, decision, judge),
            _ => {}
        }
    }
}
