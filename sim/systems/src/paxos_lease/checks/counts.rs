//! The counters of a run that belong to no property, and the holders of the lease for the measures.

use interregnum_core::paxos_lease::{Fact, LossReason, Message, Reply};
use interregnum_sim::check::progress::{LEADER, Progress, RoleChange};
use interregnum_sim::prelude::*;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeaseCounts {
    acquired_count: u64,
    renewed_count: u64,
    expired_count: u64,
    released_count: u64,
    refused_count: u64,
    acted_count: u64,
    amnesiac_count: u64,
    /// The nodes that claim to hold the lease.
    holders: NodeSet,
}

/// The names of the counters, in the order of `counts` below.
pub(crate) const COUNTERS: &[&str] =
    &["acquired", "renewed", "expired", "released", "refused", "acted", "amnesiac"];

/// Adds nothing, so that a search treats two states as equal if only their counters differ.
impl StableHash for LeaseCounts {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<M> CheckRule<M> for LeaseCounts
where
    M: Machine<Message = Message, Reply = Reply, Fact = Fact>,
{
    const PROPERTIES: &[Property] = &[];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Sent, Replied, Fact, Crashed, Halted])
    };

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Sent { message: Message::Refused { .. }, .. } => self.refused_count += 1,
            Event::Replied { reply: Reply::Acted { .. }, .. } => self.acted_count += 1,
            Event::Fact { process, fact: Fact::Held { until, .. } } => {
                judge.progress(Progress::of_leader(RoleChange::Leads(process, Some(*until))));
                let is_new = self.holders.insert(process.node);
                *if is_new { &mut self.acquired_count } else { &mut self.renewed_count } += 1;
            }
            Event::Fact { process, fact: Fact::Lost { why, .. } } => {
                self.holders.remove(process.node);
                match why {
                    LossReason::Expired => self.expired_count += 1,
                    LossReason::Released => {
                        self.released_count += 1;
                        judge.progress(Progress::of_leader(RoleChange::IsReleased(process)));
                    }
                }
            }
            Event::Fact { fact: Fact::Amnesiac, .. } => self.amnesiac_count += 1,
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.holders.remove(process.node);
            }
            _ => {}
        }
    }

    fn wanted_roles(&self) -> Vec<String> {
        vec![LEADER.to_owned()]
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        let counts = [
            self.acquired_count,
            self.renewed_count,
            self.expired_count,
            self.released_count,
            self.refused_count,
            self.acted_count,
            self.amnesiac_count,
        ];
        COUNTERS.iter().copied().zip(counts).collect()
    }
}
