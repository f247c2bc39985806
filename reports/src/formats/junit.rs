//! Writes results as JUnit XML, which most CI systems read.
//!
//! Each scenario is a test suite. It has one test case for its verdict, and one for each property over all seeds. So
//! the names and the number of test cases do not depend on the seeds. A failed case describes the failed runs, and
//! `system-out` contains the command lines that repeat them.
//!
//! ```text
//! passed, held, caught           a case with nothing in it
//! failed, violated               <failure>
//! inconclusive, unknown          <error type="inconclusive">, so that it does not count as passed
//! not exercised, not judged      <skipped>
//! ```
//!
//! Jenkins, GitLab and GitHub group cases by their class name, so it is made of the names of the folders and the file:
//! `scenarios.paxos.pair` for `scenarios/paxos/pair.json`. The suite and the attribute `file` have the path itself.
//!
//! The properties of a suite have the mean and the worst value of each measure as numbers, such as `goodput.worst_ppm`.
//!
//! All durations are zero, because the document must depend only on scenarios, seeds and version.

use crate::audit::{AuditResults, AuditedBug};
use crate::formatting::{self, format_count, printable};
use crate::json::CommandResults;
use crate::tables::{doubts_about_servers, reasons, why_not_judged};
use crate::terminal::{TerminalStyle, failure, failure_in};
use crate::{KeptRun, PropertySum, ScenarioSummary};
use interregnum_sim::campaign::audit::CatchResult;
use interregnum_sim::check::Finding;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::system::MeasureUnit;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use std::io;
use std::time::Duration;

/// Returns the document for the results of a command.
///
/// # Errors
/// Returns an error of the XML serializer.
pub fn of_run(results: &CommandResults<'_>, version: &str) -> io::Result<String> {
    let mut report = Report::new("interregnum run");
    report
        .add_test_suites(results.summaries.iter().map(|summary| scenario_suite(summary, version)));
    report.add_test_suites(command_problems(results.interrupted, results.error, results.doubts));
    serialize(report)
}

/// Returns the document for an audit. Each system is a suite, with one case for each planted bug and one for its sound
/// twin.
///
/// # Errors
/// Returns an error of the XML serializer.
pub fn of_audit(audit: &AuditResults) -> io::Result<String> {
    let mut report = Report::new("interregnum audit");
    let mut suites: Vec<TestSuite> = Vec::new();
    let mut add = |id: &str, mut case: TestCase| {
        let system = id.split('/').next().unwrap_or(id);
        let name = xml_text(&format!("audit {system}"));
        case.set_classname(name.as_str());
        let index = suites.iter().position(|suite| suite.name.as_str() == name);
        let index = index.unwrap_or_else(|| {
            let mut suite = TestSuite::new(name.as_str());
            suite.add_property(("version", audit.of.as_str()));
            suites.push(suite);
            suites.len() - 1
        });
        suites[index].add_test_case(case);
    };
    for row in &audit.rows {
        add(&row.bug.id, bug_case(row));
        if let Some(case) = twin_case(row) {
            add(&row.bug.id, case);
        }
    }
    for exempt in &audit.exempt {
        let why = format!("does not apply: {}", exempt.why);
        add(&exempt.id, TestCase::new(xml_text(&exempt.id), skipped_status(&why)));
    }
    report.add_test_suites(suites);
    report.add_test_suites(command_problems(audit.interrupted, audit.error.as_deref(), &[]));
    serialize(report)
}

/// Returns the XML text. Every element gets a time, because some readers print `NaN` without one.
fn serialize(mut report: Report) -> io::Result<String> {
    report.set_time(Duration::ZERO);
    for suite in &mut report.test_suites {
        suite.set_time(Duration::ZERO);
        for case in &mut suite.test_cases {
            case.set_time(Duration::ZERO);
        }
    }
    report.to_string().map_err(io::Error::other)
}

/// Returns a suite for problems of the whole command, if there are any.
fn command_problems(
    interrupted: bool,
    error: Option<&str>,
    doubts: &[String],
) -> Option<TestSuite> {
    let interruption = interrupted.then_some("not all requested runs were made");
    let interruption = interruption.map(|why| ("interrupted", inconclusive(why, why)));
    let error = error.map(|why| non_success(NonSuccessKind::Error, "internal error", why, why));
    let error = error.map(|status| ("internal error", status));
    let doubts = doubts.iter().map(|why| ("proof", inconclusive(why, why)));
    let mut suite = TestSuite::new("interregnum");
    for (name, status) in interruption.into_iter().chain(error).chain(doubts) {
        let mut case = TestCase::new(name, status);
        case.set_classname("interregnum");
        suite.add_test_case(case);
    }
    (!suite.test_cases.is_empty()).then_some(suite)
}

fn scenario_suite(summary: &ScenarioSummary, version: &str) -> TestSuite {
    let scenario = &summary.case;
    let path = xml_text(&scenario.path);
    let mut suite = TestSuite::new(path.as_str());
    let hash = scenario.hash.to_string();
    let seeds = summary.describe_seeds();
    for (name, value) in [
        ("title", Some(&scenario.title)),
        ("system", Some(&scenario.system)),
        ("planted bug", scenario.mutant.as_ref()),
        ("expected", Some(&scenario.expectation)),
        ("seeds", Some(&seeds)),
        ("scenario hash", Some(&hash)),
    ] {
        suite.add_properties(value.map(|value| (name.to_owned(), xml_text(value))));
    }
    suite.add_property(("version", version));
    for measure in &summary.distributions.0 {
        let Some(name) = &measure.name else { continue };
        let unit = match measure.unit {
            MeasureUnit::Ns => "_ns",
            MeasureUnit::Ppm => "_ppm",
            _ => "",
        };
        for (figure, value) in
            [("mean", measure.mean_with_decimals()), ("worst", Some(measure.worst.to_string()))]
        {
            let name = xml_text(&format!("{name}.{figure}{unit}"));
            suite.add_properties(value.map(|value| (name, value)));
        }
    }
    let class_name = class_name(&path);
    for mut case in std::iter::once(verdict_case(summary))
        .chain(summary.properties.iter().map(|sum| property_case(summary, sum)))
    {
        case.set_classname(class_name.as_str());
        case.extra.insert("file".into(), path.as_str().into());
        suite.add_test_case(case);
    }
    suite
}

/// Returns the class name for the cases of a scenario.
///
/// Jenkins splits a class name at its last dot into a package and a class. So dots separate folders, and dots in the
/// names of folders and files are replaced.
fn class_name(path: &str) -> String {
    let names = path.strip_suffix(".json").unwrap_or(path).split(['/', '\\']);
    let names = names.filter(|name| !["", ".", ".."].contains(name));
    names.map(|name| name.replace('.', "_")).collect::<Vec<_>>().join(".")
}

fn verdict_case(summary: &ScenarioSummary) -> TestCase {
    let shown: Vec<_> = summary.runs_to_explain().collect();
    let status = match summary.verdict() {
        Some(Verdict::Passed) => TestCaseStatus::success(),
        Some(Verdict::Failed) => {
            failed("failed", &reasons::of_scenario(summary), &failures_text(summary, &shown))
        }
        Some(Verdict::Inconclusive) | None => {
            inconclusive(&reasons::of_scenario(summary), &failures_text(summary, &shown))
        }
    };
    let doubts = doubts_about_servers(summary);
    let replays = shown.iter().map(|run| &*run.replay);
    test_case("verdict", status, doubts.iter().map(String::as_str).chain(replays))
}

/// Returns the case for a property over all seeds of a scenario.
///
/// If the scenario expects a failure, a violated property is a success, unless a run with this violation failed.
/// Otherwise a scenario with a planted bug would fail because the bug was caught. `system-out` then says that the
/// violation was expected.
fn property_case(summary: &ScenarioSummary, sum: &PropertySum) -> TestCase {
    let total = &sum.total;
    let runs = format_count(summary.runs, "run");
    let has_violated = |run: &&KeptRun| {
        let violation = run.outcome.violation.as_ref();
        violation.is_some_and(|violation| violation.invariant == total.id)
    };
    let mut shown: Vec<_> = summary.kept.iter().filter(has_violated).collect();
    let status = match total.verdict {
        Finding::Held => TestCaseStatus::success(),
        Finding::NotExercised => skipped_status(&format!(
            "not exercised in {runs}: no situation occurred in which it could have failed"
        )),
        Finding::NotJudged => skipped_status(&format!("not judged: {}", why_not_judged(summary))),
        Finding::Unknown => {
            let why = "in some run the checker reached its limit without a result";
            inconclusive(why, &failures_text(summary, &shown))
        }
        Finding::Violated | Finding::InconsistentEvidence
            if summary.expects_failure() && !shown.iter().any(|run| is_failed(run)) =>
        {
            shown = summary.runs_to_explain().filter(has_violated).collect();
            TestCaseStatus::success()
        }
        finding @ (Finding::Violated | Finding::InconsistentEvidence) => {
            let violation = shown.first().and_then(|run| run.outcome.violation.as_ref());
            let message = violation.map_or(total.formula.as_str(), |violation| &violation.what);
            let count = format!("in {} of {runs}", formatting::format_number(sum.violated_runs));
            let mut body = failures_text(summary, &shown);
            let hidden = sum.violated_runs.saturating_sub(shown.len() as u64);
            if hidden > 0 {
                body.push_str(&format!("\n{} not shown here\n", format_count(hidden, "more run")));
            }
            failed(formatting::finding_text(finding), &format!("{message} ({count})"), &body)
        }
    };
    let is_expected_failure =
        total.verdict != Finding::Held && matches!(status, TestCaseStatus::Success { .. });
    let name = format!("{} {}", total.id, total.name);
    let mut case = test_case(&name, status, shown.iter().map(|run| &*run.replay));
    if is_expected_failure {
        let finding = formatting::finding_text(total.verdict);
        let lines = case.system_out.as_deref().unwrap_or_default();
        case.system_out = Some(format!("{finding}, as the scenario expects\n{lines}").into());
    }
    case
}

fn is_failed(run: &KeptRun) -> bool {
    run.judgement.verdict == Verdict::Failed
}

fn bug_case(row: &AuditedBug) -> TestCase {
    let shown = row.failed.as_ref().map_or(String::new(), |run| failure(TerminalStyle::PLAIN, run));
    let body = format!("{}: {}\n{shown}", row.bug.id, row.bug.defect);
    let status = match reasons::of_bug(row) {
        None => TestCaseStatus::success(),
        Some(why) if row.catch == Some(CatchResult::Inconclusive) => inconclusive(&why, &body),
        Some(why) => failed(row.result_id(), &why, &body),
    };
    test_case(&row.bug.id, status, row.replay.as_deref())
}

fn twin_case(row: &AuditedBug) -> Option<TestCase> {
    let twin = row.twin.as_ref()?;
    let status = match (reasons::of_twin(twin), &twin.failed) {
        (None, _) => TestCaseStatus::success(),
        (Some(why), Some(run)) => failed("twin_failed", &why, &failure(TerminalStyle::PLAIN, run)),
        (Some(why), None) => inconclusive(&why, &why),
    };
    Some(test_case(&format!("{} (sound twin)", row.bug.id), status, row.twin_replay()))
}

fn failures_text(summary: &ScenarioSummary, shown: &[&KeptRun]) -> String {
    let texts: Vec<_> =
        shown.iter().map(|run| failure_in(TerminalStyle::PLAIN, summary, run)).collect();
    texts.join("\n")
}

fn test_case<'c>(
    name: &str,
    status: TestCaseStatus,
    replay_commands: impl IntoIterator<Item = &'c str>,
) -> TestCase {
    let mut case = TestCase::new(xml_text(name), status);
    let lines: String = replay_commands.into_iter().map(|line| xml_text(line) + "\n").collect();
    if !lines.is_empty() {
        case.set_system_out(lines);
    }
    case
}

fn failed(type_name: &str, message: &str, body: &str) -> TestCaseStatus {
    non_success(NonSuccessKind::Failure, type_name, message, body)
}

fn inconclusive(message: &str, body: &str) -> TestCaseStatus {
    non_success(NonSuccessKind::Error, "inconclusive", message, body)
}

fn non_success(kind: NonSuccessKind, type_name: &str, message: &str, body: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    let lines: Vec<_> = body.lines().map(xml_text).collect();
    status.set_type(type_name).set_message(xml_text(message)).set_description(lines.join("\n"));
    status
}

fn skipped_status(why: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::skipped();
    status.set_message(xml_text(why));
    status
}

/// Replaces characters that XML cannot contain.
fn xml_text(text: &str) -> String {
    let is_char = |c: char| !matches!(c, '\u{fffe}' | '\u{ffff}');
    text.chars().map(printable).map(|c| if is_char(c) { c } else { '·' }).collect()
}

#[cfg(test)]
mod tests;
