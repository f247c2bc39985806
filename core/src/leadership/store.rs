//! The store: a system that must be protected from a leader that was replaced without noticing.
//!
//! It refuses an epoch below the highest one that it has seen. It must remember that epoch after a restart, so it makes
//! each new epoch durable before it answers. Every epoch has its own slot, so a torn write destroys no epoch that was
//! already answered. An unreadable slot may hold a higher epoch. The store then halts and must be restarted when the
//! disk can be read again.

use super::message::{Epoch, Message, Record, RoleId, RoleKey, Ticket};
use super::rules::Rules;
use super::{Config, Cx, LeadershipProcess, RoleLog};
use crate::{
    DiskImage, DiskOutcome, DiskPlace, DiskSlot, Input, Layers, Machine, SlotContent, StableHash,
    Volume,
};
use alloc::collections::BTreeMap;

/// Returns the volume of the store. It follows that of the service and those of the log.
const fn volume<R: Rules, N: RoleKey, L: RoleLog<R, N>>() -> Volume {
    Volume::Local(1 + L::VOLUME_COUNT)
}

/// The state of a store. Traces print it with the names of its fields.
#[derive(Clone, Debug, StableHash)]
pub struct Store<N: RoleKey = RoleId> {
    /// The highest epoch seen of each role.
    seen: BTreeMap<N, Epoch>,
    /// The slot for the next record.
    free: DiskSlot,
    /// True once the records found at the start are durable.
    ready: bool,
}

impl<N: RoleKey> Store<N> {
    pub(super) fn boot<R: Rules, L: RoleLog<R, N>>(
        config: &Config<R>,
        image: &DiskImage<<LeadershipProcess<R, N, L> as Machine>::Record>,
        cx: &mut Cx<'_, R, N, L>,
    ) -> Self {
        let mut store = Self { seen: BTreeMap::new(), free: DiskSlot(0), ready: false };
        for (slot, content) in image.range(volume::<R, N, L>(), 0..u64::MAX) {
            store.free = config.rules.slot_after(slot);
            if let SlotContent::Intact {
                record: Layers::Upper(Record::Seen { role, epoch }), ..
            } = content
                && config.rules.remembers_epochs()
            {
                let highest_epoch = store.seen.entry(*role).or_default();
                *highest_epoch = (*epoch).max(*highest_epoch);
            }
            if matches!(content, SlotContent::Unreadable) {
                cx.halt("the store cannot read what it has seen");
                return store;
            }
        }
        if config.rules.becomes_ready(store.free > DiskSlot(0)) {
            cx.sync(volume::<R, N, L>(), Layers::Upper(Ticket::Found));
        }
        store
    }

    pub(super) fn step<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        config: &Config<R>,
        input: Input<LeadershipProcess<R, N, L>>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        match input {
            Input::Message { from, message: Layers::Upper(Message::Act { role, epoch, call }) } => {
                let highest_epoch = self.seen.entry(role).or_default();
                if !self.ready {
                    return;
                }
                if epoch > *highest_epoch {
                    let is_first = *highest_epoch == Epoch::default();
                    *highest_epoch = epoch;
                    if config.rules.writes_epoch(is_first) {
                        let place = DiskPlace { volume: volume::<R, N, L>(), slot: self.free };
                        cx.write(place, Layers::Upper(Record::Seen { role, epoch }));
                        self.free = DiskSlot(self.free.0 + 1);
                    }
                }
                cx.sync(
                    volume::<R, N, L>(),
                    Layers::Upper(Ticket::Seen { to: from, role, epoch, call }),
                );
            }
            Input::Disk { ticket: Layers::Upper(ticket), outcome } => {
                if matches!(outcome, DiskOutcome::Synced) {
                    self.on_synced(config, ticket, cx);
                } else {
                    cx.halt("the store cannot remember what it has seen");
                }
            }
            _ => {}
        }
    }

    fn on_synced<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        config: &Config<R>,
        ticket: Ticket<N>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        match ticket {
            Ticket::Found => self.ready = true,
            Ticket::Seen { to, role, epoch, call } => {
                // A higher epoch may have arrived while the store made this one durable.
                let highest_epoch = self.seen.get(&role).copied().unwrap_or_default();
                let accepted = config.rules.accepts_act(highest_epoch, epoch);
                cx.send(to, Layers::Upper(Message::Acted { role, epoch, call, accepted }));
            }
            Ticket::Start(_) => {}
        }
    }
}
