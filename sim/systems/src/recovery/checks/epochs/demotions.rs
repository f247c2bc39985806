//! The longest time until a director gives ranks to healthy nodes. It doubles twice each time that one of them loses its place.
//!
//! The evidence is the members of each epoch according to durable records.

use crate::recovery::process::Process;
use interregnum_core::recovery::Roster;
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// The highest number of times that a wait may double.
pub(crate) const MAX_DOUBLINGS: u64 = 10;

/// A director forgets a demotion after 16 waits. It may have learnt of it late.
const MAX_WAITS_REMEMBERED: u64 = 32;

#[derive(Clone, Debug, Default)]
pub(crate) struct Demotions {
    /// The longest first wait.
    pause: Span,
    /// The longest time until all evidence has expired, and a director has formed an epoch.
    forming_time: Span,
    pub(crate) latest: Roster,
    /// The number of times in quick succession that each node has lost its rank or its place as a spare, and the last such time.
    counts: LiteMap<NodeId, (u64, TrueTime)>,
}

impl Demotions {
    pub(crate) fn new(pause: Span, forming_time: Span) -> Self {
        Self { pause, forming_time, ..Self::default() }
    }

    pub(crate) fn on_roster(&mut self, next: &Roster, view: View<'_, Process>) {
        let without_rank = self.latest.working_nodes().difference(next.working_nodes());
        let demoted = without_rank.union(self.latest.nodes().difference(next.nodes()));
        // An epoch that no node has recorded may have demoted any node.
        let unseen_count = next.epoch.0.saturating_sub(self.latest.epoch.0 + 1);
        for node in view.nodes().iter() {
            let new_count = unseen_count + u64::from(demoted.contains(node));
            if new_count > 0 {
                let (count, at) = self.counts.get(&node).copied().unwrap_or_default();
                let is_recent = view.now().since(at) < self.wait(count).times(MAX_WAITS_REMEMBERED);
                self.counts
                    .insert(node, (new_count + if is_recent { count } else { 0 }, view.now()));
            }
        }
        self.latest = next.clone();
    }

    fn wait(&self, count: u64) -> Span {
        self.pause.times(1 << (2 * count.saturating_sub(1)).min(MAX_DOUBLINGS))
    }

    /// Returns the longest time until those of these nodes that have no rank may get one.
    pub(crate) fn bound(&self, nodes: NodeSet) -> Span {
        let waiting = nodes.difference(self.latest.working_nodes());
        let counts = waiting.iter().filter_map(|node| Some(self.counts.get(&node)?.0));
        self.wait(counts.max().unwrap_or(0)) + self.forming_time
    }
}
