//! Sizes and rates as scenario files write them: `"200MB"`, `"100Mbit"`, `"50/s"`. All arithmetic is exact, without floats.

use crate::quantity::{impl_text_format, parse_decimal, split_unit, unit_named};
use crate::{Mistake, Scenario};
use interregnum_core::Span;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::Value;
use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

const EXPECTED_BYTES: &str =
    "a size from \"1B\" to \"1000TB\", such as \"200MB\" (B, kB, MB, GB, TB, KiB, MiB, GiB)";
const EXPECTED_BANDWIDTH: &str = "a bandwidth above zero, such as \"100Mbit\" or \"12MB/s\" (bit, kbit, Mbit, Gbit, or a size for each second)";
const EXPECTED_RATE: &str =
    "a number of requests for each second, above 0 and at most 1000000, or a text such as \"30/m\"";

/// Larger numbers could overflow when they are added up.
const MAX_NUMBER: u64 = 1_000_000_000_000_000;

/// The units of each list are in the order in which they are tried for printing.
const BYTE_UNITS: &[(&str, u64)] = &[
    ("TB", 1_000_000_000_000),
    ("GB", 1_000_000_000),
    ("GiB", 1 << 30),
    ("MB", 1_000_000),
    ("MiB", 1 << 20),
    ("kB", 1_000),
    ("KB", 1_000),
    ("KiB", 1 << 10),
    ("B", 1),
];
const BIT_UNITS: &[(&str, u64)] =
    &[("Gbit", 1_000_000_000), ("Mbit", 1_000_000), ("kbit", 1_000), ("Kbit", 1_000), ("bit", 1)];

/// A number of bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bytes(pub u64);

/// A number of bits for each second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bandwidth(pub u64);

fn parse_with_unit(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let (number, name) = split_unit(text);
    let (_, unit) = units.iter().find(|(known, _)| *known == name)?;
    // A fraction of a binary unit needs decimal places, too.
    let millionths = parse_decimal(number, 1_000_000).ok()?;
    let value = u64::try_from(u128::from(millionths) * u128::from(*unit) / 1_000_000).ok()?;
    (1..=MAX_NUMBER).contains(&value).then_some(value)
}

fn write_with_unit(f: &mut fmt::Formatter<'_>, value: u64, units: &[(&str, u64)]) -> fmt::Result {
    let fitting = units.iter().find(|(_, unit)| value >= *unit && value.is_multiple_of(*unit));
    let (name, unit) = fitting.unwrap_or(&units[units.len() - 1]);
    write!(f, "{}{name}", value / unit)
}

impl FromStr for Bytes {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse_with_unit(text, BYTE_UNITS).map(Self).ok_or(EXPECTED_BYTES)
    }
}

impl FromStr for Bandwidth {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().replace("bps", "bit");
        let bits = match text.strip_suffix("/s") {
            Some(amount) => parse_with_unit(amount, BIT_UNITS)
                .or_else(|| Some(8 * parse_with_unit(amount, BYTE_UNITS)?)),
            // `100MB` and `100Mb` are confused too often to take either.
            None => parse_with_unit(&text, BIT_UNITS),
        };
        bits.filter(|bits| *bits <= MAX_NUMBER).map(Self).ok_or(EXPECTED_BANDWIDTH)
    }
}

impl fmt::Display for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_with_unit(f, self.0, BYTE_UNITS)
    }
}

impl fmt::Display for Bandwidth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_with_unit(f, self.0, BIT_UNITS)
    }
}

impl_text_format!(Bytes, EXPECTED_BYTES, r"^\s*[0-9]+(\.[0-9]+)?\s*([kKMGT]|[KMG]i)?B$", "string");
impl_text_format!(
    Bandwidth,
    EXPECTED_BANDWIDTH,
    r"^\s*[0-9]+(\.[0-9]+)?\s*([kKMG]?(bit|bps|bit/s)|([kKMGT]|[KMG]i)?B/s)$",
    "string"
);

/// The rate at which requests arrive: the field `workload.rate`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// The mean time from one request to the next.
    pub mean_gap: Span,
}

impl Rate {
    /// The name of the field in `workload`.
    pub const FIELD: &str = "rate";

    /// Reads the field of a scenario, if it has one.
    ///
    /// # Errors
    /// Returns the mistake if the value is no rate.
    pub fn decode(scenario: &Scenario) -> Result<Option<Self>, Mistake> {
        let Some(value) = scenario.workload.get(Self::FIELD) else { return Ok(None) };
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        text.parse().map(Some).map_err(|expected| {
            let found = text.escape_debug().take(40).collect::<String>();
            Mistake::new("workload.rate", format!("found `{found}`, expected {expected}"))
        })
    }

    /// Returns the schema of the field.
    #[must_use]
    pub fn schema() -> Value {
        let schema = json_schema!({
            "type": ["integer", "string"],
            "minimum": 1,
            "maximum": 1_000_000,
            "description": "The mean number of requests that arrive in a second, at random times, or a text such as \"0.5/s\" or \"30/m\". Each one \
                waits for a free client. Without this field, each client makes its next request after a pause.",
        });
        schema.to_value()
    }
}

impl FromStr for Rate {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const PARTS: u64 = 1_000_000;
        let (number, period) = text.split_once('/').unwrap_or((text, "s"));
        let period = unit_named(period.trim()).ok_or(EXPECTED_RATE)?;
        let count = parse_decimal(number.trim(), PARTS).ok().filter(|count| *count > 0);
        let mean_gap = period.mul_div_floor(PARTS, count.ok_or(EXPECTED_RATE)?);
        if mean_gap < Span::micros(1) { Err(EXPECTED_RATE) } else { Ok(Self { mean_gap }) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_rates_are_read_as_they_were_meant_or_refused() {
        for (text, bytes) in [("200MB", 200_000_000), (" 1.5 KiB", 1_536), ("1B", 1)] {
            assert_eq!(text.parse(), Ok(Bytes(bytes)));
        }
        for text in ["100Mbit", "100Mbit/s", "100 Mbps", "12.5MB/s", "0.1Gbit"] {
            assert_eq!(text.parse(), Ok(Bandwidth(100_000_000)), "{text}");
        }
        for (text, micros) in [("200", 5_000), ("0.5/s", 2_000_000), ("30 / m", 2_000_000)] {
            assert_eq!(text.parse(), Ok(Rate { mean_gap: Span::micros(micros) }));
        }
        for text in ["", "0", "0B", "0bit", "-1", "100Mb", "1e99", "5/week", "99999999999TB"] {
            assert!(text.parse::<Bytes>().is_err(), "{text}");
            assert!(text.parse::<Bandwidth>().is_err(), "{text}");
            assert!(text.parse::<Rate>().is_err(), "{text}");
        }
        assert!("100MB".parse::<Bandwidth>().is_err());
        assert!("1000001".parse::<Rate>().is_err());
    }

    #[test]
    fn each_printed_value_is_read_back() {
        let mut random = 1_u64;
        for round in 0..2_000 {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let value = (1 + (random >> 50)) * [1, 1_000, 1 << 10, 1 << 30, 1_000_000][round % 5];
            assert_eq!(Bytes(value).to_string().parse(), Ok(Bytes(value)));
            assert_eq!(Bandwidth(value).to_string().parse(), Ok(Bandwidth(value)));
        }
    }
}
