use super::*;
use crate::json::CommandResults;
use crate::{RunRecord, ScenarioInfo, github, test_data};
use interregnum_core::Fingerprint;
use interregnum_sim::campaign::Seeds;
use interregnum_sim::check::{
    Curve, Finding, Highlight, HighlightKind, HolderTerm, LanePeriod, ReportTable, RoleLane,
};
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::outcome::{Caveat, Observed, Outcome, PropertyOutcome, Violation};
use std::collections::BTreeSet;

const HOSTILE: &str = "</title></style><script>alert(1)</script>\"'&\u{202e}\u{1b}[31m";

/// Returns a violation in which every text is hostile.
fn violation() -> Violation {
    Violation {
        invariant: "A1".to_owned(),
        name: HOSTILE.to_owned(),
        formula: HOSTILE.to_owned(),
        what: HOSTILE.to_owned(),
        evidence: Vec::new(),
        at_ns: u64::MAX,
        event: 1,
        nodes: vec![0, 200],
        faults: vec![HOSTILE.to_owned()],
        broken: Some(HOSTILE.to_owned()),
        ..Violation::default()
    }
}

fn outcome(seed: u64, highlights: u64) -> Outcome {
    let kinds = [
        HighlightKind::FaultBegan,
        HighlightKind::Rose,
        HighlightKind::Paused,
        HighlightKind::Down,
        HighlightKind::FaultEnded,
        HighlightKind::Up,
        HighlightKind::Resumed,
        HighlightKind::Fell,
        HighlightKind::Calm,
    ];
    let highlight = |n: u64| Highlight {
        at_ns: n * 1_000,
        node: (!n.is_multiple_of(3)).then_some(u8::try_from(n % 7).unwrap()),
        kind: kinds[usize::try_from(n).unwrap() % kinds.len()],
        what: HOSTILE.to_owned(),
        fault: None,
    };
    Outcome {
        seed,
        observed: Observed::Violated,
        fingerprint: Fingerprint(1),
        virtual_ns: highlights * 1_000,
        events: u64::MAX,
        properties: vec![PropertyOutcome {
            id: "A1".to_owned(),
            name: HOSTILE.to_owned(),
            formula: HOSTILE.to_owned(),
            checked: u64::MAX,
            ..test_data::property(Finding::Violated)
        }],
        counts: [(HOSTILE.to_owned(), u64::MAX), ("served".to_owned(), 1)].into(),
        drawn: vec![(HOSTILE.to_owned(), HOSTILE.to_owned())],
        violation: Some(violation()),
        highlights: (0..highlights).map(highlight).collect(),
        highlights_left_out: 5,
        highlights_gap: usize::try_from(highlights / 2).unwrap(),
        lanes: vec![lane()],
        tables: vec![table()],
        curves: vec![curve(), Curve::default()],
        caveats: vec![Caveat {
            at_ns: 7,
            what: HOSTILE.to_owned(),
            ends_claims: true,
            ..Caveat::default()
        }],
        ..test_data::outcome(seed, Observed::Violated, 0)
    }
}

fn lane() -> RoleLane {
    let term = |from_ns| {
        let ended = Some((from_ns / 2, HOSTILE.to_owned()));
        HolderTerm {
            who: HOSTILE.to_owned(),
            node: None,
            detail: Some(HOSTILE.to_owned()),
            from_ns,
            ended,
        }
    };
    let stretch = |from_ns, to_ns| LanePeriod { from_ns, to_ns, what: HOSTILE.to_owned() };
    RoleLane {
        name: HOSTILE.to_owned(),
        verb: HOSTILE.to_owned(),
        terms: [7, 0, u64::MAX].map(term).into(),
        stretches: vec![stretch(5, 6), stretch(u64::MAX, 0)],
        is_of_lower_layer: false,
    }
}

fn table() -> ReportTable {
    let row = vec![HOSTILE.to_owned(); 2];
    let title = HOSTILE.to_owned();
    let columns = row.clone();
    ReportTable { title, columns, rows: vec![row, Vec::new()], left_out: u64::MAX }
}

fn curve() -> Curve {
    let points = vec![(0, u64::MAX), (5, 0), (5, 1), (u64::MAX, 7)];
    let marks = vec![(u64::MAX, HOSTILE.to_owned()), (0, HOSTILE.to_owned())];
    Curve { points, marks, ..Curve::new(HOSTILE, HOSTILE, u8::MAX) }
}

fn page_of(runs: u64, highlights: u64) -> String {
    let scenario = test_data::scenario();
    let mut case = ScenarioInfo::new(HOSTILE, &scenario, Fingerprint(0));
    case.title = HOSTILE.to_owned();
    case.why = HOSTILE.to_owned();
    let seeds = Seeds { first: 0, count: runs };
    let mut summary = ScenarioSummary::new(case.clone(), &scenario, seeds);
    for seed in 0..runs {
        let outcome = outcome(seed, highlights);
        let judgement = judge(&scenario, &outcome);
        let record =
            RunRecord { case: &case, outcome: &outcome, judgement: &judgement, replay: HOSTILE };
        summary.add_run(&record);
    }
    let summaries = [summary];
    let results = CommandResults { error: Some(HOSTILE), ..test_data::results(&summaries) };
    of_run(&results, None, None, HOSTILE).pop().unwrap().text
}

#[test]
fn text_of_scenarios_is_escaped() {
    let page = page_of(3, 40);
    assert_eq!(page.matches("<script").count(), 1, "its own");
    assert!(page.matches("</title>").count() > 0);
    assert!(page.contains("&lt;script&gt;alert(1)"));
    assert!(page.chars().all(|c| c == '\n' || !(c.is_control() || c == '\u{202e}')));
}

#[test]
fn a_page_has_a_bounded_size() {
    let small = page_of(2_000, 100).len();
    let large = page_of(20_000, 100).len();
    assert!(large < small + 100, "{small} {large}");
    assert!(small < 2_000_000, "{small}");
}

#[test]
fn a_run_without_highlights_can_be_drawn() {
    assert!(page_of(0, 0).contains("nothing ran"));
    assert!(page_of(1, 1).contains("violated"));
}

/// If the middle of a run was not kept, the table shows the first and the last events, and how many lie between them.
#[test]
fn the_table_shows_omitted_events_between_the_others() {
    let at = |at_ns: u64, kind, what: &str| Highlight {
        at_ns: at_ns * 1_000_000_000,
        node: Some(1),
        kind,
        what: what.to_owned(),
        fault: None,
    };
    let mut run = outcome(1, 0);
    run.highlights_left_out = 1_234;
    run.highlights = (0..700).map(|n| at(n, HighlightKind::Up, &format!("up {n}"))).collect();
    run.highlights_gap = 100;
    let page = run::events_table(&run, &Default::default()).into_string();
    for shown in ["up 0<", "up 99<", "1,434 events not shown", "up 300<", "up 699<"] {
        assert!(page.contains(shown), "{shown}");
    }
    assert!(!page.contains("up 100<") && !page.contains("up 299<"));
    run.highlights.truncate(250);
    run.highlights_left_out = 0;
    let page = run::events_table(&run, &Default::default()).into_string();
    assert!((0..250).all(|n| page.contains(&format!("up {n}<"))) && !page.contains("not shown"));
}

/// Browsers compare the script with the digest in the policy of the page.
#[test]
fn the_policy_names_the_script() {
    use base64::prelude::{BASE64_STANDARD, Engine};
    use sha2::{Digest, Sha256};
    let digest = BASE64_STANDARD.encode(Sha256::digest(SCRIPT));
    assert_eq!(SCRIPT_DIGEST, format!("sha256-{digest}"));
    assert!(page_of(1, 1).contains(&format!("<script>{SCRIPT}</script>")));
}

/// All text in an audit is escaped on its pages.
#[test]
fn text_of_an_audit_is_escaped() {
    for file in of_audit(&test_data::audit()).iter().filter(|it| !it.path.starts_with("traces/")) {
        assert_eq!(file.text.matches("<script").count(), 1, "{}", file.path);
        assert!(!file.text.contains("<b> `"), "{}", file.path);
        assert!(file.text.chars().all(|c| c == '\n' || !(c.is_control() || c == '\u{202e}')));
    }
}

/// Scenarios beyond the limit have no section. No link may lead to them, and every stored trace must be named by a
/// page.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn no_link_is_broken() {
    let outcome = test_data::outcome(1, Observed::Violated, 1);
    let mut summary = test_data::summary("t", 1, &[outcome]);
    summary.kept[0].recording = Some(test_data::recording(10));
    let summaries = vec![summary; MAX_SCENARIOS + 5];
    let files = crate::documents::of_run(&CommandResults::of(&summaries), None, "1.0.0").unwrap();
    let index = &files.last().unwrap().text;
    assert!(index.contains("5 more scenarios did not pass"));
    let section = index.split("href=\"#s").skip(1).map(|rest| rest.split('"').next().unwrap());
    let sections: Vec<_> = section.filter(|number| number.parse::<usize>().is_ok()).collect();
    assert_eq!(sections.iter().collect::<BTreeSet<_>>().len(), MAX_SCENARIOS);
    let pages = || files.iter().filter(|file| file.path.ends_with(".html"));
    let quoted = pages().flat_map(|page| page.text.split('"'));
    let attributes: BTreeSet<&str> = quoted.map(|text| text.trim_start_matches("../")).collect();
    assert!(sections.iter().all(|number| attributes.contains(&*format!("s{number}"))));
    for file in files.iter().filter(|file| file.path.starts_with("traces/")) {
        assert!(attributes.contains(&*file.path), "{}", file.path);
    }
    let named = pages().map(|page| page.text.matches(".shiviz.log\"").count()).sum::<usize>();
    assert_eq!(files.iter().filter(|file| file.path.ends_with(".shiviz.log")).count(), named);
}

/// Returns the page for runs of a scenario that expects a failure.
fn page_on(observed: &[Observed], scenarios: usize) -> String {
    let mut summary = test_data::planted_bug(observed);
    summary.case.mutant = None;
    let summaries = vec![summary; scenarios];
    of_run(&CommandResults::of(&summaries), None, None, "1.0.0").pop().unwrap().text
}

/// The runs appear in the order of the page, each below its heading.
#[test]
fn passed_runs_have_their_own_heading() {
    let panicked = Observed::Panicked("no such node".to_owned());
    let page = page_on(&[Observed::Violated, panicked], 2);
    let position_of = |text: &str| page.find(text).unwrap_or_else(|| panic!("{text}: {page}"));
    let not_passed = position_of(">The run that did not pass</h3>");
    let expected_failure = position_of(">The expected failure</h3>");
    assert!(
        not_passed < position_of("seed 0x1, panicked")
            && position_of("seed 0x1, panicked") < expected_failure
    );
    assert!(expected_failure < position_of("seed 0x0, violated"));
}

/// Each run is counted exactly once.
#[test]
fn runs_without_the_expected_failure_are_counted() {
    let page = page_on(&[vec![Observed::Held; 9], vec![Observed::Violated]].concat(), 1);
    assert!(page.contains(": 1 passed, 9 without the expected failure."), "{page}");
    assert!(!page_on(&[Observed::Violated], 1).contains("without the expected failure"));
}

/// This applies to the terminal, every page and every picture.
#[test]
fn one_node_is_not_called_nodes() {
    let mut alone = outcome(1, 40);
    for event in &mut alone.highlights {
        event.node = event.node.and(Some(0));
    }
    let mut summary = test_data::summary("t", 1, &[alone]);
    summary.case.nodes = 1;
    summary.kept[0].recording = Some(test_data::recording(10));
    let text = crate::terminal::summary(crate::terminal::TerminalStyle::PLAIN, &summary);
    assert!(text.contains(" · 1 node · "), "{text}");
    let mut audit = test_data::audit();
    for case in audit.rows.iter_mut().flat_map(|row| &mut row.case) {
        case.nodes = 1;
    }
    // The last run does not fit on the main page, so it gets a page of its own.
    let summaries = vec![summary; MAX_RECORDED_RUNS + 1];
    let files = of_run(&CommandResults::of(&summaries), None, None, "1.0.0")
        .into_iter()
        .chain(of_audit(&audit));
    for ReportFile { path, text } in files.filter(|file| file.path.ends_with(".html")) {
        assert!(!text.contains("1 nodes"), "{path}");
        if path.starts_with("runs/") {
            assert!(text.contains(", 1 node<"), "{path}");
        }
    }
}

#[test]
fn the_smallest_scenario_comes_first() {
    let mut outcome = test_data::outcome(1, Observed::Violated, 1);
    let violation = outcome.violation.as_mut().unwrap();
    violation.formula = "Z0 holds even then".to_owned();
    let mut run = test_data::summary("t", 1, &[outcome]).kept.remove(0);
    let fault = |dice| format!(r#"{{"at":"2s","dice":{dice},"crash":{{"target":"all"}}}}"#);
    run.reduction = Some(crate::ReducedScenario {
        file: "it's/small.json".to_owned(),
        faults: vec![fault(12), fault(3)],
        targets: vec!["fault 12: crash on {n1}".to_owned(), String::new()],
        shows: "Z5".to_owned(),
        stopped_early: true,
        planned: 30,
    });
    let page = run::article(ShownRun::new(&run, None), None, &StepsLocation::NotRecorded, None)
        .into_string();
    let text = crate::terminal::failure(crate::terminal::TerminalStyle::PLAIN, &run);
    for text in [&page.replace("&quot;", "\""), &text] {
        let command = r#"interregnum run "it's/small.json""#;
        let position = |part: &str| text.find(part).unwrap_or_else(|| panic!("{part}: {text}"));
        assert!(
            position("has 2 faults; this run had 30 (the reduction stopped early)")
                < position(command)
        );
        assert!(position(command) < position("interregnum replay"));
    }
    assert!(page.contains("Z0, a name"), "the definition mentions this property");
}

/// Returns the texts that name the verdict on all scenarios: the title and heading of the page, and the first line
/// of the summary.
fn verdict_texts(results: &CommandResults<'_>) -> [String; 3] {
    let page = of_run(results, None, None, "1.0.0").pop().unwrap().text;
    let content_of = |tag: &str| {
        let (_, rest) = page.split_once(&format!("<{tag}>")).unwrap();
        rest.split_once(&format!("</{tag}>")).unwrap().0.to_owned()
    };
    let summary = github::summary(results, None, None, "1.0.0", github::MAX_SUMMARY_BYTES);
    [content_of("title"), content_of("h1"), summary.lines().next().unwrap().to_owned()]
}

#[test]
fn errors_and_missing_runs_did_not_pass() {
    let held = test_data::outcome(0, Observed::Held, 0);
    let passed = test_data::summary("t", 1, &[held]);
    let never_run = test_data::summary("u", 1, &[]);
    let results =
        |summaries, error| CommandResults { summaries, interrupted: false, error, doubts: &[] };
    let passed_only = [passed.clone()];
    let with_never_run = [passed, never_run.clone()];
    for (results, word) in [
        (results(&passed_only, None), "passed"),
        (results(&passed_only, Some("it broke")), "error"),
        (results(&with_never_run, None), "inconclusive"),
        (results(&with_never_run[1..], None), "nothing ran"),
        (results(&with_never_run[1..], Some("it broke")), "error"),
        (results(&[], Some("it broke")), "error"),
    ] {
        for text in verdict_texts(&results) {
            let text = text.split(" · ").next().unwrap();
            assert!(text.contains(word), "{word}: {text}");
            assert!(word == "passed" || !text.contains("passed"), "{word}: {text}");
        }
        assert!(word == "passed" || results.verdict() != Some(Verdict::Passed), "{word}");
    }
}
