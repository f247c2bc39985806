//! The evidence that several checks share: the members of each epoch according to durable records, and the messages and
//! notices of nodes.

use crate::recovery::process::Process;
use interregnum_core::recovery::{
    Epoch, Epochs, Inventory, JobState, Message, Notice, RankData, Record, Roster,
};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// The number of epochs that checks keep. They do not judge earlier ones.
pub(crate) const KEPT_EPOCHS: usize = 256;
/// The number of saved states that checks keep. They do not judge earlier ones.
pub(crate) const KEPT_STATES: usize = 2_048;

/// Forgets the earliest entry if there are more than `max_len`, and returns its key.
pub(crate) fn forget_earliest<K: Copy + Ord, V>(
    entries: &mut LiteMap<K, V>,
    max_len: usize,
) -> Option<K> {
    if entries.len() <= max_len {
        return None;
    }
    let earliest = *entries.first()?.0;
    entries.remove(&earliest);
    Some(earliest)
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RostersByEpoch(LiteMap<Epoch, Roster>);

impl RostersByEpoch {
    /// Records the roster that becomes durable in this event, if any. The first one of an epoch stays.
    pub(crate) fn on_event(&mut self, event: &Event<'_, Process>) {
        if let Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. } = event {
            self.0.entry(roster.epoch).or_insert_with(|| roster.clone());
            forget_earliest(&mut self.0, KEPT_EPOCHS);
        }
    }

    pub(crate) fn get(&self, epoch: Epoch) -> Option<&Roster> {
        self.0.get(&epoch)
    }
}

/// Returns the sender and the message, if a process sends a message to another node in this event.
pub(crate) const fn sent_message<'a>(
    event: &Event<'a, Process>,
) -> Option<(ProcessId, &'a Message)> {
    match event {
        Event::Sent { from, message: Layers::Upper(message), .. } => Some((*from, message)),
        _ => None,
    }
}

/// Returns the sender and the notice, if a process sends a notice to another process of its node in this event.
pub(crate) const fn sent_notice<'a>(event: &Event<'a, Process>) -> Option<(ProcessId, &'a Notice)> {
    match event {
        Event::Notified { from, notice: Layers::Upper(notice), .. } => Some((*from, notice)),
        _ => None,
    }
}

/// A node's evidence that its epoch works: its proxy has the total of a step.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CompletedStep {
    pub(crate) node: NodeId,
    pub(crate) epoch: Epoch,
    /// The number of steps that were completed before it.
    pub(crate) step: u64,
}

/// Returns the step whose total a proxy gives to its program in this event. The ranks contribute to the first step of an epoch
/// before they know whether it runs, so a contribution is no such evidence.
pub(crate) const fn completed_step(event: &Event<'_, Process>) -> Option<CompletedStep> {
    match sent_notice(event) {
        Some((from, &Notice::Total { epoch, step, .. })) => {
            Some(CompletedStep { node: from.node, epoch, step })
        }
        _ => None,
    }
}

/// Returns the checkpoints that a node lists as its own in a message, with their epoch.
pub(crate) fn own_inventory(node: NodeId, message: &Message) -> Option<(Epoch, &Inventory)> {
    let (epoch, inventories) = match message {
        Message::Inventory { epoch, inventories } => (epoch, inventories.as_ref()?),
        Message::Selected { epoch, selection } => (epoch, &selection.as_ref()?.inventories),
        _ => return None,
    };
    Some((*epoch, inventories.held.get(&node)?))
}

pub(crate) const fn state_of(work: &RankData) -> JobState {
    JobState { step: work.step, epoch: work.epoch, history: work.history }
}

/// Returns the newest table of epochs that any service knows.
pub(crate) fn newest_table(view: View<'_, Process>) -> Option<&Epochs> {
    let tables = view.processes().filter_map(|process| view.machine(process)?.table());
    tables.max_by_key(|table| table.changes)
}

/// Returns a failure whose description and evidence are one clause about a node.
pub(crate) fn node_failure(
    property: &'static Property,
    now: TrueTime,
    node: NodeId,
    clause: String,
) -> Failure {
    Failure::new(property, format!("{node} {clause}")).because(now, node, clause)
}
