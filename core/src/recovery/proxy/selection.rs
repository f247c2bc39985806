//! The selection of the state to return to. The inventories of all members travel up the tree, the root selects, and its choice
//! comes down.
//!
//! In each beat, a proxy tells the neighbours that wait for it that it waits too, as the library does in a step.

use super::{Proxy, Stage};
use crate::recovery::job::JobState;
use crate::recovery::message::{Inventories, Message, Selection};
use crate::recovery::roster::Roster;
use crate::recovery::rules::Rules;
use crate::recovery::shared::Shared;
use crate::recovery::{Config, Cx};
use crate::{NodeId, NodeSet};

#[derive(Debug, Default)]
pub(super) struct Collection {
    /// Those of this node, and of the subtrees of the children that have delivered theirs. An inventory never changes.
    pub(super) inventories: Inventories,
    /// The neighbours that have shown since the last beat that they do their part.
    heard: NodeSet,
    pub(super) selection: Option<Shared<Selection>>,
}

impl Proxy {
    /// Begins to collect inventories, once the proxy is launched and connected, and its own checkpoints are durable.
    pub(super) fn begin_selection<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let Stage::Starting { is_launched: true, is_synced } = self.stage else { return };
        if config.rules.may_list_checkpoints(is_synced) && self.is_connected {
            let own = self.store.inventory(|it| config.rules.may_return(it, &self.roster.stable));
            let inventories = &mut self.collection.inventories;
            inventories.held.insert(config.me(), own);
            if self.store.has_unreadable {
                inventories.unreadable_nodes.insert(config.me());
            }
            self.enter_stage(Stage::Collecting, cx);
            self.pass_inventories_on(config, cx);
        }
    }

    fn children_without_inventory(&self) -> NodeSet {
        let held = &self.collection.inventories.held;
        self.place.children.iter().filter(|child| !held.contains_key(child)).collect()
    }

    /// Handles the inventories of a child's subtree, or its word that it waits for some.
    pub(super) fn on_inventories<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        inventories: Option<Inventories>,
        cx: &mut Cx<'_, R>,
    ) {
        self.collection.heard.insert(from);
        let Some(inventories) = inventories else { return };
        if self.collection.selection.is_some() {
            self.send_selection(from, cx);
        } else if self.children_without_inventory().contains(from) {
            let known = &mut self.collection.inventories;
            known.held.extend(inventories.held);
            known.unreadable_nodes = known.unreadable_nodes.union(inventories.unreadable_nodes);
            self.pass_inventories_on(config, cx);
        }
    }

    /// Sends the inventories to the parent once they are complete, or selects a state at the root.
    fn pass_inventories_on<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        if self.stage != Stage::Collecting || !self.children_without_inventory().is_empty() {
            return;
        }
        match self.place.parent {
            Some(parent) => self.send_inventories(parent, cx),
            None => self.select_state(config, false, cx),
        }
    }

    fn send_inventories<R: Rules>(&self, parent: NodeId, cx: &mut Cx<'_, R>) {
        let is_complete = self.children_without_inventory().is_empty();
        let inventories = is_complete.then(|| self.collection.inventories.clone());
        self.send(parent, Message::Inventory { epoch: self.roster.epoch, inventories }, cx);
    }

    fn send_selection<R: Rules>(&self, child: NodeId, cx: &mut Cx<'_, R>) {
        let selection = self.collection.selection.clone();
        self.send(child, Message::Selected { epoch: self.roster.epoch, selection }, cx);
    }

    /// Repeats the inventories, and tells the neighbours that this node waits. Returns the silent ones among the nodes that it waits for.
    pub(super) fn repeat_inventories<R: Rules>(&mut self, cx: &mut Cx<'_, R>) -> NodeSet {
        let mut awaited = self.children_without_inventory();
        for child in self.place.children.difference(awaited).iter() {
            self.send_selection(child, cx);
        }
        if let Some(parent) = self.place.parent {
            self.send_inventories(parent, cx);
            // A spare has done its part.
            if awaited.is_empty() && !self.ranks.is_empty() {
                awaited.insert(parent);
            }
        }
        awaited.difference(core::mem::take(&mut self.collection.heard))
    }

    /// Selects the state at the root, once all members have reported their checkpoints.
    pub(super) fn select_state<R: Rules>(
        &mut self,
        config: &Config<R>,
        has_timed_out: bool,
        cx: &mut Cx<'_, R>,
    ) {
        if self.stage != Stage::Collecting || self.place.parent.is_some() {
            return;
        }
        let Inventories { held, unreadable_nodes } = &self.collection.inventories;
        let silent_nodes = self.roster.nodes().difference(held.keys().copied().collect());
        if !config.rules.may_select(silent_nodes, has_timed_out) {
            return;
        }
        let Roster { ranks, stable, misread: failed_epoch_count, .. } = &self.roster;
        let select = |unreadable| config.rules.select_state(ranks.len(), held, unreadable, stable);
        // After too many failed epochs, unreadable checkpoints count as lost. But if the job still has to wait for a
        // node, the next epoch tries to read them again.
        let state = if config.rules.gives_up(*failed_epoch_count) {
            select(NodeSet::EMPTY).or_else(|_| select(*unreadable_nodes))
        } else {
            select(*unreadable_nodes)
        };
        self.report.lacks = state.err().unwrap_or_default();
        let inventories = self.collection.inventories.clone();
        self.follow_selection(config, Shared::new(Selection { state, inventories }), cx);
    }

    /// Handles the choice of the root, or the parent's word that it waits for that choice.
    pub(super) fn on_selection<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        selection: Option<Shared<Selection>>,
        cx: &mut Cx<'_, R>,
    ) {
        self.collection.heard.insert(from);
        if let Some(selection) = selection.filter(|_| self.stage == Stage::Collecting) {
            self.follow_selection(config, selection, cx);
        }
    }

    /// Passes the selection on, and begins to restore its state.
    ///
    /// If this node has the checkpoints of its ranks, the proxy only makes sure that they are on two disks. Otherwise it first
    /// fetches them from other members.
    fn follow_selection<R: Rules>(
        &mut self,
        config: &Config<R>,
        selection: Shared<Selection>,
        cx: &mut Cx<'_, R>,
    ) {
        let state = selection.state;
        self.collection.selection = Some(selection);
        for child in self.place.children.iter() {
            self.send_selection(child, cx);
        }
        match state {
            _ if self.ranks.is_empty() => self.enter_stage(Stage::Spare, cx),
            Err(_) => self.enter_stage(Stage::MissingParts, cx),
            Ok(JobState::START) => {
                self.enter_stage(Stage::Beginning, cx);
                self.broadcast_weights(cx);
            }
            Ok(state) if self.missing_ranks(state).next().is_none() => {
                self.replicate(config, state, cx);
            }
            Ok(state) => {
                self.enter_stage(Stage::Fetching(state), cx);
                self.fetch(state, cx);
            }
        }
    }
}
