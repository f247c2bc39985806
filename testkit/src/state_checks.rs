//! The checks of the nodes' states: invariants, and conditions that must become true after the faults.

use crate::blame::Blame;
use crate::condition::{Condition, Evaluation, describe, evaluate};
use crate::members::ChangingMembers;
use interregnum_core::{LocalTime, Machine, NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::check::{Check, Evidence, Failure, Property, PropertyCounts, Report, View};
use interregnum_sim::cluster::CrashedStep;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_sim::cluster::property_time::PropertyTime;
use std::fmt::{Debug, Display};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// The nodes that run, as a property sees them. Paused nodes are among them.
#[derive(Debug)]
pub struct Cluster<'a, M: Machine> {
    view: View<'a, M>,
    visible: NodeSet,
    crashed: Option<NodeId>,
}

impl<M: Machine> Clone for Cluster<'_, M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M: Machine> Copy for Cluster<'_, M> {}

impl<'a, M: Machine> Cluster<'a, M> {
    pub(crate) fn of_all(view: View<'a, M>) -> Self {
        Self { view, visible: view.nodes(), crashed: None }
    }

    /// Returns the state of a node, or `None` if it is down.
    #[must_use]
    pub fn get(self, node: NodeId) -> Option<&'a M> {
        if !self.visible.contains(node) {
            return None;
        }
        self.view.machine(ProcessId::main(node))
    }

    /// Returns each node with its state.
    pub fn nodes(self) -> impl Iterator<Item = (NodeId, &'a M)> {
        self.visible.iter().filter_map(move |node| Some((node, self.get(node)?)))
    }

    /// Returns the node that has crashed in the step that an invariant is judging, with its state at the end of that step.
    ///
    /// A crash can fall between two effects of a step. If the node has sent or written something by then, invariants are
    /// called once more, and the node is still among [`Self::nodes`]. If the crash has dropped a write,
    /// [`shows_dropped_writes`](crate::Simulation::shows_dropped_writes) decides that.
    #[must_use]
    pub fn crashed(self) -> Option<(NodeId, &'a M)> {
        let node = self.crashed?;
        Some((node, self.view.machine(ProcessId::main(node))?))
    }

    /// Returns true if `test` is true for a node.
    pub fn any(self, mut test: impl FnMut(&'a M) -> bool) -> bool {
        self.nodes().any(|(_, machine)| test(machine))
    }

    /// Returns true if `test` is true for each node. If a property fails, its explanation is about the first other node.
    pub fn all(self, mut test: impl FnMut(&'a M) -> bool) -> bool {
        let exception = self.nodes().find(|(_, machine)| !test(machine)).map(|(node, _)| node);
        Blame::note_decisive(exception);
        exception.is_none()
    }

    /// Returns false, and tells the explanation of the failure which nodes are at fault, and why.
    ///
    /// # Examples
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .needs_all_nodes()
    ///     .eventually("all nodes have heard of node 2", Span::secs(2), |cluster| {
    ///         match cluster.nodes().find(|(_, node)| node.highest != NodeId(2)) {
    ///             Some((id, node)) => cluster.blame([id], format!("it knows only {}", node.highest)),
    ///             None => true,
    ///         }
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    #[must_use]
    pub fn blame(self, nodes: impl IntoIterator<Item = NodeId>, reason: impl Display) -> bool {
        Blame::state(nodes.into_iter().collect(), reason.to_string());
        false
    }

    /// Returns the reading of a node's monotonic clock, to compare with the deadlines in its state.
    #[must_use]
    pub fn local_time(self, node: NodeId) -> LocalTime {
        self.view.local_time(node)
    }

    /// Returns everything else: true time, links, pauses and disks.
    #[must_use]
    pub const fn view(self) -> View<'a, M> {
        self.view
    }

    /// Returns a failure whose evidence is the state of each node. If `nodes` is empty, it names all of them.
    fn failure(self, counts: &mut PropertyCounts, description: String, nodes: NodeSet) -> Failure {
        let with_state = |failure: Failure, node| {
            let state = self.get(node).map_or("is down".to_owned(), |machine| shortened(machine));
            if state == "()" { failure } else { failure.because(self.view.now(), node, state) }
        };
        let mut failure = self.visible.iter().fold(counts.violation(description), with_state);
        if !nodes.is_empty() {
            failure.nodes = nodes;
        }
        failure
    }
}

pub(crate) fn shortened(value: &dyn Debug) -> String {
    interregnum_reports::failure::outline(&format!("{value:?}"))
}

/// Adds the memory of a property to the evidence, if it has one.
pub(crate) fn with_memory<T: Debug>(mut failure: Failure, memory: &T, now: TrueTime) -> Failure {
    if size_of::<T>() > 0 {
        let what = format!("the property remembers {}", shortened(memory));
        failure.evidence.push(Evidence { at_ns: now.0, node: None, what });
    }
    failure
}

pub(crate) struct StateInvariant<T, F> {
    counts: PropertyCounts,
    memory: T,
    holds: Arc<F>,
    shows_dropped_writes: bool,
    /// True in a start, and in a step for the disk.
    is_passive: bool,
    is_calm: bool,
}

impl<T: Debug, F> StateInvariant<T, F> {
    pub(crate) const fn new(
        property: &'static Property,
        memory: T,
        holds: Arc<F>,
        shows_dropped_writes: bool,
    ) -> Self {
        Self {
            counts: PropertyCounts::new(property),
            memory,
            holds,
            shows_dropped_writes,
            is_passive: false,
            is_calm: false,
        }
    }

    fn judge<M: Machine, C: Condition>(
        &mut self,
        process: ProcessId,
        cluster: Cluster<'_, M>,
        report: &mut Report,
    ) where
        F: Fn(&mut T, Cluster<'_, M>) -> C,
    {
        let now = cluster.view.now();
        let _time = PropertyTime::begin(process.node, cluster.view);
        Blame::forget();
        let Evaluation { applies, violation } =
            evaluate(|| (self.holds)(&mut self.memory, cluster));
        // Nodes that only start, and are idle or down until the faults are over, have not put an invariant to the test. A
        // closure that says when it applies knows better.
        let is_idle = std::mem::take(&mut self.is_passive) || self.is_calm;
        let could_fail = if C::says_if_it_applies() { applies } else { !is_idle };
        self.counts.exercised_if(could_fail, now);
        if let Some(reason) = violation {
            let mut blame = Blame::latest();
            if !blame.nodes.is_empty() {
                blame.nodes.insert(process.node);
            }
            let description =
                format!("after a step of {process}, {}", blame.reason.unwrap_or(reason));
            let failure = cluster.failure(&mut self.counts, description, blame.nodes);
            report.fail(with_memory(failure, &self.memory, now));
        }
    }
}

impl<M: Machine, T: Debug + Send, C: Condition, F> Check<M> for StateInvariant<T, F>
where
    F: Fn(&mut T, Cluster<'_, M>) -> C + Send + Sync,
{
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Booted, EventKind::DiskDone, EventKind::Calm])
    }

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, _: &mut Report) {
        match event {
            Event::Calm { .. } => self.is_calm = true,
            _ => self.is_passive = true,
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, M>, report: &mut Report) {
        self.judge(process, Cluster::of_all(view), report);
    }

    fn after_crashed_step(&mut self, step: CrashedStep, view: View<'_, M>, report: &mut Report) {
        let mut visible = view.nodes();
        if step.has_dropped_write && !self.shows_dropped_writes {
            visible.remove(step.process.node);
        }
        let cluster = Cluster { view, visible, crashed: Some(step.process.node) };
        self.judge(step.process, cluster, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

/// The time for which a condition must be true after the faults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Goal {
    Once,
    ForGood,
}

pub(crate) struct Eventually<M, F> {
    counts: PropertyCounts,
    goal: Goal,
    holds: Arc<F>,
    /// The beginning of the calm phase, and the nodes that it has healed.
    calm: Option<(TrueTime, NodeSet)>,
    /// The nodes that have made a step since then. The state of the others may be from before a pause or a partition.
    active: NodeSet,
    /// The time from the beginning of the calm phase to the latest step, if the condition was true after it. For a lasting
    /// goal, it is that of the step since which it has been true.
    true_at: Option<Span>,
    /// What the closure said when it was last false.
    blame: Option<Blame>,
    /// `None` if the members are fixed.
    changing: Option<ChangingMembers<M>>,
    /// The newest members that a node has known. During a change, the calm phase also heals nodes that leave or never join.
    members: Option<(u64, NodeSet)>,
    /// Follows a failure if the calm phase has not healed all nodes.
    advice: &'static str,
}

impl<M: Machine, F: Fn(Cluster<'_, M>) -> bool> Eventually<M, F> {
    pub(crate) const fn new(
        property: &'static Property,
        within: Span,
        goal: Goal,
        holds: Arc<F>,
        changing: Option<ChangingMembers<M>>,
        advice: &'static str,
    ) -> Self {
        let counts = PropertyCounts { bound: Some(within), ..PropertyCounts::new(property) };
        let active = NodeSet::EMPTY;
        Self {
            counts,
            goal,
            holds,
            calm: None,
            active,
            true_at: None,
            blame: None,
            changing,
            members: None,
            advice,
        }
    }

    /// Judges the present state, until the goal is reached.
    fn judge(&mut self, view: View<'_, M>, is_last: bool, report: &mut Report) {
        if self.counts.took.is_some() {
            return;
        }
        let Some((since, healed)) = self.calm else { return };
        let mut visible = healed;
        if let (Some(changing), Some((_, members))) = (&self.changing, self.members)
            && !members.intersection(healed).is_empty()
        {
            visible = healed.difference(changing.among.difference(members));
        }
        let cluster = Cluster { view, visible, crashed: None };
        let took = view.now().since(since);
        let bound = self.counts.bound.unwrap_or_default();
        let is_lasting = self.goal == Goal::ForGood;
        let is_over = took > if is_lasting { bound.times(2) } else { bound } || is_last;
        let was_true_in_time = self.true_at.is_some_and(|at| at <= bound);
        let are_up = visible.iter().all(|node| cluster.get(node).is_some());
        if !is_over {
            let first = visible.iter().next();
            let _time = first.and_then(|node| PropertyTime::begin(node, view));
            let holds = AssertUnwindSafe(|| are_up && (self.holds)(cluster));
            Blame::forget();
            match catch_unwind(holds) {
                Ok(is_true) => {
                    if !is_true {
                        self.blame = Some(Blame::latest());
                    }
                    self.true_at =
                        is_true.then(|| self.true_at.filter(|_| is_lasting).unwrap_or(took))
                }
                Err(panic) => {
                    report.fail(cluster.failure(
                        &mut self.counts,
                        describe(&*panic),
                        NodeSet::EMPTY,
                    ));
                }
            }
        }
        // A node that has nothing to do makes no step, so its state counts in the end.
        let is_true = self.true_at.is_some_and(|at| at <= bound);
        if is_true && (is_over || !is_lasting && visible.is_subset(self.active)) {
            self.counts.exercised(view.now());
            self.counts.took = self.true_at;
        } else if !is_true && (is_over || took > bound) {
            self.counts.exercised(view.now());
            let mut description = format!("it was not true within {bound} after the faults");
            if was_true_in_time {
                description = format!(
                    "it is false again {took} after the faults, although it must stay true from {bound} on"
                );
            }
            if visible != view.nodes() {
                description += &format!(", on the healed nodes {visible}{}", self.advice);
            }
            let mut nodes = NodeSet::EMPTY;
            if let Some(blame) = self.blame.take() {
                nodes = blame.nodes;
                description.extend(blame.reason.map(|reason| format!("; {reason}")));
            }
            report.fail(cluster.failure(&mut self.counts, description, nodes));
        }
    }
}

impl<M: Machine, F: Fn(Cluster<'_, M>) -> bool + Send + Sync> Check<M> for Eventually<M, F> {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        if let Event::Calm { healed } = event {
            self.calm = (!healed.is_empty()).then_some((view.now(), *healed));
            self.judge(view, false, report);
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, M>, report: &mut Report) {
        let known = self.changing.as_ref().and_then(|it| (it.committed)(view.machine(process)?));
        self.members = self.members.max(known);
        if self.calm.is_some() {
            self.active.insert(process.node);
        }
        self.judge(view, false, report);
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        self.judge(view, true, report);
    }

    fn settled(&self) -> bool {
        self.calm.is_none() || self.counts.took.is_some()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
