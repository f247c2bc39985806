//! Tests of the trace formats for other tools: Chrome trace events and ShiViz logs.

use crate::fixtures::{Folder, interregnum, json_of};
use interregnum::Exit;
use interregnum_sim::outcome::TraceLine;
use regex_lite::Regex;
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the trace of a run with crashes, power failures, pauses and partitions, which ends with a failure.
fn replay(form: &str, more: &[&str]) -> String {
    let args = ["replay", "paxos/accepted-not-durable", "--seed", "38", "--format", form];
    let (exit, text, _) = interregnum(&[&args, more].concat());
    assert!(matches!(exit, Exit::Passed | Exit::Failed), "{exit:?}");
    text
}

/// Traces are for readers who do not know the Rust types behind them.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn short_traces_contain_no_rust_types() {
    assert_no_rust_types(Some("1s"));
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn long_traces_contain_no_rust_types() {
    assert_no_rust_types(None);
}

/// Reads a trace of each system under random faults. `fault_time` replaces the length of the faults in its file.
fn assert_no_rust_types(fault_time: Option<&str>) {
    let systems = ["disk-paxos", "leadership", "paxos", "paxos-lease", "recovery", "register"];
    for system in systems {
        let file = std::fs::read_to_string(format!("scenarios/{system}/swarm.json")).unwrap();
        let mut scenario = json_of(&file);
        if let Some(time) = fault_time {
            scenario["chaos"]["for"] = time.into();
        }
        let folder = Folder::with("swarm.json", scenario);
        let (_, text, _) = interregnum(&["replay", &folder.arg("swarm.json"), "--seed", "2"]);
        assert!(text.lines().count() > 100, "{system}: {text}");
        let line = text.lines().find(|line| line.contains("Phantom") || line.contains("Map {"));
        assert_eq!(line, None, "{system}");
    }
}

fn trace_lines(more: &[&str]) -> Vec<TraceLine> {
    let text = replay("json", more);
    let count = text.lines().count() - 1;
    text.lines().take(count).map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// An event with all fields that the format allows.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Event {
    name: String,
    cat: String,
    ph: char,
    pid: u64,
    tid: u64,
    #[serde(default)]
    ts: Option<f64>,
    #[serde(default)]
    dur: Option<f64>,
    #[serde(default)]
    id: Option<u64>,
    #[serde(default)]
    bp: Option<char>,
    #[serde(default)]
    s: Option<char>,
    #[serde(default)]
    args: BTreeMap<String, Value>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Trace {
    display_time_unit: String,
    trace_events: Vec<Event>,
}

#[test]
fn chrome_traces_follow_the_format() {
    let trace: Trace = serde_json::from_str(&replay("chrome", &[])).unwrap();
    assert_eq!(trace.display_time_unit, "ns");
    let lines = trace_lines(&[]);
    let events_of = |ph: char| trace.trace_events.iter().filter(move |event| event.ph == ph);
    assert!(trace.trace_events.iter().all(|event| "MXisfbe".contains(event.ph)));
    let named: BTreeSet<_> =
        events_of('M').filter(|e| e.name == "thread_name").map(|e| (e.pid, e.tid)).collect();
    for event in trace.trace_events.iter().filter(|event| event.ph != 'M') {
        assert!(event.ts.is_some_and(|ts| ts >= 0.0) && !event.cat.is_empty());
        assert!(named.contains(&(event.pid, event.tid)), "{}", event.name);
    }
    let threads: BTreeSet<_> = named.iter().map(|(_, tid)| *tid).collect();
    assert!(threads.len() == named.len() && !threads.contains(&0), "Perfetto would merge tracks");
    assert!(events_of('M').all(|event| event.args.len() == 1));
    let slices: Vec<_> = events_of('X').filter(|event| event.cat != "state").collect();
    assert_eq!(slices.len(), lines.len());
    assert!(slices.iter().all(|slice| slice.dur.is_some()));

    // States on one track do not overlap. Faults may overlap and have ids.
    let mut until: BTreeMap<_, f64> = BTreeMap::new();
    let mut states: Vec<_> = events_of('X').filter(|event| event.cat == "state").collect();
    states.sort_by(|one, other| one.ts.partial_cmp(&other.ts).unwrap());
    assert!(!states.is_empty());
    for state in states {
        let end = until.entry((state.pid, state.tid)).or_default();
        assert!(state.ts.unwrap() >= *end, "{}", state.name);
        *end = [state.ts, state.dur].into_iter().flatten().sum();
    }
    let ids = |ph: char| events_of(ph).map(|event| event.id.unwrap()).collect::<Vec<_>>();
    assert_eq!(ids('b'), ids('e'));
    assert!(events_of('i').all(|event| event.s == Some('g')));
    assert_eq!(
        events_of('i').count(),
        lines.iter().filter(|line| line.kind == "fault-began").count()
    );
}

/// Returns the lines at both ends of each arrow, as Perfetto draws them.
///
/// Perfetto handles events in the order of time, and all slices of one time before the flows. It binds the
/// start and the end of an arrow to the slice that began last on the same thread and has not ended. An end belongs to
/// the start with the same id, name and category.
fn arrows_in_perfetto(trace: &Trace) -> Vec<(u64, u64)> {
    let mut events: Vec<_> = trace.trace_events.iter().filter(|e| "Xsf".contains(e.ph)).collect();
    events.sort_by_key(|event| (event.ts.map(f64::to_bits), event.ph != 'X'));
    let mut slices = BTreeMap::new();
    let mut starts = BTreeMap::new();
    let mut arrows = Vec::new();
    for event in events {
        let thread = event.tid;
        let flow = (event.id, &event.name, &event.cat);
        let open_slice = || {
            let (end, line): (f64, u64) = slices[&thread];
            assert!(event.ts.unwrap() < end, "line {line} has ended");
            line
        };
        match event.ph {
            'X' if event.cat == "state" => {}
            'X' => {
                let line = event.args["line"].as_u64().unwrap();
                slices.insert(thread, ([event.ts, event.dur].into_iter().flatten().sum(), line));
            }
            's' => assert_eq!(starts.insert(flow, open_slice()), None, "an id is used again"),
            _ => {
                assert_eq!(event.bp, Some('e'), "without it, the end belongs to the next slice");
                arrows.push((starts[&flow], open_slice()));
            }
        }
    }
    arrows
}

/// Many messages are sent at the same moment, so their slices begin at the same time.
#[test]
fn perfetto_draws_each_arrow_from_the_cause_to_its_consequence() {
    let trace: Trace = serde_json::from_str(&replay("chrome", &[])).unwrap();
    let lines = trace_lines(&[]);
    let track = |line: &TraceLine| match line.kind.as_str() {
        "asked" | "answered" => line.peer.clone(),
        _ => line.process.clone(),
    };
    let tracks: BTreeMap<_, _> = lines.iter().map(|line| (line.line, track(line))).collect();
    let causes = lines.iter().filter_map(|line| Some((line.cause?, line.line)));
    let expected: Vec<_> = causes.filter(|(cause, line)| tracks[cause] != tracks[line]).collect();
    let mut arrows = arrows_in_perfetto(&trace);
    arrows.sort_by_key(|(_, line)| *line);
    let wrong = expected.iter().zip(&arrows).filter(|(expected, arrow)| expected != arrow);
    assert_eq!((arrows.len(), wrong.count()), (expected.len(), 0));
    assert!(expected.len() > 100, "{}", expected.len());
}

/// ShiViz orders events only by their vector clocks. This order must match the trace.
#[test]
fn shiviz_clocks_order_events_like_the_trace() {
    const MAX_EVENTS: usize = 1_500;
    let log = replay("shiviz", &[]);
    let mut log = log.lines();
    // ShiViz and Rust use the same syntax for named groups.
    let expression = Regex::new(&format!("^{}$", log.next().unwrap())).unwrap();
    assert_eq!(log.next(), Some(""), "the second line is the empty delimiter");
    let events: Vec<(String, BTreeMap<String, u64>)> = log
        .map(|line| {
            let captures = expression.captures(line).unwrap_or_else(|| panic!("{line}"));
            assert!(!captures["event"].is_empty() && !captures["event"].contains('"'));
            (captures["host"].to_owned(), serde_json::from_str(&captures["clock"]).unwrap())
        })
        .collect();
    let lines = trace_lines(&[]);
    assert_eq!(events.len(), lines.len());
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for (host, clock) in &events {
        let count = counts.entry(host).or_default();
        *count += 1;
        assert_eq!(clock[host], *count, "the clock of {host} counts its events from 1");
    }

    // Collects the predecessors of each event directly: the event before it on the same host, and its cause.
    let mut before: Vec<BTreeSet<usize>> = Vec::new();
    let mut last: BTreeMap<&str, usize> = BTreeMap::new();
    for (index, (host, _)) in events.iter().enumerate().take(MAX_EVENTS) {
        let cause = lines[index].cause.map(|cause| usize::try_from(cause).unwrap());
        let mut all: BTreeSet<usize> = BTreeSet::new();
        for earlier in cause.into_iter().chain(last.get(host.as_str()).copied()) {
            all.insert(earlier);
            all.extend(before[earlier].iter());
        }
        before.push(all);
        last.insert(host, index);
    }
    let mut ordered = 0;
    for (late, (_, clock)) in events.iter().enumerate().take(MAX_EVENTS) {
        for (early, (host, own)) in events.iter().enumerate().take(late) {
            let by_clock = clock.get(host).is_some_and(|known| *known >= own[host]);
            assert_eq!(by_clock, before[late].contains(&early), "{early} and {late}");
            ordered += u64::from(by_clock);
        }
    }
    assert!(ordered > 10_000, "{ordered}");
}

/// Answers to clients count for the node that replied.
#[test]
fn the_node_option_selects_events_of_that_node() {
    let all = trace_lines(&[]);
    let find_line = |number: u64| all.iter().find(|line| line.line == number).unwrap();
    let is = |end: &Option<String>| end.as_deref() == Some("n2");
    let is_selected = |line: &&TraceLine| match line.kind.as_str() {
        "answered" => is(&find_line(line.cause.unwrap()).process),
        _ => is(&line.process) || is(&line.peer) || (&line.process, &line.peer) == (&None, &None),
    };
    let selected: Vec<_> = all.iter().filter(is_selected).cloned().collect();
    let answered = |lines: &[TraceLine]| lines.iter().filter(|l| l.kind == "answered").count();
    assert!(
        (1..answered(&all)).contains(&answered(&selected)),
        "clients receive answers from several nodes"
    );
    assert_eq!(trace_lines(&["--node", "n2"]), selected);
}

/// The spans of other nodes are left out, and no span continues after `--until`.
#[test]
fn chrome_spans_follow_the_filter_options() {
    let spans = |more: &[&str]| -> Vec<Event> {
        let trace: Trace = serde_json::from_str(&replay("chrome", more)).unwrap();
        trace.trace_events.into_iter().filter(|event| event.ph != 'M').collect()
    };
    let of_states = |events: &[Event]| -> BTreeSet<u64> {
        events.iter().filter(|event| event.cat == "state").map(|event| event.pid).collect()
    };
    assert!(of_states(&spans(&[])).len() > 1);
    assert_eq!(of_states(&spans(&["--node", "2"])), BTreeSet::from([3]));

    let early = spans(&["--until", "3s"]);
    assert!(!of_states(&early).is_empty());
    for event in early {
        let end: f64 = [event.ts, event.dur].into_iter().flatten().sum();
        assert!(end <= 3_000_000.001, "{} ends at {end}", event.name);
    }
    assert!(spans(&["--quiet"]).is_empty());
    let some = spans(&["--grep", "Promised"]);
    assert!(some.iter().all(|event| event.cat != "state") && !some.is_empty());
}

#[test]
fn a_search_without_a_match_says_so() {
    for (text, has_match) in [("Promised", true), ("PROMISED", false)] {
        let args = ["replay", "paxos/accepted-not-durable", "--seed", "1", "--grep", text];
        let (_, _, notes) = interregnum(&args);
        assert_eq!(notes.contains("no line matches"), !has_match, "{notes}");
    }
}
