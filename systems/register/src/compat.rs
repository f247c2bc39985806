//! The names that public items had in earlier versions. Programs may still use them.

use crate::RegisterSettings;
use interregnum_core::register::{Config, Rules};
use interregnum_core::{NodeId, Span};
use interregnum_sim::scenario::{Mistake, Scenario};

impl RegisterSettings {
    /// The former name of [`Self::call_bound`].
    #[doc(hidden)]
    #[deprecated = "renamed to `call_bound`"]
    #[must_use]
    pub fn served_within(&self, scenario: &Scenario) -> Span {
        self.call_bound(scenario)
    }

    /// The former name of [`Self::config_with_bricks`].
    ///
    /// # Errors
    /// Returns the first mistake in the settings, with its JSON path.
    #[doc(hidden)]
    #[deprecated = "renamed to `config_with_bricks`"]
    pub fn config_with<R: Rules>(
        &self,
        bricks: u8,
        rules: R,
        me: NodeId,
        scenario: &Scenario,
    ) -> Result<Config<R>, Vec<Mistake>> {
        self.config_with_bricks(bricks, rules, me, scenario)
    }
}

/// The former names of items in [`disks`](crate::disks).
pub(crate) mod disks {
    use crate::disks::{RECORD_KINDS, end_of_claims, healable_nodes};
    use interregnum_core::Machine;
    use interregnum_sim::check::View;
    use interregnum_sim::cluster::seen::Event;
    use interregnum_sim::system::{EndOfClaims, SufficientSets};

    /// The former name of [`RECORD_KINDS`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RECORD_KINDS`"]
    pub const RECORDS: &[&str] = RECORD_KINDS;

    /// The former name of [`healable_nodes`].
    #[doc(hidden)]
    #[deprecated = "renamed to `healable_nodes`"]
    #[must_use]
    pub fn core<M: Machine>(members: u8, view: View<'_, M>) -> SufficientSets {
        healable_nodes(members, view)
    }

    /// The former name of [`end_of_claims`].
    #[doc(hidden)]
    #[deprecated = "renamed to `end_of_claims`"]
    #[must_use]
    pub const fn betrayal<M: Machine>(event: &Event<'_, M>) -> Option<EndOfClaims> {
        end_of_claims(event)
    }
}
