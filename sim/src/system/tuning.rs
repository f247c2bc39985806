//! Measured and theoretical figures that help to judge a system, or to choose a setting.

use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The combined counts of all runs with the same settings.
#[derive(Clone, Copy, Debug)]
pub struct RunTotals<'a> {
    /// The number of runs.
    pub runs: u64,
    /// The total virtual time of these runs.
    pub lasted: Span,
    /// The sums, by name.
    pub counts: &'a BTreeMap<String, u64>,
}

impl RunTotals<'_> {
    /// Returns one of the sums, or 0 if it was never counted.
    #[must_use]
    pub fn get(&self, name: &str) -> u64 {
        self.counts.get(name).copied().unwrap_or(0)
    }
}

/// The figures that help users to choose settings.
#[derive(Clone, Debug, Default)]
pub struct Tuning {
    /// The figures, as measured in runs with the present settings.
    pub figures: Vec<TimingFigure>,
    /// The JSON path of a setting, and the values that published formulas recommend for it.
    pub optimum: Option<(&'static str, Recommendation)>,
}

/// A duration that depends on the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimingFigure {
    /// The name, used as a column heading.
    pub name: &'static str,
    /// The average of the runs. `None` if it never occurred.
    pub measured: Option<Span>,
    /// The value that a formula predicts, if there is a formula.
    pub formula: Option<Span>,
}

/// The values that formulas recommend for a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recommendation {
    /// The source of each formula, with the value that it recommends.
    pub values: Vec<(&'static str, u64)>,
    /// The inputs and assumptions of the formulas, in whole sentences.
    pub assumed: String,
}

/// A value of one run. For many seeds, reports show its distribution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Measure {
    /// The title, such as `Lost steps`.
    pub title: &'static str,
    /// The meaning of the value.
    pub unit: MeasureUnit,
    /// The value.
    pub value: u64,
}

/// The units of measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MeasureUnit {
    /// Nanoseconds. A longer time is worse.
    Ns,
    /// A number of things. A higher number is worse.
    Count,
    /// A share in parts per million. A smaller share is worse.
    Ppm,
    /// A number of things in a second. A lower number is worse.
    PerSecond,
}

impl MeasureUnit {
    /// Returns true if a lower value is worse.
    #[must_use]
    pub const fn is_lower_worse(self) -> bool {
        matches!(self, Self::Ppm | Self::PerSecond)
    }
}

impl Measure {
    /// Creates a measure.
    #[must_use]
    pub const fn new(title: &'static str, unit: MeasureUnit, value: u64) -> Self {
        Self { title, unit, value }
    }
}
