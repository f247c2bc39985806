//! Chooses among the lines that servers have printed.

use super::NEAR_NS;
use crate::formatting::printable_text;
use crate::story::printed_lines::{MAX_LINE_CHARS, quote, without_time};
use interregnum_core::{Activity, NodeId, NodeSet};
use interregnum_sim::campaign::recording::LogLine;
use interregnum_sim::record::severity::Severity;
use std::collections::{BTreeMap, BTreeSet};

/// A word with more lines is no key of a failure.
const MAX_LINES_OF_KEY: usize = 30;
/// The most lines with a key that have the same pattern.
const MAX_SIMILAR_LINES: usize = 3;
/// The number of characters by which a line is recognised in a quotation.
const QUOTED_CHARS: usize = 40;

/// A printed line, or something that has happened to a program.
pub(super) struct Line<'t> {
    pub(super) at_ns: u64,
    pub(super) node: NodeId,
    pub(super) text: &'t str,
    pub(super) is_printed: bool,
    pub(super) is_exit: bool,
    takes_role: bool,
    pub(super) severity: Severity,
    pattern: String,
}

impl Line<'_> {
    /// Returns true for a line such as "recovered 122 entries".
    pub(super) fn tells_recovery(&self) -> bool {
        let text = without_time(self.text).to_lowercase();
        text.contains(char::is_numeric)
            && ["recovered", "restored", "replayed"].iter().any(|word| text.contains(word))
    }

    pub(super) fn describe(&self, host: &str) -> String {
        if self.is_printed {
            quote(host, self.text, MAX_LINE_CHARS)
        } else {
            format!("{host} {}", printable_text(self.text))
        }
    }
}

pub(super) struct Lines<'t> {
    pub(super) all: Vec<Line<'t>>,
    /// The index of each offered line leads to that of its offer.
    pub(super) offers: BTreeMap<usize, usize>,
}

impl<'t> Lines<'t> {
    pub(super) fn of(outputs: &'t [(u64, NodeId, Activity)]) -> Self {
        let mut all = Vec::<Line<'t>>::new();
        for &(at_ns, node, ref activity) in outputs {
            if matches!(activity, Activity::ChangesRole { .. })
                && let Some(line) = all.iter_mut().rfind(|line| line.node == node)
            {
                line.takes_role = true;
            }
            let (Activity::Prints(text) | Activity::Exits(text) | Activity::Undergoes(text)) =
                activity
            else {
                continue;
            };
            let printed = LogLine::of(activity);
            all.push(Line {
                at_ns,
                node,
                text,
                is_printed: printed.is_some(),
                is_exit: matches!(activity, Activity::Exits(_)),
                takes_role: false,
                severity: printed.map_or(Severity::Ordinary, |_| Severity::of(text)),
                pattern: printed.map_or_else(|| text.clone(), LogLine::pattern),
            });
        }
        all.retain(|line| !line.text.trim().is_empty());
        Self { all, offers: BTreeMap::new() }
    }

    pub(super) fn indices(&self, is_wanted: impl Fn(&Line<'_>) -> bool) -> Vec<usize> {
        (0..self.all.len()).filter(|index| is_wanted(&self.all[*index])).collect()
    }

    /// Finds a line that a failure quotes, from the index `first` on. The quoted time is rounded, and the text is escaped.
    pub(super) fn find_quoted(
        &self,
        first: usize,
        at_ns: u64,
        node: NodeId,
        text: &str,
    ) -> Option<usize> {
        let letters =
            |text: &str| String::from_iter(text.chars().filter(char::is_ascii_alphabetic).take(12));
        let mut near =
            self.indices(|it| it.is_printed && it.node == node && it.at_ns.abs_diff(at_ns) < 1_000);
        near.retain(|index| *index >= first && !self.offers.contains_key(index));
        near.into_iter().min_by_key(|index| letters(self.all[*index].text) != letters(text))
    }

    /// Of several lines at that instant, the sentence of the failure quotes the one that matters.
    pub(super) fn of_evidence(&self, node: NodeId, at_ns: u64, sentence: &str) -> Option<usize> {
        let own = self.indices(|line| line.is_printed && line.node == node && line.at_ns == at_ns);
        let is_quoted = |index: &usize| {
            sentence.contains(&format!("`{:.QUOTED_CHARS$}", self.all[*index].text))
        };
        let with_role = own.iter().copied().rfind(|index| self.all[*index].takes_role);
        own.iter().copied().find(is_quoted).or(with_role).or(own.last().copied())
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && !"_-".contains(it))
}

/// Returns the indices of the lines with the first word of these texts that names one thing, such as an order.
pub(super) fn with_key(lines: &[Line<'_>], texts: &[&str], hosts: &BTreeSet<String>) -> Vec<usize> {
    let is_key = |word: &&str| {
        word.len() >= 4 && word.contains(|it: char| it.is_ascii_digit()) && !hosts.contains(*word)
    };
    for key in texts.iter().flat_map(|text| words(without_time(text))).filter(is_key) {
        let has_key = |index: &usize| {
            let text = lines[*index].text;
            words(without_time(text)).any(|word| word == key)
                && !texts.iter().any(|own| text.ends_with(own))
        };
        let mut found = Vec::from_iter((0..lines.len()).filter(has_key));
        if (1..=MAX_LINES_OF_KEY).contains(&found.len()) {
            let mut counts = BTreeMap::<_, usize>::new();
            found.retain(|index| {
                let count = counts.entry(&lines[*index].pattern).or_default();
                *count += 1;
                *count <= MAX_SIMILAR_LINES
            });
            return found;
        }
    }
    Vec::new()
}

/// The circumstances that make a line worth showing.
pub(super) struct Interest<'i> {
    pub(super) nodes: NodeSet,
    /// Lines from before this time show what is usual.
    pub(super) first_fault_ns: u64,
    pub(super) hang_ns: Option<u64>,
    /// The periods of the told faults and of the evidence.
    pub(super) periods: &'i [(u64, u64)],
}

/// Returns the indices of the most telling lines, the best first, each with the number of lines like it on its node.
pub(super) fn most_telling(lines: &[Line<'_>], interest: &Interest<'_>) -> Vec<(usize, usize)> {
    let early = lines.iter().take_while(|line| line.at_ns < interest.first_fault_ns);
    let usual = BTreeSet::from_iter(early.map(|line| &line.pattern));
    let mut kinds = BTreeMap::<_, Vec<usize>>::new();
    let mut last_lines = BTreeMap::new();
    for (index, line) in
        lines.iter().enumerate().filter(|(_, line)| interest.nodes.contains(line.node))
    {
        kinds.entry((line.node, &line.pattern)).or_default().push(index);
        last_lines.insert(line.node, index);
    }
    let is_near = |index: &usize| {
        interest.periods.iter().any(|(from, to)| (*from..=*to).contains(&lines[*index].at_ns))
    };
    let is_at_hang = |index: &usize| {
        let period =
            interest.hang_ns.map(|at_ns| at_ns.saturating_sub(NEAR_NS / 10)..at_ns + 2 * NEAR_NS);
        period.is_some_and(|period| period.contains(&lines[*index].at_ns))
    };
    let mut rated = Vec::new();
    for ((node, pattern), indices) in kinds {
        let at_hang = indices.iter().copied().find(is_at_hang);
        let near = at_hang.or_else(|| indices.iter().copied().find(is_near));
        let index = near.unwrap_or(indices[indices.len() - 1]);
        let rating = 2 * u8::from(near.is_some())
            + 2 * u8::from(!usual.contains(pattern))
            + 2 * u8::from(at_hang.is_some())
            + 2 * u8::from(lines[index].severity >= Severity::Warning)
            + u8::from(last_lines[&node] == index)
            + u8::from(indices.len() <= 2);
        if rating >= 4 {
            rated.push((rating, index, indices.len()));
        }
    }
    rated.sort_unstable_by(|one, other| other.cmp(one));
    let mut patterns = BTreeSet::new();
    rated.retain(|(_, index, _)| patterns.insert(&lines[*index].pattern));
    rated.into_iter().map(|(_, index, count)| (index, count)).collect()
}
