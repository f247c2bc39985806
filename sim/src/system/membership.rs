//! The interface of a system whose members can change.

use crate::check::{SufficientSets, View};
use interregnum_core::{Machine, NodeSet};

/// A change that the operator asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChangeRequest {
    /// The present members.
    pub from: NodeSet,
    /// The wanted members.
    pub to: NodeSet,
    /// The number that [`Membership::members`] has last given with `from`.
    pub version: u64,
}

/// Lets `workload.members` change the members of a system. The system deploys all nodes, and
/// [`Scenario::founders`](crate::scenario::Scenario::founders) are the first members.
///
/// The operator sits at each computer: its calls are neither lost nor delayed, and it ignores replies. So checks see
/// them as `Called` events of [`Client::OPERATOR`](crate::cluster::event::Client::OPERATOR), without `Asked` and `Answered`.
#[doc(alias = "reconfiguration")]
pub trait Membership<M: Machine> {
    /// Returns the call for a change, or `None` if the system cannot make such a change. The main process of each present
    /// and wanted member gets the call again and again, also after the change. It must have no effect once the members differ from `from`.
    fn change_call(&self, request: ChangeRequest) -> Option<M::Call>;

    /// Returns the newest members that can serve without any earlier ones, and a number that is higher for later members,
    /// such as the index of their entry in a log. Numbers below an earlier result are ignored, so it does not matter if
    /// the nodes that know are down.
    fn members(&self, view: View<'_, M>) -> Option<(u64, NodeSet)>;

    /// Returns the nodes that get the call for a change.
    #[doc(hidden)]
    fn callees(&self, request: ChangeRequest, _view: View<'_, M>) -> NodeSet {
        request.from.union(request.to)
    }

    /// Returns true if each client belongs to one node, so that those of spares and removed nodes wait for no service.
    fn has_local_clients(&self) -> bool {
        false
    }

    /// Returns the subsets of these members that can serve. It replaces [`System::core`](super::System::core) in
    /// scenarios with spares or changes.
    fn core_of(&self, members: NodeSet, _view: View<'_, M>) -> SufficientSets {
        SufficientSets { among: members, at_least: members.len() / 2 + 1, hub: false }
    }
}
