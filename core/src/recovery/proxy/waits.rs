//! Finds the end of a wait that has lasted too long: a silent neighbour in the tree, a node with a checkpoint, or this node itself.
//!
//! A neighbour that waits for a third node says so in each beat, and is not accused.

use super::{Proxy, Stage};
use crate::recovery::epochs::Accusation;
use crate::recovery::rules::Rules;
use crate::recovery::{Config, Settings};
use crate::{LocalTime, NodeId, NodeSet, Span};
use litemap::LiteMap;

/// The awaited neighbours that have not been heard in the last beat, each with the beginning of its silence.
#[derive(Debug, Default)]
pub(super) struct Silences(LiteMap<NodeId, LocalTime>);

impl Silences {
    pub(super) fn set(&mut self, silent: NodeSet, now: LocalTime) {
        self.0.retain(|node, _| silent.contains(*node));
        for node in silent.iter() {
            self.0.entry(node).or_insert(now);
        }
    }

    fn longer_than(&self, time: Span, now: LocalTime) -> NodeSet {
        self.0.iter().filter(|(_, since)| now.since(**since) >= time).map(|(it, _)| *it).collect()
    }
}

impl Proxy {
    /// Begins all waits anew.
    pub(super) fn restart_waits(&mut self, now: LocalTime) {
        self.waits_since = now;
        self.silences = Silences::default();
    }

    /// Handles the nodes for which the library waits in vain. It also waits for this node until it has its contributions.
    pub(super) fn on_silent_nodes<R>(
        &mut self,
        config: &Config<R>,
        mut silent: NodeSet,
        now: LocalTime,
    ) {
        if !self.steps.is_sent() {
            silent.remove(config.me());
        }
        if self.stage >= Stage::Beginning {
            self.silences.set(silent, now);
        }
    }

    /// Returns the accusation of the nodes for which this one has waited too long. If the library is silent, the fault is on
    /// this node.
    pub(super) fn accusation<R: Rules>(
        &self,
        config: &Config<R>,
        now: LocalTime,
    ) -> Option<Accusation> {
        let Settings { silence, patience, .. } = *config.settings();
        let mut neighbours = self.silences.longer_than(silence, now);
        neighbours.remove(config.me());
        let mut on = self.silences.longer_than(patience, now).union(neighbours);
        if now.since(self.waits_since) >= patience {
            on = on.union(self.awaited_nodes(config));
        }
        let is_library_at_fault =
            self.library_watch.has_failed(now) || self.library_watch.is_silent() && !on.is_empty();
        if is_library_at_fault && self.stage != Stage::Spare {
            on = NodeSet::from_iter([config.me()]);
        }
        (!on.is_empty()).then(|| Accusation { progress: self.progress(), on })
    }

    /// Returns the node on whose disk the oldest unsaved checkpoint is not durable yet.
    pub(super) fn node_with_slow_disk<R: Rules>(&self, config: &Config<R>) -> Option<NodeId> {
        self.pending_checkpoints.iter().find_map(|((_, rank), checkpoint)| {
            match (checkpoint.is_durable_here, checkpoint.is_durable_next) {
                (true, true) => None,
                (true, false) => config.rules.second_holder(&self.roster, *rank),
                (false, _) => Some(config.me()),
            }
        })
    }

    /// Returns the nodes that must do something before this node can do its part, possibly including this node.
    fn awaited_nodes<R: Rules>(&self, config: &Config<R>) -> NodeSet {
        let node = match self.stage {
            Stage::Collecting | Stage::Spare | Stage::MissingParts => None,
            Stage::Beginning => self.place.parent,
            Stage::Fetching(state) => {
                let holders = self.missing_ranks(state).filter_map(|rank| self.holder(rank, state));
                return holders.collect();
            }
            Stage::Replicating(_) => self.node_with_slow_disk(config),
            Stage::Ready | Stage::Running if self.steps.is_sent() => None,
            Stage::Ready | Stage::Running if self.steps.is_computed(self.ranks.len()) => {
                self.node_with_slow_disk(config).or(Some(config.me()))
            }
            Stage::Starting { .. } | Stage::Restoring | Stage::Ready | Stage::Running => {
                Some(config.me())
            }
        };
        node.into_iter().collect()
    }

    /// Returns this rank's progress. The coordinator trusts the accusations of the members with the least progress, because a
    /// member that has left the epoch is silent, too.
    const fn progress(&self) -> u64 {
        match self.stage {
            Stage::Starting { .. } => 1,
            Stage::Collecting | Stage::Spare | Stage::MissingParts => 2,
            Stage::Beginning | Stage::Fetching(_) => 3,
            Stage::Replicating(_) => 4,
            Stage::Restoring => 5,
            Stage::Ready => 6,
            Stage::Running => 7 + self.steps.step,
        }
    }
}
