//! The checks of replies: invariants, and linearizability.

use crate::condition::{Condition, Evaluation, evaluate};
use crate::state_checks::{shortened, with_memory};
use interregnum_core::{Machine, MachineData, NodeId, Span};
use interregnum_sim::check::EventName;
use interregnum_sim::check::RecentCalls;
use interregnum_sim::prelude::{
    CallOutcome, Check, CheckerBudget, Event, EventKind, EventKinds, Linearizability,
    OperationDecoder, Property, PropertyCounts, Report, RequestedOperation, Sequential, View,
};
use std::fmt::Debug;
use std::sync::Arc;

/// The longest time after the next call of a local client in which the reply to its previous call is still judged.
const MAX_LATENESS: Span = Span::secs(5);

pub(crate) type ReplyTest<M> = fn(&<M as Machine>::Reply) -> bool;
pub(crate) type Redirect<M> = fn(&<M as Machine>::Reply) -> Option<NodeId>;

/// The functions that find the replies without a result.
pub(crate) struct ReplyMeanings<M: Machine> {
    pub(crate) is_refusal: ReplyTest<M>,
    pub(crate) is_uncertain: ReplyTest<M>,
    pub(crate) redirect: Redirect<M>,
}

impl<M: Machine> ReplyMeanings<M> {
    /// Returns true if the reply promises that its call has no effect.
    pub(crate) fn refuses(&self, reply: &M::Reply) -> bool {
        (self.is_refusal)(reply) || (self.redirect)(reply).is_some()
    }
}

pub(crate) struct ReplyInvariant<M: Machine, T, F> {
    counts: PropertyCounts,
    memory: T,
    holds: Arc<F>,
    calls: RecentCalls<M::Call>,
}

impl<M: Machine, T, F> ReplyInvariant<M, T, F> {
    pub(crate) const fn new(property: &'static Property, memory: T, holds: Arc<F>) -> Self {
        Self { counts: PropertyCounts::new(property), memory, holds, calls: RecentCalls::new() }
    }
}

impl<M: Machine, T: Debug + Send, C: Condition, F> Check<M> for ReplyInvariant<M, T, F>
where
    F: Fn(&mut T, &M::Call, &M::Reply) -> C + Send + Sync,
{
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Asked, EventKind::Replied])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        match *event {
            Event::Asked { id, call, .. } => self.calls.insert(id, call.clone()),
            Event::Replied { process, id, reply } => {
                let Some(call) = self.calls.remove(id) else { return };
                let Evaluation { applies, violation } =
                    evaluate(|| (self.holds)(&mut self.memory, &call, reply));
                self.counts.exercised_if(applies, view.now());
                if let Some(reason) = violation {
                    let fact = format!("answers {} with {}", shortened(&call), shortened(reply));
                    let failure =
                        self.counts.violation(format!("for a reply of {process}, {reason}"));
                    report.fail(with_memory(
                        failure.because_of(EventName::of(event, view.now()), fact),
                        &self.memory,
                        view.now(),
                    ));
                }
                // A call may be answered again.
                self.calls.insert(id, call);
            }
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

/// A single copy of each key `K`, with the state `S`, the calls `C` and the replies `R`.
#[derive(Clone, Debug)]
pub(crate) struct Model<K, S, C, R> {
    pub(crate) key: fn(&C) -> K,
    pub(crate) initial: S,
    pub(crate) apply: fn(&mut S, &C) -> R,
    pub(crate) is_read: fn(&C) -> bool,
}

impl<K: MachineData + Ord, S: MachineData + Ord, C: MachineData + Eq, R: MachineData + Ord>
    Sequential for Model<K, S, C, R>
{
    type Key = K;
    type Op = C;
    type Output = R;
    type State = S;

    fn key(&self, call: &C) -> K {
        (self.key)(call)
    }

    fn initial(&self, _: &K) -> S {
        self.initial.clone()
    }

    fn apply(&self, state: &S, call: &C) -> (S, R) {
        let mut state = state.clone();
        let reply = (self.apply)(&mut state, call);
        (state, reply)
    }

    fn only_reads(&self, call: &C) -> bool {
        (self.is_read)(call)
    }
}

type ModelOf<M, K, S> = Model<K, S, <M as Machine>::Call, <M as Machine>::Reply>;

impl<M: Machine<Call: Eq, Reply: Ord>, K: MachineData + Ord, S: MachineData + Ord>
    OperationDecoder<M> for ModelOf<M, K, S>
{
    fn asked(call: &M::Call) -> Option<RequestedOperation<M::Call>> {
        Some(RequestedOperation { op: call.clone(), request: None, repeats: false })
    }

    fn answered(reply: &M::Reply) -> Option<CallOutcome<M::Reply>> {
        Some(CallOutcome::Gave(reply.clone()))
    }
}

/// Checks linearizability, where some replies are no results.
pub(crate) struct ModelCheck<
    M: Machine<Call: Eq, Reply: Ord>,
    K: MachineData + Ord,
    S: MachineData + Ord,
> {
    histories: Linearizability<ModelOf<M, K, S>>,
    meanings: ReplyMeanings<M>,
}

impl<M: Machine<Call: Eq, Reply: Ord>, K: MachineData + Ord, S: MachineData + Ord>
    ModelCheck<M, K, S>
{
    pub(crate) fn new(
        property: &'static Property,
        model: ModelOf<M, K, S>,
        meanings: ReplyMeanings<M>,
        has_local_clients: bool,
    ) -> Self {
        let mut histories = Linearizability::new(property, model, CheckerBudget::default());
        // Other clients repeat a request or give it up, and ignore the replies to earlier attempts.
        if has_local_clients {
            histories = histories.judging_late_answers(MAX_LATENESS);
        }
        Self { histories, meanings }
    }
}

impl<M: Machine<Call: Eq, Reply: Ord>, K: MachineData + Ord, S: MachineData + Ord> Check<M>
    for ModelCheck<M, K, S>
{
    fn interest(&self) -> EventKinds {
        Check::<M>::interest(&self.histories)
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let (client, id, outcome) = match *event {
            Event::Answered { client, id, reply } if self.meanings.refuses(reply) => {
                (client, id, CallOutcome::Nothing)
            }
            Event::Answered { client, id, reply } if (self.meanings.is_uncertain)(reply) => {
                (client, id, CallOutcome::Unknown)
            }
            _ => return self.histories.observe(event, view, report),
        };
        report.judge(|| self.histories.on_answer(view.now(), client, id, outcome));
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        self.histories.finish(view, report);
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.histories.judge_so_far(view, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Check::<M>::tallies(&self.histories)
    }
}
