//! The former names of methods. Programs may still use them.

use crate::RecoverySettings;
use interregnum_core::Span;
use interregnum_sim::scenario::Scenario;

impl RecoverySettings {
    /// The former name of [`Self::keeper_count`].
    #[doc(hidden)]
    #[deprecated = "renamed to `keeper_count`"]
    #[must_use]
    pub fn keepers(&self, scenario: &Scenario) -> u8 {
        self.keeper_count(scenario)
    }

    /// The former name of [`Self::rank_count`].
    #[doc(hidden)]
    #[deprecated = "renamed to `rank_count`"]
    #[must_use]
    pub fn width(&self, scenario: &Scenario) -> u8 {
        self.rank_count(scenario)
    }

    /// The former name of [`Self::log_scenario`].
    #[doc(hidden)]
    #[deprecated = "renamed to `log_scenario`"]
    #[must_use]
    pub fn log_alone(&self, scenario: &Scenario) -> Scenario {
        self.log_scenario(scenario)
    }

    /// The former name of [`Self::result_bound`].
    #[doc(hidden)]
    #[deprecated = "renamed to `result_bound`"]
    #[must_use]
    pub fn bound(&self, scenario: &Scenario) -> Span {
        self.result_bound(scenario)
    }
}
