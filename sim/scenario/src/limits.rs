//! The limits in `expect.at_least` and `expect.at_most`, each with its unit.

use crate::{Duration, Expectation, Ratio, path_step};
use interregnum_core::Span;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::borrow::Cow;
use std::fmt;

const EXPECTED: &str = "a whole number, a time such as \"5s\", or a share such as \"90%\"";

/// The side from which a limit applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    /// The value must not be lower.
    AtLeast,
    /// The value must not be higher.
    AtMost,
}

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::AtLeast => "at least",
            Self::AtMost => "at most",
        })
    }
}

/// A value with its unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Amount {
    /// A number of things.
    Count(u64),
    /// A length of time.
    Time(Span),
    /// A share of a whole.
    Share(Ratio),
}

impl Amount {
    /// Returns the count, the nanoseconds, or the parts per million.
    #[must_use]
    pub fn number(self) -> u64 {
        match self {
            Self::Count(count) => count,
            Self::Time(time) => time.as_nanos(),
            Self::Share(share) => share.as_ppm().into(),
        }
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Count(count) => count.fmt(f),
            Self::Time(time) => time.fmt(f),
            Self::Share(share) => share.fmt(f),
        }
    }
}

/// One entry of `expect.at_least` or `expect.at_most`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit<'e> {
    /// The field that has the entry.
    pub bound: Bound,
    /// The name of a measure, a count, a probe or a property.
    pub name: &'e str,
    /// The last value that is allowed.
    pub amount: Amount,
}

impl Limit<'_> {
    /// Returns the JSON path of the entry.
    #[must_use]
    pub fn path(&self) -> String {
        let field = match self.bound {
            Bound::AtLeast => "at_least",
            Bound::AtMost => "at_most",
        };
        format!("expect.{field}{}", path_step(self.name))
    }

    /// Returns true if this value, in the unit of [`Amount::number`], is beyond the limit.
    #[must_use]
    pub fn is_broken_by(&self, value: u64) -> bool {
        match self.bound {
            Bound::AtLeast => value < self.amount.number(),
            Bound::AtMost => value > self.amount.number(),
        }
    }
}

impl Expectation {
    /// Returns the entries of `at_least`, and then those of `at_most`.
    #[must_use]
    pub fn limits(&self) -> Vec<Limit<'_>> {
        let mut limits = Vec::new();
        for (bound, entries) in [(Bound::AtLeast, &self.at_least), (Bound::AtMost, &self.at_most)] {
            for (name, &amount) in entries {
                limits.push(Limit { bound, name, amount });
            }
        }
        limits
    }

    /// Removes the limits for which `is_kept` returns false.
    pub fn retain_limits(&mut self, is_kept: impl Fn(Limit<'_>) -> bool) {
        let fields = [(Bound::AtLeast, &mut self.at_least), (Bound::AtMost, &mut self.at_most)];
        for (bound, entries) in fields {
            entries.retain(|name, amount| is_kept(Limit { bound, name, amount: *amount }));
        }
    }
}

impl Serialize for Amount {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Count(count) => serializer.serialize_u64(*count),
            Self::Time(_) | Self::Share(_) => serializer.collect_str(self),
        }
    }
}

impl<'de> Deserialize<'de> for Amount {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct AmountVisitor;
        impl de::Visitor<'_> for AmountVisitor {
            type Value = Amount;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(EXPECTED)
            }

            fn visit_u64<E: de::Error>(self, count: u64) -> Result<Amount, E> {
                Ok(Amount::Count(count))
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Amount, E> {
                if let Ok(Duration(time)) = text.parse() {
                    return Ok(Amount::Time(time));
                }
                let share = text.parse().map(Amount::Share);
                share.map_err(|_| E::invalid_value(de::Unexpected::Str(text), &EXPECTED))
            }
        }
        deserializer.deserialize_any(AmountVisitor)
    }
}

impl JsonSchema for Amount {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Amount".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["integer", "string"], "minimum": 0, "description": EXPECTED })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn limits_keep_their_units_when_they_are_written_back() {
        let file = json!({
            "observed": "held",
            "at_least": { "goodput": "99.5%" },
            "at_most": { "crashed": 2, "longest_outage": "1500ms" },
        });
        let expect = Expectation::deserialize(&file).unwrap();
        let amounts = Vec::from_iter(expect.limits().iter().map(|it| it.amount.number()));
        assert_eq!(amounts, [995_000, 2, 1_500_000_000]);
        assert_eq!(expect.at_most["crashed"], Amount::Count(2));
        let written = Expectation::deserialize(json!(expect)).unwrap();
        assert_eq!(written.limits(), expect.limits());
    }

    #[test]
    fn other_values_are_refused() {
        for entry in [json!({ "a": "5" }), json!({ "a": "101%" })] {
            assert!(Expectation::deserialize(json!({ "at_most": entry })).is_err(), "{entry}");
        }
    }
}
