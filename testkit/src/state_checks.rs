//! The checks of the nodes' states: invariants, and conditions that must become true after the faults.

use interregnum_core::{LocalTime, Machine, NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::check::{Check, Evidence, Failure, Property, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_sim::run::panics::{panic_message, take_panic_place};
use std::any::Any;
use std::fmt::{Debug, Display};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// The nodes that run, as a property sees them. Paused nodes are among them.
#[derive(Debug)]
pub struct Cluster<'a, M: Machine> {
    view: View<'a, M>,
    visible: NodeSet,
}

impl<M: Machine> Clone for Cluster<'_, M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M: Machine> Copy for Cluster<'_, M> {}

impl<'a, M: Machine> Cluster<'a, M> {
    /// Returns the state of a node, or `None` if it is down.
    #[must_use]
    pub fn get(self, node: NodeId) -> Option<&'a M> {
        self.view.machine(ProcessId::main(node)).filter(|_| self.visible.contains(node))
    }

    /// Returns each node with its state.
    pub fn nodes(self) -> impl Iterator<Item = (NodeId, &'a M)> {
        self.visible.iter().filter_map(move |node| Some((node, self.get(node)?)))
    }

    /// Returns true if `test` is true for a node.
    pub fn any(self, mut test: impl FnMut(&'a M) -> bool) -> bool {
        self.nodes().any(|(_, machine)| test(machine))
    }

    /// Returns true if `test` is true for each node.
    pub fn all(self, mut test: impl FnMut(&'a M) -> bool) -> bool {
        self.nodes().all(|(_, machine)| test(machine))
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

    /// Returns a failure whose evidence is the state of each node.
    fn failure(self, counts: &mut PropertyCounts, description: String) -> Failure {
        let with_state = |failure: Failure, node| {
            let state = self.get(node).map_or("is down".to_owned(), |machine| shortened(machine));
            if state == "()" { failure } else { failure.because(self.view.now(), node, state) }
        };
        self.visible.iter().fold(counts.violation(description), with_state)
    }
}

pub(crate) fn shortened(value: &dyn Debug) -> String {
    interregnum_reports::failure::outline(&format!("{value:?}"))
}

/// The place follows a semicolon, so that it is no part of the failure's signature.
fn describe(panic: &(dyn Any + Send)) -> String {
    let place = take_panic_place().map(|place| format!("; at {place}"));
    panic_message(panic).replace('\n', ";") + &place.unwrap_or_default()
}

/// The result of a property's closure.
pub trait Condition: 'static {
    /// Returns the reason if the property is false.
    fn violation(self) -> Option<String>;
}

impl Condition for bool {
    fn violation(self) -> Option<String> {
        (!self).then(|| "it is false".to_owned())
    }
}

impl Condition for () {
    fn violation(self) -> Option<String> {
        None
    }
}

impl<E: Display + 'static> Condition for Result<(), E> {
    fn violation(self) -> Option<String> {
        self.err().map(|error| error.to_string())
    }
}

/// Returns the reason if a property is false. A panic counts, so that closures can use `assert!`.
pub(crate) fn violation<C: Condition>(holds: impl FnOnce() -> C) -> Option<String> {
    let result = catch_unwind(AssertUnwindSafe(holds));
    result.map_or_else(|panic| Some(describe(&*panic)), C::violation)
}

/// Adds the memory of a property to the evidence, if it has one.
pub(crate) fn with_memory<T: Debug>(mut failure: Failure, memory: &T, now: TrueTime) -> Failure {
    let what = format!("the property remembers {}", shortened(memory));
    failure.evidence.extend((size_of::<T>() > 0).then_some(Evidence {
        at_ns: now.0,
        node: None,
        what,
    }));
    failure
}

pub(crate) struct StateInvariant<T, F> {
    counts: PropertyCounts,
    memory: T,
    holds: Arc<F>,
    /// True in a start, and in a step for the disk.
    is_passive: bool,
    is_calm: bool,
}

impl<T, F> StateInvariant<T, F> {
    pub(crate) const fn new(property: &'static Property, memory: T, holds: Arc<F>) -> Self {
        Self {
            counts: PropertyCounts::new(property),
            memory,
            holds,
            is_passive: false,
            is_calm: false,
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
        // Nodes that only start, and are idle or down until the faults are over, have not put the invariant to the test.
        let is_idle = std::mem::take(&mut self.is_passive) || self.is_calm;
        self.counts.exercised_if(!is_idle, view.now());
        let cluster = Cluster { view, visible: view.nodes() };
        if let Some(reason) = violation(|| (self.holds)(&mut self.memory, cluster)) {
            let failure =
                cluster.failure(&mut self.counts, format!("after a step of {process}, {reason}"));
            report.fail(with_memory(failure, &self.memory, view.now()));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

/// A function that returns the newest members that a node knows, after their version.
pub(crate) type Committed<M> = fn(&M) -> (u64, NodeSet);

pub(crate) struct Eventually<M, F> {
    counts: PropertyCounts,
    holds: Arc<F>,
    /// The beginning of the calm phase, and the nodes that it has healed.
    calm: Option<(TrueTime, NodeSet)>,
    /// The nodes that have made a step since then. The state of the others may be from before a pause or a partition.
    active: NodeSet,
    /// The time from the beginning of the calm phase to the latest step, if the condition was true after it.
    true_at: Option<Span>,
    /// `None` if the members are fixed.
    committed: Option<Committed<M>>,
    /// The newest result of `committed`. During a change, the calm phase also heals nodes that leave or never join.
    members: Option<(u64, NodeSet)>,
}

impl<M: Machine, F: Fn(Cluster<'_, M>) -> bool> Eventually<M, F> {
    pub(crate) const fn new(
        property: &'static Property,
        within: Span,
        holds: Arc<F>,
        committed: Option<Committed<M>>,
    ) -> Self {
        let counts = PropertyCounts { bound: Some(within), ..PropertyCounts::new(property) };
        let active = NodeSet::EMPTY;
        Self { counts, holds, calm: None, active, true_at: None, committed, members: None }
    }

    /// Judges the present state, until the condition was true once.
    fn judge(&mut self, view: View<'_, M>, is_last: bool, report: &mut Report) {
        let Some((since, healed)) = self.calm.filter(|_| self.counts.took.is_none()) else {
            return;
        };
        let members = self.members.map(|(_, members)| members.intersection(healed));
        let visible = members.filter(|members| !members.is_empty()).unwrap_or(healed);
        let (cluster, took) = (Cluster { view, visible }, view.now().since(since));
        let bound = self.counts.bound.unwrap_or_default();
        let (is_over, are_up) =
            (took > bound || is_last, visible.iter().all(|node| cluster.get(node).is_some()));
        if !is_over {
            let holds = AssertUnwindSafe(|| are_up && (self.holds)(cluster));
            match catch_unwind(holds) {
                Ok(is_true) => self.true_at = is_true.then_some(took),
                Err(panic) => report.fail(cluster.failure(&mut self.counts, describe(&*panic))),
            }
        }
        // A node that has nothing to do makes no step, so its state counts in the end.
        if self.true_at.is_some() && (is_over || visible.is_subset(self.active)) {
            self.counts.exercised(view.now());
            self.counts.took = self.true_at;
        } else if is_over {
            self.counts.exercised(view.now());
            let mut description = format!("it was not true within {bound} after the faults");
            if visible != view.nodes() {
                description += &format!(
                    ", on the healed nodes {visible} (see `needs_all_nodes` and `ready_when`)"
                );
            }
            report.fail(cluster.failure(&mut self.counts, description));
        }
    }
}

impl<M: Machine, F: Fn(Cluster<'_, M>) -> bool + Send + Sync> Check<M> for Eventually<M, F> {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        if let Event::Calm { core } = event {
            self.calm = (!core.is_empty()).then_some((view.now(), *core));
            self.judge(view, false, report);
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, M>, report: &mut Report) {
        let known = self.committed.and_then(|committed| view.machine(process).map(committed));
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
