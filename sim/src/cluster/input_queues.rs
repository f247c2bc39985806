//! Nodes that need time for each message and call. These wait while their node is busy, so load makes it slow.

use super::queues::{QueueKind, QueueState, WaitTimes};
use super::{BACKLOG_LIMIT, Cluster, Delivery, PendingAction, Scheduler, grow_to};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::DropCause;
use interregnum_core::{Input, Machine, NodeId, NodeSet, Span};
use std::collections::VecDeque;

/// The time that some nodes need for each message and call.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InputCost {
    pub(crate) nodes: NodeSet,
    pub(crate) per_message: Span,
    /// The index of the fault, or `None` for `cluster.per_message`.
    pub(crate) fault: Option<u32>,
}

pub(super) struct InputQueues<M: Machine> {
    /// If a node has several costs, the highest one counts.
    costs: Vec<InputCost>,
    by_node: Vec<InputQueue<M>>,
    /// False if no node has a cost, and no input waits.
    pub(super) is_in_use: bool,
}

struct InputQueue<M: Machine> {
    /// The node works on the first one.
    inputs: VecDeque<WaitingInput<M>>,
    /// The time at which it has done that.
    due_at: TrueTime,
    times: WaitTimes,
}

struct WaitingInput<M: Machine> {
    process_index: usize,
    delivery: Delivery<M>,
    since: TrueTime,
}

impl<M: Machine> Default for InputQueue<M> {
    fn default() -> Self {
        Self { inputs: VecDeque::new(), due_at: TrueTime::ZERO, times: WaitTimes::default() }
    }
}

impl<M: Machine> InputQueues<M> {
    pub(super) const fn new() -> Self {
        Self { costs: Vec::new(), by_node: Vec::new(), is_in_use: false }
    }

    fn cost_of(&self, node: NodeId) -> Option<InputCost> {
        let costs = self.costs.iter().filter(|cost| cost.nodes.contains(node));
        costs.max_by_key(|cost| cost.per_message).copied()
    }

    fn update_use(&mut self) {
        self.is_in_use =
            !self.costs.is_empty() || self.by_node.iter().any(|queue| !queue.inputs.is_empty());
    }

    pub(super) fn take_states(&mut self, now: TrueTime, states: &mut Vec<QueueState>) {
        for (node, queue) in NodeId::first(NodeSet::CAPACITY).zip(&mut self.by_node) {
            let oldest = queue.inputs.front().map(|input| input.since);
            states.push(queue.times.take_state(node, QueueKind::Inputs, oldest, now));
        }
    }

    pub(super) fn inputs_of(&self, node: NodeId) -> impl Iterator<Item = &Input<M>> {
        let inputs = self.by_node.get(node.index()).into_iter().flat_map(|queue| &queue.inputs);
        inputs.map(|waiting| &waiting.delivery.input)
    }
}

impl<M: Machine> Cluster<M> {
    pub(crate) fn add_input_cost(&mut self, cost: InputCost) {
        self.input_queues.costs.push(cost);
        self.input_queues.is_in_use = true;
    }

    /// Ends some costs. The inputs that wait are handled at the remaining cost, or at once.
    pub(super) fn end_input_costs(
        &mut self,
        has_ended: impl Fn(Option<u32>) -> bool,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let count = self.input_queues.costs.len();
        self.input_queues.costs.retain(|cost| !has_ended(cost.fault));
        if self.input_queues.costs.len() == count {
            return;
        }
        self.input_queues.update_use();
        for node in self.computers().iter() {
            let time = self.input_queues.cost_of(node).map_or(Span::ZERO, |it| it.per_message);
            if self.input_queues.inputs_of(node).next().is_some()
                && self.input_queues.by_node[node.index()].due_at > scheduler.now().after(time)
            {
                self.begin_next_input(node, scheduler);
            }
        }
    }

    /// Lets a message or call wait until its node has time for it. If too many wait, it is lost. Returns the input if it
    /// need not wait. A paused process does no work, so its inputs take their turn when it resumes.
    pub(super) fn wait_for_turn(
        &mut self,
        process_index: usize,
        mut delivery: Delivery<M>,
        scheduler: &mut impl Scheduler<M>,
    ) -> Option<Delivery<M>> {
        let process = &self.processes[process_index];
        if delivery.has_waited || !delivery.is_from_network() || process.is_paused() {
            return Some(delivery);
        }
        let node = process.id.node;
        let has_cost = self.input_queues.cost_of(node).is_some();
        let inputs = &mut grow_to(&mut self.input_queues.by_node, node.index()).inputs;
        if !has_cost && inputs.is_empty() {
            return Some(delivery);
        }
        if inputs.len() == BACKLOG_LIMIT {
            self.drop_delivery(process_index, &delivery, DropCause::Backlog, scheduler);
            return None;
        }
        delivery.has_waited = true;
        inputs.push_back(WaitingInput { process_index, delivery, since: scheduler.now() });
        if inputs.len() == 1 {
            self.begin_next_input(node, scheduler);
        }
        None
    }

    fn begin_next_input(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) {
        let cost = self.input_queues.cost_of(node);
        if let Some(fault) = cost.and_then(|cost| cost.fault) {
            self.record_fault_effect(fault);
        }
        let time = cost.map_or(Span::ZERO, |cost| cost.per_message);
        let queue = &mut self.input_queues.by_node[node.index()];
        queue.due_at = scheduler.now().after(time);
        queue.times.add_busy(time);
        self.schedule(PendingAction::EndInput(node), time, scheduler);
    }

    /// Delivers the input on which the node has worked, unless that work was cut short.
    #[inline(never)]
    pub(super) fn end_input(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) {
        let now = scheduler.now();
        let queue = &mut self.input_queues.by_node[node.index()];
        let Some(input) = queue.inputs.pop_front_if(|_| queue.due_at == now) else { return };
        queue.times.add_wait(now.since(input.since));
        if queue.inputs.is_empty() {
            self.input_queues.update_use();
        } else {
            self.begin_next_input(node, scheduler);
        }
        self.deliver_or_queue(input.process_index, input.delivery, scheduler);
    }

    /// Forgets the inputs that wait for a process that stops, as it forgets those of a pause.
    pub(super) fn drop_waiting_inputs(&mut self, process_index: usize) {
        let node = self.processes[process_index].id.node;
        if let Some(queue) = self.input_queues.by_node.get_mut(node.index()) {
            queue.inputs.retain(|input| input.process_index != process_index);
            self.input_queues.update_use();
        }
    }
}
