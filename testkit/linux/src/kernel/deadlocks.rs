//! Finds threads that wait for each other's mutexes.
//!
//! Clients often miss a deadlock, because other servers take over or a later fault restarts the node. Only a mutex of glibc names
//! its owner, and only the symbol `pthread_mutex_lock` shows that a wait is for such a mutex. Other deadlocks show as hangs.
//!
//! POSIX lets only the owner release a mutex, so no third thread can end a cycle.

use super::tasks::Tid;
use super::{Kernel, Output};
use crate::tracer::Binaries;
use interregnum_net::frames::Frame;
use syscalls::Sysno;

/// The place of the owner's number in a mutex of glibc.
pub(super) const OWNER_OFFSET: usize = 8;
/// The value of a mutex that is taken and has waiters.
const CONTENDED: i32 = 2;

impl Kernel {
    /// Call this when a thread has begun to wait.
    pub(super) fn report_if_deadlocked(&mut self, id: Tid) {
        let Some(mut cycle) = self.cycle_of_waits(id) else { return };
        // Other locks may have any number in the place of the owner.
        let mut binaries = Binaries::new(self.mappings(self.thread(id).process));
        for member in &cycle {
            if !is_in_mutex_of_c(&binaries.stack_of(&self.thread(*member).tracee)) {
                return;
            }
        }
        cycle.sort();
        let places = Vec::from_iter(cycle.iter().map(|member| self.place_of_thread(*member)));
        self.outputs.push(Output::Deadlock(format!(
            "has a deadlock, because these threads wait for each other's mutexes: {}",
            places.join("; ")
        )));
    }

    /// A single thread is no cycle: some programs take a mutex twice, and let another thread release it.
    fn cycle_of_waits(&self, first: Tid) -> Option<Vec<Tid>> {
        let mut next = self.awaited_owner(first)?;
        let mut cycle = vec![first];
        while !cycle.contains(&next) {
            cycle.push(next);
            next = self.awaited_owner(next)?;
        }
        (next == first && cycle.len() > 1).then_some(cycle)
    }

    /// Returns the owner, if this thread seems to wait for a mutex of its own process without a timeout.
    fn awaited_owner(&self, id: Tid) -> Option<Tid> {
        let thread = self.thread(id);
        let call = thread.call.as_ref().filter(|call| call.number == Sysno::futex)?;
        let uaddr = call.word(0);
        let val = call.int(2);
        let timeout = call.word(3);
        if !call.has_waited || thread.is_runnable || val != CONTENDED || timeout != 0 {
            return None;
        }
        let owner = Tid(call.memory.read(uaddr + OWNER_OFFSET).ok()?);
        (self.threads.get(&owner)?.process == thread.process).then_some(owner)
    }
}

pub(super) fn is_in_mutex_of_c(stack: &[Frame]) -> bool {
    stack.iter().any(|frame| frame.function.contains("pthread_mutex_lock"))
}
