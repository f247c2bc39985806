//! V12: a coordinator answers every call in time, and gives up only if it must.
//!
//! A coordinator needs only its timer to give up, so this is judged during the faults too. Its client may have turned to
//! another node long ago, so nothing else shows that a call was lost.

use super::properties::V12;
use interregnum_core::register::{Reply, Timer};
use interregnum_core::{
    CallId, Machine, NodeId, NodeSet, OpaqueValue, ProcessId, Span, StableHash,
};
use interregnum_sim::check::{Check, CopyableCheck, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};
use litemap::LiteMap;

/// A call without an answer.
#[derive(Clone, Copy, Debug)]
struct OpenCall {
    process: ProcessId,
    /// The time at which the process received the call, or last resumed after a pause.
    due_since: TrueTime,
    /// The number of times that the retry timer of the process had fired before the call.
    earlier_fire_count: u64,
    /// True if the coordinator must not use up its tries, because a majority of the bricks answers in time.
    must_succeed: bool,
}

/// Judges the time of answers. A search has no true time, so nothing here affects what follows in it.
#[derive(Clone, Debug, StableHash)]
pub(super) struct CallCheck {
    counts: PropertyCounts,
    #[stable_hash(skip)]
    bricks: u8,
    #[stable_hash(skip)]
    tries: u8,
    /// The longest time of a call while clocks have at most the errors of the scenario.
    #[stable_hash(skip)]
    healthy_bound: Span,
    /// The longest time of a call during the faults, when clocks may be slower.
    #[stable_hash(skip)]
    bound: Span,
    #[stable_hash(skip)]
    open_calls: LiteMap<CallId, OpenCall>,
    /// The number of times that the retry timer of each process has fired.
    #[stable_hash(skip)]
    fire_counts: LiteMap<ProcessId, u64>,
    #[stable_hash(skip)]
    paused: LiteMap<ProcessId, ()>,
    /// The beginning of the calm phase, the time after the faults, and the healed nodes that reach a majority of the
    /// bricks from then on.
    #[stable_hash(skip)]
    calm: Option<(TrueTime, NodeSet)>,
    #[stable_hash(skip)]
    now: TrueTime,
}

impl CallCheck {
    /// Creates a check for coordinators that answer within `bound`, and within `healthy_bound` after the faults.
    pub(super) const fn new(bricks: u8, tries: u8, healthy_bound: Span, bound: Span) -> Self {
        Self {
            counts: PropertyCounts { bound: Some(bound), ..PropertyCounts::new(&V12) },
            bricks,
            tries,
            healthy_bound,
            bound,
            open_calls: LiteMap::new_vec(),
            fire_counts: LiteMap::new_vec(),
            paused: LiteMap::new_vec(),
            calm: None,
            now: TrueTime::ZERO,
        }
    }

    fn fire_count(&self, process: ProcessId) -> u64 {
        self.fire_counts.get(&process).copied().unwrap_or(0)
    }

    /// Returns true if `process` can complete each call that it receives now. At the beginning of the calm phase, nodes
    /// restart, and disks are still busy with earlier requests. This takes less time than a call.
    fn must_succeed(&self, process: ProcessId) -> bool {
        self.calm.is_some_and(|(since, able)| {
            able.contains(process.node) && self.now.since(since) > self.healthy_bound
        })
    }

    /// Judges the time of an answer, or of a call that is lost because the process or the run has ended.
    fn judge_time(&mut self, call: OpenCall, report: &mut Report) {
        let took = self.now.since(call.due_since);
        self.counts.took = self.counts.took.max(Some(took));
        let bound = if call.must_succeed { self.healthy_bound } else { self.bound };
        if took > bound {
            self.counts.violated += 1;
            let description = format!("a client waits for {took}; the bound is {bound}");
            let failure = Failure::new(&V12, description);
            report.fail(failure.because(call.due_since, call.process.node, "has an open call"));
        }
    }

    fn on_replied(&mut self, call: OpenCall, is_aborted: bool, report: &mut Report) {
        self.counts.exercised(self.now);
        self.judge_time(call, report);
        let fire_count = self.fire_count(call.process) - call.earlier_fire_count;
        if call.must_succeed && is_aborted && fire_count >= u64::from(self.tries) {
            self.counts.violated += 1;
            let summary =
                format!("a call fails after {fire_count} tries, although a majority answers");
            let failure = Failure::new(&V12, summary);
            let failure = failure.because(call.due_since, call.process.node, "receives the call");
            report.fail(failure.because(self.now, call.process.node, "gives up"));
        }
    }

    /// Judges the calls that a process leaves without an answer.
    fn on_stopped(&mut self, process: ProcessId, report: &mut Report) {
        let was_paused = self.paused.remove(&process).is_some();
        let calls = self.open_calls.values().filter(|call| call.process == process);
        let oldest = calls.min_by_key(|call| call.due_since).copied();
        if let Some(call) = oldest.filter(|_| !was_paused) {
            self.judge_time(call, report);
        }
        self.open_calls.retain(|_, call| call.process != process);
    }
}

/// Returns the nodes of `healed` that reach a majority of the bricks there.
fn nodes_with_majority<M: Machine>(healed: NodeSet, bricks: u8, view: View<'_, M>) -> NodeSet {
    let reaches = |node: NodeId, brick: &NodeId| {
        let is_connected = view.is_connected(node, *brick) && view.is_connected(*brick, node);
        healed.contains(*brick) && (node == *brick || is_connected)
    };
    let has_majority = |node: &NodeId| {
        let reached_count = NodeId::first(bricks).filter(|brick| reaches(*node, brick)).count();
        reached_count * 2 > usize::from(bricks)
    };
    healed.iter().filter(has_majority).collect()
}

impl<V, M> Check<M> for CallCheck
where
    V: OpaqueValue,
    M: Machine<Reply = Reply<V>, Timer = Timer>,
{
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Calm,
            EventKind::Called,
            EventKind::Fired,
            EventKind::Replied,
            EventKind::Crashed,
            EventKind::Halted,
            EventKind::Paused,
            EventKind::Resumed,
        ])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        self.now = view.now();
        match *event {
            Event::Called { process, id, .. } => {
                let call = OpenCall {
                    process,
                    due_since: self.now,
                    earlier_fire_count: self.fire_count(process),
                    must_succeed: self.must_succeed(process),
                };
                self.open_calls.insert(id, call);
            }
            Event::Fired { process, .. } => *self.fire_counts.entry(process).or_default() += 1,
            Event::Replied { id, reply, .. } => {
                if let Some(call) = self.open_calls.remove(&id) {
                    self.on_replied(call, matches!(reply, Reply::Aborted), report);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.on_stopped(process, report);
            }
            Event::Paused { process } => drop(self.paused.insert(process, ())),
            Event::Resumed { process } => {
                self.paused.remove(&process);
                let calls = self.open_calls.iter_mut().map(|(_, call)| call);
                calls
                    .filter(|call| call.process == process)
                    .for_each(|call| call.due_since = self.now);
            }
            Event::Calm { core } => {
                self.calm = Some((self.now, nodes_with_majority(core, self.bricks, view)));
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        self.now = view.now();
        let calls = self.open_calls.values().copied();
        let calls: Vec<_> = calls.filter(|call| !self.paused.contains_key(&call.process)).collect();
        calls.into_iter().for_each(|call| self.judge_time(call, report));
    }

    /// After the time in which nodes restart, each client makes a call within the time of another one. The answer to it
    /// takes as long again.
    fn settled(&self) -> bool {
        self.calm.is_some_and(|(since, able)| {
            able.is_empty() || self.now.since(since) > self.healthy_bound.times(3)
        })
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
