//! K9: a processor records its decisions on all disks, so that the other processors can find them.

use crate::disk_paxos::properties::K9;
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::record::{SlotPurpose, purpose};
use interregnum_core::disk_paxos::{Decision, InstanceNumber, Record, Reply};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Debug, Default)]
pub(crate) struct RecordedDecisionCheck {
    processors: u8,
    disks: u8,
    /// The latest decision that each processor recorded on each disk since it started.
    recorded: LiteMap<(NodeId, NodeId), InstanceNumber>,
    /// The latest decision that each processor recorded on any disk before it last started.
    recorded_before: LiteMap<NodeId, InstanceNumber>,
}

impl RecordedDecisionCheck {
    pub(crate) fn new(processors: u8, disks: u8) -> Self {
        Self { processors, disks, ..Self::default() }
    }

    /// Returns true if `processor` may have read this decision or a later one on a disk. It need not record it then.
    fn may_have_read(&self, processor: NodeId, number: InstanceNumber) -> bool {
        let mut by_others = self.recorded.iter().filter(|((writer, _), _)| *writer != processor);
        by_others.any(|(_, recorded)| *recorded >= number)
            || self.recorded_before.values().any(|recorded| *recorded >= number)
    }

    fn on_stopped(&mut self, processor: NodeId) {
        let own = self.recorded.iter().filter(|((writer, _), _)| *writer == processor);
        if let Some(latest) = own.map(|(_, recorded)| *recorded).max() {
            let before = self.recorded_before.entry(processor).or_default();
            *before = latest.max(*before);
        }
        self.recorded.retain(|(writer, _), _| *writer != processor);
    }
}

impl<V, M> CheckRule<M> for RecordedDecisionCheck
where
    V: OpaqueValue,
    M: Machine<Record = Record<V>, Reply = Reply<V>>,
{
    const PROPERTIES: &[Property] = &[K9];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Written,
        EventKind::Replied,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Written { process, at, record: Record::Decided(decision) } => {
                let is_own =
                    purpose(at.slot, self.processors) == SlotPurpose::Decided(process.node);
                if let Volume::Shared(disk) = at.volume
                    && is_own
                    && let Some(previous) =
                        self.recorded.insert((process.node, disk), decision.number)
                    && previous > decision.number
                {
                    let node = process.node;
                    let number = decision.number;
                    let summary = format!("{node} replaces its record of {previous} with {number}");
                    let fact = format!("records {number} on {disk}");
                    judge.fail(Failure::new(&K9, summary).because(view.now(), node, fact));
                }
            }
            Event::Replied { process, reply: Reply::Decided(Decision { number, .. }), .. } => {
                let node = process.node;
                if self.may_have_read(node, *number) {
                    return judge.checked(&K9);
                }
                judge.exercised(&K9);
                let has_record = |disk: &NodeId| {
                    self.recorded.get(&(node, *disk)).is_some_and(|recorded| recorded >= number)
                };
                let mut disks =
                    NodeId::first(self.disks).map(|disk| NodeId(self.processors + disk.0));
                if let Some(disk) = disks.find(|disk| !has_record(disk)) {
                    let summary =
                        format!("{node} does not record the decision of {number} on {disk}");
                    let failure = Failure::new(&K9, summary);
                    judge.fail(failure.because(view.now(), node, "tells a client the decision"));
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.on_stopped(process.node);
            }
            _ => {}
        }
    }
}
