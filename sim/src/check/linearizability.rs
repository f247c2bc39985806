//! The ready-made check of the clients' view: linearizability of any [`Sequential`] object.
//!
//! A system describes the object that its clients use. Its [`OperationDecoder`] translates calls into operations and
//! replies into results. [`Linearizability`] tracks the calls of each client and passes them to a [`Checker`]. It knows
//! nothing else about the system, so it can also validate checks that do.
//!
//! Calls with the same request number are attempts of one operation, which takes effect at most once. Any attempt may
//! be the one that takes effect, so the operation begins with the first call. If all attempts so far are known to have
//! had no effect, the operation begins again with the next attempt. A call without a number is an operation of its own.
//!
//! If a client makes its next request before an operation was answered, the operation may take effect at any later
//! time, or never. Later answers to it are judged only with [`Linearizability::judging_late_answers`].

#[cfg(test)]
mod tests;

use super::linear::{
    Checker, CheckerBudget, CopyableObject, HistoryViolation, Judgement, ObservedOperation,
    OperationId, Sequential,
};
use super::{Check, CopyableCheck, EventName, Failure, Property, PropertyCounts, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use interregnum_core::{CallId, FingerprintHasher, Machine, Span, StableHash};
use litemap::LiteMap;
use std::collections::VecDeque;
use std::fmt::Debug;

/// The number of attempts of one operation that are tracked individually.
const MAX_TRACKED_ATTEMPTS: usize = 64;

/// Translates the calls and replies of the machine `M` into operations on the object.
pub trait OperationDecoder<M: Machine>: Sequential {
    /// Returns the operation that a call requests. Returns `None` if the call does not concern the object.
    fn asked(call: &M::Call) -> Option<RequestedOperation<Self::Op>>;

    /// Returns the information in a reply. Returns `None` if the reply does not concern the operation.
    fn answered(reply: &M::Reply) -> Option<CallOutcome<Self::Output>>;
}

/// The operation that a call requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestedOperation<O> {
    /// The operation.
    pub op: O,
    /// The client's request number, if other calls with this number are attempts of the same operation.
    pub request: Option<u64>,
    /// True if all answers to one request must be equal. False if each attempt may return a new result, as for a read.
    /// Then the first answer is judged.
    pub repeats: bool,
}

/// The information in a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallOutcome<O> {
    /// The operation took effect and returned this.
    Gave(O),
    /// The call had no effect and never will.
    Nothing,
    /// The call may or may not take effect.
    Unknown,
}

#[derive(Clone, Debug, StableHash)]
struct LatestOperation<O, R> {
    op: O,
    request: Option<u64>,
    repeats: bool,
    /// The first call for the operation. Answers to earlier calls of the client are ignored.
    first_call: CallId,
    /// The calls that may have had an effect.
    attempts: Vec<CallId>,
    /// True if there were more attempts than are tracked.
    has_more_attempts: bool,
    /// True if an attempt was answered without a known result.
    #[stable_hash(skip)]
    was_given_up: bool,
    /// The checker's id of the operation. `None` while no attempt can have had an effect, and after an answer.
    operation_id: Option<OperationId>,
    answer: Option<R>,
}

#[derive(Clone, Copy, Debug)]
struct OverdueOperation {
    call: CallId,
    operation_id: OperationId,
    awaited_until: TrueTime,
}

/// Checks that some order of the clients' operations on `S` explains their answers.
#[derive(Clone, Debug)]
pub struct Linearizability<S: Sequential> {
    counts: PropertyCounts,
    checker: Checker<S>,
    latest: LiteMap<Client, LatestOperation<S::Op, S::Output>>,
    /// The highest length of each list in `abandoned`. `None` if only the budget limits the operations of each key.
    max_abandoned: Option<usize>,
    /// The operations without a result that may change a state, oldest first: those without any answer, and those that
    /// a process has given up. The second kind is frequent, and must not displace a call that is still under way.
    abandoned: [VecDeque<(S::Key, OperationId)>; 2],
    max_lateness: Option<Span>,
    /// The operations whose clients have made their next request, but whose answers are still awaited. Oldest first.
    overdue: VecDeque<OverdueOperation>,
}

impl<S: Sequential> Linearizability<S> {
    /// Judges `property` by histories of the object that `spec` describes, within `budget`.
    #[must_use]
    pub const fn new(property: &'static Property, spec: S, budget: CheckerBudget) -> Self {
        let checker = Checker::new(spec, budget);
        Self {
            counts: PropertyCounts::new(property),
            checker,
            latest: LiteMap::new_vec(),
            max_abandoned: None,
            abandoned: [VecDeque::new(), VecDeque::new()],
            max_lateness: None,
            overdue: VecDeque::new(),
        }
    }

    /// Remembers only the last `count` operations that were never answered, and as many with the answer
    /// [`CallOutcome::Unknown`], for all keys together. Once one is dropped, a wrong result on its key makes the
    /// property unknown and not violated. So use this beside a check that drops nothing, such as
    /// [`StrictLinearizability`](super::StrictLinearizability).
    #[must_use]
    pub fn remembering(self, count: usize) -> Self {
        Self { max_abandoned: Some(count), ..self }
    }

    /// Also judges an answer that arrives up to `max_lateness` after the next request of its client, if the call has no
    /// request number. The checker may wait for such an answer, and then reports a violation that much later.
    #[must_use]
    pub fn judging_late_answers(self, max_lateness: Span) -> Self {
        Self { max_lateness: Some(max_lateness), ..self }
    }

    /// Ends an operation whose client has made its next request. If it has no result, it may still take effect.
    fn abandon(
        &mut self,
        now: TrueTime,
        previous: &LatestOperation<S::Op, S::Output>,
    ) -> Judgement<S> {
        while let Some(expired) = self.overdue.pop_front_if(|it| it.awaited_until < now) {
            self.checker.abandoned(expired.operation_id)?;
        }
        let Some(operation_id) = previous.operation_id else { return Ok(()) };
        if let Some(max_lateness) = self.max_lateness
            && previous.request.is_none()
            && !previous.was_given_up
        {
            let awaited_until = now.after(max_lateness);
            self.overdue.push_back(OverdueOperation {
                call: previous.first_call,
                operation_id,
                awaited_until,
            });
            return Ok(());
        }
        if let Some(max_count) = self.max_abandoned
            && !self.checker.spec().only_reads(&previous.op)
        {
            let abandoned = &mut self.abandoned[usize::from(previous.was_given_up)];
            abandoned.push_back((self.checker.spec().key(&previous.op), operation_id));
            if abandoned.len() > max_count
                && let Some((key, oldest)) = abandoned.pop_front()
            {
                self.checker.drop_abandoned(&key, oldest);
            }
        }
        self.checker.abandoned(operation_id)
    }

    /// Processes a call of a client. It is either another attempt of the client's latest operation, or the beginning of
    /// a new one. If the previous operation was not answered before a new one begins, it may still take effect.
    fn on_call(
        &mut self,
        now: TrueTime,
        client: Client,
        id: CallId,
        RequestedOperation { op, request, repeats }: RequestedOperation<S::Op>,
    ) -> Option<Failure> {
        let is_same_request = |latest: &&mut LatestOperation<_, _>| {
            request.is_some() && latest.request == request && latest.op == op
        };
        if let Some(latest) = self.latest.get_mut(&client).filter(is_same_request) {
            if latest.operation_id.is_none() && latest.answer.is_none() {
                latest.operation_id = Some(self.checker.invoked(now.0, client.0, op));
            }
            latest.add_attempt(id);
            return self.record_judgement(Ok(()));
        }
        let operation_id = Some(self.checker.invoked(now.0, client.0, op.clone()));
        // Reuse the memory of the previous operation's attempts.
        let previous = self.latest.get_mut(&client);
        let mut attempts =
            previous.map_or_else(Vec::new, |previous| std::mem::take(&mut previous.attempts));
        attempts.clear();
        attempts.push(id);
        let next = LatestOperation {
            op,
            request,
            repeats,
            first_call: id,
            attempts,
            has_more_attempts: false,
            was_given_up: false,
            operation_id,
            answer: None,
        };
        let previous = self.latest.insert(client, next);
        let judged = previous.map_or(Ok(()), |previous| self.abandon(now, &previous));
        self.record_judgement(judged)
    }

    /// Processes an answer that reached its client. A check that knows the outcome of a reply itself calls this in place of
    /// [`Check::observe`].
    pub fn on_answer(
        &mut self,
        now: TrueTime,
        client: Client,
        id: CallId,
        outcome: CallOutcome<S::Output>,
    ) -> Option<Failure> {
        let Some(latest) = self.latest.get_mut(&client).filter(|latest| latest.first_call <= id)
        else {
            return self.on_late_answer(now, id, outcome);
        };
        let judged = match outcome {
            CallOutcome::Gave(output) => {
                self.counts.exercised(now);
                if let Some(operation_id) = latest.operation_id.take() {
                    latest.answer = Some(output.clone());
                    self.checker.returned(now.0, operation_id, output)
                } else if let Some(description) = latest.contradiction(client, &output) {
                    return Some(self.counts.violation(description));
                } else {
                    Ok(())
                }
            }
            CallOutcome::Nothing => {
                let failed = latest.remove_attempt(id);
                failed.map_or(Ok(()), |operation_id| self.checker.failed(operation_id))
            }
            // An answer to another attempt may still give the result.
            CallOutcome::Unknown => {
                latest.was_given_up = true;
                return None;
            }
        };
        self.record_judgement(judged)
    }

    fn on_late_answer(
        &mut self,
        now: TrueTime,
        id: CallId,
        outcome: CallOutcome<S::Output>,
    ) -> Option<Failure> {
        let index = self.overdue.iter().position(|overdue| overdue.call == id)?;
        let operation_id = self.overdue.remove(index)?.operation_id;
        let judged = match outcome {
            CallOutcome::Gave(output) => {
                self.counts.exercised(now);
                self.checker.returned(now.0, operation_id, output)
            }
            CallOutcome::Nothing => self.checker.failed(operation_id),
            CallOutcome::Unknown => self.checker.abandoned(operation_id),
        };
        self.record_judgement(judged)
    }

    /// Judges the remaining operations at the end of the run.
    fn end_history(&mut self) -> Option<Failure> {
        let judged = self.checker.finish();
        self.record_judgement(judged)
    }

    fn record_judgement(&mut self, judged: Judgement<S>) -> Option<Failure> {
        let kinds = [EventKind::Asked, EventKind::Answered];
        count_judgement(&mut self.counts, &self.checker, judged, kinds)
    }
}

const BEFORE_EXPECTED: &str = ", so ";
const AFTER_EXPECTED: &str = " was expected";

/// Returns the part of a violation's description that says what has happened, without the results that were expected.
#[must_use]
pub fn without_expected_results(description: &str) -> &str {
    let start = description.strip_suffix(AFTER_EXPECTED);
    start.and_then(|start| start.rsplit_once(BEFORE_EXPECTED)).map_or(description, |(what, _)| what)
}

/// Updates the counts after a judgement, and converts a violation into a failure. The clients' calls and answers are its
/// evidence. `kinds` are those of the events with which an operation begins and ends.
pub(super) fn count_judgement<S: Sequential>(
    counts: &mut PropertyCounts,
    checker: &Checker<S>,
    judged: Judgement<S>,
    kinds: [EventKind; 2],
) -> Option<Failure> {
    counts.undecided = checker.overload();
    Some(failure_of(counts, *judged.err()?, checker.spec(), kinds))
}

fn failure_of<S: Sequential>(
    counts: &mut PropertyCounts,
    violation: HistoryViolation<S>,
    spec: &S,
    kinds: [EventKind; 2],
) -> Failure {
    let states: Vec<_> = violation.states.iter().map(|state| format!("{state:?}")).collect();
    // An object without keys has the key `()`.
    let holder = if size_of::<S::Key>() == 0 { "the state was" } else { "the key held" };
    let mut description = format!("{violation}; before it, {holder} {}", states.join(" or "));
    let mut results = Vec::new();
    for state in &violation.states {
        let result = spec.apply(state, &violation.operation.op).1;
        if !results.contains(&result) {
            results.push(result);
        }
    }
    // A violation can also come from the operations that this one forces.
    if violation.operation.returned.as_ref().is_some_and(|(_, actual)| !results.contains(actual))
        && !results.is_empty()
    {
        let results = Vec::from_iter(results.iter().map(|result| format!("{result:?}")));
        description += &format!("{BEFORE_EXPECTED}{}{AFTER_EXPECTED}", results.join(" or "));
    } else {
        description += ", but other results need this operation to have had another effect";
    }
    let HistoryViolation { operation, before, concurrent, .. } = violation;
    let operations = before.into_iter().chain(concurrent).chain([operation]);
    let mut events: Vec<_> =
        operations.flat_map(|operation| client_evidence(operation, kinds)).collect();
    events.sort_by_key(|(event, _)| event.at);
    let failure = counts.violation(description);
    events.into_iter().fold(failure, |failure, (event, what)| failure.because_of(event, what))
}

impl<O: Debug, R: PartialEq + Debug> LatestOperation<O, R> {
    fn add_attempt(&mut self, id: CallId) {
        if self.attempts.len() < MAX_TRACKED_ATTEMPTS {
            self.attempts.push(id);
        } else {
            self.has_more_attempts = true;
        }
    }

    /// Removes an attempt that had no effect. Returns the operation's id if no other attempt can have had an effect.
    fn remove_attempt(&mut self, id: CallId) -> Option<OperationId> {
        self.attempts.retain(|attempt| *attempt != id);
        if self.attempts.is_empty() && !self.has_more_attempts {
            self.operation_id.take()
        } else {
            None
        }
    }

    /// Returns a description of the error if the client cannot get this answer to an operation that was already
    /// answered or refused.
    fn contradiction(&self, client: Client, output: &R) -> Option<String> {
        let client = client.0;
        let op = &self.op;
        match &self.answer {
            None => {
                Some(format!("client {client} is answered {output:?} to {op:?}, which was refused"))
            }
            Some(first) if self.repeats && first != output => {
                Some(format!("client {client} is answered {output:?} to {op:?}, after {first:?}"))
            }
            Some(_) => None,
        }
    }
}

/// Returns the events of an operation as its client saw them.
fn client_evidence<S: Sequential>(
    operation: ObservedOperation<S>,
    [begins, ends]: [EventKind; 2],
) -> Vec<(EventName, String)> {
    let ObservedOperation { by, op, invoked_at_ns, returned } = operation;
    let event = |kind, at_ns| EventName::of_client(kind, Client(by), TrueTime(at_ns));
    let call = event(begins, invoked_at_ns);
    let requested = format!("client {by} requests {op:?}");
    match returned {
        None => vec![(call, format!("{requested}, without a result"))],
        Some((at_ns, output)) => vec![
            (call, requested),
            (event(ends, at_ns), format!("client {by} receives {output:?} for {op:?}")),
        ],
    }
}

impl<S: CopyableObject> StableHash for Linearizability<S> {
    fn fold(&self, into: &mut FingerprintHasher) {
        // A search is too short to drop an operation.
        let Self {
            counts,
            checker,
            latest,
            max_abandoned: _,
            abandoned: _,
            max_lateness: _,
            overdue,
        } = self;
        counts.fold(into);
        checker.fold(into);
        latest.as_slice().fold(into);
        for operation in overdue {
            operation.call.fold(into);
        }
    }
}

impl<M: Machine, S: CopyableObject + OperationDecoder<M>> Check<M> for Linearizability<S> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Asked, EventKind::Answered])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let failure = match event {
            // Otherwise each retry of a client that is cut off would stay open, and soon spend the budget.
            Event::Asked { .. } if view.is_lost_call() => None,
            Event::Asked { client, id, call, .. } => S::asked(call)
                .and_then(|requested| self.on_call(view.now(), *client, *id, requested)),
            Event::Answered { client, id, reply } => S::answered(reply)
                .and_then(|outcome| self.on_answer(view.now(), *client, *id, outcome)),
            _ => None,
        };
        report.fail_on(failure);
    }

    fn finish(&mut self, _: View<'_, M>, report: &mut Report) {
        report.fail_on(self.end_history());
    }

    fn judge_so_far(&mut self, _: View<'_, M>, report: &mut Report) {
        report.fail_on(self.end_history());
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        see(&self.counts);
    }
}
