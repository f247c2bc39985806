//! Groups the lines of a trace into steps: one input of a process with its effects, or one disturbance of a node.

use crate::trace_names::node_number;
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::run::outcome::{TraceLine, Violation};
use interregnum_sim::run::trace::StepEnd;
use std::collections::{BTreeMap, BTreeSet};

/// The text of the line in which a process starts for the first time.
pub(super) const FIRST_LIFE: &str = "life 1";

/// A step of a run. Other steps are named by their indices.
pub(super) struct TraceStep<'t> {
    pub(super) kind: Kind,
    /// The input or the disturbance, and then its effects. If the process only waited for its disk, the end of the sync
    /// and its effects follow.
    pub(super) lines: Vec<(Kind, &'t TraceLine)>,
    /// The step that sent the message, began the sync, armed the timer or stopped the process.
    pub(super) cause: Option<usize>,
    /// The latest earlier step of the process that changed its state or its disk.
    pub(super) previous_change: Option<usize>,
    /// The process before and after the step, as far as the trace knows.
    pub(super) before: Option<&'t StepEnd>,
    pub(super) after: Option<&'t StepEnd>,
}

impl<'t> TraceStep<'t> {
    pub(super) fn first(&self) -> &'t TraceLine {
        self.lines[0].1
    }

    /// Returns the process, or the client of a call that no process received.
    pub(super) fn actor(&self) -> &'t str {
        let line = self.first();
        let client =
            line.peer.as_deref().filter(|_| matches!(self.kind, Kind::Asked | Kind::Answered));
        client.or(line.process.as_deref()).unwrap_or("")
    }

    pub(super) fn has(&self, kind: Kind) -> bool {
        self.lines.iter().any(|line| line.0 == kind)
    }

    pub(super) fn changes_state(&self) -> bool {
        let is_new = |after: &StepEnd| self.before.is_none_or(|before| before.state != after.state);
        self.after.is_some_and(is_new) || self.has(Kind::Written)
    }

    /// Returns true if a fault has caused the step, or a process has ended.
    pub(super) fn is_disturbance(&self) -> bool {
        let is_restart =
            self.kind == Kind::Booted && self.first().what != FIRST_LIFE && self.first().at_ns > 0;
        let kinds = [
            Kind::Crashed,
            Kind::Halted,
            Kind::Paused,
            Kind::Resumed,
            Kind::ClockChanged,
            Kind::Forgotten,
            Kind::Damaged,
            Kind::Replaced,
            Kind::Misread,
        ];
        // A process can be told of the end of one that has never run.
        let is_exit = self.kind == Kind::ToldExit && !self.first().what.ends_with("life 0");
        is_restart || is_exit || kinds.into_iter().any(|kind| self.has(kind))
    }

    /// Returns the timers that the step has armed, each with the time at which it is due.
    pub(super) fn armed_timers(&self) -> impl Iterator<Item = &'t (String, u64)> {
        let timers = self.after.into_iter().flat_map(|after| &after.timers);
        timers.filter(|timer| self.before.is_none_or(|before| !before.timers.contains(timer)))
    }
}

/// Returns `None` only for a name from a file.
pub(crate) fn kind_named(name: &str) -> Option<Kind> {
    Kind::ALL.iter().copied().find(|kind| kind.name() == name)
}

/// Returns true if a fact is a line of a program's standard error, and no claim.
pub(super) fn is_log(fact: &TraceLine) -> bool {
    fact.what.starts_with("stderr: ")
}

const fn is_input(kind: Kind) -> bool {
    use Kind::{Booted, Called, Delivered, DiskDone, Fired, Noticed, ToldExit};
    matches!(kind, Delivered | Fired | Called | Noticed | DiskDone | ToldExit | Booted)
}

/// Splits the text of a line after its first word, which names the call, the place or the result of a disk operation.
pub(super) fn split_head(line: &TraceLine) -> (&str, &str) {
    line.what.split_once(' ').unwrap_or((&line.what, ""))
}

/// The steps of a run, and the links between their lines.
#[derive(Default)]
pub(super) struct Steps<'t> {
    pub(super) all: Vec<TraceStep<'t>>,
    /// The step of each line, by its number. The fate of an effect belongs to the step of that effect.
    pub(super) step_of_line: BTreeMap<u64, usize>,
    /// For each effect, the first line that it caused, such as `durable`, `forgotten` or `dropped`.
    pub(super) fates: BTreeMap<u64, (Kind, &'t TraceLine)>,
    /// The step in which a process received each call, or else in which the client made it.
    pub(super) calls: BTreeMap<&'t str, usize>,
    /// The step that replied to each call.
    pub(super) replies: BTreeMap<&'t str, usize>,
    /// The number of the first line after the last gap.
    pub(super) complete_from: u64,
    /// The lines in which a fault or a change of members ends. Only the end of a change causes a stop.
    pub(super) fault_ends: BTreeSet<u64>,
    pub(super) damaged_places: BTreeSet<&'t str>,
    pub(super) processes: BTreeMap<&'t str, Process<'t>>,
}

/// A process after its latest step.
#[derive(Default)]
pub(super) struct Process<'t> {
    pub(super) latest: usize,
    pub(super) latest_change: Option<usize>,
    /// The kind of its latest start, stop, pause or end of a pause.
    pub(super) condition: Option<Kind>,
    /// Its state. `None` while it is down, and after a gap.
    pub(super) end: Option<&'t StepEnd>,
    /// The step that has armed each timer.
    timers: BTreeMap<&'t str, usize>,
}

impl<'t> Steps<'t> {
    pub(super) fn of(trace: &'t FailureTrace) -> Self {
        let (mut steps, mut ends) = (Self::default(), trace.step_ends.iter().peekable());
        let mut next_line = 0;
        for line in &trace.lines {
            if std::mem::replace(&mut next_line, line.line.saturating_add(1)) != line.line {
                steps.complete_from = line.line;
                steps.processes.values_mut().for_each(|process| process.end = None);
            }
            kind_named(&line.kind).into_iter().for_each(|kind| steps.add_line(kind, line));
            while let Some(end) = ends.next_if(|end| end.line_count <= line.line.saturating_add(1))
            {
                steps.end_step(end);
            }
        }
        steps
    }

    fn add_line(&mut self, kind: Kind, line: &'t TraceLine) {
        let cause = line.cause.and_then(|cause| self.step_of_line.get(&cause).copied());
        if let Some(cause) = line.cause {
            let fate = self.fates.entry(cause).or_insert((kind, line));
            // One copy of a message is enough.
            *fate = if kind == Kind::Delivered { (kind, line) } else { *fate };
        }
        let process = line.process.as_deref().and_then(|name| self.processes.get(name));
        let latest = process.map(|process| process.latest);
        let owner = match kind {
            Kind::FaultBegan | Kind::Calm => return,
            Kind::FaultEnded => return self.fault_ends.extend([line.line]),
            // Each power failure restarts the clock.
            Kind::ClockChanged if line.what.starts_with("Restarted") => return,
            Kind::Dropped | Kind::Durable | Kind::Erased if cause.is_none() => return,
            Kind::Dropped | Kind::Durable | Kind::Erased | Kind::Answered if cause.is_some() => {
                return self.step_of_line.extend(cause.map(|step| (line.line, step)));
            }
            Kind::DiskDone => latest.filter(|_| cause == latest),
            Kind::Forgotten | Kind::Damaged | Kind::Misread => latest.filter(|latest| {
                self.all[*latest].lines.last().is_some_and(|last| last.1.at_ns == line.at_ns)
            }),
            Kind::Sent | Kind::Written | Kind::Replied | Kind::Notified => latest,
            Kind::Fact | Kind::Probe | Kind::Halted => latest,
            _ => None,
        };
        // After a gap in the trace, the input of an effect is unknown.
        let is_step_known = |owner: &usize| {
            let last = self.all[*owner].lines.last();
            is_input(kind) || last.is_some_and(|(_, last)| last.at_ns == line.at_ns)
        };
        let index =
            owner.filter(is_step_known).unwrap_or_else(|| self.begin_step(kind, line, cause));
        self.all[index].lines.push((kind, line));
        self.step_of_line.insert(line.line, index);
        let name = split_head(line).0;
        match kind {
            Kind::Asked => self.calls.extend([(name, index)]),
            Kind::Called => {
                self.calls.insert(name, index);
                self.step_of_line.extend(line.cause.map(|asked| (asked, index)));
            }
            Kind::Replied => self.replies.extend([(name, index)]),
            Kind::Damaged => self.damaged_places.extend([name]),
            _ => {}
        }
        self.follow_process(index, kind);
    }

    fn begin_step(&mut self, kind: Kind, line: &'t TraceLine, cause: Option<usize>) -> usize {
        let process = line.process.as_deref().and_then(|name| self.processes.get(name));
        let cause = match kind {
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
            kind,
            lines: Vec::new(),
            cause,
            previous_change: process.and_then(|process| process.latest_change),
            before: process.and_then(|process| process.end),
            after: None,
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
        if matches!(kind, Kind::Written | Kind::Crashed | Kind::Booted) {
            process.latest_change = Some(index);
        }
        if matches!(
            kind,
            Kind::Booted | Kind::Crashed | Kind::Halted | Kind::Paused | Kind::Resumed
        ) {
            process.condition = Some(kind);
        }
        if matches!(kind, Kind::Crashed | Kind::Halted) {
            process.end = None;
        }
    }

    fn end_step(&mut self, end: &'t StepEnd) {
        let Some(process) = self.processes.get_mut(&*end.process) else { return };
        let step = &mut self.all[process.latest];
        (step.after, process.end) = (Some(end), Some(end));
        process.timers.extend(step.armed_timers().map(|(name, _)| (&**name, process.latest)));
        if step.changes_state() {
            process.latest_change = Some(process.latest);
        }
    }

    /// Returns the last step with a line at this time, on this node if one is given.
    pub(super) fn at(&self, lines: &[TraceLine], at_ns: u64, node: Option<u8>) -> Option<usize> {
        let is_on_node = |line: &TraceLine| {
            node.is_none() || line.process.as_deref().and_then(node_number) == node
        };
        let lines = lines.iter().rev().filter(|line| line.at_ns == at_ns && is_on_node(line));
        lines.filter_map(|line| self.step_of_line.get(&line.line).copied()).next()
    }

    /// Returns the step of each piece of evidence. A call is shown where it is answered.
    pub(super) fn of_evidence(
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
            let reply = self.replies.get(split_head(self.all[index].first()).0).filter(|_| is_call);
            Some(*reply.unwrap_or(&index))
        };
        violation.evidence.iter().enumerate().map(step_of).collect()
    }
}
