//! The error type for decoding. It keeps mistakes as data until their position is known.

use super::located_mistake::{quote, suggest_name};
use serde::de::{self, Expected, Unexpected, Visitor};
use serde::forward_to_deserialize_any;
use std::fmt;

/// The text with which `serde_json::Value` describes its type.
const ANY_VALUE: &str = "any valid JSON value";

/// The position of a mistake.
#[derive(Clone, Copy, Debug)]
pub(super) enum Location {
    /// The value that starts at this offset, or its key.
    Value(usize),
    /// The placeholder for a missing field of the object that starts at this offset.
    Placeholder(usize),
}

/// The kinds of mistakes that are corrected in different ways before the next pass of decoding.
#[derive(Debug)]
pub(super) enum MistakeKind {
    MissingField(&'static str),
    UnknownField { name: String, known: &'static [&'static str] },
    Other { message: String, help: Option<String> },
}

/// A mistake and its position, as soon as that is known.
#[derive(Debug)]
pub(super) struct DecodeError {
    pub(super) location: Option<Location>,
    pub(super) kind: MistakeKind,
}

impl DecodeError {
    const fn new(kind: MistakeKind) -> Self {
        Self { location: None, kind }
    }

    /// Sets the position, unless an inner value has already set it.
    pub(super) fn with_location(mut self, location: Location) -> Self {
        self.location.get_or_insert(location);
        self
    }

    pub(super) fn unexpected(found: Unexpected<'_>, expected: &str) -> Self {
        let message = format!("{}, expected {expected}", describe(found));
        Self::new(MistakeKind::Other { message, help: None })
    }
}

impl std::error::Error for DecodeError {}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.kind)
    }
}

/// Separates the message from the help in the error of a type that checks its own content.
pub(crate) const BEFORE_HELP: &str = "; help: ";

impl de::Error for DecodeError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        // Serde passes on nothing but one text.
        let text = message.to_string();
        let (message, help) = match text.split_once(BEFORE_HELP) {
            Some((message, help)) => (message.to_owned(), Some(help.to_owned())),
            None => (text, None),
        };
        Self::new(MistakeKind::Other { message, help })
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let expected = expected.to_string();
        // Only the system knows the type of a setting, so the message must not claim one.
        if expected == ANY_VALUE && matches!(found, Unexpected::Other(text) if text.contains('.')) {
            let message = format!("{}, but a number cannot have a fraction", describe(found));
            let help = "write a share or a time as text with its unit, such as \"5%\" or \"1.5s\"";
            return Self::new(MistakeKind::Other { message, help: Some(help.to_owned()) });
        }
        Self::unexpected(found, plain_words(&expected))
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::unexpected(found, plain_words(&expected.to_string()))
    }

    fn invalid_length(length: usize, expected: &dyn Expected) -> Self {
        let expected = expected.to_string();
        let expected = match expected.strip_prefix("an array of length ") {
            Some(count) => format!("a list of {count}"),
            None => plain_words(&expected).to_owned(),
        };
        let message = match length {
            0 => format!("found an empty list, expected {expected}"),
            _ => format!("found a list of {length}, expected {expected}"),
        };
        Self::new(MistakeKind::Other { message, help: None })
    }

    fn unknown_variant(name: &str, known: &'static [&'static str]) -> Self {
        let message = format!("unknown value {}", quote(name));
        let help = suggest_name(name, "known here", known.iter().copied());
        Self::new(MistakeKind::Other { message, help })
    }

    fn unknown_field(name: &str, known: &'static [&'static str]) -> Self {
        Self::new(MistakeKind::UnknownField { name: name.to_owned(), known })
    }

    fn missing_field(name: &'static str) -> Self {
        Self::new(MistakeKind::MissingField(name))
    }
}

fn describe(found: Unexpected<'_>) -> String {
    match found {
        Unexpected::Bool(bool) => format!("found `{bool}`"),
        Unexpected::Unsigned(number) => format!("found `{number}`"),
        Unexpected::Signed(number) => format!("found `{number}`"),
        Unexpected::Str(text) => {
            let quoted = quote(text);
            format!("found \"{}\"", quoted.trim_matches('`'))
        }
        Unexpected::Seq => "found a list".to_owned(),
        Unexpected::Map => "found an object".to_owned(),
        Unexpected::Unit | Unexpected::Option => "found `null`".to_owned(),
        Unexpected::Other(text) => format!("found {}", quote(text)),
        other => format!("found {other}"),
    }
}

/// Replaces Rust's names of types by words for users of scenario files.
fn plain_words(expected: &str) -> &str {
    match expected {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number, not negative",
        "i8" | "i16" | "i32" | "i64" | ANY_VALUE => "a whole number",
        "a boolean" => "true or false",
        "a string" | "string" => "text in double quotes",
        "a sequence" => "a list",
        _ if expected.starts_with("struct ") || expected == "a map" => "an object",
        _ => expected,
    }
}

/// A placeholder for a missing field: an empty value of the requested type.
pub(super) struct Placeholder;

impl<'de> de::Deserializer<'de> for Placeholder {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_unit()
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_str("")
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_str("")
    }

    fn deserialize_u8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_u64(0)
    }

    fn deserialize_u32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_u64(0)
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_u64(0)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_none()
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u16 u128 f32 f64 char bytes byte_buf unit unit_struct
        newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}
