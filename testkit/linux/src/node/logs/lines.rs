//! The lines that programs print.

use interregnum_core::{FingerprintHasher, Life, NodeId, Span, StableHash};
use regex_lite::Regex;
use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

/// The most characters of a line in traces and messages. Logs and properties get all of it.
pub(crate) const MAX_SHOWN_CHARS: usize = 500;

/// A line of the standard output or the standard error of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Line {
    /// The node that has printed it.
    pub node: NodeId,
    /// The life of that node, from 1.
    pub life: Life,
    /// The true time since the start of the run.
    pub at: Span,
    text: Arc<str>,
    /// False if the program has ended before the end of the line.
    pub(crate) is_whole: bool,
    pub(crate) is_of_command: bool,
}

impl Line {
    pub(crate) fn new(node: NodeId, life: Life, at: Span, bytes: &[u8]) -> Self {
        let bytes = bytes.strip_suffix(b"\r").unwrap_or(bytes);
        Self {
            node,
            life,
            at,
            text: String::from_utf8_lossy(bytes).into(),
            is_whole: true,
            is_of_command: false,
        }
    }

    pub(crate) fn cut_short(self) -> Self {
        Self { is_whole: false, ..self }
    }

    pub(crate) fn of_command(self, name: &str) -> Self {
        Self { text: format!("{name}: {}", self.text).into(), is_of_command: true, ..self }
    }

    /// Returns the text without the end of the line. Bytes that are no UTF-8 are replaced by `�`. The line of
    /// a command begins with its name and a colon.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }
}

impl StableHash for Line {
    fn fold(&self, into: &mut FingerprintHasher) {
        into.add_bytes(self.text.as_bytes());
    }
}

/// Returns the text without the codes that set colours or move the cursor. Some loggers use them without a terminal, and the
/// author of a pattern does not see them.
pub(crate) fn without_colours(text: &str) -> Cow<'_, str> {
    static CODE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\x1b(?:\[[0-?]*[ -/]*[@-~]|\(B)").expect("a valid pattern"));
    if text.contains('\x1b') { CODE.replace_all(text, "") } else { Cow::Borrowed(text) }
}

/// Returns the form of a line in which a pattern is found. All patterns see the plain text first. One that names the codes of
/// colours is then found in the printed text.
pub(crate) fn matching_text<'t>(pattern: &Regex, text: &'t str) -> Option<Cow<'t, str>> {
    let plain = without_colours(text);
    if pattern.is_match(&plain) {
        return Some(plain);
    }
    (plain != text && pattern.is_match(text)).then_some(Cow::Borrowed(text))
}

pub(crate) fn matches(pattern: &Regex, text: &str) -> bool {
    matching_text(pattern, text).is_some()
}

/// Collects printed bytes until their line is whole.
#[derive(Default)]
pub(crate) struct OpenLine(Vec<u8>);

impl OpenLine {
    /// Returns the lines that these bytes complete.
    pub(crate) fn append(&mut self, bytes: &[u8]) -> Vec<Vec<u8>> {
        let mut lines = Vec::new();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.0.extend(piece);
            if self.0.pop_if(|last| *last == b'\n').is_some() {
                lines.push(std::mem::take(&mut self.0));
            }
        }
        lines
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the last line of a program, if that has no end.
    pub(crate) fn close(&mut self) -> Option<Vec<u8>> {
        Some(std::mem::take(&mut self.0)).filter(|rest| !rest.is_empty())
    }
}

/// Returns text that cannot control a terminal, with at most `max_chars` characters of the original.
pub(crate) fn escaped(text: &str, max_chars: usize) -> String {
    let mut shown = String::new();
    for (count, character) in text.chars().enumerate() {
        let changes_direction =
            matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if count == max_chars {
            shown.push('…');
            break;
        } else if (character.is_control() && character != '\t') || changes_direction {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    shown
}
