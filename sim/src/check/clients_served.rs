//! The ready-made liveness check: clients are served after the faults.

use super::{Check, CopyableCheck, Property, PropertyCounts, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use interregnum_core::{CallId, FingerprintHasher, Machine, Span, StableHash};
use std::collections::BTreeSet;
use std::fmt;

/// The liveness check of every system that serves clients. At least one call made in the calm phase, the time after the
/// faults, must be answered within the bound, which counts from the beginning of this phase. A refusal or a redirect
/// does not count as an answer ([`View::is_service`]). If no client makes a call in the whole run, the property is not
/// exercised.
pub struct ClientsServed<M: Machine> {
    counts: PropertyCounts,
    /// Decides which replies count. If `None`, the workload decides.
    is_answer: Option<fn(&M::Reply) -> bool>,
    calm_since: Option<TrueTime>,
    /// True if the faults left no nodes that must serve again.
    is_excused: bool,
    /// The time by which the limit is longer in this run.
    allowance: Span,
    /// True after the first call of the run. A search has no calm phase, so this tells none of its states apart.
    has_clients: bool,
    unanswered_calls: BTreeSet<CallId>,
    /// The clients that must still be served. Empty if any client is enough.
    awaited_clients: BTreeSet<Client>,
    applies_under_faults: bool,
}

impl<M: Machine> ClientsServed<M> {
    /// Judges `property`. `bound` is the limit that the system has computed. A reply counts if it serves its client.
    /// For [`RetryingClients`] these are the replies that mean [`ReplyMeaning::Done`], for [`ClosedLoop`] all replies.
    ///
    /// [`RetryingClients`]: crate::system::RetryingClients
    /// [`ReplyMeaning::Done`]: crate::system::ReplyMeaning::Done
    /// [`ClosedLoop`]: crate::system::ClosedLoop
    #[must_use]
    pub fn new(property: &'static Property, bound: Span) -> Self {
        Self {
            counts: PropertyCounts { bound: Some(bound), ..PropertyCounts::new(property) },
            is_answer: None,
            calm_since: None,
            is_excused: false,
            allowance: Span::ZERO,
            has_clients: false,
            unanswered_calls: BTreeSet::new(),
            awaited_clients: BTreeSet::new(),
            applies_under_faults: false,
        }
    }

    /// Counts the replies for which `is_answer` returns true, whether or not the workload counts them.
    #[must_use]
    pub fn counting(self, is_answer: fn(&M::Reply) -> bool) -> Self {
        Self { is_answer: Some(is_answer), ..self }
    }

    /// Requires an answer for each of the first `count` clients, and not only for one.
    #[must_use]
    pub fn each_of(self, count: u32) -> Self {
        Self { awaited_clients: (0..count).map(Client).collect(), ..self }
    }

    /// Says whether the bound is also a [`Check::service_limit`].
    #[doc(hidden)]
    #[must_use]
    pub fn under_constant_faults(self, applies: bool) -> Self {
        Self { applies_under_faults: applies, ..self }
    }

    fn report_late(&mut self, took: Span, report: &mut Report) {
        let bound = self.counts.bound.unwrap_or(Span::ZERO) + self.allowance;
        let limit = if took > bound {
            format!("the limit is {bound}")
        } else {
            "that is the limit".to_owned()
        };
        let awaited = self.awaited_clients.first().map(|it| format!("client {} was not", it.0));
        let subject = awaited.as_deref().unwrap_or("no client was");
        let description = format!("{subject} answered for {took} after the faults; {limit}");
        report.fail(self.counts.violation(description));
    }
}

impl<M: Machine> fmt::Debug for ClientsServed<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientsServed").field("counts", &self.counts).finish_non_exhaustive()
    }
}

impl<M: Machine> Clone for ClientsServed<M> {
    fn clone(&self) -> Self {
        Self {
            counts: self.counts.clone(),
            unanswered_calls: self.unanswered_calls.clone(),
            awaited_clients: self.awaited_clients.clone(),
            ..*self
        }
    }
}

impl<M: Machine> StableHash for ClientsServed<M> {
    fn fold(&self, into: &mut FingerprintHasher) {
        (&self.counts, &self.calm_since, self.is_excused, &self.unanswered_calls).fold(into);
    }
}

impl<M: Machine> Check<M> for ClientsServed<M> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn service_limit(&self) -> Option<(&'static Property, Span)> {
        self.applies_under_faults.then_some((self.counts.property, self.counts.bound?))
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm, EventKind::Asked, EventKind::Answered])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        self.has_clients |= matches!(event, Event::Asked { .. });
        let Some(calm_since) = self.calm_since else {
            if let Event::Calm { core } = event {
                self.is_excused = core.is_empty();
                self.allowance = view.calm_allowance();
                if !self.is_excused {
                    self.calm_since = Some(now);
                }
            }
            return;
        };
        match event {
            Event::Asked { id, .. } if self.counts.took.is_none() => {
                self.unanswered_calls.insert(*id);
            }
            Event::Answered { client, id, reply }
                if self.unanswered_calls.remove(id)
                    && self.is_answer.map_or(view.is_service(), |is_answer| is_answer(reply)) =>
            {
                if self.awaited_clients.iter().any(|other| other != client) {
                    self.awaited_clients.remove(client);
                    return;
                }
                let took = now.since(calm_since);
                self.counts.exercised(now);
                self.counts.took = Some(took);
                self.unanswered_calls.clear();
                if self.counts.bound.is_some_and(|bound| took > bound + self.allowance) {
                    self.report_late(took, report);
                }
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        // If the run ended before the calm phase, no answer was due.
        let is_waiting = self.has_clients && self.counts.took.is_none();
        if is_waiting && let Some(calm_since) = self.calm_since {
            self.counts.exercised(view.now());
            self.report_late(view.now().since(calm_since), report);
        }
    }

    fn settled(&self) -> bool {
        self.counts.took.is_some() || self.is_excused
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        see(&self.counts);
    }
}
