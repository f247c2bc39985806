//! K2 and K6: checks of the decisions that processors answer, and write to the disks for others to read.

use super::blocks::block_at;
use super::recent_instances::{Participant, RecentInstances};
use crate::disk_paxos::properties::{K2, K6};
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::{Call, Decision, Record, Reply, SlotReuse};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
struct InstanceEvidence<V> {
    /// The proposals of clients for this instance.
    proposed: BTreeSet<V>,
    /// The first decision reported, with its processor and the time.
    first_decision: Option<(V, NodeId, TrueTime)>,
}

impl<V> Default for InstanceEvidence<V> {
    fn default() -> Self {
        Self { proposed: BTreeSet::new(), first_decision: None }
    }
}

/// Processors and times are kept for the evidence only.
impl<V: StableHash> StableHash for InstanceEvidence<V> {
    fn fold(&self, into: &mut FingerprintHasher) {
        (&self.proposed, self.first_decision.as_ref().map(|(proposal, ..)| proposal)).fold(into);
    }
}

#[derive(Clone, Debug, StableHash)]
pub(crate) struct DecisionCheck<V> {
    /// True if clients make the proposals, and false if a layer above does.
    has_clients: bool,
    processors: u8,
    #[stable_hash(skip)]
    reuse: SlotReuse,
    instances: RecentInstances<InstanceEvidence<V>>,
    /// The last proposal of each client that came after the evidence of its instance was dropped, with its time. The
    /// instance had decided long before, so this cannot be its decision.
    #[stable_hash(skip)]
    late_proposals: LiteMap<Client, (Decision<V>, TrueTime)>,
}

impl<V: OpaqueValue + Ord> DecisionCheck<V> {
    pub(crate) const fn new(processors: u8, reuse: SlotReuse) -> Self {
        Self {
            has_clients: true,
            processors,
            reuse,
            instances: RecentInstances::new(),
            late_proposals: LiteMap::new(),
        }
    }

    /// Returns a check for a layer, whose proposals are not visible. K6 is not judged there.
    pub(crate) fn without_clients(processors: u8, reuse: SlotReuse) -> Self {
        Self { has_clients: false, ..Self::new(processors, reuse) }
    }

    fn on_proposed(&mut self, now: TrueTime, client: Client, proposed: Decision<V>) {
        match self.instances.visit(Participant::Client(client), proposed.number) {
            Some(instance) => drop(instance.proposed.insert(proposed.proposal)),
            None => drop(self.late_proposals.insert(client, (proposed, now))),
        }
    }

    /// Judges a decision of an instance whose evidence was dropped.
    fn on_reported_late(&mut self, node: NodeId, decision: Decision<V>, judge: &mut Judge) {
        judge.checked(&K2);
        let mut late_proposals = self.late_proposals.values();
        if let Some((_, proposed_at)) = late_proposals.find(|(late, _)| *late == decision) {
            let Decision { number, proposal } = decision;
            let asked = format!("is asked for {proposal:?}, long after {number} has decided");
            let failure = Failure::new(&K2, format!("{number} has two decisions"))
                .because(*proposed_at, node, asked)
                .because(judge.now(), node, format!("reports {proposal:?}"));
            judge.fail(failure);
        }
    }

    /// Judges a decision that a processor answers or writes to a disk: it must equal the first one reported for its
    /// instance (K2), and a client must have proposed it (K6).
    fn on_reported(&mut self, node: NodeId, decision: Decision<V>, judge: &mut Judge) {
        let now = judge.now();
        let Decision { number, proposal } = decision;
        let Some(instance) = self.instances.visit(Participant::Processor(node), number) else {
            return self.on_reported_late(node, decision, judge);
        };
        if self.has_clients {
            judge.exercised(&K6);
        }
        if self.has_clients && !instance.proposed.contains(&proposal) {
            let summary = format!("{number} decides {proposal:?}, which no client proposed for it");
            let failure = Failure::new(&K6, summary);
            judge.fail(failure.because(now, node, format!("reports {proposal:?}")));
        }
        let Some((first_proposal, first_node, first_reported_at)) = instance.first_decision else {
            judge.checked(&K2);
            instance.first_decision = Some((proposal, node, now));
            return;
        };
        judge.exercised(&K2);
        if first_proposal != proposal {
            let failure = Failure::new(&K2, format!("{number} has two decisions"))
                .because(first_reported_at, first_node, format!("reports {first_proposal:?}"))
                .because(now, node, format!("reports {proposal:?}"));
            judge.fail(failure);
        }
    }
}

impl<V, M> CheckRule<M> for DecisionCheck<V>
where
    V: OpaqueValue + Ord,
    M: Machine<Record = Record<V>, Call = Call<V>, Reply = Reply<V>>,
{
    const PROPERTIES: &[Property] = &[K2, K6];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Asked, EventKind::Replied, EventKind::Written]);

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let (process, decision) = match *event {
            Event::Asked { client, call: &Call::Propose { number, proposal }, .. } => {
                return self.on_proposed(view.now(), client, Decision { number, proposal });
            }
            // Below another layer, a processor may take part in many instances without reporting a decision.
            Event::Written { process, at, record: Record::Block(block) } => {
                if !self.has_clients
                    && let Some((_, (first, _), _)) = block_at(at, self.processors)
                {
                    let number = self.reuse.instance_of(first, block.mbal);
                    self.instances.visit(Participant::Processor(process.node), number);
                }
                return;
            }
            Event::Replied {
                process,
                reply: Reply::Decided(decision) | Reply::Latest(Some(decision)),
                ..
            }
            | Event::Written { process, record: Record::Decided(decision), .. } => {
                (process, *decision)
            }
            _ => return,
        };
        self.on_reported(process.node, decision, judge);
    }
}
