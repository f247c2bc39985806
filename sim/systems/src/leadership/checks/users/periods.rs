//! Checks SI14: a client wants a role for as long as its users do, for one period or until they ask it to leave.
//!
//! The evidence is what users ask for, and when the client answers that it leads.

use crate::leadership::process::Process;
use crate::leadership::properties::SI14;
use interregnum_core::leadership::{Call, Message, Notice, RoleId, Status, Wish};
use interregnum_core::{CallId, Deadline, Layers, LocalTime, ProcessId, Span};
use interregnum_sim::check::{CheckRule, Failure, Judge, Property, RecentCalls, View};
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(crate) struct PeriodCheck {
    requests: BTreeMap<(ProcessId, RoleId), Requests>,
    /// The processes that have resumed after a pause and have not handled a call since. What they send may be
    /// older than the pause.
    resumed: BTreeSet<ProcessId>,
}

/// The requests of users that a client lead a role.
#[derive(Clone, Debug, Default)]
struct Requests {
    /// True if a user wants the client to lead until it is asked to leave.
    is_endless: bool,
    /// The calls that ask for one period and have no answer yet, with the length of that period.
    open_calls: RecentCalls<Span>,
    /// The end of the longest period that has begun, on the client's clock.
    end: Deadline,
}

impl Requests {
    /// Returns true if a user wants the client to lead until it is asked to leave, or still waits for its election.
    fn are_open(&self) -> bool {
        self.is_endless || self.open_calls.ids().next().is_some()
    }

    /// Returns true if all periods are over and no user has asked again.
    fn are_over(&self, now: LocalTime) -> bool {
        !self.are_open() && self.end.is_passed(now)
    }
}

impl PeriodCheck {
    fn on_call(&mut self, client: ProcessId, id: CallId, call: Call) {
        match call {
            Call::Want { role, .. } => {
                self.requests.entry((client, role)).or_default().is_endless = true;
            }
            Call::WantFor { role, period, .. } => {
                let requests = self.requests.entry((client, role)).or_default();
                requests.open_calls.insert(id, period);
            }
            Call::Leave { role } => drop(self.requests.remove(&(client, role))),
            _ => {}
        }
    }

    /// Handles an answer of a client. If it says that the client leads, the period that the user asked for begins.
    fn on_reply(&mut self, client: ProcessId, id: CallId, now: LocalTime) {
        for (_, requests) in
            self.requests.range_mut((client, RoleId(0))..=(client, RoleId(u32::MAX)))
        {
            if let Some(period) = requests.open_calls.remove(id) {
                requests.end = requests.end.max(Deadline::after(now, period));
            }
        }
    }

    /// Judges the status of a client: it must not want a role whose periods are all over.
    fn on_status(
        &mut self,
        client: ProcessId,
        status: &Status,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let now = view.local_time(client.node);
        let gives_up_early = |(role, wish): &(&RoleId, &Wish)| {
            let requests = self.requests.get(&(client, **role));
            wish.wants.is_none() && requests.is_some_and(Requests::are_open)
        };
        if let Some((role, _)) = status.roles.iter().find(gives_up_early) {
            let summary = format!("{client} no longer wants {role}, although a user still does");
            return fail(client, summary, judge);
        }
        let is_over = |role: &RoleId| {
            self.requests.get(&(client, *role)).is_some_and(|requests| requests.are_over(now))
        };
        let mut ended = status.roles.iter().filter(|(role, _)| is_over(role));
        let Some((&role, _)) = ended.clone().next() else { return };
        judge.exercised(&SI14);
        if let Some((role, _)) = ended.find(|(_, wish)| wish.wants.is_some()) {
            let summary = format!("{client} still wants {role}");
            return fail(client, summary, judge);
        }
        self.requests.remove(&(client, role));
    }
}

fn fail(client: ProcessId, summary: String, judge: &mut Judge) {
    let why = "this does not agree with what its users have asked for";
    judge.fail(Failure::new(&SI14, summary).because(judge.now(), client.node, why));
}

impl CheckRule<Process> for PeriodCheck {
    const PROPERTIES: &[Property] = &[SI14];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Called,
        EventKind::Replied,
        EventKind::Notified,
        EventKind::Sent,
        EventKind::Resumed,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::Called { process, id, call: &Layers::Upper(call) } => {
                self.resumed.remove(&process);
                self.on_call(process, id, call);
            }
            Event::Replied { process, id, .. } => {
                self.on_reply(process, id, view.local_time(process.node));
            }
            Event::Notified { from, notice: Layers::Upper(Notice::Status(status)), .. }
                if !self.resumed.contains(&from) && !view.is_stopped(from) =>
            {
                self.on_status(from, status, view, judge);
            }
            Event::Sent { from, message: Layers::Upper(Message::Act { role, .. }), .. }
                if !self.resumed.contains(&from) =>
            {
                let now = view.local_time(from.node);
                let requests = self.requests.get(&(from, *role));
                if requests.is_some_and(|requests| requests.are_over(now)) {
                    fail(from, format!("{from} acts in {role}"), judge);
                }
            }
            Event::Resumed { process } => drop(self.resumed.insert(process)),
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.requests.retain(|(client, _), _| *client != process);
                self.resumed.remove(&process);
            }
            _ => {}
        }
    }
}
