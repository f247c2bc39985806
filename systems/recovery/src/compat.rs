//! The former names of public items, so that existing programs still compile.

use crate::RecoverySettings;
use interregnum_core::{Span, renamed};
use interregnum_sim::scenario::Scenario;

impl RecoverySettings {
    renamed! {
        fn keepers(&self, scenario: &Scenario) -> u8 = keeper_count;
        fn width(&self, scenario: &Scenario) -> u8 = rank_count;
        fn log_alone(&self, scenario: &Scenario) -> Scenario = log_scenario;
        fn bound(&self, scenario: &Scenario) -> Span = result_bound;
    }
}
