//! Translates messages, answers and facts of Paxos for the lease check, which all systems with leases share (L1, L2,
//! L3).
//!
//! A heartbeat asks for the leader's lease, and its answer grants the lease. The answer may come late, because the
//! promise behind it must first become durable. If leases are on, a node that answers a call in the step that
//! received the call has asked no other node. Only a lease permits such an answer.

use crate::evidence::LogMachine;
use interregnum_core::consensus::App;
use interregnum_core::paxos::{Ballot, Body, Fact, Lease, Reply};
use interregnum_core::{Deadline, NodeId, Span};
use interregnum_sim::check::leases::{
    ExclusionMethod, LeaseAttempt, LeaseCheck, LeaseEvent, LeaseParameters,
};
use interregnum_sim::cluster::event::Event;

/// Returns the check of the leases of `members` nodes.
pub fn lease_check<M: LogMachine>(members: u8, lease: &Lease) -> LeaseCheck<M, Ballot> {
    LeaseCheck::new(members, lease_parameters(lease), lease_event)
}

/// Returns the durations by which the lease check measures leases with these settings.
pub(crate) fn lease_parameters(lease: &Lease) -> LeaseParameters {
    let parameters = LeaseParameters::new(lease.grant, lease.rate, ExclusionMethod::Withhold);
    LeaseParameters { hold: parameters.hold - lease.guard, silence: lease.grant, ..parameters }
}

/// Returns what an event means for the lease check, if anything.
fn lease_event<M: LogMachine>(event: &Event<'_, M>) -> Option<LeaseEvent<Ballot>> {
    match *event {
        Event::Sent { from, message, .. } => sent_event(from.node, &M::log_message(message)?.body),
        Event::Delivered { to, message, .. } => match M::log_message(message)?.body {
            Body::Heartbeat { ballot, sequence, .. } => {
                Some(LeaseEvent::Heard { by: to.node, attempt: attempt(ballot, sequence) })
            }
            Body::Prepare { .. } => Some(LeaseEvent::Questioned { node: to.node }),
            _ => None,
        },
        Event::Replied { process, reply: Reply::Applied { .. } | Reply::Read { .. }, .. } => {
            Some(LeaseEvent::Acted { node: process.node })
        }
        Event::Fact { process, fact } => match *fact {
            Fact::LeaseHeld { ballot, until } => {
                let until = Deadline::after(until, Span::ZERO);
                Some(LeaseEvent::Held { node: process.node, ballot, until })
            }
            Fact::LeaseLost { .. } | Fact::SteppedDown { .. } => {
                Some(LeaseEvent::Lost { node: process.node })
            }
            _ => None,
        },
        _ => None,
    }
}

/// Returns what a sent message means for the lease check, if anything.
fn sent_event<A: App>(by: NodeId, body: &Body<A>) -> Option<LeaseEvent<Ballot>> {
    Some(match *body {
        Body::Heartbeat { ballot, sequence, .. } => {
            LeaseEvent::Asked { attempt: attempt(ballot, sequence), grants: true }
        }
        Body::Grant { ballot, sequence } => {
            LeaseEvent::Granted { by, attempt: attempt(ballot, sequence) }
        }
        Body::Release { ballot, .. } => LeaseEvent::Released { owner: by, ballot },
        Body::Promise(ref promise) => {
            LeaseEvent::Promised { by, attempt: attempt(promise.ballot, 0), open: true }
        }
        // A node that asks for promises also gives its own.
        Body::Prepare { ballot, .. } => {
            LeaseEvent::Promised { by, attempt: attempt(ballot, 0), open: true }
        }
        _ => return None,
    })
}

const fn attempt(ballot: Ballot, sequence: u64) -> LeaseAttempt<Ballot> {
    LeaseAttempt { ballot, owner: ballot.node, round: sequence }
}
