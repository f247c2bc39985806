use super::{neighbour, recorded};
use crate::test_data;
use interregnum_sim::campaign::recording::{FailureRecording, NeighbourRun};
use interregnum_sim::outcome::TraceLine;

fn line(number: u64, process: &str, kind: &str, cause: Option<u64>) -> TraceLine {
    TraceLine {
        line: number,
        event: number / 2,
        at_ns: number * 1_000,
        kind: kind.to_owned(),
        process: Some(process.to_owned()),
        what: format!("what {number}"),
        peer: None,
        cause,
        state: None,
    }
}

fn recording(lines: Vec<TraceLine>) -> FailureRecording {
    FailureRecording { total: lines.len() as u64, lines, neighbour: None, interrupted: false }
}

fn page(recording: &FailureRecording) -> String {
    recorded(recording, "r2-", &[], &str::to_owned).into_string()
}

#[test]
fn each_row_has_its_own_address() {
    let page = page(&recording((0..5).map(|n| line(n, "n0", "fired", None)).collect()));
    let ids: Vec<_> =
        page.split(" id=\"").skip(1).map(|rest| rest.split('"').next().unwrap()).collect();
    assert_eq!(ids, ["r2-e0", "r2-e0-1", "r2-e1", "r2-e1-1", "r2-e2"]);
}

#[test]
fn an_arrow_goes_from_its_cause_and_a_bar_to_the_restart() {
    let page = page(&recording(vec![
        line(0, "n0", "sent", None),
        line(1, "n0", "crashed", None),
        line(2, "n1", "delivered", Some(0)),
        line(3, "n0", "dropped", None),
        line(4, "n0", "booted", None),
    ]));
    // The first row of the grid has the names of the lanes.
    assert!(
        page.contains(r#"style="grid-row:2/4"><line x1="20" y1="0" x2="60" y2="100%">"#),
        "{page}"
    );
    assert!(page.contains(r#"class="bar isdown" style="left:20px;grid-row:3/6""#), "{page}");
}

#[test]
fn a_long_recording_says_what_is_missing_and_has_a_bounded_size() {
    let numbers = (0..4_500).chain(4_600..5_000);
    let lines = numbers.map(|n| line(n, &format!("n{}", n % 60), "fired", None)).collect();
    let page = page(&FailureRecording { total: 5_000, ..recording(lines) });
    assert!(
        page.contains("700 of the 5,000 lines")
            && page.contains("after 100 lines that are not shown")
    );
    assert!(page.len() < 500_000, "{}", page.len());
}

/// A stored file may contain anything: causes that come later, lines in the wrong order, missing processes.
#[test]
fn inconsistent_recordings_can_be_drawn() {
    let mut lines: Vec<_> = (0..50).map(|n| test_data::line(50 - n, Some(n * 7 % 50))).collect();
    lines[3].process = None;
    lines[4].process = Some("n".to_owned());
    lines[5].line = u64::MAX;
    lines[6].at_ns = u64::MAX;
    assert!(!page(&recording(lines)).contains("<b> `"), "escaped");
}

/// An interrupted search does not show that there is no such run.
#[test]
fn an_interrupted_search_is_not_an_unsuccessful_one() {
    let mut recording = recording(Vec::new());
    let page = |recording: &FailureRecording| neighbour::section(recording).into_string();
    assert!(page(&recording).contains("No similar run without the failure was found."));
    recording.interrupted = true;
    let interrupted_page = page(&recording);
    assert!(
        interrupted_page
            .contains("The search for a similar run that did not fail was interrupted."),
        "{interrupted_page}"
    );
    assert!(!interrupted_page.contains("No similar run"), "{interrupted_page}");
    // Older results do not have this field.
    let mut stored = serde_json::to_value(&recording).unwrap();
    stored.as_object_mut().unwrap().remove("interrupted").unwrap();
    assert!(!serde_json::from_value::<FailureRecording>(stored).unwrap().interrupted);
}

#[test]
fn two_runs_are_compared_line_by_line() {
    let same = line(1, "n0", "fired", None);
    let mut later = same.clone();
    later.line = 2;
    later.at_ns = 999;
    let mut recording = neighbour_of(vec![line(0, "n0", "booted", None), same]);
    let neighbour = recording.neighbour.as_mut().unwrap();
    neighbour.differs_at = 1;
    neighbour.here = vec![line(0, "n0", "booted", None), line(1, "n1", "sent", None), later];
    recording.total = 100;
    let page = neighbour::section(&recording).into_string();
    assert!(page.contains("Both runs continue") && !page.contains("failed"), "{page}");
    let rows: Vec<_> = page.split("<tr class=\"").skip(1).map(|row| &row[..4]).collect();
    assert_eq!(rows, ["same", "part", "same"], "{page}");
    assert!(page.contains("<b class=\"sign\">+</b>") && !page.contains("<b class=\"sign\">−</b>"));
}

/// Returns the neighbour of a run with three lines.
fn neighbour_of(there: Vec<TraceLine>) -> FailureRecording {
    let neighbour = NeighbourRun {
        what: "without the planted bug".to_owned(),
        seed: 3,
        fingerprint: "f".to_owned(),
        differs_at: 3,
        alike: false,
        here: (0..3).map(|n| line(n, "n0", "fired", None)).collect(),
        there,
        meanwhile: Vec::new(),
    };
    FailureRecording { neighbour: Some(neighbour), total: 3, lines: Vec::new(), interrupted: false }
}

/// Lines that the other run has after the failure are not a difference between the runs.
#[test]
fn lines_after_the_failure_are_no_difference() {
    let there = (0..6).map(|n| line(n, "n0", "fired", None)).collect();
    let mut recording = neighbour_of(there);
    let page = neighbour::section(&recording).into_string();
    let rows: Vec<_> = page.split("<tr class=\"").skip(1).map(|row| &row[..4]).collect();
    assert_eq!(rows, ["same", "same", "same", "gap\"", "part", "othe", "othe"], "{page}");
    assert!(
        page.contains("this run has already failed") && !page.contains("Both runs continue"),
        "{page}"
    );
    assert!(
        page.contains("the same up to the failure") && !page.contains("is the first difference")
    );
    recording.total = 10;
    let page = neighbour::section(&recording).into_string();
    assert!(!page.contains("failed") && page.contains("Both runs continue"), "{page}");
}

#[test]
fn without_a_known_difference_none_is_shown() {
    let mut recording = neighbour_of(Vec::new());
    let neighbour = recording.neighbour.as_mut().unwrap();
    neighbour.alike = true;
    neighbour.here = Vec::new();
    neighbour.differs_at = 4_000_000;
    recording.total = 9_000_000;
    let page = neighbour::section(&recording).into_string();
    assert!(page.contains("No difference was found in the first 4,000,000 lines"), "{page}");
    assert!(!page.contains("is the first difference") && !page.contains("<table"), "{page}");
}

#[test]
fn long_texts_in_a_comparison_are_folded_away() {
    let mut recording = neighbour_of(vec![line(3, "n0", "sent", None)]);
    let neighbour = recording.neighbour.as_mut().unwrap();
    neighbour.there[0].what = "x".repeat(301);
    neighbour.here[0].what = "y".repeat(300);
    let page = neighbour::section(&recording).into_string();
    let folded =
        format!("<details><summary>{}…</summary>{}</details>", "x".repeat(300), "x".repeat(301));
    assert!(page.contains(&folded) && page.matches("<details>").count() == 1, "{page}");
}
