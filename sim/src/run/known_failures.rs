//! Recognises the failures that the user has set aside, and keeps them from hiding others.

use super::Run;
use crate::check::Failure;
use crate::cluster::clock::TrueTime;
use crate::outcome::{Observed, Violation};
use crate::system::{NodeKind, System};
use std::collections::BTreeMap;

/// What the patterns of a programs file say about a run.
pub(super) struct KnownFailures {
    /// Each pattern, with true if it has matched a failure.
    pub(super) patterns: Vec<(String, bool)>,
    /// The failure of the run, if a pattern matches it.
    pub(super) violation: Option<Violation>,
}

impl<S: System> Run<'_, S> {
    /// Replaces a known failure of the run by the first other one that the checks have seen, if there is one.
    pub(super) fn look_past_known_failure(&mut self, observed: &mut Observed) -> KnownFailures {
        let Some((first, at)) = self.timeline.observers.failure.clone() else {
            return KnownFailures {
                patterns: self.programs.match_known_failures(None),
                violation: None,
            };
        };
        let mut known = self.match_patterns(&first, at);
        if !self.is_known(&first, at) {
            return known;
        }
        let now = self.timeline.time();
        self.timeline.observers.judge_so_far(&self.cluster, now);
        for failure in std::mem::take(&mut self.timeline.observers.report.later_failures) {
            // A check may have held it back, and patterns see the lines of its own moment.
            let latest_evidence = failure.evidence.iter().map(|evidence| evidence.at_ns).max();
            if self.is_known(&failure, latest_evidence.map_or(now, TrueTime)) {
                continue;
            }
            *observed =
                if failure.is_liveness_failure() { Observed::Stalled } else { Observed::Violated };
            self.timeline.observers.replace_failure(failure, now);
            known.violation = None;
            break;
        }
        known
    }

    fn is_known(&self, failure: &Failure, at: TrueTime) -> bool {
        self.match_patterns(failure, at).violation.is_some()
            || self.system.is_known_failure(failure)
    }

    fn match_patterns(&self, failure: &Failure, at: TrueTime) -> KnownFailures {
        let violation = Violation::new(failure.clone(), at, 0);
        let match_sentence = |sentence: &str| {
            self.programs.match_known_failures(Some(&message_of(&violation, sentence)))
        };
        let mut patterns = match_sentence(&self.sentence_of(&violation));
        // A quoted line may have a word such as `n0`, which that sentence has replaced by a host name.
        let with_numbers = match_sentence(&violation.describe(&|node| node.to_string()));
        for ((_, is_matched), (_, is_matched_with_numbers)) in patterns.iter_mut().zip(with_numbers)
        {
            *is_matched |= is_matched_with_numbers;
        }
        let is_known = patterns.iter().any(|(_, is_matched)| *is_matched);
        KnownFailures { patterns, violation: is_known.then_some(violation) }
    }

    /// Returns the sentence of a failure with the names that reports give to the nodes.
    pub(super) fn sentence_of(&self, violation: &Violation) -> String {
        let hosts =
            BTreeMap::from_iter(NodeKind::host_names(self.view().system.description().node_kinds));
        violation.describe(&|node| hosts.get(&node).cloned().unwrap_or_else(|| node.to_string()))
    }
}

/// Returns the text that a pattern of known failures sees.
fn message_of(violation: &Violation, sentence: &str) -> String {
    let mut message = format!("{}: {sentence}", violation.invariant);
    for text in violation.recent_lines() {
        message += &format!("\n{text}");
    }
    message
}

/// The note shows if a pattern has matched more than the user wanted. It has no numbers, so that similar notes count as one.
pub(super) fn describe_known(sentence: &str) -> String {
    let sentence = sentence.split("; ").next().unwrap_or_default();
    let words =
        sentence.split(' ').map(|word| if word.starts_with(char::is_numeric) { "…" } else { word });
    format!("this failure is known: {}", Vec::from_iter(words).join(" "))
}
