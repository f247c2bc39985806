//! Finds the nodes and the links that slow the job down.
//!
//! The job's own steps show that for the nodes that work (`Pace`). A node without a rank makes no steps, so each node also measures
//! a sync of its disk, and the round trips to the first nodes. Its requests for echoes bring both results to the keepers of the log,
//! one of which directs.

use crate::recovery::echo::{Health, Pace};
use crate::recovery::{Config, Settings};
use crate::{LocalTime, NodeId, NodeSet, Span};
use alloc::vec::Vec;
use litemap::LiteMap;

/// A node measures its links to at least so many nodes, so that two sick ones do not make it seem sick.
const MIN_PROBED_NODES: u8 = 5;

/// The delay of a node that never completes its part.
pub(super) const ENDLESS: Span = Span::secs(1 << 24);

/// Returns the nodes from which each node requests echoes all the time.
pub(super) fn probed_nodes(settings: &Settings) -> NodeSet {
    NodeSet::first(settings.keepers.max(MIN_PROBED_NODES).min(settings.nodes))
}

/// The measurements of a node about itself.
#[derive(Debug, Default)]
pub(super) struct SelfCheck {
    /// The last two round trips to each probed node. A node that resumes gives one late answer, and a slow link one after the other.
    round_trips: LiteMap<NodeId, [Span; 2]>,
    /// The time since which the table lacks a request of this node, and its number of changes then.
    waits_for_log: Option<(LocalTime, u64)>,
}

impl SelfCheck {
    /// Notes whether the table, which has this number of changes, lacks a request of this node.
    pub(super) fn follow_requests(&mut self, are_missing: bool, changes: u64, now: LocalTime) {
        self.waits_for_log.take_if(|(_, earlier)| !are_missing || *earlier != changes);
        if are_missing {
            self.waits_for_log.get_or_insert((now, changes));
        }
    }

    /// Returns the time for which the requests of this node have had no effect.
    pub(super) fn ignored_for(&self, now: LocalTime) -> Span {
        self.waits_for_log.map_or(Span::ZERO, |(since, _)| now.since(since))
    }

    pub(super) fn on_reply(&mut self, settings: &Settings, from: NodeId, round_trip: Span) {
        if probed_nodes(settings).contains(from) {
            let last_two = self.round_trips.entry(from).or_insert([round_trip; 2]);
            *last_two = [round_trip, last_two[0]];
        }
    }

    pub(super) fn median_round_trip(&self) -> Option<Span> {
        lower_median(self.round_trips.values().map(|[one, other]| *one.min(other)).collect())
    }
}

/// A node or a link that makes each step longer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delay {
    /// The ends of the link, or the node twice.
    pub(super) ends: (NodeId, NodeId),
    pub(super) excess: Span,
}

/// Returns the time of a long step without faults, if a node has at most `load` ranks.
pub(super) fn normal_step<R>(config: &Config<R>, load: u64) -> Span {
    config.settings().work.max.times(load) + config.mean_round_trip()
}

/// Returns those parts of a node's pace that would make a normal step half as long again. The node has `load` ranks.
pub(super) fn delays_in<R>(config: &Config<R>, node: NodeId, load: u64, pace: Pace) -> Vec<Delay> {
    let work = config.settings().work;
    let usual_work = (work.min + work.max).mul_div_ceil(load, 2);
    let mut delays = Vec::from([Delay { ends: (node, node), excess: pace.own - usual_work }]);
    delays.extend(pace.link.map(|(other, time)| Delay {
        ends: (node, other),
        excess: time - config.mean_round_trip(),
    }));
    delays.retain(|delay| delay.excess.times(2) > normal_step(config, load));
    delays
}

/// Returns the delays that the lags of nodes suggest, in comparison with the median lag.
pub(super) fn lagging_nodes<R>(config: &Config<R>, reports: &[(NodeId, Health)]) -> Vec<Delay> {
    let median = lower_median(reports.iter().filter_map(|(_, health)| health.lag).collect());
    let usual = median.unwrap_or_default().max(config.usual_lag());
    let mut delays = Vec::new();
    for &(node, Health { lag, .. }) in reports {
        let excess = lag.unwrap_or_default() - usual;
        if excess.times(2) > normal_step(config, 1) {
            delays.push(Delay { ends: (node, node), excess });
        }
    }
    delays
}

fn lower_median<T: Ord + Copy>(mut values: Vec<T>) -> Option<T> {
    values.sort_unstable();
    values.get(values.len().checked_sub(1)? / 2).copied()
}
