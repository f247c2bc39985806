//! Links on which no message overtakes another, as with TCP. A lost message stands for a connection that was replaced.

use crate::cluster::clock::TrueTime;
use crate::cluster::{Endpoint, SendOutcome};
use interregnum_core::Span;
use litemap::LiteMap;

#[derive(Debug)]
pub(crate) struct OrderedLinks {
    /// The longest delay without faults.
    longest_delay: Span,
    /// The arrival of the last message, by the numbers of its sender and its receiver.
    last_arrivals: LiteMap<(u32, u32), TrueTime>,
}

impl OrderedLinks {
    pub(crate) const fn new(longest_delay: Span) -> Self {
        Self { longest_delay, last_arrivals: LiteMap::new_vec() }
    }

    pub(crate) fn last_arrival(&self) -> Option<TrueTime> {
        self.last_arrivals.values().copied().max()
    }

    /// Delays a message until its predecessor has arrived. A duplicate arrives together with it.
    pub(super) fn keep_order(
        &mut self,
        from: Endpoint,
        to: Endpoint,
        now: TrueTime,
        calm_at: TrueTime,
        outcome: SendOutcome,
    ) -> SendOutcome {
        let SendOutcome::Arrives { after, duplicate_after } = outcome else { return outcome };
        // A delayed message blocks its link, and the calm phase promises links that work.
        let latest = calm_at.max(now).after(self.longest_delay);
        let last = self.last_arrivals.entry((from.number, to.number)).or_insert(now);
        *last = now.after(after).min(latest).max(*last);
        let after = last.since(now);
        SendOutcome::Arrives { after, duplicate_after: duplicate_after.map(|_| after) }
    }
}
