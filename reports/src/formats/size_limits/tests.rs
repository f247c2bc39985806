use super::*;
use crate::documents::{self, ReportFile};
use crate::json::CommandResults;
use crate::{audit::AuditResults, test_data};
use interregnum_sim::check::Evidence;
use interregnum_sim::outcome::Observed;

/// Returns a run with this number of lines. Each line was caused by the one before.
fn run_with_lines(lines: u64, process: impl Fn(u64) -> String) -> KeptRun {
    let mut summary = test_data::summary("t", 1, &[test_data::outcome(1, Observed::Violated, 1)]);
    let mut run = summary.kept.pop().unwrap();
    let line = |number: u64| TraceLine {
        process: Some(process(number)),
        peer: None,
        what: "w".to_owned(),
        state: None,
        kind: "sent".to_owned(),
        at_ns: 5,
        ..test_data::line(number, number.checked_sub(1))
    };
    let lines: Vec<_> = (0..lines).map(line).collect();
    let total = lines.len() as u64;
    run.recording = Some(FailureRecording { total, lines, neighbour: None, interrupted: false });
    run
}

fn files_of(run: &KeptRun) -> Vec<ReportFile> {
    let mut summary = test_data::summary("t", 1, &[test_data::outcome(1, Observed::Violated, 1)]);
    summary.kept = vec![run.clone()];
    documents::of_run(&CommandResults::of(&[summary]), None, "1.0.0").unwrap()
}

/// Returns the size of all reports on a run, and the note on its page about data that was left out.
fn size_of(run: &KeptRun) -> (usize, String) {
    let files = files_of(run);
    let page = &files.last().unwrap().text;
    let note =
        page.split("<p>to keep this report short, it leaves out ").nth(1).unwrap_or_default();
    let note = note.split("</p>").next().unwrap().to_owned();
    (files.iter().map(|file| file.text.len()).sum(), note)
}

/// The size of the reports stays in proportion to that of the results. This also applies to an audit.
#[test]
fn reports_stay_in_proportion_to_the_results() {
    let many_processes =
        run_with_lines(3_000, |number| format!("n{}/p{}", number % 250, number / 250));
    let mut many_facts = run_with_lines(660, |_| "n1".to_owned());
    let fact = Evidence { at_ns: 5, node: Some(1), what: "w".to_owned() };
    many_facts.outcome.violation.as_mut().unwrap().evidence = vec![fact; 6_000];
    let mut large_state = run_with_lines(660, |_| "n1".to_owned());
    large_state.recording.as_mut().unwrap().lines[0].state = Some("s".repeat(500_000));
    let mut long_names = run_with_lines(660, |number| format!("n{number}{}", "x".repeat(2_000)));
    long_names.outcome.violation = None;
    for (run, left_out, max_bytes) in [
        (many_processes, "2,300 of its recorded lines", 8_000_000),
        (many_facts, "5,700 of the facts in its evidence", 8_000_000),
        (large_state, "", 8_000_000),
        (long_names, "", 40_000_000),
    ] {
        let (size, note) = size_of(&run);
        assert!(size < max_bytes, "{left_out}: {size}");
        assert_eq!(note, left_out);
        let mut audit: AuditResults = test_data::audit();
        audit.rows.truncate(1);
        audit.rows[0].failed = Some(run);
        let files = documents::of_audit(&audit).unwrap();
        assert!(files.iter().map(|file| file.text.len()).sum::<usize>() < max_bytes, "{left_out}");
        assert!(files.iter().any(|file| file.text.contains(left_out)));
    }
}

#[test]
fn a_state_is_shown_in_full_once() {
    let mut run = run_with_lines(300, |_| "n1".to_owned());
    run.recording.as_mut().unwrap().lines[0].state = Some(format!("{}END", "s".repeat(5_000)));
    let files = files_of(&run);
    let page = &files.last().unwrap().text;
    assert_eq!(page.matches("sEND").count(), 1);
}

#[test]
fn normal_results_stay_complete() {
    let summaries = test_data::summaries();
    assert_eq!(limit_summaries(&summaries), summaries);
    let audit = test_data::audit();
    assert_eq!(limit_audit(&audit), audit);
}
