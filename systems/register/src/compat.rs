//! The former names of public items, so that existing programs still compile.
//!
//! Each module here has the former names of the public module with the same name, which exports them again.

use crate::RegisterSettings;
use interregnum_core::register::{Config, Rules};
use interregnum_core::{NodeId, Span, renamed};
use interregnum_sim::scenario::{Mistake, Scenario};

impl RegisterSettings {
    renamed! {
        fn served_within(&self, scenario: &Scenario) -> Span = call_bound;
        fn config_with<R: Rules>(&self, bricks: u8, rules: R, me: NodeId, scenario: &Scenario)
            -> Result<Config<R>, Vec<Mistake>> = config_with_bricks;
    }
}

pub(crate) mod disks {
    use crate::disks::{RECORD_KINDS, end_of_claims, healable_nodes};
    use interregnum_core::{Machine, renamed};
    use interregnum_sim::check::View;
    use interregnum_sim::cluster::seen::Event;
    use interregnum_sim::system::{EndOfClaims, SufficientSets};

    renamed! {
        const RECORDS: &[&str] = RECORD_KINDS;
        fn core<M: Machine>(members: u8, view: View<'_, M>) -> SufficientSets = healable_nodes;
        const fn betrayal<M: Machine>(event: &Event<'_, M>) -> Option<EndOfClaims> = end_of_claims;
    }
}
