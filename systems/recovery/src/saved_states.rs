//! Checks FS13: saved states are durable on two nodes.
//!
//! The check judges each report of a proxy to its service by the checkpoints that are durable at that moment. FS5
//! checks whether the histories of the parts match.

use super::evidence::{KEPT_EPOCHS, KEPT_STATES, RostersByEpoch, forget_earliest, sent_notice};
use super::properties::FS13;
use interregnum_core::recovery::{
    Epoch, Notice, Rank, Record, Recovery, Report as Progress, Rules,
};
use interregnum_core::{Layers, NodeId, NodeSet};
use interregnum_sim::check::{Check, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};
use litemap::LiteMap;

/// The check of FS13.
#[derive(Clone, Debug)]
pub(super) struct SavedStateCheck {
    counts: PropertyCounts,
    rosters: RostersByEpoch,
    /// The nodes on which each rank's part of the state after each step is durable. Entries stay long after their
    /// checkpoints, because a node that was cut off may still rely on a step that all others have passed.
    nodes_with_part: LiteMap<u64, LiteMap<Rank, NodeSet>>,
    /// The last step that is not judged: step 0, which needs no checkpoint, or one whose entry was forgotten.
    last_unjudged_step: u64,
    /// The last report of each node.
    last_reports: Vec<Progress>,
    /// The nodes that have reported in each epoch that they can go on.
    ready_nodes: LiteMap<Epoch, NodeSet>,
}

impl SavedStateCheck {
    pub(super) fn new(nodes: u8) -> Self {
        Self {
            counts: PropertyCounts::new(&FS13),
            rosters: RostersByEpoch::default(),
            nodes_with_part: LiteMap::new(),
            last_unjudged_step: 0,
            last_reports: vec![Progress::default(); usize::from(nodes)],
            ready_nodes: LiteMap::new(),
        }
    }

    /// Judges a report of a proxy if it names a new state. For a state that the node is ready to go on from, its own
    /// part needs two durable copies. For a stable state, every part does.
    fn on_report(&mut self, now: TrueTime, node: NodeId, progress: &Progress) -> Option<Failure> {
        let last_report = std::mem::replace(self.last_reports.get_mut(node.index())?, *progress);
        if progress.ready.is_some() {
            self.ready_nodes.entry(progress.epoch).or_default().insert(node);
            forget_earliest(&mut self.ready_nodes, KEPT_EPOCHS);
        }
        let roster = self.rosters.get(progress.epoch)?;
        let ready = progress.ready.filter(|_| last_report.ready != progress.ready);
        let own_part = ready.map(|state| (state, roster.ranks_of(node).collect::<Vec<_>>()));
        let stable = progress.stable.filter(|_| last_report.stable != progress.stable);
        let all_parts = stable.map(|state| (state, Rank::all(roster.ranks.len()).collect()));
        for (state, ranks) in own_part
            .into_iter()
            .chain(all_parts)
            .filter(|(state, _)| state.step > self.last_unjudged_step)
        {
            self.counts.exercised(now);
            let parts = self.nodes_with_part.get(&state.step);
            // A copy on a node that takes no part in the epoch does not count, because the node may never return.
            let copy_count = |rank: &Rank| {
                let holders = parts.and_then(|parts| parts.get(rank)).copied().unwrap_or_default();
                holders.intersection(roster.nodes()).len()
            };
            if let Some(rank) = ranks.into_iter().find(|rank| copy_count(rank) < 2) {
                self.counts.violated += 1;
                let summary = format!(
                    "relies on {state:?}, but the part of {rank:?} is not durable on two nodes"
                );
                return Some(
                    Failure::new(&FS13, format!("{node} {summary}")).because(now, node, summary),
                );
            }
        }
        None
    }

    /// Judges that a service lets an epoch run. A node that is not ready may still lack the second copy of its part.
    fn on_run(&mut self, now: TrueTime, node: NodeId, epoch: Epoch) -> Option<Failure> {
        let ready = self.ready_nodes.get(&epoch).copied().unwrap_or_default();
        let missing = self.rosters.get(epoch)?.working_nodes().difference(ready);
        self.counts.checked();
        (!missing.is_empty()).then(|| {
            self.counts.violated += 1;
            let summary = format!("lets {epoch} run before {missing} has saved its part twice");
            Failure::new(&FS13, format!("{node} {summary}")).because(now, node, summary)
        })
    }
}

impl<R: Rules> Check<Recovery<R>> for SavedStateCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Notified, EventKind::Durable])
    }

    fn observe(
        &mut self,
        event: &Event<'_, Recovery<R>>,
        view: View<'_, Recovery<R>>,
        report: &mut Report,
    ) {
        self.rosters.on_event(event);
        if let Event::Durable {
            node,
            record: Layers::Upper(Record::Checkpoint { rank, work }),
            ..
        } = event
        {
            let parts = self.nodes_with_part.entry(work.step).or_default();
            parts.entry(*rank).or_default().insert(*node);
            let forgotten = forget_earliest(&mut self.nodes_with_part, KEPT_STATES);
            self.last_unjudged_step = self.last_unjudged_step.max(forgotten.unwrap_or(0));
        }
        let failure = match sent_notice(event) {
            Some((from, Notice::Report(progress))) => {
                self.on_report(view.now(), from.node, progress)
            }
            Some((from, Notice::Run { epoch, .. })) => self.on_run(view.now(), from.node, *epoch),
            _ => None,
        };
        failure.into_iter().for_each(|failure| report.fail(failure));
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
