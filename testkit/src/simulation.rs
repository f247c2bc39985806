//! The description of a test: nodes, properties, clients and faults.

use crate::condition::Condition;
use crate::coverage::Closure;
use crate::frontend::{Conventions, Frontend, RustTest};
use crate::members::{ChangingMembers, MemberFunctions};
use crate::programs::ProgramNodes;
use crate::reply_checks::{Model, ModelCheck, Redirect, ReplyInvariant, ReplyMeanings, ReplyTest};
use crate::requests::Requests;
use crate::resolution::Resolved;
use crate::settings::Settings;
use crate::state_checks::{Cluster, Eventually, Goal, StateInvariant};
use interregnum_core::mixed::{AnyMachine, Erased};
use interregnum_core::{
    Assertion, Machine, MachineData, NodeId, NodeSet, ProcessId, Span, WallTime,
};
use interregnum_sim::check::PropertyKind::{Invariant, Liveness};
use interregnum_sim::check::transactions::{Isolation, IsolationModel, Step, TransactionDecoder};
use interregnum_sim::check::{
    Check, CheckRule, ClientsServed, PlantedBug, Property, PropertyKind, RoleTimeline,
};
use interregnum_sim::cluster::OperatingSystem;
use interregnum_sim::scenario::{Scenario, suggest_name};
use interregnum_sim::system::erased::{erase_check, erase_operating_system};
use interregnum_sim::system::script::Script;
use interregnum_sim::system::{NewsMessage, NodeKind, SeamFinder, Workload};
use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display};
use std::marker::PhantomData;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

type SlowLimit = fn(&interregnum_sim::system::Slowness) -> Span;

pub(crate) type NewCall<M> = Arc<dyn Fn(Turn) -> <M as Machine>::Call + Send + Sync>;
type NewConfig<M> =
    Box<dyn Fn(NodeId, NodeSet, &NodeKinds) -> <M as Machine>::Config + Send + Sync>;
type AnyCheck = Box<dyn Check<AnyMachine>>;
type NewCheck<M, F> = Box<dyn Fn(&Simulation<M, F>, &Scenario) -> AnyCheck + Send + Sync>;
type NewWorkload<M> = Box<dyn Fn() -> Box<dyn Workload<M>> + Send + Sync>;
type HasRole = Arc<dyn Fn(&AnyMachine) -> bool + Send + Sync>;
type Role = (&'static str, HasRole);

/// The nodes of each kind, for the configurations of [`Simulation::of_kind`].
#[derive(Debug)]
pub struct NodeKinds(pub(crate) Vec<NodeKind>);

impl NodeKinds {
    /// Returns the nodes of a kind.
    ///
    /// # Panics
    /// If no kind has this name.
    #[must_use]
    #[track_caller]
    pub fn nodes(&self, kind: &str) -> NodeSet {
        match self.find(kind) {
            Ok(kind) => kind.nodes,
            Err(message) => panic!("{message}"),
        }
    }

    /// Returns the address of a service, or of the first node of a kind. It panics like [`Self::nodes`].
    #[must_use]
    #[track_caller]
    pub fn first(&self, kind: &str) -> ProcessId {
        ProcessId::main(self.nodes(kind).iter().next().unwrap_or(NodeId(0)))
    }

    /// Returns the name and the nodes of each kind.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, NodeSet)> + Clone {
        self.0.iter().map(|kind| (kind.name, kind.nodes))
    }

    /// Returns the kinds with only these nodes.
    pub(crate) fn among(&self, nodes: NodeSet) -> Self {
        let mut kinds = self.0.clone();
        for kind in &mut kinds {
            kind.nodes = kind.nodes.intersection(nodes);
        }
        Self(kinds)
    }

    pub(crate) fn find(&self, name: &str) -> Result<&NodeKind, String> {
        self.0.iter().find(|kind| kind.name == name).ok_or_else(|| {
            let help = suggest_name(name, "the kinds", self.iter().map(|kind| kind.0));
            format!("no kind of nodes has the name `{name}`; {}", help.unwrap_or_default())
        })
    }
}

/// A client's turn to make a request.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Turn {
    /// The number of the client, from 0.
    pub client: u32,
    /// The number of this client's request, from 1.
    pub number: u64,
    /// A number that no other request of the run has, from 1. As a value to write, it shows which write a read has seen.
    pub id: u64,
    /// A random number.
    pub random: u64,
}

/// A test of the machine `M`. [`Self::assert_holds`] runs it.
///
/// By default, nodes crash, pause, slow down and lose power for five seconds, and the network partitions, loses, duplicates
/// and delays messages. Then a random majority is healed.
///
/// The methods can be called in any order. If two different methods contradict each other, the test fails and names both.
/// A second call of the same method replaces its value, or adds to its list. Kinds of nodes are numbered in the order of
/// their calls.
///
/// `register(simulation)` gives it to the command.
/// Tests leave out the second type parameter, which serves `interregnum --programs`.
///
/// ```
/// use interregnum_testkit::prelude::*;
///
/// #[derive(Debug, Default)]
/// struct Counter(u64);
///
/// #[machine]
/// impl Machine for Counter {
///     type Reply = u64;
///
///     fn step(&mut self, _: &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
///         if let Input::Call { id, .. } = input {
///             self.0 += 1;
///             cx.reply(id, self.0);
///         }
///     }
/// }
///
/// // With crashes, this test would fail: the counter has no disk.
/// Simulation::<Counter>::new(1, |_, _| ())
///     .clients(2, |_| ())
///     .reply_invariant("numbers grow", 0, |last, _, number| std::mem::replace(last, *number) < *number)
///     .random_faults([ChaosKind::Pause, ChaosKind::Loss])
///     .assert_holds(0..10);
/// ```
#[must_use = "`assert_holds` runs the test"]
pub struct Simulation<M: Machine, F = RustTest> {
    pub(crate) frontend: PhantomData<fn() -> F>,
    pub(crate) conventions: Conventions,
    pub(crate) name: &'static str,
    pub(crate) config: NewConfig<M>,
    pub(crate) settings: Settings<M::Config>,
    /// Empty if all nodes run the same machine.
    pub(crate) node_kinds: NodeKinds,
    /// The kinds as the test has added them, without spares. The nodes of each count from 0.
    pub(crate) added_kinds: Vec<NodeKind>,
    pub(crate) is_ready: Option<fn(&M) -> bool>,
    /// The number of nodes that must stay ready, by the size of the cluster.
    pub(crate) kept_ready: Option<Box<dyn Fn(u8) -> u8 + Send + Sync>>,
    /// The kinds to which those two fields apply. Empty for the first kind.
    pub(crate) recovering_kinds: Vec<&'static str>,
    /// The number of nodes without the spares.
    pub(crate) founder_count: u8,
    pub(crate) allows_any_size: bool,
    /// `None` if the members are fixed.
    pub(crate) membership: Option<MemberFunctions<M>>,
    pub(crate) requests: Requests,
    pub(crate) script: Option<Script<AnyMachine>>,
    pub(crate) scenario_file: Option<PathBuf>,
    /// True if the faults of that file need not reach each rare case, nor catch each planted bug.
    pub(crate) is_regression: bool,
    /// The counts of [`Self::needs`], by the names of their kinds.
    pub(crate) needed_nodes: BTreeMap<String, u8>,
    /// The kinds and the count of each call of [`Self::needs_among`].
    pub(crate) shared_needs: Vec<(Vec<String>, u8)>,
    pub(crate) resolved: OnceLock<Resolved>,
    pub(crate) connection_news: Option<Box<NewsMessage<AnyMachine>>>,
    /// `None` if the first failure ends the test.
    pub(crate) known_failures: Option<Vec<&'static str>>,
    pub(crate) operating_system: Option<Arc<dyn OperatingSystem<Erased>>>,
    /// `None` unless some nodes run real programs.
    pub(crate) programs: Option<ProgramNodes>,
    /// `None` unless `service_faults` was called.
    pub(crate) named_service_faults: Option<Vec<&'static str>>,
    pub(crate) has_store: bool,
    pub(crate) wall_clock_start: Option<WallTime>,
    pub(crate) seam_finder: Option<SeamFinder<AnyMachine>>,
    pub(crate) has_ordered_links: bool,
    pub(crate) needs_all_nodes: bool,
    /// `None` if the random faults decide it.
    pub(crate) shows_dropped_writes: Option<bool>,
    pub(crate) properties: Vec<&'static Property>,
    /// The closures of invariants, by the ids of their properties.
    pub(crate) closures: BTreeMap<String, Closure>,
    pub(crate) checks: Vec<NewCheck<M, F>>,
    /// These run only if the test calls [`Self::recovers_fully`].
    pub(crate) checks_of_full_recovery: Vec<NewCheck<M, F>>,
    /// The longest bound of a liveness property.
    pub(crate) calm_bound: Span,
    pub(crate) roles: Vec<Role>,
    pub(crate) clients: Option<(u32, NewCall<M>)>,
    pub(crate) local_clients: Option<NewCall<M>>,
    pub(crate) custom_workload: Option<NewWorkload<M>>,
    pub(crate) client_pause: Span,
    /// `None` if it follows from the delays of the scenario.
    pub(crate) client_timeout: Option<Span>,
    /// The property and the limit of [`Self::serves_under_slowness`].
    pub(crate) slow_service: Option<(&'static Property, SlowLimit)>,
    /// The property and the time of [`Self::recovers_fully`].
    pub(crate) full_recovery: Option<(&'static Property, Span)>,
    /// The roles of [`Self::works_beside_sick_nodes`].
    pub(crate) roles_of_sick_nodes: Option<&'static [&'static str]>,
    pub(crate) is_refusal: ReplyTest<M>,
    pub(crate) is_uncertain: ReplyTest<M>,
    pub(crate) redirect: Redirect<M>,
    pub(crate) is_read: fn(&M::Call) -> bool,
    pub(crate) bug_names: Vec<&'static str>,
    pub(crate) bugs: OnceLock<&'static [PlantedBug]>,
}

impl<M: Machine, F> Debug for Simulation<M, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Simulation").field(&self.name).finish()
    }
}

pub(crate) fn role_timeline(name: &str, has_role: &HasRole) -> AnyCheck {
    let has_role = Arc::clone(has_role);
    Box::new(RoleTimeline::with_closure(name, move |machine: &AnyMachine| has_role(machine)))
}

/// Returns the name of a type in kebab-case, without its path and parameters.
pub(crate) fn name_of<M>() -> &'static str {
    let path = std::any::type_name::<M>().split('<').next().unwrap_or_default();
    let mut name = String::new();
    for character in path.rsplit(':').next().unwrap_or_default().chars() {
        if character.is_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.extend(character.to_lowercase());
    }
    name.leak()
}

/// # Nodes
impl<M: Machine> Simulation<M> {
    /// Begins a test with this number of nodes. `config` gets a node and the set of all nodes but spares.
    ///
    /// # Examples
    /// The configuration of each node is the set of all nodes. The examples of other methods use this machine, too.
    ///
    /// ```
    #[doc = include_str!("docs/gossip.rs")]
    ///
    /// Simulation::<Gossip>::new(3, |_node, nodes| nodes)
    ///     .invariant("no node goes below its own id", (), |(), cluster| {
    ///         cluster.nodes().all(|(id, node)| node.highest >= id)
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    pub fn new(
        nodes: u8,
        config: impl Fn(NodeId, NodeSet) -> M::Config + Send + Sync + 'static,
    ) -> Self {
        let config: NewConfig<M> = Box::new(move |node, founders, _| config(node, founders));
        Self::with_defaults(name_of::<M>(), nodes, config)
    }
}

impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    /// Begins the simulation of another [`Frontend`], whose kinds of nodes all run `M`. `interregnum-linux` calls this.
    ///
    /// # Panics
    /// If the nodes of the kinds are not numbered in their order, from 0.
    #[doc(hidden)]
    pub fn of_frontend(
        conventions: Conventions,
        kinds: Vec<NodeKind>,
        config: impl Fn(NodeId, &NodeKinds) -> M::Config + Send + Sync + 'static,
    ) -> Self {
        let mut count = 0;
        for node in kinds.iter().flat_map(|kind| kind.nodes.iter()) {
            assert_eq!(
                node,
                NodeId(count),
                "the nodes of the kinds must be numbered in their order"
            );
            count += 1;
        }
        let config: NewConfig<M> = Box::new(move |node, _, kinds| config(node, kinds));
        Self {
            conventions,
            node_kinds: NodeKinds(kinds),
            ..Self::with_defaults(F::ID, count, config)
        }
    }

    fn with_defaults(name: &'static str, nodes: u8, config: NewConfig<M>) -> Self {
        Self {
            frontend: PhantomData,
            conventions: Conventions::OF_TESTS,
            name,
            config,
            settings: Settings::new(),
            node_kinds: NodeKinds(Vec::new()),
            added_kinds: Vec::new(),
            is_ready: None,
            kept_ready: None,
            recovering_kinds: Vec::new(),
            founder_count: nodes,
            allows_any_size: false,
            membership: None,
            requests: Requests::default(),
            script: None,
            scenario_file: None,
            is_regression: false,
            needed_nodes: BTreeMap::new(),
            shared_needs: Vec::new(),
            resolved: OnceLock::new(),
            connection_news: None,
            known_failures: None,
            operating_system: None,
            programs: None,
            named_service_faults: None,
            has_store: false,
            wall_clock_start: None,
            seam_finder: None,
            has_ordered_links: false,
            needs_all_nodes: false,
            shows_dropped_writes: None,
            properties: Vec::new(),
            closures: BTreeMap::new(),
            checks: Vec::new(),
            checks_of_full_recovery: Vec::new(),
            calm_bound: Span::ZERO,
            roles: Vec::new(),
            clients: None,
            local_clients: None,
            custom_workload: None,
            client_pause: Span::millis(50),
            client_timeout: None,
            slow_service: None,
            full_recovery: None,
            roles_of_sick_nodes: None,
            is_refusal: |_| false,
            is_uncertain: |_| false,
            redirect: |_| None,
            is_read: |_| false,
            bug_names: Vec::new(),
            bugs: OnceLock::new(),
        }
    }

    /// Sets the name for the field `system` of scenario files. The default is that of the machine's type, in kebab-case.
    pub fn named(self, name: &'static str) -> Self {
        Self { name, ..self }
    }

    /// Lets scenario files and the reduction of failures choose another number of nodes.
    pub fn any_size(self) -> Self {
        Self { allows_any_size: true, ..self }
    }

    /// Heals all nodes after the faults, for protocols that make no progress with only a majority.
    pub fn needs_all_nodes(self) -> Self {
        Self { needs_all_nodes: true, ..self }
    }

    /// Says when a node has recovered after a start. After the faults, a majority of ready nodes is healed, and
    /// often the recovering ones besides. If too few are ready, all are healed. With kinds, see [`Simulation::recovering_kinds`].
    pub fn ready_when(self, is_ready: fn(&M) -> bool) -> Self {
        Self { is_ready: Some(is_ready), ..self }
    }

    /// Lets no fault stop a node unless this many others run and are ready. A protocol without a disk needs this.
    /// With kinds, see [`Simulation::recovering_kinds`].
    pub fn keeps_ready(self, count: u8) -> Self {
        if count == 0 {
            return Self { kept_ready: None, ..self };
        }
        self.keeps_ready_by_size(move |_| count)
    }

    /// Like [`Self::keeps_ready`], for a test of [any size](Self::any_size). `count` gets the number of nodes, or that of the
    /// smallest recovering kind. For a majority, it is `|nodes| nodes / 2 + 1`.
    pub fn keeps_ready_by_size(self, count: impl Fn(u8) -> u8 + Send + Sync + 'static) -> Self {
        Self { kept_ready: Some(Box::new(count)), ..self }
    }

    /// Lets computers answer for their crashed processes. `interregnum-tokio` calls this.
    pub fn operating_system(self, system: impl OperatingSystem<M::Message> + 'static) -> Self {
        Self { operating_system: Some(erase_operating_system(Box::new(system))), ..self }
    }

    /// Names a role such as `leader`. Faults can target it, and reports show which nodes had it.
    ///
    /// # Panics
    /// If a kind of nodes has the same name.
    pub fn role(self, name: &'static str, has_role: fn(&M) -> bool) -> Self {
        self.with_role(name, has_role)
    }

    /// Names one [role](Self::role) for each value of a parameter, such as the leader of each shard. The value follows the name,
    /// as in `leader-0` and `leader-1`.
    pub fn role_for_each<P: Display + Send + Sync + 'static>(
        mut self,
        name: &str,
        values: impl IntoIterator<Item = P>,
        has_role: fn(&M, &P) -> bool,
    ) -> Self {
        for value in values {
            let name = format!("{name}-{value}").leak();
            self = self.with_role(name, move |machine| has_role(machine, &value));
        }
        self
    }

    pub(crate) fn with_role(
        mut self,
        name: &'static str,
        has_role: impl Fn(&M) -> bool + Send + Sync + 'static,
    ) -> Self {
        let is_kind = self.node_kinds.iter().any(|(kind, _)| kind == name);
        assert!(!is_kind, "two kinds or roles have the name `{name}`");
        let is_host = NodeKind::node_named(&self.node_kinds.0, name).is_some();
        assert!(!is_host, "a role and a node have the name `{name}`; rename the role");
        let has_role: HasRole = Arc::new(move |machine| machine.get().is_some_and(&has_role));
        self.roles.push((name, Arc::clone(&has_role)));
        if self.conventions.sorts_roles {
            self.roles.sort_by_key(|(name, _)| *name);
            // `DynSystem::checks` adds the timelines, once all roles are known.
            return self;
        }
        self.checks.push(Box::new(move |_, _| role_timeline(name, &has_role)));
        self
    }

    /// Names the bugs that the machine has behind `Context::has_bug`. The test requires that each one is caught.
    ///
    /// # Examples
    /// The test runs the seeds without the bug, and then with the bug until the invariant fails.
    /// [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// // The machine asks `cx.has_bug("accepts-lower-ids")` when it gets a message.
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .invariant("no node goes below its own id", (), |(), cluster| {
    ///         cluster.nodes().all(|(id, node)| node.highest >= id)
    ///     })
    ///     .planted_bugs(["accepts-lower-ids"])
    ///     .assert_holds(0..20);
    /// ```
    pub fn planted_bugs(mut self, names: impl IntoIterator<Item = &'static str>) -> Self {
        for name in names {
            if !self.bug_names.contains(&name) {
                self.bug_names.push(name);
            }
        }
        self
    }
}

/// # Properties
///
/// A closure for a property returns a [`Condition`]. Prefer `Option<bool>`, with `None` if the property does not apply: the
/// test then fails unless the property applies in at least one run.
/// A *memory* starts anew in each run. Properties must have different names.
impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    /// Requires that `holds` is true after each step of a node. It sees the nodes that run, and a memory for earlier states.
    /// It also sees the state after a step in which the node has crashed; [`Cluster::crashed`] has the rule.
    ///
    /// # Examples
    /// This invariant needs no memory. It returns `None` while node 2 is down, because it does not apply then.
    /// [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .invariant("node 2 keeps its own id", (), |(), cluster| {
    ///         let node = cluster.get(NodeId(2))?;
    ///         Some(node.highest == NodeId(2))
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    pub fn invariant<T: Clone + Debug + Send + Sync + 'static, C: Condition>(
        self,
        name: &str,
        memory: T,
        holds: impl Fn(&mut T, Cluster<'_, M>) -> C + Send + Sync + 'static,
    ) -> Self {
        let holds = Arc::new(holds);
        let demand = "must hold after every step";
        self.with_condition::<C>(name).with_property(
            Invariant,
            name,
            demand,
            move |property, own, scenario| {
                let shows_dropped_writes =
                    own.shows_dropped_writes.unwrap_or_else(|| own.can_lose_power(scenario));
                Box::new(StateInvariant::new(
                    property,
                    memory.clone(),
                    Arc::clone(&holds),
                    shows_dropped_writes,
                ))
            },
        )
    }

    /// Decides if [`Cluster::nodes`] includes a node whose crash has dropped a write of its last step. By default, it does so
    /// in a test with random power failures, whose invariants must allow for lost writes anyway.
    pub fn shows_dropped_writes(self, are_shown: bool) -> Self {
        Self { shows_dropped_writes: Some(are_shown), ..self }
    }

    /// Requires that `holds` is true for each reply that a node sends. It gets a memory, the call and the reply.
    pub fn reply_invariant<T: Clone + Debug + Send + Sync + 'static, C: Condition>(
        self,
        name: &str,
        memory: T,
        holds: impl Fn(&mut T, &M::Call, &M::Reply) -> C + Send + Sync + 'static,
    ) -> Self {
        let holds = Arc::new(holds);
        let demand = "must hold for every reply";
        self.with_condition::<C>(name).with_property(
            Invariant,
            name,
            demand,
            move |property, _, _| {
                Box::new(ReplyInvariant::new(property, memory.clone(), Arc::clone(&holds)))
            },
        )
    }

    /// Requires that the replies are those of a single copy, which begins with `initial` and handles one call at a time with
    /// `apply`. A call that a client repeats may take effect twice, and only the reply to its last attempt is judged.
    /// If your nodes execute a repeated request only once, `apply` must do the same.
    ///
    /// Write each value only once, so that a read shows which write it saw. [`Turn::id`] is such a value.
    pub fn linearizable<S: MachineData + Ord>(
        self,
        initial: S,
        apply: fn(&mut S, &M::Call) -> M::Reply,
    ) -> Self
    where
        M::Call: Eq,
        M::Reply: Ord,
    {
        self.linearizable_by_key(|_| (), initial, apply)
    }

    /// Like [`Self::linearizable`], with one single copy for each key. `key` returns the only key that a call concerns, and
    /// `initial` is the state of each key. The check then has far fewer orders to try.
    pub fn linearizable_by_key<K: MachineData + Ord, S: MachineData + Ord>(
        self,
        key: fn(&M::Call) -> K,
        initial: S,
        apply: fn(&mut S, &M::Call) -> M::Reply,
    ) -> Self
    where
        M::Call: Eq,
        M::Reply: Ord,
    {
        self.with_property(
            Invariant,
            "linearizable",
            "means that one order of the calls explains all replies",
            move |property, own, _| {
                let model = Model { key, initial: initial.clone(), apply, is_read: own.is_read };
                let is_local = F::has_local_calls(own);
                Box::new(ModelCheck::new(property, model, own.reply_meanings(), is_local))
            },
        )
    }

    pub(crate) const fn reply_meanings(&self) -> ReplyMeanings<M> {
        ReplyMeanings {
            is_refusal: self.is_refusal,
            is_uncertain: self.is_uncertain,
            redirect: self.redirect,
        }
    }

    /// Requires that transactions on lists satisfy a model of isolation. `steps` returns the steps of a call, which
    /// [`Turn::transaction`] can choose. `reads` returns the list of each read, or `None` if the reply is no commit. Name the
    /// aborts in [`Self::refusals`]. A transaction that a client repeats must take effect at most once, and
    /// each reply must have the reads of that attempt.
    pub fn isolates(
        self,
        model: IsolationModel,
        steps: fn(&M::Call) -> Vec<Step>,
        reads: fn(&M::Reply) -> Option<Vec<Vec<u64>>>,
    ) -> Self {
        let demand = "means that the reads show no anomaly that the model forbids";
        self.with_property(Invariant, "isolated", demand, move |property, own, _| {
            let mut decoder = TransactionDecoder::<M>::new(steps, reads, own.is_refusal);
            decoder.redirect = own.redirect;
            Box::new(Isolation::new(property, model, decoder, F::has_local_calls(own)))
        })
    }

    /// Requires that `holds` becomes true within this time after the faults. It sees only the healed members, once all of them
    /// run.
    ///
    /// # Examples
    /// By default, only a majority is healed after the faults. This property needs node 2, so the test heals all nodes.
    /// [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .needs_all_nodes()
    ///     .eventually("all nodes have heard of node 2", Span::secs(2), |cluster| {
    ///         cluster.all(|node| node.highest == NodeId(2))
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    pub fn eventually(
        self,
        name: &str,
        within: Span,
        holds: impl Fn(Cluster<'_, M>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with_goal(name, within, Goal::Once, holds)
    }

    /// Requires that `holds` is true from this time after the faults on, such as "no healthy member is suspected". The run goes
    /// on for the same time again, and judges each step of it. The closure sees the same nodes as that of [`Self::eventually`].
    #[doc(alias = "stabilizes")]
    pub fn eventually_always(
        self,
        name: &str,
        within: Span,
        holds: impl Fn(Cluster<'_, M>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with_goal(name, within, Goal::ForGood, holds)
    }

    fn with_goal(
        mut self,
        name: &str,
        within: Span,
        goal: Goal,
        holds: impl Fn(Cluster<'_, M>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let holds = Arc::new(holds);
        let (demand, watched_time) = match goal {
            Goal::Once => ("must become true after the faults", within),
            Goal::ForGood => ("must become true after the faults, and stay true", within.times(2)),
        };
        self.calm_bound = self.calm_bound.max(watched_time);
        self.with_property(Liveness, name, demand, move |property, own, scenario| {
            let changing = own.membership.as_ref().map(|functions| ChangingMembers {
                among: scenario.possible_members(),
                committed: Arc::clone(&functions.committed),
            });
            let holds = Arc::clone(&holds);
            let advice = F::ADVICE_ON_HEALED_NODES;
            Box::new(Eventually::new(property, within, goal, holds, changing, advice))
        })
    }

    /// Lets the test go on after a failure, and report each different one. A failure is known if its description contains one
    /// of these texts, or its property has that name. It then does not fail the test, but each text must occur.
    ///
    /// The name of a property also accepts any new bug that violates it. To accept only one bug, let the property return a
    /// `Result`, and list the text of its error.
    pub fn known_failures(mut self, texts: impl IntoIterator<Item = &'static str>) -> Self {
        self.known_failures.get_or_insert_default().extend(texts);
        self
    }

    /// Declares a name of `Context::sometimes`, so that the test also fails if no run reaches that code.
    /// A test without random faults requires only the declared names.
    pub fn sometimes(self, name: &str) -> Self {
        self.declare(Property::of_assertion(Assertion::Sometimes, name))
    }

    /// Declares a name of `Context::always`, so that the test fails if no run reaches that code.
    pub fn always(self, name: &str) -> Self {
        self.declare(Property::of_assertion(Assertion::Always, name))
    }

    /// Adds a check that sees all events, such as messages and writes. `new_check` is called for each run.
    pub fn check<C: Check<M> + 'static>(
        self,
        new_check: impl Fn() -> C + Send + Sync + 'static,
    ) -> Self {
        self.with_check(move || Box::new(new_check()))
    }

    /// Like [`Self::check`], for a rule that leaves the counting to the simulator.
    pub fn rule<R: CheckRule<M>>(self, new_rule: impl Fn() -> R + Send + Sync + 'static) -> Self {
        self.with_check(move || new_rule().into_check())
    }

    pub(crate) fn with_check(
        mut self,
        new_check: impl Fn() -> Box<dyn Check<M>> + Send + Sync + 'static,
    ) -> Self {
        for counts in new_check().tallies() {
            self.calm_bound = self.calm_bound.max(counts.bound.unwrap_or_default());
            self = self.declare(counts.property);
        }
        self.checks.push(Box::new(move |_, _| erase_check(new_check())));
        self
    }

    pub(crate) fn with_condition<C: Condition>(mut self, name: &str) -> Self {
        let closure =
            if C::says_if_it_applies() { Closure::SaysIfItApplies } else { Closure::Plain };
        self.closures.insert(name.to_owned(), closure);
        self
    }

    fn declare(mut self, property: &'static Property) -> Self {
        let is_new = self.properties.iter().all(|known| known.id != property.id);
        assert!(is_new, "two properties have the name `{}`", property.id);
        self.properties.push(property);
        self
    }

    pub(crate) fn with_property(
        mut self,
        kind: PropertyKind,
        name: &str,
        demand: &'static str,
        new_check: impl Fn(&'static Property, &Self, &Scenario) -> Box<dyn Check<M>>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        let is_plain = self.closures.get(name) == Some(&Closure::Plain);
        let formula = if is_plain { Property::ONLY_CHECKED } else { demand };
        let property = Property::interned(kind, name, demand, formula);
        self.checks
            .push(Box::new(move |own, scenario| erase_check(new_check(property, own, scenario))));
        self.declare(property)
    }
}

/// # Clients
impl<M: Machine> Simulation<M> {
    /// Adds clients. Each has one request at a time, and repeats it at the next node until it gets a result. In some
    /// seeds, clients are silent for a while, or give up their requests and make only [reads](Self::reads).
    /// A client that only reads skips the writes that `call` returns.
    pub fn clients(
        self,
        count: u32,
        call: impl Fn(Turn) -> M::Call + Send + Sync + 'static,
    ) -> Self {
        Self { clients: Some((count, Arc::new(call))), ..self }
    }

    /// Gives each node of the first kind one client that sits at that node, such as the user of a client library. Spares have
    /// one, too. Its calls are never lost, delayed or repeated. Without a reply, it makes its next call after a second,
    /// or after three in a test with real programs; see [`Self::client_times`].
    pub fn local_clients(self, call: impl Fn(Turn) -> M::Call + Send + Sync + 'static) -> Self {
        Self { local_clients: Some(Arc::new(call)), ..self }
    }

    /// Names the calls that change nothing. The check of linearizability then forgets those without a reply, and gives up less
    /// often. In some seeds, clients then also give up a write during an outage, and read instead.
    pub fn reads(self, is_read: fn(&M::Call) -> bool) -> Self {
        Self { is_read, ..self }
    }

    /// Names the replies which promise that their call has no effect, now or later, such as "not the leader".
    pub fn refusals(self, is_refusal: fn(&M::Reply) -> bool) -> Self {
        Self { is_refusal, ..self }
    }

    /// Returns the node that a reply tells its client to ask instead, such as the leader or the owner of a key. It may be of any
    /// kind. Such a reply is a [refusal](Self::refusals), too. A client follows it at once, but not two in a row.
    pub fn redirects(self, redirect: fn(&M::Reply) -> Option<NodeId>) -> Self {
        Self { redirect, ..self }
    }

    /// Names the replies without a result whose call may still take effect, such as a timeout.
    pub fn uncertain_replies(self, is_uncertain: fn(&M::Reply) -> bool) -> Self {
        Self { is_uncertain, ..self }
    }

    /// Sets the mean pause between a client's requests, and its wait for a reply. The defaults are 50 ms, and four of the
    /// longest round trips with a sync, which is 360 ms with the default delays.
    pub fn client_times(self, pause: Span, timeout: Span) -> Self {
        Self { client_pause: pause, client_timeout: Some(timeout), ..self }
    }

    /// Adds clients with any behaviour, in place of [`Self::clients`].
    pub fn custom_clients<W: Workload<M> + 'static>(
        self,
        new: impl Fn() -> W + Send + Sync + 'static,
    ) -> Self {
        Self { custom_workload: Some(Box::new(move || Box::new(new()))), ..self }
    }

    /// Requires that a client gets a result within this time after the faults. The limit also applies while the faults do
    /// not change, if they leave enough nodes running and connected.
    pub fn serves_within(self, within: Span) -> Self {
        self.with_service("clients are served", within, |_, _| 0)
    }

    /// Like [`Self::serves_within`], but after the faults each client needs a result. The time includes the clients' pauses.
    pub fn serves_all_within(self, within: Span) -> Self {
        self.with_service("all clients are served", within, Self::client_count)
    }

    /// Requires that a client gets a result while links, disks or nodes stay slow. `within` returns the time for that.
    ///
    /// Some seeds then have a long period with constant slowness, often with a restart of all nodes. The clients wait longer
    /// while answers are late.
    pub fn serves_under_slowness(mut self, within: SlowLimit) -> Self {
        let demand = "under constant slowness";
        let property =
            Property::interned(Liveness, "clients are served under slowness", demand, demand);
        self.slow_service = Some((property, within));
        self.declare(property)
    }

    /// `awaited` returns the number of clients that each need a result, or 0 if any client is enough.
    fn with_service(
        mut self,
        name: &str,
        within: Span,
        awaited: fn(&Self, &Scenario) -> u32,
    ) -> Self {
        let demand = "after the faults";
        let property = Property::interned(Liveness, name, demand, demand);
        self.calm_bound = self.calm_bound.max(within);
        self.checks.push(Box::new(move |own, scenario| {
            let check = ClientsServed::new(property, within).each_of(awaited(own, scenario));
            // If the test lists the nodes to heal, no other set of nodes has to serve.
            Box::new(check.under_constant_faults(!own.lists_healed_nodes(scenario)))
        }));
        self.declare(property)
    }

    pub(crate) fn client_count(&self, scenario: &Scenario) -> u32 {
        if let Some(new_workload) = &self.custom_workload {
            new_workload().clients()
        } else if self.local_clients.is_some() {
            self.first_kind(scenario).len()
        } else {
            self.clients.as_ref().map_or(0, |(count, _)| *count)
        }
    }
}

/// # Full recovery
impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    /// Judges the service of the clients by three stricter rules:
    ///
    /// 1. If enough nodes have been healthy for this time, a client must have been served, whatever the other nodes do.
    ///    Duplicates and the exits of nodes are no excuse. A small loss of messages or a mild slowness only lengthens the limit.
    /// 2. The same holds for a call that is none of the [`reads`](Self::reads). After the faults, no client may be stuck.
    /// 3. This long after its faults, the cluster must be nearly as good as a fresh one: in its rate of service, and in a
    ///    failover of each [role](Self::role).
    ///
    /// Some seeds have long periods without any change. One seed in eight goes on for this time after the recovery.
    ///
    /// # Panics
    /// If it is called twice.
    #[track_caller]
    pub fn recovers_fully(mut self, within: Span) -> Self {
        assert!(self.full_recovery.is_none(), "a test can call `recovers_fully` only once");
        self.calm_bound = self.calm_bound.max(within);
        if let Some(property) = F::SERVICE {
            return Self { full_recovery: Some((property, within)), ..self };
        }
        let demand = "during and after the faults";
        let property = Property::interned(Liveness, "the cluster recovers fully", demand, demand);
        self.full_recovery = Some((property, within));
        self.checks.push(Box::new(move |_, _| Box::new(ClientsServed::new(property, within))));
        self.checks.push(Box::new(move |own, _| {
            erase_check::<M>(Box::new(ClientsServed::with_updates(property, within, own.is_read)))
        }));
        self.declare(property)
    }

    /// Requires that sick nodes cost little more than dead ones. From one limit of [`Self::recovers_fully`] after a minority has
    /// fallen sick, the cluster must serve at least half as many calls as it does if those nodes crash instead.
    ///
    /// While a sick node has one of the [roles](Self::role) in `kept_roles`, no work is owed and no limit runs.
    ///
    /// # Panics
    /// If the test has not yet called `recovers_fully`, or has not yet declared one of these roles.
    #[track_caller]
    pub fn works_beside_sick_nodes(mut self, kept_roles: &'static [&'static str]) -> Self {
        assert!(
            self.full_recovery.is_some(),
            "call `recovers_fully` before `works_beside_sick_nodes`, because it states the limit"
        );
        for role in kept_roles {
            let is_known = self.roles.iter().any(|(name, _)| name == role);
            assert!(is_known, "declare the role `{role}` before `works_beside_sick_nodes`");
        }
        self.roles_of_sick_nodes = Some(kept_roles);
        self
    }

    /// Adds a further check of the property with this id. It runs only if the test calls [`Self::recovers_fully`], and
    /// gets the time of that call.
    #[doc(hidden)]
    pub fn with_check_of_full_recovery(
        mut self,
        id: &str,
        new_check: impl Fn(&'static Property, Span) -> Box<dyn Check<M>> + Send + Sync + 'static,
    ) -> Self {
        if let Some(&property) = self.properties.iter().find(|property| property.id == id) {
            self.checks_of_full_recovery.push(Box::new(move |own, _| {
                erase_check(new_check(
                    property,
                    own.full_recovery.map_or(Span::MAX, |(_, within)| within),
                ))
            }));
        }
        self
    }
}
