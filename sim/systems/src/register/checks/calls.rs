//! V12: a coordinator answers every call in time, and gives up only if it must.
//!
//! A coordinator needs only its timer to give up, so this is judged during the faults too. Its client may have turned to
//! another node long ago, so nothing else shows that a call was lost. A coordinator that has seen late answers multiplies its
//! tries, and the bound grows by the same factor.

use crate::register::properties::V12;
use interregnum_core::OpaqueValue;
use interregnum_core::register::{Register, Reply, Rules};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Clone, Copy, Debug)]
struct OpenCall {
    process: ProcessId,
    /// The time at which the process received the call, or last resumed after a pause.
    due_since: TrueTime,
    /// The number of times that the retry timer of the process had fired before the call.
    earlier_fire_count: u64,
    /// True if the coordinator must not use up its tries, because a majority of the bricks answers in time.
    must_succeed: bool,
    /// The highest factor by which the coordinator has multiplied its tries during the call.
    slowdown: u32,
}

/// Judges the time of answers.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallCheck {
    bricks: u8,
    tries: u8,
    /// The longest time of a call while clocks have at most the errors of the scenario.
    healthy_bound: Span,
    /// The longest time of a call during the faults, when clocks may be slower.
    bound: Span,
    open_calls: LiteMap<CallId, OpenCall>,
    /// The number of times that the retry timer of each process has fired.
    fire_counts: LiteMap<ProcessId, u64>,
    paused: LiteMap<ProcessId, ()>,
    /// The beginning of the calm phase, the time after the faults, and the healed nodes that reach a majority of the
    /// bricks from then on.
    calm: Option<(TrueTime, NodeSet)>,
    now: TrueTime,
}

/// A search has no true time, so nothing here affects what follows in it.
impl StableHash for CallCheck {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl CallCheck {
    /// Creates a check for coordinators that answer within `bound`, and within `healthy_bound` after the faults.
    pub(crate) fn new(bricks: u8, tries: u8, healthy_bound: Span, bound: Span) -> Self {
        Self { bricks, tries, healthy_bound, bound, ..Self::default() }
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
    fn judge_time(&self, call: OpenCall, judge: &mut Judge) {
        let took = self.now.since(call.due_since);
        judge.took(&V12, took.mul_div_floor(1, call.slowdown.into()));
        let bound = if call.must_succeed { self.healthy_bound } else { self.bound };
        let bound = bound.times(call.slowdown.into());
        if took > bound {
            let description = format!("a client waits for {took}; the bound is {bound}");
            let failure = Failure::new(&V12, description);
            judge.fail(failure.because(call.due_since, call.process.node, "has an open call"));
        }
    }

    fn on_replied(&mut self, call: OpenCall, is_aborted: bool, judge: &mut Judge) {
        judge.exercised(&V12);
        self.judge_time(call, judge);
        let fire_count = self.fire_count(call.process) - call.earlier_fire_count;
        if call.must_succeed && is_aborted && fire_count >= u64::from(self.tries) {
            let summary =
                format!("a call fails after {fire_count} tries, although a majority answers");
            let failure = Failure::new(&V12, summary);
            let failure = failure.because(call.due_since, call.process.node, "receives the call");
            judge.fail(failure.because(self.now, call.process.node, "gives up"));
        }
    }

    /// Judges the calls that a process leaves without an answer.
    fn on_stopped(&mut self, process: ProcessId, judge: &mut Judge) {
        let was_paused = self.paused.remove(&process).is_some();
        let calls = self.open_calls.values().filter(|call| call.process == process);
        let oldest = calls.min_by_key(|call| call.due_since).copied();
        if !was_paused && let Some(call) = oldest {
            self.judge_time(call, judge);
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

impl<V: OpaqueValue, R: Rules> CheckRule<Register<V, R>> for CallCheck {
    const PROPERTIES: &[Property] = &[V12];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Calm, Called, Fired, Replied, Crashed, Halted, Paused, Resumed])
    };

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(V12, self.bound)]
    }

    fn observe(
        &mut self,
        event: &Event<'_, Register<V, R>>,
        view: View<'_, Register<V, R>>,
        judge: &mut Judge,
    ) {
        self.now = view.now();
        match *event {
            Event::Called { process, id, .. } => {
                let call = OpenCall {
                    process,
                    due_since: self.now,
                    earlier_fire_count: self.fire_count(process),
                    must_succeed: self.must_succeed(process),
                    slowdown: 1,
                };
                self.open_calls.insert(id, call);
            }
            Event::Fired { process, .. } => {
                *self.fire_counts.entry(process).or_default() += 1;
                let slowdown = view.machine(process).map_or(1, Register::slowdown);
                let calls = self.open_calls.iter_mut().map(|(_, call)| call);
                for call in calls.filter(|call| call.process == process) {
                    call.slowdown = call.slowdown.max(slowdown);
                }
            }
            Event::Replied { id, reply, .. } => {
                if let Some(call) = self.open_calls.remove(&id) {
                    self.on_replied(call, matches!(reply, Reply::Aborted), judge);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.on_stopped(process, judge);
            }
            Event::Paused { process } => drop(self.paused.insert(process, ())),
            Event::Resumed { process } => {
                self.paused.remove(&process);
                let calls = self.open_calls.iter_mut().map(|(_, call)| call);
                for call in calls.filter(|call| call.process == process) {
                    call.due_since = self.now;
                }
            }
            Event::Calm { healed } => {
                self.calm = Some((self.now, nodes_with_majority(healed, self.bricks, view)));
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, Register<V, R>>, judge: &mut Judge) {
        self.now = view.now();
        let calls =
            self.open_calls.values().filter(|call| !self.paused.contains_key(&call.process));
        for call in calls {
            self.judge_time(*call, judge);
        }
    }

    /// After the time in which nodes restart, each client makes a call within the time of another one. The answer to it
    /// takes as long again.
    fn settled(&self) -> bool {
        self.calm.is_some_and(|(since, able)| {
            able.is_empty() || self.now.since(since) > self.healthy_bound.times(3)
        })
    }
}
