//! The object of the workload `lin-kv`, for the check of linearizability.

use super::contradiction::{self, Operation};
use crate::protocol::{Reply, Request};
use interregnum_sim::check::{PropertyCounts, Report};
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

pub(super) const LINEARIZABLE: Property = Property::invariant(
    "W8",
    "no acknowledged write is lost, no read is stale",
    "one order of all operations on a key explains their results, including the errors 20 and 22",
);

/// The time for which the check waits for an answer after its timeout. A client program that takes longer is restarted.
pub(super) const MAX_LATENESS: Span = Span::secs(10);

/// The checker's steps for each answer. The default can be too low for a dozen unanswered updates on one key, and a run
/// of programs takes seconds anyway.
const MAX_STEPS: u64 = 1 << 23;

pub(super) fn check<M: Machine<Call = Request, Reply = Reply>>() -> Box<dyn Check<M>> {
    let budget = CheckerBudget { steps: MAX_STEPS, ..CheckerBudget::default() };
    let check = Linearizability::new(&LINEARIZABLE, Store, budget);
    Box::new(KeyValue {
        check: check.judging_late_answers(MAX_LATENESS),
        operations: BTreeMap::new(),
    })
}

/// The general check decides. The operations only serve to explain its failure.
struct KeyValue {
    check: Linearizability<Store>,
    operations: BTreeMap<CallId, Operation>,
}

impl KeyValue {
    fn pass_on(&self, of_check: &Report, report: &mut Report) {
        let Some(failure) = of_check.failure() else { return };
        let operations = Vec::from_iter(self.operations.values());
        report.fail(contradiction::find(&operations).unwrap_or_else(|| failure.clone()));
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> Check<M> for KeyValue {
    fn interest(&self) -> EventKinds {
        Check::<M>::interest(&self.check)
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        match *event {
            Event::Asked { client, id, call, .. } => {
                let request = call.without_server();
                self.operations
                    .insert(id, Operation { client, request, began: view.now(), end: None });
            }
            Event::Answered { id, reply, .. } => {
                if let Some(operation) = self.operations.get_mut(&id)
                    && let Some(outcome) = <Store as OperationDecoder<M>>::answered(reply)
                {
                    operation.end.get_or_insert((view.now(), outcome));
                }
            }
            _ => {}
        }
        let mut of_check = Report::default();
        self.check.observe(event, view, &mut of_check);
        self.pass_on(&of_check, report);
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.finish(view, report);
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        let mut of_check = Report::default();
        self.check.finish(view, &mut of_check);
        self.pass_on(&of_check, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Check::<M>::tallies(&self.check)
    }
}

#[derive(Clone, Debug)]
struct Store;

/// The content of a key, and the result of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) enum Found {
    NoKey,
    Value(u64),
    OtherValue,
    Done,
}

impl Sequential for Store {
    type Key = u64;
    type Op = Request;
    type Output = Found;
    type State = Found;

    fn key(&self, request: &Request) -> u64 {
        request.key().unwrap_or(0)
    }

    fn initial(&self, _: &u64) -> Found {
        Found::NoKey
    }

    fn apply(&self, state: &Found, request: &Request) -> (Found, Found) {
        match (*request, *state) {
            (Request::Write { value, .. }, _) => (Found::Value(value), Found::Done),
            (Request::Cas { from, to, .. }, Found::Value(value)) if value == from => {
                (Found::Value(to), Found::Done)
            }
            (Request::Cas { .. }, Found::Value(_)) => (*state, Found::OtherValue),
            _ => (*state, *state),
        }
    }

    fn only_reads(&self, request: &Request) -> bool {
        matches!(request, Request::Read { .. })
    }

    fn only_writes(&self, request: &Request) -> bool {
        matches!(request, Request::Write { .. })
    }

    fn only_from(&self, request: &Request, output: Option<&Found>) -> Option<Found> {
        match (*request, output) {
            (Request::Cas { from, .. }, None | Some(Found::Done)) => Some(Found::Value(from)),
            (
                Request::Read { .. } | Request::Cas { .. },
                Some(found @ (Found::NoKey | Found::Value(_))),
            ) => Some(*found),
            _ => None,
        }
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> OperationDecoder<M> for Store {
    fn asked(request: &Request) -> Option<RequestedOperation<Request>> {
        Some(RequestedOperation { op: request.without_server(), request: None, repeats: false })
    }

    fn answered(reply: &Reply) -> Option<CallOutcome<Found>> {
        Some(match *reply {
            Reply::ReadOk(value) => CallOutcome::Gave(value.map_or(Found::NoKey, Found::Value)),
            Reply::WriteOk | Reply::CasOk => CallOutcome::Gave(Found::Done),
            Reply::Error { code: Reply::MISSING_KEY, .. } => CallOutcome::Gave(Found::NoKey),
            Reply::Error { code: Reply::OTHER_VALUE, .. } => CallOutcome::Gave(Found::OtherValue),
            _ if reply.is_refusal() => CallOutcome::Nothing,
            _ => CallOutcome::Unknown,
        })
    }
}
