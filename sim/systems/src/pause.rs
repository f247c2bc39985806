//! The range of a random waiting time, as the settings of several systems give it.

use interregnum_core::Window;
use interregnum_sim::scenario::{Duration, allow_duration, read_range};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A range of durations. One duration stands for both ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = allow_duration)]
pub struct Pause {
    /// The shortest duration.
    pub min: Duration,
    /// The longest duration.
    pub max: Duration,
}

impl Pause {
    pub(crate) const fn window(self) -> Window {
        Window { min: self.min.0, max: self.max.0 }
    }
}

impl<'de> Deserialize<'de> for Pause {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        read_range(deserializer).map(|[min, max]| Self { min, max })
    }
}
