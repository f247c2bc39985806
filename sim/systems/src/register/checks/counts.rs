//! The counters of a run that belong to no property.

use interregnum_core::register::{Call, Reply};
use interregnum_sim::prelude::*;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OutcomeCounts {
    read_count: u64,
    written_count: u64,
    swapped_count: u64,
    refused_count: u64,
    aborted_count: u64,
    unavailable_count: u64,
}

pub(crate) const COUNTERS: &[&str] =
    &["read", "values_written", "swapped", "swap_refused", "aborted", "unavailable"];

/// Counters do not affect what follows in a search.
impl StableHash for OutcomeCounts {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<M: Machine<Call = Call<u64>, Reply = Reply<u64>>> CheckRule<M> for OutcomeCounts {
    const PROPERTIES: &[Property] = &[];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Replied]);

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, _: &mut Judge) {
        let Event::Replied { reply, .. } = event else { return };
        let count = match reply {
            Reply::Value { .. } => &mut self.read_count,
            Reply::Written { .. } => &mut self.written_count,
            Reply::Swapped { .. } => &mut self.swapped_count,
            Reply::Refused { .. } => &mut self.refused_count,
            Reply::Aborted => &mut self.aborted_count,
            Reply::Unavailable => &mut self.unavailable_count,
        };
        *count += 1;
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        let counts = [
            self.read_count,
            self.written_count,
            self.swapped_count,
            self.refused_count,
            self.aborted_count,
            self.unavailable_count,
        ];
        COUNTERS.iter().copied().zip(counts).collect()
    }
}
