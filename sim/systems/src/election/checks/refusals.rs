//! Checks F7 and V21: every client gets one reply, which says what happened to its act. The evidence is the messages
//! between the nodes and the resource.

use crate::election::process::Process;
use crate::election::properties::{F7, V21};
use interregnum_core::election::{Call, DecreeService, Fact, Message, Reply};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::VecDeque;

/// The act for a call. It can arrive twice, so it may be accepted and refused.
#[derive(Clone, Copy, Debug)]
struct SentAct {
    at: TrueTime,
    period: u64,
    is_accepted: bool,
    is_refused: bool,
    /// True if the network has lost the act or an answer to it.
    is_lost: bool,
}

/// A call to act without a reply.
#[derive(Clone, Copy, Debug)]
struct OpenCall {
    node: NodeId,
    at: TrueTime,
    act: Option<SentAct>,
}

/// The number of latest calls without a reply that are remembered. If an act or its answer is lost, its call may never
/// get a reply.
const REMEMBERED_CALLS: usize = 4_096;

const fn client_number(id: CallId) -> u64 {
    id.0 >> 32
}

#[derive(Debug)]
pub(crate) struct RefusalCheck {
    resource: ProcessId,
    /// The longest time from a call to its reply.
    reply_bound: Span,
    open_calls: LiteMap<CallId, OpenCall>,
    /// The ends of the bounds of calls with a reply. Such a call exercises V21 only if the run lasts that long.
    met_deadlines: VecDeque<TrueTime>,
    /// The highest forgotten call of each client, by the client's number. Replies to calls up to this one are not
    /// judged, unless the call is still open.
    forgotten_calls: LiteMap<u64, CallId>,
    /// The time until which each node leads, by its own report and clock.
    terms: LiteMap<NodeId, Deadline>,
    /// The healed nodes, and the time at which the faults ended. `None` if no node must serve.
    calm: Option<(NodeSet, TrueTime)>,
    /// True once enough calls were made after the faults.
    is_settled: bool,
}

impl RefusalCheck {
    pub(crate) const fn new(resource: ProcessId, reply_bound: Span) -> Self {
        Self {
            resource,
            reply_bound,
            open_calls: LiteMap::new(),
            met_deadlines: VecDeque::new(),
            forgotten_calls: LiteMap::new(),
            terms: LiteMap::new(),
            calm: None,
            is_settled: true,
        }
    }

    fn on_call(&mut self, node: NodeId, id: CallId, judge: &mut Judge) {
        let now = judge.now();
        self.open_calls.insert(id, OpenCall { node, at: now, act: None });
        if self.open_calls.len() > REMEMBERED_CALLS {
            self.forget_oldest_call(judge);
        }
        // By now, replies to calls from a time as long as the bound are due.
        if let Some((_, calm_since)) = self.calm
            && !self.is_settled
            && now > calm_since.after(self.reply_bound.times(3))
        {
            self.is_settled = true;
            self.judge_late_calls(judge);
        }
    }

    /// Forgets the oldest call without a reply. If its reply is late, the run fails.
    fn forget_oldest_call(&mut self, judge: &mut Judge) {
        let oldest = self.open_calls.iter().min_by_key(|(id, call)| (call.at, **id));
        let Some((id, call)) = oldest.map(|(id, call)| (*id, *call)) else { return };
        if self.is_late(call, judge.now()) {
            self.fail_late_call(call, judge);
        }
        self.open_calls.remove(&id);
        let highest = self.forgotten_calls.entry(client_number(id)).or_insert(id);
        *highest = id.max(*highest);
    }

    /// Returns true if a call that is not open may have been forgotten before its reply. The calls of one client have
    /// ascending identifiers.
    fn may_be_forgotten(&self, id: CallId) -> bool {
        self.forgotten_calls.get(&client_number(id)).is_some_and(|highest| id <= *highest)
    }

    /// Returns the act for a call without a reply.
    fn open_act(&mut self, id: CallId) -> Option<&mut SentAct> {
        self.open_calls.get_mut(&id)?.act.as_mut()
    }

    fn on_reply(
        &mut self,
        clock: LocalTime,
        node: NodeId,
        id: CallId,
        reply: Reply,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let call = self.open_calls.remove(&id);
        if call.is_none() && self.may_be_forgotten(id) {
            return;
        }
        judge.exercised(&F7);
        let Some(call) = call else {
            let failure = Failure::new(&F7, format!("{node} replies to a call a second time"));
            return judge.fail(failure.because(now, node, "sends another reply"));
        };
        if self.is_late(call, now) {
            self.fail_late_call(call, judge);
        } else if self.must_reply(call) {
            self.met_deadlines.push_back(call.at.after(self.reply_bound));
            self.count_met_deadlines(judge);
            judge.took(&V21, now.since(call.at));
        }
        let act = call.act;
        let (is_true, claim) = match reply {
            Reply::NotLeader { owner } => (
                act.is_none()
                    && owner != Some(node)
                    && self.terms.get(&node).is_none_or(|until| until.is_passed(clock)),
                "that it does not lead, and did not act".to_owned(),
            ),
            Reply::Fenced { period } => (
                act.is_some_and(|act| act.is_refused && act.period == period),
                format!("that the resource refused its act of period {period}"),
            ),
            Reply::Acted { period } => (
                // F4 judges a reply before the resource has accepted the act.
                act.is_none_or(|act| !act.is_accepted || act.period == period),
                format!("that it acted in period {period}"),
            ),
        };
        if is_true {
            return;
        }
        let mut failure =
            Failure::new(&F7, format!("{node} tells a client {claim}, which is wrong"));
        if let Some(SentAct { at, period, .. }) = act {
            let summary = format!("sends the client's act to the resource, in period {period}");
            failure = failure.because(at, node, summary);
        }
        judge.fail(failure.because(now, node, format!("tells the client {claim}")));
    }

    /// Counts the calls with a reply whose bound has passed. Without the reply, they would be late now.
    fn count_met_deadlines(&mut self, judge: &mut Judge) {
        while self.met_deadlines.pop_front_if(|deadline| *deadline < judge.now()).is_some() {
            judge.exercised(&V21);
        }
    }

    /// Returns true if a healed node must reply to this call, and no earlier write delays the reply.
    fn must_reply(&self, call: OpenCall) -> bool {
        self.calm.is_some_and(|(healed, calm_since)| {
            healed.contains(call.node)
                && call.at > calm_since.after(self.reply_bound)
                && !call.act.is_some_and(|act| act.is_lost)
        })
    }

    /// Returns true if a node should have replied to this call before `now`.
    fn is_late(&self, call: OpenCall, now: TrueTime) -> bool {
        self.must_reply(call) && now > call.at.after(self.reply_bound)
    }

    /// Fails the run if a node should have replied to a call by now.
    fn judge_late_calls(&mut self, judge: &mut Judge) {
        let late_call =
            self.open_calls.values().find(|call| self.is_late(**call, judge.now())).copied();
        if let Some(call) = late_call {
            self.fail_late_call(call, judge);
        }
    }

    /// Fails the run because a node has not replied to this call in time.
    fn fail_late_call(&mut self, call: OpenCall, judge: &mut Judge) {
        judge.exercised(&V21);
        let OpenCall { node, at, .. } = call;
        let took = judge.now().since(at);
        let bound = self.reply_bound;
        let summary =
            format!("a client waits for {took} for a reply of {node}; the bound is {bound}");
        judge.fail(Failure::new(&V21, summary).because(at, node, "receives the call"));
    }
}

impl<D: DecreeService> CheckRule<Process<D>> for RefusalCheck {
    const PROPERTIES: &[Property] = &[F7, V21];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Called, Sent, Dropped, Replied, Crashed, Halted, Fact, Calm])
    };

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(V21, self.reply_bound)]
    }

    fn observe(
        &mut self,
        event: &Event<'_, Process<D>>,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        match *event {
            Event::Called { process, id, call: Layers::Upper(Call::Act) } => {
                self.on_call(process.node, id, judge);
            }
            Event::Sent { message: &Layers::Upper(Message::Act { period, call }), .. } => {
                if let Some(open_call) = self.open_calls.get_mut(&call) {
                    open_call.act = Some(SentAct {
                        at: now,
                        period,
                        is_accepted: false,
                        is_refused: false,
                        is_lost: false,
                    });
                }
            }
            Event::Sent {
                from,
                message: &Layers::Upper(Message::Acted { call, accepted, .. }),
                ..
            } if from == self.resource => {
                if let Some(act) = self.open_act(call) {
                    act.is_accepted |= accepted;
                    act.is_refused |= !accepted;
                }
            }
            Event::Dropped {
                message: &Layers::Upper(Message::Act { call, .. } | Message::Acted { call, .. }),
                ..
            } => {
                if let Some(act) = self.open_act(call) {
                    act.is_lost = true;
                }
            }
            Event::Replied { process, id, reply: &Layers::Upper(reply) } => {
                let clock = view.local_time(process.node);
                self.on_reply(clock, process.node, id, reply, judge);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. }
                if process != self.resource =>
            {
                self.terms.remove(&process.node);
                self.open_calls.retain(|_, call| call.node != process.node);
            }
            Event::Fact { process, fact: &Layers::Upper(Fact::Leads { until, .. }) } => {
                self.terms.insert(process.node, until);
            }
            Event::Calm { healed } if !healed.is_empty() => {
                self.calm = Some((healed, now));
                self.is_settled = false;
            }
            _ => {}
        }
    }

    fn finish(&mut self, _: View<'_, Process<D>>, judge: &mut Judge) {
        self.count_met_deadlines(judge);
        self.judge_late_calls(judge);
    }

    fn settled(&self) -> bool {
        self.is_settled
    }
}
