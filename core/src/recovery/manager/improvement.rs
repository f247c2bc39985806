//! Weighs the evidence against nodes and links, and says whether a running job should change its nodes.
//!
//! Failures are always heeded if the job can afford it (`choice`). Delays are heeded only if the steps would then be shorter. A running
//! job changes only after that has been clearly better for the time `recovery`: its steps would be a quarter shorter, or it would
//! have more nodes, or fewer copies in one group.

use super::Manager;
use super::assignment::shared_count;
use super::choice::{Assignment, Objection, Selection};
use super::health::{Delay, ENDLESS, delays_in, lagging_nodes, normal_step};
use crate::recovery::echo::Health;
use crate::recovery::epochs::{RequiredOverlap, Saving};
use crate::recovery::rules::Rules;
use crate::recovery::{Config, LossPolicy};
use crate::{LocalTime, NodeId, NodeSet, Span};
use alloc::vec::Vec;

/// While a worker is slow, even a spare that has often failed waits for no more pauses than this.
const PAUSES_BESIDE_SLOW_WORKER: u64 = 4;

impl Manager {
    /// Keeps what a node has measured of itself, if this service may direct.
    pub(super) fn on_health<R>(
        &mut self,
        config: &Config<R>,
        node: NodeId,
        health: Health,
        now: LocalTime,
    ) {
        if self.log.is_none() {
            return;
        }
        let earlier = self.evidence.reports[node].replace(health);
        if let Some((epoch, pace)) = health.pace.filter(|(epoch, _)| *epoch == self.epoch) {
            let is_shrunk = self.working.len() < config.settings().ranks.into();
            let load = if is_shrunk { self.table.roster.ranks_of(node).count() as u64 } else { 1 };
            let delays = delays_in(config, node, load, pace);
            // The delays that have caused a planned change must outlast it.
            let is_new = earlier.is_none_or(|earlier| earlier.pace != health.pace);
            if !delays.is_empty() || (is_new && self.table.saving == Saving::NotAsked) {
                self.evidence.set_delays(node, &delays, epoch, now);
            }
        }
    }

    fn reports_of(&self, nodes: NodeSet) -> Vec<(NodeId, Health)> {
        nodes.iter().filter_map(|node| Some((node, self.evidence.reports[node]?))).collect()
    }

    /// Returns the known delays among some nodes, the longest first. The lag of a node counts until its steps are measured.
    fn delays<R>(&self, config: &Config<R>, nodes: NodeSet) -> Vec<Delay> {
        let reports = &self.evidence.reports;
        let known = self.reports_of(nodes);
        let mut delays = lagging_nodes(config, &known);
        delays.retain(|Delay { ends: (node, _), .. }| {
            reports[*node].and_then(|it| it.pace).is_none_or(|(epoch, _)| epoch != self.epoch)
        });
        delays.extend(self.evidence.delays());
        // Unless the job runs, the log itself may just have been away.
        for &(node, _) in known.iter().filter(|(_, health)| health.is_ignored && self.table.runs) {
            delays.push(Delay { ends: (node, node), excess: ENDLESS });
        }
        delays.retain(|Delay { ends: (one, other), .. }| {
            nodes.contains(*one) && nodes.contains(*other)
        });
        delays.sort_by_key(|delay| core::cmp::Reverse(delay.excess));
        delays
    }

    /// Returns the workers, and those other nodes that a running job may give ranks.
    pub(super) fn trusted_nodes<R>(
        &self,
        config: &Config<R>,
        available: NodeSet,
        now: LocalTime,
    ) -> NodeSet {
        let has_slow_worker =
            longest_delay(&self.delays(config, available), self.working) > Span::ZERO;
        let most_pauses = if has_slow_worker { PAUSES_BESIDE_SLOW_WORKER } else { u64::MAX };
        let mut trusted = self.evidence.trusted_nodes(most_pauses, now).intersection(available);
        for node in trusted.difference(self.working).iter() {
            if self.evidence.reports[node].is_none_or(|health| health.lag.is_none()) {
                trusted.remove(node);
            }
        }
        trusted
    }

    /// Returns the members of the next epoch, or `None` if the job must wait for nodes.
    pub(super) fn best_assignment<R: Rules>(
        &self,
        config: &Config<R>,
        nodes: NodeSet,
    ) -> Option<Assignment> {
        self.choose(config, nodes, &self.delays(config, nodes), required_overlap(config))
    }

    fn choose<R: Rules>(
        &self,
        config: &Config<R>,
        nodes: NodeSet,
        delays: &[Delay],
        overlap: RequiredOverlap,
    ) -> Option<Assignment> {
        // Steps show a slow link, but only the lags show which of its ends is slow to all.
        let lags = lagging_nodes(config, &self.reports_of(nodes));
        let suspicions = self.evidence.suspicions(&[delays, &lags].concat(), nodes);
        let load = |rank_count| config.rules.node_load(rank_count);
        let selection = Selection {
            table: &self.table,
            rank_count: config.settings().ranks.into(),
            loss_policy: config.rules.loss_policy(config.loss_policy()),
            overlap,
            suspicions: &suspicions,
            groups: config.groups(),
            load: &load,
        };
        let mut objections = Vec::new();
        for node in self.leaving_nodes(config).intersection(nodes).iter() {
            Objection::add((node, node), &mut objections);
        }
        objections.extend(self.evidence.failures(&config.rules));
        let mut best = selection.choose(nodes, &objections)?;
        // The ranks wait for the longest delay. Much shorter ones may only be its echo.
        for delay in delays.iter().filter(|delay| delay.excess.times(2) >= delays[0].excess) {
            Objection::add(delay.ends, &mut objections);
        }
        if !delays.is_empty()
            && let Some(other) = selection.choose(nodes, &objections)
            && step_time(config, &other.ranks, delays) <= step_time(config, &best.ranks, delays)
        {
            best = other;
        }
        Some(best)
    }

    /// Returns true if other nodes have been clearly better than those of the running epoch for long enough.
    pub(super) fn is_improvement_due<R: Rules>(
        &mut self,
        config: &Config<R>,
        trusted: NodeSet,
        now: LocalTime,
    ) -> bool {
        let since = self.coordinator.improvable_since.take().unwrap_or(now);
        let is_due = now.since(since) >= config.settings().recovery;
        let Some(is_due) = self.find_improvement(config, trusted, is_due) else { return false };
        self.coordinator.improvable_since = Some(since);
        is_due
    }

    /// If there is an improvement, returns true if the rules allow it now.
    fn find_improvement<R: Rules>(
        &self,
        config: &Config<R>,
        trusted: NodeSet,
        is_due: bool,
    ) -> Option<bool> {
        let ring = Vec::from_iter(self.table.roster.ranks.iter().map(|member| member.node));
        let delays = self.delays(config, trusted);
        let is_slow = longest_delay(&delays, self.working) > Span::ZERO;
        let may_grow = self.working.len() < trusted.len().min(config.settings().ranks.into());
        let shared = shared_count(config.groups(), &ring);
        if !is_slow && !may_grow && shared == 0 {
            return None;
        }
        let overlap = required_overlap(config);
        let next =
            self.choose(config, trusted, &delays, overlap).filter(|it| it.ranks != ring)?.ranks;
        let step = step_time(config, &ring, &delays);
        if is_slow {
            // One worker must stay, so the last slow one may need a further change.
            let free = if overlap == RequiredOverlap::LastThatRan {
                RequiredOverlap::Nothing
            } else {
                overlap
            };
            let goal = self.choose(config, trusted, &delays, free)?.ranks;
            if step_time(config, &goal, &delays).times(4) < step.times(3) {
                return Some(is_due);
            }
        }
        if step_time(config, &next, &delays) > step {
            return None;
        }
        let next_count = NodeSet::from_iter(next.iter().copied()).len();
        if next_count > self.working.len() {
            return Some(config.rules.grows(is_due));
        }
        let is_safer =
            next_count as usize == ring.len() && shared_count(config.groups(), &next) < shared;
        is_safer.then(|| config.rules.separates_copies(is_due))
    }
}

fn longest_delay(delays: &[Delay], working: NodeSet) -> Span {
    let is_in_job =
        |delay: &&Delay| working.contains(delay.ends.0) && working.contains(delay.ends.1);
    delays.iter().find(is_in_job).map_or(Span::ZERO, |delay| delay.excess)
}

/// Estimates the time of a step with this node for each rank.
fn step_time<R>(config: &Config<R>, ranks: &[NodeId], delays: &[Delay]) -> Span {
    let working = NodeSet::from_iter(ranks.iter().copied());
    let load = (ranks.len() as u64).div_ceil(working.len().max(1).into());
    normal_step(config, load) + longest_delay(delays, working)
}

/// Returns the earlier epoch with which a new one must have a node in common, or all nodes if the job waits for each.
pub(super) fn required_overlap<R: Rules>(config: &Config<R>) -> RequiredOverlap {
    let loss_policy = config.rules.loss_policy(config.loss_policy());
    match config.rules.required_overlap() {
        RequiredOverlap::LastThatRan if loss_policy == LossPolicy::Wait => {
            RequiredOverlap::AllThatRan
        }
        overlap => overlap,
    }
}
