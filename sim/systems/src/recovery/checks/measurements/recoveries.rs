//! Collects every recovery of a run for reports: the fault, the time of each stage, the replaced nodes and the lost
//! steps.
//!
//! A recovery begins when a node *accuses* others: it reports that they do not work as they should. The nodes then
//! *form* a new epoch. Its *roster* lists the nodes that work in it. Each of them has a *rank*, the number of its part
//! of the job, and another node may take over the rank in the next epoch.

use interregnum_core::recovery::{Epoch, Rank, Roster};
use interregnum_sim::check::{HolderTerm, LanePeriod, ReportTable, RoleLane};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::VecDeque;

/// The number of recoveries, and of terms for each rank, that are kept. Older ones are dropped.
const MAX_RECOVERIES: usize = 200;
/// The number of recent steps that are kept with their times.
const MAX_STEPS: usize = 4096;

/// The times at which a recovery reached each stage. `None` if it has not reached the stage.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StageTimes {
    /// The time at which a process last crashed or paused.
    pub(crate) fault_at: Option<TrueTime>,
    /// The time at which a node first accused others after that.
    pub(crate) accused_at: Option<TrueTime>,
    /// The time at which the first roster of the next epoch became durable.
    pub(crate) formed_at: Option<TrueTime>,
}

#[derive(Clone, Debug)]
pub(crate) struct CompletedRecovery {
    /// The epoch with which the job went on.
    pub(crate) epoch: Epoch,
    /// A description of the nodes that were replaced.
    pub(crate) nodes: String,
    /// The step from which the job went on.
    pub(crate) step: u64,
    /// The number of steps that the job had to repeat.
    pub(crate) lost_steps: u64,
    pub(crate) stage_times: StageTimes,
    /// The time at which the epoch began to work.
    pub(crate) running_at: TrueTime,
}

impl StageTimes {
    /// Returns the time that the recovery needed for each stage. It is `None` if the stage was not seen or came before
    /// the previous one.
    fn stages(self, running_at: Option<TrueTime>) -> [Option<String>; 3] {
        let mut previous_at = self.fault_at;
        let stage = |at: Option<TrueTime>| {
            let took = previous_at.zip(at).filter(|(previous_at, at)| previous_at <= at);
            previous_at = at.or(previous_at);
            took.map(|(previous_at, at)| to_millis(at.since(previous_at)))
        };
        [self.accused_at, self.formed_at, running_at].map(stage)
    }

    /// Returns a row of the table: the epoch, these times, and the three last cells.
    fn table_row(
        self,
        epoch: String,
        running_at: Option<TrueTime>,
        rest: [String; 3],
    ) -> Vec<String> {
        let fault_at =
            self.fault_at.map(|at| to_millis(at.since(TrueTime::ZERO))).unwrap_or_default();
        let stages = self.stages(running_at).map(|took| took.unwrap_or_else(|| "-".into()));
        [epoch, fault_at].into_iter().chain(stages).chain(rest).collect()
    }
}

impl CompletedRecovery {
    fn table_row(&self) -> Vec<String> {
        let rest = [self.nodes.clone(), self.step.to_string(), self.lost_steps.to_string()];
        self.stage_times.table_row(self.epoch.to_string(), Some(self.running_at), rest)
    }
}

/// All recoveries, and the nodes that had each rank.
#[derive(Clone, Debug, Default)]
pub(crate) struct PastRecoveries {
    completed: VecDeque<CompletedRecovery>,
    omitted_count: u64,
    ranks: LiteMap<Rank, RankProgress>,
    /// The recent steps of the current epoch, each with the time of its first contribution.
    recent_steps: VecDeque<(u64, TrueTime)>,
    /// Each node's last step, with the time at which the node first contributed to it.
    last_steps: LiteMap<NodeId, (u64, TrueTime)>,
}

#[derive(Clone, Debug, Default)]
struct RankProgress {
    terms: VecDeque<(NodeId, HolderTerm)>,
    periods: VecDeque<LanePeriod>,
}

impl RankProgress {
    /// Ends the term of the rank's last node, at the last step to which that node contributed. The steps that the job
    /// repeats are marked as lost work from `lost_since` on. The time until `next_node` works is marked, too.
    fn end_term(
        &mut self,
        next_node: NodeId,
        recovery: &CompletedRecovery,
        lost_since: Option<TrueTime>,
        last_steps: &LiteMap<NodeId, (u64, TrueTime)>,
    ) {
        let Some((last_node, term)) = self.terms.back_mut() else { return };
        let now = recovery.running_at;
        let began_at = TrueTime(term.from_ns);
        let last_worked_at = last_steps.get(last_node).map_or(now, |(_, at)| *at).max(began_at);
        let why = if *last_node == next_node { "rolled back" } else { "replaced" };
        term.ended = Some((last_worked_at.0, why.to_owned()));
        if recovery.lost_steps > 0 {
            let lost_since = lost_since.map(|since| since.max(began_at));
            self.add_period(lost_since, last_worked_at, "lost work");
        }
        self.add_period(recovery.stage_times.formed_at, now, "relaunch and rollback");
    }

    /// Marks a period on the timeline, unless its beginning is unknown or not before its end.
    fn add_period(&mut self, from: Option<TrueTime>, to: TrueTime, what: &str) {
        let Some(from) = from.filter(|from| *from < to) else { return };
        let period = LanePeriod { from_ns: from.0, to_ns: to.0, what: what.to_owned() };
        // A recovery marks at most two periods.
        push_bounded(&mut self.periods, 2 * MAX_RECOVERIES, period);
    }
}

impl PastRecoveries {
    pub(crate) fn new(rank_count: u8) -> Self {
        let ranks = Rank::all(usize::from(rank_count)).map(|rank| (rank, RankProgress::default()));
        Self { ranks: ranks.collect(), ..Self::default() }
    }

    /// Records that the same epoch goes on after a standstill that began at `since`.
    pub(crate) fn on_resumed(&mut self, since: TrueTime, now: TrueTime) {
        for (_, history) in self.ranks.iter_mut() {
            let Some((node, term)) = history.terms.back_mut() else { continue };
            let next = (*node, HolderTerm { from_ns: now.0, ..term.clone() });
            stand_still(term, since);
            push_bounded(&mut history.terms, MAX_RECOVERIES, next);
        }
    }

    pub(crate) fn on_contribution(&mut self, now: TrueTime, node: NodeId, step: u64) {
        if self.last_steps.get(&node).is_none_or(|(last, _)| *last < step) {
            self.last_steps.insert(node, (step, now));
        }
        if self.recent_steps.back().is_none_or(|(last, _)| *last < step) {
            push_bounded(&mut self.recent_steps, MAX_STEPS, (step, now));
        }
    }

    /// Records that an epoch begins to work, which ends the terms of all nodes in the previous one. The first epoch of
    /// a run is not a recovery.
    pub(crate) fn on_epoch_begin(&mut self, recovery: CompletedRecovery, roster: &Roster) {
        let now = recovery.running_at;
        let is_first_epoch = self.ranks.values().all(|history| history.terms.is_empty());
        let first_lost_step = self.recent_steps.iter().find(|(step, _)| *step >= recovery.step);
        let lost_since = first_lost_step.map(|(_, at)| *at);
        for rank in Rank::all(roster.ranks.len()) {
            let Some(node) = roster.node_of(rank) else { continue };
            let history = self.ranks.entry(rank).or_default();
            history.end_term(node, &recovery, lost_since, &self.last_steps);
            let detail = Some(recovery.epoch.to_string());
            let term = HolderTerm { detail, ..HolderTerm::new(node, now) };
            push_bounded(&mut history.terms, MAX_RECOVERIES, (node, term));
        }
        self.last_steps.clear();
        self.recent_steps.clear();
        if !is_first_epoch {
            self.omitted_count +=
                u64::from(push_bounded(&mut self.completed, MAX_RECOVERIES, recovery));
        }
    }

    /// Returns a lane for each rank. `still_since` is the time of the last step, if the job stands still.
    pub(crate) fn lanes(&self, still_since: Option<TrueTime>) -> Vec<RoleLane> {
        let to_lane = |(rank, history): (&Rank, &RankProgress)| {
            let mut terms: Vec<_> = history.terms.iter().map(|(_, term)| term.clone()).collect();
            if let Some((term, since)) = terms.last_mut().zip(still_since) {
                stand_still(term, since);
            }
            let stretches = history.periods.iter().cloned().collect();
            RoleLane { terms, stretches, ..RoleLane::new(&format!("rank {}", rank.0), "worked") }
        };
        self.ranks.iter().map(to_lane).collect()
    }

    /// Returns the table of recoveries. `unfinished` has the stages and the duration of a standstill that still lasts.
    pub(crate) fn table(&self, unfinished: Option<(StageTimes, Span)>) -> Option<ReportTable> {
        let columns = [
            "Epoch",
            "Fault at",
            "Accused after",
            "Formed after",
            "Running after",
            "Nodes",
            "From step",
            "Steps lost",
        ];
        let unfinished = unfinished.map(|(stage_times, time)| {
            let nodes = format!("none: the job has stood still for {}", to_millis(time));
            stage_times.table_row("-".into(), None, [nodes, "-".into(), "-".into()])
        });
        let rows: Vec<_> =
            self.completed.iter().map(CompletedRecovery::table_row).chain(unfinished).collect();
        (!rows.is_empty()).then(|| ReportTable {
            title: "Recoveries".to_owned(),
            columns: columns.map(str::to_owned).into(),
            rows,
            left_out: self.omitted_count,
        })
    }
}

/// Ends a term because the job has stood still since this time.
fn stand_still(term: &mut HolderTerm, since: TrueTime) {
    term.ended = Some((since.0.max(term.from_ns), "stood still".to_owned()));
}

/// Adds an item. If the list is full, drops the first item and returns true.
fn push_bounded<T>(list: &mut VecDeque<T>, max_len: usize, item: T) -> bool {
    let is_full = list.len() >= max_len;
    if is_full {
        list.pop_front();
    }
    list.push_back(item);
    is_full
}

/// Formats a time, rounded down to milliseconds.
pub(super) fn to_millis(time: Span) -> String {
    Span::millis(time.as_nanos() / 1_000_000).to_string()
}
