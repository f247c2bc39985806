//! Creates the pages for an audit: a table of all planted bugs, and a page for each run that failed.

use super::{
    KeptRun, ReportFile, bug_file_name, command_badge, finding_badge, footer, html_page, run,
};
use crate::audit::{AuditResults, AuditedBug, result_label};
use crate::formatting::{format_count, format_number};
use crate::reasons;
use interregnum_sim::check::Finding;
use interregnum_sim::run::verdict::Verdict;
use maud::{Markup, html};

pub(super) fn pages(audit: &AuditResults) -> Vec<ReportFile> {
    let mut pages: Vec<_> = audit
        .rows
        .iter()
        .flat_map(|row| [(row, row.failed.as_ref(), ""), (row, row.failed_twin_run(), "-sound")])
        .filter_map(|(row, run, suffix)| Some(bug_page(row, run?, suffix, &audit.of)))
        .collect();
    let body = html! {
        (header(audit))
        main { (bugs_table(audit)) (exempt_bugs(audit)) }
        (footer("audit.json"))
    };
    let text = html_page(&format!("Audit: {}", audit.command_verdict().label()), &body);
    pages.push(ReportFile { path: "index.html".to_owned(), text });
    pages
}

fn page_path(row: &AuditedBug, suffix: &str) -> String {
    format!("runs/{}.html", bug_file_name(&row.bug.id, suffix))
}

fn header(audit: &AuditResults) -> Markup {
    let counts: Vec<_> = audit
        .result_counts()
        .into_iter()
        .filter(|(_, count)| *count > 0)
        .map(|(id, count)| format!("{} {}", format_number(count), result_label(id)))
        .collect();
    html! {
        header {
            p.soft { "Interregnum " (audit.of) }
            h1 {
                (command_badge(audit.command_verdict())) " · Audit of "
                (format_count(audit.rows.len() as u64, "planted bug"))
            }
            p { (counts.join(", ")) "." }
            p.soft {
                "An audit plants one bug at a time. The property named in the bug's row must catch it. "
                "The sound twin is the same scenario without the bug. It must pass with the same seeds."
            }
            @if audit.interrupted { p.badge.inconclusive { "? Interrupted: rows may be missing." } }
            @if let Some(error) = &audit.error { p.badge.failed { "✘ " (error) } }
        }
    }
}

fn bugs_table(audit: &AuditResults) -> Markup {
    html! {
        section.scenario {
            div.scroll { table {
                thead { tr {
                    th { "Verdict" } th { "Planted bug" } th { "Spec name" } th { "Caught by" } th.n { "Seeds" }
                    th.n { "Had effect" } th { "Without the bug" }
                } }
                tbody { @for row in &audit.rows { (bug_row(row)) } }
            } }
            p.soft { "Had effect: how often the planted bug changed the behaviour of a machine in these seeds." }
        }
    }
}

fn bug_row(row: &AuditedBug) -> Markup {
    let expected = &row.bug.expected;
    html! {
        tr {
            td { (result_badge(row)) }
            td {
                @if row.failed.is_some() { a href=(page_path(row, "")) { (row.bug.id) } }
                @else { (row.bug.id) }
                span.formula { (row.bug.defect) }
            }
            td { (row.bug.spec) }
            td {
                (row.caught_by().unwrap_or("–"))
                @if row.caught_by() != Some(expected) { " (" (expected) " must catch it)" }
            }
            td.n { (format_number(row.seeds)) }
            td.n { (row.deviations.map_or("–".to_owned(), format_number)) }
            td {
                @match (&row.twin, row.failed_twin_run()) {
                    (_, Some(_)) => a href=(page_path(row, "-sound")) { "✘ failed" },
                    (Some(twin), None) => (
                        reasons::of_twin(twin).unwrap_or_else(|| format!("✔ {} held", format_number(twin.seeds)))
                    ),
                    (None, None) => "–",
                }
            }
        }
    }
}

fn result_badge(row: &AuditedBug) -> Markup {
    let text = row.result_text();
    match row.verdict() {
        Verdict::Passed => html! { span.badge.passed { "✔ " (text) } },
        Verdict::Inconclusive => html! { span.badge.inconclusive { "? " (text) } },
        Verdict::Failed => html! { span.badge.failed { "✘ " (text) } },
    }
}

fn exempt_bugs(audit: &AuditResults) -> Markup {
    html! {
        @if !audit.exempt.is_empty() {
            section.scenario {
                h2 { "Bugs that a system cannot have" }
                dl { @for exempt in &audit.exempt {
                    dt { (exempt.id) " (" (exempt.spec) ")" } dd { (exempt.why) }
                } }
            }
        }
    }
}

/// Returns the page for a failing run of a planted bug or of its sound twin.
fn bug_page(row: &AuditedBug, run: &KeptRun, suffix: &str, version: &str) -> ReportFile {
    let is_sound = !suffix.is_empty();
    let title = match is_sound {
        false => format!("{} under seed {:#x}", row.bug.id, run.outcome.seed),
        true => format!("{} without its bug under seed {:#x}", row.bug.id, run.outcome.seed),
    };
    let traces = format!("../traces/{}", bug_file_name(&row.bug.id, suffix));
    let steps = super::StepsLocation::ThisPage { prefix: String::new(), traces };
    let body = html! {
        header {
            p.soft { "Interregnum " (version) " · " a href="../index.html" { "All results" } }
            h1 { (title) }
            p { b { "Planted: " } (row.bug.defect) @if is_sound { " (not planted in this run)" } }
            @if let Some(scenario) = &row.case { p.why { (scenario.title) ": " (scenario.why) } }
            dl {
                dt { "Spec name" } dd { (row.bug.spec) }
                dt { "Must be caught by" }
                dd {
                    (row.bug.expected)
                    @if !row.bug.also.is_empty() {
                        "; other properties that may catch it first: " (row.bug.also.join(", "))
                    }
                }
                @if let Some(why) = reasons::of_bug(row) { dt { "Problem" } dd { (why) } }
                @if let Some(scenario) = &row.case {
                    dt { "System" } dd { (scenario.system) ", " (format_count(u64::from(scenario.nodes), "node")) }
                }
            }
        }
        main {
            (run::article(super::ShownRun { run, explanation: None }, row.case.as_ref(), &steps))
            (checked_properties(run))
        }
        (footer("../audit.json"))
    };
    ReportFile { path: page_path(row, suffix), text: html_page(&title, &body) }
}

/// Shows every property that was exercised in this run.
fn checked_properties(run: &KeptRun) -> Markup {
    html! {
        section.scenario {
            h2 { "Properties checked in this run" }
            div.scroll { table {
                thead { tr {
                    th { "Id" } th { "Property" } th { "Verdict" } th.n { "Exercised" } th.n { "Last exercised" }
                } }
                tbody { @for property in &run.outcome.properties {
                    @if property.verdict != Finding::NotExercised { tr {
                        td { (property.id) }
                        td { (property.name) span.formula { (property.formula) } }
                        td { (finding_badge(property.verdict)) }
                        td.n { (format_number(property.exercised)) }
                        td.n { (property.last_exercised_ns.map_or("–".to_owned(), crate::formatting::format_time)) }
                    } }
                } }
            } }
            (super::scenario::faults_table(run.outcome.faults.iter().map(|fault| {
                (fault.kind.as_str(), fault.offered, fault.fired, fault.bit)
            })))
        }
    }
}
