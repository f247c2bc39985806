//! The ready-made liveness check of calls: after the faults, a process answers every call.
//!
//! Deliberately absent: the content of the answers. [`ClientsServed`](super::ClientsServed) checks that a client is
//! served.

use super::{Check, CopyableCheck, Property, PropertyCounts, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use interregnum_core::{CallId, Machine, NodeId, NodeSet, Span, StableHash};
use litemap::LiteMap;

/// The number of calls after the faults that are tracked. Once all of them are answered, the run may end.
const TRACKED_CALLS: u32 = 10;

/// A call without an answer.
#[derive(Clone, Copy, Debug)]
struct TrackedCall {
    /// The node that received the call.
    node: NodeId,
    called_at: TrueTime,
    /// The time from which the bound counts: the call, or the end of the faults if that is later.
    due_since: TrueTime,
}

/// Checks that the first calls to healed nodes after the faults are answered, and with
/// [`with_earlier_calls`](Self::with_earlier_calls) also those that they received before.
#[derive(Clone, Debug, StableHash)]
pub struct CallsAnswered {
    counts: PropertyCounts,
    bound: Span,
    /// The longest time for which the run goes on after the faults.
    #[stable_hash(skip)]
    calm_length: Span,
    /// The latest end of the run, once the calm phase has begun.
    #[stable_hash(skip)]
    watched_until: TrueTime,
    /// The healed nodes. `None` until the calm phase begins, the time after the faults.
    healed: Option<NodeSet>,
    tracked_count: u32,
    includes_earlier_calls: bool,
    /// The tracked calls. A search has no calm phase, so none of them is judged there.
    #[stable_hash(skip)]
    unanswered_calls: LiteMap<CallId, TrackedCall>,
}

impl CallsAnswered {
    /// Judges `property`: each tracked call is answered within `bound`.
    #[must_use]
    pub const fn new(property: &'static Property, bound: Span) -> Self {
        let counts = PropertyCounts { bound: Some(bound), ..PropertyCounts::new(property) };
        Self {
            counts,
            bound,
            calm_length: Span::MAX,
            watched_until: TrueTime::ZERO,
            healed: None,
            tracked_count: 0,
            includes_earlier_calls: false,
            unanswered_calls: LiteMap::new_vec(),
        }
    }

    /// Also judges the calls that healed nodes received during the faults and have not answered. Their time begins when
    /// the faults end. The client may have turned to another node long ago, so nothing else shows that such a call was
    /// lost.
    #[must_use]
    pub fn with_earlier_calls(self) -> Self {
        Self { includes_earlier_calls: true, ..self }
    }

    /// Tells the check the system's `calm_bound`, after which a run ends. A call whose bound ends later could not be
    /// found late, so it does not exercise the property.
    #[must_use]
    pub fn watched_for(self, calm_length: Span) -> Self {
        Self { calm_length, ..self }
    }

    /// Judges a call that has just been answered, or is unanswered at the end of the run.
    fn judge(&mut self, now: TrueTime, call: TrackedCall, report: &mut Report) {
        let TrackedCall { node, called_at, due_since } = call;
        let took = now.since(due_since);
        self.counts.took = self.counts.took.max(Some(took));
        let could_fail = took > self.bound || due_since.after(self.bound) < self.watched_until;
        self.counts.exercised_if(could_fail, now);
        if took > self.bound {
            let description = format!("a client waits for {took}; the bound is {}", self.bound);
            let failure = self.counts.violation(description);
            report.fail(failure.because(called_at, node, "receives the call"));
        }
    }
}

impl<M: Machine> Check<M> for CallsAnswered {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Calm,
            EventKind::Called,
            EventKind::Replied,
            EventKind::Crashed,
            EventKind::Halted,
        ])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        match event {
            Event::Calm { healed } => {
                self.healed = Some(*healed);
                self.bound = self.bound + view.calm_allowance();
                self.watched_until = now.after(self.calm_length + view.calm_allowance());
                self.unanswered_calls.retain(|_, call| healed.contains(call.node));
                for (_, call) in self.unanswered_calls.iter_mut() {
                    call.due_since = now;
                }
            }
            // The operator's calls need no reply.
            Event::Called { process, id, .. } if Client::of(*id) != Client::OPERATOR => {
                let is_tracked = match self.healed {
                    None => self.includes_earlier_calls,
                    Some(healed) => {
                        self.tracked_count < TRACKED_CALLS && healed.contains(process.node)
                    }
                };
                if is_tracked {
                    self.tracked_count += u32::from(self.healed.is_some());
                    let call = TrackedCall { node: process.node, called_at: now, due_since: now };
                    self.unanswered_calls.insert(*id, call);
                }
            }
            Event::Replied { id, .. } => {
                let call = self.unanswered_calls.remove(id);
                if self.healed.is_some()
                    && let Some(call) = call
                {
                    self.judge(now, call, report);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.unanswered_calls.retain(|_, call| call.node != process.node);
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        // Calls that were made shortly before the end may still be answered.
        let late = self
            .unanswered_calls
            .values()
            .find(|call| now.since(call.due_since) > self.bound)
            .copied();
        if self.healed.is_some()
            && let Some(call) = late
        {
            self.judge(now, call, report);
        }
    }

    fn settled(&self) -> bool {
        let is_done = self.tracked_count == TRACKED_CALLS && self.unanswered_calls.is_empty();
        is_done || self.healed.is_some_and(NodeSet::is_empty)
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
