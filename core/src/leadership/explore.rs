//! Reductions for exhaustive search. They are those of the log.

use super::{LeadershipProcess, RoleKey, RoleLog, Rules, Ticket};
use crate::explore::ask_layer;
use crate::{Explorable, Layered, Layers, PendingMessage, PossibleEvents};

impl<R: Rules, N: RoleKey, L: RoleLog<R, N> + Explorable> Explorable
    for LeadershipProcess<R, N, L>
{
    fn is_moot(&self, config: &Self::Config, pending: &PendingMessage<'_, Self>) -> bool {
        ask_layer(self, pending, |log: &L, pending| log.is_moot(&config.log, pending))
    }

    fn is_urgent(&self, config: &Self::Config, pending: &PendingMessage<'_, Self>) -> bool {
        ask_layer(self, pending, |log: &L, pending| log.is_urgent(&config.log, pending))
    }

    /// A sync of the service or store only delays a message or the next regular check. Completing it immediately is
    /// safe if the process cannot restart.
    fn completes_at_once(
        &self,
        config: &Self::Config,
        ticket: &Self::Ticket,
        own_events: PossibleEvents,
    ) -> bool {
        match (ticket, self.layer()) {
            (Layers::Lower(ticket), Some(log)) => {
                log.completes_at_once(&config.log, ticket, own_events)
            }
            (Layers::Upper(Ticket::Start(_) | Ticket::Found | Ticket::Seen { .. }), _) => {
                !own_events.restarts
            }
            (Layers::Lower(_), None) => false,
        }
    }
}
