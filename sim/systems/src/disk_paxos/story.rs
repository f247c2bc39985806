//! The words of Disk Paxos in the story of a run.

use crate::disk_paxos::Planted;
use interregnum_core::disk_paxos::{Decision, DiskPaxos, InstanceNumber, Proposal, Reply};
use interregnum_sim::prelude::*;

type Process = DiskPaxos<Proposal, Planted>;

/// Tells the first decision of the run, and the first one after each change of the faults.
#[derive(Default)]
pub(crate) struct Decisions {
    latest: Option<InstanceNumber>,
    has_told: bool,
}

impl Storyteller<Process> for Decisions {
    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, moments: &mut Moments) {
        match event {
            Event::FaultBegan { .. } | Event::FaultEnded { .. } => self.has_told = false,
            Event::Replied {
                process,
                reply: Reply::Decided(Decision { number, proposal }),
                ..
            } if self.latest < Some(*number) => {
                self.latest = Some(*number);
                let words = format!("{process} decides the instance {number} with {proposal}");
                if std::mem::replace(&mut self.has_told, true) {
                    moments.add_detail(words);
                } else {
                    moments.tell(words);
                }
            }
            _ => {}
        }
    }
}
