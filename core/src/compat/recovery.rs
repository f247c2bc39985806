//! Former names of items in [`recovery`](crate::recovery).

use crate::recovery::{
    Accusation, Epochs, Heartbeat, JobResult, JobState, NodeLife, Rank, RankData, Recovery,
    RequiredOverlap, Roster, Rules, StableStates, Total, initial_record,
};
use crate::{DiskPlace, Machine, NodeId, NodeSet};

/// Implements `Debug` for a renamed struct. It prints the former name, so that traces stay comparable.
macro_rules! print_former_name {
    ($type:ident as $former_name:ident { $($field:ident),* }) => {
        impl core::fmt::Debug for $type {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                let Self { $($field,)* .. } = self;
                f.debug_struct(stringify!($former_name))
                    $(.field(stringify!($field), $field))*
                    .finish()
            }
        }
    };
}
pub(super) use print_former_name;

print_former_name!(Accusation as Blame { progress, on });
print_former_name!(Heartbeat as Beat { start, changes, leads, hears });
print_former_name!(JobResult as Digest { task, value, weights });
print_former_name!(RankData as Work { step, shared, private, weights, epoch, history });
print_former_name!(StableStates as Stable { state, nodes, before, nodes_before, ran });

/// The former name of [`RequiredOverlap`].
#[doc(hidden)]
#[deprecated = "renamed to `RequiredOverlap`"]
pub type Link = RequiredOverlap;

/// The former name of [`NodeLife`].
#[doc(hidden)]
#[deprecated = "renamed to `NodeLife`"]
pub type Member = NodeLife;

/// The former name of [`JobState`].
#[doc(hidden)]
#[deprecated = "renamed to `JobState`"]
pub type State = JobState;

/// The former name of [`StableStates`].
#[doc(hidden)]
#[deprecated = "renamed to `StableStates`"]
pub type Stable = StableStates;

/// The former name of [`Accusation`].
#[doc(hidden)]
#[deprecated = "renamed to `Accusation`"]
pub type Blame = Accusation;

/// The former name of [`RankData`].
#[doc(hidden)]
#[deprecated = "renamed to `RankData`"]
pub type Work = RankData;

/// The former name of [`JobResult`].
#[doc(hidden)]
#[deprecated = "renamed to `JobResult`"]
pub type Digest = JobResult;

/// The former name of [`Heartbeat`].
#[doc(hidden)]
#[deprecated = "renamed to `Heartbeat`"]
pub type Beat = Heartbeat;

/// The former name of [`initial_record`].
#[doc(hidden)]
#[deprecated = "renamed to `initial_record`"]
#[must_use]
pub fn format<R: Rules>() -> (DiskPlace, <Recovery<R> as Machine>::Record) {
    initial_record::<R>()
}

pub(crate) mod rules {
    use crate::recovery::rules::{Inventory, select_state};
    use crate::recovery::{JobState, StableStates};
    use crate::{NodeId, NodeSet};
    use litemap::LiteMap;

    /// The former name of `CorrectRules`.
    pub use crate::recovery::rules::CorrectRules as Sound;

    /// The former name of [`select_state`].
    ///
    /// # Errors
    /// See [`select_state`].
    #[doc(hidden)]
    #[deprecated = "renamed to `select_state`"]
    pub fn select(
        width: usize,
        inventories: &LiteMap<NodeId, Inventory>,
        misread: NodeSet,
        stable: &StableStates,
    ) -> Result<JobState, NodeSet> {
        select_state(width, inventories, misread, stable)
    }
}

impl Roster {
    /// The former name of [`Self::rank_of`].
    #[doc(hidden)]
    #[deprecated = "renamed to `rank_of`"]
    #[must_use]
    pub fn rank(&self, node: NodeId) -> Option<Rank> {
        self.rank_of(node)
    }

    /// The former name of [`Self::node_of`].
    #[doc(hidden)]
    #[deprecated = "renamed to `node_of`"]
    #[must_use]
    pub fn node(&self, rank: Rank) -> Option<NodeId> {
        self.node_of(rank)
    }
}

impl StableStates {
    /// The former name of [`Self::saved_states`].
    #[doc(hidden)]
    #[deprecated = "renamed to `saved_states`"]
    pub fn saves(&self) -> impl Iterator<Item = (JobState, impl Fn(Rank) -> NodeSet + '_)> {
        self.saved_states()
    }
}

impl Epochs {
    /// The former name of [`Self::latest_life`].
    #[doc(hidden)]
    #[deprecated = "renamed to `latest_life`"]
    #[must_use]
    pub fn member(&self, node: NodeId) -> Option<NodeLife> {
        self.latest_life(node)
    }

    /// The former name of [`Self::required_nodes`].
    #[doc(hidden)]
    #[deprecated = "renamed to `required_nodes`"]
    #[must_use]
    pub fn linked(&self, overlap: RequiredOverlap) -> NodeSet {
        self.required_nodes(overlap)
    }
}

impl RankData {
    /// The former name of [`Self::initial`].
    #[doc(hidden)]
    #[deprecated = "renamed to `initial`"]
    #[must_use]
    pub fn first(rank: Rank) -> Self {
        Self::initial(rank)
    }

    /// The former name of [`Self::after_step`].
    #[doc(hidden)]
    #[deprecated = "renamed to `after_step`"]
    #[must_use]
    pub const fn after(self, total: Total) -> Self {
        self.after_step(total)
    }
}
