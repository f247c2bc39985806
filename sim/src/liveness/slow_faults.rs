//! The present faults that only make the cluster slower.

use super::disturbances::InjectedFault;
use crate::scenario::Fault;
use crate::system::{SlowService, Slowness};
use interregnum_core::Span;

/// A slowness is mild if it adds at most this time to a round trip, and at most this part of the limit. No sound protocol has
/// timeouts that are so short.
const MAX_MILD_DELAY: Span = Span::millis(50);
const MILD_PART_OF_LIMIT: u64 = 200;

/// A function that describes the time in which these faults last.
pub(crate) type ServiceUnder<'r> = Box<dyn Fn(&[&Fault]) -> UnderSlowness + Send + 'r>;

#[derive(Clone, Copy, Default)]
pub(crate) struct UnderSlowness {
    /// The service that the system promises.
    pub(crate) service: Option<SlowService>,
    /// The time that the faults add to a round trip. `None` if they also slow down the work of a node.
    pub(crate) added_delay: Option<Span>,
}

impl UnderSlowness {
    pub(super) fn is_mild_for(self, limit: Span) -> bool {
        let longest = MAX_MILD_DELAY.min(limit.mul_div_floor(1, MILD_PART_OF_LIMIT));
        self.added_delay.is_some_and(|delay| delay <= longest)
    }
}

#[derive(Default)]
pub(crate) struct SlowFaults {
    /// Each fault after its id.
    present: Vec<(u32, Fault)>,
    /// `None` if it was not yet computed for the present faults.
    slowness: Option<UnderSlowness>,
}

impl SlowFaults {
    /// Adds a fault that begins, if it is constant slowness.
    pub(crate) fn on_begin(&mut self, injected: &InjectedFault<'_>) {
        if Slowness::is_caused_by(injected.fault) {
            self.present.push((injected.id, injected.fault.clone()));
            self.slowness = None;
        }
    }

    /// Removes the fault with this id, or all faults.
    pub(crate) fn on_end(&mut self, id: Option<u32>) {
        self.present.retain(|(own_id, _)| id.is_some_and(|id| *own_id != id));
        self.slowness = None;
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.present.is_empty()
    }

    /// Returns `None` if nothing is slow.
    #[inline]
    pub(crate) fn present(&mut self, describe: &ServiceUnder<'_>) -> Option<UnderSlowness> {
        if self.slowness.is_none() && !self.is_empty() {
            self.slowness = Some(describe(&Vec::from_iter(self.present.iter().map(|it| &it.1))));
        }
        self.slowness
    }
}
