use super::*;
use crate::story::scene::{Condition, NodeStates};
use crate::story::{Breach, Moment, MomentKind};
use crate::test_data;
use interregnum_core::NodeId;
use interregnum_sim::check::{Curve, Highlight, HighlightKind, HolderTerm, RoleLane};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::{Observed, RowSubject, TimeLineRow};
use interregnum_sim::run::latency::{Latency, LatencyBucket, Outage};

const SECOND: u64 = 1_000_000_000;
const RED: &str = "fill=\"#B42318\"";

/// Returns the pictures of a run of ten seconds, whose calm phase begins after nine.
fn page_with(change: impl FnOnce(&mut Outcome, &mut Story)) -> String {
    let mut outcome = test_data::outcome(1, Observed::Held, 0);
    outcome.virtual_ns = 10 * SECOND;
    let kind = HighlightKind::Calm;
    outcome.highlights =
        vec![Highlight { at_ns: 9 * SECOND, node: None, kind, what: String::new(), fault: None }];
    let node = |node| NodeStates {
        node,
        name: format!("n{node}"),
        groups: String::new(),
        conditions: vec![(SECOND, Condition::Down), (2 * SECOND, Condition::Runs)],
        descriptions: Vec::new(),
        states: Vec::new(),
    };
    let mut story = Story { nodes: (0..3).map(node).collect(), ..Story::default() };
    change(&mut outcome, &mut story);
    let shown = Shown { story: &story, outcome: &outcome, names: &NodeNames::default() };
    html! { (shown.figure()) (shown.further_figures()) }.into_string()
}

fn page_of(change: impl FnOnce(&mut Outcome)) -> String {
    page_with(|outcome, _| change(outcome))
}

/// Returns faults that begin a second apart.
fn faults(count: u64) -> Vec<Moment> {
    let fault = |number: u64| Moment {
        at_ns: number * SECOND,
        until_ns: Some(number * SECOND + 1),
        kind: MomentKind::Fault,
        what: format!("crash {number}"),
        ..Moment::default()
    };
    (0..count).map(fault).collect()
}

fn has_label(page: &str, label: &str) -> bool {
    page.contains(&format!(">\n{label}\n</text>"))
}

fn row(subject: RowSubject, points: &[(u64, u64)]) -> TimeLineRow {
    TimeLineRow { subject, points: points.to_vec() }
}

fn lane(terms: &[(u8, u64, Option<u64>)]) -> RoleLane {
    let mut lane = RoleLane::new("role 0", "led");
    for (who, from, to) in terms {
        let ended = to.map(|to| (to * SECOND, "crashed".to_owned()));
        lane.terms
            .push(HolderTerm { ended, ..HolderTerm::new(NodeId(*who), TrueTime(from * SECOND)) });
    }
    lane
}

#[test]
fn few_faults_have_their_words_and_many_have_a_band() {
    let [few, many] = [3, 9].map(|count| page_with(|_, story| story.moments = faults(count)));
    assert!(has_label(&few, "crash 2") && !has_label(&few, "faults"), "{few}");
    assert!(has_label(&many, "faults") && !many.contains("crash 2"), "{many}");
    assert!(has_label(&few, "calm phase") && !few.contains(" width=\"0\""), "{few}");
}

#[test]
fn only_the_failure_is_red() {
    let failover = |outcome: &mut Outcome, story: &mut Story| {
        story.moments = faults(2);
        outcome.lanes = vec![lane(&[(0, 0, Some(1)), (1, 4, None)])];
        outcome.latency.outages = vec![Outage { at_ns: SECOND, lasted_ns: 3 * SECOND }];
    };
    assert!(!page_with(failover).contains(RED));
    let over_limit = page_with(|outcome, story| {
        failover(outcome, story);
        let role = Some("role 0".to_owned());
        story.breach = Some(Breach { from_ns: SECOND, until_ns: 4 * SECOND, role });
    });
    assert!(over_limit.contains(RED) && over_limit.contains("the longest time without one"));
    let two_leaders = page_with(|outcome, story| {
        outcome.violation = test_data::outcome(1, Observed::Violated, 0).violation;
        outcome.violation.as_mut().unwrap().at_ns = 4 * SECOND;
        outcome.lanes = vec![lane(&[(0, 0, None), (2, 4, None)])];
        story.blamed = vec![0, 2];
    });
    let wide =
        two_leaders.split("class=\"scroll wide\"").nth(1).unwrap().split("</svg>").next().unwrap();
    let red_bars = wide.lines().filter(|line| line.starts_with("<rect") && line.contains(RED));
    assert_eq!(red_bars.count(), 5, "the mark, two nodes and two terms: {wide}");
}

#[test]
fn the_latency_is_drawn_and_all_calls_are_counted() {
    let page = |bucket, count, time_line| {
        let latency =
            Latency { bucket_ns: SECOND, buckets: vec![bucket; count], ..Latency::default() };
        page_of(|run| {
            run.latency = latency;
            run.time_line = time_line;
        })
    };
    let shown = |page: &str| page.contains("latency</span>");
    let served =
        LatencyBucket { answered: 1, worst_ns: 5, total_ns: 5, ..LatencyBucket::default() };
    assert!(shown(&page(served, 6, Vec::new())));
    assert!(!shown(&page(served, 5, Vec::new())), "too few buckets for a chart");
    let refused = vec![row(RowSubject::Refused, &[(0, 3), (1, 4), (2, 0)])];
    let all = page(LatencyBucket { repeated: 3, waiting: 2, ..served }, 6, refused);
    let counts =
        "Repeated calls: 18. Clients still waiting at the end: 12. Refused or redirected calls: 7.";
    assert!(all.contains("Clients waited for 6 answers") && all.contains(counts), "{all}");
}

#[test]
fn any_numbers_give_a_small_picture() {
    let extremes = [0, 1, 1 << 62, (1 << 62) - 1, u64::MAX];
    for (one, other) in extremes.into_iter().flat_map(|one| extremes.map(|other| (one, other))) {
        let page = page_of(|run| {
            let bucket = LatencyBucket {
                answered: 1,
                worst_ns: one,
                total_ns: other,
                repeated: 1,
                waiting: 1,
            };
            run.latency =
                Latency { bucket_ns: other, buckets: vec![bucket; 9], ..Latency::default() };
            let points = [(one, other), (other, one)];
            let own = Curve { points: points.into(), ..Curve::default() };
            run.time_line =
                vec![row(RowSubject::Down(255), &points), row(RowSubject::Refused, &points)];
            run.curves = vec![own];
            run.virtual_ns = one;
            run.highlights[0].at_ns = other;
        });
        assert!(page.len() < 50_000 && has_label(&page, "n0"), "{one} {other}: {}", page.len());
    }
}

#[test]
fn a_curve_is_shown_with_faults_and_marks() {
    let page_of_curve = |curve: Curve, count| {
        let page = page_with(|outcome, story| {
            outcome.curves = vec![curve];
            story.moments = faults(count);
        });
        page.rsplit_once("<figure").unwrap().1.to_owned()
    };
    let mut curve = Curve::new("Training loss", "nats", 2);
    curve.points = vec![(0, 1_100), (4_000_000_000, 400), (9_000_000_000, 250)];
    curve.marks = vec![(6_000_000_000, "rollback to step 40".to_owned())];
    let page = page_of_curve(curve.clone(), 1);
    let values = "11 nats at first, 2.5 nats at the end, between 2.5 and 11 nats";
    assert_eq!(
        page.matches(values).count(),
        3,
        "in the caption, and for screen readers in both widths: {page}"
    );
    assert!(has_label(&page, "rollback to step 40"), "{page}");
    assert!(has_label(&page, "crash 0"), "{page}");
    assert!(!page.contains("logarithmic"), "{page}");
    curve.push(9_500_000_000, 10);
    let without_events = page_of_curve(curve, 0);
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
