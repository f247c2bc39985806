//! The former names of public items, so that existing programs still compile.
//!
//! Each module here has the former names of the public module with the same name, which exports them again.

use crate::DiskPaxosSettings;
use interregnum_core::{Span, renamed};
use interregnum_sim::scenario::Scenario;

impl DiskPaxosSettings {
    renamed! { fn bound(&self, scenario: &Scenario) -> Span = decision_bound; }
}

pub(crate) mod disks {
    use crate::disks::{RECORD_KINDS, intact_disks};
    use interregnum_core::{Machine, NodeSet, renamed};
    use interregnum_sim::check::View;

    renamed! {
        const RECORDS: &[&str] = RECORD_KINDS;
        fn left<M: Machine>(processors: u8, disks: u8, view: View<'_, M>) -> NodeSet = intact_disks;
    }
}

pub(crate) mod stack {
    use crate::DiskPaxosSettings;
    use crate::stack::{healable_disks, healable_nodes};
    use interregnum_core::{Machine, renamed};
    use interregnum_sim::check::{SufficientSets, View};
    use interregnum_sim::scenario::Scenario;

    renamed! {
        fn core<M: Machine>(settings: &DiskPaxosSettings, scenario: &Scenario, view: View<'_, M>)
            -> SufficientSets = healable_nodes;
        fn core_disks<M: Machine>(
            settings: &DiskPaxosSettings,
            scenario: &Scenario,
            view: View<'_, M>,
        ) -> SufficientSets = healable_disks;
    }
}
