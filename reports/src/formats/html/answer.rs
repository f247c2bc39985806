//! Opens the report of a scenario with its answer: the violation, the broken limit, or the main measures.

use super::run;
use super::table::with_code;
use crate::explanation::Explanation;
use crate::tables::reasons;
use crate::{KeptRun, ScenarioSummary};
use interregnum_sim::outcome::verdict::Verdict;
use maud::{Html, html};

/// The most measures in the answer for many seeds.
const MAX_MEASURES: usize = 3;

/// `first` is the run that the page shows first.
pub(super) fn answer(summary: &ScenarioSummary, first: Option<&KeptRun>) -> Html {
    if let Some(run) = first.filter(|run| run.outcome.violation.is_some()) {
        let stored = summary.explanation(run).cloned();
        let explanation = stored.unwrap_or_else(|| Explanation::of_recording(run));
        return html! {
            (run::sentence(run, &explanation))
            @for reason in reasons::beside_violation(run) { p { (with_code(&summary.node_names.translate(reason))) } }
        };
    }
    let limits = summary.describe_broken_limits();
    html! {
        @if !limits.is_empty() {
            p.sentence { b { (limits.join(" ")) } " No property was violated." }
        } @else if summary.verdict() != Some(Verdict::Passed) {
            p.sentence { b { (with_code(&summary.node_names.translate(&reasons::of_scenario(summary)))) "." } }
        } @else {
            p.sentence { (main_measures(summary).join(" ")) }
        }
    }
}

pub(super) fn main_measures(summary: &ScenarioSummary) -> Vec<String> {
    if let Some(sentences) = summary.measures_of_only_run() {
        return sentences;
    }
    let headlines = summary.distributions.headlines();
    let mut sentences = Vec::new();
    for measure in headlines.iter().filter(|it| !it.is_always_zero()).take(MAX_MEASURES) {
        let median = measure.format(measure.percentile(50));
        let worst = measure.describe_worst();
        sentences.push(format!("{}: {median} in the median, and {worst} at worst.", measure.title));
    }
    sentences
}
