//! The client: a program that wants to lead roles, and acts in the roles that it leads.
//!
//! It stores the deadline of its leadership and compares it with its node's clock in the same step in which it acts.
//! Asking another process would not be safe, because the answer may be late.

use super::message::{
    Call, Epoch, Fact, LastKnownChange, Message, Notice, Priority, Reply, RoleId, RoleKey, Status,
    StopReason, Timer, Wish, WishNumber,
};
use super::rules::Rules;
use super::{Config, Cx, LeadershipProcess, RoleLog, SERVICE};
use crate::{CallId, Deadline, Input, Layers, LocalTime, Span, StableHash, Window};
use alloc::vec::Vec;
use core::fmt;
use litemap::LiteMap;

/// The state of a client process.
#[derive(Clone, Debug, StableHash)]
pub struct Client<N: RoleKey = RoleId> {
    roles: LiteMap<N, RoleState>,
    /// The watched roles. Each watching call waits for the change after the given one.
    watches: LiteMap<(N, LastKnownChange), Vec<CallId>>,
    /// The number of status notices sent in this life. The service ignores notices that arrive late.
    status_version: u64,
}

/// The client's state for one role.
#[derive(Clone, Debug, Default, StableHash)]
pub(crate) struct RoleState {
    wish: Wish,
    /// The epoch in which the client leads, and the deadline of its leadership.
    leadership: Option<(Epoch, Deadline)>,
    /// The calls that wait for the client's election.
    waiting_calls: Vec<CallId>,
    /// The time for which the client wants the role.
    period: Period,
}

/// The time for which a client wants a role.
#[derive(Clone, Copy, Debug, Default, StableHash)]
enum Period {
    /// Until a user asks the client to leave.
    #[default]
    Endless,
    /// For this long after its election.
    Next(Span),
    /// Until this time on its node's clock.
    Until(Deadline),
}

impl Period {
    fn is_over(self, now: LocalTime) -> bool {
        matches!(self, Self::Until(end) if end.is_passed(now))
    }
}

impl<N: RoleKey> Client<N> {
    pub(super) fn boot<R: Rules, L: RoleLog<R, N>>(
        config: &Config<R>,
        cx: &mut Cx<'_, R, N, L>,
    ) -> Self {
        let mut client = Self { roles: LiteMap::new(), watches: LiteMap::new(), status_version: 0 };
        client.on_beat(config, cx);
        client
    }

    /// Returns the epoch in which the client leads a role when its node's clock shows `now`, or `None` if it does not
    /// lead.
    #[must_use]
    pub fn leading_epoch(&self, role: N, now: LocalTime) -> Option<Epoch> {
        let role_state = self.roles.get(&role)?;
        let (epoch, until) = role_state.leadership?;
        (!until.is_passed(now) && !role_state.period.is_over(now)).then_some(epoch)
    }

    /// Returns the last deadline that the client has heard for a role, or `None` if it has left its last epoch.
    #[must_use]
    pub fn deadline(&self, role: N) -> Option<Deadline> {
        Some(self.roles.get(&role)?.leadership?.1)
    }

    /// Returns the roles that the client leads when its node's clock shows `now`.
    pub fn led_roles(&self, now: LocalTime) -> impl Iterator<Item = (N, Epoch)> {
        self.roles.keys().filter_map(move |role| Some((*role, self.leading_epoch(*role, now)?)))
    }

    pub(super) fn step<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        config: &Config<R>,
        input: Input<LeadershipProcess<R, N, L>>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        match input {
            Input::Timer(Layers::Upper(Timer::Beat)) => self.on_beat(config, cx),
            Input::Call { id, call: Layers::Upper(call) } => self.on_call(config, id, call, cx),
            Input::Notice {
                notice: Layers::Upper(Notice::Elected { life, role, epoch, until }),
                ..
            } if life == cx.life() => self.on_elected(config, role, epoch, until, cx),
            Input::Notice {
                notice: Layers::Upper(Notice::Yield { life, role, epoch }), ..
            } if life == cx.life() => {
                let role_state = self.roles.entry(role).or_default();
                if role_state.leadership.is_some_and(|(led_epoch, _)| led_epoch == epoch) {
                    role_state.stop_leading(role, StopReason::Yielded, cx);
                    self.send_status(cx);
                } else if role_state.leadership.is_some() {
                    cx.probe("leadership/yield-of-other-epoch");
                }
            }
            Input::Notice {
                notice: Layers::Upper(Notice::News { life, role, after, news }),
                ..
            } if life == cx.life() => {
                for call in self.watches.remove(&(role, after)).unwrap_or_default() {
                    cx.reply(call, Layers::Upper(Reply::News(news)));
                }
            }
            Input::Message {
                message: Layers::Upper(Message::Acted { epoch, call, accepted, .. }),
                ..
            } => {
                let accepted = config.rules.reports_act(accepted);
                cx.reply(call, Layers::Upper(Reply::Acted { epoch, accepted }));
            }
            Input::Notice { .. } => cx.probe("leadership/notice-for-earlier-life"),
            _ => {}
        }
    }

    /// Makes the regular check.
    fn on_beat<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        config: &Config<R>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        cx.arm(Layers::Upper(Timer::Beat), Window::exactly(config.terms.beat));
        self.send_status(cx);
    }

    /// Ends leadership whose deadline or period has passed, and sends the current status to the service.
    fn send_status<R: Rules, L: RoleLog<R, N>>(&mut self, cx: &mut Cx<'_, R, N, L>) {
        let now = cx.now();
        for (id, role_state) in &mut self.roles {
            if role_state.leadership.is_some_and(|(_, until)| until.is_passed(now)) {
                role_state.stop_leading(*id, StopReason::TimeIsOver, cx);
            }
            role_state.end_period_if_over(*id, now, cx);
        }
        self.status_version += 1;
        let roles = self.roles.iter().map(|(id, role_state)| (*id, role_state.wish)).collect();
        let watches = self.watches.keys().copied().collect();
        let status = Status { life: cx.life(), version: self.status_version, roles, watches };
        cx.notify(SERVICE, Layers::Upper(Notice::Status(status)));
    }

    fn on_call<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        config: &Config<R>,
        id: CallId,
        call: Call<N>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        match call {
            Call::Want { role, priority } => {
                self.on_want(config, role, priority, None, id, cx);
            }
            Call::WantFor { role, priority, period } => {
                self.on_want(config, role, priority, Some(period), id, cx);
            }
            Call::Act { role } => {
                let now = cx.now();
                match self.leading_epoch(role, now) {
                    Some(epoch) => {
                        let act = Message::Act { role, epoch, call: id };
                        cx.send(config.store_of(role), Layers::Upper(act));
                    }
                    None => cx.reply(id, Layers::Upper(Reply::NotLeader)),
                }
            }
            Call::Leave { role } => {
                let role_state = self.roles.entry(role).or_default();
                role_state.period = Period::Endless;
                role_state.set_wish(None, cx);
                role_state.stop_leading(role, StopReason::Left, cx);
                for call in role_state.waiting_calls.drain(..).chain([id]) {
                    cx.reply(call, Layers::Upper(Reply::Left));
                }
                self.send_status(cx);
            }
            Call::HandOver { role, to } => {
                let now = cx.now();
                let reply = match self.leading_epoch(role, now) {
                    Some(epoch) => {
                        cx.notify(SERVICE, Layers::Upper(Notice::HandOver { role, epoch, to }));
                        Reply::PassedOn
                    }
                    None => Reply::NotLeader,
                };
                cx.reply(id, Layers::Upper(reply));
            }
            Call::Watch { role, after } => {
                self.watches.entry((role, after)).or_default().push(id);
                self.send_status(cx);
            }
        }
    }

    /// Wants to lead a role until the process ends.
    pub(super) fn want<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        role: N,
        priority: Priority,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        self.roles.entry(role).or_default().set_wish(Some(priority), cx);
        self.send_status(cx);
    }

    /// Gives up a role, and waits for it again after the clients that wait now.
    pub(super) fn step_aside<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        role: N,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let role_state = self.roles.entry(role).or_default();
        let priority = role_state.wish.wants;
        role_state.stop_leading(role, StopReason::Left, cx);
        role_state.set_wish(priority, cx);
        self.send_status(cx);
    }

    /// Leaves all roles, because the process stops. The calls that wait for one end with it.
    pub(super) fn leave_for_good<R: Rules, L: RoleLog<R, N>>(&mut self, cx: &mut Cx<'_, R, N, L>) {
        for (role, role_state) in &mut self.roles {
            role_state.set_wish(None, cx);
            role_state.stop_leading(*role, StopReason::Left, cx);
        }
        self.send_status(cx);
    }

    /// Handles a user's request to lead a role, for one period or until a user asks the client to leave. If there are
    /// several requests, the highest priority and the longest time count until the client gives up the role.
    fn on_want<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        config: &Config<R>,
        role: N,
        priority: Priority,
        period: Option<Span>,
        id: CallId,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let now = cx.now();
        let role_state = self.roles.entry(role).or_default();
        role_state.end_period_if_over(role, now, cx);
        let epoch = self.leading_epoch(role, now);
        let role_state = self.roles.entry(role).or_default();
        role_state.extend_period(&config.rules, period, epoch.is_some(), now);
        if let Some(epoch) = epoch {
            return cx.reply(id, Layers::Upper(Reply::Elected { epoch }));
        }
        role_state.waiting_calls.push(id);
        if role_state.wish.wants < Some(priority) {
            role_state.set_wish(Some(priority), cx);
            self.send_status(cx);
        }
    }

    /// Handles a notice of the service that this client leads a role until a deadline.
    ///
    /// The service repeats the notice with later deadlines while the node's session is renewed. Notices may arrive
    /// late or out of order, so the client takes the latest deadline of its newest epoch, and ignores epochs that it
    /// has left.
    ///
    /// If a user asked the client to leave the role just before this election, the client does not want the role any
    /// more. It gives the role back by reporting the new epoch as left.
    fn on_elected<R: Rules, L: RoleLog<R, N>>(
        &mut self,
        config: &Config<R>,
        id: N,
        epoch: Epoch,
        until: Deadline,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let role_state = self.roles.entry(id).or_default();
        if config.rules.is_left(epoch, role_state.wish.left) {
            return cx.probe("leadership/elected-in-left-epoch");
        }
        if role_state.wish.wants.is_none() {
            // The client no longer wants the role for which it was elected.
            if config.rules.gives_back_unwanted() {
                role_state.wish.left = epoch;
                self.send_status(cx);
            }
            return;
        }
        // A delayed notice may contain a deadline that has passed. Another client may lead by now.
        if !config.rules.heeds_election(until.is_passed(cx.now())) {
            return cx.probe("leadership/elected-after-deadline");
        }
        match role_state.leadership {
            Some((led_epoch, deadline)) if led_epoch == epoch => {
                role_state.leadership = Some((epoch, deadline.max(until)));
            }
            Some((led_epoch, _)) if led_epoch > epoch => {
                cx.probe("leadership/elected-in-earlier-epoch")
            }
            _ => {
                role_state.leadership = Some((epoch, until));
                cx.fact(Layers::Upper(Fact::Leads { role: id, epoch }));
            }
        }
        if let Period::Next(length) = role_state.period {
            role_state.period = Period::Until(Deadline::after(cx.now(), length));
        }
        let answered_calls = config.rules.answered_calls(role_state.waiting_calls.len());
        for call in role_state.waiting_calls.drain(..).take(answered_calls) {
            cx.reply(call, Layers::Upper(Reply::Elected { epoch }));
        }
    }
}

impl RoleState {
    /// Changes the client's wish. `priority` is `None` if it no longer wants to lead.
    fn set_wish<R: Rules, N: RoleKey, L: RoleLog<R, N>>(
        &mut self,
        priority: Option<Priority>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let nth = self.wish.number.nth + 1;
        self.wish.wants = priority;
        self.wish.number = WishNumber { life: cx.life(), nth };
    }

    /// Extends the time for which the client wants the role, if the new request lasts longer. `period` is `None` if it
    /// has no end.
    fn extend_period<R: Rules>(
        &mut self,
        rules: &R,
        period: Option<Span>,
        is_leading: bool,
        now: LocalTime,
    ) {
        let is_wanted = self.wish.wants.is_some();
        self.period = match (period, self.period) {
            (None, _) => Period::Endless,
            (Some(_), _) if !rules.ends_periods() => Period::Endless,
            (Some(_), Period::Endless) if is_wanted => Period::Endless,
            (Some(length), Period::Until(end)) if is_leading => {
                let from_last_end = Deadline::after(now, end.remaining(now) + length);
                let renewed = rules.renewed_until(Deadline::after(now, length), from_last_end);
                Period::Until(end.max(renewed))
            }
            (Some(length), Period::Next(other)) if is_wanted => Period::Next(length.max(other)),
            (Some(length), Period::Until(end)) => Period::Next(length.max(end.remaining(now))),
            (Some(length), _) => Period::Next(length),
        };
    }

    /// Gives up the role if the period has ended for which the client wanted it.
    fn end_period_if_over<R: Rules, N: RoleKey, L: RoleLog<R, N>>(
        &mut self,
        role: N,
        now: LocalTime,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        if self.period.is_over(now) {
            self.period = Period::Endless;
            self.set_wish(None, cx);
            self.stop_leading(role, StopReason::PeriodIsOver, cx);
        }
    }

    /// Ends the client's leadership of a role. It never acts again in that epoch.
    fn stop_leading<R: Rules, N: RoleKey, L: RoleLog<R, N>>(
        &mut self,
        role: N,
        reason: StopReason,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        if let Some((epoch, _)) = self.leadership.take() {
            self.wish.left = epoch;
            cx.fact(Layers::Upper(Fact::Stopped { role, epoch, why: reason }));
        }
    }
}

impl<N: RoleKey> fmt::Display for Client<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a client")?;
        for (id, role_state) in &self.roles {
            match role_state.leadership {
                Some((epoch, until)) => write!(f, "; leads {id} in {epoch} until {until:?}")?,
                None if role_state.wish.wants.is_some() => write!(f, "; wants {id}")?,
                None => {}
            }
        }
        Ok(())
    }
}
