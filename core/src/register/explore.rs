//! Reductions for exhaustive search: the messages and syncs that it need not consider in every order.
//!
//! Requests to bricks are never dropped, because the answers inform coordinators of the highest timestamp.

use super::message::{Message, Round, Ticket};
use super::{Register, Rules};
use crate::{Explorable, OpaqueValue, PendingMessage, PossibleEvents};

impl<V: OpaqueValue, R: Rules> Explorable for Register<V, R> {
    /// Returns true for an answer to a finished round that contains no higher timestamp. Round numbers only grow, also
    /// after a restart.
    fn is_moot(&self, config: &Self::Config, pending: &PendingMessage<'_, Self>) -> bool {
        let Message::Answer { round, held: state, .. } = pending.message else { return false };
        let last_round = Round { restart: self.starts.current, number: self.last_round };
        let next_round = Round { number: last_round.number.saturating_add(1), ..last_round };
        let is_awaited_by =
            |current: Round| current == *round || config.rules.counts_answer(current, *round);
        // With a planted bug, an answer also counts for later rounds.
        *round <= last_round
            && state.highest_timestamp().counter <= self.highest_counter
            && !self.operations.iter().any(|operation| is_awaited_by(operation.round))
            && !config.rules.counts_answer(next_round, *round)
    }

    /// Returns true if only the message with the brick's answer depends on this sync. Delaying the sync is equivalent
    /// to delaying the message, and only a crash reveals whether the sync had completed. If the node's own coordinator
    /// waits for the answer, there is no such message.
    fn completes_at_once(
        &self,
        config: &Self::Config,
        ticket: &Ticket,
        own_events: PossibleEvents,
    ) -> bool {
        let asks_own_brick = match ticket {
            Ticket::Block(block) => {
                self.blocks.get(block).is_some_and(|stored| stored.has_answer_for(config.me()))
            }
            Ticket::Start(_) => false,
        };
        !own_events.restarts && !asks_own_brick
    }
}
