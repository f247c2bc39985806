//! L8: each message is true when it is sent. Judged by the earlier messages of its sender, and by its disk.
//!
//! A violation shows that two nodes may get the lease, long before they do. The check reports it only when the run
//! ends, because the failure that follows from it explains more. A node sends no message to its own acceptor, so the
//! check knows only a part of its promises and records.

use crate::paxos_lease::properties::L8;
use interregnum_core::paxos_lease::{Ballot, Message, PaxosLease, Record, Rules, StartNumber};
use interregnum_sim::check::CopyableCheck;
use interregnum_sim::cluster::event::Harm;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

/// The messages of a node in its current life.
#[derive(Clone, Debug, Default)]
struct NodeLife {
    /// The highest ballot that the node promised.
    promised: Option<Ballot>,
    /// The last lease of each owner that the node accepted and that was not released, with its end.
    accepted: BTreeMap<NodeId, (Ballot, Deadline)>,
    /// The end of a lease that the node accepts in its current step. A pause may delay the answer.
    grant_until: Option<Deadline>,
    /// The ballot in which the node asked last, and the other nodes that promised it without reporting a rival.
    request: Option<(Ballot, NodeSet)>,
}

impl NodeLife {
    /// Returns a lease that the node must report to the proposer of `ballot`.
    fn running_rival(&self, ballot: Ballot, local_now: LocalTime) -> Option<Ballot> {
        let mut running = self.accepted.values().filter(|(_, until)| !until.is_passed(local_now));
        running.find(|(accepted, _)| is_rival(*accepted, ballot)).map(|(accepted, _)| *accepted)
    }
}

/// Returns true if the ballots belong to different nodes, or to different lives of one.
fn is_rival(one: Ballot, other: Ballot) -> bool {
    (one.node, one.restart) != (other.node, other.restart)
}

#[derive(Clone, Debug)]
pub(crate) struct MessageCheck {
    counts: PropertyCounts,
    lives: Vec<NodeLife>,
    /// The start numbers on the disks. Only the node's own writes, complete or torn, remove one.
    start_numbers: BTreeMap<(NodeId, DiskSlot), StartNumber>,
    first_failure: Option<Failure>,
}

impl MessageCheck {
    pub(crate) fn new(members: u8) -> Self {
        Self {
            counts: PropertyCounts::new(&L8),
            lives: vec![NodeLife::default(); usize::from(members)],
            start_numbers: BTreeMap::new(),
            first_failure: None,
        }
    }

    /// Records a message that `node` sent. Returns what is wrong with it, if anything.
    fn find_mistake(
        &mut self,
        node: NodeId,
        local_now: LocalTime,
        message: Message,
    ) -> Option<String> {
        let members = self.lives.len();
        let life = self.lives.get_mut(node.index())?;
        match message {
            Message::Promise { ballot, .. } | Message::Accepted { ballot }
                if let Some(promised) = life.promised.filter(|promised| *promised > ballot) =>
            {
                Some(format!("takes part in {ballot} after it promised {promised}"))
            }
            Message::Promise { ballot, live } => {
                life.promised = Some(ballot);
                if live.is_some_and(|live| is_rival(live, ballot)) {
                    return None;
                }
                let omitted = life.running_rival(ballot, local_now);
                if let Some((requested, promises)) =
                    &mut self.lives.get_mut(ballot.node.index())?.request
                    && *requested == ballot
                {
                    promises.insert(node);
                }
                Some(format!("promises {ballot} without reporting the lease of {}", omitted?))
            }
            Message::Accepted { ballot } => {
                life.accepted.insert(ballot.node, (ballot, life.grant_until?));
                None
            }
            Message::Prepare { ballot, .. } => {
                if life.request.is_none_or(|(requested, _)| requested != ballot) {
                    life.request = Some((ballot, NodeSet::EMPTY));
                }
                let mut numbers =
                    self.start_numbers.iter().filter(|((owner, _), _)| *owner == node);
                let is_durable = numbers.any(|(_, number)| *number >= ballot.restart);
                (!is_durable).then(|| {
                    format!("asks in {ballot}, but its disk lacks the number of this start")
                })
            }
            Message::Accept { ballot, .. } => {
                let request = life.request.filter(|(requested, _)| *requested == ballot);
                let count = 1 + request.map_or(0, |(_, promises)| promises.len() as usize);
                (count * 2 <= members).then(|| {
                    format!("asks to record {ballot} after at most {count} of {members} promises")
                })
            }
            Message::Refused { .. } | Message::Release { .. } => None,
        }
    }

    fn on_sent(&mut self, now: TrueTime, local_now: LocalTime, node: NodeId, message: Message) {
        self.counts.exercised(now);
        if let Some(mistake) = self.find_mistake(node, local_now, message) {
            let failure = self.counts.violation(format!("{node} {mistake}"));
            let fact = format!("sends {message:?}");
            self.first_failure.get_or_insert(failure.because(now, node, fact));
        }
    }
}

impl StableHash for MessageCheck {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<R: Rules> Check<PaxosLease<R>> for MessageCheck {
    /// Returns a check of no nodes, which judges nothing. In a search, every history of the messages would be another
    /// state.
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<PaxosLease<R>>>> {
        Some(Box::new(Self::new(0)))
    }

    fn interest(&self) -> EventKinds {
        if self.lives.is_empty() {
            return EventKinds::of(&[]);
        }
        EventKinds::of(&[
            EventKind::Sent,
            EventKind::Delivered,
            EventKind::Booted,
            EventKind::Durable,
            EventKind::Damaged,
        ])
    }

    fn observe(
        &mut self,
        event: &Event<'_, PaxosLease<R>>,
        view: View<'_, PaxosLease<R>>,
        _: &mut Report,
    ) {
        match *event {
            Event::Sent { from, message, .. } => {
                self.on_sent(view.now(), view.local_time(from.node), from.node, *message)
            }
            Event::Delivered { to, message, .. }
                if let Some(life) = self.lives.get_mut(to.node.index()) =>
            {
                match *message {
                    Message::Accept { terms, .. } => {
                        life.grant_until =
                            Some(Deadline::after(view.local_time(to.node), terms.grant))
                    }
                    Message::Release { ballot } => {
                        life.accepted.retain(|_, (accepted, _)| *accepted != ballot)
                    }
                    _ => {}
                }
            }
            Event::Booted { process, .. }
                if let Some(life) = self.lives.get_mut(process.node.index()) =>
            {
                *life = NodeLife::default()
            }
            Event::Durable { node, at, record: Record::Start(number), .. } => {
                self.start_numbers.insert((node, at.slot), *number);
            }
            Event::Damaged { node, at, harm: Harm::Torn, .. } => {
                self.start_numbers.remove(&(node, at.slot));
            }
            _ => {}
        }
    }

    fn finish(&mut self, _: View<'_, PaxosLease<R>>, report: &mut Report) {
        if let Some(failure) = self.first_failure.take() {
            report.fail(failure);
        }
    }

    fn held_back(&self) -> Option<&Failure> {
        self.first_failure.as_ref()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
