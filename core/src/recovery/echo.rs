//! The messages with which services measure how late the answers of other nodes are.
//!
//! The released enum [`Message`] can gain no variant. So an echo travels as a [`Heartbeat`] whose sender claims to hear every
//! possible node. No true heartbeat does, because no node hears itself.

use super::message::{Heartbeat, Message};
use crate::starts::StartNumber;
use crate::{LocalTime, NodeSet, Span};

const MARK: NodeSet = NodeSet::first(NodeSet::CAPACITY);

const NANOS_PER_MILLI: u64 = 1_000_000;

/// A message that measures the lag of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Echo {
    /// Asks a service for a reply.
    Request {
        /// The time on the sender's clock.
        sent_at: LocalTime,
    },
    /// Answers a request. A program also sends this to its own service, without a request, while its step is overdue.
    Reply {
        /// The `sent_at` of the request.
        sent_at: LocalTime,
        /// The time that the sender's disk and program need at present. It is rounded down to milliseconds.
        own_delay: Span,
    },
}

impl Echo {
    /// Returns the echo that this heartbeat carries, if it is no true heartbeat.
    #[must_use]
    pub fn of(heartbeat: &Heartbeat) -> Option<Self> {
        let sent_at = LocalTime(heartbeat.changes);
        if heartbeat.hears != MARK {
            None
        } else if heartbeat.leads {
            Some(Self::Reply { sent_at, own_delay: Span::millis(heartbeat.start.0.into()) })
        } else {
            Some(Self::Request { sent_at })
        }
    }

    pub(super) fn to_message(self) -> Message {
        let (sent_at, own_delay, is_reply) = match self {
            Self::Request { sent_at } => (sent_at, Span::ZERO, false),
            Self::Reply { sent_at, own_delay } => (sent_at, own_delay, true),
        };
        let millis = u32::try_from(own_delay.as_nanos() / NANOS_PER_MILLI).unwrap_or(u32::MAX);
        Message::Beat(Heartbeat {
            start: StartNumber(millis),
            changes: sent_at.0,
            leads: is_reply,
            hears: MARK,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_echo_arrives_unchanged_and_a_heartbeat_is_none() {
        let sent_at = LocalTime(7);
        for echo in
            [Echo::Request { sent_at }, Echo::Reply { sent_at, own_delay: Span::millis(30) }]
        {
            let Message::Beat(heartbeat) = echo.to_message() else {
                panic!("{echo:?} is no heartbeat")
            };
            assert_eq!(Echo::of(&heartbeat), Some(echo));
        }
        let hears = NodeSet::first(NodeSet::CAPACITY - 1);
        assert_eq!(
            Echo::of(&Heartbeat { start: StartNumber(1), changes: 7, leads: true, hears }),
            None
        );
    }
}
