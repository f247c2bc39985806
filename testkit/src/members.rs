//! Changes of members: the methods that ask for them, and the answers that the simulator's operator needs.

use crate::frontend::Frontend;
use crate::simulation::Simulation;
use interregnum_core::mixed::{AnyMachine, Erased};
use interregnum_core::{Machine, Mixed, NodeSet};
use interregnum_sim::check::View;
use interregnum_sim::scenario::MemberChange;
use interregnum_sim::system::{ChangeRequest, Membership, SufficientSets};
use std::sync::Arc;

/// Returns the newest members that a node knows, after their version. `None` for a kind that does not know them.
type Committed<M> = Arc<dyn Fn(&M) -> Option<(u64, NodeSet)> + Send + Sync>;

/// The arguments of [`Simulation::members`] or [`Simulation::members_of`].
pub(crate) struct MemberFunctions<M: Machine> {
    /// The kind whose members change. `None` in a test without kinds.
    pub(crate) kind: Option<&'static str>,
    pub(crate) committed: Committed<M>,
    change_call: fn(ChangeRequest) -> Option<M::Call>,
}

/// All that a check needs to follow the members of a run.
pub(crate) struct ChangingMembers<M> {
    /// The nodes that can be members.
    pub(crate) among: NodeSet,
    pub(crate) committed: Committed<M>,
}

/// # Changes of members
impl<M: Machine> Simulation<M> {
    /// Adds `spares` nodes that are no members at first, and four random changes of the members.
    ///
    /// `committed` returns the newest members of which a node knows that they need no earlier ones. They come with a number
    /// that is higher for later members, such as the index of their entry in a log.
    /// While the old and the new members both vote, as in Raft's joint configuration, it returns the old members.
    ///
    /// `change_call` returns the call for a change, or `None` if the protocol cannot make it. All present and wanted members get
    /// this call again and again. It must have no effect once the members differ from `from`, and needs no reply.
    ///
    /// With kinds of nodes, use [`Simulation::members_of`].
    #[doc(alias = "reconfiguration")]
    pub fn members(
        self,
        spares: u8,
        committed: fn(&M) -> (u64, NodeSet),
        change_call: fn(ChangeRequest) -> Option<M::Call>,
    ) -> Self {
        let committed = Arc::new(move |machine: &M| Some(committed(machine)));
        self.with_members(spares, MemberFunctions { kind: None, committed, change_call })
    }

    fn with_members(mut self, spares: u8, functions: MemberFunctions<M>) -> Self {
        self.requests.spares = Some(spares);
        self.membership = Some(functions);
        self.number_kinds();
        self
    }

    /// Sets the number of random changes. It needs [`Self::members`].
    pub fn random_changes(mut self, count: u8) -> Self {
        self.requests.random_changes = Some(count);
        self
    }

    /// Lists changes. It needs [`Self::members`]. There are no random changes besides, unless [`Self::random_changes`]
    /// asks for them.
    ///
    /// For example, `MemberChange::at(time).adding(1).removing("leader")` replaces the leader with a spare.
    pub fn changes(mut self, changes: impl IntoIterator<Item = MemberChange>) -> Self {
        self.requests.changes.get_or_insert_default().extend(changes);
        self
    }
}

impl<M: Machine> Simulation<Mixed<M>> {
    /// Like [`Simulation::members`], for the nodes of one kind. The spares follow the other nodes of that kind, and the `kinds` of
    /// a configuration leave them out.
    ///
    /// The nodes that run `K` know the members, and get the call for a change. `K` is the machine of that kind itself, or that
    /// of another one, such as a controller.
    pub fn members_of<K: Machine<Call = M::Call>>(
        self,
        kind: &'static str,
        spares: u8,
        committed: fn(&K) -> (u64, NodeSet),
        change_call: fn(ChangeRequest) -> Option<M::Call>,
    ) -> Self {
        let committed = Arc::new(move |node: &Mixed<M>| node.get().map(committed));
        self.with_members(spares, MemberFunctions { kind: Some(kind), committed, change_call })
    }
}

impl<M: Machine, F: Frontend<M>> Simulation<M, F> {
    /// Returns the name of the kind whose members change.
    pub(crate) fn changing_kind(&self) -> Option<&'static str> {
        self.membership.as_ref()?.kind
    }

    /// Checks that the changes of members fit the kinds of nodes.
    pub(crate) fn check_changing_kind(&self) -> Result<(), String> {
        let Some(name) = self.changing_kind() else {
            if self.membership.is_some() && !self.node_kinds.0.is_empty() {
                return Err("a test with kinds of nodes needs `members_of` in place of `members`."
                    .to_owned());
            }
            return Ok(());
        };
        if self.node_kinds.find(name)?.is_service {
            return Err(format!("`members_of` got `{name}`, but a service is a single node."));
        }
        if self.shared_needs.iter().any(|(names, _)| names.iter().any(|it| it == name)) {
            return Err(format!(
                "`needs_among` cannot name `{name}`, whose members change. Use `needs` for it."
            ));
        }
        Ok(())
    }
}

impl<M: Machine, F: Frontend<M>> Membership<AnyMachine> for Simulation<M, F> {
    fn change_call(&self, request: ChangeRequest) -> Option<Erased> {
        (self.membership.as_ref()?.change_call)(request).map(Erased::new)
    }

    fn callees(&self, request: ChangeRequest, view: View<'_, AnyMachine>) -> NodeSet {
        let members = request.from.union(request.to);
        let Some(functions) = self.membership.as_ref().filter(|it| it.kind.is_some()) else {
            return members;
        };
        let others = self.requests.possible_members.unwrap_or_default().difference(members);
        let mut callees = NodeSet::EMPTY;
        for process in view.processes() {
            if view.machine(process).and_then(|it| (functions.committed)(it.get()?)).is_some() {
                callees.insert(process.node);
            }
        }
        callees.difference(others)
    }

    fn members(&self, view: View<'_, AnyMachine>) -> Option<(u64, NodeSet)> {
        let running = view.processes().filter_map(|process| view.machine(process)?.get());
        running
            .filter_map(&*self.membership.as_ref()?.committed)
            .max_by_key(|(version, _)| *version)
    }

    fn core_of(&self, members: NodeSet, _: View<'_, AnyMachine>) -> SufficientSets {
        let needed = self.changing_kind().and_then(|kind| self.needed_nodes.get(kind));
        let at_least = match needed {
            _ if self.needs_all_nodes => members.len(),
            Some(count) => members.len().min((*count).into()),
            None => members.len() / 2 + 1,
        };
        SufficientSets { among: members, at_least, hub: false }
    }
}
