//! Reads a scenario file and collects the mistakes in it.

use super::decode::{Corrections, decode};
use super::document::{Document, LookupResult, byte_range, is_key_of, underlined_range};
use super::located_mistake::{LocatedMistake, MAX_MISTAKES};
use super::{Mistake, Scenario, migration};
use jsonc_parser::ast::Value;
use jsonc_parser::common::Ranged;
use std::borrow::Cow;

/// The size of the largest accepted scenario file, in bytes.
pub const MAX_FILE_BYTES: usize = 1 << 20;
/// The largest number of faults in a file.
pub const MAX_FAULTS: usize = 10_000;

/// A scenario file being read, and the mistakes found so far.
pub struct ScenarioReader<'t> {
    document: Document<'t>,
    corrections: Corrections,
    mistakes: Vec<LocatedMistake>,
}

impl<'t> ScenarioReader<'t> {
    /// Parses the text of a scenario file. Time and memory are limited for any input.
    ///
    /// # Errors
    /// Fails if the file is not JSON.
    pub fn parse(text: &'t str) -> Result<Self, LocatedMistake> {
        let document = Document::parse(text)?;
        Ok(Self { document, corrections: Corrections::default(), mistakes: Vec::new() })
    }

    /// Decodes the scenario. Returns `None` if the mistakes leave nothing to check.
    pub fn decode(&mut self) -> Option<Scenario> {
        let mut scenario = self.decode_as()?;
        migration::read_finding(&mut scenario, |name| !self.lacks(name));
        Some(scenario)
    }

    /// Like [`Self::decode`], for another file that has `"version": 1`.
    pub fn decode_as<T: serde::de::DeserializeOwned>(&mut self) -> Option<T> {
        if let Some(mistake) = self.unsupported_version().or_else(|| self.too_many_faults()) {
            self.mistakes.push(mistake);
            return None;
        }
        self.mistakes = self.document.report_duplicates(&mut self.corrections.skipped);
        decode(&self.document, &mut self.corrections, &mut self.mistakes)
    }

    /// Returns true if the file leaves out the field at this path, or has a wrong value there.
    #[must_use]
    pub fn lacks(&self, path: &str) -> bool {
        self.document.look_up(path, &self.corrections.skipped).missing.is_some()
    }

    /// Returns true if the file has a wrong value at this path.
    #[must_use]
    #[doc(hidden)]
    pub fn has_mistake_at(&self, path: &str) -> bool {
        self.mistakes.iter().any(|mistake| mistake.path == path)
    }

    /// Returns true if no mistake has been found.
    #[must_use]
    pub const fn is_clean(&self) -> bool {
        self.mistakes.is_empty()
    }

    /// Returns the mistakes in the order in which they were added. If the file was valid before they were added, they
    /// are warnings.
    #[must_use]
    pub fn warnings(self) -> Vec<LocatedMistake> {
        let mut mistakes = self.mistakes;
        mistakes.truncate(MAX_MISTAKES);
        mistakes
    }

    /// Returns the mistakes in the order of the file, at least one and at most twenty.
    #[must_use]
    pub fn mistakes(self) -> Vec<LocatedMistake> {
        let mut mistakes = self.mistakes;
        if mistakes.is_empty() {
            let message = "not a scenario".to_owned();
            mistakes.push(LocatedMistake::new(self.document.text, 0..0, String::new(), message));
        }
        mistakes.sort_by(|a, b| (a.span.start, &a.message).cmp(&(b.span.start, &b.message)));
        mistakes.dedup();
        mistakes.truncate(MAX_MISTAKES);
        mistakes
    }

    fn root_field(&self, name: &str) -> Option<&Value<'_>> {
        Some(&self.document.root.as_object()?.get(name)?.value)
    }

    /// Reports a file of another format version. Such a file is not checked further.
    fn unsupported_version(&self) -> Option<LocatedMistake> {
        let version = self.root_field("version")?.as_number_lit()?;
        let is_other_version = version.value.parse() != Ok(1_u32);
        is_other_version.then(|| {
            let found = version.value;
            let (message, help) = if found.parse::<u64>().is_ok() {
                let help =
                    "run it with the command that it was written for, or rewrite it for version 1";
                (format!("this is a file of format version {found}, expected 1"), help)
            } else {
                (format!("found `{found}`, expected a whole number"), "write `\"version\": 1`")
            };
            let mistake =
                self.document.mistake_at(version.range.start, byte_range(&version.range), message);
            mistake.with_help(Some(help.to_owned()))
        })
    }

    /// Reports too many faults. This check comes before decoding to limit the work.
    fn too_many_faults(&self) -> Option<LocatedMistake> {
        let faults = self.root_field("faults")?.as_array()?;
        let count = faults.elements.len();
        (count > MAX_FAULTS).then(|| {
            let start = faults.range.start;
            let message = format!("{count} faults, expected at most {MAX_FAULTS}");
            let help = "make it several files, or let `chaos` choose the faults";
            self.document
                .mistake_at(start, start..start + 1, message)
                .with_help(Some(help.to_owned()))
        })
    }

    fn has_skipped_fault(&self) -> bool {
        let faults = self.root_field("faults").and_then(Value::as_array);
        let mut faults = faults.into_iter().flat_map(|faults| &faults.elements);
        faults.any(|fault| self.corrections.skipped.contains(&fault.start()))
    }

    /// Adds warnings to a valid file. Finding a place takes time, so those that would not be shown are dropped first.
    pub fn add_warnings(&mut self, warnings: Vec<Mistake>) {
        for warning in warnings.into_iter().take(MAX_MISTAKES) {
            self.add(warning);
        }
    }

    /// Adds a mistake by its path, unless a mistake at the same place is already known.
    pub fn add(&mut self, mistake: Mistake) {
        let lookup = self.document.look_up(&mistake.path, &self.corrections.skipped);
        // The faults after a skipped one have other numbers.
        let may_name_fault = mistake.path.ends_with(".fault") || mistake.path.ends_with(".seam");
        let is_unsure = may_name_fault && self.has_skipped_fault();
        if !is_unsure && !is_consequence(&lookup, &self.corrections) {
            // Users choose the keys of these maps, so a mistake there is about the key.
            let maps_with_own_keys = ["expect.at_least", "expect.at_most", "explore.at_least"];
            let is_about_key = maps_with_own_keys.iter().any(|map| mistake.path.starts_with(map));
            let span = match (&lookup.key, &lookup.missing, lookup.value) {
                (Some(key), None, _) if is_about_key => key.clone(),
                (Some(key), None, Value::Object(_) | Value::Array(_)) => key.clone(),
                _ => underlined_range(lookup.value),
            };
            let offset = lookup.value.start();
            let mut located =
                self.document.mistake_at(offset, span, mistake.message).with_help(mistake.help);
            if lookup.missing.is_some() {
                located.path = mistake.path;
            }
            self.mistakes.push(located);
        }
    }
}

/// Returns true if a mistake at this place may be a consequence of an earlier one. This is so if the field is missing
/// in the scenario because it was skipped or filled in, or if the value contains such a field.
fn is_consequence(lookup: &LookupResult<'_, '_>, corrections: &Corrections) -> bool {
    let offset = lookup.value.start();
    match (&lookup.missing, lookup.value) {
        (Some(name), Value::Object(object)) => {
            corrections
                .filled_in
                .iter()
                .any(|(object_offset, field)| *object_offset == offset && field == name)
                || object.properties.iter().any(|field| {
                    is_key_of(name, field) && corrections.skipped.contains(&field.value.start())
                })
        }
        (Some(_), _) => true,
        (None, value) => {
            let range = value.start()..value.end();
            corrections.skipped.range(range.clone()).next().is_some()
                || corrections
                    .filled_in
                    .iter()
                    .any(|(object_offset, _)| range.contains(object_offset))
        }
    }
}

/// Returns the text of a file in UTF-8, or in UTF-16 with a byte order mark.
///
/// # Errors
/// Fails if the file is too large, or has bytes that are no text.
pub fn text_of_file(file: &[u8]) -> Result<Cow<'_, str>, LocatedMistake> {
    let unreadable = |before: &str, message: String, help: &str| {
        let offset = before.len();
        LocatedMistake::new(before, offset..offset, String::new(), message)
            .with_help(Some(help.to_owned()))
    };
    if file.len() > MAX_FILE_BYTES {
        let message = format!("the file is larger than {MAX_FILE_BYTES} bytes");
        return Err(unreadable("", message, "is this the file that was meant?"));
    }
    let (text, encoding, has_errors) = encoding_rs::UTF_8.decode(file);
    if has_errors {
        let before = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
        let message = format!("this is not text: the bytes are not {}", encoding.name());
        return Err(unreadable(before, message, "save the file as UTF-8"));
    }
    Ok(text)
}
