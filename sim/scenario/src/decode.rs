//! Decodes a JSON document to a typed value and reports all mistakes, not only the first.
//!
//! The `Deserialize` implementations decide what is valid, so no rule is written twice. Because serde stops at the
//! first mistake, the document is decoded repeatedly. After each pass, the wrong value is skipped, or the missing field
//! is filled in, so that the next pass finds the next mistake. The number of passes is limited.
//!
//! A value is returned even if there were mistakes, so that later checks can examine the valid parts.

use super::Mistake;
use super::decode_error::{DecodeError, Location, MistakeKind};
use super::document::{Document, SkippedValues, byte_range, underlined_range};
use super::located_mistake::{LocatedMistake, MAX_MISTAKES, quote, suggest_name};
use jsonc_parser::ast::{Object, Value};
use jsonc_parser::common::Ranged;
use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Expected, IntoDeserializer, Unexpected, Visitor,
};
use serde::forward_to_deserialize_any;
use std::collections::BTreeSet;

/// Changes to the document that let the next pass get past the mistakes found so far.
#[derive(Default)]
pub(crate) struct Corrections {
    pub(crate) skipped: SkippedValues,
    /// Missing fields to fill in: the offset of the object, and the name of the field.
    pub(crate) filled_in: BTreeSet<(usize, &'static str)>,
}

/// The largest number of passes. Each pass finds a mistake or skips a larger part.
const MAX_PASSES: usize = 200;

/// Decodes `document` and adds the mistakes to `mistakes`.
pub(crate) fn decode<T: DeserializeOwned>(
    document: &Document<'_>,
    corrections: &mut Corrections,
    mistakes: &mut Vec<LocatedMistake>,
) -> Option<T> {
    for _ in 0..MAX_PASSES {
        let error = match T::deserialize(ValueDeserializer { value: &document.root, corrections }) {
            Ok(value) => return Some(value),
            Err(error) => error,
        };
        if mistakes.len() >= MAX_MISTAKES
            || !report_and_correct(document, error, corrections, mistakes)
        {
            return None;
        }
    }
    None
}

/// Decodes the settings or the workload of a system. `field` is the name of the scenario's field that holds them. An
/// empty map gives the defaults.
///
/// # Errors
/// Returns every mistake with its path in the scenario.
pub fn decode_settings<T: DeserializeOwned>(
    field: &str,
    settings: &serde_json::Map<String, serde_json::Value>,
) -> Result<T, Vec<Mistake>> {
    let at_field = |mistake: LocatedMistake| {
        let dot = if mistake.path.is_empty() || mistake.path.starts_with('[') { "" } else { "." };
        Mistake {
            path: format!("{field}{dot}{}", mistake.path),
            message: mistake.message,
            help: mistake.help,
        }
    };
    let text = serde_json::Value::Object(settings.clone()).to_string();
    let document = Document::parse(&text).map_err(|mistake| vec![at_field(mistake)])?;
    let mut corrections = Corrections::default();
    let mut mistakes = Vec::new();
    match decode(&document, &mut corrections, &mut mistakes) {
        Some(value) if mistakes.is_empty() => Ok(value),
        _ => Err(mistakes.into_iter().map(at_field).collect()),
    }
}

/// Reports a mistake and corrects the document for the next pass. Returns false if no correction is possible.
///
/// A correction can cause new errors, which must not be reported. For example, a `crash` without `target` is reported
/// once. Its `target` is then filled in with a placeholder. If the type refuses the placeholder, the whole `crash` is
/// skipped without another report. In the same way, an error of an object is not reported if one of its fields was
/// skipped.
fn report_and_correct(
    document: &Document<'_>,
    error: DecodeError,
    corrections: &mut Corrections,
    mistakes: &mut Vec<LocatedMistake>,
) -> bool {
    let root = document.root.start();
    let (offset, is_placeholder) = match error.location {
        Some(Location::Value(offset)) => (offset, false),
        Some(Location::Placeholder(offset)) => (offset, true),
        None => (root, false),
    };
    match error.kind {
        // The type does not accept the placeholder. The missing field is already reported, so skip the object.
        _ if is_placeholder => return offset != root && corrections.skipped.insert(offset),
        MistakeKind::MissingField(name) => {
            let object = document.object_at(offset);
            let field = object.and_then(|object| object.get(name));
            if field.is_none_or(|field| !corrections.skipped.contains(&field.value.start())) {
                let message = format!("missing field `{name}`");
                let help = Some(format!("add `\"{name}\": ...` to this object"));
                mistakes
                    .push(document.mistake_at(offset, offset..offset + 1, message).with_help(help));
            }
            return corrections.filled_in.insert((offset, name));
        }
        MistakeKind::UnknownField { name, known } => {
            let object = document.object_at(offset);
            let named_field = object.and_then(|object| object.get(&name));
            let Some(field) = named_field.or_else(|| document.field_at(offset)) else {
                return false;
            };
            let message = format!("unknown field {}", quote(&name));
            let mistake =
                document.mistake_at(field.value.start(), byte_range(&field.name.range()), message);
            let help = place_beside_kind(&mistake.path)
                .or_else(|| suggest_name(&name, "known here", known.iter().copied()));
            mistakes.push(mistake.with_help(help));
            return corrections.skipped.insert(field.value.start());
        }
        MistakeKind::Other { message, help } => {
            // This mistake may be a consequence of the skipped field.
            if has_skipped_field(document.object_at(offset), corrections) {
                return offset != root && corrections.skipped.insert(offset);
            }
            let wrong_value = document.value_at(offset).unwrap_or(&document.root);
            let mistake =
                document.mistake_at(offset, underlined_range(wrong_value), message).with_help(help);
            mistakes.push(mistake);
        }
    }
    offset != root && corrections.skipped.insert(offset)
}

/// Names the right place of a field of all faults that stands inside a kind, as in `faults[0].crash.for`.
fn place_beside_kind(path: &str) -> Option<String> {
    let (_, within_fault) = path.strip_prefix("faults[")?.split_once("].")?;
    let (kind, field) = within_fault.split_once('.')?;
    let is_of_all_faults = ["at", "for", "every", "when"].contains(&field);
    is_of_all_faults.then(|| format!("`{field}` belongs beside `{kind}`, not inside it"))
}

fn has_skipped_field(object: Option<&Object<'_>>, corrections: &Corrections) -> bool {
    let mut fields = object.into_iter().flat_map(|object| &object.properties);
    fields.any(|field| corrections.skipped.contains(&field.value.start()))
}

/// Presents a value of the document to serde, with the corrections of earlier passes.
#[derive(Clone, Copy)]
struct ValueDeserializer<'d> {
    value: &'d Value<'d>,
    corrections: &'d Corrections,
}

impl<'d> ValueDeserializer<'d> {
    fn as_unexpected(&self) -> Unexpected<'d> {
        match self.value {
            Value::StringLit(text) => Unexpected::Str(&text.value),
            Value::NumberLit(number) => Unexpected::Other(number.value),
            Value::BooleanLit(bool) => Unexpected::Bool(bool.value),
            Value::Object(_) => Unexpected::Map,
            Value::Array(_) => Unexpected::Seq,
            Value::NullKeyword(_) => Unexpected::Unit,
        }
    }

    fn object_fields(&self, object: &'d Object<'d>) -> ObjectFields<'d> {
        let offset = object.range.start;
        let filled_in = self
            .corrections
            .filled_in
            .range((offset, "")..)
            .take_while(|(object_offset, _)| *object_offset == offset)
            .map(|(_, name)| *name);
        ObjectFields {
            offset,
            remaining: object.properties.iter(),
            filled_in: filled_in.collect::<Vec<_>>().into_iter(),
            next_value: None,
            corrections: self.corrections,
        }
    }

    fn visit<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        match self.value {
            Value::StringLit(text) => visitor.visit_str(&text.value),
            Value::BooleanLit(bool) => visitor.visit_bool(bool.value),
            Value::NullKeyword(_) => visitor.visit_unit(),
            Value::Object(object) => visitor.visit_map(self.object_fields(object)),
            Value::Array(array) => {
                let remaining = array.elements.iter();
                let corrections = self.corrections;
                let mut entries = ArrayEntries { remaining, read_count: 0, corrections };
                let value = visitor.visit_seq(&mut entries)?;
                entries.expect_end().map(|()| value)
            }
            Value::NumberLit(number) => {
                if let Ok(whole) = number.value.parse::<u64>() {
                    visitor.visit_u64(whole)
                } else if let Ok(whole) = number.value.parse::<i64>() {
                    visitor.visit_i64(whole)
                } else {
                    // Scenario files have no fractions, because no number that influences a run is a float.
                    let found = Unexpected::Other(number.value);
                    Err(de::Error::invalid_type(found, &visitor))
                }
            }
        }
    }
}

impl<'de> de::Deserializer<'de> for ValueDeserializer<'_> {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let offset = self.value.start();
        self.visit(visitor).map_err(|error| error.with_location(Location::Value(offset)))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        match self.value {
            Value::NullKeyword(_) => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        visitor.visit_newtype_struct(self)
    }

    /// Accepts only objects. By default, serde would also accept a list of the field values.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        if let Value::Object(_) = self.value {
            return self.deserialize_any(visitor);
        }
        // Some types describe their format with serde's `expecting`.
        let expected = (&visitor as &dyn Expected).to_string();
        let is_described = !expected.starts_with("struct ");
        let expected = if is_described { expected } else { describe_object(fields) };
        Err(DecodeError::unexpected(self.as_unexpected(), &expected)
            .with_location(Location::Value(self.value.start())))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        let offset = self.value.start();
        match self.value {
            Value::StringLit(text) => {
                visitor.visit_enum(usual_spelling(name, variants, &text.value).into_deserializer())
            }
            Value::Object(object) => {
                visitor.visit_enum(MapAccessDeserializer::new(self.object_fields(object)))
            }
            _ => Err(DecodeError::unexpected(
                self.as_unexpected(),
                &format!("one of `{}`", variants.join("`, `")),
            )),
        }
        .map_err(|error: DecodeError| error.with_location(Location::Value(offset)))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct seq tuple tuple_struct map identifier ignored_any
    }
}

/// Lets lists of kinds spell a kind as `faults` does. Aliases would appear a second time in each hint.
fn usual_spelling<'t>(type_name: &str, variants: &[&'t str], text: &'t str) -> &'t str {
    if type_name != "ChaosKind" {
        return text;
    }
    let with_hyphens = text.replace('_', "-");
    variants.iter().copied().find(|variant| *variant == with_hyphens).unwrap_or(text)
}

/// Describes an object in an error message. An object with few fields is described by their names.
fn describe_object(fields: &[&str]) -> String {
    const MAX_NAMED: usize = 4;
    match fields {
        [only] => format!("an object with `{only}`"),
        [others @ .., last] if fields.len() <= MAX_NAMED => {
            format!("an object with `{}` and `{last}`", others.join("`, `"))
        }
        _ => "an object".to_owned(),
    }
}

/// The value that belongs to the key that was read last.
enum NextValue<'d> {
    Field(&'d Value<'d>),
    Placeholder,
}

/// The fields of an object for serde: first those in the document, then placeholders for missing ones.
struct ObjectFields<'d> {
    /// The offset of the object in the document.
    offset: usize,
    remaining: std::slice::Iter<'d, jsonc_parser::ast::ObjectProp<'d>>,
    filled_in: std::vec::IntoIter<&'static str>,
    next_value: Option<NextValue<'d>>,
    corrections: &'d Corrections,
}

impl<'de> de::MapAccess<'de> for ObjectFields<'_> {
    type Error = DecodeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, DecodeError> {
        let skipped = &self.corrections.skipped;
        if let Some(field) = self.remaining.find(|field| !skipped.contains(&field.value.start())) {
            self.next_value = Some(NextValue::Field(&field.value));
            let location = Location::Value(field.value.start());
            let key = StrDeserializer::<DecodeError>::new(field.name.as_str());
            return seed.deserialize(key).map(Some).map_err(|error| error.with_location(location));
        }
        let Some(name) = self.filled_in.next() else { return Ok(None) };
        self.next_value = Some(NextValue::Placeholder);
        seed.deserialize(StrDeserializer::<DecodeError>::new(name)).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(
        &mut self,
        seed: V,
    ) -> Result<V::Value, DecodeError> {
        match self.next_value.take() {
            Some(NextValue::Field(value)) => {
                seed.deserialize(ValueDeserializer { value, corrections: self.corrections })
            }
            Some(NextValue::Placeholder) => seed
                .deserialize(super::decode_error::Placeholder)
                .map_err(|error| error.with_location(Location::Placeholder(self.offset))),
            None => Err(de::Error::custom("a value without its name")),
        }
    }
}

/// The entries of a list for serde, without the skipped ones.
struct ArrayEntries<'d> {
    remaining: std::slice::Iter<'d, Value<'d>>,
    read_count: usize,
    corrections: &'d Corrections,
}

impl ArrayEntries<'_> {
    /// Reports entries that are left over. A tuple reads only as many entries as it needs, and serde would ignore the
    /// others.
    fn expect_end(mut self) -> Result<(), DecodeError> {
        let skipped = &self.corrections.skipped;
        let surplus_count =
            self.remaining.by_ref().filter(|value| !skipped.contains(&value.start())).count();
        if surplus_count == 0 {
            return Ok(());
        }
        Err(de::Error::invalid_length(
            self.read_count + surplus_count,
            &format!("a list of {}", self.read_count).as_str(),
        ))
    }
}

impl<'de> de::SeqAccess<'de> for ArrayEntries<'_> {
    type Error = DecodeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, DecodeError> {
        let skipped = &self.corrections.skipped;
        let Some(value) = self.remaining.find(|value| !skipped.contains(&value.start())) else {
            return Ok(None);
        };
        self.read_count += 1;
        // A type may refuse an entry after it has read all of it. Such an error has no location yet.
        seed.deserialize(ValueDeserializer { value, corrections: self.corrections })
            .map(Some)
            .map_err(|error| error.with_location(Location::Value(value.start())))
    }
}
