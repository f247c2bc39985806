use super::*;
use crate::story::debug_tree::{changes, contrasted, describe, field, unfolded};
use crate::story::values::{cut, names_in, readable, round_times, tokens};
use crate::test_data;
use interregnum_core::NodeSet;
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::check::Evidence;
use interregnum_sim::check::common::{PANIC, PROGRAMS_RUN};
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::outcome::verdict::judge;
use interregnum_sim::outcome::{Observed, Outcome, TraceLine};
use interregnum_sim::record::trace::StepEnd;
use interregnum_sim::run::latency::Outage;
use interregnum_sim::system::NodeKind;
use proptest::prelude::*;

/// Parses lines such as `n1<n0 delivered Vote(3) ^4 => leads: true`: the process and its peer, the kind, the details,
/// the index of the line that caused it, and the state at the end of the step. A step takes one millisecond.
fn trace(text: &str) -> FailureTrace {
    let mut trace = FailureTrace::default();
    let mut event = 0;
    for (line, text) in (0..).zip(text.lines().map(str::trim)) {
        let (text, state) = text.split_once(" => ").unwrap_or((text, ""));
        let (text, cause) = text.split_once(" ^").unwrap_or((text, ""));
        let mut words = text.splitn(3, ' ');
        let ends = words.next().unwrap();
        let kind = words.next().unwrap();
        let what = words.next().unwrap_or("");
        let (process, peer) = ends
            .split_once('<')
            .map_or((ends, None), |(process, peer)| (process, Some(peer.to_owned())));
        event += u64::from(!["sent", "written", "replied", "forgotten"].contains(&kind));
        let process = process.to_owned();
        let kind = kind.to_owned();
        let what = what.to_owned();
        if !state.is_empty() {
            let mut end = StepEnd::default();
            end.line_count = line + 1;
            end.process = process.clone();
            end.state = state.to_owned();
            trace.step_ends.push(end);
        }
        let at_ns = event * 1_000_000;
        let cause = cause.parse().ok();
        trace.lines.push(TraceLine {
            line,
            event,
            at_ns,
            kind,
            process: Some(process),
            peer,
            what,
            cause,
            state: None,
        });
    }
    trace.events = FailureTrace::of_stored(&trace.lines).events;
    trace
}

fn failed(trace: &FailureTrace, what: &str, evidence: Vec<Evidence>) -> Outcome {
    let mut outcome = test_data::outcome(1, Observed::Violated, 0);
    let violation = outcome.violation.as_mut().unwrap();
    violation.what = what.to_owned();
    violation.evidence = evidence;
    violation.nodes = Vec::new();
    violation.at_ns = trace.lines.last().map_or(0, |line| line.at_ns);
    outcome
}

fn explained(outcome: &Outcome, trace: &FailureTrace) -> Explanation {
    Explanation::of_trace(outcome, trace, &Background::default()).0
}

fn told(outcome: &Outcome, trace: &FailureTrace) -> Vec<String> {
    let steps = explained(outcome, trace).steps;
    steps.iter().map(|step| format!("{} {}", step.process, step.what)).collect()
}

const NOISE: &str = "n2 fired Beat\nn2<n3 sent Ping\n";

#[test]
fn a_node_that_is_switched_off_does_not_lose_power() {
    let trace = trace("n1 crashed SwitchedOff\nn0 crashed Power");
    let switched_off = "n1 is switched off by the operator, as the change is complete";
    assert_eq!(told(&failed(&trace, "", Vec::new()), &trace), [switched_off, "n0 loses power"]);
}

#[test]
fn the_rate_of_a_clock_is_measured_within_one_life() {
    let mut trace = trace(
        "n0 crashed Power\nn0 written vol0#1 Data\nn0 booted life 2\nn0 fired Beat\nn0 fired Beat",
    );
    for (event, micros) in trace.events.iter_mut().zip([7, 7, 90_000, 91_000, 92_500]) {
        event.clock = Some(interregnum_core::LocalTime(micros * 1000));
    }
    assert_eq!(moments::clock_error_ppm(&trace, 0, 0), Some(500_000));
}

#[test]
fn causes_are_followed_and_nothing_is_added() {
    let trace = trace(&format!(
        "n0 fired Retry
         n0<n1 sent Store(7)
         n1<n0 delivered Store(7) ^1
         n1 written vol0#1 Value(7)
         n1 durable on n1 vol0#1 Value(7) ^3
         {}n1 disk-done Synced () ^4
         n1<n0 sent Stored",
        NOISE.repeat(50)
    ));
    let expected = [
        "n0 wakes for its timer Retry: sends Store(7) to n1",
        "n1 gets Store(7) from n0: writes Value(7); after the sync, sends Stored to n0",
    ];
    let mut outcome = failed(&trace, "wrong", Vec::new());
    outcome.violation.as_mut().unwrap().nodes = vec![1];
    assert_eq!(told(&outcome, &trace), expected);
}

#[test]
fn a_lost_write_is_shown_with_its_content() {
    let trace = trace(&format!(
        "n1<n0 delivered Ask(4)
         n1 written vol0#1 Term(4) => term: 4, leads: false
         n1 crashed Power
         n1 forgotten on n1 vol0#1 ^1
         n1 booted life 2 => term: 0, leads: false
         {}n1<n3 delivered Ask(4) => term: 4, leads: false",
        NOISE.repeat(50)
    ));
    let outcome = failed(&trace, "wrong", Vec::new());
    let expected = [
        "n1 gets Ask(4) from n0: writes Term(4) (never synced, and lost at 2ms)",
        "n1 loses power: loses the unsynced write Term(4)",
        "n1 restarts",
        "n1 gets Ask(4) from n3",
    ];
    assert_eq!(told(&outcome, &trace), expected);
    assert_eq!(explained(&outcome, &trace).steps[3].change, "term: 0 → 4");
}

#[test]
fn a_lost_write_is_shown_after_many_later_restarts() {
    let trace = trace(&format!(
        "n1<n0 delivered Ask
         n1 written vol0#1 Term(4)
         n1 crashed Power
         n1 forgotten on n1 vol0#1 ^1
         {}n1 fired Vote",
        "n1 booted life 2\nn1 crashed Crash\n".repeat(20) + "n1 booted life 2\n"
    ));
    let steps = told(&failed(&trace, "wrong", Vec::new()), &trace);
    let loss = "n1 loses power: loses the unsynced write Term(4)".to_owned();
    assert!(steps.contains(&loss), "{steps:#?}");
}

#[test]
fn the_short_story_has_an_early_lost_write_of_another_node() {
    let trace = trace(&format!(
        "n1<n0 delivered Ask
         n1 written vol0#1 Term(4)
         n1 crashed Power
         n1 forgotten on n1 vol0#1 ^1
         {}n0 fired Vote",
        "n0 crashed Crash\nn0 booted life 2\n".repeat(20)
    ));
    let mut outcome = failed(&trace, "wrong", Vec::new());
    outcome.violation.as_mut().unwrap().nodes = vec![0];
    let moments = explained(&outcome, &trace).story.unwrap().moments;
    let loss = "n1 loses power: loses the unsynced write Term(4)";
    assert!(moments.iter().any(|moment| moment.what == loss), "{moments:#?}");
}

#[test]
fn an_earlier_step_with_a_rare_name_is_added_and_one_with_a_common_name_is_not() {
    let noise = "n2 fired Beat\nn2<n3 sent Ping { ballot: b1 }\n".repeat(50);
    let trace = trace(&format!(
        "n3 fired Flush\nn3 written vol0#9 Entry {{ slot: s31 }}\n{noise}n1 fired Apply"
    ));
    let steps = told(&failed(&trace, "n1 treats s31 of b1 as chosen", Vec::new()), &trace);
    assert_eq!(
        steps,
        [
            "n3 wakes for its timer Flush: writes Entry {slot: s31} (not yet durable)",
            "n1 wakes for its timer Apply"
        ]
    );
}

#[test]
fn evidence_is_at_the_event_that_the_check_names_whatever_its_words() {
    let mut trace = trace("n1/p1 fired Grant\nn1/p2 fired Revoke\nn0 fired Fail");
    trace.lines[1].at_ns = trace.lines[0].at_ns;
    trace.events[1].text = trace.lines[1].clone();
    let marked = |trace: &FailureTrace, what: &str| {
        let evidence =
            Evidence { at_ns: trace.lines[0].at_ns, node: Some(1), what: what.to_owned() };
        let steps = explained(&failed(trace, "wrong", vec![evidence]), trace).steps;
        steps.into_iter().find(|step| step.evidence.as_deref() == Some(what)).unwrap().process
    };
    assert_eq!(
        marked(&trace, "Grant"),
        "n1/p2",
        "without a name, it is the node's last step of that time"
    );
    trace.evidence_lines = vec![Some(0)];
    assert_eq!([marked(&trace, "Grant"), marked(&trace, "Revoke")], ["n1/p1", "n1/p1"]);
}

#[test]
fn a_stall_names_the_oldest_open_call_and_each_state() {
    let mut trace = trace(
        "n0 called call-1.1 Get
         n0 crashed Crash
         n1 called call-2.1 Put(5) => waiting
         n1 called call-3.1 Put(6) => waiting",
    );
    trace.step_ends[1].timers = vec![("Retry".to_owned(), 2_504_000_000)];
    let outcome =
        Outcome { observed: Observed::Stalled, ..failed(&trace, "no answer", Vec::new()) };
    let expected = [
        "n1 has not answered client 2's Put(5) since 3ms.",
        "n1 has armed Retry for 2.5s: waiting",
    ];
    assert_eq!(explained(&outcome, &trace).leads, expected);
}

/// Three nodes, of which n2 serves until it refuses all calls. n0 refers its clients to it, and n1 only answers heartbeats.
fn stuck_leader() -> (Outcome, FailureTrace) {
    let round = |effect: &str, state: &str| {
        format!(
            "n0 called call-1.1 Put
             n0 replied call-1.1 Ask(n2) => log: Open
             n1<n2 delivered Ping => log: Open
             n2 called call-2.1 Put
             n2 {effect} => log: {state}\n"
        )
    };
    let serving = round("written vol0#1 Entry(1)", "Open").repeat(20);
    let trace = trace((serving + &round("replied call-2.1 Busy", "Full").repeat(40)).trim_end());
    let mut outcome =
        Outcome { observed: Observed::Stalled, ..failed(&trace, "no answer", Vec::new()) };
    let at_ns = 60_000_000;
    let lasted_ns = trace.lines.last().unwrap().at_ns - at_ns;
    outcome.latency.outages = vec![Outage { at_ns, lasted_ns }];
    (outcome, trace)
}

#[test]
fn a_stall_is_followed_to_the_process_that_has_changed_its_habits() {
    let (outcome, trace) = stuck_leader();
    let story = explained(&outcome, &trace).story.unwrap();
    for sentence in [
        "n1 has no timer: log: Open",
        "n2 differs from n0, n1 (their value → its own): log: Open → Full",
        "n2 no longer writes Entry since 60ms, although it still gets the call Put.",
    ] {
        assert!(story.notes.iter().any(|note| note == sentence), "{sentence}: {story:#?}");
    }
    assert!(story.moments.iter().any(|it| it.what.ends_with("[log: Open → Full]")), "{story:#?}");
    let mut texts = story.moments.iter().map(|moment| &moment.what).chain(&story.notes);
    assert!(!texts.any(|text| text.contains("Ping")), "{story:#?}");
}

/// n0 asks n1 again and again, in vain. n1 has answered until the step `silencing`, and n2 only ticks.
fn stall_after(silencing: &str) -> (Outcome, FailureTrace) {
    let asking =
        "n2 fired Tick => idle\nn0 fired Retry\nn0<n1 sent Fetch => waits\nn1<n0 delivered Fetch";
    let answered = format!("{asking}\nn1<n0 sent Data => serves\n").repeat(20);
    let ignored = format!("{asking} => serves\n").repeat(40);
    let mut trace = trace(format!("{answered}{silencing}\n{ignored}").trim_end());
    for (number, end) in trace.step_ends.iter_mut().enumerate() {
        if end.process == "n1" {
            end.whole_state = Some(format!("Server {{ pause: {number} }}"));
        } else {
            end.timers = vec![("Tick".to_owned(), u64::MAX)];
        }
    }
    let mut outcome =
        Outcome { observed: Observed::Stalled, ..failed(&trace, "no data", Vec::new()) };
    outcome.latency.outages = vec![Outage { at_ns: 61_000_000, lasted_ns: 1_000_000_000 }];
    (outcome, trace)
}

#[test]
fn the_process_that_owes_an_answer_comes_first_with_the_field_that_it_changes_in_its_place() {
    let (outcome, trace) = stall_after("n1 fired Tick => serves");
    let notes = explained(&outcome, &trace).story.unwrap().notes;
    let expected = [
        "n1 has no timer, and last sent Data: serves",
        "n1 no longer sends Data since 60ms, although it still gets Fetch.",
        "n1, 40 times since 64ms: gets Fetch from n0 [pause: 177 → 180]",
    ];
    assert_eq!(notes[..3], expected);
    assert!(["n0 ", "n2 "].iter().all(|name| notes.iter().any(|it| it.starts_with(name))));
}

#[test]
fn the_step_that_cancels_the_last_timer_is_shown() {
    let (outcome, mut trace) = stall_after("n1<n2 delivered Done => serves");
    let ends = trace.step_ends.iter_mut().filter(|end| end.process == "n1");
    for end in ends.take(20) {
        end.timers = vec![("Again".to_owned(), u64::MAX)];
    }
    let moments = explained(&outcome, &trace).story.unwrap().moments;
    assert!(
        moments.iter().any(|it| it.what == "n1 gets Done from n2: cancels Again"),
        "{moments:#?}"
    );
}

#[test]
fn the_step_of_another_process_that_has_set_a_value_is_shown() {
    let ticks = "n1 fired Beat\nn1<n2 sent Ping => head: n2, beats: NUMBER\n";
    let ticks = String::from_iter((1..50).map(|it| ticks.replace("NUMBER", &it.to_string())));
    let trace = trace(&format!(
        "n1 booted life 1 => head: n1, beats: 0
         n0 booted life 1 => chain: [n1, n2]
         n0 fired Suspect
         n0<n1 sent Head(n2) => chain: [n2]
         n1<n0 delivered Head(n2) ^3 => head: n2, beats: 0
         {ticks}n1 fired Fail"
    ));
    let mut outcome = failed(&trace, "wrong", Vec::new());
    outcome.violation.as_mut().unwrap().nodes = vec![1];
    let moments = explained(&outcome, &trace).story.unwrap().moments;
    let decision = "n0 wakes for its timer Suspect: sends Head(n2) to n1 [chain[0]: -n1]";
    assert!(moments.iter().any(|moment| moment.what == decision), "{moments:#?}");
}

#[test]
fn two_long_values_are_shown_where_they_differ() {
    let trace = trace("n0 fired Check");
    let piece = |words: &str, step: u8| {
        let what =
            format!("{words} Table {{ rows: {:?}, stable: At {{ step: {step} }} }}", [7; 500]);
        Evidence { at_ns: 0, node: Some(0), what }
    };
    let outcome = failed(&trace, "wrong", vec![piece("should have", 20), piece("has", 30)]);
    let expected = [
        "at 0s n0: should have Table {stable.step: 20, …}",
        "at 0s n0: has Table {stable.step: 30, …}",
    ];
    assert_eq!(explained(&outcome, &trace).leads, expected);
}

#[test]
fn a_field_is_found_at_any_depth_and_the_outermost_wins() {
    let state = r#"A { note: "term: 9", log: Some(B { term: 2, disk: C { end: 7 } }), term: 3 }"#;
    let found = ["term", "log.term", "end", "log.end", "erm"].map(|path| field(state, path));
    assert_eq!(found, [Some("3"), Some("2"), Some("7"), Some("7"), None]);
}

#[test]
fn a_planted_bug_adds_its_step_and_changes_no_other() {
    let (outcome, mut trace) = stuck_leader();
    let plain = explained(&outcome, &trace).story.unwrap();
    trace.events[2].has_bug = true;
    let mut marked = explained(&outcome, &trace).story.unwrap();
    let added = Vec::from_iter(marked.moments.extract_if(.., |moment| moment.is_added));
    assert!(added.len() == 1 && added[0].what.starts_with("n1 gets Ping"), "{added:?}");
    assert_eq!(marked, plain);
}

#[test]
fn evidence_without_a_shown_step_is_listed() {
    let trace =
        trace(&(0..20).map(|number| format!("n0 fired Tick({number})\n")).collect::<String>());
    let evidence = trace.lines.iter().map(|line| Evidence {
        at_ns: line.at_ns,
        node: Some(0),
        what: format!("saw s{}", line.line),
    });
    let explanation = explained(&failed(&trace, "s1 is wrong", evidence.collect()), &trace);
    let notes: Vec<_> =
        explanation.steps.iter().filter_map(|step| step.evidence.as_deref()).collect();
    assert_eq!(notes[0], "saw s1", "it has the name of the failure");
    let counted: usize =
        explanation.leads[0].strip_suffix(" earlier pieces").unwrap().parse().unwrap();
    assert_eq!(notes.len() + counted + explanation.leads.len() - 1, 20);
}

/// Explains a run in which `n0` and `n1` are of the kind `db`.
fn explained_with_kinds(outcome: &Outcome, trace: &FailureTrace) -> Explanation {
    let kinds = vec![NodeKind::new("db", NodeSet::first(2))];
    let background = Background { kinds, ..Default::default() };
    Explanation::of_trace(outcome, trace, &background).0
}

fn violated(property: &str, what: &str) -> Outcome {
    let mut outcome = failed(&FailureTrace::default(), what, Vec::new());
    outcome.violation.as_mut().unwrap().invariant = property.to_owned();
    test_data::as_stored_by_0_1_6(outcome)
}

#[test]
fn steps_name_nodes_by_their_kinds_whatever_the_values_contain() {
    let trace = trace(
        r#"n1 booted life 1 => n0: 1, n1: 1
           n1<n0 delivered Add { n1: 2, sign: '"' }
           n1<n0 sent Key("n1") => n0: 1, n1: 3"#,
    );
    let outcome = failed(&trace, "wrong", Vec::new());
    let step = explained_with_kinds(&outcome, &trace).steps.pop().unwrap();
    assert_eq!(step.what, r#"gets Add {n1: 2, sign: '"'} from db-0: sends Key("n1") to db-0"#);
    assert_eq!(step.change, "n1: 1 → 3");
}

#[test]
fn a_failure_names_its_node_once_and_keeps_the_words_of_the_user() {
    for (property, stored, shown) in [
        (PANIC.id, "n1: n0 < n1 is false", "db-1: n0 < n1 is false"),
        (PROGRAMS_RUN.id, "n1 (db-1) answers n0", "db-1 answers n0"),
        (PROGRAMS_RUN.id, "n2 (node-2) exits", "n2 (node-2) exits"),
        ("always: sum", "on n1 (db-1), n0 is odd", "on db-1, n0 is odd"),
        ("own", "n1 has read `n0` and `db-1 (db-1)`", "db-1 has read `n0` and `db-1 (db-1)`"),
        ("own", "on n1 (leader), n0 is late", "on db-1 (leader), db-0 is late"),
        ("own", "a torn file; its last lines: 7, 8", "a torn file; its last lines: 7, 8"),
    ] {
        let outcome = violated(property, stored);
        assert_eq!(explained_with_kinds(&outcome, &FailureTrace::default()).sentence, shown);
        assert_eq!(outcome.violation.unwrap().sentence(), stored);
    }
}

#[test]
fn the_last_lines_of_a_program_are_evidence_and_no_part_of_the_verdict() {
    let stored = "n1 (db-1) exits; its last lines:\n   0.500000 n1 | n0 | a; its last lines:\n   0.500000 n1 | ";
    let outcome = violated(PROGRAMS_RUN.id, stored);
    let explanation = explained_with_kinds(&outcome, &FailureTrace::default());
    assert_eq!(explanation.sentence, "db-1 exits");
    assert_eq!(
        explanation.leads,
        ["   0.500000 db-1 | n0 | a; its last lines:", "   0.500000 db-1 | "]
    );

    let reason = &judge(&test_data::scenario(), &outcome).reasons[0];
    assert_eq!(reason, "programs run failed: n1 (db-1) exits");
    let violation = outcome.violation.unwrap();
    assert!(violation.is_repeated_by(reason));
    assert!(violation.is_repeated_by(&format!("programs run failed: {stored}")));
}

#[test]
fn evidence_names_its_node_and_keeps_a_state_as_it_is() {
    let trace = FailureTrace::default();
    let piece = |node, what: &str| Evidence { at_ns: 1_000_000, node, what: what.to_owned() };
    let evidence = vec![piece(Some(0), "Sum {n1: 2}"), piece(None, "the last read of n1")];
    assert_eq!(
        explained_with_kinds(&failed(&trace, "wrong", evidence), &trace).leads,
        ["at 1ms db-0: Sum {n1: 2}", "at 1ms: the last read of db-1"]
    );
}

#[test]
fn the_sentence_of_a_check_is_not_searched_for_last_lines() {
    let outcome = violated("own", "wrong; its last lines:\nn1 is | gone");
    let explanation = explained_with_kinds(&outcome, &FailureTrace::default());
    assert!(explanation.sentence.ends_with("is | gone"), "{}", explanation.sentence);
    assert!(explanation.leads.is_empty());
}

#[test]
fn values_are_made_readable() {
    assert_eq!(
        readable("Read { block: block 0 } gave Value(Some(4294967354))"),
        "Read {block: 0} gave Value(v1.58)"
    );
    assert_eq!(
        round_times("for 12.795555556s; the bound is 12.795555556s, 57.134182ms"),
        "for 12.795s; the bound is 12.795s, 57ms"
    );
    assert_eq!(
        round_times("until 2.000104s, not 2.000109s"),
        "until 2.000104s, not 2.000109s",
        "different times stay different"
    );
    let names: Vec<_> =
        names_in("n4's b3.n2 of client 3 in vol0#4 at 2.5s: term: 7, Vote(7)").collect();
    assert_eq!(names, ["b3.n2", "term 7", "7"]);
    let long = format!("Log {{{}slot: s31, {}last: 9}}", "a: 1, ".repeat(30), "b: 2, ".repeat(30));
    assert_eq!(
        cut(&long, 30, &["s31".to_owned()].into()),
        "Log {a: 1, a: 1, a: 1, a: 1 … slot: s31 … last: 9}"
    );
}

fn changed(old: &str, new: &str) -> String {
    describe(&changes(old, new), &[].into())
}

#[test]
fn changes_have_their_paths() {
    for (old, new, expected) in [
        ("V { term: 1, votes: {n0} }", "V { term: 2, votes: {n1, n0} }", "term: 1 → 2, votes: +n1"),
        (
            "A(B { log: [E { t: 1 }, E { t: 2 }] })",
            "A(B { log: [E { t: 1 }, E { t: 3 }] })",
            "log[1].t: 2 → 3",
        ),
        (
            r#"A { m: {"}, ": {1, 2}, '"': (3, 4)} }"#,
            r#"A { m: {'"': (3, 5), "}, ": {2, 1}} }"#,
            r#"m['"'].1: 4 → 5"#,
        ),
        ("A { m: {1: 2, 3: 4} }", "A { m: {3: 4, 1: 2} }", ""),
        (
            "A { q: [1, 2, 3], r: Idle }",
            "A { q: [2, 3], r: Busy(1) }",
            "q[0]: -1, r: Idle → Busy(1)",
        ),
        (
            "A { a_very_deep_state: B { x: 1, y: 1 } }",
            "A { a_very_deep_state: B { x: 2, y: 2 } }",
            "a_very_deep_state.x: 1 → 2, .y: 1 → 2",
        ),
        ("A { q: [1, 2, 3] }", "A { q: [2, 3, 4] }", "q[0]: -1, q[2]: +4"),
        ("Set {1, 2, 3}", "Set {3, 1, 2}", ""),
        ("leads; start 1", "start 2; syncs", "was leads, start 1 → 2, now syncs"),
        ("A { o: None }", "A { o: Some(None) }", "o: None → Some(None)"),
        (
            "A { v: [0, 0, 0, 0], c: 1 }",
            "A { v: [1, 1, 1, 1], c: 2 }",
            "v[0]: 0 → 1, … 2 more, v[3]: 0 → 1, c: 1 → 2",
        ),
        ("promised b1; no lease", "leads; promised b2; no lease", "promised b1 → b2, now leads"),
    ] {
        assert_eq!(changed(old, new), expected);
    }
}

#[test]
fn a_long_state_is_never_cut_before_its_change() {
    let state = |last| {
        format!(
            "A {{ log: {:?}, text: \"{}{last}\", commit: {last} }}",
            [7; 20_000],
            "x".repeat(300)
        )
    };
    let padding = "x".repeat(20);
    assert_eq!(
        changed(&state(2), &state(3)),
        format!("text: …{padding}2\" → …{padding}3\", commit: 2 → 3")
    );
    assert!(changed(&state(2), &state(3).replace('A', "B")).starts_with("A → B, text: …"));
    let short = outline(&state(3));
    assert!(
        short.starts_with("A {log: [… 19968 more, 7") && short.ends_with("commit: 3}"),
        "{short}"
    );
    assert_eq!(outline("A { m: {10: 1, 9: {b, a}} }"), "A {m: {9: {a, b}, 10: 1}}");
}

#[test]
fn a_message_that_leads_to_the_failure_is_never_left_out() {
    let effects = |kind| {
        String::from_iter(
            (0..60).map(|number| format!("n1<n2 {kind} Entry({number}, {:?})\n", [7; 12])),
        )
    };
    let writes = effects("written vol0#1");
    let others = effects("sent");
    let trace =
        trace(&format!("n1 fired Go\n{writes}{others}n1<n0 sent Ack\nn0<n1 delivered Ack ^121"));
    let step = &told(&failed(&trace, "wrong", Vec::new()), &trace)[0];
    assert!(
        step.contains(" and 59 more like it") && step.contains("sends Ack to n0; 51 other effects"),
        "{step}"
    );
}

fn text() -> impl Strategy<Value = String> {
    let pattern = r"([(){}\[\],;: .…é\\'\x22]|Some\(|v?4294967354|1\.0001m?s|s31|a: A|call-1\.2|Synced|life 1){0,40}";
    // A bare pattern would be compiled again for each value.
    prop::string::string_regex(pattern).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_text_can_be_read(one in text(), other in text(), max_chars in 0..40_usize) {
        prop_assert_eq!(&tokens(&one).collect::<String>(), &one);
        prop_assert!(round_times(&readable(&one)).len() <= one.len());
        prop_assert!(cut(&one, max_chars, &names_in(&other).collect()).chars().count() <= 3 * max_chars + 12);
        prop_assert!(changes(&one, &one).is_empty());
        changed(&one, &other);
        contrasted(&one.repeat(9), &other);
        prop_assert!(field(&one, "a").is_none_or(|value| one.contains(value)));
        prop_assert!(!unfolded(&one, max_chars, 2).is_empty());
        prop_assert!(outline(&one).len() <= 2 * one.len());
    }

    #[test]
    fn values_have_a_change_if_and_only_if_they_differ(maps in [(); 2].map(|()| {
        prop::collection::hash_map(0..3_u8, prop::collection::vec(prop::option::of("[,}\"]?"), 0..2), 0..3)
    })) {
        let [old, new] = [&maps[0], &maps[1]].map(|map| format!("{map:?}"));
        prop_assert_eq!(changed(&old, &new).is_empty(), maps[0] == maps[1]);
    }

    /// A stored file may contain anything.
    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn any_recording_gives_a_bounded_number_of_steps(
        lines in prop::collection::vec((0..EventKind::ALL.len(), 0..3_u8, 0..60_u64, 0..9_u64, text()), 0..60),
        observed in prop::sample::select(vec![Observed::Violated, Observed::Stalled]),
    ) {
        let mut trace = FailureTrace::default();
        for (line, (kind, node, cause, at_ns, what)) in (0..).zip(lines) {
            let kind = EventKind::ALL[kind].name().to_owned();
            let process = (node > 0).then(|| format!("n{node}"));
            let line = if at_ns == 8 { u64::MAX } else { line };
            trace.lines.push(TraceLine { kind, process, at_ns, what, line, ..test_data::line(0, Some(cause)) });
        }
        let trace = FailureTrace::of_stored(&trace.lines);
        let outcome = Outcome { observed, ..failed(&trace, "s31", vec![Evidence { at_ns: 3, node: None, what: String::new() }]) };
        prop_assert!(told(&outcome, &trace).len() <= 24);
    }
}
