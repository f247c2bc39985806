//! Tests whose nodes run real programs: their defaults, and the methods on which `interregnum-linux` builds.

use crate::condition::{Condition, Evaluation, evaluate};
use crate::frontend::Frontend;
use crate::simulation::Simulation;
use crate::state_checks::with_memory;
use interregnum_core::mixed::AnyMachine;
use interregnum_core::{Machine, NodeSet, Span};
use interregnum_sim::check::{Check, EventName, PropertyCounts, PropertyKind, Report, View};
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_sim::cluster::{NodeCommand, OperatingSystem, RealPrograms};
use interregnum_sim::scenario::ChaosKind;
use interregnum_sim::system::erased::erase_operating_system;
use serde_json::{Map, Value};
use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;

/// This time suits servers whose timeouts are about a second.
const CHAOS_TIME: Span = Span::secs(20);
/// The probe of a program with a planted bug that ends so soon that it may never have worked.
#[doc(hidden)]
pub const ENDS_AT_START: &str = "ends-at-start";

/// Everything that a test needs to know about the machines of real programs. `interregnum-linux` implements it.
pub trait ProgramSupport<M: Machine>: RealPrograms<AnyMachine> + 'static {
    /// Returns the operating system for a test that has none yet.
    fn operating_system() -> Box<dyn OperatingSystem<M::Message>>;

    /// Returns the check that watches all programs of a run.
    fn check() -> Box<dyn Check<M>>;

    /// Returns true if the machine is a program that has this role now.
    fn has_role(machine: &M, role: &str) -> bool;
}

pub(crate) struct ProgramNodes {
    pub(crate) support: Box<dyn RealPrograms<AnyMachine>>,
    /// Empty in a test without kinds.
    kinds: Vec<&'static str>,
    roles: Vec<&'static str>,
    /// The names of the commands, each after a kind and the indices of its nodes that have it.
    pub(crate) commands: Vec<(Option<&'static str>, Range<usize>, &'static str)>,
    pub(crate) default_workload: Map<String, Value>,
}

/// # Properties of outputs
// `interregnum-linux` calls the hidden methods.
impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    /// Says that the nodes of a kind run real programs, or all nodes in a test without kinds. Several kinds may have a role.
    #[doc(hidden)]
    pub fn with_programs<P: ProgramSupport<M>>(
        mut self,
        support: P,
        kind: Option<&'static str>,
        roles: impl IntoIterator<Item = &'static str>,
    ) -> Self {
        let mut programs = match self.programs.take() {
            Some(programs) => programs,
            None => {
                self.operating_system
                    .get_or_insert_with(|| erase_operating_system(P::operating_system()));
                self.requests.default_chaos_time = Some(CHAOS_TIME);
                self = self.with_check(P::check);
                ProgramNodes {
                    support: Box::new(support),
                    kinds: Vec::new(),
                    roles: Vec::new(),
                    commands: Vec::new(),
                    default_workload: Map::new(),
                }
            }
        };
        programs.kinds.extend(kind);
        for role in roles {
            if !programs.roles.contains(&role) {
                programs.roles.push(role);
                self = self.with_role(role, move |machine| P::has_role(machine, role));
            }
        }
        Self { programs: Some(programs), ..self }
    }

    /// Keeps random faults of these kinds from the nodes of a kind.
    #[doc(hidden)]
    pub fn with_spared_kind(mut self, name: &str, faults: &[ChaosKind]) -> Self {
        for kind in self.node_kinds.0.iter_mut().filter(|kind| kind.name == name) {
            kind.spared_from.extend(faults);
            if kind.is_spared_from_all() {
                kind.needed = kind.nodes.len();
            }
        }
        self
    }

    /// Says that the nodes of a kind with these indices have a command. Call [`Self::with_programs`] first.
    #[doc(hidden)]
    pub fn with_command(
        mut self,
        kind: Option<&'static str>,
        indices: Range<usize>,
        name: &'static str,
    ) -> Self {
        if let Some(programs) = &mut self.programs {
            programs.commands.push((kind, indices, name));
        }
        self
    }

    /// Sets fields of the workload for planted bugs and for scenario files that lack them, for a frontend that has workloads.
    #[doc(hidden)]
    pub fn with_default_workload(mut self, fields: Map<String, Value>) -> Self {
        if let Some(programs) = &mut self.programs {
            programs.default_workload = fields;
        }
        self
    }

    /// Returns true if the test has a property with this id. Several kinds of programs may ask for the same one.
    #[must_use]
    pub fn has_property(&self, id: &str) -> bool {
        self.properties.iter().any(|property| property.id == id)
    }

    pub(crate) fn commands_of(&self, node_count: u8) -> Vec<NodeCommand> {
        let mut commands = Vec::<NodeCommand>::new();
        for &(kind, ref indices, name) in
            self.programs.iter().flat_map(|programs| &programs.commands)
        {
            let nodes = kind.map_or(NodeSet::first(node_count), |kind| self.node_kinds.nodes(kind));
            let nodes: NodeSet = nodes.iter().take(indices.end).skip(indices.start).collect();
            match commands.iter_mut().find(|known| known.name == name) {
                Some(known) => known.nodes = known.nodes.union(nodes),
                None => commands.push(NodeCommand::new(name, nodes)),
            }
        }
        commands
    }

    /// Requires that `holds` is true for each fact from which `select` takes a value. It gets a memory and that value.
    pub fn fact_invariant<V: 'static, T: Clone + Debug + Send + Sync + 'static, C: Condition>(
        self,
        name: &str,
        select: fn(&M::Fact) -> Option<&V>,
        memory: T,
        holds: impl Fn(&mut T, &V) -> C + Send + Sync + 'static,
    ) -> Self {
        let holds = Arc::new(holds);
        let demand = "must hold for every output";
        self.with_condition::<C>(name).with_property(
            PropertyKind::Invariant,
            name,
            demand,
            move |property, _, _| {
                Box::new(FactInvariant::<M, V, T, _> {
                    counts: PropertyCounts::new(property),
                    select,
                    memory: memory.clone(),
                    holds: Arc::clone(&holds),
                })
            },
        )
    }

    pub(crate) fn nodes_with_programs(&self, node_count: u8) -> NodeSet {
        let Some(programs) = &self.programs else { return NodeSet::EMPTY };
        if programs.kinds.is_empty() {
            return NodeSet::first(node_count);
        }
        programs.kinds.iter().flat_map(|kind| self.node_kinds.nodes(kind).iter()).collect()
    }
}

struct FactInvariant<M: Machine, V, T, F> {
    counts: PropertyCounts,
    select: fn(&M::Fact) -> Option<&V>,
    memory: T,
    holds: Arc<F>,
}

impl<M: Machine, V, T: Debug + Send, C: Condition, F> Check<M> for FactInvariant<M, V, T, F>
where
    F: Fn(&mut T, &V) -> C + Send + Sync,
{
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Fact])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Event::Fact { process, fact } = *event else { return };
        let Some(value) = (self.select)(fact) else { return };
        let now = view.now();
        let Evaluation { applies, violation } = evaluate(|| (self.holds)(&mut self.memory, value));
        self.counts.exercised_if(applies, now);
        if let Some(reason) = violation {
            let failure = self.counts.violation(format!("for an output of {process}, {reason}"));
            let failure = failure.because_of(EventName::of(event, now), format!("its {fact:?}"));
            report.fail(with_memory(failure, &self.memory, now));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
