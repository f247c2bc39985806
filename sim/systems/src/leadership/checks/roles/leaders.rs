//! Checks that a role never has two leaders (SI1), that an epoch has one leader (SI2), that clients act only before
//! their deadline (SI3), and that roles get a leader after the faults (V2). A client here is a program that can lead a
//! role.
//!
//! A client may lead from the moment when it hears of its election until its node's clock reaches the last deadline
//! that the client has heard. Its right ends earlier if the client reports that it has left, or crashes. The check does
//! not rely on what services or the log say about leaders.

use super::Grant;
use super::leader_terms::{EndReason, LeaderTerms};
use super::role_demand::role_progress;
use super::role_liveness::RoleLiveness;
use crate::leadership::checks::evidence::members::Members;
use crate::leadership::checks::evidence::proposals::{is_latest_renewal, proposed_change};
use crate::leadership::checks::forgetting::role_entry;
use crate::leadership::process::{Process, is_library, process_name};
use crate::leadership::properties::{SI1, SI2, SI3, V2};
use interregnum_core::consensus::Consensus;
use interregnum_core::leadership::{
    Change, Epoch, LeadershipProcess, Message, Notice, RoleId, SERVICE, Status, Wish, WishNumber,
};
use interregnum_sim::check::progress::RoleChange;
use interregnum_sim::check::{CopyableRule, EventName, RoleLane};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::{BTreeMap, BTreeSet};

/// The time between two searches for overdue terms. A run that fails ends at once, and its lanes must show them, too.
const TERM_CHECK_INTERVAL: Span = Span::millis(100);

/// A client that has heard that it leads a role.
#[derive(Clone, Copy, Debug)]
struct KnownLeader {
    epoch: Epoch,
    /// The last deadline that the client has heard. It may lead until its node's clock reaches this reading.
    deadline: Deadline,
    /// The event in which the client first heard that it leads in this epoch.
    election: EventName,
    /// The time at which the client last heard of a deadline.
    deadline_heard_at: TrueTime,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LeaderCheck {
    leaders: BTreeMap<(RoleId, ProcessId), KnownLeader>,
    /// The last epoch that each client has left in its present life.
    last_left_epochs: LiteMap<(RoleId, ProcessId), Epoch>,
    /// The clients that do not want the role, according to their last status.
    declined: BTreeSet<(RoleId, ProcessId)>,
    /// The client, and its life, that first heard that it leads in this epoch.
    epoch_leaders: LiteMap<(RoleId, Epoch), (ProcessId, Life)>,
    /// The client that led each role first, and true if any other client has led the role since.
    first_leaders: LiteMap<RoleId, (ProcessId, bool)>,
    /// The last epoch that each client was asked to give up by a notice `Yield`.
    yield_epochs: LiteMap<(RoleId, ProcessId), Epoch>,
    /// Processes that have resumed after a pause and have had no input since. They may still carry out decisions from
    /// before the pause.
    resumed: BTreeSet<ProcessId>,
    /// The time at which each node's service last ended.
    service_ended_at: LiteMap<NodeId, TrueTime>,
    /// The terms of all leaders, for reports.
    terms: LeaderTerms,
    /// The time at which overdue terms were last ended.
    terms_checked_at: TrueTime,
    members: Members,
    liveness: RoleLiveness,
    election_count: u64,
}

impl LeaderCheck {
    /// `bound` is that of V2, and `calm_length` the longest duration of the calm phase.
    pub(crate) fn new(members: Members, bound: Span, calm_length: Span) -> Self {
        Self { members, liveness: RoleLiveness::new(bound, calm_length), ..Self::default() }
    }

    fn leaders_of(
        &self,
        role: RoleId,
    ) -> impl Iterator<Item = (&(RoleId, ProcessId), &KnownLeader)> {
        let from_role = self.leaders.range((role, ProcessId::main(NodeId(0)))..);
        from_role.take_while(move |((led_role, _), _)| *led_role == role)
    }

    /// Returns another client that may lead the role now.
    fn find_rival(
        &self,
        role: RoleId,
        client: ProcessId,
        view: View<'_, Process>,
    ) -> Option<(ProcessId, KnownLeader)> {
        let leaders = self.leaders_of(role).filter(|((_, other), _)| *other != client);
        let mut rivals = leaders.map(|((_, other), leader)| (*other, *leader));
        rivals.find(|(other, leader)| !leader.deadline.is_passed(view.local_time(other.node)))
    }

    /// Returns true if the role has a leader that wants it. A leader that does not want the role only blocks it.
    fn has_willing_leader(&self, role: RoleId, view: View<'_, Process>) -> bool {
        self.leaders_of(role).any(|(role_client, leader)| {
            let (_, client) = role_client;
            let is_willing = !self.declined.contains(role_client);
            is_willing && !leader.deadline.is_passed(view.local_time(client.node))
        })
    }

    /// Checks SI1 when a client hears of its election, or acts in a role: no other client may lead the role now.
    fn check_rivals(
        &mut self,
        role: RoleId,
        epoch: Epoch,
        client: ProcessId,
        action: &str,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        // The property is exercised only if the role has had more than one leader.
        judge.exercised_if(&SI1, matches!(self.first_leaders.get(&role), Some((_, true))));
        let Some((other, leader)) = self.find_rival(role, client, view) else { return };
        let summary = format!(
            "{client} {action} {role} in {epoch} while {other} may lead it in {}",
            leader.epoch
        );
        let remaining = leader.deadline.remaining(view.local_time(other.node));
        let failure = Failure::new(&SI1, summary)
            .because_of(leader.election, format!("{other} heard that it leads in {}", leader.epoch))
            .because(
                view.now(),
                other.node,
                format!("by its node's clock {other} may lead for another {remaining}"),
            )
            .because(view.now(), client.node, format!("{client} {action} the role"));
        judge.fail(failure);
    }

    /// Checks SI1 when a change is proposed. The table cannot tell if the leaders that it removes may still lead.
    fn check_proposal(&mut self, change: Change, view: View<'_, Process>, judge: &mut Judge) {
        let removes = |role: RoleId, client: ProcessId, leader: &KnownLeader| match change {
            Change::Leave { role: freed, epoch } => (freed, epoch) == (role, leader.epoch),
            Change::Expire { node, session, seq } => {
                node == client.node && is_latest_renewal(node, session, seq, view)
            }
            _ => false,
        };
        let removed = self.leaders.iter().find(|((role, client), leader)| {
            removes(*role, *client, leader)
                && !leader.deadline.is_passed(view.local_time(client.node))
        });
        let Some(((role, client), leader)) = removed else { return };
        let summary = format!("a service proposes to free {role} while {client} may lead it");
        let heard = format!("{client} heard that it leads in {}", leader.epoch);
        let failure = Failure::new(&SI1, summary).because_of(leader.election, heard);
        judge.fail(failure.because(view.now(), client.node, format!("{change:?} is proposed")));
    }

    /// Checks SI2 when a client hears that it leads: no other client, and no other life, has heard of this epoch.
    fn check_epoch(
        &mut self,
        client: ProcessId,
        life: Life,
        role: RoleId,
        epoch: Epoch,
        judge: &mut Judge,
    ) {
        judge.exercised(&SI2);
        let (owner, owner_life) =
            *role_entry(&mut self.epoch_leaders, role, epoch, |epoch| epoch.0, (client, life));
        if (owner, owner_life) != (client, life) {
            let summary = format!(
                "{client} in its life {} hears that it leads {role} in {epoch}, the epoch of {owner} in its life {}",
                life.0, owner_life.0
            );
            let fact = "the client process hears of its election";
            judge.fail(Failure::new(&SI2, summary).because(judge.now(), client.node, fact));
        }
    }

    /// Handles the notice that `client` leads a role until `deadline`. This is either a new election or a renewal.
    ///
    /// A notice can arrive late. It gives no right to lead if it was meant for an earlier life of the client, if the
    /// client has left that epoch since, or if the deadline has passed on the node's clock.
    fn on_elected(
        &mut self,
        client: ProcessId,
        life: Life,
        election: EventName,
        Grant { role, epoch, deadline }: Grant,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        self.check_epoch(client, life, role, epoch, judge);
        let has_left =
            self.last_left_epochs.get(&(role, client)).is_some_and(|last_left| epoch <= *last_left);
        let is_deadline_passed = deadline.is_passed(view.local_time(client.node));
        if view.start_count(client) != life.0 || has_left || is_deadline_passed {
            return;
        }
        let known = self.leaders.get(&(role, client)).filter(|leader| leader.epoch >= epoch);
        let leader = match known {
            Some(known) if known.epoch > epoch => return,
            Some(&known) => {
                if known.deadline.is_passed(view.local_time(client.node)) {
                    self.end_term(role, client, EndReason::DeadlinePassed, view);
                    self.terms.begin(role, client, epoch, now);
                }
                KnownLeader {
                    deadline: known.deadline.max(deadline),
                    deadline_heard_at: now,
                    ..known
                }
            }
            None => {
                self.election_count += 1;
                let summary = format!("{} leads {role} in {epoch}", process_name(client));
                judge.highlight(Some(client.node), HighlightKind::Rose, summary);
                for (role, overdue) in overdue_terms(self.leaders_of(role), view) {
                    self.end_term(role, overdue, EndReason::DeadlinePassed, view);
                }
                self.terms.begin(role, client, epoch, now);
                KnownLeader { epoch, deadline, election, deadline_heard_at: now }
            }
        };
        self.leaders.insert((role, client), leader);
        judge.progress(role_progress(role, RoleChange::Leads(client, Some(leader.deadline))));
        let (first_leader, is_contested) =
            self.first_leaders.entry(role).or_insert((client, false));
        *is_contested |= *first_leader != client;
        if !self.declined.contains(&(role, client)) {
            self.liveness.on_led(role, judge);
        }
        self.check_rivals(role, epoch, client, "hears that it leads", view, judge);
    }

    /// Records which client the log has elected, according to the service on the client's node. The elected client may
    /// be cut off and never lead.
    fn record_elected(&mut self, client: ProcessId, status: &Status, view: View<'_, Process>) {
        let service = ProcessId { part: SERVICE, ..client };
        let Some(LeadershipProcess::Service(service)) = view.machine(service) else { return };
        for &id in status.roles.keys() {
            let role = service.log().app().role(id);
            if let Some((role, holder)) = role.and_then(|role| Some((role, role.holder?))) {
                self.terms.record_elected(id, holder.client, role.epoch, view.now());
            }
        }
    }

    /// Handles the status that a client sends to its service. For each role, it tells if the client wants to lead, and
    /// the last epoch that the client has left.
    fn on_status(
        &mut self,
        client: ProcessId,
        status: &Status,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        for (&role, wish) in &status.roles {
            match wish.wants {
                Some(_) => self.declined.remove(&(role, client)),
                None => self.declined.insert((role, client)),
            };
            if wish.left > Epoch(0) {
                self.on_left(role, client, wish, view, judge);
            }
            let is_wanted = wish.wants.is_some() && wish.number > WishNumber::default();
            if is_wanted {
                self.terms.record_wanted(role);
            }
            if !is_wanted || !self.members.nodes.contains(client.node) {
                self.liveness.on_withdrawn(role, client, judge);
            } else if self.liveness.is_promised_a_leader(client) {
                let has_willing_leader = self.has_willing_leader(role, view);
                self.liveness.on_wanted(role, client, has_willing_leader, judge);
            }
        }
    }

    /// Handles a client's report that it has left a role, in the epoch `wish.left` and all earlier ones.
    ///
    /// A client may leave although it still wants the role: because the role moves to another node, or because the
    /// deadline has passed.
    fn on_left(
        &mut self,
        role: RoleId,
        client: ProcessId,
        wish: &Wish,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        self.last_left_epochs.insert((role, client), wish.left);
        let leader = self.leaders.get(&(role, client));
        if leader.is_none_or(|leader| leader.epoch > wish.left) {
            return;
        }
        let was_asked_to_leave = self.yield_epochs.get(&(role, client)) == Some(&wish.left);
        let reason = match wish.wants {
            Some(_) if was_asked_to_leave => EndReason::Moved,
            _ if is_cut_off(client.node, self.members.nodes, view) => EndReason::LeftWhileCutOff,
            _ => EndReason::Left,
        };
        let reason = self.end_term(role, client, reason, view).clause();
        self.leaders.remove(&(role, client));
        judge.progress(role_progress(role, RoleChange::Resigns(client)));
        let name = process_name(client);
        let epoch = wish.left;
        let summary = format!("{name} no longer leads {role} in {epoch}: {reason}");
        judge.highlight(Some(client.node), HighlightKind::Fell, summary);
    }

    /// Judges an action of a client in a role. A process that has just resumed is not judged: it may carry out an
    /// action that it decided before the pause, when its deadline had not passed. Stores refuse such late actions (F1).
    fn on_act(
        &mut self,
        client: ProcessId,
        role: RoleId,
        epoch: Epoch,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        if self.resumed.contains(&client) {
            return;
        }
        judge.exercised(&SI3);
        let leader = self.leaders.get(&(role, client)).filter(|leader| leader.epoch == epoch);
        let clock = view.local_time(client.node);
        if leader.is_none_or(|leader| leader.deadline.is_passed(clock)) {
            let why = match (leader, self.last_left_epochs.get(&(role, client))) {
                (Some(_), _) => "its deadline has passed",
                (None, Some(last_left)) if epoch <= *last_left => "it has left that epoch",
                _ => "it has not heard that it leads",
            };
            let summary = format!("{client} acts in {role} in {epoch}, but {why}");
            judge.fail(Failure::new(&SI3, summary).because(view.now(), client.node, "it acts"));
        }
        self.check_rivals(role, epoch, client, "acts in", view, judge);
    }

    /// Ends a client's term for reports. If its deadline has passed, the term ended at the deadline, and that is also
    /// the reason. Otherwise the reason is the given one. Returns the reason.
    fn end_term(
        &mut self,
        role: RoleId,
        client: ProcessId,
        reason: EndReason,
        view: View<'_, Process>,
    ) -> EndReason {
        let Some(leader) = self.leaders.get(&(role, client)) else { return reason };
        let passed_at = view.passed_at(leader.deadline, client.node);
        let has_lost_service = self
            .service_ended_at
            .get(&client.node)
            .is_some_and(|ended| *ended > leader.deadline_heard_at);
        let reason = match passed_at {
            Some(_) if has_lost_service => EndReason::ServiceEnded,
            Some(_) => EndReason::DeadlinePassed,
            None => reason,
        };
        self.terms.end(role, client, passed_at.unwrap_or(view.now()), reason);
        reason
    }

    /// Ends the terms of leaders after their deadline. Such leaders report nothing themselves: the process hangs, or no
    /// renewal has reached it.
    fn end_overdue_terms(&mut self, view: View<'_, Process>) {
        self.terms_checked_at = view.now();
        for (role, client) in overdue_terms(self.leaders.iter(), view) {
            self.end_term(role, client, EndReason::DeadlinePassed, view);
        }
    }

    /// Forgets the state of a process that has ended.
    fn on_ended(&mut self, process: ProcessId, view: View<'_, Process>, judge: &mut Judge) {
        if process.part == SERVICE {
            self.service_ended_at.insert(process.node, view.now());
        }
        let ended = self.leaders.keys().filter(|(_, client)| *client == process);
        let ended: Vec<_> = ended.copied().collect();
        for (role, client) in ended {
            self.end_term(role, client, EndReason::ProcessEnded, view);
        }
        self.liveness.on_ended(process, judge);
        self.leaders.retain(|(_, client), _| *client != process);
        self.last_left_epochs.retain(|(_, client), _| *client != process);
        self.declined.retain(|(_, client)| *client != process);
        self.resumed.remove(&process);
    }
}

impl CopyableRule<Process> for LeaderCheck {
    /// Leaves out V2, because a search has no calm phase.
    fn fold(&self, view: View<'_, Process>, into: &mut FingerprintHasher) {
        for ((role, client), leader) in &self.leaders {
            into.set_reference_time(view.local_time(client.node));
            (*role, *client, leader.epoch, leader.deadline).fold(into);
        }
        into.set_reference_time(LocalTime(0));
        (&self.last_left_epochs, &self.epoch_leaders, &self.resumed).fold(into);
    }
}

impl CheckRule<Process> for LeaderCheck {
    const PROPERTIES: &[Property] = &[SI1, SI2, SI3, V2];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Noticed,
        EventKind::Notified,
        EventKind::Sent,
        EventKind::Written,
        EventKind::Called,
        EventKind::Crashed,
        EventKind::Halted,
        EventKind::Resumed,
        EventKind::Calm,
    ]);

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(V2, self.liveness.bound)]
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        self.members.follow(event);
        if let Some(change @ (Change::Leave { .. } | Change::Expire { .. })) =
            proposed_change(event)
        {
            self.check_proposal(change, view, judge);
        }
        match *event {
            Event::Noticed {
                to,
                notice: Layers::Upper(Notice::Elected { life, role, epoch, until }),
                ..
            } => {
                let election = EventName::of(event, view.now());
                let grant = Grant { role: *role, epoch: *epoch, deadline: *until };
                self.on_elected(to, *life, election, grant, view, judge);
            }
            // A client that contains its service as a library hears of its election in the same step.
            Event::Notified {
                from,
                notice: Layers::Upper(Notice::Elected { life, role, epoch, until }),
                ..
            } if is_library(from, view) => {
                let election = EventName::of(event, view.now());
                let grant = Grant { role: *role, epoch: *epoch, deadline: *until };
                self.on_elected(from, *life, election, grant, view, judge);
            }
            Event::Notified {
                from,
                to,
                notice: Layers::Upper(Notice::Yield { role, epoch, .. }),
            } => {
                let part = if is_library(from, view) { from.part } else { to };
                self.yield_epochs.insert((*role, ProcessId { part, ..from }), *epoch);
            }
            Event::Notified { from, notice: Layers::Upper(Notice::Status(status)), .. } => {
                if view.now().since(self.terms_checked_at) >= TERM_CHECK_INTERVAL {
                    self.end_overdue_terms(view);
                }
                self.record_elected(from, status, view);
                self.on_status(from, status, view, judge);
            }
            Event::Sent {
                from, message: Layers::Upper(Message::Act { role, epoch, .. }), ..
            } => {
                self.on_act(from, *role, *epoch, view, judge);
            }
            Event::Called { process, .. } => drop(self.resumed.remove(&process)),
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.on_ended(process, view, judge)
            }
            Event::Resumed { process } => drop(self.resumed.insert(process)),
            Event::Calm { healed } => self.liveness.on_calm(healed, view.now()),
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, Process>, judge: &mut Judge) {
        self.end_overdue_terms(view);
        self.liveness.finish(judge);
    }

    fn settled(&self) -> bool {
        self.liveness.is_settled()
    }

    fn lanes(&self) -> Vec<RoleLane> {
        self.terms.lanes()
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![("elections", self.election_count)]
    }
}

fn overdue_terms<'l>(
    leaders: impl Iterator<Item = (&'l (RoleId, ProcessId), &'l KnownLeader)>,
    view: View<'_, Process>,
) -> Vec<(RoleId, ProcessId)> {
    let mut overdue = Vec::new();
    for (&(role, client), leader) in leaders {
        if leader.deadline.is_passed(view.local_time(client.node)) {
            overdue.push((role, client));
        }
    }
    overdue
}

/// Returns true if the node cannot reach a majority.
fn is_cut_off(node: NodeId, nodes: NodeSet, view: View<'_, Process>) -> bool {
    let reaches = |other: &NodeId| {
        *other == node || view.is_connected(node, *other) && view.is_connected(*other, node)
    };
    nodes.iter().filter(reaches).count() * 2 <= nodes.len() as usize
}
