//! Computes the words that all failures of one kind share. The id of a finding is a hash of them.
//!
//! The words up to the first semicolon identify a finding. To reword a description, change only its values and the part
//! after that semicolon, or change the explanation.
//!
//! All crashes of real programs have the same description. So their identities also have *details*: the kind of the server,
//! the signal, and the words of the line that reports the error.

use super::{Cause, EndingKind, Violation};
use crate::record::severity::Severity;

/// The text before the details. A description without values has no semicolon.
pub(crate) const DETAILS_MARK: &str = "; ";
/// The most words of a line that count. A long line is cut at a place that depends on its values.
const MAX_LINE_WORDS: usize = 16;
/// The words of a timestamp that have no digits.
const CALENDAR_WORDS: [&str; 21] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "Mon",
    "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "AM", "PM",
];

/// Returns the words that all failures of this kind share.
pub(super) fn identity_of(violation: &Violation) -> String {
    let words = without_values(&violation.what);
    match details_of(violation) {
        Some(details) => format!("{words}{DETAILS_MARK}{details}"),
        None => words,
    }
}

/// Returns the words that tell failures of real programs apart. Other failures have none.
pub(crate) fn details_of(violation: &Violation) -> Option<String> {
    let lines = Vec::from_iter(violation.recent_lines().filter(|text| !text.trim().is_empty()));
    let mut words = Vec::new();
    let line = match &violation.cause {
        Cause::Program { host, action, ending, .. } => {
            words.push(host.rsplit_once('-').map_or(&**host, |(kind, _)| kind));
            words.extend(words_of_line(action).filter(|word| word.starts_with("SIG")));
            // A signal can come after any line.
            ending.and_then(|ending| error_line(&lines, ending == EndingKind::Exit))
        }
        Cause::ForbiddenLine { line, .. } => {
            words.extend(words_of_line(line).take(MAX_LINE_WORDS));
            // There are lines only if the forbidden one announces them, as a traceback does.
            error_line(&lines, false).or(lines.first().map(|first| (*first).to_owned()))
        }
        // A command ends with its verdict.
        Cause::Command { ending: Some(EndingKind::Exit), .. }
            if !violation.last_lines.is_empty() =>
        {
            lines.last().map(|last| (*last).to_owned())
        }
        _ => return None,
    };
    let line = line.unwrap_or_default();
    words.extend(words_of_line(&line).take(MAX_LINE_WORDS));
    Some(words.join(" "))
}

/// Returns the line that reports an error. A dump begins with its cause, and a traceback ends with it.
fn error_line(lines: &[&str], may_be_last: bool) -> Option<String> {
    // The indented lines of a traceback quote source code, which may have any words.
    let has = |text: &str, severity| !text.starts_with(' ') && Severity::of(text) == severity;
    let fatal = lines.iter().position(|text| has(text, Severity::Fatal));
    let error = lines.iter().rposition(|text| has(text, Severity::Error));
    let last = lines.len().checked_sub(1).filter(|_| may_be_last);
    let index = fatal.or(error).or(last)?;
    match lines.get(index + 1) {
        Some(next) if lines[index].ends_with(':') => Some(format!("{} {next}", lines[index])),
        _ => Some(lines[index].to_owned()),
    }
}

/// Returns the words of a printed line, without numbers, dates, paths and words in single quotes. Capitals and brackets are no
/// sign of a value here, because of names such as `ValueError`, and of logs in JSON.
fn words_of_line(line: &str) -> impl Iterator<Item = &str> {
    let is_value = |word: &str| {
        word.contains(|c: char| c.is_ascii_digit() || c == '…')
            || word.starts_with(['\'', '/'])
            || !word.contains(char::is_alphabetic)
            || CALENDAR_WORDS.contains(&word)
    };
    let words = line.split(|c: char| c.is_whitespace() || ",:;=()[]{}\"`".contains(c));
    words.filter(move |word| !is_value(word))
}

/// Returns the words of a text. A word with a digit or a capital letter is a value and becomes `#`, and so does
/// everything in brackets. Several values in a row become a single `#`.
pub(crate) fn without_values(text: &str) -> String {
    let mut words: Vec<&str> = Vec::new();
    let mut open_brackets = 0_u32;
    // The part after a semicolon describes the circumstances.
    for word in text.split(';').next().unwrap_or_default().split_whitespace() {
        let count =
            |brackets: [char; 3]| u32::try_from(word.matches(brackets).count()).unwrap_or(u32::MAX);
        let opened = count(['(', '{', '[']);
        let closed = count([')', '}', ']']);
        let is_value = open_brackets > 0
            || opened > 0
            || word.contains(|c: char| c.is_ascii_digit() || c.is_uppercase());
        open_brackets = open_brackets.saturating_add(opened).saturating_sub(closed);
        let word = if is_value { "#" } else { word.trim_end_matches([',', ':', '.']) };
        if words.last() != Some(&word) || word != "#" {
            words.push(word);
        }
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::QuotedLine;

    /// Returns the details of a failure whose program has just printed these lines.
    fn details(cause: Cause, lines: &[&str]) -> Option<String> {
        let quote = |text: &&str| QuotedLine { at_ns: 0, node: 1, text: (*text).to_owned() };
        details_of(&Violation {
            cause,
            last_lines: lines.iter().map(quote).collect(),
            ..Violation::default()
        })
    }

    fn program(host: &str, action: &str, ending: EndingKind) -> Cause {
        Cause::Program { node: 1, host: host.into(), action: action.into(), ending: Some(ending) }
    }

    #[test]
    fn a_crash_has_its_server_and_its_error_as_details() {
        let exit = &program("db-1", "exits with status 1", EndingKind::Exit);
        let signal = &program("my-cache-0", "is killed by SIGSEGV", EndingKind::Signal);
        let traceback = ["Traceback (most recent call last):", "  panic()", "KeyError: 'a'", "bye"];
        let json = r#"{"level":"fatal","ts":"Jan 5 10:00:01","msg":"log is torn","index":7}"#;
        for (cause, lines, expected) in [
            (exit, &traceback[..], "db KeyError"),
            (exit, &[json], "db level fatal ts msg log is torn index"),
            (exit, &["main panicked at a.rs:1:2:", "no vote"], "db main panicked at a.rs no vote"),
            (exit, &["/tmp/abc has 3 holes"], "db has holes"),
            (signal, &["serving"], "my-cache SIGSEGV"),
        ] {
            assert_eq!(details(cause.clone(), lines).as_deref(), Some(expected));
        }
        let line = "panic: term 3 is stale".to_owned();
        let forbidden = Cause::ForbiddenLine { node: 1, pattern: "^panic".to_owned(), line };
        assert_eq!(details(forbidden, &[]).unwrap(), "panic term is stale");
        assert_eq!(details(Cause::Check, &[]), None);
    }

    #[test]
    fn values_are_replaced_and_words_are_kept() {
        for (text, expected) in [
            (
                "two entries for s25: the one chosen in b11.n1 and one in b12.n3",
                "two entries for # the one chosen in # and one in #",
            ),
            (
                "n3 answers Get { key: 6 } of c3 not as the replay does",
                "# answers # of # not as the replay does",
            ),
            ("it took 3s; the key held Some(3) or None", "it took #"),
            // Stored findings have the ids of earlier wordings.
            ("allows that client 5: Read(0) gave 3; the key held 4", "allows that client # gave #"),
            (
                "allows that client 5's Read(0) gave 3; before it, the key held 4",
                "allows that client # gave #",
            ),
            ("(unbalanced", "#"),
            (") after", ") after"),
            ("", ""),
        ] {
            assert_eq!(without_values(text), expected);
        }
    }
}
