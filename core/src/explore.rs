//! The questions that exhaustive search asks a machine.
//!
//! A search tries every order of events. It is faster if the machine says which orders make no difference. All methods
//! have defaults, with which the search is correct but takes longer.

use crate::{Contains, Layered, Machine, ProcessId, StableHash};

/// A machine that exhaustive search can copy, compare by fingerprint and move between threads. Its methods let the
/// search visit fewer states.
pub trait Explorable: Machine<Config: Send + Sync> + Clone + StableHash + Send + Sync {
    /// Returns true if a message in flight to this process can have no effect, now or in any later state. An example is
    /// a vote for a ballot that the receiver has abandoned. The search then drops the message. Returning false is
    /// always correct, but the search visits more states.
    ///
    /// Implementations must decide with the machine's own rules. Otherwise the search would hide the effect of a bug
    /// planted in those rules.
    fn is_moot(&self, config: &Self::Config, pending: &PendingMessage<'_, Self>) -> bool {
        let _ = (config, pending);
        false
    }

    /// Returns true if the search may deliver a message immediately, before any other event, without missing a
    /// behaviour. This requires that a later delivery has the same effect or none, and that another schedule covers the
    /// loss of the message. Returning false is always correct, but the search visits more states.
    fn is_urgent(&self, config: &Self::Config, pending: &PendingMessage<'_, Self>) -> bool {
        let _ = (config, pending);
        false
    }

    /// Returns true if the search may complete this process's sync immediately without missing a behaviour.
    /// `own_events` are the events that may still happen to this process.
    fn completes_at_once(
        &self,
        config: &Self::Config,
        ticket: &Self::Ticket,
        own_events: PossibleEvents,
    ) -> bool {
        let _ = (config, ticket, own_events);
        false
    }
}

/// A message in flight, with the state of its sender.
#[derive(Debug)]
pub struct PendingMessage<'a, M: Machine> {
    /// The process that sent the message.
    pub from: ProcessId,
    /// The content.
    pub message: &'a M::Message,
    /// The current state of the sender, or `None` if it is down.
    pub sender: Option<&'a M>,
    /// The possible events of the one process that sent the message (`from`).
    pub senders: PossibleEvents,
    /// The possible events of the one process that would receive the message.
    pub receivers: PossibleEvents,
}

/// The events that may still happen to one process within the limits of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PossibleEvents {
    /// True if one of the process's timers may fire.
    pub fires: bool,
    /// True if the process may restart.
    pub restarts: bool,
}

/// Asks the layer `L` of a process about a message that belongs to this layer. Returns false for any other message. A
/// layer is a machine inside another one ([`Layered`]).
pub(crate) fn ask_layer<L: Machine, U: Layered<L>>(
    process: &U,
    pending: &PendingMessage<'_, U>,
    predicate: impl FnOnce(&L, &PendingMessage<'_, L>) -> bool,
) -> bool {
    let PendingMessage { from, message, sender, senders, receivers } = *pending;
    let (Some(layer), Some(message)) = (process.layer(), message.as_lower()) else { return false };
    let sender = sender.and_then(Layered::layer);
    predicate(layer, &PendingMessage { from, message, sender, senders, receivers })
}
