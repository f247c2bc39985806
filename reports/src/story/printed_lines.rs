//! Quotes the lines that real programs have printed.

use crate::formatting::{abridged, printable_text};

/// A longer line is cut, so that it takes two rows at most.
pub(crate) const MAX_LINE_CHARS: usize = 150;
/// The time of a logger is among this many first words, and is no longer than the second number.
const WORDS_OF_TIME: usize = 6;
const MAX_TIME_CHARS: usize = 40;

/// Returns a line after the name of its node.
pub(crate) fn quote(host: &str, text: &str, max_chars: usize) -> String {
    format!("{host} | {}", abridged(&printable_text(without_time(text)), max_chars))
}

/// Removes the date and the time with which a logger begins a line. The story has its own times.
pub(crate) fn without_time(text: &str) -> &str {
    let mut rest = text.trim();
    for _ in 0..WORDS_OF_TIME {
        let Some((word, after)) = rest.split_once([' ', '\t']) else { break };
        rest = after.trim_start();
        let mut parts = word.as_bytes().windows(8);
        let is_time = |part: &[u8]| {
            matches!(part, [_, b'0'..=b'9', b':', b'0'..=b'5', _, b':', b'0'..=b'5', _])
        };
        if word.len() <= MAX_TIME_CHARS && parts.any(is_time) {
            return rest;
        }
        let is_month_or_day = word.len() == 3
            && word.starts_with(char::is_uppercase)
            && word.ends_with(char::is_lowercase);
        if !is_month_or_day
            && !word.trim_start_matches(['[', 'I', 'W', 'E']).starts_with(char::is_numeric)
        {
            break;
        }
    }
    text.trim()
}

#[cfg(test)]
mod tests {
    use super::without_time;

    #[test]
    fn only_the_time_of_a_logger_is_removed() {
        for (text, expected) in [
            ("1:M 14 Nov 2023 22:13:21.000 * Ready", "* Ready"),
            ("2023-11-14T22:13:20Z\tINFO up", "INFO up"),
            ("charged order 12:30", "charged order 12:30"),
            ("panic: order-17 expired at 22:13:21 UTC", "panic: order-17 expired at 22:13:21 UTC"),
            ("done at 22:13:21", "done at 22:13:21"),
        ] {
            assert_eq!(without_time(text), expected);
        }
    }
}
