//! Explains why two runs with the same seed differ. The system is then not deterministic.
//!
//! After two runs only their fingerprints are left. So the run is made twice more, in two threads at the same time, and
//! compared line by line. The first different line shows which process acted differently after the same input. No trace
//! needs to be stored.
//!
//! This module does not look for the cause. It is in the code that handles the reported input.

use super::excerpts::{self, around_difference, full_text};
use super::recording::repeat_run;
use crate::check::common::REPEATABLE;
use crate::check::{Evidence, Failure};
use crate::cluster::clock::TrueTime;
use crate::outcome::{Cause, Observed, Outcome, TraceLine, Violation};
use crate::record::trace::Recorder;
use crate::registry::PreparedScenario;
use crate::run::monitor::Monitor;
use interregnum_core::{Fingerprint, NodeId};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, sync_channel};

/// The largest number of repeated comparisons. A cause outside the run need not have an effect each time.
const MAX_ATTEMPTS: usize = 4;

/// The largest number of lines that one run may be ahead of the other.
const MAX_LINES_AHEAD: usize = 256;

/// The kinds of trace lines that are inputs of a process. All others are its effects, or faults.
const INPUTS: [&str; 7] =
    ["booted", "delivered", "fired", "noticed", "told-exit", "called", "disk-done"];

/// Inputs that a process receives only after requesting them. The request itself is not in the trace.
const REQUESTED_INPUTS: [&str; 2] = ["fired", "disk-done"];

/// The kinds of trace lines that are effects of a process.
const EFFECTS: [&str; 7] = ["sent", "notified", "replied", "written", "fact", "probe", "halted"];

/// Sorts the characters of each text in which checks and panics quote values. A `HashMap` prints in another order each time.
pub(super) fn without_order(outcome: &Outcome) -> Outcome {
    let mut outcome = outcome.clone();
    let mut texts = Vec::from_iter(outcome.highlights.iter_mut().map(|event| &mut event.what));
    texts.extend(outcome.tables.iter_mut().flat_map(|table| &mut table.rows).flatten());
    if let Observed::Panicked(message) = &mut outcome.observed {
        texts.push(message);
    }
    if let Some(Violation { what, evidence, cause, values, identity, .. }) = &mut outcome.violation
    {
        // These only repeat parts of the texts.
        *cause = Cause::Check;
        values.clear();
        identity.clear();
        texts.extend(evidence.iter_mut().map(|fact| &mut fact.what).chain([what]));
    }
    for text in texts {
        let mut characters = Vec::from_iter(text.chars());
        characters.sort_unstable();
        *text = String::from_iter(characters);
    }
    outcome
}

/// Returns the outcome of a run that could not be repeated. This violation replaces any other result.
pub(super) fn unrepeatable_outcome(
    prepared: &dyn PreparedScenario,
    first: Outcome,
    repeated: &Outcome,
    monitor: &dyn Monitor,
) -> Outcome {
    let difference = (0..MAX_ATTEMPTS).find_map(|_| compare_traces(prepared, first.seed, monitor));
    let violation =
        difference.map_or_else(|| unexplained_difference(&first, repeated), Difference::violation);
    let mut highlights = first.highlights;
    highlights.push(violation.highlight());
    Outcome { observed: Observed::Violated, violation: Some(violation), highlights, ..first }
}

/// Returns a violation of [`REPEATABLE`], which happened at the time and on the node of `line`.
fn repeatability_violation(
    description: String,
    evidence: Vec<Evidence>,
    line: Option<&TraceLine>,
) -> Violation {
    let mut failure = Failure::new(&REPEATABLE, description);
    failure.evidence = evidence;
    failure.nodes = line.and_then(TraceLine::node).map(NodeId).into_iter().collect();
    let (at_ns, event) = line.map_or((0, 0), |line| (line.at_ns, line.event));
    Violation::new(failure, TrueTime(at_ns), event)
}

/// Returns the violation if the repeated runs did not differ.
fn unexplained_difference(first: &Outcome, repeated: &Outcome) -> Violation {
    let description = if first.fingerprint == repeated.fingerprint {
        "two runs with the same events were judged or counted differently: a check is not deterministic"
    } else {
        "two runs had different fingerprints, but further runs did not differ: something outside the run has an \
         effect, but rarely"
    };
    repeatability_violation(description.to_owned(), Vec::new(), None)
}

/// Makes the run twice at the same time and compares the traces. Returns `None` if they are equal or `monitor`
/// cancelled a run.
///
/// The first run sends each line to the second one, which compares it with its own. The channel is short, so neither
/// run gets far ahead of the other.
fn compare_traces(
    prepared: &dyn PreparedScenario,
    seed: u64,
    monitor: &dyn Monitor,
) -> Option<Difference> {
    let is_over = AtomicBool::new(false);
    let shared_monitor = EndOnDifference { monitor, is_over: &is_over };
    let (sender, receiver) = sync_channel(MAX_LINES_AHEAD);
    let difference = std::thread::scope(|scope| {
        let shared_monitor = &shared_monitor;
        scope.spawn(move || {
            repeat_with(prepared, seed, shared_monitor, &mut |line| sender.send(line).is_ok());
        });
        let mut comparison = Comparison {
            first_run: receiver,
            last_inputs: BTreeMap::new(),
            difference: None,
            is_over: &is_over,
        };
        repeat_with(prepared, seed, shared_monitor, &mut |line| comparison.compare(line));
        // If the other run has more lines, the runs differ.
        if !shared_monitor.is_cancelled()
            && let Ok(line) = comparison.first_run.recv()
        {
            comparison.record_difference([None, Some(line)]);
        }
        comparison.difference
    });
    difference.filter(|_| !monitor.is_cancelled())
}

/// Ends both runs as soon as a difference is found.
struct EndOnDifference<'a> {
    monitor: &'a dyn Monitor,
    is_over: &'a AtomicBool,
}

impl Monitor for EndOnDifference<'_> {
    fn is_cancelled(&self) -> bool {
        self.is_over.load(Ordering::Relaxed) || self.monitor.is_cancelled()
    }
}

struct Line {
    text: TraceLine,
    /// The fingerprint of the run up to this line.
    fingerprint: Fingerprint,
    /// The full text of the value that a process puts out in this line.
    output: Option<String>,
}

/// Makes the run, and passes its lines to `handle` for as long as that returns true.
fn repeat_with(
    prepared: &dyn PreparedScenario,
    seed: u64,
    monitor: &dyn Monitor,
    handle: &mut (dyn FnMut(Line) -> bool + Send),
) {
    let mut recorder =
        LineRecorder { handle, fingerprint: Fingerprint(0), output: None, goes_on: true };
    let _ = repeat_run(prepared, seed, &mut recorder, monitor);
}

struct LineRecorder<'h> {
    handle: &'h mut (dyn FnMut(Line) -> bool + Send),
    fingerprint: Fingerprint,
    output: Option<String>,
    goes_on: bool,
}

impl Recorder for LineRecorder<'_> {
    fn wants(&mut self, _: u64, _: TrueTime, fingerprint: Fingerprint) -> bool {
        self.fingerprint = fingerprint;
        self.goes_on
    }

    fn take_output(&mut self, output: &dyn Debug) {
        self.output = Some(full_text(output));
    }

    fn take(&mut self, text: TraceLine) {
        let line = Line { text, fingerprint: self.fingerprint, output: self.output.take() };
        self.goes_on = (self.handle)(line);
    }
}

/// Compares the lines of the second run with those of the first.
struct Comparison<'a> {
    first_run: Receiver<Line>,
    /// The last input of each process, in both runs the same.
    last_inputs: BTreeMap<String, TraceLine>,
    difference: Option<Difference>,
    is_over: &'a AtomicBool,
}

impl Comparison<'_> {
    /// Returns true if the runs are still equal.
    fn compare(&mut self, line: Line) -> bool {
        match self.first_run.recv() {
            Ok(other) if other.fingerprint == line.fingerprint => {
                if INPUTS.contains(&&*line.text.kind)
                    && let Some(process) = &line.text.process
                {
                    self.last_inputs.insert(process.clone(), line.text);
                }
            }
            other => self.record_difference([Some(line), other.ok()]),
        }
        self.difference.is_none()
    }

    /// Stores the difference and ends both runs. `lines` are the next line of each run, which differ.
    ///
    /// Only one of the lines may belong to the process that acted differently. For example, node 1 sends a message in
    /// one run only, so the other run already shows the next message that arrives at node 2. The effect of node 1 is
    /// then the decisive line.
    fn record_difference(&mut self, lines: [Option<Line>; 2]) {
        let excerpts = match &lines {
            [Some(one), Some(other)] => excerpts_of_outputs(one, other),
            _ => None,
        };
        let lines = lines.map(|line| Some(line?.text));
        // Of two effects, take the earlier one.
        let is_effect = |line: &&TraceLine| EFFECTS.contains(&&*line.kind);
        let both_lines = || lines.iter().flatten();
        let effect = both_lines().filter(is_effect).min_by_key(|line| line.at_ns);
        let decisive_line = effect.or_else(|| both_lines().min_by_key(|line| line.at_ns)).cloned();
        let acted_differently = effect.is_some()
            || decisive_line.as_ref().is_some_and(|line| REQUESTED_INPUTS.contains(&&*line.kind));
        let last_input =
            decisive_line.as_ref().and_then(|line| self.last_inputs.get(line.process.as_ref()?));
        let last_input = if acted_differently { last_input.cloned() } else { None };
        self.difference = Some(Difference { decisive_line, last_input, lines, excerpts });
        self.is_over.store(true, Ordering::Relaxed);
    }
}

/// The first difference between two runs.
struct Difference {
    /// The line that shows the responsible process.
    decisive_line: Option<TraceLine>,
    /// The last common input of this process, if the process then acted differently.
    last_input: Option<TraceLine>,
    /// The next line of each run; `None` if the run ended.
    lines: [Option<TraceLine>; 2],
    /// The place at which their values differ, if the lines would not show it.
    excerpts: Option<[String; 2]>,
}

impl Difference {
    fn violation(self) -> Violation {
        let Self { decisive_line, last_input, lines: [one, other], excerpts } = self;
        let process =
            decisive_line.as_ref().and_then(|line| line.process.as_ref().or(line.peer.as_ref()));
        let process = process.map_or("the run", String::as_str);
        let description = match (&last_input, &decisive_line) {
            (Some(_), Some(line)) if REQUESTED_INPUTS.contains(&&*line.kind) => format!(
                "{process} gets the same input in two runs, but sets different timers or uses its disk differently"
            ),
            (Some(_), _) => {
                format!("{process} gets the same input in two runs, but acts differently")
            }
            (None, Some(line)) if line.kind == "asked" => {
                format!("{process} makes different calls in two runs")
            }
            _ => format!("{process} gets different input in two runs"),
        };
        let to_evidence = |line: &TraceLine, run: &str| Evidence {
            at_ns: line.at_ns,
            node: line.node(),
            what: format!("{run}: {}", describe_line(line)),
        };
        let mut evidence: Vec<_> =
            last_input.iter().map(|line| to_evidence(line, "last input in both runs")).collect();
        if let Some(line) = &one
            && let Some([here, there]) = excerpts
        {
            evidence.push(to_evidence(line, "in one run"));
            for what in [format!("that run has: {here}"), format!("the other has: {there}")] {
                evidence.push(Evidence { at_ns: line.at_ns, node: line.node(), what });
            }
            return repeatability_violation(description, evidence, decisive_line.as_ref());
        }
        if let (Some(one), Some(other)) = (&one, &other)
            && (one.at_ns, &one.process, describe_line(one))
                == (other.at_ns, &other.process, describe_line(other))
        {
            let both_runs = "in both runs, except for data that `Debug` leaves out";
            evidence.push(to_evidence(one, both_runs));
            return repeatability_violation(description, evidence, decisive_line.as_ref());
        }
        for (line, run) in [(&one, "in one run"), (&other, "in the other run")] {
            evidence.push(match line {
                Some(line) => to_evidence(line, run),
                None => Evidence {
                    at_ns: decisive_line.as_ref().map_or(0, |line| line.at_ns),
                    node: None,
                    what: format!("{run}: nothing more"),
                },
            });
        }
        repeatability_violation(description, evidence, decisive_line.as_ref())
    }
}

/// Returns the place at which the values of two lines differ. Returns `None` if the lines differ in more than their values, or
/// if a report can show both values whole.
fn excerpts_of_outputs(one: &Line, other: &Line) -> Option<[String; 2]> {
    let [one_place, other_place] =
        [&one.text, &other.text].map(|text| (text.at_ns, &text.process, &text.kind, &text.peer));
    if one_place != other_place {
        return None;
    }
    let one_output = one.output.as_deref()?;
    let other_output = other.output.as_deref()?;
    let is_shown = |text: &TraceLine, output: &str| {
        text.what.chars().count() <= excerpts::MAX_CHARS && text.what.contains(output)
    };
    if is_shown(&one.text, one_output) && is_shown(&other.text, other_output) {
        return None;
    }
    around_difference(one_output, other_output)
}

/// Returns a line of a trace without its time and process.
fn describe_line(TraceLine { kind, peer, what, .. }: &TraceLine) -> String {
    let peer = match (kind.as_str(), peer) {
        (_, None) => String::new(),
        ("sent" | "notified", Some(peer)) => format!(" to {peer}"),
        (_, Some(peer)) => format!(" from {peer}"),
    };
    format!("{kind}{peer} {what}").trim_end().to_owned()
}
