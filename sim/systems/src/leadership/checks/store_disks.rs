//! Checks F5, V18 and a part of F1: a store remembers the epochs of the actions that it accepts, a healthy store answers,
//! and a refusal has a reason.
//!
//! The evidence for F5 is the durable content of each slot on the disk of the store's node.

use crate::leadership::checks::evidence::healthy_nodes::{CHANGES, HealthyNodes};
use crate::leadership::process::Process;
use crate::leadership::properties::{F1, F5, V18};
use interregnum_core::leadership::{Epoch, Message, Record, RoleId, STORE};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
pub(crate) struct StoreDiskCheck {
    /// The role and the epoch in each slot.
    slots: BTreeMap<(NodeId, DiskPlace), (RoleId, Epoch)>,
    /// The highest epoch of each role that has reached the store of a node, and the highest that it has accepted.
    received_epochs: LiteMap<(NodeId, RoleId), Epoch>,
    accepted_epochs: LiteMap<(NodeId, RoleId), Epoch>,
    /// The time at which each store last started or resumed.
    started_at: LiteMap<ProcessId, TrueTime>,
    /// The stores that have received an action for which they were ready, and have not answered since.
    silent_stores: LiteMap<ProcessId, TrueTime>,
    /// The deadline of an answer that each store has given. A later action would have shown that it was missing.
    met_deadlines: LiteMap<ProcessId, TrueTime>,
    healthy: HealthyNodes,
    /// The longest time until every node works again after a change. The calm phase heals the nodes at once.
    recovery_bound: Span,
    /// The longest time until a store answers.
    answer_bound: Span,
}

impl StoreDiskCheck {
    /// `recovery_bound` is the bound of V2, and `longest_sync` the longest time of a sync.
    pub(crate) fn new(healthy: HealthyNodes, recovery_bound: Span, longest_sync: Span) -> Self {
        // A store answers after one sync. If it has just started, it first syncs what it has found.
        let answer_bound = longest_sync.times(4).max(Span::millis(1));
        Self {
            slots: BTreeMap::new(),
            received_epochs: LiteMap::new(),
            accepted_epochs: LiteMap::new(),
            started_at: LiteMap::new(),
            silent_stores: LiteMap::new(),
            met_deadlines: LiteMap::new(),
            healthy,
            recovery_bound,
            answer_bound,
        }
    }

    /// Handles an action that reaches a store. The store must have answered an earlier one by now.
    ///
    /// A store ignores actions until it has synced what it found at its start. So only actions that arrive later count.
    fn on_action(&mut self, store: ProcessId, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        let is_calm = self.healthy.healed.is_some_and(|healed| healed.contains(store.node));
        let recovery_bound = if is_calm { Span::ZERO } else { self.recovery_bound };
        let Some(recovered_at) = self.healthy.recovered_at(recovery_bound, now) else { return };
        let started_at = self.started_at.get(&store).copied().unwrap_or_default();
        let is_ready = now > started_at.max(recovered_at).after(self.answer_bound);
        if !is_ready || !(is_calm || self.healthy.nodes(view).contains(store.node)) {
            return;
        }
        if self.met_deadlines.get(&store).is_some_and(|deadline| now > *deadline) {
            self.met_deadlines.remove(&store);
            judge.exercised(&V18);
        }
        let since = *self.silent_stores.entry(store).or_insert(now);
        let took = now.since(since);
        if took <= self.answer_bound {
            return judge.checked(&V18);
        }
        judge.exercised(&V18);
        let summary = format!(
            "the store {store} has not answered any action for {took}; the bound is {}",
            self.answer_bound
        );
        let why = "an action reaches the store";
        judge.fail(Failure::new(&V18, summary).because(since, store.node, why));
    }

    /// Judges the answer of a node's store to an action.
    fn on_answer(
        &mut self,
        node: NodeId,
        role: RoleId,
        epoch: Epoch,
        is_accepted: bool,
        judge: &mut Judge,
    ) {
        if is_accepted {
            judge.exercised(&F5);
            if self.accepted_epochs.get(&(node, role)) < Some(&epoch) {
                self.accepted_epochs.insert((node, role), epoch);
                self.judge_disk(node, role, judge);
            }
        } else if self.received_epochs.get(&(node, role)) <= Some(&epoch) {
            judge.exercised(&F1);
            let summary = format!(
                "the store of {node} refuses an action in {role} in {epoch}, the latest epoch"
            );
            judge.fail(Failure::new(&F1, summary).because(judge.now(), node, "the store answers"));
        }
    }

    /// Follows the slots of stores, and judges each record that is overwritten or erased.
    fn on_disk_change(&mut self, event: &Event<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::Durable {
                node,
                at,
                record: &Layers::Upper(Record::Seen { role, epoch }),
                ..
            } => {
                if let Some((old_role, _)) = self.slots.insert((node, at), (role, epoch)) {
                    self.judge_disk(node, old_role, judge);
                }
            }
            Event::Erased { node, volume, slots, .. } => {
                let [start, end] =
                    [slots.start, slots.end].map(|slot| (node, DiskPlace { volume, slot }));
                let erased: Vec<_> = self.slots.extract_if(start..end, |_, _| true).collect();
                for (_, (role, _)) in erased {
                    self.judge_disk(node, role, judge);
                }
            }
            _ => {}
        }
    }

    /// Judges the disk of a node after its store has accepted a new epoch of a role, or lost a record of the role.
    fn judge_disk(&mut self, node: NodeId, role: RoleId, judge: &mut Judge) {
        let Some(&epoch) = self.accepted_epochs.get(&(node, role)) else { return };
        let mut newest_first = self.slots.iter().rev().filter(|((on, _), _)| *on == node);
        if newest_first.any(|(_, held)| held.0 == role && held.1 >= epoch) {
            return;
        }
        let summary = format!(
            "the store of {node} has accepted an action in {role} in {epoch}, but its disk holds no such epoch"
        );
        let why = "the epoch is not durable";
        judge.fail(Failure::new(&F5, summary).because(judge.now(), node, why));
    }
}

impl CheckRule<Process> for StoreDiskCheck {
    const PROPERTIES: &[Property] = &[F5, F1, V18];
    const EVENTS: EventKinds = CHANGES.union(EventKinds::of(&[
        EventKind::Delivered,
        EventKind::Durable,
        EventKind::Erased,
        EventKind::Sent,
    ]));

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(V18, self.answer_bound)]
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::Delivered {
                to,
                message: &Layers::Upper(Message::Act { role, epoch, .. }),
                ..
            } => {
                let highest = self.received_epochs.entry((to.node, role)).or_default();
                *highest = epoch.max(*highest);
                self.on_action(to, view, judge);
            }
            Event::Sent {
                from,
                message: &Layers::Upper(Message::Acted { role, epoch, accepted, .. }),
                ..
            } => {
                if let Some(since) = self.silent_stores.remove(&from) {
                    self.met_deadlines.entry(from).or_insert(since.after(self.answer_bound));
                }
                self.on_answer(from.node, role, epoch, accepted, judge);
            }
            Event::Durable { .. } | Event::Erased { .. } => self.on_disk_change(event, judge),
            Event::Sent { .. } | Event::Delivered { .. } => {}
            _ if !self.healthy.follow(event, view) => {}
            _ => {
                self.met_deadlines.clear();
                if let Event::Crashed { process, .. }
                | Event::Halted { process, .. }
                | Event::Booted { process, .. }
                | Event::Paused { process }
                | Event::Resumed { process } = *event
                    && process.part == STORE
                {
                    self.silent_stores.remove(&process);
                    self.started_at.insert(process, view.now());
                }
            }
        }
    }
}
