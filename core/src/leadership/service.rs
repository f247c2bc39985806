//! The service of a node: renews the node's session, watches the sessions of other nodes, and connects its clients with
//! the table of roles.
//!
//! The service *reconciles* roles: it compares the table with the status of its clients, proposes the changes that the
//! table lacks, and informs the clients that lead. It does this for single roles when a client or the log reports a
//! change, and for all roles at regular intervals and when the log has a new leader. So lost messages are repeated, at the
//! pace of the `outbox`. If this node does not lead the log, it sends its proposals to the leader's service.
//!
//! A *session* is the right of a node's clients to lead. The node keeps it open by renewals, which are entries in the
//! log. If it misses them for too long, the session *lapses* on this node, and *expires* in the table.

mod backlog;
mod outbox;
mod sessions;
pub mod silences;

use self::backlog::Backlog;
use self::outbox::{Outbox, Turn};
use self::silences::EarlierSilences;
use super::client_state::{ClientState, LeaderAction, missing_change};
use super::message::{
    Call, Change, Command, Epoch, Message, Notice, Reply, RoleId, RoleKey, SessionId, Status,
    Ticket, Timer, Wish,
};
use super::roles::{Role, Roles};
use super::rules::Rules;
use super::{Config, Cx, LeadershipProcess, Log, RoleLog, SERVICE};
use crate::behaviour::{KEEPS_WITHDRAWN_WISH, NO_BACKLOG, REPEATS_ALL_WISHES};
use crate::consensus::ProposeError;
use crate::leadership::service::sessions::Renewal;
use crate::starts::StartCounter;
use crate::{
    CallId, Deadline, DiskImage, DiskOutcome, Fingerprint, Input, Layered, Layers, Life, LocalTime,
    Machine, NodeId, NodePart, NodeSet, ProcessId, StableHash, Window,
};
use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;
use litemap::LiteMap;

/// The service of a node.
#[derive(Clone, Debug, StableHash)]
pub struct Service<R: Rules, N: RoleKey = RoleId, L = Log<R, N>> {
    log: Box<L>,
    /// The changes for which the log has no room yet. It is empty unless this node leads the log.
    backlog: Backlog<N>,
    /// This field and the next one have no effect in a search.
    #[stable_hash(skip)]
    outbox: Outbox<N>,
    #[stable_hash(skip)]
    beat_count: u32,
    starts: StartCounter,
    /// The number of sessions that have lapsed since this start.
    lapse_count: u32,
    /// The number of the last renewal.
    last_renewal: u64,
    /// The times at which renewals were sent that may still extend the session.
    renewal_times: LiteMap<u64, LocalTime>,
    /// The time until which the session is guaranteed to stay open, or `None` before its first renewal was applied.
    session_until: Option<Deadline>,
    /// The time by which a renewal of the current session must have been applied. `None` before this node knows that the
    /// session is open.
    first_renewal_by: Option<Deadline>,
    /// The time by which all deadlines have passed that clients of this node received before this service started.
    earlier_deadlines_end: Option<Deadline>,
    /// The time from which this node may take its home roles back.
    reclaim_after: Option<Deadline>,
    seen_sessions: LiteMap<NodeId, SeenSession>,
    earlier_silences: EarlierSilences,
    clients: LiteMap<NodePart, ClientState<N>>,
    /// The last epoch of each role that a client of this node has left.
    last_left_epochs: LiteMap<N, Epoch>,
    /// The epoch and deadline that the service last sent to the leader of each role.
    sent_deadlines: LiteMap<N, (Epoch, Deadline)>,
    /// The epoch and target node of each role led here, when the service last reconciled the role.
    last_reconciled: LiteMap<N, (Epoch, Option<NodeId>)>,
    #[stable_hash(skip)]
    rules: PhantomData<fn() -> R>,
    /// The roles that no client leads or wants, with their last epochs, and the time from which each may be deleted.
    unused_roles: LiteMap<N, (Epoch, Deadline)>,
    /// True once the process was asked to stop. A search never asks that.
    #[stable_hash(skip)]
    pub(crate) is_stopping: bool,
}

/// The last renewal that this node has seen of another node's session.
#[derive(Clone, Copy, Debug, StableHash)]
struct SeenSession {
    session: SessionId,
    /// The number of the renewal.
    renewal: u64,
    /// The time at which this node may report that the session has expired.
    expires_at: Deadline,
}

/// The way of a proposal: straight to the leader, or through a node that passes it on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Route {
    ToLeader,
    ViaFollower,
}

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> Service<R, N, L> {
    pub(super) fn boot(
        config: &Config<R>,
        image: &DiskImage<<LeadershipProcess<R, N, L> as Machine>::Record>,
        cx: &mut Cx<'_, R, N, L>,
    ) -> Self {
        let starts = StartCounter::from_image::<LeadershipProcess<R, N, L>>(image);
        starts.make_durable(image, cx);
        let log_image = LeadershipProcess::<R, N, L>::image(image);
        let log = cx.layer(|cx| L::boot(&config.log, &log_image, cx));
        cx.arm(Layers::Upper(Timer::Beat), Window::exactly(config.terms.beat));
        Self {
            log: Box::new(log),
            backlog: Backlog::new(),
            outbox: Outbox::new(),
            beat_count: 0,
            starts,
            lapse_count: 0,
            last_renewal: 0,
            renewal_times: LiteMap::new(),
            session_until: None,
            first_renewal_by: None,
            earlier_deadlines_end: None,
            reclaim_after: None,
            seen_sessions: LiteMap::new(),
            earlier_silences: EarlierSilences::read(image),
            clients: LiteMap::new(),
            last_left_epochs: LiteMap::new(),
            sent_deadlines: LiteMap::new(),
            last_reconciled: LiteMap::new(),
            rules: PhantomData,
            unused_roles: LiteMap::new(),
            is_stopping: false,
        }
    }

    /// Returns the log as it is known on this node.
    #[must_use]
    pub fn log(&self) -> &L {
        &self.log
    }

    pub(super) fn step(
        &mut self,
        config: &Config<R>,
        input: Input<LeadershipProcess<R, N, L>>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        match LeadershipProcess::<R, N, L>::inward(input) {
            Ok(input) => self.step_log(config, input, cx),
            Err(Input::Timer(Layers::Upper(Timer::Beat))) => {
                cx.arm(Layers::Upper(Timer::Beat), Window::exactly(config.terms.beat));
                self.beat_count = self.beat_count.wrapping_add(1);
                self.outbox.on_beat(!self.renewal_times.is_empty());
                self.reconcile_all(config, cx);
            }
            Err(Input::Message {
                message: Layers::Upper(Message::Propose { command, pass_on }),
                ..
            }) => {
                let result = self.propose_to_log(config, &command, cx);
                if let Err(ProposeError::NotLeader { hint: Some(leader) }) = result
                    && pass_on
                {
                    send_proposal(leader, command, Route::ToLeader, cx);
                }
            }
            Err(Input::Notice { from, notice: Layers::Upper(Notice::Status(status)) }) => {
                self.on_status(config, from, status, cx);
            }
            Err(Input::Notice {
                notice: Layers::Upper(Notice::HandOver { role, epoch, to }),
                ..
            }) => {
                // This is not repeated: the user sees if the role has moved, and may ask again.
                self.propose(config, Change::Move { role, epoch, to, goes_home: false }, cx);
            }
            Err(Input::Call { id, call: Layers::Upper(Call::HandOver { role, to }) }) => {
                self.on_hand_over(config, id, role, to, cx);
            }
            Err(Input::Exited { part, life }) => self.on_exited(config, part, life, cx),
            Err(Input::Disk { ticket: Layers::Upper(Ticket::Start(number)), outcome }) => {
                match outcome {
                    DiskOutcome::Synced => self.starts.on_synced(number, cx),
                    _ => cx.halt("the count of starts cannot be made durable"),
                }
            }
            Err(_) => {}
        }
        while let Some(Turn { change, is_repetition }) = self
            .outbox
            .take_turn((self.lapse_count, self.last_renewal), |id| role_state(self.log.app(), id))
        {
            if !self.is_void(config, change, cx) {
                self.send_change(config, change, is_repetition, cx);
            }
        }
        if self.is_stopping {
            self.stop_if_free(config, cx);
        }
    }

    pub(super) fn begin_to_stop(&mut self, config: &Config<R>, cx: &mut Cx<'_, R, N, L>) {
        self.is_stopping = true;
        self.stop_if_free(config, cx);
    }

    /// Ends the session, hands the log over and halts, once no client of this node leads a role or waits for one.
    ///
    /// No client relies on the session then. If it stayed open, the next start might have to wait for its expiry.
    fn stop_if_free(&mut self, config: &Config<R>, cx: &mut Cx<'_, R, N, L>) {
        let node = cx.me().node;
        let is_in_use = |role: &Role| {
            role.holder.is_some_and(|holder| holder.client.node == node)
                || self
                    .clients
                    .keys()
                    .any(|part| role.is_wanted_by(ProcessId { node, part: *part }))
        };
        if self.log.app().roles().any(|(_, role)| is_in_use(role)) {
            return;
        }
        if let Some(session) =
            self.log.app().session(node).filter(|it| it.is_open && it.id == self.own_session_id())
        {
            let end = Change::Expire { node, session: session.id, seq: self.last_renewal };
            self.send_change(config, end, false, cx);
        }
        cx.layer(|cx| self.log.on_stop_request(&config.log, cx));
    }

    fn step_log(&mut self, config: &Config<R>, input: Input<L>, cx: &mut Cx<'_, R, N, L>) {
        let applied_before = self.log.applied();
        let leader_before = self.log.leader_hint(&config.log);
        cx.layer(|cx| self.log.step(&config.log, input, cx));
        self.propose_backlog(config, cx);
        let new_leader =
            self.log.leader_hint(&config.log).filter(|leader| Some(*leader) != leader_before);
        if new_leader.is_some() {
            // Proposals made while the log had no leader are lost.
            self.outbox.on_new_leader();
            self.reconcile_all(config, cx);
        } else if self.log.applied() > applied_before {
            self.on_applied(config, cx);
        }
    }

    /// Handles a user's request to move a role, which a client of any node may lead. If this node's table is stale, the
    /// request names an old epoch and has no effect.
    fn on_hand_over(
        &mut self,
        config: &Config<R>,
        call: CallId,
        role: N,
        to: NodeId,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let Some(&Role { epoch, holder: Some(_), .. }) = self.log.app().role(role) else {
            return cx.reply(call, Layers::Upper(Reply::NotLeader));
        };
        cx.reply(call, Layers::Upper(Reply::PassedOn));
        self.propose(config, Change::Move { role, epoch, to, goes_home: false }, cx);
    }

    /// Stores the status of a client and reconciles the roles that have changed in it.
    fn on_status(
        &mut self,
        config: &Config<R>,
        from: NodePart,
        status: Status<N>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let silent_from = Deadline::after(cx.now(), config.terms.silence());
        let state = client_state(&mut self.clients, from, silent_from);
        if status.life < state.status.life {
            return cx.probe("leadership/status-of-earlier-life");
        }
        if status.life == state.status.life && status.version <= state.status.version {
            return cx.probe("leadership/stale-status");
        }
        let old_wishes = &state.status.roles;
        let has_changed = |(id, wish): &(&N, &Wish)| old_wishes.get(id) != Some(wish);
        let roles = status.roles.iter().filter(has_changed).map(|(id, _)| *id).collect();
        state.last_ended = state.last_ended.max(Life(status.life.0.saturating_sub(1)));
        state.status = status;
        state.silent_from = silent_from;
        self.reconcile_roles(config, roles, cx);
        if let Some(state) = self.clients.get_mut(&from) {
            Self::notify_watcher(config, self.log.app(), from, state, cx);
        }
    }

    /// Handles the end of a client: frees the roles that it led, and withdraws its wishes.
    fn on_exited(
        &mut self,
        config: &Config<R>,
        part: NodePart,
        life: Life,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let silent_from = Deadline::after(cx.now(), config.terms.silence());
        let state = client_state(&mut self.clients, part, silent_from);
        if config.rules.remembers_ends() {
            state.last_ended = state.last_ended.max(life);
        }
        let client = ProcessId { node: cx.me().node, part };
        let is_waiting_or_leading = |role: &Role| {
            role.is_wanted_by(client) || role.holder.is_some_and(|holder| holder.client == client)
        };
        let roles = self.log.app().roles().filter(|(_, role)| is_waiting_or_leading(role));
        let roles = roles.map(|(id, _)| id).collect();
        self.reconcile_roles(config, roles, cx);
    }

    /// Handles new entries of the log that concern this node's session, or the roles that are led or watched here.
    fn on_applied(&mut self, config: &Config<R>, cx: &mut Cx<'_, R, N, L>) {
        let me = cx.me().node;
        let now = cx.now();
        let had_session = self.session_until.is_some();
        let mut changes = Vec::new();
        self.renew_session(config, me, now, Renewal::Early, &mut changes);
        for change in changes {
            self.propose(config, change, cx);
        }
        if !had_session && self.session_until.is_some() {
            self.reconcile_roles(config, self.all_roles(), cx);
        }
        let has_changed = |(id, role): &(N, &Role)| {
            role.holder.is_some_and(|holder| holder.client.node == me)
                && self.last_reconciled.get(id) != Some(&(role.epoch, role.moves_to))
        };
        let table = self.log.app();
        let mut roles: BTreeSet<_> = table.roles().filter(has_changed).map(|(id, _)| id).collect();
        let session = table.session(me).filter(|it| it.id.start == self.starts.current);
        let renewal = session.map(|session| (session.id.lapses, session.seq));
        roles.append(&mut self.outbox.on_applied(renewal, |id| role_state(table, id)));
        self.reconcile_roles(config, roles, cx);
        self.notify_watchers(config, cx);
    }

    /// Renews this node's session, proposes to expire those of failed nodes, and reconciles all roles. This happens
    /// regularly, and when the log has a new leader.
    fn reconcile_all(&mut self, config: &Config<R>, cx: &mut Cx<'_, R, N, L>) {
        let me = cx.me().node;
        let now = cx.now();
        let mut changes = Vec::new();
        self.renew_session(config, me, now, Renewal::Due, &mut changes);
        self.expire_sessions(config, now, &mut changes);
        self.store_silences(config, now, cx);
        changes.extend(self.home_moves(config, me, now));
        self.delete_unused_roles(config, now, &mut changes);
        for change in changes {
            self.propose(config, change, cx);
        }
        self.reconcile_roles(config, self.all_roles(), cx);
        self.notify_watchers(config, cx);
    }

    /// Returns the roles in the table and in the status of this node's clients.
    fn all_roles(&self) -> BTreeSet<N> {
        let in_table = self.log.app().roles().map(|(id, _)| id);
        let reported = self.clients.values().flat_map(|state| state.status.roles.keys().copied());
        in_table.chain(reported).collect()
    }

    /// Reconciles roles: informs their leaders on this node, and proposes the changes that the table lacks.
    fn reconcile_roles(
        &mut self,
        config: &Config<R>,
        roles: BTreeSet<N>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let now = cx.now();
        // Without a guaranteed session, no client of this node may lead, so none is informed or proposed.
        let Some(until) = self.session_until.filter(|until| !until.is_passed(now)) else { return };
        if roles.is_empty() {
            return;
        }
        let mut wishes = self.wishes_for(&roles, config, now).into_iter().peekable();
        let mut changes = Vec::new();
        let me = cx.me().node;
        for id in roles {
            self.outbox.on_reconciling(id);
            self.reconcile_leader(config, id, until, now, &mut changes, cx);
            self.withdraw_ended_clients(config, id, now, &mut changes, me);
            while let Some((_, part, wish)) = wishes.next_if(|(wished, ..)| *wished == id) {
                let client = ProcessId { node: me, part };
                let role = self.log.app().role(id);
                changes.extend(missing_change(&config.rules, client, id, wish, role));
            }
        }
        for change in changes {
            self.propose(config, change, cx);
        }
    }

    /// Informs the client of this node that leads a role, or frees the role if that client has stopped.
    ///
    /// The client receives the time until which the session is guaranteed, again at every regular check. If the role is
    /// to move to another node, the client is also asked to give it up. It confirms this by reporting the epoch as
    /// left. Only then does this function propose to free the role: until then the client may still act.
    fn reconcile_leader(
        &mut self,
        config: &Config<R>,
        id: N,
        until: Deadline,
        now: LocalTime,
        changes: &mut Vec<Change<N>>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let Some(role) = self.log.app().role(id) else { return };
        let is_repeated = self.last_reconciled.get(&id) == Some(&(role.epoch, role.moves_to));
        let Some(holder) = role.holder.filter(|holder| holder.client.node == cx.me().node) else {
            return;
        };
        self.last_reconciled.insert(id, (role.epoch, role.moves_to));
        let silent_from = Deadline::after(now, config.terms.silence());
        let part = holder.client.part;
        let state = client_state(&mut self.clients, part, silent_from);
        let last_left_epoch = self.last_left_epochs.entry(id).or_default();
        *last_left_epoch = state
            .status
            .roles
            .get(&id)
            .map_or(*last_left_epoch, |wish| wish.left.max(*last_left_epoch));
        let sent_deadline = self.sent_deadlines.get(&id).filter(|(epoch, _)| *epoch == role.epoch);
        let sent_deadline = sent_deadline.map(|(_, until)| *until);
        let mut earlier_deadline = self.earlier_deadlines_end;
        if earlier_deadline.is_some() && !config.rules.heeds_earlier_deadlines() {
            earlier_deadline = None;
        }
        if !config.rules.is_left(role.epoch, *last_left_epoch) {
            let last_deadline = sent_deadline.max(earlier_deadline);
            match state.leader_action(&config.rules, holder, last_deadline, now) {
                LeaderAction::Inform => {
                    self.sent_deadlines.insert(id, (role.epoch, until));
                    let life = holder.number.life;
                    if config.rules.sends_deadline(sent_deadline.is_some()) {
                        let notice = Notice::Elected { life, role: id, epoch: role.epoch, until };
                        cx.notify(part, Layers::Upper(notice));
                    }
                    if role.moves_to.is_none() {
                        return;
                    }
                    let notice = Notice::Yield { life, role: id, epoch: role.epoch };
                    if config.rules.asks_to_give_up(is_repeated) {
                        cx.notify(part, Layers::Upper(notice));
                    }
                    // The client has not confirmed that it stopped. Only a planted bug continues here, and frees the
                    // role too early.
                    if !config.rules.has_stopped(false) {
                        return;
                    }
                }
                LeaderAction::Wait => return,
                LeaderAction::Free => *last_left_epoch = role.epoch,
            }
        }
        changes.push(Change::Leave { role: id, epoch: role.epoch });
    }

    /// Returns the wishes of this node's living clients for these roles, in the order of the roles.
    fn wishes_for(
        &self,
        roles: &BTreeSet<N>,
        config: &Config<R>,
        now: LocalTime,
    ) -> Vec<(N, NodePart, Wish)> {
        let mut wishes = Vec::new();
        for (&part, state) in &self.clients {
            let life = state.status.life;
            let is_alive = || {
                life > state.last_ended
                    && !state.silent_from.is_passed(now)
                    && config.rules.serves_life(life)
            };
            for (id, wish) in &state.status.roles {
                if roles.contains(id) && is_alive() {
                    wishes.push((*id, part, *wish));
                }
            }
        }
        wishes.sort_unstable_by_key(|(id, part, _)| (*id, *part));
        wishes
    }

    /// Withdraws the wishes of clients that have ended, because no other process can do so.
    fn withdraw_ended_clients(
        &mut self,
        config: &Config<R>,
        id: N,
        now: LocalTime,
        changes: &mut Vec<Change<N>>,
        me: NodeId,
    ) {
        let role = self.log.app().role(id);
        let silent_from = Deadline::after(now, config.terms.silence());
        for (client, number) in role.into_iter().flat_map(|role| role.waiting_on(me)) {
            let state = client_state(&mut self.clients, client.part, silent_from);
            if config.rules.removes_waiting_client(state.is_gone(number.life, now)) {
                changes.push(Change::Withdraw { client, role: id, number });
            }
        }
    }

    /// Returns the moves of roles to this node, their home, if a client here waits for them and no user had them moved
    /// away.
    fn home_moves(&self, config: &Config<R>, me: NodeId, now: LocalTime) -> Vec<Change<N>> {
        let mut changes = Vec::new();
        if !self.reclaim_after.is_some_and(|after| config.rules.may_go_home(after.is_passed(now))) {
            return changes;
        }
        for (id, role) in self.log.app().roles().filter(|(id, _)| config.home_of(*id) == me) {
            let is_away = role.holder.is_some_and(|holder| holder.client.node != me);
            let is_wanted = role.waiting_on(me).any(|(client, number)| {
                let state = self.clients.get(&client.part);
                let is_gone = state.is_some_and(|state| state.is_gone(number.life, now));
                !config.rules.removes_waiting_client(is_gone)
            });
            let must_stay = config.rules.stays_where_moved(role.was_moved);
            if is_away && role.moves_to.is_none() && is_wanted && !must_stay {
                let epoch = role.epoch;
                let role = id;
                changes.push(Change::Move { role, epoch, to: me, goes_home: true });
            }
        }
        changes
    }

    /// Proposes to delete the roles that no client has led or wanted for the duration of a session. Only the leader of the
    /// log does this. Then forgets what concerned deleted roles. Their epochs are over for good.
    fn delete_unused_roles(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        changes: &mut Vec<Change<N>>,
    ) {
        let table = self.log.app();
        let is_unused = |id: N, epoch| table.role(id).is_some_and(|role| role.is_unused(epoch));
        self.unused_roles.retain(|id, (epoch, _)| is_unused(*id, *epoch));
        let leads_log = self.log.leads();
        for (id, role) in table.roles().filter(|(id, role)| is_unused(*id, role.epoch)) {
            let delete_after = Deadline::after(now, config.terms.session);
            let (epoch, delete_after) =
                *self.unused_roles.entry(id).or_insert((role.epoch, delete_after));
            if leads_log && delete_after.is_passed(now) && config.rules.deletes_unused() {
                changes.push(Change::Delete { role: id, epoch });
            }
        }
        self.last_left_epochs.retain(|id, _| table.role(*id).is_some());
        self.sent_deadlines.retain(|id, _| table.role(*id).is_some());
        self.last_reconciled.retain(|id, _| table.role(*id).is_some());
    }

    fn notify_watchers(&mut self, config: &Config<R>, cx: &mut Cx<'_, R, N, L>) {
        for (part, state) in self.clients.iter_mut() {
            Self::notify_watcher(config, self.log.app(), *part, state, cx);
        }
    }

    /// Informs a client of changes in the roles that it watches. If it misses the notice, it repeats its request with its
    /// next status.
    fn notify_watcher(
        config: &Config<R>,
        table: &Roles<R, N>,
        part: NodePart,
        state: &mut ClientState<N>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let life = state.status.life;
        state.status.watches.retain(|&(id, after)| {
            let news = table.news(&config.rules, id, after);
            if let Some(news) = news {
                cx.notify(part, Layers::Upper(Notice::News { life, role: id, after, news }));
            }
            news.is_none()
        });
    }

    /// Sends a change at once, or leaves it to the outbox.
    fn propose(&mut self, config: &Config<R>, change: Change<N>, cx: &mut Cx<'_, R, N, L>) {
        if !(Self::paces_changes(config, cx) && self.outbox.add(change)) {
            self.send_change(config, change, false, cx);
        }
    }

    /// Proposes a change, or sends it to the leader of the log.
    fn send_change(
        &mut self,
        config: &Config<R>,
        change: Change<N>,
        is_repetition: bool,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        let command = Command { rules: config.rules.clone(), change };
        let result = self.propose_to_log(config, &command, cx);
        let Err(ProposeError::NotLeader { hint }) = result else { return };
        let trusts_hint =
            self.session_until.is_some() && self.renewal_times.len() <= 1 && !is_repetition;
        if trusts_hint && let Some(leader) = hint {
            return send_proposal(leader, command, Route::ToLeader, cx);
        }
        // A spare or a removed node proposes nothing.
        let me = cx.me().node;
        let mut others = self.log.members(&config.log);
        if !others.remove(me) {
            return;
        }
        if Self::paces_changes(config, cx) {
            // Every node watches the sessions, so one that cannot keep its own need not add to the load.
            if matches!(change, Change::Expire { node, .. } if node != me) {
                return;
            }
            others = self.next_relays(others, hint);
        }
        for node in others.iter() {
            send_proposal(node, command.clone(), Route::ViaFollower, cx);
        }
    }

    /// Returns the nodes that get a change if renewals or an earlier attempt are missing: the known leader, which may be out of reach,
    /// and another node that can pass the change on. These take turns, because copies from all of them would overload a busy leader.
    fn next_relays(&self, others: NodeSet, leader: Option<NodeId>) -> NodeSet {
        let mut relays = NodeSet::from_iter(leader);
        let mut followers = others.difference(relays);
        let heard = followers.intersection(self.log.heard_nodes());
        if !heard.is_empty() {
            followers = heard;
        }
        let turn = self.beat_count.checked_rem(followers.len()).unwrap_or(0);
        if let Some(follower) = followers.iter().nth(turn as usize) {
            relays.insert(follower);
        }
        relays
    }

    /// Returns false in a search, which delays and loses each message in all ways anyway, and with the planted bug.
    fn paces_changes(config: &Config<R>, cx: &mut Cx<'_, R, N, L>) -> bool {
        !config.log.is_searched && !cx.has_bug(REPEATS_ALL_WISHES)
    }

    /// Proposes a command, unless this node has proposed it already and it is not applied yet. If the log is full, the
    /// command waits in the backlog.
    ///
    /// Services repeat their commands in each beat, and several nodes may pass on the same one. If the log is slower than
    /// that, the repetitions would fill it and make it even slower.
    fn propose_to_log(
        &mut self,
        config: &Config<R>,
        command: &Command<R, N>,
        cx: &mut Cx<'_, R, N, L>,
    ) -> Result<(), ProposeError> {
        if self.log.is_in_progress(command)
            || self.is_applied_renewal(command.change) && Self::paces_changes(config, cx)
        {
            return Ok(());
        }
        let result = cx.layer(|cx| self.log.propose(&config.log, command.clone(), cx));
        if let Err(ProposeError::Overloaded) = result
            && !cx.has_bug(NO_BACKLOG)
        {
            if cx.has_bug(KEEPS_WITHDRAWN_WISH) {
                self.backlog.push_beside_other_kinds(command.change);
            } else {
                self.backlog.push(command.change);
            }
        }
        result
    }

    fn is_applied_renewal(&self, change: Change<N>) -> bool {
        let Change::Renew { node, session, seq } = change else { return false };
        self.log.app().session(node).is_some_and(|it| (it.id, it.seq) >= (session, seq))
    }

    /// Proposes waiting changes until the log is full. A node that no longer leads the log drops them.
    fn propose_backlog(&mut self, config: &Config<R>, cx: &mut Cx<'_, R, N, L>) {
        while let Some(change) = self.backlog.next() {
            let command = Command { rules: config.rules.clone(), change };
            if !self.is_void(config, change, cx)
                && let Err(ProposeError::Overloaded) =
                    cx.layer(|cx| self.log.propose(&config.log, command, cx))
            {
                return;
            }
            self.backlog.remove(change);
        }
    }

    /// Since this service asked for one of its home roles, its session may have lapsed or its clients ended.
    fn is_void(&mut self, config: &Config<R>, change: Change<N>, cx: &mut Cx<'_, R, N, L>) -> bool {
        matches!(change, Change::Move { to, goes_home: true, .. } if to == cx.me().node)
            && !self.home_moves(config, cx.me().node, cx.now()).contains(&change)
    }
}

fn role_state<R: Rules, N: RoleKey>(table: &Roles<R, N>, id: N) -> Fingerprint {
    table.role(id).map_or(Fingerprint(0), Fingerprint::of)
}

/// Returns the state of a client. A client that has sent no status counts as silent from `silent_from` on, because it
/// may have crashed before this service started.
fn client_state<N: RoleKey>(
    clients: &mut LiteMap<NodePart, ClientState<N>>,
    part: NodePart,
    silent_from: Deadline,
) -> &mut ClientState<N> {
    clients.entry(part).or_insert_with(|| ClientState::new(silent_from))
}

/// Asks the service of another node to propose a command. With `Route::ViaFollower`, a node that does not lead sends it on to the
/// leader.
fn send_proposal<R: Rules, N: RoleKey, L: RoleLog<R, N>>(
    node: NodeId,
    command: Command<R, N>,
    route: Route,
    cx: &mut Cx<'_, R, N, L>,
) {
    let to = ProcessId { node, part: SERVICE };
    cx.send(to, Layers::Upper(Message::Propose { command, pass_on: route == Route::ViaFollower }));
}

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> fmt::Display for Service<R, N, L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.session_until {
            Some(until) => write!(f, "has a session until {until:?}")?,
            None => f.write_str("has no session")?,
        }
        for (id, role) in self.log.app().roles() {
            if let Some(holder) = role.holder {
                write!(f, "; {} leads {id} in {}", holder.client, role.epoch)?;
            }
        }
        write!(f, "; the log {}", self.log)
    }
}
