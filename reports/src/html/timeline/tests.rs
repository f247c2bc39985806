use super::*;
use crate::test_data;
use interregnum_sim::check::{Curve, Highlight};
use interregnum_sim::run::outcome::Observed;

/// Returns the part of a page that shows this curve in a run of ten seconds with these events.
fn page_with(curve: Curve, highlights: &[Highlight]) -> String {
    let mut run = test_data::outcome(1, Observed::Violated, 0);
    run.virtual_ns = 10_000_000_000;
    run.highlights = highlights.to_vec();
    run.curves = vec![curve];
    let run = test_data::summary("t", 1, &[run]).kept.remove(0);
    let page = figures(&run, 3).into_string();
    page.rsplit_once("<figure>").unwrap().1.to_owned()
}

#[test]
fn a_curve_is_shown_with_faults_and_marks() {
    let at = |seconds: u64, kind, what: &str| Highlight {
        at_ns: seconds * 1_000_000_000,
        node: None,
        kind,
        what: what.to_owned(),
    };
    let crash = [
        at(4, HighlightKind::FaultBegan, "fault 0: crash on {n1}"),
        at(6, HighlightKind::FaultEnded, "fault 0: crash ended"),
    ];
    let mut curve = Curve::new("Training loss", "nats", 2);
    curve.points = vec![(0, 1_100), (4_000_000_000, 400), (9_000_000_000, 250)];
    curve.marks = vec![(6_000_000_000, "rollback to step 40".to_owned())];
    let page = page_with(curve.clone(), &crash);
    let values = "11 nats at first, 2.5 nats at the end, between 2.5 and 11 nats";
    assert_eq!(page.matches(values).count(), 2, "in the caption and for screen readers: {page}");
    assert!(page.contains("<title>6s rollback to step 40</title>"), "{page}");
    assert!(page.contains("fault 0: crash on {n1}") && page.contains("fill-opacity"), "{page}");
    assert!(!page.contains("logarithmic"), "{page}");
    curve.push(9_500_000_000, 10);
    let without_events = page_with(curve, &[]);
    assert!(without_events.contains("The scale is logarithmic"), "{without_events}");
}

#[test]
fn the_course_of_a_campaign_has_a_chart_for_each_series() {
    let series = [
        ("runs", vec![(0, 0), (20, 700), (40, 1_500)]),
        ("<b>", vec![(u64::MAX, u64::MAX), (0, 0)]),
        ("findings", Vec::new()),
    ];
    let page = course_figure("Course", 40, &series).into_string();
    assert!(page.contains("runs: <b>1,500</b>") && page.contains("&lt;b&gt;: <b>0</b>"), "{page}");
    assert!(page.contains("\n40s\n") && page.contains("\n1.5k\n"), "{page}");
    for end in [0, 3_600, u64::MAX] {
        assert_eq!(course_figure("", end, &series).into_string().matches("<polyline").count(), 3);
    }
}
