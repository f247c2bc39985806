//! Checks SI8, V15, V16, V17, V22 and V23: the agreed changes decide who leads, requests reach the table of roles, healthy
//! leaders keep their roles, roles return to their homes, agreed moves are carried out, and unused roles are deleted.
//!
//! The evidence is what processes write to the log, and what users and clients ask for. [`ExpectedRoles`] gives the
//! state that follows from the agreed changes.

use super::expected_roles::{Ended, ExpectedRole, ExpectedRoles};
use super::waits::Waits;
use crate::leadership::checks::evidence::healthy_nodes::{CHANGES, HealthyNodes};
use crate::leadership::checks::evidence::proposals::change_in;
use crate::leadership::checks::evidence::service_restarts::ServiceRestarts;
use crate::leadership::planted_bugs::Planted;
use crate::leadership::process::Process;
use crate::leadership::properties::{SI8, V15, V16, V17, V22, V23};
use crate::leadership::settings::{LeadershipSettings, clock_error};
use crate::leadership::workload::Users;
use interregnum_core::consensus::{Consensus, LogSlot};
use interregnum_core::leadership::{
    Call, Change, Epoch, LastKnownChange, MIN_RENEWALS, News, Notice, RoleId, Roles, SERVICE,
    STORE, Status, Terms, Wish, WishNumber,
};
use interregnum_core::paxos::eras::{self, Stoppable};
use interregnum_core::paxos::{self, Ballot};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use litemap::LiteMap;
use std::collections::{BTreeMap, BTreeSet};

/// The number of the first client process of a node.
const FIRST_CLIENT: NodePart = NodePart(STORE.0 + 1);

/// A table is compared as a whole so often that each comparison costs as much as one of so many roles, on average.
const ROLES_PER_COMPARISON: usize = 16;

/// A role waits for its home through any number of elections elsewhere.
const ANY_EPOCH: Epoch = Epoch(0);

/// The order of the records of one slot. An earlier era may have entries after its stop, which are never applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    era: u64,
    is_chosen: bool,
    ballot: Ballot,
}

#[derive(Debug)]
pub(crate) struct RoleTableCheck {
    /// The entry of each later slot that has the highest rank. Once a slot is applied, this is the chosen entry. `None`
    /// stands for an entry without a change.
    entries: BTreeMap<LogSlot, (Rank, Option<Change>)>,
    /// The latest input with which a service may have applied entries, until its table is judged.
    unjudged_step: Option<(NodeId, EventName)>,
    /// The last slot that any node has applied, as far as the check has seen.
    applied: LogSlot,
    expected: ExpectedRoles,
    healthy: HealthyNodes,
    service_restarts: ServiceRestarts,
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
    /// The roles for which a client may differ from the table without naming them in its status.
    involvements: BTreeSet<(ProcessId, RoleId)>,
    /// The roles that the latest entries may have changed, and those that wait for something.
    changed_roles: BTreeSet<RoleId>,
    /// The number of times that only these roles were compared, since the whole table was.
    partial_comparisons: usize,
    /// The time at which a user last asked a client to leave a role, or at which a late request for a left role was applied.
    left_at: LiteMap<(RoleId, ProcessId), TrueTime>,
    /// The roles that a user has asked a client to leave in its present life, and that no user has wanted there since.
    left_roles: BTreeSet<(RoleId, ProcessId)>,
    /// The roles that a user of a client has wanted for one period, and these clients.
    wanted_for_period: BTreeSet<(RoleId, ProcessId)>,
    /// The watchers of each client for which the table has a newer change, and since when.
    open_watches: LiteMap<ProcessId, LiteMap<(RoleId, LastKnownChange), TrueTime>>,
    /// The nodes whose session was renewed in the calm phase, which follows the faults.
    renewed_nodes: NodeSet,
    /// The clients on healthy nodes none of whose requests was found in the table in the calm phase. `None` before it.
    unheard_clients: Option<BTreeSet<ProcessId>>,
    request_waits: Waits,
    home_waits: Waits,
    move_waits: Waits,
    deletion_waits: Waits,
}

impl RoleTableCheck {
    pub(crate) fn new(settings: &LeadershipSettings, load: &Users, scenario: &Scenario) -> Self {
        // The bounds follow from the settings that all nodes share. If nodes have other settings, only SI8 is judged.
        let has_bounds = scenario.node_settings.is_empty();
        let if_shared = |bound| if has_bounds { bound } else { Span::secs(1_000_000) };
        let request_bound = settings.request_bound(load, scenario);
        let Terms { session, beat, rate } = settings.session_terms(scenario);
        let settling_time =
            rate.longest_real_time(settings.homes.map_or(Span::ZERO, |time| time.0));
        // A service that starts needs a few beats until its first renewal.
        let quiet_time = if_shared(session + beat.times(MIN_RENEWALS));
        Self {
            entries: BTreeMap::new(),
            unjudged_step: None,
            applied: LogSlot::ZERO,
            expected: ExpectedRoles::default(),
            healthy: HealthyNodes::new(scenario),
            service_restarts: ServiceRestarts::new(session, quiet_time),
            has_library: settings.library,
            recovery_bound: if_shared(settings.leader_bound(load, scenario)),
            request_bound,
            awaits_requests: has_bounds && load.users > 0,
            open_requests: LiteMap::new(),
            involvements: BTreeSet::new(),
            changed_roles: BTreeSet::new(),
            partial_comparisons: 0,
            left_at: LiteMap::new(),
            left_roles: BTreeSet::new(),
            wanted_for_period: BTreeSet::new(),
            open_watches: LiteMap::new(),
            renewed_nodes: NodeSet::EMPTY,
            unheard_clients: None,
            request_waits: Waits::new(&V15, request_bound),
            // One request plans the move, and one gives up the role.
            home_waits: Waits::new(&V17, settling_time + request_bound.times(2)),
            move_waits: Waits::new(&V22, request_bound),
            deletion_waits: Waits::new(
                &V23,
                clock_error(scenario).longest_real_time(session) + request_bound,
            ),
        }
    }

    /// Returns the client that the table names for this process.
    fn client_of(&self, process: ProcessId) -> ProcessId {
        if self.has_library { ProcessId { part: FIRST_CLIENT, ..process } } else { process }
    }

    /// Returns the process that contains a client of the table.
    fn process_of(&self, client: ProcessId) -> ProcessId {
        if self.has_library { ProcessId { part: SERVICE, ..client } } else { client }
    }

    /// Returns true if a client runs and is not paused.
    fn runs(&self, client: ProcessId, view: View<'_, Process>) -> bool {
        let process = self.process_of(client);
        view.is_up(process) && !view.is_stopped(process)
    }

    /// Returns true if a client has restarted since this life.
    fn has_restarted(&self, client: ProcessId, life: Life, view: View<'_, Process>) -> bool {
        view.start_count(self.process_of(client)) > life.0
    }

    const fn role_waits(&self) -> [&Waits; 3] {
        [&self.home_waits, &self.move_waits, &self.deletion_waits]
    }

    /// Records an entry that a node accepts, or has heard to be chosen.
    fn on_record(&mut self, era: u64, record: &paxos::Record<Stoppable<Roles<Planted>>>) {
        let (slot, is_chosen, ballot, entry) = match record {
            paxos::Record::Accepted { slot, ballot, entry } => (*slot, false, *ballot, entry),
            paxos::Record::Chosen { slot, entry } => (*slot, true, Ballot::NONE, entry),
            _ => return,
        };
        let rank = Rank { era, is_chosen, ballot };
        if slot > self.applied && self.entries.get(&slot).is_none_or(|known| known.0 < rank) {
            self.entries.insert(slot, (rank, change_in(entry)));
        }
    }

    /// Judges the table after the latest step of a service, if that has applied new entries.
    fn judge_table(&mut self, view: View<'_, Process>, judge: &mut Judge) {
        let Some((node, step)) = self.unjudged_step else { return };
        // The machine cannot be read in the middle of its step.
        let Some(log) = view.machine(ProcessId::main(node)).and_then(Layered::layer) else {
            return;
        };
        self.unjudged_step = None;
        if log.applied() <= self.applied {
            return;
        }
        while self.applied < log.applied() {
            self.applied = self.applied.next();
            if let Some((_, Some(change))) = self.entries.remove(&self.applied) {
                self.apply(&change, step, view, judge);
            }
        }
        judge.exercised(&SI8);
        self.partial_comparisons += 1;
        if self.partial_comparisons * ROLES_PER_COMPARISON >= self.expected.roles.len() {
            self.partial_comparisons = 0;
            self.changed_roles.extend(self.expected.roles.keys());
            self.changed_roles.extend(log.app().roles().map(|(id, _)| id));
        }
        let Some((id, difference)) = self.difference_to(log.app()) else {
            return self.judge_waits(step, view, judge);
        };
        let failure =
            Failure::new(&SI8, format!("{id} on {node} after {}: {difference}", self.applied));
        judge.fail(failure.because_of(step, "the node applies the agreed changes"));
    }

    /// Returns the changed roles that still exist.
    fn changed(&self) -> impl Iterator<Item = (&RoleId, &ExpectedRole)> {
        self.changed_roles.iter().filter_map(|id| Some((id, self.expected.roles.get(id)?)))
    }

    /// Returns the first changed role in which a node's table differs from the expected one.
    fn difference_to(&self, table: &Roles<Planted>) -> Option<(RoleId, String)> {
        for id in &self.changed_roles {
            if table.role(*id).is_some() && !self.expected.roles.contains_key(id) {
                return Some((*id, "the role was deleted".to_owned()));
            }
        }
        self.changed().find_map(|(id, expected)| {
            let difference = match table.role(*id) {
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
            Some((*id, difference?))
        })
    }

    /// Applies an agreed change to the expected table, and judges the end of sessions and terms on healthy nodes.
    fn apply(
        &mut self,
        change: &Change,
        step: EventName,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        let has_recovered = self.healthy.recovered_at(self.recovery_bound, now).is_some();
        match *change {
            Change::Renew { .. } => {}
            Change::Open { .. } | Change::Expire { .. } => {
                self.changed_roles.extend(self.expected.roles.keys())
            }
            Change::Want { role, client, .. } => {
                self.changed_roles.insert(role);
                self.involvements.insert((client, role));
            }
            Change::Withdraw { role, .. }
            | Change::Leave { role, .. }
            | Change::Move { role, .. }
            | Change::Delete { role, .. } => _ = self.changed_roles.insert(role),
        }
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
            self.home_waits.open.remove(&(*role, ANY_EPOCH));
        }
        // The table forgets the requests for a deleted role, so a late one may elect a client that has left the role long
        // ago. The client must then leave it again.
        if let Change::Want { client, role, .. } = *change
            && self.left_roles.contains(&(role, client))
        {
            self.left_at.insert((role, client), now);
        }
        let Some(ended) = self.expected.apply(change) else { return };
        let healthy = self.healthy.nodes(view);
        let (node, summary) = match ended {
            Ended::Session(node) => (node, format!("the session of {node} expires")),
            Ended::Term { role, epoch, client, life, is_move } => {
                let has_left = self
                    .left_at
                    .get(&(role, client))
                    .is_some_and(|left_at| now.since(*left_at) <= self.request_bound.times(2));
                let has_period = self.wanted_for_period.contains(&(role, client));
                // A late request may elect a life that has ended long ago. The service must then free the role.
                let is_gone = !self.runs(client, view) || self.has_restarted(client, life, view);
                if is_move || has_left || has_period || is_gone {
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
        judge.fail(Failure::new(&V16, summary).because_of(step, format!("applies {change:?}")));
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
        let recovers_at = self.healthy.recovers_at(self.recovery_bound);
        let judged_from = if healthy.contains(client.node) { recovers_at } else { None };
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
        let involved = self.involvements.range((client, RoleId(0))..=(client, RoleId(u32::MAX)));
        let mut ids =
            Vec::from_iter(involved.map(|(_, id)| *id).chain(status.roles.keys().copied()));
        ids.sort_unstable();
        ids.dedup();
        for id in &ids {
            let Some(role) = self.expected.roles.get(id) else { continue };
            let wish = status.roles.get(id).copied().unwrap_or_default();
            let key = (*id, client);
            if is_in_table(role, client, wish) {
                if wish.wants.is_none() {
                    self.involvements.remove(&(client, *id));
                }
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
            self.involvements.insert((client, *id));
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
                let why = "the client process makes this request";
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
        let open_watches = self.open_watches.entry(client).or_default();
        open_watches.retain(|watch, since| {
            let is_open = status.watches.contains(watch);
            if let Some(deadline) = deadline(*since)
                && !is_open
            {
                self.request_waits.on_event(deadline);
            }
            is_open
        });
        for &(id, after) in &status.watches {
            let latest = self.expected.roles.get(&id).map_or(0, |role| role.change_count);
            if latest <= after.unwrap_or(0) {
                continue;
            }
            let open_since = *open_watches.entry((id, after)).or_insert(now);
            if deadline(open_since).is_some_and(|deadline| now > deadline) {
                judge.exercised(&V15);
                let took = now.since(open_since);
                let summary = format!(
                    "a watcher of {id} at {client} is not told of change {latest} for {took}; the bound is {}",
                    self.request_bound
                );
                let why = "the client process waits for a change that is agreed";
                judge.fail(Failure::new(&V15, summary).because(open_since, client.node, why));
                return;
            }
        }
    }

    fn judge_waits(&mut self, step: EventName, view: View<'_, Process>, judge: &mut Judge) {
        self.check_homes(step, view, judge);
        self.check_moves(step, view, judge);
        self.check_unused_roles(step, judge);
        let waiting = self.role_waits().into_iter().flat_map(|waits| waits.open.keys());
        self.changed_roles = waiting.map(|(id, _)| *id).collect();
    }

    /// Finds agreed moves whose role has not been given up for too long.
    fn check_moves(&mut self, step: EventName, view: View<'_, Process>, judge: &mut Judge) {
        let healthy = self.healthy.nodes(view);
        let roles = &self.expected.roles;
        let recovers_at = self.healthy.recovers_at(self.recovery_bound);
        let moving = self.changed().filter_map(|(id, role)| {
            let leader = role.planned_move.and(role.leader)?;
            let is_healthy = healthy.contains(leader.node) && self.runs(leader, view);
            let judged_from = if is_healthy { recovers_at } else { None };
            Some(((*id, role.epoch), judged_from))
        });
        let moving = moving.collect();
        if let Some((id, wait)) = self.move_waits.follow(moving, |_| true, step, judge)
            && let Some(leader) = roles[&id].leader
        {
            let took = view.now().since(wait.since);
            let bound = self.move_waits.bound;
            let summary = format!(
                "{leader} has not given up {id} for {took}, although the role is to move; the bound is {bound}"
            );
            let why = format!("the move is agreed: the node applies the entry Move for {id}");
            judge.fail(Failure::new(&V22, summary).because_of(wait.step, why));
        }
    }

    /// Finds roles that have not returned to their home node for too long, although a client there waits for them.
    fn check_homes(&mut self, step: EventName, view: View<'_, Process>, judge: &mut Judge) {
        let config = view.config(ProcessId::main(NodeId(0)));
        let Some(config) = config.filter(|config| config.homes.is_some()) else { return };
        let healthy = self.healthy.nodes(view);
        let roles = &self.expected.roles;
        let recovers_at = self.healthy.recovers_at(self.recovery_bound);
        let away = self.changed().filter_map(|(id, role)| {
            let home = config.home_of(*id);
            if role.leader?.node == home || !role.is_wanted_on(home) || role.was_moved_by_user {
                return None;
            }
            let judged_from = if healthy.contains(home) { recovers_at } else { None };
            Some(((*id, ANY_EPOCH), judged_from))
        });
        let away = away.collect();
        let is_home = |id| {
            roles
                .get(&id)
                .and_then(|role| role.leader)
                .is_some_and(|leader| leader.node == config.home_of(id))
        };
        if let Some((id, wait)) = self.home_waits.follow(away, is_home, step, judge) {
            let home = config.home_of(id);
            let took = view.now().since(wait.since);
            let summary = format!(
                "{id} has not returned to {home} for {took}, although a client process there waits for it; the bound is {}",
                self.home_waits.bound
            );
            judge.fail(
                Failure::new(&V17, summary).because_of(wait.step, "the role is led elsewhere"),
            );
        }
    }

    /// Finds roles that the table keeps for too long, although no client uses them.
    fn check_unused_roles(&mut self, step: EventName, judge: &mut Judge) {
        let recovers_at = self.healthy.recovers_at(self.recovery_bound);
        let roles = &self.expected.roles;
        let unused = self.changed().filter(|(_, role)| role.is_unused());
        let unused = unused.map(|(id, role)| ((*id, role.epoch), recovers_at)).collect();
        let is_deleted = |id| !roles.contains_key(&id);
        if let Some((id, wait)) = self.deletion_waits.follow(unused, is_deleted, step, judge) {
            let took = judge.now().since(wait.since);
            let summary =
                format!("no client process has used {id} for {took}, and it still exists");
            let why = "no client process leads or wants the role";
            judge.fail(Failure::new(&V23, summary).because_of(wait.step, why));
        }
    }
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
        EventKind::Delivered,
        EventKind::DiskDone,
        EventKind::Notified,
        EventKind::Called,
    ]));

    /// The bounds of roles include the recovery before them, so that the calm phase can last until they are judged.
    fn bounds(&self) -> Vec<(Property, Span)> {
        let of_roles =
            self.role_waits().map(|waits| (*waits.property, self.recovery_bound + waits.bound));
        [(V15, self.request_bound), (V16, self.recovery_bound)]
            .into_iter()
            .chain(of_roles)
            .collect()
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        self.judge_table(view, judge);
        match *event {
            Event::Delivered { to: process, message: Layers::Lower(_), .. }
            | Event::DiskDone { process, ticket: Layers::Lower(_), .. } => {
                self.unjudged_step = Some((process.node, EventName::of(event, view.now())));
            }
            Event::Written { process, at, record: Layers::Lower(eras::Record::Log(record)) } => {
                self.on_record(self.healthy.members.era_of(process.node, at.volume), record);
            }
            Event::Notified { from, notice: Layers::Upper(Notice::Status(status)), .. } => {
                self.on_status(self.client_of(from), status, view, judge);
            }
            Event::Called { process, call: Layers::Upper(Call::Leave { role }), .. } => {
                self.left_roles.insert((*role, self.client_of(process)));
                self.left_at.insert((*role, self.client_of(process)), view.now());
            }
            Event::Called { process, call: Layers::Upper(Call::WantFor { role, .. }), .. } => {
                self.left_roles.remove(&(*role, self.client_of(process)));
                self.wanted_for_period.insert((*role, self.client_of(process)));
            }
            Event::Called { process, call: Layers::Upper(Call::Want { role, .. }), .. } => {
                self.left_roles.remove(&(*role, self.client_of(process)));
                // The last period may just have ended, and the log not know it yet.
                if self.wanted_for_period.remove(&(*role, self.client_of(process))) {
                    self.left_at.insert((*role, self.client_of(process)), view.now());
                }
            }
            _ if !CHANGES.contains(event.kind()) || !self.healthy.follow(event, view) => {}
            _ => {
                if let Event::Written { .. } = event {
                    // The members have changed.
                    self.unheard_clients = None;
                }
                for waits in [
                    &mut self.request_waits,
                    &mut self.home_waits,
                    &mut self.move_waits,
                    &mut self.deletion_waits,
                ] {
                    waits.on_change(judge);
                }
                self.service_restarts.on_change(event, &self.healthy, view);
                if let Event::Crashed { process, .. } | Event::Halted { process, .. } = *event {
                    let process = self.client_of(process);
                    self.left_roles.retain(|(_, client)| *client != process);
                    self.open_requests.retain(|(_, client), _| *client != process);
                    self.open_watches.remove(&process);
                }
            }
        }
    }

    fn finish(&mut self, view: View<'_, Process>, judge: &mut Judge) {
        let overdue = self.role_waits().into_iter().find(|waits| waits.is_overdue);
        if let Some((_, wait)) = overdue.and_then(|waits| waits.open.first()) {
            self.judge_waits(wait.step, view, judge);
        }
    }

    /// Returns true if the table is known to hold a request of each client on a healthy node, and no role is overdue.
    fn settled(&self) -> bool {
        !self.awaits_requests
            || self.healthy.healed.is_some_and(NodeSet::is_empty)
            || self.unheard_clients.as_ref().is_some_and(BTreeSet::is_empty)
                && !self.role_waits().iter().any(|waits| waits.is_overdue)
    }
}
