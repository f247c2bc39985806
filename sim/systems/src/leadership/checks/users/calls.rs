//! Checks SI9: a client process answers every call, even if another call of the same kind is answered.
//!
//! Users repeat calls that get no answer, and watchers do, too. So a lost answer would otherwise go unnoticed.

use crate::leadership::checks::forgetting::KEPT_CALLS;
use crate::leadership::process::Process;
use crate::leadership::properties::SI9;
use interregnum_core::leadership::{Call, LastKnownChange, Message, RoleId, STORE};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// The number of calls that are kept for each client process while a store handles their actions. Messages to and from
/// stores may be lost, so some of these calls are never answered.
const KEPT_ACTIONS: usize = 64;

#[derive(Clone, Debug, Default)]
pub(crate) struct CallCheck {
    processes: LiteMap<ProcessId, OpenCalls>,
}

/// The calls that a client process has received in its present life and has not answered.
#[derive(Clone, Debug, Default)]
struct OpenCalls {
    /// The calls that wait for an event.
    waiting: Vec<(CallId, AwaitedEvent)>,
    /// The latest calls for which the process has asked a store, oldest first.
    acting: Vec<CallId>,
    /// The calls that the process must answer before its next input.
    due: Vec<CallId>,
}

/// The event that a call waits for. All calls that wait for the same event are answered together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AwaitedEvent {
    /// The client leads the role, or gives it up.
    Election(RoleId),
    /// The leader of the role has changed since this change.
    NextChange(RoleId, LastKnownChange),
}

impl OpenCalls {
    /// Makes all calls due that wait for this event.
    fn expect_answers(&mut self, event: AwaitedEvent) {
        let due = self.waiting.extract_if(.., |(_, awaited)| *awaited == event);
        self.due.extend(due.map(|(call, _)| call));
    }

    fn on_call(&mut self, id: CallId, call: Call) {
        if self.waiting.len() >= KEPT_CALLS {
            self.waiting.drain(..KEPT_CALLS / 2);
        }
        match call {
            Call::Want { role, .. } | Call::WantFor { role, .. } => {
                self.waiting.push((id, AwaitedEvent::Election(role)));
            }
            Call::Watch { role, after } => {
                self.waiting.push((id, AwaitedEvent::NextChange(role, after)));
            }
            Call::Leave { role } => {
                self.expect_answers(AwaitedEvent::Election(role));
                self.due.push(id);
            }
            Call::Act { .. } | Call::HandOver { .. } => self.due.push(id),
        }
    }

    fn on_reply(&mut self, id: CallId) {
        self.due.retain(|call| *call != id);
        self.acting.retain(|call| *call != id);
        if let Some(index) = self.waiting.iter().position(|(call, _)| *call == id) {
            let (_, event) = self.waiting.remove(index);
            self.expect_answers(event);
        }
    }

    /// Handles an action for a user. The client leads the role now, so all calls that wait for this are due.
    fn on_act(&mut self, id: CallId, role: RoleId) {
        self.due.retain(|call| *call != id);
        self.acting.push(id);
        if self.acting.len() > KEPT_ACTIONS {
            self.acting.remove(0);
        }
        self.expect_answers(AwaitedEvent::Election(role));
    }

    /// Handles the answer of a store. A duplicate has no effect.
    fn on_store_answer(&mut self, id: CallId) {
        if self.acting.contains(&id) {
            self.acting.retain(|call| *call != id);
            self.due.push(id);
        }
    }
}

impl CallCheck {
    /// Handles an input of a client process. All answers that were due before it must have been given.
    fn on_input(&mut self, process: ProcessId, judge: &mut Judge) -> &mut OpenCalls {
        let calls = self.processes.entry(process).or_default();
        if !calls.due.is_empty() {
            let count = calls.due.len();
            calls.due.clear();
            let summary = format!("{process} does not answer {count} calls that are due");
            let why = "the process goes on to its next input";
            judge.fail(Failure::new(&SI9, summary).because(judge.now(), process.node, why));
        }
        calls
    }
}

impl CheckRule<Process> for CallCheck {
    const PROPERTIES: &[Property] = &[SI9];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Called,
        EventKind::Replied,
        EventKind::Sent,
        EventKind::Delivered,
        EventKind::Noticed,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::Called { process, id, call: &Layers::Upper(call) } => {
                self.on_input(process, judge).on_call(id, call);
            }
            Event::Noticed { to, .. } if to.part > STORE => {
                self.on_input(to, judge);
            }
            Event::Delivered {
                to, message: &Layers::Upper(Message::Acted { call, .. }), ..
            } => self.on_input(to, judge).on_store_answer(call),
            Event::Replied { process, id, .. } => {
                judge.exercised(&SI9);
                if let Some(calls) = self.processes.get_mut(&process) {
                    calls.on_reply(id);
                }
            }
            Event::Sent {
                from, message: &Layers::Upper(Message::Act { role, call, .. }), ..
            } => {
                if let Some(calls) = self.processes.get_mut(&from) {
                    calls.on_act(call, role);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.processes.remove(&process);
            }
            _ => {}
        }
    }
}
