//! Sums up the times without a leader and the changes of the leader, for each role.
//!
//! Several processes may claim a role at once, because a former leader may not know yet that it was replaced. The role has a
//! leader while one of them runs. A claim ends when its process stops, or when its lease expires.
//!
//! An election may have several short-lived winners. So the leader changes only when a winner has led for 100 ms, and has served
//! a client if any waits.

use super::latency::SHORTEST_OUTAGE;
use super::readings::{Reading, RunMeasures};
use super::table::{
    Definition, FAILOVERS, HEALTHY_FAILOVERS, LEADER_CHANGES, TIME_WITHOUT_LEADER,
    TOTAL_TIME_WITHOUT_LEADER,
};
use super::window::Window;
use crate::check::progress::RoleChange;
use crate::cluster::clock::TrueTime;
use interregnum_core::{Deadline, NodeId, ProcessId, Span};
use std::collections::BTreeMap;
use std::ops::Range;

/// A candidate that ousts a new leader within this time, and without a new fault, belongs to the same election.
const ELECTION_TIME: Span = Span::secs(1);

/// Returns the true time at which a deadline has passed on the clock of a node, if it has.
pub(super) type Clocks<'c> = &'c dyn Fn(Deadline, NodeId) -> Option<TrueTime>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ProcessState {
    Running,
    Paused,
}

#[derive(Debug, Default)]
pub(super) struct Roles {
    roles: BTreeMap<String, Role>,
    paused: Vec<ProcessId>,
    /// A shorter time without a leader is not marked as open at the end, unless a fault may have caused it.
    shortest_open: Span,
    /// True if the facts do not tell why a term has ended, so that failovers cannot be told from other changes.
    pub(super) lacks_causes: bool,
    keeps_logs: bool,
    /// False if no role has a winner. It saves a look at all roles after each result.
    has_winners: bool,
}

#[derive(Debug, Default)]
struct Role {
    is_wanted: bool,
    claims: Vec<(ProcessId, Option<Deadline>)>,
    changed_at: TrueTime,
    vacancies: Vacancies,
    /// True if a vacancy that was no ordinary handover lasted when the window ended.
    is_open: bool,
    /// The vacancies of the whole run. `None` unless a story needs them.
    log: Option<Vec<Range<TrueTime>>>,
    has_had_claim: bool,
    /// The newest claim and its time, until it counts as a change or ends.
    winner: Option<(ProcessId, TrueTime)>,
    /// The process of the last claim that has counted.
    latest: Option<(ProcessId, Fate)>,
    /// The time of the latest change that has counted, or of the first leader.
    elected_at: TrueTime,
    change_count: u64,
    failover_count: u64,
    healthy_failover_count: u64,
}

/// What has become of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Runs,
    /// The leader has stopped while it led, or the main process of its node has, on which it depends.
    Crashed,
    Resigned,
}

#[derive(Debug, Default)]
struct Vacancies {
    since: Option<TrueTime>,
    longest: Span,
    total: Span,
}

impl Vacancies {
    /// Ends the present vacancy, and adds its part in the window. `is_start` is true if no leader has counted yet.
    fn end(&mut self, at: TrueTime, is_start: bool, window: &Window) -> Option<Range<TrueTime>> {
        let since = self.since.take()?;
        let counts_from = if is_start { window.end_of_own_start(since, at) } else { since };
        let length = window.overlap(counts_from, at);
        self.longest = self.longest.max(length);
        self.total = self.total + length;
        Some(since..at)
    }
}

impl Role {
    /// Begins or ends a vacancy after a change at the time `at`.
    fn update(&mut self, at: TrueTime, paused: &[ProcessId], window: &Window) {
        let at = at.max(self.changed_at);
        self.changed_at = at;
        let is_start = self.latest.is_none() && !window.has_ended();
        let is_led = self.claims.iter().any(|(leader, _)| !paused.contains(leader));
        if self.is_wanted && !is_led {
            self.vacancies.since.get_or_insert(at);
        } else if let Some(vacancy) = self.vacancies.end(at, is_start, window)
            && let Some(log) = &mut self.log
        {
            log.push(vacancy);
        }
    }

    /// Ends the claims whose leases have expired by the time `now`, each at its own time.
    fn expire(&mut self, now: TrueTime, clocks: Clocks<'_>, paused: &[ProcessId], window: &Window) {
        let mut expired = Vec::new();
        for (leader, deadline) in &self.claims {
            if let Some(at) = deadline.and_then(|deadline| clocks(deadline, leader.node)) {
                expired.push((at.min(now), *leader));
            }
        }
        expired.sort_unstable();
        for (at, leader) in expired {
            self.end_claim(leader);
            self.update(at, paused, window);
        }
    }

    /// Returns true if the process had a claim.
    fn end_claim(&mut self, process: ProcessId) -> bool {
        let count = self.claims.len();
        self.claims.retain(|(leader, _)| *leader != process);
        self.winner.take_if(|(winner, _)| *winner == process);
        self.claims.len() < count
    }

    fn set_fate(&mut self, process: ProcessId, fate: Fate) {
        if self.latest.is_some_and(|(latest, _)| latest == process) {
            self.latest = Some((process, fate));
        }
    }

    /// Counts the winner as the leader if it has won by the time `won_by`.
    fn confirm(&mut self, won_by: TrueTime, window: &Window) {
        let Some((leader, at)) = self.winner.take_if(|(_, at)| *at <= won_by) else { return };
        let Some((former, fate)) = self.latest.replace((leader, Fate::Runs)) else {
            self.elected_at = at;
            return;
        };
        if fate == Fate::Runs
            && at.since(self.elected_at) < ELECTION_TIME
            && !window.has_fault_since(self.elected_at)
        {
            return;
        }
        self.elected_at = at;
        if former != leader && window.contains(at) {
            self.change_count += 1;
            self.failover_count += u64::from(fate != Fate::Resigned);
            self.healthy_failover_count += u64::from(fate == Fate::Runs);
        }
    }
}

impl Roles {
    pub(super) fn new(wanted: Vec<String>, shortest_open: Span) -> Self {
        let mut roles = Self { shortest_open, ..Self::default() };
        for name in wanted {
            let vacancies = Vacancies { since: Some(TrueTime::ZERO), ..Vacancies::default() };
            let role = Role { is_wanted: true, vacancies, ..Role::default() };
            roles.roles.insert(name, role);
        }
        roles
    }

    pub(super) fn keep_logs(&mut self) {
        self.keeps_logs = true;
        for role in self.roles.values_mut() {
            role.log = Some(Vec::new());
        }
    }

    /// Returns the vacancies of each role that have ended, in the whole run.
    pub(super) fn take_logs(&mut self) -> BTreeMap<String, Vec<Range<TrueTime>>> {
        let mut logs = BTreeMap::new();
        for (name, role) in &mut self.roles {
            logs.extend(role.log.take().map(|log| (name.clone(), log)));
        }
        logs
    }

    pub(super) fn is_empty(&self) -> bool {
        self.roles.is_empty()
    }

    /// Returns true if the first elections are still under way.
    pub(super) fn are_starting(&self) -> bool {
        self.has_had_leader() && self.roles.values().all(|role| role.latest.is_none())
    }

    pub(super) fn has_had_leader(&self) -> bool {
        self.roles.values().any(|role| role.has_had_claim)
    }

    /// Handles the result of a call that was made at the time `called_at`.
    #[inline]
    pub(super) fn on_service(&mut self, now: TrueTime, called_at: TrueTime, window: &Window) {
        if std::mem::take(&mut self.has_winners) {
            let won_by = called_at.min(TrueTime(now.0.saturating_sub(SHORTEST_OUTAGE.as_nanos())));
            for role in self.roles.values_mut() {
                role.confirm(won_by, window);
                self.has_winners |= role.winner.is_some();
            }
        }
    }

    /// Handles a moment at which no client waits.
    #[inline]
    pub(super) fn on_idle(&mut self, now: TrueTime, window: &Window) {
        self.on_service(now, now, window);
    }

    pub(super) fn on_change(
        &mut self,
        at: TrueTime,
        name: &str,
        change: RoleChange,
        clocks: Clocks<'_>,
        window: &Window,
    ) {
        if !self.roles.contains_key(name) {
            let log = self.keeps_logs.then(Vec::new);
            self.roles.insert(name.to_owned(), Role { log, ..Role::default() });
        }
        let Some(role) = self.roles.get_mut(name) else { return };
        role.expire(at, clocks, &self.paused, window);
        match change {
            // A process may hear of a lease that is already over.
            RoleChange::Leads(leader, Some(until)) if clocks(until, leader.node).is_some() => {}
            RoleChange::Leads(leader, until) => {
                let winner = role.winner;
                let is_renewal = role.end_claim(leader);
                role.claims.push((leader, until));
                role.update(at, &self.paused, window);
                role.has_had_claim = true;
                if is_renewal {
                    role.set_fate(leader, Fate::Runs);
                }
                role.winner = if is_renewal { winner } else { Some((leader, at)) };
                self.has_winners |= !is_renewal;
            }
            RoleChange::Loses(leader) => _ = role.end_claim(leader),
            RoleChange::Resigns(leader) | RoleChange::IsReleased(leader) => {
                if role.winner.is_some_and(|(winner, _)| winner == leader) {
                    role.confirm(at, window);
                }
                if role.end_claim(leader) {
                    role.set_fate(leader, Fate::Resigned);
                }
            }
            RoleChange::Wanted(is_wanted) => role.is_wanted = is_wanted,
        }
        role.update(at, &self.paused, window);
    }

    pub(super) fn on_stop(
        &mut self,
        now: TrueTime,
        process: ProcessId,
        clocks: Clocks<'_>,
        window: &Window,
    ) {
        for role in self.roles.values_mut() {
            role.expire(now, clocks, &self.paused, window);
            if role.latest.is_none() {
                role.confirm(now, window);
            }
            if let Some((latest, _)) = role.latest
                && role.claims.iter().any(|(leader, _)| *leader == latest)
                && (process == latest || process == ProcessId::main(latest.node))
            {
                role.set_fate(latest, Fate::Crashed);
            }
            role.end_claim(process);
        }
        self.set_state(now, process, ProcessState::Running, clocks, window);
    }

    pub(super) fn set_state(
        &mut self,
        now: TrueTime,
        process: ProcessId,
        state: ProcessState,
        clocks: Clocks<'_>,
        window: &Window,
    ) {
        for role in self.roles.values_mut() {
            role.expire(now, clocks, &self.paused, window);
        }
        self.paused.retain(|other| *other != process);
        if state == ProcessState::Paused {
            self.paused.push(process);
        }
        for role in self.roles.values_mut() {
            role.update(now, &self.paused, window);
        }
    }

    /// Marks the vacancies that last when the window ends.
    pub(super) fn end_window(&mut self, now: TrueTime, clocks: Clocks<'_>, window: &Window) {
        for role in self.roles.values_mut() {
            role.expire(now, clocks, &self.paused, window);
            let Some(since) = role.vacancies.since else { continue };
            let is_handover = role.latest.is_none_or(|(_, fate)| fate == Fate::Resigned);
            let follows_fault = !is_handover && window.has_fault_since(TrueTime::ZERO);
            role.is_open = follows_fault || window.overlap(since, now) >= self.shortest_open;
        }
    }

    /// Counts the vacancies that last until the end of the run.
    pub(super) fn finish(&mut self, now: TrueTime, window: &Window) {
        for role in self.roles.values_mut() {
            role.vacancies.end(now, false, window);
        }
    }

    pub(super) fn read(&self, measures: &mut RunMeasures, counts: &mut Vec<(&'static str, u64)>) {
        if self.roles.is_empty() {
            return;
        }
        let is_open = self.roles.values().any(|role| role.is_open);
        let mut read = |measure: &Definition, value_of: fn(&Role) -> u64| {
            let (value, name) = self.worst(value_of);
            let role = (self.roles.len() > 1 && value > 0).then(|| name.to_owned());
            measures.set(Reading { role, is_open, ..Reading::new(measure, value) });
            value
        };
        let longest_ns = read(&TIME_WITHOUT_LEADER, |role| role.vacancies.longest.as_nanos());
        let total_ns = read(&TOTAL_TIME_WITHOUT_LEADER, |role| role.vacancies.total.as_nanos());
        if !self.lacks_causes {
            read(&FAILOVERS, |role| role.failover_count);
            let healthy_count = read(&HEALTHY_FAILOVERS, |role| role.healthy_failover_count);
            if healthy_count > 0 {
                counts.push(("healthy_leaders_lost", healthy_count));
            }
        }
        let change_count = read(&LEADER_CHANGES, |role| role.change_count);
        counts.push(("max_ms_without_leader", longest_ns / 1_000_000));
        counts.push(("ms_without_leader", total_ns / 1_000_000));
        counts.push(("leader_changes_after_start", change_count));
    }

    /// Returns the highest value of all roles, and the first role that has it.
    fn worst(&self, value_of: fn(&Role) -> u64) -> (u64, &str) {
        let mut worst = (0, "");
        for (name, role) in &self.roles {
            if value_of(role) > worst.0 {
                worst = (value_of(role), name);
            }
        }
        worst
    }
}
