//! Judges the promise on sick nodes: from one limit after a minority has fallen sick, the cluster does at least half the work
//! of its *dead twin*. That is the same run, in which those nodes crash instead.
//!
//! A limit can be a minute long, and most clusters cope much sooner. So a run may end early, and lasts for both limits only if
//! its cluster does badly. Only such a run needs a twin.

use super::Run;
use super::reference::{Comparison, Damage, RunReference};
use super::view::RunView;
use crate::check::common::SICK_NODES;
use crate::cluster::clock::TrueTime;
use crate::outcome::Observed;
use crate::plan::PlannedFault;
use crate::scenario::{CalmPhase, ChaosKind, Duration, Expectation, Fault, Scenario, Target};
use crate::system::System;
use crate::system::configured::ConfiguredSystem as _;
use interregnum_core::{NodeSet, Span};
use std::ops::Range;

/// The count of the work that a run has done while the promise was judged.
pub(crate) const WORK_WHILE_SICK: &str = "work_while_sick";

/// The count of the time for that work. A twin may have another limit, and no role can postpone it.
pub(crate) const TIME_WHILE_SICK: &str = "ms_while_sick";

/// The counts that only a system with this promise has.
pub(crate) const COUNTS_OF_SICK_NODES: [&str; 3] =
    [SICK_NODES.id, WORK_WHILE_SICK, TIME_WHILE_SICK];

/// Less work than this is a matter of chance, and no standard.
const MIN_WORK: u64 = 30;

/// A run fails only if it is far worse than each of so many continuations of its twin.
const TWIN_RUNS: u64 = 8;

/// The most ways to blame the faults of a run on nodes. Two sick links have four.
const MAX_TWINS: usize = 4;

/// The steps that a job has kept, or else the calls that were served, in some time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Work {
    pub(super) amount: u64,
    /// The time in which work was owed.
    pub(super) time: Span,
}

impl Work {
    fn is_half_of(self, standard: Self) -> bool {
        let own = u128::from(self.amount) * u128::from(standard.time.as_nanos());
        // Even a cluster that had no time to work before its faults must do something.
        2 * own >= u128::from(standard.amount) * u128::from(self.time.as_nanos())
            && (self.amount > 0 || self.time == Span::ZERO)
    }
}

/// The work of a run up to some time.
#[derive(Clone, Copy, Debug)]
struct Mark {
    at: TrueTime,
    amount: u64,
    excused: Span,
}

impl Mark {
    fn since(self, earlier: Self) -> Work {
        let time = self.at.since(earlier.at) - (self.excused - earlier.excused);
        Work { amount: self.amount.saturating_sub(earlier.amount), time }
    }
}

/// What a run must remember of its work.
#[derive(Debug, Default)]
pub(super) struct WorkHistory {
    /// The work from the end of the start to the first fault.
    healthy: Option<Work>,
    /// The last time at which a fault began or ended.
    changed: Option<Mark>,
    /// That time, or the last one at which the calm phase was put off.
    latest: Option<Mark>,
    /// The time from which the promise is judged, once it has come.
    judged_from: Option<Mark>,
    /// The time in which a sick node has had a role that it may keep, apart from its present term.
    excused: Span,
    /// The beginning of that term.
    excused_since: Option<TrueTime>,
    /// The time for which the calm phase has been put off.
    waited: Span,
    /// The work while the promise was judged, and true if it has been.
    pub(super) result: Option<(Work, bool)>,
    /// True if the run is compared with its twin. A run of tokio programs can have only one comparison.
    pub(super) has_twin: bool,
}

impl<S: System> Run<'_, S> {
    fn mark(&self) -> Mark {
        let observers = &self.timeline.observers;
        let amount = observers.measures.kept_steps().unwrap_or(observers.liveness.served_count);
        let at = self.timeline.time();
        let term = self.work.excused_since.map_or(Span::ZERO, |since| at.since(since));
        Mark { at, amount, excused: self.work.excused + term }
    }

    /// Returns the roles that sick nodes may keep, if the system makes the promise.
    fn kept_roles(&self) -> Option<&'static [&'static str]> {
        self.timeline.observers.liveness.guarantee.full_recovery?.roles_of_sick_nodes
    }

    /// Handles a fault that begins or ends.
    pub(super) fn note_change_of_faults(&mut self) {
        let mark = self.mark();
        let time = mark.at.since(self.timeline.observers.measures.began_at());
        self.work.healthy.get_or_insert(Work { amount: mark.amount, time });
        self.work.changed = Some(mark);
        self.work.latest = Some(mark);
        self.work.judged_from = None;
        if self.kept_roles().is_some() {
            self.next_look_at = self.next_look_at.min(mark.at);
        }
    }

    /// Follows the work and the roles while the promise is judged. Returns the time of the next look.
    pub(super) fn look_at_sick_nodes(&mut self, next_tick: TrueTime) -> TrueTime {
        if self.calm_since.is_some() {
            return TrueTime::NEVER;
        }
        let (Some(changed), Some(roles)) = (self.work.changed, self.kept_roles()) else {
            return TrueTime::NEVER;
        };
        let now = self.mark();
        // A failover may follow each term of a sick node, so these terms are no part of the limit.
        if now.since(changed).time >= self.timeline.observers.liveness.guarantee.bound {
            self.work.judged_from.get_or_insert(now);
        }
        let sick = self.sick_minorities().into_iter().fold(NodeSet::EMPTY, NodeSet::union);
        let mut holders = roles.iter().flat_map(|role| self.view().processes_in_role(role, None));
        let has_sick_holder = holders.any(|holder| sick.contains(holder.node));
        self.work.excused = now.excused;
        self.work.excused_since = has_sick_holder.then_some(now.at);
        if sick.is_empty() { TrueTime::NEVER } else { next_tick }
    }

    /// Returns true if the promise covers the work of the run.
    fn owes_work(&self) -> bool {
        let observers = &self.timeline.observers;
        let scenario = self.setup.scenario;
        let minorities = self.sick_minorities();
        // The death of more nodes may take the last copy of some data. Their twin would give up what the sick cluster must keep.
        let spare_copies = self.configured.common_tolerance().damaged_copies;
        self.kept_roles().is_some()
            && (1..=MAX_TWINS).contains(&minorities.len())
            && minorities.iter().all(|nodes| spare_copies == 0 || nodes.len() <= spare_copies)
            && !self.view().are_sick_nodes_dead()
            && observers.is_judging()
            && !observers.liveness.is_altered()
            && self.plan.untolerated_kinds.is_empty()
            && scenario.node_settings.is_empty()
            && scenario.script.is_none()
    }

    /// Returns the time until which the calm phase must wait, if it may, and if the cluster does badly beside its faults.
    pub(super) fn time_to_cope(&mut self) -> Option<TrueTime> {
        let time_left = self.plan.calm_waits_up_to? - self.work.waited;
        let mark = self.mark();
        let latest = self.work.latest?;
        let recent = mark.since(latest);
        let works = recent.is_half_of(self.work.healthy?) || !self.owes_work();
        let view = self.timeline.view(&self.cluster);
        let observers = &mut self.timeline.observers;
        let copes = works
            && !observers.liveness.has_waited(mark.at.since(latest.at).mul_div_ceil(1, 2), mark.at);
        let is_owed = observers.is_judging() && observers.liveness.can_serve(view);
        if copes || !is_owed || time_left == Span::ZERO {
            return None;
        }
        let time = mark.at.since(self.work.changed?.at).mul_div_ceil(1, 2);
        let time = time.max(super::TICK_INTERVAL).min(time_left);
        self.work.waited = self.work.waited + time;
        self.work.latest = Some(mark);
        Some(mark.at.after(time))
    }

    /// Returns each minority whose death would make all present faults idle. For a link, either end will do.
    fn sick_minorities(&self) -> Vec<NodeSet> {
        let mut choices = vec![NodeSet::EMPTY];
        for (index, state) in (0..).zip(&self.fault_states) {
            if !state.is_active || !self.plan.faults[index as usize].is_harmful() {
                continue;
            }
            let mut ends = self.view().ends_of(index);
            let link_fault = self.timeline.link_faults.iter().find(|it| it.fault_index == index);
            ends.extend(link_fault.and_then(|it| it.filter.peers.as_ref()).map(|it| it.nodes));
            let mut wider = Vec::new();
            for nodes in choices {
                wider.extend(ends.iter().map(|end| nodes.union(*end)));
            }
            wider.retain(|nodes| 2 * nodes.len() < self.cluster.all_nodes().len());
            wider.sort_unstable_by_key(|nodes| Vec::from_iter(nodes.iter()));
            wider.dedup();
            choices = wider;
        }
        choices.retain(|nodes| !nodes.is_empty());
        choices
    }

    /// Judges the promise at the end of the faults, if work has been owed for half a limit.
    #[cold]
    pub(super) fn judge_sick_nodes(&mut self) {
        let Some(from) = self.work.judged_from else { return };
        let now = self.mark();
        let work = now.since(from);
        let observers = &self.timeline.observers;
        let minorities = self.sick_minorities();
        if minorities.is_empty() {
            return;
        }
        let is_comparable =
            self.owes_work() && work.time >= observers.liveness.guarantee.bound.mul_div_floor(1, 2);
        self.work.result = Some((work, is_comparable));
        let is_normal = |healthy: Work| healthy.amount >= MIN_WORK && work.is_half_of(healthy);
        if !is_comparable || self.work.healthy.is_some_and(is_normal) {
            return;
        }
        let comparison = TwinComparison {
            twins: minorities.iter().map(|nodes| self.view().dead_twin(*nodes)).collect(),
            minorities,
            seed: self.seed,
            changed_at: self.work.changed.unwrap_or(from).at,
            period: from.at..now.at,
            work,
            unit: if observers.measures.kept_steps().is_some() { "steps" } else { "calls" },
        };
        self.work.has_twin = true;
        let is_judged = self.compare(&SICK_NODES, Box::new(comparison));
        self.work.result = Some((work, is_judged));
    }
}

impl RunView<'_> {
    fn present_faults(&self) -> impl Iterator<Item = (u32, &PlannedFault)> {
        let all = (0..).zip(&self.plan.faults);
        all.filter(|(index, it)| self.fault_states[*index as usize].is_active && it.is_harmful())
    }

    /// Returns the sets of nodes of which each has a part in all that a fault hits.
    fn ends_of(&self, fault_index: u32) -> Vec<NodeSet> {
        let affected = &self.fault_states[fault_index as usize].affected;
        let fault = &self.plan.faults[fault_index as usize].fault;
        if !affected.clients.is_empty() || fault.is(ChaosKind::ReadsOnly) {
            return Vec::new();
        }
        let Some(&(from, to)) = affected.cut_links.first() else { return vec![affected.nodes] };
        let has_part = |end: &NodeSet| {
            affected.cut_links.iter().all(|(from, to)| from.is_subset(*end) || to.is_subset(*end))
        };
        [from, to].into_iter().filter(has_part).collect()
    }

    /// Returns true if the run is its own twin.
    fn are_sick_nodes_dead(&self) -> bool {
        self.present_faults().all(|(index, planned)| {
            let affected = &self.fault_states[index as usize].affected;
            let fault = &planned.fault;
            if !affected.nodes.is_subset(self.cluster.computers()) {
                return fault.as_partition().is_some_and(|cut| cut.isolate.is_some());
            }
            (fault.is(ChaosKind::Crash) || fault.is(ChaosKind::PowerLoss))
                && self.single_processes_of(affected).is_empty()
        })
    }

    /// Returns this run up to now, with a crash in place of each present fault.
    fn dead_twin(&self, sick: NodeSet) -> Scenario {
        let start = self.plan.starts_at.unwrap_or(TrueTime::ZERO);
        let mut twin = self.plan.explicit(self.scenario);
        for (index, planned) in self.present_faults() {
            let state = &self.fault_states[index as usize];
            let mut nodes = state.affected.nodes;
            for end in self.ends_of(index) {
                nodes = nodes.union(end);
            }
            nodes = nodes.intersection(sick);
            // The sick end is then the peer in a fault of messages.
            if nodes.is_empty() {
                nodes = sick;
            }
            let target = Target::from(nodes);
            // A shared disk has no process that could crash.
            let are_computers = nodes.is_subset(self.cluster.computers());
            let crash = if are_computers { Fault::crash(target) } else { Fault::isolate(target) };
            let at = state.began_at.unwrap_or(start).since(start);
            twin.faults.retain(|fault| fault.dice != Some(planned.id));
            twin.faults.push(Fault { dice: Some(planned.id), ..crash.at(at) });
        }
        twin.duration = Some(Duration(self.now.since(start)));
        twin.faults.retain(|fault| start.after(fault.at.0) < self.now);
        twin.calm = CalmPhase::default();
        twin.expect = Expectation::default();
        twin
    }
}

/// The work of a run beside its sick nodes, and all that is needed to compare it.
struct TwinComparison {
    /// The twin for each of the `minorities`.
    twins: Vec<Scenario>,
    minorities: Vec<NodeSet>,
    seed: u64,
    changed_at: TrueTime,
    period: Range<TrueTime>,
    work: Work,
    unit: &'static str,
}

impl Comparison for TwinComparison {
    fn find_damage(&self, run: &RunReference<'_>) -> Damage {
        let period = self.period.end.since(self.period.start);
        let mut least = (u64::MAX, NodeSet::EMPTY);
        for number in 0..TWIN_RUNS {
            for (twin, nodes) in self.twins.iter().zip(&self.minorities) {
                let fork = (number > 0).then_some((self.changed_at.after(Span::nanos(1)), number));
                // If a twin fails itself, other seeds find that failure with a simpler story.
                let outcome = run(twin, self.seed, fork).filter(|it| it.observed == Observed::Held);
                let counts = outcome.map(|it| it.counts).unwrap_or_default();
                let count = |name| counts.get(name).copied().unwrap_or(0);
                let (amount, time) = (count(WORK_WHILE_SICK), Span::millis(count(TIME_WHILE_SICK)));
                if amount < MIN_WORK {
                    return Damage::Incomparable;
                }
                if self.work.is_half_of(Work { amount, time }) {
                    return Damage::None;
                }
                let amount = period.mul_div_floor(amount, time.as_nanos().max(1)).as_nanos();
                if amount < least.0 {
                    least = (amount, *nodes);
                }
            }
        }
        let [from, until] = [self.period.start, self.period.end]
            .map(|at| Span::millis(at.since(TrueTime::ZERO).as_nanos() / 1_000_000));
        let (amount, nodes) = least;
        Damage::Found(format!(
            "beside its faults, the cluster completes {} {} from {from} to {until}; it completes at least {amount} after a crash of {} instead",
            self.work.amount,
            self.unit,
            Vec::from_iter(nodes.iter().map(|node| node.to_string())).join(" and "),
        ))
    }
}
