//! Checks FS13: saved states are durable on two nodes.
//!
//! The check judges each notice in which a proxy calls a checkpoint saved by the content of the disks at that moment.

use crate::recovery::checks::evidence::{
    KEPT_EPOCHS, RostersByEpoch, forget_earliest, node_failure, own_inventory, sent_notice,
    state_of,
};
use crate::recovery::process::Process;
use crate::recovery::properties::FS13;
use interregnum_core::recovery::{
    CHECKPOINTS, Epoch, JobState, LibraryNotice, Message, Notice, Rank, Record, Report as Progress,
    Roster, Sum,
};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct SavedStateCheck {
    /// True if the run goes on after a failure, because the scenario expects its consequence.
    holds_back: bool,
    rosters: RostersByEpoch,
    /// The latest epoch with a roster. Earlier ones are not judged, because later ones delete their checkpoints.
    latest_epoch: Epoch,
    /// The last epoch that a service has let run.
    running_epoch: Epoch,
    checkpoints: LiteMap<NodeId, LiteMap<DiskSlot, Checkpoint>>,
    last_reports: LiteMap<NodeId, Progress>,
    /// The last state whose barrier each node has entered, and the epoch.
    last_barriers: LiteMap<NodeId, (Epoch, JobState)>,
    /// The nodes that have reported in each epoch that they can go on.
    ready_nodes: LiteMap<Epoch, NodeSet>,
}

/// The durable content of a disk slot.
#[derive(Clone, Copy, Debug)]
struct Checkpoint {
    rank: Rank,
    state: JobState,
    /// True if a fault has destroyed the checkpoint. It counts until the node's next epoch, whose proxy reads the disk.
    is_damaged: bool,
}

impl SavedStateCheck {
    pub(crate) fn new(holds_back: bool) -> Self {
        Self { holds_back, ..Self::default() }
    }

    fn disk(&mut self, node: NodeId) -> &mut LiteMap<DiskSlot, Checkpoint> {
        self.checkpoints.entry(node).or_default()
    }

    /// Follows the checkpoints on all disks.
    fn record_disks(&mut self, event: &Event<'_, Process>) {
        match *event {
            Event::Durable {
                node,
                at,
                record: &Layers::Upper(Record::Checkpoint { rank, work }),
                ..
            } => {
                let checkpoint = Checkpoint { rank, state: state_of(&work), is_damaged: false };
                self.disk(node).insert(at.slot, checkpoint);
            }
            Event::Durable { node, record: Layers::Upper(Record::Roster(roster)), .. } => {
                self.latest_epoch = self.latest_epoch.max(roster.epoch);
                self.disk(node).retain(|_, held| !held.is_damaged);
            }
            Event::Erased { node, volume: CHECKPOINTS, slots, .. } => {
                self.disk(node).retain(|slot, _| !slots.contains(slot));
            }
            Event::Damaged { node, at, .. } if at.volume == CHECKPOINTS => {
                if let Some(held) = self.disk(node).get_mut(&at.slot) {
                    held.is_damaged = true;
                }
            }
            Event::Replaced { node } => {
                for (_, held) in self.disk(node).iter_mut() {
                    held.is_damaged = true;
                }
            }
            _ => {}
        }
    }

    /// Returns true if a node's disk holds a rank's part of a state. If a proxy names a state by its step alone, FS5
    /// judges the histories.
    fn holds(&self, node: NodeId, rank: Rank, state: JobState) -> bool {
        let is_part = |held: &Checkpoint| {
            let by_step = JobState { step: held.state.step, ..JobState::START };
            held.rank == rank && [held.state, by_step].contains(&state)
        };
        self.checkpoints.get(&node).is_some_and(|disk| disk.values().any(is_part))
    }

    /// Returns the roster of an epoch, if its notices are judged.
    fn roster(&self, epoch: Epoch) -> Option<&Roster> {
        if epoch == self.latest_epoch { self.rosters.get(epoch) } else { None }
    }

    /// Judges a proxy that relies on two copies of the parts of a state: those of node `of`, or else all.
    fn judge_saved(
        &mut self,
        epoch: Epoch,
        state: JobState,
        of: Option<NodeId>,
        judge: &mut Judge,
    ) -> Option<String> {
        if state.step == 0 {
            return None;
        }
        let roster = self.roster(epoch)?;
        let mut ranks = Rank::all(roster.ranks.len())
            .filter(|rank| of.is_none() || roster.node_of(*rank) == of);
        // A copy on a node that takes no part in the epoch does not count, because the node may never return.
        let is_saved = |rank: Rank| {
            // The copies are usually on the node of the rank and on the next one, so the search begins there.
            let mut seen = NodeSet::EMPTY;
            let members = roster.ranks[rank.index()..].iter().copied().chain(roster.members());
            let nodes = members.map(|member| member.node).filter(|node| seen.insert(*node));
            nodes.filter(|node| self.holds(*node, rank, state)).nth(1).is_some()
        };
        let unsaved = ranks.find(|rank| !is_saved(*rank));
        judge.exercised(&FS13);
        Some(format!(
            "relies on {state:?}, but the part of {:?} is not durable on two nodes",
            unsaved?
        ))
    }

    /// Judges a report of a proxy if it names a new state.
    fn on_report(
        &mut self,
        node: NodeId,
        progress: &Progress,
        judge: &mut Judge,
    ) -> Option<String> {
        let last = self.last_reports.insert(node, *progress);
        let epoch = progress.epoch;
        let last = last.unwrap_or_default();
        if progress.ready.is_some() {
            self.ready_nodes.entry(epoch).or_default().insert(node);
            forget_earliest(&mut self.ready_nodes, KEPT_EPOCHS);
        }
        let ready = if progress.ready == last.ready { None } else { progress.ready };
        let stable = if progress.stable == last.stable { None } else { progress.stable };
        let mistake = ready.and_then(|state| self.judge_saved(epoch, state, Some(node), judge));
        mistake.or_else(|| self.judge_saved(epoch, stable?, None, judge))
    }

    /// Judges a message in which `node` tells another node of checkpoints on its disk.
    fn on_message(
        &mut self,
        node: NodeId,
        to: NodeId,
        message: &Message,
        judge: &mut Judge,
    ) -> Option<String> {
        let parts: Vec<_> = match *message {
            // An inventory never changes, so it is outdated once the epoch runs.
            _ if let Some((epoch, held)) = own_inventory(node, message)
                && epoch > self.running_epoch =>
            {
                self.roster(epoch).map(|_| held.iter().copied().collect())?
            }
            Message::Kept { epoch, state } => {
                let roster = self.roster(epoch)?;
                let ranks = roster.ranks_of(to);
                let kept = ranks.filter(|rank| roster.second_holder(*rank) == Some(node));
                kept.map(|rank| (rank, state)).collect()
            }
            _ => return None,
        };
        judge.checked(&FS13);
        let (rank, state) =
            parts.into_iter().find(|(rank, state)| !self.holds(node, *rank, *state))?;
        Some(format!(
            "tells {to} that it has the part of {rank:?} of {state:?}, which is not durable on its disk"
        ))
    }

    /// Judges that a service lets an epoch run. A node that is not ready may still lack the second copy of its part.
    fn on_run(&mut self, epoch: Epoch, judge: &mut Judge) -> Option<String> {
        if epoch <= self.running_epoch {
            return None;
        }
        self.running_epoch = epoch;
        let ready = self.ready_nodes.get(&epoch).copied().unwrap_or_default();
        let missing = self.rosters.get(epoch)?.working_nodes().difference(ready);
        judge.checked(&FS13);
        (!missing.is_empty())
            .then(|| format!("lets {epoch} run before {missing} has saved its part twice"))
    }

    /// Returns the mistake in a notice, as a clause about its node.
    fn on_notice(&mut self, node: NodeId, notice: &Notice, judge: &mut Judge) -> Option<String> {
        match *notice {
            Notice::Report(ref progress) => self.on_report(node, progress, judge),
            Notice::Run { epoch, .. } => self.on_run(epoch, judge),
            Notice::Library(LibraryNotice::Send { to, ref message }) => {
                self.on_message(node, to, message, judge)
            }
            Notice::Library(LibraryNotice::Reduce {
                epoch,
                own: Sum { saved: Some(saved), .. },
                ..
            }) => {
                let is_new =
                    self.last_barriers.insert(node, (epoch, saved)) != Some((epoch, saved));
                is_new.then(|| self.judge_saved(epoch, saved, Some(node), judge))?
            }
            _ => None,
        }
    }
}

impl CheckRule<Process> for SavedStateCheck {
    const PROPERTIES: &[Property] = &[FS13];
    const EVENTS: EventKinds = {
        use EventKind::{Damaged, Durable, Erased, Notified, Replaced};
        EventKinds::of(&[Damaged, Durable, Erased, Notified, Replaced])
    };

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        self.rosters.on_event(event);
        self.record_disks(event);
        if let Some((from, notice)) = sent_notice(event)
            && let Some(summary) = self.on_notice(from.node, notice, judge)
        {
            let failure = node_failure(&FS13, view.now(), from.node, summary);
            if self.holds_back { judge.hold_back(failure) } else { judge.fail(failure) }
        }
    }
}
