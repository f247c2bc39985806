//! Follows the calls and answers of all clients, for the promise of `System::service`.

use super::aftermath::Measurement;
use super::excuse::Excuse;
use super::stopwatch::{Ruling, Terms};
use super::{Liveness, ServiceGuarantee};
use crate::check::promise::{Core, Excuses, Lapse, Promise};
use crate::check::{Property, Report, View};
use crate::cluster::clock::TrueTime;
use crate::measure::latency::Outage;
use crate::system::workload::ResultKind;
use interregnum_core::{Machine, ProcessId, Span};

/// The longest wait without a doubt, if the system says that it may not be able to serve at all.
const LIMIT_UNDER_OBSTACLE: Span = Span::secs(10);

impl<M: Machine> Liveness<'_, M> {
    /// Returns false if a sound system may leave this call unanswered, so that it begins no wait.
    #[inline]
    pub(crate) fn is_awaited(&self, to: ProcessId, call: &M::Call, view: View<'_, M>) -> bool {
        let is_of_spare = self.guarantee.has_local_clients
            && self.health.member_sets.first().is_some_and(|members| !members.contains(to.node));
        !is_of_spare && (self.guarantee.awaits_service)(call, view)
    }

    /// Handles a call that awaits service. Clients repeat their calls, so a wait that takes too long is noticed at the next
    /// call.
    pub(crate) fn on_call(&mut self, to: ProcessId, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        self.updates.on_call();
        if let Some(aftermath) = &mut self.aftermath {
            aftermath.on_call(to.node, now);
        }
        if self.can_serve(view) && self.is_before_calm() {
            self.unserved.begin_wait(now);
        }
        self.service.on_demand(now, false);
        if self.is_judging {
            self.judge_service(view, report);
        }
    }

    /// Returns the property that requires service at present, and its terms.
    #[inline]
    fn service_terms(&mut self, view: View<'_, M>) -> Option<(&'static Property, Terms)> {
        let slowness = self.slow_faults.present(&self.guarantee.under_slowness);
        let slow = slowness.and_then(|slowness| slowness.service);
        let property = slow.map(|slow| slow.property).or(self.guarantee.property)?;
        let ServiceGuarantee { bound, calm_bound, .. } = self.guarantee;
        let stated = if self.health.calm.is_some() { calm_bound } else { bound };
        let mut terms = self.terms(stated, Excuses::Usual, slow.map(|it| it.within), view);
        if self.guarantee.property.is_none() {
            terms.stated = slow?.within;
        }
        if let Some(obstacle) = slow.and_then(|slow| slow.obstacle) {
            terms.excuse.get_or_insert(Excuse::Obstacle(obstacle));
            terms.limit = terms.limit.min(LIMIT_UNDER_OBSTACLE);
        }
        Some((property, terms))
    }

    pub(super) fn judge_service(&mut self, view: View<'_, M>, report: &mut Report) {
        let Some((property, terms)) = self.service_terms(view) else { return };
        let ruling = self.service.judge(terms, &self.health, view);
        if !matches!(ruling, Ruling::InTime) {
            let is_slow = !self.slow_faults.is_empty();
            let promise =
                Promise::new(property, terms.stated, move |it| describe_outage(it, is_slow));
            self.apply_ruling(&promise, ruling, view, report);
        }
    }

    /// Handles an answer that serves its client.
    pub(crate) fn on_service(&mut self, view: View<'_, M>) {
        let now = view.now();
        self.served_at = Some(now);
        self.served_count += 1;
        if self.can_serve(view) {
            self.unserved.end_wait(now);
        }
        self.unserved.forget_start();
        if self.is_before_calm()
            && self.service.may_be_tested(self.guarantee.bound, now)
            && let Some((property, terms)) = self.service_terms(view)
            && self.service.take_test(terms, &self.health, view)
        {
            self.counts_of(property).exercised(now);
        }
        if let Some(aftermath) = &mut self.aftermath {
            aftermath.on_service(now);
        }
        if let Some(kind) = self.result {
            self.measure_updates(now);
            self.updates.on_result(now, kind);
        }
        // A core that only answers reads has not recovered fully. After the faults, clients may rightly do nothing but read.
        let needs_update = self.aftermath.is_some() && self.health.calm.is_none();
        if !needs_update || self.result.is_none_or(|kind| kind == ResultKind::Update) {
            self.service.stop();
        }
    }

    /// Faults of clocks often last for the whole run, and would excuse any time without updates.
    pub(super) fn measure_updates(&mut self, now: TrueTime) {
        self.updates.advance(now, self.health.faults.has_faults_beside_clocks());
    }

    /// Ends the wait for `expect.unserved` if the last change has left too few nodes.
    #[inline]
    pub(crate) fn recheck_quorum(&mut self, view: View<'_, M>) {
        if self.unserved.is_waiting() && self.health.has_quorum.is_none() {
            self.can_serve(view);
        }
    }

    /// Returns the longest wait during which enough nodes could serve. If it is unknown whether they can since the last change,
    /// the present wait counts until that change.
    pub(crate) fn end_unserved(&mut self, now: TrueTime) -> Outage {
        let has_quorum = self.health.has_quorum == Some(true);
        self.unserved.end_wait(if has_quorum { now } else { self.health.quorum_changed_at });
        self.unserved.longest
    }

    /// Returns the latest service that was measured long after the faults.
    pub(crate) fn aftermath(&self) -> Option<Measurement> {
        self.aftermath.as_ref()?.measurement.clone()
    }
}

fn describe_outage(lapse: &Lapse, is_slow: bool) -> String {
    let Lapse { since, waited, limit, core, served_at } = *lapse;
    let reason = match core {
        Core::Healed => {
            return format!(
                "no request has a result in the {limit} after {since}, although the faults are over and enough nodes can serve"
            );
        }
        Core::Unchanged(at) => format!("nothing has changed since {at} and enough nodes can serve"),
        Core::Steady(nodes) => {
            format!("{nodes} are enough to serve, and have been healthy for longer than the limit")
        }
    };
    let outage = Outage { at_ns: since.0, lasted_ns: waited.as_nanos() };
    let lack =
        if served_at > Some(since) { "only reads had results" } else { "no client was served" };
    let subject = if is_slow { "under this slowness the limit" } else { "the limit" };
    format!("{lack} for {outage}, although {reason}; {subject} is {limit}")
}
