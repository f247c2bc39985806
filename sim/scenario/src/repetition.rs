//! Faults that repeat.

use crate::Duration;
use crate::quantity::{DurationOr, allow_duration};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;

/// The way in which a listed fault repeats until the calm phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repetition {
    /// The time from each beginning to the next.
    Fixed(Duration),
    /// The mean of the exponentially distributed time from each end to the next beginning.
    Mean(Duration),
}

/// The time from each beginning to the next, or an object with the mean time between failures.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = allow_duration)]
struct Every {
    /// The mean of the random time from each end of the fault to its next beginning.
    mean: Duration,
}

impl Serialize for Repetition {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match *self {
            Self::Fixed(interval) => interval.serialize(serializer),
            Self::Mean(mean) => Every { mean }.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Repetition {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let expected = "an interval such as \"10s\" or {\"mean\": \"1h\"}";
        Ok(match DurationOr::read(deserializer, expected)? {
            DurationOr::Duration(interval) => Self::Fixed(interval),
            DurationOr::Fields(Every { mean }) => Self::Mean(mean),
        })
    }
}

impl JsonSchema for Repetition {
    fn schema_name() -> Cow<'static, str> {
        Every::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Every::json_schema(generator)
    }
}
