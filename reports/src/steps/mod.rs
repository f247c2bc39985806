//! Groups the lines of a trace into steps: one input of a process with its effects, or one disturbance of a node.
//!
//! `connections` follows the streams of programs. `wording` and `activities` put a step into words.

pub(crate) mod activities;
pub(crate) mod connections;
pub(crate) mod wording;

use crate::story::debug_tree::{Change, changes};
use crate::story::node_names::node_in;
use crate::story::values::{tokens, variants};
use activities::{is_formality, shape_of};
use connections::Connections;
use interregnum_core::{Activity, CallId, FileActivity, NodeId};
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::outcome::{TraceLine, Violation, part_number};
use interregnum_sim::record::trace::StepEnd;
use interregnum_sim::record::traced::{Detail, PowerFailure, TracedEvent};
use interregnum_sim::system::Wording;
use std::collections::{BTreeMap, BTreeSet};

/// The states of the last steps are compared for the selection, up to this number of bytes.
const MAX_COMPARED_BYTES: usize = 4 << 20;
/// A message that takes longer than this, and five times the median, is late.
const MIN_LATE_NS: u64 = 10_000_000;

/// The most processes with which one is compared.
const MAX_PEERS: usize = 6;

/// The most syncs for which one step of a program waits. An engine may write and sync without any other input.
const MAX_SYNCS_PER_STEP: usize = 4;

/// What the network did to a message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Arrival {
    Repeated,
    Overtaken,
    Late,
}

/// A step of a run. Other steps are named by their indices.
pub(crate) struct TraceStep<'t> {
    pub(crate) kind: Kind,
    /// `None` for a step of a client.
    pub(crate) node: Option<NodeId>,
    /// The input or the disturbance, and then its effects. If the process only waited for its disk, the end of the sync
    /// and its effects follow.
    pub(crate) lines: Vec<&'t TracedEvent>,
    /// The step that sent the message, began the sync, armed the timer or stopped the process.
    pub(crate) cause: Option<usize>,
    /// The latest earlier step of the process that changed its state or its disk.
    pub(crate) previous_change: Option<usize>,
    /// The latest earlier step of the process on the same connection.
    pub(crate) previous_on_connection: Option<usize>,
    /// True if the process runs a program, whose activities tell the step.
    pub(crate) is_of_program: bool,
    /// The process before and after the step, as far as the trace knows.
    pub(crate) before: Option<&'t StepEnd>,
    pub(crate) after: Option<&'t StepEnd>,
    pub(crate) arrival: Option<Arrival>,
    /// The changed fields, each with true for a loss. Empty for early steps of a run with large states.
    pub(crate) fields: BTreeSet<(String, bool)>,
    /// Steps with the same kinds of input, effects and changes have the same number.
    pub(crate) shape: usize,
}

impl<'t> TraceStep<'t> {
    pub(crate) fn first(&self) -> &'t TracedEvent {
        self.lines[0]
    }

    /// Returns the process, or the client of a call that no process received.
    pub(crate) fn actor(&self) -> &'t str {
        self.first().ends()[0].unwrap_or("")
    }

    pub(crate) fn has(&self, kind: Kind) -> bool {
        self.lines.iter().any(|line| line.kind == kind)
    }

    pub(crate) fn notes(&self) -> impl Iterator<Item = &'t str> {
        self.lines.iter().flat_map(|line| &line.notes).map(String::as_str)
    }

    pub(crate) fn retold(&self) -> Option<&'t str> {
        self.lines.iter().find_map(|line| line.retold.as_deref())
    }

    pub(crate) fn last_ns(&self) -> u64 {
        self.lines[self.lines.len() - 1].at_ns
    }

    pub(crate) fn activities(&self) -> impl DoubleEndedIterator<Item = &'t Activity> {
        self.lines.iter().flat_map(|line| &line.activities).map(|told| &told.activity)
    }

    /// Returns true if only messages that print as nothing came and went, or if a program has done nothing that it tells.
    pub(crate) fn is_silent(&self) -> bool {
        let is_dull = |kind| kind == Kind::Fired || (self.is_of_program && kind == Kind::DiskDone);
        self.lines
            .iter()
            .all(|line| (line.is_silent() || is_dull(line.kind)) && line.notes.is_empty())
            && (self.is_of_program || self.lines.iter().any(|line| line.is_silent()))
            && !self.changes_state()
    }

    /// Returns true if a program only opens or closes connections.
    pub(crate) fn is_formality(&self) -> bool {
        self.is_of_program
            && self.lines.iter().all(|line| line.is_silent() && line.notes.is_empty())
            && self.activities().all(is_formality)
            && self.fields.is_empty()
    }

    fn has_files(&self) -> bool {
        self.activities().any(|activity| matches!(activity, Activity::File { .. }))
    }

    /// Returns true if a program has begun a sync, and has done nothing since.
    fn awaits_sync(&self) -> bool {
        let sync_count = self.lines.iter().filter(|line| line.kind == Kind::DiskDone).count();
        let last = self.activities().next_back();
        matches!(last, Some(Activity::File { operation: FileActivity::Sync, .. }))
            && sync_count < MAX_SYNCS_PER_STEP
    }

    /// Returns true if nothing but a lower layer acts in the step.
    pub(crate) fn is_of_lower_layer(&self) -> bool {
        !self.is_disturbance() && self.lines.iter().all(|line| line.wording == Wording::LowerLayer)
    }

    pub(crate) fn is_on(&self, nodes: &[u8]) -> bool {
        self.node.is_some_and(|node| nodes.contains(&node.0))
    }

    pub(crate) fn has_bug(&self) -> bool {
        self.lines.iter().any(|line| line.has_bug)
    }

    /// A restart is compared with the state before the stop, which shows what it has forgotten.
    pub(crate) fn changes(&self) -> Vec<Change<'t>> {
        self.before.zip(self.after).map_or(Vec::new(), |(old, new)| changes(&old.state, &new.state))
    }

    /// Like [`Self::changes`]. If the system's description of the state shows none, the whole state may.
    pub(crate) fn shown_changes(&self) -> Vec<Change<'t>> {
        let described = self.changes();
        match self.whole_states() {
            Some((old, new)) if described.is_empty() => changes(old, new),
            _ => described,
        }
    }

    /// Returns the whole states before and after the step, if the trace has them.
    pub(crate) fn whole_states(&self) -> Option<(&'t str, &'t str)> {
        self.before?.whole_state.as_deref().zip(self.after?.whole_state.as_deref())
    }

    pub(crate) fn changes_state(&self) -> bool {
        let is_new = |after: &StepEnd| self.before.is_none_or(|before| before.state != after.state);
        self.after.is_some_and(is_new)
            || self.lines.iter().any(|line| line.kind == Kind::Written && !line.is_silent())
            || self.activities().next().is_some()
            || self.notes().next().is_some()
            || self.lines.iter().any(|line| line.program_action().is_some())
    }

    /// Returns true if a fault has caused the step, or a process has ended.
    pub(crate) fn is_disturbance(&self) -> bool {
        use Kind::*;
        let kinds =
            [Crashed, Halted, Paused, Resumed, ClockChanged, Forgotten, Damaged, Replaced, Misread];
        // A process can be told of the end of one that has never run.
        let is_exit = self.kind == ToldExit && self.first().detail != Some(Detail::Life(0));
        is_restart(self.first()) || is_exit || kinds.into_iter().any(|kind| self.has(kind))
    }

    /// Returns the timers that the step has cancelled, if it leaves its process without any.
    pub(crate) fn last_cancelled_timers(&self) -> impl Iterator<Item = &'t str> {
        let has_none =
            self.after.is_some_and(|end| end.timers.is_empty()) && !self.is_disturbance();
        let timers = self.before.filter(|_| has_none).into_iter().flat_map(|end| &end.timers);
        let names = timers.map(|(name, _)| name.as_str());
        names.filter(|name| self.kind != Kind::Fired || self.first().what != *name)
    }

    /// Returns the timers that the step has armed, each with the time at which it is due.
    pub(crate) fn armed_timers(&self) -> impl Iterator<Item = &'t (String, u64)> {
        let timers = self.after.into_iter().flat_map(|after| &after.timers);
        timers.filter(|timer| self.before.is_none_or(|before| !before.timers.contains(timer)))
    }
}

pub(crate) fn is_restart(line: &TracedEvent) -> bool {
    line.kind == Kind::Booted && line.detail != Some(Detail::Life(1)) && line.at_ns > 0
}

const fn is_input(kind: Kind) -> bool {
    use Kind::{Booted, Called, Delivered, DiskDone, Fired, Noticed, ToldExit};
    matches!(kind, Delivered | Fired | Called | Noticed | DiskDone | ToldExit | Booted)
}

/// The steps of a run, and the links between their lines.
#[derive(Default)]
pub(crate) struct Steps<'t> {
    pub(crate) all: Vec<TraceStep<'t>>,
    /// The step of each line, by its number. The fate of an effect belongs to the step of that effect.
    pub(crate) step_of_line: BTreeMap<u64, usize>,
    /// For each effect, the first line that it caused, such as `durable`, `forgotten` or `dropped`.
    pub(crate) fates: BTreeMap<u64, &'t TracedEvent>,
    /// The step in which a process received each call, or else in which the client made it.
    pub(crate) calls: BTreeMap<CallId, usize>,
    /// The step that replied to each call.
    pub(crate) replies: BTreeMap<CallId, usize>,
    /// The number of the first line after the last gap.
    pub(crate) complete_from: u64,
    pub(crate) shape_counts: Vec<usize>,
    pub(crate) damaged_places: BTreeSet<&'t str>,
    pub(crate) processes: BTreeMap<&'t str, Process<'t>>,
    pub(crate) connections: Connections<'t>,
    pub(crate) power_failures: &'t [PowerFailure],
    /// The processes that run programs.
    pub(crate) programs: BTreeSet<&'t str>,
    /// The real programs in one of whose lives several threads or processes have acted.
    pub(crate) with_threads: BTreeSet<&'t str>,
    /// The number of steps that are not silent.
    pub(crate) visible_count: usize,
    /// The last time at which a client was served.
    pub(crate) served_at_ns: Option<u64>,
    /// The time of the failure. If everything hangs, it is long after the last step.
    pub(crate) failed_at_ns: u64,
}

/// A process after its latest step.
#[derive(Default)]
pub(crate) struct Process<'t> {
    pub(crate) latest: usize,
    pub(crate) latest_change: Option<usize>,
    pub(crate) started_in: Option<usize>,
    /// The kind of its latest start, stop, pause or end of a pause.
    pub(crate) condition: Option<Kind>,
    /// Its latest state, even if it has stopped since. `None` after a gap.
    pub(crate) end: Option<&'t StepEnd>,
    /// The step that has armed each timer.
    timers: BTreeMap<&'t str, usize>,
}

impl Process<'_> {
    pub(crate) const fn is_down(&self) -> bool {
        matches!(self.condition, Some(Kind::Crashed | Kind::Halted))
    }
}

impl<'t> Steps<'t> {
    pub(crate) fn is_program(&self, process: &str) -> bool {
        self.programs.contains(process)
    }

    /// Returns some other processes that run, and probably have the same code.
    pub(crate) fn peers_of(&self, process: &str) -> Vec<&'t str> {
        // The `Debug` text of a state begins with its type.
        let code_of = |name: &str| {
            let state = self.processes.get(name).and_then(|it| it.end).map(|end| &*end.state);
            let word = state.and_then(|state| tokens(state).next());
            (part_number(name), word.filter(|word| word.starts_with(char::is_uppercase)))
        };
        let others = self.processes.iter().filter(|(name, it)| **name != process && !it.is_down());
        let names = others.map(|(name, _)| *name);
        names.filter(|name| code_of(name) == code_of(process)).take(MAX_PEERS).collect()
    }

    pub(crate) fn of(trace: &'t FailureTrace, failed_at_ns: u64) -> Self {
        let mut steps = Self::default();
        let mut ends = trace.step_ends.iter().peekable();
        steps.failed_at_ns = failed_at_ns;
        steps.power_failures = &trace.power_failures;
        steps.programs = trace.programs.iter().map(String::as_str).collect();
        let mut next_line = 0;
        for line in &trace.events {
            if std::mem::replace(&mut next_line, line.line.saturating_add(1)) != line.line {
                steps.complete_from = line.line;
                for process in steps.processes.values_mut() {
                    process.end = None;
                }
            }
            steps.add_line(line);
            if line.is_service {
                steps.served_at_ns = Some(line.at_ns);
            }
            while let Some(end) = ends.next_if(|end| end.line_count <= line.line.saturating_add(1))
            {
                steps.end_step(end);
            }
        }
        if let [last] = &trace.snapshots[..] {
            steps.end_with(last);
        }
        steps.find_threads();
        steps.find_shapes();
        steps.find_odd_arrivals();
        steps.connections = Connections::follow(&mut steps.all, steps.complete_from);
        steps.visible_count = steps.all.iter().filter(|step| !step.is_silent()).count();
        steps
    }

    /// Takes the processes that are up at the end. The lines may not tell that, because they have gaps.
    fn end_with(&mut self, snapshot: &'t [StepEnd]) {
        for (name, process) in &mut self.processes {
            let end = snapshot.iter().find(|end| end.process == *name);
            process.end = end.or(process.end);
            process.condition = Some(match end {
                Some(end) if end.is_paused => Kind::Paused,
                Some(_) => Kind::Booted,
                None => Kind::Crashed,
            });
        }
    }

    fn find_threads(&mut self) {
        let mut first_threads = BTreeMap::new();
        for step in &self.all {
            if step.kind == Kind::Booted {
                first_threads.remove(step.actor());
            }
            for told in
                step.lines.iter().flat_map(|line| &line.activities).filter(|it| it.is_of_thread)
            {
                if *first_threads.entry(step.actor()).or_insert(told.task) != told.task {
                    self.with_threads.insert(step.actor());
                }
            }
        }
    }

    fn find_shapes(&mut self) {
        let mut numbers = BTreeMap::new();
        let mut byte_count = 0;
        for step in self.all.iter_mut().rev() {
            if let Some(end) = step.after
                && step.changes_state()
            {
                byte_count += end.state.len();
            }
            if byte_count < MAX_COMPARED_BYTES {
                step.fields =
                    step.changes().iter().map(|it| (it.field.clone(), it.is_loss())).collect();
            }
            // The variant that matters is often inside an envelope or two.
            let lines = step.lines.iter().filter(|line| !step.is_of_program || !line.is_silent());
            let kinds =
                lines.map(|line| (line.kind, Vec::from_iter(variants(line.value()).take(3))));
            let timer_count = if step.is_of_program { 0 } else { step.armed_timers().count() };
            let activities = BTreeSet::from_iter(step.activities().map(shape_of));
            let shape = (BTreeSet::from_iter(kinds), step.fields.clone(), timer_count, activities);
            step.shape = *numbers.entry(shape).or_insert(self.shape_counts.len());
            self.shape_counts.resize(numbers.len(), 0);
            self.shape_counts[step.shape] += 1;
        }
    }

    fn find_odd_arrivals(&mut self) {
        let delay = |step: &TraceStep<'_>| step.first().at_ns.checked_sub(step.first().sent_at?.0);
        let mut delays = Vec::from_iter(self.all.iter().filter_map(delay));
        delays.sort_unstable();
        let late = MIN_LATE_NS.max(delays.get(delays.len() / 2).unwrap_or(&0).saturating_mul(5));
        let mut links = BTreeMap::<_, BTreeSet<u64>>::new();
        for step in self.all.iter_mut().filter(|step| !step.first().is_silent()) {
            step.arrival = (delay(step) > Some(late)).then_some(Arrival::Late);
            if step.kind != Kind::Delivered {
                continue;
            }
            let Some(sent) = step.first().cause else { continue };
            let arrived = links.entry(step.first().ends()).or_default();
            if !arrived.insert(sent) {
                step.arrival = Some(Arrival::Repeated);
            } else if arrived.last() != Some(&sent) {
                step.arrival = Some(Arrival::Overtaken);
            }
        }
    }

    fn add_line(&mut self, line: &'t TracedEvent) {
        let kind = line.kind;
        let cause = line.cause.and_then(|cause| self.step_of_line.get(&cause).copied());
        if let Some(cause) = line.cause {
            let fate = self.fates.entry(cause).or_insert(line);
            // One copy of a message is enough.
            *fate = if kind == Kind::Delivered { line } else { *fate };
        }
        let process = line.process.as_deref().and_then(|name| self.processes.get(name));
        let latest = process.map(|process| process.latest);
        let latest_change = process.and_then(|process| process.latest_change);
        let owner = match kind {
            Kind::FaultBegan | Kind::FaultEnded | Kind::Calm => return,
            Kind::ClockChanged if line.detail == Some(Detail::ClockRestart) => return,
            Kind::Dropped | Kind::Durable | Kind::Erased if cause.is_none() => return,
            Kind::Dropped | Kind::Durable | Kind::Erased | Kind::Answered if cause.is_some() => {
                return self.step_of_line.extend(cause.map(|step| (line.line, step)));
            }
            // The timers of a program's runtime may have fired during its sync.
            Kind::DiskDone
                if let Some(waiting) = latest_change.filter(|it| self.all[*it].awaits_sync()) =>
            {
                Some(waiting)
            }
            Kind::DiskDone => {
                latest.filter(|latest| cause == Some(*latest) && !self.all[*latest].has_files())
            }
            Kind::Forgotten | Kind::Damaged | Kind::Misread => latest.filter(|latest| {
                self.all[*latest].lines.last().is_some_and(|last| last.at_ns == line.at_ns)
            }),
            Kind::Sent | Kind::Written | Kind::Replied | Kind::Notified => latest,
            Kind::Fact | Kind::Probe | Kind::Halted => latest,
            _ => None,
        };
        // After a gap in the trace, the input of an effect is unknown.
        let is_step_known = |owner: &usize| {
            let last = self.all[*owner].lines.last();
            is_input(kind) || last.is_some_and(|last| last.at_ns == line.at_ns)
        };
        let index = owner.filter(is_step_known).unwrap_or_else(|| self.begin_step(line, cause));
        self.all[index].lines.push(line);
        self.step_of_line.insert(line.line, index);
        match (kind, &line.detail) {
            (Kind::Asked, Some(Detail::Call(id))) => self.calls.extend([(*id, index)]),
            (Kind::Called, Some(Detail::Call(id))) => {
                self.calls.insert(*id, index);
                self.step_of_line.extend(line.cause.map(|asked| (asked, index)));
            }
            (Kind::Replied, Some(Detail::Call(id))) => self.replies.extend([(*id, index)]),
            (Kind::Damaged, Some(Detail::Place { name, .. })) => {
                self.damaged_places.extend([&**name])
            }
            _ => {}
        }
        self.follow_process(index, kind);
    }

    fn begin_step(&mut self, line: &'t TracedEvent, cause: Option<usize>) -> usize {
        let process = line.process.as_deref().and_then(|name| self.processes.get(name));
        let cause = match line.kind {
            Kind::Asked | Kind::Called => None,
            Kind::Fired => process.and_then(|process| process.timers.get(&*line.what).copied()),
            Kind::Booted => process.and_then(|process| process.latest_change),
            // A sync at the start may cover no write.
            Kind::DiskDone => cause.or(process
                .and_then(|process| process.latest_change)
                .filter(|change| self.all[*change].kind == Kind::Booted)),
            Kind::Resumed => process.map(|process| process.latest),
            _ => cause,
        };
        self.all.push(TraceStep {
            kind: line.kind,
            node: line.ends()[0].and_then(node_in),
            lines: Vec::new(),
            cause,
            previous_change: process.and_then(|process| process.latest_change),
            previous_on_connection: None,
            is_of_program: line.ends()[0].is_some_and(|actor| self.is_program(actor)),
            before: process.and_then(|process| process.end),
            after: None,
            arrival: None,
            fields: BTreeSet::new(),
            shape: 0,
        });
        self.all.len() - 1
    }

    /// Records that the step has got a line of this kind.
    fn follow_process(&mut self, index: usize, kind: Kind) {
        let step = &self.all[index];
        if matches!(step.kind, Kind::Asked | Kind::Answered) {
            return;
        }
        let process = self.processes.entry(step.actor()).or_default();
        process.latest = index;
        if kind == Kind::Booted {
            process.started_in = Some(index);
        }
        if matches!(kind, Kind::Written | Kind::Crashed | Kind::Booted) {
            process.latest_change = Some(index);
        }
        if matches!(
            kind,
            Kind::Booted | Kind::Crashed | Kind::Halted | Kind::Paused | Kind::Resumed
        ) {
            process.condition = Some(kind);
        }
    }

    fn end_step(&mut self, end: &'t StepEnd) {
        let Some(process) = self.processes.get_mut(&*end.process) else { return };
        let step = &mut self.all[process.latest];
        step.after = Some(end);
        process.end = Some(end);
        process.timers.extend(step.armed_timers().map(|(name, _)| (&**name, process.latest)));
        if step.changes_state() {
            process.latest_change = Some(process.latest);
        }
    }

    /// Returns the processes that were up at the end of this instant, as far as the trace has their states.
    pub(crate) fn processes_at(&self, at_ns: u64) -> Vec<&'t StepEnd> {
        let whole_part = self.all.partition_point(|step| step.first().line < self.complete_from);
        let (earlier, later) = self.all.split_at(whole_part);
        let is_late = later.first().is_some_and(|step| step.first().at_ns <= at_ns);
        let part = if is_late { later } else { earlier };
        if !is_late && !part.iter().any(|it| it.after.is_some_and(|end| end.at_ns >= at_ns)) {
            return Vec::new();
        }
        let mut ends = BTreeMap::new();
        for step in part.iter().take_while(|step| step.first().at_ns <= at_ns) {
            if step.has(Kind::Crashed) || step.has(Kind::Halted) {
                ends.remove(step.actor());
            } else if let Some(end) = step.after.filter(|end| end.at_ns <= at_ns) {
                ends.insert(step.actor(), end);
            }
        }
        ends.into_values().collect()
    }

    /// Returns the step since which a process has had no timer, if it has none at the end.
    pub(crate) fn loss_of_last_timer(&self, process: &str) -> Option<usize> {
        let has_timer = |end: Option<&StepEnd>| end.is_some_and(|end| !end.timers.is_empty());
        let last = self.all.iter().rposition(|it| it.actor() == process && has_timer(it.before))?;
        (!has_timer(self.processes.get(process)?.end)).then_some(last)
    }

    /// Returns the step that has begun the exchange of messages to which this step belongs. That is the nearest one that has
    /// changed the state of another process, or else the first.
    pub(crate) fn initiator_of(&self, index: usize) -> usize {
        let mut current = index;
        while matches!(self.all[current].kind, Kind::Delivered | Kind::Noticed | Kind::DiskDone)
            && let Some(cause) = self.all[current].cause.filter(|cause| *cause < current)
        {
            current = cause;
            let step = &self.all[current];
            if step.actor() != self.all[index].actor() && !step.fields.is_empty() {
                break;
            }
        }
        current
    }

    /// Returns the last step with a line at this time, on this node if one is given.
    pub(crate) fn at(&self, lines: &[TraceLine], at_ns: u64, node: Option<u8>) -> Option<usize> {
        let is_on_node = |line: &TraceLine| node.is_none() || line.node() == node;
        let lines = lines.iter().rev().filter(|line| line.at_ns == at_ns && is_on_node(line));
        lines.filter_map(|line| self.step_of_line.get(&line.line).copied()).next()
    }

    /// Returns the step of each piece of evidence. A call is shown where it is answered.
    pub(crate) fn of_evidence(
        &self,
        trace: &FailureTrace,
        violation: &Violation,
    ) -> Vec<Option<usize>> {
        let step_of = |(number, evidence): (usize, &interregnum_sim::check::Evidence)| {
            let Some(line) = trace.evidence_lines.get(number).copied().flatten() else {
                return self.at(&trace.lines, evidence.at_ns, evidence.node);
            };
            let index = *self.step_of_line.get(&line)?;
            let is_call = evidence.node.is_none() && self.all[index].kind == Kind::Called;
            if !is_call {
                return Some(index);
            }
            let reply = self.all[index].first().call().and_then(|id| self.replies.get(&id));
            Some(*reply.unwrap_or(&index))
        };
        violation.evidence.iter().enumerate().map(step_of).collect()
    }
}
