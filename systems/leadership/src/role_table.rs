//! Checks SI8, V15, V16, V17, V22 and V23: the agreed changes decide who leads, requests reach the table of roles, healthy
//! leaders keep their roles, roles return to their homes, agreed moves are carried out, and unused roles are deleted.
//!
//! The evidence is what processes write to the log, and what users and clients ask for. [`ExpectedRoles`] gives the
//! state that follows from the agreed changes.

use crate::ended_waits::EndedWaits;
use crate::expected_roles::{Ended, ExpectedRole, ExpectedRoles};
use crate::healthy_nodes::{CHANGES, HealthyNodes};
use crate::planted_bugs::Planted;
use crate::process::Process;
use crate::properties::{SI8, V15, V16, V17, V22, V23};
use crate::service_restarts::ServiceRestarts;
use crate::unused_roles::UnusedRoles;
use interregnum_core::consensus::{Consensus, LogEntry, LogSlot};
use interregnum_core::leadership::{
    Call, Change, Epoch, LastKnownChange, News, Notice, RoleId, Roles, SERVICE, STORE, Status,
    Timer, Wish, WishNumber,
};
use interregnum_core::paxos::{self, Ballot};
use interregnum_core::{Layered, Layers, NodeId, NodePart, NodeSet, ProcessId, Span};
use interregnum_sim::check::{CheckRule, Failure, Judge, Property, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use litemap::LiteMap;
use std::collections::{BTreeMap, BTreeSet};

/// The number of the first client process of a node.
const FIRST_CLIENT: NodePart = NodePart(STORE.0 + 1);

/// The check of SI8, V15, V16, V17, V22 and V23.
#[derive(Debug)]
pub(super) struct RoleTableCheck {
    /// The entry of each later slot that was accepted in the highest ballot. Once a slot is applied, this is the chosen
    /// entry. `None` stands for an entry without a change.
    entries: BTreeMap<LogSlot, (Option<Ballot>, Option<Change>)>,
    /// The last slot that any node has applied, as far as the check has seen.
    applied: LogSlot,
    expected: ExpectedRoles,
    healthy: HealthyNodes,
    service_restarts: ServiceRestarts,
    unused_roles: UnusedRoles,
    /// True if each node has one program, which contains the service. The table names it by the number of the first client.
    has_library: bool,
    /// The longest time until every healthy node has a session after a change.
    recovery_bound: Span,
    /// The longest time until a request is in the log.
    request_bound: Span,
    /// True if the calm phase, which follows the faults, lasts until requests of all healthy clients are in the table.
    awaits_requests: bool,
    /// The requests that differ from the table, and since when.
    open_requests: LiteMap<(RoleId, ProcessId), (Request, TrueTime)>,
    /// The time at which a user last asked a client to leave a role.
    left_at: LiteMap<(RoleId, ProcessId), TrueTime>,
    /// The roles that a user of a client has wanted for one period, and these clients.
    wanted_for_period: BTreeSet<(RoleId, ProcessId)>,
    /// The watchers of each client for which the table has a newer change, and since when.
    open_watches: LiteMap<(RoleId, ProcessId, LastKnownChange), TrueTime>,
    /// The roles that are led elsewhere although a client of their home waits for them, and since when.
    away_from_home: LiteMap<RoleId, TrueTime>,
    /// The epoch and the leader of each role that is to be given up for a move, and since when.
    open_moves: LiteMap<RoleId, (Epoch, ProcessId, TrueTime)>,
    /// The nodes whose session was renewed in the calm phase, which follows the faults.
    renewed_nodes: NodeSet,
    /// The clients on healthy nodes none of whose requests was found in the table in the calm phase. `None` before it.
    unheard_clients: Option<BTreeSet<ProcessId>>,
    request_waits: EndedWaits,
    home_waits: EndedWaits,
    move_waits: EndedWaits,
}

impl RoleTableCheck {
    /// `recovery_bound` is the bound of V2, and `request_bound` the longest time until a request is in the log.
    pub(super) fn new(
        healthy: HealthyNodes,
        service_restarts: ServiceRestarts,
        unused_roles: UnusedRoles,
        has_library: bool,
        recovery_bound: Span,
        request_bound: Span,
        awaits_requests: bool,
    ) -> Self {
        Self {
            entries: BTreeMap::new(),
            applied: LogSlot::ZERO,
            expected: ExpectedRoles::default(),
            healthy,
            service_restarts,
            unused_roles,
            has_library,
            recovery_bound,
            request_bound,
            awaits_requests,
            open_requests: LiteMap::new(),
            left_at: LiteMap::new(),
            wanted_for_period: BTreeSet::new(),
            open_watches: LiteMap::new(),
            away_from_home: LiteMap::new(),
            open_moves: LiteMap::new(),
            renewed_nodes: NodeSet::EMPTY,
            unheard_clients: None,
            request_waits: EndedWaits::new(&V15),
            home_waits: EndedWaits::new(&V17),
            move_waits: EndedWaits::new(&V22),
        }
    }

    /// Returns the client that the table names for this process.
    fn client_of(&self, process: ProcessId) -> ProcessId {
        if self.has_library { ProcessId { part: FIRST_CLIENT, ..process } } else { process }
    }

    /// Returns true if a client runs and is not paused.
    fn runs(&self, client: ProcessId, view: View<'_, Process>) -> bool {
        let part = if self.has_library { SERVICE } else { client.part };
        let process = ProcessId { part, ..client };
        view.is_up(process) && !view.is_stopped(process)
    }

    /// Returns the time from which faults are no excuse on this node, if nothing changes. Returns `None` if the node is
    /// not healthy.
    fn judged_from(&mut self, node: NodeId, view: View<'_, Process>) -> Option<TrueTime> {
        let recovers_at = self.healthy.recovers_at(self.recovery_bound)?;
        self.healthy.nodes(view).contains(node).then_some(recovers_at)
    }

    /// Judges the table of a node, if the node has applied new entries.
    fn judge_table(&mut self, node: NodeId, view: View<'_, Process>, judge: &mut Judge) {
        if self.compare_table(node, view, judge) {
            self.check_homes(view, judge);
            self.check_moves(view, judge);
            let recovers_at = self.healthy.recovers_at(self.recovery_bound);
            self.unused_roles.check(&self.expected.roles, recovers_at, node, judge);
        }
    }

    /// Records an entry that a node accepts, or has heard to be chosen.
    fn on_record(&mut self, record: &paxos::Record<Roles<Planted>>) {
        // Every ballot is below that of a chosen entry.
        let (slot, ballot, entry) = match record {
            paxos::Record::Accepted { slot, ballot, entry } => (*slot, Some(*ballot), entry),
            paxos::Record::Chosen { slot, entry } => (*slot, None, entry),
            _ => return,
        };
        let change = match entry {
            LogEntry::Order(command) => Some(command.change),
            _ => None,
        };
        if slot <= self.applied {
            return;
        }
        let latest = self.entries.entry(slot).or_insert((ballot, change));
        if latest.0.is_some_and(|latest| ballot.is_none_or(|ballot| ballot > latest)) {
            *latest = (ballot, change);
        }
    }

    /// Compares the table of a node with the expected one, if the node has applied new entries. Returns true if it has,
    /// and if both agree.
    fn compare_table(&mut self, node: NodeId, view: View<'_, Process>, judge: &mut Judge) -> bool {
        let process = ProcessId { node, part: SERVICE };
        let Some(log) = view.machine(process).and_then(Layered::layer) else { return false };
        if log.applied() <= self.applied {
            return false;
        }
        while self.applied < log.applied() {
            self.applied = self.applied.next();
            let Some((_, change)) = self.entries.remove(&self.applied) else { continue };
            if let Some(change) = change {
                self.apply(&change, view, judge);
            }
        }
        judge.exercised(&SI8);
        let expected_roles = &self.expected.roles;
        if let Some((id, _)) = log.app().roles().find(|(id, _)| !expected_roles.contains_key(id)) {
            let summary = format!("{id} on {node} after {}: the role was deleted", self.applied);
            fail_table(node, summary, judge);
            return false;
        }
        for (id, expected) in &self.expected.roles {
            let difference = match log.app().role(*id) {
                None => Some("the role is unknown".to_owned()),
                Some(role) => expected.difference_to(role).or_else(|| {
                    let rules = Planted::of(None);
                    let Some(News::Change(latest)) = role.news(&rules, None) else {
                        return (expected.leader.is_some())
                            .then(|| "no change of its leader is known".to_owned());
                    };
                    let found = (latest.number, latest.epoch, latest.leader);
                    (found != (expected.change_count, expected.epoch, expected.leader)).then(|| {
                        format!(
                            "watchers are told change {}, but the leader has changed {} times",
                            latest.number, expected.change_count
                        )
                    })
                }),
            };
            if let Some(difference) = difference {
                let summary = format!("{id} on {node} after {}: {difference}", self.applied);
                fail_table(node, summary, judge);
                return false;
            }
        }
        true
    }

    /// Applies an agreed change to the expected table, and judges the end of sessions and terms on healthy nodes.
    fn apply(&mut self, change: &Change, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        let has_recovered = self.healthy.recovered_at(self.recovery_bound, now).is_some();
        if let Change::Renew { node, .. } = change {
            if self.healthy.healed.is_some() {
                self.renewed_nodes.insert(*node);
            } else if (has_recovered || self.service_restarts.is_only_change(*node))
                && self.healthy.nodes(view).contains(*node)
            {
                judge.exercised(&V16);
            }
        }
        if let Change::Move { role, goes_home: false, .. } = change {
            self.away_from_home.remove(role);
        }
        let Some(ended) = self.expected.apply(change) else { return };
        let healthy = self.healthy.nodes(view);
        let (node, summary) = match ended {
            Ended::Session(node) => (node, format!("the session of {node} expires")),
            Ended::Term { role, epoch, client, is_move } => {
                let has_left = self
                    .left_at
                    .get(&(role, client))
                    .is_some_and(|left_at| now.since(*left_at) <= self.request_bound.times(2));
                let has_period = self.wanted_for_period.contains(&(role, client));
                if is_move || has_left || has_period || !self.runs(client, view) {
                    return judge.checked(&V16);
                }
                (client.node, format!("{client} loses {role} in {epoch}"))
            }
        };
        let is_judged = has_recovered || self.service_restarts.is_only_change(node);
        if !is_judged || !healthy.contains(node) {
            return judge.checked(&V16);
        }
        let summary = if has_recovered {
            format!("{summary}, although nothing has changed for {}", self.recovery_bound)
        } else {
            format!("{summary}, although only the service of {node} has restarted")
        };
        let why = "the change is agreed";
        judge.fail(Failure::new(&V16, summary).because(now, node, why));
    }

    /// Compares the requests of a client with the table. A request that has differed for too long is lost.
    fn on_status(
        &mut self,
        client: ProcessId,
        status: &Status,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        let healthy = self.healthy.nodes(view);
        let judged_from = self.judged_from(client.node, view);
        if self.healthy.healed.is_some() && self.unheard_clients.is_none() {
            let is_client = |process: &ProcessId| {
                process.part > STORE || self.has_library && process.part == SERVICE
            };
            let clients = view.processes().filter(is_client);
            let healthy_clients = clients.filter(|client| healthy.contains(client.node));
            self.unheard_clients =
                Some(healthy_clients.map(|client| self.client_of(client)).collect());
        }
        self.request_waits.on_judged(judge);
        let deadline =
            |since: TrueTime| judged_from.map(|at| at.max(since.after(self.request_bound)));
        for (id, role) in &self.expected.roles {
            let wish = status.roles.get(id).copied().unwrap_or_default();
            let key = (*id, client);
            if is_in_table(role, client, wish) {
                let open = self.open_requests.remove(&key);
                if let Some(deadline) = open.and_then(|open| deadline(open.1)) {
                    self.request_waits.on_event(deadline);
                }
                let is_heard = wish.wants.is_some()
                    && self.renewed_nodes.contains(client.node)
                    && self.unheard_clients.as_mut().is_some_and(|clients| clients.remove(&client));
                // Without this request, the calm phase would have lasted beyond the bound.
                if is_heard && self.awaits_requests {
                    judge.exercised(&V15);
                }
                continue;
            }
            let request = (wish.number, wish.wants.map(|_| wish.left));
            let open = self.open_requests.entry(key).or_insert((request, now));
            if open.0 != request {
                *open = (request, now);
            }
            if deadline(open.1).is_some_and(|deadline| now > deadline) {
                judge.exercised(&V15);
                let wants = if wish.wants.is_some() { "wants" } else { "does not want" };
                let took = now.since(open.1);
                let summary = format!(
                    "{client} {wants} {id}, and the table does not say so after {took}; the bound is {}",
                    self.request_bound
                );
                let why = "the client makes this request";
                judge.fail(Failure::new(&V15, summary).because(open.1, client.node, why));
                return;
            }
        }
        self.on_watches(client, status, judged_from, judge);
    }

    /// Finds watchers of a client that have not been told of a newer change for too long. `judged_from` is `None`
    /// while faults may be the reason.
    fn on_watches(
        &mut self,
        client: ProcessId,
        status: &Status,
        judged_from: Option<TrueTime>,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let deadline =
            |since: TrueTime| judged_from.map(|at| since.max(at).after(self.request_bound));
        self.open_watches.retain(|(role, watcher, after), since| {
            let is_open = *watcher != client || status.watches.contains(&(*role, *after));
            if let Some(deadline) = deadline(*since).filter(|_| !is_open) {
                self.request_waits.on_event(deadline);
            }
            is_open
        });
        for &(id, after) in &status.watches {
            let latest = self.expected.roles.get(&id).map_or(0, |role| role.change_count);
            if latest <= after.unwrap_or(0) {
                continue;
            }
            let open_since = *self.open_watches.entry((id, client, after)).or_insert(now);
            if deadline(open_since).is_some_and(|deadline| now > deadline) {
                judge.exercised(&V15);
                let took = now.since(open_since);
                let summary = format!(
                    "a watcher of {id} at {client} is not told of change {latest} for {took}; the bound is {}",
                    self.request_bound
                );
                let why = "the client waits for a change that is agreed";
                judge.fail(Failure::new(&V15, summary).because(open_since, client.node, why));
                return;
            }
        }
    }

    /// Finds agreed moves whose role has not been given up for too long.
    fn check_moves(&mut self, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        self.move_waits.on_judged(judge);
        for (&id, role) in &self.expected.roles {
            if let Some(leader) = role.leader.filter(|_| role.planned_move.is_some()) {
                self.open_moves.entry(id).or_insert((role.epoch, leader, now));
            }
        }
        for (id, (epoch, leader, since)) in self.open_moves.clone() {
            let judged_from =
                self.judged_from(leader.node, view).filter(|_| self.runs(leader, view));
            let deadline = judged_from.map(|at| since.max(at).after(self.request_bound));
            let role = self.expected.roles.get(&id);
            if role.is_none_or(|role| (role.epoch, role.leader) != (epoch, Some(leader))) {
                self.open_moves.remove(&id);
                deadline.into_iter().for_each(|deadline| self.move_waits.on_event(deadline));
            } else if deadline.is_some_and(|deadline| now > deadline) {
                judge.exercised(&V22);
                let summary = format!(
                    "{leader} has not given up {id} for {}, although the role is to move; the bound is {}",
                    now.since(since),
                    self.request_bound
                );
                let why = "the move is agreed";
                return judge.fail(Failure::new(&V22, summary).because(since, leader.node, why));
            }
        }
    }

    /// Finds roles that have not returned to their home node for too long, although a client there waits for them.
    fn check_homes(&mut self, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        let recovers_at = self.healthy.recovers_at(self.recovery_bound);
        let healthy = recovers_at.map_or(NodeSet::EMPTY, |_| self.healthy.nodes(view));
        self.home_waits.on_judged(judge);
        for (id, role) in &self.expected.roles {
            let any_node = ProcessId { node: NodeId(0), part: SERVICE };
            let Some(home) = view.config(any_node).map(|config| config.home_of(*id)) else {
                return;
            };
            let config = view.config(ProcessId { node: home, part: SERVICE });
            let Some((settling_time, rate)) =
                config.and_then(|config| Some((config.homes?, config.terms.rate)))
            else {
                continue;
            };
            // The time of the slowest clock, and a request each to plan the move and to give up the role.
            let bound = rate.longest_real_time(settling_time) + self.request_bound.times(2);
            judge.counts(&V17).bound = Some(bound);
            let judged_from = recovers_at.filter(|_| healthy.contains(home));
            let deadline = |since: TrueTime| judged_from.map(|at| since.max(at).after(bound));
            let is_away = role.leader.is_some_and(|leader| leader.node != home);
            if !is_away || !role.is_wanted_on(home) || role.was_moved_by_user {
                let has_returned = role.leader.is_some() && !is_away;
                let deadline = self.away_from_home.remove(id).and_then(deadline);
                if let Some(deadline) = deadline.filter(|_| has_returned) {
                    self.home_waits.on_event(deadline);
                }
                continue;
            }
            let since = *self.away_from_home.entry(*id).or_insert(now);
            if deadline(since).is_some_and(|deadline| now > deadline) {
                judge.exercised(&V17);
                let summary = format!(
                    "{id} has not returned to {home} for {}, although a client there waits for it; the bound is {bound}",
                    now.since(since)
                );
                let why = "the role is led elsewhere";
                return judge.fail(Failure::new(&V17, summary).because(since, home, why));
            }
        }
    }
}

fn fail_table(node: NodeId, summary: String, judge: &mut Judge) {
    let why = "the node has applied the agreed changes";
    judge.fail(Failure::new(&SI8, summary).because(judge.now(), node, why));
}

/// Returns true if the table agrees with a client's request. What an earlier life of the client asked for does not
/// count, and neither does an epoch that the client has left.
fn is_in_table(role: &ExpectedRole, client: ProcessId, wish: Wish) -> bool {
    let waiting = role.queue.iter().find(|waiting| waiting.client == client);
    let life = wish.number.life;
    match wish.wants {
        Some(_) if role.leader == Some(client) => {
            role.leader_number.life == life && role.epoch > wish.left
        }
        Some(priority) => waiting
            .is_some_and(|waiting| (waiting.number.life, waiting.priority) == (life, priority)),
        None => waiting.is_none() && role.leader != Some(client),
    }
}

/// The number of a wish and, if the client wants the role, the last term that it left. A client that was elected and
/// gave the role up between two of its status messages asks again under the same number.
type Request = (WishNumber, Option<Epoch>);

impl CheckRule<Process> for RoleTableCheck {
    const PROPERTIES: &[Property] = &[SI8, V15, V16, V17, V22, V23];
    const EVENTS: EventKinds = CHANGES.union(EventKinds::of(&[
        EventKind::Written,
        EventKind::Notified,
        EventKind::Called,
    ]));

    fn further_events(&self) -> EventKinds {
        EventKinds::of(if self.has_library { &[EventKind::Fired] } else { &[] })
    }

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![
            (V15, self.request_bound),
            (V16, self.recovery_bound),
            (V22, self.request_bound),
            (V23, self.unused_roles.bound),
        ]
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        // A program that contains the service sends its status in the middle of a step, when its table cannot be read.
        // So the table is read before each input that may cause a status.
        if let Event::Called { process, .. }
        | Event::Fired { process, timer: Layers::Upper(Timer::Beat) } = *event
            && self.has_library
        {
            self.judge_table(process.node, view, judge);
        }
        match *event {
            Event::Written { record: Layers::Lower(record), .. } => self.on_record(record),
            Event::Notified { from, notice: Layers::Upper(Notice::Status(status)), .. } => {
                if !self.has_library {
                    self.judge_table(from.node, view, judge);
                }
                self.on_status(self.client_of(from), status, view, judge);
            }
            Event::Called { process, call: Layers::Upper(Call::Leave { role }), .. } => {
                self.left_at.insert((*role, self.client_of(process)), view.now());
            }
            Event::Called { process, call: Layers::Upper(Call::WantFor { role, .. }), .. } => {
                self.wanted_for_period.insert((*role, self.client_of(process)));
            }
            Event::Called { process, call: Layers::Upper(Call::Want { role, .. }), .. } => {
                // The last period may just have ended, and the log not know it yet.
                if self.wanted_for_period.remove(&(*role, self.client_of(process))) {
                    self.left_at.insert((*role, self.client_of(process)), view.now());
                }
            }
            Event::Written { .. }
            | Event::Notified { .. }
            | Event::Called { .. }
            | Event::Fired { .. } => {}
            _ => {
                for waits in [
                    &mut self.request_waits,
                    &mut self.home_waits,
                    &mut self.move_waits,
                    &mut self.unused_roles.waits,
                ] {
                    waits.on_change(judge);
                }
                self.healthy.on_change(event, view.now());
                self.service_restarts.on_change(event, self.healthy.is_steady(), view);
                if let Event::Crashed { process, .. } | Event::Halted { process, .. } = *event {
                    let process = self.client_of(process);
                    self.open_requests.retain(|(_, client), _| *client != process);
                    self.open_watches.retain(|(_, client, _), _| *client != process);
                }
            }
        }
    }

    /// Returns true if the table is known to hold a request of each client on a healthy node.
    fn settled(&self) -> bool {
        !self.awaits_requests
            || self.healthy.healed.is_some_and(NodeSet::is_empty)
            || self.unheard_clients.as_ref().is_some_and(BTreeSet::is_empty)
    }
}
