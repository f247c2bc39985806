//! Durations, shares, seeds and delays as scenario files write them: `"250ms"`, `"0.5%"`, `"42"`. All arithmetic is
//! exact, without floats.

use interregnum_core::{Span, StableHash};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;

/// A duration of at most 100 years: a decimal number with one of the units ns, us or µs, ms, s, m or min, h, d. Several parts
/// add up if each has a smaller unit than the one before, as in `1m30s`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Duration(pub Span);

/// A share from 0% to 100%, exact to one part per million: `"1%"`, `"0.5%"`, `"250ppm"`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Ratio(u32);

impl Ratio {
    /// 100%.
    pub const ONE: Self = Self(1_000_000);

    /// Returns a share of `ppm` parts per million, at most 100%.
    #[must_use]
    pub const fn ppm(ppm: u32) -> Self {
        if ppm > 1_000_000 { Self::ONE } else { Self(ppm) }
    }

    /// Returns the share in parts per million, from 0 to 1,000,000.
    #[must_use]
    pub const fn as_ppm(self) -> u32 {
        self.0
    }
}

/// A seed: a decimal number, or `0x` and up to 16 hex digits. It is written as text because some JSON readers do not
/// keep all 64 bits of a number. A JSON number is accepted, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Seed(pub u64);

/// A random delay with an exponential distribution: at least `min`, on average `mean`, at most `max`.
/// One duration stands for a constant delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = allow_duration)]
pub struct Delay {
    /// The shortest delay.
    pub min: Duration,
    /// The mean delay before `max` is applied; at least `min`.
    pub mean: Duration,
    /// The longest delay. By default, ten times the mean.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<Duration>,
}

impl Delay {
    /// Returns the longest delay.
    #[must_use]
    pub fn longest(&self) -> Span {
        self.max.map_or(self.mean.0.times(10), |max| max.0)
    }
}

impl<'de> Deserialize<'de> for Delay {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Fields {
            min: Duration,
            mean: Duration,
            max: Option<Duration>,
        }
        let expected = "a delay such as \"5ms\" or {\"min\": \"1ms\", \"mean\": \"4ms\"}";
        Ok(match DurationOr::read(deserializer, expected)? {
            DurationOr::Duration(time) => Self { min: time, mean: time, max: Some(time) },
            DurationOr::Fields(Fields { min, mean, max }) => Self { min, mean, max },
        })
    }
}

/// A value that a file gives as one duration, or as an object. Unlike an untagged enum, it keeps the position of a mistake.
pub(crate) enum DurationOr<T> {
    Duration(Duration),
    Fields(T),
}

impl<'de, T: Deserialize<'de>> DurationOr<T> {
    pub(crate) fn read<D: Deserializer<'de>>(
        deserializer: D,
        expected: &'static str,
    ) -> Result<Self, D::Error> {
        struct BothForms<T>(&'static str, PhantomData<T>);
        impl<'de, T: Deserialize<'de>> de::Visitor<'de> for BothForms<T> {
            type Value = DurationOr<T>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.0)
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Self::Value, E> {
                Duration::deserialize(StrDeserializer::new(text)).map(DurationOr::Duration)
            }

            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
                T::deserialize(MapAccessDeserializer::new(map)).map(DurationOr::Fields)
            }
        }
        deserializer.deserialize_any(BothForms(expected, PhantomData))
    }
}

/// Reads the ends of a range from an object with `min` and `max`, or from one duration.
///
/// # Errors
/// Fails for any other value.
#[doc(hidden)]
pub fn read_range<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[Duration; 2], D::Error> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Range {
        min: Duration,
        max: Duration,
    }
    Ok(match DurationOr::read(deserializer, "a duration, or an object with `min` and `max`")? {
        DurationOr::Duration(time) => [time, time],
        DurationOr::Fields(Range { min, max }) => [min, max],
    })
}

/// Lets the schema of an object also accept one duration. Each keyword applies to only one of the two types.
#[doc(hidden)]
pub fn allow_duration(schema: &mut Schema) {
    schema.insert("type".to_owned(), serde_json::json!(["object", "string"]));
    schema.insert("pattern".to_owned(), DURATION_PATTERN.into());
}

const DURATION_PATTERN: &str =
    "^(\\s*[0-9]+(\\.[0-9]+)?\\s*(ns|us|\u{b5}s|\u{3bc}s|ms|s|m|min|h|d))+$";
const EXPECTED_SEED: &str = "a seed such as 42 or \"0x2a\"";
const EXPECTED_DURATION: &str =
    "a duration such as \"250ms\" or \"1.5s\" (ns, us or µs, ms, s, m or min, h, d)";
const EXPECTED_RATIO: &str = "a share such as \"1%\", \"0.5%\" or \"250ppm\", at most \"100%\"";
const MAX_DURATION: Span = Span::secs(100 * 366 * 24 * 3600);

/// The reason why a number is refused.
pub(crate) enum NumberError {
    /// The text is not a decimal number, or not a multiple of the smallest unit.
    Malformed,
    /// The number is too large.
    TooLarge,
}

/// Converts `digits[.digits]` to a multiple of `unit`. Fails if the result is not exact. For example, `1.5` with a unit
/// of 1000 gives 1500.
pub(crate) fn parse_decimal(number: &str, unit: u64) -> Result<u64, NumberError> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let is_digits = |text: &str| text.bytes().all(|b| b.is_ascii_digit());
    if whole.is_empty() || !is_digits(whole) || !is_digits(fraction) || number.ends_with('.') {
        return Err(NumberError::Malformed);
    }
    // The text has only digits here, so the only possible error is a number that is too large.
    let whole = whole.parse::<u64>().map_err(|_| NumberError::TooLarge)?;
    let mut value = whole.checked_mul(unit).ok_or(NumberError::TooLarge)?;
    // The value of one at the current decimal place.
    let mut place_value = unit;
    for digit in fraction.bytes() {
        // Refuse a digit below the smallest unit instead of rounding.
        if (place_value < 10 || !place_value.is_multiple_of(10)) && digit != b'0' {
            return Err(NumberError::Malformed);
        }
        place_value /= 10;
        let digit_amount = place_value.saturating_mul(u64::from(digit - b'0'));
        value = value.checked_add(digit_amount).ok_or(NumberError::TooLarge)?;
    }
    Ok(value)
}

pub(crate) fn split_unit(text: &str) -> (&str, &str) {
    let text = text.trim();
    let unit_start = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    (&text[..unit_start], text[unit_start..].trim_start())
}

impl FromStr for Duration {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const TOO_LONG: &str = "a duration of at most 100 years";
        let mut total = Span::ZERO;
        let mut previous_unit = Span::MAX;
        let mut rest = text;
        loop {
            let (number, after_number) = split_unit(rest);
            let next_part = after_number.find(|c: char| c.is_ascii_digit());
            let (name, after_unit) = after_number.split_at(next_part.unwrap_or(after_number.len()));
            let unit = unit_named(name.trim_end()).filter(|unit| *unit < previous_unit);
            let unit = unit.ok_or(EXPECTED_DURATION)?;
            match parse_decimal(number, unit.as_nanos()) {
                Ok(nanos) => total = total + Span::nanos(nanos),
                Err(NumberError::Malformed) => return Err(EXPECTED_DURATION),
                Err(NumberError::TooLarge) => return Err(TOO_LONG),
            }
            if after_unit.is_empty() {
                return if total <= MAX_DURATION { Ok(Self(total)) } else { Err(TOO_LONG) };
            }
            previous_unit = unit;
            rest = after_unit;
        }
    }
}

pub(crate) fn unit_named(name: &str) -> Option<Span> {
    Some(match name {
        "ns" => Span::nanos(1),
        // The micro sign and the Greek letter look the same.
        "us" | "\u{b5}s" | "\u{3bc}s" => Span::micros(1),
        "ms" => Span::millis(1),
        "s" => Span::secs(1),
        "m" | "min" => Span::secs(60),
        "h" => Span::secs(3600),
        "d" => Span::secs(86_400),
        _ => return None,
    })
}

impl FromStr for Ratio {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (number, unit) = split_unit(text);
        let unit = match unit {
            "%" => 10_000,
            "ppm" => 1,
            _ => return Err(EXPECTED_RATIO),
        };
        let ppm = parse_decimal(number, unit).map_err(|_| EXPECTED_RATIO)?;
        u32::try_from(ppm).ok().filter(|ppm| *ppm <= Self::ONE.0).map(Self).ok_or(EXPECTED_RATIO)
    }
}

impl FromStr for Seed {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (digits, radix) = text.strip_prefix("0x").map_or((text, 10), |hex| (hex, 16));
        // `from_str_radix` would accept a sign.
        let has_only_digits = digits.bytes().all(|b| b.is_ascii_hexdigit());
        let number = if has_only_digits { u64::from_str_radix(digits, radix).ok() } else { None };
        number.map(Self).ok_or(EXPECTED_SEED)
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let whole = self.0 / 10_000;
        let rest = self.0 % 10_000;
        if rest == 0 {
            write!(f, "{whole}%")
        } else {
            write!(f, "{whole}.{}%", format!("{rest:04}").trim_end_matches('0'))
        }
    }
}

macro_rules! impl_text_format {
    ($ty:ident, $expected:expr, $pattern:expr, $types:tt $(, $from_number:expr)?) => {
        impl<'de> Deserialize<'de> for $ty {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                struct QuantityVisitor;
                impl de::Visitor<'_> for QuantityVisitor {
                    type Value = $ty;

                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str($expected)
                    }

                    fn visit_str<E: de::Error>(self, text: &str) -> Result<$ty, E> {
                        text.parse().map_err(|expected: &str| {
                            E::invalid_value(de::Unexpected::Str(text), &expected)
                        })
                    }

                    $(fn visit_u64<E: de::Error>(self, number: u64) -> Result<$ty, E> {
                        Ok($from_number(number))
                    })?
                }
                if deserializer.is_human_readable() {
                    deserializer.deserialize_any(QuantityVisitor)
                } else {
                    deserializer.deserialize_str(QuantityVisitor)
                }
            }
        }

        impl Serialize for $ty {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl JsonSchema for $ty {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> Cow<'static, str> {
                stringify!($ty).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({ "type": $types, "pattern": $pattern, "description": $expected })
            }
        }
    };
}
pub(crate) use impl_text_format;

impl_text_format!(Duration, EXPECTED_DURATION, DURATION_PATTERN, "string");
impl_text_format!(Ratio, EXPECTED_RATIO, r"^\s*[0-9]+(\.[0-9]+)?\s*(%|ppm)$", "string");
impl_text_format!(
    Seed,
    EXPECTED_SEED,
    r"^([0-9]+|0x[0-9a-fA-F]{1,16})$",
    ["string", "integer"],
    Seed
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_read_exactly_or_refused() {
        let span = |text: &str| text.parse::<Duration>().map(|d| d.0);
        assert_eq!(span("250ms"), Ok(Span::millis(250)));
        assert_eq!(span("1.5s"), Ok(Span::millis(1500)));
        assert_eq!(span("1.000000001s"), Ok(Span::nanos(1_000_000_001)));
        for wrong in
            ["", "5", "ms", "-1s", "1.s", "1e3s", "0.1ns", "0.05ns", "1.0000000001s", "99999999d"]
        {
            assert!(span(wrong).is_err(), "{wrong}");
        }
        let long = "a duration of at most 100 years";
        assert_eq!(span(&format!("{}d", "9".repeat(40))), Err(long));
        assert_eq!((span("99999999999d"), span("36601d")), (Err(long), Err(long)));
        for micros in ["250us", "250\u{b5}s", "250\u{3bc}s"] {
            assert_eq!(span(micros), Ok(Span::micros(250)), "{micros}");
        }
        for text in ["1.5 min", "1m30s", "1 min 30 s", "1m29s1000ms"] {
            assert_eq!(span(text), Ok(Span::secs(90)), "{text}");
        }
        for wrong in ["1m30", "30s1m", "1s1s", "1m-1s", "1m.5s", "36600d25h"] {
            assert!(span(wrong).is_err(), "{wrong}");
        }
        assert_eq!("0.5%".parse(), Ok(Ratio::ppm(5_000)));
        assert_eq!("100%".parse(), Ok(Ratio::ONE));
        assert!("100.1%".parse::<Ratio>().is_err() && "0.00001%".parse::<Ratio>().is_err());
    }

    #[test]
    fn seeds_are_text_with_64_bits() {
        assert_eq!("42".parse(), Ok(Seed(42)));
        assert_eq!("0xffffffffffffffff".parse(), Ok(Seed(u64::MAX)));
        assert_eq!(Seed(42).to_string().parse(), Ok(Seed(42)));
        for wrong in ["", "0x", "+1", "-1", "1.0", "ff", "18446744073709551616", " 1"] {
            assert!(wrong.parse::<Seed>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn printed_quantities_can_be_read_again() {
        for text in ["1%", "0.5%", "12.345%", "0.0001%"] {
            assert_eq!(text.parse::<Ratio>().unwrap().to_string(), text);
        }
        for text in ["1.5s", "250ms", "7ns"] {
            assert_eq!(text.parse::<Duration>().unwrap().to_string(), text);
        }
    }
}
