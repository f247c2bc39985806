//! Makes the `Debug` texts of machines readable, and finds names in them.

use super::node_names::node_in;
use crate::formatting::{format_length, shortened};
use interregnum_core::{LocalTime, Span};
use interregnum_sim::scenario::Duration;
use std::collections::BTreeSet;

/// The number of characters in which the end of a value is searched.
const MAX_SEARCHED_CHARS: usize = 1_000;
const MAX_SENTENCE_CHARS: usize = 800;
/// The number of characters of a text that are read.
const MAX_READ_CHARS: usize = 20_000;
const MAX_WORDS: usize = 400;
/// A reading of a clock that is farther from the present comes from another node, or from before a power failure.
const MAX_CLOCK_DISTANCE: Span = Span::secs(3_600);

/// Splits a text into words and the single characters between them.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = shortened(text, MAX_READ_CHARS).unwrap_or(text);
    std::iter::from_fn(move || {
        let length = rest
            .find(|c: char| {
                !(c.is_alphanumeric() || matches!(c, '.' | '_' | '/' | '#' | '-' | '…'))
            })
            .unwrap_or(rest.len());
        let length =
            rest[..length].trim_end_matches('.').len().max(rest.chars().next()?.len_utf8());
        let token;
        (token, rest) = rest.split_at(length);
        Some(token)
    })
}

/// Returns the words that stand for one thing, such as `s25` or `b3.n1`. A small number needs the word before it:
/// `term 3`. Nodes, places on a disk and times are left out.
pub(crate) fn names_in(text: &str) -> impl Iterator<Item = String> {
    let mut label = "";
    tokens(text).filter_map(move |token| {
        if !token.contains(|c: char| c.is_ascii_digit()) {
            if ![" ", ":", "Some", "("].contains(&token) && !token.eq_ignore_ascii_case(label) {
                label = if token.starts_with(char::is_lowercase) { token } else { "" };
            }
            return None;
        }
        let label = std::mem::take(&mut label);
        let token = short_number(token);
        match token.parse::<u64>() {
            Ok(..1000) if label == "client" => None,
            Ok(..1000) if !label.is_empty() => Some(format!("{label} {token}")),
            _ if node_in(&token).is_some()
                || token.contains('#')
                || split_time(&token).is_some() =>
            {
                None
            }
            _ => Some(token),
        }
    })
}

/// Returns the first words of a program's data or line. Unlike names, they need no digit.
pub(crate) fn words_in(bytes: &[u8]) -> Vec<String> {
    let read = &bytes[..bytes.len().min(MAX_READ_CHARS)];
    let words = read.split(|byte| !byte.is_ascii_alphanumeric() && !b"_-".contains(byte));
    let is_telling =
        |word: &&[u8]| word.len() > 1 || word.first().is_some_and(u8::is_ascii_alphanumeric);
    words
        .filter(is_telling)
        .take(MAX_WORDS)
        .map(|word| short_number(&String::from_utf8_lossy(word)))
        .collect()
}

/// Returns the words between quotes, which are keys and values rather than the words of a check.
pub(crate) fn quoted_words_in(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    for quoted in text.split(['"', '`']).skip(1).step_by(2) {
        words.extend(words_in(quoted.replace("\\n", " ").as_bytes()));
    }
    words
}

/// Shortens a value for people. Clients keep their values apart by putting their number into the upper 32 bits, so
/// 4294967354 becomes `v1.58`. A hash keeps its first and last digits.
pub(crate) fn readable(text: &str) -> String {
    without_repeated_names(&tokens(text).map(short_number).collect::<String>())
}

fn short_number(token: &str) -> String {
    let number = token.trim_start_matches('v').parse::<u64>().ok();
    match number.map(|number| (number >> 32, number & 0xffff_ffff)) {
        Some((client @ 1..=1_000, count @ ..100_000)) => format!("v{client}.{count}"),
        _ if number.is_none()
            && token.len() >= 16
            && token.bytes().all(|byte| byte.is_ascii_hexdigit()) =>
        {
            format!("{}…{}", &token[..4], &token[token.len() - 4..])
        }
        _ => token.to_owned(),
    }
}

/// Cuts a text that is longer than `max_chars`. Its first fields remain, the last one, and two with one of `names`.
pub(crate) fn cut(text: &str, max_chars: usize, names: &BTreeSet<String>) -> String {
    let Some(beginning) = shortened(text, max_chars) else { return text.to_owned() };
    let end =
        beginning.rfind(", ").filter(|end| *end > beginning.len() / 2).unwrap_or(beginning.len());
    let rest: Vec<_> = text[end..].split(", ").skip(1).collect();
    let mut cut = text[..end].to_owned();
    let mut has_gap = end == beginning.len();
    let mut named_count = 0;
    let mut shown: BTreeSet<_> = names_in(&cut).collect();
    for (index, field) in rest.iter().enumerate() {
        let is_named = named_count < 2
            && names_in(field).any(|name| names.contains(&name) && shown.insert(name));
        if (is_named || index + 1 == rest.len()) && field.len() < max_chars / 2 {
            cut += if std::mem::take(&mut has_gap) { " … " } else { ", " };
            cut += field;
            named_count += 1;
        } else {
            has_gap = true;
        }
    }
    cut + if has_gap { " …" } else { "" }
}

pub(crate) fn with_closed_brackets(mut text: String) -> String {
    let mut closers = Vec::new();
    for sign in text.chars() {
        match sign {
            '(' => closers.push(')'),
            '[' => closers.push(']'),
            '{' => closers.push('}'),
            // The cut may have removed the ends of inner brackets.
            ')' | ']' | '}' => {
                if let Some(index) = closers.iter().rposition(|closer| *closer == sign) {
                    closers.truncate(index);
                }
            }
            _ => {}
        }
    }
    text.extend(closers.into_iter().rev());
    text
}

/// Splits a time such as `2.5031ms` into its whole part, its decimals and its unit.
fn split_time(token: &str) -> Option<(&str, &str, &str)> {
    let number = token.strip_suffix('s')?.trim_end_matches(['m', 'u', 'n']);
    let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
    let is_number = !whole.is_empty()
        && whole.bytes().chain(decimals.bytes()).all(|byte| byte.is_ascii_digit());
    is_number.then(|| (whole, decimals, &token[number.len()..]))
}

/// Rounds the times in a text down to milliseconds, or keeps the decimals that tell a time from another one in the text.
pub(crate) fn round_times(text: &str) -> String {
    let times: Vec<_> = tokens(text).filter_map(split_time).collect();
    let rounded = |token| {
        let (whole, decimals, unit) = split_time(token)?;
        let similar =
            times.iter().filter(|other| (other.0, other.2) == (whole, unit) && other.1 != decimals);
        let common = |other: &str| {
            decimals.bytes().zip(other.bytes().chain([b'0'; 9])).take_while(|(a, b)| a == b).count()
        };
        let least = if unit == "s" { 3 } else { usize::from(whole.len() == 1) };
        let needed = similar.map(|other| common(other.1) + 1).fold(least, usize::max);
        let decimals = decimals[..needed.min(decimals.len())].trim_end_matches('0');
        Some(format!("{whole}{}{decimals}{unit}", if decimals.is_empty() { "" } else { "." }))
    };
    tokens(text).map(|token| rounded(token).unwrap_or_else(|| token.to_owned())).collect()
}

/// Replaces each reading of a monotonic clock, such as `@266932.296s`, by its distance from the reading `now`. A reading
/// of another clock stays, so that the reader can compare it with the next one.
pub(crate) fn with_relative_times(text: &str, now: Option<LocalTime>) -> String {
    let mut pieces = text.split('@');
    let mut result = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let token = tokens(piece).next().unwrap_or_default();
        let reading = split_time(token).and_then(|_| token.parse::<Duration>().ok());
        let Some(reading) = reading.map(|time| time.0.as_nanos()) else {
            result = result + "@" + piece;
            continue;
        };
        // The two sides of a change need the name of their field.
        let is_change = piece[token.len()..].starts_with(" →");
        let until = ["until: ", "until "].into_iter().find(|it| result.ends_with(it) && !is_change);
        let until = until.filter(|word| !result[..result.len() - word.len()].ends_with(['_', '.']));
        let now = now.filter(|now| now.0.abs_diff(reading) <= MAX_CLOCK_DISTANCE.as_nanos());
        let words = match now {
            None => format!("@{token}"),
            Some(now) if reading < now.0 => format!("{} ago", format_length(now.0 - reading)),
            Some(now) if let Some(until) = until => {
                result.truncate(result.len() - until.len());
                format!("for another {}", format_length(reading - now.0))
            }
            Some(now) => format!("in {}", format_length(reading - now.0)),
        };
        result = result + &words + &piece[token.len()..];
    }
    result
}

/// Leaves out each label that the first letter of its value repeats: `ballot: b2.n4` becomes `b2.n4`.
pub(crate) fn without_obvious_labels(text: &str) -> String {
    let tokens = Vec::from_iter(tokens(text));
    let mut result = String::new();
    let mut rest = &tokens[..];
    while let [token, following @ ..] = rest {
        if let [":", " ", value, ..] = following
            && let [letter, b'0'..=b'9', ..] = value.as_bytes()
            && letter.is_ascii_lowercase()
            && token.as_bytes()[0] == *letter
            && token.bytes().all(|byte| byte.is_ascii_lowercase())
        {
            rest = &following[2..];
        } else {
            result += token;
            rest = following;
        }
    }
    result
}

/// Returns the names of the types and variants in a value, such as `Accept`.
pub(crate) fn variants(text: &str) -> impl Iterator<Item = &str> {
    tokens(text).filter(|word| word.starts_with(char::is_uppercase))
}

/// Makes a sentence of a check readable. A test with a single key has the key `()`.
pub(crate) fn sentence(text: &str, names: &BTreeSet<String>) -> String {
    round_times(&cut(&readable(text).replace(" on () ", " "), MAX_SENTENCE_CHARS, names))
}

/// Leaves out names that only repeat a field: `held: Held { value: Some(7) }` becomes `held: {value: 7}`, and
/// `block: block 4` becomes `block: 4`. Braces have no spaces inside.
fn without_repeated_names(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    // For each open parenthesis, true if it is left out.
    let mut parentheses = Vec::new();
    while let Some(next) = rest.chars().next() {
        let is_start_of_word = !shown.ends_with(|c: char| c.is_alphanumeric() || c == '_');
        let repeated = if is_start_of_word { repeated_name(&shown, rest) } else { None };
        if let Some(length) = repeated {
            rest = &rest[length..];
            if let Some(content) = rest.strip_prefix('(') {
                let is_omitted = has_one_value(content);
                parentheses.push(is_omitted);
                shown.push_str(if is_omitted { "" } else { "(" });
                rest = content;
            }
            continue;
        }
        let is_omitted = match next {
            '(' => {
                parentheses.push(false);
                false
            }
            ')' => parentheses.pop().unwrap_or(false),
            _ => false,
        };
        if next == '}' && shown.ends_with(' ') {
            shown.pop();
        }
        if !is_omitted {
            shown.push(next);
        }
        rest = &rest[next.len_utf8()..];
        if next == '{' {
            rest = rest.strip_prefix(' ').unwrap_or(rest);
        }
    }
    shown
}

/// Returns the length of the name at the beginning of `rest`, if it only repeats the field before it, or is `Some`.
fn repeated_name(before: &str, rest: &str) -> Option<usize> {
    if rest.starts_with("Some(") {
        return Some("Some".len());
    }
    let field = before.strip_suffix(": ")?;
    let field = field.rsplit(|c: char| !(c.is_ascii_alphanumeric() || c == '_')).next()?;
    let length = rest.find(|c: char| !c.is_ascii_alphanumeric())?;
    let (name, after) = rest.split_at(length);
    if name.is_empty() || !field.replace('_', "").eq_ignore_ascii_case(name) {
        return None;
    }
    match after.chars().next()? {
        '(' => Some(length),
        ' ' => Some(length + 1),
        _ => None,
    }
}

/// Returns true if there is no comma between the values in these parentheses.
fn has_one_value(content: &str) -> bool {
    let mut depth = 0;
    for c in content.chars().take(MAX_SEARCHED_CHARS) {
        match c {
            '(' | '{' | '[' => depth += 1,
            ')' | '}' | ']' if depth == 0 => return true,
            ')' | '}' | ']' => depth -= 1,
            ',' if depth == 0 => return false,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readings_of_clocks_become_distances() {
        let now = Some(LocalTime(100_000_000_000_000));
        for (text, shown) in [
            ("Elected {until: @100002.98s}", "Elected {for another 2.98s}"),
            ("due @100001s, was @99999.5s", "due in 1s, was 500ms ago"),
            ("lease.until: @100001s → @100002s", "lease.until: in 1s → in 2s"),
            ("valid_until: @100001s", "valid_until: in 1s"),
            ("until @7s", "until @7s"),
            ("disk@n3 me@ @", "disk@n3 me@ @"),
        ] {
            assert_eq!(with_relative_times(text, now), shown);
        }
    }

    #[test]
    fn lists_of_nodes_and_labels_are_shortened() {
        let nodes = "{n0, n1, n2, n3, n4, n6, n7} and n8, n9/p1";
        assert_eq!(
            crate::story::node_names::fold_runs_of_nodes(nodes),
            "{n0–n4, n6, n7} and n8, n9/p1"
        );
        let message = "Accept {ballot: b1.n3, slot: s1, chosen_upto: s0, size: 3}";
        assert_eq!(without_obvious_labels(message), "Accept {b1.n3, s1, chosen_upto: s0, size: 3}");
    }

    #[test]
    fn names_that_only_repeat_a_field_are_left_out() {
        for (text, shown) in [
            (
                "Answer { round: Round { restart: Restart(9), number: 23 }, ok: false }",
                "Answer {round: {restart: 9, number: 23}, ok: false}",
            ),
            ("on n4 Block(Held { value: Some(17) })", "on n4 Block(Held {value: 17})"),
            ("block: block 4, ordered: t1.n2", "block: 4, ordered: t1.n2"),
            ("pair: Pair(1, 2), next: Some((3, 4))", "pair: (1, 2), next: (3, 4)"),
            (
                "Status(Status { life: Life(1) }) (sent at 6s)",
                "Status(Status {life: 1}) (sent at 6s)",
            ),
            ("n2 ended: )", "n2 ended: )"),
        ] {
            assert_eq!(without_repeated_names(text), shown);
        }
    }
}
