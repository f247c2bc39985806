//! Checks F5 and V18: a store remembers the epochs of the actions that it accepts, and a healthy store answers.
//!
//! The evidence for F5 is what became durable on the disk of the store's node.

use crate::healthy_nodes::{CHANGES, HealthyNodes};
use crate::planted_bugs::Planted;
use crate::properties::{F5, V18};
use interregnum_core::leadership::{Epoch, LeadershipProcess, Message, Record, RoleId, STORE};
use interregnum_core::{Layers, NodeId, ProcessId, Span};
use interregnum_sim::check::{Check, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};
use litemap::LiteMap;

/// The check of F5 and V18.
#[derive(Clone, Debug)]
pub(super) struct StoreDiskCheck {
    /// The highest epoch of each role on each node's disk.
    durable_epochs: LiteMap<(NodeId, RoleId), Epoch>,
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
    durable_counts: PropertyCounts,
    answer_counts: PropertyCounts,
}

impl StoreDiskCheck {
    /// `recovery_bound` is the bound of V2, and `longest_sync` the longest time of a sync.
    pub(super) fn new(healthy: HealthyNodes, recovery_bound: Span, longest_sync: Span) -> Self {
        // A store answers after one sync. If it has just started, it first syncs what it has found.
        let answer_bound = longest_sync.times(4).max(Span::millis(1));
        let answer_counts =
            PropertyCounts { bound: Some(answer_bound), ..PropertyCounts::new(&V18) };
        Self {
            durable_epochs: LiteMap::new(),
            started_at: LiteMap::new(),
            silent_stores: LiteMap::new(),
            met_deadlines: LiteMap::new(),
            healthy,
            recovery_bound,
            answer_bound,
            durable_counts: PropertyCounts::new(&F5),
            answer_counts,
        }
    }

    /// Handles an action that reaches a store. The store must have answered an earlier one by now.
    ///
    /// A store ignores actions until it has synced what it found at its start. So only actions that arrive later count.
    fn on_action(
        &mut self,
        store: ProcessId,
        view: View<'_, LeadershipProcess<Planted>>,
        report: &mut Report,
    ) {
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
            self.answer_counts.exercised(now);
        }
        let since = *self.silent_stores.entry(store).or_insert(now);
        let took = now.since(since);
        if took <= self.answer_bound {
            return self.answer_counts.checked();
        }
        self.answer_counts.exercised(now);
        self.answer_counts.violated += 1;
        let summary = format!(
            "the store {store} has not answered any action for {took}; the bound is {}",
            self.answer_bound
        );
        let why = "an action reaches the store".to_owned();
        report.fail(Failure::new(&V18, summary).because(since, store.node, why));
    }

    /// Handles the answer of a store that accepts an action.
    fn on_accepted(
        &mut self,
        store: ProcessId,
        (role, epoch): (RoleId, Epoch),
        now: TrueTime,
        report: &mut Report,
    ) {
        self.durable_counts.exercised(now);
        let durable = self.durable_epochs.get(&(store.node, role)).copied().unwrap_or_default();
        if durable >= epoch {
            return;
        }
        self.durable_counts.violated += 1;
        let summary = format!(
            "the store {store} accepts an action in {role} in {epoch}, but its disk holds {durable} at most"
        );
        let why = "the store answers".to_owned();
        report.fail(Failure::new(&F5, summary).because(now, store.node, why));
    }
}

impl Check<LeadershipProcess<Planted>> for StoreDiskCheck {
    fn interest(&self) -> EventKinds {
        CHANGES.union(EventKinds::of(&[EventKind::Sent, EventKind::Delivered, EventKind::Durable]))
    }

    fn observe(
        &mut self,
        event: &Event<'_, LeadershipProcess<Planted>>,
        view: View<'_, LeadershipProcess<Planted>>,
        report: &mut Report,
    ) {
        match *event {
            Event::Delivered { to, message: Layers::Upper(Message::Act { .. }), .. } => {
                self.on_action(to, view, report);
            }
            Event::Sent {
                from,
                message: &Layers::Upper(Message::Acted { role, epoch, accepted, .. }),
                ..
            } => {
                if let Some(since) = self.silent_stores.remove(&from) {
                    self.met_deadlines.entry(from).or_insert(since.after(self.answer_bound));
                }
                if accepted {
                    self.on_accepted(from, (role, epoch), view.now(), report);
                }
            }
            Event::Durable {
                node, record: &Layers::Upper(Record::Seen { role, epoch }), ..
            } => {
                let durable = self.durable_epochs.entry((node, role)).or_insert(epoch);
                *durable = epoch.max(*durable);
            }
            Event::Sent { .. } | Event::Delivered { .. } | Event::Durable { .. } => {}
            _ => {
                self.healthy.on_change(event, view.now());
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

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.durable_counts.clone(), self.answer_counts.clone()]
    }
}
