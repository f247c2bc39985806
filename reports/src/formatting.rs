//! Formats numbers, times and results for people.

use interregnum_core::Span;
use interregnum_sim::check::common::is_common_property;
use interregnum_sim::check::{Finding, HighlightKind};
use interregnum_sim::outcome::{Observed, Violation};
use std::path::Path;

/// Formats a number with thousands separators: `12,345`.
#[must_use]
pub fn format_number(value: u64) -> String {
    let digits = value.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a number that is given in units of its last decimal place, without zeros at the end: `1,234.5`.
pub(crate) fn format_decimal(value: u64, decimals: u8) -> String {
    let decimals = usize::from(decimals);
    let digits = format!("{value:0width$}", width = decimals + 1);
    let (whole, fraction) = digits.split_at(digits.len() - decimals);
    let whole = format_number(whole.parse().unwrap_or(0));
    match fraction.trim_end_matches('0') {
        "" => whole,
        fraction => format!("{whole}.{fraction}"),
    }
}

/// Formats a virtual time, rounded down to microseconds. Long times are given in minutes, hours or days.
///
/// ```
/// use interregnum_reports::format_time;
///
/// assert_eq!(format_time(1_500_000_000), "1.5s");
/// assert_eq!(format_time(3_600_000_000_000), "60m 0s");
/// ```
#[must_use]
pub fn format_time(nanos: u64) -> String {
    const SECOND: u64 = 1_000_000_000;
    let seconds = nanos / SECOND;
    match seconds {
        0 if nanos < 1_000 => "0s".to_owned(),
        0..600 => Span::micros(nanos / 1_000).to_string(),
        600..7_200 => format!("{}m {}s", seconds / 60, seconds % 60),
        7_200..172_800 => format!("{}h {}m", seconds / 3_600, seconds % 3_600 / 60),
        _ => format!("{}d {}h", seconds / 86_400, seconds % 86_400 / 3_600),
    }
}

pub(crate) const fn three_digits(value: u64) -> u64 {
    let mut unit = 1;
    while value / unit >= 1_000 {
        unit *= 10;
    }
    value / unit * unit
}

/// Formats a length of time with three digits: `2.96s`.
pub(crate) fn format_length(nanos: u64) -> String {
    format_time(three_digits(nanos))
}

/// Formats the time of a step with a fixed number of decimals, so that times line up: `1.5000s`.
pub(crate) fn format_instant(nanos: u64) -> String {
    format!("{}.{:04}s", nanos / 1_000_000_000, nanos % 1_000_000_000 / 100_000)
}

/// Returns the id of the violated property. In a Rust test it may have several words, and is then set apart.
pub(crate) fn property_id(Violation { invariant, .. }: &Violation) -> String {
    if invariant.contains(' ') { format!("`{invariant}`") } else { invariant.clone() }
}

pub(crate) fn property_title(violation: &Violation) -> String {
    let Violation { invariant, name, .. } = violation;
    match invariant == name || is_common_property(invariant) {
        true => format!("`{name}` does not hold"),
        false => format!("{} {name}", property_id(violation)),
    }
}

/// Replaces a character that could control a terminal or change the direction of text.
#[must_use]
pub fn printable(c: char) -> char {
    let changes_direction =
        matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if c == '\t' {
        ' '
    } else if c.is_control() || changes_direction {
        '·'
    } else {
        c
    }
}

pub(crate) fn printable_text(text: &str) -> String {
    // A trace has millions of lines, and nearly all are plain ASCII.
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return text.to_owned();
    }
    text.chars().map(printable).collect()
}

/// Quotes a path as an argument for bash or zsh. The result is one line of printable characters, whatever the bytes of
/// the path are.
#[must_use]
pub fn shell_quoted(path: &Path) -> String {
    let bytes = path.as_os_str().as_encoded_bytes();
    // A name that begins with a dash would be taken for an option.
    let folder: &[u8] = if bytes.starts_with(b"-") { b"./" } else { b"" };
    quoted_bytes(&[folder, bytes].concat())
}

/// Quotes bytes for the shell, if they have unusual characters.
pub(crate) fn quoted_bytes(bytes: &[u8]) -> String {
    let is_usual = |c: char| c.is_alphanumeric() || "/._-+".contains(c);
    // GitHub's runner takes `##[` for the beginning of a command.
    let is_harmless = |text: &str| text.chars().all(|c| printable(c) == c) && !text.contains("##[");
    let escaped = |byte: &u8| match char::from(*byte) {
        c if c.is_ascii() && is_usual(c) => c.to_string(),
        _ => format!("\\{byte:03o}"),
    };
    match str::from_utf8(bytes) {
        Ok(text) if text.chars().all(is_usual) => text.to_owned(),
        Ok(text) if is_harmless(text) && !text.contains('\'') => format!("'{text}'"),
        Ok(text) if is_harmless(text) && !text.contains(['"', '$', '`', '\\', '!']) => {
            format!("\"{text}\"")
        }
        _ => format!("$'{}'", bytes.iter().map(escaped).collect::<String>()),
    }
}

pub(crate) const fn finding_text(finding: Finding) -> &'static str {
    match finding {
        Finding::Held => "held",
        Finding::NotExercised => "not exercised",
        Finding::NotJudged => "not judged",
        Finding::Unknown => "unknown",
        Finding::InconsistentEvidence => "inconsistent evidence",
        Finding::Violated => "violated",
    }
}

pub(crate) const fn observed_text(observed: &Observed) -> &'static str {
    match observed {
        Observed::Held => "held",
        Observed::Violated => "violated",
        Observed::Stalled => "stalled",
        Observed::Inconclusive(_) => "inconclusive",
        Observed::Panicked(_) => "panicked",
    }
}

pub(crate) const fn highlight_text(kind: HighlightKind) -> &'static str {
    match kind {
        HighlightKind::FaultBegan => "fault begins",
        HighlightKind::FaultEnded => "fault ends",
        HighlightKind::Up => "up",
        HighlightKind::Down => "down",
        HighlightKind::Paused => "paused",
        HighlightKind::Resumed => "resumed",
        HighlightKind::Rose => "leads",
        HighlightKind::Fell => "no longer leads",
        HighlightKind::Below => "lower layer",
        HighlightKind::Calm => "calm phase begins",
        HighlightKind::Violated => "violated",
    }
}

/// Returns the first `max_chars` characters of a text, or None if the text is not longer.
pub(crate) fn shortened(text: &str, max_chars: usize) -> Option<&str> {
    // Most texts are short, and their bytes need no counting.
    if text.len() <= max_chars {
        return None;
    }
    text.char_indices().nth(max_chars).map(|(end, _)| &text[..end])
}

/// Returns a text with `…` in place of everything after `max_chars` characters.
pub(crate) fn abridged(text: &str, max_chars: usize) -> String {
    shortened(text, max_chars).map_or_else(|| text.to_owned(), |short| format!("{short}…"))
}

/// Formats a count with its noun in the singular or plural.
#[must_use]
pub fn format_count(count: u64, singular: &str) -> String {
    let s = if count == 1 { "" } else { "s" };
    format!("{} {singular}{s}", format_number(count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_times_are_readable() {
        assert_eq!(
            [0, 999, 1_000, 1_234_567].map(format_number),
            ["0", "999", "1,000", "1,234,567"]
        );
        let decimals = [(0, 3), (1_234_500, 3), (5, 1), (7, 0), (u64::MAX, 19)];
        let decimals = decimals.map(|(value, decimals)| format_decimal(value, decimals));
        assert_eq!(decimals, ["0", "1,234.5", "0.5", "7", "1.8446744073709551615"]);
        let times = [1_234, 4_000_000_000, 754_000_000_000, 90_061_000_000_000, u64::MAX];
        assert_eq!(times.map(format_time), ["1us", "4s", "12m 34s", "25h 1m", "213503d 23h"]);
        assert_eq!(format_count(1, "seed"), "1 seed");
        assert_eq!((shortened("äöü", 3), shortened("äöü", 2)), (None, Some("äö")));
    }
}
