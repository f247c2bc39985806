//! Creates results with hostile texts, for the tests of reports.

use crate::audit::{AuditResults, AuditedBug, BugDescription, ExemptBug, SoundTwin};
use crate::json::CommandResults;
use crate::{KeptRun, RunRecord, ScenarioInfo, ScenarioSummary};
use interregnum_core::Fingerprint;
use interregnum_sim::campaign::Seeds;
use interregnum_sim::campaign::audit::CatchResult;
use interregnum_sim::campaign::recording::{FailureRecording, NeighbourRun};
use interregnum_sim::check::{Evidence, Finding, PropertyKind};
use interregnum_sim::outcome::verdict::{Judgement, Verdict, judge};
use interregnum_sim::outcome::{
    FaultCount, Observed, Outcome, PropertyOutcome, TraceLine, Violation,
};
use interregnum_sim::scenario::Scenario;

/// A text that tries to break every output format.
pub(crate) const HOSTILE: &str = "::error::x ##[error] ]]></failure>\"'& <b> `` ``` | @all %0A \u{0}\u{1}\u{1b}[31m\u{202e}\u{fffe}\r\n::error::y";

pub(crate) fn property(verdict: Finding) -> PropertyOutcome {
    PropertyOutcome {
        id: format!("Z{}", verdict as u8),
        name: format!("a name {HOSTILE}"),
        formula: HOSTILE.to_owned(),
        kind: PropertyKind::Invariant,
        verdict,
        undecided: None,
        checked: 3,
        exercised: 2,
        violated: 1,
        last_exercised_ns: None,
        took_ns: None,
        bound_ns: None,
    }
}

/// Returns a run with one property for each finding.
pub(crate) fn outcome(seed: u64, observed: Observed, evidence: usize) -> Outcome {
    let findings = match observed {
        Observed::Held => vec![Finding::Held, Finding::NotExercised],
        _ => vec![
            Finding::Held,
            Finding::NotExercised,
            Finding::NotJudged,
            Finding::Unknown,
            Finding::InconsistentEvidence,
            Finding::Violated,
        ],
    };
    let fact = Evidence { at_ns: 5, node: Some(1), what: HOSTILE.to_owned() };
    let violation = (observed == Observed::Violated).then(|| Violation {
        invariant: format!("Z{}", Finding::Violated as u8),
        name: HOSTILE.to_owned(),
        formula: HOSTILE.to_owned(),
        what: HOSTILE.to_owned(),
        evidence: vec![fact; evidence],
        at_ns: 7,
        event: 8,
        nodes: vec![1],
        faults: vec![HOSTILE.to_owned()],
        broken: Some(HOSTILE.to_owned()),
        ..Violation::default()
    });
    Outcome {
        revision: Outcome::REVISION,
        seed,
        observed,
        fingerprint: Fingerprint(1),
        virtual_ns: 9,
        events: 10,
        properties: findings.into_iter().map(property).collect(),
        faults: vec![FaultCount { kind: "crash".to_owned(), offered: 3, fired: 2, bit: 1 }],
        scripted: Vec::new(),
        unread_settings: Vec::new(),
        idle_faults: Vec::new(),
        counts: [("served".to_owned(), 1)].into(),
        calm: None,
        drawn: Vec::new(),
        focus: None,
        violation,
        highlights: Vec::new(),
        highlights_left_out: 0,
        highlights_gap: 0,
        lanes: Vec::new(),
        tables: Vec::new(),
        curves: Vec::new(),
        time_line: Vec::new(),
        measures: None,
        latency: Default::default(),
        caveats: Vec::new(),
    }
}

pub(crate) fn scenario() -> Scenario {
    serde_json::from_str(r#"{"version": 1, "title": "t", "system": "none"}"#).unwrap()
}

/// Returns the summary of a scenario with these runs, of which `seeds` were requested.
pub(crate) fn summary(title: &str, seeds: u64, outcomes: &[Outcome]) -> ScenarioSummary {
    let scenario = Scenario { title: title.to_owned(), ..scenario() };
    summary_of("folder/a,b:c.json", &scenario, seeds, outcomes)
}

/// Returns the summary of a scenario that expects its planted bug to violate a property, with a run for each result.
pub(crate) fn planted_bug(observed: &[Observed]) -> ScenarioSummary {
    let text = r#"{"version": 1, "title": "planted", "system": "none", "mutant": "none/bug",
        "expect": {"observed": "violated"}}"#;
    let mut outcomes: Vec<_> =
        (0..).zip(observed).map(|(seed, observed)| outcome(seed, observed.clone(), 1)).collect();
    for outcome in &mut outcomes {
        outcome.properties.retain(|it| matches!(it.verdict, Finding::Held | Finding::Violated));
    }
    let scenario = serde_json::from_str(text).unwrap();
    summary_of("planted.json", &scenario, observed.len() as u64, &outcomes)
}

fn summary_of(
    path: &str,
    scenario: &Scenario,
    seeds: u64,
    outcomes: &[Outcome],
) -> ScenarioSummary {
    let case = ScenarioInfo::new(path, scenario, Fingerprint(2));
    let mut summary =
        ScenarioSummary::new(case.clone(), scenario, Seeds { first: 0, count: seeds });
    for outcome in outcomes {
        let judgement = judge(scenario, outcome);
        let replay = format!("interregnum replay it --seed {:#x}", outcome.seed);
        summary.add_run(&RunRecord {
            case: &case,
            outcome,
            judgement: &judgement,
            replay: &replay,
        });
    }
    summary
}

/// Returns scenarios that passed, failed, were stopped early and never ran.
pub(crate) fn summaries() -> Vec<ScenarioSummary> {
    let held = outcome(0, Observed::Held, 0);
    let failed: Vec<_> = (0..20).map(|seed| outcome(seed, Observed::Violated, 2)).collect();
    vec![
        summary("passed", 1, std::slice::from_ref(&held)),
        summary(HOSTILE, 20, &failed),
        summary("cut short", 5, &[held]),
        summary("never run", 1, &[]),
    ]
}

/// Returns the results of a command that was interrupted, and has ended with a hostile error.
pub(crate) fn results(summaries: &[ScenarioSummary]) -> CommandResults<'_> {
    CommandResults { summaries, interrupted: true, error: Some(HOSTILE), doubts: &[] }
}

/// Returns a line of a trace in which every text is hostile.
pub(crate) fn line(number: u64, cause: Option<u64>) -> TraceLine {
    TraceLine {
        line: number,
        event: number / 2,
        at_ns: number,
        kind: ["delivered", "sent", "crashed", HOSTILE][usize::try_from(number).unwrap() % 4]
            .to_owned(),
        process: Some(format!("n{}", number % 5)),
        peer: Some(HOSTILE.to_owned()),
        what: HOSTILE.to_owned(),
        cause,
        state: Some(HOSTILE.to_owned()),
    }
}

/// Returns a recording with this number of lines, and a similar run for comparison.
pub(crate) fn recording(lines: u64) -> FailureRecording {
    let lines: Vec<_> = (0..lines).map(|number| line(number, number.checked_sub(3))).collect();
    let neighbour = NeighbourRun {
        what: HOSTILE.to_owned(),
        seed: 7,
        fingerprint: HOSTILE.to_owned(),
        differs_at: 2,
        alike: false,
        here: lines.iter().take(6).cloned().collect(),
        there: lines.iter().skip(1).take(6).cloned().collect(),
        meanwhile: lines.iter().take(3).cloned().collect(),
    };
    let total = lines.len() as u64;
    FailureRecording { lines, total, neighbour: Some(neighbour), interrupted: false }
}

/// Returns a failing run of a planted bug.
fn failed(seed: u64, evidence: usize, replay: &str) -> KeptRun {
    let judgement = Judgement::of(Verdict::Failed);
    let run =
        KeptRun::new(outcome(seed, Observed::Violated, evidence), judgement, replay.to_owned());
    KeptRun { recording: Some(recording(30)), ..run }
}

/// Returns an audit with a row for each result, an exemption and an error.
pub(crate) fn audit() -> AuditResults {
    const KINDS: [CatchResult; 5] = [
        CatchResult::Caught,
        CatchResult::Inconclusive,
        CatchResult::CaughtByOther,
        CatchResult::Survived,
        CatchResult::NeverDeviated,
    ];
    let case = summary("planted", 1, &[]).case;
    let bug = BugDescription {
        id: "z/bug".to_owned(),
        spec: "Q1".to_owned(),
        defect: HOSTILE.to_owned(),
        expected: "Z5".to_owned(),
        also: vec!["Z4".to_owned()],
    };
    let replay = "interregnum replay z/bug --seed 0x0";
    let row = |catch, twin: Option<SoundTwin>| AuditedBug {
        bug: bug.clone(),
        case: Some(case.clone()),
        catch,
        seeds: 3,
        deviations: Some(1),
        failed: matches!(catch, Some(CatchResult::Caught | CatchResult::CaughtByOther))
            .then(|| failed(0, 2, replay)),
        replay: Some(replay.to_owned()),
        reduced: None,
        twin,
    };
    let sound = SoundTwin { seeds: 50, ..SoundTwin::default() };
    let mut rows: Vec<_> =
        KINDS.into_iter().map(|catch| row(Some(catch), Some(sound.clone()))).collect();
    rows.push(row(None, None));
    let failed_twin_run = failed(4, 1, "interregnum replay z/bug --seed 0x4 --sound");
    rows.push(row(
        Some(CatchResult::Caught),
        Some(SoundTwin { failed: Some(failed_twin_run), ..sound }),
    ));
    let interrupted_twin = SoundTwin { interrupted: true, ..SoundTwin::default() };
    rows.push(row(Some(CatchResult::Caught), Some(interrupted_twin)));
    assert_eq!(rows[0].verdict(), Verdict::Passed);
    let exempt =
        ExemptBug { id: "z/spared".to_owned(), spec: "Q2".to_owned(), why: HOSTILE.to_owned() };
    let of = "9.9.9".to_owned();
    let error = Some(HOSTILE.to_owned());
    AuditResults { of, rows, exempt: vec![exempt], interrupted: true, error }
}

/// Returns the outcome with the facts that its texts hold, as if 0.1.6 had stored it.
pub(crate) fn as_stored_by_0_1_6(outcome: Outcome) -> Outcome {
    serde_json::from_value(serde_json::json!(Outcome { revision: 0, ..outcome })).unwrap()
}
