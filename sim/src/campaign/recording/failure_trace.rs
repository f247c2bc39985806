//! Keeps the end of a failing run's trace, and the lines of its evidence, in a limited amount of memory.

use super::followed_value::{FollowedValue, ValueOnNode};
use super::hung_calls::{HungCall, HungCalls};
use super::program_evidence::{EvidenceRequest, make_empty};
use super::run_log::{LogCollector, LogLine, RunLog};
use super::window::{States, Window, before_event};
use super::{FailureRecording, repeat_run, upper_half};
use crate::check::EventName;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::EventKind;
use crate::outcome::{Observed, Outcome, TraceLine, migration};
use crate::record::trace::{Recorder, StepEnd};
use crate::record::traced::{PowerFailure, TracedActivity, TracedEvent, TracedFault};
use crate::registry::PreparedScenario;
use crate::run::monitor::Monitor;
use crate::system::profile::{ExplanationLimits, Profile};
use interregnum_core::{Activity, FileActivity, Fingerprint, NodeId, ProcessId, Span, WaitingTask};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

/// The number of last lines that a report shows.
const RECORDED_LINES: usize = 400;
/// The number of last lines in which the causes of a failure are searched.
const SEARCHED_LINES: usize = 50_000;
/// Of a stall of state machines, the lines of this time before its beginning are kept too, and this number of lines after it.
const TIME_BEFORE_STALL: Span = Span::secs(10);
const LINES_AFTER_STALL: usize = 10_000;
/// The largest number of earlier lines to keep from the times of the evidence.
const MAX_EVIDENCE_LINES: usize = 100;
/// The number of turning points to keep from before the searched lines. A busy server fills those lines in a few seconds.
const MAX_TURNING_POINTS: usize = 100;
/// The number of last outputs that are kept, and their length.
const MAX_OUTPUTS: usize = 50_000;
const MAX_OUTPUT_CHARS: usize = 500;
/// The most notes after one line.
const MAX_NOTES: usize = 20;
/// The most activities after one line. Then those after the first half give way, and lines of logs before all others.
const MAX_ACTIVITIES: usize = 1_000;
/// The most bytes of activities in the last lines. Beyond them, the oldest lines are dropped.
const MAX_DATA_BYTES: usize = 256 << 20;
/// After this many bytes of text, only the lines that a report shows are added. A state may have hundreds of kilobytes.
const MAX_BYTES: usize = 32 << 20;
/// Of a stall of state machines, the steps in this number of last lines also have whole states, up to this number of bytes.
const LINES_WITH_WHOLE_STATES: u64 = 3_000;
const MAX_WHOLE_STATE_BYTES: usize = 16 << 20;
/// The largest number of stored fingerprints, one for each line. Another run can be compared only up to there.
const MAX_COMPARED_LINES: usize = 4_000_000;

/// The facts from which a failure is explained.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct FailureTrace {
    /// The lines up to the failure, in their order. A gap in their numbers means that lines were left out.
    pub lines: Vec<TraceLine>,
    /// The same lines with their facts.
    pub events: Vec<TracedEvent>,
    /// True if wanted lines were dropped, because there were too many.
    pub lacks_beginning: bool,
    /// The faults that began in the run.
    pub faults: Vec<TracedFault>,
    /// The power failures of real programs up to the failure.
    pub power_failures: Vec<PowerFailure>,
    /// The state of a process after each of its steps in `lines`.
    pub step_ends: Vec<StepEnd>,
    /// The processes that were up at each of the wanted times, as far as the run has reached these.
    pub snapshots: Vec<Vec<StepEnd>>,
    /// For each piece of evidence, the number of the line that its check has named.
    pub evidence_lines: Vec<Option<u64>>,
    /// The processes that run programs, and so tell activities.
    pub programs: BTreeSet<String>,
    /// For a failure of liveness, the tasks and threads of each program that wait at the end.
    pub waiting_tasks: BTreeMap<String, Vec<WaitingTask>>,
    /// The logs of the programs.
    pub log: RunLog,
    /// What real programs have printed and undergone, each after its time and its node.
    #[doc(hidden)]
    pub outputs: Vec<(u64, NodeId, Activity)>,
    /// For a stall of real programs, the calls of each client since it was last served.
    #[doc(hidden)]
    pub hung_calls: Vec<HungCall>,
    /// The nodes that the followed value has reached.
    #[doc(hidden)]
    pub arrivals: Vec<ValueOnNode>,
}

/// Takes the number of processes that have told activities.
const fn limits_for(program_count: usize) -> &'static ExplanationLimits {
    if program_count == 0 { &Profile::MACHINES.explanation } else { &Profile::PROGRAMS.explanation }
}

impl FailureTrace {
    /// Returns what the lines of a stored recording tell.
    #[must_use]
    pub fn of_stored(lines: &[TraceLine]) -> Self {
        let events = lines.iter().filter_map(migration::read_trace_line).collect();
        Self { lines: lines.to_vec(), events, ..Self::default() }
    }

    /// Returns the last lines as a recording, which saves a run. Unlike a true one, it lacks the states of processes.
    #[doc(hidden)]
    #[must_use]
    pub fn to_recording(&self) -> FailureRecording {
        let lines = self.lines[self.lines.len().saturating_sub(RECORDED_LINES)..].to_vec();
        let total = lines.last().map_or(0, |last| last.line + 1);
        FailureRecording { lines, total, neighbour: None, interrupted: false }
    }

    /// Returns the limits of an explanation. They follow from the trace, because stored results have no system.
    #[doc(hidden)]
    #[must_use]
    pub fn limits(&self) -> &'static ExplanationLimits {
        limits_for(self.programs.len())
    }
}

/// Repeats the run that ended in `failed`. Returns `None` if the run did not fail, if its seed now gives another run,
/// or if `monitor` cancels it.
#[must_use]
pub fn trace_failure(
    prepared: &dyn PreparedScenario,
    failed: &Outcome,
    monitor: &dyn Monitor,
) -> Option<FailureTrace> {
    trace_with(LineSelector::new(failed, true), prepared, failed, monitor)
}

/// Like [`trace_failure`], for real programs. The trace has their outputs and waiting threads, and its run saves their evidence.
/// It also shows the way of `value`, which is a number that a client has written.
#[must_use]
pub fn trace_servers(
    prepared: &dyn PreparedScenario,
    failed: &Outcome,
    evidence: Option<&EvidenceRequest>,
    value: Option<&str>,
    monitor: &dyn Monitor,
) -> Option<FailureTrace> {
    let mut selector = LineSelector { tells_servers: true, ..LineSelector::new(failed, true) };
    selector.hung_calls = selector.is_stall.then(HungCalls::default);
    selector.value = value.map(FollowedValue::new);
    let evidence = evidence.filter(|request| make_empty(&request.folder).is_ok());
    selector.evidence_folder = evidence.map(|request| request.folder.clone());
    selector.wanted_cores = evidence.and_then(|request| request.cores);
    let trace = trace_with(selector, prepared, failed, monitor);
    if let Some(request) = evidence {
        request.is_saved.store(trace.is_some(), Ordering::Relaxed);
    }
    trace
}

fn trace_with(
    selector: LineSelector,
    prepared: &dyn PreparedScenario,
    failed: &Outcome,
    monitor: &dyn Monitor,
) -> Option<FailureTrace> {
    if failed.observed == Observed::Held {
        return None;
    }
    selector.select(prepared, failed, monitor).map(LineSelector::into_trace)
}

/// Repeats the run that ended in `outcome`, whether or not it has failed, and keeps the last lines of `window`. Returns `None`
/// if its seed now gives another run, or if `monitor` cancels it.
#[must_use]
pub fn trace_window(
    prepared: &dyn PreparedScenario,
    outcome: &Outcome,
    window: Window,
    monitor: &dyn Monitor,
) -> Option<FailureTrace> {
    let reaches_end = window.until.is_none() && window.last_event.is_none();
    let selector = LineSelector {
        searches_causes: true,
        expected_line_count: if reaches_end { line_count_of(outcome) } else { 0 },
        until: window.until,
        onset: window.stall_since.map(|since| (since, 0)),
        window,
        ..LineSelector::default()
    };
    selector.select(prepared, outcome, monitor).map(LineSelector::into_trace)
}

/// Keeps the last lines, and earlier ones that are from the times of the evidence or are turning points.
#[derive(Default)]
pub(super) struct LineSelector {
    /// True for a [`FailureTrace`], false for a recording.
    searches_causes: bool,
    early: Vec<TracedEvent>,
    turning_points: VecDeque<TracedEvent>,
    last: VecDeque<TracedEvent>,
    /// The beginning of a stall, until its lines have been set aside, and the number of lines after it.
    onset: Option<(TrueTime, usize)>,
    onset_lines: VecDeque<TracedEvent>,
    onset_step_ends: VecDeque<StepEnd>,
    /// The latest line, if it was not kept. Only the activity after it shows whether it changes a role.
    skipped: Option<TracedEvent>,
    faults: Vec<TracedFault>,
    power_failures: Vec<PowerFailure>,
    step_ends: VecDeque<StepEnd>,
    window: Window,
    snapshots: Vec<Vec<StepEnd>>,
    whole_state_bytes: usize,
    lacks_beginning: bool,
    /// The times of the evidence, in nanoseconds.
    evidence_times: BTreeSet<TrueTime>,
    /// The names and numbers of the lines from these times.
    named_lines: Vec<(EventName, u64)>,
    evidence_lines: Vec<Option<u64>>,
    pub(super) fingerprints: Vec<u64>,
    /// The least number of lines up to the failure. Most early lines then need no text.
    expected_line_count: u64,
    /// The time of the failure, if the run went on after it. Later lines are not kept.
    pub(super) until: Option<TrueTime>,
    /// The number of lines up to the failure.
    pub(super) line_count: u64,
    /// The fingerprint up to the last line.
    fingerprint: Option<Fingerprint>,
    byte_count: usize,
    data_bytes: usize,
    /// True if the latest line is among the last ones, or from a time of the evidence.
    wants_latest: bool,
    is_stall: bool,
    /// The processes that have told activities, each with its present task, and true if that is a thread.
    programs: BTreeMap<ProcessId, Option<(u64, bool)>>,
    waiting_tasks: BTreeMap<String, Vec<WaitingTask>>,
    log: LogCollector,
    tells_servers: bool,
    outputs: VecDeque<(u64, NodeId, Activity)>,
    hung_calls: Option<HungCalls>,
    value: Option<FollowedValue>,
    evidence_folder: Option<PathBuf>,
    wanted_cores: Option<(NodeId, Span)>,
}

/// Each event of a run is a line of its trace.
fn line_count_of(outcome: &Outcome) -> u64 {
    EventKind::ALL.iter().filter_map(|kind| outcome.counts.get(kind.name())).sum()
}

const fn data_bytes(activity: &Activity) -> usize {
    match activity {
        Activity::Reads { bytes, .. }
        | Activity::Writes { bytes, .. }
        | Activity::File {
            operation: FileActivity::Read { bytes, .. } | FileActivity::Write { bytes, .. },
            ..
        } => bytes.len(),
        Activity::Prints(text) | Activity::Logs(_, text) => text.len(),
        _ => 0,
    }
}

const fn changes_role(activity: &Activity) -> bool {
    matches!(activity, Activity::ChangesRole { .. })
}

impl LineSelector {
    pub(super) fn new(failed: &Outcome, searches_causes: bool) -> Self {
        let violation = failed.violation.as_ref();
        let evidence = violation.into_iter().flat_map(|violation| &violation.evidence);
        let held_back = violation.filter(|violation| violation.event < failed.events);
        let is_stall = failed.observed == Observed::Stalled;
        let outage = failed.last_outage().filter(|_| searches_causes);
        // The last step of a process may lie in a gap of the trace.
        let stalled = violation.filter(|_| is_stall && searches_causes);
        let snapshot_times = Vec::from_iter(stalled.map(|violation| TrueTime(violation.at_ns)));
        Self {
            searches_causes,
            onset: outage.map(|it| (TrueTime(it.at_ns), 0)),
            is_stall,
            window: Window { snapshot_times, ..Window::default() },
            evidence_times: evidence.map(|event| TrueTime(event.at_ns)).collect(),
            until: held_back.map(|violation| TrueTime(violation.at_ns)),
            expected_line_count: held_back
                .map_or(line_count_of(failed), |violation| violation.event),
            ..Self::default()
        }
    }

    /// Selects the lines from the beginning of an outage, and those before it exceeded `limit`.
    pub(super) fn of_outage(at: TrueTime, limit: Span) -> Self {
        Self { evidence_times: [at].into(), until: Some(at.after(limit)), ..Self::default() }
    }

    /// Repeats the run. Returns `None` if its seed now gives another run, or if `monitor` cancels it.
    pub(super) fn select(
        mut self,
        prepared: &dyn PreparedScenario,
        failed: &Outcome,
        monitor: &dyn Monitor,
    ) -> Option<Self> {
        repeat_run(prepared, failed.seed, &mut self, monitor).ok()?;
        self.fingerprint.is_none_or(|last| last == failed.fingerprint).then_some(self)
    }

    fn into_trace(self) -> FailureTrace {
        let mut events = self.early;
        events.extend(self.turning_points);
        events.extend(self.onset_lines);
        events.sort_by_key(|event| event.line);
        events.extend(self.last);
        FailureTrace {
            lines: events.iter().map(|it| it.text.clone()).collect(),
            events,
            programs: self.programs.keys().map(ProcessId::to_string).collect(),
            waiting_tasks: self.waiting_tasks,
            log: self.log.finish(),
            outputs: self.outputs.into(),
            hung_calls: self.hung_calls.map(HungCalls::finish).unwrap_or_default(),
            arrivals: self.value.map(|value| value.arrivals).unwrap_or_default(),
            faults: self.faults,
            power_failures: self.power_failures,
            step_ends: self.onset_step_ends.into_iter().chain(self.step_ends).collect(),
            snapshots: self.snapshots,
            lacks_beginning: self.lacks_beginning,
            evidence_lines: self.evidence_lines,
        }
    }

    pub(super) fn into_recording(self) -> FailureRecording {
        let lines = self.early.into_iter().chain(self.last).map(|event| event.text).collect();
        FailureRecording { lines, total: self.line_count, neighbour: None, interrupted: false }
    }

    /// Returns true if a program stops, goes on or changes its role in this line.
    fn is_turning_point(&self, line: &TracedEvent) -> bool {
        use EventKind::{Booted, Crashed, Halted, Paused, Resumed};
        if !limits_for(self.programs.len()).tells_all_faults || line.at_ns == 0 {
            return false;
        }
        matches!(line.kind, Booted | Crashed | Halted | Paused | Resumed)
            || line.activities.iter().any(|it| changes_role(&it.activity))
    }

    fn add_output(&mut self, at: TrueTime, node: NodeId, activity: &Activity) {
        let output = match activity {
            Activity::Prints(text) => Activity::Prints(format!("{text:.MAX_OUTPUT_CHARS$}")),
            Activity::Exits(_) | Activity::Undergoes(_) => activity.clone(),
            Activity::ChangesRole { has_role: true, .. } => activity.clone(),
            _ => return,
        };
        if self.outputs.len() == MAX_OUTPUTS {
            self.outputs.pop_front();
        }
        self.outputs.push_back((at.0, node, output));
    }

    /// Returns true if the next line is near the beginning of a stall. After the last such line, sets them all aside.
    fn is_near_onset(&mut self, at: TrueTime) -> bool {
        let Some((onset, later_count)) = &mut self.onset else { return false };
        if !limits_for(self.programs.len()).is_brief {
            return false;
        }
        *later_count += usize::from(at > *onset);
        if *later_count <= LINES_AFTER_STALL {
            return at.after(TIME_BEFORE_STALL) >= *onset;
        }
        self.onset = None;
        self.onset_lines = std::mem::take(&mut self.last);
        self.onset_step_ends = std::mem::take(&mut self.step_ends);
        self.byte_count = 0;
        false
    }

    /// Returns the latest line of the present step, if the line with this number was kept. The loss of a message is no such line.
    fn step_line(&mut self, number: u64) -> Option<&mut TracedEvent> {
        self.last.back().filter(|last| last.line == number)?;
        self.last.iter_mut().rfind(|last| last.kind != EventKind::Dropped)
    }

    const fn max_last_lines(&self) -> usize {
        if self.searches_causes && self.byte_count < MAX_BYTES {
            SEARCHED_LINES
        } else {
            RECORDED_LINES
        }
    }
}

impl Recorder for LineSelector {
    fn wants(&mut self, line: u64, at: TrueTime, fingerprint: Fingerprint) -> bool {
        self.fingerprint = Some(fingerprint);
        self.wants_latest = self.until.is_none_or(|until| at <= until);
        if !self.wants_latest {
            return false;
        }
        self.line_count = line + 1;
        if !self.searches_causes && self.fingerprints.len() < MAX_COMPARED_LINES {
            self.fingerprints.push(upper_half(fingerprint));
        }
        let is_near_onset = self.is_near_onset(at);
        let is_beyond_reach = line + (self.max_last_lines() as u64) < self.expected_line_count;
        self.lacks_beginning |= is_beyond_reach && at >= self.window.from;
        let is_early = is_beyond_reach || at < self.window.from;
        self.wants_latest = !is_early || is_near_onset || self.evidence_times.contains(&at);
        self.wants_latest || limits_for(self.programs.len()).keeps_log
    }

    fn wants_activities(&self) -> bool {
        self.searches_causes
    }

    fn take_activity(&mut self, at: TrueTime, process: ProcessId, activity: Activity) {
        let task = self.programs.entry(process).or_default();
        if let Activity::Switches(number) | Activity::RunsThread(number) = activity {
            *task = Some((number, activity == Activity::RunsThread(number)));
            return;
        }
        if self.until.is_some_and(|until| at > until) {
            return;
        }
        let task = *task;
        let name = process.to_string();
        self.log.add_activity(at, &name, &activity);
        if self.tells_servers {
            self.add_output(at, process.node, &activity);
        }
        if let Some(value) = &mut self.value {
            value.add_activity(at, process.node, &activity);
        }
        if changes_role(&activity) {
            self.last.extend(self.skipped.take());
        }
        // The lines of other processes, and the fates of earlier effects, are no part of this step.
        let of_now = self.last.iter_mut().rev().take_while(|line| line.at() == at);
        let mut own = of_now.filter(|line| line.process.as_ref() == Some(&name));
        let is_fate =
            |kind| matches!(kind, EventKind::Dropped | EventKind::Durable | EventKind::Erased);
        let Some(line) = own.find(|line| !is_fate(line.kind)) else { return };
        if activity == Activity::Wakes {
            line.is_hidden |= line.kind == EventKind::Fired;
            return;
        }
        if line.activities.len() == MAX_ACTIVITIES {
            let is_line = |index: &usize| LogLine::of(&line.activities[*index].activity).is_some();
            let dropped =
                (MAX_ACTIVITIES / 2..MAX_ACTIVITIES).find(is_line).unwrap_or(MAX_ACTIVITIES / 2);
            self.data_bytes -= data_bytes(&line.activities.remove(dropped).activity);
        }
        self.data_bytes += data_bytes(&activity);
        line.activities.push(TracedActivity {
            activity,
            task: task.map(|it| it.0),
            is_of_thread: task.is_some_and(|it| it.1),
        });
    }

    fn wants_waiting_tasks(&self) -> bool {
        self.searches_causes && (self.is_stall || self.tells_servers)
    }

    fn evidence_folder(&self) -> Option<&Path> {
        self.evidence_folder.as_deref()
    }

    fn wanted_cores(&self) -> Option<(NodeId, Span)> {
        self.wanted_cores
    }

    fn take_waiting_tasks(&mut self, process: ProcessId, tasks: Vec<WaitingTask>) {
        self.waiting_tasks.insert(process.to_string(), tasks);
    }

    fn wants_states(&self) -> bool {
        !self.searches_causes
    }

    fn repeats_states_after(&self) -> u64 {
        RECORDED_LINES as u64 / 2
    }

    fn take(&mut self, line: TraceLine) {
        if let Some(event) = migration::read_trace_line(&line) {
            self.take_event(event);
        }
    }

    fn take_bug(&mut self, line: u64) {
        if let Some(last) = self.step_line(line) {
            last.has_bug = true;
        }
    }

    fn take_note(&mut self, line: u64, words: std::fmt::Arguments<'_>, is_whole_step: bool) {
        if let Some(last) = self.step_line(line).filter(|last| last.notes.len() < MAX_NOTES) {
            match is_whole_step {
                true => last.retold = Some(words.to_string()),
                false => last.notes.push(words.to_string()),
            }
        }
    }

    fn take_faults(&mut self, faults: Vec<TracedFault>) {
        self.faults = faults;
    }

    fn take_power_failure(&mut self, failure: PowerFailure) {
        if self.until.is_none_or(|until| TrueTime(failure.at_ns) <= until) {
            self.power_failures.push(failure);
        }
    }

    fn take_event(&mut self, line: TracedEvent) {
        if self.window.last_event.take_if(|last| *last <= line.event).is_some() {
            self.until = Some(line.at());
            before_event();
        }
        if self.searches_causes {
            self.log.add_line(&line);
        }
        if let Some(calls) = &mut self.hung_calls {
            calls.add_line(&line);
        }
        if let Some(value) = &mut self.value {
            value.add_line(&line);
        }
        if !self.wants_latest && !self.is_turning_point(&line) {
            self.skipped = Some(line);
            return;
        }
        self.skipped = None;
        self.byte_count += line.what.len();
        self.last.push_back(line);
        let max_lines = self.max_last_lines().max(self.last.len() - 1);
        while (self.last.len() > max_lines
            || self.data_bytes > MAX_DATA_BYTES && self.last.len() > 1)
            && let Some(old) = self.last.pop_front()
        {
            self.lacks_beginning = true;
            self.data_bytes -=
                old.activities.iter().map(|it| data_bytes(&it.activity)).sum::<usize>();
            if self.evidence_times.contains(&old.at()) && self.early.len() < MAX_EVIDENCE_LINES {
                self.early.push(old);
            } else if self.is_turning_point(&old) {
                if self.turning_points.len() == MAX_TURNING_POINTS {
                    self.turning_points.pop_front();
                }
                self.turning_points.push_back(old);
            }
        }
    }

    fn take_name(&mut self, line: u64, name: EventName) {
        if self.evidence_times.contains(&name.at) {
            self.named_lines.push((name, line));
        }
    }

    fn wants_step_end(&self) -> bool {
        let has_only_snapshots = matches!(self.window.states, States::WholeInSnapshots);
        self.searches_causes && self.wants_latest && !has_only_snapshots
    }

    fn wants_whole_states(&self) -> bool {
        match self.window.states {
            States::Brief => {
                let is_last = self.line_count + LINES_WITH_WHOLE_STATES > self.expected_line_count;
                let has_room = self.whole_state_bytes < MAX_WHOLE_STATE_BYTES;
                self.is_stall && self.programs.is_empty() && is_last && has_room
            }
            States::WholeInSnapshots | States::Part(_) => true,
        }
    }

    fn next_snapshot_at(&self) -> TrueTime {
        self.window.snapshot_times.get(self.snapshots.len()).copied().unwrap_or(TrueTime::NEVER)
    }

    fn take_snapshot(&mut self, processes: Vec<StepEnd>) {
        self.snapshots.push(processes);
    }

    fn take_step_end(&mut self, mut end: StepEnd) {
        if let States::Part(part_of) = &self.window.states {
            end.state = part_of(&end.whole_state.take().unwrap_or_default());
        }
        self.whole_state_bytes += end.whole_state.as_ref().map_or(0, String::len);
        self.byte_count += end.state.len();
        self.step_ends.push_back(end);
        if self.step_ends.len() > self.max_last_lines() {
            self.step_ends.pop_front();
        }
    }

    fn take_evidence(&mut self, events: &[Option<EventName>]) {
        let line_of = |event: &Option<EventName>| {
            let event = (*event)?;
            Some(self.named_lines.iter().rfind(|(name, _)| event.means(*name))?.1)
        };
        self.evidence_lines = events.iter().map(line_of).collect();
    }
}
