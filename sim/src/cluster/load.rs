//! Nodes that need time for each message and call. Messages wait while their node is busy, so load makes it slow.

use super::{BACKLOG_LIMIT, Cluster, Delivery, Scheduler};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::DropCause;
use interregnum_core::{Machine, NodeId, Span};

/// A node that needs time for each message and call while a fault lasts.
#[derive(Clone, Copy, Debug)]
pub(super) struct LoadedNode {
    node: NodeId,
    /// The index of the fault.
    fault: u32,
    per_message: Span,
    /// The time at which the node has handled everything that has arrived so far.
    free_at: TrueTime,
    /// The end of the fault. Messages that wait then are handled at once.
    until: TrueTime,
    /// The number of messages and calls that wait.
    waiting_count: usize,
}

impl<M: Machine> Cluster<M> {
    /// Makes a node need `per_message` for each message and call until the fault ends.
    pub(crate) fn add_load(
        &mut self,
        node: NodeId,
        fault: u32,
        per_message: Span,
        (now, until): (TrueTime, TrueTime),
    ) {
        self.loaded_nodes.push(LoadedNode {
            node,
            fault,
            per_message,
            free_at: now,
            until,
            waiting_count: 0,
        });
    }

    /// Ends the effect of a fault, or of all faults if `fault` is `None`. Messages that wait already keep their turn.
    pub(crate) fn end_load(&mut self, fault: Option<u32>) {
        self.loaded_nodes.retain(|loaded| fault.is_some_and(|fault| loaded.fault != fault));
    }

    /// Lets a message or call wait until its node has time for it. If too many wait, it is lost. Returns the input if it
    /// need not wait.
    pub(super) fn wait_for_turn(
        &mut self,
        process_index: usize,
        mut delivery: Delivery<M>,
        scheduler: &mut impl Scheduler<M>,
    ) -> Option<Delivery<M>> {
        let node = self.processes[process_index].id.node;
        let now = scheduler.now();
        let mut loaded = self.loaded_nodes.iter_mut();
        let loaded = loaded.find(|loaded| loaded.node == node && loaded.until > now);
        let Some(loaded) = loaded else { return Some(delivery) };
        if !delivery.is_from_network() {
            return Some(delivery);
        }
        if delivery.has_waited {
            loaded.waiting_count = loaded.waiting_count.saturating_sub(1);
            return Some(delivery);
        }
        if loaded.waiting_count == BACKLOG_LIMIT {
            self.drop_delivery(process_index, &delivery, DropCause::Backlog, scheduler);
            return None;
        }
        loaded.waiting_count += 1;
        loaded.free_at = loaded.free_at.max(now).after(loaded.per_message).min(loaded.until);
        let fault = loaded.fault;
        let wait = loaded.free_at.since(now);
        self.record_fault_effect(fault);
        delivery.has_waited = true;
        self.schedule_delivery(process_index, delivery, wait, scheduler);
        None
    }
}
