//! Looks at the queues of a run under load, for its measures, its time line, its story and its judge of liveness.

use super::Run;
use crate::check::{Curve, ReportTable};
use crate::cluster::{InputCost, QueueKind, QueueState, Traffic};
use crate::measure::LoadTotals;
use crate::measure::latency::shortest_outage;
use crate::record::chronicle::Entry;
use crate::record::time_line::{RowSubject, TimeLineRow};
use crate::scenario::{Fault, FaultKind};
use crate::system::System;
use interregnum_core::{NodeId, Span};
use litemap::LiteMap;

/// What the looks have seen so far.
#[derive(Debug, Default)]
pub(super) struct QueueWatch {
    longest_wait: Span,
    /// The longest wait since each earlier look, in nanoseconds.
    waits: Curve,
    /// The queues that are long at present, each with its longest wait.
    long_queues: LiteMap<(NodeId, QueueKind), Span>,
}

impl QueueWatch {
    /// Returns the row of the time line, if anything has waited.
    pub(super) fn into_row(self) -> Option<TimeLineRow> {
        (self.longest_wait > Span::ZERO)
            .then_some(TimeLineRow { subject: RowSubject::Queue, points: self.waits.points })
    }
}

/// Returns true if the fault lowers the capacity of nodes or links.
pub(super) const fn limits_capacity(fault: &Fault) -> bool {
    match &fault.kind {
        FaultKind::Slow(slow) => slow.per_message.is_some(),
        kind => matches!(kind, FaultKind::Throttle(_)),
    }
}

/// Returns the table of the messages and their bytes, the largest class first.
pub(super) fn traffic_table(traffic: &[Traffic]) -> Option<ReportTable> {
    let mut classes = traffic.to_vec();
    classes.sort_by_key(|it| std::cmp::Reverse(it.bytes));
    let row = |it: &Traffic| {
        let class = if it.class.is_empty() { "(packets)" } else { it.class };
        vec![
            class.to_owned(),
            it.count.to_string(),
            it.bytes.to_string(),
            it.lost_count.to_string(),
        ]
    };
    (!classes.is_empty()).then(|| ReportTable {
        title: "Messages between nodes".to_owned(),
        columns: Vec::from(
            ["Class", "Messages", "Bytes", "Lost at a full queue"].map(str::to_owned),
        ),
        rows: classes.iter().map(row).collect(),
        left_out: 0,
    })
}

impl<S: System> Run<'_, S> {
    /// Gives nodes and links the capacity of the scenario.
    pub(super) fn limit_capacity(&mut self) {
        let scenario = self.setup.scenario;
        if let Some(time) = scenario.cluster.per_message {
            let nodes = self.cluster.computers();
            self.cluster.add_input_cost(InputCost { nodes, per_message: time.0, fault: None });
        }
        if scenario.network.has_bandwidth() {
            self.cluster.limit_bandwidth(scenario, self.timeline.ordered_links.is_some());
        }
        if scenario.has_capacity() {
            self.timeline.observers.liveness.expect_queues();
        }
        if scenario.has_capacity()
            || self.clients.arrivals.is_some()
            || scenario.faults.iter().any(limits_capacity)
        {
            self.watch_queues();
        }
    }

    pub(super) fn watch_queues(&mut self) {
        self.queue_watch.get_or_insert_default();
        self.next_look_at = self.next_look_at.min(self.timeline.time());
    }

    /// Returns the states of all queues, unless the run has no load.
    pub(super) fn look_at_queues(&mut self) -> Vec<QueueState> {
        let Some(watch) = &mut self.queue_watch else { return Vec::new() };
        let now = self.timeline.time();
        let states = self.cluster.take_queue_states(now);
        let longest_of = |kind| {
            let waits = states.iter().filter(|it| it.kind == kind).map(|it| it.longest_wait);
            waits.max().unwrap_or_default()
        };
        let [at_nodes, at_links] = [QueueKind::Inputs, QueueKind::Links].map(longest_of);
        let longest = at_nodes.max(at_links);
        watch.waits.push(now.0, longest.as_nanos());
        watch.longest_wait = watch.longest_wait.max(longest);
        let network = &self.plan.network;
        let observers = &mut self.timeline.observers;
        // The limit under slowness already allows for the queues of a fault `slow`.
        let unforeseen = if self.setup.scenario.has_capacity() { longest } else { at_links };
        if unforeseen > network.delay.longest() {
            observers.liveness.on_queueing(now, unforeseen);
        }
        // A queue that is only busy comes near to no outage.
        let long_wait = shortest_outage(network).times(5);
        for &QueueState { node, kind, age, longest_wait, .. } in &states {
            let mut entry = None;
            if let Some(longest) = watch.long_queues.get_mut(&(node, kind)) {
                *longest = longest_wait.max(*longest);
                if age < long_wait.mul_div_floor(1, 10) {
                    entry = Some(Entry::QueueDrained { node, kind, longest_wait: *longest });
                    watch.long_queues.remove(&(node, kind));
                }
            } else if age >= long_wait {
                watch.long_queues.insert((node, kind), longest_wait);
                let filler = self.cluster.filler_of(node, kind);
                entry = filler.map(|filler| Entry::QueueGrows { node, kind, filler, wait: age });
            }
            if let (Some(chronicle), Some(entry)) = (&mut observers.chronicle, entry) {
                chronicle.add(now, entry);
            }
        }
        states
    }

    /// Completes the measures of the load. Nothing happens if they are complete already.
    pub(super) fn measure_load(&mut self) {
        if self.timeline.observers.measures.has_ended() {
            return;
        }
        self.look_at_queues();
        let Some(watch) = &self.queue_watch else { return };
        let now = self.timeline.time();
        self.timeline.observers.measures.load = Some(LoadTotals {
            longest_queue: watch.longest_wait,
            served_ppm: self.clients.arrivals.as_mut().and_then(|it| it.served_ppm(now)),
        });
    }

    /// Ends the limits of capacity and the arrivals, for the calm phase.
    pub(super) fn end_load(&mut self) {
        self.cluster.end_capacity(&mut self.timeline);
        if let Some(arrivals) = self.clients.arrivals.take() {
            for (client, pause) in arrivals.end() {
                self.timeline.set_client_alarm(client, pause);
            }
        }
    }
}
