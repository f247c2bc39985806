//! A8 and A9: the answers that clients get, and their order.
//!
//! **A8** is judged when a node answers. If the request took effect, its outcome is looked up in the sessions of the
//! reference replay, which also hold the outcomes of retried requests. A read of the leader's state is compared with
//! the reference's state after the slot that the answer names.
//!
//! **A9** is judged by the order of the log. Every answer names the slot that it reflects, and by A8 it is correct for
//! that slot. A command, or a read through the log, takes effect in its own slot. A read of the leader's state takes
//! effect between the slot that it names and the next one. The log therefore orders all answered requests such that
//! every answer is correct.
//!
//! This order must also agree with real time: a request comes after every request that was answered before it was
//! first made. That is true exactly if its slot is above every slot that any client had been answered from by then.
//! For a read of the leader's state, the same slot is enough. A retry repeats a request, so the time of the first call
//! counts. Only a read of the leader's state starts anew with each call, so the time of that call counts.
//!
//! A run without a violation is therefore linearizable, if every chosen request was made by a client. This module does
//! not check that condition. A violation contradicts the order of the *log*. Another order may explain the same
//! answers, for example if a stale read missed no change. No sound leader gives such an answer, so it is still
//! reported.
//!
//! The last 1,024 calls of each client are kept. An answer to an older call is not judged. Clients may also make calls
//! to other services: this module relies only on the order of the calls' numbers.

use crate::checks::history::ledger::Ledger;
use crate::checks::history::reference::ReferenceReplay;
use crate::properties::{A8, A9};
use interregnum_core::consensus::{App, Applied, ClientId, LogEntry, LogSlot, RequestId};
use interregnum_core::paxos::{Call, Reply};
use interregnum_sim::check::Evidence;
use interregnum_sim::prelude::*;
use std::collections::VecDeque;

/// The number of calls kept for each client.
pub const MAX_CALLS_PER_CLIENT: usize = 1024;
/// The number of clients whose answers are judged.
const MAX_CLIENTS: usize = 1 << 16;

/// A call that may still be answered.
#[derive(Clone, Debug, StableHash)]
pub struct ClientCall<A: App> {
    /// The number of the call among those of its client.
    number: u32,
    client: ClientId,
    request: RequestId,
    /// The query of a read; `None` for a command.
    query: Option<A::Query>,
    /// The time of the call.
    pub called_at: TrueTime,
    /// The highest slot that any client had been answered from when this call was made.
    answered_upto: LogSlot,
    /// The same for the first call of the request.
    answered_upto_at_first_call: LogSlot,
}

/// The result of comparing an answer with the reference replay.
enum AnswerCheck {
    Correct,
    /// The replay no longer keeps the outcome or state that the answer must equal.
    NotKept,
    /// The answer differs from the replay, as described.
    Wrong(String),
}

/// The outcome of a request in the reference replay.
enum RequestOutcome<O> {
    /// The request took effect in this slot, with this output.
    Output(LogSlot, O),
    /// The request took effect, but its output is no longer kept.
    TooOld,
    /// The request never took effect.
    Never,
}

/// Judges answers.
#[derive(Clone, Debug, StableHash)]
pub struct AnswerJudge<A: App> {
    pub(crate) reply_counts: PropertyCounts,
    pub(crate) order_counts: PropertyCounts,
    #[stable_hash(skip)]
    pub(crate) commands_answered: u64,
    #[stable_hash(skip)]
    pub(crate) reads_by_lease: u64,
    #[stable_hash(skip)]
    pub(crate) reads_by_log: u64,
    /// The last calls of each client, oldest first.
    calls: Vec<VecDeque<ClientCall<A>>>,
    /// The highest slot that any client was answered from.
    answered_upto: LogSlot,
    /// The client that got that answer, and the time.
    answered_by: Option<(Client, TrueTime)>,
}

impl<A: App> Default for AnswerJudge<A> {
    fn default() -> Self {
        Self {
            reply_counts: PropertyCounts::new(&A8),
            order_counts: PropertyCounts::new(&A9),
            commands_answered: 0,
            reads_by_lease: 0,
            reads_by_log: 0,
            calls: Vec::new(),
            answered_upto: LogSlot::ZERO,
            answered_by: None,
        }
    }
}

impl<A: App> AnswerJudge<A> {
    pub(crate) fn without_counts(&self) -> Self {
        let Self { answered_upto, answered_by, .. } = *self;
        Self { calls: self.calls.clone(), answered_upto, answered_by, ..Self::default() }
    }

    /// Records a call of a client.
    pub fn on_called(&mut self, now: TrueTime, caller: Client, id: CallId, call: &Call<A>) {
        let (client, request, query) = match call {
            Call::Submit { client, request, .. } => (*client, *request, None),
            Call::Read { client, request, query, .. } => (*client, *request, Some(query.clone())),
        };
        let index = caller.0 as usize;
        if index >= MAX_CLIENTS {
            return;
        }
        while self.calls.len() <= index {
            self.calls.push(VecDeque::new());
        }
        let calls = &mut self.calls[index];
        if calls.len() >= MAX_CALLS_PER_CLIENT {
            calls.pop_front();
        }
        let answered_upto = self.answered_upto;
        let is_same_request =
            |previous: &&ClientCall<A>| previous.client == client && previous.request == request;
        let answered_upto_at_first_call = calls
            .back()
            .filter(is_same_request)
            .map_or(answered_upto, |previous| previous.answered_upto_at_first_call);
        let (_, number) = client_and_number(id);
        calls.push_back(ClientCall {
            number,
            client,
            request,
            query,
            called_at: now,
            answered_upto,
            answered_upto_at_first_call,
        });
    }

    /// Returns the call, if it is still kept.
    pub fn find(&self, id: CallId) -> Option<&ClientCall<A>> {
        let (client, number) = client_and_number(id);
        // Searches from the latest call on, because nearly every answer is for that one.
        let latest = self.calls.get(client)?.iter().rev();
        latest.into_iter().find(|call| call.number <= number).filter(|call| call.number == number)
    }

    /// Returns true if the client has made a later request than `call`. This looks only at the client's own calls,
    /// not at the sessions of the reference.
    fn has_later_request(&self, id: CallId, call: &ClientCall<A>) -> bool {
        let calls = self.calls.get(client_and_number(id).0);
        let latest = calls.and_then(|calls| calls.iter().rev().find(|c| c.client == call.client));
        latest.is_some_and(|latest| latest.request > call.request)
    }

    /// Judges the answer that a node sends (A8). Another check judges whether the slots that it names are chosen.
    pub(crate) fn on_replied(
        &mut self,
        now: TrueTime,
        node: NodeId,
        id: CallId,
        reply: &Reply<A>,
        ledger: &Ledger<A>,
        reference: &mut ReferenceReplay<A>,
    ) -> Option<Failure> {
        let Some(call) = self.find(id) else {
            self.reply_counts.checked();
            return None;
        };
        let check = match reply {
            Reply::Applied { slot, output } if call.query.is_none() => {
                compare_outcome(call, *slot, output, ledger, reference)
            }
            Reply::Read { as_of, output } => match &call.query {
                None => wrong_answer("this answers a read, but the call is a command"),
                Some(_) if has_own_slot(call, *as_of, ledger, reference) == Some(true) => {
                    compare_outcome(call, *as_of, output, ledger, reference)
                }
                Some(query) => compare_state(query, *as_of, output, ledger, reference),
            },
            Reply::Applied { .. } => wrong_answer("this answers a command, but the call is a read"),
            // The service forgets the outcome of a request once a later one of its client has taken effect.
            Reply::Forgotten if !self.has_later_request(id, call) => {
                wrong_answer("the client has made no later request")
            }
            Reply::Forgotten => match reference.latest_replica().outcome(call.client, call.request)
            {
                Some(Applied::Forgotten) => AnswerCheck::Correct,
                _ => wrong_answer("no later request of the client has taken effect"),
            },
            Reply::NotLeader { .. } | Reply::Overloaded | Reply::Unknown { .. } => return None,
        };
        match check {
            AnswerCheck::Correct => self.reply_counts.exercised(now),
            AnswerCheck::NotKept => self.reply_counts.checked(),
            AnswerCheck::Wrong(difference) => {
                let client = call.client;
                let request = call.request;
                self.reply_counts.exercised(now);
                let summary =
                    format!("{node}'s answer to {request:?} of {client:?} differs from the replay");
                let fact = format!("answers {reply:?} to {id}: {difference}");
                return Some(self.reply_counts.violation(summary).because(now, node, fact));
            }
        }
        None
    }

    /// Judges the order of an answer that reaches its client (A9).
    pub(crate) fn on_answered(
        &mut self,
        now: TrueTime,
        caller: Client,
        id: CallId,
        reply: &Reply<A>,
        ledger: &Ledger<A>,
        reference: &ReferenceReplay<A>,
    ) -> Option<Failure> {
        let call = self.find(id)?;
        // A request has a slot of its own, unless a leader answers a read from its own state.
        let (slot, is_own_slot) = match reply {
            Reply::Applied { slot, .. } => (*slot, Some(true)),
            Reply::Read { as_of, .. } => (*as_of, has_own_slot(call, *as_of, ledger, reference)),
            _ => return None,
        };
        // If it is no longer known how a read was answered, the weaker of both limits applies.
        let lowest_allowed = match is_own_slot {
            Some(true) => call.answered_upto_at_first_call.next(),
            Some(false) => call.answered_upto,
            None => call.answered_upto_at_first_call,
        };
        let request = call.request;
        let any_slot_is_allowed = lowest_allowed <= LogSlot::FIRST;
        match (reply, is_own_slot) {
            (Reply::Applied { .. }, _) => self.commands_answered += 1,
            (_, Some(false)) => self.reads_by_lease += 1,
            _ => self.reads_by_log += 1,
        }
        self.order_counts.exercised_if(!any_slot_is_allowed, now);
        if slot >= lowest_allowed {
            if slot > self.answered_upto {
                self.answered_upto = slot;
                self.answered_by = Some((caller, now));
            }
            return None;
        }
        self.order_counts.violated += 1;
        let summary = format!(
            "client {} is answered from {slot}, but a client had seen {} before the request",
            caller.0,
            if is_own_slot == Some(true) { lowest_allowed.previous() } else { lowest_allowed }
        );
        Some(self.order_failure(summary, now, caller, request, reply))
    }

    fn order_failure(
        &self,
        summary: String,
        now: TrueTime,
        caller: Client,
        request: RequestId,
        reply: &Reply<A>,
    ) -> Failure {
        let mut failure = Failure::new(&A9, summary);
        let mut add_evidence = |at: TrueTime, what: String| {
            failure.evidence.push(Evidence { at_ns: at.0, node: None, what });
        };
        if let Some((client, at)) = self.answered_by {
            add_evidence(
                at,
                format!("client {} was answered from {}", client.0, self.answered_upto),
            );
        }
        add_evidence(now, format!("client {} is answered {reply:?} to {request:?}", caller.0));
        failure
    }
}

fn wrong_answer(difference: &str) -> AnswerCheck {
    AnswerCheck::Wrong(difference.to_owned())
}

const fn client_and_number(id: CallId) -> (usize, u32) {
    #[expect(clippy::cast_possible_truncation, reason = "each half is 32 bits by construction")]
    ((id.0 >> 32) as usize, id.0 as u32)
}

/// Compares an answer with the request's own outcome.
fn compare_outcome<A: App>(
    call: &ClientCall<A>,
    slot: LogSlot,
    output: &A::Output,
    ledger: &Ledger<A>,
    reference: &ReferenceReplay<A>,
) -> AnswerCheck {
    match request_outcome(call, slot, ledger, reference) {
        RequestOutcome::TooOld => AnswerCheck::NotKept,
        RequestOutcome::Output(in_slot, expected) if in_slot == slot && expected == *output => {
            AnswerCheck::Correct
        }
        RequestOutcome::Output(in_slot, expected) => {
            AnswerCheck::Wrong(format!("in the replay, {in_slot} gave {expected:?}"))
        }
        RequestOutcome::Never => wrong_answer("in the replay, the request has not taken effect"),
    }
}

/// Returns the outcome of a request that is said to have taken effect in `slot`.
fn request_outcome<A: App>(
    call: &ClientCall<A>,
    slot: LogSlot,
    ledger: &Ledger<A>,
    reference: &ReferenceReplay<A>,
) -> RequestOutcome<A::Output> {
    match reference.latest_replica().outcome(call.client, call.request) {
        None | Some(Applied::Nothing) => RequestOutcome::Never,
        Some(Applied::Outcome { slot, output }) => RequestOutcome::Output(slot, output),
        Some(Applied::Forgotten) if slot < ledger.first_slot() => RequestOutcome::TooOld,
        // The client's session only keeps the outcome of its latest request. The ledger keeps one for each slot.
        Some(Applied::Forgotten) => {
            if slot_has_request(call, slot, ledger) != Some(true) {
                return RequestOutcome::Never;
            }
            match ledger.evidence(slot).and_then(|evidence| evidence.outcome.clone()) {
                Some(Applied::Outcome { slot, output }) => RequestOutcome::Output(slot, output),
                _ => RequestOutcome::Never,
            }
        }
    }
}

/// Returns true if the entry chosen in `slot` is this request, and `None` if the slot is no longer kept.
fn slot_has_request<A: App>(
    call: &ClientCall<A>,
    slot: LogSlot,
    ledger: &Ledger<A>,
) -> Option<bool> {
    if slot < ledger.first_slot() {
        return None;
    }
    let entry =
        ledger.evidence(slot).and_then(|evidence| evidence.chosen()).map(|chosen| &chosen.entry);
    Some(matches!(entry, Some(LogEntry::Request { client, request, .. })
        if (*client, *request) == (call.client, call.request)))
}

/// Returns true if a read was answered from a slot of its own, and `None` if that is no longer known.
///
/// A late duplicate of a request has no effect if its client has made a later one since. The slot of such a duplicate
/// is not the read's own: the state after it may be read like any other.
fn has_own_slot<A: App>(
    call: &ClientCall<A>,
    as_of: LogSlot,
    ledger: &Ledger<A>,
    reference: &ReferenceReplay<A>,
) -> Option<bool> {
    match reference.latest_replica().outcome(call.client, call.request) {
        Some(Applied::Outcome { slot, .. }) => Some(slot == as_of),
        Some(Applied::Forgotten) => {
            // A duplicate that arrived after a later request of its client had no output. An answer from its slot can
            // only come from the leader's own state.
            let outcome = ledger.evidence(as_of).and_then(|evidence| evidence.outcome.as_ref());
            let had_output =
                matches!(outcome, Some(Applied::Outcome { slot, .. }) if *slot == as_of);
            slot_has_request(call, as_of, ledger).map(|is_request| is_request && had_output)
        }
        None | Some(Applied::Nothing) => Some(false),
    }
}

/// Compares a read's answer with the reference's state after slot `as_of`.
fn compare_state<A: App>(
    query: &A::Query,
    as_of: LogSlot,
    output: &A::Output,
    ledger: &Ledger<A>,
    reference: &mut ReferenceReplay<A>,
) -> AnswerCheck {
    let Some(replica) = reference.state_after(ledger, as_of) else { return AnswerCheck::NotKept };
    let expected = replica.app.query(query);
    if expected == *output {
        AnswerCheck::Correct
    } else {
        AnswerCheck::Wrong(format!("the state after {as_of} gives {expected:?}"))
    }
}
