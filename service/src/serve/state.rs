//! The state that the threads of the service share.
//!
//! The election's main loop takes the lock in its hooks. So no thread may hold the lock while it gives that loop an input.
//! The thread that kills programs needs it, too. So no thread may hold it while it waits for a disk or for the log.

use super::membership::Membership;
use super::probe::Probes;
use super::programs::Programs;
use super::start;
use super::table::{Cause, Table, Transition, patience};
use crate::cluster::Cluster;
use crate::election::{duration, public_epoch};
use crate::exit::Failure;
use crate::log;
use crate::peers::Credentials;
use crate::program_file::ProgramFile;
use crate::protocol::{
    Change, DrainOrder, NodeReport, NodeState, PeerRequest, Response, Standing, TableReport,
    UNWANTED,
};
use crate::roster::Roster;
use crate::settings::Member;
use crate::socket::Sender;
use interregnum_core::leadership::{self, RoleName, SessionId};
use interregnum_core::{Life, LocalTime, NodeId, NodePart, ProcessId};
use interregnum_host::{Keys, NodeControl, names, now};
use std::collections::BTreeMap;
use std::sync::mpsc::channel;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

pub(super) struct Shared {
    pub(super) cluster: Cluster,
    pub(super) own: Member,
    pub(super) node: NodeId,
    pub(super) life: Life,
    pub(super) keys: Keys,
    pub(super) control: NodeControl,
    pub(super) roster: Mutex<Arc<Roster>>,
    probes: Probes,
    state: Mutex<State>,
    /// The time at which the content of the programs' file was taken for the last save. It is locked during a save.
    saved_at: Mutex<LocalTime>,
    /// Wakes the supervisor of the programs when one of them may have ended.
    pub(super) wake_supervisor: Condvar,
}

pub(super) struct State {
    pub(super) programs: Programs,
    /// True if the last save of the programs' file has failed.
    pub(super) is_unsaved: bool,
    /// The last result of [`start::wrong_address`], for which the election's main loop cannot wait.
    wrong_address: Option<String>,
    pub(super) table: Table,
    pub(super) membership: Membership,
    /// The connections of `regent watch`, by their numbers.
    pub(super) watchers: BTreeMap<u64, Watcher>,
    /// The reason why this node's leader of a role has stopped, until the table shows that.
    stop_reasons: BTreeMap<RoleName, String>,
    /// The state of each node that was last logged.
    logged_states: BTreeMap<NodeId, NodeState>,
    /// The start of the election. A new generation first waits for the terms of the earlier one.
    pub(super) starts_at: LocalTime,
    /// The latest session for which this node has asked the others if it is drained.
    pub(super) informed_session: Option<SessionId>,
    /// The latest session in which no majority has answered that question for a whole term.
    pub(super) uninformed_session: Option<SessionId>,
    /// The number of changes of leaders since the service started.
    pub(super) change_count: u64,
}

pub(super) struct Watcher {
    pub(super) role: RoleName,
    pub(super) sender: Sender,
    /// True if its last message came with a majority, and `None` before the first one.
    pub(super) had_majority: Option<bool>,
}

impl Shared {
    pub(super) fn new(
        cluster: Cluster,
        own: Member,
        node: NodeId,
        life: Life,
        keys: Keys,
        control: NodeControl,
        programs: Programs,
    ) -> Self {
        let roster = programs.file.roster.clone().unwrap_or_else(|| Roster::of_founders(&cluster));
        let state = Mutex::new(State {
            programs,
            is_unsaved: false,
            wrong_address: None,
            table: Table::new(cluster.settings.term),
            membership: Membership::default(),
            watchers: BTreeMap::new(),
            stop_reasons: BTreeMap::new(),
            logged_states: BTreeMap::new(),
            starts_at: now(),
            informed_session: None,
            uninformed_session: None,
            change_count: 0,
        });
        Self {
            cluster,
            own,
            node,
            life,
            keys,
            control,
            roster: Mutex::new(Arc::new(roster)),
            probes: Probes::default(),
            state,
            saved_at: Mutex::default(),
            wake_supervisor: Condvar::new(),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("a panic ends the process")
    }

    /// Returns what requests to other nodes need.
    pub(super) const fn sender(&self) -> Credentials<'_> {
        Credentials { cluster: &self.cluster, keys: &self.keys }
    }

    /// Returns the reason why this node does not know the present leaders.
    pub(super) fn lack_of_majority(&self) -> String {
        self.exclusion().unwrap_or_else(|| format!("node {} has no majority", self.own.name))
    }

    /// Makes all earlier changes of the programs' file durable. Threads that wait together share one sync. A failure is
    /// logged once, and [`Self::keep_file_current`] tries again.
    pub(super) fn save(&self) -> Result<(), Failure> {
        let asked_at = now();
        let mut saved_at = self.saved_at.lock().expect("a panic ends the process");
        if *saved_at <= asked_at {
            let taken_at = now();
            let file = self.lock().programs.file.clone();
            let saved = file.save();
            let had_failed = std::mem::replace(&mut self.lock().is_unsaved, saved.is_err());
            if let (Err(failure), false) = (&saved, had_failed) {
                log::event(&failure.message);
            }
            saved?;
            *saved_at = taken_at;
        }
        Ok(())
    }

    /// Saves the programs' file again if it is damaged.
    fn repair_file(&self) -> Result<(), Failure> {
        ProgramFile::read(&self.cluster, &self.own).map(drop).or_else(|_| self.save())
    }

    fn try_edited_addresses(&self) {
        let found = start::wrong_address(self.sender(), &self.own, &self.roster());
        self.lock().wrong_address = found;
    }

    /// Saves new addresses of host names, repeats a save that has failed, and notices damage and edits. Never returns.
    pub(super) fn keep_file_current(&self) {
        loop {
            thread::sleep(Duration::from_secs(1));
            let known = names::known();
            let mut state = self.lock();
            let is_current = !state.is_unsaved && state.programs.file.names == known;
            state.programs.file.names = known;
            drop(state);
            let _ = if is_current { self.repair_file() } else { self.save() };
            self.try_edited_addresses();
        }
    }

    /// Returns the reason why this service would not start again, or would not reach the others then.
    pub(super) fn start_obstacle(&self, checks_data: bool) -> Option<String> {
        let keys = (self.roster().members().len() > 1).then_some(&self.keys);
        if checks_data {
            self.try_edited_addresses();
        }
        let checked = self
            .repair_file()
            .and_then(|()| start::check_restart(&self.cluster, &self.own, keys, checks_data));
        checked.err().map(|failure| failure.message).or_else(|| self.lock().wrong_address.clone())
    }

    /// Kills programs when it is due, and tells the election of those that have ended. Never returns.
    pub(super) fn supervise_programs(&self) {
        // The election's queue may be full, and this thread must not wait for it.
        let (ends, unreported) = channel();
        let control = self.control.clone();
        thread::spawn(move || {
            for (part, life) in &unreported {
                control.report_exit(part, life);
            }
        });
        let report = |ended: Vec<_>| {
            for end in ended {
                ends.send(end).expect("the thread runs for ever");
            }
        };
        let mut state = self.lock();
        report(state.programs.ended_lives());
        loop {
            let supervision = state.programs.supervise(now());
            for (part, role, reason) in supervision.stopped {
                self.note_stop(&mut state, part, role, reason);
            }
            report(supervision.ended);
            self.publish(&mut state);
            let waited = self.wake_supervisor.wait_timeout(state, duration(supervision.next_look));
            state = waited.expect("a panic ends the process").0;
        }
    }

    /// Keeps the first reason why a program has stopped, if it leads.
    pub(super) fn note_stop(
        &self,
        state: &mut State,
        part: NodePart,
        role: RoleName,
        reason: &str,
    ) {
        let program = ProcessId { node: self.node, part };
        if state.table.holder(role).is_some_and(|holder| holder.client == program) {
            state.stop_reasons.entry(role).or_insert_with(|| reason.replace(char::is_control, " "));
        }
    }

    /// Tells the log, the programs and new watchers how things stand, as far as that has changed.
    pub(super) fn publish(&self, state: &mut State) {
        let now = now();
        let is_drained = state.programs.is_drained();
        let may_be_drained = state.uninformed_session > state.informed_session;
        self.log_node_states(state, now);
        for (part, life, program) in state.programs.iter_mut() {
            let Some((role, sender)) = program.role.zip(program.sender.as_ref()) else { continue };
            let mut standing = self.standing(&state.table, part, life, role, is_drained);
            // A program that has a deadline has led since before the service restarted, and keeps running.
            if may_be_drained && !is_drained && program.kill_at.is_none() {
                standing.is_drained = true;
                standing.obstacle =
                    Some(format!("no majority has told node {} if it is drained", self.own.name));
            }
            if standing != program.standing {
                sender.send(&Response::Standing(standing.clone()));
                program.standing = standing;
            }
        }
        let has_majority = state.table.has_majority(now);
        // A restarted service needs a moment to reach the others. That is no loss of the majority.
        let is_starting = !state.table.has_caught_up()
            && now.since(state.starts_at) < patience(self.cluster.settings.term);
        if is_starting {
            return;
        }
        for watcher in state.watchers.values_mut() {
            if watcher.had_majority.replace(has_majority) != Some(has_majority) {
                let change = self.present_leader(&state.table, watcher.role, has_majority);
                watcher.sender.send(&Response::Change(change));
            }
        }
    }

    fn present_leader(&self, table: &Table, name: RoleName, has_majority: bool) -> Change {
        let role = if has_majority { table.roles.get(&name) } else { None };
        let leader = role.and_then(|role| role.holder).map(|holder| holder.client.node);
        let reason = match leader {
            Some(_) => "the present state".to_owned(),
            None if has_majority => UNWANTED.to_owned(),
            None => self.lack_of_majority(),
        };
        self.change(name, role.map(|role| role.epoch), leader, reason)
    }

    pub(super) fn standing(
        &self,
        table: &Table,
        part: NodePart,
        life: Life,
        role: RoleName,
        is_drained: bool,
    ) -> Standing {
        let program = ProcessId { node: self.node, part };
        let holder = table.holder(role);
        let is_leader =
            holder.is_some_and(|holder| (holder.client, holder.number.life) == (program, life));
        let has_majority = table.has_majority(now());
        let is_waiting = table.roles.get(&role).is_some_and(|role| role.waiting.contains(&program));
        let own_name = &self.own.name;
        let obstacle = match holder {
            _ if is_drained => Some(format!("node {own_name} is drained")),
            _ if !has_majority => Some(self.lack_of_majority()),
            Some(holder) if is_waiting => {
                Some(format!("node {} has the role", self.name(holder.client.node)))
            }
            _ => None,
        };
        Standing { is_drained, is_leader, is_queued: is_waiting && has_majority, obstacle }
    }

    fn log_node_states(&self, state: &mut State, now: LocalTime) {
        let is_informed = state.table.has_caught_up() && self.exclusion().is_none();
        if !is_informed {
            return;
        }
        for node in self.roster().members().iter() {
            let node_state = state.table.node_state(node, now);
            let old_state = state.logged_states.insert(node, node_state);
            let text = match node_state {
                _ if old_state == Some(node_state) => continue,
                NodeState::Up => "is up",
                NodeState::Silent => "is silent",
                NodeState::Down if old_state.is_some() => "is down",
                NodeState::Unknown if node == self.node => "has no majority",
                NodeState::Down | NodeState::Unknown => continue,
            };
            log::event(format!("node {} {text}", self.name(node)));
        }
    }

    fn change(
        &self,
        role: RoleName,
        epoch: Option<leadership::Epoch>,
        leader: Option<NodeId>,
        reason: String,
    ) -> Change {
        Change {
            time: log::timestamp(),
            role: role.to_string(),
            leader: leader.map(|node| self.name(node)),
            epoch: epoch.map(|epoch| public_epoch(self.cluster.settings.generation, epoch)),
            reason,
        }
    }

    /// Logs a change of a leader with its reason, and sends it to the role's watchers.
    pub(super) fn announce(
        &self,
        state: &mut State,
        Transition { role, epoch, leader, previous }: Transition,
    ) {
        let own_reason = state.stop_reasons.remove(&role);
        let reason = previous.map_or("the role was free".to_owned(), |(node, cause)| {
            let name = self.name(node);
            match (cause, own_reason) {
                (Cause::Expired, _) => format!("the term of node {name} ended without a renewal"),
                (Cause::Moved, _) => format!("an operator moved the role away from node {name}"),
                (Cause::Released, Some(reason)) if node == self.node => {
                    format!("the program on node {name} stopped: {reason}")
                }
                (Cause::Released, _) => format!("the program on node {name} stopped"),
            }
        });
        let change = self.change(role, Some(epoch), leader, reason);
        log::event(&change);
        state.change_count += 1;
        for watcher in state.watchers.values().filter(|watcher| watcher.role == role) {
            watcher.sender.send(&Response::Change(change.clone()));
        }
    }

    /// Answers a request of another service, or of `regent members`.
    pub(super) fn answer_peer(&self, request: PeerRequest) -> Result<NodeReport, String> {
        match request {
            PeerRequest::Report => {
                return Ok(NodeReport {
                    start_obstacle: self.start_obstacle(false),
                    ..self.report()
                });
            }
            PeerRequest::Admit { .. } => {}
            PeerRequest::Reserve { id, spare } => {
                let mut report = self.report();
                report.member.get_or_insert_default().reserved_for = Some(self.reserve(id, spare));
                return Ok(report);
            }
            PeerRequest::Spare(spare) => self.note_spare(spare),
            PeerRequest::Probe { number, nodes } => {
                let mut report = self.report();
                self.probes.answer(
                    self.sender(),
                    number,
                    nodes,
                    report.member.get_or_insert_default(),
                );
                return Ok(report);
            }
            PeerRequest::Change(stop) => self.request_change(stop),
            PeerRequest::KeepOrders(orders) => self.keep_orders(orders)?,
            PeerRequest::Drain { is_drained, version } => {
                let name = &self.own.name;
                let order = version.map(|version| DrainOrder { version, is_drained });
                let order = order.unwrap_or_else(|| self.next_order(name, is_drained, true));
                self.keep_orders([(name.to_owned(), order)].into())?;
            }
        }
        Ok(self.report())
    }

    pub(super) fn report(&self) -> NodeReport {
        let state = self.lock();
        let is_renewing = |node: &NodeId| state.table.node_state(*node, now()) == NodeState::Up;
        let holders = state
            .table
            .roles
            .iter()
            .filter_map(|(name, role)| Some((name.to_string(), role.holder?.client.node)));
        let table = state.table.has_majority(now()).then(|| TableReport {
            renewing: self.roster().members().iter().filter(is_renewing).collect(),
            holders: holders.collect(),
        });
        NodeReport {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            is_drained: state.programs.is_drained(),
            known_nodes: state.table.known_nodes(),
            programs: state.programs.reports(now()),
            has_majority: Some(state.table.has_majority(now())),
            drain_orders: Some(state.programs.file.drain_orders.clone()),
            member: Some(self.member_report(&state)),
            start_obstacle: None,
            table,
        }
    }
}
