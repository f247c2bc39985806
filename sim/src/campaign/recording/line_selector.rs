//! Selects the lines of a long trace to keep: the last ones, the evidence, and lines with names from the failure.

use super::upper_half;
use crate::cluster::seen::EventKind;
use crate::run::outcome::{Outcome, TraceLine};
use crate::run::trace::Recorder;
use interregnum_core::Fingerprint;
use std::collections::{BTreeSet, VecDeque};

/// The number of last lines to keep.
const MAX_LAST_LINES: usize = 400;
/// The largest number of lines to keep from the times of the evidence.
const MAX_EVIDENCE_LINES: usize = 100;
/// The number of lines with names from the failure to keep, from the beginning and again from the end.
const MAX_NAMED_LINES: usize = 40;
/// These names are searched only in this many last lines.
const MAX_SEARCHED_LINES: u64 = 300_000;
/// If fewer lines than this have two of the names, lines with one name are relevant, too.
const MIN_WITH_TWO_NAMES: usize = 6;
/// A number with at least this many digits is a value that a client wrote. Shorter ones occur everywhere.
const MIN_VALUE_DIGITS: usize = 4;
/// The largest number of stored fingerprints, one for each line. Another run can be compared only up to there.
const MAX_COMPARED_LINES: usize = 4_000_000;

/// The names in the description of a failure, such as `s25`, `b11.n1` and `c3/r3`, and long numbers, which are values
/// of clients. Names of nodes are left out because they are too common.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FailureNames(BTreeSet<String>);

impl FailureNames {
    /// Returns the names in the description of a failure.
    #[must_use]
    pub fn of(failed: &Outcome) -> Self {
        let what = failed.violation.as_ref().map_or("", |violation| violation.what.as_str());
        Self(words(what).filter(|word| is_name(word)).map(str::to_owned).collect())
    }

    /// Returns the number of different names in `text`.
    #[must_use]
    pub fn count_in(&self, text: &str) -> usize {
        let names: BTreeSet<&str> = words(text).filter(|word| self.0.contains(*word)).collect();
        names.len()
    }

    /// Splits `text` at these names. Each part comes with true if it is the first occurrence of a name.
    #[must_use]
    pub fn split<'t>(&self, text: &'t str) -> Vec<(&'t str, bool)> {
        let (mut parts, mut end, mut seen) = (Vec::new(), 0, BTreeSet::new());
        for name in words(text).filter(|word| self.0.contains(*word)) {
            if seen.insert(name) {
                let start = name.as_ptr().addr() - text.as_ptr().addr();
                parts.extend([(&text[end..start], false), (name, true)]);
                end = start + name.len();
            }
        }
        parts.push((&text[end..], false));
        parts
    }

    /// Returns the number of names that a relevant text must contain. It is 2 if there are enough texts with two names,
    /// and 1 otherwise.
    #[must_use]
    pub const fn required_names(&self, texts_with_two: usize) -> usize {
        if texts_with_two >= MIN_WITH_TWO_NAMES { 2 } else { 1 }
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_name_character = |c: char| c.is_ascii_alphanumeric() || "._/#".contains(c);
    text.split(move |c| !is_name_character(c))
        .map(|word| word.trim_matches('.'))
        .filter(|w| !w.is_empty())
}

fn is_name(word: &str) -> bool {
    let is_number = word.bytes().all(|b| b.is_ascii_digit());
    if is_number {
        return word.len() >= MIN_VALUE_DIGITS;
    }
    let is_node = word.strip_prefix('n').is_some_and(|n| n.bytes().all(|b| b.is_ascii_digit()));
    let begins_with_letter = word.bytes().next().is_some_and(|b| b.is_ascii_alphabetic());
    begins_with_letter && !is_node && word.bytes().any(|b| b.is_ascii_digit())
}

/// Keeps the last lines, the lines of the evidence, and lines with names from the failure.
///
/// Each line is first one of the last lines. When newer lines push it out, it is kept only if it is relevant. A line
/// with two names is more relevant than a line with one, but few lines may have two. So both lists are kept, and
/// [`LineSelector::lines`] chooses at the end.
pub(super) struct LineSelector {
    last: VecDeque<TraceLine>,
    evidence_lines: Vec<TraceLine>,
    names: FailureNames,
    /// Lines with at least one name.
    with_one_name: FirstAndLast,
    /// Lines with at least two names. They are in `with_one_name`, too.
    with_two_names: FirstAndLast,
    /// The times of the evidence, in nanoseconds.
    evidence_times: BTreeSet<u64>,
    pub(super) fingerprints: Vec<u64>,
    /// The number of lines in the whole run, if known. Most early lines then need no text.
    expected_line_count: Option<u64>,
    /// The time of the violation, if the run went on after it. Later lines are not kept.
    until_ns: Option<u64>,
    /// The number of lines up to the failure.
    pub(super) line_count: u64,
    /// The fingerprint up to the last line.
    fingerprint: Option<Fingerprint>,
}

impl LineSelector {
    pub(super) fn new(failed: &Outcome) -> Self {
        let violation = failed.violation.as_ref();
        let evidence = violation.into_iter().flat_map(|violation| &violation.evidence);
        // Each event of the run is a line of its trace.
        let event_counts = EventKind::ALL.iter().filter_map(|kind| failed.counts.get(kind.name()));
        let expected_line_count: u64 = event_counts.sum();
        let until_ns = violation.filter(|it| it.event < failed.events).map(|it| it.at_ns);
        // Lines are not counted by time, but each event has at least one.
        let expected_line_count =
            violation.filter(|_| until_ns.is_some()).map_or(expected_line_count, |it| it.event);
        Self {
            until_ns,
            last: VecDeque::new(),
            evidence_lines: Vec::new(),
            names: FailureNames::of(failed),
            with_one_name: FirstAndLast::default(),
            with_two_names: FirstAndLast::default(),
            evidence_times: evidence.map(|event| event.at_ns).collect(),
            fingerprints: Vec::new(),
            expected_line_count: Some(expected_line_count).filter(|lines| *lines > 0),
            line_count: 0,
            fingerprint: None,
        }
    }

    /// Returns true if this run differs from the failed one.
    pub(super) fn differs_from(&self, failed: &Outcome) -> bool {
        self.fingerprint.is_some_and(|fingerprint| fingerprint != failed.fingerprint)
    }

    /// Returns the selected lines in their order.
    pub(super) fn lines(self) -> Vec<TraceLine> {
        let in_last = self.last.iter().filter(|line| self.names.count_in(&line.what) > 1).count();
        let required = self.names.required_names(self.with_two_names.len() + in_last);
        let relevant = if required > 1 { self.with_two_names } else { self.with_one_name };
        let mut early: Vec<_> = self.evidence_lines.into_iter().chain(relevant.lines()).collect();
        early.sort_by_key(|line| line.line);
        early.into_iter().chain(self.last).collect()
    }

    /// Keeps a line that is no longer among the last ones, if it is relevant.
    fn keep_if_relevant(&mut self, old: TraceLine) {
        if self.evidence_times.contains(&old.at_ns) {
            if self.evidence_lines.len() < MAX_EVIDENCE_LINES {
                self.evidence_lines.push(old);
            }
            return;
        }
        match self.names.count_in(&old.what) {
            0 => {}
            1 => self.with_one_name.keep(old),
            _ => {
                self.with_one_name.keep(old.clone());
                self.with_two_names.keep(old);
            }
        }
    }
}

/// The first and the last lines of a long list.
#[derive(Default)]
struct FirstAndLast {
    first: Vec<TraceLine>,
    last: VecDeque<TraceLine>,
}

impl FirstAndLast {
    fn keep(&mut self, line: TraceLine) {
        if self.first.len() < MAX_NAMED_LINES {
            self.first.push(line);
            return;
        }
        self.last.push_back(line);
        if self.last.len() > MAX_NAMED_LINES {
            self.last.pop_front();
        }
    }

    fn len(&self) -> usize {
        self.first.len() + self.last.len()
    }

    fn lines(self) -> impl Iterator<Item = TraceLine> {
        self.first.into_iter().chain(self.last)
    }
}

impl Recorder for LineSelector {
    fn wants(&mut self, line: u64, at_ns: u64, fingerprint: Fingerprint) -> bool {
        self.fingerprint = Some(fingerprint);
        if self.until_ns.is_some_and(|until_ns| at_ns > until_ns) {
            return false;
        }
        self.line_count = line + 1;
        if self.fingerprints.len() < MAX_COMPARED_LINES {
            self.fingerprints.push(upper_half(fingerprint));
        }
        let needed_lines =
            if self.names.0.is_empty() { MAX_LAST_LINES as u64 } else { MAX_SEARCHED_LINES };
        let is_early =
            self.expected_line_count.is_some_and(|line_count| line + needed_lines < line_count);
        !is_early || self.evidence_times.contains(&at_ns)
    }

    fn wants_states(&self) -> bool {
        true
    }

    fn repeats_states_after(&self) -> u64 {
        MAX_LAST_LINES as u64 / 2
    }

    fn take(&mut self, line: TraceLine) {
        self.last.push_back(line);
        if self.last.len() <= MAX_LAST_LINES {
            return;
        }
        if let Some(old) = self.last.pop_front() {
            self.keep_if_relevant(old);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_words_with_letters_and_digits_but_no_nodes() {
        let named: Vec<_> =
            words("n4's promise for b3.n2 leaves out s163, in b2.n0. At 2.5s c3/r3 and 17")
                .filter(|word| is_name(word))
                .collect();
        assert_eq!(named, ["b3.n2", "s163", "b2.n0", "c3/r3"]);
        let names = FailureNames(named.into_iter().map(str::to_owned).collect());
        let value = "Read gave Value(Some(12884901965)) after 2.077668s; the key held Some(20)";
        let named: Vec<_> = words(value).filter(|word| is_name(word)).collect();
        assert_eq!(named, ["12884901965"], "a long number is a value");
        let counts =
            ["Accepted { ballot: b2.n0, slot: s163 }", "slot: s163, upto: s163", "s16 b2.n01"]
                .map(|text| names.count_in(text));
        assert_eq!(counts, [2, 1, 0]);
    }

    fn line(number: u64, what: &str) -> TraceLine {
        TraceLine {
            line: number,
            event: number,
            at_ns: number,
            kind: "sent".to_owned(),
            process: None,
            peer: None,
            what: what.to_owned(),
            cause: None,
            state: None,
        }
    }

    fn kept(names: &[&str], lines: impl Iterator<Item = TraceLine>) -> Vec<u64> {
        let mut selector = LineSelector {
            last: VecDeque::new(),
            evidence_lines: Vec::new(),
            names: FailureNames(names.iter().map(|name| (*name).to_owned()).collect()),
            with_one_name: FirstAndLast::default(),
            with_two_names: FirstAndLast::default(),
            evidence_times: [7].into(),
            fingerprints: Vec::new(),
            expected_line_count: None,
            until_ns: None,
            line_count: 0,
            fingerprint: None,
        };
        lines.for_each(|line| selector.take(line));
        selector.lines().into_iter().map(|line| line.line).collect()
    }

    /// A recording keeps the evidence, the lines with names from the failure, and the end.
    #[test]
    fn a_recording_keeps_the_relevant_lines() {
        let what = |number: u64| match number {
            number if number % 100 == 1 => "s31 b4",
            number if number % 10 == 1 => "b4",
            _ => "other",
        };
        let lines = || (0..10_000).map(|number| line(number, what(number)));
        let kept_of = |names: &[&str]| kept(names, lines());
        let both = kept_of(&["s31", "b4"]);
        // Line 7 is evidence. Of the lines before the end, 96 have both names, and the first and last 40 of these are
        // kept.
        assert_eq!(both[..4], [1, 7, 101, 201]);
        assert_eq!(both.len(), 1 + 2 * MAX_NAMED_LINES + MAX_LAST_LINES);
        let one = kept_of(&["b4", "never"]);
        assert_eq!(one[..4], [1, 7, 11, 21], "where no line has two, one is enough");
        assert_eq!(kept_of(&[]).len(), 1 + MAX_LAST_LINES);
    }
}
