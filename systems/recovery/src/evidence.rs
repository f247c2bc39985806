//! The evidence that several checks share: the members of each epoch according to durable records, and the messages and
//! notices of nodes.

use interregnum_core::recovery::{Epoch, Message, Notice, Record, Recovery, Roster, Rules};
use interregnum_core::{Layers, ProcessId};
use interregnum_sim::cluster::seen::Event;
use litemap::LiteMap;

/// The number of epochs that checks keep. They do not judge earlier ones.
pub(super) const KEPT_EPOCHS: usize = 256;
/// The number of saved states that checks keep. They do not judge earlier ones.
pub(super) const KEPT_STATES: usize = 2_048;

/// Forgets the earliest entry if there are more than `max_len`, and returns its key.
pub(super) fn forget_earliest<K: Copy + Ord, V>(
    entries: &mut LiteMap<K, V>,
    max_len: usize,
) -> Option<K> {
    let earliest = *entries.first().filter(|_| entries.len() > max_len)?.0;
    entries.remove(&earliest);
    Some(earliest)
}

/// The roster of each recent epoch.
#[derive(Clone, Debug, Default)]
pub(super) struct RostersByEpoch(LiteMap<Epoch, Roster>);

impl RostersByEpoch {
    /// Records the roster that becomes durable in this event, if any. The first one of an epoch stays.
    #[inline(always)]
    pub(super) fn on_event<R: Rules>(&mut self, event: &Event<'_, Recovery<R>>) {
        if let Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. } = event {
            self.0.entry(roster.epoch).or_insert_with(|| roster.clone());
            forget_earliest(&mut self.0, KEPT_EPOCHS);
        }
    }

    pub(super) fn get(&self, epoch: Epoch) -> Option<&Roster> {
        self.0.get(&epoch)
    }
}

/// Returns the sender and the message, if a process sends a message to another node in this event.
pub(super) const fn sent_message<'a, R: Rules>(
    event: &Event<'a, Recovery<R>>,
) -> Option<(ProcessId, &'a Message)> {
    match event {
        Event::Sent { from, message: Layers::Upper(message), .. } => Some((*from, message)),
        _ => None,
    }
}

/// Returns the sender and the notice, if a process sends a notice to another process of its node in this event.
pub(super) const fn sent_notice<'a, R: Rules>(
    event: &Event<'a, Recovery<R>>,
) -> Option<(ProcessId, &'a Notice)> {
    match event {
        Event::Notified { from, notice: Layers::Upper(notice), .. } => Some((*from, notice)),
        _ => None,
    }
}
