//! The checkpoints of an epoch: the proxy fetches those that the node lacks, makes them durable on two nodes and
//! restores the program. For other nodes it keeps second copies.

use super::steps::StepProgress;
use super::store::StoredCheckpoint;
use super::{PendingCheckpoint, Proxy, Stage};
use crate::NodeId;
use crate::recovery::id::Rank;
use crate::recovery::job::{JobState, RankData};
use crate::recovery::message::{LibraryNotice, Message, Notice};
use crate::recovery::rules::Rules;
use crate::recovery::training::Weights;
use crate::recovery::{Config, Cx, LIBRARY, PROGRAM, notify};
use alloc::vec::Vec;

impl Proxy {
    /// Takes part in the broadcast of the weights with which the job begins. The first rank chooses them.
    pub(super) fn broadcast_weights<R: Rules>(&self, cx: &mut Cx<'_, R>) {
        let epoch = self.roster.epoch;
        let weights = self.ranks.contains(&Rank(0)).then(Weights::initial);
        notify(LIBRARY, Notice::Library(LibraryNotice::Broadcast { epoch, weights }), cx);
    }

    /// Returns the ranks of this node without a checkpoint of this state.
    pub(super) fn missing_ranks(&self, state: JobState) -> impl Iterator<Item = Rank> + '_ {
        self.ranks.iter().copied().filter(move |rank| self.store.get(*rank, state).is_none())
    }

    /// Returns a node that has a rank's checkpoint of a state.
    pub(super) fn holder(&self, rank: Rank, state: JobState) -> Option<NodeId> {
        let mut inventories = self.collection.selection.as_ref()?.inventories.held.iter();
        inventories.find(|(_, inventory)| inventory.contains(&(rank, state))).map(|(node, _)| *node)
    }

    /// Asks other members for the missing checkpoints of a state.
    pub(super) fn fetch<R: Rules>(&self, state: JobState, cx: &mut Cx<'_, R>) {
        let epoch = self.roster.epoch;
        for rank in self.missing_ranks(state) {
            if let Some(holder) = self.holder(rank, state) {
                self.send(holder, Message::Fetch { epoch, rank, state }, cx);
            }
        }
    }

    /// Makes the checkpoints of the selected state durable on two nodes, once none is missing.
    pub(super) fn replicate<R: Rules>(
        &mut self,
        config: &Config<R>,
        state: JobState,
        cx: &mut Cx<'_, R>,
    ) {
        if self.missing_ranks(state).next().is_some() {
            return;
        }
        let checkpoints: Vec<_> =
            self.ranks.iter().filter_map(|rank| self.store.get(*rank, state)).collect();
        let pending = self.ranks.iter().zip(&checkpoints).map(|(rank, checkpoint)| {
            let has_copy = |node| {
                let selection = self.collection.selection.as_ref();
                let inventory = selection.and_then(|it| it.inventories.held.get(&node));
                inventory.is_some_and(|inventory| inventory.contains(&(*rank, state)))
            };
            let is_durable_next = !config.rules.copies_again()
                || config.rules.second_holder(&self.roster, *rank).is_some_and(has_copy);
            let StoredCheckpoint { work, is_durable: is_durable_here, .. } = *checkpoint;
            ((state, *rank), PendingCheckpoint { work, is_durable_here, is_durable_next })
        });
        self.pending_checkpoints = pending.collect();
        self.restored = checkpoints.iter().map(|checkpoint| checkpoint.work).collect();
        self.enter_stage(Stage::Replicating(state), cx);
        self.send_copies(config, cx);
        self.on_saved(config, state, cx);
    }

    /// Sends the checkpoints without a second durable copy to the nodes that keep these copies.
    pub(super) fn send_copies<R: Rules>(&self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let epoch = self.roster.epoch;
        for ((_, rank), PendingCheckpoint { work, is_durable_next, .. }) in
            &self.pending_checkpoints
        {
            let holder = config.rules.second_holder(&self.roster, *rank);
            if !is_durable_next && let Some(node) = holder {
                self.send(node, Message::Keep { epoch, rank: *rank, work: *work }, cx);
            }
        }
    }

    /// Handles progress in saving a state: a checkpoint has become durable on a node.
    ///
    /// Once the checkpoints of all this node's ranks are durable on two nodes, the program can continue: from the
    /// selected state during a recovery, or with a contribution that was held back in a running epoch.
    pub(super) fn on_saved<R: Rules>(
        &mut self,
        config: &Config<R>,
        state: JobState,
        cx: &mut Cx<'_, R>,
    ) {
        let is_saved = |rank: &Rank| {
            let checkpoint = self.pending_checkpoints.get(&(state, *rank));
            checkpoint.is_some_and(|checkpoint| {
                config.rules.is_saved(checkpoint.is_durable_here, checkpoint.is_durable_next)
            })
        };
        if !self.ranks.iter().all(is_saved) {
            return;
        }
        self.pending_checkpoints.retain(|(other, _), _| *other != state);
        if state > self.newest_saved {
            self.saved_before = core::mem::replace(&mut self.newest_saved, state);
        }
        if self.stage == Stage::Replicating(state) {
            self.restore(cx);
        } else {
            self.contribute(config, cx);
        }
    }

    /// Tells the program to continue from the restored data.
    pub(super) fn restore<R: Rules>(&mut self, cx: &mut Cx<'_, R>) {
        let step = self.restored.first().map_or(0, |work| work.step);
        self.steps = StepProgress::starting_at(step);
        self.saved_before = self.newest_saved;
        self.enter_stage(Stage::Restoring, cx);
        self.restore_program(cx);
    }

    pub(super) fn restore_program<R: Rules>(&self, cx: &mut Cx<'_, R>) {
        for work in &self.restored {
            notify(PROGRAM, Notice::Restore { epoch: self.roster.epoch, work: *work }, cx);
        }
    }

    /// Stores a copy of another node's checkpoint, and reports it once it is durable.
    pub(super) fn store_copy<R: Rules>(
        &mut self,
        config: &Config<R>,
        rank: Rank,
        work: RankData,
        cx: &mut Cx<'_, R>,
    ) {
        let state = config.rules.identify_state(&work);
        match self.store.get(rank, state) {
            None => self.store.write(config, rank, work, cx),
            Some(_) => self.report_copies(config, rank, state, cx),
        }
    }

    /// Tells the node of a rank that copies of its checkpoints are durable here, once all copies that belong here are.
    pub(super) fn report_copies<R: Rules>(
        &self,
        config: &Config<R>,
        rank: Rank,
        state: JobState,
        cx: &mut Cx<'_, R>,
    ) {
        let Some(owner) = self.roster.node_of(rank) else { return };
        let is_durable = |rank| {
            self.store
                .get(rank, state)
                .is_some_and(|checkpoint| config.rules.may_confirm_copy(checkpoint.is_durable))
        };
        let me = Some(config.me());
        let is_kept_here = |rank: &Rank| config.rules.second_holder(&self.roster, *rank) == me;
        let mut copies = self.roster.ranks_of(owner).filter(is_kept_here);
        if copies.all(is_durable) {
            self.send(owner, Message::Kept { epoch: self.roster.epoch, state }, cx);
        }
    }
}
