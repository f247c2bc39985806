//! Creates the pages for an audit: a table of all planted bugs, and a page for each run that failed.

use super::{KeptRun, ReportFile, bug_file_name, footer, html_page, run, table, trace_files};
use crate::FaultSum;
use crate::audit::{AuditResults, AuditedBug};
use crate::formatting::format_count;
use crate::tables::{self, Text, reasons};
use maud::{Html, html};
use std::cmp::Reverse;

/// Returns the pages and traces for an audit. `index.html` comes last.
pub(crate) fn of_audit(audit: &AuditResults) -> Vec<ReportFile> {
    let mut files = Vec::new();
    for row in &audit.rows {
        for (run, suffix) in [(row.failed.as_ref(), ""), (row.failed_twin_run(), "-sound")] {
            let Some(run) = run else { continue };
            files.extend(trace_files(&bug_file_name(&row.bug.id, suffix), run));
            files.push(bug_page(row, run, suffix, &audit.of));
        }
    }
    let body = html! {
        (header(audit))
        main { (bugs_table(audit)) (exempt_bugs(audit)) }
        (footer("audit.json"))
    };
    let text = html_page(&format!("Audit: {}", audit.command_verdict().label()), &body);
    files.push(ReportFile { path: "index.html".to_owned(), text });
    files
}

fn page_path(row: &AuditedBug, suffix: &str) -> String {
    format!("runs/{}.html", bug_file_name(&row.bug.id, suffix))
}

fn header(audit: &AuditResults) -> Html {
    html! {
        header {
            p.soft { "Interregnum " (audit.of) }
            h1 { (table::text(&Text::command_verdict(audit.command_verdict()))) " · Audit of " (tables::count_bugs(audit)) }
            p.soft {
                "An audit plants one bug at a time. The property named in the bug's row must catch it. "
                "The sound twin is the same scenario without the bug. It must pass with the same seeds."
            }
            @if audit.interrupted { p.badge.inconclusive { "? Interrupted: rows may be missing." } }
            @if let Some(error) = &audit.error { p.badge.failed { "✘ " (error) } }
        }
    }
}

fn bugs_table(audit: &AuditResults) -> Html {
    let mut rows: Vec<_> = audit.rows.iter().collect();
    rows.sort_by_key(|row| Reverse(row.verdict()));
    let link =
        |row: &AuditedBug, is_sound| Some(page_path(row, if is_sound { "-sound" } else { "" }));
    html! {
        section.scenario {
            (table::section(&tables::planted_bugs(rows.into_iter(), link)))
            p.soft { "Had effect: how often the planted bug changed the behaviour of a machine in these seeds." }
        }
    }
}

fn exempt_bugs(audit: &AuditResults) -> Html {
    html! {
        @if !audit.exempt.is_empty() {
            section.scenario {
                h2 { "Bugs that a system cannot have" }
                dl { @for exempt in &audit.exempt {
                    dt { (exempt.id) } dd { (exempt.why) }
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
            p.soft title=(version) { "Interregnum " (version.split('/').next().unwrap_or(version)) " · " a href="../index.html" { "All results" } }
            h1 { (title) }
            p { b { "Planted: " } (row.bug.defect) @if is_sound { " (not planted in this run)" } }
            @if let Some(scenario) = &row.case { p.why { (scenario.title) ": " (scenario.why) } }
            dl {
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
            (run::article(super::ShownRun::new(run, None), row.case.as_ref(), &steps, None))
            (checked_properties(run))
        }
        (footer("../audit.json"))
    };
    ReportFile { path: page_path(row, suffix), text: html_page(&title, &body) }
}

fn checked_properties(run: &KeptRun) -> Html {
    let faults = run
        .outcome
        .faults
        .iter()
        .map(|it| (&*it.kind, FaultSum { offered: it.offered, fired: it.fired, bit: it.bit }));
    html! {
        @for section in &tables::properties(run.outcome.properties.iter()) { (table::section(section)) }
        (table::folded_section(&tables::faults(faults)))
    }
}
