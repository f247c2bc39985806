//! Runs state machines under the random faults of real servers. A run of real servers takes seconds, which is too slow to
//! measure how often a plan finds a rare bug. The benchmark `plans` measures that here.
//!
//! The machines have neither printed lines nor named files, and resets of connections and rests of threads do nothing to them.
//! A message on a cut link is lost for good, as if the servers replaced their connections, whereas TCP may still deliver it.

use super::Run;
use crate::cluster::clock::TrueTime;
use crate::scenario::{SeamSide, SeamTrigger};
use crate::system::System;
use interregnum_core::ProcessId;

impl<S: System> Run<'_, S> {
    /// Lets the processes that have taken or lost the first role in the latest event reach the seam of that change.
    #[cold]
    pub(super) fn announce_role_changes(&mut self) {
        let Some(role) = self.system.target_words().first() else { return };
        let holders = self.system.resolve(role, None, self.timeline.view(&self.cluster));
        let earlier = std::mem::replace(&mut self.role_holders, holders.clone());
        for process in holders.iter().filter(|process| !earlier.contains(process)) {
            self.reach(*process, &SeamTrigger::role_begins(role));
        }
        for process in earlier.iter().filter(|process| !holders.contains(process)) {
            self.reach(*process, &SeamTrigger::role_ends(role));
        }
        self.handle_pending_faults();
        // So the loop of a run calls this after each event, and needs no test of its own for it.
        self.next_look_at = TrueTime::ZERO;
    }

    fn reach(&mut self, process: ProcessId, seam: &str) {
        if let Some(index) = self.cluster.process_index(process) {
            self.cluster.interrupt_between_steps(index, SeamSide::After, seam, &mut self.timeline);
        }
    }
}
