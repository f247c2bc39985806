//! Shows one run: the failure, its evidence, and how to repeat it.

use super::table::with_code;
use super::timeline::Shown;
use super::{
    ShownRun, StepsLocation, cycle, footer, html_page, log, player, spacetime, table, timeline,
};
use crate::explanation::{Explanation, NodeNames};
use crate::formatting::{
    format_count, format_number, format_time, highlight_text, observed_text, property_title,
};
use crate::story::Story;
use crate::story::node_names::fold_runs_of_nodes;
use crate::story::words::{end_ns, time};
use crate::tables::{Text, Tone, reasons};
use crate::{KeptRun, ScenarioInfo};
use interregnum_core::NodeId;
use interregnum_sim::check::Highlight;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::outcome::{Observed, Outcome, PropertyOutcome, Violation};
use maud::{Html, html};
use std::collections::BTreeSet;

/// The number of first events in the table of events.
const FIRST_EVENTS: usize = 100;
/// The number of last events in that table. With the first ones, these are all that a run keeps.
const LAST_EVENTS: usize = 400;

/// Returns the page for one run. `traces` is the path of the exported traces without their file extensions. The last
/// pair has the path of the whole report's folder and the name of its results.
pub(super) fn page(
    scenario: &ScenarioInfo,
    shown: ShownRun<'_>,
    traces: &str,
    report_folder: &str,
    results_file: &str,
    version: &str,
) -> String {
    let run = shown.run;
    let title = format!("{} under seed {:#x}", scenario.title, run.outcome.seed);
    let nodes = run.outcome.nodes_drawn().unwrap_or(scenario.nodes);
    let steps = StepsLocation::ThisPage { prefix: String::new(), traces: traces.to_owned() };
    let body = html! {
        header {
            p.soft title=(version) { "Interregnum " (version.split('/').next().unwrap_or(version)) " · " a href={ (report_folder) "/index.html" } { "All results" } }
            h1 { (title) }
            @if !scenario.why.is_empty() { p.why { (scenario.why) } }
        }
        main {
            (article(shown, Some(scenario), &steps, None))
            dl {
                dt { "File" } dd { code { (scenario.path) } }
                dt { "System" } dd { (scenario.system) ", " (format_count(u64::from(nodes), "node")) }
                @if let Some(mutant) = &scenario.mutant { dt { "Planted bug" } dd { code { (mutant) } } }
                dt { "Expected" } dd { (scenario.expectation) }
            }
        }
        (footer(&format!("{report_folder}/{results_file}")))
    };
    html_page(&title, &body)
}

/// Shows one run: its story or the explanation of its failure, then `after_story`, and then the details of the explained run. With
/// `after_story`, it opens its scenario, and needs no heading of its own.
pub(super) fn article(
    shown: ShownRun<'_>,
    scenario: Option<&ScenarioInfo>,
    steps: &StepsLocation,
    after_story: Option<Html>,
) -> Html {
    let run = shown.run;
    let outcome = &shown.run.outcome;
    let class = match run.judgement.verdict {
        Verdict::Passed => "run passed",
        Verdict::Failed => "run failed",
        Verdict::Inconclusive => "run inconclusive",
    };
    let explanation = shown.explanation.cloned().unwrap_or_else(|| Explanation {
        node_names: shown.node_names.cloned().unwrap_or_default(),
        ..Explanation::of_recording(run)
    });
    let names = &explanation.node_names;
    let prefix = match steps {
        StepsLocation::ThisPage { prefix, .. } => Some(prefix.as_str()),
        _ => None,
    };
    let no_story = Story::default();
    let explained = explanation.explained(run);
    let story = explanation.story.as_ref().or(shown.story).unwrap_or(&no_story);
    let told = Shown { story, outcome: &explained.outcome, names };
    let is_first = after_story.is_some();
    html! {
        article class={ (class) @if is_first { " first" } } {
            h4.unseen[is_first] {
                (run_badge(run, scenario)) " · seed " (format!("{:#x}", outcome.seed))
                @if outcome.observed != Observed::Held { ", " (observed_text(&outcome.observed)) }
                @if let Some(drawn) = outcome.nodes_drawn() { ", " (format_count(u64::from(drawn), "node")) }
            }
            @if !is_first {
                @for reason in reasons::beside_violation(run) { p { (with_code(&names.translate(reason))) } }
                (sentence(run, &explanation))
            }
            @if let Some(reduced) = &explanation.reduced {
                @let [own, original] = [&reduced.run, run].map(|it| time(end_ns(&it.outcome)));
                p.note.small {
                    b { "This is the reduced run." } " It fails at " (own) ". The original run, of seed "
                    (format!("{:#x}", outcome.seed)) ", fails at " (original) ", perhaps on other nodes."
                }
            }
            (cycle::figure(&explained.outcome))
            (player::player(&told))
            (remarks(run, &explanation, prefix))
            @if let StepsLocation::OtherPage(address) = steps {
                p { a href=(address) { "Show the steps that led to the failure" } }
            }
            @if let Some(reduced) = &run.reduction {
                @let heading = if explanation.reduced.is_some() { "To repeat the reduced run".to_owned() } else { reduced.describe_size() };
                (command(&heading, &run.reduced_command(reduced)))
            }
            @if explanation.reduced.is_none() { (command("To repeat this run", &run.replay)) }
            @if let Some(markup) = after_story { (markup) }
            (further_parts(run, &explanation, prefix))
            (details(explained, &told, scenario, steps))
            @if explanation.reduced.is_some() {
                details.original {
                    summary { "The original run" }
                    (command("To repeat it", &run.replay))
                    @let original = Shown { story: &no_story, outcome, ..told };
                    (original.figure())
                    (details(run, &original, scenario, &StepsLocation::NotRecorded))
                }
            }
        }
    }
}

/// Says which property has failed, and how.
pub(super) fn sentence(run: &KeptRun, explanation: &Explanation) -> Html {
    html! {
        @if let Some(violation) = &explanation.explained(run).outcome.violation {
            p.sentence { b { (with_code(&property_title(violation))) ": " } (with_code(&explanation.sentence)) "." }
        }
    }
}

/// Shows the remarks on a failure. Without a story, it shows the steps if their addresses have a prefix.
fn remarks(run: &KeptRun, explanation: &Explanation, prefix: Option<&str>) -> Html {
    let outcome = &explanation.explained(run).outcome;
    let Some(violation) = &outcome.violation else { return html! {} };
    html! {
        @if let Some(reduction) = explanation.describe_reduction(run) { p.soft { (reduction) } }
        @if let Some(broken) = &violation.broken { p { (with_code(broken)) "." } }
        @if let Some(defect) = explanation.defect.as_ref().filter(|it| !it.is_empty()) { p { "The planted bug: " (defect) "." } }
        @if !explanation.is_told_by_story {
            (faults(explanation))
            @if let Some(prefix) = prefix { (spacetime::steps(explanation, prefix)) }
            (leads(explanation, prefix))
        }
        @if let Some(legend) = explanation.node_names.legend() { p.soft { (legend) } }
    }
}

/// Shows the parts of a failure that its story leaves out, and the definition of the property. The steps can fill
/// several screens, so they follow the invariants.
fn further_parts(run: &KeptRun, explanation: &Explanation, prefix: Option<&str>) -> Html {
    let outcome = &explanation.explained(run).outcome;
    let Some(violation) = &outcome.violation else { return html! {} };
    html! {
        @if explanation.is_told_by_story {
            @if let Some(prefix) = prefix { (spacetime::steps(explanation, prefix)) }
            details { summary { "All faults, and further leads" } (faults(explanation)) (leads(explanation, prefix)) }
        }
        @if violation.has_definition() {
            details {
                summary { "The definition of the property" }
                p { (violation.formula) "." }
                @for property in mentioned_properties(outcome, violation) {
                    p { (property.id) ", " (property.name) ": " (property.formula) "." }
                }
            }
        }
    }
}

fn faults(explanation: &Explanation) -> Html {
    html! {
        @if !explanation.faults.is_empty() {
            ul.faults aria-label="Faults" { @for fault in &explanation.faults { li { (fault) } } }
        }
    }
}

fn leads(explanation: &Explanation, prefix: Option<&str>) -> Html {
    let marked = |text| spacetime::with_marked_names(text, &explanation.sentence);
    html! {
        @if !explanation.waits.is_empty() {
            h5 { "Who waits for what" }
            ul.leads { @for wait in &explanation.waits { li { (wait) } } }
        }
        @if !explanation.file_rules.is_empty() {
            ul.leads aria-label="Why the files can lose that" { @for rule in &explanation.file_rules { li { (rule) } } }
        }
        @if !explanation.leads.is_empty() { ul.leads { @for lead in &explanation.leads { li { (marked(lead)) } } } }
        @if prefix.is_some() { (log::section(explanation)) }
    }
}

/// Shows the curves of a run, its recording if that belongs on this page, and its size.
fn details(
    run: &KeptRun,
    told: &Shown<'_>,
    scenario: Option<&ScenarioInfo>,
    steps: &StepsLocation,
) -> Html {
    let outcome = &run.outcome;
    let names = told.names;
    html! {
        (told.further_figures())
        (timeline::odds_section(outcome, &run.odds))
        (events_table(outcome, names))
        @if let (StepsLocation::ThisPage { prefix, traces }, Some(recording)) = (steps, &run.recording) {
            @let name_of = |process: &str| told.story.name_of(names, process);
            (spacetime::recorded(recording, prefix, scenario.map_or(&[], |scenario| &scenario.notation), &name_of))
            p.soft {
                "Open these events in other tools: "
                a href={ (traces) ".trace.json" } { "trace events" } " for Perfetto and "
                a href={ (traces) ".shiviz.log" } { "a log" } " for ShiViz."
            }
        }
        details {
            summary { "Length, fingerprint and random choices" }
            dl {
                dt { "Length" }
                dd { (format_count(outcome.events, "event")) ", " (format_time(outcome.virtual_ns)) }
                dt { "Fingerprint" } dd { code { (outcome.fingerprint) } }
                @for (name, value) in &outcome.drawn { dt { (name) } dd { (names.translate(&fold_runs_of_nodes(value))) } }
            }
        }
    }
}

/// Returns the badge of a run. If a scenario with a planted bug passes with a violation, it expects this violation.
fn run_badge(run: &KeptRun, scenario: Option<&ScenarioInfo>) -> Html {
    let has_planted_bug = scenario.is_some_and(|scenario| scenario.mutant.is_some());
    table::text(&match run.judgement.verdict {
        Verdict::Passed if has_planted_bug && run.outcome.violation.is_some() => {
            Text::toned(Tone::Good, "caught")
        }
        verdict => Text::verdict(Some(verdict)),
    })
}

fn command(heading: &str, line: &str) -> Html {
    html! {
        details.again {
            summary { (heading) }
            pre { code { (command_words(line)) } }
            button.copy type="button" hidden { "Copy" }
        }
    }
}

/// Returns a command line whose options and versions are not broken at a hyphen.
fn command_words(command: &str) -> Html {
    html! {
        @for (index, word) in command.split(' ').enumerate() {
            @if index > 0 { " " }
            @if word.contains('-') && !word.contains('/') { span.word { (word) } } @else { (word) }
        }
    }
}

/// Returns the other properties that the definition of the violated one mentions, such as `RI1`.
fn mentioned_properties<'o>(
    outcome: &'o Outcome,
    violation: &Violation,
) -> impl Iterator<Item = &'o PropertyOutcome> {
    let words: BTreeSet<&str> = violation.formula.split(|c: char| !c.is_alphanumeric()).collect();
    outcome.properties.iter().filter(move |property| {
        property.id != violation.invariant && words.contains(property.id.as_str())
    })
}

/// Shows the time line as a table, for readers who cannot see the picture.
pub(super) fn events_table(outcome: &Outcome, names: &NodeNames) -> Html {
    let (first, last) = first_and_last(outcome);
    let event_count = (outcome.highlights.len() as u64).saturating_add(outcome.highlights_left_out);
    let left_out = event_count - (first.len() + last.len()) as u64;
    html! {
        @if event_count > 0 {
            details {
                summary { "Time line as a table" }
                div.scroll { table {
                    thead { tr {
                        th.n { "Time" } th { "Node" } th { "Event" } th { "Details" }
                    } }
                    tbody {
                        @for event in first { (event_row(event, names)) }
                        @if left_out > 0 {
                            tr { td {} td {} td colspan="2" { "… " (format_number(left_out)) " events not shown …" } }
                        }
                        @for event in last { (event_row(event, names)) }
                    }
                } }
            }
        }
    }
}

/// Returns the first and the last events, without those that were left out between them.
fn first_and_last(outcome: &Outcome) -> (&[Highlight], &[Highlight]) {
    let events = &outcome.highlights;
    let gap_start =
        if outcome.highlights_left_out > 0 { outcome.highlights_gap } else { events.len() };
    let first = &events[..gap_start.min(FIRST_EVENTS).min(events.len())];
    let after_gap = if gap_start < events.len() { gap_start } else { first.len() };
    (first, &events[after_gap.max(events.len().saturating_sub(LAST_EVENTS))..])
}

fn event_row(event: &Highlight, names: &NodeNames) -> Html {
    html! {
        tr {
            td.n { (format_time(event.at_ns)) }
            td { @if let Some(node) = event.node { (names.of_node(NodeId(node))) } }
            td { (highlight_text(event.kind)) } td { (names.translate(&fold_runs_of_nodes(&event.what))) }
        }
    }
}
