//! The ready-made check of strict linearizability: an interrupted operation takes effect before the interruption, or
//! never.
//!
//! [`Linearizability`](super::Linearizability) judges the clients' view, in which an unanswered operation may take
//! effect at any later time. Here, each call is an operation of its own. It lasts from its arrival at a process until
//! that process answers, gives up or stops. It cannot take effect after that.

use super::linear::{Checker, CheckerBudget, CopyableObject, Judgement, OperationId, Sequential};
use super::linearizability::count_judgement;
use super::{
    CallOutcome, Check, CopyableCheck, Failure, OperationDecoder, Property, PropertyCounts, Report,
    View,
};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use interregnum_core::{CallId, FingerprintHasher, Machine, ProcessId, StableHash};
use litemap::LiteMap;

/// Checks that some order of the operations on `S` explains the answers. Each operation must take effect while its
/// process works on it.
#[derive(Clone, Debug)]
pub struct StrictLinearizability<S: Sequential> {
    counts: PropertyCounts,
    checker: Checker<S>,
    /// The calls without an answer, each with the process that works on it.
    pending: LiteMap<CallId, (ProcessId, OperationId)>,
}

impl<S: Sequential> StrictLinearizability<S> {
    /// Judges `property` by histories of the object that `spec` describes, within `budget`.
    #[must_use]
    pub const fn new(property: &'static Property, spec: S, budget: CheckerBudget) -> Self {
        let checker = Checker::new(spec, budget);
        Self { counts: PropertyCounts::new(property), checker, pending: LiteMap::new_vec() }
    }

    /// Ends the operation of a call that a process has answered. Only interrupted operations count as exercised. All
    /// others must satisfy the same rules as for plain linearizability.
    fn on_reply(
        &mut self,
        now: TrueTime,
        id: CallId,
        answer: CallOutcome<S::Output>,
    ) -> Judgement<S> {
        let Some((_, operation_id)) = self.pending.remove(&id) else { return Ok(()) };
        match answer {
            CallOutcome::Gave(output) => {
                self.counts.checked();
                self.checker.returned(now.0, operation_id, output)
            }
            CallOutcome::Nothing => self.checker.failed(operation_id),
            CallOutcome::Unknown => {
                self.counts.exercised(now);
                self.checker.closed(operation_id)
            }
        }
    }

    /// Ends all operations that a stopped process was working on.
    fn on_process_end(&mut self, now: TrueTime, process: ProcessId) -> Judgement<S> {
        let pending = self.pending.values().filter(|(worker, _)| *worker == process);
        let pending: Vec<_> = pending.map(|(_, operation_id)| *operation_id).collect();
        self.pending.retain(|_, (worker, _)| *worker != process);
        for operation_id in pending {
            self.counts.exercised(now);
            self.checker.closed(operation_id)?;
        }
        Ok(())
    }

    fn record_judgement(&mut self, judged: Judgement<S>) -> Option<Failure> {
        let kinds = [EventKind::Called, EventKind::Replied];
        count_judgement(&mut self.counts, &self.checker, judged, kinds)
    }
}

impl<S: CopyableObject> StableHash for StrictLinearizability<S> {
    fn fold(&self, into: &mut FingerprintHasher) {
        let Self { counts, checker, pending } = self;
        counts.fold(into);
        checker.fold(into);
        pending.as_slice().fold(into);
    }
}

impl<M: Machine, S: CopyableObject + OperationDecoder<M>> Check<M> for StrictLinearizability<S> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Called,
            EventKind::Replied,
            EventKind::Crashed,
            EventKind::Halted,
        ])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        let judged = match *event {
            Event::Called { process, id, call } => {
                if let Some(asked) = S::asked(call) {
                    let client = Client::of(id).0;
                    let operation_id = self.checker.invoked(now.0, client, asked.op);
                    self.pending.insert(id, (process, operation_id));
                }
                Ok(())
            }
            Event::Replied { id, reply, .. } => match S::answered(reply) {
                Some(answer) => self.on_reply(now, id, answer),
                None => Ok(()),
            },
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.on_process_end(now, process)
            }
            _ => Ok(()),
        };
        report.fail_on(self.record_judgement(judged));
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.finish(view, report);
    }

    fn finish(&mut self, _: View<'_, M>, report: &mut Report) {
        let judged = self.checker.finish();
        report.fail_on(self.record_judgement(judged));
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        see(&self.counts);
    }
}
