//! The promise to recover fully, and the delays that a run has really had.

use crate::scenario::Target;
use interregnum_core::Span;

/// The promise that a system keeps the three rules of service:
///
/// 1. A healthy core serves, whatever happens to the other nodes, and leaves no client stuck. Duplicates, a small loss of
///    messages and the exits of its own nodes are no excuse.
/// 2. The time limit follows from the scenario. A machine cannot lengthen it.
/// 3. Some time after its faults, the cluster is as good as a fresh one: in its rate of service, and in one further failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FullRecovery {
    /// The time after the last fault from which the cluster is compared with a fresh one.
    pub within: Span,
    /// The roles whose holders the further failover stops. If there are none, it stops any node.
    pub roles: &'static [&'static str],
    /// True after [`Self::stated_by_test`].
    pub(crate) is_stated: bool,
    /// False after [`Self::without_fairness`].
    pub(crate) serves_each_client: bool,
    /// `None` until [`Self::working_beside_sick_nodes`].
    pub(crate) roles_of_sick_nodes: Option<&'static [&'static str]>,
    /// Zero until [`Self::slower_beside_sick_nodes`].
    pub(crate) time_of_sick_nodes: Span,
}

impl FullRecovery {
    /// Promises that the cluster is as good as a fresh one this long after its last fault.
    #[must_use]
    pub const fn within(within: Span, roles: &'static [&'static str]) -> Self {
        Self {
            within,
            roles,
            is_stated: false,
            serves_each_client: true,
            roles_of_sick_nodes: None,
            time_of_sick_nodes: Span::ZERO,
        }
    }

    /// Marks a promise of a test, which computes no bound and draws no settings. `within` is then the limit of the first rule,
    /// too, and all random faults get the long periods in which the rules are judged.
    #[doc(hidden)]
    #[must_use]
    pub const fn stated_by_test(self) -> Self {
        Self { is_stated: true, ..self }
    }

    /// Allows that one client gets no result after the faults while others do, as with a lock that is not fair.
    #[must_use]
    pub const fn without_fairness(self) -> Self {
        Self { serves_each_client: false, ..self }
    }

    /// Also promises that a minority of sick nodes costs at most half of the work that is possible if they are dead. While a sick
    /// node has one of `kept_roles`, no work is owed and no limit runs.
    #[must_use]
    pub const fn working_beside_sick_nodes(self, kept_roles: &'static [&'static str]) -> Self {
        Self { roles_of_sick_nodes: Some(kept_roles), ..self }
    }

    /// Lengthens the limits of the first rule by `time` while a node is sick, because it may keep its role and work slowly.
    #[must_use]
    pub const fn slower_beside_sick_nodes(self, time: Span) -> Self {
        Self { time_of_sick_nodes: time, ..self }
    }

    /// Returns the target of the further failover with this number. The roles take turns.
    pub(crate) fn probed_node(&self, number: u64) -> Target {
        match number.checked_rem(self.roles.len() as u64).and_then(|it| usize::try_from(it).ok()) {
            Some(index) => Target::Any { word: self.roles[index].to_owned(), other_than: None },
            None => Target::Random(1),
        }
    }
}

/// The longest delays that faults have caused in a run so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TrueDelays {
    /// The longest extra time of one message, disk operation or computation. A hung disk and a `slow` node count with the whole
    /// length of their fault.
    pub longest: Span,
    /// The longest pause of a process.
    pub longest_pause: Span,
}
