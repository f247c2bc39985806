//! Checks SI5: users get true answers.
//!
//! The evidence is what the client processes have heard: elections from their service, and results from stores.

use crate::leadership::process::{Process, is_library};
use crate::leadership::properties::SI5;
use interregnum_core::leadership::{Call, Epoch, Message, Notice, Reply, RoleId};
use interregnum_core::{CallId, Deadline, Layers, ProcessId};
use interregnum_sim::check::{CheckRule, Failure, Judge, Property, RecentCalls, View};
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use litemap::LiteMap;
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub(crate) struct ReplyCheck {
    /// The open requests to lead: the client process and the role.
    open_calls: RecentCalls<(ProcessId, RoleId)>,
    /// The last epoch in which each client heard that it leads, and the deadline.
    heard_elections: LiteMap<(RoleId, ProcessId), (Epoch, Deadline)>,
    /// The last answer of a store to each client.
    store_answers: LiteMap<ProcessId, (CallId, bool)>,
    /// Processes that have resumed after a pause and have had no input since. Their replies may have been decided
    /// before the pause.
    resumed: BTreeSet<ProcessId>,
}

impl ReplyCheck {
    fn on_notice(&mut self, client: ProcessId, notice: &Notice, view: View<'_, Process>) {
        if let Notice::Elected { life, role, epoch, until } = *notice
            && view.start_count(client) == life.0
        {
            let heard = self.heard_elections.entry((role, client)).or_insert((epoch, until));
            *heard = (epoch, until).max(*heard);
        }
    }

    /// Judges a reply. Returns a description of the error if the reply is false. A process that has just resumed is not
    /// judged: its reply was true when it was decided.
    fn judge_reply(
        &mut self,
        client: ProcessId,
        id: CallId,
        reply: Reply,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) -> Option<String> {
        let open_call = self.open_calls.remove(id);
        if self.resumed.contains(&client) {
            return None;
        }
        match reply {
            Reply::Elected { epoch } => {
                let (_, role) = open_call?;
                judge.exercised(&SI5);
                let heard = self
                    .heard_elections
                    .get(&(role, client))
                    .filter(|(led_epoch, _)| *led_epoch == epoch);
                let clock = view.local_time(client.node);
                heard.is_none_or(|(_, until)| until.is_passed(clock)).then(|| {
                    format!("{client} says that it leads {role} in {epoch}, but it does not")
                })
            }
            Reply::Acted { accepted, .. } => {
                judge.exercised(&SI5);
                (self.store_answers.get(&client) != Some(&(id, accepted))).then(|| {
                    let result = if accepted { "done" } else { "refused" };
                    format!("{client} says that an act was {result}, but no store has said so")
                })
            }
            Reply::NotLeader | Reply::Left | Reply::PassedOn | Reply::News(_) => None,
        }
    }
}

impl CheckRule<Process> for ReplyCheck {
    const PROPERTIES: &[Property] = &[SI5];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Called,
        EventKind::Noticed,
        EventKind::Notified,
        EventKind::Delivered,
        EventKind::Replied,
        EventKind::Resumed,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::Called { process, id, call } => {
                self.resumed.remove(&process);
                if let Layers::Upper(Call::Want { role, .. } | Call::WantFor { role, .. }) = *call {
                    self.open_calls.insert(id, (process, role));
                }
            }
            Event::Noticed { to, notice: Layers::Upper(notice), .. } => {
                self.resumed.remove(&to);
                self.on_notice(to, notice, view);
            }
            Event::Notified { from, notice: Layers::Upper(notice), .. }
                if is_library(from, view) =>
            {
                self.on_notice(from, notice, view);
            }
            Event::Delivered {
                to,
                message: Layers::Upper(Message::Acted { call, accepted, .. }),
                ..
            } => {
                self.resumed.remove(&to);
                self.store_answers.insert(to, (*call, *accepted));
            }
            Event::Replied { process, id, reply: &Layers::Upper(reply) } => {
                if let Some(summary) = self.judge_reply(process, id, reply, view, judge) {
                    let failure = Failure::new(&SI5, summary);
                    let why = "the client process answers its user";
                    judge.fail(failure.because(view.now(), process.node, why));
                }
            }
            Event::Resumed { process } => drop(self.resumed.insert(process)),
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.open_calls.retain(|(client, _)| *client != process);
                self.heard_elections.retain(|(_, client), _| *client != process);
                self.store_answers.remove(&process);
                self.resumed.remove(&process);
            }
            _ => {}
        }
    }
}
