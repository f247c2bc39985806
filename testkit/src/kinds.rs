//! Tests whose nodes run different machines.

use crate::simulation::{NodeKinds, Simulation, name_of};
use crate::state_checks::Cluster;
use interregnum_core::mixed::MixedConfig;
use interregnum_core::{Contains, Machine, Mixed, NodeId, NodeSet};
use interregnum_sim::system::NodeKind;

impl<M: Machine> Simulation<M> {
    /// Begins a test with several kinds of nodes. These are the first nodes, and clients call them in turn.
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

impl<M: Machine> Simulation<M> {
    /// Gives each kind its nodes, including its spares.
    pub(crate) fn number_kinds(&mut self) {
        if self.added_kinds.is_empty() {
            return;
        }
        let mut kinds = self.added_kinds.clone();
        kinds.sort_by_key(|kind| kind.is_service);
        let mut numbers = 0..NodeSet::CAPACITY;
        let mut spares = 0;
        for kind in &mut kinds {
            let mut next = |_| NodeId(numbers.next().expect("a cluster has at most 128 nodes"));
            kind.nodes = (0..kind.nodes.len()).map(&mut next).collect();
            if self.changing_kind() == Some(kind.name) {
                spares = self.requests.spares.unwrap_or(0);
                kind.nodes = kind.nodes.union((0..spares.into()).map(next).collect());
                self.requests.possible_members = Some(kind.nodes);
            }
        }
        self.founder_count = numbers.start - spares;
        self.node_kinds = NodeKinds(kinds);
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

    /// Names the faults that services ask for with `Context::has_fault`, in place of all faults of a store. They are
    /// drawn with the other random faults. Those of a service of your own need the kind `Loss` among these.
    ///
    /// # Panics
    /// If the only service so far is a store, and a store has no such fault.
    #[track_caller]
    pub fn service_faults(self, classes: impl IntoIterator<Item = &'static str>) -> Self {
        let named = Self { named_service_faults: Some(Vec::from_iter(classes)), ..self };
        if let Err(message) = named.check_service_faults() {
            panic!("{message}");
        }
        named
    }

    /// Says that this many nodes of a kind suffice to serve, instead of a majority. The others may stay broken after the faults.
    /// The count can be 0. The test fails if it has no such kind, or if the count is above the number of nodes.
    pub fn needs(mut self, name: &str, count: u8) -> Self {
        self.needed_nodes.insert(name.to_owned(), count);
        self
    }

    /// Says that this many nodes of these kinds together suffice to serve, such as one of a primary and its standby. No node of
    /// one of these kinds is needed besides, unless [`Self::needs`] says so.
    pub fn needs_among<'n>(mut self, names: impl IntoIterator<Item = &'n str>, count: u8) -> Self {
        self.shared_needs.push((names.into_iter().map(str::to_owned).collect(), count));
        self
    }

    /// Names the kinds to which [`Self::ready_when`] and [`Self::keeps_ready`] apply, in place of the first kind. The ready
    /// nodes of each kind are counted separately.
    pub fn recovering_kinds(mut self, names: impl IntoIterator<Item = &'static str>) -> Self {
        self.recovering_kinds.extend(names);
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
        let name = kind.name;
        let is_taken = self.all_target_words().any(|word| word == name);
        assert!(!is_taken, "two kinds or roles have the name `{name}`");
        assert!(!kind.nodes.is_empty(), "the kind `{name}` needs at least one node");
        self.added_kinds.push(kind);
        self.number_kinds();
        let others = self.config;
        self.config = Box::new(move |node, all, kinds| match kinds.nodes(name).contains(node) {
            true => MixedConfig::new::<K>(config(node, &kinds.among(all))),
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
