//! Checks FS5, FS6, FS12, FS19 and FS22: the state to which the job goes back.
//!
//! Each working node has a rank in the job. It saves checkpoints of its own part of the job's state, and copies of
//! another rank's part. When an epoch begins, the nodes send inventories of them to the root, which selects the newest state
//! of which every part exists. The check judges each restore of a program by the same inventories: it selects the state
//! once more by itself.

use crate::recovery::checks::evidence::{
    CompletedStep, KEPT_EPOCHS, RostersByEpoch, completed_step, forget_earliest, newest_table,
    node_failure, own_inventory, sent_message, sent_notice, state_of,
};
use crate::recovery::process::Process;
use crate::recovery::properties::{FS5, FS6, FS12, FS19, FS22};
use interregnum_core::recovery::{
    self, Epoch, Epochs, Inventory, JobState, LibraryNotice, Message, Notice, PROXY, Rank,
    RankData, Record, Reply, Roster, Ticket, holders,
};
use interregnum_sim::cluster::event::DiskResult;
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default)]
pub(crate) struct RollbackCheck {
    checkpoint_interval: u64,
    steps_per_task: u64,
    /// The last step whose result a node sent to a client.
    last_published_step: u64,
    /// The nodes whose disks have lost checkpoints for good.
    nodes_with_losses: NodeSet,
    /// The checkpoint in each disk slot, and the checkpoints that a node has saved and that no fault has destroyed.
    /// Nodes delete old checkpoints, but these stay in the list until no stable state needs them.
    checkpoints_by_slot: BTreeMap<(NodeId, DiskPlace), (Rank, JobState)>,
    saved_checkpoints: BTreeSet<(NodeId, Rank, JobState)>,
    /// The newest stable state according to the reports of proxies, or the state that a later epoch selected. It comes
    /// with the epoch in which this happened.
    newest_stable: (Epoch, JobState),
    rosters: RostersByEpoch,
    inventories: LiteMap<Epoch, LiteMap<NodeId, Inventory>>,
    /// The nodes on which the proxy could not read a checkpoint when it last started.
    misread_nodes: NodeSet,
    /// The inventories that these proxies sent anyway, by epoch and node. A checkpoint may be missing there.
    incomplete_inventories: BTreeSet<(Epoch, NodeId)>,
    /// The members whose inventories each member of an epoch has received.
    inventory_senders: LiteMap<(Epoch, NodeId), NodeSet>,
    restored_states: LiteMap<Epoch, RestoredStates>,
    /// The last step that any node began in each epoch that has completed one.
    last_steps: LiteMap<Epoch, u64>,
    /// The latest epoch known when a save last failed.
    last_save_failure: Epoch,
    /// For each node, the latest epoch known when its disk lost a checkpoint or could not read one.
    last_checkpoint_loss: LiteMap<NodeId, Epoch>,
}

/// The number of epochs after which an unreadable checkpoint may count as lost.
const EPOCHS_BEFORE_LOSS: u64 = 10;

type Inventories = LiteMap<NodeId, Inventory>;

/// The state from which each rank went on, and the time.
type RestoredStates = LiteMap<(NodeId, Rank), (JobState, TrueTime)>;

/// Returns the step of the latest complete state: one of which every part is in some inventory.
fn latest_complete_step(rank_count: usize, inventories: &Inventories) -> u64 {
    let parts = inventories.values().flatten();
    let mut found_parts: LiteMap<JobState, BTreeSet<Rank>> = LiteMap::new();
    for (rank, state) in parts {
        found_parts.entry(*state).or_default().insert(*rank);
    }
    let complete = found_parts.iter().filter(|(_, ranks)| ranks.len() == rank_count);
    complete.map(|(state, _)| state.step).max().unwrap_or(0)
}

impl RollbackCheck {
    pub(crate) fn new(checkpoint_interval: u64, steps_per_task: u64) -> Self {
        Self { checkpoint_interval, steps_per_task, ..Self::default() }
    }

    /// Judges the state to which the proxy of `node` restores its program at the start of an epoch.
    ///
    /// The state must be the same on all nodes of the epoch (FS5). The root must have the inventories of all members,
    /// and no later state may be complete in them (FS6). Only then do the limits of FS19 and FS12 make sense.
    fn on_restore(
        &mut self,
        node: NodeId,
        epoch: Epoch,
        work: &RankData,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let now = judge.now();
        // A proxy that was paused for long may restore its program in an epoch whose inventories are forgotten.
        if epoch < oldest_kept(self.latest_epoch()) {
            return None;
        }
        let state = state_of(work);
        let restored_states = self.restored_states.entry(epoch).or_default();
        let first = restored_states.iter().next();
        let first = first.map(|((node, _), (state, at))| (*node, *state, *at));
        if restored_states.insert((node, work.rank), (state, now)).is_some() {
            return None;
        }
        let (Some(roster), Some(inventories)) =
            (self.rosters.get(epoch), self.inventories.get(&epoch))
        else {
            let summary = "restores its program before any node has sent an inventory".to_owned();
            return Some(node_failure(&FS6, now, node, summary));
        };
        if let Some((other, first_state, restored_at)) = first {
            judge.exercised(&FS5);
            if first_state != state {
                let summary = format!("goes on from {state:?} in {epoch}");
                let failure = node_failure(&FS5, now, node, summary);
                let why = format!("goes on from {first_state:?}");
                return Some(failure.because(restored_at, other, why));
            }
        }
        // Only the first restore is judged further. The others have the same state.
        if first.is_some() {
            return None;
        }
        let root = roster.node_of(Rank(0))?;
        let other_nodes = roster.nodes().difference([root].into_iter().collect());
        let senders = self.inventory_senders.get(&(epoch, root)).copied().unwrap_or_default();
        let missing_senders = other_nodes.difference(senders);
        if !missing_senders.is_empty() {
            let summary = format!(
                "goes back to {state:?} in {epoch}, which {root} has selected without the inventories of {missing_senders}"
            );
            return Some(node_failure(&FS6, now, node, summary));
        }
        let latest_complete_step = latest_complete_step(roster.ranks.len(), inventories);
        judge.exercised_if(&FS6, latest_complete_step > 0);
        if latest_complete_step != state.step {
            let summary =
                format!("goes back to {state:?}, although step {latest_complete_step} is complete");
            return Some(node_failure(&FS6, now, node, summary));
        }
        self.check_lost_steps(node, epoch, state, judge)
            .or_else(|| self.check_stable_kept(node, epoch, state, judge))
            .or_else(|| self.check_intact_state_kept(now, node, epoch, state))
            .or_else(|| self.check_results_kept(node, epoch, state, judge))
    }

    /// Checks FS22: the job keeps the results that clients have received. An epoch that other nodes have already left
    /// is not judged, because it cannot go on.
    fn check_results_kept(
        &mut self,
        node: NodeId,
        epoch: Epoch,
        state: JobState,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let last_working = self.last_steps.keys().next_back().copied().unwrap_or_default();
        let may_lose_results =
            self.nodes_with_losses.len() > 1 || epoch.0 > last_working.0 + EPOCHS_BEFORE_LOSS;
        if epoch <= last_working || may_lose_results {
            return None;
        }
        judge.exercised_if(&FS22, self.last_published_step > 0);
        let published = self.last_published_step;
        if state.step >= published {
            return None;
        }
        let summary =
            format!("goes back to {state:?}, although a client has the result of step {published}");
        Some(node_failure(&FS22, judge.now(), node, summary))
    }

    /// Checks FS19: the job gives up a stable state only if both copies of one of its parts are gone.
    ///
    /// A node whose proxy could not read a checkpoint may still have it, so its inventory proves nothing at first.
    /// After ten epochs without any step, the checkpoint counts as gone. Otherwise one bad disk could stop the job for
    /// good. A node that has saved a checkpoint and never lost it by a fault must still have it.
    fn check_stable_kept(
        &mut self,
        node: NodeId,
        epoch: Epoch,
        state: JobState,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let roster = self.rosters.get(epoch)?;
        let inventories = self.inventories.get(&epoch)?;
        let last_working = self.last_working_epoch(epoch).map_or(0, |(last, _)| last.0);
        let has_retried_enough = epoch.0 - last_working > EPOCHS_BEFORE_LOSS;
        let may_have_checkpoint = |node, rank, state| {
            let is_incomplete = self.incomplete_inventories.contains(&(epoch, node));
            !inventories.contains_key(&node)
                || is_incomplete && !has_retried_enough
                || !is_incomplete && self.saved_checkpoints.contains(&(node, rank, state))
        };
        judge.exercised_if(&FS19, roster.stable.state.step > 0);
        let (stable, nodes) =
            abandoned_stable_state(roster, inventories, state, may_have_checkpoint)?;
        let summary = format!(
            "goes back to {state:?}, before the stable {stable:?}, but {nodes} may have the missing parts"
        );
        Some(node_failure(&FS19, judge.now(), node, summary))
    }

    /// Checks FS19 without the table of epochs, which may have missed the newest stable state: if the disks of the
    /// members have all of its parts, the job goes back no further.
    fn check_intact_state_kept(
        &mut self,
        now: TrueTime,
        node: NodeId,
        epoch: Epoch,
        state: JobState,
    ) -> Option<Failure> {
        let (stable_in, stable) = self.newest_stable;
        // Other nodes have already left the older epochs, which cannot go on.
        if epoch <= stable_in {
            return None;
        }
        self.newest_stable = (epoch, state);
        let roster = self.rosters.get(epoch)?;
        let has_part = |member, rank| {
            !self.incomplete_inventories.contains(&(epoch, member))
                && self.saved_checkpoints.contains(&(member, rank, stable))
        };
        let is_intact = Rank::all(roster.ranks.len())
            .all(|rank| roster.nodes().iter().any(|member| has_part(member, rank)));
        if state.step >= stable.step || !is_intact {
            return None;
        }
        let summary = format!(
            "goes back to {state:?}, although the disks of the members have each part of the stable {stable:?}"
        );
        Some(node_failure(&FS19, now, node, summary))
    }

    /// Records the stable state that a proxy reports, if no later epoch has selected a state.
    fn record_stable(&mut self, epoch: Epoch, state: JobState, view: View<'_, Process>) {
        let (stable_in, stable) = self.newest_stable;
        if epoch >= stable_in && state.step > stable.step {
            self.newest_stable = (epoch, state);
            // The table may lag behind the reports of proxies, and the next epoch is judged by the table.
            let first_needed = newest_table(view).map_or(0, Epochs::needed_from);
            self.checkpoints_by_slot.retain(|_, (_, state)| state.step >= first_needed);
            self.saved_checkpoints.retain(|(_, _, state)| state.step >= first_needed);
        }
    }

    /// Returns the last epoch before this one that reached a step, and that step.
    fn last_working_epoch(&self, epoch: Epoch) -> Option<(Epoch, u64)> {
        let mut reached_steps = self.last_steps.iter().rev().map(|(epoch, step)| (*epoch, *step));
        reached_steps.find(|(known, _)| *known < epoch)
    }

    /// Checks FS12: a recovery loses at most two checkpoint intervals.
    ///
    /// The limit applies only if no save has failed, and if one copy of each rank's checkpoints is left in the epoch.
    fn check_lost_steps(
        &mut self,
        node: NodeId,
        epoch: Epoch,
        state: JobState,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let (last_epoch, last_step) = self.last_working_epoch(epoch)?;
        let last_roster = self.rosters.get(last_epoch)?;
        let members = self.rosters.get(epoch)?.nodes();
        let nodes: Vec<_> = last_roster.ranks.iter().map(|member| member.node).collect();
        let has_lost_checkpoint = |node| {
            self.last_checkpoint_loss.get(&node).is_some_and(|lost_in| *lost_in >= last_epoch)
        };
        let is_intact = |node| members.contains(node) && !has_lost_checkpoint(node);
        let are_all_parts_left =
            Rank::all(nodes.len()).all(|rank| holders(&nodes, rank).iter().any(is_intact));
        if !are_all_parts_left || self.last_save_failure >= last_epoch {
            return None;
        }
        judge.exercised_if(&FS12, last_step > 0);
        let lost_steps = last_step.saturating_sub(state.step);
        let limit = self.checkpoint_interval.saturating_mul(2);
        if lost_steps <= limit {
            return None;
        }
        let summary =
            format!("goes back to {state:?} and loses {lost_steps} steps; the limit is {limit}");
        Some(node_failure(&FS12, judge.now(), node, summary))
    }

    /// Records the checkpoints that nodes save, and those that faults destroy.
    fn record_checkpoints(&mut self, event: &Event<'_, Process>) {
        match event {
            Event::Durable {
                node,
                at,
                record: Layers::Upper(Record::Checkpoint { rank, work }),
                ..
            } => {
                let state = state_of(work);
                self.checkpoints_by_slot.insert((*node, *at), (*rank, state));
                self.saved_checkpoints.insert((*node, *rank, state));
            }
            Event::Damaged { node, at, .. } => {
                if let Some((rank, state)) = self.checkpoints_by_slot.remove(&(*node, *at)) {
                    self.saved_checkpoints.remove(&(*node, rank, state));
                }
            }
            Event::Replaced { node } => self.saved_checkpoints.retain(|(other, ..)| other != node),
            _ => {}
        }
    }

    /// Records failed saves, and the nodes whose disks lost checkpoints or could not read them.
    fn record_disk_faults(&mut self, event: &Event<'_, Process>) {
        if let Event::DiskDone { ticket, end: DiskResult::Failed(_), .. } = event
            && matches!(ticket, Layers::Upper(Ticket::Checkpoint { .. }))
        {
            self.last_save_failure = self.latest_epoch();
        }
        if let Some(node) = damaged_node(event) {
            self.last_checkpoint_loss.insert(node, self.latest_epoch());
            if !matches!(event, Event::Misread { .. }) {
                self.nodes_with_losses.insert(node);
            }
        }
        match event {
            Event::Booted { process, .. } if process.part == PROXY => {
                self.misread_nodes.remove(process.node);
            }
            Event::Misread { process, at, stale: false }
                if process.part == PROXY && at.volume == recovery::CHECKPOINTS =>
            {
                self.misread_nodes.insert(process.node);
            }
            _ => {}
        }
    }

    /// Records the inventories that nodes send, and the senders of those that arrive.
    fn record_inventories(&mut self, event: &Event<'_, Process>) {
        if let Event::Delivered { to, message: Layers::Upper(message), .. } = event
            && let Message::Inventory { epoch, inventories: Some(inventories) } = message
        {
            let known = self.inventory_senders.entry((*epoch, to.node)).or_default();
            *known = known.union(inventories.held.keys().copied().collect());
        }
        // A proxy uses its own inventory at once, even if the library's process sends it much later.
        let sent = match sent_notice(event) {
            Some((from, Notice::Library(LibraryNotice::Send { message, .. }))) => {
                Some((from, &**message))
            }
            _ => sent_message(event),
        };
        if let Some((from, message)) = sent
            && let Some((epoch, held)) = own_inventory(from.node, message)
            && let inventories = self.inventories.entry(epoch).or_default()
            && !inventories.contains_key(&from.node)
        {
            let is_new_epoch = inventories.is_empty();
            inventories.insert(from.node, held.clone());
            if self.misread_nodes.contains(from.node) {
                self.incomplete_inventories.insert((epoch, from.node));
            }
            if is_new_epoch {
                self.drop_old_epochs(epoch);
            }
        }
    }

    /// Records the last step of each epoch, and the last step whose result a node sent to a client.
    fn record_progress(&mut self, event: &Event<'_, Process>) {
        if let Some(CompletedStep { epoch, step, .. }) = completed_step(event) {
            let last_step = self.last_steps.entry(epoch).or_default();
            *last_step = (*last_step).max(step + 1);
            forget_earliest(&mut self.last_steps, KEPT_EPOCHS);
        }
        if let Event::Replied { reply: Layers::Upper(Reply::Digest(result)), .. } = event {
            self.last_published_step =
                self.last_published_step.max(result.task * self.steps_per_task);
        }
    }

    /// Returns the latest epoch in which any node has sent an inventory or contributed.
    fn latest_epoch(&self) -> Epoch {
        let last_with_inventory = self.inventories.keys().next_back();
        let last_with_step = self.last_steps.keys().next_back();
        last_with_inventory.max(last_with_step).copied().unwrap_or_default()
    }

    fn drop_old_epochs(&mut self, epoch: Epoch) {
        let oldest = oldest_kept(epoch);
        self.inventories.retain(|known, _| *known >= oldest);
        self.inventory_senders.retain(|(known, _), _| *known >= oldest);
        self.incomplete_inventories.retain(|(known, _)| *known >= oldest);
        self.restored_states.retain(|known, _| *known >= oldest);
    }
}

/// Returns the oldest epoch whose inventories are kept. Sixteen epochs are enough. An epoch rarely begins before the
/// previous one has ended, and older ones never return.
const fn oldest_kept(latest: Epoch) -> Epoch {
    Epoch(latest.0.saturating_sub(16))
}

/// Returns the node if this event shows that its disk lost a checkpoint, or could not read one for the proxy.
fn damaged_node(event: &Event<'_, Process>) -> Option<NodeId> {
    let (node, at) = match event {
        Event::Replaced { node } => return Some(*node),
        Event::Damaged { node, at, .. } => (*node, at),
        Event::Misread { process, at, .. } if process.part == PROXY => (process.node, at),
        _ => return None,
    };
    (at.volume == recovery::CHECKPOINTS).then_some(node)
}

/// Finds a stable state after `state` that may still become complete, and the nodes that may have its missing parts. A
/// state cannot become complete if both copies of one part are certainly gone.
///
/// Example: the rollback ends at step 20, and the state after step 30 is stable. Rank 1 saved its part of that state on
/// n1 and n2. If both have reported that they have no such part, the job may abandon the state. If n2 has not reported,
/// it may still have the part, so the job must wait for n2.
fn abandoned_stable_state(
    roster: &Roster,
    inventories: &Inventories,
    state: JobState,
    may_have_checkpoint: impl Fn(NodeId, Rank, JobState) -> bool,
) -> Option<(JobState, NodeSet)> {
    let rank_count = roster.ranks.len();
    let later = roster.stable.saved_states().filter(|(saved, _)| saved.step > state.step);
    later.into_iter().find_map(|(saved, holders)| {
        let is_reported =
            |rank| inventories.values().any(|inventory| inventory.contains(&(rank, saved)));
        let mut nodes = NodeSet::EMPTY;
        for rank in Rank::all(rank_count).filter(|rank| !is_reported(*rank)) {
            let possible_holders: NodeSet = holders(rank)
                .iter()
                .filter(|node| may_have_checkpoint(*node, rank, saved))
                .collect();
            if possible_holders.is_empty() {
                return None;
            }
            nodes = nodes.union(possible_holders);
        }
        // If no part is missing, the state is complete, and FS6 judges it.
        (!nodes.is_empty()).then_some((saved, nodes))
    })
}

impl CheckRule<Process> for RollbackCheck {
    const PROPERTIES: &[Property] = &[FS5, FS6, FS12, FS19, FS22];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[
            Durable, DiskDone, Damaged, Misread, Replaced, Booted, Sent, Delivered, Notified,
            Replied,
        ])
    };

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        self.rosters.on_event(event);
        self.record_checkpoints(event);
        self.record_disk_faults(event);
        self.record_inventories(event);
        self.record_progress(event);
        if let Some((_, Notice::Report(progress))) = sent_notice(event)
            && let Some(state) = progress.stable
        {
            self.record_stable(progress.epoch, state, view);
        }
        if let Some((from, Notice::Restore { epoch, work })) = sent_notice(event)
            && let Some(failure) = self.on_restore(from.node, *epoch, work, judge)
        {
            judge.fail(failure);
        }
    }
}
