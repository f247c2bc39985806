//! The words of the lease in the story of a run.

use crate::paxos_lease::Planted;
use interregnum_core::paxos_lease::{Fact, LossReason, Message, PaxosLease};
use interregnum_sim::prelude::*;

type Process = PaxosLease<Planted>;

/// Tells which nodes get and lose the lease. A renewal is only a detail.
#[derive(Default)]
pub(crate) struct Holders(NodeSet);

impl Storyteller<Process> for Holders {
    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, moments: &mut Moments) {
        let Some(ProcessId { node, .. }) = event.process() else { return };
        match event {
            Event::Fact { fact: Fact::Held { ballot, .. }, .. } if self.0.contains(node) => {
                moments.add_detail(format!("{node} renews the lease in {ballot}"));
            }
            Event::Fact { fact: Fact::Held { ballot, .. }, .. } => {
                self.0.insert(node);
                moments.tell(format!("{node} gets the lease in {ballot}"));
            }
            Event::Fact { fact: Fact::Lost { why, .. }, .. } => {
                self.0.remove(node);
                moments.tell(match why {
                    LossReason::Expired => format!("the lease of {node} expires"),
                    LossReason::Released => format!("{node} releases the lease"),
                });
            }
            Event::Crashed { .. } | Event::Halted { .. } => {
                self.0.remove(node);
            }
            _ => {}
        }
    }

    fn wording(&self, event: &Event<'_, Process>) -> Wording {
        let (Event::Sent { message, .. } | Event::Delivered { message, .. }) = event else {
            return Wording::Plain;
        };
        Wording::Words(match message {
            Message::Prepare { ballot, .. } => format!("Prepare({ballot})"),
            Message::Promise { ballot, live: None } => format!("Promise({ballot}, knows no lease)"),
            Message::Promise { ballot, live: Some(live) } => {
                format!("Promise({ballot}, the lease of {live} runs)")
            }
            Message::Accept { ballot, terms } => format!("Accept({ballot}, for {})", terms.grant),
            _ => return Wording::Plain,
        })
    }

    fn describe_node(&self, node: NodeId) -> Option<String> {
        self.0.contains(node).then(|| "holds the lease".to_owned())
    }
}
