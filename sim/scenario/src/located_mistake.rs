//! A mistake in a scenario file as plain data. The crate for reports formats it.

use crate::ChaosKind;
use std::ops::Range;

/// The largest number of mistakes that are reported for one file.
pub(crate) const MAX_MISTAKES: usize = 20;

/// A mistake in a scenario file: its position, a description and a hint.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(alias = "validation error")]
pub struct LocatedMistake {
    /// The JSON path of the field, such as `faults[2].crash.target`. Empty for the document itself.
    pub path: String,
    /// The range of bytes to underline.
    pub span: Range<usize>,
    /// The line, counted from 1.
    pub line: usize,
    /// The column in characters, counted from 1.
    pub column: usize,
    /// A description without a full stop.
    pub message: String,
    /// A hint on how to correct the mistake, such as the name that was probably meant.
    pub help: Option<String>,
}

impl LocatedMistake {
    /// Creates a mistake at `span`. A span that reaches beyond `text` is shortened.
    pub(crate) fn new(text: &str, span: Range<usize>, path: String, message: String) -> Self {
        let start = text.floor_char_boundary(span.start);
        let end = text.floor_char_boundary(span.end).max(start);
        let (line, column) = line_and_column(text, start);
        Self { path, span: start..end, line, column, message, help: None }
    }

    pub(crate) fn with_help(mut self, help: Option<String>) -> Self {
        self.help = help;
        self
    }
}

fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let before = &text[..offset];
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    let line = before.bytes().filter(|byte| *byte == b'\n').count() + 1;
    (line, before[line_start..].chars().count() + 1)
}

/// Quotes text from a file for a message. Long text is shortened, and control characters are escaped.
pub(crate) fn quote(text: &str) -> String {
    const MAX_CHARS: usize = 60;
    let mut quoted: String = text.chars().take(MAX_CHARS).flat_map(char::escape_debug).collect();
    if text.chars().nth(MAX_CHARS).is_some() {
        quoted.push('…');
    }
    format!("`{quoted}`")
}

/// Returns the known name that was probably meant, or `None` if none is similar.
#[must_use]
pub fn nearest_name<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // The time to compare is proportional to the product of both lengths, so a very long name in a file would be slow.
    if name.is_empty() || name.len() > 64 {
        return None;
    }
    let normalized = name.to_lowercase().replace('_', "-");
    known
        .into_iter()
        .map(|candidate| {
            let other = candidate.to_lowercase().replace('_', "-");
            let mut distance = strsim::damerau_levenshtein(&normalized, &other);
            // Rust tests and Linux have this other name for the fault.
            if normalized == "sigterm" && other == ChaosKind::SignalTerm.name() {
                distance = 1;
            }
            (distance, candidate)
        })
        .filter(|(distance, candidate)| *distance <= (candidate.len().min(name.len()) / 3).max(1))
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}

/// Suggests the nearest known name, or lists the known names.
pub fn suggest_name<'a>(
    name: &str,
    label: &str,
    known: impl IntoIterator<Item = &'a str> + Clone,
) -> Option<String> {
    const MAX_NAMES: usize = 24;
    if let Some(near) = nearest_name(name, known.clone()) {
        return Some(format!("did you mean `{near}`?"));
    }
    let mut names: Vec<_> = known.into_iter().collect();
    if names.is_empty() {
        return None;
    }
    let left_out_count = names.len().saturating_sub(MAX_NAMES);
    names.truncate(MAX_NAMES);
    let left_out =
        if left_out_count > 0 { format!(" and {left_out_count} more") } else { String::new() };
    Some(format!("{label}: `{}`{left_out}", names.join("`, `")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_name_is_near() {
        let known = ["crash", "pause", "power_loss", "partition"];
        assert_eq!(nearest_name("crsh", known), Some("crash"));
        assert_eq!(nearest_name("power-loss", known), Some("power_loss"));
        assert_eq!(nearest_name("Partiton", known), Some("partition"));
        assert_eq!(nearest_name("flood", known), None);
        assert_eq!(nearest_name(&"a".repeat(1 << 20), known), None);
    }

    #[test]
    fn positions_count_characters() {
        let mistake = LocatedMistake::new("ä\nöü\"x\"", 8..11, String::new(), String::new());
        assert_eq!((mistake.line, mistake.column), (2, 4));
        let beyond = LocatedMistake::new("ä", 7..99, String::new(), String::new());
        assert_eq!((beyond.line, beyond.column, beyond.span), (1, 2, 2..2));
    }
}
