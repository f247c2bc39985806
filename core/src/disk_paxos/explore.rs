//! Reductions for exhaustive search. In a search, each shared disk is a process that receives requests as messages
//! ([`Networked`](crate::Networked)).

use super::exchange::{Exchange, ExchangeStep};
use super::message::{DiskOperation, Ticket};
use super::record::{Record, is_decided, twin};
use super::{Config, DiskPaxos, Instance, Phase, Rules};
use crate::{DiskOutcome, DiskSlot, Explorable, Life, OpaqueValue, SharesDisks};

impl<V: OpaqueValue, R: Rules> Explorable for DiskPaxos<V, R> {}

impl<V: OpaqueValue, R: Rules> DiskPaxos<V, R> {
    /// Returns the exchange that waits for the completion with this ticket, and its instance.
    fn waiting_exchange(&self, ticket: &Ticket) -> Option<(&Instance<V>, &Exchange<V>)> {
        let Ticket::Exchange { number, disk, turn: batch, .. } = ticket else { return None };
        let instance = self.undecided.get(number)?;
        let exchange = instance.exchanges.iter().find(|exchange| exchange.disk == *disk)?;
        exchange.waits_for(*batch).then_some((instance, exchange))
    }
}

impl<V: OpaqueValue, R: Rules> SharesDisks for DiskPaxos<V, R> {
    /// A processor's own block and the format have no other writer. The second copy of a block is read directly after
    /// the first.
    fn is_settled(config: &Config<R>, ticket: &Ticket) -> bool {
        match ticket {
            Ticket::Exchange { what: DiskOperation::Copy { of: owner, copy }, .. } => {
                *owner == config.me() || *copy == 1
            }
            Ticket::Exchange { what: DiskOperation::Format | DiskOperation::Sync, .. } => true,
            Ticket::Look { .. } => false,
        }
    }

    fn twin(slot: DiskSlot) -> Option<DiskSlot> {
        twin(slot)
    }

    fn is_hint(slot: DiskSlot) -> bool {
        is_decided(slot)
    }

    fn heeds(&self, ticket: &Ticket) -> bool {
        matches!(ticket, Ticket::Look { .. }) || self.waiting_exchange(ticket).is_some()
    }

    /// In phase 0 a processor reads its own blocks. The result depends on which majority of the disks answers first, so
    /// the answer that completes an exchange must be able to arrive late. In the first life there are no blocks yet, so
    /// all disks give the same result.
    fn hears_at_once(
        &self,
        config: &Config<R>,
        life: Life,
        ticket: &Ticket,
        outcome: &DiskOutcome<Record<V>>,
    ) -> bool {
        let Ticket::Exchange { number, turn: batch, what: operation, .. } = *ticket else {
            return false;
        };
        let Some((instance, exchange)) = self.waiting_exchange(ticket) else { return false };
        if instance.phase != Phase::Recover || life == Life(1) {
            return true;
        }
        let mut exchange = exchange.clone();
        !exchange.on_answer(config, number, batch, operation, outcome, instance.block)
            || exchange.choose_next_step(&config.rules, Phase::Recover) != ExchangeStep::Done
    }
}
