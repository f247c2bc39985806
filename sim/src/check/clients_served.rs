//! The ready-made liveness check: clients are served after the faults.

use super::promise::{Core, Demand, Excuses, Lapse, Promise};
use super::{Check, CopyableCheck, Property, PropertyCounts, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use interregnum_core::{CallId, FingerprintHasher, Machine, Span, StableHash};
use std::collections::{BTreeMap, BTreeSet};

/// The liveness check of every system that serves clients. At least one call made in the calm phase, the time after the
/// faults, must be answered within the bound, which counts from the beginning of this phase. A refusal or a redirect
/// does not count as an answer ([`View::is_service`]). If no client makes a call in the whole run, the property is not
/// exercised.
pub struct ClientsServed<M: Machine> {
    /// The promise to serve any client.
    promise: Promise,
    /// The promises to the clients that must still be served after the faults. Empty if any client is enough.
    awaited_clients: BTreeMap<Client, Promise>,
    /// Decides which replies count. If `None`, the workload decides.
    is_answer: Option<fn(&M::Reply) -> bool>,
    /// `None` if all calls count.
    is_read: Option<fn(&M::Call) -> bool>,
    /// True if the promise also holds before and after the first answer of the calm phase.
    is_lasting: bool,
    phase: Phase,
    /// The time of the latest call that counts.
    asked_at: Option<TrueTime>,
    unanswered_calls: BTreeSet<CallId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Faults,
    /// The calm phase has begun, and its first answer is due.
    Due,
    /// That answer has come, or too few nodes are healed.
    Settled,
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
            promise: Promise::new(property, bound, |lapse| describe(lapse, "no client was")),
            awaited_clients: BTreeMap::new(),
            is_answer: None,
            is_read: None,
            is_lasting: false,
            phase: Phase::Faults,
            asked_at: None,
            unanswered_calls: BTreeSet::new(),
        }
    }

    /// Requires an answer to a call that is no read, during the faults and after them. A cluster that refuses all updates can
    /// still answer reads.
    #[doc(hidden)]
    #[must_use]
    pub fn with_updates(
        property: &'static Property,
        bound: Span,
        is_read: fn(&M::Call) -> bool,
    ) -> Self {
        let promise = Promise::new(property, bound, |lapse| match lapse.core {
            Core::Healed => format!(
                "only reads were served for {} after the faults; that is the limit",
                lapse.limit
            ),
            _ => format!(
                "only reads were served since {}, although enough nodes were healthy; the limit is {}",
                lapse.since, lapse.limit
            ),
        });
        let promise = promise.ending_wait("no update was served");
        Self { promise, is_read: Some(is_read), is_lasting: true, ..Self::new(property, bound) }
    }

    /// Counts the replies for which `is_answer` returns true, whether or not the workload counts them.
    #[must_use]
    pub fn counting(self, is_answer: fn(&M::Reply) -> bool) -> Self {
        Self { is_answer: Some(is_answer), ..self }
    }

    /// Requires an answer for each of the first `count` clients, and not only for one.
    #[must_use]
    pub fn each_of(mut self, count: u32) -> Self {
        let Promise { property, limit, .. } = self.promise;
        self.awaited_clients.clear();
        for number in 0..count {
            let describe =
                move |lapse: &Lapse| describe(lapse, &format!("client {number} was not"));
            self.awaited_clients.insert(Client(number), Promise::new(property, limit, describe));
        }
        self
    }

    /// Says whether the bound also applies while the faults do not change.
    #[doc(hidden)]
    #[must_use]
    pub const fn under_constant_faults(mut self, applies: bool) -> Self {
        self.promise.excuses = if applies { Excuses::Further } else { Excuses::Usual };
        self.is_lasting = applies;
        self
    }

    fn demand_first_answers(&self, report: &mut Report) {
        if self.awaited_clients.is_empty() {
            return report.demand(&self.promise, Demand::Stands);
        }
        report.demand(&self.promise, Demand::Withdrawn);
        for promise in self.awaited_clients.values() {
            report.demand(promise, Demand::Stands);
        }
    }

    fn on_call(&mut self, id: CallId, now: TrueTime, report: &mut Report) {
        let previous_at = self.asked_at.replace(now);
        if self.phase == Phase::Due {
            self.demand_first_answers(report);
        } else if self.is_lasting {
            // Clients may give up an update and read instead, so only updates in quick succession are one wait.
            let longest_gap = self.promise.limit.mul_div_floor(1, 4);
            if self.is_read.is_some() && previous_at.is_some_and(|at| now.since(at) > longest_gap) {
                report.demand(&self.promise, Demand::Withdrawn);
            }
            report.demand(&self.promise, Demand::Asked);
        } else {
            return;
        }
        self.unanswered_calls.insert(id);
    }

    fn on_answer(&mut self, client: Client, report: &mut Report) {
        if self.phase != Phase::Due || self.awaited_clients.is_empty() {
            report.demand(&self.promise, Demand::Met);
        } else if let Some(promise) = self.awaited_clients.remove(&client) {
            report.demand(&promise, Demand::Met);
        }
        if self.phase == Phase::Due && self.awaited_clients.is_empty() {
            self.phase = Phase::Settled;
            self.unanswered_calls.clear();
        }
    }
}

/// `subject` says who was not answered.
fn describe(lapse: &Lapse, subject: &str) -> String {
    let Lapse { since, waited, limit, .. } = *lapse;
    if lapse.core != Core::Healed {
        return format!(
            "no client was served since {since}, although the faults have not changed and enough nodes can serve; the limit is {limit}"
        );
    }
    let limit = if waited > limit {
        format!("the limit is {limit}")
    } else {
        "that is the limit".to_owned()
    };
    format!("{subject} answered for {waited} after the faults; {limit}")
}

impl<M: Machine> Clone for ClientsServed<M> {
    fn clone(&self) -> Self {
        Self {
            promise: self.promise.clone(),
            awaited_clients: self.awaited_clients.clone(),
            unanswered_calls: self.unanswered_calls.clone(),
            ..*self
        }
    }
}

/// A search has no calm phase, so this check tells none of its states apart.
impl<M: Machine> StableHash for ClientsServed<M> {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<M: Machine> Check<M> for ClientsServed<M> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm, EventKind::Asked, EventKind::Answered])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        match *event {
            Event::Calm { healed } => {
                self.unanswered_calls.clear();
                self.phase = if healed.is_empty() { Phase::Settled } else { Phase::Due };
                // The time for an update counts from the first one that a client asks for.
                if self.phase == Phase::Due && self.asked_at.is_some() && self.is_read.is_none() {
                    self.demand_first_answers(report);
                } else {
                    report.demand(&self.promise, Demand::Withdrawn);
                }
            }
            Event::Asked { client, .. } if client.is_of_script() => {}
            Event::Asked { id, call, .. } if self.is_read.is_none_or(|is_read| !is_read(call)) => {
                self.on_call(id, view.now(), report);
            }
            Event::Answered { client, id, reply }
                if self.unanswered_calls.remove(&id)
                    && self.is_answer.map_or(view.is_service(), |is_answer| is_answer(reply)) =>
            {
                self.on_answer(client, report);
            }
            _ => {}
        }
    }

    fn finish(&mut self, _: View<'_, M>, report: &mut Report) {
        if self.phase == Phase::Due && self.asked_at.is_some() && self.is_read.is_none() {
            self.demand_first_answers(report);
        }
    }

    fn settled(&self) -> bool {
        self.phase == Phase::Settled || self.is_read.is_some() && self.asked_at.is_none()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        let Promise { property, limit, .. } = self.promise;
        vec![PropertyCounts { bound: Some(limit), ..PropertyCounts::new(property) }]
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        let Promise { property, limit, .. } = self.promise;
        see(&PropertyCounts { bound: Some(limit), ..PropertyCounts::new(property) });
    }
}
