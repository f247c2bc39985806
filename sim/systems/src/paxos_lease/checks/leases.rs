//! Translates messages, answers and facts of PaxosLease for the lease check, which all systems with leases share (L1,
//! L2, L3).

use interregnum_core::paxos_lease::{Ballot, Fact, Message, Reply, Terms};
use interregnum_sim::check::leases::{
    ExclusionMethod, LeaseAttempt, LeaseCheck, LeaseEvent, LeaseParameters,
};
use interregnum_sim::prelude::*;

/// Returns the check of the leases of `members` nodes.
pub fn lease_check<M>(members: u8, terms: Terms) -> LeaseCheck<M, Ballot>
where
    M: Machine<Message = Message, Reply = Reply, Fact = Fact>,
{
    LeaseCheck::new(members, lease_parameters(terms), lease_event)
}

/// Returns the durations by which the lease check measures leases with these terms.
pub(crate) fn lease_parameters(terms: Terms) -> LeaseParameters {
    LeaseParameters::new(terms.grant, terms.rate, ExclusionMethod::Tell)
}

/// Returns what an event means for the lease check, if anything.
fn lease_event<M>(event: &Event<'_, M>) -> Option<LeaseEvent<Ballot>>
where
    M: Machine<Message = Message, Reply = Reply, Fact = Fact>,
{
    Some(match *event {
        Event::Sent { from, message, .. } => return sent_event(from.node, *message),
        Event::Delivered {
            to, message: Message::Prepare { .. } | Message::Accept { .. }, ..
        } => LeaseEvent::Questioned { node: to.node },
        Event::Replied { process, reply: Reply::Acted { .. }, .. } => {
            LeaseEvent::Acted { node: process.node }
        }
        Event::Fact { process, fact: &Fact::Held { ballot, until } } => {
            LeaseEvent::Held { node: process.node, ballot, until }
        }
        Event::Fact { process, fact: Fact::Lost { .. } } => LeaseEvent::Lost { node: process.node },
        _ => return None,
    })
}

/// Returns what a sent message means for the lease check, if anything.
fn sent_event(by: NodeId, message: Message) -> Option<LeaseEvent<Ballot>> {
    let attempt = |ballot: Ballot| LeaseAttempt { ballot, owner: ballot.node, round: 0 };
    Some(match message {
        // L5 covers requests in another node's ballot.
        Message::Prepare { ballot, .. }
        | Message::Accept { ballot, .. }
        | Message::Release { ballot }
            if ballot.node != by =>
        {
            return None;
        }
        Message::Prepare { ballot, .. } => {
            LeaseEvent::Asked { attempt: attempt(ballot), grants: false }
        }
        Message::Accept { ballot, .. } => {
            LeaseEvent::Asked { attempt: attempt(ballot), grants: true }
        }
        Message::Release { ballot } => LeaseEvent::Released { owner: by, ballot },
        Message::Promise { ballot, live } => {
            LeaseEvent::Promised { by, attempt: attempt(ballot), open: live.is_none() }
        }
        Message::Accepted { ballot } => LeaseEvent::Granted { by, attempt: attempt(ballot) },
        Message::Refused { .. } => LeaseEvent::Refused { by },
    })
}
