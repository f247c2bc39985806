//! The names that public items had in earlier versions. Programs may still use them.

use crate::DiskPaxosSettings;
use interregnum_core::Span;
use interregnum_sim::scenario::Scenario;

impl DiskPaxosSettings {
    /// The former name of [`Self::decision_bound`].
    #[doc(hidden)]
    #[deprecated = "renamed to `decision_bound`"]
    #[must_use]
    pub fn bound(&self, scenario: &Scenario) -> Span {
        self.decision_bound(scenario)
    }
}

/// The former names of items in [`disks`](crate::disks).
pub(crate) mod disks {
    use crate::disks::{RECORD_KINDS, intact_disks};
    use interregnum_core::{Machine, NodeSet};
    use interregnum_sim::check::View;

    /// The former name of [`RECORD_KINDS`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RECORD_KINDS`"]
    pub const RECORDS: &[&str] = RECORD_KINDS;

    /// The former name of [`intact_disks`].
    #[doc(hidden)]
    #[deprecated = "renamed to `intact_disks`"]
    #[must_use]
    pub fn left<M: Machine>(processors: u8, disks: u8, view: View<'_, M>) -> NodeSet {
        intact_disks(processors, disks, view)
    }
}

/// The former names of items in [`stack`](crate::stack).
pub(crate) mod stack {
    use crate::DiskPaxosSettings;
    use crate::stack::{healable_disks, healable_nodes};
    use interregnum_core::Machine;
    use interregnum_sim::check::{SufficientSets, View};
    use interregnum_sim::scenario::Scenario;

    /// The former name of [`healable_nodes`].
    #[doc(hidden)]
    #[deprecated = "renamed to `healable_nodes`"]
    #[must_use]
    pub fn core<M: Machine>(
        settings: &DiskPaxosSettings,
        scenario: &Scenario,
        view: View<'_, M>,
    ) -> SufficientSets {
        healable_nodes(settings, scenario, view)
    }

    /// The former name of [`healable_disks`].
    #[doc(hidden)]
    #[deprecated = "renamed to `healable_disks`"]
    #[must_use]
    pub fn core_disks<M: Machine>(
        settings: &DiskPaxosSettings,
        scenario: &Scenario,
        view: View<'_, M>,
    ) -> SufficientSets {
        healable_disks(settings, scenario, view)
    }
}
