//! Tests whose nodes run different machines.

use crate::simulation::{NodeKinds, Simulation, name_of};
use crate::state_checks::Cluster;
use interregnum_core::mixed::MixedConfig;
use interregnum_core::store::faults;
use interregnum_core::{Contains, Machine, Mixed, NodeId, NodeSet};
use interregnum_sim::scenario::suggest_name;
use interregnum_sim::system::NodeKind;

impl<M: Machine> Simulation<M> {
    /// Begins a test with several kinds of nodes. These are the first nodes, and the only ones that clients call.
    /// [`Simulation::kind`] and [`Simulation::service`] add others.
    pub fn of_kind(
        name: &'static str,
        count: u8,
        config: impl Fn(NodeId, &NodeKinds) -> M::Config + Send + Sync + 'static,
    ) -> Simulation<Mixed<M>> {
        let empty = Simulation::<Mixed<M>>::new(0, |node, _| unreachable!("{node} has a kind"));
        empty.named(name_of::<M>()).kind::<M>(name, count, config)
    }
}

/// # Kinds of nodes
impl<M: Machine> Simulation<Mixed<M>> {
    /// Adds nodes that run `K`, with the same type of messages. Faults can target them by `name`. After the faults, a majority
    /// of each kind is healed.
    pub fn kind<K: Machine>(
        self,
        name: &'static str,
        count: u8,
        config: impl Fn(NodeId, &NodeKinds) -> K::Config + Send + Sync + 'static,
    ) -> Self
    where
        M::Message: Contains<K::Message>,
    {
        self.with_kind::<K>(NodeKind::new(name, NodeSet::first(count)), config)
    }

    /// Adds a node that stands for something outside, such as a database. It never stops, and it is always
    /// healed. Faults reach only the links to it. Services have the highest numbers.
    pub fn service<K: Machine>(
        self,
        name: &'static str,
        config: impl Fn(NodeId, &NodeKinds) -> K::Config + Send + Sync + 'static,
    ) -> Self
    where
        M::Message: Contains<K::Message>,
    {
        let mut kind = NodeKind::new(name, NodeSet::first(1));
        kind.is_service = true;
        self.with_kind::<K>(kind, config)
    }

    /// Names the faults that services ask for with `Context::has_fault`, in place of those named before. They are drawn at
    /// random, unless the kind `Loss` is left out.
    ///
    /// # Panics
    /// If the only service is a store, and that has no such fault.
    pub fn service_faults(self, classes: impl IntoIterator<Item = &'static str>) -> Self {
        let classes = Vec::from_iter(std::iter::once(self.classes[0]).chain(classes));
        let services = self.node_kinds.0.iter().filter(|kind| kind.is_service);
        let has_only_store = self.seam_finder.is_some() && services.count() == 1;
        for class in classes[1..].iter().filter(|_| has_only_store) {
            let help = suggest_name(class, "its faults", faults::ALL).unwrap_or_default();
            assert!(faults::ALL.contains(class), "a store has no fault `{class}`; {help}");
        }
        Self { classes: classes.leak(), ..self }
    }

    /// Heals at least this many nodes of a kind after the faults, instead of a majority.
    ///
    /// # Panics
    /// If the kind has not been added, or if the count is 0 or above its number of nodes.
    #[track_caller]
    pub fn needs(mut self, name: &str, count: u8) -> Self {
        let index = self.node_kinds.index_of(name);
        let kind = &mut self.node_kinds.0[index];
        kind.needed = count.into();
        let size = kind.nodes.len();
        assert!(
            (1..=size).contains(&kind.needed),
            "`needs` got {count} for `{name}`, expected 1 to {size}"
        );
        self
    }

    fn with_kind<K: Machine>(
        mut self,
        kind: NodeKind,
        config: impl Fn(NodeId, &NodeKinds) -> K::Config + Send + Sync + 'static,
    ) -> Self
    where
        M::Message: Contains<K::Message>,
    {
        let (name, kinds) = (kind.name, &mut self.node_kinds.0);
        assert!(!kind.nodes.is_empty(), "the kind `{name}` needs at least one node");
        kinds.push(kind);
        kinds.sort_by_key(|kind| kind.is_service);
        let mut numbers = 0..NodeSet::CAPACITY;
        for kind in kinds {
            let next = |_| NodeId(numbers.next().expect("a cluster has at most 128 nodes"));
            kind.nodes = kind.nodes.iter().map(next).collect();
        }
        (self.scenario.cluster.nodes, self.required_nodes) = (numbers.start, Some(numbers.start));
        self.add_target_word(name);
        let others = self.config;
        self.config = Box::new(move |node, all, kinds| match kinds.nodes(name).contains(node) {
            true => MixedConfig::new::<K>(config(node, kinds)),
            false => others(node, all, kinds),
        });
        self
    }
}

impl<'a, M: Machine> Cluster<'a, Mixed<M>> {
    /// Returns the nodes that run the machine `K`, each with its state.
    ///
    /// # Panics
    /// If no kind has this machine, because a property would then hold for no reason.
    #[track_caller]
    pub fn of<K: Machine>(self) -> impl Iterator<Item = (NodeId, &'a K)> {
        let mut configs = self.view().processes().filter_map(|process| self.view().config(process));
        assert!(
            configs.any(MixedConfig::runs::<K>),
            "no kind of nodes runs `{}`",
            std::any::type_name::<K>()
        );
        self.nodes().filter_map(|(node, machine)| Some((node, machine.get()?)))
    }
}
